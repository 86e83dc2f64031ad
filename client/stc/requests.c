/* SPDX-License-Identifier: Apache-2.0 */
/* The plan of each request (plan.h). Each mirrors the core call that the daemon's handler makes. */
#include <string.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/stc/known.h"
#include "client/stc/plan.h"
#include "proto/blob_offsets.h"
#include "proto/envelope.h"
#include "proto/frame.h"
#include "proto/key/search.h"
#include "proto/transfer.h"

/* Plans the creation of a token object (kind 1 in core.def) or a session object (kind 2). */
static void new_object(struct stc_plan *p, size_t section, ProtobufCBinaryData id, bool token)
{
    p->request.number = token ? 1 : 2;
    stc_bind(p, section, id);
    stc_object(p, id);
}

/* Plans a change to the keyring's record. The daemon supplies it in section `in`, and reads the new
 * record and kk_id from sections `out` and `out + 1` in order to commit them. */
static void edits_record(struct stc_plan *p, size_t in, size_t out)
{
    stc_record(p, in);
    stc_shows(p, out);
    stc_shows(p, out + 1);
}

static void plan_operate(struct stc_plan *p, void *message)
{
    Ringkeep__Operate *m = message;
    stc_mechanism(p, &m->mechanism);
    stc_key(p, CORE_IN(VERIFY, blob), m->key);
    stc_hide(p, CORE_IN(VERIFY, parameter), &m->parameter);
    stc_hide(p, CORE_IN(VERIFY, data), &m->data);
    stc_hide(p, CORE_IN(VERIFY, signature), &m->signature);
    stc_hide(p, CORE_IN(VERIFY, continuation), &m->continuation);
    stc_hide(p, CORE_IN(VERIFY, inputs), &m->inputs);
    p->request.number = m->input_count;
    stc_bind(p, CORE_IN(VERIFY, authorization), m->authorization);
    STC_RETURNS(p, CORE_RESULT, data);
}

static void plan_module_call(struct stc_plan *p, void *message)
{
    Ringkeep__ModuleCall *m = message;
    p->request.number = m->output_max;
    for (size_t i = 0; i < m->key_ids.len / ID_SIZE; i++) {
        stc_stored(p, CORE_IN(MODULE_CALL, key) + i,
                   wire_array(m->key_ids.data + i * ID_SIZE, ID_SIZE));
    }
    stc_bind(p, CORE_IN(MODULE_CALL, authorization), m->authorization);
    stc_bind(p, CORE_IN(MODULE_CALL, name), m->name);
    stc_hide(p, CORE_IN(MODULE_CALL, input), &m->input);
    stc_from_daemon(p, CORE_IN(MODULE_CALL, state));
    STC_RETURNS(p, CORE_OUT(MODULE_CALL, output), data);
    STC_RETURNS(p, CORE_OUT(MODULE_CALL, reason), module_reason);
    stc_shows(p, CORE_OUT(MODULE_CALL, state));
    stc_shows(p, CORE_OUT(MODULE_CALL, tags));
}

static void plan_part(struct stc_plan *p, void *message)
{
    Ringkeep__Part *m = message;
    p->request.number = m->operation;
    stc_mechanism(p, &m->mechanism);
    stc_key(p, CORE_IN(PART, blob), m->key);
    stc_hide(p, CORE_IN(PART, data), &m->data);
    stc_hide(p, CORE_IN(PART, continuation), &m->continuation);
    STC_RETURNS(p, CORE_OUT(PART, continuation), data);
}

static void plan_digest(struct stc_plan *p, void *message)
{
    Ringkeep__Digest *m = message;
    p->request.number = m->end ? WORKER_DIGEST_END : WORKER_DIGEST_ON;
    stc_mechanism(p, &m->mechanism);
    stc_key(p, CORE_IN(DIGEST, blob), m->key);
    stc_hide(p, CORE_IN(DIGEST, data), &m->data);
    stc_hide(p, CORE_IN(DIGEST, continuation), &m->continuation);
    stc_bind(p, CORE_IN(DIGEST, authorization), m->authorization);
    STC_RETURNS(p, CORE_OUT(DIGEST, result), data);
}

