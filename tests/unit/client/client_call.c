/* SPDX-License-Identifier: Apache-2.0 */
/* Tests libringkeep against scripted members over loopback TLS: failover, retries with the same
 * request id, malformed replies, sessions, threads and fork. */
#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "client/base/limits.h"
#include "client/link/pool.h"
#include "client/link/internal.h"
#include "proto/frame.h"
#include "tests/lib/fake/fake_cluster.h"
#include "tests/lib/in_time.h"
#include "tests/lib/retried.h"

static struct fake_cluster f;
static struct ringkeep_client *c;

static void open_all(unsigned members, unsigned seeds)
{
    const char *text = "";
    fake_cluster_open(&f, members, seeds);
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK, "%s",
                 text);
}

static void close_all(void)
{
    ringkeep_close(c);
    fake_cluster_close(&f);
}

static int login(void)
{
    return ringkeep_login(c, f.keyring_id, RINGKEEP_ROLE_KRCO, f.password, strlen(f.password));
}

static int sign(void)
{
    static const uint8_t id[16] = { 1 };
    const struct ringkeep_key key = { .object_id = id };
    char out[16] = "";
    size_t size = sizeof(out);
    const int e = ringkeep_operate(c, f.keyring_id, RINGKEEP_SIGN, &key, 1, NULL, 0, "data", 4,
                                   NULL, 0, out, &size);
    if (e == ERR_OK) {
        cr_expect_eq(size, 5);
        cr_expect_arr_eq(out, "Sdata", 5);
    }
    return e;
}

static int generate(bool token)
{
    static const uint8_t list[] = { 0, 0, 0, 0, 8, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0 };
    return ringkeep_generate(c, f.keyring_id, 0x1080, list, sizeof(list), NULL, 0, token, NULL,
                             NULL);
}

/* Expects ERR_UNREACHABLE while all members are stopped. A call whose deadline expires during an
 * attempt returns ERR_TIMEOUT instead, and is repeated. */
static void expect_unreachable(int (*call)(void))
{
    int e = ERR_TIMEOUT;
    ringkeep_set_call_ms(c, 500);
    for (unsigned attempts = 0; attempts < 10 && e == ERR_TIMEOUT; attempts++) {
        retried_if(attempts > 0, "a call to stopped members timed out");
        e = call();
    }
    cr_expect_eq(e, ERR_UNREACHABLE, "%s", ringkeep_error_text(e));
}

static void timed_sign(struct in_time *t)
{
    in_time_start(t);
    cr_expect_eq(sign(), ERR_OK);
    (void)in_time_stop(t);
}

/* -- normal operation -- */

Test(client_call, one_login_is_valid_at_every_member, .timeout = 60)
{
    struct ringkeep_slot slot;
    size_t count = 0;
    open_all(3, 1);
    cr_assert_eq(ringkeep_slots(c, &slot, 1, &count), ERR_OK);
    cr_expect_eq(count, 1);
    cr_expect_eq(slot.slot, 7);
    cr_expect_str_eq(slot.label, "signing");
    cr_expect_eq(sign(), ERR_LOGIN_REQUIRED);
    cr_assert_eq(login(), ERR_OK, "%s", ringkeep_last_text());
    cr_expect(ringkeep_logged_in(c, f.keyring_id));
    cr_expect_eq(ringkeep_login_role(c, f.keyring_id), RINGKEEP_ROLE_KRCO);
    cr_expect_eq(sign(), ERR_OK);
    for (unsigned i = 0; i < 2; i++) { /* fail over to members learned from the cluster */
        fake_cluster_stop(&f, i);
        cr_expect_eq(sign(), ERR_OK);
    }
    cr_expect_eq(f.logins, 1);
    cr_expect_eq(ringkeep_logout(c, f.keyring_id), ERR_OK);
    cr_expect_eq(sign(), ERR_LOGIN_REQUIRED);
    cr_expect_eq(ringkeep_logout(c, f.keyring_id), ERR_LOGIN_REQUIRED);
    close_all();
}

