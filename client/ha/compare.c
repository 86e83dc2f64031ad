/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the objects on which a group's members differ. It reads what has changed since the last
 * baseline, and lists the members only if there is none. Threads may compare concurrently. */
#include "client/ha/group.h"

struct comparison {
    struct ha_group *group;
    unsigned present;
    enum ha_depth depth;
    struct ha_baseline *baseline;
    unsigned reading; /* bit of the member being read */
    bool listed, saw_destruction;
    enum err error;
};

static bool is_alone(const struct comparison *c)
{
    return c->present == ha_first_of(c->present);
}

/* -- reading the members -- */

static enum err take_object(void *arg, const struct ringkeep_object *o)
{
    struct comparison *c = arg;
    struct ha_difference row = { 0 };
    const struct bytes attributes = bytes_of(o->attributes, o->attributes_size);
    const enum ha_kind kind = ha_kind_of(c->group, o, row.id);
    c->baseline->reads++;
    if (kind == HA_LOCAL) {
        return ERR_OK;
    }
    row.at[kind] = (uint16_t)c->reading;
    if (kind == HA_OBJECT) {
        row.seen = row.at[kind];
        row.kind = (uint8_t)stored_kind_of(o->object_id, attributes, NULL);
        row.digest = ha_attributes_digest(attributes);
    }
    return ha_baseline_add(c->baseline, &row);
}

static enum err take_destruction(void *arg, const uint8_t *id)
{
    struct comparison *c = arg;
    struct ha_difference row = { .seen = (uint16_t)c->reading };
    c->baseline->reads++;
    c->saw_destruction = true;
    memcpy(row.id, id, ID_SIZE);
    return ha_baseline_add(c->baseline, &row);
}

static bool take_listed(void *arg, const struct ringkeep_object *o)
{
    struct comparison *c = arg;
    c->error = take_object(c, o);
    return c->error == ERR_OK;
}

static enum err read_member(struct comparison *c, const struct ha_member *m)
{
    const struct client_history h = {
        m->client, m->id, c->depth == HA_LINEARIZABLE, take_object, take_destruction, c
    };
    struct client_position *position = &c->baseline->position[ha_index(m)];
    c->reading = m->bit;
    if (c->listed) {
        TRY(client_history_position(&h, position));
        if (!is_alone(c)) {
            TRY((enum err)ringkeep_list(m->client, m->id, h.linearizable, take_listed, c));
        }
    } else {
        TRY(client_history_read(&h, position));
    }
    ha_baseline_merge(c->baseline);
    /* A member that lost the login has returned only its public objects. */
    REQUIRE(ringkeep_logged_in(m->client, m->id), ERR_LOGIN_REQUIRED);
    return c->error;
}

static enum err read_members(struct comparison *c)
{
    HA_EACH_OF (c->group, c->present, m) {
        const enum err e = read_member(c, m);
        if (e == ERR_TOO_OLD) {
            TRY(e);
        } else {
            TRY(ha_result(c->group, m, e));
        }
    }
    return ERR_OK;
}

static bool needs_look_up(const struct comparison *c, const struct ha_difference *r)
{
    if ((r->flags & HA_LOOK_UP) != 0) {
        return true;
    }
    if ((r->flags & HA_CARRIED) != 0) { /* tombstones or markers may have changed since */
        if (c->depth == HA_LINEARIZABLE) {
            return (r->flags & (HA_DESTROYED | HA_CONFLICT)) != 0;
        }
        return (r->flags & HA_DESTROYED) != 0 && c->saw_destruction;
    }
    return !c->listed &&
           (r->seen != c->present || (r->at[HA_OBJECT] != 0 && r->at[HA_OBJECT] != c->present));
}

/* Reads changes since the baseline. ERR_TOO_OLD means that a full listing is needed or cheaper. */
static enum err read_changes(struct comparison *c)
{
    struct ha_baseline *b = c->baseline;
    size_t look_ups = 0;
    const bool known = (c->present & ~b->members) == 0 ||
                       (!is_alone(c) && ha_checkpoint_load(c->group, c->present, b) == ERR_OK);
    for (size_t i = 0; i < ha_row_count(b); i++) {
        ha_rows(b)[i].flags |= HA_CARRIED;
    }
    REQUIRE(known, ERR_TOO_OLD);
    TRY(read_members(c));
    bool exact = true;
    for (size_t i = 0; i < ha_row_count(b); i++) {
        if (needs_look_up(c, &ha_rows(b)[i])) {
            look_ups++;
        }
        exact = exact && ha_rows(b)[i].at[HA_FORGED] == 0; /* only listing finds forgeries */
    }
    REQUIRE(look_ups <= LIMIT_HA_LOOK_UPS && (exact || c->depth < HA_EXACT), ERR_TOO_OLD);
    return ERR_OK;
}

/* A checkpoint of release 1.0.0 shows an unrecorded destruction as a missing object, so whoever
 * acts on the result asks for the carried rows too. */
