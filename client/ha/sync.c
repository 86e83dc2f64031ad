/* SPDX-License-Identifier: Apache-2.0 */
/* Synchronizes a group: applies tombstones, reconciles attributes, then clones what is missing. */
#include "client/ha/sync.h"

#include <stdlib.h>
#include <sys/param.h>

#include "client/named/destroy.h"
#include "client/named/revocation.h"
#include "client/named/restrict.h"
#include "client/ops.h"
#include "client/transaction.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/key_state.h"
#include "proto/stored/kmip_state.h"

unsigned ha_sync_source(const struct ha_sync *s, const struct ha_difference *r)
{
    const unsigned holders = r->at[HA_OBJECT] & s->present;
    return ha_first_of((holders & ~(unsigned)r->behind) != 0 ? holders & ~(unsigned)r->behind
                                                             : holders);
}

void ha_sync_await_approval(struct ha_sync *s,
                            const struct ha_member *m,
                            const struct inventory_item *head)
{
    for (const struct inventory_item *item = head; item != NULL; item = item->next) {
        struct ha_difference *r = ha_baseline_find(&s->found, item->id);
        if (r != NULL) {
            r->settled |= (uint16_t)m->bit;
        }
    }
    s->unsafe |= m->bit;
}

/* -- copies that a member has -- */

/* A key's record stays while any member keeps a version, which the record may protect. */
static enum err check_no_version_left(struct ha_sync *s,
                                      const struct ha_member *m,
                                      struct ringkeep_record record)
{
    BUF_SCOPED value = { 0 };
    struct key_state k;
    TRY(ha_record_read(m, &record, 0, &value));
    REQUIRE(record.revision != 0, ERR_NOTFOUND);
    TRY(key_state_decode(buf_bytes(&value), &k));
    for (uint32_t version = k.latest; version > 0 && version >= k.min_available; version--) {
        struct ha_difference part = { .kind = STORED_KEY };
        (void)key_part_id(&k, version, KEY_PART_KEY, part.id);
        TRY(ha_verdict_look_up(s->group, s->present, &part));
        if (part.at[HA_OBJECT] != 0) {
            client_text_set("a member still has version %u of this key", version);
            return ERR_REFUSED;
        }
    }
    return ERR_OK;
}

/* Replaces or deletes m's outdated record. It compares again first, since a name can be reused. */
static enum err update_record(struct ha_sync *s, const struct ha_member *m, struct ha_difference r)
{
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED value = { 0 };
    const struct record_store store = { m->client, m->id };
    char label[RINGKEEP_NAME_MAX + 1] = "", name[RINGKEEP_NAME_MAX + 1] = "";
    struct ringkeep_object o;
    TRY(record_find(&store, r.id, 0, &attributes, &o));
    REQUIRE(record_name_of(&o, CKA_LABEL, label) && record_name_of(&o, CKA_APPLICATION, name),
            ERR_BAD_CONTENT);
    struct ringkeep_record own = { label + strlen(STORED_LABEL_PREFIX), name, o.handle },
                           other = own;
    const unsigned expected = r.flags & HA_STORED_FLAGS;
    TRY(ha_verdict_look_up(s->group, s->present, &r));
    TRY(ha_verdict(s->group, s->present, &r));
    REQUIRE((r.avoid & m->bit) != 0 && r.flags == expected, ERR_CONFLICT);
    if (expected == HA_DESTROYED) {
        if (r.kind == STORED_KEY_STATE) {
            TRY(check_no_version_left(s, m, own));
        }
        return (enum err)ringkeep_record_delete(m->client, m->id, &own);
    }
    TRY(ha_record_read(&s->group->member[__builtin_ctz(ha_sync_source(s, &r))], &other, 0, &value));
    REQUIRE(other.revision != 0, ERR_NOTFOUND);
    TRY((enum err)ringkeep_record_put(m->client, m->id, &own, value.data, value.size));
    s->report->changed++;
    if (r.kind == STORED_KMIP_STATE) { /* its backups may predate the revocation */
        STAGING_SUSPENDED();           /* a staged marker could not be deleted again */
        return named_mark_revocation(&store, r.id, kmip_revocation_of(buf_bytes(&value)));
    }
    return ERR_OK;
}

