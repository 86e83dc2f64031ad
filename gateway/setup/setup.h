/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep-gateway setup` writes a gateway's files (files.c) and starts it (start.c). Each step
 * keeps what exists, so a repeated setup resumes. Every function logs why it fails. */
#ifndef RINGKEEP_GATEWAY_SETUP_SETUP_H
#define RINGKEEP_GATEWAY_SETUP_SETUP_H

#include <sys/types.h>

#include "gateway/common/config.h"

/* The gateway with this configuration is the system's service. Any other keeps all its files beside
 * its configuration, and runs as the user who starts it. */
#define SERVICE_CONFIG "/etc/ringkeep-gateway/gateway.conf"
#define SERVICE_NAME "ringkeep-gateway" /* of the program, the user and the unit */
#define SERVICE_STATE "/var/lib/ringkeep-gateway"
#define SERVICE_LOGS "/var/log/ringkeep-gateway"
#define SERVICE_RUN "/run/ringkeep-gateway"

struct setup_options {
    const char *address, *monitoring, *keyring, *name, *client, *pin_file; /* NULL if not given */
    const char *kit, *tokens;
    bool no_start, restore;
    const char *passed[LIMIT_SETUP_ARGUMENTS]; /* further arguments of `ringkeep app add` */
    size_t passed_count;
};

/* Creates the configuration, unless it exists, with its certificate, keyring and client. Then reads
 * it into `out`, which must be zeroed. */
enum err setup_files(const char *config_path,
                     const struct setup_options *o,
                     struct gateway_config *out) MUST_USE;
/* Starts the gateway, unless it runs, and waits until it serves. May give up root. */
enum err setup_start(const char *config_path, const struct gateway_config *config) MUST_USE;

/* Makes root the service's user if this is the service's configuration. A client writes files, and
 * the service could not read root's. Call it before any thread starts. */
enum err setup_become_service(const char *config_path) MUST_USE;
/* Runs a program to its end, and returns whether it succeeded. Its standard output is discarded. */
bool setup_run(const char *const *argv);

/* -- what files.c and kit.c share. Only ERR_CONFIG and ERR_REFUSED are logged already. -- */
struct setup_plan {
    const struct setup_options *o;
    const char *config_path, *keyring;
    const char *name;  /* of the client */
    const char *state; /* the client's directory is beside this path */
    bool service;
    uid_t user; /* of the service */
    gid_t group;
    char host[LIMIT_ADDRESS], url[GATEWAY_URL], listen[GATEWAY_URL], monitoring[GATEWAY_URL];
    char client[PATH_MAX], pin_file[PATH_MAX]; /* as the configuration names them */
};

/* Copies a file, but never replaces one with other content, which may be the only copy. */
enum err setup_copy(const char *from, const char *to, const char *what) MUST_USE;
/* Lets the service read a file, but not change it. */
enum err setup_share(const struct setup_plan *p, const char *path, mode_t mode) MUST_USE;
enum err setup_make_state(const struct setup_plan *p) MUST_USE; /* the service's directory */
/* Completes the directory of a client of which only the key is left. */
enum err setup_register_again(const struct setup_plan *p,
                              const struct gateway_mount_config *m) MUST_USE;

enum err setup_kit_check(const struct setup_plan *p) MUST_USE;
enum err setup_kit_save(const struct setup_plan *p, const struct gateway_config *c) MUST_USE;
/* Copies the kit's configuration to `path`. */
enum err setup_kit_config(const struct setup_plan *p, const char *path) MUST_USE;
/* Puts back the files that the configuration names. */
enum err setup_kit_restore(const struct setup_plan *p, const struct gateway_config *c) MUST_USE;

#endif
