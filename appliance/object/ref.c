/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves a request's key reference to a sealed blob, from the store or from the request. */
#include "appliance/object/ref.h"

#include <string.h>

#include "appliance/object/session_copy.h"
#include "appliance/request/staging.h"
#include "keyring/store/query.h"
#include "proto/blob_offsets.h"
#include "proto/key/container.h"
#include "proto/key/inline_key.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

void op_ref_drop(struct op_ref *ref)
{
    rows_drop(ref->row);
    buf_drop(&ref->joined);
    memset(ref, 0, sizeof *ref);
}

/* Sets *rolled_over if the object is not under the keyring's SMK. The reply then asks the client to
 * have it resealed. */
static enum err compare_smk(struct request *r, const struct blob_header *h, bool *rolled_over)
{
    struct bytes record;
    TRY(query_keyring_record(r->view, r->session.keyring_id, &record));
    REQUIRE(record.size >= BLOB_RECORD_HEADER, ERR_CORRUPT);
    memcpy(r->smk_id, blob_smk_id(record), ID_SIZE);
    *rolled_over = !id_equal(h->smk_id, r->smk_id);
    r->asks_reseal = r->asks_reseal || *rolled_over;
    return ERR_OK;
}

/* Checks a key sent in the request: an inline public key, an extracted blob or a session object. */
static enum err open_supplied(struct request *r, struct bytes blob, struct op_ref *out)
{
    struct blob_header h;
    bool rolled_over = false;
    if (inline_key_is(blob) &&
        (r->type == FRAME_VERIFY || r->type == FRAME_ENCRYPT || r->type == FRAME_PART)) {
        out->blob = blob;
        return ERR_OK;
    }
    if (container_is(blob) &&
        ((r->type >= FRAME_SIGN && r->type <= FRAME_DECRYPT) || r->type == FRAME_PART)) {
        if (session_sees_private(&r->session)) {
            return op_copy_resolve_masked(r, blob, out);
        }
        if (r->session.login) {
            return ERR_ROLE;
        }
        return ERR_LOGIN_REQUIRED;
    }
    TRY(blob_parse(blob, &h));
    if (!session_sees_private(&r->session)) {
        if (r->session.login) {
            return ERR_ROLE;
        }
        return ERR_LOGIN_REQUIRED;
    }
    if (h.kind != BLOB_SESSION || memcmp(h.keyring_id, r->session.keyring_id, ID_SIZE) != 0) {
        return ERR_REFUSED;
    }
    TRY(compare_smk(r, &h, &rolled_over));
    if (h.mark == BLOB_MARK_FOLLOWS) {
        return op_copy_resolve(r, blob, rolled_over, out);
    }
    out->blob = blob;
    return ERR_OK;
}

enum err op_ref_stored(struct request *r, struct bytes id, struct op_ref *out)
{
    struct blob_header h;
    if (id.size != ID_SIZE) {
        return ERR_MALFORMED;
    }
    out->blob = bytes_of(NULL, 0);
    if (r->transaction != 0) {
        TRY(staging_read(r, id, &out->blob));
    }
    if (out->blob.size == 0) {
        TRY(query_object(r->view, r->session.keyring_id, id.data, &out->row));
        out->blob = wire_bytes(out->row->blob);
    }
    if (blob_parse(out->blob, &h) != ERR_OK) {
        return ERR_CORRUPT;
    }
    REQUIRE(h.kind == BLOB_PUBLIC || session_sees_private(&r->session), ERR_NOTFOUND);
    if (out->row != NULL) {
        request_uses_key(r, id.data, out->row->handle, h.mark != BLOB_UNMARKED);
    }
    return ERR_OK;
}

enum err op_ref_open(struct request *r, const void *key, struct op_ref *out)
{
    const Ringkeep__KeyRef *ref = key;
    if (ref->has_blob == ref->has_object_id) {
        return ERR_MALFORMED;
    }
    if (ref->has_blob) {
        return open_supplied(r, wire_bytes(ref->blob), out);
    }
    return op_ref_stored(r, wire_bytes(ref->object_id), out);
}
