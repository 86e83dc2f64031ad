/* SPDX-License-Identifier: Apache-2.0 */
/* The writes that create KMIP objects: one transaction, or two in an HA group. */
#include "gateway/kmip/publish.h"

#include <string.h>

#include "base/log.h"
#include "client/base/text.h"
#include "client/link/virtual.h"
#include "client/named/discard.h"
#include "gateway/kmip/callers.h"
#include "gateway/kmip/guards.h"
#include "gateway/kmip/names.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/key/template.h"

struct publication {
    struct kmip_call *call;
    struct kmip_draft *draft[2];
    struct kmip_object *made[2];
    size_t count;
    const struct kmip_object *replaced;
    bool protected_ahead; /* the transaction ahead of the names has protected the key */
    bool in_turn;         /* the objects get a transaction of their own, ahead of their names */
    bool resumed;         /* an interrupted call has stored them, and moved a name */
    bool stored;          /* ahead of their names, by this call or by an interrupted one */
};

void kmip_draft_drop(struct kmip_draft *d)
{
    kmip_object_drop(&d->object);
    kmip_object_drop(&d->made);
    buf_drop(&d->list);
    buf_drop(&d->material);
}

/* Sets the label, which makes the key findable through PKCS#11 and transit, once creation can no
 * longer be undone. Both keys of a pair get the label and CKA_ID of the private key. If the keyring
 * forbids the change, they keep the random CKA_ID of their template. */
static void set_label(struct kmip_call *c,
                      struct kmip_object *o,
                      const struct kmip_object *first,
                      const char *name)
{
    BUF_SCOPED list = { 0 };
    enum err e = template_put(&list, CKA_ID, bytes_of(first->id, ID_SIZE));
    if (e == ERR_OK && name != NULL) {
        e = template_put(&list, CKA_LABEL, bytes_of_text(name));
    }
    if (e == ERR_OK) {
        e = (enum err)ringkeep_set_attributes(c->client, c->keyring, o->id, list.data, list.size,
                                              kmip_take, o);
    }
    if (e != ERR_OK) {
        log_warn("kmip: cannot label key %s, so only KMIP finds it by name: %s", o->uid,
                 err_text(e));
    }
}

void kmip_label(struct kmip_call *c, struct kmip_object **objects, size_t count)
{
    char name[RINGKEEP_NAME_MAX + 1];
    struct ringkeep_named *other = NULL;
    const struct kmip_attribute a =
        kmip_attribute_make(ATTR_NAME, kmip_value(&objects[0]->list, ATTR_NAME).value);
    if (objects[0]->class == CKO_DATA) {
        return;
    }
    const bool is_free =
        kmip_unique_name(&a, name) &&
        ringkeep_named_get(c->client, c->keyring, name, 0, &other) == RINGKEEP_ERR_NOTFOUND;
    ringkeep_named_free(other);
    for (size_t i = 0; i < count; i++) {
        set_label(c, objects[i], objects[0], is_free ? name : NULL);
    }
}

static enum err save_new(struct kmip_call *c, struct kmip_object *o)
{
    const struct ttlv limits = kmip_value(&o->list, ATTR_LIMITS);
    if (kmip_value(&o->list, ATTR_IMPORTED_ID).tag == 0 ||
        ttlv_find(limits, TAG_LIMIT_COUNT).tag == 0) {
        kmip_set_allowance(&o->list, ttlv_number_in(limits, TAG_LIMIT_TOTAL));
    }
    kmip_describe(o);
    if (kmip_value(&o->list, ATTR_CREATED).tag == 0) {
        kmip_set_number(&o->list, ATTR_CREATED, c->now_s);
    }
    if (kmip_value(&o->list, ATTR_OWNER).tag == 0) {
        kmip_set(&o->list, ATTR_OWNER, bytes_of_text(c->owner));
        if (c->config->isolation_stated == 0) {
            struct kmip_attribute mark =
                kmip_attribute_make(ATTR_OWNER, bytes_of_text(KMIP_NEVER_SHARED));
            TRY(kmip_attribute_add(c, &o->list, &mark));
        }
    }
    return kmip_save(c, o);
}

static enum err end_pending(struct kmip_call *c, struct kmip_object *o)
{
    (void)c;
    kmip_unset(&o->list, ATTR_PENDING);
    return ERR_OK;
}

enum err kmip_settle(struct kmip_call *c, struct kmip_object *o)
{
    if (kmip_value(&o->list, ATTR_PENDING).tag == 0) {
        return ERR_OK;
    }
    return kmip_update(c, o, end_pending);
}

static bool take_half(void *arg, const struct ringkeep_object *found)
{
    struct kmip_object **halves = arg;
    return kmip_take(halves[halves[0]->uid[0] != '\0'], found);
}

