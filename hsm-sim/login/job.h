/* SPDX-License-Identifier: Apache-2.0 */
/* Verbs that take a password: the core's own count of wrong ones, and jobs for the scrypt
 * threads. A job lives in secret memory, since it holds passwords and keys. All is done on the
 * keeper's thread but a job's `work`, which touches the job alone. */
#ifndef RINGKEEP_HSM_SIM_LOGIN_JOB_H
#define RINGKEEP_HSM_SIM_LOGIN_JOB_H

#include "hsm-sim/state/events.h"
#include "hsm-sim/state/answer.h"
#include "proto/envelope_purpose.h"
#include "proto/policy.h"
#include "sks/clone.h"
#include "sks/record.h"

/* So long after its reservation a login may still be compared. */
#define KEYMGR_LOGIN_AGE_MS (UINT64_C(1000) * LIMIT_LOGIN_AGE_S)

/* What a full counter does: no further try; one after each longer pause; no try for
 * LIMIT_AUDITOR_LOCK_S, then it starts anew. */
enum keymgr_full { KEYMGR_FULL_LOCKS, KEYMGR_FULL_DELAYS, KEYMGR_FULL_PAUSES };
struct keymgr_counter {
    uint8_t *failures, *in_flight;
    uint64_t *wait_until;
    unsigned most;
    enum keymgr_full full;
    uint64_t waited; /* wait_until before this comparison */
};

struct keymgr_job {
    struct keymgr *k;
    struct secret memory; /* this struct */
    keymgr_reply_cb cb;
    void *arg;
    /* On a scrypt thread. */
    enum err (*work)(struct keymgr_job *job);
    /* On the keeper's thread, with the outcome of work in job->error. */
    enum err (*finish)(struct keymgr_job *job, struct keymgr_out *out);
    enum err error;
    uint64_t life;
    const struct clock *clock;
    unsigned test_log_n;
    bool compared, matched;        /* work came as far as comparing; it was right */
    bool proven;                   /* by an equal login of just before: hsm-sim/state/proof.h */
    struct keymgr_counter counter; /* failures NULL: nothing counted */
    /* what the handlers put in and get out */
    uint64_t number, reserved_ms, now_s;
    uint64_t op;
    struct keymgr_act act; /* of the request */
    unsigned role;
    uint8_t owner_id[ID_SIZE], kk_id[ID_SIZE], domain_id[ID_SIZE];
    uint8_t object_id[ID_SIZE], family[ID_SIZE]; /* CONTEXT */
    uint8_t client_spki[32], request_id[ID_SIZE], spki_hash[32], invite_secret[32];
    uint8_t kk[CRYPT_KEY], dk[CRYPT_KEY];
    bool derives_auditor_key; /* auditor_key.h */
    uint8_t cluster_id[ID_SIZE], auditor_key[CRYPT_KEY];
    struct clone_request request;
    struct record record;
    struct record_row row;
    struct { /* KEYRING_COPY */
        uint8_t id[ID_SIZE], kk_id[ID_SIZE], kk[CRYPT_KEY];
        struct record_row row[2]; /* KRSO, KRCO */
    } copy;
    struct envelope_pin pin[3];
    struct policy_set policy;
    size_t sealed_size;
    uint8_t sealed[LIMIT_RECORD];
};

/* Checks a request and fills its job in, `work` and `finish` too. */
typedef enum err (*keymgr_prepare_cb)(struct keymgr_call *call,
                                      struct keymgr_out *out,
                                      struct keymgr_job *job);
/* A whole verb: prepares a job and gives it to a scrypt thread, which then answers the call. One
 * that is proven is finished at once. ERR_BUSY: too many wait. */
enum err keymgr_job_run(struct keymgr_call *call,
                        struct keymgr_out *out,
                        keymgr_prepare_cb prepare) MUST_USE;

/* Own counter: +1, and the pause that a failure would bring, on disk before a
 * comparison. Where it is full: ERR_PIN_LOCKED, ERR_PIN_WAIT with *wait_s, ERR_BUSY
 * where comparisons under way may still clear it. */
enum err keymgr_count_begin(struct keymgr_job *job,
                            struct keymgr_counter counter,
                            uint64_t *wait_s) MUST_USE;
/* After it: right clears all but what is under way; one that was never made gives its count
 * back, and its error. ERR_PIN_INCORRECT with *left tries, and `what` in the security log. */
enum err keymgr_count_end(struct keymgr_job *job, const char *what, uint64_t *left) MUST_USE;
/* A role as daemons see it. flags: enum core_role_flag, what the caller knows besides. */
struct core_role keymgr_count_describe(struct keymgr *k,
                                       const struct keymgr_counter *counter,
                                       const struct record_row *row,
                                       unsigned flags);

/* For `work`. Compares one row with pin[0]; kk gets what the row wraps. */
enum err keymgr_job_compare(struct keymgr_job *job) MUST_USE;
/* Another KK for the job's record. */
enum err keymgr_job_generate_kk(struct keymgr_job *job) MUST_USE;
enum err keymgr_job_domain_key(struct keymgr_job *job, const struct envelope_pin *pin) MUST_USE;
/* What scrypt costs for a row: log_n, but in tests. */
uint8_t keymgr_job_log_n(const struct keymgr_job *job, unsigned log_n);

#endif
