/* SPDX-License-Identifier: Apache-2.0 */
/* `keyring adopt` copies objects from a foreign PKCS#11 token, the source. Its session is
 * read-only. Keys travel under a temporary AES key, which the source wraps for a session key of the
 * keyring. */
#ifndef RINGKEEP_CLI_PARTITION_ADOPT_H
#define RINGKEEP_CLI_PARTITION_ADOPT_H

#include <string.h>

#include <p11-kit/pkcs11.h>

#include "cli/key/match.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* A sealed session key in the target keyring. */
struct adopt_key {
    struct buf blob, attributes;
};
/* The temporary keys that carry keys into the keyring. An unwrapping key accepts one type of secret
 * key, so each HMAC key type has a route of its own. */
struct adopt_route {
    struct adopt_key receiver;
    CK_OBJECT_HANDLE carrier;
    struct buf wrapped_carrier, parameter; /* for CKM_RSA_AES_KEY_WRAP */
};
struct adoption {
    struct cli *s;
    struct ringkeep_client *client;
    uint8_t id[ID_SIZE];
    CK_FUNCTION_LIST *p11; /* set after C_Initialize succeeds */
    CK_SESSION_HANDLE session;
    struct buf handles;                       /* handles of the source's token objects */
    struct adopt_route route[HASH_COUNT + 1]; /* by the HMAC key's hash; the last for other keys */
    struct buf claimed;         /* ids of keyring objects already matched to a source object */
    char why[LIMIT_ERROR_TEXT]; /* why the current object cannot be copied */
};
struct adopt_object {
    CK_OBJECT_HANDLE handle;
    CK_ULONG class, type;
    struct buf template, wrapped;
    struct adopt_key copy;
    struct adopt_route *route;
    char trust[256]; /* the trust that the source gives a certificate or key, or "" */
    bool narrowed;   /* the copy lacks a usage of the original */
    bool present;    /* the keyring already has the object */
    bool displaces;  /* an unmatched key of the keyring has its label or CKA_ID */
};
#define ADOPT_COUNT(array) (sizeof(array) / sizeof((array)[0]))

static inline bool adopt_is_hmac(const struct adopt_object *o)
{
    return o->class == CKO_SECRET_KEY &&
           (o->type == CKK_GENERIC_SECRET || hash_find(HASH_BY_KEY, o->type) != HASH_NONE);
}

static inline bool adopt_has_matched(const struct adoption *a, const uint8_t object_id[ID_SIZE])
{
    return a->claimed.size > 0 &&
           memmem(a->claimed.data, a->claimed.size, object_id, ID_SIZE) != NULL;
}

/* -- the source (adopt_source.c) -- */
/* Loads the library, logs in and lists the objects. Reports its errors. */
enum err adopt_open(struct adoption *a) MUST_USE;
/* Both set a->why and return ERR_REFUSED, except that adopt_check returns ERR_OK for CKR_OK. */
enum err adopt_refuse(struct adoption *a, const char *why) MUST_USE;
enum err adopt_check(struct adoption *a, const char *what, CK_RV rv) MUST_USE;
/* Read a source attribute. A missing one yields false, CK_UNAVAILABLE_INFORMATION or no entry. */
bool adopt_flag(const struct adoption *a, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type);
CK_ULONG adopt_number(const struct adoption *a, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type);
enum err adopt_bytes(struct adoption *a,
                     CK_OBJECT_HANDLE object,
                     uint32_t type,
                     struct buf *list) MUST_USE;
/* Returns an attribute's value, which is empty if the list lacks the attribute. */
struct bytes adopt_get(const struct buf *list, uint32_t type);
/* Reads the source object, and fills in o->class, o->type and o->template. */
enum err adopt_describe(struct adoption *a, struct adopt_object *o) MUST_USE;

/* -- trust (adopt_trust.c) -- */
#define ADOPT_NSS_TRUST 0xce534353UL /* CKO_NSS_TRUST, the class of NSS's trust records */
/* Fills in o->trust from CKA_TRUSTED, p11-kit's distrust flag and NSS's trust record. */
enum err adopt_read_trust(struct adoption *a, struct adopt_object *o) MUST_USE;

/* -- labels and CKA_IDs (adopt_names.c) -- */
/* Sets o->displaces, and refuses the object, if storing it would take a name from another key. */
enum err adopt_check_names(struct adoption *a, struct adopt_object *o) MUST_USE;

/* -- private and secret keys (adopt_keys.c) -- */
/* Wraps the key, unwraps it as the session key o->copy, and tests that against the original. */
enum err adopt_try_key(struct adoption *a, struct adopt_object *o) MUST_USE;
struct ringkeep_unwrapping adopt_unwrapping(const struct adopt_object *o,
                                            const struct buf *template,
                                            bool token);

#endif
