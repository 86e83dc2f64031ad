/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a client directory, which the CLI and the web console write. login.state holds:
 *   "RKLS", u8 format 1, u8 zero, u8 suite level (twice), login public key 32,
 *   u64 login key version, identity list (16 + 48 n bytes) */
#ifndef RINGKEEP_PROTO_CLIENT_FILES_H
#define RINGKEEP_PROTO_CLIENT_FILES_H

#include "proto/envelope.h"

#define CLIENT_SLOTS_SUFFIX ".slots" /* follows the path of the state file */
#define CLIENT_HA_SUFFIX ".ha"       /* follows the path of the configuration */

#define CLIENT_PINS_HEAD 48u
#define CLIENT_PINS_MAX (CLIENT_PINS_HEAD + ENVELOPE_IDENTITIES_MAX)

size_t client_pins_encode(const struct envelope_pinned *p, uint8_t out[CLIENT_PINS_MAX]);
enum err client_pins_decode(struct bytes in, struct envelope_pinned *out) MUST_USE;
/* Builds a new client's pins from the login key statement (l) and the identity list (i). */
enum err client_pins_first(struct bytes l, struct bytes i, struct envelope_pinned *out) MUST_USE;

/* Formats the part of ringkeep.conf that precedes the `member` lines. */
#define CLIENT_CONFIG_HEAD 512u
void client_config_head(const uint8_t cluster_id[ID_SIZE], bool stc, char out[CLIENT_CONFIG_HEAD]);

/* The web console sets this environment variable to tell the CLI what its standard input is: a
 * connection to the admin listener, or a login's secret followed by its ticket. */
#define CLIENT_STDIN "RINGKEEP_STDIN"
#define CLIENT_STDIN_ADMIN "admin"
#define CLIENT_STDIN_TICKET "ticket"

#endif
