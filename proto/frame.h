/* SPDX-License-Identifier: Apache-2.0 */
/* Message framing. A frame is: u32 length of the rest, u16 type, u16 flags, u64 request id,
 * payload; all little-endian. The length is checked against a limit before anything is allocated.
 * Only a client's request has flags.
 *
 * proto/ has what two programs must agree on, so that both link the same code. The messages and
 * tables are declared once in proto/table/, and files such as answer.c, core.c and policy.c expand
 * them into lookups. stream.c reassembles a connection's bytes into frames, and frame.c unpacks
 * their payloads. Passwords and imported keys travel within them in envelopes (envelope.c), which
 * the daemon passes on and only a core can open. */
#ifndef RINGKEEP_PROTO_FRAME_H
#define RINGKEEP_PROTO_FRAME_H

#include "base/bytes.h"

#define FRAME_HEAD 16u /* header size, including the length field */
#define FRAME_REPLY 0x8000u
#define PROTOCOL_MAJOR 1u
/* The minor version in a hello says what the sender accepts (proto/table/version.def). */
#define PROTOCOL_MINOR 11u

/* How current the answer must be (docs/internals/replication.md 29 and 30). Without a flag, any
 * member answers, and asks a majority only before it reports something as missing. */
#define FRAME_IF_CURRENT 0x10u /* a member that is not current answers ERR_BEHIND */
#define FRAME_CONFIRM 0x20u    /* the member asks a majority first, if it has one */
#define FRAME_LOCAL 0x40u      /* the member does not ask even about what is missing */
#define FRAME_FLAGS (FRAME_IF_CURRENT | FRAME_CONFIRM | FRAME_LOCAL)

enum frame_type {
#define FRAME(number, name, message) FRAME_##name = (number),
#include "proto/table/frame.def"
#undef FRAME
};

struct frame {
    unsigned type;
    uint64_t request;
    struct bytes payload; /* borrowed from the input */
    unsigned flags;
};

/* Parses the first frame. *used is 0 if it is incomplete. ERR_TOO_LARGE if the announced length
 * exceeds `limit`; ERR_MALFORMED if it is shorter than a header or has unknown flags. Close the
 * connection on either error. */
enum err frame_parse(struct bytes input, size_t limit, struct frame *out, size_t *used) MUST_USE;
void frame_set_flags(uint8_t head[FRAME_HEAD], unsigned flags);
const char *frame_name(unsigned type); /* for logs; "unknown" if there is no such type */

/* Wrappers around protobuf-c. message_append appends a framed message. Unpacking uses an arena that
 * message_drop wipes and frees, so client data never lingers on the heap. `descriptor` is, for
 * example, &ringkeep__hello__descriptor. The types are void * so that no header includes a .pb-c.h
 * file. */
enum err message_append(
    struct buf *out, unsigned type, uint64_t request, const void *message, size_t limit) MUST_USE;
enum err message_pack(struct buf *out, const void *message, size_t limit) MUST_USE;

struct message_arena;
/* Unpacks a request or command into *out. Unknown fields are ERR_MALFORMED, since ignoring them
 * would change what is done. */
enum err message_unpack(const void *descriptor,
                        struct bytes payload,
                        struct message_arena **arena,
                        void **out) MUST_USE;
/* Unpacks an informational message: a hello, reply or status. Unknown fields are ignored, so that a
 * newer release can add some. */
enum err message_unpack_lenient(const void *descriptor,
                                struct bytes payload,
                                struct message_arena **arena,
                                void **out) MUST_USE;
void message_drop(struct message_arena **arena); /* wipes and frees; *arena may be NULL */
/* Adds an owner, which may be another thread. The last message_drop frees the arena. */
struct message_arena *message_share(struct message_arena *arena);
/* Returns the highest field number that is set in the message or in a nested one. */
unsigned message_top_field(const void *message);
#define MESSAGE_SCOPED                                                                             \
    __attribute__((cleanup(message_drop))) struct message_arena /* initialize to NULL */

#endif
