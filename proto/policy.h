/* SPDX-License-Identifier: Apache-2.0 */
/* The policies of proto/table/policy.def: their lookup, how a keyring's policies combine with its
 * core's, and policy changes. Values are u32, and an on/off policy is 1 or 0. Pure functions that
 * do not allocate; thread-safe. */
#ifndef RINGKEEP_PROTO_POLICY_H
#define RINGKEEP_PROTO_POLICY_H

#include "base/bytes.h"
#include "base/limits.h"

/* The policy numbers. The names of HSM policies begin with POLICY_HSM_. */
enum policy {
#define POLICY(scope, number, name, initial, min, max, looser, destructive, support, text)         \
    POLICY_##name = (number),
#include "proto/table/policy.def"
#undef POLICY
};
enum policy_scope { POLICY_OF_HSM, POLICY_OF_KEYRING };
/* The directions in which a policy's value can change, as a bit mask. */
enum policy_way { POLICY_NEVER = 0, POLICY_UP = 1, POLICY_DOWN = 2, POLICY_BOTH = 3 };

/* The values of the keyring policy `strict` (52). */
enum policy_strict { POLICY_STRICT_NONE = 0, POLICY_STRICT_LEASE = 1, POLICY_STRICT_CONFIRM = 2 };

struct policy_row {
    enum policy_scope scope;
    uint8_t number;
    const char *name, *text;
    uint32_t initial, min, max;  /* initial also applies if a record omits the policy */
    uint8_t looser, destructive; /* enum policy_way */
    bool supported;              /* false if Ringkeep lists the policy but cannot set it */
};
/* Writes the name that users see: lowercase, without the HSM_ prefix. */
void policy_name(const struct policy_row *row, char out[LIMIT_NAME]);
/* Identifies the policy behind an ERR_POLICY, in the `number` of a core reply. Never 0, which
 * means that the policy is unknown. */
static inline uint64_t policy_denial(enum policy_scope scope, enum policy policy)
{
    return (uint64_t)(scope + 1) << 8 | (unsigned)policy;
}
/* Whether a core's reply with this error may carry a denial. What was refused before the policy
 * key_exchange existed keeps its error. The last three can come from a narrowed template. */
static inline bool policy_may_cause(enum err e)
{
    return e == ERR_POLICY || e == ERR_TEMPLATE || e == ERR_KEY_SIZE || e == ERR_NOT_WRAPPABLE ||
           e == ERR_KEY_USAGE || e == ERR_UNEXTRACTABLE || e == ERR_MECHANISM;
}
/* Writes a message that names the policy, or the rule of a narrowing_denial(). Returns false if
 * `denial` identifies neither. */
bool policy_denial_text(uint64_t denial, char out[LIMIT_ERROR_TEXT]);

const struct policy_row *policy_rows(size_t *count);
const struct policy_row *policy_find(enum policy_scope scope, unsigned number); /* or NULL */

/* Returns the value that a new keyring gets. This is `initial`, except for a policy whose
 * default has changed, where `initial` preserves the meaning of older records. */
uint32_t policy_first(const struct policy_row *row);

/* All values of one scope, by number. */
#define POLICY_NUMBERS 64u
struct policy_set {
    uint32_t value[POLICY_NUMBERS];
};
void policy_set_initial(enum policy_scope scope, struct policy_set *out);
/* Checks a new value. Returns ERR_NOTFOUND or ERR_UNSUPPORTED for the policy, or ERR_REFUSED if the
 * value is out of range or more permissive than `hsm` allows. hsm is NULL for HSM policies. */
enum err policy_check(enum policy_scope scope,
                      unsigned number,
                      uint32_t value,
                      const struct policy_set *hsm) MUST_USE;
/* Whether changing from `from` to `to` is destructive: it is possible only without keys. */
bool policy_destroys(const struct policy_row *row, uint32_t from, uint32_t to);

/* Returns the value in effect on this core: the stricter of the keyring's and the core's. */
uint32_t policy_effective(const struct policy_row *row,
                          uint32_t value,
                          const struct policy_set *hsm);
