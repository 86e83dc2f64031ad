/* SPDX-License-Identifier: Apache-2.0 */
/* The operations that use a key: sign, verify, encrypt, decrypt, and read or change attributes. On
 * every use, the key's permissions are read from the data sealed with it. */
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "base/crypt/fresh.h"
#include "hsm-sim/core/worker/approval.h"
#include "hsm-sim/core/worker/restrict.h"
#include "hsm-sim/core/worker/session_copy.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/module_binding.h"
#include "hsm-sim/core/object/bounds.h"
#include "hsm-sim/core/worker/crypto_user.h"
#include "hsm-sim/core/worker/policy.h"
#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/signing.h"
#include "hsm-sim/core/worker/reseal.h"
#include "hsm-sim/core/worker/secrecy.h"
#include "proto/blob_offsets.h"
#include "proto/inputs.h"
#include "proto/key/curve.h"
#include "proto/key/inline_key.h"
#include "proto/key/template.h"

#define CLASS(c) (1u << (c))

/* The key classes and the usage that each operation requires. A private key includes its public
 * part, so one that may sign may also verify. */
static const struct {
    enum worker_act act;
    unsigned classes;
    uint32_t usage, usage_private;
} operations[MECH_OPS] = {
    [MECH_SIGN] = { WORKER_SIGN, CLASS(SEAL_CLASS_PRIVATE) | CLASS(SEAL_CLASS_SECRET), SEAL_SIGN,
                    SEAL_SIGN },
    [MECH_VERIFY] = { WORKER_VERIFY,
                      CLASS(SEAL_CLASS_PUBLIC) | CLASS(SEAL_CLASS_PRIVATE) |
                          CLASS(SEAL_CLASS_SECRET),
                      SEAL_VERIFY, SEAL_SIGN },
    [MECH_ENCRYPT] = { WORKER_ENCRYPT, CLASS(SEAL_CLASS_PUBLIC) | CLASS(SEAL_CLASS_SECRET),
                       SEAL_ENCRYPT, 0 },
    [MECH_DECRYPT] = { WORKER_DECRYPT, CLASS(SEAL_CLASS_PRIVATE) | CLASS(SEAL_CLASS_SECRET),
                       SEAL_DECRYPT, SEAL_DECRYPT },
    [MECH_WRAP] = { WORKER_WRAP, CLASS(SEAL_CLASS_PUBLIC) | CLASS(SEAL_CLASS_SECRET), SEAL_WRAP,
                    0 },
    [MECH_UNWRAP] = { WORKER_UNWRAP, CLASS(SEAL_CLASS_PRIVATE) | CLASS(SEAL_CLASS_SECRET),
                      SEAL_UNWRAP, SEAL_UNWRAP },
    [MECH_DERIVE] = { WORKER_DERIVE, CLASS(SEAL_CLASS_PRIVATE) | CLASS(SEAL_CLASS_SECRET),
                      SEAL_DERIVE, SEAL_DERIVE },
    [MECH_ENCAPSULATE] = { WORKER_DERIVE, CLASS(SEAL_CLASS_PUBLIC), SEAL_ENCAPSULATE, 0 },
    [MECH_DECAPSULATE] = { WORKER_DERIVE, CLASS(SEAL_CLASS_PRIVATE), 0, SEAL_DECAPSULATE },
};

enum err worker_blob_error(enum err e)
{
    static const bool of_blob[ERR_COUNT] = {
        [ERR_MALFORMED] = true, [ERR_UNSUPPORTED] = true, [ERR_WRONG_KEY] = true,
        [ERR_REFUSED] = true,   [ERR_BAD_TAG] = true,     [ERR_BAD_CONTENT] = true,
    };
    REQUIRE(!of_blob[e], ERR_REFUSED);
    return e;
}

/* -- opening ------------------------------------------------------------------------- */

void key_use_end(struct key_use *u)
{
    if (u->worker != NULL) {
        seal_opened_wipe(&u->opened, u->worker->plain.data, u->size);
    }
}

