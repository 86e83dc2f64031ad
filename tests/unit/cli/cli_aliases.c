/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the other names of commands, arguments and policies: those of aliases.def, of the wire and
 * of JSON. */
#include "cli/policy/text.h"
#include "cli/main/help.h"
#include "tests/unit/cli/cli_member.h"

TestSuite(aliases, .timeout = 60);

static void echo_command(const Ringkeep__AdminRequest *request, struct reply *r)
{
    (void)snprintf(r->text[0], sizeof r->text[0], "%s", request->command);
    add_field(r, "state", r->text[0], 0);
}

Test(aliases, a_member_receives_the_wire_name)
{
    open_member(echo_command);
    cr_expect_eq(run("cluster unseal-from-peer"), 0, "%s", captured_err);
    cr_expect_not_null(strstr(out_text, "cluster inherit"), "%s", out_text);
    cr_expect_eq(run("cluster unseal-from-peer --json"), 0, "%s", captured_err);
    cr_expect_not_null(strstr(out_text, "\"state\": \"cluster inherit\""), "%s", out_text);
    cr_expect_eq(run("seal cluster unseal-from-peer"), 0, "%s", captured_err);
    cr_expect_eq(member.asked, 2, "seal sends nothing");
    cr_expect_str_eq(answer_wire_name("cluster unseal"), "cluster authorize");
    close_member();
}

static bool all(const void *arg, const char *command)
{
    (void)arg;
    (void)command;
    return true;
}

Test(aliases, a_wire_name_is_no_command)
{
    static const char *const names[][2] = { { "po lend", "po delegate" },
                                            { "co lend", "co delegate" },
                                            { "cluster authorize", "cluster unseal" },
                                            { "cluster inherit", "cluster unseal-from-peer" } };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        cr_expect_str_eq(answer_wire_name(names[i][1]), names[i][0]);
        cr_expect_not_null(command_named(names[i][1]));
        cr_expect_eq(run(names[i][0]), 2);
        cr_expect(strstr(captured_err, "has no subcommand") != NULL ||
                      strstr(captured_err, "unknown command") != NULL,
                  "%s", captured_err);
    }
}

Test(aliases, every_alias_works_in_the_shell_and_in_help)
{
    size_t n = 0;
    for (const struct command_alias *a; (a = command_alias_at(n++)) != NULL;) {
        struct line_words w;
        const char *why = NULL;
        char line[256] = "";
        size_t used = 0, at = 0;
        cr_assert_eq(line_split(a->typed, &w, &why), ERR_OK);
        cr_assert_eq(line_expand(&w, all, NULL, line, sizeof line), ERR_OK, "%s", line);
        const struct cli_command *v = command_find((const char *const *)w.word, w.count, &used);
        cr_assert_not_null(v, "%s", a->typed);
        cr_expect_str_eq(v->name, a->name);
        cr_expect_null(help_next_command(a->typed, &at), "%s is a command", a->typed);
        (void)snprintf(line, sizeof line, "help %s", a->typed);
        cr_expect_eq(run(line), 0);
        (void)snprintf(line, sizeof line, "Usage: ringkeep %s ", a->name);
        cr_expect_not_null(strstr(out_text, line), "%s", out_text);
    }
}

/* Parses a line, and writes the command and the arguments that its handler would see. */
static void resolve(const char *line, char out[256])
{
    struct cli s = { .out = stdout, .err = stderr };
    struct line_words w;
    const char *why = NULL;
    (void)snprintf(out, 256, "ringkeep %.200s", line);
    cr_assert_eq(line_split(out, &w, &why), ERR_OK);
    cr_assert_eq(options_parse(&s, (int)w.count, w.word), ERR_OK, "%s", line);
    FILE *words = fmemopen(out, 256, "w");
    (void)fputs(s.command->name, words);
    for (size_t i = 0; i < s.argument_count; i++) {
        (void)fprintf(words, " %s", s.argument[i]);
    }
    (void)fclose(words);
}

Test(aliases, an_option_gives_the_argument_that_it_stands_for)
{
    static const char *const forms[][2] = {
        { "approval rule key 1 a --key k --keyring web", "approval rule key 1 a web k" },
        { "approval remove-rule key web --key k", "approval remove-rule key web k" },
        { "co password --end-sessions", "co password end" },
        { "domain create --out f", "domain create f" },
        { "keyring undelete --keyring web --label w", "keyring undelete web w" },
        { "ped holders krco --keyring web", "ped holders krco web" },
        { "decrypt web --keyring web", "decrypt web" },
    };
    for (size_t i = 0; i < 2 * (sizeof forms / sizeof forms[0]); i++) {
        char got[256];
        resolve(forms[i / 2][i % 2], got);
        cr_expect_str_eq(got, forms[i / 2][1]);
    }
}

Test(aliases, every_required_keyring_may_be_an_option_and_every_optional_one_is)
{
    size_t n = 0;
    for (const struct cli_command *v; (v = help_next_command(NULL, &n)) != NULL;) {
        struct command_argument argument[CLI_ARGUMENTS];
        char line[2][256], got[256];
        size_t count = 0;
        cr_expect_null(strstr(help_arguments(v), "[keyring]"), "%s", v->name);
        cr_assert_eq(command_arguments(v, argument, &count), ERR_OK);
        for (size_t form = 0; form < 2; form++) {
            FILE *words = fmemopen(line[form], sizeof line[form], "w");
            (void)fputs(v->name, words);
            for (size_t i = 0; i < count; i++) {
                const bool moves =
                    form == 1 && !argument[i].optional && strcmp(argument[i].name, "keyring") == 0;
                (void)fprintf(words, " %sa%zu", moves ? "--keyring " : "", i);
            }
            (void)fclose(words);
        }
        resolve(line[1], got);
        cr_expect_str_eq(got, line[0]);
    }
}

Test(aliases, a_policy_is_also_accepted_under_its_json_name)
{
    static const char *const given[] = { "shared_lanes=0", "shared_batches=0", "model_lockout=0",
                                         "luna_lockout=0" };
    for (size_t i = 0; i < 4; i++) {
        struct cli s = { .out = stdout, .err = stderr };
        struct policy_changes c;
        s.options.policy[s.options.policy_count++] = given[i];
        cr_assert_eq(policy_text_options(&s, i < 2 ? POLICY_OF_KEYRING : POLICY_OF_HSM, &c),
                     ERR_OK);
        cr_expect_eq(c.row[0].number, 58);
    }
    cr_expect_str_eq(policy_text_json_name("shared_batches"), "shared_lanes");
    cr_expect_str_eq(policy_text_json_name("luna_lockout"), "model_lockout");
}
