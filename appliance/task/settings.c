/* SPDX-License-Identifier: Apache-2.0 */
/* Reads ringkeepd.conf. Paths are relative to the file's directory, which the daemon makes its
 * working directory before it opens anything. */
#include "appliance/task/settings.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "base/address.h"
#include "base/config.h"
#include "base/log.h"
#include "keyring/store/backups.h"

#define SOCKET "admin.sock"
#define SOCKET_OF_ROOT "ctl/" SOCKET

static void set_defaults(struct settings *s)
{
    *s = (struct settings){ .election_ms = LIMIT_ELECTION_MS,
                            .heartbeat_ms = LIMIT_HEARTBEAT_MS,
                            .snapshot_threshold = LIMIT_SNAPSHOT_THRESHOLD,
                            .snapshot_trailing = LIMIT_SNAPSHOT_TRAILING,
                            .transfer_rate = LIMIT_TRANSFER_RATE,
                            .disk_floor = LIMIT_DISK_FLOOR,
                            .audit_rotate_size = 67108864,
                            .audit_rotate_hours = 24,
                            .console = { .idle_s = LIMIT_CONSOLE_IDLE_S,
                                         .session_s = LIMIT_CONSOLE_SESSION_S,
                                         .claim = "sub" },
                            .backup_keep = BACKUPS_KEPT };
    (void)snprintf(s->store, sizeof s->store, "store");
    (void)snprintf(s->raft, sizeof s->raft, "raft");
    (void)snprintf(s->tls, sizeof s->tls, "tls");
    (void)snprintf(s->socket, sizeof s->socket, SOCKET);
    (void)snprintf(s->audit, sizeof s->audit, "audit");
    (void)snprintf(s->backup_directory, sizeof s->backup_directory, "backup");
    (void)snprintf(s->level, sizeof s->level, "info");
}

static bool has_ipv6(void)
{
    const int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && close(fd) == 0;
}

/* Derives the bind address. A member with a DNS name other than localhost listens on all
 * interfaces, because the name's address may change, or may not exist yet at startup. */
static void default_bind(const char *address, char out[LIMIT_ADDRESS])
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    if (address_split(address, host, sizeof host, &port) != ERR_OK || !address_is_name(host)) {
        (void)snprintf(out, LIMIT_ADDRESS, "%s", address);
        return;
    }
    const bool local = strcasecmp(host, "localhost") == 0;
    const char *any = has_ipv6() ? "[::]" : "0.0.0.0";
    (void)snprintf(out, LIMIT_ADDRESS, "%s:%u", local ? "127.0.0.1" : any, port);
}

/* Checks required keys, addresses, the log level and Raft timing. Sets default bind addresses. */
static enum err check(struct settings *s, char *error, size_t size)
{
    struct {
        const char *key;
        const char *value;
        char *bind;
    } rows[] = {
        { "client", s->client, s->bind_client },
        { "peer", s->peer, s->bind_peer },
        { "admin", s->admin, s->bind_admin },
    };
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    enum log_level level;
    if (s->name[0] == '\0') {
        (void)snprintf(error, size, "[member] name is missing");
        return ERR_CONFIG;
    }
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].bind[0] == '\0') {
            default_bind(rows[i].value, rows[i].bind);
        }
        if (address_split(rows[i].value, host, sizeof host, &port) != ERR_OK ||
            address_split(rows[i].bind, host, sizeof host, &port) != ERR_OK) {
            (void)snprintf(error, size, "[member] or [bind] %s must be host:port", rows[i].key);
            return ERR_CONFIG;
        }
        if (!address_is_valid(rows[i].value)) {
            (void)snprintf(error, size,
                           "[member] %s: the host of '%s' is neither an IP address nor a DNS name",
                           rows[i].key, rows[i].value);
            return ERR_CONFIG;
        }
        if (!address_is_ip(host)) {
            (void)snprintf(error, size, "[bind] %s must be an IP address and a port, not '%s'",
                           rows[i].key, rows[i].bind);
            return ERR_CONFIG;
        }
    }
    if (!log_level_find(s->level, &level)) {
        (void)snprintf(error, size, "[log] level must be error, warn, info or debug");
        return ERR_CONFIG;
    }
    if (s->heartbeat_ms * 3 > s->election_ms) {
        (void)snprintf(error, size, "[raft] election_ms must be at least three times heartbeat_ms");
        return ERR_CONFIG;
    }
    return ERR_OK;
}

bool settings_is_local(const char *address)
{
    return address_is_loopback(address);
}

/* Whether a listen address is valid: an IP address with a port, or empty for no listener. */
static bool is_listen_address(const char *address)
{
    char host[LIMIT_ADDRESS];
    unsigned char binary[16];
    unsigned port = 0;
    return address[0] == '\0' ||
           (address_split(address, host, sizeof host, &port) == ERR_OK &&
            (inet_pton(AF_INET, host, binary) == 1 || inet_pton(AF_INET6, host, binary) == 1));
}