static void plan_random(struct stc_plan *p, void *message)
{
    const Ringkeep__Random *m = message;
    p->request.number = m->size;
    STC_RETURNS(p, CORE_OUT(RANDOM, data), data);
}

static void plan_find(struct stc_plan *p, void *message)
{
    Ringkeep__Find *m = message;
    p->expected->lists = true;
    stc_search(p, CORE_IN(SEARCH_TAGS, template), &m->template_);
    for (size_t i = 0; i < SEARCH_ATTRIBUTES; i++) {
        stc_shows(p, i);
    }
}

static void plan_generate(struct stc_plan *p, void *message)
{
    Ringkeep__Generate *m = message;
    stc_mechanism(p, &m->mechanism);
    if (!m->has_public_object_id) {
        stc_template(p, CORE_IN(GENERATE_KEY, template), &m->template_);
        new_object(p, CORE_IN(GENERATE_KEY, object_id), m->object_id, m->token);
        return;
    }
    p->request.head.command = CORE_GENERATE_PAIR;
    stc_template(p, CORE_IN(GENERATE_PAIR, public_template), &m->public_template);
    stc_template(p, CORE_IN(GENERATE_PAIR, private_template), &m->template_);
    new_object(p, CORE_IN(GENERATE_PAIR, private_id), m->object_id, m->token);
    new_object(p, CORE_IN(GENERATE_PAIR, public_id), m->public_object_id, m->token);
}

static void plan_import(struct stc_plan *p, void *message)
{
    Ringkeep__Import *m = message;
    stc_template(p, CORE_IN(IMPORT, template), &m->template_);
    stc_bind(p, CORE_IN(IMPORT, challenge), m->challenge);
    stc_bind(p, CORE_IN(IMPORT, envelope), m->envelope);
    new_object(p, CORE_IN(IMPORT, object_id), m->object_id, m->token);
}

static void plan_create_public(struct stc_plan *p, void *message)
{
    Ringkeep__CreatePublic *m = message;
    stc_template(p, CORE_IN(CREATE_PUBLIC, template), &m->template_);
    stc_bind(p, CORE_IN(CREATE_PUBLIC, object_id), m->object_id);
    stc_object(p, m->object_id);
}

static void plan_set_attributes(struct stc_plan *p, void *message)
{
    Ringkeep__SetAttributes *m = message;
    stc_hide(p, CORE_IN(SET_ATTRIBUTES, template), &m->template_);
    stc_bind(p, CORE_IN(SET_ATTRIBUTES, authorization), m->authorization);
    if (m->blob.len >= BLOB_AT_OBJECT_ID + ID_SIZE) {
        stc_bind(p, CORE_IN(SET_ATTRIBUTES, blob), m->blob);
        stc_object(p, wire_array(m->blob.data + BLOB_AT_OBJECT_ID, ID_SIZE));
    } else {
        stc_stored(p, CORE_IN(SET_ATTRIBUTES, blob), m->object_id);
        stc_object(p, m->object_id);
    }
}

static void plan_supersede(struct stc_plan *p, void *message)
{
    const Ringkeep__Supersede *m = message;
    stc_stored(p, CORE_IN(SUPERSEDE_CHECK, blob), m->object_id);
    stc_stored(p, CORE_IN(SUPERSEDE_CHECK, successor), m->successor_id);
}

static void plan_destroy(struct stc_plan *p, void *message)
{
    const Ringkeep__Destroy *m = message;
    p->request.number = m->by_settings ? CORE_DESTROY_BY_SETTINGS : 0;
    stc_stored(p, CORE_IN(DESTROY_CHECK, blob), m->object_id);
    stc_bind(p, CORE_IN(DESTROY_CHECK, authorization), m->authorization);
}

