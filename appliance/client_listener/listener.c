/* SPDX-License-Identifier: Apache-2.0 */
/* Authenticates clients by certificate and passes their frames to dispatch.c. An unregistered or
 * revoked client gets one error reply and is disconnected. Loop thread. */
#include "appliance/client_listener/listener.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "appliance/client_listener/internal.h"
#include "appliance/limits.h"
#include "appliance/request/ca.h"
#include "appliance/client_listener/table.h"
#include "appliance/request/searches.h"
#include "appliance/request/security.h"
#include "appliance/state/transactions.h"
#include "base/log.h"
#include "base/syserr.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

void client_listener_share(struct client_listener *d, struct client *c)
{
    c->share = get_u64(c->spki_hash) | 1; /* never 0, which identifies the member itself */
    c->sessions.share = c->share;
    c->ahead = &d->ahead;
    c->searches = d->searches;
    c->refused = &d->refused;
}

static enum err on_ready(void *arg, struct server_conn *conn)
{
    struct client_listener *d = arg;
    struct client *c = calloc(1, sizeof *c);
    if (c == NULL) {
        return ERR_NOMEM;
    }
    c->conn = conn;
    server_set_user(conn, c);
    TRY(server_peer_spki(conn, c->spki_hash));
    (void)hex_from(bytes_of(c->spki_hash, sizeof c->spki_hash), c->who);
    server_peer_address(conn, c->address);
    client_listener_share(d, c);
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(d->a->store, &view));
    TRY(request_ca_admit(c, view));
    const char *why = NULL;
    if (client_check(c, view) == ERR_OK && client_admit(d->a, c, &why) != ERR_OK) {
        log_debug("no free connection slot for client=%s", c->who);
    }
    return ERR_OK; /* an unregistered client gets its error at its first request */
}

static void on_frame(void *arg, struct server_conn *conn, const struct frame *frame)
{
    struct client_listener *d = arg;
    struct client *c = server_user(conn);
    assert(c != NULL);
    dispatch_frame(d->a, c, frame);
}

/* The client library opens its sessions again on a new connection, but a transaction would have to
 * start over. */
static bool may_close(void *arg, struct server_conn *conn)
{
    const struct client_listener *d = arg;
    const struct open_transaction *t = d->a->transactions;
    while (t != NULL && t->connection != server_user(conn)) {
        t = t->next;
    }
    return t == NULL;
}

static void on_close(void *arg, struct server_conn *conn)
{
    struct client_listener *d = arg;
    struct client *c = server_user(conn);
    if (c != NULL) {
        transactions_sweep(d->a, c);
        sessions_end_all(d->a->sessions, &c->sessions);
    }
}

static void on_free(void *arg, struct server_conn *conn)
{
    struct client_listener *d = arg;
    struct client *c = server_user(conn);
    if (c != NULL) {
        transactions_sweep(d->a, c);
        sessions_end_all(d->a->sessions, &c->sessions);
        security_report_unreported(c);
    }
    free(c);
}

/* Frees the listener, once the server has closed and all requests have ended. */
static void on_end(void *arg)
{
    struct client_listener *d = arg;
    searches_close(d->searches);
    free(d);
}

/* Returns the limit on all connections, authenticated or not. It reserves LIMIT_OWN_FILES
 * descriptors for the daemon, or half of them if the descriptor limit is low. */
static unsigned max_connections(void)
{
    const unsigned max = LIMIT_CLIENT_CONNECTIONS + LIMIT_CLIENT_CONNECTIONS / LIMIT_CLIENT_SHARE;
    struct rlimit files = { 0 };
    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= max + LIMIT_OWN_FILES) {
        return max;
    }
    const unsigned all = (unsigned)files.rlim_cur;
    if (all > 2 * LIMIT_OWN_FILES) {
        return all - LIMIT_OWN_FILES;
    }
    return all / 2;
}

enum err client_listener_open(struct appliance *a, struct client_listener **out)
{
    struct client_listener *d = calloc(1, sizeof *d);
    if (d == NULL) {
        return ERR_NOMEM;
    }
    d->a = a;
    const unsigned known = max_connections() / (LIMIT_CLIENT_SHARE + 1) * LIMIT_CLIENT_SHARE;
    const struct server_options options = { .loop = a->loop,
                                            .clock = a->clock,
                                            .name = "client listener",
                                            .connections = known,
                                            .max_unauthenticated = known / LIMIT_CLIENT_SHARE,
                                            .per_key = known / LIMIT_CLIENT_SHARE,
                                            .frame_limit = LIMIT_FRAME_CLIENT,
                                            .handlers = { on_ready, on_frame, on_close, on_free,
                                                          on_end, d },
                                            .on_frames_end = dispatch_frames_end,
                                            .may_close = may_close };
    enum err e = searches_open(a->loop, a->clock, &d->searches);
    if (e == ERR_OK) {
        e = server_open(&options, &d->server);
    }
    if (e != ERR_OK) {
        on_end(d);
        return e;
    }
    *out = d;
    return ERR_OK;
}

