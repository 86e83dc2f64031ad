/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the characters and the length of a transit name. */
#include "client/named/transit_name.h"

#include "client/include/ringkeep.h"

static bool is_word(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

bool named_is_transit_name(const char *name)
{
    size_t size = 0;
    while (is_word(name[size]) || name[size] == '.' || name[size] == '-') {
        size++;
    }
    return size > 0 && size <= RINGKEEP_NAME_MAX && name[size] == '\0' && is_word(name[0]) &&
           is_word(name[size - 1]);
}