static void plan_deleted(struct stc_plan *p, void *message)
{
    (void)message;
    stc_from_daemon(p, CORE_IN(DELETED_LIST, blobs));
    STC_RETURNS(p, CORE_OUT(DELETED_LIST, objects), data);
}

static void plan_undelete(struct stc_plan *p, void *message)
{
    Ringkeep__Undelete *m = message;
    stc_stored(p, CORE_IN(UNDELETE, blob), m->object_id);
    stc_hide(p, CORE_IN(UNDELETE, template), &m->template_);
    stc_hide(p, CORE_IN(UNDELETE, min_state), &m->min_state);
    stc_object(p, m->new_id);
}

static void plan_purge(struct stc_plan *p, void *message)
{
    const Ringkeep__Purge *m = message;
    stc_stored(p, CORE_IN(PURGE_CHECK, blob), m->object_id);
}

static void plan_wrap(struct stc_plan *p, void *message)
{
    Ringkeep__Wrap *m = message;
    stc_mechanism(p, &m->mechanism);
    stc_key(p, CORE_IN(WRAP, blob), m->wrapping);
    stc_key(p, CORE_IN(WRAP, key), m->key);
    stc_hide(p, CORE_IN(WRAP, parameter), &m->parameter);
    stc_bind(p, CORE_IN(WRAP, authorization), m->authorization);
    stc_record(p, CORE_IN(WRAP, record));
    STC_RETURNS(p, CORE_OUT(WRAP, wrapped), data);
}

static void plan_unwrap(struct stc_plan *p, void *message)
{
    Ringkeep__Unwrap *m = message;
    stc_mechanism(p, &m->mechanism);
    stc_key(p, CORE_IN(UNWRAP, blob), m->key);
    stc_template(p, CORE_IN(UNWRAP, template), &m->template_);
    stc_hide(p, CORE_IN(UNWRAP, parameter), &m->parameter);
    stc_hide(p, CORE_IN(UNWRAP, wrapped), &m->wrapped);
    stc_bind(p, CORE_IN(UNWRAP, authorization), m->authorization);
    new_object(p, CORE_IN(UNWRAP, object_id), m->object_id, m->token);
}

static void plan_derive(struct stc_plan *p, void *message)
{
    Ringkeep__Derive *m = message;
    stc_mechanism(p, &m->mechanism);
    stc_key(p, CORE_IN(DERIVE, blob), m->key);
    stc_template(p, CORE_IN(DERIVE, template), &m->template_);
    stc_hide(p, CORE_IN(DERIVE, parameter), &m->parameter);
    stc_bind(p, CORE_IN(DERIVE, authorization), m->authorization);
    new_object(p, CORE_IN(DERIVE, object_id), m->object_id, m->token);
}

static void plan_encapsulate(struct stc_plan *p, void *message)
{
    Ringkeep__Encapsulate *m = message;
    stc_mechanism(p, &m->mechanism);
    stc_key(p, CORE_IN(ENCAPSULATE, blob), m->key);
    stc_template(p, CORE_IN(ENCAPSULATE, template), &m->template_);
    stc_hide(p, CORE_IN(ENCAPSULATE, parameter), &m->parameter);
    new_object(p, CORE_IN(ENCAPSULATE, object_id), m->object_id, false);
    STC_RETURNS(p, CORE_OUT(ENCAPSULATE, ciphertext), data);
}

static void plan_decapsulate(struct stc_plan *p, void *message)
{
    Ringkeep__Decapsulate *m = message;
    stc_mechanism(p, &m->mechanism);
    stc_key(p, CORE_IN(DECAPSULATE, blob), m->key);
    stc_template(p, CORE_IN(DECAPSULATE, template), &m->template_);
    stc_hide(p, CORE_IN(DECAPSULATE, parameter), &m->parameter);
    stc_hide(p, CORE_IN(DECAPSULATE, ciphertext), &m->encapsulated);
    stc_bind(p, CORE_IN(DECAPSULATE, authorization), m->authorization);
    new_object(p, CORE_IN(DECAPSULATE, object_id), m->object_id, m->token);
}

