/* SPDX-License-Identifier: Apache-2.0 */
/* Tests scrubbing a store that is in use. Concurrent writes cause no false alarm, but changes that
 * bypassed the store are detected (docs/internals/replication.md 22). */
#include <criterion/criterion.h>

#include <string.h>

#include "keyring/store/scrub.h"
#include "tests/lib/keyring_fixture.h"
#include "tests/lib/rot.h"

TestSuite(keyring_scrub, .timeout = 60);

#define F FIXTURE_SCOPED
#define DO(f, op, ...) sample_##op(&(f)->command, &(f)->sample, ##__VA_ARGS__)

enum { OBJECTS = 200, CHUNK = 2000 };

static void fill(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    for (unsigned i = 1; i <= OBJECTS; i++) {
        DO(f, objects_create, 1, i, 1);
        cr_assert_eq(fixture_apply(f), ERR_OK);
    }
    fixture_commit(f);
}

/* Runs one complete scrub pass, and returns the number of chunks that it took. */
static unsigned walk(struct keyring_fixture *f, struct scrub *g)
{
    unsigned chunks = 0;
    for (bool ended = false; !ended; chunks++) {
        scrub_chunk(f->store, f->txn, CHUNK, g, &ended);
        cr_assert_lt(chunks, 10000);
    }
    return chunks;
}

Test(keyring_scrub, a_full_scrub_of_a_consistent_store_finds_no_damage)
{
    F f = { 0 };
    struct scrub g;
    fill(&f);
    cr_expect_gt(walk(&f, &g), 10);
    cr_expect_not(g.differs);
    cr_expect_eq(g.damaged, 0);
    cr_expect_eq(g.error, ERR_OK);
    cr_expect_eq(g.passes, 1);
    cr_expect_gt(g.rows, 2 * OBJECTS);
}

Test(keyring_scrub, writes_during_a_scrub_are_not_reported_as_damage)
{
    F f = { 0 };
    struct scrub g;
    bool ended = false;
    unsigned number = OBJECTS;
    fill(&f);
    for (unsigned walks = 0; walks < 20;) {
        scrub_chunk(f.store, f.txn, CHUNK + 37 * number, &g, &ended);
        if (ended) {
            cr_assert_not(g.differs, "walk %u", walks);
            cr_assert_eq(g.damaged, 0);
            walks++;
        }
        DO(&f, objects_create, 1, ++number, 1); /* lands before, at or after the scrub cursor */
        cr_assert_eq(fixture_apply(&f), ERR_OK);
        if (number % 3 == 0) {
            DO(&f, object_destroy, 1, number / 2);
            (void)fixture_apply(&f); /* refused if the object is already gone */
        }
        if (number % 5 == 0) {
            fixture_commit(&f);
        }
    }
    fixture_commit(&f);
}

/* Flips a bit in the n-th object's blob, in its header or its sealed part, bypassing the store. */
static void break_object(struct keyring_fixture *f, unsigned n, bool in_head)
{
    uint8_t key[STORE_KEY_MAX], row[4096];
    size_t size = 0;
    {
        STORE_VIEW_SCOPED *v = fixture_view(f);
        STORE_CURSOR_SCOPED *c = NULL;
        struct bytes k, value;
        cr_assert_eq(store_cursor_open(v, STORE_OBJECTS, bytes_of(NULL, 0), bytes_of(NULL, 0), &c),
                     ERR_OK);
        for (unsigned i = 0; i <= n; i++) {
            cr_assert_eq(store_cursor_next(c, &k, &value), ERR_OK);
        }
        cr_assert_leq(value.size, sizeof(row));
        memcpy(key, k.data, k.size);
        memcpy(row, value.data, value.size);
        size = value.size;
    }
    const uint8_t *head = memmem(row, size, key, ID_SIZE);
    cr_assert_not_null(head);
    rot_bytes(f->store, bytes_of(row, size), in_head ? (size_t)(head - row) : size - 60, 1);
}

Test(keyring_scrub, a_flipped_byte_in_a_sealed_part_is_seen_by_the_digest)
{
    F f = { 0 };
    struct scrub g;
    fill(&f);
    break_object(&f, 7, false);
    (void)walk(&f, &g);
    cr_expect(g.differs);
    cr_expect_eq(g.damaged, 0, "nothing but a key tells which one");
}

Test(keyring_scrub, a_flipped_byte_in_a_blob_header_identifies_the_damaged_row)
{
    F f = { 0 };
    struct scrub g;
    char text[160];
    fill(&f);
    break_object(&f, 7, true);
    (void)walk(&f, &g);
    cr_expect(g.differs);
    cr_assert_eq(g.damaged, 1);
    scrub_row_text(&g.row[0], text, sizeof(text));
    cr_expect_eq(strncmp(text, "objects ", 8), 0, "%s", text);
}

Test(keyring_scrub, damage_is_still_detected_if_rows_are_deleted_during_the_scrub)
{
    F f = { 0 };
    struct scrub g;
    bool ended = false;
    fill(&f);
    break_object(&f, 0, false);
    while (!ended) {
        scrub_chunk(f.store, f.txn, CHUNK, &g, &ended);
        DO(&f, object_destroy, 1, 1 + (unsigned)(g.rows % OBJECTS));
        (void)fixture_apply(&f);
    }
    fixture_commit(&f);
    cr_expect(g.differs, "its digest stays in the sum for ever");
}

/* The flip produces an unknown protobuf field. ERR_VERSION would wrongly suggest an upgrade. */
Test(keyring_scrub, a_flipped_protobuf_tag_is_corruption_and_not_a_version_error)
{
    F f = { 0 };
    uint8_t id[32];
    size_t at = 0;
    fixture_keyring(&f, 0);
    fixture_commit(&f);
    {
        STORE_VIEW_SCOPED *v = fixture_view(&f);
        struct bytes key, row;
        cr_assert_eq(store_seek(v, STORE_CLIENTS, bytes_of(NULL, 0), bytes_of(NULL, 0), &key, &row),
                     ERR_OK);
        const uint8_t *end = memmem(row.data, row.size, "\x18\x00\x20", 3); /* revoked, next_slot */
        cr_assert(end != NULL && key.size == sizeof(id));
        at = (size_t)(end + 2 - row.data);
        memcpy(id, key.data, sizeof(id));
    }
    rot_row(f.store, STORE_CLIENTS, bytes_of(id, sizeof(id)), at, 0x08);
    DO(&f, client_put, 1, "renamed");
    cr_expect_eq(fixture_try(&f, f.index + 1), ERR_CORRUPT);
}
