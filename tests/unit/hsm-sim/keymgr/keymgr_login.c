/* SPDX-License-Identifier: Apache-2.0 */
/* Tests keyring logins in a core: counting an attempt before checking the password, envelope
 * binding, changing initial passwords, opening tickets, refusing old records, and clock checks. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "proto/policy.h"
#include "tests/lib/classical_envelope.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_login, .timeout = 120);

#define FIRST "first-password"
#define OWN "password-of-owner"

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    uint8_t ticket[264];
};

static void open_world(struct world *w, unsigned mode)
{
    fixture_must_found(&w->c);
    fixture_must_keyring(&w->c, mode, FIRST, &w->kr);
    cr_assert_eq(fixture_password(&w->c, &w->kr, 6, FIRST, OWN, 0), ERR_OK);
    cr_assert_eq(fixture_login(&w->c, &w->kr, 6, OWN, w->ticket), ERR_OK);
}

static void restart(struct world *w)
{
    uint64_t handle = 0;
    cr_assert_eq(fixture_restart(&w->c), ERR_OK);
    cr_assert_eq(fixture_login_core(&w->c, 4, FIXTURE_CO, &handle), ERR_OK);
}

Test(keymgr_login, the_first_password_must_be_changed_before_login)
{
    struct world w;
    fixture_must_found(&w.c);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_SINGLE, FIRST, &w.kr);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, FIRST, w.ticket), ERR_PIN_MUST_CHANGE);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 5, FIRST, w.ticket), ERR_PIN_MUST_CHANGE);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 6, FIRST, "short", 0), ERR_PIN_LENGTH);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 6, FIRST, FIRST, 0), ERR_REFUSED);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 6, FIRST, OWN, 0), ERR_OK);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_OK);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, FIRST, w.ticket), ERR_PIN_INCORRECT);
    fixture_drop(&w.c);
}

Test(keymgr_login, in_single_identity_mode_a_password_change_applies_to_krso_and_krco)
{
    struct world w;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 5, OWN, w.ticket), ERR_OK);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 5, OWN, "by-the-krso-now", 0), ERR_OK);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, "by-the-krso-now", w.ticket), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_login, the_krso_gets_no_blob_key)
{
    struct world w;
    struct keymgr_keys keys;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, handle, &keys), ERR_OK);
    cr_expect_eq(keys.has_bk, 1u);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 5, OWN, w.ticket), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, handle, &keys), ERR_OK);
    cr_expect_eq(keys.has_bk, 0u);
    fixture_drop(&w.c);
}

Test(keymgr_login, a_later_password_change_keeps_the_keyring_key)
{
    struct world w;
    struct keymgr_keys before, after;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, handle, &before), ERR_OK);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, OWN, "another-password", 0), ERR_OK);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, "another-password", w.ticket), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, handle, &after), ERR_OK);
    cr_expect_arr_eq(before.bk, after.bk, 32);
    cr_expect_arr_eq(before.kk_id, after.kk_id, 16);
    fixture_drop(&w.c);
}

Test(keymgr_login, replaying_the_first_record_with_the_first_password_is_refused)
{
    struct world w;
    struct keymgr_fixture_keyring first;
    fixture_must_found(&w.c);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_SINGLE, FIRST, &w.kr);
    first = w.kr;
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, FIRST, OWN, 0), ERR_OK);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_OK);
    cr_expect_eq(fixture_password(&w.c, &first, 6, FIRST, "of-the-creator", 0), ERR_REFUSED);
    restart(&w);
    cr_expect_eq(fixture_password(&w.c, &first, 6, FIRST, "of-the-creator", 0), ERR_REFUSED);
    fixture_drop(&w.c);
}

Test(keymgr_login, failed_logins_survive_restarts_and_lock_the_role)
{
    struct world w;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    fixture_must_policy(&w.c, &w.kr, POLICY_DELAY_LOCKOUT, 0);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_expect_eq(fixture_login(&w.c, &w.kr, 6, "wrong-password", w.ticket), ERR_PIN_INCORRECT);
        restart(&w);
    }
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_PIN_LOCKED);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 5, OWN, w.ticket), ERR_PIN_LOCKED,
                 "one password, one count");
    fixture_drop(&w.c);
}

/* Otherwise anyone who can change the record, such as by setting a policy, gains new guesses. */
Test(keymgr_login, a_new_record_version_does_not_reset_the_failure_count)
{
    struct world w;
    unsigned guesses = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    for (unsigned i = 0; i < 20; i++) {
        fixture_must_policy(&w.c, &w.kr, POLICY_RAW_RSA, i % 2);
        for (unsigned n = 0; n < LIMIT_MAX_FAIL; n++) {
            guesses +=
                fixture_login(&w.c, &w.kr, 6, "wrong-password", w.ticket) == ERR_PIN_INCORRECT;
        }
        if (i == 10) {
            restart(&w);
        }
    }
    cr_expect_eq(guesses, LIMIT_MAX_FAIL);
    fixture_drop(&w.c);
}

