/* SPDX-License-Identifier: Apache-2.0 */
/* Text output into a buffer that is wiped when it grows or is dropped. */
#include "gateway/common/writer.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/crypt/base64.h"
#include "base/utc.h"
#include "gateway/limits.h"

#define FORMAT_MAX 512u

void allocate_exactly(struct buf *empty, size_t size)
{
    if (empty->data == NULL) {
        empty->data = malloc(size);
        empty->capacity = empty->data == NULL ? 0 : size;
    }
}

char *writer_reserve(struct writer *w, size_t size)
{
    uint8_t *at = NULL;
    w->failed = w->failed || buf_reserve(&w->text, size, LIMIT_GATEWAY_RESPONSE, &at) != ERR_OK;
    if (w->failed) {
        return NULL;
    }
    return (char *)at;
}

void writer_bytes(struct writer *w, struct bytes raw)
{
    w->failed = w->failed || buf_append(&w->text, raw, LIMIT_GATEWAY_RESPONSE) != ERR_OK;
}

void writer_number(struct writer *w, uint64_t number)
{
    char digits[20];
    size_t at = sizeof(digits);
    do {
        digits[--at] = "0123456789"[number % 10];
        number /= 10;
    } while (number > 0);
    writer_bytes(w, bytes_of(digits + at, sizeof(digits) - at));
}

void writer_format(struct writer *w, const char *format, ...)
{
    char text[FORMAT_MAX];
    va_list arguments;
    va_start(arguments, format);
    const int size = vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    w->failed = w->failed || size < 0 || (size_t)size >= sizeof(text);
    writer_bytes(w, bytes_of(text, (size_t)size));
}

static bool is_plain(uint8_t c)
{
    return c >= ' ' && c <= '~' && c != '"' && c != '\\';
}

void writer_string(struct writer *w, const char *text)
{
    const uint8_t *at = (const uint8_t *)text;
    size_t plain = 0;
    while (is_plain(at[plain])) {
        plain++;
    }
    json_t *value = NULL;
    if (at[plain] != '\0') {
        value = json_string(text);
    }
    if (value != NULL) {
        writer_json(w, value);
        return;
    }
    writer_text(w, "\"");
    writer_bytes(w, bytes_of(at, plain));
    for (at += plain; *at != '\0'; at++) {
        writer_format(w, is_plain(*at) ? "%c" : "\\u%04x", *at);
    }
    writer_text(w, "\"");
}

void writer_base64(struct writer *w, struct bytes data, bool url)
{
    char *at = writer_reserve(w, BASE64_SIZE(data.size));
    if (at != NULL) {
        w->text.size += strlen(url ? base64url_from(data, at) : base64_from(data, at));
    }
}

void writer_hex(struct writer *w, struct bytes data)
{
    char *at = writer_reserve(w, 2 * data.size + 1);
    if (at != NULL) {
        w->text.size += strlen(hex_from(data, at));
    }
}

static int append_chunk(const char *text, size_t size, void *arg)
{
    writer_bytes(arg, bytes_of(text, size));
    return 0;
}

void writer_json(struct writer *w, json_t *value)
{
    if (json_dump_callback(value, append_chunk, w, JSON_COMPACT | JSON_ENCODE_ANY) != 0) {
        w->failed = true;
    }
    json_decref(value);
}

char *time_text(uint64_t unix_s, char out[TIME_TEXT])
{
    (void)utc_format(unix_s, UTC_RFC3339, out, TIME_TEXT);
    return out;
}
