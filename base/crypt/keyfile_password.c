/* SPDX-License-Identifier: Apache-2.0 */
/* Decrypts the parts of key files. A cipher is set up before it is used, which tells an unsupported
 * one from a wrong password. OpenSSL fetches the ciphers of old files from the default library
 * context, so the legacy provider, if installed, is loaded there while a file is read. This must
 * not run inside applications. */
#include <stdio.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/provider.h>

#include "base/crypt/keyfile_reader.h"
#include "base/crypt/scoped.h"
#include "base/limits.h"

#define ALGORITHM_NAME 80

/* Fails with ERR_PIN_INCORRECT or ERR_UNSUPPORTED. */
typedef enum err (*attempt_cb)(void *arg, const char *password, int size);

void keyfile_reader_close(struct keyfile_reader *r)
{
    secret_drop(&r->password);
    if (r->legacy != NULL) {
        (void)OSSL_PROVIDER_unload(r->legacy);
    }
}

/* Removes what an editor adds to a password file. */
static struct bytes trimmed(struct bytes text)
{
    if (bytes_start_with(text, "\xef\xbb\xbf")) {
        text = bytes_of(text.data + 3, text.size - 3);
    }
    while (text.size > 0 &&
           (text.data[text.size - 1] == '\r' || text.data[text.size - 1] == '\n')) {
        text.size--;
    }
    return text;
}

static enum err try_passwords(struct keyfile_reader *r, attempt_cb attempt, void *arg)
{
    if (r->password.data == NULL) {
        enum err e = attempt(arg, "", 0);
        /* PKCS#12 has two encodings of the empty password. */
        if (e == ERR_PIN_INCORRECT && attempt(arg, NULL, 0) == ERR_OK) {
            e = ERR_OK;
        }
        if (e != ERR_PIN_INCORRECT) {
            return e;
        }
        TRY(secret_alloc(&r->password, LIMIT_PASSWORD + 1));
        TRY(r->ask(r->arg, r->password.data, LIMIT_PASSWORD + 1, &r->password.size));
    }
    /* OpenSSL keeps those bytes when it reads a password file, so both forms occur. */
    const struct bytes text = trimmed(secret_bytes(&r->password));
    enum err e = attempt(arg, (const char *)r->password.data, (int)r->password.size);
    if (e == ERR_PIN_INCORRECT && text.size < r->password.size) {
        e = attempt(arg, (const char *)text.data, (int)text.size);
    }
    TRY(e);
    r->password_fits = true;
    return ERR_OK;
}

static enum err unlock(struct keyfile_reader *r,
                       const char *algorithm,
                       attempt_cb attempt,
                       void *arg)
{
    REQUIRE(r->ask != NULL, keyfile_refuse(r, ERR_DATA_INVALID, "has a password: remove it first"));
    if (r->legacy == NULL) {
        r->legacy = OSSL_PROVIDER_try_load(NULL, "legacy", 1);
    }
    const enum err e = try_passwords(r, attempt, arg);
    if (e == ERR_UNSUPPORTED) {
        return keyfile_refuse(
            r, ERR_DATA_INVALID,
            "uses a cipher or hash that this OpenSSL lacks (%s): export it again "
            "with AES and SHA-256%s",
            algorithm, r->legacy == NULL ? ", or import it on Linux with the legacy provider" : "");
    }
    if (e == ERR_PIN_INCORRECT && r->password_fits) {
        return keyfile_refuse(
            r, e, "has another password than the rest of the file: give all parts the same one");
    }
    REQUIRE(e != ERR_PIN_INCORRECT,
            keyfile_refuse(r, e, "is encrypted, and the password is wrong"));
    return e;
}

static const char *name_of(const X509_ALGOR *algorithm, char out[ALGORITHM_NAME])
{
    PBE2PARAM *inner = NULL;
    if (OBJ_obj2nid(algorithm->algorithm) == NID_pbes2) {
        inner = ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PBE2PARAM), algorithm->parameter);
    }
    if (inner != NULL) {
        algorithm = inner->encryption;
    }
    (void)OBJ_obj2txt(out, ALGORITHM_NAME, algorithm->algorithm, 0);
    PBE2PARAM_free(inner);
    return out;
}

static enum err attempt_mac(void *p12, const char *password, int size)
{
    ERR_clear_error();
    if (PKCS12_verify_mac(p12, password, size) == 1) {
        return ERR_OK;
    }
    /* A MAC that was computed and differs leaves no error of this library. */
    REQUIRE(ERR_GET_LIB(ERR_peek_last_error()) != ERR_LIB_PKCS12, ERR_UNSUPPORTED);
    return ERR_PIN_INCORRECT;
}

