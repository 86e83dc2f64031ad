/* SPDX-License-Identifier: Apache-2.0 */
/* Begins, commits and aborts transactions (proto/transaction.h). Loop thread. */
#include "appliance/object/names.h"
#include "appliance/request/create.h"
#include "appliance/request/dispatch.h"
#include "appliance/request/staging.h"
#include "proto/version.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

/* The core decides by the keyring's record and the cluster's. Both versions only grow. */
static enum err read_rules(struct request *r, uint64_t *out)
{
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    TRY(query_keyring(r->view, r->session.keyring_id, &keyring));
    TRY(query_cluster(r->view, &cluster));
    r->in_partition = keyring->has_quota; /* selects the advice for ERR_FULL */
    *out = keyring->version + cluster->cluster_record_version;
    return ERR_OK;
}

static enum err begin(struct request *r)
{
    struct open_transaction t = staging_blank(r);
    REQUIRE(t.number != 0, ERR_MALFORMED);
    REQUIRE(transactions_find(r->a, r->client, t.number) == NULL, ERR_EXISTS);
    t.connection = r->client;
    TRY(read_rules(r, &t.rules));
    return transactions_add(r->a, &t);
}

static enum err guard(struct request *r)
{
    const Ringkeep__Transaction *m = r->message;
    struct open_transaction *t = NULL;
    struct staged_object *o = NULL;
    struct bytes tags = { 0 };
    TRY(staging_find(r, &t));
    TRY(staging_guard(t, r->view, wire_bytes(m->object_id), &o));
    if (m->claim == NULL) {
        return ERR_OK;
    }
    if (o->handle == 0 && o->has_tags) {
        return staging_claim(t, bytes_of(o->tags, SEARCH_TAGS), m->claim->attribute,
                             wire_bytes(m->claim->known));
    }
    const enum err e = tags_get(r->view, t->keyring_id, o->handle, &tags);
    if (e == ERR_NOTFOUND || (e == ERR_OK && tags.size == 0)) {
        return ERR_OK; /* claims concern only indexed objects */
    }
    TRY(e);
    return staging_claim(t, tags, m->claim->attribute, wire_bytes(m->claim->known));
}

static enum err abandon(struct request *r)
{
    struct open_transaction *t = transactions_find(r->a, r->client, r->transaction);
    if (t != NULL) {
        transactions_end(r->a, t, ERR_CANCELLED);
    }
    return ERR_OK;
}

/* -- committing -- */

struct commit {
    struct command_origin origin;
    struct open_transaction *held;
};

static void answer(struct request *r, enum err e, const struct outcome *outcome)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (outcome != NULL) {
        r->index = outcome->index;
        reply.has_committed = outcome->error == ERR_OK;
        reply.committed = outcome->number;
    }
    if (request_require(r, e)) {
        request_reply(r, &reply);
    }
}

static void on_committed(struct request *r, enum err e, const struct outcome *outcome)
{
    struct open_transaction *t = ((struct commit *)r->state)->held;
    const struct staged_write *writes = (const void *)t->writes.data;
    for (size_t i = 0; i < t->writes.size / sizeof *writes; i++) {
        catalogue_drop_object(r->a->catalogue, t->keyring_id, writes[i].id);
    }
    r->only_destroys = outcome != NULL && t->growth < 0 &&
                       cluster_version(r->a->cluster) >= COMMAND_WITH_DELETED_SPACE;
    transactions_end(r->a, t, e);
    answer(r, e, outcome);
}

/* Any refusal shows that the commit has not taken effect, unless its outcome may be forgotten. */
static void on_resolved(struct request *r, enum err e, const struct outcome *outcome)
{
    const bool known = outcome != NULL && e != ERR_TOO_OLD && e != ERR_INCARNATION;
    answer(r, known ? ERR_OK : e, outcome);
}

static void propose(struct request *r, Ringkeep__ObjectsChange *change, request_outcome_cb cb)
{
    const Ringkeep__Transaction *m = r->message;
    const struct commit *op = r->state;
    change->keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    change->has_reported = m->has_object_id;
    change->reported = m->object_id;
    r->transaction = 0;
    request_propose(r, &op->origin, RINGKEEP__COMMAND__OP_OBJECTS_CHANGE, change, cb);
}

static enum err commit(struct request *r, struct commit *op)
{
    MESSAGE_SCOPED *arena = NULL;
    const Ringkeep__Transaction *m = r->message;
    Ringkeep__ObjectsChange empty = RINGKEEP__OBJECTS_CHANGE__INIT;
    void *change = NULL;
    uint64_t rules = 0;
    REQUIRE(m->write != NULL, ERR_MALFORMED);
    TRY(op_create_origin(r, m->write, NULL, 0, &op->origin));
    if (m->step == TRANSACTION_RESOLVE) {
        propose(r, &empty, on_resolved);
        return ERR_OK;
    }
    TRY(staging_find(r, &op->held));
    if (op->held->steps == 0) {
        on_committed(r, ERR_OK, &(const struct outcome){ .index = r->index });
        return ERR_OK;
    }
    TRY(read_rules(r, &rules));
    REQUIRE(rules == op->held->rules, ERR_CANCELLED);
    TRY(message_unpack(&ringkeep__objects_change__descriptor, buf_bytes(&op->held->command), &arena,
                       &change));
    transactions_hold(op->held);
    propose(r, change, on_committed);
    return ERR_OK;
}

static void finish(struct request *r)
{
    struct commit *op = request_state(r, sizeof *op, NULL);
    if (op == NULL) {
        return;
    }
    const enum err e = commit(r, op);
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}

void op_transaction(struct request *r)
{
    const Ringkeep__Transaction *m = r->message;
    /* A member without a majority could not commit, and one that lags would guard an old state. */
    if (m->step == TRANSACTION_BEGIN && !r->confirmed) {
        dispatch_confirm(r);
        return;
    }
    r->transaction = m->number;
    switch (m->step) {
        case TRANSACTION_BEGIN: request_reply_empty(r, begin(r), NULL); break;
        case TRANSACTION_GUARD: request_reply_empty(r, guard(r), NULL); break;
        case TRANSACTION_NAMES: names_answer(r); break;
        case TRANSACTION_ABORT: request_reply_empty(r, abandon(r), NULL); break;
        case TRANSACTION_COMMIT:
        case TRANSACTION_RESOLVE: finish(r); break;
        default: request_fail(r, ERR_MALFORMED);
    }
}
