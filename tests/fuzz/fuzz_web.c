/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the HTTP listener. The input is one connection's data, sent in chunks, and its first byte
 * selects the site. It passes through the HTTP library, the handlers and, for REST, the admin
 * dispatch. Afterward, a valid request for an existing page must still be answered on a new
 * connection. */
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/fuzz/fuzz.h"
#include "tests/lib/fixture/appliance.h"

#include "appliance/rest/rest.h"
#include "appliance/web/internal.h"
#include "base/crypt/digest.h"
#include "proto/account.h"

#define TOKEN "0123456789abcdef"
#define ACCOUNT "rkt_of_a_monitor"
#define MAX_ITERATIONS 40u

static struct appliance_fixture fixture;
static struct web web;

static void write_token(void)
{
    (void)snprintf(fixture.settings.monitoring_token, sizeof fixture.settings.monitoring_token,
                   "%s/token", fixture.tls);
    const int fd = open(fixture.settings.monitoring_token, O_WRONLY | O_CREAT, 0600);
    fuzz_must(fd >= 0 && write(fd, TOKEN "\n", sizeof TOKEN) == sizeof TOKEN, "a token");
    (void)close(fd);
}

static void apply(unsigned field, const void *message)
{
    uint32_t version = 0;
    sample_no_request(&fixture.f.sample);
    fuzz_must(command_build(&fixture.f.command, &fixture.f.sample.origin, field, message) ==
                      ERR_OK &&
                  command_stamp(&fixture.f.command, fixture.f.sample.stamp_s, &version) == ERR_OK &&
                  fixture_apply(&fixture.f) == ERR_OK,
              "a command");
}

static void make_account(void)
{
    static char name[] = "mia", role[] = "monitor";
    uint8_t hash[DIGEST_SIZE];
    const struct bytes token = bytes_of_text(ACCOUNT);
    digest_sha256(&token, 1, hash);
    Ringkeep__AccountPut account = RINGKEEP__ACCOUNT_PUT__INIT;
    account.name = name;
    account.role = role;
    account.create = 1;
    Ringkeep__AccountKey key = RINGKEEP__ACCOUNT_KEY__INIT;
    key.kind = ACCOUNT_TOKEN;
    key.id = fixture_data(hash, sizeof hash);
    key.has_end_s = 1;
    key.end_s = UINT64_MAX / 2;
    Ringkeep__AccountKeyPut put = RINGKEEP__ACCOUNT_KEY_PUT__INIT;
    put.name = name;
    put.key = &key;
    apply(RINGKEEP__COMMAND__OP_ACCOUNT_PUT, &account);
    apply(RINGKEEP__COMMAND__OP_ACCOUNT_KEY_PUT, &put);
    fixture_commit(&fixture.f);
}

static void begin(void)
{
    fixture_start(&fixture);
    make_account();
    (void)snprintf(fixture.settings.monitoring_listen, sizeof fixture.settings.monitoring_listen,
                   "127.0.0.1:1");
    (void)snprintf(fixture.settings.raft, sizeof fixture.settings.raft, "/tmp");
    (void)snprintf(fixture.settings.console.command, sizeof fixture.settings.console.command,
                   "/bin/false");
    write_token();
    web.a = &fixture.a;
    fuzz_must(monitoring_open(&fixture.a, &web.monitoring) == ERR_OK &&
                  rest_open(&fixture.a, &web.rest) == ERR_OK && uv_loop_init(&web.loop) == 0 &&
                  console_open(&fixture.a, web.rest, &web.loop, &web.console) == ERR_OK,
              "a loop");
    for (unsigned i = 0; i < WEB_SITES; i++) {
        web.endpoint[i] = (struct web_endpoint){ .w = &web, .site = (enum web_site)i };
        fuzz_must(web_serve(&web.endpoint[i], -1) == ERR_OK, "a listener");
    }
    fixture_spin(&fixture);
}

