/* SPDX-License-Identifier: Apache-2.0 */
/* An application whose authorizations must outlast a failover, and whose session keys must outlast
 * SMK rollovers. It uses PKCS#11, and the C API on the module's own client.
 *
 *   lasting_client LABEL PIN_FILE      with RINGKEEP_CONF
 *
 * It runs each step of `steps` that it reads, and prints "ok". A failure ends it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/random.h"
#include "client/link/authorization.h"
#include "client/link/state.h"
#include "client/link/virtual.h"
#include "client/route.h"
#include "client/search.h"
#include "tests/lib/fixture/client.h"
#include "tests/lib/fixture/token.h"
#include "tests/lib/retried.h"

#define SECRET 24u
#define GRANT_TRIES 100u
#define QUEUED 32u
#define LARGE 300000u /* takes several requests */

static CK_FUNCTION_LIST_PTR p11;
static CK_SLOT_ID slot;
static CK_SESSION_HANDLE session;
static struct client_fixture own, other;
static char pin[256];
static uint8_t text[LARGE], out[LARGE + 32];
static CK_MECHANISM ecdsa = { CKM_ECDSA_SHA256, NULL, 0 }, ecb = { CKM_AES_ECB, NULL, 0 },
                    rsa = { CKM_RSA_PKCS, NULL, 0 }, wrapping = { CKM_AES_KEY_WRAP, NULL, 0 },
                    new_aes = { CKM_AES_KEY_GEN, NULL, 0 },
                    new_secret = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_ULONG length = 32;

#define FLAG(type, value)                                                                          \
    {                                                                                              \
        (type), (value) ? &yes : &no, 1                                                            \
    }

struct pair {
    CK_OBJECT_HANDLE public_key, private_key;
};

static struct pair make_pair(CK_MECHANISM_TYPE type, bool stored, bool always)
{
    static CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    static CK_ULONG bits = 2048;
    const bool ec = type == CKM_EC_KEY_PAIR_GEN;
    CK_ATTRIBUTE of_public[] = { { CKA_MODULUS_BITS, &bits, sizeof bits },
                                 FLAG(CKA_TOKEN, stored),
                                 FLAG(ec ? CKA_VERIFY : CKA_ENCRYPT, true) };
    CK_ATTRIBUTE of_private[] = { FLAG(CKA_TOKEN, stored), FLAG(CKA_ALWAYS_AUTHENTICATE, always),
                                  FLAG(ec ? CKA_SIGN : CKA_DECRYPT, true) };
    CK_MECHANISM mechanism = { type, NULL, 0 };
    struct pair p;
    if (ec) {
        of_public[0] = (CK_ATTRIBUTE){ CKA_EC_PARAMS, p256, sizeof p256 };
    }
    OK(p11->C_GenerateKeyPair(session, &mechanism, of_public, 3, of_private, 3, &p.public_key,
                              &p.private_key));
    return p;
}

static CK_OBJECT_HANDLE make_aes(bool stored, CK_ATTRIBUTE more)
{
    CK_ATTRIBUTE list[] = { { CKA_VALUE_LEN, &length, sizeof length },
                            FLAG(CKA_TOKEN, stored),
                            more };
    CK_OBJECT_HANDLE key;
    OK(p11->C_GenerateKey(session, &new_aes, list, 3, &key));
    return key;
}

static CK_RV read_object(CK_OBJECT_HANDLE handle, struct p11_object *copy)
{
    P11_ENTER(s, session);
    return p11_object_get(s, handle, copy);
}

/* The key as the C API names it. Its memory lasts until the program ends. */
static struct ringkeep_key key_of(CK_OBJECT_HANDLE handle)
{
    static struct p11_object objects[32];
    static size_t count;
    OK(count == COUNT(objects));
    OK(read_object(handle, &objects[count]));
    return p11_key_of(&objects[count++]);
}

static CK_SESSION_HANDLE new_session(void)
{
    CK_SESSION_HANDLE s;
    OK(p11->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &s));
    return s;
}

static struct ringkeep_use use_of(struct ringkeep_key key, uint64_t mechanism)
{
    return (struct ringkeep_use){ .operation = mechanism == CKM_ECDSA_SHA256 ? RINGKEEP_SIGN
                                                                             : RINGKEEP_ENCRYPT,
                                  .key = key,
                                  .mechanism = mechanism,
                                  .data = text,
                                  .data_size = 32 };
}

