/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what the cluster concludes from its notes about backups, and who may delete a backup. */
#include <criterion/criterion.h>

#include "tests/lib/fixture/appliance.h"

#include "appliance/backup/internal.h"
#include "appliance/backup/overview.h"
#include "base/file.h"
#include "keyring/store/backups.h"
#include "proto/version.h"
#include "proto/wire.h"

#define HOUR_S UINT64_C(3600)
#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start_at(k, COMMAND_WITH_ONE_SCHEDULE - 1)

static void commit(struct appliance_fixture *k, unsigned field, const void *message)
{
    uint32_t version = 0;
    buf_clear(&k->f.command);
    cr_assert_eq(command_build(&k->f.command, &k->f.sample.origin, field, message), ERR_OK);
    cr_assert_eq(command_stamp(&k->f.command, k->f.sample.stamp_s, &version), ERR_OK);
    fixture_apply_command(k);
}

static void note_daily(struct appliance_fixture *k, uint64_t made_s)
{
    Ringkeep__BackupNote note = RINGKEEP__BACKUP_NOTE__INIT;
    Ringkeep__BackupSchedule schedule = RINGKEEP__BACKUP_SCHEDULE__INIT;
    schedule.every_h = schedule.keep = 24;
    note.schedule = &schedule;
    note.has_made_s = made_s != 0;
    note.made_s = made_s;
    commit(k, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &note);
}

static bool stopped_after(struct appliance_fixture *k, uint64_t seconds)
{
    struct backups_overview o;
    k->f.sample.stamp_s += seconds;
    backups_overview(&k->a, &o);
    return o.stopped != NULL;
}

Test(backup_overview, backups_have_stopped_an_hour_after_one_was_due, .timeout = 60)
{
    FIXTURE;
    cr_expect_not(stopped_after(k, 100 * HOUR_S), "none is due without a schedule");
    note_daily(k, 0);
    cr_expect_not(stopped_after(k, HOUR_S - 1));
    cr_expect(stopped_after(k, 1));
    note_daily(k, 0);
    cr_expect(stopped_after(k, 0), "setting the schedule again hides nothing");
    note_daily(k, k->f.sample.stamp_s + 1000 * HOUR_S);
    cr_expect(stopped_after(k, 0), "neither does a date in the future");
    note_daily(k, k->f.sample.stamp_s);
    cr_expect_not(stopped_after(k, 25 * HOUR_S - 1));
    cr_expect(stopped_after(k, 1));
}

Test(backup_overview, a_first_setting_widens_the_schedule_in_time, .timeout = 60)
{
    /* The member's hours and count, and what they make of 24 daily backups. */
    static const uint32_t rows[][4] = {
        { 24, 3, 24, 24 }, { 168, 10, 24, 70 },   { 5, 3, 5, 116 },
        { 0, 14, 24, 24 }, { 8760, 5, 43, 1019 },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        FIXTURE;
        Ringkeep__BackupNote note = RINGKEEP__BACKUP_NOTE__INIT;
        Ringkeep__MemberBackups member = RINGKEEP__MEMBER_BACKUPS__INIT;
        Ringkeep__BackupSetting setting = RINGKEEP__BACKUP_SETTING__INIT;
        struct backups_overview o;
        uint8_t id[ID_SIZE];
        note_daily(k, 0);
        fixture_raise(k, COMMAND_WITH_ONE_SCHEDULE);
        sample_id(id, 'M', 1);
        setting.has_every_h = note.has_member_id = 1;
        setting.every_h = rows[i][0];
        setting.keep = rows[i][1];
        member.setting = &setting;
        note.member = &member;
        note.member_id = fixture_data(id, ID_SIZE);
        commit(k, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &note);
        backups_overview(&k->a, &o);
        cr_expect(o.every_h == rows[i][2] && o.keep == rows[i][3], "row %zu", i);
    }
}

static enum backups_drill after_drill(struct appliance_fixture *k,
                                      bool succeeded,
                                      bool kit,
                                      uint64_t secrets_version)
{
    Ringkeep__BackupNote note = RINGKEEP__BACKUP_NOTE__INIT;
    Ringkeep__BackupDrill drill = RINGKEEP__BACKUP_DRILL__INIT;
    struct backups_overview o;
    drill.succeeded = succeeded;
    drill.kit = kit;
    note.drill = &drill;
    drill.secrets_version = secrets_version;
    commit(k, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &note);
    backups_overview(&k->a, &o);
    return o.drill;
}

Test(backup_overview, a_kit_stays_proved_until_a_drill_fails_or_a_password_changes, .timeout = 60)
{
    FIXTURE;
    cr_expect_eq(after_drill(k, true, true, 0), DRILL_PROVED_KIT);
    cr_expect_eq(after_drill(k, true, false, BACKUPS_KIT_UNTRIED), DRILL_PROVED_KIT);
    cr_expect_eq(after_drill(k, false, false, BACKUPS_KIT_UNTRIED), DRILL_FAILED);
    cr_expect_eq(after_drill(k, true, false, BACKUPS_KIT_UNTRIED), DRILL_WITHOUT_KIT);
    cr_expect_eq(after_drill(k, true, true, 1), DRILL_OUTDATED);
    cr_expect_eq(after_drill(k, true, false, BACKUPS_KIT_UNTRIED), DRILL_OUTDATED);
}

