/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which members are behind on one object or record, and which must not use their copy. */
#include <sys/param.h>

#include "client/cluster_version.h"
#include "client/ha/group.h"
#include "proto/stored/kmip_state.h"
#include "proto/stored/plan.h"

/* Removes and returns the last member of *set. Writes go from first to last, so reading backward
 * keeps a write in progress from making the first member look outdated. */
static struct ha_member *take_last(struct ha_group *g, unsigned *set)
{
    struct ha_member *m = &g->member[31 - __builtin_clz(*set)];
    *set &= ~m->bit;
    return m;
}

void ha_copies_drop(struct ha_copies *x)
{
    for (unsigned i = 0; i < RINGKEEP_HA_MEMBERS; i++) {
        buf_drop(&x->of[i]);
    }
}

static enum err find_outdated(struct ha_group *g, struct ha_copies *x)
{
    const struct restriction merged = ha_merged_restriction(x);
    HA_EACH_OF (g, restriction_equal(merged, restriction_as_guards(merged)) ? 0 : x->holders, m) {
        uint64_t since_s = 0;
        TRY(ha_result(g, m, client_rules_since(m->client, m->id, &since_s)));
        x->outdated |= since_s == 0 ? m->bit : 0;
    }
    return ERR_OK;
}

enum err ha_copies_read(struct ha_group *g,
                        unsigned members,
                        const struct ha_difference *r,
                        struct ha_copies *out)
{
    for (unsigned left = members & r->at[HA_OBJECT]; left != 0;) {
        struct ha_member *m = take_last(g, &left);
        const struct record_store store = { m->client, m->id };
        struct buf *copy = &out->of[ha_index(m)];
        enum err e;
        if (stored_is_record(r->kind)) {
            e = record_read_value(&store, r->id, bytes_of(NULL, 0), copy);
        } else {
            e = ha_fetch(m, r->id, copy);
        }
        /* A damaged record counts as empty, and must not stop the comparison. */
        if (e != ERR_NOTFOUND && e != ERR_BAD_CONTENT) {
            TRY(ha_result(g, m, e));
        }
        if (e != ERR_NOTFOUND) {
            out->holders |= m->bit;
        }
    }
    if (!stored_is_record(r->kind)) {
        TRY(find_outdated(g, out));
    }
    const unsigned unmarked = out->holders & ~ha_marked(g);
    if (out->holders == 0) {
        out->preferred = 0;
    } else {
        out->preferred = (unsigned)__builtin_ctz(unmarked != 0 ? unmarked : out->holders);
    }
    return ERR_OK;
}

