/* SPDX-License-Identifier: Apache-2.0 */
/* Normalizes text files to UTF-8 with \n line endings, and trims lines. Stateless. */
#include "base/text.h"

#include <string.h>

#include "base/unicode.h"

static bool is_ascii_text(uint8_t c)
{
    return c >= '\t' && c < 0x7f;
}

/* Returns why text that starts like this is not read, or NULL. UTF-32's byte order mark begins with
 * UTF-16's. Without a mark, UTF-16 shows as ASCII characters that are each next to a zero byte. */
static const char *refusal(struct bytes text)
{
    const uint8_t *b = text.data;
    if (text.size < 4) {
        return NULL;
    }
    if (memcmp(b, "\xff\xfe\0\0", 4) == 0 || memcmp(b, "\0\0\xfe\xff", 4) == 0) {
        return "is in UTF-32: save it as UTF-8";
    }
    const size_t zero = b[0] == 0 ? 0 : 1, other = 1 - zero;
    if (b[zero] == 0 && b[zero + 2] == 0 && is_ascii_text(b[other]) &&
        is_ascii_text(b[other + 2])) {
        return "looks like UTF-16 without a byte order mark: save it as UTF-8";
    }
    return NULL;
}

static enum err from_utf16(struct buf *text, size_t limit)
{
    BUF_SCOPED out = { 0 };
    uint8_t *at = NULL;
    const size_t max = text->size / 2 * 3, capacity = max < limit ? max : limit;
    TRY(buf_reserve(&out, capacity, limit, &at));
    TRY(unicode_from_utf16(buf_bytes(text), at, capacity, &out.size));
    const struct buf old = *text;
    *text = out;
    out = old;
    return ERR_OK;
}

/* Removes \r before \n. A lone \r ends a line only in a file that has no \n. */
static void normalize_line_ends(struct buf *text)
{
    const bool old_mac = text->size > 0 && memchr(text->data, '\n', text->size) == NULL;
    size_t kept = text->size;
    for (size_t i = text->size; i-- > 0;) {
        const uint8_t c = text->data[i];
        const bool before_end =
            !old_mac && c == '\r' && kept < text->size && text->data[kept] == '\n';
        if (!before_end) {
            text->data[--kept] = c == '\r' && old_mac ? '\n' : c;
        }
    }
    buf_consume(text, kept);
}

size_t text_drop_zeros(struct buf *text)
{
    size_t size = 0;
    for (size_t i = 0; i < text->size; i++) {
        text->data[size] = text->data[i];
        size += text->data[i] != 0 ? 1 : 0;
    }
    return text->size = size;
}

enum err text_clean(struct buf *text, size_t limit, const char **why)
{
    uint8_t *end = NULL;
    const struct bytes given = buf_bytes(text);
    const char *refused = refusal(given);
    if (refused != NULL) {
        *why = refused;
        return ERR_DATA_INVALID;
    }
    if (bytes_start_with(given, "\xff\xfe") || bytes_start_with(given, "\xfe\xff")) {
        const enum err e = from_utf16(text, limit);
        if (e != ERR_OK) {
            *why = e == ERR_DATA_INVALID
                       ? "starts as UTF-16 but is not valid UTF-16: save it as UTF-8"
                       : "is too large";
            return e;
        }
    } else if (bytes_start_with(given, "\xef\xbb\xbf")) {
        buf_consume(text, 3);
    }
    normalize_line_ends(text);
    TRY(buf_reserve(text, 1, limit + 1, &end));
    *end = '\0';
    return ERR_OK;
}

/* -- parts of a line ------------------------------------------------------------------- */

char *text_trim(char *text)
{
    static const char nbsp[] = "\xc2\xa0";
    size_t size = strlen(text), before = 0;
    while (size != before) {
        before = size;
        if (size > 0 && text_is_blank(text[size - 1])) {
            size--;
        }
        if (size > 1 && memcmp(text + size - 2, nbsp, 2) == 0) {
            size -= 2;
        }
    }
    text[size] = '\0';
    while (text_is_blank(*text) || strncmp(text, nbsp, 2) == 0) {
        text += text_is_blank(*text) ? 1 : 2;
    }
    return text;
}

char *text_cut_semicolon(char *text)
{
    char *closing = NULL;
    if (*text == '"' || *text == '\'') {
        closing = strchr(text + 1, *text);
    }
    for (char *at = closing == NULL ? text : closing + 1; *at != '\0'; at++) {
        const bool first = at == text || at - 1 == closing;
        if (*at == ';' && (first || text_is_blank(at[-1]) || text_is_blank(at[1]) || at[1] == 0)) {
            *at = '\0';
            break;
        }
    }
    return text_trim(text);
}

char *text_unquote(char *value)
{
    const size_t size = strlen(value);
    if (size < 2 || value[0] != '"' || value[size - 1] != '"') {
        return value;
    }
    value[size - 1] = '\0';
    return value + 1;
}

static size_t character_size(struct bytes text, size_t at)
{
    uint32_t code = 0;
    return text_character(text, at, &code);
}

bool text_is_utf8(struct bytes text)
{
    size_t size = 1;
    for (size_t at = 0; at < text.size && size > 0; at += size) {
        size = character_size(text, at);
    }
    return size > 0;
}

char *text_printable(struct bytes text, char *out, size_t capacity)
{
    size_t at = 0;
    while (at < text.size) {
        struct bytes character = bytes_of(text.data + at, character_size(text, at));
        if (character.size == 0 || text_has_control(character)) {
            character = bytes_of_text("?");
        }
        if (at + character.size >= capacity) {
            break;
        }
        bytes_copy(out + at, character);
        at += character.size;
    }
    out[at] = '\0';
    return out;
}
