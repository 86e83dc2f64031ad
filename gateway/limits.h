/* SPDX-License-Identifier: Apache-2.0 */
/* The limits that only gateway/ uses. Shared ones are in base/limits.h. */
#ifndef RINGKEEP_GATEWAY_LIMITS_H
#define RINGKEEP_GATEWAY_LIMITS_H

#include "base/limits.h"

/* The gateway (docs/reference/transit-api.md) */
#define LIMIT_GATEWAY_MOUNTS 16u
#define LIMIT_GATEWAY_CONNECTIONS 16384u
#define LIMIT_GATEWAY_MONITORS 64u /* connections of the monitoring endpoint */
#define LIMIT_GATEWAY_BODY 33554432u
#define LIMIT_GATEWAY_SMALL_BODY 65536u    /* body size for routes without bulk data */
#define LIMIT_GATEWAY_INLINE_BODY 1048576u /* larger ones are decoded off the event loop */
#define LIMIT_GATEWAY_RESPONSE 134217728u
#define LIMIT_GATEWAY_MEMORY_MIB 512u /* default for all requests in progress */
#define LIMIT_GATEWAY_MEMORY_MIN_MIB 64u
#define LIMIT_GATEWAY_MEMORY_MAX_MIB 1048576u
#define LIMIT_GATEWAY_BODY_COPIES 3u /* held beside a body: decoded, the result, the response */
#define LIMIT_GATEWAY_CHAIN_WAIT_MS 1000u /* for a majority, before a chain is exported */
#define LIMIT_GATEWAY_CALL 32768u         /* bytes charged for any request */
#define LIMIT_GATEWAY_REQUESTS 4096u      /* the default memory admits so many per token */
#define LIMIT_GATEWAY_RANDOM 131072u
#define LIMIT_GATEWAY_UNKNOWN_FIELDS 16u /* named in a warning */
#define LIMIT_GATEWAY_BATCH 10000u
#define LIMIT_GATEWAY_JSON_DEPTH 32u
#define LIMIT_GATEWAY_DEPTH 512u         /* calls in flight per mount */
#define LIMIT_GATEWAY_ALONE_NS 16000000u /* estimated work in flight with one active token */
#define LIMIT_GATEWAY_SHARED_NS 2000000u /* the same with several active tokens */
#define LIMIT_GATEWAY_THREADS 8u         /* per pool */
#define LIMIT_GATEWAY_JOBS 4096u         /* per pool */
#define LIMIT_GATEWAY_CACHE 16384u       /* cached tokens, and cached keys per mount */
#define LIMIT_GATEWAY_STALE_MS 2000u     /* maximum age of a cached token or key */
#define LIMIT_GATEWAY_MISS_MS 5u         /* interval of confirmations that tokens are unknown */
#define LIMIT_GATEWAY_CHECK_MS 1000u     /* interval of a mount's login check */
#define LIMIT_GATEWAY_UPKEEP_MS 300000u  /* interval of scheduled rotation and tidying */
#define LIMIT_GATEWAY_CONTEXT_MS 60000u  /* between log entries about an ignored context */
#define LIMIT_GATEWAY_STOP_MS 10000u     /* time for requests to finish after SIGTERM */
#define LIMIT_GATEWAY_PROBE_MS 2000u     /* wait for a core to confirm a login */
#define LIMIT_GATEWAY_RELOAD_MS 1000u    /* between attempts to load unusable TLS files */
#define LIMIT_GATEWAY_RARE_CHECKS 30u    /* login checks per reading of the client's certificate */
#define LIMIT_GATEWAY_REFUSALS 10u       /* refused connections logged per listener and period */
#define LIMIT_GATEWAY_REFUSALS_MS 10000u
#define LIMIT_GATEWAY_COUNTERS 1024u
#define LIMIT_GATEWAY_ATTEMPTS 64u /* conditional write attempts; roles tried per certificate */
#define LIMIT_GATEWAY_POLICIES 32u /* per token */
#define LIMIT_GATEWAY_ANCESTORS 4u
#define LIMIT_GATEWAY_NETWORKS 256u        /* CIDR blocks in one field */
#define LIMIT_GATEWAY_CREDENTIALS 10000u   /* tokens or secret ids of one role or parent */
#define LIMIT_GATEWAY_TOKEN_S 3600u        /* default lease of a login */
#define LIMIT_GATEWAY_TOKEN_MAX_S 2764800u /* default maximum lifetime: 32 days */

/* Statements about callers, for each mount (docs/operations/audit.md) */
#define LIMIT_CALLERS_SEEN 262144u    /* pairs of caller and key that are remembered */
#define LIMIT_CALLERS_HOURLY 8192u    /* statements of uses and refusals */
#define LIMIT_CALLERS_EACH 8u         /* of one caller, once half of those are made */
#define LIMIT_CALLERS_QUEUED 8192u    /* statements that wait for a member */
#define LIMIT_CALLERS_RATE 640u       /* statements in a second */
#define LIMIT_CALLERS_WAIT_MS 1000u   /* a response waits for its statement */
#define LIMIT_CALLERS_COUNT_MS 60000u /* between counts of what was left out */
#define LIMIT_CALLERS_STOP_MS 3000u   /* for the last statements before a stop */

