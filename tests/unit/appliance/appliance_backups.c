/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the daemon's part of a backup: a shutdown in the middle, and an unresponsive directory. */
#include <criterion/criterion.h>

#include "command.pb-c.h"
#include "proto/stored/destroys.h"
#include "sks/blob.h"
#include "tests/lib/fixture/appliance.h"

#include <malloc.h>

#include "appliance/backup/restore.h"

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k);                                                                              \
    open_backups(k)

static void open_backups(struct appliance_fixture *k)
{
    (void)snprintf(k->settings.store, sizeof k->settings.store, "%s", k->f.dir);
    (void)snprintf(k->settings.backup_directory, sizeof k->settings.backup_directory, "%s", k->tls);
    cr_assert_eq(backups_open(&k->a, &k->a.backups), ERR_OK);
}

static void close_backups(struct appliance_fixture *k)
{
    backups_close(k->a.backups);
    k->a.backups = NULL;
}

/* -- shutdown during a restore -- */

/* Starts a keyring restore, and leaves its final command proposed but unanswered. */
static void begin_restore(struct appliance_fixture *k)
{
    struct restore *x = calloc(1, sizeof *x);
    uint8_t id[ID_SIZE];
    STORE_VIEW_SCOPED *view = NULL;
    cr_assert_not_null(x);
    sample_id(id, 'K', 1);
    x->b = k->a.backups;
    x->kind = RESTORE_KEYRING;
    cr_assert_eq(store_view_open(k->f.store, &view), ERR_OK);
    cr_assert_eq(rows_get_keyring(view, bytes_of(id, ID_SIZE), &x->keyring), ERR_OK);
    cr_assert_eq(backup_job_begin(x->b, "restore"), ERR_OK);
    restore_put_keyring(x);
    cr_assert_eq(k->proposals, 1);
}

/* At shutdown, the cluster completes pending proposals after backups_close. M_PERTURB overwrites
 * freed memory, so that a use after free fails even without a sanitizer. */
static void stop_in_a_restore(bool turns)
{
    static struct backups
        *b; /* static, because it is never freed if the loop runs before the reply */
    FIXTURE;
    (void)mallopt(M_PERTURB, 0x5a);
    b = k->a.backups;
    k->refusals = 1;
    k->propose_error = ERR_UNKNOWN_OUTCOME;
    begin_restore(k);
    close_backups(k);
    if (turns) {
        (void)uv_run(&k->loop, UV_RUN_NOWAIT);
    }
    fixture_run_jobs(k);
    cr_expect_not(b->busy);
    cr_expect_neq(b->error, ERR_OK);
    cr_expect_eq(k->proposals, 1, "it is not tried again");
    (void)mallopt(M_PERTURB, 0);
}

Test(backups, a_restore_fails_safely_on_a_reply_after_shutdown, .timeout = 60)
{
    stop_in_a_restore(false);
}

Test(backups, a_restore_fails_safely_on_a_reply_after_the_last_loop_iteration, .timeout = 60)
{
    stop_in_a_restore(true);
}

/* -- an unresponsive backup directory -- */

/* Creates a FIFO with a backup's name. Opening it blocks until a writer appears, which simulates a
 * hung mount. */
static void hang(const struct appliance_fixture *k, char path[128])
{
    fixture_tls_path(k, "20260101-000000-00000000.rkbackup", path);
    cr_assert_eq(mkfifo(path, 0600), 0);
}

static void answer(const char *path)
{
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    cr_assert_geq(fd, 0);
    cr_assert_eq(unlink(path), 0);
    (void)close(fd);
}

/* Sends a command with a dummy CO envelope, without waiting for the reply. */
static void ask(struct appliance_fixture *k, const char *command)
{
    static uint8_t filler[ENVELOPE_PIN];
    static char keyring[] = "keyring", label[] = "one", co[] = "co";
    Ringkeep__AdminRequest m = RINGKEEP__ADMIN_REQUEST__INIT;
    Ringkeep__AdminArgument argument = RINGKEEP__ADMIN_ARGUMENT__INIT, *arguments[] = { &argument };
    Ringkeep__AdminEnvelope envelope = RINGKEEP__ADMIN_ENVELOPE__INIT, *envelopes[] = { &envelope };
    argument.name = keyring;
    argument.text = label;
    envelope.purpose = co;
    envelope.challenge = fixture_data(filler, ID_SIZE);
    envelope.envelope = fixture_data(filler, ENVELOPE_PIN);
    m.command = (char *)(uintptr_t)command;
    m.n_arguments = strcmp(command, "keyring export") == 0 ? 1 : 0; /* the others take none */
    m.n_envelopes = 1;
    m.arguments = arguments;
    m.envelopes = envelopes;
    fixture_send(k, FRAME_ADMIN, &m);
}

