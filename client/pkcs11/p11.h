/* SPDX-License-Identifier: Apache-2.0 */
/* The PKCS#11 module's state: the client, its slots, their objects and the sessions. Each slot is a
 * keyring assigned to the client.
 *
 * One mutex guards everything here and is never held during network I/O. A call acquires its
 * session with p11_enter and releases it with p11_leave; other calls on that session wait.
 * C_Finalize waits for all calls. After fork the child counts as uninitialized, because the socket
 * and TLS state belong to the parent. The module starts no thread. */
#ifndef RINGKEEP_CLIENT_PKCS11_P11_H
#define RINGKEEP_CLIENT_PKCS11_P11_H

#include "base/bytes.h"
#include "base/crypt/digest.h"
#include "client/pkcs11/interface.h"
#include "client/link/internal.h"

/* Session object handles have the highest bit set, and profile objects (object/local.c) the next.
 * Token object handles, which the cluster assigns, have neither. */
#define P11_SESSION_OBJECT ((CK_OBJECT_HANDLE)1 << (8 * sizeof(CK_OBJECT_HANDLE) - 1))
#define P11_PROFILE_OBJECT (P11_SESSION_OBJECT >> 1)
#define P11_SESSIONS LIMIT_MODULE_SESSIONS
#define P11_UPDATE_OVERHEAD 32u /* a block and a tag, added to an Update's length query */
#define P11_SLOTS LIMIT_ASSIGNMENTS_PER_CLIENT

/* Narrows a number for the application. Where CK_ULONG has 32 bits, a larger number becomes
 * CK_UNAVAILABLE_INFORMATION, so that it cannot be mistaken for a small one. */
static inline CK_ULONG p11_ulong(uint64_t number)
{
    return number < CK_UNAVAILABLE_INFORMATION ? (CK_ULONG)number : CK_UNAVAILABLE_INFORMATION;
}

struct p11_object {
    CK_OBJECT_HANDLE handle;
    uint8_t object_id[ID_SIZE];
    bool is_private;
    uint64_t seen;             /* number of the latest refresh that returned it */
    bool gone;                 /* destroyed; kept so that a running refresh cannot add it again */
    bool made_here;            /* not yet seen in a full listing from the cluster */
    CK_SESSION_HANDLE session; /* the owning session, or 0 for a token object */
    struct buf attributes;     /* encoded as type, length, value (TLV) */
    struct buf blob;           /* the sealed form of a session object */
    bool authorized;           /* per-key authorization is held, for a limited time */
    uint8_t authorization[ID_SIZE];
};

/* The PIN status of the user and the SO. */
struct p11_pins {
    bool known;
    CK_FLAGS flags; /* PIN flags of CK_TOKEN_INFO */
    struct ringkeep_pin_bounds bounds;
    uint64_t index; /* they are at least as new as this log index */
};

/* The settings that determine which mechanisms a keyring offers. */
struct p11_bounds {
    uint64_t policies;  /* the keyring's policies, one bit each */
    uint32_t abilities; /* algorithms that all members support (proto/key/pqc.h) */
};

/* The listing of an earlier login (object/reuse.h). */
struct p11_reuse {
    struct client_catalogue *listing; /* or NULL */
    unsigned role;
    struct ringkeep_client *cluster; /* NULL until a lookup has confirmed the listing */
    uint64_t confirmed_ms;           /* when that lookup or the last login ended */
    uint64_t index;                  /* the client's log index at that time */
    uint64_t changed;                /* the log index of the keyring's last change */
};

/* The result of the last search for a certificate's subject (object/issuers.h). */
struct p11_issuers {
    struct client_catalogue *list; /* NULL if there is none, or the table mirrors the keyring */
    uint64_t index, record;        /* the log index and record version that it reflects */
    bool policy_read, reusable;
    uint64_t until_ms;
    uint64_t drops; /* counts the calls of p11_issuers_drop */
};

