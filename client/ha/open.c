/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a client's groups as virtual slots, and implements ringkeep_ha.h. */
#include <stdio.h>
#include <stdlib.h>

#include "base/crypt/digest.h"
#include "client/ha/group.h"
#include "client/link/call.h"
#include "client/route.h"

struct groups {
    struct virtual_slots base; /* must be first: c->groups is cast to this struct */
    struct ha_file file;
    struct ringkeep_slot slot[LIMIT_HA_GROUPS];
    struct ha_group group[LIMIT_HA_GROUPS];
};

enum err ha_group_open(struct ringkeep_client *c,
                       const struct ha_definition *d,
                       ha_open_cb open_cluster,
                       struct ha_group *g)
{
    g->root = c;
    g->definition = d;
    for (const struct ha_keyring *k = d->member; k < d->member + d->count; k++) {
        struct ha_member *m = &g->member[g->count];
        const struct ringkeep_client *cluster = c;
        while (cluster != NULL && memcmp(cluster->config.cluster_id, k->cluster_id, ID_SIZE) != 0) {
            cluster = cluster->more;
        }
        if (cluster == NULL) {
            client_text_set("%s lacks the cluster of keyring '%s' in HA group '%s'; add its "
                            "section, or delete the member's line in the .ha file",
                            c->config.path, k->label, d->label);
            return ERR_CONFIG;
        }
        if (g->count > 0 && cluster->config.stc != g->member[0].client->config.stc) {
            client_text_set("%s: HA group '%s' would fail over to a cluster without STC; set stc = "
                            "yes in [client] and in each [cluster N] of the group",
                            c->config.path, d->label);
            return ERR_CONFIG;
        }
        TRY(open_cluster(cluster, &m->client));
        m->client->in_group = true;
        m->group = g;
        m->id = k->id;
        memcpy(m->guards.keyring_id, k->id, ID_SIZE);
        m->standby = k->standby;
        m->bit = 1u << g->count++;
        g->all |= m->bit;
        (void)snprintf(m->name, sizeof m->name, "%.32s@%u", k->label,
                       cluster->index_of_cluster % LIMIT_CLUSTERS);
    }
    return ERR_OK;
}

void ha_group_close(struct ha_group *g, void (*end)(struct ringkeep_client *c))
{
    HA_EACH (g, m) {
        end(m->client);
        client_guards_drop(&m->guards);
    }
    (void)ha_missed_take(g);
    ha_baseline_drop(&g->baseline);
    client_catalogue_drop(g->real);
    client_catalogue_drop(g->translated);
    free(g->handles);
}

static void each_client(struct ringkeep_client *c,
                        void (*visit)(struct ringkeep_client *c, void *arg),
                        void *arg)
{
    struct groups *x = (struct groups *)c->groups;
    for (struct ha_group *g = x->group; g < x->group + x->base.count; g++) {
        HA_EACH (g, m) {
            visit(m->client, arg);
        }
    }
}

static void close_all(struct ringkeep_client *c, void (*end)(struct ringkeep_client *c))
{
    struct groups *x = (struct groups *)c->groups;
    for (size_t i = 0; i < x->base.count; i++) {
        ha_group_close(&x->group[i], end);
    }
    ha_file_drop(&x->file);
    free(x);
    c->groups = NULL;
}

struct ha_group *ha_find(struct ringkeep_client *c, const uint8_t *id)
{
    struct groups *x = (struct groups *)c->groups;
    for (size_t i = 0; x != NULL && i < x->base.count; i++) {
        if (memcmp(x->slot[i].keyring_id, id, ID_SIZE) == 0) {
            return &x->group[i];
        }
    }
    return NULL;
}

static int on_call(struct ringkeep_client *c, const uint8_t *id, const struct virtual_call *call)
{
    struct ha_group *g = ha_find(c, id);
    return (int)(g == NULL ? ERR_NOTFOUND : ha_call(g, call));
}

static enum err on_visit(struct ringkeep_client *c,
                         const uint8_t *id,
                         enum keyrings_rule rule,
                         keyring_visit_cb cb,
                         void *arg)
{
    struct ha_group *g = ha_find(c, id);
    REQUIRE(g != NULL, ERR_NOTFOUND);
    return ha_visit(g, rule, cb, arg);
}

static enum err on_supervise(struct ringkeep_client *c,
                             const uint8_t *id,
                             struct client_health *out)
{
    struct ha_group *g = ha_find(c, id);
    REQUIRE(g != NULL, ERR_NOTFOUND);
    return ha_supervise(g, out);
}

static struct ha_member *member_of(struct ringkeep_client *c, const uint8_t *keyring_id)
{
    struct groups *x = (struct groups *)c->groups;
    for (struct ha_group *g = x->group; g < x->group + x->base.count; g++) {
        HA_EACH (g, m) {
            if (id_equal(m->id, keyring_id)) {
                return m;
            }
        }
    }
    return NULL;
}

static const char *group_of(struct ringkeep_client *c, const uint8_t *id)
{
    const struct ha_member *m = member_of(c, id);
    return m != NULL && m->group->count > 1 ? m->group->definition->label : NULL;
}

static enum err on_queue(struct ringkeep_client *c,
                         const uint8_t *id,
                         unsigned depth,
                         int notifier,
                         struct ha_queue **out)
{
    struct ha_group *g = ha_find(c, id);
    REQUIRE(g != NULL, ERR_NOTFOUND);
    return ha_queue_open(g, depth, notifier, out);
}

