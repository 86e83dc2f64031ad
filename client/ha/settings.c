/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the members' approval rules, policies and roles, which a group cannot synchronize. */
#include <stdatomic.h>
#include <stdio.h>

#include "client/ha/group.h"
#include "proto/policy.h"
#include "proto/role.h"

#define ROLES_MAX 8u

/* The policies that restrict the use of an existing key. */
static const enum policy use_policies[] = { POLICY_PRIVATE_WRAP,     POLICY_SECRET_WRAP,
                                            POLICY_DIGEST_KEY,       POLICY_NON_LOCAL_SIGN,
                                            POLICY_RAW_RSA,          POLICY_SIGN_UNCONFIRMED,
                                            POLICY_RSA_PKCS,         POLICY_KEY_DATES,
                                            POLICY_REQUIRE_KEY_AUTH, POLICY_NON_FIPS,
                                            POLICY_READABLE_DERIVED, POLICY_CORE_GCM_IV,
                                            POLICY_SHA1_SIGN,        POLICY_CU_UNWRAP,
                                            POLICY_KEY_EXCHANGE,     POLICY_ZERO_GCM_IV };

static unsigned count_permissive(const struct ringkeep_policies *p)
{
    unsigned count = 0;
    for (size_t i = 0; i < sizeof use_policies / sizeof use_policies[0]; i++) {
        const bool on_permits =
            policy_find(POLICY_OF_KEYRING, use_policies[i])->looser == POLICY_UP;
        if ((p->effective[use_policies[i]] != 0) == on_permits) {
            count++;
        }
    }
    return count;
}

/* -- approval rules -- */

static bool has_rule(struct bytes list, const struct approval_rule *wanted)
{
    struct approval_rule r;
    bool same = false;
    while (!same && list.size > 0 && approval_rule_next(&list, &r) == ERR_OK) {
        same = r.target.operation == wanted->target.operation && r.need == wanted->need &&
               r.count == wanted->count &&
               memcmp(r.target.object_id, wanted->target.object_id, ID_SIZE) == 0;
        for (unsigned i = 0; i < r.count && same; i++) {
            same = approval_rule_approver(wanted, r.approver[i].key) < wanted->count;
        }
    }
    return same;
}

static bool lacks_key_rule(const struct client_guards *own, const struct client_guards *other)
{
    struct bytes list = buf_bytes(&other->rules);
    struct approval_rule r;
    while (list.size > 0 && approval_rule_next(&list, &r) == ERR_OK) {
        if (r.target.operation == APPROVAL_KEY && !has_rule(buf_bytes(&own->rules), &r)) {
            return true;
        }
    }
    return false;
}

/* Returns the members that lack a key's rule which another member has. */
static unsigned find_unguarded(struct ha_group *g)
{
    unsigned unguarded = 0;
    HA_EACH (g, own) {
        HA_EACH_OF (g, ~own->bit, other) {
            if (lacks_key_rule(&own->guards, &other->guards)) {
                unguarded |= own->bit;
            }
        }
    }
    return unguarded;
}

/* Swaps *rules with the member's approval rules, and recomputes g->unguarded if they changed. */
static void set_rules(struct ha_group *g, struct ha_member *m, struct buf *rules)
{
    client_lock(g->root);
    const struct buf previous = m->guards.rules;
    m->guards.rules = *rules;
    *rules = previous;
    if (!m->knows_rules || !bytes_equal(buf_bytes(rules), buf_bytes(&m->guards.rules))) {
        m->knows_rules = g->rules_changed = true;
        g->unguarded = find_unguarded(g);
    }
    g->guard_epoch++; /* always invalidate the cache: a key may have been relabeled */
    client_unlock(g->root);
}

enum err ha_settings_read(struct ha_group *g,
                          struct ha_member *m,
                          const struct ringkeep_policies *p)
{
    CLIENT_GUARDS_SCOPED guards = { 0 };
    m->permissive = count_permissive(p);
    TRY(client_guards_read(m->client, m->id, &guards));
    REQUIRE(ringkeep_logged_in(m->client, m->id), ERR_LOGIN_REQUIRED);
    set_rules(g, m, &guards.rules);
    return ERR_OK;
}

