/* SPDX-License-Identifier: Apache-2.0 */
/* The joiner's side of the four-message clone handshake (sks/clone.h), one at a time. A join uses
 * an invitation and the domain secret; unsealing from a peer uses the membership list and the
 * domain key. Every failure returns ERR_REFUSED and ends the handshake. Key manager thread, except
 * for work_join. */
#include <string.h>

#include "base/codec.h"
#include "hsm-sim/core/login/job.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/suite.h"
#include "proto/history.h"

static enum err fail(struct keymgr *k, const char *what, enum err cause)
{
    keymgr_runs_end_joiner(&k->runs.joiner);
    return keymgr_refuse(k, "clone", what, cause);
}

static void describe_self(const struct keymgr *k, struct clone_request *r)
{
    r->suite = BLOB_SUITE;
    memcpy(r->joiner_id, k->state.core_id, ID_SIZE);
    memcpy(r->id_pub, k->id_pub, sizeof r->id_pub);
    memcpy(r->ak_pub, k->ak_pub, sizeof r->ak_pub);
}

/* -- JOIN_BEGIN ------------------------------------------------------------- */

static enum err work_join(struct keymgr_job *job)
{
    return keymgr_job_domain_key(job, &job->pin[0]);
}

static enum err finish_join(struct keymgr_job *job, struct keymgr_out *out)
{
    struct keymgr *k = job->k;
    struct keymgr_joiner *j = &k->runs.joiner;
    TRY(job->error);
    if (k->state.state != CORE_INITIALISED) {
        return ERR_WRONG_STATE;
    }
    keymgr_runs_end_joiner(j);
    j->until_ms = clock_boot_ms(k->clock) + KEYMGR_CLONE_MS;
    j->own.purpose = CLONE_JOIN;
    j->own.request = job->request;
    memcpy(j->own.domain_id, job->domain_id, ID_SIZE);
    memcpy(j->dk, job->dk, sizeof j->dk);
    memcpy(j->invite_secret, job->invite_secret, sizeof j->invite_secret);
    clone_request_encode(&j->own.request, keymgr_out_space(out, CLONE_REQUEST));
    return ERR_OK;
}

static enum err prepare_join(struct keymgr_call *call,
                             struct keymgr_out *out,
                             struct keymgr_job *job)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_handle *handle = NULL;
    (void)out;
    if (k->state.state != CORE_INITIALISED) {
        return ERR_WRONG_STATE;
    }
    TRY(keymgr_policies_clone(k));
    TRY(keymgr_section(q, CORE_IN(JOIN_BEGIN, invite), 80));
    TRY(keymgr_section(q, CORE_IN(JOIN_BEGIN, spki_hash), sizeof job->spki_hash));
    TRY(keymgr_admin(k, q->handle, RECORD_HSM_SO, &handle));
    const struct keymgr_envelope e = {
        .challenge = q->section[CORE_IN(JOIN_BEGIN, challenge)],
        .envelope = q->section[CORE_IN(JOIN_BEGIN, envelope)],
        .command = ENVELOPE_SET,
        .kr_id = k->state.core_id,
    };
    TRY(keymgr_envelope_open(k, &e, &job->pin[0]));
    TRY(keymgr_set_check(k, handle, &job->pin[0]));
    TRY(envelope_domain_secret_check(keymgr_new_pin(&job->pin[0])));
    const struct bytes token = q->section[CORE_IN(JOIN_BEGIN, invite)];
    struct byte_reader in = reader_of(token);
    describe_self(k, &job->request);
    read_bytes(&in, job->request.cluster_id, ID_SIZE);
    read_bytes(&in, job->domain_id, ID_SIZE);
    read_bytes(&in, job->request.invite_id, ID_SIZE);
    read_bytes(&in, job->invite_secret, sizeof job->invite_secret);
    memcpy(job->request.spki_hash, q->section[CORE_IN(JOIN_BEGIN, spki_hash)].data,
           sizeof job->request.spki_hash);
    job->work = work_join;
    job->finish = finish_join;
    for (unsigned i = 0; i < 3; i++) {
        if (bytes_all_zero(bytes_of(token.data + (size_t)ID_SIZE * i, ID_SIZE))) {
            return ERR_TOKEN;
        }
    }
    return ERR_OK;
}

enum err keymgr_joiner_join(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_job_run(call, out, prepare_join);
}

/* -- PEER_UNSEAL_BEGIN ---------------------------------------------------------- */

/* A core that is sealed, or missed an SMK rollover, cannot open the current membership list, so it
 * follows the signed history from its own. One signature per list suffices, since that member could
 * be the donor itself. */
static enum err find_donors(const struct membership *own,
                            struct bytes history,
                            struct envelope_identities *out)
{
    struct history_walk w = { .cluster_id = own->cluster_id,
                              .history = history,
                              .one_signer = true };
    TRY(membership_identities(own, &w.anchor.identities));
    history_follow(&w);
    *out = w.end.identities;
    return ERR_OK;
}

