/* SPDX-License-Identifier: Apache-2.0 */
/* Moves the core through the phases of an SMK rollover. A core switches only for a membership list
 * under the next SMK, and no core seals such a list before the members have confirmed that SMK.
 * Every step overwrites both state slots. Key manager thread. */
#include <string.h>

#include "base/wipe.h"
#include "hsm-sim/core/member/login_keys.h"
#include "hsm-sim/core/state/class_tags.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/shares.h"
#include "hsm-sim/core/state/time.h"
#include "sks/membership/invite.h"
#include "sks/smk/seal.h"

#define INVITES_SIZE (64u * BLOB_INVITE_SIZE) /* as in the row of ROLLOVER_SWITCH */

/* The keys, cluster record and membership list that the core will hold after a step. */
struct step {
    struct smk_set set;
    uint8_t cuk[CRYPT_KEY];
    struct record cluster_record;
    size_t list_size;
    uint8_t list[LIMIT_MEMBERSHIP];
};

WIPE_FUNCTION(step_wipe, struct step)
#define STEP_SCOPED __attribute__((cleanup(step_wipe))) struct step

static void step_begin(const struct keymgr *k, struct step *s)
{
    s->set = k->set;
    s->cluster_record = k->state.cluster_record;
    s->list_size = k->state.membership_size;
    memcpy(s->cuk, k->cuk, CRYPT_KEY);
    memcpy(s->list, k->state.membership, s->list_size);
}

static enum err step_commit(struct keymgr *k, const struct step *s, const char *what)
{
    const struct keymgr_membership m = { .cluster_id = k->state.cluster_id,
                                         .domain_id = k->state.domain_id,
                                         .dk = k->state.dk,
                                         .cuk = s->cuk,
                                         .set = &s->set,
                                         .cluster_record = &s->cluster_record,
                                         .membership = bytes_of(s->list, s->list_size) };
    struct audit_record r = {
        .what = what, .class = AUDIT_MANAGE, .priority = AUDIT_RECOVERY, .time_s = keymgr_now_s(k)
    };
    TRY(keymgr_become_member(k, &m));
    keymgr_note(k, "rollover", what, ERR_OK);
    if (k->acts.log == NULL || !keymgr_events_chosen(k, AUDIT_MANAGE, ERR_OK)) {
        return ERR_OK;
    }
    memcpy(r.object, k->smk_id, ID_SIZE);
    TRY(keymgr_events_add(k, &r));
    return keymgr_events_commit(k);
}

/* Prepares the switch to the next SMK. The new cluster record shows whether CUK changes too. */
static enum err step_switch(const struct keymgr *k, struct bytes record, struct step *s)
{
    uint8_t id[ID_SIZE];
    const uint8_t *cluster_id = k->state.cluster_id;
    step_begin(k, s);
    TRY(record_open(record, BLOB_CLUSTER_RECORD, cluster_id, &k->opener[SMK_CLUSTER_RECORD],
                    &s->cluster_record));
    if (!keymgr_is_second(k, ROLLOVER_DISTRIBUTE, s->cluster_record.smk_id) ||
        s->cluster_record.version <= k->state.cluster_record.version) {
        return ERR_REFUSED;
    }
    smk_set_switch(&s->set);
    if (!id_equal(s->cluster_record.kk_id, k->state.cluster_record.kk_id)) {
        TRY(smk_next_cuk(s->set.primary, k->cuk, cluster_id, s->cuk));
    }
    TRY(smk_kk_id(s->cuk, cluster_id, id));
    REQUIRE(id_equal(id, s->cluster_record.kk_id), ERR_REFUSED);
    return ERR_OK;
}

/* -- ROLLOVER_SWITCH: resealing the data for the Raft command -- */

static enum err reply_membership(const struct smk_set *set,
                                 struct membership *list,
                                 struct keymgr_out *out)
{
    SMK_OPENER_SCOPED opener = { 0 };
    uint8_t sealed[LIMIT_MEMBERSHIP];
    size_t size = 0;
    TRY(smk_opener_make(set, SMK_MEMBERSHIP, list->cluster_id, &opener));
    TRY(membership_seal(list, &opener, sealed, &size));
    keymgr_out_put(out, sealed, size);
    return ERR_OK;
}

static enum err reply_system_object(const struct keymgr *k,
                                    struct bytes blob,
                                    struct keymgr_out *out)
{
    static const uint8_t none[ID_SIZE];
    static const struct seal_source store;
    __attribute__((cleanup(seal_ring_drop))) struct seal_ring ring = { 0 };
    SECRET_SCOPED plain = { 0 };
    const struct smk_opener *sys = &k->opener[SMK_SYSTEM];
    struct seal_opened opened;
    size_t size = 0;
    seal_ring_init(&ring, k->state.cluster_id, none);
    TRY(seal_ring_add(&ring, SEAL_SYSTEM_KEY, sys->key[1].smk_id, 0, sys->key[1].key));
    TRY(seal_ring_add(&ring, SEAL_SYSTEM_KEY, sys->key[0].smk_id, ROLLOVER_NEVER, sys->key[0].key));
    TRY(secret_alloc(&plain, LIMIT_SYSTEM_BLOB));
    TRY(seal_open(blob, &ring, &store, SEAL_A | SEAL_K, plain.data, plain.size, &opened));
    const enum err e =
        seal_again(&ring, &opened, keymgr_out_space(out, blob.size), blob.size, &size);
    seal_opened_wipe(&opened, plain.data, plain.size);
    return e;
}

