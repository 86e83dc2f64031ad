/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the commands that create, update and delete keyrings. A deleted keyring becomes unusable
 * at once. Its objects, up to a million, are purged a few per later command, tracked by a row in
 * STORE_PURGING. */
#include "keyring/apply/internal.h"

#include <string.h>

#include "base/mutant.h"
#include "command.pb-c.h"
#include "keyring/limits.h"
#include "keyring/store/deleted.h"
#include "keyring/store/changes.h"
#include "keyring/store/destroyers.h"
#include "keyring/store/lifecycle.h"
#include "keyring/store/query.h"
#include "proto/role.h"
#include "proto/version.h"
#include "keyring/store/tags.h"
#include "sks/blob.h"

#define SWEEP_ROWS 32u
/* An upper bound. */
#define RESET_ROWS                                                                                 \
    ((LIMIT_RESET_OBJECTS + LIMIT_RESET_DELETED) * (TAGS_ROWS + STORE_TABLES) + DESTROYERS_ROWS)
#define ROLE_FIRST ROLE_KRSO
#define ROLE_LAST ROLE_CU
#define MAX_FAIL_LIMIT 255u
#define HANDLE_FIRST 1u
#define STRICT_MAX 2u

static bool is_valid_max_stale(uint32_t hours)
{
    return hours > 0 && hours <= LIMIT_STALE_FOR_EVER;
}

/* Sets the maximum staleness, omitting the field if it has the default value. */
static void set_max_stale(Ringkeep__KeyringRow *row, uint32_t hours)
{
    row->has_max_stale = hours != LIMIT_MAX_STALE_H;
    row->max_stale = row->has_max_stale ? hours : 0;
}

/* Copies the grace period and use counting policies into a row, omitting default values. */
#define SET_POLICIES(row, m)                                                                       \
    do {                                                                                           \
        if ((m)->has_grace_days) {                                                                 \
            (row)->has_grace_days = (m)->grace_days != LIMIT_GRACE_DAYS;                           \
            (row)->grace_days = (row)->has_grace_days ? (m)->grace_days : 0;                       \
        }                                                                                          \
        if ((m)->has_key_grace_days) {                                                             \
            (row)->has_key_grace_days = (m)->key_grace_days != 0;                                  \
            (row)->key_grace_days = (m)->key_grace_days;                                           \
        }                                                                                          \
        if ((m)->has_count_uses) {                                                                 \
            (row)->has_count_uses = (m)->count_uses;                                               \
            (row)->count_uses = (m)->count_uses;                                                   \
        }                                                                                          \
    } while (0)

/* A record's 0 does not tell whether anybody chose it, so only a request that says 0 counts. */
static void set_no_key_grace(Ringkeep__KeyringRow *row, const Ringkeep__KeyringPut *put)
{
    row->no_key_grace = row->key_grace_days == 0 && (row->no_key_grace || put->no_key_grace);
    row->has_no_key_grace = row->no_key_grace;
}

static bool is_key_id(protobuf_c_boolean has, ProtobufCBinaryData id)
{
    return !has || id.len == ID_SIZE;
}

/* -- creating and updating -- */

static enum err check_record(const struct apply *a, const Ringkeep__KeyringPut *put)
{
    struct blob_record_header h;
    if (!apply_sized(put->keyring_id, ID_SIZE) ||
        (put->has_max_fail && (put->max_fail == 0 || put->max_fail > MAX_FAIL_LIMIT))) {
        return ERR_MALFORMED;
    }
    if ((put->has_strict && put->strict > STRICT_MAX) ||
        (put->has_max_stale && !is_valid_max_stale(put->max_stale)) ||
        (put->has_grace_days && put->grace_days > LIMIT_GRACE_DAYS_MAX) ||
        put->key_grace_days > LIMIT_GRACE_DAYS_MAX || !is_key_id(put->has_kk_id, put->kk_id)) {
        return ERR_MALFORMED;
    }
    for (size_t i = 0; i < put->n_clear_roles; i++) {
        if (put->clear_roles[i] < ROLE_FIRST || put->clear_roles[i] > ROLE_LAST) {
            return ERR_MALFORMED;
        }
    }
    TRY(blob_record_parse(wire_bytes(put->record), BLOB_RECORD, &h));
    TRY(apply_passwords_readable(a, wire_bytes(put->record)));
    if (h.has_annex && a->cluster->cluster_version < COMMAND_WITH_ANNEX) {
        return ERR_UNSUPPORTED; /* the result must match that of older releases */
    }
    const bool same = apply_is_id(put->keyring_id, h.owner_id) && h.version == put->version &&
                      h.epoch == put->epoch;
    REQUIRE(same, ERR_REFUSED);
    return ERR_OK;
}

