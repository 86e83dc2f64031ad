/* SPDX-License-Identifier: Apache-2.0 */
/* Get, Check, GetAttributes and GetAttributeList. */
#include "base/crypt/digest.h"
#include "client/link/internal.h"
#include "client/link/virtual.h"
#include "client/use_notes.h"
#include "gateway/kmip/material.h"
#include "gateway/kmip/state.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"

static enum err mark_served(struct kmip_call *c, struct kmip_object *o)
{
    (void)c;
    kmip_set_number(&o->list, ATTR_FRESH, false);
    return ERR_OK;
}

/* Clears Fresh if it can: a client must get its key even if nothing can be written. Last Change
 * Date stays, or reading a copy would make it outrank a change of the original. */
static void clear_fresh(struct kmip_call *c, struct kmip_object *o)
{
    const uint64_t now_s = c->now_s;
    if (kmip_number(&o->list, ATTR_FRESH) != 0 &&
        ringkeep_login_role(c->client, c->keyring) != RINGKEEP_ROLE_CU &&
        !client_is_virtual(c->client, c->keyring) && kmip_catch_up(c, false) == ERR_OK) {
        c->now_s = kmip_number(&o->list, ATTR_CHANGED);
        (void)!kmip_update(c, o, mark_served);
        c->now_s = now_s;
    }
}

/* No member sees a Get that fails here. */
static enum err check_get(struct kmip_call *c, const struct kmip_object *o)
{
    const enum err e = kmip_check_readable(c, o);
    if (e != ERR_OK && (o->below_decryption || (o->guards & RESTRICTION_DISABLED) != 0)) {
        use_notes_send(c->client, c->keyring, o->id, USE_NOTE_REFUSED);
    }
    return e;
}

enum err kmip_get(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(kmip_target(c, 0, &o));
    TRY(check_get(c, &o));
    const uint64_t type = kmip_number(&o.list, ATTR_TYPE);
    ttlv_put_number(&c->out, TAG_OBJECT_TYPE, type);
    ttlv_put_text(&c->out, TAG_ID, o.uid);
    const size_t begin = ttlv_begin(&c->out, kmip_tag_of_type(type));
    TRY(kmip_fields(c, &o, ttlv_number_in(c->in, TAG_KEY_FORMAT), &c->out));
    ttlv_end(&c->out, begin);
    clear_fresh(c, &o);
    if (o.revision == 0 && type == KMIP_SYMMETRIC) { /* it has no record that could show this */
        use_notes_send(c->client, c->keyring, o.id, USE_NOTE_FETCHED);
    }
    return ERR_OK;
}

enum err kmip_check(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(kmip_target(c, 0, &o));
    const struct ttlv limits = kmip_value(&o.list, ATTR_LIMITS);
    if ((ttlv_number_in(c->in, TAG_USAGE_MASK) & ~kmip_number(&o.list, ATTR_USAGE)) != 0 ||
        ttlv_number_in(c->in, TAG_LEASE_TIME) > kmip_number(&o.list, ATTR_LEASE) ||
        (limits.tag != 0 &&
         ttlv_number_in(c->in, TAG_LIMIT_COUNT) > ttlv_number_in(limits, TAG_LIMIT_COUNT))) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "the use exceeds the object's usage mask, Usage Limits or Lease Time");
    }
    ttlv_put_text(&c->out, TAG_ID, o.uid);
    return ERR_OK;
}

/* -- attributes ---------------------------------------------------------------------------- */

static bool has_name(struct bytes fields, struct bytes name)
{
    for (struct ttlv t; ttlv_next(&fields, &t);) {
        if (t.tag == TAG_ATTRIBUTE_NAME && bytes_equal(t.value, name)) {
            return true;
        }
    }
    return false;
}

