/* SPDX-License-Identifier: Apache-2.0 */
/* The framed server's listening sockets, connection lifetimes and limits. Loop thread. */
#include "appliance/listener/internal.h"

#include <arpa/inet.h>
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "base/address.h"
#include "base/syserr.h"

/* -- closing and freeing -- */

static void free_server(struct server *s)
{
    if (s->closing && s->handles == 0 && server_connections(s) == 0) {
        const struct server_handlers handlers = s->o.handlers;
        tls_context_close(s->tls);
        free(s);
        if (handlers.on_end != NULL) {
            handlers.on_end(handlers.arg);
        }
    }
}

static void free_conn(struct server_conn *c)
{
    struct server *s = c->server;
    assert(c->closed && c->held == 0);
    if (c->ready && s->o.handlers.on_free != NULL) {
        s->o.handlers.on_free(s->o.handlers.arg, c);
    }
    server_list_remove(c);
    tls_conn_close(c->tls);
    frames_drop(&c->in);
    buf_drop(&c->out);
    buf_drop(&c->sending);
    free(c);
    free_server(s);
}

static void on_conn_closed(uv_handle_t *handle)
{
    struct server_conn *c = handle->data;
    c->closed = true;
    if (c->held == 0) {
        free_conn(c);
    }
}

/* Removes a closing connection from the list of connections to flush. */
static void forget_dirty(struct server_conn *c)
{
    struct server_conn **at = &c->server->dirty;
    while (c->is_dirty && *at != NULL) {
        if (*at == c) {
            *at = c->dirty_next;
            c->is_dirty = false;
            return;
        }
        at = &(*at)->dirty_next;
    }
}

void server_drop(struct server_conn *c)
{
    if (c->closing) {
        return;
    }
    c->closing = true;
    server_list_remove(c);
    server_list_add(c, SLOT_LEAVING);
    server_share_leave(c);
    server_cancel_deferral(c);
    forget_dirty(c);
    c->io.handle.data = c;
    uv_close(&c->io.handle, on_conn_closed);
    if (c->ready && c->server->o.handlers.on_close != NULL) {
        c->server->o.handlers.on_close(c->server->o.handlers.arg, c);
    }
}

void server_end(struct server_conn *c)
{
    if (!c->closing) {
        c->ending = true;
        server_stream_dirty(c);
    }
}

void server_hold(struct server_conn *c)
{
    c->held++;
}

void server_release(struct server_conn *c)
{
    assert(c->held > 0);
    c->held--;
    if (c->held == 0 && c->closed) {
        free_conn(c);
    }
}

/* -- new connections -------------------------------------------------------------- */

void server_became_ready(struct server_conn *c)
{
    c->ready = true;
    if (c->server->o.handlers.on_ready(c->server->o.handlers.arg, c) != ERR_OK) {
        server_end(c);
    }
}

static struct server_conn *make_conn(struct server *s, bool pipe)
{
    struct server_conn *c = calloc(1, sizeof *c);
    if (c == NULL) {
        return NULL;
    }
    c->server = s;
    c->in.limit = LIMIT_FRAME_UNAUTHENTICATED;
    c->since_ms = clock_mono_ms(s->o.clock);
    int bad;
    if (pipe) {
        bad = uv_pipe_init(s->o.loop, &c->io.pipe, 0);
    } else {
        bad = uv_tcp_init(s->o.loop, &c->io.tcp);
    }
    if (bad != 0) {
        free(c);
        return NULL;
    }
    c->io.handle.data = c;
    server_list_add(c, SLOT_UNKNOWN);
    return c;
}

enum err server_peer_ids(const struct server_conn *c, unsigned *uid, unsigned *gid)
{
    struct ucred who = { 0 };
    socklen_t size = sizeof who;
    uv_os_fd_t fd = -1;
    if (uv_fileno(&c->io.handle, &fd) != 0 ||
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &size) != 0) {
        return ERR_IDENTITY;
    }
    *uid = who.uid;
    *gid = who.gid;
    return ERR_OK;
}

/* Unless `any_user` is set, admits only root and the daemon's user, whatever the socket's mode. */
static bool peer_allowed(const struct server_conn *c)
{
    unsigned uid = 0, gid = 0;
    return c->server->o.any_user ||
           (server_peer_ids(c, &uid, &gid) == ERR_OK && (uid == 0 || uid == geteuid()));
}

