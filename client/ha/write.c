/* SPDX-License-Identifier: Apache-2.0 */
/* Carries a write on a virtual slot to every reachable member. */
#include <stdio.h>
#include <unistd.h>

#include "client/ha/group.h"
#include "client/base/limits.h"
#include "client/link/call.h"
#include "client/include/ringkeep_blobs.h"

#define POLL_MS 100u

struct write {
    struct ha_group *group;
    struct virtual_call call;
    struct ha_member *first;
    struct ha_objects made;                     /* objects that the first member returned */
    struct buf blob[LIMIT_OBJECTS_PER_COMMAND]; /* virtual blobs of session objects */
    unsigned done;
    bool has_tombstone; /* some member has stored the tombstone */
    bool source_down;   /* the first member failed before the others had their copies */
};

static void write_drop(struct write *w)
{
    ha_objects_drop(&w->made);
    for (unsigned i = 0; i < LIMIT_OBJECTS_PER_COMMAND; i++) {
        buf_drop(&w->blob[i]);
    }
}

static enum err finish_at(struct write *w, const struct ha_member *m, const struct ha_objects *x)
{
    TRY(x->error);
    for (unsigned i = 0; i < x->count; i++) {
        if (x->blob[i].size > 0) {
            TRY(ha_blob_add(&w->blob[i], m->bit, buf_bytes(&x->blob[i])));
        }
    }
    w->done |= m->bit;
    return ERR_OK;
}

static bool creates(const struct virtual_call *call)
{
    return ha_operation_of(call)->replication != HA_REPLICATE_REPEAT;
}

/* Whether the call gives the same session key at this member, without another approval. */
static bool can_repeat(struct write *w, const struct ha_member *m)
{
    const struct virtual_call *call = &w->call;
    const enum ha_replication how = ha_operation_of(call)->replication;
    if (how != HA_REPLICATE_REUSE) {
        return how == HA_REPLICATE_RECREATE || how == HA_REPLICATE_REPEAT;
    }
    client_lock(w->group->root);
    const bool has_rules = m->guards.rules.size > 0;
    client_unlock(w->group->root);
    return !has_rules && call->key->authorization == NULL &&
           (ha_avoid(w->group, call->key) & m->bit) == 0;
}

/* Returns whether the member answers again before the deadline. */
static bool await_return(const struct ha_member *m, uint64_t until_ms)
{
    for (uint64_t now_ms = client_now_ms(); now_ms < until_ms; now_ms = client_now_ms()) {
        if (!client_call_is_retryable(ha_ping(m, until_ms - now_ms))) {
            return true;
        }
        (void)usleep(POLL_MS * 1000);
    }
    return false;
}

/* Only the KRCO can clone. Other roles create their session keys again, where that is possible. */
static enum err repeat_at(struct write *w, struct ha_member *m)
{
    HA_OBJECTS_SCOPED copies = { 0 };
    const bool clones = w->call.token || w->group->role == RINGKEEP_ROLE_KRCO;
    if (!clones && !can_repeat(w, m)) {
        return ERR_OK;
    }
    if (!creates(&w->call) || !clones) {
        struct virtual_call call = w->call;
        call.arg = &copies;
        call.record = NULL;
        if (call.op == VIRTUAL_DESTROY) {
            call.destroy.repeated = true;
        }
        const enum err e = ha_attempt(m, &call, LIMIT_CONNECT_MS);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
        return finish_at(w, m, &copies);
    }
    const struct ringkeep_keyring from = { w->first->client, w->first->id },
                                  to = { m->client, m->id };
    struct ringkeep_key keys[LIMIT_OBJECTS_PER_COMMAND] = { 0 };
    unsigned n = 0;
    /* The public key of a session pair comes last, and has no blob to clone. */
    for (; n < w->made.count && (w->call.token || w->made.blob[n].size > 0); n++) {
        const struct ringkeep_object *o = &w->made.object[n];
        keys[n] = (struct ringkeep_key){ o->object_id, o->blob, o->blob_size, NULL };
        if (w->call.token) {
            TRY(ha_tombstone_guard(m, o->object_id));
        }
    }
    ringkeep_object_cb keep = w->call.token ? NULL : ha_objects_keep;
    const uint64_t until_ms = client_now_ms() + w->group->root->call_ms;
    enum err e = (enum err)ringkeep_clone(&from, &to, keys, n, keep, &copies);
    const struct ha_member *origin = ha_failure_origin(w->group, m, e);
    /* Only the source has a new stored object, so it is worth waiting for. */
    if (origin == w->first && client_call_is_retryable(e) && w->call.token &&
        !ha_is_staging(w->group) && await_return(origin, until_ms)) {
        e = (enum err)ringkeep_clone(&from, &to, keys, n, keep, &copies);
        origin = ha_failure_origin(w->group, m, e);
    }
    w->source_down = origin == w->first && ha_failed(w->group, w->first, e);
    TRY(e);
    return finish_at(w, m, &copies);
}

