/* SPDX-License-Identifier: Apache-2.0 */
/* Selects a deleted key, and checks it against the live ones. */
#include "client/named/undelete.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "client/base/text.h"
#include "client/named/gather.h"
#include "client/named/shared.h"
#include "client/search.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/kmip_state.h"

void undeletion_drop(struct undeletion *u)
{
    client_grant_end(&u->grant);
    state_merges_drop(&u->merges);
    deleted_set_drop(&u->set);
    buf_drop(&u->state);
    buf_drop(&u->order);
    buf_drop(&u->absent);
}

/* -- selecting -- */

static void select_key(struct undeletion *u, const struct inventory_item *head)
{
    u->head = head;
    for (const struct inventory_item *item = head; item != NULL; item = item->next) {
        struct deleted_object *o = deleted_of(&u->set, item);
        o->selected = u->purges || !o->earlier;
    }
}

/* Selects versions of a live key, which a trim or an interrupted deletion has destroyed. */
static enum err select_versions(struct undeletion *u,
                                const char *name,
                                const struct inventory_item *found)
{
    const struct key_label label =
        key_label_parse(bytes_of_text(found != NULL ? found->name : name));
    struct ringkeep_record record = { RECORD_SPACE_KEYS, u->name, 0 };
    struct key_state k;
    if (label.name.size == 0 || label.name.size >= sizeof u->name) {
        return ERR_OK;
    }
    memcpy(u->name, label.name.data, label.name.size);
    u->name[label.name.size] = '\0';
    const enum err e = (enum err)ringkeep_record_get(u->store.client, u->store.keyring_id, &record,
                                                     0, (struct ringkeep_data *)&u->state);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    TRY(key_state_decode(buf_bytes(&u->state), &k));
    u->revision = record.revision;
    if (found != NULL && deleted_version_in(&k, found) == 0) {
        return ERR_OK;
    }
    const bool all = strcmp(name, u->name) == 0;
    DELETED_EACH (&u->set, item) {
        const uint32_t version = item->head == item ? deleted_version_in(&k, item) : 0;
        if (version != 0 && (all || item == found || (found == NULL && version == label.version))) {
            select_key(u, item);
            u->first_version = u->first_version == 0 ? version : MIN(u->first_version, version);
        }
    }
    return ERR_OK;
}

static const char *shown_id(const struct inventory_item *item, char hex[2 * ID_SIZE + 1])
{
    uint8_t id[ID_SIZE];
    deleted_shown_id(item->head, id);
    return hex_from(bytes_of(id, ID_SIZE), hex);
}

/* NAME@ means the deleted versions of the live key, whichever deleted keys had that name. */
static enum err select_all_versions(struct undeletion *u, const char *name)
{
    char live[STORED_NAME_MAX + 1] = "";
    const size_t size = strlen(name);
    if (size == 0 || size > sizeof live || name[size - 1] != '@') {
        return ERR_OK;
    }
    memcpy(live, name, size - 1);
    return select_versions(u, live, NULL);
}

static enum err select_named(struct undeletion *u, const char *name)
{
    struct inventory_item *found = NULL, *rival = NULL;
    char hex[2][2 * ID_SIZE + 1];
    TRY(deleted_set_find(&u->set, name, &found, &rival));
    if (found != NULL && rival != NULL) {
        client_text_set("several deleted objects have this name, such as %s (the latest) and %s: "
                        "give an id from 'ringkeep key deleted'",
                        shown_id(found, hex[0]), shown_id(rival, hex[1]));
        return ERR_USAGE;
    }
    if (found != NULL && found->head != found && u->purges) {
        client_text_set(
            "this is a part of the deleted key %s: give that id to purge the entire key",
            shown_id(found, hex[0]));
        return ERR_USAGE;
    }
    if (found != NULL) {
        found = found->head;
    }
    TRY(select_versions(u, name, found));
    if (u->head != NULL) {
        return ERR_OK;
    }
    if (found == NULL) {
        return select_all_versions(u, name);
    }
    DELETED_EACH (&u->set, item) {
        if (item == found || (u->purges && item->head == item && deleted_is_same(item, found))) {
            select_key(u, item);
        }
    }
    return ERR_OK;
}

