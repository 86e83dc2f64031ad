/* SPDX-License-Identifier: Apache-2.0 */
/* Tests snapshots, which are only manifests, and fetching the state before a snapshot is accepted.
 * Uses real logs and stores on several members (docs/internals/replication.md 5, 21). */
#include <criterion/criterion.h>

#include <string.h>

#include "raft-glue/internal.h"
#include "raft-glue/limits.h"
#include "raft-glue/workarounds/manifest.h"
#include "tests/lib/raft/raft_net.h"
#include "tests/lib/raft/raft_sample.h"

TestSuite(raft_snapshots, .timeout = 120);

enum { THRESHOLD = 40, TRAILING = 15, ROUND = 10 };
enum { DISK_MS = 20000 }; /* the time allowed for writing a snapshot to a slow disk */

static enum err propose(
    struct raft_net *n, unsigned leader, uint32_t number, size_t size, struct raft_net_answer *a)
{
    BUF_SCOPED c = { 0 };
    raft_sample_object(&c, number, size);
    *a = (struct raft_net_answer){ 0 };
    return replica_propose(n->nodes[leader].replica, buf_bytes(&c), raft_net_outcome, a);
}

/* Creates objects from..to of `size` bytes in small batches, and retries refused proposals. */
static void create_large(struct raft_net *n, uint32_t from, uint32_t to, size_t size)
{
    struct raft_net_answer a[ROUND];
    for (uint32_t k = from; k <= to;) {
        const unsigned leader = raft_net_leader(n);
        unsigned count = 0;
        while (count < ROUND && k <= to && propose(n, leader, k, size, &a[count]) == ERR_OK) {
            count++;
            k++;
        }
        raft_net_run(n, count == 0 ? 5 : 0);
        for (unsigned i = 0; i < count; i++) {
            raft_net_wait(n, &a[i]);
            cr_assert_eq(a[i].error, ERR_OK);
            cr_assert_eq(a[i].outcome.error, ERR_OK);
        }
    }
}

static void create_some(struct raft_net *n, uint32_t from, uint32_t to)
{
    create_large(n, from, to, 100);
}

static void command(struct raft_net *n, struct buf *packed, struct outcome *out)
{
    struct raft_net_answer a = { 0 };
    struct replica *leader = n->nodes[raft_net_leader(n)].replica;
    cr_assert_eq(replica_propose(leader, buf_bytes(packed), raft_net_outcome, &a), ERR_OK);
    raft_net_wait(n, &a);
    cr_assert_eq(a.error, ERR_OK);
    *out = a.outcome;
}

static void lease(struct raft_net *n, unsigned seconds, uint64_t entries)
{
    BUF_SCOPED packed = { 0 };
    struct outcome o;
    raft_sample_lease(&packed, seconds, entries);
    command(n, &packed, &o);
    cr_assert_eq(o.error, ERR_OK);
}

static bool all_have(struct raft_net *n, void *arg)
{
    const uint64_t index = *(uint64_t *)arg;
    for (unsigned i = 0; i < n->count; i++) {
        if (n->nodes[i].up && raft_net_status(n, i).snapshot_index < index) {
            return false;
        }
    }
    return true;
}

static uint64_t last_of(struct raft_net *n)
{
    return raft_net_status(n, raft_net_leader(n)).last_index;
}

static bool leader_has_newer(struct raft_net *n, void *index)
{
    return raft_net_status(n, raft_net_leader(n)).snapshot_index > *(uint64_t *)index;
}

/* Creates objects from..to, and waits until all running members have compacted the earlier log. A
 * member that lacks those entries must then fetch the state. */
static void create_and_cut(struct raft_net *n, uint32_t from, uint32_t to)
{
    uint64_t beyond = last_of(n) + THRESHOLD + TRAILING;
    create_some(n, from, to);
    cr_assert(raft_net_until(n, DISK_MS, all_have, &beyond));
    raft_net_run(n, 500); /* lets heartbeats displace entries queued for a stopped member */
}

