/* SPDX-License-Identifier: Apache-2.0 */
/* Benchmarks etcd without its client library. Sends KV.Put as gRPC (a POST with a length-prefixed
 * message) over one HTTP/2 connection per endpoint. As in Ringkeep's client, many calls share a
 * connection, and the requests of one loop iteration go out in one write. One thread. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <nghttp2/nghttp2.h>

#include "base/checksum.h"
#include "bench/peers/peers.h"

#define ENDPOINTS 8u
#define GRPC_HEAD 5u
#define KEY_SIZE 16u
#define BODY_MAX 8192u
#define CHUNK 65536u
#define WARM_US 500000.0

struct put {
    struct etcd *etcd;
    struct endpoint *endpoint;
    double began_us;
    uint8_t body[BODY_MAX];
    size_t size, sent;
    bool good; /* grpc-status 0 was seen */
    struct put *next;
};
struct endpoint {
    int fd;
    nghttp2_session *session;
    unsigned in_flight;
    uint8_t out[CHUNK]; /* nghttp2's output that has not been sent yet */
    size_t out_size;
};
struct etcd {
    struct endpoint endpoint[ENDPOINTS];
    unsigned count;
    struct put *free;
    size_t value_size;
    uint64_t sequence;
    unsigned pending;
    bool measuring;
    struct bench_figure figure;
};

/* -- HTTP/2 --------------------------------------------------------------------------- */

static ssize_t read_body(nghttp2_session *session,
                         int32_t stream,
                         uint8_t *out,
                         size_t size,
                         uint32_t *flags,
                         nghttp2_data_source *source,
                         void *arg)
{
    struct put *p = source->ptr;
    const size_t left = p->size - p->sent;
    const size_t part = left < size ? left : size;
    (void)session;
    (void)stream;
    (void)arg;
    memcpy(out, p->body + p->sent, part);
    p->sent += part;
    if (p->sent == p->size) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    }
    return (ssize_t)part;
}

static int on_header(nghttp2_session *session,
                     const nghttp2_frame *frame,
                     const uint8_t *name,
                     size_t name_size,
                     const uint8_t *value,
                     size_t value_size,
                     uint8_t flags,
                     void *arg)
{
    struct put *p = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    (void)flags;
    (void)arg;
    if (p != NULL && name_size == 11 && memcmp(name, "grpc-status", 11) == 0) {
        p->good = value_size == 1 && value[0] == '0';
    }
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream, uint32_t code, void *arg)
{
    struct etcd *e = arg;
    struct put *p = nghttp2_session_get_stream_user_data(session, stream);
    if (p == NULL) {
        return 0;
    }
    if (e->measuring) {
        bench_figure_note(&e->figure, bench_now_us() - p->began_us, p->good && code == 0);
    }
    p->endpoint->in_flight--;
    e->pending--;
    p->next = e->free;
    e->free = p;
    return 0;
}

