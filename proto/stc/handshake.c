/* SPDX-License-Identifier: Apache-2.0 */
/* Makes and checks the two messages that open a Secure Trusted Channel. */
#include "proto/stc/handshake.h"

#include <string.h>

#include "base/crypt/digest.h"

#define LABEL "ringkeep/1/stc-identity"
#define SIGNED (sizeof LABEL + DIGEST_SIZE)
#define PROOF 32u

/* -- suites: each is a key encapsulation ---------------------------------------------------- */

static enum err x25519_offer(const uint8_t *seed, struct buf *share)
{
    uint8_t pub[32];
    TRY(x25519_public(seed, pub));
    return buf_append(share, bytes_of(pub, sizeof pub), LIMIT_STC_HELLO);
}

static enum err x25519_finish(const uint8_t *seed, struct bytes other, struct secret *shared)
{
    if (other.size != 32) {
        return ERR_MALFORMED;
    }
    TRY(secret_alloc(shared, 32));
    return x25519_shared(seed, other.data, shared->data);
}

static enum err x25519_respond(const uint8_t *seed,
                               struct bytes offer,
                               struct buf *share,
                               struct secret *shared)
{
    TRY(x25519_finish(seed, offer, shared));
    return x25519_offer(seed, share);
}

static const struct hybrid_use channel = { "stc", { NULL, 0 } };

static enum err hybrid_offer(const uint8_t *seed, struct buf *share)
{
    uint8_t kem[LIMIT_KEM_PUBLIC];
    TRY(hybrid_kem_public(seed + 32, kem));
    TRY(x25519_offer(seed, share));
    return buf_append(share, bytes_of(kem, sizeof kem), LIMIT_STC_HELLO);
}

static enum err hybrid_respond(const uint8_t *seed,
                               struct bytes offer,
                               struct buf *share,
                               struct secret *shared)
{
    uint8_t made[HYBRID_SHARE];
    REQUIRE(offer.size == 32 + LIMIT_KEM_PUBLIC, ERR_MALFORMED);
    TRY(secret_alloc(shared, CRYPT_KEY));
    TRY(hybrid_send((struct hybrid_public){ offer.data, offer.data + 32 }, seed, &channel, made,
                    shared->data));
    return buf_append(share, bytes_of(made, sizeof made), LIMIT_STC_HELLO);
}

static enum err hybrid_finish(const uint8_t *seed, struct bytes other, struct secret *shared)
{
    REQUIRE(other.size == HYBRID_SHARE, ERR_MALFORMED);
    TRY(secret_alloc(shared, CRYPT_KEY));
    return hybrid_receive((struct hybrid_private){ seed, seed + 32 }, other.data, &channel,
                          shared->data);
}

static const struct suite {
    enum err (*offer)(const uint8_t *seed, struct buf *share);
    enum err (*respond)(const uint8_t *seed,
                        struct bytes offer,
                        struct buf *share,
                        struct secret *shared);
    enum err (*finish)(const uint8_t *seed, struct bytes response, struct secret *shared);
} suites[] = {
    [STC_X25519] = { x25519_offer, x25519_respond, x25519_finish },
    [STC_HYBRID] = { hybrid_offer, hybrid_respond, hybrid_finish },
};

static enum err check_suite(unsigned suite)
{
    REQUIRE(suite > 0 && suite < sizeof suites / sizeof suites[0], ERR_UNSUPPORTED);
    return ERR_OK;
}

/* -- fields: u16 size, then the value ------------------------------------------------------- */

static enum err put_field(struct buf *out, struct bytes value)
{
    uint8_t size[2];
    put_u16(size, (uint16_t)value.size);
    TRY(buf_append(out, bytes_of(size, sizeof size), LIMIT_STC_HELLO));
    return buf_append(out, value, LIMIT_STC_HELLO);
}

static enum err get_field(struct bytes in, size_t *at, struct bytes *out)
{
    if (in.size < *at + 2 || in.size - *at - 2 < get_u16(in.data + *at)) {
        return ERR_MALFORMED;
    }
    *out = bytes_of(in.data + *at + 2, get_u16(in.data + *at));
    *at += 2 + out->size;
    return ERR_OK;
}

/* -- hello ---------------------------------------------------------------------------------- */

/* Computes the transcript hash, the text to sign, and the proof of knowing the ticket secret. */
static enum err begin(struct stc_handshake *h,
                      struct bytes ticket,
                      struct bytes offer,
                      uint8_t text[SIGNED],
                      uint8_t proof[PROOF])
{
    uint8_t size[2];
    put_u16(size, (uint16_t)ticket.size);
    const struct bytes chunks[] = { bytes_of(size, sizeof size), ticket, offer };
    digest_sha256(chunks, 3, h->transcript);
    memcpy(text, LABEL, sizeof LABEL);
    memcpy(text + sizeof LABEL, h->transcript, DIGEST_SIZE);
    return crypt_hk(bytes_of(h->ts, sizeof h->ts), bytes_of(NULL, 0), "stc-hello",
                    bytes_of(h->transcript, DIGEST_SIZE), proof, PROOF);
}

