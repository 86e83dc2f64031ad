/* SPDX-License-Identifier: Apache-2.0 */
/* The Unix socket between the launchers of `--only core` and `--only daemon`. Each checks the
 * other's user. The core's side sends the rings, and then every change in the files that the daemon
 * would otherwise read in a common directory. It never reads from the socket, and never blocks on
 * it. One connection serves one daemon process. Only run_main.c uses it. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_LINK_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_LINK_H

#include "base/control.h"
#include "base/launcher_report.h"
#include "hsm-sim/launcher/run_setup.h"

#define RUN_LINK_FILES 2u

/* The only message, in the host's byte order. The first carries three descriptors per worker. */
struct run_link_state {
    uint32_t version, workers;
    struct launcher_report report;
    struct {
        uint32_t size; /* 0 if the file does not exist */
        uint8_t data[CONTROL_MAX];
    } file[RUN_LINK_FILES]; /* CONTROL_HOLD and CONTROL_PENDING */
};

struct run_link {
    const struct run_setup *setup;
    int listener, peer;          /* or -1 */
    struct run_link_state state; /* the last one sent or received on this connection, or zeros */
    bool unsaved;                /* the daemon's copies of the files are out of date */
};

void run_link_open(struct run_link *l, const struct run_setup *s);
void run_link_disconnect(struct run_link *l);
/* Whether the other launcher has closed the connection or died. Waits up to wait_ms for that. */
bool run_link_is_lost(const struct run_link *l, int wait_ms);

/* -- the core's side -- */

/* Gives the rings to a waiting launcher. ERR_NOTFOUND: none waits. ERR_IO: see base/syserr.h. */
enum err run_link_accept(struct run_link *l, int rings[LIMIT_WORKERS][3]) MUST_USE;
void run_link_publish(struct run_link *l);
/* Stops listening, and asks the other launcher to stop its daemon and disconnect. */
void run_link_announce_stop(struct run_link *l);

/* -- the daemon's side -- */

/* Connects if necessary, and takes the waiting messages. ERR_OK: `rings` is valid, and the caller
 * closes its descriptors. ERR_NOTFOUND: the rings have not arrived yet. ERR_IO: the connection
 * failed or is ending (see base/syserr.h); disconnect, and try again later. */
enum err run_link_receive(struct run_link *l, int rings[LIMIT_WORKERS][3]) MUST_USE;

#endif
