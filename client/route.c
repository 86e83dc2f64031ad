/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the client's slots across its clusters, and routes each keyring to its cluster. A slot
 * number is the cluster's index in the file times LIMIT_CLUSTER_SLOTS, plus the number that the
 * cluster chose at assignment. It is stable while the section keeps its number. An unreachable
 * cluster keeps its last known slots. */
#include "client/route.h"

#include <stdlib.h>
#include <string.h>

#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/slots.h"
#include "proto/wire.h"
#include "client/base/limits.h"
#include "client/link/call.h"
#include "client/link/hello.h"

#define PROBE_MS 800u /* with LIMIT_READ_BARRIER_MS, an outage delays a listing by under 2 s */

/* -- one cluster ------------------------------------------------------------------------ */

struct slot_list {
    struct client_slots all; /* capacity: LIMIT_ASSIGNMENTS_PER_CLIENT */
    bool more;
    unsigned flags; /* of the first page */
    uint64_t begun_ms;
};

static enum err take_page(struct client_call *call,
                          const Ringkeep__Reply *reply,
                          struct slot_list *t)
{
    if (client_slots_take(call->client, reply, &t->all) != ERR_OK) {
        client_call_break(call);
        return ERR_PROTOCOL;
    }
    t->more = reply->has_more && reply->more && reply->n_slots > 0;
    return ERR_OK;
}

/* Reads all pages of the slot list from one member. The last keyring id of each page is the cursor
 * for the next. A new application's hello has already brought the first page. */
static enum err attempt_slots(struct client_call *call, void *arg)
{
    struct slot_list *t = arg;
    MESSAGE_SCOPED *greeting = NULL;
    const Ringkeep__Reply *first =
        client_hello_slots(call->client, call->first.conn, t->begun_ms, &greeting);
    t->all.count = 0;
    t->more = true;
    if (first != NULL) {
        TRY(take_page(call, first, t));
    }
    while (t->more) {
        Ringkeep__Slots m = RINGKEEP__SLOTS__INIT;
        struct client_request r = { .type = FRAME_SLOTS,
                                    .message = &m,
                                    .flags = t->all.count == 0 ? t->flags : 0 };
        m.min_index = client_call_index(call->client);
        m.has_min_index = m.min_index != 0;
        m.has_after = t->all.count > 0;
        m.after = wire_array(t->all.count > 0 ? t->all.slot[t->all.count - 1].keyring_id : NULL,
                             t->all.count > 0 ? ID_SIZE : 0);
        enum err e = client_call_ask(call, &r);
        if (e == ERR_OK) {
            e = take_page(call, r.reply, t);
        }
        message_drop(&r.arena);
        TRY(e);
    }
    return ERR_OK;
}

static void cache_slots(struct ringkeep_client *c, struct slot_list *t)
{
    client_lock(c);
    struct ringkeep_slot *old = c->slots.slot;
    c->slots = t->all;
    client_unlock(c);
    free(old);
}

/* Refreshes one cluster's cached slot list. A timeout of 0 selects the usual call timeout. */
static enum err read_slots(struct ringkeep_client *c, unsigned flags, uint64_t timeout_ms)
{
    struct slot_list t = { .all.slot = calloc(LIMIT_ASSIGNMENTS_PER_CLIENT, sizeof(*t.all.slot)),
                           .flags = flags,
                           .begun_ms = client_now_ms() };
    if (t.all.slot == NULL) {
        return ERR_NOMEM;
    }
    struct client_request r = { .attempt = attempt_slots,
                                .arg = &t,
                                .request_ms = LIMIT_REQUEST_MS,
                                .timeout_ms = timeout_ms };
    const enum err e = client_call_run(c, &r);
    if (e != ERR_OK) {
        free(t.all.slot);
        return e;
    }
    client_slots_save(c, &t.all);
    cache_slots(c, &t);
    return ERR_OK;
}

static enum err refresh_slots(struct ringkeep_client *c, uint64_t timeout_ms)
{
    return read_slots(c, FRAME_CONFIRM, timeout_ms);
}

/* -- all clusters -- */

