/* SPDX-License-Identifier: Apache-2.0 */
/* Connects a member to the services beside it: --audit-to and --monitoring. */
#include <fcntl.h>
#include <glob.h>
#include <string.h>

#include "base/address.h"
#include "base/file.h"
#include "client/cli/command/machine.h"
#include "client/cli/setup/setup.h"

#define SYSLOG_TLS_PORT 6514u
#define SYSTEM_CAS "/etc/ssl/certs/ca-certificates.crt"
#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define CA_FILE_MAX (1u << 20)
#define FORWARDING "/etc/rsyslog.d/ringkeep-audit.conf"
#define FORWARDING_CA "/etc/rsyslog.d/ringkeep-audit.crt"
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
    const char *ca = o->audit_ca != NULL ? o->audit_ca : SYSTEM_CAS;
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

static enum err write_forwarding(struct setup *x)
{
    BUF_SCOPED ca = { 0 };
    const char *given = x->s->options.audit_ca;
    char folder[PATH_MAX] = "audit", text[2 * PATH_MAX];
    TRY(setup_config_get(x, "audit", "folder", folder));
    if (given != NULL) {
        TRY(cli_file_read(x->s, given, CA_FILE_MAX, &ca));
        TRY(cli_file_write(x->s, FORWARDING_CA, buf_bytes(&ca), 0644, true));
    }
    (void)snprintf(
        text, sizeof text,
        "# Written by 'ringkeep setup --audit-to', which replaces this file.\n"
        "module(load=\"imfile\")\n"
        "input(type=\"imfile\" file=\"%s%s/*.log\" tag=\"ringkeep-audit\" "
        "ruleset=\"ringkeep-audit\" addMetadata=\"off\")\n"
        "template(name=\"ringkeep-audit\" type=\"string\" string=\"<110>1 "
        "%%timereported:::date-rfc3339%% %%hostname%% ringkeep-audit - - - %%msg%%\\n\")\n"
        "ruleset(name=\"ringkeep-audit\") {\n"
        "    action(type=\"omfwd\" target=\"%s\" port=\"%u\" protocol=\"tcp\" "
        "template=\"ringkeep-audit\"\n"
        "           tcp_framing=\"octet-counted\" streamDriver=\"ossl\" streamDriverMode=\"1\" "
        "streamDriverAuthMode=\"x509/name\"\n"
        "           streamDriverPermittedPeers=\"%s\" streamDriver.CAFile=\"%s\"\n"
        "           action.resumeRetryCount=\"-1\" queue.type=\"LinkedList\" "
        "queue.filename=\"ringkeep-audit\"\n"
        "           queue.maxDiskSpace=\"1g\" queue.saveOnShutdown=\"on\")\n}\n",
        folder[0] == '/' ? "" : MACHINE_DIRECTORY "/", folder, x->receiver, x->receiver_port,
        x->receiver, given != NULL ? FORWARDING_CA : SYSTEM_CAS);
    return cli_file_write(x->s, FORWARDING, bytes_of_text(text), 0644, true);
}

static enum err forward_audit_log(struct setup *x)
{
    TRY(write_forwarding(x));
    REQUIRE(setup_systemctl("enable", "--quiet", "rsyslog.service") &&
                setup_systemctl("restart", "rsyslog.service", NULL),
            cli_error(x->s, ERR_IO,
                      "setup: rsyslog does not start; see 'journalctl -u rsyslog', and repeat the "
                      "command"));
    (void)fprintf(x->s->err,
                  "ringkeep: note: rsyslog queues the audit log for %s; check that it arrives\n",
                  x->receiver);
    return ERR_OK;
}

enum err setup_services_configure(struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    if (o->monitoring != NULL) {
        TRY(setup_config_add(x, "monitoring", "listen", o->monitoring, &x->needs_reload));
    }
    return ERR_OK;
}

enum err setup_services_finish(struct setup *x)
{
    if (x->s->options.audit_to != NULL) {
        TRY(forward_audit_log(x));
    }
    return ERR_OK;
}
