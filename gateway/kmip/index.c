/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a loaded copy of each object, and a hash table from attribute values to those copies. The
 * library reports which objects have changed, and only these are loaded again. */
#include "gateway/kmip/index.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <time.h>

#include "base/crypt/digest.h"
#include "client/link/internal.h"
#include "client/link/virtual.h"
#include "client/named/record.h"
#include "gateway/kmip/state.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/stored/key_state.h"

#define BUCKETS 65536u

/* Lists an entry in the bucket of one of its terms. */
struct posting {
    LIST_ENTRY(posting) in_bucket;
    struct posting *next; /* of the same entry */
    struct entry *entry;
    struct bucket *bucket;
};

struct bucket {
    LIST_HEAD(, posting) postings;
    size_t count;
};

/* A key, a stored value, or the settings of a named key. */
struct entry {
    LIST_ENTRY(entry) by_id;
    struct entry *next_stale;
    uint8_t id[ID_SIZE];
    uint8_t settings[ID_SIZE]; /* the id that a named key with its label would have, or zeros */
    uint64_t handle;           /* 0 if the keyring no longer has it */
    uint64_t revision;         /* of its record */
    bool stale, is_settings;
    struct kmip_object object; /* empty if it is stale, or invisible to KMIP */
    struct posting *postings;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    struct client_catalogue *seen;
    LIST_HEAD(, entry) ids[BUCKETS];
    struct bucket terms[BUCKETS], labels[BUCKETS], all;
    struct entry *stale;
    size_t size;    /* allocated bytes */
    enum err error; /* the index is incomplete, and must be cleared */
} table;

static void *allocate(size_t size)
{
    const bool fits = table.size + size <= LIMIT_KMIP_INDEX;
    void *memory = NULL;
    if (fits) {
        memory = calloc(1, size);
    }
    if (memory == NULL) {
        if (fits) {
            table.error = ERR_NOMEM;
        } else {
            table.error = ERR_FULL;
        }
    }
    if (memory != NULL) {
        table.size += size;
    }
    return memory;
}

static size_t slot_of(const uint8_t *hash)
{
    return get_u64(hash) % BUCKETS;
}

/* -- terms --------------------------------------------------------------------------------- */

static struct bucket *bucket_of(struct bytes name, uint32_t part, struct bytes value)
{
    uint8_t hash[DIGEST_SIZE];
    digest_sha256((const struct bytes[]){ name, bytes_of(&part, sizeof part), value }, 3, hash);
    return &table.terms[slot_of(hash)];
}

/* A term is a value, a field of a structure or a bit of a mask. An object that matches an attribute
 * has all of that attribute's terms. */
static void each_term(const struct kmip_attribute *a,
                      void (*take)(void *arg, struct bucket *b),
                      void *arg)
{
    struct bytes rest = a->value.value;
    if (a->kind == ATTR_USAGE) {
        for (uint64_t bits = ttlv_number(a->value); bits != 0; bits &= bits - 1) {
            take(arg, bucket_of(a->name, (uint32_t)__builtin_ctzll(bits), bytes_of("", 0)));
        }
    } else if (a->value.type != TTLV_STRUCTURE) {
        take(arg, bucket_of(a->name, 0, rest));
    }
    for (struct ttlv t; a->value.type == TTLV_STRUCTURE && ttlv_next(&rest, &t);) {
        if (t.value.size > 0) {
            take(arg,
                 bucket_of(a->name, t.tag, a->kind == ATTR_LIMITS ? bytes_of("", 0) : t.value));
        }
    }
}

static void post(void *arg, struct bucket *b)
{
    struct entry *e = arg;
    const struct posting *first = LIST_FIRST(&b->postings);
    struct posting *p = NULL;
    if (first == NULL || first->entry != e) {
        p = allocate(sizeof *p);
    }
    if (p != NULL) {
        *p = (struct posting){ .next = e->postings, .entry = e, .bucket = b };
        e->postings = p;
        LIST_INSERT_HEAD(&b->postings, p, in_bucket);
        b->count++;
    }
}

/* State changes without a write, so the entry is listed under each state that its dates give. */
static void post_attributes(struct entry *e)
{
    struct ttlv_writer *list = &e->object.list;
    const uint64_t times[] = { 0, kmip_number(list, ATTR_ACTIVATION), INT64_MAX };
    struct bytes rest = buf_bytes(&list->buf);
    post(e, &table.all);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        each_term(&a, post, e);
    }
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++) {
        kmip_update_state(&e->object, times[i]);
        const struct kmip_attribute state =
            kmip_attribute_make(ATTR_STATE, kmip_value(list, ATTR_STATE).value);
        each_term(&state, post, e);
        if (kmip_is_suspended(&e->object)) {
            const struct kmip_attribute reported = kmip_suspended_state();
            each_term(&reported, post, e);
        }
    }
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

