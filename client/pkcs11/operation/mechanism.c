/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the mechanism list: the core's mechanisms that the keyring's policies allow and all
 * members support, plus those that involve no secret and run in this module. */
#include "client/pkcs11/object/rule.h"

#include <string.h>

#include "client/pkcs11/refusal.h"
#include "client/include/ringkeep_pkcs11.h"
#include "proto/key/mechanism_policy.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/policy.h"

static const struct {
    CK_MECHANISM_TYPE type;
    enum digest_kind kind;
} digests[] = {
#define DIGEST(name, ...) { CKM_##name, DIGEST_##name },
#define BARE_DIGEST DIGEST
#include "base/crypt/digest.def"
};
#define DIGESTS (sizeof(digests) / sizeof(digests[0]))

bool p11_mechanism_digest(CK_MECHANISM_TYPE type, enum digest_kind *out)
{
    for (size_t i = 0; i < DIGESTS; i++) {
        if (digests[i].type == type) {
            *out = digests[i].kind;
            return true;
        }
    }
    return false;
}

/* Alternative mechanism numbers, each with the number that the core uses. */
static const struct {
    CK_MECHANISM_TYPE type, own;
} aliases[] = {
    { CKM_AES_KEY_WRAP_PAD, CKM_AES_KEY_WRAP_KWP }, /* RFC 5649, as SoftHSM calls it */
    { CKM_HKDF_DATA, CKM_HKDF_DERIVE },             /* object/derived_data.c */
};
#define ALIASES (sizeof(aliases) / sizeof(aliases[0]))

CK_MECHANISM_TYPE p11_mechanism_canonical(CK_MECHANISM_TYPE type)
{
    for (size_t i = 0; i < ALIASES; i++) {
        if (aliases[i].type == type) {
            return aliases[i].own;
        }
    }
    return type;
}

/* -- filtering by keyring policy -- */

static const struct p11_bounds nothing = { 0, 0 }, everything = { UINT64_MAX, UINT32_MAX };

static CK_FLAGS allowed_uses(const struct mechanism_row *row, struct p11_bounds b)
{
    if ((mechanism_needs(row->number) & ~b.abilities) != 0) {
        return 0;
    }
    return mechanism_policy_uses(row, b.policies);
}

static bool is_curve(CK_KEY_TYPE type)
{
    return type == CKK_EC || type == CKK_EC_EDWARDS || type == CKK_EC_MONTGOMERY;
}

bool p11_mechanism_info(CK_MECHANISM_TYPE type, struct p11_bounds bounds, CK_MECHANISM_INFO *out)
{
    enum digest_kind kind;
    const struct mechanism_row *row = mechanism_find(p11_mechanism_canonical(type));
    if (row != NULL) {
        const CK_FLAGS uses = allowed_uses(row, bounds);
        /* pkcs11-tool --test skips signatures of mechanisms without CKF_HW. */
        *out =
            (CK_MECHANISM_INFO){ p11_ulong(row->minimum), p11_ulong(row->maximum), uses | CKF_HW };
        if (is_curve(row->key_type[0])) {
            out->flags |= CKF_EC_F_P | CKF_EC_NAMEDCURVE | CKF_EC_UNCOMPRESS;
        }
        return uses != 0;
    }
    if (type == CKM_RINGKEEP_MODULE) { /* not listed, because it works only with a bound key */
        *out = (CK_MECHANISM_INFO){ 0, 0, CKF_HW | CKF_SIGN };
        return true;
    }
    if (!p11_mechanism_digest(type, &kind)) {
        return false;
    }
    *out = (CK_MECHANISM_INFO){ 0, 0, CKF_DIGEST }; /* no CKF_HW: computed in this process */
    return true;
}

