/* SPDX-License-Identifier: Apache-2.0 */
/* Copies a gateway's identity into a recovery kit, and back. Of its client only the key is kept:
 * the certificates would expire in the kit, and a restore gets new ones. */
#include "host/kit.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/location.h"
#include "base/log.h"
#include "base/text.h"
#include "client/config.h"
#include "client/named/transit_name.h"
#include "proto/client_files.h"
#include "gateway/setup/setup.h"
#include "gateway/setup/trust.h"
#include "proto/role.h"

#define KEPT_CONFIG "gateway.conf"
#define KEPT_CLIENT_KEY "client.key"

struct identity_file {
    const char *kept, *live;
    mode_t mode;
    bool optional;
};
typedef enum err (*file_cb)(const struct setup_plan *p, const struct identity_file *f);

enum err setup_kept_path(const struct setup_plan *p,
                         const char *gateway,
                         const char *file,
                         char out[PATH_MAX])
{
    char name[PATH_MAX];
    (void)snprintf(name, sizeof name, KIT_GATEWAYS "/%s/%s", gateway, file);
    return kit_path(p->o->kit, name, out);
}

static enum err kept_path(const struct setup_plan *p, const char *file, char out[PATH_MAX])
{
    return setup_kept_path(p, p->name, file, out);
}

static enum err visit_kmip_settings(const struct setup_plan *p, file_cb visit)
{
    char kept[PATH_MAX], live[PATH_MAX];
    (void)snprintf(live, sizeof live, "%s" GATEWAY_KMIP_SUFFIX, p->config_path);
    TRY(kept_path(p, KEPT_CONFIG GATEWAY_KMIP_SUFFIX, kept));
    return visit(p, &(struct identity_file){ kept, live, 0644, true });
}

static enum err each_file(const struct setup_plan *p, const struct gateway_config *c, file_cb visit)
{
    char ca[PATH_MAX], ca_key[PATH_MAX], issuer[PATH_MAX], known[PATH_MAX], kept[PATH_MAX];
    const struct identity_file files[] = {
        { SETUP_KEY, c->transit.key, 0640, false },
        { SETUP_CERTIFICATE, c->transit.certificate, 0644, false },
        { GATEWAY_CA_FILE, gateway_beside(p->config_path, GATEWAY_CA_FILE, ca), 0644, true },
        /* Only a CA other than the kit's remains beside the configuration. */
        { KIT_GATEWAY_CA, gateway_beside(p->config_path, KIT_GATEWAY_CA, issuer), 0644, true },
        { KIT_GATEWAY_CA_KEY, gateway_beside(p->config_path, KIT_GATEWAY_CA_KEY, ca_key), 0600,
          true },
        { SETUP_KNOWN, gateway_beside(p->config_path, SETUP_KNOWN, known), 0644, true },
        { "kmip.key", c->kmip.key, 0640, false },
        { "kmip.crt", c->kmip.certificate, 0644, false },
        { "kmip-clients.crt", c->kmip.clients, 0644, false },
    };
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        struct identity_file f = files[i];
        TRY(kept_path(p, f.kept, kept));
        f.kept = kept;
        if (f.live[0] != '\0') {
            TRY(visit(p, &f));
        }
    }
    for (size_t i = 0; i < c->mount_count; i++) {
        const struct gateway_mount_config *m = &c->mounts[i];
        TRY(kit_password_path(p->o->kit, m->keyring, role_name(m->role), kept));
        TRY(visit(p, &(struct identity_file){ kept, m->pin_file, 0640, false }));
    }
    return ERR_OK;
}

/* Whether the mount uses the client that setup creates, which has no HA groups. */
static bool has_own_client(const struct setup_plan *p, const struct gateway_mount_config *m)
{
    char path[PATH_MAX];
    return strcmp(m->client, gateway_beside(p->state, "client/ringkeep.conf", path)) == 0 &&
           !setup_exists(gateway_beside(p->state, "client/ringkeep.conf" CLIENT_HA_SUFFIX, path));
}

