/* SPDX-License-Identifier: Apache-2.0 */
/* Has the core edit a keyring record or the cluster record, and commits the result. The operation
 * takes the record in section 0 and returns its successor there, followed for a keyring by the id
 * of its key. An empty section 0 in the reply means that nothing changed.
 *
 * On success the record is committed, visible on this member and in effect in its core. Requests
 * use this through command/record_edit.h and request/record_edit.h. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_RECORD_EDIT_H
#define RINGKEEP_APPLIANCE_STATE_RECORD_EDIT_H

#include "appliance/state/new_record.h"
#include "appliance/task/task.h"

struct record_edit {
    bool of_keyring;
    bool new_password;            /* the edit sets an officer's password, so a drill is due */
    struct command_origin origin; /* set only for a client's request */
    struct new_record record;
    struct buf encoded;
    struct core_reply reply; /* the core's reply; points into `encoded` */
    void (*done)(void);      /* the caller's callback, cast to a generic type */
};
/* Puts the keyring's record, or the cluster record if keyring_id is NULL, into q, which borrows it
 * from *out. The caller always frees *out. */
enum err record_edit_begin(const struct appliance *a,
                           const uint8_t *keyring_id,
                           struct core_request *q,
                           struct record_edit **out) MUST_USE;
/* Copies the core's reply. record.sealed is then empty if there is nothing to commit. */
enum err record_edit_take(struct record_edit *x, const struct core_reply *core) MUST_USE;
/* Builds the request that tells the core about the committed record. */
struct core_request record_edit_seen(const struct record_edit *x);
void record_edit_free(struct record_edit **x);

#endif
