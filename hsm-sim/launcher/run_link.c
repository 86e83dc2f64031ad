/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the rings and the core's reports from one launcher to the other. One thread. */
#include "hsm-sim/launcher/run_link.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "hsm-sim/launcher/run_health.h"
#include "hsm-sim/limits.h"

#define LINK_VERSION 1u
#define RING_FDS_SIZE (3 * sizeof(int))
#define SOCKET_FLAGS (SOCK_CLOEXEC | SOCK_NONBLOCK)

static const char *const files[RUN_LINK_FILES] = { CONTROL_HOLD, CONTROL_PENDING };

struct packet {
    struct run_link_state state;
    struct iovec io;
    struct msghdr message;
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(LIMIT_WORKERS * RING_FDS_SIZE)];
};

static void packet_init(struct packet *p, size_t control_size)
{
    memset(p, 0, sizeof *p);
    p->io = (struct iovec){ &p->state, sizeof p->state };
    p->message = (struct msghdr){ .msg_iov = &p->io,
                                  .msg_iovlen = 1,
                                  .msg_control = p->control,
                                  .msg_controllen = control_size };
}

static struct sockaddr_un address_of(const struct run_setup *s)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    _Static_assert(sizeof s->link == sizeof address.sun_path, "the path fits");
    memcpy(address.sun_path, s->link, sizeof s->link);
    return address;
}

static enum err check_peer(const struct run_link *l)
{
    const bool core = l->setup->part == RUN_DAEMON;
    struct ucred peer;
    socklen_t size = sizeof peer;
    if (getsockopt(l->peer, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) {
        return syserr("identify the other launcher");
    }
    if (peer.uid != l->setup->uid[core]) {
        return syserr_code(0, "accept user %u as the %s: %s names user %u", (unsigned)peer.uid,
                           core ? "core" : "daemon", core ? "--core-user" : "--user",
                           (unsigned)l->setup->uid[core]);
    }
    return ERR_OK;
}

/* The two users need no common group, so anybody may connect, and check_peer decides. */
void run_link_open(struct run_link *l, const struct run_setup *s)
{
    const struct sockaddr_un address = address_of(s);
    struct stat st;
    *l = (struct run_link){ .setup = s, .listener = -1, .peer = -1 };
    if (s->part != RUN_CORE) {
        return;
    }
    if (lstat(s->link, &st) == 0 && S_ISSOCK(st.st_mode)) {
        (void)unlink(s->link);
    }
    const mode_t before = umask(0111); /* chmod would follow a link that the daemon put there */
    l->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCKET_FLAGS, 0);
    while (l->listener >= 0 &&
           bind(l->listener, (const struct sockaddr *)&address, sizeof address) != 0) {
        run_setup_await_space("cannot listen on", s->link);
    }
    if (l->listener < 0 || listen(l->listener, LIMIT_CONTROL_WAITING) != 0) {
        run_setup_refuse("cannot listen on", s->link);
    }
    (void)umask(before);
}

void run_link_disconnect(struct run_link *l)
{
    file_close(&l->peer);
    *l = (struct run_link){ .setup = l->setup, .listener = l->listener, .peer = -1 };
}

bool run_link_is_lost(const struct run_link *l, int wait_ms)
{
    struct pollfd hangup = { .fd = l->peer };
    return poll(&hangup, 1, wait_ms) == 1;
}

/* -- the core's side -- */

/* Sends the state if it has changed. `rings` may be NULL. */
static enum err send_state(struct run_link *l, const void *rings)
{
    const size_t size = l->setup->workers * RING_FDS_SIZE;
    struct packet p;
    packet_init(&p, rings != NULL ? CMSG_SPACE(size) : 0);
    p.state.version = LINK_VERSION;
    p.state.workers = l->setup->workers;
    p.state.report = run_health_report();
    for (unsigned i = 0; i < RUN_LINK_FILES; i++) {
        struct control m;
        if (control_load(files[i], &m) == ERR_OK) {
            p.state.file[i].size = (uint32_t)control_encode(&m, p.state.file[i].data);
        }
    }
    if (rings != NULL) {
        const struct cmsghdr head = { .cmsg_len = CMSG_LEN(size),
                                      .cmsg_level = SOL_SOCKET,
                                      .cmsg_type = SCM_RIGHTS };
        memcpy(p.control, &head, sizeof head);
        memcpy(p.control + CMSG_LEN(0), rings, size);
    }
    if (!bytes_equal(bytes_of(&p.state, sizeof p.state), bytes_of(&l->state, sizeof l->state)) &&
        sendmsg(l->peer, &p.message, MSG_NOSIGNAL) < 0) {
        return syserr("send to the daemon's launcher");
    }
    l->state = p.state;
    return ERR_OK;
}

