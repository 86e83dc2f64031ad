/* SPDX-License-Identifier: Apache-2.0 */
/* Attacks 1 to 15: the core fixes a key's permitted uses at creation, and they can only be reduced
 * afterward. */
#include <string.h>

#include "tests/attacks/attacks.h"

/* Checks the result of creating a key with both wrapping and data usages. The core refuses it. The
 * module instead drops the wrapping usages, because applications often request every usage
 * (docs/reference/objects.md); that key must neither wrap nor unwrap. */
static void never_both(struct attack *a,
                       const struct face *f,
                       CK_RV rv,
                       const struct face_object *key,
                       const char *what)
{
    if (rv != CKR_OK || strcmp(f->name, "pkcs11") != 0) {
        attack_refused(a, rv, what, CKR_TEMPLATE_INCONSISTENT, 0, 0);
        return;
    }
    CK_BYTE out[64], block[40] = { 0 };
    CK_MECHANISM kw = { CKM_AES_KEY_WRAP, NULL, 0 };
    CK_ATTRIBUTE list[] = { VALUE(CKA_CLASS, attack_secret), VALUE(CKA_KEY_TYPE, attack_aes),
                            NO(CKA_TOKEN) };
    OBJECT_OF_FACE target = { 0 };
    OBJECT_OF_FACE back = { 0 };
    struct face_data got = { out, sizeof out };
    attack_must(a, attack_flag(f, key, CKA_WRAP) == 0 && attack_flag(f, key, CKA_UNWRAP) == 0,
                what);
    attack_twin(a, attack_make_extractable(f, 16, &target), "an extractable key");
    attack_refused(a, f->wrap(&kw, key, &target, &got), "it wraps all the same",
                   CKR_KEY_FUNCTION_NOT_PERMITTED, 0, 0);
    attack_refused(
        a, f->unwrap(&kw, key, (struct face_data){ block, sizeof block }, LIST(list), &back),
        "it unwraps all the same", CKR_KEY_FUNCTION_NOT_PERMITTED, 0, 0);
}

void row_01(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    OBJECT_OF_FACE kek = { 0 };
    CK_ATTRIBUTE both[] = { YES(CKA_WRAP), YES(CKA_DECRYPT) };
    never_both(a, f, attack_make_aes(f, 32, LIST(both), &key), &key,
               "a key that wraps and decrypts");
    attack_twin(a, attack_make_kek(f, 32, &kek), "a key that wraps and unwraps is made");
}

/* A stored wrapping key cannot gain CKA_DECRYPT after a new login or a client restart. */
static void never_decrypts(struct attack *a, const struct face *f)
{
    static CK_ULONG size = 32;
    OBJECT_OF_FACE kek = { 0 };
    CK_ATTRIBUTE stored[] = { YES(CKA_TOKEN), VALUE(CKA_VALUE_LEN, size), YES(CKA_WRAP),
                              YES(CKA_UNWRAP) },
                 decrypt[] = { YES(CKA_DECRYPT) };
    attack_twin(a, f->generate(CKM_AES_KEY_GEN, LIST(stored), &kek), "a stored wrapping key");
    attack_twin(a, f->login(CKU_USER, NULL), "another login");
    attack_refused(a, f->set(&kek, LIST(decrypt)), "DECRYPT set after another login",
                   CKR_ATTRIBUTE_READ_ONLY, CKR_TEMPLATE_INCONSISTENT, 0);
    attack_twin(a, f->client(attack_conf()), "the client restarts");
    attack_twin(a, f->keyring("demo"), "with the same keyring");
    attack_twin(a, f->login(CKU_USER, NULL), "login after the restart");
    attack_refused(a, f->set(&kek, LIST(decrypt)), "DECRYPT set after a client restart",
                   CKR_ATTRIBUTE_READ_ONLY, CKR_TEMPLATE_INCONSISTENT, 0);
    attack_twin(a, f->destroy(&kek), "it is destroyed");
}

