/* SPDX-License-Identifier: Apache-2.0 */
/* Checks and completes an application's directory. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "base/text.h"
#include "client/base/owned_file.h"
#include "cli/app/app.h"
#include "client/config.h"
#include "proto/agent.h"

#define TEMPORARY ".ringkeep-" /* what base/file.h leaves if the process is killed */

const char *const app_files[] = { "pin",         "ringkeep.conf",     "client.key",
                                  "client.crt",  "client.spki",       "ca.crt",
                                  "login.state", "login.state.slots", "java.cfg",
                                  NULL };

/* -- the entries -- */

typedef enum err (*entry_cb)(const void *arg, int directory, const char *name);

/* Takes the result of opendir, and closes it. */
static enum err each_entry(DIR *directory, entry_cb visit, const void *arg)
{
    enum err e = ERR_OK;
    if (directory == NULL) {
        return syserr("open the application's directory");
    }
    for (const struct dirent *f; e == ERR_OK && (f = readdir(directory)) != NULL;) {
        const bool dots = strcmp(f->d_name, ".") == 0 || strcmp(f->d_name, "..") == 0;
        if (!dots) {
            e = visit(arg, dirfd(directory), f->d_name);
        }
    }
    (void)closedir(directory);
    return e;
}

struct listing {
    const char *const *known;
    char *other;
};

/* The client library keeps further files, whose names extend the known ones. */
static enum err check_entry(const void *arg, int directory, const char *name)
{
    const struct listing *l = arg;
    (void)directory;
    if (strncmp(name, TEMPORARY, strlen(TEMPORARY)) == 0 || strcmp(name, APP_ENVIRONMENT) == 0 ||
        strcmp(name, AGENT_SOCKET) == 0) {
        return ERR_OK;
    }
    for (const char *const *f = l->known; *f != NULL; f++) {
        if (strncmp(name, *f, strlen(*f)) == 0) {
            return ERR_OK;
        }
    }
    (void)snprintf(l->other, NAME_MAX + 1, "%s", name);
    return ERR_EXISTS;
}

enum err app_check_entries(const char *directory,
                           const char *const *known,
                           char other[NAME_MAX + 1])
{
    other[0] = '\0';
    return each_entry(opendir(directory), check_entry, &(struct listing){ known, other });
}

static enum err give_entry(const void *arg, int directory, const char *name)
{
    const struct app_owner *owner = arg;
    REQUIRE(fchownat(directory, name, owner->uid, owner->gid, AT_SYMLINK_NOFOLLOW) == 0,
            syserr("chown %s", name));
    return ERR_OK;
}

static enum err remove_entry(const void *arg, int directory, const char *name)
{
    REQUIRE(unlinkat(directory, name, 0) == 0, syserr("remove %s/%s", (const char *)arg, name));
    return ERR_OK;
}

enum err app_remove_directory(const char *directory)
{
    TRY(each_entry(opendir(directory), remove_entry, directory));
    REQUIRE(rmdir(directory) == 0, syserr("remove %s", directory));
    return file_sync_name(directory);
}

bool app_has_file(const char *directory, const char *name, char path[CLI_PATH])
{
    return apply_client_has(&(struct declared_client){ .directory = directory }, name, path);
}

enum err app_read_file(struct cli *s, const char *directory, const char *name, struct buf *out)
{
    char path[CLI_PATH];
    struct stat parent, st;
    (void)app_has_file(directory, name, path);
    if (stat(directory, &parent) != 0 || parent.st_uid == geteuid()) {
        return cli_file_read(s, path, APP_FILE_MAX, out);
    }
    FD_SCOPED fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_uid != parent.st_uid) {
        return cli_error(s, ERR_REFUSED,
                         "%s must be a regular file of its directory's owner; replace or chown it",
                         path);
    }
    return buf_read(out, fd, APP_FILE_MAX);
}

/* -- before the steps -- */

