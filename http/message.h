/* SPDX-License-Identifier: Apache-2.0 */
/* One request and its parser. Private to http/. No I/O. */
#ifndef RINGKEEP_HTTP_MESSAGE_H
#define RINGKEEP_HTTP_MESSAGE_H

#include <llhttp.h>

#include "http/http.h"

/* Bytes in large bodies and unsent responses. */
struct http_budget {
    size_t limit, used, of_share[NET_SHARES];
};

enum http_stage { HTTP_IN_METHOD, HTTP_IN_HEAD, HTTP_IN_BODY, HTTP_COMPLETE };

struct http_message {
    struct http_request r; /* first, so that a request leads to its message */
    struct http_server *server;
    struct net_stream *stream; /* NULL: it has closed */
    struct http_budget *budget;
    unsigned share;
    bool handed_over; /* the handler owes a reply */
    uint64_t body_began_ms;

    llhttp_t parser;
    enum http_stage stage;
    char method[24];
    struct buf head; /* the target, then each name and value, each with a NUL */
    size_t fields;   /* offset of the first name */
    size_t parsed, capacity, charged;
    bool has_body, keeps_alive, expects;
    unsigned status; /* of the refusal; 0: none */
    const char *why;
    max_align_t user[];
};

/* Returns the number of bytes used. Stops after the head, at the end, and when it sets status. */
size_t http_parse(struct http_message *m, struct bytes data);
/* After the head: checks the announced body against the limits. May set status. */
void http_admit_body(struct http_message *m);
void http_message_drop(struct http_message *m);
/* Validates a complete head and fills in the request. May set status. */
void http_check_head(struct http_message *m);
void http_reject(struct http_message *m, unsigned status, const char *why);

#endif
