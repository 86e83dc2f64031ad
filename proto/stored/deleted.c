/* SPDX-License-Identifier: Apache-2.0 */
/* Works out which deleted objects made up one key. */
#include "proto/stored/deleted.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/limits.h"
#include "proto/key/container.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/kmip_state.h"

void deleted_set_drop(struct deleted_set *d)
{
    struct deleted_object *o = (void *)d->objects.data;
    for (size_t i = 0; i < d->objects.size / sizeof *o; i++) {
        buf_drop(&o[i].attributes);
    }
    buf_drop(&d->objects);
    inventory_drop(&d->v);
}

enum err deleted_set_add(struct deleted_set *d, struct deleted_object o, struct bytes *list)
{
    struct bytes id, attributes, value;
    bool modifiable = true, assigned = false;
    REQUIRE(container_list_next(list, &id) && id.size == ID_SIZE &&
                container_list_next(list, &attributes) && container_list_next(list, &value),
            ERR_PROTOCOL);
    (void)!template_get_bool(attributes, CKA_MODIFIABLE, &modifiable);
    (void)!template_get_bool(attributes, CKA_RINGKEEP_ASSIGNED, &assigned);
    o.fixed = assigned || !modifiable;
    TRY(buf_append(&d->objects, bytes_of(&o, sizeof o), sizeof o * INVENTORY_MAX));
    TRY(inventory_add(&d->v, id.data, attributes));
    struct inventory_item *item = &d->v.item[d->v.count - 1];
    if (inventory_is_key(item)) {
        return buf_append(&deleted_of(d, item)->attributes, attributes, LIMIT_BLOB);
    }
    if (item->kind == STORED_CERTIFICATE && template_get(attributes, CKA_ID, &id) == ERR_OK) {
        TRY(template_put(&deleted_of(d, item)->attributes, CKA_ID, id));
    }
    return buf_append(&item->value, value, LIMIT_BLOB);
}

/* -- an index by some hash, and then by the order of destruction -- */

struct entry {
    uint8_t key[ID_SIZE];
    struct inventory_item *item;
};
struct neighbors {
    struct inventory_item *before, *after;
};

static int entry_order(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    if (!id_equal(x->key, y->key)) {
        return id_order(x->key, y->key);
    }
    return (x->item > y->item) - (x->item < y->item);
}

/* Each of these returns false if the item has no such hash. */
typedef bool hash_cb(const struct inventory_item *item, uint8_t out[ID_SIZE]);

static bool by_id(const struct inventory_item *item, uint8_t out[ID_SIZE])
{
    memcpy(out, item->id, ID_SIZE);
    return !stored_is_record(item->kind);
}

static bool by_link(const struct inventory_item *item, uint8_t out[ID_SIZE])
{
    memcpy(out, item->link, ID_SIZE);
    return !bytes_all_zero(bytes_of(out, ID_SIZE));
}

static bool by_label(const struct inventory_item *item, uint8_t out[ID_SIZE])
{
    const struct key_label label = key_label_parse(bytes_of_text(item->name));
    uint8_t version[4];
    put_u32(version, MAX(label.version, 1));
    stored_record_id(bytes_of(version, sizeof version), label.name, out);
    return label.name.size > 0;
}

static bool is_hmac(const struct inventory_item *item)
{
    return inventory_is_key(item) && key_label_parse(bytes_of_text(item->name)).hmac;
}

static enum err index_make(const struct deleted_set *d,
                           hash_cb *hash,
                           bool only_keys,
                           struct buf *index)
{
    DELETED_EACH (d, item) {
        struct entry e = { .item = item };
        if ((!only_keys || (inventory_is_key(item) && !is_hmac(item))) && hash(item, e.key)) {
            TRY(buf_append(index, bytes_of(&e, sizeof e), sizeof e * INVENTORY_MAX));
        }
    }
    if (index->size > 0) {
        qsort(index->data, index->size / sizeof(struct entry), sizeof(struct entry), entry_order);
    }
    return ERR_OK;
}

