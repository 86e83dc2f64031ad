/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a role's two passwords, and the core's bound on guesses whatever the daemon says about
 * exempt clients. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "proto/envelope_purpose.h"
#include "proto/policy.h"
#include "proto/stc/message.h"
#include "tests/lib/fixture/keymgr.h"

#define FIRST "first-password"
#define CO "password-of-krco"
#define OLD "the-old-password"
#define NEW "the-new-password"
#define WRONG "wrong-password"
#define IS(call, want)                                                                             \
    do {                                                                                           \
        const enum err got = (call);                                                               \
        cr_assert_eq(got, want, "%s: %s", #call, err_name(got));                                   \
    } while (0)
#define OK(call) IS(call, ERR_OK)

static struct fixture c;
static struct keymgr_fixture_keyring kr;
static struct core_reply reply;
static uint64_t po, co;

static void open_world(void)
{
    fixture_must_found(&c);
    fixture_must_keyring(&c, KEYMGR_IDENTITY_SINGLE, FIRST, &kr);
    fixture_must_policy(&c, &kr, POLICY_DELAY_LOCKOUT, 1);
    OK(fixture_password(&c, &kr, ROLE_KRCO, FIRST, CO, 0));
    OK(fixture_handle(&c, &kr, ROLE_KRCO, CO, &co));
    OK(fixture_role_set(&c, &kr, co, ROLE_CU, FIRST, 0));
    OK(fixture_password(&c, &kr, ROLE_CU, FIRST, OLD, 0));
    OK(fixture_login_core(&c, ROLE_PO, FIXTURE_PO, &po));
}

static void close_world(void)
{
    fixture_drop(&c);
}

TestSuite(keymgr_rotation, .init = open_world, .fini = close_world, .timeout = 120);

static enum err ask(struct core_request q, struct fixture_pin pin)
{
    static const uint8_t nobody[32];
    static uint8_t scratch[LIMIT_KEYMGR_FRAME];
    struct fixture_envelope e;
    uint8_t start[8];
    pin.by_lk = true;
    pin.kr_id = kr.id;
    fixture_seal(&c, &pin, &e);
    put_u64(start, c.boot_ms - 10);
    q.section[CORE_IN(LOGIN, challenge)] = bytes_of(e.challenge, sizeof e.challenge);
    q.section[CORE_IN(LOGIN, envelope)] = bytes_of(e.envelope, sizeof e.envelope);
    q.section[CORE_IN(LOGIN, record)] = bytes_of(kr.record, kr.size);
    q.section[CORE_IN(LOGIN, client)] =
        bytes_of(pin.client_spki != NULL ? pin.client_spki : nobody, 32);
    q.section[CORE_IN(LOGIN, request_id)] = bytes_of(kr.id, ID_SIZE);
    q.section[CORE_IN(LOGIN, reserved_at)] = bytes_of(start, sizeof start);
    OK(fixture_link(&c, &q, false, scratch, sizeof scratch, &reply));
    return reply.error;
}

static enum err rotate(unsigned step, unsigned by, uint8_t target, struct fixture_pin pin)
{
    struct core_request q = {
        .command = CORE_PASSWORD_ROTATE, .handle = po, .number = by, .mechanism = step
    };
    q.section[CORE_IN(PASSWORD_ROTATE, target)] = bytes_of(&target, 1);
    TRY(ask(q, pin));
    if (reply.section[0].size > 0) {
        kr.size = reply.section[0].size;
        memcpy(kr.record, reply.section[0].data, kr.size);
    }
    return ERR_OK;
}
#define PIN(type, of, first, second)                                                               \
    ((struct fixture_pin){                                                                         \
        .command = ENVELOPE_##type, .role = ROLE_##of, .pin = (first), .new_pin = (second) })
#define BEGIN(by, of, pin, next)                                                                   \
    rotate(CORE_ROTATION_BEGIN, ROLE_##by, ROLE_##of, PIN(ROTATE, of, pin, next))
#define END(by, of, pin) rotate(CORE_ROTATION_END, ROLE_##by, ROLE_##of, PIN(ENTER, of, pin, NULL))
#define REPLACE(by, of, pin, next)                                                                 \
    rotate(CORE_ROTATION_REPLACE, ROLE_##by, ROLE_##of, PIN(REPLACE, of, pin, next))

static enum err log_in(const char *password, uint64_t claims)
{
    return ask((struct core_request){ .command = CORE_LOGIN, .number = ROLE_CU | claims },
               PIN(ENTER, CU, password, NULL));
}

struct login {
    uint8_t ticket[BLOB_TICKET_SIZE];
    uint64_t handle;
};

static struct login open_login(unsigned role, const char *password)
{
    struct login l;
    OK(fixture_login(&c, &kr, role, password, l.ticket));
    OK(keymgr_fixture_open(&c, &kr, l.ticket, fixture_spki, &l.handle));
    return l;
}

static bool works(const struct login *l)
{
    struct keymgr_keys keys;
    uint64_t handle = 0;
    const enum err e = keymgr_fixture_open(&c, &kr, l->ticket, fixture_spki, &handle);
    cr_assert(e == ERR_OK || e == ERR_TICKET_EXPIRED, "%s", err_name(e));
    cr_assert_eq(fixture_keys(&c, l->handle, &keys) == ERR_OK, e == ERR_OK);
    return e == ERR_OK;
}

static unsigned failures(void)
{
    struct core_role role;
    OK(fixture_role(&c, &kr, ROLE_CU, &role));
    return role.failures;
}

Test(keymgr_rotation, ending_the_old_password_ends_only_its_logins)
{
    const struct login before = open_login(ROLE_CU, OLD), officer = open_login(ROLE_KRCO, CO);
    OK(BEGIN(KRCO, CU, CO, NEW));
    const struct login old = open_login(ROLE_CU, OLD), fresh = open_login(ROLE_CU, NEW);
    const unsigned scrypts = c.scrypts;
    const struct login cached = open_login(ROLE_CU, OLD);
    cr_expect_eq(c.scrypts, scrypts);
    cr_expect(works(&before) && works(&old) && works(&cached));
    OK(END(CU, CU, NEW));
    cr_expect(!works(&before) && !works(&old) && !works(&cached));
    cr_expect(works(&fresh) && works(&officer));
    IS(log_in(OLD, 0), ERR_PIN_INCORRECT);
    OK(BEGIN(CU, CU, NEW, OLD));
    cr_expect(!works(&old) && works(&fresh));
    cr_expect_eq(fixture_audited(&c, "old password of a keyring ended"), 1);
}

Test(keymgr_rotation, each_step_can_be_repeated_and_there_are_at_most_two)
{
    OK(BEGIN(CU, CU, OLD, NEW));
    const struct keymgr_fixture_keyring begun = kr;
    OK(BEGIN(CU, CU, OLD, NEW));
    OK(BEGIN(CU, CU, NEW, NEW));
    OK(BEGIN(KRCO, CU, CO, NEW));
    IS(BEGIN(CU, CU, NEW, FIRST), ERR_EXISTS);
    IS(BEGIN(KRCO, CU, CO, FIRST), ERR_EXISTS);
    cr_expect_arr_eq(kr.record, begun.record, kr.size);
    OK(END(KRCO, CU, CO));
    OK(END(KRCO, CU, CO));
    IS(BEGIN(KRCO, LCO, CO, NEW), ERR_NOTFOUND);
    IS(BEGIN(KRCO, CU, CO, "short"), ERR_PIN_LENGTH);
}

Test(keymgr_rotation, the_old_password_and_its_logins_change_no_password)
{
    OK(BEGIN(KRCO, KRCO, CO, NEW));
    const struct login so = open_login(ROLE_KRSO, CO);
    IS(fixture_password(&c, &kr, ROLE_KRCO, CO, FIRST, 0), ERR_PIN_OLD);
    IS(fixture_password(&c, &kr, ROLE_KRSO, CO, FIRST, 0), ERR_PIN_OLD);
    IS(fixture_role_set(&c, &kr, co, ROLE_CU, FIRST, 0), ERR_PIN_OLD);
    IS(fixture_role_remove(&c, &kr, co, ROLE_CU), ERR_PIN_OLD);
    IS(BEGIN(KRCO, CU, CO, FIRST), ERR_PIN_OLD);
    IS(REPLACE(KRCO, KRCO, CO, FIRST), ERR_PIN_OLD);
    IS(END(KRCO, KRCO, CO), ERR_PIN_OLD);
    struct fixture_reply r;
    const struct bytes record = bytes_of(kr.record, kr.size);
    fixture_ask(&c, CORE_POLICY_KEYRING, so.handle, 0, &record, 1, &r);
    IS(r.error, ERR_PIN_OLD);
    OK(fixture_role_set(&c, &kr, open_login(ROLE_KRCO, NEW).handle, ROLE_CU, FIRST, 0));
    OK(END(KRCO, KRCO, NEW));
    cr_expect(!works(&so));
}

static enum err grant(unsigned command, unsigned number, const char *password)
{
    struct fixture_reply r;
    const struct bytes s[] = { bytes_of(kr.record, kr.size), bytes_of(kr.id, ID_SIZE) };
    fixture_ask(&c, command, open_login(ROLE_KRSO, password).handle, number, s, 2, &r);
    return r.error;
}

Test(keymgr_rotation, the_old_password_trusts_no_key_and_registers_no_identity)
{
    OK(BEGIN(KRCO, KRCO, CO, NEW));
    IS(grant(CORE_TRUST, 1, CO), ERR_PIN_OLD);
    OK(grant(CORE_TRUST, 1, NEW));
    IS(grant(CORE_STC_IDENTITY, STC_REGISTER, CO), ERR_PIN_OLD);
    IS(grant(CORE_STC_IDENTITY, STC_REGISTER, NEW), ERR_STC_REQUIRED);
}

Test(keymgr_rotation, the_old_password_buys_no_guesses_at_the_new_one)
{
    OK(BEGIN(CU, CU, OLD, NEW));
    IS(log_in(WRONG, 0), ERR_PIN_INCORRECT);
    IS(BEGIN(CU, CU, OLD, WRONG), ERR_PIN_INCORRECT);
    OK(log_in(OLD, 0));
    IS(fixture_password(&c, &kr, ROLE_CU, OLD, FIRST, 0), ERR_PIN_OLD);
    cr_expect_eq(failures(), 2);
    OK(log_in(NEW, 0));
    cr_expect_eq(failures(), 0);
}

Test(keymgr_rotation, a_change_a_reset_and_a_replacement_end_both)
{
    const struct login officer = open_login(ROLE_KRCO, CO);
    for (unsigned way = 0; way < 3; way++) {
        OK(REPLACE(KRCO, CU, CO, OLD));
        OK(BEGIN(CU, CU, OLD, NEW));
        const struct login old = open_login(ROLE_CU, OLD), fresh = open_login(ROLE_CU, NEW);
        if (way == 0) {
            OK(fixture_password(&c, &kr, ROLE_CU, NEW, FIRST, 0));
        } else if (way == 1) {
            OK(fixture_role_set(&c, &kr, co, ROLE_CU, FIRST, 0));
        } else {
            OK(REPLACE(KRCO, CU, CO, FIRST));
        }
        IS(fixture_password(&c, &kr, ROLE_CU, OLD, WRONG, 0), ERR_PIN_INCORRECT);
        IS(fixture_password(&c, &kr, ROLE_CU, NEW, WRONG, 0), ERR_PIN_INCORRECT);
        cr_expect(!works(&old) && works(&officer));
        cr_expect_eq(works(&fresh), way < 2);
    }
}

Test(keymgr_rotation, a_daemon_cannot_choose_the_step_or_the_role)
{
    IS(rotate(CORE_ROTATION_BEGIN, ROLE_CU, ROLE_CU, PIN(CHANGE, CU, OLD, NEW)), ERR_REFUSED);
    IS(rotate(CORE_ROTATION_BEGIN, ROLE_CU, ROLE_CU, PIN(REPLACE, CU, OLD, NEW)), ERR_REFUSED);
    IS(rotate(CORE_ROTATION_BEGIN, ROLE_KRCO, ROLE_KRCO, PIN(ROTATE, CU, CO, NEW)), ERR_REFUSED);
    IS(BEGIN(CU, KRCO, OLD, NEW), ERR_ROLE);
    struct fixture_pin of_client = PIN(ENTER, CU, OLD, NULL);
    of_client.client_spki = fixture_spki;
    IS(rotate(CORE_ROTATION_END, ROLE_CU, ROLE_CU, of_client), ERR_REFUSED);
    po = 0;
    IS(BEGIN(CU, CU, OLD, NEW), ERR_LOGIN_REQUIRED);
}

/* -- exempt clients -- */

static uint64_t earn(const char *password)
{
    OK(log_in(password, 0));
    const uint64_t mark = get_u32(reply.section[CORE_OUT(LOGIN, password)].data);
    return mark << KEYMGR_MARK_SHIFT | KEYMGR_OTHERS_FAILED;
}

/* Guesses as ever new clients, and returns how many guesses were compared. */
static unsigned guess(uint64_t claims)
{
    unsigned compared = 0;
    for (uint8_t client[32] = { 1 }; client[0] < 50; client[0]++) {
        struct fixture_pin pin = PIN(ENTER, CU, WRONG, NULL);
        pin.client_spki = client;
        const struct core_request q = { .command = CORE_LOGIN, .number = ROLE_CU | claims };
        compared += ask(q, pin) == ERR_PIN_INCORRECT;
    }
    return compared;
}

Test(keymgr_rotation, an_exempt_login_passes_the_delay_and_clears_nothing)
{
    const uint64_t exempt = earn(OLD);
    IS(log_in(WRONG, 0), ERR_PIN_INCORRECT);
    OK(log_in(OLD, exempt));
    cr_expect_eq(guess(0), LIMIT_MAX_FAIL - 1);
    for (unsigned i = 0; i <= LIMIT_EXEMPT_FAILURES; i++) {
        OK(log_in(OLD, exempt | KEYMGR_ONLY_EXEMPT));
    }
    IS(log_in(OLD, 0), ERR_PIN_WAIT);
    OK(log_in(OLD, exempt & ~(uint64_t)KEYMGR_OTHERS_FAILED)); /* cleared at another member */
    cr_expect_eq(failures(), 0);
}

Test(keymgr_rotation, claiming_exemptions_buys_a_fixed_number_of_guesses)
{
    const uint64_t exempt = earn(OLD);
    cr_expect_eq(guess(exempt), LIMIT_MAX_FAIL + LIMIT_EXEMPT_FAILURES);
    OK(fixture_restart(&c));
    OK(fixture_login_core(&c, ROLE_CO, FIXTURE_CO, &co));
    cr_expect_eq(guess(exempt) + guess(0), 0);
    c.wall_s += LIMIT_DELAY_FIRST_S;
    cr_expect_eq(guess(exempt) + guess(0), 2);
}

Test(keymgr_rotation, an_exemption_ends_with_its_password)
{
    const uint64_t exempt = earn(OLD) | KEYMGR_ONLY_EXEMPT;
    OK(BEGIN(KRCO, CU, CO, NEW));
    OK(log_in(NEW, exempt));
    OK(END(KRCO, CU, CO));
    IS(log_in(NEW, exempt), ERR_PIN_WAIT);
}

Test(keymgr_rotation, a_keyring_that_locks_exempts_nobody)
{
    fixture_must_policy(&c, &kr, POLICY_DELAY_LOCKOUT, 0);
    const uint64_t exempt = earn(OLD);
    cr_expect_eq(guess(exempt), LIMIT_MAX_FAIL);
    IS(log_in(OLD, exempt), ERR_PIN_LOCKED);
}

#define GENERATED "0123456789abcdef0123456789abcd"

Test(keymgr_rotation, no_path_gives_a_weaker_role_the_generated_password_of_the_krco)
{
    OK(fixture_password(&c, &kr, ROLE_KRCO, CO, GENERATED, 0));
    OK(fixture_handle(&c, &kr, ROLE_KRCO, GENERATED, &co));
    IS(fixture_role_set(&c, &kr, co, ROLE_LCO, GENERATED, 0), ERR_REFUSED);
    IS(fixture_password(&c, &kr, ROLE_CU, OLD, GENERATED, 0), ERR_REFUSED);
    IS(BEGIN(CU, CU, OLD, GENERATED), ERR_REFUSED);
    IS(REPLACE(CU, CU, OLD, GENERATED), ERR_REFUSED);
    OK(BEGIN(KRCO, KRCO, GENERATED, NEW));
    IS(BEGIN(CU, CU, OLD, GENERATED), ERR_REFUSED); /* it still works as the old one */
    OK(log_in(OLD, 0));
}

Test(keymgr_rotation, the_krco_cannot_take_or_hand_out_the_password_of_another_role)
{
    IS(fixture_password(&c, &kr, ROLE_KRCO, CO, OLD, 0), ERR_REFUSED);
    IS(BEGIN(KRCO, KRCO, CO, OLD), ERR_REFUSED);
    OK(fixture_role_set(&c, &kr, co, ROLE_LCO, NEW, 0));
    IS(REPLACE(KRCO, CU, CO, NEW), ERR_REFUSED);
}

Test(keymgr_rotation, a_password_change_is_no_free_guess_at_a_chosen_password)
{
    OK(fixture_password(&c, &kr, ROLE_CU, OLD, CO, 0));
}
