/* SPDX-License-Identifier: Apache-2.0 */
/* Copies a gateway's identity into a recovery kit, and back. Of its client only the key is kept:
 * the certificates would expire in the kit, and a restore gets new ones. */
#include "base/kit.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "client/named/transit_name.h"
#include "proto/client_files.h"
#include "gateway/setup/setup.h"
#include "proto/role.h"

#define KEPT_CONFIG "gateway.conf"
#define KEPT_CLIENT_KEY "client.key"

struct identity_file {
    const char *kept, *live;
    mode_t mode;
    bool optional;
};
typedef enum err (*file_cb)(const struct setup_plan *p, const struct identity_file *f);

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

static enum err kept_path(const struct setup_plan *p, const char *file, char out[PATH_MAX])
{
    char name[PATH_MAX];
    (void)snprintf(name, sizeof name, KIT_GATEWAYS "/%s/%s", p->name, file);
    return kit_path(p->o->kit, name, out);
}

static enum err each_file(const struct setup_plan *p, const struct gateway_config *c, file_cb visit)
{
    char ca[PATH_MAX], kept[PATH_MAX];
    const struct identity_file files[] = {
        { "tls.key", c->transit.key, 0640, false },
        { "tls.crt", c->transit.certificate, 0644, false },
        { GATEWAY_CA_FILE, gateway_beside(p->config_path, GATEWAY_CA_FILE, ca), 0644, true },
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
           !exists(gateway_beside(p->state, "client/ringkeep.conf" CLIENT_HA_SUFFIX, path));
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
    if (!exists(path) || !named_is_transit_name(p->name)) {
        log_error("--kit needs a recovery kit, which has the file %s, and a --name of letters and "
                  "digits with '.', '_' or '-' between them",
                  path);
        return ERR_CONFIG;
    }
    TRY(kept_path(p, KEPT_CONFIG, path));
    if (o->restore && !exists(path)) {
        log_error("the kit has no gateway '%s'; give --name one of those in %s/" KIT_GATEWAYS,
                  p->name, o->kit);
        return ERR_CONFIG;
    }
    if (!o->restore && exists(path) && !exists(p->config_path)) {
        log_error("the kit already has a gateway '%s'; bring it back with --restore, or give a new "
                  "one another --name",
                  p->name);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* -- saving -- */

static enum err save_file(const struct setup_plan *p, const struct identity_file *f)
{
    BUF_SCOPED content = { 0 };
    (void)p;
    if (f->optional && !exists(f->live)) {
        return ERR_OK;
    }
    TRY(kit_read(f->live, &content));
    return kit_store(f->kept, buf_bytes(&content));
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

enum err setup_kit_save(const struct setup_plan *p, const struct gateway_config *c)
{
    char kept[PATH_MAX];
    TRY(kit_path(p->o->kit, KIT_GATEWAYS, kept));
    TRY(file_make_directory(kept, 0700, NULL));
    TRY(each_file(p, c, save_file));
    for (size_t i = 0; i < c->mount_count; i++) {
        TRY(save_client(p, &c->mounts[i]));
    }
    TRY(kept_path(p, KEPT_CONFIG, kept));
    TRY(save_file(p, &(struct identity_file){ .kept = kept, .live = p->config_path }));
    (void)printf("The kit %s holds the identity and passwords of '%s'.\n", p->o->kit, p->name);
    return ERR_OK;
}

/* -- restoring -- */

static enum err restore_file(const struct setup_plan *p, const struct identity_file *f)
{
    if (f->optional && !exists(f->kept)) {
        return ERR_OK;
    }
    TRY(setup_copy(f->kept, f->live, "version than the kit"));
    return setup_share(p, f->live, f->mode);
}

static enum err restore_client(const struct setup_plan *p, const struct gateway_config *c)
{
    char kept[PATH_MAX], live[PATH_MAX];
    TRY(kept_path(p, KEPT_CLIENT_KEY, kept));
    for (size_t i = 0; i < c->mount_count && exists(kept); i++) {
        if (has_own_client(p, &c->mounts[i])) {
            TRY(setup_make_state(p));
            TRY(kit_make_parent(gateway_beside(p->state, "client/client.key", live)));
            TRY(setup_copy(kept, live, "key than the kit"));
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

enum err setup_kit_restore(const struct setup_plan *p, const struct gateway_config *c)
{
    TRY(each_file(p, c, restore_file));
    return restore_client(p, c);
}
