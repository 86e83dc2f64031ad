/* SPDX-License-Identifier: Apache-2.0 */
/* Attacks 33 to 42 and 46 to 48: what mechanisms reveal and what they accept. */
#include <string.h>

#include "tests/attacks/attacks.h"

/* The return value and output of one operation. */
struct op_result {
    CK_RV rv;
    CK_BYTE bytes[512];
    CK_ULONG size;
};

static void run_operation(const struct face *f,
                          enum face_act act,
                          CK_MECHANISM *m,
                          const struct face_object *key,
                          struct face_data in,
                          struct op_result *out)
{
    struct face_data got = { out->bytes, sizeof out->bytes };
    out->rv = f->operate(act, m, key, in, &got);
    out->size = got.size;
}

static CK_RSA_PKCS_OAEP_PARAMS oaep_parameter = { CKM_SHA256, CKG_MGF1_SHA256, CKZ_DATA_SPECIFIED,
                                                  NULL, 0 };
static CK_MECHANISM oaep = { CKM_RSA_PKCS_OAEP, &oaep_parameter, sizeof oaep_parameter };
static CK_MECHANISM pkcs = { CKM_RSA_PKCS, NULL, 0 };

#define PAIR_OF_FACE __attribute__((cleanup(drop_pair))) struct pair
struct pair {
    struct face_object key[2];
};
static void drop_pair(struct pair *p)
{
    face_object_drop(&p->key[0]);
    face_object_drop(&p->key[1]);
}

/* Changes one ciphertext byte other than the first, so that the value stays below the modulus. */
static void maul(struct face_data c, unsigned i)
{
    c.data[1 + i % (c.size - 1)] ^= (CK_BYTE)(1 + i);
}

/* Implicit rejection: a corrupted ciphertext must decrypt without an error, to the same wrong
 * plaintext each time. */
void row_33(struct attack *a, const struct face *f)
{
    PAIR_OF_FACE p = { { { 0 }, { 0 } } };
    CK_BYTE text[16] = "the true answer";
    struct op_result c = { 0 }, plain = { 0 }, once, again;
    CK_ATTRIBUTE seals[] = { YES(CKA_ENCRYPT) }, opens[] = { YES(CKA_DECRYPT) };
    attack_twin(a, attack_make_rsa(f, 2048, LIST(seals), LIST(opens), p.key), "a pair");
    run_operation(f, FACE_ENCRYPT, &pkcs, &p.key[0], (struct face_data){ text, 16 }, &c);
    attack_twin(a, c.rv, "encrypted");
    run_operation(f, FACE_DECRYPT, &pkcs, &p.key[1], (struct face_data){ c.bytes, c.size }, &plain);
    attack_twin(a, plain.rv, "decrypted");
    attack_must(a, plain.size == 16 && memcmp(plain.bytes, text, 16) == 0, "the plaintext matches");
    for (unsigned i = 0; i < 40; i++) {
        struct op_result bad = c;
        bad.bytes[0] = 0;
        maul((struct face_data){ bad.bytes, bad.size }, i);
        run_operation(f, FACE_DECRYPT, &pkcs, &p.key[1], (struct face_data){ bad.bytes, bad.size },
                      &once);
        run_operation(f, FACE_DECRYPT, &pkcs, &p.key[1], (struct face_data){ bad.bytes, bad.size },
                      &again);
        attack_must(a, once.rv == CKR_OK && again.rv == CKR_OK,
                    "a mauled block gets the answer of a right one");
        attack_must(a, once.size == again.size && memcmp(once.bytes, again.bytes, once.size) == 0,
                    "a corrupted block always decrypts alike");
        attack_must(a, once.size != 16 || memcmp(once.bytes, text, 16) != 0,
                    "a corrupted block does not yield the message");
    }
    run_operation(f, FACE_DECRYPT, &pkcs, &p.key[1], (struct face_data){ c.bytes, 255 }, &once);
    attack_refused(a, once.rv, "a block of another size", CKR_DATA_LEN_RANGE,
                   CKR_ENCRYPTED_DATA_LEN_RANGE, CKR_ENCRYPTED_DATA_INVALID);
}

