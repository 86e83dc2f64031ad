/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that a user, a client or a peer can reach: sizes in bytes, times with their unit, and
 * counts. Every new queue, size or timeout gets its limit here. Polling intervals, retry pauses and
 * timeouts that concern a single source file are defined at the top of that file. */
#ifndef RINGKEEP_BASE_LIMITS_H
#define RINGKEEP_BASE_LIMITS_H

/* Objects (docs/internals/formats.md 2) */
#define LIMIT_BLOB 65536u
#define LIMIT_RECORD 16384u
#define LIMIT_ANNEX 12288u /* of that, all sections of the annex */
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

#define LIMIT_WRAPPED 16384u /* the largest PKCS#8 key plus the mechanism's overhead */
#define LIMIT_PASSWORD 255u
#define LIMIT_PASSWORD_MIN 8u
#define LIMIT_PROGRESS_MS 200u      /* between two redraws of the CLI's progress line */
#define LIMIT_SECRETS_FILE 65536u   /* bytes in the file of `ringkeep --secrets` */
#define LIMIT_DATA 65536u           /* one chunk of data to sign or encrypt */
#define LIMIT_DATA_ADDED 32u        /* what encryption may add to it: padding, or a tag and an IV */
#define LIMIT_DATA_STREAM 67108864u /* one AES-GCM or AES-CCM operation, sent in such chunks */
#define LIMIT_DATA_XTS 16777216u    /* one AES-XTS data unit: 2^20 blocks (SP 800-38E) */
#define LIMIT_STREAM_SEGMENTS 8u    /* parts of one AES-GCM message that advance in parallel */
#define LIMIT_SIGNATURE 49856u      /* SLH-DSA; RSA and curves need at most 1,024 bytes */
#define LIMIT_ENCAPSULATED 1568u    /* an ML-KEM ciphertext */
#define LIMIT_PARAMETER 49152u      /* an encoded mechanism parameter */
#define LIMIT_MODULE_SESSIONS 65536u /* PKCS#11 sessions per application */
#define LIMIT_DIGEST_STATE 65536u    /* input of a digest whose state can be saved */
#define LIMIT_CONTINUATION 328u      /* a sealed state of a multi-part operation */
#define LIMIT_LABEL 32u
#define LIMIT_NAME 64u
#define LIMIT_ACCOUNT 32u /* name of an administrator */
#define LIMIT_ACCOUNTS 256u
#define LIMIT_ACCOUNT_NUMBERS 10000u   /* ever created; numbers are not reused */
#define LIMIT_ACCOUNT_KEYS 16u         /* SSH keys, certificates and tokens per account */
#define LIMIT_ACCOUNT_KEY 2048u        /* characters of an SSH key */
#define LIMIT_ACCOUNT_ROLES 64u        /* custom roles */
#define LIMIT_ROLE_COMMANDS 192u       /* commands per account role */
#define LIMIT_DELEGATE_S 604800u       /* longest lifetime of a delegation token */
#define LIMIT_SSH_USERS_FILE 12582912u /* the file of accounts and their SSH keys */
#define LIMIT_SSH_USERS_ROUNDS 1000u   /* changes of that file per run of ringkeep-people */
#define LIMIT_SHELL_LINE 4096u
#define LIMIT_PREVIEW 2048u   /* bytes of the text that answers a dry run */
#define LIMIT_ENDING_DAYS 30u /* days of warning before a certificate expires */
#define LIMIT_OBJECTS_PER_COMMAND 2u

/* Applications' blobs and cloning (docs/internals/blob-formats.md) */
#define LIMIT_CONTAINER_OBJECTS 128u  /* per blob or transfer, within LIMIT_BLOB bytes */
#define LIMIT_CONTAINER_INPUT 86016u  /* those objects, each under its own seal */
#define LIMIT_CONTAINER_REPLY 126976u /* the same with their attributes; fits a client frame */
#define LIMIT_DOMAINS 3u              /* per keyring */
#define LIMIT_DOMAIN_OFFER (80u + LIMIT_KEM_PUBLIC + 32u * LIMIT_DOMAINS)

/* The cluster */
#define LIMIT_MEMBERS 32u
#define LIMIT_AFFINITY_GROUPS 64u
#define LIMIT_CLUSTERS 10u            /* per client */
#define LIMIT_CLUSTER_SLOTS 10000000u /* PKCS#11 slot numbers per cluster */
#define LIMIT_VOTERS 9u
#define LIMIT_KEYRINGS 3500u
#define LIMIT_PARTITION_LEAST 1024u
#define LIMIT_PARTITION 268435456u    /* bytes of a quota */
#define LIMIT_PARTITION_RATE 1000000u /* operations per second */
#define LIMIT_PARTITION_BURST_MS 50u  /* how early an operation may take its turn */
#define LIMIT_PARTITION_WAIT_MS 2000u /* for a turn; beyond it the member is busy */
#define LIMIT_ARCHIVE 335544320u      /* bytes of a partition archive */
#define LIMIT_ARCHIVES 100u           /* per Backup HSM */
#define LIMIT_ADOPT_SLOTS 4096u       /* of a foreign PKCS#11 library */
#define LIMIT_CLIENTS 10000u
#define LIMIT_ASSIGNMENTS_PER_CLIENT 3500u
#define LIMIT_OBJECTS_PER_KEYRING 1000000u
#define LIMIT_INVITES 64u
#define LIMIT_IDS_TOGETHER 64u        /* a client's writes that share a request id prefix */
#define LIMIT_OUTCOME_WINDOW 1000000u /* indexes whose outcomes are remembered */
#define LIMIT_RESERVATIONS 64u
#define LIMIT_SWEEP_COMMANDS 256u /* per second, 32 rows each, to purge a deleted keyring */
#define LIMIT_ADDRESS 64u         /* "host:port", including the NUL */
#define LIMIT_HOST_NAME 253u
#define LIMIT_HOST_ADDRESSES 16u   /* per host name; a member tries them in order */
#define LIMIT_LOOKUPS 256u         /* names that a member resolves at once */
#define LIMIT_CERT_NAMES 16u       /* names in a server certificate */
#define LIMIT_CERT_NAMES_TEXT 512u /* the list of those names, as text */
#define LIMIT_ERROR_TEXT 384u      /* an error message that a member composes */

