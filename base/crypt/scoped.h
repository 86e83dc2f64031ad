/* SPDX-License-Identifier: Apache-2.0 */
/* Frees OpenSSL objects automatically at the end of their scope:
 *   MD_SCOPED *ctx = EVP_MD_CTX_new(); */
#ifndef RINGKEEP_BASE_CRYPT_SCOPED_H
#define RINGKEEP_BASE_CRYPT_SCOPED_H

#include <stdint.h>

#include <openssl/bio.h>
#include <openssl/bn.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/param_build.h>
#include <openssl/x509.h>

#define SCOPED_RELEASE(command, type, release)                                                     \
    static inline void command(type **p)                                                           \
    {                                                                                              \
        release(*p);                                                                               \
    }
SCOPED_RELEASE(scoped_bio, BIO, BIO_free)
SCOPED_RELEASE(scoped_bn, BIGNUM, BN_clear_free)
SCOPED_RELEASE(scoped_bn_ctx, BN_CTX, BN_CTX_free)
SCOPED_RELEASE(scoped_builder, OSSL_PARAM_BLD, OSSL_PARAM_BLD_free)
SCOPED_RELEASE(scoped_cert, X509, X509_free)
SCOPED_RELEASE(scoped_cipher, EVP_CIPHER_CTX, EVP_CIPHER_CTX_free)
SCOPED_RELEASE(scoped_der, uint8_t, OPENSSL_free)
SCOPED_RELEASE(scoped_kdf, EVP_KDF_CTX, EVP_KDF_CTX_free)
SCOPED_RELEASE(scoped_mac, EVP_MAC_CTX, EVP_MAC_CTX_free)
SCOPED_RELEASE(scoped_md, EVP_MD_CTX, EVP_MD_CTX_free)
SCOPED_RELEASE(scoped_params, OSSL_PARAM, OSSL_PARAM_free) /* wipes copies of secure BIGNUMs */
SCOPED_RELEASE(scoped_pkey, EVP_PKEY, EVP_PKEY_free)
SCOPED_RELEASE(scoped_pkey_ctx, EVP_PKEY_CTX, EVP_PKEY_CTX_free)

#define BIO_SCOPED __attribute__((cleanup(scoped_bio))) BIO
#define BN_SCOPED __attribute__((cleanup(scoped_bn))) BIGNUM
#define BN_CTX_SCOPED __attribute__((cleanup(scoped_bn_ctx))) BN_CTX
#define BUILDER_SCOPED __attribute__((cleanup(scoped_builder))) OSSL_PARAM_BLD
#define CERT_SCOPED __attribute__((cleanup(scoped_cert))) X509
#define CIPHER_SCOPED __attribute__((cleanup(scoped_cipher))) EVP_CIPHER_CTX
#define DER_SCOPED __attribute__((cleanup(scoped_der))) uint8_t
#define KDF_SCOPED __attribute__((cleanup(scoped_kdf))) EVP_KDF_CTX
#define MAC_SCOPED __attribute__((cleanup(scoped_mac))) EVP_MAC_CTX
#define MD_SCOPED __attribute__((cleanup(scoped_md))) EVP_MD_CTX
#define PARAMS_SCOPED __attribute__((cleanup(scoped_params))) OSSL_PARAM
#define PKEY_SCOPED __attribute__((cleanup(scoped_pkey))) EVP_PKEY
#define PKEY_CTX_SCOPED __attribute__((cleanup(scoped_pkey_ctx))) EVP_PKEY_CTX

#endif
