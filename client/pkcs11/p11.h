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
#define P11_UPDATE_MORE 32u /* a block and a tag, added to an Update's length query */
#define P11_SLOTS LIMIT_ASSIGNMENTS_PER_CLIENT

struct p11_object {
    CK_OBJECT_HANDLE handle;
    uint8_t object_id[ID_SIZE];
    bool is_private;
    uint64_t seen;             /* the latest refresh that saw it */
    bool gone;                 /* destroyed while a refresh was under way that may bring it back */
    bool made_here;            /* and in no answer of the cluster yet */
    CK_SESSION_HANDLE session; /* of a session object, else 0 */
    struct buf attributes;     /* TLV */
    struct buf blob;           /* session object */
    bool authorized;           /* per-key authorization is held, for a limited time */
    uint8_t authorization[ID_SIZE];
};

/* The PIN status of the user and the SO. */
struct p11_pins {
    bool known;
    CK_FLAGS flags; /* CKF_ of a token */
    struct ringkeep_pin_bounds bounds;
};

/* What decides which mechanisms a keyring has. */
struct p11_bounds {
    uint64_t policies;  /* of the keyring, as bits */
    uint32_t abilities; /* of the cores of all members (proto/key/pqc.h) */
};

struct p11_slot {
    struct ringkeep_slot info;
    bool logged_in, logging_in;
    uint64_t login;           /* counts logins */
    struct p11_pins pins;     /* as last reported */
    struct p11_bounds bounds; /* the same */
    bool policies_known;
    CK_USER_TYPE user;
    struct p11_object *objects; /* ascending handles */
    size_t count, capacity;
    /* The snapshot that the objects come from. NULL: all must be checked. */
    struct client_catalogue *shown;
    uint64_t refreshes, refreshed; /* the latest that began, that ended */
    unsigned refreshing;
    /* Without `shown` the table holds only what look-ups brought. The keyring's state at the latest
     * one; an object last seen before `outdated` is read again when it is used. */
    uint64_t changed_index, record_version, outdated;
    bool some_gone, some_made; /* of the objects, that the end of a refresh looks at */
    unsigned sessions, rw_sessions;
    bool reported; /* in the cluster's latest list */
    bool gone;     /* no longer assigned to this client: no token, no sessions */
    bool changed;  /* came, went or was renamed since the last C_WaitForSlotEvent */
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
    uint64_t number; /* the session's, counted by Init */
    CK_MECHANISM_TYPE mechanism;
    struct buf parameter; /* wire layout */
    uint8_t object_id[ID_SIZE];
    CK_OBJECT_HANDLE key;
    bool plain_cbc;  /* the key takes CKM_AES_CBC, too */
    bool assigned;   /* the key has authorization data of its own */
    bool each;       /* CKA_ALWAYS_AUTHENTICATE */
    bool authorized; /* authorization is for this operation */
    uint8_t authorization[ID_SIZE];
    struct buf blob;
    size_t output;     /* size of the result where it is known before, else 0 */
    bool parts;        /* Update was called */
    CK_ULONG ccm_size; /* the size of the plaintext that CK_CCM_PARAMS declared */
    struct ringkeep_parts *sealed;
    struct buf data;
    bool signed_first; /* C_VerifySignatureInit supplied `signature` */
    struct buf signature;
    struct buf result; /* kept when the caller's buffer was too small */
    bool finished;
};

/* A digest, done here since no key has a part in it. What went in is kept up to
 * LIMIT_DIGEST_STATE, for C_GetOperationState; past that, or with a key's value in it, the
 * state cannot be saved. */
struct p11_digest {
    struct digest_run *run; /* NULL: no digest is active */
    enum digest_kind kind;
    CK_MECHANISM_TYPE mechanism;
    bool parts; /* Update or DigestKey was called */
    bool unsaveable;
    bool copied;                   /* its state was saved or restored */
    struct ringkeep_parts *sealed; /* with a key whose value stays in the core */
    struct buf seen;
};

struct p11_session {
    CK_SESSION_HANDLE handle;
    struct p11_slot *slot;
    CK_FLAGS flags;
    bool busy;
    uint64_t login; /* the slot's when the call under way began */
    bool finding;
    CK_OBJECT_HANDLE *found;
    size_t found_count, found_next;
    struct p11_work work[P11_OPERATIONS];
    uint64_t begun; /* how many */
    struct p11_digest digest;
    struct p11_session *next; /* of the same bucket */
};

/* The client; NULL before C_Initialize and in a forked child. */
struct ringkeep_client *p11_client(void);
CK_RV p11_start(void);
CK_RV p11_stop(void);
bool p11_running(void);

