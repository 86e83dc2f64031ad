/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that only appliance/ uses. Shared ones are in base/limits.h. */
#ifndef RINGKEEP_APPLIANCE_LIMITS_H
#define RINGKEEP_APPLIANCE_LIMITS_H

#include "base/limits.h"

/* Operations, names and accounts */
#define LIMIT_SSH_USERS_FILE 12582912u /* bytes in the file of accounts and their SSH keys */
#define LIMIT_SSH_USERS_ROUNDS 1000u   /* changes of that file per run of ringkeep-people */

/* The cluster */
#define LIMIT_PARTITION_BURST_MS 50u  /* how early a rate-limited operation may start */
#define LIMIT_PARTITION_WAIT_MS 2000u /* longest rate-limit delay; beyond it, ERR_BUSY */
#define LIMIT_DELETION_SURVEY 10000u  /* objects in which a deletion looks for protected keys */
#define LIMIT_SWEEP_COMMANDS 256u     /* per second, 32 rows each, to purge a deleted keyring */
#define LIMIT_CERT_NAMES_TEXT 512u    /* bytes in a certificate's list of host names */

/* Connections and queues */
#define LIMIT_CLIENT_CONNECTIONS 4096u
#define LIMIT_IDLE_MS 250u          /* of silence, before a connection may be closed to make room */
#define LIMIT_OWN_FILES 512u        /* descriptors kept for store, log, core and peers */
#define LIMIT_ADMIN_CONNECTIONS 32u /* each for root, SSH and HTTPS */
#define LIMIT_ADMIN_SHARE 8u        /* admin connections per account */
#define LIMIT_TURN_REQUESTS 512u    /* requests that a listener reads per loop iteration */
#define LIMIT_TURN_SHARE 64u        /* maximum requests per client and iteration */
#define LIMIT_TURN_MIN_SHARE 4u     /* minimum share, however many clients there are */
#define LIMIT_TURN_HANDSHAKE 64u    /* requests that take as long as a step of a handshake */
#define LIMIT_SEND_QUEUE (4u * 1024u * 1024u)  /* bytes waiting on one connection */
#define LIMIT_TRANSACTIONS 256u                /* open at one member, each within LIMIT_COMMAND */
#define LIMIT_TRANSACTION_IDLE_MS 180000u      /* outlasts the slowest key generation */
#define LIMIT_FIND_ROWS 64u                    /* rows in one FIND reply */
#define LIMIT_CATALOGUE (256u * 1024u * 1024u) /* bytes in a member's attribute cache */
#define LIMIT_LOGIN_WAITING 256u               /* queued logins per member */
#define LIMIT_LOGIN_ROUNDS 32u      /* keyring roles whose passwords are checked at once */
#define LIMIT_LOGIN_FAST_ROUNDS 16u /* further ones whose passwords need no slow hash */
#define LIMIT_LOGIN_ROUND_MS 500u   /* how long queued logins may share a reservation */
#define LIMIT_LOGIN_KEPT 256u       /* reservations kept between logins, per member */
#define LIMIT_FIND_IN_FLIGHT 32u    /* concurrent core calls for the attributes of one FIND */
#define LIMIT_FIND_SCAN 2048u       /* rows scanned per loop iteration */

/* Clients whose protocol version is too old (appliance/state/refused_clients.h) */
#define LIMIT_REFUSED_CLIENTS 64u        /* that a member remembers */
#define LIMIT_REFUSED_SHOWN_MS 86400000u /* how long `status` names one after its last attempt */
#define LIMIT_REFUSED_LOG_MS 600000u     /* between two log lines about one of them */
#define LIMIT_REFUSED_UNLISTED_MS 1000u  /* between two log lines about all further ones */

/* Reports of limits (appliance/task/capacity.def) */
#define LIMIT_NEAR_PERCENT 90u            /* of a counted limit, from which `status` warns */
#define LIMIT_CAPACITY_SHOWN_MS 86400000u /* how long `status` reports any other */
#define LIMIT_CAPACITY_LOG_MS 60000u      /* between two log lines about one */

/* Searching and resealing */
#define LIMIT_SEARCH_TURN_US 100u    /* time for all searches per loop iteration */
#define LIMIT_SEARCHES_WAITING 4096u /* queued per client; 1/n of it if n clients wait */
#define LIMIT_SEARCH_BACKLOG 64u     /* with more untagged objects, a search lists the keyring */
#define LIMIT_RESEAL_IN_FLIGHT 16u   /* concurrent core calls for resealing */
#define LIMIT_RESEAL_RETRY_MS 1000u  /* pause after a batch that failed */
#define LIMIT_RESEAL_CHECK_MS 60000u /* between two checks of a fully indexed keyring */
#define LIMIT_CATALOGUE_IDLE_S 900u

