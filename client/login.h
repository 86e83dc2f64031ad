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
    struct buf identities; /* the encoded list of member identities, as received */
    bool list_trusted;     /* pinned members signed the list, so it may be pinned */
    bool hybrid;           /* use suite 2: also seal to the ML-KEM key in `offer` */
    struct suite_offer offer;
    bool may_be_spare; /* set by the caller, to accept a challenge that was requested in advance */
    bool is_spare;
};
static inline struct hybrid_public client_challenge_key(const struct client_challenge *c)
{
    return (struct hybrid_public){ c->key.lk_pub, c->hybrid ? c->offer.kem : NULL };
}
void client_challenge_drop(struct client_challenge *c);
#define CLIENT_CHALLENGE_SCOPED                                                                    \
    __attribute__((cleanup(client_challenge_drop))) struct client_challenge

/* Returns the pinned keys from memory or from the state file, whichever are newer. Another process
 * may have updated the file. */
enum err client_login_get_pins(struct ringkeep_client *c, struct envelope_pinned *out) MUST_USE;
/* Pins and saves the keys of a verified login, unless they are older than the current pins. An
 * untrusted member list does not replace the pinned list. */
void client_login_set_pins(struct ringkeep_client *c,
                           const struct client_challenge *ch,
                           struct envelope_pinned *p);

/* Gets a challenge from the attempt's member. With `login`, a newer login key may be accepted
 * (docs/internals/formats.md 3). Otherwise only the pinned key is, and ERR_LOGIN_REQUIRED means
 * that the member's has changed. */
enum err client_login_challenge(struct client_call *call,
                                const uint8_t keyring_id[ID_SIZE],
                                bool login,
                                struct client_challenge *out) MUST_USE;
/* In a series of logins, requests the next one's challenge (client/link/spare_challenge.h). */
void client_login_challenge_ahead(struct client_call *call, const uint8_t keyring_id[ID_SIZE]);
/* Works like ringkeep_logout on a real slot, but does not wait for the members' confirmations. */
enum err client_logout_unconfirmed(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE]);

/* Does every step of a login that needs no password: reads the pins, gets a challenge, and checks
 * that the cluster's login key is trusted. Counts no attempt and saves nothing. Reports whether a
 * login would use suite 2. */
enum err client_login_probe(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            bool *hybrid) MUST_USE;
/* Adopts a login that another process made for this client. `login` is the ticket's secret followed
 * by the ticket. */
enum err client_login_adopt(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            unsigned role,
                            struct bytes login) MUST_USE;

struct client_credentials {
    unsigned role;
    struct bytes password; /* empty for SOURCE_FILE */
    struct client_source source;
    uint64_t wrong_at;               /* for a deferral: see struct client_relogin */
    struct client_rotation rotation; /* if a core has accepted this password before */
};
/* An application's password, which is kept if the configuration says so. */
struct client_credentials client_credentials_of(const struct ringkeep_client *c,
                                                unsigned role,
                                                struct bytes password);
/* ringkeep_login with such credentials. */
enum err client_login_to(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         const struct client_credentials *with) MUST_USE;
/* client_login_to at a real keyring of this cluster. */
enum err client_login_with(struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           const struct client_credentials *with) MUST_USE;
/* Begins a pending login, which needs a source. It gives no access before client_login_complete. */
enum err client_login_defer(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            const struct client_credentials *with) MUST_USE;
/* Gets a ticket for a login that has none. Concurrent callers share one attempt and its result. */
enum err client_login_complete(struct ringkeep_client *c,
                               const uint8_t keyring_id[ID_SIZE]) MUST_USE;
struct client_login_status {
    unsigned role;  /* 0 until a core has accepted the login, and once it cannot be repeated */
    uint64_t round; /* rises when the login is repeated; 0 for an HA group */
    struct client_rotation rotation; /* of the kept password; unknown for an HA group */
    bool has_ticket;
    bool has_source; /* in an HA group: at every keyring that has a ticket */
    bool refused;
};
struct client_login_status client_login_status(struct ringkeep_client *c,
                                               const uint8_t keyring_id[ID_SIZE]);

/* A new password, as normalized by client_login_new (proto/password.h). That function returns
 * ERR_PIN_LENGTH for a bad length, and ERR_REFUSED for a control or invisible character. */
struct client_new_password {
    uint8_t text[LIMIT_PASSWORD];
    size_t size;
};
void client_login_new_wipe(struct client_new_password *p);
#define NEW_PASSWORD_SCOPED                                                                        \
    __attribute__((cleanup(client_login_new_wipe))) struct client_new_password
enum err client_login_new(const void *given, size_t size, struct client_new_password *out) MUST_USE;

/* Wipes the secret that is held for a key's authorization, also in an HA group. It sends nothing.
 * (client/keys.c) */
void client_key_forget_secret(struct ringkeep_client *c,
                              const uint8_t keyring_id[ID_SIZE],
                              const uint8_t authorization[ID_SIZE]);

#endif
