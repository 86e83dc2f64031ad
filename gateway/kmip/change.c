/* SPDX-License-Identifier: Apache-2.0 */
/* Activate, Revoke, Destroy, and the operations that change attributes. */
#include "gateway/kmip/create.h"
#include "gateway/kmip/unreadable.h"
#include "proto/key/pkcs11_numbers.h"

#define REASON_MAX 4096u /* bytes; fits in a record with the largest attribute list */

enum { KEY_COMPROMISE = 2, CA_COMPROMISE };

static enum err load_own(struct kmip_call *c, struct kmip_object *o)
{
    TRY(kmip_target(c, RINGKEEP_LINEARIZABLE, o));
    if (o->revision == 0) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "the key was not created through KMIP: manage it with ringkeep key");
    }
    ttlv_put_text(&c->out, TAG_ID, o->uid);
    return ERR_OK;
}

static enum err change(struct kmip_call *c, kmip_edit *edit)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(load_own(c, &o));
    return kmip_update(c, &o, edit);
}

static enum err change_attribute(struct kmip_call *c, struct ttlv given, kmip_edit *edit)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TTLV_SCOPED before = { 0 };
    if (kmip_attribute_of(given).kind != ATTR_NAME) {
        return change(c, edit);
    }
    TRY(load_own(c, &o));
    TRY(buf_append(&before.buf, buf_bytes(&o.list.buf), LIMIT_KMIP_RESPONSE));
    TRY(kmip_update(c, &o, edit));
    kmip_release(c, &before);
    if (o.class == CKO_SECRET_KEY && kmip_native(&o, CKA_LABEL).size == 0 &&
        kmip_unreadable_check_rules(c, &o) == ERR_OK) {
        kmip_label(c, (struct kmip_object *[]){ &o }, 1);
    }
    return ERR_OK;
}

/* Claims a new Name before the edit that shows it. A claim needs support in the saved attributes,
 * so the name is first saved in an internal one. */
static enum err reserve(struct kmip_call *c, struct kmip_object *o, const struct kmip_attribute *a)
{
    char name[RINGKEEP_NAME_MAX + 1];
    if (!kmip_unique_name(a, name)) {
        return ERR_OK;
    }
    TRY(kmip_check_name(c, name, o));
    kmip_set(&o->list, ATTR_NEXT_NAME, a->value.value);
    TRY(o->list.buf.size > LIMIT_KMIP_VALUE ? ERR_TOO_LARGE : kmip_save(c, o));
    kmip_unset(&o->list, ATTR_NEXT_NAME);
    return kmip_claim(c, name, o, o);
}

static void answer(struct kmip_call *c, const struct kmip_object *o, const struct kmip_attribute *a)
{
    buf_clear(&c->out.buf);
    ttlv_put_text(&c->out, TAG_ID, o->uid);
    kmip_attribute_put(&c->out, a);
}

static enum err activate(struct kmip_call *c, struct kmip_object *o)
{
    struct ttlv_writer *list = &o->list;
    if (kmip_number(list, ATTR_STATE) != KMIP_PRE_ACTIVE) {
        return KMIP_FAIL(c, KMIP_DENIED, "only a Pre-Active object can be activated");
    }
    kmip_set_number(list, ATTR_ACTIVATION, c->now_s);
    return ERR_OK;
}

static enum err revoke_object(struct kmip_call *c, struct kmip_object *o)
{
    struct ttlv_writer *list = &o->list;
    const struct ttlv reason = ttlv_find(c->in, TAG_REVOCATION_REASON);
    const uint64_t code = ttlv_number_in(reason, TAG_REVOCATION_CODE);
    const uint64_t since_s = ttlv_number_in(c->in, TAG_COMPROMISE_OCCURRENCE);
    if (code == 0 || reason.value.size > REASON_MAX) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the Revocation Reason is missing or too long");
    }
    if (kmip_number(list, ATTR_STATE) == KMIP_COMPROMISED) {
        return ERR_OK; /* keep the first compromise report */
    }
    if (code == KEY_COMPROMISE || code == CA_COMPROMISE) {
        kmip_set_number(list, ATTR_COMPROMISE, c->now_s);
        kmip_set_number(list, ATTR_OCCURRENCE,
                        since_s != 0 ? since_s : kmip_number(list, ATTR_CREATED));
    } else if (!kmip_passed(list, ATTR_DEACTIVATION, c->now_s)) {
        kmip_set_number(list, ATTR_DEACTIVATION, c->now_s);
    }
    kmip_set(list, ATTR_REVOCATION, reason.value);
    return ERR_OK;
}

