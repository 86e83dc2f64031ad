/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and reads ringkeep.conf. Stateless. It uses secure_getenv so that the caller of a setuid
 * application cannot redirect it. */
#include "client/config.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/config.h"
#include "base/os/os.h"
#include "client/base/limits.h"
#include "proto/role.h"

static enum err take_path(const char *path, char out[CLIENT_PATH], char *error, size_t error_size)
{
    if (path[0] == '\0' || strlen(path) >= CLIENT_PATH) {
        (void)snprintf(error, error_size, "the path of the configuration is empty or too long");
        return ERR_CONFIG;
    }
    memcpy(out, path, strlen(path) + 1);
    return ERR_OK;
}

static bool readable_in(const char *directory, const char *name, char out[CLIENT_PATH])
{
    if (directory == NULL || !os_path_is_absolute(directory)) {
        return false;
    }
    const bool separated = os_path_directory_size(directory) == strlen(directory);
    const int n = snprintf(out, CLIENT_PATH, "%s%s%s", directory, separated ? "" : "/", name);
    return n > 0 && n < (int)CLIENT_PATH && access(out, R_OK) == 0;
}

/* Makes a relative path absolute, so that the files beside it are still found after chdir. `start`
 * is tried if the working directory has no such file. A path that is readable only as given, below
 * a directory that this user cannot enter, stays relative. */
static const char *make_absolute(const char *path, const char *start, char out[CLIENT_PATH])
{
    char here[CLIENT_PATH];
    if (os_path_is_absolute(path) || path[0] == '\0') {
        return path;
    }
    const char *directory;
    if (access(path, F_OK) == 0) {
        directory = getcwd(here, sizeof(here));
    } else {
        directory = start;
    }
    if (readable_in(directory, path, out)) {
        return out;
    }
    return path;
}

const char *client_config_ignored(void)
{
    static _Thread_local char text[256];
    if (getenv("RINGKEEP_CONF") == NULL || secure_getenv("RINGKEEP_CONF") != NULL) {
        return NULL;
    }
    (void)snprintf(
        text, sizeof text,
        "RINGKEEP_CONF is ignored, because this program gained privileges when it started "
        "(set-user-ID, set-group-ID or file capabilities): it reads only %s",
        os_config_name(OS_SCOPE_SYSTEM));
    return text;
}

enum err client_config_find(const char *path, char out[CLIENT_PATH], char *error, size_t error_size)
{
    const char *named = path;
    if (path == NULL) {
        named = secure_getenv("RINGKEEP_CONF");
    }
    char candidate[CLIENT_PATH];
    if (named != NULL) {
        /* chdir() leaves PWD as it was in the shell that set RINGKEEP_CONF. */
        const char *start = NULL;
        if (path == NULL) {
            start = secure_getenv("PWD");
        }
        return take_path(make_absolute(named, start, candidate), out, error, error_size);
    }
    for (enum os_scope scope = OS_SCOPE_USER; scope <= OS_SCOPE_SYSTEM; scope++) {
        if (os_config_path(scope, candidate, sizeof candidate) && access(candidate, F_OK) == 0) {
            return take_path(candidate, out, error, error_size);
        }
    }
    const char *ignored = client_config_ignored();
    if (ignored != NULL) {
        (void)snprintf(error, error_size, "no configuration: %s", ignored);
        return ERR_NOTFOUND;
    }
    (void)snprintf(error, error_size, "no configuration: set RINGKEEP_CONF, or write %s or %s",
                   os_config_name(OS_SCOPE_USER), os_config_name(OS_SCOPE_SYSTEM));
    return ERR_NOTFOUND;
}

/* Resolves *value, as read from the file, against the file's directory. */
static enum err resolve_path(const char *config, char value[CLIENT_PATH])
{
    char resolved[CLIENT_PATH];
    const size_t directory = os_path_directory_size(config);
    if (os_path_is_absolute(value) || directory == 0) {
        return ERR_OK;
    }
    if (directory + strlen(value) >= CLIENT_PATH) {
        return ERR_CONFIG;
    }
    memcpy(resolved, config, directory);
    memcpy(resolved + directory, value, strlen(value) + 1);
    memcpy(value, resolved, strlen(resolved) + 1);
    return ERR_OK;
}

static enum err resolve_paths(struct client_config *c)
{
    TRY(resolve_path(c->path, c->certificate));
    TRY(resolve_path(c->path, c->key));
    TRY(resolve_path(c->path, c->ca));
    TRY(resolve_path(c->path, c->state));
    const size_t size = strlen(c->state);
    memcpy(c->members_file, c->state, size);
    (void)snprintf(c->members_file + size, sizeof(c->members_file) - size, ".members");
    return ERR_OK;
}