Test(backup_overview, only_a_drill_with_the_kit_clears_its_failure, .timeout = 60)
{
    FIXTURE;
    cr_expect_eq(after_drill(k, false, true, 0), DRILL_FAILED);
    cr_expect_eq(after_drill(k, false, false, BACKUPS_KIT_UNTRIED), DRILL_FAILED);
    cr_expect_eq(after_drill(k, true, false, BACKUPS_KIT_UNTRIED), DRILL_KIT_FAILED);
    cr_expect_eq(after_drill(k, true, true, 0), DRILL_PROVED_KIT);
    cr_expect_eq(after_drill(k, true, false, 0), DRILL_WITHOUT_KIT, "the kit is incomplete");
}

Test(backup_overview, the_only_member_that_unseals_itself_is_a_loss, .timeout = 60)
{
    FIXTURE;
    Ringkeep__BackupNote note = RINGKEEP__BACKUP_NOTE__INIT;
    Ringkeep__MemberBackups member = RINGKEEP__MEMBER_BACKUPS__INIT;
    uint8_t id[ID_SIZE];
    char text[BACKUPS_LOSS];
    sample_id(id, 'M', 1);
    backups_loss(&k->a, id, text);
    cr_expect_null(strstr(text, "unsealing"));
    member.unseals = note.has_member_id = 1;
    note.member = &member;
    note.member_id = fixture_data(id, ID_SIZE);
    commit(k, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &note);
    backups_loss(&k->a, id, text);
    cr_expect_not_null(strstr(text, "unsealing"));
}

/* -- the member's copy of a downloaded backup -- */

static enum err ask(struct appliance_fixture *k, const char *command, const char *backup)
{
    Ringkeep__AdminRequest m = RINGKEEP__ADMIN_REQUEST__INIT;
    Ringkeep__AdminArgument argument = RINGKEEP__ADMIN_ARGUMENT__INIT, *arguments = &argument;
    const Ringkeep__AdminReply *reply = NULL;
    argument.name = wire_text("backup");
    argument.text = wire_text(backup);
    m.command = wire_text(command);
    m.n_arguments = backup != NULL ? 1 : 0;
    m.arguments = &arguments;
    fixture_send(k, FRAME_ADMIN, &m);
    while (reply == NULL) { /* other threads do the work */
        (void)usleep(1000);
        reply = fixture_receive(k, &ringkeep__admin_reply__descriptor, 3);
    }
    return err_from_wire(reply->error);
}

static void connect_operator(struct appliance_fixture *k)
{
    const struct admin_who who = { .account = "otto", .kind = ADMIN_HTTPS };
    fixture_disconnect(k);
    cr_assert_eq(admin_listener_connect(k->a.admins, &who, &k->fd), ERR_OK);
    (void)fcntl(k->fd, F_SETFL, O_NONBLOCK);
    fixture_spin(k);
}

/* The fixture has no recovery key, so this supplies the job's result. */
static void create_backup(struct appliance_fixture *k, const char *name, char path[128])
{
    cr_assert_eq(ask(k, "backup create", NULL), ERR_NOTFOUND);
    fixture_tls_path(k, name, path);
    cr_assert_eq(file_replace(path, bytes_of_text("x"), 0600), ERR_OK);
    (void)snprintf(k->a.backups->name, BACKUP_NAME, "%s", name);
    cr_assert_eq(ask(k, "backup progress", NULL), ERR_OK);
}

Test(backup_overview, an_operator_deletes_only_what_this_connection_created, .timeout = 60)
{
    FIXTURE;
    Ringkeep__AccountPut account = RINGKEEP__ACCOUNT_PUT__INIT;
    char path[128];
    account.name = wire_text("otto");
    account.role = wire_text("operator");
    account.create = 1;
    commit(k, RINGKEEP__COMMAND__OP_ACCOUNT_PUT, &account);
    memcpy(k->settings.backup_directory, k->tls, sizeof k->tls);
    memcpy(k->settings.store, k->f.dir, sizeof k->f.dir);
    cr_assert_eq(backups_open(&k->a, &k->a.backups), ERR_OK);
    connect_operator(k);
    create_backup(k, "old.rkbackup", path);
    connect_operator(k);
    cr_expect_eq(ask(k, "backup progress", NULL), ERR_OK);
    cr_expect_eq(ask(k, "backup delete", "old.rkbackup"), ERR_ROLE);
    create_backup(k, "new.rkbackup", path);
    cr_expect_eq(ask(k, "backup delete", "old.rkbackup"), ERR_ROLE);
    cr_expect_eq(ask(k, "backup delete", "new.rkbackup"), ERR_OK);
    cr_expect_neq(access(path, F_OK), 0);
    backups_close(k->a.backups);
    k->a.backups = NULL;
}
