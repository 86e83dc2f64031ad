/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that a user, a client or a peer can reach: sizes in bytes, times with their unit, and
 * counts. Every new queue, size or timeout gets its limit here. Polling intervals, retry pauses and
 * timeouts that concern a single source file are defined at the top of that file. */
#ifndef RINGKEEP_BASE_LIMITS_H
#define RINGKEEP_BASE_LIMITS_H

/* Objects (docs/internals/formats.md 2) */
#define LIMIT_BLOB 65536u
#define LIMIT_RECORD 4096u
#define LIMIT_POLICY_CHANGES 320u /* 64 policies, 5 bytes each */
#define LIMIT_MEMBERSHIP_ROWS 32u
#define LIMIT_MEMBERSHIP (56u + LIMIT_MEMBERSHIP_ROWS * 120u + 40u)
#define LIMIT_ATTRIBUTES 64u
#define LIMIT_TEMPLATE 49152u /* all that an object says, with the value of data and certificates  \
                               */
#define LIMIT_IMPORT_MATERIAL LIMIT_TEMPLATE
#define LIMIT_WRAPPED 16384u /* a wrapped key: PKCS#8 of the largest, and a mechanism's own bytes  \
                              */
#define LIMIT_PASSWORD 255u
#define LIMIT_PASSWORD_MIN 8u
#define LIMIT_DATA 65536u            /* one piece of data to sign or encrypt */
#define LIMIT_DATA_STREAM 67108864u  /* of one AES-GCM operation, which travels in such pieces */
#define LIMIT_SIGNATURE 49856u       /* of SLH-DSA; of RSA and curves 1,024 bytes suffice */
#define LIMIT_ENCAPSULATED 1568u     /* what ML-KEM sends */
#define LIMIT_PARAMETER 49152u       /* of a mechanism, encoded */
#define LIMIT_MODULE_SESSIONS 65536u /* of one program, in the PKCS#11 module */
#define LIMIT_DIGEST_STATE 65536u    /* what went into a digest whose state can be saved */
#define LIMIT_CONTINUATION 328u      /* a sealed state of a multi-part operation */
#define LIMIT_LABEL 32u
#define LIMIT_NAME 64u
#define LIMIT_ACCOUNT 32u /* name of an administrator */
#define LIMIT_ACCOUNTS 256u
#define LIMIT_ACCOUNT_NUMBERS                                                                      \
    10000u                       /* accounts that there ever were: a number is never given again */
#define LIMIT_ACCOUNT_KEYS 16u   /* SSH keys, certificates and tokens of one */
#define LIMIT_ACCOUNT_KEY 2048u  /* characters of an SSH key */
#define LIMIT_ACCOUNT_ROLES 64u  /* made beside the built-in ones */
#define LIMIT_ROLE_COMMANDS 192u /* of one */
#define LIMIT_DELEGATE_S 604800u /* an officer lends his power for a week at most */
#define LIMIT_SSH_USERS_FILE 12582912u /* accounts with their SSH keys, as a machine's users */
#define LIMIT_SSH_USERS_ROUNDS 1000u   /* changes of that file that one ringkeep-people follows */
#define LIMIT_SHELL_LINE 4096u
#define LIMIT_PREVIEW 2048u   /* bytes of the text that answers a dry run */
#define LIMIT_ENDING_DAYS 30u /* before its end a certificate is spoken of */
#define LIMIT_OBJECTS_PER_COMMAND 2u

/* The cluster */
#define LIMIT_MEMBERS 32u
#define LIMIT_AFFINITY_GROUPS 64u
#define LIMIT_CLUSTERS 10u            /* of one client */
#define LIMIT_CLUSTER_SLOTS 10000000u /* slot numbers of each: no client has had so many keyrings  \
                                       */
