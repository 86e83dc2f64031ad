/* SPDX-License-Identifier: Apache-2.0 */
/* A client request in progress, and the functions that its handler uses. A request is answered
 * exactly once, by request_reply or request_fail, which end it.
 *
 * request_core, _propose, _rollback_sync, _barrier, _see, _visible and _later are tail calls, as in
 * task.h: each calls its callback exactly once, and the handler must touch nothing afterwards. Loop
 * thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_REQUEST_H
#define RINGKEEP_APPLIANCE_REQUEST_REQUEST_H

#include "appliance/request/client.h"
#include "appliance/task/task.h"
#include "proto/frame.h"

#define REQUEST_RETRY_MS 150u
#define REQUEST_RESOLVE_MS 10000u /* from the comparison on: a resolve should not be lost */

struct request;
struct op_row;

typedef void (*request_core_cb)(struct request *r, enum err e, const struct core_reply *reply);
/* e is the outcome's error where there is an outcome; NULL: unknown or none. */
typedef void (*request_outcome_cb)(struct request *r, enum err e, const struct outcome *outcome);
typedef void (*request_index_cb)(struct request *r, enum err e, uint64_t index);
typedef void (*request_cb)(struct request *r);

struct request {
    struct task task;
    struct appliance *a;   /* the task's */
    struct client *client; /* lives as long as the request */
    const struct op_row *row;
    uint64_t number;  /* of the frame */
    uint64_t came_ns; /* state/counts.h */
    unsigned type;
    struct message_arena *arena;
    const void *message;           /* unpacked, of the row's type */
    struct session session;        /* copy; id 0: the request names none */
    const struct store_view *view; /* only while the handler runs first */
    uint64_t shown;                /* the view has everything up to there */
    bool confirmed;                /* the view holds all that was acknowledged before the request */
    bool record_shown;             /* to the core, by this request (object/transfer.c) */
    uint64_t index;                /* of the view the answer's data came from */
    void *state;                   /* the handler's, ends with state_drop */
    void (*state_drop)(void *state);
    request_core_cb core_cb;
    request_outcome_cb outcome_cb;
    request_index_cb index_cb;
    request_cb later_cb;
    char *advice;             /* replaces the usual text of a failure; owned */
    struct record_edit *edit; /* record_edit.h; owned */
    uint64_t denial;          /* policy_denial() behind an ERR_POLICY, or 0 */
    struct bytes sealed;      /* by the client, for one of this request's core calls */
    struct buf sealed_reply;
    uint64_t awaited;  /* strict.c */
    bool counts_uses;  /* policy 63 of that keyring */
    bool in_partition; /* and it has been given its turn */
    uint32_t strict;   /* policy 52 of the session's keyring when the checks were made */
    uint8_t recovery_epoch[ID_SIZE]; /* as the reply names it */
};

/* `reply` is an unpacked Ringkeep__Reply *. This fills in its error, index, recovery epoch and
 * map_epoch. */
void request_reply(struct request *r, void *reply) FREES_FIRST;
void request_fail(struct request *r, enum err e) FREES_FIRST;
/* A request_core_cb: the core's first section is the reply's data. */
void request_reply_data(struct request *r, enum err e, const struct core_reply *core) FREES_FIRST;

void request_core(struct request *r, const struct core_request *q, request_core_cb cb);
void request_propose(struct request *r,
                     const struct command_origin *origin,
                     unsigned field,
                     const void *op_message,
                     request_outcome_cb cb);
/* For a remembered outcome of a command that withdraws access: calls cb once it is settled. */
void request_settle_remembered(struct request *r,
                               const struct outcome *outcome,
                               request_outcome_cb cb);
/* Obtains an index that a majority confirms after this call. */
void request_barrier(struct request *r, unsigned most_ms, request_index_cb cb);
/* The same through `confirm`, then waits until that index and `least` are visible. */
void request_see(struct request *r, task_confirm *confirm, uint64_t least, request_index_cb cb);
void request_visible(struct request *r, uint64_t index, request_index_cb cb);
void request_visible_within(struct request *r,
                            uint64_t index,
                            unsigned most_ms,
                            request_index_cb cb);
void request_later(struct request *r, unsigned delay_ms, request_cb cb);

/* For an attempt that is logged before and after the core compares (login.c, authorize.c). If a
 * command's outcome is unknown and time remains, schedules cb to resend it and returns true. */
bool request_again(struct request *r, enum err e, const struct outcome *outcome, request_cb cb);
/* True if the core refused before comparing, or never got the request, so no attempt is counted. */
bool request_not_compared(const struct request *r, enum err e, const struct core_reply *core);
/* A new request id for what follows from the attempt. */
void request_origin(const struct request *r,
                    const uint8_t attempt_id[ID_SIZE],
                    uint64_t reserved_index,
                    struct command_origin *out);

/* Zeroed state for the handler; NULL: the request has been failed. */
void *request_state(struct request *r, size_t size, void (*drop)(void *state));

#endif
