/* SPDX-License-Identifier: Apache-2.0 */
/* What becomes of the calls that a worker held when it ended: a request that kills workers must
 * not go round until none is left. One at most is under work; others may be begun and wait for
 * something. No state. */
#ifndef RINGKEEP_HSM_SIM_BOUNDARY_CORE_DEATHS_H
#define RINGKEEP_HSM_SIM_BOUNDARY_CORE_DEATHS_H

#include "proto/core.h"
#include "hsm-sim/boundary/ring.h"

/* Where a call was. BESIDE: with the keeper, which lives, a key that is made beside, or one of
 * several in a computation. */
enum core_place { CORE_NOT_BEGUN, CORE_BESIDE, CORE_UNDER_WORK };

/* By what its worker marked. */
enum core_place core_deaths_place(enum ring_mark mark, bool suspect);

enum core_fate {
    CORE_FATE_AGAIN,     /* the next worker gets it */
    CORE_FATE_ONCE_MORE, /* the same, but not a second time */
    CORE_FATE_UNKNOWN,   /* the keeper may do it: its caller hears that no answer came */
    CORE_FATE_ELSEWHERE, /* there is no core here for now */
    CORE_FATE_BLAMED     /* nobody tries it again */
};

bool core_deaths_by_keymgr(enum ring_end end);
/* Not certainly from outside: also where nobody said how. */
bool core_deaths_by_crash(enum ring_end end);
/* Done twice it is as if done once. */
bool core_deaths_may_repeat(const struct core_request *request);
/* repeats_ok: core_deaths_may_repeat; tried: it was given ONCE_MORE already. */
enum core_fate core_deaths_evaluate(enum ring_end end,
                                    enum core_place place,
                                    bool repeats_ok,
                                    bool tried);

#endif
