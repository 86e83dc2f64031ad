/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether every member can resolve DNS names, which matters during a rolling upgrade. */
#include "cluster/link/dns_names.h"

#include "cluster/link/internal.h"
#include "proto/version.h"

/* A new cluster starts at version 1, so it also suffices that every member reports support. */
bool dns_names_usable(struct cluster *c)
{
    bool all = true;
    for (unsigned i = 0; i < c->directory.count; i++) {
        all = all && peer_max_version(c, c->directory.row[i].raft_id) >= DNS_NAMES_SINCE;
    }
    return all || c->directory.version >= DNS_NAMES_SINCE;
}
