/* SPDX-License-Identifier: Apache-2.0 */
/* Pins the cores that this administrator has used. Passwords are sealed to a core's key AK, so a
 * member whose keys have changed is refused. The file has one line per member: core id, identity
 * key, AK, and the socket path or --via command. */
#include <limits.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crypt/digest.h"
#include "base/file.h"
#include "cli/admin/admin.h"

#define FILE_LIMIT ((size_t)1048576)
#define LINE_LIMIT (PATH_MAX + 256u)
#define HEX_CORE 32u
#define HEX_KEY 64u
#define PATH_AT (HEX_CORE + 1 + HEX_KEY + 1 + HEX_KEY + 1)

/* The cores that root pins for accounts, whose shell stores nothing. */
#define CORES_OF_ROOT "/etc/ringkeep/cores"

struct entry {
    struct known_core core;
    char socket[PATH_MAX];
};

__attribute__((format(printf, 2, 3))) static void notice(const struct admin_link *link,
                                                         const char *format,
                                                         ...)
{
    char text[2 * LINE_LIMIT];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (link->notice != NULL) {
        link->notice(link->notice_arg, text);
    }
}

static enum err make_directory(struct admin_link *link, const char *path)
{
    if (file_make_directory(path, 0700, NULL) != ERR_OK) {
        return failure_set(&link->failure, ERR_IO, "%s: %s", path, strerror(errno));
    }
    return ERR_OK;
}

/* Follows a symbolic link, and never replaces a device such as /dev/null. */
static enum err replace_file(const char *path, struct bytes content)
{
    char target[PATH_MAX];
    struct stat at;
    if (lstat(path, &at) != 0 || S_ISREG(at.st_mode)) {
        return file_save(path, content, 0600, FILE_UNNAMED);
    }
    FD_SCOPED fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOCTTY, 0600);
    REQUIRE(fd >= 0 && fstat(fd, &at) == 0, ERR_IO);
    if (!S_ISREG(at.st_mode)) {
        return file_write(fd, content);
    }
    REQUIRE(realpath(path, target) != NULL, ERR_IO);
    return file_save(target, content, 0600, FILE_UNNAMED);
}

static enum err save(struct admin_link *link, const char *path, struct bytes content)
{
    if (replace_file(path, content) != ERR_OK) {
        return failure_set(&link->failure, ERR_IO, "%s: %s", path, strerror(errno));
    }
    return ERR_OK;
}

static enum err file_path(struct admin_link *link, char out[PATH_MAX], bool creates)
{
    const char *user_directory = secure_getenv("HOME");
    if (link->confined) {
        (void)snprintf(out, PATH_MAX, "%s", CORES_OF_ROOT);
        return ERR_OK;
    }
    if (link->pins != NULL) {
        const int n = snprintf(out, PATH_MAX, "%s", link->pins);
        if (n > 0 && n < PATH_MAX) {
            return ERR_OK;
        }
        return failure_set(&link->failure, ERR_USAGE,
                           "--pins: the path is empty or too long: name a file");
    }
    if (user_directory == NULL || strlen(user_directory) > PATH_MAX - 64) {
        return failure_set(&link->failure, ERR_USAGE, "no home directory: give --pins FILE");
    }
    (void)snprintf(out, PATH_MAX, "%.*s/.config", PATH_MAX - 64, user_directory);
    if (creates) {
        TRY(make_directory(link, out));
    }
    (void)snprintf(out, PATH_MAX, "%.*s/.config/ringkeep", PATH_MAX - 64, user_directory);
    if (creates) {
        TRY(make_directory(link, out));
    }
    (void)snprintf(out, PATH_MAX, "%.*s" CORES_OF_USER, PATH_MAX - 64, user_directory);
    return ERR_OK;
}

enum err admin_cores_file(struct admin_link *link, char out[PATH_MAX])
{
    return file_path(link, out, true);
}

/* Builds the name under which the core is pinned: the canonical socket path, or the --via command.
 * With --challenges it uses the core's id, because that file may come from any member. */
