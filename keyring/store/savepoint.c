/* SPDX-License-Identifier: Apache-2.0 */
/* Undoes writes with ordinary writes, so that the digest, the fingerprints and a running scrub
 * follow. None of them would follow the abort of a nested LMDB transaction. */
#include "keyring/store/savepoint.h"

#include <assert.h>
#include <string.h>

#include "keyring/store/internal.h"

#define UNDO_MAX (SIZE_MAX / 2) /* the command's limits bound it; this must never refuse one */

/* Follows the key and the value, because the log is read backward. */
struct trailer {
    size_t key_size, value_size;
    enum store_table table;
    unsigned existed;
};

void store_savepoint_begin(struct store_savepoint *p, struct store_txn *t)
{
    assert(t->undo == NULL);
    *p = (struct store_savepoint){ .txn = t, .writes = t->writes };
    t->undo = &p->undo;
}

enum err store_savepoint_note(struct store_txn *t, enum store_table table, struct bytes key)
{
    struct bytes value = { 0 };
    if (t->undo == NULL) {
        return ERR_OK;
    }
    const enum err e = store_get(&t->view, table, key, &value);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    const struct trailer row = { key.size, value.size, table, e == ERR_OK };
    TRY(buf_append(t->undo, key, UNDO_MAX));
    TRY(buf_append(t->undo, value, UNDO_MAX));
    return buf_append(t->undo, bytes_of(&row, sizeof row), UNDO_MAX);
}

enum err store_savepoint_undo(struct store_savepoint *p)
{
    p->txn->undo = NULL;
    for (size_t at = p->undo.size; at > 0;) {
        struct trailer row;
        memcpy(&row, p->undo.data + at - sizeof row, sizeof row);
        at -= row.key_size + row.value_size + sizeof row;
        const struct bytes key = bytes_of(p->undo.data + at, row.key_size);
        enum err e;
        if (row.existed != 0) {
            e = store_txn_put(p->txn, row.table, key,
                              bytes_of(key.data + key.size, row.value_size));
        } else {
            e = store_txn_delete(p->txn, row.table, key);
        }
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    p->txn->writes = p->writes;
    return ERR_OK;
}

void store_savepoint_end(struct store_savepoint *p)
{
    if (p->txn != NULL) {
        p->txn->undo = NULL;
    }
    buf_drop(&p->undo);
}
