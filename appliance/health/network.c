/* SPDX-License-Identifier: Apache-2.0 */
/* The part of `status` that describes blocked paths and duplicates. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/health/status.h"
#include "appliance/command/step.h"
#include "appliance/state/host.h"
#include "cluster/health/tolerance.h"
#include "cluster/link/wire.h"

static void append(char out[HEALTH_TEXT], const char *first, const char *second)
{
    const size_t used = strlen(out);
    (void)snprintf(out + used, HEALTH_TEXT - used, "%s%s", first, second);
}

static void begin_clause(char out[HEALTH_TEXT], const char *text)
{
    append(out, out[0] == '\0' ? "" : ", and ", text);
}

static void describe_block(const struct cluster_member *m,
                           const struct cluster_member *all,
                           enum cluster_block kind,
                           char out[HEALTH_TEXT])
{
    static const char *const texts[] = {
        [CLUSTER_BLOCK_PEER] = "cannot be reached at its peer port ",
        [CLUSTER_BLOCK_CONNECT] = "accepts no new connections at its peer port ",
        [CLUSTER_BLOCK_TRANSFER] = "cannot be reached at its transfer port ",
    };
    char transfer[LIMIT_ADDRESS];
    const char *address = m->peer_address, *separator = " from ";
    if (kind == CLUSTER_BLOCK_TRANSFER && wire_next_port(address, transfer) == ERR_OK) {
        address = transfer;
    }
    begin_clause(out, texts[kind]);
    append(out, address, "");
    for (uint32_t rest = m->network.blocked[kind]; rest != 0; rest &= rest - 1) {
        append(out, separator, all[__builtin_ctz(rest)].name);
        separator = ", ";
    }
}

/* Whether the member's log stands still for a reason that no other field gives. */
static bool is_stuck(const struct cluster_member *m)
{
    return m->network.stuck && m->network.blocked[CLUSTER_BLOCK_PEER] == 0 && !m->damaged &&
           m->space != CLUSTER_SPACE_SHORT && m->rollback != REPLICA_ROLLBACK_BEHIND;
}

bool status_describe_network(const struct cluster_member *m,
                             const struct cluster_member *all,
                             char out[HEALTH_TEXT])
{
    out[0] = '\0';
    if (m->network.is_copy) {
        append(out, "is a duplicate: the original runs at ", m->peer_address);
    } else if (m->network.duplicate[0] != '\0') {
        append(out, "has a duplicate at ", m->network.duplicate);
    }
    for (enum cluster_block kind = CLUSTER_BLOCK_PEER; kind < CLUSTER_BLOCKS; kind++) {
        if (m->network.blocked[kind] != 0) {
            describe_block(m, all, kind, out);
        }
    }
    if (is_stuck(m)) {
        begin_clause(out, "acknowledges no writes");
    }
    return out[0] != '\0';
}

static void put_next_duplicate(struct admin_request *r, const struct cluster_member *m)
{
    admin_step(r, TODO("stop-duplicate", m->name, NULL),
               "stop the copy of %s at %s%s: it takes the member's place if the original stays "
               "down; to move the member, stop the original instead",
               m->name, m->network.duplicate, m->network.is_copy ? " (this machine)" : "");
    if (m->network.is_copy && host_unseals(r->a)) {
        admin_step(r,
                   TODO_NAMING("stop-this-copy", m->name, WORDS("systemctl", "stop", "ringkeep")),
                   "automatic unsealing leaves this copy sealed while the original runs; to stop "
                   "the copy, run: systemctl stop ringkeep");
    }
}

void status_put_network(struct admin_request *r, const struct cluster_member *all, unsigned count)
{
    bool blocked = false, stuck = false;
    const int spare = tolerance_of(all, count);
    if (spare < 0) {
        admin_text(r, "tolerance", "no quorum");
    } else {
        admin_number(r, "tolerance", (uint64_t)spare);
    }
    for (unsigned i = 0; i < count; i++) {
        if (all[i].network.is_copy || all[i].network.may_be_copy) {
            admin_text(r, "duplicate", all[i].network.is_copy ? "yes" : "unknown");
        }
        if (all[i].network.duplicate[0] != '\0') {
            put_next_duplicate(r, &all[i]);
        }
        for (unsigned kind = 0; kind < CLUSTER_BLOCKS; kind++) {
            blocked = blocked || all[i].network.blocked[kind] != 0;
        }
        stuck = stuck || is_stuck(&all[i]);
    }
    if (blocked) {
        admin_step(r, TODO("open-ports", NULL, NULL),
                   "open the blocked ports before you stop any member: check the firewalls and "
                   "routes between the members");
    } else if (stuck) {
        admin_step(r, TODO("check-voter", NULL, NULL),
                   "a voter's log does not grow: unless that member is fetching the state, check "
                   "its disk and network, and read its log");
    }
}
