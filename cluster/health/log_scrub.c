/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the Raft directory in the background. Small files are rewritten from memory. For a damaged
 * log the member restarts, and join/start_log.c repairs it. It waits until the others can do
 * without it, because its log in memory is still intact. */
#include "cluster/health/log_scrub.h"

#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/log.h"
#include "base/repair.h"
#include "base/syserr.h"
#include "cluster/health/internal.h"
#include "cluster/limits.h"
#include "raft-glue/log_repair.h"

/* -- judging a pass -- */

static bool vote_is_sound(const struct log_facts *facts, const struct rollback_claim *now)
{
    const struct log_witnesses none = { 0 };
    struct log_verdict v;
    log_verdict(facts, &none, &v);
    return v.vote == LOG_VOTE_SOUND && v.value.term == now->term && v.value.vote == now->vote;
}

static void repair_small_files(struct cluster *c, const struct rollback_claim *now)
{
    const struct log_scrub *k = &c->health->log_scrub;
    struct replica_status s;
    cluster_raft_status(c, &s);
    if (now->term == k->before.term && now->vote == k->before.vote &&
        !vote_is_sound(&k->check.facts, now) && log_repair_trim_vote(c->raft_dir) == ERR_OK) {
        repair_note(REPAIR_VOTE, "raft: metadata1, metadata2: not this member's term and vote");
        replica_rewrite_vote(c->replica);
    }
    if (k->past_fault != NULL) {
        repair_note(REPAIR_VOTE, "raft: past: %s", k->past_fault);
        rollback_sync_rewrite(c);
    }
    if (k->check.spare_snapshot[0] != '\0' && !s.writes_snapshot &&
        log_repair_spare_snapshot(c->raft_dir, &k->check) == ERR_OK) {
        repair_note(REPAIR_SNAPSHOT, "raft: %s is damaged", k->check.spare_snapshot);
    }
}

/* Describes the damage in `cause`, which stays empty if there is none. */
static void find_damage(const struct cluster *c, char cause[LOG_CAUSE])
{
    const struct log_scrub *k = &c->health->log_scrub;
    const struct log_facts *facts = &k->check.facts;
    (void)snprintf(cause, LOG_CAUSE, "%s", facts->damage);
    const bool is_short = k->error == ERR_OK && facts->end.index < k->before.stored.index;
    if (cause[0] == '\0' && (is_short || k->error == ERR_NOTFOUND)) {
        (void)snprintf(cause, LOG_CAUSE, "the log ends at %llu but entry %llu was written",
                       (unsigned long long)facts->end.index,
                       (unsigned long long)k->before.stored.index);
    }
}

/* libraft renames, cuts and removes files meanwhile, so only repeated findings count. */
static void judge(struct cluster *c)
{
    struct log_scrub *k = &c->health->log_scrub;
    struct rollback_claim now;
    struct replica_status s;
    char cause[LOG_CAUSE];
    replica_claim(c->replica, &now);
    cluster_raft_status(c, &s);
    find_damage(c, cause);
    if (cause[0] == '\0') {
        k->findings = 0;
        if (k->error == ERR_OK) {
            repair_small_files(c, &now);
        }
        return;
    }
    k->next_ms = cluster_now_ms(c) + LIMIT_LOG_SCRUB_AGAIN_MS;
    const bool changing =
        s.writes_snapshot || s.truncates || rollback_before(k->before.truncation, now.truncation);
    if (!changing && ++k->findings >= LIMIT_LOG_SCRUB_FINDINGS) {
        memcpy(k->cause, cause, LOG_CAUSE);
        log_error("raft: %s; this member restarts to replace its log as soon as the others are a "
                  "majority without it; if they never are, take a backup now, and run ringkeep "
                  "cluster recover after the next stop",
                  cause);
    }
}

/* -- running a pass -- */

