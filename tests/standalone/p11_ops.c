/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the PKCS#11 module's key types and mechanisms through its function list, with round trips
 * and refusals. Prints "ok NAME" or "not ok NAME".
 *
 *   p11_ops MODULE PIN_FILE */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/key/pkcs11_numbers.h"

static CK_FUNCTION_LIST_PTR p11;
static CK_SESSION_HANDLE session;
static char pin[256];
static CK_BYTE wrong[] = "not the pin";
static int failed;

static void report(int good, const char *name, CK_RV rv)
{
    if (good) {
        printf("ok module: %s\n", name);
    } else {
        printf("not ok module: %s (rv 0x%lx)\n", name, rv);
        failed = 1;
    }
    (void)fflush(stdout);
}

static void want(CK_RV wanted, CK_RV rv, const char *name)
{
    report(rv == wanted, name, rv);
}

static CK_BBOOL yes = CK_TRUE;
static CK_BBOOL no = CK_FALSE;
static CK_BYTE oid256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
static CK_BYTE oid384[] = { 0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x22 };
static CK_BYTE oid521[] = { 0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x23 };
static CK_BYTE oid256k1[] = { 0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x0a };
static CK_BYTE oid512r1[] = { 0x06, 0x09, 0x2b, 0x24, 0x03, 0x03, 0x02, 0x08, 0x01, 0x01, 0x0d };
static CK_BYTE oid25519[] = { 0x06, 0x03, 0x2b, 0x65, 0x70 };
static CK_BYTE name448[] = { 0x13, 0x0a, 'e', 'd', 'w', 'a', 'r', 'd', 's', '4', '4', '8' };
#define RSA_BITS(variable, number) static CK_ULONG variable = number
RSA_BITS(bits2048, 2048);
RSA_BITS(bits3072, 3072);
RSA_BITS(bits4096, 4096);

static const struct pair_kind {
    const char *name;
    CK_MECHANISM_TYPE generate, sign;
    CK_ATTRIBUTE parameter;
} pairs[] = {
    { "RSA-2048 with SHA256_RSA_PKCS",
      CKM_RSA_PKCS_KEY_PAIR_GEN,
      CKM_SHA256_RSA_PKCS,
      { CKA_MODULUS_BITS, &bits2048, sizeof(bits2048) } },
    { "RSA-3072 with SHA512_RSA_PKCS",
      CKM_RSA_PKCS_KEY_PAIR_GEN,
      CKM_SHA512_RSA_PKCS,
      { CKA_MODULUS_BITS, &bits3072, sizeof(bits3072) } },
    { "RSA-4096 with SHA384_RSA_PKCS",
      CKM_RSA_PKCS_KEY_PAIR_GEN,
      CKM_SHA384_RSA_PKCS,
      { CKA_MODULUS_BITS, &bits4096, sizeof(bits4096) } },
    { "P-256 with ECDSA_SHA256",
      CKM_EC_KEY_PAIR_GEN,
      CKM_ECDSA_SHA256,
      { CKA_EC_PARAMS, oid256, sizeof(oid256) } },
    { "P-384 with ECDSA_SHA384",
      CKM_EC_KEY_PAIR_GEN,
      CKM_ECDSA_SHA384,
      { CKA_EC_PARAMS, oid384, sizeof(oid384) } },
    { "P-521 with ECDSA_SHA512",
      CKM_EC_KEY_PAIR_GEN,
      CKM_ECDSA_SHA512,
      { CKA_EC_PARAMS, oid521, sizeof(oid521) } },
    { "secp256k1 with ECDSA_SHA3_256",
      CKM_EC_KEY_PAIR_GEN,
      CKM_ECDSA_SHA3_256,
      { CKA_EC_PARAMS, oid256k1, sizeof(oid256k1) } },
    { "brainpoolP512r1 with ECDSA_SHA512",
      CKM_EC_KEY_PAIR_GEN,
      CKM_ECDSA_SHA512,
      { CKA_EC_PARAMS, oid512r1, sizeof(oid512r1) } },
    { "Ed25519",
      CKM_EC_EDWARDS_KEY_PAIR_GEN,
      CKM_EDDSA,
      { CKA_EC_PARAMS, oid25519, sizeof(oid25519) } },
    { "Ed448 by its name",
      CKM_EC_EDWARDS_KEY_PAIR_GEN,
      CKM_EDDSA,
      { CKA_EC_PARAMS, name448, sizeof(name448) } },
};

