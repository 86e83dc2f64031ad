/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations private to appliance/web/: web.c runs the thread, listener.c opens and closes
 * connections, connection.c speaks HTTP, and pages.c serves the monitoring pages. Everything except
 * opening and closing runs on the HTTP thread. */
#ifndef RINGKEEP_APPLIANCE_WEB_INTERNAL_H
#define RINGKEEP_APPLIANCE_WEB_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "appliance/monitoring/monitoring.h"
#include "appliance/web/web.h"

/* The HTTP endpoints. Each has its own address, connections and rules. */
enum web_site { WEB_MONITORING, WEB_REST, WEB_SITES };

/* A reference-counted response body that several connections can send. */
struct web_text {
    unsigned holders;
    struct buf data;
};
struct web_text *web_text_new(void); /* empty, with one holder; NULL: no memory */
struct web_text *web_text_hold(struct web_text *t);
void web_text_release(struct web_text *t); /* NULL is fine */

struct web_request {
    bool reads; /* GET or HEAD */
    const char *path;
    const char *authorization; /* "": none */
    bool known;                /* the caller is authenticated for reading */
};
struct web_answer {
    unsigned status;
    const char *type;
    struct web_text *text; /* the caller's */
};

struct web {
    struct appliance *a;
    struct monitoring *monitoring;
    struct rest *rest; /* NULL: [rest] is off */
    bool plain;        /* without TLS, for tests */
    pthread_t thread;
    pthread_mutex_t lock; /* around the next four */
    pthread_cond_t ends;
    bool stopping, renews;
    struct web_listener *listener; /* NULL: none is open */
    /* The thread's. */
    struct monitoring_snapshot snapshot;
    int listen_fd[WEB_SITES]; /* -1: none yet; kept across reloads, so no connection is refused */
    struct web_text *metrics; /* of the last answer */
    uint64_t metrics_ms;
    bool complained[WEB_SITES];
    bool unloadable; /* the certificate could not be loaded, and that was logged */
};

/* The endpoint's listen address, or "" if it is off. */
const char *web_address(const struct settings *s, enum web_site site);
/* Starts listening on the endpoint if that is possible by now. */
bool web_ready(struct web *w, enum web_site site);

/* Whether the path is a monitoring page, and whether it needs no authentication. */
bool web_has(const char *path);
bool web_is_open(const char *path);
/* ERR_NOMEM: there is no answer. */
enum err web_answer(struct web *w, const struct web_request *q, struct web_answer *out) MUST_USE;
/* Reads the token from its file. ERR_CONFIG: the file is empty or readable by others. */
enum err web_token(const struct settings *s, struct secret *out) MUST_USE;

/* -- listener.c --------------------------------------------------------------------------- */
/* Can it be opened? False: it speaks HTTPS, and this member has no certificate yet. */
bool web_listener_may(const struct settings *s, enum web_site site);
/* Whether the CA of the permitted clients can be loaded. Without it the library would continue and
 * refuse everyone. */
bool web_listener_knows(const struct settings *s, enum web_site site);
enum err web_listen(const char *address, int *out) MUST_USE;
/* sites is a bit set of the endpoints to open. Without a listening socket, connections come only
 * from web_listener_adopt. */
enum err web_listener_open(struct web *w, unsigned sites, struct web_listener **out) MUST_USE;
void web_listener_adopt(struct web_listener *d,
                        enum web_site site,
                        int fd); /* a connection; taken over */
/* Waits for events and handles them. False: reopen the listener, because the certificate changed or
 * another endpoint can open. */
bool web_listener_turn(struct web_listener *d);
void web_listener_wake(struct web_listener *d); /* any thread */
void web_listener_close(struct web_listener *d);

#endif
