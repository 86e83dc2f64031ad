/* SPDX-License-Identifier: Apache-2.0 */
/* Tests state transfer between complete members: joining and catching up after log truncation, a
 * broken connection, a transfer that is too slow, and unknown peers (docs/internals/replication.md
 * 21). */
#include <criterion/criterion.h>
#include <dirent.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/crypt/x509.h"
#include "base/disk_space.h"
#include "cluster/limits.h"
#include "cluster/link/link.h"
#include "cluster/link/wire.h"
#include "cluster/transfer/internal.h"
#include "peer.pb-c.h"
#include "tests/lib/fixture/cluster.h"
#include "tests/lib/rot.h"
#include "tests/lib/retried.h"

TestSuite(cluster_transfer, .timeout = 120);

enum { THRESHOLD = 40, TRAILING = 10 };

struct at {
    struct cluster_fixture *k;
    unsigned i, number;
    uint64_t bytes;
};

static bool has_client(void *arg)
{
    const struct at *a = arg;
    return cluster_fixture_has_client(a->k, a->i, a->number);
}

static struct cluster_transfer transfer_of(struct cluster_fixture *k, unsigned i)
{
    struct cluster_transfer t;
    cluster_transfer_status(k->member[i].cluster, &t);
    return t;
}

static bool has_received(void *arg)
{
    const struct at *a = arg;
    return transfer_of(a->k, a->i).received >= a->bytes;
}

static bool is_given_up(void *arg)
{
    const struct at *a = arg;
    return strstr(transfer_of(a->k, a->i).text, "aborted") != NULL;
}

static struct replica_status status_of(struct cluster_fixture *k, unsigned i)
{
    struct replica_status s;
    cluster_replica_status(k->member[i].cluster, &s);
    return s;
}

static bool log_was_compacted(void *arg)
{
    const struct at *a = arg;
    return status_of(a->k, a->i).snapshot_index >= a->bytes;
}

static bool log_is_short(void *arg)
{
    const struct at *a = arg;
    return status_of(a->k, a->i).log_entries <= a->number;
}

static bool log_has_space(void *arg)
{
    const struct at *a = arg;
    return a->k->log_bytes == 0 || status_of(a->k, a->i).log_bytes <= a->k->log_bytes;
}

/* Writes the clients numbered `from` to `to`. A full log returns ERR_BUSY until its snapshot is on
 * disk, so this waits for free space after each write. */
static void must_write(struct cluster_fixture *k, unsigned i, unsigned from, unsigned to)
{
    struct at at = { .k = k, .i = i };
    for (unsigned number = from; number <= to; number++) {
        (void)cluster_fixture_must_write(k, i, number);
        cr_assert(cluster_fixture_until(k, log_has_space, &at, 10000), "full after %u", number);
    }
}

/* Creates a single member whose log is compacted by a snapshot at index 100 or later. */
static void one_with_compacted_log(struct cluster_fixture *k)
{
    k->snapshot_threshold = THRESHOLD;
    k->snapshot_trailing = TRAILING;
    cluster_fixture_up(k, 0);
    cluster_fixture_must_create(k, 0);
    must_write(k, 0, 1, 150);
    struct at cut = { .k = k, .i = 0, .bytes = 100 };
    cr_assert(cluster_fixture_until(k, log_was_compacted, &cut, 5000));
}

Test(cluster_transfer, a_joiner_fetches_the_state_when_the_log_is_compacted)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    one_with_compacted_log(&k);
    cluster_fixture_up(&k, 1);
    cluster_fixture_must_join(&k, 1, 0);
    struct at there = { .k = &k, .i = 1, .number = 150 };
    cr_assert(cluster_fixture_until(&k, has_client, &there, 20000));
    cr_expect_eq(status_of(&k, 1).fetches, 1);
    must_write(&k, 1, 151, 160);
    there.number = 160;
    cr_assert(cluster_fixture_until(&k, has_client, &there, 5000));
    cr_expect(cluster_fixture_until(&k, cluster_fixture_digests_equal, &k, 5000));
    cluster_fixture_close(&k);
}

