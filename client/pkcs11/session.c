/* SPDX-License-Identifier: Apache-2.0 */
/* Sessions (PKCS#11 2.40, 5.6). They exist only in this process, in a hash table by handle. */
#include "client/login.h"
#include "client/pkcs11/deferred.h"

#include <stdlib.h>

#include "client/pkcs11/object/reuse.h"

#define BUCKETS 4096u /* a power of two; handles are sequential */

static struct {
    struct p11_session *chains[BUCKETS];
    unsigned count;
    CK_SESSION_HANDLE next;
} sessions;

static struct p11_session **chain_of(CK_SESSION_HANDLE handle)
{
    return &sessions.chains[handle & (BUCKETS - 1)];
}

/* Returns the list link that points to the session, or to NULL if there is no such session. */
static struct p11_session **find(CK_SESSION_HANDLE handle)
{
    struct p11_session **link = chain_of(handle);
    while (*link != NULL && (*link)->handle != handle) {
        link = &(*link)->next;
    }
    return link;
}

/* Frees a session. A forked child leaks a busy one, whose buffers a parent thread was changing. */
static void drop_session(struct p11_session *s)
{
    if (s->busy) {
        return;
    }
    for (size_t i = 0; i < P11_OPERATIONS; i++) {
        p11_work_reset(&s->work[i]);
    }
    p11_digest_reset(&s->digest);
    free(s->found);
    free(s);
}

void p11_sessions_drop(void)
{
    for (size_t i = 0; i < BUCKETS; i++) {
        while (sessions.chains[i] != NULL) {
            struct p11_session *s = sessions.chains[i];
            sessions.chains[i] = s->next;
            drop_session(s);
        }
    }
    sessions.count = 0;
}

static CK_RV p11_session_open(struct p11_slot *slot, CK_FLAGS flags, CK_SESSION_HANDLE *out)
{
    if (sessions.count >= P11_SESSIONS) {
        return CKR_SESSION_COUNT;
    }
    if ((flags & CKF_RW_SESSION) == 0 && slot->logged_in && slot->role == RINGKEEP_ROLE_KRSO) {
        return CKR_SESSION_READ_WRITE_SO_EXISTS;
    }
    struct p11_session *s = calloc(1, sizeof(*s));
    if (s == NULL) {
        return CKR_HOST_MEMORY;
    }
    do { /* a 32-bit counter can wrap */
        s->handle = ++sessions.next;
    } while (s->handle == CK_INVALID_HANDLE || *find(s->handle) != NULL);
    s->slot = slot;
    s->flags = flags;
    s->next = *chain_of(s->handle);
    *chain_of(s->handle) = s;
    sessions.count++;
    slot->sessions++;
    if ((flags & CKF_RW_SESSION) != 0) {
        slot->rw_sessions++;
    }
    *out = s->handle;
    return CKR_OK;
}

/* Unlinks and frees the session at *link. If it was the slot's last, the caller must log out. */
static void end_session(struct p11_session **link)
{
    struct p11_session *s = *link;
    *link = s->next;
    sessions.count--;
    s->slot->sessions--;
    if ((s->flags & CKF_RW_SESSION) != 0) {
        s->slot->rw_sessions--;
    }
    p11_objects_end_session(s->slot, s->handle);
    drop_session(s);
}

void p11_sessions_end(struct p11_slot *slot)
{
    for (size_t i = 0; i < BUCKETS; i++) {
        struct p11_session **link = &sessions.chains[i];
        while (*link != NULL) {
            if ((*link)->slot == slot && !(*link)->busy) {
                end_session(link);
            } else {
                link = &(*link)->next;
            }
        }
    }
}

void p11_slot_logout(struct p11_slot *slot, bool waits)
{
    struct ringkeep_client *client = p11_client();
    slot->logged_in = false;
    p11_deferred_forget(slot);
    slot->logging_in = true; /* or this logout could end another thread's new login */
    p11_objects_clear(slot, true);
    p11_busy();
    p11_unlock();
    if (waits) {
        (void)ringkeep_logout(client, slot->info.keyring_id);
    } else {
        (void)client_logout_unconfirmed(client, slot->info.keyring_id);
    }
    p11_lock();
    slot->logging_in = false;
    p11_idle();
}

static void logout_if_idle(struct p11_slot *slot)
{
    if (slot->sessions == 0 && slot->logged_in) {
        p11_reuse_logout(slot);
    }
}

/* Like find, but waits until no other thread uses the session or C_Finalize begins. */
static struct p11_session **find_idle(CK_SESSION_HANDLE handle, CK_RV *rv)
{
    struct p11_session **link = find(handle);
    while (*link != NULL && (*link)->busy && p11_running()) {
        p11_wait();
        link = find(handle);
    }
    if (!p11_running()) {
        *rv = CKR_CRYPTOKI_NOT_INITIALIZED;
    } else if (*link == NULL) {
        *rv = CKR_SESSION_HANDLE_INVALID;
    } else {
        *rv = CKR_OK;
    }
    return link;
}

CK_RV p11_session_close(CK_SESSION_HANDLE handle)
{
    CK_RV rv = CKR_OK;
    struct p11_session **link = find_idle(handle, &rv);
    P11_TRY(rv);
    struct p11_slot *slot = (*link)->slot;
    end_session(link);
    logout_if_idle(slot);
    return CKR_OK;
}

