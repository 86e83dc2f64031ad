/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and finds the markers of KMIP revocations, and decides whether a revoked state stays. */
#include "client/named/revocation.h"

#include "client.pb-c.h"
#include "client/link/virtual.h"
#include "client/include/ringkeep_blobs.h"
#include "client/route.h"
#include "client/transfer.h"
#include "proto/policy.h"
#include "proto/wire.h"

enum err named_mark_revocation(const struct record_store *s,
                               const uint8_t state_id[ID_SIZE],
                               enum kmip_revocation revocation)
{
    char name[KMIP_REVOCATION_MARKER];
    struct ringkeep_record marker = { stored_row(STORED_KMIP_STATE)->space, name, 0 };
    if (revocation == REVOKED_NEVER) {
        return ERR_OK;
    }
    kmip_revocation_marker(state_id, revocation, name);
    enum err e = (enum err)ringkeep_record_put(s->client, s->keyring_id, &marker, "", 0);
    if (e != ERR_CONFLICT) { /* a concurrent or interrupted caller may have written it */
        TRY(e);
    }
    marker.revision = 0;
    e = (enum err)ringkeep_record_delete(s->client, s->keyring_id, &marker);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

struct tombstone_query {
    const uint8_t *keyring_id, *object_id;
    bool found;
};

static enum err ask_tombstone(struct client_call *call, void *arg)
{
    struct tombstone_query *q = arg;
    Ringkeep__Find m = RINGKEEP__FIND__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(q->keyring_id, FIND, m) };
    m.has_with_ids = m.with_ids = m.has_object_id = true;
    m.object_id = wire_array(q->object_id, ID_SIZE);
    const enum err e = client_call_ask(call, &r);
    q->found = e == ERR_OK && r.reply->n_gone > 0 && r.reply->gone[0] == 0;
    message_drop(&r.arena);
    return e;
}

enum err named_has_tombstone(const struct record_store *s, const uint8_t id[ID_SIZE], bool *out)
{
    struct tombstone_query q = { .keyring_id = s->keyring_id, .object_id = id };
    struct client_request r = { .attempt = ask_tombstone,
                                .arg = &q,
                                .request_ms = LIMIT_REQUEST_MS };
    TRY(client_call_run(client_route(s->client, s->keyring_id), &r));
    *out = q.found;
    return ERR_OK;
}

static bool may_clone(const struct record_store *s)
{
    struct ringkeep_policies p;
    return ringkeep_policies(s->client, s->keyring_id, &p) != ERR_OK ||
           p.keyring[POLICY_PRIVATE_CLONING] != 0 || p.keyring[POLICY_SECRET_CLONING] != 0;
}

static bool may_have_masking_key(const struct record_store *s)
{
    struct ringkeep_masking_status status;
    const enum err e = (enum err)ringkeep_masking_status(s->client, s->keyring_id, &status);
    if (e == ERR_OK) {
        return status.keys > 0;
    }
    return err_class_of(e) != ERR_CLASS_CALLER;
}

/* Cloning may be turned on only while an archive is written or read. The domain remains, and a
 * KRCO sees it by asking for an offer. */
static bool may_have_domain(const struct record_store *s)
{
    CLIENT_TRANSFER_SCOPED t = { 0 };
    if (ringkeep_login_role(s->client, s->keyring_id) != RINGKEEP_ROLE_KRCO) {
        return false;
    }
    enum err e =
        client_transfer_begin(&t, s->client, s->keyring_id, CONTAINER_OFFER, bytes_of(NULL, 0));
    if (e == ERR_OK) {
        e = client_transfer_run(&t);
    }
    return e == ERR_OK || err_class_of(e) != ERR_CLASS_CALLER;
}

bool named_keeps_revocation(const struct record_store *s, enum kmip_revocation revocation)
{
    if (revocation == REVOKED_NEVER) {
        return false;
    }
    return client_is_virtual(s->client, s->keyring_id) || may_clone(s) || may_have_masking_key(s) ||
           may_have_domain(s);
}
