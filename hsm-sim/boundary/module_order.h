/* SPDX-License-Identifier: Apache-2.0 */
/* The messages between a worker and the launcher. A request is a slot and a serial number, which is
 * 0 to only kill. The reply repeats it and carries the descriptor. */
#ifndef RINGKEEP_HSM_SIM_BOUNDARY_MODULE_ORDER_H
#define RINGKEEP_HSM_SIM_BOUNDARY_MODULE_ORDER_H

#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

struct order {
    uint64_t slot, serial;
};

struct delivery {
    struct order order;
    struct iovec io;
    struct msghdr message;
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(int))];
};

static inline void delivery_init(struct delivery *d)
{
    memset(d, 0, sizeof *d);
    d->io = (struct iovec){ &d->order, sizeof d->order };
    d->message = (struct msghdr){ .msg_iov = &d->io,
                                  .msg_iovlen = 1,
                                  .msg_control = d->control,
                                  .msg_controllen = sizeof d->control };
}

#endif
