/* SPDX-License-Identifier: Apache-2.0 */
/* Replays the recorded logs (docs/internals/replication.md 8). Every build that knows command
 * version N replays tests/vectors/log-vN into an empty store. Each line is "NUMBER OUTCOME HEX",
 * and the last is "digest HEX". A mismatch means that a released command changed its meaning: add a
 * new command version instead of editing these files.
 *
 * `make record-log` rewrites the file for this build's version, unless that version is released. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/command.h"
#include "proto/ca.h"
#include "proto/key/restriction.h"
#include "proto/stored/destroys.h"
#include "proto/stored/key_lineage.h"
#include "proto/transaction.h"
#include "proto/frame.h"
#include "proto/key/search.h"
#include "sks/blob.h"
#include "proto/role.h"
#include "tests/lib/command_samples_change.h"
#include "tests/lib/command_samples_rollover.h"
#include "tests/lib/keyring_fixture.h"

#define LINE ((size_t)2 * LIMIT_COMMAND + 64)
#define COMMANDS_MAX 10000u

/* -- recording ------------------------------------------------------------------------- */

/* Defines a function that builds one command of the recorded log. These commands follow sample_log,
 * which ends with members 1 and 3, membership version 4 and keyring 1. */
#define ENTRY(name, call)                                                                          \
    static void name(struct buf *o, struct sample *s)                                              \
    {                                                                                              \
        call;                                                                                      \
    }

static void edit_keyring(void *op)
{
    static uint32_t roles[] = { 5, 6 };
    Ringkeep__KeyringPut *put = op;
    put->has_max_fail = put->has_active = put->has_delay = put->has_one_counter = 1;
    put->has_strict = put->has_max_stale = 1;
    put->max_fail = 5;
    put->delay = put->one_counter = 1;
    put->n_clear_roles = 2;
    put->clear_roles = roles;
    put->strict = 1;
    put->max_stale = 48;
}
static void edit_reset(void *op)
{
    Ringkeep__KeyringReset *reset = op;
    reset->has_max_fail = reset->has_delay = reset->has_strict = reset->has_max_stale = 1;
    reset->max_fail = 7;
    reset->strict = 2;
    reset->max_stale = 12;
}
static void edit_client(void *op)
{
    Ringkeep__ClientPut *put = op;
    put->has_affinity = 1;
    put->affinity = 2;
}
static void edit_login(void *op)
{
    Ringkeep__LoginResolve *resolve = op;
    resolve->has_not_compared = resolve->not_compared = 1;
}
static void edit_key(void *op)
{
    Ringkeep__KeyResolve *resolve = op;
    resolve->has_not_compared = resolve->not_compared = 1;
}
static void edit_joiner(void *op)
{
    Ringkeep__MembershipPut *put = op;
    put->has_knows = 1;
    put->knows = 1;
}
#define EDIT(with, call) (s->edit = (with), (call))

ENTRY(keyring, EDIT(edit_keyring, sample_keyring_put(o, s, 4, "fourth", 1, 1)))
ENTRY(reset, EDIT(edit_reset, sample_keyring_reset(o, s, 4, "again", 2, 2)))
ENTRY(non_voting, sample_member_non_voting(o, s, 3, true))
ENTRY(last_voter, sample_member_non_voting(o, s, 1, true))
ENTRY(north, sample_affinity_put(o, s, "north"))
ENTRY(south, sample_affinity_put(o, s, "south"))
ENTRY(rename_south, sample_affinity_rename(o, s, 2, "east"))
ENTRY(add_first, sample_affinity_add(o, s, 1, 1, false))
ENTRY(add_third, sample_affinity_add(o, s, 1, 3, true))
ENTRY(add_removed, sample_affinity_add(o, s, 1, 2, false))
ENTRY(leave_third, sample_affinity_remove(o, s, 1, 3))
ENTRY(prefer, sample_client_affinity(o, s, 1, 1))
ENTRY(client, EDIT(edit_client, sample_client_put(o, s, 3, "east client")))
ENTRY(drop_south, sample_affinity_delete(o, s, 2))
ENTRY(login, sample_login_reserve(o, s, 1, 6, 7, 1))
ENTRY(no_login, EDIT(edit_login, sample_login_resolve(o, s, 1, 6, 7, false)))
ENTRY(key, sample_key_reserve(o, s, 1, 1, 8, 1))
ENTRY(no_key, EDIT(edit_key, sample_key_resolve(o, s, 1, 1, 8, false)))
ENTRY(not_down, sample_cluster_raise(o, s, 1, 4))
ENTRY(pair, sample_cluster_pair(o, s, true))
ENTRY(joiner, EDIT(edit_joiner, sample_membership_put(o, s, 5, 13, 2, 4)))
ENTRY(recover, sample_cluster_recover(o, s, 0, 2))
ENTRY(cut_off, sample_keyring_delete(o, s, 1))

/* Version 2. From here on, commands carry the recovery epoch that `recover` started. */
#define RECOVERED(call) (sample_id(s->origin.recovery_epoch, 'I', 2), (call))
ENTRY(raise_2, RECOVERED(sample_cluster_raise(o, s, 2, 5)))
ENTRY(clock_back, RECOVERED(sample_cluster_clock(o, s, s->stamp_s - 100)))
ENTRY(clock_on, RECOVERED(sample_cluster_clock(o, s, s->stamp_s + 100)))

