/* SPDX-License-Identifier: Apache-2.0 */
/* Collects key uses from every member, since each has counts and unreported uses of its own, and
 * merges them with the replicated ones. */
#include "client/uses.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "client.pb-c.h"
#include "client/base/text.h"
#include "client/link/call.h"
#include "client/link/virtual.h"
#include "proto/use_clients.h"
#include "proto/version.h"
#include "proto/wire.h"

#define IDS_AT_ONCE 240u /* with the other fields, below 4,096 bytes */

/* -- rows -- */

void client_uses_drop(struct client_uses *u)
{
    free(u->row);
}

static void raise_to(uint64_t *value, uint64_t other)
{
    if (other > *value) {
        *value = other;
    }
}

void client_use_merge(struct client_use *into, const struct client_use *other)
{
    if (other->last_s > into->last_s) {
        into->last_s = other->last_s;
        memcpy(into->client, other->client, sizeof into->client);
    }
    if (other->refused_s > into->refused_s) {
        into->refused_s = other->refused_s;
        memcpy(into->refused_client, other->refused_client, sizeof into->refused_client);
    }
    if (other->caller_s > into->caller_s) {
        into->caller_s = other->caller_s;
        memcpy(into->caller, other->caller, sizeof into->caller);
        memcpy(into->caller_client, other->caller_client, sizeof into->caller_client);
    }
    into->count += other->count;
    raise_to(&into->fetched_s, other->fetched_s);
    raise_to(&into->created_s, other->created_s);
    raise_to(&into->arrived_s, other->arrived_s);
}

static int by_object(const void *a, const void *b)
{
    const struct client_use *one = a, *two = b;
    return memcmp(one->object_id, two->object_id, ID_SIZE);
}

static int by_client(const void *a, const void *b)
{
    const struct client_use *one = a, *two = b;
    int order = by_object(a, b);
    if (order == 0) {
        order = (one->client[0] == '\0') - (two->client[0] == '\0');
    }
    return order != 0 ? order : strcmp(one->client, two->client);
}

static void merge_rows(struct client_uses *u)
{
    int (*const compare)(const void *, const void *) = u->by_client ? by_client : by_object;
    size_t last = 0;
    if (u->count == 0) {
        return;
    }
    qsort(u->row, u->count, sizeof u->row[0], compare);
    for (size_t i = 1; i < u->count; i++) {
        if (compare(&u->row[last], &u->row[i]) == 0) {
            client_use_merge(&u->row[last], &u->row[i]);
        } else {
            u->row[++last] = u->row[i];
        }
    }
    u->count = last + 1;
}

size_t client_uses_rows(const struct client_uses *u, const uint8_t object_id[ID_SIZE], size_t *end)
{
    struct client_use wanted = { 0 };
    const struct client_use *found = NULL;
    memcpy(wanted.object_id, object_id, ID_SIZE);
    if (u->count != 0) {
        found = bsearch(&wanted, u->row, u->count, sizeof u->row[0], by_object);
    }
    if (found == NULL) {
        return *end = 0;
    }
    size_t first = (size_t)(found - u->row);
    for (*end = first + 1; *end < u->count && by_object(found, &u->row[*end]) == 0;) {
        ++*end;
    }
    while (first > 0 && by_object(found, &u->row[first - 1]) == 0) {
        first--;
    }
    return first;
}

struct client_use client_uses_of(const struct client_uses *u, const uint8_t object_id[ID_SIZE])
{
    struct client_use none = { 0 };
    size_t end = 0;
    const size_t first = client_uses_rows(u, object_id, &end);
    memcpy(none.object_id, object_id, ID_SIZE);
    return first < end ? u->row[first] : none;
}

