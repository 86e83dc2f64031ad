/* SPDX-License-Identifier: Apache-2.0 */
/* Logins, password changes, and which login key an envelope is sealed to. */
#ifndef RINGKEEP_CLIENT_LOGIN_H
#define RINGKEEP_CLIENT_LOGIN_H

#include "client/link/call.h"
#include "proto/suite.h"

/* A member's challenge with the login key that may be used for it. */
struct client_challenge {
    uint8_t challenge[ID_SIZE];
    struct envelope_chosen key;
    struct buf identities; /* I, as it came */
    bool list_counts;      /* it may be pinned: members of the pinned one signed it */
    bool has_purposes;     /* the core tells one purpose of a password from another */
    bool hybrid;           /* envelopes are of suite 2, sealed to the key in `offer` too */
    struct suite_offer offer;
};
static inline struct hybrid_public client_challenge_key(const struct client_challenge *c)
{
    return (struct hybrid_public){ c->key.lk_pub, c->hybrid ? c->offer.kem : NULL };
}
void client_challenge_drop(struct client_challenge *c);
#define CLIENT_CHALLENGE_SCOPED                                                                    \
    __attribute__((cleanup(client_challenge_drop))) struct client_challenge

/* Gets a challenge from the attempt's member. With `login`, a newer login key may be accepted
 * (docs/internals/formats.md 3). Otherwise only the pinned key is, and ERR_LOGIN_REQUIRED means
 * that the member's has changed. */
enum err client_login_challenge(struct client_call *call,
                                const uint8_t keyring_id[ID_SIZE],
                                bool login,
                                struct client_challenge *out) MUST_USE;

/* Does every step of a login that needs no password: reads the pins, gets a challenge, and checks
 * that the cluster's login key is trusted. Counts no attempt and saves nothing. Reports whether a
 * login would use suite 2. */
enum err client_login_probe(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            bool *hybrid) MUST_USE;
/* Continues a login that another process made for this client. `login` is ts, then the ticket. */
enum err client_login_adopt(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            unsigned role,
                            struct bytes login) MUST_USE;
/* Normalizes a new password to its text (proto/password.h). ERR_PIN_LENGTH. ERR_REFUSED: it
 * contains an invisible character. */
struct client_new_password {
    uint8_t text[LIMIT_PASSWORD];
    size_t size;
};
void client_login_new_wipe(struct client_new_password *p);
#define NEW_PASSWORD_SCOPED                                                                        \
    __attribute__((cleanup(client_login_new_wipe))) struct client_new_password
enum err client_login_new(const void *given, size_t size, struct client_new_password *out) MUST_USE;

#endif
