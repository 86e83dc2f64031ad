/* SPDX-License-Identifier: Apache-2.0 */
/* Runs one TLS connection over TCP on the event loop. At most one write is in flight. Data sent
 * meanwhile is buffered as plaintext, so that it shares TLS records in the next write. Loop
 * thread. */
#include "cluster/link/link.h"

#include <assert.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/address.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "cluster/limits.h"
#include "cluster/link/lookup.h"
#include "proto/stream.h"

#define CHUNK 65536u
#define PLAIN 16384u /* one TLS record */
#define KEEP_BUFFER ((size_t)256 * 1024)
#define KEEPALIVE_S 5u
#define USER_TIMEOUT_MS 10000u
#define END_MS 1000u

struct link {
    uv_tcp_t tcp;
    uv_timer_t timer;
    uv_idle_t flush_idle; /* active while frames wait for the next loop iteration */
    uv_connect_t dial;
    uv_write_t write;
    /* State for connecting to a DNS name. */
    struct lookup *lookup; /* NULL if the address was numeric or the link was accepted */
    uv_poll_t resolved;
    unsigned next_address;
    bool switching; /* tcp is being closed, to be opened for the next address */
    bool unresolved;
    bool pinned;
    uint8_t expected_key[X509_SPKI_HASH];
    struct tls_conn *tls;
    const struct link_handlers *handlers; /* NULL if the link was never returned to a caller */
    void *arg;
    size_t send_limit;
    struct frames in;
    struct buf gathered, sending;
    bool ready, raw, writing, closing, ending, reading;
    unsigned handles;
    enum err error;
    char why[LINK_WHY];
    char address[LIMIT_ADDRESS];
    uint8_t chunk[CHUNK];
};

/* -- closing -- */

static void on_handle_closed(uv_handle_t *handle)
{
    struct link *l = handle->data;
    l->handles--;
    if (l->handles > 0) {
        return;
    }
    if (l->handlers != NULL) {
        l->handlers->on_closed(l->arg, l, l->error, l->why);
    }
    tls_conn_close(l->tls);
    lookup_close(l->lookup);
    frames_drop(&l->in);
    buf_drop(&l->gathered);
    buf_drop(&l->sending);
    bytes_wipe(l->chunk, sizeof l->chunk);
    free(l);
}

static void set_first_error(struct link *l, enum err e, const char *why)
{
    if (l->error == ERR_OK) {
        l->error = e;
        (void)snprintf(l->why, sizeof l->why, "%s", why);
    }
}

void link_close(struct link *l, enum err e, const char *why)
{
    if (l == NULL || l->closing) {
        return;
    }
    set_first_error(l, e, why);
    l->closing = true;
    if (!l->switching) {
        uv_close((uv_handle_t *)&l->tcp, on_handle_closed);
    }
    if (l->lookup != NULL) {
        uv_close((uv_handle_t *)&l->resolved, on_handle_closed);
    }
    uv_close((uv_handle_t *)&l->timer, on_handle_closed);
    uv_close((uv_handle_t *)&l->flush_idle, on_handle_closed);
}

/* -- trying the next address of a DNS name -- */

static void dial_next(struct link *l);

static void on_switched(uv_handle_t *handle)
{
    struct link *l = handle->data;
    if (l->closing) {
        on_handle_closed(handle);
        return;
    }
    (void)uv_tcp_init(l->timer.loop, &l->tcp); /* makes no socket, so it cannot fail */
    l->switching = false;
    if (tls_conn_restart(&l->tls) != ERR_OK) {
        link_close(l, ERR_NOMEM, "out of memory");
        return;
    }
    dial_next(l);
}

static bool has_next_address(const struct link *l)
{
    const struct lookup_result *r = NULL;
    if (l->lookup != NULL) {
        r = lookup_result(l->lookup);
    }
    return !l->ready && link_is_open(l) && r != NULL && l->next_address < r->count;
}

/* Handles a connection failure: tries the next address, if there is one and the handshake has not
 * finished, and otherwise closes the link. */
static void fail(struct link *l, enum err e, const char *why)
{
    if (l->switching) {
        return; /* closing the previous socket cancelled this libuv request */
    }
    if (!has_next_address(l)) {
        link_close(l, e, why);
        return;
    }
    l->switching = true;
    l->reading = false;
    link_set_deadline(l, 0);
    uv_close((uv_handle_t *)&l->tcp, on_switched);
}

