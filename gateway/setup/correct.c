/* SPDX-License-Identifier: Apache-2.0 */
/* A repeated setup with other options changes those settings, and keeps all other lines of the
 * configuration. It checks everything first, and writes the certificate before the setting. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/address.h"
#include "base/config.h"
#include "base/file.h"
#include "host/kit.h"
#include "base/log.h"
#include "base/syserr.h"
#include "base/text.h"
#include "gateway/common/writer.h"
#include "gateway/setup/setup.h"

#define EDITS 3u

struct edit {
    const char *section, *key, *value; /* a NULL value removes the setting */
    unsigned header, line;             /* where the file has them, or 0 */
    bool inside;
};

struct correction {
    struct edit edits[EDITS];
    size_t count;
    bool has_new_url, needs_restart;
};

/* -- the file -- */

static const char *locate(void *arg, unsigned line, const char *key, const char *value)
{
    struct correction *x = arg;
    for (struct edit *e = x->edits; e < x->edits + x->count; e++) {
        if (key == NULL) {
            e->inside = strcasecmp(value, e->section) == 0;
            e->header = e->inside ? line : e->header;
        } else if (e->inside && strcasecmp(key, e->key) == 0) {
            e->line = line;
        }
    }
    return NULL;
}

static void write_line(struct writer *w, const struct correction *x, unsigned number, char *line)
{
    bool is_replaced = false;
    for (size_t i = 0; i < x->count; i++) {
        is_replaced = is_replaced || x->edits[i].line == number;
    }
    if (!is_replaced) {
        writer_text(w, line);
        writer_text(w, "\n");
    }
    for (const struct edit *e = x->edits; e < x->edits + x->count; e++) {
        if (e->value != NULL && (e->line != 0 ? e->line : e->header) == number) {
            setup_write_setting(w, e->key, e->value);
        }
    }
}

/* Keeps the file's owner and mode, and a link to it. */
static enum err replace(const char *config_path, struct bytes text)
{
    struct stat st;
    char path[PATH_MAX];
    REQUIRE(realpath(config_path, path) != NULL && stat(path, &st) == 0,
            syserr("read %s", config_path));
    TRY(file_replace(path, text, st.st_mode & 0777));
    REQUIRE(geteuid() != 0 || chown(path, st.st_uid, st.st_gid) == 0,
            syserr("keep the owner of %s", path));
    return ERR_OK;
}

static enum err rewrite(const char *path, struct correction *x)
{
    BUF_SCOPED old = { 0 };
    struct writer w = { 0 };
    char error[2 * GATEWAY_PATH];
    const char *why = "";
    TRY(kit_read(path, &old));
    REQUIRE(text_clean(&old, KIT_FILE_MAX, &why) == ERR_OK &&
                config_each(path, locate, x, error, sizeof error) == ERR_OK,
            syserr_code(0, "read %s, which has just changed", path));
    char *rest = (char *)old.data;
    for (unsigned number = 1; rest != NULL && rest[0] != '\0'; number++) {
        write_line(&w, x, number, strsep(&rest, "\n"));
    }
    for (const struct edit *e = x->edits; e < x->edits + x->count; e++) {
        if (e->header == 0 && e->value != NULL) {
            writer_format(&w, "\n[%s]\n", e->section);
            setup_write_setting(&w, e->key, e->value);
        }
    }
    BUF_SCOPED text = w.text;
    REQUIRE(!w.failed, ERR_NOMEM);
    return replace(path, buf_bytes(&text));
}

enum err setup_edit(const char *path, const char *section, const char *key, const char *value)
{
    return rewrite(
        path, &(struct correction){ .edits = { { .section = section, .key = key, .value = value } },
                                    .count = 1 });
}

/* -- the changes -- */

static void set(struct correction *x, const char *section, const char *key, const char *value)
{
    x->edits[x->count++] = (struct edit){ .section = section, .key = key, .value = value };
    x->needs_restart = x->needs_restart || strcmp(key, "url") != 0;
}

/* Applications keep their way in: a listener stays if it serves the new address too, or if
 * somebody has chosen it apart from the URL, as behind a balancer. */
