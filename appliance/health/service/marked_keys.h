/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether the store has a key that records its signatures. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_HEALTH_SERVICE_MARKED_KEYS_H
#define RINGKEEP_APPLIANCE_HEALTH_SERVICE_MARKED_KEYS_H

#include "keyring/store/store.h"

/* Zero it to begin. */
struct marked_keys {
    uint8_t from[2 * ID_SIZE]; /* the object that was found, or the next one to read */
    bool found, searching;
    uint64_t began_ms, due_ms;
};
/* Reads one chunk of objects if that is due. Call again soon while m->searching is set. */
bool marked_keys_exist(struct marked_keys *m, const struct store_view *view, uint64_t now_ms);

#endif
