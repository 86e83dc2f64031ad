/* SPDX-License-Identifier: Apache-2.0 */
/* Word wrapping for help and status. */
#include <string.h>

#include "cli/internal.h"

void output_wrapped(FILE *out, size_t column, size_t indent, const char *text)
{
    bool first = true; /* the next word starts a line */
    if (column > indent) {
        (void)fputc('\n', out);
        column = 0;
    }
    for (text += strspn(text, " "); *text != '\0'; text += strspn(text, " ")) {
        const size_t size = strcspn(text, " ");
        if (!first && column + 1 + size > OUTPUT_WIDTH) {
            (void)fputc('\n', out);
            column = 0;
            first = true;
        }
        const size_t gap = first ? indent - column : 1;
        (void)fprintf(out, "%*s%.*s", (int)gap, "", (int)size, text);
        column += gap + size;
        text += size;
        first = false;
    }
    (void)fputc('\n', out);
}
