/* SPDX-License-Identifier: Apache-2.0 */
/* A client request in progress, and the functions that its handler uses. A request is answered
 * exactly once, by request_reply or request_fail, which end it.
 *
 * The functions that take a callback are tail calls, as in task.h: the request may have ended by
 * the time they return, so the handler must touch nothing afterwards. Loop thread.
 *
 * dispatch.c checks each frame against its row of ops.def, so that no handler can forget a check. A
 * request that needs a newer state waits for it first (ahead.c, current.c, strict.c). Its handler,
 * here or in appliance/object/, then calls the core and the cluster through request.c. A write
 * gains its condition in condition.c, and within a transaction staging.c keeps the command as a
 * step instead of proposing it. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_REQUEST_H
#define RINGKEEP_APPLIANCE_REQUEST_REQUEST_H

#include "appliance/request/client.h"
#include "appliance/task/task.h"
#include "proto/frame.h"

#define REQUEST_RESOLVE_MS 10000u /* time allowed to commit a password check's result */

struct request;
struct op_row;

typedef void (*request_core_cb)(struct request *r, enum err e, const struct core_reply *reply);
/* `e` is the outcome's error. `outcome` is NULL if the command's result is not known. */
typedef void (*request_outcome_cb)(struct request *r, enum err e, const struct outcome *outcome);
typedef void (*request_index_cb)(struct request *r, enum err e, uint64_t index);
typedef void (*request_cb)(struct request *r);

struct request {
    struct task task;
    struct appliance *a;   /* same as task.a */
    struct client *client; /* lives as long as the request */
    const struct op_row *row;
    uint64_t number;     /* the frame's request number */
    uint64_t arrived_ns; /* arrival time, for latency metrics */
    unsigned type;
    unsigned flags;  /* of the frame */
    unsigned inputs; /* of a combined request (proto/inputs.h), and otherwise 0 */
    struct message_arena *arena;
    const void *message;           /* the unpacked protobuf message */
    struct session session;        /* a copy; its id is 0 if there is no session */
    const struct store_view *view; /* valid only until the handler returns */
    uint64_t shown;                /* log index that the view is known to include */
    bool confirmed;                /* the view has all writes acknowledged before arrival */
    bool repeatable;               /* it has passed the checks that precede its first view */
    bool record_shown;             /* to the core, by this request (object/transfer.c) */
    uint64_t index;                /* log index to report in the reply */
    void *state;                   /* the handler's state; freed after state_drop */
    void (*state_drop)(void *state);
    request_core_cb core_cb;
    request_outcome_cb outcome_cb;
    request_index_cb index_cb;
    request_cb later_cb;
    char *advice;                        /* replaces the usual text of a failure; owned */
    struct record_edit *edit;            /* the record edit in progress; owned */
    struct destroy_check *destroy_check; /* owned */
    uint64_t trust_version;              /* the record version that trust.c has asked about */
    uint64_t denial;                     /* policy_denial() behind the error, or 0 */
    struct bytes sealed; /* the core call that the client sealed for its secure channel */
    struct buf sealed_reply;
    uint64_t awaited;     /* log index that strict_everywhere waits for */
    bool is_attempt;      /* included in appliance.attempts */
    bool counts_uses;     /* the keyring has policy 63 (count_uses) */
    bool in_partition;    /* already charged to its partition's rate limit */
    bool has_state;       /* the object that it destroys or replaces has a sealed state */
    bool only_destroys;   /* the applier has judged a command that frees space */
    uint64_t partition;   /* the row of rates.h that counts a combined request's inputs */
    uint32_t strict;      /* policy 52 of the session's keyring when the checks were made */
    uint64_t transaction; /* stages its command in this one (staging.h), unless 0 */
    uint64_t transaction_serial;
    uint8_t recovery_epoch[ID_SIZE]; /* storage for the reply's field */
    bool asks_reseal;                /* one of its session objects is not under this SMK: */
    uint8_t smk_id[ID_SIZE];
    /* The stored objects that it has looked up. Set key_count to 0 if that was no use of them. */
    struct request_key {
        uint8_t object_id[ID_SIZE];
        uint64_t handle;
    } key[LIMIT_MODULE_KEYS];
    unsigned key_count;
    unsigned stateless; /* a bit for each of them whose blob shows that it has no state */
    unsigned use_kind;  /* the enum last_use_kind that a success records */
};

