/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the commands for clients and their keyring assignments. A client is identified by its
 * key's SPKI hash. Once it is revoked, its name may be reused for another key, but its PKCS#11 slot
 * numbers are never reused. */
#include "keyring/apply/internal.h"

#include <stdio.h>

#include "command.pb-c.h"
#include "proto/role.h"
#include "proto/version.h"
#include "keyring/limits.h"
#include "keyring/store/query.h"

/* Returns ERR_EXISTS if another client has this name. */
static enum err check_name(struct apply *a, const char *name, struct bytes spki)
{
    struct bytes holder;
    const enum err e = store_txn_get(a->t, STORE_NAMES, bytes_of_text(name), &holder);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    REQUIRE(bytes_equal(holder, spki), ERR_EXISTS);
    return ERR_OK;
}

static enum err write_client(struct apply *a,
                             const Ringkeep__ClientPut *put,
                             Ringkeep__ClientRow row)
{
    const struct bytes spki = wire_bytes(put->spki_hash);
    row.name = put->name;
    row.cert = put->cert;
    if (put->has_ca_generation) {
        row.has_ca_generation = 1;
        row.ca_generation = put->ca_generation;
    }
    if (put->has_affinity) {
        row.has_affinity = put->affinity != 0;
        row.affinity = put->affinity;
    }
    TRY(rows_put(a->t, STORE_CLIENTS, spki, &row));
    return store_txn_put(a->t, STORE_NAMES, bytes_of_text(put->name), spki);
}

