/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what happens when keys arrive in a live keyring: by a restore, a clone, a blob, an
 * archive or the synchronization of an HA group. From the incoming inventory, the target's and the
 * operation it makes a list of steps, which the daemon or the library carries out. No step destroys
 * anything, and planning again after any of them completes the copy. No I/O; one thread at a time.
 *
 * The target's inventory may start empty. The plan then lists what it needs to know, and the caller
 * adds that and plans again, so that copying one key does not read a whole keyring.
 *
 * proto/table/stored.def says which kinds an operation copies. plan.c decides on single objects and
 * records, plan_key.c on named keys, plan_restriction.c on their sealed state, and plan_limits.c on
 * the part of that state which follows from their settings. */
#ifndef RINGKEEP_PROTO_STORED_PLAN_H
#define RINGKEEP_PROTO_STORED_PLAN_H

#include "proto/stored/inventory.h"
#include "proto/stored/kmip_revocation.h"
#include "proto/stored/merge.h"

/* Another name, and the ids that go with it, under which the target gets a named key. */
struct copy_alias {
    struct copy_alias *next;
    enum copy_alias_kind {
        COPY_AS_CONFLICT, /* the incoming key becomes a conflict copy */
        COPY_AS_EQUAL,    /* the incoming key adds its versions to the target's equal key */
        COPY_AS_FORMER    /* the target's key gives its name to the equal incoming key */
    } kind;
    struct key_conflict key;
    const struct inventory_item *head;      /* the incoming key's record */
    const struct inventory_item *different; /* its first part that differs in the target, or NULL */
    uint8_t instance[ID_SIZE];              /* the incoming key's */
    const struct inventory_item
        *renamed;   /* the target's record of it under another name, or NULL */
    size_t objects; /* incoming objects that the alias covers */
    /* If set, the alias's steps are skipped. The caller sets it if a core refuses to rename. */
    enum err refusal;
};

enum copy_action {
    COPY_STORE,    /* store `item`; with `own`, only so that the cores check domain and policies */
    COPY_RENAME,   /* store `item` under the ids and label of copy_step_rename */
    COPY_MERGE,    /* write `value` to the record copy_step_name, if that is still `own` */
    COPY_RELABEL,  /* give the target's `own` the label of copy_step_rename */
    COPY_RESTRICT, /* only give the target's `own` the step's restriction */
    COPY_REPORT
};
enum copy_report {
    /* Things that are left out. */
    COPY_KIND_LEFT_OUT, /* `number` things of the item's kind */
    COPY_GUARDED,
    COPY_DAMAGED,
    COPY_PART_DAMAGED,  /* of version `number` */
    COPY_STATE_DAMAGED, /* without its KMIP state, a revoked key would be active */
    COPY_MAY_BE_REVOKED,
    COPY_ID_TAKEN, /* `subject` differs from the target's object of that id */
    COPY_LABEL_TAKEN,
    COPY_RECORD_KEPT,
    COPY_TOO_MANY_VERSIONS,
    COPY_INVALID_SETTINGS,
    COPY_OTHER_NAME, /* the target has the key under the name of `own` */
    /* Things that arrive. */
    COPY_CONFLICT,
    COPY_EQUAL,
    COPY_READS_DIFFERENTLY, /* only one side has KEY_FROM_VAULT: the target if `number` is 1 */
    COPY_STAYS_REVOKED,     /* the target destroyed the object with the kmip_revocation `number` */
    COPY_LABEL_SHARED,
    COPY_LABEL_HIDDEN,   /* a named key has the label */
    COPY_SEEDED,         /* `number` access records */
    COPY_MINIMUM_KEPT,   /* the minimum decryption version is `number`, above `wanted` */
    COPY_LATEST_MISSING, /* version `number` */
    COPY_LATER_DESTROYED,
    COPY_LATER_UNKNOWN,
    COPY_FIRST_VERSION_ONLY /* version 1 gets the flags `wanted`, and its key keeps `number` */
};
struct copy_step {
    enum copy_action action;
    struct inventory_item *item; /* incoming; a MERGE may name the key that `own` has adopted */
    const struct inventory_item *own;     /* the target's object under the resulting id, or NULL */
    const struct inventory_item *subject; /* the part that a renamed KMIP state belongs to */
    struct copy_alias *alias;
    struct buf value;
    bool from_target; /* MERGE: `item`, from which the record is made, is the target's */
    enum kmip_revocation revocation; /* MERGE: what `value` adds to the KMIP state of `item` */
    bool restricts;                  /* the resulting object must then adopt `restriction` */
    struct restriction restriction;
    uint64_t marker; /* for the caller: the revision of the KEY_RETURNING record that it wrote */
    enum copy_report report;
    bool problem; /* the copy is incomplete */
    uint32_t number, wanted;
};

