/* SPDX-License-Identifier: Apache-2.0 */
/* A restore under way: restore.c opens and reads the backup, restore_apply.c writes its rows. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_RESTORE_H
#define RINGKEEP_APPLIANCE_BACKUP_RESTORE_H

#include "appliance/command/keyring_login.h"
#include "appliance/backup/internal.h"
#include "appliance/backup/plan.h"
#include "keyring/store/export.h"
#include "keyring/store/rows.h"
#include "proto/backup/conflict.h"
#include "proto/stored/use_tombstone.h"
#include "proto/stored/writes.h"
#include "sks/blob.h"

struct Ringkeep__ClusterRow;
struct Ringkeep__KeyringRow;
struct Ringkeep__RestoredRow;

enum restore_kind {
    RESTORE_INSPECT,
    RESTORE_CLUSTER,
    RESTORE_KEYRING,
    RESTORE_MIGRATION, /* a keyring of another cluster */
    /* What RESTORE_KEYRING becomes when the keyring is live: */
    RESTORE_KEYS, /* adds destroyed objects back to the live keyring */
    RESTORE_COPY  /* a new keyring gets the backup's objects */
};
/* What the core returned for starting the restored cluster. */
enum restore_part {
    RESTORE_DOMAIN,
    RESTORE_MEMBERSHIP,
    RESTORE_RECORD,
    RESTORE_SUCCESSORS,
    RESTORE_PARTS
};

#define RESTORE_REVOKED_TEXT                                                                       \
    "revoked tokens, secret ids, roles and policies that were left out: %llu"
/* Disk space for store and log, as a multiple of the file's size. */
#define RESTORE_SPACE_FACTOR 3u

/* The KRCO's login: consent.c. */
struct restore_consent {
    uint8_t keyring_count[8];
    uint8_t copy_ticket[BLOB_TICKET_SIZE];
    uint64_t handle[2]; /* core handles of the live keyring and of its copy */
};

/* The steps of RESTORE_KEYS, in order. The last two alternate. */
enum restore_pass { PASS_READ_BACKUP, PASS_READ_LIVE, PASS_TRY_COPIES, PASS_LOAD, PASS_WRITE };

/* The state of passing objects through the core for resealing (reseal.c, copy.c). */
struct restore_reseal {
    enum restore_pass pass;
    size_t at;              /* index of the current row in the batch */
    struct rows_key cursor; /* position of restore_next_live */
    struct copy_writes writes;
    size_t next, end,
        loaded;  /* in `writes`: the next; the end of its command; of the loaded blobs */
    bool singly; /* each write up to `end` takes a command */
    struct copy_step *unmarked;     /* the record whose marker must precede them, or NULL */
    const struct copy_step *marked; /* that record, once its marker is written */
    struct restore_commit *commit;  /* owned */
    /* The current object. */
    const struct copy_step *step;
    struct restriction restriction; /* what its copy adopts */
    uint8_t change[RESTRICTION_CHANGE_SIZE];
    uint8_t id[ID_SIZE];
    struct buf blob;
    uint64_t handle; /* handle of the live object that is read or replaced, or 0 */
    uint32_t failed;
    bool purged; /* the backup's object was purged by command */
    uint64_t restored;
    uint64_t revoked; /* KMIP states of a copy that got a revocation */
    struct buf state; /* the current one of those, or a marker */
    struct restore_conflict conflict;
};

/* Why a restored keyring or copy lacks an object of the file. */
enum restore_omission {
    OMIT_NOTHING,
    OMIT_DESTROYED,
    OMIT_PURGED,
    OMIT_REVOKED,
    OMIT_UNCERTAIN, /* only the KRCO's login can tell whether it is a revoked credential */
    OMIT_KMIP,      /* a revoked KMIP object, whose state only the KRCO's login can change */
    OMIT_KMIP_STATE,
    OMIT_DISABLED, /* since the backup; sealing that into the key takes the same login */
    OMIT_KINDS
};

