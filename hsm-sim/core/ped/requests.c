/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps this core's pending quorum requests in locked memory, and collects their shares. */
#include <stdio.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/ped/internal.h"
#include "hsm-sim/core/state/share.h"
#include "proto/domain_secret.h"

static struct ped_pending *pending_at(const struct keymgr *k, unsigned i)
{
    return (void *)k->ped.pending[i].data;
}

void ped_call_begin(struct keymgr *k, const struct core_request *q)
{
    k->ped.running = q;
    k->ped.call++;
}

void ped_call_end(struct keymgr *k, enum err result)
{
    const struct core_request *q = k->ped.running;
    k->ped.running = NULL;
    if (result == ERR_OK || q == NULL || q->command >= CORE_COMMAND_NUMBERS) {
        return;
    }
    for (unsigned i = 0; i < LIMIT_PED_REQUESTS; i++) {
        struct ped_pending *p = pending_at(k, i);
        if (p != NULL && p->spent_by[q->command] == k->ped.call) {
            p->spent_by[q->command] = 0;
        }
    }
}

enum err ped_spend(const struct keymgr *k, struct ped_pending *p)
{
    uint64_t *by = &p->spent_by[k->ped.running->command];
    if (*by == 0) {
        *by = k->ped.call;
    }
    REQUIRE(*by == k->ped.call, ERR_PED_SCOPE);
    return ERR_OK;
}

/* -- opening a request -- */

void ped_question_wipe(struct ped_question *q)
{
    ped_credential_wipe(&q->credential);
}

void ped_question_begin(struct ped_question *q, unsigned role, const char *command)
{
    q->role = role;
    (void)snprintf(q->command, sizeof q->command, "%s", command);
    approval_text_line(&q->text, "Role: %s", role == PED_DOMAIN ? "domain" : role_name(role));
    approval_text_quoted(&q->text, "Command", bytes_of_text(q->command));
}

static struct ped_pending *find_subject(const struct keymgr *k,
                                        const struct ped_question *q,
                                        uint8_t subject[DIGEST_SIZE])
{
    const struct bytes part[] = { bytes_of(&q->credential, sizeof q->credential),
                                  ped_quorum_bytes(&q->quorum), approval_text_bytes(&q->text) };
    digest_sha256(part, 3, subject);
    for (unsigned i = 0; i < LIMIT_PED_REQUESTS && !q->text.overflowed; i++) {
        struct ped_pending *p = pending_at(k, i);
        if (p != NULL &&
            secret_equal(bytes_of(p->subject, DIGEST_SIZE), bytes_of(subject, DIGEST_SIZE))) {
            return p;
        }
    }
    return NULL;
}

struct ped_pending *ped_granted(struct keymgr *k, const struct ped_question *q)
{
    uint8_t subject[DIGEST_SIZE];
    struct ped_pending *p = find_subject(k, q, subject);
    if (p != NULL && p->summary.presented >= p->summary.need) {
        return p;
    }
    return NULL;
}

/* Generates a secret and splits it among the holders. The core forgets it, so enrollment completes
 * only after the holders have returned their shares in a trial login. */
static enum err deal(struct ped_quorum *q)
{
    struct dealing {
        uint8_t secret[SHAMIR_SECRET], dealer[32], domain_key[CRYPT_KEY];
        char domain[DOMAIN_SECRET_TEXT + 1];
        struct shamir_share share[LIMIT_PED_HOLDERS];
        uint8_t values[LIMIT_PED_HOLDERS * SHAMIR_SECRET];
    };
    SECRET_SCOPED memory = { 0 };
    TRY(secret_alloc(&memory, sizeof(struct dealing)));
    struct dealing *d = (void *)memory.data;
    TRY(crypt_random(d->secret, sizeof d->secret));
    TRY(crypt_random(d->dealer, sizeof d->dealer));
    if (q->role == PED_DOMAIN) {
        TRY(domain_secret_of(d->secret, d->domain));
        TRY(domain_secret_derive(bytes_of_text(d->domain), q->owner_id, d->domain_key));
    }
    TRY(shamir_split(d->secret, q->need, q->count, d->share));
    for (size_t i = 0; i < q->count; i++) {
        memcpy(d->values + i * SHAMIR_SECRET, d->share[i].y, SHAMIR_SECRET);
    }
    return ped_quorum_deal(q, d->dealer, d->values);
}

