/* SPDX-License-Identifier: Apache-2.0 */
/* libringkeep: keyrings of a Ringkeep cluster from C.
 *
 * One ringkeep_client is one registered client of one cluster, or of up to ten where the
 * configuration names several; a keyring's id says which.
 * Safe from many threads; starts none of its own. After fork the child must not
 * use the parent's client: ringkeep_forked() drops its sockets without writing.
 *
 * Every call chooses the live member of the client's affinity group with the least
 * load, and goes once through all members, at most 20 s in all (LIMIT_CALL_MS), before
 * it fails. Uses of keys that are long unanswered are asked of a second member, too.
 * Writes carry a request id and are executed at most once. A login keeps a
 * ticket, never a password; another member is shown the ticket.
 *
 * Passwords are wiped from the library's memory when the call ends; the caller's
 * copy is the caller's. Errors are enum err numbers (ringkeep_error_text). */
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

/* Errors that a program acts on; all others are for people (ringkeep_error_text). */
#define RINGKEEP_OK 0
#define RINGKEEP_ERR_NOTFOUND 8 /* or not this client's */
#define RINGKEEP_ERR_EXISTS 9
#define RINGKEEP_ERR_TOO_LARGE 11
#define RINGKEEP_ERR_NO_QUORUM 13       /* a write or login: no majority of the members answers */
#define RINGKEEP_ERR_UNKNOWN_OUTCOME 14 /* a write: it may have been done; look it up */
#define RINGKEEP_ERR_BUSY 16            /* of a queue: poll first */
#define RINGKEEP_ERR_TIMEOUT 17
#define RINGKEEP_ERR_UNREACHABLE 18 /* no member */
#define RINGKEEP_ERR_LOGIN_REQUIRED 22
#define RINGKEEP_ERR_PIN_INCORRECT 23
#define RINGKEEP_ERR_PIN_LOCKED 24
#define RINGKEEP_ERR_PIN_MUST_CHANGE 25
#define RINGKEEP_ERR_SIGNATURE_INVALID 37

/* Role numbers of a keyring. */
#define RINGKEEP_ROLE_KRSO 5u
#define RINGKEEP_ROLE_KRCO 6u
#define RINGKEEP_ROLE_LCO 7u
#define RINGKEEP_ROLE_CU 8u

/* flags of what sets a password: tickets of before end, those of all roles of the keyring. */
#define RINGKEEP_END_SESSIONS 1u

struct ringkeep_role {
    unsigned role;
    bool must_change;    /* its password, before anything else */
    bool locked;         /* no try is taken until somebody sets it anew */
    bool resettable;     /* and somebody can: KRSO for the KRCO, KRCO for LCO and CU */
    bool tried;          /* a wrong password since the last right one */
    unsigned tries_left; /* before the lock, or before pauses begin */
    uint64_t wait_s;     /* until the next try is taken */
};

struct ringkeep_slot {
    uint64_t slot; /* stable number of this keyring for this client: the cluster's number in the
                      configuration times 10,000,000, and the order of assignment there */
    uint8_t keyring_id[16];
    char label[33];
    bool active; /* its first password has been changed */
    bool strict;
};

struct ringkeep_object {
    uint8_t object_id[16];
    uint64_t handle; /* stable, replicated; 0 for a session object */
    bool is_private;
    const uint8_t *attributes; /* ringkeep_get reads them */
    size_t attributes_size;
    const uint8_t *blob; /* session objects: sealed, hold it while you need the key */
    size_t blob_size;
};

/* A key for an operation: by id (blob NULL), or a session object's blob. */
struct ringkeep_key {
    const uint8_t *object_id; /* 16 bytes */
    const uint8_t *blob;
    size_t blob_size;
    const uint8_t *authorization; /* 16 bytes of ringkeep_key_authorize or ringkeep_context_login,
                                     for a key that wants one; NULL: none */
};

/* -- templates and parameters -----------------------------------------------------------
 * Bytes that these functions make grow as needed: begin with { 0 }, end with
 * ringkeep_data_free, which wipes them. Numbers are those of PKCS#11 (CKA_, CKM_, CKG_, CKD_). */
struct ringkeep_data {
    uint8_t *data;
    size_t size;
    size_t capacity;
};
RINGKEEP_API void ringkeep_data_free(struct ringkeep_data *d);

/* A template's attribute, set or replaced. */
RINGKEEP_API int ringkeep_put(struct ringkeep_data *list,
                              uint32_t attribute,
                              const void *value,
                              size_t size);
RINGKEEP_API int ringkeep_put_number(struct ringkeep_data *list,
                                     uint32_t attribute,
                                     uint64_t value);
