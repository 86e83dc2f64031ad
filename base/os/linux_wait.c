/* SPDX-License-Identifier: Apache-2.0 */
/* Waiting on Linux, with futexes, epoll and eventfd. */
#include "base/os/os.h"

#include <linux/futex.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"

void os_word_wait(_Atomic uint32_t *word, uint32_t value, uint64_t until_ms)
{
    const struct timespec t = { (time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000 };
    (void)syscall(SYS_futex, word, FUTEX_WAIT_BITSET_PRIVATE, value, &t, NULL,
                  FUTEX_BITSET_MATCH_ANY);
}

void os_word_wake(_Atomic uint32_t *word)
{
    (void)syscall(SYS_futex, word, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0);
}

os_poller os_poller_open(void)
{
    return epoll_create1(EPOLL_CLOEXEC);
}

bool os_poller_watch(os_poller poller, int fd, unsigned before, unsigned wanted, void *owner)
{
    struct epoll_event e = { .data.ptr = owner };
    if (wanted == 0) {
        return epoll_ctl((int)poller, EPOLL_CTL_DEL, fd, NULL) == 0;
    }
    if ((wanted & OS_READABLE) != 0) {
        e.events |= EPOLLIN;
    }
    if ((wanted & OS_WRITABLE) != 0) {
        e.events |= EPOLLOUT;
    }
    return epoll_ctl((int)poller, before == 0 ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, fd, &e) == 0;
}

int os_poller_wait(os_poller poller, struct os_event out[OS_POLLER_EVENTS], int timeout_ms)
{
    struct epoll_event events[OS_POLLER_EVENTS];
    const int count = epoll_wait((int)poller, events, OS_POLLER_EVENTS, timeout_ms);
    for (int i = 0; i < count; i++) {
        out[i] = (struct os_event){ .owner = events[i].data.ptr };
        if ((events[i].events & ~(uint32_t)EPOLLOUT) != 0) {
            out[i].ready |= OS_READABLE;
        }
        if ((events[i].events & EPOLLOUT) != 0) {
            out[i].ready |= OS_WRITABLE;
        }
    }
    return count;
}

void os_poller_close(os_poller *poller)
{
    const int fd = (int)*poller;
    file_close(&fd);
    *poller = -1;
}

bool os_notifier_open(struct os_notifier *out)
{
    out->fd = epoll_create1(EPOLL_CLOEXEC);
    out->flag = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return out->fd >= 0 && out->flag >= 0;
}

void os_notifier_add(int fd, intptr_t source)
{
    (void)os_poller_watch(fd, (int)source, 0, OS_READABLE, NULL); /* EEXIST on later calls */
}

bool os_notifier_raise(int flag)
{
    const uint64_t one = 1;
    return write(flag, &one, sizeof(one)) >= 0;
}

void os_notifier_lower(int flag)
{
    uint64_t count = 0;
    (void)!read(flag, &count, sizeof(count));
}

void os_notifier_close(struct os_notifier *n)
{
    file_close(&n->fd);
    file_close(&n->flag);
    *n = (struct os_notifier){ -1, -1 };
}
