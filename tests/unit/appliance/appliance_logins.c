/* SPDX-License-Identifier: Apache-2.0 */
/* Tests concurrent logins. Correct ones share a reservation, each wrong one is counted, and a burst
 * from one client cannot lock out another. */
#include <criterion/criterion.h>

#include "appliance/limits.h"
#include "appliance/state/attempts.h"
#include "appliance/state/stopping.h"
#include "tests/lib/fixture/appliance.h"

TestSuite(appliance_logins, .timeout = 60);

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k);                                                                              \
    fixture_connect(k, true)

static const uint8_t filler[ENVELOPE_PIN];

static void send_login(struct appliance_fixture *k)
{
    uint8_t id[ID_SIZE];
    Ringkeep__Login m = RINGKEEP__LOGIN__INIT;
    sample_id(id, 'K', 1);
    m.keyring_id = fixture_data(id, sizeof id);
    m.role = ROLE_KRCO;
    m.challenge = fixture_data(filler, 16);
    m.envelope = fixture_data(filler, ENVELOPE_PIN);
    m.request_id = fixture_data(filler, 16);
    fixture_send(k, FRAME_LOGIN, &m);
}

/* Sends `count` logins while the core is held, so that all are queued before the first is
 * checked. */
static void send_together(struct appliance_fixture *k, unsigned count)
{
    k->hold_core = true;
    for (unsigned i = 0; i < count; i++) {
        send_login(k);
    }
    cr_assert_null(fixture_receive(k, &ringkeep__reply__descriptor, 20));
    k->hold_core = false;
}

/* Receives `count` replies, and returns how many have the result `e`. */
static unsigned count_answers(struct appliance_fixture *k, unsigned count, enum err e)
{
    unsigned matching = 0;
    for (unsigned i = 0; i < count; i++) {
        const Ringkeep__Reply *reply = fixture_receive(k, &ringkeep__reply__descriptor, 400);
        cr_assert_not_null(reply, "answer %u", i);
        matching += reply->error == (uint32_t)e ? 1 : 0;
    }
    return matching;
}

static uint32_t failed(struct appliance_fixture *k, size_t *pending)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t id[ID_SIZE];
    ROW_SCOPED Ringkeep__LoginRow *row = NULL;
    sample_id(id, 'K', 1);
    *pending = 0;
    cr_assert_eq(store_view_open(k->f.store, &view), ERR_OK);
    if (query_login(view, id, ROLE_KRCO, &row) != ERR_OK) {
        return 0;
    }
    *pending = row->n_pending;
    return row->failed;
}

Test(appliance_logins, sixty_concurrent_correct_logins_share_two_commits)
{
    FIXTURE;
    size_t pending = 0;
    const unsigned before = k->proposals;
    send_together(k, 60);
    cr_expect_eq(count_answers(k, 60, ERR_OK), 60);
    cr_expect_eq(k->calls[CORE_LOGIN], 60, "each is judged by the core");
    cr_expect_eq(k->proposals - before, 2);
    cr_expect_eq(failed(k, &pending), 0);
    cr_expect_eq(pending, 0);
}

Test(appliance_logins, a_wrong_password_ends_a_shared_reservation_and_is_counted)
{
    FIXTURE;
    size_t pending = 0;
    const unsigned before = k->proposals;
    k->right_first = 3;
    k->answer[CORE_LOGIN] = ERR_PIN_INCORRECT;
    send_together(k, 6);
    cr_expect_eq(count_answers(k, 6, ERR_PIN_INCORRECT), 3);
    /* The first four logins take three proposals (reserve, count, resolve), the others two each. */
    cr_expect_eq(k->proposals - before, 3 + 2 + 2);
    cr_expect_eq(failed(k, &pending), 2, "the two failures after the shared reservation");
    cr_expect_eq(pending, 0);
}

Test(appliance_logins, parallel_guesses_cannot_exceed_the_attempt_limit)
{
    FIXTURE;
    size_t pending = 0;
    k->answer[CORE_LOGIN] = ERR_PIN_INCORRECT;
    send_together(k, 40);
    (void)count_answers(k, 40, ERR_PIN_INCORRECT);
    cr_expect_eq(k->calls[CORE_LOGIN], failed(k, &pending));
    cr_expect_leq(k->calls[CORE_LOGIN], LIMIT_MAX_FAIL);
}

Test(appliance_logins, a_login_refused_before_the_password_check_is_not_counted)
{
    FIXTURE;
    size_t pending = 0;
    k->right_first = 2;
    k->answer[CORE_LOGIN] = ERR_REFUSED;
    send_together(k, 4);
    cr_expect_eq(count_answers(k, 4, ERR_REFUSED), 2);
    cr_expect_eq(failed(k, &pending), 0);
    cr_expect_eq(pending, 0);
}