static enum err share_rules(struct ha_group *g,
                            const struct ha_member *at,
                            struct ha_member *of,
                            bool reachable)
{
    BUF_SCOPED stored = { 0 };
    BUF_SCOPED wanted = { 0 };
    char name[LIMIT_NAME], hex[2 * ID_SIZE + 1];
    struct ringkeep_record r = { HA_MARKERS, name, 0 };
    (void)snprintf(name, sizeof name, "rules-%s", hex_from(bytes_of(of->id, ID_SIZE), hex));
    TRY(ha_record_read(at, &r, 0, &stored));
    if (!reachable && !of->knows_rules && stored.size > 0) {
        set_rules(g, of, &stored);
    }
    if (!reachable || g->role != RINGKEEP_ROLE_KRCO) {
        return ERR_OK;
    }
    client_lock(g->root);
    enum err e = ERR_OK;
    if (lacks_key_rule(&at->guards, &of->guards)) {
        e = buf_append(&wanted, buf_bytes(&of->guards.rules), RINGKEEP_RECORD_MAX);
    }
    client_unlock(g->root);
    if (e != ERR_OK || bytes_equal(buf_bytes(&stored), buf_bytes(&wanted))) {
        return e;
    }
    return (enum err)(wanted.size == 0
                          ? ringkeep_record_delete(at->client, at->id, &r)
                          : ringkeep_record_put(at->client, at->id, &r, wanted.data, wanted.size));
}

void ha_settings_share(struct ha_group *g, unsigned reachable)
{
    if (!atomic_exchange(&g->rules_changed, false)) {
        return;
    }
    HA_EACH_OF (g, reachable, at) {
        HA_EACH_OF (g, ~at->bit, of) {
            if (share_rules(g, at, of, (reachable & of->bit) != 0) != ERR_OK) {
                g->rules_changed = true; /* the next check tries again */
            }
        }
    }
}

/* Ranks a key's approval rule. More required approvals rank higher, then fewer approvers. */
static unsigned strictness(const struct ha_member *m, const uint8_t *id, struct bytes attributes)
{
    struct client_guard guard;
    (void)client_guard_of(&m->guards, id, attributes, &guard);
    return guard.need * (LIMIT_APPROVERS + 1) - guard.approvers;
}

static unsigned weaker_members(struct ha_group *g, const uint8_t *id, struct bytes attributes)
{
    unsigned max = 0, weaker = 0;
    client_lock(g->root);
    HA_EACH (g, m) {
        const unsigned own = strictness(m, id, attributes);
        if (own > max) {
            weaker |= m->bit - 1;
        } else if (own < max) {
            weaker |= m->bit;
        }
        if (own > max) {
            max = own;
        }
    }
    client_unlock(g->root);
    return weaker;
}

unsigned ha_settings_weaker(struct ha_group *g, const uint8_t id[ID_SIZE])
{
    BUF_SCOPED attributes = { 0 };
    struct ha_guard_entry *slot = &g->guard_cache[id[0] % LIMIT_HA_GUARD_CACHE];
    bool answered = false;
    client_lock(g->root);
    const struct ha_guard_entry cached = *slot;
    struct ha_guard_entry entry = { .epoch = g->guard_epoch };
    client_unlock(g->root);
    if (cached.epoch == entry.epoch && memcmp(cached.id, id, ID_SIZE) == 0) {
        return cached.weaker;
    }
    GROUP_TIMEOUT(LIMIT_HA_SILENCE_MS);
    const unsigned reachable = ha_reachable(g);
    HA_EACH_OF (g, reachable != 0 ? reachable : g->all, m) {
        if (ha_result(g, m, ha_fetch(m, id, &attributes)) == ERR_OK) {
            entry.weaker |= weaker_members(g, id, buf_bytes(&attributes));
            answered = true;
        }
    }
    if (!answered) {
        return g->unguarded;
    }
    memcpy(entry.id, id, ID_SIZE);
    client_lock(g->root);
    *slot = entry;
    client_unlock(g->root);
    return entry.weaker;
}

