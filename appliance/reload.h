/* SPDX-License-Identifier: Apache-2.0 */
/* Reloads ringkeepd.conf while the daemon runs. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_RELOAD_H
#define RINGKEEP_APPLIANCE_RELOAD_H

#include "appliance/task/appliance.h"

/* Applies reloadable settings to `now`, which is a->settings, and logs those that need a restart.
 * An invalid file changes nothing. */
void reload_settings(struct appliance *a, struct settings *now, const char *path);

#endif
