/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations shared by the parts of the `ringkeep` CLI. A process runs one command on one thread.
 * Resources are released at exit; secrets are wiped before that. */
#ifndef RINGKEEP_CLIENT_CLI_CLI_H
#define RINGKEEP_CLIENT_CLI_CLI_H

#include <stdio.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "proto/answer.h"

#define CLI_ARGUMENTS 16u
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
    cli_command_cb run; /* NULL if the command goes to the daemon unchanged */
};
/* Another name of a command (aliases.def). */
struct command_alias {
    const char *typed, *name;
    bool former;
};
/* Returns alias n, or NULL past the end. */
const struct command_alias *command_alias_at(size_t n);
/* Returns the documented name for an alias, and any other text unchanged. */
const char *command_current_name(const char *name);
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

/* -- options (options.c) ---------------------------------------------------------- */
/* A file or descriptor with a password. `purpose` is "so" for --so-pin-file, and "" for
 * --pin-file. */
struct cli_source {
    char purpose[CLI_PURPOSE];
    const char *file; /* NULL if `fd` is used */
    int fd;           /* -1 if `file` is used */
};
struct cli_options {
#define OPTION(name, field, scope, help) const char *field;
#define FLAG(name, field, scope, help) bool field;
#define LIST(name, field, scope, help)                                                             \
    const char *field[CLI_LIST];                                                                   \
    size_t field##_count;
#include "client/cli/options.def"
    struct cli_source source[CLI_SOURCES];
    size_t source_count;
};
#define CLI_REACH 320u
struct cli_reply;
struct cli {
    struct cli_options options;
    const struct cli_command *command;
    const char *argument[CLI_ARGUMENTS];
    size_t argument_count;
    const char *const *words; /* all arguments: `dev` takes more than `argument` holds */
    size_t word_count;
    FILE *out, *err;
    bool rows_open;      /* output_json_rows has begun a JSON object, which output_json ends */
    bool problem;        /* the command ran but found a problem: CLI_PROBLEM */
    bool seals, sealed;  /* `seal` will print, or has printed, the request */
    unsigned challenges; /* number of challenges used from --challenges */
    bool quiet;          /* suppresses error messages of an implicit request */
    const struct cli_reply *rights; /* the reply to whoami, if `shell` has fetched it */
    bool confined;                  /* an account's login shell (client/cli/main/shell.c) */
    const char *line;               /* the line of `ringkeep-shell -c LINE`, or NULL */
    int code;                       /* exit code of what `shell` or `dev` ran last */
    char member_command[CLI_REACH]; /* the --via command built from --member */
};
#define CLI_PROBLEM 8
/* Parses the command line into *s. Prints the reason and returns ERR_USAGE if it is invalid. */
enum err options_parse(struct cli *s, int argc, char **argv) MUST_USE;
/* Suggests the commands that these words may mean. Returns ERR_USAGE. */
enum err options_unknown(struct cli *s, const char *const *words, size_t count) MUST_USE;
/* Accepts name, user@name or ssh://user@name:port, without characters special to a shell or ssh. */
bool options_is_host(const char *text);
/* Turns the options that stand for arguments into those arguments. Reports ERR_USAGE if the command
 * then has too few or too many (arguments.c). */
enum err arguments_resolve(struct cli *s) MUST_USE;
/* -- which options a command takes (option_scope.c) ---------------------------------- */
struct option_row {
    const char *name, *help;
    bool valued; /* it takes a value */
    bool common; /* every command accepts it */
    bool remote; /* allowed in an account's SSH shell */
};
/* Row n of options.def, NULL past the end. */
const struct option_row *option_at(size_t n);
/* Whether the command declares this option as its own. */
bool option_is_own(const struct cli_command *v, const char *name);
/* Reports ERR_USAGE for an option that s->command would ignore. A read-only command only gets a
 * warning. */
enum err options_check(struct cli *s) MUST_USE;

