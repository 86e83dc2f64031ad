/* SPDX-License-Identifier: Apache-2.0 */
/* The rows of `app list --transit`, which the command line and the gateway both build. */
#ifndef RINGKEEP_CLIENT_TRANSIT_APP_ROW_H
#define RINGKEEP_CLIENT_TRANSIT_APP_ROW_H

#include <jansson.h>

#include "client/named/record.h"

/* Adds a row for each AppRole role that `app add` has made to `rows`, which stay sorted by name.
 * Only its sealed value shows that a role is an application's, so this reads them all. */
enum err transit_rows_read(const struct record_store *s, json_t *rows) MUST_USE;

#endif
