/* SPDX-License-Identifier: Apache-2.0 */
/* Tests that a client before release 1.0.0 is refused, logged and named in `status`. */
#include <criterion/criterion.h>
#include <sys/mman.h>

#include "appliance/state/refused_clients.h"
#include "proto/wire.h"
#include "tests/lib/fixture/appliance.h"

#define ADVICE "move these clients or gateways to release 1.0.0 or later"
#define LOGGED " is refused because it runs a release before 1.0.0"

static struct appliance_fixture k;
static int log_file, saved_stderr;

static void start(void)
{
    fixture_start(&k);
    fixture_connect(&k, true);
    log_file = memfd_create("log", MFD_CLOEXEC);
    saved_stderr = dup(STDERR_FILENO);
    cr_assert_eq(dup2(log_file, STDERR_FILENO), STDERR_FILENO);
}

static void stop(void)
{
    (void)dup2(saved_stderr, STDERR_FILENO);
    (void)close(saved_stderr);
    (void)close(log_file);
    fixture_stop(&k);
}

TestSuite(refused, .init = start, .fini = stop, .timeout = 60);

static unsigned logged(const char *part)
{
    static char text[1 << 16];
    unsigned count = 0;
    const ssize_t size = pread(log_file, text, sizeof text - 1, 0);
    cr_assert_geq(size, 0);
    text[size] = '\0';
    for (const char *at = text; (at = strstr(at, part)) != NULL; at++) {
        count++;
    }
    return count;
}

/* Closes the connection, but keeps the client's identity. */
static void hang_up(void)
{
    struct tls_context *context = k.tls_context;
    k.tls_context = NULL;
    fixture_disconnect(&k);
    k.tls_context = context;
}

static void reconnect(void)
{
    bool done = false;
    hang_up();
    cr_assert_eq(tls_conn_open(k.tls_context, &k.conn), ERR_OK);
    fixture_pair(&k, k.a.clients->server);
    for (unsigned i = 0; i < 20 && !done; i++) {
        cr_assert_eq(tls_handshake(k.conn, &done), ERR_OK);
        (void)fixture_pump(&k);
    }
}

static const Ringkeep__Reply *greet(uint32_t minor, const char *software)
{
    Ringkeep__Hello hello = fixture_hello();
    hello.minor = minor;
    hello.software = wire_text(software);
    reconnect();
    return fixture_ask(&k, FRAME_HELLO, &hello);
}

/* Returns the step of `status` about refused clients from its list of names on, or "". */
static const char *named(void)
{
    Ringkeep__AdminRequest m = RINGKEEP__ADMIN_REQUEST__INIT;
    m.command = wire_text("status");
    hang_up();
    fixture_pair(&k, k.a.admins->root);
    fixture_send(&k, FRAME_ADMIN, &m);
    const Ringkeep__AdminReply *reply = fixture_receive(&k, &ringkeep__admin_reply__descriptor, 60);
    cr_assert(reply != NULL && reply->error == ERR_OK);
    for (size_t i = 0; i < reply->n_fields; i++) {
        const Ringkeep__AdminField *f = reply->fields[i];
        if (strcmp(f->name, "next") == 0 && strstr(f->text, ADVICE) != NULL) {
            return strstr(f->text, ": ") + 2;
        }
    }
    return "";
}

Test(refused, a_hello_of_version_9_is_refused_logged_and_shown_until_the_client_is_upgraded)
{
    cr_expect_str_empty(named());
    const Ringkeep__Reply *reply = greet(9, "libringkeep 0.7.0");
    cr_expect_eq(reply->error, ERR_UNSUPPORTED);
    cr_expect_not_null(strstr(reply->text, "move this client or gateway to 1.0.0 or later"));
    cr_expect_null(reply->map);
    cr_expect_eq(logged("client kit" LOGGED), 1);
    cr_expect_eq(logged("protocol=9 software=libringkeep 0.7.0"), 1);
    cr_expect_str_eq(named(), "kit");
    cr_expect_eq(greet(10, NULL)->error, ERR_OK);
    cr_expect_str_empty(named());
}

Test(refused, the_requests_behind_the_hello_are_not_served_even_if_the_member_lags)
{
    Ringkeep__Hello hello = fixture_hello();
    Ringkeep__Random random = RINGKEEP__RANDOM__INIT;
    hello.minor = 9;
    hello.has_min_index = 1;
    hello.min_index = k.f.index + 100;
    random.size = 8;
    fixture_send(&k, FRAME_HELLO, &hello);
    cr_expect_eq(fixture_ask(&k, FRAME_RANDOM, &random)->error, ERR_UNSUPPORTED);
    cr_expect_null(fixture_receive(&k, &ringkeep__reply__descriptor, 20));
    cr_expect_eq(k.calls[CORE_RANDOM], 0);
}

Test(refused, new_connections_add_no_log_lines_and_the_name_goes_a_day_after_the_last)
{
    for (unsigned i = 0; i < 5; i++) { /* two programs share the certificate */
        cr_expect_eq(greet(PROTOCOL_MINOR, NULL)->error, ERR_OK);
        cr_expect_eq(greet(0, NULL)->error, ERR_UNSUPPORTED);
    }
    cr_expect_eq(logged("kit"), 1);
    k.now_ms += LIMIT_REFUSED_LOG_MS;
    cr_expect_eq(greet(9, NULL)->error, ERR_UNSUPPORTED);
    cr_expect_eq(logged("kit"), 2);
    k.now_ms += LIMIT_REFUSED_SHOWN_MS - 1;
    cr_expect_str_eq(named(), "kit");
    k.now_ms++;
    cr_expect_str_empty(named());
}

Test(refused, a_client_that_is_not_registered_is_not_listed)
{
    fixture_stop(&k);
    fixture_start(&k);
    fixture_connect(&k, false);
    cr_expect_eq(greet(9, NULL)->error, ERR_IDENTITY);
    cr_expect_str_empty(named());
}

Test(refused, the_texts_of_users_cannot_forge_a_line)
{
    refused_clients_add(&k.a.clients->refused, "a\n%s\033b", 9, "c\nforged", k.now_ms);
    cr_expect_eq(logged("\n"), 1);
    cr_expect_eq(logged("\033"), 0);
    cr_expect_str_eq(named(), "a?%s?b");
}

Test(refused, a_full_list_keeps_whole_names_and_logs_one_further_client_a_second)
{
    char name[LIMIT_NAME + 1];
    for (unsigned i = 0; i < 3 * LIMIT_REFUSED_CLIENTS; i++) {
        (void)snprintf(name, sizeof name, "%0*ux", (int)LIMIT_NAME - 1, i);
        refused_clients_add(&k.a.clients->refused, name, 9, NULL, k.now_ms);
    }
    cr_expect_eq(logged(LOGGED), LIMIT_REFUSED_CLIENTS + 1);
    k.now_ms += LIMIT_REFUSED_UNLISTED_MS;
    cr_expect_eq(greet(9, NULL)->error, ERR_UNSUPPORTED);
    cr_expect_eq(logged("client kit" LOGGED), 1);
    cr_expect_not_null(strstr(named(), "x; its log names any others"));
    k.now_ms += LIMIT_REFUSED_SHOWN_MS;
    cr_expect_eq(greet(9, NULL)->error, ERR_UNSUPPORTED);
    cr_expect_str_eq(named(), "kit");
}