static enum err add(struct kmip_call *c, struct kmip_object *o)
{
    struct ttlv_writer *list = &o->list;
    struct kmip_attribute a = kmip_attribute_of(ttlv_find(c->in, TAG_ATTRIBUTE));
    TRY(kmip_attribute_check(c, &a, KMIP_CHANGEABLE));
    if (a.kind == ATTR_NAME && kmip_contains(list, &a)) {
        return KMIP_FAIL(c, KMIP_ILLEGAL_OPERATION, "the object already has this Name");
    }
    TRY(reserve(c, o, &a));
    TRY(kmip_attribute_add(c, list, &a));
    answer(c, o, &a);
    return ERR_OK;
}

/* Finds an attribute that may be changed. A past date may not, since that could reverse a state. */
static enum err find_changeable(struct kmip_call *c,
                                const struct ttlv_writer *list,
                                const struct kmip_attribute *a,
                                struct kmip_attribute *old)
{
    for (struct bytes rest = buf_bytes(&list->buf); kmip_attribute_next(&rest, old);) {
        if (old->index != a->index || !bytes_equal(old->name, a->name)) {
            continue;
        }
        if (old->kind != ATTR_CUSTOM && old->value.type == TTLV_DATE &&
            kmip_passed(list, old->kind, c->now_s)) {
            return KMIP_FAIL(c, KMIP_DENIED, "a date that has passed cannot be changed");
        }
        return kmip_attribute_check(c, old, KMIP_CHANGEABLE);
    }
    return KMIP_FAIL(c, KMIP_NOT_FOUND, "the object has no such attribute");
}

static enum err modify(struct kmip_call *c, struct kmip_object *o)
{
    struct ttlv_writer *list = &o->list;
    const struct kmip_attribute a = kmip_attribute_of(ttlv_find(c->in, TAG_ATTRIBUTE));
    struct kmip_attribute old;
    TRY(kmip_attribute_check(c, &a, KMIP_CHANGEABLE));
    TRY(find_changeable(c, list, &a, &old));
    TRY(reserve(c, o, &a));
    kmip_attribute_remove(list, &a);
    kmip_attribute_put(list, &a);
    answer(c, o, &a);
    return list->buf.size > LIMIT_KMIP_VALUE ? ERR_TOO_LARGE : ERR_OK;
}

static enum err remove_one(struct kmip_call *c, struct kmip_object *o)
{
    struct ttlv_writer *list = &o->list;
    const struct kmip_attribute a = kmip_attribute_of(c->in);
    struct kmip_attribute old;
    TRY(find_changeable(c, list, &a, &old));
    answer(c, o, &old);
    kmip_attribute_remove(list, &a);
    return ERR_OK;
}

enum err kmip_activate(struct kmip_call *c)
{
    return change(c, activate);
}

enum err kmip_revoke(struct kmip_call *c)
{
    return change(c, revoke_object);
}

enum err kmip_add_attribute(struct kmip_call *c)
{
    return change_attribute(c, ttlv_find(c->in, TAG_ATTRIBUTE), add);
}

enum err kmip_modify_attribute(struct kmip_call *c)
{
    return change_attribute(c, ttlv_find(c->in, TAG_ATTRIBUTE), modify);
}

enum err kmip_delete_attribute(struct kmip_call *c)
{
    return change_attribute(c, c->in, remove_one);
}

enum err kmip_destroy(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(load_own(c, &o));
    if (o.versioned) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "the key is now a version of a named key: trim or delete that key");
    }
    if (kmip_number(&o.list, ATTR_STATE) == KMIP_ACTIVE) {
        return KMIP_FAIL(c, KMIP_DENIED, "the object is Active: revoke it first");
    }
    return kmip_erase(c, &o);
}
