/* SPDX-License-Identifier: Apache-2.0 */
/* Tests sign, verify, encrypt and decrypt: single-part and multi-part, buffers, states, handles,
 * and two operations at once. */
#include <stdio.h>
#include <string.h>

#include "tests/conformance/conformance.h"

#define TEXT 4800

static CK_BYTE text[TEXT];
static CK_BYTE iv[16] = "initial vector.";
static CK_BYTE counter[16] = { 1 };
static CK_GCM_PARAMS gcm = { .pIv = iv, .ulIvLen = 12, .ulIvBits = 96, .ulTagBits = 128 };
static CK_AES_CTR_PARAMS ctr = { .ulCounterBits = 64 };
static CK_RSA_PKCS_PSS_PARAMS pss = { CKM_SHA256, CKG_MGF1_SHA256, 32 };

static const struct signing {
    const char *name;
    CK_MECHANISM m;
    const CK_OBJECT_HANDLE *sign, *verify;
    CK_ULONG size; /* input size; 0 if any size is allowed */
} signings[] = {
    { "RSA_PKCS", { CKM_RSA_PKCS, NULL, 0 }, &keys.rsa_private, &keys.rsa_public, 51 },
    { "SHA256_RSA_PKCS", { CKM_SHA256_RSA_PKCS, NULL, 0 }, &keys.rsa_private, &keys.rsa_public, 0 },
    { "SHA256_RSA_PKCS_PSS",
      { CKM_SHA256_RSA_PKCS_PSS, &pss, sizeof(pss) },
      &keys.rsa_private,
      &keys.rsa_public,
      0 },
    { "ECDSA", { CKM_ECDSA, NULL, 0 }, &keys.ec_private, &keys.ec_public, 32 },
    { "ECDSA_SHA256", { CKM_ECDSA_SHA256, NULL, 0 }, &keys.ec_private, &keys.ec_public, 0 },
    { "EDDSA", { CKM_EDDSA, NULL, 0 }, &keys.ed_private, &keys.ed_public, 0 },
    { "SHA256_HMAC", { CKM_SHA256_HMAC, NULL, 0 }, &keys.hmac, &keys.hmac, 0 },
};

static CK_RV verify_parts(const struct signing *s, CK_BYTE *signature, CK_ULONG size, CK_ULONG data)
{
    CK_MECHANISM m = s->m;
    CK_RV rv = f->C_VerifyInit(session, &m, *s->verify);
    rv = rv == CKR_OK ? f->C_VerifyUpdate(session, text, data / 3) : rv;
    rv = rv == CKR_OK ? f->C_VerifyUpdate(session, text + data / 3, data - data / 3) : rv;
    return rv == CKR_OK ? f->C_VerifyFinal(session, signature, size) : rv;
}

static CK_RV verify_single_part(const struct signing *s,
                                CK_BYTE *signature,
                                CK_ULONG size,
                                CK_ULONG data)
{
    CK_MECHANISM m = s->m;
    const CK_RV rv = f->C_VerifyInit(session, &m, *s->verify);
    return rv == CKR_OK ? f->C_Verify(session, text, data, signature, size) : rv;
}

