/* SPDX-License-Identifier: Apache-2.0 */
/* Owns a keyring's login, by carrying out the actions of client/link/login_state.h. If the login
 * has a password source, a call that finds it ended logs in again and is repeated. The login keeps
 * its serial and its secret ts, so that nothing changes for the caller. Requires the client's lock.
 */
#ifndef RINGKEEP_CLIENT_LINK_RELOGIN_H
#define RINGKEEP_CLIENT_LINK_RELOGIN_H

#include "base/bytes.h"
#include "client/link/login_state.h"

struct client_call;
struct client_keyring;
struct client_login;
struct ringkeep_client;

/* A password file. It must outlive the login. */
struct client_password_file {
    enum err (*read)(void *arg, struct secret *out);
    /* Called with the lock for a queue, which must not block. Returns true if another thread will
     * soon call client_check_keyring. */
    bool (*delegate)(void *arg);
    void *arg;
};

/* What the caller of a login supplies for repeating it. */
struct client_source {
    enum login_source kind;
    const struct client_password_file *file; /* for SOURCE_FILE */
    /* Optional. Called without the lock before each attempt, which an error prevents. A wrong
     * password is tried again once *version has changed. */
    enum err (*permit)(void *arg, unsigned role, uint64_t *version);
    void *arg;
};

/* Which of a role's passwords a core has accepted (Login.rotation). */
struct client_rotation {
    bool known;
    uint32_t count;
};

/* One automatic login. */
struct client_presentation {
    struct client_keyring *keyring;
    uint64_t id, timeout_ms; /* a timeout of 0 selects the default */
    unsigned role;
    struct secret password, ts; /* ts is empty unless a core has accepted this login before */
    struct client_rotation rotation;
};

/* The part of a login that allows repeating it. */
struct client_relogin {
    struct login_machine machine;
    struct client_source source;
    uint64_t id; /* becomes the login's serial once a core accepts it */
    /* Sends the password, without the lock. Calls client_relogin_accept if that succeeds. */
    enum err (*run)(struct ringkeep_client *c, const struct client_presentation *p);
    struct secret password;          /* the kept one, or a file's wrong one */
    uint64_t wrong_at;               /* 1 + the version at which that password was wrong, or 0 */
    struct client_rotation rotation; /* of the kept password */
    uint64_t count;                  /* accepted attempts */
    uint64_t failures; /* failed attempts whose result holds for the calls that waited */
    enum err error;    /* of the last attempt */
    bool refused;      /* the last verdict was a refusal */
};

/* What a call knows of the login that it last used. */
struct client_login_use {
    struct client_keyring *keyring; /* NULL if it has used none */
    uint64_t id, count, failures;
    uint64_t ended_ms; /* when the call found that login ended; 0 once it is restored */
    uint64_t refusers; /* members that have refused the ticket of that count */
    unsigned rounds;
};

/* Passes an event to the machine, and erases what that says. Returns the action. */
enum login_action client_relogin_event(struct ringkeep_client *c,
                                       struct client_login *login,
                                       enum login_event event);
/* Stores the password, if the source is in memory. Without memory, the login loses its source. */
void client_relogin_keep(struct client_relogin *r, struct bytes password);
/* Notes a core's acceptance. Returns ERR_POLICY if the new ticket must not be used. */
enum err client_relogin_accept(struct ringkeep_client *c,
                               struct client_keyring *k,
                               bool may_keep) MUST_USE;
/* Notes that the call uses this keyring's login. Returns ERR_LOGIN_REQUIRED if that has lost its
 * ticket, because a public session would hide the private objects. */
enum err client_relogin_use(struct client_call *call, struct client_keyring *k) MUST_USE;
/* After a member has refused the call's ticket: returns true if other members must be asked before
 * the ticket counts as ended. Members get a new ticket key one by one, so one may refuse what
 * another has just issued, and the call would use up its logins. */
bool client_relogin_doubts_refusal(struct client_call *call, unsigned member);
/* After ERR_LOGIN_REQUIRED: returns true if the call goes on with client_relogin_step. */
bool client_relogin_begin(struct client_call *call);
/* Logs in, or returns CLIENT_WAITS while another call does. ERR_OK: repeat the request. */
enum err client_relogin_step(struct client_call *call) MUST_USE;
/* Blocks until the keyring is logged in, or returns the error of one attempt. */
enum err client_relogin_complete(struct ringkeep_client *c, struct client_keyring *k) MUST_USE;

#endif
