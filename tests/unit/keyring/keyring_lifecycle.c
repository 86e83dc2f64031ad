/* SPDX-License-Identifier: Apache-2.0 */
/* Fills every table, and checks each event in a keyring's life against the columns of tables.def.
 * keymgr_lifecycle does the same for the sections of the annex. */
#include <criterion/criterion.h>

#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/deleted_space.h"
#include "keyring/store/export.h"
#include "keyring/store/lifecycle.h"
#include "keyring/store/tombstones.h"
#include "proto/stored/destroys.h"
#include "tests/lib/command_samples_rollover.h"
#include "tests/lib/keyring_fixture.h"

#define TOMBSTONES 8u
#define APPLY(f, op, ...)                                                                          \
    do {                                                                                           \
        sample_##op(&(f)->command, &(f)->sample, __VA_ARGS__);                                     \
        cr_assert_eq(fixture_apply(f), ERR_OK, #op ": %s", err_name((f)->last.error));             \
    } while (0)
#define DO(...) APPLY(&source, __VA_ARGS__)
#define EACH_TABLE(t) for (enum store_table t = 0; t < STORE_TABLES; t++)

static const struct {
    bool backup;
    enum table_sealing sealed;
} declared[STORE_TABLES] = {
#define BACKUP(...) true
#define NO_BACKUP false
#define RECORDS(id, name, backup, owner, sealed, ...) [STORE_##id] = { backup, TABLE_##sealed },
#define RAW RECORDS
#include "keyring/store/tables.def"
};

static struct keyring_fixture source, target;
static uint8_t manifest[] = "manifest";

static void with_recovery_key(void *op)
{
    Ringkeep__MembershipPut *put = op;
    put->has_recovery = 1;
    put->recovery = (ProtobufCBinaryData){ sizeof manifest, manifest };
}

static void add_account(void)
{
    static char name[] = "ci", status[] = "status", *commands[] = { status };
    Ringkeep__AccountRolePut role = RINGKEEP__ACCOUNT_ROLE_PUT__INIT;
    Ringkeep__AccountPut account = RINGKEEP__ACCOUNT_PUT__INIT;
    role.name = account.name = account.role = name;
    role.n_commands = 1;
    role.commands = commands;
    account.create = 1;
    DO(command, RINGKEEP__COMMAND__OP_ACCOUNT_ROLE_PUT, &role);
    DO(command, RINGKEEP__COMMAND__OP_ACCOUNT_PUT, &account);
}

/* Keyring 1 is live, 2 soft-deleted, 3 destroyed and 4 staged. Objects 2 and 3 are destroyed before
 * cluster version 7, and 2 is inserted again. */
static void fill(void)
{
    fixture_keyring(&source, 0);
    fixture_commit(&source);
    source.options.tombstones = TOMBSTONES;
    fixture_reopen(&source);
    source.sample.edit = with_recovery_key;
    DO(membership_put, 2, 7, 0, 0);
    DO(cluster_raise, 6, 2);
    source.sample.tags = (const uint8_t *)"class...........label...........id..............";
    DO(objects_create, 1, 1, 2);
    DO(objects_create, 1, 3, 2);
    DO(object_destroy, 1, 2);
    DO(object_destroy, 1, 3);
    DO(objects_insert, 1, 1);
    DO(cluster_raise, COMMAND_VERSION, 2);
    DO(object_destroy_as, 1, 4, DESTROYS_CREDENTIAL);
    source.sample.edit = sample_with_key_grace;
    DO(keyring_activate, 1, 3, 1);
    DO(objects_create, 1, 5, 1);
    source.sample.edit = sample_with_destroyer;
    DO(object_destroy, 1, 5);
    uint8_t purged[2 * ID_SIZE];
    sample_id(purged, 'K', 1);
    sample_id(purged + ID_SIZE, 'O', 9);
    const struct rows_key order = rows_key_order(0, bytes_of(purged, sizeof purged));
    cr_assert_eq(rows_put(source.txn, STORE_PURGED, bytes_of(purged, sizeof purged),
                          &(Ringkeep__PurgedRow)RINGKEEP__PURGED_ROW__INIT),
                 ERR_OK);
    cr_assert_eq(
        store_txn_put(source.txn, STORE_PURGED_ORDER, rows_key_bytes(&order), bytes_of("", 0)),
        ERR_OK);
    const struct rows_key by_id =
        rows_key_pair(bytes_of(purged + ID_SIZE, ID_SIZE), bytes_of(purged, ID_SIZE));
    cr_assert_eq(
        store_txn_put(source.txn, STORE_PURGED_IDS, rows_key_bytes(&by_id), bytes_of("", 0)),
        ERR_OK);
    DO(login_reserve, 1, 6, 1, 1);
    DO(login_resolve, 1, 6, 1, false);
    DO(old_logins_put, 1, 1);
    DO(keyring_put, 2, "two", 1, 1);
    DO(keyring_soft_delete, 2);
    DO(keyring_put, 3, "three", 1, 1);
    DO(assign, 3, 1);
    DO(keyring_retire, 3);
    DO(keyring_stage, 4, 1, 1);
    DO(invite_put, 1, source.sample.stamp_s + 60);
    DO(approval_open, 1, 1, 1);
    DO(transfer_lease, 3, LIMIT_LEASE_S, 1000);
    add_account();
    cr_assert_eq(rows_put(source.txn, STORE_DROPS, DROPS_OF_CLUSTER,
                          &(Ringkeep__DropsRow)RINGKEEP__DROPS_ROW__INIT),
                 ERR_OK);
    uint8_t watched[ID_SIZE];
    sample_id(watched, 'K', 1);
    const struct rows_key rotation = rows_key_number(bytes_of(watched, ID_SIZE), 1);
    cr_assert_eq(
        store_txn_put(source.txn, STORE_ROTATIONS, rows_key_bytes(&rotation), bytes_of(watched, 8)),
        ERR_OK);
    cr_assert_eq(store_txn_put(source.txn, STORE_GATEWAYS, bytes_of_text("gateway"),
                               bytes_of_text("the hash of a client's key: 32 B")),
                 ERR_OK);
    DO(findings_mark, "mtk", false, "alice");
    sample_request(&source.sample, 1, 1, source.index);
    DO(affinity_put, "north");
    sample_no_request(&source.sample);
}

static void finish(void)
{
    char text[200];
    cr_expect_eq(fixture_check(&source, text, sizeof text), ERR_OK, "%s", text);
    fixture_close(&source);
}

TestSuite(keyring_lifecycle, .init = fill, .fini = finish, .timeout = 60);

static bool contains(struct bytes b, struct bytes part)
{
    return b.size >= part.size && memmem(b.data, b.size, part.data, part.size) != NULL;
}

/* Counts the rows whose key or value contains sample_id(letter, n), or all rows if `letter` is
 * 0. */
static unsigned rows_with(struct keyring_fixture *f,
                          enum store_table table,
                          char letter,
                          unsigned n)
{
    STORE_VIEW_SCOPED *view = fixture_view(f);
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key = { 0 }, value = { 0 };
    uint8_t id[ID_SIZE];
    unsigned count = 0;
    sample_id(id, letter, n);
    cr_assert_eq(store_cursor_open(view, table, key, key, &cursor), ERR_OK);
    while (store_cursor_next(cursor, &key, &value) == ERR_OK) {
        count += letter == 0 || contains(key, bytes_of(id, ID_SIZE)) ||
                         contains(value, bytes_of(id, ID_SIZE))
                     ? 1
                     : 0;
    }
    return count;
}

Test(keyring_lifecycle, every_table_has_a_sample)
{
    EACH_TABLE(t)
    {
        cr_expect_gt(rows_with(&source, t, lifecycle_owner(t) == TABLE_OF_OBJECT ? 'K' : 0, 1), 0,
                     "add a sample of %s to fill()", store_table_name(t));
    }
}

Test(keyring_lifecycle, reinitialization_erases_the_tables_of_objects)
{
    DO(keyring_reset, 1, "one", 4, 2);
    EACH_TABLE(t)
    {
        if (lifecycle_owner(t) == TABLE_OF_OBJECT) {
            cr_expect_eq(rows_with(&source, t, 'K', 1), 0, "%s", store_table_name(t));
        } else if (t != STORE_LOGINS) {
            cr_expect_gt(rows_with(&source, t, 0, 0), 0, "%s", store_table_name(t));
        }
    }
}

Test(keyring_lifecycle, deletion_leaves_only_the_tables_of_the_cluster)
{
    DO(keyring_retire, 1);
    DO(keyring_end, 2, true);
    for (unsigned i = 0; i < 8; i++) { /* each command purges some rows */
        DO(transfer_lease, 3, LIMIT_LEASE_S, 1000);
    }
    EACH_TABLE(t)
    {
        if (lifecycle_owner(t) >= TABLE_OF_KEYRING) {
            cr_expect_eq(rows_with(&source, t, 'K', 1) + rows_with(&source, t, 'K', 2), 0, "%s",
                         store_table_name(t));
        } else {
            cr_expect_gt(rows_with(&source, t, 0, 0), 0, "%s", store_table_name(t));
        }
    }
}

static void step(enum sample_step which)
{
    STORE_VIEW_SCOPED *view = fixture_view(&source);
    cr_assert(sample_rollover(&source.command, &source.sample, view, which));
    cr_assert_eq(fixture_apply(&source), ERR_OK, "step %d: %s", which, err_name(source.last.error));
}

Test(keyring_lifecycle, a_rollover_reaches_exactly_the_resealed_tables)
{
    static const enum sample_step steps[] = { STEP_BEGIN,   STEP_CONFIRM, STEP_CONFIRM,
                                              STEP_CONFIRM, STEP_SWITCH,  STEP_CENSUS,
                                              STEP_RECORD,  STEP_OBJECTS, STEP_OBJECTS };
    bool resealed[STORE_TABLES];
    EACH_TABLE(t)
    {
        cr_expect_eq(rows_with(&source, t, 'S', 1) > 0, declared[t].sealed != TABLE_PLAIN, "%s",
                     store_table_name(t));
    }
    DO(keyring_soft_delete, 1);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        step(steps[i]);
    }
    EACH_TABLE(t)
    {
        resealed[t] = rows_with(&source, t, 'S', 2) > 0;
    }
    DO(keyring_return, 1, "one");
    EACH_TABLE(t)
    {
        cr_expect_eq(resealed[t] || rows_with(&source, t, 'S', 2) > 0,
                     declared[t].sealed == TABLE_RESEALED, "%s", store_table_name(t));
    }
}

