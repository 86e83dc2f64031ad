/* SPDX-License-Identifier: Apache-2.0 */
/* Issues and applies the cluster's audit encryption setting (docs/internals/audit-format.md).
 *
 * The setting is section 12 of the cluster record's annex, so new members and backups receive
 * it. In the notation of docs/internals/formats.md:
 *
 *   random id 16, issuing core 16, public key 32 (zeros for off), auditor tag 32
 *   auditor tag = HK(auditor key, "", "audit-encryption", the 64 bytes before it, 32)
 *
 * Each core keeps the Auditor's public key in its own state, so even a sealed member encrypts
 * its records. */
#include "hsm-sim/core/state/audit_encryption.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/cluster_auditor.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"
#include "proto/audit/cipher.h"

/* The sections of the annex and of the core's state. The structs are their encodings. */
struct setting {
    uint8_t id[ID_SIZE], issuer[ID_SIZE], public_key[32], auditor_tag[32];
};
struct choice {
    uint8_t setting_id[ID_SIZE]; /* the last setting that was applied or refused */
    uint8_t public_key[32];
    uint8_t inherited; /* the key is not known to be that of this core's Auditor */
};
_Static_assert(sizeof(struct setting) == 96 && sizeof(struct choice) == 49, "stored formats");

static const uint8_t no_key[32];

static bool is_key(const uint8_t key[32])
{
    return !bytes_all_zero(bytes_of(key, 32));
}

static const struct setting *setting_of(const struct annex *a)
{
    const struct bytes b = annex_get(a, ANNEX_AUDIT_ENCRYPTION);
    if (b.size != sizeof(struct setting)) {
        return NULL;
    }
    return (const void *)b.data;
}

static struct choice choice_of(const struct keymgr *k)
{
    const struct bytes b = keymgr_section_get(&k->state, KEYMGR_SECTION_AUDIT_ENCRYPTION);
    struct choice c = { 0 };
    if (b.size == sizeof c) {
        memcpy(&c, b.data, sizeof c);
    }
    return c;
}

static void set_choice(struct keymgr *k, const struct choice *c)
{
    keymgr_section_set(&k->state, KEYMGR_SECTION_AUDIT_ENCRYPTION, bytes_of(c, sizeof *c));
}

static enum err make_tag(const struct keymgr *k, const struct setting *s, uint8_t out[32])
{
    return crypt_hk(bytes_of(audit_log_shared(k->acts.log)->auditor_key, CRYPT_KEY),
                    bytes_of(NULL, 0), "audit-encryption",
                    bytes_of(s, offsetof(struct setting, auditor_tag)), out, 32);
}

/* Whether this core's Auditor issued the setting, here or with the same password elsewhere. */
static bool is_own(const struct keymgr *k, const struct setting *s)
{
    uint8_t tag[32];
    return id_equal(s->issuer, k->state.core_id) || cluster_auditor_chose_encryption(k) ||
           (is_key(audit_log_shared(k->acts.log)->auditor_key) && make_tag(k, s, tag) == ERR_OK &&
            memory_equal(tag, s->auditor_tag, sizeof tag));
}

/* Records a change or its refusal in the clear, so that every reader learns which key it needs,
 * and continues with the key `next`. */
static enum err announce(struct keymgr *k,
                         const struct setting *s,
                         enum err result,
                         const uint8_t next[32])
{
    char id[AUDIT_KEY_TEXT];
    struct audit_record r = { .class = AUDIT_LOGMANAGE,
                              .what = is_key(s->public_key) ? "audit encryption on"
                                                            : "audit encryption off",
                              .priority = AUDIT_RECOVERY,
                              .result = result,
                              .time_s = keymgr_now_s(k) };
    memcpy(r.object, s->issuer, ID_SIZE);
    if (is_key(s->public_key)) {
        r.note_size = (size_t)snprintf((char *)r.note, sizeof r.note, "key=%s",
                                       audit_key_text(s->public_key, id));
    }
    TRY(keymgr_events_commit(k)); /* counted refusals belong under the previous key */
    audit_log_set_recipient(k->acts.log, no_key);
    const enum err e = keymgr_events_add(k, &r);
    audit_log_set_recipient(k->acts.log, next);
    keymgr_note(k, "audit", r.what, result);
    TRY(e);
    return keymgr_events_commit(k);
}

