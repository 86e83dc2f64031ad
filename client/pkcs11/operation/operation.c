/* SPDX-License-Identifier: Apache-2.0 */
/* Sign, verify, encrypt and decrypt (PKCS#11 2.40, 5.8 to 5.12) share one state machine. Init loads
 * the key, Update normally buffers the input, and the final call sends it. A length query or
 * CKR_BUFFER_TOO_SMALL keeps the operation active; any other outcome ends it. Authenticated modes
 * release no plaintext before the core has checked the tag. */
#include "client/pkcs11/refusal.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/agent.h"
#include "client/base/limits.h"
#include "client/pkcs11/object/narrowing.h"
#include "client/pkcs11/operation/output_size.h"
#include "client/include/ringkeep_module.h"
#include "client/include/ringkeep_pkcs11.h"
#include "proto/key/inline_key.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/key/template.h"

#define PAUSE_MS 100u

static const struct {
    CK_FLAGS flag;      /* required mechanism flag */
    uint32_t attribute; /* required key usage */
    enum ringkeep_operation operation;
    const char *refusal; /* if the key lacks that usage */
} kinds[] = {
    [P11_SIGN] = { CKF_SIGN, CKA_SIGN, RINGKEEP_SIGN, "the key lacks CKA_SIGN" },
    [P11_VERIFY] = { CKF_VERIFY, CKA_VERIFY, RINGKEEP_VERIFY, "the key lacks CKA_VERIFY" },
    [P11_ENCRYPT] = { CKF_ENCRYPT, CKA_ENCRYPT, RINGKEEP_ENCRYPT, "the key lacks CKA_ENCRYPT" },
    [P11_DECRYPT] = { CKF_DECRYPT, CKA_DECRYPT, RINGKEEP_DECRYPT, "the key lacks CKA_DECRYPT" },
    [P11_SIGN_RECOVER] = { CKF_SIGN_RECOVER, CKA_SIGN_RECOVER, RINGKEEP_SIGN,
                           "the key lacks CKA_SIGN_RECOVER" },
    /* Implemented in operation/recovery.c, without the core. */
    [P11_VERIFY_RECOVER] = { CKF_VERIFY_RECOVER, CKA_VERIFY_RECOVER, RINGKEEP_VERIFY,
                             "the key lacks CKA_VERIFY_RECOVER" },
};

void p11_work_reset(struct p11_work *w)
{
    p11_work_forget_secret(w);
    buf_drop(&w->parameter);
    buf_drop(&w->blob);
    buf_drop(&w->data);
    buf_drop(&w->result);
    buf_drop(&w->signature);
    free(w->sealed);
    memset(w, 0, sizeof(*w));
}

/* Encodes the mechanism parameter. For CKM_RINGKEEP_MODULE, stores the key's module name
 * instead. */
static CK_RV take_parameter(const CK_MECHANISM *mechanism, struct bytes attributes, struct buf *out)
{
    struct bytes name = { 0 };
    if (mechanism->mechanism != CKM_RINGKEEP_MODULE) {
        if (!p11_attr_allows_mechanism(attributes, mechanism->mechanism)) {
            p11_narrowing_explain(attributes, CKA_ALLOWED_MECHANISMS);
            return CKR_MECHANISM_INVALID;
        }
        return p11_param_encode(mechanism, out);
    }
    if (mechanism->ulParameterLen != 0) {
        return CKR_MECHANISM_PARAM_INVALID;
    }
    if (template_get(attributes, CKA_RINGKEEP_MODULE, &name) != ERR_OK || name.size == 0) {
        return p11_refuse(CKR_KEY_FUNCTION_NOT_PERMITTED,
                          "the key is not bound to a module: see ringkeep module bind");
    }
    const enum err e = buf_append(out, name, LIMIT_MODULE_NAME);
    return rv_from_err(
        (int)(e == ERR_OK ? buf_append(out, bytes_of("", 1), LIMIT_MODULE_NAME + 1) : e));
}

