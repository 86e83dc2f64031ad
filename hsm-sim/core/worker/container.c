/* SPDX-License-Identifier: Apache-2.0 */
/* Packs objects into a container and unpacks them. Ids, attributes and usage rules are kept. */
#include "hsm-sim/core/worker/container.h"

#include <string.h>

#include "base/crypt/digest.h"
#include "hsm-sim/core/worker/approval.h"
#include "hsm-sim/core/worker/events.h"
#include "hsm-sim/core/worker/policy.h"
#include "hsm-sim/core/worker/restrict.h"
#include "hsm-sim/core/worker/session_copy.h"
#include "proto/blob_offsets.h"
#include "proto/key/pqc.h"
#include "proto/key/search.h"
#include "proto/key/template.h"
#include "proto/module.h"
#include "proto/stored/merge.h"
#include "sks/attributes.h"

void worker_container_end(struct container_job *job)
{
    seal_opened_wipe(&job->object, job->w->container.data, job->size);
}

static enum gate_class gate_class_of(unsigned class)
{
    if (class == SEAL_CLASS_PRIVATE) {
        return GATE_PRIVATE_KEY;
    }
    return class == SEAL_CLASS_SECRET ? GATE_SECRET_KEY : GATE_OTHER;
}

enum err worker_container_gate(struct worker *w,
                               const struct session_keys *keys,
                               struct container_gate gate,
                               unsigned class)
{
    const uint64_t policies = keys->session_info.policies;
    const enum policy policy = gate_policy(gate, gate_class_of(class), policies);
    if (policy_on(policies, policy)) {
        return ERR_OK;
    }
    w->denial = policy_denial(POLICY_OF_KEYRING, policy);
    return ERR_POLICY;
}

static bool is_key(const struct seal_opened *o)
{
    return o->has_info && o->info.class >= SEAL_CLASS_PRIVATE;
}

static void count_object(struct container_job *job, const struct seal_opened *o)
{
    memcpy(job->ids + (size_t)job->count++ * ID_SIZE, o->header.object_id, ID_SIZE);
}

static enum err audit(const struct container_job *job)
{
    return worker_uses_note_each(job->w, job->request,
                                 bytes_of(job->ids, (size_t)job->count * ID_SIZE));
}

/* -- packing -- */

static enum err may_leave(const struct container_job *job, const struct key_use *use)
{
    return worker_container_gate(job->w, use->keys, job->gate, use->info->class);
}

static enum err check_wanted(const struct container_job *job, const struct blob_header *h)
{
    const struct bytes wanted = job->request->section[CORE_IN(BLOB_EXTRACT, wanted)];
    const size_t at = (size_t)job->count * CONTAINER_WANTED;
    if (job->request->exchange == NULL) {
        return ERR_OK;
    }
    if (at + CONTAINER_WANTED > wanted.size || !id_equal(wanted.data + at, h->object_id)) {
        return ERR_STC_CHANNEL;
    }
    REQUIRE(h->generation >= get_u64(wanted.data + at + ID_SIZE), ERR_LAGGING);
    return ERR_OK;
}

static enum err pack_one(struct container_job *job, struct bytes blob, struct container_load *load)
{
    KEY_USE_SCOPED use = { 0 };
    worker_event_object(job->w, blob);
    TRY(key_use_open(&use, job->w, job->request->handle, blob, SEAL_A | SEAL_K));
    TRY(check_wanted(job, &use.opened.header));
    TRY(may_leave(job, &use));
    if (!container_load_add(load, use.opened.header.len_a, use.opened.header.len_k)) {
        return ERR_BLOB_SIZE;
    }
    if (is_key(&use.opened) && bytes_all_zero(bytes_of(job->header.object_id, ID_SIZE))) {
        memcpy(job->header.object_id, use.opened.header.object_id, ID_SIZE);
        /* The receiver of a clone looks for its own instance of the stored key. */
        if (use.follows && job->header.purpose == CONTAINER_CLONED) {
            memcpy(job->header.object_id, use.origin.object_id, ID_SIZE);
        }
    }
    count_object(job, &use.opened);
    return container_put(&use.opened, job->w->container.data, &job->size);
}

