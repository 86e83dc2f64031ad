/* SPDX-License-Identifier: Apache-2.0 */
/* Records on a virtual slot, and thus named keys. The first member decides each compare-and-set,
 * and the others receive the result. A revision is a handle and the number of its member. */
#include <unistd.h>

#include "client/ha/group.h"
#include "client/include/ringkeep_blobs.h"
#include "client/transaction.h"
#include "proto/stored/plan.h"

#define MEMBER_SHIFT 48u
#define COPY_ATTEMPTS 16u
#define POLL_MS 20u

struct access {
    struct ha_group *group;
    struct virtual_call call;
    struct ringkeep_record record; /* with the primary member's own revision */
    enum stored_kind kind;
    uint8_t id[ID_SIZE];
    struct ha_member *primary;
};

uint64_t ha_revision_of(const struct ha_member *m, uint64_t handle)
{
    return handle | (uint64_t)ha_index(m) << MEMBER_SHIFT;
}

/* -- reading -- */

static enum err get(struct access *a)
{
    enum err e = ha_serve(a->group, &a->call, &a->primary);
    if (e == ERR_NOTFOUND && (a->call.get.flags & RECORD_LOCAL) == 0 && ha_catch_up(a->group)) {
        e = ha_serve(a->group, &a->call, &a->primary);
    }
    TRY(e);
    a->record.revision = ha_revision_of(a->primary, a->record.revision);
    return ERR_OK;
}

static enum err add_names(struct access *a,
                          const struct ha_member *m,
                          const struct record_names *real,
                          struct record_names *out)
{
    const struct ringkeep_record *rows = (const void *)real->rows.data;
    for (size_t i = 0; i < real->rows.size / sizeof *rows; i++) {
        stored_record_id(bytes_of_text(rows[i].space), bytes_of_text(rows[i].name), a->id);
        if (ha_search_source(a->group, a->id, a->primary->bit, ha_reachable(a->group)) == m->bit &&
            !record_names_add(out, rows[i].name, ha_revision_of(m, rows[i].revision))) {
            return out->error;
        }
    }
    return ERR_OK;
}

static enum err list(struct access *a, struct record_names *out)
{
    RECORD_NAMES_SCOPED names = { .space = out->space };
    struct ha_group *g = a->group;
    struct virtual_call call = a->call;
    call.list.out = &names;
    if ((call.list.flags & RECORD_LOCAL) == 0) {
        (void)ha_catch_up(g);
    }
    TRY(ha_serve(g, &call, &a->primary));
    TRY(add_names(a, a->primary, &names, out));
    HA_EACH_OF (g, (g->stale & a->primary->bit) != 0 ? ha_reachable(g) & ~a->primary->bit : 0, m) {
        record_names_drop(&names);
        TRY(ha_result(g, m, ha_attempt(m, &call, LIMIT_REQUEST_MS)));
        TRY(add_names(a, m, &names, out));
    }
    return ERR_OK;
}

/* -- before a write -- */

static bool is_primary_current(const struct access *a)
{
    const struct ha_difference r = ha_difference_of(a->group, a->id);
    return (r.behind & a->primary->bit) == 0 && ((r.flags & HA_DESTROYED) == 0 || r.avoid == 0) &&
           ha_choose(a->group, 0, HA_IN_ORDER) == a->primary;
}

/* Picks the first reachable member. All must be reachable, except for a KMIP state: that can be
 * merged later, and a revocation must not wait for an absent cluster. Neither need settings, if the
 * caller reports whom they missed. */
static enum err choose_primary(struct access *a)
{
    struct ha_group *g = a->group;
    TRY(ha_check(g, g->all, LIMIT_CONNECT_MS, HA_ROUTINE));
    const unsigned reachable = ha_reachable(g);
    const bool merges = a->kind == STORED_KMIP_STATE || a->call.partial;
    HA_EACH_OF (g, !merges || reachable == 0 ? ~reachable : 0, m) {
        client_text_set("changing a named key or record needs every member of the group, and %s is "
                        "unavailable (%s); "
                        "bring it back, or run 'ringkeep hagroup remove'",
                        m->name, ringkeep_error_text(m->error));
        return ERR_UNREACHABLE;
    }
    a->primary = &g->member[__builtin_ctz(reachable)];
    return ERR_OK;
}

