/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations private to appliance/backup/: the current job, the backup directory, and the rows of
 * a backup file. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_INTERNAL_H
#define RINGKEEP_APPLIANCE_BACKUP_INTERNAL_H

#include <stdatomic.h>

#include "appliance/backup/backup.h"
#include "appliance/limits.h"
#include "appliance/task/task.h"
#include "base/executor_thread.h"
#include "proto/backup/backup.h"

struct admin_request;
struct backup_rows;

#define BACKUP_NAME 64u
#define BACKUP_PATH (SETTINGS_PATH + BACKUP_NAME + 8u)
#define BACKUP_UPLOAD "upload.part"
#define BACKUP_PART "create.part"
#define BACKUP_SCHEDULED "-scheduled-" /* in a name, before 8 digits of the recovery epoch */
#define BACKUP_SILENT "the backup directory is not responding: check its disk or mount"

/* -- the job: backup.c ------------------------------------------------------------------- */

#define BACKUP_JOB_ID 17u /* 16 hexadecimal digits */

/* A job as `backup progress` reports it. */
struct backup_job {
    char id[BACKUP_JOB_ID];
    const char *what;
    bool busy;
    enum err error;
    char text[BACKUP_TEXT], name[BACKUP_NAME];
    uint64_t done, total;
};

/* The state of schedule.c. Millisecond times use the boot clock. */
struct backup_schedule {
    _Atomic uint64_t every_h, keep; /* from `backup schedule`, or 0; monitoring reads them */
    _Atomic uint64_t cluster_every_h, cluster_keep; /* the cluster's schedule, or 0 */
    atomic_bool shared; /* the cluster's version lets no member have its own schedule */
    bool unmerged;      /* the cluster's schedule may not reflect this member's setting yet */
    uint64_t retry_at_ms, announce_at_ms;
    uint64_t membership_version; /* at the last attempt */
    bool overdue;
    bool running; /* the current job is a scheduled backup */
    uint64_t overdue_since_ms;
    char failure[256];     /* why the last attempt failed, or empty */
    int64_t boot_s;        /* wall time of the boot, as last computed */
    bool jumped;           /* the wall clock was set since the last scheduled backup */
    uint64_t steady_at_ms; /* no file expires by age before this time */
};

/* This cluster's backups in the directory, the latest name first: holders.c. */
struct backup_headers {
    struct buf files;
    bool complete;
};
void backup_headers_read(const struct appliance *a, struct backup_headers *out); /* blocks */
enum err backup_holders_serve(struct appliance *a,
                              const struct Ringkeep__PurgeSpan *q,
                              struct buf *out) MUST_USE;

struct admin_request;
struct command_record;
struct backups {
    struct appliance *a;
    struct executor_thread *thread;    /* runs the current job */
    struct executor_thread *directory; /* directory I/O, which must not wait hours for a job */
    uv_timer_t timer;
    struct task task;
    atomic_bool stop;
    char upload[BACKUP_NAME]; /* set once, by backup_upload_path */
    struct backup_schedule schedule;
    bool made;       /* this process has completed a backup */
    bool downloaded; /* it has handed one to a user, and deleted its own copy */
    uint64_t made_s; /* the time of the last one, which may be gone from the directory */
    struct backup_job ended[LIMIT_BACKUP_JOBS]; /* a ring of the last results */
    uint64_t ended_count;

    /* The last scan of the directory, updated by this member's own changes since. */
    struct backups_known known;
    uint64_t scanned_ms;
    bool scanning, stale;      /* a scan is running; the directory changed during it */
    bool sweeps;               /* the scan also deletes abandoned files */
    struct backups_known seen; /* owned by the directory thread during a scan */
    struct backup_headers headers, seen_headers; /* likewise */
    struct backup_probe *probe;

    bool restart_pending; /* a restore failed, so the daemon is about to restart */
    bool drill;           /* this member was restored for a drill: drill.c */