/* Policies and response wrapping */
#define LIMIT_POLICY_PARAMETERS 256u  /* fields of a request that a rule constrains */
#define LIMIT_WRAPPED_RESPONSE 28672u /* fits into a record as base64 */
#define LIMIT_WRAPPED_UNIT 1024u      /* stored bytes that count as one more credential */

/* `setup` and applications */
#define LIMIT_SETUP_ARGUMENTS 32u /* passed on to `ringkeep` */
#define LIMIT_SETUP_FILE 1048576u /* bytes of a CA file, or of a request from `ringkeep app` */
#define LIMIT_SETUP_START_MS 60000u
#define LIMIT_SETUP_TWINS 16u     /* other gateways that one knows, and addresses of its name */
#define LIMIT_SETUP_KIT 16777216u /* bytes of the kit's files on their way through ssh */

/* `vault-copy` */
#define LIMIT_COPY_SKIPPED 256u     /* --skip options */
#define LIMIT_COPY_ANSWER 67108864u /* bytes of one answer of Vault */
#define LIMIT_COPY_SAMPLES 16u      /* per request */
#define LIMIT_COPY_OUTAGES 3u       /* consecutive failures of one side that stop a copy */
#define LIMIT_COPY_THROTTLED_S 90u  /* wait for Vault's rate limit */
#define LIMIT_COPY_STANDBY_S 30u    /* wait for a standby to catch up, or for an election */
#define LIMIT_COPY_SEALED_S 3u      /* wait for a load balancer to choose an unsealed server */
#define LIMIT_COPY_REDIRECTS 4u     /* of one request */
#define LIMIT_COPY_NAMESPACE 255u   /* bytes */

/* Login methods and their issuers */
#define LIMIT_LOGIN_METHODS 256u
#define LIMIT_ISSUER_REFRESH_MS 60000u /* a login fetches keys that are older */
#define LIMIT_ISSUER_PACE_MS 2000u     /* average interval of fetches for unknown signatures */
#define LIMIT_ISSUER_BURST 4u          /* fetches that may exceed that pace */
#define LIMIT_ISSUER_REWRITE_S 3600u   /* interval at which unchanged keys are stored again */
#define LIMIT_ISSUER_KEEP_S 86400u     /* stored keys are trusted for this long */
#define LIMIT_CAPABILITY_PATHS 256u    /* per request to sys/capabilities */

/* Kubernetes KMS and KMIP (docs/integrations/kubernetes.md, kmip.md) */
#define LIMIT_KMS_CONNECTIONS 32u
#define LIMIT_KMS_CALLS 32u /* concurrent calls per connection */
#define LIMIT_KMS_MESSAGE 65536u
#define LIMIT_KMS_PLAINTEXT 720u /* so that the ciphertext stays below 1 KiB */
#define LIMIT_KMS_IDLE_MS 3600000u
#define LIMIT_KMIP_CLIENTS 256u       /* lines of [kmip] allow, and applications of a keyring */
#define LIMIT_KMIP_CERTIFICATE 8192u  /* bytes of an application's certificate */
#define LIMIT_KMIP_CONFIRMED_MS 3000u /* age of the list that may still admit an application */
#define LIMIT_KMIP_UNREADY_MS 10000u  /* age of that list at which /ready fails */
#define LIMIT_KMIP_STRANGER 65536u    /* bytes of a request from a key that the list lacks */
#define LIMIT_KMIP_IDLE_MS 3600000u
#define LIMIT_KMIP_REQUEST 1048576u
#define LIMIT_KMIP_BATCH 32u
#define LIMIT_KMIP_VALUE 32768u /* bytes of a stored object, and of an object's attributes */
#define LIMIT_KMIP_ATTRIBUTES 128u
#define LIMIT_KMIP_FILTERS 4096u        /* bytes of a Locate request */
#define LIMIT_KMIP_INDEX 134217728u     /* bytes of a list of objects; a full keyring's fits */
#define LIMIT_KMIP_SUMMARY 1024u        /* bytes of one object's attributes in the index */
#define LIMIT_KMIP_READERS 16u          /* threads of one pass over many objects */
#define LIMIT_KMIP_LISTING 83886080u    /* bytes of a response; a Locate of a full keyring fits */
#define LIMIT_KMIP_UNSENT 67108864u     /* unsent bytes above which responses must be small */
#define LIMIT_KMIP_INDEX_WAIT_S 20u     /* wait for another thread's update of the index */
#define LIMIT_KMIP_MAJORITY_MS 2000u    /* wait for a majority before a read does without it */
#define LIMIT_KMIP_MINORITY_MS 5000u    /* time until a read asks for a majority again */
#define LIMIT_KMIP_ID 200u              /* bytes of an imported Unique Identifier */
#define LIMIT_KMIP_OWNER 1024u          /* bytes of a client's subject */
#define LIMIT_KMIP_IMPORT 134217728u    /* bytes of a file for kmip-import */
#define LIMIT_KMIP_RSA_BITS 4096u       /* of a readable pair, which occupies a thread */
#define LIMIT_KMIP_WARNING_MS 86400000u /* interval of warnings about unreadable keys */
#define LIMIT_KMIP_ATTEMPTS 16u         /* attempts at a conditional write */

#endif
