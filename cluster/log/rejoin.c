/* SPDX-License-Identifier: Apache-2.0 */
/* For a member that has lost its log or its vote: learns the term in which a majority without it
 * follows a leader (raft-glue/workarounds/rejoin.c). A read index is such a confirmation, and the
 * leader's term afterward is at least the confirmed one. Leaders of all releases answer both
 * requests, and none answers a removed member. Loop thread. */
#include "base/log.h"
#include "cluster/limits.h"
#include "cluster/log/internal.h"
#include "peer.pb-c.h"

static void end_attempt(struct cluster *c)
{
    c->log->rejoin.busy = false;
    cluster_release(c);
}

static void on_term(void *arg, enum err e, const void *reply)
{
    struct cluster *c = arg;
    const Ringkeep__PeerReply *r = reply;
    if (e == ERR_OK && r->error == ERR_OK && r->has_term && !c->stopped &&
        replica_confirm(c->replica, r->term, c->log->rejoin.index)) {
        log_info("the other members have confirmed term %llu; this member votes again once a "
                 "leader of a later term has brought it up to date",
                 (unsigned long long)r->term);
    }
    end_attempt(c);
}

static void on_index(void *arg, enum err e, const void *reply)
{
    struct cluster *c = arg;
    struct rejoin *j = &c->log->rejoin;
    const Ringkeep__PeerReply *r = reply;
    const Ringkeep__PeerTerm m = RINGKEEP__PEER_TERM__INIT;
    if (e != ERR_OK || r->error != ERR_OK || !r->has_index || c->stopped) {
        end_attempt(c);
        return;
    }
    j->index = r->index;
    if (peer_call(c, j->leader, FRAME_PEER_TERM, &m, LIMIT_REJOIN_CALL_MS, on_term, c) != ERR_OK) {
        end_attempt(c);
    }
}

static void explain_wait(struct rejoin *j, uint64_t now_ms)
{
    if (j->explain_ms == 0) {
        j->explain_ms = now_ms + LIMIT_REJOIN_QUIET_MS;
    }
    if (now_ms >= j->explain_ms) {
        j->explain_ms = now_ms + LIMIT_REJOIN_REMIND_MS;
        log_warn("this member has lost its Raft log or vote, and waits for a majority of the other "
                 "members to elect a leader: start those that are down; if no such majority is "
                 "left, stop all members and run ringkeep cluster recover on each to find the one "
                 "with the newest entry; if this member was removed, it must join again");
    }
}

void rejoin_tick(struct cluster *c, uint64_t now_ms)
{
    struct rejoin *j = &c->log->rejoin;
    const Ringkeep__PeerReadIndex m = RINGKEEP__PEER_READ_INDEX__INIT;
    uint64_t leader = 0;
    if (!replica_is_asking(c->replica, &leader)) {
        j->explain_ms = 0;
        return;
    }
    explain_wait(j, now_ms);
    if (j->busy || leader == 0) {
        return;
    }
    j->busy = true;
    j->leader = leader;
    cluster_hold(c);
    if (peer_call(c, leader, FRAME_PEER_READ_INDEX, &m, LIMIT_REJOIN_CALL_MS, on_index, c) !=
        ERR_OK) {
        end_attempt(c);
    }
}
