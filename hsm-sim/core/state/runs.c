/* SPDX-License-Identifier: Apache-2.0 */
/* Wipes the state of multi-step operations when they end or expire. */
#include "hsm-sim/core/state/runs.h"
#include "hsm-sim/limits.h"

void keymgr_runs_end_donor(struct keymgr_donor *d)
{
    clone_donor_drop(&d->donor);
    bytes_wipe(d, sizeof *d);
}

void keymgr_runs_end_joiner(struct keymgr_joiner *j)
{
    clone_joiner_drop(&j->joiner);
    bytes_wipe(j, sizeof *j);
}

void keymgr_runs_sweep(struct keymgr_runs *r, uint64_t now_ms)
{
    if (r->draft.until_ms != 0 && now_ms >= r->draft.until_ms) {
        bytes_wipe(&r->draft, sizeof r->draft);
    }
    if (r->backup.until_ms != 0 && now_ms >= r->backup.until_ms) {
        bytes_wipe(&r->backup, sizeof r->backup);
    }
    for (unsigned i = 0; i < LIMIT_CLONE_RUNS; i++) {
        if (r->donor[i].id != 0 && r->donor[i].until_ms <= now_ms) {
            keymgr_runs_end_donor(&r->donor[i]);
        }
    }
    if (r->joiner.until_ms != 0 && r->joiner.until_ms <= now_ms) {
        keymgr_runs_end_joiner(&r->joiner);
    }
    if (r->restore.id != 0 && r->restore.until_ms <= now_ms) {
        bytes_wipe(&r->restore, sizeof r->restore);
    }
    if (r->migration.id != 0 && r->migration.until_ms <= now_ms) {
        bytes_wipe(&r->migration, sizeof r->migration);
    }
}

void keymgr_runs_clear(struct keymgr_runs *r)
{
    for (unsigned i = 0; i < LIMIT_CLONE_RUNS; i++) {
        keymgr_runs_end_donor(&r->donor[i]);
    }
    keymgr_runs_end_joiner(&r->joiner);
    bytes_wipe(&r->restore, sizeof r->restore);
    bytes_wipe(&r->draft, sizeof r->draft);
    bytes_wipe(&r->backup, sizeof r->backup);
    bytes_wipe(&r->migration, sizeof r->migration);
}
