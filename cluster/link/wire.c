/* SPDX-License-Identifier: Apache-2.0 */
/* A blocking TLS connection with timeouts and cancellation, for state transfer. One thread at a
 * time. */
#include "cluster/link/wire.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "cluster/limits.h"
#include "cluster/link/link.h"
#include "cluster/link/lookup.h"
#include "proto/stream.h"

#define SLICE_MS 100
#define CHUNK 16384u /* one TLS record */
#define KEEPALIVE_S 5
#define BACKLOG 8

struct wire {
    int fd;
    struct tls_conn *tls;
    const _Atomic bool *stop;
    unsigned timeout_ms;
    struct frames in;
    uint8_t chunk[CHUNK];
};

/* -- waits --------------------------------------------------------------------------- */

static enum err wait_for(int fd, short what, const _Atomic bool *stop, unsigned ms)
{
    for (unsigned waited = 0; waited <= ms; waited += SLICE_MS) {
        struct pollfd p = { .fd = fd, .events = what };
        if (atomic_load(stop)) {
            return ERR_CANCELLED;
        }
        const int n = poll(&p, 1, SLICE_MS);
        if (n > 0) {
            return ERR_OK;
        }
        if (n < 0 && errno != EINTR) {
            return syserr("wait for the transfer connection");
        }
    }
    return ERR_TIMEOUT;
}

static bool must_wait(void)
{
    return errno == EAGAIN || errno == EINTR;
}

/* -- sockets -------------------------------------------------------------------------- */

static void set_options(int fd)
{
    const int yes = 1, idle = KEEPALIVE_S;
    const unsigned timeout = LIMIT_TRANSFER_MS;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &yes, sizeof yes);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof idle);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout, sizeof timeout);
}

