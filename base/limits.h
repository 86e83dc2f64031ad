/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that a user, a client or a peer can reach: sizes in bytes, times with their unit, and
 * counts. Every queue, size and timeout has one. This file holds those of the protocols and those
 * that several directories share; the others are in their directory's limits.h. Polling intervals,
 * retry pauses and timeouts that concern a single source file are defined at the top of it. */
#ifndef RINGKEEP_BASE_LIMITS_H
#define RINGKEEP_BASE_LIMITS_H

/* Objects (docs/internals/formats.md 2) */
#define LIMIT_BLOB 65536u
#define LIMIT_RECORD 16384u
#define LIMIT_ANNEX 12288u /* all annex sections of one record */
#define LIMIT_ANNEX_SECTION 8192u
#define LIMIT_POLICY_CHANGES 320u /* 64 policies, 5 bytes each */
#define LIMIT_MEMBERSHIP_ROWS 32u
#define LIMIT_MEMBERSHIP (56u + LIMIT_MEMBERSHIP_ROWS * 120u + 40u)
#define LIMIT_ATTRIBUTES 64u
#define LIMIT_TEMPLATE 49152u /* all attributes, with data or certificate value */
#define LIMIT_IMPORT_MATERIAL LIMIT_TEMPLATE

/* What suite 2 adds (docs/internals/hybrid.md) */
#define LIMIT_KEM_PUBLIC 1184u
#define LIMIT_KEM_CIPHERTEXT 1088u
#define LIMIT_KEM_LEAD (8u + LIMIT_KEM_CIPHERTEXT)
#define LIMIT_KEM_OFFER (1u + LIMIT_KEM_PUBLIC + 64u)
#define LIMIT_PIN_ENVELOPE (593u + LIMIT_KEM_CIPHERTEXT)

/* Operations, names and accounts */
#define LIMIT_WRAPPED 16384u /* the largest PKCS#8 key plus the mechanism's overhead */
#define LIMIT_PASSWORD 255u
#define LIMIT_PASSWORD_MIN 8u
#define LIMIT_DATA 65536u           /* one chunk of data to sign or encrypt */
#define LIMIT_DATA_ADDED 32u        /* padding, or tag and IV, added to a chunk */
#define LIMIT_INPUTS 64u            /* inputs of a combined request (proto/inputs.h) */
#define LIMIT_INPUTS_BYTES 49152u   /* all of them, encoded */
#define LIMIT_INPUT_BYTES 6144u     /* one of them; a larger one travels alone */
#define LIMIT_INPUTS_KEYS 61440u    /* their sealed keys, if these differ */
#define LIMIT_MULTIBUF 8u           /* operations in a multi-buffer batch */
#define LIMIT_DATA_STREAM 67108864u /* one AES-GCM or AES-CCM operation, sent in such chunks */
#define LIMIT_DATA_XTS 16777216u    /* one AES-XTS data unit: 2^20 blocks (SP 800-38E) */
#define LIMIT_STREAM_SEGMENTS 8u    /* parts of one AES-GCM message that advance in parallel */
#define LIMIT_SIGNATURE 49856u      /* SLH-DSA; RSA and curves need at most 1,024 bytes */
#define LIMIT_ENCAPSULATED 1568u    /* an ML-KEM ciphertext */
#define LIMIT_PARAMETER 49152u      /* an encoded mechanism parameter */
#define LIMIT_CONTINUATION 328u     /* a sealed state of a multi-part operation */
#define LIMIT_LABEL 32u
#define LIMIT_NAME 64u
#define LIMIT_ACCOUNT 32u /* name of an administrator */
#define LIMIT_ACCOUNTS 256u
#define LIMIT_ACCOUNT_NUMBERS 10000u /* accounts ever created; numbers are not reused */
#define LIMIT_ACCOUNT_KEY 2048u      /* characters of an SSH key */
#define LIMIT_ROLE_COMMANDS 192u     /* commands per account role */
#define LIMIT_DELEGATE_S 604800u     /* longest lifetime of a delegation token */
#define LIMIT_PREVIEW 2048u          /* bytes of the text that answers a dry run */
#define LIMIT_OBJECTS_PER_COMMAND 2u

