/* SPDX-License-Identifier: Apache-2.0 */
/* Runs another member's request on an admin connection, and returns the reply when it is polled. */
#include "appliance/admin_listener/relayed.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "appliance/admin_listener/internal.h"
#include "appliance/admin_listener/listener.h"
#include "proto/frame.h"

#include <admin.pb-c.h>
#include <peer.pb-c.h>

#include "proto/wire.h"

#define RELAYED_FRAME 8192u /* largest request or reply */

static void end(struct relayed_request *r)
{
    if (r->ticket != 0) {
        (void)close(r->fd);
    }
    r->ticket = 0;
}

void relayed_close(struct relayed *x)
{
    for (unsigned i = 0; i < RELAYED_REQUESTS; i++) {
        end(&x->request[i]);
    }
}

/* Only the other member has checked the account, so these need a password or change nothing. */
static bool is_allowed(const char *command)
{
    return strcmp(command, "challenge") == 0 || strcmp(command, "policy list") == 0 ||
           strcmp(command, "policy set") == 0;
}

static enum err start(struct admin_listener *d,
                      const Ringkeep__RelayedRequest *from,
                      uint64_t *ticket)
{
    MESSAGE_SCOPED *arena = NULL;
    BUF_SCOPED frame = { 0 };
    void *message = NULL;
    struct admin_who who = { .origin = "another member", .kind = ADMIN_LOCAL, .relayed = true };
    TRY(message_unpack(&ringkeep__admin_request__descriptor, wire_bytes(from->request), &arena,
                       &message));
    const Ringkeep__AdminRequest *request = message;
    REQUIRE(is_allowed(request->command), ERR_REFUSED);
    REQUIRE(strcmp(from->account, "root") == 0 || account_name_valid(from->account), ERR_MALFORMED);
    (void)snprintf(who.account, sizeof who.account, "%s", from->account);
    TRY(message_append(&frame, FRAME_ADMIN, from->operation, request, RELAYED_FRAME));
    *ticket = ++d->relayed.last_ticket;
    struct relayed_request *r = &d->relayed.request[*ticket % RELAYED_REQUESTS];
    end(r);
    TRY(admin_listener_connect(d, &who, &r->fd));
    r->ticket = *ticket;
    const ssize_t sent = send(r->fd, frame.data, frame.size, MSG_DONTWAIT | MSG_NOSIGNAL);
    REQUIRE(sent == (ssize_t)frame.size, ERR_BUSY);
    return ERR_OK;
}

static enum err collect(struct relayed_request *r, struct buf *out)
{
    Ringkeep__AuditAnswer answer = RINGKEEP__AUDIT_ANSWER__INIT;
    uint8_t input[RELAYED_FRAME];
    struct frame frame = { 0 };
    size_t used = 0;
    const ssize_t size = recv(r->fd, input, sizeof input, MSG_PEEK | MSG_DONTWAIT);
    if (size > 0) {
        TRY(frame_parse(bytes_of(input, (size_t)size), sizeof input, &frame, &used));
    } else if (size == 0 || errno != EAGAIN) {
        return ERR_BUSY;
    }
    answer.has_ticket = answer.has_pending = 1;
    answer.ticket = r->ticket;
    answer.pending = used == 0;
    if (used > 0) {
        answer.has_text = 1;
        answer.text = wire_data(frame.payload);
        end(r);
    }
    return message_pack(out, &answer, LIMIT_FRAME_ADMIN);
}

enum err relayed_serve(struct appliance *a,
                       const struct Ringkeep__AuditQuery *q,
                       struct buf *answer)
{
    uint64_t ticket = q->ticket;
    if (ticket == 0) {
        TRY(start(a->admins, q->relayed, &ticket));
    }
    struct relayed_request *r = &a->admins->relayed.request[ticket % RELAYED_REQUESTS];
    REQUIRE(r->ticket == ticket, ERR_NOTFOUND);
    return collect(r, answer);
}
