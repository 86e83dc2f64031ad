/* SPDX-License-Identifier: Apache-2.0 */
/* Reseals keyring records under the primary SMK. This needs no login, so version and content stay
 * unchanged: a daemon must not be able to make an old record look new. Key manager thread. */
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/shares.h"
#include "hsm-sim/core/state/time.h"

enum err keymgr_rollover_record(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct bytes *in = call->request->section;
    RECORD_SCOPED r = { 0 };
    SMK_SHARES_SCOPED shares = { 0 };
    struct smk_pruned pruned;
    uint8_t sealed[LIMIT_RECORD];
    size_t size = 0;
    if (k->set.generation == 0) {
        return ERR_NO_ROLLOVER;
    }
    TRY(keymgr_record_open(k, in[CORE_IN(ROLLOVER_RECORD, record)], &r));
    TRY(keymgr_shares_of_record(k, &r, &shares));
    smk_shares_prune(&shares, in[CORE_IN(ROLLOVER_RECORD, needed)], keymgr_now_s(k), &pruned);
    TRY(smk_shares_store(&shares, k->smk_id, &r));
    TRY(record_seal(&r, &k->opener[SMK_RECORD], sealed, &size));
    keymgr_out_put(out, sealed, size);
    keymgr_out_put(out, pruned.dropped, (size_t)pruned.count * ID_SIZE);
    out->number = pruned.review_s;
    return ERR_OK;
}

enum err keymgr_rollover_backup(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_backup *b = &k->runs.backup;
    RECORD_SCOPED r = { 0 };
    SMK_SHARES_SCOPED shares = { 0 };
    (void)out;
    TRY(keymgr_shares_of_backup(k, call->request->section[CORE_IN(ROLLOVER_BACKUP, record)], &r,
                                &shares));
    b->shares = shares;
    b->until_ms = clock_boot_ms(k->clock) + UINT64_C(1000) * LIMIT_RESTORE_S;
    memcpy(b->keyring_id, r.owner_id, ID_SIZE);
    return ERR_OK;
}
