/* SPDX-License-Identifier: Apache-2.0 */
/* Sessions, logins, their states; ten thousand sessions. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/conformance/conformance.h"

#define MANY 10000

static CK_STATE state_of(CK_SESSION_HANDLE s)
{
    CK_SESSION_INFO info;
    return f->C_GetSessionInfo(s, &info) == CKR_OK ? info.state : ~0ul;
}

static void opening(void)
{
    CK_SESSION_HANDLE s = 0;
    CK_SESSION_INFO info;
    want(CKR_SESSION_PARALLEL_NOT_SUPPORTED, f->C_OpenSession(slot, CKF_RW_SESSION, NULL, NULL, &s),
         "a parallel session is refused");
    want(CKR_OK, conf_open(0, &s), "a read-only session opens");
    want(CKR_OK, f->C_GetSessionInfo(s, &info), "C_GetSessionInfo");
    check(info.slotID == slot && info.flags == CKF_SERIAL_SESSION && info.ulDeviceError == 0,
          "the session reports its slot and flags");
    check(info.state == CKS_RO_USER_FUNCTIONS, "a new session shares the login");
    want(CKR_OK, f->C_CloseSession(s), "C_CloseSession");
    want(CKR_SESSION_HANDLE_INVALID, f->C_CloseSession(s), "C_CloseSession twice");
    want(CKR_SESSION_HANDLE_INVALID, f->C_GetSessionInfo(s, &info),
         "a closed session's handle is invalid");
    want(CKR_SESSION_HANDLE_INVALID, f->C_GetSessionInfo(0, &info), "handle 0");
}

static void login_errors(void)
{
    CK_BYTE wrong[] = "this is not it";
    want(CKR_USER_ALREADY_LOGGED_IN, conf_login(session), "C_Login twice");
    want(CKR_USER_ANOTHER_ALREADY_LOGGED_IN, f->C_Login(session, CKU_SO, wrong, sizeof(wrong) - 1),
         "the SO cannot log in while the user is");
    want(CKR_USER_TYPE_INVALID, f->C_Login(session, 77, pin, pin_size),
         "an unknown user type is refused");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_Login(session, CKU_CONTEXT_SPECIFIC, pin, pin_size),
         "a context login without an operation");
    want(CKR_OK, f->C_Logout(session), "C_Logout");
    want(CKR_USER_NOT_LOGGED_IN, f->C_Logout(session), "C_Logout twice");
    check(state_of(session) == CKS_RW_PUBLIC_SESSION, "the session is public after a logout");
    want(CKR_USER_NOT_LOGGED_IN, f->C_InitPIN(session, pin, pin_size), "C_InitPIN is the SO's");
    want(CKR_PIN_INCORRECT, f->C_Login(session, CKU_USER, wrong, sizeof(wrong) - 1), "a wrong PIN");
    want(CKR_ARGUMENTS_BAD, f->C_Login(session, CKU_USER, NULL, pin_size), "no PIN");
    want(CKR_OK, conf_login(session), "the user logs in again");
    check(state_of(session) == CKS_RW_USER_FUNCTIONS,
          "the session is in the user state after a login");
}

static void read_only(void)
{
    CK_SESSION_HANDLE s = 0, before = session;
    CK_OBJECT_HANDLE o = 0;
    want(CKR_OK, conf_open(0, &s), "a read-only session");
    session = s;
    want(CKR_SESSION_READ_ONLY, conf_data("read-only", &yes, &o),
         "a read-only session creates no token object");
    want(CKR_OK, conf_data("read-only", &no, &o), "a read-only session creates a session object");
    want(CKR_SESSION_READ_ONLY, f->C_SetPIN(s, pin, pin_size, pin, pin_size),
         "a read-only session cannot change the PIN");
    CK_ATTRIBUTE label = CONF_LABEL("read-only");
    session = before;
    check(conf_count(&label, 1, NULL) == 1, "another session sees its object");
    want(CKR_OK, f->C_CloseSession(s), "the read-only session closes");
    check(conf_count(&label, 1, NULL) == 0, "closing a session destroys its object");
    want(CKR_OBJECT_HANDLE_INVALID, f->C_GetObjectSize(session, o, &(CK_ULONG){ 0 }),
         "closing a session invalidates its object's handle");
}

/* Closes its sessions one by one, because C_CloseAllSessions would destroy the shared keys. */
static void many(void)
{
    CK_SESSION_HANDLE *s = calloc(MANY, sizeof(*s));
    CK_RV rv = s == NULL ? CKR_HOST_MEMORY : CKR_OK;
    CK_ULONG open = 0;
    for (; rv == CKR_OK && open < MANY; open++) {
        rv = conf_open(0, &s[open]);
    }
    want(CKR_OK, rv, "ten thousand sessions open");
    check(open == MANY && state_of(s[MANY - 1]) == CKS_RO_USER_FUNCTIONS,
          "the last of many sessions works");
    CK_TOKEN_INFO info;
    want(CKR_OK, f->C_GetTokenInfo(slot, &info), "token information");
    check(info.ulSessionCount > MANY && info.ulRwSessionCount < 10,
          "the token info counts the sessions");
    for (CK_ULONG i = 0; rv == CKR_OK && i < open; i++) {
        rv = f->C_CloseSession(s[i]);
    }
    want(CKR_OK, rv, "ten thousand sessions close");
    free(s);
}

