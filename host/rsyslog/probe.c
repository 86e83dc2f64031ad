/* SPDX-License-Identifier: Apache-2.0 */
/* Tries a log server. rsyslog notices a broken one only when it has a record to send. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/crypt/tls.h"
#include "base/os/os.h"
#include "host/rsyslog/rsyslog.h"

#define MAX_ADDRESSES 4u
#define NAME_SERVER_MS 1000u
#define REFUSAL_MS 200u /* in TLS 1.3, a server refuses a client after the handshake */
#define CHUNK 4096u

struct probe {
    const struct rsyslog_server *server;
    char *why;
    int fd;
    uint64_t end_ms;
    struct tls_conn *tls;
};

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_system());
}

static enum rsyslog_fault fail(const struct probe *p,
                               enum rsyslog_fault fault,
                               const char *what,
                               const char *cause)
{
    (void)snprintf(p->why, RSYSLOG_WHY, "the log server %.64s %.40s (%.74s)", p->server->host, what,
                   cause);
    return fault;
}

static bool await(int fd, unsigned wanted, uint64_t end_ms)
{
    const uint64_t now = now_ms();
    return now < end_ms && os_socket_wait(fd, wanted, (int)(end_ms - now)) == 1;
}

/* Returns 0 or an errno value. */
static int connect_to(struct probe *p, const struct os_address *address, uint64_t end_ms)
{
    os_socket_close(&p->fd);
    p->fd = os_socket_open(address);
    if (p->fd < 0 || !os_socket_connect(p->fd, address)) {
        return errno;
    }
    return await(p->fd, OS_WRITABLE, end_ms) ? os_socket_error(p->fd) : ETIMEDOUT;
}

static enum rsyslog_fault reach(struct probe *p)
{
    struct os_address found[MAX_ADDRESSES];
    char what[48];
    const struct os_lookup how = { .timeout_ms = NAME_SERVER_MS };
    const unsigned count = os_resolve(p->server->host, p->server->port, how, found, MAX_ADDRESSES);
    int code = 0;
    if (count == 0) {
        return fail(p, RSYSLOG_UNKNOWN_NAME, "is unknown", "its name does not resolve");
    }
    const uint64_t began_ms = now_ms();
    for (unsigned i = 0; i < count; i++) {
        code = connect_to(p, &found[i], began_ms + (uint64_t)(i + 1) * RSYSLOG_PROBE_MS / count);
        if (code == 0) {
            return RSYSLOG_REACHED;
        }
    }
    (void)snprintf(what, sizeof what, "cannot be reached at port %s", p->server->port);
    return fail(p, RSYSLOG_UNREACHABLE, what, strerror(code));
}

/* What a client sends in a handshake fits into an empty socket. */
static void flush(const struct probe *p)
{
    const struct bytes out = tls_pending(p->tls);
    const ssize_t sent = out.size == 0 ? 0 : os_socket_send(p->fd, out.data, out.size);
    tls_sent(p->tls, sent > 0 ? (size_t)sent : 0);
}

static enum err exchange(const struct probe *p)
{
    uint8_t data[CHUNK];
    flush(p);
    REQUIRE(await(p->fd, OS_READABLE, p->end_ms), ERR_TIMEOUT);
    const ssize_t got = os_socket_receive(p->fd, data, sizeof data);
    REQUIRE(got > 0, ERR_UNREACHABLE);
    return tls_feed(p->tls, bytes_of(data, (size_t)got));
}

static bool stays_open(struct probe *p)
{
    uint8_t data[CHUNK];
    size_t got = 0;
    bool closed = false;
    enum err e = ERR_OK;
    p->end_ms = now_ms() + REFUSAL_MS;
    while (e == ERR_OK && !closed) {
        e = tls_read(p->tls, data, sizeof data, &got, &closed);
        if (e == ERR_OK) {
            e = exchange(p);
        }
    }
    return e == ERR_TIMEOUT && !closed;
}

/* rsyslog compares the name with the DNS names and the common name, and never with an IP address
 * among the alternative names. */
static enum rsyslog_fault check_name(const struct probe *p)
{
    BUF_SCOPED der = { 0 };
    if (tls_peer_certificate(p->tls, &der) == ERR_OK &&
        x509_cert_subject_names(buf_bytes(&der), p->server->name)) {
        return RSYSLOG_REACHED;
    }
    if (der.size > 0 && x509_cert_names(buf_bytes(&der), p->server->name)) {
        return fail(p, RSYSLOG_UNKNOWN_NAME, "needs a host name of its certificate",
                    "rsyslog ignores a certificate's IP addresses");
    }
    return fail(p, RSYSLOG_UNKNOWN_NAME, "has a certificate for another name",
                "rsyslog refuses it");
}

static const char *cause_of_refusal(const struct probe *p)
{
    const char *reason = tls_reason(p->tls), *last = strrchr(reason, ':');
    if (tls_fault(p->tls) == TLS_FAULT_NO_ROOT) {
        return "the CA file has the issuing CA, but rsyslog also needs the root";
    }
    return last == NULL ? reason : last + 2;
}

static enum rsyslog_fault shake_hands(struct probe *p)
{
    bool done = false;
    enum err e = ERR_OK;
    while ((e = tls_handshake(p->tls, &done)) == ERR_OK && !done && (e = exchange(p)) == ERR_OK) {
    }
    if (e == ERR_TLS) {
        flush(p);
        return fail(p, RSYSLOG_UNTRUSTED, "fails the TLS handshake", cause_of_refusal(p));
    }
    if (e != ERR_OK) {
        return fail(p, RSYSLOG_UNREACHABLE, "does not finish the TLS handshake",
                    e == ERR_TIMEOUT ? "no answer" : "connection closed");
    }
    const enum rsyslog_fault fault = check_name(p);
    const bool open = stays_open(p);
    tls_shutdown(p->tls);
    flush(p);
    if (fault != RSYSLOG_REACHED) {
        return fault;
    }
    if (!open) {
        return fail(p, RSYSLOG_UNREACHABLE, "closes the connection at once",
                    "it may demand a client certificate");
    }
    return RSYSLOG_REACHED;
}

static enum rsyslog_fault try_tls(struct probe *p)
{
    const struct tls_options o = { .trust = TLS_TRUST_CA,
                                   .ca_path = p->server->ca,
                                   .any_purpose = true,
                                   .needs_root = true,
                                   .tls12 = true };
    struct tls_context *context = NULL;
    if (tls_context_open(&o, &context) != ERR_OK || tls_conn_open(context, &p->tls) != ERR_OK) {
        tls_context_close(context);
        return fail(p, RSYSLOG_UNTRUSTED, "has no readable CA", p->server->ca);
    }
    p->end_ms = now_ms() + RSYSLOG_PROBE_MS;
    const enum rsyslog_fault fault = shake_hands(p);
    tls_conn_close(p->tls);
    tls_context_close(context);
    return fault;
}

enum rsyslog_fault rsyslog_probe(const struct rsyslog_server *server, char why[RSYSLOG_WHY])
{
    struct probe p = { .server = server, .why = why, .fd = -1 };
    why[0] = '\0';
    if (server->trial == RSYSLOG_TRY_NOTHING) {
        return RSYSLOG_REACHED;
    }
    enum rsyslog_fault fault = reach(&p);
    if (fault == RSYSLOG_REACHED && server->trial == RSYSLOG_TRY_TLS) {
        fault = try_tls(&p);
    }
    os_socket_close(&p.fd);
    return fault;
}