static CK_RV begin(struct p11_session *s,
                   enum p11_operation kind,
                   const CK_MECHANISM *mechanism,
                   CK_OBJECT_HANDLE key)
{
    struct p11_work *w = &s->work[kind];
    struct p11_object o = { 0 };
    bool allowed = false;
    uint64_t type = 0;
    if (!p11_mechanism_allowed(s->slot, mechanism->mechanism, kinds[kind].flag)) {
        return CKR_MECHANISM_INVALID;
    }
    CK_RV rv = p11_object_get(s, key, &o);
    if (rv != CKR_OK) {
        if (rv == CKR_OBJECT_HANDLE_INVALID) {
            return CKR_KEY_HANDLE_INVALID;
        }
        return rv;
    }
    const bool fits = template_get_u64(buf_bytes(&o.attributes), CKA_KEY_TYPE, &type) == ERR_OK &&
                      p11_mechanism_fits(mechanism->mechanism, p11_ulong(type));
    if (!fits ||
        template_get_bool(buf_bytes(&o.attributes), kinds[kind].attribute, &allowed) != ERR_OK ||
        !allowed) {
        p11_narrowing_explain(buf_bytes(&o.attributes), kinds[kind].attribute);
        p11_object_clear(&o);
        if (fits) {
            return p11_refuse(CKR_KEY_FUNCTION_NOT_PERMITTED, kinds[kind].refusal);
        }
        return CKR_KEY_TYPE_INCONSISTENT;
    }
    p11_work_reset(w);
    rv = take_parameter(mechanism, buf_bytes(&o.attributes), &w->parameter);
    if (rv == CKR_OK && kind != P11_VERIFY_RECOVER) {
        rv = p11_local_prepare(s, &o, false);
    }
    if (rv == CKR_OK) {
        w->kind = kind;
        w->number = ++s->begun;
        w->mechanism = mechanism->mechanism;
        w->output = p11_key_output_size(buf_bytes(&o.attributes));
        if (w->mechanism == CKM_RINGKEEP_MODULE) {
            if (w->output > LIMIT_MODULE_SMALL) {
                w->output = LIMIT_MODULE_DATA;
            } else {
                w->output = LIMIT_MODULE_SMALL;
            }
        }
        if (w->mechanism == CKM_AES_CCM) {
            struct ck_ccm_params ccm;
            memcpy(&ccm, mechanism->pParameter, sizeof ccm); /* take_parameter checked its size */
            w->ccm_size = ccm.ulDataLen;
        }
        w->plain_cbc = p11_attr_allows_mechanism(buf_bytes(&o.attributes), CKM_AES_CBC);
        memcpy(w->object_id, o.object_id, ID_SIZE);
        w->key = o.handle;
        w->assigned = template_bool_or(buf_bytes(&o.attributes), CKA_RINGKEEP_ASSIGNED, false);
        w->always_authenticate =
            template_bool_or(buf_bytes(&o.attributes), CKA_ALWAYS_AUTHENTICATE, false);
        w->recorded = (restriction_of(buf_bytes(&o.attributes)).flags & RESTRICTION_RECORDED) != 0;
        w->authorized = o.authorized;
        memcpy(w->keyring_id, s->slot->info.keyring_id, ID_SIZE);
        memcpy(w->authorization, o.authorization, ID_SIZE);
        w->blob = o.blob;
        memset(&o.blob, 0, sizeof(o.blob));
    }
    p11_object_clear(&o);
    return rv;
}

/* Cancels the operation, and returns true if it was active. */
static bool p11_work_cancel(struct p11_work *w)
{
    const bool active = w->kind != P11_NONE;
    p11_work_reset(w);
    return active;
}

/* A NULL mechanism cancels the active operation (PKCS#11 3.0). */
CK_RV p11_work_init(CK_SESSION_HANDLE session,
                    enum p11_operation kind,
                    const CK_MECHANISM *mechanism,
                    CK_OBJECT_HANDLE key)
{
    P11_ENTER(s, session);
    if (mechanism == NULL) {
        if (!p11_work_cancel(&s->work[kind])) {
            return CKR_ARGUMENTS_BAD;
        }
        return CKR_OK;
    }
    if (s->work[kind].kind != P11_NONE) {
        return CKR_OPERATION_ACTIVE;
    }
    return begin(s, kind, mechanism, key);
}

