/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and checks the gateway's configuration. */
#include "gateway/common/config.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/address.h"
#include "base/bytes.h"
#include "base/config.h"
#include "base/log.h"
#include "client/named/transit_name.h"
#include "client/include/ringkeep.h"
#include "gateway/limits.h"

#define LOCALHOST "localhost:"
#define MOUNT_KEYS 5u
#define TEXT(in, name, field)                                                                      \
    {                                                                                              \
        .section = in, .key = name, .kind = CONFIG_TEXT, .target = field, .size = sizeof(field)    \
    }
#define PROXIES(in, name, field)                                                                   \
    {                                                                                              \
        in, name, CONFIG_LIST, (field).lines, LIMIT_PROXY_RANGES, 0, 0, &(field).count             \
    }

static enum err resolve_path(const char *file, const struct config_key *key)
{
    char *value = key->target;
    const char *slash = strrchr(file, '/');
    if (key->kind != CONFIG_TEXT || key->size != GATEWAY_PATH || slash == NULL ||
        value[0] == '\0' || value[0] == '/') {
        return ERR_OK;
    }
    const size_t prefix = (size_t)(slash - file) + 1, size = strlen(value) + 1;
    if (prefix + size > GATEWAY_PATH) {
        log_error("%s: the path of %s is too long", file, key->key);
        return ERR_CONFIG;
    }
    memmove(value + prefix, value, size);
    memcpy(value, file, prefix);
    return ERR_OK;
}

static enum err read_file(const char *path, const struct config_key *keys, size_t count)
{
    char error[2 * GATEWAY_PATH];
    if (config_read(path, keys, count, error, sizeof(error)) != ERR_OK) {
        log_error("%s", error);
        return ERR_CONFIG;
    }
    for (size_t i = 0; i < count; i++) {
        TRY(resolve_path(path, &keys[i]));
    }
    return ERR_OK;
}

static enum err read_keys(const char *path, struct gateway_config *c)
{
    const struct config_key fixed[] = {
        TEXT("gateway", "client", c->client),
        TEXT("gateway", "access_log", c->access_log),
        TEXT("monitoring", "listen", c->monitoring),
        TEXT("transit", "listen", c->transit.listen),
        TEXT("transit", "url", c->transit.url),
        TEXT("transit", "certificate", c->transit.certificate),
        TEXT("transit", "key", c->transit.key),
        TEXT("transit", "auth_mount", c->transit.auth_mount),
        TEXT("transit", "service_account", c->transit.service_account),
        { "transit", "memory_mib", CONFIG_NUMBER, &c->transit.memory_mib, 0,
          LIMIT_GATEWAY_MEMORY_MIN_MIB, LIMIT_GATEWAY_MEMORY_MAX_MIB, NULL },
        { "transit", "connections", CONFIG_NUMBER, &c->transit.connections, 0, 1,
          LIMIT_GATEWAY_CONNECTIONS, NULL },
        PROXIES("transit", "proxy_protocol_from", c->transit.proxies),
        PROXIES("transit", "forwarded_for_from", c->transit.forwarders),
        PROXIES("kmip", "proxy_protocol_from", c->kmip.proxies),
        TEXT("kms", "socket", c->kms.socket),
        TEXT("kms", "group", c->kms.group),
        TEXT("kms", "mount", c->kms.mount),
        TEXT("kms", "key", c->kms.key),
        TEXT("kmip", "listen", c->kmip.listen),
        TEXT("kmip", "mount", c->kmip.mount),
        TEXT("kmip", "certificate", c->kmip.certificate),
        TEXT("kmip", "key", c->kmip.key),
        TEXT("kmip", "clients", c->kmip.clients),
        { "kmip", "allow", CONFIG_LIST, c->kmip.allow, LIMIT_KMIP_CLIENTS, 0, 0,
          &c->kmip.allow_count },
        { "kmip", "export_keys", CONFIG_BOOL, &c->kmip.export_keys, 0, 0, 0, NULL },
        { "kmip", "export_private_keys", CONFIG_BOOL, &c->kmip.export_private_keys, 0, 0, 0, NULL },
        { "kmip", "isolate_clients", CONFIG_BOOL, &c->kmip.isolate_clients, 0, 0, 0,
          &c->kmip.isolation_stated },
        { "kmip", "all_attributes", CONFIG_BOOL, &c->kmip.all_attributes, 0, 0, 0, NULL },
        { "kmip", "accept_unreadable", CONFIG_BOOL, &c->kmip.accept_unreadable, 0, 0, 0, NULL },
    };
    struct config_key
        keys[sizeof(fixed) / sizeof(fixed[0]) + (size_t)MOUNT_KEYS * LIMIT_GATEWAY_MOUNTS];
    char sections[LIMIT_GATEWAY_MOUNTS][16];
    size_t count = sizeof(fixed) / sizeof(fixed[0]);
    memcpy(keys, fixed, sizeof(fixed));
    for (unsigned i = 0; i < LIMIT_GATEWAY_MOUNTS; i++, count += MOUNT_KEYS) {
        struct gateway_mount_config *m = &c->mounts[i];
        (void)snprintf(sections[i], sizeof(sections[i]), "mount%u", i + 1);
        const char *section = i == 0 ? "mount" : sections[i];
        const struct config_key rows[MOUNT_KEYS] = {
            TEXT(section, "name", m->name),      TEXT(section, "keyring", m->keyring),
            TEXT(section, "role", m->role_name), TEXT(section, "pin_file", m->pin_file),
            TEXT(section, "client", m->client),
        };
        memcpy(keys + count, rows, sizeof(rows));
    }
    return read_file(path, keys, count);
}

