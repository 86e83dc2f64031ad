/* SPDX-License-Identifier: Apache-2.0 */
/* Opens and closes the HTTP listener and allocates its connection slots. When none is free, the
 * peer with the most connections loses its oldest, unless the member is processing its request. */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/web/connection.h"
#include "base/crypt/tls.h"
#include "base/log.h"
#include "base/syserr.h"

#define OWN_FILES 8u /* the library's, and the listeners */
#define BACKLOG 64
#define PAUSE_MS 50
#define POLL_US 1000000 /* for sites that could not open yet */

static bool is_secret(const struct settings *s, enum web_site site)
{
    return site == WEB_REST || !settings_is_local(s->monitoring_listen) ||
           s->monitoring_clients[0] != '\0';
}

static bool certificate_time(const char *path, struct timespec *out)
{
    struct stat st;
    if (stat(path, &st) != 0) {
        return false;
    }
    *out = st.st_mtim;
    return true;
}

bool web_listener_may(const struct settings *s, enum web_site site)
{
    char cert[SETTINGS_PATH + 64];
    struct timespec time;
    settings_tls_path(s, "server.crt", cert, sizeof cert);
    return !is_secret(s, site) || s->rest_certificate[0] != '\0' || certificate_time(cert, &time);
}

bool web_listener_knows(const struct settings *s, enum web_site site)
{
    const struct tls_options o = { .trust = TLS_TRUST_CA, .ca_path = s->monitoring_clients };
    struct tls_context *context = NULL;
    if (site != WEB_MONITORING || s->monitoring_clients[0] == '\0') {
        return true;
    }
    const enum err e = tls_context_open(&o, &context);
    if (e == ERR_OK) {
        tls_context_close(context);
    }
    return e != ERR_CONFIG;
}

/* -- places ------------------------------------------------------------------------------- */

static unsigned places_of(const struct place *all, const uint8_t from[TALK_FROM])
{
    unsigned count = 0;
    for (unsigned i = 0; i < LIMIT_WEB_CONNECTIONS; i++) {
        count += all[i].used && memcmp(all[i].from, from, TALK_FROM) == 0 ? 1 : 0;
    }
    return count;
}

/* NULL: one that was shut is still to go. */
static struct place *greedy_one(struct place *all)
{
    struct place *found = NULL;
    unsigned most = 0;
    for (unsigned i = 0; i < LIMIT_WEB_CONNECTIONS; i++) {
        struct place *p = &all[i];
        const unsigned has = places_of(all, p->from);
        if (p->shut) {
            return NULL;
        }
        if (p->wait == NULL &&
            (found == NULL || has > most || (has == most && p->number < found->number))) {
            found = p;
            most = has;
        }
    }
    return found;
}
_Static_assert(LIMIT_REST_CALLS < LIMIT_WEB_CONNECTIONS, "some place can always be given up");

static struct place *free_place(struct place *all)
{
    for (unsigned i = 0; i < LIMIT_WEB_CONNECTIONS; i++) {
        if (!all[i].used) {
            return &all[i];
        }
    }
    return NULL;
}

/* -- connections ------------------------------------------------------------------------------- */

void web_listener_adopt(struct web_listener *d, enum web_site site, int fd)
{
    static const uint8_t mapped[12] = { [10] = 0xff, [11] = 0xff };
    struct place *p = free_place(d->place[site]);
    assert(p != NULL);
    *p = (struct place){ .used = true, .fd = fd, .number = d->count++, .site = site };
    talk_address(fd, p->from);
    if (memcmp(p->from, mapped, sizeof mapped) != 0) {
        memset(p->from + 8, 0, TALK_FROM - 8);
    }
    const bool secret = is_secret(d->w->a->settings, site) && !d->w->plain;
    const lws_adopt_desc_t how = { .vh = d->host[site],
                                   .type = LWS_ADOPT_SOCKET | LWS_ADOPT_HTTP |
                                           (secret ? LWS_ADOPT_ALLOW_SSL : 0),
                                   .fd = { .sockfd = fd },
                                   .opaque = p };
    struct lws *wsi = lws_adopt_descriptor_vhost_via_info(&how);
    if (wsi == NULL) {
        talk_leave(p);
        return;
    }
    lws_set_timer_usecs(wsi, (lws_usec_t)LIMIT_WEB_MS * 1000);
}

/* A certificate that was renewed waits for answers that are under way. The site's own is read at
 * SIGHUP only: its key may not have been replaced yet. */
static bool is_renewed(const struct web_listener *d)
{
    struct timespec now;
    return d->secret && d->w->a->settings->rest_certificate[0] == '\0' && !talk_waits(d) &&
           certificate_time(d->cert, &now) && memcmp(&now, &d->certificate, sizeof now) != 0;
}

