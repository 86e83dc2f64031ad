/* SPDX-License-Identifier: Apache-2.0 */
/* Tests data that spans several requests: chunked AES-GCM against single-part GCM, and multi-part
 * HMAC. Also tests wrapping keys that are larger than an RSA block. */
#include <criterion/criterion.h>
#include <openssl/bn.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/continuation.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static const struct bytes none;
static uint8_t text[512];

static void begin(void)
{
    worker_fixture_open(&fixture);
    for (size_t i = 0; i < sizeof text; i++) {
        text[i] = (uint8_t)(i * 7 + i / 256 + 1);
    }
}
static void end(void)
{
    worker_fixture_close(&fixture);
}
TestSuite(hsm_gcm_stream, .init = begin, .fini = end, .timeout = 120);

/* -- GCM -------------------------------------------------------------------------- */

static enum err chunk(unsigned command,
                      const struct buf *key,
                      struct bytes parameter,
                      struct bytes data,
                      struct bytes extra,
                      struct buf *state)
{
    worker_fixture_request(&fixture, command, FIXTURE_USER);
    fixture.request.mechanism = CKM_AES_GCM;
    fixture.request.section[0] = buf_bytes(key);
    fixture.request.section[1] = parameter;
    fixture.request.section[2] = data;
    fixture.request.section[3] = extra;
    fixture.request.section[5] = buf_bytes(state);
    return worker_fixture_answer(&fixture);
}

static void keep_state(struct buf *state)
{
    buf_clear(state);
    cr_assert_eq(
        buf_append(state, bytes_of(fixture.reply.section[0].data, CONTINUATION_SIZE), LIMIT_BLOB),
        ERR_OK);
}

static void commit_to_plaintext(size_t total, size_t cut, uint8_t out[40])
{
    const struct bytes parts[] = { bytes_of(text, cut), bytes_of(text + cut, total - cut) };
    put_u64(out, total);
    memset(out + 8, 0, DIGEST_SIZE);
    for (unsigned i = 0; i < 2; i++) {
        const struct bytes both[] = { bytes_of(out + 8, DIGEST_SIZE), parts[i] };
        uint8_t next[DIGEST_SIZE];
        digest_sha256(both, 2, next);
        memcpy(out + 8, next, sizeof next);
    }
}

/* Encrypts `total` bytes in two chunks, split at `cut`, and appends the result to `out`. */
static void encrypt_in_two(
    const struct buf *key, struct bytes parameter, size_t total, size_t cut, struct buf *out)
{
    BUF_SCOPED state = { 0 };
    uint8_t extra[40];
    commit_to_plaintext(total, cut, extra);
    cr_assert_eq(
        chunk(CORE_ENCRYPT, key, parameter, bytes_of(text, cut), bytes_of(extra, 40), &state),
        ERR_OK);
    cr_assert_eq(fixture.reply.section[0].size, CONTINUATION_SIZE + cut);
    cr_assert_eq(buf_append(out, bytes_of(fixture.reply.section[0].data + CONTINUATION_SIZE, cut),
                            LIMIT_BLOB),
                 ERR_OK);
    keep_state(&state);
    cr_expect_eq(chunk(CORE_ENCRYPT, key, none, bytes_of(text, total - cut), none, &state),
                 ERR_CONTINUATION, "other data under the same IV get no tag");
    cr_assert_eq(chunk(CORE_ENCRYPT, key, none, bytes_of(text + cut, total - cut), none, &state),
                 ERR_OK);
    cr_assert_eq(buf_append(out, fixture.reply.section[0], LIMIT_BLOB), ERR_OK);
}

static void decrypt_in_two(const struct buf *key,
                           struct bytes parameter,
                           const struct buf *sealed,
                           size_t total,
                           size_t cut)
{
    BUF_SCOPED state = { 0 };
    uint8_t extra[8], first[512], tag[2][CRYPT_TAG], plain[512], iv[12] = { 0 };
    struct bytes last = bytes_of(sealed->data + cut, total - cut);
    uint8_t wrong[16];
    put_u64(extra, total);
    cr_assert_eq(chunk(CORE_DECRYPT, key, parameter, bytes_of(sealed->data, cut),
                       bytes_of(extra, 8), &state),
                 ERR_OK);
    const uint8_t *at = fixture.reply.section[0].data + CONTINUATION_SIZE;
    cr_assert_eq(fixture.reply.section[0].size, CONTINUATION_SIZE + cut + CRYPT_TAG);
    cr_expect_neq(memcmp(at, text, cut), 0, "no plaintext before the tag");
    memcpy(first, at, cut);
    memcpy(tag[0], at + cut, CRYPT_TAG);
    keep_state(&state);
    memcpy(wrong, sealed->data + total, 16);
    wrong[15] ^= 1;
    cr_expect_eq(chunk(CORE_DECRYPT, key, none, last, bytes_of(wrong, 16), &state),
                 ERR_DATA_INVALID);
    cr_assert_eq(chunk(CORE_DECRYPT, key, none, last, bytes_of(sealed->data + total, 16), &state),
                 ERR_OK);
    cr_assert_eq(
        gcm_unseal(fixture.reply.section[0].data, iv, none, bytes_of(first, cut), tag[0], plain),
        ERR_OK);
    cr_expect_eq(memcmp(plain, text, cut), 0);
}

