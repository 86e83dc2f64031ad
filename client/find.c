/* SPDX-License-Identifier: Apache-2.0 */
/* Maintains the cached list of a keyring's objects. A search fetches only the changes since the
 * cached index, and reads all pages only if there is no cache or the member no longer has those
 * changes. Each page has its own call timeout, and a search resumes at the next member after a
 * failover. */
#include <string.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/route.h"
#include "client/link/session.h"
#include "client/link/internal.h"

/* -- find --------------------------------------------------------------------------- */

struct finding {
    const uint8_t *keyring_id;
    bool linearizable, confirm;
    uint64_t page_ms;                /* timeout of each page */
    struct client_catalogue *cached; /* a reference to the cached list, or NULL */
    struct client_catalogue *fresh;
    struct client_changes changes; /* the changes to `cached` received so far */
    bool incremental, unchanged;
    uint64_t until; /* log index up to which `changes` is complete */
};

static enum err take_objects(const Ringkeep__Reply *reply, struct finding *f)
{
    for (size_t i = 0; i < reply->n_objects; i++) {
        struct ringkeep_object o;
        TRY(client_catalogue_object(reply->objects[i], &o));
        if (f->incremental) {
            TRY(client_changes_put(&f->changes, &o));
        } else {
            TRY(client_catalogue_add(f->fresh, &o));
        }
    }
    return ERR_OK;
}

/* Adds one page to the search. A reply without changes_until lists objects instead of changes, so
 * the search then switches to a full listing. */
static enum err take_page(const Ringkeep__Reply *reply, struct finding *f, bool *more)
{
    *more = reply->has_more && reply->more;
    if (f->incremental && !reply->has_changes_until) {
        client_changes_drop(&f->changes);
        f->incremental = false;
    }
    if (!f->incremental && f->fresh->count == 0) {
        f->fresh->index = reply->has_index ? reply->index : 0;
        f->fresh->record = reply->has_record_version ? reply->record_version : 0;
    }
    TRY(take_objects(reply, f));
    if (!f->incremental) {
        if (*more && reply->n_objects == 0) {
            return ERR_PROTOCOL;
        }
        return ERR_OK;
    }
    for (size_t i = 0; i < reply->n_gone; i++) {
        TRY(client_changes_gone(&f->changes, reply->gone[i]));
    }
    const bool stalled = *more && reply->changes_until <= f->until;
    f->until = reply->changes_until;
    REQUIRE(!stalled, ERR_PROTOCOL);
    return ERR_OK;
}

/* Fills in the request for the next page, from the cached list and the pages received so far. */
static void fill_request(const struct finding *f, Ringkeep__Find *m)
{
    const bool begins = f->fresh->count == 0 && f->changes.count == 0;
    m->has_known_index = begins && f->cached != NULL;
    m->known_index = m->has_known_index ? f->cached->index : 0;
    m->has_known_record =
        f->cached != NULL && (m->has_known_index || f->incremental) && f->cached->record != 0;
    m->known_record = m->has_known_record ? f->cached->record : 0;
    m->has_changes_after = f->incremental;
    m->changes_after = f->incremental ? f->until : 0;
    m->has_after_handle = f->fresh->count > 0;
    m->after_handle = f->fresh->last;
    m->has_linearizable = begins && f->linearizable; /* later pages are at least as new */
    m->linearizable = m->has_linearizable;
}

static void restart(struct finding *f, bool incremental)
{
    client_changes_drop(&f->changes);
    f->incremental = incremental && f->cached != NULL && f->cached->record != 0;
    f->until = f->incremental ? f->cached->index : 0;
}

static enum err make_fresh(struct finding *f, uint64_t serial)
{
    client_catalogue_drop(f->fresh);
    f->fresh = client_catalogue_make();
    if (f->fresh == NULL) {
        return ERR_NOMEM;
    }
    f->fresh->serial = serial;
    return ERR_OK;
}

/* Returns true if the login or the recovery epoch has changed, which invalidates the objects read
 * so far. */
static bool is_invalidated(const struct finding *f, const struct client_request *r)
{
    const Ringkeep__Reply *reply = r->reply;
    const struct client_catalogue *known;
    if (f->fresh->count > 0) {
        known = f->fresh;
    } else {
        known = f->cached;
    }
    return r->serial != f->fresh->serial ||
           (known != NULL && reply->has_recovery_epoch &&
            !bytes_equal(wire_bytes(reply->recovery_epoch),
                         bytes_of(known->recovery_epoch, ID_SIZE)));
}

static enum err read_page(struct client_call *call,
                          struct client_request *r,
                          Ringkeep__Find *m,
                          struct finding *f,
                          bool *more)
{
    fill_request(f, m);
    r->flags = f->confirm && f->fresh->count == 0 && f->changes.count == 0 ? FRAME_CONFIRM : 0;
    TRY(client_call_ask(call, r));
    if (is_invalidated(f, r)) {
        client_catalogue_drop(f->cached);
        f->cached = NULL;
        restart(f, false);
        *more = true;
        return make_fresh(f, r->serial);
    }
    enum err e = ERR_OK;
    if (r->reply->has_unchanged && r->reply->unchanged) {
        f->unchanged = m->has_known_index;
        *more = false;
        if (f->unchanged) {
            e = ERR_OK;
        } else {
            e = ERR_PROTOCOL;
        }
    } else {
        e = take_page(r->reply, f, more);
    }
    if (e == ERR_PROTOCOL) {
        client_text_set("a member returned a malformed object list");
        client_call_break(call);
        e = ERR_PROTOCOL;
    }
    if (r->reply->has_recovery_epoch && r->reply->recovery_epoch.len == ID_SIZE) {
        memcpy(f->fresh->recovery_epoch, r->reply->recovery_epoch.data, ID_SIZE);
    }
    return e;
}

