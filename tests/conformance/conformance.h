/* SPDX-License-Identifier: Apache-2.0 */
/* The conformance suite checks a module against PKCS#11 3.2 through its function lists. Each group
 * prints "ok NAME" or "not ok NAME", and creates only session objects unless noted.
 * Single-threaded, except for the stress group. */
#ifndef RINGKEEP_TESTS_CONFORMANCE_CONFORMANCE_H
#define RINGKEEP_TESTS_CONFORMANCE_CONFORMANCE_H

#include <stdbool.h>
#include <stdint.h>

#include "client/pkcs11/interface.h"
#include "base/limits.h"
#include "proto/key/pkcs11_numbers.h"

#define CONF_PIN 256
#define CONF_LABEL(text)                                                                           \
    {                                                                                              \
        CKA_LABEL, (void *)(uintptr_t)(text), sizeof(text) - 1                                     \
    }
#define YES(type)                                                                                  \
    {                                                                                              \
        type, &yes, 1                                                                              \
    }
#define NO(type)                                                                                   \
    {                                                                                              \
        type, &no, 1                                                                               \
    }
#define OF(type, value)                                                                            \
    {                                                                                              \
        type, &(value), sizeof(value)                                                              \
    }
#define COUNT(list) (sizeof(list) / sizeof((list)[0]))

extern CK_FUNCTION_LIST_PTR f;              /* 2.40 */
extern struct p11_functions_three *f3;      /* 3.x, or NULL if the module supports only 2.40 */
extern struct p11_functions_three_two *f32; /* 3.2, or NULL if the module does not support it */
extern const char *group;                   /* the running group */
extern CK_SLOT_ID slot;
extern CK_SESSION_HANDLE session; /* the group's session: read-write, logged in */
extern CK_BYTE pin[CONF_PIN];
extern CK_ULONG pin_size;
extern CK_BBOOL yes, no;

/* Objects that are created once, in a session that stays open. */
extern struct conf_keys {
    CK_OBJECT_HANDLE rsa_public, rsa_private, ec_public, ec_private, ed_public, ed_private;
    CK_OBJECT_HANDLE aes, hmac, data;
} keys;

void want(CK_RV wanted, CK_RV rv, const char *name);
void check(bool good, const char *name);
/* Like want(), but reports "NAME: DETAIL". */
void want_of(CK_RV wanted, CK_RV rv, const char *detail, const char *name);

CK_RV conf_open(CK_FLAGS more, CK_SESSION_HANDLE *out); /* CKF_SERIAL_SESSION is added */
/* Reopens the group's session, discarding its objects and any operation left active by a
 * failure. */
void conf_reopen_session(void);
CK_RV conf_login(CK_SESSION_HANDLE s);
CK_RV conf_data(const char *label, CK_BBOOL *token, CK_OBJECT_HANDLE *out);
CK_RV conf_aes(CK_OBJECT_HANDLE *out);
CK_RV conf_token_pair(const char *label,
                      CK_OBJECT_HANDLE *public_key,
                      CK_OBJECT_HANDLE *private_key); /* P-256 */
/* Returns how many objects match (at most 64), or 99 on an error. `first` may be NULL. */
CK_ULONG conf_count(CK_ATTRIBUTE *list, CK_ULONG count, CK_OBJECT_HANDLE *first);
CK_ULONG conf_number(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type); /* ~0 on failure */
/* Reads an attribute and returns its size, or 0 on failure. */
CK_ULONG conf_bytes(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type, void *out, CK_ULONG size);
int conf_flag(CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type); /* 0 or 1; -1 on failure */
/* Calls `run` while other threads use the module. */
void conf_among_threads(void (*run)(void));

void conf_before(void); /* before C_Initialize */
void conf_lists(void);
void conf_calls(void); /* every function: wrong session, slot, NULL */
void conf_sessions(void);
void conf_objects(void);
void conf_defaults(void);
void conf_changes(void);
void conf_digests(void);
void conf_operations(void);
void conf_programs(void); /* input from applications that work elsewhere */
void conf_recover(void);
void conf_three(void);
void conf_signed_first(void); /* the C_VerifySignature functions */
void conf_pqc(void);
void conf_profiles(void);
void conf_oasis(void); /* runs late, because it reinitializes the module */
void conf_stress(void);
void conf_fork(void);
void conf_digest_key(void); /* requires keyring policy 9 */
/* Groups of tests/e2e/pkcs11/pkcs11_applications.sh. */
void conf_public_keys(void); /* logs out: run it alone */
void conf_key_info(void);    /* prints CKA_PUBLIC_KEY_INFO of the token's objects */
void conf_parameters(void);
void conf_hkdf_data(void);         /* requires keyring policy 48 */
void conf_hkdf_data_refused(void); /* requires policy 48 to be off */
void conf_reasons(void);           /* refusals whose debug lines the script checks */
void conf_daemon(void);
void conf_list(void);    /* prints the slot and the token objects' handles and labels */
void conf_keep(void);    /* creates a token key pair and data object for conf_list */
void conf_attacks(void); /* attack catalog rows 54 and 76 */
void conf_end(void);     /* C_Finalize while threads call */
void conf_logins(void);  /* runs late, because it destroys the shared keys */

#endif