const struct cli_source *options_source(const struct cli_options *o, const char *purpose);

/* -- running (run.c) ------------------------------------------------------------------ */
/* Parses and runs a command line, and returns its exit code. */
int cli_main(int argc, char **argv, FILE *out, FILE *err);
/* Like cli_main, but starts from the state already in *s. */
int cli_run(struct cli *s, int argc, char **argv);
/* Runs `ringkeep-shell`, the confined login shell of an account, and returns its exit code. */
int cli_login_shell(int argc, char **argv, FILE *out, FILE *err);
/* Prints an error message and saves it for --json, unless s->quiet is set. Returns e, or ERR_FULL
 * for an I/O error on a full disk. */
enum err cli_error(struct cli *s, enum err e, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Whether the web console has passed this on standard input (proto/client_files.h). */
bool cli_stdin_is(const char *what);
/* Returns the last message of cli_error, or "". */
const char *cli_last_error(void);
/* Maps an error to its exit code (docs/reference/cli.md). */
int cli_exit_code(enum err e);

/* -- commands with a handler in the CLI --------------------------------------------------- */
enum err cli_help(struct cli *s);
enum err cli_manual(struct cli *s);
enum err cli_setup(struct cli *s);
enum err cli_apply(struct cli *s);
enum err cli_app_add(struct cli *s);
enum err cli_app_password(struct cli *s);
enum err cli_app_user(struct cli *s);
enum err cli_app_transit(struct cli *s); /* any `app` command with --transit */
enum err cli_dev(struct cli *s);
enum err cli_init(struct cli *s);
enum err cli_cluster_create(struct cli *s);
enum err cli_cluster_recover(struct cli *s);
enum err cli_tamper_signal(struct cli *s);
enum err cli_hsm_decommission(struct cli *s);
enum err cli_hsm_tpm(struct cli *s);
enum err cli_stm_transport(struct cli *s);
enum err cli_stm_recover(struct cli *s);
enum err cli_member_join(struct cli *s);
enum err cli_member_remove(struct cli *s);
enum err cli_rotation(struct cli *s);
enum err cli_client_init(struct cli *s);
enum err cli_client_doctor(struct cli *s);
enum err cli_client_register(struct cli *s);
enum err cli_keyring_create(struct cli *s);
enum err cli_keyring_many(struct cli *s); /* `keyring create --count` */
enum err cli_keyring_adopt(struct cli *s);
enum err cli_partition_resize(struct cli *s);
enum err cli_archive_backup(struct cli *s);
enum err cli_archive_restore(struct cli *s);
enum err cli_archive_list(struct cli *s);
enum err cli_keyring_passwd(struct cli *s);
enum err cli_policy_list(struct cli *s);
enum err cli_policy_set(struct cli *s);
enum err cli_policy_export(struct cli *s);
enum err cli_role_set(struct cli *s);
enum err cli_role_remove(struct cli *s);
enum err cli_role_list(struct cli *s);
enum err cli_keyring_roles(struct cli *s);
enum err cli_role_activate(struct cli *s);
enum err cli_ped_key_create(struct cli *s);
enum err cli_ped_key_duplicate(struct cli *s);
enum err cli_ped_key_check(struct cli *s);
enum err cli_ped_enroll(struct cli *s);
enum err cli_ped_holders(struct cli *s);
enum err cli_ped_remove(struct cli *s);
enum err cli_ped_login(struct cli *s);
enum err cli_ped_show(struct cli *s);
enum err cli_ped_present(struct cli *s);
enum err cli_stc_register(struct cli *s) MUST_USE;
enum err cli_stc_revoke(struct cli *s) MUST_USE;
enum err cli_stc_list(struct cli *s) MUST_USE;
enum err cli_paged_list(struct cli *s);
enum err cli_status(struct cli *s);
enum err cli_cluster_clock(struct cli *s);
enum err cli_cluster_authorize(struct cli *s);
enum err cli_relay(struct cli *s);
enum err cli_seal(struct cli *s);
enum err cli_shell(struct cli *s);
enum err cli_approval_rule(struct cli *s);
enum err cli_approval_remove_rule(struct cli *s);
enum err cli_cluster_suite(struct cli *s);
enum err cli_approval_show(struct cli *s);
enum err cli_approval_vote(struct cli *s);
enum err cli_delegate(struct cli *s);
enum err cli_assign(struct cli *s);
enum err cli_client_renew(struct cli *s);
enum err cli_client_trust(struct cli *s);
enum err cli_check(struct cli *s);
enum err cli_keyring_request(struct cli *s);
enum err cli_keyring_export(struct cli *s);
enum err cli_keyring_import(struct cli *s);
enum err cli_backup_key(struct cli *s);
enum err cli_backup_create(struct cli *s);
enum err cli_backup_verify(struct cli *s);
enum err cli_backup_restore(struct cli *s);
enum err cli_backup_drill(struct cli *s);
enum err cli_smk_backup(struct cli *s);
enum err cli_smk_restore(struct cli *s);
enum err cli_smk_list(struct cli *s);
enum err cli_smk_delete(struct cli *s);
enum err cli_smk_serve(struct cli *s);
enum err cli_zeroize(struct cli *s);
enum err cli_slots(struct cli *s);
enum err cli_hagroup_create(struct cli *s);
enum err cli_hagroup_add(struct cli *s);
enum err cli_hagroup_remove(struct cli *s);
enum err cli_hagroup_standby(struct cli *s);
enum err cli_hagroup_only(struct cli *s);
enum err cli_hagroup_synchronize(struct cli *s);
enum err cli_hagroup_recover(struct cli *s);
enum err cli_hagroup_list(struct cli *s);
enum err cli_key_generate(struct cli *s);
enum err cli_key_list(struct cli *s);
enum err cli_key_destroy(struct cli *s);
enum err cli_key_extract(struct cli *s);
enum err cli_key_insert(struct cli *s);
enum err cli_key_clone(struct cli *s);
enum err cli_keyring_rollover(struct cli *s);
enum err cli_module_sign(struct cli *s);
enum err cli_module_load(struct cli *s);
enum err cli_module_bind(struct cli *s);
enum err cli_module_call(struct cli *s);
enum err cli_module_test(struct cli *s);
enum err cli_domain_new(struct cli *s);
enum err cli_domain_add(struct cli *s);
enum err cli_key_assign(struct cli *s);
enum err cli_key_authorize(struct cli *s);
enum err cli_key_trust(struct cli *s);
enum err cli_key_set_id(struct cli *s);
enum err cli_key_distrust(struct cli *s);
enum err cli_key_import(struct cli *s);
enum err cli_key_public(struct cli *s);
enum err cli_cert_import(struct cli *s);
enum err cli_key_create(struct cli *s);
enum err cli_key_show(struct cli *s);
enum err cli_key_rotate(struct cli *s);
enum err cli_key_config(struct cli *s);
enum err cli_key_trim(struct cli *s);
enum err cli_key_wrap(struct cli *s);
enum err cli_key_unwrap(struct cli *s);
enum err cli_cert_request(struct cli *s);
enum err cli_encrypt(struct cli *s);
enum err cli_decrypt(struct cli *s);
enum err cli_hmac(struct cli *s);
enum err cli_random(struct cli *s);
enum err cli_cert_sign(struct cli *s);
enum err cli_key_encapsulate(struct cli *s);
enum err cli_key_decapsulate(struct cli *s);
enum err cli_sign(struct cli *s);
enum err cli_audit_encryption(struct cli *s);
enum err cli_audit_export(struct cli *s);
enum err cli_audit_verify(struct cli *s);
enum err cli_audit_search(struct cli *s);
enum err cli_audit_prove(struct cli *s);
enum err cli_verify(struct cli *s);

#endif