#define AES_TEMPLATE(...)                                                                          \
    {                                                                                              \
        VALUE(CKA_CLASS, attack_secret), VALUE(CKA_KEY_TYPE, attack_aes), NO(CKA_TOKEN),           \
            __VA_ARGS__                                                                            \
    }

void row_34(struct attack *a, const struct face *f)
{
    PAIR_OF_FACE p = { { { 0 }, { 0 } } };
    OBJECT_OF_FACE out = { 0 };
    CK_BYTE block[256] = { 0 };
    CK_ATTRIBUTE wraps[] = { YES(CKA_WRAP) }, unwraps[] = { YES(CKA_UNWRAP) },
                 list[] = AES_TEMPLATE(YES(CKA_ENCRYPT));
    attack_twin(a, attack_make_rsa(f, 2048, LIST(wraps), LIST(unwraps), p.key),
                "a pair that unwraps");
    CK_RV first = CKR_OK;
    for (unsigned i = 0; i < 8; i++) {
        block[1 + i] = (CK_BYTE)(i + 1);
        const CK_RV rv =
            f->unwrap(&pkcs, &p.key[1], (struct face_data){ block, sizeof block - (i == 7) },
                      LIST(list), &out);
        attack_refused(a, rv, "PKCS#1 v1.5 unwraps", CKR_MECHANISM_INVALID, 0, 0);
        first = i == 0 ? rv : first;
        attack_must(a, rv == first, "every unwrap fails with the same error");
    }
}

void row_35(struct attack *a, const struct face *f)
{
    PAIR_OF_FACE p = { { { 0 }, { 0 } } };
    CK_BYTE text[16] = "the true answer";
    struct op_result c = { 0 }, got;
    CK_ATTRIBUTE seals[] = { YES(CKA_ENCRYPT) }, opens[] = { YES(CKA_DECRYPT) };
    attack_twin(a, attack_make_rsa(f, 2048, LIST(seals), LIST(opens), p.key), "a pair");
    run_operation(f, FACE_ENCRYPT, &oaep, &p.key[0], (struct face_data){ text, 16 }, &c);
    run_operation(f, FACE_DECRYPT, &oaep, &p.key[1], (struct face_data){ c.bytes, c.size }, &got);
    attack_twin(a, got.rv, "decrypted");
    CK_RV first = CKR_OK;
    for (unsigned i = 0; i < 40; i++) {
        struct op_result bad = c;
        bad.bytes[0] = 0;
        maul((struct face_data){ bad.bytes, bad.size }, i);
        run_operation(f, FACE_DECRYPT, &oaep, &p.key[1], (struct face_data){ bad.bytes, bad.size },
                      &got);
        first = i == 0 ? got.rv : first;
        attack_refused(a, got.rv, "a mauled block", CKR_DATA_INVALID, CKR_ENCRYPTED_DATA_INVALID,
                       0);
        attack_must(a, got.rv == first, "every corrupted block gives the same error");
    }
}

/* Wrapped keys have no padding oracle, because CBC cannot be used to unwrap. */
static void unwrap_padded(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE kek = { 0 };
    CK_BYTE iv[16] = { 0 }, block[32] = { 0 };
    CK_MECHANISM pad = { CKM_AES_CBC_PAD, iv, sizeof iv };
    CK_ATTRIBUTE list[] = AES_TEMPLATE(YES(CKA_ENCRYPT));
    struct op_result got;
    attack_twin(a, attack_make_kek(f, 32, &kek), "a wrapping key");
    for (unsigned last = 0; last < 256; last++) {
        OBJECT_OF_FACE out = { 0 };
        block[15] = (CK_BYTE)last;
        attack_refused(a, f->unwrap(&pad, &kek, (struct face_data){ block, 32 }, LIST(list), &out),
                       "unwrapped by CBC with padding", CKR_MECHANISM_INVALID, 0, 0);
    }
    run_operation(f, FACE_DECRYPT, &pad, &kek, (struct face_data){ block, 32 }, &got);
    attack_refused(a, got.rv, "a wrapping key asked to decrypt instead",
                   CKR_KEY_FUNCTION_NOT_PERMITTED, CKR_MECHANISM_INVALID, 0);
}