enum err app_check_links(struct cli *s, const char *path)
{
    char part[CLI_PATH];
    struct stat st;
    (void)snprintf(part, sizeof part, "%s/", path);
    for (char *end; (end = strrchr(part, '/')) != NULL;) {
        *end = '\0';
        if (lstat(part, &st) == 0 && S_ISLNK(st.st_mode) && st.st_uid != 0 &&
            st.st_uid != geteuid()) {
            return cli_error(s, ERR_USAGE,
                             "%s is a symbolic link of another user; give --out the real path",
                             part);
        }
    }
    return ERR_OK;
}

/* Makes a path absolute. Its last component need not exist. */
static enum err resolve(struct cli *s, const char *path, char out[APP_PATH])
{
    char found[CLI_PATH], parent[CLI_PATH], last[CLI_PATH];
    int size = 0;
    (void)snprintf(parent, sizeof parent, "%s", path);
    (void)snprintf(last, sizeof last, "%s", path);
    if (realpath(path, found) != NULL) {
        size = snprintf(out, APP_PATH, "%s", found);
    } else if (errno == ENOENT && path[0] != '\0' && realpath(dirname(parent), found) != NULL) {
        size = snprintf(out, APP_PATH, "%s/%s", found[1] == '\0' ? "" : found, basename(last));
    } else {
        return cli_error(s, ERR_USAGE,
                         "cannot use '%.200s': %s; choose a place in an existing directory", path,
                         strerror(errno));
    }
    json_auto_t *utf8 = json_string(out);
    REQUIRE(size < (int)APP_PATH && utf8 != NULL && !text_has_control(bytes_of_text(out)) &&
                strcmp(path, "-") != 0,
            cli_error(s, ERR_USAGE,
                      "a path must be printable text of fewer than %u bytes, and not '-'",
                      APP_PATH));
    return ERR_OK;
}

static enum err check_outside(struct app *app, const char *path)
{
    char absolute[APP_PATH] = "";
    const size_t size = strlen(app->directory);
    TRY(resolve(app->s, path, absolute));
    if (strncmp(absolute, app->directory, size) == 0 &&
        (absolute[size] == '/' || absolute[size] == '\0')) {
        return cli_error(
            app->s, ERR_USAGE,
            "%s must be outside the application's directory; choose another place for either",
            path);
    }
    return ERR_OK;
}

enum err app_find_owner(struct cli *s, struct app_owner *out)
{
    const struct passwd *user = getpwnam(s->options.owner);
    if (user == NULL || (geteuid() != 0 && geteuid() != user->pw_uid)) {
        return cli_error(s, ERR_USAGE,
                         "--owner needs root, and the name of a user of this machine");
    }
    out->uid = user->pw_uid;
    out->gid = user->pw_gid;
    return ERR_OK;
}

static enum err read_role(struct app *app, const char *path)
{
    struct client_config config;
    char why[2 * CLIENT_PATH];
    if (client_config_read(path, 0, &config, why, sizeof why) != ERR_OK) {
        return cli_error(app->s, ERR_CONFIG, "%s", why);
    }
    app->has_role_line = config.role != 0;
    if (app->has_role_line && app->s->options.role != NULL && config.role != app->role) {
        return cli_error(app->s, ERR_USAGE,
                         "%s is set up for the role %s; omit --role, or add another application",
                         path, role_name(config.role));
    }
    /* A running application would otherwise spend the CU's attempts with its KRCO password. */
    if (!app->has_role_line && app->s->options.role == NULL && access(app->pin_file, F_OK) != 0 &&
        options_source(&app->s->options, "") == NULL) {
        return cli_error(app->s, ERR_USAGE,
                         "%s belongs to a client that logs in as the KRCO; give --role krco to "
                         "keep that, or --role cu to change it",
                         path);
    }
    if (app->has_role_line) {
        app->role = config.role;
    }
    return ERR_OK;
}

static enum err refuse_shared(struct app *app, const char *path)
{
    return cli_error(
        app->s, ERR_USAGE,
        "%s must be a directory that others cannot write; chmod 0700 it, or move it away", path);
}