static void socket_name(const struct admin_link *link,
                        const struct known_core *core,
                        char out[PATH_MAX])
{
    if (link->challenges != NULL) {
        char hex[HEX_CORE + 1];
        (void)snprintf(out, PATH_MAX, "REST of core %s",
                       hex_from(bytes_of(core->core_id, ID_SIZE), hex));
        return;
    }
    if (link->via != NULL) {
        (void)snprintf(out, PATH_MAX, "%s", link->via);
        output_clean(out); /* a newline would split the entry */
        return;
    }
    const char *path = admin_link_path(link->socket);
    if (realpath(path, out) == NULL) {
        (void)snprintf(out, PATH_MAX, "%s", path);
    }
}

static bool parse_line(const char *line, struct entry *out)
{
    char copy[LINE_LIMIT];
    if (strlen(line) <= PATH_AT || strlen(line) >= sizeof(copy)) {
        return false;
    }
    memcpy(copy, line, strlen(line) + 1);
    char *id = copy + HEX_CORE + 1, *ak = id + HEX_KEY + 1, *socket = copy + PATH_AT;
    if (id[-1] != ' ' || ak[-1] != ' ' || socket[-1] != ' ' || strlen(socket) >= PATH_MAX) {
        return false;
    }
    id[-1] = ak[-1] = socket[-1] = '\0';
    memcpy(out->socket, socket, strlen(socket) + 1);
    return hex_to(copy, out->core.core_id, ID_SIZE) == ERR_OK &&
           hex_to(id, out->core.id_pub, 32) == ERR_OK && hex_to(ak, out->core.ak_pub, 32) == ERR_OK;
}

/* Receives each entry, and returns false to stop. each_entry fails on a malformed line, because
 * skipping it could ignore a pin. */
typedef bool (*entry_cb)(void *arg, const struct entry *e, const char *line);

static enum err each_entry(struct admin_link *link, const char *path, entry_cb cb, void *arg)
{
    BUF_SCOPED content = { 0 };
    struct entry e;
    if (access(path, F_OK) != 0) {
        return ERR_OK;
    }
    TRY(input_read_text(&link->failure, path, FILE_LIMIT,
                        &content)); /* tolerates CRLF and byte-order marks */
    char *rest = (char *)content.data;
    unsigned number = 0;
    while (rest != NULL) {
        const char *line = strsep(&rest, "\n");
        number++;
        if (line[0] == '\0' || line[0] == '#') {
            continue;
        }
        if (!parse_line(line, &e)) {
            return failure_set(&link->failure, ERR_CONFIG,
                               "%s: line %u is not a valid core entry; repair or remove it", path,
                               number);
        }
        if (!cb(arg, &e, line)) {
            return ERR_OK;
        }
    }
    return ERR_OK;
}

struct search {
    const char *socket; /* if NULL, search by core_id */
    const uint8_t *core_id;
    bool found;
    struct entry entry;
};

static bool match_entry(void *arg, const struct entry *e, const char *line)
{
    struct search *x = arg;
    (void)line;
    bool same;
    if (x->socket != NULL) {
        same = strcmp(x->socket, e->socket) == 0;
    } else {
        same = memcmp(x->core_id, e->core.core_id, ID_SIZE) == 0;
    }
    if (same) {
        x->found = true;
        x->entry = *e;
    }
    return !same;
}

struct rewrite {
    const char *without; /* the socket whose entry is left out */
    struct buf *out;
    enum err error;
};

static bool copy_entry(void *arg, const struct entry *e, const char *line)
{
    struct rewrite *w = arg;
    if (w->error == ERR_OK && strcmp(e->socket, w->without) != 0) {
        w->error = buf_append(w->out, bytes_of_text(line), FILE_LIMIT);
        if (w->error == ERR_OK) {
            w->error = buf_append(w->out, bytes_of_text("\n"), FILE_LIMIT);
        }
    }
    return w->error == ERR_OK;
}

