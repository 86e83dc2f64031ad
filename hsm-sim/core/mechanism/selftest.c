/* SPDX-License-Identifier: Apache-2.0 */
/* The known-answer tests that the core runs at startup. The vectors come from FIPS 180-4 and 197,
 * SP 800-38A to D and 800-108, RFC 3394, 3610, 4231, 5869, 6979, 7748 and 8032, C2SP's XAES, NIST's
 * ECDH, and the draft that fastkey_implicit.c cites. Those for scrypt and X9.63 were computed by
 * another implementation. Those for ML-KEM, ML-DSA and SLH-DSA, which run if OpenSSL has them, come
 * from OpenSSL's command line, with seeds of counting bytes. */
#include "hsm-sim/core/mechanism/selftest.h"

#include <string.h>

#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "base/log.h"
#include "hsm-sim/core/mechanism/selftest_key.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"

#define OUT 512u
#define ROW_TEXT 512u

struct test_output {
    uint8_t bytes[OUT];
    size_t size;
};
typedef enum err (*test_cb)(struct mech *m, struct test_output *out);

/* Decodes one of this file's hex constants into the buffer. */
static struct bytes hex(const char *s, uint8_t *buffer)
{
    size_t n = strlen(s) / 2;
    if (hex_to(s, buffer, n) == ERR_OK) {
        return bytes_of(buffer, n);
    }
    return bytes_of(buffer, 0);
}

static const uint8_t counting[32] = { 0,  1,  2,  3,  4,  5,  6,  7,  8,  9,  10,
                                      11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21,
                                      22, 23, 24, 25, 26, 27, 28, 29, 30, 31 };
#define SP_800_38_KEY "2b7e151628aed2a6abf7158809cf4f3c"
#define SP_800_38_TEXT "6bc1bee22e409f96e93d7e117393172a"

/* Runs one operation through the worker's mechanism table. */
static enum err operate(struct mech *m,
                        uint64_t mechanism,
                        enum mech_op op,
                        const struct key_info *key,
                        struct mech_call *c,
                        struct test_output *out)
{
    c->row = mech_find(mechanism);
    c->key = key;
    c->out = out->bytes;
    c->capacity = sizeof out->bytes;
    if (c->row == NULL) {
        return ERR_MECHANISM;
    }
    TRY(mech_run(m, op, c));
    out->size = c->size;
    return ERR_OK;
}

static struct key_info secret(unsigned type, struct bytes key)
{
    return (struct key_info){ .class = SEAL_CLASS_SECRET,
                              .type = (uint16_t)type,
                              .bits = (uint16_t)(8 * key.size),
                              .material = key };
}

/* -- hashes, HMAC and KDFs -- */

static enum err sha256(struct mech *m, struct test_output *out)
{
    struct bytes abc = bytes_of_text("abc");
    (void)m;
    digest_sha256(&abc, 1, out->bytes);
    out->size = DIGEST_SIZE;
    return ERR_OK;
}

static enum err hash(struct mech *m, unsigned which, struct test_output *out)
{
    const struct mech_row row = { .hash = (uint8_t)which };
    const struct mech_call c = { .row = &row, .data = bytes_of_text("abc") };
    struct bytes digest;
    TRY(mech_digest(m, &c, 0, out->bytes, &digest));
    out->size = digest.size;
    return ERR_OK;
}

static enum err sha512(struct mech *m, struct test_output *out)
{
    TRY(hash(m, HASH_SHA512, out));
    out->size = 32;
    return ERR_OK;
}

static enum err sha3(struct mech *m, struct test_output *out)
{
    return hash(m, HASH_SHA3_256, out);
}

/* Tests SHA-1, SHA-256 and SHA-512, exporting and importing the state in mid-message. */
static enum err resumed_hashes(struct mech *m, struct test_output *out)
{
    static const size_t sizes[] = { 20, 32, 64 };
    uint8_t state[FASTKEY_DIGEST_STATE];
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        TRY(fastkey_digest_begin(m->digest, sizes[i]));
        TRY(fastkey_digest_add(m->digest, bytes_of_text("a")));
        fastkey_digest_export(m->digest, state);
        TRY(fastkey_digest_import(m->digest, sizes[i], state));
        TRY(fastkey_digest_add(m->digest, bytes_of_text("bc")));
        TRY(fastkey_digest_end(m->digest, out->bytes + out->size));
        out->size += sizes[i];
    }
    return ERR_OK;
}