void conf_sessions(void)
{
    opening();
    read_only();
    many();
}

/* Checks which sessions may modify token objects, by login state and read-write flag. */
static void who_may_change(void)
{
    static const struct {
        const char *who;
        CK_FLAGS flags;
        bool in;
        CK_RV data, key;
    } rows[] = {
        { "the user", CKF_RW_SESSION, true, CKR_OK, CKR_OK },
        { "the user, read-only", 0, true, CKR_SESSION_READ_ONLY, CKR_SESSION_READ_ONLY },
        { "nobody", CKF_RW_SESSION, false, CKR_USER_NOT_LOGGED_IN, CKR_OBJECT_HANDLE_INVALID },
        { "nobody, read-only", 0, false, CKR_USER_NOT_LOGGED_IN, CKR_OBJECT_HANDLE_INVALID },
    };
    CK_OBJECT_HANDLE data = 0, pair[2];
    CK_ATTRIBUTE label = CONF_LABEL("changed");
    want(CKR_OK, conf_data("whose", &yes, &data), "data of the token");
    want(CKR_OK, conf_token_pair("whose", &pair[0], &pair[1]), "a key pair of the token");
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        CK_SESSION_HANDLE s = 0;
        if (!rows[i].in) {
            (void)f->C_Logout(session);
        }
        want(CKR_OK, conf_open(rows[i].flags, &s), rows[i].who);
        want_of(rows[i].data, f->C_SetAttributeValue(s, data, &label, 1), rows[i].who,
                "changes data");
        want_of(rows[i].key, f->C_SetAttributeValue(s, pair[1], &label, 1), rows[i].who,
                "changes a private key");
        want(CKR_OK, f->C_CloseSession(s), "the extra session closes");
    }
    want(CKR_OK, conf_login(session), "the user again");
    want(CKR_OK, f->C_DestroyObject(session, data), "the data object is destroyed");
    want(CKR_OK, f->C_DestroyObject(session, pair[0]), "the public key is destroyed");
    want(CKR_OK, f->C_DestroyObject(session, pair[1]), "the private key is destroyed");
}

/* Runs late, because logging out destroys the private session keys that other groups share. */
void conf_logins(void)
{
    who_may_change();
    login_errors();
    want(CKR_OBJECT_HANDLE_INVALID, f->C_GetObjectSize(session, keys.aes, &(CK_ULONG){ 0 }),
         "a logout ends private session objects");
}
