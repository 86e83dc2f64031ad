/* SPDX-License-Identifier: Apache-2.0 */
/* What the daemon deletes from the backup directory, and how the schedule copes with the clock. */
#include <criterion/criterion.h>

#include "appliance/backup/order.h"
#include "base/clock.h"
#include "tests/lib/fixture/appliance.h"

#include "appliance/backup/internal.h"
#include "appliance/limits.h"
#include "base/file.h"

#define NOW_S UINT64_C(1800000000)

struct file {
    char path[BACKUP_PATH];
    struct backup_head head;
};

static struct backup_owner us, them;
static uint8_t core;                      /* which core makes the next backup */
static uint64_t recovery_key, proved_key; /* versions: of the next backup, and of the last drill */

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    start(k)

static void start(struct appliance_fixture *k)
{
    fixture_start(k);
    (void)snprintf(k->settings.store, sizeof k->settings.store, "%s", k->f.dir);
    (void)snprintf(k->settings.backup_directory, sizeof k->settings.backup_directory, "%s", k->tls);
    k->f.sample.stamp_s = NOW_S;
    backup_owner_read(&k->a, &us);
    cr_assert(us.known);
    them = us;
    them.cluster_id[0] ^= 1;
}

enum kind { MANUAL, SCHEDULED, CUT_OFF /* scheduled, without a majority */, EXPORT };

/* Writes a backup file with only a header and a signed trailer, which is all that the retention
 * code reads. */
static struct file put(const struct appliance_fixture *k,
                       const struct backup_owner *owner,
                       enum kind kind,
                       uint64_t index,
                       uint64_t time)
{
    static const uint8_t key[32] = { 7 };
    static uint8_t serial;
    struct file f = { .head = { .migration = kind == EXPORT, .time = time, .index = index } };
    const struct backup_end end = { .chunks = 1 };
    uint8_t data[BACKUP_HEAD + BACKUP_END], text[BACKUP_SIGNED], *trailer = data + BACKUP_HEAD;
    char name[BACKUP_NAME];
    f.head.backup_id[0] = ++serial;
    f.head.core_id[0] = core;
    f.head.recovery_version = recovery_key;
    if (kind == CUT_OFF) {
        backup_mark_unconfirmed(&f.head);
    }
    strcpy(f.head.label, "test");
    memcpy(f.head.cluster_id, owner->cluster_id, ID_SIZE);
    cr_assert_eq(crypt_init(), ERR_OK);
    cr_assert_eq(ed25519_public(key, f.head.id_pub), ERR_OK);
    backup_head_write(&f.head, data);
    backup_end_write(&end, trailer);
    backup_signed_text(f.head.cluster_id, f.head.backup_id, trailer, text);
    cr_assert_eq(ed25519_sign(key, bytes_of(text, sizeof text), trailer + BACKUP_END_FIELDS),
                 ERR_OK);
    backup_name_of(&f.head, name);
    if (kind == SCHEDULED || kind == CUT_OFF) {
        backup_scheduled_name(&f.head, owner, name);
    }
    backup_path(&k->settings, name, f.path);
    cr_assert_eq(file_replace(f.path, bytes_of(data, sizeof data), 0600), ERR_OK);
    return f;
}

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

static void rotate(struct appliance_fixture *k, uint64_t keep, const struct file *made)
{
    backup_rotate(&k->settings, keep, proved_key, &us, &made->head);
    cr_expect(exists(made->path), "the new backup always stays");
}

Test(retention, counts_only_the_scheduled_backups_of_this_cluster, .timeout = 60)
{
    FIXTURE;
    struct backup_owner before_restore = us;
    before_restore.recovery_epoch[0] ^= 1;
    const struct file foreign = put(k, &them, SCHEDULED, 1, NOW_S - 9);
    const struct file earlier = put(k, &before_restore, SCHEDULED, 900, NOW_S - 8);
    const struct file oldest = put(k, &us, SCHEDULED, 2, NOW_S - 7);
    const struct file older = put(k, &us, SCHEDULED, 3, NOW_S - 6);
    const struct file manual = put(k, &us, MANUAL, 4, NOW_S - 5);
    const struct file made = put(k, &us, SCHEDULED, 5, NOW_S);
    rotate(k, 2, &made);
    cr_expect_not(exists(oldest.path));
    cr_expect(exists(older.path) && exists(manual.path));
    cr_expect(exists(foreign.path) && exists(earlier.path));
}

