/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps destroyed objects for their grace period, and purges them. They have a bounded space of
 * their own, which drops its shortest-lived keys when it is full (docs/internals/replication.md
 * 17). Below cluster version 11 they count toward the keyring's quotas instead.
 *
 * A group is what one command destroyed, or objects that existed together and share a name or
 * CKA_ID. The applier cannot read these or the approval rules, so the core supplies keyed hashes
 * and a flag. The group that is being destroyed is exempt from the limit until the next
 * destruction. The table drops holds each drop until the leader has audited it. A partition that
 * shrinks drops nothing for that reason. */
#include "base/clock.h"
#include "keyring/store/deleted_space.h"

#include <string.h>
#include <sys/param.h>

#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "keyring/limits.h"
#include "keyring/store/last_use.h"
#include "keyring/store/rollover.h"
#include "proto/stored/destroys.h"
#include "proto/stored/key_lineage.h"
#include "sks/blob.h"

static const struct bytes none;

uint64_t apply_objects_charged(const struct apply *a, const Ringkeep__KeyringRow *k)
{
    return deleted_space_exists(a->cluster) ? k->object_count : deleted_and_live(k);
}

uint64_t apply_deleted_charged(const struct apply *a, const Ringkeep__DeletedObjectRow *row)
{
    return deleted_space_exists(a->cluster) ? 0 : row->object->blob.len;
}

enum err apply_deleted_remove(struct apply *a,
                              Ringkeep__KeyringRow *k,
                              uint64_t number,
                              const Ringkeep__DeletedObjectRow *row)
{
    const struct rows_key key = rows_key_number(wire_bytes(k->keyring_id), number);
    REQUIRE(k->deleted_count > 0, ERR_CORRUPT);
    k->has_deleted_count = --k->deleted_count > 0;
    apply_rollover_forget_deleted(a, k, number, wire_bytes(row->object->blob));
    if (deleted_space_exists(a->cluster)) {
        TRY(deleted_space_remove(a->t, wire_bytes(k->keyring_id), number, row));
    }
    return store_txn_delete(a->t, STORE_DELETED_OBJECTS, rows_key_bytes(&key));
}

static enum err erase(struct apply *a,
                      Ringkeep__KeyringRow *k,
                      uint64_t number,
                      const Ringkeep__DeletedObjectRow *row)
{
    TRY(apply_partition_charge(k, 0, apply_deleted_charged(a, row)));
    TRY(apply_purged_copy_ends(a, row->object));
    TRY(apply_deleted_remove(a, k, number, row));
    return apply_uses_forget(a, wire_bytes(k->keyring_id), row->object->handle);
}

/* -- dropping -- */

static enum err count_drop(struct apply *a, struct bytes key, const Ringkeep__DeletedObjectRow *row)
{
    ROW_SCOPED Ringkeep__DropsRow *old = NULL;
    Ringkeep__DropsRow drops = RINGKEEP__DROPS_ROW__INIT;
    struct blob_header h;
    const enum err e = rows_get_drops(a->v, key, &old);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        drops = *old;
    }
    drops.objects++;
    if (key.size == ID_SIZE && row->lifetime_s >= drops.lifetime_s &&
        blob_parse(wire_bytes(row->object->blob), &h) == ERR_OK) {
        drops.has_lifetime_s = drops.has_object_id = 1;
        drops.lifetime_s = row->lifetime_s;
        drops.object_id = wire_array(h.object_id, ID_SIZE);
    }
    return rows_put(a->t, STORE_DROPS, key, &drops);
}

static enum err drop_group(struct apply *a,
                           Ringkeep__KeyringRow *k,
                           uint64_t group,
                           uint64_t *dropped)
{
    const struct bytes id = wire_bytes(k->keyring_id);
    uint64_t number = 0;
    enum err e = deleted_group_first(a->v, id, group, &number);
    REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
    for (; e == ERR_OK; e = deleted_group_first(a->v, id, group, &number)) {
        ROW_SCOPED Ringkeep__DeletedObjectRow *row = NULL;
        e = deleted_get(a->v, id.data, number, &row);
        REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
        TRY(e);
        TRY(erase(a, k, number, row));
        TRY(count_drop(a, id, row));
        TRY(count_drop(a, DROPS_OF_CLUSTER, row));
        ++*dropped;
    }
    REQUIRE(e == ERR_NOTFOUND, e);
    return ERR_OK;
}

static bool fits(const Ringkeep__KeyringRow *k, uint64_t limit, uint64_t objects, uint64_t bytes)
{
    return objects <= LIMIT_OBJECTS_PER_KEYRING && (!k->has_quota || bytes <= limit);
}

/* Drops groups until all but `own` fit into the space. The key that is being destroyed thus stays
 * whole, and displaces nothing before the next destruction has compared it with the others. */
