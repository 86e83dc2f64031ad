/* SPDX-License-Identifier: Apache-2.0 */
/* A worker's end of its socket to the launcher. */
#include "hsm-sim/core/worker/module_launch.h"

#include <poll.h>
#include <unistd.h>

#include "hsm-sim/boundary/module_order.h"
#include "hsm-sim/limits.h"

int module_launch(int launcher, unsigned slot)
{
    static uint64_t serial;
    const struct order order = { slot, ++serial };
    struct pollfd wait = { launcher, POLLIN, 0 };
    if (send(launcher, &order, sizeof order, MSG_NOSIGNAL) < 0) {
        return -1;
    }
    while (poll(&wait, 1, LIMIT_MODULE_MS) > 0) {
        struct delivery d;
        int fd = -1;
        delivery_init(&d);
        if (recvmsg(launcher, &d.message, 0) <= 0) {
            break;
        }
        if (d.message.msg_controllen >= CMSG_LEN(sizeof fd)) {
            memcpy(&fd, d.control + CMSG_LEN(0), sizeof fd);
        }
        if (d.order.serial == order.serial) {
            return fd;
        }
        if (fd >= 0) { /* the late reply to an earlier request */
            (void)close(fd);
        }
    }
    return -1;
}

void module_kill(int launcher, unsigned slot)
{
    const struct order order = { slot, 0 };
    (void)send(launcher, &order, sizeof order, MSG_NOSIGNAL);
}