/* The core */
#define LIMIT_GRACE_SAVE_MS 600000u /* elapsed deletion grace time that a crash may lose */
#define LIMIT_DELETED_ROWS 128u     /* deleted objects that one request lists */
#define LIMIT_EXPIRY_PASS_MS 60000u /* pause between searches for expired deleted objects */
#define LIMIT_USES_SHOWN 1000u      /* keys whose use counts appear in metrics */
#define LIMIT_RESERVED_MS 1000u     /* wait for a login's reservation; then fail over */
#define LIMIT_CLIENT_LINES 20u      /* security log lines per connection and second */
#define LIMIT_LOGIN_COMMIT_MS 2000u /* the same for each command, while a leader is in contact */
#define LIMIT_STOPPING_MS 5000u     /* for open login attempts to finish before an orderly stop */
#define LIMIT_STOPPING_QUIET_MS                                                                    \
    400u /* for others to hear of a stop, and their attempts to show                               \
          */
#define LIMIT_SIGNED_HEARTBEAT_S 600u
#define LIMIT_CA_AFTER_SMK_S 86400u /* delay of CA rotation after an SMK rollover for cause */
#define LIMIT_CA_ROWS 256u          /* clients, and secrets, in one `ca rotate status` */

/* Key uses (docs/operations/key-usage.md) */
#define LIMIT_USES 131072u          /* keys whose last use a member holds in memory */
#define LIMIT_USES_COUNTED 32768u   /* keys with a count (policy 63) that are evicted last */
#define LIMIT_USES_RESERVED 16384u  /* rows kept for keyrings with few unreported uses */
#define LIMIT_USES_SHARE 1024u      /* unreported uses up to which a keyring may take those rows */
#define LIMIT_USES_REPORT_MS 10000u /* average time between reports that are not full */
#define LIMIT_USES_REPORT_BURST 30u /* such reports that may follow each other after a pause */
#define LIMIT_USES_ROUND_MS 1000u   /* least time between any two reports */
#define LIMIT_USES_STOP_MS 500u     /* for the last reports before an orderly stop */

/* Quorum approval (docs/operations/approvals.md) */
#define LIMIT_RELATED_STEPS 4096u /* search steps for keys with a CU public key's label or id */
#define LIMIT_APPROVAL_DEFAULT_S 86400u

/* The audit log (docs/operations/audit.md) */
#define LIMIT_AUDIT_RETRY_MS 200u    /* between attempts to record an outcome */
#define LIMIT_AUDIT_CLASSES_MS 6000u /* how long `audit classes` waits for other members */
#define LIMIT_AUDIT_FLUSH_MS 2000u   /* wait for the exported files to catch up with the core */
#define LIMIT_AUDIT_QUERY_MS 8000u   /* wait for a member's head, or for a chunk of its log */

/* Functionality modules. */
#define LIMIT_MODULE_ATTEMPTS 16u /* attempts of a request whose state changes concurrently */

/* Times, milliseconds */
#define LIMIT_KEYGEN_CALL_MS 150000u /* the daemon's wait, including queued keys */
#define LIMIT_FRAME_MS 30000u        /* to receive one client or admin frame */
#define LIMIT_ELECTION_MS 600u
#define LIMIT_HEARTBEAT_MS 100u
#define LIMIT_CORE_ANSWER_MS 500u /* a core that takes longer counts as unavailable */

/* The search for what an administrator holds. */
#define LIMIT_HOLDINGS 32u /* named in one reply, for each kind; the rest are counted */
#define LIMIT_HOLDINGS_RESERVE_MS                                                                  \
    5000u /* of the request's time, kept for its audit record and reply */

/* SMK rollover (docs/internals/rollover.md) */
#define LIMIT_ROLLOVER_RECORDS 16u    /* records being resealed at once */
#define LIMIT_ROLLOVER_BATCHES 12u    /* in flight per member */
#define LIMIT_ROLLOVER_SLOW_MS 250u   /* a slower batch reduces the number in flight */
#define LIMIT_ROLLOVER_REST_MS 10000u /* between bursts while clients are busy */
#define LIMIT_ROLLOVER_SURVEY 4096u   /* with more keyrings, progress is counted less often */
#define LIMIT_ROLLOVER_NAMES 8u       /* waiting keyrings that `status` names */

