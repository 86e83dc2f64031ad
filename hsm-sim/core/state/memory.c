/* SPDX-License-Identifier: Apache-2.0 */
/* The core's life cycle: loading and storing its state, resetting, joining and leaving a cluster,
 * and authorizing. */
#include "hsm-sim/core/state/memory.h"

#include <string.h>

#include "base/log.h"
#include "base/syserr.h"
#include "hsm-sim/core/state/annexes.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/audit_encryption.h"
#include "hsm-sim/core/state/cluster_auditor.h"
#include "hsm-sim/core/state/shares.h"
#include "hsm-sim/core/state/ticket_keys.h"
#include "hsm-sim/core/state/time.h"
#include "hsm-sim/core/state/unseal_slots.h"

#ifdef RINGKEEP_TEST_HOOKS
#include <stddef.h>

/* Directly precedes the SMK set in memory, so that the leak test (tests/e2e/core/secret_leaks.sh)
 * can find the keys and search for them elsewhere. */
static const char marker[KEYMGR_MARKER + 1] = "RINGKEEP-TEST-SMK-MARKER-0123456";
_Static_assert(offsetof(struct keymgr, marker) + KEYMGR_MARKER == offsetof(struct keymgr, set),
               "the set follows its marker at once");
#endif

enum core_state keymgr_state_now(const struct keymgr *k)
{
    if (k->authorized) {
        return CORE_AUTHORIZED;
    }
    return (enum core_state)k->state.state;
}

static enum err note_stored(struct keymgr *k, enum err e)
{
    k->stored_latest_s = k->state.latest_s;
    if (e != ERR_OK) {
        k->broken = true;
        log_error("%s", syserr_text(e));
        keymgr_note(k, "state", "the core's state could not be written", e);
    }
    return e;
}

enum err keymgr_store(struct keymgr *k)
{
    k->advance.on_disk = false;
    return note_stored(k, keymgr_slots_store(&k->slots, &k->state));
}

static enum err append(struct keymgr *k, const struct keymgr_floor *f)
{
    k->advance.on_disk = false;
    return note_stored(k, keymgr_slots_append(&k->slots, &k->state, f));
}

enum err keymgr_store_counts(struct keymgr *k, const struct keymgr_floor *f)
{
    if (f == NULL || !id_equal(f->keyring_id, k->advance.keyring_id)) {
        keymgr_advance_expire(k, UINT64_MAX);
    }
    REQUIRE(!k->broken, ERR_IO);
    return append(k, f);
}

void keymgr_advance_expire(struct keymgr *k, uint64_t now_ms)
{
    if (k->advance.on_disk && now_ms >= k->advance.until_ms && !k->broken) {
        (void)append(k, keymgr_floor_find(&k->state, k->advance.keyring_id));
    }
}

static void deauthorize(struct keymgr *k)
{
    k->authorized = false;
    bytes_wipe(k->cuk, sizeof k->cuk);
    smk_set_wipe(&k->set);
    bytes_wipe(k->opener, sizeof k->opener);
    bytes_wipe(k->lk_pub, sizeof k->lk_pub);
    bytes_wipe(k->smk_id, sizeof k->smk_id);
    bytes_wipe(&k->rotation, sizeof k->rotation);
    k->login_key_s = 0;
    k->list_version = 0;
}

static void drop_approvals(struct keymgr *k)
{
    secret_drop(&k->drafts);
    for (unsigned i = 0; i < LIMIT_APPROVAL_GRANTS; i++) {
        buf_drop(&k->approved[i].ids);
    }
}

static void end_logins(struct keymgr *k)
{
    keymgr_handles_clear(k->handles);
    keymgr_grants_clear(k->grants);
    keymgr_annexes_clear(k);
    drop_approvals(k);
    keymgr_proofs_clear(k->proofs);
}

void keymgr_seal(struct keymgr *k)
{
    deauthorize(k);
    k->unsealed_by_key = false;
    end_logins(k);
    keymgr_runs_clear(&k->runs);
}

static enum err derive_own_keys(struct keymgr *k)
{
    TRY(ed25519_public(k->state.id_private, k->id_pub));
    /* Breaking Ed25519 yields the scalar, which is a hash of this seed, but not the seed. */
    TRY(crypt_hk(bytes_of(k->state.id_private, sizeof k->state.id_private), bytes_of(NULL, 0),
                 "core-kem", bytes_of(k->state.core_id, ID_SIZE), k->kem_seed, sizeof k->kem_seed));
    return x25519_public(k->state.ak_private, k->ak_pub);
}

