/* SPDX-License-Identifier: Apache-2.0 */
/* Searches the records of named keys for another user of the objects that are to be destroyed. */
#include "client/named/shared.h"

#include <string.h>
#include <sys/param.h>

#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/staging.h"
#include "client/link/virtual.h"
#include "client/named/revocation.h"
#include "client/named/scan.h"
#include "client/route.h"
#include "client/search.h"
#include "client/transaction.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/search.h"
#include "proto/key/template.h"
#include "proto/wire.h"

#define IDS_AT_ONCE ((size_t)SEARCH_CLAIM_IDS * ID_SIZE)

struct selection {
    const struct inventory *v;
    const char *label;
    const struct inventory_item *head; /* of the key that the label has selected */
    bool incomplete;                   /* the index may have missed a name */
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

/* -- the index -- */

/* Appends the ids of the records whose version 1 is among these objects. The id of any key's record
 * shows the member which objects are such records. */
static enum err find_records(const struct record_store *s,
                             const uint8_t any_record[ID_SIZE],
                             struct bytes ids,
                             struct buf *out,
                             bool *incomplete)
{
    struct ringkeep_client *c = client_route(s->client, s->keyring_id);
    Ringkeep__Transaction m = RINGKEEP__TRANSACTION__INIT;
    Ringkeep__WriteClaim claim = RINGKEEP__WRITE_CLAIM__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(s->keyring_id, TRANSACTION, m),
                                .staging = client_staging_of(c, s->keyring_id) };
    claim.attribute = SEARCH_ID;
    claim.known = wire_data(ids);
    m.step = TRANSACTION_NAMES;
    m.number = r.staging != NULL ? r.staging->number : 0;
    m.has_object_id = 1;
    m.object_id = wire_array(any_record, ID_SIZE);
    m.claim = &claim;
    enum err e = client_call_run(c, &r);
    if (e == ERR_OK) {
        *incomplete = *incomplete || r.reply->more;
        e = buf_append(out, wire_bytes(r.reply->data), (size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE);
    }
    message_drop(&r.arena);
    return e;
}

static enum err check_found(const struct record_store *s,
                            const struct selection *x,
                            const uint8_t id[ID_SIZE])
{
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED value = { 0 };
    struct ringkeep_object o;
    char name[RINGKEEP_NAME_MAX + 1];
    REQUIRE(!id_equal(id, x->head->id), ERR_NOTFOUND);
    TRY(record_find(s, id, 0, &attributes, &o));
    REQUIRE(record_name_of(&o, CKA_APPLICATION, name), ERR_NOTFOUND);
    TRY(record_read_value(s, id, bytes_of(NULL, 0), &value));
    return check_record(x, name, buf_bytes(&value));
}

/* An adopted key could be a later version of another name, if PKCS#11 has changed its label. */
static bool may_be_later_version(const struct record_store *s,
                                 const struct selection *x,
                                 const struct key_state *k)
{
    struct client_age age;
    if (!is_destroyed_by_name(x, inventory_find(x->v, k->adopted))) {
        return false;
    }
    return key_label_parse(bytes_of_text(x->head->name)).version != 0 ||
           client_generation(s->client, s->keyring_id, k->adopted, &age) != ERR_OK ||
           age.generation != 1;
}

/* Another name has the same version 1, even if that is trimmed, or has adopted one of the keys. */
static enum err check_keyring(void *selection, const struct keyring_visit *keyring)
{
    struct selection *x = selection;
    const struct record_store *s = &(struct record_store){ keyring->client, keyring->id };
    BUF_SCOPED ids = { 0 };
    BUF_SCOPED records = { 0 };
    struct key_state k;
    uint8_t first[ID_SIZE];
    TRY(key_state_decode(buf_bytes(&x->head->value), &k));
    (void)key_part_id(&k, 1, KEY_PART_KEY, first);
    TRY(buf_append(&ids, bytes_of(first, ID_SIZE), ID_SIZE));
    for (const struct inventory_item *item = x->head; item != NULL; item = item->next) {
        if (is_destroyed_by_name(x, item) && inventory_is_key(item) && !id_equal(item->id, first)) {
            TRY(buf_append(&ids, bytes_of(item->id, ID_SIZE), x->v->count * ID_SIZE));
        }
    }
    for (size_t at = 0; at < ids.size; at += IDS_AT_ONCE) {
        TRY(find_records(s, x->head->id, bytes_of(ids.data + at, MIN(ids.size - at, IDS_AT_ONCE)),
                         &records, &x->incomplete));
    }
    for (size_t at = 0; at + ID_SIZE <= records.size; at += ID_SIZE) {
        const enum err e = check_found(s, x, records.data + at);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    }
    x->incomplete = x->incomplete || may_be_later_version(s, x, &k);
    return ERR_OK;
}

static enum err check_index(const struct record_store *s, struct selection *x)
{
    return client_each_keyring(s->client, s->keyring_id, KEYRINGS_REACHABLE, check_keyring, x);
}

/* -- ordinary keys -- */

struct ordinary {
    struct bytes ids;
    bool index_only; /* only version 1 is in question */
    unsigned keyrings;
    bool has_names;  /* some keyring has a named key */
    bool as_created; /* in some keyring, all objects have their first label, and one is a key */
};

/* A version begins with a label that has its key's name. ERR_EXISTS if this label may be one. */
static enum err check_label(const struct record_store *s, struct bytes attributes)
{
    BUF_SCOPED found = { 0 };
    struct ringkeep_object o;
    uint8_t id[ID_SIZE];
    bool buried = false;
    struct bytes text = template_value_or_empty(attributes, CKA_LABEL);
    while (text.size > 0 && text.data[text.size - 1] == '\0') {
        text.size--;
    }
    stored_record_id(bytes_of_text(RECORD_SPACE_KEYS), key_label_parse(text).name, id);
    const enum err e = record_find(s, id, 0, &found, &o);
    REQUIRE(e == ERR_NOTFOUND, ERR_EXISTS);
    TRY(named_has_tombstone(s, id, &buried));
    REQUIRE(!buried, ERR_EXISTS);
    return ERR_OK;
}

/* The index finds an adopted public key only through its private key. */
static enum err check_labels(const struct record_store *s, struct ordinary *x)
{
    bool as_created = true, has_key = false;
    for (size_t at = 0; at < x->ids.size; at += ID_SIZE) {
        BUF_SCOPED attributes = { 0 };
        struct ringkeep_object o;
        struct client_age age;
        TRY(record_find(s, x->ids.data + at, 0, &attributes, &o));
        TRY(check_label(s, buf_bytes(&attributes)));
        TRY(client_generation(s->client, s->keyring_id, x->ids.data + at, &age));
        as_created = as_created && age.generation == 1;
        has_key =
            has_key || template_u64_or_zero(buf_bytes(&attributes), CKA_CLASS) != CKO_PUBLIC_KEY;
    }
    x->as_created = x->as_created || (as_created && has_key);
    return ERR_OK;
}

static enum err check_ordinary(void *arg, const struct keyring_visit *keyring)
{
    const struct record_store *s = &(struct record_store){ keyring->client, keyring->id };
    RECORD_NAMES_SCOPED any = { .space = RECORD_SPACE_KEYS };
    BUF_SCOPED records = { 0 };
    struct ordinary *x = arg;
    uint8_t id[ID_SIZE];
    bool incomplete = false;
    x->keyrings++;
    TRY(record_names_select(s, &(struct record_scan){ .space = any.space }, 1, &any));
    if (any.rows.size == 0) {
        return ERR_OK;
    }
    x->has_names = true;
    record_id_of_key(((const struct ringkeep_record *)(void *)any.rows.data)->name, id);
    TRY(find_records(s, id, x->ids, &records, &incomplete));
    REQUIRE(records.size == 0 && !incomplete, ERR_EXISTS);
    return x->index_only ? ERR_OK : check_labels(s, x);
}

static bool check_all(const struct record_store *s, struct ordinary *x)
{
    const struct client_text text = client_text_save();
    const bool checked = x->ids.size <= IDS_AT_ONCE &&
                         client_each_keyring(s->client, s->keyring_id, KEYRINGS_REACHABLE,
                                             check_ordinary, x) == ERR_OK;
    client_text_restore(&text);
    return checked && x->keyrings > 0;
}

bool named_are_ordinary(const struct record_store *s, struct bytes ids)
{
    struct ordinary x = { .ids = ids };
    return check_all(s, &x) && (!x.has_names || x.as_created);
}

bool named_none_begins_with(const struct record_store *s, const uint8_t id[ID_SIZE])
{
    return check_all(s, &(struct ordinary){ .ids = bytes_of(id, ID_SIZE), .index_only = true });
}

/* -- the checks -- */

static struct selection selection_of(const struct inventory *v, const char *label)
{
    struct selection x = { .v = v, .label = label };
    for (size_t i = 0; i < v->count && x.head == NULL; i++) {
        if (is_destroyed_by_name(&x, &v->item[i])) {
            x.head = v->item[i].head;
        }
    }
    return x;
}

enum err named_check_unshared(const struct record_store *s,
                              const struct inventory *v,
                              const char *label)
{
    struct selection x = selection_of(v, label);
    if (x.head == NULL) {
        return ERR_OK;
    }
    if (x.head->kind != STORED_KEY_STATE) {
        TRY(may_be_former_name(s, label, &x.incomplete));
    } else {
        const enum err e = check_index(s, &x);
        if (!client_is_virtual(s->client, s->keyring_id)) { /* a group can do without a member */
            REQUIRE(e == ERR_OK || e == ERR_TOO_LARGE, e);
        }
        x.incomplete = x.incomplete || e != ERR_OK;
    }
    return x.incomplete ? named_each_record(s, check_record, &x) : ERR_OK;
}

enum err named_keep_unshared(const struct record_store *s,
                             const struct inventory *v,
                             const char *label)
{
    struct selection x = selection_of(v, label);
    if (x.head == NULL || x.head->kind != STORED_KEY_STATE || !transaction_is_staging(s)) {
        return ERR_OK;
    }
    return check_index(s, &x);
}

enum err named_check_versions_unshared(const struct record_store *s,
                                       const char *name,
                                       uint32_t last)
{
    INVENTORY_SCOPED v = { 0 };
    TRY(named_gather_versions(s, name, 1, last, &v));
    return named_check_unshared(s, &v, name);
}
