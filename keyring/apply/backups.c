/* SPDX-License-Identifier: Apache-2.0 */
/* Applies notes about backups: the cluster's schedule, each member's part, and the last drill. */
#include "keyring/apply/internal.h"

#include "command.pb-c.h"
#include "keyring/store/backups.h"

void apply_secrets_count(Ringkeep__ClusterRow *row, Ringkeep__BackupsRow *backups)
{
    *backups = *backups_of(row);
    backups->secrets_version++;
    row->backups = backups;
}

enum err apply_secrets_changed(struct apply *a)
{
    Ringkeep__ClusterRow row = *a->cluster;
    Ringkeep__BackupsRow backups;
    apply_secrets_count(&row, &backups);
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

/* Turning a schedule off clears `expected`, and any member that still has one sets it again. */
static enum err note_member(struct apply *a,
                            const Ringkeep__BackupNote *note,
                            Ringkeep__BackupsRow *backups)
{
    ROW_SCOPED Ringkeep__MemberRow *old = NULL;
    REQUIRE(apply_sized(note->member_id, ID_SIZE), ERR_MALFORMED);
    TRY(rows_get_member(a->v, wire_bytes(note->member_id), &old));
    if (note->member->every_h != 0 || backups_of_member(old)->every_h != 0) {
        backups->expected = note->member->every_h != 0;
    }
    Ringkeep__MemberRow row = *old;
    row.backups = note->member;
    return rows_put(a->t, STORE_MEMBERS, wire_bytes(note->member_id), &row);
}

/* Only a drill that tries the kit clears its failure, or the request that follows a change. Any
 * failure ends the kit's proof. */
static Ringkeep__BackupDrill merge_drill(const Ringkeep__BackupsRow *backups,
                                         const Ringkeep__BackupDrill *noted)
{
    const Ringkeep__BackupDrill *old = backups->drill;
    Ringkeep__BackupDrill drill = *noted;
    if (noted->secrets_version == BACKUPS_KIT_UNTRIED) {
        drill.secrets_version = old != NULL ? old->secrets_version : backups->secrets_version;
        drill.kit = old != NULL && old->kit;
    } else if (!noted->succeeded) {
        drill.secrets_version = BACKUPS_KIT_FAILED;
    }
    drill.kit = drill.kit && drill.succeeded;
    return drill;
}

static bool is_scheduled(const Ringkeep__BackupsRow *backups)
{
    return backups->expected || backups_interval_h(backups) != 0;
}

enum err apply_backup_note(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__BackupNote *note = c->backup_note;
    Ringkeep__ClusterRow row = *a->cluster;
    Ringkeep__BackupsRow backups = *backups_of(a->cluster);
    Ringkeep__BackupDrill drill;
    if (!is_scheduled(&backups) || backups.since_s > a->stamp) {
        backups.since_s = a->stamp;
    }
    if (note->schedule != NULL) {
        REQUIRE(note->schedule->keep != 0, ERR_MALFORMED);
        backups.schedule = note->schedule;
        backups.expected = 0;
    }
    if (note->member != NULL) {
        TRY(note_member(a, note, &backups));
    }
    if (note->has_made_s && (note->made_s > backups.newest_s || backups.newest_s > a->stamp)) {
        backups.newest_s = note->made_s; /* also replaces a date in the future */
    }
    if (note->drill != NULL) {
        drill = merge_drill(&backups, note->drill);
        backups.drill = &drill;
    }
    if (note->proved_key > backups.proved_key && note->proved_key <= row.membership_version) {
        backups.has_proved_key = 1;
        backups.proved_key = note->proved_key;
    }
    if (note->has_unreviewed_s) {
        backups.has_unreviewed_s = note->unreviewed_s != 0;
        backups.unreviewed_s = note->unreviewed_s;
    }
    row.backups = &backups;
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}