enum err worker_container_pack(struct container_job *job, struct bytes blobs)
{
    struct container_load load = { 0 };
    struct bytes blob;
    const struct bytes all = blobs;
    while (container_list_next(&blobs, &blob)) {
        TRY(pack_one(job, blob, &load));
    }
    worker_event_object(job->w, bytes_of(job->header.object_id, ID_SIZE));
    job->header.count = job->count;
    REQUIRE(blobs.size == 0 && job->count > 0, ERR_MALFORMED);
    return worker_approval_transfer(job->w, job->request, all);
}

enum err worker_container_seal(struct container_job *job,
                               const struct container_key *key,
                               const struct container_passwords *passwords,
                               struct bytes head,
                               struct answer *a)
{
    if (head.size > a->left) {
        return ERR_TOO_LARGE;
    }
    bytes_copy(a->at, head);
    TRY(audit(job));
    TRY(container_seal(key, passwords, &job->header, bytes_of(job->w->container.data, job->size),
                       a->at + head.size, a->left - head.size));
    answer_add(a, head.size + container_size(&job->header));
    return ERR_OK;
}

/* -- unpacking -- */

enum err worker_container_key(struct bytes body, struct seal_opened *out)
{
    struct bytes found = { 0 };
    unsigned keys = 0;
    while (body.size > 0) {
        const struct bytes here = body;
        TRY(container_next(&body, out));
        if (is_key(out)) {
            found = here;
            keys++;
        }
    }
    if (keys != 1) {
        return ERR_BLOB_KEYS;
    }
    if (is_key(out)) {
        return ERR_OK;
    }
    return container_next(&found, out);
}

/* Checks whether the object may enter the keyring. Inserting a session object from a blob is just a
 * key use, so a Crypto User may do it, and policy 28 (key management) does not apply. */
static enum err may_enter(const struct container_job *job,
                          const struct session_keys *keys,
                          const struct key_info *info)
{
    uint64_t policies = keys->session_info.policies;
    unsigned curve = 0;
    /* No core exports module objects, but a holder of the domain secret could forge them. */
    if ((info->flags & SEAL_MODULE) != 0 || module_owns_id(job->object.header.object_id)) {
        return ERR_BLOB_INVALID;
    }
    TRY(worker_container_gate(job->w, keys, job->gate, info->class));
    if (job->object.header.kind == BLOB_SESSION && job->header.purpose == CONTAINER_MASKED) {
        policies |= UINT64_C(1) << POLICY_KEY_MANAGEMENT;
    } else if (keys->session_info.role == ROLE_CU) {
        return ERR_ROLE;
    }
    if (object_curve_of(job->object.a, &curve) != ERR_OK) {
        curve = 0;
    }
    const struct worker_policy_query asked = { .act = WORKER_MAKE,
                                               .mechanism = WORKER_NO_MECHANISM,
                                               .not_approved =
                                                   !mech_approved_key(info->type, curve),
                                               .other = info };
    return worker_policy_check(policies, &asked, worker_now_s(job->w, keys), &job->w->denial);
}

/* The answer's three sections as they grow. Blobs are written in place. */
struct unpacked {
    struct answer *a;
    struct session_keys *keys;
    uint64_t generation;
    size_t size;
    bool has_key; /* a preview has given out a session key */
    struct buf attributes;
    uint8_t tags[LIMIT_CONTAINER_OBJECTS * (SEARCH_TAGS + ID_SIZE)];
    uint8_t former_ids[LIMIT_CONTAINER_OBJECTS][ID_SIZE];
    uint32_t tightened[LIMIT_CONTAINER_OBJECTS]; /* see restrict_arrival */
    bool renames;
};
static void unpacked_drop(struct unpacked *u)
{
    buf_drop(&u->attributes);
}

static enum err add_attributes(struct unpacked *u, const struct seal_opened *o, struct bytes blob)
{
    uint8_t head[4 + CONTAINER_RECEIPT] = { 0 }, *receipt = head + 4;
    put_u32(head, (uint32_t)(CONTAINER_RECEIPT + o->a.size));
    memcpy(receipt, o->header.object_id, ID_SIZE);
    put_u64(receipt + CONTAINER_RECEIPT_GENERATION, u->generation + 1);
    receipt[CONTAINER_RECEIPT_PRIVATE] = o->has_info;
    if (o->header.kind == BLOB_SESSION && blob.size > 0) {
        digest_sha256(&blob, 1, receipt + CONTAINER_RECEIPT_HASH);
    }
    TRY(buf_append(&u->attributes, bytes_of(head, sizeof head), LIMIT_CONTAINER_REPLY));
    return buf_append(&u->attributes, o->a, LIMIT_CONTAINER_REPLY);
}

