/* SPDX-License-Identifier: Apache-2.0 */
/* What all changes of a named key share. A change reads the key's record, makes its writes in one
 * transaction (client/transaction.h) that is conditional on that record, and starts again after a
 * conflict. Internal to client/named. */
#ifndef RINGKEEP_CLIENT_NAMED_CHANGE_H
#define RINGKEEP_CLIENT_NAMED_CHANGE_H

#include "client/named/destroy.h"
#include "client/named/key.h"
#include "client/transaction.h"

struct named_change {
    struct record_store store;
    const char *name;
    void *arg;                     /* what is particular to this kind of change */
    uint8_t instance[ID_SIZE];     /* for a record that this call creates */
    struct ringkeep_record record; /* as it was last saved */
    uint64_t adopted_revision;     /* of the record that this call gave an ordinary key */
    struct inventory selected;     /* see named_select_versions */
    struct client_grant grant;
    bool stored; /* set when `build` takes effect ahead of `publish` */
};
typedef enum err (*named_step_cb)(struct named_change *x, struct named_key *k);

/* Loads the key and calls `attempt`, until that meets no conflict. If the name is unused, the key
 * has no revision and no version. `out` may be NULL. */
enum err named_change_run(struct named_change *x,
                          named_step_cb attempt,
                          struct ringkeep_named **out) MUST_USE;

/* As in struct transaction. Each call of a step gets a fresh copy of the key, with its current
 * revision. */
struct named_writes {
    named_step_cb mark, build, undo;
    size_t objects;
    enum transaction_excess if_large;
    /* Optional. It continues `build` by saving the record that lists a new version. In an HA group
     * it is a second transaction, and `mark` is part of the first. It excludes single writes. */
    named_step_cb publish;
};
/* On success, *k is the key as `build` left it. */
enum err named_change_commit(struct named_change *x,
                             struct named_key *k,
                             const struct named_writes *writes) MUST_USE;
/* Writes the record. ERR_CONFLICT if it has changed since it was loaded. */
enum err named_change_save(struct named_change *x, struct named_key *k) MUST_USE;
/* Gives an ordinary key its record, which is deleted again if the change is refused. This precedes
 * the transaction, because new objects inherit the key's guards through the stored record. */
enum err named_change_adopt(struct named_change *x, struct named_key *k) MUST_USE;
/* Gives an adopted key the HMAC secret of version 1, unless it has one. */
enum err named_complete_adoption(const struct named_change *x, struct named_key *k) MUST_USE;
uint64_t named_now_s(void);
uint64_t named_now_us(void);

/* -- configure.c -- */
enum err named_check_settings(const struct named_key *k,
                              const struct ringkeep_named_settings *s) MUST_USE;

/* -- rotate.c -- */
enum err named_check_rotates(const struct named_key *k) MUST_USE;

/* -- delete.c -- */
/* Gathers the versions up to `last` in x->selected, checks that they are destroyable and that no
 * other name uses them, and obtains approval. */
enum err named_select_versions(struct named_change *x, uint32_t last) MUST_USE;
/* Destroys a key that is not usable, with its record. */
enum err named_remove_unfinished(struct named_change *x, struct named_key *k) MUST_USE;

#endif
