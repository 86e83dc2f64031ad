/* SPDX-License-Identifier: Apache-2.0 */
/* Sends admin requests to one member, with their passwords sealed to its core. Nothing in this
 * directory prints, prompts or knows the command line: a failure returns its error, and leaves its
 * text in link->failure. One thread. */
#ifndef RINGKEEP_CLI_ADMIN_ADMIN_H
#define RINGKEEP_CLI_ADMIN_ADMIN_H

#include <limits.h>
#include <sys/types.h>

#include "cli/admin/failure.h"
#include "proto/answer.h"
#include "proto/delegation.h"
#include "proto/envelope.h"

struct Ringkeep__AdminRequest;
struct Ringkeep__AdminReply;
struct Ringkeep__AdminField;
struct message_arena;

/* How to reach a member, and whom to trust there. All zero means this machine's member. */
struct admin_link {
    const char *socket;
    const char *via;  /* a shell command whose standard input and output replace the socket */
    const char *pins; /* the file of pinned cores, or NULL for the user's own */
    const char *peer; /* the id of another member, to which this one passes the calls; or NULL */
    bool confined;    /* an account's login shell, which uses root's pins and stores none */
    /* A file of challenges that were fetched over REST, and how many of them are used up. */
    const char *challenges;
    unsigned *challenges_used;
    bool raises_suite; /* the request is `cluster suite`, so suite 2 is used as soon as offered */
    /* Receives what a person should know although the call succeeds. It may be NULL. */
    void (*notice)(void *arg, const char *text);
    void *notice_arg;
    /* Receives the purpose of a password that the member has found wrong. It may be NULL. */
    void (*refused)(const char *purpose);
    struct failure failure;
};

/* -- replies (reply.c) -------------------------------------------------------------------- */
struct cli_reply {
    struct message_arena *arena;
    struct Ringkeep__AdminReply *reply;
    bool sent;                  /* the complete request was sent */
    struct cli_reply *previous; /* further pages, which own some of the rows */
    void *rows;                 /* the array of all pages' rows, or NULL */
};
void cli_reply_drop(struct cli_reply *r);
#define REPLY_SCOPED __attribute__((cleanup(cli_reply_drop))) struct cli_reply
/* Whether a command that failed with e may have taken effect anyway: its reply was lost, or reports
 * a problem other than a refusal. */
static inline bool cli_reply_unsure(const struct cli_reply *r, enum err e)
{
    return r->sent && (r->reply == NULL || !err_is_refusal(e) || e == ERR_PROTOCOL);
}
/* Moves the rows of `page` to the end of `all`, and leaves `page` empty. */
enum err cli_reply_join(struct cli_reply *all, struct cli_reply *page) MUST_USE;
/* Returns the reply's field of this name, or NULL. */
const struct Ringkeep__AdminField *admin_socket_field(const struct cli_reply *r, const char *name);
uint64_t admin_socket_number(const struct cli_reply *r, const char *name);   /* 0 if missing */
const char *admin_socket_text(const struct cli_reply *r, const char *name);  /* "" if missing */
struct bytes admin_socket_data(const struct cli_reply *r, const char *name); /* empty if missing */
/* Describes a reply that lacks this field. Returns ERR_PROTOCOL. */
enum err admin_reply_lacks(struct failure *f, const char *name) MUST_USE;
/* Reads a bytes field of exactly `size` bytes. */
enum err admin_reply_bytes(struct failure *f,
                           const struct cli_reply *r,
                           const char *name,
                           uint8_t *out,
                           size_t size) MUST_USE;

/* -- calls (call.c) ----------------------------------------------------------------------- */
#define CLI_ARGUMENTS 16u
#define CLI_EXTRAS 8u
struct cli_extra {
    const char *name; /* a request argument in addition to the positional ones */
    struct bytes data;
    const char *text; /* sent instead of `data` unless NULL */
};

struct cli_password {
    uint8_t data[LIMIT_PASSWORD + 2];
    size_t size;
};
void password_wipe(struct cli_password *p);
#define PASSWORD_SCOPED __attribute__((cleanup(password_wipe))) struct cli_password
/* Returns the display name of a login's password, such as "HSM SO password". */
const char *password_name(const struct answer_login *login);

