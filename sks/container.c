/* SPDX-License-Identifier: Apache-2.0 */
/* Seals and opens containers. With passwords, the body's key also depends on a secret that is split
 * M of N, so the masking key alone does not open it. */
#include "sks/container.h"

#include <string.h>

#include "base/codec.h"
#include "base/wipe.h"
#include "sks/shamir.h"

static const uint8_t zero_iv[12]; /* each share has a key of its own */

struct shares {
    struct shamir_share share[LIMIT_SHARES];
    uint8_t secret[SHAMIR_SECRET];
};
WIPE_FUNCTION(shares_wipe, struct shares)
#define SHARES_SCOPED __attribute__((cleanup(shares_wipe))) struct shares

enum err container_key_open(const uint8_t id[ID_SIZE],
                            const uint8_t key[CRYPT_KEY],
                            struct container_key *out)
{
    PAIR_SCOPED(both);
    TRY(crypt_hk(bytes_of(key, CRYPT_KEY), bytes_of(NULL, 0), "container", bytes_of(id, ID_SIZE),
                 both, sizeof both));
    memcpy(out->id, id, ID_SIZE);
    memcpy(out->lock, both + CRYPT_KEY, CRYPT_KEY);
    return xaes_open(both, &out->xaes);
}

void container_key_drop(struct container_key *key)
{
    xaes_close(key->xaes);
    bytes_wipe(key, sizeof *key);
}

/* -- passwords -- */

static enum err share_key(const struct container_key *key,
                          const struct container_header *h,
                          struct bytes password,
                          uint8_t out[CRYPT_KEY])
{
    return crypt_hk(password, bytes_of(key->lock, CRYPT_KEY), "container-share",
                    bytes_of(h->nonce, CONTAINER_NONCE), out, CRYPT_KEY);
}

static enum err body_key(const struct container_key *key,
                         const struct shares *s,
                         uint8_t out[CRYPT_KEY])
{
    return crypt_hk(bytes_of(s->secret, SHAMIR_SECRET), bytes_of(key->lock, CRYPT_KEY),
                    "container-body", bytes_of(NULL, 0), out, CRYPT_KEY);
}

/* Authenticates the header and shares, so that damage is not mistaken for a wrong password. */
static enum err front_tag(const struct container_key *key,
                          struct bytes front,
                          uint8_t out[CONTAINER_TAG])
{
    return crypt_hk(front, bytes_of(key->lock, CRYPT_KEY), "container-front", bytes_of(NULL, 0),
                    out, CONTAINER_TAG);
}

static enum err lock(const struct container_key *key,
                     const struct container_passwords *p,
                     const struct container_header *h,
                     uint8_t *front,
                     uint8_t out[CRYPT_KEY])
{
    SHARES_SCOPED s;
    KEY_SCOPED(wrap);
    uint8_t *at = front + CONTAINER_HEADER;
    TRY(crypt_random(s.secret, sizeof s.secret));
    TRY(shamir_split(s.secret, p->needed, p->count, s.share));
    for (unsigned i = 0; i < p->count; i++, at += CONTAINER_SHARE) {
        TRY(share_key(key, h, p->password[i], wrap));
        TRY(gcm_seal(wrap, zero_iv, bytes_of(&s.share[i].x, 1),
                     bytes_of(s.share[i].y, SHAMIR_SECRET), at, at + SHAMIR_SECRET));
    }
    TRY(front_tag(key, bytes_of(front, (size_t)(at - front)), at));
    return body_key(key, &s, out);
}

/* Tries the first `needed` passwords at every share. More would give a guesser free attempts. */
static enum err unlock(const struct container_key *key,
                       const struct container_passwords *p,
                       const struct container_header *h,
                       const uint8_t *front,
                       uint8_t out[CRYPT_KEY])
{
    SHARES_SCOPED s = { 0 };
    KEY_SCOPED(wrap);
    KEY_SCOPED(y);
    uint8_t tag[CONTAINER_TAG];
    const size_t size = container_front_size(h->shares) - CONTAINER_TAG;
    TRY(front_tag(key, bytes_of(front, size), tag));
    if (!secret_equal(bytes_of(tag, sizeof tag), bytes_of(front + size, sizeof tag))) {
        return ERR_BLOB_INVALID;
    }
    if (p == NULL || p->count < h->needed) {
        return ERR_BLOB_PASSWORDS;
    }
    for (unsigned i = 0; i < h->needed; i++) {
        const uint8_t *at = front + CONTAINER_HEADER;
        TRY(share_key(key, h, p->password[i], wrap));
        for (uint8_t x = 1; x <= h->shares; x++, at += CONTAINER_SHARE) {
            if (gcm_unseal(wrap, zero_iv, bytes_of(&x, 1), bytes_of(at, SHAMIR_SECRET),
                           at + SHAMIR_SECRET, y) == ERR_OK) {
                s.share[i].x = x;
                memcpy(s.share[i].y, y, sizeof y);
            }
        }
    }
    /* A wrong password leaves x zero, and a repeated one repeats it. */
    REQUIRE(shamir_join(s.share, h->needed, s.secret) == ERR_OK, ERR_BLOB_PASSWORDS);
    return body_key(key, &s, out);
}

