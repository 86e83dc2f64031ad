/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which guards a replacement key inherits, and seals them into it. */
#include "gateway/kmip/guards.h"

#include "client/link/internal.h"
#include "client/named/restrict.h"
#include "proto/key/way.h"

/* The gateway itself makes a compromised key decrypt-only, and ReKey is how its client recovers. */
static uint32_t inherited_from(const struct kmip_object *old)
{
    const uint32_t passed = old->guards & way_guards(WAY_REKEY, WAY_IS_INHERITED);
    if (kmip_number(&old->list, ATTR_STATE) == KMIP_COMPROMISED) {
        return passed & ~(uint32_t)RESTRICTION_DECRYPT_ONLY;
    }
    return passed;
}

enum err kmip_guards_read(struct kmip_call *c, const struct kmip_object *old, uint32_t *out)
{
    KMIP_OBJECT_SCOPED now = { 0 };
    char text[RESTRICTION_TEXT];
    TRY(transaction_claim(&(struct record_store){ c->client, c->keyring }, old->id, NULL));
    TRY(kmip_load(c, old->id, RINGKEEP_LINEARIZABLE, &now));
    *out = inherited_from(&now);
    if (*out == 0) {
        return ERR_OK;
    }
    if (ringkeep_login_role(c->client, c->keyring) != RINGKEEP_ROLE_KRCO) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "the key is %s, and only a gateway that logs in as the KRCO can pass that "
                         "on to a new key",
                         restriction_text(*out, *out, text));
    }
    return ERR_OK;
}

enum err kmip_guards_give(struct kmip_call *c, const struct kmip_object *o, uint32_t guards)
{
    const struct record_store store = { c->client, c->keyring };
    struct restrict_request q = { .object_id = o->id };
    const uint32_t added = restriction_stricter(o->guards, guards) & ~o->guards;
    if (added == 0) {
        return ERR_OK;
    }
    q.change.state.flags = added;
    q.change.parts = (added & RESTRICTION_USE) != 0 ? added | RESTRICTION_USE : added;
    return named_restrict(&store, q, RINGKEEP_STATE_UNCHANGED, RINGKEEP_PROTECTION_UNCHANGED);
}

enum err kmip_guards_withdraw(struct kmip_call *c, const struct kmip_object *o)
{
    return (enum err)ringkeep_restrict(c->client, c->keyring, o->id, RINGKEEP_STATE_UNCHANGED,
                                       RINGKEEP_PROTECTION_OFF);
}
