/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the commands for member rows and the membership list. A member's row must match an active
 * row in the list's cleartext, and is deleted when the list drops the member. */
#include "keyring/apply/internal.h"

#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/rollover.h"
#include "proto/history.h"
#include "proto/version.h"
#include "sks/blob.h"

#define SIGNED_HEARTBEAT_SIZE 128u /* body || signature; the body starts with the member id */
#define LOGIN_KEY_SIZE 128u        /* 48-byte body || member id || signature */
#define LOGIN_KEY_MEMBER_OFFSET 48u

/* -- checking rows against the membership list -- */

/* Finds a member's active row in an already parsed membership list. */
static bool find_active(struct bytes membership,
                        struct bytes member_id,
                        struct blob_membership_row *out)
{
    return blob_membership_find(membership, member_id, out) && out->state == BLOB_MEMBERSHIP_ACTIVE;
}

static bool names_member(ProtobufCBinaryData sealed,
                         size_t size,
                         size_t offset,
                         ProtobufCBinaryData member_id)
{
    return apply_sized(sealed, size) &&
           bytes_equal(bytes_of(sealed.data + offset, ID_SIZE), wire_bytes(member_id));
}

static enum err check_fields(const struct apply *a, const Ringkeep__MemberRow *m)
{
    /* The member that creates a cluster has no older peers. */
    const bool older =
        a->cluster != NULL && a->cluster->cluster_version < COMMAND_WITH_LONG_ADDRESSES;
    const size_t max = (older ? LIMIT_SHORT_ADDRESS : LIMIT_ADDRESS) - 1;
    const bool valid =
        apply_sized(m->member_id, ID_SIZE) && apply_sized(m->spki_hash, APPLY_SPKI) &&
        m->raft_id != 0 && apply_text(m->name, LIMIT_NAME) && apply_text(m->client_address, max) &&
        apply_text(m->peer_address, max) && apply_text(m->join_address, max) &&
        (!m->has_signed_heartbeat ||
         names_member(m->signed_heartbeat, SIGNED_HEARTBEAT_SIZE, 0, m->member_id)) &&
        (!m->has_login_key ||
         names_member(m->login_key, LOGIN_KEY_SIZE, LOGIN_KEY_MEMBER_OFFSET, m->member_id)) &&
        (!m->has_data_uuid || apply_sized(m->data_uuid, ID_SIZE));
    REQUIRE(valid, ERR_MALFORMED);
    return ERR_OK;
}

