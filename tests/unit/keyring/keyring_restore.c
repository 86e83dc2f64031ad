/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a backup's rows are restored unchanged, for a cluster or a single keyring, and that a
 * partial restore is never visible. */
#include <criterion/criterion.h>

#include <stdlib.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/command.h"
#include "keyring/store/export.h"
#include "keyring/store/rows.h"
#include "proto/frame.h"
#include "tests/lib/keyring_fixture.h"

TestSuite(keyring_restore, .timeout = 60);

#define F FIXTURE_SCOPED f
#define EXPECT_APPLY(e)                                                                            \
    cr_expect_eq(fixture_apply(&f), (e), "outcome %s, not %s", err_name(f.last.error), #e)
#define DO(op, ...) sample_##op(&f.command, &f.sample, ##__VA_ARGS__)

static void expect_consistent(struct keyring_fixture *f)
{
    char text[200];
    cr_expect_eq(fixture_check(f, text, sizeof text), ERR_OK, "%s", text);
}

/* Adds a recovery key's share manifest, which means that backups may exist from now on. */
static void with_key(void *op)
{
    static uint8_t share_manifest[] = "sheet";
    Ringkeep__MembershipPut *put = op;
    put->has_recovery = 1;
    put->recovery = (ProtobufCBinaryData){ sizeof share_manifest, share_manifest };
}

/* -- rows in memory -------------------------------------------------------------------------- */

#define ROWS 64u
struct kept {
    Ringkeep__RestoredRow row[ROWS], *list[ROWS];
    size_t count;
};

static ProtobufCBinaryData copy(struct bytes b)
{
    uint8_t *to = malloc(b.size + 1);
    cr_assert_not_null(to);
    memcpy(to, b.data != NULL ? b.data : (const uint8_t *)"", b.size);
    return (ProtobufCBinaryData){ b.size, to };
}

static enum err keep(void *arg, unsigned table, struct bytes key, struct bytes value)
{
    struct kept *k = arg;
    cr_assert_lt(k->count, ROWS);
    Ringkeep__RestoredRow *r = &k->row[k->count];
    ringkeep__restored_row__init(r);
    r->table = table;
    r->key = copy(key);
    r->value = copy(value);
    k->list[k->count++] = r;
    return ERR_OK;
}

static void keep_all(struct keyring_fixture *f, struct kept *k)
{
    struct store_view *view = fixture_view(f);
    k->count = 0;
    cr_assert_eq(export_rows(view, keep, k), ERR_OK);
    store_view_close(view);
}

static void drop(struct kept *k)
{
    for (size_t i = 0; i < k->count; i++) {
        free(k->row[i].key.data);
        free(k->row[i].value.data);
    }
}

static bool same(const ProtobufCBinaryData *a, const ProtobufCBinaryData *b)
{
    return a->len == b->len && memcmp(a->data, b->data, a->len) == 0;
}

/* -- a whole cluster -----------------------------------------------------------------------------
 */

static void from_backup(void *op)
{
    static uint8_t share_manifest[] = "sheet", successors[] = "heirs";
    static Ringkeep__ClusterRestored restored;
    Ringkeep__ClusterInit *init = op;
    ringkeep__cluster_restored__init(&restored);
    restored.next_order = 9;
    restored.recovery = (ProtobufCBinaryData){ sizeof share_manifest, share_manifest };
    restored.successors = (ProtobufCBinaryData){ sizeof successors, successors };
    init->restored = &restored;
}

static void put_rows(struct keyring_fixture *f,
                     Ringkeep__RestoredRow **rows,
                     size_t count,
                     bool last)
{
    Ringkeep__RestoreRows op = RINGKEEP__RESTORE_ROWS__INIT;
    op.n_rows = count;
    op.rows = rows;
    op.last = last;
    sample_command(&f->command, &f->sample, RINGKEEP__COMMAND__OP_RESTORE_ROWS, &op);
}

static void fill(struct keyring_fixture *from)
{
    struct keyring_fixture *f = from;
    f->sample.edit = with_key;
    sample_membership_put(&f->command, &f->sample, 2, 7, 0, 0);
    cr_assert_eq(fixture_apply(f), ERR_OK);
    sample_objects_create(&f->command, &f->sample, 1, 1, 2);
    cr_assert_eq(fixture_apply(f), ERR_OK);
    sample_objects_create(&f->command, &f->sample, 1, 3, 1);
    cr_assert_eq(fixture_apply(f), ERR_OK);
    sample_object_destroy(&f->command, &f->sample, 1, 2);
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

Test(keyring_restore, a_restored_cluster_exports_the_same_rows_as_the_original)
{
    FIXTURE_SCOPED old;
    F;
    struct kept before = { .count = 0 }, after = { .count = 0 };
    fixture_keyring(&old, 0);
    fill(&old);
    keep_all(&old, &before);
    cr_assert_gt(before.count, 5u);
    fixture_open(&f, 0);
    f.sample.edit = from_backup;
    DO(init, 1);
    EXPECT_APPLY(ERR_OK);
    put_rows(&f, before.list + 1, 2, false); /* skips the cluster row, which comes first */
    EXPECT_APPLY(ERR_OK);
    put_rows(&f, before.list + 3, before.count - 3, true);
    EXPECT_APPLY(ERR_OK);
    put_rows(&f, before.list + 1, 1, true);
    EXPECT_APPLY(ERR_WRONG_STATE);
    expect_consistent(&f);
    keep_all(&f, &after);
    cr_assert_eq(after.count, before.count);
    for (size_t i = 1; i < before.count; i++) {
        cr_expect(before.row[i].table == after.row[i].table &&
                      same(&before.row[i].key, &after.row[i].key) &&
                      same(&before.row[i].value, &after.row[i].value),
                  "row %zu of table %u", i, before.row[i].table);
    }
    drop(&before);
    drop(&after);
}

Test(keyring_restore, a_malformed_backup_row_is_refused_and_changes_nothing)
{
    F;
    static uint8_t key[64], value[] = { 0xff };
    Ringkeep__RestoredRow row = RINGKEEP__RESTORED_ROW__INIT, *list[] = { &row };
    uint8_t before[DIGEST_SIZE], after[DIGEST_SIZE];
    static const struct {
        unsigned table;
        size_t key;
        enum err error;
    } rows[] = {
        { 0, 16, ERR_MALFORMED },
        { EXPORT_CLUSTER, 0, ERR_MALFORMED },
        { EXPORT_REVOKED + 1, 16, ERR_MALFORMED },
        { EXPORT_REVOKED, 40, ERR_MALFORMED },
        { EXPORT_CLIENT, 31, ERR_MALFORMED },
        { EXPORT_CLIENT, 32, ERR_MALFORMED },
        { EXPORT_OBJECT, 32, ERR_MALFORMED },
        { EXPORT_KEYRING, 16, ERR_MALFORMED },
        { EXPORT_SOFT_DELETED, 16, ERR_MALFORMED },
        { EXPORT_ACCOUNT, 33, ERR_MALFORMED },
    };
    fixture_open(&f, 0);
    f.sample.edit = from_backup;
    DO(init, 1);
    EXPECT_APPLY(ERR_OK);
    fixture_digest(&f, before);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        row.table = rows[i].table;
        row.key = (ProtobufCBinaryData){ rows[i].key, key };
        row.value = (ProtobufCBinaryData){ sizeof value, value };
        put_rows(&f, list, 1, false);
        cr_expect_eq(fixture_apply(&f), rows[i].error, "row %zu: %s", i, err_name(f.last.error));
    }
    fixture_digest(&f, after);
    cr_expect_arr_eq(before, after, DIGEST_SIZE);
}

/* -- one keyring
 * --------------------------------------------------------------------------------------- */

static uint64_t objects(struct keyring_fixture *f)
{
    struct store_view *view = fixture_view(f);
    const uint64_t count = store_count(view, STORE_OBJECTS);
    store_view_close(view);
    return count;
}

static bool is_there(struct keyring_fixture *f, unsigned keyring)
{
    uint8_t id[ID_SIZE];
    struct store_view *view = fixture_view(f);
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    sample_id(id, 'K', keyring);
    const enum err e = query_keyring(view, id, &row);
    store_view_close(view);
    return e == ERR_OK;
}

Test(keyring_restore, a_restored_keyring_appears_with_all_its_objects_or_not_at_all)
{
    F;
    fixture_keyring(&f, 0);
    DO(keyring_stage, 1, 1, 1);
    EXPECT_APPLY(ERR_EXISTS);
    DO(keyring_stage, 9, 1, 2);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_stage, 9, 2, 2); /* stages object 2 again, as after a resend */
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 3u);
    expect_consistent(&f);
    cr_expect_not(is_there(&f, 9));
    DO(keyring_put, 9, "nine", 1, 1);
    EXPECT_APPLY(ERR_EXISTS);
    DO(keyring_restore, 9, "nine", 4);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(keyring_restore, 9, "one", 3);
    EXPECT_APPLY(ERR_EXISTS);
    cr_expect_not(is_there(&f, 9));
    DO(keyring_restore, 9, "nine", 3);
    EXPECT_APPLY(ERR_OK);
    cr_expect(is_there(&f, 9));
    expect_consistent(&f);
    DO(object_destroy, 9, 2);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_restore, 9, "again", 0);
    EXPECT_APPLY(ERR_EXISTS);
}

