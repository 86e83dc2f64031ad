/* SPDX-License-Identifier: Apache-2.0 */
/* Multi-part operations. The hash or CMAC state is returned as a sealed continuation, which any
 * member's core can resume. The key is checked at the start, to fail early, and again at the end,
 * which is the check that counts. Its authorization is consumed at the end. */
#include <openssl/evp.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/core/worker/policy.h"
#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/secrecy.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/continuation.h"

#define STATE_SCOPED __attribute__((cleanup(wipe_state))) struct state
_Static_assert(CONTINUATION_STATE == FASTKEY_DIGEST_STATE, "what is sealed is a state");

struct state {
    uint8_t bytes[CONTINUATION_STATE];
};
WIPE_FUNCTION(wipe_state, struct state)

static void bind(const struct session_keys *keys,
                 unsigned operation,
                 uint64_t mechanism,
                 struct continuation *out)
{
    *out = (struct continuation){ .mechanism = mechanism, .operation = (uint8_t)operation };
    memcpy(out->smk_id, keys->session_info.smk_id, ID_SIZE);
    memcpy(out->keyring_id, keys->session_info.keyring_id, ID_SIZE);
}

/* Restores the hash state from a continuation. Every failure becomes ERR_CONTINUATION. */
static enum err resume(struct worker *w,
                       const struct session_keys *keys,
                       const struct continuation *wanted,
                       size_t digest_size,
                       struct bytes sealed)
{
    STATE_SCOPED state = { { 0 } };
    enum err e = worker_keys_resume(keys, wanted, sealed, state.bytes);
    if (e == ERR_OK) {
        e = fastkey_digest_import(w->mech.digest, digest_size, state.bytes);
    }
    REQUIRE(e == ERR_OK, ERR_CONTINUATION);
    return ERR_OK;
}

static enum err seal_state(const struct session_keys *keys,
                           const struct continuation *c,
                           const struct state *state,
                           struct answer *a)
{
    if (a->left < CONTINUATION_SIZE) {
        return ERR_TOO_LARGE;
    }
    TRY(continuation_seal(keys->ck, c, state->bytes, a->at));
    answer_add(a, CONTINUATION_SIZE);
    return ERR_OK;
}

static enum err seal(struct worker *w,
                     const struct session_keys *keys,
                     const struct continuation *c,
                     struct answer *a)
{
    STATE_SCOPED state = { { 0 } };
    fastkey_digest_export(w->mech.digest, state.bytes);
    return seal_state(keys, c, &state, a);
}

void worker_part_fingerprint(const struct key_use *u, uint8_t out[ID_SIZE])
{
    const struct bytes parts[] = { bytes_of(u->opened.header.object_id, ID_SIZE),
                                   u->info->material };
    uint8_t digest[DIGEST_SIZE];
    digest_sha256(parts, 2, digest);
    memcpy(out, digest, ID_SIZE);
    bytes_wipe(digest, sizeof digest);
}

/* -- CMAC: the state is the key's fingerprint, then the prefix ---------------------- */

static enum err resume_cmac(const struct key_use *u,
                            const struct continuation *wanted,
                            struct bytes sealed)
{
    STATE_SCOPED state = { { 0 } };
    struct mech_cmac_prefix *prefix = &u->worker->mech.cmac_prefix;
    uint8_t key[ID_SIZE];
    worker_part_fingerprint(u, key);
    if (worker_keys_resume(u->keys, wanted, sealed, state.bytes) != ERR_OK ||
        !secret_equal(bytes_of(key, ID_SIZE), bytes_of(state.bytes, ID_SIZE))) {
        return ERR_CONTINUATION;
    }
    memcpy(prefix, state.bytes + ID_SIZE, sizeof *prefix);
    REQUIRE(prefix->size <= sizeof prefix->bytes, ERR_CONTINUATION);
    return ERR_OK;
}

static enum err cmac_part(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    STATE_SCOPED state = { { 0 } };
    const struct key_act act = { .op = r->number == CONTINUATION_SIGN ? MECH_SIGN : MECH_VERIFY,
                                 .mechanism = r->mechanism,
                                 .row = mech_find(r->mechanism) };
    struct continuation c;
    struct mech_call call;
    TRY(key_use_open_for(&use, w, r, act.op));
    TRY(key_use_rules(&use, &act));
    key_use_call(&use, &act, &call);
    call.data = r->section[CORE_IN(PART, data)];
    w->mech.cmac_prefix.size = 0;
    TRY(worker_part_resume(&use, &act, r->section[CORE_IN(PART, continuation)], &call));
    if (act.op == MECH_SIGN && !call.continued) {
        TRY(secrecy_check_cmac_start(&use, call.data));
    }
    TRY(mech_cmac_add(&w->mech, &call));
    worker_part_fingerprint(&use, state.bytes);
    memcpy(state.bytes + ID_SIZE, &w->mech.cmac_prefix, sizeof w->mech.cmac_prefix);
    bind(use.keys, (unsigned)r->number, r->mechanism, &c);
    memcpy(c.object_id, use.opened.header.object_id, ID_SIZE);
    return seal_state(use.keys, &c, &state, a);
}

