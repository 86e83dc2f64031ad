/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the annex of each keyring's newest record in memory, so that the key manager can enforce it
 * in operations that bring no record. A keyring without an annex takes no memory. Key manager
 * thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_ANNEXES_H
#define RINGKEEP_HSM_SIM_CORE_STATE_ANNEXES_H

#include "hsm-sim/core/state/handles.h"
#include "hsm-sim/core/state/state.h"

struct keymgr;
/* Caches the record's annex. `f` is the floor entry of the record's keyring. */
enum err keymgr_annex_keep(struct keymgr *k,
                           struct keymgr_floor *f,
                           const struct record *r) MUST_USE;
/* A section of the session's keyring, valid until the next record is seen; empty if it has none.
 * ERR_LOGIN_REQUIRED: the annex was evicted, and the session must be opened again. */
enum err keymgr_annex_of(struct keymgr *k,
                         const struct keymgr_handle *h,
                         enum annex_type type,
                         struct bytes *out) MUST_USE;
void keymgr_annexes_clear(struct keymgr *k);

#endif
