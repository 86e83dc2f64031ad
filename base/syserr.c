/* SPDX-License-Identifier: Apache-2.0 */
/* Records each thread's last failed system call, so that an ERR_IO can be reported with its
 * cause. */
#include "base/syserr.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/os/libc.h"

static _Thread_local struct {
    bool pending;
    int code;
    char text[SYSERR_TEXT];
} last;

/* A long path is truncated; the reason never is. */
__attribute__((format(printf, 2, 0))) static enum err record(int code,
                                                             const char *format,
                                                             va_list arguments)
{
    char operation[SYSERR_TEXT - 112], reason[96];
    (void)vsnprintf(operation, sizeof operation, format, arguments);
    (void)snprintf(last.text, sizeof last.text, "cannot %s%s%.96s", operation,
                   code == 0 ? "" : ": ",
                   code == 0 ? "" : libc_error_text(code, reason, sizeof reason));
    last.pending = true;
    last.code = code;
    errno = code;
    return ERR_IO;
}

enum err syserr(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const enum err e = record(errno, format, arguments);
    va_end(arguments);
    return e;
}

enum err syserr_code(int code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const enum err e = record(code < 0 ? -code : code, format, arguments);
    va_end(arguments);
    return e;
}

const char *syserr_text(enum err e)
{
    const bool known = e == ERR_IO && last.pending;
    last.pending = false;
    if (known) {
        return last.text;
    }
    return err_text(e);
}

void syserr_clear(void)
{
    last.pending = false;
}

bool syserr_is_full(int code)
{
    return code == ENOSPC || code == EDQUOT;
}

enum err syserr_classify(enum err e)
{
    if (e == ERR_IO && last.pending && syserr_is_full(last.code)) {
        return ERR_FULL;
    }
    return e;
}
