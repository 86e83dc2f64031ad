/* SPDX-License-Identifier: Apache-2.0 */
/* Notifies the service manager with sd_notify(3) datagrams. It is implemented here to keep
 * libsystemd and its dependencies out of the only process that runs as root. Does nothing without
 * NOTIFY_SOCKET. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_NOTIFY_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_NOTIFY_H

#include <stdbool.h>

#include "hsm-sim/launcher/run_setup.h"

/* Reads the service manager's variables and unsets NOTIFY_SOCKET. Returns false if there is no
 * manager. */
bool run_notify_open(void);
/* Sends lines such as "READY=1" and "STATUS=..". */
void run_notify(const char *state);
/* Shows why the start is delayed, and extends its timeout. */
void run_notify_waiting(const char *why);

/* -- the daemon's heartbeat (appliance/heartbeat.h), only under a manager --------------------- */

struct run_heartbeat {
    int pipe[2];       /* the launcher's end, the daemon's end */
    char variable[48]; /* for the daemon's environment */
    bool serves;       /* the present daemon has sent a heartbeat */
    bool has_served;   /* some daemon has sent one since the launcher started */
};
/* daemon_fd: the number that pipe[1] will have in the daemon. */
void run_heartbeat_open(struct run_heartbeat *h, int daemon_fd);
/* Feeds the watchdog if a heartbeat has arrived. Returns true for a daemon's first heartbeat. */
bool run_heartbeat_poll(struct run_heartbeat *h);
/* Call when the daemon has exited. Extends the watchdog timeout so that the next daemon can start,
 * because a restart of the entire service would also seal the core. */
void run_heartbeat_reset(struct run_heartbeat *h);

#endif