/* Returns the result size for `size` bytes of input. For a decryption, this is an upper bound. */
static size_t output_bound(const struct p11_work *w, size_t size)
{
    if (w->output > 0) {
        return w->output;
    }
    return p11_size_of_result(w->kind, w->mechanism, buf_bytes(&w->parameter), size);
}

static bool has_exact_size(const struct p11_work *w)
{
    return w->kind != P11_DECRYPT && w->mechanism != CKM_RINGKEEP_MODULE;
}

/* Init has checked the key's usage, so the core most likely refused a MAC for its message. */
static const char *usage_rule(const struct p11_work *w)
{
    if (w->kind != P11_SIGN || w->output > 0) {
        return NULL;
    }
    return "a key whose CKA_DERIVE_TEMPLATE protects derived keys refuses a message that looks "
           "like a derivation's input; see ringkeep key show";
}

/* Maps libringkeep's error to the PKCS#11 code that suits this operation. */
static CK_RV use_rv(struct p11_session *s, const struct p11_work *w, int error)
{
    if (error == (int)ERR_MALFORMED && inline_key_is(buf_bytes(&w->blob))) {
        return p11_refuse(CKR_USER_NOT_LOGGED_IN,
                          "no login: the member's release uses session keys only after C_Login");
    }
    switch (error) {
        case (int)ERR_NOTFOUND: return CKR_KEY_HANDLE_INVALID;
        case (int)ERR_KEY_USAGE: return p11_refuse(p11_session_rv(s, error), usage_rule(w));
        case (int)ERR_MECHANISM_PARAM:
            return p11_refuse(p11_session_rv(s, error),
                              w->mechanism != CKM_EDDSA
                                  ? NULL
                                  : "EdDSA with a context or prehash needs OpenSSL 3.2 or later "
                                    "at the member (Debian 13)");
        case (int)ERR_TOO_LARGE: return CKR_DEVICE_ERROR; /* an impossibly long result */
        case (int)ERR_DATA_INVALID:
            if (w->kind == P11_DECRYPT) {
                return CKR_ENCRYPTED_DATA_INVALID;
            }
            return CKR_DATA_INVALID;
        case (int)ERR_DATA_LENGTH:
            if (w->kind == P11_DECRYPT) {
                return CKR_ENCRYPTED_DATA_LEN_RANGE;
            }
            return CKR_DATA_LEN_RANGE;
        default: return p11_session_rv(s, error);
    }
}

/* Checks the size of a member's result. Only decryptions and modules may return less than `bound`.
 * Any other mismatch means a faulty or hostile member (tests/attacks, row 78). */
static CK_RV take_result(struct p11_work *w, size_t size, size_t bound)
{
    if (w->kind == P11_VERIFY) {
        return CKR_OK;
    }
    if (size > bound || (has_exact_size(w) && size != bound)) {
        return CKR_DEVICE_ERROR;
    }
    w->result.size = size;
    return CKR_OK;
}

static struct ringkeep_key key_of(const struct p11_work *w)
{
    const struct ringkeep_key key = { .object_id = w->object_id,
                                      .blob = w->blob.size > 0 ? w->blob.data : NULL,
                                      .blob_size = w->blob.size,
                                      .authorization = w->authorized ? w->authorization : NULL };
    return key;
}

static bool can_continue(const struct p11_work *w)
{
    return (w->kind == P11_SIGN || w->kind == P11_VERIFY) && ringkeep_continues(w->mechanism);
}

/* Returns the maximum input of a single call to libringkeep. A CKA_ALWAYS_AUTHENTICATE key cannot
 * stream a cipher, because its authorization covers one request. */
