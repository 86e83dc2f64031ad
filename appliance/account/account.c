/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `account create`, `delete`, `holdings`, `role`, `add-key`, `add-token`, `remove-key`,
 * `define-role` and `delete-role`. An account gives access to every member, so each change is a
 * replicated command that requires the PO's password. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/account/custom_role.h"
#include "appliance/account/holdings.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/command/request.h"
#include "appliance/command/step.h"
#include "base/clock.h"
#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "base/parse.h"
#include "base/random.h"
#include "base/shell_word.h"
#include "base/utc.h"
#include "keyring/store/query.h"
#include "keyring/store/version_hold.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define NAME_RULE                                                                                  \
    "1 to 32 characters: a lower-case letter, then lower-case letters, digits, - and _"
#define PO(next) admin_act(r, "po", ROLE_PO, (next))

/* Fails the request and returns false if it uses a delegation token, because the granted access
 * would outlast the token. Commands that remove access need no such check. */
static bool may_grant(struct admin_request *r)
{
    if (r->delegation) {
        admin_fail(r, ERR_ROLE, admin_delegation_error_text(ERR_ROLE));
        return false;
    }
    return true;
}

/* Validates the account or role name in an argument. If invalid, fails the request and returns
 * false. */
static bool is_name(struct admin_request *r, const char *argument)
{
    const char *name = admin_argument(r, argument);
    if (name != NULL && account_name_valid(name)) {
        return true;
    }
    admin_fail(r, ERR_USAGE,
               strcmp(argument, "account") == 0 ? "an account name must have " NAME_RULE
                                                : "a role name must have " NAME_RULE);
    return false;
}

/* Like is_name, for a role that is to be given to an account or deleted. */
static bool is_ordinary_role(struct admin_request *r)
{
    if (!is_name(r, "role")) {
        return false;
    }
    if (strcmp(admin_argument(r, "role"), VERSION_HOLD_ROLE) == 0) {
        admin_fail(r, ERR_USAGE,
                   "this name is reserved for the hold on the cluster version; to end the hold, "
                   "run: ringkeep cluster finalize");
        return false;
    }
    return true;
}

/* Loads the row of the `account` argument. On error, fails the request and returns false. */
static bool find_account(struct admin_request *r, Ringkeep__AccountRow **out)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!is_name(r, "account") || !admin_view(r, &view, NULL)) {
        return false;
    }
    const enum err e = query_account(view, admin_argument(r, "account"), out);
    if (e != ERR_OK) {
        admin_fail(r, e, e == ERR_NOTFOUND ? "no such account: see ringkeep account list" : NULL);
    }
    return e == ERR_OK;
}

/* -- accounts --------------------------------------------------------------------------- */

static bool role_exists(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__AccountRoleRow *custom = NULL;
    const char *role = admin_argument(r, "role");
    if (!is_ordinary_role(r) || !admin_view(r, &view, NULL)) {
        return false;
    }
    if (account_role_find(role) != ACCOUNT_ROLES ||
        query_account_role(view, role, &custom) == ERR_OK) {
        return true;
    }
    admin_fail(r, ERR_NOTFOUND, "no such role: see ringkeep account roles");
    return false;
}

static void put_account(struct admin_request *r, bool create)
{
    Ringkeep__AccountPut m = RINGKEEP__ACCOUNT_PUT__INIT;
    uint8_t instance[ACCOUNT_INSTANCE];
    if (may_grant(r) && role_exists(r)) {
        if (create) {
            random_fill(random_system(), instance, sizeof instance);
            m.has_instance = 1;
            m.instance = wire_array(instance, sizeof instance);
        }
        m.name = wire_text(admin_argument(r, "account"));
        m.role = wire_text(admin_argument(r, "role"));
        m.create = create;
        admin_propose(r, RINGKEEP__COMMAND__OP_ACCOUNT_PUT, &m, "saving the account",
                      admin_done_when_visible);
    }
}

static void create(struct admin_request *r)
{
    const char *name = finding_word(admin_argument(r, "account"), "ACCOUNT");
    admin_step(
        r,
        TODO_NAMING("add-account-key", admin_argument(r, "account"),
                    RINGKEEP("account", "add-key", name, "KEY")),
        "run: ringkeep account add-key %s KEY, where KEY is the line in the user's .pub file",
        SHELL_WORD(name, "ACCOUNT"));
    put_account(r, true);
}

