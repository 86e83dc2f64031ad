/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether members may use DNS names. Releases before 0.3.0 dial IP addresses only. */
#ifndef RINGKEEP_CLUSTER_LINK_DNS_NAMES_H
#define RINGKEEP_CLUSTER_LINK_DNS_NAMES_H

#include <string.h>

#include "base/address.h"
#include "keyring/store/command.h"
#include "proto/version.h"

#define DNS_NAMES_UNUSABLE                                                                         \
    "members older than 0.3.0 cannot connect to a DNS name: use IP addresses for [member] peer "   \
    "and admin until the cluster version is 5"
#define DNS_NAMES_TOO_LONG                                                                         \
    "members older than 0.5.0 allow 63 characters in an address: use shorter [member] addresses "  \
    "until the cluster version is 7"

struct cluster;

static inline bool dns_names_has(const char *address)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    return address_split(address, host, sizeof host, &port) == ERR_OK && address_is_name(host);
}

/* Whether either of the addresses that other members dial has a DNS name. Any thread. */
static inline bool dns_names_in(const char *peer_address, const char *join_address)
{
    return dns_names_has(peer_address) || dns_names_has(join_address);
}

/* Whether a cluster of this version stores addresses of these lengths. */
static inline bool dns_names_fit(uint32_t version,
                                 const char *client,
                                 const char *peer,
                                 const char *join)
{
    return version >= COMMAND_WITH_LONG_ADDRESSES ||
           (strlen(client) < LIMIT_SHORT_ADDRESS && strlen(peer) < LIMIT_SHORT_ADDRESS &&
            strlen(join) < LIMIT_SHORT_ADDRESS);
}

/* Whether every member is known to resolve DNS names. Call on the cluster's loop. */
bool dns_names_usable(struct cluster *c);

#endif
