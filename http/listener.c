/* SPDX-License-Identifier: Apache-2.0 */
/* Accepts connections, evicts one when every slot is taken, and enforces their deadlines. */
#include <errno.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/address.h"
#include "base/clock.h"
#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/syserr.h"
#include "http/stream_state.h"

#define SWEEP_MS 250u
#define ACCEPTS 8u /* maximum accepts per loop iteration */

/* The process's open listeners, which share its descriptors. */
static LIST_HEAD(, net_listener) listeners;
static pthread_mutex_t listeners_lock = PTHREAD_MUTEX_INITIALIZER;

union address {
    struct sockaddr any;
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
};

enum err net_listen(const char *address, int *out)
{
    union address to = { 0 };
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    const int on = 1;
    TRY(address_split(address, host, sizeof host, &port));
    if (uv_ip4_addr(host, (int)port, &to.in) != 0 && uv_ip6_addr(host, (int)port, &to.in6) != 0) {
        return ERR_CONFIG;
    }
    const int fd = socket(to.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return syserr("create a socket for %s", address);
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, &to.any, to.any.sa_family == AF_INET ? sizeof to.in : sizeof to.in6) != 0 ||
        listen(fd, SOMAXCONN) != 0) {
        const enum err e = syserr("listen at %s", address);
        (void)close(fd);
        return e;
    }
    *out = fd;
    return ERR_OK;
}

const char *net_address_text(const uint8_t address[NET_ADDRESS], char out[NET_ADDRESS_TEXT])
{
    struct in6_addr aligned;
    memcpy(&aligned, address, sizeof aligned);
    const bool mapped = IN6_IS_ADDR_V4MAPPED(&aligned);
    (void)uv_inet_ntop(mapped ? AF_INET : AF_INET6, address + (mapped ? 12 : 0), out,
                       NET_ADDRESS_TEXT);
    return out;
}

static const uint8_t ipv4_prefix[12] = { [10] = 0xff, [11] = 0xff };

/* Only the /64 prefix of an IPv6 address is hashed, since one host can use all addresses in it. */
unsigned net_share_of(const struct net_listener *l, const uint8_t address[NET_ADDRESS])
{
    const uint64_t host =
        get_u64(address + (memcmp(address, ipv4_prefix, sizeof ipv4_prefix) ? 0 : 8));
    return (unsigned)(host * (l->seed | 1u) / (UINT64_MAX / NET_SHARES + 1));
}

static void identify(struct net_stream *s)
{
    const struct net_peers *peers = s->listener->o.peers;
    union address from = { 0 };
    socklen_t size = sizeof from;
    (void)getpeername(s->fd, &from.any, &size);
    if (from.any.sa_family == AF_INET) {
        memcpy(s->address, ipv4_prefix, sizeof ipv4_prefix);
        memcpy(s->address + sizeof ipv4_prefix, &from.in.sin_addr, sizeof from.in.sin_addr);
    } else if (from.any.sa_family == AF_INET6) {
        memcpy(s->address, &from.in6.sin6_addr, NET_ADDRESS);
    }
    s->share = net_share_of(s->listener, s->address);
    s->awaits_proxy = peers != NULL && proxy_list_has(&peers->proxies, s->address);
}

static bool report_crowded(const struct net_listener *l, unsigned limit)
{
    const bool reports = l->o.peers != NULL && l->o.peers->crowded != NULL;
    if (reports) {
        l->o.peers->crowded(l->o.peers, limit);
    }
    return reports;
}

static bool evict(struct net_listener *l)
{
    struct net_stream *found = NULL;
    unsigned max_count = 0;
    for (struct net_stream *s = LIST_FIRST(&l->streams); s != NULL; s = LIST_NEXT(s, link)) {
        const unsigned count = l->of_share[s->share];
        if (!s->paused &&
            (found == NULL || count > max_count || (count == max_count && s->turn < found->turn))) {
            found = s;
            max_count = count;
        }
    }
    if (found != NULL) {
        net_close(found);
    }
    return found != NULL;
}

/* Takes it from the loop's listener with the most connections, so that none shuts out another. */
static bool free_descriptor(struct net_listener *l)
{
    struct net_listener *fullest = l;
    (void)pthread_mutex_lock(&listeners_lock);
    for (struct net_listener *x = LIST_FIRST(&listeners); x != NULL; x = LIST_NEXT(x, link)) {
        if (x->sweep.loop == l->sweep.loop && x->count > fullest->count) {
            fullest = x;
        }
    }
    (void)pthread_mutex_unlock(&listeners_lock);
    if (!report_crowded(l, 0)) {
        (void)report_crowded(fullest, 0);
    }
    return evict(fullest) || evict(l);
}

static bool open_tls(const struct net_options *o, struct tls_conn **out)
{
    if (o->tls == NULL) {
        return true;
    }
    struct tls_context *context = o->tls(o->arg);
    return context != NULL && tls_conn_open(context, out) == ERR_OK;
}

