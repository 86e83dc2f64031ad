/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the objects of a backup through the core under the KRCO's login. For a copy, each row of a
 * batch is replaced by the resealed one. Destroyed keys return one command each, in a second pass
 * over the file: the first makes sure that every name matches. Loop thread. */
#include "appliance/backup/restore.h"

#include <stdio.h>
#include <string.h>

#include <p11-kit/pkcs11.h>
#include <strings.h>

#include "keyring/store/query.h"
#include "proto/key/template.h"

#include <command.pb-c.h>

#include "appliance/task/wire.h"

static void next_object(struct restore *x);

static Ringkeep__RestoredRow *current(struct restore *x)
{
    return restore_batch_row(x, x->reseal.at);
}

static const uint8_t *current_id(struct restore *x)
{
    return current(x)->key.data + ID_SIZE;
}

static enum err unpack_current(struct restore *x, Ringkeep__ObjectRow **out)
{
    const enum err e = rows_unpack(STORE_OBJECTS, wire_bytes(current(x)->value), out);
    return e == ERR_OK ? ERR_OK : ERR_DATA_INVALID;
}

static void fail(struct restore *x, enum err e)
{
    char hex[2 * ID_SIZE + 1];
    (void)snprintf(x->text, sizeof x->text,
                   "cannot restore object %s: %s; objects that were added before it: %llu",
                   hex_from(bytes_of(current_id(x), ID_SIZE), hex), err_text(e),
                   (unsigned long long)x->reseal.restored);
    restore_end(x, e, NULL);
}

static void step(struct restore *x, enum err e)
{
    if (e != ERR_OK) {
        fail(x, e);
        return;
    }
    x->reseal.at++;
    next_object(x);
}

static void ask(struct restore *x, unsigned command, core_reply_cb cb)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    enum err e = backup_job_stopped(x->b);
    e = e == ERR_OK ? unpack_current(x, &row) : e;
    if (e == ERR_OK) {
        const struct core_request q = { .command = command,
                                        .handle = x->consent.handle[0],
                                        .number = x->consent.handle[1],
                                        .section = { wire_bytes(row->blob) } };
        task_extend(&x->b->task, LIMIT_CALL_MS);
        e = task_ask(&x->b->task, &q, cb, x);
    }
    if (e != ERR_OK) {
        fail(x, e);
    }
}

/* -- a copy ------------------------------------------------------------------------------------ */

/* In place: a resealed blob has the size of the old one. */
static enum err replace_current(struct restore *x, struct bytes blob)
{
    ROW_SCOPED Ringkeep__ObjectRow *old = NULL;
    Ringkeep__ObjectRow row = RINGKEEP__OBJECT_ROW__INIT;
    Ringkeep__RestoredRow *r = current(x);
    TRY(unpack_current(x, &old));
    row.blob = wire_data(blob);
    row.handle = old->handle;
    row.has_failed = old->has_failed;
    row.failed = old->failed;
    if (protobuf_c_message_get_packed_size(&row.base) > r->value.len) {
        return ERR_TOO_LARGE;
    }
    r->value.len = protobuf_c_message_pack(&row.base, r->value.data);
    memcpy(r->key.data, x->keyring->keyring_id.data, ID_SIZE);
    return ERR_OK;
}

static void on_copied(void *arg, enum err e, const struct core_reply *reply)
{
    step(arg,
         e == ERR_OK ? replace_current(arg, reply->section[CORE_OUT(RESTORE_OBJECT, blob)]) : e);
}

/* -- destroyed keys ---------------------------------------------------------------------------- */

static void write_object(void *arg);

static void on_written(void *arg, enum err e, const struct outcome *outcome)
{
    struct restore *x = arg;
    e = e == ERR_OK ? outcome->error : e;
    if (restore_again(x, e, write_object)) {
        return;
    }
    if (e == ERR_OK || e == ERR_EXISTS) { /* by an attempt whose answer was lost */
        x->reseal.restored++;
        x->last_index = outcome != NULL ? outcome->index : x->last_index;
        e = ERR_OK;
    }
    step(x, e);
}

static void write_object(void *arg)
{
    struct restore *x = arg;
    ROW_SCOPED Ringkeep__ObjectRow *old = NULL;
    Ringkeep__ObjectRestore m = RINGKEEP__OBJECT_RESTORE__INIT;
    Ringkeep__NewObject object = RINGKEEP__NEW_OBJECT__INIT;
    enum err e = unpack_current(x, &old);
    if (e == ERR_OK) {
        object.object_id = wire_array(current_id(x), ID_SIZE);
        object.blob = wire_data(buf_bytes(&x->reseal.blob));
        m.keyring_id = wire_array(x->source_id, ID_SIZE);
        m.object = &object;
        m.has_failed = old->has_failed;
        m.failed = old->failed;
        m.has_destroyed_s = restore_destroyed_at(x, current_id(x), &m.destroyed_s);
        task_extend(&x->b->task, LIMIT_CALL_MS);
        e = task_send(&x->b->task, NULL, RINGKEEP__COMMAND__OP_OBJECT_RESTORE, &m, on_written, x);
    }
    if (e != ERR_OK && !restore_again(x, e, write_object)) {
        fail(x, e);
    }
}