/* Applications' blobs and cloning (docs/internals/blob-formats.md) */
#define LIMIT_CONTAINER_OBJECTS 128u  /* per blob or transfer, within LIMIT_BLOB bytes */
#define LIMIT_CONTAINER_INPUT 86016u  /* a container's objects, each sealed separately */
#define LIMIT_CONTAINER_REPLY 126976u /* unpacked objects and attributes; fits a client frame */
#define LIMIT_DOMAINS 3u              /* cloning domains per keyring */
#define LIMIT_DOMAIN_OFFER (80u + LIMIT_KEM_PUBLIC + 32u * LIMIT_DOMAINS)

/* The cluster */
#define LIMIT_MEMBERS 32u
#define LIMIT_AFFINITY_GROUPS 64u
#define LIMIT_VOTERS 9u
#define LIMIT_KEYRINGS 35000u
#define LIMIT_FEW_KEYRINGS 3500u /* the same before command version 7 */
#define LIMIT_PARTITION_MIN 1024u
#define LIMIT_PARTITION 268435456u    /* bytes of a quota */
#define LIMIT_PARTITION_RATE 1000000u /* operations per second */
#define LIMIT_ARCHIVE 335544320u      /* bytes of a partition archive */
#define LIMIT_CLIENTS 10000u
#define LIMIT_ASSIGNMENTS_PER_CLIENT 3500u /* released clients refuse a longer list */
#define LIMIT_OBJECTS_PER_KEYRING 1000000u
#define LIMIT_ADDRESS 260u      /* "host:port", including the NUL */
#define LIMIT_SHORT_ADDRESS 64u /* the same before command version 7 */
#define LIMIT_HOST_NAME 253u
#define LIMIT_CERT_NAMES 16u  /* names in a server certificate */
#define LIMIT_ERROR_TEXT 384u /* an error message that a member composes */

/* Frames */
#define LIMIT_FRAME_UNAUTHENTICATED 4096u
#define LIMIT_FRAME_CLIENT 131072u
#define LIMIT_FRAME_PEER 1048576u
#define LIMIT_FRAME_ADMIN 131072u
#define LIMIT_COMMAND 262144u /* one encoded command of the replicated log */

/* Connections and queues */
#define LIMIT_CLIENT_SHARE 4u /* one client may use 1/4 of connections or waiters */
#define LIMIT_REQUESTS_PER_CONNECTION 64u
#define LIMIT_FAIR_QUEUE_CREDIT_MS 10u /* head start of a client that was idle */
#define LIMIT_PEER_SEND_QUEUE 16777216u
#define LIMIT_PROPOSALS 4096u /* proposed, not yet applied */
#define LIMIT_INDEX_WAITERS 4096u
#define LIMIT_MARK_EVERY 1024u   /* members compare digests every this many indexes */
#define LIMIT_MARKS 8u           /* state digests that each member keeps */
#define LIMIT_SCRUB_ROWS 16u     /* damaged rows that are reported */
#define LIMIT_CHECK_PROBLEMS 32u /* reported by `ringkeep check` per directory */
#define LIMIT_SESSIONS_PER_CONNECTION 256u

/* Searching and resealing */
#define LIMIT_SEARCH_VALUE 1024u    /* bytes of a label or id that the search index is asked for */
#define LIMIT_SEARCH_TEMPLATE 2304u /* a search template with class, label and id */
#define LIMIT_RESEAL_BATCH 256u     /* objects in one command of the resealer */
#define LIMIT_RESEAL_SCAN 1024u     /* handles that one batch examines */

