/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a stopped member's store with its identity file and its snapshots. A sound store costs
 * a few pages: only a sign of damage, or a crash of the last daemon, leads to a full check. */
#include "cluster/store_verdict.h"

#include <stdio.h>
#include <string.h>

#include "cluster/join/internal.h"
#include "cluster/link/identity_sync.h"
#include "command.pb-c.h"
#include "keyring/store/format.h"
#include "keyring/store/replace.h"
#include "keyring/store/scan.h"
#include "proto/wire.h"
#include "raft-glue/log_names.h"
#include "raft-glue/snapshot_floor.h"

/* The examination of one numbered directory. */
struct trial {
    struct store_verdict *v;
    struct identity_dirs dirs;
    uint64_t snapshot; /* the index that the snapshots require */
    unsigned number;
    bool full;
    bool flawed;      /* rows are damaged */
    uint32_t version; /* the store's cluster version */
    struct store *store;
    struct store_pages pages; /* `problem` and `doubtful` serve for the rows, too */
};

static enum err damaged(struct trial *t, const char *what)
{
    (void)snprintf(t->pages.problem, sizeof t->pages.problem, "%s", what);
    return ERR_CORRUPT;
}

bool store_verdict_has_others(const struct store_verdict *v)
{
    const struct directory *d = &v->id.members;
    const unsigned own = directory_by_raft_id(d, v->id.self.raft_id) != NULL;
    return d->count > own;
}

/* After a recovery, the members that the file names are of the abandoned epoch. */
static bool can_fetch(const struct store_verdict *v)
{
    return v->known && !v->recovered && store_verdict_has_others(v);
}

/* -- the member's identity -- */

/* Whether the replicated rows bear out the identity row, which has no checksum. A recovery that
 * awaits the member's start has only its marker to show. */
static bool is_borne_out(const struct trial *t,
                         const struct store_view *view,
                         const struct identity *stored,
                         bool *recovering)
{
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    const struct local_state *self = &stored->self;
    const struct directory_row *own = directory_by_raft_id(&stored->members, self->raft_id);
    if (!stored->members.complete || own == NULL || query_cluster(view, &cluster) != ERR_OK ||
        !bytes_equal(wire_bytes(cluster->cluster_id), bytes_of(self->cluster_id, ID_SIZE)) ||
        (own->has_uuid && memcmp(own->data_uuid, self->data_uuid, ID_SIZE) != 0)) {
        return false;
    }
    *recovering =
        !bytes_equal(wire_bytes(cluster->recovery_epoch), bytes_of(self->recovery_epoch, ID_SIZE));
    return !*recovering || renew_is_due(t->dirs, self->recovery_epoch);
}

/* Decides between an identity row and a file that differ, in a store that has passed the full
 * check. An older release may have changed the row without the file. */
static enum err choose_identity(struct trial *t,
                                const struct store_view *view,
                                struct identity *stored)
{
    struct store_verdict *v = t->v;
    bool recovering = false;
    if (!is_borne_out(t, view, stored, &recovering)) {
        v->wrong_row = true;
        return ERR_OK;
    }
    const struct directory_row *own = directory_by_raft_id(&stored->members, stored->self.raft_id);
    const bool same = stored->self.raft_id == v->id.self.raft_id;
    REQUIRE(same || memcmp(own->spki_hash, v->id.spki_hash, X509_SPKI_HASH) == 0,
            damaged(t, "it belongs to another member"));
    if (same && stored->index < v->id.index + !recovering) {
        v->wrong_row = true;
        return ERR_OK;
    }
    memcpy(stored->spki_hash, own->spki_hash, X509_SPKI_HASH);
    stored->sequence = v->id.sequence;
    v->id = *stored;
    v->wrong_file = true;
    return ERR_OK;
}

/* Whether the row differs from the file only in the epoch that a recovery's marker names. */
static bool is_recovered_row(const struct trial *t, const struct local_state *row)
{
    struct local_state expected = t->v->id.self;
    memcpy(expected.recovery_epoch, row->recovery_epoch, ID_SIZE);
    return t->v->recovered && memcmp(row, &expected, sizeof expected) == 0 &&
           !renew_names_other_epoch(t->dirs, row->recovery_epoch);
}

