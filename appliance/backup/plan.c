/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the planner the inventories of a backup and its live keyring, and words its reports. */
#include "appliance/backup/plan.h"

#include <stdlib.h>
#include <string.h>

#include "proto/stored/kmip_state.h"

static void drop_side(struct plan_side *side)
{
    struct plan_object *objects = (void *)side->objects.data;
    for (size_t i = 0; i < side->objects.size / sizeof *objects; i++) {
        buf_drop(&objects[i].blob);
    }
    buf_drop(&side->objects);
    inventory_drop(&side->inventory);
}

void restore_plan_drop(struct restore_plan *p)
{
    copy_plan_drop(&p->copy);
    drop_side(&p->backup);
    drop_side(&p->live);
    free(p->names);
}

static enum err add_object(struct plan_side *side, struct plan_object object)
{
    return buf_append(&side->objects, bytes_of(&object, sizeof object),
                      sizeof object * LIMIT_OBJECTS_PER_KEYRING);
}

enum err restore_plan_add(const struct restore_plan *p,
                          struct plan_side *side,
                          const struct plan_inspected *o)
{
    TRY(inventory_add(&side->inventory, o->id, o->attributes));
    struct inventory_item *item = &side->inventory.item[side->inventory.count - 1];
    item->revision = o->handle;
    item->marks = INVENTORY_HAS_VALUE | INVENTORY_HAS_PROOF;
    if (o->tag.size == ID_SIZE) {
        memcpy(item->proof, o->tag.data, ID_SIZE);
    } else {
        item->marks |= INVENTORY_DAMAGED;
    }
    TRY(add_object(side, (struct plan_object){
                             .size = o->blob.size,
                             .purged = o->purged,
                             .unpurged = o->unpurged,
                             .names = restore_select_object(p->names, item, o->attributes) }));
    if (o->value.size > 0) {
        TRY(buf_append(&item->value, o->value, LIMIT_BLOB));
    }
    if (stored_row(item->kind)->action[STORED_RESTORE] == STORED_DO_MERGE) {
        TRY(buf_append(&plan_object_of(side, item)->blob, o->blob, LIMIT_BLOB));
    }
    return ERR_OK;
}

static enum err copy_to_live(struct restore_plan *p, const struct inventory_item *item)
{
    struct inventory *live = &p->live.inventory;
    const struct bytes blob = buf_bytes(&plan_object_of(&p->backup, item)->blob);
    TRY(inventory_add_copy(live, item));
    TRY(add_object(&p->live,
                   (struct plan_object){ .size = plan_object_of(&p->backup, item)->size }));
    if (blob.size == 0) {
        return ERR_OK;
    }
    return buf_append(&plan_object_of(&p->live, &live->item[live->count - 1])->blob, blob,
                      LIMIT_BLOB);
}

/* The core has inspected only once each object that is the same on both sides. */
static enum err complete_live(struct restore_plan *p)
{
    struct inventory *live = &p->live.inventory;
    TRY(inventory_group(live));
    for (size_t i = 0; i < p->backup.inventory.count; i++) {
        const struct inventory_item *item = &p->backup.inventory.item[i];
        if (item->revision == 0 || inventory_find(live, item->id) != NULL) {
            continue;
        }
        TRY(copy_to_live(p, item));
    }
    return inventory_group(live);
}

/* The --key names for which a step does something. One about a named key counts for its parts. */
static uint64_t names_of(const struct restore_plan *p, const struct copy_step *s)
{
    if (s->from_target || (s->action == COPY_REPORT && !s->problem && s->report != COPY_EQUAL)) {
        return 0;
    }
    uint64_t names = plan_object_of(&p->backup, s->item)->names;
    const bool with_parts = s->item->kind == STORED_KEY_STATE || s->subject != NULL;
    for (const struct inventory_item *i = s->item->next; with_parts && i != NULL; i = i->next) {
        names |= plan_object_of(&p->backup, i)->names;
    }
    return names;
}

/* A key's records and certificates share the fate of its secrets, because their ids can recur. */
static void spread_purge(const struct plan_side *side, const struct inventory_item *head)
{
    bool has_key = false, all_purged = true;
    for (const struct inventory_item *i = head; i != NULL; i = i->next) {
        has_key = has_key || inventory_is_key(i);
        all_purged = all_purged && (!inventory_is_key(i) || plan_object_of(side, i)->purged);
    }
    for (const struct inventory_item *i = head; has_key && i != NULL; i = i->next) {
        struct plan_object *o = plan_object_of(side, i);
        o->purged = all_purged || (o->purged && !stored_is_record(i->kind));
    }
}

