/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses how a large operation is split into requests, and splits AES-CTR and AES-XTS, whose
 * chunks need no state. */
#include "client/stream.h"

#include <string.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/external_mu.h"
#include "client/link/internal.h"
#include "client/route.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"

#define BLOCK 16u

static bool is_cipher(const struct ringkeep_use *use)
{
    return use->operation == RINGKEEP_ENCRYPT || use->operation == RINGKEEP_DECRYPT;
}

bool client_stream_takes(const struct ringkeep_use *use)
{
    struct mechanism_gcm p;
    if (use->data_size < LIMIT_DATA) {
        return false;
    }
    if (use->mechanism == CKM_ML_DSA) {
        return !is_cipher(use) && use->data_size > LIMIT_DATA;
    }
    if (is_cipher(use) && use->mechanism == CKM_AES_CCM) { /* one request holds 65,535 bytes */
        return mechanism_gcm_parse(bytes_of(use->parameter, use->parameter_size), &p) != ERR_OK ||
               use->operation == RINGKEEP_ENCRYPT ||
               use->data_size - LIMIT_DATA >= p.gcm_tag_bits / 8u;
    }
    return use->data_size > LIMIT_DATA &&
           (is_cipher(use) ? mechanism_max_stream(use->mechanism, false) > LIMIT_DATA
                           : mechanism_continues(use->mechanism));
}

/* -- CTR, XTS ----------------------------------------------------------------------- */

/* Builds the AES-CTR parameter for the chunk at offset `at`. Fails if the counter would wrap
 * anywhere in the message. */
static enum err counter_at(const struct ringkeep_use *use, size_t at, struct buf *out)
{
    struct mechanism_ctr p;
    uint8_t block[BLOCK];
    TRY(mechanism_ctr_parse(bytes_of(use->parameter, use->parameter_size), &p));
    memcpy(block, p.block, BLOCK);
    if (!mechanism_counter_lasts(&p, use->data_size) ||
        !mechanism_counter_add(block, p.bits, at / BLOCK)) {
        return ERR_DATA_LENGTH;
    }
    p.block = block;
    return mechanism_ctr_append(out, &p);
}

static enum err send_chunk(struct ringkeep_client *c,
                           const uint8_t *keyring_id,
                           const struct ringkeep_use *use,
                           size_t at,
                           size_t size,
                           uint8_t *out)
{
    BUF_SCOPED counter = { 0 };
    struct client_request r = { .keyring_id = keyring_id };
    struct ringkeep_use chunk = *use;
    Ringkeep__Operate m;
    Ringkeep__KeyRef ref;
    uint8_t offset[8];
    size_t got = size;
    chunk.data = (const uint8_t *)use->data + at;
    chunk.data_size = size;
    TRY(client_ops_operate(&chunk, &ref, &m, &r));
    if (use->mechanism == CKM_AES_CTR) {
        TRY(counter_at(use, at, &counter));
        m.parameter = wire_array(counter.data, counter.size);
    } else {
        put_u64(offset, at);
        m.has_signature = true;
        m.signature = wire_array(offset, sizeof offset);
    }
    const enum err e = client_ops_fetch(c, &r, out + at, &got);
    REQUIRE(got == size, ERR_PROTOCOL);
    return e;
}

static enum err stateless(struct ringkeep_client *c,
                          const uint8_t *keyring_id,
                          const struct ringkeep_use *use,
                          uint8_t *out,
                          size_t *size)
{
    const size_t capacity = *size;
    *size = use->data_size;
    if (out == NULL || capacity < *size) {
        return ERR_TOO_LARGE;
    }
    for (size_t at = 0; at < use->data_size;) {
        /* For ciphertext stealing, XTS needs the last complete block in the same chunk as a partial
         * one. */
        const size_t left = use->data_size - at;
        size_t chunk = left;
        if (left > LIMIT_DATA) {
            if (left < LIMIT_DATA + BLOCK) {
                chunk = LIMIT_DATA - BLOCK;
            } else {
                chunk = LIMIT_DATA;
            }
        }
        TRY(send_chunk(c, keyring_id, use, at, chunk, out));
        at += chunk;
    }
    return ERR_OK;
}

/* -- any mechanism ------------------------------------------------------------------ */

static int in_parts(struct ringkeep_client *c,
                    const uint8_t *keyring_id,
                    const struct ringkeep_use *use,
                    void *out,
                    size_t *size)
{
    struct ringkeep_parts state = { .size = 0 };
    struct ringkeep_use end = *use;
    end.data_size = 0;
    const int error = ringkeep_part(c, keyring_id, use->operation, &use->key, use->mechanism,
                                    use->data, use->data_size, &state);
    if (error != 0) {
        return error;
    }
    return ringkeep_finish(c, keyring_id, &end, &state, out, size);
}

static int run(struct ringkeep_client *c,
               const uint8_t *keyring_id,
               const struct ringkeep_use *use,
               void *out,
               size_t *size)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_OPERATE, .key = &use->key,
                      .use = { use, out, size, NULL });
    if (use->mechanism == CKM_ML_DSA) {
        struct digest_run *hash = NULL;
        TRY(client_mu_begin(c, keyring_id, use, &hash));
        return (int)client_mu_end(c, keyring_id, use, hash, out, size);
    }
    if (!is_cipher(use)) {
        return in_parts(c, keyring_id, use, out, size);
    }
    c = client_route(c, keyring_id);
    if (use->mechanism == CKM_AES_GCM || use->mechanism == CKM_AES_CCM) {
        return (int)client_aead_stream(c, keyring_id, use, out, size);
    }
    return (int)stateless(c, keyring_id, use, out, size);
}

static bool overlaps(const struct ringkeep_use *use, const void *out, size_t size)
{
    const uintptr_t from = (uintptr_t)use->data, to = (uintptr_t)out;
    return out != NULL && (to >= from ? to - from < use->data_size : from - to < size);
}

int client_stream(struct ringkeep_client *c,
                  const uint8_t *keyring_id,
                  const struct ringkeep_use *use,
                  void *out,
                  size_t *size)
{
    BUF_SCOPED copy = { 0 };
    struct ringkeep_use with = *use;
    size_t nothing = 0;
    if (size == NULL) {
        size = &nothing;
    }
    if (is_cipher(use) &&
        use->data_size > mechanism_max_stream(use->mechanism, use->operation == RINGKEEP_DECRYPT)) {
        return ERR_DATA_LENGTH;
    }
    /* Copy an input that the output would overwrite, because the operation may restart in another
     * cluster. */
    if (is_cipher(use) && overlaps(use, out, *size)) {
        TRY(buf_append(&copy, bytes_of(use->data, use->data_size), SIZE_MAX));
        with.data = copy.data;
    }
    return run(c, keyring_id, &with, out, size);
}