static void sign_one(const struct signing *s)
{
    CK_BYTE single[512], parts[512];
    CK_ULONG size = 0, parts_size = sizeof(parts);
    const CK_ULONG data = s->size == 0 ? TEXT : s->size;
    CK_MECHANISM m = s->m;
    conf_reopen_session();
    want_of(CKR_OK, f->C_SignInit(session, &m, *s->sign), s->name, "C_SignInit");
    want_of(CKR_OPERATION_ACTIVE, f->C_SignInit(session, &m, *s->sign), s->name,
            "C_SignInit twice");
    want_of(CKR_OK, f->C_Sign(session, text, data, NULL, &size), s->name, "length query");
    size--;
    want_of(CKR_BUFFER_TOO_SMALL, f->C_Sign(session, text, data, single, &size), s->name,
            "a buffer one byte too small is refused");
    want_of(CKR_OK, f->C_Sign(session, text, data, single, &size), s->name, "C_Sign");
    want_of(CKR_OPERATION_NOT_INITIALIZED, f->C_Sign(session, text, data, single, &size), s->name,
            "C_Sign again");
    want_of(CKR_OK, verify_single_part(s, single, size, data), s->name, "C_Verify");
    want_of(CKR_OK, verify_parts(s, single, size, data), s->name, "verify in parts");
    (void)f->C_SignInit(session, &m, *s->sign);
    (void)f->C_SignUpdate(session, text, 1);
    (void)f->C_SignUpdate(session, text + 1, data - 1);
    want_of(CKR_OK, f->C_SignFinal(session, NULL, &parts_size), s->name, "multi-part length query");
    want_of(CKR_OK, f->C_SignFinal(session, parts, &parts_size), s->name, "C_SignFinal");
    want_of(CKR_OK, verify_single_part(s, parts, parts_size, data), s->name,
            "what was signed in parts verifies");
    single[7] ^= 1;
    want_of(CKR_SIGNATURE_INVALID, verify_single_part(s, single, size, data), s->name,
            "a corrupted signature is refused");
    want_of(CKR_SIGNATURE_LEN_RANGE, verify_single_part(s, single, size - 1, data), s->name,
            "a short signature");
    want_of(CKR_SIGNATURE_INVALID, verify_parts(s, parts, parts_size, data - 1), s->name,
            "verification of other data fails");
}

static const struct cipher {
    const char *name;
    CK_MECHANISM m;
    CK_ULONG size, overhead; /* plaintext size; added padding or tag bytes */
} ciphers[] = {
    { "AES_ECB", { CKM_AES_ECB, NULL, 0 }, 64, 0 },
    { "AES_CBC", { CKM_AES_CBC, iv, 16 }, 64, 0 },
    { "AES_CBC_PAD", { CKM_AES_CBC_PAD, iv, 16 }, 61, 3 },
    { "AES_CTR", { CKM_AES_CTR, &ctr, sizeof(ctr) }, 61, 0 },
    { "AES_GCM", { CKM_AES_GCM, &gcm, sizeof(gcm) }, 61, 16 },
};

static CK_RV decrypt_parts(
    CK_MECHANISM *m, CK_BYTE *sealed, CK_ULONG size, CK_BYTE *out, CK_ULONG *out_size)
{
    CK_ULONG first = *out_size, second, third;
    CK_RV rv = f->C_DecryptInit(session, m, keys.aes);
    rv = rv == CKR_OK ? f->C_DecryptUpdate(session, sealed, 5, out, &first) : rv;
    second = *out_size - first;
    rv =
        rv == CKR_OK ? f->C_DecryptUpdate(session, sealed + 5, size - 5, out + first, &second) : rv;
    third = *out_size - first - second;
    rv = rv == CKR_OK ? f->C_DecryptFinal(session, out + first + second, &third) : rv;
    *out_size = first + second + third;
    return rv;
}

