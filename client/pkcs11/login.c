/* SPDX-License-Identifier: Apache-2.0 */
/* Maps PKCS#11 logins (2.40, 5.5 and 5.6) to roles: CKU_SO is the KRSO, CKU_USER is the KRCO
 * unless ringkeep.conf names another role, and the LCO and CU also have vendor-defined user types.
 * The core enforces all rules. */
#include "client/pkcs11/refusal.h"

#include <string.h>

#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/login.h"
#include "client/pkcs11/deferred.h"
#include "client/pkcs11/object/issuers.h"
#include "client/pkcs11/object/reuse.h"
#include "client/probe.h"
#include "client/include/ringkeep_pkcs11.h"
#include "client/route.h"
#include "base/clock.h"
#include "proto/password.h"
#include "proto/role.h"

#define LABEL 32u
#define ROWS 8u

/* Returns the role for a PKCS#11 user type, or 0 if the type is unknown. */
static unsigned role_of(CK_USER_TYPE user)
{
    switch (user) {
        case CKU_SO: return RINGKEEP_ROLE_KRSO;
        case CKU_USER: return client_user_role(p11_client());
        case CKU_LIMITED_CRYPTO_OFFICER: /* Luna's type, like CKU_CRYPTO_USER */
        case CKU_RK_LCO: return RINGKEEP_ROLE_LCO;
        case CKU_CRYPTO_USER:
        case CKU_RK_CU: return RINGKEEP_ROLE_CU;
        default: return 0;
    }
}

/* -- token flags ------------------------------------------------------------ */

static CK_FLAGS user_flags(const struct ringkeep_role *r)
{
    return CKF_USER_PIN_INITIALIZED | (r->must_change ? CKF_USER_PIN_TO_BE_CHANGED : 0) |
           (r->locked || r->wait_s > 0 ? CKF_USER_PIN_LOCKED
                                       : (r->tries_left == 1 ? CKF_USER_PIN_FINAL_TRY : 0) |
                                             (r->tried ? CKF_USER_PIN_COUNT_LOW : 0));
}

static CK_FLAGS so_flags(const struct ringkeep_role *r)
{
    return (r->must_change ? CKF_SO_PIN_TO_BE_CHANGED : 0) |
           (r->locked || r->wait_s > 0 ? CKF_SO_PIN_LOCKED
                                       : (r->tries_left == 1 ? CKF_SO_PIN_FINAL_TRY : 0) |
                                             (r->tried ? CKF_SO_PIN_COUNT_LOW : 0));
}

/* Returns the token flags that report failed logins. A successful login clears them locally, in
 * case the next status request times out. */
static CK_FLAGS failed_login_flags(unsigned role)
{
    if (role == role_of(CKU_USER)) {
        return CKF_USER_PIN_LOCKED | CKF_USER_PIN_FINAL_TRY | CKF_USER_PIN_COUNT_LOW;
    }
    if (role != RINGKEEP_ROLE_KRSO) {
        return 0;
    }
    return CKF_SO_PIN_LOCKED | CKF_SO_PIN_FINAL_TRY | CKF_SO_PIN_COUNT_LOW;
}

/* Fetches the PIN status from the cluster, and returns false on failure. Call with the lock, which
 * is released during the request. */
static bool fetch_pins(const struct p11_slot *slot, struct p11_pins *out)
{
    struct ringkeep_role row[ROWS];
    size_t count = 0;
    const unsigned user = role_of(CKU_USER);
    *out = (struct p11_pins){ .known = true, .index = p11_reuse_index(slot) };
    p11_busy();
    p11_unlock();
    const int error = ringkeep_roles_bounds(p11_client(), slot->info.keyring_id, row, ROWS, &count,
                                            &out->bounds, LIMIT_READ_BARRIER_MS);
    p11_lock();
    p11_idle();
    for (size_t i = 0; error == 0 && i < count && i < ROWS; i++) {
        if (row[i].role == user) {
            out->flags |= user_flags(&row[i]);
        } else if (row[i].role == RINGKEEP_ROLE_KRSO) {
            out->flags |= so_flags(&row[i]);
        }
    }
    return error == 0;
}

/* Applications query every token before choosing one, so an unreachable cluster is retried only
 * after a delay, for all of its slots. */