/* Version 3. */
static void member_abilities(struct buf *o, struct sample *s)
{
    Ringkeep__MemberAbilities m = RINGKEEP__MEMBER_ABILITIES__INIT;
    uint8_t id[ID_SIZE];
    uint32_t version = 0;
    sample_id(id, 'M', 1);
    m.member_id.data = id;
    m.member_id.len = ID_SIZE;
    m.abilities = 7;
    buf_clear(o);
    cr_assert_eq(command_build(o, &s->origin, RINGKEEP__COMMAND__OP_MEMBER_ABILITIES, &m), ERR_OK);
    cr_assert_eq(command_stamp(o, s->stamp_s, &version), ERR_OK);
}
static void edit_needs(void *op)
{
    Ringkeep__ObjectsCreate *create = op;
    create->has_needs = 1;
    create->needs = 2;
}
ENTRY(raise_3, RECOVERED(sample_cluster_raise(o, s, 3, 5)))
ENTRY(able, RECOVERED(member_abilities(o, s)))
ENTRY(needing, RECOVERED(EDIT(edit_needs, sample_objects_create(o, s, 1, 30, 1))))

/* Version 4. */
static void edit_graceful(void *op)
{
    Ringkeep__KeyringPut *put = op;
    put->has_grace_days = 1;
    put->grace_days = 3;
    put->has_count_uses = 1;
    put->count_uses = 1;
}
static void edit_ungraceful(void *op)
{
    Ringkeep__KeyringReset *reset = op;
    reset->has_grace_days = 1;
    reset->grace_days = 7;
    reset->has_count_uses = 1;
}
ENTRY(raise_4, RECOVERED(sample_cluster_raise(o, s, 4, 5)))
ENTRY(graceful, RECOVERED(EDIT(edit_graceful, sample_keyring_put(o, s, 5, "fifth", 1, 1))))
ENTRY(soft_delete, RECOVERED(sample_keyring_soft_delete(o, s, 5)))
ENTRY(too_soon, RECOVERED(sample_keyring_end(o, s, 5, false)))
ENTRY(back, RECOVERED(sample_keyring_return(o, s, 5, "fifth again")))
ENTRY(ungraceful, RECOVERED(EDIT(edit_ungraceful, sample_keyring_reset(o, s, 5, "fifth", 2, 2))))
ENTRY(soft_delete_again, RECOVERED(sample_keyring_soft_delete(o, s, 5)))
ENTRY(end_now, RECOVERED(sample_keyring_end(o, s, 5, true)))
/* Version 4: accounts. */
static void pack_account(struct buf *o, struct sample *s, unsigned field, const void *op)
{
    uint32_t version = 0;
    sample_id(s->origin.recovery_epoch, 'I', 2);
    buf_clear(o);
    cr_assert_eq(command_build(o, &s->origin, field, op), ERR_OK);
    cr_assert_eq(command_stamp(o, s->stamp_s, &version), ERR_OK);
}
static char ci[] = "ci", generator[] = "maker";
static void put_account(struct buf *o, struct sample *s, bool create, const char *role)
{
    Ringkeep__AccountPut m = RINGKEEP__ACCOUNT_PUT__INIT;
    m.name = ci;
    m.role = (char *)(uintptr_t)role;
    m.create = create;
    pack_account(o, s, RINGKEEP__COMMAND__OP_ACCOUNT_PUT, &m);
}
/* Version 5: creates an account with an instance id of `size` bytes. */
static void put_account_instance(struct buf *o, struct sample *s, size_t size)
{
    static char role[] = "monitor";
    uint8_t instance[ID_SIZE];
    Ringkeep__AccountPut m = RINGKEEP__ACCOUNT_PUT__INIT;
    sample_id(instance, 'A', 1);
    m.name = ci;
    m.role = role;
    m.create = true;
    m.has_instance = 1;
    m.instance = (ProtobufCBinaryData){ size, instance };
    pack_account(o, s, RINGKEEP__COMMAND__OP_ACCOUNT_PUT, &m);
}
static void put_account_key(struct buf *o, struct sample *s, unsigned kind)
{
    static char text[] = "ssh-ed25519 AAAA", note[] = "ci@build";
    Ringkeep__AccountKeyPut m = RINGKEEP__ACCOUNT_KEY_PUT__INIT;
    Ringkeep__AccountKey key = RINGKEEP__ACCOUNT_KEY__INIT;
    uint8_t id[32];
    memset(id, (int)kind, sizeof id);
    key.kind = kind;
    key.id.data = id;
    key.id.len = sizeof id;
    key.text = kind == 1 ? text : NULL;
    key.note = kind == 1 ? note : NULL;
    key.has_end_s = kind == 3;
    key.end_s = s->stamp_s + 1;
    m.name = ci;
    m.key = &key;
    pack_account(o, s, RINGKEEP__COMMAND__OP_ACCOUNT_KEY_PUT, &m);
}
static void drop_account_key(struct buf *o, struct sample *s)
{
    Ringkeep__AccountKeyDelete m = RINGKEEP__ACCOUNT_KEY_DELETE__INIT;
    uint8_t id[32];
    memset(id, 2, sizeof id);
    m.name = ci;
    m.id.data = id;
    m.id.len = sizeof id;
    pack_account(o, s, RINGKEEP__COMMAND__OP_ACCOUNT_KEY_DELETE, &m);
}
static void put_account_role(struct buf *o, struct sample *s)
{
    static char status[] = "status", list[] = "keyring list", *commands[] = { status, list };
    Ringkeep__AccountRolePut m = RINGKEEP__ACCOUNT_ROLE_PUT__INIT;
    m.name = generator;
    m.n_commands = 2;
    m.commands = commands;
    pack_account(o, s, RINGKEEP__COMMAND__OP_ACCOUNT_ROLE_PUT, &m);
}
static void drop_account_role(struct buf *o, struct sample *s)
{
    Ringkeep__AccountRoleDelete m = RINGKEEP__ACCOUNT_ROLE_DELETE__INIT;
    m.name = generator;
    pack_account(o, s, RINGKEEP__COMMAND__OP_ACCOUNT_ROLE_DELETE, &m);
}
static void drop_account(struct buf *o, struct sample *s)
{
    Ringkeep__AccountDelete m = RINGKEEP__ACCOUNT_DELETE__INIT;
    m.name = ci;
    pack_account(o, s, RINGKEEP__COMMAND__OP_ACCOUNT_DELETE, &m);
}
ENTRY(role_unknown, put_account(o, s, true, "maker"))
ENTRY(account, put_account(o, s, true, "monitor"))
ENTRY(short_instance, put_account_instance(o, s, 3))
ENTRY(account_instance, put_account_instance(o, s, ID_SIZE))
ENTRY(account_role, put_account(o, s, false, "maker"))
ENTRY(ssh_key, put_account_key(o, s, 1))
ENTRY(certificate, put_account_key(o, s, 2))
ENTRY(token, put_account_key(o, s, 3))         /* expires before the next command */
ENTRY(oidc_identity, put_account_key(o, s, 4)) /* version 6 */
/* Version 4: heads of audit logs. */
ENTRY(audit_head, RECOVERED(sample_audit_head(o, s, 1, "a log", 0, 5)))
ENTRY(audit_on, RECOVERED(sample_audit_head(o, s, 1, "a log", 5, 9)))
ENTRY(audit_forked, RECOVERED(sample_audit_head(o, s, 1, "another past", 9, 12)))
ENTRY(audit_again, RECOVERED(sample_audit_head(o, s, 1, "next log", 0, 2)))
ENTRY(no_restore, RECOVERED(sample_restore_rows(o, s, 1, 40)))
ENTRY(stage_some, RECOVERED(sample_keyring_stage(o, s, 9, 1, 2)))
ENTRY(stage_more, RECOVERED(sample_keyring_stage(o, s, 9, 2, 2)))
ENTRY(too_few, RECOVERED(sample_keyring_restore(o, s, 9, "ninth", 4)))
ENTRY(restored, RECOVERED(sample_keyring_restore(o, s, 9, "ninth", 3)))
ENTRY(smk_older, RECOVERED(sample_smk_restored(o, s, 5, 6, 1)))
ENTRY(smk_restored, RECOVERED(sample_smk_restored(o, s, 90, 6, 1)))