static enum err free_space(struct apply *a, Ringkeep__KeyringRow *k, uint64_t own)
{
    const struct bytes id = wire_bytes(k->keyring_id);
    struct deleted_space s;
    struct deleted_group g;
    uint64_t dropped = 0;
    TRY(deleted_space_get(a->v, id, &s));
    TRY(deleted_group_get(a->v, id, own, &g));
    /* After a partition has shrunk, its space follows only as the deleted objects leave. */
    const uint64_t limit = MAX(LIMIT_DELETED_QUOTAS * k->quota, MIN(s.limit, s.bytes));
    REQUIRE(fits(k, limit, s.spared_objects - g.spared * g.objects,
                 s.spared_bytes - g.spared * g.bytes),
            ERR_FULL);
    while (!fits(k, limit, s.objects - g.objects, s.bytes - g.bytes)) {
        uint64_t group = 0;
        const enum err e = deleted_group_to_drop(a->v, id, own, &group);
        REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
        TRY(e);
        TRY(drop_group(a, k, group, &dropped));
        TRY(deleted_space_get(a->v, id, &s));
    }
    if (dropped == 0 && s.limit == limit) {
        return ERR_OK;
    }
    s.limit = limit;
    s.dropped += dropped;
    return deleted_space_put(a->t, id, &s);
}

/* The outcome's number counts the objects, and its object id is that of the longest-lived. */
enum err apply_drops_audited(struct apply *a, const struct Ringkeep__Command *c)
{
    ROW_SCOPED Ringkeep__DropsRow *drops = NULL;
    const struct bytes id = wire_bytes(c->drops_audited->keyring_id);
    REQUIRE(id.size == ID_SIZE, ERR_MALFORMED);
    TRY(rows_get_drops(a->v, id, &drops));
    a->out->number = drops->objects;
    if (apply_sized(drops->object_id, ID_SIZE)) {
        a->out->object_count = 1;
        memcpy(a->out->object_ids[0], drops->object_id.data, ID_SIZE);
    }
    return store_txn_delete(a->t, STORE_DROPS, id);
}

/* -- destroying -- */

/* An object of unknown age counts as old. Timestamps cannot tell 0 seconds from 1. */
static enum err set_lifetime(const struct apply *a,
                             struct bytes keyring_id,
                             Ringkeep__DeletedObjectRow *row)
{
    ROW_SCOPED Ringkeep__LastUseRow *uses = NULL;
    TRY(last_use_get(a->v, keyring_id.data, row->object->handle, &uses));
    const uint64_t since_s = uses != NULL ? MIN(uses->since_s, a->stamp) : 0;
    row->has_lifetime_s = 1;
    row->lifetime_s = MAX(a->stamp - since_s, 1);
    return ERR_OK;
}

/* The objects of one command form a group. An object that is destroyed alone joins a group with
 * one of its ties, if it existed when that group began. A label that each job reuses ties nothing.
 */
static enum err set_group(const struct apply *a,
                          const Ringkeep__KeyringRow *k,
                          Ringkeep__DeletedObjectRow *row)
{
    const struct bytes id = wire_bytes(k->keyring_id);
    row->has_group = 1;
    row->group = a->together != 0 ? a->together : k->next_handle;
    for (size_t at = 0; at < row->ties.len; at += DESTROY_TIE) {
        struct deleted_group g;
        uint64_t group = 0;
        const enum err e =
            deleted_group_of_tie(a->v, id, bytes_of(row->ties.data + at, DESTROY_TIE), &group);
        if (e == ERR_NOTFOUND) {
            continue;
        }
        TRY(e);
        TRY(deleted_group_get(a->v, id, group, &g));
        if (deleted_order_of(row->object) < group && g.objects < LIMIT_DELETED_GROUP) {
            row->group = group;
            break;
        }
    }
    return ERR_OK;
}

static enum err enter_space(struct apply *a,
                            Ringkeep__KeyringRow *k,
                            const Ringkeep__ObjectDestroy *m,
                            Ringkeep__DeletedObjectRow *row)
{
    const struct bytes id = wire_bytes(k->keyring_id);
    REQUIRE(m->ties.len % DESTROY_TIE == 0 && m->ties.len / DESTROY_TIE <= DESTROY_TIES,
            ERR_MALFORMED);
    row->has_spared = row->spared = m->spared || !m->has_spared;
    if (a->together == 0 && m->ties.len > 0) {
        row->has_ties = 1;
        row->ties = m->ties;
    }
    TRY(set_lifetime(a, id, row));
    TRY(set_group(a, k, row));
    TRY(free_space(a, k, row->group));
    TRY(deleted_space_add(a->t, id, k->next_handle, row));
    return apply_partition_charge(k, 0, row->object->blob.len);
}

