/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the rows of a backup through the Raft log, a few hundred per command, so that every member
 * has them. A restored cluster serves nobody until its core is the first member. A restored keyring
 * stays invisible until its own row, which is written last. */
#include "appliance/backup/restore.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/periodic/periodic.h"
#include "appliance/task/core_port.h"
#include "appliance/task/capacity.h"
#include "base/log.h"
#include "keyring/store/backups.h"
#include "keyring/store/deleted.h"
#include "keyring/store/query.h"
#include "proto/epoch.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define ROWS 2048u
#define BYTES (LIMIT_RESTORE_ROWS - LIMIT_BLOB) /* a batch this large takes no more rows */
#define BUSY_MS 50u
#define MAX_RETRIES 400u /* retries of writes that found no leader or got no outcome */
#define IDS_SHOWN 8u

struct batch {
    Ringkeep__RestoredRow row[ROWS], *pointer[ROWS];
    size_t count, used;
    bool last;
    uint8_t data[LIMIT_COMMAND];
};

/* -- the thread: rows into batches -------------------------------------------------------- */

static bool keeps_object(struct restore *x, const struct backup_row *row)
{
    ROW_SCOPED Ringkeep__ObjectRow *object = NULL;
    const uint8_t *id = row->key.data + ID_SIZE;
    char hex[2 * ID_SIZE + 1];
    struct blob_header h;
    x->error = rows_unpack(STORE_OBJECTS, row->value, &object);
    if (x->error != ERR_OK ||
        (x->kind == RESTORE_COPY && restore_copy_is_code(id, wire_bytes(object->blob)))) {
        return false;
    }
    enum restore_omission why = OMIT_NOTHING;
    if (blob_parse(wire_bytes(object->blob), &h) == ERR_OK) {
        why = restore_omission_of(x, &h, deleted_order_of(object));
        x->unpurged += why == OMIT_NOTHING && restore_is_purged(x, &h, deleted_order_of(object));
    }
    if (x->omitted[why]++ < IDS_SHOWN &&
        (why == OMIT_DESTROYED || why == OMIT_UNCERTAIN || why == OMIT_KMIP ||
         why == OMIT_DISABLED || why == OMIT_PURGED)) {
        restore_report_add(&x->omitted_ids, "left out %s", hex_from(bytes_of(id, ID_SIZE), hex));
    }
    if (why == OMIT_DESTROYED && h.kind == BLOB_PUBLIC) {
        x->omitted_public = true;
    }
    if (why == OMIT_KMIP) {
        log_warn("backup: left out revoked KMIP object %s; restore it with --key",
                 hex_from(bytes_of(id, ID_SIZE), hex));
    }
    return why == OMIT_NOTHING;
}

/* Whether this row of the file is restored. Also cancels tombstones, and may set x->error. */
static bool is_wanted(struct restore *x, const struct backup_row *row)
{
    if (x->kind == RESTORE_CLUSTER) {
        return row->table != EXPORT_CLUSTER;
    }
    if (row->table == EXPORT_DESTROYED) {
        restore_destroyed_cancel(x, row->key);
    }
    if (row->table != EXPORT_OBJECT || row->key.size != 2 * (size_t)ID_SIZE ||
        memcmp(row->key.data, x->source_id, ID_SIZE) != 0) {
        return false;
    }
    return x->kind == RESTORE_KEYS || keeps_object(x, row);
}

static void add(struct batch *b, const struct backup_row *row)
{
    Ringkeep__RestoredRow *r = &b->row[b->count];
    uint8_t *at = b->data + b->used;
    ringkeep__restored_row__init(r);
    memcpy(at, row->key.data, row->key.size);
    bytes_copy(at + row->key.size, row->value);
    r->table = row->table;
    r->key = wire_array(at, row->key.size);
    r->value = wire_array(at + row->key.size, row->value.size);
    b->pointer[b->count++] = r;
    b->used += row->key.size + row->value.size;
}

static enum err read_row(struct restore *x, struct backup_row *row, const char **why)
{
    enum err e = ERR_NOTFOUND;
    if (!x->file_ended) {
        e = backup_rows_next(x->rows, row, why);
    }
    x->file_ended = e == ERR_NOTFOUND;
    if (x->file_ended && x->kind == RESTORE_COPY) {
        return restore_copy_next_code(x, row);
    }
    return e;
}