/* Whether the first pass cloned the object to m, where a tombstone may have arrived before it. */
static bool is_own_clone(const struct ha_sync *s, const struct ha_member *m, const uint8_t *id)
{
    const struct ha_difference *r = ha_baseline_find(&s->first, id);
    return r != NULL && (r->flags & HA_DESTROYED) == 0 && (r->at[HA_OBJECT] & m->bit) == 0;
}

/* A member may have destroyed a KMIP key without knowing that another had revoked it. The state's
 * tombstones are then withdrawn, so that the revocation spreads instead. */
static enum err keep_revocation(struct ha_sync *s, struct ha_difference *r)
{
    HA_COPIES_SCOPED copies = { 0 };
    bool revoked = false;
    TRY(ha_copies_read(s->group, s->present, r, &copies));
    HA_EACH_OF (s->group, copies.holders, m) {
        revoked =
            revoked || kmip_revocation_of(buf_bytes(&copies.of[ha_index(m)])) != REVOKED_NEVER;
    }
    if (!revoked) {
        return ERR_OK;
    }
    HA_EACH_OF (s->group, s->present & r->at[HA_TOMBSTONE], m) {
        TRY(ha_tombstone_delete(s->group, m, r->id));
    }
    r->at[HA_TOMBSTONE] = 0;
    return ha_verdict(s->group, s->present, r);
}

static enum err check_destruction(struct ha_sync *s,
                                  const struct ha_member *m,
                                  const struct ha_difference *r)
{
    BUF_SCOPED attributes = { 0 };
    const struct record_store store = { m->client, m->id };
    struct ringkeep_object o;
    uint64_t destroyed_s = UINT64_MAX;
    TRY(record_find(&store, r->id, 0, &attributes, &o));
    if ((s->present & r->at[HA_TOMBSTONE]) == 0) { /* its fingerprint cannot be checked */
        client_text_set("the member that destroyed it is unavailable; synchronize when it returns");
        return ERR_REFUSED;
    }
    HA_EACH_OF (s->group, s->present & r->at[HA_TOMBSTONE], other) {
        TRY(ha_tombstone_check(s->group, other, r->id, buf_bytes(&attributes), &destroyed_s));
    }
    if (!is_own_clone(s, m, r->id)) {
        TRY(ha_tombstone_check_order(s->group, m, &o, destroyed_s));
    }
    return ha_sync_check_deletion(s, m, r);
}

enum err ha_sync_destroy(struct ha_sync *s,
                         const struct ha_member *m,
                         const struct ha_difference *r)
{
    if (stored_is_record(r->kind)) {
        return update_record(s, m, *r);
    }
    TRY(check_destruction(s, m, r));
    DESTROYING_BY_SETTINGS();
    return (enum err)ringkeep_destroy(m->client, m->id, r->id);
}

static enum err apply_tombstone(struct ha_sync *s, const struct ha_difference *r)
{
    const unsigned sources = s->present & r->at[HA_TOMBSTONE];
    unsigned refused = r->settled;
    HA_EACH_OF (s->group, s->present & r->avoid & ~(unsigned)r->settled, m) {
        const enum err e = ha_sync_destroy(s, m, r);
        if (e == ERR_OK && r->kind != STORED_KEY_STATE) {
            s->report->destroyed++;
        }
        if (e == ERR_OK || e == ERR_NOTFOUND) {
            continue;
        }
        refused |= m->bit;
        s->unsafe |= m->bit;
        TRY(ha_refuse_object(s, m, m, r->id, e));
    }
    if (sources == 0 || r->kind == STORED_KEY_STATE) {
        return ERR_OK;
    }
    /* After a refusal, a tombstone at a member that never had the key could overrule its
     * protection. */
    const unsigned targets = refused != 0 ? r->avoid & ~refused : s->present;
    HA_EACH_OF (s->group, s->present & targets & ~sources, m) {
        const enum err e =
            ha_tombstone_copy(s->group, &s->group->member[__builtin_ctz(sources)], m, r->id);
        /* another member has the tombstone */
        if (e != ERR_FULL) {
            TRY(e);
        }
    }
    return ERR_OK;
}

