/* SPDX-License-Identifier: Apache-2.0 */
/* Applies partition limits. A partition is a keyring with a quota on its sealed objects' size. */
#include "keyring/apply/internal.h"

#include "command.pb-c.h"
#include "keyring/store/query.h"

enum err apply_partition_charge(Ringkeep__KeyringRow *row, uint64_t added, uint64_t freed)
{
    if (!row->has_quota) {
        return ERR_OK;
    }
    const uint64_t used = (row->used > freed ? row->used - freed : 0) + added;
    if (added > freed && used > row->quota) {
        return ERR_FULL;
    }
    row->used = used;
    return ERR_OK;
}

static enum err add_object(void *arg, const uint8_t id[ID_SIZE], uint64_t handle, struct bytes blob)
{
    Ringkeep__KeyringRow *row = arg;
    (void)id;
    (void)handle;
    row->used += blob.size;
    return ERR_OK;
}

/* The store must have the partition's row, without which its objects are invisible. */
enum err apply_partition_recount(const struct apply *a, Ringkeep__KeyringRow *row)
{
    row->used = 0;
    return query_objects_by_handle(a->v, row->keyring_id.data, 0, LIMIT_OBJECTS_PER_KEYRING,
                                   add_object, row);
}

struct allotted {
    uint64_t partitions, bytes;
};

static enum err add_live(void *arg, struct bytes key, const Ringkeep__KeyringRow *row)
{
    struct allotted *sum = arg;
    (void)key;
    if (row->has_quota) {
        sum->partitions++;
    }
    sum->bytes += row->quota;
    return ERR_OK;
}

static enum err add_deleted(void *arg, struct bytes key, const Ringkeep__SoftDeletedRow *row)
{
    return add_live(arg, key, row->keyring);
}

/* Checks the cluster-wide limits. Soft-deleted partitions count, so that they stay recoverable. */
static enum err check_profile(const struct apply *a,
                              const Ringkeep__PartitionLimits *m,
                              const Ringkeep__KeyringRow *row)
{
    struct allotted sum = { 0 };
    if (m->quota <= row->quota || (m->most_partitions == 0 && m->most_bytes == 0)) {
        return ERR_OK;
    }
    TRY(query_each_partition(a->v, bytes_of(NULL, 0), add_live, &sum));
    TRY(query_each_soft_deleted(a->v, bytes_of(NULL, 0), add_deleted, &sum));
    if (!row->has_quota && m->most_partitions != 0 && sum.partitions >= m->most_partitions) {
        return ERR_PARTITION_COUNT;
    }
    if (m->most_bytes != 0 && sum.bytes - row->quota + m->quota > m->most_bytes) {
        return ERR_PARTITION_STORAGE;
    }
    return ERR_OK;
}

enum err apply_partition_limit(const struct apply *a,
                               const Ringkeep__PartitionLimits *m,
                               Ringkeep__KeyringRow *row)
{
    const uint64_t quota = m->has_quota ? m->quota : row->quota;
    if (quota < LIMIT_PARTITION_MIN || quota > LIMIT_PARTITION || m->rate > LIMIT_PARTITION_RATE) {
        return ERR_MALFORMED;
    }
    if (m->has_quota && quota < row->used) {
        return ERR_PARTITION_USED;
    }
    TRY(check_profile(a, m, row));
    row->has_quota = row->has_used = 1;
    row->quota = quota;
    if (m->has_rate) {
        row->rate = m->rate;
    }
    row->has_rate = row->rate != 0;
    return ERR_OK;
}

enum err apply_partition_set(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__PartitionSet *m = c->partition_set;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    if (!apply_sized(m->keyring_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_keyring(a->v, wire_bytes(m->keyring_id), &row));
    if (!row->has_quota) {
        return ERR_NOT_PARTITION;
    }
    if (m->limits != NULL) {
        TRY(apply_partition_limit(a, m->limits, row));
    } else {
        row->has_quota = row->has_used = row->has_rate = 0;
    }
    return rows_put(a->t, STORE_KEYRINGS, wire_bytes(m->keyring_id), row);
}