/* Returns ERR_EXISTS if another member has the same name or Raft id. */
static enum err check_unique(struct apply *a, const Ringkeep__MemberRow *m)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    TRY(store_cursor_open(a->v, STORE_MEMBERS, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        ROW_SCOPED Ringkeep__MemberRow *other = NULL;
        TRY(rows_unpack(STORE_MEMBERS, value, &other));
        if (!apply_same(other->member_id, m->member_id) &&
            (other->raft_id == m->raft_id || strcmp(other->name, m->name) == 0)) {
            return ERR_EXISTS;
        }
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err check_listed(const struct apply *a,
                             const Ringkeep__MemberRow *m,
                             struct bytes membership)
{
    struct blob_membership_row row;
    TRY(check_fields(a, m));
    REQUIRE(find_active(membership, wire_bytes(m->member_id), &row) &&
                bytes_equal(wire_bytes(m->spki_hash), bytes_of(row.spki_hash, APPLY_SPKI)),
            ERR_REFUSED);
    return ERR_OK;
}

enum err apply_members_check(struct apply *a,
                             const struct Ringkeep__MemberRow *m,
                             struct bytes membership)
{
    TRY(check_listed(a, m, membership));
    return check_unique(a, m);
}

/* Copies from the old row the optional fields that the new one lacks, and the tamper mark. */
static void keep_optional(Ringkeep__MemberRow *row, const Ringkeep__MemberRow *old)
{
    if (!row->has_signed_heartbeat) {
        row->has_signed_heartbeat = old->has_signed_heartbeat;
        row->signed_heartbeat = old->signed_heartbeat;
    }
    if (!row->has_login_key) {
        row->has_login_key = old->has_login_key;
        row->login_key = old->login_key;
    }
    if (!row->has_data_uuid) {
        row->has_data_uuid = old->has_data_uuid;
        row->data_uuid = old->data_uuid;
    }
    if (!row->has_non_voting) {
        row->has_non_voting = old->has_non_voting;
        row->non_voting = old->non_voting;
    }
    if (!row->has_abilities) {
        row->has_abilities = old->has_abilities;
        row->abilities = old->abilities;
    }
    row->has_tamper_s = old->has_tamper_s;
    row->tamper_s = old->tamper_s;
    row->backups = old->backups;
    if (!row->has_audit_seal) {
        row->has_audit_seal = old->has_audit_seal;
        row->audit_seal = old->audit_seal;
        row->has_audit_peaks = old->has_audit_peaks;
        row->audit_peaks = old->audit_peaks;
        row->has_audit_ended = old->has_audit_ended;
        row->audit_ended = old->audit_ended;
    }
}

enum err apply_members_write(struct apply *a, const struct Ringkeep__MemberRow *m)
{
    ROW_SCOPED Ringkeep__MemberRow *old = NULL;
    Ringkeep__MemberRow row = *m;
    const enum err e = rows_get_member(a->v, wire_bytes(m->member_id), &old);
    if (e == ERR_OK) {
        keep_optional(&row, old);
    } else {
        REQUIRE(e == ERR_NOTFOUND, e);
        TRY(apply_uses_reported(a, wire_bytes(m->member_id), a->stamp));
    }
    return rows_put(a->t, STORE_MEMBERS, wire_bytes(m->member_id), &row);
}

enum err apply_member_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__MemberRow *m = c->member_put->member;
    TRY(apply_members_check(a, m, wire_bytes(a->cluster->membership)));
    return apply_members_write(a, m);
}

/* -- the membership list --------------------------------------------------------------- */

static enum err check_membership(struct apply *a, const Ringkeep__MembershipPut *put)
{
    struct blob_membership_header h;
    TRY(blob_membership_parse(wire_bytes(put->membership), &h));
    if (!apply_is_id(a->cluster->cluster_id, h.cluster_id) || h.version != put->version ||
        h.version != a->cluster->membership_version + 1) {
        return ERR_REFUSED;
    }
    TRY(apply_rollover_sealed(a, h.smk_id));
    /* The cluster version may have been raised while the member was joining. */
    if (put->member != NULL && (put->has_knows ? put->knows : 1) < a->cluster->cluster_version) {
        return ERR_RELEASE;
    }
    if (put->member == NULL) {
        return ERR_OK;
    }
    return apply_members_check(a, put->member, wire_bytes(put->membership));
}

/* Deletes a member's row if the new list drops the member, or else updates its TLS key hash. */
static enum err sync_member(struct apply *a, const Ringkeep__MemberRow *m, struct bytes membership)
{
    struct blob_membership_row row;
    if (!find_active(membership, wire_bytes(m->member_id), &row)) {
        TRY(apply_affinity_forget(a, wire_bytes(m->member_id)));
        TRY(apply_row_forget(a, STORE_OLD_LOGINS, wire_bytes(m->member_id)));
        TRY(apply_uses_removed(a, wire_bytes(m->member_id)));
        TRY(apply_audit_keep_removed(a, m));
        return store_txn_delete(a->t, STORE_MEMBERS, wire_bytes(m->member_id));
    }
    const struct bytes spki = bytes_of(row.spki_hash, APPLY_SPKI);
    if (bytes_equal(wire_bytes(m->spki_hash), spki)) {
        return ERR_OK;
    }
    Ringkeep__MemberRow fresh = *m;
    fresh.spki_hash = wire_data(spki);
    return rows_put(a->t, STORE_MEMBERS, wire_bytes(m->member_id), &fresh);
}

static enum err sync_members(struct apply *a, struct bytes membership)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    TRY(store_cursor_open(a->v, STORE_MEMBERS, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        ROW_SCOPED Ringkeep__MemberRow *m = NULL;
        TRY(rows_unpack(STORE_MEMBERS, value, &m));
        TRY(sync_member(a, m, membership));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err apply_membership_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__MembershipPut *put = c->membership_put;
    TRY(check_membership(a, put));
    Ringkeep__ClusterRow row = *a->cluster;
    row.membership = put->membership;
    row.membership_version = put->version;
    Ringkeep__RolloverRow rollover = *rollover_of(a->cluster);
    Ringkeep__BackupsRow backups;
    const bool replaces =
        put->has_recovery && row.has_recovery && row.cluster_version >= COMMAND_WITH_PROVED_KEY;
    if (replaces || (put->has_recovery && row.backups != NULL)) {
        apply_secrets_count(&row, &backups);
    }
    if (replaces) {
        backups.has_replacing_key = 1;
        backups.replacing_key = put->version;
    }
    if (put->has_recovery) {
        rollover.recovery_smk_id.len = 0;
        row.rollover = row.rollover != NULL ? &rollover : NULL;
        row.has_recovery = 1;
        row.recovery = put->recovery;
    }
    a->out->number = put->version;
    TRY(rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row));
    TRY(sync_members(a, wire_bytes(put->membership)));
    const enum apply_backups_cause cause = put->has_recovery ? BACKUPS_KEY_CREATED : BACKUPS_NOTED;
    TRY(apply_backups_settle(a, cause));
    if (put->member == NULL) {
        return ERR_OK;
    }
    return apply_members_write(a, put->member);
}

/* -- restoring the SMK ----------------------------------------------------------------- */

static bool has_one_active_member(struct bytes membership, unsigned count)
{
    struct blob_membership_row row;
    unsigned active = 0;
    for (unsigned i = 0; i < count; i++) {
        blob_membership_row(membership, i, &row);
        if (row.state == BLOB_MEMBERSHIP_ACTIVE) {
            active++;
        }
    }
    return active == 1;
}

/* A restored membership list has a timestamp as its version, so any higher version is accepted. */
enum err apply_smk_restored(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__SmkRestored *put = c->smk_restored;
    const struct bytes membership = wire_bytes(put->membership);
    struct blob_membership_header h;
    TRY(blob_membership_parse(membership, &h));
    if (!apply_is_id(a->cluster->cluster_id, h.cluster_id) || h.version != put->version ||
        h.version <= a->cluster->membership_version ||
        !has_one_active_member(membership, h.count)) {
        return ERR_REFUSED;
    }
    TRY(check_listed(a, put->member, membership));
    Ringkeep__ClusterRow row = *a->cluster;
    row.membership = put->membership;
    row.membership_version = put->version;
    Ringkeep__RolloverRow rollover = *rollover_of(a->cluster);
    apply_rollover_abort(&rollover); /* a backup lacks the SMK being distributed */
    row.rollover = row.rollover != NULL ? &rollover : NULL;
    row.has_successors = 1;
    row.successors = put->successors;
    a->out->number = put->version;
    TRY(rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row));
    TRY(sync_members(a, membership));
    return apply_members_write(a, put->member);
}

