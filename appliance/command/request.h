/* SPDX-License-Identifier: Apache-2.0 */
/* An administrative request in progress, and the functions that its handler uses. A request ends
 * exactly once, by admin_done or admin_fail, which close its core login and free its state. The
 * reply is sent after the audit record is written (record.h).
 *
 * Functions that call the core or the cluster are tail calls. Their callbacks run only on success;
 * a failure ends the request with the error and advice. Loop thread.
 *
 * The admin listeners, REST and the console all start their commands here, so that one set of rules
 * holds for them. table.c supplies the command's row of admin.def, by which access.c judges the
 * account, and current.c lets the store catch up before the handler reads it. The handler
 * (handlers.h) resolves names with find.c and builds its reply with fields.c. A dry run gets the
 * command's preview instead (preview.c). */
#ifndef RINGKEEP_APPLIANCE_COMMAND_REQUEST_H
#define RINGKEEP_APPLIANCE_COMMAND_REQUEST_H

#include "appliance/command/table.h"
#include "appliance/command/record.h"
#include "appliance/task/task.h"
#include "proto/frame.h"

typedef void (*admin_core_cb)(struct admin_request *r, const struct core_reply *core);
typedef void (*admin_outcome_cb)(struct admin_request *r, const struct outcome *outcome);
typedef void (*admin_cb)(struct admin_request *r);

#define ADMIN_ROWS 512u /* maximum per reply; the `after` argument requests the next page */

struct admin_request {
    struct task task;
    struct appliance *a; /* same as task.a */
    struct server_conn *conn;
    const struct admin_who *who; /* the caller; borrowed from the connection */
    const struct admin_row *row;
    const struct admin_handler *handler;
    uint64_t number; /* the frame's request number */
    struct message_arena *arena;
    const void *message; /* Ringkeep__AdminRequest */
    void *reply;         /* Ringkeep__AdminReply, owned */
    void *open_row;      /* the open Ringkeep__AdminRow, or NULL for top-level fields */
    uint64_t handle;     /* core handle of the login, or 0 */
    unsigned role;       /* the role whose password is being checked, or 0 */
    const char *purpose; /* of the envelope that was read last, or NULL; in `message` */
    bool delegation;     /* the login uses a delegation token */
    bool dry_run;        /* only report what the command would do */
    bool half_done;      /* a change is committed, so a failure becomes ERR_UNKNOWN_OUTCOME */
    bool outdated;       /* there is a majority, but it has not confirmed this member's state */
    bool delays_switch;  /* an SMK rollover waits for this request */
    bool failed_memory;  /* a field could not be allocated, so the request will fail */
    void *state;
    void (*state_drop)(void *state);
    const char *doing; /* names the operation in an error message */
    admin_core_cb core_cb;
    admin_outcome_cb outcome_cb;
    admin_cb next, act;
    struct command_record record;
    struct secret
        saved_request;        /* the last core request, encoded, to repeat it once it is approved */
    struct record_edit *edit; /* record_edit.h; owned */
    uint32_t unlocks;         /* the keyring role whose failed logins `edit` clears, or 0 */
    enum err error;           /* a failure's code, kept while its audit record is written */
    char *advice;             /* that failure's message; owned */
};

/* Starts a request from an unvalidated frame. Holds the connection. `handlers` has one entry for
 * each row. */
void admin_request_begin(struct appliance *a,
                         struct server_conn *conn,
                         const struct frame *frame,
                         const struct admin_handler *handlers);
void admin_done(struct admin_request *r) FREES_FIRST;
/* text is advice for the user; NULL uses appliance_advice. */
void admin_fail(struct admin_request *r, enum err e, const char *text) FREES_FIRST;
/* Returns whether e is ERR_OK. If it is not, the request has failed and is freed. */
MUST_USE static inline bool admin_require(struct admin_request *r, enum err e)
{
    if (e != ERR_OK) {
        admin_fail(r, e, NULL);
    }
    return e == ERR_OK;
}
static inline void admin_finish(struct admin_request *r, enum err e)
{
    if (admin_require(r, e)) {
        admin_done(r);
    }
}
/* The command-specific message for e, or NULL to use the general one (error_text.c). */
const char *admin_error_text(const char *command, enum err e);
/* Like admin_error_text, for a login with a delegation token. */
const char *admin_delegation_error_text(enum err e);
void *admin_state(struct admin_request *r, size_t size, void (*drop)(void *state));