    /* The current or last job. */
    char job_id[BACKUP_JOB_ID];
    bool busy;
    const char *what;              /* its kind, such as "create" or "restore" */
    struct command_record *record; /* audit record of its command; NULL if scheduled */
    enum err error;
    char text[BACKUP_TEXT];       /* the result or failure message */
    char name[BACKUP_NAME];       /* file name of the backup that it created */
    _Atomic uint64_t done, total; /* progress in rows */
};
/* Whether a new job must wait, because one is running or the daemon is about to restart. */
static inline bool backup_job_waits(const struct backups *b)
{
    return b->busy || b->restart_pending;
}
/* Starts a job with a new id. Returns ERR_BUSY if backup_job_waits is true. */
enum err backup_job_begin(struct backups *b, const char *what) MUST_USE;
void backup_job_end(struct backups *b, enum err e, const char *text);
/* Finds a job by id, or the current or last job if id is NULL. Returns false if it is unknown. */
bool backup_job_find(const struct backups *b, const char *id, struct backup_job *out);
/* Arranges an audit record for the outcome of the request's job. Call before admin_done. */
void backup_job_record(struct admin_request *r);
/* Runs `work` on the job's thread, then `done` on the loop. ERR_BUSY if the queue is full. */
enum err backup_job_post(struct backups *b,
                         executor_work_cb work,
                         executor_done_cb done,
                         void *arg) MUST_USE;
static inline enum err backup_job_stopped(const struct backups *b)
{
    REQUIRE(!atomic_load(&b->stop), ERR_CANCELLED);
    return ERR_OK;
}
/* Like backup_job_post, on the directory thread, so that no client waits for a slow disk or a lost
 * mount. The loop thread touches the directory only at startup and shutdown, and to close files
 * that a restore has read. */
enum err backup_directory_post(struct backups *b,
                               executor_work_cb work,
                               executor_done_cb done,
                               void *arg) MUST_USE;
/* Rebuilds b->known after the directory changed. */
void backup_directory_scan(struct backups *b);

/* -- the schedule: schedule.c ---------------------------------------------------------------- */

void backup_schedule_open(struct backups *b);
void backup_schedule_load(struct backups *b); /* schedule_setting.c */
struct Ringkeep__BackupSetting;
/* What this member's own files say. noted: what the cluster has recorded, or NULL. */
void backup_schedule_describe(const struct backups *b,
                              const struct Ringkeep__BackupSetting *noted,
                              struct Ringkeep__BackupSetting *out);
void backup_schedule_tick(struct backups *b); /* every second */
bool backup_schedule_is_due(const struct backups *b);
void backup_schedule_run(struct backups *b);
/* Nobody can foresee when a scheduled backup starts, so a request waits for it, for up to half of
 * its time. Returns true if `again` will be called. */
bool backup_schedule_defers(struct admin_request *r, void (*again)(struct admin_request *r));
void backup_schedule_ended(struct backups *b, enum err e, const char *text);
/* False for an hour after the wall clock was set. */
bool backup_clock_is_steady(struct backups *b);

/* -- notes for the cluster: announce.c ------------------------------------------------------- */

void backup_announce(struct backups *b);     /* every second */
void backup_announce_now(struct backups *b); /* after a change */
struct Ringkeep__BackupDrill backup_drill_note(const struct backups_known *known);

/* -- the backup directory: directory.c ---------------------------------------------------- */

/* Check for the name of a backup, or of an exported keyring that awaits download. A valid name
 * cannot refer to a path outside the directory. */
bool backup_is_name(const char *name);
bool backup_is_migration(const char *name);
void backup_path(const struct settings *s, const char *name, char out[BACKUP_PATH]);
/* The path of this member's upload. It has the core's id, since members may share the directory. */
void backup_upload_path(struct backups *b, char out[BACKUP_PATH]);
void backup_name_of(const struct backup_head *h, char out[BACKUP_NAME]);
/* A backup in the directory. backup_list returns up to LIMIT_BACKUPS of them, newest first. */
struct backup_file {
    char name[BACKUP_NAME];
    uint64_t size;
    struct backup_head head;
    struct backup_end end;
};
size_t backup_list(const struct settings *s, struct backup_file **out); /* the caller frees */
/* Calls visit with name and head of each backup, the latest name first, until it returns false. */
void backup_each(const struct settings *s,
                 bool (*visit)(void *arg, struct backup_file *f),
                 void *arg);
/* Reads the file and checks the signature at its end; fills in head, end and size. */
bool backup_file_verify(const struct settings *s, struct backup_file *f);

/* Identifies this cluster's files. Log indexes are comparable only within one recovery epoch. */
struct backup_owner {
    bool known; /* false if this member belongs to no cluster */
    uint8_t cluster_id[ID_SIZE], recovery_epoch[ID_SIZE];
};
void backup_owner_read(const struct appliance *a, struct backup_owner *out);
bool backup_is_own(const struct backup_head *h, const struct backup_owner *owner);
/* Only its name marks a backup as scheduled, so a renamed or copied file is never rotated. */
void backup_scheduled_name(const struct backup_head *h,
                           const struct backup_owner *owner,
                           char out[BACKUP_NAME]);
