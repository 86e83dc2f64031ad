/* SPDX-License-Identifier: Apache-2.0 */
/* Secure transport mode: the state's slots are sealed under a key derived from the MTK and the
 * transport string, in place of the MTK.
 *
 *   S             128 random bits as 32 lower-case hexadecimal digits
 *   K             HK(S, MTK, "transport", "", 32); replaces the MTK for both state slots
 *   verification  HK(K, "", "transport-check", SHA-256(body), 8)
 *
 * After a crash between the two slots, in either direction, one opens under K and recovery
 * completes. */
#include <stdio.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/tamper/tamper.h"

static enum err derive(const uint8_t mtk[CRYPT_KEY], const char *string, uint8_t out[CRYPT_KEY])
{
    return crypt_hk(bytes_of_text(string), bytes_of(mtk, CRYPT_KEY), "transport", bytes_of(NULL, 0),
                    out, CRYPT_KEY);
}

static enum err put_verification(const uint8_t key[CRYPT_KEY],
                                 const struct keymgr_state *s,
                                 struct control *m)
{
    SECRET_SCOPED body = { 0 };
    uint8_t hash[DIGEST_SIZE], check[8];
    char hex[2 * sizeof check + 1];
    TRY(keymgr_state_encode(s, &body));
    const struct bytes all = secret_bytes(&body);
    digest_sha256(&all, 1, hash);
    TRY(crypt_hk(bytes_of(key, CRYPT_KEY), bytes_of(NULL, 0), "transport-check",
                 bytes_of(hash, sizeof hash), check, sizeof check));
    (void)hex_from(bytes_of(check, sizeof check), hex);
    bytes_wipe(m->text, sizeof m->text);
    (void)snprintf(m->text, sizeof m->text, "%.4s-%.4s-%.4s-%.4s", hex, hex + 4, hex + 8, hex + 12);
    return ERR_OK;
}

enum err transport_seal(struct keymgr *k, struct control *m)
{
    SECRET_SCOPED key = { 0 };
    TRY(secret_alloc(&key, CRYPT_KEY));
    TRY(derive(k->slots.mtk, m->text, key.data));
    keymgr_events_close(k); /* first, because it may advance the latest time in the state */
    k->broken = true;
    TRY(put_verification(key.data, &k->state, m));
    memcpy(k->slots.mtk, key.data, CRYPT_KEY);
    k->slots.mirrored = false; /* neither file opens under this key yet */
    return keymgr_slots_store(&k->slots, &k->state);
}

struct recovery {
    struct keymgr_slots sealed;
    struct keymgr_state state;
};

static enum err recover(struct keymgr_slots *slots, struct control *m, struct recovery *x)
{
    x->sealed = *slots;
    TRY(derive(slots->mtk, m->text, x->sealed.mtk));
    const enum err e = keymgr_slots_load(&x->sealed, &x->state);
    if (e == ERR_CORRUPT) {
        if (keymgr_slots_load(slots, &x->state) == ERR_OK) {
            return ERR_WRONG_STATE;
        }
        return ERR_PIN_INCORRECT;
    }
    TRY(e);
    TRY(put_verification(x->sealed.mtk, &x->state, m));
    slots->sequence = x->sealed.sequence;
    slots->damaged = x->sealed.damaged;
    slots->mirrored = false;
    return keymgr_slots_store(slots, &x->state);
}

enum err transport_recover(struct keymgr_slots *slots, struct control *m)
{
    SECRET_SCOPED memory = { 0 };
    TRY(secret_alloc(&memory, sizeof(struct recovery)));
    struct recovery *x = (void *)memory.data;
    const enum err e = recover(slots, m, x);
    keymgr_floors_clear(&x->state.floors);
    return e;
}
