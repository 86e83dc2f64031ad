/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes cloning domains and offers, and derives the key of a transfer. */
#include "sks/domain.h"

#include <string.h>

#include "base/codec.h"
#include "base/wipe.h"
#include "sks/blob.h"

_Static_assert(sizeof(struct domain) == DOMAIN_PUBLIC + CRYPT_KEY, "the struct is the encoding");
_Static_assert(CONTAINER_TRANSFER_HEAD == DOMAIN_OFFER_HEAD + 32, "an offer and a public key");

void domains_wipe(struct domains *d)
{
    bytes_wipe(d, sizeof *d);
}

void domain_transfer_wipe(struct domain_transfer *t)
{
    bytes_wipe(t, sizeof *t);
}

enum err domains_decode(struct bytes section, struct domains *out)
{
    if (section.size > sizeof out->domain || section.size % sizeof out->domain[0] != 0) {
        return ERR_BAD_CONTENT;
    }
    domains_wipe(out);
    out->count = (unsigned)(section.size / sizeof out->domain[0]);
    bytes_copy(out->domain, section);
    return ERR_OK;
}

struct bytes domains_bytes(const struct domains *d)
{
    return bytes_of(d->domain, d->count * sizeof d->domain[0]);
}

static void write_head(const struct domain_offer *offer, uint8_t out[DOMAIN_OFFER_HEAD])
{
    struct byte_writer w = writer_of(out, DOMAIN_OFFER_HEAD);
    blob_prefix_write(BLOB_DOMAIN_OFFER, write_reserve(&w, BLOB_PREFIX));
    write_bytes(&w, offer->challenge, sizeof offer->challenge);
    write_bytes(&w, offer->keyring_id, sizeof offer->keyring_id);
    write_bytes(&w, offer->lk_pub, sizeof offer->lk_pub);
    write_u64(&w, offer->policies);
}

static void read_head(const uint8_t in[DOMAIN_OFFER_HEAD], struct domain_offer *offer)
{
    struct byte_reader r = reader_of(bytes_of(in, DOMAIN_OFFER_HEAD));
    (void)read_span(&r, BLOB_PREFIX);
    read_bytes(&r, offer->challenge, sizeof offer->challenge);
    read_bytes(&r, offer->keyring_id, sizeof offer->keyring_id);
    read_bytes(&r, offer->lk_pub, sizeof offer->lk_pub);
    offer->policies = read_u64(&r);
    offer->kem = NULL;
}

size_t domain_offer_size(const struct domain_offer *offer, unsigned domains)
{
    return DOMAIN_OFFER_HEAD + domains * DOMAIN_MAC + (offer->kem != NULL ? LIMIT_KEM_PUBLIC : 0);
}

bool domain_transfer_is_hybrid(const struct domain_transfer *t)
{
    return hybrid_lead(bytes_of(t->lead, sizeof t->lead)) != 0;
}

struct bytes domain_transfer_front(const struct domain_transfer *t)
{
    if (domain_transfer_is_hybrid(t)) {
        return bytes_of(t, sizeof t->lead + sizeof t->head);
    }
    return bytes_of(t->head, sizeof t->head);
}

static enum err offer_mac(const struct domain *d,
                          const uint8_t *kem,
                          const uint8_t *head,
                          uint8_t out[DOMAIN_MAC])
{
    return crypt_hk(bytes_of(d->key, CRYPT_KEY), bytes_of(kem, kem != NULL ? LIMIT_KEM_PUBLIC : 0),
                    "domain-offer", bytes_of(head, DOMAIN_OFFER_HEAD), out, DOMAIN_MAC);
}

enum err domain_offer_write(const struct domain_offer *offer, const struct domains *d, uint8_t *out)
{
    write_head(offer, out);
    if (offer->kem != NULL) {
        memcpy(out + DOMAIN_OFFER_HEAD, offer->kem, LIMIT_KEM_PUBLIC);
    }
    for (unsigned i = 0; i < d->count; i++) {
        TRY(offer_mac(&d->domain[i], offer->kem, out, out + domain_offer_size(offer, i)));
    }
    return ERR_OK;
}

enum err domain_offer_read(struct bytes encoded, struct domain_offer *offer)
{
    TRY(blob_prefix_check(encoded, DOMAIN_OFFER_HEAD, LIMIT_DOMAIN_OFFER, BLOB_DOMAIN_OFFER));
    read_head(encoded.data, offer);
    if (encoded.size > DOMAIN_OFFER_HEAD + LIMIT_KEM_PUBLIC) {
        offer->kem = encoded.data + DOMAIN_OFFER_HEAD;
    }
    REQUIRE(encoded.size <= domain_offer_size(offer, LIMIT_DOMAINS), ERR_MALFORMED);
    return ERR_OK;
}

uint64_t domain_transfer_policies(const struct domain_transfer *t)
{
    struct domain_offer offer;
    read_head(t->head, &offer);
    return offer.policies;
}

