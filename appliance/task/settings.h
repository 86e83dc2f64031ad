/* SPDX-License-Identifier: Apache-2.0 */
/* The parsed contents of ringkeepd.conf (docs/reference/configuration.md), which is read at startup
 * and on SIGHUP (reload.h). */
#ifndef RINGKEEP_APPLIANCE_TASK_SETTINGS_H
#define RINGKEEP_APPLIANCE_TASK_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "appliance/limits.h"
#include "base/err.h"

#define SETTINGS_PATH 512u

struct settings_console {
    char listen[LIMIT_ADDRESS];  /* plain HTTP on loopback; if empty, only [rest] listen */
    char url[SETTINGS_PATH];     /* the URL that browsers use; derived if empty */
    char command[SETTINGS_PATH]; /* path of `ringkeep`; if empty, found near the daemon */
    uint64_t idle_s, session_s;
    char issuer[SETTINGS_PATH], client_id[SETTINGS_PATH]; /* empty without OpenID Connect */
    char secret_file[SETTINGS_PATH], ca[SETTINGS_PATH], claim[LIMIT_NAME];
};

struct settings {
    char name[LIMIT_NAME + 1];
    char client[LIMIT_ADDRESS], peer[LIMIT_ADDRESS], admin[LIMIT_ADDRESS]; /* advertised */
    char bind_client[LIMIT_ADDRESS], bind_peer[LIMIT_ADDRESS], bind_admin[LIMIT_ADDRESS];
    char store[SETTINGS_PATH], raft[SETTINGS_PATH], tls[SETTINGS_PATH], socket[SETTINGS_PATH];
    uint64_t election_ms, heartbeat_ms;
    uint64_t snapshot_threshold, snapshot_trailing, transfer_rate, disk_floor;
    char level[16];
    bool json;
    char monitoring_listen[LIMIT_ADDRESS]; /* empty if monitoring is off */
    char monitoring_token[SETTINGS_PATH], monitoring_clients[SETTINGS_PATH];
    bool monitoring_keyrings;
    char rest_listen[LIMIT_ADDRESS]; /* empty if REST is off */
    char rest_names[LIMIT_CERT_NAMES_TEXT];
    char rest_certificate[SETTINGS_PATH], rest_key[SETTINGS_PATH]; /* default is tls/server.crt */
    struct settings_console console;
    char audit[SETTINGS_PATH]; /* directory of the exported audit log */
    uint64_t audit_rotate_size, audit_rotate_hours;
    uint64_t audit_keep_days; /* 0: retention is off */
    char backup_directory[SETTINGS_PATH];
    uint64_t backup_every_h, backup_keep; /* an interval of 0: none is set */
    bool backup_off;                      /* the file sets the interval to 0 */
};

/* Reads and validates the file over the defaults. On failure, `error` describes the problem. */
enum err settings_read(const char *path,
                       struct settings *out,
                       char *error,
                       size_t error_size) MUST_USE;
/* Called by settings_compare for each key whose value differs. */
typedef void (*settings_differ)(void *arg, const char *section, const char *key);
void settings_compare(struct settings *a, struct settings *b, settings_differ differs, void *arg);
/* Builds the path of a file in the TLS directory. SETTINGS_PATH + 64 bytes are enough. */
void settings_tls_path(const struct settings *s, const char *name, char *out, size_t size);

/* The names of the server certificate: the host of [member] client, then [rest] names. */
struct settings_names {
    char host[LIMIT_CERT_NAMES][LIMIT_HOST_NAME + 1];
    unsigned count;
    char list[LIMIT_CERT_NAMES_TEXT]; /* "DNS:name,IP:address", as the core takes them */
};
/* Collects the server certificate's names. On ERR_CONFIG, `error` describes the problem. */
enum err settings_names(const struct settings *s,
                        struct settings_names *out,
                        char *error,
                        size_t size) MUST_USE;

/* True if other machines cannot connect to this "host:port". False for an invalid address. */
bool settings_is_local(const char *address);

#endif
