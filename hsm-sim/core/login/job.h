/* SPDX-License-Identifier: Apache-2.0 */
/* Support for operations that take a password: the core's own failure counters, and jobs for the
 * scrypt threads. A job lives in secret memory, because it holds passwords and keys. Everything
 * runs on the key manager thread except a job's `work`, which touches only the job.
 *
 * A password arrives in an envelope that answers a single-use challenge (password.c). keyring.c or
 * officer.c counts the attempt, and hands the comparison to a job, because scrypt would hold up the
 * key manager. A successful login yields a handle, and for a keyring also a ticket, with which
 * session.c opens a handle at any member without the password. A change of a role only produces the
 * next record, which takes effect once the cluster has committed it. */
#ifndef RINGKEEP_HSM_SIM_CORE_LOGIN_JOB_H
#define RINGKEEP_HSM_SIM_CORE_LOGIN_JOB_H

#include "hsm-sim/core/state/events.h"
#include "hsm-sim/core/state/answer.h"
#include "proto/envelope_purpose.h"
#include "proto/policy.h"
#include "sks/clone.h"
#include "sks/record.h"

/* How long after its reservation a login's password may still be checked. */
#define KEYMGR_LOGIN_AGE_MS (UINT64_C(1000) * LIMIT_LOGIN_AGE_S)

/* The effect of a full counter. LOCKS: no more attempts. DELAYS: one attempt after each, ever
 * longer, delay. PAUSES: no attempt for LIMIT_AUDITOR_LOCK_S, then the counter resets. */
enum keymgr_full { KEYMGR_FULL_LOCKS, KEYMGR_FULL_DELAYS, KEYMGR_FULL_PAUSES };
struct keymgr_floor;
struct keymgr_counter {
    struct keymgr_floor *floor; /* holds the counter; NULL for an officer */
    unsigned at;                /* its index there */
    uint8_t *failures, *in_flight;
    uint64_t *wait_until;
    unsigned max_failures;
    enum keymgr_full full;
    uint64_t waited; /* wait_until before this comparison */
};

struct keymgr_job {
    struct keymgr *k;
    struct secret memory; /* the allocation that holds this struct */
    keymgr_reply_cb cb;
    void *arg;
    /* Runs on a scrypt thread. */
    enum err (*work)(struct keymgr_job *job);
    /* Runs on the key manager thread, with the result of `work` in job->error. */
    enum err (*finish)(struct keymgr_job *job, struct keymgr_out *out);
    /* If set, this runs first, on the key manager thread, once `guess` is derived and before it is
     * compared with anything. An error ends the job. */
    enum err (*screen)(struct keymgr_job *job, struct keymgr_out *out);
    enum err error;
    enum err refusal; /* why `work` made no change although the password matched */
    uint64_t life;
    const struct clock *clock;
    bool compared, matched;      /* `work` reached the comparison; the password matched */
    bool proven;                 /* matched a fast row, or a proof (hsm-sim/core/state/proof.h) */
    bool allows_fast;            /* the request has KEYMGR_FAST_ROWS */
    bool old;                    /* the role's old password matched, and `row` is its row */
    bool exempt;                 /* see exemption.h */
    bool keeps_failures;         /* a match takes back only its own attempt */
    bool spared;                 /* `counter` is set, but was not incremented (refusals.h) */
    bool has_guess, guess_ahead; /* `guess` is set; it was derived for the next comparison */
    uint8_t guess[RECORD_DK];    /* scrypt of the given password's first form, for the first row */
    struct keymgr_counter counter; /* counter.failures is NULL if no attempt was counted */
    /* Inputs and outputs of the handlers. */
    uint64_t number, reserved_ms, now_s;
    uint64_t op;
    struct keymgr_act act; /* the request's audit data */
    unsigned role;
    struct { /* used by PASSWORD_ROTATE */
        unsigned step, target;
        bool changed;
    } rotation;
    unsigned ped_action;               /* enum ped_action */
    uint64_t ped_request, ped_until_s; /* of a quorum login; otherwise 0 */
    uint8_t compared_salt[32];         /* the officer's salt when the job began */
    uint8_t owner_id[ID_SIZE], kk_id[ID_SIZE], domain_id[ID_SIZE];
    uint8_t object_id[ID_SIZE], family[ID_SIZE]; /* used by CONTEXT */
    uint8_t client_spki[32], request_id[ID_SIZE], spki_hash[32], invite_secret[32];
    uint8_t kk[CRYPT_KEY], dk[CRYPT_KEY];
    uint8_t password_key[RECORD_DK];     /* scrypt of the password that was compared */
    uint8_t new_password_key[RECORD_DK]; /* likewise of a new password of the cluster's Auditor */
    bool derives_auditor_key;            /* see auditor_key.h */
    uint8_t cluster_id[ID_SIZE], auditor_key[CRYPT_KEY];
    struct clone_request request;
    struct record record;
    struct record_row row;
    struct { /* the new keyring of KEYRING_COPY */
        uint8_t id[ID_SIZE], kk_id[ID_SIZE], kk[CRYPT_KEY];
        struct record_row row[2]; /* KRSO, KRCO */
    } copy;
    struct envelope_pin pin[3];
    struct policy_set policy;
    size_t sealed_size;
    uint8_t sealed[LIMIT_RECORD];
};

/* Validates a request and fills in its job, including `work` and `finish`. */
typedef enum err (*keymgr_prepare_cb)(struct keymgr_call *call,
                                      struct keymgr_out *out,
                                      struct keymgr_job *job);
/* Runs an operation: prepares a job and queues it for a scrypt thread; the call is answered when
 * the job is done. A proven job finishes at once. ERR_BUSY: the queue is full. */
enum err keymgr_job_run(struct keymgr_call *call,
                        struct keymgr_out *out,
                        keymgr_prepare_cb prepare) MUST_USE;

/* Before a comparison, increments the core's own counter and stores it on disk, with the delay that
 * a failure would cause. If the counter is full: ERR_PIN_LOCKED, ERR_PIN_WAIT with *wait_s, or
 * ERR_BUSY if comparisons in progress may still clear it. */
enum err keymgr_count_begin(struct keymgr_job *job,
                            struct keymgr_counter counter,
                            uint64_t *wait_s) MUST_USE;
/* After a comparison. A match clears the counter, except for comparisons in progress. If no
 * comparison took place, undoes the increment and returns the job's error. A mismatch returns
 * ERR_PIN_INCORRECT with the remaining attempts in *left, and writes `what` to the security log. */
enum err keymgr_count_end(struct keymgr_job *job, const char *what, uint64_t *left) MUST_USE;
/* Describes a role for the daemon. flags: additional enum core_role_flag values from the caller. */
struct core_role keymgr_count_describe(struct keymgr *k,
                                       const struct keymgr_counter *counter,
                                       const struct record_row *row,
                                       unsigned flags);

/* Checks the password pin[0] against job->row, and unwraps its key into job->kk. For `work`. */
enum err keymgr_job_compare(struct keymgr_job *job) MUST_USE;
/* Whether the row is fast and has the password pin[0]. If so, its key is in job->kk. Runs no
 * scrypt, so after a mismatch the job must still be queued, and keymgr_job_compare reports it. */
bool keymgr_job_matches_fast(struct keymgr_job *job, const struct record_row *row);
/* Generates a new KK for the job's record. */
enum err keymgr_job_generate_kk(struct keymgr_job *job) MUST_USE;
enum err keymgr_job_domain_key(struct keymgr_job *job, const struct envelope_pin *pin) MUST_USE;

#endif
