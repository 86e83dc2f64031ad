/* SPDX-License-Identifier: Apache-2.0 */
/* Starts an administrative request at another member, and polls for its reply. */
#include "appliance/admin/relay.h"

#include "appliance/command/find.h"
#include "appliance/audit/export/query.h"

#include <admin.pb-c.h>
#include <peer.pb-c.h>

#include "proto/wire.h"

#define POLL_MS 20u

struct relay {
    uint64_t raft_id, ticket, until_ms;
};

static void finish(struct admin_request *r, struct bytes packed)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (!admin_require(r, message_unpack_lenient(&ringkeep__admin_reply__descriptor, packed, &arena,
                                                 &message))) {
        return;
    }
    const Ringkeep__AdminReply *reply = message;
    if (reply->error != ERR_OK) {
        admin_fail(r, err_from_wire(reply->error), reply->text);
        return;
    }
    for (size_t i = 0; i < reply->n_fields; i++) {
        const Ringkeep__AdminField *f = reply->fields[i];
        if (f->has_number) {
            admin_number(r, f->name, f->number);
        } else if (f->text != NULL) {
            admin_text(r, f->name, f->text);
        } else {
            admin_data(r, f->name, wire_bytes(f->data));
        }
    }
    admin_done(r);
}

static void ask(struct admin_request *r);

static void on_answer(void *arg, enum err e, struct bytes packed)
{
    struct admin_request *r = arg;
    struct relay *x = r->state;
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    if (e == ERR_OK) {
        e = message_unpack_lenient(&ringkeep__audit_answer__descriptor, packed, &arena, &message);
    }
    const Ringkeep__AuditAnswer *answer = message;
    if (e == ERR_OK && !answer->pending) {
        finish(r, wire_bytes(answer->text));
    } else if (e == ERR_OK && answer->ticket != 0 && clock_mono_ms(r->a->clock) < x->until_ms) {
        x->ticket = answer->ticket;
        admin_later(r, POLL_MS, ask);
    } else {
        admin_fail(r, r->row->read_only ? ERR_UNREACHABLE : ERR_UNKNOWN_OUTCOME,
                   "the other member did not answer: start or remove it, and repeat the command");
    }
}

static void ask(struct admin_request *r)
{
    const struct relay *x = r->state;
    BUF_SCOPED request = { 0 };
    Ringkeep__RelayedRequest relayed = RINGKEEP__RELAYED_REQUEST__INIT;
    Ringkeep__AuditQuery q = RINGKEEP__AUDIT_QUERY__INIT;
    if (x->ticket == 0 &&
        !admin_require(r, message_pack(&request, r->message, LIMIT_FRAME_ADMIN))) {
        return;
    }
    relayed.request = wire_data(buf_bytes(&request));
    relayed.account = wire_text(r->who->account);
    relayed.operation = r->number;
    q.relayed = &relayed;
    q.has_ticket = 1;
    q.ticket = x->ticket;
    audit_query_send(r->a, x->raft_id, &q, on_answer, r);
}

static void begin(struct admin_request *r, uint64_t raft_id)
{
    if (r->who->browser) { /* the other core may forbid passwords from a browser */
        admin_fail(r, ERR_ROLE, NULL);
        return;
    }
    struct relay *x = admin_state(r, sizeof *x, NULL);
    if (x != NULL) {
        x->raft_id = raft_id;
        x->until_ms = clock_mono_ms(r->a->clock) + LIMIT_ADMIN_MS / 2;
        ask(r);
    }
}

bool admin_relay(struct admin_request *r)
{
    struct cluster_member m;
    if (admin_argument(r, "member") == NULL || r->who->relayed) {
        return false;
    }
    if (!admin_find_member(r, &m)) {
        return true;
    }
    if (!m.self) {
        begin(r, m.raft_id);
    }
    return !m.self;
}
