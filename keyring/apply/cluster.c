/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the commands for the cluster's single row: initialization, the cluster record, recovery
 * and the cluster version. */
#include "keyring/apply/internal.h"

#include "command.pb-c.h"
#include "keyring/store/format.h"
#include "keyring/store/internal.h"
#include "keyring/store/query.h"
#include "keyring/store/rollover.h"
#include "keyring/store/version_hold.h"
#include "proto/stored/destroys.h"
#include "proto/version.h"
#include "sks/blob.h"

#define INITIAL_CLUSTER_VERSION 1u /* the leader raises it later (cluster/health/raise.c) */
#define ORDER_FIRST 1u

static enum err check_record(ProtobufCBinaryData record,
                             ProtobufCBinaryData cluster_id,
                             uint64_t version,
                             struct blob_record_header *out)
{
    TRY(blob_record_parse(wire_bytes(record), BLOB_CLUSTER_RECORD, out));
    REQUIRE(apply_is_id(cluster_id, out->owner_id) && out->version == version, ERR_REFUSED);
    return ERR_OK;
}

static enum err check_ca(const Ringkeep__ClusterInit *init)
{
    struct blob_header h;
    TRY(blob_parse(wire_bytes(init->ca_blob), &h));
    if (h.kind != BLOB_SYSTEM || !apply_is_id(init->cluster_id, h.keyring_id)) {
        return ERR_REFUSED;
    }
    REQUIRE(init->ca_cert.len > 0 && init->ca_cert.len <= APPLY_CERT_MAX, ERR_MALFORMED);
    return ERR_OK;
}

static enum err check_init(struct apply *a, const Ringkeep__ClusterInit *init, uint64_t versions[2])
{
    struct blob_membership_header membership;
    struct blob_record_header record;
    if (!apply_sized(init->cluster_id, ID_SIZE) || !apply_sized(init->recovery_epoch, ID_SIZE) ||
        !apply_sized(init->domain_id, ID_SIZE) || !apply_text(init->label, LIMIT_LABEL)) {
        return ERR_MALFORMED;
    }
    TRY(blob_membership_parse(wire_bytes(init->membership), &membership));
    if (!apply_is_id(init->cluster_id, membership.cluster_id)) {
        return ERR_REFUSED;
    }
    TRY(blob_record_parse(wire_bytes(init->cluster_record), BLOB_CLUSTER_RECORD, &record));
    TRY(check_record(init->cluster_record, init->cluster_id, record.version, &record));
    TRY(check_ca(init));
    TRY(apply_members_check(a, init->member, wire_bytes(init->membership)));
    versions[0] = membership.version;
    versions[1] = record.version;
    return ERR_OK;
}

static void note_rules_since(const struct apply *a, Ringkeep__ClusterRow *row)
{
    if (row->cluster_version >= COMMAND_WITH_KEY_RULES && !row->has_rules_since_s) {
        row->has_rules_since_s = 1;
        row->rules_since_s = a->stamp;
    }
}