/* Frames */
#define LIMIT_FRAME_UNAUTHENTICATED 4096u
#define LIMIT_FRAME_CLIENT 131072u
#define LIMIT_FRAME_PEER 1048576u
#define LIMIT_FRAME_ADMIN 131072u
#define LIMIT_COMMAND 262144u /* one encoded command of the replicated log */

/* Connections and queues */
#define LIMIT_CLIENT_CONNECTIONS 4096u
#define LIMIT_CLIENT_SHARE 4u       /* divisor: a client gets 1/4; unidentified ones 1/4 extra */
#define LIMIT_OWN_FILES 512u        /* descriptors kept for store, log, core and peers */
#define LIMIT_ADMIN_CONNECTIONS 32u /* each for root, SSH and HTTPS */
#define LIMIT_ADMIN_SHARE 8u        /* of those, per account */
#define LIMIT_JOIN_CONNECTIONS 8u
#define LIMIT_PEER_CONNECTIONS 128u
#define LIMIT_REQUESTS_PER_CONNECTION 64u
#define LIMIT_TLS_BUSY_READS 16u       /* then a connection keeps its buffers until trimmed */
#define LIMIT_SEND_TOGETHER 8u         /* requests of an application's threads per write */
#define LIMIT_SEND_TOGETHER_MS 2u      /* how long the first of them may wait */
#define LIMIT_SEND_LOOP_US 100u        /* a thread that calls again this soon, */
#define LIMIT_SEND_LOOP_CALLS 32u      /* this many times, is expected to continue */
#define LIMIT_FAIR_QUEUE_CREDIT_MS 10u /* head start of a client that was idle */
#define LIMIT_TURN_REQUESTS 512u       /* requests that a listener reads per loop iteration */
#define LIMIT_TURN_SHARE 64u           /* of those, the maximum per client */
#define LIMIT_TURN_LEAST 4u            /* and the minimum, however many clients there are */
#define LIMIT_SEND_QUEUE (4u * 1024u * 1024u) /* bytes waiting on one connection */
#define LIMIT_PEER_SEND_QUEUE 16777216u
#define LIMIT_TERM_JUMP UINT64_C(4294967296) /* an election a second for 136 years */
#define LIMIT_PROPOSALS 4096u                /* proposed, not yet applied */
#define LIMIT_PROPOSAL_BATCH 1024u
#define LIMIT_PROPOSAL_BATCH_SIZE 1048576u /* bytes per Raft append or message */
#define LIMIT_RAFT_BATCHES 8u              /* appended, not yet committed */
#define LIMIT_RAFT_GATHER_MS 5u            /* wait for more entries while a batch is uncommitted */
#define LIMIT_LOG_FILES_ENDING 4u          /* threads waiting for the kernel to free a log file */
#define LIMIT_RAFT_MESSAGE_ENTRIES 256u    /* entries in one AppendEntries */
#define LIMIT_INDEX_WAITERS 4096u
#define LIMIT_APPLY_JOB 262144u          /* command bytes that the applier takes at once */
#define LIMIT_GROUP_COMMIT_ENTRIES 512u  /* writes pause while the leader commits them */
#define LIMIT_GROUP_COMMIT_SIZE 1048576u /* command bytes; dirty pages take up to 30 times more */
#define LIMIT_GROUP_COMMIT_MS 50u
/* A transaction with this many entries after LIMIT_GROUP_COMMIT_MS stays open longer, because
 * nothing is applied while a commit is written. Leader and followers use different times, since
 * they may share a machine or a disk. */
#define LIMIT_GROUP_COMMIT_MANY 100u
#define LIMIT_GROUP_COMMIT_LEADER_MS 950u
#define LIMIT_GROUP_COMMIT_FOLLOWER_MS 650u
#define LIMIT_APPLY_QUEUE 33554432u
#define LIMIT_MARK_EVERY 1024u    /* members compare digests every this many indexes */
#define LIMIT_MARKS 8u            /* such digests that each member keeps */
#define LIMIT_SCRUB_CHUNK 262144u /* store bytes verified every LIMIT_SCRUB_MS */
#define LIMIT_SCRUB_MS 100u
#define LIMIT_SCRUB_EVALUATE_MS 1000u /* between checks whether a damaged member may stop */
#define LIMIT_SCRUB_PAUSE_S 600u      /* between two scrub passes */
#define LIMIT_SCRUB_ROWS 16u          /* damaged rows that are reported */
#define LIMIT_CHECK_PROBLEMS 32u      /* reported by `ringkeep check` per directory */
#define LIMIT_DIVERGENCE_MS 3000u     /* writes stop after this long in a diverged state */
#define LIMIT_RENEW_AGAIN_S 86400u    /* a member damaged twice in this time stays down */
#define LIMIT_FIND_ROWS 64u           /* rows in one FIND reply */
#define LIMIT_CATALOGUE (256u * 1024u * 1024u)     /* a member's attribute cache, in total */
#define LIMIT_CLIENT_CATALOGUE (UINT64_C(2) << 30) /* a client's cache, per keyring */
#define LIMIT_CHANGES 65536u  /* changes per keyring that a member keeps for searches */
#define LIMIT_QUARANTINE 256u /* request hashes refused after a worker's death */
#define LIMIT_SESSIONS_PER_CONNECTION 256u
#define LIMIT_LOGIN_WAITING 256u     /* queued logins per member */
#define LIMIT_LOGIN_ROUNDS 32u       /* keyring roles whose passwords are checked at once */
#define LIMIT_LOGIN_ROUND_MS 500u    /* how long successful logins wait for more of a role */
#define LIMIT_PROOFS 256u            /* verified passwords that a core caches */
#define LIMIT_PROOF_MS 10000u        /* their lifetime; then scrypt runs again */
#define LIMIT_FIND_IN_FLIGHT 32u     /* attribute calls of one FIND in the core */
#define LIMIT_FIND_SCAN 2048u        /* rows scanned per loop iteration */
#define LIMIT_NAMED_ATTEMPTS 1000u   /* conflicts that one change of a named key survives */
#define LIMIT_NAMED_PAUSE_MS 10u     /* longest pause after each */
#define LIMIT_NAMED_CONTEXT 1024u    /* bytes of a derived key's context */
#define LIMIT_CLI_RANDOM 1073741824u /* bytes of one `ringkeep random` */
#define LIMIT_ROTATION_MIN_S 3600u
#define LIMIT_ROTATION_MAX_S 3155760000u /* 100 years */

