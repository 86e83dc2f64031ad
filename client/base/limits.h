/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that only client/ and cli/ use. Shared ones are in base/limits.h. */
#ifndef RINGKEEP_CLIENT_BASE_LIMITS_H
#define RINGKEEP_CLIENT_BASE_LIMITS_H

#include "base/limits.h"

/* Operations, names and accounts */
#define LIMIT_APP_LOCK_MS 60000u     /* wait for another `app add` in the same directory */
#define LIMIT_PROGRESS_MS 200u       /* interval between redraws of the CLI's progress line */
#define LIMIT_SECRETS_FILE 65536u    /* bytes in the file of `ringkeep --secrets` */
#define LIMIT_MODULE_SESSIONS 65536u /* PKCS#11 sessions per application */
#define LIMIT_DIGEST_STATE 65536u    /* input bytes up to which a digest's state can be saved */
#define LIMIT_SPARE_KEYS 32u     /* session keys that the PKCS#11 module generates in one batch */
#define LIMIT_SPARE_SERIES 64u   /* such batches that a slot keeps, for threads and templates */
#define LIMIT_SPARE_PAUSE_MS 50u /* a longer pause between the calls drops the spare keys */
#define LIMIT_SHELL_LINE 4096u
#define LIMIT_DOCTOR_GROUPS 1024 /* root's groups that `client doctor` can restore */

/* The cluster */
#define LIMIT_CLUSTERS 10u            /* clusters per client */
#define LIMIT_CLUSTER_SLOTS 10000000u /* PKCS#11 slot numbers per cluster */
#define LIMIT_ARCHIVES 100u           /* partition archives per Backup HSM */
#define LIMIT_KEY_PARTNERS 1024u      /* public keys and certificates of a key in `key set-id` */
#define LIMIT_ADOPT_SLOTS 4096u       /* slots read from another PKCS#11 library */
#define LIMIT_IDS_TOGETHER 64u        /* a client's writes that share a request id prefix */

/* Connections and queues */
#define LIMIT_HOST_ADDRESSES 16u     /* addresses tried for one host name */
#define LIMIT_BALANCER_DIALS 8u      /* reconnections via a load balancer per round of a call */
#define LIMIT_SEND_TOGETHER 8u       /* requests of several threads combined in one write */
#define LIMIT_SEND_TOGETHER_MS 2u    /* longest delay of a request for such combining */
#define LIMIT_INPUTS_ADVICE_MS 5000u /* how long a member's limit for combined requests holds */
#define LIMIT_SEND_LOOP_US 100u      /* calls closer together than this look like a loop */
#define LIMIT_SEND_LOOP_CALLS 32u    /* such calls after which a thread counts as looping */
#define LIMIT_CLIENT_CATALOGUE (UINT64_C(2) << 30) /* bytes of object cache per keyring */
#define LIMIT_NAMED_ATTEMPTS 1000u /* attempts to change a named key despite conflicts */
#define LIMIT_DESTROY_ATTEMPTS 4u  /* while the state of the key keeps changing */
#define LIMIT_STATE_GRANTS 64u     /* different states that one command gives to guarded keys */
#define LIMIT_NAMED_PAUSE_MS 10u   /* longest pause between those attempts */
#define LIMIT_TRANSACTION_PAUSE_MS 400u /* longest pause before a transaction starts again */
#define LIMIT_HA_COMMIT_MS 500u    /* wait for another caller's commit at the remaining members */
#define LIMIT_NAMED_IMPORT_S 3600u /* how long an unfinished import keeps its name */
#define LIMIT_CLAIM_ATTEMPTS 32u   /* searches for one new object, while others take its names */
#define LIMIT_KEY_FILE 33554432u   /* bytes of a file with keys or certificates */
#define LIMIT_TRANSIT_FILE 134217728u /* bytes of a transit backup or export */
#define LIMIT_NAMED_CONTEXT 32768u    /* bytes of a context: the most that OpenSSL's HKDF takes */
#define LIMIT_CLI_RANDOM 1073741824u  /* bytes of one `ringkeep random` */

/* Searching and resealing */
#define LIMIT_SEARCH_LOCAL 1024u           /* objects that the PKCS#11 module compares one by one */
#define LIMIT_LIST_BUFFERED 1024u          /* rows that `key list --json` holds before it streams */
#define LIMIT_LISTED_CERTIFICATES 1000000u /* held in memory by the `cert` commands */

/* The core */
#define LIMIT_STC_OBJECTS 131072u    /* objects whose generation and handle a login tracks */
#define LIMIT_CONTROL_MS 120000u     /* timeout for the launcher's reply */
#define LIMIT_THROTTLE_WAIT_MS 3000u /* how long PKCS#11 retries a throttled decryption */

/* Multifactor quorum authentication. */
#define LIMIT_PED_ROUNDS 4u      /* quorums that one command waits for */
#define LIMIT_PED_POLL_MS 1000u  /* longest pause between polls for a quorum */
#define LIMIT_PED_TOUCH_MS 60000 /* timeout for touching a FIDO2 device */

/* The audit log (docs/operations/audit.md) */
#define LIMIT_AUDIT_QUIET_BYTES (1u << 20)      /* a search reads these without showing progress */
#define LIMIT_AUDIT_ENCRYPTED ((size_t)1 << 30) /* bytes of one encrypted export */
#define LIMIT_AUDIT_UNSEALED 4096u /* search results that wait for the seal naming their member */
#define LIMIT_AUDIT_IDS 64u        /* ids that one name in a search may stand for */

/* Functionality modules. */
#define LIMIT_MODULE_FUEL 10000000u /* default instruction limit per call */
#define LIMIT_MODULE_MIB 16u        /* default memory limit */

