/* SPDX-License-Identifier: Apache-2.0 */
/* Waits for sockets on Windows. It uses select, because before Windows Server 2022 WSAPoll does not
 * report a failed connection attempt. A thread that changes the set interrupts the wait with a
 * datagram, which the poller's own socket sends to itself. */
#include "base/os/windows_api.h"

struct sets {
    fd_set readable, writable, failed;
};

struct watch {
    int fd;
    unsigned wanted;
    void *owner;
    bool selected; /* unchanged since the wait began, so the result is about this very socket */
};

struct poller {
    SRWLOCK lock;
    int wakeup;
    bool waiting; /* a thread waits, and no datagram was sent to it yet */
    unsigned count;
    unsigned turn; /* rotates the results, in case more sockets are ready than one wait returns */
    struct watch watch[WINDOWS_SOCKETS - 1];
    struct sets sets; /* belongs to the waiting thread */
};

static void sets_add(struct sets *s, int fd, unsigned wanted)
{
    if ((wanted & OS_READABLE) != 0) {
        s->readable.fd_array[s->readable.fd_count++] = (SOCKET)fd;
    }
    if ((wanted & OS_WRITABLE) != 0) {
        s->writable.fd_array[s->writable.fd_count++] = (SOCKET)fd;
        s->failed.fd_array[s->failed.fd_count++] = (SOCKET)fd;
    }
}

static void sets_start(struct sets *s, int fd, unsigned wanted)
{
    s->readable.fd_count = s->writable.fd_count = s->failed.fd_count = 0;
    sets_add(s, fd, wanted);
}

static int sets_wait(struct sets *s, int timeout_ms)
{
    struct timeval timeout = { timeout_ms / 1000, timeout_ms % 1000 * 1000 };
    const int count =
        select(0, &s->readable, &s->writable, &s->failed, timeout_ms < 0 ? NULL : &timeout);
    if (count == SOCKET_ERROR) {
        return windows_fail();
    }
    return count > 0;
}

static unsigned sets_ready(struct sets *s, int fd)
{
    unsigned ready = 0;
    if (FD_ISSET(fd, &s->readable) || FD_ISSET(fd, &s->failed)) {
        ready |= OS_READABLE;
    }
    if (FD_ISSET(fd, &s->writable)) {
        ready |= OS_WRITABLE;
    }
    return ready;
}

int os_socket_wait(int fd, unsigned wanted, int timeout_ms)
{
    struct sets s;
    sets_start(&s, fd, wanted);
    return sets_wait(&s, timeout_ms);
}

/* Once connected, the socket accepts no other sender's datagrams. */
static bool connect_to_itself(SOCKET s)
{
    struct sockaddr_in own = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    struct sockaddr *address = (struct sockaddr *)&own;
    int size = sizeof own;
    const BOOL on = TRUE;
    (void)setsockopt(s, SOL_SOCKET, SO_EXCLUSIVEADDRUSE, (const char *)&on, sizeof on);
    return bind(s, address, size) == 0 && getsockname(s, address, &size) == 0 &&
           connect(s, address, size) == 0;
}

os_poller os_poller_open(void)
{
    struct poller *p = calloc(1, sizeof *p);
    if (p == NULL) {
        return -1;
    }
    os_poller poller = (os_poller)p;
    InitializeSRWLock(&p->lock);
    p->wakeup = windows_socket(AF_INET, SOCK_DGRAM);
    if (p->wakeup < 0 || !connect_to_itself((SOCKET)p->wakeup)) {
        (void)windows_fail();
        os_poller_close(&poller);
    }
    return poller;
}

static bool change(struct poller *p, struct watch w)
{
    unsigned at = 0;
    while (at < p->count && p->watch[at].fd != w.fd) {
        at++;
    }
    if (w.wanted == 0) {
        if (at < p->count) {
            p->watch[at] = p->watch[--p->count];
        }
        return true;
    }
    if (at == ARRAYSIZE(p->watch)) {
        errno = EMFILE;
        return false;
    }
    p->watch[at] = w;
    p->count = MAX(p->count, at + 1);
    return true;
}

bool os_poller_watch(os_poller poller, int fd, unsigned before, unsigned wanted, void *owner)
{
    struct poller *p = (struct poller *)poller;
    (void)before;
    AcquireSRWLockExclusive(&p->lock);
    const bool changed = change(p, (struct watch){ .fd = fd, .wanted = wanted, .owner = owner });
    if (changed && p->waiting) {
        p->waiting = os_socket_send(p->wakeup, "", 1) != 1;
    }
    ReleaseSRWLockExclusive(&p->lock);
    return changed;
}

static int collect(struct poller *p, struct os_event out[OS_POLLER_EVENTS])
{
    int count = 0;
    char byte;
    if (sets_ready(&p->sets, p->wakeup) != 0) {
        (void)os_socket_receive(p->wakeup, &byte, 1);
    }
    for (unsigned i = 0; i < p->count && count < OS_POLLER_EVENTS; i++) {
        p->turn = (p->turn + 1) % p->count;
        const struct watch *w = &p->watch[p->turn];
        const unsigned ready = sets_ready(&p->sets, w->fd);
        if (w->selected && ready != 0) {
            out[count++] = (struct os_event){ w->owner, ready };
        }
    }
    return count;
}

int os_poller_wait(os_poller poller, struct os_event out[OS_POLLER_EVENTS], int timeout_ms)
{
    struct poller *p = (struct poller *)poller;
    AcquireSRWLockExclusive(&p->lock);
    sets_start(&p->sets, p->wakeup, OS_READABLE);
    for (struct watch *w = p->watch; w < p->watch + p->count; w++) {
        sets_add(&p->sets, w->fd, w->wanted);
        w->selected = true;
    }
    p->waiting = true;
    ReleaseSRWLockExclusive(&p->lock);
    int count = sets_wait(&p->sets, timeout_ms);
    AcquireSRWLockExclusive(&p->lock);
    p->waiting = false;
    if (count > 0) {
        count = collect(p, out);
    }
    ReleaseSRWLockExclusive(&p->lock);
    return count;
}

void os_poller_close(os_poller *poller)
{
    if (*poller != -1) {
        struct poller *p = (struct poller *)*poller;
        os_socket_close(&p->wakeup);
        free(p);
    }
    *poller = -1;
}

/* -- Windows has no descriptor that combines others -- */

bool os_notifier_open(struct os_notifier *out)
{
    os_notifier_close(out);
    return true;
}

void os_notifier_add(int fd, intptr_t source)
{
    (void)fd;
    (void)source;
}

bool os_notifier_raise(int flag)
{
    (void)flag;
    return true;
}

void os_notifier_lower(int flag)
{
    (void)flag;
}

void os_notifier_close(struct os_notifier *n)
{
    *n = (struct os_notifier){ -1, -1 };
}
