/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps session keys that are in use alive through SMK rollovers. If a member reports that a
 * request's key is under an older SMK, the call has a core seal it again before it returns. The
 * caller keeps its own blob, and the login's later requests carry the new one in its place.
 * Nothing here blocks. Requires the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_RESEAL_H
#define RINGKEEP_CLIENT_LINK_RESEAL_H

#include "base/bytes.h"

struct client_call;
struct client_reseals;
struct client_try;

struct client_reseal_use {
    bool asked; /* a reply has asked for it, and the next two fields are set */
    unsigned member;
    uint8_t smk_id[ID_SIZE];
    struct client_resealing *running; /* NULL until the call's own request has ended */
};

typedef enum err (*client_send_cb)(struct client_call *call, struct client_try *t);
/* Calls `send` while the request's message has the newest blob of each key. */
enum err client_reseal_send(struct client_call *call,
                            struct client_try *t,
                            client_send_cb send) MUST_USE;
/* Notes the request's reply, which has `reseal_under`. */
void client_reseal_note(struct client_call *call, enum err e);
/* Once the request has ended with `e`, and again after each CLIENT_WAITS: reseals its keys, with
 * `step` to advance each request. Returns the first `e`, whatever becomes of that. */
enum err client_reseal_step(struct client_call *call,
                            enum err e,
                            enum err (*step)(struct client_call *call)) MUST_USE;
void client_reseal_cancel(struct client_call *call);
void client_reseals_drop(struct client_reseals *table); /* accepts NULL */

#endif
