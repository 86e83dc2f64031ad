/* SPDX-License-Identifier: Apache-2.0 */
/* Sends frames with bad lengths to the client and admin listeners over socket pairs. The sender is
 * disconnected and others are still served. Also tests the limits on unidentified connections and
 * unread replies, and the timeouts. */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <dlfcn.h>
#include <errno.h>
#include <netinet/in.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "appliance/limits.h"
#include "tests/lib/fixture/appliance.h"

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k)

static void send_raw(struct appliance_fixture *k, const uint8_t *data, size_t size)
{
    if (k->conn != NULL) {
        const enum err e = tls_write(k->conn, bytes_of(data, size));
        assert(e == ERR_OK);
    } else {
        const ssize_t n = send(k->fd, data, size, MSG_NOSIGNAL);
        assert(n >= 0);
    }
}

static bool is_ended(struct appliance_fixture *k)
{
    for (unsigned i = 0; i < 30; i++) {
        if (!fixture_read(k)) {
            return true;
        }
    }
    return false;
}

static void head(uint8_t out[FRAME_HEAD], uint32_t length, unsigned type, unsigned flags)
{
    memset(out, 0, FRAME_HEAD);
    put_u32(out, length);
    put_u16(out + 4, (uint16_t)type);
    put_u16(out + 6, (uint16_t)flags);
}

struct bad {
    const char *what;
    uint32_t length;
    unsigned flags;
    bool admin_too;
};
static const struct bad bads[] = {
    { "length 0", 0, 0, true },
    { "shorter than a head", FRAME_HEAD - 5, 0, true },
    { "flags set", FRAME_HEAD - 4, 1, true },
    { "all ones", UINT32_MAX, 0, true },
    { "sign bit", 0x80000000u, 0, true },
    { "one above the bound", LIMIT_FRAME_CLIENT - 3, 0, true },
};
#define BADS (sizeof bads / sizeof bads[0])

Test(server, a_bad_length_at_the_admin_listener_ends_that_connection, .timeout = 60)
{
    FIXTURE;
    for (size_t i = 0; i < BADS; i++) {
        uint8_t h[FRAME_HEAD];
        fixture_pair(k, k->a.admins->root);
        head(h, bads[i].length, FRAME_ADMIN, bads[i].flags);
        send_raw(k, h, sizeof h);
        cr_expect(is_ended(k), "%s", bads[i].what);
        fixture_disconnect(k);
    }
    cr_expect_eq(server_connections(k->a.admins->root), 0);
}

Test(server, a_bad_length_at_the_client_listener_ends_that_connection, .timeout = 60)
{
    FIXTURE;
    for (size_t i = 0; i < BADS; i++) {
        uint8_t h[FRAME_HEAD];
        fixture_connect(k, i == 0);
        head(h, bads[i].length, FRAME_HELLO, bads[i].flags);
        send_raw(k, h, sizeof h);
        cr_expect(is_ended(k), "%s", bads[i].what);
        fixture_disconnect(k);
    }
}

Test(server, non_tls_bytes_close_the_connection, .timeout = 60)
{
    FIXTURE;
    uint8_t junk[512];
    fixture_connect(k, true); /* gives the listener a certificate */
    fixture_disconnect(k);
    memset(junk, 0x41, sizeof junk);
    fixture_pair(k, k->a.clients->server);
    send_raw(k, junk, sizeof junk);
    cr_expect(is_ended(k));
}

static unsigned count_answered(const int *fds, unsigned count)
{
    unsigned answered = 0;
    char byte;
    for (unsigned i = 0; i < count; i++) {
        answered += recv(fds[i], &byte, 1, MSG_PEEK) >= 0;
    }
    return answered;
}

Test(server, a_wave_of_handshakes_is_spread_over_iterations, .timeout = 60)
{
    FIXTURE;
    enum { WAVE = 16 };
    int fds[WAVE];
    fixture_connect(k, true);
    fixture_disconnect(k);
    for (unsigned i = 0; i < WAVE; i++) {
        fixture_pair(k, k->a.clients->server);
        send_raw(k, (const uint8_t *)"no ClientHello", 14);
        fds[i] = k->fd;
    }
    k->fd = -1;
    fixture_spin(k);
    cr_expect_leq(count_answered(fds, WAVE), 3, "one step in each iteration");
    for (unsigned i = 0; i < WAVE; i++) {
        fixture_spin(k);
    }
    cr_expect_eq(count_answered(fds, WAVE), WAVE);
    for (unsigned i = 0; i < WAVE; i++) {
        (void)close(fds[i]);
    }
}

