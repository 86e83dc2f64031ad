/* SPDX-License-Identifier: Apache-2.0 */
/* The launcher's part in tamper response, decommissioning and secure transport mode: it takes
 * root's requests on its own socket, passes them to the key manager, and keeps what must outlive a
 * crash in files (base/control.h). Only run_main.c uses it. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_TAMPER_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_TAMPER_H

#include "base/control.h"
#include "hsm-sim/launcher/run_setup.h"

/* Callbacks into the launcher. */
struct run_tamper_hooks {
    void (*end_workers)(void);
    void (*end_core)(void); /* the core restarts unless `hold` is set */
    void (*start_keymgr)(void);
    void (*write_log)(const char *what, const char *who, int number);
};

struct run_tamper {
    const struct run_setup *setup;
    struct run_tamper_hooks hooks;
    int listener, channel; /* root's socket; the socket to the key manager, or -1 */
    int given[2];          /* for a starting key manager: its channel, and the MTK or -1 */
    char argument[16];     /* value of the key manager's --control option */
    uint32_t tag;
    uint8_t hold;           /* the operation that keeps the core down (CONTROL_HOLD), or 0 */
    struct control pending; /* undelivered event, or op 0; it keeps workers from starting */
    uint64_t kept_s;        /* when the file of that event was last checked */
    enum err file_error;    /* the result of the last CONTROL_FILE */
    bool restarted;         /* the next key manager is not the first */
    bool unaudited; /* the next key manager only serves a decommissioning, without its log */
    bool greeted;   /* the present key manager has been told what is pending */
};

void run_tamper_open(struct run_tamper *t,
                     const struct run_setup *s,
                     const struct run_tamper_hooks *hooks);
/* Call these around each start of a key manager. After ERR_IO (see base/syserr.h) it must not
 * start, and *transient tells whether to retry later. */
enum err run_tamper_before_start(struct run_tamper *t, bool *transient) MUST_USE;
void run_tamper_after_start(struct run_tamper *t);
/* Delivers pending events to a new key manager, and serves at most one request. */
void run_tamper_serve(struct run_tamper *t);

#endif
