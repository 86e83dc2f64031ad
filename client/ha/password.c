/* SPDX-License-Identifier: Apache-2.0 */
/* Logs in at a group's members. Their passwords may differ, so failed attempts are limited to keep
 * a wrong password from locking the role. */
#include <stdatomic.h>

#include "client/ha/group.h"
#include "client/login.h"
#include "proto/policy.h"

#define ROLES_MAX 8u

/* A role's login attempts at one member, read before logging in. Zero if unavailable. */
struct attempts {
    unsigned failed, left;
    uint64_t record; /* version of the keyring's record, which each password change raises */
};

static enum err read_attempts(const struct ha_member *m,
                              unsigned role,
                              uint64_t ms,
                              struct attempts *out)
{
    const struct client_history h = { .client = m->client, .keyring_id = m->id };
    struct client_position position = { 0 };
    struct ringkeep_policies policies;
    struct ringkeep_role roles[ROLES_MAX];
    size_t count = 0;
    TRY(ha_policies(m, ms, &policies));
    const uint64_t before = client_set_group_timeout(ms);
    enum err e = (enum err)ringkeep_roles(m->client, m->id, roles, ROLES_MAX, &count);
    if (e == ERR_OK) {
        e = client_history_position(&h, &position);
    }
    (void)client_set_group_timeout(before);
    out->record = position.record;
    for (size_t i = 0; i < count && i < ROLES_MAX; i++) {
        const unsigned max = policies.keyring[POLICY_MAX_FAILED];
        if (roles[i].role == role && roles[i].tried) {
            out->left = roles[i].tries_left;
            out->failed = max > out->left ? max - out->left : 1;
        }
    }
    if (e == ERR_TIMEOUT || e == ERR_UNREACHABLE) {
        return e;
    }
    return ERR_OK;
}

/* Whether this member can afford to try a password that another member has accepted. */
static bool has_spare_attempt(const struct attempts *a)
{
    return a->failed == 0 || (a->failed < LIMIT_HA_FAILED_LOGINS && a->left > 1);
}

static enum err present(struct ha_member *m,
                        unsigned role,
                        struct bytes password,
                        const struct attempts *a)
{
    const enum err e =
        (enum err)ringkeep_login(m->client, m->id, role, password.data, password.size);
    m->rejected_at = e == ERR_PIN_INCORRECT ? a->record + 1 : 0;
    return e;
}

static struct ha_member *with_fewest_failures(struct ha_group *g,
                                              unsigned members,
                                              const struct attempts *a)
{
    struct ha_member *best = &g->member[__builtin_ctz(members)];
    HA_EACH_OF (g, members, m) {
        if (a[ha_index(m)].failed < a[ha_index(best)].failed) {
            best = m;
        }
    }
    return best;
}

enum err ha_password_present(struct ha_group *g, unsigned role, struct bytes password, uint64_t ms)
{
    struct attempts all[RINGKEEP_HA_MEMBERS] = { 0 };
    const struct attempts *rejecter = NULL;
    enum err e = ERR_UNREACHABLE;
    unsigned waiting = 0;
    bool accepted = false;
    HA_EACH (g, m) {
        e = read_attempts(m, role, ms, &all[ha_index(m)]);
        m->error = (int)(e == ERR_OK ? ERR_PIN_INCORRECT : e);
        m->rejected_at = 0;
        m->login_refused = false;
        if (e == ERR_OK) {
            waiting |= m->bit;
        }
    }
    while (waiting != 0) {
        struct ha_member *m = with_fewest_failures(g, waiting, all);
        const struct attempts *a = &all[ha_index(m)];
        waiting &= ~m->bit;
        /* A typo counts at one member only, unless another may have seen a password change. */
        const bool worthwhile = rejecter == NULL || (a->record != rejecter->record &&
                                                     (a->failed == 0 || a->failed < a->left));
        if (accepted ? has_spare_attempt(a) : worthwhile) {
            e = present(m, role, password, a);
            m->error = (int)e;
            accepted = accepted || e == ERR_OK;
            if (e == ERR_PIN_INCORRECT) {
                rejecter = a;
            }
        }
    }
    HA_EACH (g, m) { /* after a failed login, members still serve public objects */
        if (!accepted && m->error == (int)ERR_PIN_INCORRECT) {
            m->error = 0;
        }
    }
    if (accepted) {
        return ERR_OK;
    }
    REQUIRE(rejecter == NULL, ERR_PIN_INCORRECT);
    return e;
}

enum err ha_password_keep(struct ha_group *g, struct bytes password)
{
    enum err e = ERR_OK;
    client_lock(g->root);
    if (!secret_equal(secret_bytes(&g->password), password)) {
        HA_EACH_OF (g, g->password.size > 0 ? g->all : 0, m) {
            m->rejected_at = 0;
        }
        secret_drop(&g->password);
        if (password.size > 0) {
            e = secret_copy(&g->password, password);
        } else {
            e = ERR_OK;
        }
    }
    client_unlock(g->root);
    return e;
}

static enum err present_kept(struct ha_group *g, struct ha_member *m, uint64_t ms)
{
    SECRET_SCOPED password = { 0 };
    struct attempts a = { 0 };
    const unsigned role = g->role;
    TRY(read_attempts(m, role, ms, &a));
    if (m->rejected_at == a.record + 1 || !has_spare_attempt(&a)) {
        return ERR_PIN_INCORRECT;
    }
    client_lock(g->root);
    enum err e = ERR_LOGIN_REQUIRED;
    if (g->password.size != 0) {
        e = secret_copy(&password, secret_bytes(&g->password));
    }
    client_unlock(g->root);
    TRY(e);
    e = present(m, role, secret_bytes(&password), &a);
    if (g->role != role) {
        (void)ringkeep_logout(m->client, m->id);
    }
    return e;
}

enum err ha_password_relogin(struct ha_group *g, struct ha_member *m, uint64_t ms)
{
    /* One thread at a time: several attempts with an outdated password would lock the role. */
    REQUIRE(!atomic_exchange(&m->logging_in, true), ERR_LOGIN_REQUIRED);
    const enum err e = present_kept(g, m, ms);
    m->login_refused = e != ERR_OK && client_relogin_is_refusal(e);
    m->logging_in = false;
    return e;
}

bool ha_password_may_relogin(struct ha_group *g, const struct ha_member *m)
{
    client_lock(g->root);
    const bool kept = g->password.size > 0;
    client_unlock(g->root);
    return kept && ha_is_user(g) && !m->login_refused && !client_login_governed(m->client, m->id);
}
