/* SPDX-License-Identifier: Apache-2.0 */
/* AES-GCM, AES-CCM and AES-XTS over more data than fits in one request (docs/internals/formats.md
 * 9). Any member's core can process each chunk. XTS needs only the chunk's offset; for the others,
 * a sealed continuation carries the state. A GCM message can also be split into segments, each with
 * a continuation of its own, which advance in parallel and are joined for the tag.
 *
 * A continuation can be replayed, so it restricts what can be derived from it:
 *
 *   - An encryption commits to the digest of all its chunks at the start, and produces a tag only
 *     for those. Two tags under one IV would reveal the authentication key. Segments omit this if
 *     the caller chose the IV, because such a caller can repeat it in any request.
 *   - A decryption returns each chunk under a separate key, which is released only after a valid
 *     tag and the number of bytes declared at the start. Anything else under that key is other
 *     data at the same positions as the authentic data, which reveals nothing more. */
#include <string.h>

#include "base/crypt/digest.h"
#include "base/crypt/digest_chain.h"
#include "hsm-sim/core/worker/internal.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/continuation.h"

#define CHUNK_STEP 16u
#define STREAM_TOTAL_SIZE 8u
#define STREAM_SPLIT_SIZE 16u /* u64 total size, u64 segment size */
#define TRAILER_MAX 32u       /* space for a tag and an IV after the output */

/* The continuation's state: u8 tag, u8 own iv, 6 zero, iv 12, 4 zero, first counter 16, hash 16,
 * u64 additional, done, total, digest so far 32, declared digest or chunk key 32, the key's
 * fingerprint 16, and for a segment the message's id 16, u64 start, end. */
enum {
    AT_TAG,
    AT_OWN_IV,
    AT_IV = 8,
    AT_FIRST = 24,
    AT_HASH = 40,
    AT_ADDITIONAL = 56,
    AT_DONE = 64,
    AT_TOTAL = 72,
    AT_SO_FAR = 80,
    AT_SECRET = 112,
    AT_KEY = 144,
    AT_MESSAGE = 160,
    AT_START = 176,
    AT_END = 184
};

struct mode {
    enum err (*begin)(struct mech *m, const struct mech_call *c, struct mech_stream *w);
    enum err (*chunk)(struct mech *m, struct mech_call *c, struct mech_stream *w);
    enum err (*tag)(struct mech *m,
                    const struct mech_call *c,
                    const struct mech_stream *w,
                    uint8_t *out);
};
static const struct mode gcm = { mech_gcm_stream_begin, mech_gcm_stream_chunk,
                                 mech_gcm_stream_tag };
static const struct mode ccm = { mech_ccm_stream_begin, mech_ccm_stream_chunk,
                                 mech_ccm_stream_tag };

/* The context of one request. */
struct step {
    struct key_use *use;
    struct mech *mech;
    const struct mode *mode;
    struct mech_call call;
    struct bytes stream; /* the request's stream section: sizes, digest, tag or offset */
    bool decrypts, segmented;
    struct continuation binding;
    uint8_t key[ID_SIZE]; /* the key's fingerprint */
};

struct state {
    struct mech_stream cipher;
    uint8_t message[ID_SIZE];
    uint64_t start, end;
    uint8_t so_far[DIGEST_SIZE];
    uint8_t secret[CRYPT_KEY]; /* encryption: the declared digest; decryption: the chunk key */
};
WIPE_FUNCTION(wipe_state, struct state)
#define STATE_SCOPED __attribute__((cleanup(wipe_state))) struct state

static enum err seal(const struct step *x, const struct state *s, uint8_t *out)
{
    uint8_t plain[CONTINUATION_STATE] = {
        [AT_TAG] = s->cipher.tag, [AT_OWN_IV] = s->cipher.own_iv
    };
    memcpy(plain + AT_IV, s->cipher.iv, sizeof s->cipher.iv);
    memcpy(plain + AT_FIRST, s->cipher.first, sizeof s->cipher.first);
    memcpy(plain + AT_HASH, s->cipher.hash, sizeof s->cipher.hash);
    put_u64(plain + AT_ADDITIONAL, s->cipher.additional);
    put_u64(plain + AT_DONE, s->cipher.done);
    put_u64(plain + AT_TOTAL, s->cipher.total);
    memcpy(plain + AT_SO_FAR, s->so_far, sizeof s->so_far);
    memcpy(plain + AT_SECRET, s->secret, sizeof s->secret);
    memcpy(plain + AT_KEY, x->key, sizeof x->key);
    memcpy(plain + AT_MESSAGE, s->message, sizeof s->message);
    put_u64(plain + AT_START, s->start);
    put_u64(plain + AT_END, s->end);
    const enum err e = continuation_seal(x->use->keys->ck, &x->binding, plain, out);
    bytes_wipe(plain, sizeof plain);
    return e;
}

