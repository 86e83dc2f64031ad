/* SPDX-License-Identifier: Apache-2.0 */
/* Authorizes keys that need more than a login (docs/reference/objects.md): their own authorization
 * data, or the login's password again for each use. The data arrives in an envelope that only a
 * core can open. On success this core's key manager stores a 16-byte authorization for one login
 * and one key, valid for a time or for one use. */
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/core/worker/crypto_user.h"
#include "hsm-sim/core/worker/policy.h"
#include "hsm-sim/core/worker/internal.h"
#include "proto/envelope.h"
#include "proto/password.h"
#include "proto/key/locked.h"
#include "proto/key/template.h"
#include "sks/attributes.h"

/* Returns the kind of authorization that the key requires, or 0 if it requires none. */
static unsigned grant_of(const struct key_info *k)
{
    const bool each = (k->flags & SEAL_ALWAYS_AUTHENTICATE) != 0;
    if ((k->flags & SEAL_PKA_ASSIGNED) != 0) {
        if (each) {
            return KEYMGR_GRANT_KEY_ONCE;
        }
        return KEYMGR_GRANT_KEY;
    }
    return each ? KEYMGR_GRANT_LOGIN_ONCE : 0;
}

/* Computes the id under which a key's authorizations and failures are kept. For an assigned key it
 * covers the key's value too. Clients choose object ids, so another key with the same id could
 * otherwise obtain this key's authorization or reset its failure count. */
static void subject_of(const struct key_use *u, uint8_t out[DIGEST_SIZE])
{
    const struct bytes parts[] = { bytes_of(u->opened.header.object_id, ID_SIZE),
                                   u->info->material };
    if ((u->info->flags & SEAL_PKA_ASSIGNED) != 0) {
        digest_sha256(parts, 2, out);
    } else {
        memcpy(out, u->opened.header.object_id, ID_SIZE);
    }
}

static enum err ask(struct key_use *u, const struct core_request *q, struct core_reply *reply)
{
    struct core_request own = *q;
    uint8_t subject[DIGEST_SIZE];
    subject_of(u, subject);
    own.handle = u->keys->handle;
    own.section[CORE_IN(GRANT, object_id)] = bytes_of(subject, ID_SIZE);
    return worker_ask(u->worker, &own, reply);
}

static enum err use_grant(struct key_use *u, unsigned grant, struct bytes authorization)
{
    struct core_request q = { .command = CORE_GRANT_USE, .number = grant };
    struct core_reply reply;
    if (authorization.size != ID_SIZE) {
        return ERR_KEY_AUTH;
    }
    q.section[CORE_IN(GRANT_USE, authorization)] = authorization;
    return ask(u, &q, &reply);
}

enum err worker_auth_use(struct key_use *u, struct bytes authorization)
{
    const unsigned grant = grant_of(u->info);
    if (grant == 0) {
        return ERR_OK;
    }
    return use_grant(u, grant, authorization);
}

enum err worker_auth_owner(struct key_use *u, struct bytes authorization)
{
    if ((u->info->flags & SEAL_PKA_ASSIGNED) == 0) {
        return ERR_OK;
    }
    return use_grant(u, grant_of(u->info), authorization);
}

/* -- checking authorization data -- */

/* Opens the envelope with the authorization data. *out points into w->material. */
static enum err open_data(struct key_use *u,
                          const struct core_request *r,
                          unsigned purpose,
                          struct bytes *out)
{
    uint8_t list[ENVELOPE_KEY_PURPOSE];
    size_t size = 0;
    envelope_key_purpose(purpose, u->opened.header.object_id, list);
    TRY(worker_envelope_open(u->worker, r->handle, bytes_of(list, sizeof list),
                             r->section[CORE_IN(KEY_AUTH, challenge)],
                             r->section[CORE_IN(KEY_AUTH, envelope)], &size));
    *out = bytes_of(u->worker->material.data, size);
    return ERR_OK;
}

static uint64_t attempts_allowed(const struct key_use *u)
{
    return key_locked_after(u->keys->session_info.role, u->info->pka_fail_limit);
}

static enum err note_try(struct key_use *u, unsigned what, struct core_reply *reply)
{
    struct core_request q = { .command = CORE_KEY_TRY,
                              .number = what,
                              .mechanism = attempts_allowed(u) };
    return ask(u, &q, reply);
}

/* The tag depends on the key's sealed verifier, and a core reveals it only for data that it has
 * refused. So the daemon can neither guess from a tag, nor pass off a new guess as a repetition. */
static enum err make_tag(const struct key_use *u, struct bytes data, uint64_t *out)
{
    uint8_t tag[8];
    TRY(crypt_hk(data, bytes_of(u->info->pka, SEAL_PKA), "pka-refused", bytes_of(NULL, 0), tag,
                 sizeof tag));
    *out = (get_u64(tag) & CORE_WRONG_VALUE) | 1; /* 0 means no tag */
    return ERR_OK;
}

static bool lists_tag(struct bytes refused, uint64_t tag)
{
    bool found = false;
    for (size_t at = 0; at + 8 <= refused.size; at += 8) {
        found |= get_u64(refused.data + at) == tag;
    }
    return found;
}

/* Checks the data against the key's verifier. The core counts the attempt first, so the limit holds
 * even if the daemon does not log attempts in the cluster. Data that is among the `refused` tells
 * an attacker nothing new, and is not counted. *wrong is the reply's number after a mismatch,
 * or during a delay. */
