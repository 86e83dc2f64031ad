/* SPDX-License-Identifier: Apache-2.0 */
/* Digests computed in this process (PKCS#11 3.1, 5.11), and their operation state (5.6.5). A saved
 * state holds a magic number, the mechanism and the input so far; an incomplete one is refused. */
#include "client/pkcs11/refusal.h"

#include <stdlib.h>
#include <string.h>

#include "client/base/limits.h"
#include "proto/key/template.h"

#define STATE_MAGIC 0x31445052u /* "RPD1" */
#define STATE_HEAD 24u          /* magic u32, zero u32, mechanism u64, size u64 */

void p11_digest_reset(struct p11_digest *d)
{
    digest_run_drop(d->run);
    buf_drop(&d->seen);
    free(d->sealed);
    memset(d, 0, sizeof(*d));
}

static void begin(struct p11_digest *d, CK_MECHANISM_TYPE mechanism, enum digest_kind kind)
{
    p11_digest_reset(d);
    d->run = digest_run_begin(kind);
    d->kind = kind;
    d->mechanism = mechanism;
}

static void add(struct p11_digest *d, struct bytes chunk)
{
    digest_run_add(d->run, chunk);
    d->unsaveable = d->unsaveable || buf_append(&d->seen, chunk, LIMIT_DIGEST_STATE) != ERR_OK;
}

/* Has a core hash `data` and then the value of `key`, if any. Finishes the digest unless out is
 * NULL. */
static CK_RV digest_in_core(struct p11_session *s,
                            const struct ringkeep_key *key,
                            struct bytes data,
                            uint8_t *out,
                            size_t *size)
{
    const struct p11_digest *d = &s->digest;
    const int error = ringkeep_digest(p11_client(), s->slot->info.keyring_id, d->mechanism, key,
                                      data.data, data.size, d->sealed, out, size);
    if (error == (int)ERR_POLICY) {
        p11_reason_set(error);
        return CKR_KEY_INDIGESTIBLE;
    }
    const CK_RV rv = p11_session_rv(s, error);
    if (rv == CKR_OBJECT_HANDLE_INVALID) {
        return CKR_KEY_HANDLE_INVALID;
    }
    return rv;
}

static CK_RV update(struct p11_session *s, struct bytes chunk)
{
    s->digest.parts = true;
    if (s->digest.sealed != NULL) {
        if (chunk.size == 0) {
            return CKR_OK;
        }
        return digest_in_core(s, NULL, chunk, NULL, NULL);
    }
    add(&s->digest, chunk);
    return CKR_OK;
}

static CK_RV init(struct p11_session *s, const CK_MECHANISM *mechanism)
{
    enum digest_kind kind;
    if (mechanism == NULL) { /* cancels the operation (PKCS#11 3.0) */
        const bool active = s->digest.run != NULL;
        p11_digest_reset(&s->digest);
        if (!active) {
            return CKR_ARGUMENTS_BAD;
        }
        return CKR_OK;
    }
    /* OpenSSL's pkcs11 provider 1.0 abandons the digests that it copied for a TLS handshake, and
     * reuses their sessions. */
    if (s->digest.run != NULL && !s->digest.copied) {
        return CKR_OPERATION_ACTIVE;
    }
    if (!p11_mechanism_digest(mechanism->mechanism, &kind)) {
        return CKR_MECHANISM_INVALID;
    }
    /* A parameter is ignored, as for every mechanism that takes none. PowerDNS passes one. */
    begin(&s->digest, mechanism->mechanism, kind);
    return CKR_OK;
}

CK_RV p11_DigestInit(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism)
{
    P11_ENTER(s, session);
    return init(s, mechanism);
}