Test(keymgr_login, a_password_changed_on_another_member_resets_the_failure_count)
{
    struct world w;
    struct fixture other;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    fixture_must_policy(&w.c, &w.kr, POLICY_DELAY_LOCKOUT, 0);
    fixture_init(&other);
    fixture_must_initialise(&other);
    fixture_must_join(&w.c, &other);
    for (unsigned i = 0; i < LIMIT_MAX_FAIL; i++) {
        cr_expect_eq(fixture_login(&w.c, &w.kr, 6, "wrong-password", w.ticket), ERR_PIN_INCORRECT);
    }
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_PIN_LOCKED);
    cr_assert_eq(fixture_password(&other, &w.kr, 5, OWN, "another-password", 0), ERR_OK);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, "another-password", w.ticket), ERR_OK);
    fixture_drop(&other);
    fixture_drop(&w.c);
}

/* A scrypt job that is held back, so that a test can restart the key manager after it counted an
 * attempt but before it compared the password. */
struct held {
    executor_work_cb work;
    executor_done_cb done;
    void *arg;
    unsigned posted;
};

static enum err hold(void *impl, executor_work_cb work, executor_done_cb done, void *arg)
{
    struct held *h = impl;
    *h = (struct held){ work, done, arg, h->posted + 1 };
    return ERR_OK;
}

static void note_error(void *arg, const struct core_reply *reply)
{
    *(enum err *)arg = reply->error;
}

Test(keymgr_login, an_attempt_is_stored_before_the_password_is_compared)
{
    struct fixture c;
    struct held held = { 0 };
    const struct executor executor = { hold, NULL, &held };
    enum err answered = ERR_COUNT;
    struct keymgr *slow = NULL;
    uint64_t handle = 0;
    struct fixture_envelope e;
    fixture_init(&c);
    fixture_must_initialise(&c);
    struct keymgr_options o = { .state_fd = { c.fd[0], c.fd[1] },
                                .clock = &c.clock,
                                .scrypt = &executor };
    cr_assert_eq(secret_copy(&o.mtk, bytes_of(c.mtk, 32)), ERR_OK);
    cr_assert_eq(keymgr_open(&o, &slow), ERR_OK);
    struct keymgr *usual = c.keymgr;
    for (unsigned i = 0; i < 2; i++) {
        c.keymgr = slow;
        const struct fixture_pin p = {
            .command = 1, .role = 1, .kr_id = c.status.core_id, .pin = "wrong-password"
        };
        fixture_seal(&c, &p, &e);
        const struct core_request q = {
            .command = CORE_LOGIN_CORE,
            .number = 1,
            .section = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) },
        };
        keymgr_answer(slow, &q, false, note_error, &answered);
        cr_expect_eq(answered, ERR_COUNT, "not compared yet");
        struct held first = held;
        c.keymgr = usual;
        cr_assert_eq(fixture_restart(&c), ERR_OK);
        usual = c.keymgr;
        first.work(first.arg);
        first.done(first.arg);
        cr_expect_eq(answered, ERR_PIN_INCORRECT);
        answered = ERR_COUNT;
    }
    /* Both attempts were stored, so a third failure starts a delay. */
    cr_expect_eq(fixture_login_core(&c, 1, "another-guess", &handle), ERR_PIN_INCORRECT);
    cr_expect_eq(fixture_login_core(&c, 1, FIXTURE_SO, &handle), ERR_PIN_WAIT);
    keymgr_close(slow);
    fixture_drop(&c);
}

