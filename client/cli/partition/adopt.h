/* SPDX-License-Identifier: Apache-2.0 */
/* `keyring adopt` copies objects from a foreign PKCS#11 token, the source. Its session is
 * read-only. Keys travel under a temporary AES key, which the source wraps for a session key of the
 * keyring. */
#ifndef RINGKEEP_CLIENT_CLI_PARTITION_ADOPT_H
#define RINGKEEP_CLIENT_CLI_PARTITION_ADOPT_H

#include <p11-kit/pkcs11.h>

#include "client/cli/key/match.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* A session key of the keyring. */
struct adopt_key {
    struct buf blob, attributes;
};
struct adoption {
    struct cli *s;
    struct ringkeep_client *client;
    uint8_t id[ID_SIZE];
    CK_FUNCTION_LIST *p11; /* set once it is initialized */
    CK_SESSION_HANDLE session;
    struct buf handles; /* of the source's token objects */
    struct adopt_key receiver;
    CK_OBJECT_HANDLE carrier;
    struct buf wrapped_carrier, parameter; /* for CKM_RSA_AES_KEY_WRAP */
    struct buf
        claimed; /* ids of the keyring's objects that already stand for one of the source's */
    char why[LIMIT_ERROR_TEXT]; /* the current object cannot move */
};
struct adopt_object {
    CK_OBJECT_HANDLE handle;
    CK_ULONG class, type;
    struct buf template, wrapped;
    struct adopt_key copy;
    bool narrowed; /* it loses a usage */
    bool present;  /* in the keyring */
};
#define ADOPT_COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* -- the source (adopt_source.c) -- */
/* Loads the library, logs in and lists the objects. Reports its errors. */
enum err adopt_open(struct adoption *a) MUST_USE;
/* These set a->why and return ERR_REFUSED; the second only if rv is an error. */
enum err adopt_refuse(struct adoption *a, const char *why) MUST_USE;
enum err adopt_check(struct adoption *a, const char *what, CK_RV rv) MUST_USE;
/* An attribute that the object lacks is false, CK_UNAVAILABLE_INFORMATION, or left out. */
bool adopt_flag(const struct adoption *a, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type);
CK_ULONG adopt_number(const struct adoption *a, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type);
enum err adopt_bytes(struct adoption *a,
                     CK_OBJECT_HANDLE object,
                     uint32_t type,
                     struct buf *list) MUST_USE;
/* Empty if the list lacks it. */
struct bytes adopt_get(const struct buf *list, uint32_t type);
/* Fills in class, type and template. */
enum err adopt_describe(struct adoption *a, struct adopt_object *o) MUST_USE;

/* -- private and secret keys (adopt_keys.c) -- */
/* Wraps the key, unwraps it as the session key o->copy, and tests that against the original. */
enum err adopt_try_key(struct adoption *a, struct adopt_object *o) MUST_USE;
struct ringkeep_unwrapping adopt_unwrapping(const struct adoption *a,
                                            const struct adopt_object *o,
                                            const struct buf *template,
                                            bool token);

#endif