enum err restore_plan_make(struct restore_plan *p)
{
    struct inventory *backup = &p->backup.inventory;
    TRY(complete_live(p));
    restore_select_keys(p);
    for (struct inventory_item *item = backup->item; item < backup->item + backup->count; item++) {
        if (item->head == item) {
            spread_purge(&p->backup, item);
        }
    }
    for (struct inventory_item *item = backup->item; item < backup->item + backup->count; item++) {
        const struct plan_object *o = plan_object_of(&p->backup, item);
        if (o->names == 0 || o->purged) {
            item->marks |= INVENTORY_UNSELECTED;
        }
        p->purged |= o->purged ? o->names : 0;
    }
    p->copy.operation = STORED_RESTORE;
    p->copy.source = backup;
    p->copy.target = &p->live.inventory;
    p->copy.target_is_listed = true;
    p->copy.keeps_labels_unique = true;
    TRY(copy_plan_make(&p->copy));
    COPY_EACH_STEP (&p->copy, s) {
        p->effective |= names_of(p, s);
        if (s->action == COPY_STORE || s->action == COPY_RENAME) {
            plan_object_of(&p->backup, s->item)->step = s;
        } else if (s->action == COPY_REPORT && s->report == COPY_KIND_LEFT_OUT) {
            p->credentials += s->number;
        }
    }
    p->purged &= p->names != NULL ? ~p->effective : 0;
    p->effective |= p->purged;
    return ERR_OK;
}

/* -- reports ----------------------------------------------------------------------------------- */

static void report_conflict(struct restore_report *r, const struct copy_alias *a)
{
    if (a->refusal == ERR_OK && a->renamed != NULL) {
        restore_report_add(r,
                           "conflict: key '%s' has the name '%s' now, and the backup's versions "
                           "are stored separately as '%s'",
                           a->head->name, a->renamed->name, a->key.name);
    } else if (a->refusal == ERR_OK) {
        restore_report_add(r,
                           "conflict: key '%s' lacks some of the backup's versions or differs from "
                           "them; it is unchanged, and the backup's versions are now key '%s'",
                           a->head->name, a->key.name);
    } else {
        restore_report_add(r,
                           "conflict: left out key '%s', which differs from the live key and "
                           "cannot be renamed (%s): remove any approval rule, and restore a "
                           "copy of the keyring with --label and --with-destroyed",
                           a->head->name, err_text(a->refusal));
    }
}

static void report_problem(struct restore_report *r, const struct copy_step *s)
{
    const char *name = s->item->name;
    char id[2 * ID_SIZE + 1];
    uint8_t subject[ID_SIZE];
    (void)hex_from(bytes_of(s->subject != NULL ? s->subject->id : s->item->id, ID_SIZE), id);
    if (s->report == COPY_CONFLICT) {
        report_conflict(r, s->alias);
    } else if (s->report == COPY_OTHER_NAME) {
        restore_report_add(r,
                           "left out key '%s', which has the name '%s' now: use that name, or "
                           "destroy that key and undelete it with --label",
                           name, s->own->name);
    } else if (s->report == COPY_DAMAGED) {
        restore_report_add(r, "left out object %s, which is damaged in the backup", id);
    } else if (s->report == COPY_PART_DAMAGED) {
        restore_report_add(r, "a part of '%s@%u' is damaged in the backup", name, s->number);
    } else if (s->report == COPY_STATE_DAMAGED) {
        restore_report_add(
            r, "left out object %s, whose KMIP state is damaged in the backup: use another backup",
            id);
    } else if (s->report == COPY_ID_TAKEN) {
        restore_report_add(
            r,
            "conflict: left out key '%.255s', because object %s now has another value: restore "
            "a copy of the keyring with --label and --with-destroyed",
            name, id);
    } else if (s->report == COPY_LABEL_TAKEN) {
        restore_report_add(
            r,
            "conflict: left out key '%.255s', because another key now has its label: "
            "restore a copy of the keyring with --label and --with-destroyed",
            name);
    } else if (s->report == COPY_RECORD_KEPT && inventory_subject(s->item, subject)) {
        uint8_t common[ID_SIZE];
        const bool is_hash = kmip_state_common_claim(name, common);
        restore_report_add(
            r,
            "conflict: the KMIP name %s%s%snow belongs to another object, so use the "
            "restored one by its id %s",
            is_hash ? "" : "'", is_hash ? "" : name, is_hash ? "" : "' ",
            hex_from(bytes_of(subject, ID_SIZE), id));
    } else {
        restore_report_add(r, "left out %s '%.255s' (%s)", stored_row(s->item->kind)->noun, name,
                           id);
    }
}

static void report_revoked(struct restore_report *r,
                           const struct copy_step *s,
                           enum kmip_revocation revocation)
{
    char id[STORED_NAME_MAX + 1];
    copy_step_name(s, id);
    restore_report_add(r, "KMIP object %s was revoked after the backup, and is %s", id,
                       revocation == REVOKED_COMPROMISED ? "Compromised" : "Deactivated");
}