/* Destroys an object through a member's real slot, even if its tombstone cannot be stored. */
static enum err destroy_in_member(const struct ha_group *g,
                                  const struct ha_member *m,
                                  struct client_request *r,
                                  const uint8_t *object_id)
{
    const struct ha_member real = { .client = g->root, .id = m->id };
    struct ha_destruction d = { .group = g, .at = &real, .object_id = object_id };
    (void)!ha_destruction_begin(&d);
    const enum err e = client_call_run_discard(client_route(g->root, m->id), r);
    const enum err stored = ha_destruction_end(&d, e);
    if (stored == ERR_OK) {
        return e;
    }
    return ha_blame(m, stored, "; the object has no tombstone: destroy it through its group too");
}

static enum err on_destroy(struct ringkeep_client *c,
                           struct client_request *r,
                           const uint8_t *object_id)
{
    const struct ha_member *m = member_of(c, r->keyring_id);
    if (m != NULL) {
        return destroy_in_member(m->group, m, r, object_id);
    }
    return client_call_run_discard(client_route(c, r->keyring_id), r);
}

static void describe(const struct ha_definition *d, unsigned number, struct ringkeep_slot *out)
{
    uint8_t hash[DIGEST_SIZE];
    const struct bytes label = bytes_of_text(d->label), suffix = bytes_of_text(VIRTUAL_SUFFIX);
    digest_sha256(&label, 1, hash);
    memcpy(out->keyring_id, hash, ID_SIZE / 2);
    memcpy(out->keyring_id + ID_SIZE / 2, suffix.data, ID_SIZE / 2);
    memcpy(out->label, d->label, sizeof out->label);
    out->slot = (uint64_t)LIMIT_CLUSTERS * LIMIT_CLUSTER_SLOTS + number;
    out->active = true;
}

static enum err read_groups(const struct ringkeep_client *c,
                            const struct ringkeep_client *parent,
                            struct ha_file *out)
{
    char path[HA_PATH];
    BUF_SCOPED text = { 0 };
    if (parent == NULL) {
        return ha_file_read(c->config.path, path, out);
    }
    TRY(ha_file_format(&((const struct groups *)parent->groups)->file, &text));
    return ha_file_parse(c->config.path, &text, out);
}

enum err ha_open(struct ringkeep_client *c,
                 const struct ringkeep_client *parent,
                 ha_open_cb open_cluster)
{
    struct groups *x = calloc(1, sizeof *x);
    if (x == NULL) {
        return ERR_NOMEM;
    }
    x->base = (struct virtual_slots){ .slot = x->slot,
                                      .call = on_call,
                                      .destroy = on_destroy,
                                      .transact = ha_transact,
                                      .visit = on_visit,
                                      .group_of = group_of,
                                      .supervise = on_supervise,
                                      .each = each_client,
                                      .close = close_all,
                                      .queue_open = on_queue,
                                      .queue_submit = ha_queue_submit,
                                      .queue_poll = ha_queue_poll,
                                      .queue_pending = ha_queue_pending,
                                      .queue_watch = ha_queue_watch,
                                      .queue_close = ha_queue_close };
    c->groups = &x->base;
    TRY(read_groups(c, parent, &x->file));
    x->base.only = x->file.only;
    for (unsigned i = 0; i < LIMIT_HA_GROUPS; i++) {
        if (x->file.group[i].count == 0) {
            continue;
        }
        describe(&x->file.group[i], i, &x->slot[x->base.count]);
        TRY(ha_group_open(c, &x->file.group[i], open_cluster, &x->group[x->base.count++]));
    }
    if (x->base.count == 0) {
        c->groups = NULL;
        free(x);
    }
    return ERR_OK;
}

static void describe_members(struct ha_group *g, unsigned members, struct ringkeep_ha_state *out)
{
    HA_EACH_OF (g, members, m) {
        struct ringkeep_ha_member *row = &out->member[out->count++];
        memcpy(row->keyring_id, m->id, ID_SIZE);
        memcpy(row->label, g->definition->member[ha_index(m)].label, sizeof row->label);
        row->cluster = m->client->index_of_cluster;
        row->standby = m->standby;
        row->behind = (ha_behind(g) & m->bit) != 0;
        row->error = m->error;
        row->uses = m->uses;
    }
}

int ringkeep_ha_state(struct ringkeep_client *c,
                      const uint8_t group_id[16],
                      struct ringkeep_ha_state *out)
{
    struct ha_group *g = ha_find(c, group_id);
    *out = (struct ringkeep_ha_state){ 0 };
    if (g == NULL) {
        return ERR_NOTFOUND;
    }
    (void)ha_check(g, g->all, LIMIT_CONNECT_MS, HA_EXACT);
    describe_members(g, g->all, out);
    return ERR_OK;
}

unsigned ringkeep_ha_missed(struct ringkeep_client *c,
                            const uint8_t group_id[16],
                            struct ringkeep_ha_state *out)
{
    struct ha_group *g = ha_find(c, group_id);
    *out = (struct ringkeep_ha_state){ 0 };
    if (g != NULL) {
        describe_members(g, ha_missed_take(g), out);
    }
    return out->count;
}

int ringkeep_ha_synchronize(struct ringkeep_client *c,
                            const uint8_t group_id[16],
                            struct ringkeep_ha_sync *sync)
{
    struct ha_group *g = ha_find(c, group_id);
    return (int)(g == NULL ? ERR_NOTFOUND : ha_synchronize(g, sync));
}
