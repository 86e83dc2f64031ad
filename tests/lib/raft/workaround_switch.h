/* SPDX-License-Identifier: Apache-2.0 */
/* Disables one libraft workaround, in programs linked with the simulator's build of raft-glue
 * (build/MODE/sim/raft-glue). Select it in the environment (RINGKEEP_WITHOUT=CLAMP_ACK) or from the
 * program. */
#ifndef RINGKEEP_TESTS_LIB_RAFT_WORKAROUND_SWITCH_H
#define RINGKEEP_TESTS_LIB_RAFT_WORKAROUND_SWITCH_H

#include "raft-glue/workarounds/workarounds.h"

/* Disables the given workaround and enables all others. WORKAROUND_COUNT enables all. */
void workaround_take_out(enum workaround which);
bool workaround_is_out(enum workaround which);

#endif