/* A trimmed version 1 has the name of its key too, which may still exist. */
static enum err select_by_name(struct undeletion *u, const char *name)
{
    BUF_SCOPED value = { 0 };
    struct ringkeep_record record = { RECORD_SPACE_KEYS, name, 0 };
    struct key_state live;
    const enum err e = (enum err)ringkeep_record_get(u->store.client, u->store.keyring_id, &record,
                                                     0, (struct ringkeep_data *)&value);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    const bool exists = e == ERR_OK && key_state_decode(buf_bytes(&value), &live) == ERR_OK;
    const struct inventory_item *latest = NULL;
    DELETED_EACH (&u->set, item) {
        if (item->head == item && (item->kind == STORED_KEY_STATE || inventory_is_key(item)) &&
            strcmp(item->name, name) == 0 && !(exists && deleted_version_in(&live, item) != 0)) {
            latest = item;
            if (u->purges) {
                select_key(u, item);
            }
        }
    }
    if (latest != NULL) {
        select_key(u, latest);
    }
    return ERR_OK;
}

/* -- conflicts with live objects -- */

static bool has_own_claim(const struct inventory_item *common)
{
    for (const struct inventory_item *i = common->head; i != NULL; i = i->next) {
        if (kmip_state_is_own_claim(i->name, common->id)) {
            return true;
        }
    }
    return false;
}

/* Deselects an object that is back already. A live record is newer than a deleted one. */
static enum err check_id(const struct undeletion *u, const struct inventory_item *item)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object live;
    uint8_t fingerprint[STORED_FINGERPRINT];
    char hex[2 * ID_SIZE + 1];
    const enum err e = record_find(&u->store, item->id, 0, &attributes, &live);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    stored_fingerprint(buf_bytes(&attributes), fingerprint);
    if ((item == u->head && u->first_version == 0) ||
        stored_kind_of(item->id, buf_bytes(&attributes), NULL) != item->kind ||
        memcmp(fingerprint, item->fingerprint, sizeof fingerprint) != 0) {
        client_text_set("the keyring has an object %s again, so nothing was undeleted",
                        hex_from(bytes_of(item->id, ID_SIZE), hex));
        return ERR_EXISTS;
    }
    struct deleted_object *o = deleted_of(&u->set, item);
    o->selected = false;
    o->is_back = true;
    o->has_newer_state =
        restriction_is_behind(restriction_of(buf_bytes(&attributes)), item->restriction);
    if ((item->kind == STORED_KMIP_NAME || item->kind == STORED_KMIP_PUBLIC_NAME) &&
        !has_own_claim(item)) {
        u->warn(u->arg,
                "a KMIP name of this key was taken meanwhile: use the key's Unique Identifier");
    }
    return ERR_OK;
}

struct holder {
    const uint8_t *own_id;
    uint64_t after;       /* only keys that were created or undeleted later count */
    bool of_certificates; /* certificates count instead of keys */
    bool found;
    const struct record_store *store;
    enum err error;
};

static bool take_holder(void *arg, const struct ringkeep_object *o)
{
    struct holder *h = arg;
    struct client_age age = { 0 };
    const uint64_t class =
        template_u64_or_zero(bytes_of(o->attributes, o->attributes_size), CKA_CLASS);
    const bool is_key = class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY;
    const bool counts = h->of_certificates ? class == CKO_CERTIFICATE : is_key;
    if (!counts || id_equal(o->object_id, h->own_id)) {
        return true;
    }
    if (o->handle <= h->after) {
        h->error = client_generation(h->store->client, h->store->keyring_id, o->object_id, &age);
    }
    h->found = h->found || MAX(o->handle, age.returned) > h->after;
    return h->error == ERR_OK;
}

