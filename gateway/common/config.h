/* SPDX-License-Identifier: Apache-2.0 */
/* The gateway's configuration file (docs/reference/gateway.md). Relative paths are resolved
 * against its directory. */
#ifndef RINGKEEP_GATEWAY_COMMON_CONFIG_H
#define RINGKEEP_GATEWAY_COMMON_CONFIG_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "gateway/limits.h"
#include "http/limits.h"

#define GATEWAY_CLIENT_PREFIX "gateway-" /* of the client that `setup` registers */

#define GATEWAY_PATH 1024u
#define GATEWAY_NAME 65u
#define GATEWAY_URL (LIMIT_ADDRESS + 24u)
#define GATEWAY_USUAL_MOUNT "transit" /* which Vault's clients assume */
#define GATEWAY_CA_FILE "ca.crt"      /* beside the configuration: what applications must trust */
/* Follows the configuration's path in that of the settings for KMIP applications. */
#define GATEWAY_KMIP_SUFFIX ".kmip"
#define GATEWAY_KMIP_MOUNT "kmip" /* the name of that file's own mount, and its usual keyring */

struct gateway_mount_config {
    char name[GATEWAY_NAME], keyring[GATEWAY_NAME], role_name[8];
    char client[GATEWAY_PATH], pin_file[GATEWAY_PATH];
    unsigned role;
};

struct gateway_proxy_config {
    char lines[LIMIT_PROXY_RANGES][LIMIT_ADDRESS];
    size_t count;
};

struct gateway_kms_config {
    char socket[GATEWAY_PATH], group[GATEWAY_NAME], mount[GATEWAY_NAME], key[256];
};

struct gateway_kmip_config {
    struct gateway_proxy_config proxies;
    char listen[LIMIT_ADDRESS], mount[GATEWAY_NAME];
    char certificate[GATEWAY_PATH], key[GATEWAY_PATH], clients[GATEWAY_PATH];
    char allow[LIMIT_KMIP_CLIENTS][LIMIT_ADDRESS];
    size_t allow_count;
    bool export_keys, export_private_keys, accept_unreadable, isolate_clients, all_attributes;
    size_t isolation_stated; /* 0 if isolate_clients has its default */
    /* The clients are those of `ringkeep app add --kmip`, and only then are the texts set. */
    bool applications;
    char name[GATEWAY_NAME], address[LIMIT_ADDRESS], ca[GATEWAY_PATH];
};

struct gateway_config {
    char client[GATEWAY_PATH], access_log[GATEWAY_PATH];
    char monitoring[LIMIT_ADDRESS];
    struct {
        char listen[LIMIT_ADDRESS], certificate[GATEWAY_PATH], key[GATEWAY_PATH];
        char url[GATEWAY_URL];              /* may be empty; see gateway_url */
        char auth_mount[GATEWAY_NAME];      /* the mount that stores tokens, policies and roles */
        char service_account[GATEWAY_PATH]; /* the directory of a pod's token and ca.crt */
        struct gateway_proxy_config proxies, forwarders;
        uint64_t memory_mib, connections;
    } transit;
    struct gateway_kms_config kms;
    struct gateway_kmip_config kmip;
    struct gateway_mount_config mounts[LIMIT_GATEWAY_MOUNTS];
    size_t mount_count;
    size_t transit_mounts; /* the first ones; the transit API does not serve KMIP's own mount */
    bool auth_mount_implied;
};

/* Validates transit names that are joined by single slashes. */
bool gateway_is_path(const char *path);
/* Whether `path` is `prefix`, or continues it with a slash. */
bool gateway_is_within(const char *path, const char *prefix);

/* Composes the path of `name` in the directory of `file`, and returns `out`. */
const char *gateway_beside(const char *file, const char *name, char out[PATH_MAX]);
/* Returns the address, or `out` with 127.0.0.1 in place of localhost. */
const char *gateway_numeric(const char *address, char out[LIMIT_ADDRESS]);
/* Whether the host stands for all addresses of this machine. */
bool gateway_is_wildcard(const char *host);
/* Returns the URL at which applications reach the transit API. */
const char *gateway_url(const struct gateway_config *c, char out[GATEWAY_URL]);
bool gateway_config_mounts(const struct gateway_config *c, const char *keyring);
/* Finds the host and port of an HTTPS URL. Returns false if it has no valid ones. */
bool gateway_url_split(const char *url, char host[LIMIT_ADDRESS], unsigned *port);

/* Reads the file into `out`, which must be zeroed. Logs the cause of a failure. */
enum err gateway_config_read(const char *path, struct gateway_config *out) MUST_USE;
/* Adds the settings for KMIP applications, if that file exists. gateway_config_read does so too. */
enum err gateway_config_read_kmip(const char *config_path, struct gateway_config *c) MUST_USE;

#endif
