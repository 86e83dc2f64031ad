/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP/1.1 server (RFC 9110 and 9112) of the gateway, REST and monitoring. A connection has one
 * request in progress at a time; pipelined ones wait. Loop thread only.
 *
 * A request that reaches `request` must get exactly one http_reply, at once or later. Until then it
 * stays valid with all that it points to, even if its connection or the server has been closed. */
#ifndef RINGKEEP_HTTP_HTTP_H
#define RINGKEEP_HTTP_HTTP_H

#include "http/stream.h"

struct http_server;

enum http_method {
    HTTP_METHOD_OTHER,
    HTTP_METHOD_GET,
    HTTP_METHOD_HEAD, /* reply as to GET; the body is left out */
    HTTP_METHOD_POST,
    HTTP_METHOD_PUT,
    HTTP_METHOD_DELETE,
    HTTP_METHOD_OPTIONS,
    HTTP_METHOD_LIST
};

struct http_request {
    enum http_method method;
    const char *path;  /* percent-decoded, without control characters */
    const char *query; /* after the ?, as sent; "": none */
    /* In `request`: never NULL, followed by a NUL, and the handler may change it. Wiped later. */
    uint8_t *body;
    size_t body_size;
    size_t body_limit;            /* `head` may lower it */
    uint8_t address[NET_ADDRESS]; /* the peer's: IPv6, or IPv4 mapped into it */
    void *user;                   /* the handler's; at first user_size zeroed bytes, or NULL */
};

struct http_response {
    unsigned status;
    const char *type;    /* NULL: no Content-Type */
    const char *headers; /* lines that end in \r\n, or NULL; never the peer's text */
    struct bytes body;
};

struct http_options {
    int fd;                                /* as in struct net_options */
    struct tls_context *(*tls)(void *arg); /* likewise */
    unsigned connections;
    size_t body_limit;
    /* For large bodies and unsent responses together, of which one address gets half. Beyond it
     * large requests get 503. At least twice body_limit. */
    size_t memory;
    /* For a request's head, its body, and sending a response. The last two get a second more for
     * every LIMIT_HTTP_RATE bytes. 0: LIMIT_HTTP_MS. */
    unsigned transfer_ms;
    unsigned idle_ms;    /* between requests; 0: LIMIT_HTTP_IDLE_MS */
    const char *headers; /* of every response; static, or NULL */
    size_t user_size;
    void *arg;
    /* Optional: called before the body is read. It may refuse the request by replying before it
     * returns. It must not keep r or allocate for it, since `request` may never follow. */
    void (*head)(void *arg, struct http_request *r);
    void (*request)(void *arg, struct http_request *r);
    /* Optional: replies at once to a malformed, oversized or slow request in the protocol's own
     * form. `why` needs no escaping in JSON. NULL: plain text. */
    void (*refuse)(void *arg, struct http_request *r, unsigned status, const char *why);
};

enum err http_open(uv_loop_t *loop,
                   const struct http_options *o,
                   struct http_server **out) MUST_USE;
/* For net_adopt, net_connections and net_listener_stop. */
struct net_listener *http_listener(struct http_server *s);
/* Closes the idle connections now, and the other existing ones after their response. */
void http_drain(struct http_server *s);
/* Closes every connection. The loop must run once more. NULL is fine. */
void http_close(struct http_server *s);

/* The first header of this lower-case name, trimmed, or NULL. */
const char *http_header(const struct http_request *r, const char *name);
/* The next one after the value `previous`. */
const char *http_header_next(const struct http_request *r, const char *name, const char *previous);
/* Decodes the query parameter at *at as "name=value" and advances. ERR_NOTFOUND: no more.
 * ERR_MALFORMED, ERR_TOO_LARGE. */
enum err http_query_next(const char **at, char *out, size_t size) MUST_USE;
/* False: the parameter or cookie is absent, malformed or too long, or the cookie is repeated. */
bool http_query(const struct http_request *r, const char *name, char *out, size_t size);
bool http_cookie(const struct http_request *r, const char *name, char *out, size_t size);
/* For the peer's certificate. NULL: no TLS, or the connection has closed. */
struct tls_conn *http_tls(const struct http_request *r);

/* Sends the response, copying what it must, and frees r. Adds Date, Content-Length, Connection, and
 * Retry-After for 429 and 503. Calls nothing back. */
void http_reply(struct http_request *r, const struct http_response *response);

#endif
