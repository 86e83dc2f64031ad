/* SPDX-License-Identifier: Apache-2.0 */
/* Normalizes text files to UTF-8 with \n line endings, and trims lines. Stateless. */
#include "base/text.h"

#include <string.h>

/* The encoding is detected from the first four bytes. The first match wins, since UTF-32's byte
 * order mark begins with UTF-16's. */
enum encoding { UTF8, UTF16_LE, UTF16_BE, UTF32 };
static const struct {
    uint8_t head[4], mask[4];
    uint8_t mark; /* bytes to skip */
    enum encoding encoding;
} heads[] = {
    { { 0xff, 0xfe, 0, 0 }, { 0xff, 0xff, 0xff, 0xff }, 4, UTF32 },
    { { 0, 0, 0xfe, 0xff }, { 0xff, 0xff, 0xff, 0xff }, 4, UTF32 },
    { { 0xff, 0xfe }, { 0xff, 0xff }, 2, UTF16_LE },
    { { 0xfe, 0xff }, { 0xff, 0xff }, 2, UTF16_BE },
    { { 0xef, 0xbb, 0xbf }, { 0xff, 0xff, 0xff }, 3, UTF8 },
    /* Without a mark: the text starts with ASCII characters, each next to a zero byte. */
    { { 0, 0, 0, 0 }, { 0x80, 0xff, 0x80, 0xff }, 0, UTF16_LE },
    { { 0, 0, 0, 0 }, { 0xff, 0x80, 0xff, 0x80 }, 0, UTF16_BE },
};

static enum encoding find_encoding(const struct buf *text, size_t *mark)
{
    uint8_t first[4] = { 1, 1, 1, 1 }; /* missing bytes must not read as zero */
    const size_t size = text->size < sizeof(first) ? text->size : sizeof(first);
    bytes_copy(first, bytes_of(text->data, size));
    for (size_t i = 0; i < sizeof(heads) / sizeof(heads[0]); i++) {
        bool fits = heads[i].mark > 0 || memcmp(first, "\0\0\0\0", 4) != 0;
        for (size_t n = 0; n < sizeof(first); n++) {
            fits = fits && (first[n] & heads[i].mask[n]) == heads[i].head[n];
        }
        if (fits) {
            *mark = heads[i].mark;
            return heads[i].encoding;
        }
    }
    *mark = 0;
    return UTF8;
}

/* Encodes c and returns the number of bytes written. */
static size_t put_utf8(uint32_t c, uint8_t out[4])
{
    static const uint8_t lead[] = { 0, 0, 0xc0, 0xe0, 0xf0 };
    size_t size = 1;
    if (c >= 0x80) {
        if (c < 0x800) {
            size = 2;
        } else if (c < 0x10000) {
            size = 3;
        } else {
            size = 4;
        }
    }
    for (size_t i = size; i-- > 0; c >>= 6) {
        out[i] = (uint8_t)(i == 0 ? lead[size] | c : 0x80 | (c & 0x3f));
    }
    return size;
}

static uint32_t unit_at(const uint8_t *at, bool big)
{
    return (uint32_t)(big ? at[0] << 8 | at[1] : at[1] << 8 | at[0]);
}

/* Decodes the next character from at least two bytes. Returns false for invalid UTF-16. */
static bool next_utf16(struct bytes *rest, bool big, uint32_t *out)
{
    const uint32_t first = unit_at(rest->data, big);
    size_t used = 2;
    *out = first;
    if (first >= 0xd800 && first < 0xe000) {
        uint32_t second = 0;
        if (rest->size >= 4) {
            second = unit_at(rest->data + 2, big);
        }
        if (first >= 0xdc00 || second < 0xdc00 || second >= 0xe000) {
            return false;
        }
        *out = 0x10000 + ((first - 0xd800) << 10) + (second - 0xdc00);
        used = 4;
    }
    rest->data += used;
    rest->size -= used;
    return true;
}

static enum err from_utf16(struct buf *text, size_t mark, bool big, size_t limit)
{
    BUF_SCOPED out = { 0 };
    struct bytes rest = bytes_of(text->data + mark, text->size - mark);
    uint8_t character[4];
    uint32_t c = 0;
    while (rest.size > 0) {
        if (rest.size < 2 || !next_utf16(&rest, big, &c)) {
            return ERR_DATA_INVALID;
        }
        TRY(buf_append(&out, bytes_of(character, put_utf8(c, character)), limit));
    }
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

enum err text_clean(struct buf *text, size_t limit, const char **why)
{
    uint8_t *end = NULL;
    size_t mark = 0;
    const enum encoding encoding = find_encoding(text, &mark);
    enum err e = ERR_OK;
    if (encoding == UTF32) {
        *why = "is in UTF-32: save it as UTF-8";
        return ERR_DATA_INVALID;
    }
    if (encoding == UTF8) {
        buf_consume(text, mark);
    } else {
        e = from_utf16(text, mark, encoding == UTF16_BE, limit);
        *why = "starts as UTF-16 but is not valid UTF-16: save it as UTF-8";
    }
    TRY(e);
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

size_t text_character(struct bytes text, size_t at, uint32_t *out)
{
    static const uint32_t lowest[] = { 0, 0, 0x80, 0x800, 0x10000 };
    const uint8_t first = text.data[at];
    *out = first;
    if (first < 0x80) {
        return 1;
    }
    const size_t size = (size_t)__builtin_clz(~((uint32_t)first << 24));
    if (size < 2 || size > 4 || size > text.size - at) {
        return 0;
    }
    uint32_t code = first & (0x7fu >> size);
    for (size_t i = 1; i < size; i++) {
        if ((text.data[at + i] & 0xc0) != 0x80) {
            return 0;
        }
        code = code << 6 | (text.data[at + i] & 0x3fu);
    }
    const bool valid = code >= lowest[size] && code <= 0x10ffff && (code < 0xd800 || code > 0xdfff);
    *out = code;
    return valid ? size : 0;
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
