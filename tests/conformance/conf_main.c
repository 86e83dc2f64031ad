/* SPDX-License-Identifier: Apache-2.0 */
/* conformance MODULE LABEL PIN_FILE [GROUP..]: runs the setup and then the named groups, or all
 * groups in order. Exits 1 if any line says "not ok". Under valgrind, set
 * CONFORMANCE_SLOW_START. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/conformance/conformance.h"
#include "tests/conformance/system.h"
#include "tests/lib/retried.h"

CK_FUNCTION_LIST_PTR f;
struct p11_functions_three *f3;
struct p11_functions_three_two *f32;
const char *group = "";
CK_SLOT_ID slot;
CK_SESSION_HANDLE session;
CK_BYTE pin[CONF_PIN];
CK_ULONG pin_size;
CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
struct conf_keys keys;
static int failed;

static const struct {
    const char *name;
    void (*run)(void);
    bool asked; /* runs only when it is named */
} groups[] = {
    { "lists", conf_lists, false },
    { "sessions", conf_sessions, false },
    { "calls", conf_calls, false },
    { "objects", conf_objects, false },
    { "defaults", conf_defaults, false },
    { "changes", conf_changes, false },
    { "digests", conf_digests, false },
    { "operations", conf_operations, false },
    { "programs", conf_programs, false },
    { "recover", conf_recover, false },
    { "three", conf_three, false },
    { "signed_first", conf_signed_first, false },
    { "pqc", conf_pqc, false },
    { "profiles", conf_profiles, false },
    { "attacks", conf_attacks, false },
    { "stress", conf_stress, false },
    { "fork", conf_fork, false },
    { "logins", conf_logins, false },
    { "oasis", conf_oasis, false },
    { "finalize", conf_end, false },
    { "digest-key", conf_digest_key, true },
    { "public-keys", conf_public_keys, true },
    { "key-info", conf_key_info, true },
    { "parameters", conf_parameters, true },
    { "hkdf-data", conf_hkdf_data, true },
    { "hkdf-data-refused", conf_hkdf_data_refused, true },
    { "reasons", conf_reasons, true },
    { "daemon", conf_daemon, true },
    { "list", conf_list, true },
    { "keep", conf_keep, true },
};
#define GROUPS (sizeof(groups) / sizeof(groups[0]))

void want(CK_RV wanted, CK_RV rv, const char *name)
{
    printf("%s %s: %s", rv == wanted ? "ok" : "not ok", group, name);
    if (rv != wanted) {
        printf(" (0x%lx, wanted 0x%lx)", rv, wanted);
        failed = 1;
    }
    puts("");
    (void)fflush(stdout);
}

void check(bool good, const char *name)
{
    printf("%s %s: %s\n", good ? "ok" : "not ok", group, name);
    failed = good ? failed : 1;
    (void)fflush(stdout);
}

void want_of(CK_RV wanted, CK_RV rv, const char *detail, const char *name)
{
    char line[160];
    (void)snprintf(line, sizeof(line), "%s: %s", name, detail);
    want(wanted, rv, line);
}

CK_RV conf_open(CK_FLAGS more, CK_SESSION_HANDLE *out)
{
    return f->C_OpenSession(slot, CKF_SERIAL_SESSION | more, NULL, NULL, out);
}

void conf_reopen_session(void)
{
    (void)f->C_CloseSession(session);
    want(CKR_OK, conf_open(CKF_RW_SESSION, &session), "a fresh session opens");
}

CK_RV conf_login(CK_SESSION_HANDLE s)
{
    return f->C_Login(s, CKU_USER, pin, pin_size);
}

CK_RV conf_data(const char *label, CK_BBOOL *token, CK_OBJECT_HANDLE *out)
{
    CK_OBJECT_CLASS class_data = CKO_DATA;
    CK_BYTE value[] = "some data";
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &class_data, sizeof(class_data) },
                            { CKA_TOKEN, token, 1 },
                            { CKA_PRIVATE, &no, 1 },
                            { CKA_LABEL, (void *)(uintptr_t)label, (CK_ULONG)strlen(label) },
                            { CKA_VALUE, value, sizeof(value) } };
    return f->C_CreateObject(session, list, 5, out);
}

CK_RV conf_aes(CK_OBJECT_HANDLE *out)
{
    CK_MECHANISM m = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_ULONG size = 32;
    CK_ATTRIBUTE list[] = { { CKA_VALUE_LEN, &size, sizeof(size) },
                            { CKA_TOKEN, &no, 1 },
                            { CKA_ENCRYPT, &yes, 1 },
                            { CKA_DECRYPT, &yes, 1 } };
    return f->C_GenerateKey(session, &m, list, 4, out);
}