static CK_RV make_pair(const struct pair_kind *kind,
                       CK_BBOOL *token,
                       CK_OBJECT_HANDLE *public_key,
                       CK_OBJECT_HANDLE *private_key)
{
    CK_MECHANISM m = { kind->generate, NULL, 0 };
    CK_ATTRIBUTE public_list[] = { { CKA_TOKEN, token, 1 }, kind->parameter };
    CK_ATTRIBUTE private_list[] = { { CKA_TOKEN, token, 1 } };
    return p11->C_GenerateKeyPair(session, &m, public_list, 2, private_list, 1, public_key,
                                  private_key);
}

static CK_RV sign(CK_MECHANISM *m,
                  CK_OBJECT_HANDLE key,
                  CK_BYTE *data,
                  CK_ULONG size,
                  CK_BYTE *out,
                  CK_ULONG *out_size)
{
    CK_RV rv = p11->C_SignInit(session, m, key);
    return rv != CKR_OK ? rv : p11->C_Sign(session, data, size, out, out_size);
}

static CK_RV verify(CK_MECHANISM *m,
                    CK_OBJECT_HANDLE key,
                    CK_BYTE *data,
                    CK_ULONG size,
                    CK_BYTE *signature,
                    CK_ULONG signature_size)
{
    CK_RV rv = p11->C_VerifyInit(session, m, key);
    return rv != CKR_OK ? rv : p11->C_Verify(session, data, size, signature, signature_size);
}

static void test_pair(const struct pair_kind *kind)
{
    char name[96];
    CK_OBJECT_HANDLE public_key = 0;
    CK_OBJECT_HANDLE private_key = 0;
    CK_MECHANISM m = { kind->sign, NULL, 0 };
    CK_BYTE data[200] = "to be signed";
    CK_BYTE signature[1024];
    CK_ULONG size = sizeof(signature);
    CK_RV rv = make_pair(kind, &yes, &public_key, &private_key);
    rv = rv != CKR_OK ? rv : sign(&m, private_key, data, sizeof(data), signature, &size);
    rv = rv != CKR_OK ? rv : verify(&m, public_key, data, sizeof(data), signature, size);
    (void)snprintf(name, sizeof(name), "%s signs and verifies", kind->name);
    want(CKR_OK, rv, name);
    data[0] ^= 1;
    (void)snprintf(name, sizeof(name), "%s: other data does not verify", kind->name);
    want(CKR_SIGNATURE_INVALID, verify(&m, public_key, data, sizeof(data), signature, size), name);
    (void)snprintf(name, sizeof(name), "%s: a short signature is refused", kind->name);
    want(CKR_SIGNATURE_LEN_RANGE, verify(&m, public_key, data, sizeof(data), signature, size - 1),
         name);
    (void)snprintf(name, sizeof(name), "%s: the private key is destroyed", kind->name);
    want(CKR_OK, p11->C_DestroyObject(session, private_key), name);
    (void)snprintf(name, sizeof(name), "%s: a destroyed key cannot sign", kind->name);
    want(CKR_KEY_HANDLE_INVALID, p11->C_SignInit(session, &m, private_key), name);
    want(CKR_OK, p11->C_DestroyObject(session, public_key), "a public key is destroyed");
}

static CK_RV make_aes(CK_ULONG bytes, CK_BBOOL *token, CK_OBJECT_HANDLE *key)
{
    CK_MECHANISM m = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_ATTRIBUTE list[] = { { CKA_TOKEN, token, 1 }, { CKA_VALUE_LEN, &bytes, sizeof(bytes) } };
    return p11->C_GenerateKey(session, &m, list, 2, key);
}