static enum err count_change(struct ha_sync *s, const struct ha_member *m, enum err e)
{
    if (e == ERR_OK) {
        s->report->changed++;
    } else {
        s->unsafe |= m->bit;
    }
    return e;
}

/* The sealed state has its own operation. It comes last if it protects the key, because a protected
 * key cannot be narrowed. */
static enum err adopt_changes(struct ha_sync *s,
                              const struct ha_member *m,
                              const uint8_t *id,
                              struct buf *changes)
{
    const struct restriction_change change = { .state = restriction_of(buf_bytes(changes)) };
    const bool protects = (change.state.flags & RESTRICTION_PROTECTED) != 0;
    enum err e = ERR_OK;
    if (restriction_is_set(change.state)) {
        TRY(restriction_put(changes, (struct restriction){ 0 }));
        if (!protects) {
            TRY(count_change(s, m, client_restrict(m->client, m->id, id, &change)));
        }
    }
    if (changes->size > 0) {
        e = count_change(s, m,
                         (enum err)ringkeep_set_attributes(m->client, m->id, id, changes->data,
                                                           changes->size, NULL, NULL));
    }
    if (protects) {
        TRY(count_change(s, m, client_restrict(m->client, m->id, id, &change)));
    }
    return e;
}

static enum err reconcile(struct ha_sync *s,
                          const struct ha_member *m,
                          const struct ha_difference *r)
{
    HA_COPIES_SCOPED copies = { 0 };
    BUF_SCOPED changes = { 0 };
    bool weaker = false, assigned = false;
    TRY(ha_copies_read(s->group, s->present, r, &copies));
    REQUIRE((copies.holders & m->bit) != 0, ERR_NOTFOUND);
    TRY(ha_attributes_missed(&copies, ha_index(m), &changes, &weaker));
    (void)!template_get_bool(buf_bytes(&changes), CKA_RINGKEEP_ASSIGNED, &assigned);
    if (assigned) {
        TRY(template_remove(&changes, CKA_RINGKEEP_ASSIGNED));
    }
    TRY(adopt_changes(s, m, r->id, &changes));
    if (assigned) {
        client_text_set("another member's copy has authorization data; run 'ringkeep key assign' "
                        "on this keyring too");
    }
    REQUIRE(!assigned, ERR_REFUSED);
    return ERR_OK;
}

enum err ha_sync_update(struct ha_sync *s, const struct ha_member *m, const struct ha_difference *r)
{
    if (r->at[HA_FORGED] != 0) {
        client_text_set("its tombstone was not written with this group file, so it is neither "
                        "copied nor destroyed; destroy it if that was intended");
        return ERR_REFUSED;
    }
    if ((r->behind & ~(unsigned)r->settled & m->bit) == 0 || r->kind == STORED_KEY_STATE) {
        return ERR_OK;
    }
    if ((r->flags & HA_CONFLICT) == 0 && !stored_is_record(r->kind)) {
        return reconcile(s, m, r);
    }
    if ((r->flags & HA_HANDLED) != 0) {
        return ERR_OK;
    }
    if ((r->flags & HA_CONFLICT) == 0) {
        return update_record(s, m, *r);
    }
    client_text_set("conflict: the group uses another member's value, and this one is kept; %s",
                    stored_is_record(r->kind) ? "write the right value through the group"
                                              : "clone it to a keyring outside the group");
    return ERR_REFUSED;
}

static bool awaits_destruction(const struct ha_difference *r)
{
    return (r->flags & (HA_DESTROYED | HA_HANDLED)) == HA_DESTROYED;
}

enum tombstone_turn { TURN_OBJECTS, TURN_KEY_RECORDS, TURN_KMIP_NAMES };

static enum tombstone_turn turn_of(const struct ha_difference *r)
{
    if (ha_is_kmip_name(r)) {
        return TURN_KMIP_NAMES;
    }
    return r->kind == STORED_KEY_STATE ? TURN_KEY_RECORDS : TURN_OBJECTS;
}

