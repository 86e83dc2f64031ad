/* SPDX-License-Identifier: Apache-2.0 */
/* libringkeep: the C API for the keyrings of a Ringkeep cluster. docs/reference/c-api.md has an
 * overview and an example.
 *
 * A ringkeep_client is one registered client of a cluster, or of up to ten clusters if the
 * configuration names several; the keyring id selects the cluster. A client is thread-safe and
 * starts no threads. After fork, the child must not use the parent's client except to call
 * ringkeep_forked().
 *
 * Each call goes to the least loaded live member of the client's affinity group. On failure it
 * tries every member once, for at most 20 s in total. If a key operation is slow, it is also sent
 * to a second member. Writes carry a request id and execute at most once. A login keeps a ticket,
 * and presents it to other members on failover. Only with `relogin = yes` does it also keep the
 * password, to log in again by itself; that blocks even a queue's poll.
 *
 * The library wipes any other copy of a password when the call returns; the caller must wipe its
 * own. Functions return RINGKEEP_OK or an error number (see ringkeep_error_text). ERR_X in these
 * comments is the error X of docs/reference/errors.md. */
#ifndef RINGKEEP_H
#define RINGKEEP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define RINGKEEP_API __attribute__((visibility("default")))

struct ringkeep_client;

/* Errors that an application can handle. Report all others with ringkeep_error_text. */
#define RINGKEEP_OK 0
#define RINGKEEP_ERR_NOTFOUND 8 /* or not accessible to this client */
#define RINGKEEP_ERR_EXISTS 9
#define RINGKEEP_ERR_TOO_LARGE 11
#define RINGKEEP_ERR_NO_QUORUM 13       /* a write or login found no majority */
#define RINGKEEP_ERR_UNKNOWN_OUTCOME 14 /* the write may have succeeded; check its result */
#define RINGKEEP_ERR_BUSY 16            /* from a queue: poll before submitting more */
#define RINGKEEP_ERR_TIMEOUT 17
#define RINGKEEP_ERR_UNREACHABLE 18 /* no member is reachable */
#define RINGKEEP_ERR_LOGIN_REQUIRED 22
#define RINGKEEP_ERR_PIN_INCORRECT 23
#define RINGKEEP_ERR_PIN_LOCKED 24
#define RINGKEEP_ERR_PED_INACTIVE 153
#define RINGKEEP_ERR_PIN_MUST_CHANGE 25
#define RINGKEEP_ERR_SIGNATURE_INVALID 37

/* Keyring roles: Keyring Security Officer, Keyring Crypto Officer, Limited Crypto Officer and
 * Crypto User. */
#define RINGKEEP_ROLE_KRSO 5u
#define RINGKEEP_ROLE_KRCO 6u
#define RINGKEEP_ROLE_LCO 7u
#define RINGKEEP_ROLE_CU 8u

/* Flag for functions that set a password: also end the existing logins of all the keyring's
 * roles. */
#define RINGKEEP_END_SESSIONS 1u

struct ringkeep_role {
    unsigned role;
    bool must_change;    /* the password must be changed before use */
    bool locked;         /* logins are refused until the password is reset */
    bool resettable;     /* the KRSO can reset the KRCO; the KRCO can reset LCO and CU */
    bool tried;          /* a login has failed since the last successful one */
    unsigned tries_left; /* attempts left before the lockout or the delays begin */
    uint64_t wait_s;     /* seconds until the next attempt is accepted */
};

struct ringkeep_slot {
    uint64_t slot; /* stable for this client: the cluster's number in the configuration times
                      10,000,000, plus the sequence number of the assignment */
    uint8_t keyring_id[16];
    char label[33];
    bool active; /* the initial password has been changed */
    bool strict;
};

struct ringkeep_object {
    uint8_t object_id[16];
    uint64_t handle; /* stable and the same on all members; 0 for a session object */
    bool is_private;
    const uint8_t *attributes; /* read with ringkeep_get */
    size_t attributes_size;
    const uint8_t *blob; /* a sealed session object; keep a copy to use the key */
    size_t blob_size;
};

