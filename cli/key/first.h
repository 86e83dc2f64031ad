/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the objects of a keyring's first keys, without listing the others. */
#ifndef RINGKEEP_CLI_KEY_FIRST_H
#define RINGKEEP_CLI_KEY_FIRST_H

#include "client/named/record.h"

/* Selects up to `count` keys or other objects that stand alone: the named keys, and then the rest,
 * each in the order in which they were stored. Appends their ids to *heads. `take` gets each object
 * that inventory_group needs for them once, and returns false only for lack of memory. */
struct key_first {
    size_t count;
    bool linearizable;
    ringkeep_object_cb take;
    void *arg;
};
enum err key_first_read(const struct record_store *s,
                        const struct key_first *q,
                        struct buf *heads) MUST_USE;

#endif
