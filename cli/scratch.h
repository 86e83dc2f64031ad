/* SPDX-License-Identifier: Apache-2.0 */
/* Programs that run only as long as a command does, such as the member of a drill. A supervisor
 * process starts them, and stops them and removes their directory however the command ends. */
#ifndef RINGKEEP_CLI_SCRATCH_H
#define RINGKEEP_CLI_SCRATCH_H

#include "cli/internal.h"

#define SCRATCH_PROGRAMS 2u
#define SCRATCH_PORTS 6u

struct scratch_program {
    const char *const *argv;
    const char *log; /* the file for its output */
};
struct scratch {
    int control_fd; /* closing it tells the supervisor that the command has ended */
    pid_t supervisor;
    int port_fd[SCRATCH_PORTS];
    size_t port_count;
};

/* Forks the supervisor, so call this before reading any secret. `directory` is removed at the end,
 * or now if this fails, unless it is NULL. */
enum err scratch_begin(struct cli *s,
                       struct scratch *x,
                       const char *directory,
                       const struct scratch_program programs[SCRATCH_PROGRAMS]) MUST_USE;
/* Reserves a loopback port until the end: *port if that is free and not 0, and otherwise any. */
enum err scratch_port(struct cli *s, struct scratch *x, uint16_t *port) MUST_USE;
/* Reserves the client, peer and admin ports, and writes a member's ringkeepd.conf to `path`. */
enum err scratch_member(struct cli *s,
                        struct scratch *x,
                        const char *path,
                        const char *name,
                        uint16_t port[3]) MUST_USE;
void scratch_start_next(struct scratch *x);
/* Waits up to timeout_ms (-1: without limit) for a program to end, and says whether one has. */
bool scratch_has_ended(const struct scratch *x, int timeout_ms);
/* Waits for a Unix socket to accept connections. False if that takes long or a program ends. */
bool scratch_await_socket(const struct scratch *x, const char *path);
/* Returns once the programs and the directory are gone. A signal handler may call it. */
void scratch_end(struct scratch *x);

#endif
