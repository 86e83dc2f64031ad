/* SPDX-License-Identifier: Apache-2.0 */
/* Undeletes or purges one key of a real keyring. An undeletion is one transaction
 * (client/transaction.h). Repeating an interrupted command completes it. */
#ifndef RINGKEEP_CLIENT_NAMED_UNDELETE_H
#define RINGKEEP_CLIENT_NAMED_UNDELETE_H

#include "client/guard.h"
#include "client/named/deleted.h"
#include "client/named/merges.h"

struct undeletion {
    struct record_store store;
    bool purges;
    bool by_name;       /* only whole keys of exactly this name: the latest, or for a purge all */
    const char *label;  /* the key's new label, or NULL */
    struct bytes names; /* a template with that label, and perhaps a new CKA_ID */
    void (*warn)(void *arg, const char *text);
    void *arg;
    struct buf absent; /* ids; the transaction conflicts if one of these objects exists */
    /* Results. */
    struct deleted_set set;
    const struct inventory_item *head; /* NULL if nothing is selected */
    /* Internal. */
    char name[STORED_NAME_MAX + 1]; /* of the live key whose versions are selected, or a marker */
    uint64_t revision;
    struct buf state;
    struct buf order;           /* pointers to the items that return */
    uint32_t first_version;     /* 0 unless such versions are selected */
    bool is_piecemeal, has_key; /* it takes single writes; these have brought a key object back */
    bool is_outgrown;           /* the deleted key is live again, with later versions */
    bool claims_label;          /* of an ordinary key */
    struct client_grant grant;
    struct state_merges merges;
};
void undeletion_drop(struct undeletion *u);

/* Selects a key, or everything if name is NULL, and checks for conflicts. Changes nothing. */
enum err undeletion_plan(struct undeletion *u, const char *name) MUST_USE;
/* Obtains one approval for all selected keys, and those for their states, if a rule requires it. */
enum err undeletion_approve(struct undeletion *u) MUST_USE;
/* The template that gives one part of the key its new label and id. Other labels stay. */
enum err undeletion_changes(const struct undeletion *u,
                            const struct inventory_item *item,
                            struct buf *out) MUST_USE;

/* -- undelete_state.c -- */
/* Sets the minimum state of each selected key. */
enum err undeletion_plan_states(struct undeletion *u) MUST_USE;

/* -- undelete_write.c -- */
enum err undeletion_run(struct undeletion *u) MUST_USE;

#endif