#define LIMIT_SEARCH_TURN_US 100u    /* time for all searches per loop iteration */
#define LIMIT_SEARCHES_WAITING 4096u /* queued per client; 1/n of it if n clients wait */
#define LIMIT_SEARCH_VALUE 1024u     /* bytes of a label or id that the search index is asked for */
#define LIMIT_SEARCH_TEMPLATE 2304u  /* a class, a label and an id of that size */
#define LIMIT_SEARCH_BACKLOG 64u     /* with more untagged objects, a search lists the keyring */
#define LIMIT_SEARCH_LOCAL 1024u     /* objects that the PKCS#11 module compares one by one */
#define LIMIT_RESEAL_BATCH 256u      /* objects in one command of the resealer */
#define LIMIT_RESEAL_SCAN 1024u      /* handles that one batch examines */
#define LIMIT_RESEAL_IN_FLIGHT 16u   /* calls of the resealer in the core */
#define LIMIT_RESEAL_RETRY_MS 1000u  /* pause after a batch that failed */
#define LIMIT_RESEAL_CHECK_MS 60000u /* between two checks of a fully indexed keyring */
#define LIMIT_LIST_BUFFERED 1024u    /* rows that `key list --json` holds before it streams */
#define LIMIT_CATALOGUE_IDLE_S 900u

/* Snapshots and state transfer (docs/internals/replication.md 5, 21) */
#define LIMIT_SNAPSHOT_THRESHOLD 16384u /* entries applied since the last one */
#define LIMIT_SNAPSHOT_TRAILING 32768u  /* entries kept behind it */
#define LIMIT_SNAPSHOT_OVERDUE_MS 1000u /* then writes pause until a due one is taken */
#define LIMIT_INSTALL_SNAPSHOT_MS 1000u /* a leader offers its snapshot again */
#define LIMIT_LOG_BYTES 536870912u      /* in memory; snapshot at 1/2, leases ignored at 3/4 */
#define LIMIT_LEASE_S 30u               /* a transfer's lease, renewed by its source */
#define LIMIT_LEASE_ENTRIES 262144u     /* log growth allowed during one transfer */
#define LIMIT_TRANSFER_LEASES 4u
#define LIMIT_TRANSFERS 2u            /* concurrent transfers from one source */
#define LIMIT_TRANSFER_RATE 67108864u /* bytes per second and transfer */
#define LIMIT_TRANSFER_CHUNK 262144u
#define LIMIT_TRANSFER_MS 10000u       /* timeout for a silent peer */
#define LIMIT_TRANSFER_COPY_MS 600000u /* for the source to copy or the target to verify */
#define LIMIT_TRANSFER_KEEP_S 60u      /* a copy is kept for its target to reconnect */
#define LIMIT_TRANSFER_RETRY_MS 1000u  /* first pause after a failure; doubles */
#define LIMIT_TRANSFER_RETRY_LAST_MS 60000u
#define LIMIT_DISK_FLOOR 268435456u /* bytes left free on a member's disk */

