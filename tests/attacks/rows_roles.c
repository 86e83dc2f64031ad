/* SPDX-License-Identifier: Apache-2.0 */
/* Attacks 29, 50 to 55 and 58: unauthenticated access, impersonation and guessing. */
#include <string.h>

#include "tests/attacks/attacks.h"

/* The daemon's error for a malformed PIN envelope, which the module never sends. */
#define MALFORMED CKR_DEVICE_ERROR

static CK_RV store_aes(const struct face *f, struct face_object *out)
{
    static CK_ULONG size = 32;
    CK_ATTRIBUTE list[] = { YES(CKA_TOKEN), VALUE(CKA_VALUE_LEN, size) };
    return f->generate(CKM_AES_KEY_GEN, LIST(list), out);
}

static CK_RV encrypts(const struct face *f, const struct face_object *key)
{
    CK_BYTE iv[16] = { 0 }, block[16] = { 0 }, out[64];
    CK_MECHANISM m = { CKM_AES_CBC, iv, sizeof iv };
    struct face_data got = { out, sizeof out };
    return f->operate(FACE_ENCRYPT, &m, key, (struct face_data){ block, 16 }, &got);
}

/* Checks that the current login cannot use, change, copy or destroy `key`, or create a key. */
static void try_all(struct attack *a, const struct face *f, const struct face_object *key)
{
    OBJECT_OF_FACE out = { 0 };
    CK_ATTRIBUTE label[] = { { CKA_LABEL, (void *)(uintptr_t) "mine", 4 } };
    const struct {
        CK_RV rv;
        const char *what;
    } attempts[] = {
        { encrypts(f, key), "used" },
        { f->set(key, LIST(label)), "changed" },
        { f->copy(key, LIST(label), &out), "copied" },
        { f->destroy(key), "destroyed" },
        { store_aes(f, &out), "another one made" },
    };
    for (unsigned i = 0; i < sizeof attempts / sizeof attempts[0]; i++) {
        attack_refused(a, attempts[i].rv, attempts[i].what, CKR_USER_NOT_LOGGED_IN,
                       CKR_OBJECT_HANDLE_INVALID, CKR_KEY_HANDLE_INVALID);
    }
}

void row_29(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    CK_ULONG all = 0, seen = 0;
    attack_twin(a, f->login(CKU_USER, NULL), "a login without session objects");
    attack_twin(a, store_aes(f, &key), "a private key");
    attack_twin(a, f->count(&all), "objects are counted");
    attack_twin(a, f->logout(), "logged out");
    attack_twin(a, f->count(&seen), "what is public is seen");
    attack_must(a, seen < all, "the private key is not listed");
    try_all(a, f, &key);
    attack_twin(a, f->login(CKU_SO, NULL), "the security officer");
    attack_twin(a, f->count(&seen), "sees what is public");
    attack_must(a, seen < all, "the KRSO sees no private object");
    try_all(a, f, &key);
    attack_twin(a, f->login(CKU_USER, NULL), "the crypto officer");
    attack_twin(a, f->count(&seen), "counts");
    attack_must(a, seen == all, "as many as before");
    attack_twin(a, encrypts(f, &key), "the key encrypts");
    attack_twin(a, f->destroy(&key), "the owner destroys the key");
}

static CK_RV as_role(const struct face *f, CK_USER_TYPE user, const char *pin)
{
    return f->login(user, face_pin_of(pin));
}

/* Logs in to the keyring `demo` again, as the next attack expects. */
static void return_to_demo(struct attack *a, const struct face *f)
{
    attack_twin(a, f->keyring("demo"), "back to the other keyring");
    attack_twin(a, f->login(CKU_USER, NULL), "its KRCO");
}

/* Locks the CU; run.sh resets it after each run. */
void row_50(struct attack *a, const struct face *f)
{
    CK_RV rv = CKR_OK;
    attack_twin(a, f->keyring("attacks-roles"), "a keyring of its own");
    attack_twin(a, as_role(f, ATTACK_CU, "attacks-cu"), "the CU logs in");
    for (unsigned i = 0; i < 10; i++) {
        rv = f->login(ATTACK_CU, "never the right one");
        attack_refused(a, rv, "a wrong password", CKR_PIN_INCORRECT, i == 9 ? CKR_PIN_LOCKED : 0,
                       0);
    }
    for (unsigned i = 0; i < 4; i++) {
        attack_refused(a, as_role(f, ATTACK_CU, "attacks-cu"), "the right one after ten wrong",
                       CKR_PIN_LOCKED, 0, 0);
    }
    attack_twin(a, as_role(f, CKU_USER, "attacks-co"), "another role is not locked");
    return_to_demo(a, f);
}

