/* SPDX-License-Identifier: Apache-2.0 */
/* Walks through text by its characters, and asks the system for their widths. */
#include "cli/screen.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/command.h"
#include "base/os/width.h"
#include "base/text.h"

/* Reads the first character of a text that is not empty, and sets *used to its size. Returns '?'
 * for a byte that is not UTF-8, a control, a line separator, and a direction override or isolate.
 */
static uint32_t next_shown(const char *text, size_t size, size_t *used)
{
    uint32_t c = 0;
    *used = text_character(bytes_of(text, size), 0, &c);
    if (*used == 0) {
        *used = 1;
        return '?';
    }
    const bool acts = c < 0x20 || (c >= 0x7f && c <= 0x9f) || (c >= 0x2028 && c <= 0x202e) ||
                      (c >= 0x2066 && c <= 0x2069);
    return acts ? '?' : c;
}

size_t screen_columns(FILE *out)
{
    const size_t columns = os_terminal_columns(fileno(out));
    return columns == 0 ? SCREEN_COLUMNS : columns;
}

size_t screen_width(const char *text, size_t size)
{
    size_t width = 0;
    for (size_t at = 0, used = 0; at < size; at += used) {
        width += os_character_width(next_shown(text + at, size - at, &used));
    }
    return width;
}

void screen_put(FILE *out, const char *text, size_t size)
{
    for (size_t at = 0, used = 0; at < size; at += used) {
        if (next_shown(text + at, size - at, &used) == '?') {
            (void)fputc('?', out);
        } else {
            (void)fprintf(out, "%.*s", (int)used, text + at);
        }
    }
}

static void put_lines(FILE *out, const char *text)
{
    while (*text != '\0') {
        const size_t size = strcspn(text, "\n");
        screen_put(out, text, size);
        text += size;
        if (*text == '\n') {
            (void)fputc(*text++, out);
        }
    }
}

void screen_printf(FILE *out, const char *format, ...)
{
    va_list arguments;
    char *text = NULL;
    va_start(arguments, format);
    if (!os_is_terminal(fileno(out))) {
        (void)vfprintf(out, format, arguments);
    } else if (vasprintf(&text, format, arguments) >= 0) {
        put_lines(out, text);
        free(text);
    }
    va_end(arguments);
}

void screen_put_padded(FILE *out, const char *text, size_t width)
{
    const size_t size = strlen(text), used = screen_width(text, size);
    screen_put(out, text, size);
    (void)fprintf(out, "%*s", (int)(width > used ? width - used : 0), "");
}