static void plan_copy(struct stc_plan *p, void *message)
{
    Ringkeep__Copy *m = message;
    stc_key(p, CORE_IN(COPY, blob), m->key);
    stc_template(p, CORE_IN(COPY, template), &m->template_);
    new_object(p, CORE_IN(COPY, object_id), m->object_id, m->token);
}

static void want_objects(struct stc_plan *p, Ringkeep__Transfer *m)
{
    for (size_t i = 0; i < m->n_objects; i++) {
        const Ringkeep__KeyRef *key = m->objects[i];
        uint8_t *at = m->wanted.data + i * CONTAINER_WANTED;
        memset(at, 0, CONTAINER_WANTED);
        if (key->has_object_id) {
            memcpy(at, key->object_id.data, ID_SIZE);
            put_u64(at + ID_SIZE, stc_known_generation(p->known, at));
        } else if (key->blob.len >= BLOB_AT_GENERATION + 8) {
            memcpy(at, key->blob.data + BLOB_AT_OBJECT_ID, ID_SIZE);
            memcpy(at + ID_SIZE, key->blob.data + BLOB_AT_GENERATION, 8);
        }
    }
    stc_from_daemon(p, CORE_IN(BLOB_EXTRACT, blobs));
    stc_hide(p, CORE_IN(BLOB_EXTRACT, wanted), &m->wanted);
}

static void plan_transfer(struct stc_plan *p, void *message)
{
    Ringkeep__Transfer *m = message;
    const struct transfer_step *step = transfer_step_find(m->step);
    p->request.head.command = (uint16_t)step->command;
    p->request.number = m->step;
    if (m->step == CONTAINER_RECEIVE || m->step == CONTAINER_UNLOCK) {
        stc_bind(p, step->data, m->data); /* the daemon looks up the key that its header names */
    } else if (step->data < CORE_SECTIONS) {
        stc_hide(p, step->data, &m->data);
    }
    if (m->has_envelope) {
        stc_bind(p, CORE_IN(BLOB_INSERT, challenge), m->challenge);
        stc_bind(p, CORE_IN(BLOB_INSERT, envelope), m->envelope);
    }
    if (step->effect == TRANSFER_PACKS) {
        want_objects(p, m);
    }
    if (step->effect == TRANSFER_EDITS) {
        edits_record(p, CORE_IN(MASKING_CREATE, record), CORE_OUT(MASKING_CREATE, record));
    } else if (step->effect == TRANSFER_UNPACKS) {
        p->expected->unpacks = true;
        stc_hide(p, CORE_IN(BLOB_INSERT, choices), &m->choices);
        stc_shows(p, CORE_OUT(BLOB_INSERT, blobs));
        stc_shows(p, CORE_OUT(BLOB_INSERT, tags));
        STC_RETURNS(p, CORE_OUT(BLOB_INSERT, attributes), data);
    } else {
        STC_RETURNS(p, CORE_RESULT, data);
    }
}

static void plan_attest(struct stc_plan *p, void *message)
{
    const Ringkeep__Attest *m = message;
    stc_key(p, CORE_IN(ATTEST, blob), m->key);
    stc_bind(p, CORE_IN(ATTEST, nonce), m->nonce);
    STC_RETURNS(p, CORE_OUT(ATTEST, attestation), data);
}

static void plan_reveal(struct stc_plan *p, void *message)
{
    const Ringkeep__Reveal *m = message;
    p->request.number = m->type;
    memcpy(p->request.request_id, m->request_id.data, ID_SIZE);
    stc_key(p, CORE_IN(REVEAL, blob), m->key);
    stc_bind(p, CORE_IN(REVEAL, authorization), m->authorization);
    STC_RETURNS(p, CORE_OUT(REVEAL, value), data);
}

