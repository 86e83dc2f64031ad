/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes mechanism parameters field by field, following the layouts in
 * proto/table/parameter.def. Pure functions. */
#include "proto/key/parameter.h"

#include "base/codec.h"
#include "base/limits.h"

#define BLOCK_SIZE 16u

/* -- reading -------------------------------------------------------------------------- */

static uint32_t within(struct byte_reader *r, uint32_t n, uint32_t min, uint32_t max, uint32_t step)
{
    r->bad = r->bad || n < min || n > max || (n - min) % step != 0;
    return n;
}

#define U64(field) out->field = read_u64(r);
#define U32(field) out->field = read_u32(r);
#define WITHIN(field, ...) out->field = within(r, read_u32(r), __VA_ARGS__);
#define BYTES(field, max) out->field = read_string(r, max);
#define COUNTED BYTES
#define BLOCK(field) out->field = read_span(r, BLOCK_SIZE).data;
#define FLAG(field) out->field = within(r, read_u8(r), 0, 1, 1) == 1;
#define ZEROS read_zeros(r, 2);
#define REST(field) out->field = read_span(r, r->left);
#define LAYOUT(form, fields)                                                                       \
    static void take_##form(struct byte_reader *r, struct mechanism_##form *out)                   \
    {                                                                                              \
        fields                                                                                     \
    }                                                                                              \
    enum err mechanism_##form##_parse(struct bytes wire, struct mechanism_##form *out)             \
    {                                                                                              \
        struct byte_reader r = reader_of(wire);                                                    \
        take_##form(&r, out);                                                                      \
        return reader_done(&r) ? ERR_OK : ERR_MECHANISM_PARAM;                                     \
    }
#define PARAMETER LAYOUT
#define STRUCTURE(form)
#include "proto/table/parameter.def"

enum err mechanism_chunk_next(struct bytes chunks, size_t *at, struct mechanism_chunk *out)
{
    if (*at == chunks.size) {
        return ERR_NOTFOUND;
    }
    struct byte_reader r = reader_of(chunks);
    (void)read_span(&r, *at);
    take_chunk(&r, out);
    *at = chunks.size - r.left;
    REQUIRE(!r.bad, ERR_MECHANISM_PARAM);
    return ERR_OK;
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
#define BYTES(field, max)                                                                          \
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
