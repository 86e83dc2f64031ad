/* SPDX-License-Identifier: Apache-2.0 */
/* The backups of the whole cluster, as this member's store shows them. Any thread. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_OVERVIEW_H
#define RINGKEEP_APPLIANCE_BACKUP_OVERVIEW_H

#include "appliance/backup/backup.h"

#define BACKUPS_NAMES (LIMIT_MEMBERS * (LIMIT_NAME + 2u))
#define BACKUPS_LOSS 512u

enum backups_drill {
    DRILL_NONE,
    DRILL_FAILED,
    DRILL_KIT_FAILED,  /* the last drill succeeded, but without the kit, which had failed before */
    DRILL_OUTDATED,    /* a password, a keyring or the recovery key is newer than the kit's test */
    DRILL_WITHOUT_KIT, /* or with an incomplete one */
    DRILL_PROVED_KIT,
};

struct backups_overview {
    bool known;                   /* false if the store has no cluster, or cannot be read */
    uint64_t every_h, keep;       /* the cluster's schedule, or 0 */
    unsigned scheduled;           /* members that take backups, by either kind of schedule */
    char takers[BACKUPS_NAMES];   /* their names */
    char with_own[BACKUPS_NAMES]; /* the names of those with a schedule of their own */
    uint64_t newest_s;            /* the newest backup, or 0 */
    char holders[BACKUPS_NAMES];  /* the members whose directories have it */
    const char *stopped;          /* why backups have stopped and what to do, or NULL */
    bool key_unproved; /* the recovery key has replaced another, and no drill has used its shares */
    enum backups_drill drill;
    uint64_t drill_s, drill_opened, drill_objects;
};
void backups_overview(const struct appliance *a, struct backups_overview *out);
/* Replaces the drill in `known` by the cluster's, if that has one. */
void backups_merge_drill(const struct backups_overview *o, struct backups_known *known);
/* Describes what the cluster loses with a member (loss.c). */
void backups_loss(const struct appliance *a,
                  const uint8_t member_id[ID_SIZE],
                  char out[BACKUPS_LOSS]);

#endif