static enum err fill(struct restore *x)
{
    struct batch *b = x->batch;
    struct backup_row row;
    const char *why = NULL;
    b->count = b->used = 0;
    if (x->kind != RESTORE_CLUSTER && x->destroyed == NULL) {
        TRY(restore_destroyed_load(x));
    }
    if (x->rows == NULL) {
        TRY(backup_rows_open(x->path, x->key.data, &x->rows, &why));
    }
    while (b->count < ROWS && b->used < BYTES) {
        const enum err e = read_row(x, &row, &why);
        if (e == ERR_NOTFOUND) {
            b->last = true;
            return ERR_OK;
        }
        if (e != ERR_OK ||
            row.key.size + row.value.size + KMIP_REVOCATION_GROWTH > sizeof b->data - b->used) {
            (void)snprintf(x->text, sizeof x->text, "the backup changed while it was read: %s",
                           why != NULL ? why : "");
            return ERR_DATA_INVALID;
        }
        if (x->file_ended || is_wanted(x, &row)) {
            add(b, &row);
            if (x->kind == RESTORE_COPY) {
                b->used += restore_copy_growth(x, row.key.data + ID_SIZE);
            }
        }
        REQUIRE(x->error != ERR_CORRUPT, ERR_DATA_INVALID);
        TRY(x->error);
    }
    return backup_job_stopped(x->b);
}

static void run_fill(void *arg)
{
    struct restore *x = arg;
    x->error = fill(x);
}

/* -- the loop thread: batches into the log ------------------------------------------------ */

static void on_filled(void *arg);
static void all_written(struct restore *x);

static void next_batch(struct restore *x)
{
    const enum err e = backup_job_post(x->b, run_fill, on_filled, x);
    if (e != ERR_OK) {
        restore_end(x, e, NULL);
    }
}

/* Retrying is safe, because rewritten rows are identical. ERR_BUSY is retried without limit: a
 * deleted keyring is still being purged, or the proposal queue is full. */
bool restore_retry_write(struct restore *x, enum err e, void (*cb)(void *))
{
    const bool lost = e == ERR_UNKNOWN_OUTCOME || e == ERR_NOT_LEADER || e == ERR_NO_QUORUM;
    if (lost) {
        x->lost++;
    }
    return (e == ERR_BUSY || (lost && x->lost <= MAX_RETRIES)) &&
           backup_job_stopped(x->b) == ERR_OK && appliance_later(x->b->a, BUSY_MS, cb, x) == ERR_OK;
}

static const char *write_text(const struct restore *x, enum err e)
{
    if (x->kind == RESTORE_CLUSTER) {
        if (e == ERR_FULL) {
            return "the disk is full, and nothing was restored: free up space, and restore again";
        }
        return "cannot write the data, and nothing was restored: restore again";
    }
    if (e == ERR_FULL) {
        const char *limit = capacity_explain_keyring(x->b->a);
        if (limit != NULL) {
            return limit;
        }
        return "the cluster is at its keyring limit or a member's disk is full, and nothing was "
               "restored: see ringkeep status, delete a keyring or free up space, and try again";
    }
    if (e != ERR_EXISTS) {
        return NULL;
    }
    return "the keyring already exists; if it is soft-deleted, recover it with "
           "ringkeep keyring undelete";
}

static void restore_classes(void *restore);

static void on_classes(void *arg, enum err e, const struct outcome *outcome)
{
    struct restore *x = arg;
    if (e == ERR_OK && outcome->error != ERR_REFUSED) { /* refused: an earlier attempt set them */
        e = outcome->error;
    }
    if (restore_retry_write(x, e, restore_classes)) {
        return;
    }
    if (e != ERR_OK) {
        restore_end(x, e, write_text(x, e));
        return;
    }
    x->last_index = outcome->index;
    all_written(x);
}

/* The cores verify the audit class setting, as they did when the Auditor issued it. */
static void restore_classes(void *restore)
{
    struct restore *x = restore;
    Ringkeep__AuditClasses m = RINGKEEP__AUDIT_CLASSES__INIT;
    m.setting = x->cluster->audit_classes;
    task_extend(&x->b->task, LIMIT_CALL_MS);
    const enum err e =
        task_send(&x->b->task, NULL, RINGKEEP__COMMAND__OP_AUDIT_CLASSES, &m, on_classes, x);
    if (e != ERR_OK && !restore_retry_write(x, e, restore_classes)) {
        restore_end(x, e, write_text(x, e));
    }
}