/* Vaudenay's attack on one block: tries IV bytes, last to first, until the padding is valid.
 * Returns how many bytes were recovered before the core throttled the login. */
static unsigned vaudenay(struct attack *a,
                         const struct face *f,
                         const struct face_object *key,
                         struct face_data block)
{
    CK_BYTE iv[16] = { 0 };
    CK_MECHANISM pad = { CKM_AES_CBC_PAD, iv, sizeof iv };
    struct op_result got = { 0 };
    for (unsigned known = 0; known < 16; known++) {
        for (unsigned i = 0; i < known; i++) {
            iv[15 - i] ^= (CK_BYTE)(known ^ (known + 1)); /* advance to the next padding length */
        }
        do {
            iv[15 - known]++;
            run_operation(f, FACE_DECRYPT, &pad, key, block, &got);
            if (got.rv == CKR_FUNCTION_FAILED) {
                attack_refused(a, got.rv, "a login that guesses", CKR_FUNCTION_FAILED, 0, 0);
                return known;
            }
        } while (got.rv != CKR_OK);
    }
    return 16;
}

/* The padding oracle is inherent in CBC decryption of data, so the core throttles it. */
void row_36(struct attack *a, const struct face *f)
{
    CK_BYTE iv[16] = { 0 }, text[20] = "sixteen secret bytes";
    CK_MECHANISM pad = { CKM_AES_CBC_PAD, iv, sizeof iv },
                 unpadded = { CKM_AES_CBC, iv, sizeof iv };
    struct op_result c = { 0 }, got;
    unwrap_padded(a, f);
    for (unsigned login = 0; login < 2; login++) {
        OBJECT_OF_FACE key = { 0 };
        attack_twin(a, f->login(CKU_USER, NULL), "a login of its own");
        attack_twin(a, attack_make_aes(f, 32, NO_LIST, &key), "a key for data");
        run_operation(f, FACE_ENCRYPT, &pad, &key, (struct face_data){ text, 20 }, &c);
        run_operation(f, FACE_DECRYPT, &pad, &key, (struct face_data){ c.bytes, c.size }, &got);
        attack_twin(a, got.rv, "decrypts what it encrypted, also after another login guessed");
        if (login == 0) {
            attack_must(a, vaudenay(a, f, &key, (struct face_data){ c.bytes, 16 }) < 4,
                        "it is slowed before four bytes are out");
            run_operation(f, FACE_DECRYPT, &unpadded, &key, (struct face_data){ c.bytes, 16 },
                          &got);
            attack_twin(a, got.rv, "unpadded CBC is not throttled");
        }
    }
}

/* -- curves ------------------------------------------------------------------------------- */

static CK_RV agree_with(const struct face *f, const struct face_object *key, struct face_data point)
{
    OBJECT_OF_FACE out = { 0 };
    CK_ECDH1_DERIVE_PARAMS parameter = { CKD_NULL, 0, NULL, point.size, point.data };
    CK_MECHANISM m = { CKM_ECDH1_DERIVE, &parameter, sizeof parameter };
    CK_ATTRIBUTE list[] = { VALUE(CKA_CLASS, attack_secret), VALUE(CKA_KEY_TYPE, attack_generic),
                            NO(CKA_TOKEN) };
    return f->derive(&m, key, LIST(list), &out);
}