static enum err hmac(struct mech *m, struct test_output *out)
{
    const struct key_info key = secret(SEAL_KEY_GENERIC, bytes_of_text("Jefe"));
    struct mech_call c = { .data = bytes_of_text("what do ya want for nothing?") };
    return operate(m, CKM_SHA256_HMAC, MECH_SIGN, &key, &c, out);
}

static enum err hkdf(struct mech *m, struct test_output *out)
{
    static const uint8_t ikm[22] = { 11, 11, 11, 11, 11, 11, 11, 11, 11, 11, 11,
                                     11, 11, 11, 11, 11, 11, 11, 11, 11, 11, 11 };
    uint8_t info[10];
    BUF_SCOPED p = { 0 };
    const struct key_info key = secret(SEAL_KEY_GENERIC, bytes_of(ikm, sizeof ikm));
    const struct mechanism_hkdf wire = { true, true, CKM_SHA256, bytes_of(counting, 13),
                                         hex("f0f1f2f3f4f5f6f7f8f9", info) };
    struct mech_call c = { .wanted = 42 };
    TRY(mechanism_hkdf_append(&p, &wire));
    c.parameter = buf_bytes(&p);
    return operate(m, CKM_HKDF_DERIVE, MECH_DERIVE, &key, &c, out);
}

static enum err kbkdf(struct mech *m, struct test_output *out)
{
    uint8_t buffer[2][64];
    BUF_SCOPED p = { 0 };
    const struct key_info key =
        secret(SEAL_KEY_GENERIC,
               hex("dd1d91b7d90b2bd3138533ce92b272fbf8a369316aefe242e659cc0ae238afe0", buffer[0]));
    const struct mechanism_kbkdf prf = { .prf = CKM_SHA256_HMAC };
    const struct mechanism_chunk counter = { .kind = MECHANISM_CHUNK_COUNTER, .bits = 32 };
    const struct mechanism_chunk fixed = {
        .kind = MECHANISM_CHUNK_BYTES,
        .bytes = hex("01322b96b30acd197979444e468e1c5c6859bf1b1cf951b7e725303e237e46b8"
                     "64a145fab25e517b08f8683d0315bb2911d80a0e8aba17f3b413faac",
                     buffer[1]),
    };
    struct mech_call c = { .wanted = 16 };
    TRY(mechanism_kbkdf_append(&p, &prf));
    TRY(mechanism_chunk_append(&p, &counter));
    TRY(mechanism_chunk_append(&p, &fixed));
    c.parameter = buf_bytes(&p);
    return operate(m, CKM_SP800_108_COUNTER_KDF, MECH_DERIVE, &key, &c, out);
}

static enum err scrypt(struct mech *m, struct test_output *out)
{
    (void)m;
    out->size = 32;
    return crypt_scrypt(bytes_of_text("password"), bytes_of_text("NaCl"), 4, out->bytes, out->size);
}

/* -- AES ---------------------------------------------------------------------------------- */

static enum err xaes(struct mech *m, struct test_output *out)
{
    uint8_t key[CRYPT_KEY], nonce[CRYPT_NONCE];
    struct bytes plain = bytes_of_text("XAES-256-GCM");
    (void)m;
    memset(key, 1, sizeof key);
    memcpy(nonce, "ABCDEFGHIJKLMNOPQRSTUVWX", sizeof nonce);
    out->size = plain.size + CRYPT_TAG;
    return xaes_seal_once(key, nonce, bytes_of(NULL, 0), plain, out->bytes,
                          out->bytes + plain.size);
}

static enum err ecb(struct mech *m, struct test_output *out)
{
    uint8_t plain[16];
    const struct key_info key = secret(SEAL_KEY_AES, bytes_of(counting, 16));
    struct mech_call c = { .data = hex("00112233445566778899aabbccddeeff", plain) };
    return operate(m, CKM_AES_ECB, MECH_ENCRYPT, &key, &c, out);
}