static enum err apply_tombstones(struct ha_sync *s, enum tombstone_turn turn)
{
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        const struct ha_difference *r = &ha_rows(&s->found)[i];
        if (awaits_destruction(r) && turn_of(r) == turn) {
            TRY(apply_tombstone(s, r));
        }
    }
    return ERR_OK;
}

struct key_destruction {
    struct ha_sync *sync;
    const struct ha_member *member;
    struct record_store store;
    const struct inventory *parts;
    unsigned count;
    const struct inventory_item *first, *end; /* for destroy_heads */
};

static bool awaits_destruction_at(const struct ha_difference *r, const struct ha_member *m)
{
    return r != NULL && awaits_destruction(r) && (r->avoid & ~(unsigned)r->settled & m->bit) != 0;
}

static enum err destroy_part(void *arg, const struct inventory_item *item)
{
    struct key_destruction *d = arg;
    const struct ha_difference *r = ha_baseline_find(&d->sync->found, item->id);
    REQUIRE(awaits_destruction_at(r, d->member) && !stored_is_record(r->kind), ERR_REFUSED);
    TRY(ha_sync_destroy(d->sync, d->member, r));
    d->count++;
    return ERR_OK;
}

static enum err destroy_parts(void *arg)
{
    struct key_destruction *d = arg;
    d->count = 0;
    TRY(named_destroy_items(&d->store, d->parts, destroy_part, d));
    REQUIRE(d->count > 0, ERR_NOTFOUND);
    return ERR_OK;
}

/* Destroys m's copy of a named key in one transaction, if each of its objects has a tombstone. */
static enum err destroy_named(struct ha_sync *s,
                              const struct ha_member *m,
                              const uint8_t *record_id)
{
    INVENTORY_SCOPED parts = { 0 };
    BUF_SCOPED attributes = { 0 };
    struct key_destruction d = {
        .sync = s, .member = m, .store = { m->client, m->id }, .parts = &parts
    };
    char name[RINGKEEP_NAME_MAX + 1];
    struct ringkeep_object o;
    TRY(record_find(&d.store, record_id, 0, &attributes, &o));
    REQUIRE(record_name_of(&o, CKA_APPLICATION, name), ERR_BAD_CONTENT);
    TRY(named_gather_key(&d.store, name, 0, &parts));
    TRY(named_check_deletions(&d.store, &parts));
    TRY(transaction_run(&(struct transaction){ .store = d.store,
                                               .build = destroy_parts,
                                               .arg = &d,
                                               .objects = parts.count,
                                               .if_large = TRANSACTION_DIVIDE }));
    s->report->destroyed += d.count;
    return ERR_OK;
}

/* Retires at m the versions that another member has trimmed. ha_sync_keys merges the rest. */
static enum err retire_trimmed(struct ha_sync *s, const struct ha_member *m, const char *name)
{
    BUF_SCOPED stored = { 0 };
    BUF_SCOPED value = { 0 };
    struct ringkeep_record record = { RECORD_SPACE_KEYS, name, 0 }, other = record;
    struct key_state own, k;
    TRY(ha_record_read(m, &record, 0, &stored));
    TRY(key_state_decode(buf_bytes(&stored), &own));
    const uint32_t before = own.min_available;
    HA_EACH_OF (s->group, s->present & ~m->bit, source) {
        TRY(ha_record_read(source, &other, 0, &value));
        if (key_state_decode(buf_bytes(&value), &k) == ERR_OK &&
            id_equal(k.instance, own.instance) && k.configured > own.configured) {
            own.min_available = MAX(own.min_available, k.min_available);
        }
    }
    if (own.min_available == before || key_state_problem(&own) != NULL) {
        return ERR_OK;
    }
    buf_clear(&value);
    TRY(key_state_encode(&own, &value));
    return (enum err)ringkeep_record_put(m->client, m->id, &record, value.data, value.size);
}

