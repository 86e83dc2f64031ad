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
/* When the keyring's cluster, or the last of an HA group's reachable ones, began to enforce the
 * rules of keys (COMMAND_WITH_KEY_RULES); 0 if one has not. Only that answer takes a request each
 * time. */
enum err client_rules_since(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            uint64_t *out_s) MUST_USE;

#endif
