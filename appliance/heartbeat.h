/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the launcher that both event loops are running, by writing one byte per interval to a pipe.
 * The launcher turns that into the service manager's READY=1 and WATCHDOG=1
 * (hsm-sim/launcher/run_notify.h), and sets RINGKEEP_HEARTBEAT=FD:MILLISECONDS only under a
 * manager. */
#ifndef RINGKEEP_APPLIANCE_HEARTBEAT_H
#define RINGKEEP_APPLIANCE_HEARTBEAT_H

#include <stdatomic.h>
#include <uv.h>

#include "base/err.h"

struct heartbeat {
    int fd;
    uv_timer_t serving, consensus;
    atomic_bool consensus_ran; /* the consensus loop has run since the last heartbeat */
};

/* Starts the heartbeat if RINGKEEP_HEARTBEAT is set; ERR_CONFIG if it is malformed. Call before
 * either loop runs. The timers keep neither loop alive. */
enum err heartbeat_start(struct heartbeat *h, uv_loop_t *serving, uv_loop_t *consensus) MUST_USE;

#endif
