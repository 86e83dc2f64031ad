/* SPDX-License-Identifier: Apache-2.0 */
/* Multi-part AES-ECB and AES-CBC (SP 800-38A). Complete blocks are returned as they arrive, with
 * one request per chunk. Any member can serve it, since the next IV is the last ciphertext block.
 * When padding must be removed, the last block is held until the end and earlier ones are decrypted
 * with CKM_AES_CBC. Stream and authenticated modes are buffered instead (operation/operation.c). */
#include "client/pkcs11/p11.h"

#include <string.h>

#define BLOCK 16u
_Static_assert(LIMIT_DATA % BLOCK == 0, "a full piece has no rest");

/* A CKA_ALWAYS_AUTHENTICATE key cannot work incrementally: its authorization covers one request. */
bool p11_blocks_incremental(const struct p11_work *w)
{
    switch (w->mechanism) {
        case CKM_AES_ECB:
        case CKM_AES_CBC: return !w->always_authenticate;
        case CKM_AES_CBC_PAD:
            return !w->always_authenticate && (w->kind == P11_ENCRYPT || w->plain_cbc);
        default: return false;
    }
}

static bool holds_back(const struct p11_work *w)
{
    return w->mechanism == CKM_AES_CBC_PAD && w->kind == P11_DECRYPT;
}

bool p11_blocks_deferred(const struct p11_work *w)
{
    return holds_back(w) && !w->always_authenticate && !w->plain_cbc;
}

size_t p11_blocks_ready(const struct p11_work *w, size_t size)
{
    const size_t all = w->data.size + size;
    return (holds_back(w) && all > 0 ? all - 1 : all) / BLOCK * BLOCK;
}

bool p11_blocks_drained(const struct p11_work *w)
{
    return p11_blocks_incremental(w) && w->parts && w->data.size == 0 &&
           w->mechanism != CKM_AES_CBC_PAD;
}

/* Consumes `processed` bytes of w->data, whose output is in w->result, and sets the next CBC IV. */
static CK_RV advance(struct p11_work *w, size_t processed)
{
    const uint8_t *cipher;
    if (w->kind == P11_ENCRYPT) {
        cipher = w->result.data;
    } else {
        cipher = w->data.data;
    }
    if (w->result.size < processed) {
        return CKR_DEVICE_ERROR;
    }
    if (w->mechanism != CKM_AES_ECB) {
        memcpy(w->parameter.data, cipher + processed - BLOCK, BLOCK);
    }
    buf_consume(&w->data, processed);
    return CKR_OK;
}

static CK_RV send(struct p11_session *s, struct p11_work *w, struct bytes data)
{
    const CK_MECHANISM_TYPE requested = w->mechanism;
    w->mechanism = holds_back(w) ? CKM_AES_CBC : requested;
    const CK_RV rv = p11_work_send(s, w, data);
    w->mechanism = requested;
    return rv;
}

static CK_RV buffer_input(struct p11_work *w, struct bytes *data, size_t max)
{
    const size_t size = data->size < max ? data->size : max;
    if (buf_append(&w->data, bytes_of(data->data, size), LIMIT_DATA) != ERR_OK) {
        return CKR_HOST_MEMORY;
    }
    *data = bytes_of(data->data + size, data->size - size);
    return CKR_OK;
}

/* `out` may overlap the input. A chunk's output overwrites as many later input bytes as were
 * buffered before, so those are copied first. They may be the last of the input and complete a
 * block, which then needs a request of its own. */
CK_RV p11_blocks_update(struct p11_session *s, struct p11_work *w, struct bytes data, CK_BYTE *out)
{
    const size_t buffered = w->data.size;
    CK_RV rv = CKR_OK;
    w->parts = true;
    while (rv == CKR_OK && (data.size > 0 || p11_blocks_ready(w, 0) > 0)) {
        rv = buffer_input(w, &data, LIMIT_DATA - w->data.size);
        const size_t ready = p11_blocks_ready(w, 0);
        if (rv != CKR_OK || ready == 0) {
            return rv;
        }
        rv = send(s, w, bytes_of(w->data.data, ready));
        if (rv == CKR_OK) {
            rv = advance(w, ready);
        }
        if (rv == CKR_OK) {
            rv = buffer_input(w, &data, buffered);
        }
        if (rv == CKR_OK) {
            memcpy(out, w->result.data, ready); /* omits the padding block of CBC_PAD */
            out += ready;
        }
    }
    return rv;
}

