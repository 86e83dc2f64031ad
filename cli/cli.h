/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations shared by the parts of the `ringkeep` CLI. A process runs one command on one thread.
 * Resources are released at exit; secrets are wiped before that.
 *
 * main/ parses a line into a struct cli, finds the command in local.def or proto/table/admin.def,
 * and calls its handler. Handlers live in one directory for each subject; a command without one
 * goes to the member as it is (admin_command.c). A handler reaches a member's admin socket through
 * admin/, which neither prints nor prompts, and a keyring through the client library
 * (client_use.c). It ends by returning either cli_error or one result, which the printer (output.h)
 * turns into JSON, piped text or a terminal's layout. main/run.c then chooses the exit code. */
#ifndef RINGKEEP_CLI_CLI_H
#define RINGKEEP_CLI_CLI_H

#include <stdio.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "cli/admin/admin.h"
#include "proto/answer.h"

#define CLI_SOURCES 16u
#define CLI_PURPOSE 16u
#define CLI_LIST 64u /* times that an option may be given */

/* -- commands (command.c) ----------------------------------------------------------------- */
struct cli;
typedef enum err (*cli_command_cb)(struct cli *s);

struct cli_command {
    const char *name; /* words separated by spaces */
    const struct answer_login *logins;
    const char *help;      /* empty if the command is hidden from users */
    const char *arguments; /* for example "<keyring> [label]" */
    const char *example;
    const char *options; /* the command's own options, as local.def lists them */
    enum answer_effect effect;
    bool local;  /* it has a row in local.def */
    bool client; /* that row is a CLIENT row */
};
/* Whether the administrative commands are linked (member.c, or main/windows_main.c). */
extern const bool cli_administers;
bool command_is_available(const struct cli_command *v);
/* Another name of a command (aliases.def). */
struct command_alias {
    const char *typed, *name;
};
/* Returns alias n, or NULL past the end. */
const struct command_alias *command_alias_at(size_t n);
/* Whether v, which may be NULL, is the command with this name. */
bool command_is(const struct cli_command *v, const char *name);
/* Returns the command with this name, or NULL. */
const struct cli_command *command_named(const char *name);
/* Returns command n, counting local.def before admin.def, or NULL past the end. */
const struct cli_command *command_at(size_t n);
/* The longest command that the words start with, or NULL. *used is its number of words. */
const struct cli_command *command_find(const char *const *words, size_t count, size_t *used);
/* A row of admin.def by name, even if a local command shadows it. */
const struct cli_command *command_admin(const char *name);

/* A positional argument of a command. command_arguments lists them in order. */
struct command_argument {
    char name[LIMIT_NAME];
    bool optional, repeats; /* "[client ..]" is both */
};
enum err command_arguments(const struct cli_command *v,
                           struct command_argument out[CLI_ARGUMENTS],
                           size_t *count) MUST_USE;

/* -- options (main/options.c) ---------------------------------------------------------- */
/* A file or descriptor with a password, or a password that was read earlier. `purpose` is "so" for
 * --so-pin-file, and "" for
 * --pin-file. */
struct cli_source {
    char purpose[CLI_PURPOSE];
    const char *file;
    int fd; /* -1 unless it is used */
    const struct cli_password *known;
};
struct cli_options {
#define OPTION(name, field, scope, help) const char *field;
#define FLAG(name, field, scope, help) bool field;
#define LIST(name, field, scope, help)                                                             \
    const char *field[CLI_LIST];                                                                   \
    size_t field##_count;
#include "cli/options.def"
    struct cli_source source[CLI_SOURCES];
    size_t source_count;
};
#define CLI_REACH 320u
struct cli {
    struct cli_options options;
    const struct cli_command *command;
    const char *argument[CLI_ARGUMENTS];
    size_t argument_count;
    const char *const *words; /* all arguments: `dev` takes more than `argument` holds */
    size_t word_count;
    FILE *out, *err;
    bool rows_open;          /* output_json_rows has begun a JSON object, which output_json ends */
    bool problem;            /* the command ran but found a problem: CLI_PROBLEM */
    bool keyring_implied;    /* argument 0 comes from RINGKEEP_KEYRING */
    bool seals, sealed;      /* `seal` will print, or has printed, the request */
    unsigned challenges;     /* number of challenges used from --challenges */
    struct failure *attempt; /* receives errors during cli_attempt */
    const struct cli_reply *rights; /* the reply to whoami, if `shell` has fetched it */
    bool confined;                  /* an account's login shell (main/shell.c) */
    const char *line;               /* the line of `ringkeep-shell -c LINE`, or NULL */
    int code;                       /* exit code of what `shell` or `dev` ran last */
    char member_command[CLI_REACH]; /* the --via command built from --member */
};
#define CLI_PROBLEM 8
/* Parses the command line into *s. Prints the reason and returns ERR_USAGE if it is invalid. */
enum err options_parse(struct cli *s, int argc, char **argv) MUST_USE;
/* Whether --json is among the options of a line that cannot be parsed. */
bool options_name_json(char *const *words, size_t count);
/* Suggests the commands that these words may mean. Returns ERR_USAGE. */
enum err options_unknown(struct cli *s, const char *const *words, size_t count) MUST_USE;
/* Reports that this program lacks a command or a group of commands. Returns ERR_USAGE. */
enum err options_unavailable(struct cli *s, const char *name) MUST_USE;
/* Accepts name, user@name or ssh://user@name:port, without characters special to a shell or ssh. */
bool options_is_host(const char *text);
/* Turns the options that stand for arguments into those arguments. Reports ERR_USAGE if the command
 * then has too few or too many (arguments.c). */
