/* SPDX-License-Identifier: Apache-2.0 */
/* A public key that a client sends with each request, in the place of a session object's blob:
 * INLINE_KEY_PREFIX, then its template (template.h). Nothing is sealed, so it needs no login. It
 * can only verify and encrypt, and the core validates it each time. No sealed format begins with
 * this prefix, so every other request refuses it. */
#ifndef RINGKEEP_PROTO_KEY_INLINE_KEY_H
#define RINGKEEP_PROTO_KEY_INLINE_KEY_H

#include <string.h>

#include "base/bytes.h"

#define INLINE_KEY_PREFIX "PUBLIC/1"
#define INLINE_KEY_PREFIX_SIZE (sizeof(INLINE_KEY_PREFIX) - 1)

static inline bool inline_key_is(struct bytes blob)
{
    return blob.size >= INLINE_KEY_PREFIX_SIZE &&
           memcmp(blob.data, INLINE_KEY_PREFIX, INLINE_KEY_PREFIX_SIZE) == 0;
}

/* Returns the template after the prefix. inline_key_is(blob) must be true. */
static inline struct bytes inline_key_template(struct bytes blob)
{
    return bytes_of(blob.data + INLINE_KEY_PREFIX_SIZE, blob.size - INLINE_KEY_PREFIX_SIZE);
}

#endif
