/* SPDX-License-Identifier: Apache-2.0 */
/* Builds JSON and other text. After a failure nothing more is appended, so callers check `failed`
 * once at the end. Start with { 0 } and release with buf_drop. */
#ifndef RINGKEEP_GATEWAY_COMMON_WRITER_H
#define RINGKEEP_GATEWAY_COMMON_WRITER_H

#include <jansson.h>
#include <string.h>

#include "base/bytes.h"

struct writer {
    struct buf text;
    bool failed;
};

/* Gives a buffer without memory exactly this capacity, if possible. A growing one would double, and
 * all of its capacity must be wiped. */
void allocate_exactly(struct buf *empty, size_t size);

/* Makes space for `size` bytes without appending them. NULL on failure. */
char *writer_reserve(struct writer *w, size_t size);
void writer_bytes(struct writer *w, struct bytes raw);
static inline void writer_text(struct writer *w, const char *raw)
{
    writer_bytes(w, bytes_of(raw, strlen(raw)));
}
void writer_number(struct writer *w, uint64_t number);
void writer_format(struct writer *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Appends a quoted JSON string. If the text is not UTF-8, its bytes are taken as Latin-1. */
void writer_string(struct writer *w, const char *text);
void writer_base64(struct writer *w, struct bytes data, bool url); /* without quotes */
void writer_hex(struct writer *w, struct bytes data);
void writer_json(struct writer *w, json_t *value); /* releases `value`; NULL sets `failed` */

#define TIME_TEXT 32u
/* Formats a time as RFC 3339 in UTC, and returns `out`. */
char *time_text(uint64_t unix_s, char out[TIME_TEXT]);

#endif
