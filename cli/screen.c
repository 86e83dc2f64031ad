/* SPDX-License-Identifier: Apache-2.0 */
/* Widths come from a short table, because wcwidth needs a locale and Windows lacks it. A script
 * that the table omits counts one column for each character. */
#include "cli/screen.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/command.h"
#include "base/text.h"

enum look { COMBINING, NARROW, WIDE, REPLACED };
static const struct {
    uint32_t first, last;
    enum look look;
} ranges[] = {
    { 0x0000, 0x001f, REPLACED },  /* C0 controls */
    { 0x007f, 0x009f, REPLACED },  /* DEL and C1 controls */
    { 0x0300, 0x036f, COMBINING }, /* accents */
    { 0x064b, 0x065f, COMBINING }, /* Arabic vowels */
    { 0x0e31, 0x0e31, COMBINING }, /* Thai vowels and tones */
    { 0x0e34, 0x0e3a, COMBINING }, { 0x0e47, 0x0e4e, COMBINING },
    { 0x1100, 0x115f, WIDE },      /* Hangul's leading consonants */
    { 0x1160, 0x11ff, COMBINING }, /* the rest of a Hangul syllable */
    { 0x200b, 0x200f, COMBINING }, /* joiners and direction marks */
    { 0x2028, 0x202e, REPLACED },  /* line separators and direction overrides */
    { 0x2066, 0x2069, REPLACED },  /* direction isolates */
    { 0x20d0, 0x20ff, COMBINING }, /* marks for symbols */
    { 0x2705, 0x2705, WIDE },      /* check mark */
    { 0x274c, 0x274c, WIDE },      /* cross mark */
    { 0x2e80, 0x3098, WIDE },      /* Chinese, Japanese and Korean */
    { 0x3099, 0x309a, COMBINING }, { 0x309b, 0xa4cf, WIDE },
    { 0xac00, 0xd7a3, WIDE },      { 0xf900, 0xfaff, WIDE },
    { 0xfe00, 0xfe0f, COMBINING }, /* variation selectors */
    { 0xfe30, 0xfe6f, WIDE },      /* vertical, small and full-width forms */
    { 0xff01, 0xff60, WIDE },      { 0xffe0, 0xffe6, WIDE },
    { 0x1f300, 0x1faff, WIDE }, /* emoji */
    { 0x20000, 0x3ffff, WIDE }, /* rare ideographs */
};

/* Classifies the first character of a text that is not empty, and sets *used to its size. */
static enum look next_look(const char *text, size_t size, size_t *used)
{
    uint32_t code = 0;
    *used = text_character(bytes_of(text, size), 0, &code);
    if (*used == 0) {
        *used = 1;
        return REPLACED;
    }
    for (size_t i = 0; i < sizeof ranges / sizeof ranges[0] && code >= ranges[i].first; i++) {
        if (code <= ranges[i].last) {
            return ranges[i].look;
        }
    }
    return NARROW;
}

size_t screen_columns(FILE *out)
{
    const size_t columns = os_terminal_columns(fileno(out));
    return columns == 0 ? SCREEN_COLUMNS : columns;
}

size_t screen_width(const char *text, size_t size)
{
    static const size_t widths[] = { [COMBINING] = 0, [NARROW] = 1, [WIDE] = 2, [REPLACED] = 1 };
    size_t width = 0;
    for (size_t at = 0, used = 0; at < size; at += used) {
        width += widths[next_look(text + at, size - at, &used)];
    }
    return width;
}

void screen_put(FILE *out, const char *text, size_t size)
{
    for (size_t at = 0, used = 0; at < size; at += used) {
        if (next_look(text + at, size - at, &used) == REPLACED) {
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
