/* SPDX-License-Identifier: Apache-2.0 */
/* Tests per-key authorizations and trusted keys in a real key manager: who gets an authorization,
 * for what, and how often. */
#include <criterion/criterion.h>

#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/grants.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_authorizations, .timeout = 120);

#define FIRST "first-password"
#define OWN "password-of-owner"
static const uint8_t key[16] = { 1, 2 }, other_key[16] = { 3 };

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    uint64_t krco, krso;
};

static void open_world(struct world *w)
{
    fixture_must_found(&w->c);
    fixture_must_keyring(&w->c, KEYMGR_IDENTITY_SINGLE, FIRST, &w->kr);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 6, FIRST, OWN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w->c, &w->kr, 6, OWN, &w->krco), ERR_OK);
    cr_assert_eq(fixture_handle(&w->c, &w->kr, 5, OWN, &w->krso), ERR_OK);
}

/* Performs a context-specific login for `object`, and returns the authorization in `grant`. */
static enum err context(struct world *w,
                        uint64_t handle,
                        unsigned role,
                        const char *pin,
                        const uint8_t object[16],
                        uint8_t grant[16])
{
    const struct fixture_pin p = { .by_lk = true,
                                   .command = ENVELOPE_USE,
                                   .role = role,
                                   .kr_id = w->kr.id,
                                   .client_spki = fixture_spki,
                                   .pin = pin,
                                   .new_pin = (const char *)object,
                                   .ts = fixture_ts };
    struct fixture_envelope e;
    struct fixture_reply r;
    uint8_t start[8];
    fixture_seal(&w->c, &p, &e);
    put_u64(start, w->c.boot_ms - 10);
    const struct bytes s[] = {
        bytes_of(e.challenge, 16),  bytes_of(e.envelope, 593), bytes_of(w->kr.record, w->kr.size),
        bytes_of(fixture_spki, 32), bytes_of(w->kr.id, 16),    bytes_of(start, 8),
        bytes_of(object, 16),
    };
    fixture_ask(&w->c, CORE_CONTEXT, handle, role, s, 7, &r);
    if (r.error == ERR_OK) {
        cr_assert_eq(r.section[0].size, 16);
        cr_assert_eq(r.section[1].size, 208, "the login reply proves the core");
        memcpy(grant, r.section[0].data, 16);
    }
    return r.error;
}

static enum err use(
    struct world *w, uint64_t handle, unsigned kind, const uint8_t *object, const uint8_t *grant)
{
    struct fixture_reply r;
    const struct bytes s[] = { bytes_of(object, 16), bytes_of(grant, 16) };
    fixture_ask(&w->c, CORE_GRANT_USE, handle, kind, s, 2, &r);
    return r.error;
}

Test(keymgr_authorizations, a_context_specific_login_authorizes_one_use_of_one_key)
{
    struct world w;
    uint8_t grant[16] = { 0 };
    open_world(&w);
    cr_expect_eq(context(&w, w.krco, 6, "not the password", key, grant), ERR_PIN_INCORRECT);
    cr_assert_eq(context(&w, w.krco, 6, OWN, key, grant), ERR_OK);
    cr_expect_eq(use(&w, w.krco, KEYMGR_GRANT_LOGIN_ONCE, other_key, grant), ERR_KEY_AUTH);
    cr_expect_eq(use(&w, w.krco, KEYMGR_GRANT_KEY, key, grant), ERR_KEY_AUTH,
                 "not for a key's own data");
    cr_expect_eq(use(&w, w.krco, KEYMGR_GRANT_LOGIN_ONCE, key, grant), ERR_OK);
    cr_expect_eq(use(&w, w.krco, KEYMGR_GRANT_LOGIN_ONCE, key, grant), ERR_KEY_AUTH);
    fixture_drop(&w.c);
}

