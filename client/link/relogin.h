/* SPDX-License-Identifier: Apache-2.0 */
/* With `relogin = yes`, a call whose login has ended logs in again and is repeated. The login keeps
 * its serial and its secret ts, so that nothing changes for the caller. Requires the client's lock.
 */
#ifndef RINGKEEP_CLIENT_LINK_RELOGIN_H
#define RINGKEEP_CLIENT_LINK_RELOGIN_H

#include "base/bytes.h"

struct client_call;
struct client_keyring;
struct ringkeep_client;

/* The part of a login that allows repeating it. */
struct client_relogin {
    struct secret password; /* empty if the login cannot be repeated */
    /* Gets a new ticket, and releases the lock meanwhile. A timeout of 0 selects the default. */
    enum err (*run)(struct ringkeep_client *c, const struct client_keyring *k, uint64_t timeout_ms);
    uint64_t count; /* successful repetitions */
    bool running;
};

/* What a call knows of the login that it last used. */
struct client_login_use {
    struct client_keyring *keyring; /* NULL if it has used none */
    uint64_t serial, count;
    uint64_t ended_ms; /* when the call found that login ended; 0 once it is restored */
    unsigned rounds;
};

/* Replaces a kept password. This and the next function need no lock. */
void client_relogin_keep(struct secret *kept, struct bytes password);
/* Whether a login's error is final. An outage or a delay says nothing about the password. */
bool client_relogin_is_refusal(enum err e);
/* After ERR_LOGIN_REQUIRED: returns true if the call goes on with client_relogin_step. */
bool client_relogin_begin(struct client_call *call);
/* Logs in, or returns CLIENT_WAITS while another call does. ERR_OK: repeat the request. A refusal
 * ends the login, and erases its password. */
enum err client_relogin_step(struct client_call *call) MUST_USE;

#endif
