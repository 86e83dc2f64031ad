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
    HTTP_METHOD_HEAD, /* handle like GET; the server omits the body */
    HTTP_METHOD_POST,
    HTTP_METHOD_PUT,
    HTTP_METHOD_DELETE,
    HTTP_METHOD_OPTIONS,
    HTTP_METHOD_LIST
};

struct http_request {
    enum http_method method;
    const char *path;  /* percent-decoded, without control characters */
    const char *query; /* the undecoded text after the ?, or "" */
    /* In the `request` callback: non-NULL, NUL-terminated and writable. Wiped after the reply. */
    uint8_t *body;
    size_t body_size;
    size_t body_limit;            /* the `head` callback may lower this limit */
    bool may_be_large;            /* the body is chunked, or exceeds LIMIT_HTTP_SMALL */
    bool anonymous;               /* `head` may set it to charge the body to LIMIT_HTTP_ANONYMOUS */
    uint8_t address[NET_ADDRESS]; /* the peer's IPv6 or IPv4-mapped address */
    void *user;                   /* handler state; starts as user_size zero bytes or NULL */
    /* `head` may set a counter for the caller's large bodies, which must outlive the request. Like
     * an address, it may reach half of the budget. A body beyond that gets status 503. */
    size_t *account;
    bool over_budget; /* the budget has no room for the body, or for the response */
};

struct http_response {
    unsigned status;
    const char *type;    /* Content-Type, or NULL to omit it */
    const char *headers; /* lines ending in \r\n, or NULL; never untrusted text */
    struct bytes body;
    uint64_t retry_after_s; /* for status 429 or 503; 0 means one second */
};

struct http_options {
    int fd;                                /* as in struct net_options */
    struct tls_context *(*tls)(void *arg); /* as in struct net_options */
    struct net_peers *peers;               /* as in struct net_options */
    unsigned connections;
    size_t body_limit;
    /* Byte budget for large bodies and unsent responses, at least twice body_limit. One address may
     * use half. A large request that would exceed the budget gets status 503. */
    size_t memory;
    unsigned body_copies; /* further copies of a body that the handler needs; they count too */
    size_t reserved;      /* the part of `memory` that large bodies leave for http_charge */
    /* Timeout for each of reading the head, reading the body and sending the response; 0 means
     * LIMIT_HTTP_MS. The last two get an extra second per LIMIT_HTTP_RATE bytes. */
    unsigned transfer_ms;
    unsigned idle_ms;    /* timeout between requests; 0 means LIMIT_HTTP_IDLE_MS */
    const char *headers; /* static header lines added to every response, or NULL */
    size_t user_size;
    void *arg;
    /* Optional: called before the body is read. It may refuse the request by replying before it
     * returns. It must not keep r or allocate for it, since `request` may never follow.
     * To decide later, it calls http_hold. */
    void (*head)(void *arg, struct http_request *r);
    void (*request)(void *arg, struct http_request *r);
    /* Optional: replies at once to a malformed, oversized or slow request in the protocol's own
     * format. `why` needs no escaping in JSON. The default is a plain text reply. */
    void (*refuse)(void *arg, struct http_request *r, unsigned status, const char *why);
};

enum err http_open(uv_loop_t *loop,
                   const struct http_options *o,
                   struct http_server **out) MUST_USE;
/* Returns the underlying listener, for net_adopt, net_connections and net_listener_stop. */
struct net_listener *http_listener(struct http_server *s);
/* Closes the idle connections now, and the other existing ones after their response. */
void http_drain(struct http_server *s);
/* Closes the server and its connections. The loop must run again to free them. Accepts NULL. */
void http_close(struct http_server *s);

/* Returns the trimmed value of the first header with this lower-case name, or NULL. */
const char *http_header(const struct http_request *r, const char *name);
/* Like http_header, but continues after `previous`, a value that an earlier call returned. */
const char *http_header_next(const struct http_request *r, const char *name, const char *previous);
/* Decodes the query parameter at *at as "name=value" and advances *at. Returns ERR_NOTFOUND at the
 * end, and ERR_MALFORMED or ERR_TOO_LARGE for a bad parameter. */
enum err http_query_next(const char **at, char *out, size_t size) MUST_USE;
/* Copy a value to out. Return false if it is absent, malformed, too long or a repeated cookie. */
bool http_query(const struct http_request *r, const char *name, char *out, size_t size);
bool http_cookie(const struct http_request *r, const char *name, char *out, size_t size);
/* Returns the request's TLS connection, or NULL if it has closed or does not use TLS. */
struct tls_conn *http_tls(const struct http_request *r);

/* In `head`, if r->may_be_large: leaves the body unread, and r valid, until http_reply or
 * http_proceed. The latter gives r back to the server, and may call `refuse`. */
void http_hold(struct http_request *r);
void http_proceed(struct http_request *r);
/* Instead of http_proceed, after `head` has held any request and returned: calls `head` again. */
void http_repeat_head(struct http_request *r);
/* Charges the handler's memory to the budget until the reply. False if it does not fit. */
bool http_charge(struct http_request *r, size_t size);
size_t http_memory_used(const struct http_server *s);
/* Optional, just before http_reply: false if a body of this size exceeds memory or the budget. */
bool http_reserve(struct http_request *r, size_t size);

/* Sends the response and frees r; unsent data is copied. Adds Date, Content-Length, Connection and,
 * for 429 and 503, Retry-After. No callback runs during this call. */
void http_reply(struct http_request *r, const struct http_response *response);

#endif