Test(client_call, a_connection_serves_many_requests, .timeout = 60)
{
    struct ringkeep_counters counters;
    open_all(1, 1);
    cr_assert_eq(login(), ERR_OK);
    for (int i = 0; i < 50; i++) {
        cr_assert_eq(sign(), ERR_OK);
    }
    ringkeep_counters(c, &counters);
    cr_expect_eq(counters.connections, 1);
    cr_expect_eq(counters.failovers, 0);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_OPEN), 0, "the login has opened the session");
    close_all();
}

Test(client_call, random_bytes_come_in_chunks, .timeout = 60)
{
    uint8_t *out = calloc(1, 150000);
    open_all(1, 1);
    cr_assert_eq(ringkeep_random(c, out, 150000), ERR_OK);
    cr_expect_eq(out[149999], 0xa5);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_RANDOM), 3);
    free(out);
    close_all();
}

Test(client_call, a_short_output_buffer_returns_the_required_size, .timeout = 60)
{
    static const uint8_t id[16] = { 1 };
    const struct ringkeep_key key = { .object_id = id };
    char out[4];
    size_t size = sizeof(out);
    open_all(1, 1);
    cr_assert_eq(login(), ERR_OK);
    cr_expect_eq(ringkeep_operate(c, f.keyring_id, RINGKEEP_SIGN, &key, 1, NULL, 0, "data", 4, NULL,
                                  0, out, &size),
                 ERR_TOO_LARGE);
    cr_expect_eq(size, 5);
    size = 0;
    cr_expect_eq(ringkeep_operate(c, f.keyring_id, RINGKEEP_VERIFY, &key, 1, NULL, 0, "data", 4,
                                  "Sdata", 5, NULL, &size),
                 ERR_OK);
    cr_expect_eq(ringkeep_operate(c, f.keyring_id, RINGKEEP_VERIFY, &key, 1, NULL, 0, "data", 4,
                                  "Xdata", 5, NULL, NULL),
                 ERR_SIGNATURE_INVALID);
    close_all();
}

/* -- failover and retry ------------------------------------------------------------------ */

Test(client_call, learned_members_are_remembered_across_client_restarts, .timeout = 60)
{
    const char *text = "";
    open_all(3, 1);
    cr_assert_eq(login(), ERR_OK);
    cr_assert_eq(sign(), ERR_OK);
    char saved[512] = ""; /* also has the configured member, for other configurations */
    FILE *file = fopen(fake_cluster_path(&f, "login.state.members"), "re");
    cr_assert_not_null(file);
    cr_expect_gt(fread(saved, 1, sizeof saved - 1, file), 0);
    (void)fclose(file);
    cr_expect_not_null(strstr(saved, c->config.members[0]));
    ringkeep_close(c);
    fake_cluster_stop(&f, 0); /* the only configured member */
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK);
    cr_expect_eq(login(), ERR_OK, "%s", ringkeep_last_text());
    cr_expect_eq(sign(), ERR_OK);
    ringkeep_close(c);
    (void)unlink(fake_cluster_path(&f, "login.state.members")); /* forget the learned members */
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK);
    expect_unreachable(login);
    close_all();
}

static void stop_one_that_signed(unsigned *alive) /* `alive` has one bit per member */
{
    for (unsigned i = 0; i < f.count; i++) {
        if ((*alive & 1u << i) != 0 && fake_cluster_seen(&f, i, FRAME_SIGN) > 0) {
            fake_cluster_stop(&f, i);
            *alive &= ~(1u << i);
            return;
        }
    }
    cr_assert_fail("no member that is alive has signed");
}

Test(client_call, a_stopped_member_is_skipped_without_delay, .timeout = 60)
{
    struct in_time t = { .limit_ms = 1000 };
    do {
        open_all(3, 3);
        cr_assert_eq(login(), ERR_OK);
        cr_assert_eq(sign(), ERR_OK);
        unsigned alive = 07;
        for (unsigned i = 0; i < 2; i++) {
            stop_one_that_signed(&alive);
            timed_sign(&t);
        }
        stop_one_that_signed(&alive);
        expect_unreachable(sign);
        fake_cluster_start(&f, 1);
        ringkeep_set_call_ms(c, 10000);
        cr_expect_eq(sign(), ERR_OK);
        close_all();
    } while (in_time_again(&t));
}

