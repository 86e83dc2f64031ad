/* SPDX-License-Identifier: Apache-2.0 */
/* `setup --kmip`. KMIP gets a keyring of its own, because the policy that lets keys leave must be
 * chosen when a keyring is created. It also gets a client of its own, because the service may
 * already own the first one, and no password may then pass through that. Its settings are written
 * last, so that they mark the rest as complete. */
#include <fcntl.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "base/address.h"
#include "base/checksum.h"
#include "base/crypt/x509_chain.h"
#include "base/crypt/x509_facts.h"
#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"
#include "client/named/transit_name.h"
#include "gateway/gateway.h"
#include "gateway/setup/setup.h"
#include "proto/stored/kmip_state.h"

#define STATE "kmip-mount/" /* holds the client's directory */
#define CLIENT_ENDING "-kmip"
#define PIN_FILE "kmip.pin"
#define OWN_KEY "kmip.key"
#define OWN_CERTIFICATE "kmip.crt"

struct kmip_plan {
    struct setup_plan *p;
    const char *keyring;                           /* NULL unless an option asks for KMIP */
    char twin[GATEWAY_NAME], shared[GATEWAY_NAME]; /* a gateway in the kit, and its KMIP keyring */
    char path[PATH_MAX];                           /* of the settings */
    char host[LIMIT_ADDRESS], address[LIMIT_ADDRESS], listen[LIMIT_ADDRESS];
    char key[PATH_MAX], certificate[PATH_MAX];
};

const char *setup_kmip_keyring(const struct setup_options *o)
{
    if (o->kmip_keyring != NULL) {
        return o->kmip_keyring;
    }
    return o->kmip || o->kmip_address != NULL || o->kmip_pin_file != NULL ? GATEWAY_KMIP_MOUNT
                                                                          : NULL;
}

/* -- the client -- */

void setup_kmip_client_name(const char *gateway, char out[LIMIT_LABEL + 1])
{
    const int kept = (int)(LIMIT_LABEL - strlen(CLIENT_ENDING));
    if (strlen(gateway) <= (size_t)kept) {
        (void)snprintf(out, LIMIT_LABEL + 1, "%.*s" CLIENT_ENDING, kept, gateway);
    } else { /* long names often differ only at the end */
        (void)snprintf(out, LIMIT_LABEL + 1, "%.*s%06x" CLIENT_ENDING, kept - 6, gateway,
                       (unsigned)(checksum_of(0, bytes_of_text(gateway)) & 0xffffffu));
    }
}

void setup_kmip_client(const struct setup_plan *p, const char *name, struct setup_kmip_client *out)
{
    setup_kmip_client_name(name, out->name);
    out->plan = *p;
    out->plan.name = out->name;
    out->plan.state = gateway_beside(p->state, STATE, out->state);
}

