/* SPDX-License-Identifier: Apache-2.0 */
/* Every row of keyring/store/tables.def reaches the scrub, the digest and backups, and the names
 * and numbers that released versions have stored stay as they are. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>

#include "keyring/store/export.h"
#include "keyring/store/rows.h"
#include "keyring/store/scrub.h"
#include "tests/lib/keyring_fixture.h"

TestSuite(keyring_tables, .timeout = 60);

static const struct {
    bool records, digest;
    unsigned backup;
} declared[STORE_TABLES] = {
#define BACKUP(kind, number, min, max) (number)
#define NO_BACKUP 0
#define RECORDS(id, name, backup, ...) [STORE_##id] = { true, true, backup },
#define RAW(id, name, backup, owner, sealed, digest) [STORE_##id] = { false, digest, backup },
#include "keyring/store/tables.def"
};

static const uint8_t some_key[STORE_KEY_MAX] = { 7 };

static struct bytes key_of(enum store_table table)
{
    const struct export_kind *kind = export_kind_of(declared[table].backup);
    return bytes_of(some_key, kind != NULL ? kind->key_max : ID_SIZE);
}

/* Returns an open transaction that has added one unparsable row to `table`. */
static struct store_txn *with_bad_row(struct keyring_fixture *f, enum store_table table)
{
    struct store_txn *t = NULL;
    cr_assert_eq(store_begin(f->store, &t), ERR_OK);
    cr_assert_eq(store_txn_put(t, table, key_of(table), bytes_of_text("\xff\xff")), ERR_OK);
    return t;
}

Test(keyring_tables, every_table_is_scrubbed_and_digested_as_declared)
{
    FIXTURE_SCOPED f = { 0 };
    uint8_t empty[DIGEST_SIZE], digest[DIGEST_SIZE];
    fixture_open(&f, 0);
    fixture_commit(&f);
    fixture_digest(&f, empty);
    fixture_commit(&f);
    for (unsigned table = STORE_META + 1; table < STORE_TABLES; table++) {
        const char *name = store_table_name(table);
        struct store_txn *t = with_bad_row(&f, table);
        struct scrub g;
        scrub_walk(store_txn_view(t), &g);
        store_view_digest(store_txn_view(t), digest);
        cr_expect_eq(g.rows, 1, "%s", name);
        cr_expect_not(g.differs, "%s", name);
        cr_expect_eq(g.damaged, declared[table].records ? 1 : 0, "%s", name);
        cr_expect_eq(memcmp(digest, empty, DIGEST_SIZE) != 0, declared[table].digest, "%s", name);
        store_abort(&t);
    }
}

static enum err note_number(void *arg, unsigned number, struct bytes key, struct bytes value)
{
    (void)key;
    (void)value;
    *(unsigned *)arg = number;
    return ERR_OK;
}

Test(keyring_tables, a_backup_reads_exactly_the_declared_tables)
{
    FIXTURE_SCOPED f = { 0 };
    fixture_open(&f, 0);
    fixture_commit(&f);
    for (unsigned table = STORE_META + 1; table < STORE_TABLES; table++) {
        struct store_txn *t = with_bad_row(&f, table);
        unsigned seen = 0;
        const enum err e = export_rows(store_txn_view(t), note_number, &seen);
        /* A table with an export filter unpacks the row, and so fails with ERR_CORRUPT. */
        const bool reported = e == ERR_CORRUPT && declared[table].backup != 0;
        cr_expect(reported || (e == ERR_OK && seen == declared[table].backup), "%s",
                  store_table_name(table));
        store_abort(&t);
    }
}

Test(keyring_tables, released_names_and_numbers_are_unchanged)
{
    static const char *const released[] = {
        "meta 0",     "cluster 1",       "members 0", "keyrings 11",   "labels 0",
        "objects 7",  "handles 0",       "clients 2", "assignments 3", "invites 0",
        "outcomes 0", "outcome_order 0", "logins 4",  "doomed 0",      "names 0",
        "leases 0",   "affinity 5",      "shelf 8",   "accounts 10",   "account_roles 9",
        "changes 0",  "destroyed 6",
    };
    for (size_t i = 0; i < sizeof released / sizeof released[0]; i++) {
        unsigned found = 0;
        for (unsigned table = 0; table < STORE_TABLES; table++) {
            char text[64];
            (void)snprintf(text, sizeof text, "%s %u", store_table_name(table),
                           declared[table].backup);
            found += strcmp(text, released[i]) == 0 ? 1 : 0;
        }
        cr_expect_eq(found, 1, "%s", released[i]);
    }
}
