/* SPDX-License-Identifier: Apache-2.0 */
/* Handles login and password change. An attempt is reserved (Raft), compared (core) and resolved
 * (Raft) before the reply (docs/internals/replication.md 3). Without a quorum no reservation
 * commits, so nothing is compared, and right and wrong passwords get the same reply.
 *
 * An uncertain attempt counts as a failure. A reservation resolves as failed unless the core
 * reports a correct password or that it refused before comparing. A login runs to completion even
 * if the client disconnects. If a command finds no majority in time, the client fails over, and the
 * reservation is resolved in the background.
 *
 * A reservation covers one wrong comparison. While passwords are correct it stays unspent and
 * passes to the next waiting login of that role; this sequence is a round. The end of the round
 * resolves the reservation for all its logins. If a wrong password ends the round, that one is
 * first counted separately.
 *
 * A connection that logs in again and again has its reservation kept between its logins
 * (appliance/state/reservations.h). A read index then takes the place of both commands. Loop
 * thread.
 *
 * The reservation is kept only if the login has no failures to reset, and at most a third of the
 * role's remaining attempts are reserved. The core likewise keeps one attempt counted in
 * advance. An exempt client's login resets the count of failures only if all those failures were
 * attempts that a crash left unresolved. */
#include <assert.h>
#include <string.h>

#include "appliance/state/exemption.h"
#include "appliance/state/logins.h"
#include "appliance/state/new_record.h"
#include "appliance/state/reservations.h"
#include "appliance/state/stopping.h"
#include "appliance/request/open.h"
#include "appliance/request/ops.h"
#include "appliance/rollover/rollover.h"
#include "keyring/limits.h"
#include "keyring/store/deleted.h"
#include "keyring/store/passwords.h"
#include "keyring/store/query.h"
#include "proto/envelope.h"
#include "sks/blob.h"
#include "sks/membership/ticket.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define COMPARE_MS                                                                                 \
    (1000u * LIMIT_LOGIN_AGE_S + 10000u) /* the core's limit, plus time for scrypt                 \
                                          */

struct login_op {
    struct logins_turn turn;
    struct request *earlier; /* the round's previous login: correct, and awaiting its reply */
    bool change;             /* a password change, not a login */
    bool context;            /* a context-specific login, for one use of one key */
    struct reservation reserved;
    struct exemption exemption;
    unsigned notes;    /* how many earlier logins of the round have a LoginNote */
    bool frequent;     /* it follows the connection's last successful login closely */
    bool keeps;        /* a correct password leaves the reservation open */
    enum err result;   /* the result to report to the client */
    bool correct;      /* the core accepted the password */
    bool active;       /* after this change, the KRCO has set its own password */
    bool rekeyed;      /* the keyring's key was replaced, ending earlier logins */
    bool may_relogin;  /* the client may keep the password */
    bool not_compared; /* the attempt failed before the password was compared */
    struct command_origin resolve;
    struct command_origin put;
    struct buf ticket, login_reply;
    struct new_record record;
    struct opening opening;
};

static void drop_login(void *state)
{
    struct login_op *op = state;
    buf_drop(&op->ticket);
    buf_drop(&op->login_reply);
    new_record_drop(&op->record);
}

static void make_origin(const struct request *r, struct command_origin *out)
{
    const struct login_op *op = r->state;
    request_origin(r, op->reserved.attempt_id, op->reserved.index, out);
}

/* -- replies -- */

/* Replies to a successful login. `opened` tells whether the core has also opened a session. If not,
 * the client opens one later, and learns the reason then. */
static void succeed(struct request *r, enum err opened, const struct core_reply *core)
{
    struct login_op *op = r->state;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (opened == ERR_OK) {
        (void)!opening_end(r, &op->opening, core, &reply);
    }
    /* The first login of a round has seen every write that was acknowledged before it arrived. */
    if (opened == ERR_OK && op->earlier == NULL) {
        reply.has_changed_index = reply.has_record_version = 1;
        reply.changed_index = op->opening.changed_index;
        reply.record_version = op->opening.version;
    }
    reply.has_login_reply = 1;
    reply.login_reply = wire_data(buf_bytes(&op->login_reply));
    if (op->context) {
        reply.has_data = 1;
        reply.data = wire_data(buf_bytes(&op->ticket));
    } else if (op->change) {
        reply.has_logged_out = op->rekeyed;
        reply.logged_out = op->rekeyed;
    } else {
        reply.has_may_relogin = 1;
        reply.may_relogin = op->may_relogin;
        reply.has_rotation = 1;
        reply.rotation = op->exemption.last.rotation;
        reply.has_ticket = 1;
        reply.ticket = wire_data(buf_bytes(&op->ticket));
    }
    request_reply(r, &reply);
}