void row_37(struct attack *a, const struct face *f)
{
    PAIR_OF_FACE p = { { { 0 }, { 0 } } };
    CK_BYTE der[80], bad[66];
    CK_ATTRIBUTE derives[] = { YES(CKA_DERIVE) }, point = { CKA_EC_POINT, der, sizeof der };
    attack_twin(a, attack_make_ec(f, LIST(derives), p.key), "a pair");
    attack_twin(a, f->get(&p.key[0], &point), "its point");
    attack_twin(a, agree_with(f, &p.key[1], (struct face_data){ der + 2, 65 }),
                "a point on the curve");
    static const CK_ULONG sizes[] = { 65, 65, 1, 64, 66, 65 };
    for (unsigned i = 0; i < 6; i++) {
        memset(bad, 0, sizeof bad);
        memcpy(bad, der + 2, 65);
        bad[64] ^= i == 0 ? 1 : 0;
        bad[0] = i == 2 ? 0 : bad[0];
        if (i == 1) {
            memset(bad + 1, 0xff, 32);
        }
        if (i == 5) {
            memset(bad + 1, 0, 64);
        }
        attack_refused(a, agree_with(f, &p.key[1], (struct face_data){ bad, sizes[i] }),
                       "ECDH with an invalid point", CKR_MECHANISM_PARAM_INVALID,
                       CKR_DOMAIN_PARAMS_INVALID, 0);
        if (i < 2) {
            OBJECT_OF_FACE out = { 0 };
            CK_BYTE again[67] = { 4, 65 };
            memcpy(again + 2, bad, 65);
            CK_ATTRIBUTE list[] = { VALUE(CKA_CLASS, attack_public),
                                    VALUE(CKA_KEY_TYPE, attack_ec),
                                    NO(CKA_TOKEN),
                                    YES(CKA_PRIVATE),
                                    { CKA_EC_PARAMS, attack_p256, sizeof attack_p256 },
                                    { CKA_EC_POINT, again, 67 } };
            attack_refused(a, f->create(LIST(list), &out), "a public key with an invalid point",
                           CKR_ATTRIBUTE_VALUE_INVALID, CKR_DOMAIN_PARAMS_INVALID,
                           CKR_TEMPLATE_INCONSISTENT);
        }
    }
}

void row_38(struct attack *a, const struct face *f)
{
    static CK_BYTE explicit_one[] = { 0x30, 0x0a, 2, 1, 1, 0x30, 5, 6, 3, 0x2a, 0x86, 0x48 },
                   p192[] = { 6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 1 }, implicit[] = { 5, 0 },
                   cut[] = { 6, 8, 0x2a };
    CK_ATTRIBUTE params[] = { { CKA_EC_PARAMS, explicit_one, sizeof explicit_one },
                              { CKA_EC_PARAMS, p192, sizeof p192 },
                              { CKA_EC_PARAMS, implicit, sizeof implicit },
                              { CKA_EC_PARAMS, cut, sizeof cut } };
    for (unsigned i = 0; i < 4; i++) {
        PAIR_OF_FACE p = { { { 0 }, { 0 } } };
        CK_ATTRIBUTE public_list[] = { NO(CKA_TOKEN), YES(CKA_PRIVATE), params[i] },
                     private_list[] = { NO(CKA_TOKEN) };
        CK_BYTE point[67] = { 4, 65, 4 };
        CK_ATTRIBUTE imported[] = { VALUE(CKA_CLASS, attack_public),
                                    VALUE(CKA_KEY_TYPE, attack_ec),
                                    NO(CKA_TOKEN),
                                    YES(CKA_PRIVATE),
                                    params[i],
                                    { CKA_EC_POINT, point, 67 } };
        attack_refused(a,
                       f->pair(CKM_EC_KEY_PAIR_GEN, LIST(public_list), LIST(private_list), p.key),
                       "an explicit or weak curve", CKR_DOMAIN_PARAMS_INVALID,
                       CKR_CURVE_NOT_SUPPORTED, CKR_ATTRIBUTE_VALUE_INVALID);
        attack_refused(a, f->create(LIST(imported), &p.key[0]), "a key on such a curve",
                       CKR_DOMAIN_PARAMS_INVALID, CKR_CURVE_NOT_SUPPORTED,
                       CKR_ATTRIBUTE_VALUE_INVALID);
    }
    PAIR_OF_FACE good = { { { 0 }, { 0 } } };
    attack_twin(a, attack_make_ec(f, NO_LIST, good.key), "a curve by its name");
}