static uint64_t *retry_at_ms(const struct p11_slot *slot)
{
    static uint64_t at_ms[LIMIT_CLUSTERS + 1]; /* the last is for HA groups */
    return &at_ms[slot->info.slot / LIMIT_CLUSTER_SLOTS % (LIMIT_CLUSTERS + 1)];
}

bool p11_slot_is_quiet(const struct p11_slot *slot)
{
    return clock_boot_ms(clock_system()) < *retry_at_ms(slot) ||
           client_slot_is_quiet(p11_client(), slot->info.slot);
}

/* Only a log entry changes the PIN status, except that a login delay ends by itself. */
static bool pins_are_current(const struct p11_slot *slot)
{
    return slot->pins.index != 0 && slot->pins.index == p11_reuse_index(slot) &&
           (slot->pins.flags & (CKF_USER_PIN_LOCKED | CKF_SO_PIN_LOCKED)) == 0;
}

struct p11_pins p11_slot_pins(struct p11_slot *slot)
{
    static const struct p11_pins fallback = { .flags = CKF_USER_PIN_INITIALIZED, /* allow a login */
                                              .bounds = { .min = LIMIT_PASSWORD_MIN,
                                                          .max = LIMIT_PASSWORD } };
    struct p11_pins pins;
    if (!pins_are_current(slot) && !p11_slot_is_quiet(slot)) {
        if (fetch_pins(slot, &pins)) {
            slot->pins = pins;
        } else {
            *retry_at_ms(slot) = clock_boot_ms(clock_system()) + LIMIT_SLOT_EVENT_MS;
        }
    }
    if (!slot->pins.known) {
        return fallback;
    }
    return slot->pins;
}

/* -- login -------------------------------------------------------------------- */

/* The cluster ended the login, so C_Login must be possible again. Private objects are dropped too;
 * private session objects were sealed for that login. A login that another thread made since this
 * call began is kept. */
static void login_lost(struct p11_session *s)
{
    p11_lock();
    if (s->slot->logged_in && s->login == s->slot->login) {
        p11_slot_logout(s->slot, true); /* C_Logout could no longer erase a kept password */
    }
    p11_unlock();
}

CK_RV p11_session_rv(struct p11_session *s, int error)
{
    if (error == (int)ERR_LOGIN_REQUIRED) {
        login_lost(s);
    }
    return rv_from_err(error);
}

static bool is_undecided(int error)
{
    return error != 0 && !login_is_refusal((enum err)error);
}

static bool is_logged_in(const struct p11_session *s)
{
    p11_lock();
    const bool in = s->slot->logged_in && !s->slot->deferred;
    p11_unlock();
    return in;
}

CK_RV p11_login_check(struct p11_session *s)
{
    if (is_logged_in(s) && client_login_status(p11_client(), s->slot->info.keyring_id).role == 0) {
        return p11_session_rv(s, ERR_LOGIN_REQUIRED);
    }
    return CKR_OK;
}

/* Applications take CKR_USER_ALREADY_LOGGED_IN for success, so a member is asked whether the login
 * still holds. Without an answer, it is presumed to. */
static void confirm_login(struct p11_session *s)
{
    p11_lock();
    const bool asks = s->slot->logged_in && !p11_slot_is_quiet(s->slot);
    p11_unlock();
    if (asks && is_undecided((int)client_probe_login(p11_client(), s->slot->info.keyring_id,
                                                     LIMIT_READ_BARRIER_MS))) {
        p11_lock();
        *retry_at_ms(s->slot) = clock_boot_ms(clock_system()) + LIMIT_SLOT_EVENT_MS;
        p11_unlock();
    }
    (void)p11_login_check(s);
}

static CK_RV login_allowed(const struct p11_session *s, unsigned role)
{
    if (role == 0) {
        return CKR_USER_TYPE_INVALID;
    }
    if (s->slot->logged_in) {
        if (s->slot->role == role) {
            return CKR_USER_ALREADY_LOGGED_IN;
        }
        return CKR_USER_ANOTHER_ALREADY_LOGGED_IN;
    }
    if (role == RINGKEEP_ROLE_KRSO && s->slot->sessions > s->slot->rw_sessions) {
        return CKR_SESSION_READ_ONLY_EXISTS;
    }
    return CKR_OK;
}

/* Serializes logins to a slot. Of several concurrent threads only one may log in, because a second
 * login would invalidate the first one's session keys. */
