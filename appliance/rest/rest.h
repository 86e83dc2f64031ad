/* SPDX-License-Identifier: Apache-2.0 */
/* REST: the verbs of admin.def over HTTP, for accounts. It takes a request that the HTTP door has
 * read, finds out who asks, makes of it what `ringkeep` would send, and hands that to the admin
 * door as any other. It knows no verb by name: the tables say what each takes and answers. So it
 * can do what the command line can, and passwords come sealed to the core here as well.
 *
 * On the thread of the HTTP door, but for opening and closing. */
#ifndef RINGKEEP_APPLIANCE_REST_REST_H
#define RINGKEEP_APPLIANCE_REST_REST_H

#include "appliance/account/who.h"
#include "appliance/task/appliance.h"
#include "proto/answer.h"

struct rest;
enum err rest_open(struct appliance *a, struct rest **out) MUST_USE;
void rest_close(struct rest *r); /* NULL is fine */

/* What stands at the begin of a request; the texts are the caller's. */
struct rest_head {
    bool gets, posts; /* its method; neither: another one */
    bool json;        /* the body says that it is JSON */
    bool query;       /* its URL has parameters */
    const char *path;
    const char *authorization; /* "": none */
    const uint8_t *spki; /* SHA-256 of the public key that its certificate proved; NULL: none */
    uint8_t address[16]; /* as struct core_origin has it */
};
struct rest_answer {
    unsigned status; /* of HTTP */
    const char *type;
    struct buf text; /* the caller's */
};
/* A request between its head and its end. */
struct rest_visit {
    struct admin_who who;
    struct answer_command command;
};

/* The account that asks; false: *out says why there is none. */
bool rest_who(struct rest *r,
              const struct rest_head *h,
              struct admin_who *who,
              struct rest_answer *out);
/* Looks at a request before its body is read. True: it may go on; false: *out is the answer. */
bool rest_meet(struct rest *r,
               const struct rest_head *h,
               struct rest_visit *v,
               struct rest_answer *out);

/* Asks the member. text, which may be changed: the body or, of GET, "name=value" with a zero behind
 * each. NULL: *out is the answer; else it comes by the call's descriptor. */
struct rest_call *rest_ask(struct rest *r,
                           const struct rest_visit *v,
                           struct buf *text,
                           struct rest_answer *out);
int rest_call_fd(const struct rest_call *c); /* stays the call's */
/* There is something to read, or its end. True: *out is the answer. */
bool rest_call_hear(struct rest_call *c, struct rest_answer *out);
void rest_call_close(struct rest_call *c); /* what was asked goes on; NULL is fine */

/* An error as HTTP and JSON have it. */
void rest_refuse(enum err e, const char *text, struct rest_answer *out);

#endif
