/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what a restore writes into a live keyring, before anything is written. It compares the
 * backup's keys with the live ones, and selects complete keys or versions. No I/O; one thread at a
 * time. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_PLAN_H
#define RINGKEEP_APPLIANCE_BACKUP_PLAN_H

#include "appliance/backup/report.h"
#include "proto/backup/conflict.h"
#include "proto/stored/inventory.h"

/* A key's record, which is written after the key's versions. */
struct plan_settings {
    struct plan_settings *next;
    struct bytes blob;     /* borrowed: the record that the core reseals */
    struct buf value;      /* empty: nothing is written */
    uint64_t replaces;     /* the live record's handle, or 0 */
    bool is_copy, renames; /* of a conflict copy; `blob` is still the original's record */
    struct restore_conflict conflict;
    char copy_name[STORED_NAME_MAX + 1];
    enum err refusal; /* why the copy cannot be stored */
};

/* What is known about an inventory's item with the same index. */
struct plan_object {
    uint8_t tag[ID_SIZE]; /* from RESTORE_INSPECT */
    bool damaged;         /* the core cannot open it */
    uint64_t handle;      /* in the live keyring; 0 if that lacks this very blob */
    struct buf blob;      /* kept only for a key's record */
    uint64_t names;       /* a bit for each name that selects it */
    bool write;
    uint64_t replaces;
    struct plan_settings *copy; /* it is written as a part of this conflict copy */
};
struct plan_side {
    struct inventory inventory;
    struct buf objects;
};

struct restore_plan {
    char *names; /* owned; separated by newlines. NULL: every destroyed object */
    struct plan_side backup;
    struct plan_side live; /* only the objects whose blobs the backup lacks */
    struct buf new_labels; /* sorted pointers to the labels of keys that the backup lacks */
    struct plan_settings *settings;
    uint64_t effective;   /* a bit for each name that selects something to restore */
    uint64_t credentials; /* left out */
    bool has_copies;
    struct restore_report problems, notes; /* a problem fails the command */
    bool (*was_destroyed)(const void *arg, const uint8_t id[ID_SIZE]);
    const void *arg;
};
void restore_plan_drop(struct restore_plan *p);

/* The sections of RESTORE_INSPECT are empty if the object is damaged. */
struct plan_inspected {
    const uint8_t *id;
    uint64_t handle;
    struct bytes blob, attributes, value, tag;
};
enum err restore_plan_add(const struct restore_plan *p,
                          struct plan_side *side,
                          const struct plan_inspected *o) MUST_USE;
/* Call it after inventory_group of the backup. */
enum err restore_plan_make(struct restore_plan *p) MUST_USE;
static inline struct plan_object *plan_object_of(const struct plan_side *side,
                                                 const struct inventory_item *item)
{
    return (struct plan_object *)(void *)side->objects.data + (item - side->inventory.item);
}

/* -- select.c: the names of --key -- */
/* The bits of the names that are this object's label, id, CKA_ID or KMIP name. */
uint64_t restore_select_object(const char *names,
                               const struct inventory_item *item,
                               struct bytes attributes);
/* Extends each name to all that belongs to its key or version. */
void restore_select_keys(const struct restore_plan *p);
/* Finds the first name that selects nothing to restore. */
bool restore_select_unmatched(const struct restore_plan *p, struct bytes *name);

#endif
