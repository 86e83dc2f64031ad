/* SPDX-License-Identifier: Apache-2.0 */
/* Shared memory on Linux: sealed memfds that arrive over a Unix socket, and futexes in them. */
#include "base/os/shared.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "base/os/os.h"

/* Anyone can listen in a directory such as /tmp. */
static bool is_trusted(int fd, const char *path)
{
    char directory[PATH_MAX];
    struct ucred peer;
    struct stat st;
    socklen_t size = sizeof peer;
    (void)snprintf(directory, sizeof directory, "%.*s.", (int)os_path_directory_size(path), path);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) {
        return false;
    }
    return peer.uid == 0 || peer.uid == geteuid() ||
           (stat(directory, &st) == 0 && st.st_uid == peer.uid);
}

int os_shared_connect(const char *path)
{
    struct sockaddr_un to = { .sun_family = AF_UNIX };
    if (strlen(path) >= sizeof to.sun_path) {
        return -1;
    }
    memcpy(to.sun_path, path, strlen(path));
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, (struct sockaddr *)&to, sizeof to) == 0 && is_trusted(fd, path)) {
        return fd;
    }
    file_close(&fd);
    return -1;
}

enum err os_shared_receive(int socket, uint8_t *byte, int *fds, unsigned count)
{
    union {
        struct cmsghdr header;
        uint8_t space[CMSG_SPACE(OS_SHARED_FDS * sizeof(int))];
    } control = { 0 };
    int got[OS_SHARED_FDS];
    size_t got_count = 0;
    struct iovec data = { byte, 1 };
    struct msghdr m = {
        .msg_iov = &data, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control
    };
    const ssize_t size = recvmsg(socket, &m, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    if (size < 0) {
        return errno == EAGAIN ? ERR_BUSY : ERR_PROTOCOL;
    }
    if (control.header.cmsg_level == SOL_SOCKET && control.header.cmsg_type == SCM_RIGHTS) {
        got_count = (control.header.cmsg_len - CMSG_LEN(0)) / sizeof(int);
        memcpy(got, CMSG_DATA(&control.header), got_count * sizeof(int));
    }
    if (size == 1 && got_count == count) {
        memcpy(fds, got, count * sizeof(int));
        return ERR_OK;
    }
    for (size_t i = 0; i < got_count; i++) {
        file_close(&got[i]);
    }
    return ERR_PROTOCOL;
}

void *os_shared_map(int fd, size_t size, bool writable)
{
    struct stat st;
    const int seals = fcntl(fd, F_GET_SEALS);
    if (seals < 0 || (seals & F_SEAL_SHRINK) == 0 || fstat(fd, &st) != 0 ||
        (size_t)st.st_size < size) {
        return NULL;
    }
    void *pages = mmap(NULL, size, PROT_READ | (writable ? PROT_WRITE : 0), MAP_SHARED, fd, 0);
    if (pages == MAP_FAILED) {
        return NULL;
    }
    if (madvise(pages, size, MADV_DONTFORK) != 0 || madvise(pages, size, MADV_DONTDUMP) != 0) {
        os_pages_unmap(pages, size);
        return NULL;
    }
    return pages;
}

void os_shared_wait(_Atomic uint32_t *word, uint32_t value, unsigned timeout_ms)
{
    const struct timespec t = { timeout_ms / 1000, (long)(timeout_ms % 1000) * 1000000 };
    (void)syscall(SYS_futex, word, FUTEX_WAIT, value, &t, NULL, 0);
}
