/* SPDX-License-Identifier: Apache-2.0 */
/* The two steps of opening a session, which OPEN and LOGIN share. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_OPEN_H
#define RINGKEEP_APPLIANCE_REQUEST_OPEN_H

#include "appliance/request/request.h"

struct Ringkeep__Reply;

struct opening {
    uint8_t keyring_id[ID_SIZE];
    struct bytes ticket;    /* empty for a public session */
    struct bytes stc;       /* the client's STC hello, or empty */
    uint64_t version;       /* of the record that opening_begin sent to the core */
    uint64_t changed_index; /* of the keyring's objects in the same view */
};

/* Has the core open the session with the record from `view`. If it returns ERR_OK, it was a tail
 * call; otherwise cb is not called. */
enum err opening_begin(struct request *r,
                       const struct store_view *view,
                       struct opening *o,
                       request_core_cb cb) MUST_USE;
/* Adds the session that the core opened to the client's connection, and to the reply. */
enum err opening_end(struct request *r,
                     const struct opening *o,
                     const struct core_reply *core,
                     struct Ringkeep__Reply *reply) MUST_USE;

#endif
