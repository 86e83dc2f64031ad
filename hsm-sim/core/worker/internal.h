/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations private to the worker's files. One thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_INTERNAL_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_INTERNAL_H

#include "hsm-sim/core/audit/event.h"
#include "hsm-sim/core/audit/known.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/mechanism/mechanism.h"
#include "hsm-sim/core/multibuf/multibuf.h"
#include "hsm-sim/core/object/object.h"
#include "hsm-sim/core/worker/stc_tunnel.h"
#include "hsm-sim/core/worker/worker.h"
#include "hsm-sim/core/worker/generator.h"
#include "proto/key/session_copy.h"
#include "sks/container.h"
#include "sks/masking.h"
#include "sks/continuation.h"
#include "sks/smk/smk.h"

/* One handle's keys as AES schedules. Wiped when it leaves the cache. */
struct session_keys {
    uint64_t handle; /* 0 if the entry is free */
    uint64_t checked_ms;
    uint64_t request_s;              /* worker_now_s at the last worker_keys_get */
    struct keymgr_keys session_info; /* its keys bk, pub and ck are wiped */
    struct seal_ring ring;
    struct xaes *ck; /* seals continuations; owned */
    struct stc_channel channel;
    struct container_key masking[MASKING_KEYS]; /* fetched on first use; the current one first */
    unsigned past_count;
    struct {
        uint8_t smk_id[ID_SIZE];
        uint64_t retired;
        struct xaes *ck; /* continuation key under that SMK; owned */
    } past[SMK_SHARES + 1];
};

/* Counts one login's failed unwraps and padding errors. */
#define WORKER_GUESSERS 64u
struct guesses {
    uint8_t family[ID_SIZE];
    uint64_t owner; /* the first 8 bytes of the keyring's id */
    unsigned count;
    uint64_t last_ms, wait_until_ms;
};

/* Audit data not yet reported to the key manager (uses.c). */
struct worker_audit {
    struct audit_uses *uses;        /* counted uses; owned */
    struct audit_known_uses *known; /* the reported first uses; owned */
    unsigned firsts;                /* those of this second */
    uint64_t known_ns;              /* when `known` was last emptied */
    uint64_t run;                   /* random id of this worker process */
    uint64_t reported_ns;
    struct audit_event event; /* details of the current request (events.h) */
    uint8_t object[ID_SIZE];  /* the object to name in a refusal; if zero, see audit.def */
    bool noted;               /* the request needs no further record if it succeeds */
    bool holds;               /* the key manager knows that uses may be pending */
    bool defers; /* key management events wait for worker_uses_flush, and so do their replies */
    bool flush_needed;                /* a key management event is waiting for that flush */
    struct audit_signings *collector; /* see worker_collect_signatures */
    struct audit_signings signings;   /* the rows of the current request (signing.h) */
};

/* A request of the current multi-buffer batch (multibuf.c). */
#define WORKER_BATCH_REPLY ((size_t)4 * LIMIT_RING_SMALL)
struct worker_batched {
    const struct core_request *request; /* borrowed */
    bool postponed;                     /* a secret key, generated with the rest of the batch */
    bool answered;                      /* `reply` is final */
    struct core_reply reply;
};

struct worker {
    const struct clock *clock;
    struct worker_audit audit;
    struct keymgr_link link;
    struct mech mech;
    struct stc_tunnel stc;
    struct worker_generator *generator; /* borrowed; if NULL, keys are generated inline */
    struct module_pool *modules;        /* borrowed; NULL if there is no launcher */
    struct multibuf *multibuf;          /* borrowed */
    struct job *job;                    /* the current request's batch job, or NULL */
    bool unhealthy;                     /* the self-test failed: all operations are refused */
    struct key_cache *cache;            /* owned */
    struct core_origin origin;          /* who sent the current request */
    uint64_t log_s;                     /* the second for which log_lines counts refusals */
    unsigned log_lines;
    const struct core_request *request; /* set while the request's handler runs */
    uint64_t approval;                  /* approval draft that the request must spend, or 0 */
    uint64_t denial;                    /* policy_denial() of the current request, or 0 */
    struct secret plain;                /* LIMIT_BLOB: sections of the blob in use */
    struct secret material;             /* a key being made or imported */
    struct secret scratch; /* LIMIT_KEYMGR_FRAME: key manager replies; a key being unwrapped */
    /* A container body being packed or unpacked; LIMIT_BLOB bytes. */
    struct secret container;
    struct worker_batched batched[MULTIBUF_WIDTH];
    unsigned job_index;          /* index of `job` in the batch */
    struct secret batch_replies; /* WORKER_BATCH_REPLY bytes for each job */
    struct guesses guesses[WORKER_GUESSERS];
    /* Ids of the keys whose result failed verification. This worker does not use them again. */
    uint8_t faulty[LIMIT_FAULTY_KEYS][ID_SIZE];
    unsigned faulty_count; /* total so far; the oldest entry is replaced */
};

