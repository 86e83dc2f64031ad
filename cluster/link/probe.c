/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a TCP connection at intervals, and resets it without sending anything. */
#include "cluster/link/probe.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <unistd.h>

#include "cluster/limits.h"

static void finish(struct probe *p, bool failed)
{
    (void)close(p->fd);
    p->pending = false;
    p->failed = failed;
}

void probe_stop(struct probe *p)
{
    if (p->pending) {
        finish(p, false);
    }
    *p = (struct probe){ 0 };
}

void probe_aim(struct probe *p, const struct sockaddr_storage *address, unsigned offset)
{
    p->to = *address;
    in_port_t *port = &((struct sockaddr_in *)&p->to)->sin_port;
    if (address->ss_family == AF_INET6) {
        port = &((struct sockaddr_in6 *)&p->to)->sin6_port;
    }
    *port = htons((uint16_t)(ntohs(*port) + offset));
}

static void begin(struct probe *p)
{
    const struct linger reset = { .l_onoff = 1 }; /* leaves no socket in TIME_WAIT */
    p->fd = socket(p->to.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (p->fd < 0) {
        return; /* this shows nothing about the network */
    }
    p->pending = true;
    (void)setsockopt(p->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    if (connect(p->fd, (const struct sockaddr *)&p->to, sizeof p->to) != 0 &&
        errno != EINPROGRESS) {
        finish(p, true);
    }
}

static void collect(struct probe *p, uint64_t now_ms)
{
    struct pollfd ready = { .fd = p->fd, .events = POLLOUT };
    if (poll(&ready, 1, 0) > 0) {
        finish(p, (ready.revents & POLLERR) != 0);
    } else if (now_ms >= p->next_ms) {
        finish(p, true);
    }
}

void probe_tick(struct probe *p, uint64_t now_ms)
{
    if (!p->pending && p->to.ss_family != AF_UNSPEC && now_ms >= p->next_ms) {
        p->next_ms = now_ms + LIMIT_PROBE_MS;
        begin(p);
    }
    if (p->pending) {
        collect(p, now_ms);
    }
}
