/* SPDX-License-Identifier: Apache-2.0 */
/* The texts that describe damage to a core's files. */
#include "base/core_damage.h"

#include <stddef.h>

const char *core_file_path(enum core_file file)
{
    static const char *const paths[CORE_FILES] = { "core/state.0", "core/state.1", "core/audit" };
    return paths[file];
}

const char *core_state_repair_text(unsigned repairs)
{
    static const char *const texts[] = {
        NULL,
        "core/state.0 was damaged, missing or outdated, and is rewritten",
        "core/state.1 was damaged, missing or outdated, and is rewritten",
        "core/state.0 and core/state.1 were damaged, and are rewritten",
    };
    return texts[repairs & CORE_REPAIRS_OF_STATE];
}

const char *core_audit_repair_text(unsigned repairs)
{
    if ((repairs & CORE_REPAIR_AUDIT_LOST) != 0) {
        return "core/audit was missing or unreadable: a new log starts, and the Auditor must check "
               "its classes";
    }
    if ((repairs & CORE_REPAIR_AUDIT_OLDER) != 0) {
        return "core/audit was an older copy: a new log starts";
    }
    if ((repairs & CORE_REPAIR_AUDIT) != 0) {
        return "core/audit was damaged: the log continues, but unexported records may be lost";
    }
    return NULL;
}

#define REJOIN                                                                                     \
    "Otherwise stop this member, and run 'ringkeep member delete' on another. Then move core, "    \
    "store, raft and tls away, empty any --mtk file, start this member, and run 'ringkeep init' "  \
    "and 'ringkeep member join'"
#define PUT_BACK ". If you have a copy of the key, put it back and restart the member. " REJOIN

const char *core_fault_text(uint32_t fault)
{
    static const char *const texts[CORE_FAULTS] = {
        [CORE_FAULT_MTK_MISSING] = "the master tamper key is missing" PUT_BACK,
        [CORE_FAULT_MTK_INVALID] = "invalid master tamper key: it must have 32 bytes" PUT_BACK,
        [CORE_FAULT_MTK_WRONG] = "cannot decrypt the core's state or audit log: the master tamper "
                                 "key is wrong or damaged" PUT_BACK,
        [CORE_FAULT_STATE] = "cannot decrypt the core's state: both files are damaged or missing. "
                             "If the member was shipped, run 'ringkeep stm recover'. " REJOIN,
        [CORE_FAULT_TPM] = "the TPM does not release the master tamper key, or mtk.tpm is damaged. "
                           "If you can undo the cause in keeper.log, restart the member. " REJOIN
                           "; move mtk.tpm away too",
    };
    if (fault >= CORE_FAULTS) {
        return NULL;
    }
    return texts[fault];
}
