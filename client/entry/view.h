/* SPDX-License-Identifier: Apache-2.0 */
/* What one call of entry.h knows of a keyring, and what it has created. Internal. */
#ifndef RINGKEEP_CLIENT_ENTRY_VIEW_H
#define RINGKEEP_CLIENT_ENTRY_VIEW_H

#include "client/entry/entry.h"
#include "client/entry/index.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* An object in the keyring, or one that is planned. */
struct entry_object {
    struct buf list; /* its attributes or template */
    uint64_t class;
    struct ringkeep_object stored;
    const struct keyfile_item *item; /* a file's item, or `parsed`; see entry_item */
    struct keyfile_item parsed;
    struct entry_object *next;
    bool is_new;     /* this call created it */
    bool superseded; /* this call will destroy it */
    bool is_gone;
    bool is_verified, is_self_signed;     /* see entry_is_self_signed */
    const struct entry_object *successor; /* the planned object that supersedes it */
    /* Only for planned objects: */
    bool is_needed; /* the keyring lacked it when the import was checked */
    bool supersedes;
    struct entry_object *key;  /* a certificate's key */
    struct entry_object *made; /* the result, unless the keyring had the object already */
};

struct entry_view {
    const struct entry_store *store;
    struct entry_object *objects; /* the last added first */
    struct entry_index all;       /* by CKA_LABEL and CKA_ID, and by object id as CKA_UNIQUE_ID */
    struct entry_index keys;      /* by CKA_LABEL and CKA_ID, and by entry_public as CKA_VALUE */
    struct entry_index others;    /* certificates that are not new, by their attributes */
    struct entry_index searched;  /* the values that entry_search has looked up */
    const struct entry_index *wanted;
    struct buf *staged; /* as in struct entry_import */
    bool only_reads;    /* its searches need no majority */
    size_t created;
    enum err error;
};
void entry_view_drop(struct entry_view *v);
#define ENTRY_VIEW_SCOPED __attribute__((cleanup(entry_view_drop))) struct entry_view
void entry_object_drop(struct entry_object *o);
#define ENTRY_OBJECT_SCOPED __attribute__((cleanup(entry_object_drop))) struct entry_object

/* Returns an attribute, which is empty if it is absent. */
struct bytes entry_value(const struct entry_object *o, uint32_t type);
bool entry_same(const struct entry_object *a, const struct entry_object *b, uint32_t type);
const char *entry_label(const struct entry_object *o, char out[KEYFILE_NAME]);
/* Returns the objects of the index that share this attribute with o. */
const struct entry_link *entry_peers(const struct entry_index *x,
                                     const struct entry_object *o,
                                     uint32_t type);
/* Returns the public key and a certificate's fields. What cannot be read is empty. */
const struct keyfile_item *entry_item(struct entry_object *o);
/* Returns the modulus or point. */
struct bytes entry_public(struct entry_object *o);
/* Whether both have the same public key. A private key that does not show its own has that of the
 * public key with its CKA_ID. */
bool entry_same_key(const struct entry_view *v,
                    struct entry_object *key,
                    struct entry_object *other);
bool entry_is_root(struct entry_object *o);
bool entry_issued(struct entry_object *issuer, struct entry_object *o);
/* Remembers its answer, because verifying the signature is slow. */
bool entry_is_self_signed(struct entry_object *o);

/* Adds the objects that share this attribute with o, once for each value. */
enum err entry_search(struct entry_view *v, const struct entry_object *o, uint32_t type) MUST_USE;
/* Adds one object. *out is NULL if it does not exist. */
enum err entry_fetch(struct entry_view *v,
                     const uint8_t id[ID_SIZE],
                     struct entry_object **out) MUST_USE;
/* Adds every certificate, and the private and public keys whose label or entry_public is in
 * `wanted`. */
enum err entry_search_all(struct entry_view *v, const struct entry_index *wanted) MUST_USE;

struct entry_creation {
    struct entry_object *planned;
    const struct ringkeep_keygen_params *generate; /* with none of these, it is imported */
    const struct ringkeep_unwrapping *unwrap, *decapsulate;
    const struct ringkeep_key *copy;
    struct entry_object *labeled; /* optional: the key for entry_check_label */
    uint32_t claimed;             /* CKA_LABEL or CKA_ID; 0 claims nothing */
    /* Decides from the view, and again whenever another client has added an object with the claimed
     * attribute. It clears *needed if there is nothing to create. Optional. */
    enum err (*decide)(struct entry_view *v, const struct entry_creation *c, bool *needed);
    void *arg;
};
enum err entry_create(struct entry_view *v, const struct entry_creation *c) MUST_USE;
/* Has the core import a planned object as a session object, which is stored nowhere. Thus it
 * returns the core's refusal, or the attributes that the object would get. */
enum err entry_rehearse(const struct entry_store *s,
                        const struct entry_object *planned,
                        struct entry_object *out) MUST_USE;
/* The same for an unwrapping whose `token` is false. */
enum err entry_rehearse_unwrap(const struct entry_store *s,
                               const struct ringkeep_unwrapping *with,
                               struct entry_object *out) MUST_USE;
bool entry_is_crypto_user(const struct entry_store *s);
/* Destroys an object, unless it is gone already. */
enum err entry_destroy(const struct entry_view *v, const struct entry_object *o) MUST_USE;
/* Returns ERR_CONFLICT, and explains that a claim has failed too often. */
enum err entry_refuse_contested(void) MUST_USE;
/* Passes a new object to the caller. Accepts NULL. */
void entry_deliver(const struct entry_view *v, const struct entry_object *made);
void entry_note(const struct entry_view *v, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* -- key.c -- */
/* Returns a key of o's class that shares this attribute with it, or NULL. */
struct entry_object *entry_twin(const struct entry_view *v,
                                const struct entry_object *o,
                                uint32_t type);
/* A `decide` that refuses a twin, except for a public key that is the same. */
enum err entry_decide_key(struct entry_view *v,
                          const struct entry_creation *c,
                          bool *needed) MUST_USE;
enum err entry_refuse_duplicate(const struct entry_object *o) MUST_USE;
/* Refuses a label that another key has. The other half of the key's own pair may have it. */
enum err entry_check_label(struct entry_view *v, struct entry_object *key) MUST_USE;

#endif
