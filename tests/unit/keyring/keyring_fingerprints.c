/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that a verified store gives the right result or ERR_CORRUPT, whatever happens to its file,
 * and that writes cause no false alarm (docs/internals/replication.md 22). */
#include <criterion/criterion.h>

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/repair.h"
#include "keyring/limits.h"
#include "keyring/store/internal.h"
#include "tests/lib/keyring_fixture.h"
#include "tests/lib/rot.h"

TestSuite(keyring_fingerprints, .timeout = 300);

#define F FIXTURE_SCOPED
#define DO(f, op, ...) sample_##op(&(f)->command, &(f)->sample, ##__VA_ARGS__)

enum { OBJECTS = 60, PAGE = 4096, ROWS = 1024 };

static const struct bytes none;

static void verify(struct keyring_fixture *f)
{
    struct scrub g;
    fixture_commit(f);
    cr_assert_eq(scrub_first(f->store, &g), ERR_OK);
    cr_assert_not(scrub_found_damage(&g));
}

static void fill(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    for (unsigned i = 1; i <= OBJECTS; i++) {
        DO(f, objects_create, 1, i, 1);
        cr_assert_eq(fixture_apply(f), ERR_OK);
    }
    verify(f);
}

/* -- everything that can be read -- */

/* The keys to look up, which include those of deleted rows. */
static struct scrub_row keys[ROWS];
static unsigned key_count;

static void note_keys(struct keyring_fixture *f)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    for (unsigned table = STORE_META + 1; table < STORE_TABLES; table++) {
        STORE_CURSOR_SCOPED *c = NULL;
        struct bytes key, value;
        cr_assert_eq(store_cursor_open(v, table, none, none, &c), ERR_OK);
        while (store_cursor_next(c, &key, &value) == ERR_OK) {
            cr_assert_lt(key_count, ROWS);
            keys[key_count] = (struct scrub_row){ .table = table, .key_size = key.size };
            bytes_copy(keys[key_count++].key, key);
        }
    }
}

struct result {
    enum err error;
    uint8_t sum[DIGEST_SIZE];
};
struct results {
    struct result get[ROWS], seek[ROWS], scan[STORE_TABLES];
};

static void scan(const struct store_view *v, enum store_table table, struct result *out)
{
    STORE_CURSOR_SCOPED *c = NULL;
    struct bytes key, value;
    out->error = store_cursor_open(v, table, none, none, &c);
    while (out->error == ERR_OK && (out->error = store_cursor_next(c, &key, &value)) == ERR_OK) {
        digest_sum_add(out->sum, "", key, value);
    }
}

static void read_all(const struct store_view *v, struct results *out)
{
    memset(out, 0, sizeof *out);
    for (unsigned i = 0; i < key_count; i++) {
        struct bytes key = bytes_of(keys[i].key, keys[i].key_size), value;
        out->get[i].error = store_get(v, keys[i].table, key, &value);
        if (out->get[i].error == ERR_OK) {
            digest_sum_add(out->get[i].sum, "", key, value);
        }
        out->seek[i].error = store_seek(v, keys[i].table, none, key, &key, &value);
        if (out->seek[i].error == ERR_OK) {
            digest_sum_add(out->seek[i].sum, "", key, value);
        }
    }
    for (unsigned table = STORE_META + 1; table < STORE_TABLES; table++) {
        scan(v, table, &out->scan[table]);
    }
}

enum verdict { UNHARMED = 10, REFUSED, CRASHED, WRONG, MISSED, VERDICTS };

static enum verdict compare(const struct result *got, const struct result *want, unsigned count)
{
    enum verdict verdict = UNHARMED;
    for (unsigned i = 0; i < count; i++) {
        if (got[i].error == ERR_CORRUPT) {
            verdict = REFUSED;
        } else if (memcmp(&got[i], &want[i], sizeof *got) != 0) {
            return WRONG;
        }
    }
    return verdict;
}

static enum verdict judge(const struct store_view *v, const struct results *want)
{
    static struct results got;
    read_all(v, &got);
    const enum verdict all[] = { compare(got.get, want->get, key_count),
                                 compare(got.seek, want->seek, key_count),
                                 compare(got.scan, want->scan, STORE_TABLES) };
    enum verdict worst = UNHARMED;
    for (unsigned i = 0; i < 3; i++) {
        worst = all[i] > worst ? all[i] : worst;
    }
    if (worst == REFUSED && (scrub_suspicions(v->store) == 0 || scrub_check_view(v) == ERR_OK)) {
        return MISSED;
    }
    return worst;
}

/* -- damage anywhere in the file -- */

