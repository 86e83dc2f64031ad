/* SPDX-License-Identifier: Apache-2.0 */
/* Validates, reads and edits attribute lists (templates) in their wire format. */
#include "proto/key/template.h"

#include <string.h>

#include "base/limits.h"

#define AT_SIZE 4u /* an entry is u32 type, u32 size, value */
#define ENTRY_HEAD 8u

inline enum err template_next(struct bytes list, size_t *at, struct template_entry *out)
{
    if (*at == list.size) {
        return ERR_NOTFOUND;
    }
    if (*at > list.size || list.size - *at < ENTRY_HEAD) {
        return ERR_MALFORMED;
    }
    const uint8_t *entry = list.data + *at;
    const uint32_t size = get_u32(entry + AT_SIZE);
    if (size > list.size - *at - ENTRY_HEAD) {
        return ERR_MALFORMED;
    }
    out->type = get_u32(entry);
    out->value = bytes_of(entry + ENTRY_HEAD, size);
    *at += ENTRY_HEAD + size;
    return ERR_OK;
}

enum err template_check(struct bytes list)
{
    if (list.size > LIMIT_BLOB) {
        return ERR_TOO_LARGE;
    }
    struct template_entry entry = { 0 };
    uint32_t last = 0;
    size_t at = 0;
    for (unsigned count = 0; at < list.size; count++) {
        TRY(template_next(list, &at, &entry));
        if (count >= LIMIT_ATTRIBUTES || (count > 0 && entry.type <= last)) {
            return ERR_MALFORMED;
        }
        last = entry.type;
    }
    return ERR_OK;
}

enum err template_get(struct bytes list, uint32_t type, struct bytes *out)
{
    struct template_entry entry = { 0 };
    size_t at = 0;
    for (;;) {
        TRY(template_next(list, &at, &entry));
        if (entry.type == type) {
            *out = entry.value;
            return ERR_OK;
        }
    }
}

enum err template_get_u64(struct bytes list, uint32_t type, uint64_t *out)
{
    struct bytes value = { 0 };
    TRY(template_get(list, type, &value));
    if (value.size != 8) {
        return ERR_ATTRIBUTE;
    }
    *out = get_u64(value.data);
    return ERR_OK;
}

enum err template_get_bool(struct bytes list, uint32_t type, bool *out)
{
    struct bytes value = { 0 };
    TRY(template_get(list, type, &value));
    if (value.size != 1 || value.data[0] > 1) {
        return ERR_ATTRIBUTE;
    }
    *out = value.data[0] == 1;
    return ERR_OK;
}

struct bytes template_value_or_empty(struct bytes list, uint32_t type)
{
    struct bytes value = bytes_of("", 0);
    (void)!template_get(list, type, &value);
    return value;
}

bool template_bool_or(struct bytes list, uint32_t type, bool fallback)
{
    (void)!template_get_bool(list, type, &fallback);
    return fallback;
}

uint64_t template_u64_or(struct bytes list, uint32_t type, uint64_t fallback)
{
    (void)!template_get_u64(list, type, &fallback);
    return fallback;
}

uint64_t template_u64_or_zero(struct bytes list, uint32_t type)
{
    return template_u64_or(list, type, 0);
}

bool template_equal_in(struct bytes a, struct bytes b, uint32_t type)
{
    struct bytes x = { NULL, 0 }, y = { NULL, 0 };
    return template_get(a, type, &x) == ERR_OK && template_get(b, type, &y) == ERR_OK &&
           bytes_equal(x, y);
}

/* Finds the offset of this type's entry, or where to insert it. *size receives the existing entry's
 * size, or 0 if there is none. */
static enum err find_offset(struct bytes list, uint32_t type, size_t *offset, size_t *size)
{
    struct template_entry entry = { 0 };
    size_t at = 0;
    *size = 0;
    while (at < list.size) {
        const size_t start = at;
        TRY(template_next(list, &at, &entry));
        if (entry.type >= type) {
            *offset = start;
            *size = entry.type == type ? at - start : 0;
            return ERR_OK;
        }
    }
    *offset = list.size;
    return ERR_OK;
}

enum err template_put(struct buf *list, uint32_t type, struct bytes value)
{
    size_t offset = 0;
    size_t old = 0;
    TRY(find_offset(buf_bytes(list), type, &offset, &old));
    const size_t new_size = ENTRY_HEAD + value.size;
    uint8_t *end = NULL;
    TRY(buf_reserve(list, new_size, LIMIT_BLOB, &end));
    uint8_t *at = list->data + offset;
    memmove(at + new_size, at + old, list->size - offset - old);
    put_u32(at, type);
    put_u32(at + AT_SIZE, (uint32_t)value.size);
    bytes_copy(at + ENTRY_HEAD, value);
    list->size = list->size - old + new_size;
    return ERR_OK;
}

enum err template_put_u64(struct buf *list, uint32_t type, uint64_t value)
{
    uint8_t bytes[8];
    put_u64(bytes, value);
    return template_put(list, type, bytes_of(bytes, sizeof(bytes)));
}

enum err template_put_bool(struct buf *list, uint32_t type, bool value)
{
    const uint8_t byte = value ? 1 : 0;
    return template_put(list, type, bytes_of(&byte, 1));
}

enum err template_remove(struct buf *list, uint32_t type)
{
    size_t offset = 0;
    size_t old = 0;
    TRY(find_offset(buf_bytes(list), type, &offset, &old));
    if (old > 0) {
        memmove(list->data + offset, list->data + offset + old, list->size - offset - old);
        list->size -= old;
    }
    return ERR_OK;
}

enum err template_shorten(struct buf *list)
{
    while (list->size > LIMIT_TEMPLATE) {
        struct template_entry entry = { 0 }, longest = { 0 };
        size_t at = 0;
        while (template_next(buf_bytes(list), &at, &entry) == ERR_OK) {
            if (entry.value.size >= longest.value.size) {
                longest = entry;
            }
        }
        TRY(template_remove(list, longest.type));
    }
    return ERR_OK;
}
