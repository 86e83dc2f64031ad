/* SPDX-License-Identifier: Apache-2.0 */
/* Groups stored objects by the key that they belong to. */
#include "proto/stored/inventory.h"

#include <stdlib.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "base/limits.h"
#include "base/string_copy.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/kmip_state.h"

/* A row of a sorted index. */
struct entry {
    uint8_t key[ID_SIZE];
    size_t item;
};

void inventory_drop(struct inventory *v)
{
    for (size_t i = 0; i < v->count; i++) {
        free(v->item[i].name);
        free(v->item[i].space);
        buf_drop(&v->item[i].value);
    }
    buf_drop(&v->storage);
    buf_drop(&v->by_id);
    *v = (struct inventory){ 0 };
}

static bool is_key(enum stored_kind kind)
{
    return kind == STORED_KEY || kind == STORED_BOUND_KEY;
}

/* Sets item->link to a hash of CKA_ID. A private or public key without one uses its label. */
static void set_link(struct inventory_item *item, struct bytes attributes, struct bytes label)
{
    struct bytes id = { 0 };
    uint8_t hash[DIGEST_SIZE];
    const uint64_t class = template_u64_or(attributes, CKA_CLASS, CKO_DATA);
    const bool has_id = template_get(attributes, CKA_ID, &id) == ERR_OK && id.size > 0;
    if (has_id || (label.size > 0 && (class == CKO_PRIVATE_KEY || class == CKO_PUBLIC_KEY))) {
        const struct bytes parts[] = { bytes_of(has_id ? "i" : "l", 1), has_id ? id : label };
        digest_sha256(parts, 2, hash);
        memcpy(item->link, hash, ID_SIZE);
    }
}

static uint64_t rules_of(struct bytes attributes)
{
    static const uint32_t types[] = { CKA_SIGN,
                                      CKA_VERIFY,
                                      CKA_ENCRYPT,
                                      CKA_DECRYPT,
                                      CKA_WRAP,
                                      CKA_UNWRAP,
                                      CKA_DERIVE,
                                      CKA_SENSITIVE,
                                      CKA_EXTRACTABLE,
                                      CKA_WRAP_WITH_TRUSTED,
                                      CKA_COPYABLE,
                                      CKA_MODIFIABLE,
                                      CKA_DESTROYABLE,
                                      CKA_START_DATE,
                                      CKA_END_DATE,
                                      CKA_ALLOWED_MECHANISMS,
                                      CKA_DERIVE_TEMPLATE,
                                      CKA_ALWAYS_AUTHENTICATE,
                                      CKA_RINGKEEP_ASSIGNED };
    enum { COUNT = sizeof types / sizeof types[0] };
    uint8_t sizes[COUNT][4] = { 0 }, hash[DIGEST_SIZE];
    struct bytes parts[1 + COUNT] = { bytes_of(sizes, sizeof sizes) };
    for (size_t i = 0; i < COUNT; i++) {
        if (template_get(attributes, types[i], &parts[1 + i]) != ERR_OK) {
            parts[1 + i] = bytes_of("", 0);
        }
        put_u32(sizes[i], (uint32_t)parts[1 + i].size);
    }
    digest_sha256(parts, 1 + COUNT, hash);
    return get_u64(hash);
}

/* Appends the item, which owns nothing yet, and gives it its names. */
static enum err append(struct inventory *v,
                       const struct inventory_item *blank,
                       struct stored_name n)
{
    TRY(buf_append(&v->storage, bytes_of(blank, sizeof *blank), sizeof *blank * INVENTORY_MAX));
    v->item = (void *)v->storage.data;
    struct inventory_item *item = &v->item[v->count++];
    item->name = string_copy(n.name.data, n.name.size);
    if (n.space.size > 0) {
        item->space = string_copy(n.space.data, n.space.size);
    } else {
        item->space = NULL;
    }
    if (item->name == NULL || (n.space.size > 0 && item->space == NULL)) {
        return ERR_NOMEM;
    }
    return ERR_OK;
}

enum err inventory_add(struct inventory *v, const uint8_t id[ID_SIZE], struct bytes attributes)
{
    struct stored_name n;
    struct inventory_item item = { .kind = stored_kind_of(id, attributes, &n), .part = KEY_PARTS };
    memcpy(item.id, id, ID_SIZE);
    stored_fingerprint(attributes, item.fingerprint);
    set_link(&item, attributes, n.name);
    item.restriction = restriction_of(attributes);
    if (is_key(item.kind)) {
        item.rules = rules_of(attributes);
    }
    return append(v, &item, n);
}

enum err inventory_add_copy(struct inventory *v, const struct inventory_item *other)
{
    struct inventory_item item = *other;
    const char *space = other->space != NULL ? other->space : "";
    item.value = (struct buf){ 0 };
    TRY(append(v, &item, (struct stored_name){ bytes_of_text(space), bytes_of_text(other->name) }));
    if (other->value.size == 0) {
        return ERR_OK;
    }
    return buf_append(&v->item[v->count - 1].value, buf_bytes(&other->value), LIMIT_BLOB);
}

bool inventory_needs_value(enum stored_kind kind)
{
    return kind == STORED_KEY_STATE || kind == STORED_KMIP_NAME || kind == STORED_KMIP_PUBLIC_NAME;
}

/* -- indexes -- */

static enum err index_add(struct buf *index, const uint8_t key[ID_SIZE], size_t item)
{
    struct entry e = { .item = item };
    memcpy(e.key, key, ID_SIZE);
    return buf_append(index, bytes_of(&e, sizeof e), sizeof e * INVENTORY_MAX);
}

