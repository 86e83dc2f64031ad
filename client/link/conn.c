/* SPDX-License-Identifier: Apache-2.0 */
/* A connection to a member. Sockets are non-blocking and polled, so that every wait has a deadline.
 * TLS runs on memory buffers between the socket and the frames. */
#include "client/link/conn.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/random.h"
#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/base/limits.h"
#include "client/stc/channel.h"

#define READ_CHUNK 16384u
#define MAX_READS 8u /* socket reads per client_conn_pull */
#define MAX_WIRE_BYTES ((size_t)LIMIT_REQUESTS_PER_CONNECTION * 2 * LIMIT_FRAME_CLIENT)

uint64_t client_now_ms(void)
{
    return clock_mono_ms(clock_system());
}

/* -- waiting ------------------------------------------------------------------ */

static unsigned wanted_events(struct client_conn *c)
{
    if (c->phase == CLIENT_CONN_DIALING) {
        return OS_WRITABLE;
    }
    if (tls_pending(c->tls).size > 0 || c->wire.size > 0) {
        return OS_READABLE | OS_WRITABLE;
    }
    return OS_READABLE;
}

static enum err wait_for(struct client_conn *c, uint64_t deadline_ms)
{
    for (;;) {
        const uint64_t now = client_now_ms();
        if (now >= deadline_ms) {
            return ERR_TIMEOUT;
        }
        const uint64_t left = deadline_ms - now;
        const int rc = os_socket_wait(c->fd, wanted_events(c), left > 60000 ? 60000 : (int)left);
        if (rc > 0) {
            return ERR_OK;
        }
        if (rc < 0 && errno != EINTR) {
            return ERR_UNREACHABLE;
        }
    }
}

/* -- connecting --------------------------------------------------------------- */

static bool has_next(const struct client_conn *c)
{
    return c->phase != CLIENT_CONN_OPEN && c->dial_next < c->host.count;
}

/* Leaves the poller explicitly, since close does not while a forked child has the socket. */
static void forget_socket(struct client_conn *c)
{
    if (c->watched != 0) {
        (void)os_poller_watch(c->poller, c->fd, c->watched, 0, c);
    }
    c->watched = 0;
}

static void close_socket(struct client_conn *c)
{
    forget_socket(c);
    os_socket_close(&c->fd);
}

/* Starts to connect to the host's next address, skipping addresses that fail immediately. */
static enum err dial_next(struct client_conn *c)
{
    while (has_next(c)) {
        const struct os_address *a = &c->host.address[c->dial_next++];
        c->fd = os_socket_open(a);
        if (c->fd < 0) {
            continue;
        }
        if (os_socket_connect(c->fd, a)) {
            c->dialed_ms = client_now_ms();
            c->ready_by_ms = c->dialed_ms;
            c->ready_by_ms += has_next(c) ? LIMIT_NEXT_ADDRESS_MS : LIMIT_CONNECT_MS;
            return ERR_OK;
        }
        (void)snprintf(c->why, sizeof(c->why), "%s: %s", c->address, client_text_errno(errno));
        close_socket(c);
    }
    return ERR_UNREACHABLE;
}

enum err client_conn_begin(struct tls_context *tls,
                           const char *address,
                           const struct client_host *host,
                           struct client_conn **out)
{
    struct client_conn *c = calloc(1, sizeof(*c));
    if (c == NULL) {
        return ERR_NOMEM;
    }
    c->fd = -1;
    c->request = random_u64(random_system()) >> 1; /* keeps clients distinct in a member's log */
    c->in = (struct frames){ .limit = LIMIT_FRAME_CLIENT, .idle = (size_t)4 * READ_CHUNK };
    (void)snprintf(c->address, sizeof(c->address), "%s", address);
    (void)snprintf(c->why, sizeof(c->why), "%s: no such host", c->address);
    enum err e = tls_conn_open(tls, &c->tls);
    c->host = *host;
    if (e == ERR_OK) {
        e = dial_next(c);
    }
    if (e != ERR_OK) {
        client_text_set("%s", c->why);
        client_conn_close(c, false);
        return e;
    }
    (void)snprintf(c->why, sizeof(c->why), "%s: no response", c->address);
    *out = c;
    return ERR_OK;
}

