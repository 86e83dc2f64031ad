/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes mechanism parameters field by field, following the layouts in
 * proto/table/parameter.def. Pure functions. */
#include "proto/key/parameter.h"

#include "base/limits.h"

#define BLOCK_SIZE 16u

/* -- reading: from *at on ------------------------------------------------------------- */

static enum err take(struct bytes wire, size_t *at, size_t size, const uint8_t **out)
{
    if (wire.size - *at < size) {
        return ERR_MECHANISM_PARAM;
    }
    *out = wire.data + *at;
    *at += size;
    return ERR_OK;
}

static enum err take_u64(struct bytes wire, size_t *at, uint64_t *out)
{
    const uint8_t *from = NULL;
    TRY(take(wire, at, 8, &from));
    *out = get_u64(from);
    return ERR_OK;
}

static enum err take_u32(struct bytes wire, size_t *at, uint32_t *out)
{
    const uint8_t *from = NULL;
    TRY(take(wire, at, 4, &from));
    *out = get_u32(from);
    return ERR_OK;
}

static enum err within(uint32_t n, uint32_t least, uint32_t most, uint32_t step)
{
    return n >= least && n <= most && (n - least) % step == 0 ? ERR_OK : ERR_MECHANISM_PARAM;
}

static enum err take_bytes(struct bytes wire, size_t *at, uint32_t most, struct bytes *out)
{
    uint32_t size = 0;
    TRY(take_u32(wire, at, &size));
    TRY(within(size, 0, most, 1));
    out->size = size;
    return take(wire, at, size, &out->data);
}

static enum err take_flag(struct bytes wire, size_t *at, bool *out)
{
    const uint8_t *from = NULL;
    TRY(take(wire, at, 1, &from));
    *out = from[0] == 1;
    return within(from[0], 0, 1, 1);
}

static enum err take_zeros(struct bytes wire, size_t *at)
{
    const uint8_t *from = NULL;
    TRY(take(wire, at, 2, &from));
    return bytes_all_zero(bytes_of(from, 2)) ? ERR_OK : ERR_MECHANISM_PARAM;
}

#define U64(field) TRY(take_u64(wire, at, &out->field));
#define U32(field) TRY(take_u32(wire, at, &out->field));
#define WITHIN(field, ...) U32(field) TRY(within(out->field, __VA_ARGS__));
#define BYTES(field, most) TRY(take_bytes(wire, at, most, &out->field));
#define COUNTED BYTES
#define BLOCK(field) TRY(take(wire, at, BLOCK_SIZE, &out->field));
#define FLAG(field) TRY(take_flag(wire, at, &out->field));
#define ZEROS TRY(take_zeros(wire, at));
#define REST(field)                                                                                \
    out->field.size = wire.size - *at;                                                             \
    TRY(take(wire, at, out->field.size, &out->field.data));
#define LAYOUT(form, fields)                                                                       \
    static enum err take_##form(struct bytes wire, size_t *at, struct mechanism_##form *out)       \
    {                                                                                              \
        fields return ERR_OK;                                                                      \
    }                                                                                              \
    enum err mechanism_##form##_parse(struct bytes wire, struct mechanism_##form *out)             \
    {                                                                                              \
        size_t at = 0;                                                                             \
        TRY(take_##form(wire, &at, out));                                                          \
        return at == wire.size ? ERR_OK : ERR_MECHANISM_PARAM;                                     \
    }
#define PARAMETER LAYOUT
#define STRUCTURE(form)
#include "proto/table/parameter.def"

enum err mechanism_chunk_next(struct bytes chunks, size_t *at, struct mechanism_chunk *out)
{
    return *at == chunks.size ? ERR_NOTFOUND : take_chunk(chunks, at, out);
}

/* -- writing -------------------------------------------------------------------------- */

static enum err add(struct buf *out, const void *data, size_t size)
{
    return buf_append(out, bytes_of(data, size), SIZE_MAX);
}

static enum err add_u64(struct buf *out, uint64_t n)
{
    uint8_t bytes[8];
    put_u64(bytes, n);
    return add(out, bytes, sizeof(bytes));
}

static enum err add_u32(struct buf *out, size_t n)
{
    uint8_t bytes[4];
    put_u32(bytes, (uint32_t)n);
    return add(out, bytes, sizeof(bytes));
}

#define U64(field) TRY(add_u64(out, p->field));
#define U32(field) TRY(add_u32(out, p->field));
#define WITHIN(field, ...) U32(field)
#define BYTES(field, most)                                                                         \
    TRY(add_u32(out, p->field.size));                                                              \
    REST(field)
#define COUNTED BYTES
#define BLOCK(field) TRY(add(out, p->field, BLOCK_SIZE));
#define FLAG(field) TRY(add(out, &(uint8_t){ p->field }, 1));
#define ZEROS TRY(add(out, (uint8_t[2]){ 0 }, 2));
#define REST(field) TRY(buf_append(out, p->field, SIZE_MAX));
#define LAYOUT(form, fields)                                                                       \
    enum err mechanism_##form##_append(struct buf *out, const struct mechanism_##form *p)          \
    {                                                                                              \
        fields return ERR_OK;                                                                      \
    }
#define PARAMETER LAYOUT
#define STRUCTURE(form)
#include "proto/table/parameter.def"
