/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the command handlers: the context of the current command, and field checks.
 *
 * A handler returns ERR_OK, a refusal, which becomes a committed outcome, or a local failure
 * (apply_is_local), which stops the member. It must write nothing until all checks have passed,
 * or undo its writes, which apply.c asserts. */
#ifndef RINGKEEP_KEYRING_APPLY_INTERNAL_H
#define RINGKEEP_KEYRING_APPLY_INTERNAL_H

#include <protobuf-c/protobuf-c.h>

#include "base/limits.h"
#include "keyring/apply/apply.h"
#include "keyring/store/rows.h"
#include "proto/wire.h"

struct Ringkeep__Command; /* only .c files include command.pb-c.h */
struct Ringkeep__ClusterRow;

struct apply {
    struct store_txn *t;
    const struct store_view *v;                 /* read view of the transaction */
    uint64_t index;                             /* log index of the command */
    uint64_t stamp;                             /* highest command timestamp so far */
    const struct Ringkeep__ClusterRow *cluster; /* NULL before ClusterInit */
    struct outcome *out;
    uint64_t together; /* for DeletedObjectRow; 0 outside an ObjectsChange */
};

/* One handler for each type of Command (proto/table/command.proto). */
#define OP(name, handler)                                                                          \
    enum err handler(struct apply *a, const struct Ringkeep__Command *c) MUST_USE;
#include "command_ops.def"
#undef OP

/* Takes a removed member out of all affinity groups. */
enum err apply_affinity_forget(struct apply *a, struct bytes member_id) MUST_USE;
/* Moves the audit heads of a member that is being removed into the cluster's row. */
enum err apply_audit_keep_removed(struct apply *a, const struct Ringkeep__MemberRow *m) MUST_USE;
/* Returns ERR_NOTFOUND if the affinity group does not exist. 0 means no group, and is valid. */
enum err apply_affinity_known(struct apply *a, uint64_t affinity) MUST_USE;

/* Returns the keyring's grace period, during which it can be recovered after deletion. */
struct Ringkeep__KeyringRow;
uint64_t apply_grace_s(const struct Ringkeep__KeyringRow *row);
/* Partition accounting. These change only *row, which the caller then writes.
 * apply_partition_charge returns ERR_FULL if the partition would grow beyond its quota. */
struct Ringkeep__PartitionLimits;
enum err apply_partition_charge(struct Ringkeep__KeyringRow *row,
                                uint64_t added,
                                uint64_t freed) MUST_USE;
enum err apply_partition_recount(const struct apply *a, struct Ringkeep__KeyringRow *row) MUST_USE;
enum err apply_partition_limit(const struct apply *a,
                               const struct Ringkeep__PartitionLimits *m,
                               struct Ringkeep__KeyringRow *row) MUST_USE;
/* Checks that a keyring may be added with this label. ERR_EXISTS, ERR_FULL, ERR_MALFORMED. */
enum err apply_keyrings_admit(const struct apply *a, const char *label) MUST_USE;
/* Returns ERR_FULL if STORE_KEYRINGS or STORE_SOFT_DELETED is at this cluster version's limit. */
enum err apply_keyrings_check_count(const struct apply *a, enum store_table table) MUST_USE;
/* Removes a deleted keyring's assignments, and queues its objects for apply_keyrings_sweep. */
enum err apply_keyrings_purge(struct apply *a, struct bytes keyring_id, bool keep_slots) MUST_USE;
/* Records the client's slot for a keyring that is being destroyed, for a later restore. */
enum err apply_clients_remember(struct apply *a,
                                struct bytes spki,
                                struct bytes keyring_id) MUST_USE;
/* Restores a keyring's former assignments, and counts them in the outcome's number. */
enum err apply_clients_reassign(struct apply *a, struct bytes keyring_id) MUST_USE;
/* Records the notes of a LoginResolve in the assignments of their clients. */
struct Ringkeep__LoginResolve;
enum err apply_login_notes(struct apply *a,
                           const struct Ringkeep__KeyringRow *keyring,
                           const struct Ringkeep__LoginResolve *resolve) MUST_USE;
/* Last uses (keyring/store/last_use.h). Call apply_uses_begin for every object that gets a handle,
 * and apply_uses_forget once that handle cannot return. None of these refuses. */
enum err apply_uses_begin(struct apply *a,
                          struct bytes keyring_id,
                          uint64_t handle,
                          bool created) MUST_USE;