Test(server, a_bad_frame_does_not_affect_other_connections, .timeout = 60)
{
    FIXTURE;
    uint8_t h[FRAME_HEAD];
    Ringkeep__Hello hello = fixture_hello();
    fixture_connect(k, true);
    const int fd = k->fd;
    struct tls_conn *conn = k->conn;
    k->conn = NULL;
    fixture_pair(k, k->a.admins->root);
    head(h, UINT32_MAX, FRAME_ADMIN, 0);
    send_raw(k, h, sizeof h);
    cr_expect(is_ended(k));
    (void)close(k->fd);
    k->fd = fd;
    k->conn = conn;
    cr_expect_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK);
}

Test(server, a_frame_may_come_byte_by_byte_and_many_at_once, .timeout = 60)
{
    FIXTURE;
    BUF_SCOPED out = { 0 };
    Ringkeep__Hello hello = fixture_hello();
    fixture_connect(k, true);
    for (unsigned i = 1; i <= 20; i++) {
        cr_assert_eq(message_append(&out, FRAME_HELLO, i, &hello, 4096), ERR_OK);
    }
    const size_t one = out.size / 20;
    for (size_t i = 0; i < one; i++) {
        send_raw(k, out.data + i, 1);
        (void)fixture_pump(k);
    }
    const Ringkeep__Reply *reply = fixture_receive(k, &ringkeep__reply__descriptor, 30);
    cr_assert_not_null(reply);
    send_raw(k, out.data + one, out.size - one);
    for (unsigned i = 0; i < 19; i++) {
        reply = fixture_receive(k, &ringkeep__reply__descriptor, 30);
        cr_assert_not_null(reply, "reply %u", i);
        cr_expect_eq(reply->error, ERR_OK);
    }
}

Test(server, an_unregistered_client_gets_a_reason_and_a_small_frame_limit, .timeout = 60)
{
    FIXTURE;
    uint8_t h[FRAME_HEAD];
    Ringkeep__Hello hello = fixture_hello();
    fixture_connect(k, false);
    fixture_send(k, FRAME_HELLO, &hello);
    const Ringkeep__Reply *reply = fixture_receive(k, &ringkeep__reply__descriptor, 30);
    cr_assert_not_null(reply);
    cr_expect_eq(reply->error, ERR_IDENTITY);
    cr_expect_not_null(reply->text);
    cr_expect(is_ended(k));
    fixture_disconnect(k);
    fixture_connect(k, false);
    head(h, LIMIT_FRAME_UNAUTHENTICATED, FRAME_SIGN, 0);
    send_raw(k, h, sizeof h);
    cr_expect(is_ended(k), "4 KiB before the client is known");
}

Test(server, a_client_registered_after_connecting_is_served, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Hello hello = fixture_hello();
    fixture_connect(k, false);
    fixture_register(k, "late");
    cr_expect_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK);
}

/* Waits in real time for the server's timeout sweep, which runs on a libuv timer. */
static void sweep(struct appliance_fixture *k)
{
    for (unsigned i = 0; i < 40; i++) {
        (void)usleep(20000);
        fixture_spin(k);
    }
}

Test(server, only_unidentified_idle_connections_time_out, .timeout = 60)
{
    FIXTURE;
    fixture_connect(k, true);
    const int known = k->fd;
    struct tls_conn *conn = k->conn;
    k->conn = NULL;
    fixture_pair(k, k->a.clients->server); /* never begins its handshake */
    fixture_spin(k);
    cr_expect_eq(client_listener_connections(k->a.clients), 2);
    k->now_ms += LIMIT_HANDSHAKE_MS + 1;
    sweep(k);
    cr_expect_eq(client_listener_connections(k->a.clients), 1);
    (void)close(k->fd);
    k->fd = known;
    k->conn = conn;
}

/* A connection that stays open while the fixture uses another. */
struct aside {
    int fd;
    struct tls_context *context;
    struct tls_conn *conn;
};

static struct aside put_aside(struct appliance_fixture *k)
{
    const struct aside a = { k->fd, k->tls_context, k->conn };
    k->fd = -1;
    k->tls_context = NULL;
    k->conn = NULL;
    buf_drop(&k->in);
    return a;
}

