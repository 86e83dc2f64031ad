/* SPDX-License-Identifier: Apache-2.0 */
/* Checks deletion protection, and orders the destruction of a key's parts. */
#include "client/named/destroy.h"

#include <sys/param.h>

#include "client.pb-c.h"
#include "client/base/key_id.h"
#include "client/base/text.h"
#include "client/link/internal.h"
#include "client/named/revocation.h"
#include "client/named/shared.h"
#include "client/ops.h"
#include "client/transaction.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/search.h"
#include "proto/key/template.h"
#include "proto/stored/kmip_state.h"
#include "proto/wire.h"

static bool is_target(const struct inventory_item *item)
{
    return (item->tag & (NAMED_IGNORED | NAMED_CONTEXT)) == 0;
}

static enum err check_unprotected(const struct inventory_item *item)
{
    char hex[2 * ID_SIZE + 1];
    if ((item->tag & NAMED_PROTECTED) == 0 || !is_target(item)) {
        return ERR_OK;
    }
    client_text_set("key '%s' is protected, so nothing was destroyed; the KRCO can lift that with "
                    "'ringkeep key config' and --deletion allow",
                    item->head->name[0] != '\0' ? item->head->name
                                                : hex_from(bytes_of(item->head->id, ID_SIZE), hex));
    return ERR_KEY_PROTECTED;
}

static enum err check_allowed(struct bytes name, struct bytes value)
{
    struct key_state k;
    const enum err e = key_state_decode(value, &k);
    if (e != ERR_OK || !key_state_is_usable(&k) || (k.flags & KEY_DELETION_ALLOWED) != 0) {
        if (e == ERR_BAD_CONTENT) {
            return ERR_OK;
        }
        return e;
    }
    client_text_set("key '%.*s' is protected from deletion, so nothing was destroyed; first run "
                    "'ringkeep key config' with --deletion allow",
                    (int)name.size, (const char *)name.data);
    return ERR_PROHIBITED;
}

/* A key that was selected without the record of a named key. */
static bool is_ungrouped(const struct inventory_item *item)
{
    return item != NULL && is_target(item) && item->head->kind != STORED_KEY_STATE &&
           (inventory_is_key(item) || item->kind == STORED_PUBLIC_KEY);
}

static bool owns_ungrouped(const struct key_state *k, const struct inventory *v)
{
    uint8_t id[ID_SIZE];
    for (uint32_t version = MAX(k->oldest, k->min_available); version <= k->latest; version++) {
        for (unsigned part = 0; part < KEY_PARTS; part++) {
            if (key_part_id(k, version, part, id) && is_ungrouped(inventory_find(v, id))) {
                return true;
            }
        }
    }
    return false;
}

/* PKCS#11 can change any label and CKA_ID, so only the records tell which key owns an object. */
static enum err check_owner(const void *inventory, const char *name, struct bytes value)
{
    struct key_state k;
    const enum err e = key_state_decode(value, &k);
    REQUIRE(e == ERR_OK || e == ERR_BAD_CONTENT, e);
    if (e == ERR_OK && owns_ungrouped(&k, inventory)) {
        return check_allowed(bytes_of_text(name), value);
    }
    return ERR_OK;
}

enum err named_check_deletions(const struct record_store *s, const struct inventory *v)
{
    BUF_SCOPED ungrouped = { 0 };
    if (ringkeep_login_role(s->client, s->keyring_id) == RINGKEEP_ROLE_CU) {
        client_text_set("the CU role cannot destroy stored objects: log in as the KRCO");
        return ERR_ROLE;
    }
    for (size_t i = 0; i < v->count; i++) {
        const struct inventory_item *item = &v->item[i], *head = item->head;
        if (!is_target(item)) {
            continue;
        }
        TRY(check_unprotected(item));
        if (head->kind == STORED_KEY_STATE) {
            TRY(check_allowed(bytes_of_text(head->name), buf_bytes(&head->value)));
        }
        if (is_ungrouped(item)) {
            TRY(buf_append(&ungrouped, bytes_of(item->id, ID_SIZE), v->count * ID_SIZE));
        }
    }
    if (ungrouped.size == 0 || named_are_ordinary(s, buf_bytes(&ungrouped))) {
        return ERR_OK;
    }
    return named_each_record(s, check_owner, v);
}