Test(keyring_restore, staged_objects_of_an_abandoned_restore_are_purged_after_an_hour)
{
    F;
    fixture_keyring(&f, 0);
    DO(keyring_stage, 9, 1, 3);
    EXPECT_APPLY(ERR_OK);
    DO(assign, 1, 1);
    (void)fixture_apply(&f);
    cr_expect_eq(objects(&f), 3u);
    f.sample.stamp_s += LIMIT_STAGE_S;
    DO(keyring_restore, 9, "nine", 3);
    EXPECT_APPLY(ERR_BUSY);
    for (unsigned i = 0; i < 4; i++) {
        DO(assign, 1, 1);
        (void)fixture_apply(&f);
    }
    cr_expect_eq(objects(&f), 0u);
    expect_consistent(&f);
    DO(keyring_stage, 9, 1, 3);
    EXPECT_APPLY(ERR_OK);
}

/* tombstones */

static uint64_t tombstone_count(struct keyring_fixture *f)
{
    struct store_view *view = fixture_view(f);
    const uint64_t count = store_count(view, STORE_DESTROYED);
    store_view_close(view);
    return count;
}

Test(keyring_restore, destroyed_objects_get_tombstones_once_a_recovery_key_exists)
{
    F;
    fixture_keyring(&f, 0);
    DO(objects_create, 1, 10, 2);
    EXPECT_APPLY(ERR_OK);
    DO(object_destroy, 1, 10);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(tombstone_count(&f), 0u);
    fill(&f);
    cr_expect_eq(tombstone_count(&f), 1u);
    expect_consistent(&f);
}

