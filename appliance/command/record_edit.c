/* SPDX-License-Identifier: Apache-2.0 */
/* Commits a record that the core edited for an administrator. */
#include "appliance/command/record_edit.h"

#include "appliance/state/record_edit.h"

#include <command.pb-c.h>

#include "proto/wire.h"

static void finish(struct admin_request *r)
{
    struct record_edit *x = r->edit;
    r->edit = NULL;
    ((admin_core_cb)x->done)(r, &x->reply);
    record_edit_free(&x);
}

/* Ignores errors: the change is committed, and the core may already have seen a newer record. */
static void on_seen(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    (void)e;
    (void)core;
    admin_later(r, r->edit->of_keyring ? LIMIT_KEY_CHECK_MS : 0, finish);
}

static void on_visible(struct admin_request *r)
{
    const struct core_request q = record_edit_seen(r->edit);
    task_core(&r->task, &q, on_seen);
}

static void on_put(struct admin_request *r, const struct outcome *outcome)
{
    admin_visible(r, outcome->index, on_visible);
}

static void on_edited(struct admin_request *r, const struct core_reply *core)
{
    const struct new_record *n = &r->edit->record;
    const enum err e = record_edit_take(r->edit, core);
    if (e != ERR_OK) {
        admin_fail(r, e, NULL);
    } else if (n->sealed.size == 0) {
        finish(r);
    } else if (r->edit->of_keyring) {
        Ringkeep__KeyringPut m = RINGKEEP__KEYRING_PUT__INIT;
        new_record_put(n, &m);
        m.n_clear_roles = r->unlocks != 0;
        m.clear_roles = &r->unlocks;
        admin_propose(r, RINGKEEP__COMMAND__OP_KEYRING_PUT, &m, "saving the keyring's record",
                      on_put);
    } else {
        Ringkeep__ClusterRecordPut m = RINGKEEP__CLUSTER_RECORD_PUT__INIT;
        m.record = wire_data(buf_bytes(&n->sealed));
        m.version = n->header.version;
        m.has_new_password = m.new_password = r->edit->new_password;
        admin_propose(r, RINGKEEP__COMMAND__OP_CLUSTER_RECORD_PUT, &m, "saving the cluster record",
                      on_put);
    }
}

void admin_record_edit(struct admin_request *r,
                       const uint8_t *keyring_id,
                       const struct core_request *q,
                       const char *doing,
                       admin_core_cb cb)
{
    struct core_request filled = *q;
    if (!admin_require(r, record_edit_begin(r->a, keyring_id, &filled, &r->edit))) {
        return;
    }
    filled.handle = q->handle != 0 ? q->handle : r->handle;
    r->edit->new_password = q->command == CORE_PO_RESET;
    r->edit->done = (void (*)(void))cb;
    admin_core(r, &filled, doing, on_edited);
}
