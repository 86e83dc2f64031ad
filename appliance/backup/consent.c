/* SPDX-License-Identifier: Apache-2.0 */
/* The KRCO of a live keyring consents to a restore by logging in to the core. Loop thread. */
#include "appliance/backup/restore.h"

#include <stdio.h>
#include <string.h>

#include "appliance/task/capacity.h"
#include "keyring/store/query.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

static enum err read_live(const struct restore *x, Ringkeep__KeyringRow **out)
{
    return query_keyring_now(x->b->a->store, x->source_id, out);
}

static void fail(struct admin_request *r, enum err e)
{
    struct restore *x = restore_of(r);
    char text[200];
    if (e == ERR_POLICY && x->kind == RESTORE_COPY) {
        const char *limit = capacity_explain_keyring(x->b->a);
        (void)snprintf(text, sizeof text, "cannot create the copy: %s",
                       limit != NULL ? limit
                                     : "the keyring limit of HSM policy 33 (keyrings) is reached");
        restore_fail(x, e, text);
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
    const struct admin_keyring_login *l = x->request->state;
    const struct core_request q = {
        .command = CORE_OPEN,
        .section = { bytes_of(i == 0 ? l->ticket : x->consent.copy_ticket, BLOB_TICKET_SIZE),
                     record, bytes_of(l->client, sizeof l->client) },
    };
    admin_core(x->request, &q, "opening the keyring", on_session);
}

static void on_login(struct admin_request *r)
{
    ROW_SCOPED Ringkeep__KeyringRow *live = NULL;
    const enum err e = read_live(restore_of(r), &live);
    if (e != ERR_OK) {
        fail(r, e);
        return;
    }
    open_session(restore_of(r), 0, wire_bytes(live->record));
}

/* -- the login --------------------------------------------------------------------------------- */

static void ask_copy(struct admin_request *r, struct core_request *login, uint64_t keyrings)
{
    struct restore_consent *c = &restore_of(r)->consent;
    put_u64(c->keyring_count, keyrings);
    login->command = CORE_KEYRING_COPY;
    login->handle = r->handle;
    login->section[CORE_IN(KEYRING_COPY, keyring_count)] =
        bytes_of(c->keyring_count, sizeof c->keyring_count);
}

/* Builds the copy's row from the live keyring's, because its record has the live policies. */
static enum err take_copy(struct admin_request *r, const struct core_reply *core)
{
    Ringkeep__KeyringRow *row = NULL;
    struct restore *x = restore_of(r);
    REQUIRE(core->section[CORE_OUT(KEYRING_COPY, kk_id)].size == ID_SIZE, ERR_PROTOCOL);
    TRY(read_live(x, &row));
    row->next_handle = x->keyring->next_handle;
    row->deleted_count = x->keyring->deleted_count; /* for the report of omissions */
    rows_drop(x->keyring);
    x->keyring = row;
    if (row->has_kk_id && row->kk_id.len == ID_SIZE) {
        memcpy(row->kk_id.data, core->section[CORE_OUT(KEYRING_COPY, kk_id)].data, ID_SIZE);
    }
    TRY(restore_take_record(x, core->section[CORE_OUT(KEYRING_COPY, record)]));
    return wire_copy(wire_data(core->section[CORE_OUT(KEYRING_COPY, copy_ticket)]),
                     x->consent.copy_ticket, BLOB_TICKET_SIZE);
}

void restore_consent_begin(struct restore *x)
{
    struct admin_request *r = x->request;
    struct admin_keyring_login *l = r->state;
    memcpy(x->source_id, x->keyring->keyring_id.data, ID_SIZE);
    memcpy(l->keyring_id, x->source_id, ID_SIZE);
    if (x->kind == RESTORE_COPY) {
        l->ask = ask_copy;
        l->take = take_copy;
    }
    l->fail = fail;
    r->doing = "the KRCO login";
    admin_keyring_login(r, ROLE_KRCO, on_login);
}