static enum err store_values(struct publication *p)
{
    static const struct buf none;
    const struct kmip_call *c = p->call;
    const struct kmip_draft *d = p->draft[0];
    if (d->generated) {
        const struct buf *other = p->count == 2 ? &p->draft[1]->list : &none;
        return (enum err)ringkeep_generate(c->client, c->keyring, d->mechanism, d->list.data,
                                           d->list.size, other->data, other->size, true, take_half,
                                           p->made);
    }
    for (size_t i = 0; i < p->count; i++) {
        d = p->draft[i];
        TRY((enum err)ringkeep_import(c->client, c->keyring, d->list.data, d->list.size,
                                      d->material.data, d->material.size, true, kmip_take,
                                      p->made[i]));
    }
    return ERR_OK;
}

static enum err store_objects(struct publication *p)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct ttlv_writer *list = &p->draft[i]->object.list;
        kmip_object_drop(p->made[i]);
        TRY(list->error);
        TRY(buf_append(&p->made[i]->list.buf, buf_bytes(&list->buf), RINGKEEP_RECORD_MAX));
    }
    TRY(store_values(p));
    if (p->count == 2) {
        kmip_link(p->made[0], KMIP_TO_PUBLIC, p->made[1]->uid);
        kmip_link(p->made[1], KMIP_TO_PRIVATE, p->made[0]->uid);
    }
    for (size_t i = 0; i < p->count; i++) {
        if (p->in_turn) {
            kmip_set_number(&p->made[i]->list, ATTR_PENDING, true);
        }
        TRY(save_new(p->call, p->made[i]));
    }
    return ERR_OK;
}

/* A failure leaves the objects as they were, so that they can still be removed. */
static enum err load_objects(const struct publication *p)
{
    for (size_t i = 0; i < p->count; i++) {
        KMIP_OBJECT_SCOPED now = { 0 };
        TRY(kmip_load(p->call, p->made[i]->id, RINGKEEP_LINEARIZABLE, &now));
        kmip_object_drop(p->made[i]);
        *p->made[i] = now;
        now = (struct kmip_object){ 0 };
    }
    return ERR_OK;
}

/* The first name that moves decides a race. */
static enum err move_names(const struct publication *p)
{
    struct bytes rest = buf_bytes(&p->replaced->list.buf);
    for (char name[RINGKEEP_NAME_MAX + 1]; kmip_next_name(&rest, name);) {
        TRY(kmip_claim(p->call, name, p->made[0], p->replaced));
    }
    return ERR_OK;
}

static enum err mark_replaced(struct kmip_call *c, struct kmip_object *old)
{
    kmip_unset(&old->list, ATTR_NAME);
    kmip_link(old, KMIP_TO_REPLACEMENT, c->placeholder);
    return ERR_OK;
}

static bool has_names_of(const struct kmip_object *o, const struct kmip_object *other)
{
    struct bytes rest = buf_bytes(&other->list.buf);
    for (char name[RINGKEEP_NAME_MAX + 1]; kmip_next_name(&rest, name);) {
        if (!kmip_state_claims(buf_bytes(&o->list.buf), name)) {
            return false;
        }
    }
    return true;
}

static enum err retire_replaced(const struct publication *p)
{
    KMIP_OBJECT_SCOPED now = { 0 };
    struct kmip_call *c = p->call;
    TRY(kmip_load(c, p->replaced->id, RINGKEEP_LINEARIZABLE, &now));
    if (!p->resumed && !(has_names_of(&now, p->replaced) && has_names_of(p->replaced, &now))) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD,
                         "another request has just replaced or renamed the key: locate it again");
    }
    return kmip_update(c, &now, mark_replaced);
}

/* Stores or loads the objects. A replacement gets the guards that the old key has by now. */
static enum err obtain_objects(struct publication *p, uint32_t *guards)
{
    struct kmip_call *c = p->call;
    if (p->replaced != NULL) {
        TRY(kmip_guards_read(c, p->replaced, guards));
    }
    if (p->stored) {
        TRY(load_objects(p));
    } else {
        TRY(store_objects(p));
    }
    return kmip_guards_give(c, p->made[0], *guards);
}

static enum err build(void *arg)
{
    struct publication *p = arg;
    struct kmip_call *c = p->call;
    uint32_t guards = 0;
    TRY(obtain_objects(p, &guards));
    memcpy(c->placeholder, p->made[0]->uid, KMIP_UID);
    for (size_t i = 0; i < p->count; i++) {
        TRY(kmip_claim_all(c, p->made[i], p->replaced));
    }
    if (p->replaced != NULL) {
        const enum err e = move_names(p);
        /* the old key has just been protected */
        REQUIRE(e != ERR_KEY_PROTECTED || (guards & RESTRICTION_PROTECTED) != 0, ERR_CONFLICT);
        TRY(e);
    }
    for (size_t i = 0; i < p->count; i++) {
        TRY(kmip_settle(c, p->made[i]));
    }
    if (p->replaced != NULL) {
        TRY(retire_replaced(p));
    }
    kmip_label(c, p->made, p->count);
    return ERR_OK;
}