static void from_backup(void *op)
{
    static Ringkeep__ClusterRestored restored = RINGKEEP__CLUSTER_RESTORED__INIT;
    restored.recovery = restored.successors = (ProtobufCBinaryData){ sizeof manifest, manifest };
    ((Ringkeep__ClusterInit *)op)->restored = &restored;
}

/* Export callback that applies a row to `target`. `arg` is NULL for a cluster restore. For a
 * keyring import, it receives the unpacked keyring row. */
static enum err send_row(void *arg, unsigned table, struct bytes key, struct bytes value)
{
    Ringkeep__RestoredRow row = RINGKEEP__RESTORED_ROW__INIT, *list = &row;
    Ringkeep__RestoreRows restore = RINGKEEP__RESTORE_ROWS__INIT;
    Ringkeep__KeyringStage stage = RINGKEEP__KEYRING_STAGE__INIT;
    row.table = table;
    row.key = (ProtobufCBinaryData){ key.size, (uint8_t *)(uintptr_t)key.data };
    row.value = (ProtobufCBinaryData){ value.size, (uint8_t *)(uintptr_t)value.data };
    stage.keyring_id = (ProtobufCBinaryData){ ID_SIZE, row.key.data };
    stage.n_rows = restore.n_rows = 1;
    stage.rows = restore.rows = &list;
    if (arg != NULL && table == EXPORT_KEYRING) {
        return rows_unpack(STORE_KEYRINGS, value, arg);
    }
    if (arg != NULL) {
        APPLY(&target, command, RINGKEEP__COMMAND__OP_KEYRING_STAGE, &stage);
    } else if (table != EXPORT_CLUSTER) {
        APPLY(&target, command, RINGKEEP__COMMAND__OP_RESTORE_ROWS, &restore);
    }
    return ERR_OK;
}

