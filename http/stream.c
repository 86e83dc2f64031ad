/* SPDX-License-Identifier: Apache-2.0 */
/* Moves a connection's bytes between its socket, TLS and the protocol. An idle stream owns no
 * buffers, and a small exchange costs one read and one write. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "http/limits.h"
#include "http/stream_state.h"

#define READS 8u             /* maximum reads per loop iteration */
#define RESERVE_FROM 262144u /* smaller output rarely needs a buffer */

void *net_state(struct net_stream *s)
{
    return s->state;
}

void *net_arg(const struct net_stream *s)
{
    return s->listener->o.arg;
}

struct tls_conn *net_tls(struct net_stream *s)
{
    return s->tls;
}

const uint8_t *net_address(const struct net_stream *s)
{
    return s->address;
}

unsigned net_share(const struct net_stream *s)
{
    return s->share;
}

size_t net_unsent(const struct net_stream *s)
{
    return s->out.size - s->sent;
}

void net_deadline(struct net_stream *s, uint64_t ms)
{
    s->deadline_ms = clock_mono_ms(clock_system()) + ms;
    s->turn = s->listener->turn++;
}

/* -- output -------------------------------------------------------------------------------- */

static size_t send_some(struct net_stream *s, struct bytes data)
{
    const ssize_t n = send(s->fd, data.data, data.size, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n < 0 && errno != EAGAIN && errno != EINTR) {
        net_close(s);
    }
    if (n < 0) {
        return 0;
    }
    return (size_t)n;
}

static void put(struct net_stream *s, struct bytes data)
{
    if (s->closing || data.size == 0) {
        return;
    }
    size_t sent = 0;
    if (net_unsent(s) <= 0) {
        sent = send_some(s, data);
    }
    const struct bytes rest = bytes_of(data.data + sent, data.size - sent);
    if (rest.size > 0 && buf_append(&s->out, rest, LIMIT_HTTP_UNSENT) != ERR_OK) {
        net_close(s);
    }
}

static void put_pending(struct net_stream *s)
{
    const struct bytes pending = tls_pending(s->tls);
    if (pending.size > 0) {
        put(s, pending);
        tls_sent(s->tls, pending.size);
    }
}

static void put_plain(struct net_stream *s, struct bytes data)
{
    const size_t max_chunk = (size_t)4 * NET_RECORD;
    if (s->tls == NULL) {
        put(s, data);
        return;
    }
    for (size_t at = 0; at < data.size && !s->closing; at += max_chunk) {
        const size_t left = data.size - at;
        if (tls_write(s->tls, bytes_of(data.data + at, left < max_chunk ? left : max_chunk)) !=
            ERR_OK) {
            net_close(s);
        }
        put_pending(s);
    }
}

/* A buffer that grows by doubling would need up to three times the size. */
size_t net_wire_size(size_t size)
{
    return size + size / 256 + LIMIT_HTTP_HEAD;
}

bool net_reserve(struct net_stream *s, size_t size)
{
    if (size < RESERVE_FROM || s->out.data != NULL) {
        return true;
    }
    size = net_wire_size(size);
    s->out.data = malloc(size);
    s->out.capacity = s->out.data == NULL ? 0 : size;
    return s->out.data != NULL;
}

void net_send(struct net_stream *s, struct bytes first, struct bytes second)
{
    uint8_t *both = s->listener->output;
    if (s->finishing) {
        return;
    }
    if (first.size > 0 && second.size > 0 && first.size + second.size <= NET_RECORD) {
        memcpy(both, first.data, first.size);
        memcpy(both + first.size, second.data, second.size);
        put_plain(s, bytes_of(both, first.size + second.size));
        bytes_wipe(both, first.size + second.size);
    } else {
        put_plain(s, first);
        put_plain(s, second);
        if (s->out.size == 0) {
            buf_drop(&s->out);
        }
    }
    net_watch(s);
}

static void flush(struct net_stream *s)
{
    s->sent += send_some(s, bytes_of(s->out.data + s->sent, net_unsent(s)));
    if (net_unsent(s) > 0) {
        return;
    }
    buf_drop(&s->out);
    s->sent = 0;
    if (s->finishing) {
        (void)shutdown(s->fd, SHUT_WR);
        net_deadline(s, LIMIT_HTTP_LINGER_MS);
    } else if (s->listener->o.drained != NULL) {
        s->listener->o.drained(s);
    }
}

/* -- input --------------------------------------------------------------------------------- */

static bool takes_input(const struct net_stream *s)
{
    return !s->closing && !s->finishing && !s->paused && !s->awaits_proxy && net_unsent(s) == 0;
}

static void deliver(struct net_stream *s, size_t size)
{
    uint8_t *input = s->listener->input;
    const bool now = size > 0 && takes_input(s) && s->held.size == 0;
    size_t used = 0;
    if (now) {
        used = s->listener->o.data(s, bytes_of(input, size));
    }
    const struct bytes rest = bytes_of(input + used, size - used);
    if (rest.size > 0 && buf_append(&s->held, rest, (size_t)3 * NET_RECORD) != ERR_OK) {
        net_close(s);
    }
    bytes_wipe(input, size);
}

