/* SPDX-License-Identifier: Apache-2.0 */
/* Both ends of the launcher's socket. A request is a slot and a serial number, which is 0 to only
 * kill. The reply repeats it and carries the descriptor. */
#include "hsm-sim/launcher/run_modules.h"
#include "hsm-sim/limits.h"

#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define PROGRAM "ringkeep-module"

struct order {
    uint64_t slot, serial;
};

struct delivery {
    struct order order;
    struct iovec io;
    struct msghdr message;
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(int))];
};

static void delivery_init(struct delivery *d)
{
    memset(d, 0, sizeof *d);
    d->io = (struct iovec){ &d->order, sizeof d->order };
    d->message = (struct msghdr){ .msg_iov = &d->io,
                                  .msg_iovlen = 1,
                                  .msg_control = d->control,
                                  .msg_controllen = sizeof d->control };
}

static void reap(const struct module_launcher *l, pid_t *pid)
{
    int status = 0;
    if (*pid > 0 && waitpid(*pid, &status, WNOHANG) != 0) {
        l->on_end(PROGRAM, *pid, status);
        *pid = 0;
    }
}

static void end(const struct module_launcher *l, pid_t *pid)
{
    int status = 0;
    reap(l, pid);
    if (*pid > 0) {
        (void)kill(*pid, SIGKILL);
        (void)waitpid(*pid, &status, 0);
        if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGKILL) {
            l->on_end(PROGRAM, *pid, status);
        }
    }
    *pid = 0;
}

void module_launcher_close(struct module_launcher *l)
{
    for (unsigned i = 0; i < LIMIT_MODULE_PROCESSES; i++) {
        end(l, &l->pid[i]);
    }
    if (l->own > 0) {
        (void)close(l->own);
        (void)close(l->given);
    }
    l->own = l->given = 0;
}

bool module_launcher_open(struct module_launcher *l)
{
    int pair[2];
    module_launcher_close(l);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0) {
        return false;
    }
    l->own = pair[0];
    l->given = pair[1];
    return true;
}

static void start(struct module_launcher *l, struct order order, struct run_child child)
{
    const struct cmsghdr head = { .cmsg_len = CMSG_LEN(sizeof(int)),
                                  .cmsg_level = SOL_SOCKET,
                                  .cmsg_type = SCM_RIGHTS };
    char name[] = PROGRAM;
    char *const argv[] = { name, NULL };
    struct delivery d;
    int pair[2];
    if (child.bin_fd < 0 || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
        (void)send(l->own, &order, sizeof order, MSG_NOSIGNAL);
        return;
    }
    child.name = name;
    child.argv = argv;
    child.environment = &argv[1];
    child.fds = &pair[1];
    child.count = 1;
    l->pid[order.slot] = run_child_start(&child);
    delivery_init(&d);
    d.order = order;
    memcpy(d.control, &head, sizeof head);
    memcpy(d.control + CMSG_LEN(0), &pair[0], sizeof(int));
    (void)sendmsg(l->own, &d.message, MSG_NOSIGNAL);
    (void)close(pair[0]);
    (void)close(pair[1]);
}

void module_launcher_serve(struct module_launcher *l, struct run_child child)
{
    struct order order;
    for (unsigned i = 0; i < LIMIT_MODULE_PROCESSES; i++) {
        reap(l, &l->pid[i]);
    }
    if (l->own > 0 && recv(l->own, &order, sizeof order, 0) == (ssize_t)sizeof order &&
        order.slot < LIMIT_MODULE_PROCESSES) {
        end(l, &l->pid[order.slot]);
        if (order.serial != 0) {
            start(l, order, child);
        }
    }
}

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