static enum err put_entry(struct admin_link *link,
                          const struct known_core *core,
                          const char *socket)
{
    BUF_SCOPED content = { 0 };
    char path[PATH_MAX];
    char hex_core[HEX_CORE + 1], hex_id[HEX_KEY + 1], hex_ak[HEX_KEY + 1], line[LINE_LIMIT];
    TRY(file_path(link, path, true));
    struct rewrite w = { socket, &content, ERR_OK };
    TRY(each_entry(link, path, copy_entry, &w));
    TRY(w.error);
    (void)snprintf(line, sizeof(line), "%s %s %s %s\n",
                   hex_from(bytes_of(core->core_id, ID_SIZE), hex_core),
                   hex_from(bytes_of(core->id_pub, 32), hex_id),
                   hex_from(bytes_of(core->ak_pub, 32), hex_ak), socket);
    TRY(buf_append(&content, bytes_of_text(line), FILE_LIMIT));
    return save(link, path, buf_bytes(&content));
}

enum err admin_cores_replace(struct admin_link *link, const struct known_core *core)
{
    char socket[PATH_MAX];
    socket_name(link, core, socket);
    return put_entry(link, core, socket);
}

/* The pin is one more line of the same form. */
enum err admin_cores_suite(struct admin_link *link,
                           const struct known_core *core,
                           bool pin,
                           bool *pinned)
{
    char path[PATH_MAX], hex[HEX_CORE + 1], name[sizeof hex + 16];
    struct search x = { .socket = name };
    (void)snprintf(name, sizeof name, "suite 2 of core %s",
                   hex_from(bytes_of(core->core_id, ID_SIZE), hex));
    TRY(file_path(link, path, false));
    TRY(each_entry(link, path, match_entry, &x));
    *pinned = x.found;
    /* A read-only file must not stop commands that worked before. */
    if (pin && !x.found && !link->confined && access(path, W_OK) == 0) {
        return put_entry(link, core, name);
    }
    return ERR_OK;
}

enum err admin_cores_check(struct admin_link *link, const struct known_core *core)
{
    char path[PATH_MAX], socket[PATH_MAX], fingerprint[FINGERPRINT_TEXT];
    struct search x = { 0 };
    TRY(file_path(link, path, false));
    socket_name(link, core, socket);
    x.core_id = core->core_id;
    x.socket = link->confined ? NULL : socket; /* accounts use a different socket than root */
    TRY(each_entry(link, path, match_entry, &x));
    if (!x.found && link->confined && access(path, F_OK) == 0) {
        return failure_set(
            &link->failure, ERR_IDENTITY,
            "this member's core is not among those that root listed in %s; no password was sent",
            path);
    }
    if (!x.found && link->confined) {
        format_fingerprint(core->id_pub, fingerprint);
        notice(link, "root has not pinned this member's core in %s; its fingerprint is %s", path,
               fingerprint);
        return ERR_OK;
    }
    if (!x.found) {
        format_fingerprint(core->id_pub, fingerprint);
        notice(link, "first contact with the core behind %s; fingerprint %s saved in %s", socket,
               fingerprint, path);
        return admin_cores_replace(link, core);
    }
    const struct known_core *k = &x.entry.core;
    if (memcmp(k->core_id, core->core_id, ID_SIZE) == 0 &&
        memcmp(k->id_pub, core->id_pub, 32) == 0 && memcmp(k->ak_pub, core->ak_pub, 32) == 0) {
        return ERR_OK;
    }
    return failure_set(
        &link->failure, ERR_IDENTITY,
        "the identity of the core behind %s has changed; no password was sent. If it "
        "was reinitialized, remove its line from %s; otherwise it may be an impostor",
        socket, path);
}

bool admin_cores_has(struct admin_link *link, const uint8_t core_id[ID_SIZE], uint8_t id_pub[32])
{
    char path[PATH_MAX];
    struct search x = { .core_id = core_id };
    if (file_path(link, path, false) != ERR_OK ||
        each_entry(link, path, match_entry, &x) != ERR_OK || !x.found) {
        return false;
    }
    memcpy(id_pub, x.entry.core.id_pub, 32);
    return true;
}
