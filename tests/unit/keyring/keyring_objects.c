/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the log commands and queries for keyrings, clients, assignments and objects. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/rows.h"
#include "sks/blob.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define EXPECT_APPLY(e)                                                                            \
    cr_expect_eq(fixture_apply(&f), (e), "outcome %s, not %s", err_name(f.last.error), #e)
#define DO(op, ...) sample_##op(&f.command, &f.sample, ##__VA_ARGS__)
#define EXPECT_CONSISTENT()                                                                        \
    do {                                                                                           \
        char text[200];                                                                            \
        cr_expect_eq(fixture_check(&f, text, sizeof(text)), ERR_OK, "%s", text);                   \
    } while (0)

struct edit_row {
    void (*edit)(void *op);
    enum err error;
};

/* -- keyrings ------------------------------------------------------------------------ */

static void max_fail_zero(void *op)
{
    ((Ringkeep__KeyringPut *)op)->has_max_fail = 1;
}
static void record_of_another(void *op)
{
    ((Ringkeep__KeyringPut *)op)->record.data[24 + 15] ^= 1;
}
static void record_of_another_epoch(void *op)
{
    ((Ringkeep__KeyringPut *)op)->epoch++;
}
static void record_without_magic(void *op)
{
    ((Ringkeep__KeyringPut *)op)->record.data[0] = 'X';
}
static void tab_in_label(void *op)
{
    static char label[] = "a\tb";
    ((Ringkeep__KeyringPut *)op)->label = label;
}
static void label_33(void *op)
{
    static char label[] = "012345678901234567890123456789012";
    ((Ringkeep__KeyringPut *)op)->label = label;
}

Test(keyrings, creation_checks_the_record_and_the_label, .timeout = 60)
{
    static const struct edit_row rows[] = {
        { max_fail_zero, ERR_MALFORMED },         { record_of_another, ERR_REFUSED },
        { record_of_another_epoch, ERR_REFUSED }, { record_without_magic, ERR_MALFORMED },
        { tab_in_label, ERR_MALFORMED },          { label_33, ERR_MALFORMED },
    };
    F;
    fixture_cluster(&f, 0);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        f.sample.edit = rows[i].edit;
        DO(keyring_put, 1, "one", 1, 1);
        cr_expect_eq(fixture_apply(&f), rows[i].error, "row %zu: %s", i, err_name(f.last.error));
    }
    DO(keyring_put, 1, NULL, 1, 1);
    EXPECT_APPLY(ERR_MALFORMED);
    DO(keyring_put, 1, "one", 2, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(keyring_put, 1, "one", 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_put, 2, "one", 1, 1);
    EXPECT_APPLY(ERR_EXISTS);
    DO(keyring_put, 1, "two", 1, 1); /* the keyring already has record version 1 */
    EXPECT_APPLY(ERR_REFUSED);
    EXPECT_CONSISTENT();
}

Test(keyrings, a_keyring_record_needs_the_next_version_and_no_older_epoch, .timeout = 60)
{
    F;
    uint8_t id[ID_SIZE];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    fixture_cluster(&f, 0);
    DO(keyring_put, 1, "one", 1, 5);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_put, 1, NULL, 3, 5);
    EXPECT_APPLY(ERR_REFUSED);
    DO(keyring_put, 1, NULL, 2, 4);
    EXPECT_APPLY(ERR_REFUSED);
    DO(keyring_put, 1, "renamed", 2, 5);
    EXPECT_APPLY(ERR_REFUSED);
    DO(keyring_put, 1, "one", 2, 5);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_activate, 1, 3, 9);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 3);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_assert_eq(query_keyring_by_label(v, "one", id), ERR_OK);
    cr_assert_eq(query_keyring(v, id, &row), ERR_OK);
    cr_expect(row->active && row->version == 3 && row->epoch == 9);
    cr_expect_eq(row->max_fail, LIMIT_MAX_FAIL);
    cr_expect_eq(row->order, 1);
    cr_expect_eq(query_keyring_by_label(v, "", id), ERR_NOTFOUND);
    cr_expect_eq(query_keyring_by_label(v, "one ", id), ERR_NOTFOUND);
    EXPECT_CONSISTENT();
}