enum err named_check_destroyable(struct inventory *v)
{
    char hex[2 * ID_SIZE + 1];
    for (size_t i = 0; i < v->count; i++) {
        struct inventory_item *item = &v->item[i];
        const bool refuses = (item->tag & NAMED_UNDESTROYABLE) != 0;
        if (item->kind == STORED_CERTIFICATE && item->version != 0 &&
            (refuses || !bytes_equal(key_label_parse(bytes_of_text(item->name)).name,
                                     bytes_of_text(item->head->name)))) {
            item->tag |= NAMED_CONTEXT;
        }
        TRY(check_unprotected(item));
        if (refuses && is_target(item)) {
            client_text_set(
                "%s %s does not allow its destruction (CKA_DESTROYABLE), so nothing was destroyed",
                stored_row(item->kind)->noun, hex_from(bytes_of(item->id, ID_SIZE), hex));
            return ERR_PROHIBITED;
        }
    }
    return ERR_OK;
}

enum err named_destroy_prepare(const struct record_store *s,
                               struct inventory *v,
                               struct client_grant *grant)
{
    BUF_SCOPED ids = { 0 };
    TRY(named_check_destroyable(v));
    for (size_t i = 0; i < v->count; i++) {
        if (!is_target(&v->item[i]) || !inventory_is_key(&v->item[i])) {
            continue;
        }
        TRY(buf_append(&ids, bytes_of(v->item[i].id, ID_SIZE), v->count * ID_SIZE));
    }
    const struct client_intent intent = { .action = APPROVAL_TO_DESTROY, .ids = buf_bytes(&ids) };
    if (ids.size == 0) {
        return ERR_OK;
    }
    return client_grant_begin(grant, s->client, s->keyring_id, &intent);
}

/* If the keyring refuses the marker, the state of a revoked key stays in its place. */
static enum err spare_revocation(const struct record_store *s, struct inventory_item *item)
{
    BUF_SCOPED value = { 0 };
    enum err e = record_read_value(s, item->id, bytes_of(NULL, 0), &value);
    if (e != ERR_BAD_CONTENT && e != ERR_NOTFOUND) {
        TRY(e);
    }
    const enum kmip_revocation revocation = kmip_revocation_of(buf_bytes(&value));
    e = named_mark_revocation(s, item->id, revocation);
    REQUIRE(e == ERR_OK || err_class_of(e) == ERR_CLASS_CALLER, e);
    if (e != ERR_OK || named_keeps_revocation(s, revocation)) {
        item->tag |= NAMED_CONTEXT;
    }
    return ERR_OK;
}

enum err named_spare_revocations(const struct record_store *s, struct inventory *v)
{
    for (size_t i = 0; i < v->count; i++) {
        struct inventory_item *item = &v->item[i];
        if (is_target(item) && item->kind == STORED_KMIP_STATE && item->head != item) {
            TRY(spare_revocation(s, item));
        }
    }
    return ERR_OK;
}

/* Order of destruction. Keys without authorization data go first, as an LCO is refused those. */
enum phase {
    PHASE_KEYS,
    PHASE_ASSIGNED_KEYS,
    PHASE_OBJECTS,
    PHASE_RECORDS,
    PHASE_KEY_STATES,
    PHASES
};

static enum phase phase_of(const struct inventory_item *item)
{
    if (inventory_is_key(item)) {
        if ((item->tag & NAMED_ASSIGNED) != 0) {
            return PHASE_ASSIGNED_KEYS;
        }
        return PHASE_KEYS;
    }
    if (item->kind == STORED_KEY_STATE && item->value.size > 0) {
        return PHASE_KEY_STATES;
    }
    if (stored_is_record(item->kind)) {
        return PHASE_RECORDS;
    }
    return PHASE_OBJECTS;
}