/* A core keeps its own failure count until it sees a correct password, so that count may be
 * stale. */
Test(appliance_logins, a_correct_login_clears_the_failure_flag_despite_a_core_count)
{
    FIXTURE;
    STORE_VIEW_SCOPED *view = NULL;
    const struct core_role counted = {
        .role = ROLE_KRCO, .flags = CORE_ROLE_EXISTS, .failures = 3, .max_failures = 10
    };
    struct roles_status fact[ROLE_COUNT];
    uint8_t id[ID_SIZE], row[CORE_ROLE_SIZE];
    size_t count = 0;
    core_role_encode(&counted, row);
    sample_id(id, 'K', 1);
    k->right_first = 1;
    k->answer[CORE_LOGIN] = ERR_PIN_INCORRECT;
    for (unsigned wrong = 0; wrong < 2; wrong++) {
        ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
        send_login(k);
        (void)count_answers(k, 1, ERR_OK);
        cr_assert_eq(store_view_open(k->f.store, &view), ERR_OK);
        cr_assert_eq(query_keyring(view, id, &keyring), ERR_OK);
        cr_assert_eq(roles_info(view, keyring, bytes_of(row, sizeof row), 0, fact, &count), ERR_OK);
        cr_expect_eq(fact[0].tried, wrong == 1);
        cr_expect_eq(fact[0].tries_left, 7, "the core's own count still limits the attempts");
        store_view_close(view);
        view = NULL;
    }
}

Test(appliance_logins, a_challenge_request_identifies_its_client_to_the_core)
{
    FIXTURE;
    uint8_t id[ID_SIZE];
    Ringkeep__Challenge m = RINGKEEP__CHALLENGE__INIT;
    sample_id(id, 'K', 1);
    m.keyring_id = fixture_data(id, sizeof id);
    cr_assert_eq(fixture_ask(k, FRAME_CHALLENGE, &m)->error, (uint32_t)ERR_OK);
    cr_expect_neq(k->challenge_number, 0, "0 means the admin socket");
}

/* -- frequent logins -- */

static enum err log_in(struct appliance_fixture *k)
{
    send_login(k);
    const Ringkeep__Reply *reply = fixture_receive(k, &ringkeep__reply__descriptor, 400);
    cr_assert_not_null(reply);
    return (enum err)reply->error;
}

static void keep_reservation(struct appliance_fixture *k)
{
    size_t pending = 0;
    for (size_t i = 0; i < 2; i++) {
        cr_assert_eq(log_in(k), ERR_OK);
        cr_assert(failed(k, &pending) == 0 && pending == i, "only the second login keeps it");
    }
}

static void await_no_reservation(struct appliance_fixture *k)
{
    size_t pending = 1;
    while (failed(k, &pending) == 0 && pending > 0) {
        uv_sleep(1);
        fixture_spin(k);
    }
    cr_expect_eq(failed(k, &pending), 0);
}

Test(appliance_logins, frequent_logins_need_a_read_index_each_and_no_commit)
{
    FIXTURE;
    size_t pending = 0;
    keep_reservation(k);
    const unsigned proposals = k->proposals, reads = k->reads;
    for (unsigned i = 0; i < 10; i++) {
        k->now_ms += LIMIT_LOGIN_ROUND_MS / 10 - 1;
        cr_assert_eq(log_in(k), ERR_OK);
    }
    cr_expect(k->proposals == proposals && k->reads == reads + 10 && k->calls[CORE_LOGIN] == 12);
    k->now_ms += LIMIT_LOGIN_AGAIN_MS - 1;
    cr_expect_eq(log_in(k), ERR_OK);
    cr_expect(failed(k, &pending) == 0 && pending == 0, "the round has a time limit");
}

Test(appliance_logins, an_unused_reservation_is_withdrawn_even_if_the_first_proposal_fails)
{
    FIXTURE;
    keep_reservation(k);
    k->refusals = 1;
    k->propose_error = ERR_NOT_LEADER;
    k->now_ms += LIMIT_LOGIN_AGAIN_MS;
    await_no_reservation(k);
    cr_expect_eq(k->refusals, 0);
}