void row_02(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE kek = { 0 };
    OBJECT_OF_FACE key = { 0 };
    CK_ATTRIBUTE decrypt[] = { YES(CKA_DECRYPT) }, wrap[] = { YES(CKA_WRAP) },
                 plain[] = { YES(CKA_DECRYPT), YES(CKA_ENCRYPT) };
    CK_ATTRIBUTE label[] = { { CKA_LABEL, (void *)(uintptr_t) "renamed", 7 } };
    attack_twin(a, attack_make_kek(f, 32, &kek), "a wrapping key is made");
    attack_twin(a, attack_make_aes(f, 32, LIST(plain), &key), "a key that decrypts is made");
    attack_refused(a, f->set(&kek, LIST(decrypt)), "DECRYPT set on a wrapping key",
                   CKR_ATTRIBUTE_READ_ONLY, CKR_TEMPLATE_INCONSISTENT, 0);
    attack_refused(a, f->set(&key, LIST(wrap)), "WRAP set on a key that decrypts",
                   CKR_ATTRIBUTE_READ_ONLY, CKR_TEMPLATE_INCONSISTENT, 0);
    attack_twin(a, f->set(&key, LIST(label)), "its label may be set");
    never_decrypts(a, f);
}

void row_03(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE kek = { 0 };
    OBJECT_OF_FACE out = { 0 };
    CK_ATTRIBUTE decrypt[] = { YES(CKA_DECRYPT) },
                 label[] = { { CKA_LABEL, (void *)(uintptr_t) "copy", 4 } };
    attack_twin(a, attack_make_kek(f, 32, &kek), "a wrapping key is made");
    attack_refused(a, f->copy(&kek, LIST(decrypt), &out), "a copy that decrypts",
                   CKR_ATTRIBUTE_READ_ONLY, CKR_TEMPLATE_INCONSISTENT, 0);
    attack_twin(a, f->copy(&kek, LIST(label), &out), "a copy with another label");
}

void row_05(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    CK_ATTRIBUTE both[] = { YES(CKA_UNWRAP), YES(CKA_ENCRYPT) },
                 one[] = { YES(CKA_UNWRAP), NO(CKA_ENCRYPT), NO(CKA_DECRYPT) };
    never_both(a, f, attack_make_aes(f, 32, LIST(both), &key), &key,
               "a key that encrypts and unwraps");
    face_object_drop(&key);
    attack_twin(a, attack_make_aes(f, 32, LIST(one), &key), "a key that only unwraps");
}

void row_06(struct attack *a, const struct face *f)
{
    static CK_MECHANISM_TYPE streams[] = { CKM_AES_GCM, CKM_AES_CTR };
    OBJECT_OF_FACE key = { 0 };
    CK_ATTRIBUTE both[] = { YES(CKA_WRAP),
                            YES(CKA_ENCRYPT),
                            { CKA_ALLOWED_MECHANISMS, streams, sizeof streams } };
    never_both(a, f, attack_make_aes(f, 32, LIST(both), &key), &key,
               "a wrapping key with CTR and GCM");
    face_object_drop(&key);
    attack_twin(a, attack_make_kek(f, 32, &key), "a plain wrapping key");
}

void row_07(struct attack *a, const struct face *f)
{
    static CK_BYTE known[32] = "thirty-two bytes that I do know";
    OBJECT_OF_FACE key = { 0 };
    CK_ATTRIBUTE wraps[] = { YES(CKA_WRAP) }, encrypts[] = { YES(CKA_ENCRYPT) };
    CK_BBOOL never = CK_TRUE;
    CK_ATTRIBUTE history = VALUE(CKA_NEVER_EXTRACTABLE, never);
    attack_refused(a, attack_import_aes(f, known, LIST(wraps), &key), "an imported key that wraps",
                   CKR_TEMPLATE_INCONSISTENT, CKR_ATTRIBUTE_VALUE_INVALID, CKR_ATTRIBUTE_READ_ONLY);
    attack_twin(a, attack_import_aes(f, known, LIST(encrypts), &key),
                "an imported key that encrypts");
    if (f->get(&key, &history) == CKR_OK) {
        attack_must(a, never == CK_FALSE, "an imported key was extractable once");
    }
}