size_t p11_mechanism_list(struct p11_bounds bounds, CK_MECHANISM_TYPE out[P11_MAX_MECHANISMS])
{
    size_t rows = 0, count = 0;
    CK_MECHANISM_INFO info;
    const struct mechanism_row *row = mechanism_rows(&rows);
    for (size_t i = 0; i < rows + ALIASES + DIGESTS && count < P11_MAX_MECHANISMS; i++) {
        if (i < rows) {
            out[count] = p11_ulong(row[i].number);
        } else if (i < rows + ALIASES) {
            out[count] = aliases[i - rows].type;
        } else {
            out[count] = digests[i - rows - ALIASES].type;
        }
        if (p11_mechanism_info(out[count], bounds, &info)) {
            count++;
        }
    }
    return count;
}

/* Fetches the slot's policies and algorithms. Call with the lock, which is released meanwhile. On
 * failure, everything counts as allowed, since the core enforces the policies anyway. */
static void fetch_bounds(struct p11_slot *slot)
{
    struct ringkeep_policies reported = { .effective = { 0 } };
    struct policy_set effective;
    uint32_t abilities = UINT32_MAX;
    p11_busy();
    p11_unlock();
    const int error = ringkeep_policies_within(p11_client(), slot->info.keyring_id, &reported,
                                               &abilities, LIMIT_READ_BARRIER_MS);
    p11_lock();
    p11_idle();
    memcpy(effective.value, reported.effective, sizeof(effective.value));
    slot->bounds =
        error == 0 ? (struct p11_bounds){ policy_bits(&effective), abilities } : everything;
    slot->policies_known = true;
}

struct p11_bounds p11_slot_bounds(struct p11_slot *slot)
{
    if (!slot->policies_known && p11_slot_is_quiet(slot)) {
        slot->bounds = everything;
        slot->policies_known = true;
    } else if (!slot->policies_known) {
        fetch_bounds(slot);
    }
    return slot->bounds;
}

static bool supports(CK_MECHANISM_TYPE type, struct p11_bounds bounds, CK_FLAGS use)
{
    CK_MECHANISM_INFO info;
    return p11_mechanism_info(type, bounds, &info) && (info.flags & use) != 0;
}

bool p11_mechanism_known(CK_MECHANISM_TYPE type)
{
    return supports(type, everything, ~(CK_FLAGS)0);
}

void p11_mechanism_explain(CK_MECHANISM_TYPE type, struct p11_bounds bounds, CK_FLAGS use)
{
    const struct mechanism_row *row = mechanism_find(p11_mechanism_canonical(type));
    for (unsigned n = 0; row != NULL && n < POLICY_NUMBERS; n++) {
        const struct p11_bounds without = { ~(UINT64_C(1) << n), everything.abilities };
        if (!policy_on(bounds.policies, (enum policy)n) &&
            (use & row->flags & ~allowed_uses(row, without)) != 0) {
            p11_reason_add_policy((enum policy)n);
        }
    }
}

/* Call without the lock. Policies are fetched only for mechanisms that depend on them, and again
 * before a refusal in case they have changed. */
bool p11_mechanism_allowed(struct p11_slot *slot, CK_MECHANISM_TYPE type, CK_FLAGS use)
{
    if (!supports(type, everything, use) || supports(type, nothing, use)) {
        return supports(type, everything, use);
    }
    p11_lock();
    const bool known = slot->policies_known;
    bool allowed = supports(type, p11_slot_bounds(slot), use);
    if (!allowed && known) {
        fetch_bounds(slot);
        allowed = supports(type, slot->bounds, use);
    }
    if (!allowed) {
        p11_mechanism_explain(type, slot->bounds, use);
    }
    p11_unlock();
    return allowed;
}

bool p11_mechanism_fits(CK_MECHANISM_TYPE type, CK_KEY_TYPE key_type)
{
    const struct mechanism_row *row = mechanism_find(type);
    return row == NULL || row->key_type[0] == CKK_GENERIC_SECRET || row->key_type[0] == key_type ||
           row->key_type[1] == key_type; /* the core checks the many generic secret types */
}
