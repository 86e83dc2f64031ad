/* SPDX-License-Identifier: Apache-2.0 */
/* Searches that keep no copy of the keyring: look-ups through a member's index, and listing page
 * by page. Each page is a call of its own, so any member may serve the next one. Where there is no
 * index, a look-up falls back to the cached list of client/find.c. */
#include "client/search.h"

#include <string.h>

#include "client.pb-c.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/base/limits.h"
#include "client/link/internal.h"
#include "client/link/session.h"
#include "client/route.h"
#include "proto/key/search.h"
#include "proto/key/template.h"

/* -- pages ----------------------------------------------------------------------------------- */

struct pager {
    const uint8_t *keyring_id;
    const struct ringkeep_filter *filter; /* NULL selects all objects */
    bool linearizable;
    struct client_catalogue *into; /* receives the objects of the next page */
    uint64_t start;                /* the search begins above this handle */
    uint64_t last;                 /* the last handle received, or `start` */
    struct client_age age;         /* of that object */
    bool more;
    uint64_t timeout_ms; /* 0 for the default */
    uint64_t serial;     /* the login and recovery epoch of the first page */
    uint8_t recovery_epoch[ID_SIZE];
    enum err verdict; /* an error that ends the search without a failover */
};

static void fill_request(const struct pager *p, Ringkeep__Find *m)
{
    const struct ringkeep_filter *f = p->filter;
    m->has_after_handle = p->last != 0;
    m->after_handle = p->last;
    m->has_linearizable = m->linearizable = p->last == p->start && p->linearizable;
    if (f == NULL) {
        m->has_uncached = m->uncached = true;
    } else if (f->object_id != NULL) {
        m->has_object_id = 1;
        m->object_id = wire_array(f->object_id, ID_SIZE);
    } else if (f->handle != 0) {
        m->has_handle = 1;
        m->handle = f->handle;
    } else {
        m->has_template_ = 1;
        m->template_ = wire_array(f->attributes, f->attributes_size);
    }
}

/* A listing is always confirmed, because its caller decides what is missing from it. */
static unsigned flags_of(const struct pager *p)
{
    if (p->last != p->start || (p->filter != NULL && p->filter->local)) {
        return FRAME_LOCAL;
    }
    return p->filter == NULL || p->filter->confirm ? FRAME_CONFIRM : 0;
}

/* Checks that the member applied the filter, and that the page has the same login and recovery
 * epoch as the first page. */
static enum err evaluate_page(struct pager *p, const struct client_request *r)
{
    const Ringkeep__Reply *reply = r->reply;
    uint8_t recovery_epoch[ID_SIZE] = { 0 };
    if (p->filter != NULL && !reply->has_changed_index) {
        return ERR_UNSUPPORTED;
    }
    if (p->filter != NULL && p->filter->must_open && reply->n_gone > 0) {
        return ERR_CORRUPT;
    }
    if (reply->has_recovery_epoch && reply->recovery_epoch.len == ID_SIZE) {
        memcpy(recovery_epoch, reply->recovery_epoch.data, ID_SIZE);
    }
    if (p->last == p->start) {
        p->serial = r->serial;
        memcpy(p->recovery_epoch, recovery_epoch, ID_SIZE);
        p->into->changed = reply->changed_index;
        p->into->record = reply->record_version;
    }
    REQUIRE(p->serial == r->serial, ERR_LOGIN_REQUIRED);
    REQUIRE(memcmp(p->recovery_epoch, recovery_epoch, ID_SIZE) == 0, ERR_INCARNATION);
    return ERR_OK;
}

/* Validates the entire page before any object is stored, because another member may have to send
 * the page again. */
static bool is_valid_page(const struct pager *p, const Ringkeep__Reply *reply)
{
    struct ringkeep_object o = { .handle = p->last };
    for (size_t i = 0; i < reply->n_objects; i++) {
        const uint64_t before = o.handle;
        if (client_catalogue_object(reply->objects[i], &o) != ERR_OK || o.handle <= before) {
            return false;
        }
    }
    return !reply->unchanged && !reply->has_changes_until && (!reply->more || reply->n_objects > 0);
}

static enum err take_page(struct pager *p, const Ringkeep__Reply *reply)
{
    for (size_t i = 0; i < reply->n_objects; i++) {
        struct ringkeep_object o;
        TRY(client_catalogue_object(reply->objects[i], &o));
        TRY(client_catalogue_add(p->into, &o));
        p->last = o.handle;
        const Ringkeep__ObjectInfo *info = reply->objects[i];
        p->age = (struct client_age){ info->generation, info->returned,
                                      info->failed + info->failed_delaying, info->has_failed };
    }
    p->more = reply->more;
    return ERR_OK;
}

