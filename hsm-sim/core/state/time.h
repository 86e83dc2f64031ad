/* SPDX-License-Identifier: Apache-2.0 */
/* The core's time. It follows the host's wall clock forward but never back, so that stopping or
 * rewinding that clock cannot affect tickets, lockout delays or key validity dates. Key manager
 * thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_TIME_H
#define RINGKEEP_HSM_SIM_CORE_STATE_TIME_H

#include <stdint.h>

#include "base/err.h"

/* How far, in seconds, the wall clock and the stored time may lag behind the core's time. */
#define KEYMGR_CLOCK_BACK_S 300u

struct keymgr;
uint64_t keymgr_now_s(struct keymgr *k);
/* Restarts the core's time from now_s. */
void keymgr_time_begin(struct keymgr *k, uint64_t now_s);
/* ERR_CLOCK: the wall clock is more than five minutes behind. */
enum err keymgr_clock_check(struct keymgr *k) MUST_USE;
/* Returns how far the core is ahead of the wall clock, or 0 if that is within the tolerance. */
uint64_t keymgr_clock_ahead_s(struct keymgr *k);

#endif