bool app_is_guarded(const struct stat *st)
{
    return S_ISDIR(st->st_mode) && (st->st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

enum err app_refuse_others(struct app *app)
{
    char other[NAME_MAX + 1];
    const enum err e = app_check_entries(app->directory, app_files, other);
    REQUIRE(e != ERR_EXISTS,
            cli_error(app->s, ERR_USAGE,
                      "%s holds other files, such as %s; give --out a new directory",
                      app->directory, other));
    return e;
}

static enum err check_existing(struct app *app, const struct stat *st)
{
    char path[CLI_PATH];
    const struct cli_options *o = &app->s->options;
    const bool configured = apply_client_has(app->client, "ringkeep.conf", path);
    const bool gives = o->owner != NULL && !app->handed_over;
    if (configured) {
        TRY(read_role(app, path));
    }
    if (!configured || gives) {
        TRY(app_refuse_others(app));
    }
    /* An interrupted handover leaves files that their new owner could not reach yet. */
    const struct app_owner self = { geteuid(), getegid() };
    const bool closed = (st->st_mode & (S_IRWXG | S_IRWXO)) == 0;
    if (gives && closed && !o->dry_run) {
        return each_entry(opendir(app->directory), give_entry, &self);
    }
    return ERR_OK;
}

static enum err check_officer_client(struct app *app)
{
    struct stat st;
    const char *path = app->client[1].directory;
    TRY(check_outside(app, path));
    if (lstat(path, &st) != 0 || (app_is_guarded(&st) && st.st_uid == geteuid())) {
        return ERR_OK;
    }
    return refuse_shared(app, path);
}

enum err app_directory_find(struct app *app)
{
    const struct cli_options *o = &app->s->options;
    struct stat st;
    TRY(app_check_links(app->s, app->client[0].directory));
    TRY(resolve(app->s, app->client[0].directory, app->directory));
    app->client[0].directory = app->directory;
    (void)apply_client_has(app->client, "pin", app->pin_file);
    app->user.file = app->pin_file;
    if (o->officer_file != NULL) {
        TRY(check_outside(app, o->officer_file));
    }
    if (o->kubernetes != NULL) {
        TRY(check_outside(app, o->kubernetes));
    }
    if (o->owner != NULL) {
        TRY(app_find_owner(app->s, &app->owner));
    }
    if (lstat(app->directory, &st) == 0) {
        REQUIRE(app_is_guarded(&st), refuse_shared(app, app->directory));
        app->handed_over = st.st_uid != geteuid();
    }
    return ERR_OK;
}

enum err app_directory_check(struct app *app)
{
    const struct cli_options *o = &app->s->options;
    struct stat st;
    TRY(app_directory_find(app));
    TRY(check_outside(app, app->officer.file));
    if (app->client[0].public_key != NULL) {
        TRY(check_officer_client(app));
    }
    if (lstat(app->directory, &st) == 0) {
        TRY(check_existing(app, &st));
    }
    if (o->kubernetes == NULL || app->handed_over) {
        return ERR_OK;
    }
    return app_secret_check(app->s, app->name, app->directory, app_files);
}

/* -- after the steps -- */

static enum err warn_of_linux_module(struct app *app)
{
    BUF_SCOPED text = { 0 };
    char path[CLI_PATH];
    if (app->s->options.windows == NULL || !app_has_file(app->directory, "java.cfg", path)) {
        return ERR_OK;
    }
    TRY(app_read_file(app->s, app->directory, "java.cfg", &text));
    if (text.size == 0 || memmem(text.data, text.size, ".dll", strlen(".dll")) == NULL) {
        cli_warning(app->s,
                    "%s names no DLL; delete it, and repeat the command with --program java", path);
    }
    return ERR_OK;
}

/* SunPKCS11 selects a token by its slot, not by its label. An existing file may have been edited.
 */
static enum err write_java(struct app *app, const char *directory)
{
    json_auto_t *keyrings = NULL;
    char path[CLI_PATH], module[CLI_PATH], text[CLI_PATH + 128];
    if (app_has_file(directory, "java.cfg", path)) {
        return ERR_OK;
    }
    TRY(apply_list(&app->apply, "client keyrings", app->name, &keyrings));
    const json_t *slot = json_object_get(step_row(keyrings, "label", app->keyring.label), "slot");
    app_module(app, module);
    (void)snprintf(text, sizeof text, "name = ringkeep\nlibrary = \"%s\"\nslot = %lld\n", module,
                   json_integer_value(slot));
    return cli_file_write(app->s, path, bytes_of_text(text), 0644, false);
}

/* An existing file may have been edited. */
static enum err write_environment(const struct app *app, const char *directory)
{
    char path[CLI_PATH];
    if (app->s->options.windows != NULL || app_has_file(directory, APP_ENVIRONMENT, path)) {
        return ERR_OK;
    }
    char *text = app_environment(app);
    REQUIRE(text != NULL, ERR_NOMEM);
    const enum err e = cli_file_write(app->s, path, bytes_of_text(text), 0644, false);
    free(text);
    return e;
}

/* Only a warning, because a further group or an access control list may admit the owner. */
static void warn_if_closed(struct cli *s, const char *directory, const struct app_owner *owner)
{
    char part[CLI_PATH];
    struct stat st;
    if (owner->uid == 0 || realpath(directory, part) == NULL) {
        return;
    }
    for (char *end; (end = strrchr(part, '/')) != NULL;) {
        *end = '\0';
        if (stat(part, &st) == 0 && st.st_uid != owner->uid &&
            (st.st_mode & (st.st_gid == owner->gid ? S_IXGRP : S_IXOTH)) == 0) {
            cli_warning(s, "%s cannot enter %s; move the directory, for example into /etc/ringkeep",
                        s->options.owner, part);
            return;
        }
    }
}

/* The directory itself comes last, so that its owner shows whether the command has finished. */
enum err app_hand_over(struct cli *s, const char *directory, const struct app_owner *owner)
{
    TRY(app_check_links(s, directory)); /* again, because prompts may have taken minutes */
    FD_SCOPED fd = open(directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fchmod(fd, 0700) != 0) {
        return syserr("chmod %s", directory);
    }
    TRY(each_entry(fdopendir(fcntl(fd, F_DUPFD_CLOEXEC, 0)), give_entry, owner));
    warn_if_closed(s, directory, owner);
    return give_entry(owner, fd, ".");
}

enum err app_directory_configure(struct app *app, const char *directory)
{
    const struct cli_options *o = &app->s->options;
    TRY(warn_of_linux_module(app));
    TRY(write_environment(app, directory));
    if (o->program != NULL && strcmp(o->program, "java") == 0) {
        TRY(write_java(app, directory));
    }
    if (!app->has_role_line) {
        char path[CLI_PATH];
        (void)app_has_file(directory, "ringkeep.conf", path);
        TRY(apply_write_role(app->s, path, app->role));
    }
    app->has_role_line = true;
    return ERR_OK;
}

enum err app_note_secret(const struct app *app)
{
    char secret[APP_PATH] = "", path[CLI_PATH];
    TRY(resolve(app->s, app->s->options.kubernetes, secret));
    (void)app_has_file(app->directory, APP_SECRET_NOTE, path);
    return owned_file_save(path, bytes_of_text(secret), 0644, OWNED_KEEP_READERS);
}

enum err app_directory_finish(struct app *app)
{
    const struct cli_options *o = &app->s->options;
    TRY(app_directory_configure(app, app->directory));
    if (o->kubernetes != NULL) {
        TRY(app_note_secret(app));
        TRY(app_secret_write(app->s, app->name, app->directory, app_files));
    }
    if (o->owner == NULL) {
        return ERR_OK;
    }
    return app_hand_over(app->s, app->directory, &app->owner);
}
