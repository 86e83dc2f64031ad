/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves the key that a request names: a stored object by id, or a session object by its blob
 * (BLOB_SESSION, docs/internals/formats.md 2). Key operations also accept an extracted blob. These
 * functions require an open r->view. Loop thread.
 *
 * The handlers in this directory carry sealed blobs between the store and the core, and never see a
 * key. A use resolves its key here and calls the core once (operate.c), so any member serves it
 * without the Raft log. A creation or change has the core seal a blob first (key.c, change.c), and
 * then proposes it, or stages it for transaction.c to commit. Searches read the store in chunks
 * (find.c, filter.c), so that a large keyring does not delay other clients. */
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
