/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the requests that list, undelete and purge deleted objects. */
#include "client/named/deleted.h"

#include "client.pb-c.h"
#include "client/ops.h"
#include "client/route.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/key_lineage.h"
#include "proto/version.h"
#include "proto/wire.h"

static enum err prepare_page(struct client_call *call, void *arg)
{
    Ringkeep__Deleted *m = arg;
    const bool filters = call->first.conn->minor >= MINOR_OF_DELETED_FILTERS && m->first == 0;
    m->has_if_ids = filters && m->if_ids.len > 0;
    m->has_recent = filters && m->recent > 0;
    return ERR_OK;
}

static enum err take_page(const Ringkeep__Reply *reply, uint64_t *first, struct deleted_set *d)
{
    struct bytes list = wire_bytes(reply->data);
    for (size_t i = 0; i < reply->n_deleted; i++) {
        const Ringkeep__DeletedInfo *info = reply->deleted[i];
        const struct deleted_object o = { .handle = info->handle,
                                          .number = info->number,
                                          .together = info->together,
                                          .deleted_s = info->deleted_s,
                                          .until_s = info->until_s };
        REQUIRE(o.number >= *first && o.number < UINT64_MAX, ERR_PROTOCOL);
        *first = o.number + 1;
        TRY(deleted_set_add(d, o, &list));
    }
    REQUIRE(list.size == 0 && (reply->n_deleted > 0 || !reply->more), ERR_PROTOCOL);
    return ERR_OK;
}

enum err named_deleted_read(const struct record_store *s, struct deleted_set *d)
{
    return named_deleted_read_some(s, (struct deleted_filter){ .recent = 0 }, d);
}

enum err named_deleted_read_some(const struct record_store *s,
                                 struct deleted_filter filter,
                                 struct deleted_set *d)
{
    Ringkeep__Deleted m = RINGKEEP__DELETED__INIT;
    m.if_ids = wire_data(filter.if_ids);
    m.recent = filter.recent;
    for (bool more = true; more;) {
        struct client_request r = { CLIENT_REQUEST_AT(s->keyring_id, DELETED, m),
                                    .prepare = prepare_page, .arg = &m };
        enum err e = client_call_run(client_route(s->client, s->keyring_id), &r);
        if (e == ERR_OK) {
            more = r.reply->more;
            e = take_page(r.reply, &m.first, d);
        }
        message_drop(&r.arena);
        TRY(e);
    }
    return deleted_set_group(d);
}

static enum err run_write(const struct record_store *s, struct client_request r)
{
    struct ringkeep_client *c = client_route(s->client, s->keyring_id);
    struct client_ids ids;
    client_ops_begin_write(c, &ids, r.write);
    return client_call_run_discard(c, &r);
}

enum err named_deleted_return(const struct record_store *s,
                              const struct deleted_set *d,
                              const struct inventory_item *item,
                              struct bytes template)
{
    const struct deleted_object *o = deleted_of(d, item);
    Ringkeep__Undelete m = RINGKEEP__UNDELETE__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    uint8_t renamed[ID_SIZE], min_state[RESTRICTION_CHANGE_SIZE];
    struct bytes name;
    m.has_min_state = o->min_state.flags != 0;
    m.min_state = wire_data(restriction_min_encode(o->min_state, min_state));
    m.number = o->number;
    m.object_id = m.new_id = wire_array(item->id, ID_SIZE);
    m.template_ = wire_data(template);
    m.write = &write;
    if (item->kind == STORED_KEY_STATE && template_get(template, CKA_LABEL, &name) == ERR_OK) {
        stored_record_id(bytes_of_text(item->space), name, renamed);
        m.new_id = wire_array(renamed, ID_SIZE);
    }
    return run_write(
        s, (struct client_request){ CLIENT_REQUEST(s->keyring_id, UNDELETE, m), .write = &write });
}

static enum err prepare_purge(struct client_call *call, void *arg)
{
    Ringkeep__Purge *m = arg;
    m->has_lineage = m->lineage.len > 0 && call->first.conn->minor >= MINOR_OF_PURGES;
    return ERR_OK;
}

static enum err purge(const struct record_store *s,
                      const struct deleted_set *d,
                      const struct inventory_item *item,
                      struct bytes lineage)
{
    Ringkeep__Purge m = RINGKEEP__PURGE__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    m.lineage = wire_data(lineage);
    m.number = deleted_of(d, item)->number;
    m.object_id = wire_array(item->id, ID_SIZE);
    m.write = &write;
    return run_write(s, (struct client_request){ CLIENT_REQUEST(s->keyring_id, PURGE, m),
                                                 .write = &write, .prepare = prepare_purge,
                                                 .arg = &m });
}

enum err named_deleted_purge(const struct record_store *s,
                             const struct deleted_set *d,
                             const struct inventory_item *item)
{
    return purge(s, d, item, bytes_of(NULL, 0));
}

enum err named_deleted_erase(const struct record_store *s,
                             const struct deleted_set *d,
                             const struct inventory_item *item)
{
    struct key_state k;
    if (item->kind != STORED_KEY_STATE || key_state_decode(buf_bytes(&item->value), &k) != ERR_OK ||
        k.oldest > k.latest) {
        return named_deleted_purge(s, d, item);
    }
    const struct key_lineage lineage = key_lineage_of(&k);
    return purge(s, d, item, bytes_of(&lineage, sizeof lineage));
}