Test(appliance_logins, guesses_after_frequent_logins_cannot_exceed_the_attempt_limit)
{
    FIXTURE;
    size_t pending = 0;
    keep_reservation(k);
    k->answer[CORE_LOGIN] = ERR_PIN_INCORRECT;
    cr_expect_eq(log_in(k), ERR_PIN_INCORRECT);
    cr_expect(failed(k, &pending) == 1 && pending == 0);
    send_together(k, 40);
    (void)count_answers(k, 40, ERR_PIN_INCORRECT);
    cr_expect_eq(k->calls[CORE_LOGIN] - 2, failed(k, &pending));
    cr_expect_leq(k->calls[CORE_LOGIN] - 2, LIMIT_MAX_FAIL);
}

Test(appliance_logins, a_kept_reservation_allows_no_comparison_without_a_majority)
{
    FIXTURE;
    keep_reservation(k);
    k->read_error = ERR_NO_QUORUM;
    k->refusals = 2; /* the withdrawal and the new reservation */
    k->propose_error = ERR_WRONG_STATE;
    cr_expect_neq(log_in(k), ERR_OK);
    cr_expect_eq(k->calls[CORE_LOGIN], 2);
    await_no_reservation(k);
}

Test(appliance_logins, a_frequent_login_clears_a_failure_at_another_member)
{
    FIXTURE;
    size_t pending = 0;
    keep_reservation(k);
    sample_no_request(&k->f.sample);
    sample_login_resolve(&k->f.command, &k->f.sample, 1, ROLE_KRCO, 9, false);
    fixture_apply_command(k);
    cr_assert_eq(failed(k, &pending), 1);
    cr_expect_eq(log_in(k), ERR_OK);
    cr_expect(failed(k, &pending) == 0 && pending == 0);
}

/* -- a lost majority, and an orderly stop -- */

/* From now on proposals have no known outcome, and take effect only if `logged`. */
static void lose_majority(struct appliance_fixture *k, bool logged)
{
    k->refusals = 100000;
    k->propose_error = ERR_UNKNOWN_OUTCOME;
    k->lose_answer = logged;
}

static enum err answer_after_the_wait(struct appliance_fixture *k)
{
    k->now_ms += LIMIT_LOGIN_COMMIT_MS;
    const Ringkeep__Reply *reply = NULL;
    while ((reply = fixture_receive(k, &ringkeep__reply__descriptor, 1)) == NULL) {
        uv_sleep(1);
    }
    return (enum err)reply->error;
}

static void await_no_attempts(struct appliance_fixture *k)
{
    while (k->a.attempts > 0) {
        uv_sleep(1);
        fixture_spin(k);
    }
}

Test(appliance_logins, logins_at_a_cut_off_member_fail_over_together_and_cost_nothing)
{
    FIXTURE;
    size_t pending = 0;
    lose_majority(k, true);
    send_together(k, 3);
    cr_assert(failed(k, &pending) == 0 && pending == 1);
    k->lose_answer = false;
    cr_expect_eq(answer_after_the_wait(k), ERR_NO_QUORUM);
    cr_expect_eq(count_answers(k, 2, ERR_NO_QUORUM), 2);
    k->refusals = 0;
    await_no_attempts(k);
    cr_expect(failed(k, &pending) == 0 && pending == 0 && k->calls[CORE_LOGIN] == 0);
}

/* Loses the majority between a comparison and its result, and returns the failures in the end. */
static uint32_t failures_after_interruption(enum err verdict, bool logged)
{
    FIXTURE;
    size_t pending = 0;
    k->answer[CORE_LOGIN] = verdict;
    send_together(k, 1);
    lose_majority(k, logged);
    cr_assert_null(fixture_receive(k, &ringkeep__reply__descriptor, 20));
    cr_expect_eq(answer_after_the_wait(k), verdict == ERR_OK ? ERR_NO_QUORUM : verdict);
    k->refusals = 0;
    await_no_attempts(k);
    const uint32_t failures = failed(k, &pending);
    cr_expect_eq(pending, 0, "the role is not busy");
    return failures;
}

Test(appliance_logins, an_interrupted_correct_login_costs_nothing)
{
    cr_expect_eq(failures_after_interruption(ERR_OK, false), 0);
}

Test(appliance_logins, an_interrupted_wrong_login_is_counted)
{
    cr_expect_eq(failures_after_interruption(ERR_PIN_INCORRECT, false), 1);
}

Test(appliance_logins, an_interrupted_wrong_login_is_not_counted_twice)
{
    cr_expect_eq(failures_after_interruption(ERR_PIN_INCORRECT, true), 1);
}

Test(appliance_logins, a_stop_finishes_the_login_in_progress_and_refuses_the_others)
{
    FIXTURE;
    size_t pending = 0;
    send_together(k, 3);
    stopping_begin(&k->a);
    cr_expect_not(stopping_is_done(&k->a));
    cr_expect_eq(count_answers(k, 3, ERR_CANCELLED), 2);
    cr_expect_eq(log_in(k), ERR_CANCELLED);
    cr_expect(stopping_is_done(&k->a));
    cr_expect(failed(k, &pending) == 0 && pending == 0 && k->calls[CORE_LOGIN] == 1);
}

