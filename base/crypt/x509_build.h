/* SPDX-License-Identifier: Apache-2.0 */
/* Internal to base/crypt: what the builders of certificates, revocation lists and requests share.
 * The caller holds crypt_ossl_mark. */
#ifndef RINGKEEP_BASE_CRYPT_X509_BUILD_H
#define RINGKEEP_BASE_CRYPT_X509_BUILD_H

#include <openssl/x509v3.h>

#include "base/crypt/ossl.h"
#include "base/crypt/scoped.h"
#include "base/crypt/x509_sign.h"

SCOPED_RELEASE(scoped_algorithm, X509_ALGOR, X509_ALGOR_free)
SCOPED_RELEASE(scoped_alt_names, GENERAL_NAMES, GENERAL_NAMES_free)
SCOPED_RELEASE(scoped_authority, AUTHORITY_KEYID, AUTHORITY_KEYID_free)
SCOPED_RELEASE(scoped_crl, X509_CRL, X509_CRL_free)
SCOPED_RELEASE(scoped_csr, X509_REQ, X509_REQ_free)
SCOPED_RELEASE(scoped_name, X509_NAME, X509_NAME_free)
SCOPED_RELEASE(scoped_spki, X509_PUBKEY, X509_PUBKEY_free)
SCOPED_RELEASE(scoped_string, ASN1_STRING, ASN1_STRING_free)
static inline void scoped_sequence(ASN1_SEQUENCE_ANY **s)
{
    sk_ASN1_TYPE_pop_free(*s, ASN1_TYPE_free);
}
static inline void scoped_extensions(X509_EXTENSIONS **list)
{
    sk_X509_EXTENSION_pop_free(*list, X509_EXTENSION_free);
}
#define ALGORITHM_SCOPED __attribute__((cleanup(scoped_algorithm))) X509_ALGOR
#define ALT_NAMES_SCOPED __attribute__((cleanup(scoped_alt_names))) GENERAL_NAMES
#define AUTHORITY_SCOPED __attribute__((cleanup(scoped_authority))) AUTHORITY_KEYID
#define CRL_SCOPED __attribute__((cleanup(scoped_crl))) X509_CRL
#define CSR_SCOPED __attribute__((cleanup(scoped_csr))) X509_REQ
#define EXTENSIONS_SCOPED __attribute__((cleanup(scoped_extensions))) X509_EXTENSIONS
#define NAME_SCOPED __attribute__((cleanup(scoped_name))) X509_NAME
#define SEQUENCE_SCOPED __attribute__((cleanup(scoped_sequence))) ASN1_SEQUENCE_ANY
#define SPKI_SCOPED __attribute__((cleanup(scoped_spki))) X509_PUBKEY
#define STRING_SCOPED __attribute__((cleanup(scoped_string))) ASN1_STRING

/* Returns a new object, or NULL unless `der` is exactly one value of that type. */
void *x509_decode(const ASN1_ITEM *type, struct bytes der);
#define X509_DECODE(type, der) x509_decode(ASN1_ITEM_rptr(type), der)
/* Replaces the contents of *out. */
enum err x509_encode(const ASN1_ITEM *type, const void *value, struct buf *out) MUST_USE;
#define X509_ENCODE(type, value, out) x509_encode(ASN1_ITEM_rptr(type), value, out)

static inline struct bytes x509_string(const ASN1_STRING *s)
{
    return bytes_of(ASN1_STRING_get0_data(s), (size_t)ASN1_STRING_length(s));
}

static inline X509_EXTENSIONS *x509_copy_extensions(const X509 *cert)
{
    return sk_X509_EXTENSION_deep_copy(X509_get0_extensions(cert), X509_EXTENSION_dup,
                                       X509_EXTENSION_free);
}

/* Copies a key, even of an algorithm that this OpenSSL lacks. */
enum err x509_copy_key(X509_PUBKEY *to, const X509_PUBKEY *from) MUST_USE;
/* x509_facts_has_key for a decoded key (x509_facts.c). */
bool x509_is_for_key(struct bytes der, const X509_PUBKEY *key);
/* Returns a new key identifier (RFC 5280, 4.2.1.2, method 1), or NULL. */
ASN1_OCTET_STRING *x509_key_identifier(const X509_PUBKEY *key);
/* Sets d->why, and returns ERR_DATA_INVALID. */
enum err x509_refuse(struct x509_draft *d, const char *why) MUST_USE;
/* Adds a line to d->notes. It becomes printable, and each run of blanks becomes one space. */
enum err x509_note(struct x509_draft *d, struct bytes text) MUST_USE;
enum err x509_warn(struct x509_draft *d, const char *format, ...) MUST_USE
    __attribute__((format(printf, 2, 3)));
/* Sets d->body to what an i2d function returned. */
enum err x509_set_body(struct x509_draft *d, const uint8_t *der, int size) MUST_USE;

/* Gives the certificate its issuer's name and identifier and the algorithm, and makes it the
 * draft's body (x509_draft.c). */
enum err x509_draft_certificate(struct x509_draft *d, X509 *cert) MUST_USE;
/* Sets an extension from OpenSSL's syntax, in the place of any old one (x509_extension.c). */
enum err x509_extension_set(struct x509_draft *d,
                            X509 *cert,
                            const char *name,
                            const char *value) MUST_USE;
/* Sets or removes the extensions of a list of NAME=VALUE. The value `keep` copies one from `old`,
 * which may be NULL. */
enum err x509_extension_apply(struct x509_draft *d,
                              X509 *cert,
                              const X509 *old,
                              const char *const *texts,
                              size_t count) MUST_USE;
void x509_extension_remove(X509 *cert, const ASN1_OBJECT *type);
/* What a certificate that the signer did not sign may not pass on (x509_foreign.c). */
void x509_foreign_forget_issuer(X509 *cert, bool is_ca);
void x509_foreign_forget_usages(X509 *cert, bool is_ca);
void x509_foreign_forget_unknown_critical(X509 *cert); /* verifiers would refuse the result */
/* Whether its holder could sign certificates, revocation lists or OCSP responses. */
bool x509_foreign_has_ca_rights(X509 *old);
/* Whether it would pass on usages of its own to a leaf's profile with this purpose. */
bool x509_foreign_exceeds(X509 *old, const char *purpose);
static inline bool x509_has_extension(const X509 *cert, int nid)
{
    return X509_get_ext_by_NID(cert, nid, -1) >= 0;
}
/* Notes, after `verb`, each extension of `wanted` that `got` does not match (x509_compare.c). */
enum err x509_compare_wanted(struct x509_draft *d,
                             const char *verb,
                             const X509_EXTENSIONS *wanted,
                             const X509_EXTENSIONS *got) MUST_USE;
/* What a certificate or request says about its key (x509_request.c). */
struct x509_claims {
    X509_NAME *subject;
    X509_EXTENSIONS *extensions;
    bool is_request;
};
void x509_claims_drop(struct x509_claims *c);
#define X509_CLAIMS_SCOPED __attribute__((cleanup(x509_claims_drop))) struct x509_claims
enum err x509_claims_read(struct bytes der, struct x509_claims *out) MUST_USE;
/* Whether verifiers can read this alternative name (x509_request.c). */
bool x509_alt_name_is_valid(const GENERAL_NAME *name);

#endif
