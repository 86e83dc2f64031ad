/* SPDX-License-Identifier: Apache-2.0 */
/* Combines two copies of a key, and defines what happens if they conflict
 * (docs/internals/named-keys.md). "Own" is the target's copy. Thread-safe. */
#ifndef RINGKEEP_PROTO_STORED_MERGE_H
#define RINGKEEP_PROTO_STORED_MERGE_H

#include "proto/stored/key_state.h"

/* Reduces a state to the versions that arrive, which must be among its own. */
void key_state_narrow(struct key_state *k, uint32_t first, uint32_t last);

/* Appends the state that has the versions of both to *out. The settings are the incoming ones for
 * CLONE, the later ones for SYNCHRONIZE, and otherwise the own ones, with the minimums lowered for
 * versions that return. ERR_CONFLICT: these are different keys. ERR_FULL: too many versions. */
enum err key_state_merge(const struct key_state *own,
                         const struct key_state *incoming,
                         enum stored_operation operation,
                         struct buf *out) MUST_USE;

/* After a conflict the target's key stays as it is, and the entire incoming key is stored beside it
 * as its conflict copy, NAME.conflict-XXXXXXXX. The same conflict always yields the same copy. */
#define KEY_CONFLICT_MARK ".conflict-"
#define KEY_CONFLICT_STEM                                                                          \
    (STORED_NAME_MAX - (sizeof KEY_CONFLICT_MARK - 1) - 8) /* longer names are cut */
struct key_conflict {
    char name[STORED_NAME_MAX + 1];
    struct key_state state; /* borrows what the incoming state borrows */
};
/* fingerprint is that of the first incoming object that differs, by version and then by part. It is
 * NULL if only the name is taken. */
void key_conflict_init(const char *name,
                       const struct key_state *incoming,
                       const uint8_t *fingerprint,
                       struct key_conflict *out);
bool key_conflict_is_copy(const char *name, const char *candidate);

/* The identity of an object in a conflict copy. It contains only bytes, and is its own encoding. */
struct key_rename {
    uint8_t object_id[ID_SIZE], cka_id[ID_SIZE];
    char label[KEY_LABEL_SIZE]; /* zero-padded */
};
void key_conflict_rename(const struct key_conflict *c,
                         uint32_t version,
                         enum key_part part,
                         struct key_rename *out);
/* Rewrites an object's attributes. ERR_PROHIBITED if it is not copyable, or the id is reserved. */
enum err key_rename_apply(const struct key_rename *r, struct buf *attributes) MUST_USE;

/* A container's list of choices (proto/key/container.h). rename may be NULL. */
enum err key_choices_add(struct buf *choices,
                         const uint8_t id[ID_SIZE],
                         const struct key_rename *rename) MUST_USE;
/* An empty list chooses every object. ERR_NOTFOUND, ERR_MALFORMED. */
enum err key_choices_find(struct bytes choices,
                          const uint8_t id[ID_SIZE],
                          const struct key_rename **rename) MUST_USE;

#endif