static void on_written(void *arg, enum err e, const struct outcome *outcome)
{
    struct restore *x = arg;
    if (e == ERR_OK) {
        e = outcome->error;
    }
    if (restore_retry_write(x, e, restore_batch_ready)) {
        return;
    }
    if (e != ERR_OK) {
        restore_end(x, e, write_text(x, e));
        return;
    }
    x->last_index = outcome->index;
    x->staged += x->batch->count;
    x->waiting = outcome->number;
    atomic_fetch_add(&x->b->done, x->batch->count);
    if (!x->batch->last) {
        next_batch(x);
    } else if (x->kind == RESTORE_CLUSTER && x->cluster->audit_classes.len > 0) {
        restore_classes(x);
    } else {
        all_written(x);
    }
}

static enum err propose(struct restore *x)
{
    struct batch *b = x->batch;
    struct task *t = &x->b->task;
    task_extend(t, LIMIT_CALL_MS);
    if (x->kind == RESTORE_CLUSTER) {
        Ringkeep__RestoreRows m = RINGKEEP__RESTORE_ROWS__INIT;
        m.n_rows = b->count;
        m.rows = b->pointer;
        m.last = b->last;
        return task_send(t, NULL, RINGKEEP__COMMAND__OP_RESTORE_ROWS, &m, on_written, x);
    }
    Ringkeep__KeyringStage m = RINGKEEP__KEYRING_STAGE__INIT;
    m.keyring_id = x->keyring->keyring_id;
    m.n_rows = b->count;
    m.rows = b->pointer;
    return task_send(t, NULL, RINGKEEP__COMMAND__OP_KEYRING_STAGE, &m, on_written, x);
}

void restore_batch_ready(void *restore)
{
    struct restore *x = restore;
    const bool nothing_to_stage = x->kind == RESTORE_KEYS || x->batch->count == 0;
    if (x->error == ERR_OK && x->kind != RESTORE_CLUSTER && nothing_to_stage) {
        if (x->batch->last) {
            all_written(x);
        } else {
            next_batch(x);
        }
        return;
    }
    enum err e;
    if (x->error == ERR_OK) {
        e = propose(x);
    } else {
        e = x->error;
    }
    if (e != ERR_OK && !(x->error == ERR_OK && restore_retry_write(x, e, restore_batch_ready))) {
        restore_end(x, e, x->error == ERR_OK ? write_text(x, e) : NULL);
    }
}

static void on_filled(void *arg)
{
    struct restore *x = arg;
    if (x->error == ERR_OK && x->kind == RESTORE_KEYS) {
        restore_reseal_batch(x);
    } else if (x->error == ERR_OK && x->kind == RESTORE_COPY) {
        restore_copy_batch(x);
    } else {
        restore_batch_ready(x);
    }
}

struct Ringkeep__RestoredRow *restore_batch_row(struct restore *x, size_t i)
{
    if (i >= x->batch->count) {
        return NULL;
    }
    return &x->batch->row[i];
}

void restore_batch_remove(struct restore *x, size_t i)
{
    x->batch->row[i] = x->batch->row[--x->batch->count];
}

void restore_rewind(struct restore *x)
{
    backup_rows_close(x->rows);
    x->rows = NULL;
    x->batch->last = x->file_ended = false;
    next_batch(x);
}

static enum err begin_feeding(struct restore *x)
{
    x->batch = calloc(1, sizeof *x->batch);
    if (x->batch == NULL) {
        return ERR_NOMEM;
    }
    atomic_store(&x->b->total, atomic_load(&x->b->done));
    atomic_store(&x->b->done, 0);
    return ERR_OK;
}

/* -- a whole cluster ---------------------------------------------------------------------- */

static void on_certificate(void *arg, enum err e)
{
    struct restore *x = arg;
    (void)e; /* periodic.c tries again */
    periodic_run(x->b->a->periodic);
    restore_end(x, ERR_OK,
                "restored: this member is now the cluster's only member; add the others with "
                "ringkeep member invite; its new core has no unseal key, so it stays sealed after "
                "a restart until you run ringkeep setup --auto-unseal; " BACKUP_CHANGES_UNDONE
                "; " REPORT_GUARDS_OF_FILE "; " REPORT_LATER_VERSIONS
                "; " BACKUP_REVOCATIONS_UNKNOWN);
}

