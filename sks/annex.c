/* SPDX-License-Identifier: Apache-2.0 */
/* Validates and edits the sections of a record's annex. */
#include "sks/annex.h"

#include <assert.h>
#include <string.h>

#include "base/codec.h"

_Static_assert(ANNEX_TYPES <= 32, "each type has a bit");

struct section {
    unsigned type;
    struct bytes content;
};

static struct section read_section(struct byte_reader *r)
{
    const unsigned type = read_u16(r);
    const size_t size = read_u16(r);
    return (struct section){ type, read_span(r, size) };
}

enum err annex_decode(struct bytes encoded, struct annex *out)
{
    unsigned last = 0;
    if (encoded.size > LIMIT_ANNEX) {
        return ERR_BAD_CONTENT;
    }
    struct byte_reader r = reader_of(encoded);
    while (r.left > 0) {
        const struct section s = read_section(&r);
        if (r.bad || s.type <= last || s.content.size == 0 ||
            s.content.size > LIMIT_ANNEX_SECTION) {
            return ERR_BAD_CONTENT;
        }
        if (s.type >= ANNEX_TYPES) {
            return ERR_UNSUPPORTED;
        }
        last = s.type;
    }
    bytes_copy(out->data, encoded);
    out->size = encoded.size;
    return ERR_OK;
}

/* The offset of the first section whose type is not below this one. */
static size_t find_offset(struct bytes encoded, enum annex_type type)
{
    struct byte_reader r = reader_of(encoded);
    size_t at = 0;
    while (read_section(&r).type < type && !r.bad) {
        at = encoded.size - r.left;
    }
    return at;
}

struct bytes annex_find(struct bytes encoded, enum annex_type type)
{
    struct byte_reader r = reader_of(encoded);
    while (r.left > 0 && !r.bad) {
        const struct section s = read_section(&r);
        if (s.type == type) {
            return s.content;
        }
    }
    return bytes_of("", 0);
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
        struct byte_writer w = writer_of(a->data + at, space);
        write_u16(&w, (uint16_t)type);
        write_u16(&w, (uint16_t)content.size);
        write_span(&w, content);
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
    struct byte_reader r = reader_of(annex_bytes(a));
    while (r.left > 0 && !r.bad) {
        types |= ANNEX_BIT(read_section(&r).type);
    }
    return types;
}
