/* SPDX-License-Identifier: Apache-2.0 */
/* The state that is sealed into an object, and that the core enforces: what the key may still do,
 * whether it may be destroyed, and whether its signatures are recorded. Only the core operation
 * RESTRICT changes it. Pure.
 *
 * The attribute is u32 flags, and a u64 counter each for use, protection and recording. An object
 * without it has no flag. Each change raises its part's counter, to at least the Unix time in
 * microseconds. The parts count separately, so protecting a stale copy does not enable the key. */
#ifndef RINGKEEP_PROTO_KEY_RESTRICTION_H
#define RINGKEEP_PROTO_KEY_RESTRICTION_H

#include "base/bytes.h"

#define RESTRICTION_ATTRIBUTE 0xd24b0081u /* ignored in templates */
#define RESTRICTION_SIZE 28u

/* These bits are stored. Within a part, the greater number is the stricter state. */
enum restriction_flag {
    RESTRICTION_PROTECTED = 1 << 0,
    RESTRICTION_DECRYPT_ONLY = 1 << 1, /* it also verifies and unwraps */
    RESTRICTION_DISABLED = 1 << 2,
    RESTRICTION_RECORDED = 1 << 3, /* affects only private keys (proto/audit/signature.h) */
    RESTRICTION_USE = RESTRICTION_DECRYPT_ONLY | RESTRICTION_DISABLED, /* at most one is set */
    RESTRICTION_LASTING = RESTRICTION_USE | RESTRICTION_RECORDED, /* these outlast a stored key */
    RESTRICTION_ALL = RESTRICTION_PROTECTED | RESTRICTION_USE | RESTRICTION_RECORDED
};
struct restriction {
    uint32_t flags;
    uint64_t use_counter, protection_counter, recording_counter;
};

/* Reads an object's state. A malformed or unknown value reads as protected and disabled. */
struct restriction restriction_of(struct bytes attributes);
/* Writes the attribute, or removes it if the state is all zero. */
enum err restriction_put(struct buf *attributes, struct restriction state) MUST_USE;
bool restriction_equal(struct restriction a, struct restriction b);
/* In each part the newer state wins, and in a tie the stricter. The order of merges is free. */
struct restriction restriction_merge(struct restriction a, struct restriction b);
/* Like a merge, but takes only the parts in which `other` is stricter. */
struct restriction restriction_tighten(struct restriction own, struct restriction other);
/* The stricter flags of each part, and whether `own` is at least as strict in every part. */
uint32_t restriction_stricter(uint32_t a, uint32_t b);
static inline bool restriction_covers(uint32_t own, uint32_t other)
{
    return restriction_stricter(own, other) == own;
}
/* Whether the state was ever changed. */
bool restriction_is_set(struct restriction state);
/* Whether merging `other` would change `own`. Two states can each be behind the other. */
bool restriction_is_behind(struct restriction own, struct restriction other);
/* The state of a whole named key: in each part its record's, or else its latest version's. */
struct restriction restriction_of_key(struct restriction record, struct restriction latest);
/* "enabled", "decrypt-only" or "disabled". */
const char *restriction_use_name(uint32_t flags);

/* The argument of RESTRICT: u32 parts, then the state. `parts` combines RESTRICTION_PROTECTED,
 * RESTRICTION_USE and RESTRICTION_RECORDED, and sets these to state.flags. A counter in `state`
 * then stands for the time, so that the members of an HA group agree. If `parts` is 0, `state` is
 * merged in. */
struct restriction_change {
    uint32_t parts;
    struct restriction state;
};
#define RESTRICTION_CHANGE_SIZE (4u + RESTRICTION_SIZE)
#define RESTRICTION_CHANGE_APPROVED 8u /* an approval covers the parts and the flags */
void restriction_change_encode(const struct restriction_change *change,
                               uint8_t out[RESTRICTION_CHANGE_SIZE]);
enum err restriction_change_decode(struct bytes in, struct restriction_change *out) MUST_USE;
struct restriction restriction_apply(struct restriction own,
                                     const struct restriction_change *change,
                                     uint64_t now_us);
/* The minimum state that an arriving object must have. It is encoded as a change that merges, and
 * applied with restriction_tighten. Empty input decodes as no state. */
void restriction_min_encode(struct restriction min_state, uint8_t out[RESTRICTION_CHANGE_SIZE]);
enum err restriction_min_decode(struct bytes in, struct restriction *out) MUST_USE;
/* Describes these parts of a state for approvers and auditors, such as "disabled, protected". */
#define RESTRICTION_TEXT 64u
const char *restriction_text(uint32_t parts, uint32_t flags, char out[RESTRICTION_TEXT]);

#endif
