/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeepd --check PATH [--json]`: a configuration file, or the directory of a member that does
 * not run (its ringkeepd.conf, store, log and core), read and not changed. */
#ifndef RINGKEEP_APPLIANCE_CHECK_H
#define RINGKEEP_APPLIANCE_CHECK_H

#include <stdbool.h>

/* Exit code: 0 sound; 1 damaged; 2 the configuration is not valid; 3 the member runs, or a folder
 * cannot be read; 5 there is no member at path. Writes to standard output. */
int check_main(const char *path, bool json);

/* Whoever can write the configuration or a directory controls the member. A sticky directory such
 * as /tmp does not count, nor does a missing file, which is reported where it is read. */
bool check_is_world_writable(const char *path);
#define CHECK_WRITABLE "it is world-writable: run chmod o-w"

#endif