static void on_core_refreshed(void *arg)
{
    struct restore *x = arg;
    if (x->b->a->periodic == NULL) {
        on_certificate(x, ERR_OK);
        return;
    }
    certificate_renew(periodic_certificate(x->b->a->periodic), on_certificate, x);
}

static void on_member(void *arg, enum err e, const struct core_reply *reply)
{
    struct restore *x = arg;
    (void)reply;
    if (e != ERR_OK) {
        restore_end(x, e, "the core rejected the cluster's keys: see its log, and restore again");
        return;
    }
    x->b->drill = x->drill;
    partial_restore_end(x->b);
    core_port_refresh(x->b->a->port, on_core_refreshed, x);
}

/* Digest and count of the restored store's rows, for comparison with the backup's trailer. */
struct compared {
    struct restore *x;
    struct digest *digest;
    uint64_t rows;
};

static enum err add_row(void *arg, unsigned table, struct bytes key, struct bytes value)
{
    struct compared *c = arg;
    uint8_t head[BACKUP_ROW_HEAD];
    backup_row_head(table, key, value, head);
    if (c->rows++ > 0) {
        digest_add(c->digest, bytes_of(head, sizeof head));
        digest_add(c->digest, key);
        digest_add(c->digest, value);
    }
    return backup_job_stopped(c->x->b);
}

static enum err compare(struct restore *x)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct compared c = { .x = x };
    uint8_t digest[DIGEST_SIZE];
    struct backup_end end;
    TRY(backup_end_verify(&x->head, bytes_of(x->end, BACKUP_END), &end));
    TRY(store_check(x->b->a->store, x->text, sizeof x->text));
    TRY(store_view_open(x->b->a->store, &view));
    c.digest = digest_begin();
    const enum err e = export_rows(view, add_row, &c);
    digest_end(c.digest, digest);
    TRY(e);
    REQUIRE(c.rows == end.rows && memcmp(digest, end.digest, sizeof digest) == 0, ERR_BAD_CONTENT);
    return ERR_OK;
}

static void run_compare(void *arg)
{
    struct restore *x = arg;
    x->error = compare(x);
}

static void on_compared(void *arg)
{
    struct restore *x = arg;
    const struct core_request q = { .command = CORE_RESTORE, .number = x->run };
    task_extend(&x->b->task, LIMIT_REQUEST_MS);
    enum err e;
    if (x->error == ERR_OK) {
        e = partial_restore_complete(x->b);
    } else {
        e = x->error;
    }
    if (e == ERR_OK) {
        e = task_ask(&x->b->task, &q, on_member, x);
    }
    if (e != ERR_OK) {
        restore_end(
            x, e,
            "the restored store does not match the backup: check this machine's disk and memory");
    }
}

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct restore *x = arg;
    (void)index;
    if (e == ERR_OK) {
        e = backup_job_post(x->b, run_compare, on_compared, x);
    }
    if (e != ERR_OK) {
        restore_end(x, e, NULL);
    }
}

static void note_review(void *restore);

/* The reminder must never keep anyone from the keys, so the restore continues without it. */
static void on_review_noted(void *arg, enum err e, const struct outcome *outcome)
{
    struct restore *x = arg;
    if (e == ERR_OK && outcome != NULL) {
        e = outcome->error;
    }
    if (restore_retry_write(x, e, note_review)) {
        return;
    }
    if (e != ERR_OK) {
        log_warn("backup: status will not ask for a review of this restore: %s", err_text(e));
    }
    next_batch(x);
}

/* Precedes the rows, because a hold among them would keep the cluster version from rising. A backup
 * that was taken before an earlier restore was reviewed passes that review on. */
static void note_review(void *restore)
{
    struct restore *x = restore;
    Ringkeep__BackupNote m = RINGKEEP__BACKUP_NOTE__INIT;
    const uint64_t earlier_s = backups_of(x->cluster)->unreviewed_s;
    m.has_unreviewed_s = 1;
    m.unreviewed_s = earlier_s != 0 && earlier_s < x->head.time ? earlier_s : x->head.time;
    task_extend(&x->b->task, LIMIT_CALL_MS);
    const enum err e =
        task_send(&x->b->task, NULL, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &m, on_review_noted, x);
    if (e != ERR_OK) {
        on_review_noted(x, e, NULL);
    }
}