static enum err find_holder(const struct undeletion *u,
                            uint32_t type,
                            struct bytes value,
                            struct holder *h)
{
    BUF_SCOPED list = { 0 };
    h->store = &u->store;
    TRY(template_put(&list, type, value));
    TRY((enum err)ringkeep_find_matching(u->store.client, u->store.keyring_id, list.data, list.size,
                                         take_holder, h));
    return h->error;
}

/* Applications find a key by its label, so it must not come to mean two. */
static enum err check_label(const struct undeletion *u, const uint8_t own_id[ID_SIZE])
{
    const char *label = u->label != NULL ? u->label : u->head->name;
    struct ringkeep_record record = { RECORD_SPACE_KEYS, label, 0 };
    struct holder h = { .own_id = own_id };
    const size_t size = strlen(label);
    if (size == 0) {
        return ERR_OK;
    }
    if (size <= STORED_NAME_MAX) {
        const enum err e =
            (enum err)ringkeep_record_get(u->store.client, u->store.keyring_id, &record, 0, NULL);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    }
    TRY(find_holder(u, CKA_LABEL, bytes_of(label, size), &h));
    TRY(find_holder(u, CKA_LABEL, bytes_of(label, size + 1), &h));
    if (h.found || record.revision != 0) {
        client_text_set("another key has this label now, so nothing was undeleted: give a free one "
                        "with --label, or destroy that key first");
        return ERR_EXISTS;
    }
    return ERR_OK;
}

/* A key that cannot be renamed has no other way back, so naming its own label lets it share that.
 */
static enum err check_ordinary_label(struct undeletion *u)
{
    CLIENT_GUARDS_SCOPED guards = { 0 };
    struct client_guard guard = { 0 };
    const struct deleted_object *o = deleted_of(&u->set, u->head);
    if (u->label != NULL && strcmp(u->label, u->head->name) == 0) {
        TRY(client_guards_read(u->store.client, u->store.keyring_id, &guards));
        (void)client_guard_of(&guards, u->head->id, buf_bytes(&o->attributes), &guard);
        if (o->fixed || guard.need > 0) {
            return ERR_OK;
        }
    }
    u->claims_label = true;
    return check_label(u, u->head->id);
}

static enum err check_ordinary(struct undeletion *u)
{
    const struct deleted_object *o = deleted_of(&u->set, u->head);
    struct holder h = { .own_id = u->head->id, .after = o->number };
    struct bytes id;
    TRY(check_ordinary_label(u));
    if (template_get(u->names, CKA_ID, &id) != ERR_OK &&
        template_get(buf_bytes(&o->attributes), CKA_ID, &id) == ERR_OK && id.size > 0) {
        TRY(find_holder(u, CKA_ID, id, &h));
    }
    if (h.found) {
        client_text_set(
            "another key has this CKA_ID now, so nothing was undeleted: give a free one with --id");
        return ERR_EXISTS;
    }
    return ERR_OK;
}

/* Once a key is back, its label selects the certificate that a renewal has removed. Repeating the
 * command must not give that one to applications, so it returns only by its object id. */
static enum err check_certificate(const struct undeletion *u, const char *name)
{
    struct holder h = { .own_id = u->head->id, .of_certificates = true };
    const struct bytes attributes = buf_bytes(&deleted_of(&u->set, u->head)->attributes);
    char hex[2 * ID_SIZE + 1];
    uint8_t named[ID_SIZE];
    struct bytes id;
    if (u->head->name[0] != '\0') {
        TRY(find_holder(u, CKA_LABEL, bytes_of_text(u->head->name), &h));
    }
    if (template_get(attributes, CKA_ID, &id) == ERR_OK && id.size > 0) {
        TRY(find_holder(u, CKA_ID, id, &h));
    }
    if (!h.found) {
        return ERR_OK;
    }
    if (hex_to(name, named, ID_SIZE) == ERR_OK && id_equal(named, u->head->id)) {
        u->warn(u->arg, "another certificate has replaced this one, and applications may use "
                        "either: see 'ringkeep cert list'");
        return ERR_OK;
    }
    client_text_set("no deleted key has this name, only the replaced certificate %s: to undelete "
                    "that anyway, give its id",
                    shown_id(u->head, hex));
    return ERR_EXISTS;
}