Test(keymgr_authorizations, a_context_specific_login_must_match_the_session_role_and_keyring)
{
    struct world w;
    struct keymgr_fixture_keyring second;
    uint64_t foreign = 0;
    uint8_t grant[16] = { 0 };
    open_world(&w);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_SINGLE, FIRST, &second);
    cr_assert_eq(fixture_password(&w.c, &second, 6, FIRST, OWN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &second, 6, OWN, &foreign), ERR_OK);
    cr_expect_eq(context(&w, foreign, 6, OWN, key, grant), ERR_MALFORMED);
    cr_expect_eq(context(&w, w.krco, 5, OWN, key, grant), ERR_MALFORMED);
    cr_expect_eq(context(&w, w.krco, 6, OWN, key, grant), ERR_OK);
    cr_expect_eq(use(&w, foreign, KEYMGR_GRANT_LOGIN_ONCE, key, grant), ERR_KEY_AUTH);
    cr_expect_eq(use(&w, w.krco, KEYMGR_GRANT_LOGIN_ONCE, key, grant), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_authorizations, an_authorization_is_not_valid_for_another_login_of_the_same_role)
{
    struct world w;
    uint64_t again = 0;
    uint8_t grant[16] = { 0 };
    open_world(&w);
    w.c.login_ts = fixture_other_ts;
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, OWN, &again), ERR_OK);
    cr_assert_eq(context(&w, w.krco, 6, OWN, key, grant), ERR_OK);
    cr_expect_eq(use(&w, again, KEYMGR_GRANT_LOGIN_ONCE, key, grant), ERR_KEY_AUTH);
    cr_expect_eq(use(&w, w.krco, KEYMGR_GRANT_LOGIN_ONCE, key, grant), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_authorizations, a_core_restart_discards_authorizations)
{
    struct world w;
    uint64_t handle = 0;
    uint8_t grant[16] = { 0 };
    open_world(&w);
    cr_assert_eq(context(&w, w.krco, 6, OWN, key, grant), ERR_OK);
    cr_assert_eq(fixture_restart(&w.c), ERR_OK);
    cr_assert_eq(fixture_login_core(&w.c, 4, FIXTURE_CO, &handle), ERR_OK);
    cr_assert_eq(fixture_handle(&w.c, &w.kr, 6, OWN, &w.krco), ERR_OK);
    cr_expect_eq(use(&w, w.krco, KEYMGR_GRANT_LOGIN_ONCE, key, grant), ERR_KEY_AUTH);
    fixture_drop(&w.c);
}

static enum err trust(struct world *w, uint64_t handle, unsigned on)
{
    struct fixture_reply r;
    const struct bytes s[] = { bytes_of(w->kr.record, w->kr.size), bytes_of(key, 16) };
    fixture_ask(&w->c, CORE_TRUST, handle, on, s, 2, &r);
    if (r.error == ERR_OK) {
        w->kr.size = r.section[0].size;
        memcpy(w->kr.record, r.section[0].data, r.section[0].size);
    }
    return r.error;
}

static uint64_t trusted(struct world *w, struct bytes record)
{
    struct fixture_reply r;
    const struct bytes s[] = { record, bytes_of(key, 16) };
    fixture_ask(&w->c, CORE_TRUSTED, w->krco, 0, s, 2, &r);
    return r.error == ERR_OK ? r.number : UINT64_MAX;
}

static unsigned listed(struct world *w, uint64_t handle)
{
    struct fixture_reply r;
    const struct bytes record = bytes_of(w->kr.record, w->kr.size);
    fixture_ask(&w->c, CORE_TRUSTED_LIST, handle, 0, &record, 1, &r);
    cr_expect_eq(r.error, ERR_OK, "%s", err_name(r.error));
    cr_expect(r.section[0].size == 0 || bytes_equal(r.section[0], bytes_of(key, 16)));
    return (unsigned)(r.section[0].size / 16);
}

Test(keymgr_authorizations, the_trusted_keys_are_listed_to_every_session)
{
    struct world w;
    open_world(&w);
    cr_expect_eq(listed(&w, w.krco), 0);
    cr_assert_eq(trust(&w, w.krso, 1), ERR_OK);
    cr_expect_eq(listed(&w, w.krco), 1);
    cr_expect_eq(listed(&w, w.krso), 1);
    cr_assert_eq(trust(&w, w.krso, 0), ERR_OK);
    cr_expect_eq(listed(&w, w.krco), 0);
    fixture_drop(&w.c);
}

Test(keymgr_authorizations, row_10_only_the_krso_can_mark_a_key_as_trusted)
{
    struct world w;
    struct keymgr_fixture_keyring before;
    open_world(&w);
    before = w.kr;
    cr_expect_eq(trusted(&w, bytes_of(w.kr.record, w.kr.size)), 0);
    cr_expect_neq(trust(&w, w.krco, 1), ERR_OK);
    cr_assert_eq(trust(&w, w.krso, 1), ERR_OK);
    cr_expect_eq(trusted(&w, bytes_of(w.kr.record, w.kr.size)), 1);
    const struct keymgr_fixture_keyring with = w.kr;
    cr_assert_eq(trust(&w, w.krso, 0), ERR_OK);
    cr_expect_eq(trusted(&w, bytes_of(w.kr.record, w.kr.size)), 0);
    /* Once the core has seen the newer record, it refuses the older ones. */
    cr_assert_eq(trust(&w, w.krso, 0), ERR_OK);
    cr_expect_eq(trusted(&w, bytes_of(with.record, with.size)), UINT64_MAX);
    cr_expect_eq(trusted(&w, bytes_of(before.record, before.size)), UINT64_MAX);
    fixture_drop(&w.c);
}

