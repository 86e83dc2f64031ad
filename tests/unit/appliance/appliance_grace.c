/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that a deleted keyring is purged only after its grace period, by wall and boot clock. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <unistd.h>

#include "appliance/periodic/grace.h"
#include "base/clock.h"
#include "tests/lib/keyring_fixture.h"

static struct grace grace;
static uint64_t boot_ms, wall_s;

static uint64_t read_boot(void *impl)
{
    (void)impl;
    return boot_ms * 1000000;
}

static uint64_t read_wall(void *impl)
{
    (void)impl;
    return wall_s;
}

static const struct clock clocks = { read_boot, read_boot, read_wall, NULL };

static void count_due(void *arg, const uint8_t keyring_id[ID_SIZE])
{
    (void)keyring_id;
    ++*(unsigned *)arg;
}

/* Advances both clocks, and returns how many keyrings are due for purging. */
static unsigned pass(struct keyring_fixture *f, uint64_t seconds)
{
    unsigned due = 0;
    STORE_VIEW_SCOPED *view = fixture_view(f);
    boot_ms += seconds * 1000;
    wall_s += seconds;
    grace_count(&grace, view, &clocks, count_due, &due);
    return due;
}

static void delete_keyring(struct keyring_fixture *f)
{
    sample_keyring_soft_delete(&f->command, &f->sample, 1);
    cr_assert_eq(fixture_apply(f), ERR_OK);
    cr_assert_eq(pass(f, 0), 0);
}

static void begin(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    wall_s = f->sample.stamp_s;
    grace_open(&grace, f->dir, &clocks);
    delete_keyring(f);
}

TestSuite(grace, .timeout = 60);

Test(grace, a_wall_clock_jump_does_not_shorten_the_grace_period)
{
    FIXTURE_SCOPED f;
    begin(&f);
    wall_s += 30 * DAY_S;
    cr_expect_eq(pass(&f, 7 * DAY_S - 1), 0);
    cr_expect_eq(pass(&f, 1), 1);
}

Test(grace, elapsed_grace_time_survives_a_restart_and_excludes_downtime)
{
    FIXTURE_SCOPED f;
    begin(&f);
    cr_expect_eq(pass(&f, 4 * DAY_S), 0);
    boot_ms = 0;
    wall_s += 30 * DAY_S;
    grace_open(&grace, f.dir, &clocks);
    cr_expect_eq(pass(&f, 3 * DAY_S - 1), 0);
    cr_expect_eq(pass(&f, 1), 1);
}

Test(grace, deleting_a_keyring_again_starts_a_new_grace_period)
{
    FIXTURE_SCOPED f;
    begin(&f);
    cr_expect_eq(pass(&f, 6 * DAY_S), 0);
    f.sample.stamp_s = wall_s;
    sample_keyring_return(&f.command, &f.sample, 1, "one");
    cr_assert_eq(fixture_apply(&f), ERR_OK);
    delete_keyring(&f);
    wall_s += 30 * DAY_S;
    cr_expect_eq(pass(&f, 6 * DAY_S), 0);
    cr_expect_eq(pass(&f, DAY_S), 1);
}

Test(grace, a_flipped_bit_does_not_shorten_the_grace_period)
{
    FIXTURE_SCOPED f;
    begin(&f);
    cr_expect_eq(pass(&f, DAY_S), 0);
    const int fd = open(grace.path, O_WRONLY | O_CLOEXEC);
    cr_assert(pwrite(fd, "\1", 1, ID_SIZE + 8 + 5) == 1 && close(fd) == 0);
    wall_s += 30 * DAY_S;
    grace_open(&grace, f.dir, &clocks);
    cr_expect_eq(pass(&f, 0), 0);
    cr_expect_eq(pass(&f, 7 * DAY_S - 1), 0);
    cr_expect_eq(pass(&f, 1), 1);
}

Test(grace, a_file_without_a_checksum_is_read)
{
    FIXTURE_SCOPED f;
    begin(&f);
    cr_expect_eq(pass(&f, 4 * DAY_S), 0);
    cr_assert_eq(truncate(grace.path, ID_SIZE + 16), 0);
    grace_open(&grace, f.dir, &clocks);
    cr_expect_eq(pass(&f, 3 * DAY_S), 1);
}
