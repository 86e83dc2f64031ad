/* SPDX-License-Identifier: Apache-2.0 */
/* Creates backups of the cluster, and restores a cluster or a keyring from one
 * (docs/operations/backup-and-restore.md). One job runs at a time, on its own thread with a tenth
 * of the scheduling weight of the threads that serve clients. Loop thread.
 *
 * commands.c or schedule.c starts a job, and make.c writes one view of the store to a file.
 * announce.c then commits a note, since the other members cannot see this directory. The restore of
 * a file begins in restore.c, which reads the entire file before anything is written. The rows of a
 * cluster or a lost keyring go through the Raft log as they are (restore_apply.c). A live keyring
 * has changed since, so its keys are planned against it (plan.c), resealed by the core (reseal.c)
 * and committed (commit.c). */
#ifndef RINGKEEP_APPLIANCE_BACKUP_BACKUP_H
#define RINGKEEP_APPLIANCE_BACKUP_BACKUP_H

#include "appliance/task/appliance.h"

struct backups;
/* Also starts the schedule ([backup] every_hours). */
enum err backups_open(struct appliance *a, struct backups **out) MUST_USE;
/* Cancels and joins the threads. A job that is waiting for the cluster or the core ends when the
 * reply arrives. Accepts NULL. */
void backups_close(struct backups *b);

/* A summary of the backup directory, for status and metrics. */
struct backups_known {
    uint64_t last_s;      /* time of this cluster's newest backup, or 0 */
    uint64_t scheduled_s; /* time of its newest scheduled backup, or 0 */
    bool future_dated;    /* some backups are dated in the future; both times ignore them */
    uint64_t drill_s;     /* when the last restore drill ended, or 0 */
    bool drill_succeeded;
    uint64_t drill_opened, drill_objects; /* objects opened, and objects in the backup */
    uint32_t location;                    /* of the directory: enum location */
};
/* Reads the backup directory. It blocks, so do not call it on a thread that serves clients. */
void backups_scan(const struct appliance *a, struct backups_known *out);
/* Returns the last scan's result. External changes to the directory appear within ten minutes. */
void backups_known(const struct backups *b, struct backups_known *out); /* b may be NULL */
bool backups_busy(const struct backups *b);                             /* b may be NULL */
/* The schedule in effect: its interval, or 0, and how many backups it keeps. b may be NULL. */
uint64_t backups_every_h(const struct appliance *a, const struct backups *b);
uint64_t backups_kept(const struct appliance *a, const struct backups *b);
/* The interval of this member's own schedule, or 0, as always from cluster version 11 on. */
uint64_t backups_own_every_h(const struct appliance *a, const struct backups *b);
/* Returns why the scheduled backup is missing, or NULL if none is. b may be NULL. */
const char *backups_schedule_failure(const struct backups *b);
/* Whether any member is known to have completed a backup. b may be NULL. */
struct Ringkeep__ClusterRow;
bool backups_exist(const struct backups *b, const struct Ringkeep__ClusterRow *cluster);
/* Removes the data of a failed or interrupted restore, before the store is opened.
 * partial_restore.c explains why this never removes data that was in use. */
enum err backups_clear_partial_restore(const struct settings *s) MUST_USE;
/* True if an interrupted restore by an older release, which did not clean up, left a cluster whose
 * keys no core has. */
bool backups_restore_interrupted(const struct appliance *a);
struct admin_request;
void backups_put_status(struct admin_request *r);
/* Writes a warning for someone about to destroy this core's SMK if no other core has it; otherwise
 * an empty string. */
void backups_smk_loss_warning(const struct appliance *a, char *out, size_t size);
uint64_t backups_smk_time(
    const struct Ringkeep__ClusterRow *cluster); /* 0 if there is no SMK backup */
void backups_put_next(struct admin_request *r);
/* Adds the step for an initialized core that lacks the SMK of this member's data. */
void backups_put_next_lost_smk(struct admin_request *r); /* adds backup advice to `status` */
/* True if this member has its data and was not removed, but its core holds none of the cluster's
 * keys. The SMK may then be restored from a Backup HSM. */
bool backups_smk_is_lost(const struct appliance *a);

/* Reads the file that `backup schedule` writes. ERR_NOTFOUND; other errors set `error`. */
enum err backup_schedule_read(const struct settings *s,
                              uint64_t *every_h,
                              uint64_t *keep,
                              char *error,
                              size_t error_size) MUST_USE;

#endif