static enum err take_directory(const char *path, gid_t group, mode_t mode)
{
    char plain[PATH_MAX]; /* a final slash would follow a link */
    (void)snprintf(plain, sizeof plain, "%.*s", (int)strlen(path) - 1, path);
    FD_SCOPED fd = open(plain, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    REQUIRE(fd >= 0 && fchown(fd, 0, group) == 0 && fchmod(fd, mode) == 0,
            syserr("take %s from the service", plain));
    return ERR_OK;
}

enum err setup_kmip_make_state(const struct setup_plan *client)
{
    if (client->service) { /* a running service can still reach its files */
        TRY(setup_make_state(client));
        TRY(take_directory(SERVICE_STATE "/", client->group, 0710));
    }
    TRY(file_make_directory(client->state, 0700, NULL));
    if (client->service) {
        return take_directory(client->state, client->group, 0710);
    }
    return ERR_OK;
}

static enum err add_client(const struct setup_plan *p, const char *keyring)
{
    struct setup_kmip_client client;
    struct setup_options o = *p->o;
    char path[PATH_MAX];
    if (o.passed_count == LIMIT_SETUP_ARGUMENTS) {
        log_error("give fewer --policy options");
        return ERR_CONFIG;
    }
    o.passed[o.passed_count++] = "--policy=readable_derived=1";
    o.pin_file = o.kmip_pin_file;
    setup_kmip_client(p, p->name, &client);
    client.plan.o = &o;
    client.plan.keyring = keyring;
    enum err e = setup_kmip_make_state(&client.plan);
    if (e == ERR_OK && o.kit != NULL &&
        !setup_exists(gateway_beside(client.state, "client", path))) {
        e = setup_kit_client_key(&client.plan); /* the gateway was restored while KMIP was off */
    }
    if (e == ERR_OK) {
        e = setup_add_client(&client.plan, PIN_FILE);
    }
    TRY(setup_give_directories(p));
    if (e == ERR_REFUSED) {
        log_error("for KMIP, --kmip-pin-file gives the password of an existing keyring, and "
                  "--kmip-keyring names another");
    }
    TRY(e);
    return setup_share(p, gateway_beside(p->config_path, PIN_FILE, path), 0640);
}

/* -- the address and the certificate -- */

static enum err take_address(struct kmip_plan *x, const char *given, unsigned port)
{
    if (!address_with_port(given, port, x->address, sizeof x->address) ||
        address_split(x->address, x->host, sizeof x->host, &port) != ERR_OK ||
        gateway_is_wildcard(x->host) || strchr(x->host, '%') != NULL) {
        log_error("--kmip-address %s: give the name or IP address at which KMIP clients reach this "
                  "gateway, such as gateway.example.com, 192.0.2.7:5696 or [2001:db8::7]",
                  given);
        return ERR_CONFIG;
    }
    if (address_is_ip(x->host) || strcasecmp(x->host, "localhost") == 0) {
        memcpy(x->listen, x->address, sizeof x->listen);
    } else {
        (void)snprintf(x->listen, sizeof x->listen, "0.0.0.0:%u", port);
    }
    return ERR_OK;
}

/* Returns the URL's host, with its brackets, or "" if it has none. */
static const char *host_of(const char *url, char out[GATEWAY_URL])
{
    char host[LIMIT_ADDRESS] = "";
    unsigned port = 0;
    if (!gateway_url_split(url, host, &port)) {
        return "";
    }
    (void)snprintf(out, GATEWAY_URL, strchr(host, ':') != NULL ? "[%s]" : "%s", host);
    return out;
}

/* Without an option, the address follows that of the transit API, unless it had another host. */
static enum err choose_address(struct kmip_plan *x,
                               const struct gateway_config *c,
                               const char *old_url)
{
    const struct gateway_kmip_config *k = &c->kmip;
    char url[GATEWAY_URL], text[GATEWAY_URL], host[LIMIT_ADDRESS];
    unsigned port = KMIP_PORT;
    if (k->applications) {
        TRY(address_split(k->address, host, sizeof host, &port));
    }
    if (x->p->o->kmip_address != NULL) {
        return take_address(x, x->p->o->kmip_address, port);
    }
    const char *old = host_of(old_url, text);
    if (k->applications &&
        (strncmp(k->address, old, strlen(old)) != 0 || k->address[strlen(old)] != ':')) {
        return take_address(x, k->address, port);
    }
    return take_address(x, host_of(gateway_url(c, url), text), port);
}

/* The running gateway may still have the port, for a [kmip] section that was just removed. */
static bool holds_port(const struct kmip_plan *x)
{
    static struct gateway_config only_kmip;
    const struct gateway g = { .config = &only_kmip,
                               .config_path = x->p->config_path,
                               .checking = true };
    memcpy(only_kmip.kmip.listen, x->listen, sizeof x->listen);
    return gateway_is_running(&g);
}

static enum err check_port(const struct kmip_plan *x, const struct gateway_config *c)
{
    if (gateway_overlap(x->listen, c->transit.listen) ||
        gateway_overlap(x->listen, c->monitoring)) {
        log_error("the gateway uses the port of %s already; give another --kmip-address",
                  x->listen);
        return ERR_CONFIG;
    }
    if (holds_port(x)) {
        return ERR_OK;
    }
    return setup_check_port(x->p, NULL, x->listen, "--kmip-address");
}

static bool names_purpose(const char *certificate, bool *is_self_signed)
{
    BUF_SCOPED der = { 0 };
    const bool is_read = x509_cert_read(certificate, &der) == ERR_OK;
    *is_self_signed = is_read && x509_cert_signed_by(buf_bytes(&der), buf_bytes(&der));
    return is_read && x509_facts_names_server_purpose(buf_bytes(&der));
}

/* Some clients demand an extended key usage, which the self-signed certificates of 0.7.0 lack. */
static enum err choose_certificate(struct kmip_plan *x, const struct gateway_config *c)
{
    struct setup_plan plan = *x->p;
    const struct x509_files own = { x->key, x->certificate };
    const bool exists = c->kmip.applications;
    bool is_self_signed = false;
    (void)snprintf(plan.host, sizeof plan.host, "%s", x->host);
    (void)snprintf(x->key, sizeof x->key, "%s", exists ? c->kmip.key : c->transit.key);
    (void)snprintf(x->certificate, sizeof x->certificate, "%s",
                   exists ? c->kmip.certificate : c->transit.certificate);
    const bool fits = names_purpose(x->certificate, &is_self_signed);
    if (!exists && (x->certificate[0] == '\0' || (is_self_signed && !fits))) {
        (void)gateway_beside(plan.config_path, OWN_KEY, x->key);
        (void)gateway_beside(plan.config_path, OWN_CERTIFICATE, x->certificate);
        return ERR_OK;
    }
    if (!fits && setup_exists(x->certificate)) {
        log_warn("%s lacks the extended key usage serverAuth, which some KMIP clients demand",
                 x->certificate);
    }
    return setup_certificate_check(&plan, own);
}

static enum err make_certificate(const struct kmip_plan *x)
{
    struct setup_plan plan = *x->p;
    (void)snprintf(plan.host, sizeof plan.host, "%s", x->host);
    return setup_certificate_make(&plan, (struct x509_files){ x->key, x->certificate });
}

/* A certificate that was removed to replace its key is missing, or lacks the name for KMIP. */
static enum err mend_certificate(struct kmip_plan *x, const struct gateway_config *c)
{
    if (setup_certificate_names(c->kmip.certificate, x->host)) {
        return ERR_OK;
    }
    TRY(choose_certificate(x, c));
    return make_certificate(x);
}

/* -- the settings -- */

/* Undoes what reading the configuration does to a relative path. */
static const char *relative(const struct setup_plan *p, const char *path)
{
    char directory[PATH_MAX];
    const size_t size = strlen(gateway_beside(p->config_path, "", directory));
    return strncmp(path, directory, size) == 0 ? path + size : path;
}

static enum err write_settings(const struct kmip_plan *x, const struct gateway_mount_config *mount)
{
    const struct setup_plan *p = x->p;
    struct writer w = { 0 };
    writer_text(&w, "[kmip]\n");
    setup_write_setting(&w, "name", p->name);
    setup_write_setting(&w, "listen", x->listen);
    setup_write_setting(&w, "address", x->address);
    setup_write_setting(&w, "certificate", relative(p, x->certificate));
    setup_write_setting(&w, "key", relative(p, x->key));
    if (mount != NULL) {
        setup_write_setting(&w, "mount", mount->name);
    } else {
        setup_write_setting(&w, "keyring", x->keyring);
        setup_write_setting(&w, "pin_file", PIN_FILE);
        setup_write_setting(&w, "client",
                            p->service ? SERVICE_STATE "/" STATE "client/ringkeep.conf"
                                       : STATE "client/ringkeep.conf");
    }
    BUF_SCOPED text = w.text;
    REQUIRE(!w.failed, ERR_NOMEM);
    return file_replace(x->path, buf_bytes(&text), 0644);
}

/* Finds the mount that has the keyring already, if any. */
static enum err choose_mount(const struct kmip_plan *x,
                             const struct gateway_config *c,
                             const struct gateway_mount_config **out)
{
    bool fits = c->mount_count < LIMIT_GATEWAY_MOUNTS;
    for (const struct gateway_mount_config *m = c->mounts; m < c->mounts + c->mount_count; m++) {
        if (strcmp(m->keyring, x->keyring) == 0) {
            *out = m;
            return ERR_OK;
        }
        fits = fits && !gateway_is_within(m->name, GATEWAY_KMIP_MOUNT);
    }
    if (!fits) {
        log_error("%s cannot take a mount '" GATEWAY_KMIP_MOUNT
                  "'; give --kmip-keyring the keyring of one of its mounts",
                  x->p->config_path);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

static enum err create(struct kmip_plan *x, const struct gateway_config *c)
{
    const struct gateway_mount_config *mount = NULL;
    TRY(choose_mount(x, c, &mount));
    if (mount == NULL) {
        TRY(setup_check_password(x->p, x->keyring, x->p->o->kmip_pin_file, "--kmip-pin-file"));
        TRY(add_client(x->p, x->keyring));
    }
    TRY(make_certificate(x));
    TRY(setup_request_restart(x->p));
    TRY(write_settings(x, mount));
    (void)printf("Wrote %s.\n", x->path);
    return ERR_OK;
}

static enum err move(const struct kmip_plan *x)
{
    TRY(make_certificate(x));
    TRY(setup_request_restart(x->p));
    TRY(setup_edit(x->path, "kmip", "listen", x->listen));
    TRY(setup_edit(x->path, "kmip", "address", x->address));
    log_warn("KMIP has moved to %s; 'ringkeep app add NAME --kmip' prints an application's new "
             "settings",
             x->address);
    return ERR_OK;
}

/* -- the other gateways -- */

/* Returns "" if the gateway does not serve KMIP. */
static const char *served_keyring(const struct gateway_config *c)
{
    for (const struct gateway_mount_config *m = c->mounts; m < c->mounts + c->mount_count; m++) {
        if (strcmp(m->name, c->kmip.mount) == 0) {
            return m->keyring;
        }
    }
    return "";
}

static enum err note_twin(void *arg, const char *name, const struct gateway_config *c)
{
    struct kmip_plan *x = arg;
    for (size_t i = 0; i < x->p->twin_count && x->twin[0] == '\0'; i++) {
        if (c->kmip.applications && strcmp(name, x->p->twins[i].name) == 0) {
            memcpy(x->twin, x->p->twins[i].name, sizeof x->twin);
            (void)snprintf(x->shared, sizeof x->shared, "%s", served_keyring(c));
        }
    }
    return ERR_OK;
}

/* Gateways share their applications only through the keyring. */
static enum err follow_twin(struct kmip_plan *x)
{
    const struct setup_options *o = x->p->o;
    if (x->p->twin_count > 0) {
        TRY(setup_kit_each(o->kit, note_twin, x));
    }
    if (x->twin[0] == '\0') {
        return ERR_OK;
    }
    if (x->keyring == NULL) {
        (void)printf("Note: the gateway '%s' also serves KMIP. Add --kmip to serve it here too.\n",
                     x->twin);
    } else if (o->kmip_keyring == NULL) {
        x->keyring = x->shared;
    } else if (strcmp(x->keyring, x->shared) != 0) {
        log_warn("the gateway '%s' serves KMIP from the keyring '%s', so its applications cannot "
                 "use this one",
                 x->twin, x->shared);
    }
    return ERR_OK;
}

/* -- the steps of setup -- */

enum err setup_kmip_check(const struct setup_plan *p)
{
    struct kmip_plan x = { .p = NULL };
    const char *keyring = setup_kmip_keyring(p->o);
    if (keyring == NULL) {
        return ERR_OK;
    }
    if (p->o->kmip_address != NULL) {
        TRY(take_address(&x, p->o->kmip_address, KMIP_PORT));
    }
    if (!named_is_transit_name(p->name) || strlen(p->name) >= GATEWAY_NAME) {
        log_error("--kmip needs a --name of letters and digits with '.', '_' or '-' between them");
        return ERR_CONFIG;
    }
    return setup_check_value(keyring, GATEWAY_NAME);
}

static enum err check_existing(const struct setup_plan *p, const struct gateway_config *c)
{
    const struct gateway_kmip_config *k = &c->kmip;
    if (!k->applications && (k->listen[0] != '\0' || k->mount[0] != '\0')) {
        log_error("%s has a [kmip] section, whose clients come from your own CA. To register them "
                  "as applications instead, remove that section, and repeat this command with "
                  "--kmip-keyring and the keyring of its mount",
                  p->config_path);
        return ERR_CONFIG;
    }
    if (k->applications && p->o->kmip_keyring != NULL &&
        strcmp(served_keyring(c), p->o->kmip_keyring) != 0) {
        log_error("KMIP serves the keyring '%s', and another would cut its applications off from "
                  "their keys; omit --kmip-keyring",
                  served_keyring(c));
        return ERR_CONFIG;
    }
    return ERR_OK;
}

enum err setup_kmip(struct setup_plan *p, struct gateway_config *c, const char *old_url)
{
    struct kmip_plan x = { .p = p, .keyring = setup_kmip_keyring(p->o) };
    if (c->kmip.mount[0] == '\0') {
        TRY(follow_twin(&x));
    }
    if (x.keyring == NULL && !c->kmip.applications) {
        return ERR_OK;
    }
    (void)snprintf(x.path, sizeof x.path, "%s" GATEWAY_KMIP_SUFFIX, p->config_path);
    TRY(check_existing(p, c));
    TRY(choose_address(&x, c, old_url));
    if (strcmp(x.address, c->kmip.address) == 0) {
        return mend_certificate(&x, c);
    }
    TRY(check_port(&x, c));
    TRY(choose_certificate(&x, c));
    if (c->kmip.applications) {
        TRY(move(&x));
    } else {
        TRY(create(&x, c));
    }
    memset(c, 0, sizeof *c);
    return gateway_config_read(p->config_path, c);
}
