/* SPDX-License-Identifier: Apache-2.0 */
/* Expires quorum requests, and voids activations after a downtime. */
#include "hsm-sim/limits.h"
#include "hsm-sim/core/ped/internal.h"

void ped_sweep(struct keymgr *k, uint64_t now_ms)
{
    for (unsigned i = 0; i < LIMIT_PED_REQUESTS; i++) {
        const struct ped_pending *p = (const void *)k->ped.pending[i].data;
        if (p != NULL && (p->until_ms <= now_ms || p->life != k->wipe_count)) {
            secret_drop(&k->ped.pending[i]);
        }
    }
}

static uint64_t stored_from_s(const struct keymgr *k)
{
    const struct bytes from = keymgr_section_get(&k->state, KEYMGR_SECTION_ACTIVATIONS);
    if (from.size != 8) {
        return 0;
    }
    return get_u64(from.data);
}

void ped_started(struct keymgr *k, uint64_t last_alive_s)
{
    const bool tampered = keymgr_section_get(&k->state, KEYMGR_SECTION_TAMPER).size > 0;
    const bool lapsed = tampered || k->started_s > last_alive_s + LIMIT_PED_DOWNTIME_S;
    if (lapsed && k->state.state >= CORE_MEMBER) {
        k->ped.activations_from_s = k->started_s;
    } else {
        k->ped.activations_from_s = stored_from_s(k);
    }
}

enum err ped_keep_voided(struct keymgr *k)
{
    uint8_t from[8];
    if (k->ped.activations_from_s > k->started_s) { /* the HSM SO has set the clock back */
        k->ped.activations_from_s = k->started_s;
    }
    if (k->ped.activations_from_s == stored_from_s(k)) {
        return ERR_OK;
    }
    put_u64(from, k->ped.activations_from_s);
    keymgr_section_set(&k->state, KEYMGR_SECTION_ACTIVATIONS, bytes_of(from, sizeof from));
    return keymgr_store(k);
}
