/* SPDX-License-Identifier: Apache-2.0 */
/* Tests copying a store and switching to another member's state. The store stays consistent after a
 * crash at any step, and with readers open (docs/internals/replication.md 10). */
#include <criterion/criterion.h>

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "keyring/store/internal.h"
#include "tests/lib/keyring_fixture.h"

#define STORE_ADOPT_STEPS 5u /* the crash points of store_adopt */

TestSuite(keyring_copy, .timeout = 60);

#define F FIXTURE_SCOPED
#define DO(f, op, ...) sample_##op(&(f)->command, &(f)->sample, ##__VA_ARGS__)

enum { CRASHED = 99 };

/* Creates a cluster with one keyring that holds `count` objects. */
static void fill(struct keyring_fixture *f, unsigned count)
{
    fixture_keyring(f, 0);
    for (unsigned i = 1; i <= count; i++) {
        DO(f, objects_create, 1, i, 1);
        cr_assert_eq(fixture_apply(f), ERR_OK);
    }
    fixture_commit(f);
}

static void local(struct keyring_fixture *f, const char *value)
{
    cr_assert_eq(store_begin(f->store, &f->txn), ERR_OK);
    cr_assert_eq(store_txn_local_put(f->txn, "who", bytes_of_text(value)), ERR_OK);
    fixture_commit(f);
}

static void copy_file(const char *from, const char *to)
{
    char command[2 * STORE_PATH + 8u];
    (void)snprintf(command, sizeof(command), "cp %s %s", from, to);
    cr_assert_eq(system(command), 0);
}

static struct store_staged *stage(struct keyring_fixture *from, struct keyring_fixture *to)
{
    struct store_staged *g = NULL;
    struct store_copy copy;
    char text[128];
    cr_assert_eq(store_copy_make(from->store, &copy), ERR_OK);
    cr_assert_eq(store_stage_begin(to->store, copy.size, &g), ERR_OK);
    copy_file(copy.path, store_stage_path(g));
    store_copy_drop(&copy);
    cr_assert_eq(store_stage_check(g, text, sizeof(text)), ERR_OK, "%s", text);
    return g;
}

static uint64_t objects(struct store *s)
{
    STORE_VIEW_SCOPED *v = NULL;
    cr_assert_eq(store_view_open(s, &v), ERR_OK);
    return store_count(v, STORE_OBJECTS);
}

static void expect_local(struct store *s, const char *value)
{
    STORE_VIEW_SCOPED *v = NULL;
    struct bytes found;
    cr_assert_eq(store_view_open(s, &v), ERR_OK);
    cr_assert_eq(store_local_get(v, "who", &found), ERR_OK);
    cr_expect(bytes_equal(found, bytes_of_text(value)));
}

Test(keyring_copy, a_store_copy_has_the_index_and_digest_of_its_source)
{
    F source;
    struct store_copy copy;
    struct stat st;
    uint8_t digest[DIGEST_SIZE];
    fill(&source, 50);
    fixture_digest(&source, digest);
    cr_assert_eq(store_copy_make(source.store, &copy), ERR_OK);
    cr_expect_eq(copy.index, source.index);
    cr_expect_eq(memcmp(copy.digest, digest, sizeof(digest)), 0);
    cr_assert_eq(stat(copy.path, &st), 0);
    cr_expect_eq((uint64_t)st.st_size, copy.size);
    cr_expect_eq(st.st_mode & 0077, 0);
    store_copy_drop(&copy);
    cr_expect_neq(stat(copy.path, &st), 0);
}

/* Errors that the LMDB wrapper below returns after a partial write, for a compacting copy and for a
 * plain copy. With 0, it calls LMDB. */
static int compact_fails, copy_fails;

int mdb_env_copyfd2(MDB_env *env, mdb_filehandle_t fd, unsigned flags)
{
    int (*real)(MDB_env *, mdb_filehandle_t, unsigned) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, "mdb_env_copyfd2");
    const int fails = (flags & MDB_CP_COMPACT) != 0 ? compact_fails : copy_fails;
    if (fails != 0) {
        static const char half[100000];
        cr_assert_eq(write(fd, half, sizeof(half)), (ssize_t)sizeof(half));
        return fails;
    }
    return real(env, fd, flags);
}

