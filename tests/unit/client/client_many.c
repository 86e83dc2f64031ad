/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the client at scale: many keyrings in one application, many entries written by others, and
 * many applications starting at once. */
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "client.pb-c.h"
#include "client/link/pool.h"
#include "client/link/internal.h"
#include "keyring/limits.h"
#include "proto/frame.h"
#include "tests/lib/fake/fake_cluster.h"

static struct fake_cluster f;
static struct ringkeep_client *c;

static void open_all(unsigned members)
{
    const char *text = "";
    fake_cluster_open(&f, members, members);
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK, "%s",
                 text);
}

static void close_all(void)
{
    ringkeep_close(c);
    fake_cluster_close(&f);
}

/* -- keyrings ------------------------------------------------------------------------ */

#define KEYRINGS 600u
#define THREADS 12u

/* The member's session counts for the single connection. Protected by the fake cluster's lock. */
static unsigned open_sessions, peak_sessions, refused;

static void answer_error(const struct frame *request, enum err e, struct buf *out)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    reply.error = (uint32_t)e;
    buf_clear(out);
    cr_assert_eq(message_append(out, request->type | FRAME_REPLY, request->request, &reply,
                                LIMIT_FRAME_CLIENT),
                 ERR_OK);
}

/* Counts open sessions, and refuses more than LIMIT_SESSIONS_PER_CONNECTION as a real member
 * does. */
static void count_sessions(const struct frame *request, struct buf *out)
{
    open_sessions -= request->type == FRAME_CLOSE ? 1 : 0;
    if (request->type != FRAME_OPEN) {
        return;
    }
    if (open_sessions == LIMIT_SESSIONS_PER_CONNECTION) {
        answer_error(request, ERR_FULL, out);
        refused++;
        return;
    }
    open_sessions++;
    peak_sessions = open_sessions > peak_sessions ? open_sessions : peak_sessions;
}

static int use_keyring(unsigned number)
{
    static const uint8_t id[16] = { 1 };
    const struct ringkeep_key key = { .object_id = id };
    uint8_t keyring_id[ID_SIZE] = { 7, (uint8_t)number, (uint8_t)(number >> 8) };
    return ringkeep_operate(c, keyring_id, RINGKEEP_VERIFY, &key, 1, NULL, 0, "data", 4, "Sdata", 5,
                            NULL, NULL);
}

static void open_counted(void)
{
    open_all(1);
    open_sessions = peak_sessions = refused = 0;
    f.twist = count_sessions;
}

Test(client_many, an_application_can_use_more_keyrings_than_the_session_limit, .timeout = 60)
{
    open_counted();
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < KEYRINGS; i++) {
            cr_assert_eq(use_keyring(i), ERR_OK, "keyring %u: %s", i, ringkeep_last_text());
        }
    }
    cr_expect_eq(refused, 0);
    cr_expect_gt(peak_sessions, LIMIT_SESSIONS_PER_CONNECTION / 2, "those in use stay open");
    for (unsigned i = 0; i < 10; i++) {
        cr_assert_eq(use_keyring(KEYRINGS - 1), ERR_OK);
    }
    cr_expect_eq(fake_cluster_seen(&f, 0, FRAME_OPEN), 2 * KEYRINGS, "the last one is open still");
    close_all();
}

static void *use_many(void *arg)
{
    const unsigned first = *(const unsigned *)arg;
    uintptr_t failed = 0;
    for (unsigned i = 0; i < KEYRINGS; i++) {
        failed += use_keyring((first + i * 7) % KEYRINGS) != ERR_OK;
    }
    return (void *)failed;
}

Test(client_many, concurrent_threads_stay_within_the_session_limit, .timeout = 60)
{
    pthread_t thread[THREADS];
    unsigned first[THREADS];
    open_counted();
    for (unsigned i = 0; i < THREADS; i++) {
        first[i] = i * KEYRINGS / THREADS;
        cr_assert_eq(pthread_create(&thread[i], NULL, use_many, &first[i]), 0);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        void *failed = NULL;
        cr_assert_eq(pthread_join(thread[i], &failed), 0);
        cr_expect_null(failed);
    }
    cr_expect_eq(refused, 0);
    close_all();
}