/* Finds a version whose number a rotation has given to another key. *out stays 0 if none. */
static enum err find_reused(const struct undeletion *u, uint32_t *out)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object live;
    uint8_t fingerprint[STORED_FINGERPRINT];
    for (const struct inventory_item *item = u->head; item != NULL && *out == 0;
         item = item->next) {
        if (!inventory_is_key(item) && item->kind != STORED_PUBLIC_KEY) {
            continue;
        }
        const enum err e = record_find(&u->store, item->id, 0, &attributes, &live);
        if (e == ERR_NOTFOUND) {
            continue;
        }
        TRY(e);
        stored_fingerprint(buf_bytes(&attributes), fingerprint);
        if (memcmp(fingerprint, item->fingerprint, sizeof fingerprint) != 0) {
            *out = item->version;
        }
    }
    return ERR_OK;
}

/* A restore, an insertion or a clone has brought the deleted key back. */
static enum err refuse_returned(const struct undeletion *u,
                                const char *name,
                                const struct key_state *live,
                                const struct key_state *deleted)
{
    char hex[2 * ID_SIZE + 1];
    uint32_t reused = 0;
    TRY(find_reused(u, &reused));
    if (reused != 0) {
        /* With the same latest version, both deleted keys would be listed under one id. */
        client_text_set(
            "'%s' has a different version %u than the deleted key, so nothing was undeleted; to "
            "keep both, %sback it up, destroy it, undelete %s, and restore it from that backup",
            name, reused, live->latest == deleted->latest ? "rotate it once more, " : "",
            shown_id(u->head, hex));
    } else if (live->latest < deleted->latest) {
        client_text_set(
            "this key is already back as '%s', so nothing was undeleted; it lacks the versions "
            "after %u, which the deleted key holds: destroy the restored key, then undelete %s",
            name, live->latest, shown_id(u->head, hex));
    } else {
        client_text_set(
            "this key is already back as '%s', so nothing was undeleted: see 'ringkeep key show'",
            name);
    }
    return ERR_EXISTS;
}

struct name_search {
    const struct undeletion *u;
    const struct key_state *deleted;
};

/* Under a second name the key would share its versions, and destroying either would take both. */
static enum err check_other_name(const void *arg, const char *name, struct bytes value)
{
    const struct name_search *x = arg;
    struct key_state live;
    uint8_t own[ID_SIZE], other[ID_SIZE];
    if (strcmp(name, x->u->name) != 0 && key_state_decode(value, &live) == ERR_OK &&
        key_part_id(x->deleted, 1, KEY_PART_KEY, own) &&
        key_part_id(&live, 1, KEY_PART_KEY, other) && id_equal(own, other)) {
        return refuse_returned(x->u, name, &live, x->deleted);
    }
    return ERR_OK;
}

/* Sets u->revision if an interrupted undeletion has left this key's marker, or had just replaced
 * that with the finished record. */
static enum err find_marker(struct undeletion *u, struct key_state deleted)
{
    BUF_SCOPED finished = { 0 };
    struct ringkeep_record record = { RECORD_SPACE_KEYS, u->name, 0 };
    struct key_state live;
    (void)snprintf(u->name, sizeof u->name, "%s", u->label != NULL ? u->label : u->head->name);
    u->revision = 0;
    const enum err e = (enum err)ringkeep_record_get(u->store.client, u->store.keyring_id, &record,
                                                     0, (struct ringkeep_data *)&u->state);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (e != ERR_OK || key_state_decode(buf_bytes(&u->state), &live) != ERR_OK ||
        !id_equal(live.instance, deleted.instance)) {
        return ERR_OK;
    }
    deleted.flags &= ~(unsigned)KEY_DELETING;
    TRY(key_state_encode(&deleted, &finished));
    bool is_finished = bytes_equal(buf_bytes(&finished), buf_bytes(&u->state));
    for (const struct inventory_item *item = u->head->next; item != NULL; item = item->next) {
        is_finished = is_finished && !deleted_of(&u->set, item)->selected;
    }
    const unsigned unfinished = live.flags & (KEY_RETURNING | KEY_DELETING);
    if (is_finished || (unfinished == KEY_RETURNING && live.latest == deleted.latest)) {
        u->revision = record.revision;
    } else if (unfinished == 0) {
        u->is_outgrown = live.latest > deleted.latest;
        return refuse_returned(u, u->name, &live, &deleted);
    }
    return ERR_OK;
}

