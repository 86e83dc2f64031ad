/* SPDX-License-Identifier: Apache-2.0 */
/* Restores keys into a live keyring under the KRCO's login. The core first describes the objects of
 * the backup and of the keyring, from which the plan is made. The keys are then resealed, and
 * written whole, several in one command. If a key exceeds a command, a marker precedes its single
 * writes. Repeating an interrupted restore completes it. Loop thread. */
#include "appliance/backup/restore.h"

#include <stdio.h>
#include <string.h>

#include "appliance/limits.h"
#include "keyring/store/deleted.h"
#include "keyring/store/query.h"
#include "proto/transaction.h"
#include "proto/version.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

/* A step's fields and guard, and a sealed state that its blob may gain. */
#define STEP_GROWTH 256u
#define RECORD_FRAME 1024u /* a record's blob without its value */
#define COMMAND_BYTES (LIMIT_COMMAND - 1024u)
_Static_assert(COMMAND_BYTES / STEP_GROWTH <= LIMIT_TRANSACTION_OBJECTS,
               "the size limits the steps");

static void advance(struct restore *x, enum err e);

/* -- the current object ------------------------------------------------------------------------ */

enum err restore_take_blob(struct restore *x, struct bytes blob)
{
    buf_clear(&x->reseal.blob);
    return buf_append(&x->reseal.blob, blob, LIMIT_BLOB);
}

enum err restore_load_row(struct restore *x, const struct Ringkeep__RestoredRow *row)
{
    ROW_SCOPED Ringkeep__ObjectRow *object = NULL;
    struct blob_header h;
    memcpy(x->reseal.id, row->key.data + ID_SIZE, ID_SIZE);
    if (rows_unpack(STORE_OBJECTS, wire_bytes(row->value), &object) != ERR_OK) {
        return ERR_DATA_INVALID;
    }
    x->reseal.handle = object->handle;
    x->reseal.failed = object->failed;
    x->reseal.purged = blob_parse(wire_bytes(object->blob), &h) == ERR_OK &&
                       restore_is_purged(x, &h, deleted_order_of(object));
    return restore_take_blob(x, wire_bytes(object->blob));
}

enum err restore_find_live(const struct restore *x,
                           const uint8_t id[ID_SIZE],
                           struct Ringkeep__ObjectRow **out)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(x->b->a->store, &view));
    const struct rows_key key =
        rows_key_pair(bytes_of(x->source_id, ID_SIZE), bytes_of(id, ID_SIZE));
    const enum err e = rows_get_object(view, rows_key_bytes(&key), out);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err restore_next_live(struct restore *x, struct Ringkeep__ObjectRow **out)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct bytes key, value;
    TRY(backup_job_stopped(x->b));
    TRY(store_view_open(x->b->a->store, &view));
    TRY(store_seek(view, STORE_OBJECTS, bytes_of(x->source_id, ID_SIZE),
                   rows_key_bytes(&x->reseal.cursor), &key, &value));
    REQUIRE(key.size == 2 * (size_t)ID_SIZE, ERR_CORRUPT);
    memcpy(x->reseal.id, key.data + ID_SIZE, ID_SIZE);
    x->reseal.cursor = rows_key_pair(key, bytes_of("", 1)); /* sorts right after the key */
    return rows_unpack(STORE_OBJECTS, value, out);
}

enum err restore_ask(struct restore *x, struct core_request q, core_reply_cb cb)
{
    TRY(backup_job_stopped(x->b));
    if (q.handle == 0) {
        q.handle = x->consent.handle[0];
    }
    q.section[CORE_IN(RESTORE_OBJECT, blob)] = buf_bytes(&x->reseal.blob);
    task_extend(&x->b->task, LIMIT_CALL_MS);
    return task_ask(&x->b->task, &q, cb, x);
}

