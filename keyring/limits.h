/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that only keyring/ uses. Shared ones are in base/limits.h. */
#ifndef RINGKEEP_KEYRING_LIMITS_H
#define RINGKEEP_KEYRING_LIMITS_H

#include "base/limits.h"

/* Operations, names and accounts */
#define LIMIT_ACCOUNT_KEYS 16u  /* SSH keys, certificates and tokens per account */
#define LIMIT_ACCOUNT_ROLES 64u /* custom roles */

/* The cluster */
#define LIMIT_INVITES 64u
#define LIMIT_CLIENT_KEYS 100000u     /* clients, including revoked ones; part of the log format */
#define LIMIT_OUTCOME_WINDOW 1000000u /* indexes whose outcomes are remembered */
#define LIMIT_RESERVATIONS 64u
#define LIMIT_LOGIN_NOTES 64u     /* clients whose last login one command records */
#define LIMIT_OLD_LOGINS 1024u    /* clients with an old password that a member lists */
#define LIMIT_USES_REPORTED 1024u /* key uses in one command */

#define LIMIT_FINDINGS 128u       /* checks of the production checklist that the store remembers */
#define LIMIT_FINDING_REASON 128u /* bytes */

/* Connections and queues */
#define LIMIT_CHANGES 65536u /* changes per keyring that a member keeps for searches */

/* The store */
#define LIMIT_FINGERPRINT_JOURNAL 65536u /* changes for which earlier views stay verified */

/* Quorum approval (docs/operations/approvals.md) */
#define LIMIT_APPROVALS 256u          /* open requests in a cluster */
#define LIMIT_APPROVALS_PER_OWNER 32u /* open requests per client, or of all administrators */

/* The audit log (docs/operations/audit.md) */
#define LIMIT_AUDIT_KEPT_CORE 8u /* archived audit log heads per core */

/* SMK rollover (docs/internals/rollover.md) */
#define LIMIT_ROLLOVER_CENSUS 4096u /* objects counted per command; part of the log format */

/* Deleted objects (docs/internals/replication.md 17); part of the log format */
#define LIMIT_DELETED_QUOTAS 2u    /* size of a partition's space, as a multiple of its own */
#define LIMIT_RESET_DELETED 65536u /* deleted objects that C_InitToken removes in one command */

/* Backups (docs/internals/formats.md 10) */
#define LIMIT_DESTROYED 1000000u        /* tombstones that stop a restore of destroyed objects */
#define LIMIT_DESTROYED_INDEXED 100000u /* per indexing command; part of the log format */
#define LIMIT_PURGED 1000000u           /* purged ids that are remembered; part of the log format */
#define LIMIT_PURGED_VERSIONS 8192u     /* a purged key's last versions; part of the log format */

#endif