static CK_RV login_begin(struct p11_session *s, unsigned role)
{
    p11_lock();
    while (s->slot->logging_in) {
        p11_wait();
    }
    const CK_RV rv = login_allowed(s, role);
    s->slot->logging_in = rv == CKR_OK;
    p11_unlock();
    return rv;
}

static void login_end(struct p11_session *s, unsigned role, bool done, bool deferred)
{
    p11_lock();
    s->slot->logging_in = false;
    if (done) {
        s->slot->logged_in = true;
        s->slot->deferred = deferred;
        s->slot->role = role;
        s->slot->login++;
        *retry_at_ms(s->slot) = 0;
        s->slot->policies_known = false;
        s->slot->pins.flags &= ~failed_login_flags(role);
    }
    p11_wake();
    p11_unlock();
}

/* Notes the cluster's verdict on a password, for forked children. */
static void note_password(struct p11_slot *slot, const struct client_credentials *with, int e)
{
    struct client_login_status status = { 0 };
    if (e == 0 && p11_client()->config.relogin) {
        status = client_login_status(p11_client(), slot->info.keyring_id);
    }
    p11_lock();
    p11_issuers_drop(slot);
    if (status.has_source) {
        p11_deferred_allow(slot, with, status.rotation);
    } else if (!is_undecided(e)) {
        p11_deferred_forget(slot);
    }
    p11_unlock();
}

static int check_password(struct p11_slot *slot, unsigned role, struct bytes pin, bool *deferred)
{
    struct client_credentials with = client_credentials_of(p11_client(), role, pin);
    p11_lock();
    const bool accepted_before = p11_deferred_recognize(slot, &with);
    p11_unlock();
    const int e = p11_reuse_login(slot, &with);
    note_password(slot, &with, e);
    *deferred = accepted_before && is_undecided(e) &&
                client_login_defer(p11_client(), slot->info.keyring_id, &with) == ERR_OK;
    if (*deferred) {
        client_debug("the login is deferred: %s", err_text((enum err)e));
        return 0;
    }
    return e;
}

CK_RV p11_login_complete(struct p11_session *s)
{
    const enum err e = client_login_complete(p11_client(), s->slot->info.keyring_id);
    if (e != ERR_OK && login_is_refusal(e)) {
        client_text_set("the deferred login was refused: %s", err_text(e));
        return p11_session_rv(s, ERR_LOGIN_REQUIRED);
    }
    p11_lock();
    if (e == ERR_OK && s->login == s->slot->login) {
        s->slot->deferred = false;
    }
    p11_unlock();
    return rv_from_err((int)e);
}

static CK_RV login(struct p11_session *s, unsigned role, const void *pin, CK_ULONG size)
{
    confirm_login(s);
    P11_TRY(login_begin(s, role));
    if (pin == NULL || size == 0 || size > LIMIT_PASSWORD) {
        login_end(s, role, false, false);
        if (pin == NULL) {
            return CKR_ARGUMENTS_BAD;
        }
        return CKR_PIN_INCORRECT;
    }
    bool deferred = false;
    const int e = check_password(s->slot, role, bytes_of(pin, size), &deferred);
    login_end(s, role, e == 0, deferred);
    if (e == (int)ERR_NOTFOUND) {
        return CKR_USER_PIN_NOT_INITIALIZED;
    }
    return rv_from_err(e);
}

CK_RV p11_Login(CK_SESSION_HANDLE session, CK_USER_TYPE user, CK_UTF8CHAR_PTR pin, CK_ULONG size)
{
    P11_ENTER(s, session);
    if (user == CKU_CONTEXT_SPECIFIC) {
        return p11_context_login(s, pin, size);
    }
    return login(s, role_of(user), pin, size);
}

CK_RV p11_Logout(CK_SESSION_HANDLE session)
{
    P11_HOLD(s, session);
    p11_lock();
    const bool was = s->slot->logged_in;
    if (was) {
        p11_slot_logout(s->slot, true);
    } else {
        p11_objects_clear(s->slot, true);
    }
    p11_unlock();
    if (!was) {
        return CKR_USER_NOT_LOGGED_IN;
    }
    return CKR_OK;
}

/* -- users by name -------------------------------------------------------------------- */

