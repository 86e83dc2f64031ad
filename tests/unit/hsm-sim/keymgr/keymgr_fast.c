/* SPDX-License-Identifier: Apache-2.0 */
/* Tests generated passwords: their form, their fast rows, and the logins that skip scrypt. The
 * known answers are those of tests/vectors/fast_row.py. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "hsm-sim/core/state/memory.h"
#include "proto/password_form.h"
#include "tests/lib/cheap_scrypt.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/record_login.h"
#include "tests/vectors/fast_row.inc"

#define FIRST "first-password"
#define CHOSEN "password-of-krco"
#define OURS known_password
#define OTHER known_other_password
#define FAST KEYMGR_FAST_ROWS
#define IS(call, want) cr_assert_eq(call, want, "%s", #call)
#define OK(call) IS(call, ERR_OK)

static struct fixture c;
static struct keymgr_fixture_keyring kr;
static uint8_t ticket[BLOB_TICKET_SIZE];

/* The KRCO has a chosen password, and the CU a generated one. */
static void open_world(void)
{
    uint64_t krco = 0;
    fixture_must_found(&c);
    fixture_must_keyring(&c, KEYMGR_IDENTITY_SINGLE, FIRST, &kr);
    OK(fixture_password(&c, &kr, ROLE_KRCO, FIRST, CHOSEN, FAST));
    OK(fixture_handle(&c, &kr, ROLE_KRCO, CHOSEN, &krco));
    OK(fixture_role_set(&c, &kr, krco, ROLE_CU, FIRST, FAST));
    OK(fixture_password(&c, &kr, ROLE_CU, FIRST, OURS, FAST));
    c.scrypts = 0;
}

static void close_world(void)
{
    fixture_drop(&c);
}

TestSuite(password_form, .timeout = 60);
TestSuite(keymgr_fast, .init = open_world, .fini = close_world, .timeout = 120);

Test(password_form, any_changed_character_loses_the_form)
{
    char text[sizeof known_password];
    cr_assert(password_form_matches(bytes_of_text(known_password)));
    cr_assert(password_form_matches(bytes_of_text(known_long_password)));
    for (size_t i = 0; i < sizeof text - 1; i++) {
        memcpy(text, known_password, sizeof text);
        text[i] ^= 1;
        cr_expect_not(password_form_matches(bytes_of_text(text)), "%zu", i);
        cr_expect_not(password_form_matches(bytes_of(known_password, i)), "%zu", i);
    }
}

Test(password_form, a_generated_password_suits_the_limits)
{
    static const size_t rows[][3] = { { 8, 255, 30 }, { 30, 30, 30 },    { 31, 255, 31 },
                                      { 8, 29, 29 },  { 255, 255, 255 }, { 8, 8, 8 } };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint8_t out[LIMIT_PASSWORD];
        size_t size = 0;
        OK(password_form_generate(rows[i][0], rows[i][1], out, &size));
        cr_expect_eq(size, rows[i][2]);
        cr_expect_eq(password_form_matches(bytes_of(out, size)), size >= PASSWORD_FORM_SIZE);
    }
}

Test(password_form, every_random_place_takes_every_digit)
{
    static bool seen[PASSWORD_FORM_SIZE][256];
    unsigned count[PASSWORD_FORM_SIZE] = { 0 };
    for (unsigned n = 0; n < 3000; n++) {
        uint8_t out[LIMIT_PASSWORD];
        size_t size = 0;
        OK(password_form_generate(LIMIT_PASSWORD_MIN, LIMIT_PASSWORD, out, &size));
        for (size_t i = 0; i < size; i++) {
            count[i] += !seen[i][out[i]];
            seen[i][out[i]] = true;
        }
    }
    for (size_t i = 0; i < PASSWORD_FORM_SIZE; i++) {
        cr_expect_eq(count[i], i < strlen("rk_") ? 1 : 62, "%zu", i);
    }
}

static struct record_row set_row(const char *password, uint8_t kk_id[ID_SIZE])
{
    struct record_row row = {
        .role = RECORD_CU, .log_n = 15, .max_fail = 10, .fast = true, .changed_at = 7
    };
    uint8_t salt[32], kk[CRYPT_KEY];
    memset(kr.id, 1, ID_SIZE);
    memset(salt, 2, sizeof salt);
    memset(kk, 3, sizeof kk);
    OK(smk_kk_id(kk, kr.id, kk_id));
    OK(record_row_set_with(&row, kr.id, kk_id, bytes_of_text(password), kk, salt));
    return row;
}

