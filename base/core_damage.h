/* SPDX-License-Identifier: Apache-2.0 */
/* Names the damage to a core's own files: what the core has repaired, and what stops it. The core,
 * its launcher, the daemon and `ringkeep check` share these numbers and texts. Pure. */
#ifndef RINGKEEP_BASE_CORE_DAMAGE_H
#define RINGKEEP_BASE_CORE_DAMAGE_H

#include <stdint.h>

/* The files that a running core keeps open. */
enum core_file { CORE_FILE_STATE_0, CORE_FILE_STATE_1, CORE_FILE_AUDIT, CORE_FILES };
/* The path in the member's directory. */
const char *core_file_path(enum core_file file);

/* A set of repairs is a mask of these bits. */
enum core_repair {
    CORE_REPAIR_STATE_0 = 1 << CORE_FILE_STATE_0,
    CORE_REPAIR_STATE_1 = 1 << CORE_FILE_STATE_1,
    CORE_REPAIR_AUDIT = 1 << CORE_FILE_AUDIT,
    CORE_REPAIR_AUDIT_LOST = 8,
    CORE_REPAIR_AUDIT_OLDER = 16
};
#define CORE_REPAIRS_OF_STATE ((unsigned)CORE_REPAIR_STATE_0 | CORE_REPAIR_STATE_1)
#define CORE_REPAIRS_OF_AUDIT                                                                      \
    ((unsigned)CORE_REPAIR_AUDIT | CORE_REPAIR_AUDIT_LOST | CORE_REPAIR_AUDIT_OLDER)
/* Describe the gravest repair of each kind in the set, or return NULL if it has none. */
const char *core_state_repair_text(unsigned repairs);
const char *core_audit_repair_text(unsigned repairs);

/* Damage that keeps the core from starting. The launcher's report stores these numbers. */
enum core_fault {
    CORE_FAULT_NONE,
    CORE_FAULT_MTK_MISSING,
    CORE_FAULT_MTK_INVALID,
    CORE_FAULT_MTK_WRONG,
    CORE_FAULT_STATE,
    CORE_FAULT_TPM,
    CORE_FAULTS
};
/* Returns the cause and its remedy, or NULL for no fault or an unknown number. */
const char *core_fault_text(uint32_t fault);

#endif
