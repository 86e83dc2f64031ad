/* SPDX-License-Identifier: Apache-2.0 */
/* Diverts this thread's writes to a keyring into a transaction (proto/transaction.h). They use one
 * connection, since an address may stand for several members. Call without the client's lock. */
#ifndef RINGKEEP_CLIENT_LINK_STAGING_H
#define RINGKEEP_CLIENT_LINK_STAGING_H

#include "client/link/call.h"
#include "proto/transaction.h"

struct client_staging {
    struct ringkeep_client *client; /* the one for the keyring's cluster */
    const uint8_t *keyring_id;
    const uint8_t *group_id; /* the HA group for which this keyring answers, or NULL */
    unsigned rank;           /* in an HA group, the highest commits first */
    uint64_t avoid;          /* members that have failed an earlier attempt */
    bool repeats_member;     /* this attempt is at one of those */
    bool may_be_large;       /* its caller copes with ERR_TOO_LARGE */
    enum err failed;         /* once set, it is the result of every write and of the commit */

    struct client_staging *outer;
    struct client_conn *conn; /* NULL unless the member holds the transaction */
    uint64_t number;
    struct buf written; /* the staged objects, with their attributes */
};

/* Needs `client` and `keyring_id`. Whatever the result, writes are diverted until
 * client_staging_end. Sends nothing if s->failed is set. */
enum err client_staging_begin(struct client_staging *s) MUST_USE;
/* Requires at the commit that the object is unchanged. `claim` may be NULL. */
struct Ringkeep__WriteClaim;
enum err client_staging_guard(struct client_staging *s,
                              const uint8_t id[ID_SIZE],
                              struct Ringkeep__WriteClaim *claim) MUST_USE;
/* Sets *handle to that of the object `id`, if that is not NULL and was written. If it sets
 * s->failed, the commit never takes effect. */
enum err client_staging_commit(struct client_staging *s,
                               const uint8_t *id,
                               uint64_t *handle) MUST_USE;
/* Aborts the transaction unless it was committed, and keeps the thread's error text. Transactions
 * end in the reverse order of their beginning. */
void client_staging_end(struct client_staging *s);

/* Returns this thread's transaction for the keyring or HA group, or NULL. */
struct client_staging *client_staging_of(const struct ringkeep_client *c,
                                         const uint8_t *keyring_id);
/* Whether the object was written. If so, *out has no handle if it was destroyed. */
bool client_staging_find(const struct client_staging *s,
                         const uint8_t id[ID_SIZE],
                         struct ringkeep_object *out);

/* Until the end of the block, this thread's writes take effect at once. */
#define STAGING_SUSPENDED()                                                                        \
    __attribute__((cleanup(client_staging_resume),                                                 \
                   unused)) struct client_staging *const suspended = client_staging_suspend()
struct client_staging *client_staging_suspend(void);
void client_staging_resume(struct client_staging *const *suspended);

/* For call.c, before and after a request. The first sets r->staging if the request is diverted. */
enum err client_staging_divert(struct ringkeep_client *c, struct client_request *r) MUST_USE;
enum err client_staging_note(const struct client_request *r, enum err e) MUST_USE;

#endif
