/* SPDX-License-Identifier: Apache-2.0 */
/* Pages through a keyring's changes. Each page is a call of its own, and nothing is cached. */
#include "client/history.h"

#include <string.h>

#include "client.pb-c.h"
#include "client/link/session.h"

#define RECORD_ATTEMPTS 3u

struct page {
    const struct client_history *history;
    Ringkeep__Find message;
    struct client_position position; /* as reported by the reply */
    bool more;
    enum err result; /* kept apart from the call's error, so that it causes no failover */
};

static enum err take_changes(struct page *p, const Ringkeep__Reply *reply)
{
    const struct client_history *h = p->history;
    REQUIRE(reply->has_changes_until, ERR_TOO_OLD);
    REQUIRE(reply->gone_ids.len == reply->n_gone * ID_SIZE, ERR_PROTOCOL);
    for (size_t i = 0; i < reply->n_gone; i++) {
        TRY(h->destroyed(h->arg, reply->gone_ids.data + i * ID_SIZE));
    }
    for (size_t i = 0; i < reply->n_objects; i++) {
        struct ringkeep_object o;
        TRY(client_catalogue_object(reply->objects[i], &o));
        TRY(h->changed(h->arg, &o));
    }
    p->position.index = reply->changes_until;
    p->more = reply->more;
    if (p->more && reply->changes_until <= p->message.changes_after) {
        return ERR_PROTOCOL;
    }
    return ERR_OK;
}

static enum err attempt(struct client_call *call, void *arg)
{
    struct page *p = arg;
    Ringkeep__Find m = p->message;
    struct client_request r = { CLIENT_REQUEST_AT(p->history->keyring_id, FIND, m) };
    m.has_linearizable = m.linearizable = p->history->linearizable;
    m.has_with_ids = m.with_ids = true;
    const enum err e = client_call_ask(call, &r);
    if (e == ERR_OK) {
        if (r.reply->recovery_epoch.len == ID_SIZE) {
            memcpy(p->position.recovery_epoch, r.reply->recovery_epoch.data, ID_SIZE);
        }
        p->position.index = r.reply->index;
        p->position.record = r.reply->record_version;
        if (m.has_changes_after) {
            p->result = take_changes(p, r.reply);
        } else {
            p->result = ERR_OK;
        }
    }
    message_drop(&r.arena);
    return e;
}

static enum err read_page(struct page *p)
{
    struct client_request r = { .attempt = attempt, .arg = p, .request_ms = LIMIT_REQUEST_MS };
    return client_call_run(p->history->client, &r);
}

enum err client_history_position(const struct client_history *h, struct client_position *out)
{
    struct page p = { .history = h, .message = RINGKEEP__FIND__INIT };
    p.message.has_handle = true;
    p.message.handle = UINT64_MAX; /* matches nothing */
    TRY(read_page(&p));
    *out = p.position;
    return ERR_OK;
}

enum err client_history_read(const struct client_history *h, struct client_position *position)
{
    unsigned attempts = 0;
    for (bool more = true; more;) {
        struct page p = { .history = h, .message = RINGKEEP__FIND__INIT };
        p.message.has_changes_after = p.message.has_known_record = true;
        p.message.has_uncached = p.message.uncached = true;
        p.message.changes_after = position->index;
        p.message.known_record = position->record;
        TRY(read_page(&p));
        if (memcmp(p.position.recovery_epoch, position->recovery_epoch, ID_SIZE) != 0) {
            return ERR_TOO_OLD;
        }
        /* A member sends changes only to a client that knows the keyring's current record. */
        if (p.result == ERR_TOO_OLD && p.position.record != position->record &&
            ++attempts < RECORD_ATTEMPTS) {
            position->record = p.position.record;
            continue;
        }
        TRY(p.result);
        *position = p.position;
        more = p.more;
    }
    return ERR_OK;
}
