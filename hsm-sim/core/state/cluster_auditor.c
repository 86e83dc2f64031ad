/* SPDX-License-Identifier: Apache-2.0 */
/* Issues and applies the setting that names the cluster's Auditor
 * (docs/internals/audit-format.md).
 *
 * It is the annex section AUDITOR, in the notation of docs/internals/formats.md:
 *
 *   public key 32, u64 serial, u64 time of the first password, id that the row is bound to 16,
 *   password row 112, wrapped key 32, auditor tag 32, u32 classes, u64 their generation,
 *   SHA-256 of the encryption setting, signature 64
 *   wrapped key = Ed25519 private key XOR HK(scrypt of the row, "", "auditor-wrap", public key, 32)
 *   auditor tag = HK(auditor key, "", "auditor-tag", public key, 32)
 *
 * The signature covers all bytes before it. A core accepts its first such setting if it has no
 * Auditor, is joining, or can verify the tag. From then on it requires the same public key and a
 * serial that is not lower. The key survives password changes, so a core may miss several. */
#include "hsm-sim/core/state/cluster_auditor.h"

#include <stddef.h>
#include <string.h>

#include "base/wipe.h"
#include "hsm-sim/core/state/answer.h"
#include "hsm-sim/core/state/audit_encryption.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"

/* The sections of the annex and of the core's state. The structs are their encodings. */
struct setting {
    uint8_t public_key[32], serial[8], since[8];
    uint8_t row_owner[ID_SIZE], row[RECORD_ROW], wrapped_key[CRYPT_KEY], auditor_tag[32];
    uint8_t classes[4], generation[8], encryption[DIGEST_SIZE];
    uint8_t signature[64];
};
enum arrival { SETTLED, ENTERING, KEPT_AT_RESTORE };
struct choice {
    struct setting accepted; /* zeros if there is none */
    uint8_t seen[ID_SIZE];   /* the start of the last signature that was accepted or refused */
    uint8_t arrival;         /* enum arrival */
};
_Static_assert(sizeof(struct setting) == 348 && sizeof(struct choice) == 365, "stored formats");

static const struct setting *setting_of(const struct annex *a)
{
    const struct bytes b = annex_get(a, ANNEX_AUDITOR);
    if (b.size != sizeof(struct setting)) {
        return NULL;
    }
    return (const void *)b.data;
}

static const struct choice *choice_of(const struct keymgr *k)
{
    static const struct choice none;
    const struct bytes b = keymgr_section_get(&k->state, KEYMGR_SECTION_AUDITOR);
    if (b.size != sizeof none) {
        return &none;
    }
    return (const void *)b.data;
}

static void set_choice(struct keymgr *k, const struct choice *c)
{
    keymgr_section_set(&k->state, KEYMGR_SECTION_AUDITOR, bytes_of(c, sizeof *c));
}

static struct bytes signed_part(const struct setting *s)
{
    return bytes_of(s, offsetof(struct setting, signature));
}

static bool has_row_of(const struct keymgr *k, const struct setting *s)
{
    uint8_t row[RECORD_ROW];
    record_row_encode(&k->state.auditor, row);
    return memory_equal(row, s->row, sizeof row);
}

static enum err make_tag(const uint8_t *auditor_key, const struct setting *s, uint8_t out[32])
{
    return crypt_hk(bytes_of(auditor_key, CRYPT_KEY), bytes_of(NULL, 0), "auditor-tag",
                    bytes_of(s->public_key, sizeof s->public_key), out, 32);
}

static bool has_password_of(const struct keymgr *k, const struct setting *s)
{
    const uint8_t *key = audit_log_shared(k->acts.log)->auditor_key;
    uint8_t tag[32];
    return !bytes_all_zero(bytes_of(key, CRYPT_KEY)) && make_tag(key, s, tag) == ERR_OK &&
           secret_equal(bytes_of(tag, sizeof tag), bytes_of(s->auditor_tag, sizeof tag));
}

static void hash_encryption(const struct annex *a, uint8_t out[DIGEST_SIZE])
{
    const struct bytes setting = annex_get(a, ANNEX_AUDIT_ENCRYPTION);
    digest_sha256(&setting, 1, out);
}

bool cluster_auditor_is_own(const struct keymgr *k)
{
    const struct setting *s = setting_of(&k->state.cluster_record.annex);
    return s != NULL && memory_equal(s, &choice_of(k)->accepted, sizeof *s) && has_row_of(k, s);
}

const uint8_t *cluster_auditor_row_owner(const struct keymgr *k)
{
    const uint8_t *owner = choice_of(k)->accepted.row_owner;
    return bytes_all_zero(bytes_of(owner, ID_SIZE)) ? k->state.core_id : owner;
}