static CK_RV crypt_both(CK_MECHANISM *m,
                        CK_OBJECT_HANDLE key,
                        CK_OBJECT_HANDLE other,
                        CK_BYTE *data,
                        CK_ULONG size,
                        CK_BYTE *sealed,
                        CK_ULONG *sealed_size)
{
    CK_BYTE back[4096];
    CK_ULONG back_size = sizeof(back);
    CK_RV rv = p11->C_EncryptInit(session, m, key);
    rv = rv != CKR_OK ? rv : p11->C_Encrypt(session, data, size, sealed, sealed_size);
    rv = rv != CKR_OK ? rv : p11->C_DecryptInit(session, m, other);
    rv = rv != CKR_OK ? rv : p11->C_Decrypt(session, sealed, *sealed_size, back, &back_size);
    return rv != CKR_OK                                         ? rv
           : back_size == size && memcmp(back, data, size) == 0 ? CKR_OK
                                                                : CKR_DATA_INVALID;
}

static void test_gcm(CK_OBJECT_HANDLE key)
{
    CK_BYTE iv[12] = "twelve byte";
    CK_BYTE aad[4] = "aad";
    CK_GCM_PARAMS p = { iv, sizeof(iv), 96, aad, sizeof(aad), 128 };
    CK_MECHANISM m = { CKM_AES_GCM, &p, sizeof(p) };
    CK_BYTE data[1000] = "plain";
    CK_BYTE sealed[2048];
    CK_BYTE back[2048];
    CK_ULONG size = sizeof(sealed);
    CK_ULONG back_size = sizeof(back);
    want(CKR_OK, crypt_both(&m, key, key, data, sizeof(data), sealed, &size), "AES-GCM round trip");
    report(size == sizeof(data) + 16, "AES-GCM gives a tag of 16 bytes", size);
    sealed[3] ^= 1;
    CK_RV rv = p11->C_DecryptInit(session, &m, key);
    rv = rv != CKR_OK ? rv : p11->C_Decrypt(session, sealed, size, back, &back_size);
    want(CKR_ENCRYPTED_DATA_INVALID, rv, "AES-GCM: a flipped bit gives no plaintext");
    m.ulParameterLen -= sizeof(CK_ULONG);
    want(CKR_MECHANISM_PARAM_INVALID, p11->C_EncryptInit(session, &m, key),
         "AES-GCM: a short parameter is refused unread");
}

/* Tests round trips of AES modes with the standard PKCS#11 parameter structures. */
static void test_modes(CK_OBJECT_HANDLE key)
{
    CK_BYTE nonce[13] = "thirteen byt";
    CK_AES_CTR_PARAMS ctr = { 32, "sixteen bytes i" };
    struct ck_ccm_params ccm = { 64, nonce, sizeof(nonce), NULL, 0, 16 };
    CK_GCM_PARAMS gcm = { NULL, 0, 0, NULL, 0, 128 };
    const struct {
        const char *name;
        CK_MECHANISM m;
        CK_ULONG more;
    } modes[] = {
        { "AES-ECB round trip", { CKM_AES_ECB, NULL, 0 }, 0 },
        { "AES-CTR round trip", { CKM_AES_CTR, &ctr, sizeof(ctr) }, 0 },
        { "AES-CCM round trip", { CKM_AES_CCM, &ccm, sizeof(ccm) }, 16 },
        { "AES-GCM round trip with the core's IV", { CKM_AES_GCM, &gcm, sizeof(gcm) }, 28 },
    };
    for (unsigned i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        CK_MECHANISM m = modes[i].m;
        CK_BYTE data[64] = "plain";
        CK_BYTE sealed[200];
        CK_ULONG size = sizeof(data) + modes[i].more; /* the exact size of the ciphertext */
        want(CKR_OK, crypt_both(&m, key, key, data, sizeof(data), sealed, &size), modes[i].name);
    }
}

/* The longest plaintext gives a ciphertext of more than 64 KiB. */
static void test_longest(CK_MECHANISM m, CK_OBJECT_HANDLE key, const char *name)
{
    static CK_BYTE data[65535] = "plain", sealed[sizeof(data) + 28], back[sizeof(sealed)];
    CK_ULONG size = sizeof(sealed), got = sizeof(back);
    CK_RV rv = p11->C_EncryptInit(session, &m, key);
    rv = rv == CKR_OK ? p11->C_Encrypt(session, data, sizeof(data), sealed, &size) : rv;
    rv = rv == CKR_OK ? p11->C_DecryptInit(session, &m, key) : rv;
    rv = rv == CKR_OK ? p11->C_Decrypt(session, sealed, size, back, &got) : rv;
    report(rv == CKR_OK && got == sizeof(data) && memcmp(data, back, got) == 0, name, rv);
}

