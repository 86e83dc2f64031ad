/* SPDX-License-Identifier: Apache-2.0 */
/* Each cluster of an HA group has its own `status`, so each is told. */
#include "client/named/watch.h"

#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/call.h"
#include "client/link/virtual.h"
#include "client/named/key.h"
#include "proto/version.h"

static enum err check_member(struct client_call *call, void *arg)
{
    (void)arg;
    return call->first.conn->minor >= MINOR_OF_WATCHED ? ERR_OK : ERR_UNSUPPORTED;
}

static enum err send_note(const struct keyring_visit *at, Ringkeep__Uses m)
{
    struct client_request r = { CLIENT_REQUEST(at->id, USES, m), .prepare = check_member,
                                .timeout_ms = LIMIT_READ_BARRIER_MS };
    const enum err e = client_call_run_discard(at->client, &r);
    return e == ERR_UNSUPPORTED ? ERR_OK : e;
}

static enum err tell_gateway(void *arg, const struct keyring_visit *at)
{
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    (void)arg;
    m.has_gateway = m.gateway = 1;
    return send_note(at, m);
}

enum err watch_gateway(const struct record_store *s)
{
    return client_each_keyring(s->client, s->keyring_id, KEYRINGS_REACHABLE, tell_gateway, NULL);
}

static enum err tell_rotation(void *arg, const struct keyring_visit *at)
{
    NAMED_KEY_SCOPED copy = { .oldest = 0 };
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    const struct named_key *k = *(const struct named_key **)arg;
    if (at->name != NULL) { /* each keyring of a group has its own revision */
        TRY(named_load(&(struct record_store){ at->client, at->id }, k->shown.name, 0, &copy));
        k = &copy;
    }
    m.has_schedule = m.has_due_s = 1;
    m.schedule = k->shown.revision;
    m.due_s = named_rotate_at(k);
    return m.due_s == 0 ? ERR_OK : send_note(at, m);
}

bool watch_rotation(const struct record_store *s, const struct named_key *k)
{
    if (!named_is_usable(k) || named_rotate_at(k) == 0) {
        return true;
    }
    const struct client_text text = client_text_save();
    const enum err e =
        client_each_keyring(s->client, s->keyring_id, KEYRINGS_REACHABLE, tell_rotation, &k);
    client_text_restore(&text);
    return e == ERR_OK || err_class_of(e) == ERR_CLASS_CALLER;
}
