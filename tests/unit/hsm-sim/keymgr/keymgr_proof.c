/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that identical logins share one password comparison without making guessing cheaper. Also
 * tests passwords that contain invisible bytes. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/limits.h"
#include "proto/policy.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"
#include "tests/lib/record_login.h"

TestSuite(keymgr_proof, .timeout = 120);

#define FIRST "first-password"
#define OWN "password-of-owner"
#define KRCO 6u

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    uint8_t ticket[264];
};

static void open_with(struct world *w, const char *own)
{
    fixture_must_found(&w->c);
    fixture_must_keyring(&w->c, KEYMGR_IDENTITY_SINGLE, FIRST, &w->kr);
    cr_assert_eq(fixture_password(&w->c, &w->kr, KRCO, FIRST, own, 0), ERR_OK);
}

static unsigned attempts_left(struct world *w)
{
    struct core_role role;
    cr_assert_eq(fixture_role(&w->c, &w->kr, KRCO, &role), ERR_OK);
    return (unsigned)(role.max_failures - role.failures);
}

Test(keymgr_proof, two_hundred_identical_logins_run_scrypt_once)
{
    struct world w;
    struct keymgr_keys first, last;
    uint64_t handle = 0;
    open_with(&w, OWN);
    const unsigned before = w.c.scrypts;
    cr_assert_eq(fixture_handle(&w.c, &w.kr, KRCO, OWN, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, handle, &first), ERR_OK);
    for (unsigned i = 0; i < 199; i++) {
        cr_assert_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_OK);
    }
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, handle, &last), ERR_OK);
    cr_expect_arr_eq(first.bk, last.bk, sizeof first.bk);
    cr_expect_eq(w.c.scrypts - before, 1);
    fixture_drop(&w.c);
}

Test(keymgr_proof, wrong_passwords_are_compared_and_counted_despite_a_cached_login)
{
    struct world w;
    open_with(&w, OWN);
    cr_assert_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_OK);
    const unsigned before = w.c.scrypts;
    for (unsigned i = 1; i <= 3; i++) {
        cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, "password-of-ownes", w.ticket),
                     ERR_PIN_INCORRECT);
        cr_expect_eq(attempts_left(&w), LIMIT_MAX_FAIL - i);
        cr_expect_eq(w.c.scrypts - before, i);
    }
    cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_OK);
    cr_expect_eq(attempts_left(&w), LIMIT_MAX_FAIL);
    fixture_drop(&w.c);
}

Test(keymgr_proof, a_cached_login_does_not_bypass_the_lockout)
{
    struct world w;
    open_with(&w, OWN);
    cr_assert_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_OK);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_assert_eq(fixture_login(&w.c, &w.kr, KRCO, "wrong-password", w.ticket),
                     ERR_PIN_INCORRECT);
    }
    const enum err e = fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket);
    cr_expect(e == ERR_PIN_LOCKED || e == ERR_PIN_WAIT);
    fixture_drop(&w.c);
}

Test(keymgr_proof, a_cached_login_expires_and_is_tied_to_the_record_version)
{
    struct world w;
    open_with(&w, OWN);
    cr_assert_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_OK);
    unsigned before = w.c.scrypts;
    w.c.boot_ms += LIMIT_PROOF_MS - 1;
    cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_OK);
    cr_expect_eq(w.c.scrypts, before, "still good");
    w.c.boot_ms += 1;
    cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_OK);
    cr_expect_eq(w.c.scrypts, before + 1, "a use does not lengthen it");
    before = w.c.scrypts;
    fixture_must_policy(&w.c, &w.kr, POLICY_RAW_RSA, 1);
    cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_OK);
    cr_expect_eq(w.c.scrypts, before + 1, "another record");
    cr_assert_eq(fixture_password(&w.c, &w.kr, KRCO, OWN, "another-password", 0), ERR_OK);
    cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_PIN_INCORRECT);
    fixture_drop(&w.c);
}

/* -- attempts that are counted in advance -- */

/* The failures that the core would find after a crash. */
static unsigned failures_on_disk(const struct world *w)
{
    struct keymgr_slots slots = w->c.keymgr->slots;
    struct keymgr_state *s = calloc(1, sizeof *s);
    cr_assert_eq(keymgr_slots_load(&slots, s), ERR_OK);
    const unsigned failures = keymgr_floors_at(&s->floors, 0)->failures[KRCO - RECORD_KRSO];
    keymgr_floors_clear(&s->floors);
    free(s);
    return failures;
}

static void log_in_twice(struct world *w)
{
    w->c.boot_ms += LIMIT_LOGIN_AGAIN_MS;
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(fixture_login(&w->c, &w->kr, KRCO, OWN, w->ticket), ERR_OK);
        cr_assert_eq(failures_on_disk(w), i, "only the second login leaves its attempt");
    }
}

Test(keymgr_proof, frequent_logins_share_one_attempt_on_disk_until_a_pause_or_a_stop)
{
    struct world w;
    open_with(&w, OWN);
    log_in_twice(&w);
    const uint64_t writes = w.c.keymgr->slots.sequence;
    for (unsigned i = 0; i < 20; i++) {
        w.c.boot_ms += LIMIT_LOGIN_AGAIN_MS - 1;
        cr_assert_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_OK);
    }
    cr_expect(w.c.keymgr->slots.sequence == writes && attempts_left(&w) == LIMIT_MAX_FAIL);
    cr_expect_leq(keymgr_tick_timeout_ms(w.c.keymgr, 60000), LIMIT_LOGIN_AGAIN_MS);
    w.c.boot_ms += LIMIT_LOGIN_AGAIN_MS;
    keymgr_tick(w.c.keymgr);
    cr_expect_eq(failures_on_disk(&w), 0);
    log_in_twice(&w);
    cr_assert_eq(fixture_restart(&w.c), ERR_OK);
    cr_expect_eq(failures_on_disk(&w), 0);
    fixture_drop(&w.c);
}

