/* SPDX-License-Identifier: Apache-2.0 */
/* Searches a virtual slot. While the members differ, each object comes from one that is current. */
#include "client/ha/group.h"

struct search {
    struct ha_group *group;
    bool with_records;
    unsigned server, sources, reading;
    struct client_catalogue *found[RINGKEEP_HA_MEMBERS];
    struct client_changes changes;
    enum err error;
};

static void search_drop(struct search *s)
{
    for (unsigned i = 0; i < RINGKEEP_HA_MEMBERS; i++) {
        client_catalogue_drop(s->found[i]);
    }
    client_changes_drop(&s->changes);
}

unsigned ha_search_source(struct ha_group *g,
                          const uint8_t id[ID_SIZE],
                          unsigned server,
                          unsigned sources)
{
    const struct ha_difference r = ha_difference_of(g, id);
    const bool destroyed = (r.flags & HA_DESTROYED) != 0;
    const unsigned holders = r.at[HA_OBJECT] & sources & ~(destroyed ? r.avoid : 0u);
    if ((r.behind & server) == 0) {
        return server;
    }
    if (holders == 0) {
        return destroyed ? 0 : server;
    }
    return ha_first_of((holders & ~(unsigned)r.behind) != 0 ? holders & ~(unsigned)r.behind
                                                            : holders);
}

static bool take_found(void *arg, const struct ringkeep_object *real)
{
    struct search *s = arg;
    struct ringkeep_object o = *real;
    uint8_t id[ID_SIZE];
    bool visible;
    if (s->with_records) {
        visible = ha_kind_of(s->group, real, id) == HA_OBJECT;
    } else {
        visible = !ha_is_record(real);
    }
    if (visible && ha_search_source(s->group, o.object_id, s->server, s->sources) == s->reading) {
        s->error = ha_handle_of(s->group, o.object_id, &o.handle);
        if (s->error == ERR_OK) {
            s->error = client_changes_put(&s->changes, &o);
        }
    }
    return s->error == ERR_OK;
}

static enum err translate(struct search *s,
                          const struct client_catalogue *real,
                          struct client_catalogue **out)
{
    static const struct client_catalogue empty;
    HA_EACH_OF (s->group, s->sources, m) {
        s->reading = m->bit;
        client_catalogue_each(s->found[ha_index(m)], take_found, s);
        TRY(s->error);
    }
    struct client_catalogue *k = client_catalogue_make();
    if (k == NULL) {
        return ERR_NOMEM;
    }
    k->record = real->record;
    HA_EACH_OF (s->group, s->sources, m) {
        k->changed += s->found[ha_index(m)]->changed;
    }
    const enum err e = client_catalogue_apply(&empty, &s->changes, k);
    if (e == ERR_OK) {
        *out = client_catalogue_share(k);
    } else {
        *out = NULL;
    }
    client_catalogue_drop(k);
    return e;
}

static enum err translate_cached(struct search *s,
                                 struct client_catalogue *real,
                                 struct client_catalogue **out)
{
    struct ha_group *g = s->group;
    client_lock(g->root);
    if (g->real == real) {
        *out = client_catalogue_share(g->translated);
    } else {
        *out = NULL;
    }
    client_unlock(g->root);
    if (*out != NULL) {
        return ERR_OK;
    }
    TRY(translate(s, real, out));
    client_lock(g->root);
    client_catalogue_drop(g->real);
    client_catalogue_drop(g->translated);
    g->real = client_catalogue_share(real);
    g->translated = client_catalogue_share(*out);
    client_unlock(g->root);
    return ERR_OK;
}

static bool on_marker(void *arg, const struct ringkeep_record *marker)
{
    if (strcmp(marker->name, HA_SINCE) == 0) {
        return true;
    }
    *(bool *)arg = true;
    return false;
}

bool ha_catch_up(struct ha_group *g)
{
    const unsigned reachable = ha_reachable(g);
    bool marked = false;
    if (!ha_is_user(g) || reachable == ha_first_of(reachable)) {
        return false;
    }
    GROUP_TIMEOUT(LIMIT_HA_COMPARE_MS);
    HA_EACH_OF (g, reachable, m) {
        (void)ringkeep_record_list(m->client, m->id, HA_MARKERS, 0, on_marker, &marked);
    }
    if (marked) {
        (void)ha_check(g, ha_reachable(g), LIMIT_HA_COMPARE_MS, HA_ROUTINE);
    }
    return marked;
}

enum err ha_search(struct ha_group *g, const struct virtual_call *call)
{
    __attribute__((cleanup(search_drop))) struct search s = { .group = g };
    struct virtual_call real = *call;
    struct client_catalogue *found = NULL;
    struct ha_member *by = NULL;
    uint8_t id[ID_SIZE];
    const struct ringkeep_filter *filter = call->search.filter, by_id = { .object_id = id };
    if (filter != NULL && filter->handle != 0) {
        REQUIRE(ha_handle_find(g, filter->handle, id), ERR_UNSUPPORTED);
        real.search.filter = &by_id;
    }
    real.search.out = &found;
    if (filter != NULL ? filter->confirm || filter->linearizable
                       : call->search.confirm || call->search.linearizable) {
        (void)ha_catch_up(g);
    }
    TRY(ha_serve(g, &real, &by));
    s.with_records = call->search.with_records || (filter != NULL && filter->object_id != NULL);
    s.found[ha_index(by)] = found;
    s.server = s.sources = by->bit;
    const bool stale = (g->stale & by->bit) != 0;
    HA_EACH_OF (g, stale ? ha_reachable(g) & ~by->bit : 0, m) {
        real.search.out = &s.found[ha_index(m)];
        const enum err e = ha_attempt(m, &real, LIMIT_HA_COMPARE_MS);
        if (!ha_failed(g, m, e)) {
            TRY(e);
        }
        if (e == ERR_OK) {
            s.sources |= m->bit;
        }
    }
    if (filter == NULL && !stale && !s.with_records) {
        return translate_cached(&s, found, call->search.out);
    }
    return translate(&s, found, call->search.out);
}
