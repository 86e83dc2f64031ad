/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the ticket and login keys (membership.c). Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_MEMBER_LOGIN_KEYS_H
#define RINGKEEP_HSM_SIM_CORE_MEMBER_LOGIN_KEYS_H

#include "sks/smk/smk.h"

struct keymgr;

/* Puts a new TK and LK into a copy of the core's set. Once the core has taken that set, the other
 * members see its higher lk_version and fetch it. */
enum err keymgr_login_keys_generate(struct keymgr *k, struct smk_set *set) MUST_USE;

#endif
