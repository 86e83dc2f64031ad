/* SPDX-License-Identifier: Apache-2.0 */
/* One connection of a target at its source: the loop takes it (transfer.c) and gives leave
 * (permission.c), a thread of its own does the rest (serve.c).
 *
 * A serve belongs to the loop while it is idle, to its thread while it is busy; `stop`, `shown`,
 * `spent`, `sent`, `size` and `answered` are shared. */
#ifndef RINGKEEP_CLUSTER_TRANSFER_SERVE_H
#define RINGKEEP_CLUSTER_TRANSFER_SERVE_H

#include <stdatomic.h>

#include "base/executor_thread.h"
#include "cluster/link/wire.h"
#include "cluster/transfer/internal.h"

struct serve {
    struct cluster *c;
    struct executor_thread *thread;
    bool busy;
    _Atomic bool stop;
    _Atomic bool shown; /* a member's key: before that, whoever comes next takes its place */
    _Atomic uint64_t sent, size;

    /* Set by the loop before the job. */
    void (*decide)(
        void *serve); /* on the loop, once in a connection's life: transfer_permission_decide */
    int fd;
    uint8_t known[LIMIT_MEMBERS][X509_SPKI_HASH];
    unsigned known_count;

    /* The thread's, and the loop's while the thread waits for its answer. */
    struct wire *wire;
    uint8_t hash[X509_SPKI_HASH];
    const void *open; /* Ringkeep__TransferOpen, in the arena, until the job is done */
    struct message_arena *arena;
    struct directory_row target;
    struct lease *lease;
    bool asked;           /* the loop's: an answer is under way; not idle before it */
    uint64_t state_index; /* the loop's copy */
    _Atomic bool answered;
    enum err error;
    char text[CLUSTER_TEXT];
    bool whole;         /* the target has it */
    bool between;       /* the last piece is whole */
    _Atomic bool spent; /* the log has grown as far as it may; s->text says it */

    /* Kept between connections, so that a target goes on where it was. */
    bool has_copy;
    uint64_t copy_for, kept_until_ms, began_ms;
    struct store_copy copy;
    uint8_t sha256[DIGEST_SIZE];
};

void serve_run(void *serve);                                        /* the thread's job */
void serve_drop_copy(struct serve *s);                              /* where it has one */
enum err serve_says(struct serve *s, enum err e, const char *text); /* notes the text; e */

/* May this target be served, and is the log kept for it? `error`, then `answered` say so later. */
void transfer_permission_decide(void *serve);

#endif
