/* SPDX-License-Identifier: Apache-2.0 */
/* Quotes words for a POSIX shell. */
#include "client/cli/shell_word.h"

#include <string.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/"

static void put_quoted(FILE *out, const char *text, const char *apostrophe)
{
    (void)fputc('\'', out);
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == '\'') {
            (void)fprintf(out, "'%s'", apostrophe);
        } else {
            (void)fputc(*c, out);
        }
    }
    (void)fputc('\'', out);
}

void shell_word_put(FILE *out, const char *text)
{
    if (text[strspn(text, PLAIN)] == '\0') {
        (void)fputs(text, out);
        return;
    }
    put_quoted(out, text, "\\'");
}

void shell_word_put_remote(FILE *out, const char *text)
{
    if (text[strspn(text, PLAIN ":")] == '\0') {
        (void)fputs(text, out);
        return;
    }
    (void)fputs("\\'", out);
    put_quoted(out, text, "\"'\\''\"");
    (void)fputs("\\'", out);
}
