/* SPDX-License-Identifier: Apache-2.0 */
/* The FIND request for a cluster's tombstones. */
#include "client/named/destructions.h"

#include "client.pb-c.h"
#include "client/link/session.h"
#include "client/route.h"
#include "proto/version.h"
#include "proto/wire.h"

/* A member that does not know the field gets a search that matches nothing. */
static enum err prepare(struct client_call *call, void *message)
{
    Ringkeep__Find *m = message;
    m->has_tombstone_ids = call->first.conn->minor >= MINOR_OF_TOMBSTONE_IDS;
    m->has_handle = true;
    m->handle = UINT64_MAX;
    return ERR_OK;
}

static enum err take_reply(const Ringkeep__Reply *reply, size_t count, struct destruction *out)
{
    for (size_t i = 0; i < count; i++) {
        out[i] = (struct destruction){ 0 };
    }
    for (size_t i = 0; i < reply->n_tombstones; i++) {
        const Ringkeep__TombstoneInfo *t = reply->tombstones[i];
        REQUIRE(t->asked < count, ERR_PROTOCOL);
        out[t->asked] = (struct destruction){ t->number, t->at_us, t->flags, t->returned_us };
    }
    return ERR_OK;
}

enum err client_destructions(const struct record_store *s,
                             struct bytes ids,
                             struct destruction *out,
                             bool *any)
{
    Ringkeep__Find m = RINGKEEP__FIND__INIT;
    m.tombstone_ids = wire_data(ids);
    struct client_request r = { CLIENT_REQUEST_AT(s->keyring_id, FIND, m), .prepare = prepare,
                                .arg = &m, .flags = FRAME_LOCAL, .request_ms = LIMIT_REQUEST_MS };
    enum err e = client_call_run(client_route(s->client, s->keyring_id), &r);
    if (e == ERR_OK) {
        *any = r.reply->any_tombstone;
        e = take_reply(r.reply, ids.size / ID_SIZE, out);
    }
    message_drop(&r.arena);
    return e;
}
