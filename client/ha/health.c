/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a group's login, and finds out which members are reachable and current. */
#include "client/ha/group.h"
#include "client/login.h"

enum err ha_logout(struct ha_group *g)
{
    const bool was = g->role != 0;
    g->role = 0;
    g->reads_file = false;
    HA_EACH (g, m) {
        (void)ringkeep_logout(m->client, m->id);
        m->ahead_of = 0;
    }
    g->stale = g->avoided = 0;
    REQUIRE(was, ERR_LOGIN_REQUIRED);
    return ERR_OK;
}

struct client_login_status ha_login_status(struct ha_group *g)
{
    struct client_login_status all = { .refused = true };
    bool forbidden = false;
    HA_EACH (g, m) {
        const struct client_login_status one = client_login_status(m->client, m->id);
        if (one.role != 0) {
            all.role = g->role;
            all.refused = all.refused && one.refused;
        }
        all.has_ticket = all.has_ticket || one.has_ticket;
        all.has_source = all.has_source || one.has_source;
        forbidden = forbidden || (one.has_ticket && !one.has_source);
    }
    all.has_source = all.has_source && !forbidden;
    return all;
}

static enum err check_one(struct ha_group *g, struct ha_member *m, uint64_t ms, enum ha_depth depth)
{
    struct ringkeep_policies policies;
    struct ha_markers markers;
    GROUP_TIMEOUT(ms);
    if (g->role != 0 && client_login_status(m->client, m->id).has_source) {
        TRY(client_login_complete(m->client, m->id));
    }
    TRY(ha_policies(m, ms, &policies));
    if (!ha_is_user(g)) {
        return ERR_OK;
    }
    REQUIRE(ringkeep_logged_in(m->client, m->id), ERR_LOGIN_REQUIRED);
    TRY(ha_markers_read(g, m, &markers));
    if (depth > HA_PROBE || m->error != 0) {
        return ha_settings_read(g, m, &policies);
    }
    return ERR_OK;
}

enum err ha_check(struct ha_group *g, unsigned members, uint64_t ms, enum ha_depth depth)
{
    HA_BASELINE_SCOPED baseline = { 0 };
    STAGING_SUSPENDED();
    unsigned returned = 0;
    enum err e = ERR_OK;
    HA_EACH_OF (g, members, m) {
        const enum err one = check_one(g, m, ms, depth);
        if (one != ERR_OK) {
            m->error = (int)one;
        } else if (m->error != 0) {
            m->error = ERR_LAGGING; /* stays out of service until compared */
            returned |= m->bit;
        }
    }
    const unsigned present = ha_reachable(g) | returned;
    if (ha_is_user(g) && present != 0 && (depth > HA_PROBE || returned != 0)) {
        GROUP_TIMEOUT(ms);
        ha_settings_share(g, present);
        e = ha_compare(g, present, depth, &baseline);
    }
    HA_EACH_OF (g, returned, m) {
        if (m->error == (int)ERR_LAGGING) {
            m->error = 0;
        }
    }
    return e;
}

enum err ha_login(struct ha_group *g, const struct client_credentials *with)
{
    (void)ha_logout(g);
    enum err e = ha_password_present(g, with, LIMIT_CONNECT_MS);
    if (e == ERR_TIMEOUT) {
        e = ha_password_present(g, with, LIMIT_REQUEST_MS);
    }
    if (e != ERR_OK) {
        (void)ha_logout(g);
        return e;
    }
    g->role = with->role;
    g->rules_changed = true;
    e = ha_check(g, ha_reachable(g), LIMIT_CONNECT_MS, HA_ROUTINE);
    if (e != ERR_OK || (ha_reachable(g) & ha_marked(g)) != 0) {
        g->check_at_ms = 0;
    } else {
        g->check_at_ms = client_now_ms() + LIMIT_HA_CHECK_MS;
    }
    return ERR_OK;
}

enum err ha_login_defer(struct ha_group *g, const struct client_credentials *with)
{
    (void)ha_logout(g);
    const enum err e = ha_password_defer(g, with);
    if (e != ERR_OK) {
        (void)ha_logout(g);
        return e;
    }
    g->reads_file = with->source.kind == SOURCE_FILE;
    g->role = with->role;
    g->rules_changed = true;
    return ERR_OK;
}

/* Returns a refusal only if no member can still accept the password. */
static enum err complete_within(struct ha_group *g, uint64_t ms)
{
    enum err e = ERR_LOGIN_REQUIRED;
    (void)ha_check(g, g->all, ms, HA_ROUTINE);
    if (ha_login_status(g).has_ticket) {
        return ERR_OK;
    }
    HA_EACH (g, m) {
        const enum err one = (enum err)m->error;
        if (one != ERR_OK && login_is_refusal(e)) {
            e = one;
        }
    }
    return e;
}

enum err ha_login_complete(struct ha_group *g)
{
    if (ha_reachable(g) != 0 && ha_login_status(g).has_ticket) {
        return ERR_OK;
    }
    const enum err e = complete_within(g, LIMIT_CONNECT_MS);
    if (e == ERR_TIMEOUT) {
        return complete_within(g, LIMIT_REQUEST_MS);
    }
    return e;
}