Test(hsm_gcm_stream, chunked_gcm_matches_single_part_gcm)
{
    static const size_t ivs[] = { 12, 1, 16, 60 }, aads[] = { 0, 5, 16, 40 },
                        sizes[] = { 16, 24, 32 };
    static const size_t cuts[][2] = { { 17, 16 }, { 100, 48 }, { 512, 256 }, { 160, 144 } };
    for (unsigned i = 0; i < 48; i++) {
        FIXTURE_MADE_SCOPED key = { 0 };
        BUF_SCOPED parameter = { 0 };
        BUF_SCOPED sealed = { 0 };
        const size_t total = cuts[i % 4][0], cut = cuts[i % 4][1];
        const struct mechanism_gcm p = { 128, bytes_of(text, ivs[i / 4 % 4]),
                                         bytes_of(text, aads[(i + i / 4) % 4]) };
        cr_assert_eq(mechanism_gcm_append(&parameter, &p), ERR_OK);
        cr_assert_eq(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, sizes[i / 16], NULL, &key),
                     ERR_OK);
        encrypt_in_two(&key.blob, buf_bytes(&parameter), total, cut, &sealed);
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_GCM, &key.blob,
                                            buf_bytes(&parameter), bytes_of(text, total), none),
                     ERR_OK);
        cr_expect(bytes_equal(fixture.reply.section[0], buf_bytes(&sealed)), "row %u", i);
        decrypt_in_two(&key.blob, buf_bytes(&parameter), &sealed, total, cut);
    }
}

/* -- HMAC ------------------------------------------------------------------------- */

Test(hsm_gcm_stream, multi_part_hmac_matches_single_part_hmac)
{
    static const uint64_t all[] = { CKM_SHA_1_HMAC, CKM_SHA224_HMAC, CKM_SHA256_HMAC,
                                    CKM_SHA384_HMAC, CKM_SHA512_HMAC };
    for (unsigned i = 0; i < 10; i++) {
        FIXTURE_MADE_SCOPED key = { 0 };
        cr_assert_eq(worker_fixture_secret(&fixture, CKM_GENERIC_SECRET_KEY_GEN, i < 5 ? 20 : 200,
                                           NULL, &key),
                     ERR_OK);
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_SIGN, all[i % 5], &key.blob, none,
                                            bytes_of(text, 300), none),
                     ERR_OK);
        BUF_SCOPED mac = worker_fixture_take(&fixture, 0);
        worker_fixture_request(&fixture, CORE_PART, FIXTURE_USER);
        fixture.request.mechanism = all[i % 5];
        fixture.request.number = CONTINUATION_SIGN;
        fixture.request.section[0] = buf_bytes(&key.blob);
        fixture.request.section[1] = bytes_of(text, 131);
        cr_assert_eq(worker_fixture_answer(&fixture), ERR_OK);
        BUF_SCOPED state = worker_fixture_take(&fixture, 0);
        worker_fixture_request(&fixture, CORE_SIGN, FIXTURE_USER);
        fixture.request.mechanism = all[i % 5];
        fixture.request.section[0] = buf_bytes(&key.blob);
        fixture.request.section[2] = bytes_of(text + 131, 169);
        fixture.request.section[5] = buf_bytes(&state);
        cr_assert_eq(worker_fixture_answer(&fixture), ERR_OK);
        cr_expect(bytes_equal(fixture.reply.section[0], buf_bytes(&mac)), "row %u", i);
    }
}

/* -- CKM_RSA_AES_KEY_WRAP ------------------------------------------------------------ */

static struct buf rsa_blob(EVP_PKEY *key, bool private, uint32_t usage)
{
    static const char *const names[] = { "n",
                                         "e",
                                         "d",
                                         "rsa-factor1",
                                         "rsa-factor2",
                                         "rsa-exponent1",
                                         "rsa-exponent2",
                                         "rsa-coefficient1" };
    static const size_t sizes[] = { 384, 8, 384, 192, 192, 192, 192, 192 };
    uint8_t material[2048];
    size_t at = 0;
    for (unsigned i = 0; i < (private ? 8u : 2u); i++) {
        BIGNUM *bn = NULL;
        cr_assert_eq(EVP_PKEY_get_bn_param(key, names[i], &bn), 1);
        cr_assert_eq(BN_bn2binpad(bn, material + at, (int)sizes[i]), (int)sizes[i]);
        BN_clear_free(bn);
        at += sizes[i];
    }
    const struct key_info info = { .class = private ? SEAL_CLASS_PRIVATE : SEAL_CLASS_PUBLIC,
                                   .type = SEAL_KEY_RSA,
                                   .bits = 3072,
                                   .usage = usage,
                                   .flags = private ? SEAL_SENSITIVE : 0,
                                   .material = bytes_of(material, at) };
    return worker_fixture_seal(&fixture, &info);
}

