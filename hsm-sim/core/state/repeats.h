/* SPDX-License-Identifier: Apache-2.0 */
/* Limits the rate of wrong passwords that spend no attempt. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_REPEATS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_REPEATS_H

#include "base/bytes.h"

struct keymgr_repeats { /* starts as {0} */
    uint64_t until_ms;  /* the end of the window, on the boot clock */
    unsigned count;
};
/* Admits one more repetition. ERR_PIN_WAIT with *wait_s if the window has had LIMIT_REPEATS. */
enum err keymgr_repeats_admit(struct keymgr_repeats *r, uint64_t now_ms, uint64_t *wait_s) MUST_USE;

#endif
