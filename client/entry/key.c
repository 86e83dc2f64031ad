/* SPDX-License-Identifier: Apache-2.0 */
/* Entries whose key the core generates or agrees on, and the rules for duplicate keys. */
#include "base/limits.h"
#include "client/base/text.h"
#include "client/entry/change.h"
#include "client/link/virtual.h"
#include "client/named/record.h"
#include "proto/policy.h"
#include "proto/stored/key_state.h"
#include "proto/stored/kind.h"

#define SHOWN_ID 64u /* bytes */

enum err entry_fit_usages(const struct entry_store *s, struct buf *list)
{
    struct ringkeep_policies policies;
    if (template_u64_or_zero(buf_bytes(list), CKA_KEY_TYPE) != CKK_EC) {
        return ERR_OK;
    }
    TRY((enum err)ringkeep_policies(s->client, s->keyring_id, &policies));
    if (policies.effective[POLICY_MULTIPURPOSE] != 0) {
        return ERR_OK;
    }
    return template_put_bool(list, CKA_DERIVE, false);
}

struct entry_object *entry_twin(const struct entry_view *v,
                                const struct entry_object *o,
                                uint32_t type)
{
    for (const struct entry_link *at = entry_peers(&v->keys, o, type); at != NULL; at = at->next) {
        if (at->object->class == o->class) {
            return at->object;
        }
    }
    return NULL;
}

enum err entry_refuse_duplicate(const struct entry_object *o)
{
    char hex[2 * SHOWN_ID + 1] = "";
    if (entry_value(o, CKA_ID).size <= SHOWN_ID) {
        (void)hex_from(entry_value(o, CKA_ID), hex);
    }
    client_text_set("the keyring already contains this object, with CKA_ID %s", hex);
    return ERR_EXISTS;
}

static enum err refuse_label(const struct entry_object *key)
{
    char label[KEYFILE_NAME];
    const bool is_cut = strlen(entry_label(key, label)) < entry_value(key, CKA_LABEL).size;
    client_text_set("the keyring already contains a key with the label '%s%s'; give a different "
                    "key another label",
                    label, is_cut ? "..." : "");
    return ERR_EXISTS;
}

enum err entry_decide_key(struct entry_view *v, const struct entry_creation *c, bool *needed)
{
    struct entry_object *twin = entry_twin(v, c->planned, c->claimed);
    *needed = twin == NULL;
    if (twin == NULL || (twin->class == CKO_PUBLIC_KEY && entry_same_key(v, twin, c->planned))) {
        return ERR_OK;
    }
    if (c->claimed == CKA_ID) {
        return entry_refuse_duplicate(twin);
    }
    return refuse_label(twin);
}

/* -- labels -- */

/* The CKA_ID decides if one of the two does not show its public key. */
static bool is_same_pair(struct entry_object *key, struct entry_object *o)
{
    if ((key->class != CKO_PUBLIC_KEY && o->class != CKO_PUBLIC_KEY) ||
        key->class == CKO_SECRET_KEY || o->class == CKO_SECRET_KEY) {
        return false;
    }
    if (entry_public(key).size > 0 && entry_public(o).size > 0) {
        return bytes_equal(entry_public(key), entry_public(o));
    }
    return entry_value(key, CKA_ID).size > 0 && entry_same(key, o, CKA_ID);
}

static bool has_secret(const struct entry_link *at)
{
    while (at != NULL && at->object->class == CKO_PUBLIC_KEY) {
        at = at->next;
    }
    return at != NULL;
}

/* Sets *has_half if the key's other half has the label of `named`. The member refuses a CU's public
 * key under the label of a private or secret key. */