static void fail_lookup(struct link *l, const char *cause)
{
    char why[LINK_WHY];
    (void)snprintf(why, sizeof why, "cannot resolve %s: %s", l->address, cause);
    l->unresolved = true;
    link_close(l, ERR_UNREACHABLE, why);
}

static void on_deadline(uv_timer_t *timer)
{
    struct link *l = timer->data;
    if (l->lookup != NULL && l->next_address == 0) {
        fail_lookup(l, "the name server is not responding");
    } else {
        fail(l, ERR_TIMEOUT, "timed out");
    }
}

void link_set_deadline(struct link *l, unsigned ms)
{
    if (l->closing || l->ending) {
        return;
    }
    (void)uv_timer_stop(&l->timer);
    if (ms > 0) {
        (void)uv_timer_start(&l->timer, on_deadline, ms, 0);
    }
}

bool link_is_open(const struct link *l)
{
    return l != NULL && !l->closing && !l->ending;
}

/* -- sending -- */

static void flush(struct link *l);

static void on_written(uv_write_t *write, int status)
{
    struct link *l = write->data;
    l->writing = false;
    if (l->sending.capacity > KEEP_BUFFER) {
        buf_drop(&l->sending);
    }
    if (status != 0) {
        fail(l, ERR_UNREACHABLE, uv_strerror(status));
        return;
    }
    flush(l);
    if (l->raw && !l->writing && !l->closing && l->handlers->on_drain != NULL) {
        l->handlers->on_drain(l->arg, l);
    }
}

/* Encrypts and wipes the buffered plaintext. Returns false if the link is closing. */
static bool encrypt_buffered(struct link *l)
{
    enum err e = ERR_OK;
    if (l->gathered.size > 0) {
        e = tls_write(l->tls, buf_bytes(&l->gathered));
    }
    bytes_wipe(l->gathered.data, l->gathered.size);
    buf_clear(&l->gathered);
    if (l->gathered.capacity > KEEP_BUFFER) {
        buf_drop(&l->gathered);
    }
    if (e != ERR_OK && !l->ending) {
        link_close(l, e, tls_reason(l->tls));
    }
    return !l->closing;
}

static void flush(struct link *l)
{
    if (l->writing || l->closing || l->switching || !encrypt_buffered(l)) {
        return;
    }
    const struct bytes pending = tls_pending(l->tls);
    if (pending.size == 0) {
        if (l->ending) {
            link_close(l, ERR_OK, "ended");
        }
        return;
    }
    buf_clear(&l->sending);
    if (buf_append(&l->sending, pending, SIZE_MAX / 2) != ERR_OK) {
        link_close(l, ERR_NOMEM, "out of memory");
        return;
    }
    tls_sent(l->tls, pending.size);
    uv_buf_t out = uv_buf_init((char *)l->sending.data, (unsigned)l->sending.size);
    l->write.data = l;
    l->writing = true;
    const int rc = uv_write(&l->write, (uv_stream_t *)&l->tcp, &out, 1, on_written);
    if (rc != 0) {
        l->writing = false;
        fail(l, ERR_UNREACHABLE, uv_strerror(rc));
    }
}

size_t link_queued(const struct link *l)
{
    const size_t in_flight = l->writing ? l->sending.size : 0;
    return in_flight + l->gathered.size + tls_pending(l->tls).size;
}

static enum err gather(struct link *l, struct bytes data)
{
    if (!link_is_open(l)) {
        return ERR_UNREACHABLE;
    }
    if (link_queued(l) + data.size > l->send_limit) {
        return ERR_BUSY;
    }
    return buf_append(&l->gathered, data, l->send_limit);
}

enum err link_write(struct link *l, struct bytes data)
{
    TRY(gather(l, data));
    flush(l);
    return ERR_OK;
}

static void on_flush_idle(uv_idle_t *idle)
{
    (void)uv_idle_stop(idle);
    flush(idle->data);
}