/* Returns ERR_EXISTS if the table has a row with this key. */
static enum err check_absent(const struct apply *a, enum store_table table, struct bytes key)
{
    const enum err e = rows_exist(a->v, table, key);
    REQUIRE(e != ERR_OK, ERR_EXISTS);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err apply_keyrings_check_count(const struct apply *a, enum store_table table)
{
    const bool many = a->cluster->cluster_version >= COMMAND_WITH_MANY_KEYRINGS;
    REQUIRE(store_count(a->v, table) < (many ? LIMIT_KEYRINGS : LIMIT_FEW_KEYRINGS), ERR_FULL);
    return ERR_OK;
}

enum err apply_keyrings_admit(const struct apply *a, const char *label)
{
    if (!apply_text(label, LIMIT_LABEL)) {
        return ERR_MALFORMED;
    }
    TRY(check_absent(a, STORE_LABELS, bytes_of_text(label)));
    return apply_keyrings_check_count(a, STORE_KEYRINGS);
}

static enum err check_create(struct apply *a, const Ringkeep__KeyringPut *put)
{
    if (put->version != 1) {
        return ERR_NOTFOUND; /* this updates a keyring that has been deleted */
    }
    if (!apply_text(put->label, LIMIT_LABEL)) {
        return ERR_MALFORMED;
    }
    TRY(check_absent(a, STORE_PURGING, wire_bytes(put->keyring_id)));
    TRY(check_absent(a, STORE_SOFT_DELETED, wire_bytes(put->keyring_id)));
    return apply_keyrings_admit(a, put->label);
}

static enum err create(struct apply *a, const Ringkeep__KeyringPut *put)
{
    Ringkeep__KeyringRow row = RINGKEEP__KEYRING_ROW__INIT;
    TRY(check_create(a, put));
    if (put->partition != NULL) {
        TRY(apply_partition_limit(a, put->partition, &row));
    }
    Ringkeep__ClusterRow cluster = *a->cluster;
    row.keyring_id = put->keyring_id;
    row.label = put->label;
    row.record = put->record;
    row.version = put->version;
    row.epoch = put->epoch;
    row.next_handle = HANDLE_FIRST;
    row.object_count = 0;
    row.changed_index = a->index;
    row.max_fail = put->has_max_fail ? put->max_fail : LIMIT_MAX_FAIL;
    row.active = put->has_active && put->active;
    row.has_delay = put->has_delay && put->delay;
    row.delay = row.has_delay;
    row.has_one_counter = put->has_one_counter && put->one_counter;
    row.one_counter = row.has_one_counter;
    row.has_strict = put->has_strict && put->strict != 0;
    row.strict = row.has_strict ? put->strict : 0;
    if (put->has_max_stale) {
        set_max_stale(&row, put->max_stale);
    }
    SET_POLICIES(&row, put);
    set_no_key_grace(&row, put);
    row.has_kk_id = put->has_kk_id;
    row.kk_id = put->kk_id;
    row.order = cluster.next_order++;
    Ringkeep__BackupsRow backups;
    if (cluster.backups != NULL) {
        apply_secrets_count(&cluster, &backups); /* no drill has tried its password */
    }
    a->out->number = put->version;
    TRY(rows_put(a->t, STORE_KEYRINGS, wire_bytes(put->keyring_id), &row));
    TRY(store_txn_put(a->t, STORE_LABELS, bytes_of_text(put->label), wire_bytes(put->keyring_id)));
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &cluster);
}

