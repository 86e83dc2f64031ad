/* SPDX-License-Identifier: Apache-2.0 */
/* Base64 by OpenSSL, whose decoder is kept from skipping blanks and from taking '=' for a digit. */
#include "base/crypt/base64.h"

#include <assert.h>
#include <limits.h>
#include <openssl/evp.h>
#include <string.h>

char *base64_from(struct bytes b, char *out)
{
    assert(b.size <= INT_MAX / 2);
    (void)EVP_EncodeBlock((uint8_t *)out, b.data, (int)b.size);
    return out;
}

/* Converts between the two alphabets, in either direction. */
static void swap_alphabet(char *text, size_t size)
{
    static const char other[256] = { ['+'] = '-', ['-'] = '+', ['/'] = '_', ['_'] = '/' };
    for (size_t i = 0; i < size; i++) {
        if (other[(uint8_t)text[i]] != 0) {
            text[i] = other[(uint8_t)text[i]];
        }
    }
}

char *base64url_from(struct bytes b, char *out)
{
    const size_t size = strcspn(base64_from(b, out), "=");
    out[size] = '\0';
    swap_alphabet(out, size);
    return out;
}

/* Whether all characters were decoded. `size` is a multiple of four. */
static bool decode_groups(const uint8_t *text, size_t size, uint8_t *out)
{
    return size == 0 || EVP_DecodeBlock(out, text, (int)size) == (int)(size / 4 * 3);
}

/* Decodes unpadded text and appends the result to out. */
static enum err decode(struct bytes text, struct buf *out, size_t limit)
{
    const size_t rest = text.size % 4, complete = text.size - rest;
    uint8_t *at = NULL, last[4] = { 'A', 'A', 'A', 'A' };
    REQUIRE(text.size > 0 && rest != 1, ERR_MALFORMED);
    REQUIRE(text.size <= INT_MAX, ERR_TOO_LARGE);
    TRY(buf_reserve(out, (text.size + 3) / 4 * 3, limit, &at));
    memcpy(last, text.data + complete, rest);
    REQUIRE(memchr(text.data, '=', text.size) == NULL && decode_groups(text.data, complete, at) &&
                decode_groups(last, rest > 0 ? 4 : 0, at + complete / 4 * 3),
            ERR_MALFORMED);
    out->size += complete / 4 * 3 + rest * 3 / 4;
    return ERR_OK;
}

enum err base64_to(const char *text, size_t size, struct buf *out, size_t limit)
{
    size_t pad = 0;
    while (pad < 2 && pad < size && text[size - 1 - pad] == '=') {
        pad++;
    }
    REQUIRE(size % 4 == 0, ERR_MALFORMED);
    return decode(bytes_of(text, size - pad), out, limit);
}

enum err base64url_to(const char *text, size_t size, struct buf *out, size_t limit)
{
    BUF_SCOPED standard = { 0 };
    TRY(buf_append(&standard, bytes_of(text, size), size));
    swap_alphabet((char *)standard.data, size);
    return decode(buf_bytes(&standard), out, limit);
}