static void take_back(struct appliance_fixture *k, const struct aside *a)
{
    k->fd = a->fd;
    k->tls_context = a->context;
    k->conn = a->conn;
}

static void end_aside(struct aside *a)
{
    tls_conn_close(a->conn);
    tls_context_close(a->context);
    (void)close(a->fd);
}

/* Deletes the client's key and certificate, so that the next connection has a new identity. */
static void forget_key(const struct appliance_fixture *k)
{
    char path[128];
    fixture_tls_path(k, "c.key", path);
    cr_assert_eq(unlink(path), 0);
    fixture_tls_path(k, "c.crt", path);
    cr_assert_eq(unlink(path), 0);
}

/* Otherwise a registered client could hold a partial frame, and its memory, indefinitely. */
Test(server, a_partial_frame_times_out, .timeout = 60)
{
    FIXTURE;
    BUF_SCOPED frame = { 0 };
    Ringkeep__Hello hello = fixture_hello();
    cr_assert_eq(message_append(&frame, FRAME_HELLO, 1, &hello, 4096), ERR_OK);
    fixture_connect(k, true);
    send_raw(k, frame.data, 1);
    (void)fixture_pump(k);
    for (unsigned i = 1; i < 4; i++) { /* trickling bytes does not extend the deadline */
        k->now_ms += LIMIT_FRAME_MS / 3;
        sweep(k);
        cr_expect_eq(client_listener_connections(k->a.clients), 1, "%u thirds", i);
        send_raw(k, frame.data + i, 1);
        (void)fixture_pump(k);
    }
    k->now_ms += 1;
    sweep(k);
    cr_expect_eq(client_listener_connections(k->a.clients), 0);
}

Test(server, a_partial_tls_record_times_out, .timeout = 60)
{
    FIXTURE;
    const uint8_t part[] = { 23, 3, 3, 0, 64, 1 }; /* a TLS record header, and 1 of its 64 bytes */
    fixture_connect(k, true);
    cr_assert_eq(send(k->fd, part, sizeof part, MSG_NOSIGNAL), sizeof part);
    fixture_spin(k);
    k->now_ms += LIMIT_FRAME_MS;
    sweep(k);
    cr_expect_eq(client_listener_connections(k->a.clients), 1);
    k->now_ms += 1;
    sweep(k);
    cr_expect_eq(client_listener_connections(k->a.clients), 0);
}

Test(server, a_client_may_idle_between_frames_indefinitely, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Hello hello = fixture_hello();
    fixture_connect(k, true);
    for (unsigned i = 0; i < 2; i++) {
        cr_expect_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK);
        k->now_ms += 100 * LIMIT_FRAME_MS;
        sweep(k);
    }
    cr_expect_eq(client_listener_connections(k->a.clients), 1);
}

/* With 100 file descriptors, the listener has 50 slots: 10 for unidentified connections, and 40 for
 * clients, of which each may use 10. */
#define FEW_FILES 100u
#define SHARE 10u

static void allow_few_files(void)
{
    struct rlimit files = { 0 };
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = FEW_FILES;
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
}

Test(server, one_client_cannot_take_all_connection_slots, .timeout = 60)
{
    struct aside greedy[SHARE];
    Ringkeep__Hello hello = fixture_hello();
    allow_few_files();
    FIXTURE;
    for (unsigned i = 0; i < SHARE; i++) {
        fixture_connect(k, i == 0);
        cr_expect_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK, "connection %u", i);
        greedy[i] = put_aside(k);
    }
    fixture_connect(k, false);
    const Ringkeep__Reply *reply = fixture_ask(k, FRAME_HELLO, &hello);
    cr_assert_eq(reply->error, ERR_BUSY, "over the client's limit, and none is idle");
    cr_expect_not_null(strstr(reply->text, "has reached its limit of 10 connections"));
    fixture_disconnect(k);
    forget_key(k);
    fixture_connect(k, false);
    fixture_register(k, "another");
    cr_expect_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK, "another client gets a slot");
    fixture_disconnect(k);
    for (unsigned i = 0; i < SHARE; i++) {
        end_aside(&greedy[i]);
    }
}

static bool was_closed(struct appliance_fixture *k, const struct aside *a)
{
    take_back(k, a);
    const bool ended = is_ended(k);
    (void)put_aside(k);
    return ended;
}

