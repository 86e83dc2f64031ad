/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a listing from one login to the next, and decides when it may answer a search. */
#include "client/pkcs11/object/reuse.h"

#include <string.h>

#include "base/clock.h"
#include "client/link/call.h"
#include "client/link/catalogue.h"
#include "client/route.h"
#include "client/search.h"
#include "proto/key/search.h"
#include "proto/policy.h"

#define REUSE_OBJECTS 4096u /* a longer listing takes too long to scan */

void p11_reuse_drop(struct p11_slot *slot)
{
    client_catalogue_drop(slot->reuse.listing);
    slot->reuse = (struct p11_reuse){ 0 };
}

/* A listing without a login has no serial, and neither has that of an HA group. */
static bool is_reusable(const struct client_catalogue *k)
{
    return k != NULL && k->serial != 0 && k->record != 0 && k->count <= REUSE_OBJECTS;
}

/* Each write or login of this client raises its index. */
static bool is_current(const struct p11_reuse *r)
{
    if (r->cluster == NULL || clock_boot_ms(clock_system()) >= r->confirmed_ms + P11_REUSE_MS) {
        return false;
    }
    client_lock(r->cluster);
    const bool same = r->cluster->index == r->index &&
                      memcmp(r->cluster->recovery_epoch, r->listing->recovery_epoch, ID_SIZE) == 0;
    client_unlock(r->cluster);
    return same;
}

uint64_t p11_reuse_index(const struct p11_slot *slot)
{
    return is_current(&slot->reuse) ? slot->reuse.index : 0;
}

void p11_reuse_logout(struct p11_slot *slot)
{
    struct p11_reuse kept = slot->reuse;
    if (is_reusable(slot->snapshot)) {
        kept = (struct p11_reuse){ .listing = slot->snapshot, .role = slot->role };
    }
    kept.listing = client_catalogue_share(kept.listing);
    p11_slot_logout(slot, !is_current(&slot->reuse));
    p11_reuse_drop(slot);
    slot->reuse = kept;
}

/* Confirms the listing if the login's reply shows that the keyring is unchanged. */
static void confirm_by_login(struct p11_reuse *r, const uint8_t keyring_id[ID_SIZE])
{
    client_lock(r->cluster);
    const struct client_keyring *k = client_keyring_find(r->cluster, keyring_id, false);
    if (k != NULL && k->login.view.changed == r->changed &&
        k->login.view.record == r->listing->record) {
        r->index = k->login.view.index;
        r->confirmed_ms = clock_boot_ms(clock_system());
    }
    client_unlock(r->cluster);
}

int p11_reuse_login(struct p11_slot *slot, const struct client_credentials *with)
{
    struct p11_reuse *r = &slot->reuse;
    const int e = (int)client_login_to(p11_client(), slot->info.keyring_id, with);
    p11_lock();
    r->confirmed_ms = 0;
    if (e != 0 || with->role != r->role) {
        p11_reuse_drop(slot);
    } else if (r->cluster != NULL) {
        confirm_by_login(r, slot->info.keyring_id);
    }
    p11_unlock();
    return e;
}

/* Returns NULL if nothing matches, because only the cluster may report an object as missing. */
static struct client_catalogue *recall(const struct p11_reuse *r, struct bytes wanted)
{
    if (!search_names_a_key(wanted) || !is_current(r)) {
        return NULL;
    }
    struct client_catalogue *found = client_catalogue_make();
    if (found == NULL || client_select(r->listing, wanted, found) != ERR_OK || found->count == 0) {
        client_catalogue_drop(found);
        return NULL;
    }
    found->changed = r->changed;
    found->record = r->listing->record;
    return found;
}

/* The slot's own flag may be older than the listing. */
bool p11_reuse_allowed(const struct p11_slot *slot)
{
    struct ringkeep_policies policies;
    return ringkeep_policies_within(p11_client(), slot->info.keyring_id, &policies, NULL,
                                    LIMIT_READ_BARRIER_MS) == 0 &&
           policies.effective[POLICY_STRICT] == POLICY_STRICT_NONE;
}

/* Asks the cluster, whose reply also shows whether the keyring has changed since the listing. */
static enum err ask_and_confirm(struct p11_slot *slot,
                                const struct p11_reuse *r,
                                const struct ringkeep_filter *filter,
                                struct client_catalogue **found)
{
    struct ringkeep_client *cluster = client_route(p11_client(), slot->info.keyring_id);
    const uint64_t index = client_call_index(cluster); /* the reply is at least this new */
    TRY((enum err)ringkeep_look_up(p11_client(), slot->info.keyring_id, filter, found));
    bool usable = (*found)->changed <= r->listing->index && (*found)->record == r->listing->record;
    if (usable && r->cluster == NULL) {
        /* With STC, each login must learn the generations itself (client/stc/known.h). */
        usable = !cluster->config.stc && p11_reuse_allowed(slot);
    }
    p11_lock();
    if (!usable) {
        p11_reuse_drop(slot);
    } else if (slot->reuse.listing == r->listing) {
        slot->reuse.cluster = cluster;
        slot->reuse.confirmed_ms = clock_boot_ms(clock_system());
        slot->reuse.index = index;
        slot->reuse.changed = (*found)->changed;
    }
    p11_unlock();
    return ERR_OK;
}

int p11_reuse_look_up(struct p11_slot *slot,
                      const struct ringkeep_filter *filter,
                      struct client_catalogue **found)
{
    struct p11_reuse r = { 0 };
    p11_lock();
    if (slot->logged_in) {
        r = slot->reuse;
        r.listing = client_catalogue_share(r.listing);
    }
    p11_unlock();
    if (r.listing == NULL) {
        return ringkeep_look_up(p11_client(), slot->info.keyring_id, filter, found);
    }
    enum err e = ERR_OK;
    *found = NULL;
    if (!filter->confirm) {
        *found = recall(&r, bytes_of(filter->attributes, filter->attributes_size));
    }
    if (*found == NULL) {
        e = ask_and_confirm(slot, &r, filter, found);
    }
    client_catalogue_drop(r.listing);
    return (int)e;
}