static bool keeps_listener(const struct setup_plan *p, const struct gateway_config *c)
{
    char url[GATEWAY_URL], host[LIMIT_ADDRESS], bound[LIMIT_ADDRESS];
    unsigned port = 0, bound_port = 0;
    if (strcmp(c->transit.listen, p->listen) == 0 ||
        !gateway_url_split(gateway_url(c, url), host, &port) ||
        address_split(c->transit.listen, bound, sizeof bound, &bound_port) != ERR_OK) {
        return true;
    }
    if (gateway_is_wildcard(bound)) {
        const bool is_reached = strchr(bound, ':') != NULL || strchr(p->host, ':') == NULL;
        return bound_port != port || (bound_port == p->port && is_reached);
    }
    return bound_port != port || strcmp(bound, host) != 0;
}

static enum err plan_address(struct setup_plan *p,
                             const struct gateway_config *c,
                             struct correction *x)
{
    char url[GATEWAY_URL];
    x->has_new_url = p->o->address != NULL && strcmp(gateway_url(c, url), p->url) != 0;
    if (x->has_new_url && c->transit.listen[0] == '\0') {
        log_error("%s has no section [transit], so it has no address; omit --address",
                  p->config_path);
        return ERR_CONFIG;
    }
    if (!x->has_new_url || keeps_listener(p, c)) {
        (void)snprintf(p->listen, sizeof p->listen, "%s", c->transit.listen);
    } else if (p->port < SETUP_FIRST_FREE_PORT) {
        log_error("%s names another address, and a port below %u needs privileges; give a higher "
                  "one, or edit [transit] in that file and restart the gateway",
                  p->config_path, SETUP_FIRST_FREE_PORT);
        return ERR_CONFIG;
    } else {
        set(x, "transit", "listen", p->listen);
    }
    if (x->has_new_url) {
        set(x, "transit", "url",
            strcmp(p->url + strlen("https://"), p->listen) != 0 ? p->url : NULL);
    }
    return ERR_OK;
}

/* The default follows the transit port. */
static void plan_monitoring(struct setup_plan *p,
                            const struct gateway_config *c,
                            struct correction *x)
{
    char host[LIMIT_ADDRESS], usual[GATEWAY_URL] = "";
    unsigned port = 0;
    if (x->needs_restart && address_split(c->transit.listen, host, sizeof host, &port) == ERR_OK) {
        (void)snprintf(usual, sizeof usual, "127.0.0.1:%u", port + 1);
    }
    const bool follows = usual[0] != '\0' && strcmp(usual, c->monitoring) == 0;
    if (p->o->monitoring == NULL && !follows) {
        (void)snprintf(p->monitoring, sizeof p->monitoring, "%s", c->monitoring);
    }
    if (strcmp(p->monitoring, c->monitoring) != 0) {
        set(x, "monitoring", "listen", p->monitoring);
    }
}

static bool is_same_file(const char *one, const char *other)
{
    BUF_SCOPED a = { 0 }, b = { 0 };
    return kit_read(one, &a) == ERR_OK && kit_read(other, &b) == ERR_OK &&
           secret_equal(buf_bytes(&a), buf_bytes(&b));
}

/* Setup cannot test the files of --client before it names them, so they may have been wrong. */
static enum err plan_client(struct setup_plan *p,
                            const struct gateway_config *c,
                            struct correction *x)
{
    const struct setup_options *o = p->o;
    if (o->client == NULL || o->pin_file == NULL || !setup_exists(o->client) ||
        !setup_exists(o->pin_file) || c->mount_count != 1 ||
        strcmp(c->client, c->mounts[0].client) != 0) {
        return ERR_OK;
    }
    TRY(setup_refer_to(p, o->client, p->client));
    TRY(setup_refer_to(p, o->pin_file, p->pin_file));
    char given[PATH_MAX], present[PATH_MAX];
    if (realpath(o->client, given) == NULL || realpath(c->client, present) == NULL ||
        strcmp(given, present) != 0) {
        set(x, "gateway", "client", p->client);
    }
    if (!is_same_file(o->pin_file, c->mounts[0].pin_file)) {
        set(x, "mount", "pin_file", p->pin_file);
    }
    return ERR_OK;
}

