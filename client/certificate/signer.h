/* SPDX-License-Identifier: Apache-2.0 */
/* Signs certificates, revocation lists and requests with a key of a keyring, for the command line
 * and the gateway. Failures are explained in ringkeep_last_text. Any thread. */
#ifndef RINGKEEP_CLIENT_CERTIFICATE_SIGNER_H
#define RINGKEEP_CLIENT_CERTIFICATE_SIGNER_H

#include "base/crypt/x509_keyfile.h"
#include "base/crypt/x509_sign.h"
#include "client/named/record.h"
#include "proto/key/mechanism.h"

struct signer {
    struct record_store store;
    struct ringkeep_key key;
    const uint8_t *public_id; /* verifies in the cluster if OpenSSL here cannot; may be NULL */
    uint64_t key_type, mechanism;
    struct buf parameter;
    struct x509_draft draft;
};
void signer_drop(struct signer *g);
#define SIGNER_SCOPED __attribute__((cleanup(signer_drop))) struct signer

/* Chooses the algorithm from the private key's attributes. ERR_KEY_TYPE: it cannot sign. */
enum err signer_choose(struct signer *g, struct bytes attributes) MUST_USE;
enum err signer_set_public(struct signer *g, const struct keyfile_public *key) MUST_USE;

struct signer_wish {
    struct bytes attributes;               /* of the private key */
    struct bytes certificate;              /* the key's, which may restrict it to PSS, or empty */
    struct bytes source;                   /* the draft or old certificate, or empty */
    const struct mechanism_row *mechanism; /* the user's choice, or NULL */
    const struct hash_row *hash;           /* likewise */
};
/* Changes to the algorithm that the user chose, or fails. Without a choice, it stays as close to
 * that of the source as the key and its policies allow (algorithm.c). */
enum err signer_adapt(struct signer *g, const struct signer_wish *wish) MUST_USE;
/* Signs the draft's body and verifies the result. */
enum err signer_sign(struct signer *g, struct buf *der) MUST_USE;

#endif
