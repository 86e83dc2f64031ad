/* SPDX-License-Identifier: Apache-2.0 */
/* Implements CA_GetHAState, which reports the status of each member of an HA group's slot. */
#include "client/pkcs11/p11.h"

#include <string.h>

#include "client/include/ringkeep_ha.h"
#include "client/include/ringkeep_pkcs11.h"

CK_RV p11_GetHAState(CK_SLOT_ID slot, CK_HA_STATUS *state)
{
    struct p11_slot *found = NULL;
    struct ringkeep_ha_state group;
    uint8_t id[ID_SIZE];
    P11_TRY(p11_token_begin(slot, state, &found));
    memcpy(id, found->info.keyring_id, ID_SIZE);
    p11_busy();
    p11_unlock();
    const int error = ringkeep_ha_state(p11_client(), id, &group);
    p11_lock();
    p11_idle();
    p11_unlock();
    if (error != 0) {
        return CKR_SLOT_ID_INVALID;
    }
    *state = (CK_HA_STATUS){ .listSize = group.count };
    (void)hex_from(bytes_of(id, ID_SIZE / 2), (char *)state->groupSerial);
    for (unsigned i = 0; i < group.count; i++) {
        const struct ringkeep_ha_member *m = &group.member[i];
        (void)hex_from(bytes_of(m->keyring_id, ID_SIZE / 2),
                       (char *)state->memberList[i].memberSerial);
        if (m->error == (int)ERR_LOGIN_REQUIRED) {
            state->memberList[i].memberStatus = CKR_USER_NOT_LOGGED_IN;
        } else if (m->error != 0) {
            state->memberList[i].memberStatus = CKR_TOKEN_NOT_PRESENT;
        } else if (m->behind) {
            state->memberList[i].memberStatus = CKR_DEVICE_ERROR;
        } else {
            state->memberList[i].memberStatus = CKR_OK;
        }
    }
    return CKR_OK;
}
