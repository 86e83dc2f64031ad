/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeepd --check DIR [--json]`: the folders of a member that does not run (DIR/store,
 * DIR/raft, DIR/core), read and not changed. */
#ifndef RINGKEEP_APPLIANCE_CHECK_H
#define RINGKEEP_APPLIANCE_CHECK_H

#include <stdbool.h>

/* Exit code: 0 sound; 1 damaged; 3 the member runs, or a folder cannot be read; 5 there is
 * no member in DIR. Writes to standard output. */
int check_main(const char *dir, bool json);

#endif
