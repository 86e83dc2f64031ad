/* SPDX-License-Identifier: Apache-2.0 */
/* What the service manager that started the launcher is told, by sd_notify(3)'s datagrams:
 * a few lines here instead of libsystemd and its libraries in the one process that is root.
 * Without NOTIFY_SOCKET nobody is told. Only run_main.c uses it. */
#ifndef RINGKEEP_HSM_SIM_RUN_NOTIFY_H
#define RINGKEEP_HSM_SIM_RUN_NOTIFY_H

#include <stdbool.h>

#include "hsm-sim/run_setup.h"

/* Takes what the manager has set out of the environment. False: there is no manager. */
bool run_notify_open(void);
/* "READY=1", "STATUS=..", lines of it. */
void run_notify(const char *state);

/* -- the daemon's heartbeat (appliance/heartbeat.h), only under a manager --------------------- */

struct run_heartbeat {
    int pipe[2];       /* the launcher's end, the daemon's end */
    char variable[48]; /* for the daemon's environment */
    bool serves;       /* the present daemon has sent a heartbeat */
    bool has_served;   /* any daemon has */
};
/* daemon_fd: the number that pipe[1] will have in the daemon. */
void run_heartbeat_open(struct run_heartbeat *h, int daemon_fd);
/* Feeds the manager's watchdog if a heartbeat has arrived. True for a daemon's first one. */
bool run_heartbeat_poll(struct run_heartbeat *h);
/* The daemon has ended. Its successor gets the time of a start before the watchdog fires: a
 * restart of the whole service would also seal the core. */
void run_heartbeat_reset(struct run_heartbeat *h);

#endif