/* -- the seal -- */

enum err container_seal(const struct container_key *key,
                        const struct container_passwords *passwords,
                        struct container_header *h,
                        struct bytes body,
                        uint8_t *out,
                        size_t capacity)
{
    KEY_SCOPED(once);
    if (passwords != NULL) {
        TRY(container_passwords_check(passwords));
    }
    memcpy(h->key_id, key->id, ID_SIZE);
    h->needed = (uint8_t)(passwords == NULL ? 0 : passwords->needed);
    h->shares = (uint8_t)(passwords == NULL ? 0 : passwords->count);
    h->body_size = (uint32_t)body.size;
    if (container_size(h) > capacity || container_size(h) > LIMIT_BLOB) {
        return ERR_BLOB_SIZE;
    }
    TRY(crypt_nonce(h->nonce, sizeof h->nonce));
    container_header_write(h, out);
    const struct bytes front = bytes_of(out, container_front_size(h->shares));
    uint8_t *at = out + front.size;
    if (passwords == NULL || h->shares == 0) {
        return xaes_seal(key->xaes, h->nonce, front, body, at, at + body.size);
    }
    TRY(lock(key, passwords, h, out, once));
    return xaes_seal_once(once, h->nonce, front, body, at, at + body.size);
}

enum err container_open(const struct container_key *key,
                        const struct container_passwords *passwords,
                        const struct container_header *h,
                        struct bytes sealed,
                        uint8_t *body)
{
    KEY_SCOPED(once);
    const struct bytes front = bytes_of(sealed.data, container_front_size(h->shares));
    const struct bytes text = bytes_of(sealed.data + front.size, h->body_size);
    const uint8_t *tag = text.data + text.size;
    enum err e;
    if (h->shares == 0) {
        e = xaes_unseal(key->xaes, h->nonce, front, text, tag, body);
    } else {
        TRY(unlock(key, passwords, h, sealed.data, once));
        e = xaes_unseal_once(once, h->nonce, front, text, tag, body);
    }
    REQUIRE(e != ERR_BAD_TAG, ERR_BLOB_INVALID);
    return e;
}

/* -- the body -- */

enum err container_put(const struct seal_opened *object, uint8_t *body, size_t *size)
{
    size_t len_k = object->header.len_k;
    struct byte_writer w = writer_of(body + *size, CONTAINER_ENTRY + object->a.size + len_k);
    *size += w.left;
    write_bytes(&w, object->header.object_id, sizeof object->header.object_id);
    write_u32(&w, object->header.kind);
    write_u32(&w, (uint32_t)object->a.size);
    write_u32(&w, (uint32_t)len_k);
    write_span(&w, object->a);
    if (!object->has_info) {
        return ERR_OK;
    }
    return seal_k_encode(&object->info, write_reserve(&w, len_k), len_k, &len_k);
}

enum err container_next(struct bytes *body, struct seal_opened *out)
{
    struct byte_reader r = reader_of(*body);
    const struct bytes object_id = read_span(&r, ID_SIZE);
    const uint32_t kind = read_u32(&r);
    const size_t len_a = read_u32(&r);
    const size_t len_k = read_u32(&r);
    const struct bytes a = read_span(&r, len_a);
    const struct bytes k = read_span(&r, len_k);
    const bool keyed = kind == BLOB_TOKEN || kind == BLOB_SESSION;
    REQUIRE(!r.bad && !bytes_all_zero(object_id), ERR_BLOB_INVALID);
    REQUIRE(keyed || (kind == BLOB_PUBLIC && len_k == 0), ERR_BLOB_INVALID);
    *out = (struct seal_opened){ .header.kind = (uint8_t)kind, .a = a, .has_info = keyed };
    bytes_copy(out->header.object_id, object_id);
    *body = read_span(&r, r.left);
    REQUIRE(!keyed || seal_k_decode(k, &out->info) == ERR_OK, ERR_BLOB_INVALID);
    return ERR_OK;
}
