/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, creates, resets and removes a keyring's roles, and reinitializes its PKCS#11 token. The
 * core checks that a superior role makes each change. A new record takes effect when it is
 * committed, so changes need a quorum. Loop thread. */

#include "appliance/state/new_record.h"
#include "appliance/request/ops.h"
#include "appliance/request/strict.h"
#include "appliance/state/attempts.h"
#include "base/crypt/digest.h"
#include "proto/envelope.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

struct roles_op {
    unsigned command; /* the core operation */
    unsigned role;
    const char *label; /* InitToken's new label; points into the message */
    bool active;
    struct new_record record;
    struct command_origin origin;
};

static void drop_roles(void *state)
{
    struct roles_op *op = state;
    new_record_drop(&op->record);
}

/* -- committing the new record -- */

static void propose(struct request *r);

static void on_visible(struct request *r, enum err e, uint64_t index)
{
    (void)index;
    request_reply_empty(r, e, NULL);
}

static void on_put(struct request *r, enum err e, const struct outcome *outcome)
{
    const bool lost = outcome == NULL && (e == ERR_UNKNOWN_OUTCOME || e == ERR_NOT_LEADER ||
                                          e == ERR_NO_QUORUM || e == ERR_TIMEOUT);
    if (lost && !task_expired(&r->task)) {
        request_later(r, TASK_RETRY_MS,
                      propose); /* the request id is unchanged, so it applies once */
        return;
    }
    if (e != ERR_OK || outcome == NULL) {
        /* ERR_REFUSED means that the record changed concurrently. ERR_BUSY causes a retry. */
        request_fail(r, e == ERR_REFUSED ? ERR_BUSY : e);
        return;
    }
    r->index = outcome->index;
    request_visible(r, outcome->index, on_visible);
}

static void put_record(struct request *r)
{
    struct roles_op *op = r->state;
    Ringkeep__KeyringPut m = RINGKEEP__KEYRING_PUT__INIT;
    new_record_put(&op->record, &m);
    if (op->command == CORE_KEYRING_ROLE_SET) {
        m.has_new_password = m.new_password = 1;
    }
    m.n_clear_roles = op->role != ROLE_PUBLIC ? 1 : 0;
    m.clear_roles = &op->role;
    m.has_active = op->command == CORE_KEYRING_ROLE_SET;
    m.active = op->active;
    request_propose(r, &op->origin, RINGKEEP__COMMAND__OP_KEYRING_PUT, &m, on_put);
}

static void put_reset(struct request *r)
{
    const struct roles_op *op = r->state;
    Ringkeep__KeyringReset m = RINGKEEP__KEYRING_RESET__INIT;
    new_record_reset(&op->record, &m);
    m.label = wire_text(op->label);
    request_propose(r, &op->origin, RINGKEEP__COMMAND__OP_KEYRING_RESET, &m, on_put);
}

static void propose(struct request *r)
{
    const struct roles_op *op = r->state;
    if (op->command == CORE_KEYRING_INIT_TOKEN) {
        put_reset(r);
    } else {
        put_record(r);
    }
}

static void on_record(struct request *r, enum err e, const struct core_reply *core)
{
    struct roles_op *op = r->state;
    if (e == ERR_OK) {
        e = new_record_take(&op->record, core, 0);
    }
    if (!request_require(r, e)) {
        return;
    }
    const struct bytes chunk = buf_bytes(&op->record.sealed);
    op->active = core->number == CORE_ACTIVE;
    op->origin.present = true;
    op->origin.base_index = r->index;
    random_fill(r->a->random, op->origin.request_id, ID_SIZE);
    digest_sha256(&chunk, 1, op->origin.request_hash);
    propose(r);
}

static void call_core(struct request *r, struct core_request *q, unsigned record_section)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (!request_require(r, query_keyring(r->view, r->session.keyring_id, &row))) {
        return;
    }
    q->handle = r->session.handle;
    q->section[record_section] = wire_bytes(row->record);
    request_core(r, q, on_record);
}

static struct roles_op *begin(struct request *r, unsigned command, unsigned role)
{
    struct roles_op *op = request_state(r, sizeof *op, drop_roles);
    if (op != NULL) {
        op->command = command;
        op->role = role;
    }
    return op;
}

void op_role_set(struct request *r)
{
    const Ringkeep__RoleSet *m = r->message;
    struct core_request q = { .command = CORE_KEYRING_ROLE_SET, .number = m->role };
    if (m->challenge.len != ID_SIZE || !envelope_pin_fits(m->envelope.len) || m->role < ROLE_KRCO ||
        m->role > ROLE_CU) {
        request_fail(r, ERR_MALFORMED);
        return;
    }
    if (m->end_sessions) {
        q.number |= KEYMGR_END_SESSIONS;
    }
    q.section[CORE_IN(KEYRING_ROLE_SET, challenge)] = wire_bytes(m->challenge);
    q.section[CORE_IN(KEYRING_ROLE_SET, envelope)] = wire_bytes(m->envelope);
    if (begin(r, q.command, m->role) != NULL) {
        call_core(r, &q, 2);
    }
}

