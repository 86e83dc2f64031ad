/* SPDX-License-Identifier: Apache-2.0 */
/* Reserves a keyring login, has the core compare the password, and resolves the attempt. */
#include "appliance/command/keyring_login.h"

#include <stdio.h>

#include "appliance/state/stopping.h"
#include "keyring/store/deleted.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "proto/wire.h"

static void finish(struct admin_request *r, enum err e)
{
    const struct admin_keyring_login *l = r->state;
    static const char *const names[ROLE_COUNT] = {
        [ROLE_KRSO] = "KRSO", [ROLE_KRCO] = "KRCO", [ROLE_LCO] = "LCO", [ROLE_CU] = "CU"
    };
    char text[LIMIT_ERROR_TEXT];
    r->a->attempts--;
    if (l->result != ERR_OK) {
        e = l->result;
    }
    if (e == ERR_OK) {
        l->next(r);
        return;
    }
    if (l->fail != NULL) {
        l->fail(r, e);
        return;
    }
    (void)snprintf(text, sizeof text,
                   "the %s login to the keyring failed: %s; nothing was changed; see ringkeep "
                   "keyring roles",
                   names[l->role], err_text(e));
    admin_fail(r, e,
               l->change && l->password_ok
                   ? "the change was not confirmed: try the new password, then the old one"
                   : text);
}

static void on_resolved(void *arg, enum err e, const struct outcome *outcome)
{
    struct admin_request *r = arg;
    const struct admin_keyring_login *l = r->state;
    if (outcome == NULL && l->spent) {
        reservations_spend(r->a, &l->reserved, &l->resolve);
    } else if (outcome == NULL) {
        reservations_withdraw(r->a, &l->reserved);
    }
    finish(r, e);
}

static void resolve(struct admin_request *r, enum err result, bool compared)
{
    struct admin_keyring_login *l = r->state;
    Ringkeep__LoginResolve m = RINGKEEP__LOGIN_RESOLVE__INIT;
    l->result = result;
    l->spent = compared && !l->password_ok;
    l->resolve = (struct command_origin){ .present = true, .base_index = l->reserved.index };
    random_fill(r->a->random, l->resolve.request_id, ID_SIZE);
    memcpy(l->resolve.request_hash, l->reserved.attempt_id, ID_SIZE);
    m.keyring_id = wire_array(l->keyring_id, ID_SIZE);
    m.role = l->role;
    m.attempt_id = wire_array(l->reserved.attempt_id, ID_SIZE);
    m.ok = l->password_ok;
    m.has_not_compared = m.not_compared = !compared;
    m.has_keeps = m.keeps = l->exemption.keeps;
    m.has_wrong = m.wrong = l->exemption.wrong;
    Ringkeep__LoginNote note, *notes = &note;
    if (l->exemption.changed) {
        exemption_note(&l->exemption, &note);
        m.n_notes = 1;
        m.notes = &notes;
    }
    task_extend(&r->task, LIMIT_CALL_MS);
    task_propose(&r->task, &l->resolve, RINGKEEP__COMMAND__OP_LOGIN_RESOLVE, &m, on_resolved);
}

void admin_keyring_login_drop(void *state)
{
    struct admin_keyring_login *l = state;
    new_record_drop(&l->record);
}

/* ERR_REFUSED means that the record changed concurrently, so it is reported as ERR_BUSY. */
static void on_put(void *arg, enum err e, const struct outcome *outcome)
{
    struct admin_request *r = arg;
    struct admin_keyring_login *l = r->state;
    if (outcome != NULL) {
        l->put_index = outcome->index;
    }
    resolve(r, e == ERR_REFUSED ? ERR_BUSY : e, true);
}

static void put_record(struct admin_request *r, const struct core_reply *core)
{
    struct admin_keyring_login *l = r->state;
    Ringkeep__KeyringPut m = RINGKEEP__KEYRING_PUT__INIT;
    const enum err e = new_record_take(&l->record, core, 0);
    if (e != ERR_OK) {
        resolve(r, e, true);
        return;
    }
    new_record_put(&l->record, &m);
    m.has_new_password = m.new_password = 1;
    l->new_mark = (uint32_t)(core->number >> KEYMGR_MARK_SHIFT);
    m.has_active = 1;
    m.active = (core->number & CORE_ACTIVE) != 0;
    m.n_clear_roles = l->step == CORE_ROTATION_REPLACE && l->target != l->role;
    m.clear_roles = &l->target;
    task_propose(&r->task, NULL, RINGKEEP__COMMAND__OP_KEYRING_PUT, &m, on_put);
}