static void cipher_one(const struct cipher *c)
{
    CK_BYTE single[128], parts[128], back[128];
    CK_ULONG size = 0, first = 128, second, back_size = 128;
    CK_MECHANISM m = c->m;
    conf_reopen_session();
    want_of(CKR_OK, f->C_EncryptInit(session, &m, keys.aes), c->name, "C_EncryptInit");
    want_of(CKR_OPERATION_ACTIVE, f->C_EncryptInit(session, &m, keys.aes), c->name,
            "C_EncryptInit twice");
    want_of(CKR_OK, f->C_Encrypt(session, text, c->size, NULL, &size), c->name, "length query");
    check(size >= c->size + c->overhead, "the reported length is sufficient");
    size = c->size + c->overhead - 1;
    want_of(CKR_BUFFER_TOO_SMALL, f->C_Encrypt(session, text, c->size, single, &size), c->name,
            "a buffer one byte too small is refused");
    want_of(CKR_OK, f->C_Encrypt(session, text, c->size, single, &size), c->name, "C_Encrypt");
    check(size == c->size + c->overhead, "the ciphertext has the expected length");
    (void)f->C_EncryptInit(session, &m, keys.aes);
    (void)f->C_EncryptUpdate(session, text, c->size, NULL, &first);
    first = 128;
    (void)f->C_EncryptUpdate(session, text, 7, parts, &first);
    second = 128 - first;
    (void)f->C_EncryptUpdate(session, text + 7, c->size - 7, parts + first, &second);
    CK_ULONG last = 128 - first - second;
    want_of(CKR_OK, f->C_EncryptFinal(session, parts + first + second, &last), c->name,
            "C_EncryptFinal");
    check(first + second + last == size && memcmp(single, parts, size) == 0,
          "multi-part and single-part ciphertexts match");
    (void)f->C_DecryptInit(session, &m, keys.aes);
    want_of(CKR_OK, f->C_Decrypt(session, single, size, back, &back_size), c->name, "C_Decrypt");
    check(back_size == c->size && memcmp(back, text, c->size) == 0,
          "decryption returns the plaintext");
    back_size = 128;
    want_of(CKR_OK, decrypt_parts(&m, single, size, back, &back_size), c->name, "decrypt in parts");
    check(back_size == c->size && memcmp(back, text, c->size) == 0,
          "multi-part decryption returns the plaintext");
}

/* Signs and verifies data that exceeds one request, both single-part and multi-part. */
static void long_data(void)
{
    static CK_BYTE much[200000];
    CK_BYTE signature[64], single[64];
    CK_ULONG size = 64, single_size = 64;
    CK_MECHANISM ec = { CKM_ECDSA_SHA256, NULL, 0 }, hmac = { CKM_SHA256_HMAC, NULL, 0 };
    CK_RV rv = f->C_SignInit(session, &ec, keys.ec_private);
    for (int i = 0; rv == CKR_OK && i < 4; i++) {
        rv = f->C_SignUpdate(session, much + i * 50000, 50000);
    }
    want(CKR_OK, rv, "200,000 bytes in parts");
    want(CKR_OK, f->C_SignFinal(session, signature, &size), "long data is signed in parts");
    (void)f->C_VerifyInit(session, &ec, keys.ec_public);
    want(CKR_OK, f->C_Verify(session, much, sizeof(much), signature, size),
         "long data is verified in one call");
    (void)f->C_SignInit(session, &ec, keys.ec_private);
    want(CKR_OK, f->C_Sign(session, much, sizeof(much), single, &single_size),
         "long data is signed in one call");
    (void)f->C_VerifyInit(session, &ec, keys.ec_public);
    (void)f->C_VerifyUpdate(session, much, 150000);
    want(CKR_OK, f->C_VerifyUpdate(session, much, 50000), "C_VerifyUpdate accepts long data");
    want(CKR_OK, f->C_VerifyFinal(session, single, single_size), "verify in parts");
    (void)f->C_VerifyInit(session, &ec, keys.ec_public);
    (void)f->C_VerifyUpdate(session, much, 150000);
    want(CKR_SIGNATURE_INVALID, f->C_VerifyFinal(session, single, single_size),
         "truncated long data does not verify");
    (void)f->C_SignInit(session, &hmac, keys.hmac);
    want(CKR_OK, f->C_SignUpdate(session, much, sizeof(much)),
         "an HMAC accepts long data in parts");
    size = sizeof(signature);
    want(CKR_OK, f->C_SignFinal(session, signature, &size), "the multi-part HMAC finishes");
    (void)f->C_VerifyInit(session, &hmac, keys.hmac);
    want(CKR_OK, f->C_Verify(session, much, sizeof(much), signature, size),
         "the multi-part HMAC verifies in one call");
}

