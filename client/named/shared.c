/* SPDX-License-Identifier: Apache-2.0 */
/* Searches the records of named keys for another user of the objects that are to be destroyed. */
#include "client/named/shared.h"

#include <string.h>
#include <sys/param.h>

#include "client/base/text.h"
#include "client/named/revocation.h"
#include "client/route.h"

struct selection {
    const struct inventory *v;
    const char *label;
};

static bool is_destroyed_by_name(const struct selection *x, const struct inventory_item *item)
{
    return item != NULL && (item->tag & (NAMED_IGNORED | NAMED_CONTEXT)) == 0 &&
           (inventory_is_key(item) || item->kind == STORED_PUBLIC_KEY) &&
           (item->head->kind == STORED_KEY_STATE || strcmp(item->name, x->label) == 0);
}

static enum err refuse(const struct inventory_item *item, const char *other, uint32_t version)
{
    char hex[2 * ID_SIZE + 1];
    if (item->head->kind == STORED_KEY_STATE) {
        client_text_set("key '%.64s' also uses version %u, so nothing was destroyed; to remove "
                        "only this name, give the id %s to 'ringkeep key destroy'",
                        other, item->version, hex_from(bytes_of(item->head->id, ID_SIZE), hex));
    } else {
        client_text_set("key '%.64s' uses this object in its version %u, so nothing was destroyed; "
                        "to destroy it anyway, give its id %s",
                        other, version, hex_from(bytes_of(item->id, ID_SIZE), hex));
    }
    return ERR_WRONG_STATE;
}

static enum err check_record(const void *arg, const char *name, struct bytes value)
{
    const struct selection *x = arg;
    struct key_state k;
    uint8_t id[ID_SIZE];
    if (bytes_equal(bytes_of_text(name), key_label_parse(bytes_of_text(x->label)).name) ||
        key_state_decode(value, &k) != ERR_OK || (k.flags & KEY_DELETING) != 0) {
        return ERR_OK;
    }
    for (uint32_t version = MAX(k.oldest, k.min_available); version <= k.latest; version++) {
        for (unsigned part = 0; part < KEY_PARTS; part++) {
            if (key_part_id(&k, version, part, id) &&
                is_destroyed_by_name(x, inventory_find(x->v, id))) {
                return refuse(inventory_find(x->v, id), name, version);
            }
        }
    }
    return ERR_OK;
}

/* Versions keep the labels of a name that was removed. Other labels were given on purpose. */
static enum err may_be_former_name(const struct record_store *s, const char *label, bool *out)
{
    uint8_t id[ID_SIZE];
    *out = true;
    if (client_is_virtual(s->client, s->keyring_id)) {
        return ERR_OK;
    }
    stored_record_id(bytes_of_text(RECORD_SPACE_KEYS), key_label_parse(bytes_of_text(label)).name,
                     id);
    return named_has_tombstone(s, id, out);
}

enum err named_check_unshared(const struct record_store *s,
                              const struct inventory *v,
                              const char *label)
{
    const struct selection x = { v, label };
    for (size_t i = 0; i < v->count; i++) {
        if (!is_destroyed_by_name(&x, &v->item[i])) {
            continue;
        }
        bool is_name = v->item[i].head->kind == STORED_KEY_STATE;
        if (!is_name) {
            TRY(may_be_former_name(s, label, &is_name));
        }
        return is_name ? named_each_record(s, check_record, &x) : ERR_OK;
    }
    return ERR_OK;
}

enum err named_check_versions_unshared(const struct record_store *s,
                                       const char *name,
                                       uint32_t last)
{
    INVENTORY_SCOPED v = { 0 };
    TRY(named_gather_versions(s, name, 1, last, &v));
    return named_check_unshared(s, &v, name);
}
