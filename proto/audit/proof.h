/* SPDX-License-Identifier: Apache-2.0 */
/* Proof files (docs/internals/audit-format.md): a record with its path and a seal, consistency
 * proofs that tie older heads to this seal, or both. */
#ifndef RINGKEEP_PROTO_AUDIT_PROOF_H
#define RINGKEEP_PROTO_AUDIT_PROOF_H

#include "proto/audit/audit.h"

/* Formats a consistency proof as one line without a newline, and returns its length. */
size_t audit_consistency_text(const struct audit_consistency *p, char out[LIMIT_AUDIT_LINE]);

struct audit_proof {
    struct audit_check check; /* set up by audit_check_begin; check.last is the seal */
    uint64_t record;          /* number of the proven record, or 0 if there is none */
    unsigned links;
    struct audit_consistency link[LIMIT_AUDIT_LINKS];
};
/* Whether the line is an inclusion path or a consistency proof, which logs never contain. */
bool audit_proof_is_line(struct bytes line);
/* Verify the next line, or the complete proof. ERR_CORRUPT sets check.at and check.problem. */
enum err audit_proof_line(struct audit_proof *p, struct bytes line) MUST_USE;
enum err audit_proof_end(struct audit_proof *p) MUST_USE;

#endif