/* Runs the listener's loop until it closes the connection, for at most MAX_ITERATIONS. Stores the
 * response in `out` as a string. */
static void read_response(int fd, char *out, size_t size)
{
    size_t used = 0;
    (void)shutdown(fd, SHUT_WR);
    for (unsigned i = 0; i < MAX_ITERATIONS; i++) {
        (void)uv_run(&web.loop, UV_RUN_NOWAIT);
        fixture_spin(&fixture);
        const ssize_t n = recv(fd, out + used, size - 1 - used, MSG_DONTWAIT);
        if (n == 0) {
            break;
        }
        used += n > 0 ? (size_t)n : 0;
        used = used == size - 1 ? size / 2 : used; /* when full, keep the start */
    }
    out[used] = '\0';
}

static int connect_listener(enum web_site site)
{
    int fds[2];
    fuzz_must(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) == 0,
              "a pair");
    net_adopt(http_listener(web.endpoint[site].server), fds[0]);
    return fds[1];
}

/* Closes the connection and runs the loop so that the listener notices. */
static void disconnect(int fd)
{
    (void)close(fd);
    for (unsigned i = 0; i < 3; i++) {
        (void)uv_run(&web.loop, UV_RUN_NOWAIT);
    }
}

static bool responds_with(enum web_site site, const char *request, const char *answer)
{
    static char out[65536];
    const int fd = connect_listener(site);
    fuzz_must(send(fd, request, strlen(request), MSG_NOSIGNAL) == (ssize_t)strlen(request),
              "a request");
    read_response(fd, out, sizeof out);
    disconnect(fd);
    return strncmp(out, answer, strlen(answer)) == 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char out[65536];
    struct fuzz_input in = fuzz_open(data, size);
    if (web.a == NULL) {
        begin();
    }
    const enum web_site site = fuzz_u8(&in) % 2 == 0 ? WEB_MONITORING : WEB_REST;
    const int fd = connect_listener(site);
    while (in.left > 0) {
        const struct bytes chunk = fuzz_bytes(&in, 1 + (size_t)fuzz_u8(&in) * 16);
        if (send(fd, chunk.data, chunk.size, MSG_NOSIGNAL | MSG_DONTWAIT) < 0) {
            break;
        }
        (void)uv_run(&web.loop, UV_RUN_NOWAIT);
    }
    read_response(fd, out, sizeof out);
    const bool guessed = memmem(data, size, TOKEN, sizeof TOKEN - 1) != NULL ||
                         memmem(data, size, ACCOUNT, sizeof ACCOUNT - 1) != NULL;
    fuzz_must(guessed || strstr(out, "ringkeep_ready") == NULL,
              "metrics only for who has the token");
    fuzz_must(guessed || strstr(out, "{\"ok\": true") == NULL, "REST only for who has an account");
    disconnect(fd);
    web_expire(&web, UINT64_MAX);
    fixture.now_ms += 10000; /* pipelined requests may have used up the quota */
    /* Any status is fine: /live may report a stalled loop, because the fake clock jumps ahead. */
    fuzz_must(responds_with(WEB_MONITORING, "GET /live HTTP/1.1\r\nHost: m1\r\n\r\n", "HTTP/1.1 "),
              "others are answered");
    fuzz_must(
        responds_with(WEB_REST,
                      "GET /api/v1/whoami HTTP/1.1\r\nHost: m1\r\nAuthorization: Bearer " ACCOUNT
                      "\r\n\r\n",
                      "HTTP/1.1 200 "),
        "and so are accounts");
    return 0;
}

static void seed_at(enum web_site site, const char *name, const char *request)
{
    BUF_SCOPED out = { 0 };
    fuzz_must(buf_append(&out, bytes_of(site == WEB_REST ? "\1\xff" : "\0\xff", 2), 8) == ERR_OK &&
                  buf_append(&out, bytes_of_text(request), 65536) == ERR_OK,
              "a seed");
    fuzz_seed(name, buf_bytes(&out));
}