/* Creates three members, stops member 2, and writes until the others have compacted away entries
 * that it needs. Returns member 2's id in `id`. */
static void leave_one_behind(struct cluster_fixture *k, uint8_t id[ID_SIZE])
{
    cluster_fixture_open(k);
    k->snapshot_threshold = THRESHOLD;
    k->snapshot_trailing = TRAILING;
    cluster_fixture_must_be_three(k);
    cluster_member_id(k->member[2].cluster, id);
    cluster_fixture_down(k, 2);
    must_write(k, 0, 1, 200);
    for (unsigned i = 0; i < 2; i++) {
        struct at cut = { .k = k, .i = i, .bytes = 100 };
        cr_assert(cluster_fixture_until(k, log_was_compacted, &cut, 20000));
    }
    cluster_fixture_run(k, 1500); /* heartbeats displace the entries queued for member 2 */
}

Test(cluster_transfer, a_returning_member_fetches_the_state_and_keeps_its_identity)
{
    static struct cluster_fixture k;
    uint8_t id[ID_SIZE], back[ID_SIZE];
    leave_one_behind(&k, id);
    cluster_fixture_up(&k, 2);
    struct at there = { .k = &k, .i = 2, .number = 200 };
    cr_assert(cluster_fixture_until(&k, has_client, &there, 20000));
    cr_expect_eq(status_of(&k, 2).fetches, 1);
    cluster_member_id(k.member[2].cluster, back);
    cr_expect_eq(memcmp(id, back, ID_SIZE), 0); /* it did not adopt the source's identity */
    cluster_fixture_down(&k, 2);
    cluster_fixture_up(&k, 2);
    cluster_member_id(k.member[2].cluster, back);
    cr_expect_eq(memcmp(id, back, ID_SIZE), 0);
    cluster_fixture_close(&k);
}

/* Restarts member 2 and expects it to fetch the state. With member 1 down, nothing can be committed
 * until then, not even a lease for the transfer. */
static void must_make_a_majority_again(struct cluster_fixture *k)
{
    struct at there = { .k = k, .i = 2, .number = 200 };
    cluster_fixture_up(k, 2);
    cr_assert(cluster_fixture_until(k, has_client, &there, 40000), "%s", transfer_of(k, 2).text);
    must_write(k, 2, 201, 400);
    struct at cut = { .k = k, .i = 0, .bytes = 300 };
    cr_expect(cluster_fixture_until(k, log_was_compacted, &cut, 20000),
              "the log is kept for nobody");
    cr_expect(cluster_fixture_until(k, cluster_fixture_digests_equal, k, 20000));
    cr_expect_eq(status_of(k, 2).fetches, 1);
}

Test(cluster_transfer, a_member_needed_for_quorum_fetches_the_state)
{
    static struct cluster_fixture k;
    uint8_t id[ID_SIZE];
    leave_one_behind(&k, id);
    cluster_fixture_down(&k, 1);
    must_make_a_majority_again(&k);
    cluster_fixture_close(&k);
}

Test(cluster_transfer, a_member_needed_for_quorum_fetches_from_a_restarted_source)
{
    static struct cluster_fixture k;
    uint8_t id[ID_SIZE];
    leave_one_behind(&k, id);
    cluster_fixture_down(&k, 1);
    cluster_fixture_down(&k, 0);
    cluster_fixture_up(&k, 0);
    must_make_a_majority_again(&k);
    cluster_fixture_close(&k);
}

static void fill_queue(struct cluster *c)
{
    static struct cluster_fixture_answer waiting;
    enum err e = ERR_OK;
    while (e == ERR_OK) {
        e = forward_barrier(c, 100000, cluster_fixture_on_index, &waiting);
    }
    cr_assert_eq(e, ERR_BUSY);
}

Test(cluster_transfer, a_member_needed_for_quorum_fetches_from_a_source_with_a_full_queue)
{
    static struct cluster_fixture k;
    uint8_t id[ID_SIZE];
    leave_one_behind(&k, id);
    cluster_fixture_down(&k, 1);
    fill_queue(k.member[0].cluster);
    must_make_a_majority_again(&k);
    cluster_fixture_close(&k);
}