static void test_aead(CK_OBJECT_HANDLE aes)
{
    CK_BYTE nonce[12] = "twelve byte";
    CK_ULONG bytes = 32;
    CK_OBJECT_HANDLE key = 0;
    CK_ATTRIBUTE length = { CKA_VALUE_LEN, &bytes, sizeof(bytes) };
    CK_MECHANISM generate = { CKM_CHACHA20_KEY_GEN, NULL, 0 };
    struct ck_ccm_params ccm = { 65535, nonce, sizeof(nonce), NULL, 0, 16 };
    struct ck_chacha20_poly1305_params chacha = { nonce, sizeof(nonce), nonce, 3 };
    CK_GCM_PARAMS gcm = { NULL, 0, 0, NULL, 0, 128 };
    want(CKR_OK, p11->C_GenerateKey(session, &generate, &length, 1, &key),
         "a ChaCha20 key is made");
    test_longest((CK_MECHANISM){ CKM_AES_GCM, &gcm, sizeof(gcm) }, aes, "AES-GCM of 65,535 bytes");
    test_longest((CK_MECHANISM){ CKM_AES_CCM, &ccm, sizeof(ccm) }, aes, "AES-CCM of 65,535 bytes");
    test_longest((CK_MECHANISM){ CKM_CHACHA20_POLY1305, &chacha, sizeof(chacha) }, key,
                 "ChaCha20-Poly1305 of 65,535 bytes");
    (void)p11->C_DestroyObject(session, key);
}

static void test_macs(CK_OBJECT_HANDLE aes)
{
    CK_ULONG bytes = 32, ten = 10;
    CK_OBJECT_HANDLE key = 0;
    CK_ATTRIBUTE list[] = { { CKA_VALUE_LEN, &bytes, sizeof(bytes) },
                            { CKA_SIGN, &yes, 1 },
                            { CKA_VERIFY, &yes, 1 } };
    const struct {
        const char *name;
        CK_MECHANISM m;
        CK_ULONG size;
    } macs[] = {
        { "HMAC-SHA256 signs and verifies", { CKM_SHA256_HMAC, NULL, 0 }, 32 },
        { "HMAC-SHA3-512 signs and verifies", { CKM_SHA3_512_HMAC, NULL, 0 }, 64 },
        { "HMAC-SHA1 cut to ten bytes signs and verifies",
          { CKM_SHA_1_HMAC_GENERAL, &ten, sizeof(ten) },
          10 },
        { "an AES key for encryption makes no CMAC", { CKM_AES_CMAC, NULL, 0 }, 0 },
    };
    want(CKR_OK,
         p11->C_GenerateKey(session, &(CK_MECHANISM){ CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 }, list,
                            3, &key),
         "a generic secret is made");
    for (unsigned i = 0; i < sizeof(macs) / sizeof(macs[0]); i++) {
        CK_MECHANISM m = macs[i].m;
        CK_BYTE data[50] = "text", mac[64];
        CK_ULONG size = sizeof(mac);
        CK_RV rv = sign(&m, macs[i].size == 0 ? aes : key, data, sizeof(data), mac, &size);
        if (macs[i].size == 0) {
            want(CKR_KEY_FUNCTION_NOT_PERMITTED, rv, macs[i].name);
            continue;
        }
        rv = rv != CKR_OK ? rv : verify(&m, key, data, sizeof(data), mac, size);
        want(size == macs[i].size ? CKR_OK : CKR_DATA_INVALID, rv, macs[i].name);
    }
}

