/* SPDX-License-Identifier: Apache-2.0 */
/* KMIP objects in a keyring. Those created through KMIP have a record with their attributes.
 * Versions of named keys may be used but not changed. All other objects, such as the records that
 * hold tokens, are invisible to KMIP clients.
 *
 * KMIP uses ordinary private objects and records, which are copied and destroyed with their key.
 *
 *   Record in the space `kmip`
 *       Name: The object id in hex
 *       Value: One TTLV structure with the tag 0x540001, holding Attribute structures. State is
 *         recomputed when it is read. `y-ringkeep-owner` is the owner, and `y-ringkeep-id` an
 *         imported identifier
 *   Record in `kmip-name`, or `kmip-public-name` for a public key
 *       A claim to a Name or an imported identifier (names.h)
 *   Data object with the application `kmip`
 *       Value: The TTLV fields of an object that is not a key of the core
 *
 * The records of a protected object cannot be deleted, and are replaced only as KMIP would
 * (hsm-sim/core/worker/kmip_record.c). A name must leave the attributes before its claim goes.
 *
 * A creation, rename, ReKey or Destroy is one transaction (client/transaction.h). If that falls
 * back to single writes, a gateway may die after any step of a creation:
 *
 * 1. Generate or import the object, without a label. KMIP does not see it yet.
 * 2. Write its attributes. If it has names, `y-ringkeep-pending` hides it from searches.
 * 3. Claim each name with a conditional write. The loser of a race destroys its object.
 * 4. Remove that attribute, and set the label.
 *
 * Locate by name follows only the claim, so it never returns the loser's key. Destroy removes
 * the object first; a claim is free unless its object exists and has the name. An interrupted
 * creation can leave an unlabeled key, which `ringkeep key destroy` removes.
 *
 * Such a rename saves the name as `y-ringkeep-next-name`, claims it, and then saves the edit. ReKey
 * saves the new key, moves each claim, and then removes the old key's names.
 *
 * An object without a `kmip` record is visible only if its label resolves to it as a version of
 * a named key. That hides records, HMAC secrets and derivation keys. Minimum versions are also
 * found through the label, so relabeling a version with PKCS#11 frees it from them. */
#ifndef RINGKEEP_GATEWAY_KMIP_OBJECT_H
#define RINGKEEP_GATEWAY_KMIP_OBJECT_H

#include "client/transaction.h"
#include "gateway/kmip/attribute.h"
#include "proto/stored/kmip_state.h"

enum {
    KMIP_CERTIFICATE = 1,
    KMIP_SYMMETRIC,
    KMIP_PUBLIC,
    KMIP_PRIVATE,
    KMIP_SECRET = 7,
    KMIP_OPAQUE
};
enum {
    KMIP_AES = 3,
    KMIP_RSA,
    KMIP_ECDSA = 6,
    KMIP_HMAC_SHA1,
    KMIP_HMAC_SHA512 = 11,
    KMIP_EC = 26
};
enum {
    KMIP_RAW = 1,
    KMIP_PKCS1 = 3,
    KMIP_PKCS8,
    KMIP_X509,
    KMIP_SEC1,
    KMIP_TRANSPARENT,
    KMIP_RSA_PRIVATE = 10,
    KMIP_RSA_PUBLIC
};
enum {
    KMIP_SIGNS = 1,
    KMIP_VERIFIES = 2,
    KMIP_ENCRYPTS = 4,
    KMIP_DECRYPTS = 8,
    KMIP_MAKES_MAC = 0x80,
    KMIP_VERIFIES_MAC = 0x100,
    KMIP_MACS = 0x180
};
enum { KMIP_SHA1 = 4, KMIP_SHA256 = 6, KMIP_SHA3_224 = 14 };
enum { KMIP_TO_PUBLIC = 0x102, KMIP_TO_PRIVATE, KMIP_TO_REPLACEMENT = 0x106, KMIP_TO_REPLACED };

struct kmip_object {
    uint8_t id[ID_SIZE];
    char uid[KMIP_UID]; /* empty until the object is in the keyring */
    uint64_t class;
    struct buf native;       /* its PKCS#11 attributes */
    struct ttlv_writer list; /* its KMIP attributes */
    uint64_t revision;       /* record revision; 0 if not created by KMIP */
    uint32_t guards;         /* the flags of its sealed state (proto/key/restriction.h) */
    bool protects;           /* the core lets it encrypt, sign, wrap or derive */
    bool versioned;          /* a named key's record refers to it */
    bool below_encryption, below_decryption; /* older than that key's minimum versions */
};
void kmip_object_drop(struct kmip_object *o);
#define KMIP_OBJECT_SCOPED __attribute__((cleanup(kmip_object_drop))) struct kmip_object

