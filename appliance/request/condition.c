/* SPDX-License-Identifier: Apache-2.0 */
/* Carries a write's condition into its log command, and authorizes replacements. Loop thread. */
#include "appliance/request/condition.h"

#include <string.h>

#include "appliance/request/destroy_check.h"
#include "keyring/store/query.h"
#include "keyring/store/rollover.h"
#include "proto/stored/destroys.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

/* NULL unless the request is a write that may have a condition. */
static const Ringkeep__Write *write_of(const struct request *r)
{
    if (r->type == FRAME_GENERATE) {
        return ((const Ringkeep__Generate *)r->message)->write;
    }
    if (r->type == FRAME_IMPORT) {
        return ((const Ringkeep__Import *)r->message)->write;
    }
    if (r->type == FRAME_UNWRAP) {
        return ((const Ringkeep__Unwrap *)r->message)->write;
    }
    if (r->type == FRAME_CREATE_PUBLIC) {
        return ((const Ringkeep__CreatePublic *)r->message)->write;
    }
    if (r->type == FRAME_RESTRICT) {
        return ((const Ringkeep__SetAttributes *)r->message)->write;
    }
    if (r->type != FRAME_DESTROY) {
        return NULL;
    }
    return ((const Ringkeep__Destroy *)r->message)->write;
}

enum err op_condition_check(const struct request *r, const struct Ringkeep__Write *w)
{
    if (w->claim != NULL) {
        REQUIRE(w == write_of(r) && r->type != FRAME_DESTROY && w->condition == NULL &&
                    search_claim_is_valid(w->claim->attribute, w->claim->known.len),
                ERR_MALFORMED);
    }
    if (w->condition == NULL) {
        return ERR_OK;
    }
    if (w != write_of(r) || w->condition->object_id.len != ID_SIZE) {
        return ERR_MALFORMED;
    }
    if (r->type == FRAME_UNWRAP || r->type == FRAME_CREATE_PUBLIC) { /* these never replace */
        const struct create_op *op = r->state;
        REQUIRE(r->session.role != ROLE_CU, ERR_ROLE);
        REQUIRE(!id_equal(w->condition->object_id.data, op->object[0].object_id), ERR_MALFORMED);
    }
    return ERR_OK;
}

struct Ringkeep__ObjectCondition *op_condition_of(const struct request *r,
                                                  struct Ringkeep__ObjectCondition *out)
{
    const Ringkeep__Write *w = write_of(r);
    ringkeep__object_condition__init(out);
    if (w == NULL || w->condition == NULL) {
        return NULL;
    }
    out->object_id = w->condition->object_id;
    out->handle = w->condition->handle;
    return out;
}

struct Ringkeep__ObjectClaim *op_condition_claim(const struct request *r,
                                                 struct Ringkeep__ObjectClaim *out)
{
    const Ringkeep__Write *w = write_of(r);
    const struct create_op *op = r->state;
    if (w == NULL || w->claim == NULL || !op->object[0].has_tags) {
        return NULL;
    }
    ringkeep__object_claim__init(out);
    out->attribute = w->claim->attribute;
    out->known = w->claim->known;
    return out;
}

struct bytes op_condition_replaced(const struct request *r, struct Ringkeep__ObjectRow **row)
{
    const Ringkeep__Import *m = r->message;
    Ringkeep__ObjectCondition condition;
    if (!m->token || op_condition_of(r, &condition) == NULL ||
        !bytes_equal(wire_bytes(condition.object_id), wire_bytes(m->object_id))) {
        return bytes_of(NULL, 0);
    }
    const enum err e = query_object(r->view, r->session.keyring_id, m->object_id.data, row);
    if (e == ERR_NOTFOUND && condition.handle == 0) {
        return bytes_of(NULL, 0);
    }
    /* Both versions must fit one core request. Records do; other objects need no old blob. */
    const bool fits = m->template_.len + m->envelope.len <= LIMIT_IMPORT_MATERIAL;
    if (e == ERR_OK && fits && (*row)->handle == condition.handle) {
        return wire_bytes((*row)->blob);
    }
    return bytes_of("?", 1);
}