static void test_aes(void)
{
    CK_OBJECT_HANDLE key = 0;
    CK_OBJECT_HANDLE small = 0;
    CK_BYTE iv[16] = "sixteen bytes iv";
    CK_MECHANISM cbc = { CKM_AES_CBC, iv, sizeof(iv) };
    CK_MECHANISM pad = { CKM_AES_CBC_PAD, iv, sizeof(iv) };
    CK_BYTE data[64] = "plain";
    CK_BYTE sealed[2048];
    CK_ULONG size = sizeof(sealed);
    want(CKR_OK, make_aes(32, &yes, &key), "AES-256 is made");
    want(CKR_OK, make_aes(16, &no, &small), "AES-128 is made as a session object");
    want(CKR_KEY_SIZE_RANGE, make_aes(17, &no, &small), "AES of 17 bytes is refused");
    test_gcm(key);
    test_modes(key);
    test_aead(key);
    test_macs(key);
    want(CKR_OK, crypt_both(&cbc, key, key, data, sizeof(data), sealed, &size),
         "AES-CBC round trip");
    size = sizeof(sealed);
    want(CKR_OK, crypt_both(&pad, small, small, data, 13, sealed, &size),
         "AES-CBC-PAD round trip under the session key");
    want(CKR_KEY_TYPE_INCONSISTENT,
         p11->C_SignInit(session, &(CK_MECHANISM){ CKM_ECDSA, NULL, 0 }, key),
         "an AES key is of the wrong type for ECDSA");
    want(CKR_OK, p11->C_DestroyObject(session, key), "AES key destroyed");
}

/* -- multi-part operations -- */

#define PARTS_SIZE 200000u
#define SINGLE_PART_SIZE 65536u
static CK_BYTE parts_data[PARTS_SIZE], parts_sealed[PARTS_SIZE + 16], parts_back[PARTS_SIZE + 16];

typedef CK_RV (*part_call)(CK_SESSION_HANDLE, CK_BYTE_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG_PTR);
typedef CK_RV (*final_call)(CK_SESSION_HANDLE, CK_BYTE_PTR, CK_ULONG_PTR);

/* Runs a multi-part operation with growing chunks that are not aligned to the block size. */
static CK_RV in_parts(part_call part,
                      final_call final,
                      CK_BYTE *data,
                      CK_ULONG size,
                      CK_BYTE *out,
                      CK_ULONG *out_size)
{
    CK_ULONG done = 0, got = 0, chunk = 1;
    CK_RV rv = CKR_OK;
    for (*out_size = 0; rv == CKR_OK && done < size; done += chunk) {
        chunk = chunk * 7 + 2 < size - done ? chunk * 7 + 2 : size - done;
        got = size + 16 - *out_size;
        rv = part(session, data + done, chunk, out + *out_size, &got);
        *out_size += rv == CKR_OK ? got : 0;
    }
    got = size + 16 - *out_size;
    rv = rv == CKR_OK ? final(session, out + *out_size, &got) : rv;
    *out_size += rv == CKR_OK ? got : 0;
    return rv;
}

