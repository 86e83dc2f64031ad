/* SPDX-License-Identifier: Apache-2.0 */
/* Remote access to a member's admin socket. --via COMMAND starts COMMAND and uses its standard
 * input and output as the socket; at the other end, `ringkeep relay` connects its own to the real
 * socket. Passwords are sealed to the core before they leave this process, so neither COMMAND nor
 * any machine in between learns them. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "cli/internal.h"

#define CHUNK 16384u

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
        if (n > 0) {
            done += n;
        }
    }
    return got > 0;
}

enum err cli_relay(struct cli *s)
{
    struct admin_relay member;
    if (s->options.via != NULL) {
        return cli_error(s, ERR_USAGE,
                         "relay is the remote end of --via, so it does not accept --via");
    }
    (void)signal(SIGPIPE, SIG_IGN);
    TRY(admin_socket_hold(s, &member));
    const int listener = member.fd;
    struct pollfd p[2] = { { STDIN_FILENO, POLLIN, 0 }, { listener, POLLIN, 0 } };
    bool open = true;
    while (open && (poll(p, 2, -1) > 0 || errno == EINTR)) {
        open = (p[0].revents == 0 || copy_chunk(STDIN_FILENO, listener)) &&
               (p[1].revents == 0 || copy_chunk(listener, STDOUT_FILENO));
    }
    (void)close(listener);
    return ERR_OK;
}
