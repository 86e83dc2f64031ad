/* SPDX-License-Identifier: Apache-2.0 */
/* Copies this member's identity and its peers from the store to the identity file, and back. The
 * file is written only when a member joins, leaves or moves. */
#include "cluster/link/identity_sync.h"

#include <string.h>

#include "base/log.h"
#include "base/syserr.h"
#include "cluster/link/internal.h"
#include "command.pb-c.h"
#include "keyring/store/format.h"
#include "peer.pb-c.h"

static enum err stored_version(struct store *store, uint64_t *out)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    TRY(query_cluster_now(store, &row));
    *out = row->membership_version;
    return ERR_OK;
}

static bool is_same_member(const struct directory_row *a, const struct directory_row *b)
{
    return b != NULL && a->raft_id == b->raft_id &&
           memcmp(a->spki_hash, b->spki_hash, X509_SPKI_HASH) == 0 &&
           (!a->has_uuid || memcmp(a->data_uuid, b->data_uuid, ID_SIZE) == 0);
}

bool identity_contradicts(struct store *store,
                          const struct directory *before,
                          const struct directory *now)
{
    uint64_t version = now->membership_version;
    if (before->membership_version == 0) {
        return false; /* seeds, or the rows of a damaged state */
    }
    if (!now->complete && stored_version(store, &version) != ERR_OK) {
        return true;
    }
    if (version != before->membership_version) {
        return false;
    }
    for (unsigned i = 0; i < before->count; i++) {
        if (!before->row[i].introduced &&
            !is_same_member(&before->row[i], directory_by_member(now, before->row[i].member_id))) {
            return true;
        }
    }
    return !now->complete;
}

static enum err stored_index(struct store *store, uint64_t *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(store, &view));
    *out = store_view_index(view);
    return ERR_OK;
}

/* The file never goes back: neither to the rows of an older copy of the store, which is catching
 * up, nor to the seeds, which a removed member falls back on. */
static enum err save_if_newer(struct cluster *c, const struct directory *rows)
{
    const struct identity_dirs dirs = { store_dir(c->o.store), c->raft_dir };
    struct identity old = { 0 }, id = { .self = c->self, .members = *rows };
    id.format = store_format_of(store_max_version(c->o.store));
    memcpy(id.spki_hash, c->spki_hash, X509_SPKI_HASH);
    const struct directory_row *own = directory_by_raft_id(rows, c->self.raft_id);
    if (own != NULL) {
        memcpy(id.spki_hash, own->spki_hash, X509_SPKI_HASH);
    }
    TRY(stored_index(c->o.store, &id.index));
    const enum err e = identity_load(dirs, &old, NULL);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (old.self.raft_id == id.self.raft_id &&
        (!rows->complete || id.index < old.index || identity_equal(&old, &id))) {
        return ERR_OK;
    }
    if (rows->count == 0) {
        return ERR_OK; /* the cluster is being created */
    }
    id.sequence = old.sequence;
    return identity_save(dirs, &id);
}

bool identity_follow(struct cluster *c, const struct directory *rows)
{
    if (store_is_damaged(c->o.store)) {
        return true;
    }
    if (identity_contradicts(c->o.store, &c->directory, rows)) {
        log_warn("the member records in the store are damaged; using the earlier ones");
        return false;
    }
    const enum err e = save_if_newer(c, rows);
    if (e != ERR_OK) {
        log_error("cannot save this member's identity, which a repair of its store needs: %s",
                  syserr_text(e));
    }
    return true;
}

enum err identity_put(struct store *store, const struct identity *id)
{
    Ringkeep__MemberRowJoin seed[LIMIT_MEMBERS], *seeds[LIMIT_MEMBERS];
    Ringkeep__JoinWelcome welcome = RINGKEEP__JOIN_WELCOME__INIT;
    BUF_SCOPED packed = { 0 };
    for (unsigned i = 0; i < id->members.count; i++) {
        directory_write_join(&id->members.row[i], &seed[i]);
        seeds[i] = &seed[i];
    }
    welcome.members = seeds;
    welcome.n_members = id->members.count;
    TRY(message_pack(&packed, &welcome, IDENTITY_FILE_MAX));
    return local_state_save(store, &id->self, buf_bytes(&packed));
}
