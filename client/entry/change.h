/* SPDX-License-Identifier: Apache-2.0 */
/* Stores entries in one transaction (client/transaction.h). Internal. */
#ifndef RINGKEEP_CLIENT_ENTRY_CHANGE_H
#define RINGKEEP_CLIENT_ENTRY_CHANGE_H

#include "client/entry/view.h"

struct entry_change {
    /* Starts with an empty *view on the given store, then reads, decides and writes. It runs again
     * after a conflict, and only the notes of its last run reach the user. */
    enum err (*build)(const struct entry_store *s, void *arg);
    /* After single writes were refused, whether what they created must stay nevertheless. */
    bool (*keeps)(void *arg);
    void *arg;
    struct entry_view *view;
    size_t objects; /* as in struct transaction */
};
enum err entry_change_run(const struct entry_store *s, const struct entry_change *change) MUST_USE;

bool entry_is_staging(const struct entry_view *v);
/* Makes staged writes depend on a stored object's existence. Accepts NULL. */
enum err entry_rely_on(const struct entry_view *v, const struct entry_object *o) MUST_USE;

#endif
