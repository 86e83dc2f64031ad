/* SPDX-License-Identifier: Apache-2.0 */
/* Applies several commands for the objects of one keyring entirely or not at all. */
#include "keyring/apply/internal.h"

#include "base/mutant.h"
#include "command.pb-c.h"
#include "keyring/store/savepoint.h"
#include "keyring/store/tags.h"
#include "proto/transaction.h"
#include "sks/blob.h"

/* Fills in the handle and generation of an object, which stay 0 if it is absent. */
static enum err read_object(const struct apply *a,
                            ProtobufCBinaryData keyring_id,
                            Ringkeep__ObjectGuard *g)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct blob_header h;
    REQUIRE(apply_sized(g->object_id, ID_SIZE), ERR_MALFORMED);
    const struct rows_key key = rows_key_pair(wire_bytes(keyring_id), wire_bytes(g->object_id));
    const enum err e = rows_get_object(a->v, rows_key_bytes(&key), &row);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    g->handle = row->handle;
    if (blob_parse(wire_bytes(row->blob), &h) == ERR_OK) {
        g->generation = h.generation;
    }
    return ERR_OK;
}

static enum err check_guards(const struct apply *a, const Ringkeep__ObjectsChange *m)
{
    for (size_t i = 0; i < m->n_guards; i++) {
        const Ringkeep__ObjectGuard *g = m->guards[i];
        Ringkeep__ObjectGuard now = { .object_id = g->object_id };
        TRY(read_object(a, m->keyring_id, &now));
        REQUIRE(now.handle == g->handle && now.generation == g->generation, ERR_CONFLICT);
    }
    for (size_t i = 0; i < m->n_tags; i++) {
        const Ringkeep__TagGuard *g = m->tags[i];
        REQUIRE(apply_sized(g->tag, SEARCH_TAG) && g->known.len % ID_SIZE == 0, ERR_MALFORMED);
        TRY(tags_check_claim(a->v, m->keyring_id.data, g->tag.data, wire_bytes(g->known)));
    }
    return ERR_OK;
}

static enum err apply_step(struct apply *a,
                           ProtobufCBinaryData keyring_id,
                           const Ringkeep__ObjectStep *step)
{
#define STEP(KIND, field, command)                                                                 \
    case RINGKEEP__OBJECT_STEP__KIND_##KIND:                                                       \
        REQUIRE(apply_same(step->field->keyring_id, keyring_id), ERR_MALFORMED);                   \
        return apply_##command(a, &(const Ringkeep__Command){ .command = step->field })
    switch ((unsigned)step->kind_case) {
        STEP(CREATE, create, objects_create);
        STEP(UPDATE, update, object_update);
        STEP(DESTROY, destroy, object_destroy);
        STEP(RESTORE, restore, object_restore);
        STEP(INSERT, insert, objects_insert);
        STEP(UNDELETE, undelete, object_undelete);
        STEP(PURGE, purge, objects_purge);
        default: return ERR_MALFORMED;
    }
#undef STEP
}

static enum err apply_steps(const struct apply *a, const Ringkeep__ObjectsChange *m)
{
    Ringkeep__ObjectGuard reported = { .object_id = m->reported };
    for (size_t i = 0; i < m->n_steps; i++) {
        struct outcome unused = { 0 };
        struct apply one = *a;
        one.out = &unused;
        TRY(apply_step(&one, m->keyring_id, m->steps[i]));
    }
    if (m->has_reported) {
        TRY(read_object(a, m->keyring_id, &reported));
    }
    a->out->number = reported.handle;
    return ERR_OK;
}

enum err apply_objects_change(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ObjectsChange *m = c->objects_change;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    STORE_SAVEPOINT_SCOPED before = { 0 };
    REQUIRE(apply_sized(m->keyring_id, ID_SIZE) && m->n_steps <= LIMIT_TRANSACTION_OBJECTS,
            ERR_MALFORMED);
    REQUIRE(m->n_guards <= LIMIT_TRANSACTION_OBJECTS && m->n_tags <= LIMIT_TRANSACTION_OBJECTS,
            ERR_MALFORMED);
    REQUIRE(m->n_steps > 0, ERR_CONFLICT);
    TRY(rows_get_keyring(a->v, wire_bytes(m->keyring_id), &keyring));
    TRY(check_guards(a, m));
    a->together = keyring->next_handle;
    store_savepoint_begin(&before, a->t);
    const enum err e = apply_steps(a, m);
    if (mutant(half_change)) {
        buf_clear(&before.undo);
    }
    if (e != ERR_OK && !apply_is_local(e)) {
        TRY(store_savepoint_undo(&before));
    }
    return e;
}
