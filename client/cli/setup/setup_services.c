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
#include "base/rsyslog/rsyslog.h"
#include "base/syserr.h"
#include "client/cli/command/machine.h"
#include "client/cli/setup/setup.h"

#define SYSLOG_TLS_PORT 6514u
#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define CA_FILE_MAX (1u << 20)
#define FORWARDING "/etc/rsyslog.d/ringkeep-audit.conf"
#define FORWARDING_CA "/etc/rsyslog.d/ringkeep-audit.crt"
#define FORWARDING_MAX ((size_t)2 * PATH_MAX)
#define STATISTICS "/var/log/ringkeep-audit.stats"
#define SENDING_MS (UINT64_C(3000) * RSYSLOG_STATISTICS_S)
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
    REQUIRE(fd >= 0 && buf_read(&pem, fd, CA_FILE_MAX) == ERR_OK && pem.size > 0 &&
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

/* The same as deploy/package/rsyslog/audit.conf. */
static void format_forwarding(const struct setup *x,
                              const char *directory,
                              bool with_statistics,
                              char out[FORWARDING_MAX])
{
    static const char statistics[] =
        "module(load=\"impstats\" interval=\"5\" ruleset=\"" RSYSLOG_STATISTICS "\")\n"
        "template(name=\"" RSYSLOG_STATISTICS "\" type=\"string\" "
        "string=\"%timegenerated:::date-unixtimestamp% %msg%\\n\")\n"
        "ruleset(name=\"" RSYSLOG_STATISTICS "\") {\n"
        "    if $msg startswith \"" RSYSLOG_ACTION " queue\" then\n"
        "        action(name=\"" RSYSLOG_STATISTICS "\" type=\"omfile\" file=\"" STATISTICS "\" "
        "fileCreateMode=\"0644\"\n"
        "               template=\"" RSYSLOG_STATISTICS "\" rotation.sizeLimit=\"1000000\" "
        "rotation.sizeLimitCommand=\"/bin/rm " STATISTICS "\")\n}\n";
    (void)snprintf(
        out, FORWARDING_MAX,
        "# Written by 'ringkeep setup --audit-to', which replaces this file.\n"
        "module(load=\"imfile\")\n"
        "input(type=\"imfile\" file=\"%.4096s/*.log\" tag=\"ringkeep-audit\" "
        "ruleset=\"ringkeep-audit\" addMetadata=\"off\")\n"
        "template(name=\"ringkeep-audit\" type=\"string\" string=\"<110>1 "
        "%%timereported:::date-rfc3339%% %%hostname%% ringkeep-audit - - - %%msg%%\\n\")\n"
        "ruleset(name=\"ringkeep-audit\") {\n"
        "    action(name=\"" RSYSLOG_ACTION "\" type=\"omfwd\" target=\"%s\" port=\"%u\" "
        "protocol=\"tcp\" template=\"ringkeep-audit\"\n"
        "           tcp_framing=\"octet-counted\" streamDriver=\"ossl\" streamDriverMode=\"1\" "
        "streamDriverAuthMode=\"x509/name\"\n"
        "           streamDriverPermittedPeers=\"%s\" streamDriver.CAFile=\"%s\"\n"
        "           action.resumeInterval=\"5\" action.resumeIntervalMax=\"10\"\n"
        "           action.resumeRetryCount=\"-1\" queue.type=\"LinkedList\" "
        "queue.filename=\"ringkeep-audit\"\n"
        "           queue.maxDiskSpace=\"1g\" queue.saveOnShutdown=\"on\")\n}\n%s",
        directory, x->receiver, x->receiver_port, x->receiver,
        x->s->options.audit_ca != NULL ? FORWARDING_CA : RSYSLOG_SYSTEM_CAS,
        with_statistics ? statistics : "");
}

/* Without statistics, the next attempt knows that rsyslog has not taken the change yet. */
static enum err replace_if_different(struct cli *s, const char *path, struct bytes content)
{
    BUF_SCOPED present = { 0 };
    FD_SCOPED fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || buf_read(&present, fd, CA_FILE_MAX) != ERR_OK ||
        !bytes_equal(buf_bytes(&present), content)) {
        (void)unlink(STATISTICS);
    }
    return cli_file_write(s, path, content, 0644, true);
}

