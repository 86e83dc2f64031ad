/* SPDX-License-Identifier: Apache-2.0 */
/* Reports this member's usage counts for a keyring's keys. Loop thread. */
#include "appliance/state/uses.h"
#include "appliance/request/ops.h"
#include "proto/policy.h"

#include <client.pb-c.h>

#include "proto/wire.h"

#define ROWS 1024u

struct uses_op {
    struct use use[ROWS];
    Ringkeep__UsesRow row[ROWS], *pointer[ROWS];
};

void op_uses(struct request *r)
{
    const Ringkeep__Uses *m = r->message;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    unsigned from = m->has_after ? m->after : 0;
    if (!r->counts_uses || r->a->uses == NULL) {
        r->denial = policy_denial(POLICY_OF_KEYRING, POLICY_COUNT_USES);
        request_fail(r, ERR_POLICY);
        return;
    }
    struct uses_op *op = request_state(r, sizeof *op, NULL);
    if (op == NULL) {
        return;
    }
    reply.n_uses = uses_copy(r->a->uses, r->session.keyring_id, op->use, ROWS, &from);
    reply.uses = op->pointer;
    reply.has_after = from != 0;
    reply.after = from;
    for (size_t i = 0; i < reply.n_uses; i++) {
        op->pointer[i] = &op->row[i];
        ringkeep__uses_row__init(&op->row[i]);
        op->row[i].object_id = wire_array(op->use[i].object_id, ID_SIZE);
        op->row[i].count = op->use[i].count;
        op->row[i].last_s = op->use[i].last_s;
    }
    request_reply(r, &reply);
}