static int use(struct ringkeep_key key, uint64_t mechanism)
{
    const struct ringkeep_use with = use_of(key, mechanism);
    size_t size = sizeof out;
    return ringkeep_operate_with(own.client, own.keyring_id, &with, out, &size);
}

/* Returns how many of QUEUED simultaneous uses succeed. The others must fail with `refusal`. */
static unsigned use_together(struct ringkeep_key key, uint64_t mechanism, int refusal)
{
    struct ringkeep_item items[QUEUED];
    unsigned served = 0;
    for (size_t i = 0; i < QUEUED; i++) {
        items[i] = (struct ringkeep_item){ use_of(key, mechanism), out + 64 * i, 64, 0 };
    }
    (void)ringkeep_operate_many(own.client, own.keyring_id, items, QUEUED);
    for (size_t i = 0; i < QUEUED; i++) {
        served += items[i].error == ERR_OK;
        IS(items[i].error, items[i].error == ERR_OK ? ERR_OK : refusal);
    }
    return served;
}

/* -- authorization data, of which this program keeps only the complement -- */

enum { HOUR, ONCE, CANCELED, RELEASED, CHANGED, SPENT, QUEUE, WRITE, ASSIGNED };
static struct assigned {
    CK_OBJECT_HANDLE handle;
    struct ringkeep_key key;
    uint8_t complement[SECRET], authorization[ID_SIZE];
    CK_SESSION_HANDLE session;
} assigned[ASSIGNED];

static struct secret data_of(const struct assigned *a)
{
    struct secret data = { 0 };
    OK(secret_alloc(&data, SECRET));
    for (size_t i = 0; i < SECRET; i++) {
        ((volatile uint8_t *)data.data)[i] = (uint8_t)~a->complement[i];
    }
    return data;
}

__attribute__((no_sanitize_address)) static bool range_has(const volatile uint8_t *at,
                                                           const uint8_t *end,
                                                           const struct assigned *a)
{
    for (; at + SECRET <= end; at++) {
        size_t same = 0;
        while (same < SECRET && (at[same] ^ a->complement[same]) == 0xff) {
            same++;
        }
        if (same == SECRET) {
            return true;
        }
    }
    return false;
}

/* Searches this process's writable memory for the key's data. */
static bool is_in_memory(const struct assigned *a)
{
    char line[512], mode[8];
    void *from, *to;
    bool found = false;
    FILE *maps = fopen("/proc/self/maps", "r");
    OK(maps == NULL);
    while (!found && fgets(line, sizeof line, maps) != NULL) {
        IS(sscanf(line, "%p-%p %7s", &from, &to, mode), 3);
        const bool is_shadow = (uintptr_t)to - (uintptr_t)from > 64u << 20; /* of a sanitizer */
        found = strncmp(mode, "rw", 2) == 0 && !is_shadow && range_has(from, to, a);
    }
    OK(fclose(maps));
    return found;
}

static enum err assign_in(void *arg, const struct keyring_visit *k)
{
    const struct assigned *a = arg;
    SECRET_SCOPED data = data_of(a);
    return (enum err)ringkeep_key_assign(k->client, k->id, &a->key, data.data, data.size);
}

static enum err replace_in(void *arg, const struct keyring_visit *k)
{
    const struct assigned *a = arg;
    SECRET_SCOPED data = data_of(a);
    uint8_t granted[ID_SIZE];
    const struct ringkeep_key key = { .object_id = a->key.object_id, .authorization = granted };
    OK(ringkeep_key_authorize(k->client, k->id, key.object_id, data.data, data.size, granted));
    return (enum err)ringkeep_key_assign(k->client, k->id, &key, "other data", 10);
}

static void make_assigned(struct assigned *a, bool once)
{
    a->handle = once ? make_pair(CKM_EC_KEY_PAIR_GEN, true, true).private_key
                     : make_aes(true, (CK_ATTRIBUTE)FLAG(CKA_ENCRYPT, true));
    a->key = key_of(a->handle);
    random_fill(random_system(), a->complement, SECRET);
    for (size_t i = 0; i < SECRET; i++) {
        a->complement[i] &= 0x7f; /* no line ending */
    }
    OK(client_each_keyring(own.client, own.keyring_id, KEYRINGS_ALL, assign_in, a));
}

