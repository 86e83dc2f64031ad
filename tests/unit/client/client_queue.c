/* SPDX-License-Identifier: Apache-2.0 */
/* Tests many in-flight calls against scripted members. Whatever the members do, every call
 * completes exactly once and no write is duplicated. */
#include <criterion/criterion.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <time.h>

#include "base/err.h"
#include "client.pb-c.h"
#include "client/base/limits.h"
#include "client/link/internal.h"
#include "proto/frame.h"
#include "proto/inputs.h"
#include "proto/policy.h"
#include "proto/wire.h"
#include "tests/lib/fake/fake_cluster.h"
#include "tests/lib/in_time.h"
#include "tests/lib/retried.h"

static struct fake_cluster f;
static struct ringkeep_client *c;
static struct ringkeep_queue *q;

#define CALLS 200u
static unsigned ended, good, wrong, again;
static int last_error;

static void open_all(unsigned members, unsigned depth, unsigned spread)
{
    const char *text = "";
    fake_cluster_open(&f, members, members);
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK, "%s",
                 text);
    cr_assert_eq(
        ringkeep_login(c, f.keyring_id, RINGKEEP_ROLE_KRCO, f.password, strlen(f.password)),
        ERR_OK);
    cr_assert_eq(ringkeep_queue_open(c, f.keyring_id, depth, spread, &q), ERR_OK, "%s",
                 ringkeep_last_text());
    ended = good = wrong = again = 0;
    last_error = ERR_OK;
}

static void close_all(void)
{
    ringkeep_queue_close(q);
    ringkeep_close(c);
    fake_cluster_close(&f);
}

static const uint8_t id[16] = { 1 };

static int submit(unsigned n);

static void on_signed(void *arg, const struct ringkeep_result *r)
{
    const char *mine = arg;
    ended++;
    last_error = r->error == ERR_OK ? last_error : r->error;
    if (r->error == ERR_OK) {
        const bool right = r->size == 5 && r->data[0] == 'S' && memcmp(r->data + 1, mine, 4) == 0;
        good += right;
        wrong += !right;
    }
    if (again > 0) { /* a callback may submit another call */
        again--;
        cr_expect_eq(submit(0), ERR_OK);
    }
}

static char texts[CALLS][4];

static int submit(unsigned n)
{
    memcpy(texts[n], &n, 4);
    const struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                      .key = { .object_id = id },
                                      .mechanism = 1,
                                      .data = texts[n],
                                      .data_size = 4 };
    return ringkeep_queue_operate(q, &use, on_signed, texts[n]);
}

static void drain(void)
{
    unsigned counted = 0;
    const unsigned before = ended;
    while (ringkeep_queue_pending(q) > 0) {
        counted += ringkeep_queue_poll(q, 1000);
    }
    cr_expect_eq(counted, ended - before);
}

static void sign_all(void)
{
    for (unsigned n = 0; n < CALLS; n++) {
        int e = submit(n);
        while (e == ERR_BUSY) {
            (void)ringkeep_queue_poll(q, 1000);
            e = submit(n);
        }
        cr_assert_eq(e, ERR_OK);
    }
    drain();
}

/* Returns the member at which the queue opened its session. A small batch of calls goes entirely to
 * that member, unless it replies late. */
static unsigned first_choice(void)
{
    unsigned member = 0;
    while (member + 1 < f.count && fake_cluster_seen(&f, member, FRAME_OPEN) == 0) {
        member++;
    }
    return member;
}

static bool all_have_signed(void)
{
    bool all = true;
    for (unsigned i = 0; i < f.count; i++) {
        all = all && fake_cluster_seen(&f, i, FRAME_SIGN) > 0;
    }
    return all;
}

static uint64_t hedge_count(void)
{
    struct ringkeep_counters counters;
    ringkeep_counters(c, &counters);
    return counters.hedges;
}