/* A member that lacks the previous change must not get this one on top. Usually that change's
 * caller is about to commit it there. */
static enum err update_others(const struct access *a)
{
    struct ha_group *g = a->group;
    struct ringkeep_ha_sync report = { 0 };
    const uint64_t until_ms = client_now_ms() + LIMIT_HA_COMMIT_MS;
    while ((ha_difference_of(g, a->id).behind & ha_reachable(g)) != 0) {
        if (client_now_ms() >= until_ms) {
            return g->definition->manual ? ERR_OK : ha_synchronize(g, &report);
        }
        (void)usleep(POLL_MS * 1000);
        TRY(ha_check(g, 0, LIMIT_CONNECT_MS, HA_LINEARIZABLE));
    }
    return ERR_OK;
}

/* Brings the primary up to date. ERR_CONFLICT if the caller's revision is another member's. */
static enum err update_primary(struct access *a)
{
    struct ha_group *g = a->group;
    struct ringkeep_ha_sync report = { 0 };
    if (!is_primary_current(a)) {
        TRY(ha_check(g, 0, LIMIT_CONNECT_MS, HA_LINEARIZABLE));
    }
    if (!is_primary_current(a) && !g->definition->manual) {
        TRY(ha_synchronize(g, &report));
    }
    if (!is_primary_current(a)) {
        client_text_set(
            "the members of the group differ; run 'ringkeep hagroup synchronize' first");
        return ERR_REFUSED;
    }
    if (a->record.revision != 0 && a->record.revision >> MEMBER_SHIFT != ha_index(a->primary)) {
        return ERR_CONFLICT;
    }
    a->record.revision &= (UINT64_C(1) << MEMBER_SHIFT) - 1;
    return ERR_OK;
}

static enum err refuse_conflict(const struct access *a)
{
    client_text_set("conflict: '%s' stands for different keys in the group's members; 'ringkeep "
                    "hagroup synchronize' keeps each under a new name",
                    a->record.name);
    return ERR_REFUSED;
}

static enum err check_unguarded(struct ha_group *g, const struct ha_member *m, const uint8_t *id)
{
    BUF_SCOPED attributes = { 0 };
    const enum err e = ha_fetch(m, id, &attributes);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    client_lock(g->root);
    const bool guarded = client_guard_of(&m->guards, id, buf_bytes(&attributes), NULL);
    client_unlock(g->root);
    if (guarded) {
        client_text_set(
            "the key has an approval rule or a module at %s, so a new version could not be cloned; "
            "lift the rule for the rotation, or create a new key",
            m->name);
    }
    REQUIRE(!guarded, ERR_KEY_GUARDED);
    return ERR_OK;
}

static bool has_conflict(struct ha_group *g, const struct key_state *k)
{
    uint8_t id[ID_SIZE];
    for (uint64_t version = k->oldest; version <= (uint64_t)k->latest + 1; version++) {
        for (unsigned part = 0; part < KEY_PARTS; part++) {
            if (key_part_id(k, (uint32_t)version, part, id) &&
                (ha_difference_of(g, id).flags & HA_CONFLICT) != 0) {
                return true;
            }
        }
    }
    return false;
}

static bool adds_object(const struct access *a)
{
    return a->call.op == VIRTUAL_RECORD_GENERATE || a->call.op == VIRTUAL_RECORD_CREATE;
}

static enum err check_key(const struct access *a)
{
    BUF_SCOPED value = { 0 };
    struct ha_group *g = a->group;
    struct ringkeep_record record = a->record;
    struct key_state k;
    uint8_t id[ID_SIZE];
    if ((ha_difference_of(g, a->id).flags & HA_CONFLICT) != 0) {
        TRY(refuse_conflict(a));
    } else {
        TRY(ha_record_read(a->primary, &record, 0, &value));
    }
    if (key_state_decode(buf_bytes(&value), &k) != ERR_OK || k.latest == 0) {
        return ERR_OK;
    }
    if (g->avoided != 0 && has_conflict(g, &k)) {
        TRY(refuse_conflict(a));
    }
    (void)key_part_id(&k, k.latest, KEY_PART_KEY, id);
    HA_EACH_OF (g, adds_object(a) && g->count > 1 ? g->all : 0, m) {
        TRY(check_unguarded(g, m, id));
    }
    return ERR_OK;
}

