/* SPDX-License-Identifier: Apache-2.0 */
/* Adds stored objects to the search index in the background, one batch at a time. */
#include "appliance/periodic/resealer.h"

#include <stdlib.h>
#include <string.h>

#include "appliance/state/sessions.h"
#include "appliance/task/task.h"
#include "base/log.h"
#include "keyring/store/query.h"
#include "keyring/store/rollover.h"
#include "keyring/store/tags.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

struct item {
    struct resealer *resealer;
    uint8_t object_id[ID_SIZE];
    uint64_t handle, generation;
    bool answered, has_tags;
    uint8_t tags[SEARCH_TAGS];
};

#define REVIEWED_KEYRINGS 256u /* a keyring that loses its entry is reviewed again */

/* How far a keyring's key records are known to be indexed by their version 1. */
struct review {
    uint8_t label[SEARCH_TAG]; /* the tag that these records share */
    uint64_t handle; /* UINT64_MAX: all of them, since later records are indexed as they arrive */
};

struct resealer {
    struct appliance *a;
    struct task task;
    bool busy, closing;
    struct review review[REVIEWED_KEYRINGS];
    /* The current batch. */
    uint8_t keyring_id[ID_SIZE];
    uint64_t handle; /* core handle of a logged-in user's session */
    struct item item[LIMIT_RESEAL_BATCH];
    unsigned count, next, in_flight;
    enum err error; /* the first error, which stops further core calls */
};

static uint64_t now_ms(const struct resealer *s)
{
    return clock_mono_ms(s->a->clock);
}

static bool has_backlog(const struct store_view *view, const uint8_t keyring_id[ID_SIZE])
{
    unsigned backlog = 0;
    return tags_backlog(view, keyring_id, 1, &backlog) == ERR_OK && backlog > 0;
}

/* -- the end of a batch ---------------------------------------------------------------------- */

static void end_batch(struct resealer *s, enum err e)
{
    char hex[2 * ID_SIZE + 1];
    s->busy = false;
    if (s->closing) {
        free(s);
        return;
    }
    struct session_keyring *k = sessions_keyring(s->a->sessions, s->keyring_id);
    if (k != NULL) {
        k->reseal_ms = now_ms(s) + (e == ERR_OK ? 0 : LIMIT_RESEAL_RETRY_MS);
    }
    if (e != ERR_OK) {
        log_debug("indexing keyring %s paused: %s", hex_from(bytes_of(s->keyring_id, ID_SIZE), hex),
                  err_text(e));
    }
}

static void log_if_complete(const struct resealer *s)
{
    STORE_VIEW_SCOPED *view = NULL;
    char hex[2 * ID_SIZE + 1];
    if (store_view_open(s->a->store, &view) == ERR_OK && !has_backlog(view, s->keyring_id)) {
        log_info("the search index of keyring %s is complete",
                 hex_from(bytes_of(s->keyring_id, ID_SIZE), hex));
    }
}

static void on_visible(void *arg, enum err e, uint64_t index)
{
    struct resealer *s = arg;
    const bool goes_on = e == ERR_OK && !s->closing;
    (void)index;
    end_batch(s, e == ERR_OK ? s->error : e);
    if (goes_on) {
        log_if_complete(s);
        resealer_round(s);
    }
}

/* Waits until the batch is visible, because the next batch starts from the stored cursor. */
static void on_committed(void *arg, enum err e, const struct outcome *outcome)
{
    struct resealer *s = arg;
    if (e == ERR_OK) {
        if (outcome == NULL) {
            e = ERR_UNKNOWN_OUTCOME;
        } else {
            e = outcome->error;
        }
    }
    if (e != ERR_OK || s->closing) {
        end_batch(s, e);
        return;
    }
    task_visible(&s->task, outcome->index, LIMIT_CALL_MS, on_visible);
}

/* Commits the tags obtained so far, even if the login ended mid-batch. An empty batch still
 * advances the cursor past objects that already have tags. */
static enum err propose(struct resealer *s)
{
    Ringkeep__ObjectsReseal m = RINGKEEP__OBJECTS_RESEAL__INIT;
    Ringkeep__ResealedObject rows[LIMIT_RESEAL_BATCH], *pointers[LIMIT_RESEAL_BATCH];
    for (const struct item *i = s->item; i < s->item + s->count; i++) {
        if (!i->answered) {
            continue;
        }
        Ringkeep__ResealedObject *row = &rows[m.n_objects];
        ringkeep__resealed_object__init(row);
        row->object_id = wire_array(i->object_id, ID_SIZE);
        row->handle = i->handle;
        row->generation = i->generation;
        row->has_tags = i->has_tags;
        row->tags = wire_array(i->tags, SEARCH_TAGS);
        pointers[m.n_objects++] = row;
    }
    if (m.n_objects == 0 && s->error != ERR_OK) {
        return s->error;
    }
    m.keyring_id = wire_array(s->keyring_id, ID_SIZE);
    m.objects = pointers;
    task_extend(&s->task, LIMIT_CALL_MS);
    return task_send(&s->task, NULL, RINGKEEP__COMMAND__OP_OBJECTS_RESEAL, &m, on_committed, s);
}

