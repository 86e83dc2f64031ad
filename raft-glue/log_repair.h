/* SPDX-License-Identifier: Apache-2.0 */
/* Carries out a verdict (log_verdict.h) on the files of a log that libraft has not opened. A crash
 * at any step leaves files from which the next verdict continues. Any thread.
 *
 * A damaged log moves to the subdirectory `repairing`, whose presence also records that the member
 * must not vote. Once the member has caught up, it is renamed to `damaged` and replaces an earlier
 * one. A log that is damaged during the repair goes straight there, so at most two are kept. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_REPAIR_H
#define RINGKEEP_RAFT_GLUE_LOG_REPAIR_H

#include "raft-glue/log_check.h"

/* Leaves a log that libraft can load. Does nothing to a sound one. ERR_IO. */
enum err log_repair(const char *dir,
                    const struct log_check *check,
                    const struct log_verdict *verdict) MUST_USE;
/* Records that the log has been replaced. Does nothing unless a repair is in progress. This and the
 * following may be called while libraft runs. ERR_IO. */
enum err log_repair_finish(const char *dir) MUST_USE;
/* Sets aside log_check.spare_snapshot, if there is one. ERR_IO. */
enum err log_repair_spare_snapshot(const char *dir, const struct log_check *check) MUST_USE;
/* Gives metadata1 and metadata2 their proper size, which libraft does not when it overwrites them.
 * ERR_IO. */
enum err log_repair_trim_vote(const char *dir) MUST_USE;

#endif
