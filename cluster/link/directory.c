/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the table of members from the store, and finds a member by id, key hash or Raft id. */
#include "cluster/link/directory.h"

#include <stdio.h>
#include <string.h>

#include "cluster/link/local_state.h"
#include "command.pb-c.h"
#include "keyring/store/query.h"
#include "peer.pb-c.h"
#include "proto/frame.h"
#include "proto/wire.h"

#define COPY_TEXT(to, from) (snprintf((to), sizeof(to), "%s", (from)) < (int)sizeof(to))

bool directory_read(const void *member_row, struct directory_row *out)
{
    const Ringkeep__MemberRow *m = member_row;
    out->raft_id = m->raft_id;
    out->has_uuid = m->has_data_uuid != 0;
    out->non_voting = m->non_voting != 0;
    out->abilities = m->has_abilities ? m->abilities : 0;
    return wire_copy(m->member_id, out->member_id, ID_SIZE) == ERR_OK &&
           wire_copy(m->spki_hash, out->spki_hash, X509_SPKI_HASH) == ERR_OK &&
           (!out->has_uuid || wire_copy(m->data_uuid, out->data_uuid, ID_SIZE) == ERR_OK) &&
           COPY_TEXT(out->name, m->name) && COPY_TEXT(out->client_address, m->client_address) &&
           COPY_TEXT(out->peer_address, m->peer_address) &&
           COPY_TEXT(out->join_address, m->join_address);
}

static enum err add_row(void *arg, struct bytes key, const Ringkeep__MemberRow *m)
{
    struct directory *d = arg;
    (void)key;
    if (d->count == LIMIT_MEMBERS) {
        return ERR_FULL;
    }
    if (!directory_read(m, &d->row[d->count])) {
        memset(&d->row[d->count], 0, sizeof d->row[0]); /* the next row reuses this slot */
        return ERR_CORRUPT;
    }
    d->count++;
    return ERR_OK;
}

void directory_write_join(const struct directory_row *row, void *member_row_join)
{
    Ringkeep__MemberRowJoin *out = member_row_join;
    ringkeep__member_row_join__init(out);
    out->member_id = wire_array(row->member_id, ID_SIZE);
    out->raft_id = row->raft_id;
    out->name = (char *)(uintptr_t)row->name;
    out->client_address = (char *)(uintptr_t)row->client_address;
    out->peer_address = (char *)(uintptr_t)row->peer_address;
    out->join_address = (char *)(uintptr_t)row->join_address;
    out->spki_hash = wire_array(row->spki_hash, X509_SPKI_HASH);
    out->data_uuid = wire_array(row->data_uuid, row->has_uuid ? ID_SIZE : 0);
    out->has_non_voting = out->non_voting = row->non_voting;
}

static Ringkeep__MemberRow row_of(const Ringkeep__MemberRowJoin *m)
{
    Ringkeep__MemberRow row = RINGKEEP__MEMBER_ROW__INIT;
    DIRECTORY_COPY(&row, m);
    row.has_data_uuid = m->data_uuid.len == ID_SIZE;
    row.non_voting = m->non_voting;
    return row;
}

bool directory_read_join(const void *member_row_join, struct directory_row *out)
{
    const Ringkeep__MemberRow row = row_of(member_row_join);
    return directory_read(&row, out);
}

static enum err load_seeds(const struct store_view *view, struct directory *d)
{
    MESSAGE_SCOPED *arena = NULL;
    struct bytes packed;
    void *message = NULL;
    const enum err e = local_state_seeds(view, &packed);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    TRY(message_unpack_lenient(&ringkeep__join_welcome__descriptor, packed, &arena, &message));
    const Ringkeep__JoinWelcome *w = message;
    for (size_t i = 0; i < w->n_members; i++) {
        const Ringkeep__MemberRow row = row_of(w->members[i]);
        TRY(add_row(d, bytes_of(NULL, 0), &row));
    }
    return ERR_OK;
}

static enum err add_cluster(const struct store_view *view, struct directory *d)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    TRY(query_version(view, &d->version));
    TRY(query_cluster(view, &row));
    d->membership_version = row->membership_version;
    d->pair = row->pair != 0;
    return ERR_OK;
}

enum err directory_load(struct store *store, const uint8_t self_id[ID_SIZE], struct directory *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    const bool damaged = store_is_damaged(store);
    memset(out, 0, sizeof *out);
    TRY(store_view_open(store, &view));
    TRY(local_state_each_member(store, view, add_row, out));
    out->complete = directory_by_member(out, self_id) != NULL;
    const bool others = out->count > (out->complete ? 1u : 0u);
    if (damaged ? others : out->complete) {
        const enum err e = add_cluster(view, out);
        REQUIRE(damaged, e);
        out->membership_version = 0; /* the rows may not be those of any version */
        return ERR_OK;               /* one peer is enough to fetch a new state from */
    }
    memset(out, 0, sizeof *out);
    return load_seeds(view, out);
}

bool directory_equal(const struct directory *a, const struct directory *b)
{
    return bytes_equal(bytes_of(a, sizeof *a), bytes_of(b, sizeof *b));
}

const struct directory_row *directory_by_member(const struct directory *d,
                                                const uint8_t member_id[ID_SIZE])
{
    for (unsigned i = 0; i < d->count; i++) {
        if (memcmp(d->row[i].member_id, member_id, ID_SIZE) == 0) {
            return &d->row[i];
        }
    }
    return NULL;
}

const struct directory_row *directory_by_hash(const struct directory *d,
                                              const uint8_t spki_hash[X509_SPKI_HASH])
{
    for (unsigned i = 0; i < d->count; i++) {
        if (memcmp(d->row[i].spki_hash, spki_hash, X509_SPKI_HASH) == 0) {
            return &d->row[i];
        }
    }
    return NULL;
}

const struct directory_row *directory_by_raft_id(const struct directory *d, uint64_t raft_id)
{
    for (unsigned i = 0; i < d->count; i++) {
        if (d->row[i].raft_id == raft_id) {
            return &d->row[i];
        }
    }
    return NULL;
}