/* Scrypt jobs that wait until the test runs them. */
struct queue {
    struct held job[8];
    unsigned count;
};

static enum err enqueue(void *impl, executor_work_cb work, executor_done_cb done, void *arg)
{
    struct queue *q = impl;
    q->job[q->count++] = (struct held){ work, done, arg, 0 };
    return ERR_OK;
}

static void run_job(const struct held *h)
{
    h->work(h->arg);
    h->done(h->arg);
}

static void ask_so(struct fixture *c, const char *pin, enum err *answer)
{
    struct fixture_envelope e;
    const struct fixture_pin p = {
        .command = 1, .role = 1, .kr_id = c->status.core_id, .pin = pin
    };
    fixture_seal(c, &p, &e);
    const struct core_request q = {
        .command = CORE_LOGIN_CORE,
        .number = 1,
        .section = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) },
    };
    *answer = ERR_COUNT;
    keymgr_answer(c->keymgr, &q, false, note_error, answer);
}

Test(keymgr_login, a_login_gets_busy_while_pending_comparisons_use_all_attempts)
{
    struct fixture c;
    struct queue queue = { 0 };
    const struct executor executor = { enqueue, NULL, &queue };
    struct keymgr *slow = NULL;
    enum err answer[5];
    uint64_t handle = 0;
    fixture_init(&c);
    fixture_must_initialise(&c);
    struct keymgr_options o = { .state_fd = { c.fd[0], c.fd[1] },
                                .clock = &c.clock,
                                .scrypt = &executor };
    cr_assert_eq(secret_copy(&o.mtk, bytes_of(c.mtk, 32)), ERR_OK);
    cr_assert_eq(keymgr_open(&o, &slow), ERR_OK);
    keymgr_close(c.keymgr);
    c.keymgr = slow;
    ask_so(&c, "wrong-password", &answer[0]);
    ask_so(&c, FIXTURE_SO, &answer[1]);
    ask_so(&c, "wrong-password", &answer[2]);
    ask_so(&c, FIXTURE_SO, &answer[3]);
    run_job(&queue.job[2]); /* the last attempt is derived first, then counted and queued again */
    run_job(&queue.job[3]);
    cr_expect_eq(answer[3], ERR_BUSY, "three are under way");
    struct core_role so;
    fixture_own_role(&c, 1, &so);
    cr_expect_eq(so.flags & CORE_ROLE_LOCKED, 0, "one of them may be correct");
    run_job(&queue.job[0]);
    cr_expect_eq(answer[0], ERR_PIN_INCORRECT);
    run_job(&queue.job[1]);
    cr_expect_eq(answer[1], ERR_OK, "leaves the count of the one under way");
    run_job(&queue.job[4]);
    cr_expect_eq(answer[2], ERR_PIN_INCORRECT);
    fixture_status(&c);
    cr_expect_eq(c.status.state, (unsigned)CORE_INITIALISED);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_expect_eq(fixture_login_core(&c, 1, "wrong-password", &handle), ERR_PIN_INCORRECT);
    cr_expect_eq(fixture_login_core(&c, 1, FIXTURE_SO, &handle), ERR_OK);
    fixture_drop(&c);
}