Test(client_many, a_session_with_a_request_in_flight_is_not_evicted)
{
    struct client_conn conn = { .fd = -1 };
    struct client_slot slot = { .session = 30 };
    for (unsigned i = 1; i <= 3; i++) {
        const struct client_session s = { .keyring_id = { (uint8_t)i },
                                          .number = i * 10,
                                          .used = 9 - i };
        cr_assert_eq(client_conn_keep_session(&conn, &s), ERR_OK);
    }
    cr_expect_eq(client_conn_idle_session(&conn)->number, 30, "the least recently used one");
    conn.waiting[0] = &slot;
    conn.in_flight = 1;
    cr_expect_eq(client_conn_idle_session(&conn)->number, 20);
    free(conn.sessions);
}

/* -- writes after a long idle period -- */

static uint8_t asked_id[8][ID_SIZE];
static uint64_t asked_base[8];
static unsigned writes_seen, old_from; /* writes after the first `old_from` fail; 0 disables this */

static void note_write(const struct frame *request, struct buf *out)
{
    MESSAGE_SCOPED *arena = NULL;
    void *q = NULL;
    if (request->type != FRAME_GENERATE || writes_seen == 8) {
        return;
    }
    cr_assert_eq(message_unpack(&ringkeep__generate__descriptor, request->payload, &arena, &q),
                 ERR_OK);
    const Ringkeep__Write *write = ((const Ringkeep__Generate *)q)->write;
    memcpy(asked_id[writes_seen], write->request_id.data, ID_SIZE);
    asked_base[writes_seen++] = write->base_index;
    if (old_from > 0 && writes_seen > old_from) {
        answer_error(request, ERR_TOO_OLD, out);
    }
}

static const uint8_t list[] = { 0, 0, 0, 0, 8, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0 };

static int generate(void)
{
    return ringkeep_generate(c, f.keyring_id, 0x1080, list, sizeof(list), NULL, 0, true, NULL,
                             NULL);
}

/* Logs in, then advances the log beyond the window in which members remember write outcomes. */
static void open_idle(void)
{
    open_all(1);
    cr_assert_eq(
        ringkeep_login(c, f.keyring_id, RINGKEEP_ROLE_KRCO, f.password, strlen(f.password)),
        ERR_OK);
    f.index += 2 * LIMIT_OUTCOME_WINDOW;
    f.twist = note_write;
    writes_seen = old_from = 0;
}

static void expect_another_write(void)
{
    cr_assert_eq(writes_seen, 2);
    cr_expect_neq(memcmp(asked_id[0], asked_id[1], ID_SIZE), 0, "under another id");
    cr_expect_eq(asked_base[1], asked_base[0] + 2 * LIMIT_OUTCOME_WINDOW);
    cr_expect_eq(f.write_count, 1);
}

Test(client_many, a_write_refused_as_too_old_is_resent_under_a_new_id, .timeout = 60)
{
    open_idle();
    fake_cluster_script(&f, 0, FRAME_GENERATE, FAKE_ERROR, ERR_TOO_OLD, 1);
    cr_expect_eq(generate(), ERR_OK);
    expect_another_write();
    close_all();
}

static void on_made(void *arg, const struct ringkeep_result *r)
{
    *(int *)arg = r->error;
}

Test(client_many, a_queued_write_refused_as_too_old_is_resent_under_a_new_id, .timeout = 60)
{
    struct ringkeep_queue *q = NULL;
    const struct ringkeep_keygen_params params = {
        .mechanism = 0x1080, .template_tlv = list, .template_size = sizeof(list), .token = true
    };
    int error = -1;
    open_idle();
    f.index -= 2 * LIMIT_OUTCOME_WINDOW;
    cr_assert_eq(ringkeep_queue_open(c, f.keyring_id, 4, 0, &q), ERR_OK);
    f.index += 2 * LIMIT_OUTCOME_WINDOW;
    fake_cluster_script(&f, 0, FRAME_GENERATE, FAKE_ERROR, ERR_TOO_OLD, 1);
    cr_assert_eq(ringkeep_queue_generate(q, &params, on_made, &error), ERR_OK);
    while (ringkeep_queue_pending(q) > 0) {
        (void)ringkeep_queue_poll(q, 1000);
    }
    cr_expect_eq(error, ERR_OK);
    expect_another_write();
    ringkeep_queue_close(q);
    close_all();
}