static enum err unseal(const struct step *x, struct bytes sealed, struct state *s)
{
    uint8_t plain[CONTINUATION_STATE];
    if (worker_keys_resume(x->use->keys, &x->binding, sealed, plain) != ERR_OK) {
        return ERR_CONTINUATION;
    }
    s->cipher.tag = plain[AT_TAG];
    s->cipher.own_iv = plain[AT_OWN_IV] != 0;
    memcpy(s->cipher.iv, plain + AT_IV, sizeof s->cipher.iv);
    memcpy(s->cipher.first, plain + AT_FIRST, sizeof s->cipher.first);
    memcpy(s->cipher.hash, plain + AT_HASH, sizeof s->cipher.hash);
    s->cipher.additional = get_u64(plain + AT_ADDITIONAL);
    s->cipher.done = get_u64(plain + AT_DONE);
    s->cipher.total = get_u64(plain + AT_TOTAL);
    memcpy(s->so_far, plain + AT_SO_FAR, sizeof s->so_far);
    memcpy(s->secret, plain + AT_SECRET, sizeof s->secret);
    memcpy(s->message, plain + AT_MESSAGE, sizeof s->message);
    s->start = get_u64(plain + AT_START);
    if (x->segmented) {
        s->end = get_u64(plain + AT_END);
    } else {
        s->end = s->cipher.total;
    }
    const bool same = secret_equal(bytes_of(plain + AT_KEY, ID_SIZE), bytes_of(x->key, ID_SIZE));
    bytes_wipe(plain, sizeof plain);
    REQUIRE(same, ERR_CONTINUATION);
    return ERR_OK;
}

static bool commits(const struct step *x, const struct state *s)
{
    return !x->decrypts && (!x->segmented || s->cipher.own_iv);
}

static enum err begin(const struct step *x, struct bytes digest, struct state *s)
{
    s->end = s->cipher.total = get_u64(x->stream.data);
    if (s->cipher.total == 0 || s->cipher.total > LIMIT_DATA_STREAM) {
        return ERR_DATA_LENGTH;
    }
    TRY(x->mode->begin(x->mech, &x->call, &s->cipher));
    if (digest.size != (commits(x, s) ? DIGEST_SIZE : 0)) {
        return ERR_USAGE;
    }
    if (digest.size > 0) {
        memcpy(s->secret, digest.data, DIGEST_SIZE);
    }
    if (!x->decrypts) {
        return ERR_OK;
    }
    return crypt_random(s->secret, sizeof s->secret);
}

/* -- chunks -- */

static enum err encrypt_chunk(struct step *x, struct state *s)
{
    if (commits(x, s)) {
        digest_extend(s->so_far, x->call.data);
    }
    return x->mode->chunk(x->mech, &x->call, &s->cipher);
}

static enum err decrypt_chunk(struct step *x, struct state *s)
{
    struct mech_call *call = &x->call;
    uint8_t iv[12] = { 0 };
    put_u64(iv, s->cipher.done);
    TRY(x->mode->chunk(x->mech, call, &s->cipher));
    TRY(gcm_seal(s->secret, iv, bytes_of(NULL, 0), bytes_of(call->out, call->size), call->out,
                 call->out + call->size));
    call->size += CRYPT_TAG;
    return ERR_OK;
}

/* Appends the tag, and the IV if the core generated it. */
static enum err end_encryption(struct step *x, const struct state *s)
{
    struct mech_call *call = &x->call;
    uint8_t tag[16];
    if (commits(x, s) &&
        !secret_equal(bytes_of(s->so_far, DIGEST_SIZE), bytes_of(s->secret, DIGEST_SIZE))) {
        return ERR_CONTINUATION;
    }
    TRY(x->mode->tag(x->mech, call, &s->cipher, tag));
    memcpy(call->out + call->size, tag, s->cipher.tag);
    call->size += s->cipher.tag;
    if (s->cipher.own_iv) {
        memcpy(call->out + call->size, s->cipher.iv, sizeof s->cipher.iv);
        call->size += sizeof s->cipher.iv;
    }
    return ERR_OK;
}

