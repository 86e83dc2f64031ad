/* SPDX-License-Identifier: Apache-2.0 */
/* DNS names during a rolling upgrade; see dns_names.h. */
#include "cluster/link/dns_names.h"

#include "base/address.h"
#include "cluster/link/internal.h"

static bool has_name(const char *address)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    return address_split(address, host, sizeof host, &port) == ERR_OK && address_is_name(host);
}

bool dns_names_in(const char *peer_address, const char *join_address)
{
    return has_name(peer_address) || has_name(join_address);
}

/* A new cluster starts at version 1, so the members' own versions count too. */
bool dns_names_usable(struct cluster *c)
{
    bool all = true;
    for (unsigned i = 0; i < c->directory.count; i++) {
        all = all && peer_knows(c, c->directory.row[i].raft_id) >= DNS_NAMES_SINCE;
    }
    return all || c->directory.version >= DNS_NAMES_SINCE;
}
