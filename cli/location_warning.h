/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the only copy of something from being written where it would not survive. */
#ifndef RINGKEEP_CLI_LOCATION_WARNING_H
#define RINGKEEP_CLI_LOCATION_WARNING_H

#include "cli/internal.h"

/* Refuses an output in memory or on a medium that is not mounted, unless the member's data is as
 * temporary. */
enum err output_check_location(struct cli *s, const char *path) MUST_USE;
/* For the only copy of a key, which is not safe below /tmp either. Completes "The file is ..", or
 * returns NULL if nothing speaks against the path. */
const char *output_location_risk(const char *path);

#endif