Test(cluster_transfer, a_diverged_state_is_not_transferred_without_a_lease)
{
    static struct cluster_fixture k;
    struct cluster_fixture_answer granted = { 0 };
    const struct lease_callbacks on = { cluster_fixture_on_index, NULL, &granted };
    const struct directory_row target = { .raft_id = 7 };
    struct lease *l = NULL;
    cluster_fixture_open(&k);
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    struct cluster *c = k.member[0].cluster;
    fill_queue(c);
    c->health->compare.divergence = true;
    cr_expect_eq(lease_take(c, &target, &on, &l), ERR_BUSY);
    cr_expect_eq(granted.calls, 0u);
    c->health->compare.divergence = false;
    cr_expect_eq(lease_take(c, &target, &on, &l), ERR_OK);
    cr_expect_eq(granted.calls, 1u);
    cr_expect_eq(granted.error, ERR_OK);
    cluster_fixture_close(&k);
}

/* Shuts down this process's connected sockets on a local port, and returns their number. */
static unsigned break_connections(unsigned port)
{
    unsigned broken = 0;
    DIR *d = opendir("/proc/self/fd");
    const struct dirent *entry = NULL;
    cr_assert_not_null(d);
    while ((entry = readdir(d)) != NULL) {
        struct sockaddr_in own, other;
        socklen_t size = sizeof own, other_size = sizeof other;
        const int fd = (int)strtol(entry->d_name, NULL, 10);
        if (getsockname(fd, (struct sockaddr *)&own, &size) == 0 && own.sin_family == AF_INET &&
            ntohs(own.sin_port) == port &&
            getpeername(fd, (struct sockaddr *)&other, &other_size) == 0) {
            (void)shutdown(fd, SHUT_RDWR);
            broken++;
        }
    }
    (void)closedir(d);
    return broken;
}

static unsigned transfer_port(struct cluster_fixture *k, unsigned i)
{
    char address[LIMIT_ADDRESS];
    (void)snprintf(address, sizeof address, "%s", k->member[i].peer);
    return (unsigned)strtoul(strrchr(address, ':') + 1, NULL, 10) + 1;
}

/* Polled, because the target may still be reading from the old connection and not yet have
 * reconnected. */
static bool broke_a_transfer(void *fixture)
{
    return break_connections(transfer_port(fixture, 0)) > 0;
}

Test(cluster_transfer, a_transfer_resumes_after_a_broken_connection)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    k.transfer_rate = 40000;
    one_with_compacted_log(&k);
    cluster_fixture_up(&k, 1);
    struct cluster_fixture_join_under_way *j = cluster_fixture_join_begin(&k, 1, 0);
    struct at some = { .k = &k, .i = 1, .bytes = 1 };
    for (unsigned i = 0; i < 2; i++) {
        cr_assert(cluster_fixture_until(&k, has_received, &some, 20000), "%lu", some.bytes);
        const uint64_t before = transfer_of(&k, 1).received;
        cr_assert(cluster_fixture_until(&k, broke_a_transfer, &k, 20000));
        cluster_fixture_run(&k, 200);
        cr_expect_geq(transfer_of(&k, 1).received, before); /* received data is kept */
        some.bytes = before + 1;
    }
    struct at there = { .k = &k, .i = 1, .number = 150 };
    cr_assert(cluster_fixture_until(&k, has_client, &there, 60000));
    cr_expect_eq(status_of(&k, 1).fetches, 1);
    cr_expect_eq(cluster_fixture_join_end(j), ERR_OK);
    cluster_fixture_close(&k);
}