/* -- reporting the differences -- */

struct settings {
    const char *name;
    struct ringkeep_policies policies;
    struct client_guards guards;
    uint64_t roles; /* bit mask of the roles that can log in */
};
static void settings_drop(struct settings *s)
{
    client_guards_drop(&s->guards);
}
#define SETTINGS_SCOPED __attribute__((cleanup(settings_drop))) struct settings

static enum err read_settings(const struct ha_member *m, struct settings *out)
{
    struct ringkeep_role roles[ROLES_MAX];
    size_t count = 0;
    out->name = m->name;
    TRY((enum err)ringkeep_policies(m->client, m->id, &out->policies));
    TRY((enum err)ringkeep_roles(m->client, m->id, roles, ROLES_MAX, &count));
    for (size_t i = 0; i < count && i < ROLES_MAX; i++) {
        out->roles |= (uint64_t)(!roles[i].locked && !roles[i].must_change) << roles[i].role % 64;
    }
    return client_guards_read(m->client, m->id, &out->guards);
}

static void report_missing(const struct settings *own,
                           const struct settings *other,
                           ha_text_cb cb,
                           void *arg)
{
    char text[2 * LIMIT_ERROR_TEXT], hex[2 * ID_SIZE + 1];
    struct bytes list = buf_bytes(&other->guards.rules);
    struct approval_rule r;
    while (list.size > 0 && approval_rule_next(&list, &r) == ERR_OK) {
        const char *key;
        if (r.key_name[0] != '\0') {
            key = r.key_name;
        } else if (approval_id_is_set(r.target.object_id)) {
            key = hex_from(bytes_of(r.target.object_id, ID_SIZE), hex);
        } else {
            key = "";
        }
        if (!has_rule(buf_bytes(&own->guards.rules), &r)) {
            (void)snprintf(text, sizeof text,
                           "%s lacks the approval rule '%s%s%s' (%u of %u) that %s has", own->name,
                           approval_operation_name(r.target.operation), key[0] != '\0' ? " " : "",
                           key, r.need, r.count, other->name);
            cb(arg, text);
        }
    }
    for (uint64_t roles = other->roles & ~own->roles; roles != 0; roles &= roles - 1) {
        (void)snprintf(
            text, sizeof text,
            "role %s works at %s; at %s it is missing, locked or must change its password",
            role_name((unsigned)__builtin_ctzll(roles)), other->name, own->name);
        cb(arg, text);
    }
}

static void report_policies(const struct settings *a,
                            const struct settings *b,
                            ha_text_cb cb,
                            void *arg)
{
    char text[LIMIT_ERROR_TEXT], name[LIMIT_NAME];
    for (unsigned i = 0; i < RINGKEEP_POLICIES; i++) {
        const struct policy_row *row = policy_find(POLICY_OF_KEYRING, i);
        if (row != NULL && a->policies.effective[i] != b->policies.effective[i]) {
            policy_name(row, name);
            (void)snprintf(text, sizeof text, "policy %u (%s) is %u at %s and %u at %s", i, name,
                           a->policies.effective[i], a->name, b->policies.effective[i], b->name);
            cb(arg, text);
        }
    }
}

enum err ha_settings_differences(struct ha_group *g, ha_text_cb cb, void *arg)
{
    SETTINGS_SCOPED first = { 0 };
    HA_EACH_OF (g, ha_reachable(g), m) {
        SETTINGS_SCOPED own = { 0 };
        struct settings *into = first.name == NULL ? &first : &own;
        TRY(ha_result(g, m, read_settings(m, into)));
        if (own.name != NULL) {
            report_missing(&first, &own, cb, arg);
            report_missing(&own, &first, cb, arg);
            report_policies(&first, &own, cb, arg);
        }
    }
    return ERR_OK;
}
