/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a summary of each object. The library reports which objects have changed, and only these
 * are loaded again. */
#include "gateway/kmip/index.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <time.h>

#include "client/link/internal.h"
#include "client/link/virtual.h"
#include "client/named/record.h"
#include "gateway/kmip/parallel.h"
#include "gateway/kmip/summary.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/stored/key_state.h"

#define BUCKETS 65536u
#define BATCH 512u /* objects that are loaded at a time */

/* A key, a stored value, or the settings of a named key. */
struct entry {
    LIST_ENTRY(entry) by_id, by_label;
    struct entry *next_stale;
    uint8_t id[ID_SIZE];
    uint8_t settings[ID_SIZE]; /* the id that a named key with its label would have, or zeros */
    uint64_t handle;           /* 0 if the keyring no longer has it */
    uint64_t revision;         /* of its record; 0 if none is known */
    size_t row;
    bool stale, is_settings, protects;
    struct kmip_summary *summary; /* NULL if it is stale, or invisible to KMIP */
};

/* The rows are contiguous, so that a search can test them all. */
struct row {
    struct kmip_bloom bloom;
    struct entry *entry;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    struct client_catalogue *seen;
    LIST_HEAD(, entry) ids[BUCKETS], labels[BUCKETS]; /* no stale entry is in `labels` */
    struct buf rows;
    struct entry *stale;
    enum err error; /* the index is incomplete, and must be cleared */
} table;

/* An update has the entries of both the destroyed and the new objects. */
_Static_assert(sizeof(struct row) * 2 * LIMIT_OBJECTS_PER_KEYRING <= LIMIT_KMIP_INDEX,
               "the index holds a full keyring");

static size_t slot_of(const uint8_t *hash)
{
    return get_u64(hash) % BUCKETS;
}

static struct row *row_at(size_t index)
{
    return (struct row *)(void *)table.rows.data + index;
}

static size_t row_count(void)
{
    return table.rows.size / sizeof(struct row);
}

/* -- changes ------------------------------------------------------------------------------- */

static struct entry *find_entry(const uint8_t id[ID_SIZE])
{
    struct entry *e = LIST_FIRST(&table.ids[slot_of(id)]);
    while (e != NULL && !id_equal(e->id, id)) {
        e = LIST_NEXT(e, by_id);
    }
    return e;
}

static bool has_label(const struct entry *e)
{
    return !e->is_settings && !bytes_all_zero(bytes_of(e->settings, ID_SIZE));
}

static void mark_stale(struct entry *e)
{
    e->stale = true;
    e->next_stale = table.stale;
    table.stale = e;
}

static void invalidate(struct entry *e)
{
    if (e == NULL || e->stale) {
        return;
    }
    if (has_label(e)) {
        LIST_REMOVE(e, by_label);
    }
    free(e->summary);
    e->summary = NULL;
    mark_stale(e);
}

/* What KMIP shows of a key depends on the other keys with its label, and on their settings. */
static void invalidate_label(const uint8_t settings[ID_SIZE])
{
    for (struct entry *e = LIST_FIRST(&table.labels[slot_of(settings)]), *next = NULL; e != NULL;
         e = next) {
        next = LIST_NEXT(e, by_label);
        if (id_equal(e->settings, settings)) {
            invalidate(e);
        }
    }
}

static void settings_id(struct bytes name, uint8_t out[ID_SIZE])
{
    stored_record_id(bytes_of_text(stored_row(STORED_KEY_STATE)->space), name, out);
}

static bool is_candidate(const struct ringkeep_object *o)
{
    struct bytes value = { 0 };
    return ringkeep_get(o, CKA_KEY_TYPE, &value.data, &value.size) == 0 ||
           (ringkeep_get(o, CKA_APPLICATION, &value.data, &value.size) == 0 &&
            bytes_equal(value, bytes_of_text(KMIP_APPLICATION)));
}

static struct entry *add_entry(const uint8_t id[ID_SIZE])
{
    struct entry *e = find_entry(id);
    if (e != NULL) {
        return e;
    }
    e = calloc(1, sizeof *e);
    const struct row row = { .entry = e };
    if (e == NULL ||
        buf_append(&table.rows, bytes_of(&row, sizeof row), LIMIT_KMIP_INDEX) != ERR_OK) {
        table.error = ERR_NOMEM;
        free(e);
        return NULL;
    }
    e->row = row_count() - 1;
    memcpy(e->id, id, ID_SIZE);
    LIST_INSERT_HEAD(&table.ids[slot_of(id)], e, by_id);
    return e;
}

static void remove_entry(struct entry *e)
{
    *row_at(e->row) = *row_at(row_count() - 1);
    row_at(e->row)->entry->row = e->row;
    table.rows.size -= sizeof(struct row);
    LIST_REMOVE(e, by_id);
    free(e);
}

