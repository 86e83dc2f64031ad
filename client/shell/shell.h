/* SPDX-License-Identifier: Apache-2.0 */
/* The `ringkeep` command: what its parts share. One process, one verb, one
 * thread; everything ends with the process, secrets are wiped before. */
#ifndef RINGKEEP_SHELL_H
#define RINGKEEP_SHELL_H

#include <stdio.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "proto/answer.h"

#define SHELL_ARGUMENTS 16u
#define SHELL_SOURCES 16u
#define SHELL_PURPOSE 16u
#define SHELL_LOGINS 4u
#define SHELL_LIST 64u /* times that an option may be given */

/* -- verbs (verb.c) ------------------------------------------------------------- */
struct shell;
typedef enum err (*shell_verb_cb)(struct shell *s);

struct shell_verb {
    const char *name;      /* one or two words */
    const char *logins;    /* "purpose:role:act" .. of admin.def, or "" */
    const char *help;      /* empty: not for people */
    const char *arguments; /* "<keyring> [label]" */
    const char *example;
    const char *options; /* its own, as local.def lists them */
    enum answer_effect effect;
    shell_verb_cb run; /* NULL: asked of the daemon as it stands */
};
/* Row n of both tables, NULL past the end; local verbs first. */
const struct shell_verb *verb_at(size_t n);
/* The longest verb that the words begin with; *used of them. NULL: none. */
const struct shell_verb *verb_find(const char *const *words, size_t count, size_t *used);
/* A row of admin.def by name, even where a local verb stands before it. */
const struct shell_verb *verb_admin(const char *name);

struct verb_login {
    char purpose[SHELL_PURPOSE];
    unsigned role;
    bool set, change; /* else login */
};
/* Logins of a row; ERR_MALFORMED would be a mistake in admin.def. */
enum err verb_logins(const struct shell_verb *v, struct verb_login out[SHELL_LOGINS], size_t *count)
    MUST_USE;
/* Its positional arguments, in order. */
struct verb_argument {
    char name[LIMIT_NAME];
    bool optional, repeats; /* "[client ..]" */
};
enum err verb_arguments(const struct shell_verb *v, struct verb_argument out[SHELL_ARGUMENTS], size_t *count)
    MUST_USE;

/* -- options (options.c) ---------------------------------------------------------- */
/* Where a password comes from: "so" for --so-pin-file; "" for --pin-file. */
struct shell_source {
    char purpose[SHELL_PURPOSE];
    const char *file; /* or */
    int fd;           /* -1 */
};
struct shell_options {
#define OPTION(name, field, scope, help) const char *field;
#define FLAG(name, field, scope, help) bool field;
#define LIST(name, field, scope, help)                                                             \
    const char *field[SHELL_LIST];                                                                 \
    size_t field##_count;
#include "client/shell/options.def"
    struct shell_source source[SHELL_SOURCES];
    size_t source_count;
};
#define SHELL_REACH 320u
struct shell_reply;
struct shell {
    struct shell_options options;
    const struct shell_verb *verb;
    const char *argument[SHELL_ARGUMENTS];
    size_t argument_count;
    FILE *out, *err;
    bool rows_open; /* output_json_rows has begun a JSON object, which output_json ends */
    bool trouble; /* done, and what was found is bad: SHELL_TROUBLE */
    bool seals, sealed;  /* a request is to be printed instead of being sent; it was */
    unsigned challenges; /* used of --challenges */
    bool quiet;          /* what fails is not said: nobody asked for it */
    const struct shell_reply *rights; /* of whoami, where `shell` has it already */
    bool confined; /* an account's login shell (client/shell/person.c) */
    const char *line; /* that it shall run; NULL: sshd's, or lines */
    int code;      /* of the last line of `shell` */
    char reach[SHELL_REACH]; /* what --member makes of its host, for --via */
};
#define SHELL_TROUBLE 8
/* ERR_USAGE, with a sentence on s->err. */
enum err options_parse(struct shell *s, int argc, char **argv) MUST_USE;
/* Says which verbs these words may have meant. ERR_USAGE. */
enum err options_unknown(struct shell *s, const char *const *words, size_t count) MUST_USE;
/* A name, user@name or ssh://user@name:port in which nothing means something to a shell or to ssh. */
bool options_is_host(const char *text);
/* Has the verb the arguments that it needs, and no more? ERR_USAGE. */
enum err options_count(struct shell *s) MUST_USE;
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
bool option_is_own(const struct shell_verb *v, const char *name);
/* Refuses each option that s->verb would ignore (ERR_USAGE), or only warns if it just reads. */
enum err options_check(struct shell *s) MUST_USE;

