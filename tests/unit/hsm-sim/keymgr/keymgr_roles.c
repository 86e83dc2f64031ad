/* SPDX-License-Identifier: Apache-2.0 */
/* Tests roles in a core: creation, reset, removal, lockout and delay; the passwords of the core's
 * own roles; and zeroization. A refused request changes nothing. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "proto/policy.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

TestSuite(keymgr_roles, .timeout = 120);

#define FIRST "first-password"
#define SO "password-of-krso"
#define CO "password-of-krco"
#define WRONG "wrong-password"
#define END KEYMGR_END_SESSIONS

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    uint64_t so, co; /* login handles */
};

static void open_core(struct world *w)
{
    fixture_must_found(&w->c);
}

/* Creates a dual-identity keyring, changes the KRSO's first password and logs the KRSO in. */
static void open_dual(struct world *w, bool reset)
{
    open_core(w);
    keymgr_test_policy(w->c.keymgr, POLICY_HSM_SO_RESET, reset ? 1 : 0);
    fixture_must_keyring(&w->c, KEYMGR_IDENTITY_DUAL, FIRST, &w->kr);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 5, FIRST, SO, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w->c, &w->kr, 5, SO, &w->so), ERR_OK);
}

/* Like open_dual, and also creates the KRCO, changes its first password and logs it in. */
static void open_both(struct world *w, bool reset)
{
    open_dual(w, reset);
    cr_assert_eq(fixture_role_set(&w->c, &w->kr, w->so, 6, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 6, FIRST, CO, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w->c, &w->kr, 6, CO, &w->co), ERR_OK);
}

static void open_single(struct world *w)
{
    open_core(w);
    fixture_must_keyring(&w->c, KEYMGR_IDENTITY_SINGLE, FIRST, &w->kr);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 6, FIRST, CO, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w->c, &w->kr, 6, CO, &w->co), ERR_OK);
}

static enum err login(struct world *w, unsigned role, const char *pin)
{
    uint8_t ticket[264];
    return fixture_login(&w->c, &w->kr, role, pin, ticket);
}

static bool has_key(struct world *w, uint64_t handle)
{
    struct keymgr_keys keys;
    cr_assert_eq(fixture_keys(&w->c, handle, &keys), ERR_OK);
    return keys.has_bk == 1;
}

/* -- dual identity ------------------------------------------------------------- */

Test(keymgr_roles, in_dual_identity_the_krso_is_made_first_and_makes_the_krco)
{
    struct world w;
    struct core_role r;
    open_core(&w);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_DUAL, FIRST, &w.kr);
    cr_expect_eq(fixture_role(&w.c, &w.kr, 6, &r), ERR_NOTFOUND);
    cr_expect_eq(login(&w, 6, FIRST), ERR_NOTFOUND);
    cr_expect_eq(login(&w, 5, FIRST), ERR_PIN_MUST_CHANGE);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 5, FIRST, SO, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 5, SO, &w.so), ERR_OK);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.so, 6, FIRST, 0), ERR_OK);
    cr_expect_eq(login(&w, 6, FIRST), ERR_PIN_MUST_CHANGE, "HSM policy 21");
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, FIRST, CO, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, CO, &w.co), ERR_OK);
    cr_expect(has_key(&w, w.co));
    cr_expect_not(has_key(&w, w.so));
    cr_expect_eq(login(&w, 6, SO), ERR_PIN_INCORRECT);
    cr_expect_eq(login(&w, 5, SO), ERR_OK, "its own count");
    fixture_drop(&w.c);
}

Test(keymgr_roles, a_krso_created_without_policy_15_can_never_reset_the_krco)
{
    struct world w;
    struct core_role r;
    open_both(&w, false);
    const struct keymgr_fixture_keyring before = w.kr;
    cr_assert_eq(fixture_role(&w.c, &w.kr, 6, &r), ERR_OK);
    cr_expect_eq(r.flags & CORE_ROLE_RESETTABLE, 0);
    cr_expect_eq(fixture_role_set(&w.c, &w.kr, w.so, 6, "reset-password", 0), ERR_REFUSED);
    keymgr_test_policy(w.c.keymgr, POLICY_HSM_SO_RESET, 1);
    cr_expect_eq(fixture_role_set(&w.c, &w.kr, w.so, 6, "reset-password", 0), ERR_REFUSED);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 5, SO, "krso-password-2", 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 5, "krso-password-2", &w.so), ERR_OK);
    cr_expect_eq(fixture_role_set(&w.c, &w.kr, w.so, 6, "reset-password", 0), ERR_REFUSED,
                 "a change of its password gives it no wrap");
    cr_expect_eq(login(&w, 6, CO), ERR_OK);
    (void)before;
    fixture_drop(&w.c);
}