/* Adds a host once, without an IPv6 zone or a final dot. ERR_TOO_LARGE: the list is full. */
static enum err add_name(struct settings_names *n, const char *host)
{
    const bool ip = address_is_ip(host);
    size_t size = strcspn(host, "%");
    if (size > 0 && host[size - 1] == '.') {
        size--;
    }
    for (unsigned i = 0; i < n->count; i++) {
        if (strlen(n->host[i]) == size && strncasecmp(n->host[i], host, size) == 0) {
            return ERR_OK;
        }
    }
    const size_t used = strlen(n->list), capacity = sizeof n->list - used;
    const int added = snprintf(n->list + used, capacity, "%s%s:%.*s", used > 0 ? "," : "",
                               ip ? "IP" : "DNS", (int)size, host);
    if (n->count == LIMIT_CERT_NAMES || added < 0 || (size_t)added >= capacity) {
        return ERR_TOO_LARGE;
    }
    (void)snprintf(n->host[n->count++], sizeof n->host[0], "%.*s", (int)size, host);
    return ERR_OK;
}

enum err settings_names(const struct settings *s,
                        struct settings_names *out,
                        char *error,
                        size_t size)
{
    char host[LIMIT_ADDRESS], names[sizeof s->rest_names], *rest = NULL;
    unsigned port = 0;
    out->count = 0;
    out->list[0] = '\0';
    memcpy(names, s->rest_names, sizeof names);
    TRY(address_split(s->client, host, sizeof host, &port));
    TRY(add_name(out, host));
    for (char *name = strtok_r(names, ", \t", &rest); name != NULL;
         name = strtok_r(NULL, ", \t", &rest)) {
        const char *below = strncmp(name, "*.", 2) == 0 ? name + 2 : name;
        if (!address_is_ip(name) && (!address_is_name(below) || strlen(name) > LIMIT_HOST_NAME)) {
            (void)snprintf(error, size,
                           "[rest] names: '%.80s' is neither a DNS name nor an IP address; "
                           "give each without scheme and port",
                           name);
            return ERR_CONFIG;
        }
        if (add_name(out, name) != ERR_OK) {
            (void)snprintf(error, size,
                           "[rest] names: a certificate holds at most %u more names, and about "
                           "400 characters; use a wildcard, or [rest] certificate",
                           LIMIT_CERT_NAMES - 1);
            return ERR_CONFIG;
        }
    }
    return ERR_OK;
}

/* Checks [rest] and [monitoring]. Monitoring beyond loopback must require authentication. */
static enum err check_web(const struct settings *s, char *error, size_t size)
{
    struct settings_names names;
    TRY(settings_names(s, &names, error, size));
    if ((s->rest_certificate[0] == '\0') != (s->rest_key[0] == '\0')) {
        (void)snprintf(error, size, "[rest] certificate and [rest] key must be given together");
        return ERR_CONFIG;
    }
    if (!is_listen_address(s->monitoring_listen)) {
        (void)snprintf(
            error, size,
            "[monitoring] listen must be an IP address and a port, such as 127.0.0.1:9410");
        return ERR_CONFIG;
    }
    if (!is_listen_address(s->rest_listen)) {
        (void)snprintf(error, size,
                       "[rest] listen must be an IP address and a port, such as 192.0.2.1:8443");
        return ERR_CONFIG;
    }
    if (s->monitoring_listen[0] != '\0' && !settings_is_local(s->monitoring_listen) &&
        s->monitoring_token[0] == '\0' && s->monitoring_clients[0] == '\0') {
        (void)snprintf(error, size,
                       "[monitoring] listen is reachable from other machines: restrict access with "
                       "token or clients, or listen at 127.0.0.1");
        return ERR_CONFIG;
    }
    return ERR_OK;
}

/* If root started the member, root owns its directory, and the launcher creates a subdirectory for
 * the daemon's socket. */
static void choose_socket(const char *path, struct settings *s)
{
    char directory[SETTINGS_PATH] = ".";
    const char *slash = strrchr(path, '/');
    if (slash != NULL) {
        (void)snprintf(directory, sizeof directory, "%.*s", (int)(slash - path + 1), path);
    }
    if (strcmp(s->socket, SOCKET) == 0 && access(directory, W_OK) != 0) {
        (void)snprintf(s->socket, sizeof s->socket, SOCKET_OF_ROOT);
    }
}

