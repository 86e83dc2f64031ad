/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks which members of a group can serve, and chooses one. */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/shell_word.h"
#include "client/ha/group.h"
#include "client/link/call.h"
#include "client/login.h"
#include "proto/policy.h"

/* Whether the member had lost the group's login when it answered with the error e. */
static bool lost_login(const struct ha_group *g, const struct ha_member *m, enum err e)
{
    if (e == ERR_LOGIN_REQUIRED && ha_is_user(g)) {
        return true; /* even if another thread has logged in again since */
    }
    return g->role != 0 && !client_login_status(m->client, m->id).has_ticket;
}

static bool is_outage(const struct ha_group *g, const struct ha_member *m, enum err e)
{
    /* These results concern only one request, and do not mean that the member is down. */
    static const enum err healthy[] = {
        ERR_OK,           ERR_KEY_AUTH_ELSEWHERE, ERR_APPROVAL_ELSEWHERE,
        ERR_BLOB_FOREIGN, ERR_ALGORITHM,          ERR_FULL
    };
    for (size_t i = 0; i < sizeof healthy / sizeof healthy[0]; i++) {
        if (e == healthy[i]) {
            return false;
        }
    }
    return client_call_is_retryable(e) || e == ERR_UNKNOWN_OUTCOME || lost_login(g, m, e);
}

struct ha_member *ha_failure_origin(struct ha_group *g, struct ha_member *m, enum err e)
{
    HA_EACH (g, other) {
        if (client_call_failed_last(other->client, e) && is_outage(g, other, e)) {
            return other;
        }
    }
    return m;
}

bool ha_failed(struct ha_group *g, struct ha_member *m, enum err e)
{
    if (!is_outage(g, m, e)) {
        return false;
    }
    client_debug("HA group %s: %s: %s", g->definition->label, m->name, err_text(e));
    m->error = (int)e;
    return true;
}

enum err ha_blame(const struct ha_member *m, enum err e, const char *remark)
{
    char text[LIMIT_ERROR_TEXT], prefix[LIMIT_ERROR_TEXT];
    const bool states_cause = client_text_states_cause(e);
    (void)snprintf(text, sizeof text, "%s", client_text_get());
    (void)snprintf(prefix, sizeof prefix, "group member %s: ", m->name);
    if (strncmp(text, prefix, strlen(prefix)) == 0) { /* an inner step has named it already */
        client_text_set("%s%s", text, remark);
    } else {
        client_text_set("%s%s%s%s%s", prefix, states_cause ? "" : err_text(e),
                        states_cause || text[0] == '\0' ? "" : "; ", text, remark);
    }
    /* The keyring itself is absent, which callers must not take for a missing object. */
    return e == ERR_NOTFOUND && m->error == ERR_NOTFOUND ? ERR_UNREACHABLE : e;
}

void ha_members_differ(const struct ha_group *g, const char *cause)
{
    client_text_set("%s; the members differ: run ringkeep hagroup synchronize %s", cause,
                    SHELL_WORD(g->definition->label, "GROUP"));
}

enum err ha_result(struct ha_group *g, struct ha_member *m, enum err e)
{
    if (e == ERR_OK) {
        return e;
    }
    struct ha_member *origin = ha_failure_origin(g, m, e);
    (void)ha_failed(g, origin, e);
    return ha_blame(origin, e, "");
}

bool ha_copy_failed(struct ha_group *g, struct ha_member *target, enum err e)
{
    return ha_failed(g, ha_failure_origin(g, target, e), e);
}

enum err ha_policies(const struct ha_member *m, uint64_t ms, struct ringkeep_policies *out)
{
    GROUP_TIMEOUT(ms);
    enum err e = (enum err)ringkeep_policies(m->client, m->id, out);
    if (e == ERR_OK && out->keyring[POLICY_STRICT] != 0) {
        client_text_set(
            "a strict keyring cannot be in an HA group, which is eventually consistent");
        e = ERR_REFUSED;
    }
    return e;
}

enum err ha_ping(const struct ha_member *m, uint64_t ms)
{
    struct ringkeep_policies policies;
    return ha_policies(m, ms, &policies);
}

enum err ha_fetch(const struct ha_member *m, const uint8_t *id, struct buf *attributes)
{
    const struct record_store store = { m->client, m->id };
    struct ringkeep_object o;
    return record_find(&store, id, 0, attributes, &o);
}

enum err ha_record_read(const struct ha_member *m,
                        struct ringkeep_record *r,
                        unsigned flags,
                        struct buf *value)
{
    if (value != NULL) {
        buf_clear(value);
    }
    const enum err e =
        (enum err)ringkeep_record_get(m->client, m->id, r, flags, (struct ringkeep_data *)value);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

unsigned ha_reachable(struct ha_group *g)
{
    unsigned reachable = 0;
    HA_EACH (g, m) {
        if (m->error == 0) {
            reachable |= m->bit;
        }
    }
    return reachable;
}

unsigned ha_marked(struct ha_group *g)
{
    unsigned marked = 0;
    HA_EACH (g, m) {
        marked |= m->ahead_of;
    }
    return marked;
}

unsigned ha_behind(struct ha_group *g)
{
    return (ha_marked(g) & ~g->verified) | g->stale;
}

static _Thread_local struct {
    const struct ha_group *group;
    unsigned members;
} thread_missed;

unsigned ha_missed_take(const struct ha_group *g)
{
    if (thread_missed.group != g) {
        return 0;
    }
    thread_missed.group = NULL;
    return thread_missed.members;
}

void ha_missed_add(const struct ha_group *g, unsigned members)
{
    thread_missed.members = ha_missed_take(g) | members;
    thread_missed.group = g;
}

static unsigned cost_of(const struct ha_group *g, const struct ha_member *m, enum ha_choice choice)
{
    enum { STALE = 1 << 20, STANDBY = 1 << 21, PERMISSIVE = 1 << 22, DOWN = 1 << 30 };
    unsigned cost = m->error != 0 ? DOWN : 0u;
    if (choice >= HA_CURRENT) {
        cost += (m->standby ? STANDBY : 0u) + ((g->stale & m->bit) != 0 ? STALE : 0u);
    }
    return cost + (choice >= HA_STRICTEST ? m->permissive * PERMISSIVE : 0u) +
           (choice == HA_BALANCED ? m->busy : 0u);
}

struct ha_member *ha_choose(struct ha_group *g, unsigned skip, enum ha_choice choice)
{
    struct ha_member *best = NULL;
    unsigned min = UINT_MAX;
    const unsigned marked = ha_marked(g) & ~g->verified;
    /* all are marked after a split, so skip none */
    if (marked != g->all) {
        skip |= marked;
    }
    HA_EACH (g, m) {
        const unsigned cost = cost_of(g, m, choice);
        if ((skip & m->bit) == 0 && cost < min && m->error != (int)ERR_REFUSED) {
            min = cost;
            best = m;
        }
    }
    return best;
}