/* -- bytes -------------------------------------------------------------------- */

static enum err break_on_error(struct client_conn *c, enum err e)
{
    c->broken = c->broken || e != ERR_OK;
    return e;
}

static enum err push_some(struct client_conn *c)
{
    for (;;) {
        const struct bytes pending = tls_pending(c->tls);
        if (pending.size == 0) {
            return ERR_OK;
        }
        const ssize_t n = os_socket_send(c->fd, pending.data, pending.size);
        if (n > 0) {
            tls_sent(c->tls, (size_t)n);
        } else if (errno == EAGAIN) {
            return ERR_OK;
        } else if (errno != EINTR) {
            return ERR_UNREACHABLE;
        }
    }
}

static enum err write_out(struct client_conn *c)
{
    if (c->out.size == 0) {
        return ERR_OK;
    }
    const enum err e = tls_write(c->tls, buf_bytes(&c->out));
    bytes_wipe(c->out.data, c->out.size);
    buf_clear(&c->out);
    return break_on_error(c, e);
}

enum err client_conn_seal(struct client_conn *c)
{
    TRY(write_out(c));
    const struct bytes pending = tls_pending(c->tls);
    TRY(buf_append(&c->wire, pending, MAX_WIRE_BYTES));
    tls_sent(c->tls, pending.size);
    return ERR_OK;
}

enum err client_conn_send(struct client_conn *c)
{
    size_t sent = 0;
    enum err e = ERR_OK;
    while (e == ERR_OK && sent < c->wire.size) {
        const ssize_t n = os_socket_send(c->fd, c->wire.data + sent, c->wire.size - sent);
        if (n > 0) {
            sent += (size_t)n;
        } else if (errno == EAGAIN) {
            break;
        } else if (errno != EINTR) {
            e = ERR_UNREACHABLE;
        }
    }
    buf_consume(&c->wire, sent);
    return e;
}

static _Thread_local struct {
    const struct client_conn *by; /* source of the data, or NULL if nothing was read ahead */
    ssize_t size;
    int error;
    uint8_t chunk[4 * READ_CHUNK];
} read_ahead;

void client_conn_read_ahead(const struct client_conn *c)
{
    read_ahead.by = c != NULL && c->phase == CLIENT_CONN_OPEN ? c : NULL;
    if (read_ahead.by != NULL) {
        read_ahead.size = os_socket_receive(c->fd, read_ahead.chunk, sizeof(read_ahead.chunk));
        read_ahead.error = errno;
    }
}

/* Feeds TLS with one socket read or the read-ahead data. Sets *more if the buffer was full. */
static enum err pull_once(struct client_conn *c, bool *more)
{
    if (read_ahead.by != c) {
        read_ahead.size = os_socket_receive(c->fd, read_ahead.chunk, sizeof(read_ahead.chunk));
        read_ahead.error = errno;
    }
    read_ahead.by = NULL;
    *more = read_ahead.size == (ssize_t)sizeof(read_ahead.chunk);
    if (read_ahead.size > 0) {
        return tls_feed(c->tls, bytes_of(read_ahead.chunk, (size_t)read_ahead.size));
    }
    REQUIRE(read_ahead.size < 0 && (read_ahead.error == EAGAIN || read_ahead.error == EINTR),
            ERR_UNREACHABLE);
    return ERR_OK;
}

enum err client_conn_pull(struct client_conn *c)
{
    bool more = true;
    for (unsigned i = 0; i < MAX_READS && more; i++) {
        TRY(pull_once(c, &more));
    }
    return ERR_OK;
}

/* -- frames ------------------------------------------------------------------- */

