/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the texts of a statement safe to store and show. */
#include "proto/audit/statement.h"

#include <string.h>

#include "base/text.h"

void statement_clean_text(char *text, size_t size)
{
    text[size - 1] = '\0';
    const struct bytes all = bytes_of_text(text);
    for (size_t at = 0; at < all.size;) {
        uint32_t code = 0;
        const size_t length = text_character(all, at, &code);
        if (length == 0 || code < ' ' || (code >= 0x7f && code < 0xa0)) {
            text[at++] = '?';
        } else {
            at += length;
        }
    }
}

void statement_clean(struct statement *s)
{
    statement_clean_text(s->key_name, sizeof s->key_name);
    statement_clean_text(s->caller, sizeof s->caller);
    statement_clean_text(s->role, sizeof s->role);
    statement_clean_text(s->accessor, sizeof s->accessor);
    statement_clean_text(s->operation, sizeof s->operation);
    statement_clean_text(s->request_id, sizeof s->request_id);
}
