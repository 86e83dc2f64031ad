/* SPDX-License-Identifier: Apache-2.0 */
/* Backups of the cluster made by this member, and a cluster or a keyring made anew from one
 * (docs/operations/backup-and-restore.md). One job at a time, in a thread of its own with a tenth
 * of the weight of those that serve clients. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_BACKUP_H
#define RINGKEEP_APPLIANCE_BACKUP_BACKUP_H

#include "appliance/task/appliance.h"

struct backups;
/* Begins those that are due by [backup] every_hours. */
enum err backups_open(struct appliance *a, struct backups **out) MUST_USE;
/* Waits for its threads, which give up what they are at. A job that has asked the cluster or the
 * core ends with their answer. NULL is fine. */
void backups_close(struct backups *b);

/* For status and metrics. */
struct backups_known {
    uint64_t last_s;      /* date of this cluster's newest backup in the directory; 0: none */
    uint64_t scheduled_s; /* the same among those that the schedule made */
    bool future_dated;    /* it has backups dated in the future, which count for neither */
    uint64_t drill_s;     /* when the last drill ended; 0: there was none */
    bool drill_succeeded;
    uint64_t drill_opened, drill_objects; /* so many of all that the backup had */
};
/* Reads the folder: for threads that serve nobody meanwhile. */
void backups_scan(const struct appliance *a, struct backups_known *out);
/* As last seen, and at most ten minutes ago where somebody else changes the folder. */
void backups_known(const struct backups *b, struct backups_known *out); /* NULL is fine */
bool backups_busy(const struct backups *b);                             /* NULL is fine */
/* Why the scheduled backup is missing. NULL: it is not, or there is no schedule. b may be NULL. */
const char *backups_schedule_failure(const struct backups *b);
/* Has any member ever completed a backup, as far as this one knows? b may be NULL. */
struct Ringkeep__ClusterRow;
bool backups_exist(const struct backups *b, const struct Ringkeep__ClusterRow *cluster);
/* What one left that failed or was cut off is removed, before the store is opened:
 * partial_restore.c says why no data can be meant that were in use. */
enum err backups_clear_partial_restore(const struct settings *s) MUST_USE;
/* A restore that was cut off by a release that did not do so left a cluster whose keys no core has.
 */
bool backups_cut_off(const struct appliance *a);
struct admin_request;
void backups_put_status(struct admin_request *r);
/* A sentence for who is about to destroy this core's SMK: what it means where no other core has it.
 * Empty: another has. */
void backups_smk_fate(const struct appliance *a, char *out, size_t size);
void backups_put_next(struct admin_request *r); /* of status, where no backup has the SMK */
/* This member's data are there, but its core is one that has nothing of the cluster, though nobody
 * removed it: the SMK may come from a Backup HSM. */
bool backups_smk_is_lost(const struct appliance *a);

#endif
