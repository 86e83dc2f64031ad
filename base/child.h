/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, starts and waits for other programs. Thread-safe. */
#ifndef RINGKEEP_BASE_CHILD_H
#define RINGKEEP_BASE_CHILD_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define CHILD_NO_TIMEOUT UINT64_MAX
#define CHILD_EXTRA_FD 3

struct child_options {
    const char *const *argv;
    char *const *environment; /* NULL to inherit */
    const char *directory;    /* NULL to inherit */
    int stdio[3];             /* -1 to inherit */
    /* For the daemon: does not search PATH, unblocks all signals, discards standard error and
     * closes all other descriptors. */
    bool isolated;
    bool own_session; /* no PATH search and no terminal; kill(-pid) reaches its children */
    int extra;        /* if positive, a descriptor that the child gets as CHILD_EXTRA_FD */
    int second_extra; /* if above CHILD_EXTRA_FD, one that follows `extra` in the child */
};

/* Returns 0, or an errno value if the program could not be executed. */
int child_start(const struct child_options *options, pid_t *pid);
/* Reaps the child. Returns false if it was killed because the timeout expired. `status` may be
 * NULL, and is unchanged if there is no such child. */
bool child_wait(pid_t pid, uint64_t timeout_ms, int *status);

/* Runs a program to its end with these bytes, at most PIPE_BUF, as its standard input. Returns
 * whether it succeeded. */
bool child_run(const char *const *argv, const void *input, size_t size);

/* Finds the directory of the running executable. On failure, `out` is unchanged. */
bool program_directory(char out[PATH_MAX]);
/* Looks for an executable beside the running one, and then in the directory `relative` to it. On
 * failure, `out` is the last path tried. */
bool program_find_sibling(const char *name, const char *relative, char *out, size_t capacity);

#endif