enum err keyfile_check_mac(struct keyfile_reader *r, PKCS12 *p12)
{
    char name[ALGORITHM_NAME];
    const X509_ALGOR *algorithm = NULL;
    PKCS12_get0_mac(NULL, &algorithm, NULL, NULL, p12);
    if (algorithm == NULL) {
        return ERR_OK;
    }
    return unlock(r, name_of(algorithm, name), attempt_mac, p12);
}

struct decryption {
    const X509_ALGOR *scheme; /* NULL for legacy PEM encryption */
    const char *dek_info;
    struct bytes data;
    struct secret *out;
};

static bool begin_legacy(EVP_CIPHER_CTX *cipher,
                         const char *dek_info,
                         const char *password,
                         int size)
{
    SECRET_SCOPED key = { 0 };
    EVP_CIPHER_INFO info;
    char headers[128];
    (void)snprintf(headers, sizeof headers, "Proc-Type: 4,ENCRYPTED\nDEK-Info: %s\n", dek_info);
    return secret_alloc(&key, EVP_MAX_KEY_LENGTH) == ERR_OK &&
           PEM_get_EVP_CIPHER_INFO(headers, &info) == 1 &&
           EVP_BytesToKey(info.cipher, EVP_md5(), info.iv, (const uint8_t *)password, size, 1,
                          key.data, NULL) > 0 &&
           EVP_DecryptInit_ex(cipher, info.cipher, NULL, key.data, info.iv) == 1;
}

/* Padding alone accepts one wrong password in 256, and a stream cipher has none. */
static bool is_plaintext(struct bytes der)
{
    const uint8_t *at = der.data;
    ASN1_TYPE *value = NULL;
    if (keyfile_sequence_size(der) == der.size) {
        value = d2i_ASN1_TYPE(NULL, &at, (long)der.size);
    }
    const bool complete = value != NULL && at == der.data + der.size;
    ASN1_TYPE_free(value);
    return complete;
}

static enum err attempt_decryption(void *arg, const char *password, int size)
{
    const struct decryption *d = arg;
    CIPHER_SCOPED *cipher = EVP_CIPHER_CTX_new();
    SECRET_SCOPED plain = { 0 };
    int first = 0, last = 0;
    REQUIRE(cipher != NULL, ERR_NOMEM);
    if (d->scheme == NULL) {
        REQUIRE(begin_legacy(cipher, d->dek_info, password, size), ERR_UNSUPPORTED);
    } else {
        REQUIRE(EVP_PBE_CipherInit(d->scheme->algorithm, password, size, d->scheme->parameter,
                                   cipher, 0) == 1,
                ERR_UNSUPPORTED);
    }
    REQUIRE(
        (EVP_CIPHER_get_flags(EVP_CIPHER_CTX_get0_cipher(cipher)) & EVP_CIPH_FLAG_AEAD_CIPHER) == 0,
        ERR_UNSUPPORTED);
    TRY(secret_alloc(&plain, d->data.size + EVP_MAX_BLOCK_LENGTH));
    REQUIRE(EVP_DecryptUpdate(cipher, plain.data, &first, d->data.data, (int)d->data.size) == 1 &&
                EVP_DecryptFinal_ex(cipher, plain.data + first, &last) == 1,
            ERR_PIN_INCORRECT);
    const struct bytes der = bytes_of(plain.data, (size_t)first + (size_t)last);
    REQUIRE(is_plaintext(der), ERR_PIN_INCORRECT);
    return secret_copy(d->out, der);
}

enum err keyfile_decrypt(struct keyfile_reader *r,
                         const X509_ALGOR *scheme,
                         const ASN1_OCTET_STRING *data,
                         struct secret *out)
{
    char name[ALGORITHM_NAME];
    struct decryption d = { scheme, "", keyfile_bytes(data), out };
    return unlock(r, name_of(scheme, name), attempt_decryption, &d);
}

enum err keyfile_decrypt_key(struct keyfile_reader *r, const X509_SIG *key, struct secret *out)
{
    const X509_ALGOR *scheme = NULL;
    const ASN1_OCTET_STRING *data = NULL;
    X509_SIG_get0(key, &scheme, &data);
    return keyfile_decrypt(r, scheme, data, out);
}

enum err keyfile_decrypt_pem(struct keyfile_reader *r,
                             const struct pem_block *b,
                             struct secret *out)
{
    char name[ALGORITHM_NAME];
    struct decryption d = { NULL, b->dek_info, secret_bytes(&b->der), out };
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(b->dek_info, ","), b->dek_info);
    return unlock(r, name, attempt_decryption, &d);
}
