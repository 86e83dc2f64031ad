/* SPDX-License-Identifier: Apache-2.0 */
/* The history of the damage that this member has found in its own files and set about repairing.
 * Damage is often found at startup or just before an exit, when no core can write an audit record,
 * so the history is kept in a file. The status, the metrics and the audit log all report from it.
 * A process has one history, as it has one log. Thread-safe. */
#ifndef RINGKEEP_BASE_REPAIR_H
#define RINGKEEP_BASE_REPAIR_H

#include "base/bytes.h"
#include "base/clock.h"

#define REPAIR_CAUSE 160u /* bytes of a cause, with its terminator */
#define REPAIR_KEPT 16u   /* the latest repairs that are kept in full; all are counted */
#define REPAIR_FILE_MAX 4096u
/* A cause that begins like this says nothing about the member's disk. */
#define REPAIR_OLDER_RELEASE "an older release took this member's sound store for damaged"

enum repair_kind {
#define REPAIR(kind, name) REPAIR_##kind,
#include "base/repair.def"
#undef REPAIR
    REPAIR_KINDS
};

struct repair {
    uint64_t number; /* from 1 */
    uint64_t time_s;
    enum repair_kind kind;
    char cause[REPAIR_CAUSE];
};

struct repair_history {
    uint64_t total;
    uint64_t audited; /* the number of the last repair that has an audit record */
    uint64_t of_kind[REPAIR_KINDS];
    unsigned count;
    struct repair latest[REPAIR_KEPT]; /* oldest first */
};

/* Loads the history from `directory`, and saves it there from now on. Until then, repairs are kept
 * only in memory. A damaged history is itself a repair, and starts again. */
void repair_open(const char *directory, const struct clock *clock);
/* Logs and records a repair. Call it once, when the damaged file is set aside. The cause names the
 * file and what was wrong with it. The repair goes ahead even if the history cannot be saved. */
void repair_note(enum repair_kind kind, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Gives the latest repair of this kind the cause REPAIR_OLDER_RELEASE. */
void repair_excuse(enum repair_kind kind);
/* Whether a repair was due to damage, and not to an older release. */
bool repair_was_damage(const struct repair *one);
/* Returns the latest repair that was due to damage, or NULL. */
const struct repair *repair_last_damage(const struct repair_history *history);
/* Records that the repairs up to this number have audit records. */
void repair_audited(uint64_t number);
/* Copies the history. Never waits for the disk. */
void repair_get(struct repair_history *out);
/* The time of the latest repair of damage, or 0. Never waits for the disk. */
uint64_t repair_last_s(void);
const char *repair_name(enum repair_kind kind);

/* Reads the history of a stopped member. ERR_NOTFOUND, ERR_CORRUPT, ERR_IO. */
enum err repair_read(const char *directory, struct repair_history *out) MUST_USE;
/* The file's format. `out` needs REPAIR_FILE_MAX bytes; returns the size. ERR_CORRUPT. */
size_t repair_encode(const struct repair_history *history, uint8_t *out);
enum err repair_decode(struct bytes file, struct repair_history *out) MUST_USE;

#endif
