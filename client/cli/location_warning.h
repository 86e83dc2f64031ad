/* SPDX-License-Identifier: Apache-2.0 */
/* Warns if a backup, the shares or a blob are written where they would not survive. */
#ifndef RINGKEEP_CLIENT_CLI_LOCATION_WARNING_H
#define RINGKEEP_CLIENT_CLI_LOCATION_WARNING_H

#include "client/cli/internal.h"

/* Warns if this output, which may be NULL, is in memory or on a medium that is not mounted. */
void output_warn_of_location(struct cli *s, const char *path);
/* For the only copy of a key, which is not safe below /tmp either. Completes "The file is ..", or
 * returns NULL if nothing speaks against the path. */
const char *output_location_risk(const char *path);

#endif