static void report(const struct correction *x)
{
    for (const struct edit *e = x->edits; e < x->edits + x->count; e++) {
        if (e->value != NULL) {
            (void)printf("Set [%s] %s = %s.\n", e->section, e->key, e->value);
        }
    }
}

static enum err read_again(const struct setup_plan *p, struct gateway_config *c)
{
    memset(c, 0, sizeof *c);
    return gateway_config_read(p->config_path, c);
}

/* A script may repeat last month's options, so they replace only files that fail, and only if they
 * work. They are tried in place, because only the service's own file is checked as its user. */
static enum err correct_client(struct setup_plan *p, struct gateway_config *c)
{
    BUF_SCOPED before = { 0 };
    struct correction x = { 0 };
    TRY(plan_client(p, c, &x));
    if (x.count == 0) {
        return ERR_OK;
    }
    (void)puts("--client or --pin-file names another file. Trying the configured ones first.");
    if (setup_can_start(p->config_path)) {
        log_warn("the configured client and password work, so they stay; to use others, edit %s "
                 "and restart the gateway",
                 p->config_path);
        return ERR_OK;
    }
    (void)puts("Trying the given ones.");
    TRY(kit_read(p->config_path, &before));
    TRY(rewrite(p->config_path, &x));
    if (!setup_can_start(p->config_path)) {
        TRY(replace(p->config_path, buf_bytes(&before)));
        log_line(p->o->no_start ? LOG_LEVEL_WARN : LOG_LEVEL_ERROR, 0,
                 "the gateway cannot serve with --client and --pin-file either, so %s keeps its "
                 "own; correct the problem above, and run setup again",
                 p->config_path);
        REQUIRE(p->o->no_start, ERR_REFUSED);
        return ERR_OK;
    }
    report(&x);
    TRY(setup_request_restart(p));
    return read_again(p, c);
}

/* As in a container, where setup only starts the gateway. */
static bool is_read_only(const struct setup_plan *p)
{
    char directory[PATH_MAX];
    return access(gateway_beside(p->config_path, ".", directory), W_OK) != 0;
}

/* Setup issues only the certificate that it has named itself. */
static bool is_missing(const struct setup_plan *p, const struct gateway_config *c)
{
    char path[PATH_MAX];
    struct stat st;
    return strcmp(c->transit.certificate,
                  gateway_beside(p->config_path, SETUP_CERTIFICATE, path)) == 0 &&
           lstat(path, &st) != 0;
}

static enum err correct_addresses(struct setup_plan *p, struct gateway_config *c)
{
    const struct x509_files own = { c->transit.key, c->transit.certificate };
    struct correction x = { 0 };
    char url[GATEWAY_URL];
    TRY(plan_address(p, c, &x));
    plan_monitoring(p, c, &x);
    if (x.count != 0) {
        TRY(setup_check_ports(p, c));
    } else if (is_read_only(p)) {
        return ERR_OK;
    }
    const bool has_host =
        gateway_url_split(x.has_new_url ? p->url : gateway_url(c, url), p->host, &p->port);
    if (has_host && (x.has_new_url || is_missing(p, c))) {
        TRY(setup_certificate_check(p, own));
    }
    if (has_host && (setup_exists(own.certificate) || is_missing(p, c))) {
        TRY(setup_certificate_make(p, own));
    }
    if (x.count == 0) {
        return ERR_OK;
    }
    if (x.needs_restart) {
        TRY(setup_request_restart(p));
    }
    TRY(rewrite(p->config_path, &x));
    report(&x);
    if (x.has_new_url && strcmp(p->listen, c->transit.listen) != 0) {
        log_warn("applications that have the address %s may need the new one; repeat 'ringkeep app "
                 "add NAME --transit' for each",
                 gateway_url(c, url));
    }
    return read_again(p, c);
}

enum err setup_correct(struct setup_plan *p, struct gateway_config *c)
{
    TRY(correct_addresses(p, c));
    if (is_read_only(p)) {
        return ERR_OK;
    }
    return correct_client(p, c);
}