/* Add a field to the open row, or else to the reply. Name and value are copied. */
void admin_text(struct admin_request *r, const char *name, const char *text);
void admin_number(struct admin_request *r, const char *name, uint64_t number);
void admin_data(struct admin_request *r, const char *name, struct bytes data);
void admin_hex(struct admin_request *r, const char *name, struct bytes data); /* as text */
/* Adds advice that stays off the standard output of every release's command line. */
void admin_notice(struct admin_request *r, const char *text);
void admin_row_begin(struct admin_request *r);
/* Adds the fields fingerprint and fingerprint_hex of this member's core. */
void admin_put_fingerprint(struct admin_request *r);
void admin_row_end(struct admin_request *r); /* fields go to the reply again */
size_t admin_row_count(const struct admin_request *r);

/* Look up an argument's text or binary data by name. They return NULL or false if it is absent. */
const char *admin_argument(const struct admin_request *r, const char *name);
bool admin_argument_data(const struct admin_request *r, const char *name, struct bytes *out);
/* Finds the password envelope for `purpose`. Returns ERR_USAGE if it is missing or malformed. */
enum err admin_envelope(struct admin_request *r,
                        const char *purpose,
                        struct bytes *challenge,
                        struct bytes *envelope) MUST_USE;

/* Logs `role` in to the core with the envelope for `purpose`, sets r->handle and calls next. */
void admin_login(struct admin_request *r, const char *purpose, unsigned role, admin_cb next);
/* Opens the newest view and, unless row is NULL, reads the cluster's row. The caller owns both. On
 * error, fails the request and returns false. */
struct Ringkeep__ClusterRow;
bool admin_view(struct admin_request *r,
                struct store_view **view,
                struct Ringkeep__ClusterRow **row) MUST_USE;
/* Puts the replicated cluster record into section 2 of q. It points into *row, which the caller
 * owns and must keep until after admin_core. On error, fails the request and returns false. */
bool admin_cluster_record(struct admin_request *r,
                          struct core_request *q,
                          struct Ringkeep__ClusterRow **row) MUST_USE;
void admin_core(struct admin_request *r,
                const struct core_request *q,
                const char *doing,
                admin_core_cb cb);
void admin_propose(struct admin_request *r,
                   unsigned field,
                   const void *op_message,
                   const char *doing,
                   admin_outcome_cb cb);
/* Waits until a barrier commits and is visible here. Granting privileges requires a quorum. */
void admin_quorum(struct admin_request *r, admin_cb next);
/* Combines admin_login and admin_quorum, for actions that grant privileges. */
void admin_act(struct admin_request *r, const char *purpose, unsigned role, admin_cb act);
/* Before a list: waits until everything that any member has acknowledged is visible. Without a
 * quorum the list shows this member's state, and its field `as_of` says so. */
void admin_read_barrier(struct admin_request *r, admin_cb next);
/* Precedes every command. Asks a majority if the command, or its caller, may name something new. */
void admin_catch_up(struct admin_request *r, admin_cb next);
/* Waits until this member's store shows the index. */
void admin_visible(struct admin_request *r, uint64_t index, admin_cb next);
/* Callbacks for a command whose last step is admin_propose or admin_core. */
void admin_done_when_visible(struct admin_request *r, const struct outcome *outcome);
void admin_done_after_core(struct admin_request *r, const struct core_reply *core);
void admin_later(struct admin_request *r, unsigned delay_ms, admin_cb next);
/* Refreshes the core's status. */
void admin_refresh(struct admin_request *r, admin_cb next);

#endif