static void report_step(struct restore_report *r, const struct copy_step *s)
{
    const char *name = s->item->name;
    char id[2 * ID_SIZE + 1];
    if (s->report == COPY_LABEL_SHARED || s->report == COPY_LABEL_HIDDEN) {
        restore_report_add(r,
                           "conflict: another key now has the label '%.255s', so use the restored "
                           "one by its id %s",
                           name, hex_from(bytes_of(s->item->id, ID_SIZE), id));
    } else if (s->problem) {
        report_problem(r, s);
    } else if (s->report == COPY_STAYS_REVOKED) {
        report_revoked(r, s, (enum kmip_revocation)s->number);
    } else if (s->report == COPY_FIRST_VERSION_ONLY) {
        char text[COPY_FIRST_VERSION_TEXT];
        restore_report_add(r, "%s", copy_first_version_text(s, text));
    } else if (s->report == COPY_EQUAL) {
        restore_report_add(r, "key '%s' equals the backup's, and keeps its own object ids", name);
    } else if (s->report == COPY_READS_DIFFERENTLY) {
        restore_report_add(
            r, "key '%s' still %s the transit fields that Vault ignores, unlike the backup's", name,
            s->number == 1 ? "ignores" : "honors");
    } else if (s->report == COPY_MINIMUM_KEPT) {
        restore_report_add(
            r, "key '%s' keeps its minimum decryption version %u: lower it to use older versions",
            name, s->number);
    } else if (s->report == COPY_LATEST_MISSING) {
        restore_report_add(
            r, "key '%s' cannot encrypt, sign or rotate until you restore its latest version, %u",
            name, s->number);
    } else if (s->report == COPY_LATER_DESTROYED) {
        restore_report_add(r,
                           "'%s@%u' is newer than this backup: restore it from a later one before "
                           "a rotation reuses its number",
                           name, s->number);
    } else if (s->report == COPY_LATER_UNKNOWN && strstr(r->text, REPORT_LATER_VERSIONS) == NULL) {
        restore_report_add(r, REPORT_LATER_VERSIONS);
    }
}

/* A KMIP key whose name a neighbor had first has no label. */
static const char *name_or_id(const struct inventory_item *item, char hex[2 * ID_SIZE + 1])
{
    return item->name[0] != '\0' ? item->name : hex_from(bytes_of(item->id, ID_SIZE), hex);
}

/* It fails the command only if a --key has brought nothing back. */
static void report_purged(const struct restore_plan *p,
                          struct restore_report *problems,
                          struct restore_report *notes)
{
    char hex[2 * ID_SIZE + 1];
    for (size_t i = 0; i < p->backup.inventory.count; i++) {
        const struct inventory_item *item = &p->backup.inventory.item[i];
        const struct plan_object *o = plan_object_of(&p->backup, item),
                                 *head = plan_object_of(&p->backup, item->head);
        const bool goes_with_head = item != item->head && head->purged && head->names != 0;
        if (o->purged && o->names != 0 && !goes_with_head) {
            restore_report_add((o->names & p->purged) != 0 ? problems : notes,
                               "left out '%.255s', which was purged (see --with-purged)",
                               name_or_id(item, hex));
        } else if (o->unpurged && o->step != NULL && !copy_step_is_refused(o->step) &&
                   (item == item->head || !head->unpurged || head->step == NULL)) {
            restore_report_add(notes, "'%.255s' was purged, and is back", name_or_id(item, hex));
        }
    }
}

void restore_plan_report(const struct restore_plan *p,
                         struct restore_report *problems,
                         struct restore_report *notes)
{
    char hex[2 * ID_SIZE + 1];
    bool has_states = false;
    report_purged(p, problems, notes);
    COPY_EACH_STEP (&p->copy, s) {
        if (s->action == COPY_REPORT) {
            report_step(s->problem ? problems : notes, s);
        } else if (copy_step_stays_disabled(s)) {
            restore_report_add(notes, "key '%.255s%s' stays %s", name_or_id(s->item, hex),
                               s->item->version == 1 ? "@1" : "",
                               restriction_use_name(s->restriction.flags));
        } else if (s->revocation != REVOKED_NEVER && !copy_step_is_refused(s)) {
            report_revoked(notes, s, s->revocation);
        } else if (s->item->kind == STORED_KMIP_STATE && s->own == NULL && !s->from_target) {
            has_states = has_states || !copy_step_is_refused(s);
        }
    }
    if (has_states) { /* those releases leave no marker (proto/stored/kmip_revocation.h) */
        restore_report_add(notes,
                           "if release 0.5.0 or earlier revoked a KMIP object after the backup, "
                           "check its state");
    }
}
