/* SPDX-License-Identifier: Apache-2.0 */
/* Repairs the core's state files and audit log from memory, and reports each repair: in the
 * security log, in the audit log, and to the daemon (base/core_damage.h). Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_STATE_REPAIRS_H
#define RINGKEEP_HSM_SIM_CORE_STATE_REPAIRS_H

#include <stddef.h>

#include "base/core_damage.h"
#include "base/err.h"

struct keymgr;

/* Reports `repairs`, and those that loading and storing have made since the last call. */
enum err keymgr_repairs_report(struct keymgr *k, unsigned repairs) MUST_USE;
/* Reads the files back, and rewrites the damaged ones. After a failure the key manager is
 * broken. */
enum err keymgr_scrub(struct keymgr *k) MUST_USE;
/* The size of the state, on which the cost of keymgr_scrub depends. */
size_t keymgr_scrub_bytes(const struct keymgr *k);
/* Continues in fd, because the open file has lost its name. Borrows fd, and leaves the previous
 * descriptor to the caller. After a failure the key manager is broken. */
enum err keymgr_move_file(struct keymgr *k, enum core_file file, int fd) MUST_USE;

#endif
