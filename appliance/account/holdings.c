/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a person's clients, invites, approval rules, key holder roles and recovery shares, in this
 * order. Holders and approvers need no account, so they are matched by name, and approvers also by
 * the account's SSH keys. Loop thread. */
#include "appliance/account/holdings.h"

#include <ctype.h>
#include <stdio.h>

#include "appliance/approval/rules.h"
#include "appliance/command/invites.h"
#include "appliance/limits.h"
#include "base/shell_word.h"
#include "keyring/store/query.h"
#include "proto/approval.h"
#include "proto/backup/backup.h"
#include "proto/ped/quorum.h"
#include "proto/short_id.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define NAME_TEXT 256u
#define HOW_TEXT 512u

enum kind { SHARE, CLIENT, INVITE, RULE, HOLDER, KINDS };
static const struct {
    const char *name, *phrase;
} kinds[KINDS] = {
    [SHARE] = { "recovery-share", "still holds recovery share" },
    [CLIENT] = { "client", "may still have the key of client" },
    [INVITE] = { "invite", "may still have the open invite" },
    [RULE] = { "approval-rule", "is still an approver in the rule for" },
    [HOLDER] = { "key-holder", "is still a key holder of role" },
};

struct holdings {
    const char *account;
    Ringkeep__AccountRow *row; /* NULL if there is no such account */
    Ringkeep__ClusterRow *cluster;
    Ringkeep__KeyringRow *keyring; /* whose quorums are being read; NULL for the cluster's */
    struct open_invites invites;
    struct backup_share_manifest shares;
    unsigned found[KINDS];
    unsigned unattributed; /* invites among those found that any administrator may have created */
    admin_cb next;
};

static void drop(void *state)
{
    struct holdings *h = state;
    rows_drop(h->row);
    rows_drop(h->cluster);
    rows_drop(h->keyring);
}

bool holdings_begin(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct holdings *h = admin_state(r, sizeof *h, drop);
    if (h == NULL || !admin_view(r, &view, &h->cluster)) {
        return false;
    }
    h->account = admin_argument(r, "account");
    const enum err e = query_account(view, h->account, &h->row);
    return e == ERR_NOTFOUND || admin_require(r, e);
}

/* -- matching and reporting -- */

/* For the account alice, "Alice Smith", "alice@example.com" and "alice2" match, but not "malice".
 */
static bool is_named(const struct holdings *h, const char *name)
{
    for (const char *at = name; (at = strcasestr(at, h->account)) != NULL; at++) {
        if ((at == name || !isalpha((unsigned char)at[-1])) &&
            !isalpha((unsigned char)at[strlen(h->account)])) {
            return true;
        }
    }
    return false;
}

static bool has_key(const struct holdings *h, struct bytes id)
{
    for (size_t i = 0; h->row != NULL && i < h->row->n_keys; i++) {
        if (bytes_equal(wire_bytes(h->row->keys[i]->id), id)) {
            return true;
        }
    }
    return false;
}

static void put(struct admin_request *r, enum kind kind, const char *name, const char *how)
{
    struct holdings *h = r->state;
    char text[2 * NAME_TEXT + HOW_TEXT];
    if (++h->found[kind] > LIMIT_HOLDINGS) {
        return;
    }
    if (r->row->read_only) {
        admin_row_begin(r);
        admin_text(r, "kind", kinds[kind].name);
        admin_text(r, "name", name);
        admin_text(r, "withdraw", how);
        admin_row_end(r);
    } else {
        (void)snprintf(text, sizeof text, "%s %s %s; %s", h->account, kinds[kind].phrase, name,
                       how);
        admin_notice(r, text);
    }
}