static void on_crash(int number)
{
    (void)number;
    _exit(CRASHED);
}

/* LMDB follows damaged pointers and aborts on its own assertions, so a child does the reading. */
static enum verdict try_page(
    struct keyring_fixture *f, int fd, off_t at, const uint8_t *page, const struct results *want)
{
    uint8_t old[PAGE];
    int status = 0;
    STORE_VIEW_SCOPED *v = fixture_view(f);
    cr_assert_eq(pread(fd, old, PAGE, at), PAGE);
    cr_assert_eq(pwrite(fd, page, PAGE, at), PAGE);
    const pid_t child = fork();
    if (child == 0) {
        (void)signal(SIGSEGV, on_crash);
        (void)signal(SIGBUS, on_crash);
        (void)signal(SIGABRT, on_crash);
        (void)close(STDERR_FILENO);
        _exit((int)judge(v, want));
    }
    cr_assert_eq(waitpid(child, &status, 0), child);
    cr_assert_eq(pwrite(fd, old, PAGE, at), PAGE);
    cr_assert(WIFEXITED(status) && WEXITSTATUS(status) >= UNHARMED &&
              WEXITSTATUS(status) < VERDICTS);
    return (enum verdict)WEXITSTATUS(status);
}

/* Trial 0 zeroes the page, and trial 1 overwrites it with another, which may be its older version.
 * The others flip a bit: near the start or the end, where the structure is, or anywhere. */
static void damage(int fd, off_t at, off_t size, unsigned trial, uint8_t page[PAGE])
{
    static uint64_t state = 1;
    state = state * 6364136223846793005u + 1;
    const unsigned random = (unsigned)(state >> 33);
    const unsigned places[] = { 8 + random % 24, PAGE - 1 - random % 200, random % PAGE };
    if (trial == 1) {
        at = (off_t)(2 + random % (size / PAGE - 2)) * PAGE;
    }
    cr_assert_eq(pread(fd, page, PAGE, at), PAGE);
    if (trial == 0) {
        memset(page, 0, PAGE);
    } else if (trial > 1) {
        page[places[trial % 3]] ^= (uint8_t)(1u << (random >> 20) % 8);
    }
}

Test(keyring_fingerprints, no_damaged_page_or_bit_gives_a_wrong_result)
{
    F f = { 0 };
    static struct results want;
    unsigned count[VERDICTS] = { 0 };
    char path[128];
    const unsigned trials = getenv("FULL") != NULL ? 100 : 8;
    fill(&f);
    note_keys(&f);
    for (unsigned i = OBJECTS; i > OBJECTS - 3; i--) { /* their old pages stay in the file */
        DO(&f, object_destroy, 1, i);
        cr_assert_eq(fixture_apply(&f), ERR_OK);
        fixture_commit(&f);
    }
    STORE_VIEW_SCOPED *sound = fixture_view(&f);
    read_all(sound, &want);
    cr_assert_eq(judge(sound, &want), UNHARMED);
    (void)snprintf(path, sizeof path, "%s/1/data.mdb", f.dir);
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    const off_t size = lseek(fd, 0, SEEK_END);
    for (off_t at = 2 * (off_t)PAGE; at < size; at += PAGE) {
        for (unsigned trial = 0; trial < trials; trial++) {
            uint8_t page[PAGE];
            damage(fd, at, size, trial, page);
            const enum verdict verdict = try_page(&f, fd, at, page, &want);
            cr_expect_lt(verdict, WRONG, "page %ld, trial %u: %d", (long)at / PAGE, trial, verdict);
            count[verdict]++;
        }
    }
    (void)close(fd);
    cr_expect_gt(count[REFUSED], 50);
}

/* -- no false alarms -- */

static void must_read(const struct store_view *v)
{
    static struct results got;
    read_all(v, &got);
    cr_assert_eq(scrub_suspicions(v->store), 0);
}

Test(keyring_fingerprints, writes_aborts_and_earlier_views_raise_no_suspicion)
{
    F f = { 0 };
    fill(&f);
    note_keys(&f);
    STORE_VIEW_SCOPED *first = fixture_view(&f);
    for (unsigned i = 1; i <= OBJECTS; i++) {
        STORE_VIEW_SCOPED *before = fixture_view(&f);
        DO(&f, objects_create, 1, OBJECTS + i, 1);
        cr_assert_eq(fixture_apply(&f), ERR_OK);
        DO(&f, object_destroy, 1, i);
        cr_assert_eq(fixture_apply(&f), ERR_OK);
        must_read(store_txn_view(f.txn));
        must_read(before);
        if (i % 4 == 0) {
            store_abort(&f.txn);
        }
    }
    STORE_VIEW_SCOPED *last = fixture_view(&f);
    must_read(first);
    must_read(last);
    cr_expect_not_null(last->fingerprints);
    cr_expect_eq(scrub_check_view(last), ERR_OK);
}