Test(keymgr_authorizations, trusting_a_key_fails_if_the_supplied_record_ends_the_login)
{
    struct world w;
    open_world(&w);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, OWN, "another-password", KEYMGR_END_SESSIONS),
                 ERR_OK);
    cr_expect_eq(trust(&w, w.krso, 1), ERR_LOGIN_REQUIRED);
    fixture_drop(&w.c);
}

/* -- challenges ------------------------------------------------------------------------------ */

static enum err login_with(struct world *w, const uint8_t challenge[16])
{
    const struct fixture_pin p = { .by_lk = true,
                                   .command = ENVELOPE_ENTER,
                                   .role = 6,
                                   .kr_id = w->kr.id,
                                   .client_spki = fixture_spki,
                                   .pin = OWN };
    struct fixture_envelope e;
    struct fixture_reply r;
    uint8_t start[8];
    memcpy(e.challenge, challenge, 16);
    fixture_seal_with(&w->c, &p, &e);
    put_u64(start, w->c.boot_ms);
    const struct bytes s[] = {
        bytes_of(e.challenge, 16),  bytes_of(e.envelope, 593), bytes_of(w->kr.record, w->kr.size),
        bytes_of(fixture_spki, 32), bytes_of(w->kr.id, 16),    bytes_of(start, 8)
    };
    fixture_ask(&w->c, CORE_LOGIN, 0, 6, s, 6, &r);
    return r.error;
}

Test(keymgr_authorizations, a_challenge_flood_from_one_client_does_not_break_other_logins)
{
    enum { PROGRAMS = 89 };
    struct world w;
    struct fixture_reply r;
    uint8_t challenge[PROGRAMS][16];
    open_world(&w);
    for (unsigned i = 0; i < PROGRAMS; i++) {
        fixture_ask(&w.c, CORE_CHALLENGE, 0, 100 + i % 3, NULL, 0, &r);
        memcpy(challenge[i], r.section[0].data, 16);
        for (unsigned greedy = 0; greedy < 50; greedy++) {
            fixture_ask(&w.c, CORE_CHALLENGE, 0, 7, NULL, 0, &r);
            cr_assert_eq(r.error, ERR_OK);
        }
    }
    for (unsigned i = 0; i < PROGRAMS; i++) {
        cr_expect_eq(login_with(&w, challenge[i]), ERR_OK, "program %u", i);
    }
    fixture_drop(&w.c);
}

/* -- fair sharing of the authorization and attempt tables -- */

#define LIMIT 10u

static const uint8_t core_id[16] = { 0xc0 }, family[16] = { 0xfa };
static const uint8_t mine[16] = { 1 }, greedy[16] = { 2 };

static struct keymgr_grant_of grant_of(const uint8_t *keyring_id, const uint8_t *object_id)
{
    return (struct keymgr_grant_of){ KEYMGR_GRANT_KEY, core_id, keyring_id, family, object_id };
}

static void number_key(unsigned n, uint8_t out[16])
{
    memset(out, 0x6b, 16);
    put_u32(out, n);
}

Test(keymgr_authorizations, one_keyring_cannot_evict_the_authorizations_of_another)
{
    struct keymgr_grants *g = NULL;
    uint8_t first[16], other[16], object[16];
    const struct keymgr_grant_of of = grant_of(mine, key);
    cr_assert_eq(keymgr_grants_open(&g), ERR_OK);
    cr_assert_eq(keymgr_grants_make(g, &of, 1000, first), ERR_OK);
    for (unsigned i = 0; i < LIMIT_GRANTS + 500; i++) {
        number_key(i, object);
        const struct keymgr_grant_of more = grant_of(greedy, object);
        cr_assert_eq(keymgr_grants_make(g, &more, 1000, other), ERR_OK);
        cr_assert_eq(keymgr_grants_use(g, &more, other, 1000), ERR_OK);
    }
    cr_expect_eq(keymgr_grants_use(g, &of, first, 1000), ERR_OK);
    keymgr_grants_close(g);
}

static unsigned guesses_left(struct keymgr_grants *g,
                             const struct keymgr_grant_of *of,
                             uint64_t now_ms)
{
    unsigned left = 0;
    while (keymgr_grants_try(g, of, LIMIT, now_ms) == ERR_OK) {
        left++;
    }
    return left;
}

