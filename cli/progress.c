/* SPDX-License-Identifier: Apache-2.0 */
/* Draws the progress line with carriage returns and spaces only, so that any terminal shows it. */
#include "cli/progress.h"

#include <errno.h>

#include "base/clock.h"
#include "base/os/command.h"
#include "client/base/limits.h"

#define MIB 1048576.0

static struct {
    FILE *terminal; /* NULL while no line is visible */
    int width;
} visible;

static void draw(const struct progress *p, uint64_t done)
{
    char amount[64], share[16] = "", line[128];
    const double scale = p->unit == NULL ? MIB : 1;
    const int digits = p->unit == NULL ? 1 : 0;
    if (p->total > 0 && done <= p->total) {
        (void)snprintf(amount, sizeof(amount), "%.*f of %.*f", digits, (double)done / scale, digits,
                       (double)p->total / scale);
        (void)snprintf(share, sizeof(share), " (%d%%)",
                       (int)(100 * (double)done / (double)p->total));
    } else {
        (void)snprintf(amount, sizeof(amount), "%.*f", digits, (double)done / scale);
    }
    (void)snprintf(line, sizeof(line), "%.32s: %s %.12s%s", p->what, amount,
                   p->unit == NULL ? "MiB" : p->unit, share);
    visible.terminal = p->s->err;
    visible.width = fprintf(visible.terminal, "\r%-*s", visible.width, line) - 1;
    (void)fflush(visible.terminal);
}

bool progress_show(struct progress *p, uint64_t done)
{
    const int saved = errno; /* the caller may be about to report it */
    const bool shows =
        p->s->attempt == NULL && (visible.terminal != NULL || os_is_terminal(fileno(p->s->err)));
    uint64_t now_ms = 0;
    if (shows) {
        now_ms = clock_mono_ms(clock_system());
    }
    if (shows && (p->drawn_ms == 0 || now_ms - p->drawn_ms >= LIMIT_PROGRESS_MS)) {
        p->drawn_ms = now_ms;
        draw(p, done);
    }
    errno = saved;
    return shows;
}

void progress_clear(void)
{
    if (visible.terminal == NULL) {
        return;
    }
    const int saved = errno;
    (void)fprintf(visible.terminal, "\r%*s\r", visible.width, "");
    (void)fflush(visible.terminal);
    visible.terminal = NULL;
    visible.width = 0;
    errno = saved;
}

void progress_end(struct progress *p)
{
    (void)p;
    progress_clear();
}

uint64_t progress_file_size(int fd)
{
    uint64_t size = 0;
    if (os_file_size(fd, &size)) {
        return size;
    }
    return 0;
}