static enum err public_rsa(struct key_use *u, struct bytes a)
{
    struct bytes n, e;
    size_t k;
    if (template_get(a, CKA_MODULUS, &n) != ERR_OK ||
        template_get(a, CKA_PUBLIC_EXPONENT, &e) != ERR_OK || n.size < FASTKEY_RSA_MIN / 8u ||
        n.size > FASTKEY_RSA_BYTES || e.size > 8) {
        return ERR_KEY_SIZE;
    }
    k = n.size;
    u->public_info.bits = (uint16_t)(8u * k);
    memcpy(u->public_material, n.data, k);
    memset(u->public_material + k, 0, 8);
    memcpy(u->public_material + k + 8 - e.size, e.data, e.size);
    u->public_info.material = bytes_of(u->public_material, k + 8);
    return ERR_OK;
}

static enum err public_ec(struct key_use *u, struct bytes a)
{
    struct bytes point;
    unsigned curve = 0;
    TRY(object_curve_of(a, &curve));
    if (template_get(a, CKA_EC_POINT, &point) != ERR_OK ||
        curve_find(curve)->key_type != u->public_info.type) {
        return ERR_KEY_TYPE;
    }
    u->public_info.bits = (uint16_t)curve;
    u->public_info.material = object_point_of(point);
    return ERR_OK;
}

static enum err public_pqc(struct key_use *u, struct bytes a)
{
    const struct pqc_row *set;
    TRY(object_set_of(a, u->public_info.type, &set));
    if (template_get(a, CKA_VALUE, &u->public_info.material) != ERR_OK ||
        u->public_info.material.size != set->public_size) {
        return ERR_KEY_SIZE;
    }
    u->public_info.bits = set->number;
    return ERR_OK;
}

/* A public object has no sealed key section, so its key info comes from its attributes. */
static enum err public_info(struct key_use *u)
{
    struct bytes a = u->opened.a;
    TRY(object_info_from_public(a, &u->public_info));
    u->info = &u->public_info;
    if (u->public_info.class != SEAL_CLASS_PUBLIC) {
        return ERR_OK;
    }
    if (pqc_is_type(u->public_info.type)) {
        return public_pqc(u, a);
    }
    if (u->public_info.type == SEAL_KEY_RSA) {
        return public_rsa(u, a);
    }
    return public_ec(u, a);
}

static bool is_faulty(const struct worker *w, const uint8_t id[ID_SIZE])
{
    for (unsigned i = 0; i < w->faulty_count && i < LIMIT_FAULTY_KEYS; i++) {
        if (id_equal(w->faulty[i], id)) {
            return true;
        }
    }
    return false;
}

/* Calls mech_run on an opened key. A key whose result fails its check (ERR_FAULT) is not used
 * again. */
static enum err key_use_run(struct key_use *u, const struct key_act *act, struct mech_call *c)
{
    struct worker *w = u->worker;
    enum err e;
    if (act->op == MECH_SIGN && signing_is_recorded(u->info)) {
        e = signing_run(u, act, c);
    } else {
        e = mech_run(&w->mech, act->op, c);
    }
    if (e == ERR_FAULT) {
        char hex[2 * ID_SIZE + 1];
        memcpy(w->faulty[w->faulty_count++ % LIMIT_FAULTY_KEYS], u->opened.header.object_id,
               ID_SIZE);
        worker_note(w, "fault", hex_from(bytes_of(u->opened.header.object_id, ID_SIZE), hex),
                    "a result failed verification: key disabled until this worker exits", e);
    }
    return e;
}

