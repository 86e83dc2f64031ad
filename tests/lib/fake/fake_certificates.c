/* SPDX-License-Identifier: Apache-2.0 */
/* The fake cluster's files: its CA, and the certificates of its server and its client. */
#include <assert.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#include "tests/lib/fake/fake_cluster.h"

const char *fake_cluster_path(struct fake_cluster *c, const char *name)
{
    static _Thread_local char paths[8][128];
    static _Thread_local unsigned next;
    char *path = paths[next++ % 8];
    (void)snprintf(path, 128, "%s/%s", c->directory, name);
    return path;
}

static FILE *open_file(struct fake_cluster *c, const char *name, const char *end, const char *how)
{
    char file_name[64];
    (void)snprintf(file_name, sizeof(file_name), "%s.%s", name, end);
    FILE *file = fopen(fake_cluster_path(c, file_name), how);
    assert(file != NULL);
    return file;
}

static void add_extension(X509 *cert, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context;
    X509V3_set_ctx(&context, issuer, cert, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    assert(extension != NULL && X509_add_ext(cert, extension, -1) == 1);
    X509_EXTENSION_free(extension);
}

void fake_cluster_issue(struct fake_cluster *c, const char *name, const char *ca, const char *usage)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256"), *ca_key = key;
    X509 *cert = X509_new(), *ca_cert = cert;
    FILE *file = NULL;
    if (ca != NULL) {
        file = open_file(c, ca, "key", "re");
        ca_key = PEM_read_PrivateKey(file, NULL, NULL, NULL);
        (void)fclose(file);
        file = open_file(c, ca, "crt", "re");
        ca_cert = PEM_read_X509(file, NULL, NULL, NULL);
        (void)fclose(file);
    }
    X509_set_version(cert, 2);
    ASN1_INTEGER_set(X509_get_serialNumber(cert), 1 + (long)strlen(name));
    X509_NAME_add_entry_by_NID(X509_get_subject_name(cert), NID_commonName, MBSTRING_UTF8,
                               (const unsigned char *)name, -1, -1, 0);
    X509_set_issuer_name(cert, X509_get_subject_name(ca_cert));
    X509_gmtime_adj(X509_getm_notBefore(cert), -86400L);
    X509_gmtime_adj(X509_getm_notAfter(cert), 86400L * 10);
    X509_set_pubkey(cert, key);
    add_extension(cert, ca_cert, NID_basic_constraints,
                  ca == NULL ? "critical,CA:TRUE" : "critical,CA:FALSE");
    if (usage != NULL) {
        add_extension(cert, ca_cert, NID_ext_key_usage, usage);
    }
    const int signed_size = X509_sign(cert, ca_key, EVP_sha256());
    assert(signed_size > 0);
    file = open_file(c, name, "key", "we");
    (void)PEM_write_PKCS8PrivateKey(file, key, NULL, NULL, 0, NULL, NULL);
    (void)fclose(file);
    file = open_file(c, name, "crt", "we");
    (void)PEM_write_X509(file, cert);
    (void)fclose(file);
    if (ca != NULL) {
        EVP_PKEY_free(ca_key);
        X509_free(ca_cert);
    }
    EVP_PKEY_free(key);
    X509_free(cert);
}
