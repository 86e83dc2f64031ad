/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that a recovered member remembers across crashes that its core must renew the ticket key,
 * but only for the recovery epoch that the recovery started. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/join/internal.h"

TestSuite(cluster_renew, .timeout = 30);

static const uint8_t before[ID_SIZE] = { 1 }, after[ID_SIZE] = { 2 };

static char *make_directory(void)
{
    static char directory[] = "/tmp/ringkeep-renew.XXXXXX";
    cr_assert_not_null(mkdtemp(directory));
    return directory;
}

static struct identity_dirs both(const char *directory)
{
    return (struct identity_dirs){ directory, directory };
}

static void path_of(const char *directory, char out[CLUSTER_PATH])
{
    (void)snprintf(out, CLUSTER_PATH, "%s/renew", directory);
}

static void drop(const char *directory)
{
    char path[CLUSTER_PATH];
    path_of(directory, path);
    (void)unlink(path);
    cr_expect_eq(rmdir(directory), 0, "nothing else is left there");
}

Test(cluster_renew, a_member_that_was_never_recovered_renews_nothing)
{
    const char *directory = make_directory();
    cr_expect_not(renew_is_due(both(directory), before));
    cr_expect_eq(renew_done(both(directory)), ERR_OK);
    drop(directory);
}

/* The marker is written before the new recovery epoch is stored. After a crash in between, the
 * member still belongs to its old cluster and must keep the shared ticket key. */
Test(cluster_renew, ticket_key_renewal_is_due_only_in_the_marked_recovery_epoch)
{
    const char *directory = make_directory();
    cr_assert_eq(renew_mark(both(directory), after), ERR_OK);
    cr_expect_not(renew_is_due(both(directory), before));
    cr_expect(renew_is_due(both(directory), after));
    cr_expect(renew_is_due(both(directory), after), "until it is done");
    cr_expect_eq(renew_done(both(directory)), ERR_OK);
    cr_expect_not(renew_is_due(both(directory), after));
    drop(directory);
}

Test(cluster_renew, a_second_recovery_replaces_the_renewal_marker)
{
    const char *directory = make_directory();
    cr_assert_eq(renew_mark(both(directory), before), ERR_OK);
    cr_assert_eq(renew_mark(both(directory), after), ERR_OK);
    cr_expect(renew_is_due(both(directory), after));
    drop(directory);
}

Test(cluster_renew, an_unreadable_marker_makes_renewal_due)
{
    const char *directory = make_directory();
    char path[CLUSTER_PATH];
    path_of(directory, path);
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    cr_assert(fd >= 0 && write(fd, after, 3) == 3);
    (void)close(fd);
    cr_expect(renew_is_due(both(directory), before));
    cr_assert_eq(unlink(path), 0);
    cr_assert_eq(mkdir(path, 0700), 0);
    cr_expect(renew_is_due(both(directory), before));
    cr_expect_eq(renew_done(both(directory)), ERR_IO);
    cr_assert_eq(rmdir(path), 0);
    drop(directory);
}

Test(cluster_renew, a_failure_to_write_the_renewal_marker_is_reported)
{
    cr_expect_eq(renew_mark(both("/tmp/ringkeep-no-such-folder"), after), ERR_IO);
}

Test(cluster_renew, a_lost_or_damaged_marker_leaves_renewal_due)
{
    char store[] = "/tmp/ringkeep-renew.XXXXXX", path[CLUSTER_PATH];
    const struct identity_dirs dirs = { mkdtemp(store), make_directory() };
    const uint8_t flipped[ID_SIZE] = { 3 };
    for (unsigned i = 0; i < 2; i++) {
        const char *damaged = i == 0 ? dirs.store : dirs.raft;
        cr_assert_eq(renew_mark(dirs, after), ERR_OK);
        cr_assert_eq(renew_mark(both(damaged), flipped), ERR_OK);
        cr_expect(renew_is_due(dirs, after));
        cr_expect_not(renew_names_other_epoch(dirs, after));
        path_of(damaged, path);
        cr_assert_eq(unlink(path), 0);
        cr_expect(renew_is_due(dirs, after));
        cr_expect(renew_names_other_epoch(dirs, before));
        cr_expect_eq(renew_done(dirs), ERR_OK);
        cr_expect_not(renew_is_due(dirs, after));
    }
    drop(dirs.store);
    drop(dirs.raft);
}
