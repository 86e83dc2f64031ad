/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what a restore writes into a live keyring, before anything is written. It compares the
 * backup's keys with the live ones, and selects complete keys or versions. No I/O; one thread at a
 * time. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_PLAN_H
#define RINGKEEP_APPLIANCE_BACKUP_PLAN_H

#include "appliance/backup/report.h"
#include "proto/backup/conflict.h"
#include "proto/stored/inventory.h"

/* A named key's settings record, which is written after the key's versions. */
struct plan_settings {
    struct plan_settings *next;
    struct bytes blob;     /* borrowed: the record that the core reseals */
    struct buf value;      /* the new settings; if empty, nothing is written */
    uint64_t replaces;     /* the live record's handle, or 0 */
    bool is_copy, renames; /* for a conflict copy; renames: `blob` still has the original name */
    struct restore_conflict conflict;
    char copy_name[STORED_NAME_MAX + 1];
    enum err refusal; /* why the copy cannot be stored */
};

/* The plan's data for the inventory item at the same index. */
struct plan_object {
    uint8_t tag[ID_SIZE]; /* keyed hash of the value, from RESTORE_INSPECT */
    bool damaged;         /* the core cannot open it */
    uint64_t handle;      /* live handle, or 0 if the live keyring lacks this exact blob */
    struct buf blob;      /* kept only for a key's record */
    uint64_t names;       /* a bit for each --key name that selects this object */
    bool write;
    uint64_t replaces;
    struct plan_settings *copy; /* the conflict copy that it belongs to, or NULL */
};
struct plan_side {
    struct inventory inventory;
    struct buf objects;
};

struct restore_plan {
    char *names; /* owned --key names, one per line; NULL selects every destroyed object */
    struct plan_side backup;
    struct plan_side live; /* only the objects whose blobs the backup lacks */
    struct buf new_labels; /* sorted pointers to the labels of keys that the backup lacks */
    struct plan_settings *settings;
    uint64_t effective;   /* a bit for each name that selects something to restore */
    uint64_t credentials; /* number of revoked credentials left out */
    bool has_copies;
    struct restore_report problems, notes; /* a problem fails the command */
    bool (*was_destroyed)(const void *arg, const uint8_t id[ID_SIZE]);
    const void *arg;
};
void restore_plan_drop(struct restore_plan *p);

/* An object as RESTORE_INSPECT describes it. If damaged, attributes, value and tag are empty. */
struct plan_inspected {
    const uint8_t *id;
    uint64_t handle;
    struct bytes blob, attributes, value, tag;
};
enum err restore_plan_add(const struct restore_plan *p,
                          struct plan_side *side,
                          const struct plan_inspected *o) MUST_USE;
/* Decides what to write. Call after inventory_group on the backup's inventory. */
enum err restore_plan_make(struct restore_plan *p) MUST_USE;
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
/* Finds the first name that selects nothing to restore. */
bool restore_select_unmatched(const struct restore_plan *p, struct bytes *name);

#endif
