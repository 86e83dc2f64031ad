/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the drafts of guarded operations, verifies approvers' signatures, and spends approvals. */
#include "hsm-sim/core/quorum/quorum.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/codec.h"
#include "base/crypt/sshsig.h"
#include "hsm-sim/core/quorum/spent.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"
#include "proto/account.h"

struct draft {
    uint64_t number; /* random; 0 if the entry is free */
    uint64_t owner;  /* the client whose quota this counts against */
    uint64_t used_ms;
    struct approval_target target;
    struct approval_rule rule;
    struct approval_text subject;
    /* Set once enough signatures have been presented. */
    uint32_t approved_by; /* a bit for each approver */
    uint64_t until_ms;
    uint8_t stamp[APPROVAL_STAMP];
    char id[APPROVAL_ID_TEXT];
};

/* -- rules -- */

struct bytes approval_rules(const struct keymgr *k)
{
    return annex_get(&k->state.cluster_record.annex, ANNEX_APPROVAL);
}

bool approval_names_keyring(const struct keymgr *k,
                            unsigned operation,
                            const uint8_t keyring_id[ID_SIZE])
{
    struct approval_rule rule;
    for (struct bytes list = approval_rules(k); list.size > 0;) {
        if (approval_rule_next(&list, &rule) != ERR_OK ||
            ((operation == 0 || rule.target.operation == operation) &&
             id_equal(rule.target.keyring_id, keyring_id))) {
            return true;
        }
    }
    return false;
}

static bool covers(const struct keymgr *k, uint8_t operation, const uint8_t keyring_id[ID_SIZE])
{
    struct approval_target target = { .operation = operation };
    struct approval_rule rule;
    memcpy(target.keyring_id, keyring_id, ID_SIZE);
    return approval_rule_find(approval_rules(k), &target, &rule) != ERR_NOTFOUND;
}

uint32_t approval_worker_bits(const struct keymgr *k, const uint8_t keyring_id[ID_SIZE])
{
    const bool transfers =
        covers(k, APPROVAL_EXTRACT, keyring_id) || covers(k, APPROVAL_CLONE, keyring_id);
    return (approval_names_keyring(k, APPROVAL_KEY, keyring_id) ? ANNEX_BIT(ANNEX_APPROVAL) : 0) |
           (transfers ? APPROVAL_GUARDS_TRANSFERS : 0);
}

/* -- drafts -- */

static struct draft *find_draft(const struct keymgr *k, uint64_t number)
{
    struct draft *all = (void *)k->drafts.data;
    for (unsigned i = 0; all != NULL && number != 0 && i < LIMIT_APPROVAL_DRAFTS; i++) {
        if (all[i].number == number) {
            return &all[i];
        }
    }
    return NULL;
}

/* Finds or creates the subject's draft. A new draft evicts the oldest one, or the owner's oldest if
 * the owner has reached its quota. */
static enum err use_draft(struct keymgr *k,
                          uint64_t owner,
                          const struct approval_text *subject,
                          struct draft **out)
{
    if (k->drafts.data == NULL) {
        TRY(secret_alloc(&k->drafts, LIMIT_APPROVAL_DRAFTS * sizeof(struct draft)));
    }
    struct draft *all = (void *)k->drafts.data, *oldest = all, *own = all;
    unsigned owned = 0;
    for (struct draft *d = all; d < all + LIMIT_APPROVAL_DRAFTS; d++) {
        if (bytes_equal(approval_text_bytes(&d->subject), approval_text_bytes(subject))) {
            *out = d;
            return ERR_OK;
        }
        if (d->used_ms < oldest->used_ms) {
            oldest = d;
        }
        if (d->number != 0 && d->owner == owner) {
            if (owned == 0 || d->used_ms < own->used_ms) {
                own = d;
            }
            owned++;
        }
    }
    uint64_t number = 0;
    TRY(crypt_random(&number, sizeof number));
    *out = owned >= LIMIT_APPROVAL_DRAFTS / LIMIT_CLIENT_SHARE ? own : oldest;
    **out = (struct draft){ .number = number | 1, .owner = owner, .subject = *subject };
    return ERR_OK;
}

/* -- the text -- */