static enum err make_socket(const char *address, struct sockaddr_storage *at, int *fd)
{
    TRY(link_parse_address(address, at));
    *fd = socket(at->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    REQUIRE(*fd >= 0, syserr("create a socket for %s", address));
    return ERR_OK;
}

static socklen_t size_of(const struct sockaddr_storage *at)
{
    if (at->ss_family == AF_INET6) {
        return sizeof(struct sockaddr_in6);
    }
    return sizeof(struct sockaddr_in);
}

static enum err connect_within(int fd, const struct sockaddr_storage *at, const _Atomic bool *stop)
{
    int error = 0;
    socklen_t size = sizeof error;
    if (connect(fd, (const struct sockaddr *)at, size_of(at)) == 0) {
        return ERR_OK;
    }
    if (errno != EINPROGRESS) {
        return ERR_UNREACHABLE;
    }
    TRY(wait_for(fd, POLLOUT, stop, LIMIT_CONNECT_MS));
    REQUIRE(getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0,
            ERR_UNREACHABLE);
    return ERR_OK;
}

enum err wire_next_port(const char *address, char out[LIMIT_ADDRESS])
{
    const char *colon = strrchr(address, ':');
    if (colon == NULL) {
        return ERR_CONFIG;
    }
    const unsigned long port = decimal_prefix(colon + 1, NULL);
    const int n =
        snprintf(out, LIMIT_ADDRESS, "%.*s:%lu", (int)(colon - address), address, port + 1);
    REQUIRE(port > 0 && port < 65535 && n > 0 && n < (int)LIMIT_ADDRESS, ERR_CONFIG);
    return ERR_OK;
}

enum err wire_resolve(const char *address, const _Atomic bool *stop, struct lookup_result *out)
{
    struct lookup *l = NULL;
    *out = (struct lookup_result){ .count = 1, .error = "the name server is not responding" };
    if (link_parse_address(address, &out->address[0]) == ERR_OK) {
        return ERR_OK;
    }
    out->count = 0;
    TRY(lookup_start(address, &l));
    const enum err e = wait_for(lookup_fd(l), POLLIN, stop, LIMIT_LOOKUP_MS);
    const struct lookup_result *found = lookup_result(l);
    if (found != NULL) {
        *out = *found;
    }
    lookup_close(l);
    if (e == ERR_OK && out->count == 0) {
        return ERR_UNREACHABLE;
    }
    return e;
}

enum err wire_connect(const struct sockaddr_storage *at, const _Atomic bool *stop, int *fd)
{
    const int sock = socket(at->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (sock < 0) {
        if (errno == EAFNOSUPPORT) {
            return ERR_UNREACHABLE;
        }
        return syserr("create a socket for a state transfer");
    }
    const enum err e = connect_within(sock, at, stop);
    if (e != ERR_OK) {
        (void)close(sock);
        return e;
    }
    *fd = sock;
    return ERR_OK;
}

enum err wire_listen(const char *address, int *fd)
{
    struct sockaddr_storage at;
    const int yes = 1, no = 0;
    int sock = -1;
    TRY(make_socket(address, &at, &sock));
    if (at.ss_family == AF_INET6) { /* let [::] accept IPv4 too, like libuv's listeners */
        (void)setsockopt(sock, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
    }
    (void)setsockopt(sock, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    /* A peer's probe (probe.h) sends nothing, and so never takes the slot of a transfer. */
    (void)setsockopt(sock, IPPROTO_TCP, TCP_DEFER_ACCEPT, &yes, sizeof yes);
    if (bind(sock, (const struct sockaddr *)&at, size_of(&at)) != 0 || listen(sock, BACKLOG) != 0) {
        const enum err e = syserr("listen at %s", address);
        (void)close(sock);
        return e;
    }
    *fd = sock;
    return ERR_OK;
}

/* -- TLS ---------------------------------------------------------------------------------- */

/* Sends as much as the socket accepts, or waits until it is writable. */
static enum err send_some(struct wire *w, struct bytes pending)
{
    const ssize_t n = send(w->fd, pending.data, pending.size, MSG_NOSIGNAL);
    if (n > 0) {
        tls_sent(w->tls, (size_t)n);
        return ERR_OK;
    }
    REQUIRE(n < 0 && must_wait(), ERR_UNREACHABLE);
    return wait_for(w->fd, POLLOUT, w->stop, LIMIT_TRANSFER_MS);
}

static enum err flush(struct wire *w)
{
    for (;;) {
        const struct bytes pending = tls_pending(w->tls);
        if (pending.size == 0) {
            return ERR_OK;
        }
        TRY(send_some(w, pending));
    }
}

/* Waits for at least one byte from the socket, and feeds what arrived to TLS. */
static enum err read_socket(struct wire *w)
{
    for (;;) {
        const ssize_t n = recv(w->fd, w->chunk, sizeof w->chunk, 0);
        if (n > 0) {
            w->timeout_ms = LIMIT_TRANSFER_MS;
            return tls_feed(w->tls, bytes_of(w->chunk, (size_t)n));
        }
        if (n == 0 || !must_wait()) {
            return ERR_UNREACHABLE;
        }
        TRY(wait_for(w->fd, POLLIN, w->stop, w->timeout_ms));
    }
}

/* Performs the TLS handshake under a single deadline, so that an unauthenticated peer cannot hold
 * the connection by trickling bytes. */
static enum err handshake(struct wire *w, uint8_t peer[X509_SPKI_HASH])
{
    const uint64_t end_ms = clock_mono_ms(clock_system()) + LIMIT_HANDSHAKE_MS;
    bool done = false;
    for (;;) {
        const enum err e = tls_handshake(w->tls, &done);
        TRY(flush(w));
        TRY(e);
        if (done) {
            return tls_peer_spki_hash(w->tls, peer);
        }
        const uint64_t now_ms = clock_mono_ms(clock_system());
        if (now_ms >= end_ms) {
            return ERR_TIMEOUT;
        }
        w->timeout_ms = (unsigned)(end_ms - now_ms);
        TRY(read_socket(w));
    }
}

enum err wire_open(int fd,
                   struct tls_context *tls,
                   const _Atomic bool *stop,
                   uint8_t peer[X509_SPKI_HASH],
                   struct wire **out)
{
    struct wire *w = calloc(1, sizeof *w);
    if (w == NULL) {
        (void)close(fd);
        return ERR_NOMEM;
    }
    w->fd = fd;
    w->stop = stop;
    w->timeout_ms = LIMIT_TRANSFER_MS;
    w->in.limit = LIMIT_FRAME_UNAUTHENTICATED;
    set_options(fd);
    const int flags = fcntl(fd, F_GETFL);
    enum err e = ERR_OK;
    if (flags < 0 || fcntl(fd, F_SETFL, flags | O_NONBLOCK) != 0) {
        e = syserr("make a state transfer socket non-blocking");
    }
    if (e == ERR_OK) {
        e = tls_conn_open(tls, &w->tls);
    }
    if (e == ERR_OK) {
        e = handshake(w, peer);
    }
    if (e != ERR_OK) {
        wire_close(w);
        return e;
    }
    *out = w;
    return ERR_OK;
}

void wire_close(struct wire *w)
{
    if (w == NULL) {
        return;
    }
    tls_conn_close(w->tls);
    (void)close(w->fd);
    frames_drop(&w->in);
    bytes_wipe(w->chunk, sizeof w->chunk);
    free(w);
}

void wire_set_next_timeout(struct wire *w, unsigned ms)
{
    w->timeout_ms = ms;
}

enum err wire_send(struct wire *w, struct bytes data)
{
    while (data.size > 0) {
        const size_t n = data.size < CHUNK ? data.size : CHUNK;
        TRY(tls_write(w->tls, bytes_of(data.data, n)));
        TRY(flush(w));
        data = bytes_of(data.data + n, data.size - n);
    }
    return ERR_OK;
}

/* Reads up to `size` bytes of plaintext. If there are none, reads the socket and leaves *got 0. */
static enum err receive_some(struct wire *w, uint8_t *out, size_t size, size_t *got)
{
    bool closed = false;
    TRY(tls_read(w->tls, out, size, got, &closed));
    if (*got > 0) {
        return ERR_OK;
    }
    REQUIRE(!closed, ERR_UNREACHABLE);
    return read_socket(w);
}

enum err wire_receive(struct wire *w, void *out, size_t size)
{
    uint8_t *at = out;
    while (size > 0) {
        size_t got = 0;
        TRY(receive_some(w, at, size, &got));
        at += got;
        size -= got;
    }
    return ERR_OK;
}

/* -- frames --------------------------------------------------------------------------------- */

/* Never reads past the frame, because the following bytes belong to wire_receive. */
enum err wire_receive_frame(struct wire *w, struct frame *out)
{
    size_t missing = 0;
    while ((missing = frames_missing(&w->in)) > 0) {
        uint8_t *buffer = NULL;
        TRY(frames_reserve(&w->in, missing, &buffer));
        TRY(wire_receive(w, buffer, missing));
        frames_commit(&w->in, missing);
    }
    return frames_next(&w->in, out);
}

enum err wire_send_frame(struct wire *w, unsigned type, const void *message)
{
    BUF_SCOPED frame = { 0 };
    TRY(message_append(&frame, type, 1, message, LIMIT_FRAME_UNAUTHENTICATED));
    return wire_send(w, buf_bytes(&frame));
}