/* A busy member is passed over, and what another has granted would outlast the scripts' faults. */
static bool is_granted_by_preferred(void)
{
    if (client_is_virtual(own.client, own.keyring_id)) {
        return true;
    }
    struct ringkeep_client *c = client_route(own.client, own.keyring_id);
    client_lock(c);
    const struct client_held *last = client_keyring_find(c, own.keyring_id, false)->login.held;
    const bool is = c->members[last->member].preferred;
    client_unlock(c);
    return is;
}

static void authorize_in_api(struct assigned *a)
{
    SECRET_SCOPED data = data_of(a);
    for (unsigned tries = 1;; tries++) {
        OK(ringkeep_key_authorize(own.client, own.keyring_id, a->key.object_id, data.data,
                                  data.size, a->authorization));
        if (is_granted_by_preferred()) {
            break;
        }
        OK(tries == GRANT_TRIES);
        retried("another member than the preferred one granted an authorization");
        OK(ringkeep_key_release(own.client, own.keyring_id, a->authorization));
        (void)usleep(1000 * LIMIT_PING_MS);
    }
    a->key.authorization = a->authorization;
}

static void authorize_in_module(struct assigned *a, bool signs)
{
    SECRET_SCOPED data = data_of(a);
    a->session = new_session();
    OK(signs ? p11->C_SignInit(a->session, &ecdsa, a->handle)
             : p11->C_EncryptInit(a->session, &ecb, a->handle));
    OK(p11->C_Login(a->session, CKU_CONTEXT_SPECIFIC, data.data, data.size));
}

static enum err add_failures(void *sum, const struct keyring_visit *k)
{
    struct client_age age;
    TRY(client_catch_up(k->client, k->id, 0));
    TRY(client_generation(k->client, k->id, assigned[CHANGED].key.object_id, &age));
    *(unsigned *)sum += age.failed;
    return ERR_OK;
}

/* -- authorizations -- */

static struct pair signer, decrypter;
static CK_SESSION_HANDLE signing, in_parts, decrypting;
static uint8_t ciphertext[256], by_password[ID_SIZE];
static struct ringkeep_key signer_key;

static void make_keys(void)
{
    CK_ULONG size = sizeof ciphertext, count = 0;
    CK_OBJECT_HANDLE any;
    signer = make_pair(CKM_EC_KEY_PAIR_GEN, true, true);
    signer_key = key_of(signer.private_key);
    decrypter = make_pair(CKM_RSA_PKCS_KEY_PAIR_GEN, true, true);
    OK(p11->C_EncryptInit(session, &rsa, decrypter.public_key));
    OK(p11->C_Encrypt(session, text, 32, ciphertext, &size));
    for (size_t i = 0; i < ASSIGNED; i++) {
        make_assigned(&assigned[i], i == ONCE || i == CANCELED || i == SPENT || i == QUEUE);
    }
    OK(p11->C_FindObjectsInit(session, NULL, 0)); /* the module learns of the data */
    OK(p11->C_FindObjects(session, &any, 1, &count));
    OK(p11->C_FindObjectsFinal(session));
}

static void give_password(CK_SESSION_HANDLE s)
{
    OK(p11->C_Login(s, CKU_CONTEXT_SPECIFIC, (CK_BYTE *)pin, strlen(pin)));
}

static void authorize(void)
{
    signing = new_session();
    in_parts = new_session();
    decrypting = new_session();
    OK(p11->C_SignInit(signing, &ecdsa, signer.private_key));
    OK(p11->C_SignInit(in_parts, &ecdsa, signer.private_key));
    OK(p11->C_DecryptInit(decrypting, &rsa, decrypter.private_key));
    give_password(signing);
    give_password(in_parts);
    give_password(decrypting);
    /* The state of a large input is valid in only one keyring of a group. */
    OK(p11->C_SignUpdate(in_parts, text,
                         client_is_virtual(own.client, own.keyring_id) ? 32 : LARGE));
    OK(ringkeep_context_login(own.client, own.keyring_id, signer_key.object_id, pin, strlen(pin),
                              by_password));
    signer_key.authorization = by_password;
    for (size_t i = 0; i < ASSIGNED; i++) {
        if (i <= CANCELED) {
            authorize_in_module(&assigned[i], i != HOUR);
        } else {
            authorize_in_api(&assigned[i]);
        }
        IS(is_in_memory(&assigned[i]), true);
    }
    OK(p11->C_CloseSession(assigned[CANCELED].session));
    OK(ringkeep_key_release(own.client, own.keyring_id, assigned[RELEASED].authorization));
    OK(use(assigned[SPENT].key, CKM_ECDSA_SHA256));
    OK(is_in_memory(&assigned[CANCELED]));
    OK(is_in_memory(&assigned[RELEASED]));
    OK(is_in_memory(&assigned[SPENT]));
    OK(client_each_keyring(other.client, other.keyring_id, KEYRINGS_ALL, replace_in,
                           &assigned[CHANGED]));
}