enum err keymgr_joiner_peer_unseal(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_joiner *j = &k->runs.joiner;
    struct membership membership;
    if (k->state.state != CORE_MEMBER) { /* an unsealed member passes too: it may need newer keys */
        return ERR_WRONG_STATE;
    }
    TRY(keymgr_policies_clone(k));
    TRY(keymgr_state_membership(&k->state, &membership));
    const struct blob_membership_row *row = membership_find_active(&membership, k->state.core_id);
    keymgr_runs_end_joiner(j);
    TRY(find_donors(&membership, call->request->section[CORE_IN(PEER_UNSEAL_BEGIN, history)],
                    &j->donors));
    j->until_ms = clock_boot_ms(k->clock) + KEYMGR_CLONE_MS;
    j->own.purpose = CLONE_PEER_UNSEAL;
    describe_self(k, &j->own.request);
    memcpy(j->own.request.cluster_id, k->state.cluster_id, ID_SIZE);
    if (row != NULL) {
        memcpy(j->own.request.spki_hash, row->spki_hash, sizeof row->spki_hash);
    }
    memcpy(j->own.domain_id, k->state.domain_id, ID_SIZE);
    memcpy(j->dk, k->state.dk, sizeof j->dk);
    clone_request_encode(&j->own.request, keymgr_out_space(out, CLONE_REQUEST));
    return ERR_OK;
}

/* -- M2 --------------------------------------------------------------------- */

/* Lists the donors, except members that this core knows as removed, whatever the history claims. */
static enum err list_donors(const struct keymgr *k, struct membership *out)
{
    const struct envelope_identities *donors = &k->runs.joiner.donors;
    struct membership own;
    TRY(keymgr_state_membership(&k->state, &own));
    *out = (struct membership){ .count = 0 };
    for (unsigned i = 0; i < donors->count; i++) {
        const uint8_t *id = donors->row[i].member_id;
        const bool removed = membership_knows(&own, id) && membership_find_active(&own, id) == NULL;
        struct blob_membership_row row = { .state = BLOB_MEMBERSHIP_ACTIVE };
        memcpy(row.member_id, id, ID_SIZE);
        memcpy(row.id_pub, donors->row[i].id_pub, sizeof row.id_pub);
        if (!removed && !envelope_is_recovery(id)) {
            TRY(membership_put(out, &row));
        }
    }
    return ERR_OK;
}

static enum err answer_m1(struct keymgr *k, struct bytes m1, uint8_t m2[CLONE_M2])
{
    struct keymgr_joiner *j = &k->runs.joiner;
    struct clone_randomness randomness;
    struct membership membership;
    const bool join = j->own.purpose == CLONE_JOIN;
    if (!join) {
        TRY(list_donors(k, &membership));
    }
    const struct clone_proof proof = {
        .id_private = k->state.id_private,
        .dk = j->dk,
        .invite_secret = join ? j->invite_secret : NULL,
    };
    TRY(clone_randomness_generate(&randomness));
    enum err e = clone_joiner_begin(&j->joiner, m1, &j->own, join ? NULL : &membership, &proof,
                                    &randomness, m2);
    clone_randomness_wipe(&randomness);
    return e;
}

enum err keymgr_joiner_m2(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_joiner *j = &k->runs.joiner;
    if (j->until_ms == 0 || j->begun) {
        return fail(k, "no handshake is waiting for M1", ERR_NOTFOUND);
    }
    const struct bytes m1 = call->request->section[CORE_IN(CLONE_M2, m1)];
    const bool hybrid = m1.size == CLONE_M1 + LIMIT_KEM_PUBLIC;
    uint8_t m2[CLONE_M2 + LIMIT_KEM_CIPHERTEXT];
    enum err e = keymgr_suite_allow(k, hybrid);
    if (e == ERR_OK) {
        e = answer_m1(k, m1, m2);
    }
    if (e != ERR_OK) {
        return fail(k, "M1 not accepted", e);
    }
    memcpy(m2 + CLONE_M2, j->joiner.run.share, LIMIT_KEM_CIPHERTEXT);
    keymgr_out_put(out, m2, hybrid ? sizeof m2 : CLONE_M2);
    j->begun = true;
    j->until_ms = clock_boot_ms(k->clock) + KEYMGR_CLONE_MS;
    return ERR_OK;
}

/* -- M4 --------------------------------------------------------------------- */

/* The decrypted contents of message M3. */
struct key_set {
    struct clone_taken taken;
    struct membership membership;
    struct record cluster_record;
};

static enum err open_key_set(const uint8_t cluster_id[ID_SIZE], struct key_set *g)
{
    SMK_OPENER_SCOPED opener = { 0 };
    struct clone_taken *t = &g->taken;
    TRY(smk_opener_make(&t->set, SMK_MEMBERSHIP, cluster_id, &opener));
    enum err e = membership_open(bytes_of(t->membership, t->membership_size), cluster_id, &opener,
                                 &g->membership);
    smk_opener_wipe(&opener);
    TRY(e);
    TRY(smk_opener_make(&t->set, SMK_CLUSTER_RECORD, cluster_id, &opener));
    return record_open(bytes_of(t->cluster_record, t->cluster_record_size), BLOB_CLUSTER_RECORD,
                       cluster_id, &opener, &g->cluster_record);
}

