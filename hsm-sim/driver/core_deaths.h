/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what happens to the calls that a worker held when it died, so that a request that crashes
 * workers is not retried until none is left. At most one call was executing; others may have
 * started and been waiting. Stateless. */
#ifndef RINGKEEP_HSM_SIM_DRIVER_CORE_DEATHS_H
#define RINGKEEP_HSM_SIM_DRIVER_CORE_DEATHS_H

#include "hsm-sim/boundary/repeat.h"
#include "hsm-sim/boundary/ring.h"

/* How far a call had come. CORE_IN_BACKGROUND means that it was with the key manager (still
 * running), with the key generation thread, or in a multi-buffer batch. */
enum core_progress { CORE_NOT_BEGUN, CORE_IN_BACKGROUND, CORE_EXECUTING };

/* Derives a call's progress from the worker's mark. */
enum core_progress core_deaths_progress(enum ring_mark mark, bool suspect);

enum core_fate {
    CORE_FATE_AGAIN,     /* retry on another worker */
    CORE_FATE_ONCE_MORE, /* retry, but only once */
    CORE_FATE_UNKNOWN,   /* the key manager may still run it: the caller gets no result */
    CORE_FATE_ELSEWHERE, /* this member has no core for now */
    CORE_FATE_BLAMED     /* the call may have caused the death, and is not retried */
};

bool core_deaths_by_keymgr(enum ring_end end);
/* True unless the cause is known to be external; also true if no cause was reported. */
bool core_deaths_by_crash(enum ring_end end);
/* `repeats_ok` comes from core_deaths_may_repeat. `tried` means the call has had its one retry. */
enum core_fate core_deaths_evaluate(enum ring_end end,
                                    enum core_progress progress,
                                    bool repeats_ok,
                                    bool tried);

#endif
