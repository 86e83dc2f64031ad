/* SPDX-License-Identifier: Apache-2.0 */
/* The core's end of a Secure Trusted Channel. A worker opens each sealed request before dispatch,
 * also those for the key manager, and seals the reply. Handlers see an ordinary request. One
 * thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_STC_TUNNEL_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_STC_TUNNEL_H

#include "hsm-sim/core/stc/gate.h"

struct worker;
struct answer;
struct key_use;

/* A worker's state for all channels. */
struct stc_tunnel {
    struct aead *requests, *replies;
    struct secret reply; /* reply buffer, allocated at the first sealed request */
    uint8_t nonce[AEAD_NONCE];
    uint64_t nonce_s; /* when the nonce was last randomized */
};
enum err stc_tunnel_open(struct stc_tunnel *t) MUST_USE;
void stc_tunnel_close(struct stc_tunnel *t);

/* The state needed to seal one reply, even after the session has ended. Wipe it after use. */
struct stc_exchange {
    bool combined;        /* the request has several inputs (proto/inputs.h) */
    struct stc_head head; /* its sequence is 0 for a request outside a channel */
    uint8_t shown, objects;
    uint8_t key[CRYPT_KEY];
    struct bytes hidden; /* the opened request, which the daemon has not seen; borrowed */
};
/* Whether the client sent these bytes past the daemon, which then looked nothing up for them. */
bool worker_stc_hides(const struct core_request *r, struct bytes part);
/* Unseals the client's request into *r, and points r->exchange to x. `frame` is the private memory
 * from which r was decoded. */
enum err worker_stc_open(struct worker *w,
                         uint8_t *frame,
                         struct core_request *r,
                         struct stc_exchange *x) MUST_USE;
/* Seals the reply; *out is valid until the next call. Never calls the key manager. */
enum err worker_stc_seal(struct worker *w,
                         const struct stc_exchange *x,
                         const struct core_reply *reply,
                         struct bytes *out) MUST_USE;
/* Applies stc_gate to the session of the request's handle. Call it after worker_keys_may. */
enum err worker_stc_gate(struct worker *w,
                         const struct core_command_row *row,
                         const struct core_request *r) MUST_USE;
/* Adds the object's attributes to the reply, sealed if the session has a channel. */
enum err worker_stc_attributes(struct worker *w,
                               const struct key_use *use,
                               struct answer *a) MUST_USE;

#endif