/* Identifies a key: a stored key by object_id (with blob NULL), or a session key by its blob. */
struct ringkeep_key {
    const uint8_t *object_id; /* 16 bytes */
    const uint8_t *blob;
    size_t blob_size;
    const uint8_t *authorization; /* 16 bytes from ringkeep_key_authorize or ringkeep_context_login
                                     if the key requires it, otherwise NULL */
};

/* Templates and mechanism parameters are built in a ringkeep_data, which grows as needed.
 * Initialize it with { 0 } and release it with ringkeep_data_free, which wipes it. Constants are
 * those of PKCS#11 (CKA_, CKM_, CKG_, CKD_). */
struct ringkeep_data {
    uint8_t *data;
    size_t size;
    size_t capacity;
};
RINGKEEP_API void ringkeep_data_free(struct ringkeep_data *d);

/* Each ringkeep_put function adds an attribute to a template, or replaces its value. */
RINGKEEP_API int ringkeep_put(struct ringkeep_data *list,
                              uint32_t attribute,
                              const void *value,
                              size_t size);
RINGKEEP_API int ringkeep_put_number(struct ringkeep_data *list,
                                     uint32_t attribute,
                                     uint64_t value);
RINGKEEP_API int ringkeep_put_flag(struct ringkeep_data *list, uint32_t attribute, bool value);
/* Reads an attribute of an object, or returns ERR_NOTFOUND. Numbers are 8 bytes, little-endian;
 * flags are one byte. */
RINGKEEP_API int ringkeep_get(const struct ringkeep_object *object,
                              uint32_t attribute,
                              const uint8_t **value,
                              size_t *size);

/* Each ringkeep_parameter function replaces the contents of *out. For GCM with iv_size 0, the core
 * generates the IV and appends it to the ciphertext. */
RINGKEEP_API int ringkeep_parameter_gcm(struct ringkeep_data *out,
                                        const void *iv,
                                        size_t iv_size,
                                        const void *aad,
                                        size_t aad_size,
                                        unsigned tag_bits);
/* Builds the parameter of CKM_CHACHA20_POLY1305. With nonce_size 0 instead of 12, the core
 * generates the nonce and appends it after the tag, as for GCM. */
RINGKEEP_API int ringkeep_parameter_chacha(struct ringkeep_data *out,
                                           const void *nonce,
                                           size_t nonce_size,
                                           const void *aad,
                                           size_t aad_size);
RINGKEEP_API int ringkeep_parameter_pss(struct ringkeep_data *out,
                                        uint64_t hash,
                                        uint64_t mgf,
                                        uint64_t salt_size);
RINGKEEP_API int ringkeep_parameter_oaep(
    struct ringkeep_data *out, uint64_t hash, uint64_t mgf, const void *label, size_t label_size);
RINGKEEP_API int ringkeep_parameter_ctr(struct ringkeep_data *out,
                                        unsigned bits,
                                        const uint8_t block[16]);
RINGKEEP_API int ringkeep_parameter_ecdh(struct ringkeep_data *out,
                                         uint64_t kdf,
                                         const void *shared,
                                         size_t shared_size,
                                         const void *point,
                                         size_t point_size);
RINGKEEP_API int ringkeep_parameter_hkdf(struct ringkeep_data *out,
                                         uint64_t hash,
                                         const void *salt,
                                         size_t salt_size,
                                         const void *info,
                                         size_t info_size);
/* Builds the optional parameter of ML-DSA and SLH-DSA. hedge is a CKH_ constant, and context has at
 * most 255 bytes. */
RINGKEEP_API int ringkeep_parameter_signing(struct ringkeep_data *out,
                                            uint64_t hedge,
                                            const void *context,
                                            size_t context_size);

enum ringkeep_operation { RINGKEEP_SIGN, RINGKEEP_VERIFY, RINGKEEP_ENCRYPT, RINGKEEP_DECRYPT };

/* A function with many arguments also has a form NAME_with that takes them in one of these structs.
 * The fields are named after the arguments, and unused fields are zero. */
