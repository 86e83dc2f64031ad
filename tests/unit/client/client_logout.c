/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that a logout keeps the connection, and that no logged-in session stays at a member. */
#include <criterion/criterion.h>
#include <string.h>

#include "client/link/internal.h"
#include "client/link/state.h"
#include "proto/frame.h"
#include "tests/lib/fake/fake_cluster.h"
#include "tests/lib/retried.h"

#define CYCLES 5u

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

TestSuite(client_logout, .fini = close_all, .timeout = 60);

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
    return ringkeep_operate(c, f.keyring_id, RINGKEEP_SIGN, &key, 1, NULL, 0, "data", 4, NULL, 0,
                            out, &size);
}

static void cycle(void)
{
    cr_assert_eq(login(), ERR_OK);
    cr_assert_eq(sign(), ERR_OK);
    cr_assert_eq(ringkeep_logout(c, f.keyring_id), ERR_OK);
}

/* A stalled machine can delay a confirmation until the client disconnects, so it may start over. */
static void cycle_on_one_connection(void)
{
    for (unsigned attempt = 1;; attempt++) {
        open_all(1);
        for (unsigned i = 0; i < CYCLES; i++) {
            cycle();
        }
        if (c->counters.connections == 1 && c->mux.all != NULL) {
            break;
        }
        cr_assert_lt(attempt, 5, "logouts close the connection");
        retried("a logout was not confirmed in time");
        close_all();
    }
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_CLOSE), CYCLES);
}

Test(client_logout, a_login_opens_the_session_and_a_logout_closes_it)
{
    cycle_on_one_connection();
    cr_expect_eq(fake_cluster_seen_all(&f, FRAME_OPEN), 0);
    cr_expect_eq(sign(), ERR_LOGIN_REQUIRED);
}

Test(client_logout, a_logout_that_is_not_confirmed_closes_the_connection)
{
    static const enum fake_fault faults[] = { FAKE_ERROR, FAKE_SILENT, FAKE_GARBAGE, FAKE_CLOSE };
    open_all(1);
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) {
        fake_cluster_script(&f, 0, FRAME_CLOSE, faults[i], ERR_BUSY, 0);
        cycle();
        for (const struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
            cr_expect_not(conn->ready, "fault %zu", i);
        }
    }
}

Test(client_logout, a_logout_reaches_every_member_with_a_session)
{
    open_all(2);
    cr_assert_eq(login(), ERR_OK);
    fake_cluster_script_all(&f, FRAME_SIGN, FAKE_ERROR, ERR_BUSY, 1);
    cr_assert_eq(sign(), ERR_OK);
    cr_assert_eq(ringkeep_logout(c, f.keyring_id), ERR_OK);
    for (const struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        cr_expect_eq(conn->session_count, 0);
        cr_expect(fake_cluster_seen(&f, conn->member, FRAME_CLOSE) > 0 ||
                  fake_cluster_seen(&f, conn->member, FRAME_SIGN) == 0);
    }
}

Test(client_logout, the_session_of_a_rejected_login_reply_is_closed)
{
    open_all(1);
    fake_cluster_script(&f, 0, FRAME_LOGIN, FAKE_TAMPER, ERR_OK, 0);
    cr_assert_eq(login(), ERR_IDENTITY);
    cr_expect(fake_cluster_await(&f, 0, FRAME_CLOSE, fake_cluster_seen_all(&f, FRAME_LOGIN)));
    cr_expect_eq(sign(), ERR_LOGIN_REQUIRED);
}

Test(client_logout, a_second_login_closes_the_session_of_the_first)
{
    open_all(1);
    cr_assert_eq(login(), ERR_OK);
    cr_assert_eq(login(), ERR_OK);
    cr_expect(fake_cluster_await(&f, 0, FRAME_CLOSE, 1));
}

Test(client_logout, calls_without_a_login_leave_no_public_sessions)
{
    open_all(1);
    for (unsigned i = 0; i < CYCLES; i++) {
        cr_assert_eq(sign(), ERR_LOGIN_REQUIRED);
    }
    cr_assert_eq(login(), ERR_OK);
    cr_expect(fake_cluster_await(&f, 0, FRAME_CLOSE, CYCLES));
}
