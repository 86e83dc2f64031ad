/* SPDX-License-Identifier: Apache-2.0 */
/* Prints a command's messages on standard error, and keeps its last error for --json. */
#include <errno.h>
#include <stdlib.h>

#include "cli/internal.h"
#include "cli/progress.h"
#include "cli/screen.h"

static struct failure last;

__attribute__((format(printf, 3, 0))) static void say(const struct cli *s,
                                                      const char *prefix,
                                                      const char *format,
                                                      va_list arguments)
{
    const int saved = errno; /* the caller may be about to report it */
    char *text = NULL;
    if (vasprintf(&text, format, arguments) >= 0) {
        screen_printf(s->err, "%s%s\n", prefix, text);
        free(text);
    }
    errno = saved;
}

void cli_warning(const struct cli *s, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(s, CLI_WARNING, format, arguments);
    va_end(arguments);
}

void cli_note(const struct cli *s, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(s, CLI_NOTE, format, arguments);
    va_end(arguments);
}

void cli_remark(const struct cli *s, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(s, CLI_REMARK, format, arguments);
    va_end(arguments);
}

enum err cli_error(struct cli *s, enum err e, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    e = failure_set_list(s->attempt != NULL ? s->attempt : &last, e, format, arguments);
    va_end(arguments);
    if (s->attempt == NULL) {
        progress_clear();
        screen_printf(s->err, CLI_REMARK "%s\n", last.text);
    }
    return e;
}

enum err cli_report(struct cli *s, enum err e, const struct failure *f)
{
    if (e == ERR_OK || f->text[0] == '\0') {
        return e;
    }
    return cli_error(s, e, "%s", f->text);
}

enum err cli_checked_as(struct cli *s, int error, const char *what)
{
    if (error == ERR_OK) {
        return ERR_OK;
    }
    return client_use_fail(s, (enum err)error, what);
}

enum err cli_checked(struct cli *s, int error)
{
    return cli_checked_as(s, error, s->command->name);
}

enum err cli_attempt(struct cli *s, enum err (*work)(void *arg), void *arg, struct failure *out)
{
    struct failure *outer = s->attempt;
    out->text[0] = '\0';
    s->attempt = out;
    const enum err e = work(arg);
    s->attempt = outer;
    return e;
}

const char *cli_last_error(void)
{
    return last.text;
}

void cli_forget_error(void)
{
    last.text[0] = '\0';
}
