/* SPDX-License-Identifier: Apache-2.0 */
/* The store has no index of marked keys, so this reads the objects' cleartext headers. It stays at
 * the first such key, so that confirming it costs one row. */
#include "appliance/health/service/marked_keys.h"

#include <string.h>

#include "keyring/store/query.h"
#include "proto/key/restriction.h"
#include "sks/blob.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define CHUNK 1024u    /* objects that are read before clients are served again */
#define PAUSE_MS 2000u /* after a search that found none, plus four times its duration */

/* A key that is disabled, or in a deleted keyring, would not sign anyway. */
static bool is_marked(const struct store_view *view, struct bytes key, struct bytes value)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    struct blob_header h;
    return rows_unpack(STORE_OBJECTS, value, &row) == ERR_OK &&
           blob_parse(wire_bytes(row->blob), &h) == ERR_OK && h.use == RESTRICTION_RECORDED &&
           rows_exist(view, STORE_KEYRINGS, bytes_of(key.data, ID_SIZE)) == ERR_OK;
}

/* ERR_NOTFOUND after the last object. */
static enum err read_chunk(struct marked_keys *m, const struct store_view *view)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    m->found = false;
    TRY(store_cursor_open(view, STORE_OBJECTS, bytes_of(NULL, 0), bytes_of(m->from, sizeof m->from),
                          &cursor));
    for (unsigned i = 0; i < CHUNK && !m->found; i++) {
        TRY(store_cursor_next(cursor, &key, &value));
        REQUIRE(key.size == sizeof m->from, ERR_CORRUPT);
        memcpy(m->from, key.data, sizeof m->from);
        m->found = is_marked(view, key, value);
    }
    return ERR_OK;
}

bool marked_keys_exist(struct marked_keys *m, const struct store_view *view, uint64_t now_ms)
{
    if (now_ms < m->due_ms) {
        return false;
    }
    if (!m->searching) {
        m->began_ms = now_ms;
    }
    if (read_chunk(m, view) == ERR_OK) {
        m->searching = !m->found;
    } else {
        *m = (struct marked_keys){ .due_ms = now_ms + PAUSE_MS + 4 * (now_ms - m->began_ms) };
    }
    return m->found;
}
