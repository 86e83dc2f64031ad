/* SPDX-License-Identifier: Apache-2.0 */
/* From committed entries to the store, off the loop thread.
 *
 * The loop hands over copies of committed commands in order (applier_add) and says
 * how far the log is applied (applier_mark, which barriers and configurations move
 * too). One job at a time takes what has gathered, applies it in the open store
 * transaction, posts the outcomes, then commits if it must: after
 * LIMIT_GROUP_COMMIT_MS, later where many commands come, or at once when a reader
 * waits. No copies are kept for a replay: once a transaction was dropped, which a damaged row
 * makes necessary, nothing is applied any more in this process. All calls on the loop thread;
 * `fatal` may come from the executor's thread. */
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
    uint64_t stored; /* index of the store as found */
    bool hold;       /* nothing is applied before another state is adopted */
    /* Outcome of an entry added as `mine`; in the order of the log. */
    void (*on_outcome)(void *arg, uint64_t index, const struct outcome *outcome);
    void (*on_visible)(void *arg, uint64_t index);
    /* The command at index met a damaged row. It is held from now on, and no outcome comes. */
    void (*on_damage)(void *arg, uint64_t index);
    void (*fatal)(void *arg, const char *reason);
    void (*outdated)(void *arg, const char *reason); /* fatal: a command of a newer release */
    void *arg;
};

enum err applier_open(const struct applier_options *options, struct applier **out) MUST_USE;
/* Copies the command. ERR_NOMEM. */
enum err applier_add(struct applier *a, uint64_t index, struct bytes command, bool mine) MUST_USE;
/* Everything up to index has been added. */
void applier_mark(struct applier *a, uint64_t index);
/* The lowest index that a reader waits for; 0: nobody waits. */
void applier_want(struct applier *a, uint64_t index);
/* Posts what is due. Never inside libraft: outcomes may come before it returns. */
void applier_kick(struct applier *a);
/* What is open is committed with the next job, at once. */
void applier_flush(struct applier *a);
/* Every command that was added is in a durable commit: else a snapshot would let go of a log
 * that the store still needs (docs/internals/replication.md 5). */
bool applier_is_durable(const struct applier *a);
uint64_t applier_added(const struct applier *a); /* the last command's index */
/* The staged state of another member becomes the store's, between two jobs. Takes
 * it; cb comes later, from the loop: ERR_OK, or ERR_REFUSED where the store has come
 * as far by itself. Any other trouble is fatal. One at a time. */
void applier_adopt(struct applier *a,
                   struct store_staged *staged,
                   void (*cb)(void *arg, enum err e),
                   void *arg);
bool applier_is_held(const struct applier *a);
uint64_t applier_applied(const struct applier *a);
uint64_t applier_visible(const struct applier *a); /* up to here: in the committed store */
size_t applier_bytes(const struct applier *a);     /* waiting to be applied */
/* Runs `work` on the executor between two jobs, with the open transaction or NULL, then
 * `done` on the loop. ERR_BUSY. One at a time; not after applier_stop. */
typedef void (*applier_visit_cb)(void *arg, struct store_txn *open);
enum err applier_visit(struct applier *a,
                       applier_visit_cb work,
                       void (*done)(void *arg),
                       void *arg) MUST_USE;
/* Posts the rest and a commit; nothing is taken afterwards. The memory stays: the
 * executor still holds it. */
void applier_stop(struct applier *a);
/* For tests: drops the open transaction, as a crash would, on the executor. */
void applier_abandon(struct applier *a);

#endif