static void start_conn(struct server_conn *c, bool local)
{
    struct server *s = c->server;
    server_make_space(s);
    if (local && !peer_allowed(c)) {
        server_log(s, "unauthorized user on the local socket", ERR_IDENTITY);
        server_drop(c);
        return;
    }
    if (s->tls != NULL && tls_conn_open(s->tls, &c->tls) != ERR_OK) {
        server_drop(c);
        return;
    }
    server_stream_start(c);
    if (c->tls == NULL && !c->closing) {
        server_became_ready(c);
    }
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct server *s = listener->data;
    if (status != 0 || s->closing) {
        return;
    }
    struct server_conn *c = make_conn(s, s->local);
    if (c == NULL) {
        turn_away(s->away);
        return;
    }
    if (uv_accept(listener, &c->io.stream) != 0) {
        server_drop(c);
        return;
    }
    if (!s->local) {
        (void)uv_tcp_nodelay(&c->io.tcp, 1);
        (void)uv_tcp_keepalive(&c->io.tcp, 1, 60);
    }
    start_conn(c, s->local);
}

enum err server_adopt(struct server *s, int fd)
{
    struct server_conn *c = make_conn(s, true);
    if (c == NULL) {
        (void)close(fd);
        return ERR_NOMEM;
    }
    const int code = uv_pipe_open(&c->io.pipe, fd);
    if (code != 0) {
        (void)close(fd);
        server_drop(c);
        return syserr_code(code, "use descriptor %d for a connection", fd);
    }
    start_conn(c, s->tls == NULL);
    return ERR_OK;
}

/* -- per-iteration and periodic work -- */

static void on_flush(uv_prepare_t *handle)
{
    struct server *s = handle->data;
    server_iteration_begin(s);
    while (s->dirty != NULL) {
        struct server_conn *c = s->dirty;
        s->dirty = c->dirty_next;
        c->is_dirty = false;
        server_stream_flush(c);
    }
}

static void on_sweep(uv_timer_t *timer)
{
    server_sweep(timer->data);
}

/* -- opening, listening and closing -- */

enum err server_open(const struct server_options *options, struct server **out)
{
    struct server *s = calloc(1, sizeof *s);
    if (s == NULL || turn_away_open(&s->listener.stream, &s->away) != ERR_OK) {
        free(s);
        return ERR_NOMEM;
    }
    assert(options->frame_limit <= LIMIT_FRAME_CLIENT || options->frame_limit <= LIMIT_FRAME_ADMIN);
    s->o = *options;
    s->flush.data = s;
    s->sweep.data = s;
    (void)uv_prepare_init(s->o.loop, &s->flush);
    (void)uv_timer_init(s->o.loop, &s->sweep);
    s->keep_awake.data = s;
    (void)uv_idle_init(s->o.loop, &s->keep_awake);
    s->handles = 3;
    (void)uv_prepare_start(&s->flush, on_flush);
    (void)uv_timer_start(&s->sweep, on_sweep, SERVER_SWEEP_MS, SERVER_SWEEP_MS);
    uv_unref((uv_handle_t *)&s->flush);
    uv_unref((uv_handle_t *)&s->sweep);
    *out = s;
    return ERR_OK;
}

void server_set_tls(struct server *s, struct tls_context *context)
{
    tls_context_close(s->tls); /* open connections hold their own references */
    s->tls = context;
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct server *s = handle->data;
    s->handles--;
    free_server(s);
}

/* The handle of a failed listen attempt has closed, so the caller may now retry. */
static void on_failed_closed(uv_handle_t *handle)
{
    struct server *s = handle->data;
    s->listening = false;
    on_handle_closed(handle);
}

static enum err listening(struct server *s, int bound, const char *address)
{
    s->listener.handle.data = s;
    s->handles++;
    s->listening = true;
    const int backlog = 511;
    int code = bound;
    if (bound == 0) {
        code = uv_listen(&s->listener.stream, backlog, on_connection);
    }
    if (code != 0) {
        uv_close(&s->listener.handle, on_failed_closed);
        return syserr_code(code, "listen at %s", address);
    }
    return ERR_OK;
}

enum err server_listen_tcp(struct server *s, const char *address)
{
    union {
        struct sockaddr any;
        struct sockaddr_in in;
        struct sockaddr_in6 in6;
    } to;
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    if (s->listening) {
        return ERR_BUSY; /* also while the handle of a failed attempt is closing */
    }
    TRY(address_split(address, host, sizeof host, &port));
    memset(&to, 0, sizeof to);
    if (uv_ip4_addr(host, (int)port, &to.in) != 0 && uv_ip6_addr(host, (int)port, &to.in6) != 0) {
        return ERR_CONFIG;
    }
    const int code = uv_tcp_init(s->o.loop, &s->listener.tcp);
    if (code != 0) {
        return syserr_code(code, "create a socket for %s", address);
    }
    return listening(s, uv_tcp_bind(&s->listener.tcp, &to.any, 0), address);
}