/* -- sign, verify ------------------------------------------------------------------ */

static unsigned operation_of(enum mech_op op)
{
    switch (op) {
        case MECH_SIGN: return CONTINUATION_SIGN;
        case MECH_VERIFY: return CONTINUATION_VERIFY;
        case MECH_ENCRYPT:
        case MECH_DECRYPT:
        case MECH_WRAP:
        case MECH_UNWRAP:
        case MECH_DERIVE:
        case MECH_ENCAPSULATE:
        case MECH_DECAPSULATE:
        case MECH_OPS:
        default: return 0;
    }
}

enum err worker_part_resume(const struct key_use *u,
                            const struct key_act *act,
                            struct bytes continuation,
                            struct mech_call *call)
{
    struct continuation wanted;
    const unsigned operation = operation_of(act->op);
    if (continuation.size == 0) {
        return ERR_OK;
    }
    if (operation == 0 || !mechanism_continues(act->mechanism)) {
        return ERR_MECHANISM;
    }
    bind(u->keys, operation, act->mechanism, &wanted);
    memcpy(wanted.object_id, u->opened.header.object_id, ID_SIZE);
    call->continued = true;
    if (mechanism_is_cmac(act->mechanism)) {
        return resume_cmac(u, &wanted, continuation);
    }
    return resume(u->worker, u->keys, &wanted, hash_row(act->row->hash)->size, continuation);
}

/* Checks the key now, so that a forbidden operation fails at its first part. */
static enum err open_key(struct worker *w,
                         const struct core_request *r,
                         const struct mech_row *row,
                         struct key_use *use)
{
    const struct key_act act = {
        .op = r->number == CONTINUATION_SIGN ? MECH_SIGN : MECH_VERIFY,
        .mechanism = r->mechanism,
        .row = row,
    };
    if (row->op[act.op] == NULL) {
        return ERR_MECHANISM;
    }
    TRY(key_use_open_for(use, w, r, act.op));
    return key_use_rules(use, &act);
}

static enum err begin(struct worker *w,
                      const struct core_request *r,
                      const struct mech_row *row,
                      struct continuation *out)
{
    KEY_USE_SCOPED use = { 0 };
    TRY(open_key(w, r, row, &use));
    memcpy(out->object_id, use.opened.header.object_id, ID_SIZE);
    return mech_begin(&w->mech, row, use.info);
}

/* The client hashes the message itself, and needs only the hash of the public key. */
static enum err begin_mu(struct worker *w,
                         const struct core_request *r,
                         const struct mech_row *row,
                         struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    uint8_t hash[PQC_MU];
    REQUIRE(r->section[CORE_IN(PART, data)].size == 0, ERR_MECHANISM);
    TRY(open_key(w, r, row, &use));
    TRY(mech_public_key_hash(&w->mech, use.info, hash));
    return answer_copy(a, bytes_of(hash, sizeof hash));
}

/* Resumes the hash without opening the key. The last call checks the continuation's object id. */
static enum err continue_hash(struct worker *w,
                              const struct core_request *r,
                              const struct session_keys *keys,
                              const struct mech_row *row,
                              struct continuation *c)
{
    struct continuation named;
    if (r->section[CORE_IN(PART, blob)].size != 0 ||
        continuation_parse(r->section[CORE_IN(PART, continuation)], &named) != ERR_OK) {
        return ERR_CONTINUATION;
    }
    memcpy(c->object_id, named.object_id, ID_SIZE);
    return resume(w, keys, c, hash_row(row->hash)->size, r->section[CORE_IN(PART, continuation)]);
}

enum err worker_part(struct worker *w, const struct core_request *r, struct answer *a)
{
    const struct mech_row *row = mech_find(r->mechanism);
    struct session_keys *keys = NULL;
    struct continuation c;
    if (r->number != CONTINUATION_SIGN && r->number != CONTINUATION_VERIFY) {
        return ERR_USAGE;
    }
    if (mechanism_is_cmac(r->mechanism)) {
        return cmac_part(w, r, a);
    }
    if (row != NULL && r->mechanism == CKM_ML_DSA_EXTERNAL_MU) {
        return begin_mu(w, r, row, a);
    }
    if (row == NULL || !hash_continues(row->hash)) {
        return ERR_MECHANISM;
    }
    TRY(worker_keys_get(w, r->handle, &keys));
    bind(keys, (unsigned)r->number, r->mechanism, &c);
    if (r->section[CORE_IN(PART, continuation)].size == 0) {
        TRY(begin(w, r, row, &c));
    } else {
        TRY(continue_hash(w, r, keys, row, &c));
    }
    TRY(fastkey_digest_add(w->mech.digest, r->section[CORE_IN(PART, data)]));
    return seal(w, keys, &c, a);
}

