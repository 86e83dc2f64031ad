/* SPDX-License-Identifier: Apache-2.0 */
/* Tests `help` in the CLI and the shell, help.def, and the generated reference. */
#include "cli/main/help.h"
#include "tests/unit/cli/cli_member.h"

TestSuite(help, .timeout = 120);

static bool shows(const char *words)
{
    return strstr(out_text, words) != NULL;
}

/* Runs a command line, checks that its output fits in 80 columns, and returns the number of
 * lines. */
static unsigned run_screen(const char *line)
{
    unsigned lines = 0;
    cr_assert_eq(run(line), 0, "%s: %s", line, captured_err);
    for (const char *at = out_text; *at != '\0'; at += strcspn(at, "\n") + 1) {
        cr_expect_leq(strcspn(at, "\n"), OUTPUT_WIDTH, "%s: %s", line, at);
        lines++;
    }
    return lines;
}

Test(help, the_overview_is_one_screen_and_has_each_group_once)
{
    char group[LIMIT_NAME], line[128];
    size_t commands = 0, listed = 0;
    cr_expect_leq(run_screen("help"), 24);
    (void)run_screen("help all");
    (void)run_screen("help options");
    for (size_t n = 0; help_next_command(NULL, &n) != NULL;) {
        commands++;
    }
    for (size_t t = 0; help_topic_at(t) != NULL; t++) {
        for (const char *list = help_topic_at(t)->words; help_next_item(&list, group);) {
            (void)snprintf(line, sizeof line, "%s --help", group);
            (void)run_screen(line);
            for (size_t n = 0; help_next_command(group, &n) != NULL;) {
                listed++;
            }
        }
    }
    cr_expect_eq(listed, commands, "each first word belongs in one TOPIC of help.def");
}

static bool lists_option(const char *name, size_t size)
{
    char entry[HELP_USAGE];
    (void)snprintf(entry, sizeof entry, "\n  --%.*s ", (int)size, name);
    return shows(entry);
}

Test(help, a_command_shows_its_own_options_and_an_example)
{
    char line[128];
    size_t n = 0;
    for (const struct cli_command *v; (v = help_next_command(NULL, &n)) != NULL;) {
        (void)snprintf(line, sizeof line, "help %s", v->name);
        (void)run_screen(line);
        cr_expect(shows("Example:"), "%s", v->name);
        for (size_t i = 0; option_at(i) != NULL; i++) {
            const char *name = option_at(i)->name;
            cr_expect(!option_is_own(v, name) || lists_option(name, strlen(name)), "%s: --%s",
                      v->name, name);
        }
        for (const char *at = v->example; (at = strstr(at + 1, " --")) != NULL;) {
            cr_expect(lists_option(at + 3, strcspn(at + 3, " ")) || strcmp(at, " --json") == 0,
                      "%s:%s", v->name, at);
        }
    }
    (void)run_screen("key create --help");
    cr_expect(shows("--type TYPE") && shows("--pin-file FILE") && !shows("--out"), "%s", out_text);
    (void)run_screen("help sign");
    cr_expect(shows("Write the signature here"), "%s", out_text);
    (void)run_screen("help po password");
    cr_expect(shows("--po-pin-file") && shows("--new-pin-file"), "%s", out_text);
    (void)run_screen("help keyring");
    cr_expect(shows("  undelete ") && !shows("batch"), "%s", out_text);
}

Test(help, app_end_old_describes_its_options_as_app_rotate_does)
{
    (void)run_screen("help app end-old");
    cr_expect(shows("--out DIR") && shows("--role ROLE") && shows("End the old password") &&
                  shows("in place of the current one"),
              "%s", out_text);
}