static size_t max_input(const struct p11_work *w)
{
    if (w->always_authenticate && w->kind != P11_SIGN) {
        return mechanism_max_input(w->mechanism, w->kind == P11_DECRYPT);
    }
    return mechanism_max_stream(w->mechanism, w->kind == P11_DECRYPT);
}

/* Sends part of the input to a core, which returns a sealed state that any member can continue. */
static CK_RV send_part(struct p11_session *s, const struct p11_work *w, struct bytes data)
{
    const struct ringkeep_key key = key_of(w);
    int error = 0;
    if (data.size != 0) {
        error = ringkeep_part(p11_client(), s->slot->info.keyring_id, kinds[w->kind].operation,
                              &key, w->mechanism, data.data, data.size, w->sealed);
    }
    if (error == 0) {
        return CKR_OK;
    }
    return use_rv(s, w, error);
}

/* Sends the buffered input and then `data` to a core. */
static CK_RV flush_parts(struct p11_session *s, struct p11_work *w, struct bytes data)
{
    if (w->sealed == NULL) {
        w->sealed = calloc(1, sizeof(*w->sealed));
    }
    if (w->sealed == NULL) {
        return CKR_HOST_MEMORY;
    }
    const CK_RV rv = send_part(s, w, buf_bytes(&w->data));
    buf_clear(&w->data);
    if (rv != CKR_OK) {
        return rv;
    }
    return send_part(s, w, data);
}

static int run_once(struct p11_session *s,
                    const struct p11_work *w,
                    struct bytes data,
                    struct bytes signature,
                    uint8_t *out,
                    size_t *size)
{
    const uint8_t *keyring = s->slot->info.keyring_id;
    const struct ringkeep_use use = { .operation = kinds[w->kind].operation,
                                      .key = key_of(w),
                                      .mechanism = w->mechanism,
                                      .parameter = w->parameter.data,
                                      .parameter_size = w->parameter.size,
                                      .data = data.data,
                                      .data_size = data.size,
                                      .signature = signature.data,
                                      .signature_size = signature.size };
    if (w->mechanism == CKM_RINGKEEP_MODULE) {
        const struct ringkeep_module_request request = {
            use.parameter, data.data, data.size, w->object_id, 1, use.key.authorization, w->output
        };
        return ringkeep_module_call(p11_client(), keyring, &request, out, size);
    }
    if (w->sealed != NULL) {
        return ringkeep_finish(p11_client(), keyring, &use, w->sealed, out, size);
    }
    if (w->parts || w->assigned || w->always_authenticate || w->recorded) {
        return ringkeep_operate_with(p11_client(), keyring, &use, out, size);
    }
    return client_agent_operate(p11_client(), keyring, &use, out, size);
}

/* After several padding errors a core delays all of this login's decryptions, even valid ones
 * (hsm-sim/core/worker/guess.c). An application would mistake that refusal for a broken token. */
static int run(struct p11_session *s,
               const struct p11_work *w,
               struct bytes data,
               struct bytes signature,
               uint8_t *out,
               size_t *size)
{
    const struct timespec pause = { 0, PAUSE_MS * 1000000L };
    const size_t capacity = *size;
    int error = run_once(s, w, data, signature, out, size);
    for (unsigned ms = 0;
         error == (int)ERR_THROTTLED && w->kind == P11_DECRYPT && ms < LIMIT_THROTTLE_WAIT_MS;
         ms += PAUSE_MS) {
        (void)nanosleep(&pause, NULL);
        *size = capacity;
        error = run_once(s, w, data, signature, out, size);
    }
    return error;
}

static CK_RV send(struct p11_session *s,
                  struct p11_work *w,
                  struct bytes data,
                  struct bytes signature)
{
    const size_t bound = output_bound(w, data.size);
    size_t size = bound;
    uint8_t *out = NULL;
    if (data.size > max_input(w)) {
        P11_TRY(can_continue(w) ? flush_parts(s, w, data) : CKR_DATA_LEN_RANGE);
        data = bytes_of(NULL, 0);
    }
    buf_clear(&w->result);
    if (buf_reserve(&w->result, size + 1, LIMIT_DATA_STREAM + LIMIT_FRAME_CLIENT, &out) != ERR_OK) {
        return CKR_HOST_MEMORY;
    }
    const int error = run(s, w, data, signature, out, &size);
    if (error == 0) {
        return take_result(w, size, bound);
    }
    return use_rv(s, w, error);
}

