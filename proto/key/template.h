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
/* Iteration; start with *at = 0. ERR_NOTFOUND at the end, ERR_MALFORMED. */
enum err template_next(struct bytes list, size_t *at, struct template_entry *out) MUST_USE;
/* Validates a list: order, uniqueness, bounds and count. */
enum err template_check(struct bytes list) MUST_USE;
/* ERR_NOTFOUND when absent. */
enum err template_get(struct bytes list, uint32_t type, struct bytes *out) MUST_USE;
enum err template_get_u64(struct bytes list, uint32_t type, uint64_t *out) MUST_USE;
enum err template_get_bool(struct bytes list, uint32_t type, bool *out) MUST_USE;
/* Inserts or replaces, keeping order. */
enum err template_put(struct buf *list, uint32_t type, struct bytes value) MUST_USE;
enum err template_put_u64(struct buf *list, uint32_t type, uint64_t value) MUST_USE;
enum err template_put_bool(struct buf *list, uint32_t type, bool value) MUST_USE;
enum err template_remove(struct buf *list, uint32_t type) MUST_USE; /* absent is fine */
/* Removes the longest attributes until the list fits LIMIT_TEMPLATE. An earlier release stored
 * larger objects; such a value is then requested by itself. */
enum err template_shorten(struct buf *list) MUST_USE;

#endif