#define LIMIT_VOTERS 9u
#define LIMIT_KEYRINGS 3500u
#define LIMIT_CLIENTS 10000u
#define LIMIT_ASSIGNMENTS_PER_CLIENT 3500u
#define LIMIT_OBJECTS_PER_KEYRING 1000000u
#define LIMIT_INVITES 64u
#define LIMIT_IDS_TOGETHER 64u        /* writes of a client whose ids begin alike */
#define LIMIT_OUTCOME_WINDOW 1000000u /* indexes whose outcomes are remembered */
#define LIMIT_RESERVATIONS 64u
#define LIMIT_SWEEP_COMMANDS 256u /* a second, of 32 rows each, for what a deleted keyring left */
#define LIMIT_ADDRESS 64u         /* "host:port" with its zero */
#define LIMIT_HOST_NAME 253u
#define LIMIT_HOST_ADDRESSES 16u   /* of one name, tried in turn by a member */
#define LIMIT_LOOKUPS 256u         /* names that a member resolves at once */
#define LIMIT_CERT_NAMES 16u       /* in a server certificate, */
#define LIMIT_CERT_NAMES_TEXT 512u /* and their list as text */

/* Frames */
#define LIMIT_FRAME_UNAUTHENTICATED 4096u
#define LIMIT_FRAME_CLIENT 131072u
#define LIMIT_FRAME_PEER 1048576u
#define LIMIT_FRAME_ADMIN 131072u
#define LIMIT_COMMAND 262144u /* one encoded command of the replicated log */

/* Connections and queues */
#define LIMIT_CLIENT_CONNECTIONS 4096u
#define LIMIT_CLIENT_SHARE                                                                         \
    4u /* one client has a quarter of those at most; strangers as many on top */
#define LIMIT_OWN_FILES                                                                            \
    512u /* of a daemon's descriptors, not for its clients: store, log, core, members */
#define LIMIT_ADMIN_CONNECTIONS 32u /* root's; as many by SSH, and as many by HTTPS */
#define LIMIT_ADMIN_SHARE 8u        /* of those, one account's */
#define LIMIT_JOIN_CONNECTIONS 8u
#define LIMIT_PEER_CONNECTIONS 128u
#define LIMIT_REQUESTS_PER_CONNECTION 64u
#define LIMIT_SEND_TOGETHER 8u    /* requests of a program's threads that leave together, */
#define LIMIT_SEND_TOGETHER_MS 2u /* and how long the first may wait for that */
#define LIMIT_FAIR_QUEUE_CREDIT_MS                                                                 \
    10u                          /* of others' work, that a client gets at once after a pause */
#define LIMIT_TURN_REQUESTS 512u /* taken at a door in one turn of the loop, of all clients; */
#define LIMIT_TURN_SHARE 64u     /* of one at most, */
#define LIMIT_TURN_LEAST 4u      /* and at least, however many there are */
#define LIMIT_SEND_QUEUE (4u * 1024u * 1024u) /* bytes waiting on one connection */
#define LIMIT_PEER_SEND_QUEUE 16777216u
#define LIMIT_TERM_JUMP UINT64_C(4294967296) /* an election a second for 136 years */
#define LIMIT_PROPOSALS 4096u                /* proposed, not yet applied */
#define LIMIT_PROPOSAL_BATCH 1024u
#define LIMIT_PROPOSAL_BATCH_SIZE 1048576u /* bytes of one raft append or message */
#define LIMIT_RAFT_BATCHES 8u              /* appended, not yet committed */
#define LIMIT_RAFT_GATHER_MS 5u /* behind such a one, the next waits so long for more entries */
#define LIMIT_LOG_FILES_ENDING                                                                     \
    4u /* threads that wait for the kernel to let go of a file of the log */
#define LIMIT_RAFT_MESSAGE_ENTRIES 256u /* entries in one AppendEntries */
#define LIMIT_INDEX_WAITERS 4096u
#define LIMIT_GROUP_COMMIT_ENTRIES 8000u
#define LIMIT_GROUP_COMMIT_SIZE 8388608u /* of commands in one transaction: it lies in memory */
#define LIMIT_GROUP_COMMIT_MS 50u
/* With so many by then it goes on, since nothing is applied while a commit goes to disk. The
 * members do that at different times: one machine may have several, or one disk. */