/* Returns a free slot. If none is left, the account with the most requests loses its oldest. */
static struct secret *free_slot(struct keymgr *k)
{
    struct keymgr_share share[LIMIT_PED_REQUESTS];
    for (unsigned i = 0; i < LIMIT_PED_REQUESTS; i++) {
        const struct ped_pending *p = pending_at(k, i);
        uint8_t owner[DIGEST_SIZE];
        if (p == NULL) {
            return &k->ped.pending[i];
        }
        const struct bytes account = bytes_of(p->account, sizeof p->account);
        digest_sha256(&account, 1, owner);
        share[i] = (struct keymgr_share){ get_u64(owner), p->serial };
    }
    struct secret *slot = &k->ped.pending[keymgr_share_victim(share, LIMIT_PED_REQUESTS)];
    secret_drop(slot);
    return slot;
}

static enum err write_request(const struct keymgr *k,
                              const struct ped_question *q,
                              struct ped_pending *p)
{
    struct ped_request *r = &p->request;
    struct approval_text text = q->text;
    _Static_assert(sizeof text.data <= LIMIT_PED_TEXT, "the text fits a request");
    approval_text_quoted(&text, "Member", bytes_of(k->state.label, k->state.label_size));
    approval_text_hex(&text, "Cluster", bytes_of(k->state.cluster_id, ID_SIZE));
    approval_text_quoted(&text, "Reported account",
                         bytes_of(p->account, strnlen((const char *)p->account, LIMIT_ACCOUNT)));
    approval_text_line(&text, "Quorum: %u of %u", q->quorum.need, q->quorum.count);
    if (text.overflowed) {
        return ERR_TOO_LARGE;
    }
    memcpy(r->text, text.data, text.size);
    r->quorum = q->quorum;
    if (q->trial) {
        TRY(deal(&r->quorum));
    }
    memcpy(r->head.core_id, k->state.core_id, ID_SIZE);
    memcpy(r->head.id, p->summary.id, ID_SIZE);
    TRY(crypt_random(p->answer_private, sizeof p->answer_private));
    TRY(x25519_public(p->answer_private, r->head.answer_key));
    return ped_request_sign(r, k->state.id_private);
}

enum err ped_ask(struct keymgr *k,
                 const struct ped_question *q,
                 const uint8_t account[LIMIT_ACCOUNT])
{
    SECRET_SCOPED memory = { 0 };
    TRY(secret_alloc(&memory, sizeof(struct ped_pending)));
    struct ped_pending *p = (void *)memory.data;
    if (find_subject(k, q, p->subject) != NULL) {
        return ERR_PED_PENDING;
    }
    ped_credential_prefix(&q->credential, p->summary.id);
    memcpy(p->summary.id + PED_ID_PREFIX, p->subject, ID_SIZE - PED_ID_PREFIX);
    memcpy(p->summary.command, q->command, sizeof q->command);
    memcpy(p->account, account, LIMIT_ACCOUNT);
    p->summary.role = (uint8_t)q->role;
    p->summary.need = q->quorum.need;
    p->until_ms = clock_boot_ms(k->clock) + UINT64_C(1000) * LIMIT_PED_REQUEST_S;
    p->life = k->wipe_count;
    p->serial = ++k->ped.opened;
    TRY(write_request(k, q, p));
    *free_slot(k) = secret_take(&memory);
    return ERR_PED_PENDING;
}

enum err ped_password(const struct ped_pending *p, uint8_t out[LIMIT_PASSWORD], uint8_t *size)
{
    uint8_t secret[SHAMIR_SECRET];
    enum err e = shamir_join(p->share, p->summary.need, secret);
    if (e == ERR_OK && p->request.quorum.role == PED_DOMAIN) {
        e = domain_secret_of(secret, (char *)out);
        *size = DOMAIN_SECRET_TEXT;
    } else if (e == ERR_OK) {
        *size = (uint8_t)strlen(hex_from(bytes_of(secret, sizeof secret), (char *)out));
    }
    bytes_wipe(secret, sizeof secret);
    return e;
}

enum err ped_obtain(struct keymgr *k,
                    const struct ped_question *q,
                    uint8_t out[LIMIT_PASSWORD],
                    uint8_t *size)
{
    struct ped_pending *p = ped_granted(k, q);
    if (p == NULL) {
        return ped_ask(k, q, k->ped.running->origin.account);
    }
    TRY(ped_spend(k, p));
    return ped_password(p, out, size);
}

/* -- operations; the request's id is their first section -- */

static struct ped_pending *find_id(const struct keymgr_call *call)
{
    for (unsigned i = 0; i < LIMIT_PED_REQUESTS; i++) {
        struct ped_pending *p = pending_at(call->k, i);
        if (p != NULL && bytes_equal(bytes_of(p->summary.id, ID_SIZE),
                                     call->request->section[CORE_IN(PED_SHOW, id)])) {
            return p;
        }
    }
    return NULL;
}

