/* SPDX-License-Identifier: Apache-2.0 */
/* Applies committed log entries to the store, off the loop thread.
 *
 * The loop passes in copies of committed commands in order (applier_add), and reports how far the
 * log is applied (applier_mark), which includes barriers and configurations. One job at a time
 * applies the queued commands in the open store transaction and posts their outcomes. It commits
 * after LIMIT_GROUP_COMMIT_MS, later under heavy load, or at once if a reader is waiting.
 *
 * No copies are kept for replay. Once a damaged row has forced a transaction to abort, this process
 * applies nothing more. Make all calls on the loop thread; `fatal` may be called on the executor's
 * thread. */
#ifndef RINGKEEP_RAFT_GLUE_APPLIER_H
#define RINGKEEP_RAFT_GLUE_APPLIER_H

#include "base/executor.h"
#include "base/limits.h"
#include "keyring/apply/apply.h"

struct uv_loop_s;
struct applier;

struct applier_options {
    struct uv_loop_s *loop;
    const struct executor *executor;
    struct store *store;
    uint64_t stored; /* the store's index at startup */
    bool hold;       /* apply nothing until another state is adopted */
    /* Reports the outcome of an entry that was added as `mine`, in log order. */
    void (*on_outcome)(void *arg, uint64_t index, const struct outcome *outcome);
    void (*on_visible)(void *arg, uint64_t index);
    /* The command at `index` hit a damaged row. The applier is now held and reports no more
     * outcomes. */
    void (*on_damage)(void *arg, uint64_t index);
    void (*fatal)(void *arg, const char *reason);
    void (*outdated)(void *arg, const char *reason); /* like `fatal`, for a too new command */
    void *arg;
};

enum err applier_open(const struct applier_options *options, struct applier **out) MUST_USE;
/* Queues a copy of a committed command. With `mine`, its outcome is reported. ERR_NOMEM. */
enum err applier_add(struct applier *a, uint64_t index, struct bytes command, bool mine) MUST_USE;
/* Declares that all commands up to `index` have been added. */
void applier_mark(struct applier *a, uint64_t index);
/* Sets the lowest index that a reader is waiting for, or 0 if none is waiting. */
void applier_want(struct applier *a, uint64_t index);
/* Posts a job if one is due. Outcomes may arrive before this returns, so never call it inside
 * libraft. */
void applier_kick(struct applier *a);
/* Makes the next job commit the open transaction immediately. */
void applier_flush(struct applier *a);
/* Whether every added command is durably committed. Until then, a snapshot would discard log
 * entries that the store still needs (docs/internals/replication.md 5). */
bool applier_is_durable(const struct applier *a);
uint64_t applier_added(const struct applier *a); /* the last command's index */
/* Replaces the store's state with another member's staged state, between two jobs, and takes
 * ownership of `staged`. The loop later calls cb with ERR_OK, or with ERR_REFUSED if the store has
 * caught up by itself. Any other failure is fatal. One at a time. */
void applier_adopt(struct applier *a,
                   struct store_staged *staged,
                   void (*cb)(void *arg, enum err e),
                   void *arg);
bool applier_is_held(const struct applier *a);
uint64_t applier_applied(const struct applier *a);
uint64_t applier_visible(const struct applier *a); /* last index in the committed store */
size_t applier_bytes(const struct applier *a);     /* size of the unapplied commands */
/* Runs `work` on the executor between two jobs, with the open transaction or NULL, then
 * `done` on the loop. ERR_BUSY. One at a time; not after applier_stop. */
typedef void (*applier_visit_cb)(void *arg, struct store_txn *open);
enum err applier_visit(struct applier *a,
                       applier_visit_cb work,
                       void (*done)(void *arg),
                       void *arg) MUST_USE;
/* Posts the remaining commands and a commit, and accepts no more. The applier is not freed, since
 * the executor still refers to it. */
void applier_stop(struct applier *a);

#endif