static enum err make_session_object(struct seal_opened *o, struct buf *attributes)
{
    TRY(buf_append(attributes, o->a, LIMIT_BLOB));
    TRY(template_put_bool(attributes, ATTRIBUTES_TOKEN, false));
    o->a = buf_bytes(attributes);
    o->header.kind = BLOB_SESSION;
    return ERR_OK;
}

/* An object under another id is a copy, so the rules of COPY apply to it. */
static enum err rename_object(struct container_job *job,
                              const struct unpacked *u,
                              const struct key_rename *rename,
                              struct buf *attributes)
{
    struct seal_opened *o = &job->object;
    const struct worker_policy_query asked = { .act = WORKER_COPY,
                                               .mechanism = WORKER_NO_MECHANISM,
                                               .other = &o->info };
    const struct key_use use = { .worker = job->w,
                                 .keys = u->keys,
                                 .opened = { .header = o->header, .a = o->a },
                                 .info = &o->info };
    if (o->header.kind == BLOB_SESSION || (o->info.flags & SEAL_PKA_ASSIGNED) != 0 ||
        bytes_all_zero(bytes_of(rename->object_id, ID_SIZE))) {
        return ERR_PROHIBITED;
    }
    TRY(worker_policy_check(u->keys->session_info.policies, &asked, worker_now_s(job->w, u->keys),
                            &job->w->denial));
    if (worker_approval_applies(u->keys)) {
        TRY(worker_approval_key(&use, bytes_of(NULL, 0)));
    }
    TRY(buf_append(attributes, o->a, LIMIT_BLOB));
    TRY(key_rename_apply(rename, attributes));
    o->a = buf_bytes(attributes);
    memcpy(o->header.object_id, rename->object_id, ID_SIZE);
    return ERR_OK;
}

/* A cloned session copy follows this keyring's instance of its key, as an HA group needs.
 * So does a key from a container that may predate the stored key's state, if the daemon could not
 * supply that state. */
static enum err seal_here(struct container_job *job,
                          const struct unpacked *u,
                          uint8_t *out,
                          size_t capacity,
                          size_t *size)
{
    struct seal_opened *o = &job->object;
    KEY_USE_SCOPED stored = { .worker = job->w, .keys = u->keys };
    if (o->header.kind == BLOB_SESSION) {
        memcpy(o->header.bind, u->keys->session_info.family, ID_SIZE);
        const struct core_request *r = job->request;
        const bool hidden =
            job->key_only && worker_stc_hides(r, r->section[CORE_IN(BLOB_INSERT, blob)]);
        if (hidden || (container_is_preview(r->number) && is_key(o))) {
            TRY(worker_copy_preview(&stored, o));
        } else {
            TRY(worker_copy_adopt(&stored, o, &job->header));
        }
    }
    o->header.generation = u->generation;
    o->header.mark = stored.follows ? BLOB_MARK_FOLLOWS : 0;
    TRY(seal_again(&u->keys->ring, o, out, capacity, size));
    if (!stored.follows) {
        return ERR_OK;
    }
    return worker_copy_link(u->keys, &stored.origin, o->a, out, capacity, size);
}