CK_RV p11_work_send(struct p11_session *s, struct p11_work *w, struct bytes data)
{
    return send(s, w, data, bytes_of(NULL, 0));
}

/* Copies the result to the caller. If the buffer is too small, sets *keep to allow a retry. */
static CK_RV deliver(struct p11_work *w, CK_BYTE_PTR out, CK_ULONG_PTR out_size, bool *keep)
{
    if (*out_size < w->result.size) {
        *out_size = p11_ulong(w->result.size);
        *keep = true;
        return CKR_BUFFER_TOO_SMALL;
    }
    bytes_copy(out, buf_bytes(&w->result));
    *out_size = p11_ulong(w->result.size);
    return CKR_OK;
}

/* Returns true if a large cipher result can be written straight to the application's buffer.
 * In-place operations are excluded, because a failure would destroy the input. */
static bool can_write_directly(const struct p11_work *w, struct bytes data, const CK_BYTE *out)
{
    return w->kind != P11_SIGN && !w->finished && data.size > LIMIT_DATA + LIMIT_DATA_ADDED &&
           data.size <= max_input(w) && out != data.data;
}

static CK_RV send_directly(struct p11_session *s,
                           const struct p11_work *w,
                           struct bytes data,
                           CK_BYTE_PTR out,
                           CK_ULONG_PTR out_size)
{
    size_t size = output_bound(w, data.size);
    const int error = run(s, w, data, bytes_of(NULL, 0), out, &size);
    if (error != 0) {
        return use_rv(s, w, error);
    }
    *out_size = p11_ulong(size);
    return CKR_OK;
}

/* Applications written for releases that ignored ulDataLen may leave it 0, or count the MAC of a
 * ciphertext. Neither contradicts the data. */
static CK_RV check_ccm_size(const struct p11_work *w, size_t size)
{
    const bool decrypts = w->kind == P11_DECRYPT;
    size_t tag = 0;
    if (decrypts) {
        tag = p11_size_of_result(P11_ENCRYPT, w->mechanism, buf_bytes(&w->parameter), 0);
    }
    if (w->ccm_size == 0 || w->ccm_size == size || (size >= tag && size - tag == w->ccm_size)) {
        return CKR_OK;
    }
    return p11_refuse(decrypts ? CKR_ENCRYPTED_DATA_LEN_RANGE : CKR_DATA_LEN_RANGE,
                      "set ulDataLen in CK_CCM_PARAMS to the length of the data without the MAC");
}

/* Finishes a single-part or multi-part sign, encrypt or decrypt. If the result size is known in
 * advance, a short buffer costs no request. Otherwise the operation runs once, and its result is
 * kept for the retry. */
static CK_RV finish(struct p11_session *s,
                    struct p11_work *w,
                    struct bytes data,
                    CK_BYTE_PTR out,
                    CK_ULONG_PTR out_size,
                    bool *keep)
{
    const size_t bound = output_bound(w, data.size);
    const bool exact = has_exact_size(w);
    if (out == NULL) {
        *out_size = p11_ulong(w->finished ? w->result.size : bound);
        *keep = true;
        return CKR_OK;
    }
    CK_RV declared = CKR_OK;
    if (w->mechanism == CKM_AES_CCM) {
        declared = check_ccm_size(w, data.size);
    }
    if (declared != CKR_OK) {
        return declared;
    }
    if (exact && !w->finished && *out_size < bound) {
        *out_size = p11_ulong(bound);
        *keep = true;
        return CKR_BUFFER_TOO_SMALL;
    }
    if (*out_size >= bound && can_write_directly(w, data, out)) {
        return send_directly(s, w, data, out, out_size);
    }
    if (!w->finished) {
        P11_TRY(data.size > LIMIT_DATA && (p11_blocks_incremental(w) || p11_blocks_deferred(w))
                    ? p11_blocks_process_all(s, w, data)
                    : send(s, w, data, bytes_of(NULL, 0)));
        w->finished = true;
    }
    return deliver(w, out, out_size, keep);
}