Test(cluster_transfer, a_slow_transfer_is_aborted_while_writes_continue)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    k.transfer_rate = 3000;
    k.lease_entries = 30;
    one_with_compacted_log(&k);
    cluster_fixture_up(&k, 1);
    (void)cluster_fixture_join_begin(&k, 1, 0);
    struct at at = { .k = &k, .i = 1, .bytes = 1 };
    cr_assert(cluster_fixture_until(&k, has_received, &at, 20000));
    for (unsigned i = 0; i < 40 && !is_given_up(&at); i++) {
        must_write(&k, 0, 151 + 10 * i, 160 + 10 * i);
        cluster_fixture_run(&k, 500);
    }
    cr_assert(is_given_up(&at), "%s", transfer_of(&k, 1).text);
    cr_expect(strstr(transfer_of(&k, 1).text, "bytes per second") != NULL);
    must_write(&k, 0, 1000, 1060);
    struct at max_entries = { .k = &k, .i = 0, .number = 30 + THRESHOLD + TRAILING + 60 };
    cr_expect(cluster_fixture_until(&k, log_is_short, &max_entries, 5000));
    cluster_fixture_close(&k);
}

/* With large entries, the log's byte limit is reached first. Every member then compacts its log,
 * which makes the rest of the transfer useless. */
Test(cluster_transfer, a_slow_transfer_is_aborted_at_the_log_byte_limit)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    k.transfer_rate = 3000;
    k.log_bytes = 400000;
    k.weight = 8000;
    one_with_compacted_log(&k);
    cluster_fixture_up(&k, 1);
    (void)cluster_fixture_join_begin(&k, 1, 0);
    struct at at = { .k = &k, .i = 1, .bytes = 1 };
    cr_assert(cluster_fixture_until(&k, has_received, &at, 20000));
    must_write(&k, 0, 151, 250); /* exceeds the byte limit, but not the lease's entry limit */
    cr_assert(cluster_fixture_until(&k, is_given_up, &at, 20000), "%s", transfer_of(&k, 1).text);
    cr_expect(strstr(transfer_of(&k, 1).text, "bytes per second") != NULL);
    cr_expect_leq(status_of(&k, 0).log_bytes, k.log_bytes);
    cluster_fixture_close(&k);
}

/* A target that stalls after fetching never reports that it has caught up. The source must not
 * block log compaction while waiting for that. */
Test(cluster_transfer, a_stalled_target_does_not_block_log_compaction)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    k.transfer_rate = 40000;
    k.lease_s = 4;
    one_with_compacted_log(&k);
    cluster_fixture_up(&k, 1);
    (void)cluster_fixture_join_begin(&k, 1, 0);
    struct at at = { .k = &k, .i = 1, .bytes = 1 };
    cr_assert(cluster_fixture_until(&k, has_received, &at, 20000));
    k.member[1].frozen = true; /* its transfer thread still fetches the rest */
    must_write(&k, 0, 151, 350);
    struct at cut = { .k = &k, .i = 0, .bytes = 300 };
    cr_assert(cluster_fixture_until(&k, log_was_compacted, &cut, 60000));
    k.member[1].frozen = false;
    must_write(&k, 0, 351, 360);
    struct at there = { .k = &k, .i = 1, .number = 360 };
    cr_expect(cluster_fixture_until(&k, has_client, &there, 30000));
    cluster_fixture_close(&k);
}

static uint64_t free_bytes(void)
{
    struct disk_space disk;
    cr_assert(disk_space_of("/tmp", &disk));
    return disk.available;
}

/* Returns true once member `i` sees one member low on disk, and its peer at index `bytes` or
 * later. */
static bool is_low(void *arg)
{
    const struct at *a = arg;
    struct cluster_member m[LIMIT_MEMBERS];
    const unsigned count = cluster_members(a->k->member[a->i].cluster, m, LIMIT_MEMBERS);
    unsigned low = 0, enough = 0;
    for (unsigned i = 0; i < count; i++) {
        low += m[i].space == CLUSTER_SPACE_LOW ? 1 : 0;
        enough += !m[i].self && m[i].alive && m[i].applied_index >= a->bytes ? 1 : 0;
    }
    return low == 1 && enough == 1;
}