enum err apply_uses_forget(struct apply *a, struct bytes keyring_id, uint64_t handle) MUST_USE;
/* These record that earlier uses are unknown: in the whole cluster, or in a restored keyring. */
enum err apply_uses_lost(struct apply *a) MUST_USE;
/* Only the uses that this member had yet to report are lost. */
enum err apply_uses_removed(struct apply *a, struct bytes member_id) MUST_USE;
/* The store has all that this member has served before that time. */
enum err apply_uses_reported(struct apply *a, struct bytes member_id, uint64_t before_s) MUST_USE;
/* Begins the records that the cluster gains by rising to this version. */
enum err apply_uses_raise(struct apply *a, uint64_t version) MUST_USE;
enum err apply_uses_restored(struct apply *a, struct bytes keyring_id) MUST_USE;
/* ERR_MALFORMED, as on older members, if the record has rotations or fast rows before they can all
 * read them. */
enum err apply_passwords_readable(const struct apply *a, struct bytes record) MUST_USE;
/* Counts a change of a password or the recovery key in `row`, which then points to *backups. */
struct Ringkeep__BackupsRow;
void apply_secrets_count(struct Ringkeep__ClusterRow *row, struct Ringkeep__BackupsRow *backups);
/* The same for a command that does not write the cluster's row itself. */
enum err apply_secrets_changed(struct apply *a) MUST_USE;
/* Updates what follows from the members' notes and the recovery key: the default schedule, and
 * whether any backup is left. Call it after writing the cluster's row. */
enum apply_backups_cause { BACKUPS_NOTED, BACKUPS_KEY_CREATED, BACKUPS_VERSION_RAISED };
enum err apply_backups_settle(struct apply *a, enum apply_backups_cause cause) MUST_USE;
/* Resets the failed login counts of all of a keyring's roles. */
enum err apply_keyrings_clear_logins(struct apply *a, struct bytes keyring_id) MUST_USE;
/* Tombstones; `object` is keyring id || object id. Where a backup or an HA group may need one,
 * apply_tombstone_add writes one for an object and apply_tombstone_revoke for a credential. Call
 * apply_tombstone_cancel for every object that is stored. */
struct Ringkeep__ObjectDestroy;
struct Ringkeep__ObjectRow;
enum err apply_tombstone_add(struct apply *a,
                             const struct rows_key *object,
                             struct bytes value) MUST_USE;
enum err apply_tombstone_revoke(struct apply *a,
                                const struct rows_key *object,
                                const struct Ringkeep__ObjectRow *row) MUST_USE;
enum err apply_tombstone_cancel(struct apply *a,
                                const struct rows_key *object,
                                uint64_t generation) MUST_USE;
/* Writes the tombstone that suits the object's kind. `number` is as in struct destruction. */
enum err apply_tombstone_destroy(struct apply *a,
                                 const struct Ringkeep__ObjectDestroy *m,
                                 const struct Ringkeep__ObjectRow *row,
                                 uint64_t number) MUST_USE;
enum err apply_tombstone_restore(struct apply *a,
                                 const struct rows_key *object,
                                 uint64_t position) MUST_USE;
/* Cancels the tombstones of the destroyed objects that a restored keyring has brought back. */
enum err apply_tombstone_cancel_restored(struct apply *a, struct bytes keyring_id) MUST_USE;
/* Indexes the newest tombstones of an upgraded or restored cluster. */
enum err apply_tombstone_index(struct apply *a) MUST_USE;
/* What was purged by command. Call apply_purged_note before the deleted object is erased, with the
 * lineage if it is a named key's record, and apply_purged_stored for every object that is stored.
 */
struct blob_header;
struct key_state;
struct Ringkeep__PurgedRow;
enum err apply_purged_note(struct apply *a,
                           uint64_t number,
                           const struct Ringkeep__ObjectRow *object,
                           const struct key_state *lineage) MUST_USE;
enum err apply_purged_stored(struct apply *a, const struct blob_header *h) MUST_USE;
enum err apply_purged_restored(struct apply *a, struct bytes keyring_id) MUST_USE;
/* Call before an object is erased for good, or before any row of a keyring is swept. Backups have
 * held it until now, which matters to the other keyrings that have purged it. */
enum err apply_purged_copy_ends(struct apply *a, const struct Ringkeep__ObjectRow *object) MUST_USE;
enum err apply_purged_row_swept(struct apply *a,
                                enum store_table table,
                                struct bytes value) MUST_USE;
enum err apply_purged_put(struct apply *a,
                          struct bytes key,
                          const struct Ringkeep__PurgedRow *row) MUST_USE;
/* Notes whether the key that is stored with this header is disabled or decrypt-only. */
enum err apply_tombstone_use(struct apply *a, const struct blob_header *h) MUST_USE;
/* Gives the absent versions of a named key the state that its record's blob shows. */
enum err apply_tombstone_absent(struct apply *a,
                                struct bytes record,
                                const struct key_state *k) MUST_USE;
/* Keeps an object that is being destroyed for its grace period, or else releases its space. This
 * and apply_deleted_remove change *k, which the caller then writes. ERR_FULL: only
 * keys with an approval rule could make room for it. */