enum err restore_restrict(struct restore *x,
                          uint64_t handle,
                          struct restriction state,
                          core_reply_cb cb)
{
    struct core_request q = { .command = CORE_RESTRICT, .handle = handle };
    q.section[CORE_IN(RESTRICT, change)] = restriction_min_encode(state, x->reseal.change);
    return restore_ask(x, q, cb);
}

static const char *cause_of(enum err e)
{
    if (e == ERR_APPROVAL) {
        return "the backup would enable this guarded key or lift its protection, so first set its "
               "--state and --deletion with ringkeep key config";
    }
    return e == ERR_CONFLICT ? "it changed meanwhile, so repeat the command" : err_text(e);
}

void restore_object_failed(struct restore *x, enum err e)
{
    char hex[2 * ID_SIZE + 1];
    (void)snprintf(x->text, sizeof x->text,
                   "cannot restore object %s: %s; objects that were added before it: %llu",
                   hex_from(bytes_of(x->reseal.id, ID_SIZE), hex), cause_of(e),
                   (unsigned long long)x->reseal.restored);
    restore_end(x, e, NULL);
}

/* -- reading ----------------------------------------------------------------------------------- */

static void on_inspected(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    struct plan_side *side;
    if (x->reseal.pass == PASS_READ_BACKUP) {
        side = &x->plan.backup;
    } else {
        side = &x->plan.live;
    }
    const bool purged = x->reseal.purged && side == &x->plan.backup;
    struct plan_inspected o = { .id = x->reseal.id,
                                .handle = x->reseal.handle,
                                .purged = purged && !x->with_purged,
                                .unpurged = purged && x->with_purged,
                                .blob = buf_bytes(&x->reseal.blob) };
    if (e == ERR_OK) {
        o.attributes = reply->section[CORE_OUT(RESTORE_INSPECT, attributes)];
        o.value = reply->section[CORE_OUT(RESTORE_INSPECT, value)];
        o.tag = reply->section[CORE_OUT(RESTORE_INSPECT, tag)];
    }
    /* An object that does not open matters only if it is selected. */
    const bool known = e == ERR_OK || e == ERR_REFUSED || e == ERR_FAULT;
    advance(x, known ? restore_plan_add(&x->plan, side, &o) : e);
}

static enum err inspect(struct restore *x)
{
    return restore_ask(x, (struct core_request){ .command = CORE_RESTORE_INSPECT }, on_inspected);
}

static enum err inspect_row(struct restore *x, const Ringkeep__RestoredRow *row)
{
    ROW_SCOPED Ringkeep__ObjectRow *live = NULL;
    TRY(restore_load_row(x, row));
    TRY(restore_find_live(x, x->reseal.id, &live));
    const bool same =
        live != NULL && bytes_equal(wire_bytes(live->blob), buf_bytes(&x->reseal.blob));
    x->reseal.handle = same ? live->handle : 0;
    atomic_fetch_add(&x->b->done, 1u);
    return inspect(x);
}

/* On the job's thread: loads the next live object that the backup lacks. After the last, it makes
 * the plan. */
static enum err find_changed(struct restore *x)
{
    struct restore_plan *p = &x->plan;
    if (x->reseal.cursor.size == 0) {
        TRY(inventory_group(&p->backup.inventory));
    }
    for (;;) {
        ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
        const enum err e = restore_next_live(x, &row);
        if (e == ERR_NOTFOUND) {
            break;
        }
        TRY(e);
        const struct inventory_item *item = inventory_find(&p->backup.inventory, x->reseal.id);
        if (item == NULL || item->revision != row->handle) {
            x->reseal.handle = row->handle;
            return restore_take_blob(x, wire_bytes(row->blob));
        }
    }
    p->copy.was_destroyed = restore_has_tombstone;
    p->copy.now_s = clock_wall_s(x->b->a->clock);
    p->copy.arg = x;
    p->copy.holds_only_guards = cluster_version(x->b->a->cluster) < COMMAND_WITH_KEY_RULES;
    TRY(restore_plan_make(p));
    x->reseal.pass = p->copy.aliases != NULL ? PASS_TRY_COPIES : PASS_WRITE;
    TRY(copy_writes_make(&p->copy, &x->reseal.writes));
    return restore_commit_open(x);
}

