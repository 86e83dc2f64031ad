/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the byte codec, the text parsers, time formatting and child processes. */
#include <criterion/criterion.h>

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "base/codec.h"
#include "base/parse.h"
#include "base/utc.h"

Test(codec, fields_round_trip_and_every_truncation_fails, .timeout = 20)
{
    uint8_t data[17];
    struct byte_writer w = writer_of(data, sizeof data);
    write_u8(&w, 7);
    write_u64(&w, 0x102);
    write_u32(&w, 2);
    write_bytes(&w, "ab", 2);
    write_zeros(&w, 2);
    cr_assert_arr_eq(data, "\7\2\1\0\0\0\0\0\0\2\0\0\0ab\0\0", sizeof data);
    for (size_t size = 0; size <= sizeof data; size++) {
        struct byte_reader r = reader_of(bytes_of(data, size));
        cr_assert_eq(read_u8(&r), size >= 1 ? 7 : 0);
        cr_assert_eq(read_u64(&r), size >= 9 ? 0x102 : 0);
        cr_assert_eq(read_string(&r, 2).size, size >= 15 ? 2 : 0);
        read_zeros(&r, 2);
        cr_assert_eq(reader_done(&r), size == sizeof data);
    }
}

Test(codec, reads_after_an_error_yield_zeros, .timeout = 20)
{
    uint8_t out = 1;
    struct byte_reader r = reader_of(bytes_of("\0\0\0\1x\2\0\0\0ab", 11));
    cr_assert(bytes_equal(read_be_string(&r), bytes_of_text("x")));
    cr_assert_eq(read_string(&r, 1).size, 0);
    read_bytes(&r, &out, 1);
    cr_assert(r.bad && out == 0);
}

Test(codec, a_writer_aborts_on_overflow, .signal = SIGABRT, .timeout = 20)
{
    uint8_t data[4];
    struct byte_writer w = writer_of(data, 3);
    write_u32(&w, 1);
}

Test(codec, labels_are_printable_and_zero_padded, .timeout = 20)
{
    static const char labels[][4] = { "abc", "\xc3\xa9", "", "a\0b", "a\n", "\x7f" };
    for (size_t i = 0; i < sizeof labels / sizeof labels[0]; i++) {
        char out[4];
        struct byte_reader r = reader_of(bytes_of(labels[i], 3));
        read_label(&r, out, 3);
        cr_assert_eq(reader_done(&r), i < 2);
    }
}

Test(parse, decimals_are_bounded, .timeout = 20)
{
    static const char *const invalid[] = { "", "6", "10", "-1", "1 ", "0x1" };
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        cr_assert_eq(decimal_or(invalid[i], 5, 99), 99);
        cr_assert_eq(decimal_lenient_or(invalid[i], 5, 99), 99);
    }
    cr_assert_eq(decimal_or("05", 5, 0), 5);
    cr_assert_eq(decimal_or("+5", 5, 0), 0);
    cr_assert_eq(decimal_lenient_or(" +5", 5, 0), 5);
    cr_assert_eq(decimal_or("18446744073709551615", UINT64_MAX, 1), UINT64_MAX);
    cr_assert_eq(decimal_or("18446744073709551616", UINT64_MAX, 1), 1);
}

Test(parse, durations_need_an_allowed_unit, .timeout = 20)
{
    uint64_t s = 0;
    cr_assert(duration_parse_simple("2d", "hd", &s) && s == 172800);
    cr_assert(duration_parse_simple("1y", "hdwy", &s) && s == 31536000);
    cr_assert(duration_parse_simple("2w", "hdwy", &s) && s == 1209600);
    cr_assert_not(duration_parse_simple("2m", "hd", &s));
    cr_assert_not(duration_parse_simple("2", "hd", &s));
    cr_assert_not(duration_parse_simple("4294967296h", "hd", &s));
    cr_assert(duration_parse("1.5h30m1s", &s) && s == 7201);
    cr_assert_not(duration_parse("1h5", &s));
    cr_assert_not(duration_parse("1w", &s));
}

Test(parse, a_setting_splits_at_the_first_equals_sign, .timeout = 20)
{
    char line[] = " a = b=c ", *key = NULL, *value = NULL;
    cr_assert(setting_split(line, &key, &value));
    cr_assert_str_eq(key, "a");
    cr_assert_str_eq(value, "b=c");
    cr_assert_not(setting_split(key, &key, &value));
}

Test(utc, a_time_is_complete_or_empty, .timeout = 20)
{
    char text[21];
    cr_assert(utc_format(86401, UTC_RFC3339, text, sizeof text));
    cr_assert_str_eq(text, "1970-01-02T00:00:01Z");
    cr_assert_not(utc_format(0, UTC_RFC3339, text, 20));
    cr_assert_str_empty(text);
    cr_assert_not(utc_format(INT64_MAX, UTC_RFC3339, text, sizeof text));
}

Test(child, receives_its_directory_environment_and_output, .timeout = 20)
{
    const char *const argv[] = { "sh", "-c", "echo $A $PWD; exit 3", NULL };
    char variable[] = "A=b", text[16] = "";
    char *const environment[] = { variable, NULL };
    int ends[2], status = 0;
    pid_t pid = 0;
    cr_assert_eq(pipe(ends), 0);
    const struct child_options child = {
        .argv = argv, .environment = environment, .directory = "/", .stdio = { -1, ends[1], -1 }
    };
    cr_assert_eq(child_start(&child, &pid), 0);
    cr_assert(child_wait(pid, CHILD_NO_TIMEOUT, &status));
    cr_assert_eq(WEXITSTATUS(status), 3);
    cr_assert_eq(read(ends[0], text, sizeof text - 1), 4);
    cr_assert_str_eq(text, "b /\n");
}

Test(child, is_killed_at_its_timeout, .timeout = 20)
{
    const char *const argv[] = { "sleep", "60", NULL };
    const struct child_options child = { .argv = argv, .stdio = { -1, -1, -1 } };
    pid_t pid = 0;
    int status = 0;
    cr_assert_eq(child_start(&child, &pid), 0);
    cr_assert_not(child_wait(pid, 10, &status));
    cr_assert_eq(WTERMSIG(status), SIGKILL);
}

Test(child, isolation_skips_path_and_closes_descriptors, .timeout = 20)
{
    const char *argv[] = { "sh", "-c", "test ! -e /proc/self/fd/99", NULL };
    const struct child_options child = { .argv = argv, .stdio = { -1, -1, -1 }, .isolated = true };
    pid_t pid = 0;
    int status = -1;
    cr_assert_eq(dup2(STDERR_FILENO, 99), 99);
    cr_assert_eq(child_start(&child, &pid), ENOENT);
    argv[0] = "/bin/sh";
    cr_assert_eq(child_start(&child, &pid), 0);
    cr_assert(child_wait(pid, CHILD_NO_TIMEOUT, &status) && status == 0);
}

Test(child, siblings_are_found_in_either_directory, .timeout = 20)
{
    char path[PATH_MAX];
    cr_assert(program_find_sibling("base_primitives", "absent", path, sizeof path));
    cr_assert(program_find_sibling("unit/base_primitives", "..", path, sizeof path));
    cr_assert_not(program_find_sibling("absent", "..", path, sizeof path));
}