enum err server_listen_local(struct server *s, const char *path)
{
    struct stat old;
    if (s->listening) {
        return ERR_BUSY;
    }
    if (strlen(path) >= sizeof s->path) {
        return ERR_CONFIG;
    }
    if (lstat(path, &old) == 0 && S_ISSOCK(old.st_mode)) {
        (void)unlink(path);
    }
    const int code = uv_pipe_init(s->o.loop, &s->listener.pipe, 0);
    if (code != 0) {
        return syserr_code(code, "create a socket for %s", path);
    }
    s->local = true;
    const mode_t mode = s->o.any_user ? 0666 : 0600;
    const mode_t before = umask(0177);
    const int bound = uv_pipe_bind(&s->listener.pipe, path);
    (void)umask(before);
    TRY(listening(s, bound, path));
    memcpy(s->path, path, strlen(path) + 1); /* the length was checked above */
    REQUIRE(chmod(path, mode) == 0, syserr("set the mode of %s", path));
    return ERR_OK;
}

void server_drop_all(struct server *s)
{
    for (unsigned slot = 0; slot < SLOT_LEAVING; slot++) {
        while (s->lists[slot].newest != NULL) {
            server_drop(s->lists[slot].newest);
        }
    }
}

/* Reads the next link before each call, because dropping a connection moves it to another list. */
void server_each(struct server *s, void (*each)(void *arg, struct server_conn *c), void *arg)
{
    for (unsigned slot = 0; slot < SLOT_LEAVING; slot++) {
        struct server_conn *older = NULL;
        for (struct server_conn *c = s->lists[slot].newest; c != NULL; c = older) {
            older = c->older;
            if (c->ready) {
                each(arg, c);
            }
        }
    }
}

void server_close(struct server *s)
{
    if (s == NULL || s->closing) {
        return;
    }
    s->closing = true;
    turn_away_close(s->away);
    server_drop_all(s);
    if (s->listening && !uv_is_closing(&s->listener.handle)) {
        uv_close(&s->listener.handle, on_handle_closed);
    }
    uv_close((uv_handle_t *)&s->flush, on_handle_closed);
    uv_close((uv_handle_t *)&s->sweep, on_handle_closed);
    uv_close((uv_handle_t *)&s->keep_awake, on_handle_closed);
    if (s->path[0] != '\0') {
        (void)unlink(s->path);
    }
}

/* -- sending, and connection properties -- */

enum err server_send(struct server_conn *c, unsigned type, uint64_t request, const void *message)
{
    if (c->closing || c->ending) {
        return ERR_OK;
    }
    TRY(message_append(&c->out, type, request, message, c->server->o.frame_limit));
    if (c->out.size > (size_t)LIMIT_SEND_QUEUE) {
        server_log(c->server, "the client is not reading its replies", ERR_FULL);
        server_drop(c);
        return ERR_OK;
    }
    server_stream_dirty(c);
    return ERR_OK;
}

unsigned server_held(const struct server_conn *c)
{
    return c->held;
}

bool server_live(const struct server_conn *c)
{
    return !c->closing && !c->ending;
}

enum err server_peer_certificate(struct server_conn *c, struct buf *der)
{
    REQUIRE(c->tls != NULL, ERR_IDENTITY);
    return tls_peer_certificate(c->tls, der);
}

enum err server_peer_spki(struct server_conn *c, uint8_t out[X509_SPKI_HASH])
{
    REQUIRE(c->tls != NULL, ERR_IDENTITY);
    return tls_peer_spki_hash(c->tls, out);
}

void server_address(const struct sockaddr_storage *from, uint8_t out[16])
{
    static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff };
    memset(out, 0, 16);
    if (from->ss_family == AF_INET6) {
        memcpy(out, &((const struct sockaddr_in6 *)from)->sin6_addr, 16);
    } else if (from->ss_family == AF_INET) {
        memcpy(out, mapped, sizeof mapped);
        memcpy(out + sizeof mapped, &((const struct sockaddr_in *)from)->sin_addr, 4);
    }
}

void server_peer_address(const struct server_conn *c, uint8_t out[16])
{
    struct sockaddr_storage from = { 0 };
    int size = (int)sizeof from;
    if (c->server->local || uv_tcp_getpeername(&c->io.tcp, (struct sockaddr *)&from, &size) != 0) {
        from.ss_family = AF_UNSPEC;
    }
    server_address(&from, out);
}

void server_set_user(struct server_conn *c, void *user)
{
    c->user = user;
}

void *server_user(const struct server_conn *c)
{
    return c->user;
}