#define LIMIT_GROUP_COMMIT_MANY 100u
#define LIMIT_GROUP_COMMIT_LEADER_MS 950u
#define LIMIT_GROUP_COMMIT_FOLLOWER_MS 650u
#define LIMIT_APPLY_QUEUE 33554432u
#define LIMIT_MARK_EVERY 1024u    /* indexes at which members compare their digests */
#define LIMIT_MARKS 8u            /* of those, kept by each member */
#define LIMIT_SCRUB_CHUNK 262144u /* bytes of the store read again, each SCRUB_MS */
#define LIMIT_SCRUB_MS 100u
#define LIMIT_SCRUB_EVALUATE_MS 1000u /* may a damaged member go now? */
#define LIMIT_SCRUB_PAUSE_S 600u      /* from the end of a walk to the next */
#define LIMIT_SCRUB_ROWS 16u          /* damaged rows that are named */
#define LIMIT_CHECK_PROBLEMS 32u      /* of one folder, told by ringkeep check */
#define LIMIT_DIVERGENCE_MS 3000u     /* states differ and no majority says which: writes stop */
#define LIMIT_RENEW_AGAIN_S 86400u    /* a state that is damaged twice in this time: stay down */
#define LIMIT_FIND_ROWS 64u           /* rows in one FIND reply */
#define LIMIT_CATALOGUE (256u * 1024u * 1024u) /* attributes that a member keeps, of all keyrings  \
                                                */
#define LIMIT_CLIENT_CATALOGUE (UINT64_C(2) << 30) /* and a client library, of one */
#define LIMIT_CHANGES 65536u  /* of a keyring, that a member remembers for searches */
#define LIMIT_QUARANTINE 256u /* request hashes refused after a worker's death */
#define LIMIT_SESSIONS_PER_CONNECTION 256u
#define LIMIT_LOGIN_WAITING 256u  /* logins that wait for their turn at one member */
#define LIMIT_LOGIN_ROUNDS 32u    /* keyrings and roles that one member compares at once */
#define LIMIT_LOGIN_ROUND_MS 500u /* then logins that were right wait for no more of their role */
#define LIMIT_PROOFS 256u         /* right passwords that a core remembers having compared */
#define LIMIT_PROOF_MS 10000u     /* and for how long; then scrypt says it once more */
#define LIMIT_FIND_IN_FLIGHT 32u  /* attribute calls of one FIND in the core */
#define LIMIT_FIND_SCAN 2048u     /* rows looked at in one turn of the loop, */
#define LIMIT_SEARCH_TURN_US 100u /* and time of it, for all searches */
#define LIMIT_SEARCHES_WAITING                                                                     \
    4096u /* of one client, for their turn; of each of n that wait, an n-th */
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

/* Snapshots and moving the state (docs/internals/replication.md 5, 21) */
#define LIMIT_SNAPSHOT_THRESHOLD 16384u /* entries applied since the last one */
#define LIMIT_SNAPSHOT_TRAILING 32768u  /* entries kept behind it */
#define LIMIT_INSTALL_SNAPSHOT_MS 1000u /* a leader offers its snapshot again */
#define LIMIT_LOG_BYTES                                                                            \
    536870912u                      /* payloads kept in memory; half: a snapshot is due,           \
                                       three quarters: no transfer's lease holds them */
#define LIMIT_LEASE_S 30u           /* a transfer's lease, renewed by its source */
#define LIMIT_LEASE_ENTRIES 262144u /* the log grows by so many for one transfer */
#define LIMIT_TRANSFER_LEASES 4u
#define LIMIT_TRANSFERS 2u            /* that one member is the source of */
#define LIMIT_TRANSFER_RATE 67108864u /* bytes a second, one transfer */
#define LIMIT_TRANSFER_CHUNK 262144u
#define LIMIT_TRANSFER_MS 10000u       /* nothing heard of the other side */
#define LIMIT_TRANSFER_COPY_MS 600000u /* a source copies, a target checks */
#define LIMIT_TRANSFER_KEEP_S 60u      /* a copy waits for its target to come back */
#define LIMIT_TRANSFER_RETRY_MS 1000u  /* first pause after a failed one; doubles */
#define LIMIT_TRANSFER_RETRY_LAST_MS 60000u
#define LIMIT_DISK_FLOOR 268435456u /* bytes left free on a member's disk */