static enum err reset(struct keymgr *k, bool keep_policies, enum core_erasure cause)
{
    uint64_t now_s;
    if (keep_policies) {
        now_s = keymgr_now_s(k);
    } else {
        now_s = clock_wall_s(k->clock);
    }
    const struct policy_set policies = k->state.policy;
    /* A failing audit log does not prevent the erasure. The next key manager begins the new log. */
    k->broken = k->broken || keymgr_events_end(k) != ERR_OK;
    keymgr_seal(k);
    bytes_wipe(k->challenge, sizeof k->challenge);
    keymgr_floors_clear(&k->state.floors);
    bytes_wipe(&k->state, sizeof k->state);
    k->state.erasure = (uint8_t)cause;
    k->state.erased_s = now_s;
    policy_set_initial(POLICY_OF_HSM, &k->state.policy);
    if (keep_policies) {
        k->state.policy = policies;
    }
    k->wipe_count++;
    keymgr_time_begin(k, now_s);
    TRY(crypt_random(k->state.core_id, ID_SIZE));
    TRY(crypt_random(k->state.id_private, sizeof k->state.id_private));
    TRY(crypt_random(k->state.ak_private, sizeof k->state.ak_private));
    TRY(derive_own_keys(k));
    TRY(keymgr_store(k));
    if (k->broken) {
        return ERR_OK;
    }
    return keymgr_events_begin(k);
}

enum err keymgr_reset(struct keymgr *k, bool keep_policies)
{
    return reset(k, keep_policies, CORE_ERASURE_NONE);
}

enum err keymgr_erase(struct keymgr *k, enum core_erasure cause)
{
    return reset(k, true, cause);
}

/* The results of comparisons in progress are discarded (login/job.c), so those attempts do not
 * count. */
static void drop_attempts(struct keymgr_state *s)
{
    for (unsigned role = 1; role < sizeof s->failures; role++) {
        const bool of_cluster = role == RECORD_PO || role == RECORD_CO;
        uint8_t attempts;
        if (s->in_flight[role] < s->failures[role]) {
            attempts = s->in_flight[role];
        } else {
            attempts = s->failures[role];
        }
        s->failures[role] = of_cluster ? 0 : (uint8_t)(s->failures[role] - attempts);
        if (of_cluster) {
            s->wait_until[role] = 0;
        }
        s->in_flight[role] = 0;
    }
}

void keymgr_drop_keys(struct keymgr *k)
{
    ped_sweep(k, UINT64_MAX);
    keymgr_seal(k);
    k->wipe_count++;
}

bool keymgr_is_tampered(const struct keymgr *k)
{
    const struct bytes event = keymgr_section_get(&k->state, KEYMGR_SECTION_TAMPER);
    return event.size != 0 && event.data[0] != 0;
}

enum err keymgr_leave(struct keymgr *k)
{
    struct keymgr_state *s = &k->state;
    keymgr_seal(k);
    bytes_wipe(s->cluster_id, sizeof s->cluster_id);
    bytes_wipe(s->domain_id, sizeof s->domain_id);
    bytes_wipe(s->dk, sizeof s->dk);
    bytes_wipe(s->membership, sizeof s->membership);
    bytes_wipe(s->set, sizeof s->set);
    bytes_wipe(s->renew_for, sizeof s->renew_for);
    record_wipe(&s->cluster_record);
    bytes_wipe(s->invite, sizeof s->invite);
    keymgr_floors_clear(&s->floors);
    keymgr_sections_leave(s);
    s->membership_size = 0;
    s->lk_version = 0;
    s->state = CORE_INITIALISED;
    drop_attempts(s);
    k->wipe_count++;
    TRY(keymgr_store(k));
    return keymgr_events_leave(k);
}

/* Until when envelopes for an earlier login key may arrive, if `set` replaces the current keys. */
static uint64_t in_flight_until(const struct keymgr *k, const struct smk_set *set)
{
    const bool new_login_key =
        k->authorized &&
        !secret_equal(bytes_of(set->lk_private, CRYPT_KEY), bytes_of(k->set.lk_private, CRYPT_KEY));
    if (new_login_key) {
        return clock_boot_ms(k->clock) + LIMIT_REQUEST_MS;
    }
    return k->rotation.in_flight_ms;
}