/* guard.c: the application's own mutex, if it forbids OS locking. */
bool p11_guard_wanted(const CK_C_INITIALIZE_ARGS *a);
CK_RV p11_guard_start(const CK_C_INITIALIZE_ARGS *a); /* p11_start, too */
bool p11_guard_is_on(void);
bool p11_guard_take(void);
void p11_guard_give(bool taken);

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
/* With the lock: the slots, asked of the cluster where none are known yet.
 * CKR_CRYPTOKI_NOT_INITIALIZED: C_Finalize had the lock before. */
CK_RV p11_refresh_slots(void);
size_t p11_slot_count(void);
struct p11_slot *p11_slot_at(size_t index);
struct p11_slot *p11_slot_find(CK_SLOT_ID id);
/* Call without the lock; on success it is held and the slots are loaded. p11_token_begin also finds
 * a slot with a token, and checks that `argument`, the caller's output pointer, is not NULL. */
CK_RV p11_slots_begin(void);
CK_RV p11_token_begin(CK_SLOT_ID id, const void *argument, struct p11_slot **out);

CK_RV p11_session_open(struct p11_slot *slot, CK_FLAGS flags, CK_SESSION_HANDLE *out);
CK_RV p11_session_close(CK_SESSION_HANDLE handle);
CK_RV p11_session_close_all(CK_SLOT_ID id);
/* With the lock: closes the sessions of a slot whose token is gone. Busy ones close when their call
 * ends. */