/* Attack row 40: GCM must release no plaintext before its tag is verified. */
static void tags(void)
{
    CK_BYTE sealed[80], out[128] = { 0 };
    CK_ULONG size = 80, out_size = 128;
    CK_MECHANISM m = { CKM_AES_GCM, &gcm, sizeof(gcm) };
    (void)f->C_EncryptInit(session, &m, keys.aes);
    (void)f->C_Encrypt(session, text, 61, sealed, &size);
    sealed[size - 1] ^= 1;
    (void)f->C_DecryptInit(session, &m, keys.aes);
    want(CKR_OK, f->C_DecryptUpdate(session, sealed, size, out, &out_size), "GCM: an update");
    check(out_size == 0 && out[0] == 0, "GCM: gives nothing before the tag");
    out_size = 128;
    want(CKR_ENCRYPTED_DATA_INVALID, f->C_DecryptFinal(session, out, &out_size),
         "GCM: a wrong tag");
    check(out[0] == 0, "GCM: nothing came out");
}

static void handles(void)
{
    CK_MECHANISM rsa = { CKM_RSA_PKCS, NULL, 0 }, ecb = { CKM_AES_ECB, NULL, 0 },
                 none = { 0x80001234ul, NULL, 0 };
    CK_MECHANISM ec = { CKM_ECDSA, NULL, 0 }, cbc = { CKM_AES_CBC, iv, 15 };
    want(CKR_KEY_HANDLE_INVALID, f->C_SignInit(session, &rsa, 0x7fffff),
         "an invalid key handle is refused");
    want(CKR_KEY_HANDLE_INVALID, f->C_SignInit(session, &rsa, 0), "handle 0");
    want(CKR_MECHANISM_INVALID, f->C_SignInit(session, &none, keys.rsa_private),
         "an unknown mechanism is refused");
    want(CKR_MECHANISM_INVALID, f->C_SignInit(session, &ecb, keys.rsa_private),
         "a mechanism that does not sign");
    want(CKR_KEY_FUNCTION_NOT_PERMITTED, f->C_SignInit(session, &rsa, keys.rsa_public),
         "a key that does not sign");
    want(CKR_KEY_TYPE_INCONSISTENT, f->C_SignInit(session, &ec, keys.rsa_private),
         "a key of another type");
    want(CKR_MECHANISM_PARAM_INVALID, f->C_EncryptInit(session, &cbc, keys.aes),
         "a 15-byte IV is refused");
    want(CKR_KEY_HANDLE_INVALID, f->C_EncryptInit(session, &ecb, 0x7fffff),
         "encryption refuses an invalid key handle");
    want(CKR_WRAPPING_KEY_HANDLE_INVALID,
         f->C_WrapKey(session, &ecb, 0x7fffff, keys.hmac, text, &(CK_ULONG){ 64 }),
         "wrapping refuses an invalid key handle");
    want(CKR_UNWRAPPING_KEY_HANDLE_INVALID,
         f->C_UnwrapKey(session, &ecb, 0x7fffff, text, 16, NULL, 0, &(CK_ULONG){ 0 }),
         "unwrapping refuses an invalid key handle");
    want(CKR_KEY_HANDLE_INVALID, f->C_DeriveKey(session, &ecb, 0x7fffff, NULL, 0, &(CK_ULONG){ 0 }),
         "derivation refuses an invalid key handle");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_Sign(session, text, 16, text, &(CK_ULONG){ 64 }),
         "a failed C_SignInit starts no operation");
}

