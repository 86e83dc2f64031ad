/* SPDX-License-Identifier: Apache-2.0 */
/* The KRCO of a live keyring consents to a restore by logging in to the core. The attempt is
 * reserved and resolved in the log like an application's (docs/internals/replication.md 3), so this
 * gives nobody extra guesses. Loop thread. */
#include "appliance/backup/restore.h"

#include <stdio.h>
#include <string.h>

#include "keyring/store/query.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "appliance/task/wire.h"

static const uint8_t no_client[32]; /* the SPKI hash that stands for the admin socket */

static enum err read_live(const struct restore *x, Ringkeep__KeyringRow **out, uint64_t *keyrings)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(x->b->a->store, &view));
    *keyrings = store_count(view, STORE_KEYRINGS);
    return query_keyring(view, x->source_id, out);
}

static void fail(struct restore *x, enum err e)
{
    char text[200];
    if (e == ERR_POLICY && x->kind == RESTORE_COPY) {
        restore_fail(
            x, e,
            "cannot create the copy: the keyring limit of HSM policy 33 (keyrings) is reached");
        return;
    }
    (void)snprintf(text, sizeof text,
                   "the KRCO login to keyring %.32s failed: %s; nothing was changed",
                   admin_argument(x->request, "keyring"), err_text(e));
    restore_fail(x, e, text);
}

/* -- sessions in the core ---------------------------------------------------------------------- */

static void feed(struct restore *x)
{
    const bool copy = x->kind == RESTORE_COPY;
    if (copy) {
        admin_text(x->request, "warning",
                   x->keyring->one_counter
                       ? "the copy has the current password and policies of the original, and no "
                         "LCO or CU"
                       : "the copy has the current KRCO password and policies of the original, and "
                         "no LCO or CU; its KRSO is locked, so its policies cannot be changed");
    }
    const enum err e = restore_feed(x, admin_argument(x->request, copy ? "label" : "keyring"));
    if (e != ERR_OK) {
        restore_fail(x, e, NULL);
    }
}

static void open_session(struct restore *x, unsigned i, struct bytes record);

static void on_session(struct admin_request *r, const struct core_reply *core)
{
    struct restore *x = restore_of(r);
    const unsigned i = x->consent.handle[0] == 0 ? 0 : 1;
    x->consent.handle[i] = core->number;
    if (x->kind == RESTORE_COPY && i == 0) {
        open_session(x, 1, wire_bytes(x->keyring->record));
    } else {
        feed(x);
    }
}

static void open_session(struct restore *x, unsigned i, struct bytes record)
{
    const struct core_request q = {
        .command = CORE_OPEN,
        .section = { buf_bytes(&x->consent.ticket[i]), record,
                     bytes_of(no_client, sizeof no_client) },
    };
    admin_core(x->request, &q, "opening the keyring", on_session);
}

/* -- resolve ----------------------------------------------------------------------------------- */

static void on_resolved(void *arg, enum err e, const struct outcome *outcome)
{
    struct restore *x = restore_of(arg);
    ROW_SCOPED Ringkeep__KeyringRow *live = NULL;
    uint64_t keyrings = 0;
    (void)outcome;
    e = x->consent.result != ERR_OK ? x->consent.result : e;
    e = e == ERR_OK ? read_live(x, &live, &keyrings) : e;
    if (e != ERR_OK) {
        fail(x, e);
        return;
    }
    open_session(x, 0, wire_bytes(live->record));
}

static void resolve(struct restore *x, enum err result)
{
    struct restore_consent *c = &x->consent;
    Ringkeep__LoginResolve m = RINGKEEP__LOGIN_RESOLVE__INIT;
    c->result = result;
    m.keyring_id = wire_array(x->source_id, ID_SIZE);
    m.role = ROLE_KRCO;
    m.attempt_id = wire_array(c->attempt_id, ID_SIZE);
    m.ok = c->right;
    m.has_not_compared = m.not_compared = c->not_compared;
    task_extend(&x->request->task, LIMIT_CALL_MS);
    task_propose(&x->request->task, NULL, RINGKEEP__COMMAND__OP_LOGIN_RESOLVE, &m, on_resolved);
}

/* -- compare ----------------------------------------------------------------------------------- */