static bool has_option(const struct cli_command *v, const char *name)
{
    struct help_option option[HELP_OPTIONS];
    const size_t count = help_options(v, option);
    cr_expect_lt(count, HELP_OPTIONS, "%s", v->name);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(option[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

static void expect_option(const char *commands, const char *name)
{
    char group[LIMIT_NAME];
    while (help_next_item(&commands, group)) {
        const struct cli_command *v = command_named(group); /* an unlisted one has help too */
        bool shown = v != NULL && has_option(v, name);
        for (size_t n = 0; (v = help_next_command(group, &n)) != NULL;) {
            shown = has_option(v, name) || shown;
        }
        cr_expect(shown, "'%s' has no option --%s", group, name);
    }
}

static void expect_arguments(const char *command, const char *arguments)
{
    struct command_argument real[CLI_ARGUMENTS], shown[CLI_ARGUMENTS];
    const struct cli_command *v = command_named(command), as_shown = { .arguments = arguments };
    size_t count = 0, shown_count = 0;
    cr_assert_not_null(v, "%s", command);
    cr_assert_eq(command_arguments(v, real, &count), ERR_OK);
    cr_assert_eq(command_arguments(&as_shown, shown, &shown_count), ERR_OK);
    /* The handlers of these commands read an option in place of their last argument. */
    size_t hidden =
        command_is(v, "po delegate") || command_is(v, "co delegate") || command_is(v, "policy list")
            ? 1
            : 0;
#define MOVED(name, option, position)                                                              \
    hidden += strcmp(name, command) == 0 && option_is_own(v, option) ? 1 : 0;
#include "cli/aliases.def"
    cr_assert_eq(count, shown_count + hidden, "%s", command);
    for (size_t i = 0; i < shown_count; i++) {
        cr_expect_eq(real[i].optional, shown[i].optional, "%s", command);
    }
}

Test(help, help_def_matches_the_real_options_arguments_and_exit_codes)
{
#define MEANS(commands, option, help) expect_option(commands, option);
#define ARGUMENTS(command, arguments) expect_arguments(command, arguments);
#include "cli/main/help.def"
    for (unsigned e = 0; e < ERR_COUNT; e++) {
        size_t n = 0;
        while (help_exit_at(n) != NULL && help_exit_at(n)->code != cli_exit_code((enum err)e)) {
            n++;
        }
        cr_expect_not_null(help_exit_at(n), "exit code of error %u", e);
    }
}

Test(help, the_reference_is_current_and_short)
{
    static char kept[sizeof out_text];
    unsigned words = 0;
    FILE *page = fopen("docs/reference/cli.md", "r");
    cr_assert_not_null(page);
    read_back(page, kept, sizeof kept);
    cr_assert_eq(run("manual cli"), 0);
    cr_expect_eq(strcmp(out_text, kept), 0, "build/dev/ringkeep manual cli >docs/reference/cli.md");
    for (char *rest = NULL, *w = strtok_r(kept, " \n", &rest); w;
         w = strtok_r(NULL, " \n", &rest)) {
        words++;
    }
    unsigned commands = 0;
    for (size_t n = 0; help_next_command(NULL, &n) != NULL;) {
        commands++;
    }
    cr_expect_leq(words, 35 * commands, "%u words for %u commands", words, commands);
}

Test(help, the_accounts_page_lists_what_operators_are_denied)
{
    static char kept[sizeof out_text];
    FILE *page = fopen("docs/operations/accounts.md", "r");
    cr_assert_not_null(page);
    read_back(page, kept, sizeof kept);
    cr_assert_eq(run("manual operator"), 0);
    cr_expect(shows("`restore`") && shows("`define-role`") && !shows("`list`"), "%s", out_text);
    cr_expect_not_null(strstr(kept, out_text),
                       "replace the table in docs/operations/accounts.md by:\n%s", out_text);
}

static const char *permitted = "member list";

/* Answers whoami for an account that may run only one command. */
static void answer_rights(const Ringkeep__AdminRequest *request, struct reply *r)
{
    cr_expect_str_eq(request->command, "whoami");
    add_field(r, "account", "alice", 0);
    ringkeep__admin_row__init(&r->row[0]);
    put(&r->cell[0][0], "may", permitted, 0);
    r->cells[0][0] = &r->cell[0][0];
    r->row[0].fields = r->cells[0];
    r->row[0].n_fields = 1;
    r->rows[r->m.n_rows++] = &r->row[0];
}

static int run_confined(const char *line)
{
    struct cli s = { .out = tmpfile(), .err = tmpfile(), .confined = true, .line = line };
    s.options.socket = member.path;
    cr_assert_eq(cli_shell(&s), ERR_OK);
    read_back(s.out, out_text, sizeof out_text);
    read_back(s.err, captured_err, sizeof captured_err);
    return s.code;
}

Test(help, no_typing_error_suggests_a_destructive_command)
{
    size_t n = 0, tried = 0;
    for (const struct cli_command *v; (v = help_next_command(NULL, &n)) != NULL;) {
        struct line_words w;
        char typed[2 * LIMIT_NAME], found[LIMIT_NAME];
        const char *why = NULL;
        if (v->effect != ANSWER_DESTROYS) {
            continue;
        }
        (void)snprintf(typed, sizeof typed, "%sx", v->name);
        cr_assert_eq(line_split(typed, &w, &why), ERR_OK);
        if (suggest_command((const char *const *)w.word, w.count, NULL, NULL, found)) {
            const struct cli_command *meant = command_named(found);
            cr_expect(meant == NULL || meant->effect != ANSWER_DESTROYS, "%s: %s", typed, found);
        }
        tried++;
    }
    cr_expect_gt(tried, 30);
}

Test(help, the_shell_lists_and_suggests_only_what_the_account_may_use)
{
    open_member(answer_rights);
    cr_expect_eq(run_confined("help"), 0);
    cr_expect(shows("  member    list\n") && !shows("keyring"), "%s", out_text);
    cr_expect_eq(run_confined("mem --help"), 0, "%s", captured_err);
    cr_expect(shows("Usage: ringkeep member COMMAND"), "%s", out_text);
    cr_expect_eq(run_confined("help options"), 0, "%s", captured_err);
    cr_expect_eq(run_confined("member lsit"), 2);
    cr_expect_not_null(strstr(captured_err, "; did you mean 'member list'?"), "%s", captured_err);
    cr_expect_eq(run_confined("keyring lsit"), 2);
    cr_expect_null(strstr(captured_err, "did you mean"), "%s", captured_err);
    close_member();
}

Test(help, the_shell_of_an_account_never_acts_as_a_client)
{
    permitted = "policy set";
    open_member(answer_rights);
    cr_expect_eq(run_confined("policy set --keyring web --policy strict=1"), 2);
    cr_expect_not_null(strstr(captured_err, "not allowed in this shell"), "%s", captured_err);
    permitted = "keyring roles";
    static const char *const lines[] = { "key delete web tls", "doctor", "keyring password web" };
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        cr_expect_eq(run_confined(lines[i]), 2);
        cr_expect_not_null(strstr(captured_err, "is not a command that you may use here"), "%s",
                           captured_err);
    }
    close_member();
}
