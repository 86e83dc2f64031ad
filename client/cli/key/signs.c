/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the signs of a mistake for the commands that destroy or restrict a key. */
#include "client/cli/key/signs.h"

#include <sys/param.h>

#include "base/clock.h"
#include "client/cli/key/uses.h"
#include "proto/policy.h"
#include "proto/stored/kmip_state.h"

#define KMIP_LOOKUPS 48u /* the newest objects, whose KMIP states cost a request each */

struct loss key_signs_begin(const struct cli *s, size_t at, const char *label)
{
    return (struct loss){ .name = label, .given = s->argument[at], .keyring = s->argument[0] };
}

static bool is_active(const struct record_store *store, const uint8_t object_id[ID_SIZE])
{
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED value = { 0 };
    struct ringkeep_object o;
    uint8_t id[ID_SIZE];
    kmip_state_id(object_id, id);
    return record_find(store, id, 0, &attributes, &o) == ERR_OK &&
           record_read_value(store, id, bytes_of(NULL, 0), &value) == ERR_OK &&
           kmip_state_at(kmip_state_attributes(buf_bytes(&value)), clock_wall_s(clock_system())) ==
               KMIP_ACTIVE;
}

void key_signs_add(struct loss *l, const struct record_store *store, struct bytes ids)
{
    const size_t count = ids.size / ID_SIZE;
    key_uses_add_sign(l, store, ids);
    for (size_t i = 1; i <= MIN(count, KMIP_LOOKUPS); i++) {
        if (is_active(store, ids.data + (count - i) * ID_SIZE)) {
            loss_add_sign(l, "this key is Active in KMIP, so a client may hold it in memory and "
                             "need it at its next start");
            return;
        }
    }
}

void key_signs_add_versions(struct loss *l,
                            const struct record_store *store,
                            const struct ringkeep_named *key,
                            uint32_t last)
{
    BUF_SCOPED ids = { 0 };
    if (key_uses_list_versions(key, last, &ids) == ERR_OK) {
        key_signs_add(l, store, buf_bytes(&ids));
    }
}

void key_signs_add_grace(struct loss *l, const struct record_store *store)
{
    struct ringkeep_policies p;
    l->recoverable = l->signs[0] != '\0' &&
                     ringkeep_policies(store->client, store->keyring_id, &p) == ERR_OK &&
                     p.keyring[POLICY_KEY_GRACE_DAYS] != 0;
}