/* Backups (docs/internals/formats.md 10) */
#define LIMIT_RESTORE_ROWS 196608u /* row bytes per command; one row may exceed it */
#define LIMIT_APP_NAMES 200u       /* bytes of the client names in a message about an application */
#define LIMIT_RESTORE_HELD 33554432u /* bytes of keys that a restore reads ahead */
#define LIMIT_RESTORE_NAMES 64u      /* keys that one restore can name */
#define LIMIT_BACKUPS 1024u          /* files read from a member's backup directory */
#define LIMIT_BACKUPS_ROTATED 4096u  /* scheduled backups that one round of retention compares */
#define LIMIT_BACKUP_OLD_KEYS 32u    /* replaced recovery keys of which retention keeps a backup */
#define LIMIT_HOLDERS_NAMED 16u      /* backups with a purged key that a member names */
#define LIMIT_HOLDERS_WAIT_MS 2000u  /* for that answer */
#define LIMIT_BACKUP_JOBS 64u        /* finished jobs whose result a member remembers */
#define LIMIT_BACKUP_SKEW_S 300u     /* larger differences are clock jumps or future dates */
#define LIMIT_BACKUP_RETRY_S 600u    /* delay before a scheduled backup is retried */
#define LIMIT_BACKUP_LATE_S 3600u    /* a scheduled backup that is this late counts as failed */
#define LIMIT_BACKUP_ANNOUNCE_MS 30000u /* between attempts to log the first backup */

/* Monitoring (docs/operations/monitoring.md) */
#define LIMIT_WEB_CONNECTIONS 64u
#define LIMIT_WEB_MEMORY 67108864u /* bytes of large bodies and unsent responses */
#define LIMIT_METRICS 33554432u    /* bytes of a response, with six series per keyring */
#define LIMIT_SCRAPED_MS 300000u   /* without a scrape, after which a member is unmonitored */
#define LIMIT_METRICS_MS 250u      /* how long a response is cached */
#define LIMIT_LIVE_MS 10000u       /* a loop stalled this long fails the liveness check */
#define LIMIT_EXPIRING_ROWS 256u   /* expiring certificates examined per response */

/* The web console (docs/operations/console.md) */
#define LIMIT_CONSOLE_SESSIONS 256u       /* per member, including unused sign-in links */
#define LIMIT_CONSOLE_SESSIONS_OF_ONE 16u /* per account; the least recently used one ends */
#define LIMIT_CONSOLE_LINK_S 600u         /* lifetime of a sign-in link or OpenID sign-in */
#define LIMIT_CONSOLE_IDLE_S 1800u        /* default idle timeout */
#define LIMIT_CONSOLE_SESSION_S 28800u    /* default session lifetime */
#define LIMIT_CONSOLE_BODY 16384u         /* bytes of a request before sign-in */
#define LIMIT_CONSOLE_PAGE 500u           /* rows per page */
#define LIMIT_CONSOLE_OFFSET 70000u       /* maximum row offset of a page */
#define LIMIT_CONSOLE_PROGRAMS 6u /* child processes for accounts, and as many for sign-ins */
#define LIMIT_CONSOLE_PROGRAMS_OF_ONE 3u /* child processes per account or address */
#define LIMIT_CONSOLE_WAITING 18u        /* requests that wait for one, in each of the two pools */
#define LIMIT_CONSOLE_WAITING_OF_ONE 12u /* waiting requests per account or address */
#define LIMIT_CONSOLE_OUTPUT 16777216u   /* bytes of output buffered per child process */
#define LIMIT_CONSOLE_MS 240000u         /* timeout of one request */
#define LIMIT_OIDC_S 10u                 /* timeout of a request to the OpenID provider */
#define LIMIT_OIDC_CACHE_S 300u          /* how long the provider's configuration is cached */
#define LIMIT_LOAD_STEP_S 60u
#define LIMIT_LOAD_STEPS 60u
#define LIMIT_LOAD_QUERY_MS 1500u /* wait for another member's counts */

#define LIMIT_REPAIR_SHOWN_S 604800u /* how long `status` asks for a test of a repaired disk */

/* REST (docs/reference/rest-api.md) */
#define LIMIT_REST_PER_S 20u       /* requests per account */
#define LIMIT_REST_BURST 200u      /* burst size after a pause */
#define LIMIT_REST_CALLS 24u       /* concurrent calls per member */
#define LIMIT_REST_CALLS_OF_ONE 6u /* concurrent calls per account */
#define LIMIT_REST_CALLS_KEPT 6u   /* reserved for accounts with no call in progress */
#define LIMIT_REST_BODY 262144u    /* bytes: the largest admin frame, encoded as text */
#define LIMIT_REST_MS 60000u       /* from a request to the member's answer */

/* The certificates that keyrings store. */
#define LIMIT_STORED_CERTS 250000u        /* tracked by a member, at 650 bytes each */
#define LIMIT_CERT_TEXT 200u              /* a label, subject or list of names in a report */
#define LIMIT_STORED_CERTS_PASS_MS 10000u /* between two passes for the metric */
#define LIMIT_STORED_CERTS_STEPS 500u     /* in each second, unless a command waits */
#define LIMIT_STORED_CERTS_SLICE 32u      /* steps in one loop iteration, and objects in one step */
#define LIMIT_EXPIRY_WAIT_MS 25000u       /* how long `cert expiry` waits for a pass */
#define LIMIT_APP_CERTS_WAIT_MS 3000u     /* the same for `app show` */

#endif
