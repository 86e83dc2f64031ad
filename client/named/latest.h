/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a named key for a caller that must not miss a rotation. */
#ifndef RINGKEEP_CLIENT_NAMED_LATEST_H
#define RINGKEEP_CLIENT_NAMED_LATEST_H

#include "client/named/key.h"

/* Like ringkeep_named_get, but the key has every version that was acknowledged to anyone before the
 * call. That needs a majority, and in an HA group every keyring: any of them may be the only one
 * that has a version. ERR_BEHIND if the group cannot serve that version. */
enum err named_get_latest(const struct record_store *s,
                          const char *name,
                          struct ringkeep_named **out) MUST_USE;

#endif
