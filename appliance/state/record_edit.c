/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a record edit that client and administrative requests share. */
#include "appliance/state/record_edit.h"

#include <stdlib.h>

#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define RECORD_SECTION 0u /* the record's position in both the request and the reply */

static enum err read_record(const struct appliance *a, const uint8_t *keyring_id, struct buf *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    TRY(store_view_open(a->store, &view));
    if (keyring_id != NULL) {
        TRY(query_keyring(view, keyring_id, &keyring));
        return buf_append(out, wire_bytes(keyring->record), LIMIT_RECORD);
    }
    TRY(query_cluster(view, &cluster));
    return buf_append(out, wire_bytes(cluster->cluster_record), LIMIT_RECORD);
}

enum err record_edit_begin(const struct appliance *a,
                           const uint8_t *keyring_id,
                           struct core_request *q,
                           struct record_edit **out)
{
    struct record_edit *x = calloc(1, sizeof *x);
    if (x == NULL) {
        return ERR_NOMEM;
    }
    record_edit_free(out);
    *out = x;
    x->of_keyring = keyring_id != NULL;
    TRY(read_record(a, keyring_id, &x->record.sealed));
    q->section[RECORD_SECTION] = buf_bytes(&x->record.sealed);
    return ERR_OK;
}

enum err record_edit_take(struct record_edit *x, const struct core_reply *core)
{
    uint8_t *at = NULL;
    TRY(buf_reserve(&x->encoded, core_reply_size(core), LIMIT_RING_LARGE, &at));
    core_reply_encode(core, at);
    x->encoded.size = core_reply_size(core);
    TRY(core_reply_decode(buf_bytes(&x->encoded), &x->reply));
    buf_clear(&x->record.sealed);
    if (core->section[RECORD_SECTION].size == 0) {
        return ERR_OK;
    }
    if (x->of_keyring) {
        return new_record_take(&x->record, core, RECORD_SECTION);
    }
    TRY(blob_record_parse(core->section[RECORD_SECTION], BLOB_CLUSTER_RECORD, &x->record.header));
    return buf_append(&x->record.sealed, core->section[RECORD_SECTION], LIMIT_RECORD);
}

struct core_request record_edit_seen(const struct record_edit *x)
{
    return (struct core_request){
        .command = x->of_keyring ? CORE_RECORD_SEEN : CORE_CLUSTER_RECORD_SEEN,
        .section = { buf_bytes(&x->record.sealed) },
    };
}

void record_edit_free(struct record_edit **x)
{
    if (*x != NULL) {
        new_record_drop(&(*x)->record);
        buf_drop(&(*x)->encoded);
        free(*x);
        *x = NULL;
    }
}