/* Signs while the client's preferred member is cut off, which forces a hedged request. On a busy
 * machine the client may prefer the other member by then, so the setup is repeated. */
static void sign_past_a_cut_member(struct in_time *t)
{
    struct ringkeep_counters earlier, counters;
    for (unsigned attempts = 0; attempts < 50; attempts++) {
        retried_if(attempts > 0, "the member that is cut off was not asked first");
        open_all(2, 2);
        cr_assert_eq(login(), ERR_OK);
        cr_assert_eq(sign(), ERR_OK);
        fake_cluster_cut(&f, fake_cluster_seen(&f, 0, FRAME_SIGN) > 0 ? 0 : 1);
        ringkeep_counters(c, &earlier);
        timed_sign(t);
        ringkeep_counters(c, &counters);
        if (counters.hedges > earlier.hedges) {
            return;
        }
        close_all();
    }
    cr_assert_fail("the cut member was never asked");
}

Test(client_call, a_request_to_a_partitioned_member_is_hedged_before_tcp_times_out, .timeout = 60)
{
    struct ringkeep_counters earlier, counters;
    struct in_time t = { .limit_ms = 2000 };
    do {
        sign_past_a_cut_member(&t);
        ringkeep_counters(c, &earlier);
        for (unsigned i = 0; i < 20; i++) {
            cr_expect_eq(sign(), ERR_OK);
        }
        ringkeep_counters(c, &counters);
        cr_expect_lt(counters.hedges - earlier.hedges, 10,
                     "the cut member is asked again and again");
        close_all();
    } while (in_time_again(&t));
}

Test(client_call, a_member_restart_causes_no_error_or_delay, .timeout = 60)
{
    struct in_time t = { .limit_ms = 500 };
    do {
        open_all(1, 1);
        cr_assert_eq(login(), ERR_OK);
        cr_assert_eq(sign(), ERR_OK);
        fake_cluster_stop(&f, 0);
        fake_cluster_start(&f, 0);
        timed_sign(&t);
        close_all();
    } while (in_time_again(&t));
}

Test(client_call, reconnecting_resumes_the_tls_session, .timeout = 60)
{
    struct ringkeep_counters counters;
    open_all(1, 1);
    cr_assert_eq(login(), ERR_OK);
    cr_assert_eq(sign(), ERR_OK);
    for (unsigned i = 0; i < 2; i++) {
        fake_cluster_stop(&f, 0);
        fake_cluster_start(&f, 0);
        cr_expect_eq(sign(), ERR_OK);
    }
    ringkeep_counters(c, &counters);
    cr_expect_eq(counters.connections, 3);
    cr_expect_eq(counters.resumed, 2);
    close_all();
}

Test(client_call, transient_errors_are_retried_until_the_deadline, .timeout = 60)
{
    struct ringkeep_counters counters;
    struct in_time t = { .limit_ms = 2000 };
    do {
        open_all(2, 2);
        cr_assert_eq(login(), ERR_OK);
        fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, ERR_SEALED, 3);
        cr_expect_eq(sign(), ERR_OK);
        ringkeep_counters(c, &counters); /* on a busy machine, hedging adds requests */
        cr_expect_geq(fake_cluster_seen_all(&f, FRAME_SIGN), 4);
        cr_expect_leq(fake_cluster_seen_all(&f, FRAME_SIGN), 7 + counters.hedges);
        fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, ERR_LAGGING, 0);
        ringkeep_set_call_ms(c, 400);
        in_time_start(&t);
        cr_expect_eq(sign(), ERR_LAGGING);
        const uint64_t took = in_time_stop(&t);
        cr_expect_geq(took, 200);
        close_all();
    } while (in_time_again(&t));
}

/* Makes all members reply with `e`, and expects one signature to take `times` requests. Repeats the
 * test if a slow reply caused extra requests. */
