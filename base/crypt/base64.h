/* SPDX-License-Identifier: Apache-2.0 */
/* Base64 with padding (RFC 4648, section 4). Not constant-time. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_BASE64_H
#define RINGKEEP_BASE_CRYPT_BASE64_H

#include "base/bytes.h"

#define BASE64_SIZE(size) (((size) + 2) / 3 * 4 + 1) /* characters, including the NUL */

/* Encodes b into out, which must hold BASE64_SIZE(b.size) bytes. Returns out. */
char *base64_from(struct bytes b, char *out);
/* Decodes `size` characters and appends the result. Returns ERR_MALFORMED for an invalid character,
 * empty text, or a length that is not a multiple of four. */
enum err base64_to(const char *text, size_t size, struct buf *out, size_t limit) MUST_USE;

/* Encode and decode with the URL alphabet (section 5) and without padding. */
char *base64url_from(struct bytes b, char *out);
enum err base64url_to(const char *text, size_t size, struct buf *out, size_t limit) MUST_USE;

#endif
