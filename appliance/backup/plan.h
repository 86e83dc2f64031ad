/* SPDX-License-Identifier: Apache-2.0 */
/* Plans a restore into a live keyring, before anything is written. It resolves the names of --key,
 * and leaves every decision to proto/stored/plan.h. No I/O; one thread at a time. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_PLAN_H
#define RINGKEEP_APPLIANCE_BACKUP_PLAN_H

#include "appliance/backup/report.h"
#include "proto/stored/plan.h"

/* The restore's data for the inventory item at the same index. The item's revision is its live
 * handle, or 0 if the live keyring lacks this exact blob. */
struct plan_object {
    struct buf blob; /* kept for a record that can be merged, and just before a write */
    size_t size;     /* of that blob */
    uint32_t failed; /* attempts at its authorization data */
    bool awaited;    /* the current pass over the file loads the blob */
    bool purged;     /* by command, so it is left out */
    bool unpurged;   /* likewise, but the restore asks for such objects */
    uint64_t names;  /* a bit for each --key name that selects this object */
    const struct copy_step *step; /* its STORE or RENAME, or NULL */
};
struct plan_side {
    struct inventory inventory;
    struct buf objects;
};

struct restore_plan {
    char *names; /* owned --key names, one per line; NULL selects every destroyed object */
    struct plan_side backup;
    struct plan_side live; /* the caller adds only the objects whose blobs the backup lacks */
    struct copy_plan copy;
    uint64_t effective;   /* a bit for each name that selects something to restore */
    uint64_t purged;      /* and for each that selects only what was purged */
    uint64_t credentials; /* number of revoked credentials left out */
};
void restore_plan_drop(struct restore_plan *p);

/* An object as RESTORE_INSPECT describes it. If damaged, attributes, value and tag are empty. */
struct plan_inspected {
    const uint8_t *id;
    uint64_t handle;
    bool purged, unpurged;
    struct bytes blob, attributes, value, tag;
};
enum err restore_plan_add(const struct restore_plan *p,
                          struct plan_side *side,
                          const struct plan_inspected *o) MUST_USE;
/* Makes p->copy. Call after inventory_group on the backup's inventory. */
enum err restore_plan_make(struct restore_plan *p) MUST_USE;
/* Words the plan's reports, once it is carried out. A problem fails the command. */
void restore_plan_report(const struct restore_plan *p,
                         struct restore_report *problems,
                         struct restore_report *notes);
static inline struct plan_object *plan_object_of(const struct plan_side *side,
                                                 const struct inventory_item *item)
{
    return (struct plan_object *)(void *)side->objects.data + (item - side->inventory.item);
}

/* -- select.c: the names of --key -- */
/* Returns a bit for each name that matches this object's label, id, CKA_ID or KMIP name. */
uint64_t restore_select_object(const char *names,
                               const struct inventory_item *item,
                               struct bytes attributes);
/* Extends each name's selection to all objects that belong to the selected key or version. */
void restore_select_keys(const struct restore_plan *p);
/* Words the refusal of a name that several KMIP applications have. */
bool restore_select_ambiguous(const struct restore_plan *p, char *out, size_t size);
/* Finds the first name that selects nothing to restore. */
bool restore_select_unmatched(const struct restore_plan *p, struct bytes *name);

#endif
