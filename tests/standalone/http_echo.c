/* SPDX-License-Identifier: Apache-2.0 */
/* http_echo ADDRESS CERTIFICATE KEY CONNECTIONS TRANSFER_MS: an HTTPS server that returns each
 * request's body, and what it parsed in the header x-seen. /later replies from a timer, /early
 * before the body, and /stop ends the server. It ends by itself after five minutes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "http/http.h"

#define BODY ((size_t)32 << 20)

static struct http_server *server;

static struct tls_context *context_of(void *arg)
{
    return arg;
}

static void echo(struct http_request *r)
{
    char seen[256], query[32] = "-", cookie[32] = "-";
    BUF_SCOPED chain = { 0 };
    const char *header = http_header(r, "a");
    const bool named = http_tls(r) != NULL && tls_peer_chain(http_tls(r), &chain) == ERR_OK;
    (void)http_query(r, "a", query, sizeof query);
    (void)http_cookie(r, "a", cookie, sizeof cookie);
    (void)snprintf(seen, sizeof seen, "x-seen: %d|%.32s|%s|%.32s|%s|%zu\r\n", (int)r->method,
                   r->path, query, header == NULL ? "-" : header, cookie, named ? chain.size : 0);
    http_reply(r, &(struct http_response){
                      .status = 200, .headers = seen, .body = bytes_of(r->body, r->body_size) });
}

static void on_timer_closed(uv_handle_t *timer)
{
    echo(timer->data);
}

static void on_timer(uv_timer_t *timer)
{
    uv_close((uv_handle_t *)timer, on_timer_closed);
}

static void on_head(void *arg, struct http_request *r)
{
    (void)arg;
    if (strcmp(r->path, "/early") == 0) {
        http_reply(r, &(struct http_response){ .status = 403 });
    }
}

static void on_request(void *arg, struct http_request *r)
{
    uv_timer_t *timer = r->user;
    (void)arg;
    if (strcmp(r->path, "/stop") == 0) {
        http_close(server);
    } else if (strcmp(r->path, "/later") != 0) {
        echo(r);
        return;
    }
    timer->data = r;
    (void)uv_timer_init(uv_default_loop(), timer);
    (void)uv_timer_start(timer, on_timer, 100, 0);
}

int main(int argc, char **argv)
{
    struct tls_context *tls = NULL;
    if (argc != 6) {
        return 2;
    }
    const struct tls_options files = { .server = true,
                                       .trust = TLS_TRUST_NONE,
                                       .cert_path = argv[2],
                                       .key_path = argv[3],
                                       .tls12 = true };
    if (tls_context_open(&files, &tls) != ERR_OK) {
        return 1;
    }
    struct http_options o = { .tls = context_of,
                              .connections = (unsigned)strtoul(argv[4], NULL, 10),
                              .body_limit = BODY,
                              .memory = 2 * BODY,
                              .transfer_ms = (unsigned)strtoul(argv[5], NULL, 10),
                              .user_size = sizeof(uv_timer_t),
                              .arg = tls,
                              .head = on_head,
                              .request = on_request };
    if (net_listen(argv[1], &o.fd) != ERR_OK ||
        http_open(uv_default_loop(), &o, &server) != ERR_OK) {
        return 1;
    }
    (void)alarm(300);
    (void)puts("listening");
    (void)fflush(stdout);
    (void)uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    tls_context_close(tls);
    return uv_loop_close(uv_default_loop()) == 0 ? 0 : 1;
}