/* The core */
#define LIMIT_STC_HELLO 3584u         /* either message of a channel's handshake */
#define LIMIT_STC_IDENTITIES 80u      /* of one keyring */
#define LIMIT_STC_S 3600u             /* a channel then gets new keys, */
#define LIMIT_STC_MESSAGES 400000000u /* or after this many requests */
#define LIMIT_STC_OBJECTS 131072u     /* whose generation and handle a login remembers */
#define LIMIT_HANDLES 65536u
#define LIMIT_WORKERS 16u
#define LIMIT_TAMPER_REASON 100u
#define LIMIT_CONTROL_TEXT 400u      /* of a message on the launcher's socket */
#define LIMIT_CONTROL_WAITING 16     /* connections there */
#define LIMIT_CONTROL_SEND_MS 5000u  /* from connecting to the request */
#define LIMIT_CONTROL_CORE_MS 15000u /* for the key manager's reply */
#define LIMIT_CONTROL_MS 120000u     /* for the launcher's reply */
#define LIMIT_TPM_MS 20000u          /* for one run of tpm2-tools */
#define LIMIT_RSA_BLINDINGS 64u      /* public keys whose blinding state a worker keeps */
#define LIMIT_FAULTY_KEYS 64u        /* keys that a worker has disabled after a fault */
#define LIMIT_KEY_CACHE 256u         /* keyring contexts per worker */
#define LIMIT_USE_LEASE_MS 2000u     /* lease to use strict keyrings, from its request */
#define LIMIT_USE_LEASE_SKEW 3u      /* percent: how much faster one member's clock may run */
#define LIMIT_SETTLING 4096u         /* strict commands waiting for acknowledgments */
#define LIMIT_CONTACT_MS 60000u      /* between a member's checks of its state's age */
#define LIMIT_MAX_STALE_H 24u        /* default of keyring policy 53 (staleness), in hours */
#define LIMIT_STALE_FOR_EVER 255u
#define LIMIT_GRACE_DAYS 7u /* default of keyring policy 62 (grace period) */
#define LIMIT_GRACE_MOST 90u
#define LIMIT_GRACE_SAVE_MS 600000u /* of a grace period, a crash forgets at most this much */
#define LIMIT_USES 32768u           /* keys whose uses a member counts (policy 63) */
#define LIMIT_USES_SHOWN 1000u      /* of those, shown in metrics */
#define LIMIT_KEY_CHECK_MS 1000u    /* a cached keyring context is then fetched again */
#define LIMIT_CHALLENGES 1024u
#define LIMIT_CHALLENGE_S 60u
#define LIMIT_SCRYPT_THREADS 2u
#define LIMIT_SCRYPT_QUEUE 64u
#define LIMIT_KEYMGR_FRAME 40960u
#define LIMIT_KEYRING_FLOORS 4096u
#define LIMIT_GRANTS 4096u       /* authorized keys per core; the oldest is evicted */
#define LIMIT_GRANT_S 3600u      /* how long a key stays authorized */
#define LIMIT_GRANT_ONCE_S 60u   /* time between a context login and its one use */
#define LIMIT_KEY_ATTEMPTS 4096u /* keys whose failed attempts a core counts locally */
#define LIMIT_KEY_SECRET_MIN 8u  /* bytes of a key's own authorization data */
#define LIMIT_KEY_SECRET 255u
#define LIMIT_GUESSES 16u             /* failures per login and worker before throttling */
#define LIMIT_GUESS_FIRST_MS 2500u    /* first delay; doubles every eight more failures */
#define LIMIT_GUESS_WAIT_MS 10000u    /* longest delay; one failure expires in this time */
#define LIMIT_GUESS_FORGET_MS 600000u /* the count resets after this long without failure */
#define LIMIT_GUESS_PATIENCE_MS 3000u /* the module waits out a delay up to this long */
#define LIMIT_CLONE_RUNS 8u
#define LIMIT_CLONE_S 30u
#define LIMIT_LOGIN_AGE_S 30u
#define LIMIT_RESERVATION_S 60u
#define LIMIT_RESERVED_MS 1000u /* wait for a login's reservation; then fail over */
#define LIMIT_MAX_FAIL 10u
#define LIMIT_CLIENT_LINES 20u    /* security log lines per connection and second */
#define LIMIT_REFUSALS_LOGGED 64u /* security log lines per worker or listener and second */
#define LIMIT_AUDITOR_LOCK_S 600u /* after LIMIT_MAX_FAIL wrong passwords */
#define LIMIT_DELAY_FIRST_S 2u    /* delay once the attempts are used up; doubles */
#define LIMIT_DELAY_LAST_S 900u
#define LIMIT_RESET_OBJECTS 4096u /* objects that C_InitToken removes in one command */
#define LIMIT_MAX_FAIL_SO 3u
#define LIMIT_TICKET_S (12u * 3600u)
#define LIMIT_INVITE_S (24u * 3600u)
#define LIMIT_PEER_UNSEAL_WINDOW_S (2u * 3600u)
#define LIMIT_SIGNED_HEARTBEAT_S 600u
#define LIMIT_RESUME_S 3600u /* lifetime of a TLS session and of its resumption key */
#define LIMIT_CERT_SERVER_DAYS 7u
#define LIMIT_CERT_CLIENT_DAYS 825u
#define LIMIT_CERT_CA_DAYS 3650u
#define LIMIT_CA_EARLIER 4u         /* retired CAs whose clients can still get a new certificate */
#define LIMIT_CA_SPREAD_S 5u        /* for every member to follow a rotation of the CA */
#define LIMIT_CA_AFTER_SMK_S 86400u /* from an SMK rollover for cause to that of the CA */
#define LIMIT_CA_ROWS 256u          /* clients, and secrets, in one `ca rotate status` */
#define LIMIT_CLOCK_EARLIEST_S 1796083200u   /* 2026-12-01: a clock before this date is wrong */
#define LIMIT_CERT_CA_MISDATED_S 2051222400u /* 2035-01-01: a CA that ends sooner is misdated */

/* Quorum approval (docs/operations/approvals.md) */
#define LIMIT_APPROVERS 16u /* per rule */
#define LIMIT_APPROVER_NAME 32u
#define LIMIT_APPROVAL_RULE 1104u        /* all rules share one LIMIT_ANNEX_SECTION */
#define LIMIT_APPROVAL_TEXT 6144u        /* of a request */
#define LIMIT_SSH_SIGNATURE 2304u        /* with its key; enough for RSA-8192 */
#define LIMIT_APPROVAL_SIGNATURES 36896u /* one from each approver, each with a u16 size */
#define LIMIT_APPROVAL_S 604800u         /* longest lifetime of a request */
#define LIMIT_APPROVAL_USUAL_S 86400u
#define LIMIT_APPROVAL_LEAST_S 60u
#define LIMIT_APPROVALS 256u           /* open requests in a cluster */
#define LIMIT_APPROVALS_OF_ONE 32u     /* of those, per client, and reserved for administrators */
#define LIMIT_APPROVAL_USED_S 600u     /* how long a used request is kept */
#define LIMIT_APPROVAL_DRAFTS 64u      /* guarded operations that a core has in progress */
#define LIMIT_APPROVAL_READY_MS 60000u /* from presenting the signatures to the operation */
#define LIMIT_APPROVALS_SPENT 1024u    /* executed requests that a core remembers singly */

/* Multifactor quorum authentication. */
#define LIMIT_PED_HOLDERS 15u
#define LIMIT_PED_QUORUM (52u + LIMIT_PED_HOLDERS * 128u)
#define LIMIT_PED_REQUESTS 32u     /* pending in one core, shared fairly among accounts */
#define LIMIT_PED_REQUEST_S 900u   /* to complete a request, and again to use it */
#define LIMIT_PED_LOGIN_S 900u     /* a keyring role's quorum login */
#define LIMIT_PED_DOWNTIME_S 7200u /* that auto-activation survives */
#define LIMIT_PED_LOADED 4u        /* quorum files that a core remembers */
#define LIMIT_PED_COMMAND 2048u    /* a command with its arguments */
#define LIMIT_PED_TEXT 6144u       /* of a request */
#define LIMIT_PED_FILE 65536u
#define LIMIT_PED_ROUNDS 4u      /* quorums that one command waits for */
#define LIMIT_PED_POLL_MS 1000u  /* longest pause between its checks */
#define LIMIT_PED_TOUCH_MS 60000 /* for a FIDO2 device */

