/* SPDX-License-Identifier: Apache-2.0 */
/* Scrubs a live store: rereads its rows incrementally and verifies them against the digest. The
 * writer (keyring/store/cursor.c) calls store_scrub_note for each row that enters or leaves the
 * state. */
#include "keyring/store/scrub.h"

#include <stdio.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/rows.h"
#include "keyring/store/fingerprint.h"
#include "keyring/store/state_copy.h"
#include "sks/blob.h"

#define SMALLEST_PAGE 4096u

/* -- checking a row -- */

static enum err check_object(struct bytes key, const void *message)
{
    const Ringkeep__ObjectRow *row = message;
    struct blob_header h;
    if (key.size != 2 * (size_t)ID_SIZE ||
        blob_parse(bytes_of(row->blob.data, row->blob.len), &h) != ERR_OK) {
        return ERR_CORRUPT;
    }
    REQUIRE(memcmp(h.keyring_id, key.data, ID_SIZE) == 0 &&
                memcmp(h.object_id, key.data + ID_SIZE, ID_SIZE) == 0,
            ERR_CORRUPT);
    return ERR_OK;
}

static enum err check_keyring(struct bytes key, const void *message)
{
    const Ringkeep__KeyringRow *row = message;
    struct blob_record_header h;
    if (key.size != ID_SIZE ||
        blob_record_parse(bytes_of(row->record.data, row->record.len), BLOB_RECORD, &h) != ERR_OK) {
        return ERR_CORRUPT;
    }
    REQUIRE(memcmp(h.owner_id, key.data, ID_SIZE) == 0, ERR_CORRUPT);
    return ERR_OK;
}

static enum err check_cluster(struct bytes key, const void *message)
{
    const Ringkeep__ClusterRow *row = message;
    struct blob_membership_header h;
    (void)key;
    REQUIRE(blob_membership_parse(bytes_of(row->membership.data, row->membership.len), &h) ==
                ERR_OK,
            ERR_CORRUPT);
    return ERR_OK;
}

/* Content checks for the tables whose rows need more validation than unpacking. */
static enum err (*const content_checks[STORE_TABLES])(struct bytes key, const void *message) = {
    [STORE_CLUSTER] = check_cluster,
    [STORE_KEYRINGS] = check_keyring,
    [STORE_OBJECTS] = check_object,
};

/* Checks that a single row is valid in itself. ERR_CORRUPT. Any thread. */
static enum err scrub_check_row(enum store_table table, struct bytes key, struct bytes value)
{
    ProtobufCMessage *row = NULL;
    if (!rows_are_messages(table)) {
        return ERR_OK;
    }
    enum err e = rows_unpack(table, value, (void **)&row);
    if (e == ERR_OK && content_checks[table] != NULL) {
        e = content_checks[table](key, row);
    }
    if (row != NULL) {
        protobuf_c_message_free_unpacked(row, NULL);
    }
    /* lack of memory does not imply damage */
    if (e == ERR_NOMEM) {
        return ERR_OK;
    }
    return e;
}

void scrub_row_text(const struct scrub_row *r, char *text, size_t text_size)
{
    char hex[2 * STORE_KEY_MAX + 1];
    (void)snprintf(text, text_size, "%s %s", store_table_name(r->table),
                   hex_from(bytes_of(r->key, r->key_size), hex));
}

/* -- tracking writes during a pass -- */

void store_sums_change(uint8_t digest[DIGEST_SIZE],
                       uint64_t *local_sum,
                       bool added,
                       enum store_table table,
                       struct bytes key,
                       struct bytes value)
{
    if (!store_table_replicated(table)) {
        const uint64_t hash = fingerprint_hash_row(table, key, value);
        *local_sum = added ? *local_sum + hash : *local_sum - hash;
    } else if (added) {
        digest_sum_add(digest, store_table_name(table), key, value);
    } else {
        digest_sum_sub(digest, store_table_name(table), key, value);
    }
}

void store_scrub_note(
    struct store *s, bool added, enum store_table table, struct bytes key, struct bytes value)
{
    struct scrub *g = &s->scrub;
    const bool already_read =
        table < g->at.table ||
        (table == g->at.table && store_compare_keys(key, bytes_of(g->at.key, g->at.key_size)) <= 0);
    if (!g->in_progress || !already_read) {
        return;
    }
    store_sums_change(g->sum, &g->local_sum, added, table, key, value);
    g->present = added ? g->present + 1 : g->present - 1;
}

void scrub_restart(struct store *s)
{
    s->scrub.in_progress = false;
}

/* -- reading the tables -- */

static void begin(struct scrub *g)
{
    *g = (struct scrub){ .in_progress = true, .passes = g->passes };
    g->at.table = STORE_META + 1;
}

static void note_damage(struct scrub *g)
{
    if (g->damaged < LIMIT_SCRUB_ROWS) {
        g->row[g->damaged] = g->at;
    }
    g->damaged++;
}

static void read_row(struct scrub *g, struct bytes key, struct bytes value)
{
    bytes_copy(g->at.key, key);
    g->at.key_size = key.size;
    g->rows++;
    g->bytes += key.size + value.size;
    g->present++;
    store_sums_change(g->sum, &g->local_sum, true, g->at.table, key, value);
    if (scrub_check_row(g->at.table, key, value) != ERR_OK) {
        note_damage(g);
    }
}

/* Checks that a search from the root finds a row that the scan has found. */
static enum err check_route(const struct store_view *v, enum store_table table, struct bytes key)
{
    struct bytes value;
    if (key.data == NULL) {
        return ERR_OK;
    }
    const enum err e = store_get(v, table, key, &value);
    REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
    return e;
}

