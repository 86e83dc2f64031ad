/* SPDX-License-Identifier: Apache-2.0 */
/* Tests replicated approval requests: races, votes and limits. */
#include <criterion/criterion.h>

#include "keyring/limits.h"
#include "tests/lib/keyring_fixture.h"

#define APPLY(e, op, ...)                                                                          \
    do {                                                                                           \
        sample_##op(&f.command, &f.sample, __VA_ARGS__);                                           \
        cr_assert_eq(fixture_apply(&f), e, "%s", err_name(f.last.error));                          \
    } while (0)

Test(keyring_approvals, votes_limits_and_expiry_of_requests_are_enforced, .timeout = 60)
{
    FIXTURE_SCOPED f;
    fixture_keyring(&f, 0);
    APPLY(ERR_OK, cluster_raise, 6, 1);
    APPLY(ERR_OK, approval_open, 0, 1, 0);
    APPLY(ERR_EXISTS, approval_open, 0, 1, 0);
    APPLY(ERR_OK, approval_vote, 0, 1, true);
    APPLY(ERR_OK, approval_vote, 0, 1, false);
    APPLY(ERR_EXISTS, approval_vote, 0, 1, true);
    APPLY(ERR_OK, approval_open, 0, 2, 0);
    APPLY(ERR_NOTFOUND, approval_close, 0, 1, false);
    for (unsigned i = LIMIT_APPROVALS_PER_OWNER; i < LIMIT_APPROVALS; i++) {
        const uint8_t client = (uint8_t)(i / LIMIT_APPROVALS_PER_OWNER);
        APPLY(ERR_OK, approval_open, i, 1, client);
        if ((i + 1) % LIMIT_APPROVALS_PER_OWNER == 0) {
            APPLY(ERR_FULL, approval_open, 1, 1, client);
        }
    }
    APPLY(ERR_FULL, approval_open, 1, 1, 99);
    APPLY(ERR_OK, approval_open, 2, 1, 0); /* clients cannot crowd out administrators */
    f.sample.stamp_s += 1000;
    APPLY(ERR_APPROVAL_EXPIRED, approval_vote, 0, 2, true);
    APPLY(ERR_OK, approval_open, 1, 1, 99);
    STORE_VIEW_SCOPED *v = fixture_view(&f);
    cr_assert_eq(store_count(v, STORE_APPROVALS), 1);
}
