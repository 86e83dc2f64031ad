/* SPDX-License-Identifier: Apache-2.0 */
/* Base64. OpenSSL encodes; its decoder skips whitespace and lacks the URL alphabet. */
#include "base/crypt/base64.h"

#include <openssl/evp.h>
#include <pthread.h>
#include <string.h>

char *base64_from(struct bytes b, char *out)
{
    out[0] = '\0';
    if (b.size > 0) {
        (void)EVP_EncodeBlock((unsigned char *)out, b.data, (int)b.size);
    }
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

/* Each character's value, or -1. */
static int16_t standard[256], url[256];

static void fill_tables(void)
{
    static const char common[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    memset(standard, 0xff, sizeof(standard));
    for (size_t i = 0; common[i] != '\0'; i++) {
        standard[(uint8_t)common[i]] = (int16_t)i;
    }
    memcpy(url, standard, sizeof(url));
    standard['+'] = url['-'] = 62;
    standard['/'] = url['_'] = 63;
}

/* Returns the 24 bits, with higher ones set if a character is invalid. */
static inline uint32_t decode_group(const int16_t *table, const uint8_t in[4], uint8_t out[3])
{
    const uint32_t bits = (uint32_t)table[in[0]] << 18 | (uint32_t)table[in[1]] << 12 |
                          (uint32_t)table[in[2]] << 6 | (uint32_t)table[in[3]];
    out[0] = (uint8_t)(bits >> 16);
    out[1] = (uint8_t)(bits >> 8);
    out[2] = (uint8_t)bits;
    return bits;
}

/* The text has no padding. */
static enum err decode(const int16_t *table, struct bytes text, struct buf *out, size_t limit)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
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
    return size % 4 != 0 ? ERR_MALFORMED : decode(standard, bytes_of(text, size - pad), out, limit);
}

enum err base64url_to(const char *text, size_t size, struct buf *out, size_t limit)
{
    return decode(url, bytes_of(text, size), out, limit);
}