static void on_work(uv_work_t *work)
{
    struct cluster *c = work->data;
    struct log_scrub *k = &c->health->log_scrub;
    const struct log_check_options options = { .cluster_id = k->cluster_id,
                                               .live_index = k->before.stored.index };
    if (k->finishes) {
        k->error = log_repair_finish(c->raft_dir);
        if (k->error != ERR_OK) {
            log_warn("raft: cannot end the repair of the log: %s", syserr_text(k->error));
        }
        return;
    }
    k->error = log_check_with(c->raft_dir, &options, &k->check);
    if (k->error == ERR_IO && access(c->raft_dir, F_OK) != 0) {
        k->error = ERR_NOTFOUND;
    }
    k->past_fault = rollback_sync_fault(c, true);
}

static void on_done(uv_work_t *work, int status)
{
    struct cluster *c = work->data;
    struct log_scrub *k = &c->health->log_scrub;
    const uint64_t now_ms = cluster_now_ms(c);
    const uint64_t pause_ms = (now_ms - k->began_ms) * LIMIT_LOG_SCRUB_SHARE;
    k->busy = false;
    k->settled = k->settled || k->finishes;
    k->next_ms = now_ms + MIN(MAX(pause_ms, LIMIT_LOG_SCRUB_MS), LIMIT_SCRUB_PAUSE_S * 1000ull);
    if (status == 0 && !k->finishes && !c->stopped) {
        judge(c);
    }
    cluster_release(c);
}

static void begin(struct cluster *c, bool finishes, uint64_t now_ms)
{
    struct log_scrub *k = &c->health->log_scrub;
    replica_claim(c->replica, &k->before);
    if (!finishes && k->before.stored.index == 0) {
        return;
    }
    memcpy(k->cluster_id, c->self.cluster_id, ID_SIZE);
    k->finishes = finishes;
    k->began_ms = now_ms;
    k->work.data = c;
    k->busy = uv_queue_work(c->o.loop, &k->work, on_work, on_done) == 0;
    if (k->busy) {
        cluster_hold(c);
    }
}

/* -- restarting -- */

/* Members that were damaged at the same moment must not restart together. So each has its own turn
 * on the wall clock, and sees before the next turn that another one has gone. */
static bool has_turn(const struct cluster *c)
{
    uint64_t before = 0;
    for (unsigned i = 0; i < c->directory.count; i++) {
        if (c->directory.row[i].raft_id < c->self.raft_id) {
            before++;
        }
    }
    const uint64_t second = clock_wall_s(c->o.clock) % (2 * (uint64_t)MAX(c->directory.count, 1u));
    return second == 2 * before;
}

static void restart_when_safe(struct cluster *c, uint64_t now_ms)
{
    struct log_scrub *k = &c->health->log_scrub;
    struct replica_status s;
    char text[CLUSTER_TEXT];
    cluster_raft_status(c, &s);
    if (!others_suffice(c, OTHERS_REPLACE_LOG, 0)) {
        return;
    }
    if (s.role == REPLICA_LEADER && k->restart_ms == 0) {
        k->restart_ms = now_ms + LIMIT_HAND_OVER_MS;
        (void)leadership_hand_over(c, "this member's log is damaged");
    }
    const bool follows = s.role == REPLICA_FOLLOWER && s.leader_id != 0;
    if ((follows || (k->restart_ms != 0 && now_ms >= k->restart_ms)) && has_turn(c)) {
        if (access(c->raft_dir, F_OK) == 0) {
            replica_keep_rollback(c->replica); /* shows the next process what is missing */
        }
        (void)snprintf(text, sizeof text, "raft: %s; it will restart and replace its log",
                       k->cause);
        c->o.fatal(c->o.arg, text);
    }
}

void log_scrub_tick(struct cluster *c, uint64_t now_ms)
{
    struct log_scrub *k = &c->health->log_scrub;
    uint64_t until = 0;
    if (k->cause[0] != '\0') {
        restart_when_safe(c, now_ms);
        return;
    }
    const bool behind =
        rollback_sync_quarantine(c, c->self.raft_id, &until) == REPLICA_ROLLBACK_BEHIND;
    if (k->next_ms == 0) {
        k->next_ms = now_ms + LIMIT_LOG_SCRUB_MS;
    }
    const bool finishes = !k->settled && !behind;
    if (!k->busy && (finishes || now_ms >= k->next_ms)) {
        begin(c, finishes, now_ms);
    }
}
