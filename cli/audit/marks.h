/* SPDX-License-Identifier: Apache-2.0 */
/* Works out from audit records which keys had their signatures recorded, and when. A key is
 * identified by its public key, because each copy of it has another object id. */
#ifndef RINGKEEP_CLI_AUDIT_MARKS_H
#define RINGKEEP_CLI_AUDIT_MARKS_H

#include "cli/audit/evidence.h"

/* The caller owns these JSON objects, which start empty. */
struct audit_marks {
    json_t *keys;        /* by public key: {public_key, keyring, object, since, selected, events} */
    json_t *uncommitted; /* by op and object: the note of a change that failed or may have */
};
/* Takes any record. For one of the class "signature", *key is its row of `keys`; otherwise NULL. */
enum err audit_marks_add(struct audit_marks *m, json_t *record, json_t **key) MUST_USE;
/* Call it last. Appends the selected keys to `out`, and adds a gap for each time at which one of
 * them could sign without a record. */
enum err audit_marks_end(struct audit_marks *m, struct audit_evidence *v, json_t *out) MUST_USE;

#endif