/* Shares come last, because a new recovery key cannot remove the existing approval rules. */
static void put_shares(struct admin_request *r, const struct holdings *h)
{
    const struct backup_share_manifest *m = &h->shares;
    char name[NAME_TEXT], how[HOW_TEXT];
    for (unsigned i = 0; i < m->count; i++) {
        if (is_named(h, m->row[i].holder)) {
            (void)snprintf(name, sizeof name, "%u (%u of %u, as %s)", i + 1, m->needed, m->count,
                           m->row[i].holder);
            (void)snprintf(how, sizeof how,
                           "after all other steps, replace the recovery key: ringkeep backup key "
                           "%u HOLDERS --out DIR; the old shares still open earlier backups",
                           m->needed);
            put(r, SHARE, name, how);
        }
    }
}

/* A mistyped name must not look like a person who holds nothing. */
static bool check_name(struct admin_request *r, const struct holdings *h)
{
    if (h->row != NULL) {
        return true;
    }
    unsigned total = 0;
    for (unsigned kind = 0; kind < KINDS; kind++) {
        total += h->found[kind];
    }
    if (total == h->unattributed) {
        admin_fail(
            r, ERR_NOTFOUND,
            "nothing is held under this name, and no account has it: unless it was deleted, "
            "see ringkeep account list; for invites created as root, see ringkeep invite list");
        return false;
    }
    admin_notice(r, "no account has this name: unless it was deleted, see ringkeep account list");
    return true;
}

static void finish(struct admin_request *r, enum err e)
{
    const struct holdings *h = r->state;
    char text[HOW_TEXT];
    put_shares(r, h);
    if (r->row->read_only && (!admin_require(r, e) || !check_name(r, h))) {
        return;
    }
    for (unsigned kind = 0; kind < KINDS; kind++) {
        if (h->found[kind] > LIMIT_HOLDINGS) {
            (void)snprintf(text, sizeof text,
                           "%u more of the kind '%s' are not shown; withdraw these, then run: "
                           "ringkeep account holdings %s",
                           h->found[kind] - LIMIT_HOLDINGS, kinds[kind].name,
                           SHELL_WORD(h->account, "ACCOUNT"));
            admin_notice(r, text);
        }
    }
    if (e != ERR_OK) {
        (void)snprintf(text, sizeof text,
                       "the search for what %s still holds is incomplete (%s); on an unsealed "
                       "member, run: ringkeep account holdings %s",
                       h->account, err_text(e), SHELL_WORD(h->account, "ACCOUNT"));
        admin_notice(r, text);
    }
    h->next(r);
}

static const char *argument_for(const char *name, const uint8_t *id, char out[SHORT_ID_DIGITS + 1])
{
    if (shell_word_is_plain(name)) {
        return name;
    }
    return hex_from(bytes_of(id, SHORT_ID_DIGITS / 2), out);
}

/* -- key holder roles -- */

static void put_holder(struct admin_request *r, const struct ped_quorum *q, const char *holder)
{
    const Ringkeep__KeyringRow *keyring = ((const struct holdings *)r->state)->keyring;
    char name[NAME_TEXT], how[HOW_TEXT], option[NAME_TEXT / 2] = "", id[SHORT_ID_DIGITS + 1];
    if (keyring != NULL) {
        (void)snprintf(option, sizeof option, " --keyring %s",
                       argument_for(keyring->label, keyring->keyring_id.data, id));
    }
    (void)snprintf(name, sizeof name, "%s%s (%u of %u, as %s)", role_name(q->role), option, q->need,
                   q->count, holder);
    (void)snprintf(how, sizeof how,
                   "enroll it with other holders%s: ringkeep ped enroll %s%s --need %u HOLDERS",
                   q->need == q->count ? ", which needs this holder's share" : "",
                   role_name(q->role), option, q->need);
    put(r, HOLDER, name, how);
}

static enum err put_quorums(struct admin_request *r, struct bytes list)
{
    struct ped_quorum q;
    while (list.size > 0) {
        TRY(ped_quorum_take(&list, &q));
        for (unsigned i = 0; i < q.count; i++) {
            if (is_named(r->state, q.holder[i].name)) {
                put_holder(r, &q, q.holder[i].name);
            }
        }
    }
    return ERR_OK;
}