/* The core */
#define LIMIT_HANDLES 65536u
#define LIMIT_WORKERS 16u
#define LIMIT_FAULTY_KEYS 64u    /* keys that a worker has set aside */
#define LIMIT_KEY_CACHE 256u     /* keyring contexts per worker */
#define LIMIT_USE_LEASE_MS 2000u /* a member uses keys of strict keyrings, from its question on */
#define LIMIT_USE_LEASE_SKEW 3u  /* percent: how much faster one member's clock may run */
#define LIMIT_SETTLING 4096u     /* strict commands that wait for the members at once */
#define LIMIT_CONTACT_MS 60000u  /* a member asks how old its state is */
#define LIMIT_MAX_STALE_H 24u    /* hours, where a keyring says nothing (policy 53) */
#define LIMIT_STALE_FOR_EVER 255u
#define LIMIT_GRACE_DAYS 7u /* where a keyring says nothing (policy 62) */
#define LIMIT_GRACE_MOST 90u
#define LIMIT_GRACE_SAVE_MS 600000u /* of a grace period, a crash forgets at most this much */
#define LIMIT_USES 32768u           /* keys whose uses a member counts (policy 63) */
#define LIMIT_USES_SHOWN 1000u      /* of them, in its metrics */
#define LIMIT_KEY_CHECK_MS 1000u    /* a cached keyring context is asked for anew */
#define LIMIT_CHALLENGES 1024u
#define LIMIT_CHALLENGE_S 60u
#define LIMIT_SCRYPT_THREADS 2u
#define LIMIT_SCRYPT_QUEUE 64u
#define LIMIT_KEYMGR_FRAME 16384u
#define LIMIT_KEYRING_FLOORS 4096u
#define LIMIT_GRANTS 4096u       /* keys that are authorized at one core; the oldest goes */
#define LIMIT_GRANT_S 3600u      /* how long a key stays authorized */
#define LIMIT_GRANT_ONCE_S 60u   /* time between a context login and its one use */
#define LIMIT_KEY_ATTEMPTS 4096u /* keys whose wrong tries a core counts for itself */
#define LIMIT_KEY_SECRET_MIN 8u  /* bytes of a key's own authorization data */
#define LIMIT_KEY_SECRET 255u
#define LIMIT_GUESSES 16u             /* failures of one login at one worker, before it must wait */
#define LIMIT_GUESS_FIRST_MS 2500u    /* the first wait; doubles with each eight failures more, */
#define LIMIT_GUESS_WAIT_MS 10000u    /* up to this; in such a time one failure is forgotten */
#define LIMIT_GUESS_FORGET_MS 600000u /* so long without a failure, and it begins anew */
#define LIMIT_GUESS_PATIENCE_MS 3000u /* the module waits so long for a decryption by itself */
#define LIMIT_CLONE_RUNS 8u
#define LIMIT_CLONE_S 30u
#define LIMIT_LOGIN_AGE_S 30u
#define LIMIT_RESERVATION_S 60u
#define LIMIT_RESERVED_MS 1000u /* then a login goes to a member that sees its reservation sooner  \
                                 */
#define LIMIT_MAX_FAIL 10u
#define LIMIT_CLIENT_LINES 20u    /* lines of the security log, a client's connection and second */
#define LIMIT_REFUSALS_LOGGED 64u /* lines of the security log, a worker or door and second */
#define LIMIT_AUDITOR_LOCK_S 600u /* after LIMIT_MAX_FAIL wrong passwords */
#define LIMIT_DELAY_FIRST_S 2u    /* pause after the try that fills a counter; doubles */
#define LIMIT_DELAY_LAST_S 900u
#define LIMIT_RESET_OBJECTS 4096u /* that C_InitToken takes away in one command */
#define LIMIT_MAX_FAIL_SO 3u
#define LIMIT_TICKET_S (12u * 3600u)
#define LIMIT_INVITE_S (24u * 3600u)
#define LIMIT_PEER_UNSEAL_WINDOW_S (2u * 3600u)
#define LIMIT_SIGNED_HEARTBEAT_S 600u
#define LIMIT_RESUME_S                                                                             \
    3600u /* a TLS session may be gone on with so long; a server's key for that lives as long */