/* An unanswered call counts as an attempt, because the core may have compared the password. */
static void on_compared(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    struct admin_keyring_login *l = r->state;
    const bool compared = r->task.asked && (core == NULL || e == ERR_OK || e == ERR_PIN_INCORRECT);
    l->password_ok = e == ERR_OK;
    e = exemption_compared(&l->exemption, e, core, &l->reserved);
    if (e == ERR_OK && core != NULL && l->step != 0 &&
        core->section[CORE_OUT(PASSWORD_ROTATE, record)].size == 0) {
        resolve(r, ERR_OK, true); /* the step is done already */
        return;
    }
    if (e == ERR_OK && core != NULL && (l->change || l->step != 0)) {
        put_record(r, core);
        return;
    }
    if (e == ERR_OK && core != NULL) {
        e = wire_copy(wire_data(core->section[CORE_OUT(LOGIN, ticket)]), l->ticket,
                      sizeof l->ticket);
        if (e == ERR_OK && l->take != NULL) {
            e = l->take(r, core);
        }
    }
    resolve(r, e, compared);
}

static void compare(void *arg, enum err e, uint64_t index)
{
    struct admin_request *r = arg;
    struct admin_keyring_login *l = r->state;
    const uint8_t target = (uint8_t)l->target;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct core_request q = { .command = CORE_LOGIN, .number = l->role };
    uint8_t start[8];
    (void)index;
    if (e == ERR_OK) {
        e = store_view_open(r->a->store, &view);
    }
    if (e == ERR_OK) {
        e = query_keyring(view, l->keyring_id, &row);
    }
    if (e == ERR_OK) {
        e = exemption_read(&l->exemption, view, row, &l->reserved);
        q.number |= l->exemption.flags;
    }
    if (e == ERR_OK) {
        e = admin_envelope(r, "password", &q.section[CORE_IN(LOGIN, challenge)],
                           &q.section[CORE_IN(LOGIN, envelope)]);
    }
    if (e != ERR_OK) {
        resolve(r, e, false);
        return;
    }
    if (l->step != 0) {
        q.command = CORE_PASSWORD_ROTATE;
        q.handle = r->handle;
        q.mechanism = l->step;
        q.section[CORE_IN(PASSWORD_ROTATE, target)] = bytes_of(&target, 1);
    } else if (l->change) {
        q.command = CORE_PASSWORD;
        if (row->has_kk_id && deleted_and_live(row) == 0) {
            q.number |= KEYMGR_EMPTY;
        }
    }
    put_u64(start, l->reserved.start_ms);
    q.section[CORE_IN(LOGIN, record)] = wire_bytes(row->record);
    q.section[CORE_IN(LOGIN, client)] = bytes_of(l->client, sizeof l->client);
    q.section[CORE_IN(LOGIN, request_id)] = bytes_of(l->reserved.attempt_id, ID_SIZE);
    q.section[CORE_IN(LOGIN, reserved_at)] = bytes_of(start, sizeof start);
    if (l->ask != NULL) {
        l->ask(r, &q, store_count(view, STORE_KEYRINGS));
    }
    task_extend(&r->task, 1000u * LIMIT_LOGIN_AGE_S + LIMIT_CALL_MS);
    task_core(&r->task, &q, on_compared);
}

/* Whether a wrong password would lock the role, by the cluster's count or by the core's `roles`.
 * The cluster's count includes this reservation and those of simultaneous requests. */