enum err apply_deleted_dispose(struct apply *a,
                               Ringkeep__KeyringRow *k,
                               const Ringkeep__ObjectDestroy *m,
                               const Ringkeep__ObjectRow *object)
{
    Ringkeep__DeletedObjectRow row = RINGKEEP__DELETED_OBJECT_ROW__INIT;
    Ringkeep__ObjectRow kept = *object;
    const uint32_t days = deleted_grace_days(k, a->cluster->cluster_version);
    if (days == 0 || !m->has_destroys ||
        (m->destroys != DESTROYS_OBJECT && m->destroys != DESTROYS_RECORD)) {
        apply_rollover_forget(a, k, wire_bytes(object->blob));
        TRY(apply_purged_copy_ends(a, object));
        TRY(apply_uses_forget(a, wire_bytes(k->keyring_id), object->handle));
        return apply_partition_charge(k, 0, object->blob.len);
    }
    /* An attempt in progress counts as failed, or destroying and undeleting would gain a guess. */
    if (kept.pending != NULL && kept.failed < UINT32_MAX) {
        kept.has_failed = 1;
        kept.failed++;
    }
    kept.pending = NULL;
    kept.n_refused = 0;
    row.object = &kept;
    row.deleted_s = a->stamp;
    row.has_together = a->together != 0;
    row.together = a->together;
    row.until_s = a->stamp + (uint64_t)DAY_S * days;
    if (deleted_space_exists(a->cluster)) {
        TRY(enter_space(a, k, m, &row));
    }
    const struct rows_key key = rows_key_number(wire_bytes(k->keyring_id), k->next_handle++);
    k->has_deleted_count = 1;
    k->deleted_count++;
    apply_rollover_keep(a, k, wire_bytes(object->blob));
    return rows_put(a->t, STORE_DELETED_OBJECTS, rows_key_bytes(&key), &row);
}

/* The outcome's number counts the purged objects. ERR_NOTFOUND if there is none. */
enum err apply_objects_purge(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ObjectsPurge *m = c->objects_purge;
    ROW_SCOPED Ringkeep__KeyringRow *k = NULL;
    REQUIRE(apply_sized(m->keyring_id, ID_SIZE) && m->n_numbers <= LIMIT_PURGE_BATCH,
            ERR_MALFORMED);
    struct key_state lineage = { 0 };
    const struct key_state *named_key = m->has_lineage ? &lineage : NULL;
    if (m->has_lineage) {
        REQUIRE(m->n_numbers == 1, ERR_MALFORMED);
        TRY(key_lineage_decode(wire_bytes(m->lineage), &lineage));
    }
    TRY(rows_get_keyring(a->v, wire_bytes(m->keyring_id), &k));
    for (size_t i = 0; i < m->n_numbers; i++) {
        ROW_SCOPED Ringkeep__DeletedObjectRow *row = NULL;
        const enum err e = deleted_get(a->v, m->keyring_id.data, m->numbers[i], &row);
        if (e == ERR_NOTFOUND || (e == ERR_OK && !m->now && a->stamp < row->until_s)) {
            continue;
        }
        TRY(e);
        if (m->now) {
            TRY(apply_purged_note(a, m->numbers[i], row->object, named_key));
        }
        TRY(erase(a, k, m->numbers[i], row));
        a->out->number++;
    }
    REQUIRE(a->out->number > 0, ERR_NOTFOUND);
    return rows_put(a->t, STORE_KEYRINGS, wire_bytes(m->keyring_id), k);
}

/* -- the spaces of an upgraded or restored cluster -- */

struct indexing {
    struct apply *a;
    struct bytes keyring_id;
    uint64_t number;
};

static enum err index_object(void *arg, const Ringkeep__DeletedObjectRow *row)
{
    const struct indexing *x = arg;
    return deleted_space_add(x->a->t, x->keyring_id, x->number, row);
}

static enum err create_space(struct apply *a, struct bytes id)
{
    ROLLOVER_KEYRING_SCOPED k = { 0 };
    struct indexing x = { .a = a, .keyring_id = id };
    struct deleted_space space;
    const enum err e = rollover_keyring_get(a->v, id, &k);
    if (e == ERR_NOTFOUND) {
        return ERR_OK; /* it is destroyed, and its rows are being erased */
    }
    TRY(e);
    TRY(deleted_each(a->v, id.data, &x.number, index_object, &x));
    TRY(deleted_space_get(a->v, id, &space));
    space.limit = space.bytes;
    space.released = MIN(space.released, k.row->used);
    k.row->used -= space.released;
    TRY(deleted_space_put(a->t, id, &space));
    if (k.deleted != NULL) {
        return rows_put(a->t, STORE_SOFT_DELETED, id, k.deleted);
    }
    return rows_put(a->t, STORE_KEYRINGS, id, k.row);
}

enum err apply_deleted_spaces(struct apply *a, const Ringkeep__ClusterRow *next)
{
    struct rows_key from = { .size = 0 };
    struct bytes key, value;
    if (deleted_space_exists(a->cluster) || !deleted_space_exists(next)) {
        return ERR_OK;
    }
    for (;;) {
        const enum err e =
            store_seek(a->v, STORE_DELETED_OBJECTS, none, rows_key_bytes(&from), &key, &value);
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        TRY(e);
        REQUIRE(key.size == DELETED_KEY, ERR_CORRUPT);
        from = deleted_key_after(key.data);
        TRY(create_space(a, bytes_of(from.data, ID_SIZE)));
    }
}
