/* SPDX-License-Identifier: Apache-2.0 */
/* Whether members may use DNS names for each other. Releases before 0.3.0 dial IP addresses only.
 */
#ifndef RINGKEEP_CLUSTER_LINK_DNS_NAMES_H
#define RINGKEEP_CLUSTER_LINK_DNS_NAMES_H

#include <stdbool.h>

#define DNS_NAMES_SINCE 5u /* the command version of the first release that resolves them */
#define DNS_NAMES_UNUSABLE                                                                         \
    "members older than 0.3.0 cannot connect to a DNS name: use IP addresses for [member] peer "   \
    "and admin until the cluster version is 5"

struct cluster;

/* Whether either of the addresses that other members dial has a DNS name. Any thread. */
bool dns_names_in(const char *peer_address, const char *join_address);
/* Whether every member is known to resolve names. The cluster's loop. */
bool dns_names_usable(struct cluster *c);

#endif