/* What the caller must add to the inventories. */
struct copy_need {
    enum copy_need_kind {
        COPY_NEED_OBJECT,    /* the target's object `id`, or an item marked MISSING */
        COPY_NEED_OWN_VALUE, /* the value and revision of the target's record `id` */
        COPY_NEED_VALUE,     /* the value of the incoming record `id` */
        COPY_NEED_PROOF,     /* proofs for the incoming `id` and the target's `other` */
        COPY_NEED_LABEL,     /* the target's keys with the label of the incoming `id` */
        COPY_NEED_NAMED_KEYS /* the records of the target's named keys; set keys_are_listed */
    } kind;
    uint8_t id[ID_SIZE], other[ID_SIZE];
};

struct copy_plan {
    enum stored_operation operation;
    struct inventory *source, *target; /* both grouped */
    bool target_is_listed;             /* its inventory has all of its objects */
    bool keys_are_listed;              /* it has at least the records of all named keys */
    bool keeps_labels_unique;          /* an ordinary key stays out if another has its label */
    bool holds_only_guards;            /* its cluster is below COMMAND_WITH_KEY_RULES */
    /* Optional: whether the target has destroyed this object. */
    bool (*was_destroyed)(const void *arg, const uint8_t id[ID_SIZE]);
    const void *arg;
    uint64_t now_s; /* with was_destroyed: the date of a revocation that the plan adds */
    /* Results, which point into the inventories. With needs, the steps are not valid. */
    struct buf steps, needs; /* arrays; the needs are unique, and sorted by kind */
    struct copy_alias *aliases;
    size_t objects; /* incoming objects that the target ends up with, apart from the aliases' */
    bool joins;     /* an equal key is involved, which takes a copy in each direction */
    /* Internal. */
    struct buf labels, named_keys, bound_keys;
    bool has_named_keys, has_use_tombstones;
    enum err error;
};
void copy_plan_drop(struct copy_plan *p); /* frees the results */
#define COPY_PLAN_SCOPED __attribute__((cleanup(copy_plan_drop))) struct copy_plan

/* Replaces the results. proto/stored/writes.h puts the steps into the order of their writes. */
enum err copy_plan_make(struct copy_plan *p) MUST_USE;
/* Only reports, and marks as OMITTED, what the operation leaves out whatever the target. */
enum err copy_plan_filter(struct copy_plan *p) MUST_USE;
/* Whether keeps_labels_unique applies to this incoming item. */
bool copy_needs_free_label(const struct copy_plan *p, const struct inventory_item *item);
#define COPY_EACH_STEP(p, s)                                                                       \
    for (struct copy_step *s = (void *)(p)->steps.data;                                            \
         s != NULL && (uint8_t *)s < (p)->steps.data + (p)->steps.size; s++)

static inline bool copy_includes(const struct inventory_item *item)
{
    return (item->marks & (INVENTORY_UNSELECTED | INVENTORY_OMITTED)) == 0;
}
static inline bool copy_step_is_refused(const struct copy_step *s)
{
    return s->alias != NULL && s->alias->refusal != ERR_OK;
}
/* Whether a key arrives with less use than its source gave it. HMAC secrets follow their keys. */
static inline bool copy_step_stays_disabled(const struct copy_step *s)
{
    return s->restricts && s->own == NULL && inventory_is_key(s->item) &&
           s->item->part != KEY_PART_HMAC && !copy_step_is_refused(s) &&
           (restriction_shown(s->restriction) & RESTRICTION_USE) >
               (restriction_shown(s->item->restriction) & RESTRICTION_USE);
}
static inline bool copy_step_adds_object(const struct copy_step *s)
{
    return (s->action == COPY_STORE && s->own == NULL) || s->action == COPY_RENAME;
}
void copy_step_rename(const struct copy_step *s, struct key_rename *out);
void copy_step_id(const struct copy_step *s, uint8_t out[ID_SIZE]); /* of the resulting object */
void copy_step_name(const struct copy_step *s, char out[STORED_NAME_MAX + 1]);
/* Words a COPY_FIRST_VERSION_ONLY report. */
#define COPY_FIRST_VERSION_TEXT 768u
const char *copy_first_version_text(const struct copy_step *s, char out[COPY_FIRST_VERSION_TEXT]);

/* How a record's incoming value relates to the target's. HA groups compare their members by it. */
enum copy_order {
    COPY_SAME,
    COPY_OLDER,    /* it adds nothing */
    COPY_NEWER,    /* it replaces the target's, or changes it in a merge */
    COPY_TIED,     /* the kind has an order, in which neither is newer */
    COPY_UNRELATED /* the kind has no order, or these are the records of two keys */
};
enum copy_order copy_order_of(enum stored_kind kind, struct bytes incoming, struct bytes own);
/* Whether overwriting the record, without a merge, would lose a key, a version or a revocation. */
bool copy_overwrite_loses(enum stored_kind kind, struct bytes incoming, struct bytes own);
/* Appends to *out the value that overwrites `own`: the incoming one, with what no copy changes. */
enum err copy_overwrite_value(enum stored_kind kind,
                              struct bytes incoming,
                              struct bytes own,
                              struct buf *out) MUST_USE;
/* Whether some transit requests give different results with these two copies of one key. Each copy
 * keeps its behavior, because applications have stored those results. */
bool copy_reads_differently(const struct key_state *a, const struct key_state *b);

#endif