RINGKEEP_API int ringkeep_put_flag(struct ringkeep_data *list, uint32_t attribute, bool value);
/* One of an object's: numbers are 8 bytes, little-endian, flags one. ERR_NOTFOUND. */
RINGKEEP_API int ringkeep_get(const struct ringkeep_object *object,
                              uint32_t attribute,
                              const uint8_t **value,
                              size_t *size);

/* Each replaces what *out held. iv_size 0: the core makes the IV, the ciphertext ends with it. */
RINGKEEP_API int ringkeep_parameter_gcm(struct ringkeep_data *out,
                                        const void *iv,
                                        size_t iv_size,
                                        const void *aad,
                                        size_t aad_size,
                                        unsigned tag_bits);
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
/* Of ML-DSA and SLH-DSA, which take none at all, too. hedge: CKH_; context: 255 bytes at most. */
RINGKEEP_API int ringkeep_parameter_signing(struct ringkeep_data *out,
                                            uint64_t hedge,
                                            const void *context,
                                            size_t context_size);

enum ringkeep_operation { RINGKEEP_SIGN, RINGKEEP_VERIFY, RINGKEEP_ENCRYPT, RINGKEEP_DECRYPT };

/* -- many arguments ---------------------------------------------------------------------
 * A function of many arguments has a form NAME_with that takes them in one struct. The fields
 * have the arguments' names, and what is left out is zero. */
