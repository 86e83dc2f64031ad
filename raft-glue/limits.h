/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that only raft-glue/ uses. Shared ones are in base/limits.h. */
#ifndef RINGKEEP_RAFT_GLUE_LIMITS_H
#define RINGKEEP_RAFT_GLUE_LIMITS_H

#include "base/limits.h"
#include "base/stall.h"

/* Connections and queues */
#define LIMIT_TERM_JUMP UINT64_C(4294967296) /* 136 years of one election per second */
#define LIMIT_TERM_STEP 1024u                /* above the last term that another file vouches for */
#define LIMIT_LOG_FILES 4096u                /* segments and snapshots in the log's directory */
#define LIMIT_PROPOSAL_BATCH 1024u
#define LIMIT_PROPOSAL_BATCH_SIZE 1048576u /* bytes per Raft append or message */
#define LIMIT_RAFT_BATCHES 8u              /* batches appended but not yet committed */
#define LIMIT_RAFT_GATHER_MS 5u            /* wait for more entries while a batch is uncommitted */
#define LIMIT_LOG_FILES_ENDING 4u          /* threads waiting for the kernel to free a log file */
#define LIMIT_RAFT_MESSAGE_ENTRIES 256u    /* entries in one AppendEntries */
#define LIMIT_APPLY_JOB 262144u            /* command bytes that the applier takes at once */
#define LIMIT_GROUP_COMMIT_ENTRIES 512u    /* per store commit, during which writes pause */
#define LIMIT_GROUP_COMMIT_SIZE 1048576u   /* command bytes; dirty pages take up to 30 times more */
#define LIMIT_GROUP_COMMIT_MS 50u
/* A transaction with this many entries after LIMIT_GROUP_COMMIT_MS stays open longer, because
 * nothing is applied while a commit is written. Leader and followers use different times, since
 * they may share a machine or a disk. */
#define LIMIT_GROUP_COMMIT_MANY 100u
#define LIMIT_GROUP_COMMIT_LEADER_MS 950u
#define LIMIT_GROUP_COMMIT_FOLLOWER_MS 650u
#define LIMIT_APPLY_QUEUE 33554432u

/* Snapshots and state transfer (docs/internals/replication.md 5, 21) */
#define LIMIT_SNAPSHOT_OVERDUE_MS 1000u /* writes pause if a snapshot is this late */
#define LIMIT_INSTALL_SNAPSHOT_MS 1000u /* before a leader offers its snapshot again */
#define LIMIT_TRANSFER_RETRY_MS 1000u   /* first pause after a failure; doubles */
#define LIMIT_TRANSFER_RETRY_LAST_MS 60000u

/* Times, milliseconds */
#define LIMIT_DISK_STALL_MS 10000u
#define LIMIT_ROLLBACK_MS 1000u /* between writes of the rollback detection state */

#endif
