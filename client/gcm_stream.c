/* SPDX-License-Identifier: Apache-2.0 */
/* AES-GCM for data larger than one request, sent in chunks that any member can process. The caller
 * holds the complete input and output. No plaintext is released until the core has verified the
 * tag. */
#include <string.h>

#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "client.pb-c.h"
#include "client/base/pb.h"
#include "client/ops.h"
#include "client/route.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"

#define TOTAL 8u
#define CORE_IV 12u

struct whole {
    struct ringkeep_client *client;
    const uint8_t *keyring_id;
    const struct ringkeep_use *use;
    struct bytes parameter, data, tag; /* tag: of a decryption */
    uint8_t said[TOTAL + DIGEST_SIZE];
    uint8_t state[LIMIT_CONTINUATION];
    size_t done;
};

bool client_gcm_stream_takes(const struct ringkeep_use *use)
{
    return use->mechanism == CKM_AES_GCM && use->data_size > LIMIT_DATA &&
           (use->operation == RINGKEEP_ENCRYPT || use->operation == RINGKEEP_DECRYPT);
}

/* There must be at least two chunks, because the first carries the size and the last the tag. A
 * ciphertext may fit one request once its tag is removed. */
static size_t chunk_size(size_t total)
{
    return total > LIMIT_DATA ? LIMIT_DATA : LIMIT_DATA / 2;
}

static struct bytes chunk_at(struct bytes data, size_t at)
{
    const size_t left = data.size - at, most = chunk_size(data.size);
    return bytes_of(data.data + at, left < most ? left : most);
}

/* What the core compares before it gives the tag. */
static void digest_chunks(struct bytes data, uint8_t out[DIGEST_SIZE])
{
    memset(out, 0, DIGEST_SIZE);
    for (size_t at = 0; at < data.size; at += LIMIT_DATA) {
        const struct bytes both[] = { bytes_of(out, DIGEST_SIZE), chunk_at(data, at) };
        uint8_t next[DIGEST_SIZE];
        digest_sha256(both, 2, next);
        memcpy(out, next, sizeof next);
    }
}

/* Sends one chunk. *answer is the result, in the request's arena. */
static enum err send_chunk(const struct whole *x, struct client_request *r, struct bytes *answer)
{
    const bool encrypts = x->use->operation == RINGKEEP_ENCRYPT;
    const struct bytes chunk = chunk_at(x->data, x->done);
    const bool first = x->done == 0, last = x->done + chunk.size == x->data.size;
    struct ringkeep_use use = *x->use;
    Ringkeep__Operate m;
    Ringkeep__KeyRef ref;
    use.data = chunk.data;
    use.data_size = chunk.size;
    use.parameter = x->parameter.data;
    use.parameter_size = first ? x->parameter.size : 0;
    TRY(client_ops_operate(&use, &ref, &m, r));
    const struct bytes said = first  ? bytes_of(x->said, TOTAL + (encrypts ? DIGEST_SIZE : 0))
                              : last ? x->tag
                                     : bytes_of(NULL, 0);
    m.has_signature = said.size > 0;
    m.signature = client_pb_of(said.data, said.size);
    m.has_continuation = !first;
    m.continuation = client_pb_of(x->state, first ? 0 : sizeof x->state);
    r->keyring_id = x->keyring_id;
    TRY(client_call_run(x->client, r));
    if (!r->reply->has_data) {
        return ERR_PROTOCOL;
    }
    *answer = client_pb_bytes(r->reply->data);
    return ERR_OK;
}

/* Takes the prefix before the chunk: the continuation state, or the key of the chunks. */
static enum err take_head(struct bytes *answer, uint8_t *out, size_t size, size_t chunk)
{
    if (answer->size != size + chunk) {
        return ERR_PROTOCOL;
    }
    if (size > 0) {
        memcpy(out, answer->data, size);
    }
    *answer = bytes_of(answer->data + size, chunk);
    return ERR_OK;
}

/* -- encrypt ------------------------------------------------------------------------ */

static enum err encrypt_next(struct whole *x, size_t behind, uint8_t *out)
{
    struct client_request r = { 0 };
    struct bytes answer = { 0 };
    const size_t chunk = chunk_at(x->data, x->done).size;
    const bool last = x->done + chunk == x->data.size;
    enum err e = send_chunk(x, &r, &answer);
    e = e == ERR_OK
            ? take_head(&answer, x->state, last ? 0 : sizeof x->state, chunk + (last ? behind : 0))
            : e;
    if (e == ERR_OK) {
        memcpy(out + x->done, answer.data, answer.size);
        x->done += chunk;
    }
    message_drop(&r.arena);
    return e;
}