/* -- obtaining tags from the core -- */

static void ask_more(struct resealer *s);

static void on_tags(void *arg, enum err e, const struct core_reply *reply)
{
    struct item *i = arg;
    struct resealer *s = i->resealer;
    s->in_flight--;
    if (e == ERR_OK && reply->section[CORE_OUT(OBJECT_TAGS, tags)].size != SEARCH_TAGS) {
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        memcpy(i->tags, reply->section[CORE_OUT(OBJECT_TAGS, tags)].data, SEARCH_TAGS);
    }
    /* An object that does not open must not hold up the others. */
    i->answered = e == ERR_OK || e == ERR_REFUSED;
    i->has_tags = e == ERR_OK;
    if (!i->answered && s->error == ERR_OK) {
        s->error = e;
    }
    ask_more(s);
}

static enum err ask_item(struct resealer *s, const struct store_view *view, struct item *i)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct blob_header h;
    const enum err e = query_object(view, s->keyring_id, i->object_id, &row);
    /* skip an object destroyed meanwhile */
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    TRY(blob_parse(wire_bytes(row->blob), &h));
    i->generation = h.generation;
    const struct core_request q = { .command = CORE_OBJECT_TAGS,
                                    .handle = s->handle,
                                    .section = { wire_bytes(row->blob) } };
    TRY(task_ask(&s->task, &q, on_tags, i));
    s->in_flight++;
    return ERR_OK;
}

static enum err ask_items(struct resealer *s)
{
    STORE_VIEW_SCOPED *view = NULL;
    enum err e = store_view_open(s->a->store, &view);
    while (e == ERR_OK && s->next < s->count && s->in_flight < LIMIT_RESEAL_IN_FLIGHT) {
        e = ask_item(s, view, &s->item[s->next]);
        if (e == ERR_OK) {
            s->next++;
        }
    }
    /* the next reply frees a ring slot */
    if (e == ERR_BUSY && s->in_flight > 0) {
        return ERR_OK;
    }
    return e;
}

static void ask_more(struct resealer *s)
{
    if (!s->closing && s->error == ERR_OK && s->next < s->count) {
        s->error = ask_items(s);
    }
    if (s->in_flight > 0) {
        return;
    }
    enum err e = ERR_CANCELLED;
    if (!s->closing) {
        e = propose(s);
    }
    if (e != ERR_OK) {
        end_batch(s, e);
    }
}

/* -- choosing a keyring and its objects -- */

static enum err add_item(void *arg, const uint8_t object_id[ID_SIZE], uint64_t handle, bool tagged)
{
    struct resealer *s = arg;
    if (!tagged) {
        struct item *i = &s->item[s->count++];
        *i = (struct item){ .resealer = s, .handle = handle };
        memcpy(i->object_id, object_id, ID_SIZE);
    }
    REQUIRE(s->count < LIMIT_RESEAL_BATCH, ERR_NOTFOUND);
    return ERR_OK;
}

static void run_batch(struct resealer *s, const struct session_keyring *k)
{
    s->busy = true;
    memcpy(s->keyring_id, k->keyring_id, ID_SIZE);
    s->handle = sessions_user_handle(k);
    s->next = 0;
    task_begin(&s->task, s->a, LIMIT_CALL_MS, s);
    ask_more(s);
}

static void begin_batch(struct resealer *s,
                        const struct store_view *view,
                        const struct session_keyring *k)
{
    s->count = 0;
    s->error = tags_each_pending(view, k->keyring_id, LIMIT_RESEAL_SCAN, add_item, s);
    run_batch(s, k);
}

static bool may_begin(const struct resealer *s)
{
    return !s->busy && !cluster_is_damaged(s->a->cluster);
}

struct choice {
    const struct store_view *view;
    uint64_t now_ms;
    const struct session_keyring *best; /* the keyring that has waited longest */
};

static void consider(void *arg, struct session_keyring *k)
{
    struct choice *c = arg;
    if (k->reseal_ms > c->now_ms || sessions_user_handle(k) == 0 ||
        (c->best != NULL && c->best->reseal_ms <= k->reseal_ms)) {
        return;
    }
    if (has_backlog(c->view, k->keyring_id)) {
        c->best = k;
    } else {
        k->reseal_ms = c->now_ms + LIMIT_RESEAL_CHECK_MS;
    }
}

void resealer_round(struct resealer *s)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!may_begin(s) || store_view_open(s->a->store, &view) != ERR_OK) {
        return;
    }
    struct choice c = { view, now_ms(s), NULL };
    sessions_each_keyring(s->a->sessions, consider, &c);
    if (c.best != NULL) {
        begin_batch(s, view, c.best);
    }
}

