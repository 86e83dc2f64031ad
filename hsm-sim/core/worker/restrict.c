/* SPDX-License-Identifier: Apache-2.0 */
/* Changes and enforces the state that is sealed into keys, and into the records of named keys. */
#include "hsm-sim/core/worker/restrict.h"

#include <stdio.h>

#include "hsm-sim/core/worker/approval.h"
#include "hsm-sim/core/worker/events.h"
#include "hsm-sim/core/worker/signing.h"
#include "proto/stored/key_limits.h"
#include "proto/stored/kmip_state.h"

static bool is_key_record(const struct key_use *use)
{
    return use->opened.header.kind == BLOB_TOKEN &&
           stored_kind_of(use->opened.header.object_id, use->opened.a, NULL) == STORED_KEY_STATE;
}

uint32_t restrict_guards(const struct key_info *key)
{
    return (key->flags & SEAL_GUARDS) / (SEAL_PROTECTED / RESTRICTION_PROTECTED);
}

enum err restrict_check_way(const struct key_info *key, enum way way)
{
    REQUIRE(!way_refuses(way, restrict_guards(key)), ERR_KEY_DISABLED);
    return ERR_OK;
}

/* A named key that derives with plain HKDF looks like any base key. The two ways differ only in the
 * recording, which concerns the private keys that transit's derivation alone can make. */
enum way restrict_way_of_derived(unsigned class)
{
    return class == SEAL_CLASS_PRIVATE ? WAY_DERIVATION : WAY_PKCS11_DERIVATION;
}

enum err restrict_check_use(const struct key_info *key, const struct key_act *act)
{
    if (act->op == MECH_DERIVE) { /* the derived key has the state too, and must stay in the core */
        REQUIRE((act->other->flags & SEAL_EXTRACTABLE) == 0, ERR_KEY_DISABLED);
        return restrict_check_way(key, restrict_way_of_derived(act->other->class));
    }
    REQUIRE((key->flags & SEAL_DISABLED) == 0, ERR_KEY_DISABLED);
    REQUIRE(act->op == MECH_DECRYPT || act->op == MECH_VERIFY || act->op == MECH_UNWRAP ||
                act->op == MECH_DECAPSULATE,
            ERR_KEY_DISABLED);
    return ERR_OK;
}

static bool read_record(const uint8_t id[ID_SIZE], struct bytes stored, struct key_state *out)
{
    struct bytes value;
    return stored_record_value(id, stored, &value) == ERR_OK &&
           key_state_decode(value, out) == ERR_OK;
}

static bool denies_deletion(const struct key_use *use)
{
    const struct restriction state = restriction_of(use->opened.a);
    struct key_state k;
    if (state.deletion_counter == 0 || !is_key_record(use)) {
        return (state.flags & RESTRICTION_DENIED) != 0;
    }
    return read_record(use->opened.header.object_id, use->info->material, &k) &&
           key_state_is_usable(&k) && (k.flags & KEY_DELETION_ALLOWED) == 0;
}

/* The log replaces a record that has a state only with one that restrict_pass_to_record made.
 * Whoever may destroy a key may also allow its deletion, so the caller's word on the settings
 * suffices. */
enum err restrict_check_destroy(const struct key_use *use, const struct core_request *r)
{
    if (r->number == CORE_DESTROY_REPLACES && is_key_record(use)) {
        return ERR_OK;
    }
    REQUIRE(use->opened.header.mark != BLOB_PROTECTED, ERR_KEY_PROTECTED);
    REQUIRE(r->number == CORE_DESTROY_BY_SETTINGS || !denies_deletion(use), ERR_PROHIBITED);
    return ERR_OK;
}

/* A deactivated key has already lost the usages that protect new data. */
enum err restrict_check_lost_usages(const struct key_use *use, uint32_t lost)
{
    const uint32_t flags = restriction_of(use->opened.a).flags;
    if ((flags & RESTRICTION_DEACTIVATED) != 0) {
        lost &= SEAL_DECRYPT | SEAL_UNWRAP | SEAL_VERIFY | SEAL_VERIFY_RECOVER | SEAL_DECAPSULATE;
    }
    REQUIRE(lost == 0 || (flags & RESTRICTION_DENIED) == 0 || use->opened.header.kind != BLOB_TOKEN,
            ERR_PROHIBITED);
    return ERR_OK;
}

static bool keeps_versions(const struct key_state *before, const struct key_state *after)
{
    const bool same_key =
        id_equal(before->instance, after->instance) && id_equal(before->adopted, after->adopted);
    const bool trims =
        after->oldest > before->oldest ||
        (after->min_available > before->min_available && after->min_available > before->oldest);
    return same_key && !trims && after->latest >= before->latest &&
           (key_state_is_usable(after) || !key_state_is_usable(before));
}