struct admin_passwords {
    struct answer_login login[ANSWER_LOGINS_MAX];
    struct cli_password password[ANSWER_LOGINS_MAX]; /* a login's may be a delegation token */
    size_t count;
    struct cli_password fresh; /* the new password of a change; at most one per command */
    uint8_t ts[ENVELOPE_TS];   /* shared by all envelopes; it opens sealed fields of the reply */
};
/* Prepares *out for these logins. The caller then fills in the passwords. */
enum err admin_passwords_begin(struct failure *f,
                               const struct answer_login *logins,
                               struct admin_passwords *out) MUST_USE;
void admin_passwords_wipe(struct admin_passwords *p);
#define ADMIN_PASSWORDS_SCOPED __attribute__((cleanup(admin_passwords_wipe))) struct admin_passwords

struct admin_call {
    const char *command;         /* either name of a row of admin.def */
    const char *const *argument; /* the positional arguments */
    size_t argument_count;
    const struct cli_extra *extra;
    size_t extra_count;
    const struct admin_passwords *passwords; /* NULL for none */
    const uint8_t *keyring_id;               /* for logins of a keyring role */
    bool new_core;                           /* skip the check of the pinned core, as for `init` */
    bool dry_run;
    const char *confirm; /* the name of a loss's target, or NULL */
};
/* Seals the passwords, sends the request and returns the reply's error. r must be {0} or an earlier
 * reply, which is freed. After a refusal, r holds the member's reply. */
enum err admin_call(struct admin_link *link,
                    const struct admin_call *call,
                    struct cli_reply *r) MUST_USE;
/* The same for a call without passwords, but r gets the rows of all pages of a list. */
enum err admin_call_pages(struct admin_link *link,
                          const struct admin_call *call,
                          struct cli_reply *r) MUST_USE;
/* Calls admin_call_pages for a command with one argument, or with none if `argument` is NULL. */
enum err admin_query(struct admin_link *link,
                     const char *command,
                     const char *argument,
                     struct cli_reply *r) MUST_USE;
/* Builds the request and passes it to `deliver`, whose result it returns. With `for_rest`, a dry
 * run keeps the plain command name, as its route does. */
typedef enum err (*admin_deliver_cb)(void *arg, const struct Ringkeep__AdminRequest *request);
enum err admin_call_build(struct admin_link *link,
                          const struct admin_call *call,
                          bool for_rest,
                          admin_deliver_cb deliver,
                          void *arg) MUST_USE;

/* -- connections (link.c) ----------------------------------------------------------------- */
/* Returns true if this process runs as the Unix user of a Ringkeep account. */
bool admin_socket_is_account(void);
/* Whether the web console has passed this on standard input (proto/client_files.h). */
bool cli_stdin_is(const char *what);
/* Returns `socket` or, if that is NULL, the path of this machine's member. */
const char *admin_link_path(const char *socket);
/* Sends a complete request, and returns the reply's error. r is as in admin_call. */
enum err admin_link_ask(struct admin_link *link,
                        const struct Ringkeep__AdminRequest *request,
                        struct cli_reply *r) MUST_USE;
/* Ends the `via` command, which is otherwise kept for the next request that names it. */
void admin_socket_end(void);

struct admin_relay {
    int fd;
    pid_t command; /* the `via` process, or 0 for a direct connection */
};
/* Opens a connection for several requests, each sent with admin_link_ask_at. */
enum err admin_link_open(struct admin_link *link, struct admin_relay *out) MUST_USE;
enum err admin_link_ask_at(struct admin_link *link,
                           int fd,
                           const struct Ringkeep__AdminRequest *request,
                           struct cli_reply *r) MUST_USE;
/* Closes the connection, and kills the `via` command unless it exits within two seconds. */
void admin_relay_close(struct admin_relay *r);