static void digest_with_cipher(void)
{
    CK_BYTE sealed[64], digest[32], alone[32], back[64];
    CK_ULONG out_size = 64, final_size = 64, size = 32;
    CK_MECHANISM ecb = { CKM_AES_ECB, NULL, 0 }, sha = { CKM_SHA256, NULL, 0 };
    (void)f->C_EncryptInit(session, &ecb, keys.aes);
    want(CKR_OPERATION_NOT_INITIALIZED,
         f->C_DigestEncryptUpdate(session, text, 64, sealed, &out_size),
         "digest and encrypt: both must be begun");
    (void)f->C_DigestInit(session, &sha);
    out_size = 64;
    want(CKR_OK, f->C_DigestEncryptUpdate(session, text, 64, sealed, &out_size),
         "C_DigestEncryptUpdate");
    final_size = 64 - out_size;
    want(CKR_OK, f->C_EncryptFinal(session, sealed + out_size, &final_size),
         "dual operation: the encryption finishes");
    want(CKR_OK, f->C_DigestFinal(session, digest, &size), "dual operation: the digest finishes");
    (void)f->C_DigestInit(session, &sha);
    (void)f->C_Digest(session, text, 64, alone, &size);
    check(out_size + final_size == 64 && memcmp(digest, alone, 32) == 0,
          "dual operation: output length and digest are correct");
    memcpy(back, text, 64);
    (void)f->C_EncryptInit(session, &ecb, keys.aes);
    (void)f->C_DigestInit(session, &sha);
    out_size = 64;
    want(CKR_OK, f->C_DigestEncryptUpdate(session, back, 64, back, &out_size),
         "C_DigestEncryptUpdate in place");
    (void)f->C_EncryptFinal(session, back + out_size, &(CK_ULONG){ 64 - out_size });
    (void)f->C_DigestFinal(session, digest, &size);
    check(memcmp(back, sealed, 64) == 0 && memcmp(digest, alone, 32) == 0,
          "an in-place update digests the plaintext");
    (void)f->C_DecryptInit(session, &ecb, keys.aes);
    (void)f->C_DigestInit(session, &sha);
    out_size = 64;
    want(CKR_OK, f->C_DecryptDigestUpdate(session, sealed, 64, back, &out_size),
         "C_DecryptDigestUpdate");
    final_size = 64 - out_size;
    want(CKR_OK, f->C_DecryptFinal(session, back + out_size, &final_size),
         "dual operation: the decryption finishes");
    (void)f->C_DigestUpdate(session, back + out_size, final_size);
    want(CKR_OK, f->C_DigestFinal(session, digest, &size), "dual operation: the digest finishes");
    check(memcmp(back, text, 64) == 0 && memcmp(digest, alone, 32) == 0,
          "dual operation: plaintext and digest are correct");
}

static void sign_with_cipher(void)
{
    CK_BYTE sealed[64], digest[32], alone[32], back[64];
    CK_ULONG out_size = 64, final_size = 64, size = 32;
    CK_MECHANISM ecb = { CKM_AES_ECB, NULL, 0 }, hmac = { CKM_SHA256_HMAC, NULL, 0 };
    (void)f->C_EncryptInit(session, &ecb, keys.aes);
    (void)f->C_SignInit(session, &hmac, keys.hmac);
    want(CKR_OK, f->C_SignEncryptUpdate(session, text, 64, sealed, &out_size),
         "C_SignEncryptUpdate");
    final_size = 64 - out_size;
    want(CKR_OK, f->C_EncryptFinal(session, sealed + out_size, &final_size),
         "dual operation: the encryption finishes");
    want(CKR_OK, f->C_SignFinal(session, digest, &size), "dual operation: the signature finishes");
    memcpy(back, text, 64);
    memcpy(alone, digest, 32);
    (void)f->C_EncryptInit(session, &ecb, keys.aes);
    (void)f->C_SignInit(session, &hmac, keys.hmac);
    out_size = 64;
    want(CKR_OK, f->C_SignEncryptUpdate(session, back, 64, back, &out_size),
         "C_SignEncryptUpdate in place");
    (void)f->C_EncryptFinal(session, back + out_size, &(CK_ULONG){ 64 - out_size });
    (void)f->C_SignFinal(session, digest, &size);
    check(memcmp(back, sealed, 64) == 0 && memcmp(digest, alone, 32) == 0,
          "an in-place update signs the plaintext");
    (void)f->C_DecryptInit(session, &ecb, keys.aes);
    (void)f->C_VerifyInit(session, &hmac, keys.hmac);
    out_size = 64;
    want(CKR_OK, f->C_DecryptVerifyUpdate(session, sealed, 64, back, &out_size),
         "C_DecryptVerifyUpdate");
    final_size = 64 - out_size;
    want(CKR_OK, f->C_DecryptFinal(session, back + out_size, &final_size),
         "dual operation: the decryption finishes");
    (void)f->C_VerifyUpdate(session, back + out_size, final_size);
    want(CKR_OK, f->C_VerifyFinal(session, digest, size), "dual operation: the signature verifies");
}