/* -- non-voting members -- */

/* Returns ERR_LAST_VOTER unless some other member is eligible to vote. */
static enum err check_other_voter(struct apply *a, ProtobufCBinaryData member_id)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    TRY(store_cursor_open(a->v, STORE_MEMBERS, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        ROW_SCOPED Ringkeep__MemberRow *other = NULL;
        TRY(rows_unpack(STORE_MEMBERS, value, &other));
        if (!other->non_voting && !apply_same(other->member_id, member_id)) {
            return ERR_OK;
        }
    }
    REQUIRE(e != ERR_NOTFOUND, ERR_LAST_VOTER);
    return e;
}

enum err apply_member_non_voting(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__MemberNonVoting *put = c->member_non_voting;
    ROW_SCOPED Ringkeep__MemberRow *m = NULL;
    if (!apply_sized(put->member_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_member(a->v, wire_bytes(put->member_id), &m));
    if (put->non_voting) {
        TRY(check_other_voter(a, put->member_id));
    }
    Ringkeep__MemberRow row = *m;
    row.has_non_voting = put->non_voting;
    row.non_voting = put->non_voting;
    return rows_put(a->t, STORE_MEMBERS, wire_bytes(put->member_id), &row);
}

/* -- what members report about themselves -------------------------------------------------- */

enum err apply_signed_heartbeat_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__SignedHeartbeatPut *put = c->signed_heartbeat_put;
    ROW_SCOPED Ringkeep__MemberRow *m = NULL;
    if (!apply_sized(put->member_id, ID_SIZE) ||
        !names_member(put->signed_heartbeat, SIGNED_HEARTBEAT_SIZE, 0, put->member_id)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_member(a->v, wire_bytes(put->member_id), &m));
    Ringkeep__MemberRow row = *m;
    row.has_signed_heartbeat = 1;
    row.signed_heartbeat = put->signed_heartbeat;
    TRY(apply_uses_reported(a, wire_bytes(put->member_id), put->reported_s));
    return rows_put(a->t, STORE_MEMBERS, wire_bytes(put->member_id), &row);
}

