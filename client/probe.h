/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a long-running client find a lost login or an expiring certificate before a request does.
 * Both take a real keyring, not an HA group. Thread-safe. */
#ifndef RINGKEEP_CLIENT_PROBE_H
#define RINGKEEP_CLIENT_PROBE_H

#include "client/ringkeep.h"

/* Presents the login to a core. If that has ended it, ringkeep_logged_in becomes false. */
void client_probe_login(struct ringkeep_client *c,
                        const uint8_t keyring_id[16],
                        uint64_t timeout_ms);
/* Returns the Unix time at which the client's certificate expires, or INT64_MAX if unreadable. */
int64_t client_probe_certificate(struct ringkeep_client *c, const uint8_t keyring_id[16]);

#endif