Test(keymgr_authorizations, overflowing_the_attempt_table_does_not_reset_a_failure_count)
{
    struct keymgr_grants *g = NULL;
    uint8_t object[16];
    const struct keymgr_grant_of of = grant_of(mine, key), own = grant_of(greedy, key);
    cr_assert_eq(keymgr_grants_open(&g), ERR_OK);
    for (unsigned i = 0; i < LIMIT - 2; i++) {
        cr_assert_eq(keymgr_grants_try(g, &of, LIMIT, 1000), ERR_OK);
        cr_assert_eq(keymgr_grants_try(g, &own, LIMIT, 1000), ERR_OK);
    }
    for (unsigned i = 0; i < LIMIT_KEY_ATTEMPTS + 500; i++) {
        number_key(i, object);
        const struct keymgr_grant_of more = grant_of(greedy, object);
        (void)!keymgr_grants_try(g, &more, LIMIT, 2000);
    }
    cr_expect_eq(guesses_left(g, &of, 3000), 2, "another keyring flooded the table");
    cr_expect_leq(guesses_left(g, &own, 3000), 2, "evicted attempts move to a shared count");
    cr_expect_eq(guesses_left(g, &of, 3001 + 1000 * LIMIT_GRANT_S), LIMIT, "an hour later");
    keymgr_grants_close(g);
}

Test(keymgr_authorizations, a_core_delays_guesses_at_a_key_whatever_the_daemon_counts)
{
    struct keymgr_grants *g = NULL;
    const struct keymgr_grant_of of = grant_of(mine, key);
    uint64_t now_ms = 1000, wait_s = 0;
    cr_assert_eq(keymgr_grants_open(&g), ERR_OK);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_assert_eq(keymgr_grants_try_delayed(g, &of, now_ms, &wait_s), ERR_OK);
    }
    for (unsigned i = 0; i < 12; i++) {
        cr_assert_eq(keymgr_grants_try_delayed(g, &of, now_ms, &wait_s), ERR_PIN_WAIT);
        cr_expect_eq(wait_s, role_delay_s(i));
        now_ms += 1000 * wait_s;
        cr_assert_eq(keymgr_grants_try_delayed(g, &of, now_ms, &wait_s), ERR_OK);
    }
    keymgr_grants_succeeded(g, &of, now_ms);
    cr_expect_eq(keymgr_grants_try_delayed(g, &of, now_ms, &wait_s), ERR_OK);
    keymgr_grants_close(g);
}

Test(keymgr_authorizations, more_keyrings_than_rows_cannot_reset_a_failure_count)
{
    struct keymgr_grants *g = NULL;
    uint8_t keyring[16] = { 0 };
    const struct keymgr_grant_of of = grant_of(mine, key), other = grant_of(keyring, key);
    cr_assert_eq(keymgr_grants_open(&g), ERR_OK);
    cr_assert_eq(keymgr_grants_try(g, &of, LIMIT, 1000), ERR_OK);
    for (unsigned i = 1; i <= LIMIT_KEY_ATTEMPTS; i++) {
        put_u32(keyring, 100000 + i);
        cr_assert_eq(keymgr_grants_try(g, &other, LIMIT, 2000),
                     i < LIMIT_KEY_ATTEMPTS ? ERR_OK : ERR_BUSY);
    }
    cr_expect_eq(guesses_left(g, &of, 3000), LIMIT - 1);
    keymgr_grants_close(g);
}

Test(keymgr_authorizations, a_success_refunds_only_its_own_attempt_from_the_shared_count)
{
    struct keymgr_grants *g = NULL;
    uint8_t object[16];
    cr_assert_eq(keymgr_grants_open(&g), ERR_OK);
    for (unsigned i = 0; i < LIMIT_KEY_ATTEMPTS + 2; i++) {
        number_key(i, object);
        const struct keymgr_grant_of more = grant_of(greedy, object);
        cr_assert_eq(keymgr_grants_try(g, &more, LIMIT, 1000 + i), ERR_OK);
    }
    number_key(0, object); /* the oldest key, whose row was evicted */
    const struct keymgr_grant_of of = grant_of(greedy, object);
    for (unsigned i = 0; i < 3 * LIMIT; i++) {
        cr_assert_eq(keymgr_grants_try(g, &of, LIMIT, 9000), ERR_OK);
        keymgr_grants_succeeded(g, &of, 9000);
    }
    cr_expect_eq(guesses_left(g, &of, 9000), LIMIT - 2, "two evicted keys had one failure each");
    keymgr_grants_close(g);
}

Test(keymgr_authorizations, a_context_specific_login_is_recorded_with_its_key)
{
    struct world w;
    uint8_t grant[16];
    open_world(&w);
    cr_assert_eq(context(&w, w.krco, 6, "not the password", key, grant), ERR_PIN_INCORRECT);
    cr_assert_eq(context(&w, w.krco, 6, OWN, key, grant), ERR_OK);
    cr_expect_eq(fixture_audited(&w.c, "\"CONTEXT\",\"result\":\"PIN_INCORRECT\""), 1);
    cr_expect_eq(fixture_audited(&w.c, "\"context-specific login\",\"result\":\"OK\""), 1);
    cr_expect_eq(fixture_audited(&w.c, "\"object\":\"01020000000000000000000000000000\""), 2);
    fixture_drop(&w.c);
}
