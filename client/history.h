/* SPDX-License-Identifier: Apache-2.0 */
/* Reads which objects of a keyring have changed since an earlier position in its cluster's log. */
#ifndef RINGKEEP_CLIENT_HISTORY_H
#define RINGKEEP_CLIENT_HISTORY_H

#include "base/bytes.h"
#include "client/include/ringkeep.h"

struct client_position {
    uint8_t recovery_epoch[ID_SIZE];
    uint64_t index;
    uint64_t record; /* version of the keyring's record */
};
struct client_history {
    struct ringkeep_client *client; /* the client for the keyring's cluster */
    const uint8_t *keyring_id;
    bool linearizable;
    /* An object can be reported more than once. */
    enum err (*changed)(void *arg, const struct ringkeep_object *o);
    enum err (*destroyed)(void *arg, const uint8_t *id);
    void *arg;
};
/* Reads the keyring's current position. Needs no login, and calls no callback. */
enum err client_history_position(const struct client_history *h,
                                 struct client_position *out) MUST_USE;
/* Reports all changes since *position, and advances it. Returns ERR_TOO_OLD if the history is
 * incomplete, for example after a restore. */
enum err client_history_read(const struct client_history *h,
                             struct client_position *position) MUST_USE;

#endif
