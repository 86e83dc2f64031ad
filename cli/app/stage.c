/* SPDX-License-Identifier: Apache-2.0 */
/* The files of `app rotate` and `app replace`. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/crypt/x509.h"
#include "base/file.h"
#include "base/os/command.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "client/base/limits.h"
#include "client/base/owned_file.h"
#include "cli/app/change.h"
#include "cli/client/register.h"
#include "cli/earlier_file.h"
#include "client/config.h"

#define ROTATING "%s.rotating"
#define REPLACING "%s.replacing"

static enum err save(const struct change *c, const char *name, const struct buf *content)
{
    char path[CLI_PATH];
    const bool private = strcmp(name, "pin") == 0 || strcmp(name, "client.key") == 0 ||
                         strcmp(name, "login.state") == 0;
    (void)app_has_file(c->app.directory, name, path);
    return owned_file_save(path, buf_bytes(content), private ? 0600 : 0644, OWNED_KEEP_READERS);
}

/* -- the checks -- */

static bool is_stage(const char *path)
{
    struct stat st;
    char other[NAME_MAX + 1];
    return lstat(path, &st) == 0 && app_is_guarded(&st) && st.st_uid == geteuid() &&
           app_check_entries(path, app_files, other) == ERR_OK;
}

/* The user who has run sudo is trusted like root. */
static bool is_invoker(uid_t uid)
{
    const char *text = getenv("SUDO_UID");
    return text != NULL && decimal_or(text, UINT32_MAX, 0) == uid;
}

/* Whoever owns a directory above could exchange the stage, and so choose the new credentials. */
static enum err find_stage(struct change *c)
{
    char path[CLI_PATH];
    struct stat st;
    (void)snprintf(path, sizeof path, "%s", c->app.directory);
    for (char *end; (end = strrchr(path, '/')) != NULL;) {
        *end = '\0';
        if (stat(path, &st) == 0 && st.st_uid != 0 && st.st_uid != geteuid() &&
            !is_invoker(st.st_uid)) {
            return cli_error(c->app.s, ERR_REFUSED,
                             "the owner of %s could exchange the files; run this as that user, or "
                             "move the directory",
                             path);
        }
    }
    (void)snprintf(c->stage, sizeof c->stage, c->kind == CHANGE_REPLACE ? REPLACING : ROTATING,
                   c->app.directory);
    if (lstat(c->stage, &st) == 0 && !is_stage(c->stage)) {
        return cli_error(c->app.s, ERR_USAGE,
                         "%s was not left by your own run of this command; let its owner finish, "
                         "or move it away",
                         c->stage);
    }
    c->resumes = app_has_file(c->stage, "pin", path);
    c->new_key = c->new_key || (c->resumes && app_has_file(c->stage, "client.key", path));
    return ERR_OK;
}

static enum err unpack(const struct change *c, const struct buf *secret, const char *name)
{
    BUF_SCOPED content = { 0 };
    char path[CLI_PATH];
    if (app_has_file(c->app.directory, name, path) ||
        app_secret_file((const char *)secret->data, name, &content) != ERR_OK) {
        return ERR_OK;
    }
    return save(c, name, &content);
}

static enum err check_secret(struct change *c)
{
    BUF_SCOPED secret = { 0 };
    struct app *app = &c->app;
    const bool configured = app_has_file(app->directory, "ringkeep.conf", app->config);
    if (access(app->s->options.kubernetes, F_OK) != 0) {
        REQUIRE(configured || c->new_key, cli_error(app->s, ERR_NOTFOUND,
                                                    "a Secret needs the client's files; give the "
                                                    "present Secret or --out, or add --new-key"));
        return ERR_OK;
    }
    TRY(app_secret_read(app->s, app->name, format_field(app->apply.status[0], "cluster_id"),
                        &secret));
    if (configured) {
        return ERR_OK;
    }
    TRY(cli_file_directory(app->s, app->directory));
    TRY(app_refuse_others(app));
    for (const char *const *f = app_files; *f != NULL; f++) {
        if (strcmp(*f, "ringkeep.conf") != 0) {
            TRY(unpack(c, &secret, *f));
        }
    }
    /* This comes last, because it marks the directory as complete. */
    return unpack(c, &secret, "ringkeep.conf");
}