static void test_parts_of(CK_MECHANISM *m, CK_OBJECT_HANDLE key, const char *name)
{
    CK_ULONG size = 0, back = 0, first = SINGLE_PART_SIZE + 16;
    CK_RV rv = p11->C_EncryptInit(session, m, key);
    rv = rv != CKR_OK ? rv
                      : in_parts(p11->C_EncryptUpdate, p11->C_EncryptFinal, parts_data, PARTS_SIZE,
                                 parts_sealed, &size);
    want(CKR_OK, rv, name);
    rv = p11->C_EncryptInit(session, m, key);
    rv = rv != CKR_OK ? rv
                      : p11->C_Encrypt(session, parts_data, SINGLE_PART_SIZE, parts_back, &first);
    want(CKR_OK,
         rv != CKR_OK || memcmp(parts_back, parts_sealed, SINGLE_PART_SIZE) == 0 ? rv
                                                                                 : CKR_DATA_INVALID,
         "multi-part and single-part ciphertexts are equal");
    if (m->mechanism != CKM_AES_CBC_PAD) { /* padded decryption is buffered, up to a limit */
        rv = p11->C_DecryptInit(session, m, key);
        rv = rv != CKR_OK ? rv
                          : in_parts(p11->C_DecryptUpdate, p11->C_DecryptFinal, parts_sealed, size,
                                     parts_back, &back);
        want(CKR_OK,
             rv != CKR_OK || (back == PARTS_SIZE && memcmp(parts_back, parts_data, back) == 0)
                 ? rv
                 : CKR_DATA_INVALID,
             "multi-part decryption restores the plaintext");
    }
    memcpy(parts_back, parts_data, PARTS_SIZE);
    CK_ULONG got = 5, rest = 0;
    rv = p11->C_EncryptInit(session, m, key);
    rv = rv != CKR_OK ? rv : p11->C_EncryptUpdate(session, parts_data, 5, parts_back, &got);
    want(CKR_OK, rv != CKR_OK || got == 0 ? rv : CKR_DATA_INVALID,
         "C_EncryptUpdate returns nothing for a partial block");
    got = 15;
    want(CKR_BUFFER_TOO_SMALL,
         p11->C_EncryptUpdate(session, parts_back + 5, 11, parts_back + 5, &got),
         "C_EncryptUpdate refuses a short buffer");
    got = PARTS_SIZE;
    rv = p11->C_EncryptUpdate(session, parts_back + 5, PARTS_SIZE - 5, parts_back + 5, &got);
    memmove(parts_back, parts_back + 5, got);
    want(CKR_OK,
         rv != CKR_OK || (got == PARTS_SIZE && memcmp(parts_back, parts_sealed, got) == 0)
             ? rv
             : CKR_DATA_INVALID,
         "C_EncryptUpdate continues in place after a short buffer");
    rest = 16;
    want(CKR_OK, p11->C_EncryptFinal(session, parts_back, &rest), "C_EncryptFinal succeeds");
    report(rest == (m->mechanism == CKM_AES_CBC_PAD ? 16 : 0), "the last part is only padding",
           rest);
}

static void test_parts(void)
{
    CK_OBJECT_HANDLE key = 0;
    CK_BYTE iv[16] = "sixteen bytes iv";
    CK_MECHANISM ecb = { CKM_AES_ECB, NULL, 0 }, cbc = { CKM_AES_CBC, iv, 16 },
                 pad = { CKM_AES_CBC_PAD, iv, 16 };
    CK_ULONG got = 16;
    for (size_t i = 0; i < PARTS_SIZE; i++) {
        parts_data[i] = (CK_BYTE)(i * i >> 3);
    }
    want(CKR_OK, make_aes(32, &no, &key), "an AES key for multi-part encryption is made");
    test_parts_of(&ecb, key, "AES-ECB encrypts in parts");
    test_parts_of(&cbc, key, "AES-CBC encrypts in parts");
    test_parts_of(&pad, key, "AES-CBC-PAD encrypts in parts");
    CK_RV rv = p11->C_EncryptInit(session, &cbc, key);
    rv = rv != CKR_OK ? rv : p11->C_EncryptUpdate(session, parts_data, 15, parts_back, &got);
    got = 16;
    want(CKR_DATA_LEN_RANGE, rv != CKR_OK ? rv : p11->C_EncryptFinal(session, parts_back, &got),
         "AES-CBC: C_EncryptFinal refuses a partial block");
}

/* Java strips leading zeros from r and s, so verification must accept such shorter signatures. */
static void test_short_signature(void)
{
    CK_OBJECT_HANDLE public_key = 0, private_key = 0;
    CK_MECHANISM m = { CKM_ECDSA_SHA512, NULL, 0 };
    CK_BYTE data[8] = "data", s[132];
    CK_ULONG size = sizeof(s);
    CK_RV rv = make_pair(&pairs[5], &no, &public_key, &private_key);
    for (int i = 0; rv == CKR_OK && i < 200; i++, size = sizeof(s)) {
        rv = sign(&m, private_key, data, sizeof(data), s, &size);
        if (rv == CKR_OK && s[0] == 0 && s[66] == 0) {
            break;
        }
    }
    memmove(s, s + 1, 65);
    memmove(s + 65, s + 67, 65);
    want(CKR_OK, rv != CKR_OK ? rv : verify(&m, public_key, data, sizeof(data), s, 130),
         "a P-521 signature without leading zeros verifies");
    want(CKR_SIGNATURE_LEN_RANGE, verify(&m, public_key, data, sizeof(data), s, 129),
         "an ECDSA signature of odd length is refused");
    s[64] ^= 1;
    want(CKR_SIGNATURE_INVALID, verify(&m, public_key, data, sizeof(data), s, 130),
         "a shortened signature with a flipped bit is invalid");
}