enum err apply_cluster_init(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ClusterInit *init = c->cluster_init;
    Ringkeep__ClusterRow row = RINGKEEP__CLUSTER_ROW__INIT;
    uint64_t versions[2] = { 0, 0 };
    if (a->cluster != NULL) {
        return ERR_EXISTS;
    }
    TRY(check_init(a, init, versions));
    row.cluster_id = init->cluster_id;
    row.recovery_epoch = init->recovery_epoch;
    row.domain_id = init->domain_id;
    row.membership = init->membership;
    row.membership_version = versions[0];
    row.cluster_record = init->cluster_record;
    row.cluster_record_version = versions[1];
    row.ca_blob = init->ca_blob;
    row.ca_cert = init->ca_cert;
    row.label = init->label;
    row.cluster_version = INITIAL_CLUSTER_VERSION;
    row.next_order = ORDER_FIRST;
    Ringkeep__RolloverRow rollover;
    if (init->restored != NULL && init->restored->rollover != NULL) {
        rollover = *init->restored->rollover;
        apply_rollover_abort(&rollover); /* a backup lacks the SMK being distributed */
        row.rollover = &rollover;
    }
    if (init->restored != NULL) {
        const Ringkeep__ClusterRestored *from = init->restored;
        row.cluster_version = c->version; /* restored rows may use newer features */
        row.next_order = from->next_order;
        row.has_next_affinity = from->has_next_affinity;
        row.next_affinity = from->next_affinity;
        row.has_next_account = from->has_next_account;
        row.next_account = from->next_account;
        row.has_recovery = row.has_successors = row.has_restoring = row.restoring = 1;
        row.recovery = from->recovery;
        row.ca = from->ca;
        row.has_history = from->has_history;
        row.history = from->history;
        row.backups = from->backups;
        row.has_key_grace_days = from->has_key_grace_days;
        row.key_grace_days = from->key_grace_days;
        row.successors = from->successors;
    }
    row.has_pair = row.pair = row.cluster_version >= COMMAND_WITH_PAIR_DEFAULT;
    note_rules_since(a, &row);
    Ringkeep__BackupsRow backups;
    if (row.backups != NULL && row.backups->has_replacing_key) {
        backups = *row.backups;
        backups.has_proved_key = 1; /* the restore has used that key's shares */
        backups.proved_key = backups.replacing_key;
        row.backups = &backups;
    }
    TRY(store_txn_follow_version(a->t, (uint32_t)row.cluster_version));
    TRY(rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row));
    return apply_members_write(a, init->member);
}

enum err apply_cluster_record_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ClusterRecordPut *put = c->cluster_record_put;
    struct blob_record_header old, fresh;
    if (blob_record_parse(wire_bytes(a->cluster->cluster_record), BLOB_CLUSTER_RECORD, &old) !=
        ERR_OK) {
        return ERR_CORRUPT;
    }
    TRY(check_record(put->record, a->cluster->cluster_id, put->version, &fresh));
    if (fresh.has_annex && a->cluster->cluster_version < COMMAND_WITH_ANNEX) {
        return ERR_UNSUPPORTED; /* the result must match that of older releases */
    }
    if (!blob_record_accepts(a->cluster->cluster_record_version, old.epoch, fresh.version,
                             fresh.epoch)) {
        return ERR_REFUSED;
    }
    Ringkeep__ClusterRow row = *a->cluster;
    Ringkeep__RolloverRow rollover = *rollover_of(a->cluster);
    /* Refused while a new SMK is distributed: the rollover has sealed the next record version. */
    REQUIRE(rollover.begin == NULL, ERR_ROLLOVER);
    TRY(apply_rollover_sealed(a, fresh.smk_id));
    if (put->has_rollover_every_s) {
        rollover.every_s = put->rollover_every_s;
        rollover.due_s = a->stamp + rollover.every_s;
        row.rollover = &rollover;
    }
    if (put->ca != NULL) {
        TRY(apply_ca_change(a, put->ca, &row));
    }
    Ringkeep__BackupsRow backups;
    if (put->new_password) {
        apply_secrets_count(&row, &backups);
    }
    row.cluster_record = put->record;
    row.cluster_record_version = fresh.version;
    a->out->number = fresh.version;
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

/* Changes only the recovery epoch. Anything that was requested or issued under the old one is
 * refused from here on (docs/internals/replication.md 9). */
