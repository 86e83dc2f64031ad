/* SPDX-License-Identifier: Apache-2.0 */
/* What the store knows about the cluster's backups. Any thread. */
#ifndef RINGKEEP_KEYRING_STORE_BACKUPS_H
#define RINGKEEP_KEYRING_STORE_BACKUPS_H

#include "command.pb-c.h"

#define COMMAND_WITH_BACKUP_NOTES 9u /* first command version with BackupNote and new_password */

/* Never NULL: a cluster that has noted nothing has an empty row. */
static inline const Ringkeep__BackupsRow *backups_of(const Ringkeep__ClusterRow *cluster)
{
    static const Ringkeep__BackupsRow none = RINGKEEP__BACKUPS_ROW__INIT;
    return cluster->backups != NULL ? cluster->backups : &none;
}

static inline const Ringkeep__MemberBackups *backups_of_member(const Ringkeep__MemberRow *member)
{
    static const Ringkeep__MemberBackups none = RINGKEEP__MEMBER_BACKUPS__INIT;
    return member->backups != NULL ? member->backups : &none;
}

/* The interval of the cluster's schedule, or 0. */
static inline uint32_t backups_interval_h(const Ringkeep__BackupsRow *backups)
{
    return backups->schedule != NULL ? backups->schedule->every_h : 0;
}

#endif