/* Version 5. */
ENTRY(raise_5, RECOVERED(sample_cluster_raise(o, s, 5, 90)))
#define TAGGED(call)                                                                               \
    (s->tags = (const uint8_t *)"class...........label...........id..............", (call))
ENTRY(index_untagged, RECOVERED(sample_objects_create(o, s, 9, 50, 2)))
ENTRY(index_create, RECOVERED(TAGGED(sample_objects_create(o, s, 9, 52, 2))))
ENTRY(index_reseal, RECOVERED(TAGGED(sample_objects_reseal(o, s, 9, 1, 1, 1))))
ENTRY(index_unreadable, RECOVERED(sample_objects_reseal(o, s, 9, 2, 2, 1)))
ENTRY(index_update, RECOVERED(TAGGED(sample_object_update(o, s, 9, 50, 2))))
ENTRY(index_update_untagged, RECOVERED(sample_object_update(o, s, 9, 1, 2)))
ENTRY(index_destroy, RECOVERED(sample_object_destroy(o, s, 9, 52)))
ENTRY(key_restored, RECOVERED(sample_object_restore(o, s, 9, 7, 0)))
ENTRY(keyring_renamed, RECOVERED(sample_keyring_rename(o, s, 9, "nine")))
ENTRY(keyring_retired, RECOVERED(sample_keyring_retire(o, s, 9)))
ENTRY(keyring_reassigned, RECOVERED(sample_keyring_reassign(o, s, 9, "nine")))
ENTRY(backup_made, RECOVERED(sample_backup_made(o, s)))
ENTRY(audit_classes, RECOVERED(sample_audit_classes(o, s, 2)))
ENTRY(audit_classes_older, RECOVERED(sample_audit_classes(o, s, 1)))

/* Version 6. */
ENTRY(raise_6, RECOVERED(sample_cluster_raise(o, s, 6, 90)))
ENTRY(inserted, RECOVERED(sample_objects_insert(o, s, 9, 70)))
ENTRY(inserted_partly, RECOVERED(sample_objects_insert(o, s, 9, 71)))

