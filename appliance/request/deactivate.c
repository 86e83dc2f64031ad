/* SPDX-License-Identifier: Apache-2.0 */
/* Handles a client's request to deactivate a keyring role. Loop thread. */
#include "appliance/request/ops.h"
#include "appliance/request/record_edit.h"

#include <client.pb-c.h>

/* Runs after a read barrier, or a lagging member could miss the activation yet succeed. */
static void on_current(struct request *r, enum err e, uint64_t index)
{
    const Ringkeep__Deactivate *m = r->message;
    const struct core_request q = { .command = CORE_PED_DEACTIVATE, .number = m->role };
    (void)index;
    STORE_VIEW_SCOPED *view = NULL;
    if (e == ERR_OK) {
        e = op_view(r, r->session.keyring_id, &view);
    }
    if (!request_require(r, e)) {
        return;
    }
    r->view = view;
    request_record_edit(r, m->write, &q, request_reply_empty);
}

void op_deactivate(struct request *r)
{
    request_await_confirmed(r, cluster_read_index, 0, on_current);
}
