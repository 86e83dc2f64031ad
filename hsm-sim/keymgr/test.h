/* SPDX-License-Identifier: Apache-2.0 */
/* For tests only: hooks into the key manager, such as cheap scrypt parameters (use with
 * record_allow_test_scrypt(true)). No product code includes this. */
#ifndef RINGKEEP_HSM_SIM_KEYMGR_TEST_H
#define RINGKEEP_HSM_SIM_KEYMGR_TEST_H

#include "hsm-sim/keymgr/keymgr.h"
#include "sks/smk/smk.h"

/* Uses log_n (1..14) for every password row and domain key created from now on. */
void keymgr_test_log_n(struct keymgr *k, unsigned log_n);

/* Exposes a cluster key, to build data that no operation produces (a membership list that lacks a
 * member). */
void keymgr_test_opener(struct keymgr *k, enum smk_use use, struct smk_opener *out);

/* Sets an HSM policy, bypassing the rules for changing it. */
void keymgr_test_policy(struct keymgr *k, unsigned number, uint32_t value);

#endif