static void on_created(void *arg, enum err e, const char *text)
{
    struct restore *x = arg;
    if (e == ERR_OK) {
        e = begin_feeding(x);
    }
    if (e != ERR_OK) {
        restore_end(x, e, text);
        return;
    }
    note_review(x);
}

void restore_cluster_begin(struct restore *x)
{
    const struct appliance *a = x->b->a;
    const Ringkeep__ClusterRow *old = x->cluster;
    Ringkeep__ClusterInit m = RINGKEEP__CLUSTER_INIT__INIT;
    Ringkeep__ClusterRestored from = RINGKEEP__CLUSTER_RESTORED__INIT;
    Ringkeep__MemberRow member = RINGKEEP__MEMBER_ROW__INIT;
    uint8_t previous[ID_SIZE];
    if (wire_copy(old->recovery_epoch, previous, ID_SIZE) != ERR_OK) {
        restore_end(x, ERR_CORRUPT, NULL);
        return;
    }
    epoch_next(previous, clock_wall_s(a->clock), a->random, x->recovery_epoch);
    memcpy(x->member_id, core_port_status(a->port)->core_id, ID_SIZE);
    cluster_self_row(a->cluster, x->member_id, &member);
    from.next_order = old->next_order;
    from.has_next_affinity = old->has_next_affinity;
    from.next_affinity = old->next_affinity;
    from.has_next_account = old->has_next_account;
    from.next_account = old->next_account;
    from.recovery = old->recovery;
    from.rollover = old->rollover;
    from.ca = old->ca;
    from.has_history = old->has_history;
    from.history = old->history;
    from.has_key_grace_days = old->has_key_grace_days;
    from.key_grace_days = old->key_grace_days;
    Ringkeep__BackupsRow backups;
    if (old->backups != NULL) {
        backups = *old->backups;
        backups.newest_s = x->head.time;
        backups.since_s = clock_wall_s(a->clock);
        /* These would raise the version of this command. */
        backups.has_unreviewed_s = backups.has_chosen = 0;
        backups.has_downloaded = backups.has_gone = 0;
        from.backups = &backups;
    }
    from.successors = wire_data(buf_bytes(&x->part[RESTORE_SUCCESSORS]));
    m.cluster_id = wire_array(x->head.cluster_id, ID_SIZE);
    m.recovery_epoch = wire_array(x->recovery_epoch, ID_SIZE);
    m.domain_id = wire_data(buf_bytes(&x->part[RESTORE_DOMAIN]));
    m.membership = wire_data(buf_bytes(&x->part[RESTORE_MEMBERSHIP]));
    m.cluster_record = wire_data(buf_bytes(&x->part[RESTORE_RECORD]));
    m.member = &member;
    m.ca_blob = old->ca_blob;
    m.ca_cert = old->ca_cert;
    m.label = old->label;
    m.restored = &from;
    enum err e = partial_restore_begin(x->b, x->recovery_epoch);
    if (e == ERR_OK) {
        e = cluster_create(a->cluster, x->member_id, &m, on_created, x);
    }
    if (e != ERR_OK) {
        on_created(
            x, e,
            e == ERR_FULL
                ? "the disk is full, and nothing was changed: free up space, and restore again"
                : "this member's store and raft directories are not empty: stop it, delete them, "
                  "and start it again");
    }
}

/* -- one keyring -------------------------------------------------------------------------- */