void admin_account_create(struct admin_request *r)
{
    if (is_name(r, "account") && is_name(r, "role")) {
        PO(create);
    }
}

static void change_role(struct admin_request *r)
{
    put_account(r, false);
}

void admin_account_role(struct admin_request *r)
{
    if (is_name(r, "account") && is_name(r, "role")) {
        PO(change_role);
    }
}

static void finish_with_holdings(struct admin_request *r)
{
    holdings_report(r, admin_done);
}

static void list_holdings(struct admin_request *r)
{
    if (holdings_begin(r)) {
        finish_with_holdings(r);
    }
}

void admin_account_holdings(struct admin_request *r)
{
    if (is_name(r, "account")) {
        admin_read_barrier(r, list_holdings);
    }
}

static void on_deleted(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, finish_with_holdings);
}

static void delete_account(struct admin_request *r)
{
    Ringkeep__AccountDelete m = RINGKEEP__ACCOUNT_DELETE__INIT;
    m.name = wire_text(admin_argument(r, "account"));
    if (holdings_begin(r)) {
        admin_propose(r, RINGKEEP__COMMAND__OP_ACCOUNT_DELETE, &m, "deleting the account",
                      on_deleted);
    }
}

void admin_account_delete(struct admin_request *r)
{
    if (is_name(r, "account")) {
        PO(delete_account);
    }
}

static void preview_deletion(struct admin_request *r)
{
    ROW_SCOPED Ringkeep__AccountRow *row = NULL;
    if (find_account(r, &row)) {
        admin_preview(r, "delete account %s (role %s) and its %zu keys and tokens",
                      admin_argument(r, "account"), row->role, row->n_keys);
    }
}

void admin_account_delete_preview(struct admin_request *r)
{
    if (is_name(r, "account") && holdings_begin(r)) {
        holdings_report(r, preview_deletion);
    }
}

/* -- credentials -- */

struct new_credential {
    struct account_ssh_key ssh;
    enum account_proof kind;
    uint8_t id[ACCOUNT_KEY_ID];
    uint64_t end_s; /* expiry time; 0 if it never expires */
};

static void put_credential(struct admin_request *r)
{
    struct new_credential *p = r->state;
    char id[ACCOUNT_KEY_TEXT];
    Ringkeep__AccountKeyPut m = RINGKEEP__ACCOUNT_KEY_PUT__INIT;
    Ringkeep__AccountKey key = RINGKEEP__ACCOUNT_KEY__INIT;
    ROW_SCOPED Ringkeep__AccountRow *row = NULL;
    if (!may_grant(r) || !find_account(r, &row)) {
        return;
    }
    key.kind = p->kind;
    key.id = wire_array(p->id, sizeof p->id);
    key.text = p->kind == ACCOUNT_SSH ? p->ssh.text : NULL;
    key.note = p->ssh.note[0] != '\0' ? p->ssh.note : NULL;
    key.has_end_s = p->end_s != 0;
    key.end_s = p->end_s;
    m.name = wire_text(admin_argument(r, "account"));
    m.key = &key;
    admin_text(r, "id", account_key_text(p->kind, p->id, id));
    admin_propose(r, RINGKEEP__COMMAND__OP_ACCOUNT_KEY_PUT, &m, "saving the key",
                  admin_done_when_visible);
}

static void add_identity(struct admin_request *r, struct new_credential *p, const char *key)
{
    const struct bytes hash_input = bytes_of_text(key);
    const char *subject = strchr(key, '#');
    if (subject == NULL || subject[1] == '\0' || strstr(key, "://") == NULL) {
        admin_fail(r, ERR_USAGE,
                   "write an OpenID Connect identity as oidc:ISSUER#SUBJECT, such as "
                   "oidc:https://id.example.com#1234");
    } else {
        p->kind = ACCOUNT_OIDC;
        digest_sha256(&hash_input, 1, p->id);
        (void)snprintf(p->ssh.note, sizeof p->ssh.note, "%.*s", (int)LIMIT_NAME, subject + 1);
        PO(put_credential);
    }
}