Test(keymgr_roles, with_policy_15_the_krso_resets_a_locked_krco_and_the_keys_survive)
{
    struct world w;
    struct core_role r;
    struct keymgr_keys before, after;
    open_both(&w, true);
    fixture_must_policy(&w.c, &w.kr, POLICY_DELAY_LOCKOUT, 0);
    cr_assert_eq(fixture_keys(&w.c, w.co, &before), ERR_OK);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_expect_eq(login(&w, 6, WRONG), ERR_PIN_INCORRECT);
    }
    cr_expect_eq(login(&w, 6, CO), ERR_PIN_LOCKED);
    cr_assert_eq(fixture_role(&w.c, &w.kr, 6, &r), ERR_OK);
    cr_expect_eq(r.flags, CORE_ROLE_EXISTS | CORE_ROLE_LOCKED | CORE_ROLE_RESETTABLE);
    keymgr_test_policy(w.c.keymgr, POLICY_HSM_SO_RESET, 0);
    cr_expect_eq(fixture_role_set(&w.c, &w.kr, w.so, 6, "reset-password", END), ERR_REFUSED);
    keymgr_test_policy(w.c.keymgr, POLICY_HSM_SO_RESET, 1);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.so, 6, "reset-password", END), ERR_OK);
    cr_expect_eq(login(&w, 6, "reset-password"), ERR_PIN_MUST_CHANGE);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, "reset-password", "krco-password-2", 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, "krco-password-2", &w.co), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, w.co, &after), ERR_OK);
    cr_expect_arr_eq(before.bk, after.bk, 32);
    cr_expect_eq(fixture_keys(&w.c, w.so, &after), ERR_LOGIN_REQUIRED, "the epoch ended it");
    fixture_drop(&w.c);
}

Test(keymgr_roles, in_single_identity_mode_the_password_can_be_changed_but_not_reset)
{
    struct world w;
    uint64_t so = 0;
    open_single(&w);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 5, CO, &so), ERR_OK);
    cr_expect_eq(fixture_role_set(&w.c, &w.kr, so, 6, "reset-password", 0), ERR_REFUSED);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 5, CO, "changed-password", 0), ERR_OK);
    cr_expect_eq(login(&w, 6, "changed-password"), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_roles, first_passwords_are_usable_if_policy_21_does_not_force_a_change)
{
    struct world w;
    open_core(&w);
    keymgr_test_policy(w.c.keymgr, POLICY_HSM_FORCE_CHANGE, 0);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_SINGLE, FIRST, &w.kr);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, FIRST, &w.co), ERR_OK);
    cr_expect(has_key(&w, w.co));
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.co, 8, "cu-password", 0), ERR_OK);
    cr_expect_eq(login(&w, 8, "cu-password"), ERR_OK);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_DUAL, FIRST, &w.kr);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 5, FIRST, &w.so), ERR_OK);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.so, 6, CO, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, CO, &w.co), ERR_OK);
    cr_expect(has_key(&w, w.co));
    fixture_drop(&w.c);
}

/* -- LCO and CU ------------------------------------------------------------------ */