/* Destroys those of a key's objects that have a tombstone. For a named key, that is a trim. */
static enum err destroy_head(struct key_destruction *d, const struct inventory_item *head)
{
    const unsigned before = d->count;
    for (const struct inventory_item *item = head; item != NULL; item = item->next) {
        const struct ha_difference *r = ha_baseline_find(&d->sync->found, item->id);
        if (!awaits_destruction_at(r, d->member) || !named_is_selected(item)) {
            continue;
        }
        const enum err e = ha_sync_destroy(d->sync, d->member, r);
        if (e != ERR_NOTFOUND) {
            TRY(e);
            d->count++;
        }
    }
    if (head->kind == STORED_KEY_STATE && d->count > before) {
        return retire_trimmed(d->sync, d->member, head->name);
    }
    return ERR_OK;
}

static enum err destroy_heads(void *arg)
{
    struct key_destruction *d = arg;
    d->count = 0;
    for (const struct inventory_item *item = d->first; item < d->end; item++) {
        if (item->head == item) {
            TRY(destroy_head(d, item));
        }
    }
    return ERR_OK;
}

static enum err destroy_range(struct key_destruction *d, size_t first, size_t count)
{
    d->first = d->parts->item + first;
    d->end = d->first + count;
    TRY(transaction_run(&(struct transaction){ .store = d->store,
                                               .build = destroy_heads,
                                               .arg = d,
                                               .if_large = TRANSACTION_DIVIDE,
                                               .objects = count }));
    d->sync->report->destroyed += d->count;
    return ERR_OK;
}

/* Gathers the objects whose destruction m has missed, with the records of the keys that differ, and
 * perhaps of those that are destroyed. ERR_NOTFOUND if there is no such object. */
static enum err gather_destroyed(const struct ha_sync *s,
                                 const struct ha_member *m,
                                 bool all_records,
                                 struct inventory *out)
{
    BUF_SCOPED ids = { 0 };
    bool any = false;
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        const struct ha_difference *r = &ha_rows(&s->found)[i];
        const bool differs = (r->flags & HA_STORED_FLAGS) == HA_DIFFERS;
        const bool missed = awaits_destruction_at(r, m);
        const bool destroyed = missed && !stored_is_record(r->kind);
        const bool groups = differs || (all_records && missed);
        if (destroyed || (r->kind == STORED_KEY_STATE && groups)) {
            TRY(buf_append(&ids, bytes_of(r->id, ID_SIZE), ha_row_count(&s->found) * ID_SIZE));
        }
        any = any || destroyed;
    }
    REQUIRE(any, ERR_NOTFOUND);
    return named_gather_objects(&(struct record_store){ m->client, m->id }, buf_bytes(&ids), out);
}

/* Obtains one approval for the guarded keys that m can destroy. Until then, they stay whole. */
static enum err approve_destructions(struct ha_sync *s,
                                     struct ha_member *m,
                                     const struct inventory *parts,
                                     struct client_grant *grant)
{
    BUF_SCOPED ids = { 0 };
    for (size_t i = 0; i < parts->count; i++) {
        const struct inventory_item *item = &parts->item[i];
        if ((item->tag & (NAMED_GUARDED | NAMED_PROTECTED | NAMED_UNDESTROYABLE)) ==
                NAMED_GUARDED &&
            check_destruction(s, m, ha_baseline_find(&s->found, item->id)) == ERR_OK) {
            TRY(buf_append(&ids, bytes_of(item->id, ID_SIZE), parts->count * ID_SIZE));
        }
    }
    if (ids.size == 0) {
        return ERR_OK;
    }
    const struct client_intent intent = { .action = APPROVAL_TO_DESTROY, .ids = buf_bytes(&ids) };
    const enum err e = client_grant_begin(grant, m->client, m->id, &intent);
    const struct client_text text = client_text_save();
    for (size_t at = 0; e != ERR_OK && at < ids.size; at += ID_SIZE) {
        if (awaits_destruction_at(ha_baseline_find(&s->found, ids.data + at), m)) {
            ha_sync_await_approval(s, m, inventory_find(parts, ids.data + at)->head);
            client_text_restore(&text);
            TRY(ha_refuse_object(s, m, m, ids.data + at, e));
        }
    }
    return ERR_OK;
}