static void plan_key_assign(struct stc_plan *p, void *message)
{
    const Ringkeep__KeyAssign *m = message;
    p->request.number = ENVELOPE_KEY_ASSIGN;
    stc_stored(p, CORE_IN(KEY_AUTH, blob), m->object_id);
    stc_bind(p, CORE_IN(KEY_AUTH, challenge), m->challenge);
    stc_bind(p, CORE_IN(KEY_AUTH, envelope), m->envelope);
    stc_bind(p, CORE_IN(KEY_AUTH, authorization), m->authorization);
    stc_object(p, m->object_id);
}

static void plan_key_authorize(struct stc_plan *p, void *message)
{
    const Ringkeep__KeyAuthorize *m = message;
    p->request.number = ENVELOPE_KEY_USE;
    stc_stored(p, CORE_IN(KEY_AUTH, blob), m->object_id);
    stc_bind(p, CORE_IN(KEY_AUTH, challenge), m->challenge);
    stc_bind(p, CORE_IN(KEY_AUTH, envelope), m->envelope);
    stc_shows(p, CORE_OUT(KEY_AUTH, result));
    STC_RETURNS(p, CORE_OUT(KEY_AUTH, result), data);
}

static void plan_key_release(struct stc_plan *p, void *message)
{
    const Ringkeep__KeyRelease *m = message;
    stc_bind(p, CORE_IN(GRANT_END, authorization), m->authorization);
}

static void plan_context(struct stc_plan *p, void *message)
{
    const Ringkeep__Login *m = message;
    p->request.number = m->role;
    stc_bind(p, CORE_IN(CONTEXT, challenge), m->challenge);
    stc_bind(p, CORE_IN(CONTEXT, envelope), m->envelope);
    stc_bind(p, CORE_IN(CONTEXT, request_id), m->request_id);
    stc_bind(p, CORE_IN(CONTEXT, object_id), m->object_id);
    stc_record(p, CORE_IN(CONTEXT, record));
    stc_from_daemon(p, CORE_IN(CONTEXT, client));
    stc_from_daemon(p, CORE_IN(CONTEXT, reserved_at));
    stc_shows(p, CORE_OUT(CONTEXT, authorization));
    stc_shows(p, CORE_OUT(CONTEXT, login_reply));
    STC_RETURNS(p, CORE_OUT(CONTEXT, authorization), data);
    STC_RETURNS(p, CORE_OUT(CONTEXT, login_reply), login_reply);
}

static void plan_audit_note(struct stc_plan *p, void *message)
{
    Ringkeep__AuditNote *m = message;
    stc_hide(p, CORE_IN(AUDIT_NOTE, text), &m->text);
    if (m->has_statements) {
        stc_hide(p, CORE_IN(AUDIT_NOTE, statements), &m->statements);
        stc_from_daemon(p, CORE_IN(AUDIT_NOTE, client_name));
        STC_RETURNS(p, CORE_OUT(AUDIT_NOTE, recorded), data);
    }
}

static void plan_guards(struct stc_plan *p, void *message)
{
    (void)message;
    STC_RETURNS(p, CORE_OUT(APPROVAL_GUARDS, rules), data);
}

static void plan_approval_grant(struct stc_plan *p, void *message)
{
    Ringkeep__ApprovalGrant *m = message;
    stc_hide(p, CORE_IN(APPROVAL_GRANT, head), &m->head);
    stc_hide(p, CORE_IN(APPROVAL_GRANT, data), &m->data);
}

static void plan_trust(struct stc_plan *p, void *message)
{
    const Ringkeep__Trust *m = message;
    p->request.number = m->trusted ? 1 : 0;
    stc_bind(p, CORE_IN(TRUST, object_id), m->object_id);
    edits_record(p, CORE_IN(TRUST, record), CORE_OUT(TRUST, record));
}

