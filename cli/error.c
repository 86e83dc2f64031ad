/* SPDX-License-Identifier: Apache-2.0 */
/* Reports a command's errors on standard error, and keeps the last one for --json. */
#include "cli/cli.h"
#include "cli/progress.h"
#include "cli/screen.h"

static struct failure last;

enum err cli_error(struct cli *s, enum err e, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    e = failure_set_list(s->attempt != NULL ? s->attempt : &last, e, format, arguments);
    va_end(arguments);
    if (s->attempt == NULL) {
        progress_clear();
        screen_printf(s->err, "ringkeep: %s\n", last.text);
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