static enum err each_count(void *arg, struct bytes key, const Ringkeep__ObjectRow *object)
{
    (void)key;
    cr_expect_not_null(object);
    ++*(unsigned *)arg;
    return ERR_OK;
}

Test(keyrings, a_deleted_keyring_disappears_at_once_and_is_purged_in_batches, .timeout = 60)
{
    F;
    uint8_t id[ID_SIZE], spki[32], object[ID_SIZE];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *lost = NULL;
    ROW_SCOPED Ringkeep__LoginRow *counter = NULL;
    unsigned seen = 0;
    fixture_keyring(&f, 0);
    for (unsigned i = 0; i < 50; i++) {
        DO(objects_create, 1, 1 + 2 * i, 2);
        EXPECT_APPLY(ERR_OK);
    }
    DO(login_reserve, 1, 6, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_delete, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 100);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    sample_id(id, 'K', 1);
    sample_id(object, 'O', 100);
    sample_spki(spki, 1);
    cr_expect_eq(query_keyring(v, id, &row), ERR_NOTFOUND);
    cr_expect_eq(query_object(v, id, object, &lost), ERR_NOTFOUND);
    cr_expect_eq(query_assigned(v, spki, id), ERR_NOTFOUND);
    cr_expect_eq(query_login(v, id, 6, &counter), ERR_NOTFOUND);
    cr_expect_eq(query_each_object(v, bytes_of(id, ID_SIZE), each_count, &seen), ERR_OK);
    cr_expect_eq(seen, 0);
    cr_expect_eq(store_count(v, STORE_OBJECTS), 100 - 32);
    EXPECT_CONSISTENT();
    DO(keyring_put, 1, "one", 1, 1); /* the id is taken until its rows are purged */
    EXPECT_APPLY(ERR_EXISTS);
    DO(keyring_put, 2, "one", 1, 1); /* the label is free at once */
    EXPECT_APPLY(ERR_OK);
    for (unsigned i = 0; i < 6; i++) {
        DO(signed_heartbeat_put, 1);
        EXPECT_APPLY(ERR_OK);
    }
    const struct store_view *now = store_txn_view(f.txn);
    cr_expect_eq(store_count(now, STORE_OBJECTS), 0);
    cr_expect_eq(store_count(now, STORE_HANDLES), 0);
    cr_expect_eq(store_count(now, STORE_PURGING), 0);
    DO(keyring_delete, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    EXPECT_CONSISTENT();
}

/* -- clients and slots ------------------------------------------------------------------ */

Test(clients, client_names_are_unique_and_a_revoked_key_cannot_return, .timeout = 60)
{
    F;
    uint8_t spki[32], expected[32];
    fixture_keyring(&f, 0);
    DO(client_put, 2, "web");
    EXPECT_APPLY(ERR_EXISTS);
    DO(client_put, 2, "");
    EXPECT_APPLY(ERR_MALFORMED);
    DO(client_put, 1, "web"); /* a new certificate of the same key */
    EXPECT_APPLY(ERR_OK);
    DO(client_put, 1, "web-1"); /* a new name */
    EXPECT_APPLY(ERR_OK);
    DO(client_put, 2, "web");
    EXPECT_APPLY(ERR_OK);
    DO(client_revoke, 1);
    EXPECT_APPLY(ERR_OK);
    DO(client_revoke, 1);
    EXPECT_APPLY(ERR_OK);
    DO(client_revoke, 9);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(client_put, 1, "web-1");
    EXPECT_APPLY(ERR_REFUSED);
    DO(assign, 1, 1);
    EXPECT_APPLY(ERR_REFUSED);
    DO(client_put, 3, "web-1"); /* the name is free */
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    sample_spki(expected, 3);
    cr_assert_eq(query_client_by_name(v, "web-1", spki), ERR_OK);
    cr_expect_eq(memcmp(spki, expected, 32), 0);
    cr_expect_eq(store_count(v, STORE_ASSIGNMENTS), 0);
}

Test(clients, slot_numbers_are_stable_and_never_used_again, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0); /* keyring 1 has slot 0 */
    for (unsigned k = 2; k <= 4; k++) {
        char label[8];
        snprintf(label, sizeof(label), "k%u", k);
        DO(keyring_put, k, label, 1, 1);
        EXPECT_APPLY(ERR_OK);
    }
    DO(assign, 1, 1);
    EXPECT_APPLY(ERR_EXISTS);
    cr_expect_eq(f.last.number, 0);
    DO(assign, 2, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 1);
    DO(unassign, 2, 1);
    EXPECT_APPLY(ERR_OK);
    DO(unassign, 2, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(assign, 3, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 2); /* slot 1 is not reused */
    DO(assign, 2, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 3);
    DO(keyring_delete, 2);
    EXPECT_APPLY(ERR_OK);
    DO(assign, 4, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 4);
    DO(client_put, 1, "again"); /* a rename keeps the slot counter */
    EXPECT_APPLY(ERR_OK);
    DO(unassign, 4, 1);
    EXPECT_APPLY(ERR_OK);
    DO(assign, 4, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 5);
    DO(assign, 9, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(assign, 1, 9);
    EXPECT_APPLY(ERR_NOTFOUND);
    EXPECT_CONSISTENT();
}

/* -- objects -------------------------------------------------------------------------------- */

static void no_objects(void *op)
{
    ((Ringkeep__ObjectsCreate *)op)->n_objects = 0;
}
static void same_twice(void *op)
{
    Ringkeep__ObjectsCreate *create = op;
    create->objects[1] = create->objects[0];
}
static void blob_of_another_keyring(void *op)
{
    ((Ringkeep__ObjectsCreate *)op)->objects[1]->blob.data[24 + 15] ^= 1;
}
static void blob_of_another_object(void *op)
{
    ((Ringkeep__ObjectsCreate *)op)->objects[0]->blob.data[56 + 15] ^= 1;
}
static void generation_two(void *op)
{
    ((Ringkeep__ObjectsCreate *)op)->objects[0]->blob.data[88] = 2;
}
static void off_board(void *op)
{
    ((Ringkeep__ObjectsCreate *)op)->objects[0]->blob.data[4] = BLOB_OFFBOARD;
}
static void cut_blob(void *op)
{
    ((Ringkeep__ObjectsCreate *)op)->objects[0]->blob.len--;
}
static void other_suite(void *op)
{
    ((Ringkeep__ObjectsCreate *)op)->objects[0]->blob.data[3] = 2;
}

Test(objects, creation_checks_every_blob_before_the_first_put, .timeout = 60)
{
    static const struct edit_row rows[] = {
        { no_objects, ERR_MALFORMED },
        { same_twice, ERR_EXISTS },
        { blob_of_another_keyring, ERR_REFUSED },
        { blob_of_another_object, ERR_REFUSED },
        { generation_two, ERR_REFUSED },
        { off_board, ERR_REFUSED },
        { cut_blob, ERR_MALFORMED },
        { other_suite, ERR_UNSUPPORTED },
    };
    F;
    fixture_keyring(&f, 0);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        f.sample.edit = rows[i].edit;
        DO(objects_create, 1, 1, 2);
        cr_expect_eq(fixture_apply(&f), rows[i].error, "row %zu: %s", i, err_name(f.last.error));
        cr_expect_eq(store_count(store_txn_view(f.txn), STORE_OBJECTS), 0);
    }
    DO(objects_create, 9, 1, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(keyring_put, 2, "two", 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(objects_create, 2, 1, 1); /* keyring 2 is not active yet */
    EXPECT_APPLY(ERR_WRONG_STATE);
    DO(objects_create, 1, 1, 2);
    EXPECT_APPLY(ERR_OK);
    DO(objects_create, 1, 2, 2); /* the first of the two objects already exists */
    EXPECT_APPLY(ERR_EXISTS);
    cr_expect_eq(store_count(store_txn_view(f.txn), STORE_OBJECTS), 2);
    EXPECT_CONSISTENT();
}

/* Fakes the keyring's object count, because creating a million objects would take minutes. */
static void claim_objects(struct keyring_fixture *f, uint64_t count)
{
    uint8_t id[ID_SIZE];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    sample_id(id, 'K', 1);
    cr_assert_eq(rows_get_keyring(store_txn_view(f->txn), bytes_of(id, sizeof id), &row), ERR_OK);
    row->object_count = count;
    cr_assert_eq(rows_put(f->txn, STORE_KEYRINGS, bytes_of(id, sizeof id), row), ERR_OK);
}

Test(objects, a_full_keyring_refuses_new_objects, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    DO(objects_create, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    claim_objects(&f, LIMIT_OBJECTS_PER_KEYRING - 1);
    DO(objects_create, 1, 2, 2); /* two objects, but only one fits */
    EXPECT_APPLY(ERR_FULL);
    DO(objects_create, 1, 2, 1);
    EXPECT_APPLY(ERR_OK);
    DO(objects_create, 1, 3, 1);
    EXPECT_APPLY(ERR_FULL);
    DO(object_destroy, 1, 2);
    EXPECT_APPLY(ERR_OK);
    DO(objects_create, 1, 3, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(store_count(store_txn_view(f.txn), STORE_OBJECTS), 2);
}

struct found {
    unsigned count;
    uint64_t handles[8];
};
static enum err on_found(void *arg,
                         const uint8_t object_id[ID_SIZE],
                         uint64_t handle,
                         struct bytes blob)
{
    struct found *found = arg;
    struct blob_header h;
    cr_assert_lt(found->count, 8);
    found->handles[found->count++] = handle;
    cr_assert_eq(blob_parse(blob, &h), ERR_OK);
    cr_expect_eq(memcmp(h.object_id, object_id, ID_SIZE), 0);
    return handle == 6 ? ERR_NOTFOUND : ERR_OK; /* ERR_NOTFOUND stops the iteration */
}

Test(objects, handles_are_stable_and_never_used_again, .timeout = 60)
{
    F;
    uint8_t keyring[ID_SIZE], expected[ID_SIZE];
    fixture_keyring(&f, 0);
    DO(objects_create, 1, 1, 2);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 1);
    cr_expect_eq(f.last.object_count, 2);
    sample_id(expected, 'O', 2);
    cr_expect_eq(memcmp(f.last.object_ids[1], expected, ID_SIZE), 0);
    DO(object_destroy, 1, 2);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 2);
    DO(objects_create, 1, 3, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 3); /* handle 2 is not reused */
    DO(object_update, 1, 1, 2);
    EXPECT_APPLY(ERR_OK);
    DO(objects_create, 1, 4, 2);
    EXPECT_APPLY(ERR_OK);
    DO(objects_create, 1, 6, 2);
    EXPECT_APPLY(ERR_OK);
    sample_id(keyring, 'K', 1);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    struct found found = { 0 };
    cr_expect_eq(query_objects_by_handle(v, keyring, 0, 3, on_found, &found), ERR_OK);
    cr_expect(found.count == 3 && found.handles[0] == 1 && found.handles[1] == 3 &&
              found.handles[2] == 4);
    found.count = 0;
    cr_expect_eq(query_objects_by_handle(v, keyring, 4, 8, on_found, &found), ERR_OK);
    cr_expect(found.count == 2 && found.handles[0] == 5 &&
              found.handles[1] == 6); /* on_found stopped at handle 6 */
    found.count = 0;
    cr_expect_eq(query_objects_by_handle(v, keyring, UINT64_MAX, 8, on_found, &found), ERR_OK);
    cr_expect_eq(found.count, 0);
    sample_id(keyring, 'K', 2);
    cr_expect_eq(query_objects_by_handle(v, keyring, 0, 8, on_found, &found), ERR_NOTFOUND);
    EXPECT_CONSISTENT();
}

static void kind_public(void *op)
{
    Ringkeep__ObjectUpdate *update = op;
    BUF_SCOPED blob = { 0 };
    sample_blob(&blob, BLOB_PUBLIC, 1, 1, 2, 80);
    cr_assert_leq(blob.size, update->blob.len);
    memcpy(update->blob.data, blob.data, blob.size);
    update->blob.len = blob.size;
}
static void generation_of_the_command_only(void *op)
{
    ((Ringkeep__ObjectUpdate *)op)->blob.data[88] = 3;
}

Test(objects, an_object_update_needs_the_next_generation_and_the_same_kind, .timeout = 60)
{
    F;
    uint8_t keyring[ID_SIZE], object[ID_SIZE];
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *k = NULL;
    fixture_keyring(&f, 0);
    DO(objects_create, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(object_update, 1, 1, 1);
    EXPECT_APPLY(ERR_REFUSED);
    DO(object_update, 1, 1, 3);
    EXPECT_APPLY(ERR_REFUSED);
    f.sample.edit = kind_public;
    DO(object_update, 1, 1, 2);
    EXPECT_APPLY(ERR_REFUSED);
    f.sample.edit = generation_of_the_command_only;
    DO(object_update, 1, 1, 2);
    EXPECT_APPLY(ERR_REFUSED);
    DO(object_update, 1, 2, 2);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(object_update, 1, 1, 2);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 2);
    const uint64_t changed = f.last.index;
    DO(object_update, 1, 1, 2); /* repeats the same generation */
    EXPECT_APPLY(ERR_REFUSED);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    sample_id(keyring, 'K', 1);
    sample_id(object, 'O', 1);
    cr_assert_eq(query_object(v, keyring, object, &row), ERR_OK);
    cr_expect_eq(row->handle, 1);
    cr_expect_eq(get_u64(row->blob.data + 88), 2);
    cr_assert_eq(query_keyring(v, keyring, &k), ERR_OK);
    cr_expect_eq(k->changed_index, changed);
    EXPECT_CONSISTENT();
}

Test(objects, a_destroyed_or_unknown_object_is_not_found, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    DO(object_destroy, 1, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(object_destroy, 8, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(objects_create, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(object_destroy, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(object_destroy, 1, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(object_update, 1, 1, 2);
    EXPECT_APPLY(ERR_NOTFOUND);
    EXPECT_CONSISTENT();
}

Test(keyrings, a_reset_erases_objects_and_login_counts_but_keeps_assignments, .timeout = 60)
{
    F;
    uint8_t id[ID_SIZE], spki[32], found[ID_SIZE];
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    ROW_SCOPED Ringkeep__LoginRow *counter = NULL;
    fixture_keyring(&f, 0);
    for (unsigned i = 0; i < 20; i++) {
        DO(objects_create, 1, 1 + 2 * i, 2);
        EXPECT_APPLY(ERR_OK);
    }
    DO(login_reserve, 1, 6, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_put, 2, "two", 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_reset, 1, "two", 3, 2); /* the label of another keyring */
    EXPECT_APPLY(ERR_EXISTS);
    DO(keyring_reset, 1, "fresh", 4, 2);
    EXPECT_APPLY(ERR_REFUSED);
    DO(keyring_reset, 7, "fresh", 3, 2);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(keyring_reset, 1, "", 3, 2);
    EXPECT_APPLY(ERR_MALFORMED);
    EXPECT_CONSISTENT();
    DO(keyring_reset, 1, "fresh", 3, 2);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 40);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    sample_id(id, 'K', 1);
    sample_spki(spki, 1);
    cr_assert_eq(query_keyring(v, id, &row), ERR_OK);
    cr_expect_str_eq(row->label, "fresh");
    cr_expect_eq(row->object_count, 0);
    cr_expect_not(row->active);
    cr_expect_eq(query_keyring_by_label(v, "one", found), ERR_NOTFOUND);
    cr_expect_eq(store_count(v, STORE_OBJECTS), 0);
    cr_expect_eq(store_count(v, STORE_HANDLES), 0);
    cr_expect_eq(query_login(v, id, 6, &counter), ERR_NOTFOUND);
    cr_expect_eq(query_assigned(v, spki, id), ERR_OK);
    EXPECT_CONSISTENT();
}

/* -- the keyring's key ------------------------------------------------------------------------ */

static void no_key_yet(void *op)
{
    memset(((Ringkeep__KeyringPut *)op)->kk_id.data, 0, ID_SIZE);
}
static void half_an_id(void *op)
{
    ((Ringkeep__KeyringPut *)op)->kk_id.len = 8;
}

/* Creates a keyring whose row has record version 3 and names keyring key 1. */
static void keyring_with_key(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    f->sample.key = 1;
    sample_keyring_put(&f->command, &f->sample, 1, "one", 3, 1);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

/* A lagging member may still seal objects under the keyring key that a destructive policy change
 * replaced. No core could ever open them. */
Test(keyring_key, an_object_sealed_under_a_replaced_keyring_key_is_refused, .timeout = 60)
{
    F;
    keyring_with_key(&f);
    f.sample.key = 2;
    DO(keyring_reset, 1, "one", 4, 2);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_activate, 1, 5, 2);
    EXPECT_APPLY(ERR_OK);
    f.sample.key = 1;
    DO(objects_create, 1, 1, 1);
    EXPECT_APPLY(ERR_TICKET_EXPIRED);
    cr_expect_eq(f.last.object_count, 0);
    f.sample.key = 2;
    DO(objects_create, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.key = 1;
    DO(object_update, 1, 1, 2);
    EXPECT_APPLY(ERR_TICKET_EXPIRED);
    EXPECT_CONSISTENT();
}

/* A core replaces the keyring key because it saw no objects, but an object is committed first. */
Test(keyring_key, a_keyring_with_objects_keeps_its_key, .timeout = 60)
{
    F;
    keyring_with_key(&f);
    DO(objects_create, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.key = 2;
    DO(keyring_put, 1, "one", 4, 2);
    EXPECT_APPLY(ERR_REFUSED);
    f.sample.key = 1;
    DO(keyring_put, 1, "one", 4, 2); /* the password change, retried with the old key */
    EXPECT_APPLY(ERR_OK);
    DO(object_destroy, 1, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.key = 2;
    DO(keyring_put, 1, "one", 5, 3);
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
}

Test(keyring_key, objects_need_a_first_keyring_key_with_a_16_byte_id, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    f.sample.key = 1;
    f.sample.edit = half_an_id;
    DO(keyring_put, 1, "one", 3, 1);
    EXPECT_APPLY(ERR_MALFORMED);
    f.sample.edit = no_key_yet;
    DO(keyring_put, 1, "one", 3, 1);
    EXPECT_APPLY(ERR_OK);
    DO(objects_create, 1, 1, 1);
    EXPECT_APPLY(ERR_TICKET_EXPIRED);
    DO(keyring_put, 1, "one", 4, 1);
    EXPECT_APPLY(ERR_OK);
    DO(objects_create, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    EXPECT_CONSISTENT();
}

/* Rows written by older releases have no key id, so there is nothing to check against. */
Test(keyring_key, a_keyring_row_without_a_key_id_accepts_any_key, .timeout = 60)
{
    F;
    fixture_keyring(&f, 0);
    f.sample.key = 7;
    DO(objects_create, 1, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_put, 1, "one", 3, 1);
    EXPECT_APPLY(ERR_OK);
    f.sample.key = 0;
    DO(keyring_activate, 1, 4, 1); /* names no key, so the row keeps key 7 */
    EXPECT_APPLY(ERR_OK);
    DO(objects_create, 1, 2, 1);
    EXPECT_APPLY(ERR_TICKET_EXPIRED);
    EXPECT_CONSISTENT();
}
