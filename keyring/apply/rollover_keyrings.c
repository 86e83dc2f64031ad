/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the resealing of keyrings. A census counts each keyring's objects that older SMKs still
 * seal. Once it starts, no such object is accepted, so the counts only fall, and the keyring's
 * record may drop its key share for an older SMK exactly when that SMK's count is zero. */
#include <string.h>

#include "base/mutant.h"
#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "keyring/limits.h"
#include "keyring/store/deleted.h"
#include "keyring/store/rollover.h"
#include "keyring/store/tags.h"
#include "sks/blob.h"

#define LIVE 0u /* no deleted object has this number */

static enum err put_keyring(struct apply *a,
                            const struct rollover_keyring *k,
                            Ringkeep__KeyringRow *row)
{
    if (k->deleted == NULL) {
        return rows_put(a->t, STORE_KEYRINGS, wire_bytes(row->keyring_id), row);
    }
    Ringkeep__SoftDeletedRow deleted = *k->deleted;
    deleted.keyring = row;
    return rows_put(a->t, STORE_SOFT_DELETED, wire_bytes(row->keyring_id), &deleted);
}

/* Returns the index of an SMK's counter, or n_counts if it has none. The last possible counter is
 * shared by all further SMKs, which only damaged objects can name. */
static size_t counter_index(const Ringkeep__KeyringCensus *census, const uint8_t smk_id[ID_SIZE])
{
    size_t i = 0;
    while (i < census->n_counts && i < LIMIT_ROLLOVER_SMKS - 1 &&
           id_order(census->smk_ids.data + i * ID_SIZE, smk_id) != 0) {
        i++;
    }
    return i;
}

/* -- applications' writes --------------------------------------------------------------------- */

enum err apply_rollover_object(const struct apply *a,
                               const Ringkeep__KeyringRow *k,
                               const uint8_t smk_id[ID_SIZE])
{
    const bool untouched = rollover_census(a->cluster, k) == NULL &&
                           id_order(blob_smk_id(wire_bytes(k->record)), smk_id) == 0;
    if (untouched) {
        return ERR_OK;
    }
    return apply_rollover_sealed(a, smk_id);
}

/* A census counts the live objects by id, and then the deleted ones by number. */
static bool is_counted(const Ringkeep__KeyringCensus *census,
                       const uint8_t id[ID_SIZE],
                       uint64_t number)
{
    if (!census->has_cursor) {
        return true;
    }
    if (number != LIVE) {
        return number < census->deleted_cursor;
    }
    return census->has_deleted_cursor || id_order(id, census->cursor.data) < 0;
}

void apply_rollover_forget_deleted(const struct apply *a,
                                   Ringkeep__KeyringRow *k,
                                   uint64_t number,
                                   struct bytes blob)
{
    Ringkeep__KeyringCensus *census = rollover_census(a->cluster, k);
    struct blob_header h;
    if (census == NULL || rollover_is_current(a->cluster, blob) || blob_parse(blob, &h) != ERR_OK ||
        !is_counted(census, h.object_id, number)) {
        return;
    }
    const size_t i = counter_index(census, h.smk_id);
    if (i < census->n_counts && census->counts[i] > 0) {
        census->counts[i]--;
        if (h.kind == BLOB_PUBLIC) {
            census->public_left--;
        }
        if (census->counts[i] == 0) {
            census->review_s = 0;
        }
    }
}

void apply_rollover_forget(const struct apply *a, Ringkeep__KeyringRow *k, struct bytes blob)
{
    apply_rollover_forget_deleted(a, k, LIVE, blob);
}

/* The object gets the highest number, so an unfinished census will come to it again. */
void apply_rollover_keep(const struct apply *a, Ringkeep__KeyringRow *k, struct bytes blob)
{
    const Ringkeep__KeyringCensus *census = rollover_census(a->cluster, k);
    if (census != NULL && census->has_cursor) {
        apply_rollover_forget(a, k, blob);
    }
}

/* -- the census ------------------------------------------------------------------------------- */

struct counting {
    const Ringkeep__ClusterRow *cluster;
    unsigned budget;
    Ringkeep__KeyringCensus census;
    uint8_t cursor[ID_SIZE], ids[LIMIT_ROLLOVER_SMKS][ID_SIZE];
    uint64_t counts[LIMIT_ROLLOVER_SMKS];
};

static enum err count_object(void *arg, struct bytes blob)
{
    struct counting *n = arg;
    struct blob_header h;
    if (n->budget == 0) {
        return ERR_FULL;
    }
    n->budget--;
    if (rollover_is_current(n->cluster, blob) || blob_parse(blob, &h) != ERR_OK) {
        return ERR_OK;
    }
    const size_t i = counter_index(&n->census, h.smk_id);
    if (i == n->census.n_counts) {
        memcpy(n->ids[i], h.smk_id, ID_SIZE);
        n->counts[n->census.n_counts++] = 0;
    }
    n->counts[i]++;
    n->census.total++;
    if (h.kind == BLOB_PUBLIC) {
        n->census.public_left++;
    }
    return ERR_OK;
}

