/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and sets a keyring's policies (docs/reference/policies.md). The core validates the change
 * and seals a new record, which one command stores. The reply waits until this member's core has
 * seen the record and its workers have refreshed their policies, so later requests here use the new
 * ones. Loop thread. */
#include "appliance/request/create.h"
#include "appliance/state/new_record.h"
#include "appliance/request/strict.h"
#include "keyring/store/deleted.h"
#include "keyring/store/query.h"
#include "proto/policy.h"
#include "proto/role.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

struct policy_op {
    struct command_origin origin;
    struct buf verdicts;
    struct new_record record;
    uint64_t objects;
    uint64_t number;     /* flags from the core's reply */
    uint64_t index;      /* log index of the committed change */
    bool becomes_strict; /* if set, wait until all members have the change */
};

static void drop_policy(void *state)
{
    struct policy_op *op = state;
    buf_drop(&op->verdicts);
    new_record_drop(&op->record);
}

/* -- list ---------------------------------------------------------------------------- */

/* The optional algorithms that all members support limit the mechanism list. */
static enum err describe_cluster(const struct request *r, Ringkeep__Reply *reply)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    unsigned abilities = 0;
    TRY(store_view_open(r->a->store, &view));
    TRY(query_abilities(view, &abilities));
    TRY(query_cluster(view, &cluster));
    reply->has_abilities = reply->has_cluster_version = 1;
    reply->abilities = abilities;
    reply->cluster_version = cluster_version(r->a->cluster);
    reply->has_rules_since_s = cluster->has_rules_since_s;
    reply->rules_since_s = cluster->rules_since_s;
    return ERR_OK;
}

static void on_policies(struct request *r, enum err e, const struct core_reply *core)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    BUF_SCOPED all = { 0 };
    if (e == ERR_OK) {
        e = describe_cluster(r, &reply);
    }
    for (unsigned i = 0; e == ERR_OK && i < 3; i++) {
        e = buf_append(&all, core->section[i], 3 * POLICY_VALUES);
    }
    if (!request_require(r, e)) {
        return;
    }
    reply.has_policies = 1;
    reply.policies = wire_data(buf_bytes(&all));
    request_reply(r, &reply);
}

void op_policy_list(struct request *r)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (!request_require(r, query_keyring(r->view, r->session.keyring_id, &row))) {
        return;
    }
    const struct core_request q = { .command = CORE_POLICIES,
                                    .mechanism =
                                        deleted_grace_days(row, cluster_version(r->a->cluster)),
                                    .section = { wire_bytes(row->record) } };
    request_core(r, &q, on_policies);
}

/* -- set ------------------------------------------------------------------------------- */

static void answer(struct request *r)
{
    const struct policy_op *op = r->state;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    reply.has_verdicts = 1;
    reply.verdicts = wire_data(buf_bytes(&op->verdicts));
    reply.has_object_count = 1;
    reply.object_count = op->objects;
    request_reply(r, &reply);
}

static void on_everywhere(struct request *r, enum err e, uint64_t index)
{
    (void)index;
    if (!request_require(r, e)) {
        return;
    }
    answer(r);
}

static void finish(struct request *r)
{
    const struct policy_op *op = r->state;
    if (op->becomes_strict) {
        strict_everywhere(r, op->index, on_everywhere);
    } else {
        answer(r);
    }
}

/* Waits for the workers to refresh. Errors are ignored: the core may have a newer record. */
static void on_record_seen(struct request *r, enum err e, const struct core_reply *core)
{
    if (e == ERR_OK) {
        strict_note_seen(r, core);
    }
    request_later(r, LIMIT_KEY_CHECK_MS, finish);
}

static void on_put_visible(struct request *r, enum err e, uint64_t index)
{
    const struct policy_op *op = r->state;
    if (!request_require(r, e)) {
        return;
    }
    r->index = index;
    if (op->record.sealed.size == 0) {
        finish(r); /* a retry of a change that was already committed */
        return;
    }
    const struct core_request q = { .command = CORE_RECORD_SEEN,
                                    .section = { buf_bytes(&op->record.sealed) } };
    request_core(r, &q, on_record_seen);
}

static void on_put(struct request *r, enum err e, const struct outcome *outcome)
{
    struct policy_op *op = r->state;
    if (e != ERR_OK || outcome == NULL) {
        request_fail(r, e != ERR_OK ? e : ERR_UNKNOWN_OUTCOME);
        return;
    }
    op->index = outcome->index;
    request_visible(r, outcome->index, on_put_visible);
}