/* Tests AES decryption, because the other tests only encrypt. */
static enum err cbc(struct mech *m, struct test_output *out)
{
    uint8_t buffer[2][16];
    const struct key_info key = secret(SEAL_KEY_AES, hex(SP_800_38_KEY, buffer[0]));
    struct mech_call c = { .parameter = bytes_of(counting, 16),
                           .data = hex("7649abac8119b246cee98e9b12e9197d", buffer[1]) };
    return operate(m, CKM_AES_CBC, MECH_DECRYPT, &key, &c, out);
}

static enum err gcm(struct mech *m, struct test_output *out)
{
    static const uint8_t zero[32];
    BUF_SCOPED p = { 0 };
    const struct key_info key = secret(SEAL_KEY_AES, bytes_of(zero, 32));
    const struct mechanism_gcm wire = { 128, bytes_of(zero, 12), bytes_of(NULL, 0) };
    struct mech_call c = { .data = bytes_of(zero, 16) };
    TRY(mechanism_gcm_append(&p, &wire));
    c.parameter = buf_bytes(&p);
    return operate(m, CKM_AES_GCM, MECH_ENCRYPT, &key, &c, out);
}

static enum err chacha(struct mech *m, struct test_output *out)
{
    BUF_SCOPED p = { 0 };
    const struct key_info key = secret(SEAL_KEY_CHACHA20, bytes_of(counting, 32));
    const struct mechanism_gcm wire = { 128, bytes_of(counting, 12), bytes_of(counting, 8) };
    struct mech_call c = { .data = bytes_of(counting, 12) };
    TRY(mechanism_gcm_append(&p, &wire));
    c.parameter = buf_bytes(&p);
    return operate(m, CKM_CHACHA20_POLY1305, MECH_ENCRYPT, &key, &c, out);
}

static enum err ccm(struct mech *m, struct test_output *out)
{
    uint8_t buffer[2][16];
    BUF_SCOPED p = { 0 };
    const struct key_info key =
        secret(SEAL_KEY_AES, hex("c0c1c2c3c4c5c6c7c8c9cacbcccdcecf", buffer[0]));
    const struct mechanism_gcm wire = { 64, hex("00000003020100a0a1a2a3a4a5", buffer[1]),
                                        bytes_of(counting, 8) };
    struct mech_call c = { .data = bytes_of(counting + 8, 23) };
    TRY(mechanism_gcm_append(&p, &wire));
    c.parameter = buf_bytes(&p);
    return operate(m, CKM_AES_CCM, MECH_ENCRYPT, &key, &c, out);
}

static enum err cmac(struct mech *m, struct test_output *out)
{
    uint8_t buffer[2][16];
    const struct key_info key = secret(SEAL_KEY_AES, hex(SP_800_38_KEY, buffer[0]));
    struct mech_call c = { .data = hex(SP_800_38_TEXT, buffer[1]) };
    return operate(m, CKM_AES_CMAC, MECH_SIGN, &key, &c, out);
}

static enum err wrap(struct mech *m, struct test_output *out)
{
    uint8_t plain[16];
    const struct key_info key = secret(SEAL_KEY_AES, bytes_of(counting, 16));
    struct mech_call c = { .data = hex("00112233445566778899aabbccddeeff", plain) };
    return operate(m, CKM_AES_KEY_WRAP, MECH_WRAP, &key, &c, out);
}

/* -- curves ------------------------------------------------------------------------------- */

static enum err x25519(struct mech *m, struct test_output *out)
{
    uint8_t buffer[2][32];
    (void)m;
    out->size = 32;
    return x25519_shared(
        hex("a546e36bf0527c9d3b16154b82465edd62144c0ac1fc5a18506a2244ba449ac4", buffer[0]).data,
        hex("e6db6867583030db3594c1a424b15f7c726624ec26b3353b10a903a6d0ab1c4c", buffer[1]).data,
        out->bytes);
}

static enum err ed25519(struct mech *m, struct test_output *out)
{
    uint8_t material[64];
    const struct key_info key = {
        .class = SEAL_CLASS_PRIVATE,
        .type = SEAL_KEY_EDWARDS,
        .bits = SEAL_CURVE_ED25519,
        .material = hex("9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60"
                        "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a",
                        material),
    };
    struct mech_call c = { .data = bytes_of_text("") };
    return operate(m, CKM_EDDSA, MECH_SIGN, &key, &c, out);
}