ENTRY(approval_opened, RECOVERED(sample_approval_open(o, s, 1, 1, 1)))
ENTRY(approval_voted, RECOVERED(sample_approval_vote(o, s, 1, 1, true)))
ENTRY(approval_used, RECOVERED(sample_approval_close(o, s, 1, 1, true)))
ENTRY(approval_replaced, RECOVERED(sample_approval_open(o, s, 1, 2, 1)))

static void member_tamper(struct buf *o, struct sample *s, uint64_t was_s, uint64_t tamper_s)
{
    Ringkeep__MemberTamper m = RINGKEEP__MEMBER_TAMPER__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'M', 6);
    m.member_id = (ProtobufCBinaryData){ sizeof id, id };
    m.was_s = was_s;
    m.tamper_s = tamper_s;
    pack_account(o, s, RINGKEEP__COMMAND__OP_MEMBER_TAMPER, &m);
}
ENTRY(tamper_marked, member_tamper(o, s, 0, 7))
ENTRY(tamper_not_replaced, member_tamper(o, s, 0, 8))
ENTRY(tamper_lifted, member_tamper(o, s, 7, 0))

static void backup_note(struct buf *o, struct sample *s, uint32_t keep)
{
    Ringkeep__BackupNote m = RINGKEEP__BACKUP_NOTE__INIT;
    Ringkeep__BackupSchedule schedule = RINGKEEP__BACKUP_SCHEDULE__INIT;
    Ringkeep__MemberBackups member = RINGKEEP__MEMBER_BACKUPS__INIT;
    Ringkeep__BackupDrill drill = RINGKEEP__BACKUP_DRILL__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'M', 6);
    schedule.every_h = member.every_h = 24;
    schedule.keep = keep;
    drill.at_s = member.newest_s = m.made_s = s->stamp_s;
    drill.succeeded = drill.kit = 1;
    m.has_member_id = m.has_made_s = 1;
    m.member_id = (ProtobufCBinaryData){ sizeof id, id };
    m.schedule = &schedule;
    m.member = &member;
    m.drill = &drill;
    pack_account(o, s, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &m);
}
ENTRY(backups_noted, backup_note(o, s, 14))
ENTRY(backups_keep_none, backup_note(o, s, 0))

static Ringkeep__ObjectCondition *condition_of(uint64_t handle)
{
    static Ringkeep__ObjectCondition condition = RINGKEEP__OBJECT_CONDITION__INIT;
    static uint8_t id[ID_SIZE];
    sample_id(id, 'O', 1);
    condition.object_id = (ProtobufCBinaryData){ ID_SIZE, id };
    condition.handle = handle;
    return &condition;
}
static void edit_replace(void *op)
{
    ((Ringkeep__ObjectsCreate *)op)->condition = condition_of(1);
}
static void edit_destroy_if(void *op)
{
    ((Ringkeep__ObjectDestroy *)op)->condition = condition_of(2);
}
static void edit_active(void *op)
{
    Ringkeep__KeyringPut *put = op;
    put->has_active = put->active = 1;
}
/* The maximum count and total size stand for the values of policy HSM 62 and policy HSM 63. */
static Ringkeep__PartitionLimits *limits_of(uint64_t quota)
{
    static Ringkeep__PartitionLimits m = RINGKEEP__PARTITION_LIMITS__INIT;
    m.has_quota = m.has_rate = 1;
    m.quota = quota;
    m.rate = 10;
    m.most_partitions = 1;
    m.most_bytes = 8192;
    return &m;
}
static void edit_partition(void *op)
{
    edit_active(op);
    ((Ringkeep__KeyringPut *)op)->partition = limits_of(4096);
}
static void partition_set(struct buf *o, struct sample *s, Ringkeep__PartitionLimits *limits)
{
    Ringkeep__PartitionSet m = RINGKEEP__PARTITION_SET__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'K', 65);
    m.keyring_id = (ProtobufCBinaryData){ sizeof id, id };
    m.limits = limits;
    pack_account(o, s, RINGKEEP__COMMAND__OP_PARTITION_SET, &m);
}
ENTRY(partition_made, RECOVERED(EDIT(edit_partition, sample_keyring_put(o, s, 65, "shop", 1, 1))))
ENTRY(partition_surplus,
      RECOVERED(EDIT(edit_partition, sample_keyring_put(o, s, 66, "bank", 1, 1))))
ENTRY(partition_used, RECOVERED(sample_objects_create(o, s, 65, 1, 1)))
ENTRY(partition_resized, partition_set(o, s, limits_of(8192)))
ENTRY(partition_too_large, partition_set(o, s, limits_of(8193)))
ENTRY(partition_migrated, partition_set(o, s, NULL))
ENTRY(records_keyring, RECOVERED(EDIT(edit_active, sample_keyring_put(o, s, 63, "records", 1, 1))))
ENTRY(record_created, RECOVERED(sample_objects_create(o, s, 63, 1, 1)))
ENTRY(record_replaced, RECOVERED(EDIT(edit_replace, sample_objects_create(o, s, 63, 1, 1))))
ENTRY(record_deleted, RECOVERED(EDIT(edit_destroy_if, sample_object_destroy(o, s, 63, 1))))