enum err domain_offer_check(struct bytes encoded,
                            const struct domains *d,
                            struct domain_offer *offer,
                            const struct domain **common)
{
    uint8_t mac[DOMAIN_MAC];
    TRY(domain_offer_read(encoded, offer));
    for (unsigned i = 0; i < d->count; i++) {
        TRY(offer_mac(&d->domain[i], offer->kem, encoded.data, mac));
        for (size_t at = domain_offer_size(offer, 0); at + DOMAIN_MAC <= encoded.size;
             at += DOMAIN_MAC) {
            if (secret_equal(bytes_of(mac, sizeof mac), bytes_of(encoded.data + at, sizeof mac))) {
                *common = &d->domain[i];
                return ERR_OK;
            }
        }
    }
    return ERR_DOMAIN;
}

static const struct hybrid_use cloning = { "domain-share", { NULL, 0 } };

static enum err derive(const struct domain *d,
                       const uint8_t shared[CRYPT_KEY],
                       struct domain_transfer *t)
{
    return crypt_hk(bytes_of(shared, CRYPT_KEY), bytes_of(d->key, CRYPT_KEY), "domain-transfer",
                    bytes_of(t->head, sizeof t->head), t->key, CRYPT_KEY);
}

enum err domain_send(const struct domain *common,
                     const struct domain_offer *offer,
                     struct domain_transfer *out)
{
    KEY_SCOPED(ephemeral);
    KEY_SCOPED(shared);
    uint8_t share[HYBRID_SHARE];
    memset(out->lead, 0, sizeof out->lead);
    write_head(offer, out->head);
    memcpy(out->domain_id, common->id, ID_SIZE);
    TRY(crypt_random(ephemeral, sizeof ephemeral));
    TRY(x25519_public(ephemeral, out->head + DOMAIN_OFFER_HEAD));
    if (offer->kem == NULL) {
        TRY(x25519_shared(ephemeral, offer->lk_pub, shared));
    } else {
        TRY(hybrid_send((struct hybrid_public){ offer->lk_pub, offer->kem }, ephemeral, &cloning,
                        share, shared));
        hybrid_mark(out->lead);
        memcpy(out->lead + HYBRID_MARK, share, LIMIT_KEM_CIPHERTEXT);
    }
    return derive(common, shared, out);
}

static enum err agree(const struct domain *d, struct hybrid_private own, struct domain_transfer *t)
{
    KEY_SCOPED(shared);
    uint8_t share[HYBRID_SHARE];
    const uint8_t *other = t->head + DOMAIN_OFFER_HEAD;
    memcpy(share, t->lead + HYBRID_MARK, LIMIT_KEM_CIPHERTEXT);
    memcpy(share + LIMIT_KEM_CIPHERTEXT, other, 32);
    if (domain_transfer_is_hybrid(t)) {
        TRY(hybrid_receive(own, share, &cloning, shared));
    } else {
        TRY(x25519_shared(own.x25519, other, shared));
    }
    return derive(d, shared, t);
}

static enum err archive_key(const struct domain *d, struct domain_transfer *t)
{
    return crypt_hk(bytes_of(d->key, CRYPT_KEY), bytes_of(NULL, 0), "domain-archive",
                    bytes_of(t->head, sizeof t->head), t->key, CRYPT_KEY);
}

enum err domain_archive(const struct domain *d,
                        const struct domain_offer *source,
                        struct domain_transfer *out)
{
    const struct bytes mark = bytes_of_text(CONTAINER_ARCHIVE);
    memset(out->lead, 0, sizeof out->lead);
    write_head(source, out->head);
    memcpy(out->head, mark.data, mark.size);
    memcpy(out->domain_id, d->id, ID_SIZE);
    TRY(crypt_random(out->head + DOMAIN_OFFER_HEAD, sizeof out->head - DOMAIN_OFFER_HEAD));
    return archive_key(d, out);
}

enum err domain_transfer_parse(struct bytes transfer,
                               enum container_purpose purpose,
                               struct domain_transfer *t,
                               struct container_header *h,
                               struct bytes *container)
{
    const size_t lead = hybrid_lead(transfer), front = lead + sizeof t->head;
    if (transfer.size < front) {
        return ERR_BLOB_INVALID;
    }
    *container = bytes_of(transfer.data + front, transfer.size - front);
    TRY(container_parse(*container, h));
    memset(t->lead, 0, sizeof t->lead);
    memcpy(t->lead, transfer.data, lead);
    memcpy(t->head, transfer.data + lead, sizeof t->head);
    memcpy(t->domain_id, h->key_id, ID_SIZE);
    REQUIRE(h->purpose == purpose, ERR_BLOB_INVALID);
    return ERR_OK;
}

enum err domain_receive(const struct domains *d,
                        struct hybrid_private own,
                        struct domain_transfer *t,
                        struct domain_offer *offer)
{
    read_head(t->head, offer);
    for (unsigned i = 0; i < d->count; i++) {
        if (id_equal(d->domain[i].id, t->domain_id)) {
            if (container_is_archive(bytes_of(t->head, sizeof t->head))) {
                return archive_key(&d->domain[i], t);
            }
            return agree(&d->domain[i], own, t);
        }
    }
    return ERR_DOMAIN;
}
