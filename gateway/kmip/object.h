/* SPDX-License-Identifier: Apache-2.0 */
/* KMIP objects in a keyring (docs/internals/kmip.md). Those created through KMIP have a record with
 * their attributes. Versions of named keys may be used but not changed. All other objects, such as
 * the records that hold tokens, are invisible to KMIP clients. */
#ifndef RINGKEEP_GATEWAY_KMIP_OBJECT_H
#define RINGKEEP_GATEWAY_KMIP_OBJECT_H

#include "gateway/kmip/attribute.h"

#define KMIP_APPLICATION "kmip" /* CKA_APPLICATION of a stored value */

enum {
    KMIP_CERTIFICATE = 1,
    KMIP_SYMMETRIC,
    KMIP_PUBLIC,
    KMIP_PRIVATE,
    KMIP_SECRET = 7,
    KMIP_OPAQUE
};
enum { KMIP_PRE_ACTIVE = 1, KMIP_ACTIVE, KMIP_DEACTIVATED, KMIP_COMPROMISED };
enum {
    KMIP_AES = 3,
    KMIP_RSA,
    KMIP_ECDSA = 6,
    KMIP_HMAC_SHA1,
    KMIP_HMAC_SHA512 = 11,
    KMIP_EC = 26
};
enum { KMIP_RAW = 1, KMIP_PKCS1 = 3, KMIP_X509 = 5, KMIP_TRANSPARENT = 7 };
enum { KMIP_SIGNS = 1, KMIP_VERIFIES = 2, KMIP_ENCRYPTS = 4, KMIP_DECRYPTS = 8, KMIP_MACS = 0x180 };

struct kmip_object {
    uint8_t id[ID_SIZE];
    char uid[KMIP_UID]; /* empty until the object is in the keyring */
    uint64_t class;
    struct buf native;                       /* its PKCS#11 attributes */
    struct ttlv_writer list;                 /* its KMIP attributes */
    uint64_t revision;                       /* record revision; 0 if not created by KMIP */
    bool versioned;                          /* a named key's record refers to it */
    bool below_encryption, below_decryption; /* older than that key's minimum versions */
};
void kmip_object_drop(struct kmip_object *o);
#define KMIP_OBJECT_SCOPED __attribute__((cleanup(kmip_object_drop))) struct kmip_object

uint32_t kmip_tag_of_type(uint64_t type); /* 0 for an unsupported type */
/* A ringkeep_object_cb whose arg is a kmip_object. */
bool kmip_take(void *arg, const struct ringkeep_object *found);
struct bytes kmip_native(const struct kmip_object *o, uint32_t attribute);
/* Sets the attributes that follow from a key's PKCS#11 attributes, unless they are set. */
void kmip_describe(struct kmip_object *o);
void kmip_link(struct kmip_object *o, const uint8_t other_half[ID_SIZE]);
/* Returns true if the object has Sensitive true or Extractable false. */
bool kmip_is_guarded(const struct kmip_object *o);
/* Fails unless both the gateway and the keyring allow handing out secrets. */
enum err kmip_may_export(struct kmip_call *c) MUST_USE;

/* Loads an object and its attributes. `flags` is 0 or RINGKEEP_LINEARIZABLE. */
enum err kmip_load(struct kmip_call *c,
                   const uint8_t id[ID_SIZE],
                   unsigned flags,
                   struct kmip_object *o) MUST_USE;
/* Loads the object that the request names. A miss is confirmed with a linearizable read. */
enum err kmip_target(struct kmip_call *c, unsigned flags, struct kmip_object *o) MUST_USE;
/* Writes the object's record. Returns ERR_CONFLICT if it has changed since it was loaded. */
enum err kmip_save(struct kmip_call *c, struct kmip_object *o) MUST_USE;
enum err kmip_erase(struct kmip_call *c, const struct kmip_object *o) MUST_USE;

/* Finds an object by name. Public keys have a separate namespace, so a pair can share a name. */
enum err kmip_by_name(struct kmip_call *c,
                      const char *name,
                      bool is_public,
                      unsigned flags,
                      struct kmip_object *o) MUST_USE;
/* Gives a saved object its name, atomically. ERR_REFUSED: the name is taken or reserved. */
enum err kmip_claim(struct kmip_call *c, const char *name, const struct kmip_object *o) MUST_USE;

#endif