static const char rfc6979_key[] =
    "c9afa9d845ba75166b5c215767b1d6934e50c3db36e89b127b8a622b120f6721"
    "0460fed4ba255a9d31c961eb74c6356d68c049b8923b61fa6ce669622e60f29fb6"
    "7903fe1008b8bc99a41ae9e95628bc64f2f1b20c2d7e9f5177a3c294d4462299";
static const char rfc6979_signature[] =
    "efd48b2aacb6a8fd1140dd9cd45e81d69d2c877b56aaf991c34d0ea84eaf3716"
    "f7cb1c942d657c41d436c7a1b6e29f65f3e900dbb9aff4064dc4ab2f843acda8";

static struct key_info p256(uint8_t buffer[97])
{
    return (struct key_info){ .class = SEAL_CLASS_PRIVATE,
                              .type = SEAL_KEY_EC,
                              .bits = SEAL_CURVE_P256,
                              .material = hex(rfc6979_key, buffer) };
}

/* ECDSA is randomized, so this verifies a known signature, then signs and verifies a new one. */
static enum err ecdsa(struct mech *m, struct test_output *out)
{
    uint8_t buffer[97], sig[64];
    const struct key_info key = p256(buffer);
    struct mech_call verify = { .data = bytes_of_text("sample"),
                                .signature = hex(rfc6979_signature, sig) };
    struct mech_call sign = { .data = bytes_of_text("sample"), .check = true };
    TRY(operate(m, CKM_ECDSA_SHA256, MECH_VERIFY, &key, &verify, out));
    TRY(operate(m, CKM_ECDSA_SHA256, MECH_SIGN, &key, &sign, out));
    out->bytes[0] = 1;
    out->size = 1;
    return ERR_OK;
}

/* NIST's first P-256 vector. The result is the raw secret followed by its X9.63 derivation. */
static enum err ecdh(struct mech *m, struct test_output *out)
{
    uint8_t material[97] = { 0 }, point[65];
    struct test_output z;
    struct key_info key = {
        .class = SEAL_CLASS_PRIVATE,
        .type = SEAL_KEY_EC,
        .bits = SEAL_CURVE_P256,
        .material = bytes_of(material, sizeof material),
    };
    struct mechanism_ecdh wire = {
        .kdf = CKD_NULL,
        .point = hex("04700c48f77f56584c5cc632ca65640db91b6bacce3a4df6b42ce7cc838833d287"
                     "db71e509e3fd9b060ddb20ba5c51dcc5948d46fbf640dfe0441782cab85fa4ac",
                     point),
    };
    (void)hex("7d7dc5f71eb29ddaf80d6214632eeae03d9058af1fb6d22ed80badb62bc1a534", material);
    TRY(fastkey_ec_public(m->ec, SEAL_CURVE_P256, bytes_of(material, 32), material + 32));
    for (unsigned i = 0; i < 2; i++) {
        BUF_SCOPED p = { 0 };
        struct mech_call c = { .wanted = 32 };
        TRY(mechanism_ecdh_append(&p, &wire));
        c.parameter = buf_bytes(&p);
        struct test_output *result = i == 0 ? out : &z;
        TRY(operate(m, CKM_ECDH1_DERIVE, MECH_DERIVE, &key, &c, result));
        wire.kdf = CKD_SHA256_KDF;
        wire.shared = bytes_of_text("ringkeep");
    }
    memcpy(out->bytes + 32, z.bytes, 32);
    out->size = 64;
    return ERR_OK;
}

/* -- RSA ------------------------------------------------------------------------------------ */

static const struct key_info rsa_key = {
    .class = SEAL_CLASS_PRIVATE,
    .type = SEAL_KEY_RSA,
    .bits = 2048,
    .material = { selftest_rsa, sizeof selftest_rsa },
};

static enum err rsa_sign(struct mech *m, struct test_output *out)
{
    struct mech_call c = { .data = bytes_of_text("self-test") };
    struct bytes signature;
    TRY(operate(m, CKM_SHA256_RSA_PKCS, MECH_SIGN, &rsa_key, &c, out));
    signature = bytes_of(out->bytes, out->size);
    digest_sha256(&signature, 1, out->bytes);
    out->size = DIGEST_SIZE;
    return ERR_OK;
}

