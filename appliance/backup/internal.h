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

/* schedule.c. Times in milliseconds are of the boot clock. */
struct backup_schedule {
    uint64_t retry_at_ms, announce_at_ms;
    bool overdue;
    uint64_t overdue_since_ms;
    char failure[256];     /* of the last attempt; empty: none */
    int64_t boot_s;        /* wall time of the boot, as last computed */
    bool jumped;           /* the wall clock was set since the last scheduled backup */
    uint64_t steady_at_ms; /* until then no file expires by its age */
};

struct admin_request;
struct command_record;
struct backups {
    struct appliance *a;
    struct executor_thread *thread;    /* the job's */
    struct executor_thread *directory; /* directory I/O, which must not wait hours for a job */
    uv_timer_t timer;
    struct task task;
    atomic_bool stop;
    struct backup_schedule schedule;
    bool made;                                  /* this process has completed a backup */
    struct backup_job ended[LIMIT_BACKUP_JOBS]; /* a ring of the last results */
    uint64_t ended_count;

    /* The last scan of the directory, updated by this member's own changes since. */
    struct backups_known known;
    uint64_t looked_ms;
    bool scanning, stale;      /* a scan is running; the directory changed during it */
    bool sweeps;               /* the scan also deletes abandoned files */
    struct backups_known seen; /* owned by the directory thread during a scan */

    bool leaves; /* partial_restore.c: a restore has failed, and the daemon ends next */
    bool drill;  /* this member was restored for a drill: drill.c */

    /* The current or last job. */
    char job_id[BACKUP_JOB_ID];
    bool busy;
    const char *what;              /* "create", "restore" */
    struct command_record *record; /* of the command that started it; NULL: the schedule did */
    enum err error;
    char text[BACKUP_TEXT];       /* the failure message */
    char name[BACKUP_NAME];       /* of the backup that was made */
    _Atomic uint64_t done, total; /* rows */
};
/* True if a job is running or none may start. */
static inline bool backup_job_waits(const struct backups *b)
{
    return b->busy || b->leaves;
}
/* ERR_BUSY: another job is running. */
enum err backup_job_begin(struct backups *b, const char *what) MUST_USE;
void backup_job_end(struct backups *b, enum err e, const char *text);
/* id NULL: the running or the last job. False: no such job is remembered. */
bool backup_job_find(const struct backups *b, const char *id, struct backup_job *out);
/* The request is about to be answered: the outcome of its job gets an audit record, too. */
void backup_job_record(struct admin_request *r);
/* Runs work on the job's thread, then done on the loop thread. ERR_BUSY. */
enum err backup_job_post(struct backups *b,
                         executor_work_cb work,
                         executor_done_cb done,
                         void *arg) MUST_USE;
static inline enum err backup_job_stopped(const struct backups *b)
{
    return atomic_load(&b->stop) ? ERR_CANCELLED : ERR_OK;
}
/* The same on the directory thread, so that no client waits for a slow disk or a lost mount. The
 * loop thread only closes files that a restore has read. Daemon startup and shutdown do wait.
 * ERR_BUSY: the queue is full. */
enum err backup_directory_post(struct backups *b,
                               executor_work_cb work,
                               executor_done_cb done,
                               void *arg) MUST_USE;
/* Rebuilds b->known after the directory changed. */
void backup_directory_scan(struct backups *b);

/* -- the schedule: schedule.c ---------------------------------------------------------------- */

void backup_schedule_open(struct backups *b);
void backup_schedule_tick(struct backups *b); /* every second */
bool backup_schedule_is_due(const struct backups *b);
void backup_schedule_run(struct backups *b);
void backup_schedule_ended(struct backups *b, enum err e, const char *text);
/* False for an hour after the wall clock was set. */
bool backup_clock_is_steady(struct backups *b);

/* -- the backup directory: directory.c ---------------------------------------------------- */

/* Check for the name of a backup, or of an exported keyring that awaits download. A valid name
 * cannot refer to a path outside the directory. */
bool backup_is_name(const char *name);
bool backup_is_migration(const char *name);
void backup_path(const struct settings *s, const char *name, char out[BACKUP_PATH]);
void backup_name_of(const struct backup_head *h, char out[BACKUP_NAME]);
/* Lists at most LIMIT_BACKUPS backups, newest first. Returns their number. */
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
    bool known; /* false: this member belongs to no cluster */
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

/* -- deleting: retention.c ------------------------------------------------------------------- */

/* After the scheduled backup `made`: keeps it and the owner's scheduled backups with the highest
 * log indexes, [backup] keep in all. */
void backup_rotate(const struct settings *s,
                   const struct backup_owner *owner,
                   const struct backup_head *made);
/* Deletes abandoned temporary files that are older than older_s seconds. */
void backup_sweep(const struct settings *s, const struct backup_owner *owner, uint64_t older_s);
/* Creates and locks the temporary file of a new backup. -1 with errno. */
int backup_part_open(const struct settings *s, const struct backup_head *h, char path[BACKUP_PATH]);

/* -- creating a backup: make.c ------------------------------------------------------------ */

/* Starts a backup, whose result is the job's. Once the directory has responded, `begun` learns
 * whether it could start. `begun` is not called if this function fails. */
typedef void (*backup_begun_cb)(void *arg, enum err e, const char *text);
enum err backup_make(struct backups *b, backup_begun_cb begun, void *arg) MUST_USE;
/* Reports to backup_schedule_ended. rotate: apply retention afterwards. */
enum err backup_make_scheduled(struct backups *b, bool rotate) MUST_USE;
/* Exports one keyring for another cluster. front is what the core sealed. Takes ownership of the
 * view and the key that were used for that core request. */
struct backup_migration {
    struct store_view *view;
    struct secret key; /* of the rows */
    uint8_t keyring_id[ID_SIZE];
    uint64_t objects;
};
enum err backup_make_migration(struct backups *b,
                               struct backup_migration *migration,
                               struct bytes front) MUST_USE;

/* -- reading the rows of a file: rows.c --------------------------------------------------- */

struct backup_row {
    unsigned table;
    struct bytes key, value; /* borrowed until the next one */
};
/* From the first. *why as in proto/backup/backup.h. */
enum err backup_rows_open(const char *path,
                          const uint8_t key[CRYPT_KEY],
                          struct backup_rows **out,
                          const char **why) MUST_USE;
void backup_rows_close(struct backup_rows *r); /* NULL is fine */
/* ERR_NOTFOUND after the last row: the whole file was valid. */
enum err backup_rows_next(struct backup_rows *r, struct backup_row *out, const char **why) MUST_USE;
/* Encodes the header of a row within a chunk, for rows from export_rows. */
void backup_row_head(unsigned table,
                     struct bytes key,
                     struct bytes value,
                     uint8_t out[BACKUP_ROW_HEAD]);

/* -- cleanup after a failed cluster restore: partial_restore.c ---------------------------- */

/* Call before writing anything. ERR_EXISTS: this member's directories are not empty. ERR_FULL. */
enum err partial_restore_begin(struct backups *b, const uint8_t recovery_epoch[ID_SIZE]) MUST_USE;
/* All rows are there. From here on the core may have the keys. */
enum err partial_restore_complete(const struct backups *b) MUST_USE;
/* The core has the keys, so this member may serve. */
void partial_restore_end(struct backups *b);
/* The job failed: the daemon restarts, and the member is then empty. */
void partial_restore_leave(struct backups *b);
void partial_restore_check(struct backups *b); /* every second */
bool partial_restore_is_there(const struct settings *s);

#endif
