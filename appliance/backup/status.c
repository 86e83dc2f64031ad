/* SPDX-License-Identifier: Apache-2.0 */
/* The backup fields and to-do steps of `status`: what could be restored, and how old it is. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "appliance/command/request.h"
#include "appliance/backup/internal.h"
#include "appliance/backup/overview.h"
#include "appliance/backup/review.h"
#include "appliance/command/step.h"
#include "base/utc.h"
#include "keyring/store/query.h"
#include "proto/state.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define DATE_TEXT 96u
#define DRILL_TEXT 64u
#define NOTE_TEXT (DATE_TEXT + BACKUPS_NAMES + 256u)

/* Formats the time followed by `more`, or returns "none" for time 0. */
static const char *date_of(uint64_t s, const char *more, char out[DATE_TEXT])
{
    if (s == 0 || !utc_format(s, "%Y-%m-%d %H:%M UTC", out, DATE_TEXT)) {
        return "none";
    }
    const size_t size = strlen(out);
    (void)snprintf(out + size, DATE_TEXT - size, "%s", more);
    return out;
}

/* The time of the newest SMK backup, from its row in the membership list (sks/smk/box.c). */
uint64_t backups_smk_time(const Ringkeep__ClusterRow *cluster)
{
    static const uint8_t successor[9] = { 0xfe, 0xfe, 0xfe, 0xfe, 0xfe, 0xfe, 0xfe, 0xfe, 0xff };
    const struct bytes membership = wire_bytes(cluster->membership);
    struct blob_membership_header h;
    struct blob_membership_row row;
    for (unsigned i = 0; blob_membership_parse(membership, &h) == ERR_OK && i < h.count; i++) {
        blob_membership_row(membership, i, &row);
        if (memcmp(row.member_id, successor, sizeof successor) == 0) {
            return get_u64(row.ak_pub);
        }
    }
    return 0;
}

static const char *smk_backup_text(const struct backups *b,
                                   const Ringkeep__ClusterRow *cluster,
                                   char out[DATE_TEXT])
{
    const uint64_t at = backups_smk_time(cluster);
    if (at != 0) {
        return date_of(at, "", out);
    }
    if (backups_exist(b, cluster)) {
        return "none separately: full backups contain it";
    }
    return "none: if every core loses the SMK, all keys are lost "
           "(ringkeep smk backup)";
}

static void put_next_dates(struct admin_request *r)
{
    struct backups_known known;
    const char *failure = backups_schedule_failure(r->a->backups);
    backups_known(r->a->backups, &known);
    if (failure != NULL) {
        admin_step(r,
                   (struct finding){
                       .id = "repair-schedule", .severity = FINDING_ADVICE, .detail = failure },
                   "scheduled backups fail: %s", failure);
    }
    if (known.future_dated && known.last_s == 0) {
        admin_step(r, ADVICE("backups-in-future", NULL, RINGKEEP("backup", "create")),
                   "this member's backups are dated in the future, so their age is unknown: check "
                   "the clock, then ");
    }
}

/* Returns why a drill is due, up to its command, or NULL. */
static const char *drill_due(const struct backups_overview *o)
{
    if (o->drill == DRILL_FAILED) {
        return "the last restore drill failed, on the backup, a share or a secret of the kit; "
               "correct what its output names, and ";
    }
    if (o->drill == DRILL_KIT_FAILED) {
        return "the recovery kit failed its last drill; correct it, and ";
    }
    if (o->drill == DRILL_OUTDATED) {
        return "a password, a keyring or the recovery key is new; update the recovery kit, take a "
               "backup, and ";
    }
    if (o->key_unproved) {
        return "the recovery key was replaced, and no drill has proved its shares; keep the old "
               "shares, take a backup, and with the new shares ";
    }
    return NULL;
}

static const char *const *drill_command(const struct backups_overview *o)
{
    static const char *const with_kit[] = { "ringkeep", "backup",    "drill",
                                            "FILE",     "--secrets", "KIT/cluster.secrets",
                                            NULL };
    static const char *const alone[] = { "ringkeep", "backup", "drill", "FILE", NULL };
    return o->drill == DRILL_FAILED || o->drill == DRILL_KIT_FAILED || o->drill == DRILL_OUTDATED
               ? with_kit
               : alone;
}

static void put_next_lapses(struct admin_request *r)
{
    struct backups_overview o;
    backups_overview(r->a, &o);
    if (o.stopped != NULL) {
        admin_step(r, ADVICE("resume-backups", NULL, NULL), "%s", o.stopped);
    }
    if (drill_due(&o) != NULL) {
        admin_step(r, ADVICE("drill", NULL, drill_command(&o)), "%s", drill_due(&o));
    }
}

