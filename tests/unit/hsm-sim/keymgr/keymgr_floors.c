/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a core that has served thousands of keyrings: its journal and its cache of annexes. */
#include <criterion/criterion.h>

#include "hsm-sim/core/state/annexes.h"
#include "hsm-sim/core/state/memory.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_floors, .timeout = 120);

#define FIRST "first-password"
#define OWN "password-of-owner"
#define JOURNALED 4096u /* floors that make a state large enough for a journal */

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    uint8_t ticket[264];
};

static void open_world(struct world *w)
{
    fixture_must_found(&w->c);
    fixture_must_keyring(&w->c, KEYMGR_IDENTITY_SINGLE, FIRST, &w->kr);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 6, FIRST, OWN, 0), ERR_OK);
    cr_assert_eq(fixture_login(&w->c, &w->kr, 6, OWN, w->ticket), ERR_OK);
}

/* Gives the core floors for further keyrings, each with an annex of this size. */
static void add_keyrings(struct world *w, unsigned count, size_t annex_size)
{
    static struct record r;
    struct keymgr *k = w->c.keymgr;
    r.annex.size = annex_size;
    for (unsigned i = 1; i <= count; i++) {
        put_u32(r.owner_id, i);
        cr_assert_eq(keymgr_annex_keep(k, keymgr_floor_use(&k->state, r.owner_id), &r), ERR_OK);
    }
}

Test(keymgr_floors, failures_and_record_versions_survive_a_restart_in_the_journal)
{
    struct world w;
    struct core_role role;
    uint64_t handle = 0;
    open_world(&w);
    add_keyrings(&w, JOURNALED, 0);
    cr_assert_eq(keymgr_store(w.c.keymgr), ERR_OK);
    const struct keymgr_fixture_keyring before = w.kr;
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, OWN, "another-password", 0), ERR_OK);
    const uint64_t sequence = w.c.keymgr->slots.sequence;
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_PIN_INCORRECT);
    cr_expect_eq(fixture_login_core(&w.c, RECORD_PO, OWN, &handle), ERR_PIN_INCORRECT);
    cr_expect_eq(w.c.keymgr->slots.sequence, sequence, "no login wrote the whole state");
    cr_assert_eq(fixture_restart(&w.c), ERR_OK);
    cr_assert_eq(fixture_login_core(&w.c, RECORD_CO, FIXTURE_CO, &handle), ERR_OK);
    cr_expect_eq(w.c.keymgr->state.floors.count, JOURNALED + 1);
    cr_expect_eq(fixture_login(&w.c, &before, 6, OWN, w.ticket), ERR_REFUSED);
    cr_assert_eq(fixture_role(&w.c, &w.kr, 6, &role), ERR_OK);
    cr_expect_eq(role.failures, 1);
    fixture_own_role(&w.c, RECORD_PO, &role);
    cr_expect_eq(role.failures, 1);
    fixture_drop(&w.c);
}

Test(keymgr_floors, a_session_whose_annex_was_evicted_must_be_opened_again)
{
    struct world w;
    struct bytes section;
    const struct keymgr_handle h = { .annex = ANNEX_BIT(ANNEX_DOMAINS),
                                     .ticket.keyring_id = { 1 } };
    open_world(&w);
    add_keyrings(&w, LIMIT_ANNEX_CACHE / LIMIT_ANNEX + 1, LIMIT_ANNEX);
    const struct keymgr_floors *t = &w.c.keymgr->state.floors;
    cr_expect_leq(t->annex_bytes, LIMIT_ANNEX_CACHE);
    cr_expect_eq(keymgr_floors_at(t, 1)->annex.size, 0);
    cr_expect_eq(keymgr_floors_at(t, 2)->annex.size, LIMIT_ANNEX);
    cr_expect_eq(keymgr_annex_of(w.c.keymgr, &h, ANNEX_DOMAINS, &section), ERR_LOGIN_REQUIRED);
    fixture_drop(&w.c);
}
