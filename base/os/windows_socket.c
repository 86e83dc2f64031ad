/* SPDX-License-Identifier: Apache-2.0 */
/* TCP sockets on Windows. A handle has 32 significant bits, so it fits in an int. */
#include "base/os/windows_api.h"

#include <ws2tcpip.h>

#include <mstcpip.h>

#ifndef TCP_MAXRT
#define TCP_MAXRT 5
#endif
#define KEEPALIVE_IDLE_MS 20000u
#define KEEPALIVE_EVERY_MS 1500u /* Windows sends ten probes */
/* Windows also repeats a refused attempt, each time after half a second, so a stopped member would
 * look silent. One repetition still replaces a lost packet, and no second fits in LIMIT_CONNECT_MS.
 */
#define SYN_REPEATS 1

/* If this fails, so does every later call of Winsock. */
static void start(void)
{
    WSADATA data;
    (void)WSAStartup(MAKEWORD(2, 2), &data);
}

void windows_network_start(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, start);
}

int windows_socket(int family, int type)
{
    u_long on = 1;
    windows_network_start();
    /* Without WSA_FLAG_OVERLAPPED, one thread's wait would block another thread's send. */
    const SOCKET s =
        WSASocketW(family, type, 0, NULL, 0, WSA_FLAG_OVERLAPPED | WSA_FLAG_NO_HANDLE_INHERIT);
    if (s == INVALID_SOCKET) {
        return windows_fail();
    }
    int fd = (int)s;
    if (ioctlsocket(s, (long)FIONBIO, &on) != 0) {
        (void)windows_fail();
        os_socket_close(&fd);
    }
    return fd;
}

static void set_option(int fd, int name, DWORD value)
{
    (void)setsockopt((SOCKET)fd, IPPROTO_TCP, name, (const char *)&value, sizeof value);
}

int os_socket_open(const struct os_address *address)
{
    struct tcp_keepalive keepalive = { 1, KEEPALIVE_IDLE_MS, KEEPALIVE_EVERY_MS };
    TCP_INITIAL_RTO_PARAMETERS attempts = { TCP_INITIAL_RTO_UNSPECIFIED_RTT, SYN_REPEATS };
    struct sockaddr head;
    DWORD size = 0;
    memcpy(&head, address->data, sizeof head);
    const int fd = windows_socket(head.sa_family, SOCK_STREAM);
    if (fd >= 0) {
        set_option(fd, TCP_NODELAY, 1);
        (void)WSAIoctl((SOCKET)fd, SIO_TCP_INITIAL_RTO, &attempts, sizeof attempts, NULL, 0, &size,
                       NULL, NULL);
        (void)WSAIoctl((SOCKET)fd, SIO_KEEPALIVE_VALS, &keepalive, sizeof keepalive, NULL, 0, &size,
                       NULL, NULL);
    }
    return fd;
}

static int checked(int result)
{
    if (result == SOCKET_ERROR) {
        return windows_fail();
    }
    return result;
}

bool os_socket_connect(int fd, const struct os_address *address)
{
    return checked(connect((SOCKET)fd, (const void *)address->data, (int)address->size)) == 0 ||
           errno == EAGAIN;
}

int os_socket_error(int fd)
{
    DWORD error = 0;
    int size = sizeof error;
    if (getsockopt((SOCKET)fd, SOL_SOCKET, SO_ERROR, (char *)&error, &size) != 0) {
        error = GetLastError();
    }
    return windows_errno(error);
}

void os_socket_limit_silence(int fd, unsigned silence_ms)
{
    set_option(fd, TCP_MAXRT, (silence_ms + 999) / 1000);
}

ssize_t os_socket_send(int fd, const void *data, size_t size)
{
    return checked(send((SOCKET)fd, data, (int)MIN(size, INT_MAX), 0));
}

ssize_t os_socket_receive(int fd, void *out, size_t capacity)
{
    return checked(recv((SOCKET)fd, out, (int)MIN(capacity, INT_MAX), 0));
}

/* The caller waits for the delivery, so this must be true unless TCP_MAXRT limits that wait. */
bool os_socket_delivered(int fd)
{
    TCP_INFO_v0 info;
    DWORD version = 0, got = 0;
    int limit = 0, size = sizeof limit;
    return getsockopt((SOCKET)fd, IPPROTO_TCP, TCP_MAXRT, (char *)&limit, &size) != 0 ||
           limit <= 0 ||
           WSAIoctl((SOCKET)fd, SIO_TCP_INFO, &version, sizeof version, &info, sizeof info, &got,
                    NULL, NULL) != 0 ||
           info.BytesInFlight == 0;
}

bool os_socket_ended(int fd)
{
    WSAPOLLFD p = { (SOCKET)fd, POLLRDNORM, 0 };
    return WSAPoll(&p, 1, 0) > 0 && (p.revents & (POLLHUP | POLLERR | POLLNVAL)) != 0;
}

void os_socket_shutdown(int fd)
{
    (void)shutdown((SOCKET)fd, SD_BOTH);
}

void os_socket_close(int *fd)
{
    if (*fd >= 0) {
        (void)closesocket((SOCKET)*fd);
    }
    *fd = -1;
}