/* Snapshots and state transfer (docs/internals/replication.md 5, 21) */
#define LIMIT_SNAPSHOT_THRESHOLD 16384u /* entries applied between snapshots */
#define LIMIT_SNAPSHOT_TRAILING 32768u  /* log entries kept after a snapshot */
#define LIMIT_LOG_BYTES 536870912u      /* in memory; snapshot at 1/2, leases ignored at 3/4 */
#define LIMIT_LEASE_S 30u               /* a transfer's lease, renewed by its source */
#define LIMIT_LEASE_ENTRIES 262144u     /* log growth allowed during one transfer */
#define LIMIT_TRANSFER_LEASES 4u
#define LIMIT_TRANSFER_RATE 67108864u /* bytes per second and transfer */
#define LIMIT_DISK_FLOOR 268435456u   /* bytes left free on a member's disk */

/* The core */
#define LIMIT_STC_HELLO 3584u    /* either message of a channel's handshake */
#define LIMIT_STC_IDENTITIES 80u /* registered STC clients per keyring */
#define LIMIT_WORKERS 16u
#define LIMIT_TAMPER_REASON 100u
#define LIMIT_CONTROL_TEXT 400u  /* text in a message on the launcher's socket */
#define LIMIT_TPM_MS 20000u      /* for one run of tpm2-tools */
#define LIMIT_USE_LEASE_MS 2000u /* lease to use strict keyrings, from its request */
#define LIMIT_MAX_STALE_H 24u    /* default of keyring policy 53 (staleness), in hours */
#define LIMIT_STALE_FOR_EVER 255u
#define LIMIT_GRACE_DAYS 7u /* default of keyring policy 62 (grace period) */
#define LIMIT_GRACE_DAYS_MAX 90u
#define LIMIT_DELETED_PAGE (LIMIT_BLOB + 4u) /* bytes of deleted objects that one request lists */
#define LIMIT_DELETED_GROUP                                                                        \
    16384u                       /* objects that are dropped as one key; part of the log format    \
                                  */
#define LIMIT_PURGE_BATCH 1024u  /* deleted objects that one command erases */
#define LIMIT_KEY_CHECK_MS 1000u /* how long a worker caches a login's keys */
#define LIMIT_SCRYPT_THREADS 2u
#define LIMIT_ATTESTATION_NONCE 64u
#define LIMIT_ATTESTATION_CLAIMS 8192u
#define LIMIT_KEYMGR_FRAME 40960u
#define LIMIT_GRANT_S 3600u     /* how long a key stays authorized */
#define LIMIT_GRANT_ONCE_S 60u  /* time between a context login and its one use */
#define LIMIT_KEY_SECRET_MIN 8u /* bytes of a key's own authorization data */
#define LIMIT_KEY_SECRET 255u
#define LIMIT_CLONE_S 30u
#define LIMIT_LOGIN_AGE_S 30u
#define LIMIT_RESERVATION_S 60u
#define LIMIT_LOGIN_AGAIN_MS                                                                       \
    50u /* an attempt stays counted this long for a frequent login's next */
#define LIMIT_MAX_FAIL 10u
#define LIMIT_REFUSALS_LOGGED 64u /* security log lines per worker or listener and second */
#define LIMIT_DELAY_FIRST_S 2u    /* delay once the attempts are used up; doubles */
#define LIMIT_DELAY_LAST_S 900u
#define LIMIT_RESET_OBJECTS 4096u /* objects that C_InitToken removes in one command */
#define LIMIT_TICKET_S (12u * 3600u)
#define LIMIT_INVITE_S (24u * 3600u)
#define LIMIT_RESUME_S 3600u /* lifetime of a TLS session and of its resumption key */
#define LIMIT_CERT_SERVER_DAYS 7u
#define LIMIT_CERT_CA_DAYS 3650u
#define LIMIT_EXPIRING_DAYS 30u /* days of warning before a certificate expires */
#define LIMIT_CA_EARLIER 4u     /* retired CAs whose clients can still get a new certificate */
#define LIMIT_CA_SPREAD_S 5u    /* time for all members to see a CA rotation */
#define LIMIT_CLOCK_EARLIEST_S 1796083200u   /* 2026-12-01: a clock before this date is wrong */
#define LIMIT_CERT_CA_MISDATED_S 2051222400u /* 2035-01-01: a CA that ends sooner is misdated */

