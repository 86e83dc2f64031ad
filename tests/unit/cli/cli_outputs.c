/* SPDX-License-Identifier: Apache-2.0 */
/* Tries every output of every command against each of its other files. No handler runs here;
 * tests/e2e/cli/output_files.sh runs real commands. */
#include <stdarg.h>

#include "base/file.h"
#include "client/base/limits.h"
#include "cli/app/app.h"
#include "cli/main/help.h"
#include "cli/main/outputs.h"
#include "tests/unit/cli/cli_run.h"

static const char config[] =
    "[client]\ncertificate = crt\nkey = key\nca = ca\nstate = state\n"
    "[cluster]\nid = 00112233445566778899aabbccddeeff\nmember = 127.0.0.1:1\n"
    "[cluster 2]\nid = ffeeddccbbaa99887766554433221100\nmember = 127.0.0.1:2\n"
    "certificate = crt2\nkey = second\nca = ca2\nstate = state2\n";

static void begin(void)
{
    make_directory();
    cr_assert_eq(chdir(directory), 0);
    cr_assert(mkdir(".config", 0700) == 0 && mkdir(".config/ringkeep", 0700) == 0);
    cr_assert(setenv("HOME", directory, 1) == 0 &&
              setenv("RINGKEEP_CONF", in_directory("conf"), 1) == 0);
    write_file("conf", config, 0600);
    write_file("own", "content", 0600);
    write_file("other", "content", 0600);
    cr_assert(symlink("own", "soft") == 0 && link("own", "hard") == 0 &&
              symlink(".", "here") == 0 && symlink("new", "dangling") == 0);
}

TestSuite(cli_outputs, .init = begin, .fini = remove_directory, .timeout = 120);

static char line[LIMIT_SHELL_LINE];

/* The tests append options to a command's example, which then loses its own value of each. */
static void drop_overridden(struct line_words *w)
{
    static const char *const single[] = {
#define OPTION(name, ...) "--" name,
#define FLAG(...)
#define LIST(...)
#include "cli/options.def"
    };
    for (size_t n = 0; n < sizeof single / sizeof single[0]; n++) {
        bool later = false;
        for (size_t i = w->count; i-- > 0;) {
            const bool found = strcmp(w->word[i], single[n]) == 0;
            if (found && later) {
                w->count -= 2;
                memmove(&w->word[i], &w->word[i + 2], (w->count - i) * sizeof w->word[0]);
            }
            later |= found;
        }
    }
}

/* Parses the line and checks its outputs. The command need not be complete. */
__attribute__((format(printf, 1, 2))) static enum err check(const char *format, ...)
{
    static char program[] = "ringkeep";
    char *argv[LINE_WORDS + 2] = { program };
    struct line_words words;
    const char *why = NULL;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    cr_assert_eq(line_split(line, &words, &why), ERR_OK, "%s: %s", line, why);
    drop_overridden(&words);
    memcpy(argv + 1, words.word, words.count * sizeof argv[0]);
    struct cli s = { .out = fopen("/dev/null", "we"), .err = fopen("/dev/null", "we") };
    enum err e = options_parse(&s, (int)words.count + 1, argv);
    cr_assert(e == ERR_OK || strstr(cli_last_error(), " requires --") != NULL, "%s: %s", line,
              cli_last_error());
    e = outputs_check(&s);
    end_shell(&s);
    return e;
}
#define EXPECT(wanted, ...) cr_expect_eq(check(__VA_ARGS__), wanted, "%s", line)

static const struct output_row *row_of(const struct cli_command *v, const char *option)
{
    size_t n = 0;
    for (const struct output_row *row; (row = outputs_next(v, &n)) != NULL;) {
        if (strcmp(row->option != NULL ? row->option : "out", option) == 0) {
            return row;
        }
    }
    return NULL;
}

static bool is_listed(const char *list, const char *name)
{
    for (char item[LIMIT_NAME]; help_next_item(&list, item);) {
        if (strcmp(item, name) == 0) {
            return true;
        }
    }
    return false;
}

/* -- the tables are complete -- */

