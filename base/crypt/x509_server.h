/* SPDX-License-Identifier: Apache-2.0 */
/* A small CA in files for TLS servers, and the verification that their clients perform. Keys are
 * P-256, and certificates do not expire. Defined in x509.c; thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_SERVER_H
#define RINGKEEP_BASE_CRYPT_X509_SERVER_H

#include "base/bytes.h"

#define X509_SERVER_NAMES 32 /* in one certificate */

struct x509_files {
    const char *key, *certificate;
};

/* Creates whichever of a CA's files is missing. ERR_CONFIG: the two do not belong together. */
enum err x509_server_make_ca(struct x509_files ca) MUST_USE;
/* Writes a certificate for localhost, 127.0.0.1 and `host`, a valid DNS name or IP address,
 * followed by the CA's. It keeps the server's key, if there is one, and the newest names of the
 * certificate that it replaces. ERR_CONFIG: the CA's files do not belong together. */
enum err x509_server_issue(struct x509_files ca,
                           struct x509_files server,
                           const char *host) MUST_USE;
/* Returns why a client that trusts these PEM certificates would refuse a server that presents the
 * PEM file at `chain_path`, or NULL. The server's name is not checked. */
const char *x509_server_flaw(const char *chain_path, struct bytes trusted);
/* Whether the PEM text has this certificate. */
bool x509_server_is_listed(struct bytes der, struct bytes trusted);

#endif
