/* SPDX-License-Identifier: Apache-2.0 */
/* Tests affinity groups in the replicated state: names, members and client preferences. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/internal.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define SAY(e)                                                                                     \
    cr_expect_eq(fixture_apply(&f), (e), "outcome %s, not %s", err_name(f.last.error), #e)
#define DO(op, ...) sample_##op(&f.command, &f.sample, ##__VA_ARGS__)

/* The state digest that the last test expects. It must never change, because members of different
 * releases must reach the same state (docs/internals/replication.md 8). */
static const char recorded[] = "0e55664f5775c618fabb74933f644bcb413be093c618ef524a538e2c836f05e9";

static uint64_t changed_at(struct keyring_fixture *f)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    cr_assert_eq(query_cluster(v, &row), ERR_OK);
    return row->affinity_index;
}

static size_t member_count(struct keyring_fixture *f, uint64_t affinity)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    ROW_SCOPED Ringkeep__AffinityRow *row = NULL;
    cr_assert_eq(query_affinity(v, affinity, &row), ERR_OK);
    return row->n_members;
}

static uint64_t preferred_by(struct keyring_fixture *f, unsigned client)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    uint8_t spki[32];
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    sample_spki(spki, client);
    cr_assert_eq(query_client(v, spki, &row), ERR_OK);
    return row->has_affinity ? row->affinity : 0;
}

Test(affinity, groups_are_made_renamed_and_deleted, .timeout = 60)
{
    F;
    uint64_t number = 0;
    fixture_cluster(&f, 0);
    DO(affinity_put, "near");
    SAY(ERR_OK);
    cr_expect_eq(f.last.number, 1);
    cr_expect_eq(changed_at(&f), f.index);
    DO(affinity_put, "near");
    SAY(ERR_EXISTS);
    DO(affinity_put, "");
    SAY(ERR_MALFORMED);
    DO(affinity_put, "far");
    SAY(ERR_OK);
    DO(affinity_rename, 2, "near");
    SAY(ERR_EXISTS);
    DO(affinity_rename, 2, "remote");
    SAY(ERR_OK);
    DO(affinity_rename, 9, "any");
    SAY(ERR_NOTFOUND);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_expect_eq(query_affinity_by_name(v, "remote", &number), ERR_OK);
    cr_expect_eq(number, 2);
    cr_expect_eq(query_affinity_by_name(v, "far", &number), ERR_NOTFOUND);
    DO(affinity_delete, 2);
    SAY(ERR_OK);
    DO(affinity_delete, 2);
    SAY(ERR_NOTFOUND);
    DO(affinity_put, "far");
    SAY(ERR_OK);
    cr_expect_eq(f.last.number, 3, "a number is never given again");
}

Test(affinity, there_are_at_most_64, .timeout = 60)
{
    F;
    char name[16];
    fixture_cluster(&f, 0);
    for (unsigned i = 0; i < LIMIT_AFFINITY_GROUPS; i++) {
        (void)snprintf(name, sizeof name, "g%u", i);
        DO(affinity_put, name);
        SAY(ERR_OK);
    }
    DO(affinity_put, "one more");
    SAY(ERR_FULL);
    DO(affinity_delete, 5);
    SAY(ERR_OK);
    DO(affinity_put, "one more");
    SAY(ERR_OK);
}

Test(affinity, members_come_and_go, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(affinity_put, "near");
    SAY(ERR_OK);
    DO(affinity_add, 1, 1, false);
    SAY(ERR_OK);
    DO(affinity_add, 1, 1, true); /* makes the member a group standby */
    SAY(ERR_OK);
    cr_expect_eq(member_count(&f, 1), 1);
    DO(affinity_add, 1, 99, false);
    SAY(ERR_NOTFOUND);
    DO(affinity_add, 7, 1, false);
    SAY(ERR_NOTFOUND);
    DO(affinity_remove, 1, 1);
    SAY(ERR_OK);
    DO(affinity_remove, 1, 1);
    SAY(ERR_NOTFOUND);
    cr_expect_eq(member_count(&f, 1), 0);
}

Test(affinity, a_client_prefers_a_group_that_is_there, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(client_put, 1, "web");
    SAY(ERR_OK);
    DO(affinity_put, "near");
    SAY(ERR_OK);
    DO(client_affinity, 1, 2);
    SAY(ERR_NOTFOUND);
    DO(client_affinity, 1, 1);
    SAY(ERR_OK);
    cr_expect_eq(preferred_by(&f, 1), 1);
    cr_expect_eq(changed_at(&f), f.index);
    DO(client_put, 1, "web-1"); /* renaming the client keeps its preference */
    SAY(ERR_OK);
    cr_expect_eq(preferred_by(&f, 1), 1);
    DO(client_affinity, 1, 0);
    SAY(ERR_OK);
    cr_expect_eq(preferred_by(&f, 1), 0);
    DO(client_affinity, 9, 1);
    SAY(ERR_NOTFOUND);
    DO(client_revoke, 1);
    SAY(ERR_OK);
    DO(client_affinity, 1, 1);
    SAY(ERR_REFUSED);
}

Test(affinity, the_state_is_the_recorded_one, .timeout = 60)
{
    F;
    uint8_t digest[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1], text[256];
    fixture_cluster(&f, 0);
    DO(client_put, 1, "web");
    SAY(ERR_OK);
    DO(affinity_put, "near");
    SAY(ERR_OK);
    DO(affinity_put, "far");
    SAY(ERR_OK);
    DO(affinity_rename, 2, "remote");
    SAY(ERR_OK);
    DO(affinity_add, 1, 1, true);
    SAY(ERR_OK);
    DO(affinity_add, 2, 1, false);
    SAY(ERR_OK);
    DO(affinity_remove, 2, 1);
    SAY(ERR_OK);
    DO(client_affinity, 1, 1);
    SAY(ERR_OK);
    DO(affinity_put, "gone");
    SAY(ERR_OK);
    DO(affinity_delete, 3);
    SAY(ERR_OK);
    fixture_digest(&f, digest);
    cr_expect_str_eq(hex_from(bytes_of(digest, DIGEST_SIZE), hex), recorded);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_expect_eq(store_check_view(v, text, sizeof text), ERR_OK, "%s", text);
}