static void invalidate(struct entry *e)
{
    if (e == NULL || e->stale) {
        return;
    }
    while (e->postings != NULL) {
        struct posting *p = e->postings;
        e->postings = p->next;
        p->bucket->count--;
        LIST_REMOVE(p, in_bucket);
        table.size -= sizeof *p;
        free(p);
    }
    table.size -= e->object.list.buf.capacity;
    kmip_object_drop(&e->object);
    e->stale = true;
    e->next_stale = table.stale;
    table.stale = e;
}

/* What KMIP shows of a key depends on the other keys with its label, and on their settings. */
static void invalidate_label(const uint8_t settings[ID_SIZE])
{
    const struct bucket *b = &table.labels[slot_of(settings)];
    while (!LIST_EMPTY(&b->postings)) {
        invalidate(LIST_FIRST(&b->postings)->entry);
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
    e = allocate(sizeof *e);
    if (e != NULL) {
        memcpy(e->id, id, ID_SIZE);
        LIST_INSERT_HEAD(&table.ids[slot_of(id)], e, by_id);
    }
    return e;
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
        invalidate(find_entry(id));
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
    for (size_t i = 0; i < BUCKETS; i++) {
        for (struct entry *e = LIST_FIRST(&table.ids[i]), *next = NULL; e != NULL; e = next) {
            next = LIST_NEXT(e, by_id);
            invalidate(e);
            table.stale = NULL;
            free(e);
        }
    }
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

static enum err load(struct kmip_call *c, struct entry *e)
{
    const enum err error =
        kmip_load(c, e->id, find_entry(e->settings) == NULL ? KMIP_UNVERSIONED : 0, &e->object);
    e->revision = e->object.revision;
    if (error == ERR_OK) {
        buf_drop(&e->object.native);
        post_attributes(e);
        table.size += e->object.list.buf.capacity;
    } else {
        kmip_object_drop(&e->object);
        if (error != ERR_NOTFOUND) {
            TRY(error);
        }
    }
    if (!bytes_all_zero(bytes_of(e->settings, ID_SIZE))) {
        post(e, &table.labels[slot_of(e->settings)]);
    }
    return ERR_OK;
}

/* After a failure, the next update continues with the entries that are still stale. */
static enum err update(struct kmip_call *c)
{
    TRY(follow(c));
    while (table.stale != NULL && table.error == ERR_OK) {
        struct entry *e = table.stale;
        if (e->handle != 0 && !e->is_settings) {
            TRY(load(c, e));
        }
        table.stale = e->next_stale;
        e->stale = false;
        if (e->handle == 0) {
            LIST_REMOVE(e, by_id);
            table.size -= sizeof *e;
            free(e);
        }
    }
    if (table.error == ERR_FULL) {
        return KMIP_FAIL(c, KMIP_GENERAL_FAILURE,
                         "the keyring's attributes exceed the index of %u MiB: locate by Name",
                         LIMIT_KMIP_INDEX >> 20);
    }
    return table.error;
}

/* -- searching ----------------------------------------------------------------------------- */

static void keep_smallest(void *arg, struct bucket *b)
{
    struct bucket **best = arg;
    if (b->count < (*best)->count) {
        *best = b;
    }
}

static bool is_range(struct bytes filters, const struct kmip_attribute *a)
{
    unsigned count = 0;
    for (struct kmip_attribute b;
         a->value.type == TTLV_DATE && kmip_attribute_next(&filters, &b);) {
        if (bytes_equal(a->name, b.name)) {
            count++;
        }
    }
    return count > 1;
}

enum err kmip_index_each(struct kmip_call *c, struct bytes filters, kmip_visitor *visit, void *arg)
{
    const struct timespec until = { .tv_sec = (time_t)(c->now_s + LIMIT_KMIP_INDEX_WAIT_S) };
    struct bucket *best = &table.all;
    struct bytes rest = filters;
    if (pthread_mutex_timedlock(&lock, &until) != 0) {
        return KMIP_FAIL(c, KMIP_GENERAL_FAILURE,
                         "the gateway is still indexing the keyring: retry shortly");
    }
    enum err e = update(c);
    for (struct kmip_attribute a; kmip_attribute_next(&rest, &a);) {
        if (!is_range(filters, &a)) {
            each_term(&a, keep_smallest, (void *)&best);
        }
    }
    for (struct posting *p = LIST_FIRST(&best->postings); visit != NULL && p != NULL && e == ERR_OK;
         p = LIST_NEXT(p, in_bucket)) {
        kmip_update_state(&p->entry->object, c->now_s);
        e = visit(arg, &p->entry->object, p->entry->handle);
    }
    if (table.error != ERR_OK) {
        clear();
    }
    (void)pthread_mutex_unlock(&lock);
    return e;
}
