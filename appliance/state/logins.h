/* SPDX-License-Identifier: Apache-2.0 */
/* Allows one open reservation per keyring and role on this member, so that a crash costs one
 * attempt. Further logins of that role wait in a bounded queue, served round-robin by client
 * certificate so that a busy client cannot delay others. logins_next passes on a reservation that a
 * correct password left unspent. Roles with fast rows have rounds of their own, and so do not wait
 * for the scrypt of other roles. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_LOGINS_H
#define RINGKEEP_APPLIANCE_STATE_LOGINS_H

#include "base/bytes.h"
#include "base/limits.h"
#include "base/crypt/x509.h"

struct logins;
struct logins_client;
/* Called with ERR_OK when the login's turn begins; logins_leave ends it. Otherwise `e` is
 * ERR_TIMEOUT, that of logins_fail_waiting, or ERR_BUSY if a full queue evicted the login because
 * its client had the most. */
typedef void (*logins_turn_cb)(void *arg, enum err e);
struct logins_turn { /* owned by the caller, and must live until its turn ends */
    uint8_t keyring_id[ID_SIZE];
    unsigned role;
    uint8_t client[X509_SPKI_HASH];
    bool joins;           /* may take over another login's reservation */
    bool fast;            /* the role's passwords need no slow hash */
    uint64_t deadline_ms; /* monotonic */
    logins_turn_cb cb;
    void *arg;
    struct logins_turn *next; /* this and the following fields are private to logins.c */
    struct logins_client *who;
    bool holding;
};

enum err logins_open(struct logins **out) MUST_USE;
/* Queues a login, calling t->cb at once if it need not wait. ERR_BUSY if the queue is full. */
enum err logins_enter(struct logins *l, struct logins_turn *t) MUST_USE;
/* Returns the login that takes over t's reservation, or NULL if none waits. It then has its turn
 * too, and its cb is not called. */
struct logins_turn *logins_next(struct logins *l, const struct logins_turn *t);
/* Ends a login's turn. This may run the callbacks of waiting logins before it returns. */
void logins_leave(struct logins *l, struct logins_turn *t);
/* Fails the waiting logins whose deadline has passed. */
void logins_sweep(struct logins *l, uint64_t now_ms);
void logins_fail_waiting(struct logins *l, enum err e);
unsigned logins_waiting(const struct logins *l);

#endif