/* Returns true if the received membership list and cluster record are each newer or identical. */
static bool is_current_or_newer(const struct keymgr_state *s,
                                const struct membership *own,
                                const struct key_set *g)
{
    const struct record *own_record = &s->cluster_record;
    return (g->membership.version > own->version ||
            (g->membership.version == own->version && membership_same(&g->membership, own))) &&
           (g->cluster_record.version > own_record->version ||
            (g->cluster_record.version == own_record->version &&
             keymgr_same_cluster_record(&g->cluster_record, own_record)));
}

/* Prevents rollback: the membership list, record and login key must not be older than those
 * seen. */
static enum err evaluate_key_set(struct keymgr *k, const struct clone_params *p, struct key_set *g)
{
    uint8_t cuk_id[ID_SIZE];
    struct membership own;
    TRY(smk_kk_id(g->taken.cuk, p->cluster_id, cuk_id));
    const struct blob_membership_row *donor = membership_find_active(&g->membership, p->donor_id);
    const struct blob_membership_row *me = membership_find(&g->membership, k->state.core_id);
    if (!id_equal(cuk_id, g->cluster_record.kk_id) || donor == NULL ||
        !keymgr_same_key(donor->id_pub, p->donor_id_pub) ||
        g->membership.version < p->membership_version ||
        g->taken.set.lk_version < k->state.lk_version) {
        return ERR_REFUSED;
    }
    if (p->purpose == CLONE_JOIN && k->state.state != CORE_INITIALISED) {
        return ERR_WRONG_STATE; /* this core got a cluster after the join began */
    }
    if (p->purpose == CLONE_JOIN) {
        REQUIRE(me == NULL, ERR_EXISTS);
        return ERR_OK;
    }
    TRY(keymgr_state_membership(&k->state, &own));
    const bool known =
        me != NULL && me->state == BLOB_MEMBERSHIP_ACTIVE && keymgr_same_key(me->id_pub, k->id_pub);
    REQUIRE(known && is_current_or_newer(&k->state, &own, g), ERR_REFUSED);
    return ERR_OK;
}

/* Merges this core's SMK set into the received one. A sealed core opens its set with the received
 * CUK. If that CUK does not fit, a rollover has replaced it, and the old set is dropped. */
static enum err merge_sets(const struct keymgr *k, struct key_set *g)
{
    SMK_SET_SCOPED own = k->set;
    enum err e = ERR_OK;
    if (!k->authorized) {
        e = smk_set_open(bytes_of(k->state.set, sizeof k->state.set), g->taken.cuk,
                         k->state.cluster_id, &own);
    }
    if (e == ERR_OK) {
        return smk_set_merge(&own, &g->taken.set);
    }
    if (e == ERR_BAD_TAG) {
        return ERR_OK;
    }
    return e;
}

static enum err take_key_set(struct keymgr *k,
                             struct bytes m3,
                             struct key_set *g,
                             char fingerprint[CLONE_FINGERPRINT])
{
    struct keymgr_joiner *j = &k->runs.joiner;
    const struct clone_params p = j->joiner.run.params;
    const struct smk_set *own = k->authorized ? &k->set : NULL;
    TRY(clone_joiner_take_m3(&j->joiner, m3, own, &g->taken));
    TRY(open_key_set(p.cluster_id, g));
    TRY(evaluate_key_set(k, &p, g));
    if (p.purpose != CLONE_JOIN) {
        TRY(merge_sets(k, g));
    }
    TRY(clone_joiner_fingerprint(&j->joiner, fingerprint));
    const struct keymgr_membership m = {
        .cluster_id = p.cluster_id,
        .domain_id = p.domain_id,
        .dk = j->dk,
        .cuk = g->taken.cuk,
        .set = &g->taken.set,
        .cluster_record = &g->cluster_record,
        .membership = bytes_of(g->taken.membership, g->taken.membership_size),
    };
    return keymgr_become_member(k, &m);
}

enum err keymgr_joiner_m4(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct key_set g = { 0 };
    char fingerprint[CLONE_FINGERPRINT];
    if (k->runs.joiner.until_ms == 0 || !k->runs.joiner.begun) {
        return fail(k, "no handshake is waiting for M3", ERR_NOTFOUND);
    }
    enum err e = take_key_set(k, call->request->section[CORE_IN(CLONE_M4, m3)], &g, fingerprint);
    if (e == ERR_OK) {
        e = clone_joiner_make_m4(&k->runs.joiner.joiner, keymgr_out_space(out, CLONE_M4));
    }
    if (e == ERR_OK) {
        keymgr_out_put(out, g.taken.membership, g.taken.membership_size);
        keymgr_out_put(out, g.taken.cluster_record, g.taken.cluster_record_size);
        keymgr_out_put(out, fingerprint, strlen(fingerprint));
    }
    bytes_wipe(&g, sizeof g);
    if (e != ERR_OK) {
        return fail(k, "M3 not accepted", e);
    }
    keymgr_runs_end_joiner(&k->runs.joiner);
    keymgr_note(k, "clone", "SMK received, this core is authorized", ERR_OK);
    return ERR_OK;
}
