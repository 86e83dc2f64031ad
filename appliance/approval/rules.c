/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `approval rule`, `approval remove-rule` and `approval rules`. Loop thread. */
#include "appliance/approval/rules.h"

#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/task/membership.h"
#include "appliance/command/preview.h"
#include "appliance/command/record_edit.h"
#include "base/crypt/base64.h"
#include "base/parse.h"
#include "keyring/store/rollover.h"
#include "proto/account.h"
#include "proto/approval.h"
#include "proto/stored/key_state.h"
#include "proto/stored/key_rule.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define FINGERPRINT_DIGITS 43u
/* Time for a changed rule to reach the other members' cores and their workers' caches. */
#define SPREAD_MS (2u * LIMIT_KEY_CHECK_MS + 200u)

/* -- listing -- */

bool approval_is_recoverable(const struct approval_rule *rule, const struct core_reply *core)
{
    const struct bytes key = core->section[CORE_OUT(APPROVAL_RULES, recovery_key)];
    return key.size >= ID_SIZE && approval_id_is_set(rule->recovery) &&
           bytes_equal(bytes_of(key.data, ID_SIZE), bytes_of(rule->recovery, ID_SIZE));
}

static void put_target(struct admin_request *r, const struct approval_rule *rule)
{
    const struct approval_target *t = &rule->target;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    char hex[2 * ID_SIZE + 1];
    const char *keyring = "";
    if (approval_id_is_set(t->keyring_id)) {
        const bool exists = query_keyring_now(r->a->store, t->keyring_id, &row) == ERR_OK;
        if (exists) {
            keyring = row->label;
        } else {
            keyring = hex_from(bytes_of(t->keyring_id, ID_SIZE), hex);
        }
    }
    admin_text(r, "operation", approval_operation_name(t->operation));
    admin_text(r, "keyring", keyring);
    admin_text(r, "key",
               approval_id_is_set(t->object_id) && rule->key_name[0] == '\0'
                   ? hex_from(bytes_of(t->object_id, ID_SIZE), hex)
                   : rule->key_name);
}

static void put_rule(struct admin_request *r, const struct approval_rule *rule, bool recoverable)
{
    char
        approvers[LIMIT_APPROVERS * (LIMIT_APPROVER_NAME + ACCOUNT_KEY_TEXT + 2)] = "",
                                                                              key[ACCOUNT_KEY_TEXT];
    for (unsigned i = 0; i < rule->count; i++) {
        const size_t at = strlen(approvers);
        (void)snprintf(approvers + at, sizeof approvers - at, "%s%.32s=%s", i > 0 ? "," : "",
                       rule->approver[i].name,
                       account_key_text(ACCOUNT_SSH, rule->approver[i].key, key));
    }
    admin_row_begin(r);
    put_target(r, rule);
    admin_number(r, "need", rule->need);
    admin_number(r, "lifetime_s", rule->life_s);
    admin_text(r, "recoverable", recoverable ? "yes" : "no");
    admin_text(r, "approvers", approvers);
    admin_row_end(r);
}

static void on_rules(struct admin_request *r, const struct core_reply *core)
{
    const uint32_t smk =
        1u << APPROVAL_INVITE | 1u << APPROVAL_RECOVERY_KEY | 1u << APPROVAL_SMK_BACKUP;
    struct bytes list = core->section[CORE_OUT(APPROVAL_RULES, rules)];
    struct approval_rule rule;
    uint32_t guarded = 0;
    bool recoverable = true, named = false;
    while (list.size > 0) {
        if (approval_rule_next(&list, &rule) != ERR_OK) {
            admin_fail(r, ERR_PROTOCOL, NULL);
            return;
        }
        put_rule(r, &rule, approval_is_recoverable(&rule, core));
        guarded |= 1u << rule.target.operation;
        recoverable = recoverable && approval_is_recoverable(&rule, core);
        named = named || rule.key_name[0] != '\0';
    }
    if (named) {
        admin_text(r, "next",
                   "a rule for a name misses versions that were relabeled before it: if ringkeep "
                   "key list --keys shows the guard for some versions only, restore their labels");
    }
    if (!recoverable) {
        admin_text(
            r, "next",
            "a rule that is not recoverable becomes permanent if its approvers lose their keys: "
            "set it again once the cluster has its recovery key (ringkeep backup key)");
    }
    if (guarded != 0 && (guarded & smk) != smk) {
        admin_text(r, "next",
                   "set rules for invite, recovery-key and smk-backup: without them, an officer "
                   "can take the SMK to where no rule applies");
    }
    admin_done(r);
}

