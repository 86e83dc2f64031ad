/* SPDX-License-Identifier: Apache-2.0 */
/* Reads proto/table/way.def: what becomes of a key's guards when it yields another key. A set of
 * guards is a combination of enum restriction_flag. Pure. */
#ifndef RINGKEEP_PROTO_KEY_WAY_H
#define RINGKEEP_PROTO_KEY_WAY_H

#include "proto/key/restriction.h"

enum way {
#define WAY(name, ...) WAY_##name,
#include "proto/table/way.def"
    WAYS
};
enum way_rule { WAY_IS_INHERITED, WAY_IS_REFUSED, WAY_IS_NAMED, WAY_IS_LISTED, WAY_IS_EXEMPT };
enum way_keys {
    WAY_FOR_ANY = 1 << 0,
    WAY_FOR_DERIVING = 1 << 1,
    WAY_FOR_UNRECOGNIZABLE = 1 << 2, /* no attribute tells its copies from other keys */
    WAY_FOR_EXTRACTABLE = 1 << 3,
    WAY_FOR_READABLE = 1 << 4
};

/* The cells as constants, such as WAY_CLONE_DISABLED. */
enum {
#define WAY(name, protected, decrypt_only, disabled, recorded, later, ...)                         \
    WAY_##name##_PROTECTED = WAY_IS_##protected,                                                   \
    WAY_##name##_DECRYPT_ONLY = WAY_IS_##decrypt_only, WAY_##name##_DISABLED = WAY_IS_##disabled,  \
    WAY_##name##_RECORDED = WAY_IS_##recorded, WAY_##name##_LATER = WAY_IS_##later,
#include "proto/table/way.def"
};
/* For code that can follow only one rule: the build fails there if the cell has another. */
#define WAY_ASSERT(way, column, rule)                                                              \
    _Static_assert((int)WAY_##way##_##column == (int)WAY_IS_##rule,                                \
                   "way.def: this code needs " #rule " in row " #way ", column " #column)
#define WAY_ASSERT_INHERITS_ALL(way)                                                               \
    WAY_ASSERT(way, PROTECTED, INHERITED);                                                         \
    WAY_ASSERT(way, DECRYPT_ONLY, INHERITED);                                                      \
    WAY_ASSERT(way, DISABLED, INHERITED);                                                          \
    WAY_ASSERT(way, RECORDED, INHERITED)

/* The guards for which the way has this rule. */
uint32_t way_guards(enum way way, enum way_rule rule);
/* Whether the way is closed to a key with these guards. */
bool way_refuses(enum way way, uint32_t guards);
/* The part of a key's state that passes to the new key. */
struct restriction way_inherit(enum way way, struct restriction state);
/* Describes the keys of this way that setting `guards` does not reach, for a key of these enum
 * way_keys. Returns NULL if there are none. */
const char *way_unreached(enum way way, uint32_t guards, unsigned keys);

#endif