static enum err rsa_decrypt(struct mech *m, struct test_output *out)
{
    struct mech_call c = { .data = bytes_of(selftest_rsa_cipher, sizeof selftest_rsa_cipher) };
    return operate(m, CKM_RSA_PKCS, MECH_DECRYPT, &rsa_key, &c, out);
}

/* -- post-quantum algorithms, if OpenSSL has them -- */

static struct key_info counting_seed_key(unsigned type,
                                         unsigned set,
                                         uint8_t buffer[2 * sizeof counting])
{
    memcpy(buffer, counting, sizeof counting);
    memcpy(buffer + sizeof counting, counting, sizeof counting);
    return (struct key_info){ .class = SEAL_CLASS_PRIVATE,
                              .type = (uint16_t)type,
                              .bits = (uint16_t)set,
                              .material = bytes_of(buffer, pqc_find(type, set)->private_size) };
}

/* Decapsulates an invalid ciphertext, which yields a known secret by implicit rejection. */
static enum err ml_kem(struct mech *m, struct test_output *out)
{
    static const uint8_t zeros[768];
    uint8_t buffer[2 * sizeof counting];
    const struct key_info key = counting_seed_key(SEAL_KEY_ML_KEM, CKP_ML_KEM_512, buffer);
    struct mech_call c = { .data = bytes_of(zeros, sizeof zeros) };
    return operate(m, CKM_ML_KEM, MECH_DECAPSULATE, &key, &c, out);
}

static enum err ml_dsa(struct mech *m, struct test_output *out)
{
    uint8_t buffer[2 * sizeof counting], signature[2420];
    BUF_SCOPED p = { 0 };
    const struct key_info key = counting_seed_key(SEAL_KEY_ML_DSA, CKP_ML_DSA_44, buffer);
    const struct mechanism_signing wire = { .hedge = CKH_DETERMINISTIC_REQUIRED };
    struct mech_call c = { .row = mech_find(CKM_ML_DSA),
                           .key = &key,
                           .data = bytes_of_text("self-test"),
                           .out = signature,
                           .capacity = sizeof signature };
    TRY(mechanism_signing_append(&p, &wire));
    c.parameter = buf_bytes(&p);
    TRY(mech_run(m, MECH_SIGN, &c));
    const struct bytes made = bytes_of(signature, c.size);
    digest_sha256(&made, 1, out->bytes);
    out->size = DIGEST_SIZE;
    return ERR_OK;
}

/* Only checks the public key against its seeds. Signing is too slow for startup, and every
 * signature is verified anyway. */
static enum err slh_dsa(struct mech *m, struct test_output *out)
{
    const struct pqc_row *set = pqc_find(SEAL_KEY_SLH_DSA, CKP_SLH_DSA_SHA2_128F);
    uint8_t private[64];
    memcpy(private, counting, sizeof counting);
    memcpy(private + sizeof counting, counting, 16);
    (void)hex("616d5ec9bd766093d80bae05c24836df", private + 48);
    out->size = set->public_size;
    return fastkey_pqc_public(m->pqc, set, bytes_of(private, sizeof private), out->bytes);
}

/* -- randomness -- */

static enum err randomness(struct mech *m, struct test_output *out)
{
    uint8_t a[32], b[32];
    (void)m;
    TRY(crypt_random(a, sizeof a));
    TRY(crypt_random(b, sizeof b));
    out->bytes[0] = !memory_equal(a, b, 32) && !bytes_all_zero(bytes_of(a, 32)) &&
                    !bytes_all_zero(bytes_of(b, 32));
    out->size = 1;
    return ERR_OK;
}

