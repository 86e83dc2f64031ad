/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the command that changes several objects entirely or not at all. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "keyring/apply/revocation.h"
#include "keyring/store/deleted.h"
#include "keyring/store/scrub.h"
#include "proto/frame.h"
#include "proto/stored/destroys.h"
#include "tests/lib/command_samples_change.h"
#include "tests/lib/keyring_fixture.h"

static struct keyring_fixture f;
static struct buf parts;
#define STEP(kind, ...)                                                                            \
    (sample_##kind(&f.command, &f.sample, __VA_ARGS__), sample_step(&parts, &f.command))

static enum err change(void)
{
    char text[256] = "";
    sample_objects_change(&f.command, &f.sample, 1, &parts);
    const enum err e = fixture_apply(&f);
    cr_assert_eq(fixture_check(&f, text, sizeof text), ERR_OK, "%s", text);
    return e;
}

/* Objects 1 to 4 have the handles 1 to 4. */
static void start(void)
{
    struct scrub scrub;
    fixture_keyring(&f, 0);
    fixture_commit(&f);
    cr_assert_eq(scrub_first(f.store, &scrub), ERR_OK); /* verifies all later reads */
    f.sample.edit = sample_with_key_grace;
    sample_keyring_put(&f.command, &f.sample, 1, NULL, 3, 1);
    cr_assert_eq(fixture_apply(&f), ERR_OK);
    f.sample.tags = (const uint8_t *)"class...........label...........id..............";
    STEP(objects_create, 1, 1, 2);
    STEP(objects_create, 1, 3, 2);
    cr_assert_eq(change(), ERR_OK);
}

static void stop(void)
{
    fixture_close(&f);
}

TestSuite(transactions, .init = start, .fini = stop, .timeout = 60);

static void every_step(void)
{
    STEP(object_destroy_as, 1, 1, DESTROYS_OBJECT);
    STEP(object_destroy_as, 1, 2, DESTROYS_OBJECT);
    STEP(object_undelete, 1, 2, 6);
    STEP(objects_purge, 1, 5, true);
    STEP(objects_create, 1, 1, 1);
    STEP(object_update, 1, 1, 2);
    STEP(objects_insert, 1, 4);
    STEP(object_restore, 1, 9, 0);
}

Test(transactions, a_refused_step_undoes_all_others)
{
    uint8_t before[DIGEST_SIZE], after[DIGEST_SIZE];
    fixture_digest(&f, before);
    every_step();
    STEP(objects_create, 1, 3, 1);
    cr_expect_eq(change(), ERR_EXISTS);
    every_step();
    STEP(objects_create, 2, 20, 1);
    cr_expect_eq(change(), ERR_MALFORMED, "a step for another keyring");
    fixture_digest(&f, after);
    cr_expect_arr_eq(before, after, DIGEST_SIZE);
    every_step();
    cr_expect_eq(change(), ERR_OK);
    cr_expect_eq(f.last.number, 8, "the new handle of object 1");
}

Test(transactions, guards_concern_the_state_before)
{
    static const unsigned wrong[][3] = { { 1, 0, 0 }, { 1, 2, 1 }, { 1, 1, 2 }, { 9, 1, 1 } };
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        sample_guard(&parts, wrong[i][0], wrong[i][1], wrong[i][2]);
        every_step();
        cr_expect_eq(change(), ERR_CONFLICT, "guard %zu", i);
    }
    sample_tag_guard(&parts, bytes_of_text("label..........."));
    every_step();
    cr_expect_eq(change(), ERR_CONFLICT);
    sample_tag_guard(&parts, bytes_of_text("another label..."));
    sample_guard(&parts, 1, 1, 1);
    sample_guard(&parts, 9, 0, 0);
    every_step();
    cr_expect_eq(change(), ERR_OK);
}

Test(transactions, objects_that_are_destroyed_together_share_a_number)
{
    static const uint64_t together[] = { 5, 5, 7, 0 };
    uint8_t keyring[ID_SIZE];
    STEP(object_destroy_as, 1, 1, DESTROYS_OBJECT);
    STEP(object_destroy_as, 1, 2, DESTROYS_RECORD);
    cr_assert_eq(change(), ERR_OK);
    STEP(object_destroy_as, 1, 3, DESTROYS_OBJECT);
    cr_assert_eq(change(), ERR_OK);
    sample_object_destroy_as(&f.command, &f.sample, 1, 4, DESTROYS_OBJECT);
    cr_assert_eq(fixture_apply(&f), ERR_OK);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    sample_id(keyring, 'K', 1);
    for (unsigned i = 0; i < 4; i++) {
        ROW_SCOPED Ringkeep__DeletedObjectRow *row = NULL;
        cr_assert_eq(deleted_get(v, keyring, 5 + i, &row), ERR_OK);
        cr_expect_eq(row->together, together[i]);
    }
}

static void expect_effects(bool revokes, bool grows)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    sample_objects_change(&f.command, &f.sample, 1, &parts);
    cr_assert_eq(
        message_unpack(&ringkeep__command__descriptor, buf_bytes(&f.command), &arena, &message),
        ERR_OK);
    const Ringkeep__Command *c = message;
    cr_expect_eq(c->version, 9);
    cr_expect_eq(revocation_of_command(c->op_case, c->objects_change).scope != REVOKES_NOTHING,
                 revokes);
    cr_expect_eq(command_grows(buf_bytes(&f.command)), grows);
}

Test(transactions, leases_and_a_full_store_see_the_steps)
{
    expect_effects(true, false);
    STEP(objects_create, 1, 5, 1);
    expect_effects(false, true);
    STEP(objects_create, 1, 5, 1);
    STEP(object_destroy, 1, 1);
    expect_effects(true, false);
}
