/* SPDX-License-Identifier: Apache-2.0 */
/* Decides the states of KMIP objects, and the transitions between them. */
#include "gateway/kmip/state.h"

#include "proto/key/restriction.h"

#define REASON_MAX 4096u /* bytes; fits in a record with the largest attribute list */

enum { KEY_COMPROMISE = 2, CA_COMPROMISE };

static unsigned state_of(const struct kmip_object *o, uint64_t now_s)
{
    const enum kmip_stage stage = kmip_state_at(buf_bytes(&o->list.buf), now_s);
    if (stage != KMIP_COMPROMISED && o->below_encryption) {
        return KMIP_DEACTIVATED;
    }
    if (stage == KMIP_PRE_ACTIVE && o->revision == 0) {
        return KMIP_ACTIVE;
    }
    return stage;
}

void kmip_update_state(struct kmip_object *o, uint64_t now_s)
{
    kmip_set_number(&o->list, ATTR_STATE, state_of(o, now_s));
}

bool kmip_is_suspended(const struct kmip_object *o)
{
    return (o->guards & RESTRICTION_USE) != 0 && kmip_number(&o->list, ATTR_STATE) == KMIP_ACTIVE;
}

struct kmip_attribute kmip_suspended_state(void)
{
    static const uint8_t value[] = { 0, 0, 0, KMIP_DEACTIVATED };
    return kmip_attribute_make(ATTR_STATE, bytes_of(value, sizeof value));
}

enum err kmip_make_active(struct kmip_call *c, struct kmip_object *o)
{
    struct ttlv_writer *list = &o->list;
    if (kmip_is_suspended(o)) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "the object is %s, and becomes Active again when the KRCO runs 'ringkeep "
                         "key config' with --state enabled",
                         restriction_use_name(o->guards));
    }
    if (kmip_number(list, ATTR_STATE) != KMIP_PRE_ACTIVE) {
        return KMIP_FAIL(c, KMIP_DENIED, "only a Pre-Active object can be activated");
    }
    kmip_set_number(list, ATTR_ACTIVATION, c->now_s);
    return ERR_OK;
}

enum err kmip_make_revoked(struct kmip_call *c, struct kmip_object *o)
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

enum err kmip_find_changeable(struct kmip_call *c,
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

enum err kmip_may_destroy(struct kmip_call *c, const struct kmip_object *o)
{
    if (o->versioned) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "the key is now a version of a named key: trim or delete that key");
    }
    if (kmip_is_suspended(o)) {
        return KMIP_FAIL(c, KMIP_DENIED, "the object is %s, but was never revoked: revoke it first",
                         restriction_use_name(o->guards));
    }
    if (kmip_number(&o->list, ATTR_STATE) == KMIP_ACTIVE) {
        return KMIP_FAIL(c, KMIP_DENIED, "the object is Active: revoke it first");
    }
    return ERR_OK;
}
