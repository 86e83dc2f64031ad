/* SPDX-License-Identifier: Apache-2.0 */
/* Tests reading passwords from files with the encodings and line endings that editors produce. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/internal.h"

TestSuite(cli_passwords, .timeout = 60);

struct given {
    const char *text;
    size_t size;
};
#define GIVEN(text)                                                                                \
    {                                                                                              \
        text, sizeof(text) - 1                                                                     \
    }

static enum err get(const struct given *g,
                    const char *purpose,
                    bool is_new,
                    struct cli_password *out,
                    char *stderr_text)
{
    struct cli s = { .out = tmpfile(), .err = tmpfile() };
    FILE *file = tmpfile(); /* read from its current offset, hence the rewind */
    cr_assert_eq(fwrite(g->text, 1, g->size, file), g->size);
    cr_assert_eq(fflush(file), 0);
    rewind(file);
    s.options.source[0] = (struct cli_source){ .fd = fileno(file) };
    (void)snprintf(s.options.source[0].purpose, sizeof s.options.source[0].purpose, "%s", purpose);
    s.options.source_count = 1;
    const enum err e = password_get(&s, purpose, "keyring password", is_new, out);
    rewind(s.err);
    stderr_text[fread(stderr_text, 1, 255, s.err)] = '\0';
    (void)fclose(s.out);
    (void)fclose(s.err);
    (void)fclose(file);
    return e;
}

Test(cli_passwords, a_new_password_is_normalized_from_bom_crlf_and_utf16)
{
    static const struct given files[] = {
        GIVEN("secret words"),
        GIVEN("secret words\r\n"),
        GIVEN("\xef\xbb\xbfsecret words\r\n"),
        GIVEN("\xff\xfes\0e\0c\0r\0e\0t\0 \0w\0o\0r\0d\0s\0\r\0\n\0"),
    };
    struct cli_password p;
    char stderr_text[256];
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        cr_assert_eq(get(&files[i], "new", true, &p, stderr_text), ERR_OK, "%zu: %s", i,
                     stderr_text);
        cr_expect_eq(p.size, 12, "%zu", i);
        cr_expect_arr_eq(p.data, "secret words", 12);
        cr_assert_eq(get(&files[i], "domain", false, &p, stderr_text), ERR_OK, "%zu: %s", i,
                     stderr_text);
        cr_expect_eq(p.size, 12, "%zu: the same key at each member", i);
    }
}

Test(cli_passwords, an_existing_password_keeps_its_trailing_carriage_return)
{
    static const struct given file = GIVEN("secret words\r\n");
    struct cli_password p;
    char stderr_text[256];
    cr_assert_eq(get(&file, "", false, &p, stderr_text), ERR_OK);
    cr_expect_eq(p.size, 13);
    cr_expect_eq(p.data[12], '\r');
}

Test(cli_passwords, control_characters_and_unmarked_utf16_are_refused_with_a_reason)
{
    static const struct given tab = GIVEN("secret\twords\n"),
                              bare = GIVEN("s\0e\0c\0r\0e\0t\0w\0o\0");
    struct cli_password p;
    char stderr_text[256];
    cr_expect_eq(get(&tab, "new", true, &p, stderr_text), ERR_REFUSED);
    cr_expect_not_null(strstr(stderr_text, "control character"));
    cr_expect_eq(get(&bare, "", false, &p, stderr_text), ERR_USAGE);
    cr_expect_not_null(strstr(stderr_text, "UTF-16"));
}