Test(keymgr_roles, only_the_krco_creates_the_lco_and_cu_and_they_share_its_blob_key)
{
    struct world w;
    struct keymgr_keys co, cu;
    uint64_t handle = 0;
    open_both(&w, false);
    cr_assert_eq(fixture_keys(&w.c, w.co, &co), ERR_OK);
    for (unsigned role = 7; role <= 8; role++) {
        cr_expect_eq(fixture_role_set(&w.c, &w.kr, w.so, role, FIRST, 0), ERR_ROLE);
        cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.co, role, FIRST, 0), ERR_OK);
        cr_expect_eq(login(&w, role, FIRST), ERR_PIN_MUST_CHANGE);
        cr_assert_eq(fixture_password(&w.c, &w.kr, role, FIRST, "own-password", 0), ERR_OK);
        cr_assert_eq(fixture_handle(&w.c, &w.kr, role, "own-password", &handle), ERR_OK);
        cr_assert_eq(fixture_keys(&w.c, handle, &cu), ERR_OK);
        cr_expect_eq(cu.role, role);
        cr_expect_arr_eq(co.bk, cu.bk, 32);
        for (unsigned other = 5; other <= 8; other++) {
            cr_expect_eq(fixture_role_set(&w.c, &w.kr, handle, other, FIRST, 0), ERR_ROLE);
            cr_expect_eq(fixture_role_remove(&w.c, &w.kr, handle, other), ERR_ROLE);
        }
    }
    for (unsigned role = 0; role <= 6; role++) {
        cr_expect_eq(fixture_role_set(&w.c, &w.kr, w.co, role, FIRST, 0), ERR_ROLE, "%u", role);
        cr_expect_eq(fixture_role_remove(&w.c, &w.kr, w.co, role), ERR_ROLE, "%u", role);
    }
    fixture_drop(&w.c);
}

Test(keymgr_roles, a_lockout_affects_only_one_role_and_a_password_reset_lifts_it)
{
    struct world w;
    open_both(&w, false);
    fixture_must_policy(&w.c, &w.kr, POLICY_DELAY_LOCKOUT, 0);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.co, 8, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.co, 7, FIRST, 0), ERR_OK);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_expect_eq(fixture_password(&w.c, &w.kr, 8, WRONG, "own-password", 0), ERR_PIN_INCORRECT);
    }
    cr_expect_eq(fixture_password(&w.c, &w.kr, 8, FIRST, "own-password", 0), ERR_PIN_LOCKED);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 7, FIRST, "own-password", 0), ERR_OK);
    cr_expect_eq(login(&w, 6, CO), ERR_OK);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.co, 8, "second-password", 0), ERR_OK);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 8, "second-password", "own-password", 0), ERR_OK);
    cr_expect_eq(login(&w, 8, "own-password"), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_roles, tickets_of_a_removed_role_stay_invalid_when_it_is_recreated)
{
    struct world w;
    struct fixture_reply r;
    struct keymgr_keys keys;
    uint8_t ticket[264];
    uint64_t handle = 0, again = 0;
    open_both(&w, false);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.co, 8, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 8, FIRST, "own-password", 0), ERR_OK);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 8, "own-password", ticket), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, ticket, fixture_spki, &handle), ERR_OK);
    cr_assert_eq(fixture_role_remove(&w.c, &w.kr, w.co, 8), ERR_OK);
    const struct bytes s[] = { bytes_of(w.kr.record, w.kr.size) };
    fixture_ask(&w.c, CORE_RECORD_SEEN, 0, 0, s, 1, &r);
    cr_expect_eq(r.error, ERR_OK);
    cr_expect_eq(fixture_keys(&w.c, handle, &keys), ERR_LOGIN_REQUIRED);
    cr_expect_eq(login(&w, 8, "own-password"), ERR_NOTFOUND);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, ticket, fixture_spki, &again),
                 ERR_TICKET_EXPIRED);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, CO, &w.co), ERR_OK);
    cr_expect_eq(fixture_role_remove(&w.c, &w.kr, w.co, 8), ERR_NOTFOUND);
    cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.co, 8, FIRST, 0), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, ticket, fixture_spki, &again),
                 ERR_TICKET_EXPIRED);
    fixture_drop(&w.c);
}

/* -- envelopes and password rules ---------------------------------------------------- */

