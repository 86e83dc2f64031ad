/* SPDX-License-Identifier: Apache-2.0 */
/* Addresses and TCP sockets on Linux. */
#include "base/os/os.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <resolv.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "base/file.h"

_Static_assert(EAGAIN == EWOULDBLOCK, "one name is enough");
_Static_assert(sizeof(struct sockaddr_in6) == sizeof((struct os_address){ 0 }.data), "IPv6 fits");

/* -- addresses -- */

static unsigned look_up(
    const char *host, const char *port, int flags, struct os_address *out, unsigned capacity)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM,
                                    .ai_flags = AI_NUMERICSERV | flags };
    struct addrinfo *found = NULL;
    unsigned count = 0;
    if (getaddrinfo(host, port, &hints, &found) != 0) {
        return 0;
    }
    for (const struct addrinfo *a = found; a != NULL && count < capacity; a = a->ai_next) {
        if (a->ai_addrlen <= sizeof out->data) {
            out[count].size = a->ai_addrlen;
            memcpy(out[count++].data, a->ai_addr, a->ai_addrlen);
        }
    }
    freeaddrinfo(found);
    return count;
}

static unsigned count_dots(const char *name)
{
    unsigned count = 0;
    for (name = strchr(name, '.'); name != NULL; name = strchr(name + 1, '.')) {
        count++;
    }
    return count;
}

/* Changing _res is safe, because it is thread-local. */
unsigned os_resolve(const char *host,
                    const char *port,
                    struct os_lookup how,
                    struct os_address *out,
                    unsigned capacity)
{
    if (how.numeric || how.timeout_ms == 0) {
        return look_up(host, port, how.numeric ? AI_NUMERICHOST : 0, out, capacity);
    }
    if ((_res.options & RES_INIT) == 0 && res_init() != 0) {
        return 0;
    }
    const int timeout_s = _res.retrans, attempts = _res.retry, servers = _res.nscount;
    const unsigned long options = _res.options;
    _res.retrans = (int)(how.timeout_ms / 1000);
    _res.retry = 1;
    if (how.first_server && servers > 0) {
        _res.nscount = 1;
        if (count_dots(host) >= _res.ndots) { /* the name itself is then tried first anyway */
            _res.options &= ~(unsigned long)(RES_DNSRCH | RES_DEFNAMES);
        }
    }
    const unsigned found = look_up(host, port, 0, out, capacity);
    _res.retrans = timeout_s;
    _res.retry = attempts;
    _res.nscount = servers;
    _res.options = options;
    return found;
}

bool os_ip_is_valid(const char *text, size_t size)
{
    struct in6_addr binary;
    return inet_pton(size == 4 ? AF_INET : AF_INET6, text, &binary) == 1;
}

void os_ip_format(struct bytes address, char out[OS_IP_TEXT])
{
    (void)inet_ntop(address.size == 4 ? AF_INET : AF_INET6, address.data, out, OS_IP_TEXT);
}

/* -- sockets -- */

static void set_options(int fd)
{
    const int on = 1, idle_s = 20, every_s = 5, count = 3;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof(idle_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &every_s, sizeof(every_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof(count));
}

int os_socket_open(const struct os_address *address)
{
    struct sockaddr head;
    memcpy(&head, address->data, sizeof head);
    const int fd = socket(head.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0) {
        set_options(fd);
    }
    return fd;
}

bool os_socket_connect(int fd, const struct os_address *address)
{
    return connect(fd, (const struct sockaddr *)address->data, address->size) == 0 ||
           errno == EINPROGRESS || errno == EINTR;
}

int os_socket_error(int fd)
{
    int failure = 0;
    socklen_t size = sizeof(failure);
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &failure, &size) != 0) {
        return errno;
    }
    return failure;
}

void os_socket_limit_silence(int fd, unsigned silence_ms)
{
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &silence_ms, sizeof(silence_ms));
}

ssize_t os_socket_send(int fd, const void *data, size_t size)
{
    return send(fd, data, size, MSG_NOSIGNAL);
}

ssize_t os_socket_receive(int fd, void *out, size_t capacity)
{
    return recv(fd, out, capacity, 0);
}

int os_socket_wait(int fd, unsigned wanted, int timeout_ms)
{
    struct pollfd p = { .fd = fd };
    if ((wanted & OS_READABLE) != 0) {
        p.events |= POLLIN;
    }
    if ((wanted & OS_WRITABLE) != 0) {
        p.events |= POLLOUT;
    }
    return poll(&p, 1, timeout_ms);
}

bool os_socket_delivered(int fd)
{
    int queued = 0;
    return ioctl(fd, TIOCOUTQ, &queued) != 0 || queued == 0;
}

bool os_socket_ended(int fd)
{
    struct pollfd p = { fd, POLLRDHUP, 0 };
    return poll(&p, 1, 0) > 0;
}

void os_socket_shutdown(int fd)
{
    (void)shutdown(fd, SHUT_RDWR);
}

void os_socket_close(int *fd)
{
    file_close(fd);
    *fd = -1;
}