/* A reply under construction. Sections are added in order. */
struct answer {
    struct core_reply *reply;
    uint8_t *at;
    size_t left;
    unsigned sections;
};
/* The next section is the `size` bytes just written at a->at. */
void answer_add(struct answer *a, size_t size);
enum err answer_copy(struct answer *a, struct bytes b) MUST_USE;

/* hsm-sim/core/worker/keys.c: returns the handle's keys, and fetches them if missing or stale. */
enum err worker_keys_get(struct worker *w, uint64_t handle, struct session_keys **out) MUST_USE;
/* Opens a continuation under whichever of the session's SMKs it names. */
enum err worker_keys_resume(const struct session_keys *k,
                            const struct continuation *wanted,
                            struct bytes sealed,
                            uint8_t state[CONTINUATION_STATE]) MUST_USE;
/* The core's time for this login: the wall clock, but never behind the key manager's time. */
uint64_t worker_now_s(const struct worker *w, const struct session_keys *k);
/* Calls the key manager. The reply's sections are in w->scratch until worker_scratch_wipe. */
enum err worker_ask(struct worker *w,
                    const struct core_request *request,
                    struct core_reply *reply) MUST_USE;
void worker_scratch_wipe(struct worker *w);
/* Writes a security log line about the current request. */
void worker_note(
    const struct worker *w, const char *class_name, const char *who, const char *what, enum err e);
/* Logs `e` if it is a refusal. Rate-limited, so that one client cannot flood the log. */
void worker_note_refusal(struct worker *w, const struct core_command_row *row, enum err e);
/* Wipes any partial output that a failed operation on `data` has left in the reply buffer. */
void worker_wipe_partial(struct bytes data, uint8_t *out, size_t out_size);
/* Checks that the handle's role may run the operation. ERR_LOGIN_REQUIRED, ERR_ROLE. */
enum err worker_keys_may(struct worker *w,
                         const struct core_command_row *row,
                         uint64_t handle) MUST_USE;
/* Checks that the handle has the keyring's key, which sealing requires. ERR_LOGIN_REQUIRED. */
enum err worker_may_make(const struct session_keys *keys) MUST_USE;

/* Returns a handle's cached keys, or NULL. */
struct session_keys *worker_keys_known(struct worker *w, uint64_t handle);

/* hsm-sim/core/worker/uses.c: audits the request. Call once per reply; an error replaces a success.
 */
enum err worker_uses_note(struct worker *w, const struct core_request *r, enum err e) MUST_USE;
/* Fills in who made the request, and on which object. */
void worker_uses_describe(const struct core_request *r,
                          const struct keymgr_keys *session_info,
                          enum err e,
                          struct audit_use *out);
/* Writes one audit record for each id, for a handler that succeeds with several objects. */
enum err worker_uses_note_each(struct worker *w,
                               const struct core_request *r,
                               struct bytes ids) MUST_USE;
/* Reports the deferred key management events. If this fails, their operations must fail too. */
enum err worker_uses_flush(struct worker *w) MUST_USE;
enum err worker_uses_open(struct worker *w) MUST_USE;
void worker_uses_close(struct worker *w);

/* hsm-sim/core/worker/multibuf.c: true if the batch has completed and audited the reply. */
bool worker_multibuf_answer(struct worker *w, const struct core_request *r, struct answer *a);
bool worker_multibuf_allowed(const struct worker *w, const struct session_keys *keys);
/* Gets a signature or a successful verification, which needs no second run of its handler. */
bool worker_multibuf_result(const struct job *job, const struct core_request *r, struct bytes *out);