static enum err complete_rows(struct comparison *c)
{
    struct ha_difference *rows = ha_rows(c->baseline);
    const size_t count = ha_row_count(c->baseline);
    for (size_t i = 0; i < count; i++) {
        if (needs_look_up(c, &rows[i])) {
            rows[i].unrecorded &= (uint16_t)~c->present;
            TRY(ha_verdict_look_up(c->group, c->present, &rows[i]));
        }
    }
    const unsigned skip = c->depth < HA_EXACT ? HA_CARRIED : 0;
    return ha_unrecorded_find(c->group, c->present, rows, count, skip);
}

static enum err compare_members(struct comparison *c)
{
    struct ha_baseline *b = c->baseline;
    size_t kept = 0;
    enum err e = read_changes(c);
    if (e == ERR_TOO_OLD) {
        /* Start over with a full listing. A lone member keeps its known differences. */
        if (!is_alone(c)) {
            b->rows.size = 0;
        }
        c->listed = true;
        (void)client_set_group_timeout(c->depth < HA_EXACT ? LIMIT_REQUEST_MS : LIMIT_CALL_MS);
        e = read_members(c);
    }
    TRY(e);
    TRY(complete_rows(c));
    for (size_t i = 0; i < ha_row_count(b); i++) {
        struct ha_difference *r = &ha_rows(b)[i];
        if ((r->flags & HA_CARRIED) == 0) {
            TRY(ha_verdict(c->group, c->present, r));
        }
        if (r->behind != 0 || (r->flags & HA_STORED_FLAGS) != 0) {
            ha_rows(b)[kept++] = *r;
        }
    }
    b->rows.size = kept * sizeof(struct ha_difference);
    b->members = c->present;
    return ERR_OK;
}

/* -- the group's baseline, under the root client's lock -- */

static enum err copy_baseline(const struct ha_baseline *from, struct ha_baseline *to)
{
    struct buf rows = { 0 };
    TRY(buf_append(&rows, buf_bytes(&from->rows), from->rows.size));
    ha_baseline_drop(to);
    *to = *from;
    to->rows = rows;
    return ERR_OK;
}

static enum err publish(struct ha_group *g, const struct ha_baseline *b, uint64_t number)
{
    unsigned stale = 0, avoided = 0, unverified = 0;
    size_t lasting = 0;
    if (number < g->published) {
        return ERR_OK;
    }
    TRY(copy_baseline(b, &g->baseline));
    for (size_t i = 0; i < ha_row_count(b); i++) {
        const struct ha_difference *r = &ha_rows(b)[i];
        stale |= r->behind;
        avoided |= r->avoid;
        if ((r->flags & HA_CARRIED) != 0 && (r->behind & b->members) != 0) {
            lasting++;
        }
    }
    HA_EACH_OF (g, ~b->members, m) {
        unverified |= m->ahead_of;
    }
    g->published = number;
    g->stale = stale;
    g->avoided = avoided;
    g->lasting = lasting;
    g->verified = b->members & ~(avoided | unverified);
    return ERR_OK;
}

enum err ha_compare(struct ha_group *g,
                    unsigned present,
                    enum ha_depth depth,
                    struct ha_baseline *out)
{
    STAGING_SUSPENDED();
    struct comparison c = { .group = g, .present = present, .depth = depth, .baseline = out };
    client_lock(g->root);
    const uint64_t number = ++g->comparisons;
    enum err e = copy_baseline(&g->baseline, out);
    client_unlock(g->root);
    TRY(e);
    GROUP_TIMEOUT(depth < HA_EXACT ? LIMIT_HA_COMPARE_MS : LIMIT_CALL_MS);
    e = compare_members(&c);
    if (e == ERR_OK && present == g->all && g->count > 1 && g->role == RINGKEEP_ROLE_KRCO &&
        out->reads >= LIMIT_HA_CHECKPOINT_READS) {
        out->reads = 0;
        (void)!ha_checkpoint_save(g, out); /* a failure only slows later comparisons */
    }
    TRY(e);
    client_lock(g->root);
    e = publish(g, out, number);
    client_unlock(g->root);
    return e;
}

struct ha_difference ha_difference_of(struct ha_group *g, const uint8_t id[ID_SIZE])
{
    struct ha_difference row = { 0 };
    if (g->stale != 0) {
        client_lock(g->root);
        const struct ha_difference *found = ha_baseline_find(&g->baseline, id);
        if (found != NULL) {
            row = *found;
        }
        client_unlock(g->root);
    }
    return row;
}

void ha_difference_refresh(struct ha_group *g, const uint8_t id[ID_SIZE])
{
    HA_BASELINE_SCOPED baseline = { 0 };
    if (ha_difference_of(g, id).behind != 0) {
        (void)!ha_compare(g, ha_reachable(g), HA_ROUTINE, &baseline); /* the next check retries */
    }
}