CK_RV conf_token_pair(const char *label,
                      CK_OBJECT_HANDLE *public_key,
                      CK_OBJECT_HANDLE *private_key)
{
    CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    CK_MECHANISM m = { CKM_EC_KEY_PAIR_GEN, NULL, 0 };
    CK_ATTRIBUTE list[] = { { CKA_TOKEN, &yes, 1 },
                            { CKA_LABEL, (void *)(uintptr_t)label, (CK_ULONG)strlen(label) },
                            { CKA_EC_PARAMS, p256, sizeof(p256) } };
    return f->C_GenerateKeyPair(session, &m, list, 3, list, 2, public_key, private_key);
}

CK_ULONG conf_count(CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *first)
{
    CK_OBJECT_HANDLE found[64];
    CK_ULONG n = 0;
    if (f->C_FindObjectsInit(session, list, count) != CKR_OK ||
        f->C_FindObjects(session, found, 64, &n) != CKR_OK ||
        f->C_FindObjectsFinal(session) != CKR_OK) {
        return 99;
    }
    if (first != NULL && n > 0) {
        *first = found[0];
    }
    return n;
}

CK_ULONG conf_number(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type)
{
    CK_ULONG value = 0;
    CK_ATTRIBUTE a = { type, &value, sizeof(value) };
    return f->C_GetAttributeValue(session, object, &a, 1) == CKR_OK ? value : ~0ul;
}

CK_ULONG conf_bytes(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type, void *out, CK_ULONG size)
{
    CK_ATTRIBUTE a = { type, out, size };
    return f->C_GetAttributeValue(session, object, &a, 1) == CKR_OK ? a.ulValueLen : 0;
}

int conf_flag(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type)
{
    CK_BBOOL value = 2;
    CK_ATTRIBUTE a = { type, &value, sizeof(value) };
    return f->C_GetAttributeValue(session, object, &a, 1) == CKR_OK && a.ulValueLen == 1
               ? (int)value
               : -1;
}

/* -- set-up ------------------------------------------------------------------------------ */

static bool read_pin(const char *path)
{
    FILE *file = fopen(path, "r");
    if (file == NULL) {
        return false;
    }
    char line[CONF_PIN] = "";
    const bool got = fgets(line, sizeof(line), file) != NULL;
    (void)fclose(file);
    pin_size = (CK_ULONG)strcspn(line, "\n");
    memcpy(pin, line, pin_size);
    return got && pin_size > 0;
}

static bool load(const char *path)
{
    CK_RV (*list)(CK_FUNCTION_LIST_PTR_PTR) = NULL;
    CK_RV (*interface)(CK_UTF8CHAR_PTR, CK_VERSION_PTR, CK_INTERFACE_PTR_PTR, CK_FLAGS) = NULL;
    CK_INTERFACE *i = NULL;
    void *module = system_load(path);
    if (module == NULL) {
        return false;
    }
    *(void **)&list = system_symbol(module, "C_GetFunctionList");
    *(void **)&interface = system_symbol(module, "C_GetInterface");
    if (interface != NULL && interface(NULL, NULL, &i, 0) == CKR_OK) {
        f3 = i->pFunctionList;
        const CK_VERSION v = f3->first.version;
        f32 = v.major == 3 && v.minor >= 2 ? i->pFunctionList : NULL;
    }
    return list != NULL && list(&f) == CKR_OK;
}

/* Under valgrind, the first call translates all of the TLS code and can miss its deadline, which
 * the module reports as CKR_DEVICE_ERROR. CONFORMANCE_SLOW_START therefore allows retries. */
static CK_RV list_slots(CK_SLOT_ID *all, CK_ULONG *count)
{
    const unsigned allowed = getenv("CONFORMANCE_SLOW_START") != NULL ? 4 : 1;
    CK_RV rv = CKR_DEVICE_ERROR;
    for (unsigned attempts = 0; attempts < allowed && rv == CKR_DEVICE_ERROR; attempts++) {
        retried_if(attempts > 0, "the first C_GetSlotList returned CKR_DEVICE_ERROR");
        rv = f->C_GetSlotList(CK_TRUE, all, count);
    }
    return rv;
}

static bool find_slot(const char *label)
{
    CK_SLOT_ID all[64];
    CK_ULONG count = 64;
    CK_TOKEN_INFO info;
    const CK_RV rv = list_slots(all, &count);
    for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++) {
        if (f->C_GetTokenInfo(all[i], &info) == CKR_OK &&
            memcmp(info.label, label, strlen(label)) == 0 && info.label[strlen(label)] == ' ') {
            slot = all[i];
            return true;
        }
    }
    return false;
}