struct tombstone; /* defined in destroyed.c */
struct batch;     /* defined in restore_apply.c */
struct restore {
    struct backups *b;
    struct admin_request *request; /* NULL once it has been answered */
    enum restore_kind kind;
    bool drill; /* restoring into a temporary member for a drill */
    char path[BACKUP_PATH];
    void (*next)(struct restore *x); /* called after restore_read_ends */
    char newer[BACKUP_NAME];         /* a newer backup of this cluster in the directory, or empty */
    uint64_t size;
    uint8_t front[LIMIT_BACKUP_FRONT], end[BACKUP_END];
    size_t front_size;
    struct backup_head head;
    struct backup_share_manifest share_manifest;
    uint64_t run; /* the core's id for this restore */
    struct secret key;
    struct buf part[RESTORE_PARTS];
    enum err error;
    char text[LIMIT_ERROR_TEXT];
    /* Results of scanning the file. */
    struct Ringkeep__ClusterRow *cluster;
    struct Ringkeep__KeyringRow *keyring; /* the keyring to restore */
    unsigned rank, rivals; /* how well it matches the name; how many others match equally */
    bool name_is_live;     /* the name also identifies a live keyring, live_id */
    uint8_t live_id[ID_SIZE];
    uint8_t source_id[ID_SIZE]; /* the keyring whose objects are read from the file */
    uint64_t keyrings;
    struct restore_consent consent;
    struct restore_reseal reseal;
    struct restore_plan plan;
    /* State for writing the file's rows. */
    struct backup_rows *rows;
    struct batch *batch;
    uint64_t last_index, staged, omitted[OMIT_KINDS], unpurged;
    struct restore_report omitted_ids;
    bool omitted_public; /* a destroyed public object, such as a certificate, was left out */
    bool file_ended;
    uint64_t waiting; /* objects staged in the store for this keyring, by any restore */
    bool with_destroyed, with_purged;
    struct tombstone *destroyed; /* the keyring's tombstones; NULL until loaded */
    size_t destroyed_count;
    uint64_t last_revocation; /* the highest position among the file's revoked credentials */
    uint64_t max_used_handle; /* the highest that a tombstone names */
    uint64_t reassigned;      /* clients that got the keyring back */
    unsigned lost;            /* writes with an unknown outcome */
    char label[LIMIT_LABEL + 1];
    uint8_t member_id[ID_SIZE], recovery_epoch[ID_SIZE];
};

/* Starts a job on the uploaded file. Returns NULL if the request has failed. */
struct restore *restore_begin(struct admin_request *r, const char *what);
/* Reads the file's header, front and trailer on the directory thread. Then calls next, with
 * x->error set. */
void restore_read_ends(struct restore *x, void (*next)(struct restore *x));
/* Reads the whole file without writing anything, then continues according to x->kind. */
enum err restore_scan(struct restore *x) MUST_USE;
void restore_fail(struct restore *x, enum err e, const char *text); /* text defaults to x->text */
void restore_end(struct restore *x, enum err e, const char *text);
struct restore *restore_of(const struct admin_request *r);
/* Answers the request while the job continues. */
void restore_detach_request(struct restore *x);
void restore_cluster_begin(struct restore *x);
/* ERR_RELEASE if the keyring's record has fast rows, and the cluster version is too low for them.
 */
enum err restore_check_fast_rows(struct restore *x) MUST_USE;
/* Restores the keyring's objects under x->label. On ERR_OK the request has been answered. */
enum err restore_feed(struct restore *x, const char *label) MUST_USE;
/* Puts a record from the core into x->keyring, along with its id, version and epoch. */
enum err restore_take_record(struct restore *x, struct bytes record) MUST_USE;
void restore_put_keyring(void *restore);
/* Returns row i of the current batch, or NULL past the end. */
struct Ringkeep__RestoredRow *restore_batch_row(struct restore *x, size_t i);
void restore_batch_remove(struct restore *x, size_t i); /* the last row takes its index */
/* Writes the current batch, if it has rows to stage, and then reads the next one. */
void restore_batch_ready(void *restore);
/* Reads the file from its beginning. */
void restore_rewind(struct restore *x);
/* If a write that failed with e should be retried, schedules cb and returns true. */
bool restore_retry_write(struct restore *x, enum err e, void (*cb)(void *));

/* -- choosing the keyring and how to restore it: keyring.c -- */
/* Before the scan: notes the live keyring that the request names. */
enum err restore_keyring_find_live(struct restore *x) MUST_USE;
/* Called for each scanned row. Keeps the best match for the requested name in x->keyring. */
enum err restore_keyring_choose(struct restore *x, const struct backup_row *row) MUST_USE;
/* Logs the CO in and restores the chosen keyring. Call after the scan, before replying. */
void restore_keyring_begin(struct restore *x);

