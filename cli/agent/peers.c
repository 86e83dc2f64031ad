/* SPDX-License-Identifier: Apache-2.0 */
/* The agent's connections and their memory. A process can change its cell at any time, so the
 * agent parses only a copy, and keeps its own record of each request. */
#include "cli/agent/agent.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/file.h"
#include "base/os/os.h"
#include "base/os/shared.h"
#include "base/syserr.h"

/* The most that the agent takes between two looks at the calls. */
#define ACCEPTS 8u
#define EVENTS 64

/* Sets *fd, which the caller closes. Returns NULL on failure. */
static void *share(const char *name, size_t size, int *fd)
{
    *fd = memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (*fd < 0 || ftruncate(*fd, (off_t)size) != 0 ||
        fcntl(*fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW) != 0) {
        return NULL;
    }
    return os_shared_map(*fd, size, true);
}

enum err agent_board_open(struct agent *a)
{
    a->board = share("ringkeep-agent-board", sizeof *a->board, &a->board_fd);
    REQUIRE(a->board != NULL &&
                fcntl(a->board_fd, F_ADD_SEALS, F_SEAL_FUTURE_WRITE | F_SEAL_SEAL) == 0,
            syserr("create sealed memory, which needs Linux 5.1"));
    return ERR_OK;
}

/* -- connections -- */

static bool send_descriptors(int socket, const int fds[AGENT_FDS])
{
    union {
        struct cmsghdr header;
        uint8_t space[CMSG_SPACE(AGENT_FDS * sizeof(int))];
    } control = { .space = { 0 } };
    uint8_t version = AGENT_VERSION;
    struct iovec data = { &version, 1 };
    const struct msghdr m = {
        .msg_iov = &data, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control
    };
    control.header.cmsg_len = CMSG_LEN(AGENT_FDS * sizeof(int));
    control.header.cmsg_level = SOL_SOCKET;
    control.header.cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(&control.header), fds, AGENT_FDS * sizeof(int));
    return sendmsg(socket, &m, MSG_DONTWAIT | MSG_NOSIGNAL) == 1;
}

static bool welcome(struct agent *a, struct agent_peer *p)
{
    FD_SCOPED memory = -1;
    struct epoll_event event = { EPOLLIN, { .ptr = p } };
    p->cell = share("ringkeep-agent-cell", sizeof *p->cell, &memory);
    if (p->cell == NULL || fcntl(memory, F_ADD_SEALS, F_SEAL_SEAL) != 0 ||
        secret_alloc(&p->copy, AGENT_MESSAGE) != ERR_OK) {
        return false;
    }
    (void)os_pages_lock(p->cell, sizeof *p->cell); /* as far as RLIMIT_MEMLOCK allows */
    const int fds[AGENT_FDS] = { [AGENT_FD_BOARD] = a->board_fd, [AGENT_FD_CELL] = memory };
    return epoll_ctl(a->poller, EPOLL_CTL_ADD, p->socket, &event) == 0 &&
           send_descriptors(p->socket, fds);
}

static bool has_space(const struct agent *a, pid_t pid)
{
    unsigned own = 0;
    for (unsigned i = 0; i < a->peer_count && pid != 0; i++) {
        own += a->peer[i]->pid == pid;
    }
    return a->peer_count < a->peer_limit && own < AGENT_PEERS_PER_PROCESS;
}

static void add_peer(struct agent *a, int socket)
{
    struct ucred who;
    socklen_t size = sizeof who;
    struct agent_peer *p = NULL;
    if (getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &who, &size) == 0 && has_space(a, who.pid)) {
        p = calloc(1, sizeof *p);
    }
    if (p == NULL) {
        file_close(&socket);
        return;
    }
    *p = (struct agent_peer){ .agent = a, .socket = socket, .pid = who.pid };
    a->peer[a->peer_count++] = p;
    a->active_us = a->now_us;
    if (!welcome(a, p)) {
        agent_peer_drop(p);
    }
}

void agent_peers_accept(struct agent *a)
{
    for (unsigned i = 0; i < ACCEPTS; i++) {
        const int socket = accept4(a->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (socket < 0) {
            return;
        }
        add_peer(a, socket);
    }
}

void agent_peer_drop(struct agent_peer *p)
{
    p->gone = true;
    os_socket_close(&p->socket);
}

/* A byte has only served to end the loop's wait. */
void agent_peers_listen(const struct agent *a)
{
    struct epoll_event events[EVENTS];
    const int count = epoll_wait(a->poller, events, EVENTS, 0);
    for (int i = 0; i < count; i++) {
        struct agent_peer *p = events[i].data.ptr;
        uint8_t bytes[2];
        const ssize_t size = os_socket_receive(p->socket, bytes, sizeof bytes);
        if (size != 1 && (size >= 0 || errno != EAGAIN)) {
            agent_peer_drop(p);
        }
    }
}

static void free_peer(struct agent_peer *p)
{
    if (p->cell != NULL) {
        os_pages_unmap(p->cell, sizeof *p->cell);
    }
    secret_drop(&p->copy);
    free(p);
}

void agent_peers_sweep(struct agent *a)
{
    for (unsigned i = a->peer_count; i > 0; i--) {
        struct agent_peer *p = a->peer[i - 1];
        if (!p->busy && (p->gone || a->now_us >= p->lease_until_us)) {
            agent_scope_leave(p);
        }
        if (!p->busy && p->gone) {
            a->peer[i - 1] = a->peer[--a->peer_count];
            free_peer(p);
        }
    }
}

/* -- requests -- */

bool agent_peer_take(struct agent_peer *p)
{
    if (p->busy || p->gone) {
        return false;
    }
    const uint32_t asked = atomic_load(&p->cell->asked);
    if (asked == p->taken) {
        return false;
    }
    const struct bytes message = agent_cell_take(p->cell, p->copy.data);
    p->copied = message.size;
    if (agent_request_decode(message, &p->request) != ERR_OK) {
        agent_peer_drop(p);
        return false;
    }
    p->taken = asked;
    p->busy = true;
    p->asked_us = p->agent->active_us = p->agent->now_us;
    if (p->request.kind == AGENT_TICKET) {
        agent_scope_leave(p);
        agent_checker_ask(&p->agent->checker, p);
    } else {
        agent_scope_carry(p);
    }
    return true;
}

void agent_peer_answer(struct agent_peer *p, const struct agent_answer *answer)
{
    bytes_wipe(p->copy.data, p->copied);
    if (!p->gone) {
        const size_t size = agent_answer_encode(answer, p->cell->message);
        atomic_store_explicit(&p->cell->size, (uint32_t)size, memory_order_relaxed);
    }
    agent_list_put(&p->agent->answered, p);
}

void agent_peer_verdict(struct agent_peer *p, enum agent_verdict verdict)
{
    agent_peer_answer(p, &(struct agent_answer){ .verdict = verdict });
}

void agent_peers_wake(struct agent *a)
{
    if (a->answered.count > 0) {
        atomic_store(&a->board->carried, (uint32_t)a->carried);
    }
    while (a->answered.count > 0) {
        struct agent_peer *p = agent_list_take(&a->answered);
        p->busy = false;
        atomic_store(&p->cell->answered, p->taken);
        (void)syscall(SYS_futex, &p->cell->answered, FUTEX_WAKE, 1, NULL, NULL, 0);
    }
}