struct Ringkeep__ObjectDestroy;
enum err apply_deleted_dispose(struct apply *a,
                               struct Ringkeep__KeyringRow *k,
                               const struct Ringkeep__ObjectDestroy *m,
                               const struct Ringkeep__ObjectRow *object) MUST_USE;
/* Removes a deleted object's row. The caller accounts for apply_deleted_charged. */
enum err apply_deleted_remove(struct apply *a,
                              struct Ringkeep__KeyringRow *k,
                              uint64_t number,
                              const struct Ringkeep__DeletedObjectRow *row) MUST_USE;
/* What counts toward the quotas: a keyring's objects, and the bytes of a deleted one. */
uint64_t apply_objects_charged(const struct apply *a, const struct Ringkeep__KeyringRow *k);
uint64_t apply_deleted_charged(const struct apply *a, const struct Ringkeep__DeletedObjectRow *row);
/* Moves all deleted objects into their spaces, if these begin with the cluster's `next` row. */
enum err apply_deleted_spaces(struct apply *a, const struct Ringkeep__ClusterRow *next) MUST_USE;
/* Whether a STORE_PURGING row stands for staged objects that await their keyring's row
 * (KeyringStage). */
bool apply_restore_is_staged(const struct apply *a, struct bytes purging);

/* These return ERR_LAGGING for data under an SMK that a rollover has replaced. That outcome is not
 * stored, so the client's retry is sealed again. All accept the current SMK. apply_rollover_opens
 * also accepts the previous one while cores hold it, and apply_rollover_object the SMK of the
 * keyring's record until the keyring's census starts. */
enum err apply_rollover_sealed(const struct apply *a, const uint8_t smk_id[ID_SIZE]) MUST_USE;
enum err apply_rollover_opens(const struct apply *a, const uint8_t smk_id[ID_SIZE]) MUST_USE;
enum err apply_rollover_object(const struct apply *a,
                               const struct Ringkeep__KeyringRow *k,
                               const uint8_t smk_id[ID_SIZE]) MUST_USE;
/* Subtracts a replaced or destroyed blob from the rollover census. The caller writes the row. */
void apply_rollover_forget(const struct apply *a,
                           struct Ringkeep__KeyringRow *k,
                           struct bytes blob);
/* The same for a blob that becomes a deleted object, and for one that ceases to be one. */
void apply_rollover_keep(const struct apply *a, struct Ringkeep__KeyringRow *k, struct bytes blob);
void apply_rollover_forget_deleted(const struct apply *a,
                                   struct Ringkeep__KeyringRow *k,
                                   uint64_t number,
                                   struct bytes blob);
/* Aborts a rollover that has not switched SMKs yet. `r` must be a shallow copy of the row. */
struct Ringkeep__RolloverRow;
void apply_rollover_abort(struct Ringkeep__RolloverRow *r);
/* Validates a CA rotation step and applies it to `row`, which then borrows from `m`. */
struct Ringkeep__CaChange;
enum err apply_ca_change(const struct apply *a,
                         const struct Ringkeep__CaChange *m,
                         struct Ringkeep__ClusterRow *row) MUST_USE;
/* Deletes a few rows of deleted keyrings; bounded work after each command. */
enum err apply_keyrings_sweep(struct apply *a) MUST_USE;
/* Validate and write a MemberRow, both in ClusterInit and later. The row is checked against a
 * membership list that blob_membership_parse accepted, and then merged with the existing row. */
struct Ringkeep__MemberRow;
enum err apply_members_check(struct apply *a,
                             const struct Ringkeep__MemberRow *m,
                             struct bytes membership) MUST_USE;
enum err apply_members_write(struct apply *a, const struct Ringkeep__MemberRow *m) MUST_USE;

/* Whether an error is a failure of this member, which must never become an outcome. */
static inline bool apply_is_local(enum err e)
{
    return e == ERR_NOMEM || err_class_of(e) == ERR_CLASS_FATAL;
}

/* -- field checks -- */

#define APPLY_SPKI 32u
#define APPLY_CERT_MAX 8192u

static inline bool apply_sized(ProtobufCBinaryData b, size_t size)
{
    return b.len == size;
}
static inline bool apply_same(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
    return bytes_equal(wire_bytes(a), wire_bytes(b));
}
static inline bool apply_is_id(ProtobufCBinaryData b, const uint8_t id[ID_SIZE])
{
    return bytes_equal(wire_bytes(b), bytes_of(id, ID_SIZE));
}
/* Whether the text has 1 to `max` bytes and no control characters. */
bool apply_text(const char *text, size_t max);
/* Deletes a row, if it exists. */
enum err apply_row_forget(struct apply *a, enum store_table table, struct bytes key) MUST_USE;

#endif
