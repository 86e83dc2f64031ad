/* SPDX-License-Identifier: Apache-2.0 */
/* Scrubs a live store: rereads its rows incrementally and verifies them against the digest. The
 * writer (keyring/store/cursor.c) calls store_scrub_note for each row that enters or leaves the
 * digest. */
#include "keyring/store/scrub.h"

#include <stdio.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/rows.h"
#include "keyring/store/internal.h"
#include "sks/blob.h"

/* -- checking a row -- */

static enum err check_object(struct bytes key, const void *message)
{
    const Ringkeep__ObjectRow *row = message;
    struct blob_header h;
    if (key.size != 2 * (size_t)ID_SIZE ||
        blob_parse(bytes_of(row->blob.data, row->blob.len), &h) != ERR_OK) {
        return ERR_CORRUPT;
    }
    return memcmp(h.keyring_id, key.data, ID_SIZE) == 0 &&
                   memcmp(h.object_id, key.data + ID_SIZE, ID_SIZE) == 0
               ? ERR_OK
               : ERR_CORRUPT;
}

static enum err check_keyring(struct bytes key, const void *message)
{
    const Ringkeep__KeyringRow *row = message;
    struct blob_record_header h;
    if (key.size != ID_SIZE ||
        blob_record_parse(bytes_of(row->record.data, row->record.len), BLOB_RECORD, &h) != ERR_OK) {
        return ERR_CORRUPT;
    }
    return memcmp(h.owner_id, key.data, ID_SIZE) == 0 ? ERR_OK : ERR_CORRUPT;
}

static enum err check_cluster(struct bytes key, const void *message)
{
    const Ringkeep__ClusterRow *row = message;
    struct blob_membership_header h;
    (void)key;
    return blob_membership_parse(bytes_of(row->membership.data, row->membership.len), &h) == ERR_OK
               ? ERR_OK
               : ERR_CORRUPT;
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
    return e == ERR_NOMEM ? ERR_OK : e; /* lack of memory does not imply damage */
}

void scrub_row_text(const struct scrub_row *r, char *text, size_t text_size)
{
    char hex[2 * STORE_KEY_MAX + 1];
    (void)snprintf(text, text_size, "%s %s", store_table_name(r->table),
                   hex_from(bytes_of(r->key, r->key_size), hex));
}

/* -- tracking writes during a pass -- */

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
    if (added) {
        digest_sum_add(g->sum, store_table_name(table), key, value);
    } else {
        digest_sum_sub(g->sum, store_table_name(table), key, value);
    }
}

void store_scrub_forget(struct store *s)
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
    if (store_table_replicated(g->at.table)) {
        digest_sum_add(g->sum, store_table_name(g->at.table), key, value);
    }
    if (scrub_check_row(g->at.table, key, value) != ERR_OK) {
        note_damage(g);
    }
}

/* Reads this table's rows after the last one read. ERR_NOTFOUND at the end of the table. */
static enum err read_table(struct scrub *g, const struct store_view *v, uint64_t until)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    const struct scrub_row from = g->at;
    const struct bytes last = bytes_of(from.key, from.key_size);
    TRY(store_cursor_open(v, g->at.table, bytes_of(NULL, 0), last, &cursor));
    while (g->bytes < until) {
        TRY(store_cursor_next(cursor, &key, &value));
        const bool again = g->begun && bytes_equal(key, last);
        if (!again) {
            g->begun = true;
            read_row(g, key, value);
        }
    }
    return ERR_OK;
}

static enum err read_some(struct scrub *g, const struct store_view *v, size_t bytes)
{
    const uint64_t until = g->bytes + bytes;
    while (g->at.table < STORE_TABLES) {
        const enum err e = read_table(g, v, until);
        if (e != ERR_NOTFOUND) {
            return e;
        }
        g->at = (struct scrub_row){ .table = g->at.table + 1 };
        g->begun = false;
    }
    return ERR_NOTFOUND;
}

static void end(struct scrub *g, const struct store_view *v, enum err e)
{
    g->in_progress = false;
    g->passes++;
    g->error = e == ERR_NOTFOUND ? ERR_OK : e;
    g->differs = e == ERR_NOTFOUND && memcmp(g->sum, v->digest, DIGEST_SIZE) != 0;
}

void scrub_walk(const struct store_view *v, struct scrub *out)
{
    *out = (struct scrub){ 0 };
    begin(out);
    end(out, v, read_some(out, v, SIZE_MAX / 2));
}

void scrub_chunk(struct store *s, struct store_txn *t, size_t bytes, struct scrub *out, bool *ended)
{
    STORE_VIEW_SCOPED *own = NULL;
    struct scrub *g = &s->scrub;
    const struct store_view *v = t != NULL ? &t->view : NULL;
    *ended = false;
    if (v == NULL && store_view_open(s, &own) == ERR_OK) {
        v = own;
    }
    if (v != NULL) {
        if (!g->in_progress) {
            begin(g);
        }
        const enum err e = read_some(g, v, bytes);
        if (e != ERR_OK && e != ERR_NOMEM) {
            end(g, v, e);
            *ended = true;
        }
    }
    *out = *g;
}
