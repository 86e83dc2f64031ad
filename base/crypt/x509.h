/* SPDX-License-Identifier: Apache-2.0 */
/* Certificates and TLS keys on disk (X.509, PKCS#8 PEM). The CA key is never handled here: it is a
 * SYS object in the core. */
#ifndef RINGKEEP_BASE_CRYPT_X509_H
#define RINGKEEP_BASE_CRYPT_X509_H

#include "base/bytes.h"

#define X509_SPKI_HASH 32u

/* SHA-256 of a SubjectPublicKeyInfo in DER. */
void x509_spki_hash(struct bytes spki_der, uint8_t out[X509_SPKI_HASH]);

/* Creates a P-256 key at key_path (mode 0600) and a self-signed certificate with the CN `name` at
 * cert_path, unless they exist. Peers pin the key hash, so the validity period is long. */
enum err x509_make_identity(const char *key_path, const char *cert_path, const char *name) MUST_USE;
/* Returns the DER SPKI and its hash for the key in a PEM private key file. */
enum err x509_key_spki(const char *key_path,
                       struct buf *spki_der,
                       uint8_t hash[X509_SPKI_HASH]) MUST_USE;
/* Write and read one certificate: PEM in the file, DER in memory. */
enum err x509_cert_write(const char *path, struct bytes der) MUST_USE;
enum err x509_cert_read(const char *path, struct buf *der) MUST_USE;
enum err x509_cert_pem(struct bytes der, struct buf *pem) MUST_USE; /* appends to pem */
/* Seconds until notAfter (negative once past), from wall time now_s. */
enum err x509_cert_remaining_s(struct bytes der, uint64_t now_s, int64_t *out) MUST_USE;
/* A faster x509_cert_remaining_s for long lists of certificates. It does not decode the key. */
enum err x509_cert_peek_remaining_s(struct bytes der, uint64_t now_s, int64_t *out) MUST_USE;
/* Seconds since notBefore (negative if that is in the future). */
enum err x509_cert_since_s(struct bytes der, uint64_t now_s, int64_t *out) MUST_USE;
/* Whether now_s is within the validity period. */
bool x509_cert_is_current(struct bytes der, uint64_t now_s);
/* Returns the number of subject alternative names. */
unsigned x509_cert_name_count(struct bytes der);
/* Whether the certificate names this host (a DNS name or an IP address). */
bool x509_cert_names(struct bytes der, const char *host);
/* The same for a DNS name, but the subject's common name counts even beside alternative names. */
bool x509_cert_subject_names(struct bytes der, const char *host);
/* SPKI hash of the public key in a certificate. */
enum err x509_cert_spki_hash(struct bytes der, uint8_t hash[X509_SPKI_HASH]) MUST_USE;

#endif