CK_RV p11_work_end(CK_SESSION_HANDLE session,
                   enum p11_operation kind,
                   bool single,
                   struct bytes data,
                   CK_BYTE_PTR out,
                   CK_ULONG_PTR out_size)
{
    bool keep = false;
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    struct p11_work *w = &s->work[kind];
    if (w->kind == P11_NONE) {
        return CKR_OPERATION_NOT_INITIALIZED;
    }
    if (out_size == NULL || (data.data == NULL && data.size > 0)) {
        rv = CKR_ARGUMENTS_BAD;
    } else if (single && w->parts) {
        rv = CKR_OPERATION_ACTIVE;
        keep = true;
    } else {
        if (!single && p11_blocks_drained(w)) {
            buf_clear(&w->result);
            w->finished = true;
        }
        rv = finish(s, w, single ? data : buf_bytes(&w->data), out, out_size, &keep);
    }
    if (!keep) {
        p11_work_reset(w);
    }
    return rv;
}

/* Checks a signature's length, and left-pads both halves of a short ECDSA signature for the core.
 * PKCS#11 allows short ones (2.40 Mechanisms, 2.3.1), and Java omits leading zeros. */
static CK_RV pad_signature(const struct p11_work *w, struct bytes given, struct buf *out)
{
    const size_t size = output_bound(w, 0), half = given.size / 2;
    uint8_t *at = NULL;
    if (given.size == size || !p11_is_ecdsa(w->mechanism) || given.size > size ||
        given.size % 2 != 0 || half == 0) {
        if (given.size != size) {
            return CKR_SIGNATURE_LEN_RANGE;
        }
        return rv_from_err((int)buf_append(out, given, LIMIT_DATA));
    }
    if (buf_reserve(out, size, LIMIT_DATA, &at) != ERR_OK) {
        return CKR_HOST_MEMORY;
    }
    memset(at, 0, size);
    memcpy(at + size / 2 - half, given.data, half);
    memcpy(at + size - half, given.data + half, half);
    out->size = size;
    return CKR_OK;
}

/* Returns true if the operation is active. C_Verify and C_VerifySignature calls cannot be mixed. */
static bool is_begun(const struct p11_work *w, bool signed_first)
{
    return w->kind != P11_NONE && w->signed_first == signed_first;
}

/* Finishes a verification. `signature` is NULL if C_VerifySignatureInit supplied it. */
static CK_RV verify_end(CK_SESSION_HANDLE session,
                        bool single,
                        struct bytes data,
                        const struct bytes *signature)
{
    BUF_SCOPED padded = { 0 };
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    struct p11_work *w = &s->work[P11_VERIFY];
    const bool begun = is_begun(w, signature == NULL);
    if (!begun || (single && w->parts)) {
        if (begun) {
            return CKR_OPERATION_ACTIVE;
        }
        return CKR_OPERATION_NOT_INITIALIZED;
    }
    struct bytes given;
    if (signature == NULL) {
        given = buf_bytes(&w->signature);
    } else {
        given = *signature;
    }
    if (given.data == NULL || (data.data == NULL && data.size > 0)) {
        rv = CKR_ARGUMENTS_BAD;
    } else {
        rv = pad_signature(w, given, &padded);
    }
    if (rv == CKR_OK) {
        rv = send(s, w, single ? data : buf_bytes(&w->data), buf_bytes(&padded));
    }
    p11_work_reset(w);
    return rv;
}

/* Buffers input for the final call. Beyond LIMIT_DATA, sends it to a core if the mechanism
 * allows. */
