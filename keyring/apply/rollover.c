/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the phases of an SMK rollover, and keeps data under a replaced SMK out of the store. */
#include <string.h>

#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "keyring/limits.h"
#include "keyring/store/rollover.h"
#include "proto/audit/classes.h"
#include "sks/blob.h"

enum err apply_rollover_sealed(const struct apply *a, const uint8_t smk_id[ID_SIZE])
{
    REQUIRE(!rollover_of(a->cluster)->has_previous ||
                id_order(smk_id, rollover_smk(a->cluster)) == 0,
            ERR_LAGGING);
    return ERR_OK;
}

enum err apply_rollover_opens(const struct apply *a, const uint8_t smk_id[ID_SIZE])
{
    const Ringkeep__RolloverRow *r = rollover_of(a->cluster);
    if (r->phase == ROLLOVER_RESEAL && apply_is_id(r->previous, smk_id)) {
        return ERR_OK;
    }
    return apply_rollover_sealed(a, smk_id);
}

void apply_rollover_abort(Ringkeep__RolloverRow *r)
{
    r->aborted = r->aborted || r->phase == ROLLOVER_DISTRIBUTE;
    r->phase = r->phase == ROLLOVER_RESEAL ? ROLLOVER_RESEAL : ROLLOVER_IDLE;
    r->begin = NULL;
    r->confirmations.len = 0;
}

