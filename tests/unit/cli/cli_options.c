/* SPDX-License-Identifier: Apache-2.0 */
/* Tries every option with every command, to check that no option is silently ignored. */
#include <criterion/criterion.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "cli/main/line.h"
#include "cli/cli.h"
#include "client/base/limits.h"

TestSuite(options, .timeout = 120);

static char stderr_text[2048];

/* Parses the command's example with `more` appended. */
static enum err parse(const struct cli_command *v, const char *more)
{
    static char program[] = "ringkeep";
    char line[LIMIT_SHELL_LINE], *argv[LINE_WORDS + 2] = { program };
    struct line_words words;
    const char *why = NULL;
    (void)snprintf(line, sizeof line, "%s %s", v->example, more);
    cr_assert_eq(line_split(line, &words, &why), ERR_OK, "%s: %s", line, why);
    memcpy(argv + 1, words.word, words.count * sizeof argv[0]);
    stderr_text[0] = '\0';
    struct cli s = { .err = fmemopen(stderr_text, sizeof stderr_text, "w") };
    cr_assert_not_null(s.err);
    const enum err e = options_parse(&s, (int)words.count + 1, argv);
    (void)fclose(s.err);
    cr_assert(e != ERR_OK || s.command == v, "the example of %s is of another command", v->name);
    return e;
}

/* The next command that a user can type, or NULL. */
static const struct cli_command *next(size_t *n)
{
    for (const struct cli_command *v; (v = command_at((*n)++)) != NULL;) {
        size_t first = 0;
        while (strcmp(command_at(first)->name, v->name) != 0) {
            first++;
        }
        if (v->help[0] != '\0' && command_at(first) == v) {
            return v;
        }
    }
    return NULL;
}

Test(options, each_example_parses_without_a_warning)
{
    size_t n = 0;
    for (const struct cli_command *v; (v = next(&n)) != NULL;) {
        cr_expect_eq(parse(v, ""), ERR_OK, "%s: %s", v->example, stderr_text);
        cr_expect_str_empty(stderr_text, "%s", v->example);
    }
}

Test(options, commands_declare_only_options_that_exist)
{
    size_t n = 0;
    for (const struct cli_command *v; (v = next(&n)) != NULL;) {
        char list[512], *rest = NULL;
        (void)snprintf(list, sizeof list, "%s", v->options);
        for (char *name = strtok_r(list, " >|", &rest); name; name = strtok_r(NULL, " >|", &rest)) {
            size_t i = 0;
            while (option_at(i) != NULL && strcmp(option_at(i)->name, name) != 0) {
                i++;
            }
            cr_expect_not_null(option_at(i), "%s: --%s", v->name, name);
        }
    }
}

Test(options, an_inapplicable_option_fails_every_command)
{
    size_t n = 0;
    for (const struct cli_command *v; (v = next(&n)) != NULL;) {
        for (size_t i = 0; option_at(i) != NULL && !command_is(v, "seal"); i++) {
            const struct option_row *o = option_at(i);
            char more[80];
            /* cli_aliases.c tests --keyring where it can stand for the argument. */
            const bool stands_in = strcmp(o->name, "keyring") == 0 &&
                                   strstr(v->arguments, "<keyring>") != NULL &&
                                   strchr(v->arguments, '[') != NULL;
            if (o->common || option_is_own(v, o->name) || stands_in) {
                continue;
            }
            (void)snprintf(more, sizeof more, "--%s%s", o->name, o->valued ? " 1" : "");
            cr_assert_eq(parse(v, more), ERR_USAGE, "%s %s", v->name, more);
            cr_assert_not_null(strstr(stderr_text, o->name), "%s %s: %s", v->name, more,
                               stderr_text);
        }
    }
}

Test(options, credentials_connections_and_formats_are_accepted_everywhere)
{
    size_t n = 0;
    for (const struct cli_command *v; (v = next(&n)) != NULL;) {
        cr_expect_eq(parse(v, "--socket s --config c --pins p --json --verbose --role krco "
                              "--so-pin-file f --auditor-pin-fd 3"),
                     ERR_OK, "%s: %s", v->name, stderr_text);
        cr_expect_str_empty(stderr_text, "%s", v->name);
    }
}

Test(options, every_command_that_destroys_has_a_dry_run)
{
    static const char *const words[] = { "delete",   "destroy", "remove",       "revoke",
                                         "unassign", "zeroize", "factory-reset" };
    size_t n = 0;
    for (const struct cli_command *v; (v = next(&n)) != NULL;) {
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
            const char *at = strstr(v->name, words[i]);
            const bool is_verb = at != NULL && at[-1] == ' ' && strcmp(at, "deleted") != 0;
            cr_expect(!is_verb || v->effect == ANSWER_DESTROYS, "%s", v->name);
        }
    }
}

/* A command's name, description or options reveal a loss, whatever its row declares. */
Test(options, every_command_that_ends_something_or_cannot_be_undone_has_a_dry_run)
{
    regex_t loss;
    size_t n = 0;
    cr_assert_eq(regcomp(&loss,
                         "\\b(abort|cancel|deactivate|decommission|destroy|discard|end|erase|for-"
                         "cause|force|permanently|retire|trim|undone|unload)( |$)",
                         REG_EXTENDED | REG_ICASE | REG_NOSUB),
                 0);
    for (const struct cli_command *v; (v = next(&n)) != NULL;) {
        char words[1024];
        (void)snprintf(words, sizeof words, "%s %s %s", v->name, v->help, v->options);
        if (v->effect != ANSWER_READS && regexec(&loss, words, 0, NULL, 0) == 0) {
            cr_expect_eq(parse(v, "--dry-run"), ERR_OK, "%s", stderr_text);
        }
    }
    regfree(&loss);
}
