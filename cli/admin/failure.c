/* SPDX-License-Identifier: Apache-2.0 */
/* Formats the text of a failure. */
#include "cli/admin/failure.h"

#include <errno.h>
#include <stdio.h>

#include "base/syserr.h"

void output_clean(char *text)
{
    for (char *at = text; *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == 0x7f) {
            *at = '?';
        }
    }
}

enum err failure_set_list(struct failure *f, enum err e, const char *format, va_list arguments)
{
    const bool full = e == ERR_IO && syserr_is_full(errno); /* which is not an internal error */
    (void)vsnprintf(f->text, sizeof f->text, format, arguments);
    output_clean(f->text);
    REQUIRE(!full, ERR_FULL);
    return e;
}

enum err failure_set(struct failure *f, enum err e, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    e = failure_set_list(f, e, format, arguments);
    va_end(arguments);
    return e;
}