/* Opens a session with the new ticket, under the same checks as OPEN. A tail call if ERR_OK. */
static enum err open_session(struct request *r)
{
    struct login_op *op = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    const uint64_t resolved_index = r->index;
    TRY(op_view(r, op->turn.keyring_id, &view));
    r->index = resolved_index;
    REQUIRE(rollover_serves(r->a, view, 1), ERR_LAGGING);
    memcpy(op->opening.keyring_id, op->turn.keyring_id, ID_SIZE);
    op->opening.ticket = buf_bytes(&op->ticket);
    task_extend(&r->task, LIMIT_REQUEST_MS);
    return opening_begin(r, view, &op->opening, succeed);
}

static void answer(struct request *r, enum err e)
{
    const Ringkeep__Login *m = r->message;
    struct login_op *op = r->state;
    logins_leave(r->a->logins, &op->turn);
    if (!request_require(r, e)) {
        return;
    }
    r->client->login_again_ms = clock_boot_ms(r->a->clock) + LIMIT_LOGIN_AGAIN_MS;
    if (r->type != FRAME_LOGIN || !m->open || open_session(r) != ERR_OK) {
        succeed(r, ERR_NOTFOUND, NULL);
    }
}

/* Replies to every login of the round: `e` to the last one, and `earlier` to those before it. */
static void finish_round(struct request *r, enum err e, enum err earlier)
{
    const uint64_t index = r->index;
    while (r != NULL) {
        struct request *before = ((struct login_op *)r->state)->earlier;
        r->index = index;
        answer(r, e);
        e = earlier;
        r = before;
    }
}

static void finish(struct request *r, enum err e)
{
    finish_round(r, e, e);
}

/* -- waiting for a majority -- */

/* Ends a round whose command has no outcome. The waiting logins would fare no better. */
static void give_up(struct request *r, enum err e)
{
    logins_fail_waiting(r->a->logins, ERR_NO_QUORUM);
    finish_round(r, e, ERR_NO_QUORUM);
}

/* -- resolve --------------------------------------------------------------------------- */

static void resolve(struct request *r);

static void ignore_index(void *arg, enum err e, uint64_t index)
{
    (void)arg, (void)e, (void)index;
}

static void on_resolved(struct request *r, enum err e, const struct outcome *outcome)
{
    const struct login_op *op = r->state;
    if (request_again(r, e, outcome, resolve)) { /* a resend keeps its id, so it counts once */
        return;
    }
    if (outcome == NULL) {
        /* A wrong password that followed correct ones has been counted by now. */
        if (op->correct || op->not_compared || op->earlier != NULL) {
            reservations_withdraw(r->a, &op->reserved);
        } else {
            reservations_spend(r->a, &op->reserved, &op->resolve);
        }
        give_up(r, op->result != ERR_OK ? op->result : ERR_NO_QUORUM);
        return;
    }
    r->index = outcome->index;
    if (op->reserved.uncertain) { /* a delayed copy of its proposal may reserve it again */
        reservations_withdraw(r->a, &op->reserved);
    }
    if (e == ERR_OK) {
        /* The client's next request will need this index, so the store starts its commit now. */
        (void)!cluster_wait_visible(r->a->cluster, r->index, LIMIT_RESERVED_MS, ignore_index, NULL);
        finish_round(r, op->result, ERR_OK);
        return;
    }
    /* The reservation has expired, so withhold all tickets. */
    finish_round(r, op->result != ERR_OK ? op->result : ERR_TIMEOUT, ERR_TIMEOUT);
}

struct round_notes {
    Ringkeep__LoginNote note[LIMIT_LOGIN_NOTES], *pointer[LIMIT_LOGIN_NOTES];
};

