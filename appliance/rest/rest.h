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

#include "appliance/command/who.h"
#include "appliance/task/appliance.h"
#include "proto/answer.h"

struct rest;
struct console_route;
enum err rest_open(struct appliance *a, struct rest **out) MUST_USE;
void rest_close(struct rest *r); /* NULL is fine */

/* The head of an HTTP request. The caller owns the strings. */
struct rest_head {
    bool gets, posts; /* its method; neither: another one */
    bool json;        /* the body says that it is JSON */
    bool query;       /* its URL has parameters */
    const char *path;
    const char *authorization; /* "": none */
    const uint8_t *spki; /* SHA-256 of the public key that its certificate proved; NULL: none */
    const struct admin_who *session; /* of the web console; NULL: none */
    uint8_t address[16];             /* as struct core_origin has it */
};
struct rest_answer {
    unsigned status; /* of HTTP */
    const char *type;
    struct buf text;     /* the caller's */
    const char *headers; /* static lines, or NULL */
};
#define REST_ALLOW_GET "allow: GET, HEAD\r\n"
/* A request between its head and its end. */
struct rest_visit {
    struct admin_who who;
    struct answer_command command;
    const struct console_route *route; /* instead of the command */
};

/* A caller without an account yet. */
void rest_stranger(const uint8_t address[16], struct admin_who *who);
/* Writes a failed authentication to the security log, at a limited rate. */
void rest_log_refusal(struct rest *r, const char *from, enum err e);
/* Authenticates the account. On false, *out is the error response. */
bool rest_who(struct rest *r,
              const struct rest_head *h,
              struct admin_who *who,
              struct rest_answer *out);
/* Looks at a request before its body is read. True: it may go on; false: *out is the answer. */
bool rest_meet(struct rest *r,
               const struct rest_head *h,
               struct rest_visit *v,
               struct rest_answer *out);

/* Sends the request to the admin listener. text, which may be modified, is the body or, for GET,
 * NUL-terminated "name=value" pairs. If this returns NULL, *out is the response; otherwise it
 * arrives on the call's descriptor. */
struct rest_call *rest_ask(struct rest *r,
                           const struct rest_visit *v,
                           struct buf *text,
                           struct rest_answer *out);
int rest_call_fd(const struct rest_call *c); /* stays the call's */
/* Call when the descriptor is readable or closed. True: *out is the response. */
bool rest_call_hear(struct rest_call *c, struct rest_answer *out);
/* The same without conversion. ERR_NOTFOUND: more is to come; any other error is in *out. */
struct Ringkeep__AdminReply;
struct message_arena;
enum err rest_call_reply(struct rest_call *c,
                         struct message_arena **arena,
                         const struct Ringkeep__AdminReply **reply,
                         struct rest_answer *out) MUST_USE;
void rest_call_close(struct rest_call *c); /* what was asked goes on; NULL is fine */

/* Takes object over. */
void reply_json(unsigned status, json_t *object, struct rest_answer *out);
unsigned reply_status(enum err e); /* of HTTP */
/* An error as HTTP and JSON have it. */
void rest_refuse(enum err e, const char *text, struct rest_answer *out);

#endif
