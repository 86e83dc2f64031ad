/* SPDX-License-Identifier: Apache-2.0 */
/* Copies keys into a keyring, from another keyring, a blob or an archive, as proto/stored/plan.h
 * decides. Each key appears whole. It destroys nothing, and repeating it is harmless. */
#ifndef RINGKEEP_CLIENT_NAMED_COPY_H
#define RINGKEEP_CLIENT_NAMED_COPY_H

#include "client/named/gather.h"
#include "proto/stored/merge.h"

/* What a copy does with a key that its target has purged. */
enum named_purged { NAMED_PURGED_UNCHECKED, NAMED_PURGED_RETURN, NAMED_PURGED_STAY_OUT };

struct named_copy {
    struct record_store from, to; /* real keyrings, not HA groups */
    enum stored_operation operation;
    enum named_purged purged;
    bool lists_target;        /* list the target once instead of looking up each item */
    bool keeps_labels_unique; /* as in struct copy_plan */
    /* Optional callbacks. */
    void (*warn)(void *arg, const char *text);   /* in place of `report`, if the copy is complete */
    void (*report)(void *arg, const char *text); /* a conflict, or something that was left out */
    bool (*excludes)(void *arg, const uint8_t id[ID_SIZE]);
    ringkeep_object_cb stored;
    void (*progress)(void *arg, size_t objects);
    void *arg;
    /* If set, stores items in place of cloning. */
    enum err (*carry)(struct named_copy *x, const struct key_choice *choices, size_t count);
    /* Set together with `carry`: gives an incoming key as a session object of the target. */
    enum err (*unlock)(struct named_copy *x, const struct inventory_item *key, struct buf *blob);
    void *source;
    uint8_t challenge[ID_SIZE]; /* for the proofs of one plan */
    /* Results, which accumulate. */
    size_t objects;        /* source objects that the target now has */
    size_t added, changed; /* objects created and updated in the target */
    size_t present;        /* those of `objects` that the target is known to have had before */
    size_t problems;       /* reported conflicts and omissions that make the copy incomplete */
    size_t labels_taken;   /* those of `problems` that keeps_labels_unique has caused */
    bool joined;           /* the target has an equal key with other object ids */
};

/* Deselects and reports the items that the operation leaves out, whatever the target. */
enum err named_copy_filter(struct named_copy *x, struct inventory *v) MUST_USE;
/* Passes all ids to `send`, which sets *sent to how many of them it took. If the core refuses a key
 * as guarded, smaller batches isolate that key, which is then reported and deselected. That happens
 * if the key has got its rule since the rules were read. */
typedef enum err (*named_send_cb)(void *arg,
                                  const struct ringkeep_key *objects,
                                  size_t count,
                                  size_t *sent);
enum err named_send_unguarded(struct named_copy *x,
                              const struct inventory *v,
                              struct bytes ids,
                              named_send_cb send,
                              void *arg) MUST_USE;
/* Copies the selected items. A conflict is reported and counted in x->problems, not returned. */
enum err named_copy(struct named_copy *x, struct inventory *v) MUST_USE;

/* -- sealed.c -- */
struct ringkeep_insertion;
enum err named_copy_blob(struct named_copy *x, const struct ringkeep_insertion *blob) MUST_USE;
/* Copies the objects in an archive's list of transfers. The masking key is not restored here. */
enum err named_copy_archive(struct named_copy *x, struct bytes transfers) MUST_USE;

#endif
