/* SPDX-License-Identifier: Apache-2.0 */
/* AES-GCM over more data than fits in one request (docs/internals/formats.md 9). Any member's core
 * can process each chunk, and a sealed continuation carries the state between chunks. A
 * continuation can be replayed, so it restricts what can be derived from it:
 *
 *   - An encryption commits to the digest of all its chunks at the start, and produces a tag only
 *     for those. Two tags under one IV would reveal the authentication key.
 *   - A decryption returns each chunk under a separate key, which is released only after a valid
 *     tag and the number of bytes declared at the start. Anything else under that key is other
 *     data at the same positions as the authentic data, which reveals nothing more. */
#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/worker/internal.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/continuation.h"

#define CHUNK_STEP 16u
#define SAID_TOTAL 8u
#define ROOM_BEHIND 32u /* a tag and an IV */

/* The continuation's state: u8 tag, u8 own iv, 6 zero, iv 12, 4 zero, first counter 16, hash 16,
 * u64 additional, done, total, digest so far 32, declared digest or chunk key 32. */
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
    AT_SECRET = 112
};

struct state {
    struct mech_gcm_stream whole;
    uint64_t total;
    uint8_t so_far[DIGEST_SIZE];
    uint8_t secret[CRYPT_KEY]; /* encryption: the declared digest; decryption: the chunk key */
};
static void wipe_state(struct state *s)
{
    bytes_wipe(s, sizeof *s);
}
#define STATE_SCOPED __attribute__((cleanup(wipe_state))) struct state

static enum err seal(const struct session_keys *keys,
                     const struct continuation *c,
                     const struct state *s,
                     uint8_t *out)
{
    uint8_t plain[CONTINUATION_STATE] = { [AT_TAG] = s->whole.tag, [AT_OWN_IV] = s->whole.own_iv };
    memcpy(plain + AT_IV, s->whole.iv, sizeof s->whole.iv);
    memcpy(plain + AT_FIRST, s->whole.first, sizeof s->whole.first);
    memcpy(plain + AT_HASH, s->whole.hash, sizeof s->whole.hash);
    put_u64(plain + AT_ADDITIONAL, s->whole.additional);
    put_u64(plain + AT_DONE, s->whole.done);
    put_u64(plain + AT_TOTAL, s->total);
    memcpy(plain + AT_SO_FAR, s->so_far, sizeof s->so_far);
    memcpy(plain + AT_SECRET, s->secret, sizeof s->secret);
    const enum err e = continuation_seal(keys->ck, c, plain, out);
    bytes_wipe(plain, sizeof plain);
    return e;
}

static enum err unseal(const struct session_keys *keys,
                       const struct continuation *c,
                       struct bytes sealed,
                       struct state *s)
{
    uint8_t plain[CONTINUATION_STATE];
    if (worker_keys_resume(keys, c, sealed, plain) != ERR_OK) {
        return ERR_CONTINUATION;
    }
    s->whole.tag = plain[AT_TAG];
    s->whole.own_iv = plain[AT_OWN_IV] != 0;
    memcpy(s->whole.iv, plain + AT_IV, sizeof s->whole.iv);
    memcpy(s->whole.first, plain + AT_FIRST, sizeof s->whole.first);
    memcpy(s->whole.hash, plain + AT_HASH, sizeof s->whole.hash);
    s->whole.additional = get_u64(plain + AT_ADDITIONAL);
    s->whole.done = get_u64(plain + AT_DONE);
    s->total = get_u64(plain + AT_TOTAL);
    memcpy(s->so_far, plain + AT_SO_FAR, sizeof s->so_far);
    memcpy(s->secret, plain + AT_SECRET, sizeof s->secret);
    bytes_wipe(plain, sizeof plain);
    return ERR_OK;
}

/* What an encryption says when it begins: how many bytes there are, and their digest; a
 * decryption the first alone. */
static enum err begin(struct worker *w,
                      const struct mech_call *call,
                      struct bytes said,
                      struct state *s)
{
    if (said.size != SAID_TOTAL + (s->whole.decrypts ? 0 : DIGEST_SIZE)) {
        return ERR_USAGE;
    }
    s->total = get_u64(said.data);
    if (s->total == 0 || s->total > LIMIT_DATA_STREAM) {
        return ERR_DATA_LENGTH;
    }
    if (s->whole.decrypts) {
        TRY(crypt_random(s->secret, sizeof s->secret));
    } else {
        memcpy(s->secret, said.data + SAID_TOTAL, DIGEST_SIZE);
    }
    return mech_gcm_stream_begin(&w->mech, call, &s->whole);
}

/* -- chunks -- */

static enum err encrypt_chunk(struct worker *w, struct mech_call *call, struct state *s)
{
    const struct bytes both[] = { bytes_of(s->so_far, sizeof s->so_far), call->data };
    uint8_t next[DIGEST_SIZE];
    digest_sha256(both, 2, next);
    memcpy(s->so_far, next, sizeof next);
    return mech_gcm_stream_chunk(&w->mech, call, &s->whole);
}

