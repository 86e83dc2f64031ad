/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeepd --check PATH [--json]` checks a configuration file, or the directory of a stopped
 * member (ringkeepd.conf, store, log and core). It changes nothing. */
#ifndef RINGKEEP_APPLIANCE_CHECK_H
#define RINGKEEP_APPLIANCE_CHECK_H

#include <stdbool.h>

/* Writes to standard output. Returns the exit code: 0 consistent; 1 damaged; 2 invalid
 * configuration or owners; 3 the member is running or a directory is unreadable; 5 no member at
 * path. */
int check_main(const char *path, bool json);

/* Whether anyone can write to path, and could thereby control the member. A sticky directory such
 * as /tmp does not count, nor does a missing file, which is reported where it is read. */
bool check_is_world_writable(const char *path);
#define CHECK_WRITABLE "it is world-writable: run chmod o-w"

#endif
