/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP threads and their event loops, and the checks of their settings. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "appliance/rest/rest.h"
#include "appliance/web/internal.h"
#include "base/crypt/tls.h"
#include "base/syserr.h"

#define NICE 10 /* a tenth of the weight of the threads that serve clients */
#define TICK_MS 1000u

static void maintain(struct web *w, bool reload)
{
    for (unsigned i = 0; i < WEB_SITES; i++) {
        if ((i == WEB_MONITORING) == (w->rest == NULL)) {
            web_maintain(&w->endpoint[i], reload);
        }
    }
    web_expire(w, clock_mono_ms(w->a->clock));
}

static void on_tick(uv_timer_t *timer)
{
    maintain(timer->loop->data, false);
}

static void on_renew(uv_async_t *async)
{
    maintain(async->loop->data, true);
}

static void on_stop(uv_async_t *async)
{
    uv_stop(async->loop);
}

static void *run(void *arg)
{
    struct web *w = arg;
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), NICE);
    (void)uv_timer_start(&w->tick, on_tick, 0, TICK_MS);
    (void)uv_run(&w->loop, UV_RUN_DEFAULT);
    return NULL;
}

/* Starts the HTTP thread with all signals blocked, because the loop thread handles them. */
static int start(struct web *w)
{
    sigset_t all, before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const int rc = pthread_create(&w->thread, NULL, run, w);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return rc;
}

static void drop(struct web *w)
{
    strangers_close(w->strangers);
    web_expire(w, UINT64_MAX);
    for (unsigned i = 0; i < WEB_SITES; i++) {
        http_close(w->endpoint[i].server);
        tls_context_close(w->endpoint[i].tls);
    }
    uv_close((uv_handle_t *)&w->tick, NULL);
    uv_close((uv_handle_t *)&w->stop, NULL);
    uv_close((uv_handle_t *)&w->renew, NULL);
    (void)uv_run(&w->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&w->loop);
    web_scrape_close(w);
    console_close(w->console);
    rest_close(w->rest);
    web_text_release(w->metrics);
    free(w);
}

static enum err check_readable(const char *key, const char *path, char *text, size_t text_size)
{
    if (access(path, R_OK) != 0) {
        (void)snprintf(text, text_size, "[rest] %s: the daemon's user cannot read %s: %s", key,
                       path, strerror(errno));
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* Checks the certificate and key of [rest] by loading them as the listener will. */
static enum err check_certificate(const struct settings *s, char *text, size_t text_size)
{
    const struct tls_options o = { .server = true,
                                   .trust = TLS_TRUST_NONE,
                                   .cert_path = s->rest_certificate,
                                   .key_path = s->rest_key };
    struct tls_context *context = NULL;
    BUF_SCOPED der = { 0 };
    BUF_SCOPED spki = { 0 };
    uint8_t hash[X509_SPKI_HASH];
    TRY(check_readable("certificate", s->rest_certificate, text, text_size));
    TRY(check_readable("key", s->rest_key, text, text_size));
    if (tls_context_open(&o, &context) == ERR_OK) {
        tls_context_close(context);
        return ERR_OK;
    }
    if (x509_cert_read(s->rest_certificate, &der) != ERR_OK) {
        (void)snprintf(text, text_size, "[rest] certificate: %s holds no certificate in PEM format",
                       s->rest_certificate);
    } else if (x509_key_spki(s->rest_key, &spki, hash) != ERR_OK) {
        (void)snprintf(text, text_size,
                       "[rest] key: %s holds no unencrypted private key in PEM format",
                       s->rest_key);
    } else {
        (void)snprintf(text, text_size,
                       "[rest] key: %s is not the key of the first certificate in %s, or OpenSSL "
                       "finds it too weak",
                       s->rest_key, s->rest_certificate);
    }
    return ERR_CONFIG;
}

enum err web_check(const struct settings *s, char *text, size_t text_size)
{
    SECRET_SCOPED token = { 0 };
    enum err e = ERR_OK;
    if (s->monitoring_token[0] != '\0') {
        e = web_token(s, &token);
    }
    if (e == ERR_IO) {
        (void)snprintf(text, text_size, "[monitoring] token: %s", syserr_text(e));
        return ERR_CONFIG;
    }
    if (e != ERR_OK) {
        (void)snprintf(text, text_size,
                       "[monitoring] token: %s must contain the token and be readable only by its "
                       "owner: run chmod 600",
                       s->monitoring_token);
        return ERR_CONFIG;
    }
    TRY(console_check(&s->console, text, text_size));
    if (s->rest_certificate[0] == '\0') {
        return ERR_OK;
    }
    return check_certificate(s, text, text_size);
}

/* Starts the thread of REST and the console, or that of monitoring, and prepends it to *list. */
static enum err add_thread(struct appliance *a,
                           struct monitoring *monitoring,
                           bool rest,
                           struct web **list)
{
    struct web *w = calloc(1, sizeof *w);
    if (w == NULL || uv_loop_init(&w->loop) != 0) {
        free(w);
        return ERR_NOMEM;
    }
    w->next = *list;
    w->a = a;
    w->monitoring = monitoring;
    w->probe.enabled = true;
    w->loop.data = w;
    for (unsigned i = 0; i < WEB_SITES; i++) {
        w->endpoint[i] = (struct web_endpoint){ .w = w, .site = (enum web_site)i };
    }
    (void)uv_timer_init(&w->loop, &w->tick);
    (void)uv_async_init(&w->loop, &w->stop, on_stop); /* cannot fail: the loop's eventfd exists */
    (void)uv_async_init(&w->loop, &w->renew, on_renew);
    enum err e = ERR_OK;
    if (rest) {
        e = rest_open(a, &w->rest);
    }
    if (e == ERR_OK && rest) {
        e = console_open(a, w->rest, &w->loop, &w->console);
    }
    if (e == ERR_OK && rest) {
        e = strangers_open(a, &w->loop, web_on_stranger, w, &w->strangers);
    }
    if (e != ERR_OK || start(w) != 0) {
        drop(w);
        TRY(e);
        return ERR_NOMEM;
    }
    *list = w;
    return ERR_OK;
}

static void end_threads(struct web *w)
{
    while (w != NULL) {
        struct web *next = w->next;
        (void)uv_async_send(&w->stop);
        (void)pthread_join(w->thread, NULL);
        drop(w);
        w = next;
    }
}

enum err web_open(struct appliance *a, struct web **out, char *text, size_t text_size)
{
    struct monitoring *monitoring = NULL;
    struct web *list = NULL;
    const bool rest = a->settings->rest_listen[0] != '\0' || a->settings->console.listen[0] != '\0';
    const bool monitored = a->settings->monitoring_listen[0] != '\0';
    *out = NULL;
    if (!monitored && !rest) {
        return ERR_OK;
    }
    TRY(web_check(a->settings, text, text_size));
    TRY(monitoring_open(a, &monitoring));
    enum err e = ERR_OK;
    if (rest) {
        e = add_thread(a, monitoring, true, &list);
    }
    if (e == ERR_OK && monitored) {
        e = add_thread(a, monitoring, false, &list);
    }
    if (e != ERR_OK) {
        end_threads(list);
        monitoring_close(monitoring);
        return e;
    }
    *out = list;
    return ERR_OK;
}

void web_renew(struct web *w)
{
    for (; w != NULL; w = w->next) {
        (void)uv_async_send(&w->renew);
    }
}

void web_close(struct web *w)
{
    if (w != NULL) {
        struct monitoring *monitoring = w->monitoring;
        end_threads(w);
        monitoring_close(monitoring);
    }
}
