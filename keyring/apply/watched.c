/* SPDX-License-Identifier: Apache-2.0 */
/* Records what `status` watches (keyring/store/watched.h). */
#include "keyring/store/watched.h"

#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "proto/stored/schedule.h"
#include "proto/version.h"

static enum err forget_retired(struct apply *a)
{
    struct watched_gateways all;
    TRY(watched_gateways(a->v, &all));
    for (unsigned i = 0; i < all.count; i++) {
        if (all.gateway[i].retired) {
            return store_txn_delete(a->t, STORE_GATEWAYS, bytes_of_text(all.gateway[i].name));
        }
    }
    return ERR_FULL;
}

enum err apply_gateway_put(struct apply *a, const struct Ringkeep__Command *c)
{
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    const struct bytes id = wire_bytes(c->gateway_put->client);
    REQUIRE(a->cluster->cluster_version >= COMMAND_WITH_WATCHED && id.size == DIGEST_SIZE,
            ERR_MALFORMED);
    TRY(rows_get_client(a->v, id, &client));
    REQUIRE(!client->revoked, ERR_NOTFOUND);
    const struct bytes name = bytes_of_text(client->name);
    const enum err e = rows_exist(a->v, STORE_GATEWAYS, name);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (e == ERR_NOTFOUND && store_count(a->v, STORE_GATEWAYS) >= WATCHED_GATEWAYS) {
        TRY(forget_retired(a));
    }
    return store_txn_put(a->t, STORE_GATEWAYS, name, id);
}

enum err apply_rotation_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__RotationPut *m = c->rotation_put;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    uint8_t due[8];
    REQUIRE(a->cluster->cluster_version >= COMMAND_WITH_WATCHED &&
                apply_sized(m->keyring_id, ID_SIZE),
            ERR_MALFORMED);
    const struct rows_key key = rows_key_number(wire_bytes(m->keyring_id), m->handle);
    TRY(rows_get_keyring(a->v, wire_bytes(m->keyring_id), &keyring));
    if (m->handle == SCHEDULES_COMPLETE) {
        REQUIRE(m->due_s < keyring->next_handle, ERR_NOTFOUND);
    } else {
        TRY(rows_exist(a->v, STORE_HANDLES, rows_key_bytes(&key)));
    }
    rows_put_be64(due, m->due_s);
    return store_txn_put(a->t, STORE_ROTATIONS, rows_key_bytes(&key), bytes_of(due, sizeof due));
}