static void read_rules(struct admin_request *r,
                       void (*then)(struct admin_request *, const struct core_reply *))
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (admin_view(r, &view, &row)) {
        const struct core_request q = { .command = CORE_APPROVAL_RULES,
                                        .section = { wire_bytes(row->cluster_record) } };
        admin_core(r, &q, "reading the approval rules", then);
    }
}

static void list_rules(struct admin_request *r)
{
    read_rules(r, on_rules);
}

void admin_approval_rules(struct admin_request *r)
{
    admin_read_barrier(r, list_rules);
}

/* -- parsing arguments; a returned text is an error message -- */

static const char *parse_key(const char *key, struct approval_rule *rule)
{
    if (hex_to(key, rule->target.object_id, ID_SIZE) == ERR_OK &&
        approval_id_is_set(rule->target.object_id)) {
        return NULL;
    }
    if (key[0] == '\0' || strlen(key) > LIMIT_APPROVAL_KEY_NAME ||
        key_label_parse(bytes_of_text(key)).hmac) {
        return "give a named key as NAME, one of its versions as NAME@2, or the object id that "
               "'ringkeep key list' shows";
    }
    memcpy(rule->key_name, key, strlen(key) + 1);
    approval_rule_resolve(rule);
    return NULL;
}

static const char *parse_operation(const struct admin_request *r,
                                   struct approval_rule *rule,
                                   char text[LIMIT_ERROR_TEXT])
{
    const char *name = admin_argument(r, "operation"), *key = admin_argument(r, "key");
    const bool keyring = admin_argument(r, "keyring") != NULL;
    size_t count = 0;
    const struct approval_operation_row *rows = approval_operations(&count), *row = NULL;
    (void)snprintf(text, LIMIT_ERROR_TEXT, "the operation must be one of:");
    for (size_t i = 0; i < count; i++) {
        const size_t at = strlen(text);
        (void)snprintf(text + at, LIMIT_ERROR_TEXT - at, " %s", rows[i].name);
        if (name != NULL && strcmp(name, rows[i].name) == 0) {
            row = &rows[i];
        }
    }
    if (row == NULL) {
        return text;
    }
    rule->target.operation = (uint8_t)row->number;
    if (row->scope == APPROVAL_OF_CLUSTER && keyring) {
        return "this operation concerns the whole cluster: leave out the keyring";
    }
    if (row->scope != APPROVAL_OF_KEY) {
        if (key != NULL) {
            return "only the operation 'key' takes a key";
        }
        return NULL;
    }
    if (!keyring) {
        return "name the keyring whose keys are to be guarded";
    }
    if (key == NULL) {
        return NULL;
    }
    return parse_key(key, rule);
}

/* Parses an approver given as NAME=SHA256:FINGERPRINT. */
static bool parse_approver(const char *text, size_t size, struct approver *out)
{
    static const char middle[] = "=SHA256:";
    BUF_SCOPED key = { 0 };
    char digits[FINGERPRINT_DIGITS + 1];
    const size_t name = strcspn(text, "=");
    if (name > LIMIT_APPROVER_NAME || size != name + strlen(middle) + FINGERPRINT_DIGITS ||
        strncmp(text + name, middle, strlen(middle)) != 0) {
        return false;
    }
    memcpy(out->name, text, name);
    memcpy(digits, text + size - FINGERPRINT_DIGITS, FINGERPRINT_DIGITS);
    digits[FINGERPRINT_DIGITS] = '=';
    if (base64_to(digits, sizeof digits, &key, sizeof digits) != ERR_OK ||
        key.size != sizeof out->key) {
        return false;
    }
    memcpy(out->key, key.data, key.size);
    return approver_name_valid(out->name);
}