/* Encrypts data that exceeds one request, then decrypts it in one call and incrementally. */
static void long_texts(void)
{
    static CK_BYTE clear[200001], sealed[200032], back[200032];
    static const CK_MECHANISM_TYPE types[] = { CKM_AES_ECB, CKM_AES_CBC, CKM_AES_CBC_PAD };
    CK_BYTE first[16] = { 9 };
    for (size_t i = 0; i < sizeof(clear); i++) {
        clear[i] = (CK_BYTE)(i * 13 >> 3);
    }
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        CK_MECHANISM m = { types[i], types[i] == CKM_AES_ECB ? NULL : first,
                           types[i] == CKM_AES_ECB ? 0 : 16 };
        const CK_ULONG total = types[i] == CKM_AES_CBC_PAD ? 200001 : 200000;
        CK_ULONG size = sizeof(sealed), out_size = sizeof(back), got = 0, bad = 0;
        char name[32];
        (void)snprintf(name, sizeof(name), "0x%lx", types[i]);
        (void)f->C_EncryptInit(session, &m, keys.aes);
        want_of(CKR_OK, f->C_Encrypt(session, clear, total, sealed, &size), name,
                "200,000 bytes are encrypted in one call");
        (void)f->C_DecryptInit(session, &m, keys.aes);
        want_of(CKR_OK, f->C_Decrypt(session, sealed, size, back, &out_size), name,
                "200,000 bytes are decrypted in one call");
        check(out_size == total && memcmp(clear, back, total) == 0,
              "long data decrypts to the original");
        memset(back, 0, sizeof(back));
        (void)f->C_DecryptInit(session, &m, keys.aes);
        for (CK_ULONG at = 0; at < size; at += 1024) {
            const CK_ULONG chunk = size - at < 1024 ? size - at : 1024;
            out_size = 1024 + 16;
            bad += f->C_DecryptUpdate(session, sealed + at, chunk, back + got, &out_size) != CKR_OK;
            got += out_size;
        }
        check(bad == 0 && got + 16 >= size, "multi-part decryption holds back at most one block");
        out_size = 16;
        want_of(CKR_OK, f->C_DecryptFinal(session, back + got, &out_size), name,
                "the end fits a block");
        check(got + out_size == total && memcmp(clear, back, total) == 0,
              "long data decrypts in parts to the original");
    }
}

void conf_operations(void)
{
    for (size_t i = 0; i < TEXT; i++) {
        text[i] = (CK_BYTE)(i * 7);
    }
    memcpy(ctr.cb, counter, sizeof(counter));
    for (size_t i = 0; i < sizeof(signings) / sizeof(signings[0]); i++) {
        sign_one(&signings[i]);
    }
    for (size_t i = 0; i < sizeof(ciphers) / sizeof(ciphers[0]); i++) {
        cipher_one(&ciphers[i]);
    }
    conf_reopen_session();
    long_data();
    conf_reopen_session();
    long_texts();
    conf_reopen_session();
    tags();
    conf_reopen_session();
    handles();
    conf_reopen_session();
    digest_with_cipher();
    sign_with_cipher();
}
