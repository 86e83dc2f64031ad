/* SPDX-License-Identifier: Apache-2.0 */
/* The state that is sealed into an object, and that the core enforces: what the key may still do,
 * whether it may be destroyed, and whether its signatures are recorded. Pure.
 *
 * It has independent parts, so lifting one restriction never lifts another, and a key may do only
 * what all of them allow. Each change raises its part's counter, to at least the Unix time in
 * microseconds. The parts count separately, so protecting a stale copy does not enable the key.
 *
 * Two attributes hold it, each as u32 flags and three u64 counters. RESTRICTION_ATTRIBUTE has the
 * parts of release 1.0.0: use, protection and recording. RESTRICTION_MORE_ATTRIBUTE has the rest:
 * a version's own state, retirement and deletion. An absent attribute is all zero. */
#ifndef RINGKEEP_PROTO_KEY_RESTRICTION_H
#define RINGKEEP_PROTO_KEY_RESTRICTION_H

#include "base/bytes.h"

#define RESTRICTION_ATTRIBUTE 0xd24b0081u      /* ignored in templates */
#define RESTRICTION_MORE_ATTRIBUTE 0xd24b0083u /* a template can give RESTRICTION_RULES */
#define RESTRICTION_SIZE 28u

/* These bits are stored. Within a part, at most one is set, and the greater is the stricter. */
enum restriction_flag {
    RESTRICTION_PROTECTED = 1 << 0,
    RESTRICTION_DECRYPT_ONLY = 1 << 1, /* it also verifies and unwraps */
    RESTRICTION_DISABLED = 1 << 2,
    RESTRICTION_RECORDED = 1 << 3,         /* affects only private keys (proto/audit/signature.h) */
    RESTRICTION_OWN_DECRYPT_ONLY = 1 << 4, /* the state of one version of a named key */
    RESTRICTION_OWN_DISABLED = 1 << 5,
    RESTRICTION_DEACTIVATED = 1 << 6,      /* by KMIP; it makes the key decrypt-only for good */
    RESTRICTION_BELOW_ENCRYPTION = 1 << 7, /* the named key's minimum versions */
    RESTRICTION_BELOW_DECRYPTION = 1 << 8,
    RESTRICTION_DENIED = 1 << 9, /* the named key does not allow its deletion */

    RESTRICTION_USE = RESTRICTION_DECRYPT_ONLY | RESTRICTION_DISABLED,
    RESTRICTION_OWN = RESTRICTION_OWN_DECRYPT_ONLY | RESTRICTION_OWN_DISABLED,
    RESTRICTION_RETIRED = RESTRICTION_BELOW_ENCRYPTION | RESTRICTION_BELOW_DECRYPTION,
    /* The parts that follow from a named key's settings (proto/stored/key_limits.h). */
    RESTRICTION_RULES = RESTRICTION_RETIRED | RESTRICTION_DENIED,
    /* The parts that a whole key has, and that release 1.0.0 knows. */
    RESTRICTION_GUARDS = RESTRICTION_PROTECTED | RESTRICTION_USE | RESTRICTION_RECORDED,
    /* The parts that limit a key's use, and that a core of 1.0.0 would not enforce. */
    RESTRICTION_LIMITS = RESTRICTION_OWN | RESTRICTION_DEACTIVATED | RESTRICTION_RETIRED,
    /* The parts that outlast a stored key, and those of them that a whole key passes on. */
    RESTRICTION_KEY_LASTING = RESTRICTION_USE | RESTRICTION_RECORDED,
    RESTRICTION_LASTING = RESTRICTION_KEY_LASTING | RESTRICTION_OWN | RESTRICTION_DEACTIVATED,
    RESTRICTION_ALL = RESTRICTION_GUARDS | RESTRICTION_LIMITS | RESTRICTION_DENIED
};
struct restriction {
    uint32_t flags;
    uint64_t use_counter, protection_counter, recording_counter;
    uint64_t own_counter, retirement_counter, deletion_counter;
};

/* Reads an object's state. A malformed or unknown value reads as protected and disabled. */
struct restriction restriction_of(struct bytes attributes);
/* Writes the attributes, and removes one that is all zero. */
enum err restriction_put(struct buf *attributes, struct restriction state) MUST_USE;
/* The RESTRICTION_GUARDS that these flags amount to, with the strictest use of all parts. */
uint32_t restriction_effect(uint32_t flags);
/* The guards that commands show for an object. A key's minimum versions are shown separately. */
static inline uint32_t restriction_shown(struct restriction state)
{
    return restriction_effect(state.flags & ~(uint32_t)RESTRICTION_RETIRED);
}
/* The state without any other part. */
struct restriction restriction_only(struct restriction state, uint32_t parts);
/* What a cluster below COMMAND_WITH_KEY_RULES can hold of a state: the guards that it shows. */
struct restriction restriction_as_guards(struct restriction state);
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
/* The guards of a whole named key: in each part its record's, or else its latest version's. */
struct restriction restriction_of_key(struct restriction record, struct restriction latest);
/* Release 1.0.0 had one part for the use of a version and of its key. This moves a use that is
 * stricter and newer than the key's into the version's own part. */
struct restriction restriction_set_apart(struct restriction own, struct restriction key);
/* "enabled", "decrypt-only" or "disabled", for the use that restriction_shown gives. */
const char *restriction_use_name(uint32_t flags);

/* The argument of RESTRICT. It sets the `parts` to state.flags. A counter in `state` then stands
 * for the time, so that the members of an HA group agree. If `parts` is 0, `state` is merged in.
 *
 * The short form is u32 parts, u32 flags and the counters of the guards. The long form continues
 * with the other counters, u32 scope, and u32 flags and u64 counter of `key`. */
struct restriction_change {
    uint32_t parts; /* never RESTRICTION_OWN, which `scope` selects */
    struct restriction state;
    /* What the part RESTRICTION_USE means for a version of a named key. */
    enum restriction_scope {
        RESTRICTION_OF_OBJECT, /* refused if the object's own state is stricter */
        RESTRICTION_OF_KEY,
        RESTRICTION_OF_VERSION
    } scope;
    struct restriction key; /* with a scope: the whole key's use before the change */
};
#define RESTRICTION_CHANGE_SHORT (4u + RESTRICTION_SIZE)
#define RESTRICTION_CHANGE_SIZE (RESTRICTION_CHANGE_SHORT + 40u)
#define RESTRICTION_CHANGE_APPROVED 8u /* an approval covers the parts and the flags */
/* Returns the used part of `out`, which is the short form if that can express the change. */
struct bytes restriction_change_encode(const struct restriction_change *change,
                                       uint8_t out[RESTRICTION_CHANGE_SIZE]);
enum err restriction_change_decode(struct bytes in, struct restriction_change *out) MUST_USE;
struct restriction restriction_apply(struct restriction own,
                                     const struct restriction_change *change,
                                     uint64_t now_us);
/* The minimum state that an arriving object must have. It is encoded as a change that merges, and
 * applied with restriction_tighten. Empty input decodes as no state. */
struct bytes restriction_min_encode(struct restriction min_state,
                                    uint8_t out[RESTRICTION_CHANGE_SIZE]);
enum err restriction_min_decode(struct bytes in, struct restriction *out) MUST_USE;
/* Describes these parts of a state for approvers and auditors, such as "disabled, protected". With
 * `parts` 0, it describes the guards and every other part that has a flag. */
#define RESTRICTION_TEXT 192u
const char *restriction_text(uint32_t parts, uint32_t flags, char out[RESTRICTION_TEXT]);

#endif
