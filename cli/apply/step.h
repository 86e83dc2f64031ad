/* SPDX-License-Identifier: Apache-2.0 */
/* What the steps of apply.h share. The same code plans and acts: while `planning` is set, step_take
 * only checks that a step's secrets are at hand. */
#ifndef RINGKEEP_CLI_APPLY_STEP_H
#define RINGKEEP_CLI_APPLY_STEP_H

#include <jansson.h>

#include "cli/apply/declaration.h"
#include "cli/format.h"
#include "proto/state.h"

struct apply {
    struct cli *s;
    const struct declaration *d;
    FILE *progress;
    json_t *changes;
    bool planning;
    bool gave_up; /* a wait has expired, so another attempt is pointless */
    size_t planned, taken;
    uint64_t wait_ms;
    json_t *status[LIMIT_MEMBERS];         /* of each declared member */
    const struct declared_member *serving; /* takes the cluster's commands; NULL: no cluster */
    struct policy_set hsm;                 /* the serving core's policies, once applied */
    /* The command line describes the state, not a file. The PO's and CO's passwords then come from
     * its options or a prompt, once each, and the one declared member stands for all. */
    bool attended;
    /* `setup` has read all passwords, and leaves every check of them and of policies to the core.
     */
    bool unchecked;
    struct cli_password po, co;
};

/* Calls `converge`, and again after a transient error. Then releases and wipes what `a` holds. */
enum err apply_run(struct apply *a, enum err (*converge)(struct apply *a)) MUST_USE;

#define STEP_POLICIES (POLICY_NUMBERS * (LIMIT_NAME + 12u))
/* One change. Between step_begin and step_take, the caller may add to `ask` or set `run`. */
struct step {
    struct apply *a;
    const struct declared_member *at;
    struct cli cli;     /* the command line, aimed at that member and with the declared passwords */
    struct cli_ask ask; /* the admin request, if there is one */
    enum err (*run)(struct step *x); /* makes the change; if NULL, `ask` is sent */
    void *arg;
    bool as_client;                /* a keyring role logs in through cli.options.config */
    struct policy_changes changes; /* those of step_policies, and their text */
    char policies[STEP_POLICIES];
};
/* `command` is a name from the command tables. The arguments may be NULL. */
void step_begin(struct step *x,
                struct apply *a,
                const struct declared_member *at,
                const char *command,
                const char *first,
                const char *second);
/* Supplies a password from a file, unless that is NULL. */
void step_password(struct step *x, const char *purpose, const char *file);
/* Supplies a password from memory, which is read when the step runs. */
void step_secret(struct step *x, const char *purpose, const struct cli_password *p);
/* Turns a role's password into the initial one that precedes it, so that an interrupted run can
 * resume without having stored that. */
void step_derive_initial(struct cli_password *p);
/* Checks the officers' passwords that the command needs. Unless planning, it also refuses to use a
 * role's last attempt. */
enum err step_check(struct step *x) MUST_USE;
/* Checks, announces and makes the change. The format gives its subject. */
enum err step_take(struct step *x, const char *format, ...) MUST_USE
    __attribute__((format(printf, 2, 3)));
/* Sends an admin command that only reads. The fields and rows of its reply replace *reply. */
enum err step_query(struct apply *a,
                    const struct declared_member *at,
                    const char *command,
                    const char *argument,
                    json_t **reply,
                    struct failure *f) MUST_USE;
/* The same, but it reports the failure. */
enum err step_read(struct apply *a,
                   const struct declared_member *at,
                   const char *command,
                   const char *argument,
                   json_t **reply) MUST_USE;
/* Refuses if the role in the reply of `hsm roles` or `keyring roles` has too few attempts left. */
enum err step_check_attempts(struct apply *a,
                             const json_t *roles,
                             const char *role,
                             const char *owner) MUST_USE;

/* Gives x the wanted policy values that differ, if there are any. They are those of the
 * keyring or, with NULL, of the core. Refuses invalid changes and, if the core or keyring
 * exists, destructive ones. */