Test(keymgr_login, a_login_pending_during_member_removal_is_not_counted_as_a_failure)
{
    struct fixture d, c;
    struct queue queue = { 0 };
    struct fixture_reply r;
    enum err answer = ERR_COUNT;
    uint64_t handle = 0, po = 0;
    fixture_must_found(&d);
    fixture_init(&c);
    fixture_must_initialise(&c);
    fixture_must_join(&d, &c);
    const struct executor usual = c.scrypt;
    c.scrypt = (struct executor){ enqueue, NULL, &queue };
    ask_so(&c, FIXTURE_SO, &answer);
    cr_assert_eq(queue.count, 1);
    const struct bytes s[] = { bytes_of(c.status.core_id, ID_SIZE),
                               bytes_of(d.membership, d.membership_size) };
    cr_assert_eq(fixture_login_core(&d, 3, FIXTURE_PO, &po), ERR_OK);
    fixture_ask(&d, CORE_MEMBER_REMOVE, po, 0, s, 2, &r);
    cr_assert_eq(r.error, ERR_OK);
    const struct bytes membership = bytes_of(r.section[0].data, r.section[0].size);
    struct fixture_reply seen;
    fixture_ask(&c, CORE_MEMBERSHIP_SEEN, 0, 0, &membership, 1, &seen);
    fixture_status(&c);
    cr_assert_eq(c.status.state, (unsigned)CORE_INITIALISED);
    run_job(&queue.job[0]);
    cr_expect_eq(answer, ERR_UNINITIALISED);
    c.scrypt = usual;
    for (unsigned i = 0; i + 1 < LIMIT_MAX_FAIL_SO; i++) {
        cr_expect_eq(fixture_login_core(&c, 1, "wrong-password", &handle), ERR_PIN_INCORRECT);
    }
    cr_expect_eq(fixture_login_core(&c, 1, FIXTURE_SO, &handle), ERR_OK);
    fixture_drop(&c);
    fixture_drop(&d);
}

/* -- envelopes --------------------------------------------------------------- */

struct mismatch {
    const char *name;
    bool challenge, keyring, role, client, command, flip;
};

Test(keymgr_login, a_mismatched_envelope_is_refused_without_counting_an_attempt)
{
    static const struct mismatch mismatches[] = {
        { .name = "challenge", .challenge = true }, { .name = "keyring", .keyring = true },
        { .name = "role", .role = true },           { .name = "client", .client = true },
        { .name = "verb", .command = true },        { .name = "flipped", .flip = true },
    };
    struct world w;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    for (unsigned round = 0; round < 3; round++) {
        for (unsigned i = 0; i < sizeof mismatches / sizeof mismatches[0]; i++) {
            const struct mismatch *t = &mismatches[i];
            struct fixture_envelope e;
            struct fixture_reply r;
            uint8_t start[8];
            const uint8_t other[32] = { 7 };
            const struct fixture_pin p = { .by_lk = true,
                                           .command = t->command ? (unsigned)ENVELOPE_CHANGE
                                                                 : ENVELOPE_ENTER,
                                           .role = t->role ? 5 : 6,
                                           .kr_id = t->keyring ? other : w.kr.id,
                                           .client_spki = t->client ? other : fixture_spki,
                                           .pin = "wrong-password",
                                           .new_pin = t->command ? "new-password" : NULL };
            fixture_seal(&w.c, &p, &e);
            if (t->challenge) {
                fixture_challenge(&w.c, e.challenge);
            }
            e.envelope[round * 200 + 40] ^= t->flip ? 4 : 0;
            put_u64(start, w.c.boot_ms);
            const struct bytes s[] = { bytes_of(e.challenge, 16),
                                       bytes_of(e.envelope, 593),
                                       bytes_of(w.kr.record, w.kr.size),
                                       bytes_of(fixture_spki, 32),
                                       bytes_of(w.kr.id, 16),
                                       bytes_of(start, 8) };
            fixture_ask(&w.c, CORE_LOGIN, 0, 6, s, 6, &r);
            cr_expect_eq(r.error, ERR_REFUSED, "%s", t->name);
        }
    }
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_login, a_login_with_an_expired_attempt_reservation_times_out)
{
    struct world w;
    struct fixture_reply r;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    static const uint64_t ages[] = { 30001, 60000, UINT64_MAX };
    for (unsigned i = 0; i < 3; i++) {
        struct fixture_envelope e;
        uint8_t start[8];
        const struct fixture_pin p = { .by_lk = true,
                                       .command = ENVELOPE_ENTER,
                                       .role = 6,
                                       .kr_id = w.kr.id,
                                       .client_spki = fixture_spki,
                                       .pin = OWN };
        fixture_seal(&w.c, &p, &e);
        put_u64(start, w.c.boot_ms - ages[i]);
        const struct bytes s[] = {
            bytes_of(e.challenge, 16),  bytes_of(e.envelope, 593), bytes_of(w.kr.record, w.kr.size),
            bytes_of(fixture_spki, 32), bytes_of(w.kr.id, 16),     bytes_of(start, 8)
        };
        fixture_ask(&w.c, CORE_LOGIN, 0, 6, s, 6, &r);
        cr_expect_eq(r.error, ERR_TIMEOUT);
    }
    fixture_drop(&w.c);
}

