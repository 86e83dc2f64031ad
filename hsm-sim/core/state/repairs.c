/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, repairs and reports damage to the files of a running core. */
#include "hsm-sim/core/state/repairs.h"

#include <string.h>

#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"

/* The core writes this record itself, so that a daemon cannot hide the repair. */
static enum err record(struct keymgr *k, const char *cause)
{
    if (cause == NULL) {
        return ERR_OK;
    }
    struct audit_record r = { .class = AUDIT_LOGMANAGE,
                              .what = "file of the core repaired",
                              .priority = AUDIT_RECOVERY,
                              .time_s = keymgr_now_s(k),
                              .note_size = strnlen(cause, LIMIT_AUDIT_TEXT) };
    memcpy(r.note, cause, r.note_size);
    keymgr_note(k, "alarm", cause, ERR_CORRUPT);
    if (k->acts.log == NULL) {
        return ERR_OK;
    }
    TRY(keymgr_events_add(k, &r));
    return keymgr_events_commit(k);
}

enum err keymgr_repairs_report(struct keymgr *k, unsigned repairs)
{
    repairs |= k->slots.repaired;
    k->slots.repaired = 0;
    k->repairs |= repairs;
    TRY(record(k, core_state_repair_text(repairs)));
    return record(k, core_audit_repair_text(repairs));
}

/* The slots describe only committed records, so the pending ones are written first. */
static enum err restore_log(struct keymgr *k)
{
    TRY(keymgr_events_commit(k));
    TRY(keymgr_events_written(k, audit_log_restore(k->acts.log)));
    return keymgr_repairs_report(k, CORE_REPAIR_AUDIT);
}

enum err keymgr_scrub(struct keymgr *k)
{
    REQUIRE(!k->broken, ERR_IO);
    if (k->acts.log != NULL && !audit_log_is_intact(k->acts.log)) {
        TRY(restore_log(k));
    }
    keymgr_slots_scrub(&k->slots);
    if (k->slots.damaged != 0) {
        TRY(keymgr_store(k));
    }
    return keymgr_repairs_report(k, 0);
}

size_t keymgr_scrub_bytes(const struct keymgr *k)
{
    return k->slots.size;
}

enum err keymgr_move_file(struct keymgr *k, enum core_file file, int fd)
{
    REQUIRE(!k->broken, ERR_IO);
    if (file == CORE_FILE_AUDIT) {
        REQUIRE(k->acts.log != NULL, ERR_UNSUPPORTED);
        TRY(keymgr_events_written(k, audit_log_move(k->acts.log, fd)));
        return restore_log(k);
    }
    k->slots.fd[file] = fd;
    k->slots.damaged |= 1u << file;
    TRY(keymgr_store(k));
    return keymgr_repairs_report(k, 0);
}