static CK_RV make_pair(CK_MECHANISM_TYPE type,
                       CK_ATTRIBUTE parameter,
                       CK_OBJECT_HANDLE *public_key,
                       CK_OBJECT_HANDLE *private_key)
{
    CK_MECHANISM m = { type, NULL, 0 };
    CK_ATTRIBUTE public_list[] = { { CKA_TOKEN, &no, 1 },
                                   { CKA_VERIFY, &yes, 1 },
                                   parameter,
                                   { CKA_ENCRYPT, &yes, 1 },
                                   { CKA_VERIFY_RECOVER, &yes, 1 } };
    CK_ATTRIBUTE private_list[] = { { CKA_TOKEN, &no, 1 },
                                    { CKA_SIGN, &yes, 1 },
                                    { CKA_DECRYPT, &yes, 1 },
                                    { CKA_SIGN_RECOVER, &yes, 1 } };
    const bool rsa = type == CKM_RSA_PKCS_KEY_PAIR_GEN;
    return f->C_GenerateKeyPair(session, &m, public_list, rsa ? 5 : 3, private_list, rsa ? 4 : 2,
                                public_key, private_key);
}

static CK_RV make_keys(void)
{
    static CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    static CK_BYTE ed25519[] = { 0x06, 0x03, 0x2b, 0x65, 0x70 };
    CK_ULONG bits = 2048, size = 32;
    CK_MECHANISM secret = { CKM_GENERIC_SECRET_KEY_GEN, NULL, 0 };
    CK_ATTRIBUTE hmac[] = { { CKA_VALUE_LEN, &size, sizeof(size) },
                            { CKA_TOKEN, &no, 1 },
                            { CKA_SIGN, &yes, 1 },
                            { CKA_VERIFY, &yes, 1 } };
    const CK_ATTRIBUTE rsa = { CKA_MODULUS_BITS, &bits, sizeof(bits) };
    const CK_ATTRIBUTE ec = { CKA_EC_PARAMS, p256, sizeof(p256) };
    const CK_ATTRIBUTE ed = { CKA_EC_PARAMS, ed25519, sizeof(ed25519) };
    CK_RV rv = make_pair(CKM_RSA_PKCS_KEY_PAIR_GEN, rsa, &keys.rsa_public, &keys.rsa_private);
    rv = rv == CKR_OK ? make_pair(CKM_EC_KEY_PAIR_GEN, ec, &keys.ec_public, &keys.ec_private) : rv;
    if (rv == CKR_OK) {
        rv = make_pair(CKM_EC_EDWARDS_KEY_PAIR_GEN, ed, &keys.ed_public, &keys.ed_private);
    }
    rv = rv == CKR_OK ? conf_aes(&keys.aes) : rv;
    rv = rv == CKR_OK ? f->C_GenerateKey(session, &secret, hmac, 4, &keys.hmac) : rv;
    return rv == CKR_OK ? conf_data("conformance", &no, &keys.data) : rv;
}

static bool set_up(const char *label)
{
    group = "set-up";
    CK_C_INITIALIZE_ARGS locking = { .flags = CKF_OS_LOCKING_OK };
    want(CKR_OK, f->C_Initialize(&locking), "C_Initialize");
    check(find_slot(label), "the token is there");
    want(CKR_OK, conf_open(CKF_RW_SESSION, &session), "C_OpenSession");
    want(CKR_OK, conf_login(session), "C_Login");
    want(CKR_OK, make_keys(), "the shared session keys are generated");
    return failed == 0;
}

static bool is_wanted(int argc, char **argv, size_t at)
{
    const char *name = groups[at].name;
    for (int i = 4; i < argc; i++) {
        if (strcmp(argv[i], name) == 0) {
            return true;
        }
    }
    return argc == 4 && !groups[at].asked;
}

int main(int argc, char **argv)
{
    if (argc < 4 || !read_pin(argv[3]) || !load(argv[1])) {
        (void)fprintf(stderr, "usage: conformance MODULE LABEL PIN_FILE [GROUP..]\n");
        return 2;
    }
    group = "before";
    conf_before();
    if (!set_up(argv[2])) {
        return 1;
    }
    for (size_t i = 0; i < GROUPS; i++) {
        if (is_wanted(argc, argv, i)) {
            const CK_SESSION_HANDLE first = session;
            group = groups[i].name;
            want(CKR_OK, conf_open(CKF_RW_SESSION, &session), "a fresh session opens");
            groups[i].run();
            want(CKR_OK, f->C_CloseSession(session), "the group's session closes");
            session = first;
        }
    }
    group = "end";
    want(CKR_OK, f->C_CloseAllSessions(slot), "C_CloseAllSessions");
    want(CKR_OK, f->C_Finalize(NULL), "C_Finalize");
    want(CKR_CRYPTOKI_NOT_INITIALIZED, f->C_Finalize(NULL), "C_Finalize twice");
    return failed;
}