Test(keymgr_login, a_challenge_carries_the_signed_login_key_and_the_core_identities)
{
    struct world w;
    struct fixture_reply r;
    struct envelope_identities ids;
    struct envelope_login_key l;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    fixture_ask(&w.c, CORE_CHALLENGE, 0, 0, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_expect_eq(envelope_login_key_verify(r.section[1], w.c.status.cluster_id, w.c.status.id_pub),
                 ERR_OK);
    cr_assert_eq(envelope_login_key_parse(r.section[1], &l), ERR_OK);
    cr_expect_eq(l.lk_version, w.c.status.lk_version);
    cr_assert_eq(envelope_identities_decode(r.section[2], &ids), ERR_OK);
    cr_expect_neq(envelope_identities_find(&ids, w.c.status.core_id), NULL);
    fixture_drop(&w.c);
}

/* -- tickets ----------------------------------------------------------------- */

Test(keymgr_login, a_ticket_opens_for_its_client_until_it_expires)
{
    struct world w;
    struct keymgr_keys keys;
    const uint8_t thief[32] = { 9 };
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, thief, &handle), ERR_REFUSED);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    w.c.wall_s += LIMIT_TICKET_S - 1;
    cr_expect_eq(fixture_keys(&w.c, handle, &keys), ERR_OK);
    w.c.wall_s += 1;
    cr_expect_eq(fixture_keys(&w.c, handle, &keys), ERR_TICKET_EXPIRED);
    cr_expect_eq(fixture_keys(&w.c, handle, &keys), ERR_LOGIN_REQUIRED);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle),
                 ERR_TICKET_EXPIRED);
    /* Setting the clock back does not revive the expired ticket. */
    w.c.wall_s -= 86400;
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle),
                 ERR_TICKET_EXPIRED);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_CLOCK);
    fixture_drop(&w.c);
}

/* The policy lets an application stay idle for longer than the default of 12 hours. */
Test(keymgr_login, policy_56_sets_the_ticket_lifetime)
{
    struct world w;
    struct fixture_reply r;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    fixture_must_policy(&w.c, &w.kr, POLICY_TICKET_HOURS, 72);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_OK);
    w.c.wall_s += (uint64_t)72 * 3600 - 1;
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    fixture_ask(&w.c, CORE_REFRESH, handle, 0, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_assert_eq(r.section[0].size, sizeof w.ticket);
    memcpy(w.ticket, r.section[0].data, sizeof w.ticket);
    w.c.wall_s += (uint64_t)72 * 3600 - 1;
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK,
                 "the next one, too");
    w.c.wall_s += 1;
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle),
                 ERR_TICKET_EXPIRED);
    fixture_drop(&w.c);
}

/* The core also advances its time by the boot clock, so a stopped wall clock extends nothing. */
Test(keymgr_login, a_ticket_expires_although_the_wall_clock_is_held_back)
{
    struct world w;
    struct keymgr_keys keys;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    w.c.wall_s -= 200;
    w.c.boot_ms += LIMIT_TICKET_S * UINT64_C(999);
    cr_expect_eq(fixture_keys(&w.c, handle, &keys), ERR_OK);
    cr_expect_gt(keys.now_s, w.c.wall_s + LIMIT_TICKET_S / 2, "workers hear the time");
    w.c.boot_ms += LIMIT_TICKET_S * UINT64_C(3);
    cr_expect_eq(fixture_keys(&w.c, handle, &keys), ERR_TICKET_EXPIRED);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle),
                 ERR_TICKET_EXPIRED);
    fixture_drop(&w.c);
}

