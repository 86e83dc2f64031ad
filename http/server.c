/* SPDX-License-Identifier: Apache-2.0 */
/* Drives the request cycle of each HTTP connection, and writes the responses. */
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/utc.h"
#include "http/limits.h"
#include "http/message.h"

struct http_server {
    struct http_options o;
    struct net_listener *listener;
    unsigned references; /* one for the listener and one per message */
    struct http_budget budget, anonymous;
    time_t date_s;
    char date[48];
    char head[LIMIT_HTTP_HEAD]; /* status line and headers of the current response */
    size_t head_size;           /* exceeds sizeof head if the headers did not fit */
};

struct connection {
    struct http_message *message; /* NULL between requests */
    size_t charged;               /* unsent response bytes charged to the budget */
    unsigned share;               /* the bucket that they are charged to */
    bool used, last;              /* has received a request; closes after the next response */
};

static void release(void *arg)
{
    struct http_server *s = arg;
    if (--s->references == 0) {
        free(s);
    }
}

static void free_message(struct http_message *m)
{
    struct http_server *s = m->server;
    s->budget.used -= m->handler_bytes;
    http_message_drop(m);
    bytes_wipe(m->user, s->o.user_size);
    free(m);
    release(s);
}

/* -- responses ----------------------------------------------------------------------------- */

static const char *reason(unsigned status)
{
    static const struct {
        unsigned status;
        const char *text;
    } rows[] = {
        { 200, "OK" },
        { 204, "No Content" },
        { 303, "See Other" },
        { 400, "Bad Request" },
        { 401, "Unauthorized" },
        { 403, "Forbidden" },
        { 404, "Not Found" },
        { 405, "Method Not Allowed" },
        { 408, "Request Timeout" },
        { 409, "Conflict" },
        { 413, "Content Too Large" },
        { 414, "URI Too Long" },
        { 415, "Unsupported Media Type" },
        { 417, "Expectation Failed" },
        { 429, "Too Many Requests" },
        { 431, "Request Header Fields Too Large" },
        { 500, "Internal Server Error" },
        { 501, "Not Implemented" },
        { 503, "Service Unavailable" },
        { 504, "Gateway Timeout" },
        { 505, "HTTP Version Not Supported" },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].status == status) {
            return rows[i].text;
        }
    }
    return "";
}

static void add(struct http_server *s, const char *text)
{
    const struct bytes more = bytes_of_text(text == NULL ? "" : text);
    if (s->head_size + more.size <= sizeof s->head) {
        memcpy(s->head + s->head_size, more.data, more.size);
    }
    s->head_size += more.size;
}