static void connect_to(struct etcd *e,
                       struct endpoint *at,
                       const char *port,
                       nghttp2_session_callbacks *callbacks)
{
    const int on = 1;
    struct sockaddr_in to = { .sin_family = AF_INET,
                              .sin_port = htons((uint16_t)strtoul(port, NULL, 10)) };
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    at->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (at->fd < 0 || connect(at->fd, (struct sockaddr *)&to, sizeof(to)) != 0) {
        bench_fail("etcd at port %s: %s", port, strerror(errno));
    }
    (void)setsockopt(at->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    (void)fcntl(at->fd, F_SETFL, O_NONBLOCK);
    if (nghttp2_session_client_new(&at->session, callbacks, e) != 0 ||
        nghttp2_submit_settings(at->session, NGHTTP2_FLAG_NONE, NULL, 0) != 0) {
        bench_fail("no HTTP/2 session");
    }
}

/* Sends pending frames. Fills the buffer first, so that many frames share one write. */
static void send_some(struct endpoint *at)
{
    for (;;) {
        const uint8_t *data = NULL;
        ssize_t n = 0;
        while (at->out_size <= CHUNK - 17000 &&
               (n = nghttp2_session_mem_send(at->session, &data)) > 0) {
            memcpy(at->out + at->out_size, data, (size_t)n);
            at->out_size += (size_t)n;
        }
        if (n < 0) {
            bench_fail("HTTP/2: %s", nghttp2_strerror((int)n));
        }
        if (at->out_size == 0) {
            return;
        }
        const ssize_t sent = send(at->fd, at->out, at->out_size, MSG_NOSIGNAL);
        if (sent <= 0) {
            if (sent < 0 && errno == EAGAIN) {
                return;
            }
            bench_fail("etcd closed the connection");
        }
        memmove(at->out, at->out + sent, at->out_size - (size_t)sent);
        at->out_size -= (size_t)sent;
    }
}

static void receive_some(struct endpoint *at)
{
    static uint8_t chunk[CHUNK];
    const ssize_t n = recv(at->fd, chunk, sizeof(chunk), 0);
    if (n == 0 || (n < 0 && errno != EAGAIN)) {
        bench_fail("etcd closed the connection");
    }
    if (n > 0 && nghttp2_session_mem_recv(at->session, chunk, (size_t)n) < 0) {
        bench_fail("HTTP/2: the answer breaks the protocol");
    }
}

/* -- puts -------------------------------------------------------------------------------- */

static size_t put_varint(uint8_t *at, size_t n)
{
    size_t i = 0;
    for (; n > 127; n >>= 7) {
        at[i++] = (uint8_t)(n | 128);
    }
    at[i++] = (uint8_t)n;
    return i;
}

/* PutRequest { bytes key = 1; bytes value = 2; } */
static void make_body(struct etcd *e, struct put *p)
{
    uint8_t *at = p->body + GRPC_HEAD;
    *at++ = 0x0a;
    *at++ = KEY_SIZE;
    memset(at, 'k', KEY_SIZE);
    const uint64_t scattered = e->sequence++ * HASH_FACTOR; /* mimics random object ids */
    memcpy(at, &scattered, sizeof(scattered));
    at += KEY_SIZE;
    *at++ = 0x12;
    at += put_varint(at, e->value_size);
    memset(at, (int)(scattered & 0xff), e->value_size);
    at += e->value_size;
    p->size = (size_t)(at - p->body);
    p->sent = 0;
    const uint32_t size = htonl((uint32_t)(p->size - GRPC_HEAD));
    p->body[0] = 0;
    memcpy(p->body + 1, &size, sizeof(size));
}

static void submit(struct etcd *e, struct put *p)
{
#define HEADER(n, v)                                                                               \
    {                                                                                              \
        (uint8_t *)(n), (uint8_t *)(v), sizeof(n) - 1, sizeof(v) - 1, NGHTTP2_NV_FLAG_NONE         \
    }
    static char method[] = ":method", post[] = "POST", scheme[] = ":scheme", http[] = "http",
                path[] = ":path", put[] = "/etcdserverpb.KV/Put", authority[] = ":authority",
                host[] = "127.0.0.1", te[] = "te", trailers[] = "trailers", type[] = "content-type",
                grpc[] = "application/grpc";
    const nghttp2_nv headers[] = {
        HEADER(method, post),    HEADER(scheme, http), HEADER(path, put),
        HEADER(authority, host), HEADER(te, trailers), HEADER(type, grpc)
    };
#undef HEADER
    struct endpoint *best = &e->endpoint[0];
    for (unsigned i = 1; i < e->count; i++) {
        best = e->endpoint[i].in_flight < best->in_flight ? &e->endpoint[i] : best;
    }
    make_body(e, p);
    const nghttp2_data_provider body = { { .ptr = p }, read_body };
    p->good = false;
    p->endpoint = best;
    p->began_us = bench_now_us();
    if (nghttp2_submit_request(best->session, NULL, headers, sizeof(headers) / sizeof(headers[0]),
                               &body, p) < 0) {
        bench_fail("HTTP/2: no stream");
    }
    best->in_flight++;
    e->pending++;
}

static void run_iteration(struct etcd *e, bool fill)
{
    struct pollfd fds[ENDPOINTS];
    while (fill && e->free != NULL) {
        struct put *p = e->free;
        e->free = p->next;
        submit(e, p);
    }
    for (unsigned i = 0; i < e->count; i++) {
        send_some(&e->endpoint[i]);
        const bool full = e->endpoint[i].out_size > 0;
        fds[i] = (struct pollfd){ e->endpoint[i].fd, (short)(full ? POLLIN | POLLOUT : POLLIN), 0 };
    }
    if (poll(fds, e->count, 10000) == 0) {
        bench_fail("etcd does not answer");
    }
    for (unsigned i = 0; i < e->count; i++) {
        if ((fds[i].revents & POLLIN) != 0) {
            receive_some(&e->endpoint[i]);
        }
    }
}

static void keep_going(struct etcd *e, double us)
{
    const double end = bench_now_us() + us;
    while (bench_now_us() < end) {
        run_iteration(e, true);
    }
}

static void measure(struct etcd *e, const struct bench_pids *pids, double seconds)
{
    struct bench_cpu before, after;
    keep_going(e, WARM_US);
    bench_cpu_read(pids, &before);
    const double begin = bench_now_us();
    e->measuring = true;
    keep_going(e, seconds * 1e6);
    e->measuring = false;
    e->figure.seconds = (bench_now_us() - begin) / 1e6;
    bench_cpu_read(pids, &after);
    e->figure.cpu = (struct bench_cpu){ after.client_us - before.client_us,
                                        after.daemon_us - before.daemon_us, 0 };
    while (e->pending > 0) {
        run_iteration(e, false);
    }
}

void peer_etcd(const char *const *ports,
               unsigned count,
               const struct bench_pids *pids,
               double seconds,
               unsigned depth,
               size_t size)
{
    static struct etcd e;
    nghttp2_session_callbacks *callbacks = NULL;
    if (count > ENDPOINTS || depth == 0 || depth > BENCH_DEPTH_MAX || size == 0 ||
        size > BODY_MAX - 64) {
        bench_fail("1 to 8 endpoints, 1 to 1024 in flight, 1 to 8128 bytes");
    }
    struct put *puts = calloc(depth, sizeof(*puts));
    if (puts == NULL || nghttp2_session_callbacks_new(&callbacks) != 0) {
        bench_fail("no memory");
    }
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    e.count = count;
    e.value_size = size;
    e.sequence = (uint64_t)bench_now_us();
    for (unsigned i = 0; i < count; i++) {
        connect_to(&e, &e.endpoint[i], ports[i], callbacks);
    }
    for (unsigned i = 0; i < depth; i++) {
        puts[i].next = e.free;
        e.free = &puts[i];
    }
    bench_figure_begin(&e.figure, count == 1 ? "etcd_put_leader" : "etcd_put");
    measure(&e, pids, seconds);
    const bool clean = e.figure.errors == 0;
    bench_figure_print(&e.figure);
    for (unsigned i = 0; i < count; i++) {
        nghttp2_session_del(e.endpoint[i].session);
        (void)close(e.endpoint[i].fd);
    }
    nghttp2_session_callbacks_del(callbacks);
    free(puts);
    if (!clean) {
        bench_fail("etcd refused puts");
    }
}