/* Quorum approval (docs/operations/approvals.md) */
#define LIMIT_APPROVERS 16u /* per rule */
#define LIMIT_APPROVER_NAME 32u
#define LIMIT_APPROVAL_KEY_NAME 255u
#define LIMIT_APPROVAL_OBJECTS 131072u   /* objects that one approval covers */
#define LIMIT_APPROVAL_CHUNK 16384u      /* bytes of object ids in one request */
#define LIMIT_APPROVAL_RULE 1359u        /* all rules share one LIMIT_ANNEX_SECTION */
#define LIMIT_APPROVAL_TEXT 6144u        /* description in an approval request */
#define LIMIT_SSH_SIGNATURE 2304u        /* with its key; enough for RSA-8192 */
#define LIMIT_APPROVAL_SIGNATURES 36896u /* one from each approver, each with a u16 size */
#define LIMIT_APPROVAL_S 604800u         /* longest lifetime of a request */
#define LIMIT_APPROVAL_MIN_S 60u
#define LIMIT_APPROVAL_USED_S 600u /* how long a used request is kept */

/* Multifactor quorum authentication. */
#define LIMIT_PED_HOLDERS 15u
#define LIMIT_PED_QUORUM (52u + LIMIT_PED_HOLDERS * 128u)
#define LIMIT_PED_REQUEST_S 900u /* to complete a request, and again to use it */
#define LIMIT_PED_COMMAND 2048u  /* a command with its arguments */
#define LIMIT_PED_TEXT 6144u     /* description in a quorum request */
#define LIMIT_PED_FILE 65536u

/* The audit log (docs/operations/audit.md) */
#define LIMIT_AUDIT_LINE 4096u /* one record or seal */
#define LIMIT_AUDIT_BATCH 128u /* records under one seal */
#define LIMIT_AUDIT_TEXT 256u  /* an application's message, before escaping */
#define LIMIT_AUDIT_MIB 16u    /* kept by a core until exported (HSM policy 60) */
#define LIMIT_AUDIT_MIB_MAX 1024u
#define LIMIT_AUDIT_KEPT 128u                    /* heads of removed members and of earlier logs */
#define LIMIT_AUDIT_RUNS 16384u                  /* log ranges that a reader accepts out of order */
#define LIMIT_AUDIT_PENDING ((size_t)512 << 20)  /* bytes of lines that wait for earlier ones */
#define LIMIT_AUDIT_DIGESTS ((size_t)2047 << 20) /* bytes of line hashes for one range */
#define LIMIT_AUDIT_LINKS 8u                     /* consistency proofs in one proof file */

/* Functionality modules. */
#define LIMIT_MODULES 32u /* names per keyring, loaded or not */
#define LIMIT_MODULE_NAME 32u
#define LIMIT_MODULE_CODE 122880u
#define LIMIT_MODULE_CHUNK 30720u /* bytes of code per stored object */
#define LIMIT_MODULE_FILE 129024u /* a module's code, signed or sealed */
#define LIMIT_MODULE_FUEL_MAX 100000000u
#define LIMIT_MODULE_MIB_MAX 32u
#define LIMIT_MODULE_DATA 16384u       /* input, output, or an argument of an import */
#define LIMIT_MODULE_SMALL 2048u       /* output that fits a small ring slot */
#define LIMIT_MODULE_STATE_BLOB 16896u /* a module's state, with its seal and tags */
#define LIMIT_MODULE_SMALL_BLOB 1536u  /* a sealed state that fits a small ring slot */
#define LIMIT_MODULE_TEXT 200u         /* a reason or an audit note */
#define LIMIT_MODULE_KEYS 4u           /* per call */
#define LIMIT_MODULE_MS 3000u          /* to run a call, and to wait for a process */

