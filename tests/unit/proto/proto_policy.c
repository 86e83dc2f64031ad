/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the consistency of the policy and role tables. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/policy.h"
#include "proto/role.h"

#define TIMEOUT .timeout = 60

Test(proto_policy, every_policy_has_a_unique_number_and_a_default_within_its_range, TIMEOUT)
{
    size_t count = 0;
    const struct policy_row *rows = policy_rows(&count);
    cr_assert_gt(count, 40);
    for (size_t i = 0; i < count; i++) {
        cr_expect_lt(rows[i].number, POLICY_NUMBERS, "%s", rows[i].name);
        cr_expect_leq(rows[i].min, rows[i].initial, "%s", rows[i].name);
        cr_expect_leq(rows[i].initial, rows[i].max, "%s", rows[i].name);
        cr_expect_eq(policy_find(rows[i].scope, rows[i].number), &rows[i], "twice: %s",
                     rows[i].name);
    }
}

Test(proto_policy, unknown_unsupported_and_out_of_range_policies_are_refused, TIMEOUT)
{
    struct policy_set hsm;
    policy_set_initial(POLICY_OF_HSM, &hsm);
    cr_expect_eq(policy_check(POLICY_OF_KEYRING, POLICY_RAW_RSA, 1, &hsm), ERR_OK);
    cr_expect_eq(policy_check(POLICY_OF_KEYRING, POLICY_RAW_RSA, 2, &hsm), ERR_REFUSED);
    cr_expect_eq(policy_check(POLICY_OF_KEYRING, 8, 1, &hsm), ERR_NOTFOUND);
    cr_expect_eq(policy_check(POLICY_OF_KEYRING, POLICY_NO_BLINDING, 0, &hsm), ERR_UNSUPPORTED);
    cr_expect_eq(policy_check(POLICY_OF_KEYRING, POLICY_STRICT, 1, &hsm), ERR_OK);
    cr_expect_eq(policy_check(POLICY_OF_KEYRING, POLICY_STRICT, 2, &hsm), ERR_OK);
    cr_expect_eq(policy_check(POLICY_OF_HSM, POLICY_HSM_SO_RESET, 1, NULL), ERR_OK);
}

Test(proto_policy, an_hsm_policy_limits_the_matching_keyring_policy, TIMEOUT)
{
    struct policy_set hsm, keyring;
    policy_set_initial(POLICY_OF_HSM, &hsm);
    policy_set_initial(POLICY_OF_KEYRING, &keyring);
    cr_expect(policy_on(policy_bound(policy_bits(&keyring), &hsm), POLICY_NON_FIPS));
    cr_expect_eq(policy_check(POLICY_OF_KEYRING, POLICY_NON_FIPS, 1, &hsm), ERR_OK);
    hsm.value[POLICY_HSM_NON_FIPS] = 0;
    cr_expect_not(policy_on(policy_bound(policy_bits(&keyring), &hsm), POLICY_NON_FIPS));
    cr_expect_eq(policy_check(POLICY_OF_KEYRING, POLICY_NON_FIPS, 1, &hsm), ERR_REFUSED);
    cr_expect_eq(policy_check(POLICY_OF_KEYRING, POLICY_NON_FIPS, 0, &hsm), ERR_OK);
}

Test(proto_policy, whether_a_policy_change_is_destructive_depends_on_its_direction, TIMEOUT)
{
    const struct policy_row *up = policy_find(POLICY_OF_HSM, POLICY_HSM_SO_RESET);
    const struct policy_row *both = policy_find(POLICY_OF_HSM, POLICY_HSM_NON_FIPS);
    cr_expect(policy_destroys(up, 0, 1));
    cr_expect_not(policy_destroys(up, 1, 0));
    cr_expect_not(policy_destroys(up, 1, 1));
    cr_expect(policy_destroys(both, 1, 0));
}

Test(proto_policy, role_names_and_numbers_round_trip, TIMEOUT)
{
    for (unsigned role = ROLE_PUBLIC; role < ROLE_COUNT; role++) {
        cr_assert_not_null(role_name(role));
        cr_expect_eq(role_find(role_name(role)), role);
    }
    cr_expect_null(role_name(ROLE_COUNT));
    cr_expect_eq(role_find("nobody"), ROLE_COUNT);
}
