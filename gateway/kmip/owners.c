/* SPDX-License-Identifier: Apache-2.0 */
/* An object's owners are sealed in its record. The search index knows them only as a tag. */
#include "gateway/kmip/owners.h"

#include <stdlib.h>

#include "base/crypt/digest.h"
#include "client/named/scan.h"
#include "gateway/kmip/index.h"

#define LOOKUPS 512u /* for more objects, a listing tells sooner which of them exist */

/* -- an owner's objects -- */

static bool can_be_described(const struct ringkeep_object *o)
{
    struct stored_name n;
    (void)stored_kind_of(o->object_id, bytes_of(o->attributes, o->attributes_size), &n);
    return o->is_private && n.space.size == 0;
}

static enum err take_state(void *arg,
                           const struct ringkeep_record *r,
                           enum err e,
                           struct bytes value)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    struct kmip_owned *owned = arg;
    uint8_t id[ID_SIZE];
    if (hex_to(r->name, id, ID_SIZE) != ERR_OK) {
        return ERR_OK;
    }
    TRY(e);
    const struct bytes list = kmip_state_attributes(value);
    REQUIRE(list.size > 0, ERR_VERSION);
    TRY(buf_append(&o.list.buf, list, RINGKEEP_RECORD_MAX));
    if (kmip_value(&o.list, ATTR_OWNER).tag == 0) {
        kmip_set(&o.list, ATTR_OWNER, bytes_of_text(""));
    }
    TRY(o.list.error);
    if (!kmip_is_user(&o, owned->owner)) {
        return ERR_OK;
    }
    return buf_append(&owned->ids, bytes_of(id, ID_SIZE), LIMIT_KMIP_INDEX);
}

struct presence {
    struct bytes ids; /* sorted */
    bool *exists;
};

static bool take_present(void *arg, const struct ringkeep_object *o)
{
    const struct presence *p = arg;
    const uint8_t *id =
        bsearch(o->object_id, p->ids.data, p->ids.size / ID_SIZE, ID_SIZE, id_order);
    if (id != NULL && can_be_described(o)) {
        p->exists[(size_t)(id - p->ids.data) / ID_SIZE] = true;
    }
    return true;
}

static enum err find_present(const struct record_store *s, struct presence *p)
{
    if (p->ids.size / ID_SIZE > LOOKUPS) {
        return record_list_objects(s, true, take_present, p);
    }
    for (size_t at = 0; at < p->ids.size; at += ID_SIZE) {
        TRY((enum err)ringkeep_find_object(s->client, s->keyring_id, p->ids.data + at, take_present,
                                           p));
    }
    return ERR_OK;
}

/* A record may outlast its object. */
static enum err drop_destroyed(const struct record_store *s, struct buf *ids)
{
    const size_t count = ids->size / ID_SIZE;
    struct presence p = { buf_bytes(ids), calloc(count, sizeof(bool)) };
    REQUIRE(p.exists != NULL, ERR_NOMEM);
    qsort(ids->data, count, ID_SIZE, id_order);
    const enum err e = find_present(s, &p);
    ids->size = 0;
    for (size_t i = 0; i < count; i++) {
        if (p.exists[i]) {
            memmove(ids->data + ids->size, ids->data + i * ID_SIZE, ID_SIZE);
            ids->size += ID_SIZE;
        }
    }
    free(p.exists);
    return e;
}

enum err kmip_owners_find(struct kmip_call *c, struct kmip_owned *owned, size_t count)
{
    const struct record_store s = { c->client, c->keyring };
    for (size_t i = 0; i < count; i++) {
        const struct record_scan scan = { .space = stored_row(STORED_KMIP_STATE)->space,
                                          .owner = owned[i].owner,
                                          .flags = RINGKEEP_LINEARIZABLE,
                                          .cb = take_state,
                                          .arg = &owned[i] };
        TRY(record_scan(&s, &scan));
        if (owned[i].ids.size > 0) {
            TRY(drop_destroyed(&s, &owned[i].ids));
        }
    }
    REQUIRE(ringkeep_logged_in(c->client, c->keyring), ERR_LOGIN_REQUIRED);
    return ERR_OK;
}

/* -- certificates without a subject -- */

struct renewal {
    const char *client;
    char earlier[RINGKEEP_NAME_MAX + 1]; /* another owner without a subject */
    bool several;
};

static bool is_public_key(const char *owner)
{
    uint8_t hash[DIGEST_SIZE];
    return hex_to(owner, hash, sizeof hash) == ERR_OK;
}

/* Ends the search with ERR_EXISTS at the client's first object. */
static enum err take_owner(void *arg, const struct kmip_object *o, uint64_t order)
{
    struct renewal *r = arg;
    char owner[RINGKEEP_NAME_MAX + 1];
    (void)order;
    REQUIRE(!kmip_is_user(o, r->client), ERR_EXISTS);
    if (kmip_text(kmip_value(&o->list, ATTR_OWNER).value, owner) && is_public_key(owner)) {
        r->several = r->several || (r->earlier[0] != '\0' && strcmp(r->earlier, owner) != 0);
        memcpy(r->earlier, owner, sizeof owner);
    }
    return ERR_OK;
}

enum err kmip_owners_check_renewal(struct kmip_call *c)
{
    TTLV_SCOPED own = { 0 };
    struct renewal r = { .client = c->owner };
    if (!c->config->isolate_clients || !is_public_key(c->owner)) {
        return ERR_OK;
    }
    kmip_set(&own, ATTR_OWNER, bytes_of_text(c->owner));
    TRY(own.error);
    enum err e = kmip_index_each(c, buf_bytes(&own.buf), take_owner, &r);
    if (e == ERR_OK) {
        TRY(kmip_catch_up(c, true));
        r = (struct renewal){ .client = c->owner };
        e = kmip_index_each(c, bytes_of(NULL, 0), take_owner, &r);
    }
    REQUIRE(e == ERR_OK || e == ERR_EXISTS, e);
    c->current->reason = KMIP_SUCCESS; /* the end of the search was no failure */
    if (e == ERR_EXISTS || r.earlier[0] == '\0') {
        return ERR_OK;
    }
    const char *earlier = r.several ? "OLD.crt" : r.earlier;
    return KMIP_FAIL(c, KMIP_DENIED,
                     "the certificate has no subject, and another one without a subject owns "
                     "objects. If it was renewed, run 'ringkeep-gateway kmip-assign %s --owner "
                     "NEW.crt'. Give a new client a subject",
                     earlier);
}