/* Adds the notes of the round that r ends, oldest first, and whether it keeps the failures. */
static void describe_round(const struct request *r,
                           struct round_notes *n,
                           Ringkeep__LoginResolve *m)
{
    m->keeps = m->ok;
    while (r != NULL) {
        const struct login_op *op = r->state;
        if (op->exemption.changed) {
            n->pointer[op->notes] = &n->note[op->notes];
            exemption_note(&op->exemption, &n->note[op->notes]);
            m->n_notes++;
        }
        if (op->correct && !op->exemption.keeps) {
            m->keeps = false;
        }
        r = op->earlier;
    }
    m->has_keeps = m->keeps;
    m->notes = n->pointer;
}

static void resolve(struct request *r)
{
    struct round_notes notes;
    const struct login_op *op = r->state;
    Ringkeep__LoginResolve m = RINGKEEP__LOGIN_RESOLVE__INIT;
    m.keyring_id = wire_array(op->turn.keyring_id, ID_SIZE);
    m.role = op->turn.role;
    m.attempt_id = wire_array(op->reserved.attempt_id, ID_SIZE);
    m.ok = op->correct || op->earlier != NULL;
    m.has_not_compared = op->not_compared && !m.ok;
    m.not_compared = m.has_not_compared;
    m.has_wrong = m.wrong = op->exemption.wrong;
    describe_round(r, &notes, &m);
    request_propose(r, &op->resolve, RINGKEEP__COMMAND__OP_LOGIN_RESOLVE, &m, on_resolved);
}

/* -- a wrong password that follows correct ones in a round -- */

static void count_wrong(struct request *r);

static void on_counted(struct request *r, enum err e, const struct outcome *outcome)
{
    struct login_op *op = r->state;
    if (request_again(r, e, outcome, count_wrong)) {
        return;
    }
    make_origin(r, &op->resolve);
    if (e != ERR_OK) {
        reservations_spend(r->a, &op->reserved, &op->resolve);
        give_up(r, op->result);
        return;
    }
    request_limit_wait(r);
    resolve(r);
}

/* Counts the wrong password by resolving an unreserved attempt id (keyring/apply/logins.c). */
static void count_wrong(struct request *r)
{
    const struct login_op *op = r->state;
    Ringkeep__LoginResolve m = RINGKEEP__LOGIN_RESOLVE__INIT;
    m.keyring_id = wire_array(op->turn.keyring_id, ID_SIZE);
    m.role = op->turn.role;
    m.attempt_id = wire_array(op->resolve.request_id, ID_SIZE);
    m.has_wrong = m.wrong = op->exemption.wrong;
    request_propose(r, &op->resolve, RINGKEEP__COMMAND__OP_LOGIN_RESOLVE, &m, on_counted);
}

static void begin_resolve(struct request *r, enum err result)
{
    struct login_op *op = r->state;
    op->result = result;
    make_origin(r, &op->resolve);
    if (op->change) { /* another member could not repeat a change that has committed */
        task_extend(&r->task, REQUEST_RESOLVE_MS);
    } else {
        request_limit_wait(r);
    }
    if (op->earlier != NULL && !op->correct && !op->not_compared) {
        count_wrong(r);
    } else {
        resolve(r);
    }
}

/* -- committing a password change -- */

static void put_record(struct request *r);

static void on_put(struct request *r, enum err e, const struct outcome *outcome)
{
    if (request_again(r, e, outcome, put_record)) {
        return;
    }
    struct login_op *op = r->state;
    if (e != ERR_OK) {
        op->exemption.changed = false; /* the new password is not in effect */
    }
    /* ERR_REFUSED means that the record changed concurrently, or that an object was created in a
     * keyring about to be rekeyed. ERR_BUSY makes the client retry. */
    begin_resolve(r, e == ERR_REFUSED ? ERR_BUSY : e);
}

static void put_record(struct request *r)
{
    const struct login_op *op = r->state;
    Ringkeep__KeyringPut m = RINGKEEP__KEYRING_PUT__INIT;
    new_record_put(&op->record, &m);
    m.has_new_password = m.new_password = 1;
    m.has_active = 1;
    m.active = op->active;
    request_propose(r, &op->put, RINGKEEP__COMMAND__OP_KEYRING_PUT, &m, on_put);
}

/* -- the comparison ------------------------------------------------------------------------ */

