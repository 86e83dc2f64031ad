/* SPDX-License-Identifier: Apache-2.0 */
/* Reserves a keyring login, has the core compare the password, and resolves the attempt. */
#include "appliance/admin/keyring_login.h"

#include <stdio.h>

#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "appliance/task/wire.h"

static void finish(void *arg, enum err e, const struct outcome *outcome)
{
    struct admin_request *r = arg;
    const struct admin_keyring_login *l = r->state;
    char text[LIMIT_ERROR_TEXT];
    (void)outcome;
    e = l->result != ERR_OK ? l->result : e;
    if (e == ERR_OK) {
        l->next(r);
        return;
    }
    (void)snprintf(text, sizeof text,
                   "the %s login to the keyring failed: %s; nothing was changed; see ringkeep role "
                   "list",
                   l->role == ROLE_KRSO ? "KRSO" : "KRCO", err_text(e));
    admin_fail(r, e, text);
}

static void resolve(struct admin_request *r, enum err result, bool compared)
{
    struct admin_keyring_login *l = r->state;
    Ringkeep__LoginResolve m = RINGKEEP__LOGIN_RESOLVE__INIT;
    l->result = result;
    m.keyring_id = wire_array(l->keyring_id, ID_SIZE);
    m.role = l->role;
    m.attempt_id = wire_array(l->attempt_id, ID_SIZE);
    m.ok = result == ERR_OK;
    m.has_not_compared = m.not_compared = !compared;
    task_extend(&r->task, LIMIT_CALL_MS);
    task_propose(&r->task, NULL, RINGKEEP__COMMAND__OP_LOGIN_RESOLVE, &m, finish);
}

/* A core that did not answer may have compared. */
static void on_compared(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    struct admin_keyring_login *l = r->state;
    const bool compared = r->task.asked && (core == NULL || e == ERR_OK || e == ERR_PIN_INCORRECT);
    if (e == ERR_OK && core != NULL) {
        e = wire_copy(wire_data(core->section[CORE_OUT(LOGIN, ticket)]), l->ticket,
                      sizeof l->ticket);
    }
    resolve(r, e, compared);
}

static void compare(void *arg, enum err e, uint64_t index)
{
    static const uint8_t no_client[32];
    struct admin_request *r = arg;
    const struct admin_keyring_login *l = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct core_request q = { .command = CORE_LOGIN, .number = l->role };
    uint8_t start[8];
    (void)index;
    e = e == ERR_OK ? store_view_open(r->a->store, &view) : e;
    e = e == ERR_OK ? query_keyring(view, l->keyring_id, &row) : e;
    e = e == ERR_OK ? admin_envelope(r, "password", &q.section[CORE_IN(LOGIN, challenge)],
                                     &q.section[CORE_IN(LOGIN, envelope)])
                    : e;
    if (e != ERR_OK) {
        resolve(r, e, false);
        return;
    }
    put_u64(start, l->start_ms);
    q.section[CORE_IN(LOGIN, record)] = wire_bytes(row->record);
    q.section[CORE_IN(LOGIN, client)] = bytes_of(no_client, sizeof no_client);
    q.section[CORE_IN(LOGIN, request_id)] = bytes_of(l->attempt_id, ID_SIZE);
    q.section[CORE_IN(LOGIN, reserved_at)] = bytes_of(start, sizeof start);
    task_extend(&r->task, 1000u * LIMIT_LOGIN_AGE_S + LIMIT_CALL_MS);
    task_core(&r->task, &q, on_compared);
}

static void on_reserved(void *arg, enum err e, const struct outcome *outcome)
{
    struct admin_request *r = arg;
    if (outcome == NULL) { /* it may stand: withdraw it */
        resolve(r, e, false);
    } else if (e != ERR_OK) {
        finish(r, e, outcome);
    } else {
        task_visible(&r->task, outcome->index, LIMIT_REQUEST_MS, compare);
    }
}

void admin_keyring_login(struct admin_request *r, unsigned role, admin_cb next)
{
    struct admin_keyring_login *l = r->state;
    Ringkeep__LoginReserve m = RINGKEEP__LOGIN_RESERVE__INIT;
    uint8_t member[ID_SIZE];
    l->role = role;
    l->next = next;
    l->start_ms = clock_boot_ms(r->a->clock);
    random_fill(r->a->random, l->attempt_id, ID_SIZE);
    memcpy(l->attempt_id, r->a->run, APPLIANCE_RUN);
    cluster_member_id(r->a->cluster, member);
    m.keyring_id = wire_array(l->keyring_id, ID_SIZE);
    m.role = role;
    m.attempt_id = wire_array(l->attempt_id, ID_SIZE);
    m.member_id = wire_array(member, ID_SIZE);
    task_extend(&r->task, LIMIT_CALL_MS);
    task_propose(&r->task, NULL, RINGKEEP__COMMAND__OP_LOGIN_RESERVE, &m, on_reserved);
}