const struct shell_source *options_source(const struct shell_options *o, const char *purpose);

/* -- running (run.c) ------------------------------------------------------------------ */
/* The whole command; returns its exit code. */
int shell_main(int argc, char **argv, FILE *out, FILE *err);
/* The same with what s says already. */
int shell_run(struct shell *s, int argc, char **argv);
/* As the login shell `ringkeep-shell` of an account. */
int shell_login(int argc, char **argv, FILE *out, FILE *err);
/* One sentence on stderr, and remembered for --json. Returns e. */
enum err shell_say(struct shell *s, enum err e, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* "" or what shell_say said last. */
const char *shell_said(void);
/* docs/configuration.md; every enum err has one. */
int shell_exit_code(enum err e);

/* -- verbs that are not only the daemon's ---------------------------------------------- */
enum err shell_help(struct shell *s);
enum err shell_manual(struct shell *s);
enum err shell_setup(struct shell *s);
enum err shell_init(struct shell *s);
enum err shell_cluster_create(struct shell *s);
enum err shell_cluster_recover(struct shell *s);
enum err shell_member_join(struct shell *s);
enum err shell_member_remove(struct shell *s);
enum err shell_client_init(struct shell *s);
enum err shell_client_doctor(struct shell *s);
enum err shell_client_register(struct shell *s);
enum err shell_keyring_create(struct shell *s);
enum err shell_keyring_many(struct shell *s); /* of create, with --count */
enum err shell_keyring_passwd(struct shell *s);
enum err shell_policy_list(struct shell *s);
enum err shell_policy_set(struct shell *s);
enum err shell_policy_export(struct shell *s);
enum err shell_role_set(struct shell *s);
enum err shell_role_remove(struct shell *s);
enum err shell_role_list(struct shell *s);
enum err shell_pages(struct shell *s);
enum err shell_status(struct shell *s);
enum err shell_cluster_clock(struct shell *s);
enum err shell_relay(struct shell *s);
enum err shell_seal(struct shell *s);
enum err shell_person(struct shell *s);
enum err shell_lend(struct shell *s);
enum err shell_assign(struct shell *s);
enum err shell_client_renew(struct shell *s);
enum err shell_check(struct shell *s);
enum err shell_keyring_request(struct shell *s);
enum err shell_keyring_export(struct shell *s);
enum err shell_keyring_import(struct shell *s);
enum err shell_backup_key(struct shell *s);
enum err shell_backup_create(struct shell *s);
enum err shell_backup_verify(struct shell *s);
enum err shell_backup_restore(struct shell *s);
enum err shell_backup_drill(struct shell *s);
enum err shell_smk_backup(struct shell *s);
enum err shell_smk_restore(struct shell *s);
enum err shell_smk_list(struct shell *s);
enum err shell_smk_delete(struct shell *s);
enum err shell_smk_serve(struct shell *s);
enum err shell_zeroize(struct shell *s);
enum err shell_slots(struct shell *s);
enum err shell_key_generate(struct shell *s);
enum err shell_key_list(struct shell *s);
enum err shell_key_destroy(struct shell *s);
enum err shell_key_assign(struct shell *s);
enum err shell_key_authorize(struct shell *s);
enum err shell_key_trust(struct shell *s);
enum err shell_key_distrust(struct shell *s);
enum err shell_key_import(struct shell *s);
enum err shell_key_public(struct shell *s);
enum err shell_cert_import(struct shell *s);
enum err shell_cert_sign(struct shell *s);
enum err shell_key_encapsulate(struct shell *s);
enum err shell_key_decapsulate(struct shell *s);
enum err shell_sign(struct shell *s);
enum err shell_audit_export(struct shell *s);
enum err shell_audit_verify(struct shell *s);
enum err shell_audit_search(struct shell *s);
enum err shell_audit_prove(struct shell *s);
enum err shell_verify(struct shell *s);

#endif