static enum err attempt_page(struct client_call *call, void *arg)
{
    struct pager *p = arg;
    Ringkeep__Find m = RINGKEEP__FIND__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(p->keyring_id, FIND, m), .flags = flags_of(p) };
    /* Before a login there is no channel, and the template would show a label to the daemon. */
    const bool exposed = call->client->config.stc && p->filter != NULL &&
                         p->filter->attributes_size > 0 &&
                         client_session_serial(call->client, p->keyring_id) == 0;
    if (exposed) {
        p->verdict = ERR_UNSUPPORTED;
        return ERR_OK;
    }
    fill_request(p, &m);
    enum err e = client_call_ask(call, &r);
    if (e == ERR_OK && !is_valid_page(p, r.reply)) {
        client_text_set("a member returned a malformed object list");
        client_call_break(call);
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        p->into->confirmed = r.flags == 0 && r.reply->n_objects == 0;
        p->verdict = evaluate_page(p, &r);
        if (p->verdict == ERR_OK) {
            p->verdict = take_page(p, r.reply);
        }
    }
    message_drop(&r.arena);
    return e;
}

static enum err read_page(struct ringkeep_client *c, struct pager *p)
{
    struct client_request r = { .attempt = attempt_page,
                                .arg = p,
                                .request_ms = LIMIT_REQUEST_MS,
                                .timeout_ms = p->timeout_ms };
    if (p->into == NULL) {
        return ERR_NOMEM;
    }
    TRY(client_call_run(client_route(c, p->keyring_id), &r));
    return p->verdict;
}

/* -- listing --------------------------------------------------------------------------------- */

struct visitor {
    ringkeep_object_cb cb;
    void *arg;
    bool stopped, answered;        /* answered: it has a match, or a confirmed miss */
    uint64_t after;                /* objects up to this handle do not match */
    struct ringkeep_filter wanted; /* an all-zero filter matches every object */
};

/* Returns true if `attributes` has every value of `wanted`. An absent attribute equals an empty
 * one. */
static bool has_all(struct bytes attributes, struct bytes wanted)
{
    struct template_entry entry;
    size_t at = 0;
    while (template_next(wanted, &at, &entry) == ERR_OK) {
        struct bytes value = { NULL, 0 };
        const bool present = template_get(attributes, entry.type, &value) == ERR_OK;
        if (present ? !bytes_equal(value, entry.value) : entry.value.size > 0) {
            return false;
        }
    }
    return true;
}

static bool visit(void *arg, const struct ringkeep_object *o)
{
    struct visitor *v = arg;
    const struct ringkeep_filter *f = &v->wanted;
    if ((v->after == 0 || o->handle > v->after) &&
        (f->object_id == NULL || memcmp(f->object_id, o->object_id, ID_SIZE) == 0) &&
        has_all(bytes_of(o->attributes, o->attributes_size),
                bytes_of(f->attributes, f->attributes_size))) {
        v->answered = true;
        v->stopped = !v->cb(v->arg, o);
    }
    return !v->stopped;
}

static bool add_selected(void *arg, const struct ringkeep_object *o)
{
    return client_catalogue_add(arg, o) == ERR_OK;
}

enum err client_select(const struct client_catalogue *all,
                       struct bytes wanted,
                       struct client_catalogue *out)
{
    struct visitor v = { .cb = add_selected,
                         .arg = out,
                         .wanted = { .attributes = wanted.data, .attributes_size = wanted.size } };
    client_catalogue_each(all, visit, &v);
    REQUIRE(!v.stopped, ERR_NOMEM);
    return ERR_OK;
}

static enum err visit_pages(struct ringkeep_client *c, struct pager *p, struct visitor *v)
{
    enum err e = ERR_OK;
    for (p->more = true; e == ERR_OK && p->more && !v->stopped;) {
        p->into = client_catalogue_make();
        e = read_page(c, p);
        if (e == ERR_OK) {
            client_catalogue_each(p->into, visit, v);
        }
        client_catalogue_drop(p->into);
    }
    return e;
}

