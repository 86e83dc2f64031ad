/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the optional rows about backups. */
#include "keyring/store/backups.h"

#include "command.pb-c.h"

const Ringkeep__BackupsRow *backups_of(const Ringkeep__ClusterRow *cluster)
{
    static const Ringkeep__BackupsRow none = RINGKEEP__BACKUPS_ROW__INIT;
    return cluster->backups != NULL ? cluster->backups : &none;
}

const Ringkeep__MemberBackups *backups_of_member(const Ringkeep__MemberRow *member)
{
    static const Ringkeep__MemberBackups none = RINGKEEP__MEMBER_BACKUPS__INIT;
    return member->backups != NULL ? member->backups : &none;
}

bool backups_same_setting(const Ringkeep__BackupSetting *a, const Ringkeep__BackupSetting *b)
{
    if (a == NULL || b == NULL) {
        return a == b;
    }
    return a->has_every_h == b->has_every_h && a->every_h == b->every_h && a->keep == b->keep;
}

uint32_t backups_interval_h(const Ringkeep__BackupsRow *backups)
{
    return backups->schedule != NULL ? backups->schedule->every_h : 0;
}
