/* SPDX-License-Identifier: Apache-2.0 */
/* Accesses a local or remote Backup HSM. A remote one is an SSH user whose key may only run
 * `ringkeep smk serve DIRECTORY`. SSH authenticates both sides and encrypts, so there is no network
 * code here. The request is the SSH command, and the reply begins with "ok". SMK backups cannot be
 * deleted remotely, so a stolen key can only store and read. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "cli/backup/smk.h"
#include "client/base/limits.h"

#define OK "ok\n"
#define OK_SIZE 3u
#define SMK_ANSWER ((size_t)LIMIT_SMK_SLOTS * SMK_SLOT + OK_SIZE)

/* -- parsing a location -- */

static enum err take_name(struct cli *s, const char *text, bool list, struct smk_location *out)
{
    if (list ? text[0] != '\0' : !smk_slots_is_name(text)) {
        return cli_error(s, ERR_USAGE,
                         list ? "to list a Backup HSM, give its directory or USER@HOST:"
                              : "give a slot as DIR/SLOT or USER@HOST:SLOT, using letters, digits, "
                                "'.', '_' and '-'");
    }
    (void)snprintf(out->name, sizeof(out->name), "%s", text);
    return ERR_OK;
}

enum err smk_location_parse(struct cli *s, const char *text, bool list, struct smk_location *out)
{
    const char *colon = strchr(text, ':'), *slash = strrchr(text, '/');
    memset(out, 0, sizeof(*out));
    if (s->confined) {
        return cli_error(s, ERR_USAGE,
                         "this command uses local files: run it on your own machine with 'ringkeep "
                         "--member HOST'");
    }
    if (strlen(text) >= sizeof(out->directory)) {
        return cli_error(s, ERR_USAGE, "the path is too long");
    }
    if (colon != NULL && (slash == NULL || colon < strchr(text, '/'))) {
        const size_t size = (size_t)(colon - text);
        (void)snprintf(out->host, sizeof(out->host), "%.*s", (int)(size < 255 ? size : 255), text);
        if (size > 255 || !options_is_host(out->host)) {
            return cli_error(s, ERR_USAGE, "'%.64s' is not a valid host: give USER@HOST:SLOT",
                             out->host);
        }
        return take_name(s, colon + 1, list, out);
    }
    if (list) {
        (void)snprintf(out->directory, sizeof(out->directory), "%s", text);
        return ERR_OK;
    }
    int directory = 1;
    if (slash != NULL) {
        if (slash == text) {
            directory = 1;
        } else {
            directory = (int)(slash - text);
        }
    }
    (void)snprintf(out->directory, sizeof(out->directory), "%.*s", directory,
                   slash == NULL ? "." : text);
    return take_name(s, slash == NULL ? text : slash + 1, false, out);
}

/* -- requests to a remote host ------------------------------------------------------------ */

static enum err exchange(int fd, struct bytes file, size_t max_size, struct buf *out)
{
    while (file.size > 0) {
        const ssize_t n = send(fd, file.data, file.size, MSG_NOSIGNAL);
        if (n < 0 && errno != EINTR) {
            return ERR_IO;
        }
        if (n > 0) {
            file = bytes_of(file.data + n, file.size - (size_t)n);
        }
    }
    (void)shutdown(fd, SHUT_WR);
    return buf_read(out, fd, max_size);
}

static enum err ask_remote(struct cli *s,
                           const struct smk_location *p,
                           const char *action,
                           struct bytes file,
                           struct buf *out)
{
    struct admin_relay ssh;
    BUF_SCOPED answer = { 0 };
    char command[CLI_REACH + LIMIT_SMK_NAME];
    (void)snprintf(command, sizeof(command), "exec ssh -T %s %s %s", p->host, action, p->name);
    struct admin_link link = { .via = command };
    TRY(cli_report(s, admin_link_open(&link, &ssh), &link.failure));
    size_t max_size = SMK_ANSWER;
    if (strcmp(action, ARCHIVE_GET) == 0) {
        max_size = LIMIT_ARCHIVE + OK_SIZE;
    }
    const enum err e = exchange(ssh.fd, file, max_size, &answer);
    admin_relay_close(&ssh);
    if (e != ERR_OK || answer.size < OK_SIZE || memcmp(answer.data, OK, OK_SIZE) != 0) {
        return cli_error(s, ERR_UNREACHABLE, "the Backup HSM at %s failed: see its message above",
                         p->host);
    }
    return buf_append(out, bytes_of(answer.data + OK_SIZE, answer.size - OK_SIZE), max_size);
}

