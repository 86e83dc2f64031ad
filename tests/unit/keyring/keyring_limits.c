/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the limits on keyrings and clients, which depend on the cluster version, and on a client's
 * keyrings. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "keyring/store/command.h"
#include "proto/version.h"
#include "tests/lib/keyring_fixture.h"

#define APPLY(f, op, ...) (sample_##op(&(f)->command, &(f)->sample, __VA_ARGS__), fixture_apply(f))

TestSuite(keyring_limits, .timeout = 120);

/* Creates keyrings from this number on until one is refused, and returns the last one created. */
static unsigned fill(struct keyring_fixture *f, unsigned number)
{
    char label[LIMIT_LABEL];
    for (;; number++) {
        (void)snprintf(label, sizeof label, "k%u", number);
        if (APPLY(f, keyring_put, number, label, 1, 1) != ERR_OK) {
            cr_expect_eq(f->last.error, ERR_FULL);
            return number - 1;
        }
    }
}

Test(keyring_limits, the_keyring_limit_rises_with_the_cluster_version_but_not_for_one_client)
{
    FIXTURE_SCOPED f;
    unsigned assigned = 1;
    fixture_keyring(&f, 0);
    cr_assert_eq(APPLY(&f, cluster_raise, COMMAND_WITH_MANY_KEYRINGS - 1, 1), ERR_OK);
    cr_assert_eq(fill(&f, 2), 3500);
    cr_assert_eq(APPLY(&f, cluster_raise, COMMAND_WITH_MANY_KEYRINGS, 1), ERR_OK);
    cr_assert_eq(fill(&f, 3501), 35000);
    while (APPLY(&f, assign, assigned + 1, 1) == ERR_OK) {
        assigned++;
    }
    cr_expect_eq(f.last.error, ERR_FULL);
    cr_expect_eq(assigned, 3500);
}

Test(keyring_limits, deleting_and_undeleting_follow_the_same_limit)
{
    FIXTURE_SCOPED f;
    fixture_keyring(&f, 0);
    for (unsigned number = fill(&f, 2); number > 0; number--) {
        cr_assert_eq(APPLY(&f, keyring_soft_delete, number), ERR_OK);
    }
    cr_assert_eq(fill(&f, 3501), 7000);
    cr_expect_eq(APPLY(&f, keyring_soft_delete, 7000), ERR_FULL);
    cr_expect_eq(APPLY(&f, keyring_return, 1, "one"), ERR_FULL);
    cr_assert_eq(APPLY(&f, cluster_raise, COMMAND_WITH_MANY_KEYRINGS, 1), ERR_OK);
    cr_expect_eq(APPLY(&f, keyring_return, 1, "one"), ERR_OK);
    cr_expect_eq(APPLY(&f, keyring_soft_delete, 1), ERR_OK);
    cr_expect_eq(APPLY(&f, keyring_soft_delete, 7000), ERR_OK);
}

static enum err add_client(struct keyring_fixture *f, unsigned number)
{
    char name[LIMIT_NAME];
    (void)snprintf(name, sizeof name, "c%u", number);
    return APPLY(f, client_put, number, name);
}

Test(keyring_limits, revoked_clients_stop_counting_with_the_cluster_version)
{
    FIXTURE_SCOPED f;
    fixture_keyring(&f, 0);
    for (unsigned number = 2; number <= LIMIT_CLIENTS; number++) {
        cr_assert_eq(add_client(&f, number), ERR_OK);
    }
    cr_assert_eq(APPLY(&f, client_revoke, 2), ERR_OK);
    cr_expect_eq(add_client(&f, LIMIT_CLIENTS + 1), ERR_FULL);
    cr_assert_eq(APPLY(&f, cluster_raise, COMMAND_WITH_REVOKED_APART, 1), ERR_OK);
    cr_expect_eq(add_client(&f, LIMIT_CLIENTS + 1), ERR_OK);
    cr_expect_eq(add_client(&f, LIMIT_CLIENTS + 2), ERR_FULL);
    cr_expect_eq(add_client(&f, 2), ERR_REFUSED, "a revoked key stays revoked");
}