/* hsm-sim/core/worker/use.c: a blob opened for one use, wiped at the end of its scope. */
struct key_use {
    struct worker *worker;
    struct session_keys *keys;
    struct seal_opened opened;
    size_t size; /* bytes of w->plain in use */
    const struct key_info *info;
    bool follows; /* a session copy of this key follows `origin` (session_copy.h) */
    struct copy_origin origin;
    struct key_info public_info;
    uint8_t public_material[FASTKEY_RSA_BYTES + 8u];
};
#define KEY_USE_SCOPED __attribute__((cleanup(key_use_end))) struct key_use
enum err key_use_open(struct key_use *u,
                      struct worker *w,
                      uint64_t handle,
                      struct bytes blob,
                      unsigned sections) MUST_USE;
/* Opens the request's key for an operation. Also accepts a masked blob and, for verification and
 * encryption, an inline public key (proto/key/inline_key.h). */
enum err key_use_open_for(struct key_use *u,
                          struct worker *w,
                          const struct core_request *r,
                          enum mech_op op) MUST_USE;
void key_use_end(struct key_use *u);
/* Maps every fault in a blob or an envelope to one error. */
enum err worker_blob_error(enum err e);

/* Declares the handlers of all operations that workers answer. */
typedef enum err (*worker_handler)(struct worker *w,
                                   const struct core_request *r,
                                   struct answer *a);
#define DECLARE_KEYMGR(handler)
#define DECLARE_INTERNAL(handler)
#define DECLARE_WORKER(handler)                                                                    \
    enum err handler(struct worker *w, const struct core_request *r, struct answer *a) MUST_USE;
#define COMMAND(number, name, runs, handler, ...) DECLARE_##runs(handler)
#include "proto/table/core.def"
#undef COMMAND
#undef DECLARE_KEYMGR
#undef DECLARE_INTERNAL
#undef DECLARE_WORKER

/* hsm-sim/core/worker/tags.c: adds the search tags to the reply of an operation that sealed stored
 * objects. */
enum err worker_tags_add(struct worker *w, const struct core_request *r, struct answer *a) MUST_USE;

/* Computes the search tags of a newly sealed object. Writes nothing for a session object. */
enum err worker_tags_of(const struct session_keys *keys,
                        struct bytes blob,
                        struct bytes attributes,
                        uint8_t *out) MUST_USE;

/* hsm-sim/core/worker/restore.c: a generation above any that a returning object can have had.
 * Caches know attributes by id and generation, and STC refuses a lower one than it has seen. */
uint64_t worker_later_generation(const struct worker *w, const struct session_keys *keys);

/* hsm-sim/core/worker/masking.c: opens the one key of a blob that an application keeps. */
enum err key_use_open_masked(struct key_use *u,
                             struct worker *w,
                             uint64_t handle,
                             struct bytes blob) MUST_USE;
void worker_masking_drop(struct session_keys *keys);

/* hsm-sim/core/worker/part.c: identifies the key's value, for a sealed state that depends on it.
 * The object id is not enough: a client can give it to a key that it knows, and read the state by
 * finishing with that key. */
void worker_part_fingerprint(const struct key_use *u, uint8_t out[ID_SIZE]);

/* hsm-sim/core/worker/cipher_stream.c: ENCRYPT or DECRYPT of more data than one request carries. */
enum err worker_cipher_stream(struct worker *w,
                              const struct core_request *r,
                              enum mech_op op,
                              struct answer *a) MUST_USE;

/* hsm-sim/core/worker/make.c: seals the object and adds its blob to the reply. `info` is NULL for a
 * public object. `bind` is the ticket family to which a session object is bound. */
enum err worker_seal(const struct seal_ring *ring,
                     const struct object *o,
                     const uint8_t *bind,
                     const struct key_info *info,
                     struct answer *a) MUST_USE;

/* A requested use of a key. */
struct key_act {
    enum mech_op op;
    uint64_t mechanism;
    const struct mech_row *row;
    struct bytes parameter;
    struct bytes authorization;   /* 16 bytes from the key manager, or empty */
    struct crypt_ivs *ivs;        /* of a combined request, or NULL */
    const struct key_info *other; /* the key being wrapped, unwrapped or derived, or NULL */
};
/* hsm-sim/core/worker/use.c: checks the key's class, usage, mechanisms, the policies and the
 * per-key authorization. A single-use authorization is consumed. */
