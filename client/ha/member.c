/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks which members of a group can serve, and chooses one. */
#include <limits.h>
#include <stdio.h>

#include "client/ha/group.h"
#include "client/link/call.h"
#include "proto/policy.h"

bool ha_failed(struct ha_group *g, struct ha_member *m, enum err e)
{
    /* These concern one request, although another member of the cluster may be asked. */
    static const enum err healthy[] = {
        ERR_OK,           ERR_KEY_AUTH_ELSEWHERE, ERR_APPROVAL_ELSEWHERE,
        ERR_BLOB_FOREIGN, ERR_ALGORITHM,          ERR_FULL
    };
    for (size_t i = 0; i < sizeof healthy / sizeof healthy[0]; i++) {
        if (e == healthy[i]) {
            return false;
        }
    }
    if (!client_call_may_pass(e) && e != ERR_UNKNOWN_OUTCOME &&
        (g->role == 0 || ringkeep_logged_in(m->client, m->id))) {
        return false;
    }
    client_debug("HA group %s: %s: %s", g->definition->label, m->name, err_text(e));
    m->error = (int)e;
    return true;
}

enum err ha_blame(const struct ha_member *m, enum err e, const char *remark)
{
    char text[LIMIT_ERROR_TEXT];
    const bool whole = client_text_states_cause(e);
    (void)snprintf(text, sizeof text, "%s", client_text_get());
    client_text_set("group member %s: %s%s%s%s", m->name, whole ? "" : err_text(e),
                    whole || text[0] == '\0' ? "" : "; ", text, remark);
    return e;
}

enum err ha_ping(const struct ha_member *m, uint64_t ms)
{
    struct ringkeep_policies policies;
    const uint64_t before = client_call_patience(ms);
    enum err e = (enum err)ringkeep_policies(m->client, m->id, &policies);
    (void)client_call_patience(before);
    if (e == ERR_OK && policies.keyring[POLICY_STRICT] != 0) {
        client_text_set(
            "a strict keyring cannot be in an HA group, which is eventually consistent");
        e = ERR_REFUSED;
    }
    return e;
}

unsigned ha_behind(struct ha_group *g)
{
    unsigned behind = 0;
    HA_EACH (g, m) {
        behind |= m->ahead_of;
    }
    return behind;
}

struct ha_member *ha_choose(struct ha_group *g, unsigned skip, bool balance)
{
    enum { STANDBY = 1 << 24, DOWN = 1 << 25 };
    struct ha_member *best = NULL;
    unsigned least = UINT_MAX;
    const unsigned behind = ha_behind(g);
    skip |= behind == g->all ? 0 : behind; /* after a split, each side is behind the other */
    HA_EACH (g, m) {
        const int error = m->error;
        const unsigned cost =
            (error != 0 ? DOWN : 0u) + (m->standby ? STANDBY : 0u) + (balance ? m->busy : 0u);
        if ((skip & m->bit) == 0 && cost < least && error != (int)ERR_REFUSED) {
            least = cost;
            best = m;
        }
    }
    return best;
}
