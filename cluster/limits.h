/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that only cluster/ uses. Shared ones are in base/limits.h. */
#ifndef RINGKEEP_CLUSTER_LIMITS_H
#define RINGKEEP_CLUSTER_LIMITS_H

#include "base/limits.h"

/* The cluster */
#define LIMIT_HOST_ADDRESSES 16u /* per host name; a member tries them in order */
#define LIMIT_LOOKUPS 256u       /* names that a member resolves at once */

/* Connections and queues */
#define LIMIT_JOIN_CONNECTIONS 8u
#define LIMIT_PEER_CONNECTIONS 128u
#define LIMIT_INTRODUCTION 20480u  /* bytes: a membership history, a row and a signature */
#define LIMIT_INTRODUCTION_MS 500u /* after an invalid one, before the next is verified */
#define LIMIT_SCRUB_CHUNK 262144u  /* store bytes verified every LIMIT_SCRUB_MS */
#define LIMIT_SCRUB_MS 100u
#define LIMIT_SCRUB_URGENT_MS 10000u   /* between two passes that run without pauses */
#define LIMIT_SCRUB_QUORUM_MS 30000u   /* a member that starts damaged awaits a quorum */
#define LIMIT_SCRUB_PAUSE_S 600u       /* between two scrub passes */
#define LIMIT_DIVERGENCE_MS 3000u      /* writes stop after this long in a diverged state */
#define LIMIT_REPEATED_DAMAGE_S 86400u /* a member damaged twice in this time stays down */

/* Replacing damaged stores in turn (docs/internals/replication.md 34) */
#define LIMIT_TURN_NOTICE_MS 500u /* a request stands this long, so that simultaneous ones meet */
#define LIMIT_TURN_CHECK_MS 1000u /* between two passes that peers have requested */
#define LIMIT_TURN_RESTART_MS 30000u /* a silent member keeps its turn */
#define LIMIT_TURN_MS 600000u        /* the longest wait for other members' repairs */

/* Snapshots and state transfer (docs/internals/replication.md 5, 21) */
#define LIMIT_TRANSFERS 2u /* concurrent transfers from one source */
#define LIMIT_TRANSFER_CHUNK 262144u
#define LIMIT_TRANSFER_MS 10000u       /* timeout for a silent peer */
#define LIMIT_TRANSFER_COPY_MS 600000u /* for the source to copy or the target to verify */
#define LIMIT_TRANSFER_KEEP_S 60u      /* a copy is kept for its target to reconnect */

/* The core */
#define LIMIT_USE_LEASE_SKEW 3u      /* percent: how much faster one member's clock may run */
#define LIMIT_SETTLING 4096u         /* strict commands waiting for acknowledgments */
#define LIMIT_CONTACT_MS 500u        /* between a member's checks of its state's age */
#define LIMIT_CONTACT_SAVE_MS 60000u /* between writes of that age to the disk */

/* A member that no majority confirms (docs/internals/replication.md 29, 30) */
#define LIMIT_STARTING_MS 3000u     /* a member that has started waits for its peers' reports */
#define LIMIT_BEHIND_MS 5000u       /* it stays behind, through late reports and elections */
#define LIMIT_UNCONFIRMED_MS 10000u /* it expects a silent majority to answer again */
#define LIMIT_ISOLATED_MS 3000u     /* it expects closed connections to open again */

/* A damaged Raft log (docs/internals/replication.md 27) */
#define LIMIT_LOG_SCRUB_MS 5000u      /* shortest pause between two passes over the log */
#define LIMIT_LOG_SCRUB_SHARE 200u    /* the pause is this many times as long as the pass */
#define LIMIT_LOG_SCRUB_AGAIN_MS 500u /* the pause after a finding */
#define LIMIT_LOG_SCRUB_FINDINGS 3u   /* in a row, before the member acts */
#define LIMIT_REJOIN_CALL_MS 2000u    /* for the leader to confirm its term */
#define LIMIT_REJOIN_QUIET_MS 5000u   /* before a waiting member logs why */
#define LIMIT_REJOIN_REMIND_MS 60000u

/* Blocked paths and duplicates (docs/internals/replication.md 32, 33) */
#define LIMIT_PING_MS 1000u
#define LIMIT_PROBE_MS 2000u     /* between connections to a peer's port, and the time for each */
#define LIMIT_QUIET_MS 2000u     /* a status or an answer to a ping is overdue */
#define LIMIT_BLOCKED_MS 6000u   /* a path that fails for this long is blocked */
#define LIMIT_STUCK_MS 10000u    /* a lagging log that does not grow for this long is stuck */
#define LIMIT_OBSERVED_MS 500u   /* one tick adds at most this to those times */
#define LIMIT_ORIGINAL_MS 10000u /* a connected but silent process keeps its place */
#define LIMIT_TAKEOVER_MS 30000u /* a known duplicate waits for a silent original */
#define LIMIT_DUPLICATE_MS 7000u /* a duplicate is reported after its last attempt */
#define LIMIT_DUPLICATES 4u      /* remembered for each member */

/* Times, milliseconds */
#define LIMIT_LOOKUP_MS 15000u /* enough for the resolver to skip two dead name servers */
#define LIMIT_JOIN_SKEW_S 5u
#define LIMIT_SWITCH_PAUSE_MS 15000u /* commands and joins wait for a switch of the SMK */
#define LIMIT_CORE_AWAY_MS 5000u     /* a leader hands over after this long without its core */

#endif