static void ca_change(struct buf *o, struct sample *s, uint64_t version, enum ca_phase phase)
{
    static uint8_t old[] = "old CA", next[] = "next CA", link[] = "link";
    Ringkeep__ClusterRecordPut m = RINGKEEP__CLUSTER_RECORD_PUT__INIT;
    Ringkeep__CaChange change = RINGKEEP__CA_CHANGE__INIT;
    Ringkeep__CaRow row = RINGKEEP__CA_ROW__INIT;
    ProtobufCBinaryData earlier = { sizeof old, old };
    BUF_SCOPED sealed = { 0 }, blob = { 0 };
    sample_cluster_record(&sealed, version, 0);
    if (phase != CA_IDLE) {
        sample_blob(&blob, BLOB_SYSTEM, 0, 2, 1, 40);
        change.blob = (ProtobufCBinaryData){ blob.size, blob.data };
        change.certificate = (ProtobufCBinaryData){ sizeof next, next };
        row.link = (ProtobufCBinaryData){ sizeof link, link };
    }
    row.generation = 1;
    row.phase = phase;
    row.n_earlier = 1;
    row.earlier = &earlier;
    change.row = &row;
    m.record = (ProtobufCBinaryData){ sealed.size, sealed.data };
    m.version = version;
    m.ca = &change;
    pack_account(o, s, RINGKEEP__COMMAND__OP_CLUSTER_RECORD_PUT, &m);
}
static void edit_ca_generation(void *op)
{
    Ringkeep__ClientPut *put = op;
    put->has_ca_generation = 1;
    put->ca_generation = 1;
}
ENTRY(ca_started, ca_change(o, s, 3, CA_OVERLAP))
ENTRY(ca_started_twice, ca_change(o, s, 4, CA_OVERLAP))
ENTRY(ca_installed, RECOVERED(EDIT(edit_ca_generation, sample_client_put(o, s, 3, "east client"))))
ENTRY(ca_ended, ca_change(o, s, 4, CA_IDLE))

/* Version 7. */
static void edit_recovery_key(void *op)
{
    static uint8_t manifest[] = "manifest";
    Ringkeep__MembershipPut *put = op;
    put->has_recovery = 1;
    put->recovery = (ProtobufCBinaryData){ sizeof manifest, manifest };
}
static void edit_revoking(void *op)
{
    Ringkeep__ObjectsCreate *create = op;
    create->condition = condition_of(3);
    create->has_revokes = create->revokes = 1;
}
ENTRY(recovery_key, RECOVERED(EDIT(edit_recovery_key, sample_membership_put(o, s, 91, 32, 0, 0))))
ENTRY(unindexed_tombstone, RECOVERED(sample_object_destroy(o, s, 9, 70)))
ENTRY(raise_7, RECOVERED(sample_cluster_raise(o, s, 7, 91)))
ENTRY(login_replaced, RECOVERED(EDIT(edit_revoking, sample_objects_create(o, s, 63, 1, 1))))
ENTRY(credential_deleted, RECOVERED(sample_object_destroy_as(o, s, 63, 1, DESTROYS_CREDENTIAL)))
ENTRY(settings_deleted, RECOVERED(sample_object_destroy_as(o, s, 63, 1, DESTROYS_RECORD)))

/* Version 8. */
ENTRY(grace_keyring,
      RECOVERED(EDIT(sample_with_key_grace, sample_keyring_put(o, s, 59, "grace", 1, 1))))
ENTRY(grace_objects, RECOVERED(sample_objects_create(o, s, 59, 1, 2)))
ENTRY(grace_destroyed, RECOVERED(sample_object_destroy_as(o, s, 59, 1, DESTROYS_OBJECT)))
ENTRY(grace_record_destroyed, RECOVERED(sample_object_destroy_as(o, s, 59, 2, DESTROYS_RECORD)))
ENTRY(grace_undeleted, RECOVERED(sample_object_undelete(o, s, 59, 1, 3)))
ENTRY(grace_not_expired, RECOVERED(sample_objects_purge(o, s, 59, 4, false)))
ENTRY(grace_purged, RECOVERED(sample_objects_purge(o, s, 59, 4, true)))
ENTRY(raise_8, RECOVERED(sample_cluster_raise(o, s, 8, 91)))
static void edit_claim(void *op)
{
    static Ringkeep__ObjectClaim claim = RINGKEEP__OBJECT_CLAIM__INIT;
    claim.attribute = SEARCH_LABEL;
    ((Ringkeep__ObjectsCreate *)op)->claim = &claim;
}
ENTRY(label_claimed, RECOVERED(TAGGED(EDIT(edit_claim, sample_objects_create(o, s, 63, 85, 1)))))
ENTRY(label_taken, RECOVERED(TAGGED(EDIT(edit_claim, sample_objects_create(o, s, 63, 86, 1)))))

static void edit_invite_creator(void *op)
{
    static char creator[] = "alice";
    ((Ringkeep__InvitePut *)op)->creator = creator;
}

static void edit_client_creator(void *op)
{
    static char creator[] = "alice";
    ((Ringkeep__ClientPut *)op)->creator = creator;
}
ENTRY(invite_of_account,
      RECOVERED(EDIT(edit_invite_creator, sample_invite_put(o, s, 84, s->stamp_s + 3600))))
ENTRY(client_of_account,
      RECOVERED(EDIT(edit_client_creator, sample_client_put(o, s, 84, "laptop"))))