static enum err compare_identity(struct trial *t, const struct store_view *view)
{
    struct store_verdict *v = t->v;
    struct identity stored = { .index = store_view_index(view) };
    const enum err loaded = local_state_load(t->store, &stored.self);
    REQUIRE(loaded != ERR_NOMEM, loaded);
    REQUIRE(loaded != ERR_NOTFOUND || stored.index > 0, damaged(t, "it is empty"));
    const struct local_state *self;
    if (loaded == ERR_OK) {
        self = &stored.self;
    } else {
        self = &v->id.self;
    }
    const enum err listed = directory_load(t->store, self->member_id, &stored.members);
    REQUIRE(listed != ERR_NOMEM, listed);
    const bool differs = loaded != ERR_OK || listed != ERR_OK ||
                         memcmp(&stored.self, &v->id.self, sizeof stored.self) != 0;
    if (!t->full) {
        t->pages.doubtful |=
            differs || (stored.index >= v->id.index &&
                        identity_contradicts(t->store, &v->id.members, &stored.members));
        return ERR_OK;
    }
    if (!differs) {
        return ERR_OK;
    }
    if (t->flawed) {
        REQUIRE(loaded == ERR_OK && listed == ERR_OK && is_recovered_row(t, &stored.self),
                ERR_CORRUPT);
        v->id.self = stored.self;
        v->wrong_file = true;
        return ERR_OK;
    }
    return choose_identity(t, view, &stored);
}

/* Without the file, the store alone tells whether this is a member, and of which key. */
static enum err read_identity(struct trial *t)
{
    struct identity *id = &t->v->id;
    enum err e = local_state_load(t->store, &id->self);
    if (e == ERR_OK) {
        e = directory_load(t->store, id->self.member_id, &id->members);
    }
    REQUIRE(e != ERR_NOMEM, e);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, damaged(t, "its member records are damaged"));
    const struct directory_row *own = directory_by_raft_id(&id->members, id->self.raft_id);
    if (own != NULL && !store_is_damaged(t->store)) {
        memcpy(id->spki_hash, own->spki_hash, X509_SPKI_HASH);
        t->v->member = true;
    }
    return ERR_OK;
}

/* -- one store -- */

static enum err check_rows(struct trial *t, const struct store_view *view)
{
    struct scrub found;
    scrub_walk(view, &found);
    REQUIRE(found.error != ERR_NOMEM, ERR_NOMEM);
    t->flawed = found.error != ERR_OK || found.damaged > 0 || found.differs;
    if (!t->flawed) {
        return ERR_OK;
    }
    const enum err e = damaged(t, "it has damaged rows");
    /* A store with sound pages crashes nothing. If it is the only one, it serves what it can. */
    if (can_fetch(t->v) || t->v->wrong_mark || t->v->stores.count > 1) {
        return e;
    }
    return ERR_OK;
}

/* A release announces its highest format in the identity file. A number that neither that release
 * nor this one writes is damage. The cluster version is covered by the digest. */
static enum err check_versions(struct trial *t, const struct store_view *view)
{
    const uint32_t format = store_view_format(view);
    const bool newer = format > store_format_of(COMMAND_VERSION);
    REQUIRE(store_format_is_valid(format) && (!newer || !t->v->known || format <= t->v->id.format),
            damaged(t, "its format number is damaged"));
    REQUIRE(!newer, ERR_VERSION);
    const enum err e = query_version(view, &t->version);
    t->pages.doubtful |= e == ERR_CORRUPT || t->version > COMMAND_VERSION;
    return ERR_OK;
}

static enum err check_content(struct trial *t)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct store_verdict *v = t->v;
    TRY(store_view_open(t->store, &view));
    if (store_view_is_placeholder(view)) {
        v->placeholder |= t->number == v->number;
        return damaged(t, "it waits for another member's state");
    }
    TRY(check_versions(t, view));
    if (store_is_behind_snapshot(store_view_index(view), t->snapshot)) {
        (void)snprintf(t->pages.problem, sizeof t->pages.problem,
                       "it ends at %llu, but the Raft snapshot needs %llu",
                       (unsigned long long)store_view_index(view), (unsigned long long)t->snapshot);
        return ERR_CORRUPT;
    }
    if (store_is_damaged(t->store)) {
        REQUIRE(t->number == v->number && !can_fetch(v), damaged(t, "it is marked as damaged"));
        t->pages.doubtful = true;
        v->wrong_mark = v->known; /* otherwise it looks for its peers in the readable rows */
    }
    if (t->full) {
        TRY(check_rows(t, view));
    }
    if (v->known) {
        return compare_identity(t, view);
    }
    return read_identity(t);
}

static enum err check_once(struct trial *t)
{
    t->v->wrong_row = t->v->wrong_mark = false;
    TRY(store_open_offline(t->dirs.store, t->number, t->full, &t->pages, &t->store));
    const enum err e = check_content(t);
    store_close(t->store);
    t->store = NULL;
    return e;
}

