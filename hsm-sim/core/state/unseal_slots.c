/* SPDX-License-Identifier: Apache-2.0 */
/* Wraps CUK for the core's unseal keys, and unwraps it. */
#include "hsm-sim/core/state/unseal_slots.h"

#include <string.h>

#include "base/crypt/hybrid.h"
#include "base/wipe.h"

struct slot {
    uint8_t proved, boxed;
    uint8_t id[UNSEAL_KEY_ID], public_key[32], share[32];
    uint8_t cuk[CRYPT_KEY], tag[CRYPT_TAG];
};
struct slots {
    unsigned count;
    struct slot slot[CORE_UNSEAL_KEYS];
};
_Static_assert(sizeof(struct slot[CORE_UNSEAL_KEYS]) ==
                   sizeof((struct keymgr_sections *)0)->of_UNSEAL_KEYS,
               "the slots fill their section");

static const uint8_t zero_nonce[CRYPT_NONCE]; /* safe because each share gives a new key */

static struct slots slots_of(const struct keymgr_state *s)
{
    const struct bytes section = keymgr_section_get(s, KEYMGR_SECTION_UNSEAL_KEYS);
    struct slots all = { .count = (unsigned)(section.size / sizeof(struct slot)) };
    memcpy(all.slot, section.data, section.size);
    return all;
}

static void put(struct keymgr_state *s, const struct slot *first, unsigned count)
{
    keymgr_section_set(s, KEYMGR_SECTION_UNSEAL_KEYS, bytes_of(first, count * sizeof *first));
}

static bool is_due(const struct slot *slot)
{
    return !slot->proved || slot->boxed;
}

static enum err derive(const struct keymgr_state *s,
                       const uint8_t key[UNSEAL_KEY_SIZE],
                       struct bytes salt,
                       const char *label,
                       uint8_t out[CRYPT_KEY])
{
    return crypt_hk(bytes_of(key, UNSEAL_KEY_SIZE), salt, label, bytes_of(s->core_id, ID_SIZE), out,
                    CRYPT_KEY);
}

static enum err derive_private(const struct keymgr_state *s,
                               const uint8_t key[UNSEAL_KEY_SIZE],
                               uint8_t out[32])
{
    return derive(s, key, bytes_of(NULL, 0), "unseal-key-private", out);
}

static enum err derive_wrapping_key(const struct keymgr_state *s,
                                    const struct slot *slot,
                                    const uint8_t key[UNSEAL_KEY_SIZE],
                                    uint8_t out[CRYPT_KEY])
{
    if (!slot->boxed) {
        return derive(s, key, bytes_of(slot->share, sizeof slot->share), "unseal-key-wrap", out);
    }
    KEY_SCOPED(private_key);
    const struct hybrid_use use = { "unseal-key-wrap", bytes_of(s->core_id, ID_SIZE) };
    TRY(derive_private(s, key, private_key));
    return hybrid_receive((struct hybrid_private){ private_key, NULL }, slot->share, &use, out);
}

static enum err wrap(const struct keymgr_state *s,
                     const uint8_t wrapping_key[CRYPT_KEY],
                     const uint8_t cuk[CRYPT_KEY],
                     struct slot *slot)
{
    return xaes_seal_once(wrapping_key, zero_nonce, bytes_of(s->cluster_id, ID_SIZE),
                          bytes_of(cuk, CRYPT_KEY), slot->cuk, slot->tag);
}

static enum err make(const struct keymgr_state *s,
                     const uint8_t key[UNSEAL_KEY_SIZE],
                     const uint8_t cuk[CRYPT_KEY],
                     struct slot *out)
{
    KEY_SCOPED(private_key);
    KEY_SCOPED(wrapping_key);
    *out = (struct slot){ 0 };
    TRY(unseal_key_derive_id(key, s->core_id, out->id));
    TRY(derive_private(s, key, private_key));
    TRY(x25519_public(private_key, out->public_key));
    TRY(crypt_random(out->share, sizeof out->share));
    TRY(derive_wrapping_key(s, out, key, wrapping_key));
    return wrap(s, wrapping_key, cuk, out);
}

