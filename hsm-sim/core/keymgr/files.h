/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the key manager's files before its sandbox is sealed, and decides whether damage to them
 * stops the core. The working directory is the member's. Functions that return an int log their
 * failure, and return an enum hsm_exit, which is HSM_STOP on success. One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_KEYMGR_FILES_H
#define RINGKEEP_HSM_SIM_CORE_KEYMGR_FILES_H

#include "base/bytes.h"
#include "base/core_damage.h"

struct keymgr_files {
    int fd[CORE_FILES]; /* that of the audit log is 0 until it is open */
    int tpm_fd;         /* a pipe that holds the MTK, or -1 */
    struct secret mtk;
    bool in_state;         /* the MTK is core/mtk */
    enum core_fault fault; /* why the core cannot start, if damage is the cause */
};

/* Logs "what: which", and returns code. */
int keymgr_log_failure(int code, const char *what, const char *which);
/* Opens the state files, and loads the MTK or creates that of a new core. */
int keymgr_files_open(struct keymgr_files *f);
/* Checks that the MTK opens the state. Only then, and only if `audited`, it opens the audit log,
 * and sets it aside if it is unreadable. */
int keymgr_files_open_audit(struct keymgr_files *f, bool audited);
/* Whether the open file was deleted, or replaced by another one. Works in the sandbox. */
bool keymgr_file_is_unlinked(const struct keymgr_files *f, enum core_file file);

#endif
