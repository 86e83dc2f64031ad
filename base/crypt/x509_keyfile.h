/* SPDX-License-Identifier: Apache-2.0 */
/* Keys and certificates in the files that people have: PEM (several blocks, encrypted in
 * the old way or as PKCS#8), DER, PKCS#12, OpenSSH's own. What a private key is made of
 * lies in secrets; what OpenSSL needs meanwhile, see x509_keyfile_guard. One thread. */
#ifndef RINGKEEP_BASE_CRYPT_X509_KEYFILE_H
#define RINGKEEP_BASE_CRYPT_X509_KEYFILE_H

#include "base/bytes.h"

#define KEYFILE_ITEMS 32u /* of one file */
#define KEYFILE_ID 20u
#define KEYFILE_NAME 65u

enum keyfile_kind { KEYFILE_PRIVATE, KEYFILE_PUBLIC, KEYFILE_CERTIFICATE };

/* Numbers are big-endian and have no zeros before them. */
struct keyfile_public {
    struct buf modulus, exponent; /* RSA, or */
    struct buf params, point;     /* the curve's OID in DER, and the point as that curve has it; or
                                   * that of ML-KEM, ML-DSA, SLH-DSA, and the public key */
};
struct keyfile_item {
    enum keyfile_kind kind;
    uint8_t
        id[KEYFILE_ID]; /* SHA-1 of the public key as certificates count it (RFC 5280, 4.2.1.2) */
    struct keyfile_public pub;
    /* RSA: n, e (8 bytes), d, p, q, dp, dq, qi, each as long as n or half of it. Curves: the
     * private value and the point. ML-KEM, ML-DSA, SLH-DSA: the seed or key, and the public key. */
    struct secret material;
    struct buf der, subject, issuer, serial; /* of a certificate */
    char name[KEYFILE_NAME];                 /* its CN, or "" */
};
struct keyfile {
    struct keyfile_item item[KEYFILE_ITEMS];
    size_t count;
    char why[256]; /* of a failure, for people: a sentence's end */
};
void x509_keyfile_drop(struct keyfile *f);
void x509_keyfile_drop_public(struct keyfile_public *p);
#define KEYFILE_SCOPED __attribute__((cleanup(x509_keyfile_drop))) struct keyfile

/* Asked for the file's password where it has one; gives its size in *size. */
typedef enum err (*keyfile_password_cb)(void *arg, uint8_t *out, size_t capacity, size_t *size);

/* Where nothing of OpenSSL was used yet in this process: all its memory is locked where that
 * is allowed, stays out of dumps and is wiped. Else its secure heap alone. */
void x509_keyfile_guard(void);
/* ERR_DATA_INVALID: nothing of use is in it; ERR_PIN_INCORRECT; ERR_TOO_LARGE; f->why says more.
 * What the callback fails with comes back. */
enum err x509_keyfile_read(struct bytes file,
                           keyfile_password_cb ask,
                           void *arg,
                           struct keyfile *f) MUST_USE;
/* For base/crypt only: the file's first private key, or else its first certificate and first
 * public key, as OpenSSL's objects. Either may be NULL; the caller frees both. Errors as above. */
struct evp_pkey_st;
struct x509_st;
struct keyfile_objects {
    struct evp_pkey_st *key;
    struct x509_st *certificate;
};
enum err x509_keyfile_objects(struct bytes file,
                              bool is_private,
                              keyfile_password_cb ask,
                              void *arg,
                              struct keyfile_objects *out) MUST_USE;
/* A key of ML-KEM, ML-DSA or SLH-DSA by what it is made from; name: OpenSSL's, as ML-DSA-65. */
enum err x509_keyfile_seed(const char *name, struct bytes seed, struct keyfile *f) MUST_USE;
/* The key as "BEGIN PUBLIC KEY". ERR_CURVE, ERR_CRYPTO. */
enum err x509_keyfile_public_pem(const struct keyfile_public *key, struct buf *out) MUST_USE;

#endif
