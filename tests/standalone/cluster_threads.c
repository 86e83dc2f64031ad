/* SPDX-License-Identifier: Apache-2.0 */
/* Runs members with separate consensus threads under TSan (MODE=tsan): writes, reads, leases and
 * status queries during a state transfer, a leader with a stalled client loop, a stop and a
 * restart. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/policy.h"
#include "tests/lib/fixture/cluster.h"
#include "tests/lib/retried.h"

enum { WRITES = 300 };

static struct cluster_fixture k;
static struct cluster_fixture_answer writes[WRITES], reads[WRITES];

/* libuv closes sockets with a raw system call that TSan does not see, so TSan would report the
 * reuse of the descriptor as a race with the thread that opened the socket. */
const char *__tsan_default_suppressions(void);
const char *__tsan_default_suppressions(void)
{
    return "race:start_connecting\nrace:dial\nrace:on_connection\n";
}

static bool has_three_voters(void *arg)
{
    return cluster_fixture_all_know(arg, 3);
}

static bool has_leader(void *arg)
{
    return cluster_fixture_leader(arg) < CLUSTER_FIXTURE_MEMBERS;
}

/* Calls the cluster's status functions from the client loop, as real requests do. */
static void query_status(const struct cluster_fixture_member *m)
{
    struct cluster_member member[LIMIT_MEMBERS];
    struct cluster_lease_state lease;
    struct cluster_transfer transfer;
    struct scrub now, last;
    uint8_t id[ID_SIZE];
    (void)cluster_may_use_keys(m->cluster, POLICY_STRICT_LEASE, UINT64_MAX);
    (void)cluster_members(m->cluster, member, LIMIT_MEMBERS);
    cluster_lease_status(m->cluster, &lease);
    cluster_transfer_status(m->cluster, &transfer);
    cluster_scrub_status(m->cluster, &now, &last);
    cluster_recovery_epoch(m->cluster, id);
    (void)(cluster_stale_s(m->cluster) + cluster_map_epoch(m->cluster) +
           cluster_version(m->cluster));
    (void)(cluster_is_damaged(m->cluster) || cluster_is_diverged(m->cluster) ||
           cluster_members_settled(m->cluster) || cluster_has_state(m->cluster) ||
           cluster_needs_renewal(m->cluster) || cluster_is_confirmed(m->cluster));
    cluster_peer_unseal(m->cluster);
    cluster_reload_members(m->cluster);
}

static void must(bool good, const char *what)
{
    printf("%s %s\n", good ? "ok" : "not ok", what);
    if (!good) {
        exit(1);
    }
}

static void must_succeed(const char *what, unsigned i, struct cluster_fixture_answer *a)
{
    const bool came = cluster_fixture_until(&k, cluster_fixture_answered, a, 40000);
    if (!came || a->error != ERR_OK) {
        char text[96];
        (void)snprintf(text, sizeof text, "%s %u at member %u: %s", what, i, i % 3,
                       came ? err_name(a->error) : "no answer");
        must(false, text);
    }
}

static void begin_read(unsigned i)
{
    reads[i] = (struct cluster_fixture_answer){ 0 };
    const enum err e =
        cluster_read_index(k.member[i % 3].cluster, 30000, cluster_fixture_on_index, &reads[i]);
    assert(e == ERR_OK);
}

/* Waits for a read, and retries it as a client would: an election may outlast LIMIT_REQUEST_MS. */
static void await_read(unsigned i)
{
    for (unsigned attempts = 0; attempts < 6; attempts++) {
        if (!cluster_fixture_until(&k, cluster_fixture_answered, &reads[i], 40000) ||
            reads[i].error != ERR_NO_QUORUM) {
            return;
        }
        retried("read %u found no quorum", i);
        begin_read(i);
    }
}

static void write_and_read(unsigned first, unsigned count)
{
    for (unsigned i = first; i < first + count; i++) {
        struct cluster_fixture_member *m = &k.member[i % 3];
        cluster_fixture_write(&k, i % 3, i, true, 30000, &writes[i]);
        begin_read(i);
        query_status(m);
        cluster_fixture_step(&k);
    }
    for (unsigned i = first; i < first + count; i++) {
        must_succeed("write", i, &writes[i]);
        await_read(i);
        must_succeed("read", i, &reads[i]);
    }
}

int main(void)
{
    cluster_fixture_open(&k);
    k.threads = true;
    k.election_ms = 3000;            /* TSan slows the members down */
    k.store_map = (size_t)256 << 20; /* TSan leaves less address space */
    for (unsigned i = 0; i < 3; i++) {
        cluster_fixture_up(&k, i);
        if (i == 0) {
            cluster_fixture_must_create(&k, 0);
        } else {
            cluster_fixture_must_join(&k, i, 0);
        }
    }
    must(cluster_fixture_until(&k, has_three_voters, &k, 60000),
         "three members with separate consensus threads become voters");
    write_and_read(0, WRITES / 3);
    const unsigned leader = cluster_fixture_leader(&k);
    k.member[leader].frozen = true;
    cluster_fixture_run(&k, 1000);
    k.member[leader].frozen = false;
    write_and_read(WRITES / 3, WRITES / 3);
    must(true, "writes and reads succeed after the leader's client loop stalled");
    cluster_fixture_down(&k, leader);
    cluster_fixture_up(&k, leader);
    must(cluster_fixture_until(&k, has_leader, &k, 60000),
         "the cluster has a leader again after its leader restarts");
    write_and_read(2 * (WRITES / 3), WRITES / 3);
    must(cluster_fixture_until(&k, cluster_fixture_digests_equal, &k, 60000),
         "all members have the same state digest");
    cluster_fixture_close(&k);
    return 0;
}