static void expect_request_count(unsigned members, enum err e, unsigned times)
{
    unsigned seen = times + 1;
    for (unsigned attempts = 0; attempts < 10 && seen > times; attempts++) {
        retried_if(attempts > 0, "%s took %u requests instead of %u", err_name(e), seen, times);
        open_all(members, members);
        cr_assert_eq(login(), ERR_OK);
        fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, e, 0);
        cr_expect_eq(sign(), (int)e);
        seen = fake_cluster_seen_all(&f, FRAME_SIGN);
        close_all();
    }
    cr_expect_eq(seen, times, "%s: %u requests", err_name(e), seen);
}

Test(client_call, refusals_and_worker_crashes_are_not_retried, .timeout = 60)
{
    static const enum err final[] = { ERR_WORKER_DIED, ERR_QUARANTINED, ERR_KEY_USAGE, ERR_NOTFOUND,
                                      ERR_TOO_OLD };
    for (unsigned i = 0; i < sizeof(final) / sizeof(final[0]); i++) {
        expect_request_count(3, final[i], 1);
    }
}

Test(client_call, a_member_specific_error_is_tried_once_at_each_member, .timeout = 60)
{
    expect_request_count(2, ERR_ALGORITHM, 2);
    expect_request_count(2, ERR_CORRUPT, 2);
}

Test(client_call, a_retried_write_keeps_its_request_id_and_base_index, .timeout = 60)
{
    static const enum fake_fault lost[] = { FAKE_DO_CLOSE, FAKE_DO_ERROR };
    open_all(3, 3);
    cr_assert_eq(login(), ERR_OK);
    for (unsigned i = 0; i < 2; i++) {
        f.request_count = f.write_count = 0;
        const uint64_t index = f.index;
        fake_cluster_script_all(&f, FRAME_GENERATE, lost[i], ERR_UNKNOWN_OUTCOME, 1);
        cr_expect_eq(generate(true), ERR_OK, "%s", ringkeep_last_text());
        cr_expect_geq(f.request_count, 2);
        cr_expect_eq(f.write_count, 1, "one object, whatever was lost");
        for (unsigned n = 1; n < f.request_count; n++) {
            cr_expect_arr_eq(f.request_id[n], f.request_id[0], 16);
            cr_expect_eq(f.base_index[n], f.base_index[0]);
        }
        cr_expect_eq(f.base_index[0], index);
    }
    close_all();
}

Test(client_call, a_write_whose_replies_are_all_lost_has_an_unknown_outcome, .timeout = 60)
{
    open_all(2, 2);
    cr_assert_eq(login(), ERR_OK);
    fake_cluster_script_all(&f, FRAME_GENERATE, FAKE_DO_CLOSE, ERR_OK, 0);
    ringkeep_set_call_ms(c, 400);
    cr_expect_eq(generate(true), ERR_UNKNOWN_OUTCOME);
    cr_expect_eq(f.write_count, 1);
    close_all();
}

Test(client_call, a_call_to_a_silent_member_times_out_at_its_deadline, .timeout = 60)
{
    struct in_time t = { .limit_ms = 1500 };
    do {
        open_all(1, 1);
        cr_assert_eq(login(), ERR_OK);
        fake_cluster_script_all(&f, FRAME_SIGN, FAKE_SILENT, ERR_OK, 0);
        ringkeep_set_call_ms(c, 600);
        in_time_start(&t);
        cr_expect_eq(sign(), ERR_TIMEOUT);
        (void)in_time_stop(&t);
        close_all();
    } while (in_time_again(&t));
}

Test(client_call, a_request_to_a_silent_member_is_hedged_to_another, .timeout = 60)
{
    struct ringkeep_counters counters;
    struct in_time t = { .limit_ms = 2000 };
    do {
        open_all(2, 2);
        cr_assert_eq(login(), ERR_OK);
        cr_assert_eq(sign(), ERR_OK);
        fake_cluster_script_first(&f, FRAME_SIGN, FAKE_SILENT);
        in_time_start(&t);
        for (unsigned i = 0; i < 10; i++) {
            cr_expect_eq(sign(), ERR_OK);
        }
        (void)in_time_stop(&t);
        ringkeep_counters(c, &counters);
        cr_expect_gt(counters.hedges, 0, "no second try");
        cr_expect_lt(counters.hedges, 10, "the silent one is not left alone");
        close_all();
    } while (in_time_again(&t));
}

