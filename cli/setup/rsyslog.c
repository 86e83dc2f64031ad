/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the files with which rsyslog forwards the audit log, to fit the site's own. */
#include "cli/setup/rsyslog.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/crypt/x509_sign.h"
#include "base/file.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "base/text.h"
#include "cli/member/machine.h"

#define DROP_INS "/etc/rsyslog.d/"
#define OWN_CA DROP_INS "ringkeep-audit.crt"
#define HEADER "# Written by 'ringkeep setup --audit-to', which replaces this file.\n"
#define TEXT_MAX ((size_t)3 * PATH_MAX)
#define SPECIAL "\"\\*?[]{}^@" /* in a path of rsyslog or of AppArmor */
#define REMOVE "/bin/rm"
#define FIRST_WITH_SIZE_LIMIT 2302u /* rsyslog 8.2302 */

/* -- the texts, which are those of deploy/package/rsyslog/audit.conf -- */

static const char statistics[] =
    "module(load=\"impstats\" interval=\"5\" ruleset=\"" RSYSLOG_STATISTICS "\")\n"
    "template(name=\"" RSYSLOG_STATISTICS "\" type=\"string\" "
    "string=\"%timegenerated:::date-unixtimestamp% %msg%\\n\")\n"
    "ruleset(name=\"" RSYSLOG_STATISTICS "\") {\n"
    "    if $msg startswith \"" RSYSLOG_QUEUE "\" then\n"
    "        action(name=\"" RSYSLOG_STATISTICS "\" type=\"omfile\" file=\"" SETUP_STATISTICS "\" "
    "fileCreateMode=\"0644\"\n"
    "               template=\"" RSYSLOG_STATISTICS "\" rotation.sizeLimit=\"1000000\" "
    "rotation.sizeLimitCommand=\"" REMOVE " " SETUP_STATISTICS "\")\n}\n";

/* The queue belongs to the ruleset, whose actions therefore run in turn: the receipt is written
 * only after the log server's connection has taken the record. The record that finds the server
 * down has left the queue, and a restart would lose it, so a copy goes back. */
static void format_forwarding(const struct setup_rsyslog *r,
                              const char *directory,
                              bool loads_imfile,
                              char out[TEXT_MAX])
{
    const struct rsyslog_server *s = &r->server;
    (void)snprintf(
        out, TEXT_MAX,
        HEADER
        "%s"
        "input(type=\"imfile\" file=\"%.4096s/*.log\" tag=\"ringkeep-audit\" "
        "ruleset=\"ringkeep-audit\" addMetadata=\"off\")\n"
        "template(name=\"ringkeep-audit\" type=\"string\" string=\"<110>1 "
        "%%timereported:::date-rfc3339%% %%hostname%% ringkeep-audit - - - %%msg%%\\n\")\n"
        "template(name=\"ringkeep-receipt\" type=\"string\" "
        "string=\"%%timegenerated:::date-unixtimestamp%% %s %s\\n\")\n"
        "ruleset(name=\"" RSYSLOG_QUEUE "\" queue.type=\"LinkedList\" queue.size=\"1000\" "
        "queue.dequeueBatchSize=\"128\"\n"
        "        queue.filename=\"ringkeep-audit\" queue.maxDiskSpace=\"1g\" "
        "queue.saveOnShutdown=\"on\") {\n"
        "    action(name=\"ringkeep-audit\" type=\"omfwd\" target=\"%s\" port=\"%s\" "
        "protocol=\"tcp\" template=\"ringkeep-audit\"\n"
        "           tcp_framing=\"octet-counted\" streamDriver=\"ossl\" streamDriverMode=\"1\" "
        "streamDriverAuthMode=\"x509/name\"\n"
        "           streamDriverPermittedPeers=\"%s\" streamDriver.CAFile=\"%s\"\n"
        "           action.resumeInterval=\"5\" action.resumeIntervalMax=\"10\" "
        "action.resumeRetryCount=\"-1\")\n"
        "    if previous_action_suspended() then\n"
        "        call_indirect \"" RSYSLOG_QUEUE "\";\n"
        "    else if $.first == \"yes\" then\n"
        "        action(name=\"ringkeep-receipt\" type=\"omfile\" file=\"" SETUP_RECEIPT "\" "
        "template=\"ringkeep-receipt\")\n}\n"
        "ruleset(name=\"ringkeep-audit\") {\n"
        "    if $/ringkeep_has_read != \"yes\" then {\n"
        "        set $/ringkeep_has_read = \"yes\";\n"
        "        set $.first = \"yes\";\n"
        "    }\n"
        "    call_indirect \"" RSYSLOG_QUEUE "\";\n}\n%s",
        loads_imfile ? "module(load=\"imfile\")\n" : "", directory, s->host, s->port, s->host,
        s->port, s->name, s->ca, r->has_statistics ? statistics : "");
}

