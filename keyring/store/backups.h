/* SPDX-License-Identifier: Apache-2.0 */
/* What the store knows about the cluster's backups. Any thread. */
#ifndef RINGKEEP_KEYRING_STORE_BACKUPS_H
#define RINGKEEP_KEYRING_STORE_BACKUPS_H

#include <stdbool.h>
#include <stdint.h>

struct Ringkeep__BackupSetting;
struct Ringkeep__ClusterRow;
struct Ringkeep__MemberRow;

/* Never NULL: a cluster that has noted nothing has an empty row. */
const struct Ringkeep__BackupsRow *backups_of(const struct Ringkeep__ClusterRow *cluster);

const struct Ringkeep__MemberBackups *backups_of_member(const struct Ringkeep__MemberRow *member);

/* Either may be NULL. */
bool backups_same_setting(const struct Ringkeep__BackupSetting *a,
                          const struct Ringkeep__BackupSetting *b);

/* The interval of the cluster's schedule, or 0. */
uint32_t backups_interval_h(const struct Ringkeep__BackupsRow *backups);

#define BACKUPS_DAILY_H 24u /* the schedule that a recovery key starts */
#define BACKUPS_KEPT 14u
#define BACKUPS_KEPT_MAX 1024u /* of a merged schedule; logged commands depend on this value */

/* A drill's secrets_version is that of the backup against which the recovery kit was last tried, or
 * one of these. */
#define BACKUPS_KIT_UNTRIED UINT64_MAX      /* in a note: this drill did not try the kit */
#define BACKUPS_KIT_FAILED (UINT64_MAX - 1) /* in the store: the kit did not work */

#endif
