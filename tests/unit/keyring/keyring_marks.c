/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the state digests taken at log indexes common to all members, and a state that is known to
 * be damaged (docs/internals/replication.md 22). */
#include <criterion/criterion.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "keyring/store/replace.h"
#include "tests/lib/keyring_fixture.h"

TestSuite(keyring_marks, .timeout = 60);

#define F FIXTURE_SCOPED
#define DO(f, op, ...) sample_##op(&(f)->command, &(f)->sample, ##__VA_ARGS__)

static unsigned marks_of(struct keyring_fixture *f, struct store_mark out[LIMIT_MARKS])
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    return store_view_marks(v, out);
}

static void open_marked(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    fixture_commit(f);
    f->options.mark_every = 10;
    fixture_reopen(f);
}

/* Applies and commits `count` commands at log indexes that are `step` apart. */
static void run(struct keyring_fixture *f, unsigned count, unsigned step)
{
    for (unsigned i = 0; i < count; i++) {
        DO(f, objects_create, 1, 1000 + (unsigned)f->index, 1);
        cr_assert_eq(fixture_apply_at(f, f->index + step), ERR_OK);
    }
    fixture_commit(f);
}

Test(keyring_marks, a_checkpoint_has_the_digest_of_the_last_command_up_to_its_index)
{
    F f = { 0 };
    struct store_mark mark[LIMIT_MARKS];
    uint8_t digest[DIGEST_SIZE];
    open_marked(&f);
    cr_assert_lt(f.index, 10);
    cr_expect_eq(marks_of(&f, mark), 0);
    run(&f, 1, (unsigned)(9 - f.index)); /* at index 9 */
    fixture_digest(&f, digest);
    run(&f, 1, 3); /* skips index 10, as if it held a barrier */
    cr_assert_eq(marks_of(&f, mark), 1);
    cr_expect_eq(mark[0].index, 10);
    cr_expect_arr_eq(mark[0].digest, digest, DIGEST_SIZE);
    run(&f, 1, 8); /* at index 20 */
    fixture_digest(&f, digest);
    cr_expect_eq(marks_of(&f, mark), 1, "20 is not passed yet");
    run(&f, 1, 1);
    cr_assert_eq(marks_of(&f, mark), 2);
    cr_expect_eq(mark[1].index, 20);
    cr_expect_arr_eq(mark[1].digest, digest, DIGEST_SIZE);
}

Test(keyring_marks, only_the_newest_digest_checkpoints_are_kept)
{
    F f = { 0 };
    struct store_mark mark[LIMIT_MARKS];
    open_marked(&f);
    run(&f, 10 * (LIMIT_MARKS + 2), 1);
    cr_assert_eq(marks_of(&f, mark), LIMIT_MARKS);
    for (unsigned i = 1; i < LIMIT_MARKS; i++) {
        cr_expect_eq(mark[i].index, mark[i - 1].index + 10);
    }
    cr_expect_eq(mark[LIMIT_MARKS - 1].index, (f.index - 1) / 10 * 10);
}

Test(keyring_marks, digest_checkpoints_do_not_depend_on_commit_boundaries)
{
    F a = { 0 };
    F b = { 0 };
    struct store_mark of_a[LIMIT_MARKS], of_b[LIMIT_MARKS];
    open_marked(&a);
    open_marked(&b);
    run(&a, 30, 1);
    for (unsigned i = 0; i < 10; i++) {
        run(&b, 3, 1);
    }
    cr_assert_eq(marks_of(&a, of_a), marks_of(&b, of_b));
    cr_expect_arr_eq(of_a, of_b, 3 * sizeof(of_a[0]));
}

/* -- damage --------------------------------------------------------------------------- */

static struct store_staged *stage(struct keyring_fixture *from, struct keyring_fixture *to)
{
    struct store_staged *g = NULL;
    struct store_copy copy;
    char text[128], command[2 * STORE_PATH + 8u];
    cr_assert_eq(store_copy_make(from->store, &copy), ERR_OK);
    cr_assert_eq(store_stage_begin(to->store, copy.size, &g), ERR_OK);
    (void)snprintf(command, sizeof(command), "cp %s %s", copy.path, store_stage_path(g));
    cr_assert_eq(system(command), 0);
    store_copy_drop(&copy);
    cr_assert_eq(store_stage_check(g, text, sizeof(text)), ERR_OK, "%s", text);
    return g;
}

Test(keyring_marks, a_copy_at_the_same_index_replaces_and_repairs_a_damaged_store)
{
    F consistent = { 0 };
    F damaged = { 0 };
    fixture_keyring(&consistent, 0);
    fixture_keyring(&damaged, 0);
    fixture_commit(&consistent);
    fixture_commit(&damaged);
    struct store_staged *g = stage(&consistent, &damaged);
    cr_expect_eq(store_adopt(damaged.store, &g), ERR_REFUSED, "a sound state is not replaced");
    cr_assert_eq(store_mark_damaged(damaged.store, 1234, "a test"), ERR_OK);
    cr_expect(store_is_damaged(damaged.store));
    fixture_reopen(&damaged);
    cr_expect(store_is_damaged(damaged.store), "a restart does not heal it");
    g = stage(&consistent, &damaged);
    cr_assert_eq(store_adopt(damaged.store, &g), ERR_OK);
    cr_expect_not(store_is_damaged(damaged.store));
    cr_expect_eq(store_damaged_s(damaged.store), 1234);
    fixture_reopen(&damaged);
    cr_expect_not(store_is_damaged(damaged.store));
}

Test(keyring_marks, a_store_is_either_pinned_for_its_mark_or_replaced)
{
    F source = { 0 };
    F target = { 0 };
    open_marked(&source);
    open_marked(&target);
    run(&source, 3, 1);
    const unsigned first = store_generation(target.store);
    struct store_staged *g = stage(&source, &target);
    cr_assert_eq(store_adopt(target.store, &g), ERR_OK);
    cr_expect_not(store_pin(target.store, first));

    run(&source, 3, 1);
    g = stage(&source, &target);
    cr_assert_eq(store_adopt(target.store, &g), ERR_OK, "a late verdict pins nothing");

    run(&source, 3, 1);
    g = stage(&source, &target);
    cr_assert(store_pin(target.store, store_generation(target.store)));
    cr_expect_eq(store_adopt(target.store, &g), ERR_REFUSED);
    cr_expect_eq(store_mark_damaged(target.store, 1234, "a test"), ERR_OK);
    fixture_reopen(&target);
    cr_expect(store_is_damaged(target.store));
    g = stage(&source, &target);
    cr_expect_eq(store_adopt(target.store, &g), ERR_OK);
}
