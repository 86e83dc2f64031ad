/* SPDX-License-Identifier: Apache-2.0 */
/* AES-GCM and AES-CCM for data larger than one request, sent in chunks that any member can process.
 * A long GCM message is split into segments, which keep several requests in flight. The caller
 * holds the complete input and output. No plaintext is released until the core has verified the
 * tag. */
#include <string.h>

#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "client.pb-c.h"
#include "base/crypt/digest_chain.h"
#include "proto/wire.h"
#include "client/chains.h"
#include "client/stream.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"

#define LENGTH_FIELD 8u
#define CORE_IV 12u
#define SEGMENTS LIMIT_STREAM_SEGMENTS

struct segment {
    size_t done, end; /* offsets in the message */
    Ringkeep__Operate message;
    Ringkeep__KeyRef key;
};

struct stream {
    struct ringkeep_client *client;
    const uint8_t *keyring_id;
    const struct ringkeep_use *use;
    bool encrypts, core_iv;
    struct bytes parameter, data, tag; /* `tag` is set only for decryption */
    size_t trailer_size;               /* bytes of tag and IV after the ciphertext */
    uint8_t *out;
    unsigned count; /* number of segments; a single one needs no split and join requests */
    struct segment segment[SEGMENTS];
    uint8_t state[SEGMENTS * LIMIT_CONTINUATION];
    uint8_t header[LENGTH_FIELD + DIGEST_SIZE];
    uint8_t chunk_key[CRYPT_KEY], *chunk_tags; /* unseal the chunks of a decryption */
};

static const struct bytes none;

/* There must be at least two chunks, because the first carries the size and the last the tag. A
 * ciphertext may fit one request once its tag is removed. */
static size_t chunk_size(const struct stream *x)
{
    if (x->data.size > LIMIT_DATA) {
        return LIMIT_DATA;
    }
    return LIMIT_DATA / 2;
}

static size_t chunk_count(const struct stream *x)
{
    return (x->data.size + chunk_size(x) - 1) / chunk_size(x);
}

static struct bytes chunk_at(const struct stream *x, size_t at)
{
    const size_t left = x->data.size - at, max_size = chunk_size(x);
    return bytes_of(x->data.data + at, left < max_size ? left : max_size);
}

static uint8_t *chunk_tag_at(const struct stream *x, size_t at)
{
    return x->chunk_tags + at / chunk_size(x) * CRYPT_TAG;
}

static void divide(struct stream *x, unsigned max_segments)
{
    const size_t each = (chunk_count(x) + max_segments - 1) / max_segments * chunk_size(x),
                 size = x->data.size;
    x->count = 0;
    for (size_t at = 0; at < size; at += each) {
        x->segment[x->count++] =
            (struct segment){ .done = at, .end = size - at < each ? size : at + each };
    }
}

/* Computes the chained digest of the plaintext chunks. The core checks the chunks against this
 * commitment before it releases the tag. */
static void digest_chunks(const struct stream *x, uint8_t out[DIGEST_SIZE])
{
    for (unsigned i = 0; i < x->count; i++) {
        uint8_t digest[DIGEST_SIZE] = { 0 };
        for (size_t at = x->segment[i].done; at < x->segment[i].end; at += chunk_size(x)) {
            digest_extend(digest, chunk_at(x, at));
        }
        if (i == 0) {
            memcpy(out, digest, sizeof digest);
        } else {
            digest_extend(out, bytes_of(digest, sizeof digest));
        }
    }
}

/* -- requests ----------------------------------------------------------------------- */

/* Builds one request. The first request (`state` is NULL) carries the mechanism parameter, and
 * later ones the continuation state. `extra` is sent in the signature field. */
static enum err build(const struct stream *x,
                      struct segment *s,
                      const uint8_t *state,
                      struct bytes data,
                      struct bytes extra,
                      struct client_request *r)
{
    struct ringkeep_use use = *x->use;
    use.data = data.data;
    use.data_size = data.size;
    use.parameter = x->parameter.data;
    use.parameter_size = state == NULL ? x->parameter.size : 0;
    *r = (struct client_request){ .keyring_id = x->keyring_id };
    TRY(client_ops_operate(&use, &s->key, &s->message, r));
    s->message.has_signature = extra.size > 0;
    s->message.signature = wire_array(extra.data, extra.size);
    s->message.has_continuation = state != NULL;
    s->message.continuation = wire_array(state, state == NULL ? 0 : LIMIT_CONTINUATION);
    return ERR_OK;
}

