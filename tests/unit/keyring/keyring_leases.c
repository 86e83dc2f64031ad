/* SPDX-License-Identifier: Apache-2.0 */
/* Tests state transfer leases. They are granted to members, and limited in duration, log entries
 * and number. A renewal never raises the entry limit of the first grant. */
#include <criterion/criterion.h>

#include <stdio.h>
#include <string.h>

#include "command.pb-c.h"
#include "tests/lib/keyring_fixture.h"

#define F FIXTURE_SCOPED f
#define SAY(e)                                                                                     \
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

Test(leases, hold_until_they_expire_or_the_log_has_grown, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    const uint64_t now = f.sample.stamp_s;
    cr_expect(!is_leased(&f, now, f.index + 1));
    DO(transfer_lease, 2, LIMIT_LEASE_S, ENTRIES);
    SAY(ERR_OK);
    const uint64_t until = f.index + ENTRIES;
    cr_expect_eq(f.last.number, until);
    cr_expect(is_leased(&f, now, f.index + 1));
    cr_expect(is_leased(&f, now + LIMIT_LEASE_S - 1, until));
    cr_expect(!is_leased(&f, now + LIMIT_LEASE_S, until));
    cr_expect(!is_leased(&f, now, until + 1));
}

Test(leases, end_when_the_transfer_says_so, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(transfer_lease, 2, LIMIT_LEASE_S, ENTRIES);
    SAY(ERR_OK);
    DO(transfer_lease, 2, 0, 0);
    SAY(ERR_OK);
    cr_expect(!is_leased(&f, f.sample.stamp_s, f.index + 1));
    DO(transfer_lease, 2, 0, 0);
    SAY(ERR_NOTFOUND);
}

Test(leases, renewed_in_time_but_not_in_entries, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(transfer_lease, 2, LIMIT_LEASE_S, ENTRIES);
    SAY(ERR_OK);
    const uint64_t until = f.last.number;
    f.sample.stamp_s += LIMIT_LEASE_S - 1;
    DO(transfer_lease, 2, LIMIT_LEASE_S, ENTRIES);
    SAY(ERR_OK);
    cr_expect_eq(f.last.number, until);
    cr_expect(is_leased(&f, f.sample.stamp_s + LIMIT_LEASE_S - 1, until));
    cr_expect(!is_leased(&f, f.sample.stamp_s, until + 1));
}

Test(leases, a_used_up_one_is_given_again_only_after_its_expiry, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(transfer_lease, 2, LIMIT_LEASE_S, 1);
    SAY(ERR_OK);
    DO(transfer_lease, 2, LIMIT_LEASE_S, 1);
    SAY(ERR_OK); /* this renewal is the last entry that the lease covers */
    DO(transfer_lease, 2, LIMIT_LEASE_S, 1);
    SAY(ERR_FULL);
    f.sample.stamp_s += LIMIT_LEASE_S;
    DO(transfer_lease, 2, LIMIT_LEASE_S, 1);
    SAY(ERR_OK);
    cr_expect_eq(f.last.number, f.index + 1);
}

Test(leases, only_for_members_and_within_bounds, .timeout = 60)
{
    F;
    fixture_cluster(&f, 0);
    DO(transfer_lease, 9, LIMIT_LEASE_S, ENTRIES);
    SAY(ERR_NOTFOUND);
    DO(transfer_lease, 2, LIMIT_LEASE_S + 1, ENTRIES);
    SAY(ERR_REFUSED);
    DO(transfer_lease, 2, LIMIT_LEASE_S, LIMIT_LEASE_ENTRIES + 1);
    SAY(ERR_REFUSED);
    DO(transfer_lease, 2, LIMIT_LEASE_S, 0);
    SAY(ERR_REFUSED);
    DO(transfer_lease, 2, LIMIT_LEASE_S, LIMIT_LEASE_ENTRIES);
    SAY(ERR_OK);
}

Test(leases, few_at_a_time, .timeout = 60)
{
    F;
    fixture_open(&f, 0);
    DO(init, 0x3f);
    SAY(ERR_OK);
    for (unsigned m = 2; m <= 6; m++) {
        DO(member_put, m);
        SAY(ERR_OK);
    }
    for (unsigned m = 1; m <= LIMIT_TRANSFER_LEASES; m++) {
        DO(transfer_lease, m, LIMIT_LEASE_S, ENTRIES);
        SAY(ERR_OK);
    }
    DO(transfer_lease, 6, LIMIT_LEASE_S, ENTRIES);
    SAY(ERR_FULL);
    DO(transfer_lease, 1, LIMIT_LEASE_S, ENTRIES); /* a renewal needs no free slot */
    SAY(ERR_OK);
    f.sample.stamp_s += LIMIT_LEASE_S;
    DO(transfer_lease, 6, LIMIT_LEASE_S, ENTRIES);
    SAY(ERR_OK);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_expect_eq(store_count(v, STORE_LEASES), 1); /* the expired leases were removed */
}
