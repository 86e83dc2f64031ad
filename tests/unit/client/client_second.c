/* SPDX-License-Identifier: Apache-2.0 */
/* Tests hedged requests (client/link/hedge.h) against members that drop the connection. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/link/pool.h"
#include "proto/frame.h"
#include "tests/lib/fake/fake_cluster.h"

static struct fake_cluster f;
static struct ringkeep_client *c;

/* Replaces the connection's socket with one that appears healthy until it is written to. */
static void break_writes(const struct client_conn *conn)
{
    int pair[2];
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair), 0);
    cr_assert_eq(shutdown(pair[1], SHUT_RD), 0);
    cr_assert_geq(dup3(pair[0], conn->fd, O_CLOEXEC), 0);
    (void)close(pair[0]);
}

/* Connects to every member, then breaks writes to all but the preferred one. */
static void connect_and_break(void)
{
    uint64_t tried = 0;
    uint8_t out[4];
    for (unsigned i = 0; i < f.count; i++) {
        (void)client_pool_choose(c, &tried); /* the next call goes to the next member */
        cr_assert_eq(ringkeep_random(c, out, sizeof(out)), ERR_OK);
    }
    for (unsigned i = 0; i < f.count; i++) {
        client_pool_release(c, i);
    }
    tried = 0;
    const unsigned first = client_pool_choose(c, &tried);
    client_pool_release(c, first);
    for (const struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        if (conn->member != first) {
            break_writes(conn);
        }
    }
}

Test(client_second, members_that_answer_no_handshake_get_few_connections, .timeout = 60)
{
    const char *text = "";
    uint8_t out[4];
    fake_cluster_open(&f, 3, 3);
    fake_cluster_script_all(&f, FRAME_HELLO, FAKE_SILENT, ERR_OK, 0);
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK, "%s",
                 text);
    c->call_ms = 10000;
    cr_expect_eq(ringkeep_random(c, out, sizeof(out)), ERR_TIMEOUT);
    cr_expect_leq(c->counters.connections, 4 * f.count, "%u", (unsigned)c->counters.connections);
    ringkeep_close(c);
    fake_cluster_close(&f);
}

Test(client_second, a_client_that_was_held_up_while_connecting_keeps_its_connection, .timeout = 60)
{
    const char *text = "";
    uint8_t out[4];
    fake_cluster_open(&f, 1, 1);
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK, "%s",
                 text);
    client_lock(c);
    client_mux_probe(c, 0);
    client_unlock(c);
    struct client_conn *first = c->mux.all;
    cr_assert_eq(first->phase, CLIENT_CONN_DIALING);
    first->dialed_ms -= 2 * LIMIT_CONNECT_MS; /* as if the client had not run since */
    first->ready_by_ms -= 2 * LIMIT_CONNECT_MS;
    cr_expect_eq(ringkeep_random(c, out, sizeof(out)), ERR_OK);
    cr_expect_eq(c->members[0].failed_at_ms, 0, "the member was blamed");
    ringkeep_close(c);
    fake_cluster_close(&f);
}

Test(client_second, a_call_succeeds_although_two_connections_break_during_hedging, .timeout = 60)
{
    const char *text = "";
    uint8_t out[4];
    fake_cluster_open(&f, 3, 3);
    cr_assert_eq(ringkeep_open(fake_cluster_path(&f, "ringkeep.conf"), &c, &text), ERR_OK, "%s",
                 text);
    connect_and_break();
    fake_cluster_script_first(&f, FRAME_RANDOM, FAKE_SILENT);
    cr_expect_eq(ringkeep_random(c, out, sizeof(out)), ERR_OK);
    ringkeep_close(c);
    fake_cluster_close(&f);
}