struct p11_slot {
    struct ringkeep_slot info;
    bool logged_in, logging_in; /* logging_in is also set during a logout */
    uint64_t login;             /* counts logins */
    bool deferred;              /* the login is pending in the library (deferred.h) */
    struct p11_pins pins;       /* cached from the cluster */
    struct p11_bounds bounds;   /* cached; valid if policies_known */
    bool policies_known;
    unsigned role;
    struct p11_object *objects; /* sorted by handle */
    size_t count, capacity;
    /* The full listing that `objects` mirrors, or NULL if the table may be incomplete. */
    struct client_catalogue *snapshot;
    uint64_t refreshes, refreshed; /* numbers of the last refresh started and applied */
    unsigned refreshing;
    /* Without `snapshot`, the table holds only the results of lookups. These give the keyring's
     * version at the latest lookup. An object last seen before refresh `outdated` is fetched again
     * on use. */
    uint64_t changed_index, record_version, outdated;
    bool some_gone, some_made; /* some objects may have `gone` or `made_here` set */
    struct p11_reuse reuse;
    struct p11_issuers issuers;
    struct p11_spares *spares; /* session keys that were generated ahead (object/spares.c) */
    unsigned sessions, rw_sessions;
    bool reported; /* in the cluster's latest list */
    bool gone;     /* no longer assigned to this client: no token, no sessions */
    bool changed;  /* added, removed or renamed since the last C_WaitForSlotEvent */
};

enum p11_operation {
    P11_NONE,
    P11_SIGN,
    P11_VERIFY,
    P11_ENCRYPT,
    P11_DECRYPT,
    P11_SIGN_RECOVER,
    P11_VERIFY_RECOVER,
    P11_OPERATIONS
};

/* An operation between Init and its final call. Multi-part data is buffered up to LIMIT_DATA and
 * sent in one request. Mechanisms that a core can continue have no limit and keep their state in
 * `sealed`. */
struct p11_work {
    enum p11_operation kind;
    uint64_t number; /* orders the session's operations by their Init calls */
    CK_MECHANISM_TYPE mechanism;
    struct buf parameter; /* the mechanism parameter in wire format */
    uint8_t object_id[ID_SIZE];
    CK_OBJECT_HANDLE key;
    bool plain_cbc;           /* the key also allows CKM_AES_CBC */
    bool assigned;            /* the key has authorization data of its own */
    bool always_authenticate; /* CKA_ALWAYS_AUTHENTICATE */
    bool recorded;            /* the key's signatures are recorded */
    bool authorized;          /* `authorization` is valid */
    uint8_t authorization[ID_SIZE];
    uint8_t keyring_id[ID_SIZE];
    struct buf blob;
    size_t output;     /* result size if the key determines it, else 0 */
    bool parts;        /* Update was called */
    CK_ULONG ccm_size; /* the size of the plaintext that CK_CCM_PARAMS declared */
    struct ringkeep_parts *sealed;
    struct buf data;
    bool signed_first; /* C_VerifySignatureInit supplied `signature` */
    struct buf signature;
    struct buf result; /* kept when the caller's buffer was too small */
    bool finished;
};

/* A digest operation, normally computed in this process. Up to LIMIT_DIGEST_STATE bytes of input
 * are kept for C_GetOperationState. The state cannot be saved after more input or after
 * C_DigestKey. */
struct p11_digest {
    struct digest_run *run; /* NULL if no digest is active */
    enum digest_kind kind;
    CK_MECHANISM_TYPE mechanism;
    bool parts; /* Update or DigestKey was called */
    bool unsaveable;
    bool copied;                   /* its state was saved or restored */
    struct ringkeep_parts *sealed; /* the core's state, after it has digested a key */
    struct buf seen;
};

struct p11_session {
    CK_SESSION_HANDLE handle;
    struct p11_slot *slot;
    CK_FLAGS flags;
    bool busy;
    uint64_t login; /* the slot's login count when the current call began */
    bool deferred;  /* that login was deferred */
    bool finding;
    CK_OBJECT_HANDLE *found;
    size_t found_count, found_next;
    struct p11_work work[P11_OPERATIONS];
    uint64_t begun; /* number of operations started */
    struct p11_digest digest;
    struct p11_session *next; /* next in the hash bucket */
};

/* The client; NULL before C_Initialize and in a forked child. */
struct ringkeep_client *p11_client(void);
/* `shared`: the caller loads other modules too, so listing the slots must not fail. */
CK_RV p11_start(bool shared);
bool p11_is_shared(void);
CK_RV p11_stop(void);
bool p11_running(void);

/* guard.c: the application's own mutex, if it forbids OS locking. */
bool p11_guard_wanted(const CK_C_INITIALIZE_ARGS *a);
CK_RV p11_guard_start(const CK_C_INITIALIZE_ARGS *a); /* also calls p11_start */
bool p11_guard_is_on(void);
bool p11_guard_lock(void);
void p11_guard_unlock(bool taken);