static enum err delete_if_present(struct apply *a, enum store_table table, struct bytes key)
{
    const enum err e = store_txn_delete(a->t, table, key);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* Resets a role's failed login count, and drops the reservations of its attempts in progress. */
static enum err clear_counter(struct apply *a, struct bytes keyring_id, uint32_t role)
{
    const struct rows_key key = rows_key_login(keyring_id, role);
    return delete_if_present(a, STORE_LOGINS, rows_key_bytes(&key));
}

enum err apply_keyrings_clear_logins(struct apply *a, struct bytes keyring_id)
{
    for (unsigned role = ROLE_FIRST; role <= ROLE_LAST; role++) {
        TRY(clear_counter(a, keyring_id, role));
    }
    return ERR_OK;
}

/* Whether the new record replaces the keyring key while objects are sealed under the old one, which
 * could then never be opened. The sender had seen an empty keyring, and must retry. */
static bool orphans_objects(const Ringkeep__KeyringPut *put, const Ringkeep__KeyringRow *old)
{
    const bool known = old->has_kk_id && !bytes_all_zero(wire_bytes(old->kk_id));
    return known && put->has_kk_id && !apply_same(put->kk_id, old->kk_id) &&
           deleted_and_live(old) > 0 && !mutant(key_left);
}

static enum err change(struct apply *a,
                       const Ringkeep__KeyringPut *put,
                       const Ringkeep__KeyringRow *old)
{
    if (!blob_record_accepts(old->version, old->epoch, put->version, put->epoch) ||
        (put->label != NULL && strcmp(put->label, old->label) != 0) ||
        (put->has_one_counter && put->one_counter != old->one_counter) ||
        orphans_objects(put, old)) {
        return ERR_REFUSED;
    }
    Ringkeep__KeyringRow row = *old;
    row.record = put->record;
    row.version = put->version;
    row.epoch = put->epoch;
    row.max_fail = put->has_max_fail ? put->max_fail : old->max_fail;
    row.active = put->has_active ? put->active : old->active;
    if (put->has_delay) {
        row.has_delay = put->delay;
        row.delay = put->delay;
    }
    if (put->has_strict) {
        row.has_strict = put->strict != 0;
        row.strict = put->strict;
    }
    if (put->has_max_stale) {
        set_max_stale(&row, put->max_stale);
    }
    SET_POLICIES(&row, put);
    set_no_key_grace(&row, put);
    if (put->has_kk_id) {
        row.has_kk_id = 1;
        row.kk_id = put->kk_id;
    }
    if (put->new_password) {
        TRY(apply_secrets_changed(a));
    }
    a->out->number = put->version;
    for (size_t i = 0; i < put->n_clear_roles; i++) {
        TRY(clear_counter(a, wire_bytes(put->keyring_id), put->clear_roles[i]));
    }
    return rows_put(a->t, STORE_KEYRINGS, wire_bytes(put->keyring_id), &row);
}

enum err apply_keyring_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__KeyringPut *put = c->keyring_put;
    ROW_SCOPED Ringkeep__KeyringRow *old = NULL;
    TRY(check_record(a, put));
    TRY(apply_rollover_sealed(a, blob_smk_id(wire_bytes(put->record))));
    const enum err e = rows_get_keyring(a->v, wire_bytes(put->keyring_id), &old);
    if (e == ERR_NOTFOUND) {
        return create(a, put);
    }
    TRY(e);
    return change(a, put, old);
}

/* -- rename -------------------------------------------------------------------------------- */

static enum err move_label(struct apply *a, struct bytes id, const char *from, const char *to)
{
    if (strcmp(from, to) == 0) {
        return ERR_OK;
    }
    TRY(store_txn_delete(a->t, STORE_LABELS, bytes_of_text(from)));
    return store_txn_put(a->t, STORE_LABELS, bytes_of_text(to), id);
}

enum err apply_keyring_rename(struct apply *a, const struct Ringkeep__Command *c)
{
    const struct bytes id = wire_bytes(c->keyring_rename->keyring_id);
    ROW_SCOPED Ringkeep__KeyringRow *old = NULL;
    char *label = c->keyring_rename->label;
    if (id.size != ID_SIZE || !apply_text(label, LIMIT_LABEL)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_keyring(a->v, id, &old));
    if (strcmp(label, old->label) != 0) {
        TRY(check_absent(a, STORE_LABELS, bytes_of_text(label)));
    }
    Ringkeep__KeyringRow row = *old;
    row.label = label;
    TRY(move_label(a, id, old->label, label));
    return rows_put(a->t, STORE_KEYRINGS, id, &row);
}

