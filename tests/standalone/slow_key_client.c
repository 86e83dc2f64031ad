/* SPDX-License-Identifier: Apache-2.0 */
/* Creates a large RSA key while a second session encrypts. It exits with 1 if the outcome is wrong,
 * or if one encryption waited for more than half of the time.
 *
 *   slow_key_client PIN_FILE store                       generates the unwrapping key "kek"
 *   slow_key_client PIN_FILE import|unwrap|bad LABEL KEY  KEY is a PEM file; bad damages it
 *   slow_key_client PIN_FILE generate */
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/crypt/scoped.h"
#include "tests/lib/reference.h"

#define KEK_SIZE 256u

static const uint8_t secret[32] = "the AES key inside an RSA wrap";
static char kek[] = "kek";
static struct token_template template;
static atomic_bool done;
static uint64_t longest_ms;

static void *keep_encrypting(void *key)
{
    CK_MECHANISM ecb = { CKM_AES_ECB, NULL, 0 };
    CK_SESSION_HANDLE session = 0;
    CK_BYTE block[16] = { 0 };
    CK_ULONG size = sizeof block;
    OK(token.p11->C_OpenSession(token.slot, CKF_SERIAL_SESSION, NULL, NULL, &session));
    while (!atomic_load(&done)) {
        const uint64_t start_ms = clock_mono_ms(clock_system());
        OK(token.p11->C_EncryptInit(session, &ecb, *(CK_OBJECT_HANDLE *)key));
        OK(token.p11->C_Encrypt(session, block, size, block, &size));
        const uint64_t took_ms = clock_mono_ms(clock_system()) - start_ms;
        longest_ms = took_ms > longest_ms ? took_ms : longest_ms;
        (void)usleep(10000);
    }
    return NULL;
}

static void store_as(const char *label)
{
    token_put_true(&template, CKA_TOKEN);
    token_put(&template, CKA_LABEL, label, strlen(label));
}

/* `template` describes the private key. Returns the public key. */
static CK_OBJECT_HANDLE generate(CK_ULONG bits)
{
    CK_MECHANISM m = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
    CK_ATTRIBUTE size = { CKA_MODULUS_BITS, &bits, sizeof bits };
    CK_OBJECT_HANDLE public = 0, private = 0;
    OK(token.p11->C_GenerateKeyPair(token.session, &m, &size, 1, template.list, template.count,
                                    &public, &private));
    return public;
}

/* Saves the encrypted AES key in the file "kek", so that a repeated unwrap is the same request. */
static void store_kek(void)
{
    uint8_t der[2 * KEK_SIZE] = { 0 }, encrypted[KEK_SIZE] = { 0 };
    const uint8_t *at = der;
    CK_ATTRIBUTE info = { CKA_PUBLIC_KEY_INFO, der, sizeof der };
    token_put_true(&template, CKA_UNWRAP);
    store_as(kek);
    OK(token.p11->C_GetAttributeValue(token.session, generate(8ul * KEK_SIZE), &info, 1));
    PKEY_SCOPED *public = d2i_PUBKEY(NULL, &at, (long)info.ulValueLen);
    BIO_SCOPED *file = BIO_new_file(kek, "w");
    const struct reference r = { .name = "SHA256",
                                 .padding = RSA_PKCS1_OAEP_PADDING,
                                 .pair = public };
    IS(reference_rsa(&r, true, bytes_of(secret, sizeof secret), encrypted), KEK_SIZE);
    IS(BIO_write(file, encrypted, KEK_SIZE), KEK_SIZE);
}

