/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up the stored key of a session copy. Only requests that fit a small ring slot share
 * multi-buffer batches, and two RSA keys do not fit, so the core gets one blob where it suffices.
 */
#include "appliance/object/session_copy.h"

#include <string.h>

#include "base/crypt/hybrid.h"
#include "keyring/store/destroyers.h"
#include "keyring/store/query.h"
#include "proto/blob_offsets.h"
#include "proto/key/container.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

static enum err append_without_sections(struct buf *out, const struct session_copy *copy)
{
    uint8_t empty[BLOB_OVERHEAD] = { 0 };
    memcpy(empty, copy->own.data, BLOB_HEADER);
    put_u32(empty + BLOB_AT_LEN_A, 0);
    put_u32(empty + BLOB_AT_LEN_K, 0);
    TRY(buf_append(out, bytes_of(empty, sizeof empty), LIMIT_BLOB));
    return buf_append(out, copy->link, LIMIT_BLOB);
}

/* Replaces the stored blob in ref->blob, which may be empty, with the copy and all additions. */
static enum err join(const struct request *r,
                     const struct session_copy *copy,
                     bool rolled_over,
                     struct op_ref *ref)
{
    struct copy_destroyer destroyer = { 0 };
    const enum err e = destroyers_find(r->view, bytes_of(r->session.keyring_id, ID_SIZE),
                                       copy->origin->fingerprint, &destroyer);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    /* A Secure Trusted Channel authenticates all of the client's bytes. */
    if (rolled_over && e == ERR_NOTFOUND && !r->session.stc) {
        TRY(append_without_sections(&ref->joined, copy));
    } else {
        TRY(buf_append(&ref->joined, copy->own, LIMIT_BLOB));
    }
    TRY(buf_append(&ref->joined, bytes_of(&destroyer, sizeof destroyer), LIMIT_BLOB));
    TRY(buf_append(&ref->joined, ref->blob, LIMIT_BLOB));
    ref->blob = buf_bytes(&ref->joined);
    return ERR_OK;
}

enum err op_copy_resolve(struct request *r, struct bytes blob, bool rolled_over, struct op_ref *out)
{
    struct session_copy copy;
    REQUIRE(session_copy_parse(blob, &copy) && copy.destroyer == NULL, ERR_MALFORMED);
    const enum err e = op_ref_stored(r, bytes_of(copy.origin->object_id, ID_SIZE), out);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (e != ERR_OK || rolled_over ||
        !id_equal(out->blob.data + BLOB_AT_NONCE, copy.origin->stamp)) {
        return join(r, &copy, rolled_over, out);
    }
    out->blob = blob;
    return ERR_OK;
}

enum err op_copy_resolve_masked(struct request *r, struct bytes blob, struct op_ref *out)
{
    struct container_header h;
    REQUIRE(container_take_stored(&blob).size == 0, ERR_BLOB_INVALID);
    enum err e = ERR_NOTFOUND; /* the core refuses a malformed blob, and audits that */
    if (container_parse(blob, &h) == ERR_OK) {
        e = op_ref_stored(r, bytes_of(h.object_id, ID_SIZE), out);
    }
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (e == ERR_OK && blob_mark(out->blob) != BLOB_UNMARKED) {
        TRY(buf_append(&out->joined, blob, LIMIT_BLOB));
        TRY(buf_append(&out->joined, out->blob, LIMIT_BLOB));
        blob = buf_bytes(&out->joined);
    }
    out->blob = blob;
    return ERR_OK;
}

enum err op_copy_find_cloned(const struct request *r, struct bytes transfer, struct op_ref *out)
{
    struct container_header h;
    const size_t front = hybrid_lead(transfer) + CONTAINER_TRANSFER_HEAD;
    /* A copy that a Secure Trusted Channel hides from this look-up would follow no key. */
    REQUIRE(transfer.size > 0, ERR_BLOB_INVALID);
    if (transfer.size < front ||
        container_parse(bytes_of(transfer.data + front, transfer.size - front), &h) != ERR_OK ||
        h.count != 1) {
        return ERR_OK;
    }
    const enum err e = query_object(r->view, r->session.keyring_id, h.object_id, &out->row);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (e == ERR_OK) {
        out->blob = wire_bytes(out->row->blob);
    }
    return ERR_OK;
}
