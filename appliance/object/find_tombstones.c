/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a client which of some objects its keyring has destroyed, or has brought back. An HA group
 * asks before it copies an object that one keyring lacks, and a copy asks what was purged. */
#include "appliance/object/find_tombstones.h"

#include "keyring/store/query.h"
#include "keyring/store/tombstones.h"
#include "proto/version.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

struct tombstone_list {
    Ringkeep__TombstoneInfo info[DESTRUCTIONS_ASKED], *pointers[DESTRUCTIONS_ASKED];
    size_t count;
    bool any;
};

static enum err read_any(const struct request *r, bool *out)
{
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    struct bytes key, value;
    TRY(query_cluster(r->view, &cluster));
    const enum err e =
        store_seek(r->view, STORE_DESTROYED_IDS, bytes_of(r->session.keyring_id, ID_SIZE),
                   bytes_of(NULL, 0), &key, &value);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    *out = e == ERR_OK && cluster->cluster_version >= COMMAND_WITH_ALL_TOMBSTONES;
    return ERR_OK;
}

static enum err add_purge(const struct request *r, struct bytes key, struct destruction *d)
{
    enum err e = rows_exist(r->view, STORE_PURGED, key);
    if (e == ERR_OK && (e = rows_exist(r->view, STORE_OBJECTS, key)) == ERR_NOTFOUND) {
        d->flags |= DESTRUCTION_PURGED;
    }
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

static enum err list(const struct request *r, struct bytes ids, struct tombstone_list *out)
{
    REQUIRE(ids.size % ID_SIZE == 0 && ids.size / ID_SIZE <= DESTRUCTIONS_ASKED, ERR_MALFORMED);
    REQUIRE(session_sees_private(&r->session), ERR_LOGIN_REQUIRED);
    TRY(read_any(r, &out->any));
    for (size_t i = 0; i < ids.size / ID_SIZE; i++) {
        const struct rows_key key = rows_key_pair(bytes_of(r->session.keyring_id, ID_SIZE),
                                                  bytes_of(ids.data + i * ID_SIZE, ID_SIZE));
        struct destruction d;
        TRY(tombstones_describe(r->view, rows_key_bytes(&key), &d));
        TRY(add_purge(r, rows_key_bytes(&key), &d));
        if (d.number == 0 && d.returned_us == 0 && d.flags == 0) {
            continue;
        }
        Ringkeep__TombstoneInfo *info = &out->info[out->count];
        ringkeep__tombstone_info__init(info);
        info->asked = (uint32_t)i;
        info->number = d.number;
        info->at_us = d.at_us;
        info->flags = d.flags;
        info->returned_us = d.returned_us;
        out->pointers[out->count++] = info;
    }
    return ERR_OK;
}

void find_tombstones(struct request *r)
{
    const Ringkeep__Find *m = r->message;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    struct tombstone_list found = { .count = 0 };
    if (!request_require(r, list(r, wire_bytes(m->tombstone_ids), &found))) {
        return;
    }
    reply.n_tombstones = found.count;
    reply.tombstones = found.pointers;
    reply.has_any_tombstone = 1;
    reply.any_tombstone = found.any;
    request_reply(r, &reply);
}
