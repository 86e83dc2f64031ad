/* SPDX-License-Identifier: Apache-2.0 */
/* The policies of proto/table/policy.def as a table, how a keyring's policies and
 * its core's combine, and changes of them. Values are u32; a policy that is on or off has 0 or 1.
 * Pure; any thread; nothing is allocated. */
#ifndef RINGKEEP_PROTO_POLICY_H
#define RINGKEEP_PROTO_POLICY_H

#include "base/bytes.h"
#include "base/limits.h"

/* NAME = number; HSM policies carry HSM_ in their names. */
enum policy {
#define POLICY(scope, number, name, initial, least, most, looser, destructive, support, text)      \
    POLICY_##name = (number),
#include "proto/table/policy.def"
#undef POLICY
};
enum policy_scope { POLICY_OF_HSM, POLICY_OF_KEYRING };
/* A direction of change, and a set of them. */
enum policy_way { POLICY_NEVER = 0, POLICY_UP = 1, POLICY_DOWN = 2, POLICY_BOTH = 3 };

/* Values of policy 52. */
enum policy_strict { POLICY_STRICT_NONE = 0, POLICY_STRICT_LEASE = 1, POLICY_STRICT_CONFIRM = 2 };

struct policy_row {
    enum policy_scope scope;
    uint8_t number;
    const char *name, *text;
    uint32_t initial, least, most; /* initial: also what a record means that says nothing */
    uint8_t looser, destructive;   /* enum policy_way */
    bool acts;                     /* false: cannot be set here */
};
const struct policy_row *policy_rows(size_t *count);
const struct policy_row *policy_find(enum policy_scope scope, unsigned number); /* NULL: none */

/* What a new keyring's record says from its making on: `initial`, but where that changed and
 * the records of before keep what they mean. */
uint32_t policy_first(const struct policy_row *row);

/* All values of one scope, by number. */
#define POLICY_NUMBERS 64u
struct policy_set {
    uint32_t value[POLICY_NUMBERS];
};
void policy_set_initial(enum policy_scope scope, struct policy_set *out);
/* ERR_NOTFOUND: no such number; ERR_UNSUPPORTED: listed and not supported here;
 * ERR_REFUSED: out of range, or looser than the core's policy (hsm: NULL for scope HSM). */
enum err policy_check(enum policy_scope scope,
                      unsigned number,
                      uint32_t value,
                      const struct policy_set *hsm) MUST_USE;
/* The change from `from` to `to` destroys what it would weaken. */
bool policy_destroys(const struct policy_row *row, uint32_t from, uint32_t to);

/* What a value means on this core: as strict as the stricter of both. */
uint32_t policy_effective(const struct policy_row *row,
                          uint32_t value,
                          const struct policy_set *hsm);
/* Bit n: KEYRING policy n is not 0; and the same word on a core with these policies.
 * Workers get the bound word with the keys. */
uint64_t policy_bits(const struct policy_set *keyring);
uint64_t policy_bound(uint64_t bits, const struct policy_set *hsm);
static inline bool policy_on(uint64_t bits, enum policy policy)
{
    return (bits >> policy & 1u) != 0;
}

/* -- changes ----------------------------------------------------------------------------- */
/* As bytes, for the ring, the doors and the client; and what a core says about each. Ascending by
 * number, each once, at most POLICY_NUMBERS. */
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
/* Keeps the order. ERR_EXISTS: the number is there already; ERR_FULL. */
enum err policy_change_add(struct policy_changes *c, unsigned number, uint32_t value) MUST_USE;
size_t policy_change_encode(const struct policy_changes *c,
                            uint8_t out[POLICY_CHANGE * POLICY_NUMBERS]);
/* ERR_MALFORMED. */
enum err policy_change_decode(struct bytes b, struct policy_changes *out) MUST_USE;

/* One change as a core judges it. */
struct policy_verdict {
    uint8_t number;
    bool destructive; /* this change destroys what it would weaken */
    enum err error;   /* ERR_OK, or why it is not possible */
    uint32_t from, to;
};
struct policy_verdicts {
    unsigned count;
    struct policy_verdict row[POLICY_NUMBERS];
};
/* All changes against the values of now; `after` gets the values that result. The
 * first error, also in the rows. hsm: NULL for scope HSM. */
enum err policy_change_evaluate(enum policy_scope scope,
                                const struct policy_changes *c,
                                const struct policy_set *now,
                                const struct policy_set *hsm,
                                struct policy_verdicts *out,
                                struct policy_set *after);
bool policy_change_destroys(const struct policy_verdicts *v);
size_t policy_change_encode_verdicts(const struct policy_verdicts *v,
                                     uint8_t out[POLICY_VERDICT * POLICY_NUMBERS]);
enum err policy_change_decode_verdicts(struct bytes b, struct policy_verdicts *out) MUST_USE;

/* Values of a scope by number, u32 each. */
void policy_change_encode_set(const struct policy_set *set, uint8_t out[POLICY_VALUES]);
enum err policy_change_decode_set(struct bytes b, struct policy_set *out) MUST_USE;

#endif
