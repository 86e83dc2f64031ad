/* SPDX-License-Identifier: Apache-2.0 */
/* Rebuilds the recovery key from its shares. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_RECOVERY_SHARES_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_RECOVERY_SHARES_H

#include "hsm-sim/core/state/answer.h"
#include "sks/recovery.h"

struct keymgr_recovery_shares {
    struct bytes challenge, envelope;
    struct bytes smk_id; /* the SMK at the key's creation; empty for the current one */
    const uint8_t *ts;   /* the secret that the envelope must carry; NULL for the PO login's */
};
/* ERR_KEY_AUTH: the shares do not give the expected public key. The caller wipes *out. */
enum err keymgr_recovery_join(struct keymgr_call *call,
                              const struct keymgr_recovery_shares *in,
                              const uint8_t expected[32],
                              struct recovery_key *out) MUST_USE;

#endif
