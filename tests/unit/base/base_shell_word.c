/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the quoting of words for a shell, into a file and into a buffer. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "base/shell_word.h"

TestSuite(shell_word, .timeout = 20);

static const struct {
    const char *text, *word;
} cases[] = {
    { "web-1.a_b/c", "web-1.a_b/c" },
    { "", "''" },
    { "two words", "'two words'" },
    { "it's $(touch x)", "'it'\\''s $(touch x)'" },
    { "''", "''\\'''\\'''" },
    { "~", "'~'" },
    { "a\\\"`*;\n\xc3\xa9", "'a\\\"`*;\n\xc3\xa9'" },
};
#define CASES (sizeof cases / sizeof cases[0])

static void expect_printed(void (*put)(FILE *, const char *), const char *text, const char *word)
{
    char *printed = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&printed, &size);
    cr_assert_not_null(out);
    put(out, text);
    cr_assert_eq(fclose(out), 0);
    cr_expect_str_eq(printed, word);
    free(printed);
}

Test(shell_word, a_word_is_quoted_only_if_it_needs_that)
{
    for (size_t i = 0; i < CASES; i++) {
        expect_printed(shell_word_put, cases[i].text, cases[i].word);
    }
}

Test(shell_word, quotes_can_be_demanded)
{
    char out[SHELL_WORD_SIZE(3)];
    expect_printed(shell_word_put_quoted, "web", "'web'");
    cr_expect(shell_word_format("web", SHELL_QUOTES_ALWAYS, out, sizeof out));
    cr_expect_str_eq(out, "'web'");
    cr_expect(shell_word_format("'''", SHELL_QUOTES_ALWAYS, out, sizeof out));
    cr_expect_eq(strlen(out), sizeof out - 1);
}

Test(shell_word, a_remote_word_is_quoted_for_two_shells)
{
    expect_printed(shell_word_put_remote, "host:7000", "host:7000");
    expect_printed(shell_word_put_remote, "", "\\'''\\'");
    expect_printed(shell_word_put_remote, "it's", "\\''it'\"'\\''\"'s'\\'");
}

Test(shell_word, a_buffer_gets_the_entire_word_or_nothing)
{
    char out[64];
    for (size_t i = 0; i < CASES; i++) {
        for (size_t capacity = 0; capacity < sizeof out; capacity++) {
            const bool fits = capacity > strlen(cases[i].word);
            memset(out, '#', sizeof out);
            cr_expect_eq(shell_word_format(cases[i].text, SHELL_QUOTES_IF_NEEDED, out, capacity),
                         fits);
            cr_expect_eq(out[capacity], '#');
            cr_expect(capacity == 0 || strcmp(out, fits ? cases[i].word : "") == 0);
        }
    }
}

Test(shell_word, a_placeholder_replaces_what_cannot_be_pasted)
{
    char apostrophes[SHELL_WORD_MAX / 4 + 2] = "";
    memset(apostrophes, '\'', sizeof apostrophes - 1);
    cr_expect_str_eq(SHELL_WORD("web", "NAME"), "web");
    cr_expect_str_eq(SHELL_WORD_QUOTED("web", "NAME"), "'web'");
    cr_expect_str_eq(SHELL_WORD("it's; id", "NAME"), "'it'\\''s; id'");
    cr_expect_str_eq(SHELL_WORD("--force", "NAME"), "NAME");
    cr_expect_str_eq(SHELL_WORD("a\025id\n", "NAME"), "NAME");
    cr_expect_str_eq(SHELL_WORD(apostrophes, "NAME"), "NAME");
    cr_expect_eq(strlen(SHELL_WORD(apostrophes + 1, "NAME")), SHELL_WORD_MAX - 1);
    cr_expect(shell_word_is_plain("web-1") && !shell_word_is_plain("-web") &&
              !shell_word_is_plain("a b") && !shell_word_is_plain(""));
}