void p11_lock(void);
void p11_unlock(void);
/* Releases the lock until p11_wake. C_Finalize may run meanwhile, which invalidates all earlier
 * pointers unless the caller is counted by p11_busy. */
void p11_wait(void);
void p11_wake(void);
/* Releases the lock and waits. True once C_Finalize has begun, false on timeout. Other calls
 * neither wake it nor wait for it. */
bool p11_wait_for_end(unsigned seconds);
/* With the lock: increment and decrement the count of calls that C_Finalize waits for. */
void p11_busy(void);
void p11_idle(void);
/* With the lock, which it may release meanwhile: loads the slots unless they are cached. Returns
 * CKR_CRYPTOKI_NOT_INITIALIZED once C_Finalize has begun. */
CK_RV p11_refresh_slots(void);
size_t p11_slot_count(void);
struct p11_slot *p11_slot_at(size_t index);
struct p11_slot *p11_slot_find(CK_SLOT_ID id);
/* Call without the lock; on success it is held and the slots are loaded. p11_token_begin also finds
 * a slot with a token, and checks that `argument`, the caller's output pointer, is not NULL. */
CK_RV p11_slots_begin(void);
CK_RV p11_token_begin(CK_SLOT_ID id, const void *argument, struct p11_slot **out);

CK_RV p11_session_close(CK_SESSION_HANDLE handle);
/* With the lock: closes the sessions of a slot whose token is gone. Busy ones close when their call
 * ends. */
void p11_sessions_end(struct p11_slot *slot);
/* With the lock, when no call is running: frees all sessions without logging out. */
void p11_sessions_drop(void);
/* Acquires the session for one call. On failure, returns NULL and sets *rv. */
struct p11_session *p11_enter(CK_SESSION_HANDLE handle, CK_RV *rv);
void p11_leave(struct p11_session *s);
/* Without the lock: has the slot's deferred login checked. A refusal logs the slot out. */
CK_RV p11_login_complete(struct p11_session *s);
/* Without the lock: if the library has lost the slot's login in a call that could not report that,
 * logs the slot out and returns CKR_USER_NOT_LOGGED_IN. It sends no request of its own. */
CK_RV p11_login_check(struct p11_session *s);
/* P11_HOLD holds the session until the calling function ends, and returns from it on failure.
 * P11_ENTER also completes a deferred login. */