static const struct bytes nothing = { NULL, 0 };

enum err smk_location_check_free(struct cli *s, const struct smk_location *p)
{
    BUF_SCOPED none = { 0 };
    if (p->host[0] == '\0') {
        return smk_slots_check_free(s, p->directory, p->name);
    }
    return ask_remote(s, p, "free", nothing, &none);
}

enum err smk_location_put(struct cli *s, const struct smk_location *p, struct bytes file)
{
    BUF_SCOPED none = { 0 };
    if (p->host[0] == '\0') {
        return smk_slots_put(s, p->directory, p->name, file);
    }
    return ask_remote(s, p, "put", file, &none);
}

enum err smk_location_get(struct cli *s, const struct smk_location *p, struct buf *out)
{
    if (p->host[0] == '\0') {
        return smk_slots_get(s, p->directory, p->name, out);
    }
    return ask_remote(s, p, "get", nothing, out);
}

enum err smk_location_list(struct cli *s, const struct smk_location *p, struct buf *out)
{
    if (p->host[0] == '\0') {
        return smk_slots_list(s, p->directory, out);
    }
    return ask_remote(s, p, "list", nothing, out);
}

enum err smk_location_archive(struct cli *s,
                              const struct smk_location *p,
                              const char *action,
                              struct buf *data)
{
    BUF_SCOPED none = { 0 };
    struct buf *reply = strcmp(action, ARCHIVE_PUT) == 0 ? &none : data;
    if (p->host[0] == '\0') {
        return archive_slots_do(s, action, p->directory, p->name, data);
    }
    return ask_remote(s, p, action, buf_bytes(data), reply);
}

/* -- the remote side ---------------------------------------------------------------------- */

static enum err serve(struct cli *s, const char *action, const char *name, struct buf *out)
{
    const char *directory = s->argument[0];
    BUF_SCOPED file = { 0 };
    if (strcmp(action, ARCHIVE_PUT) == 0) {
        TRY(cli_file_read(s, "-", LIMIT_ARCHIVE, &file));
        return archive_slots_do(s, action, directory, name, &file);
    }
    if (strcmp(action, ARCHIVE_GET) == 0 || strcmp(action, ARCHIVE_LIST) == 0) {
        return archive_slots_do(s, action, directory, name, out);
    }
    if (strcmp(action, "list") == 0) {
        return smk_slots_list(s, directory, out);
    }
    if (strcmp(action, "free") == 0) {
        return smk_slots_check_free(s, directory, name);
    }
    if (strcmp(action, "get") == 0) {
        return smk_slots_get(s, directory, name, out);
    }
    if (strcmp(action, "put") == 0) {
        TRY(cli_file_read(s, "-", SMK_BACKUP + 1, &file));
        return smk_slots_put(s, directory, name, buf_bytes(&file));
    }
    return cli_error(
        s, ERR_USAGE,
        "this SSH key is only for Backup HSM access: use ringkeep smk backup USER@HOST:SLOT");
}

enum err cli_smk_serve(struct cli *s)
{
    BUF_SCOPED out = { 0 };
    char action[8] = "", name[LIMIT_SMK_NAME + 2] = "";
    const char *asked = getenv("SSH_ORIGINAL_COMMAND");
    _Static_assert(LIMIT_SMK_NAME == 64, "the width below");
    if (asked != NULL) {
        (void)sscanf(asked, "%7s %65s", action, name);
    }
    TRY(serve(s, action, name, &out));
    (void)fwrite(OK, 1, OK_SIZE, s->out);
    if (out.size > 0) {
        (void)fwrite(out.data, 1, out.size, s->out);
    }
    REQUIRE(fflush(s->out) == 0, ERR_IO);
    return ERR_OK;
}
