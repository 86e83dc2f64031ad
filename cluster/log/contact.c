/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks how stale this member's state may be (docs/internals/replication.md 14, 29). Twice a
 * second it requests a read index, which confirms that it has everything committed earlier. The
 * time is saved in a file, so that a restart does not make stale state look fresh. A sole voter
 * confirms itself. Loop thread.
 *
 * - A member with a full or stalled disk or an unusable store may be the reason why no peer is
 *   current. It is therefore also behind if an unsealed or current peer has applied more. The
 *   unsealed member that has applied most is not, so some member serves if all disks fail.
 * - A member stays behind for 5 s after the last such report, or until it is current, so a late
 *   report or an election opens no gap.
 * - A member refuses in the same way for 3 s after its start, unless a majority confirms it
 *   sooner.
 *
 * An unconfirmed member gives up on the majority after 10 s without a confirmation, or after 3 s
 * without connections to a leader or a majority. Both times start again when it learns of a
 * leader, and neither runs while the member is paused. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/log.h"
#include "base/time_file.h"
#include "cluster/limits.h"
#include "cluster/log/internal.h"

/* Shorter than CLUSTER_CURRENT_MS, so that members that lose their majority together do not take
 * each other for current. */
#define PEER_CURRENT_MS (CLUSTER_CURRENT_MS - LIMIT_CONTACT_MS - CLUSTER_TICK_MS)

static void expect_majority(struct contact *t)
{
    t->majority_left_ms = LIMIT_UNCONFIRMED_MS;
    t->links_left_ms = LIMIT_ISOLATED_MS;
}

static void path_of(const struct cluster *c, const char *name, char out[CLUSTER_PATH + 16])
{
    (void)snprintf(out, CLUSTER_PATH + 16, "%s/%s", c->tls_dir, name);
}

/* Saves the time of the last confirmation as text. The file is not synced, because losing it can
 * only make the state look older. */
static void save_contact_time(struct cluster *c)
{
    char path[CLUSTER_PATH + 16];
    path_of(c, "confirmed", path);
    if (time_file_save(path, c->log->contact.wall_s) != ERR_OK) {
        log_warn("cannot write %s (%s): after a restart, this member may consider its state staler "
                 "than it is",
                 path, strerror(errno));
    }
}

void contact_open(struct cluster *c)
{
    char path[CLUSTER_PATH + 16];
    c->log->contact.start_left_ms = LIMIT_STARTING_MS;
    expect_majority(&c->log->contact);
    path_of(c, "confirmed", path);
    if (time_file_read(path, &c->log->contact.wall_s) == ERR_CORRUPT) {
        log_warn("%s is damaged: the state counts as stale until a majority confirms it", path);
    }
}

static void on_confirmed(void *arg, enum err e, uint64_t index)
{
    struct cluster *c = arg;
    struct contact *t = &c->log->contact;
    (void)index;
    t->asking = false;
    if (e == ERR_OK && !c->stopped) {
        t->heard = true;
        t->boot_ms = t->asked_ms;
        t->wall_s = clock_wall_s(c->o.clock);
        t->isolated = false;
        t->start_left_ms = t->behind_left_ms = 0;
        expect_majority(t);
        if (t->boot_ms >= t->save_ms) {
            t->save_ms = t->boot_ms + LIMIT_CONTACT_SAVE_MS;
            save_contact_time(c);
        }
    }
    cluster_release(c);
}

static void on_index(void *arg, enum err e, uint64_t index)
{
    struct cluster *c = arg;
    if (e == ERR_OK) {
        e = visible_wait(c, index, PEER_CURRENT_MS, on_confirmed, c);
    }
    if (e != ERR_OK) {
        on_confirmed(c, e, 0);
    }
}

static bool is_isolated(struct cluster *c, uint64_t leader_id)
{
    struct replica_server servers[LIMIT_MEMBERS];
    const unsigned count = replica_servers(c->replica, servers, LIMIT_MEMBERS);
    unsigned voters = 0, connected = 0;
    for (unsigned i = 0; i < count; i++) {
        const uint64_t id = servers[i].raft_id;
        if (servers[i].vote == REPLICA_VOTER) {
            voters++;
            connected += id == c->self.raft_id || peer_is_up(c, id);
        }
    }
    return connected * 2 <= voters && !peer_is_up(c, leader_id);
}