/* Where no place is free the connection waits for the next turn, with one more on its way out. */
static void take_connection(struct web_listener *d, enum web_site site)
{
    if (free_place(d->place[site]) == NULL) {
        struct place *p = greedy_one(d->place[site]);
        if (p != NULL) {
            p->shut = true;
            (void)shutdown(p->fd, SHUT_RDWR);
        }
        return;
    }
    const int on = 1, fd = accept4(d->listen_fd[site], NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0) {
        /* A head and its body are two writes, and the second would wait for an answer to the first.
         */
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        web_listener_adopt(d, site, fd);
    } else if (errno == EMFILE || errno == ENFILE || errno == ENOMEM) {
        (void)poll(NULL, 0, PAUSE_MS); /* it goes on waiting, and would keep a processor busy */
    }
}

static bool more_may_open(struct web_listener *d)
{
    bool more = false;
    for (unsigned i = 0; i < WEB_SITES; i++) {
        more = more || (d->host[i] == NULL && web_ready(d->w, (enum web_site)i));
    }
    return more && !talk_waits(d);
}

static int on_listener(
    struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in, size_t size)
{
    struct web_listener *d = lws_context_user(lws_get_context(wsi));
    const int *listen_fd = lws_get_opaque_user_data(wsi);
    (void)user, (void)in, (void)size;
    if (reason == LWS_CALLBACK_TIMER) {
        d->renewed = d->renewed || more_may_open(d);
        lws_set_timer_usecs(wsi, POLL_US);
    } else if (reason == LWS_CALLBACK_RAW_RX_FILE) {
        d->renewed = d->renewed || is_renewed(d);
        if (!d->renewed) {
            take_connection(d, (enum web_site)(listen_fd - d->listen_fd));
        }
    }
    return 0;
}

/* -- opening and closing ------------------------------------------------------------------ */

enum err web_listen(const char *address, int *out)
{
    union {
        struct sockaddr any;
        struct sockaddr_in in;
        struct sockaddr_in6 in6;
    } to = { 0 };
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    const int on = 1;
    TRY(settings_address(address, host, sizeof host, &port));
    if (uv_ip4_addr(host, (int)port, &to.in) != 0 && uv_ip6_addr(host, (int)port, &to.in6) != 0) {
        return ERR_CONFIG;
    }
    const int fd = socket(to.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return syserr("create a socket for %s", address);
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, &to.any, to.any.sa_family == AF_INET ? sizeof to.in : sizeof to.in6) != 0 ||
        listen(fd, BACKLOG) != 0) {
        const enum err e = syserr("listen at %s", address);
        (void)close(fd);
        return e;
    }
    *out = fd;
    return ERR_OK;
}

/* The library's messages concern input from unauthenticated peers. */
static void on_log(int level, const char *line)
{
    (void)level;
    log_debug("web: %s", line);
}

static const struct lws_protocols protocols[] = {
    { "http", talk_on_http, 0, 0, 0, NULL, 0 },
    { "listener", on_listener, 0, 0, 0, NULL, 0 },
    { "answer", talk_on_answer, 0, 0, 0, NULL, 0 },
    { NULL, NULL, 0, 0, 0, NULL, 0 },
};

/* TLS 1.3 only, as on all listeners. */
static void be_secret(const struct web_listener *d,
                      enum web_site site,
                      struct lws_context_creation_info *info)
{
    const struct settings *s = d->w->a->settings;
    info->ssl_cert_filepath = d->cert;
    info->ssl_private_key_filepath = d->key;
    info->ssl_options_set = (long)(SSL_OP_NO_SSLv3 | SSL_OP_NO_TLSv1 | SSL_OP_NO_TLSv1_1 |
                                   SSL_OP_NO_TLSv1_2 | SSL_OP_NO_TICKET);
    info->alpn = "http/1.1";
    if (site == WEB_REST) {
        info->options |= LWS_SERVER_OPTION_REQUIRE_VALID_OPENSSL_CLIENT_CERT |
                         LWS_SERVER_OPTION_PEER_CERT_NOT_REQUIRED;
    } else if (s->monitoring_clients[0] != '\0') {
        info->ssl_ca_filepath = s->monitoring_clients;
        info->options |= LWS_SERVER_OPTION_REQUIRE_VALID_OPENSSL_CLIENT_CERT;
    }
}