struct ringkeep_use { /* arguments of ringkeep_operate */
    enum ringkeep_operation operation;
    struct ringkeep_key key;
    uint64_t mechanism;
    const void *parameter;
    size_t parameter_size;
    const void *data;
    size_t data_size;
    const void *signature;
    size_t signature_size;
};
struct ringkeep_keygen_params { /* arguments of ringkeep_generate */
    uint64_t mechanism;
    const void *template_tlv;
    size_t template_size;
    const void *public_template_tlv;
    size_t public_template_size;
    bool token;
};
struct ringkeep_material { /* arguments of ringkeep_import */
    const void *template_tlv;
    size_t template_size;
    const void *material;
    size_t material_size;
    bool token;
};
struct ringkeep_wrapping { /* arguments of ringkeep_wrap */
    struct ringkeep_key by, key;
    uint64_t mechanism;
    const void *parameter;
    size_t parameter_size;
};
struct ringkeep_unwrapping { /* arguments of ringkeep_unwrap and ringkeep_decapsulate */
    struct ringkeep_key by;
    uint64_t mechanism;
    const void *parameter;
    size_t parameter_size;
    const void *wrapped;
    size_t wrapped_size;
    const void *template_tlv;
    size_t template_size;
    bool token;
};
struct ringkeep_derivation { /* arguments of ringkeep_derive and ringkeep_encapsulate */
    struct ringkeep_key base;
    uint64_t mechanism;
    const void *parameter;
    size_t parameter_size;
    const void *template_tlv;
    size_t template_size;
    bool token;
};

/* Reads the configuration and creates a client, without connecting. If path is NULL, it uses
 * RINGKEEP_CONF (ignored under AT_SECURE), then ~/.config/ringkeep/client.conf, then
 * /etc/ringkeep/client.conf. On failure, *text points to the reason in static, thread-local
 * storage. */
RINGKEEP_API int ringkeep_open(const char *path, struct ringkeep_client **out, const char **text);
RINGKEEP_API void ringkeep_close(struct ringkeep_client *c); /* ends sessions, wipes tickets */
RINGKEEP_API void ringkeep_forked(
    struct ringkeep_client *c); /* in a child process: frees c without sending anything */
RINGKEEP_API const char *ringkeep_error_text(int error);
/* Returns details of the calling thread's last failure, such as the policy that denied it or the
 * member's address; "" if there are none. Valid until the thread's next call. */
RINGKEEP_API const char *ringkeep_last_text(void);

/* Lists the keyrings assigned to this client. Fills up to capacity entries and sets *count to the
 * total. */
RINGKEEP_API int ringkeep_slots(struct ringkeep_client *c,
                                struct ringkeep_slot *out,
                                size_t capacity,
                                size_t *count);

RINGKEEP_API int ringkeep_login(struct ringkeep_client *c,
                                const uint8_t keyring_id[16],
                                unsigned role,
                                const void *password,
                                size_t size);
/* Wipes the ticket and ends its sessions. Waits up to 200 ms for the members to confirm that. */
RINGKEEP_API int ringkeep_logout(struct ringkeep_client *c, const uint8_t keyring_id[16]);
RINGKEEP_API int ringkeep_change_password(struct ringkeep_client *c,
                                          const uint8_t keyring_id[16],
                                          unsigned role,
                                          const void *old_password,
                                          size_t old_size,
                                          const void *new_password,
                                          size_t new_size,
                                          unsigned flags);
/* Creates a role or resets its password, authorized by the current login: the KRSO manages the KRCO
 * (in dual identity), and the KRCO manages LCO and CU. The new password must be changed at first
 * use (HSM policy 21, force_change). Returns ERR_REFUSED if the keyring does not allow resets. */
RINGKEEP_API int ringkeep_set_role(struct ringkeep_client *c,
                                   const uint8_t keyring_id[16],
                                   unsigned role,
                                   const void *password,
                                   size_t size,
                                   unsigned flags);