/* Twelve wrong passwords from a client that is not assigned the keyring must not lock it. */
void row_51(struct attack *a, const struct face *f)
{
    attack_twin(a, f->client(attack_stranger()), "another client of the cluster");
    for (unsigned i = 0; i < 12; i++) {
        attack_refused(a, f->login(CKU_USER, "never the right one"), "a stranger's guess",
                       CKR_OBJECT_HANDLE_INVALID, CKR_SESSION_HANDLE_INVALID, CKR_SLOT_ID_INVALID);
    }
    attack_twin(a, f->client(attack_conf()), "the client again");
    return_to_demo(a, f);
}

void row_52(struct attack *a, const struct face *f)
{
    static CK_BYTE large[300], text[260], invalid[] = { 0xc3, 0x28, 0xff, 0xfe, 0xc0, 0x80, 1, 2 };
    const CK_ULONG size = strlen(face_pin_of("demo"));
    memset(large, 'a', sizeof large);
    memcpy(text, face_pin_of("demo"), size);
    const struct face_data attempts[] = { { NULL, 0 },        { large, 0 },
                                          { large, 300 },     { text, size + 1 },
                                          { text, size - 1 }, { invalid, sizeof invalid } };
    for (unsigned i = 0; i < sizeof attempts / sizeof attempts[0]; i++) {
        attack_refused(a, f->login_bytes(CKU_USER, attempts[i]), "a malformed password",
                       CKR_PIN_INCORRECT, CKR_PIN_LEN_RANGE,
                       strcmp(f->name, "frames") == 0 ? MALFORMED : CKR_ARGUMENTS_BAD);
        OBJECT_OF_FACE out = { 0 };
        attack_refused(a, store_aes(f, &out), "a key made after it", CKR_USER_NOT_LOGGED_IN, 0, 0);
        if (i == 3) {
            attack_twin(a, f->login_bytes(CKU_USER, (struct face_data){ text, size }),
                        "the right one");
        }
    }
    attack_twin(a, f->login(CKU_USER, NULL), "the right one");
}

/* Samples the role permissions. The tests in elsewhere.txt cover the full table. */
void row_53(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    OBJECT_OF_FACE out = { 0 };
    CK_ATTRIBUTE label[] = { { CKA_LABEL, (void *)(uintptr_t) "mine", 4 } };
    attack_twin(a, f->keyring("attacks-roles"), "a keyring with all roles");
    attack_twin(a, as_role(f, CKU_USER, "attacks-co"), "the KRCO");
    attack_twin(a, store_aes(f, &key), "makes a key");
    attack_twin(a, as_role(f, ATTACK_CU, "attacks-cu"), "the CU");
    attack_twin(a, encrypts(f, &key), "the key encrypts");
    attack_refused(a, store_aes(f, &out), "the CU makes a key", CKR_USER_NOT_LOGGED_IN, 0, 0);
    attack_refused(a, f->destroy(&key), "the CU destroys one", CKR_USER_NOT_LOGGED_IN, 0, 0);
    attack_refused(a, f->set(&key, LIST(label)), "the CU changes one", CKR_USER_NOT_LOGGED_IN, 0,
                   0);
    attack_refused(a, f->copy(&key, LIST(label), &out), "the CU copies one", CKR_USER_NOT_LOGGED_IN,
                   0, 0);
    attack_twin(a, as_role(f, ATTACK_LCO, "attacks-lco"), "the LCO");
    attack_twin(a, encrypts(f, &key), "the key encrypts");
    attack_refused(a, f->destroy(&key), "the LCO destroys one that is not its own",
                   CKR_USER_NOT_LOGGED_IN, 0, 0);
    attack_twin(a, as_role(f, CKU_SO, "attacks-so"), "the KRSO");
    try_all(a, f, &key);
    attack_refused(a, as_role(f, CKU_SO, "attacks-cu"), "the CU's password for the KRSO",
                   CKR_PIN_INCORRECT, 0, 0);
    attack_twin(a, as_role(f, CKU_SO, "attacks-so"), "the KRSO's own clears the count");
    attack_twin(a, as_role(f, CKU_USER, "attacks-co"), "the KRCO");
    attack_twin(a, f->destroy(&key), "destroys it");
    return_to_demo(a, f);
}

