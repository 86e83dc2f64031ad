/* SPDX-License-Identifier: Apache-2.0 */
/* Computes with OpenSSL, in one pass, what a row of proto/table/mechanism.def must produce. It uses
 * none of the core's code. A failure of OpenSSL ends the program. */
#ifndef RINGKEEP_TESTS_LIB_REFERENCE_H
#define RINGKEEP_TESTS_LIB_REFERENCE_H

#include "proto/key/mechanism.h"
#include "tests/lib/fixture/token.h"

#define REFERENCE_SIGNATURE_MAX 17088u /* SLH-DSA-SHA2-128f */
#define REFERENCE_SALT 20u             /* PSS salt length in bytes */

struct reference {
    const struct mechanism_row *row;
    const char *name; /* cipher mode or hash name; NULL if there is no hash */
    bool hashes;      /* the input is a message to hash, not a digest */
    int padding;      /* RSA padding mode */
    EVP_PKEY *pair;
    struct bytes secret, iv, aad;
    size_t tag; /* the size of the tag or MAC */
};

/* These return the size of their output. */
size_t reference_encrypt(const struct reference *r, struct bytes plain, uint8_t *out);
size_t reference_rsa(const struct reference *r, bool encrypts, struct bytes in, uint8_t *out);
size_t reference_sign(const struct reference *r, struct bytes data, uint8_t *out);
bool reference_verify(const struct reference *r, struct bytes data, struct bytes signature);

#endif