static enum err encrypt(struct whole *x, const struct mechanism_gcm *p, uint8_t *out, size_t *size)
{
    const size_t behind = p->gcm_tag_bits / 8u + (p->iv.size == 0 ? CORE_IV : 0);
    const size_t room = *size;
    *size = x->data.size + behind;
    if (out == NULL || room < *size) {
        return ERR_TOO_LARGE;
    }
    digest_chunks(x->data, x->said + TOTAL);
    while (x->done < x->data.size) {
        TRY(encrypt_next(x, behind, out));
    }
    return ERR_OK;
}

/* -- decrypt ------------------------------------------------------------------------ */

struct opening {
    uint8_t key[CRYPT_KEY];
    struct buf tags; /* of the chunks */
};
static void opening_drop(struct opening *o)
{
    bytes_wipe(o->key, sizeof o->key);
    buf_drop(&o->tags);
}
#define OPENING_SCOPED __attribute__((cleanup(opening_drop))) struct opening

static enum err decrypt_next(struct whole *x, struct opening *o, uint8_t *out)
{
    struct client_request r = { 0 };
    struct bytes answer = { 0 };
    const size_t chunk = chunk_at(x->data, x->done).size;
    const bool last = x->done + chunk == x->data.size;
    enum err e = send_chunk(x, &r, &answer);
    e = e == ERR_OK ? take_head(&answer, last ? o->key : x->state,
                                last ? sizeof o->key : sizeof x->state, chunk + CRYPT_TAG)
                    : e;
    e = e == ERR_OK ? buf_append(&o->tags, bytes_of(answer.data + chunk, CRYPT_TAG), SIZE_MAX) : e;
    if (e == ERR_OK) {
        memcpy(out + x->done, answer.data, chunk);
        x->done += chunk;
    }
    message_drop(&r.arena);
    return e;
}

/* With the key that the right tag released. */
static enum err open_chunks(const struct opening *o, uint8_t *out, size_t size)
{
    BUF_SCOPED sealed = { 0 };
    for (size_t at = 0, i = 0; at < size; at += chunk_size(size), i++) {
        const struct bytes chunk = chunk_at(bytes_of(out, size), at);
        uint8_t iv[12] = { 0 };
        put_u64(iv, at);
        buf_clear(&sealed);
        TRY(buf_append(&sealed, chunk, SIZE_MAX));
        TRY(gcm_unseal(o->key, iv, bytes_of(NULL, 0), buf_bytes(&sealed),
                       o->tags.data + i * CRYPT_TAG, out + at) == ERR_OK
                ? ERR_OK
                : ERR_PROTOCOL);
    }
    return ERR_OK;
}

static enum err decrypt(struct whole *x, uint8_t *out, size_t *size)
{
    OPENING_SCOPED o = { .tags = { 0 } };
    const size_t room = *size;
    enum err e = ERR_OK;
    *size = x->data.size;
    if (out == NULL || room < *size) {
        return ERR_TOO_LARGE;
    }
    while (e == ERR_OK && x->done < x->data.size) {
        e = decrypt_next(x, &o, out);
    }
    e = e == ERR_OK ? open_chunks(&o, out, *size) : e;
    if (e != ERR_OK) {
        bytes_wipe(out, *size);
    }
    return e;
}

/* Tag, and the IV where a core made it, stand behind the ciphertext. */
static enum err split(struct whole *x, const struct mechanism_gcm *p, struct buf *parameter)
{
    struct mechanism_gcm own = *p;
    const size_t tag = p->gcm_tag_bits / 8u, iv = p->iv.size == 0 ? CORE_IV : 0;
    if (x->data.size <= tag + iv) {
        return ERR_DATA_LENGTH;
    }
    const size_t size = x->data.size - tag - iv;
    x->tag = bytes_of(x->data.data + size, tag);
    own.iv = iv > 0 ? bytes_of(x->data.data + size + tag, iv) : p->iv;
    x->data = bytes_of(x->data.data, size);
    TRY(mechanism_gcm_append(parameter, &own));
    x->parameter = buf_bytes(parameter);
    return ERR_OK;
}

enum err client_gcm_stream(struct ringkeep_client *c,
                           const uint8_t *keyring_id,
                           const struct ringkeep_use *use,
                           void *out,
                           size_t *size)
{
    BUF_SCOPED parameter = { 0 };
    struct mechanism_gcm p;
    struct whole x = { .client = c,
                       .keyring_id = keyring_id,
                       .use = use,
                       .parameter = bytes_of(use->parameter, use->parameter_size),
                       .data = bytes_of(use->data, use->data_size) };
    TRY(mechanism_gcm_parse(x.parameter, &p));
    if (use->operation == RINGKEEP_DECRYPT) {
        TRY(split(&x, &p, &parameter));
    }
    if (x.data.size > LIMIT_DATA_STREAM) {
        return ERR_DATA_LENGTH;
    }
    put_u64(x.said, x.data.size);
    return use->operation == RINGKEEP_ENCRYPT ? encrypt(&x, &p, out, size) : decrypt(&x, out, size);
}