/* Fills in *config from what it has written. */
static enum err write_forwarding(struct setup *x, struct rsyslog_config *config)
{
    BUF_SCOPED ca = { 0 };
    const char *given = x->s->options.audit_ca;
    char folder[PATH_MAX] = "audit", below[CLI_PATH], text[FORWARDING_MAX];
    TRY(setup_config_get(x, "audit", "folder", folder));
    const char *directory = folder[0] == '/' ? folder : machine_path(x->s, folder, below);
    if (given != NULL) {
        TRY(cli_file_read(x->s, given, CA_FILE_MAX, &ca));
        TRY(replace_if_different(x->s, FORWARDING_CA, buf_bytes(&ca)));
    }
    rsyslog_read_config("/etc", directory, config);
    format_forwarding(x, directory, !config->other_statistics, text);
    TRY(replace_if_different(x->s, FORWARDING, bytes_of_text(text)));
    rsyslog_read_config("/etc", directory, config);
    return ERR_OK;
}

static bool has_statistics(struct rsyslog_queue *q)
{
    rsyslog_read_queue(STATISTICS, q);
    return rsyslog_queue_is_current(q, clock_wall_s(clock_system()));
}

static bool await_sending(void)
{
    struct rsyslog_queue q;
    uint64_t since_ms = 0;
    while (!has_statistics(&q) || q.stuck) {
        if (!step_pause(&since_ms, SENDING_MS)) {
            return false;
        }
    }
    return true;
}

static void try_forwarding(const struct setup *x, const struct rsyslog_config *config)
{
    char why[RSYSLOG_WHY];
    FILE *err = x->s->err;
    const enum rsyslog_fault fault = rsyslog_probe(&config->server, why);
    if (fault != RSYSLOG_REACHED) {
        (void)fprintf(err,
                      "ringkeep: warning: %s; rsyslog queues the audit log until you correct the "
                      "server, or run 'ringkeep setup --audit-to' with %s\n",
                      why,
                      fault == RSYSLOG_UNTRUSTED ? "its CA in --audit-ca" : "the right address");
    } else if (config->statistics[0] == '\0') {
        (void)fprintf(err,
                      "ringkeep: note: this machine uses rsyslog's statistics for something else, "
                      "so check yourself that the audit log arrives at %s\n",
                      x->receiver);
    } else if (await_sending()) {
        (void)fprintf(err, "ringkeep: note: rsyslog sends the audit log to %s\n", x->receiver);
    } else {
        (void)fprintf(err,
                      "ringkeep: warning: rsyslog has not sent the audit log to %s yet; see "
                      "'journalctl -u rsyslog'\n",
                      x->receiver);
    }
}

/* A restart during an outage can lose the records that rsyslog was sending, so it is avoided. */
static enum err forward_audit_log(struct setup *x)
{
    struct rsyslog_config config;
    struct rsyslog_queue q;
    TRY(write_forwarding(x, &config));
    const char *verb = has_statistics(&q) ? "start" : "restart";
    REQUIRE(setup_systemctl("enable", "--quiet", "rsyslog.service") &&
                setup_systemctl(verb, "rsyslog.service", NULL),
            cli_error(x->s, ERR_IO,
                      "setup: rsyslog does not start; see 'journalctl -u rsyslog', and repeat the "
                      "command"));
    try_forwarding(x, &config);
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

enum err setup_services_finish(struct setup *x)
{
    if (x->s->options.audit_to != NULL) {
        TRY(forward_audit_log(x));
    }
    return ERR_OK;
}
