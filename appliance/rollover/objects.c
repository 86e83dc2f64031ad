/* SPDX-License-Identifier: Apache-2.0 */
/* Reseals objects in pipelined batches. A member reseals all objects of keyrings with a local
 * login, and the leader also the public objects of the others. Several members may have a login, so
 * each starts at a random object id, and pauses when it runs into another's work. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "appliance/rollover/internal.h"
#include "appliance/state/sessions.h"
#include "keyring/store/deleted_space.h"
#include "proto/key/search.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define SCAN 2048u          /* objects that one batch examines */
#define MARK_OBJECTS 16384u /* objects between checks that all members keep up */
#define REST 4u             /* ratio of pause to work while clients are busy */

/* -- beginning a pass ------------------------------------------------------------------------- */

static void on_opened(void *arg, enum err e, const struct core_reply *reply)
{
    struct rollover_pass *p = arg;
    if (!rollover_resumes(p->s)) {
        return;
    }
    p->running--;
    p->s->opening--;
    p->owns_handle = e == ERR_OK;
    p->handle = e == ERR_OK ? reply->number : 0;
    /* A failed open, or a KRSO's public-only session, must not block the next login's pass. */
    p->used = e == ERR_OK;
    if (e == ERR_OK && reply->section[CORE_OUT(OPEN, role)].size == 1) {
        p->public_only = reply->section[CORE_OUT(OPEN, role)].data[0] == ROLE_KRSO;
    }
    rollover_pass_prefer(p); /* otherwise every keyring would be open before the first batch */
    rollover_pass_update(p);
}

static void open_pass(struct rollover_pass *p, const struct core_request *q)
{
    p->used = rollover_ask(p->s, q, on_opened, p) == ERR_OK;
    if (p->used) {
        p->running++;
    }
    if (p->used) {
        p->s->opening++;
    }
}

void rollover_login(const struct appliance *a,
                    const struct store_view *view,
                    const Ringkeep__KeyringRow *k,
                    const struct core_request *open)
{
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    struct rollover *s = a->rollover;
    if (s == NULL || !s->rolled || query_cluster(view, &c) != ERR_OK ||
        !rollover_keyring_waits(c, k)) {
        return;
    }
    struct rollover_pass *p = rollover_pass_add(s, k->keyring_id.data, false);
    if (p != NULL) {
        open_pass(p, open);
    }
}

void rollover_objects_consider(struct rollover *s, const Ringkeep__KeyringRow *k)
{
    const Ringkeep__KeyringCensus *census = rollover_census(s->cluster, k);
    if (census == NULL || census->has_cursor || rollover_left(census) == 0) {
        return;
    }
    const struct session_keyring *open = sessions_keyring(s->a->sessions, k->keyring_id.data);
    uint64_t handle = 0;
    if (open != NULL) {
        handle = sessions_user_handle(open);
    }
    if (handle == 0 && (!s->leads || census->public_left == 0)) {
        return;
    }
    struct rollover_pass *p = rollover_pass_add(s, k->keyring_id.data, handle == 0);
    if (p != NULL) {
        p->handle = handle;
    }
}

/* -- one batch -------------------------------------------------------------------------------- */

struct batch {
    struct rollover_pass *pass;
    uint64_t begun_ms, next_handle, count;
    size_t deleted, deleted_max;         /* a batch has either deleted objects or live ones */
    uint64_t number[LIMIT_RESEAL_BATCH]; /* of the deleted objects, whose ids all differ */
    uint8_t id[LIMIT_RESEAL_BATCH][ID_SIZE];
    unsigned scanned;
    size_t size;
    uint8_t blobs[LIMIT_ROLLOVER_BATCH];
};

/* While clients are busy, batches run in bursts with pauses between them. The batches of a burst
 * share one store commit, which writes far fewer pages than a commit for each. The pause scales
 * with the member count, because each member applies the batches of all. */
static void end_burst(struct rollover *s)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const uint64_t now = rollover_now(s);
    const uint64_t rest_ms =
        (now - s->burst_ms) * REST * cluster_members(s->a->cluster, members, LIMIT_MEMBERS);
    s->rested_ms = now + MIN(rest_ms, LIMIT_ROLLOVER_REST_MS);
    s->burst = 0;
}

/* Ends a batch. The pass survives a transient failure, because its login may not come again. */
static void end_batch(struct batch *b, enum err e)
{
    struct rollover_pass *p = b->pass;
    struct rollover *s = p->s;
    const bool again = e != ERR_OK && (err_class_of(e) == ERR_CLASS_RETRY || e == ERR_FULL);
    s->batch_ms = rollover_now(s) + (again ? LIMIT_RESEAL_RETRY_MS : 0);
    p->failed = p->failed || again;
    p->done = p->done || (e != ERR_OK && !again);
    p->running--;
    if (--s->batches == 0) {
        end_burst(s);
    }
    rollover_pass_update(p);
    free(b);
}

