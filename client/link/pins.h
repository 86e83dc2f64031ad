/* SPDX-License-Identifier: Apache-2.0 */
/* login.state: the login key and the identities that this client pins
 * (docs/internals/formats.md 3), first from its registration. */
#ifndef RINGKEEP_CLIENT_LINK_PINS_H
#define RINGKEEP_CLIENT_LINK_PINS_H

#include "proto/client_files.h"

/* ERR_NOTFOUND, ERR_MALFORMED. ERR_REFUSED: others can write the file, or its owner is not this
 * user, root or the directory's owner. */
enum err client_pins_load(const char *path, struct envelope_pinned *out) MUST_USE;
/* 0600, all or nothing. Leaves a newer file of another process. */
enum err client_pins_save(const char *path, const struct envelope_pinned *p) MUST_USE;
/* True if a has an older login key or membership list than b. */
bool client_pins_older(const struct envelope_pinned *a, const struct envelope_pinned *b);
/* The pinned suite level never falls. */
void client_pins_raise(struct envelope_pinned *p, uint8_t suite);

#endif