static void use_in_module(void)
{
    CK_ULONG size = sizeof out;
    OK(p11->C_Sign(signing, text, 32, out, &size));
    OK(p11->C_VerifyInit(session, &ecdsa, signer.public_key));
    OK(p11->C_Verify(session, text, 32, out, size));
    OK(p11->C_SignInit(signing, &ecdsa, signer.private_key));
    IS(p11->C_Sign(signing, text, 32, out, &size), CKR_USER_NOT_LOGGED_IN);
    OK(p11->C_SignUpdate(in_parts, text, 32));
    OK(p11->C_SignFinal(in_parts, out, &size));
    OK(p11->C_Sign(assigned[ONCE].session, text, 32, out, &size));
    OK(is_in_memory(&assigned[ONCE]));
    size = sizeof out;
    OK(p11->C_Decrypt(decrypting, ciphertext, sizeof ciphertext, out, &size));
    OK(size != 32 || memcmp(out, text, 32) != 0);
    size = sizeof out;
    OK(p11->C_Encrypt(assigned[HOUR].session, text, LARGE, out, &size));
    OK(p11->C_EncryptInit(session, &ecb, assigned[HOUR].handle));
    OK(p11->C_Encrypt(session, text, 32, out, &size));
}

static void use_authorized(void)
{
    unsigned failures = 0;
    use_in_module();
    OK(use(signer_key, CKM_ECDSA_SHA256));
    IS(use_together(assigned[QUEUE].key, CKM_ECDSA_SHA256, ERR_KEY_AUTH), 1);
    IS(use_together(assigned[WRITE].key, CKM_AES_ECB, ERR_OK), QUEUED);
    IS(use_together(assigned[CHANGED].key, CKM_AES_ECB, ERR_KEY_AUTH), 0);
    OK(client_each_keyring(own.client, own.keyring_id, KEYRINGS_REACHABLE, add_failures,
                           &failures));
    IS(failures, 1);
}

/* A write must fail over by itself, so no other call may have used its authorization. */
static void change(void)
{
    struct ringkeep_data label = { 0 };
    OK(ringkeep_put(&label, CKA_LABEL, assigned[WRITE].authorization, ID_SIZE));
    OK(ringkeep_change(own.client, own.keyring_id, &assigned[WRITE].key, label.data, label.size,
                       NULL, NULL));
    ringkeep_data_free(&label);
}

static void refused(struct ringkeep_key key, uint64_t mechanism)
{
    const int e = use(key, mechanism);
    IS(e == ERR_KEY_AUTH_ELSEWHERE ? ERR_KEY_AUTH : e, ERR_KEY_AUTH);
}

/* The granting member is back, and may still know what it has granted. */
static void use_again(void)
{
    refused(signer_key, CKM_ECDSA_SHA256);
    refused(assigned[QUEUE].key, CKM_ECDSA_SHA256);
    refused(assigned[SPENT].key, CKM_ECDSA_SHA256);
    refused(assigned[RELEASED].key, CKM_AES_ECB);
    OK(use(assigned[WRITE].key, CKM_AES_ECB));
    OK(ringkeep_key_release(own.client, own.keyring_id, assigned[WRITE].authorization));
    refused(assigned[WRITE].key, CKM_AES_ECB);
}

static enum err skip_time(void *seconds, const struct keyring_visit *k)
{
    client_lock(k->client);
    k->client->boot_ahead_ms += 1000 * *(const uint64_t *)seconds;
    client_authorizations_expire(k->client);
    k->client->boot_ahead_ms -= 1000 * *(const uint64_t *)seconds;
    client_unlock(k->client);
    return ERR_OK;
}

