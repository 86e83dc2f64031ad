/* SPDX-License-Identifier: Apache-2.0 */
/* A blob or an archive as the source of a copy. The target's core opens each container twice: first
 * to list its objects, and then to store the chosen ones. */
#include "client/named/target.h"
#include "client/transfer.h"
#include "proto/backup/archive.h"
#include "proto/key/template.h"

#define OFFSET_SHIFT 32u /* the upper half of an item's tag locates its transfer in the archive */
_Static_assert(LIMIT_ARCHIVE <= UINT32_MAX, "an offset fits half a tag");

struct sealed {
    struct named_copy *x;
    const struct ringkeep_insertion *blob; /* NULL if the source is an archive */
    struct bytes transfers;
    struct inventory v;
    uint64_t offset; /* offset of the current transfer */
    enum err error;
};
static void sealed_drop(struct sealed *s)
{
    inventory_drop(&s->v);
    s->x->source = NULL;
    s->x->carry = NULL;
    s->x->unlock = NULL;
}
#define SEALED_SCOPED __attribute__((cleanup(sealed_drop))) struct sealed

static enum err unpack(const struct sealed *s, const struct client_unpacking *how)
{
    CLIENT_TRANSFER_SCOPED t = { 0 };
    const struct record_store *to = &s->x->to;
    struct container_header h;
    if (s->blob != NULL) {
        return client_insert(to->client, to->keyring_id, s->blob, how);
    }
    struct bytes rest = bytes_of(s->transfers.data + s->offset, s->transfers.size - s->offset), one;
    REQUIRE(container_list_next(&rest, &one), ERR_BLOB_INVALID);
    TRY(archive_transfer(one, &h));
    if (h.purpose != CONTAINER_CLONED) {
        return ERR_OK;
    }
    const unsigned step = how->preview ? CONTAINER_RECEIVE_PREVIEW : CONTAINER_RECEIVE;
    TRY(client_transfer_begin(&t, to->client, to->keyring_id, step, one));
    if (!how->preview) {
        client_transfer_writes(&t);
    }
    client_transfer_choose(&t, how->choices);
    t.planned = how->planned;
    TRY(client_transfer_run(&t));
    ringkeep_object_cb cb = how->cb;
    return client_transfer_deliver(&t, h.count, &cb, how->arg);
}

static enum err unpack_all(struct sealed *s, const struct client_unpacking *how)
{
    struct bytes rest = s->transfers, one;
    s->offset = 0;
    if (s->blob != NULL) {
        TRY(unpack(s, how));
    }
    for (; s->error == ERR_OK && container_list_next(&rest, &one);
         s->offset = s->transfers.size - rest.size) {
        TRY(unpack(s, how));
    }
    return s->error;
}

static enum err add_previewed(struct sealed *s, const struct ringkeep_object *o)
{
    BUF_SCOPED attributes = { 0 };
    TRY(buf_append(&attributes, bytes_of(o->attributes, o->attributes_size), LIMIT_BLOB));
    TRY(template_shorten(&attributes)); /* match the form that a search returns */
    TRY(inventory_add(&s->v, o->object_id, buf_bytes(&attributes)));
    struct inventory_item *item = &s->v.item[s->v.count - 1];
    const enum stored_action action = stored_row(item->kind)->action[s->x->operation];
    item->tag = s->offset << OFFSET_SHIFT;
    s->x->lists_target = s->x->lists_target || action == STORED_DO_SEED;
    if (o->blob == NULL || (action != STORED_DO_MERGE && action != STORED_DO_SEED)) {
        return ERR_OK;
    }
    const enum err e =
        record_read_value(&s->x->to, item->id, bytes_of(o->blob, o->blob_size), &item->value);
    if (e == ERR_BAD_CONTENT) {
        return ERR_OK;
    }
    return e;
}

static bool on_previewed(void *arg, const struct ringkeep_object *o)
{
    struct sealed *s = arg;
    s->error = add_previewed(s, o);
    return s->error == ERR_OK;
}

static uint64_t offset_of(const struct sealed *s, const struct key_choice *choice)
{
    return inventory_find(&s->v, choice->id)->tag >> OFFSET_SHIFT;
}

static enum err carry(struct named_copy *x, const struct key_choice *all, size_t count)
{
    struct sealed *s = x->source;
    for (size_t i = 0; i < count;) {
        BUF_SCOPED choices = { 0 };
        const size_t end = i + key_choices_batch(all + i, count - i);
        for (s->offset = offset_of(s, &all[i]); i < end && offset_of(s, &all[i]) == s->offset;
             i++) {
            TRY(key_choices_add(&choices, all[i]));
        }
        TRY(unpack(s, &(struct client_unpacking){ .planned = true,
                                                  .choices = buf_bytes(&choices),
                                                  .cb = x->stored,
                                                  .arg = x->arg }));
    }
    return ERR_OK;
}

static enum err unlock(struct named_copy *x, const struct inventory_item *key, struct buf *blob)
{
    BUF_SCOPED choices = { 0 };
    struct sealed *s = x->source;
    s->offset = key->tag >> OFFSET_SHIFT;
    TRY(key_choices_add(&choices, (struct key_choice){ .id = key->id }));
    TRY(unpack(s, &(struct client_unpacking){ .preview = true,
                                              .choices = buf_bytes(&choices),
                                              .cb = named_take_blob,
                                              .arg = blob }));
    REQUIRE(blob->size > 0, ERR_NOMEM);
    return ERR_OK;
}

static enum err copy(struct sealed *s)
{
    TRY(unpack_all(s, &(struct client_unpacking){ .preview = true, .cb = on_previewed, .arg = s }));
    TRY(inventory_group(&s->v));
    s->x->carry = carry;
    s->x->unlock = unlock;
    s->x->source = s;
    return named_copy(s->x, &s->v);
}

enum err named_copy_blob(struct named_copy *x, const struct ringkeep_insertion *blob)
{
    SEALED_SCOPED s = { .x = x, .blob = blob };
    return copy(&s);
}

enum err named_copy_archive(struct named_copy *x, struct bytes transfers)
{
    SEALED_SCOPED s = { .x = x, .transfers = transfers };
    return copy(&s);
}