extern const uint32_t kmip_protecting_usages[]; /* CKA_ numbers, and then 0 */
uint32_t kmip_tag_of_type(uint64_t type);       /* 0 for an unsupported type */
/* A ringkeep_object_cb whose arg is a kmip_object. */
bool kmip_take(void *arg, const struct ringkeep_object *found);
struct bytes kmip_native(const struct kmip_object *o, uint32_t attribute);
/* Sets the attributes that follow from a key's PKCS#11 attributes, unless they are set. */
void kmip_describe(struct kmip_object *o);
/* Adds a Link, or replaces the one of that type. */
void kmip_link(struct kmip_object *o, unsigned type, const char *uid);
/* Returns true if the object has Sensitive true or Extractable false. */
bool kmip_is_guarded(const struct kmip_object *o);
/* Fails unless both the gateway and the keyring allow handing out such a secret. */
enum err kmip_may_export(struct kmip_call *c, const struct kmip_object *o) MUST_USE;

/* Fails if the last read has shown that there is no majority. */
enum err kmip_check_majority(const struct kmip_call *c) MUST_USE;
/* Makes later reads reflect every acknowledged write. Unless `insist` is set, it soon gives up on
 * a missing majority. */
enum err kmip_catch_up(struct kmip_call *c, bool insist) MUST_USE;

#define KMIP_UNVERSIONED 2u /* the caller knows that no named key has the object's label */
/* Loads an object and its attributes. `flags` is 0, RINGKEEP_LINEARIZABLE or KMIP_UNVERSIONED. */
enum err kmip_load(struct kmip_call *c,
                   const uint8_t id[ID_SIZE],
                   unsigned flags,
                   struct kmip_object *o) MUST_USE;
/* The same in one request, for an object that a listing has shown with a record of this revision.
 * Not for an HA group. */
enum err kmip_load_listed(struct kmip_call *c,
                          const struct ringkeep_object *listed,
                          uint64_t revision,
                          unsigned flags,
                          struct kmip_object *o) MUST_USE;
/* Finds the version of a named key, or the other key, that has this label. */
enum err kmip_by_label(struct kmip_call *c,
                       const char *name,
                       bool is_public,
                       unsigned flags,
                       struct kmip_object *o) MUST_USE;
/* The first instance of ATTR_OWNER names the owner. A certificate or public key can have more, for
 * clients that may use it but not change it. Returns whether any instance is `subject`. */
bool kmip_is_user(const struct kmip_object *o, const char *subject);
/* A last instance marks an object that was created while clients were isolated by default, so that
 * no other client can rely on it. No subject has this form, and every release hides the attribute.
 */
#define KMIP_NEVER_SHARED "isolated:"
/* Fails unless the client may change the object. */
enum err kmip_check_owner(struct kmip_call *c, const struct kmip_object *o) MUST_USE;
/* Loads the object that the request names, if the client may use it. A miss is confirmed with a
 * linearizable read. */
enum err kmip_target(struct kmip_call *c, unsigned flags, struct kmip_object *o) MUST_USE;
/* Runs a transaction on the call's keyring, and repeats it after a conflict. One that exceeds a
 * command is ERR_TOO_LARGE, and stores nothing. */
enum err kmip_transact(struct kmip_call *c, struct transaction t) MUST_USE;
bool kmip_is_staging(const struct kmip_call *c);
/* After a conflict, a single write is repeated by itself, and a staged one with its transaction. */
unsigned kmip_attempts(const struct kmip_call *c);
/* Writes the object's record. Returns ERR_CONFLICT if it has changed since it was loaded. */
enum err kmip_save(struct kmip_call *c, struct kmip_object *o) MUST_USE;
/* Edits and saves a loaded object. After a conflict, it loads the object and edits it again. */
typedef enum err kmip_edit(struct kmip_call *c, struct kmip_object *o);
enum err kmip_update(struct kmip_call *c, struct kmip_object *o, kmip_edit *edit) MUST_USE;
/* Keeps a restore from undoing the object's revocation, if it has one. Logs a failure. */
bool kmip_mark_revocation(struct kmip_call *c, const struct kmip_object *o);
/* Destroys an object. Its state stays if an older copy could otherwise undo a revocation.
 * Returns ERR_CONFLICT if the object has changed since it was loaded. */
enum err kmip_destroy_object(struct kmip_call *c, const struct kmip_object *o) MUST_USE;
/* Removes, in single writes, an object that a refused import or creation has already stored. */
enum err kmip_erase(struct kmip_call *c, const struct kmip_object *o) MUST_USE;

#endif
