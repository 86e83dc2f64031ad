/* SPDX-License-Identifier: Apache-2.0 */
/* A bounded reader and writer for binary formats. Integers are little-endian unless the name has
 * `be`. Both borrow their memory.
 *
 * A reader's error is sticky: once `bad` is set, by a short input or by the caller, every read
 * yields zeros or an empty span. A parser can therefore read all fields and check once. */
#ifndef RINGKEEP_BASE_CODEC_H
#define RINGKEEP_BASE_CODEC_H

#include <assert.h>
#include <string.h>

#include "base/bytes.h"

struct byte_reader {
    const uint8_t *at;
    size_t left;
    bool bad;
};

static inline struct byte_reader reader_of(struct bytes input)
{
    return (struct byte_reader){ input.data, input.size, false };
}

/* Whether all input was consumed without an error. */
static inline bool reader_done(const struct byte_reader *r)
{
    return !r->bad && r->left == 0;
}

static inline struct bytes read_span(struct byte_reader *r, size_t size)
{
    if (r->bad || size > r->left) {
        r->bad = true;
        return bytes_of("", 0);
    }
    const struct bytes span = bytes_of(r->at, size);
    if (size > 0) { /* an empty input may be NULL */
        r->at += size;
        r->left -= size;
    }
    return span;
}

static inline void read_bytes(struct byte_reader *r, void *out, size_t size)
{
    const struct bytes span = read_span(r, size);
    if (span.size > 0) {
        memcpy(out, span.data, size);
    } else {
        memset(out, 0, size);
    }
}

static inline uint8_t read_u8(struct byte_reader *r)
{
    const struct bytes span = read_span(r, 1);
    if (span.size > 0) {
        return span.data[0];
    }
    return 0;
}

static inline uint16_t read_u16(struct byte_reader *r)
{
    const struct bytes span = read_span(r, 2);
    if (span.size > 0) {
        return get_u16(span.data);
    }
    return 0;
}

static inline uint32_t read_u32(struct byte_reader *r)
{
    const struct bytes span = read_span(r, 4);
    if (span.size > 0) {
        return get_u32(span.data);
    }
    return 0;
}

static inline uint64_t read_u64(struct byte_reader *r)
{
    const struct bytes span = read_span(r, 8);
    if (span.size > 0) {
        return get_u64(span.data);
    }
    return 0;
}

static inline uint32_t read_be32(struct byte_reader *r)
{
    return __builtin_bswap32(read_u32(r));
}

/* Reads a u32. A value above `max` is an error. */
static inline uint32_t read_count(struct byte_reader *r, uint32_t max)
{
    const uint32_t count = read_u32(r);
    r->bad = r->bad || count > max;
    return r->bad ? 0 : count;
}

/* Reads a u32 length of at most `max`, and that many bytes. */
static inline struct bytes read_string(struct byte_reader *r, uint32_t max)
{
    return read_span(r, read_count(r, max));
}

/* Reads a string as SSH encodes it (RFC 4251, section 5). */
static inline struct bytes read_be_string(struct byte_reader *r)
{
    return read_span(r, read_be32(r));
}

/* Skips reserved bytes, which must be zero. */
static inline void read_zeros(struct byte_reader *r, size_t size)
{
    if (!bytes_all_zero(read_span(r, size))) {
        r->bad = true;
    }
}

/* Reads `size` bytes of zero-padded, non-empty text without control characters. `out` needs one
 * more byte for the terminator. */
static inline void read_label(struct byte_reader *r, char *out, size_t size)
{
    size_t length = 0;
    read_bytes(r, out, size);
    out[size] = '\0';
    while (length < size && (uint8_t)out[length] >= 0x20 && out[length] != 0x7f) {
        length++;
    }
    r->bad = r->bad || length == 0 || !bytes_all_zero(bytes_of(out + length, size - length));
}

/* The caller sizes the buffer for its format, so an overflow is a bug and aborts. */
struct byte_writer {
    uint8_t *at;
    size_t left;
};

static inline struct byte_writer writer_of(uint8_t *out, size_t capacity)
{
    return (struct byte_writer){ out, capacity };
}

/* Returns the next `size` bytes for the caller to fill. */
static inline uint8_t *write_reserve(struct byte_writer *w, size_t size)
{
    assert(size <= w->left);
    uint8_t *at = w->at;
    w->at += size;
    w->left -= size;
    return at;
}

static inline void write_bytes(struct byte_writer *w, const void *data, size_t size)
{
    memcpy(write_reserve(w, size), data, size);
}

/* An empty span may be NULL. */
static inline void write_span(struct byte_writer *w, struct bytes span)
{
    bytes_copy(write_reserve(w, span.size), span);
}

static inline void write_zeros(struct byte_writer *w, size_t size)
{
    memset(write_reserve(w, size), 0, size);
}

static inline void write_u8(struct byte_writer *w, uint8_t v)
{
    *write_reserve(w, 1) = v;
}

static inline void write_u16(struct byte_writer *w, uint16_t v)
{
    put_u16(write_reserve(w, 2), v);
}

static inline void write_u32(struct byte_writer *w, uint32_t v)
{
    put_u32(write_reserve(w, 4), v);
}

static inline void write_u64(struct byte_writer *w, uint64_t v)
{
    put_u64(write_reserve(w, 8), v);
}

#endif
