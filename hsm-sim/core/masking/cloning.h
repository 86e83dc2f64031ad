/* SPDX-License-Identifier: Apache-2.0 */
/* The key manager's checks on both sides of a transfer between keyrings. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_MASKING_CLONING_H
#define RINGKEEP_HSM_SIM_CORE_MASKING_CLONING_H

#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/handles.h"
#include "sks/domain.h"

/* ERR_POLICY unless this keyring policy is on for the login, and no HSM policy overrides it. */
enum err keymgr_cloning_require(struct keymgr *k,
                                const struct keymgr_handle *h,
                                enum policy policy) MUST_USE;
/* Checks an offer at the source and derives the transfer key. Fails with ERR_DOMAIN if no domain is
 * shared, or ERR_CLONE_LOOSER if the target's policies are weaker. */
enum err keymgr_cloning_send(struct keymgr *k,
                             const struct keymgr_handle *h,
                             struct bytes offer,
                             struct domain_transfer *out) MUST_USE;
/* At the target: spends the offer and sets t->key. ERR_DOMAIN; ERR_REFUSED for a replay. */
enum err keymgr_cloning_receive(struct keymgr *k,
                                const struct keymgr_handle *h,
                                struct domain_transfer *t) MUST_USE;

#endif