static enum err check_holders(struct entry_view *v,
                              struct entry_object *key,
                              const struct entry_object *named,
                              bool *has_half)
{
    TRY(entry_search(v, named, CKA_LABEL));
    const struct entry_link *holders = entry_peers(&v->keys, named, CKA_LABEL);
    if (key->class == CKO_PUBLIC_KEY && has_secret(holders) && entry_is_crypto_user(v->store)) {
        *has_half = true;
        return ERR_OK;
    }
    for (const struct entry_link *at = holders; at != NULL; at = at->next) {
        struct entry_object *o = at->object;
        const struct entry_object of_pair = { .list = o->list, .class = CKO_PUBLIC_KEY };
        struct entry_object *shown = entry_twin(v, &of_pair, CKA_ID);
        if (key->class != CKO_PUBLIC_KEY || entry_public(o).size > 0 || shown == NULL) {
            shown = o;
        }
        REQUIRE(is_same_pair(key, shown), refuse_label(key));
        *has_half = true;
    }
    return ERR_OK;
}

static enum err is_named_key(const struct entry_store *s, struct bytes label, bool *out)
{
    char name[STORED_NAME_MAX + 1] = "";
    struct ringkeep_record record = { RECORD_SPACE_KEYS, name, 0 };
    *out = false;
    if (label.size > STORED_NAME_MAX) {
        return ERR_OK;
    }
    bytes_copy(name, label);
    const enum err e = (enum err)ringkeep_record_get(s->client, s->keyring_id, &record, 0, NULL);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    *out = e == ERR_OK;
    return ERR_OK;
}

/* A named key keeps the labels of its trimmed versions, and needs those of its future ones. The
 * member refuses the latter to a CU. */
static enum err check_name(const struct entry_store *s,
                           const struct entry_object *key,
                           const char *name)
{
    char label[KEYFILE_NAME];
    const struct key_label parsed = key_label_parse(bytes_of_text(name));
    bool is_taken = false;
    TRY(is_named_key(s, bytes_of_text(name), &is_taken));
    REQUIRE(!is_taken, refuse_label(key));
    if (parsed.name.size < strlen(name) && !entry_is_crypto_user(s)) {
        TRY(is_named_key(s, parsed.name, &is_taken));
    }
    if (!is_taken) {
        return ERR_OK;
    }
    client_text_set("the label '%s' is reserved for a version of a named key; choose another, or "
                    "add a version with 'ringkeep key rotate'",
                    entry_label(key, label));
    return ERR_EXISTS;
}

static enum err search_label(struct entry_view *v, struct entry_object *key)
{
    ENTRY_OBJECT_SCOPED ended = { .class = key->class }; /* C applications often store the NUL */
    BUF_SCOPED name = { 0 };
    bool has_half = false;
    TRY(buf_append(&name, entry_value(key, CKA_LABEL), LIMIT_TEMPLATE));
    TRY(buf_append(&name, bytes_of("", 1), LIMIT_TEMPLATE));
    TRY(template_put(&ended.list, CKA_LABEL, buf_bytes(&name)));
    const bool is_first = entry_peers(&v->searched, &ended, CKA_LABEL) == NULL;
    TRY(check_holders(v, key, key, &has_half));
    TRY(check_holders(v, key, &ended, &has_half));
    if (has_half || !is_first) {
        return ERR_OK;
    }
    return check_name(v->store, key, (const char *)name.data);
}

static enum err require_keyring(void *arg, const struct keyring_visit *k)
{
    (void)arg;
    if (k->outage == ERR_OK) {
        return ERR_OK;
    }
    client_text_set("it may already have a key with this label; bring it back, or run 'ringkeep "
                    "hagroup remove'");
    return ERR_UNREACHABLE;
}

enum err entry_check_label(struct entry_view *v, struct entry_object *key)
{
    const struct entry_store *s = v->store;
    if (entry_value(key, CKA_LABEL).size == 0) {
        return ERR_OK;
    }
    TRY(search_label(v, key));
    if (client_each_keyring(s->client, s->keyring_id, KEYRINGS_ALL, require_keyring, NULL) ==
        ERR_OK) {
        return ERR_OK;
    }
    client_text_clear();
    TRY(client_each_keyring(s->client, s->keyring_id, KEYRINGS_PROBED, require_keyring, NULL));
    entry_index_drop(&v->searched);
    v->searched = (struct entry_index){ 0 };
    return search_label(v, key);
}

static enum err plan(struct bytes list, struct entry_object *key)
{
    key->class = template_u64_or_zero(list, CKA_CLASS);
    return buf_append(&key->list, list, LIMIT_TEMPLATE);
}