void net_adopt(struct net_listener *l, int fd)
{
    const int on = 1;
    struct tls_conn *tls = NULL;
    struct net_stream *s = calloc(1, sizeof *s + l->o.state_size);
    if (s == NULL || !open_tls(&l->o, &tls) || uv_poll_init(l->sweep.loop, &s->poll, fd) != 0) {
        tls_conn_close(tls);
        free(s);
        (void)close(fd);
        return;
    }
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    s->poll.data = s;
    s->listener = l;
    s->fd = fd;
    s->tls = tls;
    identify(s);
    LIST_INSERT_HEAD(&l->streams, s, link);
    l->handles++;
    l->of_share[s->share]++;
    net_deadline(s, l->o.first_ms);
    net_watch(s);
    if (++l->count > l->o.connections) {
        (void)report_crowded(l, l->o.connections);
        (void)evict(l);
    }
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
    struct net_listener *l = poll->data;
    (void)status, (void)events;
    for (unsigned i = 0; i < ACCEPTS; i++) {
        const int fd = accept4(l->o.fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
        if (fd < 0) {
            /* Only the first attempt is known to have a connection waiting. */
            const bool stuck = i == 0 && errno != EAGAIN && errno != ECONNABORTED;
            if (stuck && !(errno == EMFILE && free_descriptor(l))) {
                (void)uv_poll_stop(poll); /* avoid spinning; on_sweep restarts it */
            }
            return;
        }
        net_adopt(l, fd);
    }
}

static void expire(struct net_stream *s, uint64_t now_ms)
{
    if (!s->finishing && net_unsent(s) == 0 && s->listener->o.timed_out != NULL) {
        s->listener->o.timed_out(s);
    }
    if (s->deadline_ms <= now_ms) {
        net_close(s);
    }
}

/* Enforces deadlines. Closing while iterating is safe, since streams are freed only later. */
static void on_sweep(uv_timer_t *timer)
{
    struct net_listener *l = timer->data;
    const uint64_t now_ms = clock_mono_ms(clock_system());
    if (l->o.fd >= 0 && !uv_is_active((uv_handle_t *)&l->poll)) {
        (void)uv_poll_start(&l->poll, UV_READABLE, on_connection);
    }
    for (struct net_stream *s = LIST_FIRST(&l->streams); s != NULL; s = LIST_NEXT(s, link)) {
        if (s->deadline_ms <= now_ms) {
            expire(s, now_ms);
        } else if (s->tls != NULL) {
            tls_trim(s->tls);
        }
    }
}

void net_each(struct net_listener *l, void (*visit)(struct net_stream *s))
{
    for (struct net_stream *s = LIST_FIRST(&l->streams); s != NULL; s = LIST_NEXT(s, link)) {
        visit(s);
    }
}

unsigned net_connections(const struct net_listener *l)
{
    return l->count;
}

enum err net_listener_open(uv_loop_t *loop, const struct net_options *o, struct net_listener **out)
{
    struct net_listener *l = calloc(1, sizeof *l);
    if (l == NULL || crypt_init() != ERR_OK ||
        crypt_random((uint8_t *)&l->seed, sizeof l->seed) != ERR_OK ||
        (o->fd >= 0 && uv_poll_init(loop, &l->poll, o->fd) != 0)) {
        free(l);
        file_close(&o->fd);
        return ERR_NOMEM;
    }
    l->o = *o;
    l->handles = 1;
    l->poll.data = l->sweep.data = l;
    (void)uv_timer_init(loop, &l->sweep);
    (void)uv_timer_start(&l->sweep, on_sweep, SWEEP_MS, SWEEP_MS);
    if (o->fd >= 0) {
        l->handles++;
        (void)uv_poll_start(&l->poll, UV_READABLE, on_connection);
    }
    (void)pthread_mutex_lock(&listeners_lock);
    LIST_INSERT_HEAD(&listeners, l, link);
    (void)pthread_mutex_unlock(&listeners_lock);
    *out = l;
    return ERR_OK;
}

void net_release(struct net_listener *l)
{
    if (--l->handles > 0) {
        return;
    }
    if (l->o.ended != NULL) {
        l->o.ended(l->o.arg);
    }
    free(l);
}

static void on_closed(uv_handle_t *handle)
{
    net_release(handle->data);
}

void net_listener_stop(struct net_listener *l)
{
    if (l->o.fd >= 0) {
        uv_close((uv_handle_t *)&l->poll, on_closed);
        (void)close(l->o.fd);
        l->o.fd = -1;
    }
}

void net_listener_close(struct net_listener *l)
{
    if (l != NULL) {
        (void)pthread_mutex_lock(&listeners_lock);
        LIST_REMOVE(l, link);
        (void)pthread_mutex_unlock(&listeners_lock);
        net_listener_stop(l);
        net_each(l, net_close);
        uv_close((uv_handle_t *)&l->sweep, on_closed);
    }
}