Test(keymgr_login, small_hourly_clock_corrections_do_not_block_logins)
{
    struct world w;
    uint8_t signed_heartbeat[128];
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    for (unsigned hour = 0; hour < 1000; hour++) {
        w.c.boot_ms += 3602 * UINT64_C(1000); /* the boot clock gains 2 s per hour */
        w.c.wall_s += 3600;
        fixture_signed_heartbeat(&w.c, signed_heartbeat); /* makes the core read its clocks */
    }
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_OK);
    fixture_drop(&w.c);
}

static enum err accept_clock(struct fixture *c)
{
    struct fixture_reply r;
    uint64_t so = 0;
    cr_assert_eq(fixture_login_core(c, 1, FIXTURE_SO, &so), ERR_OK);
    fixture_ask(c, CORE_CLOCK_ACCEPT, so, 0, NULL, 0, &r);
    return r.error;
}

/* After the clock jumps ahead and back, logins fail until the HSM SO accepts the current time. */
Test(keymgr_login, accepting_the_clock_restores_logins_after_a_clock_jump)
{
    const uint64_t year = 365 * UINT64_C(86400);
    struct world w;
    struct core_role krco;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    fixture_must_policy(&w.c, &w.kr, POLICY_IGNORE_FAILED, 1);
    w.c.wall_s += year;
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, "wrong-password", w.ticket), ERR_PIN_INCORRECT);
    w.c.wall_s -= year;
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_CLOCK);
    restart(&w);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_CLOCK);
    cr_expect_eq(accept_clock(&w.c), ERR_OK);
    cr_assert_eq(fixture_role(&w.c, &w.kr, 6, &krco), ERR_OK);
    cr_expect(krco.wait_s > 0 && krco.wait_s <= LIMIT_DELAY_FIRST_S,
              "the pause is as long as it was");
    w.c.wall_s += LIMIT_DELAY_FIRST_S;
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_OK);
    restart(&w);
    cr_expect_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_login, accepting_an_earlier_clock_expires_tickets_from_the_future)
{
    const uint64_t month = 30 * UINT64_C(86400);
    struct world w;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    fixture_must_policy(&w.c, &w.kr, POLICY_AUTO_ACTIVATION, 0);
    w.c.wall_s += month;
    restart(&w);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_OK);
    w.c.wall_s -= month;
    cr_assert_eq(accept_clock(&w.c), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle),
                 ERR_TICKET_EXPIRED);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, OWN, w.ticket), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_login, a_factory_reset_clears_the_latest_time_seen)
{
    struct world w;
    struct fixture_reply r;
    uint64_t so = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    w.c.wall_s += 86400;
    cr_assert_eq(fixture_login_core(&w.c, 1, FIXTURE_SO, &so), ERR_OK);
    w.c.wall_s -= 86400;
    const struct bytes confirmation = bytes_of_text(KEYMGR_FACTORY_CONFIRM);
    fixture_ask(&w.c, CORE_ZEROIZE, so, KEYMGR_FACTORY_RESET, &confirmation, 1, &r);
    cr_assert_eq(r.error, ERR_OK);
    fixture_status(&w.c);
    fixture_must_initialise(&w.c);
    fixture_must_create(&w.c);
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_SINGLE, FIRST, &w.kr);
    cr_expect_eq(fixture_password(&w.c, &w.kr, 6, FIRST, OWN, 0), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_login, a_ticket_renews_without_a_password)
{
    struct world w;
    struct fixture_reply r;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    w.c.wall_s += LIMIT_TICKET_S / 2;
    fixture_ask(&w.c, CORE_REFRESH, handle, 0, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    w.c.wall_s += LIMIT_TICKET_S - 1;
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle),
                 ERR_TICKET_EXPIRED);
    memcpy(w.ticket, r.section[0].data, 264);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    w.c.wall_s -= 400;
    fixture_ask(&w.c, CORE_REFRESH, handle, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_CLOCK);
    fixture_drop(&w.c);
}

