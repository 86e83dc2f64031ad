/* SPDX-License-Identifier: Apache-2.0 */
/* One thread at a time updates the copy. The others wait for it, and share its failure. */
#include "gateway/kmip/registry.h"

#include <pthread.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/syserr.h"
#include "gateway/auth/auth.h"

#define KEYS 2u /* the current and the previous one */

struct entry {
    char name[GATEWAY_NAME];
    uint64_t revision;
    bool fetches;
    uint8_t key[KEYS][X509_SPKI_HASH];
    uint64_t expires_s[KEYS]; /* 0 if there is no such key */
};

static struct {
    pthread_mutex_t lock;
    pthread_cond_t updated;
    struct buf entries;               /* only the updating thread changes it, under the lock */
    uint64_t begun, ended, confirmed; /* numbers of updates; `confirmed` is the last good one */
    uint64_t confirmed_ms;            /* when that began, on the boot clock */
    enum err error;                   /* of the last update */
} registry = { .lock = PTHREAD_MUTEX_INITIALIZER, .updated = PTHREAD_COND_INITIALIZER };

static const struct entry *entry_at(size_t i)
{
    if (i >= registry.entries.size / sizeof(struct entry)) {
        return NULL;
    }
    return (const struct entry *)(const void *)registry.entries.data + i;
}

/* -- updating -- */

struct update {
    struct gateway_mount *mount;
    bool reuses; /* false after a failure, since a restored cluster can repeat revisions */
    struct buf entries;
    enum err error;
};

static enum err read_entry(struct update *u, struct ringkeep_record r, struct entry *out)
{
    json_auto_t *document = NULL;
    for (size_t i = 0; u->reuses && entry_at(i) != NULL; i++) {
        if (entry_at(i)->revision == r.revision && strcmp(entry_at(i)->name, out->name) == 0) {
            *out = *entry_at(i);
            return ERR_OK;
        }
    }
    TRY(store_read(u->mount, &r, 0, &document));
    const json_t *const keys[KEYS] = { document, json_object_get(document, "previous") };
    for (size_t i = 0; i < KEYS; i++) {
        if (hex_to(text_of(keys[i], "key"), out->key[i], X509_SPKI_HASH) == ERR_OK) {
            out->expires_s[i] = number_of(keys[i], "expires");
        }
    }
    out->revision = r.revision;
    out->fetches = flag_of(document, "fetch_keys");
    return ERR_OK;
}

static bool take_record(void *arg, const struct ringkeep_record *r)
{
    struct update *u = arg;
    struct entry entry = { .revision = 0 };
    if (!bytes_start_with(bytes_of_text(r->name), KMIP_REGISTRY_PREFIX) ||
        snprintf(entry.name, sizeof entry.name, "%s", r->name + strlen(KMIP_REGISTRY_PREFIX)) >=
            (int)sizeof entry.name) {
        return true;
    }
    u->error = read_entry(u, *r, &entry);
    if (u->error == ERR_OK) { /* concurrent commands can exceed the limit a little */
        u->error = buf_append(&u->entries, bytes_of(&entry, sizeof entry),
                              sizeof entry * 2 * LIMIT_KMIP_CLIENTS);
    } else if (u->error == ERR_NOTFOUND || u->error == ERR_VERSION) {
        u->error = ERR_OK; /* it was just removed, or only a later release may admit it */
    }
    return u->error == ERR_OK;
}

/* Requires the lock, and releases it meanwhile. */
static void update(struct gateway_mount *m)
{
    struct update u = { .mount = m, .reuses = registry.error == ERR_OK };
    const uint64_t now_ms = clock_boot_ms(clock_system());
    registry.begun++;
    (void)pthread_mutex_unlock(&registry.lock);
    const enum err e = (enum err)ringkeep_record_list(
        m->client, m->keyring_id, KMIP_APPLICATION_SPACE, RINGKEEP_LINEARIZABLE, take_record, &u);
    (void)pthread_mutex_lock(&registry.lock);
    registry.ended = registry.begun;
    registry.error = e != ERR_OK ? e : u.error;
    if (registry.error == ERR_OK) {
        const struct buf old = registry.entries;
        registry.entries = u.entries;
        u.entries = old;
        registry.confirmed = registry.ended;
        registry.confirmed_ms = now_ms;
    }
    buf_drop(&u.entries);
    (void)pthread_cond_broadcast(&registry.updated);
}