/* A scan ignores the keys of branch pages, so the first and last row of each page are looked up. */
static enum err check_page_break(const struct store_view *v,
                                 enum store_table table,
                                 struct bytes previous,
                                 struct bytes key)
{
    if ((uintptr_t)key.data / SMALLEST_PAGE == (uintptr_t)previous.data / SMALLEST_PAGE) {
        return ERR_OK;
    }
    TRY(check_route(v, table, previous));
    return check_route(v, table, key);
}

/* Reads this table's rows after the last one read. ERR_NOTFOUND at the end of the table. */
static enum err read_table(struct scrub *g, const struct store_view *v, uint64_t until)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value, previous = { 0 };
    const struct scrub_row from = g->at;
    const struct bytes last = bytes_of(from.key, from.key_size);
    enum err e = store_cursor_open(v, from.table, bytes_of(NULL, 0), last, &cursor);
    while (e == ERR_OK && g->bytes < until &&
           (e = store_cursor_next(cursor, &key, &value)) == ERR_OK) {
        TRY(check_page_break(v, from.table, previous, key));
        previous = key;
        const bool again = g->begun && bytes_equal(key, last);
        if (!again) {
            g->begun = true;
            read_row(g, key, value);
        }
    }
    TRY(check_route(v, from.table, previous));
    return e;
}

/* Only the stored sums judge the rows, so the fingerprints are not consulted. Nothing is written
 * during a chunk, so even the writer's view is read like a reader's. */
static enum err read_some(struct scrub *g, const struct store_view *v, size_t bytes)
{
    const uint64_t until = g->bytes + bytes;
    struct store_view plain = *v;
    plain.fingerprints = NULL;
    plain.cursors = NULL;
    while (g->at.table < STORE_TABLES) {
        const enum err e = read_table(g, &plain, until);
        if (e != ERR_NOTFOUND) {
            return e;
        }
        g->at = (struct scrub_row){ .table = g->at.table + 1 };
        g->begun = false;
    }
    return ERR_NOTFOUND;
}

static bool sums_agree(const struct scrub *g, const struct store_view *v)
{
    uint64_t count = 0;
    for (unsigned table = STORE_META + 1; table < STORE_TABLES; table++) {
        count += store_count(v, table);
    }
    return memcmp(g->sum, v->digest, DIGEST_SIZE) == 0 && count == g->present &&
           state_copy_agrees(v, g->local_sum);
}

static void end(struct scrub *g, const struct store_view *v, enum err e)
{
    g->in_progress = false;
    g->passes++;
    if (e == ERR_NOTFOUND) {
        g->error = ERR_OK;
    } else {
        g->error = e;
    }
    g->differs = e == ERR_NOTFOUND && !sums_agree(g, v);
}

bool scrub_found_damage(const struct scrub *g)
{
    return g->differs || g->damaged > 0 || g->error == ERR_CORRUPT;
}

void scrub_walk(const struct store_view *v, struct scrub *out)
{
    *out = (struct scrub){ 0 };
    begin(out);
    end(out, v, read_some(out, v, SIZE_MAX / 2));
}

enum err scrub_check_view(const struct store_view *v)
{
    struct scrub g;
    scrub_walk(v, &g);
    REQUIRE(!scrub_found_damage(&g), store_suspect(v->store));
    return g.error;
}

void scrub_chunk(struct store *s, struct store_txn *t, size_t bytes, struct scrub *out, bool *ended)
{
    STORE_VIEW_SCOPED *own = NULL;
    struct scrub *g = &s->scrub;
    enum err e = ERR_OK;
    if (t == NULL) {
        e = store_view_open(s, &own);
    }
    const struct store_view *v = t != NULL ? &t->view : own;
    if (!g->in_progress) {
        begin(g);
    }
    if (e == ERR_OK) {
        e = read_some(g, v, bytes);
    }
    *ended = e != ERR_OK && e != ERR_NOMEM && e != ERR_BUSY;
    if (*ended) {
        end(g, v, e);
    }
    *out = *g;
}

/* -- trusting the store -- */

/* The fingerprints are taken first, so that the scrub vouches for what they describe. */
enum err scrub_first(struct store *s, struct scrub *out)
{
    STORE_VIEW_SCOPED *v = NULL;
    struct fingerprint_set *set = NULL;
    TRY(store_view_open(s, &v));
    enum err e = ERR_OK;
    if (atomic_load(&v->env->fingerprints) == NULL) {
        e = fingerprint_build(v, &set);
        REQUIRE(e == ERR_OK || e == ERR_CORRUPT, e);
    }
    scrub_walk(v, out);
    out->passes = ++s->scrub.passes;
    if (out->error == ERR_OK) {
        out->error = e;
    }
    if (scrub_found_damage(out) || out->error != ERR_OK) {
        fingerprint_set_close(set);
        scrub_accept_damage(s);
        if (out->error == ERR_CORRUPT) {
            return ERR_OK;
        }
        return out->error;
    }
    if (set != NULL) {
        atomic_store(&v->env->fingerprints, set);
    }
    return ERR_OK;
}

void scrub_accept_damage(struct store *s)
{
    struct store_env *env = store_env_use(s);
    atomic_store(&env->unchecked, true);
    store_env_release(env);
}

bool scrub_reads_are_unchecked(struct store *s)
{
    struct store_env *env = store_env_use(s);
    const bool unchecked = atomic_load(&env->unchecked);
    store_env_release(env);
    return unchecked;
}

enum err store_suspect(struct store *s)
{
    atomic_fetch_add(&s->suspicions, 1u);
    return ERR_CORRUPT;
}

unsigned scrub_suspicions(const struct store *s)
{
    return atomic_load(&s->suspicions);
}
