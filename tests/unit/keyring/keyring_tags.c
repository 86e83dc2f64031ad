/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the store's search index. After any commands, a search must agree with a full scan. */
#include <criterion/criterion.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/tags.h"
#include "proto/frame.h"
#include "proto/version.h"
#include "tests/lib/keyring_fixture.h"

enum { OBJECTS = 300, VALUES = 4 };

static struct keyring_fixture f;
static uint8_t keyring[ID_SIZE], tags[SEARCH_TAGS];
/* The expected objects, indexed by handle, which equals the object's number. A value of 0 means
 * that the attribute is absent. */
static struct {
    uint64_t generation; /* 0 if the object does not exist */
    uint8_t value[SEARCH_ATTRIBUTES];
    bool indexed;
} model[OBJECTS + 1];

static void begin(void)
{
    fixture_keyring(&f, 0);
    sample_no_request(&f.sample);
    sample_id(keyring, 'K', 1);
}

static void end(void)
{
    fixture_close(&f);
}
TestSuite(keyring_tags, .init = begin, .fini = end, .timeout = 60);

#define APPLY(op, ...)                                                                             \
    do {                                                                                           \
        sample_##op(&f.command, &f.sample, __VA_ARGS__);                                           \
        cr_assert_eq(fixture_apply(&f), ERR_OK);                                                   \
    } while (0)

static unsigned generate(unsigned below)
{
    static uint32_t state = 1;
    state = state * 1664525u + 1013904223u;
    return (state >> 16) % below;
}

static void tag_of(unsigned attribute, unsigned value, uint8_t *out)
{
    memset(out, value == 0 ? 0 : (int)(attribute * 16 + value), SEARCH_TAG);
}

/* Makes the next command carry object n's search tags if `tagged`, and no tags otherwise. */
static void send_tags(unsigned n, bool tagged)
{
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        tag_of(i, model[n].value[i], tags + (size_t)i * SEARCH_TAG);
    }
    f.sample.tags = tagged ? tags : NULL;
    model[n].indexed = tagged;
}

static void write_object(unsigned n, bool tagged)
{
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        model[n].value[i] = (uint8_t)generate(VALUES);
    }
    send_tags(n, tagged);
    if (++model[n].generation == 1) {
        APPLY(objects_create, 1, n, 1);
    } else {
        APPLY(object_update, 1, n, model[n].generation);
    }
}

static void reseal(unsigned n, bool opens)
{
    send_tags(n, opens);
    APPLY(objects_reseal, 1, n, n, model[n].generation);
    cr_assert_eq(f.last.number, 1);
}

static uint64_t cursor(void)
{
    uint64_t at = 0;
    cr_assert_eq(tags_cursor(store_txn_view(f.txn), keyring, &at), ERR_OK);
    return at;
}

/* Marks the search's candidates in `found`, and returns the number of index steps. */
static unsigned search(const uint8_t wanted[SEARCH_ATTRIBUTES], bool found[OBJECTS + 1])
{
    struct tags_query q = { 0 };
    struct tags_step step = { 0 };
    unsigned steps = 0;
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        memset(q.tag[i][0], 0xee, SEARCH_TAG); /* the value's tag under another sealing key */
        tag_of(i, wanted[i], q.tag[i][1]);
        q.count[i] = wanted[i] == 0 ? 0 : 2;
    }
    enum err e;
    for (uint64_t at = 0; (e = tags_next(store_txn_view(f.txn), keyring, &q, at, &step)) == ERR_OK;
         at = step.handle, steps++) {
        cr_assert(step.handle > at && step.handle <= OBJECTS);
        found[step.handle] = step.candidate;
    }
    cr_assert_eq(e, ERR_NOTFOUND);
    return steps;
}

static void compare_a_search(void)
{
    bool found[OBJECTS + 1] = { false };
    uint8_t wanted[SEARCH_ATTRIBUTES] = { 0 };
    while (bytes_all_zero(bytes_of(wanted, sizeof wanted))) {
        for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
            wanted[i] = (uint8_t)generate(VALUES);
        }
    }
    (void)search(wanted, found);
    const uint64_t passed = cursor();
    for (unsigned n = 1; n <= OBJECTS; n++) {
        bool fits = true;
        for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
            fits = fits && (wanted[i] == 0 || wanted[i] == model[n].value[i]);
        }
        const bool expected = model[n].generation > 0 && (fits || !model[n].indexed || n > passed);
        if (found[n] != expected) {
            cr_assert_fail("object %u, cursor %lu, found %d", n, passed, found[n]);
        }
    }
}

static void expect_check(enum err expected)
{
    char text[256];
    cr_assert_eq(fixture_check(&f, text, sizeof text), expected, "%s", text);
}