int ringkeep_list(struct ringkeep_client *c,
                  const uint8_t keyring_id[16],
                  bool linearizable,
                  ringkeep_object_cb cb,
                  void *arg)
{
    if (client_is_virtual(c, keyring_id)) {
        return (linearizable ? ringkeep_find_linearizable : ringkeep_find)(c, keyring_id, cb, arg);
    }
    struct pager p = { .keyring_id = keyring_id, .linearizable = linearizable };
    return (int)visit_pages(c, &p, &(struct visitor){ .cb = cb, .arg = arg });
}

enum err client_search_pages(struct ringkeep_client *c,
                             const uint8_t keyring_id[ID_SIZE],
                             const struct client_search *search,
                             ringkeep_object_cb cb,
                             void *arg)
{
    BUF_SCOPED sent = { 0 };
    struct client_catalogue *all = NULL;
    struct visitor v = { .cb = cb, .arg = arg };
    v.wanted.attributes = search->attributes.data;
    v.wanted.attributes_size = search->attributes.size;
    TRY(search_template(search->attributes, &sent));
    if (search->owner.size > 0 && search->owner.size <= LIMIT_SEARCH_VALUE) {
        TRY(template_put(&sent, CKA_OWNER, search->owner));
    }
    const struct ringkeep_filter filter = { .attributes = sent.data,
                                            .attributes_size = sent.size,
                                            .confirm = true };
    struct pager p = { .keyring_id = keyring_id,
                       .filter = &filter,
                       .linearizable = search->linearizable,
                       .start = search->after,
                       .last = search->after };
    const enum err e = visit_pages(c, &p, &v);
    if (e != ERR_UNSUPPORTED && p.verdict != ERR_LOGIN_REQUIRED) {
        return e;
    }
    v.after = p.last;
    TRY((enum err)client_find_all(c, keyring_id, search->linearizable, true, &all));
    client_catalogue_each(all, visit, &v);
    client_catalogue_drop(all);
    return ERR_OK;
}

enum err client_list_class(struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           uint64_t class,
                           bool linearizable,
                           ringkeep_object_cb cb,
                           void *arg)
{
    BUF_SCOPED list = { 0 };
    TRY(template_put_u64(&list, CKA_CLASS, class));
    if (!client_is_virtual(c, keyring_id)) {
        const struct client_search search = { .attributes = buf_bytes(&list),
                                              .linearizable = linearizable };
        return client_search_pages(c, keyring_id, &search, cb, arg);
    }
    const struct ringkeep_filter filter = { .attributes = list.data,
                                            .attributes_size = list.size,
                                            .linearizable = linearizable,
                                            .confirm = true };
    return (enum err)ringkeep_find_filtered(c, keyring_id, &filter, cb, arg);
}

/* -- look-ups -------------------------------------------------------------------------------- */

/* Reads all pages of a look-up. Returns ERR_UNSUPPORTED if the caller should use the cached list
 * instead, for example when pages remain after max_count objects. */
static enum err read_matches(struct ringkeep_client *c, struct pager *p, size_t max_count)
{
    do {
        const enum err e = read_page(c, p);
        if (e != ERR_OK) {
            /* Fall back to the cached list, which can restart after a change of login or recovery
             * epoch. */
            const bool moved = p->verdict == ERR_LOGIN_REQUIRED || p->verdict == ERR_INCARNATION;
            REQUIRE(!moved, ERR_UNSUPPORTED);
            return e;
        }
    } while (p->more && p->into->count < max_count);
    REQUIRE(!p->more, ERR_UNSUPPORTED);
    return ERR_OK;
}

int ringkeep_look_up(struct ringkeep_client *c,
                     const uint8_t keyring_id[16],
                     const struct ringkeep_filter *filter,
                     struct client_catalogue **out)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_CHECK, .search = { .out = out, .filter = filter });
    BUF_SCOPED indexed = { 0 };
    struct ringkeep_filter sent = *filter;
    size_t max_count = LIMIT_OBJECTS_PER_KEYRING;
    if (filter->object_id == NULL && filter->handle == 0) {
        enum err e = search_template(bytes_of(sent.attributes, sent.attributes_size), &indexed);
        if (e == ERR_OK && indexed.size == 0) {
            e = ERR_UNSUPPORTED;
        }
        if (e != ERR_OK) {
            return (int)e;
        }
        sent.attributes = indexed.data;
        sent.attributes_size = indexed.size;
        /* Limit broad searches, because repeating them is cheaper with the cached list. */
        if (!search_names_a_key(buf_bytes(&indexed))) {
            max_count = LIMIT_SEARCH_LOCAL;
        }
    }
    struct pager p = { .keyring_id = keyring_id,
                       .filter = &sent,
                       .linearizable = sent.linearizable,
                       .into = client_catalogue_make() };
    const enum err e = read_matches(c, &p, max_count);
    if (e == ERR_OK) {
        *out = client_catalogue_share(p.into);
    } else {
        *out = NULL;
    }
    client_catalogue_drop(p.into);
    return (int)e;
}