/* -- a complete message of more than LIMIT_DATA bytes -- */

static CK_RV append_last(struct p11_session *s,
                         struct p11_work *w,
                         struct bytes last,
                         struct buf *all)
{
    const CK_RV rv = p11_work_send(s, w, last);
    if (rv != CKR_OK) {
        return rv;
    }
    return rv_from_err((int)buf_append(all, buf_bytes(&w->result), SIZE_MAX));
}

static void swap_result(struct p11_work *w, struct buf *other)
{
    const struct buf result = w->result;
    w->result = *other;
    *other = result;
}

static CK_RV update_and_finish(struct p11_session *s, struct p11_work *w, struct bytes data)
{
    BUF_SCOPED all = { 0 };
    uint8_t *at = NULL;
    const size_t ready = p11_blocks_ready(w, data.size);
    if (buf_reserve(&all, ready + BLOCK, SIZE_MAX, &at) != ERR_OK) {
        return CKR_HOST_MEMORY;
    }
    CK_RV rv = p11_blocks_update(s, w, data, at);
    all.size = ready;
    if (rv == CKR_OK && !p11_blocks_drained(w)) {
        rv = append_last(s, w, buf_bytes(&w->data), &all);
    }
    swap_result(w, &all);
    w->parts = false; /* for the application, this is a single-part operation */
    return rv;
}

/* Decrypts with CKM_AES_CBC_PAD alone. Each chunk is sent with the message's last two blocks
 * appended, which give it valid padding; their plaintext is discarded. */
static CK_RV decrypt_deferred(struct p11_session *s, struct p11_work *w, struct bytes data)
{
    BUF_SCOPED all = { 0 };
    BUF_SCOPED request = { 0 };
    const size_t tail = (size_t)2 * BLOCK, step = LIMIT_DATA - tail;
    uint8_t *out = NULL, *in = NULL;
    if (data.size % BLOCK != 0) {
        return CKR_ENCRYPTED_DATA_LEN_RANGE;
    }
    if (buf_reserve(&all, data.size, SIZE_MAX, &out) != ERR_OK ||
        buf_reserve(&request, LIMIT_DATA, LIMIT_DATA, &in) != ERR_OK) {
        return CKR_HOST_MEMORY;
    }
    memcpy(in + step, data.data + data.size - tail, tail);
    for (; data.size - all.size > LIMIT_DATA; all.size += step) {
        memcpy(in, data.data + all.size, step);
        const CK_RV rv = p11_work_send(s, w, bytes_of(in, LIMIT_DATA));
        if (rv != CKR_OK || w->result.size < step) {
            if (rv != CKR_OK) {
                return rv;
            }
            return CKR_DEVICE_ERROR;
        }
        memcpy(out + all.size, w->result.data, step);
        memcpy(w->parameter.data, in + step - BLOCK, BLOCK);
    }
    const CK_RV rv = append_last(s, w, bytes_of(data.data + all.size, data.size - all.size), &all);
    swap_result(w, &all);
    return rv;
}

CK_RV p11_blocks_process_all(struct p11_session *s, struct p11_work *w, struct bytes data)
{
    /* Data encrypted in one request must be decrypted in one, because an approval covers only one.
     */
    if (holds_back(w) && data.size == LIMIT_DATA + BLOCK) {
        return p11_work_send(s, w, data);
    }
    if (p11_blocks_deferred(w)) {
        return decrypt_deferred(s, w, data);
    }
    return update_and_finish(s, w, data);
}
