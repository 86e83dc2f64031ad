/* SPDX-License-Identifier: Apache-2.0 */
/* Caches the last correct password of a keyring role for LIMIT_PROOF_MS, so that identical logins
 * skip scrypt. An entry is a digest under a per-process key, plus the keyring key that the password
 * unwrapped. It is valid only for the same record and salt. It is consulted only after
 * keymgr_count_begin, so a guess still costs an attempt. Locked memory; key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_PROOF_H
#define RINGKEEP_HSM_SIM_CORE_STATE_PROOF_H

#include "sks/record.h"

/* A password, and the record and role to which it belongs. All are borrowed. */
struct keymgr_proof_of {
    const struct record *record;
    const struct record_row *row;
    struct bytes password;
};
struct keymgr_proofs;
enum err keymgr_proofs_open(struct keymgr_proofs **out) MUST_USE;
void keymgr_proofs_close(struct keymgr_proofs *p); /* wipes the cache; accepts NULL */
void keymgr_proofs_clear(struct keymgr_proofs *p);
/* Records that this exact password was correct and unwrapped kk. */
void keymgr_proofs_keep(struct keymgr_proofs *p,
                        const struct keymgr_proof_of *of,
                        const uint8_t kk[CRYPT_KEY],
                        uint64_t now_ms);
/* Returns true and kk if the password matches a cached entry, which counts as a successful
 * comparison. */
bool keymgr_proofs_find(const struct keymgr_proofs *p,
                        const struct keymgr_proof_of *of,
                        uint64_t now_ms,
                        uint8_t kk[CRYPT_KEY]);

#endif