static inline void p11_session_left(struct p11_session **s)
{
    if (*s != NULL) {
        p11_leave(*s);
    }
}
#define P11_HOLD(s, handle)                                                                        \
    CK_RV s##_rv = CKR_OK;                                                                         \
    __attribute__((cleanup(p11_session_left))) struct p11_session *s = p11_enter(handle, &s##_rv); \
    if (s == NULL) {                                                                               \
        return s##_rv;                                                                             \
    }
#define P11_ENTER(s, handle)                                                                       \
    P11_HOLD(s, handle)                                                                            \
    if (s->deferred) {                                                                             \
        P11_TRY(p11_login_complete(s));                                                            \
    }

/* Vendor user types of C_Login beside CKU_SO and CKU_USER; docs/concepts/roles.md. */
#define CKU_RK_LCO 0x80000007ul
#define CKU_RK_CU 0x80000008ul
/* With the lock, which it releases meanwhile: fetches the PIN status, or returns the last known
 * one. */
struct p11_pins p11_slot_pins(struct p11_slot *slot);
/* With the lock: whether the slot's cluster has just failed to answer. */
bool p11_slot_is_quiet(const struct p11_slot *slot);
/* Ends the slot's current login. Call with the lock, which is released meanwhile. */
void p11_slot_logout(struct p11_slot *slot, bool waits); /* for the members to confirm */
/* Without the lock: converts the cluster's error for the application. Logs the slot out if its
 * login has ended. */
CK_RV p11_session_rv(struct p11_session *s, int error);
/* With the lock: makes the next call reload the slots. */
void p11_forget_slots(void);

/* These functions access a slot's object table, and require the lock. */
struct p11_object *p11_object_find(struct p11_slot *slot, CK_OBJECT_HANDLE handle);
CK_RV p11_object_store(struct p11_slot *slot,
                       const struct ringkeep_object *object,
                       CK_SESSION_HANDLE session,
                       CK_OBJECT_HANDLE *handle);
void p11_object_drop(struct p11_slot *slot, CK_OBJECT_HANDLE handle);
void p11_objects_clear(struct p11_slot *slot, bool private_only);
void p11_objects_free(struct p11_slot *slot); /* also frees the profile objects */
void p11_objects_end_session(struct p11_slot *slot, CK_SESSION_HANDLE session);
/* Without the lock: asks the cluster for the slot's objects. */
CK_RV p11_objects_refresh(struct p11_session *s);
/* Refreshes the objects that match the filter. *found lists the matching token objects, and is
 * released with ringkeep_check_end. If it is NULL, search the entire table, which is then
 * current. */
CK_RV p11_objects_lookup(struct p11_session *s,
                         const struct ringkeep_filter *filter,
                         struct client_catalogue **found);
/* With the lock: the index of the first profile or session object in the table. */
size_t p11_objects_first_local(const struct p11_slot *slot);
/* Without the lock: makes a deep copy of an object. Fetches the object from the cluster if its
 * handle is unknown or its entry is outdated. */
CK_RV p11_object_get(struct p11_session *s, CK_OBJECT_HANDLE handle, struct p11_object *copy);
void p11_object_clear(struct p11_object *copy);
CK_RV p11_object_fill(struct p11_object *o, const struct ringkeep_object *from);
/* Callback that puts a new object into the struct p11_object `arg`, and not into the table. */
bool p11_on_copy(void *arg, const struct ringkeep_object *object);

/* With the lock: replaces a session object with its changed version. */
CK_RV p11_object_refill(struct p11_slot *slot,
                        CK_OBJECT_HANDLE handle,
                        const struct ringkeep_object *object);
/* object/local.c: process-local objects. Hold the lock for p11_profiles_add, but not to create,
 * change or copy. */
CK_RV p11_profiles_add(struct p11_slot *slot);
bool p11_object_is_profile(const struct p11_object *o);
bool p11_object_is_local(const struct p11_object *o);
CK_RV p11_local_create(struct p11_session *s,
                       CK_OBJECT_CLASS class_number,
                       const CK_ATTRIBUTE *list,
                       CK_ULONG count,
                       CK_OBJECT_HANDLE *out);
CK_RV p11_local_change(struct p11_session *s,
                       const struct p11_object *o,
                       const CK_ATTRIBUTE *list,
                       CK_ULONG count);
CK_RV p11_local_copy(struct p11_session *s,
                     const struct p11_object *o,
                     const CK_ATTRIBUTE *list,
                     CK_ULONG count,
                     CK_OBJECT_HANDLE *out);
struct p11_made;
/* Returns true for an unsealed public key, that is, one with CKA_PRIVATE false. */
bool p11_object_is_unsealed_key(const struct p11_object *o);
/* Copies an unsealed object by importing it as a private object, which a core seals. */
CK_RV p11_local_seal(struct p11_session *s,
                     const struct p11_object *o,
                     const CK_ATTRIBUTE *list,
                     CK_ULONG count,
                     struct p11_made *m);
/* Before a core uses the key: if it is a public key of this process, has it sealed for the current
 * login, or without one makes it an inline key (proto/key/inline_key.h). `copy` is from
 * p11_object_get, and is the only place that changes. */
CK_RV p11_local_prepare(struct p11_session *s, struct p11_object *copy, bool needs_login);
/* Returns libringkeep's reference to the object. It points into `o`. */
struct ringkeep_key p11_key_of(const struct p11_object *o);

void p11_work_reset(struct p11_work *w);
/* Wipes the secret behind an authorization that covers only this operation. */
void p11_work_forget_secret(const struct p11_work *w);
void p11_digest_reset(struct p11_digest *d);
/* Implements the Init call of every operation that uses a key. */
CK_RV p11_work_init(CK_SESSION_HANDLE session,
                    enum p11_operation kind,
                    const CK_MECHANISM *mechanism,
                    CK_OBJECT_HANDLE key);
/* Sends one request for the operation and stores its output in w->result. Hold the session. */
CK_RV p11_work_send(struct p11_session *s, struct p11_work *w, struct bytes data);
/* operation/block.c: whether the operation returns blocks as they arrive, how many bytes `size`
 * more input would produce (out must hold them), and whether nothing is left for Final. */
bool p11_blocks_incremental(const struct p11_work *w);
/* True for CBC-PAD decryption with a key that does not allow CKM_AES_CBC. Its parts are collected
 * for p11_blocks_process_all. */
bool p11_blocks_deferred(const struct p11_work *w);
size_t p11_blocks_ready(const struct p11_work *w, size_t size);
bool p11_blocks_drained(const struct p11_work *w);
CK_RV p11_blocks_update(struct p11_session *s, struct p11_work *w, struct bytes data, CK_BYTE *out);
/* Processes an entire message that is too long for one request. The output is in w->result. */
CK_RV p11_blocks_process_all(struct p11_session *s, struct p11_work *w, struct bytes data);
CK_RV p11_work_end(CK_SESSION_HANDLE session,
                   enum p11_operation kind,
                   bool single,
                   struct bytes data,
                   CK_BYTE_PTR out,
                   CK_ULONG_PTR out_size);
/* Returns CKR_FUNCTION_NOT_SUPPORTED, or another error if the session is invalid. */
CK_RV p11_not_offered(CK_SESSION_HANDLE session);
CK_RV p11_info(CK_INFO_PTR info, CK_BYTE major, CK_BYTE minor);
#define P11_VENDOR "Ringkeep"
/* Pads a text with spaces, as the standard's structures require. */
void p11_pad(void *out, size_t size, const char *text);

/* operation/mechanism.c: proto/table/mechanism.def, and the digests, which the module adds. */
#define P11_MAX_MECHANISMS 192u
/* With the lock: returns the slot's policies and algorithms, fetching them unless cached. */
struct p11_bounds p11_slot_bounds(struct p11_slot *slot);
size_t p11_mechanism_list(struct p11_bounds bounds, CK_MECHANISM_TYPE out[P11_MAX_MECHANISMS]);
bool p11_mechanism_info(CK_MECHANISM_TYPE type, struct p11_bounds bounds, CK_MECHANISM_INFO *out);
/* Returns true if the slot allows the mechanism for one of the CKF_ flags in `use`. */
bool p11_mechanism_allowed(struct p11_slot *slot, CK_MECHANISM_TYPE type, CK_FLAGS use);
/* Resolves a mechanism alias to the number that the core uses. */
CK_MECHANISM_TYPE p11_mechanism_canonical(CK_MECHANISM_TYPE type);
/* Returns false if the mechanism requires a different key type. */
bool p11_mechanism_fits(CK_MECHANISM_TYPE type, CK_KEY_TYPE key_type);
/* Looks up a digest mechanism. Returns false for any other mechanism. */
bool p11_mechanism_digest(CK_MECHANISM_TYPE type, enum digest_kind *out);

/* object/object.c: collects the handles of the objects that a call created. For a key pair, the
 * private key comes first. */
struct p11_made {
    struct p11_session *session;
    bool token;
    CK_OBJECT_HANDLE handles[2];
    size_t count;
    CK_RV rv;
};
bool p11_on_made(void *arg, const struct ringkeep_object *object);
CK_RV p11_made_result(const struct p11_made *m, int error, size_t wanted);
/* object/spares.c: generates a secret key for p11_made_result, in batches if that pays. The caller
 * holds the session, but not the lock, which p11_spares_drop requires. */
int p11_generate_secret(struct p11_made *m, CK_MECHANISM_TYPE mechanism, struct bytes template);
void p11_spares_drop(struct p11_slot *slot);
/* Destroys an object. The caller holds the session, but not the lock. */
CK_RV p11_destroy(struct p11_session *s, CK_OBJECT_HANDLE handle);
/* Checks a key generation: the mechanism has no parameter, and the template has the required
 * attributes. */
CK_RV p11_generation_check(const CK_MECHANISM *mechanism, const CK_ATTRIBUTE *list, CK_ULONG count);
CK_RV p11_write_allowed(const struct p11_session *s, bool token);
/* Implements C_CreateObject for a caller that already holds the session. */
CK_RV p11_create(struct p11_session *s,
                 const CK_ATTRIBUTE *attributes,
                 CK_ULONG count,
                 CK_OBJECT_HANDLE_PTR object);
/* object/derived_data.c: C_DeriveKey with CKM_HKDF_DATA. */
CK_RV p11_derive_data(struct p11_session *s,
                      const CK_MECHANISM *mechanism,
                      CK_OBJECT_HANDLE base_key,
                      const CK_ATTRIBUTE *list,
                      CK_ULONG count,
                      CK_OBJECT_HANDLE *out);
/* Returns a CK_ULONG attribute of a template, or CK_UNAVAILABLE_INFORMATION. */
CK_ULONG p11_ulong_of(const CK_ATTRIBUTE *attributes, CK_ULONG count, CK_ATTRIBUTE_TYPE type);
/* Returns a boolean attribute of a template, or `fallback` if it is absent or malformed. */
bool p11_flag_of(const CK_ATTRIBUTE *attributes,
                 CK_ULONG count,
                 CK_ATTRIBUTE_TYPE type,
                 bool fallback);

/* object/key.c: caches a CKA_VALUE that the core reveals, as a one-attribute list. p11_value_reveal
 * fetches it at most once, and returns false if it is not available. */
struct p11_value {
    struct buf tlv;
    bool asked;
};
#define P11_VALUE_SCOPED __attribute__((cleanup(p11_value_drop))) struct p11_value
void p11_value_drop(struct p11_value *v);
bool p11_value_reveal(struct p11_session *s, const struct p11_object *o, struct p11_value *v);
/* Performs a CKU_CONTEXT_SPECIFIC login for the session's newest operation that needs one. */
CK_RV p11_context_login(struct p11_session *s, const void *pin, CK_ULONG size);

/* rv.c: maps an enum err to a CKR_ code, and records it as the reason for a refusal. */
CK_RV rv_from_err(int error);

/* object/attribute.c */
/* p11_attr_to_tlv encodes a CK_ATTRIBUTE array as TLV, omitting the types for which `skip` returns
 * true. It refuses duplicate attributes and invalid types or values. */
typedef bool (*p11_skip_cb)(CK_ATTRIBUTE_TYPE type);
CK_RV p11_attr_to_tlv(const CK_ATTRIBUTE *attributes,
                      CK_ULONG count,
                      p11_skip_cb skip,
                      struct buf *out);
/* Like p11_attr_to_tlv, for a private or secret key: a given CKA_PRIVATE is forced to true. */
CK_RV p11_attr_key_to_tlv(const CK_ATTRIBUTE *attributes,
                          CK_ULONG count,
                          p11_skip_cb skip,
                          struct buf *out);
/* Fills one of the caller's attributes from TLV, and sets ulValueLen as the standard requires. */
CK_RV p11_attr_fill(struct bytes tlv, bool is_key, CK_ATTRIBUTE *attribute);
/* Returns true if CKA_ALLOWED_MECHANISMS is absent, is empty or lists the mechanism. */
bool p11_attr_allows_mechanism(struct bytes tlv, CK_MECHANISM_TYPE mechanism);
bool p11_attr_match(struct bytes tlv, const CK_ATTRIBUTE *attribute);
const CK_ATTRIBUTE *p11_attr_find(const CK_ATTRIBUTE *attributes,
                                  CK_ULONG count,
                                  CK_ATTRIBUTE_TYPE type);
/* operation/parameter.c: encodes the caller's mechanism parameter in wire format. */
CK_RV p11_param_encode(const CK_MECHANISM *mechanism, struct buf *out);
/* Predicts the result size from the mechanism and encoded parameter; for a decryption, the maximum.
 * Not for RSA or EC signatures, whose size depends on the key. */
size_t p11_size_of_result(enum p11_operation kind,
                          CK_MECHANISM_TYPE mechanism,
                          struct bytes parameter,
                          size_t data_size);
/* Predicts a wrapped key's size from both keys' attributes. Returns 0 if it cannot. */
size_t p11_size_of_wrapped(CK_MECHANISM_TYPE mechanism, struct bytes by, struct bytes key);
bool p11_is_ecdsa(CK_MECHANISM_TYPE mechanism);
/* object/material.c: key material of a C_CreateObject template, docs/internals/formats.md 2. */
CK_RV p11_material_encode(const CK_ATTRIBUTE *attributes, CK_ULONG count, struct buf *out);
bool p11_material_attribute(CK_ATTRIBUTE_TYPE type);

/* Declares the PKCS#11 functions with the standard's signatures. */
#include "client/base/limits.h"
#include "client/pkcs11/functions.h"

/* Like TRY, for functions that return a CK_RV. */
#define P11_TRY(expression)                                                                        \
    do {                                                                                           \
        const CK_RV try_rv = (expression);                                                         \
        if (try_rv != CKR_OK) {                                                                    \
            return try_rv;                                                                         \
        }                                                                                          \
    } while (0)

#endif