Test(keyring_tags, searches_agree_with_a_scan_after_any_commands)
{
    for (unsigned made = 0; made < OBJECTS;) {
        const unsigned n = 1 + generate(made + 1), act = generate(10);
        if (model[n].generation == 0 || act < 3) {
            write_object(++made, generate(8) > 0);
        } else if (act < 5) {
            write_object(n, generate(8) > 0);
        } else if (act == 5) {
            APPLY(object_destroy, 1, n);
            model[n].generation = 0;
        } else {
            for (unsigned i = (unsigned)cursor() + 1; i <= made && i <= n; i++) {
                if (model[i].generation > 0) {
                    reseal(i, generate(20) > 0);
                }
            }
        }
        compare_a_search();
    }
    cr_expect_gt(cursor(), 0);
    expect_check(ERR_OK);
}

Test(keyring_tags, the_cost_of_a_search_depends_on_its_rarest_value)
{
    bool found[OBJECTS + 1] = { false };
    for (unsigned n = 1; n <= OBJECTS; n++) {
        model[n].value[SEARCH_CLASS] = model[n].value[SEARCH_ID] = 1;
        model[n].value[SEARCH_LABEL] = n == 200 ? 2 : 1;
        send_tags(n, true);
        APPLY(objects_create, 1, n, 1);
    }
    cr_expect_eq(cursor(), OBJECTS, "tagged objects need no resealer");
    cr_expect_leq(search((const uint8_t[]){ 1, 2, 1 }, found), 3);
    cr_expect(found[200]);
}

Test(keyring_tags, a_reseal_of_an_object_that_has_changed_adds_no_tags)
{
    write_object(1, false);
    write_object(1, false);
    send_tags(1, true);
    APPLY(objects_reseal, 1, 1, 1, 1); /* an outdated generation */
    APPLY(objects_reseal, 1, 1, 2, 2); /* the wrong handle */
    APPLY(objects_reseal, 1, 2, 2, 1); /* no such object */
    cr_expect_eq(store_count(store_txn_view(f.txn), STORE_TAGS), 0);
    write_object(2, true);
    cr_expect_eq(cursor(), 0);
    reseal(1, true);
    cr_expect_eq(cursor(), 2);
    sample_objects_reseal(&f.command, &f.sample, 7, 1, 1, 1);
    cr_expect_eq(fixture_apply(&f), ERR_NOTFOUND);
}

static uint32_t version_of_command(void)
{
    uint32_t version = 0;
    cr_assert_eq(command_stamp(&f.command, 1, &version), ERR_OK);
    return version;
}

Test(keyring_tags, only_commands_of_version_5_write_the_index)
{
    write_object(1, false);
    cr_expect_eq(version_of_command(), 1);
    write_object(1, false);
    APPLY(object_destroy, 1, 1);
    cr_expect_eq(store_count(store_txn_view(f.txn), STORE_TAGS), 0);
    for (unsigned i = 0; i < 2; i++) {
        write_object(2, true);
        cr_expect_eq(version_of_command(), 5);
    }
}

static void shorten_tags(void *op)
{
    ((Ringkeep__ObjectsCreate *)op)->objects[0]->tags.len--;
}

Test(keyring_tags, search_tags_of_the_wrong_size_are_refused)
{
    send_tags(1, true);
    f.sample.edit = shorten_tags;
    sample_objects_create(&f.command, &f.sample, 1, 1, 1);
    cr_expect_eq(fixture_apply(&f), ERR_MALFORMED);
}

Test(keyring_tags, a_keyring_reset_erases_its_search_index)
{
    write_object(1, true);
    APPLY(keyring_reset, 1, "again", 3, 2);
    cr_expect_eq(store_count(store_txn_view(f.txn), STORE_TAGS), 0);
}

Test(keyring_tags, a_deleted_keyring_leaves_no_index)
{
    for (unsigned n = 1; n <= 30; n++) {
        write_object(n, true);
    }
    APPLY(keyring_delete, 1);
    for (unsigned i = 0; i < 8; i++) {
        expect_check(ERR_OK);
        APPLY(signed_heartbeat_put, 1);
    }
    cr_expect_eq(store_count(store_txn_view(f.txn), STORE_TAGS), 0);
    cr_expect_eq(store_count(store_txn_view(f.txn), STORE_PURGING), 0);
}

Test(keyring_tags, the_check_finds_an_object_that_is_missing_from_the_index)
{
    write_object(1, true);
    cr_assert_eq(tags_remove(f.txn, keyring, 1), ERR_OK);
    expect_check(ERR_CORRUPT);
}

Test(keyring_tags, the_check_finds_tags_without_an_object)
{
    write_object(1, true);
    cr_assert_eq(tags_put(f.txn, keyring, 2, bytes_of(tags, sizeof tags)), ERR_OK);
    expect_check(ERR_CORRUPT);
}