static void report_omissions(const struct restore *x, struct restore_report *r)
{
    const bool imported = x->kind == RESTORE_MIGRATION;
    if (x->omitted[OMIT_REVOKED] > 0) {
        restore_report_add(r, RESTORE_REVOKED_TEXT, (unsigned long long)x->omitted[OMIT_REVOKED]);
    }
    if (x->omitted[OMIT_DESTROYED] > 0) {
        restore_report_add(
            r, "%s: %llu",
            imported
                ? "objects destroyed in this cluster were not restored"
                : "objects destroyed since the backup were not restored (see --with-destroyed)",
            (unsigned long long)x->omitted[OMIT_DESTROYED]);
    }
    if (x->omitted[OMIT_PURGED] > 0) {
        restore_report_add(r, "purged objects were not restored%s: %llu",
                           imported ? "" : " (see --with-purged)",
                           (unsigned long long)x->omitted[OMIT_PURGED]);
    }
    if (x->unpurged > 0) {
        restore_report_add(r, "purged objects that are back: %llu",
                           (unsigned long long)x->unpurged);
    }
    if (!imported && x->keyring->deleted_count > 0) {
        restore_report_add(r,
                           "objects in their grace period, which only %sa restore of the cluster "
                           "brings back: %llu",
                           x->kind == RESTORE_COPY ? "'key undelete' in the original or " : "",
                           (unsigned long long)x->keyring->deleted_count);
    }
    if (x->omitted[OMIT_KMIP] > 0) {
        restore_report_add(r,
                           "revoked KMIP objects were not restored (to add them as revoked, repeat "
                           "with the KRCO password and --with-destroyed or --key): %llu",
                           (unsigned long long)x->omitted[OMIT_KMIP]);
    }
    if (x->omitted[OMIT_DISABLED] > 0) {
        restore_report_add(
            r,
            "keys that began to record signatures or were disabled after the backup were not "
            "restored (to add them "
            "in that state, repeat with the KRCO password and --with-destroyed or --key): %llu",
            (unsigned long long)x->omitted[OMIT_DISABLED]);
    }
    if (x->reseal.revoked > 0) {
        restore_report_add(r, "KMIP objects that were revoked after the backup, and stay so: %llu",
                           (unsigned long long)x->reseal.revoked);
    }
    if (x->omitted[OMIT_UNCERTAIN] > 0) {
        restore_report_add(r, "objects that may be revoked credentials were not restored%s: %llu",
                           imported ? ""
                                    : " (to add the keys among them, repeat with the KRCO password "
                                      "and --with-destroyed or --key)",
                           (unsigned long long)x->omitted[OMIT_UNCERTAIN]);
    }
}

/* What the cluster cannot know to have changed since the file was made. */
static const char *unreached(const struct restore *x)
{
    if (x->kind == RESTORE_MIGRATION) {
        return "; " REPORT_GUARDS_OF_FILE "; " BACKUP_REVOCATIONS_UNKNOWN;
    }
    return x->kind == RESTORE_KEYRING ? "; " REPORT_PROTECTION_OF_FILE : "";
}

static void report_restored(struct restore *x, enum err e)
{
    struct restore_report omissions = { .size = 0 };
    char text[BACKUP_TEXT], clients[80] = "assign it to its clients: ringkeep keyring assign";
    if (x->reassigned > 0) {
        (void)snprintf(clients, sizeof clients, "clients reassigned to the same slots: %llu",
                       (unsigned long long)x->reassigned);
    }
    report_omissions(x, &omissions);
    if (x->omitted_public) {
        restore_report_add(&x->omitted_ids,
                           "a key whose certificate was renewed after the backup now has none, so "
                           "import the new one again: ringkeep cert import");
    }
    (void)snprintf(text, sizeof text, "keyring %s is %s with %llu objects%s%s; %s%s", x->label,
                   x->kind == RESTORE_MIGRATION ? "here"
                   : x->kind == RESTORE_COPY    ? "a new copy"
                                                : "back",
                   (unsigned long long)x->staged, omissions.text, x->omitted_ids.text, clients,
                   unreached(x));
    const size_t size = strlen(text);
    (void)snprintf(text + size, sizeof text - size, "; " REPORT_LATER_VERSIONS);
    if (e == ERR_EXISTS) {
        restore_end(x, e,
                    "the keyring already exists, or another keyring has this label: give --label");
    } else if (e != ERR_OK) {
        restore_end(x, e, NULL);
    } else if (x->omitted[OMIT_KMIP] > 0 || x->omitted[OMIT_DISABLED] > 0) {
        /* Stored data may still need these keys. */
        restore_end(x, ERR_CONFLICT, text);
    } else {
        restore_end(x, ERR_OK, text);
    }
}

/* After ERR_EXISTS, checks whether our own attempt created the keyring and lost the reply. Each
 * restore generates its own record version, so a match proves it. */