static enum err add_row(struct client_uses *u, const Ringkeep__UsesRow *row)
{
    struct client_use use = { .count = row->count,
                              .last_s = row->last_s,
                              .refused_s = row->refused_s,
                              .fetched_s = row->fetched_s };
    REQUIRE(row->object_id.len == ID_SIZE, ERR_PROTOCOL);
    memcpy(use.object_id, row->object_id.data, ID_SIZE);
    if (row->created) {
        use.created_s = row->since_s;
    } else {
        use.arrived_s = row->since_s;
    }
    if (row->client != NULL) {
        (void)snprintf(use.client, sizeof use.client, "%s", row->client);
    }
    if (row->refused_client != NULL) {
        (void)snprintf(use.refused_client, sizeof use.refused_client, "%s", row->refused_client);
    }
    if (row->caller != NULL && row->caller_client != NULL) {
        use.caller_s = row->caller_s;
        (void)snprintf(use.caller, sizeof use.caller, "%s", row->caller);
        (void)snprintf(use.caller_client, sizeof use.caller_client, "%s", row->caller_client);
    }
    if (u->count == u->capacity) {
        const size_t capacity = 2 * u->capacity + 16;
        struct client_use *rows = realloc(u->row, capacity * sizeof *rows);
        REQUIRE(rows != NULL, ERR_NOMEM);
        u->row = rows;
        u->capacity = capacity;
    }
    u->row[u->count++] = use;
    return ERR_OK;
}

/* -- asking the members of one cluster -- */

struct survey {
    struct ringkeep_client *c;
    const uint8_t *keyring_id;
    struct client_uses *out;
    unsigned members, newest; /* as the member with the newest state has counted; that member */
    uint64_t index;
    uint64_t heard; /* a bit for each member, since two endpoints may lead to the same one */
};

/* A member of 1.0.0 whose cluster is held below version 10 knows no refusals, and no bounds of a
 * loss. */
static enum err take_gaps(struct client_uses *u, const Ringkeep__UsesKnown *known)
{
    raise_to(&u->refusals_s, known->has_refusals_s ? known->refusals_s : CLIENT_USES_NOT_KEPT);
    if (known->has_gaps) {
        REQUIRE(use_gaps_decode(wire_bytes(known->gaps), &u->gaps), ERR_PROTOCOL);
    } else if (known->has_begun_s) {
        use_gaps_add(&u->gaps, known->begun_s, known->since_s);
    }
    return ERR_OK;
}

static enum err take_reply(struct survey *s, unsigned member, const Ringkeep__Reply *reply)
{
    const Ringkeep__UsesKnown *known = reply->uses_known;
    REQUIRE(known != NULL, ERR_PROTOCOL);
    for (size_t i = 0; i < reply->n_uses; i++) {
        TRY(add_row(s->out, reply->uses[i]));
    }
    TRY(take_gaps(s->out, known));
    if (known->caller != NULL) {
        (void)snprintf(s->out->caller, sizeof s->out->caller, "%s", known->caller);
    }
    s->out->counted = s->out->counted || known->counted;
    raise_to(&s->out->since_s, known->since_s);
    raise_to(&s->out->begun_s, known->has_begun_s ? known->begun_s : known->since_s);
    if (s->out->now_s == 0 || known->now_s < s->out->now_s) {
        s->out->now_s = known->now_s;
    }
    s->heard |= UINT64_C(1) << known->member % 64;
    if (reply->index >= s->index) {
        s->index = reply->index;
        s->newest = member;
        s->members = known->members;
    }
    return ERR_OK;
}

/* Returns false unless the reply's cursor advances. */
static bool turn_page(Ringkeep__Uses *m, const Ringkeep__Reply *reply)
{
    if (reply->uses_known->stored_after > m->stored_after) {
        m->stored_after = reply->uses_known->stored_after;
        return true;
    }
    m->has_after = reply->after > m->after;
    m->after = reply->after;
    return m->has_after;
}

static enum err prepare_page(struct client_call *call, void *arg)
{
    Ringkeep__Uses *m = arg;
    m->has_by_client = m->by_client && call->first.conn->minor >= MINOR_OF_USE_CLIENTS;
    return ERR_OK;
}

static enum err read_pages(struct survey *s, unsigned member, Ringkeep__Uses m)
{
    m.has_last_uses = m.last_uses = 1;
    m.by_client = s->out->by_client;
    for (bool more = true; more;) {
        struct client_request r = { CLIENT_REQUEST(s->keyring_id, USES, m),
                                    .timeout_ms = LIMIT_READ_BARRIER_MS, .prepare = prepare_page,
                                    .arg = &m, .excluded = ~(UINT64_C(1) << member) };
        enum err e = client_call_run(s->c, &r);
        if (e == ERR_OK) {
            e = take_reply(s, member, r.reply);
        }
        more = e == ERR_OK && turn_page(&m, r.reply);
        message_drop(&r.arena);
        if (e == ERR_POLICY) {
            s->out->since_s = CLIENT_USES_NOT_KEPT;
            return ERR_OK;
        }
        TRY(e);
    }
    return ERR_OK;
}

