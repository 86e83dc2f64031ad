/* SPDX-License-Identifier: Apache-2.0 */
/* The last right password of a keyring's role, for LIMIT_PROOF_MS after its comparison: a
 * digest under a key of this process, beside the keyring's key that it opened. Equal logins of
 * that time cost no scrypt. It is good for the same record and salt alone, and looked at only
 * behind the count (keymgr_count_begin), so that a guess costs a try here as everywhere.
 * In locked memory; the keeper's thread. */
#ifndef RINGKEEP_HSM_SIM_STATE_PROOF_H
#define RINGKEEP_HSM_SIM_STATE_PROOF_H

#include "sks/record.h"

/* Whose password, and which. All borrowed. */
struct keymgr_proof_of {
    const struct record *record;
    const struct record_row *row;
    struct bytes password;
};
struct keymgr_proofs;
enum err keymgr_proofs_open(struct keymgr_proofs **out) MUST_USE;
void keymgr_proofs_close(struct keymgr_proofs *p); /* wipes; NULL is fine */
void keymgr_proofs_clear(struct keymgr_proofs *p);
/* The password was right, in the form in which it is given here, and opened kk. */
void keymgr_proofs_keep(struct keymgr_proofs *p,
                        const struct keymgr_proof_of *of,
                        const uint8_t kk[CRYPT_KEY],
                        uint64_t now_ms);
/* The password is the one of a proof: it is as if it had been compared, and gives kk. */
bool keymgr_proofs_find(const struct keymgr_proofs *p,
                        const struct keymgr_proof_of *of,
                        uint64_t now_ms,
                        uint8_t kk[CRYPT_KEY]);

#endif