/* Hedging must also cover opening the session. Otherwise packet loss at one member stalls
 * signatures for up to two seconds. */
Test(client_call, a_stalled_session_open_does_not_delay_a_signature, .timeout = 60)
{
    struct in_time t = { .limit_ms = 1000 };
    do {
        open_all(3, 3);
        f.only_tickets = true;
        cr_assert_eq(login(), ERR_OK);
        fake_cluster_script_first(&f, FRAME_OPEN, FAKE_SILENT);
        timed_sign(&t);
        cr_expect_lt(fake_cluster_first(&f), f.count, "no session was opened");
        close_all();
    } while (in_time_again(&t));
}

/* Signs while one member is slow to open a session, and returns that member. Repeats the setup if
 * the member was used anyway, as can happen on a busy machine. */
static unsigned sign_past_a_slow_member(void)
{
    for (unsigned attempts = 0; attempts < 10; attempts++) {
        retried_if(attempts > 0, "the client waited for the slow member");
        open_all(3, 3);
        f.only_tickets = true;
        cr_assert_eq(login(), ERR_OK);
        fake_cluster_script_first(&f, FRAME_OPEN, FAKE_SLOW);
        cr_expect_eq(sign(), ERR_OK);
        const unsigned slow = fake_cluster_first(&f);
        cr_assert_lt(slow, f.count);
        if (fake_cluster_seen(&f, slow, FRAME_SIGN) == 0) {
            return slow;
        }
        close_all();
    }
    cr_assert_fail("the client always waited for the slow member");
    return 0;
}

Test(client_call, a_session_that_opened_late_is_used, .timeout = 60)
{
    const unsigned slow = sign_past_a_slow_member();
    cr_assert(fake_cluster_await(&f, slow, FRAME_OPEN, 1));
    cr_expect_eq(sign(), ERR_OK); /* this call reads the late OPEN reply */
    for (unsigned i = 0; i < f.count; i++) {
        if (i != slow) {
            fake_cluster_stop(&f, i);
        }
    }
    cr_expect_eq(sign(), ERR_OK);
    cr_expect_gt(fake_cluster_seen(&f, slow, FRAME_SIGN), 0);
    cr_expect_eq(fake_cluster_seen(&f, slow, FRAME_OPEN), 1);
    cr_expect_eq(fake_cluster_seen(&f, slow, FRAME_CLOSE), 0);
    close_all();
}

Test(client_call, calls_do_not_wait_for_a_ticket_refresh_or_a_new_member_map, .timeout = 60)
{
    struct in_time t = { .limit_ms = 1000 };
    do {
        open_all(3, 3);
        cr_assert_eq(login(), ERR_OK);
        cr_assert_eq(sign(), ERR_OK);
        fake_cluster_script_all(&f, FRAME_REFRESH, FAKE_SILENT, ERR_OK, 0);
        fake_cluster_script_all(&f, FRAME_HELLO, FAKE_SILENT, ERR_OK, 0);
        c->keyrings->login.refresh_at_ms = 0;
        f.map_epoch++;
        timed_sign(&t);
        timed_sign(&t);
        cr_expect(fake_cluster_await_seen(&f, FRAME_REFRESH));
        cr_expect_eq(fake_cluster_seen_all(&f, FRAME_REFRESH), 1);
        close_all();
    } while (in_time_again(&t));
}

/* A HELLO reply carries a member map, which must not trigger further HELLOs endlessly. */
Test(client_call, hello_requests_are_not_repeated_endlessly, .timeout = 60)
{
    open_all(3, 3);
    cr_assert_eq(login(), ERR_OK);
    for (unsigned i = 0; i < 100; i++) {
        cr_assert_eq(sign(), ERR_OK);
        (void)usleep(2000); /* leaves time to open a second connection */
    }
    cr_expect_leq(fake_cluster_seen_all(&f, FRAME_HELLO), 6);
    close_all();
}