/* The source copies its store for a transfer, which could fill its own disk. */
Test(cluster_transfer, a_source_low_on_disk_leaves_the_transfer_to_another_member)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    k.disk_floor = free_bytes() / 3 * 2;
    one_with_compacted_log(&k);
    k.disk_floor = 1;
    cluster_fixture_up(&k, 1);
    cluster_fixture_must_join(&k, 1, 0);
    must_write(&k, 0, 151, 250);
    /* Write until a new snapshot is taken, so that the join triggers no newer one that member 1 may
     * lack. Write slowly, because the log is retained until member 1 is seen to have caught up. */
    const uint64_t cut = status_of(&k, 0).snapshot_index;
    struct at at = { .k = &k, .i = 0, .number = 250 };
    while (status_of(&k, 0).snapshot_index == cut) {
        at.bytes = cluster_fixture_must_write(&k, 0, ++at.number);
        cluster_fixture_run(&k, 50);
    }
    cr_assert(cluster_fixture_until(&k, is_low, &at, 20000));
    k.transfer_rate = 40000;
    cluster_fixture_up(&k, 2);
    struct cluster_fixture_join_under_way *j = cluster_fixture_join_begin(&k, 2, 0);
    struct at there = { .k = &k, .i = 2, .number = 250 };
    cr_assert(cluster_fixture_until(&k, has_client, &there, 60000), "%s", transfer_of(&k, 2).text);
    cr_expect_eq(cluster_fixture_join_end(j), ERR_OK);
    cr_expect_geq(status_of(&k, 2).fetches, 2, "the first was refused");
    cluster_fixture_close(&k);
}

/* -- damaged rows ------------------------------------------------------------------------- */

static bool was_scrubbed(void *arg)
{
    const struct at *a = arg;
    struct scrub now, last;
    cluster_scrub_status(a->k->member[a->i].cluster, &now, &last);
    return last.passes > 0;
}

static bool has_ended(void *arg)
{
    const struct at *a = arg;
    return a->k->member[a->i].ended[0] != '\0';
}

static bool is_stuck(void *arg)
{
    const struct at *a = arg;
    return status_of(a->k, a->i).stuck_index != 0;
}

static bool is_renewed(void *arg)
{
    const struct at *a = arg;
    return !store_is_damaged(a->k->member[a->i].store) && has_client(arg);
}

/* Corrupts the row of client `number` at member `i`. Waits for client `last` first, so that no
 * pending write repairs the row. */
static void corrupt_client(struct cluster_fixture *k, unsigned i, unsigned number, unsigned last)
{
    uint8_t hash[32];
    struct at at = { .k = k, .i = i, .number = last };
    cr_assert(cluster_fixture_until(k, has_client, &at, 20000));
    cr_assert(
        cluster_fixture_until(k, was_scrubbed, &at, 20000)); /* the next scrub is minutes away */
    cluster_fixture_client_hash(number, hash);
    rot_row(k->member[i].store, STORE_CLIENTS, bytes_of(hash, sizeof hash), 0, 1);
}

static void must_come_back_consistent(struct cluster_fixture *k, unsigned i, unsigned number)
{
    struct at at = { .k = k, .i = i, .number = number };
    cluster_fixture_down(k, i);
    cluster_fixture_up(k, i);
    cr_assert(cluster_fixture_until(k, is_renewed, &at, 30000), "%s", transfer_of(k, i).text);
    cr_expect_eq(status_of(k, i).fetches, 1);
    cr_expect(cluster_fixture_until(k, cluster_fixture_digests_equal, k, 20000));
}

/* A restart alone would replay the same command, so the member must fetch a new state. */
Test(cluster_transfer, a_member_that_reads_a_damaged_row_stops_and_refetches_the_state)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    cluster_fixture_must_be_three(&k);
    must_write(&k, 0, 1, 3);
    for (unsigned i = 0; i < 2; i++) { /* a follower, then a leader */
        const unsigned leader = cluster_fixture_leader(&k);
        struct at bad = { .k = &k, .i = i == 0 ? (leader + 1) % 3 : leader };
        struct cluster_fixture_member *m = &k.member[bad.i];
        corrupt_client(&k, bad.i, 2, 3);
        m->may_end = true;
        (void)cluster_fixture_must_write(&k, (bad.i + 1) % 3, 2);
        cr_assert(cluster_fixture_until(&k, has_ended, &bad, 20000));
        cr_expect(strstr(m->ended, "read a damaged row") != NULL, "%s", m->ended);
        must_come_back_consistent(&k, bad.i, 3);
        m->may_end = false;
        m->ended[0] = '\0';
    }
    cluster_fixture_close(&k);
}