bool backup_is_scheduled(const struct backup_file *f, const struct backup_owner *owner);
/* Returns ERR_FULL with a message if the disk has too little free space. */
enum err backup_free_space(
    const char *path, uint64_t size, uint64_t floor, char *text, size_t text_size) MUST_USE;
/* Saves a drill's result in the backup directory. */
enum err backup_drill_write(const struct appliance *a, const struct backups_known *drill) MUST_USE;

/* -- trying the directory: probe.c ----------------------------------------------------------- */

enum err backup_probe_open(struct backups *b) MUST_USE;
void backup_probe_close(struct backups *b); /* after the directory thread has ended */

/* -- deleting: retention.c ------------------------------------------------------------------- */

/* Deletes the owner's old scheduled backups. Keeps the new backup `made` and those with the highest
 * log indexes, [backup] keep in total, and always one that a majority confirmed. It also keeps the
 * newest backup of each other recovery key, unless a drill has proved a later key: `proved_key` is
 * that key's version, or 0. */
void backup_rotate(const struct settings *s,
                   uint64_t kept,
                   uint64_t proved_key,
                   const struct backup_owner *owner,
                   const struct backup_head *made);
/* Deletes abandoned temporary files that are older than older_s seconds. */
void backup_sweep(const struct settings *s, const struct backup_owner *owner, uint64_t older_s);
/* Creates and locks the temporary file of a new backup. Returns -1 and sets errno on failure. */
int backup_part_open(const struct settings *s, const struct backup_head *h, char path[BACKUP_PATH]);

/* -- creating a backup: make.c ------------------------------------------------------------ */

/* Starts a backup job. Once the directory has responded, `begun` reports whether the backup could
 * start. `begun` is not called if backup_make itself fails. */
typedef void (*backup_begun_cb)(void *arg, enum err e, const char *text);
enum err backup_make(struct backups *b, backup_begun_cb begun, void *arg) MUST_USE;
/* Starts a backup that reports to backup_schedule_ended and, if `rotate`, applies retention. */
enum err backup_make_scheduled(struct backups *b, bool rotate) MUST_USE;
/* Exports one keyring for another cluster. `front` is the file's start, as the core sealed it.
 * Takes ownership of the view and the key that were used for that core request. */
struct backup_migration {
    struct store_view *view;
    struct secret key; /* encrypts the rows */
    uint8_t keyring_id[ID_SIZE];
    uint64_t objects;
};
enum err backup_make_migration(struct backups *b,
                               struct backup_migration *migration,
                               struct bytes front) MUST_USE;

/* -- reading the rows of a file: rows.c --------------------------------------------------- */

struct backup_row {
    unsigned table;
    struct bytes key, value; /* valid until the next backup_rows_next */
};
/* Opens a backup file at its first row. On error, *why is a static text with the reason. */
enum err backup_rows_open(const char *path,
                          const uint8_t key[CRYPT_KEY],
                          struct backup_rows **out,
                          const char **why) MUST_USE;
void backup_rows_close(struct backup_rows *r); /* accepts NULL */
/* Reads the next row. ERR_NOTFOUND means that the file has ended and all of it was valid. */
enum err backup_rows_next(struct backup_rows *r, struct backup_row *out, const char **why) MUST_USE;
/* Encodes the header of a row within a chunk, for rows from export_rows. */
void backup_row_head(unsigned table,
                     struct bytes key,
                     struct bytes value,
                     uint8_t out[BACKUP_ROW_HEAD]);

/* -- a drill's secrets: drill_secret.c ---------------------------------------------------- */

/* Ends the request with the result of trying a role's password or, for "domain", that secret. */
void backup_try_secret(struct admin_request *r, const char *name);

/* -- cleanup after a failed cluster restore: partial_restore.c ---------------------------- */

/* Writes the marker; call first. ERR_EXISTS if the member has data, ERR_FULL if the write fails. */
enum err partial_restore_begin(struct backups *b, const uint8_t recovery_epoch[ID_SIZE]) MUST_USE;
/* Records that all rows are stored. Only then may the core receive the keys. */
enum err partial_restore_complete(const struct backups *b) MUST_USE;
/* Removes the marker once the core has the keys, so that this member may serve. */
void partial_restore_end(struct backups *b);
/* After a failed restore, schedules a restart of the daemon, which discards the partial data. */
void partial_restore_abandon(struct backups *b);
void partial_restore_check(struct backups *b); /* every second */
bool partial_restore_exists(const struct settings *s);

#endif