/* Signs in rounds until every member has received a request. Returns the number of rounds. */
static unsigned sign_until_all_have(void)
{
    unsigned rounds = 0;
    do { /* calls go to the least busy member, so a slow starter may get none in a round */
        sign_all();
        rounds++;
    } while (!all_have_signed() && rounds < 100);
    cr_expect(all_have_signed(), "calls are spread");
    return rounds;
}

Test(client_queue, every_call_gets_its_own_answer, .timeout = 60)
{
    struct ringkeep_counters counters;
    open_all(3, 64, 0);
    const unsigned rounds = sign_until_all_have();
    cr_expect_eq(good, CALLS * rounds);
    ringkeep_counters(c, &counters); /* each hedge or failover may open another session */
    cr_expect_lt(fake_cluster_seen_all(&f, FRAME_OPEN), 10 + counters.hedges + counters.failovers,
                 "a session is a lane's, not a call's");
    close_all();
}

/* Signs one round. Returns true if one member received every request except the hedged ones. */
static bool one_signs_all(void)
{
    unsigned before[FAKE_MEMBERS] = { 0 }, sum = 0, busiest = 0;
    const uint64_t earlier = hedge_count();
    for (unsigned i = 0; i < f.count; i++) {
        before[i] = fake_cluster_seen(&f, i, FRAME_SIGN);
    }
    good = 0;
    sign_all();
    cr_expect_eq(good, CALLS);
    for (unsigned i = 0; i < f.count; i++) {
        const unsigned seen = fake_cluster_seen(&f, i, FRAME_SIGN) - before[i];
        sum += seen;
        busiest = seen > busiest ? seen : busiest;
    }
    return sum - busiest <= hedge_count() - earlier;
}

/* Calls move away from a slow member, and one member may get an entire round by chance. The test
 * therefore requires several consecutive single-member rounds out of many. */
Test(client_queue, a_queue_with_a_spread_of_one_uses_a_single_member, .timeout = 60)
{
    const unsigned wanted = 4;
    unsigned in_a_row = 0;
    open_all(3, 64, 0);
    (void)sign_until_all_have(); /* connects to every member */
    ringkeep_queue_close(q);
    cr_assert_eq(ringkeep_queue_open(c, f.keyring_id, 64, 1, &q), ERR_OK);
    for (unsigned rounds = 0; rounds < 60 && in_a_row < wanted; rounds++) {
        in_a_row = one_signs_all() ? in_a_row + 1 : 0;
    }
    cr_expect_eq(in_a_row, wanted, "calls were spread");
    close_all();
}

Test(client_queue, calls_beyond_the_queue_depth_are_refused, .timeout = 60)
{
    open_all(1, 2, 0);
    cr_expect_eq(submit(0), ERR_OK);
    cr_expect_eq(submit(1), ERR_OK);
    cr_expect_eq(submit(2), ERR_BUSY);
    cr_expect_eq(ringkeep_queue_pending(q), 2);
    drain();
    again = 3;
    cr_expect_eq(submit(2), ERR_OK);
    drain();
    cr_expect_eq(good, 6);
    close_all();
}

Test(client_queue, an_invalid_call_occupies_no_queue_slot, .timeout = 60)
{
    struct ringkeep_queue *none = NULL;
    const struct ringkeep_use keyless = { .operation = RINGKEEP_SIGN,
                                          .data = "data",
                                          .data_size = 4 };
    open_all(1, 1, 0);
    cr_expect_eq(ringkeep_queue_open(c, f.keyring_id, 0, 0, &none), ERR_USAGE);
    cr_expect_eq(ringkeep_queue_operate(q, &keyless, on_signed, NULL), ERR_USAGE);
    cr_expect_eq(ringkeep_queue_pending(q), 0);
    cr_expect_eq(submit(0), ERR_OK);
    drain();
    cr_expect_eq(good, 1);
    cr_expect_eq(ended, 1);
    close_all();
}

Test(client_queue, a_refusal_is_returned_without_a_retry, .timeout = 60)
{
    open_all(1, 4, 0);
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, ERR_KEY_USAGE, 1);
    cr_expect_eq(submit(0), ERR_OK);
    drain();
    cr_expect_eq(last_error, ERR_KEY_USAGE);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_SIGN), 1);
    close_all();
}