static bool ends_message(const struct stream *x, const struct segment *s)
{
    return x->count == 1 && s->end - s->done <= chunk_size(x);
}

/* Stores the output chunk of a reply. The chunk is preceded by the next continuation state or, at
 * the end of a decryption, by the key that unseals the chunks. */
static enum err take_chunk(struct stream *x, struct segment *s, uint8_t *state, struct bytes answer)
{
    const bool last = ends_message(x, s);
    const size_t size = chunk_at(x, s->done).size;
    size_t head = LIMIT_CONTINUATION;
    if (last) {
        if (x->encrypts) {
            head = 0;
        } else {
            head = CRYPT_KEY;
        }
    }
    size_t tail = CRYPT_TAG;
    if (x->encrypts) {
        if (last) {
            tail = x->trailer_size;
        } else {
            tail = 0;
        }
    }
    if (answer.size != head + size + tail) {
        return ERR_PROTOCOL;
    }
    memcpy(last ? x->chunk_key : state, answer.data, head);
    memcpy(x->out + s->done, answer.data + head, size);
    memcpy(x->encrypts ? x->out + x->data.size : chunk_tag_at(x, s->done),
           answer.data + head + size, tail);
    s->done += size;
    return ERR_OK;
}

static enum err next_chunk(void *arg,
                           unsigned i,
                           const Ringkeep__Reply *reply,
                           struct client_request *r)
{
    struct stream *x = arg;
    struct segment *s = &x->segment[i];
    uint8_t *state = x->state + (size_t)i * LIMIT_CONTINUATION;
    if (reply != NULL) {
        TRY(take_chunk(x, s, state, wire_bytes(reply->data)));
    }
    if (s->done == s->end) {
        return ERR_OK;
    }
    if (x->count == 1 && s->done == 0) {
        return build(x, s, NULL, chunk_at(x, 0),
                     bytes_of(x->header, x->encrypts ? sizeof x->header : LENGTH_FIELD), r);
    }
    return build(x, s, state, chunk_at(x, s->done), ends_message(x, s) ? x->tag : none, r);
}

static enum err fetch_exactly(const struct stream *x,
                              struct client_request *r,
                              uint8_t *out,
                              size_t size)
{
    size_t got = size;
    const enum err e = client_ops_fetch(x->client, r, out, &got);
    REQUIRE(got == size, ERR_PROTOCOL);
    return e;
}

static enum err send_segments(struct stream *x)
{
    struct client_request r;
    uint8_t digest[DIGEST_SIZE] = { 0 };
    const bool commits = x->encrypts && x->core_iv;
    divide(x, SEGMENTS);
    if (commits) {
        digest_chunks(x, digest);
    }
    const size_t states = (size_t)x->count * LIMIT_CONTINUATION;
    put_u64(x->header + LENGTH_FIELD, x->segment[0].end);
    const size_t digest_size = commits ? sizeof digest : 0;
    TRY(build(x, x->segment, NULL, bytes_of(digest, digest_size),
              bytes_of(x->header, LENGTH_FIELD + sizeof(uint64_t)), &r));
    TRY(fetch_exactly(x, &r, x->state, states));
    TRY(client_chains_run(x->client, x->count, next_chunk, x));
    TRY(build(x, x->segment, x->state,
              bytes_of(x->state + LIMIT_CONTINUATION, states - LIMIT_CONTINUATION), x->tag, &r));
    if (x->encrypts) {
        return fetch_exactly(x, &r, x->out + x->data.size, x->trailer_size);
    }
    return fetch_exactly(x, &r, x->chunk_key, sizeof x->chunk_key);
}

