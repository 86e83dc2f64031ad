/* SPDX-License-Identifier: Apache-2.0 */
/* Records the state digest at fixed log indexes, so that members can compare their states
 * (docs/internals/replication.md 22). A mark is the digest after all commands up to a multiple of
 * LIMIT_MARK_EVERY. The newest LIMIT_MARKS are kept in one row, which the next command writes in
 * its own transaction. If the multiple is a barrier's index, the mark has the digest after the
 * preceding command. */
#include "keyring/store/internal.h"

#include <assert.h>
#include <string.h>

#define MARK_SIZE ((size_t)8 + DIGEST_SIZE)

/* The key has no "local." prefix, so that the marks survive a state transfer. */
static const char marks_key[] = "marks";

static enum err read_marks(const struct store_view *v, uint8_t *row, size_t *size)
{
    struct bytes found;
    *size = 0;
    const enum err e = store_get(v, STORE_META, bytes_of_text(marks_key), &found);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    if (found.size % MARK_SIZE != 0 || found.size > LIMIT_MARKS * MARK_SIZE) {
        return ERR_CORRUPT;
    }
    memcpy(row, found.data, found.size);
    *size = found.size;
    return ERR_OK;
}

static enum err write_marks(struct store_txn *t, uint8_t *row, size_t size)
{
    MDB_val key = store_key_in(bytes_of_text(marks_key));
    MDB_val value = { size, row };
    const enum err e =
        store_err(mdb_put(t->view.txn, t->view.env->tables[STORE_META], &key, &value, 0));
    t->broken = t->broken || e != ERR_OK;
    return e;
}

enum err store_txn_mark(struct store_txn *t, uint64_t next)
{
    uint8_t row[LIMIT_MARKS * MARK_SIZE];
    size_t size = 0;
    const uint64_t every = t->view.store->mark_every;
    const uint64_t index = (next - 1) / every * every;
    assert(next > t->view.index);
    if (index == 0 || index < t->view.index) {
        return ERR_OK; /* no mark falls between the last command and this one */
    }
    TRY(read_marks(&t->view, row, &size));
    if (size == sizeof(row)) {
        size -= MARK_SIZE;
        memmove(row, row + MARK_SIZE, size);
    }
    put_u64(row + size, index);
    memcpy(row + size + 8, t->view.digest, DIGEST_SIZE);
    return write_marks(t, row, size + MARK_SIZE);
}

unsigned store_view_marks(const struct store_view *v, struct store_mark out[LIMIT_MARKS])
{
    uint8_t row[LIMIT_MARKS * MARK_SIZE];
    size_t size = 0;
    if (read_marks(v, row, &size) != ERR_OK) {
        return 0;
    }
    const unsigned count = (unsigned)(size / MARK_SIZE);
    for (unsigned i = 0; i < count; i++) {
        out[i].index = get_u64(row + i * MARK_SIZE);
        memcpy(out[i].digest, row + i * MARK_SIZE + 8, DIGEST_SIZE);
    }
    return count;
}
