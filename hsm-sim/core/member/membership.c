/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies and changes the membership list, and issues signed heartbeats and invitations. Key
 * manager thread. */
#include <string.h>

#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/member/login_keys.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/time.h"
#include "proto/audit/classes.h"
#include "proto/history.h"
#include "proto/version.h"

/* The daemon calls this every ten minutes, so it also persists the latest time that the core has
 * seen, unless that was stored recently. */
enum err keymgr_membership_signed_heartbeat(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct membership membership;
    struct membership_signed_heartbeat b = { .time = keymgr_now_s(k) };
    TRY(keymgr_state_membership(&k->state, &membership));
    memcpy(b.member_id, k->state.core_id, ID_SIZE);
    b.membership_version = membership.version;
    if (k->acts.log != NULL) {
        audit_log_head_hash(k->acts.log, b.audit_head);
    }
    if (b.time - k->stored_latest_s >= KEYMGR_CLOCK_BACK_S) {
        TRY(keymgr_store(k));
    }
    return membership_signed_heartbeat_sign(&b, k->state.cluster_id, k->state.id_private,
                                            keymgr_out_space(out, MEMBERSHIP_SIGNED_HEARTBEAT));
}

/* A sealed core signs too, because unsealing from a peer needs the quorum that this restores. */
enum err keymgr_membership_peer_key(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct keymgr_state *s = &call->k->state;
    struct membership membership;
    uint8_t text[HISTORY_PEER_KEY_TEXT];
    REQUIRE(s->state == CORE_MEMBER, ERR_WRONG_STATE);
    TRY(keymgr_state_membership(s, &membership));
    const struct blob_membership_row *own = membership_find_active(&membership, s->core_id);
    REQUIRE(own != NULL, ERR_WRONG_STATE);
    return ed25519_sign(s->id_private,
                        history_peer_key_text(s->cluster_id, s->core_id, own->spki_hash, text),
                        keymgr_out_space(out, HISTORY_PEER_KEY_SIGNATURE));
}

/* Login key versions below this number are counters; from it on they are times (2004 and later). */
#define FIRST_DATED_VERSION (UINT64_C(1) << 30)

/* Derives the next login key version from the membership version, which needs no clock, and this
 * core's row, which breaks ties. If versions are already times (after an earlier release or a
 * restore), the clock must be used instead. */
static uint64_t next_key_version(struct keymgr *k, const struct membership *seen)
{
    const struct blob_membership_row *own = membership_find_active(seen, k->state.core_id);
    const uint64_t old = k->set.lk_version;
    if (own == NULL || old >= FIRST_DATED_VERSION ||
        seen->version >= FIRST_DATED_VERSION / LIMIT_MEMBERSHIP_ROWS) {
        return smk_lk_version_next(old, keymgr_now_s(k));
    }
    const uint64_t row = (uint64_t)(own - seen->row);
    return smk_lk_version_next(old, seen->version * LIMIT_MEMBERSHIP_ROWS + row);
}

enum err keymgr_login_keys_generate(struct keymgr *k, struct smk_set *set)
{
    struct membership list;
    TRY(keymgr_state_membership(&k->state, &list));
    set->lk_version = next_key_version(k, &list);
    TRY(crypt_random(set->tk, CRYPT_KEY));
    return crypt_random(set->lk_private, CRYPT_KEY);
}

static enum err generate_keys(struct keymgr *k, const uint8_t cuk[CRYPT_KEY], struct smk_set *set)
{
    TRY(crypt_random(set->lk_private, CRYPT_KEY));
    TRY(keymgr_renew_set(k, cuk, set));
    return keymgr_authorize(k, cuk, set);
}

/* A member that was removed as compromised knows TK and LK. The core that made that membership list
 * generates new ones once the list is committed, and the others fetch them from it. */