ENTRY(neighbor_put, RECOVERED(sample_client_put(o, s, 80, "neighbor")))
ENTRY(neighbor_assigned, RECOVERED(sample_assign(o, s, 63, 80)))
ENTRY(neighbor_reserves, RECOVERED(sample_client_reserve(o, s, 63, 80, 6)))
ENTRY(neighbor_right, RECOVERED(sample_client_resolve(o, s, 63, 80, 7, true)))
ENTRY(neighbor_wrong, RECOVERED(sample_client_resolve(o, s, 63, 80, 0, false)))
ENTRY(old_logins, RECOVERED(sample_old_logins_put(o, s, 6, 2)))
static void edit_overlapping(void *op)
{
    Ringkeep__ClientPut *put = op;
    put->has_keeps_previous = put->keeps_previous = 1;
}
static void edit_replacing(void *op)
{
    Ringkeep__ClientPut *put = op;
    put->has_keeps_previous = 1;
}
ENTRY(second_key, RECOVERED(EDIT(edit_overlapping, sample_client_put(o, s, 81, "neighbor"))))
ENTRY(third_key, RECOVERED(EDIT(edit_overlapping, sample_client_put(o, s, 82, "neighbor"))))
ENTRY(keys_replaced, RECOVERED(EDIT(edit_replacing, sample_client_put(o, s, 83, "neighbor"))))

ENTRY(raise_9, RECOVERED(sample_cluster_raise(o, s, 9, 91)))
static void edit_role(void *op)
{
    Ringkeep__Assign *assign = op;
    assign->has_role = 1;
    assign->role = ROLE_CU;
}
ENTRY(use_reported, RECOVERED(sample_uses_report(o, s, 63, 1, 5, false)))
ENTRY(uses_lost, RECOVERED(sample_uses_report(o, s, 63, 0, 0, true)))
ENTRY(finding_accepted, RECOVERED(sample_findings_mark(o, s, "mtk", false, "alice")))
ENTRY(check_passed, RECOVERED(sample_findings_mark(o, s, "mtk", true, NULL)))
ENTRY(finding_withdrawn, RECOVERED(sample_findings_mark(o, s, "mtk", false, NULL)))
ENTRY(role_recorded, RECOVERED(EDIT(edit_role, sample_assign(o, s, 63, 83))))
ENTRY(role_inherited, RECOVERED(EDIT(edit_replacing, sample_client_put(o, s, 84, "neighbor"))))

/* Creates two objects, and destroys the first and another. */
static void change(struct buf *o, struct sample *s, unsigned destroyed)
{
    struct buf parts = { 0 };
    sample_guard(&parts, 11, 0, 0);
    sample_tag_guard(&parts, bytes_of_text("an unused label."));
    sample_objects_create(o, s, 59, 11, 2);
    sample_step(&parts, o);
    sample_object_destroy_as(o, s, 59, 11, DESTROYS_OBJECT);
    sample_step(&parts, o);
    sample_object_destroy_as(o, s, 59, destroyed, DESTROYS_OBJECT);
    sample_step(&parts, o);
    sample_objects_change(o, s, 59, &parts);
}
ENTRY(change_undone, RECOVERED(change(o, s, 13)))
ENTRY(change_applied, RECOVERED(change(o, s, 12)))
ENTRY(copied_key, RECOVERED(sample_objects_create(o, s, 59, 14, 1)))
ENTRY(destroyer_recorded,
      RECOVERED(EDIT(sample_with_destroyer, sample_object_destroy(o, s, 59, 14))))

static void edit_disabling(void *op)
{
    static struct key_lineage lineage = { .instance = { 1 }, .oldest = { 2 }, .latest = { 2 } };
    Ringkeep__ObjectsCreate *create = op;
    const ProtobufCBinaryData blob = create->objects[0]->blob;
    struct blob_header h;
    cr_assert_eq(blob_parse(bytes_of(blob.data, blob.len), &h), ERR_OK);
    h.mark = BLOB_HAS_STATE;
    h.use = RESTRICTION_DISABLED;
    blob_header_write(&h, blob.data);
    create->condition = condition_of(TRANSACTION_STAGED);
    sample_id(create->condition->object_id.data, 'O', 15);
    create->has_lineage = 1;
    create->lineage = (ProtobufCBinaryData){ sizeof lineage, (uint8_t *)&lineage };
}
static void disable(struct buf *o, struct sample *s)
{
    struct buf parts = { 0 };
    sample_objects_create(o, s, 59, 15, 1);
    sample_step(&parts, o);
    EDIT(edit_disabling, sample_objects_create(o, s, 59, 15, 1));
    sample_step(&parts, o);
    sample_objects_change(o, s, 59, &parts);
}
ENTRY(absent_versions_disabled, RECOVERED(disable(o, s)))
ENTRY(raise_10, RECOVERED(sample_cluster_raise(o, s, 10, 91)))
ENTRY(key_grace_removed, RECOVERED(sample_cluster_key_grace(o, s, 0)))
ENTRY(key_grace_set, RECOVERED(sample_cluster_key_grace(o, s, 7)))
ENTRY(key_grace_too_long, RECOVERED(sample_cluster_key_grace(o, s, LIMIT_GRACE_DAYS_MAX + 1)))

