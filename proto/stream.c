/* SPDX-License-Identifier: Apache-2.0 */
/* Reassembles complete frames from a byte stream that arrives in chunks. */
#include "proto/stream.h"

#include <assert.h>

static size_t buffer_limit(const struct frames *f)
{
    return f->limit + FRAMES_AHEAD;
}

struct bytes frames_rest(const struct frames *f)
{
    struct bytes all;
    if (f->borrowed.data != NULL) {
        all = f->borrowed;
    } else {
        all = buf_bytes(&f->kept);
    }
    if (f->at < all.size) {
        return bytes_of(all.data + f->at, all.size - f->at);
    }
    return (struct bytes){ 0 };
}

/* Discards the consumed part of `kept`, once per chunk rather than once per frame. */
static void discard_consumed(struct frames *f)
{
    if (f->at > 0) {
        const size_t left = f->kept.size - f->at;
        buf_consume(&f->kept, f->at);
        bytes_wipe(f->kept.data + left, f->at);
        f->at = 0;
    }
    f->last = 0;
    if (f->kept.size == 0 && f->kept.capacity > f->idle) {
        buf_drop(&f->kept);
    }
}

enum err frames_borrow(struct frames *f, struct bytes chunk)
{
    assert(f->borrowed.data == NULL);
    discard_consumed(f);
    if (f->kept.size > 0) {
        return buf_append(&f->kept, chunk, buffer_limit(f));
    }
    f->borrowed = chunk;
    return ERR_OK;
}

enum err frames_reserve(struct frames *f, size_t size, uint8_t **out)
{
    assert(f->borrowed.data == NULL);
    discard_consumed(f);
    return buf_reserve(&f->kept, size, buffer_limit(f), out);
}

void frames_commit(struct frames *f, size_t size)
{
    assert(size <= f->kept.capacity - f->kept.size);
    f->kept.size += size;
}

enum err frames_next(struct frames *f, struct frame *out)
{
    size_t used = 0;
    TRY(frame_parse(frames_rest(f), f->limit, out, &used));
    f->last = used;
    f->at += used;
    REQUIRE(used > 0, ERR_NOTFOUND);
    return ERR_OK;
}

void frames_undo(struct frames *f)
{
    f->at -= f->last;
    f->last = 0;
}

size_t frames_missing(const struct frames *f)
{
    const struct bytes rest = frames_rest(f);
    if (rest.size < FRAME_HEAD) {
        return FRAME_HEAD - rest.size;
    }
    const size_t frame_size = 4 + (size_t)get_u32(rest.data);
    if (frame_size > rest.size && frame_size <= f->limit) {
        return frame_size - rest.size;
    }
    return 0;
}

void frames_skip(struct frames *f, size_t size)
{
    assert(size <= frames_rest(f).size);
    f->at += size;
    f->last = 0;
}

enum err frames_compact(struct frames *f)
{
    const struct bytes rest = frames_rest(f);
    if (f->borrowed.data == NULL) {
        discard_consumed(f);
        return ERR_OK;
    }
    f->borrowed = (struct bytes){ 0 };
    f->at = 0;
    f->last = 0;
    if (rest.size > 0) {
        return buf_append(&f->kept, rest, buffer_limit(f));
    }
    return ERR_OK;
}

void frames_drop(struct frames *f)
{
    buf_drop(&f->kept);
    f->borrowed = (struct bytes){ 0 };
    f->at = 0;
    f->last = 0;
}
