/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to other servers, without proxies or redirects. The gateway makes them with libcurl. The
 * daemon runs the curl program instead, so that it contains no HTTP client. */
#ifndef RINGKEEP_HTTP_FETCH_H
#define RINGKEEP_HTTP_FETCH_H

#include <jansson.h>

#include "base/bytes.h"
#include "http/limits.h"

#define FETCH_PROGRAM "/usr/bin/curl"
#define FETCH_PROBLEM 256u
#define FETCH_SYSTEM_CAS "/etc/ssl/certs/ca-certificates.crt"

/* Returns curl's arguments, except the URL. It reads further options from standard input, where
 * secrets belong. If `ca_path` is not empty, only that file's CAs are trusted. */
json_t *fetch_arguments(const char *ca_path, unsigned timeout_s);

struct fetch {
    const char *url;
    const char *ca_pem, *bearer; /* may be empty */
    const json_t *body;          /* NULL for a GET */
    const char *method;          /* NULL for a GET or POST */
    const char *connect_to;      /* IP:PORT in place of the URL's, or NULL */
    size_t limit;                /* bytes of the response; 0 means LIMIT_FETCH_BODY */
    bool any_status;             /* also return the JSON object of a response that is not 2xx */
    bool with_system_cas;        /* ca_pem adds to the system's CAs instead of replacing them */
    /* The outcome */
    unsigned status; /* 0 without a complete response */
    int code;        /* libcurl's */
    char problem[FETCH_PROBLEM];
    char location[LIMIT_FETCH_URL + 1]; /* of a redirect, or empty */
};
/* Returns the JSON object of a 2xx response, or NULL and sets `problem`. Blocks for up to
 * LIMIT_FETCH_S. Any thread. */
json_t *fetch_json(struct fetch *f);
/* The part of fetch_json that judges a response, whose status is in f->status. */
json_t *fetch_parse(struct fetch *f, struct bytes body);
/* Whether libcurl is installed. Loads it. */
bool fetch_is_available(void);
/* Whether the request failed because no server took the connection. */
bool fetch_unconnected(const struct fetch *f);
/* Whether the request failed because the server's certificate was not accepted. */
bool fetch_distrusted(const struct fetch *f);
/* Accepts HTTPS, and HTTP to a port on loopback, without a user name. */
bool fetch_accepts_url(const char *url);

#endif