static void on_found(void *arg, enum err e, uint64_t index)
{
    struct restore *x = arg;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    (void)index;
    if (e == ERR_OK) {
        e = store_view_open(x->b->a->store, &view);
    }
    if (e == ERR_OK) {
        e = query_keyring(view, x->keyring->keyring_id.data, &row);
    }
    report_restored(x, e == ERR_OK && row->version == x->keyring->version ? ERR_OK : ERR_EXISTS);
}

static void on_restored(void *arg, enum err e, const struct outcome *outcome)
{
    struct restore *x = arg;
    if (e == ERR_OK) {
        e = outcome->error;
    }
    if (restore_retry_write(x, e, restore_put_keyring) ||
        (e == ERR_EXISTS && x->lost > 0 &&
         cluster_wait_visible(x->b->a->cluster, outcome->index, LIMIT_CALL_MS, on_found, x) ==
             ERR_OK)) {
        return;
    }
    x->reassigned = e == ERR_OK ? outcome->number : 0;
    report_restored(x, e);
}

void restore_put_keyring(void *restore)
{
    struct restore *x = restore;
    Ringkeep__KeyringRestore m = RINGKEEP__KEYRING_RESTORE__INIT;
    Ringkeep__KeyringRow row = *x->keyring;
    row.label = x->label;
    row.object_count = x->staged;
    if (row.next_handle <= x->max_used_handle) { /* or new records would seem older than these */
        row.next_handle = x->max_used_handle + 1;
    }
    m.keyring = &row;
    m.has_reassign = m.reassign = x->kind == RESTORE_KEYRING;
    task_extend(&x->b->task, LIMIT_CALL_MS);
    const enum err e =
        task_send(&x->b->task, NULL, RINGKEEP__COMMAND__OP_KEYRING_RESTORE, &m, on_restored, x);
    if (e != ERR_OK && !restore_retry_write(x, e, restore_put_keyring)) {
        restore_end(x, e, NULL);
    }
}

static void all_written(struct restore *x)
{
    if (x->kind != RESTORE_CLUSTER && x->waiting > x->staged) {
        restore_end(x, ERR_BUSY,
                    "an earlier restore of this keyring was interrupted; its objects are purged an "
                    "hour after its last attempt: try again then");
        return;
    }
    if (x->kind == RESTORE_MIGRATION) {
        restore_migration_take(x);
        return;
    }
    if (x->kind == RESTORE_KEYS) {
        restore_reseal_end(x);
        return;
    }
    if (x->kind != RESTORE_CLUSTER) {
        restore_put_keyring(x);
        return;
    }
    task_extend(&x->b->task, LIMIT_CALL_MS);
    const enum err e =
        cluster_wait_visible(x->b->a->cluster, x->last_index, LIMIT_CALL_MS, on_visible, x);
    if (e != ERR_OK) {
        restore_end(x, e, NULL);
    }
}

static enum err replace_bytes(ProtobufCBinaryData *field, struct bytes with)
{
    uint8_t *copy = malloc(with.size);
    if (copy == NULL) {
        return ERR_NOMEM;
    }
    memcpy(copy, with.data, with.size);
    free(field->data);
    field->data = copy;
    field->len = with.size;
    return ERR_OK;
}

enum err restore_take_record(struct restore *x, struct bytes record)
{
    struct blob_record_header h;
    TRY(blob_record_parse(record, BLOB_RECORD, &h));
    TRY(replace_bytes(&x->keyring->record, record));
    TRY(replace_bytes(&x->keyring->keyring_id, bytes_of(h.owner_id, ID_SIZE)));
    x->keyring->version = h.version;
    x->keyring->epoch = h.epoch;
    return ERR_OK;
}

enum err restore_feed(struct restore *x, const char *label)
{
    TRY(restore_check_fast_rows(x));
    x->with_destroyed = admin_argument(x->request, "with_destroyed") != NULL;
    x->with_purged = admin_argument(x->request, "with_purged") != NULL;
    if (x->kind != RESTORE_COPY) {
        memcpy(x->source_id, x->keyring->keyring_id.data, ID_SIZE);
    }
    TRY(begin_feeding(x));
    (void)snprintf(x->label, sizeof x->label, "%s", label);
    restore_detach_request(x);
    next_batch(x);
    return ERR_OK;
}