/* If every member fails, as with a software bug, the command is at fault and no state is
 * discarded. */
Test(cluster_transfer, no_state_is_discarded_when_every_member_fails_a_command)
{
    static struct cluster_fixture k;
    struct cluster_fixture_answer a;
    cluster_fixture_open(&k);
    cluster_fixture_must_be_three(&k);
    must_write(&k, 0, 1, 3);
    for (unsigned i = 0; i < 3; i++) {
        corrupt_client(&k, i, 2, 3);
    }
    cluster_fixture_write(&k, 0, 2, true, 1000, &a);
    for (unsigned i = 0; i < 3; i++) {
        struct at at = { .k = &k, .i = i };
        cr_assert(cluster_fixture_until(&k, is_stuck, &at, 20000));
    }
    cluster_fixture_run(&k, 3000);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_not(store_is_damaged(k.member[i].store));
        cr_expect(cluster_fixture_has_client(&k, i, 3), "it can still be read");
    }
    cluster_fixture_close(&k);
}

/* Corrupts a row that member 1 needs to find its peers, and checks that it still fetches a new
 * state. */
static void renew_without(enum store_table table, unsigned whose)
{
    static struct cluster_fixture k;
    uint8_t id[ID_SIZE];
    cluster_fixture_open(&k);
    cluster_fixture_must_be_three(&k);
    must_write(&k, 0, 1, 3);
    struct at at = { .k = &k, .i = 1, .number = 3 };
    cr_assert(cluster_fixture_until(&k, has_client, &at, 20000));
    cluster_member_id(k.member[whose].cluster, id);
    rot_row(k.member[1].store, table, bytes_of(id, table == STORE_MEMBERS ? ID_SIZE : 0), 0, 1);
    cr_assert_eq(store_mark_damaged(k.member[1].store, 1, "a test"), ERR_OK);
    must_come_back_consistent(&k, 1, 3);
    must_write(&k, 1, 4, 5);
    cluster_fixture_close(&k);
}

Test(cluster_transfer, a_member_refetches_the_state_when_its_own_row_is_damaged)
{
    renew_without(STORE_MEMBERS, 1);
}

Test(cluster_transfer, a_member_refetches_the_state_when_a_peer_row_is_damaged)
{
    renew_without(STORE_MEMBERS, 0);
}

Test(cluster_transfer, a_member_refetches_the_state_when_the_cluster_row_is_damaged)
{
    renew_without(STORE_CLUSTER, 1);
}

static enum err dial_address(const char *address, const _Atomic bool *stop, int *fd)
{
    struct sockaddr_storage at;
    TRY(link_parse_address(address, &at));
    return wire_connect(&at, stop, fd);
}

/* -- misbehaving peers -- */

static const _Atomic bool never_stop;

/* These tests cannot step the source during their blocking handshake, so it must accept before. */
static void accept_without_data(struct cluster_fixture *k, unsigned i)
{
    const int no = 0, listener = k->member[i].cluster->transfer->listener;
    cr_assert_eq(setsockopt(listener, IPPROTO_TCP, TCP_DEFER_ACCEPT, &no, sizeof no), 0);
}

static int dial(struct cluster_fixture *k, unsigned i)
{
    char address[LIMIT_ADDRESS];
    int fd = -1;
    (void)snprintf(address, sizeof address, "127.0.0.1:%u", transfer_port(k, i));
    accept_without_data(k, i);
    cr_assert_eq(dial_address(address, &never_stop, &fd), ERR_OK);
    cluster_fixture_run(k, 100); /* lets the source accept the connection */
    return fd;
}

/* Unauthenticated peers that start a TLS handshake and then send one byte every half second. */
struct dribblers {
    struct at joined;
    int fd[LIMIT_TRANSFERS];
    uint64_t next_ms;
    unsigned gone;
};

