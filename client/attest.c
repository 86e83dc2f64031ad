/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the request for an attestation. */
#include "client/attest.h"

#include "client.pb-c.h"
#include "client/ops.h"
#include "client/route.h"
#include "proto/wire.h"

enum err client_attest(struct ringkeep_client *c,
                       const uint8_t keyring_id[ID_SIZE],
                       const uint8_t object_id[ID_SIZE],
                       struct bytes nonce,
                       uint8_t *out,
                       size_t *size)
{
    TRY(client_call_real_only(c, keyring_id));
    Ringkeep__Attest m = RINGKEEP__ATTEST__INIT;
    Ringkeep__KeyRef ref;
    struct client_request r = { CLIENT_REQUEST_AT(keyring_id, ATTEST, m),
                                .request_ms = LIMIT_REQUEST_MS };
    TRY(client_ops_ref(&(struct ringkeep_key){ .object_id = object_id }, &ref));
    m.key = &ref;
    m.nonce = wire_array(nonce.data, nonce.size);
    return client_ops_fetch(client_route(c, keyring_id), &r, out, size);
}
