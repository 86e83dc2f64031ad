/* SPDX-License-Identifier: Apache-2.0 */
/* Exports the core's audit log to files every second (docs/operations/audit.md). The core releases
 * records once they are on disk. A file's name contains its start time and its offset in the log,
 * so its size gives its end. Each new file starts at a seal, from which it can be read on its own.
 * Loop thread; another thread writes. */
#ifndef RINGKEEP_APPLIANCE_AUDIT_EXPORT_EXPORT_H
#define RINGKEEP_APPLIANCE_AUDIT_EXPORT_EXPORT_H

#include "appliance/task/appliance.h"
#include "proto/audit/audit.h"

struct audit_export;
enum err audit_export_open(struct appliance *a, struct audit_export **out) MUST_USE;
/* Stops the export, and frees x once the current round has finished. Accepts NULL. */
void audit_export_close(struct audit_export *x);
void audit_export_round(struct audit_export *x);
/* Makes the next round start a new file. */
void audit_export_rotate(struct audit_export *x);

/* Warning and alarm thresholds, in percent of the core's log capacity. */
#define AUDIT_EXPORT_WARN 75u
#define AUDIT_EXPORT_ALARM 90u
/* The status warns once the space for files lasts fewer days than this. */
#define AUDIT_EXPORT_WARN_DAYS 30u
struct audit_export_status {
    bool known; /* the core answered the last status request */
    struct audit_status core;
    unsigned percent;               /* used share of the core's log capacity */
    uint64_t position;              /* log offset up to which records are exported */
    uint64_t sealed_size;           /* readable prefix of `file`, which ends with a seal */
    enum err problem;               /* why the last round failed, or ERR_OK */
    uint64_t space_left, days_left; /* see space.h */
    const char *obstacle;           /* see retention.h */
    char file[SETTINGS_PATH + 80];
    char interrupted[288]; /* time and cause of the last loss of a file, or empty */
};
const struct audit_export_status *audit_export_status(const struct audit_export *x);
static inline unsigned audit_export_percent(const struct audit_status *core)
{
    return (unsigned)(100 * (core->to - core->from) / core->size);
}

/* Lists the exported log files, sorted by name. The caller frees each name and the list. */
enum err audit_export_list(const char *directory, char ***names, size_t *count) MUST_USE;

#endif
