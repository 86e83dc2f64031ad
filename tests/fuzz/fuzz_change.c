/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes ObjectsChange against a second store that gets the same steps as single commands. Each
 * step takes three bytes. The change must be refused exactly as the first refused step is, and then
 * leave no trace. Otherwise both stores must have the same objects. fuzz_apply mutates the
 * encoding. */
#include <string.h>

#include "proto/stored/destroys.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/command_samples_change.h"
#include "tests/lib/keyring_fixture.h"

#define STEPS 64u

enum kind { CREATE, UPDATE, DESTROY, INSERT, RESTORE, UNDELETE, PURGE, COMMIT, KINDS };

static void start(struct keyring_fixture *f)
{
    fixture_keyring(f, 0);
    f->sample.edit = sample_with_key_grace;
    sample_keyring_put(&f->command, &f->sample, 1, NULL, 3, 1);
    fuzz_must(fixture_apply(f) == ERR_OK, "the keyring keeps deleted objects");
    f->sample.tags = (const uint8_t *)"class...........label...........id..............";
    fixture_commit(f);
}

static void build(struct keyring_fixture *f, unsigned kind, unsigned object, unsigned n)
{
    struct buf *out = &f->command;
    struct sample *s = &f->sample;
    switch (kind) {
        case CREATE: sample_objects_create(out, s, 1, object, 1 + n % 2); break;
        case UPDATE: sample_object_update(out, s, 1, object, 1 + n); break;
        case DESTROY: sample_object_destroy_as(out, s, 1, object, n % DESTROYS_KINDS); break;
        case INSERT: sample_objects_insert(out, s, 1, object); break;
        case RESTORE: sample_object_restore(out, s, 1, object, 0); break;
        case UNDELETE: sample_object_undelete(out, s, 1, object, n); break;
        default: sample_objects_purge(out, s, 1, n, true);
    }
}

static void compare(struct keyring_fixture *whole, struct keyring_fixture *single)
{
    STORE_VIEW_SCOPED *a = fixture_view(whole);
    STORE_VIEW_SCOPED *b = fixture_view(single);
    STORE_CURSOR_SCOPED *c = NULL;
    struct bytes key = { 0 }, value, other;
    fuzz_must(store_count(a, STORE_OBJECTS) == store_count(b, STORE_OBJECTS) &&
                  store_count(a, STORE_DELETED_OBJECTS) == store_count(b, STORE_DELETED_OBJECTS),
              "equally many objects");
    fuzz_must(store_cursor_open(a, STORE_OBJECTS, key, key, &c) == ERR_OK, "a cursor opens");
    while (store_cursor_next(c, &key, &value) == ERR_OK) {
        fuzz_must(store_get(b, STORE_OBJECTS, key, &other) == ERR_OK && bytes_equal(value, other),
                  "the same objects");
    }
}

static void commit(struct keyring_fixture *f, struct buf *parts, enum err expected)
{
    uint8_t before[DIGEST_SIZE], after[DIGEST_SIZE];
    char text[256];
    fixture_digest(f, before);
    sample_objects_change(&f->command, &f->sample, 1, parts);
    fuzz_must(fixture_apply(f) == expected, "the outcome of the first refused step");
    fixture_digest(f, after);
    fuzz_must(expected == ERR_OK || memcmp(before, after, sizeof after) == 0,
              "a refusal changes nothing");
    fuzz_must(fixture_check(f, text, sizeof text) == ERR_OK, "the store passes its checks");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    FIXTURE_SCOPED whole;
    FIXTURE_SCOPED single;
    BUF_SCOPED parts = { 0 };
    enum err expected = ERR_OK;
    start(&whole);
    start(&single);
    for (unsigned i = 0; i < STEPS && in.left > 0; i++) {
        const unsigned kind = fuzz_u8(&in) % KINDS, object = 1u + fuzz_u8(&in) % 8u,
                       n = fuzz_u8(&in) % 16;
        if (kind != COMMIT) {
            build(&single, kind, object, n);
            sample_step(&parts, &single.command);
            expected = expected == ERR_OK ? fixture_apply(&single) : expected;
            continue;
        }
        commit(&whole, &parts, parts.size == 0 ? ERR_CONFLICT : expected);
        if (expected != ERR_OK) {
            store_abort(&single.txn);
        }
        compare(&whole, &single);
        expected = ERR_OK;
    }
    return 0;
}

void fuzz_seeds(void)
{
    static const uint8_t steps[][3] = {
        { CREATE, 0, 1 },
        { UPDATE, 0, 1 },
        { COMMIT },
        { DESTROY, 0, DESTROYS_OBJECT },
        { INSERT, 4 },
        { CREATE, 1 },
        { COMMIT },
        { DESTROY, 0, DESTROYS_OBJECT },
        { DESTROY, 1, DESTROYS_RECORD },
        { COMMIT },
        { UNDELETE, 0, 3 },
        { PURGE, 0, 4 },
        { RESTORE, 6 },
        { COMMIT },
    };
    fuzz_seed("every_step", bytes_of(steps, sizeof steps));
}
