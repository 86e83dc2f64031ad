/* SPDX-License-Identifier: Apache-2.0 */
/* The REST API: the commands of admin.def over HTTP, for accounts. It authenticates a request from
 * the HTTP listener, converts it to the frame that `ringkeep` would send, and passes that to the
 * admin listener. Tables define each command's arguments and results, so REST can do what the CLI
 * can. Passwords arrive sealed to the core here too.
 *
 * Runs on the HTTP thread, except for opening and closing. */
#ifndef RINGKEEP_APPLIANCE_REST_REST_H
#define RINGKEEP_APPLIANCE_REST_REST_H

#include <jansson.h>

#include <netinet/in.h>

#include "appliance/command/who.h"
#include "appliance/task/appliance.h"
#include "proto/answer.h"

struct rest;
struct console_route;
enum err rest_open(struct appliance *a, struct rest **out) MUST_USE;
void rest_close(struct rest *r); /* accepts NULL */

/* The head of an HTTP request. The caller owns the strings. */
struct rest_head {
    bool gets, posts; /* the method; both are false for other methods */
    bool json;        /* the content type is JSON */
    bool query;       /* the URL has query parameters */
    const char *path;
    const char *authorization;       /* the Authorization header, or "" */
    const uint8_t *spki;             /* SHA-256 of the client certificate's public key, or NULL */
    const struct admin_who *session; /* the console session's identity, or NULL */
    uint8_t address[16];             /* the peer's address, as in struct core_origin */
};
struct rest_answer {
    unsigned status; /* HTTP status code */
    const char *type;
    struct buf text;     /* the body; the caller frees it */
    const char *headers; /* extra header lines (not owned), or NULL */
};
#define REST_ALLOW_GET "allow: GET, HEAD\r\n"
/* The state of an HTTP request, kept from its head until its response. */
struct rest_visit {
    struct admin_who who;
    struct answer_command command;
    const struct console_route *route; /* set instead of `command` for the console */
    bool stranger; /* neither routed nor authenticated yet (appliance/web/strangers.h) */
};

/* Initializes `who` as an unauthenticated caller from this address. */
void rest_anonymous(const uint8_t address[16], struct admin_who *who);
/* Writes a failed authentication to the security log, at a limited rate. */
void rest_log_refusal(struct rest *r, const char *from, enum err e);
/* Whether the request has a token or certificate that this member does not know. */
bool rest_is_stranger(struct rest *r, const struct rest_head *h);
/* Authenticates the account. On false, *out is the error response. */
bool rest_authenticate(struct rest *r,
                       const struct rest_head *h,
                       struct admin_who *who,
                       struct rest_answer *out);
/* Routes and authenticates a request before its body is read. On false, *out is the response. */
bool rest_route_head(struct rest *r,
                     const struct rest_head *h,
                     struct rest_visit *v,
                     struct rest_answer *out);

/* Sends the request to the admin listener. text, which may be modified, is the body or, for GET,
 * NUL-terminated "name=value" pairs. If this returns NULL, *out is the response; otherwise it
 * arrives on the call's descriptor. */
struct rest_call *rest_call_start(struct rest *r,
                                  const struct rest_visit *v,
                                  struct buf *text,
                                  struct rest_answer *out);
int rest_call_fd(const struct rest_call *c); /* the call keeps ownership */
/* Call when the descriptor is readable or closed. Returns true once *out holds the response. */
bool rest_call_read(struct rest_call *c, struct rest_answer *out);
/* Like rest_call_read, but yields the unpacked reply, or ERR_NOTFOUND while it is incomplete. For
 * any other error, *out is the response. */
struct Ringkeep__AdminReply;
struct message_arena;
enum err rest_call_reply(struct rest_call *c,
                         struct message_arena **arena,
                         const struct Ringkeep__AdminReply **reply,
                         struct rest_answer *out) MUST_USE;
void rest_call_close(struct rest_call *c); /* does not cancel the command; accepts NULL */

/* Builds a JSON response, taking ownership of `object`. */
void reply_json(unsigned status, json_t *object, struct rest_answer *out);
unsigned reply_status(enum err e); /* the HTTP status for an error */
/* Builds the error response for `e`, with its HTTP status and a JSON body. */
void rest_refuse(enum err e, const char *text, struct rest_answer *out);

/* Whether the value of an Authorization header has an account's valid token. Any thread. */
bool rest_is_account_token(const struct appliance *a, const char *authorization);
void rest_address_text(const uint8_t address[16], char out[INET6_ADDRSTRLEN]);

#endif