#define LIMIT_CERT_SERVER_DAYS 7u
#define LIMIT_CERT_CLIENT_DAYS 825u
#define LIMIT_CERT_CA_DAYS 3650u
#define LIMIT_CLOCK_EARLIEST_S 1796083200u   /* 2026-12-01: a clock before this date is wrong */
#define LIMIT_CERT_CA_MISDATED_S 2051222400u /* 2035-01-01: a CA that ends sooner is misdated */

/* The audit log (docs/operations/audit.md) */
#define LIMIT_AUDIT_LINE 4096u   /* of a record or a seal */
#define LIMIT_AUDIT_BATCH 128u   /* records under one seal */
#define LIMIT_AUDIT_TEXT 256u    /* a message of an application, before its escapes */
#define LIMIT_AUDIT_NOTES 32u    /* messages of a client in a second */
#define LIMIT_AUDIT_COMMANDS 64u /* administrative commands in progress, each with reserved space  \
                                  */
#define LIMIT_AUDIT_COMMAND_MS 80000u /* then a command's outcome is recorded as unknown */
#define LIMIT_AUDIT_RETRY_MS 200u     /* between attempts to record an outcome */
#define LIMIT_AUDIT_CLASSES_MS 6000u  /* `audit classes` waits for the other members */
#define LIMIT_AUDIT_MS 1000u /* what a crash may lose of uses: so long are they in memory */
#define LIMIT_AUDIT_MIB 16u  /* that a core keeps until they are exported (HSM policy 60) */
#define LIMIT_AUDIT_MIB_MOST 1024u
#define LIMIT_AUDIT_KEPT 128u      /* heads of removed members and of earlier logs */
#define LIMIT_AUDIT_KEPT_CORE 8u   /* of these, for one core */
#define LIMIT_AUDIT_FLUSH_MS 2000u /* wait for the exported files to catch up with the core */
#define LIMIT_AUDIT_QUERY_MS 8000u /* wait for a member's head, or for a chunk of its log */
#define LIMIT_AUDIT_RUNS 16384u    /* stretches of logs that a reader gets out of order */
#define LIMIT_AUDIT_PENDING ((size_t)512 << 20)  /* bytes of lines that wait for earlier ones */
#define LIMIT_AUDIT_DIGESTS ((size_t)2047 << 20) /* bytes that remember one stretch's lines */
#define LIMIT_AUDIT_ENCRYPTED ((size_t)1 << 30)  /* bytes of one encrypted export */
#define LIMIT_AUDIT_LINKS 8u                     /* consistency proofs in one proof file */
#define LIMIT_AUDIT_UNSEALED 4096u /* search results that wait for the seal naming their member */
#define LIMIT_AUDIT_IDS 64u        /* ids that one name in a search may stand for */

/* The ring between daemon and worker */
#define LIMIT_RING_SMALL_SLOTS 256u
#define LIMIT_RING_SMALL 4096u
#define LIMIT_RING_LARGE_SLOTS 8u
#define LIMIT_RING_LARGE 131072u
#define LIMIT_RING_WAIT_MS 50u
#define LIMIT_RING_GATHERED                                                                        \
    32u /* requests of one turn of the daemon's loop that share one wake-up */
#define LIMIT_RING_DEFERRED 8u     /* replies of a busy worker that do, */
#define LIMIT_RING_DEFER_US 150u   /* and more, until they have taken so long */
#define LIMIT_RING_DEFER_MS 4u     /* the longest that such a reply waits, but for one operation */
#define LIMIT_RING_LINGER_US 150u  /* that a worker waits awake for the next call, */
#define LIMIT_RING_LINGER_CALLS 8u /* after so many at most that came as soon */
#define LIMIT_CORE_WAITING                                                                         \
    4096u /* calls of one client that wait for a worker; of each of n that wait, an n-th */
#define LIMIT_KEYGEN_WAITING 8u /* of them, long RSA keys: one is made at a time */
#define LIMIT_CORE_AHEAD_US                                                                        \
    1000u /* of clients' work that lies in one worker's ring; the rest waits in turns. */
#define LIMIT_CORE_ALONE_US                                                                        \
    10000u /* While there is one client alone: its replies share more wake-ups */