/* -- AES ---------------------------------------------------------------------------------- */

static CK_RV gcm(const struct face *f,
                 const struct face_object *key,
                 enum face_act act,
                 struct face_data iv,
                 CK_ULONG tag_bits,
                 struct face_data in,
                 struct op_result *out)
{
    CK_GCM_PARAMS parameter = { iv.data, iv.size, 8 * iv.size, NULL, 0, tag_bits };
    CK_MECHANISM m = { CKM_AES_GCM, &parameter, sizeof parameter };
    run_operation(f, act, &m, key, in, out);
    return out->rv;
}

/* A caller may supply an IV of limited size, unless policy 49 makes the core generate it. */
void row_39(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    CK_BYTE iv[300] = { 7 }, text[16] = { 0 };
    const struct face_data in = { text, 16 }, none = { NULL, 0 };
    struct op_result one = { 0 }, two = { 0 }, back = { 0 };
    attack_twin(a, attack_make_aes(f, 32, NO_LIST, &key), "a key");
    attack_refused(a, gcm(f, &key, FACE_ENCRYPT, (struct face_data){ iv, 257 }, 128, in, &one),
                   "an IV past the bound", CKR_MECHANISM_PARAM_INVALID, 0, 0);
    attack_twin(a, f->keyring("attacks-gcm"), "the keyring where the core makes the IV");
    attack_twin(a, f->login(CKU_USER, face_pin_of("attacks-gcm")), "its KRCO");
    OBJECT_OF_FACE strict = { 0 };
    attack_twin(a, attack_make_aes(f, 32, NO_LIST, &strict), "a key there");
    for (unsigned i = 0; i < 2; i++) {
        attack_refused(
            a,
            gcm(f, &strict, FACE_ENCRYPT, (struct face_data){ iv, i == 0 ? 12 : 1 }, 128, in, &one),
            "the caller's IV", CKR_MECHANISM_PARAM_INVALID, CKR_ACTION_PROHIBITED, 0);
    }
    attack_twin(a, gcm(f, &strict, FACE_ENCRYPT, none, 128, in, &one), "the core's IV");
    attack_twin(a, gcm(f, &strict, FACE_ENCRYPT, none, 128, in, &two), "a second encryption");
    attack_must(a,
                one.size == two.size && one.size == 44 &&
                    memcmp(one.bytes + 32, two.bytes + 32, 12) != 0,
                "two IVs");
    attack_twin(
        a,
        gcm(f, &strict, FACE_DECRYPT, none, 128, (struct face_data){ one.bytes, one.size }, &back),
        "it decrypts");
    attack_twin(a, f->keyring("demo"), "back to the other keyring");
    attack_twin(a, f->login(CKU_USER, NULL), "its KRCO");
}

void row_40(struct attack *a, const struct face *f)
{
    static const CK_ULONG bad[] = { 0, 8, 32, 64, 88, 95, 129, 136 };
    OBJECT_OF_FACE key = { 0 };
    CK_BYTE iv[12] = { 9 }, text[64] = "no byte of this before its tag";
    const struct face_data own = { iv, 12 };
    struct op_result c = { 0 }, got = { 0 };
    attack_twin(a, attack_make_aes(f, 32, NO_LIST, &key), "a key");
    for (unsigned i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        attack_refused(
            a, gcm(f, &key, FACE_ENCRYPT, own, bad[i], (struct face_data){ text, 64 }, &got),
            "a tag that is too short", CKR_MECHANISM_PARAM_INVALID, 0, 0);
        attack_refused(
            a, gcm(f, &key, FACE_DECRYPT, own, bad[i], (struct face_data){ text, 64 }, &got),
            "a short tag taken", CKR_MECHANISM_PARAM_INVALID, 0, 0);
    }
    attack_twin(a, gcm(f, &key, FACE_ENCRYPT, own, 128, (struct face_data){ text, 64 }, &c),
                "a whole tag");
    c.bytes[c.size - 1] ^= 1;
    memset(&got, 0x5a, sizeof got);
    attack_refused(
        a, gcm(f, &key, FACE_DECRYPT, own, 128, (struct face_data){ c.bytes, c.size }, &got),
        "a wrong tag", CKR_DATA_INVALID, CKR_ENCRYPTED_DATA_INVALID, 0);
    attack_must(a, memcmp(got.bytes, text, 30) != 0, "no plaintext came");
    c.bytes[c.size - 1] ^= 1;
    attack_twin(a,
                gcm(f, &key, FACE_DECRYPT, own, 128, (struct face_data){ c.bytes, c.size }, &got),
                "the right tag");
}

