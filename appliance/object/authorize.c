/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies a key's own authorization data. As in a login, the attempt is reserved (Raft), compared
 * (core) and resolved (Raft) before the reply, so every wrong attempt is counted. The reservation
 * is refused during a delay, and the core keeps delays of its own. The core receives the tags of
 * the data that it has refused, and such data is not counted again, so a job that repeats it delays
 * nobody. Attempts on one key run one at a time. Loop thread. */
#include "appliance/object/authorize.h"

#include <stdio.h>
#include <string.h>

#include "appliance/object/ref.h"
#include "appliance/state/reservations.h"
#include "appliance/task/core_port.h"
#include "proto/envelope.h"
#include "proto/key/locked.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/version.h"
#include "proto/wire.h"

struct authorize_op {
    struct reservation reserved;
    uint64_t failed;
    uint64_t wait_s;      /* the rest of a delay that refused the attempt */
    bool locks;           /* see failures_lock */
    uint64_t deadline_ms; /* the request's, which applies while there is a majority */
    enum err result;      /* the result to report to the client */
    bool correct, not_compared;
    bool spared; /* the data was refused before, and counts as not compared */
    struct command_origin resolve;
    uint8_t authorization[ID_SIZE];
};

/* Whether too many failures lock a key. Otherwise they delay further attempts. */
static bool failures_lock(const struct request *r)
{
    return core_port_status(r->a->port)->luna_lockout != 0 ||
           cluster_version(r->a->cluster) < COMMAND_WITH_KEY_DELAYS;
}

/* A client of release 1.0.0 takes a key with enough `failed` attempts for locked. */
void op_key_describe_failures(const struct request *r, uint32_t failed, Ringkeep__ObjectInfo *info)
{
    info->failed = info->failed_delaying = failed;
    info->has_failed = failed != 0 && failures_lock(r);
    info->has_failed_delaying = failed != 0 && !info->has_failed;
}

/* The failures after which the role's attempts are refused or delayed. */
static uint64_t failures_allowed(const struct request *r, bool locks)
{
    return locks ? key_locked_after(r->session.role, LIMIT_MAX_FAIL) : LIMIT_MAX_FAIL;
}

static const char *lock_text(const struct request *r, uint64_t failed)
{
    if (failed < failures_allowed(r, true)) {
        return "this member's core has counted too many failures for the key: use another member, "
               "or wait an hour";
    }
    if (failed < LIMIT_MAX_FAIL) {
        return KEY_LOCKED_TEXT " for the CU; the KRCO or LCO has one attempt to unlock it with the "
                               "correct data: ringkeep key authorize KEYRING KEY "
                               "--key-secret-file FILE";
    }
    if (core_port_status(r->a->port)->luna_lockout != 0) {
        return KEY_LOCKED_TEXT " at every member that has the HSM policy luna_lockout";
    }
    return KEY_LOCKED_TEXT " until the cluster version rises: finish the upgrade";
}

/* Says what wrong data has cost. Returns NULL for other errors, or if memory has run out. */
static char *advise(const struct request *r, enum err e)
{
    const struct authorize_op *op = r->state;
    char text[LIMIT_ERROR_TEXT];
    const bool counted = e == ERR_PIN_INCORRECT && !op->spared;
    const uint64_t failed = op->failed + counted, allowed = failures_allowed(r, op->locks);
    if (e != ERR_PIN_INCORRECT && e != ERR_PIN_WAIT && e != ERR_PIN_LOCKED) {
        return NULL;
    }
    if (e == ERR_PIN_LOCKED || (op->locks && failed >= allowed)) {
        return strdup(lock_text(r, failed));
    }
    if (op->spared && e == ERR_PIN_WAIT) {
        return strdup("the same wrong data is sent too often, but the correct data works at once");
    }
    if (op->spared) {
        return strdup("the key has refused this data before, so it was not counted");
    }
    if (counted && failed < allowed) {
        (void)snprintf(text, sizeof text, "%u %s left, then %s", (unsigned)(allowed - failed),
                       allowed - failed == 1 ? "attempt" : "attempts",
                       op->locks ? "the key is locked" : "further attempts are delayed");
    } else {
        (void)snprintf(text, sizeof text, "the key takes its next attempt in %u seconds",
                       (unsigned)(counted ? role_delay_s(failed - allowed) : op->wait_s));
    }
    return strdup(text);
}

static void finish(struct request *r, enum err e)
{
    const struct authorize_op *op = r->state;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (r->advice == NULL) {
        r->advice = advise(r, e);
    }
    if (!request_require(r, e)) {
        return;
    }
    reply.has_data = 1;
    reply.data = wire_array(op->authorization, ID_SIZE);
    request_reply(r, &reply);
}

/* -- resolve ---------------------------------------------------------------------------- */

static void resolve(struct request *r);