/* Ends a role's activation by its key holders, and all the keyring's sessions. Needs no login. */
RINGKEEP_API int ringkeep_deactivate(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     unsigned role);
RINGKEEP_API int ringkeep_remove_role(
    struct ringkeep_client *c,
    const uint8_t keyring_id[16],
    unsigned role); /* LCO or CU; ends all the keyring's sessions */
/* Lists the keyring's roles; no login is required. Fills up to capacity entries and sets *count to
 * the total. */
RINGKEEP_API int ringkeep_roles(struct ringkeep_client *c,
                                const uint8_t keyring_id[16],
                                struct ringkeep_role *out,
                                size_t capacity,
                                size_t *count);
/* Destroys all objects and all roles except the KRSO. Requires a KRSO login, the KRSO password and
 * keyring policy 51 (token_functions). */
RINGKEEP_API int ringkeep_init_token(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     const void *password,
                                     size_t size,
                                     const char *label);
/* Returns true while the client holds a ticket for the keyring that no member has refused. */
RINGKEEP_API bool ringkeep_logged_in(struct ringkeep_client *c, const uint8_t keyring_id[16]);

/* Receives one object, which is valid only during the call. It runs with no locks held and may call
 * other library functions. Return false to stop. */
typedef bool (*ringkeep_object_cb)(void *arg, const struct ringkeep_object *object);
/* ringkeep_find calls cb for every object that this client may see (only public ones without a
 * login), from a cache that it updates incrementally. ringkeep_find_linearizable also guarantees to
 * reflect every write acknowledged before the call, to any client on any member. It requires a
 * majority, and returns ERR_NO_QUORUM without one. */
RINGKEEP_API int ringkeep_find_linearizable(struct ringkeep_client *c,
                                            const uint8_t keyring_id[16],
                                            ringkeep_object_cb cb,
                                            void *arg);
RINGKEEP_API int ringkeep_find(struct ringkeep_client *c,
                               const uint8_t keyring_id[16],
                               ringkeep_object_cb cb,
                               void *arg);
/* Like ringkeep_find, for the objects that have every attribute of the template (ringkeep_put). If
 * the template has CKA_LABEL or CKA_ID, the member uses its index, so the cost does not depend on
 * the keyring's size. If the member has not indexed the keyring, all objects are fetched. */
RINGKEEP_API int ringkeep_find_matching(struct ringkeep_client *c,
                                        const uint8_t keyring_id[16],
                                        const void *template_tlv,
                                        size_t template_size,
                                        ringkeep_object_cb cb,
                                        void *arg);
/* Like ringkeep_find, for one object id. cb is not called if the object does not exist. */
RINGKEEP_API int ringkeep_find_object(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const uint8_t object_id[16],
                                      ringkeep_object_cb cb,
                                      void *arg);
/* Like ringkeep_find, but without the cache and in constant memory. cb receives the objects in
 * ascending handle order as they arrive, so it may have been called even if an error is
 * returned. */
RINGKEEP_API int ringkeep_list(struct ringkeep_client *c,
                               const uint8_t keyring_id[16],
                               bool linearizable,
                               ringkeep_object_cb cb,
                               void *arg);

/* Generates a key or key pair from templates built with ringkeep_put. cb is called for each new
 * object, with the public key of a pair last. With token false, the keys are session objects and cb
 * receives their blobs. */
RINGKEEP_API int ringkeep_generate(struct ringkeep_client *c,
                                   const uint8_t keyring_id[16],
                                   uint64_t mechanism,
                                   const void *template_tlv,
                                   size_t template_size,
                                   const void *public_template_tlv,
                                   size_t public_template_size,
                                   bool token,
                                   ringkeep_object_cb cb,
                                   void *arg);
RINGKEEP_API int ringkeep_generate_with(struct ringkeep_client *c,
                                        const uint8_t keyring_id[16],
                                        const struct ringkeep_keygen_params *with,
                                        ringkeep_object_cb cb,
                                        void *arg);