static enum err read_member(struct survey *s, unsigned member, struct bytes ids)
{
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    if (ids.size == 0) {
        return read_pages(s, member, m);
    }
    m.has_object_ids = 1;
    const size_t step = (size_t)(s->out->by_client ? USE_CLIENTS_ASKED : IDS_AT_ONCE) * ID_SIZE;
    for (size_t at = 0; at < ids.size; at += step) {
        const size_t left = ids.size - at;
        m.object_ids = wire_array(ids.data + at, left < step ? left : step);
        TRY(read_pages(s, member, m));
    }
    return ERR_OK;
}

static uint64_t all_members(struct ringkeep_client *c)
{
    uint64_t set = 0;
    client_lock(c);
    for (unsigned i = 0; i < c->member_end; i++) {
        const struct client_member *m = &c->members[i];
        if (m->used && (m->mapped || !c->have_map)) {
            set |= UINT64_C(1) << i;
        }
    }
    client_unlock(c);
    return set;
}

/* The newest store is read last, so it has whatever a member had evicted before it answered. */
static enum err read_keyring(struct survey *s, struct bytes ids)
{
    Ringkeep__Uses stored = RINGKEEP__USES__INIT;
    unsigned asked = 0, answered = 0;
    for (uint64_t left = all_members(s->c); left != 0; left &= left - 1) {
        const enum err e = read_member(s, (unsigned)__builtin_ctzll(left), ids);
        REQUIRE(e != ERR_NOMEM, e);
        asked++;
        answered += e == ERR_OK;
    }
    stored.has_stored_after = 1;
    if (answered > 0 && ids.size == 0 && s->members > 0 &&
        read_pages(s, s->newest, stored) != ERR_OK) {
        answered--;
    }
    const unsigned heard = (unsigned)__builtin_popcountll(s->heard);
    if (answered < asked) {
        s->out->silent += asked - answered;
    } else if (heard < s->members && s->out->since_s != CLIENT_USES_NOT_KEPT) {
        s->out->silent += s->members - heard;
    }
    return ERR_OK;
}

/* -- keyrings and HA groups -- */

struct question {
    struct bytes object_ids;
    struct client_uses *out;
};

static enum err read_in(void *arg, const struct keyring_visit *k)
{
    const struct question *q = arg;
    struct survey s = { .c = k->client, .keyring_id = k->id, .out = q->out };
    return read_keyring(&s, q->object_ids);
}

enum err client_uses_read(struct ringkeep_client *c,
                          const uint8_t keyring_id[ID_SIZE],
                          struct bytes object_ids,
                          struct client_uses *out)
{
    struct question q = { object_ids, out };
    out->group = c->groups != NULL ? c->groups->group_of(c, keyring_id) : NULL;
    TRY(client_each_keyring(c, keyring_id, KEYRINGS_ALL, read_in, &q));
    if (out->now_s == 0) {
        out->now_s = clock_wall_s(clock_system());
    }
    merge_rows(out);
    return ERR_OK;
}

static enum err created_in(void *arg, const struct keyring_visit *k)
{
    struct client_use *use = arg;
    Ringkeep__Uses m = RINGKEEP__USES__INIT;
    struct client_request r = { CLIENT_REQUEST(k->id, USES, m),
                                .timeout_ms = LIMIT_READ_BARRIER_MS };
    m.has_last_uses = m.last_uses = m.has_object_ids = 1;
    m.object_ids = wire_array(use->object_id, ID_SIZE);
    const enum err e = client_call_run(k->client, &r);
    for (size_t i = 0; e == ERR_OK && i < r.reply->n_uses; i++) {
        if (r.reply->uses[i]->created) {
            use->created_s = r.reply->uses[i]->since_s;
        }
    }
    message_drop(&r.arena);
    return use->created_s != 0 ? ERR_OK : ERR_NOTFOUND;
}

uint64_t client_uses_created(struct ringkeep_client *c,
                             const uint8_t keyring_id[ID_SIZE],
                             const uint8_t object_id[ID_SIZE])
{
    struct client_use use = { .created_s = 0 };
    const struct client_text text = client_text_save();
    memcpy(use.object_id, object_id, ID_SIZE);
    (void)!client_each_keyring(c, keyring_id, KEYRINGS_FIRST, created_in, &use);
    client_text_restore(&text);
    return use.created_s;
}
