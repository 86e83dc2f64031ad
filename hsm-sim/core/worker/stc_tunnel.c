/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a channel's requests, checks what the daemon added to them, and seals the replies. */
#include "hsm-sim/core/worker/stc_tunnel.h"

#include <string.h>

#include "base/crypt/digest.h"
#include "base/crypt/fresh.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/internal.h"
#include "proto/inputs.h"
#include "proto/policy.h"
#include "sks/annex.h"

enum err stc_tunnel_open(struct stc_tunnel *t)
{
    t->nonce_s = UINT64_MAX;
    TRY(aead_open(&t->requests));
    return aead_open(&t->replies);
}

void stc_tunnel_close(struct stc_tunnel *t)
{
    aead_close(t->requests);
    aead_close(t->replies);
    secret_drop(&t->reply);
}

enum err worker_stc_gate(struct worker *w,
                         const struct core_command_row *row,
                         const struct core_request *r)
{
    if (r->exchange != NULL || row->roles == ROLES_ANYONE) {
        return ERR_OK;
    }
    const struct session_keys *k = worker_keys_known(w, r->handle);
    if (k == NULL) {
        return ERR_LOGIN_REQUIRED;
    }
    const struct keymgr_keys *info = &k->session_info;
    const struct stc_session s = { k->channel.expires != 0, info->policies, info->role,
                                   info->client_spki };
    const enum err e = stc_gate(&s, r);
    if (e == ERR_POLICY) {
        w->denial = policy_denial(POLICY_OF_KEYRING, POLICY_FORCE_STC);
    }
    return e;
}

/* -- requests ------------------------------------------------------------------------------- */

static bool is_replayable(unsigned command)
{
    return (core_command_stc(command) & CORE_STC_REPLAYABLE) != 0;
}

static enum err spend(struct worker *w, uint64_t handle, struct stc_head head)
{
    const struct core_request q = {
        .command = CORE_STC_SPEND, .handle = handle, .mechanism = head.slot, .number = head.sequence
    };
    struct core_reply reply;
    return worker_ask(w, &q, &reply);
}

/* Closes the channel here and in the key manager. Other workers notice in LIMIT_KEY_CHECK_MS. */
static enum err close_channel(struct worker *w, struct session_keys *k)
{
    k->channel.expires = 1;
    (void)spend(w, k->handle, (struct stc_head){ 0 });
    return ERR_STC_CHANNEL;
}

/* Checks that the blob is the object that the client named. Unsealing authenticates it later. */
static enum err check_object(struct bytes wanted, struct bytes blob)
{
    struct blob_header h;
    if (blob_parse(blob, &h) != ERR_OK || (h.kind != BLOB_TOKEN && h.kind != BLOB_PUBLIC) ||
        !id_equal(h.object_id, wanted.data)) {
        return ERR_STC_CHANNEL;
    }
    REQUIRE(h.generation >= get_u64(wanted.data + ID_SIZE), ERR_LAGGING);
    return ERR_OK;
}

static enum err check_record(const struct session_keys *k, struct bytes record)
{
    struct blob_record_header h;
    const bool own = blob_record_parse(record, BLOB_RECORD, &h) == ERR_OK &&
                     id_equal(h.owner_id, k->session_info.keyring_id);
    REQUIRE(own, ERR_STC_CHANNEL);
    return ERR_OK;
}

/* The daemon may have appended the stored key to a session copy or to an application's blob. */
static bool is_bound(const struct stc_sections *in, unsigned i, struct bytes section)
{
    struct session_copy copy;
    if (session_copy_parse(section, &copy)) {
        return stc_is_hash_of(in, i, copy.own);
    }
    (void)container_take_stored(&section);
    return stc_is_hash_of(in, i, section);
}

static enum err take_section(const struct session_keys *k,
                             const struct stc_sections *in,
                             unsigned i,
                             struct bytes *section)
{
    switch (in->kind[i]) {
        case STC_VALUE: *section = in->value[i]; return ERR_OK;
        case STC_HASH: REQUIRE(is_bound(in, i, *section), ERR_STC_CHANNEL); return ERR_OK;
        case STC_OBJECT: return check_object(in->value[i], *section);
        case STC_RECORD: return check_record(k, *section);
        case STC_DAEMON: return ERR_OK;
        default: return ERR_STC_CHANNEL;
    }
}

