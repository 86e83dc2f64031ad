/* SPDX-License-Identifier: Apache-2.0 */
/* Locate. It follows a name's claim, and asks the index for all other attributes. */
#include <stdlib.h>

#include "client/link/virtual.h"
#include "gateway/kmip/index.h"
#include "gateway/kmip/names.h"
#include "gateway/kmip/owners.h"
#include "gateway/kmip/state.h"

#define ONLINE 1u

struct match {
    uint64_t order;
    size_t uid_at;
};

struct search {
    struct ttlv_writer filters;
    struct buf found; /* of struct match */
    struct buf uids;  /* their identifiers, each with its NUL */
    /* Unless isolate_clients is stated, the search covers all objects, and this is the client. */
    const char *client;
    bool by_name;
    bool omitted;       /* it matched another's object */
    bool may_be_shared; /* the client may rely on that object */
};

static void search_drop(struct search *s)
{
    ttlv_drop(&s->filters);
    buf_drop(&s->found);
    buf_drop(&s->uids);
}

/* Two instances of a date select the range between them. */
static bool in_range(struct bytes filters, const struct kmip_attribute *has)
{
    const int64_t date = (int64_t)ttlv_number(has->value);
    bool from = false, until = false;
    for (struct kmip_attribute a; kmip_attribute_next(&filters, &a);) {
        if (bytes_equal(a.name, has->name)) {
            from = from || (int64_t)ttlv_number(a.value) <= date;
            until = until || (int64_t)ttlv_number(a.value) >= date;
        }
    }
    return from && until;
}

/* A mask or a structure matches if it has the bits or fields that are wanted. */
static bool value_matches(struct bytes filters,
                          struct ttlv wanted,
                          const struct kmip_attribute *has)
{
    if (wanted.type != has->value.type) {
        return false;
    }
    if (has->kind == ATTR_USAGE) {
        return (ttlv_number(wanted) & ~ttlv_number(has->value)) == 0;
    }
    if (wanted.type != TTLV_STRUCTURE) {
        if (wanted.type == TTLV_DATE) {
            return in_range(filters, has);
        }
        return bytes_equal(wanted.value, has->value.value);
    }
    for (struct ttlv t; ttlv_next(&wanted.value, &t);) {
        const struct ttlv own = ttlv_find(has->value, t.tag);
        const bool minimum = has->kind == ATTR_LIMITS && t.type == TTLV_LONG;
        if (minimum ? ttlv_number(own) < ttlv_number(t) : !bytes_equal(t.value, own.value)) {
            return false;
        }
    }
    return true;
}

static enum err keep_if_matching(void *arg, const struct kmip_object *o, uint64_t order)
{
    struct search *s = arg;
    const struct match m = { order, s->uids.size };
    struct bytes filters = buf_bytes(&s->filters.buf);
    bool matches = !o->below_decryption;
    for (struct kmip_attribute wanted; matches && kmip_attribute_next(&filters, &wanted);) {
        struct bytes rest = buf_bytes(&o->list.buf);
        /* It still matches Active too, since a client that finds no key creates a new one. */
        matches = wanted.kind == ATTR_STATE && kmip_is_suspended(o) &&
                  bytes_equal(wanted.value.value, kmip_suspended_state().value.value);
        for (struct kmip_attribute has; !matches && kmip_attribute_next(&rest, &has);) {
            matches = bytes_equal(has.name, wanted.name) &&
                      value_matches(buf_bytes(&s->filters.buf), wanted.value, &has);
        }
    }
    if (!matches) {
        return ERR_OK;
    }
    if (s->client != NULL && !kmip_is_user(o, s->client)) {
        s->omitted = true;
        s->may_be_shared = s->may_be_shared || s->by_name || !kmip_is_user(o, KMIP_NEVER_SHARED);
        return ERR_OK;
    }
    TRY(buf_append(&s->uids, bytes_of(o->uid, strlen(o->uid) + 1), LIMIT_KMIP_INDEX));
    return buf_append(&s->found, bytes_of(&m, sizeof m), LIMIT_KMIP_INDEX);
}

/* An object that has yet to claim its names may lose them, and is then destroyed. */
static enum err keep_if_settled(void *arg, const struct kmip_object *o, uint64_t order)
{
    if (kmip_value(&o->list, ATTR_PENDING).tag != 0) {
        return ERR_OK;
    }
    return keep_if_matching(arg, o, order);
}

static enum err search_name(struct kmip_call *c, const char *name, struct search *s)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    /* In an HA group nothing has caught up yet, and another gateway may just have moved the name.
     */
    const unsigned flags = client_is_virtual(c->client, c->keyring) ? RECORD_CONFIRM : 0;
    enum err e = kmip_by_name(c, name, false, flags, &o);
    if (e == ERR_OK) {
        TRY(keep_if_matching(s, &o, 1));
    } else if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (s->found.size > 0 && kmip_number(&o.list, ATTR_TYPE) != KMIP_PRIVATE) {
        return ERR_OK;
    }
    e = kmip_by_name(c, name, true, 0, &o);
    if (e == ERR_OK) {
        return keep_if_matching(s, &o, 0);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static enum err search_owned(struct kmip_call *c, const char *owner, struct search *s)
{
    char name[RINGKEEP_NAME_MAX + 1];
    if (c->config->isolation_stated == 0) {
        s->client = owner;
    } else if (c->config->isolate_clients) {
        kmip_set(&s->filters, ATTR_OWNER, bytes_of_text(owner));
    }
    TRY(s->filters.error);
    struct bytes rest = buf_bytes(&s->filters.buf);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (kmip_unique_name(&a, name)) {
            s->by_name = true;
            return search_name(c, name, s);
        }
    }
    return kmip_index_each(c, buf_bytes(&s->filters.buf), keep_if_settled, s);
}