static void expect_classified(const struct option_row *row, const struct help_option *o)
{
    const bool path = strstr(o->usage, "FILE") != NULL || strstr(o->usage, "DIR") != NULL ||
                      strstr(o->usage, "PATH") != NULL;
    cr_expect(!path || row->reads || row->writes || is_listed("socket, device, windows", row->name),
              "mark --%s as READ or WRITE in options.def", row->name);
}

Test(cli_outputs, every_option_with_a_path_is_read_or_written)
{
    struct help_option o[HELP_OPTIONS];
    for (size_t n = 0; option_at(n) != NULL; n++) {
        help_option_of(option_at(n), o);
        expect_classified(option_at(n), o);
    }
    for (size_t n = 0; command_at(n) != NULL; n++) {
        for (size_t i = help_options(command_at(n), o); i-- > 0;) {
            if (option_is_own(command_at(n), o[i].name)) {
                expect_classified(option_named(o[i].name), &o[i]);
            }
        }
    }
}

Test(cli_outputs, every_written_option_of_every_command_has_a_row)
{
    for (size_t n = 0; command_at(n) != NULL; n++) {
        const struct cli_command *v = command_at(n);
        for (size_t i = 0; option_at(i) != NULL; i++) {
            const struct option_row *o = option_at(i);
            if (o->writes && (o->common || option_is_own(v, o->name))) {
                cr_expect_not_null(row_of(v, o->name), "add %s --%s to outputs.def", v->name,
                                   o->name);
            }
        }
    }
}

Test(cli_outputs, every_argument_with_a_path_is_an_output_or_is_known_to_stay)
{
    static const char replace_none[] =
        "apply, check, app add, app rotate, app replace, client register, keyring import, ped key "
        "duplicate, ped key check, key import, key verify-attestation, cert import, key insert, "
        "module test, backup verify, backup restore, backup drill, smk serve";
    for (size_t n = 0; command_at(n)->local; n++) {
        const struct cli_command *v = command_at(n);
        const struct output_row *row = row_of(v, "out");
        const char *a = v->arguments;
        if (strstr(a, "file") != NULL || strstr(a, "dir") != NULL || strstr(a, "path") != NULL) {
            cr_expect((row != NULL && row->option == NULL) || is_listed(replace_none, v->name),
                      "add the argument of %s to outputs.def, or to this test", v->name);
        }
    }
}

/* -- every command with --out -- */

/* `start` is a command line that lacks only the value of --out. */
static void each_output(void (*visit)(const struct cli_command *v,
                                      const struct output_row *row,
                                      const char *start))
{
    unsigned count = 0;
    size_t n = 0;
    for (const struct cli_command *v; (v = help_next_command(NULL, &n)) != NULL;) {
        char start[256];
        if (option_is_own(v, "out")) {
            (void)snprintf(start, sizeof start, "%s --out", v->example);
            cr_assert_not_null(row_of(v, "out"), "%s", v->name);
            visit(v, row_of(v, "out"), start);
            count++;
        }
    }
    cr_expect_geq(count, 42);
}

static void try_named(const struct cli_command *v, const struct output_row *row, const char *start)
{
    static const char replaceable[] =
        "encrypt --in, decrypt --in, cert sign --in, cert issue --from, cert issue --request, cert "
        "request --from, module sign --in, module call --in, keyring export --to";
    if (row->kind == OUTPUT_DIRECTORY || row->kind == OUTPUT_ONCE) {
        return;
    }
    FD_SCOPED fd = open("own", O_RDONLY | O_CLOEXEC);
    EXPECT(ERR_OK, "%s other --pin-file own", start);
    EXPECT(ERR_EXISTS, "%s own --pin-file own", start);
    EXPECT(ERR_EXISTS, "%s own --po-pin-fd %d", start, fd);
    for (size_t i = 0; option_at(i) != NULL; i++) {
        const struct option_row *o = option_at(i);
        char pair[2 * LIMIT_NAME];
        (void)snprintf(pair, sizeof pair, "%s --%s", v->name, o->name);
        if ((o->reads || o->writes) && strcmp(o->name, "out") != 0 &&
            (o->common || option_is_own(v, o->name))) {
            EXPECT(is_listed(replaceable, pair) ? ERR_OK : ERR_EXISTS, "%s own --%s %sown", start,
                   o->name, strcmp(o->name, "ped") == 0 ? "domain=" : "");
        }
    }
}