/* A peer reports the age of its state in whole seconds. */
static bool is_current(const struct peer *p, uint64_t now_ms)
{
    return p->heard && p->stale_s == 0 && now_ms + 1000u < p->heard_ms + PEER_CURRENT_MS;
}

/* A member that cannot store writes will not catch up, and may be the reason why no peer is
 * current. It therefore also gives way to a peer that has applied more. The unsealed member that
 * has applied most keeps serving, even if all disks have failed. */
static bool knows_better_peer(const struct cluster *c,
                              bool stores,
                              uint64_t visible_index,
                              uint64_t now_ms)
{
    for (unsigned i = 0; i < c->peer_count; i++) {
        const struct peer *p = c->peers[i];
        const bool current = is_current(p, now_ms);
        const bool ahead = peer_is_alive(p) && !p->damaged && p->applied_index > visible_index;
        if ((current && p->authorized) || (!stores && ahead && (current || p->authorized))) {
            return true;
        }
    }
    return false;
}

static void count_down(unsigned *left_ms, unsigned passed_ms)
{
    *left_ms -= MIN(*left_ms, passed_ms);
}

static void observe(struct cluster *c, bool stores, uint64_t now_ms)
{
    struct contact *t = &c->log->contact;
    struct replica_status s;
    const unsigned passed_ms = (unsigned)MIN(now_ms - t->ticked_ms, LIMIT_OBSERVED_MS);
    cluster_raft_status(c, &s);
    t->ticked_ms = now_ms;
    count_down(&t->start_left_ms, passed_ms);
    count_down(&t->behind_left_ms, passed_ms);
    count_down(&t->majority_left_ms, passed_ms);
    count_down(&t->links_left_ms, passed_ms);
    t->isolated = is_isolated(c, s.leader_id);
    if (!t->isolated) {
        t->links_left_ms = LIMIT_ISOLATED_MS;
    }
    if (s.leader_id != 0 && s.leader_id != t->leader_id) { /* writes may resume at any moment */
        expect_majority(t);
    }
    t->leader_id = s.leader_id;
    t->better_peer = knows_better_peer(c, stores, s.visible_index, now_ms);
    if (t->better_peer && contact_current_for_ms(t, clock_boot_ms(c->o.clock)) == 0) {
        t->behind_left_ms = LIMIT_BEHIND_MS;
    }
}

void contact_tick(struct cluster *c, bool stores, uint64_t now_ms)
{
    struct contact *t = &c->log->contact;
    observe(c, stores, now_ms);
    if (t->asking || now_ms < t->next_ms || c->phase != CLUSTER_MEMBER) {
        return;
    }
    t->next_ms = now_ms + LIMIT_CONTACT_MS;
    t->asked_ms = clock_boot_ms(c->o.clock);
    t->asking = true;
    cluster_hold(c);
    const enum err e = reads_index(c, PEER_CURRENT_MS, on_index, c);
    if (e != ERR_OK) {
        on_confirmed(c, e, 0);
    }
}

unsigned contact_current_for_ms(const struct contact *t, uint64_t boot_ms)
{
    const uint64_t until_ms = t->boot_ms + CLUSTER_CURRENT_MS;
    return t->heard && boot_ms < until_ms ? (unsigned)(until_ms - boot_ms) : 0;
}

enum cluster_currency contact_currency(const struct contact *t, uint64_t boot_ms)
{
    if (contact_current_for_ms(t, boot_ms) > 0) {
        /* Closed connections prove the loss of the majority sooner than any peer's report. */
        return t->isolated ? CLUSTER_UNCONFIRMED : CLUSTER_CURRENT;
    }
    return t->better_peer || t->behind_left_ms > 0 ? CLUSTER_BEHIND : CLUSTER_UNCONFIRMED;
}

bool contact_lacks_majority(const struct contact *t, uint64_t boot_ms)
{
    return contact_currency(t, boot_ms) == CLUSTER_UNCONFIRMED &&
           (t->majority_left_ms == 0 || t->links_left_ms == 0);
}

uint64_t contact_stale_s(const struct contact *t, const struct clock *clock)
{
    const uint64_t wall_s = clock_wall_s(clock);
    if (t->heard) {
        return (clock_boot_ms(clock) - t->boot_ms) / 1000u;
    }
    if (t->wall_s == 0) {
        return UINT64_MAX;
    }
    if (wall_s <= t->wall_s) {
        return 0;
    }
    return wall_s - t->wall_s;
}