/* The ring between daemon and worker */
#define LIMIT_RING_SMALL 4096u
#define LIMIT_RING_LARGE 131072u
#define LIMIT_QUARANTINE_MS 60000u /* how long a request that killed a worker is refused */

/* Times, milliseconds */
#define LIMIT_CONNECT_MS 2000u
#define LIMIT_FORK_WAIT_MS 30000u /* how long fork waits for our OpenSSL calls */
#define LIMIT_REQUEST_MS 5000u
#define LIMIT_CALL_MS 20000u
#define LIMIT_ADMIN_MS 40000u         /* an admin command; a join includes the clone handshake */
#define LIMIT_READ_BARRIER_MS 1000u   /* wait for current state before a stale read */
#define LIMIT_HEDGE_MS 20u            /* shortest wait before a hedged request */
#define LIMIT_HEDGE_LAST_MS 80u       /* longest wait before a hedged request */
#define LIMIT_KEYGEN_SHORT_BITS 3072u /* longer RSA keys are generated in the background */
#define LIMIT_HANDSHAKE_MS 10000u
#define LIMIT_CLOCK_AHEAD_S 30u  /* the leader's clock may lead a majority's by this */
#define LIMIT_HAND_OVER_MS 2000u /* for a leadership transfer; then an election follows */

/* SMK rollover (docs/internals/rollover.md) */
#define LIMIT_SYSTEM_BLOB 2048u           /* the sealed key of the CA */
#define LIMIT_ROLLOVER_EVERY_S 315360000u /* longest interval of the schedule: 3,650 days */
#define LIMIT_ROLLOVER_SMKS 8u            /* older SMKs counted separately per keyring */
#define LIMIT_ROLLOVER_KEYRINGS 64u       /* keyrings per object-counting command */
#define LIMIT_ROLLOVER_BATCH 98304u       /* bytes of objects per core call and command */

/* Backups (docs/internals/formats.md 10) */
#define LIMIT_SHARES 16u       /* shares of a recovery key */
#define LIMIT_SHARES_NEEDED 7u /* largest threshold for opening a backup */
#define LIMIT_BACKUP_SHARE_MANIFEST (8u + LIMIT_SHARES * 48u + LIMIT_KEM_PUBLIC)
#define LIMIT_BACKUP_BOX 22080u /* the part of a backup that the core seals */
#define LIMIT_BACKUP_FRONT (200u + LIMIT_BACKUP_SHARE_MANIFEST + LIMIT_BACKUP_BOX)
#define LIMIT_BACKUP_CHUNK 1048576u /* bytes of rows that are sealed together */
#define LIMIT_BACKUP_READ 98304u    /* backup bytes per admin frame */
#define LIMIT_STAGE_S 3600u         /* how long restored objects wait for their keyring's row */
#define LIMIT_MIGRATION_S 604800u   /* time allowed to complete a keyring migration */

/* Every HTTP listener (docs/reference/http.md) */
#define LIMIT_HTTP_HEAD 16384u        /* bytes of a request's URL and headers */
#define LIMIT_HTTP_MS 10000u          /* for the handshake, the head, and a pause in the body */
#define LIMIT_HTTP_HANDLER_MS 300000u /* from a complete request to its response */

_Static_assert(LIMIT_BLOB < LIMIT_FRAME_CLIENT, "a blob fits a client frame");
_Static_assert(LIMIT_BLOB *LIMIT_OBJECTS_PER_COMMAND < LIMIT_COMMAND, "blobs fit a command");
_Static_assert(LIMIT_COMMAND < LIMIT_FRAME_PEER, "a command fits a peer frame");
_Static_assert(LIMIT_DATA + LIMIT_SIGNATURE + LIMIT_RING_SMALL < LIMIT_FRAME_CLIENT,
               "so does a verification");
_Static_assert(LIMIT_BLOB < LIMIT_RING_LARGE, "a blob fits a ring slot");
#endif
