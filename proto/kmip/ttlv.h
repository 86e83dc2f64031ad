/* SPDX-License-Identifier: Apache-2.0 */
/* KMIP's encoding: a tag of three bytes, a type, a big-endian u32 length, and a value that is
 * padded to a multiple of eight bytes. Reading allocates nothing. Any thread. */
#ifndef RINGKEEP_PROTO_KMIP_TTLV_H
#define RINGKEEP_PROTO_KMIP_TTLV_H

#include "base/bytes.h"

#define TTLV_HEAD 8u
#define LIMIT_KMIP_RESPONSE 2097152u /* bytes in a ttlv_writer, unless more are reserved */
#define LIMIT_KMIP_DEPTH 12u         /* maximum nesting of structures */

enum ttlv_type {
    TTLV_ANY,
    TTLV_STRUCTURE,
    TTLV_INTEGER,
    TTLV_LONG,
    TTLV_BIG,
    TTLV_ENUMERATION,
    TTLV_BOOLEAN,
    TTLV_TEXT,
    TTLV_BYTES,
    TTLV_DATE,
    TTLV_INTERVAL
};
enum {
#define TAG(name, number, type) TAG_##name = (number),
#include "proto/kmip/tag.def"
};

/* An absent item is all zero, and reads as an empty structure, an empty string or 0. */
struct ttlv {
    uint32_t tag;
    unsigned type;
    struct bytes value;
};

/* Decodes an item's header. The caller must check that the value lies within its buffer. */
struct ttlv ttlv_head(const uint8_t *at);
/* Takes the first item off a list. Returns false if the list is empty or truncated. */
bool ttlv_next(struct bytes *list, struct ttlv *out);
/* Recursively validates a list of items: bounds, types, sizes and nesting depth. */
bool ttlv_check(struct bytes list);
struct ttlv ttlv_find(struct ttlv parent, uint32_t tag); /* the first child with this tag */
uint64_t ttlv_number(struct ttlv item);
uint64_t ttlv_number_in(struct ttlv parent, uint32_t tag);

/* After an error, further writes do nothing. */
struct ttlv_writer {
    struct buf buf;
    enum err error;
};
void ttlv_drop(struct ttlv_writer *w);
#define TTLV_SCOPED __attribute__((cleanup(ttlv_drop))) struct ttlv_writer

void ttlv_put(struct ttlv_writer *w, uint32_t tag, unsigned type, struct bytes value);
void ttlv_copy(struct ttlv_writer *w, struct ttlv item); /* skips an absent item */
void ttlv_put_text(struct ttlv_writer *w, uint32_t tag, const char *text);
void ttlv_put_number(struct ttlv_writer *w, uint32_t tag, uint64_t number); /* typed by tag.def */
/* Returns an untagged item for a number, whose value is encoded in `buffer`. */
struct ttlv ttlv_of_number(unsigned type, uint64_t number, uint8_t buffer[8]);
/* Opens a structure, which ttlv_end closes. */
size_t ttlv_begin(struct ttlv_writer *w, uint32_t tag);
void ttlv_end(struct ttlv_writer *w, size_t begin);

#endif