enum err link_send(struct link *l, unsigned type, uint64_t request, const void *message)
{
    BUF_SCOPED frame = { 0 };
    if (!link_is_open(l)) {
        return ERR_UNREACHABLE;
    }
    TRY(message_append(&frame, type, request, message, LIMIT_FRAME_PEER));
    if ((type & ~FRAME_REPLY) != FRAME_PEER_PROPOSE) {
        return link_write(l, buf_bytes(&frame));
    }
    /* Proposals and their outcomes come in bursts, which share one record and one write. */
    TRY(gather(l, buf_bytes(&frame)));
    (void)uv_idle_start(&l->flush_idle, on_flush_idle);
    return ERR_OK;
}

void link_end(struct link *l, enum err e, const char *why)
{
    if (!link_is_open(l)) {
        return;
    }
    if (!l->ready && l->lookup != NULL && (l->switching || l->next_address == 0)) {
        link_close(l, e, why); /* there is no connection yet */
        return;
    }
    set_first_error(l, e, why);
    link_set_deadline(l, END_MS);
    l->ending = true;
    (void)uv_read_stop((uv_stream_t *)&l->tcp);
    (void)encrypt_buffered(l); /* even after a TLS failure, the alert must be sent */
    tls_shutdown(l->tls);
    flush(l);
}

/* -- receiving -- */

/* Delivers all complete frames. If a handler switches to raw mode, the rest goes to on_data. */
static enum err deliver_frames(struct link *l)
{
    struct frame f;
    enum err e = ERR_OK;
    while (!l->raw && link_is_open(l) && (e = frames_next(&l->in, &f)) == ERR_OK) {
        l->handlers->on_frame(l->arg, l, &f);
    }
    const struct bytes rest = frames_rest(&l->in);
    if (l->raw && rest.size > 0 && link_is_open(l)) {
        l->handlers->on_data(l->arg, l, rest);
        frames_skip(&l->in, rest.size);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err read_plaintext(struct link *l)
{
    bool closed = false;
    size_t got = 1;
    while (got > 0 && !closed && link_is_open(l)) {
        uint8_t *buffer = NULL;
        TRY(frames_reserve(&l->in, PLAIN, &buffer));
        TRY(tls_read(l->tls, buffer, PLAIN, &got, &closed));
        frames_commit(&l->in, got);
        TRY(deliver_frames(l));
    }
    if (closed) {
        link_close(l, ERR_UNREACHABLE, "closed by the peer");
    }
    return frames_compact(&l->in);
}

static bool has_wrong_key(struct link *l)
{
    uint8_t hash[X509_SPKI_HASH];
    return l->pinned && (tls_peer_spki_hash(l->tls, hash) != ERR_OK ||
                         memcmp(hash, l->expected_key, sizeof hash) != 0);
}

static enum err feed_ciphertext(struct link *l, struct bytes chunk)
{
    TRY(tls_feed(l->tls, chunk));
    if (!l->ready) {
        bool done = false;
        const enum err e = tls_handshake(l->tls, &done);
        if (has_next_address(l) && (e != ERR_OK || (done && has_wrong_key(l)))) {
            fail(l, ERR_TLS, "another server has this address");
            return ERR_OK;
        }
        flush(l); /* sends the handshake reply, or the alert on failure */
        TRY(e);
        if (!done || l->closing || l->switching) {
            return ERR_OK;
        }
        l->ready = true;
        link_set_deadline(l, 0);
        l->handlers->on_ready(l->arg, l);
    }
    if (!link_is_open(l)) {
        return ERR_OK;
    }
    return read_plaintext(l);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct link *l = handle->data;
    (void)suggested;
    *out = uv_buf_init((char *)l->chunk, CHUNK);
}

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct link *l = stream->data;
    if (got < 0) {
        fail(l, ERR_UNREACHABLE, got == UV_EOF ? "closed" : uv_strerror((int)got));
        return;
    }
    if (got == 0 || !link_is_open(l)) {
        return;
    }
    const enum err e = feed_ciphertext(l, bytes_of(buf->base, (size_t)got));
    if (e != ERR_OK && link_is_open(l)) {
        link_end(l, e, e == ERR_TLS ? tls_reason(l->tls) : err_text(e));
    }
}

void link_pause(struct link *l)
{
    if (link_is_open(l) && l->reading) {
        l->reading = false;
        (void)uv_read_stop((uv_stream_t *)&l->tcp);
    }
}

void link_resume(struct link *l)
{
    if (link_is_open(l) && !l->reading && !l->switching) {
        l->reading = true;
        const int rc = uv_read_start((uv_stream_t *)&l->tcp, on_alloc, on_read);
        if (rc != 0) {
            link_close(l, ERR_UNREACHABLE, uv_strerror(rc));
        }
    }
}

/* -- accepting and connecting -- */

static void set_options(struct link *l)
{
    const unsigned timeout = USER_TIMEOUT_MS;
    uv_os_fd_t fd = -1;
    (void)uv_tcp_nodelay(&l->tcp, 1);
    (void)uv_tcp_keepalive(&l->tcp, 1, KEEPALIVE_S);
    if (uv_fileno((uv_handle_t *)&l->tcp, &fd) == 0) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout, sizeof timeout);
    }
}

