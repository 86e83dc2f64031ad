/* SPDX-License-Identifier: Apache-2.0 */
/* Tests affinity groups in the replicated state: names, members and client preferences. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/internal.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define EXPECT_APPLY(e)                                                                            \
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
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 1);
    cr_expect_eq(changed_at(&f), f.index);
    DO(affinity_put, "near");
    EXPECT_APPLY(ERR_EXISTS);
    DO(affinity_put, "");
    EXPECT_APPLY(ERR_MALFORMED);
    DO(affinity_put, "far");
    EXPECT_APPLY(ERR_OK);
    DO(affinity_rename, 2, "near");
    EXPECT_APPLY(ERR_EXISTS);
    DO(affinity_rename, 2, "remote");
    EXPECT_APPLY(ERR_OK);
    DO(affinity_rename, 9, "any");
    EXPECT_APPLY(ERR_NOTFOUND);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_expect_eq(query_affinity_by_name(v, "remote", &number), ERR_OK);
    cr_expect_eq(number, 2);
    cr_expect_eq(query_affinity_by_name(v, "far", &number), ERR_NOTFOUND);
    DO(affinity_delete, 2);
    EXPECT_APPLY(ERR_OK);
    DO(affinity_delete, 2);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(affinity_put, "far");
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, 3, "a number is never given again");
}

Test(affinity, the_number_of_affinity_groups_is_limited, .timeout = 60)
{
    F;
    char name[16];
    fixture_cluster(&f, 0);
    for (unsigned i = 0; i < LIMIT_AFFINITY_GROUPS; i++) {
        (void)snprintf(name, sizeof name, "g%u", i);
        DO(affinity_put, name);
        EXPECT_APPLY(ERR_OK);
    }
    DO(affinity_put, "one more");
    EXPECT_APPLY(ERR_FULL);
    DO(affinity_delete, 5);
    EXPECT_APPLY(ERR_OK);
    DO(affinity_put, "one more");
    EXPECT_APPLY(ERR_OK);
}

Test(affinity, members_are_added_to_and_removed_from_a_group, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(affinity_put, "near");
    EXPECT_APPLY(ERR_OK);
    DO(affinity_add, 1, 1, false);
    EXPECT_APPLY(ERR_OK);
    DO(affinity_add, 1, 1, true); /* makes the member a group standby */
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(member_count(&f, 1), 1);
    DO(affinity_add, 1, 99, false);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(affinity_add, 7, 1, false);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(affinity_remove, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(affinity_remove, 1, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    cr_expect_eq(member_count(&f, 1), 0);
}

Test(affinity, a_client_can_prefer_only_an_existing_group, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(client_put, 1, "web");
    EXPECT_APPLY(ERR_OK);
    DO(affinity_put, "near");
    EXPECT_APPLY(ERR_OK);
    DO(client_affinity, 1, 2);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(client_affinity, 1, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(preferred_by(&f, 1), 1);
    cr_expect_eq(changed_at(&f), f.index);
    DO(client_put, 1, "web-1"); /* renaming the client keeps its preference */
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(preferred_by(&f, 1), 1);
    DO(client_affinity, 1, 0);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(preferred_by(&f, 1), 0);
    DO(client_affinity, 9, 1);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(client_revoke, 1);
    EXPECT_APPLY(ERR_OK);
    DO(client_affinity, 1, 1);
    EXPECT_APPLY(ERR_REFUSED);
}

Test(affinity, affinity_commands_produce_the_recorded_state_digest, .timeout = 60)
{
    F;
    uint8_t digest[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1], text[256];
    fixture_cluster(&f, 0);
    DO(client_put, 1, "web");
    EXPECT_APPLY(ERR_OK);
    DO(affinity_put, "near");
    EXPECT_APPLY(ERR_OK);
    DO(affinity_put, "far");
    EXPECT_APPLY(ERR_OK);
    DO(affinity_rename, 2, "remote");
    EXPECT_APPLY(ERR_OK);
    DO(affinity_add, 1, 1, true);
    EXPECT_APPLY(ERR_OK);
    DO(affinity_add, 2, 1, false);
    EXPECT_APPLY(ERR_OK);
    DO(affinity_remove, 2, 1);
    EXPECT_APPLY(ERR_OK);
    DO(client_affinity, 1, 1);
    EXPECT_APPLY(ERR_OK);
    DO(affinity_put, "gone");
    EXPECT_APPLY(ERR_OK);
    DO(affinity_delete, 3);
    EXPECT_APPLY(ERR_OK);
    fixture_digest(&f, digest);
    cr_expect_str_eq(hex_from(bytes_of(digest, DIGEST_SIZE), hex), recorded);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_expect_eq(store_check_view(v, text, sizeof text), ERR_OK, "%s", text);
}