static bool address_ok(const char *address)
{
    const char *colon = strrchr(address, ':');
    size_t digits = 0;
    if (colon == NULL || colon == address || strpbrk(address, ";\"'") != NULL) {
        return false;
    }
    const char *port = colon + 1;
    digits = strspn(port, "0123456789");
    return digits > 0 && digits <= 5 && port[digits] == '\0';
}

static enum err check_members(const struct client_config *c, char *error, size_t error_size)
{
    if (c->member_count == 0) {
        (void)snprintf(error, error_size, "%s: [%s] needs a member = host:port", c->path,
                       c->section);
        return ERR_CONFIG;
    }
    for (size_t i = 0; i < c->member_count; i++) {
        if (!address_ok(c->members[i])) {
            (void)snprintf(error, error_size, "%s: member '%s' is not host:port", c->path,
                           c->members[i]);
            return ERR_CONFIG;
        }
    }
    return ERR_OK;
}

/* -- parsing -- */

/* The parsed values of one cluster's section. */
struct section {
    char id[2 * ID_SIZE + 1];
    char directory[CLIENT_PATH];
    struct client_config config;
};

#define KEYS_PER_CLUSTER 9u

struct file {
    struct section cluster[LIMIT_CLUSTERS];
    struct config_key keys[LIMIT_CLUSTERS * KEYS_PER_CLUSTER + 4];
    size_t key_count;
    char role[LIMIT_NAME];
    bool relogin, agent;
};

static void add_key(struct file *f,
                    const char *section,
                    const char *key,
                    enum config_kind kind,
                    void *target,
                    size_t size,
                    size_t *count)
{
    assert(f->key_count < sizeof(f->keys) / sizeof(f->keys[0]));
    f->keys[f->key_count++] = (struct config_key){ section, key, kind, target, size, 0, 0, count };
}

static void add_text(struct file *f, const char *section, const char *key, char *target)
{
    add_key(f, section, key, CONFIG_TEXT, target, CLIENT_PATH, NULL);
}

/* Declares the configuration keys of one cluster. The first cluster's file paths are in [client];
 * other clusters have them in their own sections. */
static void add_cluster(struct file *f, unsigned index)
{
    struct section *c = &f->cluster[index];
    struct client_config *config = &c->config;
    const char *files = index == 0 ? "client" : config->section;
    (void)snprintf(config->section, sizeof(config->section), index == 0 ? "cluster" : "cluster %u",
                   index);
    add_key(f, config->section, "id", CONFIG_TEXT, c->id, sizeof(c->id), NULL);
    add_key(f, config->section, "member", CONFIG_WORDS, config->members, LIMIT_MEMBERS,
            &config->member_count);
    add_text(f, files, "certificate", config->certificate);
    add_text(f, files, "key", config->key);
    add_text(f, files, "ca", config->ca);
    add_text(f, files, "state", config->state);
    add_key(f, files, "stc", CONFIG_BOOL, &config->stc, sizeof(config->stc), NULL);
    config->discovery = true;
    add_key(f, config->section, "discovery", CONFIG_BOOL, &config->discovery,
            sizeof(config->discovery), NULL);
    if (index > 0) {
        add_text(f, config->section, "folder", c->directory);
    }
}

/* Sets an empty path to its default, the file `name` in the section's directory. */
static enum err set_default(char value[CLIENT_PATH], const char *directory, const char *name)
{
    if (value[0] != '\0') {
        return ERR_OK;
    }
    const int n =
        snprintf(value, CLIENT_PATH, "%s%s%s", directory, directory[0] == '\0' ? "" : "/", name);
    REQUIRE(n > 0 && (size_t)n < CLIENT_PATH, ERR_CONFIG);
    return ERR_OK;
}

static enum err set_defaults(struct section *s)
{
    struct client_config *c = &s->config;
    TRY(set_default(c->certificate, s->directory, "client.crt"));
    TRY(set_default(c->key, s->directory, "client.key"));
    TRY(set_default(c->ca, s->directory, "ca.crt"));
    return set_default(c->state, s->directory, "login.state");
}

