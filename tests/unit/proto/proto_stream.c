/* SPDX-License-Identifier: Apache-2.0 */
/* Tests frame reassembly: every way of splitting the stream yields the same frames, with no bytes
 * left over. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/limits.h"
#include "proto/stream.h"
#include "tests/lib/raw_frame.h"

#define FRAMES 5u
#define LIMIT 4096u

/* Appends FRAMES frames. Frame n has request id n and a payload of n * 100 bytes of value n. */
static void append_frames(struct buf *out)
{
    for (unsigned n = 1; n <= FRAMES; n++) {
        uint8_t payload[FRAMES * 100];
        memset(payload, (int)n, sizeof payload);
        cr_assert_eq(frame_append(out, FRAME_HELLO, n, bytes_of(payload, (size_t)n * 100), LIMIT),
                     ERR_OK);
    }
}

static void expect_frame(const struct frame *f, unsigned n)
{
    cr_expect_eq(f->request, n);
    cr_assert_eq(f->payload.size, (size_t)n * 100);
    for (size_t i = 0; i < f->payload.size; i++) {
        cr_assert_eq(f->payload.data[i], n);
    }
}

static void take_all(struct frames *f, unsigned *next)
{
    struct frame frame;
    enum err e = frames_next(f, &frame);
    for (; e == ERR_OK; e = frames_next(f, &frame)) {
        expect_frame(&frame, *next);
        ++*next;
    }
    cr_expect_eq(e, ERR_NOTFOUND);
}

Test(stream, input_chunks_of_any_size_give_the_same_frames, .timeout = 20)
{
    BUF_SCOPED all = { 0 };
    append_frames(&all);
    for (size_t chunk = 1; chunk <= all.size; chunk += chunk < 40 ? 1 : 37) {
        struct frames f = { .limit = LIMIT };
        unsigned next = 1;
        for (size_t at = 0; at < all.size; at += chunk) {
            const size_t size = at + chunk < all.size ? chunk : all.size - at;
            cr_assert_eq(frames_borrow(&f, bytes_of(all.data + at, size)), ERR_OK);
            take_all(&f, &next);
            cr_assert_eq(frames_compact(&f), ERR_OK);
        }
        cr_expect_eq(next, FRAMES + 1, "pieces of %zu bytes", chunk);
        cr_expect_eq(frames_rest(&f).size, 0);
        frames_drop(&f);
    }
}

Test(stream, frames_missing_never_asks_for_bytes_of_the_next_frame, .timeout = 10)
{
    BUF_SCOPED all = { 0 };
    append_frames(&all);
    struct frames f = { .limit = LIMIT };
    struct frame frame = { 0 };
    size_t at = 0;
    for (unsigned n = 1; n <= FRAMES; n++) {
        const size_t begin = at;
        while (frames_next(&f, &frame) == ERR_NOTFOUND) {
            uint8_t *buffer = NULL;
            const size_t size = frames_missing(&f);
            cr_assert(size > 0 && size <= all.size - at);
            cr_assert_eq(frames_reserve(&f, size, &buffer), ERR_OK);
            memcpy(buffer, all.data + at, size);
            frames_commit(&f, size);
            at += size;
        }
        expect_frame(&frame, n);
        cr_expect_eq(at - begin, FRAME_HEAD + (size_t)n * 100);
    }
    frames_drop(&f);
}

Test(stream, a_frame_that_is_put_back_is_delivered_again, .timeout = 10)
{
    BUF_SCOPED all = { 0 };
    append_frames(&all);
    struct frames f = { .limit = LIMIT };
    struct frame frame = { 0 };
    unsigned next = 2;
    cr_assert_eq(frames_borrow(&f, buf_bytes(&all)), ERR_OK);
    cr_assert_eq(frames_next(&f, &frame), ERR_OK);
    cr_assert_eq(frames_next(&f, &frame), ERR_OK);
    frames_undo(&f);
    cr_assert_eq(frames_compact(&f), ERR_OK);
    bytes_wipe(all.data, all.size);
    take_all(&f, &next);
    cr_expect_eq(next, FRAMES + 1);
    frames_drop(&f);
}

Test(stream, consumed_frames_are_wiped_from_the_buffer, .timeout = 10)
{
    BUF_SCOPED all = { 0 };
    append_frames(&all);
    struct frames f = { .limit = LIMIT, .idle = SIZE_MAX };
    unsigned next = 1;
    uint8_t *buffer = NULL;
    cr_assert_eq(frames_reserve(&f, all.size, &buffer), ERR_OK);
    memcpy(buffer, all.data, all.size);
    frames_commit(&f, all.size - 1);
    take_all(&f, &next);
    cr_assert_eq(next, FRAMES);
    const size_t left = frames_rest(&f).size;
    cr_assert_eq(frames_compact(&f), ERR_OK);
    cr_expect(bytes_all_zero(bytes_of(f.kept.data + left, all.size - 1 - left)));
    frames_drop(&f);
}

Test(stream, raw_bytes_after_a_frame_remain_available, .timeout = 10)
{
    BUF_SCOPED all = { 0 };
    struct frames f = { .limit = LIMIT };
    struct frame frame = { 0 };
    cr_assert_eq(frame_append(&all, FRAME_HELLO, 1, bytes_of_text("x"), LIMIT), ERR_OK);
    cr_assert_eq(buf_append(&all, bytes_of_text("raw"), LIMIT), ERR_OK);
    cr_assert_eq(frames_borrow(&f, buf_bytes(&all)), ERR_OK);
    cr_assert_eq(frames_next(&f, &frame), ERR_OK);
    cr_expect(bytes_equal(frames_rest(&f), bytes_of_text("raw")));
    frames_skip(&f, 3);
    cr_assert_eq(frames_compact(&f), ERR_OK);
    cr_expect_eq(f.kept.capacity, 0, "nothing waits, and no memory is kept");
}

Test(stream, an_oversized_frame_and_unbounded_buffering_are_refused, .timeout = 10)
{
    uint8_t head[FRAME_HEAD] = { 0 };
    struct frame frame = { 0 };
    struct frames f = { .limit = LIMIT };
    put_u32(head, LIMIT);
    cr_assert_eq(frames_borrow(&f, bytes_of(head, sizeof head)), ERR_OK);
    cr_expect_eq(frames_next(&f, &frame), ERR_TOO_LARGE);
    cr_expect_eq(frames_missing(&f), 0);
    frames_drop(&f);

    uint8_t *buffer = NULL;
    cr_assert_eq(frames_reserve(&f, LIMIT, &buffer), ERR_OK);
    frames_commit(&f, LIMIT);
    cr_expect_eq(frames_reserve(&f, FRAMES_AHEAD, &buffer), ERR_OK);
    cr_expect_eq(frames_reserve(&f, FRAMES_AHEAD + 1, &buffer), ERR_TOO_LARGE);
    frames_drop(&f);
}