Test(keymgr_roles, a_new_password_is_bound_to_its_login_keyring_role_client_and_record)
{
    static const uint8_t strange[32] = "another login's secret of 32 byt";
    struct world w;
    struct keymgr_fixture_keyring other;
    struct fixture_envelope e;
    struct fixture_reply r;
    open_both(&w, false);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_DUAL, FIRST, &other);
    for (unsigned i = 0; i < 5; i++) {
        const struct fixture_pin p = { .by_lk = true,
                                       .command = 3,
                                       .role = i == 1 ? 7 : 8,
                                       .kr_id = i == 2 ? other.id : w.kr.id,
                                       .client_spki = i == 3 ? strange : fixture_spki,
                                       .new_pin = FIRST,
                                       .ts = i == 0 ? strange : fixture_ts };
        const struct keymgr_fixture_keyring *kr = i == 4 ? &other : &w.kr;
        fixture_seal(&w.c, &p, &e);
        const struct bytes s[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593),
                                   bytes_of(kr->record, kr->size) };
        fixture_ask(&w.c, CORE_KEYRING_ROLE_SET, w.co, 8, s, 3, &r);
        cr_expect_eq(r.error, ERR_REFUSED, "%u", i);
    }
    cr_expect_eq(fixture_role_set(&w.c, &w.kr, w.co, 8, FIRST, 0), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_roles, a_password_outside_the_length_policy_is_refused_and_costs_no_attempt)
{
    struct world w;
    struct core_role r;
    open_both(&w, false);
    fixture_must_policy(&w.c, &w.kr, POLICY_PIN_MIN, 12);
    fixture_must_policy(&w.c, &w.kr, POLICY_PIN_MAX, 16);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 6, CO, "11 bytes!!!", 0), ERR_PIN_LENGTH);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 6, CO, "17 bytes!!!!!!!!!", 0), ERR_PIN_LENGTH);
    cr_expect_eq(fixture_role_set(&w.c, &w.kr, w.co, 8, "11 bytes!!!", 0), ERR_PIN_LENGTH);
    cr_assert_eq(fixture_role(&w.c, &w.kr, 6, &r), ERR_OK);
    cr_expect_eq(r.failures, 0);
    cr_expect_eq(fixture_role_set(&w.c, &w.kr, w.co, 8, "12 bytes!!!!", 0), ERR_OK);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 6, CO, "16 bytes!!!!!!!!", 0), ERR_OK);
    fixture_drop(&w.c);
}

/* -- failed login counters -- */

Test(keymgr_roles, policy_20_lowers_the_attempt_limit_shared_by_krso_and_krco)
{
    struct world w;
    struct core_role r;
    open_single(&w);
    fixture_must_policy(&w.c, &w.kr, POLICY_DELAY_LOCKOUT, 0);
    fixture_must_policy(&w.c, &w.kr, POLICY_MAX_FAILED, 3);
    cr_expect_eq(login(&w, 6, WRONG), ERR_PIN_INCORRECT);
    cr_expect_eq(login(&w, 5, WRONG), ERR_PIN_INCORRECT, "one password, one count");
    cr_assert_eq(fixture_role(&w.c, &w.kr, 5, &r), ERR_OK);
    cr_expect_eq(r.failures, 2);
    cr_expect_eq(r.max_failures, 3);
    cr_expect_eq(login(&w, 6, WRONG), ERR_PIN_INCORRECT);
    cr_expect_eq(login(&w, 6, CO), ERR_PIN_LOCKED);
    cr_expect_eq(login(&w, 5, CO), ERR_PIN_LOCKED);
    fixture_drop(&w.c);
}