Test(client_queue, no_call_fails_when_one_member_breaks_the_protocol, .timeout = 120)
{
    static const enum fake_fault faults[] = { FAKE_CLOSE,    FAKE_GARBAGE,   FAKE_NOISE,
                                              FAKE_WRONG_ID, FAKE_TOO_LONG,  FAKE_TRUNCATED,
                                              FAKE_TWICE,    FAKE_WRONG_TYPE };
    for (unsigned i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        open_all(3, 64, 0);
        fake_cluster_script(&f, first_choice(), FRAME_SIGN, faults[i], ERR_OK, 1);
        sign_all();
        cr_expect_eq(ended, CALLS);
        cr_expect_eq(good, CALLS, "fault %u: %u good, %u wrong, error %d", i, good, wrong,
                     last_error);
        close_all();
    }
}

Test(client_queue, calls_fail_over_from_a_sealed_member, .timeout = 60)
{
    open_all(2, 16, 0);
    fake_cluster_script(&f, first_choice(), FRAME_SIGN, FAKE_ERROR, ERR_SEALED, 0);
    for (unsigned n = 0; n < 8; n++) {
        cr_assert_eq(submit(n), ERR_OK);
    }
    drain();
    cr_expect_eq(good, 8);
    close_all();
}

Test(client_queue, a_session_that_is_gone_is_opened_again, .timeout = 60)
{
    open_all(1, 8, 0);
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, ERR_LOGIN_REQUIRED, 1);
    sign_all();
    cr_expect_eq(good, CALLS);
    cr_expect_geq(fake_cluster_seen(&f, 0, FRAME_OPEN), 1);
    close_all();
}

Test(client_queue, a_stopped_member_is_skipped_and_used_again_after_its_restart, .timeout = 60)
{
    open_all(2, 128, 0); /* deeper than one member's share of calls */
    fake_cluster_stop(&f, 0);
    sign_all();
    cr_expect_eq(good, CALLS);
    fake_cluster_start(&f, 0);
    const unsigned before = fake_cluster_seen(&f, 0, FRAME_SIGN);
    for (unsigned i = 0; i < 60 && fake_cluster_seen(&f, 0, FRAME_SIGN) == before; i++) {
        sign_all();
        (void)ringkeep_queue_poll(q, 0);
        const struct timespec t = { 0, 100000000 };
        (void)nanosleep(&t, NULL);
    }
    cr_expect_gt(fake_cluster_seen(&f, 0, FRAME_SIGN), before);
    close_all();
}

/* -- unresponsive members -- */

Test(client_queue, queued_calls_to_a_silent_member_are_hedged, .timeout = 60)
{
    bool asked = false;
    for (unsigned attempts = 0; attempts < 20 && !asked; attempts++) {
        retried_if(attempts > 0, "the silent member was not asked");
        open_all(3, 30, 0);
        const unsigned silent = first_choice();
        const uint64_t earlier = hedge_count();
        fake_cluster_script(&f, silent, FRAME_SIGN, FAKE_SILENT, ERR_OK, 0);
        for (unsigned n = 0; n < 30; n++) {
            cr_assert_eq(submit(n), ERR_OK);
        }
        drain();
        cr_expect_eq(good, 30, "error %d", last_error);
        asked = fake_cluster_seen(&f, silent, FRAME_SIGN) > 0;
        cr_expect(!asked || hedge_count() > earlier, "no second try");
        close_all();
    }
    cr_expect(asked, "the silent member was never asked");
}

/* When a queue's only member stops responding, its calls must move to another member without
 * waiting for the periodic member check, which takes up to a second. */
