/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a request's command into a step, and refuses at once what the commit would refuse. */
#include "appliance/request/staging.h"

#include <string.h>

#include "appliance/request/dispatch.h"
#include "keyring/apply/revocation.h"
#include "keyring/store/deleted.h"
#include "proto/key/search.h"
#include "proto/stored/destroys.h"
#include "proto/version.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

#define STEPS_MAX (LIMIT_COMMAND - 512u) /* leaves space for the command's own fields */

enum err staging_find(const struct request *r, struct open_transaction **out)
{
    *out = transactions_find(r->a, r->client, r->transaction);
    REQUIRE(*out != NULL && (*out)->role == r->session.role &&
                id_equal((*out)->keyring_id, r->session.keyring_id),
            ERR_CANCELLED);
    return ERR_OK;
}

static enum err append(struct open_transaction *t, const Ringkeep__ObjectsChange *part)
{
    BUF_SCOPED packed = { 0 };
    TRY(message_pack(&packed, part, STEPS_MAX));
    return buf_append(&t->command, buf_bytes(&packed), STEPS_MAX);
}

/* -- guards -- */

static struct staged_object *find_object(const struct open_transaction *t, const uint8_t *id)
{
    struct staged_object *all = (void *)t->objects.data;
    for (size_t i = 0; i < t->objects.size / sizeof *all; i++) {
        if (id_equal(all[i].id, id)) {
            return &all[i];
        }
    }
    return NULL;
}

enum err staging_guard(struct open_transaction *t,
                       const struct store_view *v,
                       struct bytes id,
                       struct staged_object **out)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    Ringkeep__ObjectsChange part = RINGKEEP__OBJECTS_CHANGE__INIT;
    Ringkeep__ObjectGuard guard = RINGKEEP__OBJECT_GUARD__INIT, *list = &guard;
    struct staged_object o = { .size = 0 };
    struct blob_header h;
    REQUIRE(id.size == ID_SIZE, ERR_MALFORMED);
    *out = find_object(t, id.data);
    if (*out != NULL) {
        return ERR_OK;
    }
    REQUIRE(t->objects.size < sizeof o * LIMIT_TRANSACTION_OBJECTS, ERR_TOO_LARGE);
    const enum err e = query_object(v, t->keyring_id, id.data, &row);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        o.size = row->blob.len;
        o.handle = guard.handle = row->handle;
        if (blob_parse(wire_bytes(row->blob), &h) == ERR_OK) {
            guard.generation = h.generation;
        }
    }
    memcpy(o.id, id.data, ID_SIZE);
    guard.object_id = wire_data(id);
    part.n_guards = 1;
    part.guards = &list;
    TRY(append(t, &part));
    TRY(buf_append(&t->objects, bytes_of(&o, sizeof o), sizeof o * LIMIT_TRANSACTION_OBJECTS));
    *out = (void *)(t->objects.data + t->objects.size - sizeof o);
    return ERR_OK;
}

enum err staging_claim(struct open_transaction *t,
                       struct bytes tags,
                       unsigned attribute,
                       struct bytes known)
{
    Ringkeep__ObjectsChange part = RINGKEEP__OBJECTS_CHANGE__INIT;
    Ringkeep__TagGuard guard = RINGKEEP__TAG_GUARD__INIT, *list = &guard;
    REQUIRE(tags.size == SEARCH_TAGS && search_claim_is_valid(attribute, known.size),
            ERR_MALFORMED);
    REQUIRE(t->tags < LIMIT_TRANSACTION_OBJECTS, ERR_TOO_LARGE);
    t->tags++;
    guard.tag = wire_array(tags.data + (size_t)attribute * SEARCH_TAG, SEARCH_TAG);
    guard.known = wire_data(known);
    part.n_tags = 1;
    part.tags = &list;
    return append(t, &part);
}

enum err staging_admit(struct request *r, struct bytes object_id, const struct Ringkeep__Write *w)
{
    struct open_transaction *t = NULL;
    struct staged_object *o = NULL;
    TRY(staging_find(r, &t));
    r->transaction_serial = t->serial;
    if (object_id.size > 0) {
        TRY(staging_guard(t, r->view, object_id, &o));
    }
    if (w == NULL || w->condition == NULL) {
        return ERR_OK;
    }
    const struct bytes id = wire_bytes(w->condition->object_id);
    TRY(staging_guard(t, r->view, id, &o));
    if (w->condition->handle == TRANSACTION_STAGED) { /* only this request shows it to the core */
        REQUIRE(r->type == FRAME_RESTRICT && o->written, ERR_USAGE);
        return ERR_OK;
    }
    if (w->condition->handle == 0 && bytes_equal(id, object_id)) {
        REQUIRE(o->size == 0, ERR_CONFLICT);
    }
    REQUIRE(w->condition->handle == o->handle || (w->condition->handle == 0 && o->freed),
            ERR_CONFLICT);
    return ERR_OK;
}