static void write_subject(const struct keymgr_call *call,
                          const struct approval_target *target,
                          const struct approval_rule *rule,
                          struct approval_text *t)
{
    const struct audit_record *caller = &call->act->record;
    const size_t account = strnlen((const char *)caller->account, LIMIT_ACCOUNT);
    const bool named = rule->key_name[0] != '\0';
    if (named) {
        approval_text_quoted(t, "Guarded name", bytes_of_text(rule->key_name));
    }
    if (approval_id_is_set(target->object_id) &&
        !(named && approval_same_target(target, &rule->target))) {
        approval_text_hex(t, "Key", bytes_of(target->object_id, ID_SIZE));
    }
    if (approval_id_is_set(target->keyring_id)) {
        approval_text_hex(t, "Keyring", bytes_of(target->keyring_id, ID_SIZE));
    }
    approval_text_hex(t, "Cluster", bytes_of(call->k->state.cluster_id, ID_SIZE));
    approval_text_line(t, "Role: %s", role_name(caller->role));
    if (!bytes_all_zero(bytes_of(caller->client, sizeof caller->client))) {
        approval_text_hex(t, "Client", bytes_of(caller->client, sizeof caller->client));
    } else if (account > 0) {
        approval_text_quoted(t, "Account", bytes_of(caller->account, account));
    }
    approval_text_line(t, "Rule: %s, %u of %u, version %" PRIu64,
                       approval_operation_name(rule->target.operation), rule->need, rule->count,
                       rule->version);
    approval_text_approvers(t, "Approver", rule);
}

static enum err write_request(const struct keymgr *k,
                              const struct draft *d,
                              const uint8_t stamp[APPROVAL_STAMP],
                              struct approval_text *t)
{
    char expires[24];
    audit_time_text(approval_created_s(stamp) + d->rule.life_s, expires);
    approval_text_line(t, "Ringkeep approval request, format 1");
    approval_text_add(t, approval_text_bytes(&d->subject));
    approval_text_hex(t, "Core", bytes_of(k->state.core_id, ID_SIZE));
    approval_text_line(t, "Expires: %s", expires);
    approval_text_hex(t, "Nonce", bytes_of(stamp, APPROVAL_STAMP));
    REQUIRE(!t->overflowed, ERR_TOO_LARGE);
    return ERR_OK;
}

/* -- checking and spending -- */

static enum err check_stamp(struct keymgr *k,
                            const struct draft *d,
                            const uint8_t stamp[APPROVAL_STAMP])
{
    const uint64_t now_s = keymgr_now_s(k), created_s = approval_created_s(stamp);
    if (created_s > now_s + KEYMGR_CLOCK_BACK_S || now_s >= created_s + d->rule.life_s) {
        return ERR_APPROVAL_EXPIRED;
    }
    REQUIRE(!approval_spent_has(&k->state, stamp), ERR_APPROVAL_USED);
    return ERR_OK;
}

static bool is_approved(struct keymgr *k, const struct draft *d)
{
    return d->approved_by != 0 && clock_boot_ms(k->clock) < d->until_ms &&
           check_stamp(k, d, d->stamp) == ERR_OK;
}

enum err approval_check(struct keymgr_call *call,
                        const struct approval_target *target,
                        const struct approval_text *details,
                        uint64_t *draft)
{
    struct keymgr *k = call->k;
    struct approval_rule rule;
    struct draft *d = NULL;
    *draft = 0;
    const enum err e = approval_rule_find(approval_rules(k), target, &rule);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    struct approval_text subject = *details;
    write_subject(call, target, &rule, &subject);
    if (subject.overflowed) {
        return ERR_TOO_LARGE;
    }
    TRY(use_draft(k, get_u64(call->act->record.client), &subject, &d));
    d->used_ms = clock_boot_ms(k->clock) + 1; /* never 0, so free entries are evicted first */
    d->target = *target;
    d->rule = rule;
    *draft = k->denial = d->number;
    if (!is_approved(k, d)) {
        return ERR_APPROVAL;
    }
    k->denial = 0;
    return ERR_OK;
}

enum err approval_audit(struct keymgr_call *call,
                        const struct approval_target *target,
                        const char *what,
                        const char *note)
{
    struct audit_record r = call->act->record;
    if (call->k->acts.log == NULL) {
        return ERR_OK;
    }
    r.class = AUDIT_MANAGE;
    r.what = what;
    r.time_s = keymgr_now_s(call->k);
    r.note_size = strnlen(note, sizeof r.note);
    memcpy(r.note, note, r.note_size);
    memcpy(r.keyring, target->keyring_id, ID_SIZE);
    memcpy(r.object, target->object_id, ID_SIZE);
    return keymgr_events_add(call->k, &r);
}

