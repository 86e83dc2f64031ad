/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a long-running client find a lost login or an expiring certificate before a request does.
 * Each function takes a keyring or an HA group. Thread-safe. */
#ifndef RINGKEEP_CLIENT_PROBE_H
#define RINGKEEP_CLIENT_PROBE_H

#include "base/err.h"
#include "client/include/ringkeep_blobs.h"
#include "client/include/ringkeep_ha.h"

/* Has a core confirm each keyring's ticket, so that client_login_status is current. */
enum err client_probe_login(struct ringkeep_client *c,
                            const uint8_t keyring_id[16],
                            uint64_t timeout_ms) MUST_USE;

struct client_health {
    struct ringkeep_policies policies; /* valid after a successful check */
    unsigned member_count;             /* 0 unless it is a group with a login */
    struct {
        const char *name;
        const char *problem; /* NULL if the member is reachable and current */
    } member[RINGKEEP_HA_MEMBERS];
};
/* Logs in if that is due, and returns ERR_OK if the keyring then serves. Unless probe_ms is 0, a
 * core first gets that long to confirm the ticket. Also runs a group's recovery, so that no call
 * has to. */
enum err client_check_keyring(struct ringkeep_client *c,
                              const uint8_t keyring_id[16],
                              uint64_t probe_ms,
                              struct client_health *out) MUST_USE;
/* Returns the Unix time at which the first client certificate expires, or INT64_MAX if unreadable.
 */
int64_t client_probe_certificate(struct ringkeep_client *c, const uint8_t keyring_id[16]);

/* Returns the real keyring that stores credentials: of a group, the first one. */
struct ringkeep_keyring client_first_keyring(struct ringkeep_client *c,
                                             const uint8_t keyring_id[16]);

#endif
