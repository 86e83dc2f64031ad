/* SPDX-License-Identifier: Apache-2.0 */
/* Opens an envelope of recovery shares and combines them. */
#include "hsm-sim/core/login/recovery_shares.h"

#include <string.h>

#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "proto/backup/share.h"

struct shares {
    struct envelope_pin pin;
    struct shamir_share share[LIMIT_SHARES_NEEDED];
    uint8_t secret[SHAMIR_SECRET];
};

WIPE_FUNCTION(shares_wipe, struct shares)

enum err keymgr_recovery_join(struct keymgr_call *call,
                              const struct keymgr_recovery_shares *in,
                              const uint8_t expected[32],
                              struct recovery_key *out)
{
    struct keymgr *k = call->k;
    __attribute__((cleanup(shares_wipe))) struct shares s = { 0 };
    struct keymgr_handle *handle = NULL;
    const struct keymgr_envelope e = { .challenge = in->challenge,
                                       .envelope = in->envelope,
                                       .command = ENVELOPE_SET,
                                       .kr_id = k->state.core_id };
    const uint8_t *ts = in->ts;
    if (ts == NULL) {
        TRY(keymgr_admin(k, call->request->handle, RECORD_PO, &handle));
        ts = handle->ticket.ts;
    }
    TRY(keymgr_envelope_open(k, &e, &s.pin));
    if (envelope_pin_check_set(&s.pin, ts) != ERR_OK) {
        return keymgr_refuse(k, "login", "shares sealed for another request", ERR_REFUSED);
    }
    const struct bytes given = keymgr_new_pin(&s.pin);
    const size_t count = given.size / BACKUP_SHARE_SENT;
    if (count == 0 || count > LIMIT_SHARES_NEEDED || given.size % BACKUP_SHARE_SENT != 0) {
        return ERR_MALFORMED;
    }
    for (size_t i = 0; i < count; i++) {
        s.share[i].x = given.data[i * BACKUP_SHARE_SENT];
        memcpy(s.share[i].y, given.data + i * BACKUP_SHARE_SENT + 1, SHAMIR_SECRET);
    }
    TRY(shamir_join(s.share, (unsigned)count, s.secret));
    const uint8_t *smk_id = in->smk_id.size == ID_SIZE ? in->smk_id.data : k->smk_id;
    TRY(recovery_key_make(s.secret, k->state.cluster_id, smk_id, out));
    if (keymgr_same_key(out->ak_pub, expected)) {
        return ERR_OK;
    }
    return ERR_KEY_AUTH;
}
