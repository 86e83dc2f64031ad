/* SPDX-License-Identifier: Apache-2.0 */
/* Ports for members in a test; see cluster.h. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "tests/lib/kit/cluster.h"

enum { FIRST_PORT = 10000, BLOCKS = 500, BLOCK_PORTS = 40 };

/* A block of ports is this process's while it has the block's name among the abstract sockets. */
static unsigned take_block(void)
{
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    for (unsigned i = 0; i < BLOCKS; i++) {
        const unsigned first = FIRST_PORT + ((unsigned)getpid() + i) % BLOCKS * BLOCK_PORTS;
        struct sockaddr_un name = { .sun_family = AF_UNIX };
        (void)snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "ringkeep-test-ports-%u", first);
        if (bind(fd, (const struct sockaddr *)&name, sizeof name) == 0) {
            return first;
        }
    }
    abort();
}

/* A block for each process: tests run side by side, and what the kernel calls free another
 * may have taken by the time it is used. The port after a member's peer port is its transfer port. */
unsigned cluster_kit_port(void)
{
    static unsigned first, calls;
    first = first != 0 ? first : take_block();
    return first + 2 * calls++ % BLOCK_PORTS;
}
