/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the normalization of text files with various encodings and line endings. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/config.h"
#include "base/crypt/base64.h"
#include "base/limits.h"
#include "base/text.h"

TestSuite(text, .timeout = 20);

struct saved {
    const char *bytes;
    size_t size;
    const char *text; /* expected result, or NULL if the input is refused */
};
#define SAVED(bytes, text)                                                                         \
    {                                                                                              \
        bytes, sizeof(bytes) - 1, text                                                             \
    }

Test(text, encodings_and_line_endings_are_normalized_or_refused)
{
    static const struct saved files[] = {
        SAVED("", ""),
        SAVED("a", "a"),
        SAVED("a\nb", "a\nb"),
        SAVED("a\r\nb\r\n", "a\nb\n"),
        SAVED("a\r\r\nb", "a\nb"),
        SAVED("a\rb\r", "a\nb\n"),
        SAVED("a\rb\n", "a\rb\n"),
        SAVED("\xef\xbb\xbf"
              "a\r\n",
              "a\n"),
        SAVED("\xff\xfe"
              "a\0\r\0\n\0\xe9\0",
              "a\n\xc3\xa9"),
        SAVED("\xfe\xff"
              "\0a\0\r\0\n\x20\xac",
              "a\n\xe2\x82\xac"),
        SAVED("\xff\xfe"
              "\x3d\xd8\x11\xdd",
              "\xf0\x9f\x94\x91"),
        SAVED("a\0b\0\n\0", NULL),
        SAVED("\0a\0b\0\n", NULL),
        SAVED("\r\0\n\0", NULL),
        SAVED("\xff\xfe", ""),
        SAVED("\xfe\xff\xdb\xff\xdf\xff", "\xf4\x8f\xbf\xbf"),
        SAVED("\xfe\xff\xd8\x3d", NULL),
        SAVED("M\xfcller", "M\xfcller"),
        SAVED("\xff\xfe"
              "a\0\r",
              NULL),
        SAVED("\xff\xfe"
              "\x11\xdd",
              NULL),
        SAVED("\xff\xfe"
              "\x3d\xd8"
              "a\0",
              NULL),
        SAVED("\xff\xfe\0\0"
              "a\0\0\0",
              NULL),
        SAVED("\0\0\xfe\xff"
              "\0\0\0a",
              NULL),
    };
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        BUF_SCOPED file = { 0 };
        const char *why = NULL;
        cr_assert_eq(buf_append(&file, bytes_of(files[i].bytes, files[i].size), 100), ERR_OK);
        const enum err e = text_clean(&file, 100, &why);
        if (files[i].text == NULL) {
            cr_expect_eq(e, ERR_DATA_INVALID, "row %zu", i);
            cr_expect_not_null(strstr(why, "save it as UTF-8"), "row %zu", i);
            continue;
        }
        cr_assert_eq(e, ERR_OK, "row %zu", i);
        cr_expect_eq(file.size, strlen(files[i].text), "row %zu: %zu bytes", i, file.size);
        cr_expect_str_eq((char *)file.data, files[i].text, "row %zu", i);
    }
}

Test(text, conversion_to_utf8_respects_the_size_limit)
{
    BUF_SCOPED file = { 0 };
    const char *why = NULL;
    cr_assert_eq(buf_append(&file, bytes_of("\xff\xfe\xac\x20\xac\x20", 6), 6), ERR_OK);
    cr_expect_eq(text_clean(&file, 5, &why), ERR_TOO_LARGE);
    cr_expect_eq(text_clean(&file, 6, &why), ERR_OK);
}

Test(text, only_the_shortest_form_of_a_character_is_utf8)
{
    static const struct {
        const char *text;
        size_t size;
        uint32_t code;
    } rows[] = {
        { "\x7f", 1, 0x7f },
        { "\xc2\x80", 2, 0x80 },
        { "\xe0\xa0\x80", 3, 0x800 },
        { "\xed\x9f\xbf", 3, 0xd7ff },
        { "\xef\xbf\xbf", 3, 0xffff },
        { "\xf0\x90\x80\x80", 4, 0x10000 },
        { "\xf4\x8f\xbf\xbf", 4, 0x10ffff },
        { "\x80", 0, 0 },
        { "\xc1\xbf", 0, 0 },
        { "\xe0\x9f\xbf", 0, 0 },
        { "\xed\xa0\x80", 0, 0 },
        { "\xe2\x82", 0, 0 },
        { "\xf0\x8f\xbf\xbf", 0, 0 },
        { "\xf4\x90\x80\x80", 0, 0 },
        { "\xf8\x88\x80\x80\x80", 0, 0 },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        uint32_t code = 0;
        cr_expect_eq(text_character(bytes_of_text(rows[i].text), 0, &code), rows[i].size, "row %zu",
                     i);
        cr_expect(rows[i].size == 0 || code == rows[i].code, "row %zu", i);
    }
}