/* Opens connections of the present key, with enough time between them for each to become idle. */
static void connect_idle(struct appliance_fixture *k, struct aside *out, unsigned count)
{
    Ringkeep__Hello hello = fixture_hello();
    for (unsigned i = 0; i < count; i++) {
        fixture_connect(k, false);
        cr_assert_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK, "connection %u", i);
        out[i] = put_aside(k);
        k->now_ms += LIMIT_IDLE_MS;
    }
}

Test(server, a_client_at_its_limit_loses_the_connection_unused_for_longest, .timeout = 60)
{
    struct aside all[SHARE + 1];
    Ringkeep__Hello hello = fixture_hello();
    allow_few_files();
    FIXTURE;
    fixture_connect(k, true);
    fixture_disconnect(k);
    connect_idle(k, all, SHARE);
    take_back(k, &all[0]);
    cr_assert_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK);
    (void)put_aside(k);
    k->now_ms += LIMIT_IDLE_MS;
    connect_idle(k, &all[SHARE], 1);
    for (unsigned i = 0; i <= SHARE; i++) {
        cr_expect_eq(was_closed(k, &all[i]), i == 1, "connection %u", i);
        end_aside(&all[i]);
    }
}

Test(server, a_full_member_takes_a_connection_from_the_client_that_has_most, .timeout = 60)
{
    static const unsigned counts[] = { 9, 10, 9, 9, 3, 1 };
    struct aside all[4 * SHARE + 1], *next = all;
    allow_few_files();
    FIXTURE;
    struct rlimit files = { 0 }; /* the listener has chosen its limits; this test needs both ends */
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
    for (unsigned i = 0; i < sizeof counts / sizeof counts[0]; next += counts[i++]) {
        const char name[] = { 'c', (char)('0' + i), '\0' };
        fixture_connect(k, false);
        fixture_register(k, name);
        fixture_disconnect(k);
        connect_idle(k, next, counts[i]);
        forget_key(k);
    }
    for (unsigned i = 0; i <= 4 * SHARE; i++) {
        cr_expect_eq(was_closed(k, &all[i]), i == counts[0], "connection %u", i);
        end_aside(&all[i]);
    }
    cr_expect_not_null(strstr(k->a.capacity.event[CAPACITY_CONNECTIONS].text, "limit of 40"));
}

/* Writes the pending TLS output to the socket without running the daemon's loop. */
static void push_all(struct tls_conn *conn, int fd)
{
    const struct bytes pending = tls_pending(conn);
    cr_assert_eq(send(fd, pending.data, pending.size, MSG_NOSIGNAL), (ssize_t)pending.size);
    tls_sent(conn, pending.size);
}

/* Otherwise one client's 240 requests on four connections would all precede another client's
 * one. */
Test(server, scheduling_is_fair_per_client_not_per_connection, .timeout = 60)
{
    enum { CONNECTIONS = 4, EACH = 60 };
    struct aside greedy[CONNECTIONS];
    Ringkeep__Random random = { .base = PROTOBUF_C_MESSAGE_INIT(&ringkeep__random__descriptor),
                                .size = 16 };
    Ringkeep__Hello hello = fixture_hello();
    Ringkeep__Challenge challenge = RINGKEEP__CHALLENGE__INIT;
    uint8_t keyring[ID_SIZE];
    sample_id(keyring, 'K', 1);
    challenge.keyring_id = fixture_data(keyring, sizeof keyring);
    FIXTURE;
    for (unsigned i = 0; i < CONNECTIONS; i++) {
        fixture_connect(k, i == 0);
        cr_assert_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK);
        greedy[i] = put_aside(k);
    }
    forget_key(k);
    fixture_connect(k, false);
    fixture_register(k, "another");
    cr_assert_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK);
    struct aside other = put_aside(k);
    for (unsigned i = 0; i < CONNECTIONS; i++) {
        k->conn = greedy[i].conn;
        for (unsigned n = 0; n < EACH; n++) {
            fixture_send(k, FRAME_RANDOM, &random);
        }
        push_all(k->conn, greedy[i].fd);
    }
    k->conn = other.conn;
    fixture_send(k, FRAME_CHALLENGE, &challenge);
    push_all(k->conn, other.fd);
    k->conn = NULL;
    while (k->calls[CORE_CHALLENGE] == 0) {
        (void)uv_run(&k->loop, UV_RUN_NOWAIT);
    }
    cr_expect_leq(k->calls[CORE_RANDOM], LIMIT_TURN_SHARE);
    for (unsigned i = 0; i < 20; i++) {
        fixture_spin(k);
    }
    cr_expect_eq(k->calls[CORE_RANDOM], CONNECTIONS * EACH, "all are served in the end");
    for (unsigned i = 0; i < CONNECTIONS; i++) {
        end_aside(&greedy[i]);
    }
    end_aside(&other);
}