static void edit_refused(void *op)
{
    Ringkeep__KeyResolve *resolve = op;
    resolve->has_refused = 1;
    resolve->refused = 0x1122334455667789;
}
static void edit_forgetting(void *op)
{
    Ringkeep__ObjectUpdate *update = op;
    update->has_forget_refused = update->forget_refused = 1;
}
ENTRY(owned_keys, RECOVERED(sample_objects_create(o, s, 59, 30, 2)))
ENTRY(refusal_kept, RECOVERED(EDIT(edit_refused, sample_key_resolve(o, s, 59, 30, 9, false))))
ENTRY(refusal, RECOVERED(EDIT(edit_refused, sample_key_resolve(o, s, 59, 31, 9, false))))
ENTRY(refusal_forgotten, RECOVERED(EDIT(edit_forgetting, sample_object_update(o, s, 59, 31, 2))))
ENTRY(raise_11, RECOVERED(sample_cluster_raise(o, s, 11, 91)))
ENTRY(failure_dated, RECOVERED(sample_key_resolve(o, s, 59, 30, 10, false)))

static void edit_graceless(void *op)
{
    Ringkeep__KeyringPut *put = op;
    sample_with_key_grace(op);
    put->key_grace_days = 0;
    put->has_no_key_grace = put->no_key_grace = put->version > 1;
}
ENTRY(grace_unset, RECOVERED(EDIT(edit_graceless, sample_keyring_put(o, s, 112, "unset", 1, 1))))
ENTRY(grace_unset_objects, RECOVERED(sample_objects_create(o, s, 112, 1, 2)))
ENTRY(grace_by_default, RECOVERED(sample_object_destroy_as(o, s, 112, 1, DESTROYS_OBJECT)))
ENTRY(grace_off, RECOVERED(EDIT(edit_graceless, sample_keyring_put(o, s, 112, "unset", 2, 1))))
ENTRY(grace_off_destroyed, RECOVERED(sample_object_destroy_as(o, s, 112, 2, DESTROYS_OBJECT)))

static void backup_setting(struct buf *o, struct sample *s, uint32_t every_h, uint32_t keep)
{
    Ringkeep__BackupNote m = RINGKEEP__BACKUP_NOTE__INIT;
    Ringkeep__MemberBackups member = RINGKEEP__MEMBER_BACKUPS__INIT;
    Ringkeep__BackupSetting setting = RINGKEEP__BACKUP_SETTING__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'M', 6);
    setting.has_every_h = m.has_member_id = 1;
    setting.every_h = every_h;
    setting.keep = keep;
    m.has_downloaded = m.downloaded = every_h == 0;
    m.member_id = (ProtobufCBinaryData){ sizeof id, id };
    member.setting = &setting;
    m.member = &member;
    pack_account(o, s, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &m);
}
ENTRY(schedule_widened, backup_setting(o, s, 5, 3))
ENTRY(schedule_edited, backup_setting(o, s, 0, 3))

static void edit_small(void *op)
{
    static Ringkeep__PartitionLimits limits = RINGKEEP__PARTITION_LIMITS__INIT;
    limits.has_quota = 1;
    limits.quota = LIMIT_PARTITION_MIN;
    sample_with_key_grace(op);
    ((Ringkeep__KeyringPut *)op)->partition = &limits;
}
static void edit_large(void *op)
{
    static struct buf blob;
    sample_blob(&blob, BLOB_TOKEN, 110, 1, 1, 800);
    ((Ringkeep__ObjectsCreate *)op)->objects[0]->blob =
        (ProtobufCBinaryData){ blob.size, blob.data };
}
static void edit_tied(void *op)
{
    static uint8_t tie[DESTROY_TIE] = { 1 };
    Ringkeep__ObjectDestroy *m = op;
    m->has_destroys = m->has_spared = m->has_ties = 1;
    m->ties = (ProtobufCBinaryData){ sizeof tie, tie };
}
static void sample_drops_audited(struct buf *o, struct sample *s)
{
    Ringkeep__DropsAudited m = RINGKEEP__DROPS_AUDITED__INIT;
    uint8_t id[ID_SIZE];
    sample_id(id, 'K', 110);
    m.keyring_id = (ProtobufCBinaryData){ ID_SIZE, id };
    sample_command(o, s, RINGKEEP__COMMAND__OP_DROPS_AUDITED, &m);
}
ENTRY(space_keyring, RECOVERED(EDIT(edit_small, sample_keyring_put(o, s, 110, "space", 1, 1))))
ENTRY(space_job, RECOVERED(EDIT(edit_large, sample_objects_create(o, s, 110, 1, 1))))
ENTRY(space_job_done, RECOVERED(EDIT(edit_tied, sample_object_destroy(o, s, 110, 1))))
ENTRY(drops_audited, RECOVERED(sample_drops_audited(o, s)))
ENTRY(gateway_put, RECOVERED(sample_gateway_put(o, s, 3)))
ENTRY(rotation_put, RECOVERED(sample_rotation_put(o, s, 110, 1)))

static void (*const more[])(struct buf *, struct sample *) = {
#include "tests/unit/keyring/keyring_log.def"
};
#define MORE (sizeof(more) / sizeof(more[0]))