/* -- the files -- */

static enum err put_file(struct cli *s, const char *path, struct bytes content, bool *changed)
{
    BUF_SCOPED present = { 0 };
    FD_SCOPED fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    *changed |= fd < 0 || buf_read(&present, fd, SETUP_CA_MAX) != ERR_OK ||
                !bytes_equal(buf_bytes(&present), content);
    return cli_file_write(s, path, content, 0644, true);
}

static enum err remove_file(const char *path)
{
    REQUIRE(unlink(path) == 0 || errno == ENOENT, syserr("remove %s", path));
    return ERR_OK;
}

/* rsyslog's unit reloads the profile at each start. AppArmor compares paths without links. */
static enum err put_apparmor_rules(struct cli *s, const char *directory, struct setup_rsyslog *r)
{
    char text[TEXT_MAX], program[PATH_MAX];
    if (access(RSYSLOG_APPARMOR, F_OK) != 0) {
        return ERR_OK;
    }
    REQUIRE(realpath(REMOVE, program) != NULL, syserr("find %s", REMOVE));
    (void)snprintf(text, sizeof text,
                   HEADER "\"%s/\" r,\n\"%s/*.log\" r,\n\"%.1024s\" mrix,\n"
                          "/etc/ssl/openssl.cnf r,\n" RSYSLOG_SYSTEM_CAS " r,\n",
                   directory, directory, program);
    return put_file(s, RSYSLOG_APPARMOR_RULES, bytes_of_text(text), &r->changed);
}

/* -- the machine -- */

static bool is_plain(const char *path)
{
    return strpbrk(path, SPECIAL) == NULL && !text_has_control(bytes_of_text(path));
}

static enum err find_directory(struct setup *x, char out[PATH_MAX], char real[PATH_MAX])
{
    char folder[PATH_MAX] = "audit", below[CLI_PATH];
    TRY(setup_config_get(x, "audit", "folder", folder));
    const char *directory = folder[0] == '/' ? folder : machine_path(x->s, folder, below);
    REQUIRE(realpath(directory, real) != NULL, syserr("find %s", directory));
    (void)snprintf(out, PATH_MAX, "%.4095s", directory);
    REQUIRE(is_plain(out) && is_plain(real),
            cli_error(x->s, ERR_USAGE,
                      "setup: rsyslog's settings cannot name %s; keep the audit log in a directory "
                      "without any of %s",
                      out, SPECIAL));
    return ERR_OK;
}

static enum err let_rsyslog_read(struct cli *s,
                                 const struct rsyslog_account *account,
                                 const char *directory,
                                 struct setup_rsyslog *r)
{
    REQUIRE(rsyslog_find_ids(account, &r->ids),
            cli_error(s, ERR_IO,
                      "setup: this machine lacks the user or group to which rsyslog's "
                      "configuration changes (%s:%s); correct that, and repeat the command",
                      account->user, account->group));
    if (r->ids.user == 0) {
        return ERR_OK;
    }
    r->changed |= rsyslog_is_denied(&r->ids, directory, R_OK | X_OK);
    TRY(rsyslog_grant(&r->ids, directory));
    REQUIRE(!rsyslog_is_denied(&r->ids, directory, R_OK | X_OK),
            cli_error(s, ERR_IO,
                      "setup: rsyslog runs as %s, who cannot enter a directory above %s; allow "
                      "that with chmod o+x, and repeat the command",
                      r->ids.name, directory));
    return ERR_OK;
}

/* Whether rsyslog can keep its statistics small, by removing their file and creating it again. */
static bool can_limit_statistics(const struct rsyslog_ids *ids)
{
    BUF_SCOPED text = { 0 };
    if (rsyslog_is_denied(ids, "/var/log", W_OK | X_OK) ||
        !setup_capture((const char *const[]){ "rsyslogd", "-v", NULL }, &text) ||
        buf_append(&text, bytes_of("", 1), SIZE_MAX) != ERR_OK) {
        return false;
    }
    const char *version = strstr((const char *)text.data, " 8.");
    return version != NULL && decimal_prefix(version + 3, NULL) >= FIRST_WITH_SIZE_LIMIT;
}

