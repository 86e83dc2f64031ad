/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that `cert request`, `cert issue` and `cert sign` share. They report their errors. */
#ifndef RINGKEEP_CLI_KEY_CERT_SIGNING_H
#define RINGKEEP_CLI_KEY_CERT_SIGNING_H

#include "client/certificate/signer.h"
#include "cli/key/cert_source.h"

struct cert_signing {
    struct cli *s;
    uint8_t keyring_id[ID_SIZE];
    struct key_match key;
    struct signer signer;
    struct cert_set known; /* the certificates that cert_signing_own looked at */
};
void cert_signing_drop(struct cert_signing *x);
#define CERT_SIGNING_SCOPED __attribute__((cleanup(cert_signing_drop))) struct cert_signing

/* Logs in, and finds the key that the second argument names. */
enum err cert_signing_open(struct cert_signing *x) MUST_USE;
/* Finds the key's own certificate in --issuer, or else in the keyring, preferably one with this
 * encoded subject. *out is borrowed from x, and empty if the keyring has none. */
enum err cert_signing_own(struct cert_signing *x, struct bytes subject, struct bytes *out) MUST_USE;
/* Chooses the algorithm from the options, the key's certificate and the draft's source. */
enum err cert_signing_adapt(struct cert_signing *x, struct bytes own, struct bytes source) MUST_USE;
/* Takes the result of drafting. Prints the draft's flaws, and how it differs from each source. */
enum err cert_signing_review(struct cert_signing *x,
                             enum err drafted,
                             const struct bytes *sources,
                             size_t count) MUST_USE;
/* Signs, verifies and writes the draft. */
enum err cert_signing_finish(struct cert_signing *x) MUST_USE;

#endif