enum err key_use_open(
    struct key_use *u, struct worker *w, uint64_t handle, struct bytes blob, unsigned sections)
{
    struct seal_source source = { 0 };
    struct blob_header header;
    const struct keymgr_keys *session_info;
    enum err e;
    TRY(worker_keys_get(w, handle, &u->keys));
    session_info = &u->keys->session_info;
    TRY(worker_blob_error(blob_parse(blob, &header)));
    if (header.kind == BLOB_SYSTEM) {
        return ERR_REFUSED;
    }
    if (header.kind != BLOB_PUBLIC && session_info->has_bk == 0) {
        return ERR_LOGIN_REQUIRED;
    }
    if (session_info->role == ROLE_KRSO && header.kind != BLOB_PUBLIC) {
        return ERR_REFUSED; /* the KRSO may not access private objects */
    }
    source.from_client = header.kind == BLOB_SESSION || header.kind == BLOB_OFFBOARD;
    memcpy(source.family, session_info->family, ID_SIZE);
    source.now = u->keys->request_s;
    if ((sections & SEAL_K) != 0 && is_faulty(w, header.object_id)) {
        return ERR_FAULT;
    }
    /* approvals match labels */
    if (worker_approval_applies(u->keys)) {
        sections |= (unsigned)SEAL_A;
    }
    if (header.kind == BLOB_PUBLIC) {
        sections = (unsigned)SEAL_A;
    }
    u->worker = w;
    if (header.mark == BLOB_MARK_FOLLOWS) {
        e = worker_copy_open(u, blob, &source, sections);
    } else {
        e = seal_open(blob, &u->keys->ring, &source, sections, w->plain.data, w->plain.size,
                      &u->opened);
        u->size = blob.size - BLOB_OVERHEAD;
        if (header.kind == BLOB_SESSION && e == ERR_OK && signing_may_be_derived(u)) {
            e = seal_open(blob, &u->keys->ring, &source, sections | SEAL_A, w->plain.data,
                          w->plain.size, &u->opened);
        }
    }
    REQUIRE(e == ERR_OK || !seal_has_lapsed(&u->keys->ring, &header, &source), ERR_NOTFOUND);
    TRY(worker_blob_error(e));
    u->info = &u->opened.info;
    TRY(module_binding_gate(u));
    if (worker_approval_applies(u->keys) && (sections & SEAL_K) != 0) {
        TRY(worker_approval_key(u, blob));
    }
    if (header.kind != BLOB_PUBLIC) {
        return ERR_OK;
    }
    return public_info(u);
}

static enum err open_inline(struct key_use *u, struct worker *w, const struct core_request *r)
{
    static const uint8_t id[ID_SIZE] = { 1 }; /* a dummy id, shared by all inline keys */
    OBJECT_SCOPED o = { .kind = BLOB_SESSION,
                        .template = inline_key_template(r->section[CORE_IN(VERIFY, blob)]) };
    TRY(worker_keys_get(w, r->handle, &u->keys));
    TRY(worker_make_public(w, u->keys, bytes_of(id, ID_SIZE), &o));
    if (o.a.size > w->plain.size) {
        return ERR_TOO_LARGE;
    }
    memcpy(w->plain.data, o.a.data, o.a.size);
    memcpy(u->opened.header.object_id, id, ID_SIZE);
    u->opened.a = bytes_of(w->plain.data, o.a.size);
    u->worker = w;
    u->size = o.a.size;
    return public_info(u);
}

enum err key_use_open_for(struct key_use *u,
                          struct worker *w,
                          const struct core_request *r,
                          enum mech_op op)
{
    if (container_is(r->section[CORE_IN(VERIFY, blob)])) {
        TRY(key_use_open_masked(u, w, r->handle, r->section[CORE_IN(VERIFY, blob)]));
        REQUIRE(!is_faulty(w, u->opened.header.object_id), ERR_FAULT);
        return ERR_OK;
    }
    if ((op == MECH_VERIFY || op == MECH_ENCRYPT) &&
        inline_key_is(r->section[CORE_IN(VERIFY, blob)])) {
        return open_inline(u, w, r);
    }
    return key_use_open(u, w, r->handle, r->section[CORE_IN(VERIFY, blob)], SEAL_K);
}

/* -- one operation --------------------------------------------------------------------- */

bool key_allows_mechanism(const struct key_info *k, uint64_t mechanism)
{
    for (unsigned i = 0; i < k->mech_count; i++) {
        if (k->mech[i] == mechanism) {
            return true;
        }
    }
    return k->mech_count == 0;
}

/* Returns the key's usages. SIGN_RECOVER allows raw RSA signing, which is the same computation. */
static uint32_t usage_of(const struct key_info *k, const struct key_act *act)
{
    const bool recovers =
        act->op == MECH_SIGN && (act->mechanism == CKM_RSA_PKCS || act->mechanism == CKM_RSA_X_509);
    if (recovers && (k->usage & SEAL_SIGN_RECOVER) != 0) {
        return k->usage | SEAL_SIGN;
    }
    return k->usage;
}

static enum err use_allowed(const struct key_info *k, const struct key_act *act)
{
    const enum mech_op op = act->op;
    uint32_t usage = operations[op].usage;
    if ((operations[op].classes & CLASS(k->class)) == 0 || !mech_takes(act->row, k->type)) {
        return ERR_KEY_TYPE;
    }
    if (k->class == SEAL_CLASS_PRIVATE) {
        usage = operations[op].usage_private;
    }
    if ((usage_of(k, act) & usage) != usage) {
        return ERR_KEY_USAGE;
    }
    REQUIRE(key_allows_mechanism(k, act->mechanism), ERR_MECHANISM);
    return ERR_OK;
}

