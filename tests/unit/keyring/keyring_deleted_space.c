/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the space for deleted objects: what it drops, spares and charges. */
#include <criterion/criterion.h>

#include "base/clock.h"
#include "command.pb-c.h"
#include "keyring/store/deleted_space.h"
#include "keyring/store/export.h"
#include "proto/stored/destroys.h"
#include "proto/version.h"
#include "tests/lib/command_samples_change.h"
#include "tests/lib/keyring_fixture.h"

#define GIVES(error, op, ...)                                                                      \
    do {                                                                                           \
        sample_##op(&f.command, &f.sample, __VA_ARGS__);                                           \
        cr_assert_eq(fixture_apply(&f), error, #op);                                               \
    } while (0)
#define DO(...) GIVES(ERR_OK, __VA_ARGS__)
#define RING 2u
#define QUOTA 8u /* objects */
#define SPACE (2u * QUOTA)

static struct keyring_fixture f;
static Ringkeep__PartitionLimits limits = RINGKEEP__PARTITION_LIMITS__INIT;
static uint8_t id[ID_SIZE], tie[DESTROY_TIE];
static uint64_t object_size;
static unsigned next_job = 1000;
static bool spares;

static void as_partition(void *op)
{
    sample_with_key_grace(op);
    ((Ringkeep__KeyringPut *)op)->partition = &limits;
}

static void as_core(void *op)
{
    Ringkeep__ObjectDestroy *m = op;
    m->has_destroys = m->has_spared = 1;
    m->spared = spares;
    m->has_ties = tie[0] != 0;
    m->ties = (ProtobufCBinaryData){ m->has_ties ? sizeof tie : 0, tie };
}

static enum err destroy(unsigned object)
{
    f.sample.edit = as_core;
    sample_object_destroy(&f.command, &f.sample, RING, object);
    return fixture_apply(&f);
}

static void run_jobs(unsigned count, uint64_t lifetime_s)
{
    for (unsigned i = 0; i < count; i++, next_job++) {
        DO(objects_create, RING, next_job, 1);
        f.sample.stamp_s += lifetime_s;
        cr_assert_eq(destroy(next_job), ERR_OK);
    }
}

static uint64_t used(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    ROW_SCOPED Ringkeep__KeyringRow *k = NULL;
    cr_assert_eq(query_keyring(view, id, &k), ERR_OK);
    return k->used;
}

static struct deleted_space space(void)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    struct deleted_space s;
    cr_assert_eq(deleted_space_get(view, bytes_of(id, ID_SIZE), &s), ERR_OK);
    return s;
}

static enum err count_one(void *arg, const Ringkeep__DeletedObjectRow *row)
{
    (void)row;
    ++*(unsigned *)arg;
    return ERR_OK;
}

/* Counts the deleted objects among `count` from `first` on. */
static unsigned kept(unsigned first, unsigned count)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    uint8_t object_id[ID_SIZE];
    unsigned found = 0;
    for (unsigned object = first; object < first + count; object++) {
        sample_id(object_id, 'O', object);
        cr_assert_eq(deleted_each_with_id(view, id, object_id, count_one, &found), ERR_OK);
    }
    return found;
}

static void resize(unsigned objects)
{
    Ringkeep__PartitionSet m = RINGKEEP__PARTITION_SET__INIT;
    m.keyring_id = (ProtobufCBinaryData){ ID_SIZE, id };
    m.limits = &limits;
    limits.quota = objects * object_size;
    DO(command, RINGKEEP__COMMAND__OP_PARTITION_SET, &m);
}

/* Object 1 is destroyed, with the number 2, before the cluster has these spaces. */
static void begin(void)
{
    fixture_keyring(&f, 0);
    sample_id(id, 'K', RING);
    DO(cluster_raise, COMMAND_WITH_DELETED_SPACE - 1, 1);
    limits.has_quota = 1;
    limits.quota = LIMIT_PARTITION;
    f.sample.edit = as_partition;
    DO(keyring_put, RING, "two", 1, 1);
    DO(objects_create, RING, 1, 1);
    DO(object_destroy_as, RING, 1, DESTROYS_OBJECT);
    object_size = used();
    cr_assert_gt(object_size, 0);
    resize(QUOTA);
    DO(cluster_raise, COMMAND_WITH_DELETED_SPACE, 1);
    cr_assert_eq(used(), 0);
}

static void finish(void)
{
    char text[200];
    cr_expect_eq(fixture_check(&f, text, sizeof text), ERR_OK, "%s", text);
    fixture_close(&f);
}

TestSuite(deleted_space, .init = begin, .fini = finish, .timeout = 60);

Test(deleted_space, jobs_displace_neither_a_long_lived_key_nor_one_of_the_last_release)
{
    tie[0] = 1; /* all have one label */
    run_jobs(SPACE, 10);
    run_jobs(100, 0);
    cr_expect_eq(kept(1, 1) + kept(1000, SPACE), 1 + SPACE);
    cr_expect_eq(space().objects, SPACE + 1);
    cr_expect_eq(space().dropped, 99);
    cr_expect_eq(used(), 0);
    DO(object_undelete, RING, 1, 2);
    cr_expect_eq(used(), object_size);
}