/* Waits for a reply with error `e`. Other threads do the work, so only the test's timeout
 * applies. */
static const Ringkeep__AdminReply *await_error(struct appliance_fixture *k, enum err e)
{
    const Ringkeep__AdminReply *reply = NULL;
    while (reply == NULL) {
        (void)usleep(1000);
        reply = fixture_receive(k, &ringkeep__admin_reply__descriptor, 3);
    }
    cr_expect_eq(reply->error, (unsigned)e, "%s: %s", err_name(err_from_wire(reply->error)),
                 reply->text);
    return reply;
}

static const Ringkeep__AdminReply *await_ok(struct appliance_fixture *k)
{
    return await_error(k, ERR_OK);
}

/* Sends a command that must block, and checks that another connection is still served. */
static void send_and_expect_blocked(struct appliance_fixture *k, const char *command)
{
    fixture_pair(k, k->a.admins->root);
    const int asker = k->fd;
    ask(k, command);
    cr_expect_null(fixture_receive(k, &ringkeep__admin_reply__descriptor, 60), "%s", command);
    fixture_pair(k, k->a.admins->root);
    ask(k, "status");
    (void)await_ok(k);
    (void)close(k->fd);
    k->fd = asker;
}

Test(backups, a_hung_directory_blocks_backup_list_but_not_status, .timeout = 60)
{
    FIXTURE;
    char path[128];
    hang(k, path);
    send_and_expect_blocked(k, "backup list");
    answer(path);
    cr_expect_eq(await_ok(k)->n_rows, 0);
    close_backups(k);
}

static void wait_for(void *arg)
{
    uv_sem_wait(arg);
}

/* Makes the uploaded file hang, and checks that only `command` blocks. */
static void check_only_caller_blocks(const char *command)
{
    FIXTURE;
    char path[BACKUP_PATH];
    backup_upload_path(k->a.backups, path);
    cr_assert_eq(mkfifo(path, 0600), 0);
    send_and_expect_blocked(k, command);
    answer(path);
    (void)await_error(k, ERR_USAGE); /* the upload is empty */
    fixture_disconnect(k);
    close_backups(k);
}

Test(backups, an_upload_is_named_after_its_core_and_swept_only_when_abandoned, .timeout = 60)
{
    FIXTURE;
    char path[BACKUP_PATH], hex[2 * ID_SIZE + 1];
    const struct timespec long_ago[2] = { { 1, 0 }, { 1, 0 } };
    const struct backup_owner owner = { 0 };
    backup_upload_path(k->a.backups, path);
    cr_expect_str_eq(strrchr(path, '.') + 1,
                     hex_from(bytes_of(core_port_status(k->a.port)->core_id, ID_SIZE), hex));
    cr_assert_eq(mknod(path, S_IFREG | 0600, 0), 0);
    backup_sweep(&k->settings, &owner, 0);
    cr_assert_eq(utimensat(AT_FDCWD, path, long_ago, 0), 0);
    backup_sweep(&k->settings, &owner, 0);
    cr_expect_neq(access(path, F_OK), 0);
    close_backups(k);
}

Test(backups, a_hung_directory_blocks_a_restore_but_not_status, .timeout = 60)
{
    check_only_caller_blocks("backup open");
}

Test(backups, a_hung_directory_blocks_an_import_but_not_status, .timeout = 60)
{
    check_only_caller_blocks("keyring import");
}

