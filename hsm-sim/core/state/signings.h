/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the records of keys whose signatures are recorded, whatever the Auditor has selected. A
 * worker gets its reply once they are on disk. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_SIGNINGS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_SIGNINGS_H

#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/limits.h"

struct keymgr_signings {
    bool grouped; /* replies wait for keymgr_signings_sync */
    unsigned count;
    struct {
        keymgr_reply_cb cb;
        void *arg;
    } waiter[LIMIT_AUDIT_SYNC_WAITERS];
};

/* Records a report with AUDIT_REPORT_SIGNING. ERR_AUDIT_FULL under every policy. */
enum err keymgr_signings_add(struct keymgr_call *call, struct bytes rows) MUST_USE;
/* Commits the log if a reply waits for that, and sends those replies. */
void keymgr_signings_sync(struct keymgr *k);

#endif