/* Applies m's other missed destructions in one transaction, or else in one for each key. */
static enum err destroy_others(struct ha_sync *s, struct ha_member *m)
{
    INVENTORY_SCOPED parts = { 0 };
    struct key_destruction d = {
        .sync = s, .member = m, .store = { m->client, m->id }, .parts = &parts
    };
    TRY(gather_destroyed(s, m, false, &parts));
    enum err e = destroy_range(&d, 0, parts.count);
    const bool divides = e != ERR_OK;
    for (size_t i = 0; divides && i < parts.count && !ha_failed(s->group, m, e); i++) {
        if (parts.item[i].head == &parts.item[i] && parts.item[i].next != NULL) {
            e = destroy_range(&d, i, 1);
        }
    }
    return e;
}

struct member_grants {
    struct client_grant of[RINGKEEP_HA_MEMBERS];
};
static void member_grants_end(struct member_grants *g)
{
    for (unsigned i = 0; i < RINGKEEP_HA_MEMBERS; i++) {
        client_grant_end(&g->of[i]);
    }
}

/* What cannot go in one transaction goes object by object, which also reports any refusal. There
 * the records of named keys come last, because they hold the deletion protection. */
static enum err destroy_copies(struct ha_sync *s)
{
    __attribute__((cleanup(member_grants_end))) struct member_grants grants = { 0 };
    HA_EACH_OF (s->group, s->present, m) {
        INVENTORY_SCOPED parts = { 0 };
        const enum err e = gather_destroyed(s, m, true, &parts);
        if (e != ERR_NOTFOUND) {
            TRY(ha_result(s->group, m, e));
            TRY(ha_sync_spare_shared(s, m, &parts));
            ha_sync_renewals(s, m, &parts);
            TRY(approve_destructions(s, m, &parts, &grants.of[ha_index(m)]));
        }
    }
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        struct ha_difference *r = &ha_rows(&s->found)[i];
        if (awaits_destruction(r) && r->kind == STORED_KMIP_STATE) {
            TRY(keep_revocation(s, r));
        }
        if (awaits_destruction(r) && r->kind == STORED_KEY_STATE) {
            HA_EACH_OF (s->group, s->present & r->avoid & ~(unsigned)r->settled, m) {
                (void)destroy_named(s, m, r->id);
            }
        }
    }
    HA_EACH_OF (s->group, s->present, m) {
        (void)destroy_others(s, m);
    }
    TRY(apply_tombstones(s, TURN_OBJECTS));
    return apply_tombstones(s, TURN_KEY_RECORDS);
}

static enum err update_copies(struct ha_sync *s, struct ha_member *m)
{
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        const struct ha_difference *r = &ha_rows(&s->found)[i];
        const bool held = (r->flags & HA_DESTROYED) == 0 && (r->at[HA_OBJECT] & m->bit) != 0;
        if (held) {
            TRY(ha_refuse_object(s, m, m, r->id, ha_sync_update(s, m, r)));
        }
    }
    return ERR_OK;
}

/* -- the synchronization steps -- */

static enum err read_markers(struct ha_sync *s, struct ha_member *m)
{
    return ha_result(s->group, m, ha_markers_read(s->group, m, &s->markers[ha_index(m)]));
}

static enum err finish_member(struct ha_sync *s, struct ha_member *m)
{
    const bool prune = s->report->prune && s->report->absent == 0 && s->unsafe == 0;
    for (size_t i = 0; prune && i < ha_row_count(&s->prunable); i++) {
        TRY(ha_tombstone_delete(s->group, m, ha_rows(&s->prunable)[i].id));
    }
    if (prune) {
        TRY(ha_last_states_prune(m));
        TRY(ha_since_advance(m, s->moment[ha_index(m)]));
    }
    TRY(ha_markers_put(s->group, m, ha_marked(s->group) & ~s->present & ~m->ahead_of));
    return ha_markers_clear(m, &s->markers[ha_index(m)], s->present & ~(s->unsafe | s->full));
}