static void run_find_changed(void *arg)
{
    struct restore *x = arg;
    x->error = find_changed(x);
}

static void on_changed(void *arg)
{
    struct restore *x = arg;
    struct bytes name;
    if (x->error != ERR_OK || x->reseal.pass == PASS_READ_LIVE) {
        enum err e;
        if (x->error == ERR_OK) {
            e = inspect(x);
        } else {
            e = x->error;
        }
        if (e != ERR_OK) {
            restore_end(x, e, NULL);
        }
    } else if (restore_select_ambiguous(&x->plan, x->text, sizeof x->text)) {
        restore_end(x, ERR_USAGE, NULL);
    } else if (restore_select_unmatched(&x->plan, &name)) {
        (void)snprintf(x->text, sizeof x->text,
                       "the backup has no destroyed object with the label or id '%.*s' in "
                       "keyring %s%s; nothing was changed%s",
                       name.size > 64 ? 64 : (int)name.size, (const char *)name.data, x->label,
                       x->plan.credentials > 0 ? ", and revoked credentials never return" : "",
                       x->keyring->deleted_count > 0
                           ? "; for a key in its grace period, use ringkeep key undelete, "
                             "or a backup from before its destruction"
                           : "");
        restore_end(x, ERR_NOTFOUND, NULL);
    } else if (x->reseal.pass == PASS_WRITE) {
        advance(x, ERR_OK);
    } else {
        restore_rewind(x);
    }
}

/* -- writing ----------------------------------------------------------------------------------- */

static void on_sealed(void *arg, enum err e, const struct core_reply *reply)
{
    if (e == ERR_OK) {
        e = restore_commit_add(arg, reply->section[CORE_OUT(RESTORE_OBJECT, blob)]);
    }
    advance(arg, e);
}

static void on_resealed(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    const struct copy_step *s = x->reseal.step;
    const struct inventory_item *resealed = s->own != NULL ? s->own : s->item;
    if (e != ERR_OK || !s->restricts ||
        !restriction_is_behind(resealed->restriction, s->restriction)) {
        on_sealed(x, e, reply);
        return;
    }
    e = restore_take_blob(x, reply->section[CORE_OUT(RESTORE_OBJECT, blob)]);
    if (e == ERR_OK) {
        e = restore_restrict(x, x->consent.handle[0], s->restriction, on_sealed);
    }
    if (e != ERR_OK) {
        restore_object_failed(x, e);
    }
}

static enum err restrict_live(struct restore *x, const struct copy_step *s)
{
    ROW_SCOPED Ringkeep__ObjectRow *live = NULL;
    TRY(restore_find_live(x, s->own->id, &live));
    REQUIRE(live != NULL && live->handle == s->own->revision, ERR_CONFLICT);
    x->reseal.handle = live->handle;
    TRY(restore_take_blob(x, wire_bytes(live->blob)));
    return restore_restrict(x, x->consent.handle[0], s->restriction, on_sealed);
}

/* If the core refuses to rename one part of a key, no part is stored. */
static void on_tried(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    const struct plan_side *backup = &x->plan.backup;
    (void)reply;
    if (e == ERR_KEY_GUARDED || e == ERR_KEY_BOUND || e == ERR_PROHIBITED) {
        const struct inventory_item *item = inventory_find(&backup->inventory, x->reseal.id);
        plan_object_of(backup, item)->step->alias->refusal = e;
        e = ERR_OK;
    }
    advance(x, e);
}

static struct bytes name_conflict(struct restore *x, const struct copy_alias *a)
{
    struct restore_conflict *c = &x->reseal.conflict;
    *c = (struct restore_conflict){ .has_fingerprint = a->different != NULL };
    memcpy(c->instance, a->instance, ID_SIZE);
    memcpy(c->name, a->head->name, strnlen(a->head->name, STORED_NAME_MAX));
    if (a->different != NULL) {
        memcpy(c->fingerprint, a->different->fingerprint, STORED_FINGERPRINT);
    }
    return bytes_of(c, sizeof *c);
}

