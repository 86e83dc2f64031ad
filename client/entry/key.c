/* SPDX-License-Identifier: Apache-2.0 */
/* Entries whose key the core generates, and the rules for duplicate keys. */
#include "base/limits.h"
#include "client/base/text.h"
#include "client/entry/view.h"
#include "proto/policy.h"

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

enum err entry_decide_key(struct entry_view *v, const struct entry_creation *c, bool *needed)
{
    char label[KEYFILE_NAME];
    struct entry_object *twin = entry_twin(v, c->planned, c->claimed);
    *needed = twin == NULL;
    if (twin == NULL || (twin->class == CKO_PUBLIC_KEY && entry_same_key(v, twin, c->planned))) {
        return ERR_OK;
    }
    if (c->claimed == CKA_ID) {
        return entry_refuse_duplicate(twin);
    }
    client_text_set("the keyring already contains a key with the label '%s'; give a different key "
                    "another label",
                    entry_label(twin, label));
    return ERR_EXISTS;
}

void entry_warn_of_label(const struct entry_view *v,
                         const struct entry_object *key,
                         const char *advice)
{
    char label[KEYFILE_NAME];
    for (const struct entry_link *at = entry_peers(&v->keys, key, CKA_LABEL); at != NULL;
         at = at->next) {
        const bool is_own_half =
            at->object->class == CKO_PUBLIC_KEY && entry_same(at->object, key, CKA_ID);
        if (!at->object->is_new && !is_own_half) {
            entry_note(
                v, "warning: another key already has the label '%s'; select them by object id%s",
                entry_label(key, label), advice);
            return;
        }
    }
}

static enum err plan(struct entry_view *v, struct bytes list, struct entry_object *key)
{
    key->class = template_u64_or_zero(list, CKA_CLASS);
    TRY(buf_append(&key->list, list, LIMIT_TEMPLATE));
    return entry_search(v, key, CKA_LABEL);
}

static enum err decide_absent(struct entry_view *v, const struct entry_creation *c, bool *needed)
{
    for (const struct entry_link *at = entry_peers(&v->keys, c->planned, CKA_LABEL); at != NULL;
         at = at->next) {
        REQUIRE(at->object->class == CKO_PUBLIC_KEY, ERR_EXISTS);
    }
    *needed = true;
    return ERR_OK;
}

enum err entry_generate(const struct entry_store *s,
                        const struct ringkeep_keygen_params *params,
                        bool if_absent)
{
    ENTRY_VIEW_SCOPED v = { .store = s, .only_reads = !if_absent };
    ENTRY_OBJECT_SCOPED key = { .class = 0 };
    struct ringkeep_keygen_params fitted = *params;
    struct entry_creation c = { .planned = &key, .generate = &fitted };
    TRY(plan(&v, bytes_of(params->template_tlv, params->template_size), &key));
    TRY(entry_fit_usages(s, &key.list));
    fitted.template_tlv = key.list.data;
    fitted.template_size = key.list.size;
    if (if_absent) {
        c.claimed = CKA_LABEL;
        c.decide = decide_absent;
    }
    TRY(entry_create(&v, &c));
    if (v.created == 2) { /* the public key came last */
        entry_deliver(&v, key.made->next);
    }
    entry_deliver(&v, key.made);
    entry_warn_of_label(&v, &key, ". --if-absent avoids duplicates");
    return ERR_OK;
}
