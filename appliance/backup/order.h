/* SPDX-License-Identifier: Apache-2.0 */
/* The order of a cluster's backups, which does not rely on a correct clock. Any thread. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_ORDER_H
#define RINGKEEP_APPLIANCE_BACKUP_ORDER_H

#include "appliance/backup/internal.h"

/* The name of a backup in the directory that holds a later state of the same cluster, or "". */
void backup_find_newer(const struct settings *s,
                       const struct backup_head *than,
                       uint64_t now_s,
                       char out[BACKUP_NAME]);

#endif