/* Returns the largest number of log entries that any running member keeps. */
static uint64_t longest_log(struct raft_net *n)
{
    uint64_t max = 0;
    for (unsigned i = 0; i < n->count; i++) {
        const uint64_t entries = n->nodes[i].up ? raft_net_status(n, i).log_entries : 0;
        max = entries > max ? entries : max;
    }
    return max;
}

Test(raft_snapshots, snapshots_bound_the_log_of_every_member_during_writes)
{
    struct raft_net n;
    raft_net_open_small(&n, 3, THRESHOLD, TRAILING);
    create_some(&n, 1, 400);
    uint64_t recent = last_of(&n) - THRESHOLD - 2 * ROUND;
    cr_expect(raft_net_until(&n, DISK_MS, all_have, &recent));
    cr_expect_leq(longest_log(&n), THRESHOLD + TRAILING + 3 * ROUND);
    raft_net_settle(&n);
    cr_expect_eq(raft_sample_objects(n.nodes[2].store), 400);
    raft_net_close(&n);
}

Test(raft_snapshots, a_restart_from_a_snapshot_applies_nothing_twice)
{
    struct raft_net n;
    raft_net_open_small(&n, 3, THRESHOLD, TRAILING);
    create_some(&n, 1, 200);
    for (unsigned i = 0; i < 3; i++) {
        raft_net_kill(&n, i);
    }
    for (unsigned i = 0; i < 3; i++) {
        raft_net_start(&n, i, false);
    }
    create_some(&n, 201, 260);
    raft_net_settle(&n);
    cr_expect_eq(raft_sample_objects(n.nodes[0].store), 260);
    raft_net_close(&n);
}

/* The scenario of docs/internals/replication.md 5: a snapshot ahead of the store would leave a
 * hole after a crash. */
Test(raft_snapshots, c5_no_snapshot_is_taken_ahead_of_the_durable_store)
{
    struct raft_net n;
    raft_net_open_small(&n, 3, THRESHOLD, TRAILING);
    const unsigned leader = raft_net_leader(&n);
    const unsigned late = (leader + 1) % 3;
    create_some(&n, 1, 20);
    n.nodes[late].hold = true;
    create_some(&n, 21, 150);
    uint64_t snapshot = raft_net_status(&n, late).snapshot_index;
    cr_expect_leq(snapshot, raft_net_status(&n, late).visible_index);
    cr_expect(raft_net_until(&n, DISK_MS, leader_has_newer, &snapshot));
    raft_net_kill(&n, late);
    raft_net_start(&n, late, false); /* fails if the log starts beyond the store */
    create_some(&n, 151, 160);
    raft_net_settle(&n);
    cr_expect_eq(raft_sample_objects(n.nodes[late].store), 160);
    raft_net_close(&n);
}

/* Commits enough entries to the store to make a snapshot due, and returns the store's index. */
static uint64_t make_due(struct raft_net *n)
{
    create_some(n, 1, THRESHOLD);
    raft_net_settle(n);
    struct snapshots *s = &n->nodes[0].replica->snapshots;
    s->threshold = THRESHOLD;
    s->overdue_ms = UINT64_MAX;
    return last_of(n);
}

Test(raft_snapshots, a_snapshot_ends_at_the_last_store_commit_while_the_log_grows)
{
    struct raft_net n;
    struct raft_net_answer a;
    raft_net_open_small(&n, 1, 100 * THRESHOLD, 1);
    uint64_t stored = make_due(&n);
    n.nodes[0].hold = true;
    cr_assert_eq(propose(&n, 0, THRESHOLD + 1, 100, &a), ERR_OK);
    cr_assert(raft_net_until(&n, DISK_MS, all_have, &stored));
    cr_expect_eq(raft_net_status(&n, 0).snapshot_index, stored);
    cr_expect_eq(raft_net_status(&n, 0).commit_index, stored + 1);
    raft_net_kill(&n, 0);
    raft_net_start(&n, 0, false);
    raft_net_settle(&n);
    cr_expect_eq(raft_sample_objects(n.nodes[0].store), THRESHOLD + 1);
    raft_net_close(&n);
}