Test(client_call,
     a_third_member_answers_where_the_first_is_silent_and_the_second_lags,
     .timeout = 60)
{
    struct in_time t = { .limit_ms = 1000 };
    do {
        open_all(3, 3);
        cr_assert_eq(login(), ERR_OK);
        cr_assert_eq(sign(), ERR_OK);
        fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, ERR_LAGGING, 1);
        fake_cluster_script_first(&f, FRAME_SIGN, FAKE_SILENT);
        timed_sign(&t);
        close_all();
    } while (in_time_again(&t));
}

Test(client_call, a_request_with_a_key_authorization_is_never_hedged, .timeout = 60)
{
    static const uint8_t id[16] = { 1 }, authorization[16] = { 2 };
    const struct ringkeep_key key = { .object_id = id, .authorization = authorization };
    struct ringkeep_counters counters;
    char out[16] = "";
    size_t size = sizeof(out);
    open_all(2, 2);
    cr_assert_eq(login(), ERR_OK);
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_SILENT, ERR_OK, 1);
    ringkeep_set_call_ms(c, 500);
    cr_expect_eq(ringkeep_operate(c, f.keyring_id, RINGKEEP_SIGN, &key, 1, NULL, 0, "data", 4, NULL,
                                  0, out, &size),
                 ERR_TIMEOUT);
    ringkeep_counters(c, &counters);
    cr_expect_eq(counters.hedges, 0);
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_SIGN), 1);
    close_all();
}

Test(client_call, hedges_and_retries_stay_within_their_budgets, .timeout = 60)
{
    struct client_budget b;
    unsigned hedges = 0, retries = 0;
    client_budget_init(&b, 1000);
    for (unsigned i = 0; i < 10000; i++) {
        client_budget_request(&b);
        hedges += client_budget_hedge(&b, 1);
        retries += client_budget_retry(&b, 1000);
    }
    cr_expect_leq(hedges, LIMIT_HEDGE_BURST + 10000 * LIMIT_HEDGE_PERCENT / 100);
    cr_expect_geq(hedges, 10000 * LIMIT_HEDGE_PERCENT / 100);
    cr_expect_leq(retries, LIMIT_RETRY_BURST + 10000 * LIMIT_RETRY_PERCENT / 100);
    cr_expect_geq(retries, 10000 * LIMIT_RETRY_PERCENT / 100);
    cr_expect_not(client_budget_retry(&b, 1000));
    cr_expect(client_budget_retry(&b, 2000), "a client that does little else goes on, slowly");
}

Test(client_call, a_hedged_combined_request_pays_for_every_input, .timeout = 60)
{
    struct client_budget b;
    unsigned inputs = 0;
    client_budget_init(&b, 1000);
    for (unsigned i = 0; i < 10000; i++) {
        client_budget_request(&b);
        inputs += LIMIT_INPUTS * client_budget_hedge(&b, LIMIT_INPUTS);
    }
    cr_expect_leq(inputs, LIMIT_HEDGE_BURST + LIMIT_INPUTS + 10000 * LIMIT_HEDGE_PERCENT / 100);
    cr_expect_geq(inputs, 10000 * LIMIT_HEDGE_PERCENT / 100);
}

Test(client_call, a_slow_member_receives_fewer_requests, .timeout = 60)
{
    uint64_t tried = 0;
    unsigned slow_turns = 0;
    open_all(2, 2);
    const unsigned slow = client_pool_choose(c, &tried);
    const unsigned fast = client_pool_choose(c, &tried);
    client_pool_release(c, slow);
    client_pool_release(c, fast);
    for (unsigned i = 0; i < 50; i++) {
        client_pool_record_latency(c, slow, 60000);
        client_pool_record_latency(c, fast, 1000);
    }
    for (unsigned i = 0; i < 16; i++) {
        tried = 0;
        slow_turns += client_pool_choose(c, &tried) == slow;
    }
    cr_expect_leq(slow_turns, 2);
    for (unsigned i = 0; i < 16; i++) {
        client_pool_release(c, i < slow_turns ? slow : fast);
    }
    close_all();
}

/* -- hostile answers --------------------------------------------------------------------- */