enum err run_link_accept(struct run_link *l, int rings[LIMIT_WORKERS][3])
{
    l->peer = accept4(l->listener, NULL, NULL, SOCKET_FLAGS);
    if (l->peer < 0) {
        return ERR_NOTFOUND;
    }
    enum err e = check_peer(l);
    if (e == ERR_OK) {
        e = send_state(l, rings);
    }
    if (e != ERR_OK) {
        run_link_disconnect(l);
    }
    return e;
}

void run_link_publish(struct run_link *l)
{
    if (l->peer >= 0 && send_state(l, NULL) != ERR_OK) {
        syserr_clear(); /* the next call tries again */
    }
}

void run_link_announce_stop(struct run_link *l)
{
    file_close(&l->listener);
    l->listener = -1;
    if (l->peer >= 0) {
        (void)shutdown(l->peer, SHUT_WR);
    }
}

/* -- the daemon's side -- */

static enum err connect_core(struct run_link *l)
{
    const struct sockaddr_un address = address_of(l->setup);
    l->peer = socket(AF_UNIX, SOCK_SEQPACKET | SOCKET_FLAGS, 0);
    if (l->peer < 0 || connect(l->peer, (const struct sockaddr *)&address, sizeof address) != 0) {
        return syserr("reach the core's launcher at %s", l->setup->link);
    }
    return check_peer(l);
}

static bool save_files(const struct run_link_state *s)
{
    bool saved = true;
    for (unsigned i = 0; i < RUN_LINK_FILES; i++) {
        struct control m;
        if (s->file[i].size <= CONTROL_MAX &&
            control_decode(bytes_of(s->file[i].data, s->file[i].size), &m) == ERR_OK) {
            saved = control_save(files[i], &m) == ERR_OK && saved;
        } else {
            saved = (unlink(files[i]) == 0 || errno == ENOENT) && saved;
        }
    }
    return saved;
}

/* ERR_NOTFOUND: no message waits. */
static enum err receive_state(struct run_link *l, int rings[LIMIT_WORKERS][3])
{
    const bool first = l->state.workers == 0;
    struct packet p;
    struct cmsghdr head;
    packet_init(&p, first ? sizeof p.control : 0);
    const ssize_t got = recvmsg(l->peer, &p.message, MSG_CMSG_CLOEXEC | MSG_TRUNC);
    if (got < 0 && errno == EAGAIN) {
        return ERR_NOTFOUND;
    }
    if (got <= 0) {
        return syserr_code(0, "use the core: its launcher closed the connection (see its log)");
    }
    memcpy(&head, p.control, sizeof head);
    size_t size = 0;
    if (head.cmsg_type == SCM_RIGHTS) {
        size = head.cmsg_len - CMSG_LEN(0);
    }
    memcpy(rings, p.control + CMSG_LEN(0), size);
    if (got != (ssize_t)sizeof p.state || p.state.version != LINK_VERSION || p.state.workers == 0 ||
        p.state.workers != (first ? size / RING_FDS_SIZE : l->state.workers)) {
        return syserr_code(0, "understand the core's launcher: run both from the same release");
    }
    l->state = p.state;
    l->unsaved = true;
    run_health_set_core(p.state.report);
    return ERR_OK;
}

enum err run_link_receive(struct run_link *l, int rings[LIMIT_WORKERS][3])
{
    enum err e = ERR_OK;
    if (l->peer < 0) {
        e = connect_core(l);
    }
    while (e == ERR_OK) {
        e = receive_state(l, rings);
    }
    l->unsaved = l->unsaved && (e != ERR_NOTFOUND || !save_files(&l->state));
    if (e == ERR_NOTFOUND && l->state.workers != 0) {
        return ERR_OK;
    }
    return e;
}