Test(keyring_copy, a_store_is_copied_without_compaction_if_compaction_fails)
{
    F source;
    F target;
    fill(&source, 50);
    fill(&target, 1);
    compact_fails = MDB_INCOMPATIBLE; /* LMDB's "page leak or corrupt DB" */
    struct store_staged *g = stage(&source, &target);
    cr_expect_eq(store_stage_index(g), source.index);
    cr_assert_eq(store_adopt(target.store, &g), ERR_OK);
    cr_expect_eq(objects(target.store), 50u);
}

Test(keyring_copy, a_failed_store_copy_leaves_no_file_behind)
{
    F source;
    struct store_copy copy;
    char path[STORE_PATH];
    struct stat st;
    fill(&source, 1);
    (void)snprintf(path, sizeof(path), "%s/copy.0", store_dir(source.store));
    compact_fails = ENOSPC;
    cr_expect_eq(store_copy_make(source.store, &copy), ERR_FULL);
    cr_expect_neq(stat(path, &st), 0);
    compact_fails = copy_fails = EIO;
    cr_expect_eq(store_copy_make(source.store, &copy), ERR_IO);
    (void)snprintf(path, sizeof(path), "%s/copy.1", store_dir(source.store));
    cr_expect_neq(stat(path, &st), 0);
}

Test(keyring_copy, adopting_a_copy_keeps_the_local_data_of_the_target)
{
    F source;
    F target;
    fill(&source, 50);
    local(&source, "source");
    fill(&target, 1);
    local(&target, "target");
    struct store_staged *g = stage(&source, &target);
    cr_expect_eq(store_stage_index(g), source.index);
    cr_assert_eq(store_adopt(target.store, &g), ERR_OK);
    cr_expect_null(g);
    cr_expect_eq(objects(target.store), 50);
    expect_local(target.store, "target");
    fixture_reopen(&target);
    cr_expect_eq(target.index, source.index);
    cr_expect_eq(objects(target.store), 50);
    expect_local(target.store, "target");
}

/* An adopted copy contains entries that the target's own Raft log never held. */
Test(keyring_copy, only_entries_applied_after_adoption_count_as_logged)
{
    F source;
    F target;
    fill(&source, 20);
    fill(&target, 1);
    STORE_VIEW_SCOPED *own = fixture_view(&target);
    cr_expect_eq(store_view_logged(own), target.index);
    struct store_staged *g = stage(&source, &target);
    cr_assert_eq(store_adopt(target.store, &g), ERR_OK);
    fixture_reopen(&target);
    STORE_VIEW_SCOPED *copied = fixture_view(&target);
    cr_expect_eq(store_view_logged(copied), 0);
    DO(&target, objects_create, 1, 100, 1);
    cr_assert_eq(fixture_apply(&target), ERR_OK);
    STORE_VIEW_SCOPED *after = fixture_view(&target);
    cr_expect_eq(store_view_logged(after), source.index + 1);
}

Test(keyring_copy, open_views_keep_the_old_state_when_a_copy_is_adopted)
{
    F source;
    F target;
    fill(&source, 30);
    fill(&target, 3);
    STORE_VIEW_SCOPED *old = fixture_view(&target);
    struct store_staged *g = stage(&source, &target);
    cr_assert_eq(store_adopt(target.store, &g), ERR_OK);
    cr_expect_eq(store_count(old, STORE_OBJECTS), 3);
    cr_expect_eq(objects(target.store), 30);
}

Test(keyring_copy, a_copy_that_is_not_newer_than_the_store_is_refused)
{
    F source;
    F target;
    fill(&source, 5);
    fill(&target, 5);
    struct store_staged *g = stage(&source, &target);
    cr_expect_eq(store_adopt(target.store, &g), ERR_REFUSED);
    cr_expect_eq(objects(target.store), 5);
    fixture_reopen(&target);
    cr_expect_eq(objects(target.store), 5);
}

/* Returns the file offset of the first blob's nonce, which sample_blob fills with 0x9e. */
static off_t find_blob(int fd, uint64_t size)
{
    uint8_t nonce[16], *all = malloc(size);
    memset(nonce, 0x9e, sizeof(nonce));
    cr_assert(all != NULL && pread(fd, all, size, 0) == (ssize_t)size);
    const uint8_t *found = memmem(all, size, nonce, sizeof(nonce));
    cr_assert_not_null(found);
    const off_t at = found - all;
    free(all);
    return at;
}

