/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a named key, and the parts that maintain it.
 *
 * read.c loads a key from its record (record.c), which state.c decodes. Each operation, such as
 * rotate.c or configure.c, builds its writes from that state, and change.c repeats it after a
 * conflict, so clients need no lock. enforce.c seals the settings into the versions, where the core
 * enforces them for every client. A copy is planned first (copy.c), from what target.c reads of the
 * keyring, and then written by copy_write.c.
 *
 * Each change is one transaction (client/named/change.h). The single writes of a large change, the
 * two transactions of an HA group, and earlier releases can leave these unfinished states:
 *
 * - Creation: the record's latest version is 0.
 * - Import: the record has the flag "being imported". Another import or a deletion removes the key,
 *   and so does a creation after an hour.
 * - Rotation: objects of the next version exist. The next rotation uses them.
 * - Trimming: versions below the minimum available version exist. The next trim destroys them.
 * - Deletion: the record has the flag "being deleted".
 *
 * Readers treat a key that is being created, imported or deleted as absent, although listings
 * include its name. The next creation or deletion of that name completes the work. */
#ifndef RINGKEEP_CLIENT_NAMED_KEY_H
#define RINGKEEP_CLIENT_NAMED_KEY_H

#include "client/named/record.h"
#include "proto/stored/key_state.h"

struct named_key {
    struct ringkeep_named shown; /* the public part; first, because callers' pointers are cast */
    uint8_t keyring_id[ID_SIZE];
    uint8_t instance[ID_SIZE]; /* random; the versions' object ids are derived from it */
    uint8_t adopted[ID_SIZE], adopted_public[ID_SIZE]; /* ids of an adopted version 1, or zero */
    uint32_t key_size;                                 /* bytes of a secret key */
    uint32_t oldest;                                   /* older versions are destroyed */
    uint32_t context_since;                            /* see struct key_state */
    uint64_t rotated_s;                                /* start of the rotation period */
    uint64_t configured;                               /* see struct key_state */
    struct restriction rules; /* the times of the rules that the next save of the record sets */
    unsigned traits;          /* the key_flag bits from KEY_IMPORTING on */
    bool pair, deleting;
    bool lacks_hmac;    /* the adopted key has no HMAC secret yet */
    struct buf created; /* u64 creation time of each version from `oldest` on */
};
void named_key_drop(struct named_key *k);
#define NAMED_KEY_SCOPED __attribute__((cleanup(named_key_drop))) struct named_key

static inline bool named_has(const struct ringkeep_named *key, enum key_flag trait)
{
    return (((const struct named_key *)key)->traits & trait) != 0;
}

static inline uint32_t named_context_since(const struct ringkeep_named *key)
{
    return ((const struct named_key *)key)->context_since;
}

/* -- state.c: no I/O -- */
/* Converts the key to its stored state. The result borrows from k. */
struct key_state named_state(const struct named_key *k);
enum err named_encode(const struct named_key *k, struct buf *out) MUST_USE;
/* Decodes a key's record. ERR_UNSUPPORTED for a newer format; ERR_BAD_CONTENT if malformed. */
enum err named_decode(struct bytes value, struct named_key *k) MUST_USE;
/* Returns why the key cannot have these settings, or NULL. */
const char *named_settings_problem(const struct ringkeep_named_settings *s, uint32_t latest);
/* Computes the object ids of any version, even one that does not exist yet. */
struct ringkeep_named_version named_version(const struct named_key *k, uint32_t version);
/* ringkeep_named_select for a caller that does not attempt the operation, so that a refusal is not
 * recorded. */
enum err named_select(const struct ringkeep_named *key,
                      uint32_t version,
                      enum ringkeep_operation operation,
                      struct ringkeep_named_version *out) MUST_USE;
/* Like ringkeep_named_get, but asks a majority before it returns a key that lacks this version. */
enum err named_get_with_version(const struct record_store *s,
                                const char *name,
                                uint64_t version,
                                unsigned flags,
                                struct ringkeep_named **out) MUST_USE;
enum err named_add_version(struct named_key *k, uint64_t created_s) MUST_USE;
uint64_t named_rotate_at(const struct named_key *k);
/* For the label of a version (NAME@2, NAME@2/hmac), the length of NAME; otherwise 0. */
size_t named_label_stem(const char *label);