void admin_account_add_key(struct admin_request *r)
{
    char text[256];
    const char *why = NULL, *key = admin_argument(r, "key");
    struct new_credential *p = admin_state(r, sizeof *p, NULL);
    if (p == NULL || !is_name(r, "account")) {
        return;
    }
    if (key != NULL && strncmp(key, ACCOUNT_OIDC_PREFIX, strlen(ACCOUNT_OIDC_PREFIX)) == 0) {
        add_identity(r, p, key);
        return;
    }
    if (key != NULL && strlen(key) == (size_t)2 * sizeof p->id &&
        hex_to(key, p->id, sizeof p->id) == ERR_OK) {
        p->kind = ACCOUNT_CERTIFICATE;
    } else if (key == NULL || account_ssh_key_parse(key, &p->ssh, &why) != ERR_OK) {
        (void)snprintf(text, sizeof text, "the key %s", why == NULL ? "is missing" : why);
        admin_fail(r, ERR_USAGE, text);
        return;
    } else if (p->ssh.weak) {
        admin_fail(r, ERR_USAGE, "RSA keys need at least 2048 bits: generate a new one");
        return;
    } else {
        p->kind = ACCOUNT_SSH;
        memcpy(p->id, p->ssh.id, sizeof p->id);
    }
    PO(put_credential);
}

#define DEFAULT_DAYS 90u
#define MAX_DAYS 3650u
#define TOKEN_BYTES 32u

/* Generates a token and adds it to the reply, the only time it is shown. Only its hash is
 * stored. */
static enum err make_token(struct admin_request *r, struct new_credential *p)
{
    uint8_t secret[TOKEN_BYTES];
    char text[sizeof "rkt_" + (size_t)2 * TOKEN_BYTES] = "rkt_";
    TRY(crypt_random(secret, sizeof secret));
    (void)hex_from(bytes_of(secret, sizeof secret), text + strlen(text));
    const struct bytes hash_input = bytes_of_text(text);
    digest_sha256(&hash_input, 1, p->id);
    admin_text(r, "token", text);
    bytes_wipe(text, sizeof text);
    bytes_wipe(secret, sizeof secret);
    return ERR_OK;
}

static void put_token(struct admin_request *r)
{
    struct new_credential *p = r->state;
    char text[32] = "";
    if (!admin_require(r, make_token(r, p))) {
        return;
    }
    (void)utc_format(p->end_s, UTC_RFC3339, text, sizeof text);
    admin_text(r, "ends", text);
    put_credential(r);
}

void admin_account_add_token(struct admin_request *r)
{
    const char *text = admin_argument(r, "days");
    unsigned long days = DEFAULT_DAYS;
    if (text != NULL) {
        days = decimal_or(text, MAX_DAYS, 0);
    }
    struct new_credential *p = admin_state(r, sizeof *p, NULL);
    if (p == NULL || !is_name(r, "account")) {
        return;
    }
    if (days == 0) {
        admin_fail(r, ERR_USAGE, "days must be a number from 1 to 3650");
        return;
    }
    p->kind = ACCOUNT_TOKEN;
    p->end_s = clock_wall_s(r->a->clock) + days * DAY_S;
    PO(put_token);
}

/* Returns the key whose id starts with `prefix`, or NULL if none or several do. */
static const Ringkeep__AccountKey *find_key(const Ringkeep__AccountRow *row, const char *prefix)
{
    const Ringkeep__AccountKey *found = NULL;
    char text[ACCOUNT_KEY_TEXT];
    for (size_t i = 0; i < row->n_keys; i++) {
        const Ringkeep__AccountKey *key = row->keys[i];
        if (key->id.len == ACCOUNT_KEY_ID &&
            strncmp(account_key_text((enum account_proof)key->kind, key->id.data, text), prefix,
                    strlen(prefix)) == 0) {
            if (found != NULL) {
                return NULL;
            }
            found = key;
        }
    }
    return found;
}

