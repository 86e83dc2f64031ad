/* SPDX-License-Identifier: Apache-2.0 */
/* Migrates a keyring to another cluster. The destination core identifies itself in a request. The
 * source core seals the keyring's record to it, together with the share of the source SMK that
 * seals the keyring's objects. The objects are unchanged, and the keyring's key stays wrapped by
 * its passwords. The destination accepts the keyring once, with a version above any that a core has
 * seen. Key manager thread. */
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/policy.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/shares.h"
#include "hsm-sim/core/state/suite.h"
#include "hsm-sim/core/state/time.h"
#include "proto/backup/backup.h"
#include "proto/backup/migration.h"
#include "sks/migration.h"

#define RUN_MS (UINT64_C(1000) * LIMIT_RESTORE_S)

enum err keymgr_migration_request(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct bytes label = call->request->section[CORE_IN(MIGRATION_REQUEST, cluster_label)];
    struct migration_request q = { .made = keymgr_now_s(k) };
    TRY(keymgr_policies_clone(k));
    if (label.size == 0) {
        return ERR_MALFORMED;
    }
    q.until = q.made + LIMIT_MIGRATION_S;
    memcpy(q.cluster_id, k->state.cluster_id, ID_SIZE);
    memcpy(q.core_id, k->state.core_id, ID_SIZE);
    memcpy(q.id_pub, k->id_pub, sizeof q.id_pub);
    memcpy(q.ak_pub, k->ak_pub, sizeof q.ak_pub);
    memcpy(q.label, label.data, label.size);
    TRY(crypt_random(q.request_id, ID_SIZE));
    out->number = q.until;
    q.hybrid = keymgr_suite(k) != SUITE_CLASSICAL;
    uint8_t *at = keymgr_out_space(out, MIGRATION_REQUEST + (q.hybrid ? LIMIT_KEM_OFFER : 0));
    TRY(migration_request_write(&q, k->state.id_private, at));
    if (!q.hybrid) {
        return ERR_OK;
    }
    return keymgr_suite_offer(k, NULL, at + MIGRATION_REQUEST);
}

/* Checks that the daemon presents the same data that the officer's client displayed. */
static enum err check_proof(struct keymgr *k,
                            uint64_t handle,
                            struct bytes confirmed,
                            struct bytes proof)
{
    struct keymgr_handle *h = NULL;
    uint8_t expected[MIGRATION_PROOF];
    TRY(keymgr_admin(k, handle, RECORD_CO, &h));
    TRY(migration_proof(h->ticket.ts, confirmed, expected));
    const bool same = secret_equal(bytes_of(expected, sizeof expected), proof);
    bytes_wipe(expected, sizeof expected);
    if (same) {
        return ERR_OK;
    }
    return keymgr_refuse(k, "house", "does not match what the officer confirmed", ERR_REFUSED);
}

/* -- source: MIGRATION_SEAL -- */

static enum err check_request(struct keymgr *k, const struct migration_request *to)
{
    const uint64_t now = keymgr_now_s(k);
    if (id_equal(to->cluster_id, k->state.cluster_id)) {
        return ERR_EXISTS;
    }
    if (to->made > now + KEYMGR_CLOCK_BACK_S) {
        return ERR_CLOCK;
    }
    REQUIRE(now < to->until, ERR_TICKET_EXPIRED);
    return ERR_OK;
}

/* Requires both cloning policies, since the core cannot inspect the keys without a password. */
static enum err check_record(struct keymgr *k, const struct record *r)
{
    struct policy_set set;
    keymgr_policies_of(r, &set);
    if (set.value[POLICY_PRIVATE_CLONING] == 0 || set.value[POLICY_SECRET_CLONING] == 0) {
        keymgr_note(k, "house",
                    "migration denied by keyring policy 0 (private_cloning) or 4 (secret_cloning)",
                    ERR_POLICY);
        return ERR_POLICY;
    }
    REQUIRE(r->state != RECORD_SUSPENDED, ERR_REFUSED);
    return ERR_OK;
}

static enum err fill_box(struct keymgr *k,
                         struct record *r,
                         struct bytes rows_key,
                         struct migration_box *b)
{
    SMK_OPENER_SCOPED once = { .count = 1 };
    memcpy(b->rows_key, rows_key.data, CRYPT_KEY);
    TRY(crypt_random(b->record_key, CRYPT_KEY));
    TRY(smk_share(k->set.primary, r->owner_id, b->ks));
    TRY(smk_public(k->set.primary, r->owner_id, b->pub));
    memcpy(once.key[0].smk_id, k->smk_id, ID_SIZE);
    memcpy(once.key[0].key, b->record_key, CRYPT_KEY);
    return record_seal(r, &once, b->record, &b->record_size);
}

