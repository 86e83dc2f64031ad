/* SPDX-License-Identifier: Apache-2.0 */
/* Remote access to a member's admin socket. --via COMMAND starts COMMAND and uses its standard
 * input and output as the socket; at the other end, `ringkeep relay` connects its own to the real
 * socket. Passwords are sealed to the core before they leave this process, so neither COMMAND nor
 * any machine in between learns them. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/child.h"
#include "client/cli/internal.h"

#define CHUNK 16384u
#define END_MS 2000u /* time for COMMAND to exit after its input is closed */

static enum err make_pair(struct cli *s, int out[2])
{
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, out) != 0) {
        return cli_error(s, ERR_IO, "--via: %s", strerror(errno));
    }
    return ERR_OK;
}

enum err admin_relay_open(struct cli *s, struct admin_relay *out)
{
    int pair[2] = { -1, -1 };
    TRY(make_pair(s, pair));
    const char *const argv[] = { "/bin/sh", "-c", s->options.via, "sh", NULL };
    const struct child_options child = { .argv = argv, .stdio = { pair[1], pair[1], -1 } };
    pid_t pid = 0;
    const int error = child_start(&child, &pid);
    (void)close(pair[1]);
    if (error != 0) {
        (void)close(pair[0]);
        return cli_error(s, ERR_IO, "--via: %s", strerror(error));
    }
    *out = (struct admin_relay){ pair[0], pid };
    return ERR_OK;
}

void admin_relay_close(struct admin_relay *r)
{
    (void)close(r->fd);
    if (r->command > 0) {
        (void)child_wait(r->command, END_MS, NULL);
    }
    *r = (struct admin_relay){ -1, 0 };
}

/* -- ringkeep relay -- */

/* Copies one chunk. Returns false when either side has closed. */
static bool copy_chunk(int from, int to)
{
    char chunk[CHUNK];
    const ssize_t got = read(from, chunk, sizeof(chunk));
    if (got < 0 && errno == EINTR) {
        return true;
    }
    for (ssize_t done = 0; done < got;) {
        const ssize_t n = write(to, chunk + done, (size_t)(got - done));
        if (n < 0 && errno != EINTR) {
            return false;
        }
        done += n > 0 ? n : 0;
    }
    return got > 0;
}

enum err cli_relay(struct cli *s)
{
    int listener = -1;
    if (s->options.via != NULL) {
        return cli_error(s, ERR_USAGE,
                         "relay is the remote end of --via, so it does not accept --via");
    }
    (void)signal(SIGPIPE, SIG_IGN);
    TRY(admin_socket_connect(s, &listener));
    struct pollfd p[2] = { { STDIN_FILENO, POLLIN, 0 }, { listener, POLLIN, 0 } };
    bool open = true;
    while (open && (poll(p, 2, -1) > 0 || errno == EINTR)) {
        open = (p[0].revents == 0 || copy_chunk(STDIN_FILENO, listener)) &&
               (p[1].revents == 0 || copy_chunk(listener, STDOUT_FILENO));
    }
    (void)close(listener);
    return ERR_OK;
}