void backups_put_next(struct admin_request *r)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    backup_review_put_next(r);
    put_next_dates(r);
    put_next_lapses(r);
    if (query_cluster_now(r->a->store, &row) != ERR_OK || backups_exist(r->a->backups, row)) {
        return;
    }
    if (row->has_recovery) {
        admin_step(
            r, ADVICE("create-backup", NULL, RINGKEEP("backup", "create", "--out", "FILE")),
            "there is a recovery key but no backup, so losing all members would lose all keys; ");
    } else if (backups_smk_time(row) == 0) {
        admin_step(r,
                   ADVICE("create-recovery-key", NULL,
                          RINGKEEP("backup", "key", "NEEDED", "HOLDERS", "--out", "DIRECTORY")),
                   "nothing is backed up: if every core loses the master key (SMK), all keys are "
                   "lost; back up the SMK alone with 'ringkeep smk backup DIRECTORY/SLOT' or, to "
                   "enable full backups, ");
    }
}

void backups_put_next_lost_smk(struct admin_request *r)
{
    admin_step(r, TODO("restore-smk", NULL, RINGKEEP("smk", "restore", "SLOT")),
               "this core lacks the master key (SMK) for this member's data: if another member has "
               "it, delete this member there and join again; if none has it, ");
}

void backups_smk_loss_warning(const struct appliance *a, char *out, size_t size)
{
    static struct cluster_member members[LIMIT_MEMBERS]; /* static is safe: loop thread only */
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    const unsigned count = cluster_members(a->cluster, members, LIMIT_MEMBERS);
    char date[DATE_TEXT];
    out[0] = '\0';
    if (appliance_state(a) < CORE_MEMBER || query_cluster_now(a->store, &row) != ERR_OK) {
        return;
    }
    for (unsigned i = 0; i < count; i++) {
        if (!members[i].self && members[i].alive && members[i].authorized) {
            return;
        }
    }
    const uint64_t at = backups_smk_time(row);
    if (at == 0 && !backups_exist(a->backups, row)) {
        (void)snprintf(
            out, size,
            "no other member answers that has the SMK, and there is no backup of it: ALL KEYS OF "
            "THE CLUSTER WOULD BE LOST FOR GOOD; make one first: ringkeep smk backup");
    } else {
        (void)snprintf(out, size,
                       "no other member answers that has the SMK: only a backup would bring the "
                       "keys back%s%s",
                       at != 0 ? ", the newest of the SMK of " : "",
                       at != 0 ? date_of(at, "", date) : "");
    }
}

/* An interrupted restore leaves a cluster whose keys no core has. */
bool backups_restore_interrupted(const struct appliance *a)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    return query_cluster_now(a->store, &row) == ERR_OK && row->restoring &&
           !backups_busy(a->backups) && !a->restoring;
}

/* Writes the summary's line on the recovery key, unless there is no store to tell. */
static void put_cluster(struct admin_request *r, char note[NOTE_TEXT])
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (query_cluster_now(r->a->store, &row) != ERR_OK) {
        return;
    }
    char text[DATE_TEXT], none[128];
    (void)snprintf(none, sizeof none,
                   "%s: if all members are lost, so are all keys (ringkeep backup key)",
                   state_recovery_key_text(STATE_RECOVERY_KEY_NONE));
    admin_text(r, "recovery_key",
               row->has_recovery ? state_recovery_key_text(STATE_RECOVERY_KEY_EXISTS) : none);
    admin_text(r, "smk_backup", smk_backup_text(r->a->backups, row, text));
    (void)snprintf(note, NOTE_TEXT, "%s; separate SMK backup: %s",
                   row->has_recovery ? "created" : "none",
                   date_of(backups_smk_time(row), "", text));
    if (backups_restore_interrupted(r->a)) {
        admin_step(
            r, TODO("repeat-restore", NULL, NULL),
            "a restore was interrupted: stop this member, delete its directories store and raft, "
            "start it, and restore the backup again");
    }
}

static const char *drill_text(const struct backups_known *known,
                              const char *success,
                              char out[DRILL_TEXT])
{
    const char *result = known->drill_succeeded ? success : ": FAILED";
    if (known->drill_objects == 0) {
        return result; /* the drill opened no keyring */
    }
    (void)snprintf(out, DRILL_TEXT, "%s, %llu of %llu objects opened", result,
                   (unsigned long long)known->drill_opened,
                   (unsigned long long)known->drill_objects);
    return out;
}

