/* SPDX-License-Identifier: Apache-2.0 */
/* Connects a member to the services beside it: --audit-to and --monitoring. */
#include <fcntl.h>
#include <glob.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

#include "base/address.h"
#include "base/clock.h"
#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/syserr.h"
#include "cli/member/machine.h"
#include "cli/setup/rsyslog.h"

#define SYSLOG_TLS_PORT 6514u
#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define NOTE "setup tests audit forwarding"
#define SENDING_MS 30000u /* rsyslog may poll for files, and retry, every ten seconds */
#define STATISTICS_MS (UINT64_C(2000) * RSYSLOG_STATISTICS_S)
#define TOKEN_FILE "monitoring.token"
#define TOKEN_BYTES 32u
#define TLS_DRIVER "rsyslog/lmnsd_ossl.so"

/* -- the options -- */

static bool matches_a_file(const char *pattern)
{
    glob_t found;
    const int result = glob(pattern, 0, NULL, &found);
    globfree(&found);
    return result == 0;
}

static bool has_tls_driver(void)
{
    return matches_a_file("/usr/lib*/" TLS_DRIVER) || matches_a_file("/usr/lib/?*/" TLS_DRIVER);
}

static enum err check_receiver(struct setup *x)
{
    BUF_SCOPED pem = { 0 };
    const struct cli_options *o = &x->s->options;
    const char *ca = o->audit_ca != NULL ? o->audit_ca : RSYSLOG_SYSTEM_CAS;
    char text[LIMIT_ADDRESS + 8];
    (void)snprintf(text, sizeof text, "%s:%u", o->audit_to, SYSLOG_TLS_PORT);
    const char *full = address_is_valid(o->audit_to) ? o->audit_to : text;
    if (!address_is_valid(full) || strchr(full, '%') != NULL ||
        address_split(full, x->receiver, sizeof x->receiver, &x->receiver_port) != ERR_OK) {
        return cli_error(x->s, ERR_USAGE,
                         "setup: --audit-to takes the name in the log server's certificate, as in "
                         "logs.example.com or logs.example.com:6514");
    }
    FD_SCOPED fd = open(ca, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    REQUIRE(fd >= 0 && buf_read(&pem, fd, SETUP_CA_MAX) == ERR_OK && pem.size > 0 &&
                memmem(pem.data, pem.size, PEM_BEGIN, strlen(PEM_BEGIN)) != NULL,
            cli_error(x->s, ERR_USAGE,
                      "setup: cannot read a certificate from %s; give --audit-ca the log server's "
                      "CA, as PEM in UTF-8",
                      ca));
    return ERR_OK;
}

enum err setup_services_check(struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    if (o->monitoring != NULL &&
        (address_split(o->monitoring, host, sizeof host, &port) != ERR_OK ||
         !address_is_ip(host))) {
        return cli_error(x->s, ERR_USAGE,
                         "setup: --monitoring takes IP:PORT, as in 127.0.0.1:9410");
    }
    if (o->audit_to != NULL) {
        TRY(check_receiver(x));
    }
    return ERR_OK;
}

enum err setup_services_check_packages(struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    REQUIRE(
        o->audit_to == NULL || has_tls_driver(),
        cli_error(x->s, ERR_USAGE, "setup: install the package rsyslog-openssl for --audit-to"));
    return ERR_OK;
}

/* -- the audit log -- */

static bool has_statistics(void)
{
    struct rsyslog_queue q;
    rsyslog_read_queue(SETUP_STATISTICS, &q);
    return rsyslog_queue_is_current(&q, clock_wall_s(clock_system()));
}

static enum err run_rsyslog(struct setup *x, const char *verb)
{
    REQUIRE(setup_systemctl("enable", "--quiet", "rsyslog.service") &&
                setup_systemctl(verb, "rsyslog.service", NULL),
            cli_error(x->s, ERR_IO,
                      "setup: rsyslog does not start; see 'journalctl -u rsyslog', and repeat the "
                      "command"));
    return ERR_OK;
}

/* rsyslog may have sent every earlier record, so a note gives it a new one. */
static enum err await_receipt(struct setup *x,
                              struct apply *a,
                              const struct setup_rsyslog *r,
                              uint64_t since_s)
{
    json_auto_t *reply = NULL;
    struct failure failure = { 0 };
    struct setup_wait wait = { .what = "rsyslog to send an audit record" };
    const enum err noted = step_query(a, a->d->members, "audit note", NOTE, &reply, &failure);
    bool sent = false;
    do {
        sent = rsyslog_has_receipt(SETUP_RECEIPT, &r->server, since_s);
    } while (!sent && setup_wait_pause(x, &wait, SENDING_MS));
    REQUIRE(
        sent || noted == ERR_OK,
        cli_error(
            x->s, ERR_IO,
            "setup: rsyslog has sent no record, and the member refuses a note for it to send; "
            "have the Auditor enable the classes external and success, and repeat the command"));
    REQUIRE(
        sent,
        cli_error(x->s, ERR_IO,
                  "setup: rsyslog has not sent the audit log to %s; see 'journalctl -u rsyslog', "
                  "and repeat the command",
                  x->receiver));
    cli_note(x->s, "rsyslog sends the audit log to %s", x->receiver);
    return ERR_OK;
}

/* The checklist would find fault with an rsyslog that has not written its first statistics yet. */
static void await_statistics(const struct setup *x, const struct setup_rsyslog *r)
{
    uint64_t since_ms = 0;
    while (r->has_statistics && !has_statistics() && step_pause(&since_ms, STATISTICS_MS)) {
    }
    if (!has_statistics()) {
        cli_note(x->s,
                 "the checklist gets no statistics from this rsyslog, so from now on check "
                 "yourself that the audit log arrives at %s",
                 x->receiver);
    }
}

/* Only a restart yields a new receipt. During an outage it can lose the records that rsyslog was
 * sending, so it is then made only for changed files. */
static enum err forward_audit_log(struct setup *x, struct apply *a)
{
    struct setup_rsyslog r;
    char why[RSYSLOG_WHY];
    TRY(setup_rsyslog_install(x, &r));
    const enum rsyslog_fault fault = rsyslog_probe(&r.server, why);
    if (fault != RSYSLOG_REACHED) {
        const char *verb = r.changed ? "restart" : "start";
        const char *option = fault == RSYSLOG_UNTRUSTED ? "--audit-ca" : "--audit-to";
        TRY(run_rsyslog(x, verb));
        return cli_error(x->s, ERR_IO,
                         "setup: %s; rsyslog queues the audit log until you correct the server or "
                         "%s; then repeat the command",
                         why, option);
    }
    TRY(setup_rsyslog_clear_reports(&r));
    const uint64_t since_s = clock_wall_s(clock_system());
    TRY(run_rsyslog(x, "restart"));
    TRY(await_receipt(x, a, &r, since_s));
    await_statistics(x, &r);
    return ERR_OK;
}

/* -- monitoring -- */

static enum err write_token(struct cli *s, const char *path)
{
    uint8_t secret[TOKEN_BYTES];
    char text[2 * TOKEN_BYTES + 1];
    TRY(crypt_random(secret, sizeof secret));
    (void)hex_from(bytes_of(secret, sizeof secret), text);
    const enum err e = cli_file_write(s, path, bytes_of_text(text), 0600, false);
    bytes_wipe(secret, sizeof secret);
    bytes_wipe(text, sizeof text);
    return e;
}

/* The daemon refuses to listen beyond loopback without `token` or `clients`. Scrapers use an
 * account's token instead of this one, which differs on each member. */
static enum err require_token(struct setup *x)
{
    char present[PATH_MAX] = "", path[CLI_PATH];
    const struct passwd *daemon = getpwnam("ringkeep");
    TRY(setup_config_get(x, "monitoring", "token", present));
    if (present[0] == '\0') {
        TRY(setup_config_get(x, "monitoring", "clients", present));
    }
    /* The configuration in /etc can outlive the data directory, and our file with it. */
    if (present[0] != '\0' && strcmp(present, TOKEN_FILE) != 0) {
        return ERR_OK;
    }
    if (access(machine_path(x->s, TOKEN_FILE, path), F_OK) != 0) {
        TRY(write_token(x->s, path));
    }
    if (geteuid() == 0 && daemon != NULL) {
        REQUIRE(lchown(path, daemon->pw_uid, daemon->pw_gid) == 0, syserr("chown %s", path));
    }
    return setup_config_add(x, "monitoring", "token", TOKEN_FILE, &x->needs_reload);
}

enum err setup_services_configure(struct setup *x)
{
    const char *listen = x->s->options.monitoring;
    if (listen == NULL) {
        return ERR_OK;
    }
    if (!address_is_loopback(listen)) {
        TRY(require_token(x));
    }
    return setup_config_set(x, "monitoring", "listen", listen, &x->needs_reload);
}

enum err setup_services_finish(struct setup *x, struct apply *a)
{
    if (x->s->options.audit_to != NULL) {
        TRY(forward_audit_log(x, a));
    }
    return ERR_OK;
}
