/* SPDX-License-Identifier: Apache-2.0 */
/* Queries the state of SMK rollovers. Any thread may query through its own view. */
#include "keyring/store/rollover.h"

#include <string.h>

#include "command.pb-c.h"
#include "sks/blob.h"

const Ringkeep__RolloverRow *rollover_of(const Ringkeep__ClusterRow *c)
{
    static const Ringkeep__RolloverRow none = RINGKEEP__ROLLOVER_ROW__INIT;
    if (c->rollover != NULL) {
        return c->rollover;
    }
    return &none;
}

const uint8_t *rollover_smk(const Ringkeep__ClusterRow *c)
{
    return blob_smk_id(bytes_of(c->membership.data, c->membership.len));
}

bool rollover_is_current(const Ringkeep__ClusterRow *c, struct bytes sealed)
{
    return id_order(rollover_smk(c), blob_smk_id(sealed)) == 0;
}

static bool contains_id(ProtobufCBinaryData list, size_t entry_size, const uint8_t *id)
{
    for (size_t at = 0; at + entry_size <= list.len; at += entry_size) {
        if (id_order(list.data + at, id) == 0) {
            return true;
        }
    }
    return false;
}

bool rollover_has_confirmed(const Ringkeep__RolloverRow *r, const uint8_t *member_id)
{
    return contains_id(r->confirmations, ROLLOVER_CONFIRMATION, member_id);
}

bool rollover_awaits(const Ringkeep__RolloverRow *r, const uint8_t *member_id)
{
    return r->begin != NULL && !rollover_has_confirmed(r, member_id) &&
           !contains_id(r->begin->without, ID_SIZE, member_id);
}

static enum err check_member(void *arg, struct bytes key, const Ringkeep__MemberRow *m)
{
    const Ringkeep__RolloverRow *const *r = arg;
    (void)m;
    REQUIRE(!rollover_awaits(*r, key.data), ERR_NOT_EVERYWHERE);
    return ERR_OK;
}

enum err rollover_may_switch(const struct store_view *v, const Ringkeep__RolloverRow *r)
{
    return query_each_member(v, bytes_of(NULL, 0), check_member, (void *)&r);
}

Ringkeep__KeyringCensus *rollover_census(const Ringkeep__ClusterRow *c,
                                         const Ringkeep__KeyringRow *k)
{
    if (k->census != NULL && contains_id(k->census->smk_id, ID_SIZE, rollover_smk(c))) {
        return k->census;
    }
    return NULL;
}

uint64_t rollover_left(const Ringkeep__KeyringCensus *census)
{
    uint64_t left = 0;
    for (size_t i = 0; census != NULL && i < census->n_counts; i++) {
        left += census->counts[i];
    }
    return left;
}

uint32_t rollover_needed(const Ringkeep__KeyringCensus *census,
                         uint8_t out[LIMIT_ROLLOVER_SMKS][ID_SIZE])
{
    uint32_t count = 0;
    for (size_t i = 0; census != NULL && i < census->n_counts && i < LIMIT_ROLLOVER_SMKS; i++) {
        if (census->counts[i] > 0) {
            memcpy(out[count++], census->smk_ids.data + i * ID_SIZE, ID_SIZE);
        }
    }
    return count;
}

struct walk {
    query_each_keyring_cb cb;
    void *arg;
};

static enum err visit_deleted(void *arg, struct bytes key, const Ringkeep__SoftDeletedRow *row)
{
    const struct walk *w = arg;
    return w->cb(w->arg, key, row->keyring);
}

enum err rollover_each_keyring(const struct store_view *v, query_each_keyring_cb cb, void *arg)
{
    struct walk w = { cb, arg };
    TRY(query_each_keyring(v, bytes_of(NULL, 0), cb, arg));
    return query_each_soft_deleted(v, bytes_of(NULL, 0), visit_deleted, &w);
}

void rollover_keyring_drop(struct rollover_keyring *k)
{
    rows_drop(k->deleted != NULL ? (void *)k->deleted : (void *)k->row);
}

enum err rollover_keyring_get(const struct store_view *v,
                              struct bytes id,
                              struct rollover_keyring *out)
{
    enum err e = ERR_MALFORMED;
    if (id.size == ID_SIZE) {
        e = rows_get_keyring(v, id, &out->row);
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(rows_get_soft_deleted(v, id, &out->deleted));
    out->row = out->deleted->keyring;
    return ERR_OK;
}

enum err rollover_each_object(const struct store_view *v,
                              const uint8_t keyring_id[ID_SIZE],
                              uint8_t cursor[ID_SIZE],
                              rollover_object_cb cb,
                              void *arg)
{
    STORE_CURSOR_SCOPED *c = NULL;
    const struct bytes keyring = bytes_of(keyring_id, ID_SIZE);
    const struct rows_key from = rows_key_pair(keyring, bytes_of(cursor, ID_SIZE));
    struct bytes key, value;
    enum err e = store_cursor_open(v, STORE_OBJECTS, keyring, rows_key_bytes(&from), &c);
    while (e == ERR_OK && (e = store_cursor_next(c, &key, &value)) == ERR_OK) {
        ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
        REQUIRE(key.size == from.size, ERR_CORRUPT);
        TRY(rows_unpack(STORE_OBJECTS, value, &row));
        memcpy(cursor, key.data + ID_SIZE, ID_SIZE);
        TRY(cb(arg, bytes_of(row->blob.data, row->blob.len)));
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}