static void on_resolved(struct request *r, enum err e, const struct outcome *outcome)
{
    const struct authorize_op *op = r->state;
    if (request_again(r, e, outcome, resolve)) { /* a resend keeps its id, so it counts once */
        return;
    }
    if (outcome != NULL) {
        r->index = outcome->index;
    } else if (op->correct || op->not_compared) {
        reservations_withdraw(r->a, &op->reserved);
    } else {
        reservations_spend(r->a, &op->reserved, &op->resolve);
    }
    if (e == ERR_OK || op->result != ERR_OK) {
        finish(r, op->result);
        return;
    }
    /* The resolution did not commit, or the reservation expired, so withhold the authorization. */
    finish(r, outcome != NULL ? ERR_TIMEOUT : ERR_NO_QUORUM);
}

static void resolve(struct request *r)
{
    const struct authorize_op *op = r->state;
    Ringkeep__KeyResolve m = RINGKEEP__KEY_RESOLVE__INIT;
    m.keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    m.object_id = wire_array(op->reserved.object_id, ID_SIZE);
    m.attempt_id = wire_array(op->reserved.attempt_id, ID_SIZE);
    m.ok = op->correct;
    m.has_not_compared = op->not_compared;
    m.not_compared = op->not_compared;
    m.has_refused = op->reserved.refused != 0;
    m.refused = op->reserved.refused;
    request_propose(r, &op->resolve, RINGKEEP__COMMAND__OP_KEY_RESOLVE, &m, on_resolved);
}

static void begin_resolve(struct request *r, enum err result)
{
    struct authorize_op *op = r->state;
    op->result = result;
    request_origin(r, op->reserved.attempt_id, op->reserved.index, &op->resolve);
    request_limit_wait(r);
    resolve(r);
}

/* -- the comparison ------------------------------------------------------------------------ */

static void note_refusal(struct request *r, enum err e, uint64_t number)
{
    struct authorize_op *op = r->state;
    op->spared = (number & CORE_WRONG_SPARED) != 0;
    op->not_compared = op->not_compared || op->spared;
    if (e == ERR_PIN_WAIT) {
        op->wait_s = number & CORE_WRONG_VALUE;
    } else {
        op->reserved.refused = number & CORE_WRONG_VALUE;
    }
}

static void on_compared(struct request *r, enum err e, const struct core_reply *core)
{
    struct authorize_op *op = r->state;
    op->correct = e == ERR_OK;
    op->not_compared = request_not_compared(r, e, core);
    if ((e == ERR_PIN_INCORRECT || e == ERR_PIN_WAIT) && core != NULL) {
        note_refusal(r, e, core->number);
    }
    if (e == ERR_OK && core != NULL && core->section[CORE_OUT(KEY_AUTH, result)].size == ID_SIZE) {
        memcpy(op->authorization, core->section[CORE_OUT(KEY_AUTH, result)].data, ID_SIZE);
    } else if (e == ERR_OK) {
        e = ERR_PROTOCOL;
    }
    begin_resolve(r, e);
}

/* Reads the key after the reservation is visible, so stale authorization data is never compared. */
static enum err compare(struct request *r)
{
    const Ringkeep__KeyAuthorize *m = r->message;
    const struct authorize_op *op = r->state;
    OP_REF_SCOPED key = { 0 };
    TRY(op_ref_stored(r, bytes_of(op->reserved.object_id, ID_SIZE), &key));
    uint8_t tags[8 * CORE_REFUSALS];
    struct core_request q = { .command = CORE_KEY_AUTH,
                              .handle = r->session.handle,
                              .number = ENVELOPE_KEY_USE,
                              .mechanism = op->locks ? op->failed : 0,
                              .section = { key.blob, wire_bytes(m->challenge),
                                           wire_bytes(m->envelope) } };
    size_t count = 0;
    for (; key.row != NULL && count < key.row->n_refused && count < CORE_REFUSALS; count++) {
        put_u64(tags + 8 * count, key.row->refused[count]);
    }
    q.section[CORE_IN(KEY_AUTH, refused)] = bytes_of(tags, 8 * count);
    request_core(r, &q, on_compared);
    return ERR_OK;
}

static void on_visible(struct request *r, enum err e, uint64_t index)
{
    struct authorize_op *op = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    (void)index;
    if (e == ERR_OK) {
        e = op_view(r, r->session.keyring_id, &view);
    }
    r->view = view;
    if (e == ERR_OK) {
        e = compare(r);
    }
    if (e != ERR_OK) {
        op->not_compared = true;
        begin_resolve(r, e);
    }
}

/* -- reserve --------------------------------------------------------------------------------- */

static void reserve(struct request *r);

static void begin_reserve(struct request *r)
{
    struct authorize_op *op = r->state;
    op->reserved.start_ms = clock_boot_ms(r->a->clock);
    request_limit_wait(r);
    reserve(r);
}