enum err arguments_resolve(struct cli *s) MUST_USE;
/* -- which options a command takes (option_scope.c) ---------------------------------- */
struct option_row {
    const char *name, *help;
    bool valued;        /* it takes a value */
    bool common;        /* every command accepts it */
    bool remote;        /* allowed in an account's SSH shell */
    bool admin;         /* only administrative commands read it */
    bool reads, writes; /* the command reads or writes the file that it names */
};
bool option_is_available(const struct option_row *row);
/* Row n of options.def, NULL past the end. */
const struct option_row *option_at(size_t n);
/* The row with this name, which must exist. */
const struct option_row *option_named(const char *name);
/* Value n of the option, or NULL past the last one. A flag that is set has the value "". */
const char *option_value(const struct cli_options *o, const struct option_row *row, size_t n);
/* Whether the command declares this option as its own. */
bool option_is_own(const struct cli_command *v, const char *name);
/* Reports ERR_USAGE for an option that s->command would ignore. */
enum err options_check(struct cli *s) MUST_USE;

const struct cli_source *options_source(const struct cli_options *o, const char *purpose);
/* Makes `file` or else `known` the source of a password, in place of any other. */
void options_set_source(struct cli_options *o,
                        const char *purpose,
                        const char *file,
                        const struct cli_password *known);

/* -- running (main/run.c, main/handlers.c) ---------------------------------------------- */
/* Parses and runs a command line, and returns its exit code. */
int cli_main(int argc, char **argv, FILE *out, FILE *err);
/* Like cli_main, but starts from the state already in *s. */
int cli_run(struct cli *s, int argc, char **argv);
/* Runs `ringkeep-shell`, the confined login shell of an account, and returns its exit code. */
int cli_login_shell(int argc, char **argv, FILE *out, FILE *err);
/* Runs a parsed command, with the steps that precede and follow its handler. */
enum err cli_execute(struct cli *s) MUST_USE;
/* Calls the handler of s->command. Only the front end may: commands share the functions below their
 * handlers, and cli/admin/. */
enum err cli_dispatch(struct cli *s) MUST_USE;

/* -- messages on standard error (error.c) ------------------------------------------------- */
/* Each prints one line after its prefix. Only a message that is put together from several pieces
 * names a prefix itself. */
#define CLI_REMARK "ringkeep: "
#define CLI_WARNING CLI_REMARK "warning: "
#define CLI_NOTE CLI_REMARK "note: "
void cli_warning(const struct cli *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void cli_note(const struct cli *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
void cli_remark(const struct cli *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints an error message and saves it for --json. Returns e, or ERR_FULL for an I/O error on a
 * full disk. */
enum err cli_error(struct cli *s, enum err e, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Passes the failure of a call to cli_error, unless e is ERR_OK or the failure has no text. */
enum err cli_report(struct cli *s, enum err e, const struct failure *f) MUST_USE;
/* Passes the result of a call of the client library to client_use_fail, unless it is ERR_OK. The
 * second form gives the command's name as `what`. */
enum err cli_checked_as(struct cli *s, int error, const char *what) MUST_USE;
enum err cli_checked(struct cli *s, int error) MUST_USE;
/* Runs work that reports its own errors, and returns the last one in *out instead of printing it.
 * A request to a member needs none of this: admin_call returns its failure. */
enum err cli_attempt(struct cli *s,
                     enum err (*work)(void *arg),
                     void *arg,
                     struct failure *out) MUST_USE;
/* Returns the last message that cli_error printed, or "". */
const char *cli_last_error(void);
void cli_forget_error(void);
/* Maps an error to its exit code (docs/reference/cli.md). */
int cli_exit_code(enum err e);

/* -- commands with a handler in the CLI --------------------------------------------------- */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wredundant-decls" /* commands may share a handler */
#define LOCAL(name, handler, ...) enum err handler(struct cli *s);
#define CLIENT LOCAL
#define WRAP(name, handler, options) enum err handler(struct cli *s);
#include "cli/local.def"
#undef LOCAL
#undef CLIENT
#undef WRAP
#pragma GCC diagnostic pop
enum err cli_app_transit(struct cli *s);  /* any `app` command with --transit */
enum err cli_app_kmip(struct cli *s);     /* any `app` command with --kmip */
enum err cli_keyring_many(struct cli *s); /* `keyring create --count` */
/* `keyring roles` without an admin socket. */
enum err cli_keyring_roles_as_client(struct cli *s);

#endif