Test(raft_snapshots, no_snapshot_ends_before_the_configuration_that_it_carries)
{
    struct raft_net n;
    struct raft_net_answer added = { 0 }, a = { 0 };
    raft_net_open_small(&n, 1, 100 * THRESHOLD, TRAILING);
    const uint64_t stored = make_due(&n);
    struct replica *r = n.nodes[0].replica;
    r->snapshots.threshold = 100 * THRESHOLD;
    n.nodes[0].hold = true;
    cr_assert_eq(replica_add(r, 99, "absent", raft_net_index, &added), ERR_OK);
    raft_net_wait(&n, &added);
    cr_assert_gt(r->raft.configuration_index, stored);
    r->snapshots.threshold = THRESHOLD;
    r->snapshots.overdue_ms = UINT64_MAX;
    cr_assert_eq(replica_barrier(r, raft_net_index, &a), ERR_OK);
    raft_net_wait(&n, &a);
    cr_expect_eq(r->raft.snapshot.pending.term, 0);
    cr_expect_eq(raft_net_status(&n, 0).snapshot_index, 0);
    n.nodes[0].hold = false;
    raft_net_close(&n);
}

Test(raft_snapshots, a_leader_takes_a_snapshot_although_its_applier_trails_the_log)
{
    struct raft_net n;
    raft_net_open_small(&n, 1, THRESHOLD, TRAILING);
    create_some(&n, 1, 100);
    uint64_t some = THRESHOLD;
    cr_expect(raft_net_until(&n, DISK_MS, all_have, &some));
    raft_net_close(&n);
}

Test(raft_snapshots, b9_a_lagging_member_fetches_the_state_before_it_accepts_a_snapshot)
{
    struct raft_net n;
    raft_net_open_small(&n, 3, THRESHOLD, TRAILING);
    const unsigned away = (raft_net_leader(&n) + 1) % 3;
    create_some(&n, 1, 10);
    raft_net_kill(&n, away);
    create_and_cut(&n, 11, 200);
    raft_net_start(&n, away, false);
    n.nodes[away].hold_fetch = true;
    const uint64_t before = raft_net_status(&n, away).log_entries;
    raft_net_run(&n, 3000); /* the snapshot is offered repeatedly, but not installed */
    cr_expect(n.nodes[away].fetch_pending);
    cr_expect_eq(raft_net_status(&n, away).log_entries, before);
    cr_expect_eq(raft_net_status(&n, away).fetches, 1);
    n.nodes[away].hold_fetch = false;
    create_some(&n, 201, 230);
    raft_net_settle(&n);
    cr_expect_eq(raft_sample_objects(n.nodes[away].store), 230);
    cr_expect_geq(raft_net_status(&n, away).fetches, 1);
    raft_net_close(&n);
}

/* A fetched store is ahead of the member's own log, which must not look like lost entries. */
Test(raft_snapshots, a_member_restarts_after_a_crash_between_fetch_and_snapshot_install)
{
    struct raft_net n;
    raft_net_open_small(&n, 3, THRESHOLD, TRAILING);
    const unsigned away = (raft_net_leader(&n) + 1) % 3;
    raft_net_kill(&n, away);
    create_and_cut(&n, 1, 200);
    raft_net_start(&n, away, false);
    n.nodes[away].hold_fetch = true;
    raft_net_run(&n, 2500);
    cr_assert(n.nodes[away].fetch_pending);
    n.nodes[away].hold_fetch = false;
    n.nodes[away].hold = true;
    cr_assert(raft_net_fetch(&n, away));
    raft_net_isolate(&n, away, true);
    n.nodes[away].hold = false;
    raft_net_run(&n, 50);
    const struct replica_status s = raft_net_status(&n, away);
    cr_assert_gt(s.visible_index, s.last_index);
    raft_net_kill(&n, away);
    raft_net_start(&n, away, false);
    cr_expect_eq(raft_net_status(&n, away).visible_index, s.visible_index);
    raft_net_isolate(&n, away, false);
    raft_net_settle(&n);
    cr_expect_eq(raft_net_status(&n, away).fetches, 0);
    raft_net_close(&n);
}