static enum err read_pages(struct client_call *call,
                           struct client_request *r,
                           Ringkeep__Find *m,
                           struct finding *f)
{
    bool more = true;
    while (more) {
        TRY(read_page(call, r, m, f, &more));
        call->deadline_ms = client_now_ms() + f->page_ms;
    }
    if (f->unchanged || !f->incremental) {
        return ERR_OK;
    }
    f->fresh->index = f->until;
    f->fresh->record = f->cached->record;
    return client_catalogue_apply(f->cached, &f->changes, f->fresh);
}

/* Runs the search at one member. After a failover the search resumes, unless the login has changed.
 */
static enum err attempt_find(struct client_call *call, void *arg)
{
    struct finding *f = arg;
    Ringkeep__Find m = RINGKEEP__FIND__INIT;
    struct client_request r = { CLIENT_REQUEST_AT(f->keyring_id, FIND, m) };
    const uint64_t serial = client_session_serial(call->client, f->keyring_id);
    if (f->cached != NULL && f->cached->serial != serial) {
        client_catalogue_drop(f->cached);
        f->cached = NULL;
    }
    if (f->fresh == NULL || f->fresh->serial != serial) {
        restart(f, true);
        TRY(make_fresh(f, serial));
    }
    const enum err e = read_pages(call, &r, &m, f);
    message_drop(&r.arena);
    return e;
}

static struct client_catalogue *share_cached(struct ringkeep_client *c,
                                             const uint8_t keyring_id[ID_SIZE])
{
    client_lock(c);
    const struct client_keyring *k = client_keyring_find(c, keyring_id, false);
    struct client_catalogue *cached = NULL;
    if (k != NULL) {
        cached = client_catalogue_share(k->catalogue);
    }
    client_unlock(c);
    return cached;
}

/* Caches the new list for the keyring, unless it has no log index or its login has ended. */
static void keep_catalogue(struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           struct client_catalogue *fresh)
{
    client_lock(c);
    struct client_keyring *k = client_keyring_find(c, keyring_id, true);
    if (k != NULL && fresh->index != 0 && fresh->serial == k->login.serial) {
        client_catalogue_drop(k->catalogue);
        k->catalogue = client_catalogue_share(fresh);
    }
    client_unlock(c);
}

/* Brings the keyring's object list up to date. The caller must drop the reference in *out. */
static enum err find(struct ringkeep_client *c,
                     const uint8_t *keyring_id,
                     bool linearizable,
                     bool confirm,
                     struct client_catalogue **out)
{
    struct finding f = { .keyring_id = keyring_id,
                         .linearizable = linearizable,
                         .confirm = confirm };
    struct client_request r = { .attempt = attempt_find,
                                .arg = &f,
                                .request_ms = LIMIT_REQUEST_MS };
    client_lock(c);
    f.page_ms = c->call_ms;
    client_unlock(c);
    f.cached = share_cached(c, keyring_id);
    const enum err e = client_call_run(c, &r);
    if (e == ERR_OK && !f.unchanged) {
        keep_catalogue(c, keyring_id, f.fresh);
    }
    if (e == ERR_OK) {
        *out = client_catalogue_share(f.unchanged ? f.cached : f.fresh);
    } else {
        *out = NULL;
    }
    client_changes_drop(&f.changes);
    client_catalogue_drop(f.cached);
    client_catalogue_drop(f.fresh);
    return e;
}

int client_find_all(struct ringkeep_client *c,
                    const uint8_t *keyring_id,
                    bool linearizable,
                    bool confirm,
                    struct client_catalogue **out)
{
    RETURN_IF_VIRTUAL(c, keyring_id, VIRTUAL_CHECK,
                      .search = { .out = out, .linearizable = linearizable, .confirm = confirm });
    return (int)find(client_route(c, keyring_id), keyring_id, linearizable, confirm, out);
}

static enum err visit_all(struct ringkeep_client *c,
                          const uint8_t *keyring_id,
                          bool linearizable,
                          ringkeep_object_cb cb,
                          void *arg)
{
    struct client_catalogue *k = NULL;
    TRY((enum err)client_find_all(c, keyring_id, linearizable, true, &k));
    client_catalogue_each(k, cb, arg);
    client_catalogue_drop(k);
    return ERR_OK;
}

int ringkeep_find(struct ringkeep_client *c,
                  const uint8_t keyring_id[16],
                  ringkeep_object_cb cb,
                  void *arg)
{
    return (int)visit_all(c, keyring_id, false, cb, arg);
}

int ringkeep_find_linearizable(struct ringkeep_client *c,
                               const uint8_t keyring_id[16],
                               ringkeep_object_cb cb,
                               void *arg)
{
    return (int)visit_all(c, keyring_id, true, cb, arg);
}

int ringkeep_check(struct ringkeep_client *c,
                   const uint8_t keyring_id[16],
                   struct client_catalogue **out)
{
    return client_find_all(c, keyring_id, false, false, out);
}

void ringkeep_check_end(struct client_catalogue *k)
{
    client_catalogue_drop(k);
}