static CK_RV collect(struct p11_session *s, struct p11_work *w, struct bytes data)
{
    if (data.data == NULL && data.size > 0) {
        return CKR_ARGUMENTS_BAD;
    }
    w->parts = true;
    if (w->data.size + data.size > LIMIT_DATA && can_continue(w)) {
        return flush_parts(s, w, data);
    }
    size_t limit;
    if (p11_blocks_deferred(w)) {
        limit = LIMIT_DATA_STREAM + LIMIT_DATA_ADDED;
    } else {
        limit = max_input(w);
    }
    if (buf_append(&w->data, data, limit) != ERR_OK) {
        return CKR_DATA_LEN_RANGE;
    }
    return CKR_OK;
}

static CK_RV update(CK_SESSION_HANDLE session,
                    enum p11_operation kind,
                    bool signed_first,
                    struct bytes data)
{
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    struct p11_work *w = &s->work[kind];
    if (!is_begun(w, signed_first)) {
        rv = CKR_OPERATION_NOT_INITIALIZED;
    } else {
        rv = collect(s, w, data);
        if (rv != CKR_OK) {
            p11_work_reset(w);
        }
    }
    return rv;
}

/* Outputs complete blocks in incremental modes, and buffers the input otherwise. Sets *keep, and
 * consumes nothing, if the output buffer is too small. */
static CK_RV cipher_update(struct p11_session *s,
                           struct p11_work *w,
                           struct bytes data,
                           CK_BYTE *out,
                           CK_ULONG_PTR out_size,
                           bool *keep)
{
    size_t ready = 0;
    if (p11_blocks_incremental(w)) {
        ready = p11_blocks_ready(w, data.size);
    }
    if (data.data == NULL && data.size > 0) {
        return CKR_ARGUMENTS_BAD;
    }
    if (*out_size < ready) {
        *out_size = p11_ulong(ready);
        *keep = true;
        return CKR_BUFFER_TOO_SMALL;
    }
    *out_size = p11_ulong(ready);
    if (p11_blocks_incremental(w)) {
        return p11_blocks_update(s, w, data, out);
    }
    return collect(s, w, data);
}

/* A length query consumes no input. It returns a sufficient size rather than 0, for which an
 * application might allocate no buffer. */
static CK_RV update_crypt(CK_SESSION_HANDLE session,
                          enum p11_operation kind,
                          struct bytes data,
                          CK_BYTE *out,
                          CK_ULONG_PTR out_size)
{
    bool keep = false;
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    struct p11_work *w = &s->work[kind];
    if (w->kind == P11_NONE) {
        rv = CKR_OPERATION_NOT_INITIALIZED;
    } else if (out == NULL && out_size != NULL) {
        *out_size = p11_ulong(data.size + P11_UPDATE_OVERHEAD);
    } else {
        if (out_size == NULL) {
            rv = CKR_ARGUMENTS_BAD;
        } else {
            rv = cipher_update(s, w, data, out, out_size, &keep);
        }
        if (rv != CKR_OK && !keep) {
            p11_work_reset(w);
        }
    }
    return rv;
}

/* Defines the four C_Encrypt or C_Decrypt functions, which differ only in `kind`. */
#define CIPHER(name, kind)                                                                         \
    CK_RV p11_##name##Init(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,                  \
                           CK_OBJECT_HANDLE key)                                                   \
    {                                                                                              \
        return p11_work_init(session, kind, mechanism, key);                                       \
    }                                                                                              \
    CK_RV p11_##name(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size, CK_BYTE_PTR out,  \
                     CK_ULONG_PTR out_size)                                                        \
    {                                                                                              \
        return p11_work_end(session, kind, true, bytes_of(data, size), out, out_size);             \
    }                                                                                              \
    CK_RV p11_##name##Update(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size,           \
                             CK_BYTE_PTR out, CK_ULONG_PTR out_size)                               \
    {                                                                                              \
        return update_crypt(session, kind, bytes_of(data, size), out, out_size);                   \
    }                                                                                              \
    CK_RV p11_##name##Final(CK_SESSION_HANDLE session, CK_BYTE_PTR out, CK_ULONG_PTR out_size)     \
    {                                                                                              \
        return p11_work_end(session, kind, false, bytes_of(NULL, 0), out, out_size);               \
    }
