/* SPDX-License-Identifier: Apache-2.0 */
/* Slots and tokens (PKCS#11 2.40, 5.5). Each slot is a keyring assigned to the client. */
#include "client/base/limits.h"
#include "client/pkcs11/refusal.h"
#include "client/route.h"

#include <string.h>

CK_RV p11_slots_begin(void)
{
    p11_lock();
    CK_RV rv = p11_refresh_slots();
    if (rv != CKR_OK) {
        p11_unlock();
    }
    return rv;
}

CK_RV p11_GetSlotList(CK_BBOOL present, CK_SLOT_ID_PTR list, CK_ULONG_PTR count)
{
    size_t have = 0;
    if (count == NULL) {
        if (p11_running()) {
            return CKR_ARGUMENTS_BAD;
        }
        return CKR_CRYPTOKI_NOT_INITIALIZED;
    }
    if (list == NULL) { /* the standard rescans the slots at a length query */
        p11_lock();
        p11_forget_slots();
        p11_unlock();
    }
    CK_RV rv = p11_slots_begin();
    P11_TRY(rv);
    for (size_t i = 0; i < p11_slot_count(); i++) {
        const struct p11_slot *slot = p11_slot_at(i);
        if (slot->gone && present != CK_FALSE) {
            continue;
        }
        if (list != NULL && have < *count) {
            list[have] = p11_ulong(slot->info.slot);
        }
        have++;
    }
    if (list != NULL && *count < have) {
        rv = CKR_BUFFER_TOO_SMALL;
    } else {
        rv = CKR_OK;
    }
    *count = p11_ulong(have);
    p11_unlock();
    return rv;
}

/* Finds a slot. On success, returns with the lock held. */
static CK_RV begin_slot(CK_SLOT_ID id, const void *argument, struct p11_slot **out)
{
    if (argument == NULL) {
        if (p11_running()) {
            return CKR_ARGUMENTS_BAD;
        }
        return CKR_CRYPTOKI_NOT_INITIALIZED;
    }
    P11_TRY(p11_slots_begin());
    *out = p11_slot_find(id);
    if (*out == NULL) {
        p11_unlock();
        return CKR_SLOT_ID_INVALID;
    }
    return CKR_OK;
}

CK_RV p11_token_begin(CK_SLOT_ID id, const void *argument, struct p11_slot **out)
{
    const CK_RV rv = begin_slot(id, argument, out);
    if (rv == CKR_OK && (*out)->gone) {
        p11_unlock();
        return CKR_TOKEN_NOT_PRESENT;
    }
    return rv;
}

CK_RV p11_GetSlotInfo(CK_SLOT_ID id, CK_SLOT_INFO_PTR info)
{
    struct p11_slot *slot = NULL;
    P11_TRY(begin_slot(id, info, &slot));
    memset(info, 0, sizeof(*info));
    p11_pad(info->slotDescription, sizeof(info->slotDescription), slot->info.label);
    p11_pad(info->manufacturerID, sizeof(info->manufacturerID), P11_VENDOR);
    info->flags = CKF_HW_SLOT | (slot->gone ? 0 : CKF_TOKEN_PRESENT);
    p11_unlock();
    return CKR_OK;
}

CK_RV p11_GetTokenInfo(CK_SLOT_ID id, CK_TOKEN_INFO_PTR info)
{
    struct p11_slot *slot = NULL;
    char serial[33];
    P11_TRY(p11_token_begin(id, info, &slot));
    const struct p11_pins pins = p11_slot_pins(slot);
    memset(info, 0, sizeof(*info));
    (void)hex_from(bytes_of(slot->info.keyring_id, ID_SIZE), serial);
    serial[16] = 0;
    p11_pad(info->label, sizeof(info->label), slot->info.label);
    p11_pad(info->manufacturerID, sizeof(info->manufacturerID), P11_VENDOR);
    p11_pad(info->model, sizeof(info->model), "keyring");
    p11_pad(info->serialNumber, sizeof(info->serialNumber), serial);
    info->flags =
        CKF_TOKEN_INITIALIZED | CKF_LOGIN_REQUIRED | CKF_DUAL_CRYPTO_OPERATIONS | pins.flags;
    /* While it loads, NSS reads from every token's generator, which would wait for the cluster. */
    if (!p11_is_shared() || !client_slot_is_quiet(p11_client(), slot->info.slot)) {
        info->flags |= CKF_RNG;
    }
    info->ulMinPinLen = pins.bounds.min;
    info->ulMaxPinLen = pins.bounds.max;
    info->ulMaxSessionCount = P11_SESSIONS;
    info->ulSessionCount = slot->sessions;
    info->ulMaxRwSessionCount = P11_SESSIONS;
    info->ulRwSessionCount = slot->rw_sessions;
    info->ulTotalPublicMemory = CK_UNAVAILABLE_INFORMATION;
    info->ulFreePublicMemory = CK_UNAVAILABLE_INFORMATION;
    info->ulTotalPrivateMemory = CK_UNAVAILABLE_INFORMATION;
    info->ulFreePrivateMemory = CK_UNAVAILABLE_INFORMATION;
    if (pins.bounds.quota != 0) {
        info->ulTotalPublicMemory = info->ulTotalPrivateMemory = p11_ulong(pins.bounds.quota);
        info->ulFreePublicMemory = info->ulFreePrivateMemory = p11_ulong(pins.bounds.free);
    }
    p11_pad(info->utcTime, sizeof(info->utcTime), "");
    p11_unlock();
    return CKR_OK;
}