/* A plain restore only reads the kit, and the copy that --ssh sends returns to the real one. */
enum err setup_kit_check_location(const struct setup_options *o)
{
    static const char option[] = "--socket=";
    char data[PATH_MAX];
    const char *socket = NULL;
    if (o->kit_on_stdin || (o->restore && setup_kmip_keyring(o) == NULL)) {
        return ERR_OK;
    }
    for (size_t i = 0; i < o->passed_count; i++) {
        if (bytes_start_with(bytes_of_text(o->passed[i]), option)) {
            socket = o->passed[i] + strlen(option);
        }
    }
    const char *risk = location_output_risk(o->kit, location_of_data(socket, data));
    if (risk != NULL) {
        log_error("the kit %s is %s; " LOCATION_ADVICE, o->kit, risk);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

enum err setup_kit_check(const struct setup_plan *p)
{
    const struct setup_options *o = p->o;
    char path[PATH_MAX];
    const bool chosen =
        o->tokens != NULL && (strcmp(o->tokens, "keep") == 0 || strcmp(o->tokens, "revoke") == 0);
    if ((o->restore || o->tokens != NULL) && !(o->restore && chosen && o->kit != NULL)) {
        log_error("give --restore with --kit and a choice: with '--tokens keep', applications work "
                  "unchanged, but credentials that were revoked after the backup work again; with "
                  "'--tokens revoke', every application needs new ones");
        return ERR_CONFIG;
    }
    if (o->restore && (o->client != NULL || o->pin_file != NULL)) {
        log_error("--restore takes the client and password from the kit; omit --client and "
                  "--pin-file");
        return ERR_CONFIG;
    }
    if (o->kit == NULL) {
        return ERR_OK;
    }
    TRY(kit_path(o->kit, KIT_SECRETS, path));
    if (!setup_exists(path) || !named_is_transit_name(p->name)) {
        log_error("--kit needs a recovery kit, which has the file %s, and a --name of letters and "
                  "digits with '.', '_' or '-' between them",
                  path);
        return ERR_CONFIG;
    }
    TRY(kept_path(p, KEPT_CONFIG, path));
    if (o->restore && !setup_exists(path)) {
        log_error("the kit has no gateway '%s'; give --name one of those in %s/" KIT_GATEWAYS,
                  p->name, o->kit_on_stdin ? "KIT" : o->kit);
        return ERR_CONFIG;
    }
    if (!o->restore && setup_exists(path) && !setup_exists(p->config_path)) {
        log_error("the kit already has a gateway '%s'; bring it back with --restore, or give a new "
                  "one another --name",
                  p->name);
        return ERR_CONFIG;
    }
    return setup_kit_check_location(o);
}

bool setup_kit_is_read_only(const struct setup_plan *p)
{
    return p->o->kit != NULL && access(p->o->kit, W_OK) != 0;
}

/* The first line of the instructions ends with the cluster's id in parentheses. */
static bool read_cluster_id(const char *kit, uint8_t out[ID_SIZE])
{
    BUF_SCOPED text = { 0 };
    char path[PATH_MAX];
    const char *why = "";
    if (kit_path(kit, KIT_README, path) != ERR_OK || !setup_exists(path) ||
        kit_read(path, &text) != ERR_OK || text_clean(&text, KIT_FILE_MAX, &why) != ERR_OK) {
        return false;
    }
    char *rest = (char *)text.data;
    rest = strrchr(strsep(&rest, "\n"), '(');
    if (rest == NULL) {
        return false;
    }
    rest[strcspn(rest, ")")] = '\0';
    return hex_to(rest + 1, out, ID_SIZE) == ERR_OK;
}

enum err setup_kit_check_cluster(const struct setup_plan *p, const char *client)
{
    struct client_config config;
    uint8_t id[ID_SIZE];
    char error[2 * CLIENT_PATH];
    bool has_other = false;
    if (p->o->kit == NULL || client[0] == '\0' || !read_cluster_id(p->o->kit, id)) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < LIMIT_CLUSTERS; i++) {
        if (client_config_read(client, i, &config, error, sizeof error) == ERR_OK) {
            if (id_equal(config.cluster_id, id)) {
                return ERR_OK;
            }
            has_other = true;
        }
    }
    if (has_other) {
        log_error("the kit belongs to another cluster than %s, as the first line of its " KIT_README
                  " shows; give --kit this cluster's kit",
                  client);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* -- the other gateways -- */

static enum err visit_kept(const char *directory, const char *name, setup_kept_cb visit, void *arg)
{
    char path[PATH_MAX];
    if (!named_is_transit_name(name) ||
        snprintf(path, sizeof path, "%s/%s/" KEPT_CONFIG, directory, name) >= (int)sizeof path ||
        !setup_exists(path)) {
        return ERR_OK;
    }
    struct gateway_config *c = calloc(1, sizeof *c);
    REQUIRE(c != NULL, ERR_NOMEM);
    enum err e = ERR_OK;
    if (gateway_config_read(path, c) == ERR_OK) { /* a failure is logged, and concerns only it */
        e = visit(arg, name, c);
    }
    free(c);
    return e;
}

enum err setup_kit_each(const char *kit, setup_kept_cb visit, void *arg)
{
    char directory[PATH_MAX];
    struct dirent **names = NULL;
    enum err e = kit_path(kit, KIT_GATEWAYS, directory);
    TRY(e);
    const int count = scandir(directory, &names, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        if (e == ERR_OK) {
            e = visit_kept(directory, names[i]->d_name, visit, arg);
        }
        free(names[i]);
    }
    free((void *)names);
    return e;
}

struct twin_search {
    struct setup_plan *plan;
    const char *keyring;
};

static enum err note_twin(void *arg, const char *name, const struct gateway_config *c)
{
    const struct twin_search *x = arg;
    struct setup_plan *p = x->plan;
    char url[GATEWAY_URL];
    if (strcmp(name, p->name) == 0 || strlen(name) >= GATEWAY_NAME ||
        c->transit.listen[0] == '\0' || p->twin_count == LIMIT_SETUP_TWINS) {
        return ERR_OK;
    }
    if (gateway_config_mounts(c, x->keyring)) {
        memcpy(p->twins[p->twin_count].name, name, strlen(name) + 1);
        (void)gateway_url(c, p->twins[p->twin_count++].url);
    } else if (p->o->address != NULL && strcmp(gateway_url(c, url), p->url) == 0) {
        /* Applications would find their keys at only one of the two. */
        const bool is_meant = p->o->keyring != NULL || setup_exists(p->config_path);
        log_line(is_meant ? LOG_LEVEL_WARN : LOG_LEVEL_ERROR, 0,
                 "the kit's gateway '%s' has the same address, but serves the keyring '%s' instead "
                 "of '%s'; a second gateway needs the same --keyring",
                 name, c->mounts[0].keyring, x->keyring);
        REQUIRE(is_meant, ERR_CONFIG);
    }
    return ERR_OK;
}

enum err setup_kit_find_twins(struct setup_plan *p, const char *keyring)
{
    p->twin_count = 0;
    if (p->o->kit == NULL) {
        return ERR_OK;
    }
    return setup_kit_each(p->o->kit, note_twin, &(struct twin_search){ p, keyring });
}

/* -- saving -- */

enum err setup_store(const char *live, const char *kept)
{
    BUF_SCOPED content = { 0 };
    TRY(kit_read(live, &content));
    return kit_store(kept, buf_bytes(&content));
}

static enum err save_file(const struct setup_plan *p, const struct identity_file *f)
{
    (void)p;
    if (f->optional && !setup_exists(f->live)) {
        return ERR_OK;
    }
    return setup_store(f->live, f->kept);
}

/* The service owns the client's directory, so a link there is not followed. */
static enum err save_client(const struct setup_plan *p, const struct gateway_mount_config *m)
{
    char kept[PATH_MAX], live[PATH_MAX];
    struct stat directory, key;
    if (!has_own_client(p, m) || lstat(gateway_beside(p->state, "client", live), &directory) != 0 ||
        lstat(gateway_beside(p->state, "client/client.key", live), &key) != 0 ||
        !S_ISDIR(directory.st_mode) || !S_ISREG(key.st_mode)) {
        log_warn("the kit does not hold the client of mount '%s' (%s); keep a copy of its "
                 "directory, and put that back before a restore",
                 m->name, m->client);
        return ERR_OK;
    }
    TRY(kept_path(p, KEPT_CLIENT_KEY, kept));
    return save_file(p, &(struct identity_file){ .kept = kept, .live = live });
}

/* A file that was removed here must not come back with a restore. */
static enum err save_kmip_settings(const struct setup_plan *p, const struct identity_file *f)
{
    if (!setup_exists(f->live) && setup_exists(f->kept)) {
        return kit_store(f->kept, bytes_of_text("# This gateway has no KMIP applications.\n"));
    }
    return save_file(p, f);
}

enum err setup_kit_save(const struct setup_plan *p, const struct gateway_config *c)
{
    char kept[PATH_MAX];
    TRY(kit_path(p->o->kit, KIT_GATEWAYS, kept));
    TRY(file_make_directory(kept, 0700, NULL));
    TRY(setup_authority_keep(p));
    TRY(each_file(p, c, save_file));
    struct setup_kmip_client kmip;
    setup_kmip_client(p, c->kmip.name, &kmip);
    for (size_t i = 0; i < c->mount_count; i++) {
        const struct setup_plan *plan = i < c->transit_mounts ? p : &kmip.plan;
        TRY(save_client(plan, &c->mounts[i]));
    }
    TRY(visit_kmip_settings(p, save_kmip_settings));
    TRY(kept_path(p, KEPT_CONFIG, kept));
    TRY(save_file(p, &(struct identity_file){ .kept = kept, .live = p->config_path }));
    if (!p->o->kit_on_stdin) {
        (void)printf("The kit %s holds the identity and passwords of '%s'.\n", p->o->kit, p->name);
    }
    return ERR_OK;
}

/* -- restoring -- */

static enum err restore_file(const struct setup_plan *p, const struct identity_file *f)
{
    if (f->optional && !setup_exists(f->kept)) {
        return ERR_OK;
    }
    TRY(setup_copy(f->kept, f->live, "version than the kit"));
    return setup_share(p, f->live, f->mode);
}

enum err setup_kit_client_key(const struct setup_plan *p)
{
    char kept[PATH_MAX], live[PATH_MAX];
    TRY(kept_path(p, KEPT_CLIENT_KEY, kept));
    if (!setup_exists(kept)) {
        return ERR_OK;
    }
    TRY(setup_make_state(p));
    TRY(kit_make_parent(gateway_beside(p->state, "client/client.key", live)));
    return setup_copy(kept, live, "key than the kit");
}

static enum err restore_client(const struct setup_plan *p, const struct gateway_config *c)
{
    char kept[PATH_MAX];
    TRY(kept_path(p, KEPT_CLIENT_KEY, kept));
    for (size_t i = 0; i < c->mount_count && setup_exists(kept); i++) {
        if (has_own_client(p, &c->mounts[i])) {
            TRY(setup_kit_client_key(p));
            return setup_register_again(p, &c->mounts[i]);
        }
    }
    return ERR_OK;
}

enum err setup_kit_config(const struct setup_plan *p, const char *path)
{
    char kept[PATH_MAX];
    TRY(kept_path(p, KEPT_CONFIG, kept));
    return restore_file(p, &(struct identity_file){ kept, path, 0644, false });
}

enum err setup_kit_restore(const struct setup_plan *p, struct gateway_config *c)
{
    struct setup_kmip_client kmip;
    TRY(visit_kmip_settings(p, restore_file));
    TRY(gateway_config_read_kmip(p->config_path, c));
    TRY(each_file(p, c, restore_file));
    TRY(restore_client(p, c));
    if (c->kmip.applications) {
        log_warn("if the cluster was restored, the KMIP applications that were removed or replaced "
                 "after its backup work again; check 'ringkeep app list --kmip'");
    }
    if (c->mount_count == c->transit_mounts) {
        return ERR_OK;
    }
    setup_kmip_client(p, c->kmip.name, &kmip);
    TRY(setup_kmip_make_state(&kmip.plan));
    const enum err e = restore_client(&kmip.plan, c);
    if (e == ERR_REFUSED) {
        log_error("to restore the gateway without KMIP, move %s" GATEWAY_KMIP_SUFFIX " away, and "
                  "the kit's " KIT_GATEWAYS "/%s/" KEPT_CONFIG GATEWAY_KMIP_SUFFIX " too",
                  p->config_path, p->name);
    }
    return e;
}
