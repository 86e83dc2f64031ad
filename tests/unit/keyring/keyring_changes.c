/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the record of recent keyring changes that a member keeps for searches. */
#include <criterion/criterion.h>
#include <lmdb.h>
#include <stdio.h>

#include "keyring/store/changes.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define DO(op, ...)                                                                                \
    do {                                                                                           \
        sample_##op(&f.command, &f.sample, __VA_ARGS__);                                           \
        cr_assert_eq(fixture_apply(&f), ERR_OK);                                                   \
    } while (0)

struct seen {
    unsigned count;
    uint64_t last_index, handle[64], generation[64];
};

static enum err note(void *arg, const struct change *c)
{
    struct seen *s = arg;
    cr_assert_geq(c->index, s->last_index);
    s->last_index = c->index;
    s->handle[s->count % 64] = c->handle;
    s->generation[s->count++ % 64] = c->generation;
    return ERR_OK;
}

static enum err read_changes(struct keyring_fixture *f, uint64_t after, struct seen *out)
{
    uint8_t id[ID_SIZE];
    struct store_view *v = fixture_view(f);
    memset(out, 0, sizeof *out);
    sample_id(id, 'K', 1);
    const enum err e = changes_each(v, id, after, note, out);
    store_view_close(v);
    return e;
}

Test(changes, every_object_creation_update_and_destruction_is_recorded, .timeout = 60)
{
    F;
    struct seen s;
    fixture_keyring(&f, 0);
    const uint64_t before = f.index;
    DO(objects_create, 1, 1, 2);
    DO(object_update, 1, 1, 2);
    DO(object_destroy, 1, 2);
    cr_assert_eq(read_changes(&f, before, &s), ERR_OK);
    cr_assert_eq(s.count, 4);
    cr_expect_eq(s.generation[0], 1);
    cr_expect_eq(s.generation[2], 2);
    cr_expect_eq(s.handle[2], s.handle[0]);
    cr_expect_eq(s.generation[3], 0);
    cr_expect_eq(s.handle[3], s.handle[1]);
    cr_assert_eq(read_changes(&f, before + 1, &s), ERR_OK);
    cr_expect_eq(s.count, 2);
    cr_assert_eq(read_changes(&f, f.index, &s), ERR_OK);
    cr_expect_eq(s.count, 0);
}

Test(changes, reading_changes_that_were_evicted_returns_too_old, .timeout = 60)
{
    F;
    struct seen s;
    fixture_keyring(&f, 0);
    fixture_commit(&f);
    f.options.changes = 10;
    fixture_reopen(&f);
    const uint64_t before = f.index;
    for (unsigned i = 1; i <= 30; i++) {
        DO(objects_create, 1, i, 1);
    }
    cr_expect_eq(read_changes(&f, before, &s), ERR_TOO_OLD);
    cr_expect_eq(read_changes(&f, f.index - 11, &s), ERR_TOO_OLD);
    cr_expect_eq(read_changes(&f, f.index - 10, &s), ERR_OK);
    cr_expect_eq(s.count, 10);
}

Test(changes, resetting_or_deleting_a_keyring_discards_its_changes, .timeout = 60)
{
    F;
    struct seen s;
    fixture_keyring(&f, 0);
    DO(objects_create, 1, 1, 2);
    const uint64_t before = f.index;
    DO(keyring_reset, 1, "anew", 3, 2);
    cr_expect_eq(read_changes(&f, before, &s), ERR_TOO_OLD);
    cr_expect_eq(read_changes(&f, f.index, &s), ERR_OK);
    DO(keyring_delete, 1);
    DO(client_put, 20, "a"); /* any command purges some rows */
    DO(client_put, 21, "b");
    struct store_view *v = fixture_view(&f);
    cr_expect_eq(store_count(v, STORE_CHANGES), 0, "%llu rows are left",
                 (unsigned long long)store_count(v, STORE_CHANGES));
    store_view_close(v);
}

/* Purging the deleted keyring's changes takes several commands, and must spare newer changes. */
Test(changes, new_changes_of_a_restored_keyring_survive_the_purge, .timeout = 60)
{
    F;
    struct seen s;
    fixture_keyring(&f, 0);
    DO(objects_create, 1, 1, 1);
    for (unsigned generation = 2; generation < 300; generation++) {
        DO(object_update, 1, 1, generation);
    }
    DO(keyring_delete, 1);
    DO(client_put, 20, "a");
    DO(keyring_restore, 1, "back", 0);
    const uint64_t before = f.index;
    DO(objects_create, 1, 7, 2);
    for (unsigned i = 0; i < 6; i++) {
        DO(objects_create, 1, 9 + i, 1);
    }
    cr_expect_eq(read_changes(&f, before, &s), ERR_OK);
    cr_expect_eq(s.count, 8);
    cr_expect_eq(read_changes(&f, before - 2, &s), ERR_TOO_OLD);
}

static void write_as_an_older_release(const struct keyring_fixture *f)
{
    char path[128];
    MDB_env *env = NULL;
    MDB_txn *txn = NULL;
    MDB_dbi meta;
    MDB_val key = { 5, (void *)(uintptr_t) "state" }, value;
    uint8_t state[16 + DIGEST_SIZE];
    (void)snprintf(path, sizeof path, "%s/1", f->dir);
    cr_assert_eq(mdb_env_create(&env), 0);
    cr_assert_eq(mdb_env_set_maxdbs(env, 4), 0);
    cr_assert_eq(mdb_env_open(env, path, 0, 0600), 0);
    cr_assert_eq(mdb_txn_begin(env, NULL, 0, &txn), 0);
    cr_assert_eq(mdb_dbi_open(txn, "meta", 0, &meta), 0);
    cr_assert_eq(mdb_get(txn, meta, &key, &value), 0);
    cr_assert_eq(value.mv_size, sizeof state);
    memcpy(state, value.mv_data, sizeof state);
    put_u64(state, get_u64(state) + 1); /* advances the index without recording changes */
    put_u64(state + 8, get_u64(state + 8) + 1);
    value.mv_data = state;
    cr_assert_eq(mdb_put(txn, meta, &key, &value, 0), 0);
    cr_assert_eq(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
}

/* During an upgrade, a member may return for a while to an older release that does not maintain
 * this table. The table is then incomplete. */
Test(changes, a_write_by_an_older_release_invalidates_the_recorded_changes, .timeout = 60)
{
    F;
    struct seen s;
    fixture_keyring(&f, 0);
    const uint64_t before = f.index;
    DO(objects_create, 1, 1, 1);
    fixture_commit(&f);
    fixture_reopen(&f);
    cr_expect_eq(read_changes(&f, before, &s), ERR_OK, "a restart forgets nothing");
    cr_expect_eq(s.count, 1);
    store_close(f.store);
    f.store = NULL;
    write_as_an_older_release(&f);
    cr_assert_eq(store_open_test(f.dir, &f.options, &f.store), ERR_OK);
    cr_expect_eq(read_changes(&f, before, &s), ERR_TOO_OLD);
}