/* Adjusts the number of concurrent batches by their latency. Applications' writes queue behind the
 * batches of all members, so a slow batch means that applications are waiting too. */
static void adapt_window(struct rollover *s, uint64_t batch_ms)
{
    if (batch_ms > LIMIT_ROLLOVER_SLOW_MS) {
        if (s->window > 0) {
            s->window--;
        }
    } else if (s->batches > s->window && s->window + 1 < LIMIT_ROLLOVER_BATCHES) {
        s->window++;
    }
}

static void on_committed(void *arg, enum err e, const struct outcome *outcome)
{
    struct batch *b = arg;
    struct rollover_pass *p = b->pass;
    struct rollover *s = p->s;
    if (!rollover_resumes(s)) {
        free(b);
        return;
    }
    e = rollover_note(s, e, outcome);
    if (e == ERR_OK && outcome->number < b->count / 2) {
        p->expires_ms = rollover_now(s) + ROLLOVER_PAUSE_MS;
    }
    adapt_window(s, rollover_now(s) - b->begun_ms);
    s->since_mark += (unsigned)b->count;
    if (e == ERR_OK && s->since_mark >= MARK_OBJECTS) {
        s->since_mark = 0;
        s->mark_index = s->next_mark_index;
        s->next_mark_index = outcome->index;
        s->mark_ms = rollover_now(s) + LIMIT_REQUEST_MS;
    }
    end_batch(b, e);
}

/* Returns b->deleted if no deleted object of the batch has this blob's id. */
static size_t deleted_index(const struct batch *b, struct bytes blob)
{
    struct blob_header h;
    size_t i = blob_parse(blob, &h) == ERR_OK ? 0 : b->deleted;
    while (i < b->deleted && !id_equal(b->id[i], h.object_id)) {
        i++;
    }
    return i;
}

/* The core omits damaged objects, so the others are recognized by their ids. */
static enum err name_deleted(const struct batch *b, Ringkeep__SmkObjects *m)
{
    struct bytes rest = wire_bytes(m->objects), blob;
    m->has_deleted = b->deleted == 1;
    m->deleted = b->number[0];
    while (b->deleted > 1 && blob_take(&rest, SEARCH_TAGS, &blob) == ERR_OK) {
        const size_t i = deleted_index(b, blob);
        REQUIRE(i < b->deleted && m->n_deleted_numbers < b->deleted, ERR_PROTOCOL);
        m->deleted_numbers[m->n_deleted_numbers++] = b->number[i];
    }
    return ERR_OK;
}

static void on_resealed(void *arg, enum err e, const struct core_reply *reply)
{
    struct batch *b = arg;
    struct rollover *s = b->pass->s;
    Ringkeep__SmkObjects m = RINGKEEP__SMK_OBJECTS__INIT;
    uint64_t numbers[LIMIT_RESEAL_BATCH];
    if (!rollover_resumes(s)) {
        free(b);
        return;
    }
    if (e == ERR_OK) {
        b->pass->damaged = b->pass->damaged || reply->number < b->count;
        b->count = reply->number;
        m.keyring_id = wire_array(b->pass->keyring_id, ID_SIZE);
        m.objects = wire_data(reply->section[CORE_OUT(ROLLOVER_OBJECTS, objects)]);
        m.next_handle = b->next_handle;
        m.deleted_numbers = numbers;
        e = name_deleted(b, &m);
        if (e == ERR_OK && b->count > 0) {
            e = rollover_send(s, RINGKEEP__COMMAND__OP_SMK_OBJECTS, &m, on_committed, b);
        }
    }
    if (e != ERR_OK || b->count == 0) {
        end_batch(b, rollover_note(s, e, NULL));
    }
}

static enum err take_object(void *arg, struct bytes blob)
{
    struct batch *b = arg;
    struct rollover_pass *p = b->pass;
    struct blob_header h;
    p->done = p->wrapped && id_order(p->cursor, p->first) >= 0;
    if (p->done || b->scanned++ == SCAN) {
        return ERR_FULL;
    }
    if (rollover_is_current(p->s->cluster, blob) || blob_parse(blob, &h) != ERR_OK ||
        (p->public_only && h.kind != BLOB_PUBLIC)) {
        return ERR_OK;
    }
    if (b->count == LIMIT_RESEAL_BATCH || blob.size > sizeof b->blobs - b->size) {
        return ERR_FULL;
    }
    memcpy(b->blobs + b->size, blob.data, blob.size);
    b->size += blob.size;
    b->count++;
    return ERR_OK;
}

