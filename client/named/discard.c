/* SPDX-License-Identifier: Apache-2.0 */
/* Purges the deleted objects of a refused creation. */
#include "client/named/discard.h"

#include "client/link/virtual.h"
#include "client/named/deleted.h"
#include "proto/policy.h"

static bool contains(struct bytes ids, const uint8_t *id)
{
    for (size_t at = 0; at < ids.size; at += ID_SIZE) {
        if (id_equal(ids.data + at, id)) {
            return true;
        }
    }
    return false;
}

/* A record's id follows its name, so it may also be that of an earlier deleted key. */
static bool is_discarded(struct bytes ids, const struct inventory_item *item)
{
    struct key_state k;
    if (item->head->kind == STORED_KEY_STATE && item->kind != STORED_CERTIFICATE) {
        return key_state_decode(buf_bytes(&item->head->value), &k) == ERR_OK &&
               contains(ids, k.instance);
    }
    return contains(ids, stored_is_record(item->kind) ? item->head->id : item->id);
}

static enum err discard_in(void *arg, const struct keyring_visit *k)
{
    const struct bytes ids = *(const struct bytes *)arg;
    const struct record_store *s = &(struct record_store){ k->client, k->id };
    DELETED_SET_SCOPED d = { 0 };
    struct ringkeep_policies policies;
    TRY((enum err)ringkeep_policies(s->client, s->keyring_id, &policies));
    if (policies.effective[POLICY_KEY_GRACE_DAYS] == 0) {
        return ERR_OK;
    }
    TRY(named_deleted_read_some(s, (struct deleted_filter){ .recent = LIMIT_DELETED_GROUP }, &d));
    DELETED_EACH (&d, item) {
        if (is_discarded(ids, item)) {
            TRY(named_deleted_purge(s, &d, item));
        }
    }
    return ERR_OK;
}

enum err named_discard(const struct record_store *s, struct bytes ids)
{
    return client_each_keyring(s->client, s->keyring_id, KEYRINGS_REACHABLE, discard_in, &ids);
}
