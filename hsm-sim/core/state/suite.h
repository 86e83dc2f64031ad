/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's cipher suite, classical or hybrid (docs/internals/hybrid.md). Key manager
 * thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_SUITE_H
#define RINGKEEP_HSM_SIM_CORE_STATE_SUITE_H

#include "hsm-sim/core/state/memory.h"
#include "proto/suite.h"

/* The annex section. The struct is the encoding; without a recovery key, only `level` is stored. */
struct suite_section {
    uint8_t level;
    uint8_t recovery_pub[32], recovery_kem[LIMIT_KEM_PUBLIC];
};

enum suite_level keymgr_suite(const struct keymgr *k);
/* Whether ML-KEM passed this core's self-test. */
bool keymgr_suite_able(const struct keymgr *k);
/* ERR_SUITE for a hybrid message without ML-KEM, or a classical one where hybrid is required. */
enum err keymgr_suite_allow(const struct keymgr *k, bool hybrid) MUST_USE;
/* Writes this core's ML-KEM key offer, with a MAC for a client's probe or else a signature. */
enum err keymgr_suite_offer(const struct keymgr *k,
                            const uint8_t *probe,
                            uint8_t out[LIMIT_KEM_OFFER]) MUST_USE;
/* The ML-KEM key that was added to this recovery key, borrowed from the record; or NULL. */
const uint8_t *keymgr_suite_recovery(const struct record *cluster_record,
                                     const struct blob_membership_row *recovery);
/* The suite of new backups, or 0 without a recovery key. */
uint8_t keymgr_suite_of_backups(const struct record *cluster_record, const struct membership *list);

#endif
