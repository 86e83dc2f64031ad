/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes a named key with all its versions. */
#include <string.h>

#include "client/base/text.h"
#include "client/entry/entry.h"
#include "client/named/change.h"
#include "client/named/shared.h"
#include "client/transaction.h"

enum err named_select_versions(struct named_change *x, uint32_t last)
{
    const struct entry_store entries = { .client = x->store.client,
                                         .keyring_id = x->store.keyring_id };
    inventory_drop(&x->selected);
    const enum err e = named_gather_versions(&x->store, x->name, 1, last, &x->selected);
    REQUIRE(e != ERR_NOTFOUND, ERR_CONFLICT);
    TRY(e);
    TRY(named_check_unshared(&x->store, &x->selected, x->name));
    TRY(entry_spare_issuers(&entries, &x->selected));
    TRY(named_destroy_prepare(&x->store, &x->selected, &x->grant));
    return named_spare_revocations(&x->store, &x->selected);
}

static enum err destroy_item(void *arg, const struct inventory_item *item)
{
    const struct named_change *x = arg;
    return record_destroy(&x->store, &x->record, item->id);
}

static enum err destroy_key(struct named_change *x, struct named_key *k)
{
    const struct ringkeep_record record = named_record(k);
    TRY(named_keep_unshared(&x->store, &x->selected, x->name));
    TRY(named_destroy_items(&x->store, &x->selected, destroy_item, x));
    return (enum err)ringkeep_record_delete(x->store.client, x->store.keyring_id, &record);
}

enum err named_remove_unfinished(struct named_change *x, struct named_key *k)
{
    if (!k->deleting) { /* its writer can add objects until the record changes */
        k->deleting = true;
        TRY(named_change_save(x, k));
    }
    TRY(named_select_versions(x, UINT32_MAX));
    const struct named_writes writes = { .build = destroy_key,
                                         .objects = x->selected.count,
                                         .if_large = TRANSACTION_SINGLY };
    return named_change_commit(x, k, &writes);
}

struct deletion {
    bool marked;
    uint8_t instance[ID_SIZE]; /* of the key that was marked */
};

static enum err mark_deleting(struct named_change *x, struct named_key *k)
{
    struct deletion *d = x->arg;
    k->deleting = true;
    TRY(named_change_save(x, k));
    d->marked = true;
    memcpy(d->instance, k->instance, ID_SIZE);
    return ERR_OK;
}

static enum err destroy_usable(struct named_change *x, struct named_key *k)
{
    if (!transaction_is_staging(&x->store)) {
        TRY(named_select_versions(x, UINT32_MAX)); /* now that the mark stops other writers */
        return destroy_key(x, k);
    }
    /* A rotation in an HA group stores the version before it changes the record. */
    const struct ringkeep_named_version next = named_version(k, k->shown.latest_version + 1);
    const uint8_t *const parts[] = { next.key_id, next.hmac_id };
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (inventory_find(&x->selected, parts[i]) == NULL) {
            TRY(transaction_require(&x->store, parts[i], false));
        }
    }
    return destroy_key(x, k);
}

static enum err try_deletion(struct named_change *x, struct named_key *k)
{
    const struct deletion *d = x->arg;
    if (d->marked && !id_equal(d->instance, k->instance)) {
        return ERR_OK; /* another caller completed the deletion */
    }
    /* Its single writes are unconditional, and would go on to store versions without a record. */
    TRY(named_check_not_returning(k));
    if (named_is_usable(k) && !k->shown.settings.deletion_allowed) {
        client_text_set(
            "deletion is not allowed for this key: allow it in the key's configuration");
        return ERR_PROHIBITED;
    }
    if (!named_is_usable(k)) {
        REQUIRE(k->shown.revision != 0, ERR_NOTFOUND);
        return named_remove_unfinished(x, k);
    }
    TRY(named_select_versions(x, UINT32_MAX));
    const struct named_writes writes = { .mark = mark_deleting,
                                         .build = destroy_usable,
                                         .undo = named_change_save,
                                         .objects = x->selected.count,
                                         .if_large = TRANSACTION_SINGLY };
    return named_change_commit(x, k, &writes);
}

int ringkeep_named_delete(struct ringkeep_client *c, const uint8_t keyring_id[16], const char *name)
{
    struct deletion d = { .marked = false };
    struct named_change x = { .store = { c, keyring_id }, .name = name, .arg = &d };
    return (int)named_change_run(&x, try_deletion, NULL);
}