static enum err renew_keys_after_removal(struct keymgr *k, const struct membership *seen)
{
    uint8_t *id = k->state.renew_for;
    if (!k->authorized || bytes_all_zero(bytes_of(id, ID_SIZE)) ||
        membership_find_active(seen, id) != NULL) {
        return ERR_OK;
    }
    SMK_SET_SCOPED set = k->set;
    uint8_t cuk[CRYPT_KEY];
    memcpy(cuk, k->cuk, sizeof cuk);
    memset(id, 0, ID_SIZE);
    set.lk_version = next_key_version(k, seen);
    const enum err e = generate_keys(k, cuk, &set);
    bytes_wipe(cuk, sizeof cuk);
    return e;
}

enum err keymgr_membership_seen(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct membership membership;
    if (call->request->number >= COMMAND_WITH_FIRST_USES) {
        TRY(keymgr_first_uses_begin(k));
    }
    TRY(ped_keep_voided(k));
    const enum err e = keymgr_membership_see(
        k, call->request->section[CORE_IN(MEMBERSHIP_SEEN, membership)], &membership);
    const bool left = e == ERR_SEALED && k->state.state == CORE_INITIALISED;
    if (e != ERR_OK && !left) {
        return e;
    }
    out->number = membership.version;
    return renew_keys_after_removal(k, &membership);
}

/* Marks an active member as removed. A core cannot remove itself, so one member always remains. */
static enum err mark_removed(const struct keymgr *k,
                             struct membership *r,
                             const uint8_t id[ID_SIZE])
{
    struct blob_membership_row *row = membership_find(r, id);
    if (row == NULL || row->state != BLOB_MEMBERSHIP_ACTIVE) {
        return ERR_NOTFOUND;
    }
    if (id_equal(id, k->state.core_id)) {
        return ERR_REFUSED;
    }
    row->state = BLOB_MEMBERSHIP_REMOVED;
    r->version++;
    return ERR_OK;
}

enum err keymgr_membership_remove(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct membership membership;
    uint8_t sealed[LIMIT_MEMBERSHIP];
    size_t size = 0;
    if (call->request->section[CORE_IN(MEMBER_REMOVE, member_id)].size != ID_SIZE ||
        (call->request->number != 0 && call->request->number != KEYMGR_RENEW)) {
        return ERR_MALFORMED;
    }
    TRY(keymgr_membership_see(k, call->request->section[CORE_IN(MEMBER_REMOVE, membership)],
                              &membership));
    TRY(renew_keys_after_removal(
        k, &membership)); /* only one pending renewal is stored, so finish it */
    TRY(mark_removed(k, &membership,
                     call->request->section[CORE_IN(MEMBER_REMOVE, member_id)].data));
    TRY(membership_seal(&membership, &k->opener[SMK_MEMBERSHIP], sealed, &size));
    if (call->request->number == KEYMGR_RENEW) {
        memcpy(k->state.renew_for, call->request->section[CORE_IN(MEMBER_REMOVE, member_id)].data,
               ID_SIZE);
        TRY(keymgr_store(k));
    }
    keymgr_out_put(out, sealed, size);
    out->number = membership.version;
    keymgr_note(k, "admin", "member removed from the membership list", ERR_OK);
    return ERR_OK;
}

enum err keymgr_membership_invite(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct invite invite = { 0 };
    uint8_t expiry[8];
    const uint64_t life = call->request->number;
    TRY(keymgr_admin_undelegated(k, call->request->handle)); /* the invitee keeps the SMK forever */
    if (life == 0 || life > (uint64_t)LIMIT_INVITE_S) {
        return ERR_REFUSED;
    }
    TRY(keymgr_clock_check(k));
    TRY(invite_generate(keymgr_now_s(k) + life, &invite));
    enum err e = invite_bind(invite.invite_id, &k->state.cluster_record);
    keymgr_out_put(out, invite.invite_id, ID_SIZE);
    if (e == ERR_OK) {
        e = invite_seal(&invite, k->state.cluster_id, &k->opener[SMK_INVITE],
                        keymgr_out_space(out, BLOB_INVITE_SIZE));
    }
    keymgr_out_put(out, invite.secret, sizeof invite.secret);
    put_u64(expiry, invite.expiry);
    keymgr_out_put(out, expiry, sizeof expiry);
    out->number = invite.expiry;
    invite_wipe(&invite);
    keymgr_note(k, "admin", "invite created", e);
    return e;
}