/* Advances h->keyring, which is NULL after the last one. */
static enum err next_keyring(const struct admin_request *r, struct holdings *h)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t after[ID_SIZE + 1] = { 0 };
    struct bytes from = { NULL, 0 }, key, value;
    REQUIRE(task_remaining_ms(&r->task) > LIMIT_HOLDINGS_RESERVE_MS, ERR_TIMEOUT);
    if (h->keyring != NULL) {
        TRY(wire_copy(h->keyring->keyring_id, after, ID_SIZE));
        from = bytes_of(after, sizeof after);
        rows_drop(h->keyring);
        h->keyring = NULL;
    }
    TRY(store_view_open(r->a->store, &view));
    const enum err e = store_seek(view, STORE_KEYRINGS, bytes_of(NULL, 0), from, &key, &value);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    return rows_unpack(STORE_KEYRINGS, value, &h->keyring);
}

static void on_quorums(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    struct holdings *h = r->state;
    if (e == ERR_OK) {
        e = put_quorums(r, core->section[CORE_OUT(PED_QUORUMS, quorums)]);
    }
    if (e == ERR_OK) {
        e = next_keyring(r, h);
    }
    if (e != ERR_OK || h->keyring == NULL) {
        finish(r, e);
        return;
    }
    const struct core_request q = { .command = CORE_PED_QUORUMS,
                                    .number = ROLE_KRSO,
                                    .section = { wire_bytes(h->keyring->record) } };
    task_core(&r->task, &q, on_quorums);
}

/* -- approval rules -- */

/* Writes the options of `approval rule` that select the rule's keyring and key. */
static void describe_target(const struct admin_request *r,
                            const struct approval_rule *rule,
                            char *out,
                            size_t size)
{
    const struct approval_target *t = &rule->target;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    char keyring_id[2 * ID_SIZE + 1], object_id[2 * ID_SIZE + 1];
    const char *keyring = hex_from(bytes_of(t->keyring_id, ID_SIZE), keyring_id),
               *key = rule->key_name;
    if (query_keyring_now(r->a->store, t->keyring_id, &row) == ERR_OK) {
        keyring = argument_for(row->label, t->keyring_id, keyring_id);
    }
    if (key[0] == '\0' && approval_id_is_set(t->object_id)) {
        key = hex_from(bytes_of(t->object_id, ID_SIZE), object_id);
    } else if (key[0] != '\0' && (!shell_word_is_plain(key) || strlen(key) > LIMIT_NAME)) {
        key = "NAME";
    }
    (void)snprintf(out, size, " --keyring %.32s%s%.64s", keyring, key[0] != '\0' ? " --key " : "",
                   key);
}

static bool needs_own_share(const struct holdings *h)
{
    unsigned others = 0;
    for (unsigned i = 0; i < h->shares.count; i++) {
        if (!is_named(h, h->shares.row[i].holder)) {
            others++;
        }
    }
    return others < h->shares.needed;
}

/* Returns what to add to the advice if the other approvers are too few to change the rule. */
static const char *vote_advice(const struct holdings *h,
                               const struct approval_rule *rule,
                               const struct core_reply *core)
{
    if (rule->need < rule->count) {
        return "";
    }
    if (!approval_is_recoverable(rule, core)) {
        return "; that needs this approver's vote, because no recovery shares can remove the rule";
    }
    if (needs_own_share(h)) {
        return "; that needs this approver's vote, or this approver's recovery share for "
               "'ringkeep approval remove-rule'";
    }
    return "; without this approver's vote, first use 'ringkeep approval remove-rule' with "
           "recovery shares, before you replace the recovery key";
}

static void put_approver(struct admin_request *r,
                         const struct approval_rule *rule,
                         const char *approver,
                         const char *advice)
{
    const char *operation = approval_operation_name(rule->target.operation);
    char name[NAME_TEXT], how[HOW_TEXT], target[160] = "";
    if (approval_id_is_set(rule->target.keyring_id)) {
        describe_target(r, rule, target, sizeof target);
    }
    (void)snprintf(name, sizeof name, "%s%s (%u of %u, as %s)", operation, target, rule->need,
                   rule->count, approver);
    (void)snprintf(how, sizeof how,
                   "set it with other approvers: ringkeep approval rule %s %u APPROVERS%s%s",
                   operation, rule->need, target, advice);
    put(r, RULE, name, how);
}