/* -- into a live keyring ----------------------------------------------------------------------- */

static uint64_t rows_in(struct keyring_fixture *f, enum store_table table)
{
    STORE_VIEW_SCOPED *view = fixture_view(f);
    return store_count(view, table);
}

static void begin_with_recovery_key(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    f->sample.edit = with_key;
    sample_membership_put(&f->command, &f->sample, 2, 7, 0, 0);
    f->sample.edit = NULL;
    cr_assert_eq(fixture_apply(f), ERR_OK);
}

Test(keyring_restore, a_destroyed_object_returns_once_and_loses_its_tombstone)
{
    F;
    uint8_t keyring[ID_SIZE], object[ID_SIZE];
    begin_with_recovery_key(&f);
    DO(objects_create, 1, 10, 1);
    EXPECT_APPLY(ERR_OK);
    const uint64_t handle = f.last.number;
    DO(object_restore, 1, 10, 0);
    EXPECT_APPLY(ERR_EXISTS);
    DO(object_destroy, 1, 10);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(tombstone_count(&f), 1u);
    DO(object_restore, 9, 10, 0);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(object_restore, 1, 10, f.sample.stamp_s);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(tombstone_count(&f), 0u);
    expect_consistent(&f);
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    sample_id(keyring, 'K', 1);
    sample_id(object, 'O', 10);
    cr_assert_eq(query_object(view, keyring, object, &row), ERR_OK);
    cr_expect_gt(row->handle, handle, "handles are never reused");
    cr_expect_eq(row->failed, 2);
}

