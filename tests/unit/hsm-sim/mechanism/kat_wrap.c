/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the format of CKM_RINGKEEP_KEY_WRAP by unwrapping its output with libcrypto. */
#include <criterion/criterion.h>

#include <openssl/evp.h>
#include <string.h>

#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;

static size_t unwrap(const uint8_t key[32], const struct buf *wrapped, uint8_t *out)
{
    EVP_CIPHER *cipher = EVP_CIPHER_fetch(NULL, "AES-256-WRAP", NULL);
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    int n = 0;
    EVP_CIPHER_CTX_set_flags(ctx, EVP_CIPHER_CTX_FLAG_WRAP_ALLOW);
    cr_assert_eq(EVP_DecryptInit_ex2(ctx, cipher, key, NULL, NULL), 1);
    cr_assert_eq(EVP_DecryptUpdate(ctx, out, &n, wrapped->data, (int)wrapped->size), 1);
    EVP_CIPHER_CTX_free(ctx);
    EVP_CIPHER_free(cipher);
    return (size_t)n;
}

TestSuite(kat_wrap, .timeout = 60);

Test(kat_wrap, ringkeep_key_wrap_is_aes_key_wrap_of_the_key_and_its_info)
{
    static const uint8_t key[32] = { 9, 8, 7 };
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_AES,
                                   .bits = 256,
                                   .usage = SEAL_WRAP,
                                   .flags = SEAL_SENSITIVE,
                                   .material = { key, sizeof key } };
    FIXTURE_MADE_SCOPED target = { 0 };
    BUF_SCOPED t = { 0 };
    BUF_SCOPED wrapped = { 0 };
    uint8_t plain[256];
    struct key_info k;
    worker_fixture_open(&fixture);
    BUF_SCOPED kek = worker_fixture_seal(&fixture, &info);
    cr_assert_eq(template_put_bool(&t, CKA_SIGN, true), ERR_OK);
    cr_assert_eq(template_put_bool(&t, CKA_EXTRACTABLE, true), ERR_OK);
    cr_assert_eq(worker_fixture_secret(&fixture, CKM_GENERIC_SECRET_KEY_GEN, 21, &t, &target),
                 ERR_OK);
    cr_assert_eq(worker_fixture_wrap(&fixture, CKM_RINGKEEP_KEY_WRAP, &kek, &target.blob,
                                     bytes_of(NULL, 0), &wrapped),
                 ERR_OK);
    const size_t size = unwrap(key, &wrapped, plain);
    cr_expect_eq(memcmp(plain, "RKW1", 4), 0);
    cr_expect_eq(get_u32(plain + 4), BLOB_K_MIN + 21);
    cr_expect_eq(size, (8 + BLOB_K_MIN + 21 + 7) / 8 * 8);
    cr_assert_eq(seal_k_decode(bytes_of(plain + 8, BLOB_K_MIN + 21), &k), ERR_OK);
    cr_expect_eq(k.class, SEAL_CLASS_SECRET);
    cr_expect_eq(k.type, SEAL_KEY_GENERIC);
    cr_expect_eq(k.bits, 168);
    cr_expect_eq(k.usage, SEAL_SIGN);
    worker_fixture_close(&fixture);
}
