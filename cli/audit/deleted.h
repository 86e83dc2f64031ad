/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the records of retention that `audit verify` meets, and tells from them whether the
 * absent beginning of a log was deleted by retention. */
#ifndef RINGKEEP_CLI_AUDIT_DELETED_H
#define RINGKEEP_CLI_AUDIT_DELETED_H

#include "proto/audit/retention.h"

/* Adds the ranges of this line, if it is such a record, to an array of struct audit_range. */
enum err audit_deleted_note(struct buf *ranges, struct bytes line) MUST_USE;

/* Returns the latest unbroken range that retention has deleted from the log. Its `last` is 0 if
 * there is none. *gap is the last record before it that lies between two deletions, or 0. */
struct audit_range audit_deleted_of(struct buf *ranges, const uint8_t log[ID_SIZE], uint64_t *gap);

#endif