static enum err keep_certificate(void *pem, struct bytes der)
{
    if (x509_kind_of(der) != X509_KIND_CERTIFICATE) {
        return ERR_OK;
    }
    return x509_append_pem(X509_KIND_CERTIFICATE, der, pem);
}

/* Every user can read the copy, and the given file may also hold a private key. */
static enum err put_ca(struct cli *s, const char *given, bool *changed)
{
    BUF_SCOPED file = { 0 }, certificates = { 0 };
    TRY(cli_file_read(s, given, SETUP_CA_MAX, &file));
    REQUIRE(x509_each_block(buf_bytes(&file), keep_certificate, &certificates) == ERR_OK &&
                certificates.size > 0,
            cli_error(s, ERR_USAGE, "setup: %s is damaged; give --audit-ca an intact copy", given));
    return put_file(s, OWN_CA, buf_bytes(&certificates), changed);
}

static enum err put_forwarding(struct setup *x,
                               const char *directory,
                               enum rsyslog_load imfile,
                               struct setup_rsyslog *r)
{
    char text[TEXT_MAX];
    const char *given = x->s->options.audit_ca;
    const char *const paths[] = { DROP_INS RSYSLOG_OWN_FILE, DROP_INS RSYSLOG_LAST_FILE };
    const bool late = imfile == RSYSLOG_LOADED_LATE;
    struct rsyslog_server *server = &r->server;
    (void)snprintf(server->host, sizeof server->host, "%s", x->receiver);
    (void)snprintf(server->name, sizeof server->name, "%s", x->receiver);
    (void)snprintf(server->port, sizeof server->port, "%u", x->receiver_port);
    (void)snprintf(server->ca, sizeof server->ca, "%s",
                   given != NULL ? OWN_CA : RSYSLOG_SYSTEM_CAS);
    if (given != NULL) {
        TRY(put_ca(x->s, given, &r->changed));
    }
    format_forwarding(r, directory, imfile == RSYSLOG_NOT_LOADED, text);
    TRY(put_file(x->s, paths[late], bytes_of_text(text), &r->changed));
    return remove_file(paths[!late]);
}

enum err setup_rsyslog_install(struct setup *x, struct setup_rsyslog *out)
{
    struct rsyslog_config config;
    char directory[PATH_MAX], real[PATH_MAX];
    *out = (struct setup_rsyslog){ .changed = false };
    TRY(find_directory(x, directory, real));
    rsyslog_read_config("/etc", directory, &config);
    REQUIRE(
        config.other_imfile != RSYSLOG_LOADED_LAST,
        cli_error(x->s, ERR_IO,
                  "setup: rsyslog loads imfile only after the files of /etc/rsyslog.d, which need "
                  "it; move that line to the top of /etc/rsyslog.conf, and repeat the command"));
    REQUIRE(config.other_copy[0] == '\0',
            cli_error(x->s, ERR_IO,
                      "setup: %s already has the rules named ringkeep-audit, which rsyslog allows "
                      "only once; remove them or that file, and repeat the command",
                      config.other_copy));
    TRY(let_rsyslog_read(x->s, &config.account, directory, out));
    TRY(put_apparmor_rules(x->s, real, out));
    out->has_statistics = !config.other_statistics && can_limit_statistics(&out->ids);
    TRY(put_forwarding(x, directory, config.other_imfile, out));
    rsyslog_read_config("/etc", directory, &config);
    out->server.trial = config.server.trial; /* it depends on the site's client certificate */
    return ERR_OK;
}

/* rsyslog's user may be unable to create the receipt's file, or able to put a link in its place. */
enum err setup_rsyslog_clear_reports(const struct setup_rsyslog *r)
{
    TRY(remove_file(SETUP_STATISTICS));
    TRY(remove_file(SETUP_RECEIPT));
    FD_SCOPED fd = open(SETUP_RECEIPT, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    REQUIRE(fd >= 0 && fchown(fd, r->ids.user, r->ids.group) == 0,
            syserr("create %s", SETUP_RECEIPT));
    return ERR_OK;
}