static enum err keep_answer(struct login_op *op, const struct core_reply *core)
{
    if (op->change) {
        op->active = (core->number & CORE_ACTIVE) != 0;
        op->rekeyed = (core->number & CORE_KEY_RENEW) != 0;
        TRY(new_record_take(&op->record, core, 0));
    } else {
        op->may_relogin = (core->number & CORE_MAY_RELOGIN) != 0;
        TRY(buf_append(&op->ticket, core->section[CORE_OUT(LOGIN, ticket)], BLOB_TICKET_SIZE));
    }
    size_t at;
    if (op->change) {
        at = CORE_OUT(PASSWORD, login_reply);
        exemption_earn(&op->exemption, core->section[CORE_OUT(PASSWORD, password)]);
    } else {
        at = CORE_OUT(LOGIN, login_reply);
        exemption_earn(&op->exemption, core->section[CORE_OUT(LOGIN, password)]);
    }
    return buf_append(&op->login_reply, core->section[at], ENVELOPE_LOGIN_REPLY);
}

static void compare_next(struct request *r);

/* Passes the unspent reservation to the next waiting login, or keeps it for a later one. Returns
 * false if the round must end. */
static bool pass_reservation(struct request *r)
{
    struct login_op *op = r->state;
    const unsigned notes = op->notes + op->exemption.changed;
    if (op->change || notes == LIMIT_LOGIN_NOTES ||
        clock_boot_ms(r->a->clock) - op->reserved.round_ms > LIMIT_LOGIN_ROUND_MS ||
        stopping_check_attempt(r->a) != ERR_OK) {
        return false;
    }
    struct logins_turn *turn = logins_next(r->a->logins, &op->turn);
    if (turn == NULL) {
        const bool kept = op->keeps && exemption_changes_nothing(&op->exemption) &&
                          reservations_keep(r->a, &op->reserved) == ERR_OK;
        if (kept) {
            finish(r, ERR_OK);
        }
        return kept;
    }
    struct request *next = turn->arg;
    struct login_op *to = next->state;
    to->earlier = r;
    to->notes = notes;
    to->reserved = op->reserved;
    compare_next(next);
    return true;
}

static void on_compared(struct request *r, enum err e, const struct core_reply *core)
{
    struct login_op *op = r->state;
    assert(e != ERR_OK || core != NULL);
    op->correct = e == ERR_OK;
    op->not_compared = request_not_compared(r, e, core);
    e = exemption_compared(&op->exemption, e, core, &op->reserved);
    if (e == ERR_OK) {
        e = keep_answer(op, core);
    }
    if (e == ERR_OK && op->change) {
        make_origin(r, &op->put);
        put_record(r);
        return;
    }
    if (e != ERR_OK || !pass_reservation(r)) {
        begin_resolve(r, e);
    }
}

/* Whether to refuse a repeated password that a rotation or a restore has ended, so that outdated
 * processes cannot fill the counter. The refusal is the same for every password, and so answers no
 * guess. The role may have been given that password again, so it is compared until a failure. */
static bool spares_attempt(const Ringkeep__Login *m,
                           const struct login_op *op,
                           const Ringkeep__KeyringRow *keyring)
{
    if (!m->has_rotation || (keyring->delay && !op->exemption.has_failures)) {
        return false;
    }
    const struct blob_rotations now = passwords_rotations(keyring);
    const unsigned i = m->role - ROLE_KRSO;
    return blob_rotation_check(now.count[i], (now.old >> i & 1) != 0, (uint16_t)m->rotation) !=
           ERR_OK;
}

/* Reads the record after the reservation is visible, so an outdated password is never compared. */
static enum err compare(struct request *r, const struct store_view *view)
{
    const Ringkeep__Login *m = r->message;
    struct login_op *op = r->state;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    uint8_t start[8];
    struct core_request q = { .command = op->change ? CORE_PASSWORD : CORE_LOGIN,
                              .number = op->turn.role };
    TRY(query_keyring(view, op->turn.keyring_id, &keyring));
    TRY(exemption_read(&op->exemption, view, keyring, &op->reserved));
    REQUIRE(!spares_attempt(m, op, keyring), ERR_PIN_INCORRECT);
    q.number |= op->exemption.flags;
    if (op->change) {
        if (m->end_sessions) {
            q.number |= KEYMGR_END_SESSIONS;
        }
        /* Rekey only with a kk_id, which lets the applier catch a concurrently created object. */
        if (keyring->has_kk_id && deleted_and_live(keyring) == 0) {
            q.number |= KEYMGR_EMPTY;
        }
    }
    /* Renew the deadline, which queuing may have used up. Timing out on the core would count a
     * correct password as wrong. */
    task_extend(&r->task, COMPARE_MS);
    put_u64(start, op->reserved.start_ms);
    memcpy(q.request_id, m->request_id.data, ID_SIZE);
    q.section[CORE_IN(LOGIN, challenge)] = wire_bytes(m->challenge);
    q.section[CORE_IN(LOGIN, envelope)] = wire_bytes(m->envelope);
    q.section[CORE_IN(LOGIN, record)] = wire_bytes(keyring->record);
    q.section[CORE_IN(LOGIN, client)] = bytes_of(r->client->spki_hash, X509_SPKI_HASH);
    q.section[CORE_IN(LOGIN, request_id)] = wire_bytes(m->request_id);
    q.section[CORE_IN(LOGIN, reserved_at)] = bytes_of(start, sizeof start);
    if (op->context) {
        q.command = CORE_CONTEXT;
        q.handle = r->session.handle;
        q.section[CORE_IN(CONTEXT, object_id)] = wire_bytes(m->object_id);
    }
    request_core(r, &q, on_compared);
    return ERR_OK;
}