Test(keyring_copy, a_corrupted_byte_in_a_staged_copy_is_detected)
{
    F source;
    F target;
    struct store_staged *g = NULL;
    struct store_copy copy;
    char text[128];
    uint8_t byte = 0;
    fill(&source, 200);
    fill(&target, 1);
    cr_assert_eq(store_copy_make(source.store, &copy), ERR_OK);
    cr_assert_eq(store_stage_begin(target.store, copy.size, &g), ERR_OK);
    copy_file(copy.path, store_stage_path(g));
    store_copy_drop(&copy);
    const int fd = open(store_stage_path(g), O_RDWR);
    cr_assert_geq(fd, 0);
    const off_t at = find_blob(fd, copy.size);
    cr_assert_eq(pread(fd, &byte, 1, at), 1);
    byte ^= 0x40;
    cr_assert_eq(pwrite(fd, &byte, 1, at), 1);
    (void)close(fd);
    cr_expect_neq(store_stage_check(g, text, sizeof(text)), ERR_OK);
    store_stage_drop(g);
    cr_expect_eq(objects(target.store), 1);
}

/* A child process exits at each step in turn. The store must then hold the old or the new state,
 * with the member's local data and no leftover files. */
Test(keyring_copy, a_crash_at_any_adoption_step_leaves_one_consistent_store)
{
    for (unsigned step = 1; step <= STORE_ADOPT_STEPS; step++) {
        F source;
        F target;
        char text[200], command[160];
        fill(&source, 40);
        fill(&target, 2);
        local(&target, "target");
        struct store_staged *g = stage(&source, &target);
        target.store->crash_at = step;
        const pid_t pid = fork();
        if (pid == 0) {
            const enum err e = store_adopt(target.store, &g);
            (void)e;
            _exit(0);
        }
        int status = 0;
        cr_assert_eq(waitpid(pid, &status, 0), pid);
        cr_assert(WIFEXITED(status) && WEXITSTATUS(status) == CRASHED, "step %u", step);
        store_close(target.store); /* this process still has the old state open */
        target.store = NULL;
        cr_assert_eq(store_open_test(target.dir, &target.options, &target.store), ERR_OK);
        const uint64_t found = objects(target.store);
        cr_expect_eq(found, step <= 2 ? 2 : 40, "step %u: %lu", step, found);
        expect_local(target.store, "target");
        cr_expect_eq(store_check(target.store, text, sizeof(text)), ERR_OK, "%s", text);
        (void)snprintf(command, sizeof(command), "test $(ls %s | wc -l) -eq 2", target.dir);
        cr_expect_eq(system(command), 0, "step %u", step); /* CURRENT and one directory */
        target.txn = NULL;
    }
}

Test(keyring_copy, a_half_finished_transfer_is_swept_at_the_next_start)
{
    F source;
    F target;
    struct store_copy copy;
    struct store_staged *g = NULL;
    char command[160];
    fill(&source, 5);
    fill(&target, 1);
    cr_assert_eq(store_copy_make(target.store, &copy), ERR_OK);
    cr_assert_eq(store_stage_begin(target.store, 1, &g), ERR_OK);
    fixture_reopen(&target); /* without dropping the copy or the staged store */
    (void)snprintf(command, sizeof(command), "test $(ls %s | wc -l) -eq 2", target.dir);
    cr_expect_eq(system(command), 0);
    cr_expect_eq(objects(target.store), 1);
}

Test(keyring_copy, a_store_of_the_first_layout_is_opened_and_moved)
{
    F f;
    char command[400];
    fill(&f, 7);
    store_close(f.store);
    f.store = NULL;
    (void)snprintf(command, sizeof(command),
                   "cd %s && mv 1/data.mdb . && rm -r 1 CURRENT && touch lock.mdb", f.dir);
    cr_assert_eq(system(command), 0);
    cr_assert_eq(store_open_test(f.dir, &f.options, &f.store), ERR_OK);
    cr_expect_eq(objects(f.store), 7);
    (void)snprintf(command, sizeof(command),
                   "cd %s && test -e 1/data.mdb && test -e CURRENT && ! test -e data.mdb", f.dir);
    cr_expect_eq(system(command), 0);
}
