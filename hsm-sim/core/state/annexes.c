/* SPDX-License-Identifier: Apache-2.0 */
/* Caches the keyrings' annexes. An entry has the same index as its keyring's floor, and begins with
 * the keyring's id, because floor entries are reused. */
#include "hsm-sim/core/state/annexes.h"

#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/memory.h"

enum err keymgr_annex_keep(struct keymgr *k, const struct keymgr_floor *f, const struct record *r)
{
    struct secret *kept = &k->annex[f - k->state.floor];
    if (r->annex.size == 0) {
        secret_drop(kept);
        return ERR_OK;
    }
    if (kept->size != ID_SIZE + r->annex.size) {
        secret_drop(kept);
        TRY(secret_alloc(kept, ID_SIZE + r->annex.size));
    }
    memcpy(kept->data, r->owner_id, ID_SIZE);
    memcpy(kept->data + ID_SIZE, r->annex.data, r->annex.size);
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
    const struct secret *kept = f == NULL ? NULL : &k->annex[f - k->state.floor];
    if (kept != NULL && kept->size > ID_SIZE && id_equal(kept->data, h->ticket.keyring_id)) {
        *out = annex_find(bytes_of(kept->data + ID_SIZE, kept->size - ID_SIZE), type);
    }
    return out->size > 0 ? ERR_OK : ERR_LOGIN_REQUIRED;
}

void keymgr_annexes_clear(struct keymgr *k)
{
    for (unsigned i = 0; i < LIMIT_KEYRING_FLOORS; i++) {
        secret_drop(&k->annex[i]);
    }
    for (unsigned i = 0; i < LIMIT_MODULE_CACHE; i++) { /* module code that the annexes refer to */
        secret_drop(&k->module_code[i]);
    }
}