static void append_slots(struct ringkeep_client *c,
                         struct ringkeep_slot *out,
                         size_t capacity,
                         size_t *count)
{
    client_lock(c);
    for (size_t i = 0; i < c->slots.count; i++) {
        if (*count < capacity) {
            out[*count] = c->slots.slot[i];
        }
        (*count)++;
    }
    client_unlock(c);
}

static bool knows_slots(struct ringkeep_client *c)
{
    client_lock(c);
    const bool knows = c->slots.slot != NULL && !c->slots.unconfirmed;
    client_unlock(c);
    return knows;
}

/* Loads the saved slots, unless some are known. Returns whether the cluster has any. */
static bool recall_slots(struct ringkeep_client *c, bool *has_file)
{
    struct client_slots saved = { .slot = calloc(LIMIT_ASSIGNMENTS_PER_CLIENT, sizeof(*saved.slot)),
                                  .unconfirmed = true };
    *has_file = saved.slot != NULL && client_slots_load(c, &saved) == ERR_OK;
    client_lock(c);
    if (*has_file && saved.count > 0 && c->slots.slot == NULL) {
        c->slots = saved;
        saved.slot = NULL;
    }
    const bool any = c->slots.count > 0;
    client_unlock(c);
    free(saved.slot);
    return any;
}

void client_confirm_slots(struct ringkeep_client *c)
{
    client_lock(c);
    const bool saved = c->slots.unconfirmed && c->slots.count > 0;
    client_unlock(c);
    if (saved) {
        (void)refresh_slots(c, LIMIT_READ_BARRIER_MS);
    }
}

bool client_slot_is_unconfirmed(struct ringkeep_client *c, uint64_t slot)
{
    while (c != NULL && c->index_of_cluster != slot / LIMIT_CLUSTER_SLOTS) {
        c = c->more;
    }
    return c != NULL && !knows_slots(c);
}

static bool is_quiet(struct ringkeep_client *c)
{
    client_lock(c);
    const bool quiet = client_now_ms() < c->slots.quiet_until_ms;
    client_unlock(c);
    return quiet;
}

bool client_slot_is_quiet(struct ringkeep_client *c, uint64_t slot)
{
    const uint64_t cluster = slot / LIMIT_CLUSTER_SLOTS;
    for (; c != NULL; c = c->more) {
        if ((cluster == c->index_of_cluster || cluster == LIMIT_CLUSTERS) && !is_quiet(c)) {
            return false;
        }
    }
    return true;
}

/* Refreshes the slots within `ms`. A member that has completed its handshake by then is only slow,
 * and gets more time. */
static enum err refresh_promptly(struct ringkeep_client *c, uint64_t ms)
{
    bool slow = false;
    client_lock(c);
    c->hurried++;
    client_unlock(c);
    const enum err e = refresh_slots(c, ms);
    client_lock(c);
    c->hurried--;
    for (const struct client_conn *conn = c->mux.all; conn != NULL; conn = conn->next_all) {
        slow = slow || (conn->phase == CLIENT_CONN_OPEN && !conn->broken);
    }
    client_unlock(c);
    if (slow && (e == ERR_TIMEOUT || e == ERR_UNREACHABLE)) {
        return refresh_slots(c, LIMIT_REQUEST_MS);
    }
    return e;
}

static bool has_given_up(struct ringkeep_client *c)
{
    client_lock(c);
    const bool given_up = c->slots.quiet_until_ms != 0;
    client_unlock(c);
    return given_up;
}

/* Gets one cluster's slots for a module that is loading. ERR_OK also if the saved ones must do.
 * With none saved, it waits for a cluster that may be starting: most applications list only once.
 */
static enum err load_slots(struct ringkeep_client *c, bool shared, uint64_t usual_ms)
{
    bool has_file = false;
    enum err e;
    if (is_quiet(c)) {
        return ERR_OK;
    }
    if (recall_slots(c, &has_file) || has_given_up(c)) {
        e = refresh_promptly(c, LIMIT_LOAD_MS / (unsigned)__builtin_popcount(c->config.clusters));
    } else if (!shared) {
        return refresh_slots(c, usual_ms);
    } else if (has_file && usual_ms == 0) {
        e = refresh_slots(c, LIMIT_LOAD_EMPTY_MS);
    } else {
        e = refresh_slots(c, usual_ms);
    }
    const bool outage = err_class_of(e) == ERR_CLASS_RETRY && e != ERR_TLS;
    if (e == ERR_OK || (!outage && !shared)) {
        return e;
    }
    client_debug("[%s]: %s; using the saved slots, if any", c->config.section, err_text(e));
    client_lock(c);
    c->slots.quiet_until_ms = client_now_ms() + LIMIT_SLOT_EVENT_MS;
    client_unlock(c);
    return ERR_OK;
}