/* A FIFO does not block unlink or a free-space query, so this test blocks the threads directly. */
Test(backups, a_hung_directory_blocks_backup_and_export_but_not_status, .timeout = 60)
{
    static const struct {
        const char *command;
        enum err then;
    } rows[] = {
        { "backup create", ERR_NOTFOUND }, /* there is no recovery key */
        { "keyring export", ERR_USAGE },   /* the target cluster's request is missing */
    };
    FIXTURE;
    uv_sem_t answers;
    cr_assert_eq(uv_sem_init(&answers, 0), 0);
    for (size_t i = 0; i < 2; i++) {
        cr_assert_eq(backup_job_post(k->a.backups, wait_for, NULL, &answers), ERR_OK);
        cr_assert_eq(backup_directory_post(k->a.backups, wait_for, NULL, &answers), ERR_OK);
        send_and_expect_blocked(k, rows[i].command);
        uv_sem_post(&answers);
        uv_sem_post(&answers);
        (void)await_error(k, rows[i].then);
        fixture_disconnect(k);
    }
    close_backups(k);
    uv_sem_destroy(&answers);
}

Test(backups, a_list_does_not_wait_for_the_backup_that_is_being_made, .timeout = 60)
{
    FIXTURE;
    uv_sem_t made;
    cr_assert_eq(uv_sem_init(&made, 0), 0);
    cr_assert_eq(backup_job_post(k->a.backups, wait_for, NULL, &made), ERR_OK);
    fixture_pair(k, k->a.admins->root);
    ask(k, "backup list");
    (void)await_ok(k);
    uv_sem_post(&made);
    close_backups(k);
    uv_sem_destroy(&made);
}

static void schedule_hourly(struct appliance_fixture *k)
{
    Ringkeep__BackupNote note = RINGKEEP__BACKUP_NOTE__INIT;
    Ringkeep__BackupSchedule schedule = RINGKEEP__BACKUP_SCHEDULE__INIT;
    uint32_t version = 0;
    schedule.every_h = schedule.keep = 1;
    note.schedule = &schedule;
    buf_clear(&k->f.command);
    cr_assert_eq(
        command_build(&k->f.command, &k->f.sample.origin, RINGKEEP__COMMAND__OP_BACKUP_NOTE, &note),
        ERR_OK);
    cr_assert_eq(command_stamp(&k->f.command, k->f.sample.stamp_s, &version), ERR_OK);
    fixture_apply_command(k);
}

/* The loop keeps running while the schedule scans the directory. The backup starts after the
 * scan. */
Test(backups, a_hung_directory_delays_a_scheduled_backup_but_not_the_loop, .timeout = 60)
{
    FIXTURE;
    char path[128];
    int fd = -1;
    schedule_hourly(k);
    hang(k, path);
    while (fd < 0) { /* until the scan has opened the FIFO */
        fixture_spin(k);
        (void)usleep(1000);
        fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    }
    fixture_spin(k);
    cr_expect_str_eq(k->a.backups->what, "", "none has begun");
    cr_assert_eq(unlink(path), 0);
    (void)close(fd);
    while (k->a.backups->what[0] == '\0') {
        fixture_spin(k);
        (void)usleep(1000);
    }
    cr_expect_str_eq(k->a.backups->what, "create");
    close_backups(k);
}

/* -- tombstones ------------------------------------------------------------------------------ */

static struct rows_key tombstone(uint64_t stamp, const uint8_t *keyring, const uint8_t *object)
{
    const struct rows_key id = rows_key_pair(bytes_of(keyring, ID_SIZE), bytes_of(object, ID_SIZE));
    return rows_key_order(stamp, rows_key_bytes(&id));
}