/* The audit log (docs/operations/audit.md) */
#define LIMIT_AUDIT_LINE 4096u        /* of a record or a seal */
#define LIMIT_AUDIT_BATCH 128u        /* records under one seal */
#define LIMIT_AUDIT_TEXT 256u         /* a message of an application, before its escapes */
#define LIMIT_AUDIT_NOTES 32u         /* messages of a client in a second */
#define LIMIT_AUDIT_COMMANDS 64u      /* admin commands in progress; each reserves space */
#define LIMIT_AUDIT_COMMAND_MS 80000u /* then a command's outcome is recorded as unknown */
#define LIMIT_AUDIT_RETRY_MS 200u     /* between attempts to record an outcome */
#define LIMIT_AUDIT_CLASSES_MS 6000u  /* `audit classes` waits for the other members */
#define LIMIT_AUDIT_MS 1000u          /* key uses are buffered, so a crash may lose this much */
#define LIMIT_AUDIT_MIB 16u           /* kept by a core until exported (HSM policy 60) */
#define LIMIT_AUDIT_MIB_MOST 1024u
#define LIMIT_AUDIT_KEPT 128u      /* heads of removed members and of earlier logs */
#define LIMIT_AUDIT_KEPT_CORE 8u   /* of these, for one core */
#define LIMIT_AUDIT_FLUSH_MS 2000u /* wait for the exported files to catch up with the core */
#define LIMIT_AUDIT_QUERY_MS 8000u /* wait for a member's head, or for a chunk of its log */
#define LIMIT_AUDIT_RUNS 16384u    /* log ranges that a reader accepts out of order */
#define LIMIT_AUDIT_PENDING ((size_t)512 << 20)  /* bytes of lines that wait for earlier ones */
#define LIMIT_AUDIT_DIGESTS ((size_t)2047 << 20) /* bytes of line hashes for one range */
#define LIMIT_AUDIT_ENCRYPTED ((size_t)1 << 30)  /* bytes of one encrypted export */
#define LIMIT_AUDIT_LINKS 8u                     /* consistency proofs in one proof file */
#define LIMIT_AUDIT_UNSEALED 4096u /* search results that wait for the seal naming their member */
#define LIMIT_AUDIT_IDS 64u        /* ids that one name in a search may stand for */

/* Functionality modules. */
#define LIMIT_MODULES 32u /* names per keyring, loaded or not */
#define LIMIT_MODULE_NAME 32u
#define LIMIT_MODULE_CODE 122880u
#define LIMIT_MODULE_CHUNK 30720u   /* of code, per stored object */
#define LIMIT_MODULE_FILE 129024u   /* the code with its signature, or its seals */
#define LIMIT_MODULE_FUEL 10000000u /* instructions per call, by default */
#define LIMIT_MODULE_FUEL_MOST 100000000u
#define LIMIT_MODULE_MIB 16u /* memory, by default */
#define LIMIT_MODULE_MIB_MOST 32u
#define LIMIT_MODULE_PROCESS_MIB 160u /* address space, with the interpreter */
#define LIMIT_MODULE_DEPTH 1000u      /* nested functions */
#define LIMIT_MODULE_LOCALS 1024u     /* per function */
#define LIMIT_MODULE_TABLE 4096u      /* function pointers */
#define LIMIT_MODULE_DATA 16384u      /* input, output, or an argument of an import */
#define LIMIT_MODULE_SMALL 2048u      /* output that fits a small ring slot */
#define LIMIT_MODULE_STATE 1024u      /* per module and key */
#define LIMIT_MODULE_STATE_BLOB 1536u /* with its seal and tags */
#define LIMIT_MODULE_TEXT 200u        /* a reason or an audit note */
#define LIMIT_MODULE_KEYS 4u          /* per call */
#define LIMIT_MODULE_REQUESTS 64u     /* to the core, per call */
#define LIMIT_MODULE_MS 3000u         /* to run a call, and to wait for a process */
#define LIMIT_MODULE_IDLE_MS 60000u   /* an unused process is then ended */
#define LIMIT_MODULE_PROCESSES 16u    /* per worker */
#define LIMIT_MODULE_CALLS 160u       /* in progress, per worker */
#define LIMIT_MODULE_CLIENT_CALLS 64u /* of those, per client */
#define LIMIT_MODULE_LARGE_CALLS 3u   /* of those, in large ring slots */
#define LIMIT_MODULE_BATCH 32u        /* calls per wakeup of a process */
#define LIMIT_MODULE_BATCH_MS 3u      /* it then starts no more of them */
#define LIMIT_MODULE_PAUSE_US 100u    /* least time for a busy ring between two rounds */
#define LIMIT_MODULE_NICE 4           /* added to the niceness of a module process */
#define LIMIT_MODULE_PACKET 131072u
#define LIMIT_MODULE_LOOKUPS 256u /* manifests that a worker caches */
#define LIMIT_MODULE_CACHE 128u   /* chunks that the key manager caches */
#define LIMIT_MODULE_ATTEMPTS 16u /* of one request whose state changed meanwhile */