/* Only what Get returns has a Digest, because the hash of a long HMAC key is equivalent to it. */
static enum err add_digest(struct kmip_call *c, struct kmip_object *o, bool with_value)
{
    TTLV_SCOPED fields = { 0 };
    TTLV_SCOPED digest = { 0 };
    uint8_t hash[DIGEST_SIZE];
    if ((o->guards & RESTRICTION_DISABLED) != 0 && o->class != CKO_PUBLIC_KEY) {
        return ERR_OK;
    }
    const enum err e = kmip_check_readable(c, o);
    if (e != ERR_OK) {
        if (e == ERR_REFUSED) {
            return ERR_OK;
        }
        return e;
    }
    if (with_value) {
        TRY(kmip_fields(c, o, 0, &fields));
        const struct ttlv material = kmip_material(buf_bytes(&fields.buf));
        const size_t head = material.type == TTLV_STRUCTURE ? TTLV_HEAD : 0;
        const struct bytes input = bytes_of(material.value.data - head, material.value.size + head);
        const uint64_t format = kmip_format(buf_bytes(&fields.buf));
        digest_sha256(&input, 1, hash);
        ttlv_put_number(&digest, TAG_HASH, KMIP_SHA256);
        ttlv_put(&digest, TAG_DIGEST_VALUE, TTLV_BYTES, bytes_of(hash, sizeof hash));
        if (c->minor >= 1) {
            ttlv_put_number(&digest, TAG_KEY_FORMAT,
                            format == 0 || format == KMIP_TRANSPARENT ? KMIP_RAW : format);
        }
    }
    kmip_set_fields(&o->list, ATTR_DIGEST, &digest);
    return o->list.error;
}

static bool is_listed(const struct kmip_call *c, const struct kmip_attribute *a)
{
    return (a->rules & KMIP_INTERNAL) != KMIP_INTERNAL &&
           (c->minor >= 4 || (a->rules & KMIP_RECENT) != KMIP_RECENT);
}

/* Moves every instance of an attribute to the response. */
static void move_instances(struct kmip_call *c, struct kmip_object *o, struct bytes name)
{
    struct bytes rest = buf_bytes(&o->list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (bytes_equal(a.name, name)) {
            kmip_attribute_put(&c->out, &a);
            kmip_attribute_remove(&o->list, &a);
            rest = buf_bytes(&o->list.buf);
        }
    }
}

enum err kmip_get_attributes(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    const bool all = ttlv_find(c->in, TAG_ATTRIBUTE_NAME).tag == 0,
               complete = c->config->all_attributes;
    REQUIRE(c->in.value.size <= LIMIT_KMIP_VALUE, ERR_TOO_LARGE);
    TRY(kmip_target(c, 0, &o));
    if (all ? complete : has_name(c->in.value, bytes_of_text("Digest"))) {
        TRY(add_digest(c, &o, true));
    }
    if (kmip_is_suspended(&o)) {
        kmip_set(&o.list, ATTR_STATE, kmip_suspended_state().value.value);
        TRY(o.list.error);
    }
    ttlv_put_text(&c->out, TAG_ID, o.uid);
    struct bytes rest = buf_bytes(&o.list.buf);
    for (struct kmip_attribute a; all && kmip_attribute_next(&rest, &a);) {
        if (complete ? is_listed(c, &a) : (a.rules & KMIP_BY_NAME) == 0) {
            kmip_attribute_put(&c->out, &a);
        }
    }
    for (struct ttlv t; ttlv_next(&c->in.value, &t);) {
        if (t.tag == TAG_ATTRIBUTE_NAME) {
            move_instances(c, &o, t.value);
        }
    }
    return ERR_OK;
}

enum err kmip_list_attributes(struct kmip_call *c)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TRY(kmip_target(c, 0, &o));
    TRY(add_digest(c, &o, false));
    ttlv_put_text(&c->out, TAG_ID, o.uid);
    struct bytes rest = buf_bytes(&o.list.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (is_listed(c, &a) && !has_name(buf_bytes(&c->out.buf), a.name)) {
            ttlv_put(&c->out, TAG_ATTRIBUTE_NAME, TTLV_TEXT, a.name);
        }
    }
    return ERR_OK;
}