static enum err create_link(const struct link_options *o, struct link **out)
{
    struct link *l = calloc(1, sizeof *l);
    if (l == NULL) {
        return ERR_NOMEM;
    }
    enum err e = tls_conn_open(o->tls, &l->tls);
    if (e == ERR_OK && uv_tcp_init(o->loop, &l->tcp) != 0) {
        e = ERR_IO;
    }
    if (e != ERR_OK) {
        tls_conn_close(l->tls);
        free(l);
        return e;
    }
    (void)uv_timer_init(o->loop, &l->timer);
    (void)uv_idle_init(o->loop, &l->flush_idle);
    l->handles = 3;
    l->flush_idle.data = l;
    l->tcp.data = l;
    l->timer.data = l;
    l->in = (struct frames){ .limit = o->frame_limit, .idle = KEEP_BUFFER };
    l->send_limit = o->send_limit;
    *out = l;
    return ERR_OK;
}

/* Closes a link that was never returned to the caller, without calling on_closed. Returns e. */
static enum err give_up(struct link *l, enum err e)
{
    l->handlers = NULL;
    link_close(l, e, err_text(e));
    return e;
}

bool link_remote(const struct link *l, struct sockaddr_storage *out)
{
    int size = (int)sizeof *out;
    return uv_tcp_getpeername(&l->tcp, (struct sockaddr *)out, &size) == 0;
}

static void name_peer(struct link *l)
{
    struct sockaddr_storage who = { 0 };
    char host[48] = "unknown";
    unsigned port = 0;
    if (link_remote(l, &who)) {
        if (who.ss_family == AF_INET6) {
            const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)&who;
            (void)uv_ip6_name(six, host, sizeof host);
            port = ntohs(six->sin6_port);
        } else {
            const struct sockaddr_in *four = (const struct sockaddr_in *)&who;
            (void)uv_ip4_name(four, host, sizeof host);
            port = ntohs(four->sin_port);
        }
    }
    (void)snprintf(l->address, sizeof l->address, "%s:%u", host, port);
}

enum err link_accept(const struct link_options *o, uv_stream_t *listener, struct link **out)
{
    struct link *l = NULL;
    TRY(create_link(o, &l));
    if (uv_accept(listener, (uv_stream_t *)&l->tcp) != 0) {
        return give_up(l, ERR_IO);
    }
    name_peer(l);
    set_options(l);
    l->handlers = o->handlers;
    l->arg = o->arg;
    link_set_deadline(l, LIMIT_HANDSHAKE_MS);
    link_resume(l);
    *out = l;
    return ERR_OK;
}

static void on_dialled(uv_connect_t *dial, int status)
{
    struct link *l = dial->data;
    bool done = false;
    if (l->closing || l->switching) {
        return;
    }
    if (status != 0) {
        fail(l, ERR_UNREACHABLE, uv_strerror(status));
        return;
    }
    set_options(l);
    const enum err e = tls_handshake(l->tls, &done);
    if (e != ERR_OK) {
        link_close(l, e, tls_reason(l->tls));
        return;
    }
    flush(l);
    link_resume(l);
}

