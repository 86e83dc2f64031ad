/* SPDX-License-Identifier: Apache-2.0 */
/* Tests roles and their exact error codes through the module's function list, on a dual-identity
 * keyring whose KRSO has set its password. Prints "ok NAME" or "not ok NAME".
 *
 *   p11_roles MODULE LABEL KRSO_PIN        the KRSO creates the KRCO; all refusals
 *   p11_roles MODULE LABEL KRSO_PIN anew   C_InitToken, with keyring policy 51 on */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include <p11-kit/pkcs11.h>

#define FIRST "first-password-of-user"
#define OWN "own-password-of-user"
#define USER_CU 0x80000008ul
#define LABEL 32

static CK_FUNCTION_LIST_PTR p11;
static CK_SLOT_ID slot;
static CK_SESSION_HANDLE session;
static int failed;

static void want(CK_RV wanted, CK_RV rv, const char *name)
{
    printf("%s roles: %s", rv == wanted ? "ok" : "not ok", name);
    if (rv != wanted) {
        printf(" (rv 0x%lx, wanted 0x%lx)", rv, wanted);
        failed = 1;
    }
    puts("");
    (void)fflush(stdout);
}

static void flag(CK_FLAGS wanted, int there, const char *name)
{
    CK_TOKEN_INFO info;
    CK_RV rv = p11->C_GetTokenInfo(slot, &info);
    want(CKR_OK,
         rv != CKR_OK                                 ? rv
         : ((info.flags & wanted) == wanted) == there ? CKR_OK
                                                      : info.flags,
         name);
}

static CK_RV login(CK_USER_TYPE user, const char *pin)
{
    return p11->C_Login(session, user, (CK_BYTE *)(unsigned long)pin, strlen(pin));
}

static CK_RV init_pin(const char *pin)
{
    return p11->C_InitPIN(session, (CK_BYTE *)(unsigned long)pin, strlen(pin));
}

static CK_RV set_pin(const char *before, const char *after)
{
    return p11->C_SetPIN(session, (CK_BYTE *)(unsigned long)before, strlen(before),
                         (CK_BYTE *)(unsigned long)after, strlen(after));
}

static CK_RV init_token(const char *pin, const char *label)
{
    CK_BYTE padded[LABEL];
    memset(padded, ' ', sizeof padded);
    memcpy(padded, label, strlen(label));
    return p11->C_InitToken(slot, (CK_BYTE *)(unsigned long)pin, strlen(pin), padded);
}

static CK_RV make_key(void)
{
    CK_MECHANISM m = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_ULONG size = 32;
    CK_ATTRIBUTE t[] = { { CKA_VALUE_LEN, &size, sizeof size } };
    CK_OBJECT_HANDLE key = 0;
    return p11->C_GenerateKey(session, &m, t, 1, &key);
}

static CK_RV find_slot(const char *label)
{
    CK_SLOT_ID list[64];
    CK_ULONG count = 64;
    CK_RV rv = p11->C_GetSlotList(CK_TRUE, list, &count);
    for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++) {
        CK_TOKEN_INFO info;
        rv = p11->C_GetTokenInfo(list[i], &info);
        if (rv == CKR_OK && memcmp(info.label, label, strlen(label)) == 0 &&
            info.label[strlen(label)] == ' ') {
            slot = list[i];
            return CKR_OK;
        }
    }
    return rv != CKR_OK ? rv : CKR_TOKEN_NOT_PRESENT;
}

static void the_so(const char *so)
{
    CK_SESSION_INFO info;
    CK_SESSION_HANDLE only = 0;
    want(CKR_USER_NOT_LOGGED_IN, init_pin(FIRST), "C_InitPIN needs a login");
    want(CKR_OK, p11->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, &only),
         "a read-only session opens");
    want(CKR_SESSION_READ_ONLY_EXISTS, login(CKU_SO, so),
         "a read-only session blocks the SO login");
    want(CKR_OK, p11->C_CloseSession(only), "the read-only session closes");
    want(CKR_PIN_INCORRECT, login(CKU_SO, "not the password"), "a wrong SO PIN is refused");
    flag(CKF_SO_PIN_COUNT_LOW, 1, "a wrong SO PIN sets CKF_SO_PIN_COUNT_LOW");
    want(CKR_OK, login(CKU_SO, so), "the SO logs in");
    want(CKR_OK, p11->C_GetSessionInfo(session, &info), "C_GetSessionInfo succeeds");
    want(CKS_RW_SO_FUNCTIONS, info.state, "the SO's session is in CKS_RW_SO_FUNCTIONS");
    flag(CKF_SO_PIN_COUNT_LOW, 0, "an SO login clears CKF_SO_PIN_COUNT_LOW");
    want(CKR_USER_ALREADY_LOGGED_IN, login(CKU_SO, so), "the SO cannot log in twice");
    want(CKR_USER_ANOTHER_ALREADY_LOGGED_IN, login(CKU_USER, OWN), "an SO login blocks the user's");
    want(CKR_USER_NOT_LOGGED_IN, make_key(), "the SO cannot generate a key");
    want(CKR_PIN_LEN_RANGE, init_pin("short"), "C_InitPIN refuses a short PIN");
    want(CKR_ARGUMENTS_BAD, p11->C_InitPIN(session, NULL, 9), "C_InitPIN refuses a NULL PIN");
    want(CKR_OK, init_pin(FIRST), "C_InitPIN makes the user");
    want(CKR_OK, p11->C_Logout(session), "the SO logs out");
}