Test(client_many, a_possibly_applied_write_is_never_resent_under_a_new_id, .timeout = 60)
{
    open_idle();
    old_from = 1;
    fake_cluster_script(&f, 0, FRAME_GENERATE, FAKE_DO_CLOSE, ERR_OK, 1);
    cr_expect_eq(generate(), ERR_TOO_OLD);
    cr_expect_eq(writes_seen, 2);
    cr_expect_eq(memcmp(asked_id[0], asked_id[1], ID_SIZE), 0);
    cr_expect_eq(f.write_count, 1);
    close_all();
}

/* -- unknown outcomes -- */

/* These two hooks answer the first write with ERR_UNKNOWN_OUTCOME, and later ones with
 * ERR_NO_QUORUM or ERR_FULL. */
static void lose_majority(const struct frame *request, struct buf *out)
{
    if (request->type == FRAME_GENERATE) {
        answer_error(request, writes_seen++ == 0 ? ERR_UNKNOWN_OUTCOME : ERR_NO_QUORUM, out);
    }
}

static void report_full_disk(const struct frame *request, struct buf *out)
{
    if (request->type == FRAME_GENERATE) {
        answer_error(request, writes_seen++ == 0 ? ERR_UNKNOWN_OUTCOME : ERR_FULL, out);
    }
}

Test(client_many, a_full_disk_error_does_not_hide_an_unknown_outcome, .timeout = 60)
{
    open_idle();
    f.twist = report_full_disk;
    cr_expect_eq(generate(), ERR_UNKNOWN_OUTCOME);
    cr_expect_eq(writes_seen, 2);
    cr_expect_eq(generate(), ERR_FULL);
    close_all();
}

Test(client_many, later_quorum_errors_do_not_hide_an_unknown_outcome, .timeout = 60)
{
    struct ringkeep_queue *q = NULL;
    const struct ringkeep_keygen_params params = {
        .mechanism = 0x1080, .template_tlv = list, .template_size = sizeof(list), .token = true
    };
    int error = -1;
    open_idle();
    f.twist = lose_majority;
    ringkeep_set_call_ms(c, 400);
    cr_expect_eq(generate(), ERR_UNKNOWN_OUTCOME);
    cr_expect_gt(writes_seen, 1);
    writes_seen = 0;
    cr_assert_eq(ringkeep_queue_open(c, f.keyring_id, 4, 0, &q), ERR_OK);
    cr_assert_eq(ringkeep_queue_generate(q, &params, on_made, &error), ERR_OK);
    while (ringkeep_queue_pending(q) > 0) {
        (void)ringkeep_queue_poll(q, 1000);
    }
    cr_expect_eq(error, ERR_UNKNOWN_OUTCOME);
    cr_expect_gt(writes_seen, 1);
    ringkeep_queue_close(q);
    close_all();
}

/* -- many applications -- */

Test(client_many, new_clients_spread_their_first_request_over_all_members, .timeout = 60)
{
    unsigned chosen[3] = { 0 };
    open_all(3);
    for (unsigned i = 0; i < 300; i++) {
        struct ringkeep_client *fresh = NULL;
        const char *text = "";
        uint64_t tried = 0;
        cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &fresh, &text), ERR_OK,
                     "%s", text);
        const unsigned member = client_pool_choose(fresh, &tried);
        cr_assert_lt(member, 3);
        chosen[member]++;
        client_pool_release(fresh, member);
        ringkeep_close(fresh);
    }
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_gt(chosen[i], 50, "member %u: %u of 300", i, chosen[i]);
    }
    close_all();
}