Test(text, base64_has_two_alphabets)
{
    static const char *const rows[][3] = { { "f", "Zg==", "Zg" },
                                           { "fo", "Zm8=", "Zm8" },
                                           { "foobar", "Zm9vYmFy", "Zm9vYmFy" },
                                           { "\xfb\xff\xfe\xff", "+//+/w==", "-__-_w" } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        BUF_SCOPED standard = { 0 };
        BUF_SCOPED url = { 0 };
        char text[16];
        const struct bytes raw = bytes_of_text(rows[i][0]);
        cr_expect_str_eq(base64_from(raw, text), rows[i][1]);
        cr_expect_str_eq(base64url_from(raw, text), rows[i][2]);
        cr_assert_eq(base64_to(rows[i][1], strlen(rows[i][1]), &standard, 6), ERR_OK);
        cr_assert_eq(base64url_to(rows[i][2], strlen(rows[i][2]), &url, 6), ERR_OK);
        cr_expect(bytes_equal(buf_bytes(&standard), raw) && bytes_equal(buf_bytes(&url), raw));
    }
}

Test(text, base64_refuses_blanks_inner_padding_and_the_other_alphabet)
{
    static const char *const rows[][2] = { { "", "" },
                                           { "Zg", "Zg==" },
                                           { "Z===", "Zm9vY" },
                                           { "Zg==Zg==", "Z=9v" },
                                           { "    Zm9v", "    Zm9v" },
                                           { "Zm9v\r\n\r\n", "Zm9v\r\n" },
                                           { "Zm9v----", "Zm9v++++" },
                                           { "Zm_v", "Zm/v" },
                                           { "Zm\xc3\xa9", "Zm 9" } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        BUF_SCOPED out = { 0 };
        cr_expect_eq(base64_to(rows[i][0], strlen(rows[i][0]), &out, 100), ERR_MALFORMED, "row %zu",
                     i);
        cr_expect_eq(base64url_to(rows[i][1], strlen(rows[i][1]), &out, 100), ERR_MALFORMED,
                     "row %zu", i);
        cr_expect_eq(out.size, 0);
    }
}

static char path[] = "/tmp/base_text.XXXXXX";

/* Parses `bytes` as a configuration file. Returns the member's address, or the error message. */
static const char *read_member(const char *bytes, size_t size)
{
    static char member[LIMIT_ADDRESS], error[256];
    const struct config_key key = { "cluster",      "member", CONFIG_TEXT, member,
                                    sizeof(member), 0,        0,           NULL };
    FILE *file = fopen(path, "we");
    cr_assert_not_null(file);
    cr_assert_eq(fwrite(bytes, 1, size, file), size);
    cr_assert_eq(fclose(file), 0);
    return config_read(path, &key, 1, error, sizeof(error)) == ERR_OK ? member : error;
}

static void expect_member(const char *bytes, size_t size)
{
    cr_expect_str_eq(read_member(bytes, size), "10.0.0.1:1792", "%s", bytes);
}

Test(text, a_configuration_saved_on_windows_is_accepted)
{
    static const char plain[] = "[cluster]\r\nmember = 10.0.0.1:1792 # m1\r\n";
    char wide[2 * sizeof(plain)] = "\xff\xfe";
    const int fd = mkstemp(path);
    cr_assert_geq(fd, 0);
    (void)close(fd);
    expect_member(plain, sizeof(plain) - 1);
    for (size_t i = 0; i < sizeof(plain) - 1; i++) {
        wide[2 + 2 * i] = plain[i];
    }
    expect_member(wide, sizeof(wide));
    static const char *const typed[] = {
        "\xef\xbb\xbf[cluster]\nmember=10.0.0.1:1792",
        "[Cluster]\nMember = 10.0.0.1:1792",
        "[ CLUSTER ]\n\tmember\t=\t10.0.0.1:1792\t",
        "[cluster]\nmember = \"10.0.0.1:1792\" # \"m1\"",
        "[cluster]\nmember\302\240=\302\24010.0.0.1:1792\302\240\n",
    };
    for (size_t i = 0; i < sizeof(typed) / sizeof(typed[0]); i++) {
        expect_member(typed[i], strlen(typed[i]));
    }
    static const char quoted[] = "[cluster]\nmember = \"a # b\" # c";
    cr_expect_str_eq(read_member(quoted, sizeof(quoted) - 1), "a # b");
    cr_expect_not_null(strstr(read_member("\xff\xfe\0\0[\0\0\0", 8), "save it as UTF-8"));
    (void)unlink(path);
}
