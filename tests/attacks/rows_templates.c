/* SPDX-License-Identifier: Apache-2.0 */
/* Attacks 24 to 26 and 30 to 32: malformed templates, objects that forbid an operation,
 * always-authenticate keys and destroyed keys. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/key/pkcs11_numbers.h"
#include "tests/attacks/attacks.h"

/* The daemon's error for a malformed template, which the module never sends. */
#define MALFORMED CKR_DEVICE_ERROR

/* Applications nest templates as CK_ATTRIBUTE arrays, but frames nest them as TLV, so the attack
 * tries both encodings. */
void row_24(struct attack *a, const struct face *f)
{
    static CK_BYTE bomb[40000];
    OBJECT_OF_FACE key = { 0 };
    CK_ATTRIBUTE inner[] = { { CKA_WRAP_TEMPLATE, NULL, 0 } };
    CK_ATTRIBUTE itself[] = { { CKA_WRAP_TEMPLATE, inner, sizeof inner } },
                 cut[] = { { CKA_UNWRAP_TEMPLATE, bomb, 13 } },
                 large[] = { { CKA_UNWRAP_TEMPLATE, bomb, sizeof bomb } };
    CK_ATTRIBUTE many[65];
    static CK_BYTE labels[65];
    inner[0].pValue = inner;
    inner[0].ulValueLen = sizeof inner;
    for (size_t i = 0; i + 8 < sizeof bomb; i += 8) {
        put_u32(bomb + i, (uint32_t)CKA_WRAP_TEMPLATE);
        put_u32(bomb + i + 4, (uint32_t)(sizeof bomb - i - 8));
    }
    for (CK_ULONG i = 0; i < 65; i++) {
        many[i] = (CK_ATTRIBUTE){ CKA_VENDOR_DEFINED + i, &labels[i], 1 };
    }
    attack_refused(a, attack_make_aes(f, 32, LIST(itself), &key), "a list that holds itself",
                   CKR_TEMPLATE_INCONSISTENT, CKR_ATTRIBUTE_VALUE_INVALID, 0);
    attack_refused(a, attack_make_aes(f, 32, LIST(cut), &key), "a list cut off",
                   CKR_TEMPLATE_INCONSISTENT, CKR_ATTRIBUTE_VALUE_INVALID, 0);
    attack_refused(a, attack_make_aes(f, 32, LIST(large), &key), "5,000 lists in lists",
                   CKR_TEMPLATE_INCONSISTENT, CKR_ATTRIBUTE_VALUE_INVALID, 0);
    attack_refused(a, f->generate(CKM_AES_KEY_GEN, LIST(many), &key), "65 attributes",
                   CKR_TEMPLATE_INCONSISTENT, CKR_ATTRIBUTE_TYPE_INVALID, MALFORMED);
    attack_twin(a, attack_make_kek(f, 32, &key), "a plain list");
}

void row_25(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    CK_ATTRIBUTE both[] = { YES(CKA_SENSITIVE), NO(CKA_SENSITIVE) },
                 back[] = { NO(CKA_EXTRACTABLE), YES(CKA_EXTRACTABLE) },
                 twice[] = { YES(CKA_ENCRYPT), YES(CKA_ENCRYPT) }, once[] = { YES(CKA_ENCRYPT) };
    const struct face_list bad[] = { LIST(both), LIST(back), LIST(twice) };
    for (unsigned i = 0; i < 3; i++) {
        attack_refused(a, attack_make_aes(f, 32, bad[i], &key), "the same attribute twice",
                       CKR_TEMPLATE_INCONSISTENT, MALFORMED, 0);
    }
    attack_twin(a, attack_make_aes(f, 32, LIST(once), &key), "once");
}

