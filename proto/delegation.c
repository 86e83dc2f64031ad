/* SPDX-License-Identifier: Apache-2.0 */
/* Converts delegation tokens to and from text, and derives the secret of a delegated login. */
#include "proto/delegation.h"

#include <string.h>

#include "base/crypt/base64.h"
#include "base/crypt/digest.h"

static const char mark[] = "rkl_";
#define MARK (sizeof mark - 1)

_Static_assert(BASE64_SIZE(DELEGATION_SIZE) + sizeof mark - 1 == DELEGATION_TEXT,
               "the text has no padding");

char *delegation_text(const uint8_t delegation[DELEGATION_SIZE], char out[DELEGATION_TEXT])
{
    memcpy(out, mark, MARK);
    (void)base64_from(bytes_of(delegation, DELEGATION_SIZE), out + MARK);
    return out;
}

bool delegation_from_text(struct bytes text, uint8_t out[DELEGATION_SIZE])
{
    BUF_SCOPED raw = { 0 };
    const char *at = (const char *)text.data;
    if (text.size != DELEGATION_TEXT - 1 || memcmp(at, mark, MARK) != 0 ||
        base64_to(at + MARK, text.size - MARK, &raw, DELEGATION_SIZE) != ERR_OK ||
        raw.size != DELEGATION_SIZE) {
        return false;
    }
    memcpy(out, raw.data, DELEGATION_SIZE);
    return true;
}

void delegation_ts(const uint8_t delegation[DELEGATION_SIZE], uint8_t out[32])
{
    const struct bytes token = bytes_of(delegation, DELEGATION_SIZE);
    digest_sha256(&token, 1, out);
}