static enum err delete_unchanged(const struct record_store *s, const struct inventory_item *item)
{
    BUF_SCOPED value = { 0 };
    struct ringkeep_record record = { item->space, item->name, 0 };
    TRY((enum err)ringkeep_record_get(s->client, s->keyring_id, &record, 0,
                                      (struct ringkeep_data *)&value));
    REQUIRE(bytes_equal(buf_bytes(&value), buf_bytes(&item->value)), ERR_CONFLICT);
    return (enum err)ringkeep_record_delete(s->client, s->keyring_id, &record);
}

struct peers {
    const struct inventory *v;
    const struct inventory_item *key;
    uint8_t known[SEARCH_CLAIM_IDS][ID_SIZE];
    size_t count;
    bool missed; /* the key has a certificate that is not in the inventory */
};

static bool take_peer(void *arg, const struct ringkeep_object *o)
{
    struct peers *p = arg;
    struct stored_name n;
    const enum stored_kind kind =
        stored_kind_of(o->object_id, bytes_of(o->attributes, o->attributes_size), &n);
    p->missed = kind == STORED_CERTIFICATE && bytes_equal(n.name, bytes_of_text(p->key->name)) &&
                inventory_find(p->v, o->object_id) == NULL;
    if (p->count < SEARCH_CLAIM_IDS) {
        memcpy(p->known[p->count], o->object_id, ID_SIZE);
    }
    p->count++;
    return !p->missed;
}

/* Makes the transaction conflict with a certificate that the pair has got since it was gathered. */
static enum err claim_certificates(const struct record_store *s,
                                   const struct inventory *v,
                                   const struct inventory_item *key)
{
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED list = { 0 };
    Ringkeep__WriteClaim claim = RINGKEEP__WRITE_CLAIM__INIT;
    struct peers p = { .v = v, .key = key };
    struct ringkeep_object o;
    TRY(record_find(s, key->id, 0, &attributes, &o));
    const struct bytes id = client_key_id(buf_bytes(&attributes));
    if (id.size == 0) {
        return ERR_OK;
    }
    TRY(template_put(&list, CKA_ID, id));
    TRY((enum err)ringkeep_find_matching(s->client, s->keyring_id, list.data, list.size, take_peer,
                                         &p));
    REQUIRE(!p.missed, ERR_CONFLICT);
    if (p.count > SEARCH_CLAIM_IDS) {
        return ERR_OK;
    }
    claim.attribute = SEARCH_ID;
    claim.known = wire_array(p.known, p.count * ID_SIZE);
    return transaction_claim(s, key->id, &claim);
}

/* Whether the item is a key that is destroyed together with a public key, and not by its id alone.
 */
static bool is_entire_pair(const struct inventory_item *item)
{
    if (!is_target(item) || !inventory_is_key(item) ||
        (item->version != 0 && item->part != KEY_PART_KEY)) {
        return false;
    }
    for (const struct inventory_item *other = item->head; other != NULL; other = other->next) {
        if (other->kind == STORED_PUBLIC_KEY && is_target(other)) {
            return true;
        }
    }
    return false;
}

enum err named_destroy_items(const struct record_store *s,
                             const struct inventory *v,
                             named_destroy_cb destroy,
                             void *arg)
{
    DESTROYING_BY_SETTINGS();
    for (size_t i = 0; i < v->count && transaction_is_staging(s); i++) {
        if (is_entire_pair(&v->item[i])) {
            const enum err e = claim_certificates(s, v, &v->item[i]);
            REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        }
    }
    for (unsigned phase = 0; phase < PHASES; phase++) {
        for (size_t i = 0; i < v->count; i++) {
            const struct inventory_item *item = &v->item[i];
            if (!is_target(item) || phase_of(item) != phase) {
                continue;
            }
            enum err e;
            if (phase == PHASE_KEY_STATES) {
                e = delete_unchanged(s, item);
            } else {
                e = destroy(arg, item);
            }
            if (e == ERR_NOTFOUND && item->kind == STORED_CERTIFICATE &&
                transaction_is_staging(s)) {
                return ERR_CONFLICT; /* it may have a successor, which is not selected */
            }
            if (e != ERR_OK && e != ERR_NOTFOUND) {
                return e;
            }
        }
    }
    return ERR_OK;
}