/* The sections that describe the cluster's state, which the client cannot know. */
static bool is_from_store(unsigned command, unsigned section)
{
    return (command == CORE_IMPORT && section == CORE_IN(IMPORT, replaced)) ||
           (command == CORE_KEY_AUTH && section == CORE_IN(KEY_AUTH, refused)) ||
           (command == CORE_COPY && section == CORE_IN(COPY, follow)) ||
           (command == CORE_DOMAIN_RECEIVE && section == CORE_IN(DOMAIN_RECEIVE, stored));
}

static enum err take_request(const struct session_keys *k,
                             const struct stc_request *inner,
                             struct core_request *r)
{
    if (inner->head.command != r->command) {
        return ERR_STC_CHANNEL;
    }
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        if (!is_from_store(r->command, i)) {
            TRY(take_section(k, &inner->in, i, &r->section[i]));
        }
    }
    /* These commands have no mechanism, and carry a fact about the cluster in its place. */
    if (r->command != CORE_KEY_AUTH && r->command != CORE_POLICIES &&
        r->command != CORE_POLICY_KEYRING) {
        r->mechanism = inner->mechanism;
    }
    /* The daemon limits and counts the inputs that the client has announced to it. */
    const uint64_t announced = r->number;
    r->number = inner->number;
    REQUIRE(!inputs_are_in(r) || r->number == announced, ERR_STC_CHANNEL);
    if (core_sets_password(r->command)) { /* the flag is a fact about the cluster, too */
        r->number = (r->number & ~(uint64_t)KEYMGR_FAST_ROWS) | (announced & KEYMGR_FAST_ROWS);
    }
    memcpy(r->request_id, inner->request_id, ID_SIZE);
    r->sealed = bytes_of(NULL, 0);
    REQUIRE(core_command_fits(core_command_find(r->command), r), ERR_TOO_LARGE);
    return ERR_OK;
}

/* ERR_LOGIN_REQUIRED makes the client open a session, and so a channel, with its ticket. */
static enum err check_age(const struct worker *w, const struct session_keys *k)
{
    REQUIRE(worker_now_s(w, k) < k->channel.expires, ERR_LOGIN_REQUIRED);
    return ERR_OK;
}

enum err worker_stc_open(struct worker *w,
                         uint8_t *frame,
                         struct core_request *r,
                         struct stc_exchange *x)
{
    struct session_keys *k = NULL;
    struct stc_request inner;
    w->origin = r->origin;
    TRY(worker_keys_get(w, r->handle, &k));
    REQUIRE(k->channel.expires != 0, ERR_STC_CHANNEL);
    TRY(check_age(w, k));
    if (w->stc.reply.size <= 0) {
        TRY(secret_alloc(&w->stc.reply, LIMIT_RING_LARGE));
    }
    TRY(aead_key(w->stc.requests, k->channel.keys.request));
    if (stc_request_open(w->stc.requests, frame + (r->sealed.data - frame), r->sealed.size,
                         &inner) != ERR_OK) {
        return close_channel(w, k);
    }
    x->hidden = r->sealed;
    const enum err e = take_request(k, &inner, r);
    if (e == ERR_STC_CHANNEL) {
        TRY(close_channel(w, k));
    } else {
        TRY(e);
    }
    if (inner.head.sequence > LIMIT_STC_MESSAGES) {
        return ERR_LOGIN_REQUIRED;
    }
    if (!stc_window_take(&k->channel.window, inner.head.slot, inner.head.sequence)) {
        return ERR_STC_CHANNEL;
    }
    /* Approval rules count key uses, so such a keyring's requests must never be replayed. */
    const bool counted = (k->session_info.annex & ANNEX_BIT(ANNEX_APPROVAL)) != 0;
    if (!is_replayable(r->command) || counted) {
        TRY(spend(w, r->handle, inner.head));
    }
    x->head = inner.head;
    x->combined = inputs_are_in(r);
    x->shown = inner.shown;
    x->objects = inner.objects;
    memcpy(x->key, k->channel.keys.reply, sizeof x->key);
    r->exchange = x;
    return ERR_OK;
}

bool worker_stc_hides(const struct core_request *r, struct bytes part)
{
    return r != NULL && r->exchange != NULL &&
           (uintptr_t)part.data - (uintptr_t)r->exchange->hidden.data < r->exchange->hidden.size;
}

/* -- replies -------------------------------------------------------------------------------- */

/* All workers seal under a channel's one reply key, so each counts from a random nonce. A new start
 * every second keeps a restored snapshot of the machine from repeating any. */
