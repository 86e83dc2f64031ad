/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP thread: opens the listener, runs it, and reopens it when the certificate changes. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "appliance/rest/rest.h"
#include "appliance/web/internal.h"
#include "base/crypt/tls.h"
#include "base/log.h"
#include "base/syserr.h"

#define NICE 10 /* a tenth of the weight of the threads that serve clients */
#define AGAIN_S 1

static const char *const names[] = { [WEB_MONITORING] = "watch", [WEB_REST] = "rest" };

/* False: it is time to end. */
static bool publish(struct web *w, struct web_listener *listener)
{
    (void)pthread_mutex_lock(&w->lock);
    w->listener = listener;
    const bool goes_on = !w->stopping;
    (void)pthread_mutex_unlock(&w->lock);
    return goes_on;
}

/* False: the listener must be reopened. */
static bool stays(struct web *w)
{
    (void)pthread_mutex_lock(&w->lock);
    const bool renews = w->renews;
    w->renews = false;
    (void)pthread_mutex_unlock(&w->lock);
    return !renews;
}

static void pause_before_next(struct web *w)
{
    const uint64_t now_ms = clock_mono_ms(clock_system()); /* the wall clock may be set back */
    const struct timespec until = { .tv_sec = (time_t)(now_ms / 1000) + AGAIN_S,
                                    .tv_nsec = (long)(now_ms % 1000) * 1000000 };
    (void)pthread_mutex_lock(&w->lock);
    if (!w->stopping) {
        (void)pthread_cond_clockwait(&w->ends, &w->lock, CLOCK_MONOTONIC, &until);
    }
    (void)pthread_mutex_unlock(&w->lock);
}

const char *web_address(const struct settings *s, enum web_site site)
{
    return site == WEB_MONITORING ? s->monitoring_listen : s->rest_listen;
}

/* It is tried each second, and said once. */
static bool is_to_say(struct web *w, enum web_site site)
{
    const bool first = !w->complained[site];
    w->complained[site] = true;
    return first;
}

bool web_ready(struct web *w, enum web_site site)
{
    const char *address = web_address(w->a->settings, site);
    if (address[0] == '\0' || !web_listener_may(w->a->settings, site)) {
        return false;
    }
    if (!web_listener_knows(w->a->settings, site)) {
        if (is_to_say(w, site)) {
            log_error(
                "%s: [monitoring] clients: %s must be a PEM file with a CA certificate; retrying",
                names[site], w->a->settings->monitoring_clients);
        }
        return false;
    }
    if (w->listen_fd[site] >= 0) {
        return true;
    }
    const enum err e = web_listen(address, &w->listen_fd[site]);
    if (e != ERR_OK) {
        if (is_to_say(w, site)) {
            log_error("%s: %s; retrying", names[site], syserr_text(e));
        }
        return false;
    }
    log_info("%s listener open address=%s", names[site], address);
    return true;
}

static enum err open_listener(struct web *w, struct web_listener **out)
{
    unsigned sites = 0;
    for (unsigned i = 0; i < WEB_SITES; i++) {
        sites |= web_ready(w, (enum web_site)i) ? 1u << i : 0;
    }
    const enum err e = sites == 0 ? ERR_NOTFOUND : web_listener_open(w, sites, out);
    if (e == ERR_TLS && !w->unloadable) {
        log_error("https: cannot load the certificate and its key; trying again each second");
    }
    w->unloadable = e == ERR_TLS;
    return e;
}

static void *run(void *arg)
{
    struct web *w = arg;
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), NICE);
    while (publish(w, NULL)) {
        struct web_listener *listener = NULL;
        if (open_listener(w, &listener) != ERR_OK) {
            pause_before_next(w);
            continue;
        }
        while (publish(w, listener) && stays(w) && web_listener_turn(listener)) {
        }
        (void)publish(w, NULL);
        web_listener_close(listener);
    }
    return NULL;
}

/* Signals are for the loop thread. */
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
    monitoring_close(w->monitoring);
    rest_close(w->rest);
    web_text_release(w->metrics);
    for (unsigned i = 0; i < WEB_SITES; i++) {
        if (w->listen_fd[i] >= 0) {
            (void)close(w->listen_fd[i]);
        }
    }
    (void)pthread_cond_destroy(&w->ends);
    (void)pthread_mutex_destroy(&w->lock);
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

/* Loads the site's certificate and key the way the HTTP library will. */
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
    const enum err e = s->monitoring_token[0] == '\0' ? ERR_OK : web_token(s, &token);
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
    return s->rest_certificate[0] == '\0' ? ERR_OK : check_certificate(s, text, text_size);
}

enum err web_open(struct appliance *a, struct web **out, char *text, size_t text_size)
{
    *out = NULL;
    const bool rest = a->settings->rest_listen[0] != '\0';
    if (a->settings->monitoring_listen[0] == '\0' && !rest) {
        return ERR_OK;
    }
    TRY(web_check(a->settings, text, text_size));
    struct web *w = calloc(1, sizeof *w);
    if (w == NULL) {
        return ERR_NOMEM;
    }
    w->a = a;
    w->listen_fd[WEB_MONITORING] = w->listen_fd[WEB_REST] = -1;
    (void)pthread_mutex_init(&w->lock, NULL);
    (void)pthread_cond_init(&w->ends, NULL);
    enum err e = monitoring_open(a, &w->monitoring);
    e = e == ERR_OK && rest ? rest_open(a, &w->rest) : e;
    if (e != ERR_OK || start(w) != 0) {
        drop(w);
        return e == ERR_OK ? ERR_NOMEM : e;
    }
    *out = w;
    return ERR_OK;
}

void web_renew(struct web *w)
{
    if (w == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&w->lock);
    w->renews = true;
    if (w->listener != NULL) {
        web_listener_wake(w->listener);
    }
    (void)pthread_mutex_unlock(&w->lock);
}

void web_close(struct web *w)
{
    if (w == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&w->lock);
    w->stopping = true;
    if (w->listener != NULL) {
        web_listener_wake(w->listener);
    }
    (void)pthread_cond_signal(&w->ends);
    (void)pthread_mutex_unlock(&w->lock);
    (void)pthread_join(w->thread, NULL);
    drop(w);
}