static enum err read_file(const char *path, struct file *f, char *error, size_t error_size)
{
    for (unsigned i = 0; i < LIMIT_CLUSTERS; i++) {
        add_cluster(f, i);
    }
    add_key(f, "client", "role", CONFIG_TEXT, f->role, sizeof(f->role), NULL);
    add_key(f, "client", "relogin", CONFIG_BOOL, &f->relogin, sizeof(f->relogin), NULL);
    add_key(f, "client", "agent", CONFIG_BOOL, &f->agent, sizeof(f->agent), NULL);
    const enum err e = config_read(path, f->keys, f->key_count, error, error_size);
    if (e == ERR_OK && !os_config_is_trusted(path, error, error_size)) {
        return ERR_CONFIG;
    }
    if (e != ERR_OK && error[0] == '\0') {
        (void)snprintf(error, error_size, "%s: %s", path, err_text(e));
    }
    if (e != ERR_OK && access(path, R_OK) != 0 && errno == EACCES) {
        const size_t used = strlen(error);
        os_path_explain_denial(path, error + used, error_size - used);
    }
    return e;
}

/* Returns true if the file configures this cluster. Cluster 0 is mandatory, so it always counts. */
static bool is_configured(const struct section *s, unsigned index)
{
    return index == 0 || s->id[0] != '\0' || s->config.member_count > 0 || s->directory[0] != '\0';
}

static enum err take_section(struct section *s, const char *path, char *error, size_t error_size)
{
    struct client_config *c = &s->config;
    (void)snprintf(c->path, sizeof(c->path), "%s", path);
    if (hex_to(s->id, c->cluster_id, ID_SIZE) != ERR_OK) {
        (void)snprintf(error, error_size, "%s: [%s] needs id = 32 hex digits", path, c->section);
        return ERR_CONFIG;
    }
    if (set_defaults(s) != ERR_OK || resolve_paths(c) != ERR_OK) {
        (void)snprintf(error, error_size, "%s: [%s]: a path is too long", path, c->section);
        return ERR_CONFIG;
    }
    return check_members(c, error, error_size);
}

static enum err take_role(const char *name, struct client_config *c, char *error, size_t error_size)
{
    for (unsigned role = ROLE_KRCO; role <= ROLE_CU; role++) {
        if (strcasecmp(name, role_name(role)) == 0) {
            c->role = role;
        }
    }
    if (c->role == 0 && name[0] != '\0') {
        (void)snprintf(error, error_size, "%s: role must be cu, lco or krco", c->path);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* Whether the client's files are missing beside `config`, judging by the first relative path. */
static bool lacks_files(const char *config, const struct client_config *parsed)
{
    const char *const names[] = { parsed->key, parsed->certificate, parsed->ca };
    char file[CLIENT_PATH];
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (!os_path_is_absolute(names[i])) {
            memcpy(file, names[i], sizeof file);
            return resolve_path(config, file) != ERR_OK ||
                   (access(file, F_OK) != 0 && errno == ENOENT);
        }
    }
    return false;
}

/* Follows symbolic links only until the client's files are beside the path. The final target may be
 * short-lived: Kubernetes replaces that directory whenever a Secret changes. */
static const char *follow_to_files(const char *path, struct section *first, char out[CLIENT_PATH])
{
    bool more = set_defaults(first) == ERR_OK;
    memcpy(out, path, strlen(path) + 1);
    for (unsigned links = 0; more && links <= OS_MAX_LINKS; links++) {
        if (!lacks_files(out, &first->config)) {
            return out;
        }
        more = os_path_follow(out, CLIENT_PATH);
    }
    return path;
}

static enum err find_section(struct file *f,
                             const char *path,
                             unsigned index,
                             struct client_config *out,
                             char *error,
                             size_t error_size)
{
    TRY(read_file(path, f, error, error_size));
    struct section *s = &f->cluster[index];
    if (!is_configured(s, index)) {
        (void)snprintf(error, error_size, "%s: section [%s] is missing", path, s->config.section);
        return ERR_NOTFOUND;
    }
    char target[CLIENT_PATH];
    TRY(take_section(s, follow_to_files(path, &f->cluster[0], target), error, error_size));
    TRY(take_role(f->role, &s->config, error, error_size));
    *out = s->config;
    out->relogin = f->relogin;
    out->agent = f->agent;
    for (unsigned i = 0; i < LIMIT_CLUSTERS; i++) {
        if (is_configured(&f->cluster[i], i)) {
            out->clusters |= 1u << i;
        }
    }
    return ERR_OK;
}

enum err client_config_read(
    const char *path, unsigned index, struct client_config *out, char *error, size_t error_size)
{
    struct file *f = calloc(1, sizeof(*f));
    assert(strlen(path) < CLIENT_PATH && error_size > 0 && index < LIMIT_CLUSTERS);
    error[0] = '\0';
    if (f == NULL) {
        return ERR_NOMEM;
    }
    const enum err e = find_section(f, path, index, out, error, error_size);
    free(f);
    return e;
}
