/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which leftovers of an interrupted restore are removed at startup, and what is never
 * removed. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/backup/backup.h"
#include "tests/lib/keyring_fixture.h"

struct partial_restore {
    struct keyring_fixture f;
    struct settings s;
};

static void write_file(const char *directory, const char *name, const char *text)
{
    char path[600];
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *file = fopen(path, "we");
    cr_assert_not_null(file);
    cr_assert_geq(fputs(text, file), 0);
    cr_assert_eq(fclose(file), 0);
}

static bool file_exists(const char *directory, const char *name)
{
    char path[600];
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    return access(path, F_OK) == 0;
}

/* Creates a store with a cluster, and Raft log files. Unless `mark` is NULL, also writes a marker
 * file of that name, containing `text`. */
static void begin(struct partial_restore *h, const char *mark, const char *text)
{
    fixture_cluster(&h->f, 0);
    fixture_commit(&h->f);
    store_close(h->f.store);
    h->f.store = NULL;
    (void)snprintf(h->s.store, sizeof h->s.store, "%s", h->f.dir);
    (void)snprintf(h->s.raft, sizeof h->s.raft, "%s/raft", h->f.dir);
    cr_assert_eq(mkdir(h->s.raft, 0700), 0);
    write_file(h->s.raft, "open-1", "entries");
    write_file(h->s.raft, "metadata1", "term");
    if (mark != NULL) {
        write_file(h->s.store, mark, text);
    }
}

/* Checks that the store and the Raft log were kept or erased, then removes the fixture. */
static void end(struct partial_restore *h, bool kept)
{
    cr_expect_eq(file_exists(h->s.raft, "open-1"), kept);
    cr_expect_eq(file_exists(h->s.raft, "metadata1"), kept);
    fixture_reopen(&h->f);
    cr_expect_eq(h->f.index, kept ? 3 : 0);
    fixture_close(&h->f);
}

static const char *recovery_epoch_of(char hex[2 * ID_SIZE + 1])
{
    struct sample s;
    sample_begin(&s);
    return hex_from(bytes_of(s.origin.recovery_epoch, ID_SIZE), hex);
}

Test(partial_restore, nothing_is_removed_without_a_marker_file, .timeout = 60)
{
    struct partial_restore h = { 0 };
    begin(&h, NULL, NULL);
    cr_expect_eq(backups_clear_partial_restore(&h.s), ERR_OK);
    end(&h, true);
}

Test(partial_restore, data_of_the_marked_recovery_epoch_is_removed, .timeout = 60)
{
    char hex[2 * ID_SIZE + 1];
    struct partial_restore h = { 0 };
    begin(&h, "restore.rows", recovery_epoch_of(hex));
    cr_expect_eq(backups_clear_partial_restore(&h.s), ERR_OK);
    cr_expect_not(file_exists(h.s.store, "restore.rows"));
    cr_expect_not(file_exists(h.s.store, "restore.going"));
    end(&h, false);
}

static void expect_only_marker_removed(const char *text)
{
    struct partial_restore h = { 0 };
    begin(&h, "restore.rows", text);
    cr_expect_eq(backups_clear_partial_restore(&h.s), ERR_OK);
    cr_expect_not(file_exists(h.s.store, "restore.rows"));
    end(&h, true);
}

Test(partial_restore,
     a_marker_of_another_recovery_epoch_is_removed_but_the_data_stays,
     .timeout = 60)
{
    expect_only_marker_removed("00112233445566778899aabbccddeeff");
}

Test(partial_restore, a_truncated_marker_is_removed_but_the_data_stays, .timeout = 60)
{
    expect_only_marker_removed("0011");
}

Test(partial_restore, fully_restored_data_and_its_marker_are_kept, .timeout = 60)
{
    char hex[2 * ID_SIZE + 1];
    struct partial_restore h = { 0 };
    begin(&h, "restore.whole", recovery_epoch_of(hex));
    cr_expect_eq(backups_clear_partial_restore(&h.s), ERR_OK);
    cr_expect(file_exists(h.s.store, "restore.whole"));
    end(&h, true);
}

Test(partial_restore, an_interrupted_cleanup_is_resumed, .timeout = 60)
{
    char path[600];
    struct partial_restore h = { 0 };
    begin(&h, "restore.going", "");
    (void)snprintf(path, sizeof path, "%s/1/data.mdb", h.s.store);
    cr_assert_eq(unlink(path), 0);
    cr_expect_eq(backups_clear_partial_restore(&h.s), ERR_OK);
    cr_expect_not(file_exists(h.s.store, "restore.going"));
    end(&h, false);
}