/* The copy's row mirrors the policies in its record, which are the live keyring's. */
static enum err take_copy(struct restore *x, const struct core_reply *core)
{
    Ringkeep__KeyringRow *row = NULL;
    uint64_t keyrings = 0;
    TRY(core->section[CORE_OUT(KEYRING_COPY, kk_id)].size == ID_SIZE ? ERR_OK : ERR_PROTOCOL);
    TRY(read_live(x, &row, &keyrings));
    row->next_handle = x->keyring->next_handle;
    rows_drop(x->keyring);
    x->keyring = row;
    if (row->has_kk_id && row->kk_id.len == ID_SIZE) {
        memcpy(row->kk_id.data, core->section[CORE_OUT(KEYRING_COPY, kk_id)].data, ID_SIZE);
    }
    TRY(restore_take_record(x, core->section[CORE_OUT(KEYRING_COPY, record)]));
    return buf_append(&x->consent.ticket[1], core->section[CORE_OUT(KEYRING_COPY, copy_ticket)],
                      BLOB_TICKET_SIZE);
}

static void on_compared(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    struct restore *x = restore_of(r);
    struct restore_consent *c = &x->consent;
    c->right = e == ERR_OK;
    c->not_compared = !r->task.asked || (core != NULL && e != ERR_OK && e != ERR_PIN_INCORRECT);
    if (e == ERR_OK && core != NULL) {
        e = buf_append(&c->ticket[0], core->section[CORE_OUT(LOGIN, ticket)], BLOB_TICKET_SIZE);
        e = e == ERR_OK && x->kind == RESTORE_COPY ? take_copy(x, core) : e;
    }
    resolve(x, e);
}

static void compare(void *arg, enum err e, uint64_t index)
{
    struct admin_request *r = arg;
    struct restore *x = restore_of(r);
    ROW_SCOPED Ringkeep__KeyringRow *live = NULL;
    struct core_request q = { .command = CORE_LOGIN, .number = ROLE_KRCO };
    uint8_t start[8], count[8];
    uint64_t keyrings = 0;
    (void)index;
    e = e == ERR_OK ? read_live(x, &live, &keyrings) : e;
    e = e == ERR_OK ? admin_envelope(r, "password", &q.section[CORE_IN(LOGIN, challenge)],
                                     &q.section[CORE_IN(LOGIN, envelope)])
                    : e;
    if (e != ERR_OK) {
        x->consent.not_compared = true;
        resolve(x, e);
        return;
    }
    put_u64(start, x->consent.start_ms);
    put_u64(count, keyrings);
    q.section[CORE_IN(LOGIN, record)] = wire_bytes(live->record);
    q.section[CORE_IN(LOGIN, client)] = bytes_of(no_client, sizeof no_client);
    q.section[CORE_IN(LOGIN, request_id)] = bytes_of(x->consent.attempt_id, ID_SIZE);
    q.section[CORE_IN(LOGIN, reserved_at)] = bytes_of(start, sizeof start);
    if (x->kind == RESTORE_COPY) {
        q.command = CORE_KEYRING_COPY;
        q.handle = r->handle;
        q.section[CORE_IN(KEYRING_COPY, keyring_count)] = bytes_of(count, sizeof count);
    }
    task_extend(&r->task, 1000u * LIMIT_LOGIN_AGE_S + LIMIT_CALL_MS);
    task_core(&r->task, &q, on_compared);
}

/* -- reserve ----------------------------------------------------------------------------------- */

static void on_reserved(void *arg, enum err e, const struct outcome *outcome)
{
    struct admin_request *r = arg;
    struct restore *x = restore_of(r);
    if (outcome == NULL) { /* it may stand: withdraw it */
        x->consent.not_compared = true;
        resolve(x, e);
    } else if (e != ERR_OK) {
        fail(x, e);
    } else {
        task_visible(&r->task, outcome->index, LIMIT_RESERVED_MS, compare);
    }
}

void restore_consent_begin(struct restore *x)
{
    struct admin_request *r = x->request;
    struct restore_consent *c = &x->consent;
    Ringkeep__LoginReserve m = RINGKEEP__LOGIN_RESERVE__INIT;
    uint8_t member[ID_SIZE];
    memcpy(x->source_id, x->keyring->keyring_id.data, ID_SIZE);
    random_fill(r->a->random, c->attempt_id, ID_SIZE);
    memcpy(c->attempt_id, r->a->run, APPLIANCE_RUN);
    c->start_ms = clock_boot_ms(r->a->clock);
    cluster_member_id(r->a->cluster, member);
    m.keyring_id = wire_array(x->source_id, ID_SIZE);
    m.role = ROLE_KRCO;
    m.attempt_id = wire_array(c->attempt_id, ID_SIZE);
    m.member_id = wire_array(member, ID_SIZE);
    r->doing = "the KRCO login";
    task_extend(&r->task, LIMIT_CALL_MS);
    task_propose(&r->task, NULL, RINGKEEP__COMMAND__OP_LOGIN_RESERVE, &m, on_reserved);
}