static void compare_under(struct request *r, enum err e)
{
    struct login_op *op = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    if (e == ERR_OK) {
        e = op_view(r, op->turn.keyring_id, &view);
    }
    if (e == ERR_OK) {
        /* Later logins of a round arrived after its majority was shown, so they need a commit. */
        op->keeps =
            op->frequent && op->earlier == NULL && reservation_may_stay(r->a, view, &op->reserved);
        e = compare(r, view);
    }
    if (e != ERR_OK) {
        op->not_compared = true; /* the request never reached the core */
        begin_resolve(r, e);
    }
}

static void compare_next(struct request *r)
{
    compare_under(r, ERR_OK);
}

static void on_reserved_visible(struct request *r, enum err e, uint64_t index)
{
    struct login_op *op = r->state;
    (void)index;
    op->reserved.round_ms = clock_boot_ms(r->a->clock);
    compare_under(r, e);
}

/* -- reserve -------------------------------------------------------------------------------- */

static void reserve(struct request *r);

static void reserve_again(struct request *r)
{
    struct login_op *op = r->state;
    const enum err e = stopping_check_attempt(r->a);
    if (e != ERR_OK) {
        logins_fail_waiting(r->a->logins, e);
        finish(r, e);
        return;
    }
    reservations_yield(r->a, op->turn.keyring_id, op->turn.role);
    random_fill(r->a->random, op->reserved.attempt_id, ID_SIZE);
    memcpy(op->reserved.attempt_id, r->a->run, APPLIANCE_RUN);
    op->reserved.start_ms = clock_boot_ms(r->a->clock);
    op->reserved.uncertain = false;
    request_limit_wait(r);
    reserve(r);
}

static void on_reserved(struct request *r, enum err e, const struct outcome *outcome)
{
    struct login_op *op = r->state;
    if (outcome != NULL) {
        r->task.deadline_ms = op->turn.deadline_ms; /* there is a majority */
    } else if (e == ERR_UNKNOWN_OUTCOME || e == ERR_TIMEOUT) {
        op->reserved.uncertain = true;
    }
    if (outcome != NULL && (e == ERR_OK || e == ERR_EXISTS)) {
        op->reserved.index = outcome->index;
        request_visible_within(r, outcome->index, LIMIT_RESERVED_MS, on_reserved_visible);
        return;
    }
    if (outcome != NULL && op->reserved.uncertain) { /* the earlier proposal may still commit */
        reservations_withdraw(r->a, &op->reserved);
    }
    /* If the outcome is unknown, resend the same attempt; ERR_EXISTS then means that it was
     * reserved. After ERR_BUSY it was not reserved, and the next attempt's timer starts again. */
    if (request_again(r, e, e == ERR_BUSY ? NULL : outcome,
                      outcome == NULL ? reserve : reserve_again)) {
        return;
    }
    if (outcome == NULL && op->reserved.uncertain) {
        reservations_withdraw(r->a, &op->reserved);
        give_up(r, ERR_NO_QUORUM);
    } else if (e == ERR_NO_QUORUM || e == ERR_NOT_LEADER) {
        give_up(r, ERR_NO_QUORUM);
    } else {
        finish(r, e);
    }
}