static enum err put(struct apply *a, const Ringkeep__ClusterRow *cluster, Ringkeep__RolloverRow *r)
{
    Ringkeep__ClusterRow row = *cluster;
    row.rollover = r;
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

enum err apply_smk_begin(struct apply *a, const struct Ringkeep__Command *c)
{
    Ringkeep__SmkBegin *m = c->smk_begin;
    Ringkeep__RolloverRow r = *rollover_of(a->cluster);
    struct blob_record_header h;
    if (!apply_sized(m->member_id, ID_SIZE) || m->without.len % ID_SIZE != 0 ||
        m->without.len / ID_SIZE >= LIMIT_MEMBERS) {
        return ERR_MALFORMED;
    }
    TRY(blob_record_parse(wire_bytes(m->cluster_record), BLOB_CLUSTER_RECORD, &h));
    if (r.phase != ROLLOVER_IDLE) {
        return ERR_ROLLOVER;
    }
    if (m->generation <= r.generation || h.version != a->cluster->cluster_record_version + 1 ||
        !apply_is_id(a->cluster->cluster_id, h.owner_id) ||
        rollover_is_current(a->cluster, wire_bytes(m->cluster_record))) {
        return ERR_REFUSED;
    }
    r.generation = m->generation;
    r.phase = ROLLOVER_DISTRIBUTE;
    r.flags = m->flags;
    r.started_s = a->stamp;
    r.aborted = 0;
    r.begin = m;
    return put(a, a->cluster, &r);
}

/* Records a member's confirmation. Those of removed members are dropped, which bounds the list. */
enum err apply_smk_confirm(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__SmkConfirm *m = c->smk_confirm;
    Ringkeep__RolloverRow r = *rollover_of(a->cluster);
    uint8_t all[LIMIT_MEMBERS][ROLLOVER_CONFIRMATION];
    size_t count = 0;
    if (!apply_sized(m->confirmation, ROLLOVER_CONFIRMATION)) {
        return ERR_MALFORMED;
    }
    if (r.begin == NULL || r.generation != m->generation) {
        return ERR_NO_ROLLOVER;
    }
    TRY(rows_exist(a->v, STORE_MEMBERS, bytes_of(m->confirmation.data, ID_SIZE)));
    memcpy(all[count++], m->confirmation.data, sizeof all[0]);
    for (size_t at = 0; at < r.confirmations.len && count < LIMIT_MEMBERS; at += sizeof all[0]) {
        const uint8_t *other = r.confirmations.data + at;
        const enum err e = rows_exist(a->v, STORE_MEMBERS, bytes_of(other, ID_SIZE));
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
        if (e == ERR_OK && id_order(other, all[0]) != 0) {
            memcpy(all[count++], other, sizeof all[0]);
        }
    }
    r.confirmations = wire_data(bytes_of(all, count * sizeof all[0]));
    return put(a, a->cluster, &r);
}

/* Checks that the resealed membership list, CA key and audit setting match the stored ones, which
 * may have changed since the core read them. */
static enum err check_switch(const Ringkeep__ClusterRow *old,
                             const Ringkeep__SmkSwitch *m,
                             const uint8_t next[ID_SIZE])
{
    const size_t rows_at = BLOB_PREFIX + ID_SIZE;
    struct blob_membership_header list;
    struct blob_header ca, old_ca;
    TRY(blob_membership_parse(wire_bytes(m->membership), &list));
    TRY(blob_parse(wire_bytes(m->ca_blob), &ca));
    TRY(blob_parse(wire_bytes(old->ca_blob), &old_ca));
    const size_t clear =
        BLOB_MEMBERSHIP_HEADER + (size_t)list.count * BLOB_MEMBERSHIP_ROW - rows_at;
    const bool same_list = m->membership.len == old->membership.len &&
                           bytes_equal(bytes_of(m->membership.data + rows_at, clear),
                                       bytes_of(old->membership.data + rows_at, clear));
    const bool same_ca = ca.kind == BLOB_SYSTEM && ca.generation == old_ca.generation + 1 &&
                         id_order(ca.object_id, old_ca.object_id) == 0;
    const bool same_classes = m->audit_classes.len == old->audit_classes.len &&
                              audit_setting_generation(wire_bytes(m->audit_classes)) ==
                                  audit_setting_generation(wire_bytes(old->audit_classes));
    const bool resealed = id_order(list.smk_id, next) == 0 && id_order(ca.smk_id, next) == 0;
    REQUIRE(same_list && same_ca && same_classes && resealed, ERR_REFUSED);
    return ERR_OK;
}

static enum err check_invites(struct bytes resealed, const uint8_t next[ID_SIZE])
{
    struct blob_invite_header h;
    REQUIRE(resealed.size % BLOB_INVITE_SIZE == 0 &&
                resealed.size / BLOB_INVITE_SIZE <= LIMIT_INVITES,
            ERR_MALFORMED);
    for (size_t at = 0; at < resealed.size; at += BLOB_INVITE_SIZE) {
        TRY(blob_invite_parse(bytes_of(resealed.data + at, BLOB_INVITE_SIZE), &h));
        REQUIRE(id_order(h.smk_id, next) == 0, ERR_REFUSED);
    }
    return ERR_OK;
}

/* Stores the invite's resealed form. If there is none, deletes the invite, because the previous SMK
 * must not admit anyone. */
static enum err switch_invite(struct apply *a,
                              struct bytes id,
                              struct bytes value,
                              struct bytes resealed)
{
    struct blob_invite_header h;
    for (size_t at = 0; at < resealed.size; at += BLOB_INVITE_SIZE) {
        const struct bytes one = bytes_of(resealed.data + at, BLOB_INVITE_SIZE);
        TRY(blob_invite_parse(one, &h));
        if (bytes_equal(id, bytes_of(h.invite_id, ID_SIZE))) {
            ROW_SCOPED Ringkeep__InviteRow *old = NULL;
            TRY(rows_unpack(STORE_INVITES, value, &old));
            Ringkeep__InviteRow row = *old;
            row.sealed = wire_data(one);
            return rows_put(a->t, STORE_INVITES, bytes_of(h.invite_id, ID_SIZE), &row);
        }
    }
    return store_txn_delete(a->t, STORE_INVITES, id);
}

static enum err switch_invites(struct apply *a, struct bytes resealed)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    TRY(store_cursor_open(a->v, STORE_INVITES, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        TRY(switch_invite(a, key, value, resealed));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err apply_smk_switch(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__SmkSwitch *m = c->smk_switch;
    Ringkeep__ClusterRow row = *a->cluster;
    Ringkeep__RolloverRow r = *rollover_of(a->cluster);
    if (r.begin == NULL) {
        return ERR_NO_ROLLOVER;
    }
    const uint8_t *next = blob_smk_id(wire_bytes(r.begin->cluster_record));
    TRY(check_switch(a->cluster, m, next));
    TRY(check_invites(wire_bytes(m->invites), next));
    TRY(rollover_may_switch(a->v, &r));
    row.membership = m->membership;
    row.ca_blob = m->ca_blob;
    row.audit_classes = m->audit_classes;
    row.cluster_record = r.begin->cluster_record;
    row.cluster_record_version++;
    r.has_previous = 1;
    r.previous = wire_data(bytes_of(rollover_smk(a->cluster), ID_SIZE));
    if (row.has_recovery && r.recovery_smk_id.len == 0) {
        r.recovery_smk_id = r.previous;
    }
    r.phase = ROLLOVER_RESEAL;
    r.switched_s = a->stamp;
    r.due_s = a->stamp + r.every_s;
    r.backed_up = 0;
    r.begin = NULL;
    r.confirmations.len = 0;
    TRY(switch_invites(a, wire_bytes(m->invites)));
    return put(a, &row, &r);
}

static enum err check_resealed(void *arg, struct bytes key, const Ringkeep__KeyringRow *k)
{
    const struct apply *a = arg;
    (void)key;
    REQUIRE(rollover_is_current(a->cluster, wire_bytes(k->record)), ERR_SMK_NEEDED);
    return ERR_OK;
}

enum err apply_smk_end(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__SmkEnd *m = c->smk_end;
    Ringkeep__RolloverRow r = *rollover_of(a->cluster);
    if (r.phase == ROLLOVER_IDLE || r.generation != m->generation) {
        return ERR_NO_ROLLOVER;
    }
    if (m->abort) {
        apply_rollover_abort(&r);
        REQUIRE(r.phase == ROLLOVER_IDLE, ERR_SMK_SWITCHED);
        return put(a, a->cluster, &r);
    }
    if (r.phase != ROLLOVER_RESEAL || a->cluster->restoring) {
        return ERR_SMK_NEEDED;
    }
    TRY(rollover_each_keyring(a->v, check_resealed, a));
    r.phase = ROLLOVER_IDLE;
    return put(a, a->cluster, &r);
}
