/* SPDX-License-Identifier: Apache-2.0 */
/* Handles the client requests HELLO, SLOTS, CHALLENGE, REFRESH, CLOSE and RANDOM. Loop thread. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/request/ca.h"
#include "appliance/request/current.h"
#include "appliance/request/dispatch.h"
#include "appliance/request/ops.h"
#include "appliance/state/refused_clients.h"
#include "appliance/task/membership.h"
#include "keyring/store/query.h"
#include "proto/suite.h"
#include "proto/version.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

#define FRESH_MS 1000u /* how long a first hello waits for its barrier */

/* -- slots ------------------------------------------------------------------------- */

/* As many rows as a frame holds (about 90 bytes each). */
#define SLOT_ROWS 1400u
#define HELLO_SLOT_ROWS 64u /* leaves space for the rest of the reply */

struct slots {
    const struct store_view *view;
    struct bytes after; /* resume after this keyring id; empty for the first page */
    unsigned count, limit;
    bool more;
    Ringkeep__SlotRow row[SLOT_ROWS];
    Ringkeep__SlotRow *pointer[SLOT_ROWS];
    uint8_t id[SLOT_ROWS][ID_SIZE];
    char label[SLOT_ROWS][LIMIT_LABEL + 1];
};

static enum err take_slot(void *arg, struct bytes key, const Ringkeep__AssignmentRow *assignment)
{
    struct slots *s = arg;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    assert(key.size == X509_SPKI_HASH + ID_SIZE);
    if (s->after.size == ID_SIZE &&
        memcmp(key.data + X509_SPKI_HASH, s->after.data, ID_SIZE) <= 0) {
        return ERR_OK;
    }
    if (s->count == s->limit) {
        s->more = true;
        return ERR_NOTFOUND;
    }
    const unsigned i = s->count;
    memcpy(s->id[i], key.data + X509_SPKI_HASH, ID_SIZE);
    const enum err e = query_keyring(s->view, s->id[i], &keyring);
    /* a deleted keyring keeps its assignments */
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    (void)strncpy(s->label[i], keyring->label, LIMIT_LABEL); /* the last byte is already NUL */
    ringkeep__slot_row__init(&s->row[i]);
    s->row[i].slot = assignment->slot;
    s->row[i].keyring_id = wire_array(s->id[i], ID_SIZE);
    s->row[i].label = s->label[i];
    s->row[i].active = keyring->active;
    s->row[i].strict = keyring->strict != 0;
    s->pointer[i] = &s->row[i];
    s->count++;
    return ERR_OK;
}

/* Adds a page of the client's slots to the reply, which then points into `s`. */
static enum err put_slots(const struct request *r, struct slots *s, Ringkeep__Reply *reply)
{
    const struct bytes mine = bytes_of(r->client->spki_hash, X509_SPKI_HASH);
    TRY(query_each_assignment(s->view, mine, take_slot, s));
    reply->n_slots = s->count;
    reply->slots = s->pointer;
    reply->has_more = 1;
    reply->more = s->more;
    return ERR_OK;
}

void op_slots(struct request *r)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    struct slots *s = request_state(r, sizeof *s, NULL);
    if (s == NULL) {
        return;
    }
    const Ringkeep__Slots *slots = r->message;
    s->view = r->view;
    s->limit = SLOT_ROWS;
    s->after = slots->has_after ? wire_bytes(slots->after) : bytes_of(NULL, 0);
    if (request_require(r, put_slots(r, s, &reply))) {
        request_reply(r, &reply);
    }
}

/* -- hello ----------------------------------------------------------------------- */

static void fill_map(const struct cluster_member *members,
                     unsigned count,
                     Ringkeep__MapMember *rows,
                     Ringkeep__MapMember **pointers)
{
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &members[i];
        ringkeep__map_member__init(&rows[i]);
        rows[i].member_id = wire_array(m->member_id, ID_SIZE);
        rows[i].name = wire_text(m->name);
        rows[i].address = wire_text(m->client_address);
        rows[i].authorized = (m->self || m->alive) && m->authorized;
        rows[i].leader = m->leader;
        pointers[i] = &rows[i];
    }
}

/* Finds the client's affinity group, which the caller frees. *out stays NULL if it has none. */
static enum err find_affinity(struct request *r, Ringkeep__AffinityRow **out)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    TRY(store_view_open(r->a->store, &view));
    enum err e = query_client(view, r->client->spki_hash, &client);
    if (e == ERR_OK && client->has_affinity) {
        e = query_affinity(view, client->affinity, out);
    }
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    return ERR_OK;
}

