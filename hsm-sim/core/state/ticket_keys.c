/* SPDX-License-Identifier: Apache-2.0 */
/* Rotates the ticket and login keys. Every core derives the next keys from its current keys and the
 * cluster record, so no key is transferred. */
#include "hsm-sim/core/state/ticket_keys.h"

#include <string.h>

#include "base/wipe.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"

enum err keymgr_rotation(const struct keymgr *k, struct ca_rotation *out)
{
    return ca_rotation_decode(annex_get(&k->state.cluster_record.annex, ANNEX_CA), out);
}

/* Whether a rotation has started and the login key from which it started is still in use. */
static bool is_pending(const struct keymgr *k, struct ca_rotation *r)
{
    return keymgr_rotation(k, r) == ERR_OK && get_u32(r->generation) != 0 &&
           memory_equal(r->lk_pub, k->lk_pub, sizeof r->lk_pub);
}

static bool derive_next(struct keymgr *k, struct ca_rotation *r)
{
    SMK_SET_SCOPED next = { .count = 0 };
    if (!is_pending(k, r) ||
        ca_rotation_next_keys(r, k->state.cluster_id, &k->set, &next) != ERR_OK) {
        return false;
    }
    memcpy(k->rotation.tk, next.tk, CRYPT_KEY);
    return true;
}

/* The delay lets every core see the record before a client shows it a new ticket. */
const uint8_t *keymgr_ticket_key(struct keymgr *k)
{
    CA_ROTATION_SCOPED r = { .phase = CA_IDLE };
    const bool next =
        derive_next(k, &r) &&
        (r.phase != CA_OVERLAP || keymgr_now_s(k) >= get_u64(r.started_s) + LIMIT_CA_SPREAD_S);
    if (next) {
        return k->rotation.tk;
    }
    return k->set.tk;
}

const uint8_t *keymgr_ticket_key_of(struct keymgr *k, struct bytes sealed)
{
    CA_ROTATION_SCOPED r = { .phase = CA_IDLE };
    uint8_t id[ID_SIZE];
    if (sealed.size < BLOB_PREFIX + ID_SIZE || !derive_next(k, &r)) {
        return k->set.tk;
    }
    const bool old = r.phase == CA_OVERLAP && smk_tk_id(k->set.tk, id) == ERR_OK &&
                     id_equal(id, sealed.data + BLOB_PREFIX);
    if (old) {
        return k->set.tk;
    }
    return k->rotation.tk;
}

enum err keymgr_first_tk_id(const struct keymgr *k, uint8_t out[ID_SIZE])
{
    CA_ROTATION_SCOPED r = { .phase = CA_IDLE };
    TRY(keymgr_rotation(k, &r));
    TRY(smk_tk_id(k->set.tk, out));
    if (id_equal(out, r.tk_id[0]) || id_equal(out, r.tk_id[1])) {
        memcpy(out, r.first_tk_id, ID_SIZE);
        return ERR_OK;
    }
    if (r.for_cause != 0 || !is_pending(k, &r)) {
        return ERR_OK;
    }
    /* A recovery or restore has replaced the ticket key during the rotation, so the record does not
     * name it. The id of its successor stays the same when the rotation ends. */
    SMK_SET_SCOPED next = { .count = 0 };
    TRY(ca_rotation_next_keys(&r, k->state.cluster_id, &k->set, &next));
    return smk_tk_id(next.tk, out);
}

bool keymgr_ticket_key_continues(struct keymgr *k, const struct smk_set *set)
{
    CA_ROTATION_SCOPED r = { .phase = CA_IDLE };
    const struct bytes tk = bytes_of(set->tk, CRYPT_KEY);
    return secret_equal(tk, bytes_of(k->set.tk, CRYPT_KEY)) ||
           (derive_next(k, &r) && r.for_cause == 0 &&
            secret_equal(tk, bytes_of(k->rotation.tk, CRYPT_KEY)));
}

enum err keymgr_ticket_keys_settle(struct keymgr *k)
{
    CA_ROTATION_SCOPED r = { .phase = CA_IDLE };
    SMK_SET_SCOPED next = { .count = 0 };
    KEY_SCOPED(cuk);
    uint8_t list[LIMIT_MEMBERSHIP];
    if (!is_pending(k, &r) || r.phase == CA_OVERLAP) {
        return ERR_OK;
    }
    const struct keymgr_membership m = { .cluster_id = k->state.cluster_id,
                                         .domain_id = k->state.domain_id,
                                         .dk = k->state.dk,
                                         .cuk = cuk,
                                         .set = &next,
                                         .cluster_record = &k->state.cluster_record,
                                         .membership = bytes_of(list, k->state.membership_size) };
    memcpy(cuk, k->cuk, CRYPT_KEY);
    memcpy(list, k->state.membership, m.membership.size);
    TRY(ca_rotation_next_keys(&r, k->state.cluster_id, &k->set, &next));
    TRY(keymgr_become_member(k, &m));
    keymgr_note(k, "rollover", "previous ticket and login keys erased", ERR_OK);
    return ERR_OK;
}

bool keymgr_login_key_is_new(const struct keymgr *k)
{
    return clock_boot_ms(k->clock) < k->rotation.in_flight_ms;
}