static enum err is_last_attempt(const struct admin_request *r, struct bytes roles, bool *out)
{
    const struct admin_keyring_login *l = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    ROW_SCOPED Ringkeep__LoginRow *counter = NULL;
    TRY(store_view_open(r->a->store, &view));
    TRY(query_keyring(view, l->keyring_id, &row));
    const enum err e = query_login_of(view, row, l->role, &counter);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    *out = e == ERR_OK && counter->failed + counter->n_pending >= row->max_fail;
    for (size_t at = 0; at + CORE_ROLE_SIZE <= roles.size; at += CORE_ROLE_SIZE) {
        struct core_role own;
        TRY(core_role_decode(bytes_of(roles.data + at, CORE_ROLE_SIZE), &own));
        if (own.role == l->role && own.failures + 1 == own.max_failures) {
            *out = true;
        }
    }
    return ERR_OK;
}

static void on_roles(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    struct admin_keyring_login *l = r->state;
    if (e == ERR_OK && core != NULL) {
        e = is_last_attempt(r, core->section[CORE_OUT(KEYRING_ROLES, roles)], &l->spared);
    }
    compare(r, l->spared ? ERR_PIN_LOCKED : e, l->reserved.index);
}

/* A rotation serves a keyring that is in use, so it must not lock a role. */
static void spare_last_attempt(void *arg, enum err e, uint64_t index)
{
    struct admin_request *r = arg;
    const struct admin_keyring_login *l = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (e == ERR_OK) {
        e = store_view_open(r->a->store, &view);
    }
    if (e == ERR_OK) {
        e = query_keyring(view, l->keyring_id, &row);
    }
    if (e != ERR_OK || row->delay) {
        compare(r, e, index);
        return;
    }
    const struct core_request q = { .command = CORE_KEYRING_ROLES,
                                    .section = { wire_bytes(row->record) } };
    task_core(&r->task, &q, on_roles);
}

static void reserve_again(struct admin_request *r)
{
    const struct admin_keyring_login *l = r->state;
    admin_keyring_login(r, l->role, l->next);
}

static void on_reserved(void *arg, enum err e, const struct outcome *outcome)
{
    struct admin_request *r = arg;
    struct admin_keyring_login *l = r->state;
    if (outcome == NULL) { /* the reservation may have committed, so withdraw it */
        l->reserved.uncertain = true;
        reservations_withdraw(r->a, &l->reserved);
    }
    if (e == ERR_BUSY && outcome != NULL && clock_mono_ms(r->a->clock) < l->retry_until_ms) {
        r->a->attempts--;
        admin_later(r, TASK_RETRY_MS, reserve_again);
    } else if (e != ERR_OK || outcome == NULL) {
        finish(r, e);
    } else {
        l->reserved.index = outcome->index;
        task_visible(&r->task, outcome->index, LIMIT_REQUEST_MS,
                     l->step != 0 ? spare_last_attempt : compare);
    }
}

void admin_keyring_login(struct admin_request *r, unsigned role, admin_cb next)
{
    struct admin_keyring_login *l = r->state;
    Ringkeep__LoginReserve m = RINGKEEP__LOGIN_RESERVE__INIT;
    uint8_t member[ID_SIZE];
    l->role = role;
    l->next = next;
    r->a->attempts++;
    const enum err e = stopping_check_attempt(r->a);
    if (e != ERR_OK) {
        finish(r, e);
        return;
    }
    reservations_yield(r->a, l->keyring_id, role);
    l->reserved = (struct reservation){ .role = role };
    memcpy(l->reserved.keyring_id, l->keyring_id, ID_SIZE);
    l->reserved.start_ms = clock_boot_ms(r->a->clock);
    random_fill(r->a->random, l->reserved.attempt_id, ID_SIZE);
    memcpy(l->reserved.attempt_id, r->a->run, APPLIANCE_RUN);
    cluster_member_id(r->a->cluster, member);
    m.keyring_id = wire_array(l->keyring_id, ID_SIZE);
    m.role = role;
    m.attempt_id = wire_array(l->reserved.attempt_id, ID_SIZE);
    m.member_id = wire_array(member, ID_SIZE);
    exemption_reserve(&l->exemption, &m);
    task_extend(&r->task, LIMIT_CALL_MS);
    task_propose(&r->task, NULL, RINGKEEP__COMMAND__OP_LOGIN_RESERVE, &m, on_reserved);
}
