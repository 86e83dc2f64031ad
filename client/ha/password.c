/* SPDX-License-Identifier: Apache-2.0 */
/* Logs in at a group's members. Their passwords may differ, so failed attempts are limited to keep
 * a wrong password from locking the role. */

#include "client/ha/group.h"
#include "client/login.h"
#include "proto/policy.h"

#define ROLES_MAX 8u

/* A role's login attempts at one member, read before logging in. Zero if unavailable. */
struct attempts {
    unsigned failed, left;
    uint64_t record; /* version of the keyring's record, which each password change raises */
    bool wrong;      /* the member then refused the password */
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
    GROUP_TIMEOUT(ms);
    enum err e = (enum err)ringkeep_roles(m->client, m->id, roles, ROLES_MAX, &count);
    if (e == ERR_OK) {
        e = client_history_position(&h, &position);
    }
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

/* Lets a member's login present its password, unless that might lock the role. A password that no
 * member has accepted yet is like one that a user has just entered, and is tried regardless. */
static enum err permit(void *member, unsigned role, uint64_t *version)
{
    const struct ha_member *m = member;
    struct ha_group *g = m->group;
    struct attempts a = { 0 };
    uint64_t ms = client_group_timeout();
    if (ms == 0 || ms > LIMIT_REQUEST_MS) {
        ms = LIMIT_CONNECT_MS;
    }
    TRY(read_attempts(m, role, ms, &a));
    *version = a.record;
    const struct client_login_status status = ha_login_status(g);
    const bool is_new = status.role == 0 || (g->reads_file && !status.has_ticket);
    REQUIRE(is_new || has_spare_attempt(&a), ERR_PIN_INCORRECT);
    return ERR_OK;
}

static struct client_credentials credentials_at(struct ha_member *m,
                                                const struct client_credentials *given)
{
    struct client_credentials with = *given;
    if (with.source.kind != SOURCE_FILE && m->group->definition->keep_password &&
        with.role != RINGKEEP_ROLE_KRSO) {
        with.source.kind = SOURCE_SHARED;
    }
    if (login_traits_of(with.source.kind).outlasts_refusal) {
        with.source.permit = permit;
        with.source.arg = m;
    }
    return with;
}

static enum err present(struct ha_member *m,
                        const struct client_credentials *given,
                        struct attempts *a)
{
    const struct client_credentials with = credentials_at(m, given);
    const enum err e = client_login_with(m->client, m->id, &with);
    a->wrong = e == ERR_PIN_INCORRECT;
    return e;
}

/* Leaves the password with the members that have not accepted it, unless one forbids keeping it. */
static enum err defer_others(struct ha_group *g,
                             const struct client_credentials *given,
                             const struct attempts *all)
{
    HA_EACH_OF (g, ha_login_status(g).has_source ? g->all : 0, m) {
        const struct attempts *a = &all[ha_index(m)];
        struct client_credentials with = credentials_at(m, given);
        with.wrong_at = a->wrong ? a->record + 1 : 0;
        if (with.source.kind == SOURCE_SHARED && !ringkeep_logged_in(m->client, m->id)) {
            TRY(client_login_defer(m->client, m->id, &with));
        }
    }
    return ERR_OK;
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

enum err ha_password_present(struct ha_group *g, const struct client_credentials *with, uint64_t ms)
{
    struct attempts all[RINGKEEP_HA_MEMBERS] = { 0 };
    const struct attempts *rejecter = NULL;
    enum err e = ERR_UNREACHABLE;
    unsigned waiting = 0;
    bool accepted = false;
    HA_EACH (g, m) {
        e = read_attempts(m, with->role, ms, &all[ha_index(m)]);
        m->error = (int)(e == ERR_OK ? ERR_PIN_INCORRECT : e);
        if (e == ERR_OK) {
            waiting |= m->bit;
        }
    }
    while (waiting != 0) {
        struct ha_member *m = with_fewest_failures(g, waiting, all);
        struct attempts *a = &all[ha_index(m)];
        waiting &= ~m->bit;
        /* A typo counts at one member only, unless another may have seen a password change. */
        const bool worthwhile = rejecter == NULL || (a->record != rejecter->record &&
                                                     (a->failed == 0 || a->failed < a->left));
        if (accepted ? has_spare_attempt(a) : worthwhile) {
            e = present(m, with, a);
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
        return defer_others(g, with, all);
    }
    REQUIRE(rejecter == NULL, ERR_PIN_INCORRECT);
    return e;
}

enum err ha_password_defer(struct ha_group *g, const struct client_credentials *given)
{
    HA_EACH (g, m) {
        const struct client_credentials with = credentials_at(m, given);
        m->error = ERR_LOGIN_REQUIRED;
        TRY(client_login_defer(m->client, m->id, &with));
    }
    return ERR_OK;
}