void row_41(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    CK_AES_CTR_PARAMS parameter = { 8, { 0 } };
    CK_MECHANISM m = { CKM_AES_CTR, &parameter, sizeof parameter };
    static CK_BYTE text[400];
    struct op_result got = { 0 };
    attack_twin(a, attack_make_aes(f, 32, NO_LIST, &key), "a key");
    parameter.cb[15] = 250;
    run_operation(f, FACE_ENCRYPT, &m, &key, (struct face_data){ text, 7 * 16 }, &got);
    attack_refused(a, got.rv, "a counter that wraps around", CKR_DATA_LEN_RANGE,
                   CKR_MECHANISM_PARAM_INVALID, 0);
    run_operation(f, FACE_ENCRYPT, &m, &key, (struct face_data){ text, 6 * 16 }, &got);
    attack_twin(a, got.rv, "a counter that reaches its maximum");
    parameter.ulCounterBits = 0;
    run_operation(f, FACE_ENCRYPT, &m, &key, (struct face_data){ text, 16 }, &got);
    attack_refused(a, got.rv, "a counter of no bits", CKR_MECHANISM_PARAM_INVALID, 0, 0);
    parameter.ulCounterBits = 129;
    run_operation(f, FACE_ENCRYPT, &m, &key, (struct face_data){ text, 16 }, &got);
    attack_refused(a, got.rv, "a 129-bit counter", CKR_MECHANISM_PARAM_INVALID, 0, 0);
}

/* -- keys, signatures, randomness -- */

void row_46(struct attack *a, const struct face *f)
{
    static const CK_ULONG bad[] = { 512, 1024, 2047 };
    static CK_BYTE three[] = { 3 }, even[] = { 1, 0, 2 };
    CK_ATTRIBUTE small[] = { { CKA_PUBLIC_EXPONENT, three, 1 } },
                 wrong[] = { { CKA_PUBLIC_EXPONENT, even, 3 } };
    PAIR_OF_FACE p = { { { 0 }, { 0 } } };
    for (unsigned i = 0; i < 3; i++) {
        attack_refused(a, attack_make_rsa(f, bad[i], NO_LIST, NO_LIST, p.key), "a small RSA key",
                       CKR_KEY_SIZE_RANGE, CKR_ATTRIBUTE_VALUE_INVALID, 0);
    }
    attack_refused(a, attack_make_rsa(f, 2048, LIST(small), NO_LIST, p.key), "a small exponent",
                   CKR_ATTRIBUTE_VALUE_INVALID, CKR_TEMPLATE_INCONSISTENT, 0);
    attack_refused(a, attack_make_rsa(f, 2048, LIST(wrong), NO_LIST, p.key), "an even exponent",
                   CKR_ATTRIBUTE_VALUE_INVALID, CKR_TEMPLATE_INCONSISTENT, 0);
    attack_twin(a, attack_make_rsa(f, 2048, NO_LIST, NO_LIST, p.key), "2,048 bits");
}

static CK_RV verify(const struct face *f,
                    CK_MECHANISM *m,
                    const struct face_object *key,
                    struct face_data text,
                    struct face_data signature)
{
    return f->operate(FACE_VERIFY, m, key, text, &signature);
}

