/* SPDX-License-Identifier: Apache-2.0 */
/* Activates keyring roles. An activated role's row holds its challenge secret, so logins, lockout
 * and tickets work as for a password. The quorum secret's row is saved in the record's annex. */
#include <string.h>

#include "hsm-sim/core/ped/internal.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/ticket_keys.h"
#include "hsm-sim/core/state/time.h"

/* The annex section has one entry per keyring role. A deactivated role's entry is all zero. */
struct activation {
    uint8_t salt[KEYMGR_SALT]; /* salt prefix of the challenge secret's row */
    uint8_t tk_id[ID_SIZE];    /* ticket key id; a restore, migration or expulsion changes it */
    uint8_t since_s[8], until_s[8];
    uint8_t saved[RECORD_ROW];
};
#define SECTION_SIZE (KEYMGR_KEYRING_ROLES * sizeof(struct activation))

static bool find(const struct record *r, unsigned role, struct activation *out)
{
    const struct bytes section = annex_get(&r->annex, ANNEX_ACTIVATION);
    const struct record_row *row = record_row_of(r, role);
    if (section.size != SECTION_SIZE || row == NULL || role < ROLE_KRSO) {
        return false;
    }
    memcpy(out, section.data + (role - ROLE_KRSO) * sizeof *out, sizeof *out);
    return memory_equal(out->salt, row->salt, KEYMGR_SALT);
}

static enum err put(struct record *r, unsigned role, const struct activation *a)
{
    struct activation all[KEYMGR_KEYRING_ROLES] = { 0 };
    const struct bytes old = annex_get(&r->annex, ANNEX_ACTIVATION);
    if (old.size == sizeof all) {
        memcpy(all, old.data, sizeof all);
    }
    all[role - ROLE_KRSO] = *a;
    const bool none = bytes_all_zero(bytes_of(all, sizeof all));
    return annex_put(&r->annex, ANNEX_ACTIVATION, bytes_of(all, none ? 0 : sizeof all));
}

bool ped_saved_row(const struct record *r, unsigned role, struct record_row *out)
{
    struct activation a;
    return find(r, role, &a) && record_row_decode(a.saved, out) == ERR_OK;
}

enum err ped_activate(struct keymgr *k,
                      struct record *r,
                      const struct record_row *row,
                      uint64_t until_s)
{
    struct activation a = { 0 };
    const struct record_row *own = record_row_of(r, row->role);
    if (own == NULL) {
        return ERR_NOTFOUND;
    }
    memcpy(a.salt, row->salt, KEYMGR_SALT);
    TRY(keymgr_first_tk_id(k, a.tk_id));
    put_u64(a.since_s, keymgr_now_s(k));
    put_u64(a.until_s, until_s);
    record_row_encode(own, a.saved);
    TRY(record_row_put(r, row));
    return put(r, row->role, &a);
}

enum err ped_deactivate(struct keymgr *k, struct record *r, unsigned role)
{
    struct activation a;
    struct record_row saved;
    if (!find(r, role, &a)) {
        return ERR_OK;
    }
    const uint64_t until_s = get_u64(a.until_s);
    if (until_s == 0 || until_s > keymgr_now_s(k)) {
        r->epoch++;
    }
    TRY(record_row_decode(a.saved, &saved));
    TRY(record_row_put(r, &saved));
    return put(r, role, &(struct activation){ 0 });
}

void ped_deactivate_all(struct record *r)
{
    for (unsigned i = 0; i < r->row_count; i++) {
        struct record_row saved;
        if (ped_saved_row(r, r->row[i].role, &saved)) {
            r->row[i] = saved;
        }
    }
    annex_remove(&r->annex, ANNEX_ACTIVATION);
}

enum err keymgr_ped_deactivate(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const uint64_t role = call->request->number;
    RECORD_SCOPED r = { 0 };
    struct activation a;
    if (role < ROLE_KRSO || role > ROLE_CU) {
        return ERR_MALFORMED;
    }
    TRY(keymgr_record_see(k, call->request->section[CORE_IN(PED_DEACTIVATE, record)], &r));
    if (!ped_is_enrolled(k, &r, (unsigned)role)) {
        return ERR_PED_NOT_ENROLLED;
    }
    if (!find(&r, (unsigned)role, &a)) {
        call->act->silent = true;
        return ERR_OK;
    }
    TRY(ped_deactivate(k, &r, (unsigned)role));
    return keymgr_record_reply(k, &r, out);
}

/* -- whether an activation is valid on this core -- */

enum ped_role_state ped_activation_state(struct keymgr *k, const struct record *r, unsigned role)
{
    const uint64_t policies = keymgr_policies_bits(r);
    uint64_t from_s;
    if (policy_on(policies, POLICY_AUTO_ACTIVATION)) {
        from_s = k->ped.activations_from_s;
    } else {
        from_s = k->started_s;
    }
    struct activation a;
    uint8_t tk_id[ID_SIZE];
    if (!find(r, role, &a) || keymgr_first_tk_id(k, tk_id) != ERR_OK || !id_equal(tk_id, a.tk_id) ||
        get_u64(a.since_s) < from_s) {
        return PED_INACTIVE;
    }
    if (get_u64(a.until_s) != 0) {
        if (keymgr_now_s(k) < get_u64(a.until_s)) {
            return PED_LOGGED_IN;
        }
        return PED_INACTIVE;
    }
    if (policy_on(policies, POLICY_ACTIVATION)) {
        return PED_ACTIVATED;
    }
    return PED_INACTIVE;
}

/* Reports the first role whose activation has become void. An expired `ped login` does not count,
 * and neither does turning the activation policy off. */
enum err keymgr_ped_lapsed(struct keymgr_call *call, struct keymgr_out *out)
{
    RECORD_SCOPED r = { 0 };
    struct activation a;
    TRY(keymgr_record_open(call->k, call->request->section[CORE_IN(PED_LAPSED, record)], &r));
    const bool allowed = policy_on(keymgr_policies_bits(&r), POLICY_ACTIVATION);
    for (unsigned role = ROLE_KRCO; allowed && role <= ROLE_CU; role++) {
        if (find(&r, role, &a) && get_u64(a.until_s) == 0 &&
            ped_activation_state(call->k, &r, role) == PED_INACTIVE) {
            out->number = role;
            break;
        }
    }
    return ERR_OK;
}

enum err ped_keyring_admit(struct keymgr *k,
                           const struct record *r,
                           unsigned role,
                           uint64_t *until_s)
{
    struct activation a;
    *until_s = 0;
    if (!ped_is_enrolled(k, r, role)) {
        return ERR_OK;
    }
    TRY(ped_keep_voided(k));
    if (!find(r, role, &a) || ped_activation_state(k, r, role) == PED_INACTIVE) {
        return ERR_PED_INACTIVE;
    }
    *until_s = get_u64(a.until_s);
    return ERR_OK;
}