static void on_checked(struct request *r, enum err e, const struct core_reply *core)
{
    struct create_op *op = r->state;
    if (!request_require(r, e)) {
        return;
    }
    op->revokes = core->number == DESTROYS_LOGIN;
    op_create_propose(r);
}

static enum err check_replaced(struct request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    const struct create_op *op = r->state;
    Ringkeep__ObjectCondition condition;
    (void)op_condition_of(r, &condition);
    TRY(op_view(r, r->session.keyring_id, &view));
    TRY(query_keyring(view, r->session.keyring_id, &keyring));
    if (condition.handle >= keyring->next_handle) {
        return ERR_CONFLICT; /* the handle is not assigned yet, so the core cannot check it */
    }
    const enum err e = query_object(view, r->session.keyring_id, op->object[0].object_id, &row);
    if (e == ERR_NOTFOUND || (e == ERR_OK && row->handle != condition.handle)) {
        /* That handle never matches again, so this yields a conflict or an earlier outcome. */
        op_create_propose(r);
        return ERR_OK;
    }
    TRY(e);
    const struct core_request q = { .command = CORE_DESTROY_CHECK,
                                    .handle = r->session.handle,
                                    .number = CORE_DESTROY_REPLACES,
                                    .section = { wire_bytes(row->blob) } };
    request_destroy_check(r, &q, buf_bytes(&op->object[0].blob), on_checked);
    return ERR_OK;
}

static void on_visible(struct request *r, enum err e, uint64_t index)
{
    (void)index;
    if (e == ERR_OK) {
        e = check_replaced(r);
    }
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}

/* The log checks a claim only against the tags under the new object's SMK. Once a keyring's record
 * is under that SMK, it takes no object under an older one, so this member's store has them all. */
static enum err check_older_tags(struct request *r, struct bytes tags)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__ObjectRow *own = NULL;
    const struct create_object *o = ((const struct create_op *)r->state)->object;
    TRY(op_view(r, r->session.keyring_id, &view));
    const enum err e = query_object(view, r->session.keyring_id, o->object_id, &own);
    if (e != ERR_NOTFOUND) {
        return e; /* proposing yields the outcome of the attempt that stored it */
    }
    TRY(query_keyring(view, r->session.keyring_id, &keyring));
    REQUIRE(id_equal(blob_smk_id(wire_bytes(keyring->record)), blob_smk_id(buf_bytes(&o->blob))),
            ERR_LAGGING);
    for (size_t at = 0; at + SEARCH_TAG <= tags.size; at += SEARCH_TAG) {
        TRY(tags_check_claim(view, r->session.keyring_id, tags.data + at,
                             wire_bytes(write_of(r)->claim->known)));
    }
    return ERR_OK;
}

static void on_claim_tags(struct request *r, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK) {
        e = check_older_tags(r, core->section[CORE_OUT(OBJECT_TAGS, tags)]);
    }
    if (request_require(r, e)) {
        op_create_propose(r);
    }
}

static enum err read_rolled_over(const struct request *r, bool *out)
{
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    TRY(query_cluster_now(r->a->store, &cluster));
    *out = rollover_of(cluster)->generation > 0;
    return ERR_OK;
}

static void propose_claim(struct request *r, uint32_t attribute)
{
    const struct create_op *op = r->state;
    const struct core_request q = { .command = CORE_OBJECT_TAGS,
                                    .handle = r->session.handle,
                                    .number = attribute,
                                    .section = { buf_bytes(&op->object[0].blob) } };
    bool rolled_over = false;
    if (!request_require(r, read_rolled_over(r, &rolled_over))) {
        return;
    }
    if (rolled_over) {
        request_core(r, &q, on_claim_tags);
    } else {
        op_create_propose(r);
    }
}

void op_condition_propose(struct request *r)
{
    const struct create_op *op = r->state;
    Ringkeep__ObjectCondition condition;
    Ringkeep__ObjectClaim claim;
    if (op_condition_claim(r, &claim) != NULL) {
        propose_claim(r, claim.attribute);
        return;
    }
    if (op_condition_of(r, &condition) == NULL || condition.handle == 0 ||
        memcmp(condition.object_id.data, op->object[0].object_id, ID_SIZE) != 0) {
        op_create_propose(r);
        return;
    }
    request_visible(r, op->origin.base_index, on_visible);
}