static bool is_file(const struct app *app, const char *configured, const char *name)
{
    char path[CLI_PATH];
    (void)app_has_file(app->directory, name, path);
    return strcmp(configured, path) == 0;
}

/* Whether another cluster of the configuration knows the client by the same key. */
static bool shares_key(const struct client_config *first)
{
    struct client_config other;
    char why[2 * CLIENT_PATH];
    for (unsigned i = 1; i < LIMIT_CLUSTERS; i++) {
        if (client_config_read(first->path, i, &other, why, sizeof why) == ERR_OK &&
            strcmp(other.key, first->key) == 0) {
            return true;
        }
    }
    return false;
}

/* The role is never taken from the file: its owner would name the officer's, and get that password.
 */
static enum err check_config(const struct change *c)
{
    const struct app *app = &c->app;
    struct client_config config;
    char why[2 * CLIENT_PATH];
    if (client_config_read(app->config, 0, &config, why, sizeof why) != ERR_OK) {
        return cli_error(app->s, ERR_CONFIG, "%s", why);
    }
    const unsigned role = config.role != 0 ? config.role : ROLE_KRCO;
    const json_t *assignment = step_row(c->shown, "label", c->label);
    if (role > app->role) {
        return cli_error(
            app->s, ERR_USAGE,
            "%s logs in as the weaker role %s, and must not get the password of the role %s",
            app->config, role_name(role), role_name(app->role));
    }
    if (role != app->role && format_is(assignment, "role", role_name(app->role))) {
        return cli_error(
            app->s, ERR_USAGE,
            "%s asks for a stronger role than the application has; restore its line 'role = %s'",
            app->config, role_name(app->role));
    }
    if (role != app->role) {
        return cli_error(app->s, ERR_USAGE,
                         "%s logs in as another role; if that is intended, give --role %s",
                         app->config, role_name(role));
    }
    if (c->new_key && (config.stc || !is_file(app, config.key, "client.key") ||
                       !is_file(app, config.certificate, "client.crt") || shares_key(&config))) {
        return cli_error(app->s, ERR_REFUSED,
                         "%s uses STC, or a key that is kept or needed elsewhere; give --out a new "
                         "directory, and adapt its configuration",
                         app->config);
    }
    return ERR_OK;
}

/* Another application's directory may have the last copy of its password and key. */
static enum err check_identity(struct change *c)
{
    BUF_SCOPED der = { 0 };
    json_auto_t *client = NULL;
    struct app *app = &c->app;
    struct failure f;
    uint8_t hash[X509_SPKI_HASH] = { 0 }, given[X509_SPKI_HASH];
    char path[CLI_PATH], id[2 * X509_SPKI_HASH + 1], previous[CLI_PATH];
    const bool has_key = app_has_file(app->directory, "client.key", path);
    if (!app_has_file(app->directory, "client.crt", path) && !has_key &&
        access(app->config, F_OK) != 0) {
        return ERR_OK;
    }
    x509_spki_hash(buf_bytes(&c->spki), given);
    if (x509_cert_read(path, &der) == ERR_OK &&
        x509_cert_spki_hash(buf_bytes(&der), hash) == ERR_OK &&
        memcmp(hash, given, sizeof hash) == 0) {
        return ERR_OK;
    }
    const enum err e = step_query(&app->apply, NULL, "client show",
                                  hex_from(bytes_of(hash, sizeof hash), id), &client, &f);
    if (e != ERR_NOTFOUND) {
        TRY(cli_report(app->s, e, &f));
    }
    (void)snprintf(previous, sizeof previous, "%s.old", app->name);
    bool fits = format_is(c->shown, "client", id);
    if (c->new_key) {
        fits = (format_is(client, "name", app->name) || format_is(client, "name", previous)) &&
               !(has_key && app->client[0].public_key != NULL);
    }
    REQUIRE(fits, cli_error(app->s, ERR_USAGE,
                            "%s holds the files of another client or key; give --out the directory "
                            "of %s, or a new one",
                            app->directory, app->name));
    return ERR_OK;
}

