/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies the store in the background, one chunk every LIMIT_SCRUB_MS on the applier thread
 * (keyring/store/scrub.h). Damage is logged and shown in the status, and stops this member if the
 * others can continue without it. Loop thread, except for read_chunk. */
#include <stdio.h>

#include "base/log.h"
#include "cluster/health/internal.h"
#include "cluster/limits.h"

static void read_chunk(void *arg, struct store_txn *open)
{
    struct cluster *c = arg;
    scrub_chunk(c->o.store, open, LIMIT_SCRUB_CHUNK, &c->health->scrubbing.now,
                &c->health->scrubbing.ended);
}

static void log_damaged_rows(const struct scrub *g)
{
    char text[2 * STORE_KEY_MAX + 32];
    for (unsigned i = 0; i < g->damaged && i < LIMIT_SCRUB_ROWS; i++) {
        scrub_row_text(&g->row[i], text, sizeof text);
        log_error("damaged row in the store: %s", text);
    }
}

static bool is_damaged(const struct scrub *g)
{
    return g->differs || g->damaged > 0 || g->error == ERR_CORRUPT;
}

/* Exits if the last pass found damage. Retried each second until the others can continue alone. */
static void evaluate(struct cluster *c, bool first)
{
    const struct scrub *g = &c->health->scrubbing.last;
    char why[CLUSTER_TEXT];
    if (!is_damaged(g) || store_is_damaged(c->o.store)) {
        return;
    }
    c->health->scrubbing.evaluate_ms = cluster_now_ms(c) + LIMIT_SCRUB_EVALUATE_MS;
    if (first) {
        log_damaged_rows(g);
    }
    (void)snprintf(why, sizeof why, "%llu rows of its state are damaged%s%s",
                   (unsigned long long)g->damaged,
                   g->differs ? ", the digest of the rows does not match the stored digest" : "",
                   g->error != ERR_OK ? ", pages cannot be read" : "");
    if (!compare_exit_damaged(c, 0, why) && first) {
        log_error("%s; it keeps serving until the other members have a quorum without it", why);
    }
}

/* Handles a command that hit a damaged row. The state is discarded only if the others have applied
 * that command. Otherwise the command may be at fault, and all would discard theirs. */
static void evaluate_stuck(struct cluster *c)
{
    char why[CLUSTER_TEXT];
    struct replica_status s;
    cluster_raft_status(c, &s);
    if (s.stuck_index == 0 || store_is_damaged(c->o.store)) {
        return;
    }
    c->health->scrubbing.evaluate_ms = cluster_now_ms(c) + LIMIT_SCRUB_EVALUATE_MS;
    (void)snprintf(why, sizeof why, "the command at index %llu read a damaged row of its state",
                   (unsigned long long)s.stuck_index);
    (void)compare_exit_damaged(c, s.stuck_index, why);
}

static void on_read(void *arg)
{
    struct cluster *c = arg;
    struct scrubbing *s = &c->health->scrubbing;
    s->busy = false;
    if (s->ended) {
        s->last = s->now;
        s->next_ms = cluster_now_ms(c) + (uint64_t)LIMIT_SCRUB_PAUSE_S * 1000;
        if (!c->stopped) {
            evaluate(c, true);
        }
    }
    cluster_release(c);
}

void scrubbing_tick(struct cluster *c, uint64_t now_ms)
{
    struct scrubbing *s = &c->health->scrubbing;
    const bool soon = c->health->compare.divergence_since_ms != 0; /* diverged: do not pause */
    if (now_ms >= s->evaluate_ms) {
        evaluate(c, false);
        evaluate_stuck(c);
    }
    if (s->busy || store_is_damaged(c->o.store) || (now_ms < s->next_ms && !soon)) {
        return;
    }
    cluster_hold(c);
    s->busy = true;
    s->next_ms = now_ms + LIMIT_SCRUB_MS;
    if (replica_visit(c->replica, read_chunk, on_read, c) != ERR_OK) {
        s->busy = false;
        cluster_release(c);
    }
}

void scrubbing_status(const struct cluster *c, struct scrub *now, struct scrub *last)
{
    static const struct scrub in_progress = { .in_progress = true };
    const struct scrubbing *s = &c->health->scrubbing;
    *now = s->busy ? in_progress : s->now;
    *last = s->last;
}