Test(keymgr_roles, by_default_ten_wrong_passwords_delay_logins_but_do_not_lock)
{
    struct world w;
    open_single(&w);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_expect_eq(login(&w, 6, WRONG), ERR_PIN_INCORRECT);
    }
    cr_expect_eq(login(&w, 6, CO), ERR_PIN_WAIT);
    w.c.wall_s += LIMIT_DELAY_FIRST_S;
    cr_expect_eq(login(&w, 6, CO), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_roles, with_delay_lockout_each_further_failure_lengthens_the_delay)
{
    struct world w;
    struct core_role r;
    uint64_t waited = 0;
    open_single(&w);
    fixture_must_policy(&w.c, &w.kr, POLICY_DELAY_LOCKOUT, 1);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_expect_eq(login(&w, 6, WRONG), ERR_PIN_INCORRECT);
    }
    for (unsigned i = 0; i < 12; i++) {
        cr_expect_eq(login(&w, 6, CO), ERR_PIN_WAIT);
        cr_assert_eq(fixture_role(&w.c, &w.kr, 6, &r), ERR_OK);
        cr_expect_eq(r.flags & CORE_ROLE_LOCKED, 0);
        cr_expect_eq(r.wait_s, role_delay_s(i));
        w.c.wall_s += r.wait_s - 1;
        cr_expect_eq(login(&w, 6, CO), ERR_PIN_WAIT, "not a second before");
        cr_assert_eq(fixture_restart(&w.c), ERR_OK);
        cr_assert_eq(fixture_login_core(&w.c, 4, FIXTURE_CO, &w.so), ERR_OK);
        cr_expect_eq(login(&w, 6, CO), ERR_PIN_WAIT, "a restart does not shorten it");
        w.c.wall_s += 1;
        cr_expect_eq(login(&w, 6, WRONG), ERR_PIN_INCORRECT);
        cr_expect_geq(r.wait_s, waited);
        cr_expect_leq(r.wait_s, LIMIT_DELAY_LAST_S);
        waited = r.wait_s;
    }
    w.c.wall_s += LIMIT_DELAY_LAST_S;
    cr_expect_eq(login(&w, 6, CO), ERR_OK);
    cr_expect_eq(login(&w, 6, WRONG), ERR_PIN_INCORRECT, "and the count is new");
    cr_expect_eq(login(&w, 6, CO), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_roles, keyring_policy_15_delays_logins_from_the_first_failure)
{
    struct world w;
    open_single(&w);
    fixture_must_policy(&w.c, &w.kr, POLICY_IGNORE_FAILED, 1);
    cr_expect_eq(login(&w, 6, WRONG), ERR_PIN_INCORRECT);
    cr_expect_eq(login(&w, 6, CO), ERR_PIN_WAIT);
    w.c.wall_s += LIMIT_DELAY_FIRST_S;
    cr_expect_eq(login(&w, 6, CO), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_roles, setting_the_clock_back_neither_ends_nor_extends_a_login_delay)
{
    struct world w;
    struct core_role r;
    open_single(&w);
    fixture_must_policy(&w.c, &w.kr, POLICY_IGNORE_FAILED, 1);
    cr_expect_eq(login(&w, 6, WRONG), ERR_PIN_INCORRECT);
    w.c.wall_s -= 200;
    cr_expect_eq(login(&w, 6, CO), ERR_PIN_WAIT);
    cr_assert_eq(fixture_role(&w.c, &w.kr, 6, &r), ERR_OK);
    cr_expect_leq(r.wait_s, LIMIT_DELAY_FIRST_S);
    fixture_drop(&w.c);
}

/* -- the core's own roles ----------------------------------------------------------------- */

static enum err auditor_init(struct fixture *c, const char *pin)
{
    struct fixture_envelope e;
    struct fixture_reply r;
    fixture_status(c);
    const struct fixture_pin p = {
        .command = 3, .role = 2, .kr_id = c->status.core_id, .new_pin = pin
    };
    fixture_seal(c, &p, &e);
    const struct bytes s[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) };
    fixture_ask(c, CORE_AUDITOR_INIT, 0, 0, s, 2, &r);
    return r.error;
}

Test(keymgr_roles, the_auditor_is_created_once_without_the_so_and_locks_for_ten_minutes)
{
    struct fixture c;
    struct fixture_reply r;
    uint64_t handle = 0;
    fixture_init(&c);
    fixture_must_initialise(&c);
    cr_expect_eq(fixture_login_core(&c, 2, "auditor-password", &handle), ERR_NOTFOUND);
    cr_expect_eq(auditor_init(&c, "short"), ERR_PIN_LENGTH);
    cr_assert_eq(auditor_init(&c, "auditor-password"), ERR_OK);
    cr_expect_eq(auditor_init(&c, "another-password"), ERR_EXISTS);
    cr_assert_eq(fixture_login_core(&c, 2, "auditor-password", &handle), ERR_OK);
    fixture_ask(&c, CORE_LOG_STATUS, handle, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_OK);
    cr_expect_gt(r.number, 0);
    fixture_ask(&c, CORE_ZEROIZE, handle, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_ROLE);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_expect_eq(fixture_login_core(&c, 2, WRONG, &handle), ERR_PIN_INCORRECT);
        cr_assert_eq(fixture_restart(&c), ERR_OK);
    }
    cr_expect_eq(fixture_login_core(&c, 2, "auditor-password", &handle), ERR_PIN_WAIT);
    c.wall_s += LIMIT_AUDITOR_LOCK_S - 1;
    cr_expect_eq(fixture_login_core(&c, 2, "auditor-password", &handle), ERR_PIN_WAIT);
    c.wall_s += 1;
    for (unsigned i = 0; i + 1 < LIMIT_MAX_FAIL; i++) {
        cr_expect_eq(fixture_login_core(&c, 2, WRONG, &handle), ERR_PIN_INCORRECT,
                     "nine new tries");
    }
    cr_expect_eq(fixture_login_core(&c, 2, "auditor-password", &handle), ERR_OK);
    cr_expect_eq(fixture_own_password(&c, 2, "auditor-password", "auditor-password", 0),
                 ERR_REFUSED);
    cr_expect_eq(fixture_own_password(&c, 2, "auditor-password", "auditor-second", 0), ERR_OK);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_expect_eq(fixture_login_core(&c, 2, "auditor-second", &handle), ERR_OK);
    fixture_drop(&c);
}