/* Clients that may have shared an earlier object may also count on each other's new ones. */
static enum err note_if_shareable(void *arg, const struct kmip_object *o, uint64_t order)
{
    struct search *s = arg;
    (void)order;
    s->may_be_shared = s->may_be_shared || !kmip_is_user(o, KMIP_NEVER_SHARED);
    return ERR_OK;
}

/* A renewal may have given a subject to a certificate that had none. */
static enum err check_earlier_certificate(struct kmip_call *c, struct search *s)
{
    if (c->key_owner[0] == '\0' || strcmp(c->key_owner, c->owner) == 0) {
        return ERR_OK;
    }
    TRY(search_owned(c, c->key_owner, s));
    if (s->found.size == 0) {
        return ERR_OK;
    }
    return KMIP_FAIL(c, KMIP_DENIED,
                     "a matching object belongs to this client's earlier certificate, which had no "
                     "subject: run 'ringkeep-gateway kmip-assign %s --owner NEW.crt'",
                     c->key_owner);
}

/* A client that finds nothing creates a new key. An empty result therefore needs a majority, and
 * must not hide an object that has yet to be assigned to its client. No result may omit an object
 * that the clients shared, unless the administrator has chosen so. */
static enum err search(struct kmip_call *c, struct search *s)
{
    /* The wait for an HA group's majority cannot be shortened, so a name is first tried without. */
    const bool skips =
        client_is_virtual(c->client, c->keyring) && kmip_value(&s->filters, ATTR_NAME).tag != 0;
    const bool current = !skips && kmip_catch_up(c, false) == ERR_OK;
    TRY(search_owned(c, c->owner, s));
    if (s->found.size == 0 && !current) {
        TRY(kmip_check_majority(c));
        TRY(kmip_catch_up(c, true));
        TRY(search_owned(c, c->owner, s));
    }
    if (s->found.size == 0) {
        TRY(kmip_owners_check_renewal(c));
    }
    if (s->found.size == 0 && s->omitted && !s->may_be_shared) {
        TRY(kmip_index_each(c, bytes_of(NULL, 0), note_if_shareable, s));
    }
    if (s->may_be_shared) {
        return KMIP_FAIL(c, KMIP_DENIED,
                         "a matching object is not this client's: set isolate_clients in the "
                         "gateway's [kmip] section, to no if clients share keys, or else to yes");
    }
    if (s->found.size == 0 && c->config->isolate_clients && (s->client == NULL || s->omitted)) {
        TRY(check_earlier_certificate(c, s));
    }
    if (s->found.size > 0 || !c->config->isolate_clients || s->client != NULL) {
        return ERR_OK;
    }
    TRY(search_owned(c, "", s));
    if (s->found.size == 0) {
        return ERR_OK;
    }
    return KMIP_FAIL(c, KMIP_DENIED,
                     "%s, and a matching object has no owner: run ringkeep-gateway kmip-assign",
                     kmip_isolation(c));
}

/* Some clients put the attributes in a template, which the standard does not provide for. */
static enum err take_filters(struct kmip_call *c, struct ttlv_writer *filters)
{
    struct bytes rest = c->in.value;
    if (rest.size > LIMIT_KMIP_FILTERS) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the search attributes exceed %u bytes",
                         LIMIT_KMIP_FILTERS);
    }
    for (struct ttlv t; ttlv_next(&rest, &t);) {
        const struct ttlv inner = t.tag == TAG_TEMPLATE ? t : (struct ttlv){ 0 };
        TRY(kmip_only(c, inner, (const uint32_t[]){ TAG_ATTRIBUTE, 0 }));
        TRY(buf_append(&filters->buf, inner.value, LIMIT_KMIP_FILTERS));
        if (t.tag == TAG_ATTRIBUTE) {
            ttlv_copy(filters, t);
        }
    }
    if (kmip_value(filters, ATTR_DIGEST).tag == 0) {
        return ERR_OK;
    }
    return KMIP_FAIL(c, KMIP_NO_FEATURE, "Locate cannot search by Digest");
}

static int newest_first(const void *a, const void *b)
{
    const struct match *x = a, *y = b;
    return (x->order < y->order) - (x->order > y->order);
}

enum err kmip_locate(struct kmip_call *c)
{
    __attribute__((cleanup(search_drop))) struct search s = { 0 };
    const uint64_t storage = ttlv_number_in(c->in, TAG_STORAGE_MASK),
                   max_items = ttlv_number_in(c->in, TAG_MAXIMUM_ITEMS);
    size_t count = 0;
    TRY(take_filters(c, &s.filters));
    if (storage == 0 || (storage & ONLINE) != 0) {
        TRY(search(c, &s));
    }
    struct match *found = (void *)s.found.data;
    const size_t total = s.found.size / sizeof *found;
    if (total > 1) {
        qsort(found, total, sizeof *found, newest_first);
    }
    if (c->minor >= 3) {
        ttlv_put_number(&c->out, TAG_LOCATED_ITEMS, total);
    }
    for (size_t i = ttlv_number_in(c->in, TAG_OFFSET_ITEMS);
         i < total && (max_items == 0 || count < max_items); i++, count++) {
        const char *uid = (const char *)s.uids.data + found[i].uid_at;
        kmip_reserve(&c->out, TTLV_HEAD + KMIP_UID);
        ttlv_put_text(&c->out, TAG_ID, uid);
        memcpy(c->placeholder, uid, strlen(uid) + 1);
    }
    if (count != 1) {
        c->placeholder[0] = '\0';
    }
    memcpy(c->current->uid, c->placeholder, KMIP_UID);
    return ERR_OK;
}