static void plan_role_set(struct stc_plan *p, void *message)
{
    const Ringkeep__RoleSet *m = message;
    p->request.number = m->role | (m->end_sessions ? KEYMGR_END_SESSIONS : 0);
    stc_bind(p, CORE_IN(KEYRING_ROLE_SET, challenge), m->challenge);
    stc_bind(p, CORE_IN(KEYRING_ROLE_SET, envelope), m->envelope);
    edits_record(p, CORE_IN(KEYRING_ROLE_SET, record), CORE_OUT(KEYRING_ROLE_SET, record));
}

static void plan_role_remove(struct stc_plan *p, void *message)
{
    const Ringkeep__RoleRemove *m = message;
    p->request.number = m->role;
    edits_record(p, CORE_IN(KEYRING_ROLE_REMOVE, record), CORE_OUT(KEYRING_ROLE_REMOVE, record));
}

static void plan_init_token(struct stc_plan *p, void *message)
{
    const Ringkeep__InitToken *m = message;
    stc_bind(p, CORE_IN(KEYRING_INIT_TOKEN, challenge), m->challenge);
    stc_bind(p, CORE_IN(KEYRING_INIT_TOKEN, envelope), m->envelope);
    edits_record(p, CORE_IN(KEYRING_INIT_TOKEN, record), CORE_OUT(KEYRING_INIT_TOKEN, record));
}

static void plan_policy_list(struct stc_plan *p, void *message)
{
    (void)message;
    stc_record(p, CORE_IN(POLICIES, record));
    STC_RETURNS(p, CORE_OUT(POLICIES, core), policies);
    STC_RETURNS(p, CORE_OUT(POLICIES, keyring), policies);
    STC_RETURNS(p, CORE_OUT(POLICIES, effective), policies);
}

static void plan_policy_set(struct stc_plan *p, void *message)
{
    const Ringkeep__PolicySet *m = message;
    p->request.number = m->dry_run ? CORE_DRY_RUN : 0;
    stc_bind(p, CORE_IN(POLICY_KEYRING, changes), m->changes);
    stc_bind(p, CORE_IN(POLICY_KEYRING, confirmation), m->word);
    edits_record(p, CORE_IN(POLICY_KEYRING, record), CORE_OUT(POLICY_KEYRING, record));
    STC_RETURNS(p, CORE_OUT(POLICY_KEYRING, verdicts), verdicts);
    STC_RETURNS(p, CORE_OUT(POLICY_KEYRING, confirmation), word);
}

static void plan_stc_identity(struct stc_plan *p, void *message)
{
    Ringkeep__StcIdentity *m = message;
    p->request.number = m->change;
    stc_hide(p, CORE_IN(STC_IDENTITY, client), &m->client);
    stc_hide(p, CORE_IN(STC_IDENTITY, name), &m->name);
    edits_record(p, CORE_IN(STC_IDENTITY, record), CORE_OUT(STC_IDENTITY, record));
    STC_RETURNS(p, CORE_OUT(STC_IDENTITY, identities), data);
}

