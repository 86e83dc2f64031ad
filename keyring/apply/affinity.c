/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the commands for affinity groups, the members that a client prefers. Groups only steer
 * traffic and grant no rights: every member serves every client. The cluster row records the index
 * of their last change, so that an outdated member map can be detected. */
#include "keyring/apply/internal.h"

#include <assert.h>
#include <string.h>

#include "command.pb-c.h"

static struct rows_key key_of(uint64_t affinity)
{
    return rows_key_number(bytes_of(NULL, 0), affinity);
}

static enum err get_group(struct apply *a, uint64_t affinity, Ringkeep__AffinityRow **out)
{
    const struct rows_key key = key_of(affinity);
    return rows_get_affinity(a->v, rows_key_bytes(&key), out);
}

static enum err put_group(struct apply *a, uint64_t affinity, const Ringkeep__AffinityRow *row)
{
    const struct rows_key key = key_of(affinity);
    return rows_put(a->t, STORE_AFFINITY, rows_key_bytes(&key), row);
}

/* Records this change's index in the cluster row. A new group also consumes a group number. */
static enum err note_change(struct apply *a, bool new_group)
{
    Ringkeep__ClusterRow row = *a->cluster;
    row.has_affinity_index = 1;
    row.affinity_index = a->index;
    row.next_affinity = (row.has_next_affinity ? row.next_affinity : 1) + (new_group ? 1 : 0);
    row.has_next_affinity = 1;
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

enum err apply_affinity_known(struct apply *a, uint64_t affinity)
{
    const struct rows_key key = key_of(affinity);
    if (affinity == 0) {
        return ERR_OK;
    }
    return rows_exist(a->v, STORE_AFFINITY, rows_key_bytes(&key));
}

/* Validates a group name. Returns ERR_EXISTS if a group other than `own` has it. */
static enum err check_name(struct apply *a, const char *name, uint64_t own)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    if (!apply_text(name, LIMIT_NAME)) {
        return ERR_MALFORMED;
    }
    TRY(store_cursor_open(a->v, STORE_AFFINITY, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        ROW_SCOPED Ringkeep__AffinityRow *row = NULL;
        TRY(rows_unpack(STORE_AFFINITY, value, &row));
        if (strcmp(row->name, name) == 0 && rows_get_be64(key.data) != own) {
            return ERR_EXISTS;
        }
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* -- groups -------------------------------------------------------------------------------- */

enum err apply_affinity_put(struct apply *a, const struct Ringkeep__Command *c)
{
    Ringkeep__AffinityRow row = RINGKEEP__AFFINITY_ROW__INIT;
    uint64_t number = 1;
    if (a->cluster->has_next_affinity) {
        number = a->cluster->next_affinity;
    }
    TRY(check_name(a, c->affinity_put->name, 0));
    if (store_count(a->v, STORE_AFFINITY) >= LIMIT_AFFINITY_GROUPS) {
        return ERR_FULL;
    }
    row.name = c->affinity_put->name;
    a->out->number = number;
    TRY(put_group(a, number, &row));
    return note_change(a, true);
}

enum err apply_affinity_rename(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__AffinityRename *rename = c->affinity_rename;
    ROW_SCOPED Ringkeep__AffinityRow *old = NULL;
    TRY(get_group(a, rename->affinity, &old));
    TRY(check_name(a, rename->name, rename->affinity));
    Ringkeep__AffinityRow row = *old;
    row.name = rename->name;
    TRY(put_group(a, rename->affinity, &row));
    return note_change(a, false);
}

enum err apply_affinity_delete(struct apply *a, const struct Ringkeep__Command *c)
{
    const struct rows_key key = key_of(c->affinity_delete->affinity);
    TRY(rows_exist(a->v, STORE_AFFINITY, rows_key_bytes(&key)));
    TRY(store_txn_delete(a->t, STORE_AFFINITY, rows_key_bytes(&key)));
    return note_change(a, false);
}

/* -- members ------------------------------------------------------------------------------- */

/* Returns the member's position in the group, or n_members if it is absent. */
static size_t find_member(const Ringkeep__AffinityRow *row, struct bytes member_id)
{
    size_t i = 0;
    while (i < row->n_members && !bytes_equal(wire_bytes(row->members[i]->member_id), member_id)) {
        i++;
    }
    return i;
}

/* Writes the row with this member added or updated. */
static enum err put_with_member(struct apply *a,
                                const Ringkeep__AffinityAdd *add,
                                const Ringkeep__AffinityRow *old)
{
    Ringkeep__AffinityMember *members[LIMIT_MEMBERS], entry = RINGKEEP__AFFINITY_MEMBER__INIT;
    Ringkeep__AffinityRow row = *old;
    const size_t at = find_member(old, wire_bytes(add->member_id));
    assert(at < LIMIT_MEMBERS && old->n_members <= LIMIT_MEMBERS);
    entry.member_id = add->member_id;
    entry.standby = add->standby;
    for (size_t i = 0; i < old->n_members; i++) {
        members[i] = old->members[i];
    }
    members[at] = &entry;
    row.n_members = at == old->n_members ? at + 1 : old->n_members;
    row.members = members;
    return put_group(a, add->affinity, &row);
}

enum err apply_affinity_add(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__AffinityAdd *add = c->affinity_add;
    ROW_SCOPED Ringkeep__AffinityRow *old = NULL;
    if (!apply_sized(add->member_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    TRY(get_group(a, add->affinity, &old));
    TRY(rows_exist(a->v, STORE_MEMBERS, wire_bytes(add->member_id)));
    const size_t at = find_member(old, wire_bytes(add->member_id));
    if (at == old->n_members && at >= LIMIT_MEMBERS) {
        return ERR_FULL;
    }
    TRY(put_with_member(a, add, old));
    return note_change(a, false);
}

/* Writes the row without the member at this position. */
static enum err put_without_member(struct apply *a,
                                   uint64_t affinity,
                                   const Ringkeep__AffinityRow *old,
                                   size_t at)
{
    Ringkeep__AffinityMember *members[LIMIT_MEMBERS];
    Ringkeep__AffinityRow row = *old;
    row.n_members = 0;
    assert(old->n_members <= LIMIT_MEMBERS);
    for (size_t i = 0; i < old->n_members; i++) {
        if (i != at) {
            members[row.n_members++] = old->members[i];
        }
    }
    row.members = members;
    return put_group(a, affinity, &row);
}

enum err apply_affinity_remove(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__AffinityRemove *remove = c->affinity_remove;
    ROW_SCOPED Ringkeep__AffinityRow *old = NULL;
    TRY(get_group(a, remove->affinity, &old));
    const size_t at = find_member(old, wire_bytes(remove->member_id));
    if (at == old->n_members) {
        return ERR_NOTFOUND;
    }
    TRY(put_without_member(a, remove->affinity, old, at));
    return note_change(a, false);
}

static enum err remove_from_group(struct apply *a,
                                  struct bytes key,
                                  struct bytes value,
                                  struct bytes member_id)
{
    ROW_SCOPED Ringkeep__AffinityRow *row = NULL;
    TRY(rows_unpack(STORE_AFFINITY, value, &row));
    const size_t at = find_member(row, member_id);
    if (at >= row->n_members) {
        return ERR_OK;
    }
    return put_without_member(a, rows_get_be64(key.data), row, at);
}

enum err apply_affinity_forget(struct apply *a, struct bytes member_id)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    enum err e = ERR_OK;
    TRY(store_cursor_open(a->v, STORE_AFFINITY, bytes_of(NULL, 0), bytes_of(NULL, 0), &cursor));
    while ((e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        TRY(remove_from_group(a, key, value, member_id));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

/* -- clients --------------------------------------------------------------------------------- */

enum err apply_client_affinity(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__ClientAffinity *prefers = c->client_affinity;
    ROW_SCOPED Ringkeep__ClientRow *old = NULL;
    if (!apply_sized(prefers->spki_hash, APPLY_SPKI)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_client(a->v, wire_bytes(prefers->spki_hash), &old));
    if (old->revoked) {
        return ERR_REFUSED;
    }
    TRY(apply_affinity_known(a, prefers->affinity));
    Ringkeep__ClientRow row = *old;
    row.has_affinity = prefers->affinity != 0;
    row.affinity = prefers->affinity;
    TRY(rows_put(a->t, STORE_CLIENTS, wire_bytes(prefers->spki_hash), &row));
    return note_change(a, false);
}
