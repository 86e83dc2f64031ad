/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep-gateway setup` writes a gateway's files (files.c) and starts it (start.c). Each step
 * keeps what exists, so a repeated setup resumes. Every function logs why it fails. */
#ifndef RINGKEEP_GATEWAY_SETUP_SETUP_H
#define RINGKEEP_GATEWAY_SETUP_SETUP_H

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
    bool no_start;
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

#endif