/* The ring between daemon and worker */
#define LIMIT_RING_SMALL_SLOTS 256u
#define LIMIT_RING_SMALL 4096u
#define LIMIT_RING_LARGE_SLOTS 8u
#define LIMIT_RING_LARGE 131072u
#define LIMIT_RING_WAIT_MS 50u
#define LIMIT_RING_GATHERED 32u          /* requests of one loop iteration per wakeup */
#define LIMIT_RING_DEFERRED 8u           /* replies of a busy worker per wakeup */
#define LIMIT_RING_DEFER_US 150u         /* or more, until they add up to this much work */
#define LIMIT_RING_DEFER_MS 4u           /* longest delay of such a reply, plus one operation */
#define LIMIT_RING_POLL_US 100u          /* the daemon spins at most so long for a reply */
#define LIMIT_RING_POLL_CALLS 4u         /* with at most this many calls in flight */
#define LIMIT_RING_TAKE_US 4u            /* if the worker takes the request within this time */
#define LIMIT_RING_LINGER_US 150u        /* how long a worker spins for the next call */
#define LIMIT_RING_LINGER_CALLS 16u      /* it spins after at most this many such quick calls */
#define LIMIT_CORE_WAITING 4096u         /* queued per client; 1/n of it if n clients wait */
#define LIMIT_KEYGEN_WAITING 8u          /* of those, long RSA keys, generated one at a time */
#define LIMIT_CORE_AHEAD_US 1000u        /* client work in one worker's ring; the rest is queued */
#define LIMIT_CORE_ALONE_US 10000u       /* the same with a single client, to save wakeups */
#define LIMIT_CORE_MIDDLE_US 200u        /* longer calls, such as RSA, may occupy all workers */
#define LIMIT_CORE_PAUSE_US 3000u        /* only if others made no short call for this long */
#define LIMIT_CORE_PROMPT_US 500u        /* a client that calls again this soon is interactive */
#define LIMIT_CORE_RESERVE_PERIOD_MS 20u /* a worker awaits it for a share of this */
#define LIMIT_CORE_HEAVY_MS 20u          /* longer calls leave one worker for other clients */
#define LIMIT_RING_OWN_SMALL 32u         /* ring slots reserved for the member's own calls */
#define LIMIT_RING_OWN_LARGE 2u
#define LIMIT_QUARANTINE_MS 60000u /* how long a request that killed a worker is refused */

/* Times, milliseconds */
#define LIMIT_CONNECT_MS 2000u
#define LIMIT_NEXT_ADDRESS_MS 1000u /* a client's wait for TCP, if the name has more addresses */
#define LIMIT_LOOKUP_MS 15000u      /* enough for the resolver to skip two dead name servers */
#define LIMIT_FORK_WAIT_MS 30000u   /* how long fork waits for our OpenSSL calls */
#define LIMIT_REQUEST_MS 5000u
#define LIMIT_SILENCE_MS 1000u /* for a member's host to acknowledge a client's data */
#define LIMIT_CALL_MS 20000u
#define LIMIT_ADMIN_MS 40000u       /* an admin command; a join includes the clone handshake */
#define LIMIT_READ_BARRIER_MS 1000u /* of that, for a read that may use older state */
#define LIMIT_SLOT_EVENT_MS 5000u   /* polling interval of C_WaitForSlotEvent */
#define LIMIT_HEDGE_MS 20u          /* shortest wait before a hedged request */
#define LIMIT_HEDGE_LAST_MS 80u     /* longest, however slow the first member is */
#define LIMIT_HEDGE_WRITE_MS 2000u  /* the same for a write, which is applied only once */
#define LIMIT_HEDGE_PERCENT 5u      /* hedged requests, as a share of all requests */
#define LIMIT_HEDGE_BURST 64u       /* hedged requests in one burst */
#define LIMIT_RETRY_PERCENT 10u     /* retries, as a share of all requests */
#define LIMIT_RETRY_BURST 256u
#define LIMIT_RETRY_PER_S 20u         /* retries allowed to a mostly idle client */
#define LIMIT_KEYGEN_MS 120000u       /* one RSA key; 8192 bits take 5 to 13 s, rarely 40 */
#define LIMIT_KEYGEN_CALL_MS 150000u  /* the daemon's wait, including queued keys */
#define LIMIT_KEYGEN_TOTAL_MS 160000u /* minimum timeout of the client's entire call */
#define LIMIT_KEYGEN_SHORT_BITS 3072u /* longer RSA keys are generated in the background */
#define LIMIT_HANDSHAKE_MS 10000u
#define LIMIT_FRAME_MS 30000u /* to receive one client or admin frame */
#define LIMIT_ELECTION_MS 600u
#define LIMIT_HEARTBEAT_MS 100u
#define LIMIT_JOIN_SKEW_S 5u
#define LIMIT_CLOCK_AHEAD_S 30u  /* the leader's clock may lead a majority's by this */
#define LIMIT_DISK_LATE_MS 2500u /* a leader with a slower disk goes silent to be replaced */
#define LIMIT_DISK_STALL_MS 10000u
#define LIMIT_CORE_ANSWER_MS 500u /* a core that takes longer counts as unavailable */
#define LIMIT_CORE_AWAY_MS 5000u  /* then a leader without a core transfers leadership */
#define LIMIT_ROLLBACK_MS 1000u   /* between writes of the rollback detection state */
#define LIMIT_HAND_OVER_MS 2000u  /* for a leadership transfer; then an election follows */

/* HA groups */
#define LIMIT_HA_GROUPS 16u /* per client */
#define LIMIT_HA_FILE 65536u
#define LIMIT_HA_SILENCE_MS 400u  /* before a key operation moves to another cluster */
#define LIMIT_HA_CHECK_MS 2000u   /* between health checks */
#define LIMIT_HA_RETRY_MS 30000u  /* between automatic synchronizations that fail */
#define LIMIT_HA_BATCH 1024u      /* objects per cloning call */
#define LIMIT_HA_HANDLES 4194304u /* objects that one process has seen in a group */

/* SMK rollover (docs/internals/rollover.md) */
#define LIMIT_SYSTEM_BLOB 2048u         /* the sealed key of the CA */
#define LIMIT_ROLLOVER_DRAFT_MS 300000u /* a core keeps a new SMK for its start to be committed */
#define LIMIT_ROLLOVER_SKIPPED 1024u    /* aborted rollovers that a starting core may have missed */
#define LIMIT_ROLLOVER_EVERY_S 315360000u /* longest interval of the schedule: 3,650 days */
#define LIMIT_ROLLOVER_SMKS 8u            /* older SMKs that a keyring's census tells apart */
#define LIMIT_ROLLOVER_CENSUS 4096u       /* objects counted per command; part of the log format */
#define LIMIT_ROLLOVER_KEYRINGS 64u       /* keyrings per such command */
#define LIMIT_ROLLOVER_RECORDS 16u        /* records being resealed at once */
#define LIMIT_ROLLOVER_BATCH 98304u       /* bytes of objects per core call and command */
#define LIMIT_ROLLOVER_BATCHES 12u        /* under way per member; one while clients are busy */
#define LIMIT_ROLLOVER_SLOW_MS 250u       /* a batch that takes longer lowers that number */
#define LIMIT_ROLLOVER_REST_MS 3000u      /* between batches while clients are busy */
#define LIMIT_ROLLOVER_NAMES 8u           /* waiting keyrings that `status` names */

