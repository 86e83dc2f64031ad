/* SPDX-License-Identifier: Apache-2.0 */
/* The gateway's side of `ringkeep app ... --transit`. An application is an AppRole role whose field
 * `application` names a mount and a key, together with the policy app-NAME. Like `root-token`, this
 * needs the gateway's files, and neither a token nor a running gateway. */
#ifndef RINGKEEP_GATEWAY_SETUP_APPLICATION_H
#define RINGKEEP_GATEWAY_SETUP_APPLICATION_H

#include "gateway/gateway.h"

/* Reads one JSON request from standard input, and writes the reply to standard output.
 *
 * Request: `command` (add, list, show or remove), `name` and `dry_run`. For add also `keyring`,
 * `key`, `type`, `key_size` and `files`, which has the credentials that the application holds, by
 * file name. Reply: the command's JSON answer, or `error` (an enum err) and `message`. For add,
 * `files` has the application's credentials and CA certificate. */
enum err application_command(struct gateway *g) MUST_USE;

#endif