enum err key_use_check(struct key_use *u, const struct key_act *act) MUST_USE;
/* Like key_use_check, but without the authorization, as at the start of a multi-part operation. */
enum err key_use_rules(struct key_use *u, const struct key_act *act) MUST_USE;
bool key_allows_mechanism(const struct key_info *k, uint64_t mechanism);
/* Fills in the key, mechanism and parameter of a call to mech_run. */
void key_use_call(const struct key_use *u, const struct key_act *act, struct mech_call *call);
/* Checks and runs one signature, verification, encryption or decryption with an opened key. */
enum err key_use_operate(struct key_use *u,
                         const struct key_act *act,
                         struct bytes continuation,
                         struct mech_call *call) MUST_USE;

/* hsm-sim/core/worker/inputs.c: answers and audits a combined request. */
enum err worker_inputs(struct worker *w,
                       const struct core_request *r,
                       const struct key_act *act,
                       struct answer *a) MUST_USE;

/* hsm-sim/core/worker/part.c: restores the hash state of earlier PART calls into the mechanism's
 * digest. Does nothing if the continuation is empty. ERR_CONTINUATION. */
enum err worker_part_resume(const struct key_use *u,
                            const struct key_act *act,
                            struct bytes continuation,
                            struct mech_call *call) MUST_USE;

/* hsm-sim/core/worker/auth.c: checks a use's authorization. ERR_KEY_AUTH, ERR_KEY_AUTH_ELSEWHERE.
 */
enum err worker_auth_use(struct key_use *u, struct bytes authorization) MUST_USE;
/* Requires the owner's authorization to change or destroy an assigned key. */
enum err worker_auth_owner(struct key_use *u, struct bytes authorization) MUST_USE;

/* hsm-sim/core/worker/guess.c: throttles a login that may be using errors as an oracle.
 * ERR_THROTTLED. */
enum err worker_guess_may(const struct key_use *u) MUST_USE;
enum err worker_guess_failed(const struct key_use *u, enum err e) MUST_USE; /* returns e */

/* hsm-sim/core/worker/make.c: steps of object creation, for operations that create one object from
 * another. The material is in w->material and is wiped at the end of the scope. */
void worker_material_wipe(struct worker **w);
#define MATERIAL_SCOPED __attribute__((cleanup(worker_material_wipe), unused)) struct worker
/* Reads the kind of object that the request creates. ERR_ROLE if the login may not create it. */
enum err worker_kind_of(const struct session_keys *keys,
                        const struct core_request *r,
                        unsigned *kind) MUST_USE;
/* Checks a secret key's size in bytes. ERR_KEY_SIZE, or ERR_TEMPLATE for an unknown type. */
enum err worker_secret_size(uint64_t type, uint64_t size) MUST_USE;
/* Sets class and type from the template. ERR_TEMPLATE if such an object cannot be imported. */
enum err worker_make_kind(struct object *o) MUST_USE;
/* True if keyring policy 43 (non-FIPS algorithms) is off and FIPS does not approve this kind of
 * key. */
bool worker_not_approved(const struct session_keys *keys, const struct object *o);
/* Validates `size` bytes of w->material, laid out as for IMPORT, seals the object, and replies with
 * its blob and attributes. Call it after object_begin. */
enum err worker_make_from(struct worker *w,
                          struct session_keys *keys,
                          struct object *o,
                          size_t size,
                          struct answer *a) MUST_USE;
/* Validates o->template as that of a public object and completes its attributes. Seals nothing. */
enum err worker_make_public(struct worker *w,
                            const struct session_keys *keys,
                            struct bytes id,
                            struct object *o) MUST_USE;
enum err worker_finish(struct session_keys *keys,
                       const struct object *o,
                       unsigned bits,
                       struct bytes material,
                       struct answer *a) MUST_USE;
/* Opens the import envelope for this template into w->material, and sets *size. */
enum err worker_envelope_open(struct worker *w,
                              uint64_t handle,
                              struct bytes template,
                              struct bytes challenge,
                              struct bytes envelope,
                              size_t *size) MUST_USE;

#endif
