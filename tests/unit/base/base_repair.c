/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the history of repairs: it outlives the process, is bounded, and notices its own damage. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/repair.h"

static char directory[] = "/tmp/ringkeep-repair-XXXXXX", path[64];
static struct repair_history history;

static void begin(void)
{
    cr_assert_not_null(mkdtemp(directory));
    (void)snprintf(path, sizeof path, "%s/REPAIRS", directory);
    repair_open(directory, clock_system());
}

static void end(void)
{
    (void)unlink(path);
    (void)rmdir(directory);
}

TestSuite(repair, .init = begin, .fini = end, .timeout = 20);

Test(repair, a_sound_member_has_no_history)
{
    repair_get(&history);
    cr_expect_eq(history.total, 0u);
    cr_expect_eq(repair_last_s(), 0u);
    cr_expect_eq(repair_read(directory, &history), ERR_NOTFOUND);
}

Test(repair, outlives_the_process)
{
    repair_note(REPAIR_LOG, "segment %d is short", 3);
    repair_note(REPAIR_STORE, "a page is zeroed");
    repair_audited(1);
    cr_assert_eq(repair_read(directory, &history), ERR_OK);
    cr_expect_eq(history.total, 2u);
    cr_expect_eq(history.audited, 1u);
    cr_expect_eq(history.of_kind[REPAIR_LOG], 1u);
    cr_expect_str_eq(history.latest[0].cause, "segment 3 is short");
    cr_expect_eq(history.latest[1].kind, REPAIR_STORE);
    cr_expect_gt(history.latest[1].time_s, 0u);
    cr_expect_eq(history.latest[1].time_s, repair_last_s());
}

Test(repair, keeps_the_latest_and_counts_all)
{
    for (unsigned i = 0; i < REPAIR_KEPT + 2; i++) {
        repair_note(REPAIR_VOTE, "%0*u", (int)(2 * REPAIR_CAUSE), i);
    }
    cr_assert_eq(repair_read(directory, &history), ERR_OK);
    cr_expect_eq(history.count, REPAIR_KEPT);
    cr_expect_eq(history.of_kind[REPAIR_VOTE], REPAIR_KEPT + 2);
    cr_expect_eq(history.latest[0].number, 3u);
    cr_expect_eq(strlen(history.latest[0].cause), REPAIR_CAUSE - 1);
}

Test(repair, notices_every_flipped_bit_and_every_truncation)
{
    uint8_t file[REPAIR_FILE_MAX];
    repair_note(REPAIR_STORE, "a page is zeroed");
    repair_get(&history);
    const size_t size = repair_encode(&history, file);
    for (size_t bit = 0; bit < 8 * size; bit++) {
        file[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_assert_eq(repair_decode(bytes_of(file, size), &history), ERR_CORRUPT, "bit %zu", bit);
        file[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_assert_eq(repair_decode(bytes_of(file, bit / 8), &history), ERR_CORRUPT);
    }
}

Test(repair, a_damaged_history_is_a_repair)
{
    cr_assert_eq(file_replace(path, bytes_of_text("not a history"), 0600), ERR_OK);
    repair_open(directory, clock_system());
    cr_assert_eq(repair_read(directory, &history), ERR_OK);
    cr_expect_eq(history.total, 1u);
    cr_expect_eq(history.latest[0].kind, REPAIR_HISTORY);
}

Test(repair, a_history_in_the_draft_format_raises_no_alarm)
{
    cr_assert_eq(file_replace(path, bytes_of_text("RKRH with another checksum"), 0600), ERR_OK);
    repair_open(directory, clock_system());
    cr_expect_eq(repair_last_s(), 0u);
    repair_note(REPAIR_STORE, "a page is zeroed");
    cr_assert_eq(repair_read(directory, &history), ERR_OK);
    cr_expect_eq(history.total, 1u);
}