/* Unwraps with libcrypto: OAEP for the first RSA block, and AES-KWP for the rest. Returns the key's
 * size. */
static size_t open_by_libcrypto(EVP_PKEY *key, const struct buf *wrapped, uint8_t *out)
{
    uint8_t aes[384];
    size_t size = sizeof aes;
    int n = 0;
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(key, NULL);
    EVP_CIPHER *cipher = EVP_CIPHER_fetch(NULL, "AES-256-WRAP-PAD", NULL);
    EVP_CIPHER_CTX *kwp = EVP_CIPHER_CTX_new();
    cr_assert(EVP_PKEY_decrypt_init(ctx) == 1 &&
              EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) == 1 &&
              EVP_PKEY_CTX_set_rsa_oaep_md(ctx, EVP_sha256()) == 1 &&
              EVP_PKEY_CTX_set_rsa_mgf1_md(ctx, EVP_sha256()) == 1);
    cr_assert_eq(EVP_PKEY_decrypt(ctx, aes, &size, wrapped->data, 384), 1);
    cr_assert_eq(size, 32);
    EVP_CIPHER_CTX_set_flags(kwp, EVP_CIPHER_CTX_FLAG_WRAP_ALLOW);
    cr_assert_eq(EVP_DecryptInit_ex2(kwp, cipher, aes, NULL, NULL), 1);
    cr_assert_eq(EVP_DecryptUpdate(kwp, out, &n, wrapped->data + 384, (int)(wrapped->size - 384)),
                 1);
    EVP_CIPHER_CTX_free(kwp);
    EVP_CIPHER_free(cipher);
    EVP_PKEY_CTX_free(ctx);
    return (size_t)n;
}

Test(hsm_gcm_stream, rsa_aes_key_wrap_is_oaep_and_kwp)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)3072);
    BUF_SCOPED wraps = rsa_blob(key, false, SEAL_WRAP);
    BUF_SCOPED unwraps = rsa_blob(key, true, SEAL_UNWRAP);
    BUF_SCOPED parameter = { 0 };
    BUF_SCOPED t = { 0 };
    BUF_SCOPED wrapped = { 0 };
    FIXTURE_MADE_SCOPED target = { 0 };
    FIXTURE_MADE_SCOPED back = { 0 };
    const struct mechanism_oaep oaep = { CKM_SHA256, CKG_MGF1_SHA256, none };
    uint8_t bits[4], plain[64];
    struct blob_header h;
    put_u32(bits, 256);
    cr_assert_eq(buf_append(&parameter, bytes_of(bits, 4), 64), ERR_OK);
    cr_assert_eq(mechanism_oaep_append(&parameter, &oaep), ERR_OK);
    cr_assert_eq(template_put_bool(&t, CKA_EXTRACTABLE, true), ERR_OK);
    cr_assert_eq(worker_fixture_secret(&fixture, CKM_AES_KEY_GEN, 16, &t, &target), ERR_OK);
    cr_expect_eq(worker_fixture_wrap(&fixture, CKM_RSA_AES_KEY_WRAP, &wraps, &target.blob,
                                     buf_bytes(&parameter), &wrapped),
                 ERR_NOT_WRAPPABLE, "while nobody trusts it");
    cr_assert_eq(blob_parse(buf_bytes(&wraps), &h), ERR_OK);
    memcpy(fixture.trusted, h.object_id, ID_SIZE);
    cr_assert_eq(worker_fixture_wrap(&fixture, CKM_RSA_AES_KEY_WRAP, &wraps, &target.blob,
                                     buf_bytes(&parameter), &wrapped),
                 ERR_OK);
    cr_expect_eq(open_by_libcrypto(key, &wrapped, plain), 16);
    BUF_SCOPED as = { 0 };
    cr_assert_eq(template_put_u64(&as, CKA_CLASS, CKO_SECRET_KEY), ERR_OK);
    cr_assert_eq(template_put_u64(&as, CKA_KEY_TYPE, CKK_AES), ERR_OK);
    cr_assert_eq(worker_fixture_unwrap(&fixture, CKM_RSA_AES_KEY_WRAP, &unwraps,
                                       buf_bytes(&wrapped), buf_bytes(&parameter), &as, &back),
                 ERR_OK);
    wrapped.data[400] ^= 1;
    cr_expect_eq(worker_fixture_unwrap(&fixture, CKM_RSA_AES_KEY_WRAP, &unwraps,
                                       buf_bytes(&wrapped), buf_bytes(&parameter), &as, &back),
                 ERR_WRAPPED_KEY);
    EVP_PKEY_free(key);
}