Test(cli_outputs, no_output_replaces_the_file_of_an_option)
{
    each_output(try_named);
}

static void try_implied(const struct cli_command *v,
                        const struct output_row *row,
                        const char *start)
{
    const char *list =
        "conf.ha, key, second, crt, ca, state, state.members, state.slots, .config/ringkeep/cores";
    (void)v;
    for (char name[LIMIT_NAME]; row->kind != OUTPUT_DIRECTORY && help_next_item(&list, name);) {
        EXPECT(ERR_EXISTS, "%s %s", start, name);
    }
}

Test(cli_outputs, no_output_takes_the_place_of_a_configured_file)
{
    each_output(try_implied);
    EXPECT(ERR_EXISTS, "random --out conf");
}

static void try_dash(const struct cli_command *v, const struct output_row *row, const char *start)
{
    const bool refused = row->no_dash != NULL || strstr(v->example, "--destroy") != NULL;
    EXPECT(refused ? ERR_USAGE : ERR_OK, "%s -", start);
}

Test(cli_outputs, a_dash_is_standard_output_or_is_refused)
{
    each_output(try_dash);
    EXPECT(ERR_USAGE, "client init -");
    for (size_t i = 0; option_at(i) != NULL; i++) {
        const struct option_row *o = option_at(i);
        size_t n = 0;
        for (const struct cli_command *v; o->writes && strcmp(o->name, "out") != 0 &&
                                          (v = help_next_command(NULL, &n)) != NULL;) {
            if (option_is_own(v, o->name) || (o->common && command_is(v, "status"))) {
                EXPECT(ERR_USAGE, "%s --%s -", v->example, o->name);
            }
        }
    }
}

/* -- single cases -- */

Test(cli_outputs, links_and_spellings_make_no_difference)
{
    const char *names[] = { "./own",     "soft",           "hard",
                            "here//own", ".config/../own", in_directory("own") };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        EXPECT(ERR_EXISTS, "sign a b --in own --out %s", names[i]);
        EXPECT(ERR_EXISTS, "sign a b --in %s --out own", names[i]);
    }
    EXPECT(ERR_OK, "sign a b --in /dev/null --out /dev/null");
}

Test(cli_outputs, two_outputs_cannot_share_a_new_file)
{
    EXPECT(ERR_EXISTS, "backup create --pins new --out dangling");
    EXPECT(ERR_EXISTS, "setup --secrets-out new --mtk here/new");
    EXPECT(ERR_EXISTS, "app add web --officer-file new --kubernetes ./new");
    EXPECT(ERR_OK, "app add web --officer-file new --kubernetes .config/new");
    cr_expect_neq(access("new", F_OK), 0);
}

Test(cli_outputs, other_inputs_and_both_halves_of_an_ssh_key_are_kept)
{
    write_file("own.pub", "public", 0644);
    EXPECT(ERR_OK, "key verify-attestation own --out soft");
    EXPECT(ERR_EXISTS, "key verify-attestation own --out soft --config own");
    EXPECT(ERR_EXISTS, "module sign a 1 --ssh-key own.pub --out own");
    EXPECT(ERR_EXISTS, "module sign a 1 --ssh-key own --out own.pub");
    EXPECT(ERR_EXISTS, "status --pins own --secrets own");
}

Test(cli_outputs, a_directory_may_update_only_its_own_password_and_configuration)
{
    for (const char *const *name = app_files; *name != NULL; name++) {
        write_file(*name, "content", 0600);
        EXPECT(ERR_EXISTS, "app replace web --out . --po-pin-file %s", *name);
        EXPECT(ERR_EXISTS, "app rotate here --secrets %s", *name);
    }
    EXPECT(ERR_OK, "app rotate web --out . --password-pin-file pin");
    EXPECT(ERR_OK,
           "client register web client.spki --out . --config ringkeep.conf --po-pin-file own");
    EXPECT(ERR_EXISTS, "client register web --out . --po-pin-file ca.crt");
}