/* Takes the earlier form of a changed object, or its present one if *arg is true. */
static bool on_change(void *arg, const struct ringkeep_object *o)
{
    char name[RINGKEEP_NAME_MAX + 1] = "";
    uint8_t id[ID_SIZE];
    struct stored_name n;
    const enum stored_kind kind =
        stored_kind_of(o->object_id, bytes_of(o->attributes, o->attributes_size), &n);
    const bool named =
        n.name.size > 0 &&
        kmip_text(bytes_of(n.name.data, strnlen((const char *)n.name.data, n.name.size)), name);
    if (kind == STORED_KMIP_STATE && hex_to(name, id, ID_SIZE) == ERR_OK) {
        struct entry *described = add_entry(id);
        invalidate(described);
        if (described != NULL) {
            described->revision = *(const bool *)arg ? o->handle : 0;
        }
    }
    struct entry *e = NULL;
    if (kind == STORED_KEY_STATE || is_candidate(o)) {
        e = add_entry(o->object_id);
    }
    if (e != NULL) {
        invalidate(e);
        e->handle = *(const bool *)arg ? o->handle : 0;
        e->is_settings = kind == STORED_KEY_STATE;
        memset(e->settings, 0, ID_SIZE);
        if (named) {
            settings_id(key_label_parse(bytes_of_text(name)).name, e->settings);
            invalidate_label(e->settings);
        }
    }
    return table.error == ERR_OK;
}

static void on_gone(void *arg, uint64_t handle)
{
    (void)arg, (void)handle; /* the comparison in the other direction reports the object */
}

static bool on_state(void *arg, const struct ringkeep_record *record)
{
    uint8_t id[ID_SIZE];
    struct entry *e = NULL;
    if (hex_to(record->name, id, ID_SIZE) == ERR_OK) {
        e = find_entry(id);
    }
    (void)arg;
    invalidate(e != NULL && e->revision != record->revision ? e : NULL);
    return true;
}

static bool on_settings(void *arg, const struct ringkeep_record *record)
{
    uint8_t id[ID_SIZE];
    (void)arg;
    settings_id(bytes_of_text(record->name), id);
    struct entry *e = find_entry(id);
    if (e != NULL && e->revision != record->revision) {
        e->revision = record->revision;
        invalidate_label(id);
    }
    return true;
}

static void clear(void)
{
    for (size_t i = 0; i < row_count(); i++) {
        free(row_at(i)->entry->summary);
        free(row_at(i)->entry);
    }
    buf_drop(&table.rows);
    ringkeep_check_end(table.seen);
    memset(&table, 0, sizeof table);
}

/* In an HA group a rewritten record keeps its handle, so the revisions are compared as well. */
static enum err follow(struct kmip_call *c)
{
    struct client_catalogue *now = NULL;
    const bool group = client_is_virtual(c->client, c->keyring);
    const enum err checked =
        (enum err)(group ? VIRTUAL_CALL(c->client, c->keyring, VIRTUAL_CHECK,
                                        .search = { .out = &now, .with_records = true })
                         : ringkeep_check(c->client, c->keyring, &now));
    TRY(checked);
    if (!ringkeep_logged_in(c->client, c->keyring) || (!group && now->serial == 0)) {
        ringkeep_check_end(now);
        return ERR_LOGIN_REQUIRED;
    }
    if (table.seen != NULL && !id_equal(table.seen->recovery_epoch, now->recovery_epoch)) {
        clear(); /* a recovered cluster may reuse handles */
    }
    if (now != table.seen) {
        ringkeep_compare(now, table.seen,
                         &(struct ringkeep_news){ on_change, on_gone, &(bool){ false } });
        ringkeep_compare(table.seen, now,
                         &(struct ringkeep_news){ on_change, on_gone, &(bool){ true } });
    }
    ringkeep_check_end(table.seen);
    table.seen = now;
    if (!group) {
        return ERR_OK;
    }
    TRY((enum err)ringkeep_record_list(c->client, c->keyring, stored_row(STORED_KMIP_STATE)->space,
                                       RECORD_LOCAL, on_state, NULL));
    return (enum err)ringkeep_record_list(c->client, c->keyring,
                                          stored_row(STORED_KEY_STATE)->space, RECORD_LOCAL,
                                          on_settings, NULL);
}

static enum err load_object(struct kmip_call *c, const struct entry *e, struct kmip_object *o)
{
    const unsigned flags = find_entry(e->settings) == NULL ? KMIP_UNVERSIONED : 0;
    struct ringkeep_object listed;
    if (e->revision != 0 && !client_is_virtual(c->client, c->keyring) &&
        client_catalogue_find(table.seen, e->handle, &listed)) {
        return kmip_load_listed(c, &listed, e->revision, flags, o);
    }
    return kmip_load(c, e->id, flags, o);
}

