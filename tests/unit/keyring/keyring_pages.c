/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the check of LMDB's pages: it passes whatever LMDB writes, and whatever it passes, LMDB can
 * use. Also tests that no store is deleted for want of CURRENT. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "keyring/store/directory.h"
#include "keyring/store/replace.h"
#include "keyring/store/scan.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define KEYS 3000u

static uint32_t next(uint32_t *state)
{
    *state = *state * 1664525u + 1013904223u;
    return *state >> 8;
}

/* Commits random puts and deletes, with keys and values of all sizes. */
static enum err churn(struct store *s, uint32_t *state, unsigned count, unsigned deletes_of_8)
{
    static const uint8_t value[20000];
    struct store_txn *t = NULL;
    enum err e = store_begin(s, &t);
    for (unsigned i = 0; i < count && (e == ERR_OK || e == ERR_NOTFOUND); i++) {
        uint8_t key[STORE_KEY_MAX] = { 0 };
        const uint32_t number = next(state) % KEYS, kind = next(state);
        put_u32(key, number);
        const struct bytes k = bytes_of(key, 4 + number % (STORE_KEY_MAX - 3));
        const size_t size = next(state) % (kind % 37 == 0 ? sizeof value : 200);
        if (kind % 8 < deletes_of_8) {
            e = store_txn_delete(t, STORE_NAMES, k);
        } else {
            e = store_txn_put(t, STORE_NAMES, k, bytes_of(value, size));
        }
    }
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        store_abort(&t);
        return e;
    }
    store_txn_note_index(t, store_txn_index(t) + 1, 0);
    return store_commit(&t);
}

static int open_data(const char *dir)
{
    char path[STORE_PATH];
    cr_assert_eq(store_directory_path(dir, 1, "data.mdb", path), ERR_OK);
    return open(path, O_RDWR | O_CLOEXEC);
}

static void must_pass(int fd)
{
    struct store_pages pages;
    for (unsigned full = 0; full < 2; full++) {
        cr_assert_eq(store_pages_check(fd, full, &pages), ERR_OK, "%s", pages.problem);
        cr_assert_not(pages.doubtful);
    }
}

Test(pages, everything_that_lmdb_writes_passes, .timeout = 120)
{
    F;
    struct store_view *held = NULL;
    struct store_copy copy;
    uint32_t state = 1;
    fixture_open(&f, 0);
    FD_SCOPED fd = open_data(f.dir);
    must_pass(fd);
    for (unsigned round = 0; round < 240; round++) {
        static const unsigned deletes[] = { 0, 4, 8, 8, 2, 7 };
        if (round % 40 == 10) { /* a reader makes the free list grow */
            cr_assert_eq(store_view_open(f.store, &held), ERR_OK);
        } else if (round % 40 == 30) {
            store_view_close(held);
        }
        const unsigned count = round % 7 == 0 ? 4000 : next(&state) % 100;
        cr_assert_eq(churn(f.store, &state, count, deletes[round / 20 % 6]), ERR_OK);
        must_pass(fd);
    }
    cr_assert_eq(store_copy_make(f.store, &copy), ERR_OK);
    FD_SCOPED compacted = open(copy.path, O_RDONLY | O_CLOEXEC);
    must_pass(compacted);
}

/* Reads every row and writes some. A crash fails the test. */
static void use(struct keyring_fixture *f)
{
    struct store_scan scan;
    struct store *s = NULL;
    uint32_t state = 7;
    if (store_scan(f->dir, &scan) == ERR_OK && store_open_test(f->dir, &f->options, &s) == ERR_OK) {
        const enum err e = churn(s, &state, 30, 4);
        cr_assert(e == ERR_OK || e == ERR_CORRUPT, "%s", err_name(e));
        store_close(s);
    }
}

static size_t closed_store(struct keyring_fixture *f, uint8_t **image)
{
    uint32_t state = 2;
    fixture_open(f, 0);
    for (unsigned i = 0; i < 4; i++) {
        cr_assert_eq(churn(f->store, &state, 60, 1), ERR_OK);
    }
    store_close(f->store);
    f->store = NULL;
    FD_SCOPED fd = open_data(f->dir);
    const size_t size = (size_t)lseek(fd, 0, SEEK_END);
    *image = malloc(size);
    cr_assert_eq(pread(fd, *image, size, 0), (ssize_t)size);
    return size;
}

Test(pages, a_flipped_bit_is_found_or_harmless_to_lmdb, .timeout = 120)
{
    F;
    uint8_t *image = NULL;
    struct store_pages pages;
    uint32_t state = 3;
    unsigned found = 0;
    const size_t size = closed_store(&f, &image), page = (size_t)sysconf(_SC_PAGESIZE);
    FD_SCOPED fd = open_data(f.dir);
    for (unsigned trial = 0; trial < 600; trial++) { /* headers and nodes are at a page's ends */
        const size_t near = next(&state) % (trial % 3 == 0 ? 152 : 32);
        const size_t at =
            next(&state) % (size / page) * page + (trial % 4 ? near : page - 1 - near);
        const uint8_t flipped = image[at] ^ (uint8_t)(1u << next(&state) % 8);
        cr_assert(ftruncate(fd, (off_t)size) == 0 && pwrite(fd, image, size, 0) == (ssize_t)size);
        cr_assert_eq(pwrite(fd, &flipped, 1, (off_t)at), 1);
        if (store_pages_check(fd, true, &pages) == ERR_OK) {
            use(&f);
        } else {
            found++;
        }
    }
    cr_expect_gt(found, 0);
    free(image);
}

Test(pages, a_partial_check_notices_every_harmful_truncation)
{
    F;
    uint8_t *image = NULL;
    struct store_pages pages;
    const size_t size = closed_store(&f, &image);
    FD_SCOPED fd = open_data(f.dir);
    for (size_t left = size; left >= 1000; left -= 1000) {
        cr_assert_eq(ftruncate(fd, (off_t)left), 0);
        if (store_pages_check(fd, false, &pages) == ERR_OK && !pages.doubtful) {
            cr_assert_eq(store_pages_check(fd, true, &pages), ERR_OK, "%zu bytes", left);
        }
    }
    cr_expect_eq(store_pages_check(fd, false, &pages), ERR_CORRUPT);
    free(image);
}

static bool has(const struct keyring_fixture *f, const char *name)
{
    char path[STORE_PATH];
    (void)snprintf(path, sizeof path, "%s/%s", f->dir, name);
    return access(path, F_OK) == 0;
}

Test(pages, stores_are_kept_without_current_and_two_at_most_are_set_aside)
{
    F;
    char path[STORE_PATH];
    fixture_open(&f, 0);
    for (unsigned number = 1; number < 5; number++) {
        store_close(f.store);
        cr_assert_eq(store_directory_set_aside(f.dir, number), ERR_OK);
        cr_assert_eq(store_placeholder_open(f.dir, number + 1, 9, 1, &f.store), ERR_OK);
    }
    cr_expect(store_is_damaged(f.store));
    cr_expect(has(&f, "damaged.1/data.mdb") && !has(&f, "damaged.1/DAMAGED"), "the first stays");
    cr_expect(has(&f, "damaged.2/DAMAGED") && !has(&f, "damaged.3") && !has(&f, "4"));
    store_close(f.store);
    f.store = NULL;
    (void)snprintf(path, sizeof path, "%s/CURRENT", f.dir);
    cr_assert_eq(unlink(path), 0);
    cr_expect_eq(store_open(f.dir, &f.store), ERR_CORRUPT);
    cr_expect(has(&f, "5/data.mdb"));
}
