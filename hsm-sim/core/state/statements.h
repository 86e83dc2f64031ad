/* SPDX-License-Identifier: Apache-2.0 */
/* Records what a client states about its callers. The core vouches only for who has stated it, so
 * statements have texts of their own, and cannot pass for what the core has seen. Key manager
 * thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_STATEMENTS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_STATEMENTS_H

#include "hsm-sim/core/audit/record.h"

struct keymgr;

/* `login` is the record of the request, and `client_name` comes from the daemon. Sets a byte of
 * `recorded` for each statement: 1 if it is on disk, 0 if it was left out or is not selected.
 * ERR_MALFORMED records none. */
enum err keymgr_statements_add(struct keymgr *k,
                               const struct audit_record *login,
                               struct bytes client_name,
                               struct bytes statements,
                               uint8_t recorded[STATEMENTS]) MUST_USE;

#endif
