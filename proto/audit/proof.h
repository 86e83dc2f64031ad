/* SPDX-License-Identifier: Apache-2.0 */
/* Proof files (docs/internals/audit-format.md): a record with its path and a seal, consistency
 * proofs that tie older heads to this seal, or both. */
#ifndef RINGKEEP_PROTO_AUDIT_PROOF_H
#define RINGKEEP_PROTO_AUDIT_PROOF_H

#include "proto/audit/audit.h"

/* Writes the line of a consistency proof, without its end, and returns its size. */
size_t audit_consistency_text(const struct audit_consistency *p, char out[LIMIT_AUDIT_LINE]);

struct audit_proof {
    struct audit_check check; /* after audit_check_begin; `last` is the proof's seal */
    uint64_t record;          /* its number; 0: the proof has none */
    unsigned links;
    struct audit_consistency link[LIMIT_AUDIT_LINKS];
};
/* Is this a line that only proofs have? */
bool audit_proof_is_line(struct bytes line);
/* Both return ERR_CORRUPT with check.at and check.said. */
enum err audit_proof_line(struct audit_proof *p, struct bytes line) MUST_USE;
enum err audit_proof_end(struct audit_proof *p) MUST_USE;

#endif