static struct ped_summary summarize(const struct keymgr *k, const struct ped_pending *p)
{
    const uint64_t now = clock_boot_ms(k->clock);
    struct ped_summary s = p->summary;
    put_u32(s.left_s, p->until_ms > now ? (uint32_t)((p->until_ms - now) / 1000) : 0);
    return s;
}

enum err keymgr_ped_list(struct keymgr_call *call, struct keymgr_out *out)
{
    struct ped_summary all[LIMIT_PED_REQUESTS] = { 0 };
    size_t count = 0;
    for (unsigned i = 0; i < LIMIT_PED_REQUESTS; i++) {
        const struct ped_pending *p = pending_at(call->k, i);
        if (p != NULL) {
            all[count++] = summarize(call->k, p);
        }
    }
    keymgr_out_put(out, all, count * sizeof all[0]);
    return ERR_OK;
}

enum err keymgr_ped_show(struct keymgr_call *call, struct keymgr_out *out)
{
    BUF_SCOPED encoded = { 0 };
    const struct ped_pending *p = find_id(call);
    if (p == NULL) {
        return ERR_PED_EXPIRED;
    }
    const struct ped_summary s = summarize(call->k, p);
    TRY(ped_request_encode(&p->request, &encoded));
    keymgr_out_put(out, &s, sizeof s);
    keymgr_out_put(out, encoded.data, encoded.size);
    return ERR_OK;
}

static bool is_local(const struct core_origin *o)
{
    return strncmp((const char *)o->account, "root", sizeof o->account) == 0 &&
           bytes_all_zero(bytes_of(o->address, sizeof o->address));
}

/* Verifies and stores a holder's share. The audit record names only an authenticated holder. */
static enum err take_share(struct keymgr_call *call,
                           struct ped_pending *p,
                           struct shamir_share *share)
{
    const struct ped_quorum *q = &p->request.quorum;
    struct audit_record *record = &call->act->record;
    struct ped_answer answer;
    TRY(keymgr_section(call->request, CORE_IN(PED_PRESENT, answer), sizeof answer));
    memcpy(&answer, call->request->section[CORE_IN(PED_PRESENT, answer)].data, sizeof answer);
    const unsigned at = ped_quorum_find(q, answer.holder_key);
    if (at == q->count) {
        return ERR_PED_HOLDER;
    }
    if (ped_answer_open(&p->request, p->answer_private, &answer, share->y) != ERR_OK) {
        return ERR_BAD_TAG;
    }
    record->role = p->summary.role;
    record->note_size = (size_t)snprintf((char *)record->note, sizeof record->note, "%.31s: %.63s",
                                         q->holder[at].name, p->summary.command);
    if (p->summary.mark[at] == PED_PRESENTED) {
        return ERR_EXISTS;
    }
    if (!ped_share_is_right(q, at, share->y)) {
        p->summary.mark[at] = PED_WRONG_SHARE;
        return ERR_PED_SHARE;
    }
    share->x = (uint8_t)(at + 1);
    p->summary.mark[at] = PED_PRESENTED;
    p->share[p->summary.presented++] = *share;
    return ERR_OK;
}

enum err keymgr_ped_present(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    struct shamir_share share = { 0 };
    struct ped_pending *p = find_id(call);
    if (p == NULL) {
        return ERR_PED_EXPIRED;
    }
    if (k->state.policy.value[POLICY_HSM_REMOTE_PED] == 0 && !is_local(&call->request->origin)) {
        return keymgr_deny(k, POLICY_OF_HSM, POLICY_HSM_REMOTE_PED);
    }
    const enum err e = take_share(call, p, &share);
    bytes_wipe(&share, sizeof share);
    TRY(e);
    if (p->summary.presented == p->summary.need) {
        p->until_ms = clock_boot_ms(k->clock) + UINT64_C(1000) * LIMIT_PED_REQUEST_S;
    }
    const struct ped_summary s = summarize(k, p);
    keymgr_out_put(out, &s, sizeof s);
    return ERR_OK;
}

enum err keymgr_ped_cancel(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct core_origin *by = &call->request->origin;
    struct ped_pending *p = find_id(call);
    (void)out;
    if (p == NULL) {
        return ERR_PED_EXPIRED;
    }
    if (!is_local(by) && !memory_equal(by->account, p->account, LIMIT_ACCOUNT)) {
        return ERR_IDENTITY;
    }
    p->until_ms = 0;
    ped_sweep(call->k, 0);
    return ERR_OK;
}

enum err keymgr_ped_load(struct keymgr_call *call, struct keymgr_out *out)
{
    struct ped_memory *m = &call->k->ped;
    struct ped_quorum q;
    (void)out;
    TRY(ped_quorum_decode(call->request->section[CORE_IN(PED_LOAD, quorum)], &q));
    m->loaded[m->loads++ % LIMIT_PED_LOADED] = q;
    return ERR_OK;
}