enum err approval_spend(struct keymgr_call *call, uint64_t draft)
{
    struct keymgr *k = call->k;
    struct draft *d = find_draft(k, draft);
    char note[LIMIT_AUDIT_TEXT], key[ACCOUNT_KEY_TEXT];
    if (d == NULL || !is_approved(k, d)) {
        return ERR_APPROVAL_USED;
    }
    /* A full audit log must not block HSM policy changes, because they can lift that block. */
    if (d->target.operation != APPROVAL_HSM_POLICY) {
        TRY(keymgr_act_may(k, AUDIT_MANAGE));
    }
    approval_spent_add(&k->state, d->stamp);
    TRY(keymgr_store(k));
    for (unsigned i = 0; i < d->rule.count; i++) {
        const struct approver *a = &d->rule.approver[i];
        (void)snprintf(note, sizeof note, "%.32s request %s approved by %.32s %s",
                       approval_operation_name(d->target.operation), d->id, a->name,
                       account_key_text(ACCOUNT_SSH, a->key, key));
        if ((d->approved_by >> i & 1u) != 0) {
            TRY(approval_audit(call, &d->target, "approval used", note));
        }
    }
    if (k->acts.log == NULL) {
        return ERR_OK;
    }
    return keymgr_events_commit(k);
}

enum err approval_require(struct keymgr_call *call,
                          const struct approval_target *target,
                          const struct approval_text *details)
{
    uint64_t draft = 0;
    TRY(approval_check(call, target, details, &draft));
    if (draft == 0) {
        return ERR_OK;
    }
    return approval_spend(call, draft);
}

/* -- requests from the daemon -- */

enum err keymgr_approval_request(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct draft *d = find_draft(call->k, call->request->number);
    struct approval_text text = { 0 };
    uint8_t stamp[APPROVAL_STAMP], rule[LIMIT_APPROVAL_RULE];
    if (d == NULL) {
        return ERR_BUSY; /* the draft was evicted; repeating the operation creates a new one */
    }
    struct byte_writer w = writer_of(stamp, sizeof stamp);
    const size_t nonce_size = sizeof stamp - sizeof(uint64_t);
    TRY(crypt_random(write_reserve(&w, nonce_size), nonce_size));
    write_u64(&w, keymgr_now_s(call->k));
    TRY(write_request(call->k, d, stamp, &text));
    const struct bytes subject = approval_text_bytes(&d->subject);
    digest_sha256(&subject, 1, keymgr_out_space(out, DIGEST_SIZE));
    keymgr_out_put(out, text.data, text.size);
    keymgr_out_put(out, stamp, sizeof stamp);
    keymgr_out_put(out, rule, approval_rule_encode(&d->rule, rule));
    return ERR_OK;
}

/* Sets a bit for each approver who signed. Skips bad signatures, which must not block a quorum. */
static enum err find_approvers(const struct approval_rule *rule,
                               struct bytes text,
                               struct bytes list,
                               uint32_t *out)
{
    struct byte_reader in = reader_of(list);
    for (unsigned n = 0; in.left > 0; n++) {
        uint8_t signer[DIGEST_SIZE];
        const struct bytes signature = read_span(&in, read_u16(&in));
        REQUIRE(n < LIMIT_APPROVERS && !in.bad, ERR_MALFORMED);
        if (sshsig_verify(signature, APPROVAL_APPROVE, text, signer) == ERR_OK) {
            const unsigned i = approval_rule_approver(rule, signer);
            if (i < rule->count) {
                *out |= UINT32_C(1) << i;
            }
        }
    }
    return ERR_OK;
}

enum err keymgr_approval_present(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct core_request *q = call->request;
    const uint8_t *stamp = q->section[CORE_IN(APPROVAL_PRESENT, stamp)].data;
    struct draft *d = find_draft(k, q->number);
    struct approval_text text = { 0 };
    uint32_t approved_by = 0;
    (void)out;
    TRY(keymgr_section(q, CORE_IN(APPROVAL_PRESENT, stamp), APPROVAL_STAMP));
    if (d == NULL) {
        return ERR_BUSY;
    }
    TRY(check_stamp(k, d, stamp));
    TRY(write_request(k, d, stamp, &text));
    TRY(find_approvers(&d->rule, approval_text_bytes(&text),
                       q->section[CORE_IN(APPROVAL_PRESENT, signatures)], &approved_by));
    if (__builtin_popcount(approved_by) < d->rule.need) {
        return ERR_APPROVAL_INVALID;
    }
    d->approved_by = approved_by;
    d->until_ms = clock_boot_ms(k->clock) + LIMIT_APPROVAL_READY_MS;
    memcpy(d->stamp, stamp, APPROVAL_STAMP);
    (void)approval_id(approval_text_bytes(&text), d->id);
    return ERR_OK;
}