static enum err unassign_all(struct apply *a, struct bytes spki)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    TRY(store_cursor_open(a->v, STORE_ASSIGNMENTS, spki, bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        TRY(store_txn_delete(a->t, STORE_ASSIGNMENTS, key));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err revoke_one(struct apply *a, struct bytes spki, const Ringkeep__ClientRow *old)
{
    if (old->revoked) {
        return ERR_OK; /* revocation is idempotent */
    }
    Ringkeep__ClientRow row = *old;
    row.revoked = 1;
    TRY(rows_put(a->t, STORE_CLIENTS, spki, &row));
    TRY(store_txn_delete(a->t, STORE_NAMES, bytes_of_text(old->name)));
    return unassign_all(a, spki);
}

/* Leaves *out NULL if the client has succeeded none. */
static enum err get_previous(struct apply *a,
                             const Ringkeep__ClientRow *client,
                             Ringkeep__ClientRow **out)
{
    if (!apply_sized(client->previous, APPLY_SPKI)) {
        return ERR_OK;
    }
    return rows_get_client(a->v, wire_bytes(client->previous), out);
}

static enum err revoke_previous(struct apply *a, const Ringkeep__ClientRow *client)
{
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    TRY(get_previous(a, client, &row));
    if (row == NULL) {
        return ERR_OK;
    }
    return revoke_one(a, wire_bytes(client->previous), row);
}

enum err apply_client_revoke(struct apply *a, const struct Ringkeep__Command *c)
{
    const struct bytes spki = wire_bytes(c->client_revoke->spki_hash);
    ROW_SCOPED Ringkeep__ClientRow *old = NULL;
    if (spki.size != APPLY_SPKI) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_client(a->v, spki, &old));
    TRY(revoke_previous(a, old));
    return revoke_one(a, spki, old);
}

/* -- a new key for a client's name -- */

/* A rotated key inherits the logins, and thereby their exemption. A replaced key's logins may be a
 * thief's. */
static enum err copy_assignments(struct apply *a, struct bytes from, const Ringkeep__ClientPut *put)
{
    const struct bytes to = wire_bytes(put->spki_hash);
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = store_cursor_open(a->v, STORE_ASSIGNMENTS, from, bytes_of(NULL, 0), &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        ROW_SCOPED Ringkeep__AssignmentRow *row = NULL;
        const struct rows_key copy = rows_key_pair(to, bytes_of(key.data + APPLY_SPKI, ID_SIZE));
        TRY(rows_unpack(STORE_ASSIGNMENTS, value, &row));
        Ringkeep__AssignmentRow fresh = RINGKEEP__ASSIGNMENT_ROW__INIT;
        fresh.slot = row->slot;
        fresh.has_role = row->has_role;
        fresh.role = row->role;
        if (put->keeps_previous) {
            fresh.n_logins = row->n_logins;
            fresh.logins = row->logins;
        }
        TRY(rows_put(a->t, STORE_ASSIGNMENTS, rows_key_bytes(&copy), &fresh));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* An application has at most two working keys. */
static enum err set_aside(struct apply *a, struct bytes spki, const Ringkeep__ClientRow *old)
{
    ROW_SCOPED Ringkeep__ClientRow *before = NULL;
    Ringkeep__ClientRow row = *old;
    char name[LIMIT_NAME + 1];
    REQUIRE(snprintf(name, sizeof name, "%s" QUERY_PREVIOUS_SUFFIX, old->name) < (int)sizeof name,
            ERR_MALFORMED);
    TRY(check_name(a, name, spki));
    TRY(get_previous(a, old, &before));
    REQUIRE(before == NULL || before->revoked, ERR_EXISTS);
    row.name = name;
    TRY(rows_put(a->t, STORE_CLIENTS, spki, &row));
    return store_txn_put(a->t, STORE_NAMES, bytes_of_text(name), spki);
}

static enum err succeed(struct apply *a, const Ringkeep__ClientPut *put)
{
    ROW_SCOPED Ringkeep__ClientRow *old = NULL;
    Ringkeep__ClientRow row = RINGKEEP__CLIENT_ROW__INIT;
    uint8_t hash[APPLY_SPKI] = { 0 };
    const struct bytes spki = bytes_of(hash, sizeof hash);
    TRY(query_client_by_name(a->v, put->name, hash));
    TRY(rows_get_client(a->v, spki, &old));
    if (put->keeps_previous) {
        TRY(set_aside(a, spki, old));
    } else {
        TRY(revoke_previous(a, old));
    }
    TRY(copy_assignments(a, spki, put));
    if (!put->keeps_previous) {
        TRY(revoke_one(a, spki, old));
    }
    row.has_next_slot = old->has_next_slot;
    row.next_slot = old->next_slot;
    row.has_affinity = old->has_affinity;
    row.affinity = old->affinity;
    row.creator = put->creator;
    row.has_previous = 1;
    row.previous = wire_data(spki);
    return write_client(a, put, row);
}

/* A key that replaces another adds no client, so a stolen one can be replaced at the limit. */
static enum err check_space(const struct apply *a, bool replaces)
{
    const uint64_t keys = store_count(a->v, STORE_CLIENTS);
    if (a->cluster->cluster_version < COMMAND_WITH_REVOKED_APART) {
        REQUIRE(keys < LIMIT_CLIENTS, ERR_FULL);
    }
    REQUIRE(keys < LIMIT_CLIENT_KEYS, ERR_FULL);
    REQUIRE(replaces || store_count(a->v, STORE_NAMES) < LIMIT_CLIENTS, ERR_FULL);
    return ERR_OK;
}

enum err apply_client_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ClientPut *put = c->client_put;
    ROW_SCOPED Ringkeep__ClientRow *old = NULL;
    if (!apply_sized(put->spki_hash, APPLY_SPKI) || !apply_text(put->name, LIMIT_NAME) ||
        put->cert.len == 0 || put->cert.len > APPLY_CERT_MAX) {
        return ERR_MALFORMED;
    }
    REQUIRE(put->creator == NULL || apply_text(put->creator, LIMIT_ACCOUNT), ERR_MALFORMED);
    const enum err e = rows_get_client(a->v, wire_bytes(put->spki_hash), &old);
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        return e;
    }
    if (old != NULL && old->revoked) {
        return ERR_REFUSED; /* a revoked key can never be registered again */
    }
    const uint64_t affinity = put->has_affinity ? put->affinity : 0;
    TRY(apply_affinity_known(a, affinity));
    const enum err taken = check_name(a, put->name, wire_bytes(put->spki_hash));
    const bool succeeds = taken == ERR_EXISTS && put->has_keeps_previous && old == NULL;
    if (!succeeds) {
        TRY(taken);
    }
    if (old == NULL) {
        TRY(check_space(a, succeeds && !put->keeps_previous));
    }
    if (succeeds) {
        return succeed(a, put);
    }
    if (old != NULL && put->has_keeps_previous && !put->keeps_previous) {
        TRY(revoke_previous(a, old));
    }
    if (old == NULL) {
        Ringkeep__ClientRow row = RINGKEEP__CLIENT_ROW__INIT;
        row.creator = put->creator;
        return write_client(a, put, row);
    }
    TRY(store_txn_delete(a->t, STORE_NAMES, bytes_of_text(old->name)));
    return write_client(a, put, *old);
}

/* -- assignments ------------------------------------------------------------------------------ */

static enum err count_assignments(struct apply *a, struct bytes spki, unsigned *out)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    *out = 0;
    TRY(store_cursor_open(a->v, STORE_ASSIGNMENTS, spki, bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        (*out)++;
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* Loads the client's row, and checks that the client may be assigned to the keyring. */
static enum err check_assign(struct apply *a,
                             const Ringkeep__Assign *assign,
                             Ringkeep__ClientRow **client)
{
    unsigned count = 0;
    const struct bytes spki = wire_bytes(assign->spki_hash);
    if (!apply_sized(assign->keyring_id, ID_SIZE) || spki.size != APPLY_SPKI) {
        return ERR_MALFORMED;
    }
    TRY(rows_exist(a->v, STORE_KEYRINGS, wire_bytes(assign->keyring_id)));
    TRY(rows_get_client(a->v, spki, client));
    if ((*client)->revoked) {
        return ERR_REFUSED;
    }
    if (assign->has_role && query_assigned(a->v, spki.data, assign->keyring_id.data) == ERR_OK) {
        return ERR_OK;
    }
    TRY(count_assignments(a, spki, &count));
    REQUIRE(count < LIMIT_ASSIGNMENTS_PER_CLIENT, ERR_FULL);
    return ERR_OK;
}

/* Handles an assignment that already exists. If a restore brought it back, this succeeds once,
 * because scripts assign a keyring after restoring it. Otherwise it returns ERR_EXISTS. */
static enum err confirm_restored(struct apply *a, const Ringkeep__Assign *assign)
{
    const struct rows_key key =
        rows_key_pair(wire_bytes(assign->keyring_id), wire_bytes(assign->spki_hash));
    const enum err e = store_txn_delete(a->t, STORE_FORMER_ASSIGNMENTS, rows_key_bytes(&key));
    REQUIRE(e != ERR_NOTFOUND, ERR_EXISTS);
    return e;
}

static enum err record_role(struct apply *a,
                            struct bytes key,
                            Ringkeep__AssignmentRow row,
                            uint32_t role)
{
    Ringkeep__LastLogin *kept = NULL;
    for (size_t i = 0; i < row.n_logins; i++) {
        if (row.logins[i]->role == role) {
            kept = row.logins[i];
        }
    }
    row.logins = &kept;
    row.n_logins = kept != NULL;
    row.has_role = 1;
    row.role = role;
    return rows_put(a->t, STORE_ASSIGNMENTS, key, &row);
}

enum err apply_assign(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__Assign *assign = c->assign;
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    ROW_SCOPED Ringkeep__AssignmentRow *present = NULL;
    Ringkeep__AssignmentRow row = RINGKEEP__ASSIGNMENT_ROW__INIT;
    REQUIRE(!assign->has_role || (assign->role >= ROLE_KRCO && assign->role <= ROLE_CU),
            ERR_MALFORMED);
    TRY(check_assign(a, assign, &client));
    const struct rows_key key =
        rows_key_pair(wire_bytes(assign->spki_hash), wire_bytes(assign->keyring_id));
    const enum err e = rows_get_assignment(a->v, rows_key_bytes(&key), &present);
    if (e != ERR_NOTFOUND) {
        a->out->number = e == ERR_OK ? present->slot : 0;
        TRY(e);
        const enum err confirmed = confirm_restored(a, assign);
        if (assign->has_role && (confirmed == ERR_OK || confirmed == ERR_EXISTS)) {
            return record_role(a, rows_key_bytes(&key), *present, assign->role);
        }
        return confirmed;
    }
    row.has_role = assign->has_role;
    row.role = assign->role;
    Ringkeep__ClientRow next = *client;
    row.slot = client->has_next_slot ? client->next_slot : 0;
    next.has_next_slot = 1;
    next.next_slot = row.slot + 1;
    a->out->number = row.slot;
    TRY(rows_put(a->t, STORE_ASSIGNMENTS, rows_key_bytes(&key), &row));
    return rows_put(a->t, STORE_CLIENTS, wire_bytes(assign->spki_hash), &next);
}

enum err apply_unassign(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__Unassign *unassign = c->unassign;
    if (!apply_sized(unassign->keyring_id, ID_SIZE) ||
        !apply_sized(unassign->spki_hash, APPLY_SPKI)) {
        return ERR_MALFORMED;
    }
    const struct rows_key key =
        rows_key_pair(wire_bytes(unassign->spki_hash), wire_bytes(unassign->keyring_id));
    return store_txn_delete(a->t, STORE_ASSIGNMENTS, rows_key_bytes(&key));
}

/* -- assignments of destroyed keyrings --------------------------------------------------------- */

enum err apply_clients_remember(struct apply *a, struct bytes spki, struct bytes keyring_id)
{
    ROW_SCOPED Ringkeep__AssignmentRow *current = NULL;
    Ringkeep__FormerAssignmentRow row = RINGKEEP__FORMER_ASSIGNMENT_ROW__INIT;
    const struct rows_key key = rows_key_pair(spki, keyring_id);
    const struct rows_key former = rows_key_pair(keyring_id, spki);
    enum err e = rows_get_assignment(a->v, rows_key_bytes(&key), &current);
    if (e == ERR_NOTFOUND) {
        e = store_txn_delete(a->t, STORE_FORMER_ASSIGNMENTS, rows_key_bytes(&former));
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    TRY(e);
    if (store_count(a->v, STORE_FORMER_ASSIGNMENTS) >= LIMIT_DESTROYED) {
        const struct bytes none = bytes_of(NULL, 0);
        struct bytes first, value;
        TRY(store_seek(a->v, STORE_FORMER_ASSIGNMENTS, none, none, &first, &value));
        TRY(store_txn_delete(a->t, STORE_FORMER_ASSIGNMENTS, first));
    }
    row.slot = current->slot;
    row.has_role = current->has_role;
    row.role = current->role;
    return rows_put(a->t, STORE_FORMER_ASSIGNMENTS, rows_key_bytes(&former), &row);
}

/* Restores an assignment in its former slot, which is free because slots are never reused. */
static enum err reassign(struct apply *a,
                         struct bytes spki,
                         struct bytes keyring_id,
                         const Ringkeep__FormerAssignmentRow *former)
{
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    Ringkeep__Assign assign = RINGKEEP__ASSIGN__INIT;
    Ringkeep__AssignmentRow row = RINGKEEP__ASSIGNMENT_ROW__INIT;
    const struct rows_key key = rows_key_pair(spki, keyring_id);
    assign.keyring_id = wire_data(keyring_id);
    assign.spki_hash = wire_data(spki);
    const enum err e = check_assign(a, &assign, &client);
    if (e != ERR_OK || former->slot >= client->next_slot) {
        /* skip a revoked or full client */
        if (apply_is_local(e)) {
            return e;
        }
        return ERR_OK;
    }
    row.slot = former->slot;
    row.has_role = former->has_role;
    row.role = former->role;
    a->out->number++;
    return rows_put(a->t, STORE_ASSIGNMENTS, rows_key_bytes(&key), &row);
}

/* Leaves the rows in STORE_FORMER_ASSIGNMENTS, because confirm_restored needs them. */
enum err apply_clients_reassign(struct apply *a, struct bytes keyring_id)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    const struct bytes none = bytes_of(NULL, 0);
    struct bytes found, value;
    enum err e = store_cursor_open(a->v, STORE_FORMER_ASSIGNMENTS, keyring_id, none, &cursor);
    while (e == ERR_OK && (e = store_cursor_next(cursor, &found, &value)) == ERR_OK) {
        ROW_SCOPED Ringkeep__FormerAssignmentRow *row = NULL;
        const struct rows_key key = rows_key_pair(found, none); /* a write may move `found` */
        TRY(rows_unpack(STORE_FORMER_ASSIGNMENTS, value, &row));
        TRY(reassign(a, bytes_of(key.data + ID_SIZE, APPLY_SPKI), keyring_id, row));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}