static void dribble(struct dribblers *d)
{
    static const uint8_t hello[] = { 22, 3, 1, 0x3f, 0xff, 1, 0, 0x3f, 0xfb, 3, 3 };
    const uint64_t now = clock_mono_ms(clock_system());
    if (now < d->next_ms) {
        return;
    }
    d->next_ms = now + 500;
    for (unsigned i = 0; i < LIMIT_TRANSFERS; i++) {
        const bool first = d->joined.bytes++ < LIMIT_TRANSFERS;
        if (d->fd[i] >= 0 && send(d->fd[i], hello, first ? sizeof hello : 1, MSG_NOSIGNAL) < 0) {
            (void)close(d->fd[i]);
            d->fd[i] = -1;
            d->gone++;
        }
    }
}

static bool joins_beside_dribblers(void *arg)
{
    struct dribblers *d = arg;
    dribble(d);
    return has_client(&d->joined);
}

static bool dribblers_are_gone(void *arg)
{
    struct dribblers *d = arg;
    dribble(d);
    return d->gone == LIMIT_TRANSFERS;
}

static void begin_dribbling(struct cluster_fixture *k, struct dribblers *d)
{
    *d = (struct dribblers){ .joined = { .k = k, .i = 1, .number = 150 } };
    for (unsigned i = 0; i < LIMIT_TRANSFERS; i++) {
        d->fd[i] = dial(k, 0);
    }
    dribble(d);
}

Test(cluster_transfer, slow_handshakes_by_non_members_do_not_block_a_transfer)
{
    static struct cluster_fixture k;
    struct dribblers d;
    cluster_fixture_open(&k);
    one_with_compacted_log(&k);
    cluster_fixture_up(&k, 1);
    begin_dribbling(&k, &d);
    (void)cluster_fixture_join_begin(&k, 1, 0);
    cr_assert(cluster_fixture_until(&k, joins_beside_dribblers, &d, 40000));
    cr_expect_eq(status_of(&k, 1).fetches, 1);
    cluster_fixture_close(&k);
}

Test(cluster_transfer, trickled_bytes_do_not_extend_the_handshake_deadline)
{
    static struct cluster_fixture k;
    struct dribblers d;
    cluster_fixture_open(&k);
    one_with_compacted_log(&k);
    begin_dribbling(&k, &d);
    cr_expect(cluster_fixture_until(&k, dribblers_are_gone, &d, 3 * LIMIT_HANDSHAKE_MS));
    cluster_fixture_close(&k);
}

static enum err try_open(struct cluster_fixture *k, struct wire *w)
{
    Ringkeep__PeerHello hello = RINGKEEP__PEER_HELLO__INIT;
    Ringkeep__TransferOpen open = RINGKEEP__TRANSFER_OPEN__INIT;
    greet_fill(k->member[1].cluster, false, &hello);
    open.hello = &hello;
    open.state_index = 1;
    return wire_send_frame(w, FRAME_TRANSFER_OPEN, &open);
}

static void send_open(struct cluster_fixture *k, struct wire *w)
{
    cr_assert_eq(try_open(k, w), ERR_OK);
}

/* Connects to member 0's transfer listener as member 1. Retries while closing transfers still
 * occupy all connection slots. */
static struct wire *member_wire(struct cluster_fixture *k)
{
    uint8_t hash[X509_SPKI_HASH];
    struct wire *w = NULL;
    enum err e = ERR_UNREACHABLE;
    for (unsigned attempts = 0; attempts < 50 && e == ERR_UNREACHABLE; attempts++) {
        retried_if(attempts > 0, "the source refused a transfer connection");
        e = wire_open(dial(k, 0), k->member[1].cluster->tls_peer_client, &never_stop, hash, &w);
    }
    cr_assert_eq(e, ERR_OK, "%s", err_name(e));
    return w;
}

static bool copy_is_there(void *arg)
{
    const struct at *a = arg;
    char path[160];
    (void)snprintf(path, sizeof path, "%s/store/copy.%u", a->k->member[0].dir, a->number);
    return access(path, F_OK) == 0;
}

static bool is_served(void *arg)
{
    const struct at *a = arg;
    return transfer_of(a->k, 0).serving > 0;
}

