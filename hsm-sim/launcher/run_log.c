/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the output of the launcher's children from pipes to their log files. One thread. */
#include "hsm-sim/launcher/run_log.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"

#define CHUNK 65536u

void run_log_open(const struct run_setup *s, const char *name, struct run_log *out)
{
    int ends[2];
    *out = (struct run_log){ .name = name, .file = -1, .from = -1 };
    if (run_setup_logs_to_stderr(s)) {
        out->to = run_setup_log(s, name);
        return;
    }
    /* The pipe is non-blocking, so a child loses a line instead of stalling when it is full. */
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        run_setup_refuse("cannot create", "a pipe for the log");
    }
    out->file = run_setup_log(s, name);
    out->from = ends[0];
    out->to = ends[1];
}

void run_log_drain(const struct run_log *l)
{
    static char chunk[CHUNK];
    ssize_t n = 0;
    while (l->from >= 0 && (n = read(l->from, chunk, sizeof chunk)) > 0) {
        (void)!file_write(l->file, bytes_of(chunk, (size_t)n));
        if (n < (ssize_t)sizeof chunk) {
            return;
        }
    }
}

bool run_log_reopen(const struct run_setup *s, struct run_log *l)
{
    if (l->file < 0) {
        return true;
    }
    run_log_drain(l);
    const int file = run_setup_log_try(s, l->name);
    if (file < 0) {
        return false;
    }
    (void)close(l->file);
    l->file = file;
    return true;
}
