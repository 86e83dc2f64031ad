/* SPDX-License-Identifier: Apache-2.0 */
/* The helpers that CLI commands use: passwords, the admin socket, pinned cores, envelopes, output
 * and files. */
#ifndef RINGKEEP_CLI_INTERNAL_H
#define RINGKEEP_CLI_INTERNAL_H

#include <sys/types.h>

#include "cli/cli.h"
#include "cli/output.h"

/* -- passwords (password.c) ------------------------------------------------------- */
/* Reads from --PURPOSE-pin-file, --PURPOSE-pin-fd or the terminal, which prompts twice for a new
 * password. `what` names it in the prompt: "HSM SO password". */
enum err password_get(struct cli *s,
                      const char *purpose,
                      const char *what,
                      bool is_new,
                      struct cli_password *out) MUST_USE;
/* Like password_get with the purpose "", for a secret whose own `option`, such as "share", was not
 * given. Without a terminal, the error names that option. */
enum err password_get_for_option(struct cli *s,
                                 const char *option,
                                 const char *what,
                                 struct cli_password *out) MUST_USE;
/* Drops a file's encoding and line ending, which other programs would take as part of the PIN. */
void password_normalize(struct cli_password *p);
bool password_same(const struct cli_password *a, const struct cli_password *b);
/* Reads a password from a private regular file that the caller or root owns. One trailing newline
 * is dropped. */
enum err password_read_file(struct cli *s, const char *path, struct cli_password *out) MUST_USE;
/* Opens a file with the checks of password_read_file. The caller closes *fd unless it is -1, also
 * after an error. */
enum err password_open_file(struct cli *s, const char *path, int *fd) MUST_USE;
/* Generates 128 random bits as eight words, followed by a zero that out->size does not count. */
enum err password_generate(struct cli *s, const char *what, struct cli_password *out) MUST_USE;
/* Whether an option or the secrets file supplies this password, so that no prompt is needed. */
enum err password_is_given(struct cli *s, const char *purpose, bool *given) MUST_USE;
/* Call when a command ends. After a wrong password, it points out a likely mistake in the
 * password's file. */
void password_hint(struct cli *s, enum err e);
/* Notes that a member has found the password with this purpose wrong. */
void password_note_refusal(const char *purpose);
/* For a command that takes several passwords, and has failed with e: says which one was wrong and
 * where it came from. Returns its purpose, or "" if there is none. */
const char *password_name_refused(struct cli *s, enum err e);
/* Whether the running command has read a password from the terminal, so that a person is there. */
bool password_was_typed(void);
/* Warns about probably unintended bytes, such as a byte-order mark, in a secret that is used
 * without normalization. */
void password_warn_exact(struct cli *s, const char *path, const struct cli_password *p);

/* -- the member that the command line names (member.c) ------------------------------------ */
/* For calls of cli/admin/admin.h. Its notices go to standard error. */
struct admin_link cli_link(struct cli *s);
const char *admin_socket_path(const struct cli *s);
/* Whether a question that both a member and a client can answer goes to the member. Options decide
 * first. If this machine has both a member and a client, or neither, `preferred` does. */
bool admin_socket_answers(const struct cli *s, bool preferred);
/* Calls admin_link_ask, and reports its failure. Under `seal` it prints the command's own request
 * instead, and returns ERR_CANCELLED. */
enum err admin_socket_ask(struct cli *s,
                          const struct Ringkeep__AdminRequest *request,
                          struct cli_reply *r) MUST_USE;
/* Each of these calls its counterpart in admin.h on that member, and reports its failure. */
enum err admin_socket_hold(struct cli *s, struct admin_relay *out) MUST_USE;
enum err admin_socket_ask_at(struct cli *s,
                             int fd,
                             const struct Ringkeep__AdminRequest *request,
                             struct cli_reply *r) MUST_USE;
enum err admin_socket_lacks(struct cli *s, const char *name) MUST_USE;
enum err admin_socket_bytes(
    struct cli *s, const struct cli_reply *r, const char *name, uint8_t *out, size_t size) MUST_USE;