static enum err count_deleted(void *arg, const Ringkeep__DeletedObjectRow *row)
{
    return count_object(arg, wire_bytes(row->object->blob));
}

static enum err count_objects(const struct apply *a, struct bytes id, struct counting *n)
{
    if (!n->census.has_deleted_cursor) {
        TRY(rollover_each_object(a->v, id.data, n->cursor, count_object, n));
    }
    const enum err e = deleted_each(a->v, id.data, &n->census.deleted_cursor, count_deleted, n);
    n->census.has_deleted_cursor = e == ERR_FULL;
    return e;
}

static void resume(struct counting *n, const Ringkeep__KeyringCensus *old)
{
    ringkeep__keyring_census__init(&n->census);
    memset(n->cursor, 0, ID_SIZE);
    if (old != NULL) {
        n->census = *old;
        memcpy(n->cursor, old->cursor.data, ID_SIZE);
        for (size_t i = 0; i < old->n_counts && i < LIMIT_ROLLOVER_SMKS; i++) {
            memcpy(n->ids[i], old->smk_ids.data + i * ID_SIZE, ID_SIZE);
            n->counts[i] = old->counts[i];
        }
    }
    n->census.smk_id = wire_data(bytes_of(rollover_smk(n->cluster), ID_SIZE));
    n->census.cursor = wire_data(bytes_of(n->cursor, ID_SIZE));
    n->census.smk_ids = wire_data(bytes_of(n->ids, sizeof n->ids));
    n->census.counts = n->counts;
}

static enum err count_keyring(struct apply *a, struct bytes id, struct counting *n)
{
    ROLLOVER_KEYRING_SCOPED k = { 0 };
    TRY(rollover_keyring_get(a->v, id, &k));
    const Ringkeep__KeyringCensus *old = rollover_census(a->cluster, k.row);
    if (old != NULL && !old->has_cursor) {
        return ERR_OK;
    }
    resume(n, old);
    const enum err e = count_objects(a, id, n);
    if (e != ERR_FULL) {
        TRY(e);
    }
    n->census.has_cursor = e == ERR_FULL;
    n->census.smk_ids.len = n->census.n_counts * ID_SIZE;
    Ringkeep__KeyringRow row = *k.row;
    row.census = &n->census;
    TRY(put_keyring(a, &k, &row));
    return e;
}

/* Continues the listed keyrings' censuses. The outcome's number counts the finished keyrings. */
enum err apply_smk_census(struct apply *a, const struct Ringkeep__Command *c)
{
    const struct bytes ids = wire_bytes(c->smk_census->keyring_ids);
    struct counting n = { .cluster = a->cluster, .budget = LIMIT_ROLLOVER_CENSUS };
    if (ids.size % ID_SIZE != 0 || ids.size / ID_SIZE > LIMIT_ROLLOVER_KEYRINGS) {
        return ERR_MALFORMED;
    }
    if (!rollover_of(a->cluster)->has_previous) {
        return ERR_NO_ROLLOVER;
    }
    for (size_t at = 0; at < ids.size; at += ID_SIZE) {
        const enum err e = count_keyring(a, bytes_of(ids.data + at, ID_SIZE), &n);
        if (e != ERR_OK && e != ERR_NOTFOUND) {
            if (e == ERR_FULL) {
                return ERR_OK;
            }
            return e;
        }
        a->out->number++;
    }
    return ERR_OK;
}

/* -- records ---------------------------------------------------------------------------------- */

static bool drops_needed(const Ringkeep__KeyringCensus *census, ProtobufCBinaryData dropped)
{
    for (size_t at = 0; at + ID_SIZE <= dropped.len; at += ID_SIZE) {
        const size_t i = counter_index(census, dropped.data + at);
        if (i < census->n_counts && census->counts[i] > 0) {
            return true;
        }
    }
    return false;
}

enum err apply_smk_record(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__SmkRecord *m = c->smk_record;
    ROLLOVER_KEYRING_SCOPED k = { 0 };
    struct blob_record_header h;
    uint8_t needed[LIMIT_ROLLOVER_SMKS][ID_SIZE];
    TRY(blob_record_parse(wire_bytes(m->record), BLOB_RECORD, &h));
    TRY(apply_rollover_sealed(a, h.smk_id));
    TRY(rollover_keyring_get(a->v, bytes_of(h.owner_id, ID_SIZE), &k));
    Ringkeep__KeyringCensus *census = rollover_census(a->cluster, k.row);
    if (census == NULL || census->has_cursor || h.version != k.row->version ||
        h.epoch != k.row->epoch) {
        return ERR_LAGGING;
    }
    if (drops_needed(census, m->dropped) && !mutant(share_dropped)) {
        return ERR_SMK_NEEDED;
    }
    Ringkeep__KeyringRow row = *k.row;
    row.record = m->record;
    if (rollover_needed(census, needed) == m->needed) {
        census->review_s = m->review_s;
    } else {
        census->review_s = 0;
    }
    return put_keyring(a, &k, &row);
}

