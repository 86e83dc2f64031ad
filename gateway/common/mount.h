/* SPDX-License-Identifier: Apache-2.0 */
/* A mount is a keyring with a login. A periodic check logs in and keeps the ticket alive, so the
 * gateway can start before the cluster. A request that finds the login ended waits for the next
 * one. */
#ifndef RINGKEEP_GATEWAY_COMMON_MOUNT_H
#define RINGKEEP_GATEWAY_COMMON_MOUNT_H

#include <stdatomic.h>

#include "base/bytes.h"
#include "client/link/relogin.h"
#include "client/include/ringkeep_ha.h"
#include "gateway/common/config.h"

struct gateway_mount {
    const struct gateway_mount_config *config;
    struct ringkeep_client *client; /* thread-safe */
    atomic_bool opened;             /* keyring_id and queue are set, and never change again */
    uint8_t keyring_id[ID_SIZE];
    struct ringkeep_queue *queue;  /* belongs to the transit scheduler */
    struct callers *callers;       /* caller.h; NULL unless the gateway serves */
    atomic_bool healthy;           /* the last check succeeded */
    atomic_bool checked;           /* the first check has ended */
    _Atomic int64_t certificate_s; /* when the client's certificate expires; 0 if unknown */
    atomic_bool fips, signs_sha1;  /* the keyring's policies */
    struct client_password_file password;
    struct uv_async_s *_Atomic check_now; /* starts the periodic check, or NULL */
    /* Only the thread in gateway_mount_check uses these fields. */
    enum err last_error;
    unsigned checks;
    bool renewable;                     /* the keyring allows ticket refreshes */
    bool degraded[RINGKEEP_HA_MEMBERS]; /* HA group members that are unreachable or behind */
};

/* Reads the client's configuration and checks the password file. Logs why it fails. */
enum err gateway_mount_open(struct gateway_mount *m,
                            const struct gateway_mount_config *config) MUST_USE;
/* Logs in if necessary and updates `healthy`. Blocks; one thread at a time. Logs changes. */
enum err gateway_mount_check(struct gateway_mount *m);
/* Does the same for the command `check`, which tries a refused password file only once. */
enum err gateway_mount_try(struct gateway_mount *m);

#endif