#define LIMIT_CORE_MIDDLE_US 200u /* what takes longer, such as RSA, keeps all workers only */
#define LIMIT_CORE_PAUSE_US 3000u /* while other clients' short calls have paused for so long */
#define LIMIT_CORE_HEAVY_MS 20u   /* calls that take longer leave a worker to the other clients */
#define LIMIT_RING_OWN_SMALL                                                                       \
    32u /* slots of each size that clients' calls leave to the member's own */
#define LIMIT_RING_OWN_LARGE 2u
#define LIMIT_QUARANTINE_MS 60000u /* how long a request that ended a worker is refused */

/* Times, milliseconds */
#define LIMIT_CONNECT_MS 2000u
#define LIMIT_NEXT_ADDRESS_MS 1000u /* a client's wait for TCP, if the name has more addresses */
#define LIMIT_LOOKUP_MS 15000u      /* enough for the resolver to skip two dead name servers */
#define LIMIT_FORK_WAIT_MS 30000u   /* a program's fork waits for the library's calls of OpenSSL */
#define LIMIT_REQUEST_MS 5000u
#define LIMIT_SILENCE_MS 1000u /* what a client sent and a member's machine does not acknowledge   \
                                */
#define LIMIT_CALL_MS 20000u
#define LIMIT_ADMIN_MS                                                                             \
    40000u /* an administrator's act: a join hands over the whole clone handshake */
#define LIMIT_READ_BARRIER_MS 1000u /* of it, where what is known from before will do */
#define LIMIT_SLOT_EVENT_MS 5000u   /* C_WaitForSlotEvent looks again */
#define LIMIT_HEDGE_MS 20u          /* least silence before a client asks a second member, */
#define LIMIT_HEDGE_LAST_MS 80u     /* and most, however slow the first usually is */
#define LIMIT_HEDGE_WRITE_MS 2000u  /* the same for a write, which both may take up and one does */
#define LIMIT_HEDGE_PERCENT 5u      /* second tries, of a client's requests */
#define LIMIT_HEDGE_BURST 64u       /* that may be made at once */
#define LIMIT_RETRY_PERCENT 10u     /* tries after one that failed, of a client's requests */
#define LIMIT_RETRY_BURST 256u
#define LIMIT_RETRY_PER_S 20u /* and of a client that does little else */
#define LIMIT_KEYGEN_MS                                                                            \
    120000u /* one RSA key: of 8192 bits 5 to 13 s of processor time, rarely 40 */
#define LIMIT_KEYGEN_CALL_MS 150000u  /* a daemon waits so long for one, and for those before it */
#define LIMIT_KEYGEN_TOTAL_MS 160000u /* a client's whole call of that kind, at least */
#define LIMIT_KEYGEN_SHORT_BITS                                                                    \
    3072u /* longer RSA keys are made beside the worker's other work, one at a time */
#define LIMIT_HANDSHAKE_MS 10000u
#define LIMIT_FRAME_MS                                                                             \
    30000u /* from a frame's first byte to its last, at the doors of clients and admins */
#define LIMIT_ELECTION_MS 600u
#define LIMIT_HEARTBEAT_MS 100u
#define LIMIT_JOIN_SKEW_S 5u
#define LIMIT_CLOCK_AHEAD_S 30u  /* of a leader's clock before a majority's */
#define LIMIT_DISK_LATE_MS 2500u /* then a leader falls silent, and another is elected */
#define LIMIT_DISK_STALL_MS 10000u
#define LIMIT_CORE_ANSWER_MS 500u /* a core that takes longer counts as away */
#define LIMIT_CORE_AWAY_MS 5000u  /* then a leader without a core hands over */
#define LIMIT_ROLLBACK_MS 1000u   /* between two writes of what members are known to have had */
#define LIMIT_HAND_OVER_MS 2000u  /* then an election does it */