enum err step_policies(struct step *x,
                       const char *keyring,
                       bool exists,
                       const struct policy_changes *wanted) MUST_USE;

/* The error for something else that is in the way. `app add` keeps ERR_EXISTS for its application.
 */
static inline enum err apply_obstacle(const struct apply *a)
{
    return a->attended ? ERR_USAGE : ERR_EXISTS;
}

/* Whether a member was unreachable, busy or without a majority. */
bool step_is_transient(enum err e);
/* Sleeps briefly. Returns false once limit_ms have passed since *since_ms, which starts as 0. */
bool step_pause(uint64_t *since_ms, uint64_t limit_ms);

/* The first of a reply's rows in which the field has this text, or NULL. */
const json_t *step_row(const json_t *reply, const char *field, const char *text);

/* The member's state in its latest status. */
enum state_member step_state(const struct apply *a, const struct declared_member *m);

/* -- the steps, in order -- */
/* Waits for every member's status, and refuses members that do not fit together. */
enum err apply_survey(struct apply *a) MUST_USE;
enum err apply_unseal(struct apply *a) MUST_USE;
/* Creates the cluster, joins members, and sets their policies and backup schedules. */
enum err apply_members(struct apply *a) MUST_USE;
/* Its parts, for `setup`. The first initializes a core, or sets its policies. */
enum err apply_core(struct apply *a, const struct declared_member *m) MUST_USE;
enum err apply_create_cluster(struct apply *a) MUST_USE;
enum err apply_join(struct apply *a, const struct declared_member *m, const char *token) MUST_USE;
/* Sets the grace period of new keyrings, if one is declared. */
enum err apply_key_grace(struct apply *a) MUST_USE;
enum err apply_clients(struct apply *a) MUST_USE;
enum err apply_keyrings(struct apply *a) MUST_USE; /* with assignments, passwords and policies */
size_t apply_declared_policy(const struct declared_keyring *k,
                             enum policy number,
                             size_t otherwise);
enum err apply_client_roles(struct apply *a) MUST_USE; /* the role in each ringkeep.conf */
void apply_client_slots(struct apply *a); /* a cache, so it does not count as a change */

/* A keyring's role, and what it takes to create it. */
struct wanted_role {
    const char *keyring;
    const char *config; /* of an assigned client */
    unsigned role;
    const struct cli_password *officer, *password;
};
/* Creates the role and replaces its initial password, unless the reply of `keyring roles` shows
 * that this is done. `roles` is NULL while the keyring is only planned. */
enum err apply_role(struct apply *a, struct wanted_role *w, const json_t *roles) MUST_USE;
/* Adds the role to a ringkeep.conf that names none, and `relogin` unless it mentions that. */
enum err apply_write_role(struct cli *s, const char *path, unsigned role) MUST_USE;

/* Changes the password of a keyring role from that of purpose "" to that of "new". x->arg points to
 * the role. It is a `run` for the step `keyring password`. */
enum err apply_change_password(struct step *x) MUST_USE;
/* Waits until the members have what the serving one has applied, because a client may ask any. */
enum err apply_await_members(struct apply *a) MUST_USE;
/* Waits until the client with this configuration sees the keyring. */
enum err apply_await_slot(struct apply *a, const char *config, const char *label) MUST_USE;
/* Reads a PEM or DER public key as a SubjectPublicKeyInfo. */
enum err apply_public_key(struct cli *s, const char *path, struct buf *spki) MUST_USE;
/* Whether the client has a directory with this file, whose path is written to `out`. */
bool apply_client_has(const struct declared_client *c, const char *name, char out[CLI_PATH]);
/* Reads a list from the serving member once that is current. Without a cluster, it does nothing. */
enum err apply_list(struct apply *a,
                    const char *command,
                    const char *argument,
                    json_t **reply) MUST_USE;

#endif