static void unwrap(const EVP_PKEY *pair, const char *label)
{
    CIPHER_SCOPED *ctx = EVP_CIPHER_CTX_new();
    DER_SCOPED *der = NULL;
    BIO_SCOPED *file = BIO_new_file(kek, "r");
    CK_RSA_PKCS_OAEP_PARAMS oaep = { CKM_SHA256, CKG_MGF1_SHA256, CKZ_DATA_SPECIFIED, NULL, 0 };
    struct ck_rsa_aes_key_wrap_params both = { 8 * sizeof secret, &oaep };
    CK_MECHANISM m = { CKM_RSA_AES_KEY_WRAP, &both, sizeof both };
    CK_OBJECT_HANDLE key = 0;
    uint8_t wrapped[8192];
    PKCS8_PRIV_KEY_INFO *info = EVP_PKEY2PKCS8(pair);
    int size = i2d_PKCS8_PRIV_KEY_INFO(info, &der);
    PKCS8_PRIV_KEY_INFO_free(info);
    IS(EVP_EncryptInit(ctx, EVP_aes_256_wrap_pad(), secret, NULL), 1);
    IS(BIO_read(file, wrapped, KEK_SIZE), KEK_SIZE);
    IS(EVP_EncryptUpdate(ctx, wrapped + KEK_SIZE, &size, der, size), 1);
    token_begin(&template, CKO_PRIVATE_KEY, CKK_RSA);
    token_put_true(&template, CKA_SIGN);
    store_as(label);
    OK(token.p11->C_UnwrapKey(token.session, &m, token_find(kek), wrapped,
                              KEK_SIZE + (CK_ULONG)size, template.list, template.count, &key));
}

static void check_signs(EVP_PKEY *pair, char *label)
{
    const struct reference r = { .row = mechanism_find(CKM_RSA_PKCS),
                                 .padding = RSA_PKCS1_PADDING,
                                 .pair = pair };
    CK_MECHANISM m = { CKM_RSA_PKCS, NULL, 0 };
    CK_BYTE data[] = "data", signature[1024] = { 0 };
    CK_ULONG size = sizeof signature;
    OK(token.p11->C_SignInit(token.session, &m, token_find(label)));
    OK(token.p11->C_Sign(token.session, data, sizeof data, signature, &size));
    IS(reference_verify(&r, bytes_of(data, sizeof data), bytes_of(signature, size)), true);
}

static void bring_in(const char *command, char *label, const char *path)
{
    BIO_SCOPED *file = BIO_new_file(path, "r");
    PKEY_SCOPED *pair = PEM_read_bio_PrivateKey(file, NULL, NULL, NULL);
    token_describe(&template, CKO_PRIVATE_KEY, CKK_RSA, pair);
    token_put_true(&template, CKA_SIGN);
    store_as(label);
    if (strcmp(command, "bad") == 0) {
        CK_OBJECT_HANDLE key = 0;
        IS(template.list[4].type, CKA_PRIVATE_EXPONENT);
        template.values[4][9] ^= 1;
        IS(token.p11->C_CreateObject(token.session, template.list, template.count, &key),
           CKR_ATTRIBUTE_VALUE_INVALID);
        return;
    }
    if (strcmp(command, "unwrap") == 0) {
        unwrap(pair, label);
    } else {
        (void)token_create_object(&template);
    }
    check_signs(pair, label);
}

static void run_beside_encryptions(int argc, char **argv)
{
    pthread_t thread;
    token_begin(&template, CKO_SECRET_KEY, CKK_AES);
    token_put(&template, CKA_VALUE, secret, sizeof secret);
    token_put_true(&template, CKA_ENCRYPT);
    CK_OBJECT_HANDLE key = token_create_object(&template);
    const uint64_t start_ms = clock_mono_ms(clock_system());
    OK(pthread_create(&thread, NULL, keep_encrypting, &key));
    if (argc == 5) {
        bring_in(argv[2], argv[3], argv[4]);
    } else {
        token_begin(&template, CKO_PRIVATE_KEY, CKK_RSA);
        (void)generate(6144);
    }
    atomic_store(&done, true);
    OK(pthread_join(thread, NULL));
    const uint64_t took_ms = clock_mono_ms(clock_system()) - start_ms;
    printf("it took %u ms, and the slowest encryption %u ms\n", (unsigned)took_ms,
           (unsigned)longest_ms);
    OK(longest_ms > took_ms / 2);
}

int main(int argc, char **argv)
{
    OK(argc != 3 && argc != 5);
    token_login(argv[1]);
    if (strcmp(argv[2], "store") == 0) {
        store_kek();
    } else if (argc == 5 && strcmp(argv[2], "bad") == 0) {
        bring_in(argv[2], argv[3], argv[4]);
    } else {
        run_beside_encryptions(argc, argv);
    }
    OK(token.p11->C_Finalize(NULL));
    return 0;
}