enum err stage_check(struct change *c)
{
    struct app *app = &c->app;
    const struct cli_options *o = &app->s->options;
    struct stat st;
    TRY(find_stage(c));
    if (o->kubernetes != NULL) {
        TRY(check_secret(c));
    }
    if (lstat(app->directory, &st) != 0) {
        return ERR_OK;
    }
    if (app->handed_over && (geteuid() != 0 || (o->owner != NULL && app->owner.uid != st.st_uid))) {
        return cli_error(app->s, ERR_REFUSED,
                         "%s has another owner; run this as root and without --owner, or give "
                         "--out a new directory",
                         app->directory);
    }
    const bool configured = app_has_file(app->directory, "ringkeep.conf", app->config);
    if (!configured || (o->owner != NULL && !app->handed_over)) {
        TRY(app_refuse_others(app));
    }
    TRY(check_identity(c));
    if (!configured) {
        return ERR_OK;
    }
    return check_config(c);
}

/* -- the stage -- */

/* The password goes first: without it, what remains is never used again. */
enum err stage_remove(const char *stage)
{
    char path[CLI_PATH];
    if (!is_stage(stage)) {
        return ERR_OK;
    }
    if (app_has_file(stage, "pin", path)) {
        REQUIRE(unlink(path) == 0, syserr("remove %s", path));
        TRY(file_sync_directory(stage));
    }
    return app_remove_directory(stage);
}

enum err stage_fill(struct change *c)
{
    struct cli *s = c->app.s;
    struct cli_password *next = &c->passwords.next;
    PASSWORD_SCOPED given = *next;
    char path[CLI_PATH];
    if (app_has_file(c->stage, "pin", path)) {
        TRY(password_read_file(s, path, next));
        REQUIRE(given.size == 0 || password_same(&given, next),
                cli_error(s, ERR_EXISTS,
                          "an interrupted run has saved another password in %s; finish it without "
                          "--new-pin-file",
                          path));
    } else {
        if (next->size == 0) {
            TRY(app_password_generate(&c->app, next));
        }
        TRY(stage_remove(c->stage));
        TRY(cli_file_directory(s, c->stage));
        TRY(cli_file_write(s, path, bytes_of(next->data, next->size), 0600, true));
    }
    if (!c->new_key || c->app.client[0].public_key != NULL) {
        return ERR_OK;
    }
    return client_setup_key(s, c->stage, c->app.name, &c->spki);
}

/* -- the installation -- */

static enum err install(const struct change *c, const char *name, bool replaces)
{
    BUF_SCOPED content = { 0 };
    char path[CLI_PATH];
    if (!app_has_file(c->stage, name, path) ||
        (!replaces && app_has_file(c->app.directory, name, path))) {
        return ERR_OK;
    }
    TRY(app_read_file(c->app.s, c->stage, name, &content));
    return save(c, name, &content);
}