/* policy_bits sets bit n if keyring policy n is not 0. policy_bound restricts such bits by a core's
 * policies. Workers receive the restricted bits with the keys. */
uint64_t policy_bits(const struct policy_set *keyring);
uint64_t policy_bound(uint64_t bits, const struct policy_set *hsm);
/* Compares two keyrings' bits. Returns a policy in which the target is more permissive than the
 * source could become without losing its keys, or NULL. */
const struct policy_row *policy_looser(uint64_t source, uint64_t target);
static inline bool policy_on(uint64_t bits, enum policy policy)
{
    return (bits >> policy & 1u) != 0;
}

/* -- changes ----------------------------------------------------------------------------- */
/* The wire format of changes, and of a core's verdict on each, for the ring, the listeners and the
 * client. Entries are ascending by number and unique, at most POLICY_NUMBERS. */
#define POLICY_CHANGE ((size_t)5) /* u8 number, u32 value */
#define POLICY_VERDICT                                                                             \
    ((size_t)16) /* u8 number, u8 destructive, u16 zero, u32 error, u32 from, u32 to */
#define POLICY_CONFIRM_CODE 8u /* hexadecimal digits */
#define POLICY_VALUES ((size_t)4 * POLICY_NUMBERS)

struct policy_change {
    uint8_t number;
    uint32_t value;
};
struct policy_changes {
    unsigned count;
    struct policy_change row[POLICY_NUMBERS];
};
/* Inserts a change in sorted order. Fails with ERR_EXISTS for a duplicate number, or ERR_FULL. */
enum err policy_change_add(struct policy_changes *c, unsigned number, uint32_t value) MUST_USE;
/* Whether these encoded keyring policies turn the grace period of keys off. */
bool policy_changes_end_grace(struct bytes changes);
size_t policy_change_encode(const struct policy_changes *c,
                            uint8_t out[POLICY_CHANGE * POLICY_NUMBERS]);
/* Encodes the changes that lead from the default HSM policies to these. */
size_t policy_change_encode_chosen(const struct policy_set *hsm,
                                   uint8_t out[POLICY_CHANGE * POLICY_NUMBERS]);
/* Returns ERR_MALFORMED for a wrong size, or numbers that are out of range or out of order. */
enum err policy_change_decode(struct bytes b, struct policy_changes *out) MUST_USE;

/* A core's verdict on one change. */
struct policy_verdict {
    uint8_t number;
    bool destructive; /* the change is possible only without keys */
    enum err error;   /* ERR_OK, or the reason why the change is refused */
    uint32_t from, to;
};
struct policy_verdicts {
    unsigned count;
    struct policy_verdict row[POLICY_NUMBERS];
};
/* Evaluates all changes against the current values, and writes the resulting values to `after`.
 * Each row gets its own error, and the first is returned. hsm is NULL for scope HSM. */
enum err policy_change_evaluate(enum policy_scope scope,
                                const struct policy_changes *c,
                                const struct policy_set *now,
                                const struct policy_set *hsm,
                                struct policy_verdicts *out,
                                struct policy_set *after);
bool policy_change_destroys(const struct policy_verdicts *v);
/* Refuses the destructive changes. `why` is ERR_EXISTS for a keyring with objects,
 * ERR_MASKING_STATE for one with a masking key, or ERR_WRONG_STATE for a member's core. */
void policy_change_refuse(struct policy_verdicts *v, enum err why);
/* Whether the change is possible, but changing the value back would be destructive. */
bool policy_change_is_one_way(enum policy_scope scope, const struct policy_verdict *v);
size_t policy_change_encode_verdicts(const struct policy_verdicts *v,
                                     uint8_t out[POLICY_VERDICT * POLICY_NUMBERS]);
enum err policy_change_decode_verdicts(struct bytes b, struct policy_verdicts *out) MUST_USE;

/* Encode and decode a policy set as one u32 for each policy number. */
void policy_change_encode_set(const struct policy_set *set, uint8_t out[POLICY_VALUES]);
enum err policy_change_decode_set(struct bytes b, struct policy_set *out) MUST_USE;

#endif
