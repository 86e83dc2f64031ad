/* SPDX-License-Identifier: Apache-2.0 */
/* Adds the notes of a narrowed template, and recognizes a member's explanation of them. */
#include "client/base/narrowing.h"

#include <string.h>

#include "client/base/text.h"

enum err client_narrowing_add(struct buf *list, uint32_t type, enum narrowing_cause cause)
{
    return narrowing_add(list, narrowing_note(type, cause));
}

bool client_narrowing_explains(void)
{
    return strncmp(client_text_get(), NARROWING_LEAD, strlen(NARROWING_LEAD)) == 0;
}