Test(raft_snapshots, a_new_member_gets_the_state_and_not_the_log)
{
    struct raft_net n;
    raft_net_open_small(&n, 3, THRESHOLD, TRAILING);
    create_and_cut(&n, 1, 300);
    n.count = 4;
    raft_net_join(&n, 3);
    create_some(&n, 301, 320);
    raft_net_settle(&n);
    cr_expect_eq(raft_net_status(&n, 3).fetches, 1);
    cr_expect_eq(raft_sample_objects(n.nodes[3].store), 320);
    raft_net_close(&n);
}

Test(raft_snapshots, a_failed_state_fetch_is_retried)
{
    struct raft_net n;
    raft_net_open_small(&n, 3, THRESHOLD, TRAILING);
    const unsigned leader = raft_net_leader(&n);
    const unsigned away = (leader + 1) % 3;
    raft_net_kill(&n, away);
    create_and_cut(&n, 1, 200);
    raft_net_start(&n, away, false);
    n.nodes[away].hold_fetch = true;
    raft_net_run(&n, 2500);
    cr_assert(n.nodes[away].fetch_pending);
    raft_net_isolate(&n, away, true);
    cr_expect(!raft_net_fetch(&n, away));
    raft_net_isolate(&n, away, false);
    n.nodes[away].hold_fetch = false;
    raft_net_settle(&n);
    cr_expect_eq(raft_net_status(&n, away).fetches, 2);
    raft_net_close(&n);
}

static bool has_committed(struct raft_net *n, void *arg)
{
    const unsigned i = *(unsigned *)arg;
    return raft_net_status(n, i).commit_index == last_of(n);
}

/* The applier commits its open transaction before it examines the outdated copy. That commit must
 * become visible at once, because no further entry may arrive for a long time. */
Test(raft_snapshots, refusing_an_outdated_copy_still_makes_applied_entries_visible)
{
    struct raft_net n;
    raft_net_open(&n, 3, false);
    unsigned behind = (raft_net_leader(&n) + 1) % 3;
    struct raft_net_node *node = &n.nodes[behind];
    node->hold = true;
    create_some(&n, 1, 1);
    cr_assert(raft_net_until(&n, 5000, has_committed, &behind));
    node->source = node->raft_id; /* fetches its own state, which is older than its log */
    node->fetch_pending = true;
    cr_assert(raft_net_fetch(&n, behind));
    node->hold = false;
    raft_net_settle(&n);
    cr_expect_eq(raft_sample_objects(node->store), 1);
    raft_net_close(&n);
}

Test(raft_snapshots, a_lease_keeps_the_log_on_every_member_until_it_expires)
{
    struct raft_net n;
    raft_net_open_small(&n, 3, THRESHOLD, TRAILING);
    lease(&n, LIMIT_LEASE_S, 1000);
    const uint64_t from = last_of(&n);
    create_some(&n, 1, 200);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_leq(raft_net_status(&n, i).snapshot_index, from);
        cr_expect_geq(raft_net_status(&n, i).log_entries, 200);
    }
    raft_net_kill(&n, raft_net_leader(&n)); /* the next leader must honor the lease too */
    create_some(&n, 201, 250);
    cr_expect_leq(raft_net_status(&n, raft_net_leader(&n)).snapshot_index, from);
    raft_net_settle(&n); /* a snapshot covers only what the store has committed */
    n.wall_s += LIMIT_LEASE_S + 1;
    uint64_t recent = last_of(&n);
    create_some(&n, 251, 260);
    cr_expect(raft_net_until(&n, DISK_MS, all_have, &recent));
    raft_net_close(&n);
}

Test(raft_snapshots, a_lease_stops_holding_the_log_at_its_entry_limit)
{
    struct raft_net n;
    raft_net_open_small(&n, 3, THRESHOLD, TRAILING);
    lease(&n, LIMIT_LEASE_S, 100);
    uint64_t bound = last_of(&n) + 100;
    create_some(&n, 1, 250);
    cr_expect(raft_net_until(&n, DISK_MS, all_have, &bound));
    cr_expect_leq(longest_log(&n), 100 + THRESHOLD + TRAILING + 3 * ROUND);
    raft_net_close(&n);
}

