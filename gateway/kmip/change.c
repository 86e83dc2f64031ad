/* SPDX-License-Identifier: Apache-2.0 */
/* Activate, Revoke, Destroy, and the operations that change attributes. */
#include "gateway/kmip/revoked.h"
#include "gateway/kmip/names.h"
#include "gateway/kmip/publish.h"
#include "gateway/kmip/state.h"
#include "gateway/kmip/unreadable.h"
#include "proto/key/pkcs11_numbers.h"

static enum err load_own(struct kmip_call *c, struct kmip_object *o)
{
    TRY(kmip_target(c, RINGKEEP_LINEARIZABLE, o));
    TRY(kmip_check_owner(c, o));
    if (o->revision == 0) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "the key was not created through KMIP: manage it with ringkeep key");
    }
    buf_clear(&c->out.buf); /* of an earlier attempt */
    ttlv_put_text(&c->out, TAG_ID, o->uid);
    return ERR_OK;
}

static enum err change(struct kmip_call *c, kmip_edit *edit)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(load_own(c, &o));
    return kmip_update(c, &o, edit);
}

struct renaming {
    struct kmip_call *call;
    kmip_edit *edit;
};

static enum err change_name(void *arg)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    KMIP_OBJECT_SCOPED before = { 0 };
    const struct renaming *r = arg;
    struct kmip_call *c = r->call;
    TRY(load_own(c, &o));
    bytes_copy(before.id, bytes_of(o.id, ID_SIZE));
    TRY(buf_append(&before.list.buf, buf_bytes(&o.list.buf), LIMIT_KMIP_RESPONSE));
    TRY(kmip_update(c, &o, r->edit));
    kmip_release(c, &before, buf_bytes(&o.list.buf));
    if (o.class == CKO_SECRET_KEY && kmip_native(&o, CKA_LABEL).size == 0 &&
        kmip_unreadable_check_rules(c, &o) == ERR_OK) {
        kmip_label(c, (struct kmip_object *[]){ &o }, 1);
    }
    return ERR_OK;
}

static enum err enforce(struct kmip_call *c, const uint8_t id[ID_SIZE])
{
    const enum err e = kmip_revoked_enforce(c, id);
    if (e == ERR_KEY_PROTECTED) { /* an LCO cannot restrict it for good */
        return KMIP_FAIL(c, KMIP_GENERAL_FAILURE,
                         "the key is revoked, but other protocols can still use it; the KRCO must "
                         "run 'ringkeep key config' with --enforce");
    }
    if (e != ERR_OK) {
        return KMIP_FAIL(
            c, KMIP_GENERAL_FAILURE,
            "the key is revoked, but other protocols can still use it; repeat the request: %s %s",
            err_text(e), ringkeep_last_text());
    }
    return ERR_OK;
}

static enum err change_deactivation(struct kmip_call *c, kmip_edit *edit)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(load_own(c, &o));
    TRY(kmip_update(c, &o, edit));
    return enforce(c, o.id);
}

static enum err change_attribute(struct kmip_call *c, struct ttlv given, kmip_edit *edit)
{
    struct renaming r = { c, edit };
    if (kmip_attribute_of(given).kind == ATTR_DEACTIVATION) {
        return change_deactivation(c, edit);
    }
    if (kmip_attribute_of(given).kind != ATTR_NAME) {
        return change(c, edit);
    }
    return kmip_transact(c, (struct transaction){ .build = change_name, .arg = &r });
}

/* Claims a new Name in the transaction of the edit that shows it. That also ends a reservation
 * which an interrupted rename of an earlier release has left. */
static enum err reserve(struct kmip_call *c, struct kmip_object *o, const struct kmip_attribute *a)
{
    char name[RINGKEEP_NAME_MAX + 1];
    if (!kmip_unique_name(a, name)) {
        return ERR_OK;
    }
    kmip_unset(&o->list, ATTR_NEXT_NAME);
    return kmip_claim(c, name, o, o);
}

static void answer(struct kmip_call *c, const struct kmip_object *o, const struct kmip_attribute *a)
{
    buf_clear(&c->out.buf);
    ttlv_put_text(&c->out, TAG_ID, o->uid);
    kmip_attribute_put(&c->out, a);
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

static enum err modify(struct kmip_call *c, struct kmip_object *o)
{
    struct ttlv_writer *list = &o->list;
    const struct kmip_attribute a = kmip_attribute_of(ttlv_find(c->in, TAG_ATTRIBUTE));
    struct kmip_attribute old;
    TRY(kmip_attribute_check(c, &a, KMIP_CHANGEABLE));
    TRY(kmip_find_changeable(c, list, &a, &old));
    TRY(reserve(c, o, &a));
    kmip_attribute_remove(list, &a);
    kmip_attribute_put(list, &a);
    answer(c, o, &a);
    REQUIRE(list->buf.size <= LIMIT_KMIP_VALUE, ERR_TOO_LARGE);
    return ERR_OK;
}

static enum err remove_one(struct kmip_call *c, struct kmip_object *o)
{
    struct ttlv_writer *list = &o->list;
    const struct kmip_attribute a = kmip_attribute_of(c->in);
    struct kmip_attribute old;
    TRY(kmip_find_changeable(c, list, &a, &old));
    answer(c, o, &old);
    kmip_attribute_remove(list, &a);
    return ERR_OK;
}

enum err kmip_activate(struct kmip_call *c)
{
    return change(c, kmip_make_active);
}

enum err kmip_revoke(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(load_own(c, &o));
    TRY(kmip_update(c, &o, kmip_make_revoked));
    (void)kmip_mark_revocation(c, &o); /* the revocation itself is in force */
    return enforce(c, o.id);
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
    enum err e = ERR_CONFLICT;
    for (unsigned i = 0; i < LIMIT_KMIP_ATTEMPTS && e == ERR_CONFLICT; i++) {
        TRY(load_own(c, &o));
        TRY(kmip_may_destroy(c, &o));
        e = kmip_destroy_object(c, &o);
    }
    return e;
}