/* Imports a key. The template gives its class, type and curve. The library seals the material to a
 * core, so no daemon sees it. Numbers in the material are big-endian and padded on the left:
 *   RSA of k bytes       n (k), e (8), d (k), then p, q, dp, dq, qi (k/2 each)
 *   EC                   the private scalar, then the point as 04 X Y
 *   Edwards, Montgomery  the private key, then the public key
 *   ML-KEM, ML-DSA       the seed, optionally followed by the public key
 *   SLH-DSA              the private key, optionally followed by the public key
 *   secret keys          the key bytes */
RINGKEEP_API int ringkeep_import(struct ringkeep_client *c,
                                 const uint8_t keyring_id[16],
                                 const void *template_tlv,
                                 size_t template_size,
                                 const void *material,
                                 size_t material_size,
                                 bool token,
                                 ringkeep_object_cb cb,
                                 void *arg);
RINGKEEP_API int ringkeep_import_with(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const struct ringkeep_material *with,
                                      ringkeep_object_cb cb,
                                      void *arg);
/* Stores a certificate, public key or data object. It is not kept confidential. */
RINGKEEP_API int ringkeep_create_public(struct ringkeep_client *c,
                                        const uint8_t keyring_id[16],
                                        const void *template_tlv,
                                        size_t template_size,
                                        ringkeep_object_cb cb,
                                        void *arg);
RINGKEEP_API int ringkeep_set_attributes(struct ringkeep_client *c,
                                         const uint8_t keyring_id[16],
                                         const uint8_t object_id[16],
                                         const void *template_tlv,
                                         size_t template_size,
                                         ringkeep_object_cb cb,
                                         void *arg);
RINGKEEP_API int ringkeep_destroy(struct ringkeep_client *c,
                                  const uint8_t keyring_id[16],
                                  const uint8_t object_id[16]);

/* Signs, verifies, encrypts or decrypts. parameter is the result of the mechanism's
 * ringkeep_parameter function, the IV for AES-CBC, and empty for most others. out receives up to
 * *out_size bytes; on ERR_TOO_LARGE, *out_size is the size required. RINGKEEP_VERIFY reads
 * signature and produces no output. Data above 64 KiB is sent in several requests, for the
 * mechanisms and up to the limits in docs/reference/mechanisms.md; a queue does not do that. */
RINGKEEP_API int ringkeep_operate(struct ringkeep_client *c,
                                  const uint8_t keyring_id[16],
                                  enum ringkeep_operation operation,
                                  const struct ringkeep_key *key,
                                  uint64_t mechanism,
                                  const void *parameter,
                                  size_t parameter_size,
                                  const void *data,
                                  size_t data_size,
                                  const void *signature,
                                  size_t signature_size,
                                  void *out,
                                  size_t *out_size);
RINGKEEP_API int ringkeep_operate_with(struct ringkeep_client *c,
                                       const uint8_t keyring_id[16],
                                       const struct ringkeep_use *with,
                                       void *out,
                                       size_t *out_size);
/* Writes a message of 1 to 256 bytes to the audit log of the responding member
 * (docs/operations/audit.md). Requires a login. Returns RINGKEEP_ERR_BUSY above 32 messages per
 * second and client. */
RINGKEEP_API int ringkeep_audit_note(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     const void *text,
                                     size_t size);
RINGKEEP_API int ringkeep_random(struct ringkeep_client *c, void *out, size_t size);
/* Renews this client's certificate for the same key, authenticated by the current certificate. out
 * receives it in DER; set *out_size to the capacity of out (4,096 bytes suffice). The caller must
 * replace the certificate file. */
RINGKEEP_API int ringkeep_renew(struct ringkeep_client *c, void *out, size_t *out_size);

/* Policies (docs/reference/policies.md) are indexed by number. Any session can read them, and the
 * KRSO sets those of its keyring. A dry run evaluates the changes without applying them. A
 * destructive change is refused unless the keyring is empty. */