/* Decrypts one TLS record. Returns ERR_NOTFOUND if none is complete. */
static enum err read_record(struct client_conn *c)
{
    size_t got = 0;
    bool closed = false;
    uint8_t *at = NULL;
    if (!tls_has_buffered_input(c->tls)) {
        return ERR_NOTFOUND;
    }
    TRY(frames_reserve(&c->in, READ_CHUNK, &at));
    TRY(tls_read(c->tls, at, READ_CHUNK, &got, &closed));
    frames_commit(&c->in, got);
    REQUIRE(!closed, ERR_UNREACHABLE);
    REQUIRE(got > 0, ERR_NOTFOUND);
    return ERR_OK;
}

enum err client_conn_frame(struct client_conn *c, struct frame *out)
{
    enum err e = frames_next(&c->in, out);
    while (e == ERR_NOTFOUND) {
        e = read_record(c);
        if (e != ERR_OK) {
            if (e == ERR_NOTFOUND) {
                return e;
            }
            return break_on_error(c, e);
        }
        e = frames_next(&c->in, out);
    }
    return break_on_error(c, e == ERR_OK ? ERR_OK : ERR_PROTOCOL);
}

/* -- blocking exchange of one request -- */

static enum err await_frame(struct client_conn *c, uint64_t deadline_ms, struct frame *out)
{
    enum err e = client_conn_frame(c, out);
    while (e == ERR_NOTFOUND) {
        TRY(wait_for(c, deadline_ms));
        TRY(push_some(c));
        const enum err pulled = client_conn_pull(c);
        e = client_conn_frame(c, out);
        if (e == ERR_NOTFOUND && pulled != ERR_OK) {
            return pulled;
        }
    }
    return e;
}

static enum err receive_reply(struct client_conn *c,
                              unsigned type,
                              uint64_t deadline_ms,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out)
{
    struct frame f = { 0 };
    void *message = NULL;
    TRY(await_frame(c, deadline_ms, &f));
    if (f.type != (type | FRAME_REPLY) || f.request != c->request || frames_rest(&c->in).size > 0) {
        return ERR_PROTOCOL;
    }
    const enum err e =
        message_unpack_lenient(&ringkeep__reply__descriptor, f.payload, arena, &message);
    if (e != ERR_OK) {
        REQUIRE(e != ERR_MALFORMED, ERR_PROTOCOL);
        return e;
    }
    *out = message;
    return ERR_OK;
}

enum err client_conn_exchange(struct client_conn *c,
                              unsigned type,
                              const void *message,
                              uint64_t deadline_ms,
                              struct message_arena **arena,
                              struct Ringkeep__Reply **out)
{
    assert(!c->broken && *arena == NULL);
    TRY(message_append(&c->out, type, ++c->request, message, LIMIT_FRAME_CLIENT));
    enum err e = write_out(c);
    if (e == ERR_OK) {
        e = push_some(c);
    }
    if (e == ERR_OK) {
        e = receive_reply(c, type, deadline_ms, arena, out);
    }
    frames_drop(&c->in); /* wipes: replies may carry plaintext */
    if (e == ERR_TLS) {
        client_text_set("TLS: %s", tls_reason(c->tls));
    } else if (e == ERR_PROTOCOL) {
        client_text_set("a member returned a malformed reply to %s", frame_name(type));
    }
    return break_on_error(c, e);
}

/* -- connecting, step by step ---------------------------------------------------- */

/* Abandons the host's current address and dials the next. Returns `e` if none is left. */
static enum err try_next(struct client_conn *c, enum err e)
{
    if (!has_next(c)) {
        return e;
    }
    if (c->phase == CLIENT_CONN_HANDSHAKING) {
        TRY(tls_conn_restart(&c->tls));
    }
    close_socket(c);
    c->phase = CLIENT_CONN_DIALING;
    return dial_next(c);
}

