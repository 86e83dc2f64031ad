/* SPDX-License-Identifier: Apache-2.0 */
/* Tests state transfer leases. They are granted to members, and limited in duration, log entries
 * and number. A renewal never raises the entry limit of the first grant. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>

#include "command.pb-c.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define EXPECT_APPLY(e)                                                                            \
    cr_expect_eq(fixture_apply(&f), (e), "outcome %s, not %s", err_name(f.last.error), #e)
#define DO(op, ...) sample_##op(&f.command, &f.sample, ##__VA_ARGS__)

enum { ENTRIES = 1000 };

static bool is_leased(struct keyring_fixture *f, uint64_t now_s, uint64_t next_index)
{
    STORE_VIEW_SCOPED *v = fixture_view(f);
    bool leased = false;
    cr_assert_eq(query_leased(v, now_s, next_index, &leased), ERR_OK);
    return leased;
}

Test(leases, a_transfer_lease_ends_at_its_time_limit_or_entry_limit, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    const uint64_t now = f.sample.stamp_s;
    cr_expect(!is_leased(&f, now, f.index + 1));
    DO(transfer_lease, 2, LIMIT_LEASE_S, ENTRIES);
    EXPECT_APPLY(ERR_OK);
    const uint64_t until = f.index + ENTRIES;
    cr_expect_eq(f.last.number, until);
    cr_expect(is_leased(&f, now, f.index + 1));
    cr_expect(is_leased(&f, now + LIMIT_LEASE_S - 1, until));
    cr_expect(!is_leased(&f, now + LIMIT_LEASE_S, until));
    cr_expect(!is_leased(&f, now, until + 1));
}

Test(leases, a_transfer_lease_can_be_released_early, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(transfer_lease, 2, LIMIT_LEASE_S, ENTRIES);
    EXPECT_APPLY(ERR_OK);
    DO(transfer_lease, 2, 0, 0);
    EXPECT_APPLY(ERR_OK);
    cr_expect(!is_leased(&f, f.sample.stamp_s, f.index + 1));
    DO(transfer_lease, 2, 0, 0);
    EXPECT_APPLY(ERR_NOTFOUND);
}

Test(leases, renewing_a_lease_extends_its_time_but_not_its_entry_limit, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(transfer_lease, 2, LIMIT_LEASE_S, ENTRIES);
    EXPECT_APPLY(ERR_OK);
    const uint64_t until = f.last.number;
    f.sample.stamp_s += LIMIT_LEASE_S - 1;
    DO(transfer_lease, 2, LIMIT_LEASE_S, ENTRIES);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, until);
    cr_expect(is_leased(&f, f.sample.stamp_s + LIMIT_LEASE_S - 1, until));
    cr_expect(!is_leased(&f, f.sample.stamp_s, until + 1));
}

Test(leases, an_exhausted_lease_is_granted_again_only_after_it_expires, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(transfer_lease, 2, LIMIT_LEASE_S, 1);
    EXPECT_APPLY(ERR_OK);
    DO(transfer_lease, 2, LIMIT_LEASE_S, 1);
    EXPECT_APPLY(ERR_OK); /* this renewal is the last entry that the lease covers */
    DO(transfer_lease, 2, LIMIT_LEASE_S, 1);
    EXPECT_APPLY(ERR_FULL);
    f.sample.stamp_s += LIMIT_LEASE_S;
    DO(transfer_lease, 2, LIMIT_LEASE_S, 1);
    EXPECT_APPLY(ERR_OK);
    cr_expect_eq(f.last.number, f.index + 1);
}

Test(leases, a_lease_is_granted_only_to_a_member_and_within_the_limits, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(transfer_lease, 9, LIMIT_LEASE_S, ENTRIES);
    EXPECT_APPLY(ERR_NOTFOUND);
    DO(transfer_lease, 2, LIMIT_LEASE_S + 1, ENTRIES);
    EXPECT_APPLY(ERR_REFUSED);
    DO(transfer_lease, 2, LIMIT_LEASE_S, LIMIT_LEASE_ENTRIES + 1);
    EXPECT_APPLY(ERR_REFUSED);
    DO(transfer_lease, 2, LIMIT_LEASE_S, 0);
    EXPECT_APPLY(ERR_REFUSED);
    DO(transfer_lease, 2, LIMIT_LEASE_S, LIMIT_LEASE_ENTRIES);
    EXPECT_APPLY(ERR_OK);
}

Test(leases, the_number_of_concurrent_transfer_leases_is_limited, .timeout = 60)
{
    F;
    fixture_open(&f, 0);
    DO(init, 0x3f);
    EXPECT_APPLY(ERR_OK);
    for (unsigned m = 2; m <= 6; m++) {
        DO(member_put, m);
        EXPECT_APPLY(ERR_OK);
    }
    for (unsigned m = 1; m <= LIMIT_TRANSFER_LEASES; m++) {
        DO(transfer_lease, m, LIMIT_LEASE_S, ENTRIES);
        EXPECT_APPLY(ERR_OK);
    }
    DO(transfer_lease, 6, LIMIT_LEASE_S, ENTRIES);
    EXPECT_APPLY(ERR_FULL);
    DO(transfer_lease, 1, LIMIT_LEASE_S, ENTRIES); /* a renewal needs no free slot */
    EXPECT_APPLY(ERR_OK);
    f.sample.stamp_s += LIMIT_LEASE_S;
    DO(transfer_lease, 6, LIMIT_LEASE_S, ENTRIES);
    EXPECT_APPLY(ERR_OK);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_expect_eq(store_count(v, STORE_LEASES), 1); /* the expired leases were removed */
}
