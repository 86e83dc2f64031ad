/* SPDX-License-Identifier: Apache-2.0 */
/* Sign and verify with recovery (PKCS#11 3.1, 5.13.5 and 5.15.5) for RSA_PKCS and RSA_X_509. The
 * core makes an ordinary signature. Recovery is one public key exponentiation, done in this
 * process. */
#include "client/pkcs11/p11.h"

#include <string.h>

#include "base/crypt/signature.h"
#include "proto/key/template.h"

#define BLOCK 1024u

CK_RV p11_SignRecoverInit(CK_SESSION_HANDLE session,
                          CK_MECHANISM_PTR mechanism,
                          CK_OBJECT_HANDLE key)
{
    return p11_work_init(session, P11_SIGN_RECOVER, mechanism, key);
}

CK_RV p11_SignRecover(CK_SESSION_HANDLE session,
                      CK_BYTE_PTR data,
                      CK_ULONG size,
                      CK_BYTE_PTR out,
                      CK_ULONG_PTR out_size)
{
    return p11_work_end(session, P11_SIGN_RECOVER, true, bytes_of(data, size), out, out_size);
}

CK_RV p11_VerifyRecoverInit(CK_SESSION_HANDLE session,
                            CK_MECHANISM_PTR mechanism,
                            CK_OBJECT_HANDLE key)
{
    return p11_work_init(session, P11_VERIFY_RECOVER, mechanism, key);
}

/* Recovers the signed data. Loads the key again, because Init kept only its handle. */
static CK_RV recover(struct p11_session *s,
                     const struct p11_work *w,
                     struct bytes signature,
                     uint8_t out[BLOCK],
                     size_t *size)
{
    struct p11_object o = { 0 };
    struct bytes n = { 0 }, e = { 0 };
    CK_RV rv = p11_object_get(s, w->key, &o);
    if (rv == CKR_OK &&
        (template_get(buf_bytes(&o.attributes), CKA_MODULUS, &n) != ERR_OK ||
         template_get(buf_bytes(&o.attributes), CKA_PUBLIC_EXPONENT, &e) != ERR_OK)) {
        rv = CKR_KEY_TYPE_INCONSISTENT;
    }
    if (rv == CKR_OK) {
        rv = rv_from_err(
            (int)crypt_rsa_recover(n, e, w->mechanism == CKM_RSA_PKCS, signature, out, size));
    }
    p11_object_clear(&o);
    if (rv == CKR_OBJECT_HANDLE_INVALID) {
        return CKR_KEY_HANDLE_INVALID;
    }
    return rv;
}

static CK_RV recover_to_caller(struct p11_session *s,
                               const struct p11_work *w,
                               struct bytes signature,
                               CK_BYTE_PTR out,
                               CK_ULONG_PTR out_size)
{
    uint8_t block[BLOCK];
    size_t size = 0;
    P11_TRY(recover(s, w, signature, block, &size));
    const bool fits = *out_size >= size;
    *out_size = p11_ulong(size);
    if (fits) {
        memcpy(out, block, size);
    }
    if (!fits) {
        return CKR_BUFFER_TOO_SMALL;
    }
    return CKR_OK;
}

CK_RV p11_VerifyRecover(CK_SESSION_HANDLE session,
                        CK_BYTE_PTR signature,
                        CK_ULONG signature_size,
                        CK_BYTE_PTR out,
                        CK_ULONG_PTR out_size)
{
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    struct p11_work *w = &s->work[P11_VERIFY_RECOVER];
    bool keep = false;
    if (w->kind == P11_NONE) {
        rv = CKR_OPERATION_NOT_INITIALIZED;
    } else if (signature == NULL || out_size == NULL) {
        rv = CKR_ARGUMENTS_BAD;
    } else if (out == NULL) {
        *out_size = p11_ulong(w->output); /* an upper bound */
        keep = true;
    } else {
        rv = recover_to_caller(s, w, bytes_of(signature, signature_size), out, out_size);
        keep = rv == CKR_BUFFER_TOO_SMALL;
    }
    if (!keep) {
        p11_work_reset(w);
    }
    return rv;
}