static enum err decrypt_chunk(struct worker *w, struct mech_call *call, struct state *s)
{
    uint8_t iv[12] = { 0 };
    put_u64(iv, s->whole.done);
    TRY(mech_gcm_stream_chunk(&w->mech, call, &s->whole));
    TRY(gcm_seal(s->secret, iv, bytes_of(NULL, 0), bytes_of(call->out, call->size), call->out,
                 call->out + call->size));
    call->size += CRYPT_TAG;
    return ERR_OK;
}

/* After the last chunk, appends the tag, and the IV if the core generated it. */
static enum err end_encryption(struct worker *w, struct mech_call *call, const struct state *s)
{
    uint8_t tag[16];
    if (!secret_equal(bytes_of(s->so_far, DIGEST_SIZE), bytes_of(s->secret, DIGEST_SIZE))) {
        return ERR_CONTINUATION;
    }
    TRY(mech_gcm_stream_tag(&w->mech, call, &s->whole, tag));
    memcpy(call->out + call->size, tag, s->whole.tag);
    call->size += s->whole.tag;
    if (s->whole.own_iv) {
        memcpy(call->out + call->size, s->whole.iv, sizeof s->whole.iv);
        call->size += sizeof s->whole.iv;
    }
    return ERR_OK;
}

/* If the tag is valid, puts the key for all chunks before the last chunk. */
static enum err end_decryption(struct worker *w,
                               const struct mech_call *call,
                               const struct state *s,
                               struct bytes tag,
                               uint8_t *out)
{
    uint8_t right[16];
    if (tag.size != s->whole.tag) {
        return ERR_DATA_LENGTH;
    }
    TRY(mech_gcm_stream_tag(&w->mech, call, &s->whole, right));
    const bool same = secret_equal(bytes_of(right, tag.size), tag);
    bytes_wipe(right, sizeof right);
    if (!same) {
        return ERR_DATA_INVALID;
    }
    memcpy(out, s->secret, CRYPT_KEY);
    return ERR_OK;
}

/* -- the operations -- */

static enum err go_on(const struct key_use *use,
                      const struct core_request *r,
                      struct continuation *c,
                      struct state *s)
{
    *c = (struct continuation){ .mechanism = r->mechanism,
                                .operation = s->whole.decrypts ? CONTINUATION_DECRYPT
                                                               : CONTINUATION_ENCRYPT };
    memcpy(c->smk_id, use->keys->session_info.smk_id, ID_SIZE);
    memcpy(c->keyring_id, use->keys->session_info.keyring_id, ID_SIZE);
    memcpy(c->object_id, use->opened.header.object_id, ID_SIZE);
    return r->section[CORE_IN(ENCRYPT, continuation)].size == 0
               ? ERR_OK
               : unseal(use->keys, c, r->section[CORE_IN(ENCRYPT, continuation)], s);
}

static enum err run(struct key_use *use,
                    const struct core_request *r,
                    const struct key_act *act,
                    struct answer *a)
{
    struct worker *w = use->worker;
    STATE_SCOPED s = { .whole = { .decrypts = act->op == MECH_DECRYPT } };
    struct continuation c;
    struct mech_call call;
    key_use_call(use, act, &call);
    TRY(go_on(use, r, &c, &s));
    TRY(r->section[CORE_IN(ENCRYPT, continuation)].size == 0
            ? begin(w, &call, r->section[CORE_IN(ENCRYPT, stream)], &s)
            : ERR_OK);
    const uint64_t left = s.total - s.whole.done;
    const bool last = r->section[CORE_IN(ENCRYPT, data)].size == left;
    const size_t head = !last ? CONTINUATION_SIZE : s.whole.decrypts ? CRYPT_KEY : 0;
    if (r->section[CORE_IN(ENCRYPT, data)].size == 0 ||
        r->section[CORE_IN(ENCRYPT, data)].size > left ||
        (!last && r->section[CORE_IN(ENCRYPT, data)].size % CHUNK_STEP != 0)) {
        return ERR_DATA_LENGTH;
    }
    if (a->left < head + r->section[CORE_IN(ENCRYPT, data)].size + ROOM_BEHIND) {
        return ERR_TOO_LARGE;
    }
    call.data = r->section[CORE_IN(ENCRYPT, data)];
    call.out = a->at + head;
    call.capacity = a->left - head;
    TRY(s.whole.decrypts ? decrypt_chunk(w, &call, &s) : encrypt_chunk(w, &call, &s));
    if (!last) {
        TRY(seal(use->keys, &c, &s, a->at));
    } else if (s.whole.decrypts) {
        TRY(end_decryption(w, &call, &s, r->section[CORE_IN(ENCRYPT, stream)], a->at));
    } else {
        TRY(end_encryption(w, &call, &s));
    }
    answer_add(a, head + call.size);
    return ERR_OK;
}

enum err worker_gcm_stream(struct worker *w,
                           const struct core_request *r,
                           enum mech_op op,
                           struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    const struct key_act act = { .op = op,
                                 .mechanism = r->mechanism,
                                 .row = mech_find(r->mechanism),
                                 .parameter = r->section[CORE_IN(ENCRYPT, parameter)],
                                 .authorization = r->section[CORE_IN(ENCRYPT, authorization)] };
    if (r->mechanism != CKM_AES_GCM) {
        return ERR_MECHANISM;
    }
    TRY(key_use_open_for(&use, w, r, op));
    TRY(key_use_check(&use, &act));
    return run(&use, r, &act, a);
}