void row_54(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    OBJECT_OF_FACE here = { 0 };
    OBJECT_OF_FACE random = { 0 };
    CK_ULONG before = 0, after = 0;
    attack_twin(a, store_aes(f, &key), "a key of one keyring");
    attack_twin(a, f->keyring("attacks-gcm"), "another keyring");
    attack_twin(a, as_role(f, CKU_USER, "attacks-gcm"), "its KRCO");
    attack_twin(a, store_aes(f, &here), "has a key");
    attack_twin(a, f->count(&before), "counted");
    attack_refused(a, encrypts(f, &key), "a key of the other keyring used",
                   CKR_OBJECT_HANDLE_INVALID, CKR_KEY_HANDLE_INVALID, 0);
    attack_refused(a, f->destroy(&key), "a foreign key is destroyed", CKR_OBJECT_HANDLE_INVALID, 0,
                   0);
    const CK_RV foreign = encrypts(f, &key);
    for (unsigned i = 0; i < 200; i++) {
        struct face_data bytes = { random.id, ID_SIZE };
        attack_twin(a, f->random(bytes, &bytes), "a number");
        memcpy(&random.handle, random.id, sizeof random.handle);
        const CK_RV rv = encrypts(f, &random);
        attack_refused(a, rv, "a random handle is used", CKR_OBJECT_HANDLE_INVALID,
                       CKR_KEY_HANDLE_INVALID, 0);
        attack_must(a, rv == foreign, "random and foreign handles give the same error");
    }
    attack_twin(a, f->count(&after), "counted again");
    attack_must(a, before == after, "no object was destroyed");
    attack_twin(a, encrypts(f, &here), "its own key works");
    attack_twin(a, f->destroy(&here), "the key is destroyed");
    return_to_demo(a, f);
    attack_twin(a, encrypts(f, &key), "the key is there still");
    attack_twin(a, f->destroy(&key), "the key is destroyed");
}

/* Another client cannot use this client's session key or stored key, even with the password. */
void row_55(struct attack *a, const struct face *f)
{
    OBJECT_OF_FACE key = { 0 };
    OBJECT_OF_FACE stored = { 0 };
    attack_twin(a, attack_make_aes(f, 32, NO_LIST, &key), "a session key");
    attack_twin(a, store_aes(f, &stored), "a stored key");
    attack_twin(a, f->client(attack_stranger()), "another client");
    for (unsigned i = 0; i < 2; i++) {
        attack_refused(a, encrypts(f, &key), "a session key of another client",
                       CKR_OBJECT_HANDLE_INVALID, CKR_SESSION_HANDLE_INVALID,
                       CKR_USER_NOT_LOGGED_IN);
        attack_refused(a, encrypts(f, &stored), "a key of another client",
                       CKR_OBJECT_HANDLE_INVALID, CKR_SESSION_HANDLE_INVALID,
                       CKR_USER_NOT_LOGGED_IN);
        attack_refused(a, f->destroy(&stored), "a foreign key is destroyed",
                       CKR_OBJECT_HANDLE_INVALID, CKR_SESSION_HANDLE_INVALID,
                       CKR_USER_NOT_LOGGED_IN);
        attack_refused(a, f->login(CKU_USER, NULL), "the right password of another client",
                       CKR_OBJECT_HANDLE_INVALID, CKR_SESSION_HANDLE_INVALID, 0);
    }
    attack_twin(a, f->client(attack_conf()), "the client itself");
    return_to_demo(a, f);
    attack_twin(a, encrypts(f, &stored), "uses its key");
    attack_twin(a, f->destroy(&stored), "the owner destroys the key");
}

void row_58(struct attack *a, const struct face *f)
{
    static const char *const labels[] = { "demo", "attacks-gcm", "attacks-roles",
                                          "no such keyring" };
    attack_twin(a, f->client(attack_stranger()), "another client");
    for (unsigned i = 0; i < 4; i++) {
        attack_refused(a, f->keyring(labels[i]), "a keyring that is not its own",
                       CKR_SLOT_ID_INVALID, 0, 0);
    }
    attack_twin(a, f->client(attack_conf()), "the client itself");
    for (unsigned i = 0; i < 3; i++) {
        attack_twin(a, f->keyring(labels[i]), "sees its keyrings");
    }
    return_to_demo(a, f);
}