Test(client_call, hostile_answers_are_clean_errors, .timeout = 60)
{
    static const enum fake_fault hostile[] = { FAKE_GARBAGE, FAKE_NOISE, FAKE_WRONG_ID,
                                               FAKE_WRONG_TYPE, FAKE_TOO_LONG };
    open_all(2, 2);
    cr_assert_eq(login(), ERR_OK);
    for (unsigned i = 0; i < sizeof(hostile) / sizeof(hostile[0]); i++) {
        fake_cluster_script_all(&f, FRAME_SIGN, hostile[i], ERR_OK, 0);
        cr_expect_eq(sign(), ERR_PROTOCOL, "fault %d: %s", (int)hostile[i], ringkeep_last_text());
        fake_cluster_script_all(&f, FRAME_SIGN, FAKE_NONE, ERR_OK, 0);
        cr_expect_eq(sign(), ERR_OK);
        fake_cluster_script(&f, 0, FRAME_SIGN, hostile[i], ERR_OK, 0); /* only member 0 is faulty */
        cr_expect_eq(sign(), ERR_OK);
        cr_expect_eq(sign(), ERR_OK);
        fake_cluster_script_all(&f, FRAME_SIGN, FAKE_NONE, ERR_OK, 0);
    }
    close_all();
}

Test(client_call, a_duplicate_reply_closes_the_connection_without_failing_the_call, .timeout = 60)
{
    struct ringkeep_counters counters;
    open_all(1, 1);
    cr_assert_eq(login(), ERR_OK);
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_TWICE, ERR_OK, 3);
    for (unsigned i = 0; i < 4; i++) {
        cr_expect_eq(sign(), ERR_OK, "%s", ringkeep_last_text());
    }
    ringkeep_counters(c, &counters);
    cr_expect_eq(counters.connections, 4);
    close_all();
}

Test(client_call, hostile_hello_replies_are_clean_errors, .timeout = 60)
{
    static const enum fake_fault hostile[] = { FAKE_GARBAGE,  FAKE_NOISE,     FAKE_WRONG_ID,
                                               FAKE_TOO_LONG, FAKE_TRUNCATED, FAKE_CLOSE };
    open_all(1, 1);
    ringkeep_set_call_ms(c, 300);
    for (unsigned i = 0; i < sizeof(hostile) / sizeof(hostile[0]); i++) {
        uint8_t out[4];
        fake_cluster_script_all(&f, FRAME_HELLO, hostile[i], ERR_OK, 0);
        const int e = ringkeep_random(c, out, 4);
        cr_expect(e == ERR_PROTOCOL || e == ERR_UNREACHABLE || e == ERR_TIMEOUT, "fault %d: %d",
                  (int)hostile[i], e);
    }
    close_all();
}

Test(client_call, a_member_of_another_cluster_is_refused, .timeout = 60)
{
    uint8_t out[4];
    open_all(1, 1);
    f.cluster_id[3] ^= 1;
    cr_expect_eq(ringkeep_random(c, out, 4), ERR_IDENTITY);
    cr_expect_not_null(strstr(ringkeep_last_text(), "does not match [cluster] id"));
    close_all();
}

Test(client_call, a_truncated_answer_fails_over, .timeout = 60)
{
    open_all(2, 2);
    cr_assert_eq(login(), ERR_OK);
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_TRUNCATED, ERR_OK, 1);
    cr_expect_eq(sign(), ERR_OK);
    close_all();
}

Test(client_call, an_unknown_error_number_is_a_protocol_error, .timeout = 60)
{
    open_all(1, 1);
    cr_assert_eq(login(), ERR_OK);
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, (enum err)12345, 0);
    cr_expect_eq(sign(), ERR_PROTOCOL);
    close_all();
}

/* -- sessions and tickets ------------------------------------------------------------------ */

Test(client_call, a_forgotten_session_is_opened_again, .timeout = 60)
{
    open_all(1, 1);
    cr_assert_eq(login(), ERR_OK);
    cr_assert_eq(sign(), ERR_OK);
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, ERR_LOGIN_REQUIRED, 1);
    cr_expect_eq(sign(), ERR_OK);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_OPEN), 1);
    close_all();
}