enum err link_parse_address(const char *address, struct sockaddr_storage *out)
{
    char host[LIMIT_ADDRESS];
    const char *colon = strrchr(address, ':');
    if (colon == NULL || colon == address || (size_t)(colon - address) >= sizeof host) {
        return ERR_CONFIG;
    }
    const unsigned long port = decimal_lenient_or(colon + 1, 65535, 0);
    if (port == 0) {
        return ERR_CONFIG;
    }
    const bool six = address[0] == '[' && colon[-1] == ']';
    const size_t size = (size_t)(colon - address) - (six ? 2u : 0u);
    memcpy(host, address + (six ? 1 : 0), size);
    host[size] = '\0';
    *out = (struct sockaddr_storage){ 0 };
    int rc;
    if (six) {
        rc = uv_ip6_addr(host, (int)port, (struct sockaddr_in6 *)out);
    } else {
        rc = uv_ip4_addr(host, (int)port, (struct sockaddr_in *)out);
    }
    REQUIRE(rc == 0, ERR_CONFIG);
    return ERR_OK;
}

static void dial_next(struct link *l)
{
    const struct sockaddr_storage *to = &lookup_result(l->lookup)->address[l->next_address++];
    link_set_deadline(l, LIMIT_CONNECT_MS);
    const int rc = uv_tcp_connect(&l->dial, &l->tcp, (const struct sockaddr *)to, on_dialled);
    if (rc != 0) {
        fail(l, ERR_UNREACHABLE, uv_strerror(rc));
    }
}

static void on_resolved(uv_poll_t *poll, int status, int events)
{
    struct link *l = poll->data;
    const struct lookup_result *r = lookup_result(l->lookup);
    (void)status, (void)events;
    if (r == NULL) {
        return;
    }
    (void)uv_poll_stop(poll);
    if (r->count == 0) {
        fail_lookup(l, r->error);
    } else {
        dial_next(l);
    }
}

static enum err resolve(struct link *l, const char *address)
{
    struct lookup *lookup = NULL;
    TRY(lookup_start(address, &lookup));
    const int code = uv_poll_init(l->timer.loop, &l->resolved, lookup_fd(lookup));
    if (code != 0) {
        lookup_close(lookup);
        return syserr_code(code, "wait for the lookup of %s", address);
    }
    l->lookup = lookup;
    l->resolved.data = l;
    l->handles++;
    const int started = uv_poll_start(&l->resolved, UV_READABLE, on_resolved);
    REQUIRE(started == 0, syserr_code(started, "wait for the lookup of %s", address));
    return ERR_OK;
}

enum err link_connect(const struct link_options *o, const char *address, struct link **out)
{
    struct sockaddr_storage to;
    struct link *l = NULL;
    enum err e = ERR_OK;
    if (!address_is_valid(address)) {
        return ERR_CONFIG;
    }
    TRY(create_link(o, &l));
    l->dial.data = l;
    if (link_parse_address(address, &to) != ERR_OK) {
        e = resolve(l, address);
    } else if (uv_tcp_connect(&l->dial, &l->tcp, (const struct sockaddr *)&to, on_dialled) != 0) {
        e = ERR_UNREACHABLE;
    }
    if (e != ERR_OK) {
        return give_up(l, e);
    }
    l->pinned = o->expected_key != NULL;
    if (l->pinned) {
        memcpy(l->expected_key, o->expected_key, X509_SPKI_HASH);
    }
    (void)snprintf(l->address, sizeof l->address, "%s", address);
    l->handlers = o->handlers;
    l->arg = o->arg;
    link_set_deadline(l, l->lookup != NULL ? LIMIT_LOOKUP_MS : LIMIT_CONNECT_MS);
    *out = l;
    return ERR_OK;
}

bool link_is_unresolved(const struct link *l)
{
    return l->unresolved;
}

void link_hand_over(struct link *l, const struct link_handlers *handlers, void *arg)
{
    l->handlers = handlers;
    l->arg = arg;
}

void link_set_limit(struct link *l, size_t frame_limit)
{
    l->in.limit = frame_limit;
}

void link_set_raw(struct link *l)
{
    assert(l->handlers->on_data != NULL);
    l->raw = true;
}

enum err link_peer_hash(struct link *l, uint8_t out[X509_SPKI_HASH])
{
    return tls_peer_spki_hash(l->tls, out);
}

unsigned link_group(struct link *l)
{
    return tls_group(l->tls);
}

const char *link_address(const struct link *l)
{
    return l->address;
}