static bool has_returned(struct keyring_fixture *f, unsigned object)
{
    STORE_VIEW_SCOPED *view = fixture_view(f);
    struct tombstone_index index;
    uint8_t key[2 * ID_SIZE];
    sample_id(key, 'K', 1);
    sample_id(key + ID_SIZE, 'O', object);
    cr_assert_eq(tombstones_find(view, bytes_of(key, sizeof key), &index), ERR_OK);
    cr_assert_neq(index.position, 0);
    return index.returned;
}

Test(keyring_lifecycle, a_restored_cluster_has_the_tables_of_the_backup)
{
    STORE_VIEW_SCOPED *view = fixture_view(&source);
    Ringkeep__RestoreRows end = RINGKEEP__RESTORE_ROWS__INIT;
    end.last = 1;
    fixture_open(&target, 0);
    target.sample.edit = from_backup;
    APPLY(&target, init, 1);
    APPLY(&target, cluster_raise, COMMAND_VERSION, 1);
    cr_assert_eq(export_rows(view, send_row, NULL), ERR_OK);
    APPLY(&target, command, RINGKEEP__COMMAND__OP_RESTORE_ROWS, &end);
    EACH_TABLE(t)
    {
        const unsigned expected = rows_with(&source, t, 0, 0) - rows_with(&source, t, 'K', 4);
        cr_expect(!declared[t].backup || rows_with(&target, t, 0, 0) == expected, "%s",
                  store_table_name(t));
    }
    cr_expect(has_returned(&target, 2) && !has_returned(&target, 3));
    cr_expect_eq(rows_with(&target, STORE_DELETED_SPACE, 0, 0),
                 rows_with(&source, STORE_DELETED_SPACE, 0, 0));
    fixture_close(&target);
}