/* Has the core reseal the current blob. Without an alias it keeps its id. */
static enum err reseal_step(struct restore *x, const struct copy_step *s)
{
    struct core_request q = { .command = CORE_RESTORE_OBJECT };
    const struct inventory_item *part = s->subject != NULL ? s->subject : s->item;
    if (s->alias != NULL) {
        q.command = CORE_RESTORE_CONFLICT;
        q.number = (uint64_t)part->version * KEY_PARTS + part->part;
        q.section[CORE_IN(RESTORE_CONFLICT, conflict)] = name_conflict(x, s->alias);
    }
    x->reseal.handle = s->own != NULL ? s->own->revision : 0;
    return restore_ask(x, q, x->reseal.pass == PASS_TRY_COPIES ? on_tried : on_resealed);
}

/* The core takes new settings only for a record of the same key: the live one, or the backup's. */
static enum err reseal_settings(struct restore *x, const struct copy_step *s, struct bytes settings)
{
    struct core_request q = { .command = CORE_RESTORE_SETTINGS };
    const struct restore_plan *p = &x->plan;
    q.section[CORE_IN(RESTORE_SETTINGS, value)] = settings;
    x->reseal.handle = s->marker;
    if (s->own != NULL) {
        x->reseal.handle = s->own->revision;
        TRY(restore_take_blob(x, buf_bytes(&plan_object_of(&p->live, s->own)->blob)));
        return restore_ask(x, q, on_resealed);
    }
    if (s->alias != NULL) {
        q.section[CORE_IN(RESTORE_SETTINGS, conflict)] = name_conflict(x, s->alias);
    }
    TRY(restore_take_blob(x, buf_bytes(&plan_object_of(&p->backup, s->item)->blob)));
    return restore_ask(x, q, on_resealed);
}

static void on_revoked(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    if (e == ERR_OK) {
        e = restore_take_blob(x, reply->section[CORE_OUT(RESTORE_SETTINGS, blob)]);
    }
    if (e == ERR_OK) {
        e = reseal_step(x, x->reseal.step);
    }
    if (e != ERR_OK) {
        restore_object_failed(x, e);
    }
}

static enum err reseal_record(struct restore *x, const struct copy_step *s)
{
    const struct plan_side *side;
    if (s->from_target) {
        side = &x->plan.live;
    } else {
        side = &x->plan.backup;
    }
    x->reseal.failed = 0;
    if ((s->own != NULL ? s->own : s->item)->kind == STORED_KEY_STATE) {
        return reseal_settings(x, s, buf_bytes(&s->value));
    }
    TRY(restore_take_blob(x, buf_bytes(&plan_object_of(side, s->item)->blob)));
    if (s->revocation != REVOKED_NEVER) {
        struct core_request q = { .command = CORE_RESTORE_SETTINGS };
        q.section[CORE_IN(RESTORE_SETTINGS, value)] = buf_bytes(&s->value);
        return restore_ask(x, q, on_revoked);
    }
    return reseal_step(x, s);
}

/* -- the result -------------------------------------------------------------------------------- */

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct restore *x = arg;
    const struct restore_plan *p = &x->plan;
    struct restore_report problems = { .size = 0 }, notes = { .size = 0 };
    char text[BACKUP_TEXT];
    (void)e; /* the writes are committed, even if not yet visible here */
    (void)index;
    restore_plan_report(p, &problems, &notes);
    if (p->credentials > 0) {
        restore_report_add(&notes, RESTORE_REVOKED_TEXT, (unsigned long long)p->credentials);
    }
    (void)snprintf(text, sizeof text, "destroyed objects restored into keyring %s: %llu%s%s",
                   x->label, (unsigned long long)x->reseal.restored, problems.text, notes.text);
    restore_end(x, problems.text[0] != '\0' ? ERR_CONFLICT : ERR_OK, text);
}