/* The listener is freed when its last connection has closed. */
void client_listener_close(struct client_listener *d)
{
    if (d != NULL) {
        d->listening = false;
        server_close(d->server);
    }
}

/* Starts listening. This is retried every second, so a failure is logged only once. */
static enum err try_listen(struct client_listener *d)
{
    const char *address = d->a->settings->bind_client;
    const enum err e = server_listen_tcp(d->server, address);
    if (e == ERR_IO && !d->complained) {
        log_error("client listener: %s; retrying", syserr_text(e));
        d->complained = true;
    }
    d->listening = e == ERR_OK;
    return e;
}

enum err client_listener_reload(struct client_listener *d)
{
    char key[SETTINGS_PATH + 64], cert[SETTINGS_PATH + 64], ca[SETTINGS_PATH + 64];
    struct tls_context *context = NULL;
    settings_tls_path(d->a->settings, "server.key", key, sizeof key);
    settings_tls_path(d->a->settings, "server.crt", cert, sizeof cert);
    settings_tls_path(d->a->settings, "ca-clients.crt", ca, sizeof ca);
    if (access(ca, F_OK) != 0) {
        settings_tls_path(d->a->settings, "ca.crt", ca, sizeof ca);
    }
    if (access(key, R_OK) != 0 || access(cert, R_OK) != 0 || access(ca, R_OK) != 0) {
        return ERR_NOTFOUND;
    }
    const struct tls_options options = { .server = true,
                                         .trust = TLS_TRUST_CA,
                                         .cert_path = cert,
                                         .key_path = key,
                                         .ca_path = ca,
                                         .resumption = true };
    TRY(tls_context_open(&options, &context));
    server_set_tls(d->server, context);
    if (!d->listening) {
        TRY(try_listen(d));
        log_info("client listener open address=%s", d->a->settings->bind_client);
    }
    return ERR_OK;
}

bool client_listener_listening(const struct client_listener *d)
{
    return d->listening;
}

unsigned client_listener_connections(const struct client_listener *d)
{
    return server_connections(d->server);
}

const struct refused_clients *client_listener_refused(const struct client_listener *d)
{
    return &d->refused;
}

struct visit {
    void (*each)(void *arg, const struct client *c);
    void *arg;
};

static void visit_if_registered(void *arg, struct server_conn *conn)
{
    const struct visit *v = arg;
    const struct client *c = server_user(conn);
    if (c != NULL && c->standing == ERR_OK && !c->ca_retired) {
        v->each(v->arg, c);
    }
}

void client_listener_each(const struct client_listener *d,
                          void (*each)(void *arg, const struct client *c),
                          void *arg)
{
    struct visit v = { each, arg };
    server_each(d->server, visit_if_registered, &v);
}

void client_listener_drop_all(struct client_listener *d)
{
    server_drop_all(d->server);
}

struct revocation_scan {
    const struct store_view *view;
};

static void drop_if_revoked(void *arg, struct server_conn *conn)
{
    const struct revocation_scan *l = arg;
    struct client *c = server_user(conn);
    if (c != NULL && c->standing == ERR_OK && client_check(c, l->view) == ERR_IDENTITY) {
        log_security("session", c->who, "client revoked: connection closed",
                     err_name(ERR_IDENTITY));
        server_drop(conn);
    }
}

/* Revoking a client keeps its row but removes its name, so the difference counts revocations. */
void client_listener_check(struct client_listener *d)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (server_connections(d->server) == 0 || store_view_open(d->a->store, &view) != ERR_OK) {
        return;
    }
    const uint64_t revoked = store_count(view, STORE_CLIENTS) - store_count(view, STORE_NAMES);
    if (revoked != d->revoked) {
        struct revocation_scan l = { view };
        d->revoked = revoked;
        server_each(d->server, drop_if_revoked, &l);
    }
}

static void report_unreported(void *arg, struct server_conn *conn)
{
    struct client *c = server_user(conn);
    (void)arg;
    if (c != NULL) {
        security_report_unreported(c);
    }
}

void client_listener_maintain(struct client_listener *d)
{
    server_each(d->server, report_unreported, NULL);
    transactions_sweep(d->a, NULL);
}