/* Operations that use only a public key, or a private key's public part, need no authorization. */
static bool wants_authorization(const struct key_info *k, enum mech_op op)
{
    const bool public_part = op == MECH_VERIFY || op == MECH_ENCRYPT;
    return k->class == SEAL_CLASS_SECRET || (k->class == SEAL_CLASS_PRIVATE && !public_part);
}

enum err key_use_rules(struct key_use *u, const struct key_act *act)
{
    const uint64_t policies = u->keys->session_info.policies;
    TRY(use_allowed(u->info, act));
    if ((u->info->flags & SEAL_RESTRICTED) != 0) {
        TRY(restrict_check_use(u->info, act));
    }
    if (signing_is_recorded(u->info)) {
        TRY(signing_check_use(act));
    }
    const struct bytes iv = mech_callers_iv(act->row, act->op, act->parameter);
    const bool own_iv = iv.size > 0;
    const struct worker_policy_query asked = {
        .act = operations[act->op].act,
        .mechanism = act->mechanism,
        .own_iv = own_iv,
        .zero_iv = own_iv && act->mechanism == CKM_AES_GCM &&
                   (u->opened.header.kind != BLOB_SESSION || u->follows) && bytes_all_zero(iv),
        .not_approved = !policy_on(policies, POLICY_NON_FIPS) &&
                        (own_iv || !mech_approved_use(act->row, act->op, u->info, act->parameter)),
        .by_crypto_user = crypto_user_is(u->keys),
        .key = u->info,
        .other = act->other,
    };
    return worker_policy_check(policies, &asked, u->keys->request_s, &u->worker->denial);
}

enum err key_use_check(struct key_use *u, const struct key_act *act)
{
    TRY(key_use_rules(u, act));
    if (!wants_authorization(u->info, act->op)) {
        return ERR_OK;
    }
    return worker_auth_use(u, act->authorization);
}

void key_use_call(const struct key_use *u, const struct key_act *act, struct mech_call *call)
{
    memset(call, 0, sizeof *call);
    call->row = act->row;
    call->key = u->info;
    call->check = policy_on(u->keys->session_info.policies, POLICY_CHECK_ECDSA);
    call->parameter = act->parameter;
    call->ivs = act->ivs;
    call->job = u->worker->job;
}

enum err key_use_operate(struct key_use *u,
                         const struct key_act *act,
                         struct bytes continuation,
                         struct mech_call *call)
{
    const bool is_padding_oracle = mech_reports_padding(act->row, act->op);
    if (is_padding_oracle) {
        TRY(worker_guess_may(u));
    }
    TRY(worker_part_resume(u, act, continuation, call));
    TRY(key_use_check(u, act));
    if (act->op == MECH_SIGN) {
        TRY(secrecy_check_mac(u, call));
    }
    const enum err e = key_use_run(u, act, call);
    if (is_padding_oracle && e == ERR_DATA_INVALID) {
        return worker_guess_failed(u, e);
    }
    return e;
}

static enum err operate(struct worker *w,
                        const struct core_request *r,
                        enum mech_op op,
                        struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    struct mech_call call;
    struct key_act act = {
        .op = op,
        .mechanism = r->mechanism,
        .row = mech_find(r->mechanism),
        .parameter = r->section[CORE_IN(VERIFY, parameter)],
        .authorization = r->section[CORE_IN(VERIFY, authorization)],
    };
    if (act.row == NULL || act.row->op[act.op] == NULL) {
        return ERR_MECHANISM;
    }
    if (inputs_are_in(r)) {
        struct crypt_ivs ivs = { .count = inputs_count(r) };
        act.ivs = &ivs;
        return worker_inputs(w, r, &act, a);
    }
    if ((act.op == MECH_ENCRYPT || act.op == MECH_DECRYPT) &&
        r->section[CORE_IN(VERIFY, signature)].size +
                r->section[CORE_IN(VERIFY, continuation)].size >
            0) {
        return worker_cipher_stream(w, r, op, a);
    }
    TRY(key_use_open_for(&use, w, r, op));
    key_use_call(&use, &act, &call);
    call.data = r->section[CORE_IN(VERIFY, data)];
    call.signature = r->section[CORE_IN(VERIFY, signature)];
    call.out = a->at;
    call.capacity = a->left;
    TRY(key_use_operate(&use, &act, r->section[CORE_IN(VERIFY, continuation)], &call));
    if (act.op != MECH_VERIFY) {
        answer_add(a, call.size);
    }
    return ERR_OK;
}

