/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the destructions for which no client has written a tombstone, because it did not know of
 * the group. A cluster remembers each destruction (keyring/store/tombstones.h), so a member that
 * lacks an object is asked whether it has destroyed it.
 *
 * The member's record `since` excludes what it destroyed before it joined, such as a key that was
 * moved to another member, and what the group has pruned or withdrawn. A group of release 1.0.0 has
 * no such record and needs none, as only destructions from cluster version 11 on are reported. */
#include "client/cluster_version.h"
#include "client/named/destructions.h"
#include "client/ha/group.h"
#include "proto/version.h"

#define SINCE_LEFT UINT64_MAX
#define SINCE_ATTEMPTS 16u

/* -- the record -- */

struct since {
    struct ringkeep_record record;
    uint64_t handle;
};

static enum err read_since(const struct ha_member *at, unsigned flags, struct since *out)
{
    BUF_SCOPED value = { 0 };
    *out = (struct since){ .record = { HA_MARKERS, HA_SINCE, 0 } };
    TRY(ha_record_read(at, &out->record, flags, &value));
    if (value.size == sizeof out->handle) {
        out->handle = get_u64(value.data);
    }
    return ERR_OK;
}

/* Raises the handle to at least `least`. *revision is later than every destruction so far. */
static enum err write_since(const struct ha_member *at,
                            uint64_t min,
                            bool joins,
                            uint64_t *revision)
{
    enum err e = ERR_CONFLICT;
    for (unsigned i = 0; i < SINCE_ATTEMPTS && e == ERR_CONFLICT; i++) {
        struct since x;
        uint8_t value[sizeof x.handle];
        TRY(read_since(at, RINGKEEP_LINEARIZABLE, &x));
        put_u64(value, joins || min > x.handle ? min : x.handle);
        e = (enum err)ringkeep_record_put(at->client, at->id, &x.record, value, sizeof value);
        *revision = e == ERR_OK ? x.record.revision : 0;
    }
    return e;
}

enum err ha_since_begin(const struct ha_member *at, uint64_t *out)
{
    const struct record_store store = { at->client, at->id };
    struct destruction unused;
    struct since x;
    bool any = false;
    *out = 0;
    TRY(read_since(at, RINGKEEP_LINEARIZABLE, &x));
    TRY(client_destructions(&store, bytes_of(at->id, ID_SIZE), &unused, &any));
    if (!any && x.record.revision == 0) {
        return ERR_OK;
    }
    return write_since(at, 0, false, out);
}

enum err ha_since_advance(const struct ha_member *at, uint64_t moment)
{
    if (moment == 0) {
        return ERR_OK;
    }
    return write_since(at, moment, false, &moment);
}

enum err ha_since_join(const struct ha_member *at)
{
    uint64_t moment = 0;
    TRY(ha_since_begin(at, &moment));
    if (moment == 0) {
        return ERR_OK;
    }
    return write_since(at, moment, true, &moment);
}

enum err ha_since_leave(const struct ha_member *at)
{
    uint64_t version = 0;
    TRY(client_cluster_version(at->client, at->id, KEYRINGS_PROBED, &version));
    if (version < COMMAND_WITH_ALL_TOMBSTONES) {
        return ERR_OK;
    }
    return ha_since_advance(at, SINCE_LEFT);
}

bool ha_has_left(const struct ha_member *at)
{
    struct since x;
    return read_since(at, 0, &x) == ERR_OK && x.handle == SINCE_LEFT;
}

/* -- the search -- */

enum err ha_destruction_read(struct ha_member *at,
                             const uint8_t id[ID_SIZE],
                             struct destruction *out)
{
    const struct record_store store = { at->client, at->id };
    bool any = false;
    return ha_result(at->group, at, client_destructions(&store, bytes_of(id, ID_SIZE), out, &any));
}

struct inquiry {
    struct ha_group *group;
    struct ha_member *at;
    unsigned present;
    bool any; /* the member may have destructions to report */
    struct since since;
    size_t count;
    struct ha_difference *row[DESTRUCTIONS_ASKED];
    uint8_t id[DESTRUCTIONS_ASKED][ID_SIZE];
};

/* A copy that was never destroyed is older than any destruction, whatever the clocks say. */
static enum err take_unrecorded(struct inquiry *x, struct ha_difference *r, uint64_t at_us)
{
    HA_EACH_OF (x->group, x->present & r->at[HA_OBJECT], holder) {
        struct destruction own;
        TRY(ha_destruction_read(holder, r->id, &own));
        if (own.returned_us > at_us) {
            return ERR_OK;
        }
    }
    r->unrecorded |= (uint16_t)x->at->bit;
    r->at[HA_TOMBSTONE] |= (uint16_t)x->at->bit;
    if ((r->flags & HA_CARRIED) != 0) { /* it needs a new verdict, and so its exact kind */
        return ha_verdict_look_up(x->group, x->present, r);
    }
    return ERR_OK;
}

static enum err inquire(struct inquiry *x)
{
    const struct record_store store = { x->at->client, x->at->id };
    const size_t count = x->count;
    struct destruction found[DESTRUCTIONS_ASKED];
    x->count = 0;
    TRY(ha_result(x->group, x->at,
                  client_destructions(&store, bytes_of(x->id, count * ID_SIZE), found, &x->any)));
    for (size_t i = 0; i < count; i++) {
        if (found[i].number != 0 && x->since.record.name == NULL) {
            TRY(ha_result(x->group, x->at, read_since(x->at, 0, &x->since)));
        }
        if (found[i].number > x->since.handle) {
            TRY(take_unrecorded(x, x->row[i], found[i].at_us));
        }
    }
    return ERR_OK;
}

static bool is_unexplained(const struct ha_difference *r, const struct ha_member *m)
{
    return r->at[HA_OBJECT] != 0 && r->at[HA_FORGED] == 0 && r->kind != STORED_KEY_STATE &&
           ((r->at[HA_OBJECT] | r->at[HA_TOMBSTONE]) & m->bit) == 0;
}

static enum err ask_member(struct inquiry *x,
                           struct ha_difference *rows,
                           size_t count,
                           unsigned skip)
{
    for (size_t i = 0; i < count && x->any; i++) {
        if ((rows[i].flags & skip) == 0 && is_unexplained(&rows[i], x->at)) {
            memcpy(x->id[x->count], rows[i].id, ID_SIZE);
            x->row[x->count++] = &rows[i];
        }
        if (x->count == DESTRUCTIONS_ASKED || (x->count > 0 && i + 1 == count)) {
            TRY(inquire(x));
        }
    }
    return ERR_OK;
}

enum err ha_unrecorded_find(
    struct ha_group *g, unsigned present, struct ha_difference *rows, size_t count, unsigned skip)
{
    HA_EACH_OF (g, present, m) {
        struct inquiry x = { .group = g, .at = m, .present = present, .any = true };
        TRY(ask_member(&x, rows, count, skip));
    }
    return ERR_OK;
}