static void make(struct buf *out, unsigned i)
{
    struct sample s;
    if (i < SAMPLE_LOG) {
        sample_log(out, i);
        return;
    }
    sample_begin(&s);
    s.stamp_s += 200 + i - SAMPLE_LOG;
    more[i - SAMPLE_LOG](out, &s);
}

static void record(const char *path)
{
    FIXTURE_SCOPED f;
    uint8_t digest[DIGEST_SIZE];
    char *hex = malloc(LINE);
    FILE *file = fopen(path, "w");
    cr_assert(hex != NULL && file != NULL);
    fixture_open(&f, 0);
    for (unsigned i = 0; i < SAMPLE_LOG + MORE + SAMPLE_STEPS; i++) {
        if (i < SAMPLE_LOG + MORE) {
            make(&f.command, i);
        } else { /* rollover steps come last, because all other entries use the first SMK */
            STORE_VIEW_SCOPED *v = fixture_view(&f);
            cr_assert(sample_rollover(&f.command, &f.sample, v,
                                      (enum sample_step)(i - SAMPLE_LOG - MORE)));
        }
        fixture_apply_at(&f, i + 1);
        (void)fprintf(file, "%u %s %s\n", i + 1, err_name(f.last.error),
                      hex_from(buf_bytes(&f.command), hex));
    }
    fixture_digest(&f, digest);
    (void)fprintf(file, "digest %s\n", hex_from(bytes_of(digest, DIGEST_SIZE), hex));
    cr_expect_eq(fclose(file), 0);
    free(hex);
}

/* -- replay ------------------------------------------------------------------------------- */

static bool seen[COMMANDS_MAX]; /* the operations that occur in any replayed log */

struct replay {
    struct keyring_fixture *f;
    unsigned count;
    uint32_t version; /* the log's command version */
    bool ended;
};

static void note_command(struct replay *r)
{
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    cr_assert_eq(
        message_unpack(&ringkeep__command__descriptor, buf_bytes(&r->f->command), &arena, &message),
        ERR_OK);
    const Ringkeep__Command *c = message;
    cr_expect_leq(c->version, r->version);
    cr_assert_lt((unsigned)c->op_case, COMMANDS_MAX);
    seen[c->op_case] = true;
}

static void take_command(struct replay *r, const char *outcome, const char *hex)
{
    uint8_t *at = NULL;
    const size_t size = strlen(hex) / 2;
    buf_clear(&r->f->command);
    cr_assert_eq(buf_reserve(&r->f->command, size, LIMIT_COMMAND, &at), ERR_OK);
    cr_assert_eq(hex_to(hex, at, size), ERR_OK, "line %u", r->count);
    r->f->command.size = size;
    note_command(r);
    fixture_apply_at(r->f, r->count);
    cr_expect_str_eq(err_name(r->f->last.error), outcome, "entry %u came to %s, not %s", r->count,
                     err_name(r->f->last.error), outcome);
}

static void take_digest(struct replay *r, const char *expected)
{
    uint8_t digest[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];
    fixture_digest(r->f, digest);
    cr_expect_str_eq(hex_from(bytes_of(digest, DIGEST_SIZE), hex), expected,
                     "the log of version %u makes another state now", r->version);
    r->ended = true;
}

static void take_line(struct replay *r, char *line)
{
    char *rest = NULL;
    const char *first = strtok_r(line, " \n", &rest), *second = strtok_r(NULL, " \n", &rest);
    cr_assert(first != NULL && second != NULL && !r->ended);
    if (strcmp(first, "digest") == 0) {
        take_digest(r, second);
        return;
    }
    r->count++;
    const char *hex = strtok_r(NULL, " \n", &rest);
    cr_assert(hex != NULL && strtoul(first, NULL, 10) == r->count);
    take_command(r, second, hex);
}

/* Replays the recorded log of `version` and checks the results. Returns false if it is missing. */
static bool replay(uint32_t version)
{
    char *line = malloc(LINE), text[200], path[64];
    (void)snprintf(path, sizeof path, "./tests/vectors/log-v%u", version);
    FILE *file = fopen(path, "r");
    cr_assert(line != NULL);
    if (file == NULL) {
        free(line);
        return false;
    }
    FIXTURE_SCOPED f;
    struct replay r = { .f = &f, .version = version };
    fixture_open(&f, 0);
    while (fgets(line, (int)LINE, file) != NULL) {
        take_line(&r, line);
    }
    (void)fclose(file);
    free(line);
    cr_expect(r.ended && r.count > 0);
    cr_expect_eq(fixture_check(&f, text, sizeof text), ERR_OK, "%s", text);
    return true;
}

Test(log, replaying_the_log_of_each_version_gives_the_recorded_state, .timeout = 60)
{
    const ProtobufCMessageDescriptor *c = &ringkeep__command__descriptor;
    if (getenv("RINGKEEP_LOG") != NULL) {
        record(getenv("RINGKEEP_LOG"));
    }
    for (uint32_t version = 1; version <= COMMAND_VERSION; version++) {
        cr_expect(replay(version), "version %u has no log: make record-log", version);
    }
    for (unsigned i = 0; i < c->n_fields; i++) {
        const bool op = (c->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
        const bool known = c->fields[i].id < 100 * (COMMAND_VERSION + 1);
        cr_expect(!op || !known || seen[c->fields[i].id], "%s is in no log", c->fields[i].name);
    }
}