static int visit_once(struct ringkeep_client *c, const uint8_t *keyring_id, struct visitor *v)
{
    struct client_catalogue *found = NULL;
    int error = ringkeep_look_up(c, keyring_id, &v->wanted, &found);
    if (error == (int)ERR_UNSUPPORTED && v->wanted.linearizable) {
        return ringkeep_find_linearizable(c, keyring_id, visit, v);
    }
    if (error == (int)ERR_UNSUPPORTED) {
        error = client_find_all(c, keyring_id, false, v->wanted.confirm, &found);
    }
    if (error == 0) {
        v->answered = found != NULL && found->confirmed;
        client_catalogue_each(found, visit, v);
    }
    client_catalogue_drop(found);
    return error;
}

/* A member confirms an empty result by itself, but cannot know that none of its objects match. */
static int visit_matches(struct ringkeep_client *c, const uint8_t *keyring_id, struct visitor *v)
{
    struct ringkeep_filter *f = &v->wanted;
    const int error = visit_once(c, keyring_id, v);
    if (error != 0 || v->answered || f->linearizable || f->confirm || f->local) {
        return error;
    }
    f->confirm = true;
    return visit_once(c, keyring_id, v);
}

int ringkeep_find_filtered(struct ringkeep_client *c,
                           const uint8_t keyring_id[16],
                           const struct ringkeep_filter *filter,
                           ringkeep_object_cb cb,
                           void *arg)
{
    struct visitor v = { .cb = cb, .arg = arg, .wanted = *filter };
    return visit_matches(c, keyring_id, &v);
}

int ringkeep_find_matching(struct ringkeep_client *c,
                           const uint8_t keyring_id[16],
                           const void *template_tlv,
                           size_t template_size,
                           ringkeep_object_cb cb,
                           void *arg)
{
    struct visitor v = { .cb = cb, .arg = arg };
    if ((template_tlv == NULL && template_size > 0) ||
        template_check(bytes_of(template_tlv, template_size)) != ERR_OK) {
        return (int)ERR_TEMPLATE;
    }
    v.wanted.attributes = template_tlv;
    v.wanted.attributes_size = template_size;
    v.wanted.confirm = !search_names_a_key(bytes_of(template_tlv, template_size));
    return visit_matches(c, keyring_id, &v);
}

int ringkeep_find_object(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const uint8_t object_id[16],
                         ringkeep_object_cb cb,
                         void *arg)
{
    struct visitor v = { .cb = cb, .arg = arg, .wanted = { .object_id = object_id } };
    if (object_id == NULL) {
        return (int)ERR_USAGE;
    }
    return visit_matches(c, keyring_id, &v);
}

enum err client_generation(struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           const uint8_t object_id[ID_SIZE],
                           struct client_age *out)
{
    const struct ringkeep_filter filter = { .object_id = object_id };
    struct pager p = { .keyring_id = keyring_id,
                       .filter = &filter,
                       .into = client_catalogue_make() };
    const enum err e = read_page(c, &p);
    client_catalogue_drop(p.into);
    *out = p.age;
    if (e == ERR_OK && p.last == 0) {
        return ERR_NOTFOUND;
    }
    return e;
}

static bool ignore(void *arg, const struct ringkeep_object *o)
{
    (void)arg, (void)o;
    return false;
}

enum err client_catch_up(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         uint64_t timeout_ms)
{
    const struct ringkeep_filter nothing = { .object_id = keyring_id, .linearizable = true };
    struct pager p = { .keyring_id = keyring_id,
                       .filter = &nothing,
                       .linearizable = true,
                       .timeout_ms = timeout_ms,
                       .into = client_catalogue_make() };
    enum err e = ERR_UNSUPPORTED;
    if (!client_is_virtual(c, keyring_id)) {
        e = read_page(c, &p);
    }
    client_catalogue_drop(p.into);
    if (e != ERR_UNSUPPORTED) {
        return e;
    }
    return (enum err)ringkeep_find_filtered(c, keyring_id, &nothing, ignore, NULL);
}
