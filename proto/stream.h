/* SPDX-License-Identifier: Apache-2.0 */
/* Whole frames out of bytes that come in pieces. It knows no socket and no TLS, so that every
 * door, link and client reads frames by the same rules. Bytes come in one of two ways:
 *
 *   lent    frames_delegate, frames_next .. until there is none, frames_settle: frames are read
 * where the piece lies, and only what is no whole frame yet is copied. read    frames_reserve and
 * frames_came, then frames_next ..: for frames of many pieces.
 *
 * What was given out is wiped. One thread. */
#ifndef RINGKEEP_PROTO_STREAM_H
#define RINGKEEP_PROTO_STREAM_H

#include "proto/frame.h"

#define FRAMES_AHEAD ((size_t)128 * 1024) /* that may wait behind the first frame */

/* Begins with {0} and a limit. */
struct frames {
    size_t limit; /* of a frame; may change between two frames */
    size_t idle;  /* memory that it may keep while nothing waits */
    struct buf kept;
    struct bytes delegation; /* .data NULL: nothing */
    size_t at;               /* of `kept` or `lent`: given out before that */
    size_t last;             /* of it in the last frame */
};

/* Until frames_settle no other piece, and the piece stays as it is. ERR_TOO_LARGE when more waits
 * than a frame and FRAMES_AHEAD. */
enum err frames_delegate(struct frames *f, struct bytes chunk) MUST_USE;
/* Room for `size` bytes, of which frames_came tells how many there are. Nothing may be lent. */
enum err frames_reserve(struct frames *f, size_t size, uint8_t **out) MUST_USE;
void frames_came(struct frames *f, size_t size);

/* The next whole frame, which lies there until frames_settle or frames_reserve. ERR_NOTFOUND: there
 * is none yet. Errors of frame_parse: the connection is to be closed. */
enum err frames_next(struct frames *f, struct frame *out) MUST_USE;
/* The last frame was not taken: it is the next one again. */
void frames_undo(struct frames *f);
/* Bytes without which nothing more can be told of the next frame; 0: it is whole, or bad. */
size_t frames_missing(const struct frames *f);

/* What was not given out: where frames end and raw bytes begin. */
struct bytes frames_rest(const struct frames *f);
void frames_skip(struct frames *f, size_t size);

/* Keeps what was not given out, and forgets what was. */
enum err frames_settle(struct frames *f) MUST_USE;
void frames_drop(struct frames *f); /* wipes and frees; the limits stay */

#endif