void op_role_remove(struct request *r)
{
    const Ringkeep__RoleRemove *m = r->message;
    struct core_request q = { .command = CORE_KEYRING_ROLE_REMOVE, .number = m->role };
    if (m->role < ROLE_LCO || m->role > ROLE_CU) {
        request_fail(r, ERR_ROLE);
        return;
    }
    if (begin(r, q.command, m->role) != NULL) {
        call_core(r, &q, 0);
    }
}

void op_init_token(struct request *r)
{
    const Ringkeep__InitToken *m = r->message;
    struct core_request q = { .command = CORE_KEYRING_INIT_TOKEN };
    if (m->challenge.len != ID_SIZE || !envelope_pin_fits(m->envelope.len)) {
        request_fail(r, ERR_MALFORMED);
        return;
    }
    struct roles_op *op = begin(r, q.command, ROLE_KRSO);
    q.section[CORE_IN(KEYRING_INIT_TOKEN, challenge)] = wire_bytes(m->challenge);
    q.section[CORE_IN(KEYRING_INIT_TOKEN, envelope)] = wire_bytes(m->envelope);
    if (op != NULL) {
        op->label = m->label;
        call_core(r, &q, 2);
    }
}

/* Adds a key to, or removes it from, the trusted wrapping keys listed in the keyring's record. */
void op_trust(struct request *r)
{
    const Ringkeep__Trust *m = r->message;
    struct core_request q = { .command = CORE_TRUST, .number = m->trusted ? 1 : 0 };
    if (m->object_id.len != ID_SIZE) {
        request_fail(r, ERR_MALFORMED);
        return;
    }
    q.section[CORE_IN(TRUST, object_id)] = wire_bytes(m->object_id);
    if (begin(r, q.command, ROLE_PUBLIC) != NULL) {
        call_core(r, &q, 0);
    }
}

/* -- listing roles -- */

struct list {
    Ringkeep__RoleRow row[ROLE_COUNT], *pointer[ROLE_COUNT];
    struct roles_status fact[ROLE_COUNT];
    size_t count;
};

static void fill_row(struct list *l, size_t i)
{
    static const Ringkeep__RoleRow empty = RINGKEEP__ROLE_ROW__INIT;
    const struct roles_status *fact = &l->fact[i];
    Ringkeep__RoleRow *row = &l->row[i];
    *row = empty;
    row->role = fact->role;
    row->must_change = fact->must_change;
    row->locked = fact->locked;
    row->tries_left = fact->tries_left;
    row->has_wait_s = fact->wait_s != 0;
    row->wait_s = fact->wait_s;
    row->has_tried = 1;
    row->tried = fact->tried;
    row->has_resettable = 1;
    row->resettable = fact->resettable;
    l->pointer[i] = row;
}

static void on_roles(struct request *r, enum err e, const struct core_reply *core)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    STORE_VIEW_SCOPED *view = NULL;
    struct list l = { .count = 0 };
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    uint32_t pin_min = 0;
    if (e == ERR_OK) {
        pin_min = core_pin_min(core->number);
    }
    uint32_t pin_max = 0;
    if (e == ERR_OK) {
        pin_max = core_pin_max(core->number);
    }
    if (e == ERR_OK) {
        e = op_view(r, r->session.keyring_id, &view);
    }
    if (e == ERR_OK) {
        e = query_keyring(view, r->session.keyring_id, &row);
    }
    if (e == ERR_OK) {
        e = roles_info(view, row, core->section[CORE_OUT(KEYRING_ROLES, roles)],
                       clock_wall_s(r->a->clock), l.fact, &l.count);
    }
    if (!request_require(r, e)) {
        return;
    }
    roles_exempt(view, row, r->client->spki_hash, core->section[CORE_OUT(KEYRING_ROLES, marks)],
                 l.fact, l.count);
    for (size_t i = 0; i < l.count; i++) {
        fill_row(&l, i);
    }
    reply.has_pin_min = reply.has_pin_max = 1;
    reply.pin_min = pin_min;
    reply.pin_max = pin_max;
    reply.has_quota = reply.has_used = row->has_quota;
    reply.quota = row->quota;
    reply.used = row->used;
    reply.n_roles = l.count;
    reply.roles = l.pointer;
    request_reply(r, &reply);
}

void op_roles(struct request *r)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (!request_require(r, query_keyring(r->view, r->session.keyring_id, &row))) {
        return;
    }
    const struct core_request q = { .command = CORE_KEYRING_ROLES,
                                    .section = { wire_bytes(row->record) } };
    request_core(r, &q, on_roles);
}

/* Lists the roles under the same conditions as a public session would. */
void op_keyring_roles(struct request *r)
{
    const Ringkeep__KeyringRoles *m = r->message;
    struct query_uses uses;
    enum err e = wire_copy(m->keyring_id, r->session.keyring_id, ID_SIZE);
    if (e == ERR_OK) {
        e = query_uses(r->view, r->session.keyring_id, &uses);
    }
    if (request_require(r, e) && strict_view_passes(r, &uses)) {
        op_roles(r);
    }
}