/* -- the order of writes ----------------------------------------------------------------------- */

static size_t size_of(const struct restore *x, const struct copy_step *s)
{
    const struct restore_plan *p = &x->plan;
    if (s->action == COPY_RESTRICT) {
        return STEP_GROWTH + plan_object_of(&p->live, s->own)->size;
    }
    if (s->action == COPY_MERGE) {
        return STEP_GROWTH + RECORD_FRAME + s->value.size;
    }
    const size_t label = s->action == COPY_RENAME ? KEY_LABEL_SIZE : 0;
    return STEP_GROWTH + label + plan_object_of(&p->backup, s->item)->size;
}

/* The file is sorted by object id, so it is read once for each LIMIT_RESTORE_HELD bytes of keys. */
static void load_next(struct restore *x)
{
    struct restore_reseal *r = &x->reseal;
    for (size_t size = 0; r->loaded < r->writes.count && size < LIMIT_RESTORE_HELD; r->loaded++) {
        const struct copy_step *s = r->writes.at[r->loaded].step;
        if (copy_step_adds_object(s) && !copy_step_is_refused(s)) {
            plan_object_of(&x->plan.backup, s->item)->awaited = true;
            size += size_of(x, s);
        }
    }
    r->pass = PASS_LOAD;
    restore_rewind(x);
}

static enum err hold_row(struct restore *x, const Ringkeep__RestoredRow *row, struct plan_object *o)
{
    TRY(restore_load_row(x, row));
    o->awaited = false;
    o->failed = x->reseal.failed;
    buf_clear(&o->blob);
    return buf_append(&o->blob, buf_bytes(&x->reseal.blob), LIMIT_BLOB);
}

/* Chooses the keys of the next command, or one key that takes single writes. */
static enum err begin_keys(struct restore *x)
{
    struct restore_reseal *r = &x->reseal;
    r->singly = false;
    r->marked = NULL;
    for (size_t size = 0; r->end < r->writes.count;) {
        const size_t end = copy_writes_key_end(&r->writes, r->end);
        for (size_t i = r->end; i < end; i++) {
            size += size_of(x, r->writes.at[i].step);
        }
        if (size > COMMAND_BYTES) {
            r->singly = r->end == r->next;
            r->end = r->singly ? end : r->end;
            break;
        }
        r->end = end;
    }
    const struct inventory_item *required = NULL;
    for (const struct copy_write *w = r->writes.at + r->next; w < r->writes.at + r->end; w++) {
        const struct inventory_item *own = inventory_find(&x->plan.live.inventory, w->head->id);
        if (r->singly && copy_step_needs_marker(w->step)) {
            r->unmarked = w->step;
        }
        /* The versions of a key that is destroyed meanwhile must not return without its record. */
        if (!r->singly && w->step->action == COPY_STORE && own != NULL && own != required &&
            own->kind == STORED_KEY_STATE) {
            required = own;
            TRY(restore_commit_require(x, own->id));
        }
    }
    return ERR_OK;
}

static void on_committed(struct restore *x, enum err e, uint64_t handle)
{
    if (x->reseal.unmarked != NULL) {
        x->reseal.unmarked->marker = handle;
        x->reseal.marked = x->reseal.unmarked;
        x->reseal.unmarked = NULL;
    }
    advance(x, e);
}

static enum err begin_marker(struct restore *x)
{
    struct restore_reseal *r = &x->reseal;
    r->step = r->unmarked;
    r->failed = 0;
    buf_clear(&r->state);
    TRY(key_state_mark_returning(buf_bytes(&r->step->value), &r->state));
    return reseal_settings(x, r->step, buf_bytes(&r->state));
}

/* If someone tightens the state of a key that is being restored, no further version may arrive with
 * the state that was planned. */