static enum err fill_head(struct keymgr *k,
                          const struct core_request *q,
                          const struct migration_request *to,
                          struct backup_head *h)
{
    h->migration = true;
    memcpy(h->cluster_id, k->state.cluster_id, ID_SIZE);
    memcpy(h->smk_id, k->smk_id, ID_SIZE);
    memcpy(h->core_id, k->state.core_id, ID_SIZE);
    memcpy(h->id_pub, k->id_pub, sizeof h->id_pub);
    memcpy(h->recovery_pub, to->ak_pub, sizeof h->recovery_pub);
    h->time = keymgr_now_s(k);
    h->index = q->number;
    memcpy(h->label, q->section[CORE_IN(MIGRATION_SEAL, cluster_label)].data,
           q->section[CORE_IN(MIGRATION_SEAL, cluster_label)].size);
    h->share_manifest_size = MIGRATION_REQUEST;
    return crypt_random(h->backup_id, ID_SIZE);
}

/* A core without ML-KEM falls back to suite 1, unless either cluster requires suite 2. */
static enum err choose_suite(struct keymgr *k,
                             struct bytes request,
                             const struct migration_request *to,
                             struct suite_offer *offer,
                             bool *hybrid)
{
    *hybrid = to->hybrid && keymgr_suite_able(k);
    if (to->hybrid) {
        TRY(suite_offer_read_signed(
            bytes_of(request.data + MIGRATION_REQUEST, request.size - MIGRATION_REQUEST),
            to->id_pub, offer));
        REQUIRE(*hybrid || offer->level != SUITE_REQUIRED, ERR_SUITE);
    }
    return keymgr_suite_allow(k, *hybrid);
}

static enum err seal(struct keymgr *k,
                     const struct core_request *q,
                     struct record *r,
                     struct migration_box *b,
                     struct keymgr_out *out)
{
    struct migration_request to;
    struct backup_head head = { .index = 0 };
    uint8_t front[BACKUP_HEAD + MIGRATION_REQUEST];
    TRY(migration_request_read(q->section[CORE_IN(MIGRATION_SEAL, request)], &to));
    TRY(check_request(k, &to));
    struct suite_offer offer;
    TRY(choose_suite(k, q->section[CORE_IN(MIGRATION_SEAL, request)], &to, &offer, &head.hybrid));
    TRY(keymgr_record_see(k, q->section[CORE_IN(MIGRATION_SEAL, record)], r));
    TRY(check_record(k, r));
    TRY(keymgr_shares_carry(k, r));
    TRY(fill_box(k, r, q->section[CORE_IN(MIGRATION_SEAL, rows_key)], b));
    TRY(fill_head(k, q, &to, &head));
    head.box_size = (uint32_t)migration_box_size(b, head.hybrid);
    backup_head_write(&head, front);
    memcpy(front + BACKUP_HEAD, q->section[CORE_IN(MIGRATION_SEAL, request)].data,
           MIGRATION_REQUEST);
    uint8_t *at = keymgr_out_space(out, sizeof front + head.box_size);
    memcpy(at, front, sizeof front);
    const struct hybrid_public key = { to.ak_pub, head.hybrid ? offer.kem : NULL };
    return migration_box_seal(b, key, bytes_of(front, sizeof front), at + sizeof front);
}

enum err keymgr_migration_seal(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct migration_box box = { .record_size = 0 };
    struct record record = { 0 };
    TRY(keymgr_policies_clone(k));
    TRY(keymgr_admin_undelegated(k, q->handle));
    TRY(keymgr_section(q, CORE_IN(MIGRATION_SEAL, rows_key), CRYPT_KEY));
    REQUIRE(q->section[CORE_IN(MIGRATION_SEAL, cluster_label)].size != 0, ERR_MALFORMED);
    TRY(check_proof(k, q->handle, q->section[CORE_IN(MIGRATION_SEAL, request)],
                    q->section[CORE_IN(MIGRATION_SEAL, proof)]));
    const enum err e = seal(k, q, &record, &box, out);
    record_wipe(&record);
    migration_box_wipe(&box);
    keymgr_note(k, "house", "a keyring sealed for another cluster", e);
    return e;
}

/* Destination: MIGRATION_OPEN */

/* Checks that this core issued the request, and that it is unused and has not expired. */
static enum err check_own(struct keymgr *k, struct bytes request, struct migration_request *own)
{
    TRY(migration_request_read(request, own));
    if (!id_equal(own->core_id, k->state.core_id) || !keymgr_same_key(own->id_pub, k->id_pub) ||
        !id_equal(own->cluster_id, k->state.cluster_id)) {
        return ERR_WRONG_KEY;
    }
    const struct keymgr_invite *known = keymgr_invite_find(&k->state, own->request_id);
    if (known != NULL && known->spent != 0) {
        return ERR_EXISTS;
    }
    REQUIRE(keymgr_now_s(k) < own->until, ERR_TICKET_EXPIRED);
    return ERR_OK;
}