/* Keyring copies and restores use the same commands, so this test covers them too. */
Test(keyring_lifecycle, an_imported_keyring_has_the_tables_of_its_objects)
{
    STORE_VIEW_SCOPED *view = fixture_view(&source);
    Ringkeep__KeyringRestore m = RINGKEEP__KEYRING_RESTORE__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'K', 1);
    fixture_cluster(&target, 0);
    APPLY(&target, cluster_raise, COMMAND_VERSION, 1);
    cr_assert_eq(export_keyring(view, id, send_row, &m.keyring), ERR_OK);
    APPLY(&target, command, RINGKEEP__COMMAND__OP_KEYRING_RESTORE, &m);
    target.sample.tags = source.sample.tags;
    APPLY(&target, objects_reseal, 1, 1, 1, 1);
    EACH_TABLE(t)
    {
        /* Deleted objects stay behind, where a purge reaches them. Logins do not move either, and
         * clients state schedules anew. */
        if (t == STORE_DELETED_OBJECTS || t == STORE_DELETED_SPACE || t == STORE_DESTROYERS ||
            t == STORE_ROTATIONS) {
            cr_expect_eq(rows_with(&target, t, 0, 0), 0);
            continue;
        }
        const unsigned min = declared[t].backup ? rows_with(&source, t, 'K', 1) : 1;
        cr_expect(lifecycle_owner(t) != TABLE_OF_OBJECT || rows_with(&target, t, 'K', 1) >= min,
                  "%s", store_table_name(t));
    }
    rows_drop(m.keyring);
    fixture_close(&target);
}

Test(keyring_lifecycle, only_an_inserted_object_or_a_record_cancels_its_tombstone)
{
    cr_expect(has_returned(&source, 2) && !has_returned(&source, 3));
    DO(objects_insert, 1, 2);
    cr_expect(has_returned(&source, 3));
    DO(object_destroy_as, 1, 2, DESTROYS_OBJECT);
    DO(object_destroy_as, 1, 3, DESTROYS_RECORD);
    cr_expect_eq(rows_with(&source, STORE_DESTROYED, 0, 0), 3);
    DO(objects_create, 1, 2, 2);
    cr_expect(!has_returned(&source, 2) && has_returned(&source, 3));
}

static struct destruction last_destruction(unsigned object)
{
    STORE_VIEW_SCOPED *view = fixture_view(&source);
    struct destruction d;
    uint8_t key[2 * ID_SIZE];
    sample_id(key, 'K', 1);
    sample_id(key + ID_SIZE, 'O', object);
    cr_assert_eq(tombstones_describe(view, bytes_of(key, sizeof key), &d), ERR_OK);
    return d;
}

Test(keyring_lifecycle, a_group_learns_of_a_destruction_unless_the_object_was_damaged_or_is_back)
{
    DO(objects_create, 1, 10, 2);
    DO(object_destroy_as, 1, 10, DESTROYS_OBJECT);
    DO(object_destroy_as, 1, 11, DESTROYS_DAMAGED);
    const struct destruction d = last_destruction(10);
    cr_expect(d.number != 0 && d.at_us != 0 && d.returned_us == 0);
    cr_expect_eq(d.flags, DESTRUCTION_ORIGINAL);
    cr_expect_eq(last_destruction(11).number, 0);
    DO(objects_create, 1, 10, 1);
    cr_expect(last_destruction(10).number == 0 && last_destruction(10).returned_us > d.at_us);
}

Test(keyring_lifecycle, credentials_displace_no_tombstone_of_a_key)
{
    for (unsigned object = 10; object < 10 + 4 * TOMBSTONES; object++) {
        DO(objects_create, 1, object, 1);
        DO(object_destroy_as, 1, object, DESTROYS_CREDENTIAL);
    }
    cr_expect_eq(rows_with(&source, STORE_DESTROYED, 'O', 3), 1);
    cr_expect_eq(rows_with(&source, STORE_REVOKED, 'O', 4), 0);
    for (unsigned object = 100; object < 100 + TOMBSTONES; object++) {
        DO(objects_create, 1, object, 1);
        DO(object_destroy_as, 1, object, DESTROYS_OBJECT);
    }
    cr_expect_eq(rows_with(&source, STORE_DESTROYED, 'O', 3), 0);
    cr_expect_eq(rows_with(&source, STORE_DESTROYED_IDS, 0, 0), TOMBSTONES);
}
