/* SPDX-License-Identifier: Apache-2.0 */
/* Changes and enforces the state that is sealed into keys, and into the records of named keys. */
#include "hsm-sim/core/worker/restrict.h"

#include <stdio.h>

#include "hsm-sim/core/worker/signing.h"
#include "proto/stored/key_state.h"

static bool is_key_record(const struct key_use *use)
{
    return use->opened.header.kind == BLOB_TOKEN &&
           stored_kind_of(use->opened.header.object_id, use->opened.a, NULL) == STORED_KEY_STATE;
}

enum err restrict_check_use(const struct key_info *key, const struct key_act *act)
{
    REQUIRE((key->flags & SEAL_DISABLED) == 0, ERR_KEY_DISABLED);
    if (act->op ==
        MECH_DERIVE) { /* the derived key is decrypt-only too, and must stay in the core */
        REQUIRE((act->other->flags & SEAL_EXTRACTABLE) == 0, ERR_KEY_DISABLED);
        return ERR_OK;
    }
    REQUIRE(act->op == MECH_DECRYPT || act->op == MECH_VERIFY || act->op == MECH_UNWRAP ||
                act->op == MECH_DECAPSULATE,
            ERR_KEY_DISABLED);
    return ERR_OK;
}

/* The log replaces a record that has a state only with one that restrict_pass_to_record made. */
enum err restrict_check_destroy(const struct key_use *use, const struct core_request *r)
{
    const bool rewrites = r->number == CORE_DESTROY_REPLACES && is_key_record(use);
    REQUIRE(use->opened.header.mark != BLOB_PROTECTED || rewrites, ERR_KEY_PROTECTED);
    return ERR_OK;
}

static bool read_record(const uint8_t id[ID_SIZE], struct bytes stored, struct key_state *out)
{
    struct bytes value;
    return stored_record_value(id, stored, &value) == ERR_OK &&
           key_state_decode(value, out) == ERR_OK;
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
    if (use.opened.header.mark == BLOB_PROTECTED &&
        read_record(o->id, use.info->material, &before)) {
        REQUIRE(read_record(o->id, value, &after) && keeps_versions(&before, &after),
                ERR_KEY_PROTECTED);
    }
    return restriction_put(&o->a, restriction_of(use.opened.a));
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
    if (is_key_record(&use)) {
        o->header.generation = 0;
    } else {
        REQUIRE(use.info->class >= SEAL_CLASS_PUBLIC, ERR_KEY_TYPE);
    }
    const struct restriction state =
        restriction_apply(restriction_of(o->a), &change, worker_later_generation(w, use.keys));
    TRY(buf_append(&changed, o->a, LIMIT_BLOB));
    const bool was_recorded = signing_is_recorded(use.info);
    TRY(object_restrict(state, &changed, &o->info));
    if (signing_is_recorded(use.info) != was_recorded) {
        const enum signing_event event = was_recorded ? SIGNING_STOPPED : SIGNING_STARTED;
        TRY(signing_note(&use, event));
    }
    o->a = buf_bytes(&changed);
    TRY(seal_again(&use.keys->ring, o, a->at, a->left, &size));
    answer_add(a, size);
    (void)snprintf(w->audit.event.note, sizeof w->audit.event.note,
                   "state=%s protected=%s record_signatures=%s", restriction_use_name(state.flags),
                   (state.flags & RESTRICTION_PROTECTED) != 0 ? "yes" : "no",
                   (state.flags & RESTRICTION_RECORDED) != 0 ? "yes" : "no");
    return answer_copy(a, buf_bytes(&changed));
}