Test(retention, keeps_what_old_shares_open_until_a_later_key_is_proved, .timeout = 60)
{
    FIXTURE;
    recovery_key = proved_key = 2;
    const struct file older = put(k, &us, SCHEDULED, 1, NOW_S - 9);
    const struct file first = put(k, &us, SCHEDULED, 2, NOW_S - 8);
    recovery_key = 3;
    const struct file second = put(k, &us, SCHEDULED, 3, NOW_S - 7);
    recovery_key = 4;
    const struct file third = put(k, &us, SCHEDULED, 4, NOW_S - 6);
    const struct file made = put(k, &us, SCHEDULED, 5, NOW_S);
    rotate(k, 1, &made);
    cr_expect(exists(first.path) && exists(second.path));
    cr_expect(!exists(older.path) && !exists(third.path));
    proved_key = 3;
    rotate(k, 1, &made);
    cr_expect(!exists(first.path) && exists(second.path));
    proved_key = 4;
    rotate(k, 1, &made);
    cr_expect_not(exists(second.path));
}

Test(retention, keeps_the_oldest_keys_if_a_job_keeps_replacing_them, .timeout = 60)
{
    FIXTURE;
    struct file file[LIMIT_BACKUP_OLD_KEYS + 2];
    for (size_t i = 0; i < LIMIT_BACKUP_OLD_KEYS + 2; i++) {
        recovery_key++;
        file[i] = put(k, &us, SCHEDULED, i + 1, NOW_S + i);
    }
    rotate(k, 1, &file[LIMIT_BACKUP_OLD_KEYS + 1]);
    for (size_t i = 0; i <= LIMIT_BACKUP_OLD_KEYS; i++) {
        cr_expect_eq(exists(file[i].path), i < LIMIT_BACKUP_OLD_KEYS, "backup %zu", i);
    }
}

Test(retention, orders_by_log_index_whatever_the_dates, .timeout = 60)
{
    FIXTURE;
    const struct file future = put(k, &us, SCHEDULED, 2, NOW_S + 30 * DAY_S);
    const struct file rollback = put(k, &us, SCHEDULED, 3, 1000);
    const struct file made = put(k, &us, SCHEDULED, 4, NOW_S);
    rotate(k, 2, &made);
    cr_expect(exists(rollback.path) && !exists(future.path));
    const struct file same_index = put(k, &us, SCHEDULED, 4, NOW_S + 30 * DAY_S);
    rotate(k, 1, &made);
    cr_expect(!exists(rollback.path) && !exists(same_index.path));
}

Test(retention, keeps_the_highest_index_and_counts_no_damaged_file, .timeout = 60)
{
    FIXTURE;
    const struct file ahead = put(k, &us, SCHEDULED, 9, NOW_S - 5);
    const struct file damaged = put(k, &us, SCHEDULED, 10, NOW_S - 4);
    const struct file made = put(k, &us, SCHEDULED, 8, NOW_S);
    cr_assert_eq(truncate(damaged.path, BACKUP_HEAD + BACKUP_END - 1), 0);
    rotate(k, 1, &made);
    cr_expect(exists(ahead.path));
}

Test(retention, a_cut_off_member_keeps_the_last_backup_made_with_a_majority, .timeout = 60)
{
    FIXTURE;
    const struct file older = put(k, &us, SCHEDULED, 3, NOW_S - 3);
    const struct file good = put(k, &us, SCHEDULED, 4, NOW_S - 2);
    const struct file cut_off = put(k, &us, CUT_OFF, 5, NOW_S - 1);
    const struct file made = put(k, &us, CUT_OFF, 5, NOW_S);
    rotate(k, 1, &made);
    cr_expect(exists(good.path) && !exists(older.path) && !exists(cut_off.path));
}

Test(retention, status_ignores_other_clusters_and_the_future, .timeout = 60)
{
    FIXTURE;
    struct backups_known known;
    (void)put(k, &them, SCHEDULED, 1, NOW_S);
    (void)put(k, &us, SCHEDULED, 2, NOW_S + DAY_S);
    backups_scan(&k->a, &known);
    cr_expect(known.last_s == 0 && known.scheduled_s == 0 && known.future_dated);
    (void)put(k, &us, SCHEDULED, 3, NOW_S - 20);
    (void)put(k, &us, MANUAL, 4, NOW_S - 10);
    backups_scan(&k->a, &known);
    cr_expect(known.last_s == NOW_S - 10 && known.scheduled_s == NOW_S - 20);
}