/* Returns 0 for an unknown name, or one that contradicts the user type. */
static unsigned role_named(CK_USER_TYPE user, struct bytes name)
{
    for (unsigned role = ROLE_KRSO; role <= ROLE_CU; role++) {
        if (bytes_equal(name, bytes_of_text(role_name(role)))) {
            if (role == role_of(user) || (user == CKU_USER && role != ROLE_KRSO)) {
                return role;
            }
            return 0;
        }
    }
    return 0;
}

CK_RV p11_LoginUser(CK_SESSION_HANDLE session,
                    CK_USER_TYPE user,
                    CK_UTF8CHAR_PTR pin,
                    CK_ULONG size,
                    CK_UTF8CHAR_PTR name,
                    CK_ULONG name_size)
{
    if (name_size == 0) {
        return p11_Login(session, user, pin, size);
    }
    P11_ENTER(s, session);
    if (name == NULL) {
        return CKR_ARGUMENTS_BAD;
    }
    return login(s, role_named(user, bytes_of(name, name_size)), pin, size);
}

/* -- PINs ------------------------------------------------------------------------- */

/* Returns the logged-in role, or that of CKU_USER in a public session. */
static unsigned current_role(const struct p11_session *s)
{
    if (s->slot->logged_in) {
        return s->slot->role;
    }
    return role_of(CKU_USER);
}

/* Validates a new PIN locally, so that an invalid one costs no attempt at the old PIN. */
static CK_RV check_new_pin(struct bytes pin)
{
    uint8_t text[LIMIT_PASSWORD];
    const size_t size = password_text(pin, text);
    const bool valid = password_check(bytes_of(text, size)) == ERR_OK;
    bytes_wipe(text, sizeof(text));
    if (size < LIMIT_PASSWORD_MIN) {
        return CKR_PIN_LEN_RANGE;
    }
    if (!valid) {
        return CKR_PIN_INVALID;
    }
    return CKR_OK;
}

static CK_RV set_pin(struct p11_session *s, struct bytes before, struct bytes after)
{
    if ((s->flags & CKF_RW_SESSION) == 0) {
        return CKR_SESSION_READ_ONLY;
    }
    if (before.data == NULL || after.data == NULL) {
        return CKR_ARGUMENTS_BAD;
    }
    P11_TRY(check_new_pin(after));
    if (before.size == 0 || before.size > LIMIT_PASSWORD) {
        return CKR_PIN_INCORRECT;
    }
    p11_lock();
    const unsigned role = current_role(s);
    p11_unlock();
    const int e = ringkeep_change_password(p11_client(), s->slot->info.keyring_id, role,
                                           before.data, before.size, after.data, after.size, 0);
    if (e == 0) {
        const struct client_credentials with = client_credentials_of(p11_client(), role, after);
        note_password(s->slot, &with, e);
    }
    switch (e) {
        case ERR_REFUSED:
            return p11_refuse(CKR_PIN_INVALID, "the new PIN equals the old one, or another role's");
        case ERR_NOTFOUND: return CKR_USER_PIN_NOT_INITIALIZED;
        default: return rv_from_err(e);
    }
}

CK_RV p11_SetPIN(CK_SESSION_HANDLE session,
                 CK_UTF8CHAR_PTR old_pin,
                 CK_ULONG old_size,
                 CK_UTF8CHAR_PTR new_pin,
                 CK_ULONG new_size)
{
    P11_ENTER(s, session);
    return set_pin(s, bytes_of(old_pin, old_size), bytes_of(new_pin, new_size));
}

static CK_RV init_pin(struct p11_session *s, struct bytes pin)
{
    p11_lock();
    const bool so = s->slot->logged_in && s->slot->role == RINGKEEP_ROLE_KRSO;
    p11_unlock();
    if (!so) {
        return CKR_USER_NOT_LOGGED_IN;
    }
    if (pin.data == NULL) {
        return CKR_ARGUMENTS_BAD;
    }
    if (role_of(CKU_USER) != RINGKEEP_ROLE_KRCO) { /* it would reset another role than CKU_USER */
        return p11_refuse(
            CKR_FUNCTION_FAILED,
            "the KRCO sets the PIN of the role in ringkeep.conf: use 'ringkeep role set'");
    }
    P11_TRY(check_new_pin(pin));
    const int e = ringkeep_set_role(p11_client(), s->slot->info.keyring_id, RINGKEEP_ROLE_KRCO,
                                    pin.data, pin.size, 0);
    if (e == (int)ERR_REFUSED) {
        return p11_refuse(CKR_FUNCTION_FAILED,
                          "the KRSO sets the KRCO's PIN only in a keyring with dual identity, and "
                          "resets it only under HSM policy 15 (so_reset)");
    }
    return p11_session_rv(s, e);
}