Test(client_queue, a_single_member_queue_leaves_a_silent_member_promptly, .timeout = 60)
{
    struct in_time t = { .limit_ms = LIMIT_SILENCE_MS / 2 };
    do {
        open_all(3, 8, 1);
        in_time_start(&t);
        fake_cluster_script_all(&f, FRAME_SIGN, FAKE_SILENT, ERR_OK, 0);
        for (unsigned i = 0; i < 3; i++) {
            if (fake_cluster_seen(&f, i, FRAME_OPEN) == 0) {
                fake_cluster_script(&f, i, FRAME_SIGN, FAKE_NONE, ERR_OK, 0);
            }
        }
        for (unsigned n = 0; n < 8; n++) {
            cr_assert_eq(submit(n), ERR_OK);
        }
        drain();
        cr_expect_eq(good, 8, "error %d", last_error);
        (void)in_time_stop(&t);
        close_all();
    } while (in_time_again(&t));
}

Test(client_queue, a_late_reply_is_discarded_without_closing_the_connection, .timeout = 60)
{
    open_all(2, 8, 0);
    const struct fake_member *slow = &f.member[first_choice()];
    const unsigned ended_before = slow->connections - slow->open;
    fake_cluster_script(&f, slow->number, FRAME_SIGN, FAKE_SLOW, ERR_OK, 1);
    for (unsigned round = 0; round < 30; round++) {
        for (unsigned n = 0; n < 8; n++) {
            cr_assert_eq(submit(n), ERR_OK);
        }
        drain();
        const struct timespec t = { 0, 20000000 };
        (void)nanosleep(&t, NULL);
    }
    cr_expect_eq(good, 8 * 30);
    cr_expect_eq(wrong, 0);
    cr_expect_eq(slow->connections - slow->open, ended_before);
    close_all();
}

Test(client_queue, a_call_completes_when_the_caller_polls_the_queue_descriptor, .timeout = 60)
{
    open_all(1, 8, 0);
    struct pollfd fd = { ringkeep_queue_fd(q), POLLIN, 0 };
    cr_expect_eq(poll(&fd, 1, 0), 0);
    cr_assert_eq(submit(0), ERR_OK);
    while (ringkeep_queue_poll(q, 0) == 0) {
        cr_assert_geq(poll(&fd, 1, 10000), 0);
    }
    cr_expect_eq(good, 1);
    close_all();
}

/* -- sharing with synchronous calls -- */

static int sign(void)
{
    const struct ringkeep_key key = { .object_id = id };
    char out[16] = "";
    size_t size = sizeof(out);
    return ringkeep_operate(c, f.keyring_id, RINGKEEP_SIGN, &key, 1, NULL, 0, "data", 4, NULL, 0,
                            out, &size);
}

static uint64_t connections(void)
{
    struct ringkeep_counters counters;
    ringkeep_counters(c, &counters);
    return counters.connections;
}

Test(client_queue, a_queue_shares_connection_and_session_with_synchronous_calls, .timeout = 60)
{
    open_all(1, 8, 0);
    sign_all();
    cr_expect_eq(sign(), ERR_OK);
    cr_expect_eq(connections(), 1);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_OPEN), 0, "and the login's session");
    close_all();
}

Test(client_queue, closing_a_queue_with_pending_calls_keeps_the_connection, .timeout = 60)
{
    open_all(1, 40, 0);
    for (unsigned n = 0; n < 40; n++) {
        cr_assert_eq(submit(n), ERR_OK);
    }
    (void)ringkeep_queue_poll(q, 0);
    ringkeep_queue_close(q);
    q = NULL;
    cr_expect_eq(ended, 40);
    cr_expect_eq(sign(), ERR_OK);
    cr_expect_eq(connections(), 1);
    close_all();
}

Test(client_queue, the_queue_descriptor_signals_a_reply_that_another_call_read, .timeout = 60)
{
    open_all(1, 8, 0);
    struct pollfd fd = { ringkeep_queue_fd(q), POLLIN, 0 };
    fake_cluster_script(&f, 0, FRAME_SIGN, FAKE_SLOW, ERR_OK, 1); /* too late for the next poll */
    cr_assert_eq(submit(0), ERR_OK);
    cr_assert_eq(ringkeep_queue_poll(q, 0), 0);
    cr_expect_eq(sign(), ERR_OK); /* also reads the queued call's reply */
    cr_expect_eq(sign(), ERR_OK); /* reads the reply to the ping that the delay has caused */
    cr_expect_eq(poll(&fd, 1, 0), 1);
    cr_expect_eq(ringkeep_queue_poll(q, 0), 1);
    cr_expect_eq(good, 1);
    cr_expect_eq(poll(&fd, 1, 0), 0);
    close_all();
}

