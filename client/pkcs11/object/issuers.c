/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a slot's list of certificates between searches by subject. */
#include "client/pkcs11/object/issuers.h"

#include "base/clock.h"
#include "client/link/call.h"
#include "client/link/catalogue.h"
#include "client/pkcs11/object/reuse.h"
#include "client/route.h"

void p11_issuers_drop(struct p11_slot *slot)
{
    client_catalogue_drop(slot->issuers.list);
    slot->issuers = (struct p11_issuers){ .drops = slot->issuers.drops + 1 };
}

/* Replaces *list if the keyring has changed. A lookup that matches nothing reports that. */
static CK_RV update_list(struct p11_session *s,
                         const struct ringkeep_filter *filter,
                         struct client_catalogue **list)
{
    const struct ringkeep_filter nothing = { .object_id = s->slot->info.keyring_id,
                                             .confirm = filter->confirm,
                                             .local = !filter->confirm };
    if (*list != NULL) {
        struct client_catalogue *now = NULL;
        const CK_RV rv = p11_objects_lookup(s, &nothing, &now);
        const bool same =
            now != NULL && now->changed == (*list)->changed && now->record == (*list)->record;
        client_catalogue_drop(now);
        if (rv != CKR_OK || same) {
            return rv;
        }
    }
    client_catalogue_drop(*list);
    return p11_objects_lookup(s, filter, list);
}

static uint64_t record_of(const struct p11_slot *slot, const struct client_catalogue *list)
{
    p11_lock();
    const struct client_catalogue *source = list != NULL ? list : slot->snapshot;
    const uint64_t record = source != NULL ? source->record : 0;
    p11_unlock();
    return record;
}

/* Stores the result, unless a login, a logout or another search has overtaken it. Only a repeated
 * search reads the policies, so that a single one costs no additional request. */
static void keep(struct p11_slot *slot, struct p11_issuers next)
{
    const uint64_t record = record_of(slot, next.list);
    next.until_ms = clock_boot_ms(clock_system()) + P11_REUSE_MS;
    if (record == 0 || record != next.record) {
        next.record = record;
        next.policy_read = next.reusable = false;
    } else if (!next.policy_read) {
        next.policy_read = true;
        next.reusable = p11_reuse_allowed(slot);
    }
    p11_lock();
    if (next.drops == slot->issuers.drops) {
        p11_issuers_drop(slot);
        next.drops = slot->issuers.drops;
        next.list = client_catalogue_share(next.list);
        slot->issuers = next;
    }
    p11_unlock();
}

CK_RV p11_issuers_look_up(struct p11_session *s,
                          const struct ringkeep_filter *filter,
                          struct client_catalogue **found)
{
    const uint8_t *keyring_id = s->slot->info.keyring_id;
    if (client_is_virtual(p11_client(), keyring_id)) { /* a group has no common log index */
        return p11_objects_lookup(s, filter, found);
    }
    const uint64_t index = client_call_index(client_route(p11_client(), keyring_id));
    p11_lock();
    struct p11_issuers known = s->slot->issuers;
    *found = client_catalogue_share(known.list);
    p11_unlock();
    if (!filter->confirm && known.reusable && known.index == index &&
        clock_boot_ms(clock_system()) < known.until_ms) {
        return CKR_OK;
    }
    P11_TRY(update_list(s, filter, found));
    known.list = *found;
    known.index = index;
    keep(s->slot, known);
    return CKR_OK;
}
