/* SPDX-License-Identifier: Apache-2.0 */
/* Derives audit events from the records that a worker opens and seals. */
#include "hsm-sim/core/worker/events.h"

static bool subject_of(const struct key_use *u, struct audit_subject *out)
{
    return u->info->class == SEAL_CLASS_DATA &&
           audit_subject_of(u->opened.header.object_id, u->opened.a, u->info->material, out);
}

/* Describes the change. STC sessions omit the name, because the daemon can read the log. */
static void describe(struct worker *w, const struct audit_subject *s, enum audit_change change)
{
    const struct session_keys *keys = worker_keys_known(w, w->request->handle);
    w->audit.event.kind = (uint8_t)s->kind;
    w->audit.event.change = (uint8_t)change;
    if (keys != NULL && keys->channel.expires == 0) {
        audit_note_subject(s, w->audit.event.note);
    }
}

/* Reading a record is not audited, nor is reading its session copy from a preview. */
void worker_event_read(const struct key_use *u)
{
    struct audit_subject s;
    u->worker->audit.noted = subject_of(u, &s);
}

void worker_event_destroyed(const struct key_use *u)
{
    struct audit_subject s;
    if (u->opened.header.kind != BLOB_TOKEN || !subject_of(u, &s)) {
        return;
    }
    const bool replaces = u->worker->request->number == CORE_DESTROY_REPLACES;
    describe(u->worker, &s, replaces ? AUDIT_CHANGE_REPLACED : AUDIT_CHANGE_DELETED);
    u->worker->audit.noted = replaces; /* IMPORT has recorded the change */
}

void worker_event_purged(const struct key_use *u)
{
    struct audit_subject s;
    if (u->worker->request->number != 0 && subject_of(u, &s)) {
        describe(u->worker, &s, AUDIT_CHANGE_NONE);
    }
}

/* The daemon supplies the replaced blob, so it can mislabel the change but cannot hide it. */
void worker_event_imported(struct worker *w, const struct object *o, struct bytes value)
{
    KEY_USE_SCOPED use = { 0 };
    const struct bytes replaced = w->request->section[CORE_IN(IMPORT, replaced)];
    struct audit_subject before, after;
    if (o->kind != BLOB_TOKEN || !audit_subject_of(o->id, buf_bytes(&o->a), value, &after)) {
        return;
    }
    if (replaced.size == 0) {
        describe(w, &after, audit_change_of(NULL, &after));
        return;
    }
    const bool known =
        key_use_open(&use, w, w->request->handle, replaced, SEAL_A | SEAL_K) == ERR_OK &&
        id_equal(use.opened.header.object_id, o->id) && use.opened.header.kind == BLOB_TOKEN &&
        subject_of(&use, &before);
    describe(w, &after, known ? audit_change_of(&before, &after) : AUDIT_CHANGE_ATTEMPTED);
}

void worker_event_object(struct worker *w, struct bytes object)
{
    audit_object_of(object, w->audit.object);
}
