/* SPDX-License-Identifier: Apache-2.0 */
/* Opens and closes a client, and reports its errors and counters. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "base/os/libc.h"
#include "base/os/os.h"
#include "base/syserr.h"
#include "client/base/text.h"
#include "client/batch.h"
#include "client/ha/open.h"
#include "client/base/limits.h"
#include "client/link/pins.h"
#include "client/link/pool.h"
#include "client/link/recovered.h"
#include "client/open.h"
#include "client/include/ringkeep_ha.h"
#include "client/link/internal.h"
#include "client/use_notes.h"

/* ringkeep.h exposes these numbers to applications. */
#define SAME(name)                                                                                 \
    _Static_assert(RINGKEEP_ERR_##name == ERR_##name, "the header's number of " #name)
SAME(NOTFOUND);
SAME(EXISTS);
SAME(TOO_LARGE);
SAME(NO_QUORUM);
SAME(UNKNOWN_OUTCOME);
SAME(BUSY);
SAME(TIMEOUT);
SAME(UNREACHABLE);
SAME(LOGIN_REQUIRED);
SAME(PIN_INCORRECT);
SAME(PIN_LOCKED);
SAME(PIN_MUST_CHANGE);
SAME(SIGNATURE_INVALID);

static _Thread_local char open_text[1536];

static const char *remedy_for(int number)
{
    switch (number) {
        case EACCES: return "make the application's user the owner of the file and its directory";
        case EILSEQ: return "save the configuration as UTF-8";
        default: return "register this client";
    }
}

static enum err check_file(const struct client_config *f, const char *what, const char *path)
{
    if (access(path, R_OK) == 0) {
        return ERR_OK;
    }
    const int number = errno;
    char user[128];
    os_user_text(user, sizeof user);
    (void)snprintf(open_text, sizeof(open_text), "%s: %s '%s' cannot be read by user %s: %s; %s",
                   f->path, what, path, user, client_text_errno(number), remedy_for(number));
    return ERR_CONFIG;
}

static enum err load_identity(struct ringkeep_client *c)
{
    struct tls_options options = { 0 };
    const struct client_config *f = &c->config;
    TRY(check_file(f, "certificate", f->certificate));
    TRY(check_file(f, "key", f->key));
    TRY(check_file(f, "CA certificate", f->ca));
    client_trust_init(c);
    options.trust = TLS_TRUST_CA;
    options.cert_path = f->certificate;
    options.key_path = f->key;
    options.ca_path = f->ca;
    options.resumption = true;
    enum err e = x509_cert_read(f->certificate, &c->trust.certificate);
    if (e == ERR_OK) {
        e = x509_cert_spki_hash(buf_bytes(&c->trust.certificate), c->spki_hash);
    }
    if (e == ERR_OK) {
        e = tls_context_open(&options, &c->tls);
    }
    if (e != ERR_OK) {
        (void)snprintf(open_text, sizeof(open_text),
                       "the certificate, key and CA of %s cannot be used: check that they match, "
                       "and are PEM files in UTF-8",
                       f->path);
        REQUIRE(e == ERR_NOMEM, ERR_CONFIG);
        return e;
    }
    return ERR_OK;
}

/* The mutex is held only briefly, so a contending thread spins before it sleeps. */
static bool open_mutex(pthread_mutex_t *mutex)
{
    pthread_mutexattr_t attributes;
    if (pthread_mutexattr_init(&attributes) != 0) {
        return false;
    }
    const bool good = pthread_mutexattr_settype(&attributes, LIBC_SPINNING_MUTEX) == 0 &&
                      pthread_mutex_init(mutex, &attributes) == 0;
    (void)pthread_mutexattr_destroy(&attributes);
    return good;
}

static enum err load_files(struct ringkeep_client *c, const char *config_path)
{
    TRY(client_config_read(config_path, c->index_of_cluster, &c->config, open_text,
                           sizeof(open_text)));
    TRY(load_identity(c));
    c->have_first_pins = client_pins_load(c->config.state, &c->first_pins) == ERR_OK;
    syserr_clear();
    return ERR_OK;
}

static enum err copy_files(struct ringkeep_client *c, const struct ringkeep_client *like)
{
    c->config = like->config;
    c->have_first_pins = like->have_first_pins;
    c->first_pins = like->first_pins;
    return client_trust_copy(c, like);
}

/* Creates the client for cluster `index`, from `like` or, if that is NULL, from the files. */
static enum err open_cluster(const char *config_path,
                             unsigned index,
                             const struct ringkeep_client *like,
                             struct ringkeep_client **out)
{
    struct ringkeep_client *c = calloc(1, sizeof(*c));
    if (c == NULL || !open_mutex(&c->mutex)) {
        (void)snprintf(open_text, sizeof(open_text), "out of memory");
        free(c);
        return ERR_NOMEM;
    }
    c->call_ms = LIMIT_CALL_MS;
    c->index_of_cluster = index;
    c->debugs = client_debugs();
    client_update_clock(c);
    client_budget_init(&c->budget, c->now_ms);
    enum err e = client_mux_init(c);
    if (e == ERR_OK && like != NULL) {
        e = copy_files(c, like);
    } else if (e == ERR_OK) {
        e = load_files(c, config_path);
    }
    if (e != ERR_OK) {
        client_state_free(c);
        return e;
    }
    client_pool_init(c);
    client_fork_watch(c);
    *out = c;
    return ERR_OK;
}

enum err client_open_cluster(const struct ringkeep_client *like, struct ringkeep_client **out)
{
    return open_cluster(like->config.path, like->index_of_cluster, like, out);
}

/* Opens the file's other clusters and its HA groups, and links them to the first cluster's client
 * `c`. */
static enum err open_other_clusters(const char *config_path, struct ringkeep_client *c)
{
    struct ringkeep_client **at = &c->more;
    for (unsigned i = 1; i < LIMIT_CLUSTERS; i++) {
        enum err e = ERR_NOTFOUND;
        if ((c->config.clusters >> i & 1) != 0) {
            e = open_cluster(config_path, i, NULL, at);
        }
        if (e != ERR_OK && e != ERR_NOTFOUND) {
            return e;
        }
        if (e == ERR_OK) {
            at = &(*at)->more;
        }
    }
    const enum err e = ha_open(c, NULL, client_open_cluster);
    (void)snprintf(open_text, sizeof(open_text), "%s", e == ERR_OK ? "" : client_text_get());
    return e;
}

static enum err open_all(const char *path, struct ringkeep_client **out)
{
    char config_path[CLIENT_PATH];
    struct ringkeep_client *c = NULL;
    TRY(client_config_find(path, config_path, open_text, sizeof(open_text)));
    TRY(open_cluster(config_path, 0, NULL, &c));
    const enum err e = open_other_clusters(config_path, c);
    if (e != ERR_OK) {
        ringkeep_close(c);
        return e;
    }
    *out = c;
    return ERR_OK;
}

int ringkeep_open(const char *path, struct ringkeep_client **out, const char **text)
{
    open_text[0] = '\0';
    *text = open_text;
    if (crypt_init_guest() != ERR_OK) {
        (void)snprintf(open_text, sizeof(open_text), "cannot initialize OpenSSL");
        return ERR_NOMEM;
    }
    client_fork_init();
    return (int)open_all(path, out);
}

/* -- forked children and supervisors -- */

enum err client_open_inherited(struct ringkeep_client *parent, struct ringkeep_client **out)
{
    struct ringkeep_client *c = NULL;
    enum err e = ERR_OK;
    TRY(client_open_cluster(parent, &c));
    const struct ringkeep_client *like = parent->more;
    for (struct ringkeep_client *last = c; e == ERR_OK && like != NULL; last = last->more) {
        e = client_open_cluster(like, &last->more);
        like = like->more;
    }
    if (e == ERR_OK && parent->groups != NULL) {
        e = ha_open(c, parent, client_open_cluster);
    }
    if (e != ERR_OK) {
        ringkeep_close(c);
        return e;
    }
    *out = c;
    return ERR_OK;
}

#define PARTS (LIMIT_CLUSTERS + LIMIT_HA_GROUPS * RINGKEEP_HA_MEMBERS)

static void add_part(struct ringkeep_client *c, void *arg)
{
    struct ringkeep_client ***end = arg;
    *(*end)++ = c;
}

/* Lists the clients of all clusters and group members, and returns their number. */
static size_t list_parts(struct ringkeep_client *c, struct ringkeep_client *out[PARTS])
{
    struct ringkeep_client **end = out;
    if (c->groups != NULL) {
        c->groups->each(c, add_part, (void *)&end);
    }
    size_t count = (size_t)(end - out);
    for (; c != NULL; c = c->more) {
        out[count++] = c;
    }
    return count;
}

static void inherit_pins(struct ringkeep_client *c, const struct envelope_pinned *pins)
{
    const uint8_t suite = c->first_pins.suite;
    if (!c->have_first_pins || client_pins_older(&c->first_pins, pins)) {
        c->first_pins = *pins;
        c->have_first_pins = true;
    }
    client_pins_raise(&c->first_pins, suite);
    client_pins_raise(&c->first_pins, pins->suite);
}

static void inherit_part(struct ringkeep_client *c, struct ringkeep_client *from)
{
    if (from->have_pins || from->have_first_pins) {
        inherit_pins(c, from->have_pins ? &from->pins : &from->first_pins);
    }
    if (from->have_recovered) {
        client_recovered_learn(c, bytes_of(from->recovered, ID_SIZE));
    }
    if (!c->in_group && c->slots.slot == NULL && c->index_of_cluster == from->index_of_cluster) {
        c->slots = (struct client_slots){ .slot = from->slots.slot,
                                          .count = from->slots.count,
                                          .unconfirmed = true };
        from->slots = (struct client_slots){ 0 };
    }
    client_pool_inherit(c, from);
}

void client_inherit(struct ringkeep_client *c, struct ringkeep_client *parent)
{
    struct ringkeep_client *to[PARTS], *from[PARTS];
    const size_t to_count = list_parts(c, to), from_count = list_parts(parent, from);
    for (size_t i = 0; i < to_count; i++) {
        for (size_t j = 0; j < from_count; j++) {
            if (id_equal(to[i]->config.cluster_id, from[j]->config.cluster_id) &&
                memory_equal(to[i]->spki_hash, from[j]->spki_hash, X509_SPKI_HASH)) {
                inherit_part(to[i], from[j]);
            }
        }
    }
}

void client_supervise(struct ringkeep_client *c)
{
    struct ringkeep_client *part[PARTS];
    for (size_t i = list_parts(c, part); i > 0; i--) {
        part[i - 1]->supervised = true;
        part[i - 1]->config.relogin = false;
    }
}

/* -- closing, errors and counters -- */

void ringkeep_close(struct ringkeep_client *c)
{
    if (c != NULL) {
        use_notes_flush(c);
    }
    if (c != NULL && c->groups != NULL) {
        c->groups->close(c, ringkeep_close);
    }
    while (c != NULL) {
        struct ringkeep_client *more = c->more;
        client_batches_close(c);
        client_fork_unwatch(c);
        client_state_free(c);
        c = more;
    }
}

const char *ringkeep_error_text(int error)
{
    if (error < 0 || error >= ERR_COUNT) {
        return "unknown error";
    }
    return err_text((enum err)error);
}

const char *ringkeep_last_text(void)
{
    return client_text_get();
}

void ringkeep_set_call_ms(struct ringkeep_client *c, uint64_t ms)
{
    for (; c != NULL; c = c->more) {
        client_lock(c);
        c->call_ms = ms;
        client_unlock(c);
    }
}

static void add_counters(struct ringkeep_client *c, void *arg)
{
    struct ringkeep_counters *out = arg;
    client_lock(c);
    out->calls += c->counters.calls;
    out->retries += c->counters.retries;
    out->failovers += c->counters.failovers;
    out->connections += c->counters.connections;
    out->hedges += c->counters.hedges;
    out->resumed += c->mux.resumed;
    client_unlock(c);
}

void ringkeep_counters(struct ringkeep_client *c, struct ringkeep_counters *out)
{
    *out = (struct ringkeep_counters){ 0 };
    if (c != NULL && c->groups != NULL) {
        c->groups->each(c, add_counters, out);
    }
    for (; c != NULL; c = c->more) {
        add_counters(c, out);
    }
}
