/* SPDX-License-Identifier: Apache-2.0 */
/* The roster as this core sees and changes it, its beacon, and invites. The keeper's thread. */
#include <string.h>

#include "hsm-sim/login/session.h"
#include "hsm-sim/state/answer.h"
#include "hsm-sim/state/memory.h"
#include "hsm-sim/state/seen.h"
#include "hsm-sim/state/time.h"

/* The cluster version at which no member has release 1 any more. */#include "proto/audit/classes.h"

#define CLUSTER_2 2u

/* Every ten minutes: also the time at which the latest time seen goes to disk
 * where no login did it. */
enum err keeper_roster_beacon(struct keeper_call *call, struct keeper_out *out)
{
    struct keeper *k = call->k;
    struct roster roster;
    struct roster_beacon b = { .time = keeper_now_s(k) };
    TRY(keeper_state_roster(&k->state, &roster));
    memcpy(b.member_id, k->state.core_id, ID_SIZE);
    b.roster_version = roster.version;
    if (k->acts.log != NULL) {
        audit_log_beacon(k->acts.log, b.audit_head);
    }
    if (b.time - k->stored_latest_s >= KEEPER_CLOCK_BACK_S) {
        TRY(keeper_store(k));
    }
    return roster_beacon_sign(&b, k->state.cluster_id, k->state.id_private,
                              keeper_out_room(out, ROSTER_BEACON));
}

/* Every member knows what release 2 has: none goes back, and the state need not be
 * readable to a core of before. */
static enum err settle_form(struct keeper *k, uint64_t cluster_version)
{
    if (cluster_version >= AUDIT_SETTING_VERSION && k->acts.log != NULL) {
        audit_log_allow_shared(k->acts.log);
    }
    if (cluster_version < CLUSTER_2 || k->state.form != KEEPER_FORM_1) {
        return ERR_OK;
    }
    k->state.form = KEEPER_FORM_2;
    return keeper_store(k);
}

static enum err draw_keys(struct keeper *k, const uint8_t cuk[CRYPT_KEY], struct smk_set *set)
{
    set->lk_version = smk_lk_version_next(set->lk_version, keeper_now_s(k));
    TRY(crypt_random(set->lk_private, CRYPT_KEY));
    TRY(keeper_renew_set(k, cuk, set));
    return keeper_authorize(k, cuk, set);
}

/* Who was removed for cause has TK and LK: the core that made that roster draws others once the
 * roster holds, and the others take them from it. */
static enum err renew_where_removed(struct keeper *k, const struct roster *seen)
{
    uint8_t *id = k->state.renew_for;
    if (!k->authorized || bytes_all_zero(bytes_of(id, ID_SIZE)) ||
        roster_find_active(seen, id) != NULL) {
        return ERR_OK;
    }
    struct smk_set set = k->set;
    uint8_t cuk[CRYPT_KEY];
    memcpy(cuk, k->cuk, sizeof cuk);
    memset(id, 0, ID_SIZE);
    const enum err e = draw_keys(k, cuk, &set);
    smk_set_wipe(&set);
    bytes_wipe(cuk, sizeof cuk);
    return e;
}

enum err keeper_roster_seen(struct keeper_call *call, struct keeper_out *out)
{
    struct keeper *k = call->k;
    struct roster roster;
    TRY(settle_form(k, call->request->number));
    const enum err e = keeper_roster_see(k, call->request->section[0], &roster);
    const bool left = e == ERR_SEALED && k->state.state == CORE_INITIALISED;
    if (e != ERR_OK && !left) {
        return e;
    }
    out->number = roster.version;
    return renew_where_removed(k, &roster);
}

/* The last active member cannot go; this core's own row is another one's to change. */
static enum err mark_removed(const struct keeper *k, struct roster *r, const uint8_t id[ID_SIZE])
{
    struct blob_roster_row *row = roster_find(r, id);
    if (row == NULL || row->state != BLOB_ROSTER_ACTIVE) {
        return ERR_NOTFOUND;
    }
    if (keeper_same_id(id, k->state.core_id)) {
        return ERR_REFUSED;
    }
    row->state = BLOB_ROSTER_REMOVED;
    r->version++;
    return ERR_OK;
}

enum err keeper_roster_remove(struct keeper_call *call, struct keeper_out *out)
{
    struct keeper *k = call->k;
    struct roster roster;
    uint8_t sealed[LIMIT_ROSTER];
    size_t size = 0;
    if (call->request->section[0].size != ID_SIZE ||
        (call->request->number != 0 && call->request->number != KEEPER_RENEW)) {
        return ERR_MALFORMED;
    }
    TRY(keeper_roster_see(k, call->request->section[1], &roster));
    TRY(renew_where_removed(k, &roster)); /* for whom was removed before: one is remembered */
    TRY(mark_removed(k, &roster, call->request->section[0].data));
    TRY(roster_seal(&roster, &k->opener[SMK_ROSTER], sealed, &size));
    if (call->request->number == KEEPER_RENEW) {
        memcpy(k->state.renew_for, call->request->section[0].data, ID_SIZE);
        TRY(keeper_store(k));
    }
    keeper_out_put(out, sealed, size);
    out->number = roster.version;
    keeper_note(k, "admin", "member removed from the roster", ERR_OK);
    return ERR_OK;
}

enum err keeper_roster_invite(struct keeper_call *call, struct keeper_out *out)
{
    struct keeper *k = call->k;
    struct invite invite = { 0 };
    uint8_t expiry[8];
    const uint64_t life = call->request->number;
    TRY(keeper_admin_own(k, call->request->handle)); /* whom it lets in has the SMK for good */
    if (life == 0 || life > (uint64_t)LIMIT_INVITE_S) {
        return ERR_REFUSED;
    }
    TRY(keeper_clock_check(k));
    TRY(invite_draw(keeper_now_s(k) + life, &invite));
    keeper_out_put(out, invite.invite_id, ID_SIZE);
    enum err e = invite_seal(&invite, k->state.cluster_id, &k->opener[SMK_INVITE],
                             keeper_out_room(out, BLOB_INVITE_SIZE));
    keeper_out_put(out, invite.secret, sizeof invite.secret);
    put_u64(expiry, invite.expiry);
    keeper_out_put(out, expiry, sizeof expiry);
    out->number = invite.expiry;
    invite_wipe(&invite);
    keeper_note(k, "admin", "invite made", e);
    return e;
}
