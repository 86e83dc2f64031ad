/* SPDX-License-Identifier: Apache-2.0 */
/* The record by which a member announces that retention deletes an exported file
 * (docs/internals/audit-format.md). A verifier needs it to tell that deletion from any other, so it
 * is never encrypted. Pure. */
#ifndef RINGKEEP_PROTO_AUDIT_RETENTION_H
#define RINGKEEP_PROTO_AUDIT_RETENTION_H

#include "proto/audit/audit.h"

#define AUDIT_RETENTION_COMMAND "audit retention"
#define AUDIT_RETENTION_LOGS 3u /* logs in one file; their ranges must fit the record's note */

/* Records first to last of one log. It is empty if last is below first. */
struct audit_range {
    uint8_t log[ID_SIZE];
    uint64_t first, last;
};
struct audit_deletion {
    unsigned count;
    struct audit_range range[AUDIT_RETENTION_LOGS];
};

/* Writes the record's note, and returns its length. */
size_t audit_deletion_note(const struct audit_deletion *d,
                           const char *file,
                           char out[LIMIT_AUDIT_TEXT]);
/* Reads a line of the log. Returns false unless it is a record of retention. */
bool audit_deletion_read(struct bytes line, struct audit_deletion *out);

#endif