static void test_oaep_and_pss(void)
{
    CK_OBJECT_HANDLE public_key = 0;
    CK_OBJECT_HANDLE private_key = 0;
    CK_RSA_PKCS_OAEP_PARAMS o = { CKM_SHA256, CKG_MGF1_SHA256, 1, NULL, 0 };
    CK_RSA_PKCS_PSS_PARAMS p = { CKM_SHA256, CKG_MGF1_SHA256, 32 };
    CK_MECHANISM oaep = { CKM_RSA_PKCS_OAEP, &o, sizeof(o) };
    CK_MECHANISM pss = { CKM_SHA256_RSA_PKCS_PSS, &p, sizeof(p) };
    CK_BYTE data[64] = "plain";
    CK_BYTE sealed[1024];
    CK_ULONG size = sizeof(sealed);
    want(CKR_OK, make_pair(&pairs[0], &yes, &public_key, &private_key), "an RSA key pair is made");
    want(CKR_OK, crypt_both(&oaep, public_key, private_key, data, sizeof(data), sealed, &size),
         "RSA-OAEP round trip");
    size = sizeof(sealed);
    want(CKR_OK, sign(&pss, private_key, data, sizeof(data), sealed, &size), "RSA-PSS signs");
    want(CKR_OK, verify(&pss, public_key, data, sizeof(data), sealed, size), "RSA-PSS verifies");
    CK_MECHANISM pkcs = { CKM_RSA_PKCS, NULL, 0 };
    size = sizeof(sealed);
    want(CKR_OK, crypt_both(&pkcs, public_key, private_key, data, sizeof(data), sealed, &size),
         "RSA PKCS#1 v1.5 round trip");
    CK_BYTE answers[2][256];
    CK_ULONG answer_size[2] = { sizeof(answers[0]), sizeof(answers[1]) };
    sealed[100] ^= 1;
    for (unsigned i = 0; i < 2; i++) {
        CK_RV rv = p11->C_DecryptInit(session, &pkcs, private_key);
        want(CKR_OK,
             rv != CKR_OK ? rv : p11->C_Decrypt(session, sealed, size, answers[i], &answer_size[i]),
             "RSA PKCS#1 v1.5: a corrupted ciphertext gives no error");
    }
    report(answer_size[0] == answer_size[1] && memcmp(answers[0], answers[1], answer_size[0]) == 0,
           "RSA PKCS#1 v1.5: implicit rejection is deterministic", answer_size[0]);
    CK_BYTE value[512];
    CK_ATTRIBUTE secret = { CKA_PRIVATE_EXPONENT, value, sizeof(value) };
    want(CKR_ATTRIBUTE_SENSITIVE, p11->C_GetAttributeValue(session, private_key, &secret, 1),
         "the private exponent stays in the core");
    (void)p11->C_DestroyObject(session, private_key);
    (void)p11->C_DestroyObject(session, public_key);
}

static void test_lengths(void)
{
    CK_OBJECT_HANDLE public_key = 0;
    CK_OBJECT_HANDLE private_key = 0;
    CK_MECHANISM m = { CKM_ECDSA, NULL, 0 };
    CK_BYTE data[32] = { 1 };
    CK_BYTE signature[64];
    CK_ULONG size = 0;
    want(CKR_OK, make_pair(&pairs[3], &no, &public_key, &private_key),
         "a session key pair is made");
    (void)p11->C_SignInit(session, &m, private_key);
    CK_RV rv = p11->C_Sign(session, data, sizeof(data), NULL, &size);
    report(rv == CKR_OK && size == 64, "a length query is answered and keeps the operation", rv);
    size = 10;
    want(CKR_BUFFER_TOO_SMALL, p11->C_Sign(session, data, sizeof(data), signature, &size),
         "a short buffer is reported and keeps the operation");
    size = sizeof(signature);
    want(CKR_OK, p11->C_Sign(session, data, sizeof(data), signature, &size),
         "C_Sign succeeds after a short buffer");
    want(CKR_OPERATION_NOT_INITIALIZED, p11->C_Sign(session, data, sizeof(data), signature, &size),
         "a successful C_Sign ends the operation");
    want(CKR_OK, p11->C_DestroyObject(session, private_key), "a session object is destroyed");
}