CK_RV p11_GetMechanismList(CK_SLOT_ID id, CK_MECHANISM_TYPE_PTR list, CK_ULONG_PTR count)
{
    struct p11_slot *slot = NULL;
    CK_MECHANISM_TYPE all[P11_MAX_MECHANISMS];
    P11_TRY(p11_token_begin(id, count, &slot));
    const size_t have = p11_mechanism_list(p11_slot_bounds(slot), all);
    p11_unlock();
    const bool fits = list == NULL || *count >= have;
    *count = p11_ulong(have);
    if (list != NULL && fits) {
        memcpy(list, all, have * sizeof(all[0]));
    }
    if (!fits) {
        return CKR_BUFFER_TOO_SMALL;
    }
    return CKR_OK;
}

CK_RV p11_GetMechanismInfo(CK_SLOT_ID id, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO_PTR info)
{
    struct p11_slot *slot = NULL;
    CK_RV rv = p11_token_begin(id, info, &slot);
    P11_TRY(rv);
    if (p11_mechanism_info(type, p11_slot_bounds(slot), info)) {
        rv = CKR_OK;
    } else {
        p11_mechanism_explain(type, slot->bounds, ~(CK_FLAGS)0);
        rv = CKR_MECHANISM_INVALID;
    }
    p11_unlock();
    return rv;
}

/* -- slot events -- */

/* With the lock: reloads the slots, and reports one whose keyring was assigned, unassigned or
 * renamed since it was last reported. */
static CK_RV poll_event(CK_SLOT_ID *slot)
{
    bool changed = false;
    p11_forget_slots();
    CK_RV rv = p11_refresh_slots();
    for (size_t i = 0; rv == CKR_OK && !changed && i < p11_slot_count(); i++) {
        struct p11_slot *s = p11_slot_at(i);
        changed = s->changed;
        s->changed = false;
        *slot = p11_ulong(s->info.slot);
    }
    if (rv == CKR_OK && !changed) {
        return CKR_NO_EVENT;
    }
    return rv;
}

/* Polls the cluster every few seconds, because the module has no thread to receive events. */
CK_RV p11_WaitForSlotEvent(CK_FLAGS flags, CK_SLOT_ID_PTR slot, CK_VOID_PTR reserved)
{
    CK_SLOT_ID found = 0;
    if (!p11_running()) {
        return CKR_CRYPTOKI_NOT_INITIALIZED;
    }
    if (slot == NULL || reserved != NULL) {
        return CKR_ARGUMENTS_BAD;
    }
    if ((flags & CKF_DONT_BLOCK) == 0 && p11_guard_is_on()) {
        return CKR_FUNCTION_NOT_SUPPORTED; /* its mutex would block all other calls */
    }
    p11_lock();
    p11_busy();
    CK_RV rv = poll_event(&found);
    while (rv == CKR_NO_EVENT && (flags & CKF_DONT_BLOCK) == 0 &&
           !p11_wait_for_end(LIMIT_SLOT_EVENT_MS / 1000)) {
        rv = poll_event(&found);
    }
    if (!p11_running()) {
        rv = CKR_CRYPTOKI_NOT_INITIALIZED;
    }
    p11_idle();
    p11_unlock();
    if (rv == CKR_OK) {
        *slot = found;
    }
    return rv;
}