static enum err put_rules(struct admin_request *r, const struct core_reply *core)
{
    struct bytes list = core->section[CORE_OUT(APPROVAL_RULES, rules)];
    struct approval_rule rule;
    while (list.size > 0) {
        TRY(approval_rule_next(&list, &rule));
        for (unsigned i = 0; i < rule.count; i++) {
            const struct approver *a = &rule.approver[i];
            if (is_named(r->state, a->name) || has_key(r->state, bytes_of(a->key, sizeof a->key))) {
                put_approver(r, &rule, a->name, vote_advice(r->state, &rule, core));
            }
        }
    }
    return ERR_OK;
}

/* Unless e ends the search, sends an operation that takes only the cluster record. */
static void proceed(struct admin_request *r, enum err e, uint16_t command, core_reply_cb cb)
{
    const struct holdings *h = r->state;
    const struct core_request q = { .command = command,
                                    .section = { wire_bytes(h->cluster->cluster_record) } };
    if (e == ERR_OK) {
        task_core(&r->task, &q, cb);
    } else {
        finish(r, e);
    }
}

static void on_rules(void *arg, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK) {
        e = put_rules(arg, core);
    }
    proceed(arg, e, CORE_PED_QUORUMS, on_quorums);
}

/* -- invites, clients and shares -- */

static void on_invites(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    struct holdings *h = r->state;
    char name[NAME_TEXT], how[HOW_TEXT];
    if (e == ERR_OK) {
        invites_drop_ended(&h->invites, core);
    }
    for (unsigned i = 0; i < h->invites.count; i++) {
        const struct open_invite *v = &h->invites.invite[i];
        const bool recorded = v->creator[0] != '\0';
        const bool own = strcmp(v->creator, h->account) == 0;
        /* Any administrator may have been root. */
        if (own || !recorded || strcmp(v->creator, "root") == 0) {
            (void)snprintf(name, sizeof name, "%s (created by %s)", v->shown,
                           recorded ? v->creator : "an unknown account");
            (void)snprintf(how, sizeof how, "cancel it: ringkeep invite cancel %s", v->shown);
            put(r, INVITE, name, how);
            h->unattributed += own ? 0 : 1;
        }
    }
    proceed(r, e, CORE_APPROVAL_RULES, on_rules);
}

static enum err put_client(void *arg, struct bytes key, const Ringkeep__ClientRow *row)
{
    struct admin_request *r = arg;
    const struct holdings *h = r->state;
    char how[HOW_TEXT], id[SHORT_ID_DIGITS + 1];
    const bool created = row->creator != NULL && strcmp(row->creator, h->account) == 0;
    if (!row->revoked && (created || is_named(h, row->name) || has_key(h, key))) {
        (void)snprintf(how, sizeof how,
                       "use 'ringkeep app replace' if an application needs it, or change the "
                       "passwords that it used and revoke it: ringkeep client revoke %s",
                       argument_for(row->name, key.data, id));
        put(r, CLIENT, row->name, how);
    }
    return ERR_OK;
}

static enum err read_shares(struct holdings *h)
{
    struct backup_share_manifest m = { .count = 0 };
    if (h->cluster->recovery.len > 0) {
        TRY(backup_share_manifest_parse(wire_bytes(h->cluster->recovery), &m));
    }
    h->shares = m;
    return ERR_OK;
}

static enum err put_clients(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(r->a->store, &view));
    return query_each_client(view, bytes_of(NULL, 0), put_client, r);
}

void holdings_report(struct admin_request *r, admin_cb next)
{
    struct holdings *h = r->state;
    h->next = next;
    enum err e = read_shares(h);
    if (e == ERR_OK) {
        e = put_clients(r);
    }
    if (e == ERR_OK) {
        invites_read(r, &h->invites, on_invites);
    } else {
        finish(r, e);
    }
}
