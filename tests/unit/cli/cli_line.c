/* SPDX-License-Identifier: Apache-2.0 */
/* Tests shell input lines: splitting into arguments, abbreviations and completion. */
#include <criterion/criterion.h>
#include <string.h>

#include "cli/main/line.h"
#include "client/base/limits.h"

static struct line_words w;

static enum err split(const char *line)
{
    const char *why = NULL;
    const enum err e = line_split(line, &w, &why);
    cr_expect((e == ERR_OK) == (why == NULL));
    return e;
}

static bool all(const void *arg, const char *command)
{
    (void)arg;
    (void)command;
    return true;
}

static bool read_only(const void *arg, const char *command)
{
    static const char *const may[] = { "member list", "keyring list", "keyring roles", "status" };
    (void)arg;
    for (size_t i = 0; i < sizeof(may) / sizeof(may[0]); i++) {
        if (strcmp(may[i], command) == 0) {
            return true;
        }
    }
    return false;
}

Test(cli_line, arguments_are_split_at_blanks_except_inside_quotes)
{
    cr_assert_eq(split("  keyring\tcreate 'my own' \"a \\\" b\" c\\ d 'it''s' '$(id) `id` *' "),
                 ERR_OK);
    cr_assert_eq(w.count, 7);
    cr_expect_str_eq(w.word[1], "create");
    cr_expect_str_eq(w.word[2], "my own");
    cr_expect_str_eq(w.word[3], "a \" b");
    cr_expect_str_eq(w.word[4], "c d");
    cr_expect_str_eq(w.word[5], "its");
    cr_expect_str_eq(w.word[6], "$(id) `id` *", "nothing is expanded");
    cr_expect_null(w.word[7]);
    cr_assert_eq(split("''"), ERR_OK);
    cr_expect(w.count == 1 && w.word[0][0] == '\0');
    cr_assert_eq(split(""), ERR_OK);
    cr_expect_eq(w.count, 0);
}

Test(cli_line, unclosed_quotes_control_characters_and_oversized_lines_are_refused)
{
    static char line[2 * LIMIT_SHELL_LINE];
    cr_expect_eq(split("a 'b"), ERR_USAGE);
    cr_expect_eq(split("a \x1b[2J"), ERR_USAGE);
    memset(line, 'x', sizeof(line) - 1);
    cr_expect_eq(split(line), ERR_USAGE);
    for (size_t i = 0; i < 2 * (LINE_WORDS + 1); i += 2) {
        memcpy(line + i, "a ", 3);
    }
    cr_expect_eq(split(line), ERR_USAGE);
}

Test(cli_line, a_unique_prefix_expands_to_a_permitted_command)
{
    char text[256] = "";
    cr_assert_eq(split("MEM li x"), ERR_OK);
    cr_assert_eq(line_expand(&w, read_only, NULL, text, sizeof(text)), ERR_OK, "%s", text);
    cr_expect_str_eq(w.word[0], "member");
    cr_expect_str_eq(w.word[1], "list");
    cr_expect_str_eq(w.word[2], "x");
    cr_assert_eq(split("keyr create"), ERR_OK);
    cr_expect_eq(line_expand(&w, read_only, NULL, text, sizeof(text)), ERR_NOTFOUND,
                 "this one may not");
    cr_assert_eq(split("s"), ERR_OK);
    cr_expect_eq(line_expand(&w, read_only, NULL, text, sizeof(text)), ERR_OK);
    cr_expect_str_eq(w.word[0], "status");
    text[0] = '\0';
    cr_assert_eq(split("key li"), ERR_OK);
    cr_assert_eq(line_expand(&w, all, NULL, text, sizeof(text)), ERR_OK,
                 "a whole word counts first: %s", text);
    cr_expect_str_eq(w.word[0], "key");
    cr_assert_eq(split("cl li"), ERR_OK);
    cr_expect_eq(line_expand(&w, all, NULL, text, sizeof(text)), ERR_USAGE);
    cr_expect_str_eq(text, "'cl' is ambiguous: cluster, client");
}

static size_t complete(const char *line, bool new_word, char found[LINE_WORDS][LIMIT_NAME])
{
    cr_assert_eq(split(line), ERR_OK);
    return line_complete(&w, new_word, read_only, NULL, found, LINE_WORDS);
}

Test(cli_line, completion_offers_only_permitted_commands)
{
    char found[LINE_WORDS][LIMIT_NAME];
    cr_expect_eq(complete("", true, found), 3);
    cr_expect_eq(complete("key", false, found), 1);
    cr_expect_str_eq(found[0], "keyring");
    cr_expect_eq(complete("keyr", true, found), 2, "its second words");
    cr_expect_eq(complete("keyring r", false, found), 1);
    cr_expect_str_eq(found[0], "roles");
    cr_expect_eq(complete("keyring roles a", false, found), 0);
    cr_expect_eq(complete("x", true, found), 0);
}