/* A partitioned member's backup may be dated after a destruction that it has not seen. */
Test(appliance_backups, a_tombstone_counts_whatever_its_time_unless_the_backup_has_it)
{
    FIXTURE;
    static const uint8_t all[ID_SIZE], gone[ID_SIZE] = { 1 }, kept[ID_SIZE] = { 2 };
    struct restore x = { .b = k->a.backups, .kind = RESTORE_KEYRING, .source_id = { 9 } };
    struct store_txn *t = NULL;
    const struct rows_key keys[] = { tombstone(5, x.source_id, all),
                                     tombstone(10, x.source_id, gone),
                                     tombstone(20, x.source_id, gone), tombstone(30, gone, kept) };
    x.head.time = 1000000;
    cr_assert_eq(store_begin(k->f.store, &t), ERR_OK);
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        cr_assert_eq(store_txn_put(t, STORE_DESTROYED, rows_key_bytes(&keys[i]), bytes_of(NULL, 0)),
                     ERR_OK);
    }
    cr_assert_eq(store_commit(&t), ERR_OK);
    cr_assert_eq(restore_destroyed_load(&x), ERR_OK);
    cr_expect(restore_is_destroyed(&x, kept), "the keyring was reset after the backup");
    restore_destroyed_cancel(&x, rows_key_bytes(&keys[0]));
    cr_expect_not(restore_is_destroyed(&x, kept), "the reset preceded the backup");
    restore_destroyed_cancel(&x, rows_key_bytes(&keys[1]));
    cr_expect(restore_is_destroyed(&x, gone), "revived, backed up, and destroyed again");
    restore_destroyed_cancel(&x, rows_key_bytes(&keys[2]));
    cr_expect_not(restore_is_destroyed(&x, gone));
    free(x.destroyed);
    close_backups(k);
}

static void with_recovery_key(void *op)
{
    static uint8_t manifest[] = "manifest";
    Ringkeep__MembershipPut *put = op;
    put->has_recovery = 1;
    put->recovery = (ProtobufCBinaryData){ sizeof manifest, manifest };
}

/* Objects 1 to 4 have attributes of 60 bytes. Only the last two revocations are remembered. */
Test(appliance_backups, a_restore_withholds_what_may_be_a_revoked_credential)
{
    static const struct {
        unsigned object, size, handle;
        bool recent_backup;
        enum restore_omission expected;
    } rows[] = {
        { 1, 90, 1, true, OMIT_UNCERTAIN }, { 2, 60, 2, false, OMIT_UNCERTAIN },
        { 4, 60, 4, true, OMIT_REVOKED },   { 4, 60, 5, true, OMIT_NOTHING },
        { 9, 90, 1, false, OMIT_NOTHING },  { 9, 60, 1, true, OMIT_NOTHING },
    };
    static struct appliance a;
    static struct backups b = { .a = &a };
    FIXTURE_SCOPED f;
    BUF_SCOPED blob = { 0 };
    struct restore x = { .b = &b, .kind = RESTORE_KEYRING, .with_destroyed = true };
    fixture_keyring(&f, 0);
    fixture_commit(&f);
    f.options.tombstones = 2;
    fixture_reopen(&f);
    f.sample.edit = with_recovery_key;
    sample_membership_put(&f.command, &f.sample, 2, 7, 0, 0);
    cr_assert_eq(fixture_apply(&f), ERR_OK);
    for (unsigned object = 1; object <= 4; object++) {
        sample_objects_insert(&f.command, &f.sample, 1, object);
        cr_assert_eq(fixture_apply(&f), ERR_OK);
        if (object == 1) {
            sample_object_destroy(&f.command, &f.sample, 1, object);
        } else {
            sample_object_destroy_as(&f.command, &f.sample, 1, object, DESTROYS_CREDENTIAL);
        }
        cr_assert_eq(fixture_apply(&f), ERR_OK);
    }
    fixture_commit(&f);
    a.store = f.store;
    sample_id(x.source_id, 'K', 1);
    cr_assert_eq(restore_destroyed_load(&x), ERR_OK);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        x.last_revocation = rows[i].recent_backup ? UINT64_MAX : 0;
        sample_blob(&blob, BLOB_TOKEN, 1, rows[i].object, 1, rows[i].size);
        struct blob_header h;
        cr_assert_eq(blob_parse(buf_bytes(&blob), &h), ERR_OK);
        cr_expect_eq(restore_omission_of(&x, &h, rows[i].handle), rows[i].expected, "row %zu", i);
    }
    free(x.destroyed);
}

Test(appliance_backups, a_full_report_counts_the_remaining_entries)
{
    struct restore_report r = { .size = 0 };
    restore_report_add(&r, "two\nlines");
    restore_report_add(&r, "%*s", (int)REPORT_TEXT, "long");
    restore_report_add(&r, "short");
    cr_expect_str_eq(r.text, "; two?lines; and 2 more");
}