static void the_user(void)
{
    flag(CKF_USER_PIN_TO_BE_CHANGED, 1, "a new user has CKF_USER_PIN_TO_BE_CHANGED");
    want(CKR_PIN_EXPIRED, login(CKU_USER, FIRST), "the initial PIN cannot log in");
    want(CKR_PIN_INCORRECT, set_pin("not the password", OWN), "C_SetPIN refuses a wrong old PIN");
    want(CKR_PIN_LEN_RANGE, set_pin(FIRST, "short"), "C_SetPIN refuses a short new PIN");
    want(CKR_PIN_LEN_RANGE, set_pin("not the password", "short\r\n\r\n"),
         "line endings do not count toward a PIN's length");
    want(CKR_PIN_INVALID, set_pin("not the password", "with a\ttab in it"),
         "a PIN may not contain a tab");
    want(CKR_OK, set_pin(FIRST, OWN), "C_SetPIN without a login changes the user's PIN");
    want(CKR_PIN_INVALID, set_pin(OWN, OWN), "C_SetPIN refuses an unchanged PIN");
    want(CKR_PIN_INCORRECT, login(CKU_USER, "not the password"), "a wrong user PIN is refused");
    want(CKR_OK, login(CKU_USER, OWN "\r\n"),
         "a PIN with a line ending, as libp11 sends it, logs in");
    flag(CKF_USER_PIN_COUNT_LOW, 0, "a login clears CKF_USER_PIN_COUNT_LOW");
    want(CKR_USER_NOT_LOGGED_IN, init_pin(FIRST), "the user cannot call C_InitPIN");
    want(CKR_OK, make_key(), "the user generates a key");
    want(CKR_OK, p11->C_Logout(session), "C_Logout succeeds");
    want(CKR_USER_PIN_NOT_INITIALIZED, login(USER_CU, OWN), "an uninitialized CU cannot log in");
    want(CKR_USER_TYPE_INVALID, login(99, OWN), "an unknown user type is refused");
}

static void the_token(const char *so)
{
    want(CKR_SESSION_EXISTS, init_token(so, "any"), "C_InitToken fails with a session open");
    want(CKR_OK, p11->C_CloseAllSessions(slot), "C_CloseAllSessions succeeds");
    want(CKR_PIN_INCORRECT, init_token("not the password", "any"), "C_InitToken checks the PIN");
    want(CKR_TOKEN_WRITE_PROTECTED, init_token(so, "any"), "C_InitToken fails without policy 51");
    want(CKR_SLOT_ID_INVALID,
         p11->C_InitToken(0xffff, (CK_BYTE *)(unsigned long)so, strlen(so),
                          (CK_BYTE *)(unsigned long)so),
         "C_InitToken refuses an unknown slot");
}

static void restart(const char *so, const char *label)
{
    want(CKR_OK, p11->C_CloseAllSessions(slot), "C_CloseAllSessions succeeds");
    want(CKR_OK, init_token(so, label), "C_InitToken succeeds with policy 51");
    want(CKR_OK,
         p11->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &session),
         "a session opens");
    want(CKR_USER_PIN_NOT_INITIALIZED, login(CKU_USER, OWN), "C_InitToken removes the user");
    want(CKR_OK, login(CKU_SO, so), "the SO logs in after C_InitToken");
    want(CKR_OK, init_pin(FIRST), "the SO creates a new user after C_InitToken");
    want(CKR_OK, p11->C_Logout(session), "C_Logout succeeds");
    want(CKR_OK, set_pin(FIRST, OWN), "the new user replaces the initial PIN");
    want(CKR_OK, login(CKU_USER, OWN), "the new user logs in");
    want(CKR_OK, set_pin(OWN, "another-pin-of-the-user"),
         "a logged-in user changes the PIN of an empty token");
    want(CKR_OK, make_key(), "the session still generates a key after a PIN change");
}

int main(int argc, char **argv)
{
    if (argc < 4) {
        return 2;
    }
    void *module = dlopen(argv[1], RTLD_NOW | RTLD_LOCAL);
    CK_C_GetFunctionList get = NULL;
    if (module != NULL) {
        *(void **)&get = dlsym(module, "C_GetFunctionList");
    }
    if (get == NULL || get(&p11) != CKR_OK) {
        fprintf(stderr, "p11_roles: %s\n", dlerror());
        return 2;
    }
    want(CKR_OK, p11->C_Initialize(NULL), "C_Initialize succeeds");
    want(CKR_OK, find_slot(argv[2]), "the keyring has a slot");
    want(CKR_OK,
         p11->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &session),
         "a session opens");
    if (argc > 4) {
        restart(argv[3], argv[2]);
    } else {
        the_so(argv[3]);
        the_user();
        the_token(argv[3]);
    }
    want(CKR_OK, p11->C_Finalize(NULL), "C_Finalize succeeds");
    return failed;
}
