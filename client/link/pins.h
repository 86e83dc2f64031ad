/* SPDX-License-Identifier: Apache-2.0 */
/* The file login.state holds the login key and core identities that this client pins
 * (docs/internals/formats.md 3). The client's registration provides the first version. */
#ifndef RINGKEEP_CLIENT_LINK_PINS_H
#define RINGKEEP_CLIENT_LINK_PINS_H

#include "proto/client_files.h"

/* Loads the pins. Fails with ERR_NOTFOUND, ERR_MALFORMED, or ERR_REFUSED if others can write the
 * file or its owner is not this user, root or the directory's owner. */
enum err client_pins_load(const char *path, struct envelope_pinned *out) MUST_USE;
/* Saves the pins atomically with mode 0600, unless another process has saved newer ones. */
enum err client_pins_save(const char *path, const struct envelope_pinned *p) MUST_USE;
/* True if a has an older login key or membership list than b. */
bool client_pins_older(const struct envelope_pinned *a, const struct envelope_pinned *b);
/* Raises the pinned cryptographic suite level to `suite`. It is never lowered. */
void client_pins_raise(struct envelope_pinned *p, uint8_t suite);

#endif
