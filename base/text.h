/* SPDX-License-Identifier: Apache-2.0 */
/* Normalizes text files as editors save them: with a byte order mark, in UTF-16, or with Windows or
 * classic Mac line endings. All text that Ringkeep reads passes through here first. */
#ifndef RINGKEEP_BASE_TEXT_H
#define RINGKEEP_BASE_TEXT_H

#include "base/bytes.h"

/* Converts in place to UTF-8 without a byte order mark, with \n line endings and a trailing NUL
 * that the size does not count. Bytes in no recognized encoding are left unchanged. `limit` bounds
 * the result. On ERR_DATA_INVALID, *why is the end of a sentence, such as "is UTF-32: save it as
 * ..". */
enum err text_clean(struct buf *text, size_t limit, const char **why) MUST_USE;
/* Removes the zero bytes in place, and returns the new size. Only for recognizing what to refuse.
 */
size_t text_drop_zeros(struct buf *text);

/* Decodes the UTF-8 character at text.data[at]. Returns its size, or 0 if it is invalid (RFC 3629).
 */
size_t text_character(struct bytes text, size_t at, uint32_t *out);
bool text_is_utf8(struct bytes text);
/* Copies as many whole characters as fit with a NUL. Control characters and bytes that are not
 * UTF-8 become '?'. Returns out. */
char *text_printable(struct bytes text, char *out, size_t capacity);

static inline bool text_is_blank(char c)
{
    return c == ' ' || c == '\t';
}
/* Whether the text contains an ASCII control character. */
static inline bool text_has_control(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < ' ' || text.data[i] == 0x7f) {
            return true;
        }
    }
    return false;
}
/* Compares two elements of an array of strings, for qsort and bsearch. */
static inline int text_order(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}
/* Trims blanks from both ends in place, including the non-breaking spaces that come with text
 * copied from a web page. */
char *text_trim(char *text);
/* Removes an INI-style comment in place and returns the trimmed text. A semicolon starts a comment
 * if it is outside the leading quotes and is first, last or next to a blank. */
char *text_cut_semicolon(char *text);
/* Removes surrounding double quotes, if any, in place. */
char *text_unquote(char *text);

#endif