static void *sign_many(void *arg)
{
    unsigned *failures = arg;
    for (unsigned i = 0; i < CALLS; i++) {
        *failures += sign() != ERR_OK;
    }
    return NULL;
}

Test(client_queue, threads_and_a_queue_lose_no_call_while_members_die, .timeout = 60)
{
    pthread_t thread[4];
    unsigned failures[4] = { 0 };
    open_all(3, 32, 0);
    for (unsigned i = 0; i < 4; i++) {
        cr_assert_eq(pthread_create(&thread[i], NULL, sign_many, &failures[i]), 0);
    }
    for (unsigned round = 0; round < 3; round++) {
        fake_cluster_stop(&f, round);
        sign_all();
        fake_cluster_start(&f, round);
    }
    for (unsigned i = 0; i < 4; i++) {
        cr_assert_eq(pthread_join(thread[i], NULL), 0);
        cr_expect_eq(failures[i], 0);
    }
    cr_expect_eq(good, 3 * CALLS, "error %d", last_error);
    close_all();
}

Test(client_queue, a_queue_cannot_sign_after_logout, .timeout = 60)
{
    open_all(2, 8, 0);
    sign_all();
    cr_assert_eq(ringkeep_logout(c, f.keyring_id), ERR_OK);
    cr_assert_eq(submit(0), ERR_OK);
    drain();
    cr_expect_eq(last_error, ERR_LOGIN_REQUIRED);
    cr_expect_eq(good, CALLS);
    cr_assert_eq(
        ringkeep_login(c, f.keyring_id, RINGKEEP_ROLE_KRCO, f.password, strlen(f.password)),
        ERR_OK);
    sign_all();
    cr_expect_eq(good, 2 * CALLS);
    close_all();
}

/* -- writes --------------------------------------------------------------------------- */

static unsigned made;

static void on_made(void *arg, const struct ringkeep_result *r)
{
    (void)arg;
    ended++;
    last_error = r->error;
    made += r->error == ERR_OK && r->object_count == 1;
}

static int generate_as(bool token)
{
    static const uint8_t list[] = { 0, 0, 0, 0, 8, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0 };
    const struct ringkeep_keygen_params params = { 0x1080, list, sizeof(list), NULL, 0, token };
    return ringkeep_queue_generate(q, &params, on_made, NULL);
}

static int generate(void)
{
    return generate_as(true);
}

Test(client_queue, a_retried_queued_write_keeps_its_request_id, .timeout = 60)
{
    static const enum fake_fault lost[] = { FAKE_DO_CLOSE, FAKE_DO_ERROR };
    for (unsigned i = 0; i < 2; i++) {
        open_all(2, 8, 0);
        made = 0;
        fake_cluster_script_all(&f, FRAME_GENERATE, lost[i], ERR_UNKNOWN_OUTCOME, 1);
        cr_assert_eq(generate(), ERR_OK);
        drain();
        cr_expect_eq(made, 1, "error %d", last_error);
        cr_expect_eq(f.write_count, 1);
        cr_expect_geq(f.request_count, 2);
        for (unsigned n = 1; n < f.request_count; n++) {
            cr_expect_arr_eq(f.request_id[n], f.request_id[0], 16);
            cr_expect_eq(f.base_index[n], f.base_index[0]);
        }
        close_all();
    }
}