static uint64_t largest_log(struct raft_net *n)
{
    uint64_t max = 0;
    for (unsigned i = 0; i < n->count; i++) {
        const uint64_t bytes = n->nodes[i].up ? raft_net_status(n, i).log_bytes : 0;
        max = bytes > max ? bytes : max;
    }
    return max;
}

/* Tests poll this, because a member on a busy machine compacts its log a little late. */
static bool all_within_bytes(struct raft_net *n, void *arg)
{
    (void)arg;
    return largest_log(n) <= n->log_bytes;
}

/* The entry threshold is never reached here, so only the byte limit can trigger a snapshot
 * (docs/internals/replication.md 21). */
Test(raft_snapshots, the_log_is_bounded_in_bytes_when_entries_are_few_but_large)
{
    struct raft_net n;
    raft_net_prepare(&n, 3, false);
    n.threshold = 4000;
    n.trailing = 4000;
    n.log_bytes = 1024u * 1024u;
    raft_net_open_prepared(&n, 3);
    create_large(&n, 1, 200, 8192);
    cr_expect(raft_net_until(&n, DISK_MS, all_within_bytes, NULL));
    raft_net_settle(&n);
    cr_expect_eq(raft_sample_objects(n.nodes[2].store), 200);
    raft_net_close(&n);
}

Test(raft_snapshots, a_lease_stops_holding_the_log_at_three_quarters_of_the_byte_limit)
{
    struct raft_net n;
    raft_net_prepare(&n, 3, false);
    n.threshold = 20;
    n.trailing = 10;
    n.log_bytes = 1024u * 1024u;
    raft_net_open_prepared(&n, 3);
    lease(&n, LIMIT_LEASE_S, 100000);
    uint64_t from = last_of(&n);
    create_large(&n, 1, 60, 8192);
    cr_expect_leq(raft_net_status(&n, 0).snapshot_index, from, "below, it holds");
    create_large(&n, 61, 200, 8192);
    cr_expect(leader_has_newer(&n, &from));
    cr_expect(raft_net_until(&n, DISK_MS, all_within_bytes, NULL));
    raft_net_close(&n);
}

static bool is_answered(struct raft_net *n, void *arg)
{
    const struct raft_net_answer *a = arg;
    (void)n;
    return a->calls > 0;
}

Test(raft_snapshots, proposals_are_refused_while_a_full_log_cannot_be_compacted)
{
    enum { MANY = 700 };
    struct raft_net n;
    raft_net_prepare(&n, 3, false);
    n.log_bytes = 16u * 1024u * 1024u;
    raft_net_open_prepared(&n, 3);
    const unsigned leader = raft_net_leader(&n);
    struct raft_net_answer *a = calloc(MANY, sizeof(*a));
    unsigned taken = 0;
    n.nodes[leader].hold = true; /* pauses the applier, which prevents snapshots */
    while (taken < MANY && propose(&n, leader, taken + 1, 60000, &a[taken]) == ERR_OK) {
        taken++;
        raft_net_run(&n, 2);
    }
    cr_expect_lt(taken, MANY);
    const enum err refusal = propose(&n, leader, MANY, 60000, &a[MANY - 1]);
    cr_expect(refusal == ERR_BUSY || refusal == ERR_NOT_LEADER, "%s", err_name(refusal));
    cr_expect_leq(largest_log(&n), n.log_bytes + LIMIT_PROPOSAL_BATCH_SIZE);
    n.nodes[leader].hold = false;
    for (unsigned i = 0; i < taken; i++) {
        cr_expect(raft_net_until(&n, 60000, is_answered, &a[i]));
        const bool lost = a[i].error == ERR_UNKNOWN_OUTCOME || a[i].error == ERR_NOT_LEADER;
        cr_expect(a[i].error == ERR_OK || lost, "a busy machine may elect another leader");
    }
    create_large(&n, 1000, 1010, 60000); /* proposals are accepted again */
    cr_expect_leq(largest_log(&n), n.log_bytes + LIMIT_PROPOSAL_BATCH_SIZE);
    raft_net_close(&n);
    free(a);
}