/* -- delete -------------------------------------------------------------------------------- */

/* Assignments are keyed by client, so this takes up to LIMIT_CLIENTS lookups. */
static enum err delete_assignments(struct apply *a, struct bytes keyring_id, bool remember)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes client, value;
    enum err e = ERR_OK;
    TRY(store_cursor_open(a->v, STORE_CLIENTS, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &client, &value)) == ERR_OK) {
        const struct rows_key key = rows_key_pair(client, keyring_id);
        if (remember) {
            TRY(apply_clients_remember(a, client, keyring_id));
        }
        TRY(delete_if_present(a, STORE_ASSIGNMENTS, rows_key_bytes(&key)));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err apply_keyrings_purge(struct apply *a, struct bytes keyring_id, bool keep_slots)
{
    TRY(delete_assignments(a, keyring_id, keep_slots && a->cluster->has_recovery));
    TRY(changes_purge(a->t, keyring_id));
    return store_txn_put(a->t, STORE_PURGING, keyring_id, bytes_of(NULL, 0));
}

enum err apply_keyring_delete(struct apply *a, const struct Ringkeep__Command *c)
{
    const struct bytes id = wire_bytes(c->keyring_delete->keyring_id);
    ROW_SCOPED Ringkeep__KeyringRow *old = NULL;
    if (id.size != ID_SIZE) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_keyring(a->v, id, &old));
    a->out->number = old->object_count;
    TRY(store_txn_delete(a->t, STORE_KEYRINGS, id));
    TRY(store_txn_delete(a->t, STORE_LABELS, bytes_of_text(old->label)));
    TRY(apply_keyrings_clear_logins(a, id));
    return apply_keyrings_purge(a, id, c->keyring_delete->keep_slots);
}

/* Deletes up to *budget rows with this prefix. Returns ERR_NOTFOUND once none are left. */
static enum err sweep_table(struct apply *a,
                            enum store_table table,
                            struct bytes prefix,
                            unsigned *budget)
{
    struct bytes key, value;
    while (*budget > 0) {
        TRY(store_seek(a->v, table, prefix, bytes_of(NULL, 0), &key, &value));
        const struct rows_key copy = rows_key_pair(key, bytes_of(NULL, 0)); /* a write moves it */
        TRY(apply_purged_row_swept(a, table, value));
        TRY(store_txn_delete(a->t, table, rows_key_bytes(&copy)));
        (*budget)--;
    }
    return ERR_OK;
}

/* Runs sweep_table on every per-object table, with one shared budget. */
static enum err sweep_objects(struct apply *a, struct bytes keyring_id, unsigned budget)
{
    enum err e = ERR_NOTFOUND;
    for (enum store_table table = 0; table < STORE_TABLES && e == ERR_NOTFOUND; table++) {
        if (lifecycle_owner(table) == TABLE_OF_OBJECT) {
            e = sweep_table(a, table, keyring_id, &budget);
        }
    }
    return e;
}

/* -- reset ----------------------------------------------------------------------------------- */

