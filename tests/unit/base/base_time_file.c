/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that no damage to a time file yields a later time. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "base/time_file.h"

static char path[] = "/tmp/ringkeep-time.XXXXXX";

static void begin(void)
{
    cr_assert_eq(close(mkstemp(path)), 0);
}

static void end(void)
{
    (void)unlink(path);
}

TestSuite(base_time_file, .init = begin, .fini = end, .timeout = 30);

/* Returns 0 for a file that is refused. */
static uint64_t time_of(const char *text, size_t size)
{
    uint64_t time_s = 0;
    cr_assert_eq(file_save(path, bytes_of(text, size), 0600, FILE_NO_SYNC), ERR_OK);
    if (time_file_read(path, &time_s) != ERR_OK) {
        return 0;
    }
    return time_s;
}

Test(base_time_file, a_saved_time_is_read_back)
{
    uint64_t time_s = 0;
    cr_assert_eq(time_file_save(path, UINT32_MAX), ERR_OK);
    cr_assert_eq(time_file_read(path, &time_s), ERR_OK);
    cr_expect_eq(time_s, UINT32_MAX);
}

Test(base_time_file, every_flipped_bit_is_refused)
{
    char text[] = "1600000000\n1600000000\n";
    cr_expect_eq(time_of(text, sizeof text - 1), 1600000000);
    for (size_t bit = 0; bit < 8 * (sizeof text - 1); bit++) {
        ((uint8_t *)text)[bit / 8] ^= (uint8_t)(1u << bit % 8);
        cr_expect_eq(time_of(text, sizeof text - 1), 0, "bit %zu", bit);
        ((uint8_t *)text)[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

Test(base_time_file, a_single_line_is_no_later_than_its_write)
{
    cr_expect_eq(time_of("1600000000\n", 11), 1600000000);
    const uint64_t flipped = time_of("9600000000\n", 11);
    cr_expect_leq(flipped, (uint64_t)time(NULL) + 1);
}
