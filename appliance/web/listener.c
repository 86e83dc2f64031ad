/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the HTTP endpoints once their files exist, and keeps their certificates current. */
#include <string.h>
#include <sys/stat.h>

#include "appliance/limits.h"
#include "appliance/rest/rest.h"
#include "appliance/web/internal.h"
#include "base/log.h"
#include "base/syserr.h"

static const char *const names[] = {
    [WEB_MONITORING] = "monitoring", [WEB_REST] = "rest", [WEB_CONSOLE] = "console"
};

/* Browser security headers, sent with every response. */
static const char security_headers[] =
    "cache-control: no-store\r\n"
    "content-security-policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'\r\n"
    "x-frame-options: DENY\r\n"
    "cross-origin-opener-policy: same-origin\r\n"
    "cross-origin-resource-policy: same-origin\r\n"
    "referrer-policy: no-referrer\r\n"
    "x-content-type-options: nosniff\r\n";

static bool needs_tls(const struct settings *s, enum web_site site)
{
    if (site != WEB_MONITORING) {
        return site == WEB_REST;
    }
    return !settings_is_local(s->monitoring_listen) || s->monitoring_clients[0] != '\0';
}

bool web_client_ca_is_valid(const struct settings *s, enum web_site site)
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

/* Failures are retried each second, and logged once. */
static bool is_first_failure(struct web_endpoint *p)
{
    const bool first = !p->failure_logged;
    p->failure_logged = true;
    return first;
}

/* Loads the endpoint's TLS context. REST accepts client certificates from any issuer, because an
 * account identifies its client by public key. */
static enum err load(struct web_endpoint *p, const char *cert, const char *key)
{
    const struct settings *s = p->w->a->settings;
    enum tls_trust readers = TLS_TRUST_ANONYMOUS;
    if (s->monitoring_clients[0] != '\0') {
        readers = TLS_TRUST_CA;
    }
    const struct tls_options o = { .server = true,
                                   .trust = p->site == WEB_REST ? TLS_TRUST_NONE : readers,
                                   .cert_path = cert,
                                   .key_path = key,
                                   .ca_path = s->monitoring_clients,
                                   .any_purpose = true };
    tls_context_close(p->tls);
    p->tls = NULL;
    const enum err e = tls_context_open(&o, &p->tls);
    if (e == ERR_OK) {
        p->failure_logged = false;
    } else if (!is_first_failure(p)) {
        return e;
    } else if (web_client_ca_is_valid(s, p->site)) {
        log_error("https: cannot load the certificate and its key; trying again each second");
    } else {
        log_error("%s: [monitoring] clients: %s must be a PEM file with a CA certificate; retrying",
                  names[p->site], s->monitoring_clients);
    }
    return e;
}

/* Reloads the TLS context if necessary. The member's certificate is reloaded when its file changes.
 * A certificate from [rest] is reloaded only on request, because its key may not have been replaced
 * yet. */
static enum err refresh(struct web_endpoint *p, bool reload)
{
    const struct settings *s = p->w->a->settings;
    char cert[SETTINGS_PATH + 64], key[SETTINGS_PATH + 64];
    struct stat st;
    reload = reload || p->tls == NULL;
    if (s->rest_certificate[0] != '\0') {
        if (!reload) {
            return ERR_OK;
        }
        return load(p, s->rest_certificate, s->rest_key);
    }
    settings_tls_path(s, "server.crt", cert, sizeof cert);
    settings_tls_path(s, "server.key", key, sizeof key);
    if (stat(cert, &st) != 0) {
        REQUIRE(reload && p->tls != NULL, ERR_NOTFOUND);
        return load(p, cert, key);
    }
    reload = reload || memcmp(&st.st_mtim, &p->loaded, sizeof p->loaded) != 0;
    p->loaded = st.st_mtim;
    if (reload) { /* prefer the previous CA's certificate; see appliance/periodic/ca_files.h */
        char previous[sizeof cert];
        settings_tls_path(s, "server-previous.crt", previous, sizeof previous);
        return load(p, stat(previous, &st) == 0 ? previous : cert, key);
    }
    return ERR_OK;
}

static struct tls_context *context_of(void *arg)
{
    struct web_endpoint *p = arg;
    (void)refresh(p, false);
    return p->tls;
}

enum err web_serve(struct web_endpoint *p, int fd)
{
    const bool rest = p->site != WEB_MONITORING;
    const struct http_options o = { .fd = fd,
                                    .tls = p->tls == NULL ? NULL : context_of,
                                    .connections = LIMIT_WEB_CONNECTIONS,
                                    .body_limit = LIMIT_REST_BODY,
                                    .memory = LIMIT_WEB_MEMORY,
                                    .headers = security_headers,
                                    .user_size = rest ? sizeof(struct rest_visit) : 0,
                                    .arg = p,
                                    .head = rest ? web_on_rest_head : web_on_monitoring,
                                    .request = rest ? web_on_rest : web_on_monitoring,
                                    .refuse = rest ? web_refuse : NULL };
    return http_open(&p->w->loop, &o, &p->server);
}

void web_maintain(struct web_endpoint *p, bool reload)
{
    const struct settings *s = p->w->a->settings;
    const char *const addresses[WEB_SITES] = { s->monitoring_listen, s->rest_listen,
                                               s->console.listen };
    const char *address = addresses[p->site];
    int fd = -1;
    if (reload && p->server != NULL) {
        http_drain(p->server);
    }
    if (address[0] == '\0' || (needs_tls(s, p->site) && refresh(p, reload) != ERR_OK) ||
        p->server != NULL) {
        return;
    }
    enum err e = net_listen(address, &fd);
    if (e == ERR_OK) {
        e = web_serve(p, fd);
    }
    if (e == ERR_OK) {
        p->failure_logged = false;
        log_info("%s listener open address=%s", names[p->site], address);
    } else if (is_first_failure(p)) {
        log_error("%s: %s; retrying", names[p->site], syserr_text(e));
    }
}