enum err stc_hello_make(struct stc_handshake *h,
                        struct bytes ticket,
                        struct bytes spki,
                        struct evp_pkey_st *key,
                        struct buf *out)
{
    BUF_SCOPED share = { 0 };
    BUF_SCOPED signature = { 0 };
    uint8_t text[SIGNED], proof[PROOF];
    TRY(check_suite(h->suite));
    TRY(suites[h->suite].offer(h->seed, &share));
    TRY(buf_append(out, bytes_of(&h->suite, 1), LIMIT_STC_HELLO));
    TRY(put_field(out, buf_bytes(&share)));
    TRY(put_field(out, spki));
    TRY(begin(h, ticket, buf_bytes(out), text, proof));
    TRY(tls_identity_sign(key, bytes_of(text, sizeof text), &signature));
    TRY(put_field(out, buf_bytes(&signature)));
    return buf_append(out, bytes_of(proof, sizeof proof), LIMIT_STC_HELLO);
}

/* Checks the proof of ts first, so that OpenSSL parses keys only from logged-in senders. */
enum err stc_hello_check(struct stc_handshake *h,
                         struct bytes ticket,
                         const uint8_t client[32],
                         struct bytes hello,
                         struct bytes *share)
{
    struct bytes spki = { 0 }, signature = { 0 };
    uint8_t text[SIGNED], proof[PROOF], hash[DIGEST_SIZE];
    size_t at = 1;
    TRY(get_field(hello, &at, share));
    TRY(get_field(hello, &at, &spki));
    TRY(begin(h, ticket, bytes_of(hello.data, at), text, proof));
    TRY(get_field(hello, &at, &signature));
    if (!secret_equal(bytes_of(hello.data + at, hello.size - at), bytes_of(proof, PROOF))) {
        return ERR_BAD_TAG;
    }
    h->suite = hello.data[0];
    digest_sha256(&spki, 1, hash);
    if (!memory_equal(hash, client, sizeof hash)) {
        return ERR_IDENTITY;
    }
    return tls_identity_verify(spki, bytes_of(text, sizeof text), signature);
}

/* -- accept --------------------------------------------------------------------------------- */

static enum err derive(const struct stc_handshake *h,
                       struct bytes share,
                       struct bytes shared,
                       struct stc_keys *keys,
                       uint8_t proof[PROOF])
{
    SECRET_SCOPED all = { 0 };
    uint8_t transcript[DIGEST_SIZE];
    const struct bytes chunks[] = { bytes_of(h->transcript, DIGEST_SIZE), share };
    digest_sha256(chunks, 2, transcript);
    TRY(secret_alloc(&all, sizeof *keys + PROOF));
    TRY(crypt_hk(shared, bytes_of(h->ts, sizeof h->ts), "stc-keys",
                 bytes_of(transcript, sizeof transcript), all.data, all.size));
    memcpy(keys, all.data, sizeof *keys);
    memcpy(proof, all.data + sizeof *keys, PROOF);
    return ERR_OK;
}

enum err stc_accept_make(const struct stc_handshake *h,
                         struct bytes share,
                         struct buf *out,
                         struct stc_keys *keys)
{
    BUF_SCOPED own = { 0 };
    SECRET_SCOPED shared = { 0 };
    uint8_t proof[PROOF];
    TRY(check_suite(h->suite));
    TRY(suites[h->suite].respond(h->seed, share, &own, &shared));
    TRY(derive(h, buf_bytes(&own), secret_bytes(&shared), keys, proof));
    TRY(put_field(out, buf_bytes(&own)));
    return buf_append(out, bytes_of(proof, sizeof proof), LIMIT_STC_HELLO);
}

enum err stc_accept_check(const struct stc_handshake *h, struct bytes accept, struct stc_keys *keys)
{
    SECRET_SCOPED shared = { 0 };
    struct bytes share = { 0 };
    uint8_t proof[PROOF];
    size_t at = 0;
    TRY(check_suite(h->suite));
    TRY(get_field(accept, &at, &share));
    TRY(suites[h->suite].finish(h->seed, share, &shared));
    TRY(derive(h, share, secret_bytes(&shared), keys, proof));
    REQUIRE(secret_equal(bytes_of(accept.data + at, accept.size - at), bytes_of(proof, PROOF)),
            ERR_BAD_TAG);
    return ERR_OK;
}
