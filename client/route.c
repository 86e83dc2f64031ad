/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the client's slots across its clusters, and routes each keyring to its cluster. A slot
 * number is the cluster's index in the file times LIMIT_CLUSTER_SLOTS, plus the number that the
 * cluster chose at assignment. It is stable while the section keeps its number. An unreachable
 * cluster keeps its last known slots. */
#include "client/route.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/limits.h"
#include "client/link/call.h"
#include "client/link/hello.h"
#include "client/link/internal.h"

/* -- one cluster ------------------------------------------------------------------------ */

struct slot_list {
    struct ringkeep_slot *slot; /* capacity: LIMIT_ASSIGNMENTS_PER_CLIENT */
    size_t count;
    bool more;
    uint64_t begun_ms;
};

static bool slot_ok(const Ringkeep__SlotRow *row)
{
    return row->keyring_id.len == ID_SIZE && strlen(row->label) <= LIMIT_LABEL &&
           row->slot < LIMIT_CLUSTER_SLOTS;
}

static void fill_slot(const struct ringkeep_client *c,
                      const Ringkeep__SlotRow *row,
                      struct ringkeep_slot *out)
{
    memset(out, 0, sizeof(*out));
    out->slot = (uint64_t)c->index_of_cluster * LIMIT_CLUSTER_SLOTS + row->slot;
    memcpy(out->keyring_id, row->keyring_id.data, ID_SIZE);
    (void)snprintf(out->label, sizeof(out->label), "%s", row->label);
    out->active = row->active;
    out->strict = row->strict;
}

static enum err take_page(struct client_call *call,
                          const Ringkeep__Reply *reply,
                          struct slot_list *t)
{
    for (size_t i = 0; i < reply->n_slots; i++) {
        if (!slot_ok(reply->slots[i]) || t->count == LIMIT_ASSIGNMENTS_PER_CLIENT) {
            client_call_break(call);
            return ERR_PROTOCOL;
        }
        fill_slot(call->client, reply->slots[i], &t->slot[t->count++]);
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
    t->count = 0;
    t->more = true;
    if (first != NULL) {
        TRY(take_page(call, first, t));
    }
    while (t->more) {
        MESSAGE_SCOPED *arena = NULL;
        Ringkeep__Reply *reply = NULL;
        Ringkeep__Slots m = RINGKEEP__SLOTS__INIT;
        m.min_index = client_call_index(call->client);
        m.has_min_index = m.min_index != 0;
        m.has_after = t->count > 0;
        m.after = wire_array(t->count > 0 ? t->slot[t->count - 1].keyring_id : NULL,
                             t->count > 0 ? ID_SIZE : 0);
        TRY(client_call_exchange(call, FRAME_SLOTS, &m, &arena, &reply));
        TRY(take_page(call, reply, t));
    }
    return ERR_OK;
}

static void cache_slots(struct ringkeep_client *c, struct slot_list *t)
{
    client_lock(c);
    struct ringkeep_slot *old = c->slots.slot;
    c->slots.slot = t->slot;
    c->slots.count = t->count;
    client_unlock(c);
    free(old);
}

/* Refreshes one cluster's cached slot list. A timeout of 0 selects the usual call timeout. */
static enum err refresh_slots(struct ringkeep_client *c, uint64_t timeout_ms)
{
    struct slot_list t = { .slot = calloc(LIMIT_ASSIGNMENTS_PER_CLIENT, sizeof(*t.slot)),
                           .begun_ms = client_now_ms() };
    if (t.slot == NULL) {
        return ERR_NOMEM;
    }
    struct client_request r = { .attempt = attempt_slots,
                                .arg = &t,
                                .request_ms = LIMIT_REQUEST_MS,
                                .timeout_ms = timeout_ms };
    const enum err e = client_call_run(c, &r);
    if (e != ERR_OK) {
        free(t.slot);
        return e;
    }
    cache_slots(c, &t);
    return ERR_OK;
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
    const bool knows = c->slots.slot != NULL;
    client_unlock(c);
    return knows;
}

/* Lists the slots of all clusters and HA groups. If one of several clusters is unreachable, its
 * known slots are listed, and it delays the application by at most the connect timeout. */
static int list(struct ringkeep_client *c,
                bool again,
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
        uint64_t timeout_ms = LIMIT_CONNECT_MS;
        if (knows_slots(c)) {
            timeout_ms = LIMIT_READ_BARRIER_MS;
        }
        const enum err one = refresh_slots(c, again || several ? timeout_ms : 0);
        any = any || one == ERR_OK || (several && knows_slots(c));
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
    return list(c, false, out, capacity, count);
}

int ringkeep_slots_again(struct ringkeep_client *c,
                         struct ringkeep_slot *out,
                         size_t capacity,
                         size_t *count)
{
    return list(c, true, out, capacity, count);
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