/* The record precedes the state, so a crash can repeat it but not omit it. */
static enum err decide(struct keymgr *k, const struct setting *s)
{
    struct choice c = choice_of(k);
    const bool own = is_own(k, s), accepted = own || c.inherited != 0 || k->state.auditor.role == 0;
    const bool differs = !memory_equal(c.public_key, s->public_key, sizeof c.public_key);
    memcpy(c.setting_id, s->id, ID_SIZE);
    if (accepted) {
        memcpy(c.public_key, s->public_key, sizeof c.public_key);
        c.inherited = !own && is_key(s->public_key);
    }
    if (differs) {
        const enum err result = accepted ? ERR_OK : ERR_REFUSED;
        TRY(announce(k, s, result, c.public_key));
    }
    set_choice(k, &c);
    return keymgr_store(k);
}

void audit_encryption_resume(struct keymgr *k)
{
    const struct choice c = choice_of(k);
    audit_log_set_recipient(k->acts.log, c.public_key);
}

void audit_encryption_inherit(struct keymgr *k, const struct annex *of_cluster)
{
    if (k->state.state < CORE_MEMBER && setting_of(of_cluster) != NULL) {
        set_choice(k, &(struct choice){ .inherited = 1 });
    }
}

enum err audit_encryption_follow(struct keymgr *k)
{
    if (k->acts.log == NULL || k->broken) {
        return ERR_OK;
    }
    const struct setting *s = setting_of(&k->state.cluster_record.annex);
    const struct choice c = choice_of(k);
    if (s != NULL) {
        if (id_equal(s->id, c.setting_id)) {
            return ERR_OK;
        }
        return decide(k, s);
    }
    const bool has_left = !is_key(c.public_key) && is_key(audit_log_recipient(k->acts.log));
    return has_left ? announce(k, &(struct setting){ 0 }, ERR_OK, no_key) : ERR_OK;
}

bool audit_encryption_is_own(const struct keymgr *k)
{
    const struct setting *s = setting_of(&k->state.cluster_record.annex);
    return s != NULL && is_own(k, s);
}

enum err audit_encryption_reconsider(struct keymgr *k)
{
    const struct setting *s = setting_of(&k->state.cluster_record.annex);
    if (s != NULL && is_own(k, s)) {
        return decide(k, s);
    }
    return ERR_OK;
}

/* Once the issuer has left, as after a restore, a new Auditor must be able to take over. */
static enum err may_issue(const struct keymgr *k)
{
    const struct setting *s = setting_of(&k->state.cluster_record.annex);
    struct membership list;
    if (s == NULL || choice_of(k).inherited == 0) {
        return ERR_OK;
    }
    TRY(keymgr_state_membership(&k->state, &list));
    REQUIRE(membership_find_active(&list, s->issuer) == NULL, ERR_IDENTITY);
    return ERR_OK;
}

enum err audit_encryption_issue(struct keymgr *k,
                                const uint8_t public_key[32],
                                struct annex *of_cluster)
{
    struct setting s = { 0 };
    TRY(audit_encryption_follow(k));
    TRY(may_issue(k));
    TRY(crypt_random(s.id, sizeof s.id));
    memcpy(s.issuer, k->state.core_id, ID_SIZE);
    memcpy(s.public_key, public_key, sizeof s.public_key);
    TRY(make_tag(k, &s, s.auditor_tag));
    return annex_put(of_cluster, ANNEX_AUDIT_ENCRYPTION, bytes_of(&s, sizeof s));
}