static enum err list_prunable(struct ha_sync *s, struct ha_member *m)
{
    const enum err e = ha_since_begin(m, &s->moment[ha_index(m)]);
    if (e != ERR_FULL) { /* pruning makes the space for the next one */
        TRY(ha_result(s->group, m, e));
    }
    return ha_result(s->group, m, ha_tombstones_list(s->group, m, &s->prunable));
}

static enum err each_present(struct ha_sync *s,
                             enum err (*step)(struct ha_sync *s, struct ha_member *m))
{
    HA_EACH_OF (s->group, s->present, m) {
        TRY(step(s, m));
    }
    return ERR_OK;
}

/* The tombstone of a KMIP name comes last, because it may be a part of a rename. */
static enum err change_keys(struct ha_sync *s)
{
    TRY(destroy_copies(s));
    TRY(ha_sync_keys(s));
    TRY(each_present(s, ha_sync_changes));
    return apply_tombstones(s, TURN_KMIP_NAMES);
}

/* Applies destructions that raced with the cloning, and replicates new conflict copies. */
static enum err second_pass(struct ha_sync *s)
{
    s->first = s->found;
    s->found = (struct ha_baseline){ 0 };
    TRY(ha_compare(s->group, s->present, HA_LINEARIZABLE, &s->found));
    for (size_t i = 0; i < ha_row_count(&s->found); i++) {
        struct ha_difference *r = &ha_rows(&s->found)[i];
        const struct ha_difference *earlier = ha_baseline_find(&s->first, r->id);
        if (earlier == NULL) {
            continue;
        }
        /* If the first pass has withdrawn a tombstone and then failed to clone, the cluster's own
         * one is not news. */
        if ((r->flags & ~earlier->flags & HA_DESTROYED) == 0 ||
            (r->unrecorded & ~earlier->at[HA_OBJECT]) != 0) {
            r->flags |= HA_HANDLED;
        }
    }
    TRY(ha_sync_unrecorded(s));
    TRY(change_keys(s));
    if (ha_row_count(&s->found) > 0) {
        return ha_compare(s->group, s->present, HA_LINEARIZABLE, &s->found);
    }
    return ERR_OK;
}

static enum err run(struct ha_sync *s)
{
    (void)ha_check(s->group, s->group->all, LIMIT_CONNECT_MS, HA_PROBE);
    s->present = ha_reachable(s->group);
    s->report->absent = (unsigned)__builtin_popcount(s->group->all & ~s->present);
    REQUIRE(s->present != 0, ERR_UNREACHABLE);
    TRY(each_present(s, read_markers));
    if (s->report->prune) {
        TRY(each_present(s, list_prunable));
    }
    TRY(ha_compare(s->group, s->present, HA_LINEARIZABLE, &s->found));
    if (ha_row_count(&s->found) > 0) {
        TRY(ha_sync_unrecorded(s));
        TRY(each_present(s, ha_sync_returned));
        TRY(ha_sync_splits(s));
        TRY(each_present(s, ha_sync_protected));
        TRY(change_keys(s));
        TRY(each_present(s, update_copies));
        TRY(each_present(s, ha_sync_fill));
        TRY(second_pass(s));
    }
    TRY(each_present(s, ha_sync_masking_key));
    return each_present(s, finish_member);
}

enum err ha_synchronize(struct ha_group *g, struct ringkeep_ha_sync *report)
{
    if (g->role != RINGKEEP_ROLE_KRCO) {
        client_text_set("only the KRCO can synchronize an HA group; log in as the KRCO");
        if (g->role == 0) {
            return ERR_LOGIN_REQUIRED;
        }
        return ERR_ROLE;
    }
    struct ha_sync *s = calloc(1, sizeof *s);
    if (s == NULL) {
        return ERR_NOMEM;
    }
    s->group = g;
    s->report = report;
    report->copied = report->changed = report->destroyed = report->refused = 0;
    STAGING_SUSPENDED();
    GROUP_TIMEOUT(LIMIT_CALL_MS);
    const enum err e = run(s);
    ha_baseline_drop(&s->found);
    ha_baseline_drop(&s->first);
    ha_baseline_drop(&s->prunable);
    free(s);
    return e;
}
