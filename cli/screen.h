/* SPDX-License-Identifier: Apache-2.0 */
/* Measures and prints text as a terminal shows it. */
#ifndef RINGKEEP_CLI_SCREEN_H
#define RINGKEEP_CLI_SCREEN_H

#include <stdio.h>

#define SCREEN_COLUMNS 100u /* assumed for a terminal that does not report its size */

size_t screen_columns(FILE *out);
/* The columns that screen_put fills with these bytes. */
size_t screen_width(const char *text, size_t size);
/* Prints '?' for bytes that are not UTF-8, and for characters that control the terminal or reorder
 * the rest of the line. */
void screen_put(FILE *out, const char *text, size_t size);
/* Works like fprintf, but a terminal gets each line through screen_put. For messages that contain
 * labels. */
void screen_printf(FILE *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints all of the text, and then spaces up to this width. */
void screen_put_padded(FILE *out, const char *text, size_t width);

#endif