/* Without a lease, newer snapshots would keep overtaking the state that the member fetches. */
Test(raft_snapshots, with_a_lease_one_fetch_is_enough_under_writes)
{
    struct raft_net n;
    raft_net_open_small(&n, 3, THRESHOLD, TRAILING);
    const unsigned away = (raft_net_leader(&n) + 1) % 3;
    raft_net_kill(&n, away);
    create_and_cut(&n, 1, 200);
    raft_net_start(&n, away, false);
    n.nodes[away].hold_fetch = true;
    raft_net_run(&n, 2500);
    cr_assert(n.nodes[away].fetch_pending);
    lease(&n, LIMIT_LEASE_S, 5000);
    n.nodes[away].hold = true;
    cr_assert(raft_net_fetch(&n, away));
    create_some(&n, 201, 400); /* several snapshot thresholds pass during the transfer */
    n.nodes[away].hold = n.nodes[away].hold_fetch = false;
    raft_net_settle(&n);
    cr_expect_eq(raft_net_status(&n, away).fetches, 1);
    raft_net_close(&n);
}

/* Waits until the store has committed `index`. Only committed data counts as used space, and the
 * free quarter of this test's small map cannot hold many uncommitted writes. */
static void wait_visible(struct raft_net *n, uint64_t index)
{
    struct raft_net_answer a = { 0 };
    cr_assert_eq(replica_wait_visible(n->nodes[0].replica, index, 2000, raft_net_index, &a),
                 ERR_OK);
    raft_net_wait(n, &a);
    cr_assert_eq(a.error, ERR_OK);
}

/* The LMDB map is never resized, and a full map would stop every member at the same entry. So the
 * leader refuses commands that grow the store once it is three quarters full. */
Test(raft_snapshots, a_nearly_full_store_refuses_new_objects_but_accepts_other_commands)
{
    struct raft_net n;
    BUF_SCOPED object = { 0 };
    enum err e = ERR_OK;
    unsigned made = 0;
    raft_net_prepare(&n, 1, false);
    n.map_size = (size_t)4 << 20;
    raft_net_start(&n, 0, true);
    raft_net_make_world(&n);
    while (e == ERR_OK && made < 200) {
        struct raft_net_answer a = { 0 };
        raft_sample_object(&object, ++made, 50000);
        e = replica_propose(n.nodes[0].replica, buf_bytes(&object), raft_net_outcome, &a);
        if (e == ERR_OK) {
            raft_net_wait(&n, &a);
            cr_assert_eq(a.outcome.error, ERR_OK);
            wait_visible(&n, a.outcome.index);
        }
    }
    cr_expect_eq(e, ERR_FULL);
    cr_expect_gt(made, 20);
    lease(&n, LIMIT_LEASE_S, 100);
    raft_net_close(&n);
}

/* -- manifest encoding -- */

Test(raft_snapshots, a_snapshot_manifest_round_trips_and_malformed_ones_are_refused)
{
    struct replica_manifest m = { .index = 77, .state_index = 70 }, back;
    uint8_t bytes[MANIFEST_SIZE];
    memset(m.cluster_id, 1, ID_SIZE);
    memset(m.recovery_epoch, 2, ID_SIZE);
    manifest_write(&m, bytes);
    cr_assert_eq(manifest_read(bytes_of(bytes, sizeof(bytes)), &back), ERR_OK);
    cr_expect_eq(memcmp(&m, &back, sizeof(m)), 0);
    cr_expect_eq(manifest_read(bytes_of(bytes, sizeof(bytes) - 1), &back), ERR_CORRUPT);
    bytes[0] ^= 1;
    cr_expect_eq(manifest_read(bytes_of(bytes, sizeof(bytes)), &back), ERR_CORRUPT);
    bytes[0] ^= 1;
    bytes[MANIFEST_SIZE - 1] = 1;
    cr_expect_eq(manifest_read(bytes_of(bytes, sizeof(bytes)), &back), ERR_CORRUPT);
    m.state_index = 78;
    manifest_write(&m, bytes);
    cr_expect_eq(manifest_read(bytes_of(bytes, sizeof(bytes)), &back), ERR_CORRUPT);
}