enum err keymgr_authorize(struct keymgr *k, const uint8_t cuk[CRYPT_KEY], const struct smk_set *set)
{
    const uint64_t in_flight_ms = in_flight_until(k, set);
    deauthorize(k);
    REQUIRE(!keymgr_is_tampered(k), ERR_TAMPERED);
    k->rotation.in_flight_ms = in_flight_ms;
    memcpy(k->cuk, cuk, CRYPT_KEY);
    k->set = *set;
    TRY(smk_id(set->primary, k->smk_id));
    TRY(x25519_public(set->lk_private, k->lk_pub));
    for (unsigned use = 0; use < SMK_USES; use++) {
        TRY(smk_opener_make(set, (enum smk_use)use, k->state.cluster_id, &k->opener[use]));
    }
    /* The previous SMK opens only keyring records, so its holder cannot add members or officers. */
    for (unsigned use = 0; use < SMK_USES && smk_set_phase(set) == ROLLOVER_RESEAL; use++) {
        k->opener[use].count = use == SMK_RECORD ? 2 : 1;
    }
    k->authorized = true;
#ifdef RINGKEEP_TEST_HOOKS
    memcpy(k->marker, marker, KEYMGR_MARKER);
#endif
    return ERR_OK;
}

enum err keymgr_renew_set(struct keymgr *k, const uint8_t cuk[CRYPT_KEY], struct smk_set *set)
{
    uint8_t sealed[SMK_SET_SEALED];
    TRY(crypt_random(set->tk, CRYPT_KEY));
    TRY(smk_set_seal(set, cuk, k->state.cluster_id, sealed));
    memcpy(k->state.set, sealed, sizeof sealed);
    if (set->lk_version > k->state.lk_version) {
        k->state.lk_version = set->lk_version;
    }
    const uint64_t in_flight_ms = in_flight_until(k, set);
    const bool unsealed_by_key = k->unsealed_by_key;
    keymgr_seal(k);
    k->unsealed_by_key = unsealed_by_key;
    k->rotation.in_flight_ms = in_flight_ms;
    TRY(keymgr_store(k));
    keymgr_note(k, "authorize", "new ticket key: all earlier logins are revoked", ERR_OK);
    return ERR_OK;
}

enum err keymgr_become_member(struct keymgr *k, const struct keymgr_membership *m)
{
    struct keymgr_state *s = &k->state;
    uint8_t sealed[SMK_SET_SEALED];
    if (k->authorized && !keymgr_ticket_key_continues(k, m->set)) {
        end_logins(k); /* another member has replaced the ticket key */
    }
    if (k->authorized) {
        TRY(keymgr_shares_follow(k, m->set));
    }
    TRY(smk_set_seal(m->set, m->cuk, m->cluster_id, sealed));
    if (!id_equal(m->cluster_record->kk_id, s->cluster_record.kk_id)) {
        TRY(unseal_slots_follow(s, m->cuk));
    }
    cluster_auditor_inherit(k, &m->cluster_record->annex, m->from_backup);
    audit_encryption_inherit(k, &m->cluster_record->annex);
    s->state = CORE_MEMBER;
    s->erasure = CORE_ERASURE_NONE;
    memmove(s->cluster_id, m->cluster_id, ID_SIZE);
    memmove(s->domain_id, m->domain_id, ID_SIZE);
    memmove(s->dk, m->dk, sizeof s->dk);
    memcpy(s->set, sealed, sizeof sealed);
    memmove(&s->cluster_record, m->cluster_record, sizeof s->cluster_record);
    s->membership_size = m->membership.size;
    memcpy(s->membership, m->membership.data, m->membership.size);
    if (m->set->lk_version > s->lk_version) {
        s->lk_version = m->set->lk_version;
    }
    TRY(keymgr_store(k));
    return keymgr_authorize(k, m->cuk, m->set);
}

/* -- opening and closing -- */

enum err keymgr_memory_open(struct keymgr *k)
{
    TRY(keymgr_handles_open(&k->handles));
    TRY(keymgr_grants_open(&k->grants));
    TRY(keymgr_proofs_open(&k->proofs));
    k->started_s = clock_wall_s(k->clock);
    const enum err e = keymgr_slots_load(&k->slots, &k->state);
    if (e == ERR_NOTFOUND) {
        return keymgr_reset(k, false);
    }
    TRY(e);
    if (!k->slots.mirrored) {
        TRY(keymgr_slots_store(&k->slots, &k->state));
    }
    const uint64_t last_alive_s = k->state.latest_s;
    keymgr_time_begin(k, k->state.latest_s);
    k->started_s = keymgr_now_s(k);
    ped_started(k, last_alive_s);
    return derive_own_keys(k);
}

void keymgr_memory_close(struct keymgr *k)
{
    keymgr_advance_expire(k, UINT64_MAX);
    ped_sweep(k, UINT64_MAX);
    keymgr_events_close(k);
    keymgr_handles_close(k->handles);
    keymgr_grants_close(k->grants);
    keymgr_annexes_clear(k);
    drop_approvals(k);
    keymgr_proofs_close(k->proofs);
    keymgr_floors_clear(&k->state.floors);
    struct secret memory = k->memory;
    secret_drop(&memory);
}