/* Ends the operation, except after a length query or a short buffer. */
static CK_RV end(struct p11_session *s, struct bytes data, CK_BYTE_PTR out, CK_ULONG_PTR out_size)
{
    struct p11_digest *d = &s->digest;
    size_t size = digest_kind_size(d->kind);
    if (out_size == NULL || (data.data == NULL && data.size > 0)) {
        p11_digest_reset(d);
        return CKR_ARGUMENTS_BAD;
    }
    const bool fits = *out_size >= size;
    *out_size = p11_ulong(size);
    if (out == NULL || !fits) {
        if (out != NULL) {
            return CKR_BUFFER_TOO_SMALL;
        }
        return CKR_OK;
    }
    CK_RV rv = CKR_OK;
    if (d->sealed != NULL) {
        rv = digest_in_core(s, NULL, data, out, &size);
    } else {
        digest_run_add(d->run, data);
        digest_run_end(d->run, out);
        d->run = NULL;
    }
    p11_digest_reset(d);
    return rv;
}

CK_RV p11_Digest(CK_SESSION_HANDLE session,
                 CK_BYTE_PTR data,
                 CK_ULONG size,
                 CK_BYTE_PTR out,
                 CK_ULONG_PTR out_size)
{
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    if (s->digest.run == NULL) {
        rv = CKR_OPERATION_NOT_INITIALIZED;
    } else if (s->digest.parts) {
        rv = CKR_OPERATION_ACTIVE; /* a multi-part digest must end with C_DigestFinal */
    } else {
        rv = end(s, bytes_of(data, size), out, out_size);
    }
    return rv;
}

CK_RV p11_DigestUpdate(CK_SESSION_HANDLE session, CK_BYTE_PTR data, CK_ULONG size)
{
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    if (s->digest.run == NULL) {
        rv = CKR_OPERATION_NOT_INITIALIZED;
    } else if (data == NULL && size > 0) {
        p11_digest_reset(&s->digest);
        rv = CKR_ARGUMENTS_BAD;
    } else {
        rv = update(s, bytes_of(data, size));
        if (rv != CKR_OK) {
            p11_digest_reset(&s->digest);
        }
    }
    return rv;
}

/* Moves the digest to a core, which hashes the input so far and the key, and seals its state. */
static CK_RV digest_key_in_core(struct p11_session *s, const struct p11_object *o)
{
    struct p11_digest *d = &s->digest;
    const struct ringkeep_key key = p11_key_of(o);
    if (!ringkeep_continues(d->mechanism) || (d->sealed == NULL && d->unsaveable)) {
        return CKR_KEY_INDIGESTIBLE;
    }
    struct bytes before = bytes_of(NULL, 0);
    if (d->sealed == NULL) {
        before = buf_bytes(&d->seen);
        d->sealed = calloc(1, sizeof(*d->sealed));
    }
    if (d->sealed == NULL) {
        return CKR_HOST_MEMORY;
    }
    return digest_in_core(s, &key, before, NULL, NULL);
}

static bool is_secret_key(const struct p11_object *o)
{
    return template_u64_or_zero(buf_bytes(&o->attributes), CKA_CLASS) == CKO_SECRET_KEY;
}

/* Hashes a readable key locally. Any other key is hashed by a core, and only if the keyring's
 * policy allows it, because a digest lets an attacker test guesses of a weak key. */
static CK_RV digest_key(struct p11_session *s, CK_OBJECT_HANDLE key)
{
    struct p11_object o = { 0 };
    P11_VALUE_SCOPED value = { 0 };
    struct bytes revealed = { 0 };
    CK_RV rv = p11_object_get(s, key, &o);
    if (rv != CKR_OK || !is_secret_key(&o)) {
        p11_object_clear(&o);
        if (rv == CKR_OK || rv == CKR_OBJECT_HANDLE_INVALID) {
            return CKR_KEY_HANDLE_INVALID;
        }
        return rv;
    }
    if (s->digest.sealed == NULL && p11_value_reveal(s, &o, &value) &&
        template_get(buf_bytes(&value.tlv), CKA_VALUE, &revealed) == ERR_OK) {
        digest_run_add(s->digest.run, revealed);
    } else {
        rv = digest_key_in_core(s, &o);
    }
    s->digest.parts = true;
    s->digest.unsaveable = true;
    p11_object_clear(&o);
    return rv;
}