/* Times, milliseconds */
#define LIMIT_NEXT_ADDRESS_MS 1000u    /* TCP connect timeout if the host has more addresses */
#define LIMIT_SILENCE_MS 1000u         /* timeout for a member's host to acknowledge TCP data */
#define LIMIT_PING_MS 200u             /* silence before a ping; the first pause between dials */
#define LIMIT_PING_TIMEOUT_MS 1200u    /* timeout of a ping, if another member can serve */
#define LIMIT_SEEK_CURRENT_MS 3000u    /* until a member that was not current is asked again */
#define LIMIT_ACCEPT_STALE_MS 4000u    /* how long a vain search for a current member holds */
#define LIMIT_SEEK_UP_MS 1000u         /* wait for a connection, if the alternative is stale */
#define LIMIT_SEEK_DOWN_MS 250u        /* the same for a member that is down */
#define LIMIT_LOGOUT_MS 200u           /* wait for a logout's confirmation before disconnecting */
#define LIMIT_SPARE_CHALLENGE_MS 1000u /* age of a challenge that was requested in advance */
#define LIMIT_LOOKUP_MS 1000u          /* DNS timeout per server, if another member can serve */
#define LIMIT_SLOT_EVENT_MS 5000u      /* polling interval of C_WaitForSlotEvent */
#define LIMIT_HEDGE_WRITE_MS 2000u     /* delay before a write also goes to a second member */
#define LIMIT_HEDGE_PERCENT 5u         /* hedged requests, as a share of all requests */
#define LIMIT_HEDGE_BURST 64u          /* hedged requests in one burst */
#define LIMIT_RETRY_PERCENT 10u        /* retries, as a share of all requests */
#define LIMIT_RETRY_BURST 256u
#define LIMIT_RETRY_PER_S 20u         /* retries allowed to a mostly idle client */
#define LIMIT_KEYGEN_TOTAL_MS 160000u /* minimum total timeout of a slow key generation */

/* Applications that run unattended */
#define LIMIT_RELOGIN_PAUSE_MS 1000u /* after an automatic login was refused */
#define LIMIT_NEW_TICKET_MS 2000u    /* in which a member may not know a new ticket's key yet */
#define LIMIT_RELOGINS 3u            /* automatic logins for one call */
#define LIMIT_LOAD_MS 1400u          /* wait for the slots of all clusters when the module loads */
#define LIMIT_LOAD_EMPTY_MS 6000u    /* the same under p11-kit or NSS if the saved list is empty */
#define LIMIT_SLOTS_FILE 1048576u    /* bytes of the saved slot list */
#define LIMIT_RENEW_AGE_DAYS 90      /* a certificate's age at which it is renewed */
#define LIMIT_RENEW_CHECK_S 3600u    /* interval between checks of that age */
#define LIMIT_RENEW_MS 2000u         /* longest delay of a call by a renewal */

/* Authorizations and session keys of one login */
#define LIMIT_HELD_AUTHORIZATIONS 4096u /* that fail over; the least recently used goes */
#define LIMIT_REAUTHORIZATIONS 4u       /* presentations of a held secret for one call */
#define LIMIT_RESEALED_BYTES 134217728u /* of resealed keys; the least recently used goes */
#define LIMIT_RESEAL_MS 1000u           /* longest delay of a call by resealing one key */
#define LIMIT_RESEAL_PAUSE_MS 200u      /* before a key is tried again; it doubles each time */
#define LIMIT_RESEAL_PAUSE_MAX_MS 60000u

/* HA groups */
#define LIMIT_HA_GROUPS 16u /* HA groups per client */
#define LIMIT_HA_FILE 65536u
#define LIMIT_HA_SILENCE_MS 400u       /* wait before a key operation tries another cluster */
#define LIMIT_HA_CHECK_MS 2000u        /* interval between health checks */
#define LIMIT_HA_RETRY_MS 30000u       /* pause after a failed synchronization or long check */
#define LIMIT_HA_REFUSED_MS 600000u    /* pause before retrying a refused repair */
#define LIMIT_HA_SUPERVISED_MS 10000u  /* supervisor silence after which calls run the checks */
#define LIMIT_HA_COMPARE_MS 1000u      /* timeout of each request in a routine comparison */
#define LIMIT_HA_LOOK_UPS 512u         /* look-ups per comparison before it lists all objects */
#define LIMIT_HA_CHECKPOINT_READS 128u /* objects compared before a new checkpoint is stored */
#define LIMIT_HA_GUARD_CACHE 256u      /* keys whose strictest members are remembered */
#define LIMIT_HA_FAILED_LOGINS 3u      /* failed logins that a group may cause at one member */
#define LIMIT_COPY_WRITES 256u         /* writes per transaction of a copy of many keys */
#define LIMIT_HA_HANDLES 4194304u      /* objects that one process has seen in a group */

/* Backups (docs/internals/formats.md 10) */
#define LIMIT_SMK_SLOTS 100u                /* SMK backups per Backup HSM, as in Thales Luna 7 */
#define LIMIT_SMK_NAME 64u                  /* bytes in a slot's name */
#define LIMIT_BACKUP_COPY_FLOOR 1073741824u /* free bytes to leave, or 10 % of the disk */

/* Bytes that a named key encrypts through the transit API */
#define LIMIT_NAMED_AES 25034752u /* leaves 170 KiB of a decrypt request for other fields */
#define LIMIT_NAMED_CHACHA (LIMIT_DATA - 16u)          /* leaves space for the tag */
#define LIMIT_NAMED_ASSOCIATED (LIMIT_PARAMETER - 64u) /* leaves space for the nonce */

#endif
