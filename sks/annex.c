/* SPDX-License-Identifier: Apache-2.0 */
/* Validates and edits the sections of a record's annex. */
#include "sks/annex.h"

#include <assert.h>
#include <string.h>

_Static_assert(ANNEX_TYPES <= 32, "each type has a bit");

enum err annex_decode(struct bytes encoded, struct annex *out)
{
    unsigned last = 0;
    if (encoded.size > LIMIT_ANNEX) {
        return ERR_BAD_CONTENT;
    }
    for (size_t at = 0; at < encoded.size;) {
        if (encoded.size - at < ANNEX_HEAD) {
            return ERR_BAD_CONTENT;
        }
        const unsigned type = get_u16(encoded.data + at);
        const size_t size = get_u16(encoded.data + at + 2);
        at += ANNEX_HEAD;
        if (type <= last || size == 0 || size > LIMIT_ANNEX_SECTION || size > encoded.size - at) {
            return ERR_BAD_CONTENT;
        }
        if (type >= ANNEX_TYPES) {
            return ERR_UNSUPPORTED;
        }
        last = type;
        at += size;
    }
    bytes_copy(out->data, encoded);
    out->size = encoded.size;
    return ERR_OK;
}

/* The offset of the first section whose type is not below this one. */
static size_t find_offset(struct bytes encoded, enum annex_type type)
{
    size_t at = 0;
    while (at < encoded.size && get_u16(encoded.data + at) < type) {
        at += ANNEX_HEAD + get_u16(encoded.data + at + 2);
    }
    return at;
}

struct bytes annex_find(struct bytes encoded, enum annex_type type)
{
    const size_t at = find_offset(encoded, type);
    if (at >= encoded.size || get_u16(encoded.data + at) != type) {
        return bytes_of("", 0);
    }
    return bytes_of(encoded.data + at + ANNEX_HEAD, get_u16(encoded.data + at + 2));
}

struct bytes annex_get(const struct annex *a, enum annex_type type)
{
    return annex_find(annex_bytes(a), type);
}

static size_t space_of(struct bytes content)
{
    if (content.size == 0) {
        return 0;
    }
    return ANNEX_HEAD + content.size;
}

void annex_remove(struct annex *a, enum annex_type type)
{
    const size_t at = find_offset(annex_bytes(a), type), space = space_of(annex_get(a, type));
    a->size -= space;
    memmove(a->data + at, a->data + at + space, a->size - at);
    bytes_wipe(a->data + a->size, space);
}

enum err annex_put(struct annex *a, enum annex_type type, struct bytes content)
{
    assert(type >= ANNEX_DOMAINS && type < ANNEX_TYPES);
    const size_t space = space_of(content);
    if (content.size > LIMIT_ANNEX_SECTION ||
        a->size - space_of(annex_get(a, type)) + space > LIMIT_ANNEX) {
        return ERR_FULL;
    }
    annex_remove(a, type);
    if (content.size > 0) {
        const size_t at = find_offset(annex_bytes(a), type);
        memmove(a->data + at + space, a->data + at, a->size - at);
        put_u16(a->data + at, (uint16_t)type);
        put_u16(a->data + at + 2, (uint16_t)content.size);
        memcpy(a->data + at + ANNEX_HEAD, content.data, content.size);
        a->size += space;
    }
    return ERR_OK;
}

enum annex_action annex_action_of(enum annex_type type, enum annex_event event)
{
    static const enum annex_action actions[ANNEX_TYPES][ANNEX_EVENTS] = {
#define ANNEX(name, number, copy, export, restore, reinitialize, rekey)                            \
    [number] = { ANNEX_##copy, ANNEX_##export, ANNEX_##restore, ANNEX_##reinitialize,              \
                 ANNEX_##rekey },
#include "sks/annex.def"
    };
    return actions[type][event];
}

void annex_carry(struct annex *a, enum annex_event event)
{
    for (enum annex_type type = ANNEX_DOMAINS; type < ANNEX_TYPES; type++) {
        if (annex_action_of(type, event) == ANNEX_DROP) {
            annex_remove(a, type);
        }
    }
}

uint32_t annex_types(const struct annex *a)
{
    uint32_t types = 0;
    for (size_t at = 0; at < a->size; at += ANNEX_HEAD + get_u16(a->data + at + 2)) {
        types |= ANNEX_BIT(get_u16(a->data + at));
    }
    return types;
}