static enum err find(const struct keymgr_state *s,
                     const struct slots *all,
                     const uint8_t key[UNSEAL_KEY_SIZE],
                     unsigned *at)
{
    uint8_t id[UNSEAL_KEY_ID];
    REQUIRE(all->count > 0, ERR_NOTFOUND);
    TRY(unseal_key_derive_id(key, s->core_id, id));
    for (*at = 0; *at < all->count; ++*at) {
        if (memory_equal(all->slot[*at].id, id, sizeof id)) {
            return ERR_OK;
        }
    }
    return ERR_WRONG_KEY;
}

enum err unseal_slots_add(struct keymgr_state *s,
                          const uint8_t key[UNSEAL_KEY_SIZE],
                          const uint8_t cuk[CRYPT_KEY])
{
    struct slots all = slots_of(s);
    const unsigned kept = all.count > 0 && all.slot[0].proved;
    TRY(make(s, key, cuk, &all.slot[kept]));
    const bool repeated = kept && memory_equal(all.slot[0].id, all.slot[1].id, UNSEAL_KEY_ID);
    put(s, all.slot, repeated ? 1 : kept + 1);
    return ERR_OK;
}

enum err unseal_slots_open(const struct keymgr_state *s,
                           const uint8_t key[UNSEAL_KEY_SIZE],
                           uint8_t cuk[CRYPT_KEY])
{
    KEY_SCOPED(wrapping_key);
    const struct slots all = slots_of(s);
    unsigned at = 0;
    TRY(find(s, &all, key, &at));
    const struct slot *slot = &all.slot[at];
    TRY(derive_wrapping_key(s, slot, key, wrapping_key));
    const enum err e = xaes_unseal_once(wrapping_key, zero_nonce, bytes_of(s->cluster_id, ID_SIZE),
                                        bytes_of(slot->cuk, CRYPT_KEY), slot->tag, cuk);
    return e == ERR_BAD_TAG ? ERR_WRONG_KEY : e;
}

enum err unseal_slots_prove(struct keymgr_state *s,
                            const uint8_t key[UNSEAL_KEY_SIZE],
                            const uint8_t cuk[CRYPT_KEY],
                            bool *changed)
{
    struct slots all = slots_of(s);
    unsigned at = 0;
    TRY(find(s, &all, key, &at));
    *changed = is_due(&all.slot[at]);
    if (*changed) {
        TRY(make(s, key, cuk, &all.slot[at]));
        all.slot[at].proved = 1;
        put(s, &all.slot[at], all.count - at);
    }
    return ERR_OK;
}

enum err unseal_slots_follow(struct keymgr_state *s, const uint8_t cuk[CRYPT_KEY])
{
    KEY_SCOPED(ephemeral);
    KEY_SCOPED(wrapping_key);
    const struct hybrid_use use = { "unseal-key-wrap", bytes_of(s->core_id, ID_SIZE) };
    struct slots all = slots_of(s);
    for (struct slot *slot = all.slot; slot < all.slot + all.count; slot++) {
        slot->boxed = 1;
        TRY(crypt_random(ephemeral, sizeof ephemeral));
        TRY(hybrid_send((struct hybrid_public){ slot->public_key, NULL }, ephemeral, &use,
                        slot->share, wrapping_key));
        TRY(wrap(s, wrapping_key, cuk, slot));
    }
    put(s, all.slot, all.count);
    return ERR_OK;
}

unsigned unseal_slots_clear(struct keymgr_state *s)
{
    const unsigned count = slots_of(s).count;
    keymgr_section_set(s, KEYMGR_SECTION_UNSEAL_KEYS, bytes_of(NULL, 0));
    return count;
}

void unseal_slots_put_status(const struct keymgr_state *s, struct core_status *out)
{
    const struct slots all = slots_of(s);
    for (unsigned i = 0; i < all.count; i++) {
        memcpy(out->unseal_key[i], all.slot[i].id, UNSEAL_KEY_ID);
        out->unseal_key_due |= (uint8_t)(is_due(&all.slot[i]) << i);
    }
}