Test(appliance_logins, a_stop_waits_for_a_kept_reservation)
{
    FIXTURE;
    size_t pending = 0;
    keep_reservation(k);
    stopping_begin(&k->a);
    cr_expect_not(stopping_is_done(&k->a));
    k->now_ms += LIMIT_LOGIN_AGAIN_MS;
    await_no_attempts(k);
    cr_expect(stopping_is_done(&k->a));
    cr_expect(failed(k, &pending) == 0 && pending == 0);
}

/* -- a key's own authorization data ------------------------------------------------------ */

static uint32_t failed_at_key(struct appliance_fixture *k, bool *pending)
{
    STORE_VIEW_SCOPED *view = fixture_view(&k->f);
    uint8_t keyring[ID_SIZE], object[ID_SIZE];
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    sample_id(keyring, 'K', 1);
    sample_id(object, 'O', 1);
    cr_assert_eq(query_object(view, keyring, object, &row), ERR_OK);
    *pending = row->pending != NULL;
    return row->failed;
}

/* A busy core has checked nothing, so the attempt must not count as failed. */
Test(appliance_logins, a_key_authorization_at_a_busy_core_is_not_counted_as_failed)
{
    FIXTURE;
    bool pending = true;
    uint8_t id[ID_SIZE], ticket[BLOB_TICKET_SIZE] = { 0 };
    Ringkeep__Open open = RINGKEEP__OPEN__INIT;
    Ringkeep__KeyAuthorize m = RINGKEEP__KEY_AUTHORIZE__INIT;
    sample_no_request(&k->f.sample);
    sample_objects_create(&k->f.command, &k->f.sample, 1, 1, 1);
    fixture_apply_command(k);
    sample_id(id, 'K', 1);
    open.keyring_id = fixture_data(id, sizeof id);
    open.has_ticket = 1;
    open.ticket = fixture_data(ticket, sizeof ticket);
    m.session = fixture_ask(k, FRAME_OPEN, &open)->session;
    sample_id(id, 'O', 1);
    m.object_id = fixture_data(id, sizeof id);
    m.challenge = fixture_data(filler, ID_SIZE);
    m.envelope = fixture_data(filler, ENVELOPE_IMPORT_OVERHEAD);
    k->full = CORE_KEY_AUTH;
    cr_expect_eq(fixture_ask(k, FRAME_KEY_AUTHORIZE, &m)->error, ERR_BUSY);
    cr_expect_eq(failed_at_key(k, &pending), 0);
    cr_expect_not(pending);
    k->full = 0;
    k->answer[CORE_KEY_AUTH] = ERR_PIN_INCORRECT;
    cr_expect_eq(fixture_ask(k, FRAME_KEY_AUTHORIZE, &m)->error, ERR_PIN_INCORRECT);
    cr_expect_eq(failed_at_key(k, &pending), 1, "wrong authorization data is counted");
    lose_majority(k, true);
    fixture_send(k, FRAME_KEY_AUTHORIZE, &m);
    cr_assert_null(fixture_receive(k, &ringkeep__reply__descriptor, 20));
    cr_assert(failed_at_key(k, &pending) == 1 && pending);
    k->lose_answer = false;
    cr_expect_eq(answer_after_the_wait(k), ERR_NO_QUORUM);
    k->refusals = 0;
    await_no_attempts(k);
    cr_expect(failed_at_key(k, &pending) == 1 && !pending, "nor does a lost majority count");
}

/* -- fairness between clients -- */

struct turn {
    struct logins_turn t;
    unsigned calls;
    enum err last;
};
static void on_turn(void *arg, enum err e)
{
    struct turn *t = arg;
    t->calls++;
    t->last = e;
}
static enum err enter(struct logins *l, struct turn *t, unsigned keyring, uint8_t client)
{
    memset(t, 0, sizeof *t);
    sample_id(t->t.keyring_id, 'K', keyring);
    t->t.role = ROLE_KRCO;
    t->t.client[0] = client;
    t->t.deadline_ms = 100;
    t->t.joins = true;
    t->t.cb = on_turn;
    t->t.arg = t;
    return logins_enter(l, &t->t);
}

