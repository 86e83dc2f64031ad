/* SPDX-License-Identifier: Apache-2.0 */
/* Combines two copies of a key, and names the copies that plan.h decides on. "Own" is the target's
 * copy. Thread-safe.
 *
 * A copy stores objects first and merges records last. Two keys conflict if their instances
 * differ, or if objects with one id differ in their fingerprint, a hash of the check value or
 * public key. For the conflict copy, h is SHA-256 of `"ringkeep/1/named-conflict" 00 instance`,
 * followed by the first differing fingerprint if there is one. Its instance is bytes 0 to 15 of
 * h, and its name ends with bytes 16 to 19. The core renames its objects under the rules of
 * `C_CopyObject`. */
#ifndef RINGKEEP_PROTO_STORED_MERGE_H
#define RINGKEEP_PROTO_STORED_MERGE_H

#include "proto/key/restriction.h"
#include "proto/stored/key_state.h"

/* Clamps the minimum decryption and encryption versions to the available versions. */
void key_state_fit_minimums(struct key_state *k);
/* Restricts a key's state to the versions first..last, which it must contain. */
void key_state_narrow(struct key_state *k, uint32_t first, uint32_t last);

/* Appends a state with the versions of both to *out. CLONE takes the incoming settings, SYNCHRONIZE
 * the newer, and others the target's; minimums are lowered for restored versions. Returns
 * ERR_CONFLICT for two different keys, and ERR_FULL for too many versions. */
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
    struct key_state state; /* `created` points into the incoming state's data */
};
/* Derives a conflict copy's name and state. fingerprint belongs to the first incoming object that
 * differs, by version and then part, or is NULL if only the names collide. */
void key_conflict_init(const char *name,
                       const struct key_state *incoming,
                       const uint8_t *fingerprint,
                       struct key_conflict *out);
/* When an HA group joins two equal keys, one takes the other's object ids. Its former objects stay,
 * as the key NAME.joined-XXXXXXXX, whose name ends with the first 4 bytes of their instance. */
#define KEY_FORMER_MARK ".joined-"
void key_former_init(const char *name, const struct key_state *former, struct key_conflict *out);
/* Whether the candidate is the name of a conflict copy, or of the former objects, of this key. */
bool key_conflict_is_copy(const char *name, const char *candidate);

/* The new ids and label of an object in a conflict copy. The struct is sent as is. */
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

/* An object to unpack from a container (proto/key/container.h). A list holds its id, then its
 * rename if it has one, and then its minimum state if that has a flag. */
struct key_choice {
    const uint8_t *id;
    const struct key_rename *rename; /* or NULL */
    struct restriction min_state;
};
enum err key_choices_add(struct buf *choices, struct key_choice choice) MUST_USE;
/* Takes the first choice off a list. It points into the list. ERR_NOTFOUND at the end. */
enum err key_choices_next(struct bytes *choices, struct key_choice *out) MUST_USE;
/* Returns ERR_NOTFOUND if the object is not chosen. An empty list chooses every object. */
enum err key_choices_find(struct bytes choices,
                          const uint8_t id[ID_SIZE],
                          struct key_choice *out) MUST_USE;
/* How many of these choices one request may carry, from the first on. */
size_t key_choices_batch(const struct key_choice *choices, size_t count);

#endif