CK_RV p11_InitPIN(CK_SESSION_HANDLE session, CK_UTF8CHAR_PTR pin, CK_ULONG size)
{
    P11_ENTER(s, session);
    return init_pin(s, bytes_of(pin, size));
}

/* -- C_InitToken ---------------------------------------------------------------------- */

/* Finds a slot's keyring id. On success, C_Finalize waits until the caller calls p11_idle. */
static CK_RV find_token(CK_SLOT_ID id, bool require_no_sessions, uint8_t keyring_id[ID_SIZE])
{
    p11_lock();
    CK_RV rv = p11_refresh_slots();
    const struct p11_slot *slot = NULL;
    if (rv == CKR_OK) {
        slot = p11_slot_find(id);
    }
    if (rv == CKR_OK && slot == NULL) {
        rv = CKR_SLOT_ID_INVALID;
    } else if (rv == CKR_OK && slot->sessions > 0 && require_no_sessions) {
        rv = CKR_SESSION_EXISTS;
    } else if (rv == CKR_OK) {
        memcpy(keyring_id, slot->info.keyring_id, ID_SIZE);
        p11_busy();
    }
    p11_unlock();
    return rv;
}

static void trim(const CK_UTF8CHAR *label, char out[LABEL + 1])
{
    size_t size = LABEL;
    while (size > 0 && label[size - 1] == ' ') {
        size--;
    }
    memcpy(out, label, size);
    out[size] = '\0';
}

static CK_RV reinitialize(const uint8_t keyring_id[ID_SIZE], struct bytes pin, const char *label)
{
    struct ringkeep_client *c = p11_client();
    if (pin.size == 0 || pin.size > LIMIT_PASSWORD) {
        return CKR_PIN_INCORRECT;
    }
    int e = ringkeep_login(c, keyring_id, RINGKEEP_ROLE_KRSO, pin.data, pin.size);
    if (e != 0) {
        return rv_from_err(e);
    }
    e = ringkeep_init_token(c, keyring_id, pin.data, pin.size, label);
    (void)ringkeep_logout(c, keyring_id);
    switch (e) {
        case ERR_POLICY:
            return p11_refuse(CKR_TOKEN_WRITE_PROTECTED,
                              "this needs keyring policy 51 (token_functions) and dual identity");
        case ERR_EXISTS:                                /* the label is in use */
        case ERR_TOO_LARGE: return CKR_FUNCTION_FAILED; /* LIMIT_RESET_OBJECTS */
        default: return rv_from_err(e);
    }
}

CK_RV p11_InitToken(CK_SLOT_ID id, CK_UTF8CHAR_PTR pin, CK_ULONG size, CK_UTF8CHAR_PTR label)
{
    uint8_t keyring_id[ID_SIZE];
    char text[LABEL + 1];
    if (!p11_running()) {
        return CKR_CRYPTOKI_NOT_INITIALIZED;
    }
    if (pin == NULL || label == NULL) {
        return CKR_ARGUMENTS_BAD;
    }
    CK_RV rv = find_token(id, true, keyring_id);
    P11_TRY(rv);
    trim(label, text);
    rv = reinitialize(keyring_id, bytes_of(pin, size), text);
    p11_lock();
    p11_forget_slots(); /* the label may have changed */
    p11_idle();
    p11_unlock();
    return rv;
}

CK_RV p11_Deactivate(CK_SLOT_ID slot, CK_USER_TYPE user)
{
    uint8_t keyring_id[ID_SIZE];
    if (!p11_running()) {
        return CKR_CRYPTOKI_NOT_INITIALIZED;
    }
    const bool known = user == CKU_USER || role_of(user) != 0; /* the client is not held yet */
    P11_TRY(known ? find_token(slot, false, keyring_id) : CKR_USER_TYPE_INVALID);
    const int e = ringkeep_deactivate(p11_client(), keyring_id, role_of(user));
    p11_lock();
    p11_idle();
    p11_unlock();
    return rv_from_err(e);
}