static enum err note_absent(void *arg, const struct keyring_visit *k)
{
    struct keyring_visit *absent = arg;
    if (absent->outage == ERR_OK) {
        *absent = *k;
    }
    return ERR_OK;
}

/* A group refuses names while a keyring is down, so an object that needs one is not even stored. */
static enum err check_nameable(const struct publication *p)
{
    struct keyring_visit absent = { .outage = ERR_OK };
    char name[KMIP_STATE_CLAIM];
    bool claims = false;
    for (size_t i = 0; i < p->count; i++) {
        const struct ttlv_writer *list = &p->draft[i]->object.list;
        struct bytes rest = buf_bytes(&list->buf);
        claims =
            claims || kmip_next_name(&rest, name) || kmip_value(list, ATTR_IMPORTED_ID).tag != 0;
    }
    if (claims) {
        TRY(client_each_keyring(p->call->client, p->call->keyring, KEYRINGS_ALL, note_absent,
                                &absent));
    }
    if (absent.outage == ERR_OK) {
        return ERR_OK;
    }
    client_text_set("giving an object a name needs every member of the group, and %s is "
                    "unavailable (%s); bring it back, or run 'ringkeep hagroup remove'",
                    absent.name, err_text(absent.outage));
    return ERR_UNREACHABLE;
}

static enum err store_pending(void *arg)
{
    struct publication *p = arg;
    uint32_t guards = 0;
    TRY(check_nameable(p));
    TRY(obtain_objects(p, &guards));
    p->protected_ahead = (guards & RESTRICTION_PROTECTED) != 0;
    return ERR_OK;
}

/* Removes the objects that were stored ahead of their names. No client has seen them. */
static enum err abandon(const struct publication *p, enum err failure)
{
    const struct record_store store = { p->call->client, p->call->keyring };
    const struct client_text text = client_text_save();
    for (size_t i = 0; i < p->count && p->made[i]->uid[0] != '\0'; i++) {
        if ((p->protected_ahead && kmip_guards_withdraw(p->call, p->made[i]) != ERR_OK) ||
            kmip_erase(p->call, p->made[i]) != ERR_OK ||
            named_discard(&store, bytes_of(p->made[i]->id, ID_SIZE)) != ERR_OK) {
            log_warn("kmip: a failed creation may have left object %s behind", p->made[i]->uid);
        }
    }
    client_text_restore(&text);
    return failure;
}

static enum err publish(struct publication *p)
{
    struct kmip_call *c = p->call;
    p->in_turn =
        !p->resumed && transaction_commits_in_turn(&(struct record_store){ c->client, c->keyring });
    if (!p->in_turn) {
        return kmip_transact(c, (struct transaction){ .build = build, .arg = p });
    }
    enum err e = kmip_transact(c, (struct transaction){ .build = store_pending, .arg = p });
    if (e != ERR_OK) { /* whatever it has stored is pending, so no client has it */
        return e == ERR_UNKNOWN_OUTCOME ? abandon(p, e) : e;
    }
    p->stored = true;
    e = kmip_transact(c, (struct transaction){ .build = build, .arg = p });
    return e != ERR_OK && e != ERR_UNKNOWN_OUTCOME ? abandon(p, e) : e;
}

enum err kmip_publish(struct kmip_call *c, struct kmip_draft *d, struct kmip_draft *public_key)
{
    struct publication p = {
        .call = c, .draft = { d, public_key }, .made = { &d->made }, .count = 1
    };
    if (public_key != NULL) {
        p.made[p.count++] = &public_key->made;
    }
    const enum err e = publish(&p);
    memcpy(c->current->uid, d->made.uid, KMIP_UID);
    for (size_t i = 0; i < p.count && (e == ERR_OK || e == ERR_UNKNOWN_OUTCOME); i++) {
        kmip_callers_note(c, p.made[i]);
    }
    return e;
}

enum err kmip_publish_replacement(struct kmip_call *c,
                                  struct kmip_draft *d,
                                  const struct kmip_object *old)
{
    struct publication p = {
        .call = c, .draft = { d }, .made = { &d->made }, .count = 1, .replaced = old
    };
    p.stored = p.resumed = d->made.revision != 0;
    TRY(publish(&p));
    kmip_callers_note(c, &d->made);
    return ERR_OK;
}