Test(password_form, a_fast_row_has_the_known_bytes)
{
    uint8_t kk_id[ID_SIZE], kk[CRYPT_KEY], known[RECORD_ROW], made[RECORD_ROW];
    struct record_row row = set_row(OURS, kk_id);
    OK(hex_to(known_row, known, sizeof known));
    record_row_encode(&row, made);
    cr_expect_arr_eq(made, known, sizeof known);
    OK(record_row_decode(known, &row));
    OK(record_row_login(&row, kr.id, kk_id, bytes_of_text(OURS), kk));
    IS(record_row_login(&row, kr.id, kk_id, bytes_of_text(OTHER), kk), ERR_PIN_INCORRECT);
    made[6] = 2; /* an unknown derivation */
    IS(record_row_decode(made, &row), ERR_BAD_CONTENT);
    known[0] = RECORD_CO;
    IS(record_row_decode(known, &row), ERR_BAD_CONTENT);
}

static struct blob_record_header header(void)
{
    struct blob_record_header h;
    OK(blob_record_parse(bytes_of(kr.record, kr.size), BLOB_RECORD, &h));
    return h;
}

static enum err log_in(const char *password)
{
    return fixture_login(&c, &kr, ROLE_CU, password, ticket);
}

static unsigned failures(void)
{
    struct core_role role;
    OK(fixture_role(&c, &kr, ROLE_CU, &role));
    return role.failures;
}

Test(keymgr_fast, a_generated_password_gives_the_keyring_key_without_scrypt)
{
    char line[sizeof OURS + 2];
    struct keymgr_keys own, officers;
    uint64_t handle = 0;
    (void)snprintf(line, sizeof line, "%s\r\n", OURS);
    OK(fixture_handle(&c, &kr, ROLE_CU, line, &handle));
    OK(fixture_keys(&c, handle, &own));
    cr_expect_eq(c.scrypts, 0);
    OK(fixture_handle(&c, &kr, ROLE_KRCO, CHOSEN, &handle));
    OK(fixture_keys(&c, handle, &officers));
    cr_expect_arr_eq(own.bk, officers.bk, sizeof own.bk);
}

Test(keymgr_fast, without_the_cluster_version_it_gets_scrypt)
{
    OK(fixture_password(&c, &kr, ROLE_CU, OURS, OTHER, 0));
    cr_expect_eq(header().fast, 0);
    c.scrypts = 0;
    OK(log_in(OTHER));
    cr_expect_eq(c.scrypts, 1);
}

Test(keymgr_fast, row_177_a_chosen_password_never_gets_a_fast_row)
{
    cr_expect_eq(header().fast, 1u << (ROLE_CU - ROLE_KRSO));
    OK(fixture_password(&c, &kr, ROLE_CU, OURS, "rk_passwordpasswordpassword123", FAST));
    cr_expect_eq(header().fast, 0);
}

Test(keymgr_fast, row_178_wrong_passwords_are_counted_and_queued)
{
    for (unsigned i = 1; i <= LIMIT_MAX_FAIL; i++) {
        IS(log_in(i % 2 == 0 ? OTHER : CHOSEN), ERR_PIN_INCORRECT);
        cr_expect_eq(failures(), i);
        cr_expect_eq(c.scrypts, i);
    }
    IS(log_in(OURS), ERR_PIN_WAIT);
}

Test(keymgr_fast, row_178_a_full_queue_answers_no_guess)
{
    c.keymgr->scrypt_waiting = LIMIT_SCRYPT_QUEUE - 1;
    OK(log_in(OURS));
    c.keymgr->scrypt_waiting = LIMIT_SCRYPT_QUEUE;
    IS(log_in(OURS), ERR_BUSY);
    IS(log_in(OTHER), ERR_BUSY);
    c.keymgr->scrypt_waiting = 0;
}

/* The least processor time of three refusals. */
static clock_t refusal_cost(unsigned role)
{
    clock_t least = 0;
    for (unsigned i = 0; i < 3; i++) {
        const clock_t start = clock();
        IS(fixture_login(&c, &kr, role, known_long_password, ticket), ERR_PIN_INCORRECT);
        const clock_t spent = clock() - start;
        least = i == 0 || spent < least ? spent : least;
    }
    return least;
}

Test(keymgr_fast, row_178_a_wrong_password_costs_as_much_as_at_a_slow_row)
{
    cheap_scrypt_use(14);
    OK(fixture_password(&c, &kr, ROLE_KRCO, CHOSEN, FIRST, FAST));
    OK(fixture_password(&c, &kr, ROLE_CU, OURS, OTHER, FAST));
    const clock_t slow = refusal_cost(ROLE_KRCO), fast = refusal_cost(ROLE_CU);
    cr_expect(2 * fast > slow && fast < 2 * slow, "%ld and %ld", (long)fast, (long)slow);
}

Test(keymgr_fast, a_round_is_fast_only_if_both_passwords_of_a_rotation_are)
{
    struct blob_record_header h = { .fast = 0x48 | 0x04 | 0x20, .rotations.old = 0x0e };
    cr_expect_not(blob_record_is_fast(&h, 0));
    cr_expect_not(blob_record_is_fast(&h, 1), "only the old one");
    cr_expect(blob_record_is_fast(&h, 2));
    cr_expect_not(blob_record_is_fast(&h, 3), "only the new one");
    h.rotations.old = 0;
    cr_expect(blob_record_is_fast(&h, 3));
}