/* -- pinned cores (cores.c) --------------------------------------------------------------- */
#define CORES_OF_USER "/.config/ringkeep/cores" /* the default of --pins, after $HOME */
/* A core's id, its public identity key, and the public key AK to which passwords are sealed. */
struct known_core {
    uint8_t core_id[ID_SIZE], id_pub[32], ak_pub[32];
};
/* Fails with ERR_IDENTITY unless the core is the one pinned for this link. An unknown core is
 * pinned, with a notice. */
enum err admin_cores_check(struct admin_link *link, const struct known_core *core) MUST_USE;
/* Pins the core for this link, replacing any earlier pin, as is needed after `init`. */
enum err admin_cores_replace(struct admin_link *link, const struct known_core *core) MUST_USE;
/* Finds the file of the pins, and creates the directories of the default one. */
enum err admin_cores_file(struct admin_link *link, char out[PATH_MAX]) MUST_USE;
/* Finds out whether suite 2 is pinned for this core. With `pin`, pins it for later calls. */
enum err admin_cores_suite(struct admin_link *link,
                           const struct known_core *core,
                           bool pin,
                           bool *pinned) MUST_USE;
/* Looks up a pinned core's identity key by core id, under any link. */
bool admin_cores_has(struct admin_link *link, const uint8_t core_id[ID_SIZE], uint8_t id_pub[32]);

/* A core's fingerprint: six words from its hash, and the first bytes of its key in hex. */
#define FINGERPRINT_HASH 12u
#define FINGERPRINT_KEY 8u
#define FINGERPRINT_TEXT (ENVELOPE_WORDS_TEXT(FINGERPRINT_HASH) + 2u * FINGERPRINT_KEY + 8u)
void format_fingerprint(const uint8_t id_pub[32], char out[FINGERPRINT_TEXT]);
/* Whether a user gave the formatted fingerprint `shown`, or just its words. */
bool fingerprint_matches(const char *reported, const char *shown);

/* -- envelopes (challenge.c, challenge_file.c) -------------------------------------------- */
struct cli_challenge {
    struct known_core core;
    struct known_core voucher; /* with link->peer: the pinned core that vouches for `core` */
    uint8_t challenge[ID_SIZE];
    uint8_t cluster_id[ID_SIZE]; /* all zero if the member has no cluster yet */
    struct buf login_key, identities, suite_offer;
    size_t envelope_size; /* set by admin_challenge_seal */
};
void cli_challenge_drop(struct cli_challenge *c);
#define CHALLENGE_SCOPED __attribute__((cleanup(cli_challenge_drop))) struct cli_challenge
enum err admin_challenge_get(struct admin_link *link, struct cli_challenge *out) MUST_USE;
/* Gets a challenge from the pinned core or, with link->peer, from a core that it vouches for. */
enum err admin_challenge_checked(struct admin_link *link, struct cli_challenge *out) MUST_USE;
/* Reads the next unused challenge of link->challenges. */
enum err admin_challenge_read(struct admin_link *link, struct cli_challenge *out) MUST_USE;
/* Describes a member that has no login key yet. Returns ERR_SEALED. */
enum err admin_challenge_too_early(struct admin_link *link) MUST_USE;
/* Returns the cluster's login key, after verifying that the challenge's core or another pinned core
 * has signed it. */
enum err admin_challenge_login_key(struct admin_link *link,
                                   const struct cli_challenge *c,
                                   uint8_t out[32]) MUST_USE;
/* Recognizes a delegation token given in place of an officer's password. Yields its bytes, and the
 * secret that seals any new passwords in the request. False: p is a password. */
bool challenge_delegation(const struct answer_login *login,
                          const struct cli_password *p,
                          uint8_t out[DELEGATION_SIZE],
                          uint8_t ts[ENVELOPE_TS]);
/* Seals one of a command's passwords, together with `fresh` for a change. keyring_id is for keyring
 * roles. */
enum err admin_challenge_seal(struct admin_link *link,
                              struct cli_challenge *c,
                              const struct answer_login *login,
                              const struct cli_password *p,
                              const struct cli_password *fresh,
                              const uint8_t ts[ENVELOPE_TS],
                              const uint8_t *keyring_id,
                              uint8_t out[LIMIT_PIN_ENVELOPE]) MUST_USE;

#endif