enum err restrict_pass_to_record(struct worker *w, struct object *o, struct bytes value)
{
    KEY_USE_SCOPED use = { 0 };
    const struct bytes replaced = w->request->section[CORE_IN(IMPORT, replaced)];
    struct key_state before, after;
    if (o->kind != BLOB_TOKEN || blob_mark(replaced) == BLOB_UNMARKED) {
        return ERR_OK;
    }
    TRY(key_use_open(&use, w, w->request->handle, replaced, SEAL_A | SEAL_K));
    REQUIRE(id_equal(use.opened.header.object_id, o->id) && is_key_record(&use) &&
                stored_kind_of(o->id, buf_bytes(&o->a), NULL) == STORED_KEY_STATE,
            ERR_KEY_PROTECTED);
    const struct restriction stored = restriction_of(use.opened.a),
                             given = restriction_of(buf_bytes(&o->a));
    if (read_record(o->id, use.info->material, &before)) {
        const bool is_valid = read_record(o->id, value, &after);
        REQUIRE(use.opened.header.mark != BLOB_PROTECTED ||
                    (is_valid && keeps_versions(&before, &after)),
                ERR_KEY_PROTECTED);
        /* A caller that gives no time for a rule would not seal its change into the versions. */
        REQUIRE(!is_valid || (key_limits_changed(&before, &after) & key_limits_bound(stored) &
                              ~key_limits_bound(given)) == 0,
                ERR_PROHIBITED);
    }
    return restriction_put(&o->a, restriction_merge(stored, given));
}

bool restrict_changes_only_deletion(const struct core_request *r)
{
    struct restriction_change change;
    return restriction_change_decode(r->section[CORE_IN(RESTRICT, change)], &change) == ERR_OK &&
           change.parts == RESTRICTION_DENIED;
}

/* Only a login at the admin socket has no client. */
bool restrict_is_restoring(const struct key_use *use, const struct core_request *r)
{
    const struct keymgr_keys *session = &use->keys->session_info;
    const struct restriction own = restriction_of(use->opened.a);
    struct restriction_change change;
    return bytes_all_zero(bytes_of(session->client_spki, sizeof session->client_spki)) &&
           restriction_change_decode(r->section[CORE_IN(RESTRICT, change)], &change) == ERR_OK &&
           change.parts == 0 &&
           restriction_merge(own, change.state).flags ==
               restriction_tighten(own, change.state).flags;
}

/* The opened object then borrows from *changed. */
static enum err set_state(struct key_use *use, struct restriction state, struct buf *changed)
{
    const bool was_recorded = signing_is_marked(use->info);
    TRY(buf_append(changed, use->opened.a, LIMIT_BLOB));
    TRY(object_restrict(state, changed, &use->opened.info));
    use->opened.a = buf_bytes(changed);
    if (signing_is_marked(use->info) == was_recorded) {
        return ERR_OK;
    }
    const enum signing_event event = was_recorded ? SIGNING_STOPPED : SIGNING_STARTED;
    return signing_note(use, event);
}

static void note_state(struct worker *w, uint32_t flags)
{
    static const char *const retired[] = { "", " retired=encryption", " retired=decryption", "" };
    (void)snprintf(w->audit.event.note, sizeof w->audit.event.note,
                   "state=%s protected=%s record_signatures=%s%s%s", restriction_use_name(flags),
                   (flags & RESTRICTION_PROTECTED) != 0 ? "yes" : "no",
                   (flags & RESTRICTION_RECORDED) != 0 ? "yes" : "no",
                   retired[(flags & RESTRICTION_RETIRED) / RESTRICTION_BELOW_ENCRYPTION],
                   (flags & RESTRICTION_DENIED) != 0 ? " deletion=deny" : "");
}

/* The LCO configures named keys, and so seals their settings into the versions. It may deactivate a
 * key whose usages it could remove. */
static enum err check_change(const struct key_use *use, const struct restriction_change *change)
{
    const uint32_t own = restriction_of(use->opened.a).flags & RESTRICTION_OWN;
    if (use->keys->session_info.role != ROLE_KRCO) {
        REQUIRE(change->parts != 0 && (change->parts & RESTRICTION_GUARDS) == 0, ERR_ROLE);
        REQUIRE((change->parts & RESTRICTION_DEACTIVATED) == 0 ||
                    use->opened.header.mark != BLOB_PROTECTED,
                ERR_KEY_PROTECTED);
    }
    REQUIRE((change->parts & RESTRICTION_USE) == 0 || change->scope != RESTRICTION_OF_OBJECT ||
                restriction_effect(own) <= (change->state.flags & RESTRICTION_USE),
            ERR_PROHIBITED);
    return ERR_OK;
}

