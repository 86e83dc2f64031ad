/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the signs of a mistake for the commands that destroy or restrict a key. */
#include "cli/key/signs.h"

#include "cli/key/uses.h"
#include "proto/policy.h"

struct loss key_signs_begin(const struct cli *s, size_t at, const char *label)
{
    return (struct loss){ .name = label, .given = s->argument[at], .keyring = s->argument[0] };
}

void key_signs_add(struct loss *l, const struct record_store *store, struct bytes ids)
{
    key_uses_add_all_signs(l, store, ids);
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
