/* SPDX-License-Identifier: Apache-2.0 */
/* Attribute lists in the format of docs/internals/formats.md 2, "A". Each entry is u32 type, u32
 * length, value. Types are ascending and unique, with at most 64 per list. The same format is used
 * for a client's templates, section A of a blob and FIND replies. A CK_ULONG is a u64, and a
 * CK_BBOOL is one byte. */
#ifndef RINGKEEP_PROTO_KEY_TEMPLATE_H
#define RINGKEEP_PROTO_KEY_TEMPLATE_H

#include "base/bytes.h"

struct template_entry {
    uint32_t type;
    struct bytes value;
};
/* Reads the next entry; start with *at = 0. Returns ERR_NOTFOUND at the end, or ERR_MALFORMED. */
enum err template_next(struct bytes list, size_t *at, struct template_entry *out) MUST_USE;
/* Validates a list: order, uniqueness, bounds and count. */
enum err template_check(struct bytes list) MUST_USE;
/* Look up an attribute's value. They return ERR_NOTFOUND if the list lacks it. */
enum err template_get(struct bytes list, uint32_t type, struct bytes *out) MUST_USE;
enum err template_get_u64(struct bytes list, uint32_t type, uint64_t *out) MUST_USE;
enum err template_get_bool(struct bytes list, uint32_t type, bool *out) MUST_USE;
/* The same, but these return a default if the attribute is missing or malformed. */
struct bytes template_value_or_empty(struct bytes list, uint32_t type); /* data is never NULL */
bool template_bool_or(struct bytes list, uint32_t type, bool fallback);
uint64_t template_u64_or(struct bytes list, uint32_t type, uint64_t fallback);
uint64_t template_u64_or_zero(struct bytes list, uint32_t type);
/* Whether both lists have the attribute, with the same value. */
bool template_equal_in(struct bytes a, struct bytes b, uint32_t type);
/* Insert or replace an attribute, keeping the list sorted by type. */
enum err template_put(struct buf *list, uint32_t type, struct bytes value) MUST_USE;
enum err template_put_u64(struct buf *list, uint32_t type, uint64_t value) MUST_USE;
enum err template_put_bool(struct buf *list, uint32_t type, bool value) MUST_USE;
enum err template_remove(struct buf *list, uint32_t type) MUST_USE; /* succeeds if absent */
/* Removes the longest attributes until the list fits LIMIT_TEMPLATE. Objects stored by an older
 * release can be larger; a client then requests the omitted value separately. */
enum err template_shorten(struct buf *list) MUST_USE;

#endif