Test(keymgr_login, raising_the_session_epoch_invalidates_tickets_and_handles)
{
    struct world w;
    struct keymgr_fixture_keyring old;
    struct fixture_reply r;
    struct keymgr_keys keys;
    uint8_t fresh[264];
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    old = w.kr;
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, OWN, "another-password", KEYMGR_END_SESSIONS),
                 ERR_OK);
    cr_expect_eq(fixture_keys(&w.c, handle, &keys), ERR_OK, "not yet committed");
    const struct bytes s[] = { bytes_of(w.kr.record, w.kr.size) };
    fixture_ask(&w.c, CORE_RECORD_SEEN, 0, 0, s, 1, &r);
    cr_expect_eq(r.error, ERR_OK);
    cr_expect_eq(fixture_keys(&w.c, handle, &keys), ERR_LOGIN_REQUIRED);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle),
                 ERR_TICKET_EXPIRED);
    cr_expect_eq(keymgr_fixture_open(&w.c, &old, w.ticket, fixture_spki, &handle), ERR_REFUSED,
                 "older than the minimum version");
    restart(&w);
    cr_expect_eq(keymgr_fixture_open(&w.c, &old, w.ticket, fixture_spki, &handle), ERR_REFUSED,
                 "also after a restart");
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, "another-password", fresh), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, fresh, fixture_spki, &handle), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_login, tickets_survive_a_password_change_that_does_not_end_sessions)
{
    struct world w;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, OWN, "another-password", 0), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    fixture_drop(&w.c);
}

Test(keymgr_login, a_member_with_an_older_record_answers_a_new_ticket_with_ticket_late)
{
    struct fixture other;
    struct world w;
    struct keymgr_fixture_keyring old;
    uint8_t fresh[264];
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    fixture_init(&other);
    fixture_must_initialise(&other);
    fixture_must_join(&w.c, &other);
    old = w.kr;
    cr_expect_eq(keymgr_fixture_open(&other, &old, w.ticket, fixture_spki, &handle), ERR_OK,
                 "any member's core");
    cr_assert_eq(fixture_password(&w.c, &w.kr, 6, OWN, "another-password", KEYMGR_END_SESSIONS),
                 ERR_OK);
    cr_assert_eq(fixture_login(&w.c, &w.kr, 6, "another-password", fresh), ERR_OK);
    cr_expect_eq(keymgr_fixture_open(&other, &old, fresh, fixture_spki, &handle), ERR_TICKET_LATE);
    cr_expect_eq(keymgr_fixture_open(&other, &w.kr, fresh, fixture_spki, &handle), ERR_OK);
    fixture_drop(&other);
    fixture_drop(&w.c);
}

Test(keymgr_login, a_ticket_with_any_modified_byte_is_refused)
{
    struct world w;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    for (unsigned at = 0; at < 264; at++) {
        w.ticket[at] ^= (uint8_t)(1u << (at % 8));
        const enum err e = keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle);
        cr_expect(e == ERR_REFUSED || e == ERR_TICKET_EXPIRED, "byte %u: %d", at, (int)e);
        w.ticket[at] ^= (uint8_t)(1u << (at % 8));
    }
    fixture_drop(&w.c);
}

