/* SPDX-License-Identifier: Apache-2.0 */
/* Logs in to a group's members, and finds out which of them are reachable and current. */
#include <stdatomic.h>

#include "client/ha/group.h"
#include "client/base/limits.h"

static void forget_password(struct ha_group *g)
{
    client_lock(g->root);
    secret_drop(&g->password);
    client_unlock(g->root);
}

enum err ha_logout(struct ha_group *g)
{
    const bool was = g->role != 0;
    g->role = 0;
    forget_password(g);
    HA_EACH (g, m) {
        (void)ringkeep_logout(m->client, m->id);
        m->ahead_of = 0;
    }
    return was ? ERR_OK : ERR_LOGIN_REQUIRED;
}

unsigned ha_login_role(struct ha_group *g)
{
    HA_EACH (g, m) {
        if (ringkeep_logged_in(m->client, m->id)) {
            return g->role;
        }
    }
    return 0;
}

static enum err login_again(struct ha_group *g, const struct ha_member *m)
{
    SECRET_SCOPED password = { 0 };
    const unsigned role = g->role;
    client_lock(g->root);
    enum err e = g->password.size == 0 ? ERR_LOGIN_REQUIRED
                                       : secret_copy(&password, secret_bytes(&g->password));
    client_unlock(g->root);
    TRY(e);
    e = (enum err)ringkeep_login(m->client, m->id, role, password.data, password.size);
    if (e == ERR_PIN_INCORRECT) {
        forget_password(g); /* further attempts would lock the role */
    }
    if (g->role != role) {
        (void)ringkeep_logout(m->client, m->id);
    }
    return e;
}

static enum err check_one(struct ha_group *g, struct ha_member *m, uint64_t ms)
{
    struct ha_markers markers;
    TRY(ha_ping(m, ms));
    if (g->role == 0 || g->role == RINGKEEP_ROLE_KRSO) {
        return ERR_OK;
    }
    if (!ringkeep_logged_in(m->client, m->id)) {
        /* One thread at a time: several attempts with an outdated password would lock the role. */
        TRY(atomic_exchange(&m->logging_in, true) ? ERR_LOGIN_REQUIRED : ERR_OK);
        const enum err login = login_again(g, m);
        m->logging_in = false;
        TRY(login);
    }
    const uint64_t before = client_call_patience(ms);
    const enum err e = ha_markers_read(g, m, &markers);
    (void)client_call_patience(before);
    return e;
}

unsigned ha_check(struct ha_group *g, unsigned members, uint64_t ms)
{
    unsigned reachable = 0;
    HA_EACH (g, m) {
        if ((members & m->bit) == 0) {
            continue;
        }
        const enum err e = check_one(g, m, ms);
        if (e == ERR_OK) {
            reachable |= m->bit;
        } else {
            m->error = (int)e;
        }
    }
    HA_EACH (g, m) { /* only now are all markers known */
        if ((reachable & m->bit) != 0) {
            m->error = 0;
        }
    }
    return reachable;
}

static enum err login_each(
    struct ha_group *g, unsigned role, struct bytes password, uint64_t ms, unsigned *entered)
{
    enum err e = ERR_UNREACHABLE;
    HA_EACH (g, m) {
        e = ha_ping(m, ms);
        e = e == ERR_OK
                ? (enum err)ringkeep_login(m->client, m->id, role, password.data, password.size)
                : e;
        if (e == ERR_PIN_INCORRECT) { /* a typo counts at one member only */
            return *entered == 0 ? e
                                 : ha_blame(m, e,
                                            "; the group's passwords differ: align them with "
                                            "ringkeep keyring passwd");
        }
        m->error = (int)e;
        *entered |= e == ERR_OK ? m->bit : 0;
    }
    return *entered != 0 ? ERR_OK : e;
}

enum err ha_login(struct ha_group *g, unsigned role, struct bytes password)
{
    unsigned entered = 0;
    (void)ha_logout(g);
    enum err e = login_each(g, role, password, LIMIT_CONNECT_MS, &entered);
    if (e == ERR_TIMEOUT) {
        e = login_each(g, role, password, LIMIT_REQUEST_MS, &entered);
    }
    if (e == ERR_OK && g->definition->keep_password) {
        client_lock(g->root);
        secret_drop(&g->password);
        e = secret_copy(&g->password, password);
        client_unlock(g->root);
    }
    if (e != ERR_OK) {
        (void)ha_logout(g);
        return e;
    }
    g->role = role;
    g->check_at_ms = (ha_check(g, entered, LIMIT_CONNECT_MS) & ha_behind(g)) != 0
                         ? 0
                         : client_now_ms() + LIMIT_HA_CHECK_MS;
    return ERR_OK;
}