/* -- an index that this member does not have ------------------------------------------- */

static struct aside connect_aside(struct appliance_fixture *k, const char *name)
{
    Ringkeep__Hello hello = fixture_hello();
    fixture_connect(k, false);
    if (name != NULL) {
        fixture_register(k, name);
    }
    cr_assert_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK);
    return put_aside(k);
}

static Ringkeep__Slots ahead = { .base = PROTOBUF_C_MESSAGE_INIT(&ringkeep__slots__descriptor),
                                 .has_min_index = 1,
                                 .min_index = UINT64_MAX };

static void ask_ahead(struct appliance_fixture *k, const struct aside *from, unsigned times)
{
    k->conn = from->conn;
    for (unsigned i = 0; i < times; i++) {
        fixture_send(k, FRAME_SLOTS, &ahead);
    }
    k->conn = NULL;
    push_all(from->conn, from->fd);
}

/* Runs the loop until `count` requests wait for an index or `from` has a reply, and returns how
 * many wait. No wait completes, because the fixture's jobs are not run. */
static unsigned wait_for_waits(struct appliance_fixture *k,
                               const struct aside *from,
                               unsigned count)
{
    char byte;
    unsigned waits = 0;
    while (waits < count && recv(from->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) != 1) {
        (void)uv_run(&k->loop, UV_RUN_NOWAIT);
        waits = 0;
        for (const struct fixture_job *job = k->first; job != NULL; job = job->next) {
            waits += job->index_cb != NULL ? 1 : 0;
        }
    }
    return waits;
}

/* Otherwise a client that requests a future index could occupy every waiter slot, and other
 * clients' logins and admin commands would fail as busy. */
Test(server, one_client_cannot_take_all_index_waiter_slots, .timeout = 60)
{
    enum {
        MAX_WAITS = LIMIT_INDEX_WAITERS / LIMIT_CLIENT_SHARE,
        CONNECTIONS = MAX_WAITS / LIMIT_REQUESTS_PER_CONNECTION
    };
    struct aside greedy[CONNECTIONS + 1], *one_more = &greedy[CONNECTIONS];
    FIXTURE;
    for (unsigned i = 0; i <= CONNECTIONS; i++) {
        greedy[i] = connect_aside(k, i == 0 ? "greedy" : NULL);
    }
    forget_key(k);
    struct aside other = connect_aside(k, "another");
    for (unsigned i = 0; i < CONNECTIONS; i++) {
        ask_ahead(k, &greedy[i], LIMIT_REQUESTS_PER_CONNECTION);
    }
    cr_assert_eq(wait_for_waits(k, &other, MAX_WAITS), MAX_WAITS);
    ask_ahead(k, one_more, 1);
    cr_expect_eq(wait_for_waits(k, one_more, MAX_WAITS + 1), MAX_WAITS,
                 "one too many is answered at once");
    ask_ahead(k, &other, 1);
    cr_expect_eq(wait_for_waits(k, &other, MAX_WAITS + 1), MAX_WAITS + 1,
                 "another client gets a slot");
    take_back(k, one_more);
    const Ringkeep__Reply *reply = fixture_receive(k, &ringkeep__reply__descriptor, 60);
    cr_assert_not_null(reply);
    cr_expect_eq(reply->error, ERR_LAGGING, "which sends it to another member");
    k->visible_ms = 0;
    cr_expect_eq(fixture_ask(k, FRAME_SLOTS, &ahead)->error, ERR_LAGGING);
    cr_expect_neq(k->visible_ms, 0, "it waited, so finished waits released their slots");
    for (unsigned i = 0; i < CONNECTIONS; i++) {
        end_aside(&greedy[i]);
    }
    end_aside(&other);
}