Test(keymgr_login, a_public_session_gets_only_the_key_that_seals_public_objects)
{
    struct world w;
    struct fixture_reply r;
    struct keymgr_keys keys;
    static const uint8_t zero[32];
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    const struct bytes s[] = { bytes_of(w.kr.record, w.kr.size), bytes_of(fixture_spki, 32) };
    fixture_ask(&w.c, CORE_OPEN_PUBLIC, 0, 0, s, 2, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_assert_eq(fixture_keys(&w.c, r.number, &keys), ERR_OK);
    cr_expect_eq(keys.role, 0u);
    cr_expect_eq(keys.has_bk, 0u);
    cr_expect_arr_eq(keys.bk, zero, 32);
    cr_expect_arr_neq(keys.pub, zero, 32);
    const uint64_t handle = r.number;
    fixture_ask(&w.c, CORE_REFRESH, handle, 0, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_LOGIN_REQUIRED);
    fixture_ask(&w.c, CORE_CLOSE, handle, 0, NULL, 0, &r);
    cr_expect_eq(fixture_keys(&w.c, handle, &keys), ERR_LOGIN_REQUIRED);
    fixture_drop(&w.c);
}

Test(keymgr_login, the_key_for_an_import_envelope_is_released_only_once)
{
    struct world w;
    struct fixture_reply r;
    struct envelope_login_key l;
    struct envelope_context context = { 0 };
    const uint8_t list[] = { 0 };
    uint8_t bound[ENVELOPE_IMPORT_CONTEXT], envelope[ENVELOPE_IMPORT_OVERHEAD + 16], out[64];
    size_t size = 0;
    uint64_t handle = 0;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    cr_assert_eq(keymgr_fixture_open(&w.c, &w.kr, w.ticket, fixture_spki, &handle), ERR_OK);
    fixture_ask(&w.c, CORE_LOGIN_KEY, 0, 0, NULL, 0, &r);
    cr_assert_eq(envelope_login_key_parse(r.section[0], &l), ERR_OK);
    fixture_challenge(&w.c, context.challenge);
    memcpy(context.cluster_id, w.c.status.cluster_id, 16);
    memcpy(context.kr_id, w.kr.id, 16);
    memcpy(context.client_spki, fixture_spki, 32);
    envelope_import_context(&context, bytes_of(list, 1), bound);
    cr_assert_eq(envelope_import_seal(l.lk_pub, bound, bytes_of("0123456789abcdef", 16), envelope),
                 ERR_OK);
    const struct bytes s[] = { bytes_of(envelope, 32), bytes_of(context.challenge, 16),
                               bytes_of(bound + 80, 32) };
    fixture_ask(&w.c, CORE_IMPORT_KEY, handle, 0, s, 3, &r);
    cr_assert_eq(r.error, ERR_OK);
    cr_expect_arr_eq(r.section[1].data, bound, sizeof bound);
    cr_assert_eq(envelope_import_open(bytes_of(envelope, sizeof envelope), r.section[0].data, bound,
                                      out, &size),
                 ERR_OK);
    cr_expect_eq(size, 16u);
    cr_expect_arr_eq(out, "0123456789abcdef", 16);
    fixture_ask(&w.c, CORE_IMPORT_KEY, handle, 0, s, 3, &r);
    cr_expect_eq(r.error, ERR_REFUSED);
    fixture_drop(&w.c);
}

Test(keymgr_login, a_keyring_blob_key_is_unavailable_without_a_login_to_that_keyring)
{
    struct world w;
    struct fixture_reply r;
    struct keymgr_keys keys;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    const struct bytes s[] = { bytes_of(w.kr.record, w.kr.size), bytes_of(fixture_spki, 32) };
    fixture_ask(&w.c, CORE_OPEN_PUBLIC, 0, 0, s, 2, &r);
    cr_assert_eq(fixture_keys(&w.c, r.number, &keys), ERR_OK);
    cr_expect_eq(keys.has_bk, 0u);
    /* A ticket is refused with another keyring's record. */
    struct keymgr_fixture_keyring other;
    uint64_t handle = 0;
    fixture_must_keyring(&w.c, KEYMGR_IDENTITY_SINGLE, FIRST, &other);
    cr_expect_eq(keymgr_fixture_open(&w.c, &other, w.ticket, fixture_spki, &handle), ERR_REFUSED);
    fixture_drop(&w.c);
}

Test(keymgr_login, a_keyring_record_with_any_modified_byte_is_refused)
{
    struct world w;
    struct fixture_reply r;
    open_world(&w, KEYMGR_IDENTITY_SINGLE);
    for (size_t at = 0; at < w.kr.size; at++) {
        w.kr.record[at] ^= (uint8_t)(1u << (at % 8));
        const struct bytes s[] = { bytes_of(w.kr.record, w.kr.size) };
        fixture_ask(&w.c, CORE_RECORD_SEEN, 0, 0, s, 1, &r);
        cr_expect_eq(r.error, ERR_REFUSED, "byte %zu", at);
        w.kr.record[at] ^= (uint8_t)(1u << (at % 8));
    }
    fixture_drop(&w.c);
}
