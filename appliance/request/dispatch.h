/* SPDX-License-Identifier: Apache-2.0 */
/* A row of ops.def, and the checks that precede a handler: client
 * registration, size limits, this member's state, the session and its role, freshness (min_index)
 * and keyring assignment. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_REQUEST_DISPATCH_H
#define RINGKEEP_APPLIANCE_REQUEST_DISPATCH_H

#include "appliance/request/client.h"

struct request;

struct op_row {
    void (*handler)(struct request *r);
    uint32_t roles; /* permitted roles; ROLES_ANYONE requires no session */
    enum core_state state;
    const char *audit;
    unsigned deadline_ms;
    size_t max_size;
};

#define DISPATCH_TYPES 64u
/* Gets the named bytes field of the request's message. False if it is absent or not yet parsed. */
bool dispatch_bytes(const struct request *r, const char *name, struct bytes *out);
/* Whether the request writes to the store. */
bool dispatch_writes(const struct request *r);
/* Checks the frame against its row, then runs the row's handler. Replies now or later. */
void dispatch_request(struct appliance *a,
                      struct client *c,
                      const struct op_row *row,
                      const struct frame *frame);
/* Closes the view that is shared by frames that arrived together. Sharing is safe because all were
 * sent before it was opened. */
void dispatch_frames_end(struct server_conn *conn);
/* Repeats the checks and the handler in a current view. */
void dispatch_again(struct request *r);
/* Like dispatch_again, in a view that contains every write acknowledged before this call. */
void dispatch_confirm(struct request *r);
/* Reads the usage settings of the session's keyring (query_uses), cached per shared view. */
enum err dispatch_uses(const struct request *r,
                       const struct store_view *view,
                       struct query_uses *out) MUST_USE;

/* Fails the request, and ends its connection without reading further requests. */
void dispatch_refuse(struct request *r, enum err e);

#endif