/* Finds the items with at->key that were destroyed last before at->item, and first after it. */
static struct neighbors index_around(const struct buf *index, const struct entry *at)
{
    const struct entry *e = (const void *)index->data;
    const size_t count = index->size / sizeof *e;
    struct neighbors n = { NULL, NULL };
    size_t low = 0;
    for (size_t high = count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (entry_order(&e[middle], at) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low > 0 && id_equal(e[low - 1].key, at->key)) {
        n.before = e[low - 1].item;
    }
    if (low < count && id_equal(e[low].key, at->key)) {
        n.after = e[low].item;
    }
    return n;
}

/* -- grouping -- */

static void attach(const struct deleted_set *d,
                   struct inventory_item *item,
                   const struct inventory_item *to)
{
    item->head = to->head;
    item->version = to->version;
    item->next = to->head->next;
    to->head->next = item;
    deleted_of(d, item)->earlier = deleted_of(d, to)->earlier;
}

/* Whether the item existed when `other` was destroyed. */
static bool outlived(const struct deleted_set *d,
                     const struct inventory_item *item,
                     const struct inventory_item *other)
{
    return other != NULL && deleted_of(d, item)->handle < deleted_of(d, other)->number;
}

static bool went_together(const struct deleted_set *d,
                          const struct inventory_item *item,
                          const struct inventory_item *other)
{
    return other != NULL && deleted_of(d, item)->together != 0 &&
           deleted_of(d, item)->together == deleted_of(d, other)->together;
}

/* The neighbor that the same command destroyed, or NULL. */
static struct inventory_item *partner_of(const struct deleted_set *d,
                                         const struct inventory_item *item,
                                         struct neighbors n)
{
    if (went_together(d, item, n.before)) {
        return n.before;
    }
    return went_together(d, item, n.after) ? n.after : NULL;
}

/* Whether the record may have been withdrawn after a refused first rotation or a refused copy. */
static bool is_provisional(const struct key_state *k)
{
    return (k->flags & (KEY_LACKS_HMAC | KEY_RETURNING)) != 0 && (k->flags & KEY_DELETING) == 0;
}

static bool state_of(const struct inventory_item *item, struct key_state *out)
{
    return item->kind == STORED_KEY_STATE &&
           key_state_decode(buf_bytes(&item->value), out) == ERR_OK && out->latest > 0;
}

static void attach_versions(const struct deleted_set *d,
                            const struct buf *ids,
                            struct inventory_item *head)
{
    struct entry at = { .item = head };
    struct key_state k;
    if (!state_of(head, &k)) {
        return;
    }
    const bool at_once = deleted_of(d, head)->together != 0 && (k.flags & KEY_DELETING) == 0;
    for (uint32_t version = k.latest + 1; version > k.oldest - MIN(k.oldest, KEY_VERSIONS_MAX);
         version--) {
        for (unsigned part = 0; part < KEY_PARTS; part++) {
            if (!key_part_id(&k, version, part, at.key)) {
                continue;
            }
            const struct neighbors n = index_around(ids, &at);
            struct inventory_item *item = partner_of(d, head, n);
            if (item == NULL && !is_provisional(&k)) {
                item = n.before != NULL ? n.before : n.after;
            }
            if (item == NULL || item->head != item || !outlived(d, item, head)) {
                continue;
            }
            attach(d, item, head);
            item->version = version;
            item->part = part;
            deleted_of(d, item)->earlier =
                version < k.min_available || (at_once && !went_together(d, item, head)) ||
                ((k.flags & KEY_DELETING) != 0 && !outlived(d, head, item));
        }
    }
}

/* `key destroy` begins with the key, and some applications end with it. Going backward keeps a
 * certificate that was replaced apart from its successor. */
static enum err attach_companions(const struct deleted_set *d, hash_cb *hash)
{
    BUF_SCOPED keys = { 0 };
    TRY(index_make(d, hash, true, &keys));
    for (size_t i = d->v.count; i-- > 0;) {
        struct inventory_item *item = &d->v.item[i];
        struct entry at = { .item = item };
        const bool accompanies =
            item->kind == STORED_PUBLIC_KEY || item->kind == STORED_CERTIFICATE || is_hmac(item);
        if (item->head != item || !accompanies || !hash(item, at.key)) {
            continue;
        }
        const struct neighbors n = index_around(&keys, &at);
        const struct inventory_item *partner = partner_of(d, item, n);
        if (partner != NULL) {
            attach(d, item, partner);
        } else if (outlived(d, item, n.before) && deleted_of(d, n.before)->together == 0) {
            attach(d, item, n.before);
            deleted_of(d, n.before)->companions |= 1u << item->kind;
        } else if (n.after != NULL && outlived(d, n.after, item) &&
                   deleted_of(d, n.after)->together == 0 && deleted_of(d, item)->together == 0 &&
                   (deleted_of(d, n.after)->companions & 1u << item->kind) == 0 &&
                   deleted_of(d, n.after)->deleted_s - deleted_of(d, item)->deleted_s <=
                       DELETED_TOGETHER_S) {
            attach(d, item, n.after);
        }
    }
    return ERR_OK;
}

enum err deleted_set_group(struct deleted_set *d)
{
    BUF_SCOPED ids = { 0 };
    TRY(index_make(d, by_id, false, &ids));
    DELETED_EACH (d, item) {
        item->head = item;
    }
    DELETED_EACH (d, item) {
        attach_versions(d, &ids, item);
    }
    TRY(attach_companions(d, by_link));
    TRY(attach_companions(d, by_label));
    DELETED_EACH (d, item) {
        struct entry at = { .item = item };
        if (!inventory_subject(item, at.key)) {
            continue;
        }
        const struct neighbors n = index_around(&ids, &at);
        const struct inventory_item *partner = partner_of(d, item, n);
        if (partner != NULL) {
            attach(d, item, partner);
        } else if (n.after != NULL && outlived(d, n.after, item)) {
            attach(d, item, n.after);
        } else if (n.before != NULL) {
            attach(d, item, n.before);
        }
    }
    return ERR_OK;
}

/* -- selecting -- */

bool deleted_is_listed(const struct inventory_item *item)
{
    struct key_state k;
    uint8_t subject[ID_SIZE];
    if (item->head != item) {
        return false;
    }
    if (item->kind == STORED_KEY_STATE) {
        return state_of(item, &k) && (!is_provisional(&k) || item->next != NULL);
    }
    if (item->kind == STORED_KMIP_STATE) {
        return inventory_subject(item, subject);
    }
    return item->kind != STORED_KMIP_NAME && item->kind != STORED_KMIP_PUBLIC_NAME;
}

void deleted_shown_id(const struct inventory_item *item, uint8_t out[ID_SIZE])
{
    struct key_state k;
    if (!state_of(item, &k) || !key_part_id(&k, k.latest, KEY_PART_KEY, out)) {
        memcpy(out, item->id, ID_SIZE);
    }
}

bool deleted_is_same(const struct inventory_item *a, const struct inventory_item *b)
{
    uint8_t x[ID_SIZE], y[ID_SIZE];
    deleted_shown_id(a, x);
    deleted_shown_id(b, y);
    return id_equal(x, y) && a->kind == b->kind &&
           memcmp(a->fingerprint, b->fingerprint, STORED_FINGERPRINT) == 0;
}

/* Makes an item whose object id and CKA_ID are the name, as far as that is hexadecimal. */
static enum err make_pattern(const char *name, struct inventory *out)
{
    BUF_SCOPED attributes = { 0 };
    uint8_t value[STORED_NAME_MAX], id[ID_SIZE] = { 0 };
    const size_t size = strlen(name) / 2;
    if (size > 0 && size <= sizeof value && hex_to(name, value, size) == ERR_OK) {
        TRY(template_put(&attributes, CKA_ID, bytes_of(value, size)));
        if (size == ID_SIZE) {
            memcpy(id, value, ID_SIZE);
        }
    }
    return inventory_add(out, id, buf_bytes(&attributes));
}

/* No application has used such a key by its name, so a namesake takes precedence. */
static bool is_unfinished_import(const struct inventory_item *item)
{
    struct key_state k;
    return state_of(item, &k) && (k.flags & (KEY_IMPORTING | KEY_RETURNING)) == KEY_IMPORTING;
}

enum match { MATCH_NONE, MATCH_PART, MATCH_HEAD, MATCH_PART_ID, MATCH_HEAD_ID };

static enum match match_of(const struct inventory_item *item,
                           const char *name,
                           const struct inventory_item *pattern)
{
    const bool listed = deleted_is_listed(item);
    uint8_t id[ID_SIZE];
    if (!listed && (item->head == item || item->kind == STORED_KMIP_STATE)) {
        return MATCH_NONE;
    }
    deleted_shown_id(item, id);
    if (id_equal(id, pattern->id)) {
        return listed ? MATCH_HEAD_ID : MATCH_PART_ID;
    }
    if ((name[0] != '\0' && strcmp(item->name, name) == 0) ||
        (by_link(item, id) && id_equal(id, pattern->link))) {
        return listed && !is_unfinished_import(item) ? MATCH_HEAD : MATCH_PART;
    }
    return MATCH_NONE;
}

/* Only the first application to use a KMIP name gets it as a label. */
static bool claims_name(const struct inventory_item *item, const char *name)
{
    uint8_t common[ID_SIZE];
    if (item->kind != STORED_KMIP_NAME || item->head == item) {
        return false;
    }
    stored_record_id(bytes_of_text(stored_row(item->kind)->space), bytes_of_text(name), common);
    return kmip_state_is_own_claim(item->name, common);
}

static bool is_key_head(const struct inventory_item *item)
{
    return inventory_is_key(item->head) || item->head->kind == STORED_KEY_STATE;
}

enum err deleted_set_find(const struct deleted_set *d,
                          const char *name,
                          struct inventory_item **out,
                          struct inventory_item **rival)
{
    INVENTORY_SCOPED pattern = { 0 };
    enum match best = MATCH_NONE;
    *out = *rival = NULL;
    TRY(make_pattern(name, &pattern));
    for (size_t i = d->v.count; i-- > 0;) {
        const bool claims = claims_name(&d->v.item[i], name);
        struct inventory_item *item = claims ? d->v.item[i].head : &d->v.item[i];
        const enum match match = claims ? MATCH_HEAD : match_of(item, name, pattern.item);
        if (match > best) {
            best = match;
            *out = item;
            *rival = NULL;
        } else if (*out != NULL && match == best && best < MATCH_PART_ID &&
                   !deleted_is_same(item->head, (*out)->head) &&
                   (is_key_head(item) ||
                    !is_key_head(*out))) { /* a key hides its older certificates */
            *rival = item;
        }
    }
    return ERR_OK;
}

uint32_t deleted_version_in(const struct key_state *k, const struct inventory_item *item)
{
    const uint32_t version = MAX(key_label_parse(bytes_of_text(item->name)).version, 1);
    uint8_t id[ID_SIZE];
    for (unsigned part = 0; part < KEY_PARTS; part++) {
        if (key_part_id(k, version, part, id) && id_equal(id, item->id)) {
            return version;
        }
    }
    return 0;
}