static void on_reserved(struct request *r, enum err e, const struct outcome *outcome)
{
    struct authorize_op *op = r->state;
    if (outcome != NULL) {
        r->task.deadline_ms = op->deadline_ms;
    } else if (e == ERR_UNKNOWN_OUTCOME || e == ERR_TIMEOUT) {
        op->reserved.uncertain = true;
    }
    if (outcome != NULL && (e == ERR_OK || e == ERR_EXISTS)) {
        op->reserved.index = outcome->index;
        op->failed = outcome->number;
        request_visible_within(r, outcome->index, LIMIT_RESERVED_MS, on_visible);
        return;
    }
    if (request_again(r, e, e == ERR_BUSY ? NULL : outcome,
                      outcome == NULL ? reserve : begin_reserve)) { /* resend this attempt */
        return;
    }
    if (op->reserved.uncertain) {
        reservations_withdraw(r->a, &op->reserved);
    }
    if (outcome != NULL && e == ERR_PIN_WAIT) {
        op->wait_s = outcome->number;
        finish(r, e);
        return;
    }
    request_fail(r, e == ERR_UNKNOWN_OUTCOME || e == ERR_NOT_LEADER ? ERR_NO_QUORUM : e);
}

static void reserve(struct request *r)
{
    const struct authorize_op *op = r->state;
    Ringkeep__KeyReserve m = RINGKEEP__KEY_RESERVE__INIT;
    uint8_t member[ID_SIZE];
    cluster_member_id(r->a->cluster, member);
    m.keyring_id = wire_array(r->session.keyring_id, ID_SIZE);
    m.object_id = wire_array(op->reserved.object_id, ID_SIZE);
    m.attempt_id = wire_array(op->reserved.attempt_id, ID_SIZE);
    m.member_id = wire_array(member, ID_SIZE);
    request_propose(r, NULL, RINGKEEP__COMMAND__OP_KEY_RESERVE, &m, on_reserved);
}

static void wipe(void *state)
{
    bytes_wipe(state, sizeof(struct authorize_op));
}

void op_key_authorize(struct request *r)
{
    const Ringkeep__KeyAuthorize *m = r->message;
    OP_REF_SCOPED key = { 0 };
    struct authorize_op *op = request_state(r, sizeof *op, wipe);
    if (op == NULL) {
        return;
    }
    enum err e = wire_copy(m->object_id, op->reserved.object_id, sizeof op->reserved.object_id);
    if (e == ERR_OK &&
        (m->challenge.len != ID_SIZE || m->envelope.len < ENVELOPE_IMPORT_OVERHEAD)) {
        e = ERR_MALFORMED;
    }
    if (e == ERR_OK) {
        e = op_ref_stored(r, wire_bytes(m->object_id), &key);
    }
    if (!request_require(r, e)) {
        return;
    }
    op->locks = failures_lock(r);
    /* The core would refuse too, but a reservation that a crash leaves open counts as a failure. */
    if (op->locks && key.row != NULL && key.row->failed >= failures_allowed(r, true)) {
        op->failed = key.row->failed;
        finish(r, ERR_PIN_LOCKED);
        return;
    }
    random_fill(r->a->random, op->reserved.attempt_id, ID_SIZE);
    memcpy(op->reserved.keyring_id, r->session.keyring_id, ID_SIZE);
    op->deadline_ms = r->task.deadline_ms;
    begin_reserve(r);
}

/* -- release ------------------------------------------------------------------------------ */

void op_key_release(struct request *r)
{
    const Ringkeep__KeyRelease *m = r->message;
    const struct core_request q = { .command = CORE_GRANT_END,
                                    .handle = r->session.handle,
                                    .section = { wire_bytes(m->authorization) } };
    request_core(r, &q, request_reply_empty);
}

/* -- approvals ------------------------------------------------------------------------------- */

void op_guards(struct request *r)
{
    const struct core_request q = { .command = CORE_APPROVAL_GUARDS, .handle = r->session.handle };
    request_core(r, &q, request_reply_data);
}

void op_approval_grant(struct request *r)
{
    const Ringkeep__ApprovalGrant *m = r->message;
    const struct core_request q = { .command = CORE_APPROVAL_GRANT,
                                    .handle = r->session.handle,
                                    .section = { wire_bytes(m->head), wire_bytes(m->data) } };
    request_core(r, &q, request_reply_empty);
}

/* -- a message for the audit log ------------------------------------------------------------- */

void op_audit_note(struct request *r)
{
    const Ringkeep__AuditNote *m = r->message;
    struct core_request q = { .command = CORE_AUDIT_NOTE,
                              .handle = r->session.handle,
                              .section = { wire_bytes(m->text) } };
    if (m->has_statements) {
        q.section[CORE_IN(AUDIT_NOTE, statements)] = wire_bytes(m->statements);
        q.section[CORE_IN(AUDIT_NOTE, client_name)] = bytes_of_text(r->client->name);
    }
    request_core(r, &q, m->has_statements ? request_reply_data : request_reply_empty);
}