static enum err reply_invites(struct keymgr *k,
                              const struct smk_set *set,
                              struct bytes sealed,
                              struct keymgr_out *out)
{
    SMK_OPENER_SCOPED opener = { 0 };
    uint8_t resealed[INVITES_SIZE];
    size_t size = 0;
    REQUIRE(sealed.size % BLOB_INVITE_SIZE == 0 && sealed.size <= sizeof resealed, ERR_MALFORMED);
    TRY(smk_opener_make(set, SMK_INVITE, k->state.cluster_id, &opener));
    for (size_t at = 0; at < sealed.size; at += BLOB_INVITE_SIZE) {
        __attribute__((cleanup(invite_wipe))) struct invite invite = { 0 };
        if (invite_open(bytes_of(sealed.data + at, BLOB_INVITE_SIZE), k->state.cluster_id,
                        &k->opener[SMK_INVITE], keymgr_now_s(k), &invite) == ERR_OK) {
            TRY(invite_seal(&invite, k->state.cluster_id, &opener, resealed + size));
            size += BLOB_INVITE_SIZE;
        }
    }
    keymgr_out_put(out, resealed, size);
    return ERR_OK;
}

enum err keymgr_rollover_switch(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct bytes *in = call->request->section;
    const struct bytes classes = in[CORE_IN(ROLLOVER_SWITCH, audit_classes)];
    STEP_SCOPED s = { .list_size = 0 };
    struct membership list;
    TRY(keymgr_membership_see(k, in[CORE_IN(ROLLOVER_SWITCH, membership)], &list));
    TRY(smk_confirmations_check(&k->set, &list, in[CORE_IN(ROLLOVER_SWITCH, confirmations)]));
    TRY(step_switch(k, in[CORE_IN(ROLLOVER_SWITCH, cluster_record)], &s));
    TRY(reply_membership(&s.set, &list, out));
    TRY(reply_system_object(k, in[CORE_IN(ROLLOVER_SWITCH, ca_blob)], out));
    uint8_t *renewed = keymgr_out_space(out, classes.size);
    if (classes.size > 0) {
        TRY(class_tags_renew(k, classes, s.cuk, renewed));
    }
    return reply_invites(k, &s.set, in[CORE_IN(ROLLOVER_SWITCH, invites)], out);
}

/* -- ROLLOVER_SEEN: following the committed phase -- */

static enum err follow_switch(struct keymgr *k, const struct core_request *q)
{
    const struct bytes sealed = q->section[CORE_IN(ROLLOVER_SEEN, membership)];
    struct blob_membership_header h;
    struct membership list;
    TRY(blob_membership_parse(sealed, &h));
    if (!keymgr_is_second(k, ROLLOVER_DISTRIBUTE, h.smk_id)) {
        return ERR_OK;
    }
    STEP_SCOPED s = { .list_size = 0 };
    TRY(keymgr_membership_see(k, sealed, &list));
    TRY(step_switch(k, q->section[CORE_IN(ROLLOVER_SEEN, cluster_record)], &s));
    memcpy(s.list, sealed.data, sealed.size);
    s.list_size = sealed.size;
    keymgr_cluster_record_follow(k, &s.cluster_record);
    return step_commit(k, &s, "switched to the new SMK");
}

/* Erases the second SMK once the rollover has ended, but not if the store lags behind this core. */
static enum err follow_end(struct keymgr *k, const struct core_request *q)
{
    const bool over = q->number > k->set.generation ||
                      (q->number == k->set.generation && q->mechanism == ROLLOVER_IDLE);
    if (k->set.count == 1 || !over) {
        return ERR_OK;
    }
    STEP_SCOPED s = { .list_size = 0 };
    step_begin(k, &s);
    smk_set_settle(&s.set);
    return step_commit(k, &s, k->set.pending ? "unused SMK erased" : "previous SMK erased");
}

static enum err follow_start(struct keymgr *k, const uint8_t id[ID_SIZE])
{
    struct keymgr_draft *d = &k->runs.draft;
    if (d->generation <= k->set.generation || k->set.count != 1 || !id_equal(d->smk_id, id)) {
        return ERR_OK;
    }
    STEP_SCOPED s = { .list_size = 0 };
    const bool for_cause = d->for_cause;
    step_begin(k, &s);
    memcpy(s.set.rollover, d->smk, CRYPT_KEY);
    s.set.count = 2;
    s.set.pending = true;
    s.set.generation = d->generation;
    s.set.absent = d->absent;
    bytes_wipe(d, sizeof *d);
    if (for_cause) {
        TRY(keymgr_login_keys_generate(k, &s.set));
    }
    return step_commit(
        k, &s, for_cause ? "next SMK stored, ticket and login keys replaced" : "next SMK stored");
}

enum err keymgr_rollover_seen(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    const uint8_t *id = q->section[CORE_IN(ROLLOVER_SEEN, smk_id)].data;
    TRY(keymgr_section(q, CORE_IN(ROLLOVER_SEEN, smk_id), ID_SIZE));
    TRY(follow_switch(k, q));
    TRY(follow_end(k, q));
    if (q->mechanism == ROLLOVER_DISTRIBUTE) {
        TRY(follow_start(k, id));
    }
    out->number = smk_set_phase(&k->set);
    keymgr_out_put(out, k->smk_id, ID_SIZE);
    if (!keymgr_is_second(k, ROLLOVER_DISTRIBUTE, id)) {
        return ERR_OK;
    }
    return smk_confirmation_sign(&k->set, k->state.cluster_id, k->state.core_id,
                                 k->state.id_private, keymgr_out_space(out, ROLLOVER_CONFIRMATION));
}
