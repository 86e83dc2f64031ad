/* SPDX-License-Identifier: Apache-2.0 */
/* Puts both event loops under the stall timer (base/stall.h), and sends clients to other members
 * while this one's disk has stalled. */
#ifndef RINGKEEP_APPLIANCE_STALLS_H
#define RINGKEEP_APPLIANCE_STALLS_H

#include "appliance/task/appliance.h"

struct stalls {
    uv_timer_t serving, consensus;
};

/* Call after repair_open, and before either loop runs. The timers keep neither loop alive. */
enum err stalls_start(struct stalls *s, struct appliance *a, uv_loop_t *consensus) MUST_USE;

#endif