/* -- digest ------------------------------------------------------------------------ */

/* Only secret keys may be digested, and never wrapping keys, which are limited to wrapping. */
static enum err may_digest(struct key_use *u, const struct core_request *r)
{
    const struct worker_policy_query asked = { .act = WORKER_DIGEST,
                                               .mechanism = r->mechanism,
                                               .key = u->info };
    TRY(worker_policy_check(u->keys->session_info.policies, &asked,
                            worker_now_s(u->worker, u->keys), &u->worker->denial));
    if (u->info->class != SEAL_CLASS_SECRET || (u->info->usage & (SEAL_WRAP | SEAL_UNWRAP)) != 0) {
        return ERR_KEY_INDIGESTIBLE;
    }
    REQUIRE((u->info->flags & SEAL_RESTRICTED) == 0, ERR_KEY_DISABLED);
    if (!key_allows_mechanism(u->info, r->mechanism)) {
        return ERR_MECHANISM;
    }
    return worker_auth_use(u, r->section[CORE_IN(DIGEST, authorization)]);
}

/* Hashes everything in one call, for hashes such as SHA-3 whose state cannot be exported. */
static enum err digest_one_shot(
    struct worker *w, unsigned hash, struct bytes data, const struct key_use *use, struct answer *a)
{
    struct bytes key = { 0 };
    if (use != NULL) {
        TRY(secrecy_check_digest(use, hash, data.size));
        key = use->info->material;
    }
    EVP_MD_CTX *ctx = w->mech.md_ctx;
    const size_t size = hash_row(hash)->size;
    const bool good = EVP_DigestInit_ex2(ctx, w->mech.md[hash], NULL) == 1 &&
                      EVP_DigestUpdate(ctx, data.data, data.size) == 1 &&
                      EVP_DigestUpdate(ctx, key.data, key.size) == 1 &&
                      EVP_DigestFinal_ex(ctx, a->at, NULL) == 1;
    (void)EVP_MD_CTX_reset(ctx);
    if (!good) {
        return ERR_CRYPTO;
    }
    answer_add(a, size);
    return ERR_OK;
}

static enum err digest_part(struct worker *w,
                            const struct core_request *r,
                            const struct session_keys *keys,
                            unsigned hash,
                            const struct key_use *key,
                            struct answer *a)
{
    struct fastkey_digest *d = w->mech.digest;
    const size_t size = hash_row(hash)->size;
    struct continuation c;
    bind(keys, CONTINUATION_DIGEST, r->mechanism, &c);
    if (r->section[CORE_IN(DIGEST, continuation)].size == 0) {
        TRY(fastkey_digest_begin(d, size));
    } else {
        TRY(resume(w, keys, &c, size, r->section[CORE_IN(DIGEST, continuation)]));
    }
    TRY(fastkey_digest_add(d, r->section[CORE_IN(DIGEST, data)]));
    if (key != NULL) {
        TRY(secrecy_check_digest(key, hash, fastkey_digest_length(d)));
        TRY(fastkey_digest_add(d, key->info->material));
    }
    if (r->number == WORKER_DIGEST_ON) {
        return seal(w, keys, &c, a);
    }
    TRY(fastkey_digest_end(d, a->at));
    answer_add(a, size);
    return ERR_OK;
}

enum err worker_digest(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    struct session_keys *keys = NULL;
    const struct key_use *key = NULL;
    const unsigned hash = hash_find(HASH_BY_DIGEST, r->mechanism);
    if (r->number > WORKER_DIGEST_END || a->left < CONTINUATION_SIZE) {
        return ERR_USAGE;
    }
    if (hash == HASH_NONE) {
        return ERR_MECHANISM;
    }
    TRY(worker_keys_get(w, r->handle, &keys));
    if (r->section[CORE_IN(DIGEST, blob)].size != 0) {
        TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(DIGEST, blob)], SEAL_K));
        TRY(may_digest(&use, r));
        key = &use;
    }
    if (hash_continues(hash)) {
        return digest_part(w, r, keys, hash, key, a);
    }
    const bool once =
        r->number == WORKER_DIGEST_END && r->section[CORE_IN(DIGEST, continuation)].size == 0;
    REQUIRE(once, ERR_MECHANISM);
    return digest_one_shot(w, hash, r->section[CORE_IN(DIGEST, data)], key, a);
}