static const char *parse_quorum(const struct admin_request *r, struct approval_rule *rule)
{
    const char *need = admin_argument(r, "need"), *at = admin_argument(r, "approvers");
    const char *life = admin_argument(r, "for");
    uint8_t encoded[LIMIT_APPROVAL_RULE];
    struct approval_rule checked;
    while (at != NULL) {
        const size_t size = strcspn(at, ",");
        if (rule->count == LIMIT_APPROVERS ||
            !parse_approver(at, size, &rule->approver[rule->count++])) {
            return "give 1 to 16 approvers as NAME=SHA256:FINGERPRINT, separated by commas; a name "
                   "has up to 32 letters, digits and . _ @ -";
        }
        at = at[size] == ',' ? at + size + 1 : NULL;
    }
    const unsigned long number = decimal_lenient_or(need != NULL ? need : "", rule->count, 0);
    if (number == 0) {
        return "the number of approvals must be between 1 and the number of approvers";
    }
    rule->need = (uint8_t)number;
    if (life == NULL) {
        rule->life_s = LIMIT_APPROVAL_DEFAULT_S;
    } else {
        rule->life_s = (uint32_t)admin_find_duration_s(life, LIMIT_APPROVAL_S);
    }
    if (rule->life_s == 0) {
        return "give the lifetime of requests as in 30m, 8h or 2d; at most 7d";
    }
    checked = *rule;
    checked.key_name[0] = '\0';
    checked.target =
        (struct approval_target){ .operation = APPROVAL_INVITE }; /* a placeholder target */
    struct bytes list = bytes_of(encoded, approval_rule_encode(&checked, encoded));
    if (approval_rule_next(&list, &checked) == ERR_OK) {
        return NULL;
    }
    return "two approvers have the same name or the same key";
}

/* -- changing -- */

/* Checks that the rule's key exists, or fails the request. The PO cannot read labels, so a named
 * key is found by its record id, which is derived from its name. */
static bool check_key(struct admin_request *r,
                      const struct store_view *view,
                      const struct approval_rule *rule)
{
    ROW_SCOPED Ringkeep__ObjectRow *object = NULL;
    const bool named = rule->key_name[0] != '\0';
    uint8_t record_id[ID_SIZE];
    struct blob_header h;
    stored_record_id(bytes_of_text(stored_row(STORED_KEY_STATE)->space),
                     key_label_parse(bytes_of_text(rule->key_name)).name, record_id);
    if (query_object(view, rule->target.keyring_id, named ? record_id : rule->target.object_id,
                     &object) == ERR_OK &&
        blob_parse(wire_bytes(object->blob), &h) == ERR_OK && h.kind != BLOB_PUBLIC) {
        return true;
    }
    admin_fail(r, ERR_NOTFOUND,
               named ? "the keyring has no named key of this name; for a key without versions, "
                       "give the object id that 'ringkeep key show' prints"
                     : "the keyring has no private or secret key with this object id: see ringkeep "
                       "key list");
    return false;
}

/* Treats the key's name as a shortened object id, if it is one and no named key has that name. */
static void expand_key(const struct store_view *view, struct approval_rule *rule)
{
    ROW_SCOPED Ringkeep__ObjectRow *named = NULL;
    struct approval_target *t = &rule->target;
    uint8_t id[ID_SIZE], record_id[ID_SIZE];
    if (admin_find_short(view, STORE_OBJECTS, bytes_of(t->keyring_id, ID_SIZE), rule->key_name, id,
                         ID_SIZE) != 1) {
        return;
    }
    stored_record_id(bytes_of_text(stored_row(STORED_KEY_STATE)->space),
                     bytes_of_text(rule->key_name), record_id);
    if (query_object(view, t->keyring_id, record_id, &named) == ERR_NOTFOUND) {
        memset(rule->key_name, 0, sizeof rule->key_name);
        memset(&t->aliases, 0, sizeof t->aliases);
        memcpy(t->object_id, id, ID_SIZE);
    }
}

/* Resolves the rule's keyring and key, or fails the request and returns false. A removal accepts
 * any id, because a rule outlives its keyring and key. */