Test(keymgr_roles, the_hsm_so_changes_its_password_and_a_wrong_old_one_counts)
{
    struct fixture c;
    struct core_role r;
    uint64_t handle = 0, kept = 0;
    fixture_init(&c);
    fixture_must_initialise(&c);
    cr_assert_eq(fixture_login_core(&c, 1, FIXTURE_SO, &kept), ERR_OK);
    cr_expect_eq(fixture_own_password(&c, 1, WRONG, "so-second-password", 0), ERR_PIN_INCORRECT);
    cr_expect_eq(fixture_own_password(&c, 1, FIXTURE_SO, "short", 0), ERR_PIN_LENGTH);
    cr_expect_eq(fixture_own_password(&c, 1, WRONG, "so-second-password", 0), ERR_PIN_INCORRECT);
    fixture_own_role(&c, 1, &r);
    cr_expect_eq(r.failures, 2);
    cr_expect_eq(r.max_failures, 3);
    cr_expect_eq(r.flags, CORE_ROLE_EXISTS);
    cr_expect_eq(fixture_own_password(&c, 1, FIXTURE_SO, "so-second-password", END), ERR_OK);
    struct fixture_reply reply;
    fixture_ask(&c, CORE_LOG_STATUS, kept, 0, NULL, 0, &reply);
    cr_expect_eq(reply.error, ERR_LOGIN_REQUIRED, "its login ended");
    cr_expect_eq(fixture_login_core(&c, 1, FIXTURE_SO, &handle), ERR_PIN_INCORRECT);
    cr_expect_eq(fixture_login_core(&c, 1, "so-second-password", &handle), ERR_OK);
    fixture_own_role(&c, 1, &r);
    cr_expect_eq(r.failures, 0);
    fixture_drop(&c);
}

Test(keymgr_roles, zeroize_needs_confirmation_and_keeps_policies_unlike_a_factory_reset)
{
    struct fixture c;
    struct fixture_reply r;
    uint8_t id[16];
    uint64_t handle = 0;
    for (unsigned round = 0; round < 2; round++) {
        const char *confirmation = round == 0 ? KEYMGR_ZEROIZE_CONFIRM : KEYMGR_FACTORY_CONFIRM;
        fixture_must_found(&c);
        keymgr_test_policy(c.keymgr, POLICY_HSM_LUNA_LOCKOUT, 1);
        memcpy(id, c.status.core_id, 16);
        cr_assert_eq(fixture_login_core(&c, 1, FIXTURE_SO, &handle), ERR_OK);
        const struct bytes bad[] = { bytes_of_text(round == 0 ? KEYMGR_FACTORY_CONFIRM : "") };
        fixture_ask(&c, CORE_ZEROIZE, handle, round, bad, 1, &r);
        cr_expect_eq(r.error, ERR_CONFIRM);
        const struct bytes good[] = { bytes_of_text(confirmation) };
        fixture_ask(&c, CORE_ZEROIZE, handle, round, good, 1, &r);
        cr_expect_eq(r.error, ERR_OK);
        cr_assert_eq(fixture_restart(&c), ERR_OK);
        cr_expect_eq(c.status.state, (unsigned)CORE_UNINITIALISED);
        cr_expect_arr_neq(c.status.core_id, id, 16);
        fixture_must_initialise(&c);
        fixture_must_create(&c);
        for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
            cr_expect_eq(fixture_login_core(&c, 4, WRONG, &handle), ERR_PIN_INCORRECT);
        }
        cr_expect_eq(fixture_login_core(&c, 4, FIXTURE_CO, &handle),
                     round == 0 ? ERR_PIN_LOCKED : ERR_PIN_WAIT, "policy 58 is kept by zeroize");
        fixture_drop(&c);
    }
}

