/* SPDX-License-Identifier: Apache-2.0 */
/* One line of progress on standard error, if that is a terminal. The line is redrawn in place and
 * erased when the work ends or cli_error reports a failure. One at a time, on the main thread. */
#ifndef RINGKEEP_CLI_PROGRESS_H
#define RINGKEEP_CLI_PROGRESS_H

#include "cli/cli.h"

struct progress {
    struct cli *s;
    const char *what; /* the activity, such as "Uploading" */
    const char *unit; /* such as "rows"; NULL for bytes, which are shown as MiB */
    uint64_t total;   /* 0 if unknown */
    uint64_t drawn_ms;
};
/* Redraws the line at a limited rate, so it may be called for every chunk. Returns false if
 * progress cannot be shown. */
bool progress_show(struct progress *p, uint64_t done);
/* Erases the line, if there is one. */
void progress_clear(void);
void progress_end(struct progress *p);
#define PROGRESS_SCOPED __attribute__((cleanup(progress_end))) struct progress
/* The size of a regular file, as a total; 0 for anything else. */
uint64_t progress_file_size(int fd);

#endif