/* Verifies the tag, and only then releases the key that decrypts the returned chunks. */
static enum err end_decryption(const struct step *x, const struct state *s, uint8_t *out)
{
    uint8_t expected[16];
    if (x->stream.size != s->cipher.tag) {
        return ERR_DATA_LENGTH;
    }
    TRY(x->mode->tag(x->mech, &x->call, &s->cipher, expected));
    const bool same = secret_equal(bytes_of(expected, x->stream.size), x->stream);
    bytes_wipe(expected, sizeof expected);
    if (!same) {
        return ERR_DATA_INVALID;
    }
    memcpy(out, s->secret, CRYPT_KEY);
    return ERR_OK;
}

static enum err run_chunk(struct step *x, struct state *s, struct answer *a)
{
    const uint64_t left = s->end - s->cipher.done;
    const size_t size = x->call.data.size;
    const bool last = size == left && !x->segmented;
    size_t head = CONTINUATION_SIZE;
    if (last) {
        if (x->decrypts) {
            head = CRYPT_KEY;
        } else {
            head = 0;
        }
    }
    if (size == 0 || size > left || (size < left && size % CHUNK_STEP != 0)) {
        return ERR_DATA_LENGTH;
    }
    if (a->left < head + size + TRAILER_MAX) {
        return ERR_TOO_LARGE;
    }
    x->call.out += head;
    x->call.capacity -= head;
    if (x->decrypts) {
        TRY(decrypt_chunk(x, s));
    } else {
        TRY(encrypt_chunk(x, s));
    }
    if (!last) {
        TRY(seal(x, s, a->at));
    } else if (x->decrypts) {
        TRY(end_decryption(x, s, a->at));
    } else {
        TRY(end_encryption(x, s));
    }
    answer_add(a, head + x->call.size);
    return ERR_OK;
}

/* -- segments -- */

/* Returns a continuation for each segment. Only the first has the hash of the additional data. */
static enum err split(const struct step *x, struct state *s, struct answer *a)
{
    const uint64_t segment_size = get_u64(x->stream.data + STREAM_TOTAL_SIZE);
    size_t size = 0;
    TRY(begin(x, x->call.data, s));
    const uint64_t total = s->cipher.total;
    if (segment_size % CHUNK_STEP != 0 || segment_size > total ||
        segment_size * LIMIT_STREAM_SEGMENTS < total) {
        return ERR_DATA_LENGTH;
    }
    TRY(crypt_random(s->message, sizeof s->message));
    for (; s->start < total; s->start += segment_size, size += CONTINUATION_SIZE) {
        s->cipher.done = s->start;
        s->end = total - s->start < segment_size ? total : s->start + segment_size;
        REQUIRE(a->left >= size + CONTINUATION_SIZE, ERR_TOO_LARGE);
        TRY(seal(x, s, a->at + size));
        bytes_wipe(s->cipher.hash, sizeof s->cipher.hash);
    }
    answer_add(a, size);
    return ERR_OK;
}

static enum err join_next(const struct step *x, struct bytes sealed, struct state *s)
{
    STATE_SCOPED next = { .start = 0 };
    TRY(unseal(x, sealed, &next));
    if (!secret_equal(bytes_of(next.message, ID_SIZE), bytes_of(s->message, ID_SIZE)) ||
        next.start != s->cipher.done || next.cipher.done != next.end) {
        return ERR_CONTINUATION;
    }
    digest_extend(s->so_far, bytes_of(next.so_far, sizeof next.so_far));
    return mech_gcm_stream_join(x->mech, &x->call, &s->cipher, &next.cipher);
}

/* Rechecks that the policies allow a caller's IV, since they may have changed since the split. */
static enum err may_choose_iv(const struct step *x, const struct state *s)
{
    static const uint8_t any_iv[12] = { 1 }; /* the continuation does not keep the caller's */
    BUF_SCOPED parameter = { 0 };
    const struct mechanism_gcm p = { .gcm_tag_bits = 8u * s->cipher.tag,
                                     .iv = bytes_of(any_iv, sizeof any_iv) };
    TRY(mechanism_gcm_append(&parameter, &p));
    const struct key_act act = { .op = MECH_ENCRYPT,
                                 .mechanism = CKM_AES_GCM,
                                 .row = x->call.row,
                                 .parameter = buf_bytes(&parameter) };
    return key_use_rules(x->use, &act);
}

