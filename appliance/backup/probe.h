/* SPDX-License-Identifier: Apache-2.0 */
/* Tries this member's backup directory for the production checklist: reads the newest backup, and
 * creates a file. Loop thread; the directory thread does the I/O. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_PROBE_H
#define RINGKEEP_APPLIANCE_BACKUP_PROBE_H

#include "appliance/backup/backup.h"

enum backup_newest {
    NEWEST_NONE,
    NEWEST_GONE, /* there is none, although the member has seen one and not deleted it */
    NEWEST_DAMAGED,
    NEWEST_BEING_READ, /* it is large; its signature is good, and no damage was found so far */
    NEWEST_INTACT,
};

struct backup_probed {
    uint64_t began_ms;   /* of the last probe that has ended, or 0 */
    uint64_t running_ms; /* when the one that is running began, or 0 */
    enum backup_newest newest;
    char name[64];
    uint64_t made_s, recovery_version;
    enum err space;  /* from backup_free_space, for a file like the newest */
    int write_errno; /* 0 if a file could be created */
};

/* Starts a probe unless one is running. Both accept NULL. */
void backups_probe(struct backups *b);
struct backup_probed backups_probed(const struct backups *b);

#endif
