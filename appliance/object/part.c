/* SPDX-License-Identifier: Apache-2.0 */
/* Handles the parts of multi-part operations, with one core call each and no state in the daemon.
 * The state returned to the client is sealed by a core, so the client may continue at any member.
 * Loop thread. */
#include "appliance/object/transfer.h"
#include "appliance/object/ref.h"

#include <client.pb-c.h>

#include "proto/wire.h"

void op_part(struct request *r)
{
    const Ringkeep__Part *m = r->message;
    if (!transfer_key_is_ready(r, m->key)) {
        return;
    }
    OP_REF_SCOPED key = { 0 };
    struct core_request q = { .command = CORE_PART,
                              .handle = r->session.handle,
                              .mechanism = m->mechanism,
                              .number = m->operation };
    enum err e = m->data.len <= LIMIT_DATA ? ERR_OK : ERR_TOO_LARGE;
    if (e == ERR_OK && m->key == NULL && !m->has_continuation) {
        e = ERR_MALFORMED; /* a key or a continuation is required; the core checks the rest */
    }
    if (e == ERR_OK && m->key != NULL) {
        e = op_ref_open(r, m->key, &key);
    }
    if (!request_require(r, e)) {
        return;
    }
    q.section[CORE_IN(PART, blob)] = key.blob;
    q.section[CORE_IN(PART, data)] = wire_bytes(m->data);
    q.section[CORE_IN(PART, continuation)] = wire_bytes(m->continuation);
    request_core(r, &q, request_reply_data);
}

void op_digest(struct request *r)
{
    const Ringkeep__Digest *m = r->message;
    OP_REF_SCOPED key = { 0 };
    struct core_request q = { .command = CORE_DIGEST,
                              .handle = r->session.handle,
                              .mechanism = m->mechanism,
                              .number = m->end ? WORKER_DIGEST_END : WORKER_DIGEST_ON };
    enum err e = m->data.len <= LIMIT_DATA ? ERR_OK : ERR_TOO_LARGE;
    if (e == ERR_OK && m->key != NULL) {
        e = op_ref_open(r, m->key, &key);
    }
    if (!request_require(r, e)) {
        return;
    }
    q.section[CORE_IN(DIGEST, data)] = wire_bytes(m->data);
    q.section[CORE_IN(DIGEST, blob)] = key.blob;
    q.section[CORE_IN(DIGEST, continuation)] = wire_bytes(m->continuation);
    q.section[CORE_IN(DIGEST, authorization)] = wire_bytes(m->authorization);
    request_core(r, &q, request_reply_data);
}
