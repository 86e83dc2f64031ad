/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that only client/ uses. Shared ones are in base/limits.h. This file is not in client/
 * itself, where it would hide <limits.h> from applications that compile with -Iclient. */
#ifndef RINGKEEP_CLIENT_BASE_LIMITS_H
#define RINGKEEP_CLIENT_BASE_LIMITS_H

#include "base/limits.h"

/* Operations, names and accounts */
#define LIMIT_PROGRESS_MS 200u       /* between two redraws of the CLI's progress line */
#define LIMIT_SECRETS_FILE 65536u    /* bytes in the file of `ringkeep --secrets` */
#define LIMIT_MODULE_SESSIONS 65536u /* PKCS#11 sessions per application */
#define LIMIT_DIGEST_STATE 65536u    /* input of a digest whose state can be saved */
#define LIMIT_SHELL_LINE 4096u

/* The cluster */
#define LIMIT_CLUSTERS 10u            /* per client */
#define LIMIT_CLUSTER_SLOTS 10000000u /* PKCS#11 slot numbers per cluster */
#define LIMIT_ARCHIVES 100u           /* per Backup HSM */
#define LIMIT_KEY_PARTNERS 1024u      /* public keys and certificates of a key in `key set-id` */
#define LIMIT_ADOPT_SLOTS 4096u       /* of a foreign PKCS#11 library */
#define LIMIT_IDS_TOGETHER 64u        /* a client's writes that share a request id prefix */

/* Connections and queues */
#define LIMIT_HOST_ADDRESSES 16u  /* of one host name */
#define LIMIT_BALANCER_DIALS 8u   /* per round of a call, to find a member that serves it */
#define LIMIT_SEND_TOGETHER 8u    /* requests of an application's threads per write */
#define LIMIT_SEND_TOGETHER_MS 2u /* how long the first of them may wait */
#define LIMIT_SEND_LOOP_US 100u   /* a thread that calls again this soon, */
#define LIMIT_SEND_LOOP_CALLS 32u /* this many times, is expected to continue */
#define LIMIT_CLIENT_CATALOGUE (UINT64_C(2) << 30) /* a client's cache, per keyring */
#define LIMIT_NAMED_ATTEMPTS 1000u   /* conflicts that one change of a named key survives */
#define LIMIT_NAMED_PAUSE_MS 10u     /* longest pause after each */
#define LIMIT_NAMED_CONTEXT 1024u    /* bytes of a derived key's context */
#define LIMIT_CLI_RANDOM 1073741824u /* bytes of one `ringkeep random` */

/* Searching and resealing */
#define LIMIT_SEARCH_LOCAL 1024u  /* objects that the PKCS#11 module compares one by one */
#define LIMIT_LIST_BUFFERED 1024u /* rows that `key list --json` holds before it streams */

/* The core */
#define LIMIT_STC_OBJECTS 131072u     /* whose generation and handle a login remembers */
#define LIMIT_CONTROL_MS 120000u      /* for the launcher's reply */
#define LIMIT_GUESS_PATIENCE_MS 3000u /* the module waits out a delay up to this long */

/* Multifactor quorum authentication. */
#define LIMIT_PED_ROUNDS 4u      /* quorums that one command waits for */
#define LIMIT_PED_POLL_MS 1000u  /* longest pause between its checks */
#define LIMIT_PED_TOUCH_MS 60000 /* for a FIDO2 device */

/* The audit log (docs/operations/audit.md) */
#define LIMIT_AUDIT_ENCRYPTED ((size_t)1 << 30) /* bytes of one encrypted export */
#define LIMIT_AUDIT_UNSEALED 4096u /* search results that wait for the seal naming their member */
#define LIMIT_AUDIT_IDS 64u        /* ids that one name in a search may stand for */

/* Functionality modules. */
#define LIMIT_MODULE_FUEL 10000000u /* instructions per call, by default */
#define LIMIT_MODULE_MIB 16u        /* memory, by default */

/* Times, milliseconds */
#define LIMIT_NEXT_ADDRESS_MS 1000u /* a client's wait for TCP, if the name has more addresses */
#define LIMIT_SILENCE_MS 1000u      /* for a member's host to acknowledge a client's data */
#define LIMIT_PING_MS 200u          /* of silence before a ping, and before each new connection */
#define LIMIT_PING_TIMEOUT_MS 1200u /* for its reply, if another member can serve */
#define LIMIT_LOOKUP_MS 1000u       /* per name server, if another member can serve */
#define LIMIT_SLOT_EVENT_MS 5000u   /* polling interval of C_WaitForSlotEvent */
#define LIMIT_HEDGE_WRITE_MS 2000u  /* the same for a write, which is applied only once */
#define LIMIT_HEDGE_PERCENT 5u      /* hedged requests, as a share of all requests */
#define LIMIT_HEDGE_BURST 64u       /* hedged requests in one burst */
#define LIMIT_RETRY_PERCENT 10u     /* retries, as a share of all requests */
#define LIMIT_RETRY_BURST 256u
#define LIMIT_RETRY_PER_S 20u         /* retries allowed to a mostly idle client */
#define LIMIT_KEYGEN_TOTAL_MS 160000u /* minimum timeout of the client's entire call */

/* HA groups */
#define LIMIT_HA_GROUPS 16u /* per client */
#define LIMIT_HA_FILE 65536u
#define LIMIT_HA_SILENCE_MS 400u       /* before a key operation moves to another cluster */
#define LIMIT_HA_CHECK_MS 2000u        /* between health checks */
#define LIMIT_HA_RETRY_MS 30000u       /* between automatic synchronizations that fail */
#define LIMIT_HA_REFUSED_MS 600000u    /* between attempts to repair the same differences */
#define LIMIT_HA_SUPERVISED_MS 10000u  /* before calls take over the checks from a supervisor */
#define LIMIT_HA_COMPARE_MS 1000u      /* for each request of a routine comparison */
#define LIMIT_HA_LOOK_UPS 512u         /* in one comparison; beyond that it lists the members */
#define LIMIT_HA_CHECKPOINT_READS 128u /* objects compared before a new checkpoint is stored */
#define LIMIT_HA_GUARD_CACHE 256u      /* keys whose strictest members are remembered */
#define LIMIT_HA_FAILED_LOGINS 3u      /* that a group causes at a member with another password */
#define LIMIT_HA_BATCH 1024u           /* objects per cloning call */
#define LIMIT_HA_HANDLES 4194304u      /* objects that one process has seen in a group */

/* Backups (docs/internals/formats.md 10) */
#define LIMIT_SMK_SLOTS 100u                /* SMK backups per Backup HSM, as in Thales Luna 7 */
#define LIMIT_SMK_NAME 64u                  /* bytes in a slot's name */
#define LIMIT_BACKUP_COPY_FLOOR 1073741824u /* a temporary copy leaves this, or a tenth, free */

#endif