static void wipe(void)
{
    uint64_t seconds = LIMIT_GRANT_ONCE_S;
    authorize_in_api(&assigned[ONCE]);
    OK(client_each_keyring(own.client, own.keyring_id, KEYRINGS_ALL, skip_time, &seconds));
    OK(is_in_memory(&assigned[ONCE]));
    IS(is_in_memory(&assigned[HOUR]), true);
    OK(p11->C_Logout(session));
    for (size_t i = 0; i < ASSIGNED; i++) {
        OK(is_in_memory(&assigned[i]));
    }
}

/* -- session keys -- */

enum { FIXED, DERIVED, UNWRAPPED, COPY, ORPHAN, CIPHERS };
static CK_OBJECT_HANDLE cipher[CIPHERS], wrapper, extractable, idle;
static struct ringkeep_key queued, idle_key;
static struct pair pair;
static uint8_t encrypted[CIPHERS][32], wrapped[40];

static CK_RV encrypt_block(CK_OBJECT_HANDLE key, uint8_t *to)
{
    CK_ULONG size = 32;
    OK(p11->C_EncryptInit(session, &ecb, key));
    return p11->C_Encrypt(session, text, 32, to, &size);
}

static CK_RV wrap(CK_OBJECT_HANDLE by, CK_OBJECT_HANDLE key, uint8_t *to)
{
    CK_ULONG size = sizeof wrapped;
    return p11->C_WrapKey(session, &wrapping, by, key, to, &size);
}

static CK_RV derive(CK_OBJECT_HANDLE base,
                    CK_ATTRIBUTE *list,
                    CK_ULONG count,
                    CK_OBJECT_HANDLE *key)
{
    static struct ck_hkdf_params p = { CK_TRUE, CK_TRUE, CKM_SHA256, CKF_HKDF_SALT_NULL, NULL, 0,
                                       0,       text,    8 };
    return p11->C_DeriveKey(session, &(CK_MECHANISM){ CKM_HKDF_DERIVE, &p, sizeof p }, base, list,
                            count, key);
}

static void make_session_keys(void)
{
    CK_OBJECT_CLASS class = CKO_SECRET_KEY;
    CK_KEY_TYPE type = CKK_AES;
    CK_OBJECT_HANDLE base;
    CK_ATTRIBUTE list[] = { FLAG(CKA_TOKEN, false),
                            { CKA_CLASS, &class, sizeof class },
                            { CKA_KEY_TYPE, &type, sizeof type },
                            FLAG(CKA_ENCRYPT, true),
                            { CKA_VALUE_LEN, &length, sizeof length } };
    CK_ATTRIBUTE of_base[] = { { CKA_VALUE_LEN, &length, sizeof length }, FLAG(CKA_DERIVE, true) };
    const CK_ATTRIBUTE encrypts = FLAG(CKA_ENCRYPT, true);
    const CK_OBJECT_HANDLE original = make_aes(true, encrypts);
    CK_ATTRIBUTE of_wrapper[] = { of_base[0], FLAG(CKA_WRAP, true), FLAG(CKA_UNWRAP, true) };
    OK(p11->C_GenerateKey(session, &new_aes, of_wrapper, 3, &wrapper));
    OK(p11->C_GenerateKey(session, &new_secret, of_base, 2, &base));
    cipher[FIXED] = make_aes(false, (CK_ATTRIBUTE)FLAG(CKA_MODIFIABLE, false));
    OK(derive(base, list, 5, &cipher[DERIVED]));
    extractable = make_aes(false, (CK_ATTRIBUTE)FLAG(CKA_EXTRACTABLE, true));
    OK(wrap(wrapper, extractable, wrapped));
    OK(p11->C_UnwrapKey(session, &wrapping, wrapper, wrapped, sizeof wrapped, list, 4,
                        &cipher[UNWRAPPED]));
    OK(p11->C_CopyObject(session, make_aes(true, encrypts), list, 1, &cipher[COPY]));
    OK(p11->C_CopyObject(session, original, list, 1, &cipher[ORPHAN]));
    OK(ringkeep_destroy(own.client, own.keyring_id, key_of(original).object_id));
    pair = make_pair(CKM_EC_KEY_PAIR_GEN, false, true);
    queued = key_of(make_aes(false, encrypts));
    idle = make_aes(false, (CK_ATTRIBUTE)FLAG(CKA_EXTRACTABLE, true));
    idle_key = key_of(idle);
    for (size_t i = 0; i < CIPHERS; i++) {
        OK(encrypt_block(cipher[i], encrypted[i]));
    }
}