Test(keymgr_roles, ten_wrong_po_passwords_delay_or_with_luna_lockout_zeroize_the_partition)
{
    struct fixture c;
    uint64_t handle = 0;
    fixture_must_found(&c);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_expect_eq(fixture_login_core(&c, 3, WRONG, &handle), ERR_PIN_INCORRECT);
    }
    cr_expect_eq(fixture_login_core(&c, 3, FIXTURE_PO, &handle), ERR_PIN_WAIT);
    c.wall_s += LIMIT_DELAY_FIRST_S;
    cr_expect_eq(fixture_login_core(&c, 3, FIXTURE_PO, &handle), ERR_OK);
    keymgr_test_policy(c.keymgr, POLICY_HSM_LUNA_LOCKOUT, 1);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        fixture_status(&c);
        cr_expect_eq(c.status.state, (unsigned)CORE_AUTHORIZED);
        cr_expect_eq(fixture_login_core(&c, 3, WRONG, &handle), ERR_PIN_INCORRECT);
    }
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_expect_eq(c.status.erasure, CORE_ERASURE_PO_LOGINS);
    cr_expect_eq(c.status.state, (unsigned)CORE_INITIALISED);
    cr_expect_eq(fixture_login_core(&c, 1, FIXTURE_SO, &handle), ERR_OK, "the HSM SO stays");
    fixture_drop(&c);
}

Test(keymgr_roles, a_co_password_change_applies_once_a_member_sees_the_new_record)
{
    struct fixture a, b;
    uint64_t handle = 0;
    fixture_init(&a);
    fixture_init(&b);
    fixture_must_initialise(&a);
    fixture_must_initialise(&b);
    fixture_must_create(&a);
    fixture_must_join(&a, &b);
    cr_assert_eq(fixture_own_password(&a, 4, FIXTURE_CO, "co-second-password", 0), ERR_OK);
    cr_expect_eq(fixture_login_core(&a, 4, FIXTURE_CO, &handle), ERR_PIN_INCORRECT);
    /* A member that has not seen the new record still accepts the old password after a restart. */
    cr_assert_eq(fixture_restart(&b), ERR_OK);
    cr_expect_eq(fixture_login_core(&b, 4, FIXTURE_CO, &handle), ERR_OK);
    memcpy(b.record, a.record, a.record_size);
    b.record_size = a.record_size;
    cr_assert_eq(fixture_record_seen(&b), ERR_OK);
    cr_expect_eq(fixture_login_core(&b, 4, FIXTURE_CO, &handle), ERR_PIN_INCORRECT);
    cr_assert_eq(fixture_restart(&b), ERR_OK);
    b.record_size = 0;
    cr_expect_eq(fixture_login_core(&b, 4, FIXTURE_CO, &handle), ERR_PIN_INCORRECT,
                 "also at a cold start");
    cr_expect_eq(fixture_login_core(&b, 4, "co-second-password", &handle), ERR_OK);
    fixture_drop(&a);
    fixture_drop(&b);
}

static enum err reset_co(struct fixture *c, uint64_t handle, const char *pin)
{
    struct fixture_envelope e;
    struct fixture_reply r;
    fixture_status(c);
    const struct fixture_pin p = {
        .command = 3, .role = 4, .kr_id = c->status.cluster_id, .new_pin = pin, .ts = fixture_ts
    };
    fixture_seal(c, &p, &e);
    const struct bytes s[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593),
                               bytes_of(c->record, c->record_size) };
    fixture_ask(c, CORE_ROLE_RESET, handle, 0, s, 3, &r);
    if (r.error == ERR_OK) {
        c->record_size = r.section[0].size;
        memcpy(c->record, r.section[0].data, c->record_size);
        return fixture_record_seen(c);
    }
    return r.error;
}