static enum err seal_one(struct container_job *job,
                         struct unpacked *u,
                         const struct key_choice *choice)
{
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED restricted = { 0 };
    struct seal_opened *o = &job->object;
    const bool preview = container_is_preview(job->request->number);
    size_t size = 0;
    worker_event_object(job->w, bytes_of(o->header.object_id, ID_SIZE));
    if (job->count == job->header.count ||
        seal_a_check(o->header.kind, o->a, o->has_info ? &o->info : NULL) != ERR_OK) {
        return ERR_BLOB_INVALID;
    }
    if (!o->has_info) {
        TRY(object_info_from_public(o->a, &o->info));
    }
    TRY(may_enter(job, u->keys, &o->info));
    if (u->a->left - u->size < 4) {
        return ERR_BLOB_SIZE;
    }
    const bool chosen = job->request->section[CORE_IN(BLOB_INSERT, choices)].size > 0;
    const bool unlocks = preview && chosen && is_key(o);
    u->has_key = u->has_key || unlocks;
    if (preview && !unlocks && !stored_is_record(stored_kind_of(o->header.object_id, o->a, NULL))) {
        put_u32(u->a->at + u->size, 0);
        u->size += 4;
        count_object(job, o);
        return add_attributes(u, o, bytes_of(NULL, 0));
    }
    memcpy(u->former_ids[job->count], o->header.object_id, ID_SIZE);
    if (preview) {
        TRY(make_session_object(o, &attributes));
    } else if (choice->rename != NULL) {
        u->renames = true;
        TRY(rename_object(job, u, choice->rename, &attributes));
    }
    /* The object keeps the state that it was packed with, and the target can only tighten it. */
    WAY_ASSERT_INHERITS_ALL(CLONE);
    WAY_ASSERT_INHERITS_ALL(BLOB);
    WAY_ASSERT_INHERITS_ALL(ARCHIVE);
    WAY_ASSERT_INHERITS_ALL(ELSEWHERE);
    WAY_ASSERT_INHERITS_ALL(HA_GROUP);
    TRY(restrict_arrival(job->w, o, choice->min_state, &restricted, &u->tightened[job->count]));
    uint8_t *at = u->a->at + u->size;
    TRY(seal_here(job, u, at + 4, u->a->left - u->size - 4, &size));
    put_u32(at, (uint32_t)size);
    u->size += 4 + size;
    TRY(worker_tags_of(u->keys, bytes_of(at + 4, size), o->a,
                       u->tags + (size_t)job->count * SEARCH_TAGS));
    u->a->reply->number |= pqc_needs(o->info.type);
    if (!preview && (seal_state_flags(o->a) & SEAL_LIMITED) != 0) {
        u->a->reply->number |= CORE_NEEDS_KEY_RULES;
    }
    count_object(job, o);
    return add_attributes(u, o, bytes_of(at + 4, size));
}

static enum err seal_key_only(struct container_job *job, struct bytes body, struct unpacked *u)
{
    BUF_SCOPED attributes = { 0 };
    TRY(worker_container_key(body, &job->object));
    TRY(make_session_object(&job->object, &attributes));
    TRY(object_restrict(restriction_merge(restriction_of(job->object.a), job->stored_state),
                        &attributes, &job->object.info));
    job->object.a = buf_bytes(&attributes);
    return seal_one(job, u, &(struct key_choice){ .rename = NULL });
}

static enum err seal_if_chosen(struct container_job *job, struct unpacked *u)
{
    struct key_choice choice;
    const enum err e = key_choices_find(job->request->section[CORE_IN(BLOB_INSERT, choices)],
                                        job->object.header.object_id, &choice);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    return seal_one(job, u, &choice);
}

enum err worker_container_unpack(struct container_job *job,
                                 const struct container_key *key,
                                 const struct container_passwords *passwords,
                                 struct bytes sealed,
                                 struct answer *a)
{
    __attribute__((cleanup(unpacked_drop))) struct unpacked u = { .a = a };
    struct session_keys *keys = NULL;
    job->size = job->header.body_size;
    struct bytes body = bytes_of(job->w->container.data, job->size);
    TRY(container_open(key, passwords, &job->header, sealed, job->w->container.data));
    TRY(worker_keys_get(job->w, job->request->handle, &keys));
    TRY(worker_may_make(keys));
    u.generation = worker_later_generation(job->w, keys);
    u.keys = keys;
    if (job->key_only) {
        TRY(seal_key_only(job, body, &u));
    }
    while (!job->key_only && body.size > 0) {
        TRY(container_next(&body, &job->object));
        TRY(seal_if_chosen(job, &u));
    }
    answer_add(a, u.size);
    TRY(answer_copy(a, buf_bytes(&u.attributes)));
    const size_t tags = (size_t)job->count * SEARCH_TAGS,
                 ids = u.renames ? (size_t)job->count * ID_SIZE : 0;
    memcpy(u.tags + tags, u.former_ids, ids);
    TRY(answer_copy(a, bytes_of(u.tags, tags + ids)));
    if (container_is_preview(job->request->number) && !u.has_key) {
        job->w->audit.noted = true; /* no object has entered the keyring */
        return ERR_OK;
    }
    TRY(audit(job));
    for (size_t i = 0; i < job->count; i++) {
        TRY(restrict_audit_arrival(job->w, job->ids + i * ID_SIZE, u.tightened[i]));
    }
    return ERR_OK;
}