/* Combines the segments for the tag. s is the first; the data holds the others' continuations. */
static enum err join(struct step *x, struct state *s, struct answer *a)
{
    const struct bytes others = x->call.data;
    if (s->start != 0 || others.size % CONTINUATION_SIZE != 0) {
        return ERR_CONTINUATION;
    }
    for (size_t at = 0; at < others.size; at += CONTINUATION_SIZE) {
        TRY(join_next(x, bytes_of(others.data + at, CONTINUATION_SIZE), s));
    }
    if (s->cipher.done != s->cipher.total) {
        return ERR_CONTINUATION;
    }
    if (a->left < CRYPT_KEY + TRAILER_MAX) {
        return ERR_TOO_LARGE;
    }
    if (!x->decrypts && !commits(x, s)) {
        TRY(may_choose_iv(x, s));
    }
    if (x->decrypts) {
        TRY(end_decryption(x, s, a->at));
    } else {
        TRY(end_encryption(x, s));
    }
    answer_add(a, x->decrypts ? CRYPT_KEY : x->call.size);
    return ERR_OK;
}

/* -- the operations -- */

/* The header read here is authenticated when the continuation is opened. */
static bool is_segmented(const struct step *x, struct bytes sealed)
{
    struct continuation named;
    if (sealed.size == 0) {
        return x->mode == &gcm && x->stream.size == STREAM_SPLIT_SIZE;
    }
    return continuation_parse(sealed, &named) == ERR_OK &&
           named.operation >= CONTINUATION_ENCRYPT_SEGMENT;
}

static void bind(struct step *x)
{
    static const uint8_t operation[2][2] = { { CONTINUATION_ENCRYPT, CONTINUATION_DECRYPT },
                                             { CONTINUATION_ENCRYPT_SEGMENT,
                                               CONTINUATION_DECRYPT_SEGMENT } };
    struct continuation *c = &x->binding;
    c->mechanism = x->call.row->number;
    c->operation = operation[x->segmented][x->decrypts];
    memcpy(c->smk_id, x->use->keys->session_info.smk_id, ID_SIZE);
    memcpy(c->keyring_id, x->use->keys->session_info.keyring_id, ID_SIZE);
    memcpy(c->object_id, x->use->opened.header.object_id, ID_SIZE);
    worker_part_fingerprint(x->use, x->key);
}

static enum err run_aead(struct step *x, struct bytes sealed, struct answer *a)
{
    STATE_SCOPED s = { .cipher = { .decrypts = x->decrypts } };
    x->mode = x->call.row->number == CKM_AES_GCM ? &gcm : &ccm;
    x->segmented = is_segmented(x, sealed);
    bind(x);
    if (sealed.size > 0) {
        TRY(unseal(x, sealed, &s));
        if (x->segmented && s.cipher.done == s.end) {
            return join(x, &s, a);
        }
        return run_chunk(x, &s, a);
    }
    if (x->segmented) {
        return split(x, &s, a);
    }
    if (x->stream.size < STREAM_TOTAL_SIZE) {
        return ERR_USAGE;
    }
    TRY(begin(x, bytes_of(x->stream.data + STREAM_TOTAL_SIZE, x->stream.size - STREAM_TOTAL_SIZE),
              &s));
    return run_chunk(x, &s, a);
}

static enum err run_xts(struct step *x, struct bytes sealed, enum mech_op op, struct answer *a)
{
    if (sealed.size > 0 || x->stream.size != sizeof(uint64_t)) {
        return ERR_USAGE;
    }
    TRY(mech_xts_stream_chunk(x->mech, op, &x->call, get_u64(x->stream.data)));
    answer_add(a, x->call.size);
    return ERR_OK;
}

enum err worker_cipher_stream(struct worker *w,
                              const struct core_request *r,
                              enum mech_op op,
                              struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    const struct bytes sealed = r->section[CORE_IN(ENCRYPT, continuation)];
    const struct key_act act = { .op = op,
                                 .mechanism = r->mechanism,
                                 .row = mech_find(r->mechanism),
                                 .parameter = r->section[CORE_IN(ENCRYPT, parameter)],
                                 .authorization = r->section[CORE_IN(ENCRYPT, authorization)] };
    struct step x = { .use = &use,
                      .mech = &w->mech,
                      .stream = r->section[CORE_IN(ENCRYPT, stream)],
                      .decrypts = op == MECH_DECRYPT };
    if (r->mechanism != CKM_AES_GCM && r->mechanism != CKM_AES_CCM && r->mechanism != CKM_AES_XTS) {
        return ERR_MECHANISM;
    }
    TRY(key_use_open_for(&use, w, r, op));
    TRY(key_use_check(&use, &act));
    key_use_call(&use, &act, &x.call);
    x.call.data = r->section[CORE_IN(ENCRYPT, data)];
    x.call.out = a->at;
    x.call.capacity = a->left;
    if (r->mechanism == CKM_AES_XTS) {
        return run_xts(&x, sealed, op, a);
    }
    return run_aead(&x, sealed, a);
}
