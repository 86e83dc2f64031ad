/* SPDX-License-Identifier: Apache-2.0 */
/* One connection from a target, on the source. The loop accepts it (transfer.c) and authorizes it
 * (permission.c), and a dedicated thread does the rest (serve.c).
 *
 * The struct belongs to the loop while it is idle and to its thread while it is busy. `stop`,
 * `authenticated`, `spent`, `sent`, `size` and `answered` are shared. */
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
    _Atomic bool authenticated; /* has a member's key; until then it can be evicted */
    _Atomic uint64_t sent, size;

    /* Set by the loop before the job. */
    void (*decide)(void *serve); /* on the loop, once per connection: transfer_permission_decide */
    int fd;
    uint8_t known[LIMIT_MEMBERS][X509_SPKI_HASH];
    unsigned known_count;

    /* Owned by the thread, or by the loop while the thread waits for its decision. */
    struct wire *wire;
    uint8_t hash[X509_SPKI_HASH];
    const void *open; /* Ringkeep__TransferOpen, in the arena, until the job is done */
    struct message_arena *arena;
    struct directory_row target;
    struct lease *lease;
    bool asked;           /* a decision is pending, so the slot is not idle; loop only */
    uint64_t state_index; /* the minimum index that the target needs; loop only */
    _Atomic bool answered;
    enum err error;
    char text[CLUSTER_TEXT];
    bool complete;       /* the target received everything */
    bool between_chunks; /* the last chunk was sent completely */
    _Atomic bool spent;  /* the log reached its limit; s->text has the message */

    /* Kept between connections, so that a target can resume. */
    bool has_copy;
    uint64_t copy_for, kept_until_ms, began_ms;
    struct store_copy copy;
    uint8_t sha256[DIGEST_SIZE];
};

void serve_run(void *serve); /* the thread's job */
void serve_drop_copy(struct serve *s);
enum err serve_set_error(struct serve *s,
                         enum err e,
                         const char *text); /* stores text, returns e */

/* Decides whether the target may fetch the state, and retains the log for it. Later sets `error`
 * and then `answered`. */
void transfer_permission_decide(void *serve);

#endif