/* The member's time runs from the client's last step. A client that is short of processor time
 * would otherwise blame the member, and fall further behind by repeating its handshakes. */
static void enter_phase(struct client_conn *c, enum client_conn_phase phase)
{
    c->phase = phase;
    c->heard_ms = client_now_ms();
    c->ready_by_ms = c->heard_ms + (LIMIT_CONNECT_MS << c->timeouts);
}

static enum err dialed(struct client_conn *c)
{
    const int failure = os_socket_error(c->fd);
    if (failure == 0) {
        /* A request to a member that lost its network then fails before its own deadline. This
         * is not set earlier, because a lost SYN is retransmitted only after a second. */
        os_socket_limit_silence(c->fd, LIMIT_SILENCE_MS);
        enter_phase(c, CLIENT_CONN_HANDSHAKING);
        return ERR_OK;
    }
    (void)snprintf(c->why, sizeof(c->why), "%s: %s", c->address, client_text_errno(failure));
    return ERR_UNREACHABLE;
}

static enum err handshake(struct client_conn *c)
{
    bool done = false;
    const enum err pulled = client_conn_pull(c);
    const enum err e = tls_handshake(c->tls, &done);
    const enum err pushed = push_some(c); /* on failure, this sends the TLS alert */
    if (e != ERR_OK) {
        (void)snprintf(c->why, sizeof(c->why), "%s: TLS: %s", c->address, tls_reason(c->tls));
        return e;
    }
    if (done) {
        enter_phase(c, CLIENT_CONN_OPEN);
        return pushed;
    }
    (void)snprintf(c->why, sizeof(c->why), "%s: the connection closed during the TLS handshake",
                   c->address);
    TRY(pulled);
    return pushed;
}

enum err client_conn_advance(struct client_conn *c)
{
    enum err e = ERR_OK;
    if (c->phase == CLIENT_CONN_DIALING) {
        e = dialed(c);
    }
    if (e == ERR_OK && c->phase == CLIENT_CONN_HANDSHAKING) {
        e = handshake(c);
    }
    if (e == ERR_OK) {
        return e;
    }
    return break_on_error(c, try_next(c, e));
}

enum err client_conn_expire(struct client_conn *c)
{
    return break_on_error(c, try_next(c, ERR_TIMEOUT));
}

enum err client_conn_watch(struct client_conn *c, os_poller poller)
{
    const unsigned before = c->watched;
    c->watched = wanted_events(c);
    c->poller = poller;
    if (c->watched == before || os_poller_watch(poller, c->fd, before, c->watched, c)) {
        return ERR_OK;
    }
    return break_on_error(c, ERR_NOMEM);
}

enum err client_conn_open(struct tls_context *tls,
                          const char *address,
                          uint64_t deadline_ms,
                          struct client_conn **out,
                          enum tls_fault *fault)
{
    struct client_conn *c = NULL;
    const uint64_t begun_ms = client_now_ms();
    struct client_host host = { 0 };
    client_host_resolve(address, LOOKUP_FULL, &host);
    TRY(client_conn_begin(tls, address, &host, &c));
    enum err e = ERR_OK;
    while (e == ERR_OK && c->phase != CLIENT_CONN_OPEN) {
        /* The lookup, and addresses that failed, do not count against the caller's deadline. */
        const uint64_t last_ms = deadline_ms + (c->dialed_ms - begun_ms);
        e = wait_for(c, has_next(c) ? c->ready_by_ms : last_ms);
        if (e == ERR_OK) {
            e = client_conn_advance(c);
        } else if (e == ERR_TIMEOUT) {
            e = client_conn_expire(c);
        }
    }
    if (e != ERR_OK) {
        client_text_set("%s", c->why);
        if (fault != NULL) {
            *fault = tls_fault(c->tls);
        }
        client_conn_close(c, false);
        return e;
    }
    *out = c;
    return ERR_OK;
}

/* -- closing -- */