/* A key that has yet to be made is the half of no stored key, so it needs a CKA_ID of its own. */
static enum err decide_fresh(struct entry_view *v, const struct entry_creation *c, bool *needed)
{
    char label[KEYFILE_NAME];
    *needed = true;
    TRY(entry_search(v, c->planned, CKA_ID));
    const struct entry_link *at = entry_peers(&v->keys, c->planned, CKA_ID);
    while (at != NULL &&
           (at->object->class == CKO_SECRET_KEY) != (c->planned->class == CKO_SECRET_KEY)) {
        at = at->next;
    }
    if (at == NULL) {
        return ERR_OK;
    }
    TRY(entry_check_label(v, c->labeled));
    client_text_set("the key '%s' already has this CKA_ID; give a different key another one",
                    entry_label(at->object, label));
    return ERR_EXISTS;
}

enum err entry_check_new_label(const struct entry_store *s, struct bytes list)
{
    ENTRY_VIEW_SCOPED v = { .store = s };
    ENTRY_OBJECT_SCOPED key = { .class = 0 };
    const struct entry_creation c = { .planned = &key, .labeled = &key };
    bool needed = true;
    TRY(plan(list, &key));
    TRY(decide_fresh(&v, &c, &needed));
    return entry_check_label(&v, &key);
}

/* -- new keys -- */

enum err entry_generate(const struct entry_store *s, const struct ringkeep_keygen_params *params)
{
    ENTRY_VIEW_SCOPED v = { .store = s };
    ENTRY_OBJECT_SCOPED key = { .class = 0 };
    struct ringkeep_keygen_params fitted = *params;
    TRY(plan(bytes_of(params->template_tlv, params->template_size), &key));
    TRY(entry_fit_usages(s, &key.list));
    fitted.template_tlv = key.list.data;
    fitted.template_size = key.list.size;
    /* No stored key is the half of one that has yet to be generated, whatever its CKA_ID. */
    struct entry_object unpaired = { .list = key.list, .class = CKO_SECRET_KEY };
    const bool has_label = entry_value(&key, CKA_LABEL).size > 0;
    const struct entry_creation c = { .planned = &key,
                                      .generate = &fitted,
                                      .labeled = &unpaired,
                                      .claimed = has_label ? CKA_LABEL : CKA_ID,
                                      .decide = decide_fresh };
    TRY(entry_create(&v, &c));
    if (v.created == 2) { /* the public key came last */
        entry_deliver(&v, key.made->next);
    }
    entry_deliver(&v, key.made);
    return ERR_OK;
}

struct agreed {
    struct entry_creation creation;
    struct entry_view view;
};

static enum err build_agreed(const struct entry_store *s, void *arg)
{
    struct agreed *a = arg;
    entry_view_drop(&a->view);
    a->view = (struct entry_view){ .store = s };
    return entry_create(&a->view, &a->creation);
}

static bool keeps_agreed(void *arg)
{
    (void)arg;
    return false;
}

/* These writes carry no claim, so a transaction makes it. */
static enum err store_agreed(const struct entry_store *s,
                             struct entry_creation c,
                             struct bytes list)
{
    ENTRY_OBJECT_SCOPED key = { .class = 0 };
    struct agreed a = { .creation = c, .view.store = s };
    TRY(plan(list, &key));
    a.creation.planned = a.creation.labeled = &key;
    a.creation.decide = decide_fresh;
    const enum err e =
        entry_change_run(s, &(struct entry_change){ build_agreed, keeps_agreed, &a, &a.view, 1 });
    if (e == ERR_OK) {
        entry_deliver(&a.view, key.made);
    }
    entry_view_drop(&a.view);
    return e;
}

enum err entry_decapsulate(const struct entry_store *s, const struct ringkeep_unwrapping *with)
{
    return store_agreed(s, (struct entry_creation){ .decapsulate = with },
                        bytes_of(with->template_tlv, with->template_size));
}

enum err entry_store_secret(const struct entry_store *s,
                            const struct ringkeep_key *secret,
                            struct bytes list)
{
    return store_agreed(s, (struct entry_creation){ .copy = secret }, list);
}
