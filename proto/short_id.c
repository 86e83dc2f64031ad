/* SPDX-License-Identifier: Apache-2.0 */
/* Compares shortened ids with complete ones. */
#include "proto/short_id.h"

#include <string.h>

#define LONGEST 32u /* bytes in a client's key hash */

bool short_id_is(const char *text, size_t size)
{
    const size_t digits = strspn(text, "0123456789abcdefABCDEF");
    return text[digits] == '\0' && digits >= SHORT_ID_DIGITS && digits < 2 * size;
}

bool short_id_matches(const char *text, struct bytes id)
{
    char hex[2 * LONGEST + 1];
    return id.size <= LONGEST && short_id_is(text, id.size) &&
           strncasecmp(hex_from(id, hex), text, strlen(text)) == 0;
}

bool short_id_matches_request(const char *text, const char *id)
{
    return strlen(text) >= SHORT_ID_REQUEST_DIGITS && strncasecmp(id, text, strlen(text)) == 0;
}