static enum err send_all(struct stream *x)
{
    put_u64(x->header, x->data.size);
    if (x->use->mechanism == CKM_AES_GCM && chunk_count(x) >= SEGMENTS) {
        return send_segments(x);
    }
    divide(x, 1);
    if (x->encrypts) {
        digest_chunks(x, x->header + LENGTH_FIELD);
    }
    return client_chains_run(x->client, 1, next_chunk, x);
}

/* -- decrypt ------------------------------------------------------------------------ */

/* Unseals the plaintext chunks in place, with the key that the core released after verifying the
 * tag. */
static enum err open_chunks(const struct stream *x)
{
    for (size_t at = 0; at < x->data.size; at += chunk_size(x)) {
        uint8_t iv[12] = { 0 };
        put_u64(iv, at);
        if (gcm_unseal(x->chunk_key, iv, none, bytes_of(x->out + at, chunk_at(x, at).size),
                       chunk_tag_at(x, at), x->out + at) != ERR_OK) {
            return ERR_PROTOCOL;
        }
    }
    return ERR_OK;
}

/* Decrypts in a single request. Data that took one request to encrypt must take one to decrypt,
 * because an approval or a single-use authorization covers only one. */
static enum err decrypt_at_once(struct stream *x)
{
    struct client_request r = { .keyring_id = x->keyring_id };
    TRY(client_ops_operate(x->use, &x->segment->key, &x->segment->message, &r));
    return fetch_exactly(x, &r, x->out, x->data.size);
}

static enum err decrypt(struct stream *x)
{
    BUF_SCOPED tags = { 0 };
    if (x->use->mechanism == CKM_AES_GCM && x->data.size <= LIMIT_DATA) {
        return decrypt_at_once(x);
    }
    TRY(buf_reserve(&tags, chunk_count(x) * CRYPT_TAG, SIZE_MAX, &x->chunk_tags));
    enum err e = send_all(x);
    if (e == ERR_OK) {
        e = open_chunks(x);
    }
    bytes_wipe(x->chunk_key, sizeof x->chunk_key);
    if (e != ERR_OK) {
        bytes_wipe(x->out, x->data.size);
    }
    return e;
}

/* Splits the tag, and the IV if a core generated it, off the end of the ciphertext, and encodes the
 * parameter again with that IV. */
static enum err take_tag(struct stream *x, struct mechanism_gcm p, struct buf *parameter)
{
    x->data.size -= x->trailer_size;
    x->tag = bytes_of(x->data.data + x->data.size, p.gcm_tag_bits / 8u);
    if (x->core_iv) {
        p.iv = bytes_of(x->tag.data + x->tag.size, CORE_IV);
    }
    TRY(mechanism_gcm_append(parameter, &p));
    x->parameter = buf_bytes(parameter);
    return ERR_OK;
}

enum err client_aead_stream(struct ringkeep_client *c,
                            const uint8_t *keyring_id,
                            const struct ringkeep_use *use,
                            void *out,
                            size_t *size)
{
    BUF_SCOPED parameter = { 0 };
    struct mechanism_gcm p;
    const size_t capacity = *size;
    struct stream x = { .client = c,
                        .keyring_id = keyring_id,
                        .use = use,
                        .encrypts = use->operation == RINGKEEP_ENCRYPT,
                        .parameter = bytes_of(use->parameter, use->parameter_size),
                        .data = bytes_of(use->data, use->data_size),
                        .out = out };
    TRY(mechanism_gcm_parse(x.parameter, &p));
    if (p.gcm_tag_bits > 8u * CRYPT_TAG) {
        return ERR_MECHANISM_PARAM;
    }
    x.core_iv = use->mechanism == CKM_AES_GCM && p.iv.size == 0;
    x.trailer_size = p.gcm_tag_bits / 8u + (x.core_iv ? CORE_IV : 0);
    if (!x.encrypts) {
        TRY(take_tag(&x, p, &parameter));
    }
    if (x.data.size > LIMIT_DATA_STREAM) {
        return ERR_DATA_LENGTH;
    }
    *size = x.data.size + (x.encrypts ? x.trailer_size : 0);
    if (out == NULL || capacity < *size) {
        return ERR_TOO_LARGE;
    }
    if (x.encrypts) {
        return send_all(&x);
    }
    return decrypt(&x);
}