/* Opens the source's keyring record, and adds the share of the source SMK that its objects need. */
static enum err take_record(struct keymgr *k,
                            const struct backup_head *head,
                            const struct migration_box *b,
                            struct record *r)
{
    struct smk_opener once = { .count = 1 };
    struct record_share share = { .retired = keymgr_now_s(k) };
    struct blob_record_header h;
    const struct bytes sealed = bytes_of(b->record, b->record_size);
    memcpy(once.key[0].smk_id, head->smk_id, ID_SIZE);
    memcpy(once.key[0].key, b->record_key, CRYPT_KEY);
    enum err e = blob_record_parse(sealed, BLOB_RECORD, &h);
    if (e == ERR_OK) {
        e = record_open(sealed, BLOB_RECORD, h.owner_id, &once, r);
    }
    smk_opener_wipe(&once);
    TRY(e);
    for (unsigned i = r->share_count; i > 0; i--) {
        if (id_equal(r->share[i - 1].smk_id, k->smk_id)) {
            record_share_remove(r, i - 1); /* a returning keyring needs no share of our SMK */
        }
    }
    if (r->share_count == SMK_SHARES) {
        return ERR_FULL;
    }
    memcpy(share.smk_id, head->smk_id, ID_SIZE);
    memcpy(share.ks, b->ks, CRYPT_KEY);
    memcpy(share.pub, b->pub, CRYPT_KEY);
    record_share_put(r, &share);
    memcpy(r->smk_id, k->smk_id, ID_SIZE);
    bytes_wipe(&share, sizeof share);
    return ERR_OK;
}

static enum err open_keyring(struct keymgr *k,
                             const struct core_request *q,
                             struct migration_box *b,
                             struct keymgr_migration *run)
{
    const struct bytes front = q->section[CORE_IN(MIGRATION_OPEN, front)];
    struct backup_head head;
    struct backup_end end;
    struct migration_request own;
    TRY(backup_head_parse(front, &head));
    const size_t clear = BACKUP_HEAD + MIGRATION_REQUEST;
    if (!head.migration || head.share_manifest_size != MIGRATION_REQUEST ||
        front.size != clear + head.box_size) {
        return ERR_MALFORMED;
    }
    TRY(check_own(k, bytes_of(front.data + BACKUP_HEAD, MIGRATION_REQUEST), &own));
    TRY(backup_end_verify(&head, q->section[CORE_IN(MIGRATION_OPEN, end)], &end));
    const struct hybrid_private key = { k->state.ak_private, head.hybrid ? k->kem_seed : NULL };
    TRY(migration_box_open(bytes_of(front.data + clear, head.box_size), key,
                           bytes_of(front.data, clear), b));
    TRY(take_record(k, &head, b, &run->record));
    TRY(crypt_random(&run->id, sizeof run->id));
    memcpy(run->request_id, own.request_id, ID_SIZE);
    run->request_until = own.until;
    run->until_ms = clock_boot_ms(k->clock) + RUN_MS;
    return ERR_OK;
}

enum err keymgr_migration_open(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    struct keymgr_migration *run = &k->runs.migration;
    struct migration_box box = { .record_size = 0 };
    TRY(keymgr_policies_clone(k));
    TRY(check_proof(k, q->handle, q->section[CORE_IN(MIGRATION_OPEN, end)],
                    q->section[CORE_IN(MIGRATION_OPEN, proof)]));
    bytes_wipe(run, sizeof *run);
    const enum err e = open_keyring(k, q, &box, run);
    if (e == ERR_OK) {
        keymgr_out_put(out, box.rows_key, CRYPT_KEY);
        out->number = run->id;
    } else {
        bytes_wipe(run, sizeof *run);
    }
    migration_box_wipe(&box);
    keymgr_note(k, "house", "a keyring of another cluster opened", e);
    return e;
}

/* Destination: MIGRATION_TAKE */

/* Durably marks the request as used before the record leaves the core, to prevent a replay. */
static enum err spend(struct keymgr *k, const struct keymgr_migration *run)
{
    struct keymgr_invite *v =
        keymgr_invite_use(&k->state, run->request_id, run->request_until, keymgr_now_s(k));
    if (v == NULL) {
        return ERR_FULL;
    }
    if (v->spent != 0) {
        return ERR_EXISTS;
    }
    v->spent = 1;
    return keymgr_store(k);
}

enum err keymgr_migration_take(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct keymgr_migration *run = &k->runs.migration;
    if (run->id == 0 || run->id != call->request->number) {
        return ERR_NOTFOUND;
    }
    enum err e = spend(k, run);
    if (e == ERR_OK) {
        annex_carry(&run->record.annex, ANNEX_ON_EXPORT);
        run->record.version = smk_lk_version_next(run->record.version, keymgr_now_s(k));
        run->record.epoch = smk_lk_version_next(run->record.epoch, keymgr_now_s(k));
        e = keymgr_record_reply(k, &run->record, out);
        out->number = run->record.version;
    }
    bytes_wipe(run, sizeof *run);
    keymgr_note(k, "house", "a keyring of another cluster imported", e);
    return e;
}
