/* SPDX-License-Identifier: Apache-2.0 */
/* Takes one fence out of raft-glue, for programs that are linked with it as the
 * simulator has it (build/MODE/sim/raft-glue). The environment says which:
 * RINGKEEP_WITHOUT=CLAMP_ACK; or the program itself. */
#ifndef RINGKEEP_TESTS_LIB_RAFT_WORKAROUND_SWITCH_H
#define RINGKEEP_TESTS_LIB_RAFT_WORKAROUND_SWITCH_H

#include "raft-glue/workarounds/workarounds.h"

/* WORKAROUND_COUNT: none. */
void workaround_take_out(enum workaround which);
bool workaround_is_out(enum workaround which);

#endif
