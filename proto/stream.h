/* SPDX-License-Identifier: Apache-2.0 */
/* Reassembles complete frames from a byte stream. It is independent of sockets and TLS, so all
 * listeners, links and clients read frames by the same rules. Input arrives in one of two ways:
 *
 *   Borrowed  Call frames_borrow, frames_next until no frame is left, then frames_compact. Frames
 *             are parsed in place, and only an incomplete one is copied.
 *   Buffered  Call frames_reserve, frames_commit, then frames_next. This suits frames that span
 *             many chunks.
 *
 * Consumed bytes are wiped. Single-threaded. */
#ifndef RINGKEEP_PROTO_STREAM_H
#define RINGKEEP_PROTO_STREAM_H

#include "proto/frame.h"

#define FRAMES_AHEAD ((size_t)128 * 1024) /* bytes that may be buffered after the first frame */

/* Initialize with {0} and a limit. */
struct frames {
    size_t limit; /* maximum frame size; may change between frames */
    size_t idle;  /* buffer capacity that may stay allocated while empty */
    struct buf kept;
    struct bytes borrowed; /* the caller's chunk; .data is NULL if there is none */
    size_t at;             /* bytes consumed of `kept` or of the borrowed chunk */
    size_t last;           /* size of the last frame returned, for frames_undo */
};

/* Borrows a chunk, which must stay unchanged, and be the only one, until frames_compact. Returns
 * ERR_TOO_LARGE if more than one frame plus FRAMES_AHEAD is pending. */
enum err frames_borrow(struct frames *f, struct bytes chunk) MUST_USE;
/* Reserves space for `size` bytes; frames_commit then reports how many arrived. No chunk may be
 * borrowed at the time. */
enum err frames_reserve(struct frames *f, size_t size, uint8_t **out) MUST_USE;
void frames_commit(struct frames *f, size_t size);

/* Returns the next complete frame, valid until frames_compact or frames_reserve, or ERR_NOTFOUND if
 * there is none yet. After any other error, close the connection. */
enum err frames_next(struct frames *f, struct frame *out) MUST_USE;
/* Puts the last frame back, so that frames_next returns it again. */
void frames_undo(struct frames *f);
/* Returns how many more bytes are needed to make progress on the next frame, or 0 if it is complete
 * or invalid. */
size_t frames_missing(const struct frames *f);

/* Returns the unconsumed bytes, for a stream that switches from frames to raw data. */
struct bytes frames_rest(const struct frames *f);
void frames_skip(struct frames *f, size_t size);

/* Discards the consumed bytes, and copies the rest of a borrowed chunk so that it can be reused. */
enum err frames_compact(struct frames *f) MUST_USE;
void frames_drop(struct frames *f); /* wipes and frees; the limits stay */

#endif
