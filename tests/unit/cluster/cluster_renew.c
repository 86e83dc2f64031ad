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
    cr_expect_not(renew_is_due(directory, before));
    cr_expect_eq(renew_done(directory), ERR_OK);
    drop(directory);
}

/* The marker is written before the new recovery epoch is stored. After a crash in between, the
 * member still belongs to its old cluster and must keep the shared ticket key. */
Test(cluster_renew, ticket_key_renewal_is_due_only_in_the_marked_recovery_epoch)
{
    const char *directory = make_directory();
    cr_assert_eq(renew_mark(directory, after), ERR_OK);
    cr_expect_not(renew_is_due(directory, before));
    cr_expect(renew_is_due(directory, after));
    cr_expect(renew_is_due(directory, after), "until it is done");
    cr_expect_eq(renew_done(directory), ERR_OK);
    cr_expect_not(renew_is_due(directory, after));
    drop(directory);
}

Test(cluster_renew, a_second_recovery_replaces_the_renewal_marker)
{
    const char *directory = make_directory();
    cr_assert_eq(renew_mark(directory, before), ERR_OK);
    cr_assert_eq(renew_mark(directory, after), ERR_OK);
    cr_expect(renew_is_due(directory, after));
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
    cr_expect(renew_is_due(directory, before));
    cr_assert_eq(unlink(path), 0);
    cr_assert_eq(mkdir(path, 0700), 0);
    cr_expect(renew_is_due(directory, before));
    cr_expect_eq(renew_done(directory), ERR_IO);
    cr_assert_eq(rmdir(path), 0);
    drop(directory);
}

Test(cluster_renew, a_failure_to_write_the_renewal_marker_is_reported)
{
    cr_expect_eq(renew_mark("/tmp/ringkeep-no-such-folder", after), ERR_IO);
}