static enum err require_marker(struct restore *x)
{
    uint8_t id[ID_SIZE];
    const struct copy_step *s = x->reseal.marked;
    if (s == NULL || s->marker == 0) {
        return ERR_OK;
    }
    copy_step_id(s, id);
    return restore_commit_require_record(x, id, s->marker);
}

static enum err begin_step(struct restore *x, const struct copy_step *s)
{
    x->reseal.step = s;
    copy_step_id(s, x->reseal.id);
    if (s->action == COPY_MERGE) {
        return reseal_record(x, s);
    }
    if (s->action == COPY_RESTRICT) {
        return restrict_live(x, s);
    }
    struct plan_object *o = plan_object_of(&x->plan.backup, s->item);
    REQUIRE(!o->awaited, ERR_DATA_INVALID);
    TRY(require_marker(x));
    x->reseal.failed = o->failed;
    TRY(restore_take_blob(x, buf_bytes(&o->blob)));
    if (stored_row(s->item->kind)->action[STORED_RESTORE] != STORED_DO_MERGE) {
        buf_drop(&o->blob);
    }
    return reseal_step(x, s);
}

static enum err next_write(struct restore *x)
{
    struct restore_reseal *r = &x->reseal;
    while (r->next < r->writes.count || !restore_commit_is_empty(x)) {
        if (!restore_commit_is_empty(x) && (r->singly || r->next == r->end)) {
            restore_commit(x, on_committed);
            return ERR_OK;
        }
        if (r->next == r->loaded) {
            load_next(x);
            return ERR_OK;
        }
        if (r->next == r->end) {
            TRY(begin_keys(x));
        }
        if (r->unmarked != NULL) {
            return begin_marker(x);
        }
        const struct copy_step *s = r->writes.at[r->next++].step;
        REQUIRE(s != NULL, ERR_WRONG_STATE);
        if (!copy_step_is_refused(s)) {
            return begin_step(x, s);
        }
    }
    if (cluster_wait_visible(x->b->a->cluster, x->last_index, LIMIT_CALL_MS, on_visible, x) !=
        ERR_OK) {
        on_visible(x, ERR_OK, 0);
    }
    return ERR_OK;
}

/* -- the passes -------------------------------------------------------------------------------- */

static enum err next_row(struct restore *x)
{
    const Ringkeep__RestoredRow *row = NULL;
    while ((row = restore_batch_row(x, x->reseal.at++)) != NULL) {
        if (x->reseal.pass == PASS_READ_BACKUP) {
            return inspect_row(x, row);
        }
        const struct inventory_item *item =
            inventory_find(&x->plan.backup.inventory, row->key.data + ID_SIZE);
        if (item == NULL) {
            return ERR_DATA_INVALID;
        }
        struct plan_object *o = plan_object_of(&x->plan.backup, item);
        if (o->awaited) {
            TRY(hold_row(x, row, o));
        } else if (x->reseal.pass == PASS_TRY_COPIES && o->step != NULL && o->step->alias != NULL &&
                   !copy_step_is_refused(o->step)) {
            TRY(restore_load_row(x, row));
            return reseal_step(x, o->step);
        }
    }
    restore_batch_ready(x);
    return ERR_OK;
}

static void advance(struct restore *x, enum err e)
{
    if (e == ERR_OK && x->reseal.pass == PASS_READ_LIVE) {
        e = backup_job_post(x->b, run_find_changed, on_changed, x);
    } else if (e == ERR_OK) {
        if (x->reseal.pass == PASS_WRITE) {
            e = next_write(x);
        } else {
            e = next_row(x);
        }
    }
    if (e != ERR_OK) {
        restore_object_failed(x, e);
    }
}

void restore_reseal_batch(struct restore *x)
{
    x->reseal.at = 0;
    advance(x, ERR_OK);
}

void restore_reseal_end(struct restore *x)
{
    x->reseal.pass = x->reseal.pass == PASS_READ_BACKUP ? PASS_READ_LIVE : PASS_WRITE;
    advance(x, ERR_OK);
}