CK_RV p11_DigestKey(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key)
{
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    if (s->digest.run == NULL) {
        rv = CKR_OPERATION_NOT_INITIALIZED;
    } else {
        rv = digest_key(s, key);
        if (rv != CKR_OK) {
            p11_digest_reset(&s->digest);
        }
    }
    return rv;
}

CK_RV p11_DigestFinal(CK_SESSION_HANDLE session, CK_BYTE_PTR out, CK_ULONG_PTR out_size)
{
    P11_ENTER(s, session);
    if (s->digest.run == NULL) {
        return CKR_OPERATION_NOT_INITIALIZED;
    }
    return end(s, bytes_of(NULL, 0), out, out_size);
}

/* -- operation state ------------------------------------------------------------------ */

/* Only a digest's state can be saved, because all other operations involve a key. */
static CK_RV saveable(const struct p11_session *s)
{
    bool other = false;
    for (size_t i = 0; i < P11_OPERATIONS; i++) {
        other = other || s->work[i].kind != P11_NONE;
    }
    if (other || (s->digest.run != NULL && s->digest.unsaveable)) {
        return CKR_STATE_UNSAVEABLE;
    }
    if (s->digest.run == NULL) {
        return CKR_OPERATION_NOT_INITIALIZED;
    }
    return CKR_OK;
}

CK_RV p11_GetOperationState(CK_SESSION_HANDLE session, CK_BYTE_PTR state, CK_ULONG_PTR size)
{
    P11_ENTER(s, session);
    CK_RV rv = CKR_ARGUMENTS_BAD;
    if (size != NULL) {
        rv = saveable(s);
    }
    if (rv == CKR_OK) {
        struct p11_digest *d = &s->digest;
        const size_t total = STATE_HEAD + d->seen.size;
        if (state != NULL && *size < total) {
            rv = CKR_BUFFER_TOO_SMALL;
        } else {
            rv = CKR_OK;
        }
        *size = p11_ulong(total);
        if (state != NULL && rv == CKR_OK) {
            d->copied = true;
            memset(state, 0, STATE_HEAD);
            put_u32(state, STATE_MAGIC);
            put_u64(state + 8, d->mechanism);
            put_u64(state + 16, d->seen.size);
            bytes_copy(state + STATE_HEAD, buf_bytes(&d->seen));
        }
    }
    return rv;
}

static CK_RV set_state(struct p11_session *s, struct bytes state)
{
    enum digest_kind kind;
    if (state.size < STATE_HEAD || get_u32(state.data) != STATE_MAGIC ||
        get_u32(state.data + 4) != 0 || get_u64(state.data + 16) != state.size - STATE_HEAD ||
        !p11_mechanism_digest(p11_ulong(get_u64(state.data + 8)), &kind)) {
        return CKR_SAVED_STATE_INVALID;
    }
    begin(&s->digest, p11_ulong(get_u64(state.data + 8)), kind);
    add(&s->digest, bytes_of(state.data + STATE_HEAD, state.size - STATE_HEAD));
    s->digest.parts = state.size > STATE_HEAD;
    s->digest.copied = true;
    return CKR_OK;
}

/* Cancels the session's key operations, as the standard requires when a state is restored. */
static void end_operations(struct p11_session *s)
{
    for (size_t i = 0; i < P11_OPERATIONS; i++) {
        p11_work_reset(&s->work[i]);
    }
}

CK_RV p11_SetOperationState(CK_SESSION_HANDLE session,
                            CK_BYTE_PTR state,
                            CK_ULONG size,
                            CK_OBJECT_HANDLE encryption_key,
                            CK_OBJECT_HANDLE authentication_key)
{
    P11_ENTER(s, session);
    CK_RV rv = CKR_OK;
    if (state == NULL) {
        rv = CKR_ARGUMENTS_BAD;
    } else if (encryption_key != 0 || authentication_key != 0) {
        rv = CKR_KEY_NOT_NEEDED;
    } else {
        rv = set_state(s, bytes_of(state, size));
    }
    if (rv == CKR_OK) {
        end_operations(s);
    }
    return rv;
}