/* `reply` is an unpacked Ringkeep__Reply *. This fills in its error, index, recovery epoch and
 * map_epoch. */
void request_reply(struct request *r, void *reply) FREES_FIRST;
void request_fail(struct request *r, enum err e) FREES_FIRST;
/* Records a result of `calls` inputs in the metrics, the use counts and the security log. The two
 * functions above do this, except for a combined request that succeeds. */
void request_note(struct request *r, enum err e, unsigned calls);
/* Notes a stored object, whose use is recorded if the request is of a type that uses keys and
 * succeeds. If a key's state refuses it, that is recorded instead. */
void request_uses_key(struct request *r,
                      const uint8_t object_id[ID_SIZE],
                      uint64_t handle,
                      bool has_state);
/* Returns whether e is ERR_OK. If it is not, the request has failed and is freed. */
MUST_USE static inline bool request_require(struct request *r, enum err e)
{
    if (e != ERR_OK) {
        request_fail(r, e);
    }
    return e == ERR_OK;
}
/* A request_core_cb that replies with the result alone. `core` is ignored. */
void request_reply_empty(struct request *r, enum err e, const struct core_reply *core) FREES_FIRST;
/* A request_core_cb that replies with the first section of the core's reply as the data. */
void request_reply_data(struct request *r, enum err e, const struct core_reply *core) FREES_FIRST;

void request_core(struct request *r, const struct core_request *q, request_core_cb cb);
void request_propose(struct request *r,
                     const struct command_origin *origin,
                     unsigned field,
                     const void *op_message,
                     request_outcome_cb cb);
/* Passes the stored outcome of a command that withdraws access to cb, once settled (settle.h). */
void request_settle_remembered(struct request *r,
                               const struct outcome *outcome,
                               request_outcome_cb cb);
/* Obtains an index that a majority confirms after this call. */
void request_barrier(struct request *r, unsigned timeout_ms, request_index_cb cb);
/* Obtains a confirmed index from `confirm`, then waits until it and `min_index` are visible. */
void request_await_confirmed(struct request *r,
                             task_confirm *confirm,
                             uint64_t min_index,
                             request_index_cb cb);
/* Waits until a new read index is visible. timeout_ms applies to each of the two steps. */
void request_read_within(struct request *r, unsigned timeout_ms, request_index_cb cb);
void request_visible(struct request *r, uint64_t index, request_index_cb cb);
void request_visible_within(struct request *r,
                            uint64_t index,
                            unsigned timeout_ms,
                            request_index_cb cb);
void request_later(struct request *r, unsigned delay_ms, request_cb cb);

/* For an attempt that is logged before and after the core compares (login.c, authorize.c). If a
 * command's outcome is unknown and time remains, schedules cb to resend it and returns true. */
bool request_again(struct request *r, enum err e, const struct outcome *outcome, request_cb cb);
/* True if the core refused before comparing, or never got the request, so no attempt is counted. */
bool request_not_compared(const struct request *r, enum err e, const struct core_reply *core);
/* Sets a short deadline for the next command, so that the client of a cut-off member fails over. */
void request_limit_wait(struct request *r);
/* Builds the origin, with a new request id, of a command that follows a reserved attempt. */
void request_origin(const struct request *r,
                    const uint8_t attempt_id[ID_SIZE],
                    uint64_t reserved_index,
                    struct command_origin *out);

/* Allocates zeroed state for the handler. If out of memory, fails the request and returns NULL. */
void *request_state(struct request *r, size_t size, void (*drop)(void *state));
void request_drop_state(struct request *r);

#endif