/* Receives an offer and its file, and returns whether the file matches the offered SHA-256. */
static bool offer_is_true(struct wire *w)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    struct frame answer;
    uint8_t head[TRANSFER_HEAD], sha256[DIGEST_SIZE];
    static uint8_t chunk[LIMIT_TRANSFER_CHUNK];
    struct digest *d = digest_begin();
    cr_assert_eq(wire_receive_frame(w, &answer), ERR_OK);
    cr_assert_eq(
        message_unpack(&ringkeep__transfer_offer__descriptor, answer.payload, &arena, &message),
        ERR_OK);
    const Ringkeep__TransferOffer *o = message;
    cr_assert_eq(o->error, ERR_OK, "%s", o->text);
    for (uint64_t got = 0; got < o->size; got += get_u32(head)) {
        cr_assert_eq(wire_receive(w, head, sizeof head), ERR_OK);
        cr_assert_eq(wire_receive(w, chunk, get_u32(head)), ERR_OK);
        digest_add(d, bytes_of(chunk, get_u32(head)));
    }
    digest_end(d, sha256);
    return memcmp(sha256, o->sha256.data, sizeof sha256) == 0;
}

/* A restarted target sends a new request while the source is still hashing its copy. If the source
 * offered the partial digest, the target would discard the entire transfer. */
Test(cluster_transfer, an_offer_has_the_right_digest_after_abandoned_requests)
{
    static struct cluster_fixture k;
    cluster_fixture_open(&k);
    cluster_fixture_up(&k, 0);
    cluster_fixture_must_create(&k, 0);
    cluster_fixture_up(&k, 1);
    cluster_fixture_must_join(&k, 1, 0);
    k.weight = 8000;
    must_write(&k, 0, 1, 1500);
    struct wire *first = member_wire(&k), *second = member_wire(&k);
    struct at at = { .k = &k };
    send_open(&k, first);
    cr_assert(cluster_fixture_until(&k, copy_is_there, &at, 20000));
    send_open(&k, second);
    cluster_fixture_run(&k, 500);
    wire_close(first);
    wire_close(second);
    struct wire *third = member_wire(&k);
    enum err sent = try_open(&k, third); /* the source may turn it away before or after this */
    for (unsigned i = 0;
         i < 10 && (!cluster_fixture_until(&k, is_served, &at, 3000) || sent != ERR_OK); i++) {
        retried("a transfer was not served after two abandoned ones");
        wire_close(third);
        third = member_wire(&k);
        sent = try_open(&k, third);
    }
    cr_expect(offer_is_true(third));
    wire_close(third);
    cluster_fixture_close(&k);
}

Test(cluster_transfer, a_non_member_is_disconnected_without_receiving_state)
{
    static struct cluster_fixture k;
    static const _Atomic bool stop;
    char address[LIMIT_ADDRESS], key[160], cert[160];
    struct tls_context *tls = NULL;
    struct wire *w = NULL;
    uint8_t hash[X509_SPKI_HASH], byte = 0;
    int fd = -1;
    cluster_fixture_open(&k);
    one_with_compacted_log(&k);
    (void)snprintf(key, sizeof key, "%s/stranger.key", k.dir);
    (void)snprintf(cert, sizeof cert, "%s/stranger.crt", k.dir);
    cr_assert_eq(x509_make_identity(key, cert, "stranger"), ERR_OK);
    const struct tls_options o = { .trust = TLS_TRUST_PINNED, .cert_path = cert, .key_path = key };
    cr_assert_eq(tls_context_open(&o, &tls), ERR_OK);
    (void)snprintf(address, sizeof address, "127.0.0.1:%u", transfer_port(&k, 0));
    accept_without_data(&k, 0);
    cr_assert_eq(dial_address(address, &stop, &fd), ERR_OK);
    cluster_fixture_run(&k, 100); /* lets the source accept the connection */
    cr_assert_eq(wire_open(fd, tls, &stop, hash, &w), ERR_OK);
    cr_expect_eq(wire_receive(w, &byte, 1), ERR_UNREACHABLE);
    cr_expect_eq(transfer_of(&k, 0).serving, 0);
    wire_close(w);
    tls_context_close(tls);
    cluster_fixture_close(&k);
}
