/* SPDX-License-Identifier: Apache-2.0 */
/* Makes certificates, revocation lists and requests for a key that OpenSSL cannot access. The
 * caller describes the signer in a draft, has one function fill in the body, signs that body, and
 * calls x509_sign_finish and x509_sign_verify. All values are DER. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_SIGN_H
#define RINGKEEP_BASE_CRYPT_X509_SIGN_H

#include "base/bytes.h"

#define X509_SIGN_FILE (64u << 20) /* a revocation list with about a million entries */
#define X509_WHY 384u

enum x509_kind { X509_KIND_NONE, X509_KIND_CERTIFICATE, X509_KIND_CRL, X509_KIND_REQUEST };

struct x509_draft {
    struct buf algorithm; /* the signature's AlgorithmIdentifier */
    struct buf key;       /* the signer's SubjectPublicKeyInfo */
    struct buf issuer;    /* the signer's certificate; empty if self-signed or unknown */
    enum x509_kind kind;
    struct buf body;         /* the bytes to sign */
    struct buf notes;        /* lines for the user, each ending with a NUL */
    char why[X509_WHY];      /* the cause of ERR_DATA_INVALID */
    const char *strict_flaw; /* why strict verifiers refuse the result, or NULL */
};
void x509_draft_drop(struct x509_draft *d);
#define X509_DRAFT_SCOPED __attribute__((cleanup(x509_draft_drop))) struct x509_draft

enum x509_kind x509_kind_of(struct bytes der);
/* Passes each block of a PEM file to cb. ERR_DATA_INVALID: a block is damaged. */
typedef enum err (*x509_block_cb)(void *arg, struct bytes der);
enum err x509_each_block(struct bytes file, x509_block_cb cb, void *arg) MUST_USE;
enum err x509_append_pem(enum x509_kind kind, struct bytes der, struct buf *pem) MUST_USE;

/* Gets the issuer that a certificate or revocation list names (x509_draft.c). */
enum err x509_draft_issuer_name(struct bytes der, struct buf *out) MUST_USE;
/* Takes the body from a certificate or revocation list with any signature, and sets its algorithm
 * and authority key identifier. Doing that to the result changes nothing more. */
enum err x509_draft_adopt(struct x509_draft *d, struct bytes der) MUST_USE;

enum err x509_sign_finish(const struct x509_draft *d,
                          struct bytes signature,
                          struct buf *der) MUST_USE;
/* The same with a placeholder for the signature. */
enum err x509_sign_blank(const struct x509_draft *d, struct buf *der) MUST_USE;
/* Checks a certificate's path to d->issuer, apart from its dates and signature. Call it before
 * signing: a discarded signature would stay unexplained in the audit log. */
enum err x509_sign_check_path(struct x509_draft *d) MUST_USE;
/* Verifies the signature. ERR_ALGORITHM: this OpenSSL cannot use the signer's key. */
enum err x509_sign_verify(struct x509_draft *d, struct bytes der) MUST_USE;

#endif