static void remove_key(struct admin_request *r)
{
    char id[ACCOUNT_KEY_TEXT];
    Ringkeep__AccountKeyDelete m = RINGKEEP__ACCOUNT_KEY_DELETE__INIT;
    ROW_SCOPED Ringkeep__AccountRow *row = NULL;
    if (!find_account(r, &row)) {
        return;
    }
    const Ringkeep__AccountKey *key = find_key(row, admin_argument(r, "id"));
    if (key == NULL) {
        admin_fail(r, ERR_NOTFOUND,
                   "this id prefix matches no key, or more than one: see ringkeep account keys");
        return;
    }
    if (r->dry_run) {
        admin_preview(r, "remove %s from account %s",
                      account_key_text((enum account_proof)key->kind, key->id.data, id),
                      admin_argument(r, "account"));
        return;
    }
    m.name = wire_text(admin_argument(r, "account"));
    m.id = key->id;
    admin_propose(r, RINGKEEP__COMMAND__OP_ACCOUNT_KEY_DELETE, &m, "saving the key",
                  admin_done_when_visible);
}

void admin_account_remove_key(struct admin_request *r)
{
    const char *id = admin_argument(r, "id");
    if (id == NULL || id[0] == '\0') {
        admin_fail(r, ERR_USAGE, "give the key's id, or a prefix of it: see ringkeep account keys");
    } else if (r->dry_run) {
        remove_key(r);
    } else if (is_name(r, "account")) {
        PO(remove_key);
    }
}

void admin_account_remove_key_preview(struct admin_request *r)
{
    admin_account_remove_key(r);
}

/* -- roles ------------------------------------------------------------------------------------ */

static void define_role(struct admin_request *r)
{
    struct custom_role *d = r->state;
    char text[CUSTOM_ROLE_TEXT];
    Ringkeep__AccountRolePut m = RINGKEEP__ACCOUNT_ROLE_PUT__INIT;
    if (!may_grant(r)) {
        return;
    }
    m.name = wire_text(admin_argument(r, "role"));
    m.n_commands = d->count;
    m.commands = d->commands;
    admin_text(r, "may", custom_role_text(d, text));
    admin_propose(r, RINGKEEP__COMMAND__OP_ACCOUNT_ROLE_PUT, &m, "saving the role",
                  admin_done_when_visible);
}

void admin_account_define_role(struct admin_request *r)
{
    char text[160];
    const char *at = admin_argument(r, "verbs");
    struct custom_role *d = admin_state(r, sizeof *d, NULL);
    if (d == NULL || !is_name(r, "role")) {
        return;
    }
    while (at != NULL && *at != '\0') {
        at += strspn(at, " ,");
        size_t size = strcspn(at, ",");
        const char *next = at + size;
        while (size > 0 && at[size - 1] == ' ') {
            size--;
        }
        if (size > 0 && !custom_role_add(d, at, size)) {
            (void)snprintf(text, sizeof text,
                           "'%.*s' is not a command that a member runs: see ringkeep help",
                           size > LIMIT_NAME ? (int)LIMIT_NAME : (int)size, at);
            admin_fail(r, ERR_USAGE, text);
            return;
        }
        at = next;
    }
    if (d->count == 0) {
        admin_fail(r, ERR_USAGE, "list the commands that the role may run, separated by commas");
        return;
    }
    PO(define_role);
}

static void delete_role(struct admin_request *r)
{
    Ringkeep__AccountRoleDelete m = RINGKEEP__ACCOUNT_ROLE_DELETE__INIT;
    m.name = wire_text(admin_argument(r, "role"));
    admin_propose(r, RINGKEEP__COMMAND__OP_ACCOUNT_ROLE_DELETE, &m, "saving the role",
                  admin_done_when_visible);
}

void admin_account_delete_role(struct admin_request *r)
{
    if (is_ordinary_role(r)) {
        PO(delete_role);
    }
}

void admin_account_delete_role_preview(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__AccountRoleRow *row = NULL;
    const char *role = admin_argument(r, "role");
    if (!is_ordinary_role(r) || !admin_view(r, &view, NULL)) {
        return;
    }
    enum err e = custom_role_check_unused(view, role);
    if (e == ERR_OK) {
        e = query_account_role(view, role, &row);
    }
    if (!admin_require(r, e)) {
        return;
    }
    admin_preview(r, "delete the custom role %s", role);
}