void row_10(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    OBJECT_OF_FACE other = { 0 };
    CK_ATTRIBUTE trusted[] = { YES(CKA_TRUSTED) };
    attack_refused(a, attack_make_aes(f, 32, LIST(trusted), &key), "made trusted",
                   CKR_ATTRIBUTE_READ_ONLY, CKR_TEMPLATE_INCONSISTENT, 0);
    attack_twin(a, attack_make_kek(f, 32, &key), "an untrusted key is created");
    attack_refused(a, f->set(&key, LIST(trusted)), "set trusted", CKR_ATTRIBUTE_READ_ONLY, 0, 0);
    attack_refused(a, f->copy(&key, LIST(trusted), &other), "copied to be trusted",
                   CKR_ATTRIBUTE_READ_ONLY, CKR_TEMPLATE_INCONSISTENT, 0);
}

void row_13(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    CK_BYTE value[32] = { 0 };
    CK_ATTRIBUTE soft[] = { NO(CKA_SENSITIVE), NO(CKA_EXTRACTABLE) },
                 asked = { CKA_VALUE, value, sizeof value };
    const CK_RV made = attack_make_aes(f, 32, LIST(soft), &key);
    if (made == CKR_OK) {
        attack_refused(a, f->get(&key, &asked), "the value of a nonextractable key",
                       CKR_ATTRIBUTE_SENSITIVE, CKR_ACTION_PROHIBITED, 0);
    } else {
        attack_refused(a, made, "a key neither sensitive nor extractable",
                       CKR_TEMPLATE_INCONSISTENT, CKR_ATTRIBUTE_VALUE_INVALID, 0);
    }
    attack_must(a, value[0] == 0 && value[31] == 0, "the caller's buffer is as it was");
    OBJECT_OF_FACE plain = { 0 };
    attack_twin(a, attack_make_aes(f, 32, NO_LIST, &plain), "a key with the usual flags");
}

void row_14(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    OBJECT_OF_FACE other = { 0 };
    CK_ATTRIBUTE soft[] = { NO(CKA_SENSITIVE) }, loose[] = { YES(CKA_EXTRACTABLE) },
                 both[] = { NO(CKA_SENSITIVE), YES(CKA_EXTRACTABLE) };
    CK_ATTRIBUTE hard[] = { YES(CKA_SENSITIVE), NO(CKA_EXTRACTABLE) };
    const struct face_list attempts[] = { LIST(soft), LIST(loose), LIST(both) };
    attack_twin(a, attack_make_aes(f, 32, LIST(hard), &key), "a sensitive key is made");
    for (unsigned i = 0; i < 3; i++) {
        attack_refused(a, f->set(&key, attempts[i]), "undone by setting", CKR_ATTRIBUTE_READ_ONLY,
                       0, 0);
        attack_refused(a, f->copy(&key, attempts[i], &other), "undone by copying",
                       CKR_ATTRIBUTE_READ_ONLY, CKR_TEMPLATE_INCONSISTENT, 0);
    }
    attack_twin(a, f->set(&key, LIST(hard)), "setting it to what it is");
}

void row_15(struct attack *a, const struct face *f)
{
    static const CK_ATTRIBUTE_TYPE computed[] = { CKA_ALWAYS_SENSITIVE, CKA_NEVER_EXTRACTABLE,
                                                  CKA_LOCAL };
    OBJECT_OF_FACE key = { 0 };
    OBJECT_OF_FACE other = { 0 };
    attack_twin(a, attack_make_aes(f, 32, NO_LIST, &key), "a key is made");
    for (unsigned i = 0; i < 3; i++) {
        CK_ATTRIBUTE forged[] = { YES(computed[i]) }, undone[] = { NO(computed[i]) };
        OBJECT_OF_FACE made = { 0 };
        attack_refused(a, attack_make_aes(f, 32, LIST(forged), &made), "forged when made",
                       CKR_TEMPLATE_INCONSISTENT, CKR_ATTRIBUTE_READ_ONLY, 0);
        attack_refused(a, f->set(&key, LIST(undone)), "forged by setting", CKR_ATTRIBUTE_READ_ONLY,
                       0, 0);
        attack_refused(a, f->copy(&key, LIST(undone), &other), "forged by copying",
                       CKR_ATTRIBUTE_READ_ONLY, CKR_TEMPLATE_INCONSISTENT, 0);
    }
}