static enum err check_reset(const struct apply *a,
                            const Ringkeep__KeyringReset *reset,
                            const Ringkeep__KeyringRow *old)
{
    struct blob_record_header h;
    if (!apply_text(reset->label, LIMIT_LABEL) ||
        (reset->has_max_fail && (reset->max_fail == 0 || reset->max_fail > MAX_FAIL_LIMIT)) ||
        (reset->has_strict && reset->strict > STRICT_MAX) ||
        (reset->has_max_stale && !is_valid_max_stale(reset->max_stale)) ||
        (reset->has_grace_days && reset->grace_days > LIMIT_GRACE_DAYS_MAX) ||
        reset->key_grace_days > LIMIT_GRACE_DAYS_MAX ||
        !is_key_id(reset->has_kk_id, reset->kk_id)) {
        return ERR_MALFORMED;
    }
    TRY(blob_record_parse(wire_bytes(reset->record), BLOB_RECORD, &h));
    if (!apply_is_id(reset->keyring_id, h.owner_id) || h.version != reset->version ||
        h.epoch != reset->epoch ||
        !blob_record_accepts(old->version, old->epoch, reset->version, reset->epoch)) {
        return ERR_REFUSED;
    }
    if (strcmp(reset->label, old->label) != 0) {
        TRY(check_absent(a, STORE_LABELS, bytes_of_text(reset->label)));
    }
    REQUIRE(apply_objects_charged(a, old) <= LIMIT_RESET_OBJECTS &&
                old->deleted_count <= LIMIT_RESET_DELETED,
            ERR_TOO_LARGE);
    return query_check_unprotected(a->v, wire_bytes(reset->keyring_id), UINT64_MAX);
}

static enum err delete_objects(struct apply *a, struct bytes keyring_id)
{
    const enum err e = sweep_objects(a, keyring_id, RESET_ROWS);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    return ERR_CORRUPT;
}

enum err apply_keyring_reset(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__KeyringReset *reset = c->keyring_reset;
    const struct bytes id = wire_bytes(reset->keyring_id);
    ROW_SCOPED Ringkeep__KeyringRow *old = NULL;
    if (id.size != ID_SIZE) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_keyring(a->v, id, &old));
    TRY(check_reset(a, reset, old));
    TRY(apply_rollover_sealed(a, blob_smk_id(wire_bytes(reset->record))));
    Ringkeep__KeyringRow row = *old;
    row.label = reset->label;
    row.record = reset->record;
    row.version = reset->version;
    row.epoch = reset->epoch;
    row.object_count = 0;
    row.changed_index = a->index;
    row.active = 0;
    row.has_deleted_count = 0;
    row.used = 0;
    row.census = NULL;
    row.max_fail = reset->has_max_fail ? reset->max_fail : old->max_fail;
    if (reset->has_delay) {
        row.has_delay = reset->delay;
        row.delay = reset->delay;
    }
    if (reset->has_strict) {
        row.has_strict = reset->strict != 0;
        row.strict = reset->strict;
    }
    if (reset->has_max_stale) {
        set_max_stale(&row, reset->max_stale);
    }
    SET_POLICIES(&row, reset);
    row.has_kk_id = reset->has_kk_id;
    row.kk_id = reset->kk_id;
    a->out->number = old->object_count;
    TRY(delete_objects(a, id));
    static const uint8_t all[ID_SIZE];
    const struct rows_key everything = rows_key_pair(id, bytes_of(all, ID_SIZE));
    TRY(apply_tombstone_add(a, &everything, bytes_of(NULL, 0)));
    TRY(changes_invalidate(a->t, id, a->index));
    TRY(move_label(a, id, old->label, reset->label));
    TRY(apply_keyrings_clear_logins(a, id));
    return rows_put(a->t, STORE_KEYRINGS, id, &row);
}

/* -- purging deleted keyrings -- */

/* Finds the first keyring that awaits purging, skipping those that a restore is staging. */
static enum err find_purging(const struct apply *a, struct rows_key *out)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    const struct bytes none = bytes_of(NULL, 0);
    struct bytes key, value;
    TRY(store_cursor_open(a->v, STORE_PURGING, none, none, &cursor));
    do {
        TRY(store_cursor_next(cursor, &key, &value));
    } while (apply_restore_is_staged(a, value));
    *out = rows_key_pair(key, none); /* copy: LMDB may move the key */
    return ERR_OK;
}

enum err apply_keyrings_sweep(struct apply *a)
{
    struct rows_key id;
    TRY(changes_sweep(a->t)); /* has its own budget, because members' histories differ */
    enum err e = find_purging(a, &id);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    e = sweep_objects(a, rows_key_bytes(&id), SWEEP_ROWS);
    if (e != ERR_NOTFOUND) {
        return e; /* out of budget, or a local failure */
    }
    return store_txn_delete(a->t, STORE_PURGING, rows_key_bytes(&id));
}
