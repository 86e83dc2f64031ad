/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the delegation tokens that the PO or CO issues to an account: what they authorize, what
 * invalidates them, and what they never allow. */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/delegation.h"
#include "sks/delegation.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_delegate, .timeout = 120);

static uint8_t alice[LIMIT_ACCOUNT] = "alice";

/* Has the login `handle` issue a delegation token for alice. Fills `out` only on success. */
static struct fixture_reply delegate(struct fixture *c,
                                     uint64_t handle,
                                     uint64_t lifetime_s,
                                     uint8_t out[DELEGATION_SIZE])
{
    struct fixture_reply r;
    const struct bytes account = bytes_of(alice, sizeof alice);
    fixture_ask(c, CORE_DELEGATE, handle, lifetime_s, &account, 1, &r);
    if (r.error == ERR_OK) {
        cr_assert_eq(r.section[0].size, DELEGATION_SIZE);
        memcpy(out, r.section[0].data, DELEGATION_SIZE);
    }
    return r;
}

static enum err use(struct fixture *c,
                    unsigned role,
                    const uint8_t delegation[DELEGATION_SIZE],
                    const char *account,
                    uint64_t *handle)
{
    struct fixture_reply r;
    uint8_t name[LIMIT_ACCOUNT] = { 0 };
    memcpy(name, account, strlen(account));
    const struct bytes s[] = { bytes_of(delegation, DELEGATION_SIZE), bytes_of(name, sizeof name) };
    fixture_ask(c, CORE_DELEGATION_LOGIN, 0, role, s, 2, &r);
    *handle = r.number;
    return r.error;
}

static void open_delegation(struct fixture *c,
                            unsigned role,
                            const char *pin,
                            uint8_t delegation[DELEGATION_SIZE],
                            uint64_t *handle)
{
    uint64_t own = 0;
    fixture_must_found(c);
    cr_assert_eq(fixture_login_core(c, role, pin, &own), ERR_OK);
    cr_assert_eq(delegate(c, own, 3600, delegation).error, ERR_OK);
    cr_assert_eq(use(c, role, delegation, "alice", handle), ERR_OK);
}

Test(keymgr_delegate, a_delegation_token_works_only_for_its_account_and_role)
{
    struct fixture c;
    uint8_t delegation[DELEGATION_SIZE];
    uint64_t handle = 0;
    open_delegation(&c, ROLE_PO, FIXTURE_PO, delegation, &handle);
    struct fixture_reply r;
    fixture_ask(&c, CORE_SYS_KEY, handle, KEYMGR_SYS_CLIENT, NULL, 0, &r); /* CA key access */
    cr_expect(r.error == ERR_OK || r.error == ERR_PROTOCOL || r.error == ERR_UNSUPPORTED);
    cr_expect_eq(use(&c, ROLE_PO, delegation, "bob", &handle), ERR_IDENTITY);
    cr_expect_eq(use(&c, ROLE_CO, delegation, "alice", &handle), ERR_ROLE);
    delegation[100] ^= 1;
    cr_expect_neq(use(&c, ROLE_PO, delegation, "alice", &handle), ERR_OK);
}

Test(keymgr_delegate, a_delegation_token_cannot_create_credentials_that_outlast_it)
{
    struct fixture c;
    uint8_t delegation[DELEGATION_SIZE], again[DELEGATION_SIZE];
    uint64_t handle = 0;
    struct fixture_reply r;
    open_delegation(&c, ROLE_PO, FIXTURE_PO, delegation, &handle);
    cr_expect_eq(delegate(&c, handle, 60, again).error, ERR_ROLE);
    fixture_ask(&c, CORE_INVITE_CREATE, handle, 60, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_ROLE);
    fixture_ask(&c, CORE_ROLE_RESET, handle, 0, NULL, 0, &r);
    cr_expect_neq(r.error, ERR_OK);
    const struct bytes shares[] = { bytes_of(c.membership, c.membership_size),
                                    bytes_of(alice, LIMIT_LABEL) };
    fixture_ask(&c, CORE_RECOVERY_KEY, handle, 1, shares, 2, &r);
    cr_expect_eq(r.error, ERR_ROLE);
}

Test(keymgr_delegate, a_delegation_token_expires_and_has_a_maximum_lifetime)
{
    struct fixture c;
    uint8_t delegation[DELEGATION_SIZE];
    uint64_t handle = 0;
    open_delegation(&c, ROLE_CO, FIXTURE_CO, delegation, &handle);
    c.wall_s += 3599;
    cr_expect_eq(use(&c, ROLE_CO, delegation, "alice", &handle), ERR_OK);
    c.wall_s += 1;
    cr_expect_eq(use(&c, ROLE_CO, delegation, "alice", &handle), ERR_TICKET_EXPIRED);
    uint64_t own = 0;
    cr_assert_eq(fixture_login_core(&c, ROLE_CO, FIXTURE_CO, &own), ERR_OK);
    cr_expect_eq(delegate(&c, own, (uint64_t)LIMIT_DELEGATE_S + 1, delegation).error, ERR_REFUSED);
}

Test(keymgr_delegate, changing_the_po_password_invalidates_its_delegation_tokens)
{
    struct fixture c;
    uint8_t delegation[DELEGATION_SIZE], name[LIMIT_ACCOUNT] = "alice";
    uint64_t handle = 0;
    struct fixture_reply r;
    open_delegation(&c, ROLE_PO, FIXTURE_PO, delegation, &handle);
    cr_assert_eq(fixture_own_password(&c, ROLE_PO, FIXTURE_PO, "another-password", 0), ERR_OK);
    const struct bytes s[] = { bytes_of(delegation, sizeof delegation), bytes_of(name, sizeof name),
                               bytes_of(c.record, c.record_size) };
    fixture_ask(&c, CORE_DELEGATION_LOGIN, 0, ROLE_PO, s, 3, &r);
    cr_expect_eq(r.error, ERR_TICKET_EXPIRED);
}

Test(keymgr_delegate, delegation_token_text_round_trips_and_other_text_is_rejected)
{
    uint8_t delegation[DELEGATION_SIZE], back[DELEGATION_SIZE];
    char text[DELEGATION_TEXT];
    for (unsigned i = 0; i < sizeof delegation; i++) {
        delegation[i] = (uint8_t)(7 * i);
    }
    (void)delegation_text(delegation, text);
    cr_assert(delegation_from_text(bytes_of_text(text), back));
    cr_expect_eq(memcmp(delegation, back, sizeof delegation), 0);
    text[9] = ' ';
    cr_expect_not(delegation_from_text(bytes_of_text(text), back));
    cr_expect_not(delegation_from_text(bytes_of_text("rkl_password"), back));
}