/* Uses each key once, and `wrapper` and `extractable` in the same request. */
static void use_session_keys(void)
{
    CK_ULONG size = sizeof out;
    for (size_t i = 0; i < CIPHERS; i++) {
        OK(encrypt_block(cipher[i], out));
        OK(memcmp(out, encrypted[i], 32));
    }
    OK(wrap(wrapper, extractable, out));
    OK(memcmp(out, wrapped, sizeof wrapped));
    OK(p11->C_SignInit(session, &ecdsa, pair.private_key));
    give_password(session);
    OK(p11->C_Sign(session, text, 32, out, &size));
    OK(p11->C_VerifyInit(session, &ecdsa, pair.public_key));
    OK(p11->C_Verify(session, text, 32, out, size));
    IS(use_together(queued, CKM_AES_ECB, ERR_OK), QUEUED);
}

static enum err add_calls(void *sum, const struct keyring_visit *k)
{
    client_lock(k->client);
    *(uint64_t *)sum += k->client->counters.calls;
    client_unlock(k->client);
    return ERR_OK;
}

/* A resealed key costs one call for each use, and can still be changed. */
static void check_resealed(void)
{
    CK_ATTRIBUTE label = { CKA_LABEL, text, 4 };
    uint64_t before = 0, after = 0;
    OK(client_each_keyring(own.client, own.keyring_id, KEYRINGS_ALL, add_calls, &before));
    OK(use(queued, CKM_AES_ECB));
    OK(client_each_keyring(own.client, own.keyring_id, KEYRINGS_ALL, add_calls, &after));
    IS(after - before, 1);
    OK(p11->C_SetAttributeValue(session, cipher[DERIVED], &label, 1));
    IS(p11->C_SetAttributeValue(session, cipher[FIXED], &label, 1) == CKR_OK, false);
    use_session_keys();
}

static void check_lapsed(void)
{
    CK_OBJECT_HANDLE copy;
    IS(encrypt_block(idle, out), CKR_KEY_HANDLE_INVALID);
    IS(wrap(wrapper, idle, out), CKR_KEY_HANDLE_INVALID);
    IS(p11->C_CopyObject(session, idle, NULL, 0, &copy), CKR_OBJECT_HANDLE_INVALID);
    IS(use(idle_key, CKM_AES_ECB), ERR_NOTFOUND);
    OK(strstr(ringkeep_last_text(), "the session key has lapsed") == NULL);
    OK(p11->C_DestroyObject(session, idle));
}

static void log_in(const char *label, const char *pin_file)
{
    struct ringkeep_slot slots[8];
    size_t count = 0, i = 0;
    FILE *f = fopen(pin_file, "r");
    OK(f == NULL || fgets(pin, sizeof pin, f) == NULL || fclose(f) != 0);
    pin[strcspn(pin, "\n")] = '\0';
    OK(C_GetFunctionList(&p11));
    OK(p11->C_Initialize(NULL));
    own.client = p11_client();
    OK(ringkeep_slots(own.client, slots, COUNT(slots), &count));
    while (i < count && strcmp(slots[i].label, label) != 0) {
        i++;
    }
    OK(i == count);
    slot = slots[i].slot;
    memcpy(own.keyring_id, slots[i].keyring_id, ID_SIZE);
    session = new_session();
    OK(p11->C_Login(session, CKU_USER, (CK_BYTE *)pin, strlen(pin)));
    OK(client_fixture_open(&other, NULL, label, pin_file));
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } steps[] = {
#define STEP(name) { #name, name }
        STEP(make_keys),         STEP(authorize),        STEP(change),
        STEP(use_authorized),    STEP(use_again),        STEP(wipe),
        STEP(make_session_keys), STEP(use_session_keys), STEP(check_resealed),
        STEP(check_lapsed),
    };
    char line[64];
    IS(argc, 3);
    random_fill(random_system(), text, sizeof text);
    log_in(argv[1], argv[2]);
    while (fgets(line, sizeof line, stdin) != NULL) {
        size_t i = 0;
        line[strcspn(line, "\n")] = '\0';
        while (i < COUNT(steps) && strcmp(steps[i].name, line) != 0) {
            i++;
        }
        OK(i == COUNT(steps));
        (void)snprintf(token.doing, sizeof token.doing, "%s", line);
        steps[i].run();
        OK(puts("ok") < 0 || fflush(stdout) != 0);
    }
    ringkeep_close(other.client);
    return (int)p11->C_Finalize(NULL);
}