bool client_conn_delivered(const struct client_conn *c)
{
    return !c->sending && c->out.size == 0 && c->wire.size == 0 && os_socket_delivered(c->fd);
}

bool client_conn_ended(struct client_conn *c)
{
    return os_socket_ended(c->fd);
}

/* The descriptor stays open until client_conn_close, because another thread may be using it. */
void client_conn_shutdown(struct client_conn *c)
{
    c->broken = true;
    forget_socket(c);
    if (c->fd >= 0) {
        os_socket_shutdown(c->fd);
    }
}

static void free_conn(struct client_conn *c)
{
    tls_conn_close(c->tls);
    frames_drop(&c->in);
    buf_drop(&c->out);
    buf_drop(&c->wire);
    message_drop(&c->greeting.arena);
    buf_drop(&c->spare.reply);
    secret_drop(&c->spare.probe);
    for (size_t i = 0; i < c->session_count; i++) {
        client_stc_release(&c->sessions[i].channel);
    }
    free(c->sessions);
    free(c);
}

void client_conn_close(struct client_conn *c, bool graceful)
{
    if (c == NULL) {
        return;
    }
    if (graceful && !c->broken && c->phase == CLIENT_CONN_OPEN) {
        tls_shutdown(c->tls);
        if (client_conn_seal(c) == ERR_OK) {
            (void)!client_conn_send(c);
        }
    }
    close_socket(c);
    free_conn(c);
}

void client_conn_abandon(struct client_conn *c)
{
    c->watched = 0; /* do not modify the poller, which the parent shares */
    close_socket(c);
    free_conn(c);
}

/* -- sessions ----------------------------------------------------------------- */

struct client_session *client_conn_session(struct client_conn *c, const uint8_t keyring_id[ID_SIZE])
{
    for (size_t i = 0; i < c->session_count; i++) {
        if (memcmp(c->sessions[i].keyring_id, keyring_id, ID_SIZE) == 0) {
            return &c->sessions[i];
        }
    }
    return NULL;
}

bool client_conn_needs(const struct client_conn *c, const struct client_session *s)
{
    bool needed = false;
    for (unsigned i = 0; i < LIMIT_REQUESTS_PER_CONNECTION && !needed; i++) {
        needed = (c->in_flight >> i & 1) != 0 && c->waiting[i]->session == s->number;
    }
    return needed;
}

struct client_session *client_conn_idle_session(struct client_conn *c)
{
    struct client_session *oldest = NULL;
    for (size_t i = 0; i < c->session_count; i++) {
        struct client_session *s = &c->sessions[i];
        if ((oldest == NULL || s->used < oldest->used) && !client_conn_needs(c, s)) {
            oldest = s;
        }
    }
    return oldest;
}

enum err client_conn_keep_session(struct client_conn *c, const struct client_session *s)
{
    struct client_session *old = client_conn_session(c, s->keyring_id);
    if (old != NULL) {
        (void)client_stc_share(s->channel);
        client_stc_release(&old->channel);
        *old = *s;
        return ERR_OK;
    }
    if (c->session_count == LIMIT_SESSIONS_PER_CONNECTION) {
        return ERR_FULL;
    }
    if (c->session_count == c->session_capacity) {
        size_t capacity = 4;
        if (c->session_capacity != 0) {
            capacity = 2 * c->session_capacity;
        }
        struct client_session *more = realloc(c->sessions, capacity * sizeof(*more));
        if (more == NULL) {
            return ERR_NOMEM;
        }
        c->sessions = more;
        c->session_capacity = capacity;
    }
    (void)client_stc_share(s->channel);
    c->sessions[c->session_count++] = *s;
    return ERR_OK;
}

void client_conn_forget_session(struct client_conn *c, const uint8_t keyring_id[ID_SIZE])
{
    struct client_session *s = client_conn_session(c, keyring_id);
    if (s != NULL) {
        client_stc_release(&s->channel);
        *s = c->sessions[--c->session_count];
    }
}