static enum err take_deleted(void *arg, const Ringkeep__DeletedObjectRow *row)
{
    struct batch *b = arg;
    const struct bytes blob = wire_bytes(row->object->blob);
    struct blob_header h;
    REQUIRE(b->deleted < b->deleted_max && deleted_index(b, blob) == b->deleted, ERR_FULL);
    TRY(take_object(b, blob));
    const uint64_t number = b->pass->deleted++;
    if (b->count > b->deleted) {
        TRY(blob_parse(blob, &h));
        memcpy(b->id[b->deleted], h.object_id, ID_SIZE);
        b->number[b->deleted++] = number;
    }
    return ERR_OK;
}

static enum err fill(struct rollover_pass *p, struct batch *b)
{
    const enum err deleted = deleted_each(p->s->view, p->keyring_id, &p->deleted, take_deleted, b);
    if (deleted == ERR_FULL || (deleted == ERR_OK && b->deleted > 0)) {
        return ERR_OK;
    }
    TRY(deleted);
    while (!p->done) {
        const enum err e =
            rollover_each_object(p->s->view, p->keyring_id, p->cursor, take_object, b);
        if (e == ERR_FULL) {
            return ERR_OK;
        }
        TRY(e);
        p->done = p->wrapped;
        p->wrapped = true;
        memset(p->cursor, 0, ID_SIZE);
    }
    return ERR_OK;
}

static void begin_batch(struct rollover_pass *p, const Ringkeep__KeyringRow *k)
{
    struct rollover *s = p->s;
    struct batch *b = calloc(1, sizeof *b);
    if (b == NULL) {
        return;
    }
    b->pass = p;
    b->begun_ms = rollover_now(s);
    b->next_handle = k->next_handle;
    b->deleted_max = deleted_space_exists(s->cluster) ? LIMIT_RESEAL_BATCH : 1;
    p->running++;
    s->batches++;
    if (s->burst++ == 0) {
        s->burst_ms = b->begun_ms;
    }
    enum err e = fill(p, b);
    const struct core_request q = { .command = CORE_ROLLOVER_OBJECTS,
                                    .handle = p->handle,
                                    .section = { bytes_of(s->current, ID_SIZE),
                                                 bytes_of(b->blobs, b->size) } };
    if (e == ERR_OK && b->count > 0) {
        e = rollover_ask(s, &q, on_resealed, b);
    }
    if (e != ERR_OK || b->count == 0) {
        end_batch(b, rollover_note(s, e, NULL));
    }
}

/* -- the round -------------------------------------------------------------------------------- */

/* Waits for slow members: the log keeps few batches, so lagging would force a state transfer. */
static bool members_keep_up(struct rollover *s)
{
    struct cluster_member members[LIMIT_MEMBERS];
    unsigned count = 0;
    if (rollover_now(s) < s->mark_ms) {
        count = cluster_members(s->a->cluster, members, LIMIT_MEMBERS);
    }
    for (unsigned i = 0; i < count; i++) {
        if (members[i].alive && members[i].applied_index < s->mark_index) {
            return false;
        }
    }
    s->mark_ms = 0;
    return true;
}

static void advance(struct rollover_pass *p)
{
    static const uint8_t no_client[32];
    ROLLOVER_KEYRING_SCOPED k = { 0 };
    struct rollover *s = p->s;
    if (rollover_keyring_get(s->view, bytes_of(p->keyring_id, ID_SIZE), &k) != ERR_OK ||
        !rollover_keyring_waits(s->cluster, k.row)) {
        p->done = true;
    } else if (rollover_census(s->cluster, k.row) == NULL) {
        p->expires_ms = rollover_now(s) + LIMIT_RESEAL_RETRY_MS; /* old blobs may still arrive */
    } else if (p->handle == 0) {
        const struct core_request q = { .command = CORE_OPEN_PUBLIC,
                                        .section = { wire_bytes(k.row->record),
                                                     bytes_of(no_client, sizeof no_client) } };
        open_pass(p, &q);
    } else {
        begin_batch(p, k.row);
    }
}

/* Begins at most one batch, so that clients' requests run in between. */
void rollover_objects_round(struct rollover *s)
{
    const uint64_t now = rollover_now(s);
    struct rollover_pass *next = rollover_pass_next(s);
    if (next == NULL || (s->clients_busy ? s->burst : s->batches) > s->window ||
        s->opening >= LIMIT_ROLLOVER_BATCHES || !members_keep_up(s)) {
        return;
    }
    const uint64_t due_ms = MAX(s->batch_ms, s->clients_busy ? s->rested_ms : 0);
    if (now >= due_ms) {
        advance(next);
        rollover_pass_update(next);
    }
    rollover_soon(s, due_ms > now ? due_ms - now : 0);
}
