/* SPDX-License-Identifier: Apache-2.0 */
/* Function lists, interfaces, C_Initialize, slots, tokens, mechanisms. */
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "tests/conformance/conformance.h"

static bool none_null(const void *list, size_t size)
{
    void *entry;
    const unsigned char *at = list;
    for (size_t i = offsetof(CK_FUNCTION_LIST, C_Initialize); i < size; i += sizeof(void *)) {
        memcpy(&entry, at + i, sizeof(entry));
        if (entry == NULL) {
            return false;
        }
    }
    return true;
}

static void interfaces(void)
{
    CK_INTERFACE list[8], *one = NULL;
    CK_ULONG count = 0;
    CK_VERSION v30 = { 3, 0 }, v31 = { 3, 1 }, v240 = { 2, 40 }, v99 = { 9, 9 };
    CK_UTF8CHAR name[] = "PKCS 11", other[] = "Vendor NSS FIPS Interface";
    want(CKR_OK, f3->C_GetInterfaceList(NULL, &count), "how many interfaces");
    check(count == 4, "there are four interfaces");
    count = 1;
    want(CKR_BUFFER_TOO_SMALL, f3->C_GetInterfaceList(list, &count), "a short list of interfaces");
    check(count == 4, "a short list still gets the full count");
    count = 8;
    want(CKR_OK, f3->C_GetInterfaceList(list, &count), "the list of interfaces");
    want(CKR_ARGUMENTS_BAD, f3->C_GetInterfaceList(list, NULL),
         "a NULL interface count is refused");
    want(CKR_OK, f3->C_GetInterface(NULL, NULL, &one, 0), "the default interface");
    check(strcmp(one->pInterfaceName, "PKCS 11") == 0, "the default interface is named PKCS 11");
    check(((CK_VERSION *)one->pFunctionList)->major == 3 &&
              ((CK_VERSION *)one->pFunctionList)->minor == 2,
          "the default interface has version 3.2");
    check(none_null(one->pFunctionList, sizeof(struct p11_functions_three_two)),
          "no entry of 3.2 is NULL");
    want(CKR_OK, f3->C_GetInterface(name, &v31, &one, 0), "3.1 by version");
    check(((CK_VERSION *)one->pFunctionList)->minor == 1, "the 3.1 interface reports its version");
    want(CKR_OK, f3->C_GetInterface(name, &v30, &one, 0), "3.0 by version");
    check(((CK_VERSION *)one->pFunctionList)->minor == 0, "the 3.0 interface reports its version");
    check(none_null(one->pFunctionList, sizeof(struct p11_functions_three)),
          "no entry of 3.0 is NULL");
    want(CKR_OK, f3->C_GetInterface(name, &v240, &one, 0), "2.40 by version");
    check(((CK_VERSION *)one->pFunctionList)->major == 2, "the 2.40 interface reports its version");
    want(CKR_ARGUMENTS_BAD, f3->C_GetInterface(name, &v99, &one, 0),
         "an unknown interface version is refused");
    want(CKR_ARGUMENTS_BAD, f3->C_GetInterface(other, NULL, &one, 0),
         "an unknown interface name is refused");
    want(CKR_ARGUMENTS_BAD, f3->C_GetInterface(name, NULL, NULL, 0),
         "C_GetInterface refuses a NULL output");
    want(CKR_ARGUMENTS_BAD, f3->C_GetInterface(name, NULL, &one, CKF_INTERFACE_FORK_SAFE),
         "no interface claims to be fork-safe");
}

static CK_RV mutex_make(void **m)
{
    (void)m;
    return CKR_OK;
}

static CK_RV mutex_use(void *m)
{
    (void)m;
    return CKR_OK;
}

static void initialize(void)
{
    CK_C_INITIALIZE_ARGS a = { .flags = CKF_OS_LOCKING_OK };
    want(CKR_CRYPTOKI_ALREADY_INITIALIZED, f->C_Initialize(&a), "C_Initialize twice");
    want(CKR_CRYPTOKI_ALREADY_INITIALIZED, f->C_Initialize(NULL),
         "C_Initialize twice, without arguments");
    a.pReserved = &a;
    want(CKR_ARGUMENTS_BAD, f->C_Initialize(&a), "C_Initialize: reserved");
    a.pReserved = NULL;
    a.CreateMutex = mutex_make;
    want(CKR_ARGUMENTS_BAD, f->C_Initialize(&a), "C_Initialize: one mutex function of four");
    a.LockMutex = mutex_use;
    a.UnlockMutex = mutex_use;
    want(CKR_ARGUMENTS_BAD, f->C_Initialize(&a), "C_Initialize: three of four");
    want(CKR_ARGUMENTS_BAD, f->C_Finalize(&a), "C_Finalize: reserved");
}

static bool is_padded(const CK_UTF8CHAR *text, size_t size)
{
    return memchr(text, 0, size) == NULL;
}

