/* SPDX-License-Identifier: Apache-2.0 */
/* The conversion from UTF-16, for passwords and for text_clean. It allocates nothing. */
#ifndef RINGKEEP_BASE_UNICODE_H
#define RINGKEEP_BASE_UNICODE_H

#include "base/bytes.h"

/* Converts UTF-16 to UTF-8 without the byte order mark. Returns ERR_NOTFOUND if the text does not
 * begin with that mark, ERR_DATA_INVALID for half a character, or ERR_TOO_LARGE. */
enum err unicode_from_utf16(struct bytes text,
                            uint8_t *out,
                            size_t capacity,
                            size_t *size) MUST_USE;

#endif
