/* SPDX-License-Identifier: Apache-2.0 */
/* Records the capabilities of this member's core (proto/key/pqc.h) in its row. The other members
 * then know them while it is down, and create no key that it cannot use
 * (docs/internals/replication.md 26). The member proposes the update whenever its core changes.
 * Loop thread. */
#include "base/log.h"
#include "cluster/health/internal.h"
#include "proto/version.h"
#include "command.pb-c.h"

#define POLL_MS 1000u

static void on_reported(void *arg, enum err e, const struct outcome *outcome)
{
    struct cluster *c = arg;
    c->health->abilities.busy = false;
    if (e == ERR_OK) {
        e = outcome->error;
    }
    if (e != ERR_OK && !c->stopped) {
        log_debug("cannot announce this core's algorithms yet: %s", err_text(e));
    }
    cluster_release(c);
}

void abilities_tick(struct cluster *c, uint64_t now_ms)
{
    struct abilities_state *a = &c->health->abilities;
    const struct cluster_core *core = c->o.core;
    Ringkeep__MemberAbilities m = RINGKEEP__MEMBER_ABILITIES__INIT;
    if (a->busy || now_ms < a->next_ms || core->abilities == NULL) {
        return;
    }
    a->next_ms = now_ms + POLL_MS;
    const struct directory_row *row = directory_by_raft_id(&c->directory, c->self.raft_id);
    m.abilities = core->abilities(core->impl);
    if (!c->directory.complete || row == NULL || version_is_below_floor(c->directory.version) ||
        m.abilities == UINT32_MAX || m.abilities == row->abilities) {
        return;
    }
    m.member_id.data = c->self.member_id;
    m.member_id.len = ID_SIZE;
    a->busy = true;
    cluster_hold(c);
    if (forward_command(c, RINGKEEP__COMMAND__OP_MEMBER_ABILITIES, &m, LIMIT_REQUEST_MS,
                        on_reported, c) != ERR_OK) {
        a->busy = false;
        cluster_release(c);
    }
}