/* The library holds this lock while it renews the certificate. The caller closes *fd. */
static enum err lock_key(const char *path, int *fd)
{
    uint64_t since_ms = 0;
    *fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    while (*fd >= 0 && flock(*fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        REQUIRE(step_pause(&since_ms, LIMIT_APP_LOCK_MS), syserr_code(EBUSY, "lock %s", path));
    }
    return ERR_OK;
}

static enum err save_pair(const struct change *c, const char *from)
{
    BUF_SCOPED pair = { 0 }, certificate = { 0 };
    TRY(app_read_file(c->app.s, from, "client.key", &pair));
    TRY(app_read_file(c->app.s, from, "client.crt", &certificate));
    TRY(buf_append(&pair, bytes_of_text("\n"), APP_FILE_MAX));
    TRY(buf_append(&pair, buf_bytes(&certificate), APP_FILE_MAX));
    return save(c, "client.key", &pair);
}

/* Key and certificate must match after a crash at any point. The certificate therefore becomes a
 * link to the key's file, which holds both, and one rename replaces the pair. */
static enum err swap_pair(const struct change *c)
{
    static const char target[] = "client.key";
    FD_SCOPED before = -1, after = -1;
    char key[CLI_PATH], certificate[CLI_PATH], link[CLI_PATH] = "";
    const char *directory = c->app.directory;
    if (!app_has_file(c->stage, target, key) || !app_has_file(directory, target, key) ||
        !app_has_file(directory, "client.crt", certificate)) {
        return ERR_OK;
    }
    TRY(lock_key(key, &before));
    if (readlink(certificate, link, sizeof target) < 0 || strcmp(link, target) != 0) {
        TRY(save_pair(c, directory));
        TRY(lock_key(key, &after));
        (void)app_has_file(directory, "client.crt.link", link);
        (void)unlink(link);
        REQUIRE(symlink(target, link) == 0 && rename(link, certificate) == 0,
                syserr("replace %s", certificate));
        TRY(file_sync_directory(directory));
    }
    return save_pair(c, c->stage);
}

static void skip_label(void *arg, const char *label)
{
    (void)arg;
    (void)label;
}

static enum err complete_stage(struct change *c, const struct cli_reply *r)
{
    struct app *app = &c->app;
    char config[CLI_PATH], key[CLI_PATH];
    if (app_has_file(c->stage, "ringkeep.conf", config)) {
        REQUIRE(unlink(config) == 0, syserr("remove %s", config));
    }
    app->has_role_line = false;
    TRY(client_setup_directory(app->s, c->stage, r));
    TRY(app_directory_configure(app, c->stage));
    TRY(apply_await_members(&app->apply));
    /* Listing the slots saves them, for a start while the cluster is unreachable. */
    if (app_has_file(c->stage, "client.key", key) &&
        client_use_labels(config, skip_label, NULL) != ERR_OK) {
        cli_note(app->s, "the new key could not be tried from this machine; run 'ringkeep client "
                         "doctor' on the application's");
    }
    return ERR_OK;
}

static bool is_own_password_file(const struct app *app, const char *path)
{
    char own[PATH_MAX], other[PATH_MAX];
    return os_path_resolve(app->pin_file, own) && os_path_resolve(path, other) &&
           strcmp(own, other) == 0;
}

/* With the role krco, the application's password is the officer's. Another cluster's keyring may
 * have got its password from the same file, which nothing shows, so the earlier file is kept. */
static enum err update_officer(struct change *c)
{
    const struct cli_password *next = &c->passwords.next;
    if (c->app.role != ROLE_KRCO || !c->app.officer.saved) {
        return ERR_OK;
    }
    const struct bytes content = bytes_of(next->data, next->size);
    if (!is_own_password_file(&c->app, c->app.officer.file)) {
        TRY(earlier_file_keep_as(c->app.s, c->app.officer.file, content, "a password file"));
    }
    return cli_file_write(c->app.s, c->app.officer.file, content, 0600, true);
}

enum err stage_install(struct change *c, const struct cli_reply *r)
{
    static const char *const renewed[] = { "client.crt", "client.key",  "client.spki",
                                           "ca.crt",     "login.state", "login.state.slots",
                                           "pin" };
    struct app *app = &c->app;
    const struct cli_options *o = &app->s->options;
    char obsolete[CLI_PATH];
    TRY(update_officer(c));
    TRY(cli_file_directory(app->s, app->directory));
    if (c->new_key) {
        TRY(complete_stage(c, r));
    }
    if (c->kind == CHANGE_ROTATE) {
        TRY(swap_pair(c));
    }
    for (size_t i = 0; i < sizeof renewed / sizeof renewed[0]; i++) {
        TRY(install(c, renewed[i], true));
    }
    TRY(install(c, "java.cfg", false));
    TRY(install(c, APP_ENVIRONMENT, false));
    TRY(install(c, "ringkeep.conf", false));
    if (o->kubernetes != NULL) {
        TRY(app_note_secret(app));
        TRY(app_secret_replace(app->s, app->name, app->directory, app_files));
    }
    if (o->owner != NULL && !app->handed_over) {
        TRY(app_hand_over(app->s, app->directory, &app->owner));
    }
    /* The lost host may have had the password of an interrupted rotation. */
    (void)snprintf(obsolete, sizeof obsolete, ROTATING, app->directory);
    TRY(stage_remove(obsolete));
    return stage_remove(c->stage);
}
