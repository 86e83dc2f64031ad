/* SPDX-License-Identifier: Apache-2.0 */
/* Starts, kills and reaps module processes at a worker's request. */
#include "hsm-sim/launcher/run_modules.h"
#include "hsm-sim/boundary/module_order.h"
#include "hsm-sim/limits.h"

#include <signal.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define PROGRAM "ringkeep-module"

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
