/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the commands for accounts: who may use the admin listeners, in which role, and with which
 * credentials. The set of admin commands depends on the release, so their names are stored as
 * opaque text. */
#include "keyring/apply/internal.h"

#include <string.h>

#include "command.pb-c.h"
#include "keyring/limits.h"
#include "keyring/store/query.h"
#include "proto/account.h"
#include "proto/version.h"

static bool lookup_succeeded(enum err e)
{
    return e == ERR_OK || e == ERR_NOTFOUND;
}

/* -- accounts ---------------------------------------------------------------------------- */

static enum err check_role(struct apply *a, const char *role)
{
    if (account_role_find(role) != ACCOUNT_ROLES) {
        return ERR_OK;
    }
    return rows_exist(a->v, STORE_ACCOUNT_ROLES, bytes_of_text(role));
}

static enum err create_account(struct apply *a, const Ringkeep__AccountPut *put)
{
    Ringkeep__AccountRow row = RINGKEEP__ACCOUNT_ROW__INIT;
    Ringkeep__ClusterRow cluster = *a->cluster;
    if (store_count(a->v, STORE_ACCOUNTS) >= LIMIT_ACCOUNTS ||
        cluster.next_account >= LIMIT_ACCOUNT_NUMBERS) {
        return ERR_FULL;
    }
    row.role = put->role;
    row.has_instance = put->has_instance;
    row.instance = put->instance;
    row.number = cluster.next_account++;
    cluster.has_next_account = 1;
    a->out->number = row.number;
    TRY(rows_put(a->t, STORE_ACCOUNTS, bytes_of_text(put->name), &row));
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &cluster);
}

enum err apply_account_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__AccountPut *put = c->account_put;
    ROW_SCOPED Ringkeep__AccountRow *old = NULL;
    if (!account_name_valid(put->name) || !account_name_valid(put->role)) {
        return ERR_MALFORMED;
    }
    if (put->has_instance && (!put->create || !apply_sized(put->instance, ACCOUNT_INSTANCE))) {
        return ERR_MALFORMED;
    }
    const enum err e = rows_get_account(a->v, bytes_of_text(put->name), &old);
    if (!lookup_succeeded(e)) {
        return e;
    }
    if (put->create ? old != NULL : old == NULL) {
        if (put->create) {
            return ERR_EXISTS;
        }
        return ERR_NOTFOUND;
    }
    TRY(check_role(a, put->role));
    if (old == NULL) {
        return create_account(a, put);
    }
    Ringkeep__AccountRow row = *old;
    row.role = put->role;
    return rows_put(a->t, STORE_ACCOUNTS, bytes_of_text(put->name), &row);
}

enum err apply_account_delete(struct apply *a, const struct Ringkeep__Command *c)
{
    const char *name = c->account_delete->name;
    REQUIRE(account_name_valid(name), ERR_MALFORMED);
    return store_txn_delete(a->t, STORE_ACCOUNTS, bytes_of_text(name));
}

/* -- credentials ----------------------------------------------------------------------- */

static bool is_valid_credential(const struct apply *a, const Ringkeep__AccountKey *key)
{
    const bool ssh = key->kind == ACCOUNT_SSH, token = key->kind == ACCOUNT_TOKEN;
    const bool oidc =
        key->kind == ACCOUNT_OIDC && a->cluster->cluster_version >= ACCOUNT_OIDC_SINCE;
    return (ssh || token || oidc || key->kind == ACCOUNT_CERTIFICATE) &&
           apply_sized(key->id, ACCOUNT_KEY_ID) && ssh == (key->text != NULL) &&
           (!ssh || apply_text(key->text, LIMIT_ACCOUNT_KEY)) &&
           (key->note == NULL || apply_text(key->note, LIMIT_NAME)) &&
           token == (key->has_end_s != 0) && (!token || key->end_s > a->stamp);
}

static enum err check_id_unused(void *arg, struct bytes name, const Ringkeep__AccountRow *row)
{
    const Ringkeep__AccountKey *key = arg;
    (void)name;
    for (size_t i = 0; i < row->n_keys; i++) {
        if (apply_same(row->keys[i]->id, key->id)) {
            return ERR_EXISTS; /* some account already has this credential */
        }
    }
    return ERR_OK;
}