Test(deleted_space, destroying_every_key_loses_none)
{
    run_jobs(100, 1);
    for (unsigned object = 10; object < 10 + QUOTA; object++) {
        DO(objects_create, RING, object, 1);
    }
    GIVES(ERR_FULL, object_undelete, RING, 1, 2);
    for (unsigned object = 10; object < 10 + QUOTA; object++) {
        cr_assert_eq(destroy(object), ERR_OK);
    }
    cr_expect_eq(kept(10, QUOTA), QUOTA);
}

Test(deleted_space, the_parts_of_a_key_stay_and_go_together)
{
    BUF_SCOPED parts = { 0 };
    for (unsigned first = 10; first <= 12; first += 2) { /* an old part and a new one each */
        DO(objects_create, RING, first, 1);
    }
    f.sample.stamp_s += 100;
    DO(objects_create, RING, 11, 1);
    DO(objects_create, RING, 13, 1);
    tie[0] = 1;
    cr_assert(destroy(11) == ERR_OK && destroy(10) == ERR_OK);
    tie[0] = 0;
    for (unsigned object = 12; object <= 13; object++) {
        f.sample.edit = as_core;
        sample_object_destroy(&f.command, &f.sample, RING, object);
        sample_step(&parts, &f.command);
    }
    DO(objects_change, RING, &parts);
    run_jobs(2 * SPACE, 50);
    cr_expect_eq(kept(10, 4), 4);
    for (unsigned i = 0; i <= SPACE; i++) {
        run_jobs(1, 200);
        cr_expect(kept(10, 2) != 1 && kept(12, 2) != 1);
    }
    cr_expect_eq(kept(10, 4), 0);
}

Test(deleted_space, a_destruction_fails_only_if_spared_keys_fill_the_space)
{
    spares = true;
    run_jobs(SPACE, 0);
    spares = false;
    run_jobs(3, 100);
    spares = true;
    run_jobs(1, 0);
    DO(objects_create, RING, 10, 1);
    cr_expect_eq(destroy(10), ERR_FULL);
    cr_expect_eq(kept(1000, SPACE), SPACE);
    DO(objects_purge, RING, 4, true);
    cr_expect_eq(destroy(10), ERR_OK);
}

Test(deleted_space, a_partition_that_shrinks_loses_no_key)
{
    resize(4 * QUOTA);
    run_jobs(4 * SPACE, 10);
    resize(QUOTA);
    run_jobs(10, 0);
    cr_expect_eq(kept(1000, 4 * SPACE), 4 * SPACE);
    for (uint64_t i = 0; i < 4 * (uint64_t)SPACE; i++) {
        DO(objects_purge, RING, 4 + 2 * i, true);
    }
    run_jobs(100, 0);
    cr_expect_eq(space().objects, SPACE + 1);
}

Test(deleted_space, a_drop_awaits_its_audit_record_even_if_the_keyring_goes)
{
    Ringkeep__DropsAudited m = RINGKEEP__DROPS_AUDITED__INIT;
    uint8_t first[ID_SIZE];
    sample_id(first, 'O', next_job);
    m.keyring_id = (ProtobufCBinaryData){ ID_SIZE, id };
    run_jobs(1, 5);
    run_jobs(2, 0);
    run_jobs(SPACE + 1, 10);
    DO(keyring_retire, RING);
    DO(command, RINGKEEP__COMMAND__OP_DROPS_AUDITED, &m);
    cr_expect_eq(f.last.number, 3);
    cr_expect(id_equal(f.last.object_ids[0], first));
    GIVES(ERR_NOTFOUND, command, RINGKEEP__COMMAND__OP_DROPS_AUDITED, &m);
}

Test(deleted_space, deleted_objects_do_not_prevent_a_reinitialization)
{
    resize(LIMIT_RESET_OBJECTS);
    run_jobs(LIMIT_RESET_OBJECTS + 1, 0);
    DO(keyring_reset, RING, "two", 2, 2);
    cr_expect_eq(space().indexed, 0);
}

static enum err take_used(void *arg, unsigned table, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__KeyringRow *k = NULL;
    if (table == EXPORT_KEYRING && id_equal(key.data, id)) {
        TRY(rows_unpack(STORE_KEYRINGS, value, &k));
        *(uint64_t *)arg = k->used;
    }
    return ERR_OK;
}

/* A restore compares the export of its store with the backup. */
Test(deleted_space, the_export_of_a_partition_is_that_of_the_last_release)
{
    STORE_VIEW_SCOPED *view = fixture_view(&f);
    uint64_t exported = 0;
    cr_assert_eq(export_rows(view, take_used, &exported), ERR_OK);
    cr_expect_eq(exported, object_size);
}
