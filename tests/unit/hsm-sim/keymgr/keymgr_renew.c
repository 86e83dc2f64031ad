/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a CO login with KEYMGR_RENEW, as used after a recovery. The new ticket key is on disk
 * before the reply, and is used by the core and by members that join it. */
#include <criterion/criterion.h>
#include <string.h>

#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_renew, .timeout = 120);

#define FIRST "first-password"
#define OWN "password-of-owner"

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    uint8_t ticket[264]; /* issued before the renewal */
    uint64_t handle;     /* the session that `ticket` opened */
};

static void open_world(struct world *w)
{
    fixture_must_found(&w->c);
    fixture_must_keyring(&w->c, KEYMGR_IDENTITY_SINGLE, FIRST, &w->kr);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 6, FIRST, OWN, 0), ERR_OK);
    cr_assert_eq(fixture_login(&w->c, &w->kr, 6, OWN, w->ticket), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(&w->c, &w->kr, w->ticket, fixture_spki, &w->handle), ERR_OK);
    fixture_status(&w->c);
}

/* Checks that the old ticket has expired, and that a new login opens a session. */
static void expect_renewed(struct world *w)
{
    uint8_t fresh[264];
    uint64_t handle = 0;
    struct keymgr_keys keys;
    cr_expect_eq(keymgr_fixture_open(&w->c, &w->kr, w->ticket, fixture_spki, &handle),
                 ERR_TICKET_EXPIRED);
    cr_assert_eq(fixture_login(&w->c, &w->kr, 6, OWN, fresh), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(&w->c, &w->kr, fresh, fixture_spki, &handle), ERR_OK);
    cr_expect_eq(fixture_keys(&w->c, handle, &keys), ERR_OK);
}

Test(keymgr_renew, renewal_on_a_sealed_core_replaces_only_the_ticket_key)
{
    struct world w;
    struct keymgr_keys before, after;
    uint8_t fresh[264];
    uint64_t handle = 0;
    open_world(&w);
    const uint64_t version = w.c.status.lk_version;
    cr_assert_eq(fixture_keys(&w.c, w.handle, &before), ERR_OK);
    cr_assert_eq(fixture_restart(&w.c), ERR_OK);
    cr_assert_eq(fixture_renew(&w.c, 4, FIXTURE_CO, &handle), ERR_OK);
    cr_expect_eq(w.c.status.state, (unsigned)CORE_AUTHORIZED);
    cr_expect_eq(w.c.status.lk_version, version, "clients trust the login key that they know");
    expect_renewed(&w);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, fresh), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, fresh, fixture_spki, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, handle, &after), ERR_OK);
    cr_expect_arr_eq(before.bk, after.bk, 32, "blobs open as before");
    fixture_drop(&w.c);
}

Test(keymgr_renew, without_renewal_tickets_survive_a_restart)
{
    struct world w;
    uint64_t handle = 0;
    open_world(&w);
    cr_assert_eq(fixture_restart(&w.c), ERR_OK);
    cr_assert_eq(fixture_login_core(&w.c, 4, FIXTURE_CO, &handle), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    fixture_drop(&w.c);
}

/* This happens when the daemon is recovered while its core keeps running. */
Test(keymgr_renew, renewal_on_an_authorized_core_ends_all_sessions)
{
    struct world w;
    struct keymgr_keys keys;
    struct fixture_reply r;
    uint64_t handle = 0, po = 0;
    open_world(&w);
    cr_assert_eq(fixture_login_core(&w.c, 3, FIXTURE_PO, &po), ERR_OK);
    cr_assert_eq(fixture_renew(&w.c, 4, FIXTURE_CO, &handle), ERR_OK);
    cr_expect_eq(fixture_keys(&w.c, w.handle, &keys), ERR_LOGIN_REQUIRED);
    fixture_ask(&w.c, CORE_REFRESH, w.handle, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_LOGIN_REQUIRED, "it gets no ticket of the new key");
    fixture_ask(&w.c, CORE_INVITE_CREATE, po, 600, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_LOGIN_REQUIRED, "nor does a login to the core live on");
    expect_renewed(&w);
    fixture_drop(&w.c);
}

Test(keymgr_renew, a_renewed_ticket_key_survives_a_restart_and_can_be_renewed_again)
{
    struct world w;
    uint64_t handle = 0;
    open_world(&w);
    cr_assert_eq(fixture_renew(&w.c, 4, FIXTURE_CO, &handle), ERR_OK);
    cr_assert_eq(fixture_restart(&w.c), ERR_OK);
    cr_assert_eq(fixture_login_core(&w.c, 4, FIXTURE_CO, &handle), ERR_OK);
    expect_renewed(&w);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_OK);
    cr_assert_eq(fixture_renew(&w.c, 4, FIXTURE_CO, &handle), ERR_OK);
    expect_renewed(&w);
    fixture_drop(&w.c);
}

Test(keymgr_renew, only_the_co_with_the_correct_password_renews_the_ticket_key)
{
    struct world w;
    uint64_t handle = 0;
    open_world(&w);
    cr_expect_eq(fixture_renew(&w.c, 3, FIXTURE_PO, &handle), ERR_MALFORMED);
    cr_expect_eq(fixture_renew(&w.c, 1, FIXTURE_SO, &handle), ERR_MALFORMED);
    cr_expect_eq(fixture_renew(&w.c, 4, "wrong-password", &handle), ERR_PIN_INCORRECT);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_renew, a_joining_member_receives_the_renewed_ticket_key)
{
    struct world w;
    struct fixture j;
    uint8_t fresh[264];
    uint64_t handle = 0;
    open_world(&w);
    cr_assert_eq(fixture_renew(&w.c, 4, FIXTURE_CO, &handle), ERR_OK);
    fixture_init(&j);
    fixture_must_initialise(&j);
    fixture_must_join(&w.c, &j);
    cr_expect_eq(keymgr_fixture_open(&j, &w.kr, w.ticket, fixture_spki, &handle),
                 ERR_TICKET_EXPIRED);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, fresh), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&j, &w.kr, fresh, fixture_spki, &handle), ERR_OK);
    fixture_drop(&j);
    fixture_drop(&w.c);
}

/* A cloning run that began before the renewal could hand out the revoked ticket key. */
Test(keymgr_renew, renewing_the_ticket_key_aborts_a_join_in_progress)
{
    struct world w;
    struct fixture j;
    struct fixture_invite i;
    struct fixture_run r;
    uint64_t handle = 0;
    open_world(&w);
    fixture_init(&j);
    fixture_must_initialise(&j);
    fixture_must_invite(&w.c, 600, &i);
    cr_assert_eq(fixture_join_begin(&w.c, &j, &i, FIXTURE_DOMAIN, &r), ERR_OK);
    cr_assert_eq(fixture_m1(&w.c, CLONE_JOIN, &i, bytes_of(NULL, 0), &r), ERR_OK);
    cr_assert_eq(fixture_m2(&j, &r), ERR_OK);
    cr_assert_eq(fixture_renew(&w.c, 4, FIXTURE_CO, &handle), ERR_OK);
    cr_expect_neq(keymgr_fixture_check(&w.c, &r), ERR_OK);
    fixture_drop(&j);
    fixture_drop(&w.c);
}
