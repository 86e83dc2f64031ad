/* SPDX-License-Identifier: Apache-2.0 */
/* Base64 encoding and decoding with OpenSSL. OpenSSL skips whitespace, so the decoder rejects it
 * beforehand. */
#include "base/crypt/base64.h"

#include <limits.h>
#include <openssl/evp.h>
#include <string.h>

char *base64_from(struct bytes b, char *out)
{
    out[0] = '\0';
    if (b.size > 0) {
        (void)EVP_EncodeBlock((unsigned char *)out, b.data, (int)b.size);
    }
    return out;
}

enum err base64_to(const char *text, size_t size, struct buf *out, size_t limit)
{
    static const char alphabet[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    uint8_t *at = NULL;
    size_t pad = 0;
    while (pad < 2 && pad < size && text[size - 1 - pad] == '=') {
        pad++;
    }
    for (size_t i = 0; i < size - pad; i++) {
        if (text[i] == '\0' || strchr(alphabet, text[i]) == NULL) {
            return ERR_MALFORMED;
        }
    }
    if (size == 0 || size % 4 != 0 || size > INT_MAX) {
        return ERR_MALFORMED;
    }
    TRY(buf_reserve(out, size / 4 * 3, limit, &at));
    if (EVP_DecodeBlock(at, (const unsigned char *)text, (int)size) < 0) {
        return ERR_MALFORMED;
    }
    out->size += size / 4 * 3 - pad;
    return ERR_OK;
}
