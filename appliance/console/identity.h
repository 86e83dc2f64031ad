/* SPDX-License-Identifier: Apache-2.0 */
/* The client identity with which a member's console uses keyrings. The PO registers, assigns and
 * revokes it like any other client. Its files are in `console` in the member's TLS directory. */
#ifndef RINGKEEP_APPLIANCE_CONSOLE_IDENTITY_H
#define RINGKEEP_APPLIANCE_CONSOLE_IDENTITY_H

#include "appliance/console/internal.h"

#define CONSOLE_CLIENT_PREFIX "console-"
#define CONSOLE_CLIENT_NAME CONSOLE_CLIENT_PREFIX "%.56s" /* formats the member's name */
#define CONSOLE_UNASSIGNED                                                                         \
    "the console's client may not use this keyring: register it, and assign the keyring to it"

/* Whether the client is registered, unrevoked and assigned the keyring. Sets `hash`. Any thread. */
bool console_identity_has(const struct appliance *a,
                          const struct store_view *view,
                          const uint8_t keyring_id[ID_SIZE],
                          uint8_t hash[X509_SPKI_HASH]);
/* Updates the client's files from the store and from a `challenge` reply, which it modifies. */
enum err console_identity_refresh(const struct appliance *a, json_t *challenge) MUST_USE;

/* The path of one of the client's files. */
const char *console_identity_path(const struct appliance *a,
                                  const char *name,
                                  char out[CONSOLE_PATH]);
struct Ringkeep__ClientRow;
enum err console_identity_row(const struct appliance *a,
                              const struct store_view *view,
                              uint8_t hash[X509_SPKI_HASH],
                              struct Ringkeep__ClientRow **row) MUST_USE;

#endif