/* Repeats the write at the other members. Returns the last refusal; outages are not errors. */
static enum err replicate(struct write *w, char text[LIMIT_ERROR_TEXT])
{
    struct ha_group *g = w->group;
    enum err refusal = ERR_OK;
    HA_EACH (g, m) {
        uint64_t probe_ms = LIMIT_HA_SILENCE_MS;
        if (m->error == 0) {
            probe_ms = LIMIT_CONNECT_MS;
        }
        if (m != w->first && w->call.token) {
            (void)ha_check(g, m->bit, probe_ms, HA_PROBE);
        }
        if (m != w->first && (m->error != 0 || w->source_down)) {
            continue;
        }
        GROUP_TIMEOUT(w->call.token ? LIMIT_CALL_MS : LIMIT_CONNECT_MS);
        enum err e;
        if (m == w->first) {
            e = finish_at(w, m, &w->made);
        } else {
            e = repeat_at(w, m);
        }
        if (e != ERR_OK && w->source_down) {
            (void)snprintf(text, LIMIT_ERROR_TEXT,
                           "%s failed after the write, before %s had a copy", w->first->name,
                           m->name);
        } else if (e != ERR_OK && !ha_failed(g, m, e)) {
            refusal = ha_blame(m, e, "");
            client_debug("%s", client_text_get());
            (void)snprintf(text, LIMIT_ERROR_TEXT, "%s", client_text_get());
        }
    }
    return refusal;
}

static bool undo_creation(struct write *w)
{
    bool undone = true;
    HA_EACH (w->group, m) {
        for (unsigned i = 0; i < w->made.count && (w->done & m->bit) != 0; i++) {
            undone =
                ringkeep_destroy(m->client, m->id, w->made.object[i].object_id) == ERR_OK && undone;
        }
    }
    return undone;
}

static bool mark_missed(struct write *w)
{
    bool marked = false;
    ha_missed_add(w->group, w->group->all & ~w->done);
    HA_EACH (w->group, m) {
        if ((w->done & m->bit) != 0 && !(m == w->first && w->source_down) &&
            ha_markers_put(w->group, m, w->group->all & ~w->done) == ERR_OK) {
            marked = true;
        }
    }
    return marked;
}

static enum err replicate_stored(struct write *w)
{
    char text[LIMIT_ERROR_TEXT] = "no member could record the change for the absent ones";
    const enum err e = replicate(w, text);
    if (ha_is_staging(w->group)) {
        if (e != ERR_OK) {
            client_text_set("%s; nothing was %s", text, creates(&w->call) ? "created" : "changed");
        }
        (void)ha_staging_rank(w->first, HA_RANK_OBJECT);
        return ha_staging_missed(w->group, ~w->done, e);
    }
    if (e != ERR_OK && creates(&w->call) && undo_creation(w)) {
        client_text_set("%s; nothing was created", text);
        return e;
    }
    const bool marked = mark_missed(w);
    if (w->call.op == VIRTUAL_DESTROY && !w->has_tombstone && w->done != w->group->all) {
        client_text_set("no member could store the tombstone, so the object may return; destroy it "
                        "again when every member is reachable");
        TRY(e);
        return ERR_UNKNOWN_OUTCOME;
    }
    if (marked && e == ERR_OK && !w->source_down) {
        return ERR_OK;
    }
    ha_members_differ(w->group, text);
    TRY(e);
    return ERR_UNKNOWN_OUTCOME;
}

/* A session object stays usable at whichever members have it. */
static enum err replicate_session(struct write *w)
{
    char text[LIMIT_ERROR_TEXT];
    const enum err e = replicate(w, text);
    if (w->done != 0) {
        return ERR_OK;
    }
    TRY(e);
    return ERR_NOMEM;
}

static enum err deliver(struct write *w, const struct virtual_call *call)
{
    bool going = call->cb != NULL;
    for (unsigned i = 0; i < w->made.count && going; i++) {
        struct ringkeep_object o = w->made.object[i];
        o.blob = w->blob[i].data;
        o.blob_size = w->blob[i].size;
        if (call->token) {
            TRY(ha_handle_of(w->group, o.object_id, &o.handle));
        }
        going = call->cb(call->arg, &o);
    }
    return ERR_OK;
}

enum err ha_check_writer(const struct ha_group *g)
{
    if (g->role == RINGKEEP_ROLE_KRCO) {
        return ERR_OK;
    }
    client_text_set(
        "only the KRCO can change the stored objects of an HA group; log in as the KRCO");
    if (g->role == 0) {
        return ERR_LOGIN_REQUIRED;
    }
    return ERR_ROLE;
}

enum err ha_write(struct ha_group *g, const struct virtual_call *call, struct ha_member *first)
{
    __attribute__((
        cleanup(write_drop))) struct write w = { .group = g, .call = *call, .first = first };
    if (call->token) {
        TRY(ha_check_writer(g));
    }
    w.call.cb = ha_objects_keep;
    w.call.arg = &w.made;
    if (call->op == VIRTUAL_DESTROY) {
        w.call.destroy.repeated = false;
        w.call.destroy.recorded = &w.has_tombstone;
    }
    if (first != NULL) {
        TRY(ha_attempt(first, &w.call, LIMIT_CONNECT_MS));
    } else {
        TRY(ha_serve(g, &w.call, &w.first));
    }
    if (call->token) {
        TRY(replicate_stored(&w));
    } else {
        TRY(replicate_session(&w));
    }
    if (call->token && !creates(call)) {
        ha_difference_refresh(g, call->key->object_id);
    }
    return deliver(&w, call);
}