enum err apply_member_abilities(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__MemberAbilities *put = c->member_abilities;
    ROW_SCOPED Ringkeep__MemberRow *m = NULL;
    if (!apply_sized(put->member_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_member(a->v, wire_bytes(put->member_id), &m));
    Ringkeep__MemberRow row = *m;
    row.has_abilities = put->abilities != 0;
    row.abilities = put->abilities;
    return rows_put(a->t, STORE_MEMBERS, wire_bytes(put->member_id), &row);
}

enum err apply_member_tamper(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__MemberTamper *put = c->member_tamper;
    ROW_SCOPED Ringkeep__MemberRow *m = NULL;
    if (!apply_sized(put->member_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_member(a->v, wire_bytes(put->member_id), &m));
    if (m->tamper_s != put->was_s) {
        return ERR_REFUSED;
    }
    Ringkeep__MemberRow row = *m;
    row.has_tamper_s = put->tamper_s != 0;
    row.tamper_s = put->tamper_s;
    return rows_put(a->t, STORE_MEMBERS, wire_bytes(put->member_id), &row);
}

static enum err add_to_history(struct apply *a, const Ringkeep__LoginKeyPut *put)
{
    BUF_SCOPED history = { 0 };
    Ringkeep__ClusterRow row = *a->cluster;
    TRY(history_add(wire_bytes(row.history), wire_bytes(put->identities), put->member_id.data,
                    wire_bytes(put->signature), &history));
    if (get_u64(put->identities.data) > row.membership_version) {
        return ERR_REFUSED;
    }
    row.has_history = 1;
    row.history = wire_data(buf_bytes(&history));
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

enum err apply_login_key_put(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__LoginKeyPut *put = c->login_key_put;
    ROW_SCOPED Ringkeep__MemberRow *m = NULL;
    if (!apply_sized(put->member_id, ID_SIZE) ||
        !names_member(put->login_key, LOGIN_KEY_SIZE, LOGIN_KEY_MEMBER_OFFSET, put->member_id)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_member(a->v, wire_bytes(put->member_id), &m));
    if (put->has_identities) {
        TRY(add_to_history(a, put));
    }
    Ringkeep__MemberRow row = *m;
    row.has_login_key = 1;
    row.login_key = put->login_key;
    return rows_put(a->t, STORE_MEMBERS, wire_bytes(put->member_id), &row);
}
