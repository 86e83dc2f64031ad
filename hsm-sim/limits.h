/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that only hsm-sim/ uses. Shared ones are in base/limits.h. */
#ifndef RINGKEEP_HSM_SIM_LIMITS_H
#define RINGKEEP_HSM_SIM_LIMITS_H

#include "base/limits.h"

/* Connections and queues */
#define LIMIT_QUARANTINE 256u /* request hashes refused after a worker's death */
#define LIMIT_PROOFS 256u     /* verified passwords that a core caches */
#define LIMIT_PROOF_MS 10000u /* lifetime of a cached password check */

/* The core */
#define LIMIT_STC_S 3600u             /* an STC channel is rekeyed after this time */
#define LIMIT_STC_MESSAGES 400000000u /* it is also rekeyed after this many requests */
#define LIMIT_HANDLES 65536u
#define LIMIT_CONTROL_WAITING 16     /* listen backlog of the launcher's socket */
#define LIMIT_CONTROL_SEND_MS 5000u  /* timeout for a request on that socket */
#define LIMIT_CONTROL_CORE_MS 15000u /* timeout for the key manager's reply to it */
#define LIMIT_RSA_BLINDINGS 64u      /* public keys whose blinding state a worker keeps */
#define LIMIT_FAULTY_KEYS 64u        /* keys that a worker has disabled after a fault */
#define LIMIT_KEY_CACHE 4096u        /* busy logins whose keys a worker caches */
#define LIMIT_KEY_CACHE_IDLE 256u    /* idle ones */
#define LIMIT_CHALLENGES 1024u
#define LIMIT_CHALLENGE_S 60u
#define LIMIT_SCRYPT_QUEUE 64u
#define LIMIT_KEYRING_FLOORS 40960u
#define LIMIT_EXEMPT_FAILURES 20u     /* per role and core, of all exempt clients together */
#define LIMIT_ANNEX_CACHE 33554432u   /* bytes of keyring annexes in the key manager */
#define LIMIT_GRANTS 4096u            /* authorized keys per core; the oldest is evicted */
#define LIMIT_KEY_ATTEMPTS 4096u      /* keys whose failed attempts a core counts locally */
#define LIMIT_GUESSES 16u             /* failures per login and worker before throttling */
#define LIMIT_GUESS_FIRST_MS 2500u    /* first delay; doubles every eight more failures */
#define LIMIT_GUESS_WAIT_MS 10000u    /* longest delay; one failure expires in this time */
#define LIMIT_GUESS_FORGET_MS 600000u /* the count resets after this long without failure */
#define LIMIT_CLONE_RUNS 8u
#define LIMIT_AUDITOR_LOCK_S 600u /* lockout after LIMIT_MAX_FAIL wrong passwords */
#define LIMIT_MAX_FAIL_SO 3u
#define LIMIT_REPEATS 30u       /* repeated wrong passwords that one secret is spared in a window */
#define LIMIT_REPEATS_MS 60000u /* that window */
#define LIMIT_REPEAT_WINDOWS 256u /* windows that all keys share */
#define LIMIT_PEER_UNSEAL_WINDOW_S (2u * 3600u)
#define LIMIT_CERT_CLIENT_DAYS 825u

/* The launcher */
#define LIMIT_RESTARTS 3u     /* exits that count as a restart loop */
#define LIMIT_RESTARTS_S 600u /* window in which those exits are counted */

/* Quorum approval (docs/operations/approvals.md) */
#define LIMIT_APPROVAL_DRAFTS 64u        /* guarded operations that a core has in progress */
#define LIMIT_APPROVAL_READY_MS 60000u   /* presented signatures stay valid this long */
#define LIMIT_APPROVAL_GRANTS 32u        /* approved commands that a core has in progress */
#define LIMIT_APPROVAL_IDLE_MS 300000u   /* idle timeout of an approved command */
#define LIMIT_APPROVAL_GRANT_MS 3600000u /* maximum duration of an approved command */
#define LIMIT_APPROVALS_SPENT 1024u      /* spent approvals that a core lists individually */

/* Multifactor quorum authentication. */
#define LIMIT_PED_REQUESTS 32u     /* pending requests per core, shared fairly by accounts */
#define LIMIT_PED_LOGIN_S 900u     /* lifetime of a keyring role's quorum login */
#define LIMIT_PED_DOWNTIME_S 7200u /* longest downtime that auto-activation survives */
#define LIMIT_PED_LOADED 4u        /* quorum files that a core remembers */

/* The audit log (docs/operations/audit.md) */
#define LIMIT_AUDIT_NOTES 32u             /* messages per client and second */
#define LIMIT_AUDIT_COMMANDS 64u          /* admin commands in progress; each reserves space */
#define LIMIT_AUDIT_COMMAND_MS 80000u     /* after this, an outcome is recorded as unknown */
#define LIMIT_AUDIT_SIGNED_PERCENT 80u    /* signatures' records fill the log only this far */
#define LIMIT_AUDIT_FIRSTS_KNOWN 262144u  /* pairs of client and key that a process remembers */
#define LIMIT_AUDIT_FIRSTS_REPORTED 1024u /* first uses that a worker reports each second */
#define LIMIT_AUDIT_FIRSTS_MS 3600000u    /* the period of the next three limits */
#define LIMIT_AUDIT_FIRSTS 4096u          /* records of first uses */
#define LIMIT_AUDIT_FIRSTS_EACH 32u       /* of one client, once half of those are written */
#define LIMIT_AUDIT_FIRSTS_CLIENTS 128u   /* clients that are counted separately */
#define LIMIT_AUDIT_FIRSTS_SHARE 8u /* first uses are recorded while the log is under 1/8 full */
#define LIMIT_AUDIT_CALLERS 16384u  /* likewise for statements of uses and refusals */
#define LIMIT_AUDIT_CALLERS_EACH 4096u
#define LIMIT_AUDIT_CALLERS_SHARE 10u /* so they cannot crowd out first uses */
#define LIMIT_AUDIT_CHANGES 65536u    /* and for statements of changes */
#define LIMIT_AUDIT_CHANGES_EACH 4096u
#define LIMIT_AUDIT_CHANGES_SHARE 2u
#define LIMIT_AUDIT_SYNC_WAITERS LIMIT_WORKERS /* reports that share one sync */
#define LIMIT_AUDIT_MS 1000u /* key uses are buffered, so a crash may lose this much */