/* Backups (docs/internals/formats.md 10) */
#define LIMIT_SHARES 16u       /* of a recovery key, */
#define LIMIT_SHARES_NEEDED 7u /* and how many of them open a backup at most */
#define LIMIT_BACKUP_SHARE_MANIFEST (8u + LIMIT_SHARES * 48u)
#define LIMIT_BACKUP_BOX 8704u /* what a core seals into one */
#define LIMIT_BACKUP_FRONT (200u + LIMIT_BACKUP_SHARE_MANIFEST + LIMIT_BACKUP_BOX)
#define LIMIT_BACKUP_CHUNK 1048576u /* rows that are sealed together */
#define LIMIT_BACKUP_READ 98304u    /* bytes of a backup in one frame of the admin door */
#define LIMIT_RESTORE_S 3600u /* a backup that was opened with its shares stays so in the core */
#define LIMIT_RESTORE_ROWS 196608u /* bytes of rows in one command; a row may go beyond it */
#define LIMIT_STAGE_S 3600u /* objects of a keyring that is restored wait so long for its row */
#define LIMIT_DESTROYED                                                                            \
    1000000u /* destroyed objects that are remembered, so that no restore brings them back */
#define LIMIT_RESTORE_NAMES 64u /* keys that one restore can name */
#define LIMIT_SMK_SLOTS 100u    /* backups of an SMK in one Backup HSM, as in the model */
#define LIMIT_SMK_NAME 64u      /* bytes in a slot's name */
#define LIMIT_MIGRATION_S                                                                          \
    604800u                 /* a keyring for another cluster is sealed and taken there in a week */
#define LIMIT_BACKUPS 1024u /* files in a member's folder of backups that are looked at */
#define LIMIT_BACKUPS_ROTATED 4096u /* scheduled backups that one round of retention compares */
#define LIMIT_BACKUP_JOBS 64u       /* finished jobs whose result a member remembers */
#define LIMIT_BACKUP_SKEW_S 300u  /* a larger step is a clock jump; a later date is in the future  \
                                   */
#define LIMIT_BACKUP_RETRY_S 600u /* between two attempts of the schedule */
#define LIMIT_BACKUP_LATE_S 3600u /* a scheduled backup that is this late counts as failed */
#define LIMIT_BACKUP_ANNOUNCE_MS 30000u /* between attempts to record the first backup in the log  \
                                         */
#define LIMIT_BACKUP_COPY_FLOOR 1073741824u /* a temporary copy leaves this, or a tenth, free */

/* Watching (docs/operations/monitoring.md) */
#define LIMIT_WEB_CONNECTIONS 64u
#define LIMIT_WEB_MS 10000u      /* from a connection to the end of its answer */
#define LIMIT_WEB_HEAD 4096u     /* bytes of a request's headers */
#define LIMIT_METRICS 16777216u  /* bytes of an answer */
#define LIMIT_METRICS_MS 250u    /* who asks sooner gets the last answer again */
#define LIMIT_LIVE_MS 10000u     /* a daemon whose loop has not turned for so long is not alive */
#define LIMIT_READY_STALE_S 300u /* a member that is cut off for longer should get no new clients  \
                                  */
#define LIMIT_ENDING_DAYS 30u    /* certificates of clients that are counted as ending */
#define LIMIT_ENDING_ROWS 256u   /* of them looked at for one answer */

/* REST (docs/reference/rest-api.md) */
#define LIMIT_REST_PER_S 20u       /* requests of one account, */
#define LIMIT_REST_BURST 200u      /* and so many after a pause */
#define LIMIT_REST_CALLS 24u       /* that the member works on at once, */
#define LIMIT_REST_CALLS_OF_ONE 6u /* and of one account */
#define LIMIT_REST_CALLS_KEPT 6u   /* the last ones are for accounts that have none */
#define LIMIT_REST_BODY 262144u    /* bytes: the largest frame of the admin door in digits */
#define LIMIT_REST_MS 60000u       /* from a request to the member's answer */

_Static_assert(LIMIT_BLOB < LIMIT_FRAME_CLIENT, "a blob fits a client frame");
_Static_assert(LIMIT_BLOB *LIMIT_OBJECTS_PER_COMMAND < LIMIT_COMMAND, "blobs fit a command");
_Static_assert(LIMIT_COMMAND < LIMIT_FRAME_PEER, "a command fits a peer frame");
_Static_assert(LIMIT_DATA + LIMIT_SIGNATURE + LIMIT_RECORD < LIMIT_FRAME_CLIENT,
               "so does a verification");
_Static_assert(LIMIT_BLOB < LIMIT_RING_LARGE, "a blob fits a ring slot");
#endif