Test(keymgr_proof, wrong_passwords_after_frequent_logins_are_on_disk_and_stay_there)
{
    struct world w;
    open_with(&w, OWN);
    for (unsigned rewritten = 0; rewritten < 2; rewritten++) {
        log_in_twice(&w);
        cr_assert_eq(rewritten == 1 ? keymgr_store(w.c.keymgr) : ERR_OK, ERR_OK);
        for (unsigned i = 1; i <= 3; i++) {
            cr_assert_eq(fixture_login(&w.c, &w.kr, KRCO, "wrong-password", w.ticket),
                         ERR_PIN_INCORRECT);
            w.c.boot_ms += LIMIT_LOGIN_AGAIN_MS;
            keymgr_tick(w.c.keymgr);
            cr_expect_eq(failures_on_disk(&w), i);
        }
    }
    fixture_drop(&w.c);
}

Test(keymgr_proof, a_crash_after_frequent_logins_cannot_take_the_only_attempt)
{
    struct world w;
    open_with(&w, OWN);
    fixture_must_policy(&w.c, &w.kr, POLICY_MAX_FAILED, 1);
    for (unsigned i = 0; i < 3; i++) {
        cr_assert_eq(fixture_login(&w.c, &w.kr, KRCO, OWN, w.ticket), ERR_OK);
        cr_expect_eq(failures_on_disk(&w), 0);
    }
    fixture_drop(&w.c);
}

/* -- invisible bytes in passwords -- */

Test(keymgr_proof, a_line_ending_or_byte_order_mark_around_a_password_is_ignored)
{
    static const char *const given[] = { OWN "\n", OWN "\r\n", "\xef\xbb\xbf" OWN "\r\n", OWN };
    struct world w;
    open_with(&w, OWN);
    for (unsigned i = 0; i < sizeof given / sizeof given[0]; i++) {
        w.c.boot_ms += LIMIT_PROOF_MS;
        cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, given[i], w.ticket), ERR_OK, "%u", i);
        cr_expect_eq(attempts_left(&w), LIMIT_MAX_FAIL);
    }
    cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, "wrong-password\r\n", w.ticket),
                 ERR_PIN_INCORRECT);
    cr_expect_eq(attempts_left(&w), LIMIT_MAX_FAIL - 1, "three forms, one try");
    fixture_drop(&w.c);
}

/* Stores the KRCO's password without normalizing it, as older releases did. */
static void store_as_given(struct world *w, const char *own)
{
    struct smk_opener opener;
    struct record r;
    uint8_t kk[32];
    keymgr_test_opener(w->c.keymgr, SMK_RECORD, &opener);
    cr_assert_eq(
        record_open(bytes_of(w->kr.record, w->kr.size), BLOB_RECORD, w->kr.id, &opener, &r),
        ERR_OK);
    struct record_row *row = record_row_find(&r, KRCO);
    cr_assert_eq(record_row_login(row, w->kr.id, r.kk_id, bytes_of(OWN, strlen(OWN)), kk), ERR_OK);
    cr_assert_eq(record_row_set(row, w->kr.id, r.kk_id, bytes_of(own, strlen(own)), kk), ERR_OK);
    r.version++;
    cr_assert_eq(record_seal(&r, &opener, w->kr.record, &w->kr.size), ERR_OK);
}

Test(keymgr_proof, passwords_stored_with_invisible_bytes_still_work_and_cost_no_attempt)
{
    static const struct {
        const char *stored, *given;
    } rows[] = {
        { OWN "\r", OWN "\r" },   /* a CRLF file, read by the CLI */
        { OWN "\r", OWN "\r\n" }, /* a CRLF file, read by libp11 */
        { OWN "\n", OWN "\n" },   /* a file's contents, passed to C_SetPIN and C_Login */
        { "\xef\xbb\xbf" OWN, "\xef\xbb\xbf" OWN "\n" },
        { "tab\tbetween", "tab\tbetween" },
    };
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct world w;
        open_with(&w, OWN);
        store_as_given(&w, rows[i].stored);
        cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, rows[i].given, w.ticket), ERR_OK, "%u", i);
        cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, rows[i].given, w.ticket), ERR_OK, "%u proven",
                     i);
        cr_expect_eq(attempts_left(&w), LIMIT_MAX_FAIL);
        cr_expect_eq(fixture_password(&w.c, &w.kr, KRCO, rows[i].given, "new-password\r\n", 0),
                     ERR_OK);
        cr_expect_eq(fixture_login(&w.c, &w.kr, KRCO, "new-password", w.ticket), ERR_OK);
        fixture_drop(&w.c);
    }
}

Test(keymgr_proof, a_new_password_is_normalized_and_validated_before_any_comparison)
{
    struct world w;
    open_with(&w, OWN);
    const unsigned before = w.c.scrypts;
    cr_expect_eq(fixture_password(&w.c, &w.kr, KRCO, OWN, OWN "\n", 0), ERR_REFUSED);
    cr_expect_eq(fixture_password(&w.c, &w.kr, KRCO, OWN, "new\rpassword", 0), ERR_REFUSED);
    cr_expect_eq(fixture_password(&w.c, &w.kr, KRCO, "wrong-password", "seven77\r\n", 0),
                 ERR_PIN_LENGTH);
    cr_expect_eq(w.c.scrypts, before, "the new one is judged before the old one is compared");
    cr_expect_eq(attempts_left(&w), LIMIT_MAX_FAIL);
    fixture_drop(&w.c);
}