#define RINGKEEP_POLICIES 64u
struct ringkeep_policies {
    uint32_t core[RINGKEEP_POLICIES];      /* HSM policies of the responding member */
    uint32_t keyring[RINGKEEP_POLICIES];   /* keyring policies, as configured */
    uint32_t effective[RINGKEEP_POLICIES]; /* keyring policies, as restricted by `core` */
};
struct ringkeep_policy {
    unsigned number;
    uint32_t value;
};
struct ringkeep_policy_verdict {
    unsigned number;
    uint32_t from, to;
    bool destructive;
    int error; /* 0, or why it cannot be set */
};
struct ringkeep_policy_judgement {
    unsigned count;
    struct ringkeep_policy_verdict row[RINGKEEP_POLICIES];
    char word[9];          /* empty, unless a member of 1.0.0 answers */
    uint64_t object_count; /* objects in the keyring */
};
RINGKEEP_API int ringkeep_policies(struct ringkeep_client *c,
                                   const uint8_t keyring_id[16],
                                   struct ringkeep_policies *out);
/* Sets keyring policies. changes names each policy at most once. confirmation_code is NULL, or the
 * `word` of a dry run. */
RINGKEEP_API int ringkeep_set_policies(struct ringkeep_client *c,
                                       const uint8_t keyring_id[16],
                                       const struct ringkeep_policy *changes,
                                       size_t count,
                                       const char *confirmation_code,
                                       bool dry_run,
                                       struct ringkeep_policy_judgement *out);

/* A queue runs up to `depth` asynchronous calls on one keyring, and batches their requests and
 * responses. It belongs to one thread at a time and starts none: all work, including callbacks,
 * happens in ringkeep_queue_poll.
 *
 *   ringkeep_queue_open(c, keyring, 64, 0, &q);
 *   while (work is left or ringkeep_queue_pending(q) > 0) {
 *       submit until ERR_BUSY or nothing is left;
 *       ringkeep_queue_poll(q, 1000);
 *   }
 *
 * Calls have the same results and errors as their synchronous forms. If a member is down, silent,
 * sealed or behind, the call fails over to another; a write keeps its request id. Memory that the
 * arguments point to must not change until the call's callback runs.
 *
 * In your own event loop, wait until ringkeep_queue_fd is readable, but at most 20 ms while calls
 * are pending. Then poll with a timeout of 0, which blocks only to resolve a member's host name. */
struct ringkeep_queue;

/* Passed to the callback, which runs once for each accepted call. data is the output of an
 * operation, and objects are the new objects as in ringkeep_generate. Both are valid only during
 * the callback. The callback may submit more calls, but must not poll or close the queue. */
struct ringkeep_result {
    int error;
    const uint8_t *data;
    size_t size;
    const struct ringkeep_object *objects;
    size_t object_count;
};
typedef void (*ringkeep_done_cb)(void *arg, const struct ringkeep_result *result);

/* Opens a queue. depth is 1 to 1024. members is the number of members to spread calls over, or 0
 * for all. */
RINGKEEP_API int ringkeep_queue_open(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     unsigned depth,
                                     unsigned members,
                                     struct ringkeep_queue **out);
/* Completes pending calls with ERR_CANCELLED; a canceled write may still have succeeded. Call this
 * before ringkeep_close. A forked child must not touch its parent's queues. */
RINGKEEP_API void ringkeep_queue_close(struct ringkeep_queue *q);
/* These functions submit a call. ERR_BUSY means that `depth` calls are pending, so poll first.
 * Other errors are those of the synchronous form. No callback follows an error. */
RINGKEEP_API int ringkeep_queue_operate(struct ringkeep_queue *q,
                                        const struct ringkeep_use *use,
                                        ringkeep_done_cb cb,
                                        void *arg);
RINGKEEP_API int ringkeep_queue_generate(struct ringkeep_queue *q,
                                         const struct ringkeep_keygen_params *params,
                                         ringkeep_done_cb cb,
                                         void *arg);
RINGKEEP_API int ringkeep_queue_derive(struct ringkeep_queue *q,
                                       const struct ringkeep_derivation *with,
                                       ringkeep_done_cb cb,
                                       void *arg);
/* Sends the submitted calls, waits up to timeout_ms for responses if any are pending, and runs the
 * callbacks. Returns the number of completed calls. */