/* -- writing -- */

/* Copies the primary's record to m. Reading m first makes concurrent writers converge. */
static enum err copy_once(const struct access *a, const struct ha_member *m)
{
    BUF_SCOPED own = { 0 };
    BUF_SCOPED value = { 0 };
    BUF_SCOPED result = { 0 };
    struct ringkeep_record target = a->record, source = a->record;
    TRY(ha_record_read(m, &target, RINGKEEP_LINEARIZABLE, &own));
    TRY(ha_record_read(a->primary, &source, RINGKEEP_LINEARIZABLE, &value));
    if (ha_is_staging(a->group)) {
        struct ringkeep_object staged;
        if (client_staging_find(client_staging_of(m->client, m->id), a->id, &staged)) {
            target.revision = 0; /* the transaction has deleted it */
            buf_clear(&own);
        } else {
            REQUIRE(source.revision == a->record.revision, ERR_CONFLICT);
        }
        buf_clear(&value);
        TRY(buf_append(&value, a->call.value, RINGKEEP_RECORD_MAX));
    } else if (source.revision == 0) {
        return ERR_OK;
    }
    if (copy_overwrite_loses(a->kind, buf_bytes(&value), buf_bytes(&own))) {
        /* It was changed through a real slot. A later KMIP stage spreads by synchronization. */
        if (a->kind == STORED_KEY_STATE) {
            return refuse_conflict(a);
        }
        return ERR_OK;
    }
    TRY(copy_overwrite_value(a->kind, buf_bytes(&value), buf_bytes(&own), &result));
    struct restriction rules = *a->call.rules;
    if (a->kind == STORED_KEY_STATE &&
        !ha_is_staging(a->group)) { /* its value may be a later one */
        TRY(record_read_state(&(struct record_store){ a->primary->client, a->primary->id }, a->id,
                              &rules));
        rules = restriction_merge(rules, *a->call.rules);
    }
    return record_put(&(struct record_store){ m->client, m->id }, &target, buf_bytes(&result),
                      rules);
}

static enum err stage_copies(const struct access *a)
{
    const unsigned reachable = ha_reachable(a->group);
    GROUP_TIMEOUT(LIMIT_CALL_MS);
    HA_EACH_OF (a->group, reachable & ~a->primary->bit, m) {
        const enum err e = copy_once(a, m);
        if (e != ERR_OK) {
            return ha_staging_missed(a->group, m->bit, ha_result(a->group, m, e));
        }
    }
    return ha_staging_missed(a->group, ~reachable, ERR_OK);
}

static enum err put(struct access *a)
{
    struct ha_group *g = a->group;
    unsigned done = a->primary->bit;
    struct client_text text = { 0 };
    if (a->call.partial && ha_reachable(g) != g->all) {
        TRY(ha_split_mark(g, a->id, a->record.name));
    }
    TRY(ha_attempt(a->primary, &a->call, LIMIT_CONNECT_MS));
    if (ha_is_staging(g)) {
        return stage_copies(a);
    }
    HA_EACH_OF (g, ha_reachable(g) & ~done, m) {
        enum err e = ERR_CONFLICT;
        for (unsigned i = 0; i < COPY_ATTEMPTS && e == ERR_CONFLICT; i++) {
            e = copy_once(a, m);
        }
        struct ha_member *origin = ha_failure_origin(g, m, e);
        if (e == ERR_OK) {
            done |= m->bit;
        } else if (!ha_failed(g, origin, e) || origin != m) {
            (void)ha_blame(origin, e, "");
            const struct client_text cause = client_text_save();
            ha_members_differ(g, cause.text);
            text = client_text_save();
        }
        if (origin != m) {
            break; /* the others have no source either */
        }
    }
    a->record.revision = ha_revision_of(a->primary, a->record.revision);
    const enum err e = ha_markers_put(g, a->primary, g->all & ~done);
    HA_EACH_OF (g, done & ~a->primary->bit, m) { /* they may outlive the primary */
        (void)!ha_markers_put(g, m, g->all & ~done);
    }
    ha_missed_add(g, g->all & ~done);
    ha_difference_refresh(g, a->id);
    client_text_restore(&text);
    REQUIRE(e == ERR_OK && text.text[0] == '\0', ERR_UNKNOWN_OUTCOME);
    return ERR_OK;
}

