/* SPDX-License-Identifier: Apache-2.0 */
/* A keyring's cloning domains, and the exchange that gives two keyrings of one domain the key for
 * one container (docs/internals/blob-formats.md). Thread-safe. */
#ifndef RINGKEEP_SKS_DOMAIN_H
#define RINGKEEP_SKS_DOMAIN_H

#include "base/crypt/hybrid.h"
#include "proto/key/container.h"

struct domain {
    uint8_t id[ID_SIZE];
    uint8_t label[LIMIT_LABEL]; /* padded with zeros */
    uint8_t key[CRYPT_KEY];
};
#define DOMAIN_PUBLIC (ID_SIZE + LIMIT_LABEL) /* the non-secret prefix of struct domain */
struct domains {
    unsigned count;
    struct domain domain[LIMIT_DOMAINS];
};
void domains_wipe(struct domains *d);
#define DOMAINS_SCOPED __attribute__((cleanup(domains_wipe))) struct domains
/* Decode and encode the annex section. domains_bytes borrows from d. */
enum err domains_decode(struct bytes section, struct domains *out) MUST_USE;
struct bytes domains_bytes(const struct domains *d);

/* The target keyring's offer to receive objects. Its encoding ends with one MAC per domain. */
struct domain_offer {
    uint8_t challenge[ID_SIZE], keyring_id[ID_SIZE], lk_pub[32];
    uint64_t policies;
    const uint8_t *kem; /* the core's ML-KEM key, borrowed; NULL in suite 1 */
};
#define DOMAIN_OFFER_HEAD 80u
#define DOMAIN_MAC ((size_t)32)
size_t domain_offer_size(const struct domain_offer *offer, unsigned domains);
enum err domain_offer_write(const struct domain_offer *offer,
                            const struct domains *d,
                            uint8_t *out) MUST_USE;
/* Parses an offer without authenticating it. */
enum err domain_offer_read(struct bytes encoded, struct domain_offer *offer) MUST_USE;
/* Finds the first of our domains that authenticates the offer. ERR_MALFORMED, ERR_DOMAIN. */
enum err domain_offer_check(struct bytes encoded,
                            const struct domains *d,
                            struct domain_offer *offer,
                            const struct domain **common) MUST_USE;

/* The head of a transfer repeats the offer, and adds the source's ephemeral key. */
struct domain_transfer {
    uint8_t lead[LIMIT_KEM_LEAD]; /* marker and ML-KEM ciphertext; zero in suite 1 */
    uint8_t head[CONTAINER_TRANSFER_HEAD];
    uint8_t domain_id[ID_SIZE];
    uint8_t key[CRYPT_KEY];
};
bool domain_transfer_is_hybrid(const struct domain_transfer *t);
/* Returns the bytes that precede the container in a transfer. Borrows from t. */
struct bytes domain_transfer_front(const struct domain_transfer *t);
void domain_transfer_wipe(struct domain_transfer *t);
#define DOMAIN_TRANSFER_SCOPED __attribute__((cleanup(domain_transfer_wipe))) struct domain_transfer
enum err domain_send(const struct domain *common,
                     const struct domain_offer *offer,
                     struct domain_transfer *out) MUST_USE;
/* Prepares a transfer from `source` that any keyring of the domain can receive, at any time. */
enum err domain_archive(const struct domain *d,
                        const struct domain_offer *source,
                        struct domain_transfer *out) MUST_USE;
/* Splits a transfer into its head and container. ERR_BLOB_INVALID, also for a wrong purpose. */
enum err domain_transfer_parse(struct bytes transfer,
                               enum container_purpose purpose,
                               struct domain_transfer *t,
                               struct container_header *h,
                               struct bytes *container) MUST_USE;
/* Sets t->key. The offer is authentic once that key has opened the container. ERR_DOMAIN. */
enum err domain_receive(const struct domains *d,
                        struct hybrid_private own,
                        struct domain_transfer *t,
                        struct domain_offer *offer) MUST_USE;
/* Returns the policy bits in the transfer's head: the target's, or for an archive the source's. */
uint64_t domain_transfer_policies(const struct domain_transfer *t);

#endif