/* Called when a client searches a keyring. Starts indexing its untagged objects at once, because
 * the login may not last until the next round. */
static void wake(struct resealer *s, const struct store_view *view, const uint8_t *keyring_id)
{
    if (!may_begin(s)) {
        return;
    }
    const struct session_keyring *k = sessions_keyring(s->a->sessions, keyring_id);
    if (k == NULL || sessions_user_handle(k) == 0) {
        return;
    }
    const uint64_t now = now_ms(s);
    const bool failed_lately = k->reseal_ms > now && k->reseal_ms <= now + LIMIT_RESEAL_RETRY_MS;
    if (!failed_lately && has_backlog(view, keyring_id)) {
        begin_batch(s, view, k);
    }
}

/* -- key records that a release up to 0.6.0 has indexed (proto/key/search.h) -- */

#define REVIEW_RECORDS 16384u /* for one request; until all are seen, clients read every record */

struct review_pass {
    struct resealer *resealer;
    const struct store_view *view;
    const uint8_t *keyring_id;
    struct review *review;
    unsigned seen;
};

static enum err review_record(void *arg, const uint8_t object_id[ID_SIZE], uint64_t handle)
{
    struct review_pass *p = arg;
    struct bytes tags;
    REQUIRE(p->seen < REVIEW_RECORDS, ERR_FULL);
    p->seen++;
    TRY(tags_get(p->view, p->keyring_id, handle, &tags));
    REQUIRE(tags.size == SEARCH_TAGS, ERR_CORRUPT);
    const struct bytes tag = bytes_of(tags.data + (size_t)SEARCH_ID * SEARCH_TAG, SEARCH_TAG);
    TRY(add_item(p->resealer, object_id, handle, !bytes_all_zero(tag)));
    if (p->resealer->count == 0) {
        p->review->handle = handle;
    }
    return ERR_OK;
}

/* The records share the tag of their label only if one SMK seals them all. */
static enum err review_records(struct review_pass *p)
{
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    TRY(query_cluster(p->view, &cluster));
    TRY(query_keyring(p->view, p->keyring_id, &keyring));
    const Ringkeep__KeyringCensus *census = rollover_census(cluster, keyring);
    REQUIRE(census != NULL ? !census->has_cursor && rollover_left(census) == 0
                           : rollover_of(cluster)->phase != ROLLOVER_RESEAL,
            ERR_BUSY);
    return tags_each_holder(p->view, p->keyring_id, p->review->label, p->review->handle,
                            review_record, p);
}

static enum err find_review(struct review_pass *p, const uint8_t *record_id)
{
    ROW_SCOPED Ringkeep__ObjectRow *record = NULL;
    struct bytes tags;
    TRY(query_object(p->view, p->keyring_id, record_id, &record));
    TRY(tags_get(p->view, p->keyring_id, record->handle, &tags));
    REQUIRE(tags.size == SEARCH_TAGS, ERR_NOTFOUND);
    const uint8_t *label = tags.data + (size_t)SEARCH_LABEL * SEARCH_TAG;
    p->review = &p->resealer->review[get_u64(label) % REVIEWED_KEYRINGS];
    if (memcmp(p->review->label, label, SEARCH_TAG) != 0) {
        memcpy(p->review->label, label, SEARCH_TAG);
        p->review->handle = 0;
    }
    return ERR_OK;
}

static bool index_names(struct resealer *s,
                        const struct store_view *view,
                        const uint8_t *keyring_id,
                        const uint8_t *record_id)
{
    struct review_pass p = { .resealer = s, .view = view, .keyring_id = keyring_id };
    const struct session_keyring *k = sessions_keyring(s->a->sessions, keyring_id);
    if (k == NULL || has_backlog(view, keyring_id) || find_review(&p, record_id) != ERR_OK) {
        return false;
    }
    if (p.review->handle != UINT64_MAX && may_begin(s) && sessions_user_handle(k) != 0) {
        s->count = 0;
        s->error = ERR_OK;
        const enum err e = review_records(&p);
        if (s->count > 0) {
            run_batch(s, k);
        } else if (e == ERR_OK) {
            p.review->handle = UINT64_MAX;
        }
    }
    return p.review->handle == UINT64_MAX;
}

enum err resealer_open(struct appliance *a)
{
    a->resealer = calloc(1, sizeof *a->resealer);
    if (a->resealer == NULL) {
        return ERR_NOMEM;
    }
    a->resealer->a = a;
    a->wake_resealer = wake;
    a->index_names = index_names;
    return ERR_OK;
}

void resealer_close(struct appliance *a)
{
    if (a->resealer != NULL && a->resealer->busy) {
        a->resealer->closing = true;
    } else {
        free(a->resealer);
    }
    a->resealer = NULL;
    a->wake_resealer = NULL;
    a->index_names = NULL;
}
