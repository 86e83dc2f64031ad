/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses new unreadable keys that a client may need to fetch, and warns about existing ones. */
#include "gateway/kmip/unreadable.h"

#include "base/clock.h"
#include "base/log.h"
#include "client/guard.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define CONSENT "x-ringkeep-unreadable"
#define USAGE_EXPORT 0x40u
#define REMEDY "[kmip] export_keys and a keyring created with --policy readable_derived=1"

static bool has_consent(const struct kmip_object *o)
{
    struct bytes rest = buf_bytes(&o->list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (bytes_equal(a.name, bytes_of_text(CONSENT))) {
            return true;
        }
    }
    return false;
}

/* Whether the template implies a later Get. A wrapped Get of a sensitive key is unsupported too. */
static bool asks_for_export(const struct kmip_object *o)
{
    return kmip_number(&o->list, ATTR_EXTRACTABLE) != 0 ||
           (!kmip_is_guarded(o) && (kmip_value(&o->list, ATTR_SENSITIVE).tag != 0 ||
                                    (kmip_number(&o->list, ATTR_USAGE) & USAGE_EXPORT) != 0));
}

static enum err refuse(struct kmip_call *c, const struct kmip_object *o)
{
    if (c->config->applications) {
        TRY(kmip_may_export(c, o));
    }
    return KMIP_FAIL(
        c, KMIP_DENIED,
        "Get could never return this key. It returns keys that are not "
        "Sensitive, and requires " REMEDY
        " (export_private_keys for a generated pair). If the client never fetches the key, set "
        "Extractable to false, or set [kmip] accept_unreadable");
}

enum err kmip_unreadable_may_create(struct kmip_call *c, const struct kmip_object *o)
{
    if (c->config->accept_unreadable || has_consent(o) || !asks_for_export(o)) {
        return ERR_OK;
    }
    return refuse(c, o);
}

enum err kmip_unreadable_may_register(struct kmip_call *c, struct kmip_object *o)
{
    struct kmip_attribute consent = {
        .kind = ATTR_CUSTOM,
        .rules = KMIP_CHANGEABLE | KMIP_MULTIPLE,
        .name = bytes_of_text(CONSENT),
        .value = { .tag = TAG_ATTRIBUTE_VALUE, .type = TTLV_TEXT, .value = bytes_of_text("yes") }
    };
    if (has_consent(o)) {
        return ERR_OK;
    }
    if (!c->config->accept_unreadable && (!kmip_is_guarded(o) || asks_for_export(o))) {
        const enum err e = refuse(c, o);
        log_warn("kmip: Register refused: %s", c->text); /* few databases show the message */
        return e;
    }
    return kmip_attribute_add(c, &o->list, &consent);
}

enum err kmip_unreadable_check_rules(struct kmip_call *c, const struct kmip_object *o)
{
    CLIENT_GUARDS_SCOPED guards = { 0 };
    BUF_SCOPED list = { 0 };
    const struct ttlv name = ttlv_find(kmip_value(&o->list, ATTR_NAME), TAG_NAME_VALUE);
    TRY(client_guards_read(c->client, c->keyring, &guards));
    TRY(template_put_u64(&list, CKA_CLASS, CKO_SECRET_KEY));
    if (name.tag != 0) {
        TRY(template_put(&list, CKA_LABEL, name.value));
    }
    if (client_guard_of(&guards, o->id, buf_bytes(&list), NULL)) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "an approval rule would keep Get from returning this key: use a keyring "
                         "without that rule");
    }
    return ERR_OK;
}

/* -- existing keys ------------------------------------------------------------------------- */

bool kmip_unreadable_is_at_risk(const struct kmip_object *o)
{
    return o->revision != 0 && o->class == CKO_SECRET_KEY &&
           bytes_all_zero(kmip_native(o, CKA_LOCAL)) && kmip_is_guarded(o) && !has_consent(o);
}

enum err kmip_unreadable_explain(struct kmip_call *c, const struct kmip_object *o)
{
    if (!kmip_unreadable_is_at_risk(o)) {
        return ERR_OK;
    }
    return KMIP_FAIL(c, KMIP_DENIED,
                     "the key was registered as sensitive, and no setting makes it "
                     "readable. Do not stop a client that still holds it: first "
                     "give it a new key, with " REMEDY);
}

struct search {
    struct buf *ids;
    enum err error;
};

static bool take_imported(void *arg, const struct ringkeep_object *o)
{
    struct search *s = arg;
    if (template_bool_or(bytes_of(o->attributes, o->attributes_size), CKA_LOCAL, false)) {
        s->error = ERR_OK;
    } else {
        s->error = buf_append(s->ids, bytes_of(o->object_id, ID_SIZE),
                              (size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE);
    }
    return s->error == ERR_OK;
}

static enum err find_candidates(const struct kmip_call *c, struct buf *ids)
{
    BUF_SCOPED list = { 0 };
    struct search s = { ids, ERR_OK };
    TRY(template_put_u64(&list, CKA_CLASS, CKO_SECRET_KEY));
    TRY(template_put_bool(&list, CKA_SENSITIVE, true));
    TRY((enum err)ringkeep_find_matching(c->client, c->keyring, list.data, list.size, take_imported,
                                         &s));
    REQUIRE(ringkeep_logged_in(c->client, c->keyring), ERR_LOGIN_REQUIRED);
    return s.error;
}

static enum err warn_of_each(struct ringkeep_client *client, const uint8_t *keyring)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    BUF_SCOPED ids = { 0 };
    struct kmip_call c = { .client = client,
                           .keyring = keyring,
                           .now_s = clock_wall_s(clock_system()) };
    size_t count = 0;
    c.current = c.outcomes;
    TRY(find_candidates(&c, &ids));
    for (size_t at = 0; at < ids.size; at += ID_SIZE) {
        char name[RINGKEEP_NAME_MAX + 1];
        const enum err e = kmip_load(&c, ids.data + at, 0, &o);
        /* skip a bad record and continue */
        if (err_class_of(e) != ERR_CLASS_CALLER) {
            TRY(e);
        }
        if (e == ERR_OK && kmip_unreadable_is_at_risk(&o)) {
            const struct ttlv text = ttlv_find(kmip_value(&o.list, ATTR_NAME), TAG_NAME_VALUE);
            log_warn("kmip: Get cannot return the registered key %s '%s'", o.uid,
                     kmip_text(text.value, name) ? name : "");
            count++;
        }
    }
    if (count > 0) {
        log_warn("kmip: unreadable registered keys: %zu. A database that fetches such a key loses "
                 "its data when it stops. While it runs, rotate its master key with " REMEDY,
                 count);
    }
    return ERR_OK;
}

enum err kmip_unreadable_warn(struct ringkeep_client *client, const uint8_t *keyring)
{
    const enum err e = warn_of_each(client, keyring);
    if (e != ERR_OK) {
        log_warn("kmip: cannot search for unreadable keys: %s", err_text(e));
    }
    return e;
}