void p11_sessions_end(struct p11_slot *slot);
/* With the lock, when nothing else runs: all of them, no logout. */
void p11_sessions_drop(void);
/* Takes the session for one call; NULL and *rv on failure. */
struct p11_session *p11_enter(CK_SESSION_HANDLE handle, CK_RV *rv);
void p11_leave(struct p11_session *s);
/* Acquires the session until the enclosing function ends, and returns from it on failure. */
static inline void p11_session_left(struct p11_session **s)
{
    if (*s != NULL) {
        p11_leave(*s);
    }
}
#define P11_ENTER(s, handle)                                                                       \
    CK_RV s##_rv = CKR_OK;                                                                         \
    __attribute__((cleanup(p11_session_left))) struct p11_session *s = p11_enter(handle, &s##_rv); \
    if (s == NULL) {                                                                               \
        return s##_rv;                                                                             \
    }

/* Vendor user types of C_Login beside CKU_SO (KRSO) and CKU_USER (KRCO); docs/concepts/roles.md. */
#define CKU_RK_LCO 0x80000007ul
#define CKU_RK_CU 0x80000008ul
/* With the lock, which it releases meanwhile: fetches the PIN status, or returns the last known
 * one. */
struct p11_pins p11_slot_pins(struct p11_slot *slot);
/* Without the lock: converts the cluster's error for the application. Logs the slot out if its
 * login has ended. */
CK_RV p11_session_rv(struct p11_session *s, int error);
/* With the lock: makes the next call reload the slots. */
void p11_forget_slots(void);

/* Objects, with the lock. */
struct p11_object *p11_object_find(struct p11_slot *slot, CK_OBJECT_HANDLE handle);
CK_RV p11_object_store(struct p11_slot *slot,
                       const struct ringkeep_object *object,
                       CK_SESSION_HANDLE session,
                       CK_OBJECT_HANDLE *handle);
void p11_object_drop(struct p11_slot *slot, CK_OBJECT_HANDLE handle);
void p11_objects_clear(struct p11_slot *slot, bool private_only);
void p11_objects_free(struct p11_slot *slot); /* all, profiles too */
void p11_objects_end_session(struct p11_slot *slot, CK_SESSION_HANDLE session);
/* Without the lock: asks the cluster for the slot's objects. */
CK_RV p11_objects_refresh(struct p11_session *s);
/* Makes the table current for the objects that pass the filter. *found (for ringkeep_check_end) has
 * every token object that does; NULL: the whole table is current, and any of it may. */
CK_RV p11_objects_check_up(struct p11_session *s,
                           const struct ringkeep_filter *filter,
                           struct client_catalogue **found);
/* With the lock: the index of the first profile or session object in the table. */
size_t p11_objects_first_local(const struct p11_slot *slot);
/* Without the lock: copies the object's attributes (and blob, id). Refreshes once
 * where the handle is not known. */
CK_RV p11_object_get(struct p11_session *s, CK_OBJECT_HANDLE handle, struct p11_object *copy);
void p11_object_copy_drop(struct p11_object *copy);
/* Callback that puts a new object into the struct p11_object `arg`, and not into the table. */
bool p11_on_copy(void *arg, const struct ringkeep_object *object);

/* With the lock: replaces a session object with its changed version. */
CK_RV p11_object_refill(struct p11_slot *slot,
                        CK_OBJECT_HANDLE handle,
                        const struct ringkeep_object *object);
/* object/local.c: objects of this process. Profiles: with the lock; the others without. */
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
/* A public key that nothing seals: the token's. */
bool p11_object_is_open_key(const struct p11_object *o);
/* Its copy for the session: imported, so that a core seals it for this login and uses it. */
CK_RV p11_local_seal(struct p11_session *s,
                     const struct p11_object *o,
                     const CK_ATTRIBUTE *list,
                     CK_ULONG count,
                     struct p11_made *m);
/* Before a core uses the key: if it is a public key of this process, has it sealed for the current
 * login, or without one makes it an inline key (proto/key/inline_key.h). `copy` is from
 * p11_object_get, and is the only place that changes. */
CK_RV p11_local_prepare(struct p11_session *s, struct p11_object *copy, bool needs_login);
/* The object as libringkeep names it; borrows. */
struct ringkeep_key p11_key_of(const struct p11_object *o);

void p11_work_reset(struct p11_work *w);
void p11_digest_reset(struct p11_digest *d);
/* C_SessionCancel and Init without a mechanism: true if there was an operation. */
bool p11_work_cancel(struct p11_work *w);
/* One Init, Update of one of the operations with a key, for the dual functions. */
CK_RV p11_work_init(CK_SESSION_HANDLE session,
                    enum p11_operation kind,
                    const CK_MECHANISM *mechanism,
                    CK_OBJECT_HANDLE key);
/* One request of the operation, within the session's call; the answer is in w->result. */
CK_RV p11_work_send(struct p11_session *s, struct p11_work *w, struct bytes data);
/* operation/block.c: whether the operation returns blocks as they arrive, how many bytes `size`
 * more input would produce (out must hold them), and whether nothing is left for Final. */
bool p11_blocks_flow(const struct p11_work *w);
/* True for CBC-PAD decryption with a key that does not allow CKM_AES_CBC. Its parts are collected
 * for p11_blocks_whole. */
bool p11_blocks_deferred(const struct p11_work *w);
size_t p11_blocks_ready(const struct p11_work *w, size_t size);
bool p11_blocks_all_given(const struct p11_work *w);
CK_RV p11_blocks_update(struct p11_session *s, struct p11_work *w, struct bytes data, CK_BYTE *out);
/* All of it, longer than one request may be; the answer is in w->result. */
CK_RV p11_blocks_whole(struct p11_session *s, struct p11_work *w, struct bytes data);
CK_RV p11_work_end(CK_SESSION_HANDLE session,
                   enum p11_operation kind,
                   bool single,
                   struct bytes data,
                   CK_BYTE_PTR out,
                   CK_ULONG_PTR out_size);
/* CKR_FUNCTION_NOT_SUPPORTED, or what is wrong with the session. */
CK_RV p11_not_offered(CK_SESSION_HANDLE session);
CK_RV p11_info(CK_INFO_PTR info, CK_BYTE major, CK_BYTE minor);
#define P11_VENDOR "Ringkeep"
/* Pads a text with spaces, as the standard's structures require. */
void p11_pad(void *out, size_t size, const char *text);

/* operation/mechanism.c: proto/table/mechanism.def, and the digests, which the module adds. */
#define P11_MECHANISMS_MOST 192u
/* With the lock: asked for where they are not known. */
struct p11_bounds p11_slot_bounds(struct p11_slot *slot);
size_t p11_mechanism_list(struct p11_bounds bounds, CK_MECHANISM_TYPE out[P11_MECHANISMS_MOST]);
bool p11_mechanism_info(CK_MECHANISM_TYPE type, struct p11_bounds bounds, CK_MECHANISM_INFO *out);
/* Whether Init takes it for one of these uses. */
bool p11_mechanism_allowed(struct p11_slot *slot, CK_MECHANISM_TYPE type, CK_FLAGS use);
/* The number that the core knows. */
CK_MECHANISM_TYPE p11_mechanism_own(CK_MECHANISM_TYPE type);
/* False: the mechanism is one for keys of other types. */
bool p11_mechanism_fits(CK_MECHANISM_TYPE type, CK_KEY_TYPE key_type);
/* False: no digest. */
bool p11_mechanism_digest(CK_MECHANISM_TYPE type, enum digest_kind *out);

/* object/object.c: takes the objects that a call made: the first is the secret or private
 * one. */
struct p11_made {
    struct p11_session *session;
    bool token;
    CK_OBJECT_HANDLE handles[2];
    size_t count;
    CK_RV rv;
};
bool p11_on_made(void *arg, const struct ringkeep_object *object);
CK_RV p11_made_result(const struct p11_made *m, int error, size_t wanted);
/* Without the lock, within the session's call. */
CK_RV p11_destroy(struct p11_session *s, CK_OBJECT_HANDLE handle);
/* Checks a key generation: the mechanism has no parameter, and the template has the required
 * attributes. */
CK_RV p11_generation_check(const CK_MECHANISM *mechanism, const CK_ATTRIBUTE *list, CK_ULONG count);
CK_RV p11_write_allowed(const struct p11_session *s, bool token);
/* C_CreateObject within the session's call. */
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
/* The template's number, or CK_UNAVAILABLE_INFORMATION. */
CK_ULONG p11_ulong_of(const CK_ATTRIBUTE *attributes, CK_ULONG count, CK_ATTRIBUTE_TYPE type);
/* The template's boolean, or `other`. */
bool p11_flag_of(const CK_ATTRIBUTE *attributes,
                 CK_ULONG count,
                 CK_ATTRIBUTE_TYPE type,
                 bool other);

/* object/key.c: fetches a CKA_VALUE that the core reveals, as a one-attribute list, once per value.
 * False: the core does not reveal it. */
struct p11_value {
    struct buf tlv;
    bool asked;
};
#define P11_VALUE_SCOPED __attribute__((cleanup(p11_value_drop))) struct p11_value
void p11_value_drop(struct p11_value *v);
bool p11_value_reported(struct p11_session *s, const struct p11_object *o, struct p11_value *v);
/* CKU_CONTEXT_SPECIFIC: for the operation of the session that waits for it. */
CK_RV p11_context_login(struct p11_session *s, const void *pin, CK_ULONG size);

/* rv.c: the only place that knows CKR_ and enum err. */
CK_RV rv_from_err(int error);

/* object/attribute.c */
/* CK_ATTRIBUTE array to TLV. CKR_TEMPLATE_INCONSISTENT, CKR_ATTRIBUTE_VALUE_INVALID,
 * CKR_ATTRIBUTE_TYPE_INVALID. Attributes for which `skip` says true stay out. */
typedef bool (*p11_skip_cb)(CK_ATTRIBUTE_TYPE type);
CK_RV p11_attr_to_tlv(const CK_ATTRIBUTE *attributes,
                      CK_ULONG count,
                      p11_skip_cb skip,
                      struct buf *out);
/* Of a private or secret key: whatever the caller says of CKA_PRIVATE, it is true. */
CK_RV p11_attr_key_to_tlv(const CK_ATTRIBUTE *attributes,
                          CK_ULONG count,
                          p11_skip_cb skip,
                          struct buf *out);
/* Fills one caller's attribute from TLV; sets ulValueLen as the standard says. */
CK_RV p11_attr_fill(struct bytes tlv, bool is_key, CK_ATTRIBUTE *attribute);
/* A boolean of an object; `other` where it has none. */
bool p11_attr_says(struct bytes tlv, CK_ATTRIBUTE_TYPE type, bool other);
/* CKA_ALLOWED_MECHANISMS, where the key has some. */
bool p11_attr_takes(struct bytes tlv, CK_MECHANISM_TYPE mechanism);
bool p11_attr_match(struct bytes tlv, const CK_ATTRIBUTE *attribute);
const CK_ATTRIBUTE *p11_attr_find(const CK_ATTRIBUTE *attributes,
                                  CK_ULONG count,
                                  CK_ATTRIBUTE_TYPE type);
/* operation/parameter.c: the caller's mechanism parameter to the wire layout. */
CK_RV p11_param_encode(const CK_MECHANISM *mechanism, struct buf *out);
/* Predicts the result size from the mechanism and encoded parameter; for a decryption, the maximum.
 * Not for RSA or EC signatures, whose size depends on the key. */
size_t p11_size_of_result(enum p11_operation kind,
                          CK_MECHANISM_TYPE mechanism,
                          struct bytes parameter,
                          size_t data_size);
/* Predicts a wrapped key's size from both keys' attributes. 0: only the core can tell. */
size_t p11_size_of_wrapped(CK_MECHANISM_TYPE mechanism, struct bytes by, struct bytes key);
bool p11_size_halves(CK_MECHANISM_TYPE mechanism); /* of ECDSA: two numbers of one size */
/* object/material.c: key material of a C_CreateObject template, docs/internals/formats.md 2. */
CK_RV p11_material_encode(const CK_ATTRIBUTE *attributes, CK_ULONG count, struct buf *out);
bool p11_material_attribute(CK_ATTRIBUTE_TYPE type);

/* The functions of the list, by subject; signatures are the standard's. */
#include "client/base/limits.h"
#include "client/pkcs11/functions.h"

#endif
