/* SPDX-License-Identifier: Apache-2.0 */
/* The command `key destroy`. */
#include <string.h>

#include "client/named/destroy.h"
#include "client/base/limits.h"
#include "cli/format.h"
#include "cli/key/deleted.h"
#include "cli/key/selection.h"
#include "cli/key/signs.h"
#include "cli/key/version.h"
#include "client/named/key.h"
#include "client/named/shared.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

static enum err add_row(const struct record_store *store,
                        const struct inventory_item *item,
                        struct key_listing *l)
{
    char hex[2 * ID_SIZE + 1];
    const size_t before = json_array_size(l->rows);
    TRY((enum err)ringkeep_find_object(store->client, store->keyring_id, item->id,
                                       key_listing_object, l));
    if (json_array_size(l->rows) == before) {
        (void)json_array_append_new(l->rows, json_pack("{ssss}", "object",
                                                       hex_from(bytes_of(item->id, ID_SIZE), hex),
                                                       "class", "object"));
    }
    return ERR_OK;
}

/* A name that selects only certificates destroys them, whatever they have issued. */
static enum err spare_issuers(struct cli *s, const struct record_store *store, struct inventory *v)
{
    const struct entry_store entries = key_entry_store(s, store->client, store->keyring_id, NULL);
    for (size_t i = 0; i < v->count; i++) {
        if (inventory_is_key(&v->item[i]) || v->item[i].kind == STORED_PUBLIC_KEY) {
            return entry_spare_issuers(&entries, v);
        }
    }
    return ERR_OK;
}

static enum err prepare(const struct record_store *store,
                        struct inventory *v,
                        struct key_listing *l,
                        struct buf *ids)
{
    TRY(named_check_deletions(store, v));
    TRY(named_check_unshared(store, v, l->s->argument[1]));
    TRY(spare_issuers(l->s, store, v));
    TRY(named_check_destroyable(v));
    for (size_t i = 0; i < v->count; i++) {
        if ((v->item[i].tag & (NAMED_IGNORED | NAMED_CONTEXT)) == 0) {
            TRY(add_row(store, &v->item[i], l));
            TRY(buf_append(ids, bytes_of(v->item[i].id, ID_SIZE), v->count * ID_SIZE));
        }
    }
    return ERR_OK;
}

static bool proceeds(const struct key_listing *l,
                     const struct record_store *store,
                     struct bytes ids,
                     enum err *result)
{
    char names[KEY_NAMES];
    struct loss loss = key_signs_begin(l->s, 1, format_field(json_array_get(l->rows, 0), "label"));
    key_signs_add(&loss, store, ids);
    key_signs_add_grace(&loss, store);
    return loss_proceeds(l->s, &loss, result, "destroy %s", key_match_names(l->rows, names));
}

static bool note_found(void *found, const struct ringkeep_object *o)
{
    (void)o;
    *(bool *)found = true;
    return true;
}

/* With single writes, an undeletion stores a key's other parts first. It notices their destruction
 * before the key's return (undelete_write.c), and this notices a later one. */
static bool key_has_appeared(const struct record_store *store,
                             const struct inventory *v,
                             const char *label)
{
    BUF_SCOPED wanted = { 0 };
    bool by_label = false, found = false;
    for (size_t i = 0; i < v->count; i++) {
        if (inventory_is_key(&v->item[i])) {
            return false;
        }
        by_label = by_label || strcmp(v->item[i].name, label) == 0;
    }
    if (by_label && template_put_u64(&wanted, CKA_CLASS, CKO_PRIVATE_KEY) == ERR_OK &&
        template_put(&wanted, CKA_LABEL, bytes_of_text(label)) == ERR_OK) {
        (void)!ringkeep_find_matching(store->client, store->keyring_id, wanted.data, wanted.size,
                                      note_found, &found);
    }
    return found;
}

static enum err destroy_objects(struct cli *s, const struct record_store *store, json_t *rows)
{
    INVENTORY_SCOPED v = { 0 };
    CLIENT_GRANT_SCOPED grant = { 0 };
    BUF_SCOPED announced = { 0 };
    struct key_listing l = { .s = s, .rows = rows };
    char names[KEY_NAMES];
    enum err e = ERR_CONFLICT;
    for (unsigned i = 1; i <= LIMIT_CLAIM_ATTEMPTS && e == ERR_CONFLICT; i++) {
        BUF_SCOPED ids = { 0 };
        inventory_drop(&v);
        (void)json_array_clear(rows);
        TRY(key_select(s, store, true, &v));
        e = prepare(store, &v, &l, &ids);
        TRY(cli_checked_as(s, e, "key destroy"));
        /* After a conflict, the name may select other objects than those that were announced. */
        const bool is_new = i == 1 || !bytes_equal(buf_bytes(&ids), buf_bytes(&announced));
        if (is_new && !proceeds(&l, store, buf_bytes(&ids), &e)) {
            return e;
        }
        buf_clear(&announced);
        TRY(buf_append(&announced, buf_bytes(&ids), ids.size));
        e = named_destroy_prepare(store, &v, &grant);
        TRY(cli_checked_as(s, e, "key destroy"));
        e = key_destroy_selected(s, store, &v, "key destroy", i < LIMIT_CLAIM_ATTEMPTS);
    }
    TRY(e);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        /* The names go to standard error, because scripts expect only "ok" as output. */
        (void)key_match_name(json_array_get(rows, i), names, sizeof names);
        cli_remark(s, "destroyed %s", names);
    }
    if (!s->options.all_objects && key_has_appeared(store, &v, s->argument[1])) {
        return cli_error(s, ERR_CONFLICT,
                         "key destroy: a key got this label meanwhile, and was kept: "
                         "repeat the command, or undelete the parts that 'ringkeep key deleted' "
                         "lists");
    }
    if (json_object_get(json_array_get(rows, 0), "label") != NULL) { /* or else it was damaged */
        key_deleted_advise(s, store, &v);
    }
    return output_result(s, json_pack("{sO}", "rows", rows), "ok\n");
}

/* Sets *out if the name belongs to an unfinished key. The library decides whether it may go. */
static enum err find_unfinished(const struct record_store *store,
                                const char *name,
                                struct ringkeep_named **out)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    struct ringkeep_record record = { RECORD_SPACE_KEYS, name, 0 };
    if (ringkeep_record_get(store->client, store->keyring_id, &record, 0, NULL) != ERR_OK ||
        named_load(store, name, 0, &k) != ERR_OK || named_is_usable(&k)) {
        return ERR_OK;
    }
    k.shown.settings.deletion_allowed = true;
    return named_move_to_heap(&k, out);
}

enum err cli_key_destroy(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    KEY_MATCH_SCOPED m = { 0 };
    uint8_t id[ID_SIZE];
    TRY(key_use_keyring(s, &c, id));
    TRY(key_named_find(s, c, id, s->argument[1], &m.named));
    if (m.named == NULL) {
        TRY(find_unfinished(&(struct record_store){ c, id }, s->argument[1], &m.named));
    }
    if (m.named != NULL) {
        return key_named_destroy(s, c, id, m.named);
    }
    json_t *rows = json_array();
    const enum err e =
        rows == NULL ? ERR_NOMEM : destroy_objects(s, &(struct record_store){ c, id }, rows);
    json_decref(rows);
    return e;
}
