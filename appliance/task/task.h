/* SPDX-License-Identifier: Apache-2.0 */
/* A task is an asynchronous request or periodic job. It calls the core and the cluster, and
 * completes exactly once. It is embedded in its owner, which sets its deadline.
 *
 * Calls are never canceled. If the client disconnects, the task runs to completion and the listener
 * drops the reply. If the daemon stops, pending waits end with an error. An owner must therefore
 * live until all its calls have completed. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_TASK_TASK_H
#define RINGKEEP_APPLIANCE_TASK_TASK_H

#include "appliance/task/appliance.h"
#include "keyring/apply/revocation.h"
#include "keyring/store/command.h"

#define TASK_RETRY_MS 150u /* the pause before a command is proposed again */

struct task {
    struct appliance *a;
    void *owner;               /* the `arg` of all callbacks of tail calls */
    uint64_t deadline_ms;      /* monotonic */
    struct core_origin origin; /* for the audit log; zero for the member's own work */
    bool asked;                /* the last task_core request was sent to the core */
    /* State of the current wait, private to task.c and settle.c. */
    bool leased; /* before the proposal, the command affected a keyring with leases */
    unsigned timeout_ms;
    uint64_t index, until_ms; /* until_ms is on the boot clock */
    union {
        replica_index_cb index;
        replica_outcome_cb outcome;
    } cb;
    struct revocation_target taking; /* the access that the proposed command withdraws */
    struct outcome outcome;          /* held until the command is settled */
};

void task_begin(struct task *t, struct appliance *a, unsigned ms, void *owner);
/* Extends the deadline to at least ms from now. */
void task_extend(struct task *t, unsigned ms);
unsigned task_remaining_ms(const struct task *t); /* at least 1 */
bool task_expired(const struct task *t);

/* task_ask and task_send calls may overlap. On ERR_OK, cb is called once; otherwise never. */
enum err task_ask(const struct task *t,
                  const struct core_request *q,
                  core_reply_cb cb,
                  void *arg) MUST_USE;
/* Builds a command from its message and its field in Command's oneof, and proposes it. origin may
 * be NULL; its recovery epoch is filled in here. */
enum err task_send(const struct task *t,
                   const struct command_origin *origin,
                   unsigned field,
                   const void *op_message,
                   replica_outcome_cb cb,
                   void *arg) MUST_USE;

/* The functions below are tail calls. Each calls cb exactly once, possibly before it returns, so
 * the caller must not touch the task afterwards. */
void task_core(struct task *t, const struct core_request *q, core_reply_cb cb);
/* Calls task_send, then cb once the outcome is known and settled (settle.h). If there is an
 * outcome, e is its error; a different e means that the command was applied but not settled. */
void task_propose(struct task *t,
                  const struct command_origin *origin,
                  unsigned field,
                  const void *op_message,
                  replica_outcome_cb cb);
/* Settles an earlier attempt's stored outcome, then calls cb. Waits only if `leased` is set. */
void task_settle_remembered(struct task *t,
                            const struct outcome *outcome,
                            bool leased,
                            replica_outcome_cb cb);
/* Waits until the index is visible on this member, or fails with ERR_LAGGING after timeout_ms. */
void task_visible(struct task *t, uint64_t index, unsigned timeout_ms, replica_index_cb cb);
/* Obtains, within timeout_ms, a log index that a majority confirms after this call. */
typedef enum err task_confirm(struct cluster *c,
                              unsigned timeout_ms,
                              replica_index_cb cb,
                              void *arg);
void task_index(struct task *t, task_confirm *confirm, unsigned timeout_ms, replica_index_cb cb);
/* Like task_index, then waits until that index and min_index are visible on this member. An error
 * with index 0 means that no majority confirmed one. timeout_ms applies to each wait. */
void task_await_confirmed(struct task *t,
                          task_confirm *confirm,
                          uint64_t min_index,
                          unsigned timeout_ms,
                          replica_index_cb cb);

#endif