enum err known_cores_check(struct cli *s, const struct known_core *core) MUST_USE;
enum err known_cores_replace(struct cli *s, const struct known_core *core) MUST_USE;
bool known_cores_has(struct cli *s, const uint8_t core_id[ID_SIZE], uint8_t id_pub[32]);
enum err challenge_get(struct cli *s, struct cli_challenge *out) MUST_USE;
enum err challenge_seal(struct cli *s,
                        struct cli_challenge *c,
                        const struct answer_login *login,
                        const struct cli_password *p,
                        const struct cli_password *fresh,
                        const uint8_t ts[ENVELOPE_TS],
                        const uint8_t *keyring_id,
                        uint8_t out[LIMIT_PIN_ENVELOPE]) MUST_USE;

/* -- an account's permissions (main/rights.c) -------------------------------------------- */
/* Sends `whoami`, whose reply lists the commands that the account may run. */
enum err rights_fetch(struct cli *s, struct cli_reply *out) MUST_USE;
/* Returns true if the reply from rights_fetch lists the command. (member.c) */
bool rights_have(const struct cli_reply *rights, const char *command);
/* Call before prompting for a password. Reports ERR_ROLE with the member's message if the account
 * may not run the command. Skips the check for root on the local socket, and for commands without a
 * password, which the member refuses itself. */
enum err rights_check(struct cli *s) MUST_USE;

/* -- daemon commands (admin_command.c) ---------------------------------------------------- */
/* A password change whose role and passwords the command has already chosen. */
struct cli_change {
    unsigned role;
    struct cli_password present, next;
};
struct cli_ask {
    const struct cli_change *change; /* if NULL, the passwords are read or prompted for */
    const struct cli_command *command;
    const char *const *argument; /* the positional arguments */
    size_t argument_count;
    struct cli_extra extra[CLI_EXTRAS];
    size_t extra_count;
    const uint8_t *keyring_id; /* for logins of a keyring role */
    unsigned set_role;         /* overrides the role of a keyring's password; 0: no override */
    const struct cli_password *domain; /* a generated cluster secret, or NULL to ask */
    bool new_core;                     /* skip the check of the pinned core, as for `init` */
    uint8_t *ts; /* if not NULL, receives the secret that opens sealed fields of the reply */
};
/* Returns the call that `ask` describes, without passwords. It points into *ask. */
struct admin_call admin_command_call(const struct cli *s, const struct cli_ask *ask);
/* Sends a call whose passwords the caller has collected, and reports its failure. */
enum err admin_command_deliver(struct cli *s,
                               const struct admin_call *call,
                               struct cli_reply *r) MUST_USE;
/* Collects the command's passwords, seals each to the core, and sends the request. */
enum err admin_command_ask(struct cli *s, const struct cli_ask *ask, struct cli_reply *r) MUST_USE;
/* Gets the HSM SO's present password. Before a prompt, it warns if only one attempt is left. */
enum err admin_command_so_password(struct cli *s, struct cli_password *out) MUST_USE;
/* Sends the request without any password. */
enum err admin_command_send(struct cli *s, const struct cli_ask *ask, struct cli_reply *r) MUST_USE;
/* Looks up the id of the keyring in the first argument, by sending the admin command named in
 * `list`. */
enum err cli_keyring_id(struct cli *s, const char *list, uint8_t id[ID_SIZE]) MUST_USE;
/* Signs with --ssh-key. The result is armored text (approval/votes.c). */
enum err cli_ssh_sign(struct cli *s,
                      const char *name_space,
                      struct bytes message,
                      struct buf *signature) MUST_USE;

/* -- for REST (main/manual_rest.c) ------------------------------------------------------ */
/* These print the REST reference and the OpenAPI document for `manual`. */
enum err manual_rest(struct cli *s) MUST_USE;
enum err manual_openapi(struct cli *s) MUST_USE;

/* -- lists (admin_command.c) -------------------------------------------------------------- */
/* Sends the command, and joins all pages of its reply. */
enum err admin_command_pages(struct cli *s, struct cli_reply *r) MUST_USE;

