/* SPDX-License-Identifier: Apache-2.0 */
/* Gives tests access to the private state of a key manager. */
#ifndef RINGKEEP_TESTS_LIB_KEYMGR_HOOKS_H
#define RINGKEEP_TESTS_LIB_KEYMGR_HOOKS_H

#include "hsm-sim/core/keymgr/keymgr.h"
#include "sks/smk/smk.h"

/* Exposes a cluster key, to build data that no operation produces (a membership list that lacks a
 * member). */
void keymgr_test_opener(struct keymgr *k, enum smk_use use, struct smk_opener *out);

/* Sets an HSM policy, bypassing the rules for changing it. */
void keymgr_test_policy(struct keymgr *k, unsigned number, uint32_t value);

#endif