Test(server, unidentified_connections_evict_each_other_but_not_clients, .timeout = 60)
{
    struct aside strangers[2 * SHARE];
    Ringkeep__Hello hello = fixture_hello();
    allow_few_files();
    FIXTURE;
    fixture_connect(k, true);
    struct aside known = put_aside(k);
    for (unsigned i = 0; i < 2 * SHARE; i++) {
        fixture_pair(k, k->a.clients->server);
        fixture_spin(k);
        strangers[i] = put_aside(k);
    }
    cr_expect_eq(client_listener_connections(k->a.clients), SHARE + 1);
    fixture_connect(k, false); /* the registered client can still connect */
    cr_expect_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK);
    fixture_disconnect(k);
    take_back(k, &known);
    cr_expect_eq(fixture_ask(k, FRAME_HELLO, &hello)->error, ERR_OK);
    for (unsigned i = 0; i < 2 * SHARE; i++) {
        end_aside(&strangers[i]);
    }
}

Test(server, a_client_that_never_reads_its_replies_is_disconnected, .timeout = 60)
{
    FIXTURE;
    uint8_t out[FRAME_HEAD + 64];
    Ringkeep__Random random = RINGKEEP__RANDOM__INIT;
    BUF_SCOPED frame = { 0 };
    random.size = 65536;
    fixture_connect(k, true);
    cr_assert_eq(message_append(&frame, FRAME_RANDOM, 1, &random, sizeof out), ERR_OK);
    for (unsigned i = 0; i < 400 && client_listener_connections(k->a.clients) > 0; i++) {
        send_raw(k, frame.data, frame.size);
        const struct bytes pending = tls_pending(k->conn);
        const ssize_t n = send(k->fd, pending.data, pending.size, MSG_NOSIGNAL);
        tls_sent(k->conn, n > 0 ? (size_t)n : 0);
        fixture_spin(k);
    }
    cr_expect_eq(client_listener_connections(k->a.clients), 0);
}

Test(server, requests_over_the_per_connection_limit_get_busy, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Random random = RINGKEEP__RANDOM__INIT;
    unsigned busy = 0, done = 0;
    random.size = 16;
    fixture_connect(k, true);
    k->hold_core = true;
    for (unsigned i = 0; i < LIMIT_REQUESTS_PER_CONNECTION + 5; i++) {
        fixture_send(k, FRAME_RANDOM, &random);
    }
    for (unsigned i = 0; i < 10; i++) {
        (void)fixture_read(k);
    }
    k->hold_core = false;
    for (unsigned i = 0; i < LIMIT_REQUESTS_PER_CONNECTION + 5; i++) {
        const Ringkeep__Reply *reply = fixture_receive(k, &ringkeep__reply__descriptor, 30);
        cr_assert_not_null(reply);
        busy += reply->error == ERR_BUSY ? 1 : 0;
        done += reply->error == ERR_OK ? 1 : 0;
    }
    cr_expect_eq(done, LIMIT_REQUESTS_PER_CONNECTION);
    cr_expect_eq(busy, 5);
}

static unsigned count_of(const char *text, const char *part)
{
    unsigned count = 0;
    for (const char *at = strstr(text, part); at != NULL; at = strstr(at + 1, part)) {
        count++;
    }
    return count;
}

/* The serving thread writes the log, so one line per frame would let a client stall it. */
Test(server, logging_of_unknown_frame_types_is_rate_limited, .timeout = 60)
{
    enum { FRAMES = 100, UNKNOWN = 63 }; /* no frame has this number */
    static char text[1 << 16];
    char unreported[32];
    const Ringkeep__Hello hello = RINGKEEP__HELLO__INIT;
    const int log = memfd_create("log", MFD_CLOEXEC), before = dup(STDERR_FILENO);
    FIXTURE;
    fixture_connect(k, true);
    cr_assert_eq(dup2(log, STDERR_FILENO), STDERR_FILENO);
    for (unsigned i = 0; i < FRAMES; i++) {
        cr_expect_eq(fixture_ask(k, UNKNOWN, &hello)->error, ERR_UNSUPPORTED);
    }
    client_listener_maintain(k->a.clients);
    cr_assert_eq(dup2(before, STDERR_FILENO), STDERR_FILENO);
    cr_assert_gt(pread(log, text, sizeof text - 1, 0), 0);
    (void)snprintf(unreported, sizeof unreported, "unsaid=\"%u\"", FRAMES - LIMIT_CLIENT_LINES);
    cr_expect_eq(count_of(text, "request of unknown type"), LIMIT_CLIENT_LINES);
    cr_expect_eq(count_of(text, unreported), 1);
    (void)close(log);
    (void)close(before);
}