/* A write that waits for quorum must not block the queue's other calls. */
Test(client_queue, a_write_waiting_for_quorum_does_not_block_other_calls, .timeout = 60)
{
    open_all(3, 8, 0);
    made = 0;
    fake_cluster_script_all(&f, FRAME_GENERATE, FAKE_ERROR, ERR_NO_QUORUM, 0);
    cr_assert_eq(generate(), ERR_OK);
    for (unsigned n = 0; n < 20; n++) {
        const unsigned before = good;
        cr_assert_eq(submit(n), ERR_OK);
        while (good == before) {
            (void)ringkeep_queue_poll(q, 10);
            cr_assert_eq(made, 0);
        }
    }
    cr_expect_eq(ringkeep_queue_pending(q), 1);
    fake_cluster_script_all(&f, FRAME_GENERATE, FAKE_NONE, ERR_OK, 0);
    drain();
    cr_expect_eq(made, 1, "error %d", last_error);
    cr_expect_eq(f.write_count, 1);
    close_all();
}

Test(client_queue, a_write_without_a_reply_has_an_unknown_outcome, .timeout = 60)
{
    open_all(1, 8, 0);
    fake_cluster_script_all(&f, FRAME_GENERATE, FAKE_SILENT, ERR_OK, 0);
    ringkeep_set_call_ms(c, 500);
    cr_assert_eq(generate(), ERR_OK);
    drain();
    cr_expect_eq(ended, 1);
    cr_expect_eq(last_error, ERR_UNKNOWN_OUTCOME);
    close_all();
}

/* Generating a session key can take longer than a signature, so LIMIT_REQUEST_MS must not apply. */
Test(client_queue, slow_session_key_generation_is_not_resent, .timeout = 60)
{
    open_all(1, 8, 0);
    fake_cluster_script_all(&f, FRAME_GENERATE, FAKE_SILENT, ERR_OK, 0);
    ringkeep_set_call_ms(c, LIMIT_REQUEST_MS + 500);
    cr_assert_eq(generate_as(false), ERR_OK);
    drain();
    cr_expect_eq(last_error, ERR_TIMEOUT);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_GENERATE), 1);
    close_all();
}

Test(client_queue, closing_a_queue_cancels_each_pending_call_once, .timeout = 60)
{
    open_all(1, 8, 0);
    for (unsigned n = 0; n < 8; n++) {
        cr_assert_eq(submit(n), ERR_OK);
    }
    close_all();
    cr_expect_eq(ended, 8);
    cr_expect_eq(last_error, ERR_CANCELLED);
}

/* -- error texts -- */

#define DENIED 8u /* inputs of the first combined request */

static uint64_t denial_of(unsigned input)
{
    return policy_denial(POLICY_OF_KEYRING, input % 2 == 0 ? POLICY_STRICT : POLICY_FORCE_STC);
}

static void deny_inputs(const struct frame *request, struct buf *out)
{
    uint8_t list[1 + DENIED * (INPUT_RESULT_HEAD + INPUT_DENIAL)] = { DENIED };
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    size_t size = 1;
    if (request->type != FRAME_VERIFY) {
        return;
    }
    for (unsigned i = 0; i < DENIED; i++) {
        const struct input_result result = { .error = ERR_POLICY, .denial = denial_of(i) };
        size += input_result_encode(&result, list + size);
    }
    reply.has_data = reply.has_recovery_epoch = 1;
    reply.data = wire_array(list, size);
    reply.recovery_epoch = wire_array(f.recovery_epoch, ID_SIZE);
    buf_clear(out);
    (void)!message_append(out, FRAME_VERIFY | FRAME_REPLY, request->request, &reply,
                          LIMIT_FRAME_CLIENT);
}

static void on_denied(void *arg, const struct ringkeep_result *r)
{
    ended++;
    cr_expect_eq(r->error, ERR_POLICY);
    cr_expect_str_eq(ringkeep_last_text(), (const char *)arg);
}

