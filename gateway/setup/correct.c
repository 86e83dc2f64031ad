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
#include "base/kit.h"
#include "base/log.h"
#include "base/syserr.h"
#include "base/text.h"
#include "gateway/common/writer.h"
#include "gateway/setup/setup.h"

#define EDITS 5u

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
            e->inside =
                strcasecmp(strcasecmp(value, "watch") == 0 ? "monitoring" : value, e->section) == 0;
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

static enum err rewrite(const char *config_path, struct correction *x)
{
    BUF_SCOPED old = { 0 };
    struct writer w = { 0 };
    struct stat st;
    char path[PATH_MAX], error[2 * GATEWAY_PATH];
    const char *why = "";
    REQUIRE(realpath(config_path, path) != NULL && stat(path, &st) == 0,
            syserr("read %s", config_path));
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
    TRY(file_replace(path, buf_bytes(&text), st.st_mode & 0777));
    REQUIRE(geteuid() != 0 || chown(path, st.st_uid, st.st_gid) == 0,
            syserr("keep the owner of %s", path));
    return ERR_OK;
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

static enum err apply(const struct setup_plan *p, struct correction *x)
{
    if (x->needs_restart) {
        TRY(setup_request_restart(p));
    }
    TRY(rewrite(p->config_path, x));
    for (const struct edit *e = x->edits; e < x->edits + x->count; e++) {
        if (e->value != NULL) {
            (void)printf("Set [%s] %s = %s.\n", e->section, e->key, e->value);
        }
    }
    return ERR_OK;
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

enum err setup_correct(struct setup_plan *p, struct gateway_config *c)
{
    const struct x509_files own = { c->transit.key, c->transit.certificate };
    struct correction x = { 0 };
    char url[GATEWAY_URL], directory[PATH_MAX];
    TRY(plan_address(p, c, &x));
    plan_monitoring(p, c, &x);
    TRY(plan_client(p, c, &x));
    if (x.count != 0) {
        TRY(setup_check_ports(p, c));
    } else if (access(gateway_beside(p->config_path, ".", directory), W_OK) != 0) {
        return ERR_OK; /* as in a container, where setup only starts the gateway */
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
    TRY(apply(p, &x));
    if (x.has_new_url && strcmp(p->listen, c->transit.listen) != 0) {
        log_warn("applications that have the address %s may need the new one; repeat 'ringkeep app "
                 "add NAME --transit' for each",
                 gateway_url(c, url));
    }
    memset(c, 0, sizeof *c);
    return gateway_config_read(p->config_path, c);
}
