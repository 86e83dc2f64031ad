/* SPDX-License-Identifier: Apache-2.0 */
/* Caches the keyrings' annexes in their floors, within LIMIT_ANNEX_CACHE bytes. */
#include "hsm-sim/core/state/annexes.h"

#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/memory.h"

enum err keymgr_annex_keep(struct keymgr *k, struct keymgr_floor *f, const struct record *r)
{
    struct keymgr_floors *t = &k->state.floors;
    keymgr_floors_drop_annex(t, f);
    if (r->annex.size == 0) {
        return ERR_OK;
    }
    while (t->annex_bytes + r->annex.size > LIMIT_ANNEX_CACHE) {
        keymgr_floors_drop_annex(t, keymgr_floors_at(t, t->annex_turn));
        t->annex_turn = (t->annex_turn + 1) % t->count;
    }
    TRY(secret_alloc(&f->annex, r->annex.size));
    memcpy(f->annex.data, r->annex.data, r->annex.size);
    t->annex_bytes += r->annex.size;
    return ERR_OK;
}

enum err keymgr_annex_of(struct keymgr *k,
                         const struct keymgr_handle *h,
                         enum annex_type type,
                         struct bytes *out)
{
    *out = bytes_of("", 0);
    if ((h->annex & ANNEX_BIT(type)) == 0) {
        return ERR_OK;
    }
    const struct keymgr_floor *f = keymgr_floor_find(&k->state, h->ticket.keyring_id);
    if (f != NULL && f->annex.size > 0) {
        *out = annex_find(secret_bytes(&f->annex), type);
    }
    REQUIRE(out->size > 0, ERR_LOGIN_REQUIRED);
    return ERR_OK;
}

void keymgr_annexes_clear(struct keymgr *k)
{
    for (unsigned i = 0; i < k->state.floors.count; i++) {
        keymgr_floors_drop_annex(&k->state.floors, keymgr_floors_at(&k->state.floors, i));
    }
    for (unsigned i = 0; i < LIMIT_MODULE_CACHE; i++) { /* module code that the annexes refer to */
        secret_drop(&k->module_code[i]);
    }
}