Test(server, a_request_may_outlive_its_connection, .timeout = 60)
{
    FIXTURE;
    Ringkeep__Random random = RINGKEEP__RANDOM__INIT;
    random.size = 16;
    fixture_connect(k, true);
    k->hold_core = true;
    fixture_send(k, FRAME_RANDOM, &random);
    (void)fixture_read(k);
    cr_expect_eq(k->calls[CORE_RANDOM], 1);
    fixture_disconnect(k);
    fixture_spin(k);
    cr_expect_eq(client_listener_connections(k->a.clients), 1, "held by its request");
    k->hold_core = false;
    fixture_spin(k);
    fixture_spin(k);
    cr_expect_eq(client_listener_connections(k->a.clients), 0);
}

Test(server, only_its_owner_can_access_the_admin_socket, .timeout = 60)
{
    FIXTURE;
    struct admin_listener *listener = NULL;
    struct stat st;
    char path[128];
    fixture_tls_path(k, "admin.sock", path);
    cr_assert_eq(admin_listener_open(&k->a, path, &listener), ERR_OK);
    cr_assert_eq(stat(path, &st), 0);
    cr_expect_eq(st.st_mode & 07777u, 0600u);
    admin_listener_close(listener);
    fixture_spin(k);
    cr_expect_eq(access(path, F_OK), -1);
}

/* Bit mask of the coming uv_pipe_init calls that the wrapper below fails; bit 0 is the next
 * call. */
static unsigned pipe_fails;

int uv_pipe_init(uv_loop_t *loop, uv_pipe_t *handle, int ipc)
{
    int (*real)(uv_loop_t *, uv_pipe_t *, int) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, "uv_pipe_init");
    const bool fails = (pipe_fails & 1) != 0;
    pipe_fails >>= 1;
    return fails ? UV_ENOMEM : real(loop, handle, ipc);
}

static bool has_ended(int fd)
{
    char byte;
    return recv(fd, &byte, 1, MSG_DONTWAIT) >= 0 || errno != EAGAIN;
}

Test(server, a_failed_accept_does_not_block_later_connections, .timeout = 60)
{
    FIXTURE;
    struct sockaddr_un at = { .sun_family = AF_UNIX };
    struct admin_listener *listener = NULL;
    char path[128];
    int fd[3];
    fixture_tls_path(k, "admin.sock", path);
    (void)strncpy(at.sun_path, path, sizeof at.sun_path - 1);
    cr_assert_eq(admin_listener_open(&k->a, path, &listener), ERR_OK);
    for (unsigned i = 0; i < 3; i++) {
        fd[i] = socket(AF_UNIX, SOCK_STREAM, 0);
        cr_assert_eq(connect(fd[i], (struct sockaddr *)&at, sizeof at), 0);
    }
    pipe_fails = 5; /* fails the first two connections, but not the handle that closes the first */
    while (server_connections(listener->root) == 0 || !has_ended(fd[1])) {
        fixture_spin(k);
    }
    cr_expect(has_ended(fd[0]));
    cr_expect_not(has_ended(fd[2]));
    for (unsigned i = 0; i < 3; i++) {
        (void)close(fd[i]);
    }
    admin_listener_close(listener);
    fixture_spin(k);
}

Test(server, a_taken_port_is_tried_again_until_it_is_free, .timeout = 60)
{
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    socklen_t size = sizeof at;
    uv_loop_t loop;
    struct server *server = NULL;
    char address[LIMIT_ADDRESS];
    const int other = socket(AF_INET, SOCK_STREAM, 0);
    const struct server_options options = { .loop = &loop,
                                            .clock = clock_system(),
                                            .name = "test",
                                            .connections = 1,
                                            .frame_limit = 4096 };
    cr_assert_eq(bind(other, (struct sockaddr *)&at, size), 0);
    cr_assert_eq(listen(other, 1), 0);
    cr_assert_eq(getsockname(other, (struct sockaddr *)&at, &size), 0);
    (void)snprintf(address, sizeof address, "127.0.0.1:%u", ntohs(at.sin_port));
    cr_assert_eq(uv_loop_init(&loop), 0);
    cr_assert_eq(server_open(&options, &server), ERR_OK);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_eq(server_listen_tcp(server, address), ERR_IO);
        cr_expect_eq(server_listen_tcp(server, address), ERR_BUSY);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    (void)close(other);
    cr_expect_eq(server_listen_tcp(server, address), ERR_OK);
    server_close(server);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    cr_expect_eq(uv_loop_close(&loop), 0);
}