/* Refreshes slots that are known. An election, or a member that was just cut off, delays a listing
 * although there is a majority, so it gets more time if any member answers. If that is in vain,
 * later listings do without it until a current member has answered. */
static enum err refresh_known(struct ringkeep_client *c)
{
    enum err e = refresh_slots(c, LIMIT_READ_BARRIER_MS);
    client_lock(c);
    const bool patient = c->current.replies >= c->slots.patient_from;
    client_unlock(c);
    if (e == ERR_OK || !patient || err_class_of(e) != ERR_CLASS_RETRY) {
        return e;
    }
    e = read_slots(c, FRAME_LOCAL, PROBE_MS);
    if (e == ERR_OK) {
        e = refresh_slots(c, 0);
    }
    if (e != ERR_OK) {
        client_lock(c);
        c->slots.patient_from = c->current.replies + 1;
        client_unlock(c);
    }
    return e;
}

static enum err list_one(struct ringkeep_client *c, enum client_listing how, bool several)
{
    const bool knows = knows_slots(c);
    const uint64_t timeout_ms = several ? LIMIT_CONNECT_MS : 0;
    if (knows && (several || how != LISTING_CURRENT)) {
        return refresh_known(c);
    }
    if (how == LISTING_CURRENT) {
        return refresh_slots(c, timeout_ms);
    }
    return load_slots(c, how == LISTING_SHARED, timeout_ms);
}

/* If one of several clusters is unreachable, its known slots are listed. */
int client_list_slots(struct ringkeep_client *c,
                      enum client_listing how,
                      struct ringkeep_slot *out,
                      size_t capacity,
                      size_t *count)
{
    const bool several = c->more != NULL;
    enum err e = ERR_OK;
    const struct virtual_slots *groups = c->groups;
    const bool hidden = groups != NULL && groups->only;
    bool any = hidden;
    size_t all = 0;
    for (; c != NULL && !hidden; c = c->more) {
        const enum err one = list_one(c, how, several);
        any = any || one == ERR_OK || (several && knows_slots(c)) || how == LISTING_SHARED;
        if (e == ERR_OK) {
            e = one;
        }
        append_slots(c, out, capacity, &all);
    }
    if (!any) {
        return (int)e;
    }
    for (size_t i = 0; groups != NULL && i < groups->count; i++, all++) {
        if (all < capacity) {
            out[all] = groups->slot[i];
        }
    }
    *count = all;
    return ERR_OK;
}

int ringkeep_slots(struct ringkeep_client *c,
                   struct ringkeep_slot *out,
                   size_t capacity,
                   size_t *count)
{
    return client_list_slots(c, LISTING_CURRENT, out, capacity, count);
}

static bool has_keyring(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE])
{
    bool has = false;
    client_lock(c);
    for (size_t i = 0; i < c->slots.count && !has; i++) {
        has = memcmp(c->slots.slot[i].keyring_id, keyring_id, ID_SIZE) == 0;
    }
    client_unlock(c);
    return has;
}

static struct ringkeep_client *find(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE])
{
    while (c != NULL && !has_keyring(c, keyring_id)) {
        c = c->more;
    }
    return c;
}

struct ringkeep_client *client_route(struct ringkeep_client *c, const uint8_t keyring_id[ID_SIZE])
{
    if (c->more == NULL || client_is_virtual(c, keyring_id)) {
        return c;
    }
    struct ringkeep_client *found = find(c, keyring_id);
    for (struct ringkeep_client *one = c; one != NULL && found == NULL; one = one->more) {
        if (refresh_slots(one, 0) == ERR_OK) {
            found = find(one, keyring_id);
        }
    }
    return found == NULL ? c : found;
}

unsigned client_user_role(const struct ringkeep_client *c)
{
    if (c->config.role == 0) {
        return RINGKEEP_ROLE_KRCO;
    }
    return c->config.role;
}
