/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, validates and writes TTLV. */
#include "proto/kmip/ttlv.h"

#define FIRST_TAG 0x420000u

static unsigned type_of(uint32_t tag)
{
    static const uint8_t types[] = {
#define TAG(name, number, type) [number - FIRST_TAG] = TTLV_##type,
#include "proto/kmip/tag.def"
    };
    if (tag - FIRST_TAG >= sizeof types) {
        return TTLV_ANY;
    }
    return types[tag - FIRST_TAG];
}

/* Returns the size of a fixed-size type's value, or 0 for a variable-size type. */
static size_t size_of(unsigned type)
{
    if (type == TTLV_INTEGER || type == TTLV_ENUMERATION || type == TTLV_INTERVAL) {
        return 4;
    }
    if (type == TTLV_LONG || type == TTLV_BOOLEAN || type == TTLV_DATE) {
        return 8;
    }
    return 0;
}

static uint64_t get_big(const uint8_t *at, size_t size)
{
    uint64_t number = 0;
    for (size_t i = 0; i < size; i++) {
        number = number << 8 | at[i];
    }
    return number;
}

static void put_big(uint8_t *at, size_t size, uint64_t number)
{
    for (; size > 0; number >>= 8) {
        at[--size] = (uint8_t)number;
    }
}

struct ttlv ttlv_head(const uint8_t *at)
{
    return (struct ttlv){ (uint32_t)get_big(at, 3), at[3], { at + TTLV_HEAD, get_big(at + 4, 4) } };
}

bool ttlv_next(struct bytes *list, struct ttlv *out)
{
    if (list->size < TTLV_HEAD) {
        return false;
    }
    *out = ttlv_head(list->data);
    const uint64_t size = TTLV_HEAD + ((uint64_t)out->value.size + 7) / 8 * 8;
    if (size > list->size) {
        return false;
    }
    *list = bytes_of(list->data + size, list->size - size);
    return true;
}

static bool is_valid(struct ttlv t)
{
    const unsigned wanted = type_of(t.tag);
    return (t.tag >> 16 == 0x42 || t.tag >> 16 == 0x54) && t.type != TTLV_ANY &&
           t.type <= TTLV_INTERVAL && (wanted == TTLV_ANY || wanted == t.type) &&
           (size_of(t.type) == 0 || size_of(t.type) == t.value.size) &&
           (t.type != TTLV_BOOLEAN || ttlv_number(t) <= 1) &&
           (t.type != TTLV_BIG || t.value.size % 8 == 0);
}

static bool check(struct bytes list, unsigned depth)
{
    for (struct ttlv t; ttlv_next(&list, &t);) {
        if (depth == 0 || !is_valid(t) ||
            (t.type == TTLV_STRUCTURE && !check(t.value, depth - 1))) {
            return false;
        }
    }
    return list.size == 0;
}

bool ttlv_check(struct bytes list)
{
    return check(list, LIMIT_KMIP_DEPTH);
}

struct ttlv ttlv_find(struct ttlv parent, uint32_t tag)
{
    for (struct ttlv t; parent.type == TTLV_STRUCTURE && ttlv_next(&parent.value, &t);) {
        if (t.tag == tag) {
            return t;
        }
    }
    return (struct ttlv){ 0 };
}

uint64_t ttlv_number(struct ttlv item)
{
    if (item.value.size != size_of(item.type)) {
        return 0;
    }
    return get_big(item.value.data, item.value.size);
}

uint64_t ttlv_number_in(struct ttlv parent, uint32_t tag)
{
    return ttlv_number(ttlv_find(parent, tag));
}

void ttlv_drop(struct ttlv_writer *w)
{
    buf_drop(&w->buf);
}

static void append(struct ttlv_writer *w, struct bytes data)
{
    const size_t reserved = w->buf.capacity;
    if (w->error == ERR_OK && data.size > 0) {
        w->error = buf_append(&w->buf, data,
                              reserved > LIMIT_KMIP_RESPONSE ? reserved : LIMIT_KMIP_RESPONSE);
    }
}

void ttlv_put(struct ttlv_writer *w, uint32_t tag, unsigned type, struct bytes value)
{
    static const uint8_t padding[8];
    uint8_t head[TTLV_HEAD];
    put_big(head, 4, tag << 8 | type);
    put_big(head + 4, 4, value.size);
    append(w, bytes_of(head, sizeof head));
    append(w, value);
    append(w, bytes_of(padding, (8 - value.size % 8) % 8));
}

void ttlv_copy(struct ttlv_writer *w, struct ttlv item)
{
    if (item.tag != 0) {
        ttlv_put(w, item.tag, item.type, item.value);
    }
}

void ttlv_put_text(struct ttlv_writer *w, uint32_t tag, const char *text)
{
    ttlv_put(w, tag, TTLV_TEXT, bytes_of_text(text));
}

struct ttlv ttlv_of_number(unsigned type, uint64_t number, uint8_t buffer[8])
{
    put_big(buffer, size_of(type), number);
    return (struct ttlv){ 0, type, { buffer, size_of(type) } };
}

void ttlv_put_number(struct ttlv_writer *w, uint32_t tag, uint64_t number)
{
    uint8_t buffer[8];
    ttlv_put(w, tag, type_of(tag), ttlv_of_number(type_of(tag), number, buffer).value);
}

size_t ttlv_begin(struct ttlv_writer *w, uint32_t tag)
{
    ttlv_put(w, tag, TTLV_STRUCTURE, bytes_of(NULL, 0));
    return w->buf.size;
}

void ttlv_end(struct ttlv_writer *w, size_t begin)
{
    if (w->error == ERR_OK) {
        put_big(w->buf.data + begin - 4, 4, w->buf.size - begin);
    }
}
