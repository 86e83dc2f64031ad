/* SPDX-License-Identifier: Apache-2.0 */
/* The record of a named key, and the ids and labels of its versions. Thread-safe.
 *
 * Numbers are little-endian, and id(x) is the first 16 bytes of SHA-256(x). A key's state is a
 * record in the space `key`:
 *
 *   Offset  Field
 *   0       u16 format: 1, or 2 if offset 124 is not zero
 *   2       u16 flags from bit 0: deletion allowed, derived, imported, exportable, encrypts,
 *           signs, pair, being deleted, version 1 lacks its HMAC secret; from bit 9, which 0.4.0
 *           refuses: being imported, no rotation, convergent, decrypts only, counter KDF,
 *           derives Ed25519 keys; bit 15, which 0.6.0 refuses: returning
 *   4       u32 `CKK_` type, u32 size of a secret key
 *   12      u32 each: latest version, oldest undestroyed version; minimum decryption, encryption
 *           and available version
 *   32      u64 rotation period, u64 start of the period
 *   48      16 random bytes, the instance
 *   64      Object ids of an existing key and its public key that became version 1, or zeros
 *   96      Type name, padded with zeros to 18 bytes
 *   114     u8 1 if the key came from Vault, 2 or 3 if it has bound the context from its creation
 *           on, else 0; u8 zero. With 3 the key encrypts, although that flag is clear
 *   116     u64 that rises with each change of the settings, to at least the Unix time
 *   124     u32 first version that binds the context, if the key began to do so later, else 0
 *   128     u64 creation time of each version from the oldest on
 *
 * Release 1.0.0 would ignore the context. It preserves offset 114 as padding, and only its transit
 * routes need the flag "encrypts", so they refuse a new key that its other programs can use. It
 * refuses format 2 entirely, because its merge with an earlier copy would drop offset 124.
 *
 * A version's objects have the ids `id("ringkeep/1/named-version" 00 instance u32(version)
 * part)`, where part is `k` for the key, `p` for its public key and `h` for the HMAC secret.
 * Object ids are unique, so a version cannot get two keys. */
#ifndef RINGKEEP_PROTO_STORED_KEY_STATE_H
#define RINGKEEP_PROTO_STORED_KEY_STATE_H

#include "proto/stored/kind.h"

#define KEY_VERSIONS_MAX 4096u
#define KEY_PERIOD_MIN_S 3600u
#define KEY_PERIOD_MAX_S 3155760000u /* 100 years */
#define KEY_LABEL_SIZE (STORED_NAME_MAX + 32u)

/* These bits are stored. */
enum key_flag {
    KEY_DELETION_ALLOWED = 1 << 0,
    KEY_DERIVED = 1 << 1,
    KEY_IMPORTED = 1 << 2,
    KEY_EXPORTABLE = 1 << 3,
    KEY_ENCRYPTS = 1 << 4,
    KEY_SIGNS = 1 << 5,
    KEY_IS_PAIR = 1 << 6,
    KEY_DELETING = 1 << 7,
    KEY_LACKS_HMAC = 1 << 8,
    /* Release 0.4.0 refuses a key with any of the following. */
    KEY_IMPORTING = 1 << 9, /* some of the versions are not stored yet */
    KEY_NO_ROTATION = 1 << 10,
    KEY_CONVERGENT = 1 << 11,
    KEY_DECRYPTS_ONLY = 1 << 12, /* convergent by an earlier scheme */
    KEY_COUNTER_KDF = 1 << 13,
    KEY_DERIVES_PAIRS = 1 << 14,
    /* Only with KEY_IMPORTING: the versions come from an undeletion, a copy or a restore. They may
     * be the only copy, so nothing removes them unasked. Release 0.6.0 leaves such a key alone. */
    KEY_RETURNING = 1 << 15,
    /* Requests mean for this key what they mean in OpenBao. Stored apart from the others, where
     * earlier releases keep it as padding. */
    KEY_FROM_VAULT = 1 << 16
};
struct key_state {
    unsigned flags;
    uint32_t key_type, key_size;
    uint32_t latest, oldest; /* latest is 0 while the key is being created */
    uint32_t min_decryption, min_encryption, min_available;
    uint32_t context_since; /* the first version that binds transit's context, or 0 */
    uint64_t period_s, rotated_s;
    uint64_t configured; /* orders settings changes; at least the last one's Unix time, or 0 */
    uint8_t instance[ID_SIZE];
    uint8_t adopted[ID_SIZE], adopted_public[ID_SIZE];
    char type[20];
    struct bytes created; /* borrowed; a u64 creation time for each version from `oldest` on */
};
/* *out points into value. Returns ERR_UNSUPPORTED for a newer format, or ERR_BAD_CONTENT. */
enum err key_state_decode(struct bytes value, struct key_state *out) MUST_USE;
/* Appends the encoded state to *out. */
enum err key_state_encode(const struct key_state *k, struct buf *out) MUST_USE;
/* Appends the record that stands for this one while its key arrives in several writes. */
enum err key_state_mark_returning(struct bytes value, struct buf *out) MUST_USE;
/* Returns why the minimum versions or the rotation period are invalid, or NULL. */
const char *key_state_problem(const struct key_state *k);
/* False while the key is being created, imported or deleted. */
bool key_state_is_usable(const struct key_state *k);
/* Whether this version authenticates transit's context, or refuses it if its type cannot. */
static inline bool key_binds_context(uint32_t context_since, uint32_t version)
{
    return context_since != 0 && version >= context_since;
}
/* Returns a version's creation time, or 0 if it is unknown. */
uint64_t key_state_created(const struct key_state *k, uint32_t version);

enum key_part { KEY_PART_KEY, KEY_PART_PUBLIC, KEY_PART_HMAC, KEY_PARTS };
/* Derives a part's object id from the key's instance id. Adopted keys keep their own ids. */
void key_part_derive_id(const uint8_t instance[ID_SIZE],
                        uint32_t version,
                        enum key_part part,
                        uint8_t out[ID_SIZE]);
/* An id for the entire key that does not depend on its name. No object has it. */
static inline void key_state_id(const struct key_state *k, uint8_t out[ID_SIZE])
{
    key_part_derive_id(k->instance, 0, KEY_PART_KEY, out);
}
/* Gets the object id of a part of any version, even a future one. Returns false and zeroes out if
 * the key has no such part. */
bool key_part_id(const struct key_state *k,
                 uint32_t version,
                 enum key_part part,
                 uint8_t out[ID_SIZE]);
void key_part_label(const char *name,
                    uint32_t version,
                    enum key_part part,
                    char out[KEY_LABEL_SIZE]);

/* Splits NAME@2 or NAME@2/hmac. Any other text is a name with version 0. A label is only a hint:
 * confirm it with key_part_id. */
struct key_label {
    struct bytes name;
    uint32_t version;
    bool hmac;
};
struct key_label key_label_parse(struct bytes label);

#endif
