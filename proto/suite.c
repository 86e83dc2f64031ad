/* SPDX-License-Identifier: Apache-2.0 */
/* Authenticates a core's offer of suite 2.
 *
 * In the notation of docs/internals/formats.md, with the core's ML-KEM key ek:
 *
 *   offer  u8 level (0 suite 1, 1 suite 2, 2 required), ek 1184, proof 64
 *   text   "ringkeep/2/offer"||SHA-256(level||ek)
 *   proof  for administrators: Ed25519(ID, text)
 *          for clients, which may not know this core:
 *          HK(X25519(LK, probe), probe||LKpub, "suite-offer", text, 32), 32 zeros
 *
 * The probe is an ephemeral X25519 key in the client's challenge request. */
#include "proto/suite.h"

#include <string.h>

#include "base/crypt/digest.h"

#define LABEL "ringkeep/2/offer"
#define TEXT (sizeof LABEL - 1 + DIGEST_SIZE)
_Static_assert(sizeof(struct suite_offer) == LIMIT_KEM_OFFER, "the struct is the encoding");

static struct bytes text_of(const struct suite_offer *o, uint8_t out[TEXT])
{
    const struct bytes stated = bytes_of(o, sizeof *o - sizeof o->proof);
    memcpy(out, LABEL, sizeof LABEL - 1);
    digest_sha256(&stated, 1, out + sizeof LABEL - 1);
    return bytes_of(out, TEXT);
}

static enum err decode(struct bytes in, struct suite_offer *out)
{
    if (in.size != sizeof *out || in.data[0] > SUITE_REQUIRED) {
        return ERR_MALFORMED;
    }
    memcpy(out, in.data, sizeof *out);
    return ERR_OK;
}

unsigned suite_offer_level(struct bytes in)
{
    if (in.size == LIMIT_KEM_OFFER) {
        return in.data[0];
    }
    return (unsigned)SUITE_CLASSICAL;
}

enum err suite_offer_sign(struct suite_offer *o, const uint8_t id_private[32])
{
    uint8_t text[TEXT];
    return ed25519_sign(id_private, text_of(o, text), o->proof);
}

enum err suite_offer_read_signed(struct bytes in, const uint8_t id_pub[32], struct suite_offer *out)
{
    uint8_t text[TEXT];
    TRY(decode(in, out));
    return ed25519_verify(id_pub, text_of(out, text), out->proof);
}

enum err suite_offer_tag(struct suite_offer *o,
                         const uint8_t lk_private[32],
                         const uint8_t probe[32])
{
    uint8_t text[TEXT];
    const struct hybrid_use use = { "suite-offer", text_of(o, text) };
    memset(o->proof, 0, sizeof o->proof);
    return hybrid_receive((struct hybrid_private){ lk_private, NULL }, probe, &use, o->proof);
}

enum err suite_offer_read_tagged(struct bytes in,
                                 const uint8_t lk_pub[32],
                                 const uint8_t probe_private[32],
                                 struct suite_offer *out)
{
    uint8_t text[TEXT], probe[32], tag[sizeof out->proof] = { 0 };
    TRY(decode(in, out));
    const struct hybrid_use use = { "suite-offer", text_of(out, text) };
    TRY(hybrid_send((struct hybrid_public){ lk_pub, NULL }, probe_private, &use, probe, tag));
    REQUIRE(secret_equal(bytes_of(tag, sizeof tag), bytes_of(out->proof, sizeof tag)), ERR_BAD_TAG);
    return ERR_OK;
}
