/* SPDX-License-Identifier: Apache-2.0 */
/* Dual-function operations (PKCS#11 3.1, 5.17). The decrypting variants feed the second operation
 * only the plaintext that C_DecryptUpdate returns, which is none for buffered modes. The
 * application passes on the output of C_DecryptFinal, as the standard requires. */
#include "client/pkcs11/p11.h"

static CK_RV active(CK_SESSION_HANDLE session, enum p11_operation kind, bool digest)
{
    P11_ENTER(s, session);
    const bool both = s->work[kind].kind != P11_NONE && (!digest || s->digest.run != NULL);
    if (!both) {
        return CKR_OPERATION_NOT_INITIALIZED;
    }
    return CKR_OK;
}

/* Answers a length query, which consumes no input. Returns false if the call is not one. */
static bool is_query(const CK_BYTE *out, CK_ULONG size, CK_ULONG_PTR out_size)
{
    if (out == NULL && out_size != NULL) {
        *out_size = size + P11_UPDATE_OVERHEAD;
    }
    return out == NULL && out_size != NULL;
}

/* Encrypts `data` after copying it to `kept` for the second operation, since `out` may overlap
 * it. */
static CK_RV encrypt(CK_SESSION_HANDLE session,
                     struct bytes data,
                     CK_BYTE_PTR out,
                     CK_ULONG_PTR out_size,
                     struct buf *kept)
{
    if (data.data == NULL && data.size > 0) {
        return CKR_ARGUMENTS_BAD;
    }
    if (buf_append(kept, data, SIZE_MAX) != ERR_OK) {
        return CKR_HOST_MEMORY;
    }
    return p11_EncryptUpdate(session, kept->data, p11_ulong(kept->size), out, out_size);
}

CK_RV p11_DigestEncryptUpdate(CK_SESSION_HANDLE session,
                              CK_BYTE_PTR data,
                              CK_ULONG size,
                              CK_BYTE_PTR out,
                              CK_ULONG_PTR out_size)
{
    CK_RV rv = active(session, P11_ENCRYPT, true);
    if (rv != CKR_OK || is_query(out, size, out_size)) {
        return rv;
    }
    struct buf kept = { 0 };
    rv = encrypt(session, bytes_of(data, size), out, out_size, &kept);
    if (rv == CKR_OK) {
        rv = p11_DigestUpdate(session, kept.data, p11_ulong(kept.size));
    }
    buf_drop(&kept);
    return rv;
}

CK_RV p11_DecryptDigestUpdate(CK_SESSION_HANDLE session,
                              CK_BYTE_PTR data,
                              CK_ULONG size,
                              CK_BYTE_PTR out,
                              CK_ULONG_PTR out_size)
{
    CK_RV rv = active(session, P11_DECRYPT, true);
    if (rv != CKR_OK || is_query(out, size, out_size)) {
        return rv;
    }
    rv = p11_DecryptUpdate(session, data, size, out, out_size);
    if (rv != CKR_OK) {
        return rv;
    }
    return p11_DigestUpdate(session, out, *out_size);
}

CK_RV p11_SignEncryptUpdate(CK_SESSION_HANDLE session,
                            CK_BYTE_PTR data,
                            CK_ULONG size,
                            CK_BYTE_PTR out,
                            CK_ULONG_PTR out_size)
{
    CK_RV rv = active(session, P11_ENCRYPT, false);
    if (rv == CKR_OK) {
        rv = active(session, P11_SIGN, false);
    }
    if (rv != CKR_OK || is_query(out, size, out_size)) {
        return rv;
    }
    struct buf kept = { 0 };
    rv = encrypt(session, bytes_of(data, size), out, out_size, &kept);
    if (rv == CKR_OK) {
        rv = p11_SignUpdate(session, kept.data, p11_ulong(kept.size));
    }
    buf_drop(&kept);
    return rv;
}

CK_RV p11_DecryptVerifyUpdate(CK_SESSION_HANDLE session,
                              CK_BYTE_PTR data,
                              CK_ULONG size,
                              CK_BYTE_PTR out,
                              CK_ULONG_PTR out_size)
{
    CK_RV rv = active(session, P11_DECRYPT, false);
    if (rv == CKR_OK) {
        rv = active(session, P11_VERIFY, false);
    }
    if (rv != CKR_OK || is_query(out, size, out_size)) {
        return rv;
    }
    rv = p11_DecryptUpdate(session, data, size, out, out_size);
    if (rv != CKR_OK) {
        return rv;
    }
    return p11_VerifyUpdate(session, out, *out_size);
}