struct ringkeep_use { /* ringkeep_operate */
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
struct ringkeep_keygen_params { /* ringkeep_generate */
    uint64_t mechanism;
    const void *template_tlv;
    size_t template_size;
    const void *public_template_tlv;
    size_t public_template_size;
    bool token;
};
#define ringkeep_recipe ringkeep_keygen_params /* its former name */
struct ringkeep_material {                     /* ringkeep_import */
    const void *template_tlv;
    size_t template_size;
    const void *material;
    size_t material_size;
    bool token;
};
struct ringkeep_wrapping { /* ringkeep_wrap */
    struct ringkeep_key by, key;
    uint64_t mechanism;
    const void *parameter;
    size_t parameter_size;
};
struct ringkeep_unwrapping { /* ringkeep_unwrap, ringkeep_decapsulate */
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
struct ringkeep_derivation { /* ringkeep_derive, ringkeep_encapsulate */
    struct ringkeep_key base;
    uint64_t mechanism;
    const void *parameter;
    size_t parameter_size;
    const void *template_tlv;
    size_t template_size;
    bool token;
};

/* path NULL: RINGKEEP_CONF, then ~/.config/ringkeep/client.conf, then
 * /etc/ringkeep/client.conf (the variable is ignored under AT_SECURE). Connects
 * nowhere yet. On failure *text (static, thread-local) says why. */
RINGKEEP_API int ringkeep_open(const char *path, struct ringkeep_client **out, const char **text);
RINGKEEP_API void ringkeep_close(struct ringkeep_client *c); /* ends sessions, wipes tickets */
RINGKEEP_API void ringkeep_forked(
    struct ringkeep_client *c); /* in the child: frees without a byte sent */
RINGKEEP_API const char *ringkeep_error_text(int error);

/* Fills up to capacity, *count is the whole number. */
RINGKEEP_API int ringkeep_slots(struct ringkeep_client *c,
                                struct ringkeep_slot *out,
                                size_t capacity,
                                size_t *count);

RINGKEEP_API int ringkeep_login(struct ringkeep_client *c,
                                const uint8_t keyring_id[16],
                                unsigned role,
                                const void *password,
                                size_t size);
RINGKEEP_API int ringkeep_logout(struct ringkeep_client *c, const uint8_t keyring_id[16]);
RINGKEEP_API int ringkeep_change_password(struct ringkeep_client *c,
                                          const uint8_t keyring_id[16],
                                          unsigned role,
                                          const void *old_password,
                                          size_t old_size,
                                          const void *new_password,
                                          size_t new_size,
                                          unsigned flags);
/* By right of the login that is held: KRSO (dual identity) makes or resets the KRCO, KRCO
 * makes or resets LCO and CU. The new password must be changed at its first use (HSM
 * policy 21). ERR_REFUSED: the keyring allows no reset. */
RINGKEEP_API int ringkeep_set_role(struct ringkeep_client *c,
                                   const uint8_t keyring_id[16],
                                   unsigned role,
                                   const void *password,
                                   size_t size,
                                   unsigned flags);
RINGKEEP_API int ringkeep_remove_role(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      unsigned role); /* LCO, CU; all sessions of the keyring end */
/* Fills up to capacity, *count is the whole number. Without a login, too. */
RINGKEEP_API int ringkeep_roles(struct ringkeep_client *c,
                                const uint8_t keyring_id[16],
                                struct ringkeep_role *out,
                                size_t capacity,
                                size_t *count);
/* As KRSO, whose password it takes once more, where keyring policy 51 lets it: destroys all
 * objects and roles but the KRSO. */
RINGKEEP_API int ringkeep_init_token(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     const void *password,
                                     size_t size,
                                     const char *label);
/* True while a ticket for the keyring is held that no member has refused. */
RINGKEEP_API bool ringkeep_logged_in(struct ringkeep_client *c, const uint8_t keyring_id[16]);

/* Calls cb for every object of the keyring that this client may see (public ones
 * without login); from a cache that gets what changed since. cb runs
 * without locks held and may call other functions; what it gets is valid during the
 * call. Return false to stop. */
typedef bool (*ringkeep_object_cb)(void *arg, const struct ringkeep_object *object);
/* ..._linearizable: what anybody was told before this call is among them, whoever wrote
 * it where: a question to a majority, ERR_NO_QUORUM without one. */
RINGKEEP_API int ringkeep_find_linearizable(struct ringkeep_client *c,
                                            const uint8_t keyring_id[16],
                                            ringkeep_object_cb cb,
                                            void *arg);
RINGKEEP_API int ringkeep_find(struct ringkeep_client *c,
                               const uint8_t keyring_id[16],
                               ringkeep_object_cb cb,
                               void *arg);
/* The same for the objects that have every attribute of the template (ringkeep_put). With a
 * CKA_LABEL or CKA_ID in it the member uses its index, and the cost does not depend on the size of
 * the keyring. A member without an index of the keyring is asked for all objects. */
RINGKEEP_API int ringkeep_find_matching(struct ringkeep_client *c,
                                        const uint8_t keyring_id[16],
                                        const void *template_tlv,
                                        size_t template_size,
                                        ringkeep_object_cb cb,
                                        void *arg);
/* The same for the object with this object id; cb is not called if there is none. */
RINGKEEP_API int ringkeep_find_object(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const uint8_t object_id[16],
                                      ringkeep_object_cb cb,
                                      void *arg);
/* ringkeep_find without the cache, in constant memory: cb gets the objects by ascending handle as
 * they arrive, so it may have been called when an error is returned. */
RINGKEEP_API int ringkeep_list(struct ringkeep_client *c,
                               const uint8_t keyring_id[16],
                               bool linearizable,
                               ringkeep_object_cb cb,
                               void *arg);

/* Templates are what ringkeep_put makes. token=false makes session objects: their blobs
 * come to cb. cb is called for each object made (the public one of a pair last). */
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
/* The template names class, type and curve; material is the key, numbers big-endian and
 * padded on the left. RSA of k bytes: n k, e 8, d k, then p q dp dq qi, half of k each. EC:
 * the private number, then the point as 04 X Y. Edwards and Montgomery curves: private, public.
 * ML-KEM, ML-DSA: the seed; SLH-DSA: the private key; behind it the public key, or nothing.
 * Secret keys: the bytes. Sealed to a core in this process: no daemon sees it. */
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
/* Certificates, public keys, data: stored without secrecy. */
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

/* parameter: what ringkeep_parameter_ gives for the mechanism; the IV itself for AES-CBC,
 * nothing for most others. out receives up to *out_size bytes; on
 * ERR_TOO_LARGE *out_size says how many are needed. VERIFY takes signature, gives
 * nothing back. */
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
/* A message of your own, of 1 to 256 bytes, for the audit log of the member that answers
 * (docs/operations/audit.md). Wants a login. Each client may write 32 a second: RINGKEEP_ERR_BUSY.
 */
RINGKEEP_API int ringkeep_audit_note(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     const void *text,
                                     size_t size);
RINGKEEP_API int ringkeep_random(struct ringkeep_client *c, void *out, size_t size);
/* This client's certificate anew, of the same key, by right of the one that it has: DER, *out_size
 * is the room in out first (4,096 bytes suffice). Write it where the old one lies. */
RINGKEEP_API int ringkeep_renew(struct ringkeep_client *c, void *out, size_t *out_size);

/* -- policies (docs/reference/policies.md) ------------------------------------------------------
 * Values by number. Whoever has a session sees them; the KRSO sets those of its
 * keyring. A dry run judges and changes nothing. What destroys the keyring's keys
 * wants the word that the dry run of the same changes gave. */
#define RINGKEEP_POLICIES 64u
struct ringkeep_policies {
    uint32_t core[RINGKEEP_POLICIES];      /* of the member asked */
    uint32_t keyring[RINGKEEP_POLICIES];   /* as set */
    uint32_t effective[RINGKEEP_POLICIES]; /* as that core bounds them */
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
    char word[9];          /* "": nothing is destroyed */
    uint64_t object_count; /* of the keyring */
};
RINGKEEP_API int ringkeep_policies(struct ringkeep_client *c,
                                   const uint8_t keyring_id[16],
                                   struct ringkeep_policies *out);
/* changes: each number once. word: NULL for none. */
RINGKEEP_API int ringkeep_set_policies(struct ringkeep_client *c,
                                       const uint8_t keyring_id[16],
                                       const struct ringkeep_policy *changes,
                                       size_t count,
                                       const char *word,
                                       bool dry_run,
                                       struct ringkeep_policy_judgement *out);

/* -- many calls in flight ---------------------------------------------------------
 * A queue carries calls of one keyring, at most `depth` at a time. What is asked or answered
 * together travels together. It belongs to one thread at a time and has none of its own: all
 * happens inside ringkeep_queue_poll, callbacks too.
 *
 *   ringkeep_queue_open(c, keyring, 64, 0, &q);
 *   while (work is left or ringkeep_queue_pending(q) > 0) {
 *       submit until ERR_BUSY or nothing is left;
 *       ringkeep_queue_poll(q, 1000);
 *   }
 *
 * Calls mean and fail as the synchronous ones do. One that its first member cannot
 * answer (dead, silent, sealed, behind) goes on at another, a write with the same
 * request id. What the arguments point at must stay as it is until the call's callback.
 *
 * In an event loop of the program's own: wait for ringkeep_queue_fd to be readable, at
 * most 20 ms while calls are under way, then poll with a timeout of 0, which waits for
 * nothing but the name of a member's host. */
struct ringkeep_queue;

/* Called once for each call that was taken, with the call's error. data: what came
 * out of an operation. objects: what was made, as ringkeep_generate shows it.
 * Valid during the callback, which may submit more but not poll or close. */
struct ringkeep_result {
    int error;
    const uint8_t *data;
    size_t size;
    const struct ringkeep_object *objects;
    size_t object_count;
};
typedef void (*ringkeep_done_cb)(void *arg, const struct ringkeep_result *result);

/* depth: 1 to 1024. members: over how many the calls are spread, 0 for all. */
RINGKEEP_API int ringkeep_queue_open(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     unsigned depth,
                                     unsigned members,
                                     struct ringkeep_queue **out);
/* Calls under way end with ERR_CANCELLED (a write may have been done). Before
 * ringkeep_close; a forked child leaves its parent's queues alone. */
RINGKEEP_API void ringkeep_queue_close(struct ringkeep_queue *q);
/* ERR_BUSY: depth calls are under way, poll first. Other errors: as the synchronous
 * call, and no callback follows. */
RINGKEEP_API int ringkeep_queue_operate(struct ringkeep_queue *q,
                                        const struct ringkeep_use *use,
                                        ringkeep_done_cb cb,
                                        void *arg);
RINGKEEP_API int ringkeep_queue_generate(struct ringkeep_queue *q,
                                         const struct ringkeep_keygen_params *recipe,
                                         ringkeep_done_cb cb,
                                         void *arg);
RINGKEEP_API int ringkeep_queue_derive(struct ringkeep_queue *q,
                                       const struct ringkeep_derivation *with,
                                       ringkeep_done_cb cb,
                                       void *arg);
/* Sends what was submitted, waits up to timeout_ms for answers where calls are under
 * way, calls back. Gives the number of calls that ended. */
RINGKEEP_API unsigned ringkeep_queue_poll(struct ringkeep_queue *q, unsigned timeout_ms);
RINGKEEP_API unsigned ringkeep_queue_pending(const struct ringkeep_queue *q);
/* The queue's own descriptor: to be waited for, not read, nor closed. */
RINGKEEP_API int ringkeep_queue_fd(const struct ringkeep_queue *q);

/* -- many uses in one call ----------------------------------------------------------
 * ringkeep_operate for each item, up to 256 under way at a time; waits for all. Each item
 * gets its own error; the call's is the first of them, or why none was made. */
struct ringkeep_item {
    struct ringkeep_use use;
    void *out;       /* of out_size bytes; may be NULL for VERIFY */
    size_t out_size; /* in: the room; out: the size of what came, also of what did not fit */
    int error;
};
RINGKEEP_API int ringkeep_operate_many(struct ringkeep_client *c,
                                       const uint8_t keyring_id[16],
                                       struct ringkeep_item *items,
                                       size_t count);

/* -- keys from keys (docs/reference/objects.md) ---------------------------------------------- */

/* key->authorization is not looked at, that of `by` is. out, out_size as for operate. */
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
/* A new secret key for two: for this client, and for whoever has the private key of the public
 * one (with->base), by ringkeep_decapsulate of what comes to out: 1,568 bytes at most. Needs
 * members with OpenSSL 3.5; ERR_ABILITY says that one has an older one. */
RINGKEEP_API int ringkeep_encapsulate(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const struct ringkeep_derivation *with,
                                      void *out,
                                      size_t *out_size,
                                      ringkeep_object_cb cb,
                                      void *arg);
/* with->wrapped: what was sent. A wrong one gives another secret, no error. */
RINGKEEP_API int ringkeep_decapsulate(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const struct ringkeep_unwrapping *with,
                                      ringkeep_object_cb cb,
                                      void *arg);
/* Of any object; the template says what is to be otherwise, and only towards less. */
RINGKEEP_API int ringkeep_copy(struct ringkeep_client *c,
                               const uint8_t keyring_id[16],
                               const struct ringkeep_key *object,
                               const void *template_tlv,
                               size_t template_size,
                               bool token,
                               ringkeep_object_cb cb,
                               void *arg);
/* Attributes of a stored object, or of a session object by its blob: its new blob comes to cb. */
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
/* CKA_VALUE of what may be told; sealed by the core for this login, no daemon sees it. */
RINGKEEP_API int ringkeep_reveal(struct ringkeep_client *c,
                                 const uint8_t keyring_id[16],
                                 const struct ringkeep_key *key,
                                 void *out,
                                 size_t *out_size);
/* KRSO: whether the key may wrap what insists on a trusted one. */
RINGKEEP_API int ringkeep_trust(struct ringkeep_client *c,
                                const uint8_t keyring_id[16],
                                const uint8_t object_id[16],
                                bool trusted);

/* -- keys that want more than a login ------------------------------------------------- */

/* Gives a key data of its own, or its owner's new ones (key->authorization), or none. */
RINGKEEP_API int ringkeep_key_assign(struct ringkeep_client *c,
                                     const uint8_t keyring_id[16],
                                     const struct ringkeep_key *key,
                                     const void *data,
                                     size_t size);
/* Wrong data are counted, cluster-wide. Good for an hour at the member that compared, for
 * one use where the key is also always-authenticate; ringkeep_key_release ends it. */
RINGKEEP_API int ringkeep_key_authorize(struct ringkeep_client *c,
                                        const uint8_t keyring_id[16],
                                        const uint8_t object_id[16],
                                        const void *data,
                                        size_t size,
                                        uint8_t authorization[16]);
RINGKEEP_API int ringkeep_key_release(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const uint8_t authorization[16]);
/* The password of the login once more, for one use of an always-authenticate key. */
RINGKEEP_API int ringkeep_context_login(struct ringkeep_client *c,
                                        const uint8_t keyring_id[16],
                                        const uint8_t object_id[16],
                                        const void *password,
                                        size_t size,
                                        uint8_t authorization[16]);

/* -- where requests go --------------------------------------------------------------
 * What this client knows of the members now; nobody is asked. */
struct ringkeep_member {
    unsigned cluster; /* its number in the configuration */
    char name[65];    /* "": only its address is known */
    char address[64];
    bool in_map;         /* the cluster named it */
    bool authorized;     /* as the cluster last said */
    bool preferred;      /* of the client's affinity group, or it has none */
    bool standby;        /* of it, to serve when no other of it does */
    bool down;           /* no request goes there while another member lives */
    uint64_t requests;   /* uses of keys, random, finds that it answered */
    uint64_t latency_us; /* the mean of the last ones */
};
/* Fills up to capacity, *count is the whole number. affinity: at the first cluster; 65 bytes or
 * NULL; "": none. */
RINGKEEP_API int ringkeep_members(struct ringkeep_client *c,
                                  struct ringkeep_member *out,
                                  size_t capacity,
                                  size_t *count,
                                  char *affinity);

struct ringkeep_counters {
    uint64_t calls, retries, failovers, connections;
    uint64_t resumed; /* of the connections: without a whole TLS handshake */
    uint64_t hedges;  /* second tries beside a first one that was long in answering */
};
RINGKEEP_API void ringkeep_counters(struct ringkeep_client *c, struct ringkeep_counters *out);

#ifdef __cplusplus
}
#endif
#endif