/* Functionality modules. */
#define LIMIT_MODULE_PROCESS_MIB 160u /* address space, including the interpreter */
#define LIMIT_MODULE_DEPTH 1000u      /* depth of nested calls */
#define LIMIT_MODULE_LOCALS 1024u     /* local variables per function */
#define LIMIT_MODULE_TABLE 4096u      /* entries in the function table */
#define LIMIT_MODULE_STATE 16384u     /* bytes of state per module and key */
#define LIMIT_MODULE_REQUESTS 64u     /* requests to the core per module call */
#define LIMIT_MODULE_IDLE_MS 60000u   /* an idle process is stopped after this time */
#define LIMIT_MODULE_PROCESSES 16u    /* module processes per worker */
#define LIMIT_MODULE_CALLS 160u       /* calls in progress per worker */
#define LIMIT_MODULE_CLIENT_CALLS 64u /* calls in progress per worker and client */
#define LIMIT_MODULE_LARGE_CALLS 3u   /* calls per worker in large ring slots */
#define LIMIT_MODULE_BATCH 32u        /* calls per wakeup of a process */
#define LIMIT_MODULE_BATCH_MS 3u      /* a batch starts no more calls after this time */
#define LIMIT_MODULE_PAUSE_US 100u    /* minimum time for the ring between module rounds */
#define LIMIT_MODULE_NICE 4           /* added to the niceness of a module process */
#define LIMIT_MODULE_PACKET 131072u
#define LIMIT_MODULE_LOOKUPS 256u /* manifests that a worker caches */
#define LIMIT_MODULE_CACHE 128u   /* chunks that the key manager caches */

/* The ring between daemon and worker */
#define LIMIT_RING_SMALL_SLOTS 256u
#define LIMIT_RING_LARGE_SLOTS 8u
#define LIMIT_RING_WAIT_MS 50u
#define LIMIT_RING_DEFERRED 8u       /* queued replies after which the daemon is woken */
#define LIMIT_RING_DEFER_US 150u     /* minimum age of those replies before that wakeup */
#define LIMIT_RING_DEFER_MS 4u       /* longest delay of a reply, plus one operation */
#define LIMIT_RING_POLL_US 100u      /* longest time the daemon spins for a reply */
#define LIMIT_RING_POLL_CALLS 4u     /* the daemon does not spin with more in flight */
#define LIMIT_RING_TAKE_US 4u        /* spin time while the request is not yet taken */
#define LIMIT_RING_LINGER_US 150u    /* how long a worker spins for the next call */
#define LIMIT_RING_LINGER_CALLS 16u  /* a worker does not spin after a longer burst */
#define LIMIT_RING_CONTENDED_MS 320u /* longest pause in spinning for contended processors */
#define LIMIT_INPUTS_US 500u         /* a combined request starts no input after this CPU time */
#define LIMIT_CORE_WAITING 4096u     /* queued calls per client; 1/n if n clients wait */
#define LIMIT_KEYGEN_WAITING 8u      /* queued long RSA key generations per client */
#define LIMIT_CORE_AHEAD_US 1000u    /* client work in one worker's ring; the rest is queued */
#define LIMIT_CORE_BATCHED_US 10000u /* longer and unmeasured calls join no batch */
#define LIMIT_CORE_MIDDLE_US 200u    /* calls from this cost on are medium, such as RSA */
#define LIMIT_CORE_PAUSE_US 3000u    /* time to expect another short call from a client */
#define LIMIT_CORE_RESERVE_PERIOD_MS 20u /* period in which a worker is partly reserved */
#define LIMIT_CORE_HEAVY_MS 20u          /* longer calls leave one worker for other clients */
#define LIMIT_RING_OWN_SMALL 32u         /* ring slots reserved for the member's own calls */
#define LIMIT_RING_OWN_LARGE 2u

/* Long RSA keys */
#define LIMIT_IMPORT_SHORT_BITS 4096u /* longer RSA keys are validated in the background */

#define LIMIT_KEYGEN_MS 120000u /* timeout for one RSA key; 8192 bits take 5 to 13 s, rarely 40 */

/* SMK rollover (docs/internals/rollover.md) */
#define LIMIT_ROLLOVER_DRAFT_MS 300000u /* a new SMK is kept this long awaiting the commit */
#define LIMIT_ROLLOVER_SKIPPED 1024u    /* aborted rollovers that a starting core may have missed */

/* Reading back the core's own files */
#define LIMIT_CORE_SCRUB_MS 2000u /* the shortest pause */
#define LIMIT_CORE_SCRUB_RATE 64u /* bytes of state that add a millisecond to it */

/* Backups (docs/internals/formats.md 10) */
#define LIMIT_RESTORE_S 3600u /* how long the core keeps an opened backup */

#endif
