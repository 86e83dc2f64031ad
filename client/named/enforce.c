/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the sealed rules of a key's objects with its settings, and writes the differences. So a
 * repeated change completes an interrupted one. */
#include "client/named/enforce.h"

#include <sys/param.h>

#include "client/cluster_version.h"
#include "client/named/change.h"
#include "client/named/restrict.h"
#include "proto/stored/key_limits.h"

#define OBJECTS_MAX ((size_t)(KEY_VERSIONS_MAX + 1) * KEY_PARTS)

struct object_change {
    struct named_stop object;
    struct restriction_change change;
    bool stops;
};
#define EACH_CHANGE(x, c)                                                                          \
    for (const struct object_change *c = (const void *)(x)->changes.data;                          \
         c != NULL &&                                                                              \
         c < (const struct object_change *)(const void *)(x)->changes.data + (x)->count;           \
         c++)

void enforcement_drop(struct enforcement *x)
{
    buf_drop(&x->changes);
    state_merges_drop(&x->approvals);
}

static enum err read_record(const struct record_store *s, const char *name, struct restriction *out)
{
    uint8_t id[ID_SIZE];
    record_id_of_key(name, id);
    const enum err e = record_read_state(s, id, out);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e); /* an ordinary key has none yet */
    *out = restriction_only(*out, RESTRICTION_RULES);
    return ERR_OK;
}

static uint64_t time_of(uint64_t stored_us, const struct named_key *k, bool is_set)
{
    const struct key_state state = named_state(k);
    return is_set ? MAX(stored_us + 1, named_now_us()) : key_limits_time(stored_us, &state);
}

static enum err plan_object(struct enforcement *x,
                            const struct record_store *s,
                            const struct key_state *k,
                            struct named_stop object,
                            bool is_coming)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    const enum err e = record_find(s, object.id, 0, &attributes, &o);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    const enum stored_kind kind = stored_kind_of(object.id, buf_bytes(&attributes), NULL);
    if (e == ERR_NOTFOUND
            ? !is_coming
            : kind != STORED_KEY && kind != STORED_BOUND_KEY && kind != STORED_PUBLIC_KEY) {
        return ERR_OK;
    }
    const struct restriction own = restriction_of(buf_bytes(&attributes));
    const struct restriction wanted = key_limits_apply(own, k, x->record, object.version);
    uint32_t parts = e == ERR_NOTFOUND ? key_limits_bound(x->record) : own.flags ^ wanted.flags;
    if (parts == 0) {
        return ERR_OK;
    }
    parts |= (parts & RESTRICTION_RETIRED) != 0 ? RESTRICTION_RETIRED : 0u;
    object.use = restriction_effect(wanted.flags) & RESTRICTION_USE;
    const struct object_change c = { object,
                                     { .parts = parts, .state = restriction_only(wanted, parts) },
                                     object.use >
                                         (restriction_effect(own.flags) & RESTRICTION_USE) };
    if (e == ERR_OK && (parts & RESTRICTION_RETIRED) != 0) {
        TRY(state_merges_add(&x->approvals, object.id, buf_bytes(&attributes), &c.change));
    }
    x->count++;
    return buf_append(&x->changes, bytes_of(&c, sizeof c), OBJECTS_MAX * sizeof c);
}

static enum err plan_version(struct enforcement *x,
                             const struct record_store *s,
                             const struct key_state *k,
                             uint32_t version,
                             bool lacks_hmac)
{
    for (enum key_part part = KEY_PART_KEY; part < KEY_PARTS; part++) {
        struct named_stop object = { .version = version };
        if (key_part_id(k, version, part, object.id)) {
            TRY(plan_object(x, s, k, object, lacks_hmac && part == KEY_PART_HMAC));
        }
    }
    return ERR_OK;
}

enum err enforcement_plan(struct enforcement *x,
                          const struct record_store *s,
                          const struct named_key *k,
                          const struct ringkeep_named_settings *settings,
                          uint32_t parts,
                          bool are_set)
{
    struct restriction stored = { 0 };
    uint64_t since_s = 0;
    buf_clear(&x->changes);
    x->count = 0;
    x->record = stored;
    if (parts != 0) {
        TRY(read_record(s, k->shown.name, &stored));
        TRY(client_rules_since(s->client, s->keyring_id, &since_s));
    }
    if (since_s == 0) { /* an HA group may have one keyring in which the key is bound */
        parts &= key_limits_bound(stored);
    }
    x->binds = (parts & ~key_limits_bound(stored)) != 0;
    x->record = restriction_only(
        (struct restriction){ .retirement_counter = time_of(stored.retirement_counter, k, are_set),
                              .deletion_counter = time_of(stored.deletion_counter, k, are_set) },
        parts);
    struct named_key changed = *k; /* borrows from k */
    changed.shown.settings = *settings;
    const struct key_state state = named_state(&changed);
    /* The next version counts, because a rotation in an HA group may have begun it. */
    for (uint32_t n = MAX(state.oldest, state.min_available); n <= state.latest + 1 && parts != 0;
         n++) {
        TRY(plan_version(x, s, &state, n, k->lacks_hmac && n == 1));
    }
    return ERR_OK;
}

enum err enforcement_list_stops(const struct enforcement *x, struct buf *out)
{
    buf_clear(out);
    EACH_CHANGE(x, c)
    {
        if (c->stops) {
            TRY(buf_append(out, bytes_of(&c->object, sizeof c->object),
                           OBJECTS_MAX * sizeof c->object));
        }
    }
    return ERR_OK;
}

enum err enforcement_approve(struct enforcement *x, const struct record_store *s)
{
    TRY(state_merges_check(&x->approvals, s));
    return state_merges_begin(&x->approvals, s);
}

enum err enforcement_write(const struct enforcement *x,
                           const struct record_store *s,
                           const char *name)
{
    struct restriction now;
    EACH_CHANGE(x, c)
    {
        const struct restrict_request q = { .object_id = c->object.id, .change = c->change };
        const enum err e = restrict_run(s, &q);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    }
    if (x->count == 0 || transaction_is_staging(s)) {
        return ERR_OK;
    }
    TRY(read_record(s, name, &now));
    REQUIRE(!restriction_is_behind(x->record, restriction_only(now, key_limits_bound(x->record))),
            ERR_CONFLICT);
    return ERR_OK;
}
