/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves the key that a request names: a stored object by id, or a session object by its blob
 * (BLOB_SESSION, docs/internals/formats.md 2). Key operations also accept an extracted blob. These
 * functions require an open r->view. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_REF_H
#define RINGKEEP_APPLIANCE_OBJECT_REF_H

#include "appliance/request/ops.h"

struct Ringkeep__ObjectRow;
struct op_ref {
    struct bytes blob;               /* borrowed from the message, `row` or `joined` */
    struct Ringkeep__ObjectRow *row; /* owned; NULL unless the key is stored */
    struct buf joined;               /* a client's blob with the additions of session_copy.h */
};
#define OP_REF_SCOPED __attribute__((cleanup(op_ref_drop))) struct op_ref
void op_ref_drop(struct op_ref *ref);
/* Resolves a Ringkeep__KeyRef. A stored object that the session may not see gives ERR_NOTFOUND. */
enum err op_ref_open(struct request *r, const void *key, struct op_ref *out) MUST_USE;
enum err op_ref_stored(struct request *r, struct bytes id, struct op_ref *out) MUST_USE;

#endif