/* Versions that return to a live key are bound by its minimum version. */
static enum err check_versions(const struct undeletion *u)
{
    struct key_state k;
    TRY(key_state_decode(buf_bytes(&u->state), &k));
    if (u->first_version < k.min_decryption) {
        u->warn(u->arg, "to use these versions, lower --min-decryption with 'ringkeep key config'");
    }
    return ERR_OK;
}

static enum err check_named(struct undeletion *u)
{
    BUF_SCOPED attributes = { 0 };
    bool returns[KEY_VERSIONS_MAX] = { false };
    struct ringkeep_object live;
    struct key_state k;
    uint8_t id[ID_SIZE];
    uint32_t missing = 0;
    TRY(key_state_decode(buf_bytes(&u->head->value), &k));
    (void)key_part_id(&k, 1, KEY_PART_KEY, id);
    TRY(find_marker(u, k));
    if (u->revision == 0) {
        const struct name_search search = { u, &k };
        if (!named_none_begins_with(&u->store, id)) {
            TRY(named_each_record(&u->store, check_other_name, &search));
        }
        TRY(check_label(u, id));
    }
    const uint32_t first = MAX(k.oldest, k.min_available);
    for (const struct inventory_item *item = u->head; item != NULL; item = item->next) {
        if (item->part == KEY_PART_KEY && item->version >= first && item->version <= k.latest) {
            returns[item->version - first] = true;
        }
    }
    for (uint32_t version = first; version <= k.latest; version++) {
        if (!returns[version - first] && key_part_id(&k, version, KEY_PART_KEY, id)) {
            const enum err e = record_find(&u->store, id, 0, &attributes, &live);
            REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
            missing += e == ERR_NOTFOUND ? 1 : 0;
        }
    }
    if (missing > k.latest - first) {
        client_text_set("every version of this key was purged: restore it from a backup");
        return ERR_NOTFOUND;
    }
    if (missing > 0) {
        u->warn(u->arg, "some versions of this key were purged, and only a backup has them");
    }
    return ERR_OK;
}

/* -- new names -- */

enum err undeletion_changes(const struct undeletion *u,
                            const struct inventory_item *item,
                            struct buf *out)
{
    const struct key_label own = key_label_parse(bytes_of_text(item->name));
    char label[KEY_LABEL_SIZE];
    struct bytes id;
    if (stored_is_record(item->kind) && item != u->head) {
        return ERR_OK;
    }
    if (template_get(u->names, CKA_ID, &id) == ERR_OK && id_equal(item->link, u->head->link)) {
        TRY(template_put(out, CKA_ID, id));
    }
    if (u->label == NULL || strcmp(u->label, u->head->name) == 0) {
        return ERR_OK;
    }
    if (strcmp(item->name, u->head->name) == 0) {
        return template_put(out, CKA_LABEL, bytes_of_text(u->label));
    }
    if (!bytes_equal(own.name, bytes_of_text(u->head->name))) {
        return ERR_OK;
    }
    key_part_label(u->label, own.version, own.hmac ? KEY_PART_HMAC : KEY_PART_KEY, label);
    return template_put(out, CKA_LABEL, bytes_of_text(label));
}