static struct lws_context_creation_info common_info(struct web_listener *d)
{
    struct lws_context_creation_info info = { 0 };
    info.port = CONTEXT_PORT_NO_LISTEN_SERVER;
    info.protocols = protocols;
    info.user = d;
    info.uid = (__typeof__(info.uid))-1; /* an int in one release, unsigned in the next */
    info.gid = (__typeof__(info.gid))-1;
    info.server_string = "ringkeep";
    info.fd_limit_per_thread = WEB_SITES * LIMIT_WEB_CONNECTIONS + LIMIT_REST_CALLS + OWN_FILES;
    info.max_http_header_data = LIMIT_WEB_HEAD;
    info.max_http_header_pool = WEB_SITES * LIMIT_WEB_CONNECTIONS;
    info.timeout_secs = LIMIT_WEB_MS / 1000;
    info.keepalive_timeout = LIMIT_WEB_MS / 1000;
    info.options = LWS_SERVER_OPTION_EXPLICIT_VHOSTS |
                   LWS_SERVER_OPTION_SKIP_SERVER_CANONICAL_NAME |
                   LWS_SERVER_OPTION_DISABLE_OS_CA_CERTS;
    info.options |= d->secret ? LWS_SERVER_OPTION_DO_SSL_GLOBAL_INIT : 0;
    return info;
}

static bool adopt_listener(struct web_listener *d, enum web_site site)
{
    const int of_web = d->w->listen_fd[site];
    d->listen_fd[site] = of_web < 0 ? -1 : fcntl(of_web, F_DUPFD_CLOEXEC, 0);
    if (d->listen_fd[site] < 0) {
        return of_web < 0;
    }
    const lws_adopt_desc_t how = { .vh = d->host[site],
                                   .type = LWS_ADOPT_RAW_FILE_DESC,
                                   .fd = { .filefd = d->listen_fd[site] },
                                   .vh_prot_name = "listener",
                                   .opaque = &d->listen_fd[site] };
    struct lws *wsi = lws_adopt_descriptor_vhost_via_info(&how);
    if (wsi != NULL) {
        lws_set_timer_usecs(wsi, POLL_US);
    }
    return wsi != NULL;
}

static enum err open_site(struct web_listener *d, unsigned sites, enum web_site site)
{
    static const char *const names[] = { [WEB_MONITORING] = "watch", [WEB_REST] = "rest" };
    struct lws_context_creation_info info = common_info(d);
    if ((sites >> site & 1u) == 0) {
        return ERR_OK;
    }
    info.vhost_name = names[site];
    if (is_secret(d->w->a->settings, site) && !d->w->plain) {
        be_secret(d, site, &info);
    }
    d->host[site] = lws_create_vhost(d->context, &info);
    if (d->host[site] == NULL) {
        return ERR_TLS;
    }
    return adopt_listener(d, site)
               ? ERR_OK
               : syserr("serve the %s listener", site == WEB_REST ? "REST" : "monitoring");
}

static enum err open_sites(struct web_listener *d, unsigned sites)
{
    const struct lws_context_creation_info info = common_info(d);
    lws_set_log_level(LLL_ERR | LLL_WARN, on_log);
    d->context = lws_create_context(&info);
    if (d->context == NULL) {
        return ERR_TLS;
    }
    TRY(open_site(d, sites, WEB_MONITORING));
    return open_site(d, sites, WEB_REST);
}

enum err web_listener_open(struct web *w, unsigned sites, struct web_listener **out)
{
    struct web_listener *d = calloc(1, sizeof *d);
    if (d == NULL) {
        return ERR_NOMEM;
    }
    d->w = w;
    for (unsigned i = 0; i < WEB_SITES; i++) {
        d->secret = d->secret || ((sites >> i & 1u) != 0 &&
                                  is_secret(w->a->settings, (enum web_site)i) && !w->plain);
    }
    settings_tls_path(w->a->settings, "server.crt", d->cert, sizeof d->cert);
    settings_tls_path(w->a->settings, "server.key", d->key, sizeof d->key);
    if (w->a->settings->rest_certificate[0] != '\0') {
        (void)snprintf(d->cert, sizeof d->cert, "%s", w->a->settings->rest_certificate);
        (void)snprintf(d->key, sizeof d->key, "%s", w->a->settings->rest_key);
    }
    (void)certificate_time(d->cert, &d->certificate);
    const enum err e = open_sites(d, sites);
    if (e != ERR_OK) {
        web_listener_close(d);
        return e;
    }
    *out = d;
    return ERR_OK;
}

bool web_listener_turn(struct web_listener *d)
{
    return lws_service(d->context, 0) >= 0 && !d->renewed;
}

void web_listener_wake(struct web_listener *d)
{
    lws_cancel_service(d->context);
}

void web_listener_close(struct web_listener *d)
{
    if (d->context != NULL) {
        lws_context_destroy(d->context);
    }
    free(d);
}