/* Creates a version and clones it to every member, before any record refers to it. After an
 * error, the next rotation continues with the same objects. */
static enum err generate(struct access *a)
{
    const bool pair = !id_equal(a->call.key->object_id, a->call.other->object_id);
    const struct ringkeep_key keys[] = { *a->call.key, *a->call.other };
    const enum err e = ha_attempt(a->primary, &a->call, LIMIT_CONNECT_MS);
    if (e != ERR_EXISTS) {
        TRY(e);
    }
    HA_EACH_OF (a->group, ~a->primary->bit, m) {
        const struct ringkeep_keyring from = { a->primary->client, a->primary->id },
                                      to = { m->client, m->id };
        const size_t key_count = pair ? 2 : 1;
        /* A late commit must not bring a version to a member that has since destroyed the key. */
        enum err cloned =
            transaction_claim(&(struct record_store){ m->client, m->id }, a->id, NULL);
        if (cloned == ERR_OK && a->record.revision == 0) { /* the record would be absent again */
            cloned = ha_tombstone_guard(m, keys->object_id);
        }
        if (cloned == ERR_OK) {
            cloned = (enum err)ringkeep_clone(&from, &to, keys, key_count, NULL, NULL);
        }
        if (cloned != ERR_OK) {
            return ha_staging_missed(a->group, m->bit, ha_result(a->group, m, cloned));
        }
    }
    return e;
}

/* Destroys the object, starting at the primary unless another member guards it more strictly. */
static enum err destroy(struct access *a)
{
    struct virtual_call call = { .op = VIRTUAL_DESTROY, .key = a->call.key, .token = true };
    struct ringkeep_record now = a->record;
    if (a->record.revision != 0 && (ha_avoid(a->group, call.key) & a->primary->bit) == 0) {
        call.record = &a->record;
        const enum err e = ha_write(a->group, &call, a->primary);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    TRY(ha_record_read(a->primary, &now, RINGKEEP_LINEARIZABLE, NULL));
    call.record = NULL;
    REQUIRE(a->record.revision == 0 || now.revision == a->record.revision, ERR_CONFLICT);
    return ha_write(a->group, &call, NULL);
}

static enum err change(struct access *a)
{
    TRY(ha_check_writer(a->group));
    TRY(choose_primary(a));
    if (a->kind == STORED_KEY_STATE) {
        TRY(check_key(a));
    }
    TRY(update_primary(a));
    if (ha_staging_rank(a->primary, HA_RANK_RECORD)) {
        TRY(update_others(a));
    }
    if (a->call.op == VIRTUAL_RECORD_PUT) {
        return put(a);
    }
    if (adds_object(a)) {
        return generate(a);
    }
    return destroy(a);
}

bool ha_is_credential(const struct ringkeep_record *r)
{
    const enum stored_kind kind = stored_kind_of_space(bytes_of_text(r->space));
    return stored_row(kind)->action[STORED_SYNCHRONIZE] == STORED_DO_SKIP;
}

enum err ha_record_call(struct ha_group *g, const struct virtual_call *call)
{
    struct access a = { .group = g, .call = *call, .record = *call->record };
    const struct ringkeep_key key = { .object_id = a.id };
    a.call.record = &a.record;
    a.kind = stored_kind_of_space(bytes_of_text(a.record.space));
    if (ha_is_credential(call->record)) {
        return ha_attempt(g->member, call,
                          g->member->error == 0 ? LIMIT_CALL_MS : LIMIT_CONNECT_MS);
    }
    if (call->op == VIRTUAL_RECORD_LIST) {
        return list(&a, call->list.out);
    }
    stored_record_id(bytes_of_text(a.record.space), bytes_of_text(a.record.name), a.id);
    a.call.key = call->key != NULL ? call->key : &key;
    if (ha_operation_of(call)->replication == HA_REPLICATE_RECORD) {
        TRY(change(&a));
        if (ha_is_staging(g)) {
            return ERR_OK; /* the caller's revision holds until the commit */
        }
    } else {
        TRY(get(&a));
    }
    call->record->revision = a.record.revision;
    return ERR_OK;
}