CIPHER(Encrypt, P11_ENCRYPT)
CIPHER(Decrypt, P11_DECRYPT)

CK_RV p11_SignInit(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key)
{
    return p11_work_init(session, P11_SIGN, mechanism, key);
}

CK_RV p11_Sign(CK_SESSION_HANDLE session,
               CK_BYTE_PTR data,
               CK_ULONG size,
               CK_BYTE_PTR out,
               CK_ULONG_PTR out_size)
{
    return p11_work_end(session, P11_SIGN, true, bytes_of(data, size), out, out_size);
}

CK_RV p11_SignUpdate(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
    return update(session, P11_SIGN, false, bytes_of(data, size));
}

CK_RV p11_SignFinal(CK_SESSION_HANDLE session, CK_BYTE_PTR out, CK_ULONG_PTR out_size)
{
    return p11_work_end(session, P11_SIGN, false, bytes_of(NULL, 0), out, out_size);
}

CK_RV p11_VerifyInit(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key)
{
    return p11_work_init(session, P11_VERIFY, mechanism, key);
}

CK_RV p11_Verify(CK_SESSION_HANDLE session,
                 CK_BYTE_PTR data,
                 CK_ULONG size,
                 CK_BYTE_PTR signature,
                 CK_ULONG signature_size)
{
    const struct bytes given = bytes_of(signature, signature_size);
    return verify_end(session, true, bytes_of(data, size), &given);
}

CK_RV p11_VerifyUpdate(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
    return update(session, P11_VERIFY, false, bytes_of(data, size));
}

CK_RV p11_VerifyFinal(CK_SESSION_HANDLE session, CK_BYTE_PTR signature, CK_ULONG signature_size)
{
    const struct bytes given = bytes_of(signature, signature_size);
    return verify_end(session, false, bytes_of(NULL, 0), &given);
}

/* -- verification with the signature given at Init (PKCS#11 3.2) -- */

static CK_RV begin_signed(struct p11_session *s,
                          const CK_MECHANISM *mechanism,
                          CK_OBJECT_HANDLE key,
                          struct bytes signature)
{
    struct p11_work *w = &s->work[P11_VERIFY];
    if (signature.data == NULL || w->kind != P11_NONE) {
        if (signature.data == NULL) {
            return CKR_ARGUMENTS_BAD;
        }
        return CKR_OPERATION_ACTIVE;
    }
    CK_RV rv = begin(s, P11_VERIFY, mechanism, key);
    if (rv == CKR_OK && buf_append(&w->signature, signature, LIMIT_DATA) != ERR_OK) {
        rv = CKR_SIGNATURE_LEN_RANGE;
        p11_work_reset(w);
    }
    w->signed_first = rv == CKR_OK;
    return rv;
}

CK_RV p11_VerifySignatureInit(CK_SESSION_HANDLE session,
                              CK_MECHANISM_PTR mechanism,
                              CK_OBJECT_HANDLE key,
                              CK_BYTE_PTR signature,
                              CK_ULONG signature_size)
{
    P11_ENTER(s, session);
    if (mechanism == NULL) {
        if (!p11_work_cancel(&s->work[P11_VERIFY])) {
            return CKR_ARGUMENTS_BAD;
        }
        return CKR_OK;
    }
    return begin_signed(s, mechanism, key, bytes_of(signature, signature_size));
}

CK_RV p11_VerifySignature(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
    return verify_end(session, true, bytes_of(data, size), NULL);
}

CK_RV p11_VerifySignatureUpdate(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
    return update(session, P11_VERIFY, true, bytes_of(data, size));
}

CK_RV p11_VerifySignatureFinal(CK_SESSION_HANDLE session)
{
    return verify_end(session, false, bytes_of(NULL, 0), NULL);
}
