/* SPDX-License-Identifier: Apache-2.0 */
/* What belongs to the host rather than to the cluster: the backup directory, the monitoring
 * endpoint, forwarding of the audit log and automatic unsealing. Every step can be repeated. */
#include <dirent.h>
#include <fcntl.h>
#include <glob.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/address.h"
#include "base/child.h"
#include "base/file.h"
#include "base/shell_word.h"
#include "base/syserr.h"
#include "client/cli/command/machine.h"
#include "client/cli/setup/setup.h"

#define SYSLOG_TLS_PORT 6514u
#define SYSTEM_CAS "/etc/ssl/certs/ca-certificates.crt"
#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define CA_FILE_MAX (1u << 20)
#define FORWARDING "/etc/rsyslog.d/ringkeep-audit.conf"
#define FORWARDING_CA "/etc/rsyslog.d/ringkeep-audit.crt"
#define TLS_DRIVER "rsyslog/lmnsd_ossl.so"

bool setup_host_is_given(const struct cli_options *o)
{
    return o->backup_dir != NULL || o->monitoring != NULL || o->audit_to != NULL || o->auto_unseal;
}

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

enum err setup_host_check(struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    if (o->backup_dir != NULL) {
        TRY(setup_check_path(x->s, "--backup-dir", o->backup_dir));
    }
    if (o->monitoring != NULL &&
        (address_split(o->monitoring, host, sizeof host, &port) != ERR_OK ||
         !address_is_ip(host))) {
        return cli_error(x->s, ERR_USAGE,
                         "setup: --monitoring takes IP:PORT, as in 127.0.0.1:9410");
    }
    if (o->audit_to != NULL) {
        TRY(check_receiver(x));
    }
    if ((o->audit_to != NULL || o->auto_unseal) && !setup_has_systemd(x)) {
        return cli_error(x->s, ERR_USAGE,
                         "setup: --audit-to and --auto-unseal need a member that systemd runs; see "
                         "the manual's pages on the audit log and on unsealing");
    }
    REQUIRE(
        o->audit_to == NULL || has_tls_driver(),
        cli_error(x->s, ERR_USAGE, "setup: install the package rsyslog-openssl for --audit-to"));
    return ERR_OK;
}

static void print_remote(FILE *out, const char *option, const char *value)
{
    if (value != NULL) {
        (void)fprintf(out, " %s ", option);
        shell_word_put_remote(out, value);
    }
}

void setup_host_print(const struct cli *s)
{
    const struct cli_options *o = &s->options;
    print_remote(s->out, "--mtk", o->mtk);
    print_remote(s->out, "--backup-dir", o->backup_dir);
    print_remote(s->out, "--audit-to", o->audit_to);
    print_remote(s->out, "--audit-ca", o->audit_ca);
    print_remote(s->out, "--monitoring", o->monitoring);
    if (o->auto_unseal) {
        (void)fputs(" --auto-unseal", s->out);
    }
}

/* -- the backup directory -- */

static bool holds_only_backups(const char *path)
{
    DIR *directory = opendir(path);
    if (directory == NULL) {
        return false;
    }
    bool only = true;
    for (const struct dirent *f; only && (f = readdir(directory)) != NULL;) {
        only = strcmp(f->d_name, ".") == 0 || strcmp(f->d_name, "..") == 0 ||
               strcmp(f->d_name, "lost+found") == 0 || strstr(f->d_name, ".rkbackup") != NULL;
    }
    (void)closedir(directory);
    return only;
}

/* A directory with other content, such as /mnt, is never given away. */
static enum err give_to_daemon(struct cli *s, const char *path)
{
    const char *const probe[] = {
        "setpriv", "--reuid=ringkeep", "--regid=ringkeep", "--clear-groups", "test", "-w", path,
        NULL
    };
    const struct passwd *user = getpwnam("ringkeep");
    struct stat st;
    if (geteuid() != 0 || user == NULL) {
        return ERR_OK;
    }
    if (stat(path, &st) == 0 && st.st_uid == 0 && holds_only_backups(path)) {
        REQUIRE(chown(path, user->pw_uid, user->pw_gid) == 0, syserr("chown %s", path));
    }
    REQUIRE(child_run(probe, NULL, 0),
            cli_error(s, ERR_USAGE,
                      "setup: the user ringkeep cannot write to %s; give --backup-dir an empty "
                      "directory that this user can reach",
                      path));
    return ERR_OK;
}

/* The service does not require the volume: without it backups fail, but keys are still served. */
static enum err install_backup_directory(struct setup *x)
{
    const char *path = x->s->options.backup_dir;
    char text[PATH_MAX + 128];
    TRY(cli_file_directory(x->s, path));
    TRY(give_to_daemon(x->s, path));
    TRY(setup_config_add(x, "backup", "folder", path, &x->needs_restart));
    (void)snprintf(text, sizeof text,
                   "[Unit]\nAfter=remote-fs.target\n[Service]\nReadWritePaths=-%s\n", path);
    return setup_drop_in(x, MACHINE_DROP_IN "/backup.conf", text);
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

enum err setup_host_configure(struct setup *x)
{
    const struct cli_options *o = &x->s->options;
    if (o->backup_dir != NULL) {
        TRY(install_backup_directory(x));
    }
    if (o->monitoring != NULL) {
        TRY(setup_config_add(x, "monitoring", "listen", o->monitoring, &x->needs_reload));
    }
    return ERR_OK;
}

enum err setup_host_finish(struct setup *x, struct apply *a)
{
    if (x->s->options.audit_to != NULL) {
        TRY(forward_audit_log(x));
    }
    if (x->s->options.auto_unseal) {
        TRY(setup_unseal_store(x->s, a));
    }
    return ERR_OK;
}
