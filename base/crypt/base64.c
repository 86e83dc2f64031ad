/* SPDX-License-Identifier: Apache-2.0 */
/* Base64. OpenSSL's is slower, skips whitespace and lacks the URL alphabet. */
#include "base/crypt/base64.h"

#include <pthread.h>
#include <string.h>

static int16_t standard[256], url[256]; /* each character's value, or -1 */
static char pairs[4096][2];             /* the two characters for each 12-bit value */
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void fill_tables(void)
{
    static const char alphabet[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    memset(standard, 0xff, sizeof(standard));
    for (size_t i = 0; i < 62; i++) {
        standard[(uint8_t)alphabet[i]] = (int16_t)i;
    }
    memcpy(url, standard, sizeof(url));
    standard['+'] = url['-'] = 62;
    standard['/'] = url['_'] = 63;
    for (size_t i = 0; i < 4096; i++) {
        pairs[i][0] = alphabet[i / 64];
        pairs[i][1] = alphabet[i % 64];
    }
}

static inline void encode_group(const uint8_t in[3], char out[4])
{
    const uint32_t bits = (uint32_t)in[0] << 16 | (uint32_t)in[1] << 8 | in[2];
    memcpy(out, pairs[bits >> 12], 2);
    memcpy(out + 2, pairs[bits & 0xfff], 2);
}

char *base64_from(struct bytes b, char *out)
{
    const size_t groups = b.size / 3, rest = b.size % 3;
    uint8_t last[3] = { 0 };
    (void)pthread_once(&once, fill_tables);
    for (size_t i = 0; i < groups; i++) {
        encode_group(b.data + 3 * i, out + 4 * i);
    }
    if (rest > 0) {
        memcpy(last, b.data + 3 * groups, rest);
        encode_group(last, out + 4 * groups);
        memset(out + 4 * groups + rest + 1, '=', 3 - rest);
    }
    out[BASE64_SIZE(b.size) - 1] = '\0';
    return out;
}

char *base64url_from(struct bytes b, char *out)
{
    char *at = base64_from(b, out);
    for (; *at != '\0' && *at != '='; at++) {
        if (*at == '+' || *at == '/') {
            *at = *at == '+' ? '-' : '_';
        }
    }
    *at = '\0';
    return out;
}

/* Decodes four characters. The result has bits above the low 24 set if a character is invalid. */
static inline uint32_t decode_group(const int16_t *table, const uint8_t in[4], uint8_t out[3])
{
    const uint32_t bits = (uint32_t)table[in[0]] << 18 | (uint32_t)table[in[1]] << 12 |
                          (uint32_t)table[in[2]] << 6 | (uint32_t)table[in[3]];
    out[0] = (uint8_t)(bits >> 16);
    out[1] = (uint8_t)(bits >> 8);
    out[2] = (uint8_t)bits;
    return bits;
}

/* Decodes unpadded text and appends the result to out. */
static enum err decode(const int16_t *table, struct bytes text, struct buf *out, size_t limit)
{
    const size_t groups = text.size / 4, rest = text.size % 4;
    uint8_t *at = NULL, last[4] = { 'A', 'A', 'A', 'A' };
    uint32_t all = 0;
    if (text.size == 0 || rest == 1) {
        return ERR_MALFORMED;
    }
    (void)pthread_once(&once, fill_tables);
    TRY(buf_reserve(out, (text.size + 3) / 4 * 3, limit, &at));
    for (size_t i = 0; i < groups; i++) {
        all |= decode_group(table, text.data + 4 * i, at + 3 * i);
    }
    if (rest > 0) {
        memcpy(last, text.data + 4 * groups, rest);
        all |= decode_group(table, last, at + 3 * groups);
    }
    if (all >> 24 != 0) {
        return ERR_MALFORMED;
    }
    out->size += 3 * groups + rest * 3 / 4;
    return ERR_OK;
}

enum err base64_to(const char *text, size_t size, struct buf *out, size_t limit)
{
    size_t pad = 0;
    while (pad < 2 && pad < size && text[size - 1 - pad] == '=') {
        pad++;
    }
    REQUIRE(size % 4 == 0, ERR_MALFORMED);
    return decode(standard, bytes_of(text, size - pad), out, limit);
}

enum err base64url_to(const char *text, size_t size, struct buf *out, size_t limit)
{
    return decode(url, bytes_of(text, size), out, limit);
}