/* ERR_CORRUPT sets the verdict's cause, unless an earlier store has. */
static enum err try_store(struct trial *t, unsigned number, bool full)
{
    struct store_verdict *v = t->v;
    t->number = number;
    t->full = full;
    enum err e = check_once(t);
    if (e == ERR_OK && t->pages.doubtful && !full) {
        t->full = true;
        e = check_once(t);
    }
    if (e == ERR_OK) {
        v->action = STORE_USE;
        v->misnamed = number != v->number;
        v->number = number;
    } else if (e == ERR_CORRUPT && v->cause[0] == '\0') {
        (void)snprintf(v->cause, sizeof v->cause, "%u/data.mdb: %s", number, t->pages.problem);
    }
    return e;
}

/* -- the directory -- */

void store_verdict_reject(struct store_verdict *v, const char *cause)
{
    v->action = can_fetch(v) ? STORE_REPLACE : STORE_STAY_DOWN;
    if (v->cause[0] == '\0') {
        (void)snprintf(v->cause, sizeof v->cause, "%s", cause);
    }
}

const char *store_verdict_remedy(const struct store_verdict *v)
{
    if (v->member && (v->recovered || !store_verdict_has_others(v))) {
        return "no other member has a copy: " STORE_REMEDY_RESTORE;
    }
    return STORE_REMEDY_REJOIN "; if this is the only member, " STORE_REMEDY_RESTORE;
}

static bool is_any_in_use(const char *dir, const struct store_directories *stores)
{
    for (unsigned i = 0; i < stores->count; i++) {
        if (store_is_in_use(dir, stores->number[i])) {
            return true;
        }
    }
    return false;
}

/* Tries the stores that CURRENT does not name, newest first. An interrupted state transfer leaves
 * one with the source's identity, which only the identity file can tell from this member's. */
static enum err try_others(struct trial *t)
{
    const struct store_verdict *v = t->v;
    REQUIRE(!v->placeholder && (v->known || v->stores.count == 1), ERR_CORRUPT);
    enum err e = ERR_CORRUPT;
    for (unsigned i = 0; e == ERR_CORRUPT && i < v->stores.count; i++) {
        if (v->stores.number[i] != v->number) {
            e = try_store(t, v->stores.number[i], true);
        }
    }
    return e;
}

/* Whether store_open may take over: it creates a store, completes an interrupted creation, or
 * moves a store of the first layout. It refuses one that has data. */
static bool is_new(const struct trial *t, enum err current)
{
    char name[LOG_NAME_SIZE];
    const struct store_verdict *v = t->v;
    if (v->known || current != ERR_NOTFOUND) {
        return false;
    }
    return v->stores.count == 0 || log_find_file(t->dirs.raft, name) == ERR_NOTFOUND;
}

/* The trial runs on a copy of the verdict, since nothing of it may take effect. */
static bool is_misjudged(const struct trial *from, unsigned number)
{
    struct store_verdict v = *from->v;
    struct trial t = { .v = &v, .dirs = from->dirs, .snapshot = from->snapshot };
    return try_store(&t, number, false) == ERR_OK && store_format_misleads(t.version) &&
           try_store(&t, number, true) == ERR_OK && !t.flawed;
}

static unsigned find_misjudged(const struct trial *t)
{
    if (!t->v->known || (!t->v->placeholder && t->v->stores.count > 0)) {
        return 0;
    }
    for (unsigned number = STORE_SET_ASIDE_LAST; number >= STORE_SET_ASIDE_FIRST; number--) {
        if (is_misjudged(t, number)) {
            return number;
        }
    }
    return 0;
}

enum err store_verdict(struct identity_dirs dirs, bool full, struct store_verdict *out)
{
    struct trial t = { .v = out, .dirs = dirs, .snapshot = snapshot_floor(dirs.raft) };
    memset(out, 0, sizeof *out);
    const enum err current = store_directory_current(dirs.store, &out->number);
    REQUIRE(current == ERR_OK || current == ERR_NOTFOUND || current == ERR_CORRUPT, current);
    TRY(store_directory_list(dirs.store, &out->stores));
    REQUIRE(!is_any_in_use(dirs.store, &out->stores), ERR_BUSY);
    enum err e = identity_load(dirs, &out->id, out->copies);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    out->known = out->member = e == ERR_OK;
    out->recovered = out->known && renew_names_other_epoch(dirs, out->id.self.recovery_epoch);
    out->floor = out->id.index > t.snapshot ? out->id.index : t.snapshot;
    e = ERR_CORRUPT;
    if (current == ERR_OK) {
        out->marked = store_directory_is_marked(dirs.store, out->number);
        e = try_store(&t, out->number, full);
    }
    if (e == ERR_CORRUPT) {
        e = try_others(&t);
    }
    REQUIRE(e == ERR_CORRUPT, e);
    if (!is_new(&t, current)) {
        store_verdict_reject(out, "CURRENT and the store that it named are lost");
        out->misjudged = find_misjudged(&t);
    }
    return ERR_OK;
}