/* Rewrites the account's credentials, adding `add` and dropping `removed`; either may be NULL. */
static enum err put_keys(struct apply *a,
                         const char *name,
                         const Ringkeep__AccountRow *old,
                         Ringkeep__AccountKey *add,
                         const Ringkeep__AccountKey *removed)
{
    Ringkeep__AccountKey *keys[LIMIT_ACCOUNT_KEYS + 1];
    Ringkeep__AccountRow row = *old;
    /* Expired tokens are dropped only when space is needed, because the timestamp may come from a
     * clock that is ahead. */
    const bool prune = a->cluster->cluster_version < EXPIRED_TOKENS_KEPT_SINCE ||
                       (add != NULL && old->n_keys >= LIMIT_ACCOUNT_KEYS);
    row.n_keys = 0;
    for (size_t i = 0; i < old->n_keys && i < LIMIT_ACCOUNT_KEYS; i++) {
        const bool expired = old->keys[i]->has_end_s && old->keys[i]->end_s <= a->stamp;
        if (old->keys[i] != removed && !(expired && prune)) {
            keys[row.n_keys++] = old->keys[i];
        }
    }
    if (add != NULL) {
        keys[row.n_keys++] = add;
    }
    row.keys = keys;
    REQUIRE(row.n_keys <= LIMIT_ACCOUNT_KEYS, ERR_FULL);
    return rows_put(a->t, STORE_ACCOUNTS, bytes_of_text(name), &row);
}

enum err apply_account_key_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__AccountKeyPut *put = c->account_key_put;
    ROW_SCOPED Ringkeep__AccountRow *old = NULL;
    if (!account_name_valid(put->name) || !is_valid_credential(a, put->key)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_account(a->v, bytes_of_text(put->name), &old));
    TRY(query_each_account(a->v, bytes_of(NULL, 0), check_id_unused, put->key));
    return put_keys(a, put->name, old, put->key, NULL);
}

enum err apply_account_key_delete(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__AccountKeyDelete *removed = c->account_key_delete;
    ROW_SCOPED Ringkeep__AccountRow *old = NULL;
    if (!account_name_valid(removed->name)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_account(a->v, bytes_of_text(removed->name), &old));
    for (size_t i = 0; i < old->n_keys; i++) {
        if (apply_same(old->keys[i]->id, removed->id)) {
            return put_keys(a, removed->name, old, NULL, old->keys[i]);
        }
    }
    return ERR_NOTFOUND;
}

/* -- roles ------------------------------------------------------------------------------------- */

enum err apply_account_role_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__AccountRolePut *put = c->account_role_put;
    Ringkeep__AccountRoleRow row = RINGKEEP__ACCOUNT_ROLE_ROW__INIT;
    bool valid = account_name_valid(put->name) && put->n_commands > 0 &&
                 put->n_commands <= LIMIT_ROLE_COMMANDS;
    for (size_t i = 0; valid && i < put->n_commands; i++) {
        valid = apply_text(put->commands[i], LIMIT_NAME);
    }
    if (!valid) {
        return ERR_MALFORMED;
    }
    if (account_role_find(put->name) != ACCOUNT_ROLES) {
        return ERR_EXISTS;
    }
    const enum err e = rows_exist(a->v, STORE_ACCOUNT_ROLES, bytes_of_text(put->name));
    if (!lookup_succeeded(e) ||
        (e == ERR_NOTFOUND && store_count(a->v, STORE_ACCOUNT_ROLES) >= LIMIT_ACCOUNT_ROLES)) {
        REQUIRE(!lookup_succeeded(e), ERR_FULL);
        return e;
    }
    row.n_commands = put->n_commands;
    row.commands = put->commands;
    return rows_put(a->t, STORE_ACCOUNT_ROLES, bytes_of_text(put->name), &row);
}

static enum err check_role_unused(void *arg, struct bytes name, const Ringkeep__AccountRow *row)
{
    const char *role = arg;
    (void)name;
    REQUIRE(strcmp(row->role, role) != 0, ERR_REFUSED);
    return ERR_OK;
}

enum err apply_account_role_delete(struct apply *a, const struct Ringkeep__Command *c)
{
    char *name = c->account_role_delete->name;
    if (!account_name_valid(name)) {
        return ERR_MALFORMED;
    }
    TRY(query_each_account(a->v, bytes_of(NULL, 0), check_role_unused, name));
    return store_txn_delete(a->t, STORE_ACCOUNT_ROLES, bytes_of_text(name));
}