Test(client_call, a_refused_ticket_is_dropped, .timeout = 60)
{
    open_all(2, 2);
    cr_assert_eq(login(), ERR_OK);
    f.ticket_good = false;
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, ERR_TICKET_EXPIRED, 1);
    cr_expect_eq(sign(), ERR_LOGIN_REQUIRED);
    cr_expect_not(ringkeep_logged_in(c, f.keyring_id));
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_NONE, ERR_OK, 0);
    cr_expect_eq(login(), ERR_OK);
    cr_expect_eq(sign(), ERR_OK);
    close_all();
}

Test(client_call, the_ticket_is_renewed_at_half_life, .timeout = 60)
{
    open_all(1, 1);
    cr_assert_eq(login(), ERR_OK);
    cr_assert_eq(sign(), ERR_OK);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_REFRESH), 0);
    c->keyrings->login.refresh_at_ms = 0;
    cr_assert_eq(sign(), ERR_OK);
    cr_assert_eq(sign(), ERR_OK);
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_REFRESH), 1);
    c->keyrings->login.got_ms = clock_boot_ms(clock_system()) - 3600000ull * 720;
    cr_expect_not(ringkeep_logged_in(c, f.keyring_id));
    close_all();
}

/* -- member map and log index -- */

Test(client_call, the_map_is_fetched_when_its_epoch_changes, .timeout = 60)
{
    fake_cluster_open(&f, 3, 1);
    f.in_map = 1;
    const char *text = "";
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK);
    cr_assert_eq(login(), ERR_OK);
    cr_assert_eq(sign(), ERR_OK);
    f.in_map = 3;
    c->members[1].map_reported = c->members[1].map_taken =
        f.map_epoch + 100; /* map epochs are tracked per member */
    f.map_epoch++;
    cr_assert_eq(sign(), ERR_OK); /* learns that a newer map exists */
    cr_assert_eq(sign(), ERR_OK); /* requests the new map */
    fake_cluster_stop(&f, 0);
    cr_expect_eq(sign(), ERR_OK);
    close_all();
}

Test(client_call, a_call_retries_once_after_the_recovery_epoch_changes, .timeout = 60)
{
    open_all(1, 1);
    cr_assert_eq(login(), ERR_OK);
    cr_assert_eq(sign(), ERR_OK);
    cr_expect_eq(c->index, 100);
    f.recovery_epoch[0] ^= 1;
    f.index = 5;
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, ERR_INCARNATION, 1);
    cr_expect_eq(sign(), ERR_OK);
    cr_expect_eq(c->index, 5);
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, ERR_INCARNATION, 0);
    cr_expect_eq(sign(), ERR_INCARNATION);
    close_all();
}

/* -- threads --------------------------------------------------------------------------------- */

static void *sign_many(void *arg)
{
    int *failures = arg;
    for (int i = 0; i < 100; i++) {
        *failures += sign() == ERR_OK ? 0 : 1;
    }
    return NULL;
}

Test(client_call, threads_see_no_error_while_members_die, .timeout = 60)
{
    pthread_t thread[8];
    int failures[8] = { 0 };
    open_all(3, 3);
    cr_assert_eq(login(), ERR_OK);
    for (unsigned i = 0; i < 8; i++) {
        cr_assert_eq(pthread_create(&thread[i], NULL, sign_many, &failures[i]), 0);
    }
    (void)usleep(10000);
    fake_cluster_stop(&f, 0);
    (void)usleep(10000);
    fake_cluster_start(&f, 0);
    fake_cluster_stop(&f, 1);
    for (unsigned i = 0; i < 8; i++) {
        (void)pthread_join(thread[i], NULL);
        cr_expect_eq(failures[i], 0);
    }
    close_all();
}

/* -- fork ------------------------------------------------------------------------------------- */

Test(client_call, a_forked_child_drops_the_client_without_disturbing_the_parent, .timeout = 60)
{
    int status = 0;
    open_all(1, 1);
    cr_assert_eq(login(), ERR_OK);
    cr_assert_eq(sign(), ERR_OK);
    const pid_t pid = fork();
    cr_assert_geq(pid, 0);
    if (pid == 0) {
        ringkeep_forked(c);
        _exit(0);
    }
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_expect_eq(status, 0);
    cr_expect_eq(sign(), ERR_OK);
    cr_expect_eq(f.member[0].connections, 1);
    close_all();
}