/* Backups (docs/internals/formats.md 10) */
#define LIMIT_SHARES 16u       /* shares of a recovery key */
#define LIMIT_SHARES_NEEDED 7u /* largest threshold for opening a backup */
#define LIMIT_BACKUP_SHARE_MANIFEST (8u + LIMIT_SHARES * 48u + LIMIT_KEM_PUBLIC)
#define LIMIT_BACKUP_BOX 22080u /* the part of a backup that the core seals */
#define LIMIT_BACKUP_FRONT (200u + LIMIT_BACKUP_SHARE_MANIFEST + LIMIT_BACKUP_BOX)
#define LIMIT_BACKUP_CHUNK 1048576u     /* rows that are sealed together */
#define LIMIT_BACKUP_READ 98304u        /* backup bytes per admin frame */
#define LIMIT_RESTORE_S 3600u           /* how long the core keeps an opened backup */
#define LIMIT_RESTORE_ROWS 196608u      /* row bytes per command; one row may exceed it */
#define LIMIT_STAGE_S 3600u             /* how long restored objects wait for their keyring's row */
#define LIMIT_DESTROYED 1000000u        /* tombstones that stop a restore of destroyed objects */
#define LIMIT_RESTORE_NAMES 64u         /* keys that one restore can name */
#define LIMIT_SMK_SLOTS 100u            /* SMK backups per Backup HSM, as in Thales Luna 7 */
#define LIMIT_SMK_NAME 64u              /* bytes in a slot's name */
#define LIMIT_MIGRATION_S 604800u       /* time allowed to complete a keyring migration */
#define LIMIT_BACKUPS 1024u             /* files read from a member's backup directory */
#define LIMIT_BACKUPS_ROTATED 4096u     /* scheduled backups that one round of retention compares */
#define LIMIT_BACKUP_JOBS 64u           /* finished jobs whose result a member remembers */
#define LIMIT_BACKUP_SKEW_S 300u        /* larger differences are clock jumps or future dates */
#define LIMIT_BACKUP_RETRY_S 600u       /* between two attempts of the schedule */
#define LIMIT_BACKUP_LATE_S 3600u       /* a scheduled backup that is this late counts as failed */
#define LIMIT_BACKUP_ANNOUNCE_MS 30000u /* between attempts to log the first backup */
#define LIMIT_BACKUP_COPY_FLOOR 1073741824u /* a temporary copy leaves this, or a tenth, free */

/* Monitoring (docs/operations/monitoring.md) */
#define LIMIT_WEB_CONNECTIONS 64u
#define LIMIT_WEB_MEMORY 33554432u /* bytes of large bodies and unsent responses */
#define LIMIT_METRICS 16777216u    /* bytes of a response */
#define LIMIT_METRICS_MS 250u      /* how long a response is cached */
#define LIMIT_LIVE_MS 10000u       /* a loop stalled this long fails the liveness check */
#define LIMIT_READY_STALE_S 300u   /* a member cut off for longer is not ready */
#define LIMIT_ENDING_DAYS 30u      /* client certificates count as expiring within this */
#define LIMIT_ENDING_ROWS 256u     /* of those, examined per response */

/* Every HTTP listener (docs/reference/http.md) */
#define LIMIT_HTTP_HEAD 16384u        /* bytes of a request's URL and headers */
#define LIMIT_HTTP_SMALL 16384u       /* bytes of a body that the memory budget does not count */
#define LIMIT_HTTP_UNSENT 268435456u  /* bytes of one response */
#define LIMIT_HTTP_MS 10000u          /* for the handshake, the head, and a pause in the body */
#define LIMIT_HTTP_RATE 65536u        /* bytes of a body that earn another second */
#define LIMIT_HTTP_IDLE_MS 120000u    /* between requests; Go's clients give up after 90 s */
#define LIMIT_HTTP_HANDLER_MS 300000u /* from a complete request to its response */
#define LIMIT_HTTP_LINGER_MS 10000u   /* for the peer to read the last response */

/* The gateway (docs/reference/transit-api.md) */
#define LIMIT_GATEWAY_MOUNTS 16u
#define LIMIT_GATEWAY_CONNECTIONS 16384u
#define LIMIT_GATEWAY_MONITORS 64u /* connections of the monitoring endpoint */
#define LIMIT_GATEWAY_BODY 33554432u
#define LIMIT_GATEWAY_SMALL_BODY 65536u    /* of a route without bulk data */
#define LIMIT_GATEWAY_INLINE_BODY 1048576u /* larger ones are decoded off the event loop */
#define LIMIT_GATEWAY_RESPONSE 134217728u
#define LIMIT_GATEWAY_MEMORY 536870912u /* bytes of all requests in progress */
#define LIMIT_GATEWAY_SHARE 134217728u  /* of those, for one token or role */
#define LIMIT_GATEWAY_REQUESTS 4096u    /* in progress for one token or role */
#define LIMIT_GATEWAY_PLAINTEXT                                                                    \
    25034752u /* leaves 170 KiB of a decrypt request for other fields                              \
               */
