/* SPDX-License-Identifier: Apache-2.0 */
/* Text files as people and their editors save them: with a byte-order mark, in UTF-16,
 * with the line ends of Windows or of old Macs. All that Ringkeep reads as text passes
 * here first. */
#ifndef RINGKEEP_BASE_TEXT_H
#define RINGKEEP_BASE_TEXT_H

#include "base/bytes.h"

/* In place: UTF-8 without a mark, each line ended by \n alone, and a zero after the last
 * byte that is not counted. Bytes that are no text of these kinds stay as they are. limit:
 * of the result. ERR_DATA_INVALID with *why, a sentence's end: "is UTF-32: save it as .." */
enum err text_clean(struct buf *text, size_t limit, const char **why) MUST_USE;

static inline bool text_is_blank(char c)
{
    return c == ' ' || c == '\t';
}
/* Cuts blanks at both ends, in place; also those that do not break a line, which come with
 * text copied from a page. */
char *text_trim(char *text);
/* Cuts a comment that begins with a semicolon, as INI files have them: one that is outside the
 * leading quotes, and first, last or beside a blank. In place; returns the text trimmed. */
char *text_cut_semicolon(char *text);
/* Without the double quotes around it, if it has them; in place. */
char *text_unquote(char *text);

#endif
