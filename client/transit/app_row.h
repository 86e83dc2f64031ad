/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of `app list --transit`, which the command line and the gateway both build. */
#ifndef RINGKEEP_CLIENT_TRANSIT_APP_ROW_H
#define RINGKEEP_CLIENT_TRANSIT_APP_ROW_H

#include <jansson.h>

#include "base/err.h"

/* Adds the row of an AppRole role to `rows`, which stay sorted by name. Skips a role that is NULL,
 * or was not made by `app add`. */
enum err transit_row_add(json_t *rows, const char *name, const json_t *role) MUST_USE;

#endif