Test(keymgr_roles, the_po_resets_a_locked_co_only_if_policy_15_was_on_at_cluster_creation)
{
    for (unsigned on = 0; on < 2; on++) {
        struct fixture c;
        struct core_role r;
        uint64_t handle = 0, po = 0;
        fixture_init(&c);
        fixture_must_initialise(&c);
        keymgr_test_policy(c.keymgr, POLICY_HSM_SO_RESET, on);
        keymgr_test_policy(c.keymgr, POLICY_HSM_LUNA_LOCKOUT, 1);
        fixture_must_create(&c);
        keymgr_test_policy(c.keymgr, POLICY_HSM_SO_RESET, 1);
        for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
            cr_expect_eq(fixture_login_core(&c, 4, WRONG, &handle), ERR_PIN_INCORRECT);
        }
        cr_expect_eq(fixture_login_core(&c, 4, FIXTURE_CO, &handle), ERR_PIN_LOCKED);
        fixture_own_role(&c, 4, &r);
        cr_expect_eq((r.flags & CORE_ROLE_RESETTABLE) != 0, on == 1);
        cr_assert_eq(fixture_login_core(&c, 3, FIXTURE_PO, &po), ERR_OK);
        cr_expect_eq(reset_co(&c, po, "co-from-the-po"), on == 1 ? ERR_OK : ERR_REFUSED);
        if (on == 1) {
            cr_expect_eq(fixture_login_core(&c, 4, "co-from-the-po", &handle), ERR_PIN_MUST_CHANGE);
            cr_expect_eq(fixture_own_password(&c, 4, "co-from-the-po", "co-second-password", 0),
                         ERR_OK);
            cr_assert_eq(fixture_restart(&c), ERR_OK);
            cr_expect_eq(fixture_login_core(&c, 4, "co-second-password", &handle), ERR_OK);
            fixture_status(&c);
            cr_expect_eq(c.status.state, (unsigned)CORE_AUTHORIZED);
        }
        fixture_drop(&c);
    }
}

Test(keymgr_roles, a_po_login_that_another_member_ended_cannot_reset_the_co)
{
    struct fixture a, b;
    uint64_t po = 0;
    fixture_init(&a);
    fixture_init(&b);
    fixture_must_initialise(&a);
    fixture_must_initialise(&b);
    keymgr_test_policy(a.keymgr, POLICY_HSM_SO_RESET, 1);
    keymgr_test_policy(b.keymgr, POLICY_HSM_SO_RESET, 1);
    fixture_must_create(&a);
    fixture_must_join(&a, &b);
    cr_assert_eq(fixture_login_core(&b, 3, FIXTURE_PO, &po), ERR_OK);
    cr_assert_eq(fixture_own_password(&a, 3, FIXTURE_PO, "po-second-password", KEYMGR_END_SESSIONS),
                 ERR_OK);
    memcpy(b.record, a.record, a.record_size);
    b.record_size = a.record_size;
    cr_expect_eq(reset_co(&b, po, "co-from-the-po"), ERR_LOGIN_REQUIRED);
    fixture_drop(&a);
    fixture_drop(&b);
}

/* -- C_InitToken ------------------------------------------------------------------------------ */

Test(keymgr_roles, only_the_krso_reinitializes_a_token_and_only_with_policy_51)
{
    for (unsigned reset = 0; reset < 2; reset++) {
        struct world w;
        struct core_role r;
        open_both(&w, reset == 1);
        cr_expect_eq(fixture_init_token(&w.c, &w.kr, w.so, SO), ERR_POLICY);
        fixture_must_policy(&w.c, &w.kr, POLICY_TOKEN_FUNCTIONS, 1);
        cr_expect_eq(fixture_init_token(&w.c, &w.kr, w.co, CO), ERR_ROLE);
        cr_assert_eq(fixture_init_token(&w.c, &w.kr, w.so, SO), ERR_OK);
        cr_expect_eq(fixture_role(&w.c, &w.kr, 6, &r), ERR_NOTFOUND);
        cr_assert_eq(fixture_handle(&w.c, &w.kr, 5, SO, &w.so), ERR_OK);
        cr_assert_eq(fixture_role_set(&w.c, &w.kr, w.so, 6, FIRST, 0), ERR_OK);
        cr_assert_eq(fixture_password(&w.c, &w.kr, 6, FIRST, CO, 0), ERR_OK);
        cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, CO, &w.co), ERR_OK);
        cr_expect(has_key(&w, w.co));
        fixture_drop(&w.c);
    }
}