static void reserve(struct request *r)
{
    const struct login_op *op = r->state;
    Ringkeep__LoginReserve m = RINGKEEP__LOGIN_RESERVE__INIT;
    uint8_t member[ID_SIZE];
    cluster_member_id(r->a->cluster, member);
    m.keyring_id = wire_array(op->turn.keyring_id, ID_SIZE);
    m.role = op->turn.role;
    m.attempt_id = wire_array(op->reserved.attempt_id, ID_SIZE);
    m.member_id = wire_array(member, ID_SIZE);
    exemption_reserve(&op->exemption, &m);
    request_propose(r, NULL, RINGKEEP__COMMAND__OP_LOGIN_RESERVE, &m, on_reserved);
}

/* -- a kept reservation -- */

static bool may_use_kept(struct request *r)
{
    const struct login_op *op = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    return clock_boot_ms(r->a->clock) - op->reserved.round_ms <=
               LIMIT_LOGIN_ROUND_MS + LIMIT_RESERVED_MS &&
           store_view_open(r->a->store, &view) == ERR_OK &&
           reservation_may_stay(r->a, view, &op->reserved);
}

static void on_confirmed(struct request *r, enum err e, uint64_t index)
{
    const struct login_op *op = r->state;
    (void)index;
    if (e == ERR_OK && may_use_kept(r)) {
        compare_under(r, ERR_OK);
        return;
    }
    reservations_withdraw(r->a, &op->reserved);
    reserve_again(r);
}

static void on_turn(void *arg, enum err e)
{
    struct request *r = arg;
    struct login_op *op = r->state;
    if (!request_require(r, e)) {
        return;
    }
    memcpy(op->reserved.keyring_id, op->turn.keyring_id, ID_SIZE);
    op->reserved.role = op->turn.role;
    if (!op->change && reservations_take(r->a, &op->reserved)) {
        request_read_within(r, LIMIT_RESERVED_MS, on_confirmed);
    } else {
        reserve_again(r);
    }
}

/* Refuses, before reserving, a KRCO login while the initial password is unchanged. A dual-identity
 * keyring may not have a KRCO yet, so that case is left to the core. Also sets turn.fast. */
static enum err check_role(const struct request *r, struct login_op *op)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct blob_record_header h;
    if (op->turn.role < ROLE_KRSO || op->turn.role > ROLE_CU) {
        return ERR_NOTFOUND;
    }
    TRY(query_keyring(r->view, op->turn.keyring_id, &row));
    const bool active = row->active || !row->one_counter;
    REQUIRE(active || op->change || op->turn.role != ROLE_KRCO, ERR_PIN_MUST_CHANGE);
    op->turn.fast = !op->change &&
                    blob_record_parse(wire_bytes(row->record), BLOB_RECORD, &h) == ERR_OK &&
                    blob_record_is_fast(&h, op->turn.role - ROLE_KRSO);
    return ERR_OK;
}

static enum err begin(struct request *r, struct login_op *op)
{
    const Ringkeep__Login *m = r->message;
    TRY(wire_copy(m->keyring_id, op->turn.keyring_id, ID_SIZE));
    if (m->challenge.len != ID_SIZE || !envelope_pin_fits(m->envelope.len) ||
        m->request_id.len != ID_SIZE) {
        return ERR_MALFORMED;
    }
    if (op->context &&
        (!m->has_object_id || m->object_id.len != ID_SIZE || m->role != r->session.role ||
         memcmp(op->turn.keyring_id, r->session.keyring_id, ID_SIZE) != 0)) {
        return ERR_MALFORMED;
    }
    memcpy(op->turn.client, r->client->spki_hash, X509_SPKI_HASH);
    op->exemption.client = op->turn.client;
    op->turn.role = m->role;
    op->turn.joins = !op->change;
    op->frequent = clock_boot_ms(r->a->clock) < r->client->login_again_ms;
    op->turn.deadline_ms = r->task.deadline_ms;
    op->turn.cb = on_turn;
    op->turn.arg = r;
    TRY(check_role(r, op));
    return logins_enter(r->a->logins, &op->turn);
}

static void start(struct request *r, bool change)
{
    struct login_op *op = request_state(r, sizeof *op, drop_login);
    if (op == NULL) {
        return;
    }
    op->change = change;
    op->context = r->type == FRAME_CONTEXT;
    const enum err e = begin(r, op);
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}

void op_login(struct request *r)
{
    start(r, false);
}

void op_password(struct request *r)
{
    start(r, true);
}

void op_context(struct request *r)
{
    start(r, false);
}
