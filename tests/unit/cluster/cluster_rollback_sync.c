/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the rollback detection file, raft/past. A record that was written synchronously must
 * survive, however late the applier writes an older one. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <unistd.h>

#include "cluster/link/internal.h"

TestSuite(cluster_rollback_sync, .timeout = 60);

/* Simulates a busy applier, which holds one job until the test runs it. */
struct held {
    executor_work_cb work;
    executor_done_cb done;
    void *arg;
};

static enum err hold(void *impl, executor_work_cb work, executor_done_cb done, void *arg)
{
    *(struct held *)impl = (struct held){ work, done, arg };
    return ERR_OK;
}

static void run_held_job(struct held *h)
{
    h->work(h->arg);
    h->done(h->arg);
}

static void on_fatal(void *arg, const char *reason)
{
    (void)arg;
    cr_assert_fail("%s", reason);
}

static void must_find(const char *dir, const char *expected)
{
    static struct cluster again;
    again = (struct cluster){ .holds = 1 };
    (void)snprintf(again.raft_dir, sizeof again.raft_dir, "%s", dir);
    const struct bytes found = rollback_sync_load(&again);
    cr_expect(bytes_equal(found, bytes_of_text(expected)), "%.*s", (int)found.size,
              (const char *)found.data);
}

Test(cluster_rollback_sync, a_delayed_write_does_not_overwrite_a_newer_record)
{
    static struct cluster c;
    struct held job = { 0 };
    const struct executor busy = { .post = hold, .impl = &job };
    char dir[] = "/tmp/ringkeep-recall-XXXXXX";
    cr_assert_not_null(mkdtemp(dir));
    c = (struct cluster){ .holds = 1, .o = { .applier = &busy, .fatal = on_fatal } };
    (void)snprintf(c.raft_dir, sizeof c.raft_dir, "%s", dir);
    cr_expect_eq(rollback_sync_load(&c).size, 0u);
    rollback_sync_save(&c, bytes_of_text("first"), false);
    rollback_sync_tick(&c);
    cr_assert_not_null(job.work);
    rollback_sync_save(&c, bytes_of_text("second"), true);
    rollback_sync_save(&c, bytes_of_text("third"), true); /* reuses the held job's file slot */
    run_held_job(&job);
    must_find(dir, "third");
    rollback_sync_save(&c, bytes_of_text("fourth"), false);
    rollback_sync_tick(&c);
    run_held_job(&job);
    must_find(dir, "fourth");
    (void)unlink(c.rollback_sync.path);
    (void)rmdir(dir);
}