static enum err compare(struct key_use *u, struct bytes data, struct bytes refused, uint64_t *wrong)
{
    PASSWORD_FORMS_SCOPED forms;
    struct core_reply reply;
    enum err e = ERR_PIN_INCORRECT;
    uint64_t tag = 0;
    password_forms(data, &forms); /* with and without a trailing newline, as one attempt */
    if (forms.count > 0) {
        TRY(make_tag(u, forms.form[0], &tag));
    }
    const bool repeated = tag != 0 && lists_tag(refused, tag);
    const unsigned begin = repeated ? KEYMGR_TRY_REPEAT : KEYMGR_TRY_BEGIN;
    const enum err admitted = note_try(u, begin, &reply);
    if (admitted == ERR_PIN_WAIT) {
        *wrong = reply.number;
    }
    TRY(admitted);
    const uint64_t spared = reply.number & CORE_WRONG_SPARED;
    for (unsigned i = 0; i < forms.count && e != ERR_OK; i++) {
        e = seal_pka_check(forms.form[i], u->info->pka);
    }
    if (e == ERR_OK) {
        return note_try(u, KEYMGR_TRY_RIGHT, &reply);
    }
    const unsigned verdict = spared != 0 ? KEYMGR_TRY_WRONG_AGAIN : KEYMGR_TRY_WRONG;
    TRY(note_try(u, verdict, &reply));
    *wrong = tag | spared;
    return e;
}

static enum err authorize(struct key_use *u, const struct core_request *r, struct answer *a)
{
    struct core_request q = { .command = CORE_GRANT, .number = grant_of(u->info) };
    struct core_reply reply;
    struct bytes data;
    enum err e;
    if ((u->info->flags & SEAL_PKA_ASSIGNED) == 0) {
        return ERR_REFUSED; /* the key has no authorization data */
    }
    const uint64_t failed_attempts = r->mechanism; /* this operation has no mechanism */
    if (failed_attempts >= attempts_allowed(u)) {
        return ERR_PIN_LOCKED;
    }
    TRY(open_data(u, r, ENVELOPE_KEY_USE, &data));
    TRY(compare(u, data, r->section[CORE_IN(KEY_AUTH, refused)], &a->reply->number));
    e = ask(u, &q, &reply);
    if (e == ERR_OK && reply.section[CORE_OUT(GRANT, authorization)].size != ID_SIZE) {
        e = ERR_PROTOCOL;
    }
    TRY(e);
    return answer_copy(a, reply.section[CORE_OUT(GRANT, authorization)]);
}

/* -- assigning -------------------------------------------------------------------------- */

static enum err may_assign(const struct key_use *u)
{
    const bool key = u->info->class == SEAL_CLASS_PRIVATE || u->info->class == SEAL_CLASS_SECRET;
    const struct worker_policy_query asked = {
        .act = WORKER_CHANGE,
        .mechanism = WORKER_NO_MECHANISM,
        .other = u->info,
    };
    /* Attempts are counted in the replicated state, which does not contain session keys. */
    if (!key || u->opened.header.kind != BLOB_TOKEN) {
        return ERR_KEY_TYPE;
    }
    /* Whoever gives a key its first authorization data takes it from everybody else. */
    REQUIRE(u->opened.header.mark != BLOB_PROTECTED || (u->info->flags & SEAL_PKA_ASSIGNED) != 0,
            ERR_KEY_PROTECTED);
    return worker_policy_check(u->keys->session_info.policies, &asked,
                               worker_now_s(u->worker, u->keys), &u->worker->denial);
}

static enum err set_data(struct key_info *k, struct bytes data)
{
    uint8_t salt[16];
    memset(k->pka, 0, sizeof k->pka);
    if (data.size == 0) {
        k->flags &= ~(uint32_t)SEAL_PKA_ASSIGNED;
        k->pka_fail_limit = 0;
        return ERR_OK;
    }
    if (data.size < LIMIT_KEY_SECRET_MIN || data.size > LIMIT_KEY_SECRET) {
        return ERR_PIN_LENGTH;
    }
    TRY(crypt_random(salt, sizeof salt));
    TRY(seal_pka_make(data, salt, k->pka));
    k->flags |= SEAL_PKA_ASSIGNED;
    k->pka_fail_limit = LIMIT_MAX_FAIL;
    return ERR_OK;
}

/* Sets or replaces the key's authorization data. Empty data makes the key unassigned again. */
static enum err assign(struct key_use *u, const struct core_request *r, struct answer *a)
{
    BUF_SCOPED changed = { 0 };
    struct bytes data;
    size_t size = 0;
    enum err e;
    TRY(crypto_user_may_write(u->keys, BLOB_TOKEN));
    TRY(worker_may_make(u->keys));
    TRY(may_assign(u));
    TRY(worker_auth_owner(u, r->section[CORE_IN(KEY_AUTH, authorization)]));
    TRY(open_data(u, r, ENVELOPE_KEY_ASSIGN, &data));
    TRY(buf_append(&changed, u->opened.a, LIMIT_BLOB));
    TRY(set_data(&u->opened.info, data));
    TRY(template_put_bool(&changed, ATTRIBUTES_ASSIGNED, data.size > 0));
    u->opened.a = buf_bytes(&changed);
    e = seal_again(&u->keys->ring, &u->opened, a->at, a->left, &size);
    REQUIRE(e != ERR_BAD_CONTENT, ERR_TEMPLATE);
    TRY(e);
    answer_add(a, size);
    return answer_copy(a, buf_bytes(&changed));
}

enum err worker_key_auth(struct worker *w, const struct core_request *r, struct answer *a)
{
    MATERIAL_SCOPED *wiped = w;
    KEY_USE_SCOPED use = { 0 };
    const bool assigning = r->number == ENVELOPE_KEY_ASSIGN;
    if (!assigning && r->number != ENVELOPE_KEY_USE) {
        return ERR_USAGE;
    }
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(KEY_AUTH, blob)], SEAL_A | SEAL_K));
    if (assigning) {
        return assign(&use, r, a);
    }
    return authorize(&use, r, a);
}