static void add_number(struct http_server *s, size_t number)
{
    char digits[24] = "", *at = digits + sizeof digits - 1;
    do {
        *--at = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    add(s, at);
}

static void add_date(struct http_server *s)
{
    const time_t now = (time_t)clock_wall_s(clock_system());
    if (now != s->date_s) {
        s->date_s = now;
        (void)utc_format((uint64_t)now, "\r\ndate: %a, %d %b %Y %H:%M:%S GMT", s->date,
                         sizeof s->date);
    }
    add(s, s->date);
}

static void send_response(const struct http_message *m,
                          const struct http_response *a,
                          bool keep_alive)
{
    struct http_server *s = m->server;
    const bool empty = a->status == 204 || a->status == 304;
    s->head_size = 0;
    add(s, "HTTP/1.1 ");
    add_number(s, a->status);
    add(s, " ");
    add(s, reason(a->status));
    add_date(s);
    if (a->type != NULL) {
        add(s, "\r\ncontent-type: ");
        add(s, a->type);
    }
    if (!empty) {
        add(s, "\r\ncontent-length: ");
        add_number(s, a->body.size);
    }
    if (!keep_alive || m->parser.http_minor == 0) {
        add(s, keep_alive ? "\r\nconnection: keep-alive" : "\r\nconnection: close");
    }
    if (a->status == 429 || a->status == 503) {
        add(s, "\r\nretry-after: ");
        add_number(s, a->retry_after_s == 0 ? 1 : a->retry_after_s);
    }
    add(s, "\r\n");
    add(s, s->o.headers);
    add(s, a->headers);
    add(s, "\r\n");
    if (s->head_size > sizeof s->head) {
        s->head_size = sizeof s->head;
        net_close(m->stream);
    } else {
        net_send(m->stream, bytes_of(s->head, s->head_size),
                 empty || m->r.method == HTTP_METHOD_HEAD ? bytes_of(NULL, 0) : a->body);
    }
    bytes_wipe(s->head, s->head_size); /* may hold a cookie */
}

/* Charges unsent output to the budget. Without http_reserve, the budget may be exceeded,
 * which blocks new large requests. Beyond twice the budget, the connection is closed. */
static void charge_unsent(struct net_stream *stream, size_t size)
{
    struct http_budget *b = &((struct http_server *)net_arg(stream))->budget;
    struct connection *c = net_state(stream);
    size_t *share = &b->of_share[c->share];
    if (size > LIMIT_HTTP_SMALL && (b->used / 2 > b->limit || *share > b->limit)) {
        net_close(stream);
    }
    b->used = b->used - c->charged + size;
    *share = *share - c->charged + size;
    c->charged = size;
}

/* An address exceeds half of the budget only by not reading its responses. It is refused before
 * that can affect the others. */
bool http_charge(struct http_request *r, size_t size)
{
    struct http_message *m = (void *)r;
    struct http_budget *b = &m->server->budget;
    if (b->used + size > b->limit || b->of_share[m->share] > b->limit / 4 * 3) {
        return false;
    }
    b->used += size;
    m->handler_bytes += size;
    return true;
}

size_t http_memory_used(const struct http_server *s)
{
    return s->budget.used;
}

/* The response takes over its request's charge. Any more must fit as a large body would. */
static bool response_fits(const struct http_message *m, size_t size)
{
    const struct http_budget *b = &m->server->budget;
    const size_t held = m->handler_bytes + (m->budget == b ? m->charged : 0);
    const size_t needed = net_wire_size(size);
    return size <= LIMIT_HTTP_SMALL || needed <= held ||
           (b->used + (needed - held) + b->reserved <= b->limit &&
            b->of_share[m->share] + (needed - held) <= b->limit / 4 * 3);
}

bool http_reserve(struct http_request *r, size_t size)
{
    const struct http_message *m = (void *)r;
    if (m->stream == NULL) {
        return true;
    }
    r->over_budget = !response_fits(m, size);
    return !r->over_budget && net_reserve(m->stream, size);
}

void http_reply(struct http_request *r, const struct http_response *response)
{
    struct http_message *m = (void *)r;
    struct net_stream *stream = m->stream;
    if (stream != NULL) {
        const struct http_options *o = &m->server->o;
        struct connection *c = net_state(stream);
        /* An unread body must never be taken for the next request. */
        const bool keep_alive = m->keeps_alive && !c->last && m->status == 0 &&
                                (m->stage == HTTP_COMPLETE || !m->has_body);
        c->message = NULL;
        send_response(m, response, keep_alive);
        const size_t unsent = net_unsent(stream);
        if (c->charged == 0) {
            c->share = m->share;
        }
        charge_unsent(stream, unsent);
        if (keep_alive) {
            net_deadline(stream, unsent == 0 ? o->idle_ms
                                             : o->transfer_ms + unsent * 1000 / LIMIT_HTTP_RATE);
            net_resume(stream);
        } else {
            net_finish(stream);
        }
    }
    free_message(m);
}

static void refuse(struct http_message *m)
{
    const struct http_options *o = &m->server->o;
    const struct http_response plain = { .status = m->status,
                                         .type = "text/plain; charset=utf-8",
                                         .body = bytes_of_text(m->why) };
    if (o->refuse != NULL) {
        o->refuse(o->arg, &m->r, m->status, m->why);
    } else {
        http_reply(&m->r, &plain);
    }
}

/* -- requests ------------------------------------------------------------------------------ */

struct tls_conn *http_tls(const struct http_request *r)
{
    const struct http_message *m = (const void *)r;
    if (m->stream == NULL) {
        return NULL;
    }
    return net_tls(m->stream);
}

static struct http_message *new_message(struct net_stream *stream)
{
    struct http_server *s = net_arg(stream);
    struct http_message *m = malloc(sizeof *m + s->o.user_size);
    if (m == NULL) {
        net_close(stream);
        return NULL;
    }
    *m = (struct http_message){ .r = { .path = "", .query = "", .body_limit = s->o.body_limit },
                                .server = s,
                                .stream = stream,
                                .budget = &s->budget,
                                .share = net_share(stream) };
    memcpy(m->r.address, net_address(stream), NET_ADDRESS);
    if (s->o.user_size == 0) {
        m->r.user = NULL;
    } else {
        m->r.user = memset(m->user, 0, s->o.user_size);
    }
    s->references++;
    net_deadline(stream, s->o.transfer_ms);
    return m;
}

/* Sets the body's deadline, which limits each pause and enforces a minimum average rate. */
static void await_body(struct http_message *m)
{
    const uint64_t now_ms = clock_mono_ms(clock_system()), timeout_ms = m->server->o.transfer_ms;
    if (m->body_began_ms == 0) {
        m->body_began_ms = now_ms;
        if (m->expects_continue) {
            net_send(m->stream, bytes_of_text("HTTP/1.1 100 Continue\r\n\r\n"), bytes_of(NULL, 0));
        }
    }
    const uint64_t end_ms = m->body_began_ms + timeout_ms + m->r.body_size * 1000 / LIMIT_HTTP_RATE;
    const uint64_t left = end_ms > now_ms ? end_ms - now_ms : 0;
    net_deadline(m->stream, left < timeout_ms ? left : timeout_ms);
}

static void admit_body(struct http_message *m)
{
    if (m->r.anonymous) {
        m->budget = &m->server->anonymous;
    }
    http_admit_body(m);
}

void http_hold(struct http_request *r)
{
    struct http_message *m = (void *)r;
    m->handed_over = true;
    net_pause(m->stream);
    net_deadline(m->stream, LIMIT_HTTP_HANDLER_MS);
}

void http_proceed(struct http_request *r)
{
    struct http_message *m = (void *)r;
    if (m->stream == NULL) {
        free_message(m);
        return;
    }
    m->handed_over = false;
    net_resume(m->stream);
    if (m->in_head_callback) {
        return;
    }
    admit_body(m);
    if (m->status != 0) {
        refuse(m);
    } else {
        await_body(m);
    }
}

static void find_client(struct http_message *m, const struct proxy_list *forwarders)
{
    uint8_t client[NET_ADDRESS];
    const char *line = NULL;
    bool found = false;
    while ((line = http_header_next(&m->r, "x-forwarded-for", line)) != NULL) {
        proxy_forwarded_parse(forwarders, line, &found, client);
    }
    if (found) {
        memcpy(m->r.address, client, NET_ADDRESS);
        m->share = net_share_of(m->server->listener, client);
    }
}

/* Returns false if the callback has answered or held the request. */
static bool pass_head(const struct connection *c, struct http_message *m)
{
    const struct http_options *o = &m->server->o;
    m->in_head_callback = true;
    if (o->head != NULL) {
        o->head(o->arg, &m->r);
    }
    if (c->message == NULL) {
        return false;
    }
    m->in_head_callback = false;
    if (m->handed_over) {
        return false;
    }
    admit_body(m);
    return true;
}

static void dispatch(struct http_message *m)
{
    const struct http_options *o = &m->server->o;
    if (m->status != 0) {
        refuse(m);
    } else if (m->stage == HTTP_COMPLETE) {
        http_hold(&m->r);
        o->request(o->arg, &m->r);
    } else if (m->stage == HTTP_IN_BODY) {
        await_body(m);
    }
}

void http_repeat_head(struct http_request *r)
{
    struct http_message *m = (void *)r;
    if (m->stream == NULL) {
        free_message(m);
        return;
    }
    m->handed_over = false;
    net_resume(m->stream);
    if (pass_head(net_state(m->stream), m)) {
        (void)http_parse(m, bytes_of_text("")); /* completes a request that has no body */
        dispatch(m);
    }
}

static size_t advance(struct connection *c, struct http_message *m, struct bytes data)
{
    const struct http_options *o = &m->server->o;
    const bool in_head = m->stage < HTTP_IN_BODY;
    size_t used = http_parse(m, data);
    if (in_head && m->stage == HTTP_IN_BODY && m->status == 0) {
        if (o->peers != NULL && proxy_list_has(&o->peers->forwarders, m->r.address)) {
            find_client(m, &o->peers->forwarders);
        }
        if (!pass_head(c, m)) {
            return used;
        }
        used += http_parse(m, bytes_of(data.data + used, data.size - used));
    }
    dispatch(m);
    return used;
}

static size_t on_data(struct net_stream *stream, struct bytes data)
{
    struct connection *c = net_state(stream);
    size_t blank = 0; /* empty lines before a request do not extend the deadline */
    if (c->message == NULL) {
        while (blank < data.size && (data.data[blank] == '\r' || data.data[blank] == '\n')) {
            blank++;
        }
        if (blank == data.size) {
            c->message = NULL;
        } else {
            c->message = new_message(stream);
        }
    }
    if (c->message == NULL) {
        return data.size;
    }
    c->used = true;
    return blank + advance(c, c->message, bytes_of(data.data + blank, data.size - blank));
}

static void on_timeout(struct net_stream *stream)
{
    struct http_message *m = ((struct connection *)net_state(stream))->message;
    if (m == NULL) {
        net_finish(stream);
    } else if (!m->handed_over) {
        http_reject(m, 408, "the request arrived too slowly");
        refuse(m);
    }
}

static void on_drained(struct net_stream *stream)
{
    const struct http_server *s = net_arg(stream);
    const struct connection *c = net_state(stream);
    if (c->charged > 0) {
        charge_unsent(stream, 0);
        net_deadline(stream, s->o.idle_ms);
    }
}

static void on_closed(struct net_stream *stream)
{
    struct http_message *m = ((struct connection *)net_state(stream))->message;
    charge_unsent(stream, 0);
    if (m != NULL && m->handed_over) {
        m->stream = NULL;
    } else if (m != NULL) {
        free_message(m);
    }
}

/* -- the server ---------------------------------------------------------------------------- */

static struct tls_context *context_of(void *arg)
{
    const struct http_server *s = arg;
    return s->o.tls(s->o.arg);
}

enum err http_open(uv_loop_t *loop, const struct http_options *o, struct http_server **out)
{
    struct http_server *s = calloc(1, sizeof *s);
    if (s == NULL) {
        (void)close(o->fd);
        return ERR_NOMEM;
    }
    s->o = *o;
    s->o.transfer_ms = o->transfer_ms == 0 ? LIMIT_HTTP_MS : o->transfer_ms;
    s->o.idle_ms = o->idle_ms == 0 ? LIMIT_HTTP_IDLE_MS : o->idle_ms;
    s->budget.limit = o->memory;
    s->budget.reserved = o->reserved;
    s->budget.body_copies = o->body_copies;
    s->anonymous.limit = LIMIT_HTTP_ANONYMOUS;
    s->references = 1;
    const struct net_options net = { .fd = o->fd,
                                     .tls = o->tls == NULL ? NULL : context_of,
                                     .peers = o->peers,
                                     .connections = o->connections,
                                     .first_ms = s->o.transfer_ms,
                                     .state_size = sizeof(struct connection),
                                     .arg = s,
                                     .data = on_data,
                                     .timed_out = on_timeout,
                                     .drained = on_drained,
                                     .closed = on_closed,
                                     .ended = release };
    const enum err e = net_listener_open(loop, &net, &s->listener);
    if (e != ERR_OK) {
        free(s);
        return e;
    }
    *out = s;
    return ERR_OK;
}

struct net_listener *http_listener(struct http_server *s)
{
    return s->listener;
}

/* Leaves a new connection open for one request, since clients retry only if a reused one closes. */
static void drain(struct net_stream *stream)
{
    struct connection *c = net_state(stream);
    c->last = true;
    if (c->message == NULL && c->used) {
        net_finish(stream);
    }
}

void http_drain(struct http_server *s)
{
    net_each(s->listener, drain);
}

void http_close(struct http_server *s)
{
    if (s != NULL) {
        net_listener_close(s->listener);
    }
}