static enum err next_nonce(struct worker *w, uint8_t *out)
{
    struct stc_tunnel *t = &w->stc;
    const uint64_t now = clock_wall_s(w->clock);
    if (now != t->nonce_s) {
        TRY(crypt_iv(t->nonce));
        t->nonce_s = now;
    }
    put_u64(t->nonce, get_u64(t->nonce) + 1);
    memcpy(out, t->nonce, AEAD_NONCE);
    return ERR_OK;
}

static enum err add_object(struct worker *w,
                           const struct blob_header *h,
                           struct bytes attributes,
                           struct answer *a)
{
    const struct stc_object o = { h->generation, h->kind != BLOB_PUBLIC, attributes };
    if (attributes.size + STC_OBJECT_OVERHEAD > a->left) {
        return ERR_TOO_LARGE;
    }
    TRY(next_nonce(w, a->at));
    TRY(stc_object_seal(w->stc.replies, h->object_id, &o, a->at));
    answer_add(a, attributes.size + STC_OBJECT_OVERHEAD);
    return ERR_OK;
}

enum err worker_stc_attributes(struct worker *w, const struct key_use *use, struct answer *a)
{
    if (use->keys->channel.expires == 0) {
        return answer_copy(a, use->opened.a);
    }
    TRY(check_age(w, use->keys));
    TRY(aead_key(w->stc.replies, use->keys->channel.keys.reply));
    return add_object(w, &use->opened.header, use->opened.a, a);
}

/* Whether to hide the error from the daemon. It must see transient errors, ended logins, failed key
 * authorizations, missing approvals and declined combined requests, because it acts on them. */
static bool is_private_error(const struct stc_exchange *x, enum err e)
{
    const unsigned command = x->head.command;
    if (x->combined && inputs_return_singly(e)) {
        return false;
    }
    if (e == ERR_KEY_DISABLED || e == ERR_KEY_PROTECTED) {
        return false; /* the daemon adds its advice to these */
    }
    const struct core_command_row *row = core_command_find(command);
    return e != ERR_OK && e != ERR_APPROVAL && err_class_of(e) == ERR_CLASS_CALLER &&
           command != CORE_KEY_AUTH && row != NULL && row->runs == CORE_RUNS_WORKER;
}

/* Gives each section to the daemon (a), or only to the client (inner). */
static enum err split_reply(struct worker *w,
                            const struct stc_exchange *x,
                            const struct core_reply *reply,
                            struct answer *a,
                            struct stc_sections *inner,
                            uint8_t hash[CORE_SECTIONS][DIGEST_SIZE])
{
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        const struct bytes section = reply->section[i];
        enum err e = ERR_OK;
        if (section.size > 0 && i >= x->objects && i < 2u * x->objects) {
            struct blob_header h;
            e = blob_parse(reply->section[i - x->objects], &h);
            if (e == ERR_OK) {
                e = add_object(w, &h, section, a);
            }
        } else if (section.size > 0 && (x->shown >> i & 1) != 0) {
            digest_sha256(&section, 1, hash[i]);
            inner->kind[i] = STC_HASH;
            inner->value[i] = bytes_of(hash[i], DIGEST_SIZE);
            e = answer_copy(a, section);
        } else if (x->head.command == CORE_DESTROY_CHECK) {
            e = answer_copy(a, section); /* the destroyer is for the log */
        } else {
            inner->value[i] = section;
            answer_add(a, 0);
        }
        TRY(e);
    }
    return ERR_OK;
}

enum err worker_stc_seal(struct worker *w,
                         const struct stc_exchange *x,
                         const struct core_reply *reply,
                         struct bytes *out)
{
    uint8_t hash[CORE_SECTIONS][DIGEST_SIZE], *frame = w->stc.reply.data;
    const bool hides = is_private_error(x, reply->error);
    struct core_reply outer = { .error = hides ? ERR_STC_PRIVATE : reply->error,
                                .number = hides ? 0 : reply->number };
    struct stc_reply inner = { .error = reply->error, .number = reply->number };
    struct answer a = { .reply = &outer,
                        .at = frame + CORE_REPLY_HEAD,
                        .left = w->stc.reply.size - CORE_REPLY_HEAD };
    TRY(aead_key(w->stc.replies, x->key));
    TRY(split_reply(w, x, reply, &a, &inner.out, hash));
    outer.sealed = bytes_of(a.at, stc_reply_size(&inner));
    if (outer.sealed.size > a.left) {
        return ERR_TOO_LARGE;
    }
    TRY(next_nonce(w, a.at));
    TRY(stc_reply_seal(w->stc.replies, &x->head, &inner, a.at));
    core_reply_encode_head(&outer, frame);
    *out = bytes_of(frame, core_reply_size(&outer));
    return ERR_OK;
}