static void index_sort(struct buf *index)
{
    if (index->size > 0) {
        qsort(index->data, index->size / sizeof(struct entry), sizeof(struct entry), id_order);
    }
}

static const struct entry *index_find(const struct buf *index, const uint8_t key[ID_SIZE])
{
    if (index->size == 0) {
        return NULL;
    }
    return bsearch(key, index->data, index->size / sizeof(struct entry), sizeof(struct entry),
                   id_order);
}

static bool is_unique(const struct buf *index, const struct entry *e)
{
    const struct entry *first = (const void *)index->data, *end = first + index->size / sizeof *e;
    return (e == first || id_order(e - 1, e) != 0) && (e + 1 == end || id_order(e + 1, e) != 0);
}

struct inventory_item *inventory_find(const struct inventory *v, const uint8_t id[ID_SIZE])
{
    const struct entry *e = index_find(&v->by_id, id);
    if (e == NULL) {
        return NULL;
    }
    return &v->item[e->item];
}

struct inventory_item *inventory_find_named(const struct inventory *v,
                                            struct bytes name,
                                            uint32_t *version)
{
    const struct key_label label = key_label_parse(name);
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(stored_row(STORED_KEY_STATE)->space), label.name, id);
    struct inventory_item *head = inventory_find(v, id);
    *version = label.version;
    if (head != NULL && head->kind == STORED_KEY_STATE && !label.hmac) {
        return head;
    }
    return NULL;
}

/* -- grouping -- */

bool inventory_subject(const struct inventory_item *item, uint8_t out[ID_SIZE])
{
    if (item->kind == STORED_KMIP_STATE) {
        return hex_to(item->name, out, ID_SIZE) == ERR_OK;
    }
    if ((item->kind != STORED_KMIP_NAME && item->kind != STORED_KMIP_PUBLIC_NAME) ||
        item->value.size != ID_SIZE) {
        return false;
    }
    memcpy(out, item->value.data, ID_SIZE);
    return true;
}

bool inventory_is_shared_claim(const struct inventory_item *item)
{
    return (item->kind == STORED_KMIP_NAME || item->kind == STORED_KMIP_PUBLIC_NAME) &&
           item->value.size == KMIP_SHARED_CLAIM;
}

struct inventory_item *inventory_common_claim(const struct inventory *v,
                                              const struct inventory_item *item)
{
    uint8_t id[ID_SIZE];
    if (item->kind == STORED_KMIP_STATE || !inventory_subject(item, id) ||
        !kmip_state_common_claim(item->name, id)) {
        return NULL;
    }
    return inventory_find(v, id);
}

static void attach(struct inventory_item *item, const struct inventory_item *to)
{
    item->head = to->head;
    item->version = to->version;
    item->next = to->head->next;
    to->head->next = item;
}

/* Attaches in descending order, so that the list ascends by version and then by part. */
static void attach_versions(const struct inventory *v, struct inventory_item *head)
{
    struct key_state k;
    uint8_t id[ID_SIZE];
    if (head->kind != STORED_KEY_STATE || key_state_decode(buf_bytes(&head->value), &k) != ERR_OK) {
        return;
    }
    for (uint32_t version = k.latest + 1; version >= k.oldest; version--) {
        for (unsigned part = KEY_PARTS; part-- > 0;) {
            struct inventory_item *item = NULL;
            if (key_part_id(&k, version, part, id)) {
                item = inventory_find(v, id);
            }
            if (item != NULL && item->head == item &&
                (part == KEY_PART_PUBLIC ? item->kind == STORED_PUBLIC_KEY : is_key(item->kind))) {
                attach(item, head);
                item->version = version;
                item->part = part;
            }
        }
    }
}

static enum err attach_linked(const struct inventory *v)
{
    BUF_SCOPED keys = { 0 };
    for (size_t i = 0; i < v->count; i++) {
        if (!is_key(v->item[i].kind) || bytes_all_zero(bytes_of(v->item[i].link, ID_SIZE))) {
            continue;
        }
        TRY(index_add(&keys, v->item[i].link, i));
    }
    index_sort(&keys);
    for (size_t i = 0; i < v->count; i++) {
        struct inventory_item *item = &v->item[i];
        if (item->head == item &&
            (item->kind == STORED_PUBLIC_KEY || item->kind == STORED_CERTIFICATE)) {
            const struct entry *e = index_find(&keys, item->link);
            if (e != NULL && is_unique(&keys, e)) {
                attach(item, &v->item[e->item]);
            }
        }
    }
    return ERR_OK;
}

enum err inventory_group(struct inventory *v)
{
    buf_clear(&v->by_id);
    for (size_t i = 0; i < v->count; i++) {
        struct inventory_item *item = &v->item[i];
        item->head = item;
        item->next = NULL;
        item->version = 0;
        item->part = KEY_PARTS;
        TRY(index_add(&v->by_id, item->id, i));
    }
    index_sort(&v->by_id);
    for (size_t i = 0; i < v->count; i++) {
        attach_versions(v, &v->item[i]);
    }
    TRY(attach_linked(v));
    for (size_t i = 0; i < v->count; i++) {
        uint8_t id[ID_SIZE];
        const struct inventory_item *subject = NULL;
        if (inventory_subject(&v->item[i], id)) {
            subject = inventory_find(v, id);
        }
        if (subject != NULL && !stored_is_record(subject->kind)) {
            attach(&v->item[i], subject);
        }
    }
    return ERR_OK;
}