static enum err check_new_names(const struct undeletion *u)
{
    CLIENT_GUARDS_SCOPED guards = { 0 };
    struct bytes id;
    if (u->first_version != 0 ||
        (u->head->kind == STORED_KEY_STATE && template_get(u->names, CKA_ID, &id) == ERR_OK)) {
        client_text_set("the versions of a named key keep their CKA_ID and the name of their key");
        return ERR_USAGE;
    }
    if (u->label != NULL && (u->label[0] == '\0' || strlen(u->label) > STORED_NAME_MAX ||
                             key_label_parse(bytes_of_text(u->label)).version != 0)) {
        client_text_set("the label must have 1 to %u bytes, and not end in @ and a number",
                        STORED_NAME_MAX);
        return ERR_USAGE;
    }
    TRY(client_guards_read(u->store.client, u->store.keyring_id, &guards));
    for (const struct inventory_item *item = u->head; item != NULL; item = item->next) {
        BUF_SCOPED changes = { 0 };
        const struct deleted_object *o = deleted_of(&u->set, item);
        struct client_guard guard;
        TRY(undeletion_changes(u, item, &changes));
        (void)client_guard_of(&guards, item->id, buf_bytes(&o->attributes), &guard);
        if (o->selected && changes.size > 0 && item->kind != STORED_KEY_STATE &&
            (o->fixed || guard.need > 0)) {
            client_text_set("a key that is unmodifiable, or has authorization data or an approval "
                            "rule, returns only under its own label and id");
            return ERR_PROHIBITED;
        }
    }
    return ERR_OK;
}

enum err undeletion_plan(struct undeletion *u, const char *name)
{
    TRY(named_deleted_read(&u->store, &u->set));
    if (name == NULL) {
        DELETED_EACH (&u->set, item) {
            deleted_of(&u->set, item)->selected = true;
        }
        return ERR_OK;
    }
    if (u->by_name) {
        TRY(select_by_name(u, name));
    } else {
        TRY(select_named(u, name));
    }
    if (u->head == NULL || u->purges) {
        return ERR_OK;
    }
    if (u->names.size > 0) {
        TRY(check_new_names(u));
    }
    if (u->head->kind == STORED_KEY_STATE) {
        TRY(check_named(u));
    } else if (u->first_version != 0) {
        TRY(check_versions(u));
    } else if (inventory_is_key(u->head)) {
        TRY(check_ordinary(u));
    } else if (u->head->kind == STORED_CERTIFICATE) {
        TRY(check_certificate(u, name));
    }
    DELETED_EACH (&u->set, item) {
        if (deleted_of(&u->set, item)->selected && item->kind != STORED_KEY_STATE) {
            TRY(check_id(u, item));
        }
    }
    return undeletion_plan_states(u);
}

static enum err list_merges(struct undeletion *u)
{
    DELETED_EACH (&u->set, item) {
        const struct deleted_object *o = deleted_of(&u->set, item);
        const struct restriction state = o->selected ? o->min_state : item->restriction;
        if (inventory_is_key(item) && (o->has_newer_state || o->min_state.flags != 0)) {
            TRY(state_merges_add(&u->merges, item->id, buf_bytes(&o->attributes),
                                 &(struct restriction_change){ .state = state }));
        }
    }
    return ERR_OK;
}

enum err undeletion_approve(struct undeletion *u)
{
    BUF_SCOPED ids = { 0 };
    BUF_SCOPED lists = { 0 };
    DELETED_EACH (&u->set, item) {
        const struct bytes list = buf_bytes(&deleted_of(&u->set, item)->attributes);
        if (deleted_of(&u->set, item)->selected && inventory_is_key(item)) {
            TRY(buf_append(&ids, bytes_of(item->id, ID_SIZE), u->set.v.count * ID_SIZE));
            TRY(buf_append(&lists, bytes_of(&list, sizeof list), u->set.v.count * sizeof list));
        }
    }
    const struct client_intent intent = { .action =
                                              u->purges ? APPROVAL_TO_PURGE : APPROVAL_TO_UNDELETE,
                                          .ids = buf_bytes(&ids),
                                          .attributes = (const void *)lists.data };
    TRY(list_merges(u));
    TRY(state_merges_check(&u->merges, &u->store));
    if (ids.size > 0) {
        TRY(client_grant_begin(&u->grant, u->store.client, u->store.keyring_id, &intent));
    }
    return state_merges_begin(&u->merges, &u->store);
}
