/* SPDX-License-Identifier: Apache-2.0 */
/* Signs and returns the login key and the members' identities, which clients need before a
 * login. */
#include "hsm-sim/core/login/identity.h"

#include <string.h>

#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/suite.h"
#include "hsm-sim/core/state/time.h"
#include "proto/voucher.h"

#define LOGIN_KEY_S 3600u /* age at which the login key is signed again */

enum err keymgr_login_key(struct keymgr *k, uint8_t l[ENVELOPE_LOGIN_KEY])
{
    const uint64_t now = keymgr_now_s(k);
    if (!k->authorized) {
        return ERR_SEALED;
    }
    if (k->login_key_s == 0 || now - k->login_key_s >= LOGIN_KEY_S) {
        TRY(envelope_login_key_sign(k->lk_pub, k->set.lk_version, now, k->state.core_id,
                                    k->state.cluster_id, k->state.id_private, k->login_key));
        k->login_key_s = now;
    }
    memcpy(l, k->login_key, ENVELOPE_LOGIN_KEY);
    return ERR_OK;
}

enum err keymgr_identities(struct keymgr *k, uint8_t i[ENVELOPE_IDENTITIES_MAX], size_t *size)
{
    struct membership membership;
    struct envelope_identities list;
    TRY(keymgr_state_membership(&k->state, &membership));
    TRY(membership_identities(&membership, &list));
    *size = envelope_identities_encode(&list, i);
    return ERR_OK;
}

/* Signs the members' identities I. The signature is cached until the membership list changes. */
static enum err sign_identities(struct keymgr *k,
                                struct bytes i,
                                uint8_t out[ENVELOPE_IDENTITIES_SIGNATURE])
{
    const uint64_t version = get_u64(i.data);
    if (k->list_version != version) {
        TRY(envelope_identities_sign(i, k->state.cluster_id, k->state.id_private,
                                     k->list_signature));
        k->list_version = version;
    }
    memcpy(out, k->list_signature, sizeof k->list_signature);
    return ERR_OK;
}

enum err keymgr_identity_login_key(struct keymgr_call *call, struct keymgr_out *out)
{
    call->k->login_key_s = 0;
    return keymgr_login_key(call->k, keymgr_out_space(out, ENVELOPE_LOGIN_KEY));
}

static enum err put_offer(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct bytes probe = call->request->section[CORE_IN(CHALLENGE, probe)];
    while (out->count < CORE_OUT(CHALLENGE, offer)) {
        (void)keymgr_out_space(out, 0);
    }
    return keymgr_suite_offer(call->k, probe.size == 32 && call->k->authorized ? probe.data : NULL,
                              keymgr_out_space(out, LIMIT_KEM_OFFER));
}

enum err keymgr_identity_vouch(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct keymgr_state *s = &call->k->state;
    struct voucher_text text = { .label = VOUCHER_LABEL };
    struct membership list;
    TRY(keymgr_section(call->request, CORE_IN(VOUCH, question), sizeof text.question));
    bytes_copy(&text.question, call->request->section[CORE_IN(VOUCH, question)]);
    TRY(keymgr_state_membership(s, &list));
    const struct blob_membership_row *row = membership_find_active(&list, text.question.core_id);
    REQUIRE(row != NULL && !envelope_is_recovery(row->member_id), ERR_NOTFOUND);
    memcpy(text.id_pub, row->id_pub, sizeof text.id_pub);
    memcpy(text.ak_pub, row->ak_pub, sizeof text.ak_pub);
    return ed25519_sign(s->id_private, bytes_of(&text, sizeof text),
                        keymgr_out_space(out, VOUCHER_SIZE));
}

enum err keymgr_identity_challenge(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    uint8_t l[ENVELOPE_LOGIN_KEY];
    uint8_t i[ENVELOPE_IDENTITIES_MAX];
    uint8_t signature[ENVELOPE_IDENTITIES_SIGNATURE];
    size_t size = 0;
    TRY(keymgr_challenge_make(k, call->request->number, keymgr_out_space(out, ID_SIZE)));
    if (k->authorized) {
        TRY(keymgr_login_key(k, l));
        TRY(keymgr_identities(k, i, &size));
        TRY(sign_identities(k, bytes_of(i, size), signature));
        keymgr_out_put(out, l, sizeof l);
        keymgr_out_put(out, i, size);
        keymgr_out_put(out, signature, sizeof signature);
    }
    if (!keymgr_suite_able(k)) {
        return ERR_OK;
    }
    return put_offer(call, out);
}