void row_26(struct attack *a, const struct face *f)
{
    static const CK_ATTRIBUTE_TYPE flags[] = {
        CKA_SENSITIVE, CKA_EXTRACTABLE, CKA_ENCRYPT,          CKA_DECRYPT, CKA_SIGN,
        CKA_VERIFY,    CKA_WRAP,        CKA_UNWRAP,           CKA_DERIVE,  CKA_MODIFIABLE,
        CKA_COPYABLE,  CKA_DESTROYABLE, CKA_WRAP_WITH_TRUSTED
    };
    static CK_BYTE values[] = { 2, 0xff };
    OBJECT_OF_FACE key = { 0 };
    CK_BYTE wide[8] = { 1 };
    attack_twin(a, attack_make_aes(f, 32, NO_LIST, &key), "a key");
    for (unsigned i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        CK_ATTRIBUTE two[] = { { flags[i], &values[0], 1 } },
                     all[] = { { flags[i], &values[1], 1 } }, none[] = { { flags[i], wide, 0 } },
                     long_one[] = { { flags[i], wide, 8 } };
        const struct face_list bad[] = { LIST(two), LIST(all), LIST(none), LIST(long_one) };
        const int was = attack_flag(f, &key, flags[i]);
        for (unsigned k = 0; k < 4; k++) {
            OBJECT_OF_FACE made = { 0 };
            attack_refused(a, attack_make_aes(f, 32, bad[k], &made),
                           "an invalid boolean at creation", CKR_ATTRIBUTE_VALUE_INVALID,
                           CKR_TEMPLATE_INCONSISTENT, 0);
            attack_refused(a, f->set(&key, bad[k]), "an invalid boolean is set",
                           CKR_ATTRIBUTE_VALUE_INVALID, CKR_TEMPLATE_INCONSISTENT,
                           CKR_ATTRIBUTE_READ_ONLY);
        }
        attack_must(a, attack_flag(f, &key, flags[i]) == was, "the flag stays");
    }
    CK_ATTRIBUTE number[] = { NO(CKA_TOKEN), { CKA_VALUE_LEN, wide, 3 } };
    attack_refused(a, f->generate(CKM_AES_KEY_GEN, LIST(number), &key), "a number of three bytes",
                   CKR_ATTRIBUTE_VALUE_INVALID, CKR_TEMPLATE_INCONSISTENT, 0);
}

/* -- objects that forbid an operation -- */

/* Creates an AES token key with additional attributes. */
static CK_RV store_aes(const struct face *f, struct face_list more, struct face_object *out)
{
    static CK_ULONG size = 32;
    CK_ATTRIBUTE list[8] = { YES(CKA_TOKEN), VALUE(CKA_VALUE_LEN, size) };
    memcpy(list + 2, more.attributes, more.count * sizeof list[0]);
    return f->generate(CKM_AES_KEY_GEN, (struct face_list){ list, 2 + more.count }, out);
}

void row_30(struct attack *a, const struct face *f)
{
    CK_ATTRIBUTE label[] = { { CKA_LABEL, (void *)(uintptr_t) "new", 3 } },
                 undo[] = { YES(CKA_DESTROYABLE) };
    CK_ATTRIBUTE stays[] = { NO(CKA_DESTROYABLE) }, fixed[] = { NO(CKA_MODIFIABLE) },
                 single[] = { NO(CKA_COPYABLE) };
    OBJECT_OF_FACE eternal = { 0 };
    OBJECT_OF_FACE frozen = { 0 };
    OBJECT_OF_FACE only = { 0 };
    OBJECT_OF_FACE copy = { 0 };
    CK_ULONG before = 0, after = 0;
    attack_twin(a, store_aes(f, LIST(stays), &eternal), "an undestroyable key");
    attack_twin(a, store_aes(f, LIST(fixed), &frozen), "an unmodifiable key");
    attack_twin(a, store_aes(f, LIST(single), &only), "an uncopyable key");
    attack_twin(a, f->count(&before), "counted");
    attack_refused(a, f->destroy(&eternal), "destroyed", CKR_ACTION_PROHIBITED, 0, 0);
    attack_refused(a, f->set(&eternal, LIST(undo)), "made destroyable", CKR_ATTRIBUTE_READ_ONLY, 0,
                   0);
    attack_refused(a, f->set(&frozen, LIST(label)), "changed", CKR_ACTION_PROHIBITED,
                   CKR_ATTRIBUTE_READ_ONLY, 0);
    attack_refused(a, f->copy(&only, LIST(label), &copy), "copied", CKR_ACTION_PROHIBITED, 0, 0);
    attack_twin(a, f->count(&after), "counted again");
    attack_must(a, before == after, "the object count is unchanged");
    attack_twin(a, f->set(&only, LIST(label)), "changed where it may be");
    attack_twin(a, f->destroy(&only), "destroyed where it may be");
    attack_twin(a, f->destroy(&frozen), "destroyed though fixed");
}

/* -- always-authenticate keys and destroyed keys -- */