static enum err decrypt(struct net_stream *s, size_t size)
{
    TRY(tls_feed(s->tls, bytes_of(s->listener->input, size)));
    if (!s->handshake_done) {
        TRY(tls_handshake(s->tls, &s->handshake_done));
        if (s->handshake_done && s->listener->o.secured != NULL) {
            s->listener->o.secured(s);
        }
    }
    while (s->handshake_done && size > 0 && !s->closing && !s->finishing &&
           tls_has_buffered_input(s->tls)) {
        TRY(tls_read(s->tls, s->listener->input, NET_RECORD, &size, &s->ended));
        deliver(s, size);
    }
    return ERR_OK;
}

static void refuse(struct net_stream *s, const char *why)
{
    struct net_peers *peers = s->listener->o.peers;
    if (peers != NULL && !s->handshake_done) {
        peers->refused(peers, s->address, why);
    }
    net_finish(s); /* sends the TLS alert */
}

/* Removes the PROXY header from the input, and returns the number of bytes that remain. */
static size_t take_proxy_header(struct net_stream *s, size_t size)
{
    struct net_listener *l = s->listener;
    size_t used = 0;
    if (buf_append(&s->held, bytes_of(l->input, size), LIMIT_PROXY_HEADER + NET_RECORD) != ERR_OK ||
        proxy_header_parse(buf_bytes(&s->held), &used, s->address) != ERR_OK) {
        refuse(s, "a listed proxy must begin with a valid PROXY protocol header");
        return 0;
    }
    if (used == 0) {
        return 0;
    }
    const size_t rest = s->held.size - used;
    memmove(l->input, l->input + size - rest, rest);
    buf_drop(&s->held);
    s->awaits_proxy = false;
    l->of_share[s->share]--;
    s->share = net_share_of(l, s->address);
    l->of_share[s->share]++;
    return rest;
}

/* Reads once from the socket and processes the data. Returns true if it should be called again. */
static bool receive(struct net_stream *s)
{
    const ssize_t n = recv(s->fd, s->listener->input, NET_RECORD, MSG_DONTWAIT);
    if (n == 0) {
        net_finish(s); /* a peer that closed only its sending side still expects close_notify */
    }
    if (n <= 0) {
        if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
            net_close(s);
        }
        return false;
    }
    if (s->finishing) {
        bytes_wipe(s->listener->input, (size_t)n);
        return true;
    }
    size_t size;
    if (s->awaits_proxy) {
        size = take_proxy_header(s, (size_t)n);
    } else {
        size = (size_t)n;
    }
    if (size == 0) {
        return false;
    }
    if (s->tls == NULL) {
        deliver(s, size);
    } else if (decrypt(s, size) == ERR_OK) {
        put_pending(s);
    } else {
        refuse(s, tls_reason(s->tls));
    }
    return n == NET_RECORD && takes_input(s) && s->held.size == 0 && !s->ended;
}

static void on_socket(uv_poll_t *poll, int status, int events)
{
    struct net_stream *s = poll->data;
    (void)events;
    if (status < 0) {
        if (s->tls != NULL && !s->handshake_done) {
            (void)receive(s); /* a peer that rejects our certificate sends an alert and a reset */
        }
        net_close(s);
    } else if (net_unsent(s) > 0) {
        flush(s);
    } else if (s->paused) {
        s->stalled = true;
    } else if (s->held.size > 0 && !s->finishing && !s->awaits_proxy) {
        buf_consume(&s->held, s->listener->o.data(s, buf_bytes(&s->held)));
        if (s->held.size == 0) {
            buf_drop(&s->held);
        }
    } else if (s->ended && !s->finishing) {
        net_finish(s);
    } else {
        for (unsigned i = 0; i < READS && receive(s); i++) {
        }
    }
    net_watch(s);
}

/* Buffered input is delivered on the next writable event, so that other connections run first. A
 * paused stream is polled until input arrives, which saves system calls for every request. */
void net_watch(struct net_stream *s)
{
    const bool writes = net_unsent(s) > 0 || (takes_input(s) && (s->held.size > 0 || s->ended));
    const int reads = s->stalled ? 0 : UV_READABLE, events = writes ? UV_WRITABLE : reads;
    if (!s->closing && events != s->events) {
        s->events = events;
        (void)uv_poll_start(&s->poll, events, on_socket);
    }
}

void net_pause(struct net_stream *s)
{
    s->paused = true;
}

void net_resume(struct net_stream *s)
{
    s->paused = s->stalled = false;
    net_watch(s);
}

/* -- closing ------------------------------------------------------------------------------- */

void net_finish(struct net_stream *s)
{
    if (s->closing || s->finishing) {
        return;
    }
    s->finishing = true;
    if (s->tls != NULL) {
        tls_shutdown(s->tls);
        put_pending(s);
    }
    if (!s->closing && net_unsent(s) == 0) {
        (void)shutdown(s->fd, SHUT_WR);
    }
    net_deadline(s, LIMIT_HTTP_LINGER_MS + net_unsent(s) * 1000 / LIMIT_HTTP_RATE);
    net_resume(s);
}

static void on_closed(uv_handle_t *handle)
{
    struct net_stream *s = handle->data;
    struct net_listener *l = s->listener;
    l->o.closed(s);
    tls_conn_close(s->tls);
    buf_drop(&s->held);
    buf_drop(&s->out);
    free(s);
    net_release(l);
}

void net_close(struct net_stream *s)
{
    if (s->closing) {
        return;
    }
    s->closing = true;
    LIST_REMOVE(s, link);
    s->listener->count--;
    s->listener->of_share[s->share]--;
    uv_close((uv_handle_t *)&s->poll, on_closed);
    (void)close(s->fd);
    s->fd = -1;
}