RINGKEEP_API unsigned ringkeep_queue_poll(struct ringkeep_queue *q, unsigned timeout_ms);
RINGKEEP_API unsigned ringkeep_queue_pending(const struct ringkeep_queue *q);
/* Returns a descriptor to wait on. Do not read or close it. */
RINGKEEP_API int ringkeep_queue_fd(const struct ringkeep_queue *q);

/* ringkeep_operate_many runs ringkeep_operate for each item, up to 256 at a time, and waits for all
 * of them. Each item receives its own error. The function returns the first of these errors, or the
 * reason that no item was started. */
struct ringkeep_item {
    struct ringkeep_use use;
    void *out;       /* out_size bytes; may be NULL for RINGKEEP_VERIFY */
    size_t out_size; /* in: capacity; out: size of the result, even if it did not fit */
    int error;
};
RINGKEEP_API int ringkeep_operate_many(struct ringkeep_client *c,
                                       const uint8_t keyring_id[16],
                                       struct ringkeep_item *items,
                                       size_t count);

/* ringkeep_blobs.h adds blobs that the application keeps, and cloning between keyrings. */

/* Wrapping, derivation and object changes. docs/reference/objects.md has the rules. */

/* Wraps key with the key `by`. It uses by->authorization and ignores key->authorization. out and
 * out_size work as in ringkeep_operate. */
RINGKEEP_API int ringkeep_wrap(struct ringkeep_client *c,
                               const uint8_t keyring_id[16],
                               const struct ringkeep_key *by,
                               const struct ringkeep_key *key,
                               uint64_t mechanism,
                               const void *parameter,
                               size_t parameter_size,
                               void *out,
                               size_t *out_size);
RINGKEEP_API int ringkeep_wrap_with(struct ringkeep_client *c,
                                    const uint8_t keyring_id[16],
                                    const struct ringkeep_wrapping *with,
                                    void *out,
                                    size_t *out_size);
RINGKEEP_API int ringkeep_unwrap(struct ringkeep_client *c,
                                 const uint8_t keyring_id[16],
                                 const struct ringkeep_key *by,
                                 uint64_t mechanism,
                                 const void *parameter,
                                 size_t parameter_size,
                                 const void *wrapped,
                                 size_t wrapped_size,
                                 const void *template_tlv,
                                 size_t template_size,
                                 bool token,
                                 ringkeep_object_cb cb,
                                 void *arg);
RINGKEEP_API int ringkeep_unwrap_with(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const struct ringkeep_unwrapping *with,
                                      ringkeep_object_cb cb,
                                      void *arg);
RINGKEEP_API int ringkeep_derive(struct ringkeep_client *c,
                                 const uint8_t keyring_id[16],
                                 const struct ringkeep_key *base,
                                 uint64_t mechanism,
                                 const void *parameter,
                                 size_t parameter_size,
                                 const void *template_tlv,
                                 size_t template_size,
                                 bool token,
                                 ringkeep_object_cb cb,
                                 void *arg);
RINGKEEP_API int ringkeep_derive_with(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const struct ringkeep_derivation *with,
                                      ringkeep_object_cb cb,
                                      void *arg);
/* Creates a shared secret key from the public key with->base. out receives the ciphertext (at most
 * 1,568 bytes), from which the private key's holder gets the same secret with ringkeep_decapsulate.
 * Returns ERR_ABILITY if a member's OpenSSL is older than 3.5. */
RINGKEEP_API int ringkeep_encapsulate(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const struct ringkeep_derivation *with,
                                      void *out,
                                      size_t *out_size,
                                      ringkeep_object_cb cb,
                                      void *arg);
/* Recovers a shared secret key from the ciphertext with->wrapped. A wrong ciphertext yields a
 * different secret, not an error. */
RINGKEEP_API int ringkeep_decapsulate(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const struct ringkeep_unwrapping *with,
                                      ringkeep_object_cb cb,
                                      void *arg);
/* Copies any object. The template gives the attributes to change, and can only restrict the
 * copy. */