/* A record starts again at generation 1, and the daemon stores it as a new revision. */
enum err worker_restrict(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    BUF_SCOPED changed = { 0 };
    struct seal_opened *o = &use.opened;
    struct restriction_change change;
    size_t size = 0;
    TRY(restriction_change_decode(r->section[CORE_IN(RESTRICT, change)], &change));
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(RESTRICT, blob)], SEAL_A | SEAL_K));
    TRY(worker_may_make(use.keys));
    REQUIRE(o->header.kind == BLOB_TOKEN || o->header.kind == BLOB_PUBLIC, ERR_USAGE);
    TRY(check_change(&use, &change));
    if (is_key_record(&use)) {
        change.state.flags &= RESTRICTION_GUARDS;
        o->header.generation = 0;
    } else if (o->header.kind == BLOB_TOKEN && kmip_is_value(o->a)) {
        /* Whoever has read a private key signs without the core. */
        REQUIRE((change.state.flags & RESTRICTION_RECORDED) == 0, ERR_KEY_TYPE);
    } else {
        REQUIRE(use.info->class >= SEAL_CLASS_PUBLIC, ERR_KEY_TYPE);
    }
    const struct restriction state =
        restriction_apply(restriction_of(o->a), &change, worker_later_generation(w, use.keys));
    TRY(set_state(&use, state, &changed));
    TRY(seal_again(&use.keys->ring, o, a->at, a->left, &size));
    answer_add(a, size);
    note_state(w, state.flags);
    return answer_copy(a, buf_bytes(&changed));
}

/* -- an object that is unpacked or undeleted -- */

/* Approvers and auditors see the state of an arrival as this request. */
static struct core_request as_restrict(const struct core_request *r)
{
    return (
        struct core_request){ .command = CORE_RESTRICT, .handle = r->handle, .origin = r->origin };
}

static enum err set_approved_state(struct key_use *use,
                                   struct restriction state,
                                   struct buf *changed)
{
    const uint32_t added = state.flags ^ restriction_of(use->opened.a).flags;
    REQUIRE(use->keys->session_info.role == ROLE_KRCO, ERR_ROLE);
    if (added != RESTRICTION_DENIED && worker_approval_applies(use->keys)) {
        TRY(worker_approval_key(use, bytes_of(NULL, 0)));
    }
    return set_state(use, state, changed);
}

enum err restrict_arrival(struct worker *w,
                          struct seal_opened *o,
                          struct restriction min_state,
                          struct buf *changed,
                          uint32_t *flags)
{
    const struct core_request *r = w->request;
    const struct restriction own = restriction_of(o->a),
                             state = restriction_tighten(own, min_state);
    struct core_request q = as_restrict(r);
    struct key_use use = { .worker = w, .info = &use.opened.info };
    uint8_t change[RESTRICTION_CHANGE_SIZE];
    *flags = 0;
    if (state.flags == own.flags) {
        return ERR_OK;
    }
    REQUIRE(o->header.kind == BLOB_TOKEN || o->header.kind == BLOB_PUBLIC, ERR_USAGE);
    if (!o->has_info) {
        TRY(object_info_from_public(o->a, &o->info));
    }
    REQUIRE(o->info.class >= SEAL_CLASS_PUBLIC || kmip_is_value(o->a), ERR_KEY_TYPE);
    TRY(worker_keys_get(w, r->handle, &use.keys));
    q.section[CORE_IN(RESTRICT, change)] = restriction_min_encode(state, change);
    use.opened = *o;
    w->request = &q;
    const enum err e = set_approved_state(&use, state, changed);
    w->request = r;
    *o = use.opened;
    bytes_wipe(&use.opened, sizeof use.opened);
    *flags = state.flags;
    return e;
}

enum err restrict_audit_arrival(struct worker *w, const uint8_t id[ID_SIZE], uint32_t flags)
{
    const struct core_request q = as_restrict(w->request);
    const bool noted = w->audit.noted;
    if (flags == 0) {
        return ERR_OK;
    }
    const struct audit_event event = w->audit.event;
    note_state(w, flags);
    const enum err e = worker_uses_note_each(w, &q, bytes_of(id, ID_SIZE));
    w->audit.event = event;
    w->audit.noted = noted;
    return e;
}