Test(appliance_logins, a_client_that_fills_the_login_queue_does_not_block_another)
{
    static struct turn greedy[LIMIT_LOGIN_WAITING + 1];
    struct turn other;
    struct logins *l = NULL;
    cr_assert_eq(logins_open(&l), ERR_OK);
    for (unsigned i = 0; i <= LIMIT_LOGIN_WAITING; i++) {
        cr_assert_eq(enter(l, &greedy[i], 1, 1), ERR_OK);
    }
    struct turn more;
    cr_expect_eq(enter(l, &more, 1, 1), ERR_BUSY);
    cr_expect_eq(enter(l, &other, 1, 2), ERR_OK);
    cr_expect_eq(greedy[LIMIT_LOGIN_WAITING].last, ERR_BUSY, "the greedy one's last gives way");
    logins_leave(l, &greedy[0].t);
    cr_expect_eq(other.calls, 1, "and the other one is next");
    logins_leave(l, &other.t);
    for (unsigned i = 1; i < LIMIT_LOGIN_WAITING; i++) {
        logins_leave(l, &greedy[i].t);
    }
    cr_expect_eq(logins_waiting(l), 0);
    logins_close(l);
}

Test(appliance_logins, logins_to_many_keyrings_do_not_starve_another_client)
{
    static struct turn greedy[3 * LIMIT_LOGIN_ROUNDS];
    struct turn other;
    struct logins *l = NULL;
    unsigned compared = 0;
    cr_assert_eq(logins_open(&l), ERR_OK);
    for (unsigned i = 0; i < 3 * LIMIT_LOGIN_ROUNDS; i++) {
        cr_assert_eq(enter(l, &greedy[i], i + 1, 1), ERR_OK);
        compared += greedy[i].calls;
    }
    cr_expect_eq(compared, LIMIT_LOGIN_ROUNDS);
    cr_expect_eq(enter(l, &other, 500, 2), ERR_OK);
    cr_expect_eq(other.calls, 0);
    logins_leave(l, &greedy[0].t);
    cr_expect_eq(other.calls, 1);
    logins_leave(l, &other.t);
    for (unsigned i = 1; i < 3 * LIMIT_LOGIN_ROUNDS; i++) {
        logins_leave(l, &greedy[i].t);
    }
    logins_close(l);
}

Test(appliance_logins, fast_and_slow_logins_have_rounds_of_their_own)
{
    static struct turn slow[LIMIT_LOGIN_ROUNDS + 1], fast[LIMIT_LOGIN_FAST_ROUNDS + 1];
    struct logins *l = NULL;
    cr_assert_eq(logins_open(&l), ERR_OK);
    for (unsigned i = 0; i <= LIMIT_LOGIN_ROUNDS; i++) {
        cr_assert_eq(enter(l, &slow[i], i + 1, 1), ERR_OK);
    }
    for (unsigned i = 0; i <= LIMIT_LOGIN_FAST_ROUNDS; i++) {
        fast[i].t = (struct logins_turn){ .fast = true, .cb = on_turn, .arg = &fast[i] };
        sample_id(fast[i].t.keyring_id, 'K', 100 + i);
        cr_assert_eq(logins_enter(l, &fast[i].t), ERR_OK);
        cr_expect_eq(fast[i].calls, i < LIMIT_LOGIN_FAST_ROUNDS);
    }
    for (unsigned i = 0; i <= LIMIT_LOGIN_FAST_ROUNDS; i++) {
        logins_leave(l, &fast[i].t);
    }
    cr_expect_eq(slow[LIMIT_LOGIN_ROUNDS].calls, 0);
    for (unsigned i = 0; i <= LIMIT_LOGIN_ROUNDS; i++) {
        logins_leave(l, &slow[i].t);
    }
    logins_close(l);
}

Test(appliance_logins, a_reservation_passes_only_to_plain_logins_of_the_same_role)
{
    struct turn first, again, other, elsewhere;
    struct logins *l = NULL;
    cr_assert_eq(logins_open(&l), ERR_OK);
    cr_assert_eq(enter(l, &first, 1, 1), ERR_OK);
    cr_assert_eq(enter(l, &again, 1, 1), ERR_OK);
    cr_assert_eq(enter(l, &other, 1, 2), ERR_OK);
    cr_assert_eq(enter(l, &elsewhere, 2, 3), ERR_OK);
    again.t.joins = false;
    cr_expect_eq(logins_next(l, &first.t), &other.t);
    cr_expect_null(logins_next(l, &other.t), "a password change needs its own reservation");
    logins_leave(l, &first.t);
    cr_expect_eq(again.calls, 0, "the round goes on");
    logins_leave(l, &other.t);
    cr_expect_eq(again.calls, 1);
    logins_leave(l, &again.t);
    logins_leave(l, &elsewhere.t);
    logins_close(l);
}
