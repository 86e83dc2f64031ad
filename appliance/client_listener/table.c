/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a frame's row and handler in ops.def. Loop thread. */
#include "appliance/client_listener/table.h"

#include "appliance/request/ops.h"
#include "appliance/request/security.h"

#include <client.pb-c.h>

/* Maps the `state` column of ops.def to the minimum core state that a request requires. */
enum needs {
    NEEDS_ANY = CORE_UNINITIALISED,
    NEEDS_INITIALISED = CORE_INITIALISED,
    NEEDS_MEMBER = CORE_MEMBER,
    NEEDS_AUTHORIZED = CORE_AUTHORIZED
};

static const struct op_row rows[DISPATCH_TYPES] = {
#define OP(frame, handler_, roles_, state_, audit_, deadline_, largest_)                           \
    [FRAME_##frame] = { .handler = handler_,                                                       \
                        .roles = ROLES_##roles_,                                                   \
                        .state = (enum core_state)NEEDS_##state_,                                  \
                        .audit = audit_,                                                           \
                        .deadline_ms = deadline_,                                                  \
                        .max_size = largest_ },
#include "appliance/request/ops.def"
#undef OP
};

const struct op_row *dispatch_find(unsigned type)
{
    if (type < DISPATCH_TYPES && rows[type].handler != NULL) {
        return &rows[type];
    }
    return NULL;
}

static void unknown_type(const struct appliance *a, struct client *c, const struct frame *frame)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    reply.error = ERR_UNSUPPORTED;
    security_log_frame(a, c, frame->request, "request of unknown type", ERR_UNSUPPORTED);
    const unsigned type = (frame->type & ~FRAME_REPLY) | FRAME_REPLY;
    if (server_send(c->conn, type, frame->request, &reply) != ERR_OK) {
        server_drop(c->conn);
    }
}

void dispatch_frame(struct appliance *a, struct client *c, const struct frame *frame)
{
    const struct op_row *row = dispatch_find(frame->type);
    c->heard_ms = clock_mono_ms(a->clock);
    if (row == NULL) {
        unknown_type(a, c, frame);
        return;
    }
    dispatch_request(a, c, row, frame);
}
