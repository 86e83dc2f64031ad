/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes characters with OpenSSL's UTF-8 functions. OpenSSL has no strict UTF-16, and
 * iconv loads a module, which the core's sandbox forbids, so surrogates are paired here. */
#include "base/unicode.h"

#include <openssl/asn1.h>

#include "base/text.h"

static bool is_character(unsigned long code)
{
    return code <= 0x10ffff && (code < 0xd800 || code > 0xdfff);
}

size_t text_character(struct bytes text, size_t at, uint32_t *out)
{
    unsigned long code = 0;
    const int size =
        UTF8_getc(text.data + at, text.size - at < 4 ? (int)(text.size - at) : 4, &code);
    *out = (uint32_t)code;
    return size > 0 && is_character(code) ? (size_t)size : 0;
}

static uint32_t unit_at(struct bytes text, size_t at)
{
    const size_t high = text.data[0] == 0xfe ? 0 : 1;
    return (uint32_t)text.data[at + high] << 8 | text.data[at + 1 - high];
}

enum err unicode_from_utf16(struct bytes text, uint8_t *out, size_t capacity, size_t *size)
{
    *size = 0;
    REQUIRE(text.size >= 2 && unit_at(text, 0) == 0xfeff, ERR_NOTFOUND);
    REQUIRE(text.size % 2 == 0, ERR_DATA_INVALID);
    for (size_t at = 2; at < text.size; at += 2) {
        uint32_t code = unit_at(text, at);
        if ((code & 0xfc00) == 0xd800 && at + 2 < text.size &&
            (unit_at(text, at + 2) & 0xfc00) == 0xdc00) {
            at += 2;
            code = 0x10000 + ((code & 0x3ff) << 10) + (unit_at(text, at) & 0x3ff);
        }
        REQUIRE(is_character(code), ERR_DATA_INVALID);
        const int used =
            UTF8_putc(out + *size, capacity - *size < 4 ? (int)(capacity - *size) : 4, code);
        REQUIRE(used > 0, ERR_TOO_LARGE);
        *size += (size_t)used;
    }
    return ERR_OK;
}