/* Marks the client's own affinity group in the map. Listing all groups would not fit a frame. */
static void fill_affinity(const Ringkeep__AffinityRow *group, Ringkeep__Map *map)
{
    map->affinity = group == NULL ? NULL : group->name;
    for (size_t i = 0; group != NULL && i < map->n_members * group->n_members; i++) {
        Ringkeep__MapMember *row = map->members[i % map->n_members];
        const Ringkeep__AffinityMember *m = group->members[i / map->n_members];
        if (bytes_equal(wire_bytes(row->member_id), wire_bytes(m->member_id))) {
            row->has_preferred = 1;
            row->preferred = 1;
            row->has_standby = 1;
            row->standby = m->standby;
        }
    }
}

/* Adds the first slots, if the hello has waited for them and a request for them would succeed. The
 * caller frees the result after the reply. */
static struct slots *fill_slots(struct request *r, Ringkeep__Reply *reply)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!r->confirmed || r->client->ca_retired ||
        appliance_state_check(r->a, CORE_MEMBER) != ERR_OK ||
        store_view_open(r->a->store, &view) != ERR_OK || client_check(r->client, view) != ERR_OK) {
        return NULL;
    }
    struct slots *s = calloc(1, sizeof *s);
    if (s != NULL) {
        const uint64_t index = store_view_index(view);
        if (index > r->index) {
            r->index = index;
        }
        s->view = view;
        s->limit = HELLO_SLOT_ROWS;
        (void)put_slots(r, s, reply); /* without them, the client asks again */
    }
    return s;
}

static void answer_hello(struct request *r, Ringkeep__CaNews *news, Ringkeep__Lineage *trust)
{
    struct cluster_member members[LIMIT_MEMBERS];
    Ringkeep__MapMember rows[LIMIT_MEMBERS], *pointers[LIMIT_MEMBERS];
    Ringkeep__Map map = RINGKEEP__MAP__INIT;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    uint8_t id[ID_SIZE], member[ID_SIZE];
    map.epoch = current_map_epoch(r->a); /* read first, so never newer than the list */
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    fill_map(members, count, rows, pointers);
    map.n_members = count;
    map.members = pointers;
    static char software[] = RINGKEEP_VERSION;
    ROW_SCOPED Ringkeep__AffinityRow *group = NULL; /* the map points into it */
    if (!request_require(r, find_affinity(r, &group))) {
        return;
    }
    fill_affinity(group, &map);
    reply.has_wall_s = 1;
    reply.wall_s = clock_wall_s(r->a->clock);
    reply.software = software;
    cluster_id(r->a->cluster, id);
    cluster_member_id(r->a->cluster, member);
    /* A removed member's map would make the client forget the current members. */
    reply.map = count > 0 && !members[0].from_welcome ? &map : NULL;
    reply.ca = news;
    reply.trust = trust;
    reply.has_cluster_id = 1;
    reply.cluster_id = wire_array(id, sizeof id);
    reply.has_member_id = 1;
    reply.member_id = wire_array(member, sizeof member);
    struct slots *slots = fill_slots(r, &reply);
    request_reply(r, &reply);
    free(slots);
}

static void on_visible(struct request *r, enum err e, uint64_t index)
{
    (void)index;
    r->confirmed = e == ERR_OK;
    request_ca_hello(r, answer_hello);
}

static void on_fresh(struct request *r, enum err e, uint64_t index)
{
    const Ringkeep__Hello *hello = r->message;
    /* without a majority, use the local state */
    if (e == ERR_OK) {
        r->index = index;
    }
    if (e == ERR_OK && hello->slots) {
        request_visible_within(r, index, LIMIT_HEDGE_MS, on_visible);
    } else {
        request_ca_hello(r, answer_hello);
    }
}

static void refuse_too_old(struct request *r)
{
    const Ringkeep__Hello *hello = r->message;
    struct client *c = r->client;
    refused_clients_add(c->refused, c->name, hello->minor, hello->software,
                        clock_boot_ms(r->a->clock));
    c->too_old = true;
    r->advice = strdup("the cluster refuses releases before " RELEASE_FLOOR
                       ": move this client or gateway to " RELEASE_FLOOR " or later");
    dispatch_refuse(r, ERR_UNSUPPORTED);
}

/* An application that has seen no state yet starts after a barrier, so it sees an assignment or
 * password change that was just made through another member. */