bool gateway_is_path(const char *path)
{
    char copy[RINGKEEP_NAME_MAX + 1], *rest = copy;
    bool valid = snprintf(copy, sizeof(copy), "%s", path) < (int)sizeof(copy);
    while (valid && rest != NULL) {
        valid = named_is_transit_name(strsep(&rest, "/"));
    }
    return valid;
}

bool gateway_is_within(const char *path, const char *prefix)
{
    const size_t size = strlen(prefix);
    return strncmp(path, prefix, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

const char *gateway_numeric(const char *address, char out[LIMIT_ADDRESS])
{
    if (strncasecmp(address, LOCALHOST, strlen(LOCALHOST)) != 0) {
        return address;
    }
    (void)snprintf(out, LIMIT_ADDRESS, "127.0.0.1:%s", address + strlen(LOCALHOST));
    return out;
}

const char *gateway_beside(const char *file, const char *name, char out[PATH_MAX])
{
    const char *slash = strrchr(file, '/');
    (void)snprintf(out, PATH_MAX, "%.*s%s", slash == NULL ? 0 : (int)(slash - file) + 1, file,
                   name);
    return out;
}

bool gateway_is_wildcard(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

const char *gateway_url(const struct gateway_config *c, char out[GATEWAY_URL])
{
    char host[LIMIT_ADDRESS] = "";
    unsigned port = 0;
    if (c->transit.url[0] != '\0') {
        const size_t size = strlen(c->transit.url);
        memcpy(out, c->transit.url, size + 1);
        out[out[size - 1] == '/' ? size - 1 : size] = '\0';
    } else if (address_split(c->transit.listen, host, sizeof host, &port) == ERR_OK &&
               gateway_is_wildcard(host) && gethostname(host, sizeof host - 1) == 0) {
        (void)snprintf(out, GATEWAY_URL, "https://%s:%u", host, port);
    } else {
        (void)snprintf(out, GATEWAY_URL, "https://%s", c->transit.listen);
    }
    return out;
}

bool gateway_url_split(const char *url, char host[LIMIT_ADDRESS], unsigned *port)
{
    char text[GATEWAY_URL];
    const char *start = url + strlen("https://");
    const int size = (int)strcspn(start, "/");
    (void)snprintf(text, sizeof text, "%.*s", size, start);
    if (!address_is_valid(text)) {
        (void)snprintf(text, sizeof text, "%.*s:443", size, start);
    }
    return address_is_valid(text) && address_split(text, host, LIMIT_ADDRESS, port) == ERR_OK;
}

bool gateway_config_mounts(const struct gateway_config *c, const char *keyring)
{
    for (size_t i = 0; i < c->mount_count; i++) {
        if (strcmp(c->mounts[i].keyring, keyring) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_mount(const struct gateway_config *c, const char *name)
{
    for (size_t i = 0; i < c->mount_count; i++) {
        if (strcmp(c->mounts[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Validates a mount and appends it to c->mounts. Returns an error message, or NULL. */
static const char *add_mount(struct gateway_config *c, struct gateway_mount_config *m)
{
    if (m->name[0] == '\0' || m->keyring[0] == '\0' || m->pin_file[0] == '\0') {
        return "needs name, keyring and pin_file";
    }
    if (!gateway_is_path(m->name) || gateway_is_within(m->name, "sys") ||
        gateway_is_within(m->name, "auth")) {
        return "needs a name of letters, digits and '_', with '.', '-' and '/' between them, "
               "outside sys and auth";
    }
    const char *last = strrchr(m->name, '/');
    if (last != NULL && strcmp(last, "/tune") == 0) {
        return "needs a name that does not end in /tune";
    }
    if (has_mount(c, m->name)) {
        return "appears twice";
    }
    for (size_t i = 0; i < c->mount_count; i++) {
        if (gateway_is_within(m->name, c->mounts[i].name) ||
            gateway_is_within(c->mounts[i].name, m->name)) {
            return "is above or below another mount: rename one of them";
        }
    }
    if (m->role_name[0] == '\0' || strcasecmp(m->role_name, "krco") == 0) {
        m->role = RINGKEEP_ROLE_KRCO;
    } else if (strcasecmp(m->role_name, "lco") == 0) {
        m->role = RINGKEEP_ROLE_LCO;
    } else if (strcasecmp(m->role_name, "cu") == 0) {
        m->role = RINGKEEP_ROLE_CU;
    } else {
        return "needs the role krco, lco or cu";
    }
    if (m->client[0] == '\0') {
        memcpy(m->client, c->client, GATEWAY_PATH);
    }
    memmove(&c->mounts[c->mount_count++], m, sizeof(*m));
    return NULL;
}

static const char *problem_of(const struct gateway_config *c)
{
    const bool listens = c->transit.listen[0] != '\0';
    if (c->mount_count == 0) {
        return "add a [mount] section with name, keyring and pin_file";
    }
    if (listens != (c->transit.certificate[0] != '\0') || listens != (c->transit.key[0] != '\0')) {
        return "[transit] needs listen, certificate and key";
    }
    if (c->transit.url[0] != '\0' && !bytes_start_with(bytes_of_text(c->transit.url), "https://")) {
        return "[transit] url must begin with https://";
    }
    if (has_mount(c, c->transit.auth_mount)) {
        return NULL;
    }
    return "auth_mount is not the name of a mount";
}

static const char *add_kmip(struct gateway_config *c, struct gateway_mount_config *m)
{
    struct gateway_kmip_config *k = &c->kmip;
    if (!named_is_transit_name(k->name) || !address_is_valid(k->address) || k->listen[0] == '\0' ||
        k->certificate[0] == '\0' || k->key[0] == '\0') {
        return "needs name, listen, certificate, key, and address as HOST:PORT";
    }
    k->applications = k->isolate_clients = true;
    k->isolation_stated = 1;
    if (k->mount[0] != '\0') {
        const bool fits = has_mount(c, k->mount) && bytes_all_zero(bytes_of(m, sizeof *m));
        return fits ? NULL : "needs either the name of a [mount] section, or keyring and pin_file";
    }
    if (c->mount_count == LIMIT_GATEWAY_MOUNTS || has_mount(c, GATEWAY_KMIP_MOUNT)) {
        return "cannot add its own mount, whose name is taken, or there are too many; name one "
               "with 'mount'";
    }
    memcpy(m->name, GATEWAY_KMIP_MOUNT, sizeof GATEWAY_KMIP_MOUNT);
    memcpy(k->mount, m->name, sizeof k->mount);
    return add_mount(c, m);
}

enum err gateway_config_read_kmip(const char *config_path, struct gateway_config *c)
{
    struct gateway_kmip_config given = { .ca = GATEWAY_CA_FILE }, *k = &given;
    struct gateway_mount_config m;
    char path[PATH_MAX];
    const struct config_key keys[] = {
        TEXT("kmip", "name", k->name),
        TEXT("kmip", "listen", k->listen),
        TEXT("kmip", "address", k->address),
        TEXT("kmip", "certificate", k->certificate),
        TEXT("kmip", "key", k->key),
        TEXT("kmip", "ca", k->ca),
        TEXT("kmip", "mount", k->mount),
        TEXT("kmip", "keyring", m.keyring),
        TEXT("kmip", "pin_file", m.pin_file),
        TEXT("kmip", "client", m.client),
        PROXIES("kmip", "proxy_protocol_from", k->proxies),
        { "kmip", "all_attributes", CONFIG_BOOL, &k->all_attributes, 0, 0, 0, NULL },
        { "kmip", "accept_unreadable", CONFIG_BOOL, &k->accept_unreadable, 0, 0, 0, NULL },
    };
    (void)snprintf(path, sizeof path, "%s" GATEWAY_KMIP_SUFFIX, config_path);
    if (c->kmip.applications || access(path, F_OK) != 0) {
        return ERR_OK;
    }
    memset(&m, 0, sizeof m);
    TRY(read_file(path, keys, sizeof keys / sizeof keys[0]));
    if (k->name[0] == '\0' && k->listen[0] == '\0' && k->address[0] == '\0') {
        return ERR_OK; /* only comments, as in the kit of a gateway whose KMIP was turned off */
    }
    if (c->kmip.listen[0] != '\0' || c->kmip.mount[0] != '\0') {
        log_error("%s has a [kmip] section, and %s exists too; remove one of them", config_path,
                  path);
        return ERR_CONFIG;
    }
    c->kmip = given;
    const char *problem = add_kmip(c, &m);
    if (problem != NULL) {
        log_error("%s: [kmip] %s", path, problem);
        return ERR_CONFIG;
    }
    return ERR_OK;
}

enum err gateway_config_read(const char *path, struct gateway_config *out)
{
    out->transit.memory_mib = LIMIT_GATEWAY_MEMORY_MIB;
    out->transit.connections = LIMIT_GATEWAY_CONNECTIONS;
    out->kmip.isolate_clients = true;
    TRY(read_keys(path, out));
    for (size_t i = 0; i < LIMIT_GATEWAY_MOUNTS; i++) {
        struct gateway_mount_config *m = &out->mounts[i];
        const char *problem = NULL;
        if (!bytes_all_zero(bytes_of(m, sizeof(*m)))) {
            problem = add_mount(out, m);
        }
        if (problem != NULL) {
            log_error("%s: mount %zu ('%s') %s", path, i + 1, m->name, problem);
            return ERR_CONFIG;
        }
    }
    out->auth_mount_implied = out->transit.auth_mount[0] == '\0';
    if (out->auth_mount_implied) {
        memcpy(out->transit.auth_mount, out->mounts[0].name, GATEWAY_NAME);
    }
    const char *problem = problem_of(out);
    if (problem != NULL) {
        log_error("%s: %s", path, problem);
        return ERR_CONFIG;
    }
    out->transit_mounts = out->mount_count;
    return gateway_config_read_kmip(path, out);
}