static void on_resealed(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    buf_clear(&x->reseal.blob);
    e = e == ERR_OK ? buf_append(&x->reseal.blob, reply->section[CORE_OUT(RESTORE_OBJECT, blob)],
                                 LIMIT_BLOB)
                    : e;
    if (e != ERR_OK) {
        fail(x, e);
        return;
    }
    write_object(x);
}

/* Takes the first name off the list; *list is NULL behind the last. */
static struct bytes next_name(const char **list)
{
    const char *name = *list, *end = strchr(name, '\n');
    *list = end != NULL ? end + 1 : NULL;
    return bytes_of(name, end != NULL ? (size_t)(end - name) : strlen(name));
}

static bool is_hex_of(struct bytes name, struct bytes value)
{
    char hex[3];
    bool same = value.size > 0 && name.size == 2 * value.size;
    for (size_t i = 0; same && i < value.size; i++) {
        same = strncasecmp((const char *)name.data + 2 * i,
                           hex_from(bytes_of(value.data + i, 1), hex), 2) == 0;
    }
    return same;
}

/* A name is a label, an object id or a CKA_ID. */
static bool is_chosen(struct restore *x, struct bytes attributes)
{
    struct bytes label, id;
    const bool has_label = template_get(attributes, CKA_LABEL, &label) == ERR_OK && label.size > 0;
    const bool has_id = template_get(attributes, CKA_ID, &id) == ERR_OK;
    uint64_t matched = 0;
    const char *list = x->reseal.names;
    for (unsigned i = 0; list != NULL; i++) {
        const struct bytes name = next_name(&list);
        if ((has_label && bytes_equal(name, label)) || (has_id && is_hex_of(name, id)) ||
            is_hex_of(name, bytes_of(current_id(x), ID_SIZE))) {
            matched |= UINT64_C(1) << i;
        }
    }
    x->reseal.matched |= matched;
    return matched != 0 || x->reseal.names == NULL;
}

static void on_attributes(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    const bool chosen = is_chosen(x, e == ERR_OK ? reply->section[CORE_OUT(ATTRIBUTES, attributes)]
                                                 : bytes_of(NULL, 0));
    if (e == ERR_OK && chosen && x->reseal.writing) {
        ask(x, CORE_RESTORE_OBJECT, on_resealed);
    } else {
        step(x, e == ERR_REFUSED && !chosen ? ERR_OK : e); /* damaged, but not asked for */
    }
}

/* Advances to the next object that the live keyring lacks, or to the end of the batch. */
static enum err skip_live(struct restore *x)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(x->b->a->store, &view));
    for (; current(x) != NULL; x->reseal.at++) {
        const enum err e = rows_exist(view, STORE_OBJECTS, wire_bytes(current(x)->key));
        if (e != ERR_OK) {
            return e == ERR_NOTFOUND ? ERR_OK : e;
        }
    }
    return ERR_OK;
}

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct restore *x = arg;
    (void)e; /* they are committed, even if this member does not show them yet */
    (void)index;
    (void)snprintf(x->text, sizeof x->text, "destroyed objects restored into keyring %s: %llu",
                   x->label, (unsigned long long)x->reseal.restored);
    restore_end(x, ERR_OK, NULL);
}

void restore_reseal_end(struct restore *x)
{
    const char *list = x->reseal.writing ? NULL : x->reseal.names;
    for (unsigned i = 0; list != NULL; i++) {
        const struct bytes name = next_name(&list);
        if ((x->reseal.matched >> i & 1) == 0) {
            (void)snprintf(x->text, sizeof x->text,
                           "the backup has no destroyed object with the label or id '%.*s' in "
                           "keyring %s; nothing was changed",
                           name.size > 64 ? 64 : (int)name.size, (const char *)name.data, x->label);
            restore_end(x, ERR_NOTFOUND, NULL);
            return;
        }
    }
    if (!x->reseal.writing) {
        x->reseal.writing = true;
        restore_rewind(x);
    } else if (cluster_wait_visible(x->b->a->cluster, x->last_index, LIMIT_CALL_MS, on_visible,
                                    x) != ERR_OK) {
        on_visible(x, ERR_OK, 0);
    }
}

/* -- the batch --------------------------------------------------------------------------------- */

static void next_object(struct restore *x)
{
    const enum err e = x->kind == RESTORE_KEYS ? skip_live(x) : ERR_OK;
    if (e != ERR_OK) {
        restore_end(x, e, NULL);
    } else if (current(x) == NULL) {
        restore_batch_ready(x);
    } else if (x->kind == RESTORE_COPY) {
        ask(x, CORE_RESTORE_OBJECT, on_copied);
    } else {
        ask(x, CORE_ATTRIBUTES, on_attributes);
    }
}

void restore_reseal_batch(struct restore *x)
{
    x->reseal.at = 0;
    next_object(x);
}