static void put_schedule(struct admin_request *r)
{
    char text[320];
    const char *failure = backups_schedule_failure(r->a->backups);
    const uint64_t every_h = backups_every_h(r->a, r->a->backups);
    if (every_h != 0) {
        (void)snprintf(text, sizeof text, "%s: %s", state_schedule_text(STATE_SCHEDULE_FAILING),
                       failure != NULL ? failure : "");
        admin_text(r, "backup_schedule",
                   failure != NULL ? text : state_schedule_text(STATE_SCHEDULE_ON));
        admin_number(r, "backup_every_hours", every_h);
        admin_number(r, "backup_keep", backups_kept(r->a, r->a->backups));
        admin_text(r, "backup_schedule_of",
                   backups_own_every_h(r->a, r->a->backups) != 0 ? "member" : "cluster");
    }
}

static const char *schedule_word(const struct appliance *a)
{
    if (backups_every_h(a, a->backups) == 0) {
        return "off";
    }
    return backups_schedule_failure(a->backups) != NULL ? "FAILING" : "on";
}

static void put_overview(struct admin_request *r, const struct backups_overview *o, uint64_t own_s)
{
    char date[DATE_TEXT], text[NOTE_TEXT];
    const bool unannounced = own_s > o->newest_s;
    const char *holders = unannounced ? r->a->settings->name : o->holders;
    (void)snprintf(text, sizeof text, "%s%s%s",
                   date_of(unannounced ? own_s : o->newest_s, "", date),
                   holders[0] != '\0' ? " on " : ", not kept on a member", holders);
    const char *last = own_s == 0 && o->newest_s == 0 ? "none" : text;
    const bool fails = backups_every_h(r->a, r->a->backups) != 0 &&
                       backups_schedule_failure(r->a->backups) != NULL;
    admin_text(r, "cluster_last_backup", last);
    if (o->stopped == NULL && !fails && o->scheduled > 0) {
        admin_note(r, "Last backup:", "%s; schedule on for %s", last, o->takers);
    } else {
        admin_note(r, "Last backup:", "%s; schedule %s", last,
                   o->stopped != NULL ? "STOPPED" : schedule_word(r->a));
    }
    if (o->every_h != 0) {
        admin_number(r, "cluster_backup_every_hours", o->every_h);
        admin_number(r, "cluster_backup_keep", o->keep);
    }
    if (o->scheduled > 0) {
        admin_text(r, "cluster_backup_members", o->takers);
    }
    if (o->stopped != NULL) {
        admin_text(r, "cluster_backup_stopped", o->stopped);
    }
    if (drill_due(o) != NULL) {
        (void)snprintf(text, sizeof text, "%s", drill_due(o));
        finding_append_run(text, sizeof text, drill_command(o));
        admin_text(r, "drill_due", text);
    }
}

void backups_put_status(struct admin_request *r)
{
    struct backups_known known;
    char text[DATE_TEXT], drill[DRILL_TEXT], key[NOTE_TEXT] = "";
    struct backups_overview o;
    if (r->a->backups != NULL) {
        backup_announce(r->a->backups); /* the cluster's schedule may be new */
    }
    backups_known(r->a->backups, &known);
    backups_overview(r->a, &o);
    backups_merge_drill(&o, &known);
    put_cluster(r, key);
    backup_review_put_status(r);
    admin_text(r, "last_backup", date_of(known.last_s, " (in this member's directory)", text));
    put_schedule(r);
    admin_text(r, "last_drill", date_of(known.drill_s, drill_text(&known, ": well", drill), text));
    if (known.drill_s != 0) {
        admin_number(r, "last_drill_at", known.drill_s);
        admin_text(r, "last_drill_succeeded", known.drill_succeeded ? "yes" : "no");
        admin_number(r, "last_drill_opened", known.drill_opened);
        admin_number(r, "last_drill_objects", known.drill_objects);
    }
    if (o.known) {
        put_overview(r, &o, known.last_s);
    } else {
        admin_note(r, "Last backup:", "%s on this member; schedule %s",
                   date_of(known.last_s, "", text), schedule_word(r->a));
    }
    admin_note(r, "Last drill:", "%s",
               date_of(known.drill_s, drill_text(&known, ": succeeded", drill), text));
    if (key[0] != '\0') {
        admin_note(r, "Recovery key:", "%s", key);
    }
}