/* Requires the lock. Returns the result of the running update, or else of a new one. */
static enum err await_update(struct gateway_mount *m)
{
    const uint64_t ended = registry.ended;
    if (registry.begun == ended) {
        update(m);
    }
    while (registry.ended == ended) {
        (void)pthread_cond_wait(&registry.updated, &registry.lock);
    }
    return registry.error;
}

/* -- searching -- */

/* A key that two concurrent commands have registered under two names belongs to neither. */
static bool search(const uint8_t key[X509_SPKI_HASH], struct kmip_application *out)
{
    unsigned matches = 0;
    const struct entry *entry;
    for (size_t i = 0; (entry = entry_at(i)) != NULL; i++) {
        for (size_t k = 0; k < KEYS; k++) {
            if (entry->expires_s[k] != 0 && memcmp(entry->key[k], key, X509_SPKI_HASH) == 0) {
                memcpy(out->name, entry->name, sizeof out->name);
                out->fetches = entry->fetches;
                out->expires_s = entry->expires_s[k];
                matches++;
                break;
            }
        }
    }
    return matches == 1;
}

static enum err find(struct gateway_mount *m,
                     const uint8_t key[X509_SPKI_HASH],
                     struct kmip_application *out)
{
    const uint64_t before = registry.begun, now_ms = clock_boot_ms(clock_system());
    while (registry.confirmed <= before) {
        if (registry.confirmed_ms + LIMIT_KMIP_CONFIRMED_MS > now_ms && search(key, out)) {
            return ERR_OK;
        }
        const enum err e = await_update(m);
        REQUIRE(e != ERR_NOTFOUND, ERR_UNREACHABLE); /* it is the keyring that is missing */
        TRY(e);
    }
    REQUIRE(search(key, out), ERR_NOTFOUND);
    return ERR_OK;
}

enum err kmip_registry_find(struct gateway_mount *m,
                            const uint8_t key[X509_SPKI_HASH],
                            struct kmip_application *out)
{
    (void)pthread_mutex_lock(&registry.lock);
    const enum err e = find(m, key, out);
    (void)pthread_mutex_unlock(&registry.lock);
    return e;
}

bool kmip_registry_knows(const uint8_t key[X509_SPKI_HASH])
{
    struct kmip_application found;
    (void)pthread_mutex_lock(&registry.lock);
    const bool known = search(key, &found);
    (void)pthread_mutex_unlock(&registry.lock);
    return known;
}

/* -- the periodic task -- */

static void announce(const struct gateway *g, struct gateway_mount *m, uint64_t now_ms)
{
    static uint64_t due_ms;
    static enum err logged;
    if (now_ms < due_ms) {
        return;
    }
    const enum err e = kmip_addresses_announce(g, m);
    if (e != ERR_OK && e != logged) {
        log_warn("kmip: cannot store this gateway's address, so 'ringkeep app add' on another "
                 "gateway omits it: %s",
                 syserr_text(e));
    }
    logged = e;
    due_ms = now_ms + (e == ERR_OK ? LIMIT_GATEWAY_UPKEEP_MS : LIMIT_KMIP_MINORITY_MS);
}

void kmip_registry_upkeep(struct gateway *g, struct gateway_mount *m)
{
    static enum err logged;
    (void)pthread_mutex_lock(&registry.lock);
    const enum err e = await_update(m);
    const uint64_t confirmed_ms = registry.confirmed_ms;
    (void)pthread_mutex_unlock(&registry.lock);
    if (e != ERR_OK && e != logged) {
        log_error("kmip: refusing applications, because the cluster cannot confirm them: %s",
                  err_text(e));
    } else if (e == ERR_OK && logged != ERR_OK) {
        log_info("kmip: serving applications again");
    }
    logged = e;
    if (e == ERR_OK) {
        announce(g, m, confirmed_ms); /* first, because `setup` waits only until KMIP is ready */
    }
    g->kmip_ready_until_ms = e == ERR_OK ? confirmed_ms + LIMIT_KMIP_UNREADY_MS : 0;
}