enum err worker_sign(struct worker *w, const struct core_request *r, struct answer *a)
{
    return operate(w, r, MECH_SIGN, a);
}

enum err worker_verify(struct worker *w, const struct core_request *r, struct answer *a)
{
    return operate(w, r, MECH_VERIFY, a);
}

enum err worker_encrypt(struct worker *w, const struct core_request *r, struct answer *a)
{
    return operate(w, r, MECH_ENCRYPT, a);
}

enum err worker_decrypt(struct worker *w, const struct core_request *r, struct answer *a)
{
    return operate(w, r, MECH_DECRYPT, a);
}

/* -- attributes ---------------------------------------------------------------------------- */

enum err worker_attributes(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(ATTRIBUTES, blob)], SEAL_A));
    return worker_stc_attributes(w, &use, a);
}

enum err worker_open_check(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    (void)a;
    return key_use_open(&use, w, r->handle, r->section[CORE_IN(OPEN_CHECK, blob)], SEAL_A | SEAL_K);
}

static enum err may_change(const struct key_use *use, uint64_t now_s)
{
    const struct worker_policy_query asked = {
        .act = WORKER_CHANGE,
        .mechanism = WORKER_NO_MECHANISM,
        .other = use->info,
    };
    return worker_policy_check(use->keys->session_info.policies, &asked, now_s,
                               &use->worker->denial);
}

/* Records attribute change times for HA groups. Only keyrings that allow cloning need them. */
static enum err note_changes(const struct key_use *use, struct buf *changed)
{
    const struct seal_opened *o = &use->opened;
    if (o->header.kind == BLOB_SESSION ||
        !policy_on(use->keys->session_info.policies, POLICY_SECRET_CLONING)) {
        return ERR_OK;
    }
    return object_note_changes(o->a, worker_later_generation(use->worker, use->keys), changed,
                               o->has_info ? &o->info : NULL);
}

enum err key_use_change(struct key_use *use,
                        struct bytes template,
                        struct bytes authorization,
                        struct buf *changed)
{
    TRY(may_change(use, worker_now_s(use->worker, use->keys)));
    TRY(worker_auth_owner(use, authorization));
    TRY(buf_append(changed, use->opened.a, LIMIT_BLOB));
    struct key_info *info = use->opened.has_info ? &use->opened.info : NULL;
    const uint32_t usage = use->opened.info.usage, flags = use->opened.info.flags;
    TRY(object_change(template, changed, info));
    if (use->opened.header.mark == BLOB_PROTECTED) { /* no change of these bits can be undone */
        REQUIRE(use->opened.info.usage == usage && use->opened.info.flags == flags,
                ERR_KEY_PROTECTED);
    }
    TRY(restrict_check_lost_usages(use, usage & ~use->opened.info.usage));
    TRY(note_changes(use, changed));
    const size_t before = use->opened.a.size + use->opened.info.material.size;
    use->opened.a = buf_bytes(changed);
    return object_bounds_size(use->opened.a, info, before);
}

enum err worker_set_attributes(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    BUF_SCOPED changed = { 0 };
    size_t size = 0;
    enum err e;
    TRY(worker_keys_get(w, r->handle, &use.keys));
    TRY(crypto_user_may_change(use.keys, r->section[CORE_IN(SET_ATTRIBUTES, blob)]));
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(SET_ATTRIBUTES, blob)],
                     SEAL_A | SEAL_K));
    TRY(worker_may_make(use.keys));
    if (worker_only_reseals(r)) {
        TRY(buf_append(&changed, use.opened.a, LIMIT_BLOB));
    } else {
        TRY(key_use_change(&use, r->section[CORE_IN(SET_ATTRIBUTES, template)],
                           r->section[CORE_IN(SET_ATTRIBUTES, authorization)], &changed));
    }
    e = seal_again(&use.keys->ring, &use.opened, a->at, a->left, &size);
    REQUIRE(e != ERR_BAD_CONTENT, ERR_TEMPLATE);
    TRY(e);
    if (use.follows) {
        TRY(worker_copy_link(use.keys, &use.origin, use.opened.a, a->at, a->left, &size));
    }
    answer_add(a, size);
    return answer_copy(a, buf_bytes(&changed));
}