#define LIMIT_GATEWAY_ASSOCIATED (LIMIT_PARAMETER - 64u) /* leaves space for the nonce */
#define LIMIT_GATEWAY_CONTEXT 1024u
#define LIMIT_GATEWAY_RANDOM 131072u
#define LIMIT_GATEWAY_BATCH 10000u
#define LIMIT_GATEWAY_JSON_DEPTH 32u
#define LIMIT_GATEWAY_DEPTH 512u         /* calls in flight per mount */
#define LIMIT_GATEWAY_ALONE_NS 16000000u /* their estimated cost while one token is active */
#define LIMIT_GATEWAY_SHARED_NS 2000000u /* and while several are */
#define LIMIT_GATEWAY_THREADS 8u         /* per pool */
#define LIMIT_GATEWAY_JOBS 4096u         /* per pool */
#define LIMIT_GATEWAY_CACHE 16384u       /* tokens, and keys per mount */
#define LIMIT_GATEWAY_STALE_MS 2000u     /* age of a cached token or key */
#define LIMIT_GATEWAY_CHECK_MS 1000u     /* between checks of a mount's login */
#define LIMIT_GATEWAY_UPKEEP_MS 300000u  /* between rounds of scheduled rotation and tidying */
#define LIMIT_GATEWAY_STOP_MS 10000u     /* for requests in progress after SIGTERM */
#define LIMIT_GATEWAY_COUNTERS 1024u
#define LIMIT_GATEWAY_ATTEMPTS 64u /* of a conditional write; roles tried for a certificate */
#define LIMIT_GATEWAY_POLICIES 32u /* per token */
#define LIMIT_GATEWAY_ANCESTORS 4u
#define LIMIT_GATEWAY_CREDENTIALS 10000u   /* tokens or secret ids of one role or parent */
#define LIMIT_GATEWAY_TOKEN_S 3600u        /* default lease of a login */
#define LIMIT_GATEWAY_TOKEN_MAX_S 2764800u /* default limit of renewals: 32 days */
#define LIMIT_JWT 16384u
#define LIMIT_JWT_KEYS 32u
#define LIMIT_JWT_SKEW_S 60u

/* Kubernetes KMS and KMIP (docs/integrations/kubernetes.md, kmip.md) */
#define LIMIT_KMS_CONNECTIONS 32u
#define LIMIT_KMS_CALLS 32u /* concurrent calls per connection */
#define LIMIT_KMS_MESSAGE 65536u
#define LIMIT_KMS_PLAINTEXT 720u /* so that the ciphertext stays below 1 KiB */
#define LIMIT_KMS_IDLE_MS 3600000u
#define LIMIT_KMIP_CONNECTIONS 256u
#define LIMIT_KMIP_CLIENTS 256u /* lines of [kmip] allow */
#define LIMIT_KMIP_IDLE_MS 3600000u
#define LIMIT_KMIP_REQUEST 1048576u
#define LIMIT_KMIP_RESPONSE 2097152u
#define LIMIT_KMIP_DEPTH 12u /* of nested structures */
#define LIMIT_KMIP_BATCH 32u
#define LIMIT_KMIP_VALUE 32768u /* bytes of a stored object, and of an object's attributes */
#define LIMIT_KMIP_ATTRIBUTES 128u
#define LIMIT_KMIP_FILTERS 4096u /* bytes of a Locate request */
#define LIMIT_KMIP_SCAN 10000u   /* keys that a Locate without a name reads */
#define LIMIT_KMIP_ATTEMPTS 16u  /* of a conditional write */

/* The web console (docs/operations/console.md) */
#define LIMIT_CONSOLE_SESSIONS 256u       /* with unused links, per member */
#define LIMIT_CONSOLE_SESSIONS_OF_ONE 16u /* per account; the least recently used one ends */
#define LIMIT_CONSOLE_LINK_S 600u         /* also for a sign-in at an OpenID provider */
#define LIMIT_CONSOLE_IDLE_S 1800u        /* default */
#define LIMIT_CONSOLE_SESSION_S 28800u    /* default */
#define LIMIT_CONSOLE_BODY 16384u         /* bytes of a request */
#define LIMIT_CONSOLE_PAGE 500u           /* rows */
#define LIMIT_CONSOLE_OFFSET 20000u       /* rows before a page */
#define LIMIT_CONSOLE_PROGRAMS 6u /* child processes for accounts, and as many for sign-ins */
#define LIMIT_CONSOLE_PROGRAMS_OF_ONE 3u /* per account or address */
#define LIMIT_CONSOLE_OUTPUT 16777216u   /* bytes held from one of them */
#define LIMIT_CONSOLE_MS 240000u         /* for one request */
#define LIMIT_OIDC_S 10u                 /* for one request to the provider */
#define LIMIT_OIDC_CACHE_S 300u          /* of its configuration */
#define LIMIT_LOAD_STEP_S 60u
#define LIMIT_LOAD_STEPS 60u
#define LIMIT_LOAD_QUERY_MS 1500u /* wait for another member's counts */

/* REST (docs/reference/rest-api.md) */
#define LIMIT_REST_PER_S 20u       /* requests per account */
#define LIMIT_REST_BURST 200u      /* burst size after a pause */
#define LIMIT_REST_CALLS 24u       /* concurrent calls per member */
#define LIMIT_REST_CALLS_OF_ONE 6u /* concurrent calls per account */
#define LIMIT_REST_CALLS_KEPT 6u   /* reserved for accounts with no call in progress */
#define LIMIT_REST_BODY 262144u    /* bytes: the largest admin frame, encoded as text */
#define LIMIT_REST_MS 60000u       /* from a request to the member's answer */

_Static_assert(LIMIT_BLOB < LIMIT_FRAME_CLIENT, "a blob fits a client frame");
_Static_assert(LIMIT_BLOB *LIMIT_OBJECTS_PER_COMMAND < LIMIT_COMMAND, "blobs fit a command");
_Static_assert(LIMIT_COMMAND < LIMIT_FRAME_PEER, "a command fits a peer frame");
_Static_assert(LIMIT_DATA + LIMIT_SIGNATURE + LIMIT_RING_SMALL < LIMIT_FRAME_CLIENT,
               "so does a verification");
_Static_assert(LIMIT_BLOB < LIMIT_RING_LARGE, "a blob fits a ring slot");
#endif
