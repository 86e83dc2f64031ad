/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the tombstones of disabled keys, and makes minimum states of them for older clients. */
#include "appliance/object/arrival.h"

#include "appliance/object/transfer.h"
#include "keyring/store/rows.h"
#include "keyring/store/tombstones.h"
#include "proto/key/container.h"
#include "proto/stored/merge.h"
#include "proto/stored/use_tombstone.h"
#include "proto/version.h"

struct keyring_view {
    const struct store_view *view;
    struct bytes id;
};

/* A tombstone that cannot be read counts, so that the key does not become usable. */
static bool has_tombstone(const void *arg, const uint8_t id[ID_SIZE])
{
    const struct keyring_view *k = arg;
    const struct rows_key key = rows_key_pair(k->id, bytes_of(id, ID_SIZE));
    struct tombstone_index index;
    return tombstones_find(k->view, rows_key_bytes(&key), &index) != ERR_OK || index.position != 0;
}

uint32_t arrival_last_use(const struct request *r,
                          const struct store_view *v,
                          const uint8_t id[ID_SIZE])
{
    const struct keyring_view k = { v, bytes_of(r->session.keyring_id, ID_SIZE) };
    return use_tombstone_find(id, has_tombstone, &k);
}

struct restriction arrival_min_for_older(const struct request *r, const uint8_t id[ID_SIZE])
{
    const struct rows_key key =
        rows_key_pair(bytes_of(r->session.keyring_id, ID_SIZE), bytes_of(id, ID_SIZE));
    if (r->client->minor >= MINOR_OF_MIN_STATES || r->transaction != 0 || r->sealed.size > 0 ||
        rows_exist(r->view, STORE_OBJECTS, rows_key_bytes(&key)) == ERR_OK) {
        return (struct restriction){ .flags = 0 };
    }
    return use_tombstone_state(arrival_last_use(r, r->view, id), clock_wall_s(r->a->clock));
}

/* -- an older client's archive -- */

/* With their states, the objects of a full container exceed one reply of the core. So the core
 * unpacks CONTAINER_STATES at a time, and the replies are joined. */
#define SECTIONS (CORE_OUT(BLOB_INSERT, tags) + 1u)
struct rounds {
    struct core_request q; /* borrows the archive from the request */
    struct buf choices;
    struct bytes rest; /* of the choices */
    struct buf section[SECTIONS];
    uint64_t needs;
};

static void rounds_drop(void *state)
{
    struct rounds *x = state;
    buf_drop(&x->choices);
    for (size_t i = 0; i < SECTIONS; i++) {
        buf_drop(&x->section[i]);
    }
}

static void on_round(struct request *r, enum err e, const struct core_reply *core);

static void next_round(struct request *r)
{
    struct rounds *x = r->state;
    const struct bytes from = x->rest;
    struct bytes one;
    unsigned taken = 0;
    while (taken < CONTAINER_STATES && container_list_next(&x->rest, &one)) {
        taken++;
    }
    x->q.section[CORE_IN(BLOB_INSERT, choices)] = bytes_of(from.data, from.size - x->rest.size);
    request_core(r, &x->q, on_round);
}

/* transfer_insert needs the request's state for itself. */
static void insert_joined(struct request *r)
{
    struct rounds *held = r->state, x = *held;
    struct core_reply joined = { .number = x.needs };
    *held = (struct rounds){ .needs = 0 };
    request_drop_state(r);
    for (size_t i = 0; i < SECTIONS; i++) {
        joined.section[i] = buf_bytes(&x.section[i]);
    }
    transfer_insert(r, ERR_OK, &joined);
    rounds_drop(&x);
}

static void on_round(struct request *r, enum err e, const struct core_reply *core)
{
    struct rounds *x = r->state;
    for (size_t i = 0; i < SECTIONS && e == ERR_OK; i++) {
        e = buf_append(&x->section[i], core->section[i], LIMIT_RING_LARGE);
    }
    if (!request_require(r, e)) {
        return;
    }
    x->needs |= core->number;
    if (x->rest.size > 0) {
        next_round(r);
    } else {
        insert_joined(r);
    }
}

/* ERR_NOTFOUND if no choice gets a state. */
static enum err add_states(const struct request *r, struct bytes choices, struct buf *out)
{
    bool adds = false;
    while (choices.size > 0) {
        struct key_choice choice;
        TRY(key_choices_next(&choices, &choice));
        choice.min_state = arrival_min_for_older(r, choice.id);
        adds = adds || choice.min_state.flags != 0;
        TRY(key_choices_add(out, choice));
    }
    REQUIRE(adds, ERR_NOTFOUND);
    return ERR_OK;
}

bool arrival_unpack_for_older(struct request *r, const struct core_request *q)
{
    BUF_SCOPED choices = { 0 };
    const enum err e = add_states(r, q->section[CORE_IN(BLOB_INSERT, choices)], &choices);
    if (e == ERR_NOTFOUND) {
        return false;
    }
    if (!request_require(r, e)) {
        return true;
    }
    struct rounds *x = request_state(r, sizeof *x, rounds_drop);
    if (x != NULL) {
        *x = (struct rounds){ .q = *q, .choices = choices, .rest = buf_bytes(&choices) };
        x->q.section[CORE_IN(DOMAIN_RECEIVE, stored)] = bytes_of(NULL, 0); /* for session copies */
        choices = (struct buf){ 0 };
        next_round(r);
    }
    return true;
}
