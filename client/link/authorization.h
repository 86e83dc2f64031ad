/* SPDX-License-Identifier: Apache-2.0 */
/* Carries a key's authorization through a failover. A core grants one only for itself, so the login
 * holds the secret that obtained it, and a call presents that again if the granting member fails.
 * The caller keeps the first authorization's 16 bytes as a handle, and requests carry the latest.
 *
 * The secret is wiped when the authorization is spent, released, refused or past its original
 * lifetime, and with the login. An authorization for one use serves one call at a time, which may
 * repeat its request but delivers one result. */
#ifndef RINGKEEP_CLIENT_LINK_AUTHORIZATION_H
#define RINGKEEP_CLIENT_LINK_AUTHORIZATION_H

#include "base/bytes.h"

struct client_call;
struct client_login;
struct ringkeep_client;
struct ProtobufCBinaryData;

/* One presentation of a password or of authorization data. */
struct client_authorizing {
    /* Sends the secret, without the lock, and fills in the results. */
    enum err (*present)(struct ringkeep_client *c, struct client_authorizing *g);
    const uint8_t *keyring_id, *object_id;
    struct bytes secret;
    uint64_t timeout_ms, excluded, avoid; /* as in struct client_request */

    uint8_t id[ID_SIZE];
    unsigned member; /* that granted it */
    uint64_t serial; /* of the login */
};

/* An entry of the login's list, which begins with the one that was used last. */
struct client_held {
    struct client_held *next;
    enum err (*present)(struct ringkeep_client *c, struct client_authorizing *g);
    uint8_t handle[ID_SIZE], object_id[ID_SIZE];
    uint8_t id[ID_SIZE]; /* the latest authorization */
    uint64_t generation; /* counts the changes of `id`, `member` and `moved` */
    unsigned member;     /* that granted `id`; CLIENT_NO_MEMBER after a move here or a refusal */
    uint64_t until_ms;   /* on the boot clock */
    struct secret secret;
    bool once, claimed, renewing;
    bool moved; /* to another keyring */
};

/* What a call knows of the held authorization in its request. */
struct client_authorization_use {
    struct ProtobufCBinaryData *field; /* of the message; NULL if the login holds none for it */
    uint8_t *handle;                   /* the field's own value */
    uint8_t sent[ID_SIZE];
    uint64_t generation; /* of the authorization in `sent` */
    unsigned renewals;
    enum err outage; /* why the last renewal failed */
    bool claims;     /* it has reserved the one use */
    bool aimed;      /* the attempt is meant for the granting member */
    bool lost;       /* that member has failed */
    bool denied;     /* a core has answered ERR_KEY_AUTH */
};

/* -- without the client's lock; `c` is the client of a real keyring -- */
/* Holds the secret of a successful presentation. Without memory, it only does not fail over. */
void client_authorization_hold(struct ringkeep_client *c,
                               const struct client_authorizing *g,
                               bool once);
/* Wipes the secret of one authorization, or of all for one key. */
void client_authorization_forget(struct ringkeep_client *c,
                                 const uint8_t keyring_id[ID_SIZE],
                                 const uint8_t handle[ID_SIZE]);
void client_authorization_forget_key(struct ringkeep_client *c,
                                     const uint8_t keyring_id[ID_SIZE],
                                     const uint8_t object_id[ID_SIZE]);
/* Hands an authorization to another keyring of an HA group, whose next call presents the secret.
 * The first keyring then answers ERR_KEY_AUTH_ELSEWHERE. */
void client_authorization_move(struct ringkeep_client *from,
                               const uint8_t from_id[ID_SIZE],
                               struct ringkeep_client *to,
                               const uint8_t to_id[ID_SIZE],
                               const uint8_t handle[ID_SIZE]);

/* -- with the client's lock -- */
void client_authorization_begin(struct client_call *call);
/* Before each attempt: renews a lost authorization, and directs the attempt at the granting member.
 * A renewal blocks and releases the lock. CLIENT_WAITS while another call renews. */
enum err client_authorization_step(struct client_call *call) MUST_USE;
/* After an attempt: returns true if the call goes on with a renewal. */
bool client_authorization_is_lost(struct client_call *call, enum err e);
/* Restores the message, and returns the call's result. */
enum err client_authorization_end(struct client_call *call, enum err e);
/* Drops the client's expired authorizations. */
void client_authorizations_expire(struct ringkeep_client *c);
void client_authorizations_drop(struct client_login *login);

#endif