bool cluster_auditor_chose_encryption(const struct keymgr *k)
{
    uint8_t hash[DIGEST_SIZE];
    hash_encryption(&k->state.cluster_record.annex, hash);
    return cluster_auditor_is_own(k) &&
           memory_equal(hash, choice_of(k)->accepted.encryption, sizeof hash);
}

/* -- applying -- */

static bool is_newcomer(const struct keymgr *k)
{
    return k->state.auditor.role == 0 || choice_of(k)->arrival == ENTERING;
}

static bool follows_key_of(const struct keymgr *k, const struct setting *s)
{
    const struct setting *last = &choice_of(k)->accepted;
    return has_row_of(k, last) && keymgr_same_key(last->public_key, s->public_key);
}

static bool is_acceptable(const struct keymgr *k, const struct setting *s, struct record_row *row)
{
    const struct setting *last = &choice_of(k)->accepted;
    if (ed25519_verify(s->public_key, signed_part(s), s->signature) != ERR_OK ||
        record_row_decode(s->row, row) != ERR_OK || row->role != RECORD_AUDITOR) {
        return false;
    }
    if (is_newcomer(k)) {
        return true;
    }
    if (has_row_of(k, last)) { /* cores store the auditor key, so a tag is not enough here */
        return follows_key_of(k, s) && get_u64(s->serial) >= get_u64(last->serial);
    }
    return has_password_of(k, s);
}

/* A new password must not undo a choice of classes that was made for this core alone. */
static bool brings_classes(const struct keymgr *k, const struct setting *s)
{
    const struct setting *last = &choice_of(k)->accepted;
    if (is_newcomer(k) || !follows_key_of(k, s)) {
        return true;
    }
    return get_u64(s->generation) != get_u64(last->generation) ||
           get_u32(s->classes) != get_u32(last->classes);
}

static enum err announce(struct keymgr *k, const struct setting *s, enum err result)
{
    char classes[AUDIT_CHOICE_TEXT];
    struct audit_record r = { .class = AUDIT_LOGMANAGE,
                              .what = has_row_of(k, s) ? "cluster's Auditor settings applied"
                                                       : "cluster's Auditor password applied",
                              .priority = AUDIT_RECOVERY,
                              .result = result,
                              .time_s = keymgr_now_s(k) };
    audit_choice_text(audit_log_classes(k->acts.log), classes);
    r.note_size = strlen(classes);
    memcpy(r.note, classes, r.note_size);
    keymgr_note(k, "audit", r.what, result);
    TRY(keymgr_events_add(k, &r));
    return keymgr_events_commit(k);
}

/* Outdates earlier class settings, and drops the key of an earlier password. */
static enum err update_log(struct keymgr *k, const struct setting *s)
{
    struct audit_shared shared = *audit_log_shared(k->acts.log);
    if (get_u64(s->generation) > shared.generation) {
        shared.generation = get_u64(s->generation);
    }
    if (!has_password_of(k, s)) {
        bytes_wipe(shared.auditor_key, sizeof shared.auditor_key);
    }
    const enum err e = audit_log_set_shared(k->acts.log, &shared);
    bytes_wipe(&shared, sizeof shared);
    return keymgr_events_written(k, e);
}

/* The record precedes the state, so a crash can repeat it but not omit it. */
static enum err adopt(struct keymgr *k, const struct setting *s, const struct record_row *row)
{
    struct choice c = { .accepted = *s };
    if (brings_classes(k, s)) {
        audit_log_set_classes(k->acts.log, get_u32(s->classes) & AUDIT_CHOICES);
        audit_log_add_defaults(k->acts.log, get_u64(s->generation));
    }
    TRY(announce(k, s, ERR_OK));
    TRY(update_log(k, s));
    if (!has_row_of(k, s)) {
        k->state.auditor = *row;
        k->state.failures[RECORD_AUDITOR] = k->state.in_flight[RECORD_AUDITOR];
        k->state.wait_until[RECORD_AUDITOR] = 0;
        keymgr_handles_end_admin(k->handles, ROLES_AUDITOR);
    }
    memcpy(c.seen, s->signature, sizeof c.seen);
    set_choice(k, &c);
    TRY(keymgr_store(k));
    return audit_encryption_reconsider(k);
}

void cluster_auditor_inherit(struct keymgr *k, const struct annex *of_cluster, bool from_backup)
{
    struct choice c = *choice_of(k);
    const bool has_setting = setting_of(of_cluster) != NULL;
    if (k->state.state >= CORE_MEMBER || (!has_setting && c.arrival == SETTLED)) {
        return;
    }
    c.arrival = SETTLED;
    if (has_setting) {
        c.arrival = from_backup ? KEPT_AT_RESTORE : ENTERING;
    }
    memset(c.seen, 0, sizeof c.seen);
    set_choice(k, &c);
}