static void tokens(void)
{
    CK_INFO info;
    CK_SLOT_INFO s;
    CK_TOKEN_INFO t;
    CK_SLOT_ID list[64];
    CK_ULONG count = 0, total;
    want(CKR_OK, f->C_GetInfo(&info), "C_GetInfo");
    check(info.cryptokiVersion.major == 2 && info.cryptokiVersion.minor == 40,
          "C_GetInfo reports version 2.40");
    check(info.flags == 0 && is_padded(info.manufacturerID, 32) &&
              is_padded(info.libraryDescription, 32),
          "the library info is padded and has no flags");
    want(CKR_OK, f->C_GetSlotList(CK_TRUE, NULL, &count), "how many slots");
    total = count;
    count = 0;
    want(CKR_BUFFER_TOO_SMALL, f->C_GetSlotList(CK_TRUE, list, &count),
         "a short slot list is refused");
    check(count == total, "a short list still gets the full count");
    count = 64;
    want(CKR_OK, f->C_GetSlotList(CK_FALSE, list, &count), "all slots");
    want(CKR_OK, f->C_GetSlotInfo(slot, &s), "C_GetSlotInfo");
    check((s.flags & CKF_TOKEN_PRESENT) != 0 && is_padded(s.slotDescription, 64) &&
              is_padded(s.manufacturerID, 32),
          "the slot contains a token");
    want(CKR_OK, f->C_GetTokenInfo(slot, &t), "C_GetTokenInfo");
    check((t.flags &
           (CKF_TOKEN_INITIALIZED | CKF_USER_PIN_INITIALIZED | CKF_LOGIN_REQUIRED | CKF_RNG)) ==
              (CKF_TOKEN_INITIALIZED | CKF_USER_PIN_INITIALIZED | CKF_LOGIN_REQUIRED | CKF_RNG),
          "the token is initialized, requires a login and has an RNG");
    check(is_padded(t.label, 32) && is_padded(t.model, 16) && is_padded(t.serialNumber, 16),
          "the token's strings are padded");
    check(t.ulMinPinLen <= t.ulMaxPinLen && t.ulMaxPinLen > 0, "the PIN length range is valid");
    want(CKR_NO_EVENT, f->C_WaitForSlotEvent(CKF_DONT_BLOCK, list, NULL), "no slot has changed");
}

/* Returns true if the flags name at least one operation and contain no unknown bits. */
static bool flags_valid(CK_FLAGS flags)
{
    const CK_FLAGS work = CKF_ENCRYPT | CKF_DECRYPT | CKF_DIGEST | CKF_SIGN | CKF_SIGN_RECOVER |
                          CKF_VERIFY | CKF_VERIFY_RECOVER | CKF_GENERATE | CKF_GENERATE_KEY_PAIR |
                          CKF_WRAP | CKF_UNWRAP | CKF_DERIVE |
                          0x30000000ul;   /* CKF_ENCAPSULATE, CKF_DECAPSULATE */
    const CK_FLAGS curves = 0x01f00000ul; /* the CKF_EC_* flags */
    return (flags & work) != 0 && (flags & ~(work | curves | CKF_HW)) == 0;
}

static void mechanisms(void)
{
    CK_MECHANISM_TYPE list[256];
    CK_MECHANISM_INFO info;
    CK_ULONG count = 0, bad = 0, twice = 0;
    want(CKR_OK, f->C_GetMechanismList(slot, NULL, &count), "how many mechanisms");
    CK_ULONG capacity = count - 1;
    want(CKR_BUFFER_TOO_SMALL, f->C_GetMechanismList(slot, list, &capacity),
         "a short mechanism list is refused");
    check(capacity == count, "a short list still gets the full count");
    capacity = 256;
    want(CKR_OK, f->C_GetMechanismList(slot, list, &capacity), "the mechanisms");
    for (CK_ULONG i = 0; i < capacity; i++) {
        bad += f->C_GetMechanismInfo(slot, list[i], &info) != CKR_OK || !flags_valid(info.flags) ||
               info.ulMinKeySize > info.ulMaxKeySize;
        for (CK_ULONG j = 0; j < i; j++) {
            twice += list[i] == list[j];
        }
    }
    check(bad == 0, "every mechanism has valid flags and key sizes");
    check(twice == 0, "no mechanism is listed twice");
    want(CKR_MECHANISM_INVALID, f->C_GetMechanismInfo(slot, 0x80000001ul, &info),
         "an unknown mechanism has no info");
}

static void randomness(void)
{
    CK_BYTE a[64] = { 0 }, b[64] = { 0 };
    want(CKR_OK, f->C_GenerateRandom(session, a, sizeof(a)), "C_GenerateRandom");
    CK_RV rv = f->C_SeedRandom(session, a, sizeof(a));
    check(rv == CKR_OK || rv == CKR_RANDOM_SEED_NOT_SUPPORTED,
          "C_SeedRandom takes a seed or says that it takes none");
    want(CKR_OK, f->C_GenerateRandom(session, b, sizeof(b)), "C_GenerateRandom after a seed");
    check(memcmp(a, b, sizeof(a)) != 0, "two random outputs differ");
    want(CKR_OK, f->C_GenerateRandom(session, a, 0), "C_GenerateRandom accepts zero bytes");
    want(CKR_FUNCTION_NOT_PARALLEL, f->C_GetFunctionStatus(session), "C_GetFunctionStatus");
    want(CKR_FUNCTION_NOT_PARALLEL, f->C_CancelFunction(session), "C_CancelFunction");
}

void conf_lists(void)
{
    check(f->version.major == 2 && f->version.minor == 40, "C_GetFunctionList gives 2.40");
    check(none_null(f, sizeof(*f)), "no entry of 2.40 is NULL");
    if (f3 != NULL) {
        check(none_null(f3, sizeof(*f3)), "no entry of 3.x is NULL");
        interfaces();
    }
    initialize();
    tokens();
    mechanisms();
    randomness();
}