Test(retention, the_sweep_spares_open_temporary_files_and_exports_of_other_clusters, .timeout = 60)
{
    FIXTURE;
    char first[BACKUP_PATH], second[BACKUP_PATH];
    const struct file ours = put(k, &us, EXPORT, 1, NOW_S);
    const struct file theirs = put(k, &them, EXPORT, 1, NOW_S);
    const int writing = backup_part_open(&k->settings, &theirs.head, first);
    const int abandoned = backup_part_open(&k->settings, &ours.head, second);
    cr_assert(writing >= 0 && abandoned >= 0);
    cr_expect_str_neq(first, second);
    (void)close(abandoned);
    backup_sweep(&k->settings, &us, 0);
    cr_expect(exists(first) && exists(theirs.path));
    cr_expect(!exists(second) && !exists(ours.path));
    (void)close(writing);
}

static void pass(struct appliance_fixture *k, struct backups *b, uint64_t seconds)
{
    k->now_ms += seconds * 1000;
    k->f.sample.stamp_s += seconds;
    backup_schedule_tick(b);
}

Test(retention, a_clock_jump_suspends_deleting_and_postpones_no_backup, .timeout = 60)
{
    FIXTURE;
    static struct backups b;
    b.a = &k->a;
    b.busy = true; /* keeps the schedule from proposing a backup */
    b.known.scheduled_s = NOW_S;
    k->settings.backup_every_h = 24;
    backup_schedule_open(&b);
    pass(k, &b, 3600);
    cr_expect(!b.schedule.jumped && backup_clock_is_steady(&b));
    k->f.sample.stamp_s += 30 * DAY_S;
    cr_expect(!backup_clock_is_steady(&b) && b.schedule.jumped);
    b.known.scheduled_s = k->f.sample.stamp_s;
    backup_schedule_ended(&b, ERR_OK, NULL);
    b.busy = false;
    cr_expect_not(backup_schedule_is_due(&b));
    k->f.sample.stamp_s -= 30 * DAY_S;
    cr_expect(backup_schedule_is_due(&b), "the last one is dated in the future now");
}

Test(retention, a_schedule_that_cannot_run_is_reported, .timeout = 60)
{
    FIXTURE;
    static struct backups b;
    b.a = &k->a;
    k->settings.backup_every_h = 24;
    backup_schedule_open(&b);
    pass(k, &b, 1);
    cr_expect_null(backups_schedule_failure(&b));
    pass(k, &b, LIMIT_BACKUP_LATE_S);
    cr_expect_not_null(backups_schedule_failure(&b));
}

static bool has_newer(const struct appliance_fixture *k, const struct file *f)
{
    char name[BACKUP_NAME];
    backup_find_newer(&k->settings, &f->head, NOW_S, name);
    return name[0] != '\0';
}

Test(retention, the_newest_backup_of_an_epoch_has_the_highest_index, .timeout = 60)
{
    FIXTURE;
    const struct file future = put(k, &us, MANUAL, 2, NOW_S + 30 * DAY_S);
    const struct file was_ahead = put(k, &us, SCHEDULED, 3, NOW_S - DAY_S);
    const struct file right = put(k, &us, MANUAL, 4, NOW_S - 2 * DAY_S);
    (void)put(k, &them, MANUAL, 9, NOW_S);
    cr_expect(has_newer(k, &future) && has_newer(k, &was_ahead));
    cr_expect_not(has_newer(k, &right));
    cr_assert_eq(unlink(right.path), 0);
    core = 1;
    const struct file other_member = put(k, &us, SCHEDULED, 5, NOW_S - 3 * DAY_S);
    cr_expect(has_newer(k, &was_ahead));
    cr_expect_not(has_newer(k, &other_member));
}

Test(retention, indexes_of_different_epochs_are_not_compared, .timeout = 60)
{
    FIXTURE;
    struct backup_owner before_restore = us;
    before_restore.recovery_epoch[0] ^= 1;
    const struct file earlier = put(k, &before_restore, SCHEDULED, 900, NOW_S - DAY_S);
    core = 1;
    (void)put(k, &before_restore, SCHEDULED, 800, NOW_S + 30 * DAY_S);
    cr_expect_not(has_newer(k, &earlier));
    core = 2;
    const struct file restored = put(k, &us, SCHEDULED, 5, NOW_S);
    cr_expect(has_newer(k, &earlier));
    cr_expect_not(has_newer(k, &restored));
}