enum err apply_cluster_recover(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ClusterRecover *recover = c->cluster_recover;
    if (a->cluster == NULL) {
        return ERR_WRONG_STATE;
    }
    if (!apply_sized(recover->recovery_epoch, ID_SIZE) || !apply_sized(recover->from, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    if (apply_same(recover->recovery_epoch, a->cluster->recovery_epoch)) {
        return ERR_EXISTS;
    }
    if (!apply_same(recover->from, a->cluster->recovery_epoch)) {
        return ERR_INCARNATION;
    }
    Ringkeep__ClusterRow row = *a->cluster;
    row.recovery_epoch = recover->recovery_epoch;
    TRY(apply_uses_lost(a));
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

static enum err count_eligible(void *count, struct bytes key, const Ringkeep__MemberRow *m)
{
    (void)key;
    *(unsigned *)count += m->non_voting ? 0 : 1;
    return ERR_OK;
}

/* Lets both members of two vote, except in a pair that has run with its setting. A new cluster's
 * second member may have joined before the first raise. */
static enum err raise_pair(struct apply *a, Ringkeep__ClusterRow *row)
{
    const uint64_t from = a->cluster->cluster_version;
    unsigned eligible = 0;
    if (from >= COMMAND_WITH_PAIR_DEFAULT || row->cluster_version < COMMAND_WITH_PAIR_DEFAULT) {
        return ERR_OK;
    }
    TRY(query_each_member(a->v, bytes_of(NULL, 0), count_eligible, &eligible));
    const bool is_new = from < ARCHIVE_SINCE; /* an old cluster first rises to the floor */
    if (eligible != 2 || is_new) {
        row->has_pair = row->pair = 1;
    }
    return ERR_OK;
}

/* A member that does not support the new cluster version stops before storing it, and can restart
 * only with a newer release. */
enum err apply_cluster_raise(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ClusterRaise *raise = c->cluster_raise;
    if (raise->version > a->v->store->max_version) {
        return ERR_VERSION;
    }
    if (raise->version <= a->cluster->cluster_version ||
        raise->membership_version != a->cluster->membership_version) {
        return ERR_REFUSED;
    }
    bool held = false;
    TRY(version_hold_read(a->v, &held));
    REQUIRE(!held || raise->version < VERSION_HOLD_SINCE, ERR_REFUSED);
    Ringkeep__ClusterRow row = *a->cluster;
    row.cluster_version = raise->version;
    a->out->number = raise->version;
    if (a->cluster->cluster_version < COMMAND_WITH_REVOKED &&
        raise->version >= COMMAND_WITH_REVOKED) {
        TRY(apply_tombstone_index(a));
    }
    note_rules_since(a, &row);
    TRY(apply_deleted_spaces(a, &row));
    TRY(apply_uses_raise(a, raise->version));
    TRY(store_txn_follow_version(a->t, (uint32_t)row.cluster_version));
    TRY(raise_pair(a, &row));
    TRY(rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row));
    return apply_backups_settle(a, BACKUPS_VERSION_RAISED);
}

enum err apply_backup_made(struct apply *a, const struct Ringkeep__Command *c)
{
    Ringkeep__ClusterRow row = *a->cluster;
    Ringkeep__RolloverRow rollover = *rollover_of(a->cluster);
    if (rollover.has_previous && apply_is_id(c->backup_made->smk_id, rollover_smk(a->cluster))) {
        rollover.backed_up = 1;
        row.rollover = &rollover;
    }
    row.has_backed_up = 1;
    row.backed_up = 1;
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

enum err apply_cluster_pair(struct apply *a, const struct Ringkeep__Command *c)
{
    Ringkeep__ClusterRow row = *a->cluster;
    row.has_pair = c->cluster_pair->pair;
    row.pair = c->cluster_pair->pair;
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

enum err apply_cluster_key_grace(struct apply *a, const struct Ringkeep__Command *c)
{
    Ringkeep__ClusterRow row = *a->cluster;
    REQUIRE(c->cluster_key_grace->days <= LIMIT_GRACE_DAYS_MAX, ERR_MALFORMED);
    row.key_grace_days = c->cluster_key_grace->days;
    row.has_key_grace_days = row.key_grace_days != 0;
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

enum err apply_trial(struct apply *a, const struct Ringkeep__Command *c)
{
    (void)a;
    (void)c;
    return ERR_OK;
}
