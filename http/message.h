/* SPDX-License-Identifier: Apache-2.0 */
/* One request and its parser. Private to http/. No I/O. */
#ifndef RINGKEEP_HTTP_MESSAGE_H
#define RINGKEEP_HTTP_MESSAGE_H

#include <llhttp.h>

#include "http/http.h"

/* Memory used by large bodies and unsent responses, in total and per address bucket. */
struct http_budget {
    size_t limit, used, of_share[NET_SHARES];
    size_t reserved, body_copies; /* as in struct http_options */
};

enum http_stage { HTTP_IN_METHOD, HTTP_IN_HEAD, HTTP_IN_BODY, HTTP_COMPLETE };

struct http_message {
    struct http_request r; /* first, so that a request can be cast to its message */
    struct http_server *server;
    struct net_stream *stream; /* NULL once the connection has closed */
    struct http_budget *budget;
    unsigned share;
    bool handed_over; /* the handler owes a reply */
    bool in_head_callback;
    size_t handler_bytes; /* from http_charge */
    uint64_t body_began_ms;

    llhttp_t parser;
    enum http_stage stage;
    char method[24];
    struct buf head; /* NUL-terminated strings: the target, then header names and values */
    size_t fields;   /* offset of the first header name in head */
    size_t parsed, capacity, charged;
    bool in_framing; /* the last header name is Content-Length or Transfer-Encoding */
    bool has_body, keeps_alive, expects_continue;
    unsigned status; /* HTTP status if the request is rejected, else 0 */
    const char *why;
    max_align_t user[];
};

/* Parses up to the end of the head or body, or to an error (m->status). Returns the bytes used. */
size_t http_parse(struct http_message *m, struct bytes data);
/* Checks Content-Length against the limits and allocates the body. Sets m->status on failure. */
void http_admit_body(struct http_message *m);
void http_message_drop(struct http_message *m);
/* Validates a complete head and fills in the request. Sets m->status on failure. */
void http_check_head(struct http_message *m);
void http_reject(struct http_message *m, unsigned status, const char *why);

#endif
