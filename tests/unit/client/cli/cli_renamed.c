/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the renames in docs/reference/renamed.md: both names work, and members receive the old
 * one. */
#include "client/cli/command/policy_text.h"
#include "client/cli/line.h"
#include "client/ringkeep.h"
#include "tests/unit/client/cli/cli_member.h"

TestSuite(renamed, .timeout = 60);

static void echo_command(const Ringkeep__AdminRequest *request, struct reply *r)
{
    (void)snprintf(r->text[0], sizeof r->text[0], "%s", request->command);
    add_field(r, "state", r->text[0], 0);
}

Test(renamed, a_member_receives_the_former_name)
{
    open_member(echo_command);
    cr_expect_eq(run("cluster unseal-from-peer"), 0, "%s", captured_err);
    cr_expect_not_null(strstr(out_text, "cluster inherit"), "%s", out_text);
    cr_expect_eq(run("cluster inherit --json"), 0, "%s", captured_err);
    cr_expect_not_null(strstr(out_text, "\"state\": \"cluster inherit\""), "%s", out_text);
    cr_expect_eq(run("seal cluster unseal-from-peer"), 0, "%s", captured_err);
    cr_expect_eq(member.asked, 2, "seal sends nothing");
    close_member();
}

static bool all(const void *arg, const char *command)
{
    (void)arg;
    (void)command;
    return true;
}

Test(renamed, both_names_find_one_command_also_in_the_shell)
{
    static const char *const names[][2] = { { "po lend", "po delegate" },
                                            { "co lend", "co delegate" },
                                            { "cluster inherit", "cluster unseal-from-peer" } };
    for (size_t i = 0; i < 6; i++) {
        struct line_words w;
        const char *why = NULL, *const *words = (const char *const *)w.word;
        char error[256] = "";
        size_t used = 0;
        cr_assert_eq(line_split(names[i / 2][i % 2], &w, &why), ERR_OK);
        const struct cli_command *v = command_find(words, w.count, &used);
        cr_assert_not_null(v);
        cr_expect_str_eq(v->name, names[i / 2][1]);
        cr_expect_str_eq(answer_wire_name(v->name), names[i / 2][0]);
        cr_expect_eq(line_expand(&w, all, NULL, error, sizeof error), ERR_OK, "%s", error);
        cr_expect_eq(command_find(words, w.count, &used), v);
    }
}

Test(renamed, both_options_make_a_member_non_voting)
{
    static const char *const options[] = { "--reader", "--non-voting" };
    for (size_t i = 0; i < 2; i++) {
        struct cli s = { .out = stdout, .err = stderr };
        char *argv[] = { text("ringkeep"), text("member"), text("join"), text("T"),
                         text(options[i]) };
        cr_expect_eq(options_parse(&s, 5, argv), ERR_OK);
        cr_expect(s.options.non_voting, "%s", options[i]);
    }
}

Test(renamed, both_policy_names_work_and_json_keeps_the_former)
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

_Static_assert(__builtin_types_compatible_p(struct ringkeep_recipe, struct ringkeep_keygen_params),
               "applications that use the former type name compile");