/* -- after a join (join_progress.c) ------------------------------------------------------- */
/* Waits for the state transfer. r holds the join's reply, and is updated when the transfer ends.
 * Reports ERR_LAGGING after two minutes without progress. */
enum err join_follow_transfer(struct cli *s, struct cli_reply *r) MUST_USE;

/* -- the client library (client_use.c) ---------------------------------------------------- */
struct ringkeep_client;
enum err client_use_open(struct cli *s, struct ringkeep_client **out) MUST_USE;
void client_use_close(struct ringkeep_client **c);
#define CLIENT_SCOPED __attribute__((cleanup(client_use_close))) struct ringkeep_client
/* Finds one of the client's keyrings by label or hexadecimal id. */
enum err client_use_keyring(struct cli *s,
                            struct ringkeep_client *c,
                            const char *name,
                            uint8_t id[ID_SIZE]) MUST_USE;
/* Passes the label of each keyring of the client with this configuration to `found`. Reports
 * nothing. */
enum err client_use_labels(const char *config,
                           void (*found)(void *arg, const char *label),
                           void *arg) MUST_USE;
/* Logs in with a password, and after a wrong one reports the attempts that are left. */
enum err client_use_password(struct cli *s,
                             struct ringkeep_client *c,
                             const uint8_t id[ID_SIZE],
                             unsigned role,
                             const struct cli_password *p) MUST_USE;
/* The role of --role, or `otherwise` without it. Reports ERR_USAGE. */
enum err client_use_role(struct cli *s, unsigned otherwise, unsigned *role) MUST_USE;
enum err client_use_login(struct cli *s,
                          struct ringkeep_client *c,
                          const uint8_t id[ID_SIZE]) MUST_USE;
/* Continues the web console's login, which is on standard input. */
enum err client_use_ticket(struct ringkeep_client *c,
                           const uint8_t id[ID_SIZE],
                           unsigned role) MUST_USE;
/* Reports a failure of the client library through cli_error, with the library's explanation. */
enum err client_use_fail(struct cli *s, enum err e, const char *what);

/* -- key files (key/import.c) ----------------------------------------------------------------- */
enum err key_file_read(struct cli *s, const char *path, struct secret *out) MUST_USE;
/* Obtains the password of an encrypted key file. It is a keyfile_password_cb whose arg is the
 * struct cli. */
enum err key_file_password(void *arg, uint8_t *out, size_t capacity, size_t *size) MUST_USE;

/* -- files (file.c) ---------------------------------------------------------------------- */
enum err cli_file_read(struct cli *s, const char *path, size_t limit, struct buf *out) MUST_USE;
/* Reads a hand-written text file through base/text.h, and appends a NUL. */
enum err cli_file_text(struct cli *s, const char *path, size_t limit, struct buf *out) MUST_USE;
/* Whether this output is standard output: NULL, or a "-" on the command line. */
bool cli_file_is_standard(const struct cli *s, const char *path);
/* Creates a file or, with replace, atomically replaces the one that cli_file_target finds. The file
 * and its directory are synced. After data on standard output, messages go to standard error. */
enum err cli_file_write(
    struct cli *s, const char *path, struct bytes content, unsigned mode, bool replace) MUST_USE;
/* Reports what would keep cli_file_write from creating this file. It leaves no file behind. */
enum err cli_file_check_new(struct cli *s, const char *path) MUST_USE;
#define CLI_PATH 4096u /* equals PATH_MAX */
/* Finds the file to replace, following a symbolic link. For a device, a pipe, standard output or
 * /dev/fd/N, *into is a descriptor to write to, which the caller closes; otherwise it is -1. */
enum err cli_file_target(struct cli *s,
                         const char *path,
                         char target[CLI_PATH],
                         int *into) MUST_USE;
/* The absolute path of another Ringkeep program: beside this one, in libexec, or on PATH. The
 * second form reports its absence. */
bool cli_has_program(const char *name, char out[CLI_PATH]);
enum err cli_find_program(struct cli *s, const char *name, char out[CLI_PATH]) MUST_USE;
enum err cli_file_directory(struct cli *s,
                            const char *path) MUST_USE; /* creates it with mode 0700 */

#endif