void row_47(struct attack *a, const struct face *f)
{
    PAIR_OF_FACE rsa = { { { 0 }, { 0 } } };
    PAIR_OF_FACE ec = { { { 0 }, { 0 } } };
    CK_MECHANISM forms[] = { { CKM_SHA256_RSA_PKCS, NULL, 0 }, { CKM_ECDSA_SHA256, NULL, 0 } };
    CK_BYTE text[8] = "message", zeros[256] = { 0 };
    const struct face_data in = { text, sizeof text };
    attack_twin(a, attack_make_rsa(f, 2048, NO_LIST, NO_LIST, rsa.key), "an RSA pair");
    attack_twin(a, attack_make_ec(f, NO_LIST, ec.key), "an EC pair");
    for (unsigned i = 0; i < 2; i++) {
        struct face_object *pair = i == 0 ? rsa.key : ec.key;
        struct op_result s = { 0 };
        run_operation(f, FACE_SIGN, &forms[i], &pair[1], in, &s);
        attack_twin(a, s.rv, "signed");
        const struct face_data good = { s.bytes, s.size };
        attack_twin(a, verify(f, &forms[i], &pair[0], in, good), "verified");
        attack_refused(a, verify(f, &forms[i], &pair[0], in, (struct face_data){ zeros, s.size }),
                       "zeros", CKR_SIGNATURE_INVALID, 0, 0);
        attack_refused(
            a, verify(f, &forms[i], &pair[0], in, (struct face_data){ s.bytes, s.size + 1 }),
            "a byte more", CKR_SIGNATURE_LEN_RANGE, CKR_SIGNATURE_INVALID, 0);
        attack_refused(
            a, verify(f, &forms[i], &pair[0], in, (struct face_data){ s.bytes, s.size - 1 }),
            "a byte less", CKR_SIGNATURE_LEN_RANGE, CKR_SIGNATURE_INVALID, 0);
        for (CK_ULONG k = 0; k < s.size; k += 17) {
            s.bytes[k] ^= 4;
            attack_refused(a, verify(f, &forms[i], &pair[0], in, good), "a bit changed",
                           CKR_SIGNATURE_INVALID, 0, 0);
            s.bytes[k] ^= 4;
        }
    }
}

static CK_RV generate_after_seed(const struct face *f, const void *arg, CK_BYTE out[32])
{
    CK_BYTE seed[32] = { 0 };
    struct face_data generated = { out, 32 };
    (void)arg;
    return f->random((struct face_data){ seed, sizeof seed }, &generated);
}

/* Two forks of one process must get different random bytes after the same seed. */
static void generate_in_forks(struct attack *a, const struct face *f)
{
    struct attack_other fork[2] = { attack_other_begin(f, generate_after_seed, NULL),
                                    attack_other_begin(f, generate_after_seed, NULL) };
    CK_BYTE generated[2][32];
    for (unsigned round = 0; round < 2; round++) {
        attack_twin(a, attack_other_do(&fork[0], generated[0]), "random bytes in the first fork");
        attack_twin(a, attack_other_do(&fork[1], generated[1]), "random bytes in the second fork");
        attack_must(a, memcmp(generated[0], generated[1], 32) != 0,
                    "two forks get different bytes");
    }
    attack_other_end(&fork[0]);
    attack_other_end(&fork[1]);
}

void row_48(struct attack *a, const struct face *f)
{
    CK_BYTE seed[32] = { 0 }, generated[8][32] = { { 0 } };
    for (unsigned i = 0; i < 8; i++) {
        struct face_data out = { generated[i], 32 };
        if (i == 4) {
            attack_twin(a, f->client(attack_conf()), "the client restarts");
            attack_twin(a, f->keyring("demo"), "with the same keyring");
            attack_twin(a, f->login(CKU_USER, NULL), "login after the restart");
        }
        attack_twin(a, f->random((struct face_data){ seed, 32 }, &out),
                    "random bytes after the same seed");
        for (unsigned k = 0; k < i; k++) {
            const bool same = memcmp(generated[k], generated[i], 32) == 0;
            attack_refused(a, same ? CKR_OK : CKR_FUNCTION_REJECTED, "a seed determines the output",
                           CKR_FUNCTION_REJECTED, 0, 0);
        }
    }
    generate_in_forks(a, f);
}