static bool resolve_target(struct admin_request *r, struct approval_rule *rule)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct approval_target *t = &rule->target;
    const char *keyring = admin_argument(r, "keyring");
    if (keyring == NULL) {
        return true;
    }
    const bool any_id = rule->count == 0 && hex_to(keyring, t->keyring_id, ID_SIZE) == ERR_OK;
    if (!admin_view(r, &view, NULL) || (!any_id && !admin_find_keyring(r, view, t->keyring_id))) {
        return false;
    }
    expand_key(view, rule);
    return rule->count == 0 || !approval_id_is_set(t->object_id) || check_key(r, view, rule);
}

static void on_changed(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    admin_later(r, SPREAD_MS, list_rules);
}

static void change_rule(struct admin_request *r)
{
    struct approval_rule *rule = r->state;
    uint8_t encoded[LIMIT_APPROVAL_RULE];
    struct core_request q = { .command = CORE_APPROVAL_RULE };
    struct bytes challenge, shares;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (!resolve_target(r, rule) || !admin_view(r, &view, &row)) {
        return;
    }
    if (admin_envelope(r, "shares", &challenge, &shares) == ERR_OK) {
        q.section[CORE_IN(APPROVAL_RULE, challenge)] = challenge;
        q.section[CORE_IN(APPROVAL_RULE, envelope)] = shares;
        q.section[CORE_IN(APPROVAL_RULE, recovery_smk_id)] =
            wire_bytes(rollover_of(row)->recovery_smk_id);
    }
    q.section[CORE_IN(APPROVAL_RULE, rule)] =
        bytes_of(encoded, approval_rule_encode(rule, encoded));
    admin_record_edit(r, NULL, &q, "changing the approval rule", on_changed);
}

static void on_membership(void *arg, enum err e, const struct core_reply *core)
{
    (void)e, (void)core; /* the core may already have a newer list */
    change_rule(arg);
}

/* A rule is bound to the recovery key that the core knows. Without the newest membership list,
 * that could be a key which was just replaced, and no shares would ever remove the rule. */
static void update_membership(struct admin_request *r)
{
    if (!task_show_membership(&r->task, 0, on_membership)) {
        change_rule(r);
    }
}

static void begin_change(struct admin_request *r,
                         const struct approval_rule *rule,
                         const char *problem)
{
    if (problem != NULL) {
        admin_fail(r, ERR_USAGE, problem);
        return;
    }
    struct approval_rule *kept = admin_state(r, sizeof *kept, NULL);
    if (kept != NULL) {
        *kept = *rule;
        admin_act(r, "po", ROLE_PO, update_membership);
    }
}

void admin_approval_rule(struct admin_request *r)
{
    struct approval_rule rule = { 0 };
    char text[LIMIT_ERROR_TEXT];
    const char *problem = parse_operation(r, &rule, text);
    begin_change(r, &rule, problem != NULL ? problem : parse_quorum(r, &rule));
}

void admin_approval_remove_rule(struct admin_request *r)
{
    struct approval_rule rule = { 0 };
    char text[LIMIT_ERROR_TEXT];
    begin_change(r, &rule, parse_operation(r, &rule, text));
}

static void preview_removal(struct admin_request *r, const struct core_reply *core)
{
    struct bytes list = core->section[CORE_OUT(APPROVAL_RULES, rules)];
    struct approval_rule named = { 0 }, rule;
    char text[LIMIT_ERROR_TEXT];
    const char *problem = parse_operation(r, &named, text);
    if (problem != NULL) {
        admin_fail(r, ERR_USAGE, problem);
        return;
    }
    if (!resolve_target(r, &named)) {
        return;
    }
    while (list.size > 0 && approval_rule_next(&list, &rule) == ERR_OK) {
        if (approval_same_target(&rule.target, &named.target)) {
            admin_preview(r, "remove the rule that %s requires %u of %u approvers",
                          approval_operation_name(rule.target.operation), rule.need, rule.count);
            return;
        }
    }
    admin_fail(r, ERR_NOTFOUND, "there is no such rule: see ringkeep approval rules");
}

void admin_approval_remove_rule_preview(struct admin_request *r)
{
    read_rules(r, preview_removal);
}