static void seed(const char *name, const char *request)
{
    seed_at(WEB_MONITORING, name, request);
}

#define HEAD " HTTP/1.1\r\nHost: m1\r\nAuthorization: Bearer " ACCOUNT "\r\n"
#define JSON "Content-Type: application/json\r\n"
static void seed_rest(void)
{
    seed_at(WEB_REST, "rest-get", "GET /api/v1/objects?keyring=one&after=%31" HEAD "\r\n");
    seed_at(WEB_REST, "rest-page",
            "GET / HTTP/1.1\r\nHost: m1\r\n\r\nGET /api/openapi.json HTTP/1.1\r\nHost: m1\r\n\r\n");
    seed_at(WEB_REST, "rest-post",
            "POST /api/v1/member/promote" HEAD JSON
            "Content-Length: 15\r\n\r\n{\"member\":\"m2\"}");
    seed_at(WEB_REST, "rest-refused",
            "POST /api/v1/member/promote HTTP/1.1\r\nHost: m1\r\nContent-Length: 2\r\n\r\n{}");
    seed_at(WEB_REST, "rest-chunks",
            "POST /api/v1/cluster/inherit" HEAD JSON
            "Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n");
    seed_at(WEB_REST, "rest-then-post",
            "GET /live" HEAD "\r\nPOST /nothing" HEAD "Content-Length: 2\r\n\r\n{}");
    seed_at(WEB_REST, "rest-then-body",
            "GET /" HEAD "\r\nGET /api/openapi.json" HEAD "Content-Length: 3\r\n\r\na");
    seed_at(WEB_REST, "console-list",
            "GET /console/list/keyring/list?search=o&sort=label&limit=2" HEAD "\r\n");
    seed_at(WEB_REST, "console-link",
            "POST /console/sign-in HTTP/1.1\r\nHost: m1\r\nOrigin: https://m1\r\n" JSON
            "Content-Length: 13\r\n\r\n{\"link\":\"00\"}");
    seed_at(
        WEB_REST, "console-session",
        "GET /console/session HTTP/1.1\r\nHost: m1\r\nCookie: a=b\r\nX-Ringkeep-Proof: 00\r\n\r\n");
    seed_at(WEB_REST, "rest-two",
            "GET /api/v1/status" HEAD "\r\nHEAD /api/v1/member/list" HEAD "\r\n");
}

void fuzz_seeds(void)
{
    seed_rest();
    seed("live", "GET /live HTTP/1.1\r\nHost: m1\r\n\r\n");
    seed("ready", "HEAD /ready HTTP/1.1\r\nHost: m1\r\nConnection: close\r\n\r\n");
    seed("metrics", "GET /metrics HTTP/1.1\r\nHost: m1\r\nAuthorization: Bearer " TOKEN "\r\n\r\n");
    seed("refused", "GET /metrics HTTP/1.1\r\nHost: m1\r\nAuthorization: Bearer no\r\n\r\n");
    seed("two",
         "GET /live HTTP/1.1\r\nHost: m1\r\n\r\nGET /%6cive?a=b HTTP/1.1\r\nHost: m1\r\n\r\n");
    seed("post", "POST /metrics HTTP/1.1\r\nHost: m1\r\nContent-Length: 3\r\n\r\nabc");
    seed("chunks",
         "PUT / HTTP/1.1\r\nHost: m1\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n");
    seed("socket", "GET / HTTP/1.1\r\nHost: m1\r\nConnection: Upgrade\r\nUpgrade: "
                   "websocket\r\nSec-WebSocket-Version: 13\r\n"
                   "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n");
    seed("http2", "GET / HTTP/1.1\r\nHost: m1\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: "
                  "h2c\r\nHTTP2-Settings: AAMAAABk\r\n\r\n");
}