enum err cluster_auditor_follow(struct keymgr *k)
{
    const struct setting *s = setting_of(&k->state.cluster_record.annex);
    struct record_row row;
    if (k->acts.log == NULL || k->broken || s == NULL ||
        id_equal(s->signature, choice_of(k)->seen)) {
        return ERR_OK;
    }
    if (is_acceptable(k, s, &row)) {
        return adopt(k, s, &row);
    }
    struct choice c = *choice_of(k);
    TRY(announce(k, s, ERR_REFUSED));
    memcpy(c.seen, s->signature, sizeof c.seen);
    set_choice(k, &c);
    return keymgr_store(k);
}

enum err cluster_auditor_reconsider(struct keymgr *k)
{
    const struct setting *s = setting_of(&k->state.cluster_record.annex);
    struct record_row row;
    if (k->acts.log == NULL || s == NULL || cluster_auditor_is_own(k) ||
        !is_acceptable(k, s, &row)) {
        return ERR_OK;
    }
    return adopt(k, s, &row);
}

/* -- issuing -- */

/* Wraps or unwraps the signing key. Each row has its own salt, so no pad covers two keys. */
static enum err apply_pad(const struct setting *s,
                          const uint8_t password_key[RECORD_DK],
                          const uint8_t in[CRYPT_KEY],
                          uint8_t out[CRYPT_KEY])
{
    KEY_SCOPED(pad);
    TRY(crypt_hk(bytes_of(password_key, RECORD_DK), bytes_of(NULL, 0), "auditor-wrap",
                 bytes_of(s->public_key, sizeof s->public_key), pad, CRYPT_KEY));
    for (unsigned i = 0; i < CRYPT_KEY; i++) {
        out[i] = in[i] ^ pad[i];
    }
    return ERR_OK;
}

static enum err unwrap_key(const struct setting *s,
                           const uint8_t password_key[RECORD_DK],
                           uint8_t key[CRYPT_KEY])
{
    uint8_t public_key[32];
    TRY(apply_pad(s, password_key, s->wrapped_key, key));
    TRY(ed25519_public(key, public_key));
    REQUIRE(keymgr_same_key(public_key, s->public_key), ERR_LAGGING);
    return ERR_OK;
}

static enum err begin_setting(const struct keymgr *k,
                              const uint8_t password_key[RECORD_DK],
                              uint8_t key[CRYPT_KEY],
                              struct setting *s)
{
    const struct audit_shared *shared = audit_log_shared(k->acts.log);
    memset(s, 0, sizeof *s);
    memcpy(s->row_owner, cluster_auditor_row_owner(k), ID_SIZE);
    REQUIRE(record_row_compare(&k->state.auditor, s->row_owner, password_key) == ERR_OK,
            ERR_LAGGING);
    TRY(crypt_random(key, CRYPT_KEY));
    TRY(ed25519_public(key, s->public_key));
    record_row_encode(&k->state.auditor, s->row);
    put_u64(s->since, k->state.auditor.changed_at);
    put_u32(s->classes, audit_log_classes(k->acts.log));
    put_u64(s->generation, shared->generation);
    TRY(apply_pad(s, password_key, key, s->wrapped_key));
    return make_tag(shared->auditor_key, s, s->auditor_tag);
}

/* Anyone may create a missing Auditor, who must not take the future members from an older one. */
static bool may_issue(const struct keymgr *k, const struct setting *s)
{
    const struct setting *current = setting_of(&k->state.cluster_record.annex);
    return current == NULL || keymgr_same_key(current->public_key, s->public_key) ||
           get_u64(s->since) < get_u64(current->since) || choice_of(k)->arrival == KEPT_AT_RESTORE;
}

enum err cluster_auditor_issue(struct keymgr *k,
                               const struct cluster_auditor_change *change,
                               struct annex *of_cluster)
{
    KEY_SCOPED(key);
    struct setting s = choice_of(k)->accepted;
    if (has_row_of(k, &s)) {
        TRY(unwrap_key(&s, change->password_key, key));
    } else {
        TRY(begin_setting(k, change->password_key, key, &s));
    }
    REQUIRE(may_issue(k, &s), ERR_IDENTITY);
    put_u64(s.serial, get_u64(s.serial) + 1);
    if (change->generation != 0) {
        put_u32(s.classes, audit_log_classes(k->acts.log));
        put_u64(s.generation, change->generation);
    }
    if (change->signs_encryption) {
        hash_encryption(of_cluster, s.encryption);
    }
    if (change->row != NULL) {
        record_row_encode(change->row, s.row);
        TRY(apply_pad(&s, change->new_password_key, key, s.wrapped_key));
        TRY(make_tag(change->auditor_key, &s, s.auditor_tag));
    }
    TRY(ed25519_sign(key, signed_part(&s), s.signature));
    return annex_put(of_cluster, ANNEX_AUDITOR, bytes_of(&s, sizeof s));
}
