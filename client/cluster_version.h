/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster version, for a client that stores what the previous release cannot use. */
#ifndef RINGKEEP_CLIENT_CLUSTER_VERSION_H
#define RINGKEEP_CLIENT_CLUSTER_VERSION_H

#include "base/err.h"
#include "client/link/virtual.h"

/* Gets the version of the keyring's cluster, or the lowest in an HA group. A member of release
 * 1.0.0 reports 0. */
enum err client_cluster_version(struct ringkeep_client *c,
                                const uint8_t keyring_id[ID_SIZE],
                                enum keyrings_rule rule,
                                uint64_t *out) MUST_USE;

#endif