/* -- read.c -- */
/* Replaces *k with the key's record, even if it is being created or deleted, or else with the
 * ordinary key that has this label. With ERR_NOTFOUND, *k is blank except for its name. */
enum err named_load(const struct record_store *s,
                    const char *name,
                    unsigned flags,
                    struct named_key *k) MUST_USE;
/* Whether a private key's and a public key's attributes are consistent with one key pair. */
bool named_is_pair(struct bytes private_key, struct bytes public_key);
/* ERR_BAD_CONTENT unless a version's public key agrees with its private key. Once an officer has
 * destroyed a public key, any user can store another under its id. */
enum err named_check_public(const struct record_store *s,
                            const struct ringkeep_named_version *v) MUST_USE;
/* Passes this version of each conflict copy of a key to `attempt`, until that returns true. */
typedef bool (*named_attempt_cb)(void *arg, const struct ringkeep_named_version *v);
bool named_try_conflict_copies(const struct record_store *s,
                               const char *name,
                               uint32_t version,
                               named_attempt_cb attempt,
                               void *arg);
bool named_is_usable(const struct named_key *k);
/* ERR_WRONG_STATE, with advice, for a key with KEY_RETURNING that is not being deleted. */
enum err named_check_not_returning(const struct named_key *k) MUST_USE;
/* Moves *k to the heap, unless out is NULL. */
enum err named_move_to_heap(struct named_key *k, struct ringkeep_named **out) MUST_USE;
struct ringkeep_record named_record(const struct named_key *k);

/* -- generate.c -- */
/* Set the key's type and capabilities, from parameters or from an existing key's attributes. */
enum err named_set_type(struct named_key *k, const struct ringkeep_named_params *p) MUST_USE;
void named_describe(struct named_key *k, struct bytes attributes);
/* Ensure that a version's key or HMAC secret exists. ERR_CONFLICT if the record has changed. */
enum err named_generate_key(const struct record_store *s,
                            const struct named_key *k,
                            uint32_t version) MUST_USE;
enum err named_generate_hmac(const struct record_store *s,
                             const struct named_key *k,
                             uint32_t version) MUST_USE;
/* Stores a version's key and its public key from object->material. ERR_EXISTS if the version has a
 * key already. */
enum err named_store_key(const struct record_store *s,
                         struct named_key *k,
                         uint32_t version,
                         struct record_object object) MUST_USE;
/* Checks the key that a concurrent or interrupted caller stored, and adds its public key. */
enum err named_accept_key(const struct record_store *s,
                          const struct named_key *k,
                          uint32_t version) MUST_USE;
enum err named_store_hmac(const struct record_store *s,
                          const struct named_key *k,
                          uint32_t version,
                          struct bytes secret) MUST_USE;

/* -- rotate.c -- */
/* Like ringkeep_named_rotate. With `if_version`, it rotates only if that is the latest version. */
enum err named_rotate(const struct record_store *s,
                      const char *name,
                      unsigned flags,
                      const uint32_t *if_version,
                      struct ringkeep_named **out) MUST_USE;

/* Adds a version from which on the key binds transit's context, unless it does so or is derived. */
enum err named_bind_context(const struct record_store *s,
                            const char *name,
                            struct ringkeep_named **out) MUST_USE;

/* -- derive.c -- */
/* Like ringkeep_named_derive. `attributes` may be NULL; an Ed25519 key's contain its public key. */
struct named_derivation {
    uint32_t version;
    struct bytes context;
    bool nonce_key; /* derive the HMAC key that computes convergent nonces */
    struct buf *blob, *attributes;
};
enum err named_derive(struct ringkeep_client *c,
                      const struct ringkeep_named *key,
                      struct named_derivation d) MUST_USE;
/* The call that named_derive makes, for a caller that sends it. `with` points into the rest. */
struct named_derive_request {
    struct ringkeep_derivation with;
    struct ringkeep_named_version base;
    struct buf list, parameter;
};
/* Ignores d's buffers. *out starts as zero, and must be dropped even after a failure. */
enum err named_derive_request(const struct ringkeep_named *key,
                              struct named_derivation d,
                              struct named_derive_request *out) MUST_USE;
void named_derive_request_drop(struct named_derive_request *r);

#endif