/* -- objects ---------------------------------------------------------------------------------- */

static enum err check_objects(const struct apply *a, const Ringkeep__SmkObjects *m)
{
    struct bytes rest = wire_bytes(m->objects), blob;
    struct blob_header h;
    unsigned count = 0;
    for (; rest.size > 0; count++) {
        TRY(blob_take(&rest, SEARCH_TAGS, &blob));
        TRY(blob_parse(blob, &h));
        if (count == LIMIT_RESEAL_BATCH || !apply_is_id(m->keyring_id, h.keyring_id)) {
            return ERR_MALFORMED;
        }
        TRY(apply_rollover_sealed(a, h.smk_id));
    }
    REQUIRE(m->n_deleted_numbers == 0 || m->n_deleted_numbers == count, ERR_MALFORMED);
    REQUIRE(rollover_of(a->cluster)->has_previous, ERR_NO_ROLLOVER);
    return ERR_OK;
}

static bool is_resealed(const Ringkeep__ObjectRow *old, const struct blob_header *h)
{
    struct blob_header stored;
    return blob_parse(wire_bytes(old->blob), &stored) == ERR_OK &&
           id_equal(stored.object_id, h->object_id) && stored.generation == h->generation &&
           stored.kind == h->kind && id_equal(stored.kk_id, h->kk_id) &&
           !id_equal(stored.smk_id, h->smk_id);
}

static enum err replace_deleted(struct apply *a,
                                Ringkeep__KeyringRow *k,
                                uint64_t number,
                                struct bytes blob)
{
    ROW_SCOPED Ringkeep__DeletedObjectRow *old = NULL;
    struct blob_header h;
    TRY(blob_parse(blob, &h));
    const struct rows_key key = rows_key_number(wire_bytes(k->keyring_id), number);
    const enum err e = rows_get_deleted_object(a->v, rows_key_bytes(&key), &old);
    if (e == ERR_NOTFOUND || (e == ERR_OK && !is_resealed(old->object, &h))) {
        return ERR_OK;
    }
    TRY(e);
    Ringkeep__DeletedObjectRow row = *old;
    Ringkeep__ObjectRow object = *old->object;
    object.blob = wire_data(blob);
    row.object = &object;
    apply_rollover_forget_deleted(a, k, number, wire_bytes(old->object->blob));
    a->out->number++;
    return rows_put(a->t, STORE_DELETED_OBJECTS, rows_key_bytes(&key), &row);
}

/* Stores a resealed object, unless it was changed, destroyed or resealed since it was read. */
static enum err replace_object(struct apply *a,
                               Ringkeep__KeyringRow *k,
                               uint64_t next_handle,
                               struct bytes blob)
{
    ROW_SCOPED Ringkeep__ObjectRow *old = NULL;
    struct blob_header h;
    TRY(blob_parse(blob, &h));
    const struct rows_key key =
        rows_key_pair(wire_bytes(k->keyring_id), bytes_of(h.object_id, ID_SIZE));
    const enum err e = rows_get_object(a->v, rows_key_bytes(&key), &old);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    if (old->handle >= next_handle || !is_resealed(old, &h)) {
        return ERR_OK;
    }
    Ringkeep__ObjectRow row = *old;
    row.blob = wire_data(blob);
    apply_rollover_forget(a, k, wire_bytes(old->blob));
    a->out->number++;
    TRY(rows_put(a->t, STORE_OBJECTS, rows_key_bytes(&key), &row));
    return tags_put(a->t, h.keyring_id, row.handle, bytes_of(blob.data + blob.size, SEARCH_TAGS));
}

enum err apply_smk_objects(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__SmkObjects *m = c->smk_objects;
    ROLLOVER_KEYRING_SCOPED k = { 0 };
    struct bytes rest = wire_bytes(m->objects), blob;
    TRY(check_objects(a, m));
    TRY(rollover_keyring_get(a->v, wire_bytes(m->keyring_id), &k));
    for (size_t i = 0; blob_take(&rest, SEARCH_TAGS, &blob) == ERR_OK; i++) {
        if (m->n_deleted_numbers > 0) {
            TRY(replace_deleted(a, k.row, m->deleted_numbers[i], blob));
        } else if (m->has_deleted) {
            TRY(replace_deleted(a, k.row, m->deleted, blob));
        } else {
            TRY(replace_object(a, k.row, m->next_handle, blob));
        }
    }
    return put_keyring(a, &k, k.row);
}