static enum err look_up_at(struct ha_group *g, const struct ha_member *m, struct ha_difference *r)
{
    BUF_SCOPED attributes = { 0 };
    const struct record_store store = { m->client, m->id };
    struct ringkeep_object o;
    uint8_t id[ID_SIZE];
    enum err e = record_find(&store, r->id, 0, &attributes, &o);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (e == ERR_OK && ha_kind_of(g, &o, id) == HA_OBJECT) {
        r->at[HA_OBJECT] |= (uint16_t)m->bit;
        r->kind = (uint8_t)stored_kind_of(r->id, buf_bytes(&attributes), NULL);
    }
    e = ha_tombstone_find(g, m, r->id);
    r->at[HA_TOMBSTONE] |= (uint16_t)(e == ERR_OK ? m->bit : 0);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

enum err ha_verdict_look_up(struct ha_group *g, unsigned present, struct ha_difference *r)
{
    r->at[HA_OBJECT] &= (uint16_t)~present;
    r->at[HA_TOMBSTONE] &= (uint16_t)~present;
    r->flags = HA_DIFFERS;
    for (unsigned left = present; left != 0;) {
        struct ha_member *m = take_last(g, &left);
        TRY(ha_result(g, m, look_up_at(g, m, r)));
    }
    r->unrecorded &= (uint16_t)~r->at[HA_OBJECT];
    r->at[HA_TOMBSTONE] |= r->unrecorded;
    return ERR_OK;
}

/* A tombstone is written before the destruction, so it counts only where the object is gone. A
 * record that exists next to its tombstone may have been recreated, so it is kept. */
static bool is_destroyed(const struct ha_difference *r)
{
    return (r->at[HA_TOMBSTONE] & ~r->at[HA_OBJECT]) != 0 && r->kind != STORED_KEY_STATE &&
           !(stored_is_record(r->kind) && (r->at[HA_TOMBSTONE] & r->at[HA_OBJECT]) != 0);
}

/* Like is_destroyed, but a protected copy overrules the tombstone. */
static enum err stays_destroyed(struct ha_group *g,
                                unsigned present,
                                const struct ha_difference *r,
                                bool *out)
{
    bool overruled = false;
    if (is_destroyed(r)) {
        TRY(ha_protection_wins(g, present, r, &overruled));
    }
    *out = is_destroyed(r) && !overruled;
    return ERR_OK;
}

static void set_outdated(struct ha_difference *r, unsigned members, enum ha_flag flag)
{
    r->behind |= (uint16_t)members;
    r->avoid |= (uint16_t)members;
    r->flags |= (uint8_t)(members != 0 ? flag : 0);
}

static struct bytes copy_of(const struct ha_copies *x, unsigned members)
{
    return buf_bytes(&x->of[__builtin_ctz(members)]);
}

/* -- objects -- */

static enum err judge_object(struct ha_group *g, const struct ha_copies *x, struct ha_difference *r)
{
    uint8_t first[STORED_FINGERPRINT], own[STORED_FINGERPRINT];
    stored_fingerprint(copy_of(x, x->holders), first);
    HA_EACH_OF (g, r->kind == STORED_DATA ? 0 : x->holders, m) {
        stored_fingerprint(copy_of(x, m->bit), own);
        set_outdated(r, memcmp(first, own, sizeof own) != 0 ? m->bit : 0, HA_CONFLICT);
    }
    HA_EACH_OF (g, (r->flags & HA_CONFLICT) != 0 ? 0 : x->holders, m) {
        BUF_SCOPED changes = { 0 };
        bool weaker = false;
        TRY(ha_attributes_missed(x, ha_index(m), &changes, &weaker));
        if (changes.size > 0) {
            r->flags |= HA_DIFFERS;
            r->behind |= (uint16_t)m->bit;
            r->avoid |= (uint16_t)(weaker ? m->bit : 0);
        }
    }
    return ERR_OK;
}

/* -- records -- */

static unsigned holders_of(struct ha_group *g, const struct ha_copies *x, struct bytes value)
{
    unsigned equal = 0;
    HA_EACH_OF (g, x->holders, m) {
        if (bytes_equal(value, copy_of(x, m->bit))) {
            equal |= m->bit;
        }
    }
    return equal;
}

/* Marks outdated copies of a record. If its kind has no order, the markers decide. */
static void judge_record(struct ha_group *g, const struct ha_copies *x, struct ha_difference *r)
{
    const unsigned unmarked = x->holders & ~ha_marked(g);
    struct bytes best = buf_bytes(&x->of[x->preferred]);
    bool related = true;
    HA_EACH_OF (g, x->holders, m) {
        const enum copy_order order = copy_order_of(r->kind, copy_of(x, m->bit), best);
        if (order == COPY_NEWER) {
            best = copy_of(x, m->bit);
        }
        related = related && order != COPY_UNRELATED;
    }
    const unsigned others = x->holders & ~holders_of(g, x, best);
    const bool ordered = related || (unmarked != 0 && (others & unmarked) == 0);
    set_outdated(r, others, ordered ? HA_DIFFERS : HA_CONFLICT);
}

/* Whether the newest state of the KMIP object `owner` no longer has this name. */
static enum err has_released(struct ha_group *g,
                             unsigned present,
                             struct bytes owner,
                             const struct ha_difference *name,
                             bool *out)
{
    HA_COPIES_SCOPED x = { 0 };
    struct ha_difference state = { .kind = STORED_KMIP_STATE, .at[HA_OBJECT] = (uint16_t)present };
    uint8_t id[ID_SIZE];
    if (owner.size == ID_SIZE) {
        kmip_state_id(owner.data, state.id);
        TRY(ha_copies_read(g, present, &state, &x));
    }
    if (x.holders == 0) {
        return ERR_OK;
    }
    judge_record(g, &x, &state);
    struct bytes rest = kmip_state_attributes(copy_of(&x, x.holders & ~(unsigned)state.behind));
    *out = rest.size > 0;
    for (struct kmip_claims i = { .attributes = rest }; *out && kmip_claims_next(&i);) {
        stored_record_id(bytes_of_text(stored_row(name->kind)->space), bytes_of_text(i.name), id);
        *out = !id_equal(id, name->id);
    }
    return ERR_OK;
}

/* A ReKey moves a name to another object. That is no conflict, since only one object claims it. */
static enum err judge_name(struct ha_group *g,
                           unsigned present,
                           const struct ha_copies *x,
                           struct ha_difference *r)
{
    unsigned claiming = 0, sharing = 0;
    HA_EACH_OF (g, x->holders, m) {
        bool released = false;
        sharing |= copy_of(x, m->bit).size == KMIP_SHARED_CLAIM ? m->bit : 0;
        TRY(has_released(g, present, copy_of(x, m->bit), r, &released));
        if (!released) {
            claiming |= m->bit;
        }
    }
    if (sharing != 0) { /* a name that is shared stays so */
        set_outdated(r, x->holders & ~sharing, HA_DIFFERS);
    } else if (claiming != 0 && holders_of(g, x, copy_of(x, claiming)) == claiming) {
        set_outdated(r, x->holders & ~claiming, HA_DIFFERS);
    } else {
        judge_record(g, x, r);
    }
    return ERR_OK;
}

/* A key is deleted if all its versions are. Its record has no tombstone, as names can be reused. */
static enum err is_deleted_key(struct ha_group *g,
                               unsigned present,
                               const struct key_state *k,
                               bool *out)
{
    *out = k->latest > 0;
    for (uint32_t version = k->latest; *out && version >= MAX(k->min_available, 1); version--) {
        struct ha_difference part = { .kind = STORED_KEY };
        (void)key_part_id(k, version, KEY_PART_KEY, part.id);
        TRY(ha_verdict_look_up(g, present, &part));
        TRY(ha_unrecorded_find(g, present, &part, 1, 0));
        TRY(stays_destroyed(g, present, &part, out));
    }
    return ERR_OK;
}

static void judge_settings(struct ha_group *g,
                           const struct ha_copies *x,
                           const struct key_state *k,
                           unsigned usable,
                           struct ha_difference *r)
{
    unsigned newest = (unsigned)__builtin_ctz(usable);
    HA_EACH_OF (g, usable, m) {
        const struct bytes own = copy_of(x, m->bit);
        if (copy_order_of(r->kind, copy_of(x, usable), own) == COPY_UNRELATED) {
            set_outdated(r, m->bit, HA_CONFLICT);
        } else if (k[ha_index(m)].latest > k[newest].latest) {
            newest = ha_index(m);
        }
        HA_EACH_OF (g, usable & ~m->bit, other) {
            if (copy_order_of(r->kind, copy_of(x, other->bit), own) == COPY_NEWER) {
                set_outdated(r, m->bit, HA_DIFFERS);
            }
            if (copy_reads_differently(&k[ha_index(m)], &k[ha_index(other)])) {
                r->flags |= HA_DIFFERS; /* neither is behind, but every synchronization warns */
            }
        }
    }
    /* If all are outdated, the group uses the member with the newest version. */
    if ((usable & ~(unsigned)r->avoid) == 0) {
        r->avoid &= (uint16_t) ~(1u << newest);
    }
}

/* Compares the records of a named key. With HA_DESTROYED, `avoid` marks those of a deleted key. */
static enum err judge_key(struct ha_group *g,
                          unsigned present,
                          const struct ha_copies *x,
                          struct ha_difference *r)
{
    struct key_state k[RINGKEEP_HA_MEMBERS] = { 0 };
    unsigned usable = 0, unfinished = 0, unreserved = 0;
    HA_EACH_OF (g, x->holders, m) {
        struct key_state *own = &k[ha_index(m)];
        bool deleted = false;
        if (key_state_decode(copy_of(x, m->bit), own) != ERR_OK) {
            set_outdated(r, m->bit, HA_CONFLICT);
            continue;
        }
        TRY(is_deleted_key(g, present, own, &deleted));
        set_outdated(r, deleted ? m->bit : 0, HA_DESTROYED);
        if (!deleted && key_state_is_usable(own)) {
            usable |= m->bit;
        }
        if (own->latest == 0 || (own->flags & KEY_IMPORTING) != 0) {
            unfinished |= m->bit;
        }
        if (own->latest == 0 && (own->flags & KEY_DELETING) == 0) {
            unreserved = present & ~x->holders;
        }
    }
    r->behind = (uint16_t)(usable == 0 ? r->avoid | unreserved : r->behind | unfinished);
    if ((r->flags & HA_CONFLICT) != 0) {
        r->flags = HA_CONFLICT; /* an unreadable record must not be deleted */
    }
    if (usable != 0 && r->flags == 0) {
        judge_settings(g, x, k, usable, r);
    }
    return ERR_OK;
}

/* The record of a named key has a sealed state too, which its next version inherits. */
static enum err judge_key_restriction(struct ha_group *g, unsigned present, struct ha_difference *r)
{
    HA_COPIES_SCOPED x = { 0 };
    struct ha_difference as_object = *r;
    as_object.kind = STORED_DATA;
    TRY(ha_copies_read(g, present, &as_object, &x));
    HA_EACH_OF (g, x.holders, m) {
        struct restriction merged;
        if (ha_restriction_missed(&x, ha_index(m), &merged)) {
            r->flags |= HA_DIFFERS;
            r->behind |= (uint16_t)m->bit;
        }
    }
    return ERR_OK;
}

static enum err judge(struct ha_group *g, unsigned present, struct ha_difference *r)
{
    HA_COPIES_SCOPED x = { 0 };
    const unsigned holders = r->at[HA_OBJECT] & present;
    const bool differs = (r->flags & HA_DIFFERS) != 0 || stored_is_record(r->kind);
    bool destroyed = false;
    TRY(stays_destroyed(g, present, r, &destroyed));
    r->flags = 0;
    r->behind = r->avoid = 0;
    if (destroyed) {
        r->behind = r->avoid = (uint16_t)holders;
        if (holders != 0 || (present & ~(unsigned)r->at[HA_TOMBSTONE]) != 0) {
            r->flags = HA_DESTROYED;
        } else {
            r->flags = 0;
        }
        return ERR_OK;
    }
    r->behind = (uint16_t)(holders != 0 ? present & ~holders : 0);
    if (is_destroyed(r)) { /* a member with its tombstone would deny it for the whole group */
        r->avoid = r->behind;
    }
    if (!differs || (holders == ha_first_of(holders) && r->kind != STORED_KEY_STATE)) {
        return ERR_OK;
    }
    TRY(ha_copies_read(g, present, r, &x));
    if (x.holders == 0 || holders_of(g, &x, copy_of(&x, x.holders)) == present) {
        return ERR_OK;
    }
    if (r->kind == STORED_KEY_STATE) {
        return judge_key(g, present, &x, r);
    }
    if (ha_is_kmip_name(r)) {
        return judge_name(g, present, &x, r);
    }
    if (stored_is_record(r->kind)) {
        judge_record(g, &x, r);
        return ERR_OK;
    }
    return judge_object(g, &x, r);
}

enum err ha_verdict(struct ha_group *g, unsigned present, struct ha_difference *r)
{
    const bool attributes_differ = (r->flags & HA_DIFFERS) != 0;
    TRY(judge(g, present, r));
    if (attributes_differ && r->kind == STORED_KEY_STATE &&
        (r->flags & (HA_DESTROYED | HA_CONFLICT)) == 0) {
        return judge_key_restriction(g, present, r);
    }
    return ERR_OK;
}
