/* SPDX-License-Identifier: Apache-2.0 */
/* Audit records of administrative commands. Most commands are decided by the daemon, so it calls
 * the core twice: before the command, to reserve space for its record, and afterwards, with the
 * outcome. If the outcome never arrives, the core records it as unknown. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_COMMANDS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_COMMANDS_H

#include "hsm-sim/core/audit/record.h"
#include "hsm-sim/limits.h"

struct keymgr;

struct keymgr_command {
    uint8_t id[ID_SIZE];
    uint64_t expires_ms; /* on the boot clock */
    bool dry_run;
    char name[LIMIT_NAME + 1];
    struct audit_record record; /* without its class and `what`, which follow from the name */
};
struct keymgr_commands {
    unsigned count;
    struct keymgr_command running[LIMIT_AUDIT_COMMANDS];
};

/* Reserves log space, once per id. After ERR_AUDIT_FULL or ERR_BUSY the command must not run. */
enum err keymgr_commands_admit(struct keymgr *k, const struct keymgr_command *c) MUST_USE;
/* Records c->record.result, also for a command that was never admitted. The record of a command
 * that may have changed something is on disk when this returns. */
enum err keymgr_commands_finish(struct keymgr *k,
                                const struct keymgr_command *c,
                                bool committed) MUST_USE;
/* Records an unknown outcome for every command that has expired by now_ms. */
enum err keymgr_commands_expire(struct keymgr *k, uint64_t now_ms) MUST_USE;

#endif