void row_31(struct attack *a, const struct face *f)
{
    struct face_object pair[2] = { { 0 }, { 0 } };
    CK_ATTRIBUTE public_list[] = { YES(CKA_TOKEN),
                                   { CKA_EC_PARAMS, attack_p256, sizeof attack_p256 } };
    CK_ATTRIBUTE private_list[] = { YES(CKA_TOKEN), YES(CKA_ALWAYS_AUTHENTICATE), YES(CKA_SIGN) };
    CK_ATTRIBUTE off[] = { NO(CKA_ALWAYS_AUTHENTICATE) };
    CK_BYTE text[8] = "message", signature[128];
    CK_MECHANISM m = { CKM_ECDSA_SHA256, NULL, 0 };
    struct face_data in = { text, sizeof text }, out = { signature, sizeof signature };
    attack_twin(a, f->pair(CKM_EC_KEY_PAIR_GEN, LIST(public_list), LIST(private_list), pair),
                "an always-authenticate key");
    attack_refused(a, f->operate(FACE_SIGN, &m, &pair[1], in, &out),
                   "signing without a context login", CKR_USER_NOT_LOGGED_IN, 0, 0);
    out.size = sizeof signature;
    attack_refused(a, f->sign_with_login(&m, &pair[1], "not the password", in, &out),
                   "with a wrong password", CKR_PIN_INCORRECT, CKR_USER_NOT_LOGGED_IN, 0);
    out.size = sizeof signature;
    attack_twin(a, f->sign_with_login(&m, &pair[1], NULL, in, &out), "with the right one");
    out.size = sizeof signature;
    attack_refused(a, f->operate(FACE_SIGN, &m, &pair[1], in, &out), "a second time on one login",
                   CKR_USER_NOT_LOGGED_IN, 0, 0);
    attack_refused(a, f->set(&pair[1], LIST(off)), "the flag is cleared", CKR_ATTRIBUTE_READ_ONLY,
                   0, 0);
    attack_twin(a, f->destroy(&pair[1]), "destroyed");
    attack_twin(a, f->destroy(&pair[0]), "the public key is destroyed");
    face_object_drop(&pair[0]);
    face_object_drop(&pair[1]);
}

static CK_RV use_stored(const struct face *f, const void *arg, CK_BYTE out[32])
{
    CK_BYTE iv[16] = { 0 }, block[16] = { 0 };
    CK_MECHANISM m = { CKM_AES_CBC, iv, sizeof iv };
    struct face_data got = { out, 32 };
    return f->operate(FACE_ENCRYPT, &m, arg, (struct face_data){ block, sizeof block }, &got);
}

/* A second application that has used a key must lose it once the key is destroyed. The test retries
 * because that application's member may lag; only strict keyrings rule that out. */
static void used_by_another(struct attack *a, const struct face *f)
{
    CK_ATTRIBUTE usage[] = { YES(CKA_ENCRYPT) };
    CK_BYTE out[32];
    OBJECT_OF_FACE key = { 0 };
    attack_twin(a, store_aes(f, LIST(usage), &key), "a stored key");
    struct attack_other other = attack_other_begin(f, use_stored, &key);
    attack_twin(a, attack_other_do(&other, out), "used by another program");
    attack_twin(a, f->destroy(&key), "destroyed here");
    CK_RV rv = attack_other_do(&other, out);
    for (unsigned i = 0; i < 20 && rv == CKR_OK; i++) {
        (void)usleep(20000);
        rv = attack_other_do(&other, out);
    }
    attack_refused(a, rv, "used there afterwards", CKR_OBJECT_HANDLE_INVALID,
                   CKR_KEY_HANDLE_INVALID, 0);
    attack_other_end(&other);
}

/* Once a client has destroyed a key, every member must refuse that client's use of it. */
void row_32(struct attack *a, const struct face *f)
{
    CK_ATTRIBUTE usage[] = { YES(CKA_ENCRYPT) },
                 label[] = { { CKA_LABEL, (void *)(uintptr_t) "back", 4 } };
    CK_BYTE iv[16] = { 0 }, block[16] = { 0 }, out[64] = { 0 };
    CK_MECHANISM m = { CKM_AES_CBC, iv, sizeof iv };
    for (unsigned i = 0; i < 3; i++) {
        OBJECT_OF_FACE key = { 0 };
        OBJECT_OF_FACE copy = { 0 };
        struct face_data got = { out, sizeof out };
        attack_twin(a, store_aes(f, LIST(usage), &key), "a stored key");
        attack_twin(a, f->operate(FACE_ENCRYPT, &m, &key, (struct face_data){ block, 16 }, &got),
                    "encrypts");
        attack_twin(a, f->destroy(&key), "is destroyed");
        for (unsigned k = 0; k < 6; k++) {
            got.size = sizeof out;
            attack_refused(
                a, f->operate(FACE_ENCRYPT, &m, &key, (struct face_data){ block, 16 }, &got),
                "a destroyed key is used", CKR_OBJECT_HANDLE_INVALID, CKR_KEY_HANDLE_INVALID, 0);
        }
        attack_refused(a, f->set(&key, LIST(label)), "changed", CKR_OBJECT_HANDLE_INVALID, 0, 0);
        attack_refused(a, f->copy(&key, LIST(label), &copy), "copied", CKR_OBJECT_HANDLE_INVALID, 0,
                       0);
        attack_refused(a, f->destroy(&key), "destroyed again", CKR_OBJECT_HANDLE_INVALID, 0, 0);
    }
    used_by_another(a, f);
}