Test(client_queue, each_failed_input_of_a_combined_request_has_its_own_text, .timeout = 60)
{
    static char wanted[DENIED][LIMIT_ERROR_TEXT];
    const struct ringkeep_use use = { .operation = RINGKEEP_VERIFY,
                                      .key = { .object_id = id },
                                      .mechanism = 1 };
    const char *text = "";
    fake_cluster_open(&f, 1, 1);
    f.twist = deny_inputs;
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK);
    cr_assert_eq(ringkeep_queue_open(c, f.keyring_id, DENIED, 0, &q), ERR_OK);
    for (unsigned i = 0; i < DENIED; i++) {
        cr_assert(policy_denial_text(denial_of(i), wanted[i]));
        cr_assert_eq(ringkeep_queue_operate(q, &use, on_denied, wanted[i]), ERR_OK);
    }
    drain();
    cr_expect_eq(ended, DENIED);
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_VERIFY), 1);
    close_all();
}

/* -- calls for different keys -- */

#define MIXED 8u
static unsigned declined; /* the member declines the first inputs of a mixed request */

/* Refuses every other input with a denial that is the first byte of its key's id. */
static void answer_mixed(const struct frame *request, struct buf *out)
{
    uint8_t list[1 + MIXED * (INPUT_RESULT_HEAD + INPUT_DENIAL)] = { MIXED };
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    MESSAGE_SCOPED *arena = NULL;
    void *message = NULL;
    size_t size = 1;
    if (request->type != FRAME_VERIFY ||
        message_unpack(&ringkeep__operate__descriptor, request->payload, &arena, &message) !=
            ERR_OK) {
        return;
    }
    const Ringkeep__Operate *m = message;
    for (unsigned i = 0; i < m->key_ids.len / ID_SIZE; i++) {
        const struct input_result result = {
            .error = i < declined ? ERR_TOO_LARGE : ERR_POLICY,
            .denial = denial_of(m->key_ids.data[i * (size_t)ID_SIZE]),
        };
        size += input_result_encode(&result, list + size);
    }
    reply.error = m->has_key_ids ? ERR_OK : ERR_NOTFOUND;
    reply.has_data = reply.has_recovery_epoch = 1;
    reply.data = wire_array(list, size);
    reply.recovery_epoch = wire_array(f.recovery_epoch, ID_SIZE);
    buf_clear(out);
    (void)!message_append(out, FRAME_VERIFY | FRAME_REPLY, request->request, &reply,
                          LIMIT_FRAME_CLIENT);
}

/* Counts the answers of single requests as `wrong`. */
static void on_mixed(void *arg, const struct ringkeep_result *r)
{
    char wanted[LIMIT_ERROR_TEXT];
    cr_assert(policy_denial_text(denial_of(*(const uint8_t *)arg), wanted));
    ended++;
    good += r->error == ERR_POLICY && strcmp(ringkeep_last_text(), wanted) == 0;
    wrong += r->error == ERR_NOTFOUND;
}

/* Makes a call for each of MIXED keys, and expects this many requests and single answers. */
static void expect_mixed(unsigned requests, unsigned singles)
{
    static uint8_t ids[MIXED][ID_SIZE];
    const unsigned before = fake_cluster_seen_all(&f, FRAME_VERIFY);
    good = wrong = 0;
    for (unsigned i = 0; i < MIXED; i++) {
        const struct ringkeep_use use = { .operation = RINGKEEP_VERIFY,
                                          .key = { .object_id = ids[i] },
                                          .mechanism = 1 };
        ids[i][0] = (uint8_t)(i + 1);
        cr_assert_eq(ringkeep_queue_operate(q, &use, on_mixed, ids[i]), ERR_OK);
    }
    drain();
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_VERIFY) - before, requests);
    cr_expect(wrong == singles && good == MIXED - singles, "%u single, %u mixed", wrong, good);
}

static void open_mixed(void)
{
    const char *text = "";
    fake_cluster_open(&f, 1, 1);
    f.twist = answer_mixed;
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK);
    cr_assert_eq(ringkeep_queue_open(c, f.keyring_id, MIXED, 0, &q), ERR_OK);
}

Test(client_queue, keys_share_a_request_until_a_member_declines_many_inputs, .timeout = 60)
{
    open_mixed();
    expect_mixed(1, 0);
    declined = 1;
    expect_mixed(2, 1);
    declined = 2;
    expect_mixed(3, 2);
    expect_mixed(MIXED, MIXED);
    close_all();
}