Test(keyring_fingerprints, a_view_older_than_the_journal_raises_no_suspicion)
{
    F f = { 0 };
    fill(&f);
    note_keys(&f);
    STORE_VIEW_SCOPED *first = fixture_view(&f);
    DO(&f, object_destroy, 1, 5);
    cr_assert_eq(fixture_apply(&f), ERR_OK);
    for (uint64_t i = 0; i < LIMIT_FINGERPRINT_JOURNAL / 2; i++) {
        const struct bytes key = bytes_of(&i, sizeof i);
        cr_assert_eq(store_txn_put(f.txn, STORE_NAMES, key, key), ERR_OK);
    }
    STORE_VIEW_SCOPED *last = fixture_view(&f);
    must_read(first);
    must_read(last);
}

/* -- nothing damaged is used or leaves -- */

static void rot_first(struct keyring_fixture *f, enum store_table table)
{
    uint8_t row[ROT_ROW];
    struct bytes key, value;
    STORE_VIEW_SCOPED *v = fixture_view(f);
    cr_assert_eq(store_seek(v, table, none, none, &key, &value), ERR_OK);
    bytes_copy(row, key);
    rot_bytes(f->store, bytes_of(row, key.size), key.size - 1, 1);
}

Test(keyring_fingerprints, a_command_does_not_take_a_damaged_key_for_an_absent_one)
{
    F f = { 0 };
    fill(&f);
    rot_first(&f, STORE_OBJECTS);
    DO(&f, object_destroy, 1, 1);
    cr_expect_eq(fixture_try(&f, f.index + 1), ERR_CORRUPT);
    store_abort(&f.txn);
}

Test(keyring_fingerprints, damage_in_any_table_is_found_at_startup_and_is_not_copied)
{
    const enum store_table tables[] = { STORE_OBJECTS, STORE_CHANGES, STORE_OUTCOME_ORDER };
    for (unsigned i = 0; i < sizeof tables / sizeof tables[0]; i++) {
        F f = { 0 };
        struct store_copy copy;
        struct scrub g;
        fill(&f);
        cr_assert_eq(store_begin(f.store, &f.txn), ERR_OK);
        cr_assert_eq(store_txn_put(f.txn, STORE_OUTCOME_ORDER, bytes_of_text("an outcome"), none),
                     ERR_OK);
        rot_first(&f, tables[i]);
        cr_expect_eq(store_copy_make(f.store, &copy), ERR_CORRUPT, "%u", i);
        cr_expect_gt(scrub_suspicions(f.store), 0);
        fixture_reopen(&f);
        cr_assert_eq(scrub_first(f.store, &g), ERR_OK);
        cr_expect(scrub_found_damage(&g) && scrub_reads_are_unchecked(f.store), "%u", i);
    }
}

/* Flips a bit in the row `state` alone, since its copy starts with the same bytes. */
static void rot_state(struct keyring_fixture *f, size_t at)
{
    uint8_t row[64] = "state";
    struct bytes value;
    STORE_VIEW_SCOPED *v = fixture_view(f);
    cr_assert_eq(store_get(v, STORE_META, bytes_of_text("state"), &value), ERR_OK);
    bytes_copy(row + 5, value);
    rot_bytes(f->store, bytes_of(row, 5 + value.size), 5 + at, 0x40);
}

Test(keyring_fingerprints, a_damaged_index_time_or_digest_is_not_believed_and_is_restored)
{
    const size_t places[] = { 3, 8 + 3, 16 + 3 };
    for (unsigned i = 0; i < 3; i++) {
        F f = { 0 };
        struct store_copy copy;
        struct repair_history before, after;
        struct store_view *v = NULL;
        fill(&f);
        v = fixture_view(&f);
        const uint64_t stamp = store_view_stamp(v);
        store_view_close(v);
        rot_state(&f, places[i]);
        cr_expect_eq(store_view_open(f.store, &v), ERR_CORRUPT);
        cr_expect_eq(store_copy_make(f.store, &copy), ERR_CORRUPT);
        repair_get(&before);
        fixture_reopen(&f);
        repair_get(&after);
        cr_expect_eq(after.total, before.total + 1);
        verify(&f);
        STORE_VIEW_SCOPED *restored = fixture_view(&f);
        cr_expect_eq(store_view_index(restored), f.index);
        cr_expect_eq(store_view_stamp(restored), stamp);
    }
}
