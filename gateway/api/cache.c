/* SPDX-License-Identifier: Apache-2.0 */
/* Reads are numbered. If a read began before a waiter arrived, and then found nothing or was
 * invalidated, its result may be stale, so that waiter gets the next read instead. */
#include "gateway/api/cache.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "client/base/text.h"
#include "gateway/limits.h"

struct cache_entry {
    struct cache_entry *next;
    struct cache *cache;
    struct cached *value;
    uint64_t read_ms; /* when the read of `value` began */
    bool invalid;     /* `value` must not be used */
    struct cache_waiter *waiters;
    struct {
        uint64_t serial, begun_ms; /* serial is 0 while no read is running */
        bool outdated;
        enum err error;
        char *text; /* the library's details of the error, or NULL */
        struct cached *value;
    } read;
    char name[];
};

void cached_release(struct cached *value)
{
    if (value != NULL && --value->references == 0) {
        value->drop(value);
    }
}

static struct cache_entry **slot_of(struct cache *c, const char *name)
{
    size_t hash = 0;
    for (const char *at = name; *at != '\0'; at++) {
        hash = hash * 31 + (uint8_t)*at;
    }
    struct cache_entry **slot = &c->buckets[hash % CACHE_BUCKETS];
    while (*slot != NULL && strcmp((*slot)->name, name) != 0) {
        slot = &(*slot)->next;
    }
    return slot;
}

static void remove_entry(struct cache_entry **slot, struct cache_entry *entry)
{
    *slot = entry->next;
    entry->cache->count--;
    cached_release(entry->value);
    free(entry);
}

static void deliver(struct cache_waiter *w, enum err e, struct cached *value)
{
    if (e == ERR_OK) {
        value->references++;
    }
    w->done(w, e, e == ERR_OK ? value : NULL);
}

static void run_read(void *arg)
{
    struct cache_entry *entry = arg;
    entry->read.value = NULL;
    entry->read.begun_ms = clock_boot_ms(clock_system());
    entry->read.error = entry->cache->load(entry->cache->mount, entry->name, &entry->read.value);
    entry->read.text = entry->read.error == ERR_OK ? NULL : strdup(client_text_get());
}

static void look_up(struct cache *c, const char *name, struct cache_waiter *w);

static void on_read(void *arg)
{
    struct cache_entry *entry = arg;
    struct cache *c = entry->cache;
    struct cache_waiter *waiters = entry->waiters;
    struct cached *value = entry->read.value;
    const enum err e = entry->read.error;
    char *text = entry->read.text;
    const uint64_t serial = entry->read.serial;
    const bool suits_all = !c->keeps_nothing && !entry->read.outdated && e != ERR_NOTFOUND;
    char name[RINGKEEP_NAME_MAX + 1];
    memcpy(name, entry->name, strlen(entry->name) + 1);
    entry->waiters = NULL;
    entry->read.serial = 0;
    if (e == ERR_OK) {
        value->references = 2;
        cached_release(entry->value);
        entry->value = value;
        entry->read_ms = entry->read.begun_ms;
        entry->invalid = entry->read.outdated;
    } else if (value != NULL) {
        value->references = 1;
    }
    if (c->keeps_nothing || e == ERR_NOTFOUND || entry->value == NULL ||
        c->count > LIMIT_GATEWAY_CACHE) {
        remove_entry(slot_of(c, name), entry);
    }
    while (waiters != NULL) {
        struct cache_waiter *w = waiters;
        waiters = w->next;
        if (suits_all || w->serial < serial) {
            if (e != ERR_OK) { /* the waiter finds the details as after a call of its own */
                client_text_set("%s", text == NULL ? "" : text);
            }
            deliver(w, e, value);
        } else {
            look_up(c, name, w);
        }
    }
    free(text);
    cached_release(value);
}

static enum err begin_read(struct cache_entry *entry, uint64_t share)
{
    struct cache *c = entry->cache;
    if (entry->read.serial == 0) {
        struct gateway_pool *pool = entry->value == NULL ? c->first_pool : c->refresh_pool;
        TRY(gateway_pool_post(pool, share, run_read, on_read, entry));
        entry->read.serial = ++c->serial;
        entry->read.outdated = false;
    }
    return ERR_OK;
}

static void look_up(struct cache *c, const char *name, struct cache_waiter *w)
{
    struct cache_entry **slot = slot_of(c, name), *entry = *slot;
    if (entry == NULL) {
        const size_t size = strlen(name) + 1;
        if (size > RINGKEEP_NAME_MAX + 1) {
            entry = NULL;
        } else {
            entry = calloc(1, sizeof(*entry) + size);
        }
        if (entry == NULL) {
            w->done(w, ERR_NOMEM, NULL);
            return;
        }
        memcpy(entry->name, name, size);
        entry->cache = c;
        *slot = entry;
        c->count++;
    }
    const uint64_t age = clock_boot_ms(clock_system()) - entry->read_ms;
    const bool usable = entry->value != NULL && !entry->invalid && age < LIMIT_GATEWAY_STALE_MS;
    enum err e = ERR_OK;
    if (!usable || age >= LIMIT_GATEWAY_STALE_MS / 2) {
        e = begin_read(entry, w->share);
    }
    if (usable) {
        deliver(w, ERR_OK, entry->value);
    } else if (e != ERR_OK) {
        remove_entry(slot, entry);
        w->crowded_out = e == ERR_BUSY;
        w->done(w, e, NULL);
    } else {
        w->next = entry->waiters;
        entry->waiters = w;
    }
}

void cache_get(struct cache *c, const char *name, struct cache_waiter *w)
{
    w->serial = c->serial;
    w->crowded_out = false;
    look_up(c, name, w);
}

static void invalidate(struct cache_entry *entry)
{
    if (entry != NULL) {
        entry->invalid = entry->read.outdated = true;
    }
}

void cache_invalidate(struct cache *c, const char *name)
{
    if (name != NULL) {
        invalidate(*slot_of(c, name));
        return;
    }
    for (size_t i = 0; i < CACHE_BUCKETS; i++) {
        for (struct cache_entry *entry = c->buckets[i]; entry != NULL; entry = entry->next) {
            invalidate(entry);
        }
    }
}

void cache_sweep(struct cache *c)
{
    const uint64_t now = clock_boot_ms(clock_system());
    uint64_t idle_ms = LIMIT_GATEWAY_UPKEEP_MS;
    if (c->count > LIMIT_GATEWAY_CACHE / 2) {
        idle_ms = LIMIT_GATEWAY_STALE_MS;
    }
    for (size_t i = 0; i < CACHE_BUCKETS; i++) {
        for (struct cache_entry **slot = &c->buckets[i]; *slot != NULL;) {
            if ((*slot)->read.serial == 0 && now - (*slot)->read_ms > idle_ms) {
                remove_entry(slot, *slot);
            } else {
                slot = &(*slot)->next;
            }
        }
    }
}
