/* SPDX-License-Identifier: Apache-2.0 */
/* The three types that hold bytes:
 *
 *   struct bytes   Borrowed. It must not outlive the memory that it points to.
 *   struct buf     Owned. It grows up to the limit given with each append.
 *   struct secret  Owned. It is kept in locked memory if the process may lock, is never copied
 *                  by assignment, and is wiped when dropped.
 *
 * Threads that share a buf or a secret need their own lock. */
#ifndef RINGKEEP_BASE_BYTES_H
#define RINGKEEP_BASE_BYTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/err.h"

struct bytes {
    const uint8_t *data;
    size_t size;
};

struct buf {
    uint8_t *data;
    size_t size;
    size_t capacity;
};

struct secret {
    uint8_t *data;
    size_t size;
};

#define BUF_SCOPED __attribute__((cleanup(buf_drop))) struct buf
#define SECRET_SCOPED __attribute__((cleanup(secret_drop))) struct secret
/* The size of an id, in bytes. */
#define ID_SIZE 16u

static inline struct bytes bytes_of(const void *data, size_t size)
{
    struct bytes b = { data, size };
    return b;
}
static inline struct bytes buf_bytes(const struct buf *b)
{
    return bytes_of(b->data, b->size);
}
static inline struct bytes secret_bytes(const struct secret *s)
{
    return bytes_of(s->data, s->size);
}
struct bytes bytes_of_text(const char *text);
/* Like memcpy, but the pointers may be NULL if there is nothing to copy. */
static inline void bytes_copy(void *to, struct bytes from)
{
    if (from.size > 0) {
        memcpy(to, from.data, from.size);
    }
}
/* These are not constant-time: use secret_equal for secrets. */
bool bytes_equal(struct bytes a, struct bytes b);
static inline bool memory_equal(const void *a, const void *b, size_t size)
{
    return bytes_equal(bytes_of(a, size), bytes_of(b, size));
}
static inline bool id_equal(const void *a, const void *b)
{
    return memory_equal(a, b, ID_SIZE);
}
/* Compares two ids, which are public. Lists of ids are ascending and unique. */
static inline int id_order(const void *a, const void *b)
{
    return memcmp(a, b, ID_SIZE);
}
static inline bool bytes_start_with(struct bytes b, const char *text)
{
    return b.size >= strlen(text) && memcmp(b.data, text, strlen(text)) == 0;
}
bool bytes_all_zero(struct bytes b);

/* Appends; ERR_TOO_LARGE past limit, ERR_NOMEM; unchanged on failure. */
enum err buf_append(struct buf *b, struct bytes more, size_t limit) MUST_USE;
/* Reserves `more` bytes at the end and returns their address. b->size does not change. */
enum err buf_reserve(struct buf *b, size_t more, size_t limit, uint8_t **out) MUST_USE;
/* Drops the first `count` bytes. */
void buf_consume(struct buf *b, size_t count);
void buf_clear(struct buf *b); /* keeps the memory */
/* Appends everything from fd until end of file. ERR_TOO_LARGE, ERR_NOMEM; ERR_IO sets errno. */
enum err buf_read(struct buf *b, int fd, size_t limit) MUST_USE;
void buf_drop(struct buf *b); /* wipes and frees; leaves {0} */

/* Allocates a zeroed secret. s must be {0}. */
enum err secret_alloc(struct secret *s, size_t size) MUST_USE;
enum err secret_copy(struct secret *s, struct bytes from) MUST_USE;
struct secret secret_take(struct secret *s); /* moves, leaves {0} */
void secret_drop(struct secret *s);
/* Like secret_drop, but wipes only the first `written` bytes. The rest must still be zero. */
void secret_drop_written(struct secret *s, size_t written);
/* For a process that forks without exec while other threads use secrets. Call begin just before the
 * fork, and end after it in both processes, so that no thread is halfway through allocating or
 * dropping a secret. Both operations block between the two calls. client/fork.c does this for every
 * application that uses the client library. */
void secret_fork_begin(void);
void secret_fork_end(void);
/* Compares contents in constant time. The sizes are not protected. */
bool secret_equal(struct bytes a, struct bytes b);
/* Overwrites memory in a way that the compiler cannot optimize away. */
void bytes_wipe(void *data, size_t size);
/* Defines a cleanup function that wipes a struct. */
#define WIPE_FUNCTION(name, type)                                                                  \
    static inline void name(type *p)                                                               \
    {                                                                                              \
        bytes_wipe(p, sizeof *p);                                                                  \
    }

/* Little-endian fixed-width integers, as used in all sealed formats. */
static inline void put_u16(uint8_t *at, uint16_t v)
{
    at[0] = (uint8_t)v;
    at[1] = (uint8_t)(v >> 8);
}
static inline void put_u32(uint8_t *at, uint32_t v)
{
    put_u16(at, (uint16_t)v);
    put_u16(at + 2, (uint16_t)(v >> 16));
}
static inline void put_u64(uint8_t *at, uint64_t v)
{
    put_u32(at, (uint32_t)v);
    put_u32(at + 4, (uint32_t)(v >> 32));
}
static inline uint16_t get_u16(const uint8_t *at)
{
    return (uint16_t)(at[0] | (at[1] << 8));
}
static inline uint32_t get_u32(const uint8_t *at)
{
    return (uint32_t)get_u16(at) | ((uint32_t)get_u16(at + 2) << 16);
}
static inline uint64_t get_u64(const uint8_t *at)
{
    return (uint64_t)get_u32(at) | ((uint64_t)get_u32(at + 4) << 32);
}

/* Lower-case hex; out needs 2 * size + 1. Returns out. */
char *hex_from(struct bytes b, char *out);
/* Decodes exactly `size` bytes. The text must consist of 2 * size hex digits. */
enum err hex_to(const char *text, uint8_t *out, size_t size) MUST_USE;

#endif