/* name_keys lists the file's keys with their destinations in `s`, and returns their number. */
#define MAX_KEYS 64u
static size_t name_keys(struct settings *s, struct config_key out[MAX_KEYS])
{
#define TEXT(section_name, key_name, field)                                                        \
    {                                                                                              \
        section_name, key_name, CONFIG_TEXT, s->field, sizeof s->field, 0, 0, NULL                 \
    }
    const struct config_key keys[] = {
        TEXT("member", "name", name),
        TEXT("member", "client", client),
        TEXT("member", "peer", peer),
        TEXT("member", "admin", admin),
        TEXT("bind", "client", bind_client),
        TEXT("bind", "peer", bind_peer),
        TEXT("bind", "admin", bind_admin),
        TEXT("paths", "store", store),
        TEXT("paths", "raft", raft),
        TEXT("paths", "tls", tls),
        TEXT("paths", "socket", socket),
        { "raft", "election_ms", CONFIG_NUMBER, &s->election_ms, 0, 50, 60000, NULL },
        { "raft", "heartbeat_ms", CONFIG_NUMBER, &s->heartbeat_ms, 0, 10, 10000, NULL },
        { "raft", "snapshot_threshold", CONFIG_NUMBER, &s->snapshot_threshold, 0, 16, 1000000,
          NULL },
        { "raft", "snapshot_trailing", CONFIG_NUMBER, &s->snapshot_trailing, 0, 16, 1000000, NULL },
        { "raft", "disk_floor", CONFIG_NUMBER, &s->disk_floor, 0, 1048576, UINT64_MAX / 4, NULL },
        { "raft", "transfer_rate", CONFIG_NUMBER, &s->transfer_rate, 0, 1024, UINT32_MAX, NULL },
        TEXT("log", "level", level),
        { "log", "json", CONFIG_BOOL, &s->json, 0, 0, 0, NULL },
        TEXT("audit", "folder", audit),
        { "audit", "rotate_size", CONFIG_NUMBER, &s->audit_rotate_size, 0, 65536, UINT64_MAX / 4,
          NULL },
        { "audit", "rotate_hours", CONFIG_NUMBER, &s->audit_rotate_hours, 0, 1, 87600, NULL },
        { "audit", "keep_days", CONFIG_NUMBER, &s->audit_keep_days, 0, 0, 36500, NULL },
        TEXT("monitoring", "listen", monitoring_listen),
        TEXT("monitoring", "token", monitoring_token),
        TEXT("monitoring", "clients", monitoring_clients),
        { "monitoring", "keyrings", CONFIG_BOOL, &s->monitoring_keyrings, 0, 0, 0, NULL },
        TEXT("rest", "listen", rest_listen),
        TEXT("rest", "names", rest_names),
        TEXT("rest", "certificate", rest_certificate),
        TEXT("rest", "key", rest_key),
        TEXT("console", "listen", console.listen),
        TEXT("console", "url", console.url),
        TEXT("console", "command", console.command),
        { "console", "idle_seconds", CONFIG_NUMBER, &s->console.idle_s, 0, 1, 86400, NULL },
        { "console", "session_seconds", CONFIG_NUMBER, &s->console.session_s, 0, 1, 604800, NULL },
        TEXT("console", "oidc_issuer", console.issuer),
        TEXT("console", "oidc_client_id", console.client_id),
        TEXT("console", "oidc_secret_file", console.secret_file),
        TEXT("console", "oidc_ca", console.ca),
        TEXT("console", "oidc_claim", console.claim),
        TEXT("backup", "folder", backup_directory),
        { "backup", "every_hours", CONFIG_NUMBER, &s->backup_every_h, 0, 0, 8760, NULL },
        { "backup", "keep", CONFIG_NUMBER, &s->backup_keep, 0, 1, LIMIT_BACKUPS, NULL },
    };
#undef TEXT
    _Static_assert(sizeof keys <= MAX_KEYS * sizeof keys[0], "room for all");
    memcpy(out, keys, sizeof keys);
    return sizeof keys / sizeof keys[0];
}

enum err settings_read(const char *path, struct settings *out, char *error, size_t error_size)
{
    struct settings s;
    struct config_key keys[MAX_KEYS];
    set_defaults(&s);
    const size_t count = name_keys(&s, keys);
    s.backup_every_h = UINT64_MAX; /* tells an absent key from 0 */
    TRY(config_read(path, keys, count, error, error_size));
    s.backup_off = s.backup_every_h == 0;
    if (s.backup_every_h == UINT64_MAX) {
        s.backup_every_h = 0;
    }
    TRY(check(&s, error, error_size));
    TRY(check_web(&s, error, error_size));
    choose_socket(path, &s);
    *out = s;
    return ERR_OK;
}

static bool is_same(const struct config_key *a, const struct config_key *b)
{
    if (a->kind == CONFIG_TEXT) {
        return strcmp(a->target, b->target) == 0;
    }
    return memcmp(a->target, b->target, a->kind == CONFIG_BOOL ? sizeof(bool) : sizeof(uint64_t)) ==
           0;
}

void settings_compare(struct settings *a, struct settings *b, settings_differ differs, void *arg)
{
    struct config_key one[MAX_KEYS], two[MAX_KEYS];
    const size_t count = name_keys(a, one);
    (void)name_keys(b, two);
    for (size_t i = 0; i < count; i++) {
        if (!is_same(&one[i], &two[i])) {
            differs(arg, one[i].section, one[i].key);
        }
    }
}

void settings_tls_path(const struct settings *s, const char *name, char *out, size_t size)
{
    (void)snprintf(out, size, "%s/%s", s->tls, name);
}