enum err staging_read(const struct request *r, struct bytes id, struct bytes *blob)
{
    struct open_transaction *t = NULL;
    struct staged_object *o = NULL;
    TRY(staging_find(r, &t));
    TRY(staging_guard(t, r->view, id, &o));
    REQUIRE(o->size > 0, ERR_NOTFOUND);
    if (o->written) {
        *blob = bytes_of(t->command.data + o->at, o->size);
    }
    return ERR_OK;
}

bool staging_has(const struct request *r, const uint8_t id[ID_SIZE])
{
    struct open_transaction *t = NULL;
    if (staging_find(r, &t) != ERR_OK) {
        return false;
    }
    const struct staged_object *o = find_object(t, id);
    return o != NULL && o->written;
}

/* -- steps -- */

enum effect { CREATES, INSERTS, UNDELETES, UPDATES, REPLACES, DESTROYS, PURGES };

struct step {
    Ringkeep__ObjectStep message;
    Ringkeep__ObjectsCreate create; /* these two are copies without what has become a guard */
    Ringkeep__ObjectDestroy destroy;
    const Ringkeep__ObjectClaim *claim;
    enum effect effect;
    size_t count;
    Ringkeep__NewObject **objects; /* one without a blob is destroyed or purged */
    Ringkeep__NewObject single, *list;
};

static void describe_creation(struct step *s)
{
    s->create = *s->message.create;
    s->message.create = &s->create;
    s->count = s->create.n_objects;
    s->objects = s->create.objects;
    s->claim = s->create.claim;
    s->create.claim = NULL;
    if (revocation_replaces(&s->create)) {
        s->effect = s->create.condition->handle == TRANSACTION_STAGED ? UPDATES : REPLACES;
    } else {
        s->effect = s->message.kind_case == RINGKEEP__OBJECT_STEP__KIND_INSERT ? INSERTS : CREATES;
        s->create.condition = NULL;
    }
}

static enum err describe(const struct request *r,
                         unsigned field,
                         const void *op_message,
                         struct step *s)
{
    struct bytes id = { 0 };
    (void)dispatch_bytes(r, "object_id", &id);
    *s = (struct step){ .message = RINGKEEP__OBJECT_STEP__INIT,
                        .count = 1,
                        .objects = &s->list,
                        .list = &s->single,
                        .single.object_id = wire_data(id) };
    s->message.kind_case = (Ringkeep__ObjectStep__KindCase)field;
    s->message.create = (void *)(uintptr_t)op_message; /* every arm points to a message */
    switch (field) {
        case RINGKEEP__OBJECT_STEP__KIND_CREATE:
        case RINGKEEP__OBJECT_STEP__KIND_INSERT: describe_creation(s); return ERR_OK;
        case RINGKEEP__OBJECT_STEP__KIND_UNDELETE:
            s->effect = UNDELETES;
            s->list = s->message.undelete->object;
            return ERR_OK;
        case RINGKEEP__OBJECT_STEP__KIND_UPDATE:
            s->effect = UPDATES;
            s->single.blob = s->message.update->blob;
            return ERR_OK;
        case RINGKEEP__OBJECT_STEP__KIND_DESTROY:
            s->effect = DESTROYS;
            s->destroy = *s->message.destroy;
            s->destroy.condition = NULL;
            s->message.destroy = &s->destroy;
            return ERR_OK;
        case RINGKEEP__OBJECT_STEP__KIND_PURGE: s->effect = PURGES; return ERR_OK;
        default: return ERR_MALFORMED;
    }
}

static enum err check_object(const struct step *s, const struct staged_object *o)
{
    if (s->effect == CREATES || s->effect == UNDELETES) {
        REQUIRE(o->size == 0, ERR_EXISTS);
    } else if (s->effect != INSERTS && s->effect != PURGES) {
        REQUIRE(o->size > 0, ERR_NOTFOUND);
        /* The core has agreed to the loss of the stored object, not of a staged one. */
        REQUIRE(s->effect == UPDATES || !o->written, ERR_USAGE);
    }
    return ERR_OK;
}

/* ERR_CONFLICT if a guarded object has since been created, replaced or destroyed. */
static enum err check_guards(const struct open_transaction *t, const struct store_view *v)
{
    const struct staged_object *all = (const void *)t->objects.data;
    for (size_t i = 0; i < t->objects.size / sizeof *all; i++) {
        ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
        const enum err e = query_object(v, t->keyring_id, all[i].id, &row);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
        REQUIRE(all[i].handle == (e == ERR_OK ? row->handle : 0), ERR_CONFLICT);
    }
    return ERR_OK;
}

static bool leaves_alone(const struct step *s, const struct staged_object *o)
{
    return s->effect == PURGES || (s->effect == INSERTS && o->size > 0);
}