/* If the record discards the keyring's key and an object has arrived meanwhile, every member
 * refuses the command. */
static void propose_put(struct request *r)
{
    uint32_t roles[] = { ROLE_KRSO, ROLE_KRCO, ROLE_LCO, ROLE_CU };
    const Ringkeep__PolicySet *set = r->message;
    const struct policy_op *op = r->state;
    Ringkeep__KeyringPut m = RINGKEEP__KEYRING_PUT__INIT;
    new_record_put(&op->record, &m);
    new_record_put_policies(op->number, &m);
    new_record_put_no_grace(wire_bytes(set->changes), cluster_version(r->a->cluster), &m);
    if ((op->number & CORE_DESTROYS) != 0) {
        m.has_active = 1;
        m.n_clear_roles = sizeof roles / sizeof roles[0];
        m.clear_roles = roles;
    }
    request_propose(r, &op->origin, RINGKEEP__COMMAND__OP_KEYRING_PUT, &m, on_put);
}

static void on_evaluated(struct request *r, enum err e, const struct core_reply *core)
{
    const Ringkeep__PolicySet *m = r->message;
    struct policy_op *op = r->state;
    if (e == ERR_OK) {
        op->number = core->number;
        e = buf_append(&op->verdicts, core->section[CORE_OUT(POLICY_KEYRING, verdicts)],
                       POLICY_VERDICT * POLICY_NUMBERS);
    }
    if (e == ERR_OK && !m->dry_run) {
        e = new_record_take(&op->record, core, 2);
    }
    if (e != ERR_OK) {
        request_fail(r, e);
    } else if (m->dry_run) {
        answer(r);
    } else {
        propose_put(r);
    }
}

static void evaluate(struct request *r, const Ringkeep__KeyringRow *row)
{
    const Ringkeep__PolicySet *m = r->message;
    struct policy_op *op = r->state;
    struct core_request q = { .command = CORE_POLICY_KEYRING, .handle = r->session.handle };
    op->objects = deleted_and_live(row);
    /* Only a row that knows its kk_id is guarded against an object that arrives meanwhile. */
    const bool empty = op->objects == 0 && row->has_kk_id;
    q.mechanism =
        deleted_grace_days(row, cluster_version(r->a->cluster)) | (empty ? CORE_EMPTY : 0);
    q.section[CORE_IN(POLICY_KEYRING, record)] = wire_bytes(row->record);
    q.section[CORE_IN(POLICY_KEYRING, changes)] = wire_bytes(m->changes);
    q.section[CORE_IN(POLICY_KEYRING, confirmation)] = wire_bytes(m->word);
    q.number = m->dry_run ? CORE_DRY_RUN : 0;
    request_core(r, &q, on_evaluated);
}

static enum err parse(struct request *r, struct policy_op *op)
{
    const Ringkeep__PolicySet *m = r->message;
    struct policy_changes changes;
    const struct bytes chunks[] = { wire_bytes(m->changes) };
    TRY(policy_change_decode(wire_bytes(m->changes), &changes));
    for (unsigned i = 0; i < changes.count; i++) {
        op->becomes_strict = op->becomes_strict ||
                             (changes.row[i].number == POLICY_STRICT && changes.row[i].value != 0);
    }
    if (m->has_word && m->word.len > POLICY_CONFIRM_CODE) {
        return ERR_MALFORMED;
    }
    if (m->dry_run) {
        return ERR_OK;
    }
    REQUIRE(m->write != NULL, ERR_MALFORMED);
    return op_create_origin(r, m->write, chunks, 1, &op->origin);
}

void op_policy_set(struct request *r)
{
    const Ringkeep__PolicySet *m = r->message;
    struct policy_op *op = request_state(r, sizeof *op, drop_policy);
    struct outcome known;
    bool found = false;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (op == NULL) {
        return;
    }
    enum err e = parse(r, op);
    if (e == ERR_OK && !m->dry_run) {
        e = op_create_find(r, &op->origin, &known, &found);
    }
    if (found) {
        request_settle_remembered(r, &known, on_put);
        return;
    }
    if (e == ERR_OK) {
        e = query_keyring(r->view, r->session.keyring_id, &row);
    }
    if (!request_require(r, e)) {
        return;
    }
    evaluate(r, row);
}