/* Destroys objects 29 down to 10 across a clock reset, and returns how many tombstones are stored
 * in log order. The order matters because a full table drops its first row. */
static unsigned tombstones_in_log_order(bool raised)
{
    F;
    begin_with_recovery_key(&f);
    if (raised) {
        DO(cluster_raise, 5, 2);
        EXPECT_APPLY(ERR_OK);
    }
    const uint64_t now = f.sample.stamp_s;
    for (unsigned object = 29; object >= 10; object--) {
        f.sample.stamp_s = object > 20 ? now + UINT64_C(30) * 86400 : now;
        if (object == 20) {
            DO(cluster_clock, now);
            EXPECT_APPLY(ERR_OK);
        }
        DO(objects_create, 1, object, 1);
        EXPECT_APPLY(ERR_OK);
        DO(object_destroy, 1, object);
        EXPECT_APPLY(ERR_OK);
    }
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    const struct bytes none = bytes_of(NULL, 0);
    unsigned in_order = 0;
    cr_assert_eq(store_cursor_open(view, STORE_DESTROYED, none, none, &cursor), ERR_OK);
    for (unsigned object = 29; object >= 10; object--) {
        uint8_t id[ID_SIZE];
        sample_id(id, 'O', object);
        cr_assert_eq(store_cursor_next(cursor, &key, &value), ERR_OK);
        in_order += memcmp(key.data + key.size - ID_SIZE, id, ID_SIZE) == 0 ? 1 : 0;
    }
    return in_order;
}

Test(keyring_restore, tombstones_are_in_log_order_from_cluster_version_5)
{
    cr_expect_eq(tombstones_in_log_order(true), 20);
    cr_expect_eq(tombstones_in_log_order(false), 0, "released commands keep their meaning");
}

static uint64_t assignments_after_restore(bool revoke)
{
    F;
    begin_with_recovery_key(&f);
    cr_assert_eq(rows_in(&f, STORE_ASSIGNMENTS), 1);
    DO(keyring_retire, 1);
    EXPECT_APPLY(ERR_OK);
    if (revoke) {
        DO(client_revoke, 1);
        EXPECT_APPLY(ERR_OK);
    }
    DO(keyring_reassign, 1, "back");
    EXPECT_APPLY(ERR_OK);
    expect_consistent(&f);
    const uint64_t count = f.last.number;
    cr_expect_eq(rows_in(&f, STORE_ASSIGNMENTS), count);
    if (!revoke) { /* scripts assign again after a restore, so one repeat succeeds */
        DO(assign, 1, 1);
        EXPECT_APPLY(ERR_OK);
        DO(assign, 1, 1);
        EXPECT_APPLY(ERR_EXISTS);
    }
    return count;
}

Test(keyring_restore, assignments_return_except_to_revoked_clients)
{
    cr_expect_eq(assignments_after_restore(false), 1);
    cr_expect_eq(assignments_after_restore(true), 0);
}

Test(keyring_restore, renaming_a_keyring_needs_a_free_label_and_frees_the_old_one)
{
    F;
    fixture_keyring(&f, 0);
    DO(keyring_put, 2, "two", 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(keyring_rename, 1, "two");
    EXPECT_APPLY(ERR_EXISTS);
    DO(keyring_rename, 1, "a\nb");
    EXPECT_APPLY(ERR_MALFORMED);
    DO(keyring_rename, 9, "nine");
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(keyring_rename, 1, "one");
    EXPECT_APPLY(ERR_OK);
    DO(keyring_rename, 1, "first");
    EXPECT_APPLY(ERR_OK);
    DO(keyring_rename, 2, "one");
    EXPECT_APPLY(ERR_OK);
    expect_consistent(&f);
}

Test(keyring_restore, only_restores_into_a_running_cluster_count_toward_the_store_quota)
{
    BUF_SCOPED command = { 0 };
    struct sample sample = { 0 };
    sample_keyring_stage(&command, &sample, 1, 1, 1);
    cr_expect(command_grows(buf_bytes(&command)));
    sample_object_restore(&command, &sample, 1, 1, 0);
    cr_expect(command_grows(buf_bytes(&command)));
    sample_restore_rows(&command, &sample, 1, 1);
    cr_expect_not(command_grows(buf_bytes(&command)));
}