RINGKEEP_API int ringkeep_copy(struct ringkeep_client *c,
                               const uint8_t keyring_id[16],
                               const struct ringkeep_key *object,
                               const void *template_tlv,
                               size_t template_size,
                               bool token,
                               ringkeep_object_cb cb,
                               void *arg);
/* Changes attributes of a stored or session object. For a session object, cb receives the new
 * blob. */
RINGKEEP_API int ringkeep_change(struct ringkeep_client *c,
                                 const uint8_t keyring_id[16],
                                 const struct ringkeep_key *key,
                                 const void *template_tlv,
                                 size_t template_size,
                                 ringkeep_object_cb cb,
                                 void *arg);
RINGKEEP_API int ringkeep_destroy_key(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const struct ringkeep_key *key);
/* Returns the CKA_VALUE of a readable object. The core seals it to this login, so no daemon sees
 * it. */
RINGKEEP_API int ringkeep_reveal(struct ringkeep_client *c,
                                 const uint8_t keyring_id[16],
                                 const struct ringkeep_key *key,
                                 void *out,
                                 size_t *out_size);
/* Sets whether the key may wrap keys that have CKA_WRAP_WITH_TRUSTED. Requires a KRSO login. */
RINGKEEP_API int ringkeep_trust(struct ringkeep_client *c,
                                const uint8_t keyring_id[16],
                                const uint8_t object_id[16],
                                bool trusted);

/* Keys that require authorization in addition to a login. */

/* Sets, replaces or (with empty data) removes a key's authorization data. Replacing or removing it
 * requires key->authorization. */
RINGKEEP_API int ringkeep_key_assign(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     const struct ringkeep_key *key,
                                     const void *data,
                                     size_t size);
/* Checks a key's authorization data; failures are counted cluster-wide. The authorization is valid
 * for an hour or until ringkeep_key_release. For an always-authenticate key it is valid for one use
 * within a minute. The library holds the data for as long, and presents it again in a failover. */
RINGKEEP_API int ringkeep_key_authorize(struct ringkeep_client *c,
                                        const uint8_t keyring_id[16],
                                        const uint8_t object_id[16],
                                        const void *data,
                                        size_t size,
                                        uint8_t authorization[16]);
RINGKEEP_API int ringkeep_key_release(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const uint8_t authorization[16]);
/* Checks the login's password again, to authorize one use of an always-authenticate key. The
 * password is held in the same way. */
RINGKEEP_API int ringkeep_context_login(struct ringkeep_client *c,
                                        const uint8_t keyring_id[16],
                                        const uint8_t object_id[16],
                                        const void *password,
                                        size_t size,
                                        uint8_t authorization[16]);

/* The client's current view of a member. Reading it sends no request. */
struct ringkeep_member {
    unsigned cluster;    /* the cluster's number in the configuration */
    char name[65];       /* empty if only the address is known */
    char address[64];    /* truncated if it is longer */
    bool in_map;         /* listed by the cluster */
    bool authorized;     /* unsealed, as last reported by the cluster */
    bool preferred;      /* in the client's affinity group, or there is no group */
    bool standby;        /* serves only if no other member of the group does */
    bool down;           /* gets no requests while another member is up */
    uint64_t requests;   /* key operations, random requests and searches served */
    uint64_t latency_us; /* mean of recent requests */
};
/* Fills up to capacity entries and sets *count to the total. affinity, if not NULL, is a 65-byte
 * buffer that receives the client's affinity group in the first cluster, or "". */
RINGKEEP_API int ringkeep_members(struct ringkeep_client *c,
                                  struct ringkeep_member *out,
                                  size_t capacity,
                                  size_t *count,
                                  char *affinity);

struct ringkeep_counters {
    uint64_t calls, retries, failovers, connections;
    uint64_t resumed; /* connections that resumed a TLS session */
    uint64_t hedges;  /* slow requests that were also sent to a second member */
};
RINGKEEP_API void ringkeep_counters(struct ringkeep_client *c, struct ringkeep_counters *out);

#include "ringkeep_named.h"

#ifdef __cplusplus
}
#endif
#endif
