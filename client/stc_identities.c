/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the requests that list, register and revoke STC identities. */
#include "client/stc_identities.h"

#include <string.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/ops.h"
#include "client/route.h"

void client_stc_enable(struct ringkeep_client *c)
{
    for (; c != NULL; c = c->more) {
        c->config.stc = true;
    }
}

const uint8_t *client_stc_fingerprint(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE])
{
    return client_route(c, keyring_id)->spki_hash;
}

enum err client_stc_set(struct ringkeep_client *c,
                        const uint8_t keyring_id[ID_SIZE],
                        const uint8_t fingerprint[STC_FINGERPRINT],
                        const char *name)
{
    c = client_route(c, keyring_id);
    Ringkeep__StcIdentity m = RINGKEEP__STC_IDENTITY__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, STC_IDENTITY, m), .write = &write,
                                .min_timeout_ms = LIMIT_CALL_MS };
    client_ops_begin_write(c, &ids, &write);
    m.write = &write;
    m.change = name != NULL ? STC_REGISTER : STC_REVOKE;
    m.client = wire_array(fingerprint, STC_FINGERPRINT);
    m.name = wire_array(name, name != NULL ? strlen(name) : 0);
    return client_call_run_discard(c, &r);
}

enum err client_stc_list(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         struct stc_identities *out)
{
    uint8_t rows[LIMIT_STC_IDENTITIES][STC_IDENTITY_SIZE];
    size_t size = sizeof rows;
    Ringkeep__StcIdentity m = RINGKEEP__STC_IDENTITY__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, STC_IDENTITY, m) };
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    client_ops_begin_write(client_route(c, keyring_id), &ids, &write);
    m.write = &write;
    m.change = STC_LIST;
    TRY(client_ops_fetch(client_route(c, keyring_id), &r, rows, &size));
    out->count = size / STC_IDENTITY_SIZE;
    for (size_t i = 0; i < out->count; i++) {
        memcpy(out->row[i].fingerprint, rows[i], STC_FINGERPRINT);
        memcpy(out->row[i].name, rows[i] + STC_FINGERPRINT, LIMIT_NAME);
        out->row[i].name[LIMIT_NAME] = '\0';
    }
    return ERR_OK;
}