/* Without a space of their own, deleted objects count too. Their sizes are left to the commit. */
static int64_t growth_of(const struct request *r,
                         const struct step *s,
                         uint32_t grace_days,
                         const struct staged_object *o,
                         size_t size)
{
    const bool kept =
        s->effect == DESTROYS && grace_days > 0 &&
        (s->destroy.destroys == DESTROYS_OBJECT || s->destroy.destroys == DESTROYS_RECORD);
    const bool counts = cluster_version(r->a->cluster) < COMMAND_WITH_DELETED_SPACE;
    if (counts && s->effect == PURGES) {
        return -(int64_t)LIMIT_BLOB;
    }
    if ((counts && (kept || s->effect == UNDELETES)) || leaves_alone(s, o)) {
        return 0;
    }
    return (int64_t)size - (int64_t)o->size;
}

/* A full partition is reported now, while no other keyring of an HA group has committed. */
static enum err check_step(const struct request *r,
                           struct open_transaction *t,
                           const struct step *s,
                           int64_t *growth)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    REQUIRE(t->steps < LIMIT_TRANSACTION_OBJECTS, ERR_TOO_LARGE);
    TRY(store_view_open(r->a->store, &view));
    TRY(query_keyring(view, t->keyring_id, &keyring));
    for (size_t i = 0; i < s->count; i++) {
        struct staged_object *o = NULL;
        TRY(staging_guard(t, view, wire_bytes(s->objects[i]->object_id), &o));
        const enum err e = check_object(s, o);
        if (e != ERR_OK) { /* a caller who has lost a race must start again, and not build on it */
            TRY(check_guards(t, view));
            return e;
        }
        *growth += growth_of(r, s, deleted_grace_days(keyring, cluster_version(r->a->cluster)), o,
                             s->objects[i]->blob.len);
    }
    const int64_t used = (int64_t)keyring->used + t->growth + *growth;
    if (keyring->has_quota && *growth > 0 && used > 0) {
        REQUIRE((uint64_t)used <= keyring->quota, ERR_FULL);
    }
    return ERR_OK;
}

/* Records the effect of the step, which is packed in t->command from `at` on. */
static void note_step(struct open_transaction *t, const struct step *s, size_t at)
{
    for (size_t i = 0; i < s->count; i++) {
        const struct bytes blob = wire_bytes(s->objects[i]->blob);
        struct staged_object *o = find_object(t, s->objects[i]->object_id.data);
        if (leaves_alone(s, o)) {
            continue;
        }
        o->written = true;
        o->size = blob.size;
        if (s->objects[i]->tags.len == SEARCH_TAGS) {
            memcpy(o->tags, s->objects[i]->tags.data, SEARCH_TAGS);
            o->has_tags = true;
        }
        if (blob.size == 0) {
            o->freed = true;
        } else {
            const uint8_t *found =
                memmem(t->command.data + at, t->command.size - at, blob.data, blob.size);
            o->at = (size_t)(found - t->command.data);
        }
    }
    t->steps++;
}

static enum err add_step(const struct request *r, struct open_transaction *t, struct step *s)
{
    Ringkeep__ObjectsChange part = RINGKEEP__OBJECTS_CHANGE__INIT;
    Ringkeep__ObjectStep *list = &s->message;
    int64_t growth = 0;
    for (size_t i = 0; i < s->count; i++) {
        struct staged_write w = { .operation = r->task.origin.operation };
        TRY(wire_copy(s->objects[i]->object_id, w.id, ID_SIZE));
        TRY(buf_append(&t->writes, bytes_of(&w, sizeof w), LIMIT_COMMAND));
    }
    REQUIRE(t->connection != NULL, ERR_CANCELLED);
    TRY(check_step(r, t, s, &growth));
    if (s->claim != NULL) {
        TRY(staging_claim(t, wire_bytes(s->objects[0]->tags), s->claim->attribute,
                          wire_bytes(s->claim->known)));
    }
    const size_t at = t->command.size;
    part.n_steps = 1;
    part.steps = &list;
    TRY(append(t, &part));
    note_step(t, s, at);
    t->growth += growth;
    t->serial = random_u64(r->a->random);
    return ERR_OK;
}

struct open_transaction staging_blank(const struct request *r)
{
    struct open_transaction t = { .number = r->transaction,
                                  .share = r->client->share,
                                  .origin = r->task.origin,
                                  .role = r->session.role };
    memcpy(t.keyring_id, r->session.keyring_id, ID_SIZE);
    memcpy(t.client, r->client->spki_hash, sizeof t.client);
    return t;
}

enum err staging_add(struct request *r, unsigned field, const void *op_message)
{
    struct open_transaction ended = staging_blank(r), *t = NULL;
    struct step s;
    TRY(describe(r, field, op_message, &s));
    if (staging_find(r, &t) != ERR_OK || t->serial != r->transaction_serial) {
        t = &ended; /* the core's input is outdated, but its record still needs the correction */
    }
    const size_t kept = t->writes.size;
    const enum err e = add_step(r, t, &s);
    if (e != ERR_OK && r->task.asked) {
        transactions_retract(r->a, t, kept, e);
    } else if (e != ERR_OK) {
        t->writes.size = kept;
    }
    buf_drop(&ended.writes);
    return e;
}