/* -- consent.c, reseal.c ------------------------------------------------------------------ */
/* Logs the live keyring's KRCO in, creates a copy's record if needed, and calls restore_feed. */
void restore_consent_begin(struct restore *x);
void restore_reseal_batch(struct restore *x);
void restore_reseal_end(struct restore *x); /* ends a RESTORE_KEYS pass over the file */

/* Loads the next live object from reseal.cursor and sets reseal.id. ERR_NOTFOUND at the end. */
enum err restore_next_live(struct restore *x, struct Ringkeep__ObjectRow **out) MUST_USE;
/* The live keyring's object with this id. *out stays NULL if there is none. */
enum err restore_find_live(const struct restore *x,
                           const uint8_t id[ID_SIZE],
                           struct Ringkeep__ObjectRow **out) MUST_USE;
/* Makes this row the current object, with the backup's handle. */
enum err restore_load_row(struct restore *x, const struct Ringkeep__RestoredRow *row) MUST_USE;
/* Sends the current object to the core under the KRCO's login. */
enum err restore_ask(struct restore *x, struct core_request q, core_reply_cb cb) MUST_USE;
enum err restore_take_blob(struct restore *x, struct bytes blob) MUST_USE; /* as the current one */
/* Has the current object adopt a sealed state, under one of the consent's handles. */
enum err restore_restrict(struct restore *x,
                          uint64_t handle,
                          struct restriction state,
                          core_reply_cb cb) MUST_USE;
void restore_object_failed(struct restore *x, enum err e);

/* -- commit.c ----------------------------------------------------------------------------- */
enum err restore_commit_open(struct restore *x) MUST_USE;
bool restore_commit_is_empty(const struct restore *x);
/* Adds an object to the next command. It replaces the live one with reseal.handle, unless that is
 * 0. */
enum err restore_commit_add(struct restore *x, struct bytes blob) MUST_USE;
/* Lets that command take effect only if this live object stays as it is. The id is borrowed. */
enum err restore_commit_require(struct restore *x, const uint8_t id[ID_SIZE]) MUST_USE;
/* The command then takes effect only if this record still has that revision. */
enum err restore_commit_require_record(struct restore *x,
                                       const uint8_t id[ID_SIZE],
                                       uint64_t revision) MUST_USE;
/* Writes the command. If it had just one new object, cb receives its handle. */
typedef void restore_committed_cb(struct restore *x, enum err e, uint64_t handle);
void restore_commit(struct restore *x, restore_committed_cb *cb);

/* -- copy.c ------------------------------------------------------------------------------- */
void restore_copy_batch(struct restore *x);
/* The free bytes that must follow this object's row in a batch. */
size_t restore_copy_growth(const struct restore *x, const uint8_t id[ID_SIZE]);
/* A copy has the live record's modules, so it needs their live code instead of the backup's.
 * restore_copy_next_code yields that code on the job's thread, then ERR_NOTFOUND. */
bool restore_copy_is_code(const uint8_t id[ID_SIZE], struct bytes blob);
enum err restore_copy_next_code(struct restore *x, struct backup_row *out) MUST_USE;

/* -- this cluster's tombstones: destroyed.c -- */
enum err restore_destroyed_load(struct restore *x) MUST_USE;
/* Cancels a tombstone that the file also has, because the file's objects are newer than it. */
void restore_destroyed_cancel(struct restore *x, struct bytes key);
bool restore_is_destroyed(const struct restore *x, const uint8_t object_id[ID_SIZE]);
/* Whether an object of the file was purged by command. */
bool restore_is_purged(const struct restore *x, const struct blob_header *h, uint64_t order);
enum restore_omission restore_omission_of(const struct restore *x,
                                          const struct blob_header *h,
                                          uint64_t handle);
bool restore_has_tombstone(const void *restore, const uint8_t object_id[ID_SIZE]);
/* How the object of this KMIP state was revoked since the backup. */
enum kmip_revocation restore_revocation_of(const struct restore *x,
                                           const uint8_t state_id[ID_SIZE]);
/* The flags of RESTRICTION_LASTING that this key got after the backup, or 0. */
uint32_t restore_use_of(const struct restore *x, const uint8_t object_id[ID_SIZE]);
/* Reads the stamp of the object's newest tombstone. Returns false if it has none. */
bool restore_destroyed_at(const struct restore *x, const uint8_t object_id[ID_SIZE], uint64_t *out);

/* -- importing from another cluster: migration.c -- */
void restore_migration_begin(struct restore *x); /* after the scan, before replying */
void restore_migration_take(struct restore *x);  /* once all objects are staged */

#endif