static void test_find(void)
{
    CK_OBJECT_HANDLE found[8];
    CK_ULONG count = 9;
    CK_OBJECT_CLASS odd = 0x80001234UL;
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &odd, sizeof(odd) } };
    CK_RV rv = p11->C_FindObjectsInit(session, list, 1);
    rv = rv != CKR_OK ? rv : p11->C_FindObjects(session, found, 8, &count);
    report(rv == CKR_OK && count == 0,
           "a search for an unknown class finds nothing, without an error", rv);
    (void)p11->C_FindObjectsFinal(session);
}

static void test_fork(void)
{
    const pid_t child = fork();
    if (child == 0) {
        CK_ULONG count = 0;
        const int good =
            p11->C_GetSlotList(CK_TRUE, NULL, &count) == CKR_CRYPTOKI_NOT_INITIALIZED &&
            p11->C_Initialize(NULL) == CKR_OK &&
            p11->C_GetSlotList(CK_TRUE, NULL, &count) == CKR_OK && count == 1 &&
            p11->C_Finalize(NULL) == CKR_OK;
        _exit(good ? 0 : 1);
    }
    int status = 1;
    (void)waitpid(child, &status, 0);
    report(status == 0, "a forked child starts clean", (CK_RV)status);
    CK_SESSION_INFO info;
    want(CKR_OK, p11->C_GetSessionInfo(session, &info), "the parent's session survives a fork");
    CK_BYTE random[16];
    want(CKR_OK, p11->C_GenerateRandom(session, random, sizeof(random)),
         "the parent's connection survives a fork");
}

static int start(const char *module, const char *path)
{
    CK_SLOT_ID slot = 0;
    CK_ULONG count = 1;
    void *library = dlopen(module, RTLD_NOW);
    CK_C_GetFunctionList get = NULL;
    FILE *f = fopen(path, "r");
    if (library == NULL || f == NULL || fgets(pin, sizeof(pin), f) == NULL) {
        return 1;
    }
    (void)fclose(f);
    pin[strcspn(pin, "\n")] = 0;
    *(void **)&get = dlsym(library, "C_GetFunctionList");
    if (get == NULL || get(&p11) != CKR_OK || p11->C_Initialize(NULL) != CKR_OK) {
        return 1;
    }
    want(CKR_CRYPTOKI_ALREADY_INITIALIZED, p11->C_Initialize(NULL),
         "a second C_Initialize is refused");
    want(CKR_OK, p11->C_GetSlotList(CK_TRUE, &slot, &count), "C_GetSlotList returns one slot");
    want(CKR_OK,
         p11->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &session),
         "a session opens");
    want(CKR_PIN_INCORRECT, p11->C_Login(session, CKU_USER, wrong, 11), "a wrong PIN is refused");
    CK_BBOOL token = CK_TRUE;
    CK_ATTRIBUTE list[] = { { CKA_TOKEN, &token, 1 } };
    CK_OBJECT_HANDLE key = 0;
    want(CKR_USER_NOT_LOGGED_IN,
         p11->C_GenerateKey(session, &(CK_MECHANISM){ CKM_AES_KEY_GEN, NULL, 0 }, list, 1, &key),
         "key generation needs a login");
    want(CKR_OK, p11->C_Login(session, CKU_USER, (CK_BYTE *)pin, strlen(pin)), "the user logs in");
    return 0;
}

int main(int argc, char **argv)
{
    if (argc != 3 || start(argv[1], argv[2]) != 0) {
        printf("not ok module: start\n");
        return 1;
    }
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        test_pair(&pairs[i]);
    }
    test_aes();
    test_parts();
    test_short_signature();
    test_oaep_and_pss();
    test_lengths();
    test_find();
    test_fork();
    want(CKR_OK, p11->C_Logout(session), "C_Logout succeeds");
    want(CKR_OK, p11->C_CloseSession(session), "C_CloseSession succeeds");
    want(CKR_OK, p11->C_Finalize(NULL), "C_Finalize succeeds");
    return failed;
}