#define ROW(frame, message, command, plan, is_public)                                              \
    [FRAME_##frame] = { plan, command, offsetof(Ringkeep__##message, stc),                         \
                        offsetof(Ringkeep__##message, has_stc), is_public }
#define SEALED(frame, message, command, plan) ROW(frame, message, CORE_##command, plan, false)
#define PUBLIC(frame, message, command, plan) ROW(frame, message, CORE_##command, plan, true)
#define OF_DAEMON(frame) [FRAME_##frame] = { .is_public = true }

static const struct stc_row rows[FRAME_ADMIN] = {
    SEALED(SIGN, Operate, SIGN, plan_operate),
    SEALED(VERIFY, Operate, VERIFY, plan_operate),
    SEALED(ENCRYPT, Operate, ENCRYPT, plan_operate),
    SEALED(DECRYPT, Operate, DECRYPT, plan_operate),
    SEALED(MODULE_CALL, ModuleCall, MODULE_CALL, plan_module_call),
    SEALED(PART, Part, PART, plan_part),
    SEALED(DIGEST, Digest, DIGEST, plan_digest),
    SEALED(RANDOM, Random, RANDOM, plan_random),
    PUBLIC(FIND, Find, SEARCH_TAGS, plan_find),
    SEALED(GENERATE, Generate, GENERATE_KEY, plan_generate),
    SEALED(IMPORT, Import, IMPORT, plan_import),
    SEALED(CREATE_PUBLIC, CreatePublic, CREATE_PUBLIC, plan_create_public),
    SEALED(SUPERSEDE, Supersede, SUPERSEDE_CHECK, plan_supersede),
    SEALED(SET_ATTRIBUTES, SetAttributes, SET_ATTRIBUTES, plan_set_attributes),
    SEALED(RESTRICT, SetAttributes, RESTRICT, plan_set_attributes),
    SEALED(DESTROY, Destroy, DESTROY_CHECK, plan_destroy),
    SEALED(DELETED, Deleted, DELETED_LIST, plan_deleted),
    SEALED(UNDELETE, Undelete, UNDELETE, plan_undelete),
    SEALED(PURGE, Purge, PURGE_CHECK, plan_purge),
    SEALED(WRAP, Wrap, WRAP, plan_wrap),
    SEALED(UNWRAP, Unwrap, UNWRAP, plan_unwrap),
    SEALED(DERIVE, Derive, DERIVE, plan_derive),
    SEALED(ENCAPSULATE, Encapsulate, ENCAPSULATE, plan_encapsulate),
    SEALED(DECAPSULATE, Decapsulate, DECAPSULATE, plan_decapsulate),
    SEALED(COPY, Copy, COPY, plan_copy),
    SEALED(BLOB, Transfer, BLOB_EXTRACT, plan_transfer),
    SEALED(CLONE, Transfer, DOMAIN_OFFER, plan_transfer),
    SEALED(ATTEST, Attest, ATTEST, plan_attest),
    SEALED(REVEAL, Reveal, REVEAL, plan_reveal),
    SEALED(KEY_ASSIGN, KeyAssign, KEY_AUTH, plan_key_assign),
    SEALED(KEY_AUTHORIZE, KeyAuthorize, KEY_AUTH, plan_key_authorize),
    SEALED(KEY_RELEASE, KeyRelease, GRANT_END, plan_key_release),
    SEALED(CONTEXT, Login, CONTEXT, plan_context),
    SEALED(AUDIT_NOTE, AuditNote, AUDIT_NOTE, plan_audit_note),
    SEALED(GUARDS, Guards, APPROVAL_GUARDS, plan_guards),
    SEALED(APPROVAL_GRANT, ApprovalGrant, APPROVAL_GRANT, plan_approval_grant),
    SEALED(TRUST, Trust, TRUST, plan_trust),
    SEALED(ROLE_SET, RoleSet, KEYRING_ROLE_SET, plan_role_set),
    SEALED(ROLE_REMOVE, RoleRemove, KEYRING_ROLE_REMOVE, plan_role_remove),
    SEALED(INIT_TOKEN, InitToken, KEYRING_INIT_TOKEN, plan_init_token),
    PUBLIC(POLICY_LIST, PolicyList, POLICIES, plan_policy_list),
    SEALED(POLICY_SET, PolicySet, POLICY_KEYRING, plan_policy_set),
    SEALED(STC_IDENTITY, StcIdentity, STC_IDENTITY, plan_stc_identity),
    OF_DAEMON(TRANSACTION),
    OF_DAEMON(ROLES),
    OF_DAEMON(DEACTIVATE),
    OF_DAEMON(USES),
};

const struct stc_row *stc_row_of(unsigned frame_type)
{
    const struct stc_row *row = &rows[frame_type < FRAME_ADMIN ? frame_type : 0];
    if (row->plan != NULL || row->is_public) {
        return row;
    }
    return NULL;
}