void op_hello(struct request *r)
{
    const Ringkeep__Hello *hello = r->message;
    if (hello->major != PROTOCOL_MAJOR) {
        request_fail(r, ERR_UNSUPPORTED);
        return;
    }
    if (hello->minor < PROTOCOL_MINOR_FLOOR) {
        refuse_too_old(r);
        return;
    }
    if (hello->ping) {
        Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
        request_reply(r, &reply);
        return;
    }
    r->client->is_older = hello->minor < PROTOCOL_MINOR;
    refused_clients_clear(r->client->refused, r->client->name);
    if (hello->has_min_index || !cluster_is_member(r->a->cluster)) {
        request_ca_hello(r, answer_hello);
        return;
    }
    request_barrier(r, FRESH_MS, on_fresh);
}

/* -- challenge ------------------------------------------------------------------------ */

/* Adds the successor list, signed by the recovery key, so that clients trust a restored cluster. */
static enum err put_successors(const struct request *r,
                               Ringkeep__ClusterRow **row,
                               Ringkeep__Reply *reply)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(r->a->store, &view));
    const enum err e = query_cluster(view, row);
    if (e == ERR_OK) {
        reply->has_successors = (*row)->has_successors;
        reply->successors = (*row)->successors;
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return e;
}

static void on_challenge(struct request *r, enum err e, const struct core_reply *core)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    if (!request_require(r, e)) {
        return;
    }
    const Ringkeep__Challenge *m = r->message;
    const struct bytes offer = core->section[CORE_OUT(CHALLENGE, offer)];
    if (!m->has_probe && suite_offer_level(offer) == SUITE_REQUIRED) {
        request_fail(r, ERR_SUITE); /* a client without ML-KEM would seal in suite 1 */
        return;
    }
    reply.has_suite_offer = m->has_probe && offer.size > 0;
    reply.suite_offer = wire_data(offer);
    reply.has_challenge = 1;
    reply.challenge = wire_data(core->section[CORE_OUT(CHALLENGE, challenge)]);
    reply.has_login_key = 1;
    reply.login_key = wire_data(core->section[CORE_OUT(CHALLENGE, login_key)]);
    reply.has_identities = 1;
    reply.identities = wire_data(core->section[CORE_OUT(CHALLENGE, identities)]);
    reply.has_data = core->section[CORE_OUT(CHALLENGE, signature)].size >
                     0; /* the core's signature of the identities */
    reply.data = wire_data(core->section[CORE_OUT(CHALLENGE, signature)]);
    if (request_require(r, put_successors(r, &row, &reply))) {
        request_reply(r, &reply);
    }
}

static void ask_challenge(struct request *r, request_core_cb cb)
{
    const Ringkeep__Challenge *m = r->message;
    const struct core_request q = { .command = CORE_CHALLENGE,
                                    .section = { wire_bytes(m->probe) } };
    request_core(r, &q, cb);
}

static void on_membership_updated(void *arg, enum err e, const struct core_reply *core)
{
    (void)e;
    (void)core;
    ask_challenge(arg, on_challenge);
}

static void on_first_challenge(struct request *r, enum err e, const struct core_reply *core)
{
    if (e != ERR_OK || !task_update_membership(&r->task, core, on_membership_updated)) {
        on_challenge(r, e, core);
    }
}

void op_challenge(struct request *r)
{
    const Ringkeep__Challenge *m = r->message;
    if (m->has_probe && m->probe.len != 32) {
        request_fail(r, ERR_MALFORMED);
        return;
    }
    ask_challenge(r, on_first_challenge);
}

/* -- refresh, close, random ------------------------------------------------------------- */

static void on_ticket(struct request *r, enum err e, const struct core_reply *core)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (!request_require(r, e)) {
        return;
    }
    reply.has_ticket = 1;
    reply.ticket = wire_data(core->section[CORE_OUT(REFRESH, ticket)]);
    request_reply(r, &reply);
}

void op_refresh(struct request *r)
{
    const struct core_request q = { .command = CORE_REFRESH, .handle = r->session.handle };
    request_core(r, &q, on_ticket);
}

void op_close(struct request *r)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    sessions_end(r->a->sessions, &r->client->sessions, r->session.id);
    request_reply(r, &reply);
}

void op_random(struct request *r)
{
    const Ringkeep__Random *random = r->message;
    if (random->size == 0 || random->size > LIMIT_DATA) {
        request_fail(r, ERR_DATA_LENGTH);
        return;
    }
    const struct core_request q = { .command = CORE_RANDOM, .number = random->size };
    request_core(r, &q, request_reply_data);
}