/* Runs on several threads, each of which writes only its own entry and row. */
static enum err load(struct kmip_call *c, void *batch, size_t index)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    struct entry *e = ((struct entry **)batch)[index];
    if (e->handle != 0 && !e->is_settings) {
        const enum err error = load_object(c, e, &o);
        REQUIRE(error == ERR_OK || error == ERR_NOTFOUND, error);
        e->revision = o.revision;
        e->protects = o.protects;
        if (error == ERR_OK) {
            TRY(kmip_summary_make(&o, &row_at(e->row)->bloom, &e->summary));
        }
    }
    e->stale = false;
    return ERR_OK;
}

static enum err load_batch(struct kmip_call *c)
{
    struct entry *batch[BATCH];
    size_t count = 0;
    for (; table.stale != NULL && count < BATCH; table.stale = table.stale->next_stale) {
        batch[count++] = table.stale;
    }
    const enum err error = kmip_parallel(c, count, load, (void *)batch);
    for (size_t i = 0; i < count; i++) {
        struct entry *e = batch[i];
        if (e->stale) {
            mark_stale(e);
        } else if (e->handle == 0) {
            remove_entry(e);
        } else if (has_label(e)) {
            LIST_INSERT_HEAD(&table.labels[slot_of(e->settings)], e, by_label);
        }
    }
    return error;
}

/* After a failure, the next update continues with the entries that are still stale. */
static enum err update(struct kmip_call *c)
{
    const enum err followed = follow(c), incomplete = table.error;
    if (incomplete != ERR_OK) {
        clear();
        return incomplete;
    }
    TRY(followed);
    while (table.stale != NULL) {
        TRY(load_batch(c));
    }
    return ERR_OK;
}

enum err kmip_index_update(struct kmip_call *c)
{
    (void)pthread_mutex_lock(&lock);
    const enum err e = update(c);
    (void)pthread_mutex_unlock(&lock);
    return e;
}

/* -- searching ----------------------------------------------------------------------------- */

/* An object that may match, and whose summary cannot tell. */
struct candidate {
    uint8_t id[ID_SIZE];
    uint64_t handle;
};

struct search {
    struct kmip_query query;
    kmip_visitor *visit;
    void *arg;
    bool only_protecting;
    struct buf candidates;
    pthread_mutex_t visiting;
};

static enum err visit_summaries(const struct kmip_call *c, struct search *s)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    for (size_t i = 0; i < row_count(); i++) {
        const struct entry *e = row_at(i)->entry;
        if (!kmip_query_may_match(&s->query, &row_at(i)->bloom) || e->summary == NULL ||
            (s->only_protecting && !e->protects)) {
            continue;
        }
        if (kmip_summary_answers(e->summary, &s->query)) {
            TRY(kmip_summary_expand(e->summary, &s->query, c->now_s, &o));
            TRY(s->visit(s->arg, &o, e->handle));
        } else {
            struct candidate later = { .handle = e->handle };
            memcpy(later.id, e->id, ID_SIZE);
            TRY(buf_append(&s->candidates, bytes_of(&later, sizeof later), LIMIT_KMIP_INDEX));
        }
    }
    return ERR_OK;
}

static enum err visit_candidate(struct kmip_call *c, void *arg, size_t index)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    struct search *s = arg;
    const struct candidate *x = (const struct candidate *)(const void *)s->candidates.data + index;
    enum err e = kmip_load(c, x->id, 0, &o);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    (void)pthread_mutex_lock(&s->visiting);
    e = s->visit(s->arg, &o, x->handle);
    (void)pthread_mutex_unlock(&s->visiting);
    return e;
}

static enum err search(struct kmip_call *c, struct search s)
{
    const struct timespec until = { .tv_sec = (time_t)(c->now_s + LIMIT_KMIP_INDEX_WAIT_S) };
    s.visiting = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    if (pthread_mutex_timedlock(&lock, &until) != 0) {
        return KMIP_FAIL(c, KMIP_GENERAL_FAILURE,
                         "the gateway is still indexing the keyring: retry shortly");
    }
    enum err e = update(c);
    if (e == ERR_OK) {
        e = visit_summaries(c, &s);
    }
    (void)pthread_mutex_unlock(&lock);
    if (e == ERR_OK && s.candidates.size > 0) {
        e = kmip_parallel(c, s.candidates.size / sizeof(struct candidate), visit_candidate, &s);
    }
    buf_drop(&s.candidates);
    return e;
}

enum err kmip_index_each(struct kmip_call *c, struct bytes filters, kmip_visitor *visit, void *arg)
{
    return search(c,
                  (struct search){ kmip_query_of(filters), visit, arg, .only_protecting = false });
}

enum err kmip_index_each_protecting(struct kmip_call *c,
                                    struct bytes filters,
                                    kmip_visitor *visit,
                                    void *arg)
{
    return search(c,
                  (struct search){ kmip_query_of(filters), visit, arg, .only_protecting = true });
}