/* Returns a session of the slot, searching from *bucket onward, or NULL. */
static const struct p11_session *next_in_slot(const struct p11_slot *slot, size_t *bucket)
{
    for (; *bucket < BUCKETS; (*bucket)++) {
        struct p11_session *s = sessions.chains[*bucket];
        while (s != NULL && s->slot != slot) {
            s = s->next;
        }
        if (s != NULL) {
            return s;
        }
    }
    return NULL;
}

static CK_RV p11_session_close_all(CK_SLOT_ID id)
{
    size_t bucket = 0;
    struct p11_slot *slot = p11_slot_find(id);
    if (slot == NULL) {
        return CKR_SLOT_ID_INVALID;
    }
    CK_RV rv = CKR_OK;
    p11_busy(); /* keeps C_Finalize from freeing the slot */
    const struct p11_session *s = next_in_slot(slot, &bucket);
    while (s != NULL && rv != CKR_CRYPTOKI_NOT_INITIALIZED) {
        struct p11_session **link = find_idle(s->handle, &rv);
        if (rv == CKR_OK) {
            end_session(link);
        }
        s = next_in_slot(slot, &bucket);
    }
    if (s == NULL) {
        logout_if_idle(slot);
    }
    p11_idle();
    if (s != NULL) {
        return rv;
    }
    return CKR_OK;
}

struct p11_session *p11_enter(CK_SESSION_HANDLE handle, CK_RV *rv)
{
    p11_lock();
    struct p11_session *s = *find_idle(handle, rv);
    if (*rv != CKR_OK) {
        s = NULL;
    }
    if (s != NULL) {
        s->busy = true;
        s->login = s->slot->login;
        s->deferred = s->slot->deferred;
        p11_busy();
    }
    p11_unlock();
    return s;
}

void p11_leave(struct p11_session *s)
{
    p11_lock();
    s->busy = false;
    struct p11_session **link = NULL;
    if (s->slot->gone) {
        link = find(s->handle);
    }
    if (link != NULL && *link != NULL) {
        end_session(link);
    }
    p11_idle();
    p11_unlock();
}

/* -- PKCS#11 entry points -- */

CK_RV p11_OpenSession(CK_SLOT_ID id,
                      CK_FLAGS flags,
                      CK_VOID_PTR application,
                      CK_NOTIFY notify,
                      CK_SESSION_HANDLE_PTR session)
{
    struct p11_slot *slot = NULL;
    (void)application;
    (void)notify;
    CK_RV rv = p11_token_begin(id, session, &slot);
    P11_TRY(rv);
    if ((flags & CKF_SERIAL_SESSION) == 0) {
        rv = CKR_SESSION_PARALLEL_NOT_SUPPORTED;
    } else {
        rv = p11_session_open(slot, flags, session);
    }
    p11_unlock();
    return rv;
}

CK_RV p11_CloseSession(CK_SESSION_HANDLE session)
{
    p11_lock();
    const CK_RV rv = p11_session_close(session);
    p11_unlock();
    return rv;
}

CK_RV p11_CloseAllSessions(CK_SLOT_ID id)
{
    CK_RV rv = p11_slots_begin();
    P11_TRY(rv);
    rv = p11_session_close_all(id);
    p11_unlock();
    return rv;
}

static CK_STATE session_state(const struct p11_session *s)
{
    const bool rw = (s->flags & CKF_RW_SESSION) != 0;
    if (!s->slot->logged_in) {
        if (rw) {
            return CKS_RW_PUBLIC_SESSION;
        }
        return CKS_RO_PUBLIC_SESSION;
    }
    if (s->slot->role == RINGKEEP_ROLE_KRSO) {
        return CKS_RW_SO_FUNCTIONS;
    }
    if (rw) {
        return CKS_RW_USER_FUNCTIONS;
    }
    return CKS_RO_USER_FUNCTIONS;
}

CK_RV p11_GetSessionInfo(CK_SESSION_HANDLE session, CK_SESSION_INFO_PTR info)
{
    P11_HOLD(s, session);
    if (info == NULL) {
        return CKR_ARGUMENTS_BAD;
    }
    (void)p11_login_check(s);
    p11_lock();
    info->slotID = p11_ulong(s->slot->info.slot);
    info->state = session_state(s);
    info->flags = s->flags | CKF_SERIAL_SESSION;
    info->ulDeviceError = 0;
    p11_unlock();
    return CKR_OK;
}

/* -- cancel --------------------------------------------------------------------------- */

static const struct {
    CK_FLAGS flag;
    enum p11_operation kind;
} operations[] = {
    { CKF_ENCRYPT, P11_ENCRYPT },
    { CKF_DECRYPT, P11_DECRYPT },
    { CKF_SIGN, P11_SIGN },
    { CKF_VERIFY, P11_VERIFY },
    { CKF_SIGN_RECOVER, P11_SIGN_RECOVER },
    { CKF_VERIFY_RECOVER, P11_VERIFY_RECOVER },
};

/* Cancelling an operation that is not active is not an error. */
CK_RV p11_SessionCancel(CK_SESSION_HANDLE session, CK_FLAGS flags)
{
    P11_HOLD(s, session);
    for (size_t i = 0; i < sizeof(operations) / sizeof(operations[0]); i++) {
        if ((flags & operations[i].flag) != 0) {
            p11_work_reset(&s->work[operations[i].kind]);
        }
    }
    if ((flags & CKF_DIGEST) != 0) {
        p11_digest_reset(&s->digest);
    }
    if ((flags & CKF_FIND_OBJECTS) != 0) {
        s->finding = false;
    }
    return CKR_OK;
}