/* -- the table -------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    test_cb run;
    const char *answer;
} rows[] = {
    { "SHA-256", sha256, "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad" },
    { "SHA-512", sha512, "ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a" },
    { "SHA-3", sha3, "3a985da74fe225b2045c172d6bd390bd855f086e3e9d525b46bfe24511431532" },
    { "hashes in parts", resumed_hashes,
      "a9993e364706816aba3e25717850c26c9cd0d89dba7816bf8f01cfea414140de5dae2223b00361a3"
      "96177a9cb410ff61f20015adddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee6"
      "4b55d39a2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f" },
    { "HMAC", hmac, "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843" },
    { "HKDF", hkdf,
      "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf34007208d5b887185865" },
    { "SP 800-108", kbkdf, "10621342bfb0fd40046c0e29f2cfdbf0" },
    { "scrypt", scrypt, "f5dfb3972e7908b22410c5c5f3788907cdbd1a79971b12277502bd4a77e6d5d3" },
    { "XAES-256-GCM", xaes, "ce546ef63c9cc60765923609b33a9a1974e96e52daf2fcf7075e2271" },
    { "AES-ECB", ecb, "69c4e0d86a7b0430d8cdb78070b4c55a" },
    { "AES-CBC", cbc, SP_800_38_TEXT },
    { "AES-GCM", gcm, "cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919" },
    { "ChaCha20-Poly1305", chacha, "89fa0a032d12a347bf8a35f82b7d9a2bfd65f48a699f99c8d5cd495a" },
    { "AES-CCM", ccm, "588c979a61c663d2f066d0c2c0f989806d5f6b61dac38417e8d12cfdf926e0" },
    { "AES-CMAC", cmac, "070a16b46b4d4144f79bdd9dd04a287c" },
    { "AES key wrap", wrap, "1fa68b0a8112b447aef34bd8fb5a7b829d3e862371d2cfe5" },
    { "X25519", x25519, "c3da55379de9c6908e94ea4df28d084f32eccf03491c71f754b4075577a28552" },
    { "Ed25519", ed25519,
      "e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e065224901555"
      "fb8821590a33bacc61e39701cf9b46bd25bf5f0595bbe24655141438e7a100b" },
    { "ECDSA", ecdsa, "01" },
    { "ECDH", ecdh,
      "46fc62106420ff012e54a434fbdd2d25ccc5852060561e68040dd7778997bd7b"
      "1a7a192953fa78c1db84fb1e9793b5769e7b8b5e789058abb359bf82b708f866" },
    { "RSA signature", rsa_sign,
      "ff75b0f61fbdce190a143af0eb64eb2dddd4ec77027d526a340fa59bbb2f05f5" },
    { "RSA decryption", rsa_decrypt, "af9ac70191c92413cb9f2d" },
    { "ML-KEM", ml_kem, "750a66946dd1a6bd6297724e59a789ad38f85ca4cd9e3e67bc1cc7a979fb0cf6" },
    { "ML-DSA", ml_dsa, "2b0b1b6ed6b0927062bad18815d04d9d1a2e81b2bd5ffb6e4853b5e24c277398" },
    { "SLH-DSA", slh_dsa, "000102030405060708090a0b0c0d0e0f616d5ec9bd766093d80bae05c24836df" },
    { "random", randomness, "01" },
};
#define ROWS (sizeof rows / sizeof rows[0])

static bool row_passes(struct mech *m, unsigned i, bool spoiled)
{
    struct test_output out = { .size = 0 };
    uint8_t buffer[ROW_TEXT / 2];
    struct bytes answer = hex(rows[i].answer, buffer);
    const enum err e = rows[i].run(m, &out);
    bool good = e == ERR_OK;
    if (e == ERR_ALGORITHM) {
        return !spoiled;
    }
    if (spoiled) {
        buffer[0] ^= 1;
    }
    good = good && answer.size > 0 && bytes_equal(answer, bytes_of(out.bytes, out.size));
    bytes_wipe(&out, sizeof out);
    return good;
}

enum err selftest_run(struct mech *m, unsigned spoiled, const char **what)
{
    for (unsigned i = 0; i < ROWS; i++) {
        if (!row_passes(m, i, i == spoiled)) {
            *what = rows[i].name;
            return ERR_SELF_TEST;
        }
    }
    return ERR_OK;
}

enum err selftest_alone(unsigned spoiled, unsigned *abilities)
{
    struct mech m = { 0 };
    const char *what = "the library";
    enum err e = ERR_SELF_TEST;
    if (crypt_init() == ERR_OK && mech_open(&m) == ERR_OK) {
        e = selftest_run(&m, spoiled, &what);
    }
    if (e == ERR_OK) {
        *abilities = fastkey_pqc_abilities(m.pqc);
    } else {
        *abilities = 0;
    }
    mech_close(&m);
    if (e != ERR_OK) {
        log_error("self-test %s failed; the core now accepts only status requests", what);
    }
    return e;
}
